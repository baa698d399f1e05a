#include "tests/sim/clients/worker.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/clients/talker.h"
#include "tests/sim/clients/users.h"

#define PURPOSE 0x776f726bu    /* of the random streams, one for each client */
#define ELSEWHERE_PER_MILLE 50 /* of the requests: the next one at another node */
#define LEAVES_PER_MILLE 100   /* of the waits */
#define IDLE_MS_MAX 8000       /* an idler leaves by then */
#define CHASE_NS_MAX UINT64_C(10000000)
#define HURRY_NS_MAX UINT64_C(2000000)
#define BACKOFF_NS_MAX UINT64_C(50000000)
#define WAIT_MS_MAX 300
#define USER_PER_MILLE 400          /* of the connections: as a user whose rights change */
#define FIRST_CHANGES_PER_MILLE 600 /* of the steps of the first: it changes users */
#define CHANGE_PER_MILLE 100        /* of those of others */
#define EXEC_PER_MILLE 200          /* of what does not wait */
#define LATE_PER_MILLE 700          /* of the EXECs: up to so long after the rest */
#define EXEC_NS_MAX UINT64_C(300000000)
#define OWN_LIST_PER_MILLE 750 /* of the chases */
#define MANY 40                /* elements that nobody has got: fewer are brought then */
#define MS_NS UINT64_C(1000000)

/* What becomes of elements that an answer would have had. */
enum taking { TAKES_NONE, TAKES, READS /* they are pending */, SEES };

enum event { EVENT_WAKE, EVENT_TIMEOUT, EVENT_LEAVE, EVENT_EXEC, EVENT_HURRY, EVENT_BITS = 3 };

/* The next step: see chase(). */
enum chase { CHASE_NONE, CHASE_TO_LEADER, CHASE_PUSH, CHASE_TO_FORMER, CHASE_TAKE };

struct worker {
    struct workers *all;
    int number;
    struct random random;
    struct talker talker;
    int answers_left;       /* until what was asked is over; 0: nothing was */
    uint64_t pushed, count; /* the first element that it brings, and how many */
    uint32_t pushed_to;     /* of enum lack */
    uint32_t lacks;         /* what an answer without elements says, */
    uint64_t lacks_since;   /* of a moment from this one on */
    enum taking takes;      /* whether the answer may have elements, */
    bool waits;             /* and comes when there are some */
    uint64_t read;          /* of READS: its number */
    bool is_in_exec;        /* what was asked */
    bool is_in_multi;       /* and EXEC is still to come */
    uint64_t change;        /* of a user: its number; 0: it changes none */
    int changed;            /* the user that it has changed last, */
    bool tries;             /* and as whom it logs in next */
    bool logs_in;           /* which may take long: others have sent wrong passwords */
    uint32_t login;         /* the rights that it needs for that; 0: it is the default user */
    struct oracle_right right;
    bool has_left; /* it asks no more, and hears what still comes */
    uint64_t got;  /* an element of the last reply on this connection; 0: none */
    uint32_t sent; /* how many requests there were */
    uint64_t sent_ns;
};

struct workers {
    struct resp_sessions_options options;
    struct worker *members;
    int count;
    uint64_t pushed;    /* the number of the last element */
    uint64_t taken;     /* elements that clients have got */
    uint64_t changes;   /* of users */
    int leader, former; /* as chase() has last seen them; -1: none */
    enum chase chase;
    uint64_t own_lists; /* how many chase() has made */
    bool is_stopped;
};

/* -- Steps --------------------------------------------------------------------------------------- */

static void on_event(void *owner, uint64_t argument);

static void schedule(struct worker *worker, enum event event, uint64_t after_ns)
{
    struct timeline *timeline = worker->all->options.timeline;

    timeline_at(timeline, timeline_now_ns(timeline) + after_ns, on_event, worker,
                (uint64_t)worker->sent << EVENT_BITS | (uint64_t)event);
}

static bool chases(const struct worker *worker)
{
    return worker->number == worker->all->options.workload->workers;
}

static bool idles(const struct worker *worker)
{
    return worker->number > worker->all->options.workload->workers;
}

static void wake_later(struct worker *worker, bool has_failed)
{
    uint64_t most = chases(worker)
                        ? (worker->all->chase == CHASE_NONE ? CHASE_NS_MAX : HURRY_NS_MAX)
                    : has_failed ? BACKOFF_NS_MAX
                                 : worker->all->options.workload->think_ns_max;

    schedule(worker, EVENT_WAKE, random_between(&worker->random, 1000, most));
}

static void soon(struct worker *worker, enum event event)
{
    schedule(worker, event, random_between(&worker->random, 1000, HURRY_NS_MAX));
}

/* Who may have lost a right asks at once, and perhaps a node that does not know of it yet. So does
 * who has changed that user: it logs in as the user, and asks. */
static void hurry(struct worker *worker)
{
    const struct workers *all = worker->all;

    for (int i = 0; i < all->count; i++) {
        struct worker *other = &all->members[i];
        if (other->login != 0 && other->right.user == worker->changed && other->answers_left == 0)
            soon(other, EVENT_HURRY);
    }
    worker->tries = true;
}

/* What was asked is over. */
static void end_asked(struct worker *worker, enum exec_end end)
{
    const struct resp_sessions_options *options = &worker->all->options;

    trace_line(options->trace, -1, "worker %d of n%d: %s", worker->number, worker->talker.node,
               exec_end_name(end));
    for (uint64_t i = 0; i < worker->count; i++)
        oracle_element_pushed(options->oracle, worker->pushed + i, end);
    if (worker->login != 0 && worker->count > 0 && end == EXEC_DONE)
        oracle_right_used(options->oracle, &worker->right,
                          oracle_element_judged(options->oracle, worker->pushed),
                          oracle_users_now(options->oracle));
    if (worker->takes == TAKES && end == EXEC_UNKNOWN)
        oracle_taker_lost(options->oracle,
                          (worker->has_left || worker->login != 0) && worker->talker.is_at_end);
    if (worker->takes == READS)
        oracle_group_ended(options->oracle, worker->read, end);
    if (worker->change != 0)
        oracle_user_change_ended(options->oracle, worker->change, end);
    if (worker->change != 0 && end == EXEC_DONE)
        hurry(worker);
    if (worker->pushed_to == LACK_OWN && worker->all->chase == CHASE_TO_FORMER && end != EXEC_DONE)
        worker->all->chase = CHASE_NONE;
    worker->has_left = false;
    worker->answers_left = 0;
    worker->count = 0;
    worker->change = 0;
    worker->waits = worker->is_in_exec = worker->is_in_multi = false;
    worker->takes = TAKES_NONE;
    wake_later(worker, end != EXEC_DONE);
    if (worker->tries)
        soon(worker, worker->logs_in ? EVENT_HURRY : EVENT_WAKE);
    worker->tries &= !worker->logs_in;
}

static void on_closed(void *owner, bool was_sent)
{
    struct worker *worker = owner;

    if (worker->answers_left > 0)
        end_asked(worker, was_sent ? EXEC_UNKNOWN : EXEC_REFUSED);
    else
        wake_later(worker, true);
}

static void hang_up(struct worker *worker)
{
    const bool was_sent = worker->talker.handed == worker->talker.out_size;

    talker_hang_up(&worker->talker);
    on_closed(worker, was_sent);
}

/* -- Answers ------------------------------------------------------------------------------------- */

/* Returns when that was given to it, or could be seen. */
static uint64_t take_element(struct worker *worker, uint64_t element)
{
    struct oracle *oracle = worker->all->options.oracle;

    if (worker->takes == SEES)
        return oracle_element_seen(oracle, element);
    worker->all->taken++;
    return worker->takes == READS ? oracle_group_told(oracle, worker->read, element)
                                  : oracle_element_taken(oracle, element);
}

/* Elements are "e<number>", and nothing else in an answer begins like that. Whoever waits is served
 * by the rights that it has then, and not by those with which it has begun. */
static void take_elements(struct worker *worker, const char *bytes, size_t size)
{
    const struct resp_sessions_options *options = &worker->all->options;
    const char *end = bytes + size, *at = bytes;

    while ((at = memmem(at, (size_t)(end - at), "\ne", 2)) != NULL) {
        uint64_t element = strtoull(at + 2, NULL, 10);
        trace_line(options->trace, -1, "worker %d gets element %" PRIu64, worker->number, element);
        uint64_t moment = take_element(worker, element);
        worker->got = worker->takes == TAKES ? element : 0;
        /* Of an element that has returned, `moment` may be that of another client's pop. */
        if (worker->login != 0 && (worker->waits || worker->takes == SEES) &&
            !oracle_element_has_returned(options->oracle, element))
            oracle_right_used(options->oracle, &worker->right, moment,
                              worker->takes == SEES ? oracle_users_now(options->oracle) : moment);
        at += 2;
    }
}

static bool is_denied(const char *error)
{
    return strncmp(error, "-NOPERM", 7) == 0 || strncmp(error, "-NOAUTH", 7) == 0 ||
           strncmp(error, "-WRONGPASS", 10) == 0;
}

static bool is_none(const char *answer)
{
    return strncmp(answer + 1, "-1\r", 3) == 0 || strncmp(answer, "*0\r", 3) == 0;
}

/* S37. NOGROUP does not say which of two groups is missing. */
static void check_lacks(const struct worker *worker, const char *answer)
{
    const struct resp_sessions_options *options = &worker->all->options;
    const uint64_t since = worker->lacks_since;
    bool is_true = !is_none(answer) || oracle_has_lacked(options->oracle, since, worker->lacks);

    if (strncmp(answer, "-NOGROUP", 8) == 0)
        is_true = ((worker->lacks & LACK_LOG0) != 0 &&
                   oracle_has_lacked(options->oracle, since, LACK_GROUP0)) ||
                  ((worker->lacks & LACK_LOG1) != 0 &&
                   oracle_has_lacked(options->oracle, since, LACK_GROUP1));
    if (!is_true)
        trace_fail(options->trace, "S37",
                   "worker %d at n%d is told that there is none, and there was all the time",
                   worker->number, worker->talker.node);
}

static void on_value(void *owner, const char *bytes, size_t size)
{
    struct worker *worker = owner;
    struct oracle *oracle = worker->all->options.oracle;
    /* The array of EXEC has the answer to one command. */
    const size_t front = worker->is_in_exec && strncmp(bytes, "*1\r\n", 4) == 0 ? 4 : 0;
    bytes += front;
    size -= front;
    const bool is_error = *bytes == '-';
    const bool is_unknown = is_error && strncmp(bytes, "-UNKNOWN", 8) == 0;

    if (is_error)
        trace_line(worker->all->options.trace, -1, "worker %d of n%d: %.*s", worker->number,
                   worker->talker.node, (int)size - 2, bytes);
    if (worker->answers_left == 0)
        return; /* why the node ends the connection */
    if (worker->got != 0 && !is_error)
        oracle_element_kept(oracle, worker->got);
    worker->got = 0;
    if (is_denied(bytes))
        oracle_right_denied(oracle, &worker->right);
    if (worker->answers_left > 1 && !is_error) {
        worker->answers_left--; /* MULTI, QUEUED */
        if (worker->answers_left == 1 && worker->is_in_multi)
            schedule(worker, EVENT_EXEC, random_below(&worker->random, EXEC_NS_MAX));
        return;
    }
    const bool has_no_database =
        is_error && !worker->takes && worker->count == 0 && strncmp(bytes, "-BUSYGROUP", 10) != 0;
    const bool must_leave = worker->has_left || worker->answers_left > 1;
    check_lacks(worker, bytes);
    if (worker->takes == READS && worker->waits && is_unknown)
        oracle_group_given_up(oracle, worker->read);
    if (worker->takes && !is_error)
        take_elements(worker, bytes, size);
    /* That nothing has come in time, a node says to anybody who has waited. */
    if (worker->login != 0 && !is_error && !(worker->waits && is_none(bytes)))
        oracle_right_used(oracle, &worker->right, 0, oracle_users_now(oracle));
    end_asked(worker, is_unknown ? EXEC_UNKNOWN : is_error ? EXEC_REFUSED : EXEC_DONE);
    if (has_no_database || must_leave)
        hang_up(worker);
}

/* -- Asking -------------------------------------------------------------------------------------- */

static void ask(struct worker *worker, int answers, const char *text, uint32_t needs)
{
    const struct resp_sessions_options *options = &worker->all->options;

    worker->logs_in = false;
    worker->lacks = 0;
    worker->lacks_since = oracle_lacks_now(options->oracle);
    worker->right.needs = worker->login | needs;
    oracle_right_asked(options->oracle, worker->talker.node, &worker->right);
    worker->answers_left = answers;
    worker->sent_ns = timeline_now_ns(options->timeline);
    worker->sent++;
    trace_line(options->trace, -1, "worker %d to n%d: %.*s", worker->number, worker->talker.node,
               (int)strcspn(text, "\r"), text);
    const uint64_t wait_ms = idles(worker) ? IDLE_MS_MAX : 2 * WAIT_MS_MAX;
    schedule(worker, EVENT_TIMEOUT,
             options->workload->timeout_ns + (worker->takes ? wait_ms * MS_NS : 0));
    talker_say(&worker->talker, text);
}

/* The first command shows that the connection speaks RESP; then a line of words is enough. */
static void connect_to(struct worker *worker, int node, bool is_user)
{
    const struct resp_sessions_options *options = &worker->all->options;
    const int drawn = (int)random_below(&worker->random, USERS_COUNT);
    const int user = worker->tries ? worker->changed : drawn;
    char login[USERS_TEXT_MAX] = "", text[TALKER_OUT_SIZE];

    talker_connect(&worker->talker, node);
    worker->got = 0;
    worker->login =
        is_user ? users_log_in(user, oracle_user_password(options->oracle, user), login) : 0;
    worker->right.user = user;
    snprintf(text, sizeof text, "*2\r\n$6\r\nSELECT\r\n$1\r\n9\r\n%s", login);
    ask(worker, 1 + is_user, text, 0);
    worker->logs_in = is_user;
}

static void connect_to_any(struct worker *worker)
{
    const struct resp_sessions_options *options = &worker->all->options;
    uint64_t node = random_below(&worker->random, (uint64_t)options->node_count);
    const bool may_be_user = options->workload->has_users && worker->number > 0;
    const bool is_user =
        worker->tries || (may_be_user && random_chance(&worker->random, USER_PER_MILLE));

    connect_to(worker, sessions_find_node(options->sessions, node), is_user);
}

static void change_user(struct worker *worker)
{
    struct workers *all = worker->all;
    struct user_change change;
    char text[USERS_TEXT_MAX];

    users_draw_change(&worker->random, ++all->changes, &change, text);
    worker->change = change.number;
    worker->changed = change.user;
    oracle_user_change_asked(all->options.oracle, &change);
    ask(worker, 1, text, 0);
}

/* Some commands stand between MULTI and EXEC, where nobody waits. EXEC may come later. */
static void ask_for(struct worker *worker, const char *command, uint32_t needs)
{
    const bool is_in_exec = !worker->waits && worker->takes != READS && !chases(worker) &&
                            random_chance(&worker->random, EXEC_PER_MILLE);
    const bool is_late = random_chance(&worker->random, LATE_PER_MILLE);
    char text[TALKER_OUT_SIZE];

    snprintf(text, sizeof text, "%s%s%s", is_in_exec ? "MULTI\r\n" : "", command,
             is_in_exec && !is_late ? "EXEC\r\n" : "");
    ask(worker, is_in_exec ? 3 : 1, text, needs);
    worker->is_in_exec = is_in_exec;
    worker->is_in_multi = is_in_exec && is_late;
}

static const char *const pushes[] = {
    "RPUSH jobs%d e%" PRIu64 "\r\n",
    "LPUSH jobs%d e%" PRIu64 "\r\n",
    "ZADD ranks%d 1.5 e%" PRIu64 "\r\n",
    "RPUSH stash%d e%" PRIu64 "\r\n", /* from where it is moved */
    "EVAL \"return redis.call('lpush', 'jobs' .. ARGV[1], ARGV[2])\" 0 %d e%" PRIu64 "\r\n",
    "XADD log%d * job e%" PRIu64 "\r\n",
};
/* What each brings to its first key; to the second, the next bit. */
static const enum lack pushed_to[] = { LACK_JOBS0,  LACK_JOBS0, LACK_RANKS0,
                                       LACK_STASH0, LACK_JOBS0, LACK_LOG0 };

static void push(struct worker *worker)
{
    uint64_t way = random_below(&worker->random, sizeof pushes / sizeof pushes[0]);
    int key = (int)random_below(&worker->random, 2);
    char text[TALKER_OUT_SIZE];

    worker->pushed = worker->all->pushed + 1;
    worker->pushed_to = (uint32_t)pushed_to[way] << key;
    worker->count = 1;
    int size = snprintf(text, sizeof text, pushes[way], key, worker->pushed);
    if (way < 2 && random_chance(&worker->random, 300)) {
        worker->count = 2;
        snprintf(text + size - 2, sizeof text - (size_t)size, " e%" PRIu64 "\r\n",
                 worker->pushed + 1);
    }
    worker->all->pushed += worker->count;
    ask_for(worker, text, USER_WRITES | USER_HAS_KEYS);
}

/* Of the waits, %s is the time-out. What is moved is not taken. XREADGROUP and the consumer stand before
 * what READS. */
static const struct way {
    const char *format;
    enum taking takes;
    uint32_t lacks; /* what an answer without elements says */
} ways[] = {
    { "BLPOP jobs0 jobs1 %s\r\n", TAKES, LACK_JOBS0 | LACK_JOBS1 },
    { "BRPOP jobs1 %s\r\n", TAKES, LACK_JOBS1 },
    { "BLPOP jobs0 %s\r\n", TAKES, LACK_JOBS0 },
    { "BZPOPMIN ranks0 ranks1 %s\r\n", TAKES, LACK_RANKS0 | LACK_RANKS1 },
    { "BZPOPMAX ranks1 %s\r\n", TAKES, LACK_RANKS1 },
    { "BLMPOP %s 2 jobs1 jobs0 LEFT COUNT 2\r\n", TAKES, LACK_JOBS0 | LACK_JOBS1 },
    { "BLMOVE stash0 jobs0 LEFT RIGHT %s\r\n", TAKES_NONE, LACK_STASH0 },
    { "BRPOPLPUSH stash1 jobs1 %s\r\n", TAKES_NONE, LACK_STASH1 },
    { "LPOP jobs0\r\n", TAKES, LACK_JOBS0 },
    { "ZPOPMIN ranks0\r\n", TAKES, LACK_RANKS0 },
    { "COUNT 1 BLOCK %s STREAMS log0 log1 > >\r\n", READS, LACK_LOG0 | LACK_LOG1 },
    { "BLOCK %s STREAMS log0 >\r\n", READS, LACK_LOG0 },
    { "COUNT 2 STREAMS log1 >\r\n", READS, LACK_LOG1 },
    { "XREAD BLOCK %s STREAMS log1 log0 $ $\r\n", SEES, 0 },
    { "LRANGE jobs0 0 5\r\n", SEES, LACK_JOBS0 },
    { "EVAL \"return redis.call('lrange', 'jobs0', 0, 5)\" 0\r\n", SEES, LACK_JOBS0 },
    { "XGROUP CREATE log0 all 0 MKSTREAM\r\n", TAKES_NONE, 0 },
    { "XGROUP CREATE log1 all 0 MKSTREAM\r\n", TAKES_NONE, 0 },
};

static const struct way *draw_way(struct worker *worker)
{
    return &ways[random_below(&worker->random, sizeof ways / sizeof ways[0])];
}

static bool waits(const struct way *way)
{
    return strstr(way->format, "%s") != NULL;
}

/* `ms`: how long it waits, below 1000; 0: for ever. */
static void take_by(struct worker *worker, const struct way *way, int ms)
{
    struct oracle *oracle = worker->all->options.oracle;
    char text[TALKER_OUT_SIZE], time[24];
    int size = 0;

    worker->takes = way->takes;
    worker->waits = waits(way);
    if (worker->takes == READS) {
        worker->read = oracle_group_asked(oracle, worker->talker.node);
        size = snprintf(text, sizeof text, "XREADGROUP GROUP all r%" PRIu64 " ", worker->read);
    }
    snprintf(time, sizeof time, strstr(way->format, "BLOCK") != NULL ? "%d" : "0.%03d", ms);
    snprintf(text + size, sizeof text - (size_t)size, way->format, time);
    ask_for(worker, text, USER_HAS_KEYS | (worker->takes == SEES ? USER_READS : USER_WRITES));
    worker->lacks = way->lacks;
}

static void take(struct worker *worker)
{
    const struct way *way = draw_way(worker);
    const bool leaves = random_chance(&worker->random, LEAVES_PER_MILLE);
    const uint64_t ms = random_below(&worker->random, WAIT_MS_MAX);

    take_by(worker, way, leaves ? 0 : (int)ms + 1);
    if (leaves)
        schedule(worker, EVENT_LEAVE, ms * MS_NS);
}

/* Waits through whole faults. Half of these waits are for a group, since the log names their clients. */
static void idle(struct worker *worker)
{
    const enum taking takes = random_chance(&worker->random, 500) ? READS : TAKES;
    const struct way *way;

    do
        way = draw_way(worker);
    while (!waits(way) || way->takes != takes);
    take_by(worker, way, 0);
    schedule(worker, EVENT_LEAVE,
             random_between(&worker->random, IDLE_MS_MAX / 2, IDLE_MS_MAX) * MS_NS);
}

/* -- After an election --------------------------------------------------------------------------- */

/* Pushes to a new list, from which no other worker takes; or pops from it. */
static void use_own_list(struct worker *worker, const char *command, const char *last)
{
    char text[TALKER_OUT_SIZE];

    snprintf(text, sizeof text, "%s own%" PRIu64 " %s\r\n", command, worker->all->own_lists, last);
    ask(worker, 1, text, 0);
}

/* One worker brings an element by each new leader, and at once asks the former one for it, which
 * may think that it still leads. */
static void chase(struct worker *worker)
{
    struct workers *all = worker->all;
    uint64_t term;
    const int leader = oracle_newest_leader(all->options.oracle, &term);
    const struct way *way;

    if (worker->talker.end == NULL && (all->chase == CHASE_PUSH || all->chase == CHASE_TAKE))
        all->chase = CHASE_NONE;
    if (leader != all->leader) {
        all->former = all->leader;
        all->leader = leader;
        all->chase = all->former < 0 ? CHASE_NONE : CHASE_TO_LEADER;
    }
    switch (all->chase) {
    case CHASE_NONE:
        wake_later(worker, false);
        return;
    case CHASE_TO_LEADER:
    case CHASE_TO_FORMER:
        talker_hang_up(&worker->talker);
        connect_to(worker, all->chase == CHASE_TO_LEADER ? all->leader : all->former, false);
        break;
    case CHASE_PUSH:
        if (random_chance(&worker->random, OWN_LIST_PER_MILLE)) {
            all->own_lists++;
            worker->pushed_to = LACK_OWN;
            use_own_list(worker, "RPUSH", "x");
        } else {
            push(worker);
        }
        break;
    case CHASE_TAKE:
        if (worker->pushed_to == LACK_OWN) {
            use_own_list(worker, "BLPOP", "0.001");
            worker->lacks = LACK_OWN;
            break;
        }
        do
            way = draw_way(worker);
        while (!waits(way) || (way->lacks & worker->pushed_to) == 0);
        take_by(worker, way, 1);
        break;
    }
    all->chase = (all->chase + 1) % (CHASE_TAKE + 1);
}

/* -- Events -------------------------------------------------------------------------------------- */

/* The first one hardly does anything else. */
static bool wants_change(struct worker *worker)
{
    return worker->all->options.workload->has_users && worker->login == 0 &&
           random_chance(&worker->random,
                         worker->number == 0 ? FIRST_CHANGES_PER_MILLE : CHANGE_PER_MILLE);
}

static void on_wake(struct worker *worker)
{
    const bool has_many = worker->all->pushed - worker->all->taken > MANY;

    if (worker->answers_left > 0 || worker->all->is_stopped)
        return;
    if (chases(worker)) {
        chase(worker);
        return;
    }
    if (worker->tries || (worker->number == 0 && worker->login != 0) ||
        random_chance(&worker->random, ELSEWHERE_PER_MILLE))
        talker_hang_up(&worker->talker);
    if (worker->talker.end == NULL)
        connect_to_any(worker);
    else if (idles(worker))
        idle(worker);
    else if (wants_change(worker))
        change_user(worker);
    else if (random_chance(&worker->random, has_many ? 100 : 450))
        push(worker);
    else
        take(worker);
}

/* Reads and writes are judged in different places. */
static void on_hurry(struct worker *worker)
{
    if (worker->answers_left > 0 || worker->all->is_stopped || worker->talker.end == NULL)
        return;
    if (random_chance(&worker->random, 500)) {
        push(worker);
        return;
    }
    worker->takes = SEES;
    ask_for(worker, "LRANGE jobs0 0 5\r\n", USER_HAS_KEYS | USER_READS);
}

static void on_event(void *owner, uint64_t argument)
{
    struct worker *worker = owner;
    const enum event event = argument & ((1u << EVENT_BITS) - 1);

    if (argument >> EVENT_BITS != worker->sent)
        return; /* of an earlier request */
    if (event == EVENT_WAKE) {
        on_wake(worker);
    } else if (event == EVENT_HURRY) {
        on_hurry(worker);
    } else if (event == EVENT_EXEC) {
        oracle_right_asked(worker->all->options.oracle, worker->talker.node, &worker->right);
        worker->is_in_multi = false;
        if (worker->answers_left > 0)
            talker_say(&worker->talker, "EXEC\r\n");
    } else if (event == EVENT_LEAVE && worker->answers_left > 0) {
        worker->has_left = true;
        talker_leave(&worker->talker);
    } else if (worker->answers_left > 0) {
        if (!worker->has_left && !worker->logs_in)
            sessions_on_timeout(worker->all->options.sessions, worker->talker.node,
                                worker->sent_ns);
        hang_up(worker);
    }
}

/* -- Life ---------------------------------------------------------------------------------------- */

struct workers *workers_new(const struct resp_sessions_options *options)
{
    struct workers *workers = calloc(1, sizeof *workers);

    if (workers == NULL)
        abort();
    *workers =
        (struct workers){ .options = *options,
                          .count = options->workload->workers + (options->workload->workers > 0) +
                                   options->workload->idlers,
                          .leader = -1,
                          .is_stopped = true };
    workers->members = calloc((size_t)workers->count + 1, sizeof *workers->members);
    if (workers->members == NULL)
        abort();
    for (int i = 0; i < workers->count; i++) {
        struct worker *worker = &workers->members[i];
        worker->all = workers;
        worker->number = i;
        worker->random = random_stream(options->seed, PURPOSE + (uint64_t)i);
        worker->talker.options = &workers->options;
        worker->talker.owner = worker;
        worker->talker.on_value = on_value;
        worker->talker.on_closed = on_closed;
    }
    return workers;
}

void workers_free(struct workers *workers)
{
    if (workers == NULL)
        return;
    for (int i = 0; i < workers->count; i++)
        talker_hang_up(&workers->members[i].talker);
    free(workers->members);
    free(workers);
}

void workers_start(struct workers *workers)
{
    workers->is_stopped = false;
    for (int i = 0; i < workers->count; i++)
        wake_later(&workers->members[i], false);
}

void workers_stop(struct workers *workers)
{
    workers->is_stopped = true;
}

bool workers_idle(const struct workers *workers)
{
    for (int i = 0; i < workers->count; i++)
        if (workers->members[i].answers_left > 0)
            return false;
    return true;
}
