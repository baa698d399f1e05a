/* HyperLogLog: PFADD, PFCOUNT and PFMERGE estimate how many different elements were added to a key
 * (Flajolet et al., 2007). The key holds a string with exactly Redis's bytes, so GET and SET move it
 * between the two.
 *
 *     offset size
 *     0      4    "HYLL"
 *     4      1    encoding: 0 dense, 1 sparse
 *     5      3    unused
 *     8      8    Redis's cache of the count, stale if the highest bit of its last byte is set
 *     16     …    16,384 registers
 *
 * Dense: 6 bits for each register, the lowest bit first. Sparse: runs of equal registers:
 *
 *     00xxxxxx             x + 1 registers that are 0
 *     01xxxxxx xxxxxxxx    the same, up to all of them
 *     1vvvvvxx             x + 1 registers that are v + 1
 *
 * Writes use integers only, and mark the cache as stale. PFCOUNT neither reads nor writes the cache.
 * A client can SET any bytes, so nothing here trusts them. */
#include "kv/op/cost.h"

#define INDEX_BITS 14
#define REGISTERS (1u << INDEX_BITS)
#define HASH_BITS (64 - INDEX_BITS) /* the bits of a hash in which zeros are counted */
#define REGISTER_MASK 63u

#define HEADER_SIZE 16u
#define ENCODING_AT 4
#define STALE_AT 15
enum { DENSE, SPARSE };
#define DENSE_SIZE (HEADER_SIZE + REGISTERS * 6 / 8)

#define SHORT_ZEROS_MAX 64u
#define RUN_MAX 4u
#define RUN_VALUE_MAX 32u
/* A sparse value that would grow beyond this becomes dense: Redis's default of hll-sparse-max-bytes. */
#define SPARSE_GROWTH_MAX 3000u
/* A longer sparse value is corrupt: no run takes more than 2 bytes for each register. */
#define SPARSE_SIZE_MAX (HEADER_SIZE + 2 * REGISTERS)

static const char not_hll[] = "WRONGTYPE Key is not a valid HyperLogLog string value.";
static const char corrupt[] = "INVALIDOBJ Corrupted HLL object detected";

/* A private copy of a value, which is stored only if the whole op succeeds. */
struct hll {
    uint32_t size;
    bool has_changed;
    uint64_t work; /* the work spent on searches for runs (kv/op/work.h) */
    uint8_t bytes[SPARSE_SIZE_MAX];
};

/* -- Registers --------------------------------------------------------------------------------- */

static uint8_t dense_get(const uint8_t *value, uint32_t index)
{
    const uint8_t *at = value + HEADER_SIZE + index * 6 / 8;
    const uint32_t shift = index * 6 % 8;

    return (uint8_t)(((uint32_t)at[0] | (shift > 2 ? (uint32_t)at[1] << 8 : 0)) >> shift &
                     REGISTER_MASK);
}

static void dense_raise(struct hll *hll, uint32_t index, uint8_t value)
{
    uint8_t *at = hll->bytes + HEADER_SIZE + index * 6 / 8;
    const uint32_t shift = index * 6 % 8;

    if (dense_get(hll->bytes, index) >= value)
        return;
    bytes_store(at, 2, (bytes_load(at, 2) & ~(REGISTER_MASK << shift)) | (uint32_t)value << shift);
    hll->has_changed = true;
}

struct run {
    uint32_t size; /* the bytes of the run's encoding; 0: the value is truncated */
    uint32_t length;
    uint8_t value;
};

static struct run run_at(const uint8_t *at, const uint8_t *end)
{
    if (at < end && (*at & 0x80) != 0)
        return (struct run){ 1, (*at & 3u) + 1, (uint8_t)((*at >> 2 & 31) + 1) };
    if (at < end && (*at & 0x40) == 0)
        return (struct run){ 1, *at + 1u, 0 };
    if (end - at >= 2)
        return (struct run){ 2, ((*at & 0x3fu) << 8 | at[1]) + 1, 0 };
    return (struct run){ 0, 0, 0 };
}

/* Writes a run, unless its length is 0. Returns its size. */
static uint32_t put_run(uint8_t *at, uint32_t length, uint8_t value)
{
    if (length == 0)
        return 0;
    if (value == 0 && length > SHORT_ZEROS_MAX) {
        at[0] = (uint8_t)(0x40 | (length - 1) >> 8);
        at[1] = (uint8_t)(length - 1);
        return 2;
    }
    *at = (uint8_t)(value == 0 ? length - 1 : 0x80 | (value - 1u) << 2 | (length - 1));
    return 1;
}

/* Raises each of `registers` to that of a value. Returns false if the value is corrupt. */
static bool merge_into(uint8_t registers[REGISTERS], const uint8_t *value, uint32_t size)
{
    uint32_t index = 0;

    if (value[ENCODING_AT] == DENSE) {
        for (; index < REGISTERS; index++)
            registers[index] = (uint8_t)larger(registers[index], dense_get(value, index));
        return true;
    }
    for (const uint8_t *at = value + HEADER_SIZE; at < value + size;) {
        const struct run run = run_at(at, value + size);
        if (run.size == 0 || run.length > REGISTERS - index)
            return false;
        for (uint32_t i = index; run.value > 0 && i < index + run.length; i++)
            registers[i] = (uint8_t)larger(registers[i], run.value);
        index += run.length;
        at += run.size;
    }
    return index == REGISTERS;
}

/* Returns false if the value is corrupt. */
static bool make_dense(struct hll *hll)
{
    uint8_t registers[REGISTERS] = { 0 };

    if (!merge_into(registers, hll->bytes, hll->size))
        return false;
    hll->bytes[ENCODING_AT] = DENSE;
    hll->size = DENSE_SIZE;
    memset(hll->bytes + HEADER_SIZE, 0, DENSE_SIZE + 1 - HEADER_SIZE); /* see dense_raise() */
    for (uint32_t i = 0; i < REGISTERS; i++)
        dense_raise(hll, i, registers[i]);
    return true;
}

/* Joins neighbouring runs of the same register value, from `at` on. It looks at only five runs, as Redis
 * does: to join more would give other bytes. */
static void join_runs(struct hll *hll, uint8_t *at)
{
    for (int i = 0; i < 5; i++) {
        const uint8_t *end = hll->bytes + hll->size;
        const struct run run = run_at(at, end), next = run_at(at + run.size, end);
        if (run.value == 0 || run.value != next.value || run.length + next.length > RUN_MAX) {
            at += run.size;
            continue;
        }
        (void)put_run(at, run.length + next.length, run.value);
        memmove(at + 1, at + 2, (size_t)(end - at) - 2);
        hll->size--;
    }
}

enum raised { RAISED, NEEDS_DENSE, CORRUPT };

/* Splits the run that has the register into up to three. */
static enum raised sparse_raise(struct hll *hll, uint32_t index, uint8_t value)
{
    uint8_t *at = hll->bytes + HEADER_SIZE, *previous = at, *end = hll->bytes + hll->size;
    struct run run = run_at(at, end);
    uint8_t split[5];

    if (value > RUN_VALUE_MAX)
        return NEEDS_DENSE;
    while (run.size > 0 && index >= run.length) {
        index -= run.length;
        previous = at;
        at += run.size;
        run = run_at(at, end);
    }
    hll->work += (uint64_t)(at - hll->bytes);
    if (run.size == 0)
        return CORRUPT;
    if (run.value >= value)
        return RAISED;
    uint32_t size = put_run(split, index, run.value);
    size += put_run(split + size, 1, value);
    size += put_run(split + size, run.length - index - 1, run.value);
    if (size > run.size && hll->size + size - run.size > SPARSE_GROWTH_MAX)
        return NEEDS_DENSE;
    memmove(at + size, at + run.size, (size_t)(end - at) - run.size);
    memcpy(at, split, size);
    hll->size = hll->size + size - run.size;
    hll->has_changed = true;
    join_runs(hll, previous);
    return RAISED;
}

/* Sets a register to `value` if it is lower. Returns false if the value turns out to be corrupt. */
static bool raise_register(struct hll *hll, uint32_t index, uint8_t value)
{
    if (hll->bytes[ENCODING_AT] == SPARSE) {
        const enum raised raised = sparse_raise(hll, index, value);
        if (raised != NEEDS_DENSE)
            return raised == RAISED;
        if (!make_dense(hll))
            return false;
    }
    dense_raise(hll, index, value);
    return true;
}

/* -- Keys -------------------------------------------------------------------------------------- */

/* Checks a string's header and size. Returns the error if it is not a HyperLogLog, otherwise
 * NULL. */
static const char *check_header(const struct kv_item *item)
{
    if (item->value_size < HEADER_SIZE || memcmp(item->value, "HYLL", 4) != 0 ||
        item->value[ENCODING_AT] > SPARSE ||
        (item->value[ENCODING_AT] == DENSE && item->value_size != DENSE_SIZE))
        return not_hll;
    return item->value_size > SPARSE_SIZE_MAX ? corrupt : NULL;
}

/* Copies a value whose header is checked. A missing key gives an empty HyperLogLog. */
static void load(struct hll *hll, const struct kv_item *item)
{
    static const uint8_t empty[] = { 'H', 'Y', 'L', 'L', SPARSE, [HEADER_SIZE] = 0x7f, 0xff };

    hll->has_changed = item->version == 0;
    hll->work = 0;
    hll->size = item->version == 0 ? sizeof empty : item->value_size;
    hll->bytes[DENSE_SIZE] = 0; /* dense_raise() reads two bytes for the last register too */
    memcpy(hll->bytes, item->version == 0 ? empty : item->value, hll->size);
}

/* Writes the copy to its key, which keeps its expiry. Returns false if it has replied with an error. */
static bool store(struct kv *kv, const struct op_context *ctx, struct found *key, struct hll *hll)
{
    if (op_is_too_long(ctx, hll->size) || !work_take(kv, ctx, (uint64_t)hll->size * WORK_BYTE))
        return false;
    hll->bytes[STALE_AT] |= 0x80;
    op_write(kv, &key->position, &(struct content){ hll->bytes, hll->size, key->item.expires_ms });
    return true;
}

/* Raises `registers` to the union of all the op's keys. `has_dense`: one of them is dense. Returns false
 * if it has replied with an error. */
static bool unite(const struct kv *kv, const struct op_context *ctx, uint8_t registers[REGISTERS],
                  bool *has_dense)
{
    struct kv_argument key;
    struct found found;
    size_t at = 0;

    *has_dense = false;
    if (!work_take(kv, ctx, work_times(ctx->op->count, REGISTERS)))
        return false;
    while (kv_op_next(ctx->op, &at, &key)) {
        if (!op_find(kv, &key, &found))
            continue;
        const char *error = check_header(&found.item);
        if (error != NULL || !merge_into(registers, found.item.value, found.item.value_size)) {
            op_reply_error_text(ctx, error != NULL ? error : corrupt);
            return false;
        }
        *has_dense |= found.item.value[ENCODING_AT] == DENSE;
        kv_step(kv, REGISTERS);
    }
    return true;
}

/* -- PFADD ------------------------------------------------------------------------------------- */

/* Austin Appleby's MurmurHash64A, with Redis's seed. */
static uint64_t murmur(const struct kv_argument *element)
{
    const uint64_t factor = UINT64_C(0xc6a4a7935bd1e995);
    uint64_t hash = 0xadc83b19u ^ element->size * factor;
    uint32_t at = 0;

    for (; element->size - at >= 8; at += 8) {
        const uint64_t word = bytes_load(element->bytes + at, 8) * factor;
        hash = (hash ^ (word ^ word >> 47) * factor) * factor;
    }
    for (uint32_t i = at; i < element->size; i++)
        hash ^= (uint64_t)element->bytes[i] << 8 * (i - at);
    if (at < element->size)
        hash *= factor;
    hash = (hash ^ hash >> 47) * factor;
    return hash ^ hash >> 47;
}

/* The low bits of an element's hash choose a register, which keeps the highest position at which the
 * other bits of any such hash had their first 1. */
static bool add_element(struct hll *hll, const struct kv_argument *element)
{
    const uint64_t hash = murmur(element);
    const int zeros = __builtin_ctzll(hash >> INDEX_BITS | UINT64_C(1) << HASH_BITS);

    return raise_register(hll, (uint32_t)(hash % REGISTERS), (uint8_t)(zeros + 1));
}

static void pfadd(struct kv *kv, const struct op_context *ctx)
{
    const uint64_t work_max = work_left(kv, ctx);
    uint64_t work = 0;
    struct kv_argument element;
    struct found key;
    struct hll hll;
    size_t at = 0;

    const char *error = op_find_first(kv, ctx, &key) ? check_header(&key.item) : NULL;
    if (error != NULL) {
        op_reply_error_text(ctx, error);
        return;
    }
    load(&hll, &key.item);
    (void)kv_op_next(ctx->op, &at, &element); /* the key */
    while (kv_op_next(ctx->op, &at, &element)) {
        hll.work = 0;
        if (!add_element(&hll, &element)) {
            op_reply_error_text(ctx, corrupt);
            return;
        }
        kv_step(kv, element.size + hll.work);
        work += hll.work;
        if (work > work_max) {
            work_count(kv, ctx, work);
            work_refuse(ctx, KV_BOUND_WORK);
            return;
        }
    }
    work_count(kv, ctx, work);
    if (!hll.has_changed || store(kv, ctx, &key, &hll))
        op_reply_number(ctx, hll.has_changed);
}

/* Any write may make the value dense. Until then each element searches half the runs, on average. */
static void pfadd_cost(const struct estimate *estimate)
{
    cost_extends(estimate, DENSE_SIZE);
    cost_replies(estimate, sizeof not_hll);
    estimate->cost->work = DENSE_SIZE * WORK_BYTE +
                           smaller(estimate->op->count, SPARSE_GROWTH_MAX) * SPARSE_GROWTH_MAX / 2;
}

/* PFADD key [element…] -> 1 if the key is new or a register has changed, else 0. */
OP_DEFINE(PFADD, LEVEL(5), ACL(OP_WRITES), .name = "pfadd", .types = OP_TYPE_STRING,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .optional = OP_MANY }, .apply = pfadd,
          .cost = pfadd_cost, .event = { KV_EVENT_STRING, "pfadd" });

/* -- PFMERGE ----------------------------------------------------------------------------------- */

static void pfmerge(struct kv *kv, const struct op_context *ctx)
{
    uint8_t registers[REGISTERS] = { 0 };
    struct found key;
    struct hll hll;
    bool has_dense;

    if (!unite(kv, ctx, registers, &has_dense))
        return;
    (void)op_find_first(kv, ctx, &key);
    load(&hll, &key.item); /* unite() has checked it, so it is not corrupt */
    if (has_dense && hll.bytes[ENCODING_AT] == SPARSE)
        (void)make_dense(&hll);
    for (uint32_t i = 0; i < REGISTERS; i++) {
        const uint64_t work = hll.work;
        if (registers[i] == 0)
            continue;
        (void)raise_register(&hll, i, registers[i]);
        if (hll.work > work)
            kv_step(kv, hll.work - work);
    }
    work_count(kv, ctx, hll.work);
    if (store(kv, ctx, &key, &hll))
        op_reply_plain(ctx, KV_REPLY_OK);
}

static void pfmerge_cost(const struct estimate *estimate)
{
    cost_extends(estimate, DENSE_SIZE);
    cost_replies(estimate, sizeof not_hll);
    estimate->cost->work =
        (uint64_t)estimate->op->count * REGISTERS + SPARSE_GROWTH_MAX * SPARSE_GROWTH_MAX / 2;
}

/* PFMERGE destination [source…] -> OK. The destination becomes the union of all the keys. */
OP_DEFINE(PFMERGE, LEVEL(5), ACL(OP_UPDATES, OP_READS), .name = "pfmerge", .types = OP_TYPE_STRING,
          .flags = OP_DENYOOM, .arguments = { .repeat = 1, .repeats_key = true }, .apply = pfmerge,
          .cost = pfmerge_cost, .event = { KV_EVENT_STRING, "pfadd" });

/* -- PFCOUNT ----------------------------------------------------------------------------------- */

/* The square root of 0 < x < 1, computed bit by bit because kv/ does not link libm. It rounds
 * exactly as sqrt() does, since the last bit changes the largest counts of PFCOUNT. */
static double square_root(double x)
{
    double scale = 0x1p-53;
    uint64_t root = 0, rest = 0;

    while (x < 0.25) {
        x *= 4;
        scale /= 2;
    }
    uint64_t bits = (uint64_t)(x * 0x1p64);
    /* the 53 bits of a double's mantissa, and one more for rounding */
    for (int i = 0; i < 54; i++, bits <<= 2) {
        rest = rest << 2 | bits >> 62;
        root <<= 1;
        if (rest > 2 * root) {
            rest -= 2 * root + 1;
            root++;
        }
    }
    return (double)((root + 1) >> 1) * scale;
}

/* The estimator is that of Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches"
 * (2017), as in Redis. Its function sigma corrects for the share `x` of registers that are still 0. */
static double sigma(double x)
{
    double sum = x, y = 1, before;

    do {
        x *= x;
        before = sum;
        sum += x * y;
        y += y;
    } while (sum != before);
    return sum;
}

/* Ertl's tau corrects for saturated registers; `x` is the share of the others. */
static double tau(double x)
{
    double sum = 1 - x, y = 0.5, before;

    if (x == 0 || x == 1)
        return 0;
    do {
        x = square_root(x);
        before = sum;
        sum -= (1 - x) * (1 - x) * y;
        y /= 2;
    } while (sum != before);
    return sum / 3;
}

static int64_t estimate_count(const uint8_t registers[REGISTERS])
{
    const double alpha = 0.721347520444481703680; /* 1 / (2 ln 2) */
    const double m = REGISTERS;
    uint32_t histogram[REGISTER_MASK + 1] = { 0 };

    for (uint32_t i = 0; i < REGISTERS; i++)
        histogram[registers[i]]++;
    if (histogram[0] == REGISTERS)
        return 0;
    double z = m * tau((m - histogram[HASH_BITS + 1]) / m);
    for (int value = HASH_BITS; value >= 1; value--)
        z = (z + histogram[value]) / 2;
    z += m * sigma(histogram[0] / m);
    if (z * 0x1p63 <= alpha * m * m) /* only registers that a client has SET can give so many */
        return INT64_MAX;
    const double count = alpha * m * m / z;
    const int64_t whole = (int64_t)count;
    return whole + (count - (double)whole >= 0.5);
}

static void pfcount(const struct kv *kv, const struct op_context *ctx)
{
    uint8_t registers[REGISTERS] = { 0 };
    bool has_dense;

    if (unite(kv, ctx, registers, &has_dense))
        op_reply_number(ctx, estimate_count(registers));
}

static void pfcount_cost(const struct estimate *estimate)
{
    estimate->cost->work = (uint64_t)estimate->op->count * REGISTERS;
    cost_replies(estimate, sizeof not_hll);
}

/* PFCOUNT key… -> the estimated number of different elements in the union of the keys. */
OP_DEFINE(PFCOUNT, LEVEL(5), ACL(OP_READS), .name = "pfcount", .types = OP_TYPE_STRING,
          .arguments = { .repeat = 1, .repeats_key = true }, .read = pfcount, .cost = pfcount_cost);
