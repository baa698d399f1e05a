#include "tests/sim/clients/listener.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/clients/talker.h"
#include "tests/sim/clients/users.h"

#define PURPOSE 0x6c697374u /* of the random streams; and one for each client */
#define LISTENERS_MAX 3
#define USER_PER_MILLE 600      /* of the connections: as a user whose rights change */
#define ELSEWHERE_PER_MILLE 100 /* of the messages: the next one at another node */
#define BACKOFF_NS_MAX UINT64_C(50000000)
#define OUT_SIZE 512u

enum event { EVENT_WAKE, EVENT_TIMEOUT };

struct listener {
    struct listeners *all;
    int number;
    struct random random;
    struct talker talker;

    bool is_subscribed, is_done;
    bool is_user;              /* not the default one */
    struct oracle_right right; /* by which it has subscribed, */
    struct oracle_right asks;  /* and by which it publishes */
    int answers_left;          /* until what was asked is over; 0: nothing was */
    uint64_t publishing;       /* the number of the message; 0: it subscribes */
    uint64_t floor;            /* messages up to this place were known when it subscribed, */
    uint64_t begun;            /* and so many when that was confirmed */
    uint64_t heard;            /* the place of the last one; 0: none */
    uint32_t sent;             /* how many requests there were */
    uint64_t sent_ns;
};

struct listeners {
    struct resp_sessions_options options;
    struct listener *members;
    int count;
    uint64_t published;    /* the number of the last message */
    uint64_t acknowledged; /* the last place of one whose publisher has an answer */
    bool is_stopped;
};

__attribute__((format(printf, 3, 4))) static _Noreturn void
fail(const struct listener *listener, const char *rule, const char *format, ...)
{
    char what[160];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);
    trace_fail(listener->all->options.trace, rule, "listener %d at n%d: %s", listener->number,
               listener->talker.node, what);
}

/* -- Steps --------------------------------------------------------------------------------------- */

static void on_event(void *owner, uint64_t argument);

static void schedule(struct listener *listener, enum event event, uint64_t after_ns)
{
    struct timeline *timeline = listener->all->options.timeline;

    timeline_at(timeline, timeline_now_ns(timeline) + after_ns, on_event, listener,
                (uint64_t)listener->sent << 1 | (uint64_t)event);
}

static void wake_later(struct listener *listener, bool has_failed)
{
    uint64_t most = has_failed ? BACKOFF_NS_MAX : listener->all->options.workload->think_ns_max;

    schedule(listener, EVENT_WAKE, random_between(&listener->random, 1000, most));
}

/* What was asked is over. */
static void end_asked(struct listener *listener, enum exec_end end)
{
    struct listeners *all = listener->all;

    trace_line(all->options.trace, -1, "listener %d of n%d: %s", listener->number,
               listener->talker.node, exec_end_name(end));
    if (listener->publishing != 0) {
        uint64_t place = oracle_message_answered(all->options.oracle, listener->publishing, end);
        if (end == EXEC_DONE && place > all->acknowledged)
            all->acknowledged = place;
        if (end == EXEC_DONE && listener->is_user)
            oracle_right_used(all->options.oracle, &listener->asks, 0,
                              oracle_users_now(all->options.oracle));
    }
    /* It may not get in: all places for clients may be taken. */
    listener->is_done |= all->is_stopped && (listener->publishing != 0 || end != EXEC_DONE);
    listener->answers_left = 0;
    listener->publishing = 0;
    wake_later(listener, end != EXEC_DONE);
}

static void on_closed(void *owner, bool was_sent)
{
    struct listener *listener = owner;

    listener->is_subscribed = false;
    if (listener->answers_left > 0)
        end_asked(listener, was_sent ? EXEC_UNKNOWN : EXEC_REFUSED);
    else
        wake_later(listener, true);
}

static void hang_up(struct listener *listener)
{
    const bool was_sent = listener->talker.handed == listener->talker.out_size;

    talker_hang_up(&listener->talker);
    on_closed(listener, was_sent);
}

/* -- What is told -------------------------------------------------------------------------------- */

/* S28 */
static void hear(struct listener *listener, uint64_t number)
{
    uint64_t place = oracle_message_place(listener->all->options.oracle, number);

    if (place == 0)
        fail(listener, "S28", "is told message %" PRIu64 ", which has not committed", number);
    if (listener->heard != 0 && place != listener->heard + 1)
        fail(listener, "S28", "is told the message at place %" PRIu64 " after that at %" PRIu64,
             place, listener->heard);
    if (listener->heard == 0 && (place <= listener->floor || place > listener->begun + 1))
        fail(listener, "S28",
             "is told the message at place %" PRIu64 " first; it had subscribed between %" PRIu64
             " and %" PRIu64,
             place, listener->floor, listener->begun);
    listener->heard = place;
    if (listener->is_user) {
        uint64_t moment = oracle_message_moment(listener->all->options.oracle, number);
        oracle_right_used(listener->all->options.oracle, &listener->right, moment, moment);
    }
    trace_line(listener->all->options.trace, -1,
               "listener %d at n%d: hears %" PRIu64 " at %" PRIu64, listener->number,
               listener->talker.node, number, place);
}

/* A message, or the confirmation of SUBSCRIBE. Both end with a number. */
static void take_push(struct listener *listener, const char *bytes, size_t size)
{
    const char *last = bytes + size - 3;
    bool is_message = memmem(bytes, 24, "message\r\n", 9) != NULL;

    while (last[-1] != '\n' && last[-1] != ':')
        last--;
    if (is_message) {
        hear(listener, strtoull(last, NULL, 10));
        return;
    }
    listener->is_subscribed = true;
    listener->begun = oracle_message_count(listener->all->options.oracle);
    end_asked(listener, EXEC_DONE);
}

static void take_answer(struct listener *listener, const char *bytes, size_t size)
{
    bool is_error = memchr(bytes, '-', size) != NULL && *bytes != '%';
    bool is_unknown = is_error && memmem(bytes, size, "-UNKNOWN", 8) != NULL;

    if (is_error)
        trace_line(listener->all->options.trace, -1, "listener %d of n%d: %.*s", listener->number,
                   listener->talker.node, (int)size - 2, bytes);
    if (listener->publishing == 0 ? !is_error : listener->answers_left > 1) {
        listener->answers_left--; /* HELLO, AUTH, MULTI, QUEUED */
        return;
    }
    if (listener->answers_left == 0)
        return; /* why the node ends the connection */
    bool must_leave = listener->publishing == 0;
    end_asked(listener, is_unknown ? EXEC_UNKNOWN : is_error ? EXEC_REFUSED : EXEC_DONE);
    if (must_leave)
        hang_up(listener);
}

static void on_value(void *owner, const char *bytes, size_t size)
{
    if (*bytes == '>')
        take_push(owner, bytes, size);
    else
        take_answer(owner, bytes, size);
}

/* -- Asking -------------------------------------------------------------------------------------- */

static void ask(struct listener *listener, int answers, const char *text)
{
    listener->answers_left = answers;
    listener->sent_ns = timeline_now_ns(listener->all->options.timeline);
    listener->sent++;
    trace_line(listener->all->options.trace, -1, "listener %d to n%d: %s %" PRIu64,
               listener->number, listener->talker.node,
               listener->publishing != 0 ? "publish" : "subscribe", listener->publishing);
    schedule(listener, EVENT_TIMEOUT, listener->all->options.workload->timeout_ns);
    talker_say(&listener->talker, text);
}

static void subscribe(struct listener *listener)
{
    const struct resp_sessions_options *options = &listener->all->options;
    static const char hello[] = "*2\r\n$5\r\nHELLO\r\n$1\r\n3\r\n";
    const int user = (int)random_below(&listener->random, USERS_COUNT);
    char login[USERS_TEXT_MAX] = "", text[OUT_SIZE];
    bool by_pattern = random_chance(&listener->random, 300);
    uint64_t other = random_below(&listener->random, (uint64_t)options->node_count);

    talker_connect(&listener->talker,
                   sessions_find_node(options->sessions, (uint64_t)listener->talker.node + other));
    listener->heard = 0;
    listener->floor = listener->all->acknowledged;
    listener->is_user =
        options->workload->has_users && random_chance(&listener->random, USER_PER_MILLE);
    if (listener->is_user)
        listener->right.needs =
            USER_HEARS | users_log_in(user, oracle_user_password(options->oracle, user), login);
    listener->right.user = user;
    oracle_right_asked(options->oracle, listener->talker.node, &listener->right);
    snprintf(text, sizeof text, "%s%s%s\r\n", hello, login,
             by_pattern ? "PSUBSCRIBE n*" : "SUBSCRIBE news");
    ask(listener, 2 + listener->is_user, text);
}

static void publish(struct listener *listener)
{
    static const struct {
        const char *format;
        int answers;
    } ways[] = {
        { "*3\r\n$7\r\nPUBLISH\r\n$4\r\nnews\r\n$%d\r\n%s\r\n", 1 },
        { "*1\r\n$5\r\nMULTI\r\n*3\r\n$7\r\nPUBLISH\r\n$4\r\nnews\r\n$%d\r\n%s\r\n*1\r\n$"
          "4\r\nEXEC\r\n",
          3 },
        { "*4\r\n$4\r\nEVAL\r\n$43\r\nreturn redis.call('publish','news',ARGV[1])\r\n$1\r\n0\r\n"
          "$%d\r\n%s\r\n",
          1 },
    };
    uint64_t way = random_below(&listener->random, 4);
    char number[24], text[OUT_SIZE];

    listener->asks = listener->right;
    oracle_right_asked(listener->all->options.oracle, listener->talker.node, &listener->asks);
    listener->publishing = ++listener->all->published;
    int digits = snprintf(number, sizeof number, "%" PRIu64, listener->publishing);
    snprintf(text, sizeof text, ways[way % 3].format, digits, number);
    ask(listener, ways[way % 3].answers, text);
}

static void on_wake(struct listener *listener)
{
    if (listener->answers_left > 0 || (listener->all->is_stopped && listener->is_done))
        return;
    if (listener->talker.end != NULL && random_chance(&listener->random, ELSEWHERE_PER_MILLE)) {
        talker_hang_up(&listener->talker);
        listener->is_subscribed = false;
    }
    if (listener->talker.end == NULL)
        subscribe(listener);
    else
        publish(listener);
}

static void on_event(void *owner, uint64_t argument)
{
    struct listener *listener = owner;

    if (argument >> 1 != listener->sent)
        return; /* of an earlier request */
    if ((argument & 1) == EVENT_WAKE) {
        on_wake(listener);
    } else if (listener->answers_left > 0) {
        sessions_on_timeout(listener->all->options.sessions, listener->talker.node,
                            listener->sent_ns);
        hang_up(listener);
    }
}

/* -- Life ---------------------------------------------------------------------------------------- */

struct listeners *listeners_new(const struct resp_sessions_options *options)
{
    struct random random = random_stream(options->seed, PURPOSE);
    struct listeners *listeners = calloc(1, sizeof *listeners);

    if (listeners == NULL)
        abort();
    *listeners = (struct listeners){ .options = *options, .is_stopped = true };
    if (workload_has(options->workload, FEATURE_MESSAGES))
        listeners->count = (int)random_between(&random, 1, LISTENERS_MAX);
    listeners->members = calloc((size_t)listeners->count + 1, sizeof *listeners->members);
    if (listeners->members == NULL)
        abort();
    for (int i = 0; i < listeners->count; i++) {
        struct listener *listener = &listeners->members[i];
        listener->all = listeners;
        listener->number = i;
        listener->talker.options = &listeners->options;
        listener->talker.owner = listener;
        listener->talker.on_value = on_value;
        listener->talker.on_closed = on_closed;
        listener->random = random_stream(options->seed, PURPOSE + 1 + (uint64_t)i);
    }
    return listeners;
}

void listeners_free(struct listeners *listeners)
{
    if (listeners == NULL)
        return;
    for (int i = 0; i < listeners->count; i++)
        talker_hang_up(&listeners->members[i].talker);
    free(listeners->members);
    free(listeners);
}

void listeners_start(struct listeners *listeners)
{
    listeners->is_stopped = false;
    for (int i = 0; i < listeners->count; i++)
        wake_later(&listeners->members[i], false);
}

void listeners_stop(struct listeners *listeners)
{
    listeners->is_stopped = true;
}

bool listeners_idle(const struct listeners *listeners)
{
    for (int i = 0; i < listeners->count; i++)
        if (!listeners->members[i].is_done)
            return false;
    return true;
}

bool listeners_know_all(const struct listeners *listeners, uint32_t nodes)
{
    uint64_t count = oracle_message_count(listeners->options.oracle);

    for (int i = 0; i < listeners->count; i++) {
        const struct listener *listener = &listeners->members[i];
        uint64_t known = listener->heard != 0 ? listener->heard : listener->begun;
        if (listener->is_subscribed && (nodes >> listener->talker.node & 1) != 0 && known < count)
            return false;
    }
    return true;
}
