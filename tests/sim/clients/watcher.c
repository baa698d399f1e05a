#include "tests/sim/clients/watcher.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/clients/talker.h"

#define PURPOSE 0x77617463u /* of the random streams, one for each client */
#define WATCHERS_MAX 2
#define ELSEWHERE_PER_MILLE 100 /* of the answers: the next ones by another node */
#define BACKOFF_NS_MAX UINT64_C(50000000)
#define WAIT_MS 200
#define COUNT_MAX 100
#define TRIES_MAX 20 /* to connect, after watchers_stop() */
#define MS_NS UINT64_C(1000000)

enum event { EVENT_WAKE, EVENT_TIMEOUT };

struct watcher {
    struct watchers *all;
    int number;
    struct random random;
    struct talker talker;
    const char *stream;
    struct kv_change_id after;
    struct kv_change_id last;  /* that had committed when it asked */
    bool is_asking, has_begun; /* the connection speaks RESP */
    uint32_t sent;             /* how many requests there were */
    uint32_t tries;
    uint64_t sent_ns;
};

struct watchers {
    struct resp_sessions_options options;
    struct watcher members[WATCHERS_MAX];
    int count;
    bool is_stopped;
};

/* -- Steps --------------------------------------------------------------------------------------- */

static void on_event(void *owner, uint64_t argument);

static void schedule(struct watcher *watcher, enum event event, uint64_t after_ns)
{
    struct timeline *timeline = watcher->all->options.timeline;

    timeline_at(timeline, timeline_now_ns(timeline) + after_ns, on_event, watcher,
                (uint64_t)watcher->sent << 1 | (uint64_t)event);
}

static void on_closed(void *owner, bool was_sent)
{
    struct watcher *watcher = owner;

    (void)was_sent;
    watcher->is_asking = watcher->has_begun = false;
    watcher->tries += watcher->all->is_stopped;
    schedule(watcher, EVENT_WAKE, random_between(&watcher->random, 1000, BACKOFF_NS_MAX));
}

static void hang_up(struct watcher *watcher)
{
    talker_hang_up(&watcher->talker);
    on_closed(watcher, true);
}

/* -- Answers ------------------------------------------------------------------------------------- */

static bool is_before(struct kv_change_id a, struct kv_change_id b)
{
    return a.entry < b.entry || (a.entry == b.entry && a.place < b.place);
}

/* "-GONE the changes up to ID … go on from ID" */
static void take_gone(struct watcher *watcher, const char *text)
{
    const struct resp_sessions_options *options = &watcher->all->options;
    struct kv_change_id missing = { 0, 0 }, last = { 0, 0 };
    const char *from = strstr(text, " from ");

    if (sscanf(text, "-GONE the changes up to %" SCNu64 "-%" SCNu64, &missing.entry,
               &missing.place) != 2 ||
        from == NULL || sscanf(from, " from %" SCNu64 "-%" SCNu64, &last.entry, &last.place) != 2 ||
        !is_before(watcher->after, missing))
        trace_fail(options->trace, "S32",
                   "watcher %d at n%d: has seen all up to %" PRIu64 "-%" PRIu64
                   ", and is told that some are gone",
                   watcher->number, watcher->talker.node, watcher->after.entry,
                   watcher->after.place);
    watcher->after = last;
}

static void on_value(void *owner, const char *bytes, size_t size)
{
    struct watcher *watcher = owner;
    const struct resp_sessions_options *options = &watcher->all->options;
    char error[256];

    if (!watcher->is_asking)
        return; /* why the node ends the connection */
    watcher->is_asking = false;
    if (*bytes == '-') {
        (void)snprintf(error, sizeof error, "%.*s", (int)size - 2, bytes);
        trace_line(options->trace, -1, "watcher %d at n%d: %s", watcher->number,
                   watcher->talker.node, error);
        if (strncmp(error, "-GONE", 5) == 0)
            take_gone(watcher, error);
        hang_up(watcher);
        return;
    }
    if (watcher->has_begun && strncmp(bytes, "*-1", 3) != 0)
        oracle_stream_told(options->oracle, watcher->stream, &watcher->after, bytes, size);
    else if (watcher->has_begun && is_before(watcher->after, watcher->last))
        trace_fail(options->trace, "S37",
                   "watcher %d at n%d is told that nothing follows %" PRIu64 "-%" PRIu64 " in %s",
                   watcher->number, watcher->talker.node, watcher->after.entry,
                   watcher->after.place, watcher->stream);
    trace_line(options->trace, -1, "watcher %d at n%d: knows all up to %" PRIu64 "-%" PRIu64,
               watcher->number, watcher->talker.node, watcher->after.entry, watcher->after.place);
    watcher->has_begun = true;
    const uint64_t most_ns = watcher->all->is_stopped ? MS_NS : options->workload->think_ns_max;
    schedule(watcher, EVENT_WAKE, random_between(&watcher->random, 1000, most_ns));
}

/* -- Asking -------------------------------------------------------------------------------------- */

static void ask(struct watcher *watcher, const char *text)
{
    const struct resp_sessions_options *options = &watcher->all->options;

    watcher->is_asking = true;
    watcher->last = oracle_stream_last(options->oracle, watcher->stream);
    watcher->sent_ns = timeline_now_ns(options->timeline);
    watcher->sent++;
    if (!watcher->all->is_stopped || !watcher->has_begun)
        schedule(watcher, EVENT_TIMEOUT, options->workload->timeout_ns + WAIT_MS * MS_NS);
    talker_say(&watcher->talker, text);
}

static void on_wake(struct watcher *watcher)
{
    const struct resp_sessions_options *options = &watcher->all->options;
    const bool is_stopped = watcher->all->is_stopped;
    char text[TALKER_OUT_SIZE];

    if (watcher->is_asking || (watcher->talker.end == NULL && watcher->tries > TRIES_MAX))
        return;
    if (!is_stopped && random_chance(&watcher->random, ELSEWHERE_PER_MILLE)) {
        talker_hang_up(&watcher->talker);
        watcher->has_begun = false;
    }
    if (watcher->talker.end == NULL) {
        uint64_t node = random_below(&watcher->random, (uint64_t)options->node_count);
        talker_connect(&watcher->talker, sessions_find_node(options->sessions, node));
        ask(watcher, "*2\r\n$6\r\nSELECT\r\n$1\r\n9\r\n");
        return;
    }
    snprintf(text, sizeof text, "XREAD COUNT %d BLOCK %d STREAMS %s %" PRIu64 "-%" PRIu64 "\r\n",
             is_stopped ? COUNT_MAX : (int)random_between(&watcher->random, 1, COUNT_MAX),
             is_stopped ? 0 : WAIT_MS, watcher->stream, watcher->after.entry, watcher->after.place);
    ask(watcher, text);
}

static void on_event(void *owner, uint64_t argument)
{
    struct watcher *watcher = owner;

    if (argument >> 1 != watcher->sent)
        return; /* of an earlier request */
    if ((argument & 1) == EVENT_WAKE) {
        on_wake(watcher);
    } else if (watcher->is_asking) {
        sessions_on_timeout(watcher->all->options.sessions, watcher->talker.node, watcher->sent_ns);
        hang_up(watcher);
    }
}

/* -- Life ---------------------------------------------------------------------------------------- */

struct watchers *watchers_new(const struct resp_sessions_options *options)
{
    /* Workers write to the other one (worker.c). */
    static const char *const streams[] = { KV_CHANGES, "log0" };
    struct random random = random_stream(options->seed, PURPOSE);
    struct watchers *watchers = calloc(1, sizeof *watchers);

    if (watchers == NULL)
        abort();
    *watchers = (struct watchers){ .options = *options, .is_stopped = true };
    if (workload_has(options->workload, FEATURE_CHANGES))
        watchers->count = (int)random_between(&random, 1, WATCHERS_MAX);
    for (int i = 0; i < watchers->count; i++) {
        struct watcher *watcher = &watchers->members[i];
        watcher->all = watchers;
        watcher->number = i;
        watcher->random = random_stream(options->seed, PURPOSE + 1 + (uint64_t)i);
        watcher->stream = streams[random_below(&random, sizeof streams / sizeof streams[0])];
        watcher->talker.options = &watchers->options;
        watcher->talker.owner = watcher;
        watcher->talker.on_value = on_value;
        watcher->talker.on_closed = on_closed;
    }
    return watchers;
}

void watchers_free(struct watchers *watchers)
{
    if (watchers == NULL)
        return;
    for (int i = 0; i < watchers->count; i++)
        talker_hang_up(&watchers->members[i].talker);
    free(watchers);
}

void watchers_start(struct watchers *watchers)
{
    watchers->is_stopped = false;
    for (int i = 0; i < watchers->count; i++)
        schedule(&watchers->members[i], EVENT_WAKE, MS_NS);
}

void watchers_stop(struct watchers *watchers)
{
    watchers->is_stopped = true;
}

bool watchers_know_all(const struct watchers *watchers, uint32_t nodes)
{
    for (int i = 0; i < watchers->count; i++) {
        const struct watcher *watcher = &watchers->members[i];
        const struct kv_change_id last =
            oracle_stream_last(watchers->options.oracle, watcher->stream);
        if (watcher->has_begun && (nodes >> watcher->talker.node & 1) != 0 &&
            (watcher->after.entry != last.entry || watcher->after.place != last.place))
            return false;
    }
    return true;
}
