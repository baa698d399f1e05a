#include "tests/sim/clients/resp_session.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/clients/resp_client.h"

#define PURPOSE 0x6d756c74u /* of the random streams; and one for each client */
#define THINK_NS_MIN UINT64_C(1000)
#define BACKOFF_NS_MAX UINT64_C(50000000)
#define DATABASE_0_PER_MILLE 600
#define SCAN_PER_MILLE 300        /* of what is begun */
#define GO_ON_PER_MILLE 800       /* of steps during a scan: its next piece */
#define SCAN_KEYS_MAX 4           /* of a piece: few, so that much happens meanwhile */
#define WATCH_PER_MILLE 600       /* of transactions */
#define READS_PER_MILLE 250       /* of transactions: those that only read */
#define WATCHED_PER_MILLE 500     /* of the keys in a transaction that watches some */
#define HOT_KEY_PER_MILLE 300     /* as for all other clients */
#define ELSEWHERE_PER_MILLE 100   /* of steps, where nothing is watched */
#define COLLECTIONS_PER_MILLE 300 /* of steps, where nothing is watched */
#define SCRIPT_PER_MILLE 400      /* of what watches nothing, and is no scan */
#define COMPARE_PER_MILLE 600     /* of scripts: with the last value that the client has written */
#define RELEASE_PER_MILLE 700     /* of these: if it is still there, it is deleted, as locks are */
#define VALUE_BYTES_MAX 48u       /* so that a transaction is no longer than the longest value */

enum event { EVENT_WAKE, EVENT_TIMEOUT };

struct transactor {
    struct resp_sessions *sessions;
    int number;
    struct random random;
    struct resp_client *client;
    int node;
    uint64_t sent_ns; /* of the newest request */
    uint32_t sent;    /* how many there were */
    struct oracle_watch watched;
    struct oracle_compare last; /* what it has written last, perhaps */
};

struct resp_sessions {
    struct resp_sessions_options options;
    struct transactor *transactors;
    uint64_t collections_asked; /* requests about them */
    bool is_stopped;
};

static uint64_t now_ns(const struct transactor *transactor)
{
    return timeline_now_ns(transactor->sessions->options.timeline);
}

/* -- What is asked ------------------------------------------------------------------------------- */

/* Mostly the one that all other clients use. */
static uint32_t draw_database(struct transactor *transactor)
{
    return random_chance(&transactor->random, DATABASE_0_PER_MILLE)
               ? 0
               : (uint32_t)random_between(&transactor->random, 1, OP_FIELDS);
}

/* All databases have the same keys. */
static void draw_key(struct transactor *transactor, uint32_t database, char name[OP_KEY_MAX])
{
    const struct workload *workload = transactor->sessions->options.workload;
    struct random *random = &transactor->random;
    int key = random_chance(random, HOT_KEY_PER_MILLE)
                  ? 0
                  : (int)random_below(random, (uint64_t)workload->keys);

    workload_key(workload, key, name);
    op_key_join(database, (const uint8_t *)name, strlen(name), name);
}

static void watch(struct transactor *transactor)
{
    struct oracle_watch *keys = &transactor->watched;
    uint32_t database = draw_database(transactor);

    if (database == OP_FIELDS) /* only the whole hash can be watched */
        database = 0;
    keys->count = (int)random_between(&transactor->random, 1, ORACLE_WATCHED_MAX);
    for (int i = 0; i < keys->count; i++)
        draw_key(transactor, database, keys->keys[i]);
    resp_client_watch(transactor->client, keys);
}

/* A transaction that writes has a value, by which the ledger knows whose it is. */
static enum op_type draw_type(struct random *random, bool only_reads, bool needs_value)
{
    static const enum op_type types[] = { OP_GET, OP_GETM, OP_SET, OP_CAS, OP_DELETE, OP_DELETE };

    if (needs_value)
        return OP_SET;
    return types[random_below(random, only_reads ? 2 : sizeof types / sizeof types[0])];
}

static void draw_op(struct transactor *transactor, enum op_type type, struct op *op)
{
    const struct resp_sessions_options *options = &transactor->sessions->options;
    const struct oracle_watch *watched = &transactor->watched;
    struct random *random = &transactor->random;

    *op = (struct op){
        .number = sessions_reserve(options->sessions),
        .type = type,
        .client = transactor->number,
        .is_in_exec = true,
    };
    if (resp_client_watches(transactor->client) && random_chance(random, WATCHED_PER_MILLE))
        memcpy(op->key, watched->keys[random_below(random, (uint64_t)watched->count)],
               sizeof op->key);
    else
        draw_key(transactor, draw_database(transactor), op->key);
    const bool is_field = op_is_field(op->key);
    if (is_field) /* it has no version */
        op->type = type == OP_GETM ? OP_GET : type == OP_CAS ? OP_SET : type;
    if (type != OP_SET && type != OP_CAS) /* which wants that there is no such key */
        return;
    op->value_size = (uint32_t)random_between(random, OP_VALUE_MIN, VALUE_BYTES_MAX);
    transactor->last =
        (struct oracle_compare){ .written_by = op->number, .value_size = op->value_size };
    memcpy(transactor->last.key, op->key, sizeof op->key);
    if (!is_field && random_chance(random, options->workload->expire))
        op->ttl_s = random_between(random, 1, options->workload->ttl_s_max);
}

static void exec(struct transactor *transactor)
{
    struct random *random = &transactor->random;
    struct op ops[EXEC_OPS_MAX];
    int count = (int)random_between(random, 1, EXEC_OPS_MAX);
    bool only_reads = random_chance(random, READS_PER_MILLE);
    int value_at = (int)random_below(random, (uint64_t)count);

    for (int i = 0; i < count; i++) {
        enum op_type type = draw_type(random, only_reads, !only_reads && i == value_at);
        draw_op(transactor, type, &ops[i]);
    }
    resp_client_exec(transactor->client, ops, count);
}

/* Reads and one write, as most scripts are: a counter, or a lock that is given back. */
static void eval(struct transactor *transactor)
{
    const struct oracle_compare last = transactor->last;
    struct random *random = &transactor->random;
    struct oracle_compare compare = { .written_by = 0 };
    struct op ops[EXEC_OPS_MAX];
    int count = (int)random_between(random, 0, 2);

    for (int i = 0; i < count; i++)
        draw_op(transactor, draw_type(random, true, false), &ops[i]);
    if (last.written_by != 0 && random_chance(random, COMPARE_PER_MILLE))
        compare = last;
    bool releases = compare.written_by != 0 && random_chance(random, RELEASE_PER_MILLE);
    struct op *write = &ops[count++];
    draw_op(transactor, releases ? OP_DELETE : OP_SET, write);
    write->ttl_s = 0;
    if (releases) {
        memcpy(write->key, compare.key, sizeof write->key);
        write->value_size = OP_VALUE_MIN;
    }
    resp_client_eval(transactor->client, ops, count, &compare);
}

static void ask_collections(struct transactor *transactor)
{
    struct collections_request request;

    collections_draw(&transactor->random, ++transactor->sessions->collections_asked, &request);
    resp_client_ask_collections(transactor->client, &request);
}

static bool draws(struct transactor *transactor, enum feature feature, uint32_t per_mille)
{
    return workload_has(transactor->sessions->options.workload, feature) &&
           random_chance(&transactor->random, per_mille);
}

/* False: nothing was drawn. */
static bool try_to_ask(struct transactor *transactor)
{
    const uint32_t scans = resp_client_scans(transactor->client) ? GO_ON_PER_MILLE : SCAN_PER_MILLE;

    if (draws(transactor, FEATURE_COLLECTIONS, COLLECTIONS_PER_MILLE)) {
        ask_collections(transactor);
    } else if (draws(transactor, FEATURE_SCANS, scans)) {
        uint64_t count = random_between(&transactor->random, 1, SCAN_KEYS_MAX);
        resp_client_scan(transactor->client, draw_database(transactor), count);
    } else if (draws(transactor, FEATURE_SCRIPTS, SCRIPT_PER_MILLE)) {
        eval(transactor);
    } else if (draws(transactor, FEATURE_TRANSACTIONS, WATCH_PER_MILLE)) {
        watch(transactor);
    } else if (draws(transactor, FEATURE_TRANSACTIONS, 1000)) {
        exec(transactor);
    } else {
        return false;
    }
    return true;
}

static void ask(struct transactor *transactor)
{
    if (resp_client_watches(transactor->client))
        exec(transactor);
    else
        while (!try_to_ask(transactor))
            ;
}

/* -- Steps --------------------------------------------------------------------------------------- */

static void on_event(void *owner, uint64_t argument);

static void schedule(struct transactor *transactor, enum event event, uint64_t after_ns)
{
    timeline_at(transactor->sessions->options.timeline, now_ns(transactor) + after_ns, on_event,
                transactor, (uint64_t)transactor->sent << 1 | (uint64_t)event);
}

static void turn_elsewhere(struct transactor *transactor)
{
    const struct resp_sessions_options *options = &transactor->sessions->options;
    uint64_t other = random_below(&transactor->random, (uint64_t)options->node_count);

    transactor->node =
        sessions_find_node(options->sessions, (uint64_t)transactor->node + 1 + other);
}

static void on_wake(struct transactor *transactor)
{
    const struct resp_sessions_options *options = &transactor->sessions->options;

    if (transactor->sessions->is_stopped)
        return;
    if (!resp_client_watches(transactor->client) &&
        random_chance(&transactor->random, ELSEWHERE_PER_MILLE))
        turn_elsewhere(transactor);
    resp_client_turn_to(transactor->client, transactor->node,
                        options->servers[transactor->node].client_port);
    transactor->sent_ns = now_ns(transactor);
    transactor->sent++;
    ask(transactor);
    schedule(transactor, EVENT_TIMEOUT, options->workload->timeout_ns);
}

static void on_ended(void *context, enum exec_end end)
{
    struct transactor *transactor = context;
    uint64_t think_ns = transactor->sessions->options.workload->think_ns_max;
    bool is_failure = end == EXEC_REFUSED || end == EXEC_UNKNOWN;

    /* Whoever watches often writes at once; others have the more time to come between. */
    if (resp_client_watches(transactor->client) && random_chance(&transactor->random, 500))
        think_ns = 0;
    if (is_failure)
        turn_elsewhere(transactor);
    schedule(transactor, EVENT_WAKE,
             THINK_NS_MIN +
                 random_between(&transactor->random, 0, is_failure ? BACKOFF_NS_MAX : think_ns));
}

static void on_timeout(struct transactor *transactor)
{
    if (!resp_client_is_busy(transactor->client))
        return;
    sessions_on_timeout(transactor->sessions->options.sessions, transactor->node,
                        transactor->sent_ns);
    resp_client_hang_up(transactor->client);
    on_ended(transactor, EXEC_UNKNOWN);
}

static void on_event(void *owner, uint64_t argument)
{
    struct transactor *transactor = owner;

    if (argument >> 1 != transactor->sent)
        return; /* of an earlier request */
    if ((argument & 1) == EVENT_WAKE)
        on_wake(transactor);
    else
        on_timeout(transactor);
}

/* -- Life ---------------------------------------------------------------------------------------- */

struct resp_sessions *resp_sessions_new(const struct resp_sessions_options *options)
{
    int count = options->workload->transactors;
    struct resp_sessions *sessions = calloc(1, sizeof *sessions);

    if (sessions == NULL)
        abort();
    *sessions = (struct resp_sessions){ .options = *options, .is_stopped = true };
    sessions->transactors = calloc((size_t)count + 1, sizeof *sessions->transactors);
    if (sessions->transactors == NULL)
        abort();
    for (int i = 0; i < count; i++) {
        struct transactor *transactor = &sessions->transactors[i];
        const struct resp_client_options its = {
            .net = options->net,
            .trace = options->trace,
            .oracle = options->oracle,
            .number = options->workload->clients + i,
            .is_encrypted = options->workload->is_encrypted && i % 2 == 0,
            .ended = on_ended,
            .context = transactor,
        };
        *transactor = (struct transactor){
            .sessions = sessions,
            .number = its.number,
            .random = random_stream(options->seed, PURPOSE + (uint64_t)i),
            .client = resp_client_new(&its),
        };
        transactor->node = (int)random_below(&transactor->random, (uint64_t)options->node_count);
    }
    return sessions;
}

void resp_sessions_free(struct resp_sessions *sessions)
{
    if (sessions == NULL)
        return;
    for (int i = 0; i < sessions->options.workload->transactors; i++)
        resp_client_free(sessions->transactors[i].client);
    free(sessions->transactors);
    free(sessions);
}

void resp_sessions_start(struct resp_sessions *sessions)
{
    sessions->is_stopped = false;
    for (int i = 0; i < sessions->options.workload->transactors; i++)
        if (!resp_client_is_busy(sessions->transactors[i].client))
            schedule(&sessions->transactors[i], EVENT_WAKE, THINK_NS_MIN);
}

void resp_sessions_stop(struct resp_sessions *sessions)
{
    sessions->is_stopped = true;
}

bool resp_sessions_idle(const struct resp_sessions *sessions)
{
    for (int i = 0; i < sessions->options.workload->transactors; i++)
        if (resp_client_is_busy(sessions->transactors[i].client))
            return false;
    return true;
}

bool resp_sessions_wait_since(const struct resp_sessions *sessions, uint32_t nodes,
                              uint64_t from_ns, uint64_t until_ns)
{
    for (int i = 0; i < sessions->options.workload->transactors; i++) {
        const struct transactor *transactor = &sessions->transactors[i];
        if (resp_client_is_busy(transactor->client) && (nodes >> transactor->node & 1) != 0 &&
            transactor->sent_ns >= from_ns && transactor->sent_ns < until_ns)
            return true;
    }
    return false;
}
