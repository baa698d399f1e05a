/* Compares the prices of ops (kv/op/work.h) with the processor's time that they take in a transaction, on
 * collections of two million elements and on awkward small ones. It takes half a minute, and 1 GiB.
 *
 *     build/tests/bench/kv_work_bench
 *
 * A line has an op's time, its fixed work, and the work that it has asked for, in ns; then how long the
 * longest transaction of such ops takes that the limits allow. Give a new op a row here. */
#include <time.h>

#include "kv/types/stream.h"
#include "kv/types/stream_group.h"
#include "kv/types/zset.h"
#include "tests/unit/kv_said.h"

#define ELEMENTS 2000000u
#define ROW_NS 25000000u
/* As a first number: a random rank. A second number of -N then makes it a range of N. */
#define ANY INT64_MIN

/* In the words of a row, $ is a random number up to ELEMENTS, and ~ counts from 1. Two ops take turns. */
static const struct said rows[][2] = {
    { ROW(SET, "k$ v") },
    { ROW(SET, "new$ v", { 100000 }, KV_AT_FROM_NOW) },
    { ROW(MSET, "{500 n$ v") },
    { ROW(DEL, "{500 n$") },
    { ROW(EXPIRE, "k$", { ANY }, KV_AT_FROM_NOW) },
    { ROW(INCRBYFLOAT, "f$ 1.5") },
    { ROW(SETRANGE, "b xy", { ANY }, KV_IN_PARTS) },
    { ROW(BITFIELD, "b {500 ^$", .options = KV_IN_PARTS) },
    { ROW(RANDOMKEY, "", { ANY }) },
    { ROW(HSET, "H m$ v$") },
    { ROW(HDEL, "H {500 m$") },
    { ROW(HINCRBYFLOAT, "H f$ 1.5") },
    { ROW(SADD, "S n$") },
    { ROW(SADD, "S {500 n$") },
    { ROW(SMOVE, "S S2 m$") },
    { ROW(SPOP, "S", { ANY, 2 }, KV_WITH_COUNT) },
    { ROW(SADD, "s *400"), ROW(SREM, "s *400") }, /* packed and unpacked each time */
    { ROW(LPUSH, "L {500 x") },
    { ROW(LSET, "L ''", { ANY }) },
    { ROW(LINSERT, "L '' ''") },
    { ROW(LTRIM, "L", { 200, -1 }) },
    { ROW(LMOVE, "l l2"), ROW(LMOVE, "l2 l") }, /* both are packed and unpacked each time */
    { ROW(ZADD, "Z =$ m$") },
    { ROW(ZADD, "Z {500 =$ m$") },
    { ROW(ZREM, "Z {500 m$") },
    { ROW(ZCOUNT, "Z (m$ (m$", { 0, -1 }, ZRANGE_BYLEX) },
    { ROW(ZPOP, "Z", { 0, 64 }, KV_WITH_COUNT) },
    { ROW(ZREMRANGE, "Z '' ''", { ANY, -64 }) },
    { ROW(ZREMRANGE, "Z '' ''", { ANY, -100 }) },
    { ROW(ZADD, "Z =$ m$") }, /* now each also cleans the index of those ranges */
    { ROW(COPY, "z z2"), ROW(ZREMRANGE, "z2 '' ''", { 0, 599 }) },
    { ROW(XADD, "X '' '' f v", { ELEMENTS }, XTRIM_MAXLEN) },
    { ROW(XCLAIM, "X g you !24 {500 @$") },
    { ROW(XDEL, "X @$") },
    { ROW(XGROUP, "X g c$", { XGROUP_CREATECONSUMER }) },
    { ROW(XREADGROUP, "X '' g2 c$", { 1 }) },
    { ROW(XREAD, "{500 X @$", { 1 }) },
    { ROW(COPY, "x x2"), ROW(XGROUP, "x2 g ''", { XGROUP_DESTROY }) },
    { ROW(COPY, "x x2"), ROW(XGROUP, "x2 g2 me", { XGROUP_DELCONSUMER }) },
};

static uint32_t counter;

static uint64_t processor_ns(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

/* Copies `words` up to a {, with numbers in the place of $ and ~. Returns the new end. */
static char *expand(char *end, const char *words)
{
    for (; *words != '\0' && *words != '{'; words++)
        if (*words == '$' || *words == '~')
            end +=
                sprintf(end, "%u", *words == '~' ? ++counter : 1 + (uint32_t)random() % ELEMENTS);
        else
            *end++ = *words;
    *end = '\0';
    return end;
}

static struct kv_op draw(const struct said *row)
{
    static char words[65536];
    const char *again = strchr(row->words, '{');
    struct said said = *row;
    char *end = expand(words, row->words);

    for (long left = again == NULL ? 0 : strtol(again + 1, NULL, 10); left > 0; left--)
        end = expand(expand(end, strchr(again, ' ') + 1), left > 1 ? " " : "");
    said.words = words;
    if (row->numbers[0] == ANY)
        said.numbers[0] = random() % (ELEMENTS / 2);
    if (row->numbers[0] == ANY && row->numbers[1] < 0)
        said.numbers[1] = said.numbers[0] - row->numbers[1] - 1;
    return make(&said);
}

static void load(const struct said *row, uint32_t times)
{
    for (counter = 0; times > 0; times--) {
        const struct kv_op op = draw(row);
        kv_op_apply(kv, &op, NULL);
    }
}

static void load_all(void)
{
    load(SAID(MSET, "{1000 k~ v"), ELEMENTS / 1000);
    load(SAID(HSET, "H {1000 m~ v"), ELEMENTS / 1000);
    load(SAID(SADD, "S {1000 m~"), ELEMENTS / 1000);
    load(SAID(ZADD, "Z {1000 =$ m~"), ELEMENTS / 1000);
    load(SAID(LPUSH, "L {1000 ''"), ELEMENTS / 250);
    RUN(SET, "b !1000000");
    RUN(SADD, "s {110 %");
    RUN(LPUSH, "l {350 ''");
    RUN(LPUSH, "l *400");
    RUN(LPUSH, "l2 {350 ''");
    RUN(ZADD, "z {1100 =% m%");
    RUN(XGROUP, "X g @0", { XGROUP_CREATE }, XGROUP_MKSTREAM);
    RUN(XGROUP, "X g2 @0", { XGROUP_CREATE });
    load(SAID(XADD, "X @~ '' f v"), ELEMENTS);
    RUN(XREADGROUP, "X '' g me", { ELEMENTS / 4 });
    RUN(XGROUP, "x g @0", { XGROUP_CREATE }, XGROUP_MKSTREAM);
    RUN(XGROUP, "x g2 @0", { XGROUP_CREATE });
    load(SAID(XADD, "x @~ '' f v"), 2000);
    RUN(XREADGROUP, "{1000 x '' g c%", { 1 });
    RUN(XREADGROUP, "{1000 x '' g2 me x '' g2 you", { 1 });
}

static struct kv_op draw_transaction(const struct said *row, uint32_t count)
{
    static uint8_t bytes[KV_OP_HUGE_SIZE];
    struct kv_op all = { .opcode = KV_OP_MULTI, .arguments = bytes };

    for (; all.count < count && all.arguments_size < sizeof bytes / 2; all.count++) {
        const struct kv_op op = draw(&row[row[1].words != NULL ? all.count % 2 : 0]);
        kv_op_encode_argument(&op, bytes + all.arguments_size);
        all.arguments_size += kv_argument_size(kv_op_size(&op));
    }
    return all;
}

static double least(double a, double b)
{
    return a < b ? a : b;
}

static void measure(const struct said *row)
{
    const uint64_t work_before = kv_work_done(kv);
    const struct said *last = &row[row[1].words != NULL];
    uint64_t ns = 0, ops = 0, bytes = 0, fixed = 0;

    for (uint32_t count = 2; ns < ROW_NS; count += count < 65536 ? count : 0) {
        const struct kv_op all = draw_transaction(row, count);
        kv_begin(kv, 0);
        ns -= processor_ns();
        kv_op_apply(kv, &all, &(struct kv_listener){ hear, &(struct heard){ 0 } });
        ns += processor_ns();
        ops += all.count;
        bytes += all.arguments_size;
        fixed += kv_op_fixed_work(&all, NULL);
    }
    const uint64_t asked = kv_work_done(kv) - work_before;
    double times = least((double)KV_OP_SIZE_MAX / (double)bytes, KV_WORK_MAX / (double)fixed);
    if (asked > ops * WORK_SHORT) /* less is never refused */
        times = least(times, least(KV_WORK_MAX / (double)asked,
                                   1.25 * KV_WORK_MAX / (double)(asked + fixed)));
    printf("%-17s %-22s %8" PRIu64 " %8" PRIu64 " %8" PRIu64 " %6.1f s\n",
           kv_op_def(last->opcode)->name, last->words, ns / ops, fixed / ops, asked / ops,
           times * (double)ns / 1e9);
}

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

int main(void)
{
    allocator = (struct kv_allocator){ .alloc = allocate, .resize = resize, .release = release };
    kv = kv_new(&allocator, hash_key);
    kv_set_limits(kv, &(struct kv_limits){ true, UINT64_MAX });
    load_all();
    for (int i = 0; i < LENGTH_OF(rows); i++)
        measure(rows[i]);
    kv_free(kv);
    return EXIT_SUCCESS;
}
