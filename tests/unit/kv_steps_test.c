/* No call works for long without a breath (kv_allocator.breathe). Each opcode is carried out on large
 * data, and the processor's time between two breaths is compared with that of the whole call. This
 * finds a loop that counts no steps. */
#include <time.h>

#include "kv/held.h"
#include "kv/types/bitmap.h"
#include "kv/types/set.h"
#include "kv/types/stream.h"
#include "kv/types/stream_group.h"
#include "tests/unit/kv_said.h"

#define BREATH_STEPS 64
#define TRIES 20 /* the machine may disturb one */
/* A stretch may be this part of its call, or as long as this part of a look at every member of a set. */
#define PARTS_OF_CALL 3
#define PARTS_OF_LOOKS 64

static uint64_t breathed_ns, longest_ns;

static uint64_t processor_ns(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static void breathe(void *context)
{
    const uint64_t now_ns = processor_ns();

    (void)context;
    if (breathed_ns != 0 && now_ns - breathed_ns > longest_ns)
        longest_ns = now_ns - breathed_ns;
    breathed_ns = breathed_ns != 0 ? now_ns : 0;
}

/* One allocation is one step, whatever its size: so none may fill or map its memory. */
static void *allocate(void *context, size_t size)
{
    (void)context;
    return malloc(size);
}

static void *resize(void *context, void *memory, size_t size, size_t new_size)
{
    (void)context, (void)size;
    return realloc(memory, new_size);
}

static void release(void *context, void *memory, size_t size)
{
    (void)context, (void)size;
    free(memory);
}

/* Each has 30,000 elements, and so has the database keys. The group g has given 10,000 entries to two
 * consumers in turns; the group many has 10,000 consumers. */
static void open_large(void)
{
    char words[64];

    allocator = (struct kv_allocator){ allocate, resize, release, .breathe = breathe,
                                       .breath_steps = BREATH_STEPS };
    kv = kv_new(&allocator, hash_key);
    kv_set_limits(kv, &(struct kv_limits){ true, UINT64_MAX });
    RUN(MSET, "{30000 k% v");
    RUN(SET, "b *100000");
    RUN(LPUSH, "L {15000 m% x");
    RUN(SADD, "S {30000 m%");
    RUN(HSET, "H {30000 m% v");
    RUN(ZADD, "Z {30000 =% m%");
    RUN(XGROUP, "X g @0", { XGROUP_CREATE }, XGROUP_MKSTREAM);
    RUN(XGROUP, "X many @0", { XGROUP_CREATE });
    for (uint32_t i = 1; i <= 30000; i++) {
        (void)snprintf(words, sizeof words, "X @%u '' f v", i);
        RUN(XADD, words);
    }
    RUN(XREADGROUP, "{5000 X '' g me X '' g you", { 1 });
    RUN(XREADGROUP, "{10000 X '' many c%", { 1 });
}

static const struct said rows[] = {
    ROW(MSET, "{30000 k% w"),
    ROW(DEL, "{30000 none%"),
    ROW(BITOP, "d {100 b", { BITOP_XOR }),
    ROW(BITFIELD, "d2 {10000 ^%", .options = KV_IN_PARTS),
    ROW(BITFIELD, "b {30000 ?%"), /* it changes nothing */
    ROW(HSET, "h {30000 n% v"),
    ROW(HDEL, "h {30000 m%"),
    ROW(SADD, "s {30000 n%"),
    ROW(SREM, "s {30000 m%"),
    ROW(SPOP, "s", { 7, 20000 }, KV_WITH_COUNT),
    ROW(SSTORE, "d s S", { SETS_UNION }),
    ROW(SSTORE, "d s S", { SETS_INTER }),
    ROW(SSTORE, "d {30000 none", { SETS_UNION }),
    ROW(LPUSH, "l {30000 n%"),
    ROW(PFADD, "log {30000 m%"),
    ROW(PFCOUNT, "{30000 none%"),
    ROW(PFMERGE, "{30000 none%"),
    ROW(LPOP, "l", { 0, 30000 }, KV_WITH_COUNT),
    ROW(LMPOP, "{30000 none"),
    ROW(LINSERT, "l m0 new"),
    ROW(LREM, "l x", { 0 }),
    ROW(LREM, "l x", { 100 }),
    ROW(LTRIM, "l", { 10, 20 }),
    ROW(ZADD, "z {30000 =7 m%"),
    ROW(ZREM, "z {30000 m%"),
    ROW(ZPOP, "z", { 0, 29900 }, KV_WITH_COUNT),
    ROW(ZMPOP, "{30000 none"),
    ROW(ZREMRANGE, "z '' ''", { 10, -500 }),
    ROW(ZRANGESTORE, "d z '' ''", { 0, -1 }),
    ROW(ZSTORE, "d '' z =1 s =2", { SETS_UNION }),
    ROW(ZSTORE, "d '' s =1", { SETS_UNION }), /* with equal scores */
    ROW(XTRIM, "x ''", { 10 }, XTRIM_MAXLEN),
    ROW(XDEL, "x {10000 @%"),
    ROW(XGROUP, "x g me", { XGROUP_DELCONSUMER }),
    ROW(XGROUP, "x many ''", { XGROUP_DESTROY }),
    ROW(XREADGROUP, "x '' g me", { 10000 }),
    ROW(XREADGROUP, "x @0 g me"),
    ROW(XACK, "x g {10000 @%"),
    ROW(XCLAIM, "x g new !24 {10000 @%"),
    ROW(XAUTOCLAIM, "x g new @0", { 0, 10000 }),
    ROW(MGET, "{30000 k%"),
    ROW(EXISTS, "{30000 k%"),
    ROW(KEYS, "k*7"),
    ROW(SCAN, "k*7", { 0, 30000 }),
    ROW(WATCH, "{30000 k%"),
    ROW(BITFIELD_RO, "b {30000 ?%"),
    ROW(HMGET, "h {30000 m%"),
    ROW(HGETALL, "h"),
    ROW(HRANDFIELD, "h", { 7, -30000 }, KV_WITH_COUNT),
    ROW(HSCAN, "h", { 0, 30000 }),
    ROW(SMISMEMBER, "s {30000 m%"),
    ROW(SMEMBERS, "s"),
    ROW(SRANDMEMBER, "s", { 7, 30000 }, KV_WITH_COUNT),
    ROW(SSCAN, "s", { 0, 30000 }),
    ROW(SCOMBINE, "s S", { SETS_DIFF }),
    ROW(SINTERCARD, "s S"),
    ROW(LRANGE, "l", { 0, -1 }),
    ROW(LPOS, "l x", { 1, 0 }, KV_WITH_COUNT),
    ROW(ZMSCORE, "z {30000 m%"),
    ROW(ZRANGE, "z '' ''", { 0, -1 }, KV_WITH_VALUES),
    ROW(ZRANDMEMBER, "z", { 7, 30000 }, KV_WITH_COUNT),
    ROW(ZSCAN, "z", { 0, 30000 }),
    ROW(ZCOMBINE, "z =1 s =1", { SETS_INTER }),
    ROW(ZINTERCARD, "z s"),
    ROW(XRANGE, "x @0 @99999", { -1 }),
    ROW(XREAD, "{10000 x @29999"),
    ROW(XINFO, "x", { XINFO_FULL, 0 }),
    ROW(XINFO, "x many", { XINFO_CONSUMERS }),
    ROW(XPENDING, "x many"),
    ROW(XPENDING, "x g @0 @99999", { 1, 99999 }),
};

/* These pass over one value at most, or over a bounded number of elements. */
static const enum kv_opcode short_ones[] = {
    KV_OP_SET,         KV_OP_APPEND,        KV_OP_SETRANGE,     KV_OP_INCRBY,
    KV_OP_INCRBYFLOAT, KV_OP_EXPIRE,        KV_OP_PERSIST,      KV_OP_GETEX,
    KV_OP_RENAME,      KV_OP_COPY,          KV_OP_SETBIT,       KV_OP_FLUSHDB,
    KV_OP_CAS,         KV_OP_SET_UNIX_TIME, KV_OP_MOVE,         KV_OP_SWAPDB,
    KV_OP_PUBLISH,     KV_OP_HINCRBY,       KV_OP_HINCRBYFLOAT, KV_OP_SMOVE,
    KV_OP_LMOVE,       KV_OP_LSET,          KV_OP_XADD,         KV_OP_XSETID,
    KV_OP_ACL_SETUSER, KV_OP_ACL_DELUSER,   KV_OP_GET,          KV_OP_STRLEN,
    KV_OP_GETRANGE,    KV_OP_TTL,           KV_OP_TYPE,         KV_OP_GETBIT,
    KV_OP_BITCOUNT,    KV_OP_BITPOS,        KV_OP_DBSIZE,       KV_OP_RANDOMKEY,
    KV_OP_GET_VERSION, KV_OP_MEMORY_USAGE,  KV_OP_LITERAL,      KV_OP_OBJECT_ENCODING,
    KV_OP_LCS,         KV_OP_HGET,          KV_OP_HLEN,         KV_OP_HSTRLEN,
    KV_OP_HEXISTS,     KV_OP_SISMEMBER,     KV_OP_SCARD,        KV_OP_LLEN,
    KV_OP_LINDEX,      KV_OP_ZCARD,         KV_OP_ZSCORE,       KV_OP_ZRANK,
    KV_OP_ZCOUNT,      KV_OP_XLEN,
};

START_TEST(no_opcode_is_forgotten)
{
    bool is_named[KV_OPCODE_INDEXES] = { true };

    is_named[kv_opcode_index(KV_OP_MULTI)] = true; /* see below */
    is_named[kv_opcode_index(KV_OP_RELEASE)] = true;
    for (int i = 0; i < LENGTH_OF(rows); i++)
        is_named[kv_opcode_index(rows[i].opcode)] = true;
    for (int i = 0; i < LENGTH_OF(short_ones); i++)
        is_named[kv_opcode_index(short_ones[i])] = true;
    for (uint32_t opcode = 0; opcode < 2 * KV_OP_GET; opcode++)
        ck_assert_msg(is_named[kv_opcode_index(opcode)], "opcode %u has no row", opcode);
}
END_TEST

static void copy_collections(void)
{
    static const char *const copies[] = { "L l", "S s", "H h", "Z z", "X x" };

    kv_begin(kv, 0);
    for (int i = 0; i < LENGTH_OF(copies); i++)
        RUN(COPY, copies[i]);
    while (kv_has_cleared(kv))
        kv_free_cleared(kv, 1024);
}

/* Returns the time of the call and its cost, and leaves the longest stretch in `longest_ns`. */
static uint64_t measure(const struct kv_op *op)
{
    struct heard heard = { 0 };
    struct kv_cost cost;
    const uint64_t began_ns = breathed_ns = processor_ns();

    longest_ns = 0;
    kv_op_cost(kv, op, NULL, &cost);
    kv_op_apply(kv, op, &(struct kv_listener){ hear, &heard });
    breathe(NULL);
    breathed_ns = 0;
    ck_assert_msg(heard.first.type != KV_REPLY_ERROR, "opcode %d fails", op->opcode);
    return processor_ns() - began_ns;
}

/* A transaction of calls that look at no key. */
static struct kv_op make_transaction(void)
{
    enum { CALLS = 100000, SIZE = 4 + KV_OP_HEADER_SIZE };
    static uint8_t bytes[CALLS * SIZE];

    for (size_t i = 0; i < CALLS; i++)
        kv_op_encode_argument(&(struct kv_op){ .opcode = KV_OP_SET_UNIX_TIME }, bytes + i * SIZE);
    return (struct kv_op){ KV_OP_MULTI, .count = CALLS, .arguments = bytes,
                           .arguments_size = sizeof bytes };
}

START_TEST(each_long_call_breathes)
{
    open_large();
    struct kv_op op = make(SAID(SMISMEMBER, "S {30000 m%"));
    const uint64_t short_ns = measure(&op) / PARTS_OF_LOOKS;

    for (int i = 0; i <= LENGTH_OF(rows); i++) {
        uint64_t all_ns = 0;
        bool breathes = false;
        for (int tries = 0; tries < TRIES && !breathes; tries++) {
            copy_collections();
            op = i < LENGTH_OF(rows) ? make(&rows[i]) : make_transaction();
            all_ns = measure(&op);
            breathes = longest_ns <= all_ns / PARTS_OF_CALL || longest_ns <= short_ns;
        }
        ck_assert_msg(breathes, "row %d, opcode %d: no breath for %" PRIu64 " of %" PRIu64 " ns", i,
                      op.opcode, longest_ns, all_ns);
    }
    kv_free(kv);
}
END_TEST

START_TEST(a_held_pop_and_its_return_breathe)
{
    uint8_t bytes[KV_OP_HEADER_SIZE + 8];
    struct kv_op pop = { KV_OP_LMPOP, KV_HOLD | KV_WITH_COUNT, .numbers = { 0, 30000 } };
    const struct kv_op back = kv_release_of(&(struct kv_held){ 0 }, RELEASE_RETURN);
    bool breathes = false;

    open_large();
    kv_op_add(&pop, (const uint8_t *)"L", 1);
    kv_op_encode(&pop, bytes);
    const struct kv_record record = { KV_RECORD_OP, .has_identity = true, .value = bytes,
                                      .value_size = (uint32_t)kv_op_size(&pop) };
    for (int tries = 0; tries < TRIES && !breathes; tries++) {
        const uint64_t began_ns = breathed_ns = processor_ns();
        longest_ns = 0;
        kv_apply(kv, &record, NULL);
        breathe(NULL);
        breathes = longest_ns <= (processor_ns() - began_ns) / PARTS_OF_CALL;
        ck_assert(kv_has_held(kv));
        const uint64_t back_ns = measure(&back);
        breathes &= longest_ns <= back_ns / PARTS_OF_CALL;
    }
    ck_assert(breathes);
    kv_free(kv);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("steps");
    tcase_set_timeout(tc, 120);
    tcase_add_test(tc, no_opcode_is_forgotten);
    tcase_add_test(tc, each_long_call_breathes);
    tcase_add_test(tc, a_held_pop_and_its_return_breathe);

    Suite *suite = suite_create("kv_steps");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
