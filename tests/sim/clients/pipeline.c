#include "tests/sim/clients/pipeline.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/clients/talker.h"

#define PURPOSE 0x70697065u /* of the random streams; and one for each client */
#define BACKOFF_NS_MAX UINT64_C(50000000)
#define BURST_MAX 8
#define PAUSES 4         /* of other clients, between two bursts */
#define ANSWERS_MAX 4    /* to one row */
#define NUMBERS_MAX 1024 /* of one connection; then the client opens another */
#define ELEMENT_SIZE 400
#define ELSEWHERE_PER_MILLE 50 /* of the bursts: on a new connection */
#define USER_PER_MILLE 300     /* of the connections */
/* A node takes requests of one kind together; another kind waits for their answers. */
#define ALIKE_PER_MILLE 500
/* So some bursts have scripts alone, among keys that expire all the time. */
#define SCRIPTS_PER_MILLE 500
#define OF_SCRIPTS (FEATURE_SCRIPTS | FEATURE_EXPIRY)

/* What an answer must be, unless it is an error. A value is the number of a write, or null. */
enum answer {
    BEGUN = 'b',    /* OK, without which the requests behind it mean something else */
    QUEUED = 'q',   /* QUEUED */
    WATCHED = 'w',  /* OK */
    DONE = 'o',     /* OK or a number */
    ENTRIES = 'a',  /* an array, or null */
    NUMBER = 'n',   /* the request's number */
    VALUE = 'v',    /* a value */
    BOTH = 's',     /* an array of the number and a value */
    TAUGHT = 't',   /* the same, after which the node knows the script */
    EXEC = 'x',     /* the same, or null */
    EXEC_ONE = 'y', /* an array of the number, or null */
};

#define KEY PIPELINE_MARK "r~"
#define READ "redis.call('get',KEYS[1])"
#define LOCK "'" PIPELINE_MARK "lock'"
#define LIST PIPELINE_MARK "list"
#define STREAM PIPELINE_MARK "stream"
/* A script that is sent now as its source, and now as its SHA-1. */
#define KNOWN "return {ARGV[1],redis.call('set',KEYS[1],ARGV[1],'get')}"
#define KNOWN_HASH "a481b8521ce67331dfc9b4a93f9d4663b4ad8660"
/* Around the time from which a script is a long one. */
#define WORK "local start=os.clock() while os.clock()<start+0.005+%/2000 do end "

/* Signs in the words: $ the request's number; ~ the connection's; % a number from 1 to 40; @ an element. */
static const struct row {
    uint32_t features; /* that it needs */
    bool writes;       /* its number into the connection's key */
    const char *answers, *words;
} rows[] = {
    { 0, false, "v", "GET " KEY },
    { 0, true, "v", "SET " KEY " $ GET" },
    { FEATURE_EXPIRY, false, "o", "SET " PIPELINE_MARK "brief% $ PX %" },
    { FEATURE_EXPIRY, false, "o", "SET " PIPELINE_MARK "brief% $ PX 1" },
    { FEATURE_SCRIPTS, false, "s", "EVAL \"return {'$'," READ "}\" 1 " KEY },
    { FEATURE_SCRIPTS, true, "s",
      "EVAL \"return {'$',redis.call('set',KEYS[1],$,'get')}\" 1 " KEY },
    { FEATURE_SCRIPTS, true, "t", "EVAL \"" KNOWN "\" 1 " KEY " $" },
    { FEATURE_SCRIPTS, true, "s", "EVALSHA " KNOWN_HASH " 1 " KEY " $" },
    { FEATURE_SCRIPTS | FEATURE_EXPIRY, false, "o",
      "EVAL \"for i=1,20 do redis.call('set',KEYS[1]..i,$,'px',i) end return 1\" 1 " PIPELINE_MARK
      "brief" },
    /* It writes nothing if the lock is taken. */
    { FEATURE_SCRIPTS | FEATURE_EXPIRY, false, "s",
      "EVAL \"local value=" READ " if redis.call('exists'," LOCK ")==0 then "
      "redis.call('set'," LOCK ",$,'px',%) end return {'$',value}\" 1 " KEY },
    { FEATURE_LONG_SCRIPTS, true, "s",
      "EVAL \"local old=redis.call('set',KEYS[1],$,'get') " WORK "return {'$',old}\" 1 " KEY },
    { FEATURE_LONG_SCRIPTS, false, "s", "EVAL \"" WORK "return {'$'," READ "}\" 1 " KEY },
    { FEATURE_LONG_SCRIPTS | FEATURE_TRANSACTIONS, true, "bqqx",
      "MULTI\r\nEVAL \"" WORK "return '$'\" 0\r\nSET " KEY " $ GET\r\nEXEC" },
    { FEATURE_LONG_SCRIPTS, false, "o", "SCRIPT KILL" },
    { FEATURE_TRANSACTIONS, false, "w", "WATCH " KEY },
    { FEATURE_TRANSACTIONS, false, "w", "WATCH " KEY " @@@" }, /* longer than KeyBytes */
    { FEATURE_TRANSACTIONS, false, "bqy", "MULTI\r\nECHO $\r\nEXEC" },
    { FEATURE_TRANSACTIONS, true, "bqqx", "MULTI\r\nECHO $\r\nSET " KEY " $ GET\r\nEXEC" },
    { FEATURE_TRANSACTIONS | FEATURE_SCRIPTS, false, "bqqx",
      "MULTI\r\nECHO $\r\nEVAL \"return " READ "\" 1 " KEY "\r\nEXEC" },
    { FEATURE_FULL_STORE, false, "oo", "RPUSH " LIST " @ @ @ @\r\nLTRIM " LIST " -200 -1" },
    { FEATURE_FULL_STORE, false, "o", "COPY " LIST " " LIST "% REPLACE" },
    { FEATURE_FULL_STORE, false, "o",
      "EVAL \"for i=1,16 do redis.call('copy',KEYS[1],KEYS[2]..i) end return 1\" 2 " LIST " " LIST
      "%:" },
    { FEATURE_FULL_STORE, false, "o",
      "EVAL \"for i=1,16 do redis.call('del',KEYS[1]..i) end return 1\" 1 " LIST "%:" },
    { FEATURE_FULL_STORE, false, "ooa",
      "XGROUP CREATE " STREAM " g% 0 MKSTREAM\r\nEVAL \"for i=1,8 do redis.call('xadd',KEYS[1],'*',"
      "'f',i) end return 1\" 1 " STREAM "\r\nXREADGROUP GROUP g% c COUNT 40 STREAMS " STREAM " >" },
};
#define ROWS (sizeof rows / sizeof rows[0])

/* It ends each burst, so that it takes the place of an answer that is missing. */
static const struct row last_row = { 0, false, "n", "ECHO $" };

enum event { EVENT_WAKE, EVENT_TIMEOUT };
enum watch { WATCH_NONE, WATCH_HOLDS, WATCH_CHANGED, WATCH_REFUSED };

struct awaited {
    enum answer answer;
    uint32_t number;
    bool writes;
};

struct pipeline {
    struct pipelines *all;
    int number;
    struct random random;
    struct talker talker;
    uint32_t step;    /* events of earlier steps are void */
    uint64_t sent_ns; /* of the burst */
    struct awaited awaited[BURST_MAX * ANSWERS_MAX + 1];
    int first, count;

    /* Of the connection. */
    uint64_t key;
    uint32_t asked;               /* the last number */
    uint32_t written;             /* the last write that was acknowledged; 0: none */
    bool is_doubted[NUMBERS_MAX]; /* writes whose outcome is unknown */
    enum watch watch;
    bool is_known; /* its node has run KNOWN for it */
};

struct pipelines {
    struct resp_sessions_options options;
    struct pipeline *members;
    uint64_t connections;
    uint64_t rush_until_ns;
    bool is_stopped;
};

/* -- Steps --------------------------------------------------------------------------------------- */

static void on_event(void *owner, uint64_t argument);

static void schedule(struct pipeline *pipeline, enum event event, uint64_t after_ns)
{
    struct timeline *timeline = pipeline->all->options.timeline;

    timeline_at(timeline, timeline_now_ns(timeline) + after_ns, on_event, pipeline,
                (uint64_t)++pipeline->step << 1 | (uint64_t)event);
}

static void wake_within(struct pipeline *pipeline, uint64_t most_ns)
{
    schedule(pipeline, EVENT_WAKE, 1000 + random_between(&pipeline->random, 0, most_ns));
}

static void on_closed(void *owner, bool was_sent)
{
    struct pipeline *pipeline = owner;

    (void)was_sent; /* nobody reads its key any more */
    pipeline->first = pipeline->count = 0;
    wake_within(pipeline, BACKOFF_NS_MAX);
}

static void hang_up(struct pipeline *pipeline)
{
    talker_hang_up(&pipeline->talker);
    on_closed(pipeline, true);
}

/* -- Answers ------------------------------------------------------------------------------------- */

/* What is left of an answer. */
struct text {
    const char *at, *end;
};

static _Noreturn void fail(const struct pipeline *pipeline, const char *rule, const char *why)
{
    trace_fail(pipeline->all->options.trace, rule, "pipeline %d at n%d, request %" PRIu32 ": %s",
               pipeline->number, pipeline->talker.node, pipeline->awaited[pipeline->first].number,
               why);
}

static bool take(struct text *text, const char *words)
{
    const size_t size = strlen(words);

    if ((size_t)(text->end - text->at) < size || memcmp(text->at, words, size) != 0)
        return false;
    text->at += size;
    return true;
}

/* A string of digits; null is 0. */
static bool take_number(struct text *text, uint32_t *number)
{
    char *end;

    *number = 0;
    if (take(text, "$-1\r\n"))
        return true;
    if (!take(text, "$"))
        return false;
    const char *line_end = memchr(text->at, '\n', (size_t)(text->end - text->at));
    *number = (uint32_t)strtoul(line_end + 1, &end, 10);
    text->at = end;
    return take(text, "\r\n");
}

static bool take_own_number(const struct pipeline *pipeline, struct text *text)
{
    uint32_t number;

    return take_number(text, &number) && number == pipeline->awaited[pipeline->first].number;
}

static bool take_value(struct pipeline *pipeline, struct text *text)
{
    const struct awaited *awaited = &pipeline->awaited[pipeline->first];
    uint32_t value;

    if (!take_number(text, &value))
        return false;
    if (value >= awaited->number)
        fail(pipeline, "S16", "it sees a write that is behind it on its connection");
    if (value != pipeline->written && !pipeline->is_doubted[value])
        fail(pipeline, "S16", "it does not see the last write before it on its connection");
    if (awaited->writes)
        pipeline->written = awaited->number;
    if (awaited->writes && pipeline->watch == WATCH_HOLDS)
        pipeline->watch = WATCH_CHANGED;
    return true;
}

static bool take_both(struct pipeline *pipeline, struct text *text)
{
    return take(text, "*2\r\n") && take_own_number(pipeline, text) && take_value(pipeline, text);
}

static bool take_exec(struct pipeline *pipeline, struct text *text)
{
    const enum watch watch = pipeline->watch;

    if (take(text, "*-1\r\n"))
        return watch != WATCH_NONE;
    /* Rights that change on the way end a script inside of it, too. */
    const bool is_own = pipeline->awaited[pipeline->first].answer == EXEC_ONE
                            ? take(text, "*1\r\n") && take_own_number(pipeline, text)
                            : take(text, "*2\r\n") && take_own_number(pipeline, text) &&
                                  (take(text, "-") || take_value(pipeline, text));
    if (is_own && watch == WATCH_REFUSED)
        fail(pipeline, "S35", "its WATCH was refused, and EXEC has run");
    if (is_own && watch == WATCH_CHANGED)
        fail(pipeline, "S16", "a watched key has changed, and EXEC has run");
    return is_own;
}

/* False: it is no answer to the first request. */
static bool take_answer(struct pipeline *pipeline, struct text *text)
{
    switch (pipeline->awaited[pipeline->first].answer) {
    case WATCHED:
        if (pipeline->watch == WATCH_NONE)
            pipeline->watch = WATCH_HOLDS;
        return take(text, "+OK\r\n");
    case BEGUN:
        return take(text, "+OK\r\n");
    case QUEUED:
        return take(text, "+QUEUED\r\n");
    case DONE:
        return take(text, "+OK\r\n") || take(text, ":");
    case ENTRIES:
        return take(text, "*");
    case NUMBER:
        return take_own_number(pipeline, text);
    case VALUE:
        return take_value(pipeline, text);
    case TAUGHT:
        pipeline->is_known = true;
        return take_both(pipeline, text);
    case BOTH:
        return take_both(pipeline, text);
    case EXEC:
    case EXEC_ONE:
        return take_exec(pipeline, text);
    }
    return false;
}

static void take_error(struct pipeline *pipeline, struct text *text)
{
    const struct awaited *awaited = &pipeline->awaited[pipeline->first];

    if (awaited->answer == WATCHED)
        pipeline->watch = WATCH_REFUSED;
    if (take(text, "-NOSCRIPT") && pipeline->is_known)
        fail(pipeline, "S41", "its node has the script, and the leader has not found it");
    if (!take(text, "-UNKNOWN"))
        return;
    if (!oracle_may_be_unknown(pipeline->all->options.oracle, pipeline->talker.node,
                               pipeline->sent_ns))
        fail(pipeline, "S29",
             "its node lives and has the log, and says that the outcome is unknown");
    pipeline->is_doubted[awaited->number] = awaited->writes;
}

static void on_value(void *owner, const char *bytes, size_t size)
{
    struct pipeline *pipeline = owner;
    const struct resp_sessions_options *options = &pipeline->all->options;
    const enum answer answer = pipeline->awaited[pipeline->first].answer;
    const bool is_error = *bytes == '-' || *bytes == 'E';
    struct text text = { bytes, bytes + size };
    char shown[80] = "";

    for (size_t i = 0; i < size && i < sizeof shown - 1; i++)
        shown[i] = bytes[i] < ' ' ? ' ' : bytes[i];
    trace_line(options->trace, -1, "pipeline %d of n%d: %s", pipeline->number,
               pipeline->talker.node, shown);
    if (is_error && (pipeline->count == 0 || answer == BEGUN)) {
        hang_up(pipeline); /* a node may say why it ends a connection */
        return;
    }
    if (is_error)
        take_error(pipeline, &text);
    else if (pipeline->count == 0 || !take_answer(pipeline, &text))
        fail(pipeline, "S24", "this answer is not its own");
    if (answer == EXEC || answer == EXEC_ONE)
        pipeline->watch = WATCH_NONE;
    if (++pipeline->first < pipeline->count) {
        schedule(pipeline, EVENT_TIMEOUT, options->workload->timeout_ns);
        return;
    }
    pipeline->first = pipeline->count = 0;
    const bool rushes = timeline_now_ns(options->timeline) < pipeline->all->rush_until_ns;
    wake_within(pipeline, rushes ? 0 : PAUSES * options->workload->think_ns_max);
}

/* -- Asking -------------------------------------------------------------------------------------- */

static void add_words(struct pipeline *pipeline, const char *words, char text[TALKER_OUT_SIZE])
{
    size_t size = strlen(text);

    for (const char *sign = words; *sign != '\0'; sign++) {
        const size_t room = TALKER_OUT_SIZE - size;
        int added;

        if (*sign == '$')
            added = snprintf(text + size, room, "%" PRIu32, pipeline->asked);
        else if (*sign == '~')
            added = snprintf(text + size, room, "%" PRIu64, pipeline->key);
        else if (*sign == '%')
            added =
                snprintf(text + size, room, "%" PRIu64, random_between(&pipeline->random, 1, 40));
        else if (*sign == '@')
            added = snprintf(text + size, room, "%0*" PRIu32, ELEMENT_SIZE, pipeline->asked);
        else
            added = snprintf(text + size, room, "%c", *sign);
        size += (size_t)added;
        assert(size < TALKER_OUT_SIZE);
    }
}

static void add_row(struct pipeline *pipeline, const struct row *row, char text[TALKER_OUT_SIZE])
{
    pipeline->asked++;
    for (const char *answer = row->answers; *answer != '\0'; answer++)
        pipeline->awaited[pipeline->count++] = (struct awaited){
            .answer = (enum answer)answer[0],
            .number = pipeline->asked,
            .writes = row->writes && answer[1] == '\0',
        };
    trace_line(pipeline->all->options.trace, -1, "pipeline %d request %" PRIu32 " to n%d: row %s",
               pipeline->number, pipeline->asked, pipeline->talker.node, row->answers);
    add_words(pipeline, row->words, text);
    add_words(pipeline, "\r\n", text);
}

static const struct row *draw_row(struct pipeline *pipeline, uint32_t features)
{
    const struct row *row;

    do
        row = &rows[random_below(&pipeline->random, ROWS)];
    while ((row->features & ~features) != 0 ||
           (features == OF_SCRIPTS && (row->features & FEATURE_SCRIPTS) == 0));
    return row;
}

static void add_burst(struct pipeline *pipeline, char text[TALKER_OUT_SIZE])
{
    const struct workload *workload = pipeline->all->options.workload;
    const bool is_of_scripts =
        workload_has(workload, OF_SCRIPTS) && random_chance(&pipeline->random, SCRIPTS_PER_MILLE);
    const struct row *row = NULL;

    for (uint64_t left = random_between(&pipeline->random, 1, BURST_MAX); left > 0; left--) {
        if (row == NULL || !random_chance(&pipeline->random, ALIKE_PER_MILLE))
            row = draw_row(pipeline, is_of_scripts ? OF_SCRIPTS : workload->features);
        add_row(pipeline, row, text);
    }
    add_row(pipeline, &last_row, text);
}

/* Connects to any node, and adds what comes before the first burst. */
static void connect_anew(struct pipeline *pipeline, char text[TALKER_OUT_SIZE])
{
    const struct resp_sessions_options *options = &pipeline->all->options;
    const uint64_t node = random_below(&pipeline->random, (uint64_t)options->node_count);
    const int user = (int)random_below(&pipeline->random, USERS_COUNT);
    const uint64_t password = oracle_user_password(options->oracle, user);

    talker_hang_up(&pipeline->talker);
    talker_connect(&pipeline->talker, sessions_find_node(options->sessions, node));
    pipeline->key = ++pipeline->all->connections;
    pipeline->asked = pipeline->written = 0;
    pipeline->watch = WATCH_NONE;
    pipeline->is_known = false;
    memset(pipeline->is_doubted, 0, sizeof pipeline->is_doubted);
    snprintf(text, TALKER_OUT_SIZE, "SELECT %d\r\n", PIPELINE_DATABASE);
    pipeline->awaited[pipeline->count++] = (struct awaited){ .answer = BEGUN };
    if (password == 0 || !random_chance(&pipeline->random, USER_PER_MILLE))
        return;
    (void)users_log_in(user, password, text + strlen(text));
    pipeline->awaited[pipeline->count++] = (struct awaited){ .answer = BEGUN };
}

static void on_wake(struct pipeline *pipeline)
{
    const struct resp_sessions_options *options = &pipeline->all->options;
    char text[TALKER_OUT_SIZE] = "";

    if (pipeline->all->is_stopped)
        return;
    if (pipeline->talker.end == NULL || pipeline->asked + BURST_MAX + 1 >= NUMBERS_MAX ||
        random_chance(&pipeline->random, ELSEWHERE_PER_MILLE))
        connect_anew(pipeline, text);
    else
        add_burst(pipeline, text);
    pipeline->sent_ns = timeline_now_ns(options->timeline);
    schedule(pipeline, EVENT_TIMEOUT, options->workload->timeout_ns);
    talker_say(&pipeline->talker, text);
}

static void on_event(void *owner, uint64_t argument)
{
    struct pipeline *pipeline = owner;

    if (argument >> 1 != pipeline->step)
        return;
    if ((argument & 1) == EVENT_WAKE) {
        on_wake(pipeline);
        return;
    }
    if (pipeline->asked > 0) /* a wrong password is answered late */
        sessions_on_timeout(pipeline->all->options.sessions, pipeline->talker.node,
                            pipeline->sent_ns);
    hang_up(pipeline);
}

/* -- Life ---------------------------------------------------------------------------------------- */

struct pipelines *pipelines_new(const struct resp_sessions_options *options)
{
    const int count = options->workload->pipelines;
    struct pipelines *pipelines = calloc(1, sizeof *pipelines);
    struct pipeline *members = calloc((size_t)count + 1, sizeof *members);

    if (pipelines == NULL || members == NULL)
        abort();
    *pipelines = (struct pipelines){ .options = *options, .members = members, .is_stopped = true };
    for (int i = 0; i < count; i++) {
        members[i].all = pipelines;
        members[i].number = i;
        members[i].random = random_stream(options->seed, PURPOSE + (uint64_t)i);
        members[i].talker.options = &pipelines->options;
        members[i].talker.owner = &members[i];
        members[i].talker.on_value = on_value;
        members[i].talker.on_closed = on_closed;
    }
    return pipelines;
}

void pipelines_free(struct pipelines *pipelines)
{
    if (pipelines == NULL)
        return;
    for (int i = 0; i < pipelines->options.workload->pipelines; i++)
        talker_hang_up(&pipelines->members[i].talker);
    free(pipelines->members);
    free(pipelines);
}

void pipelines_start(struct pipelines *pipelines)
{
    pipelines->is_stopped = false;
    pipelines_rush(pipelines, 0);
}

void pipelines_rush(struct pipelines *pipelines, uint64_t ns)
{
    pipelines->rush_until_ns = timeline_now_ns(pipelines->options.timeline) + ns;
    for (int i = 0; i < pipelines->options.workload->pipelines; i++)
        if (pipelines->members[i].count == 0)
            wake_within(&pipelines->members[i], 0);
}

void pipelines_stop(struct pipelines *pipelines)
{
    pipelines->is_stopped = true;
}

bool pipelines_idle(const struct pipelines *pipelines)
{
    for (int i = 0; i < pipelines->options.workload->pipelines; i++)
        if (pipelines->members[i].count > 0)
            return false;
    return true;
}
