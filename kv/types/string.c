/* Strings: SET, GET and their kin, whole and in part, and counters. */
#include "kv/types/string.h"

#include "kv/op/cost.h"
#include "kv/types/increment.h"

/* -- Writing whole values ---------------------------------------------------------------------- */

static void write_argument(struct kv *kv, struct key_position *position,
                           const struct kv_argument *value, uint64_t expires_ms)
{
    const struct content content = { value->bytes, value->size, expires_ms };
    op_write(kv, position, &content);
}

static void set(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, value */
    struct found old;
    uint64_t expires_ms;

    op_arguments(ctx, arguments, 2);
    if (op_is_too_long(ctx, arguments[1].size) || !op_expires_later(kv, ctx, &expires_ms))
        return;
    bool is_plain = !op_has(ctx, SET_NX | SET_XX | SET_GET | SET_KEEPTTL);
    if (is_plain) /* the old value does not matter */
        old.position = op_first_position(kv, ctx);
    bool exists = !is_plain && op_find_first(kv, ctx, &old);
    bool is_refused = exists ? op_has(ctx, SET_NX) : op_has(ctx, SET_XX);
    if (exists && op_has(ctx, SET_GET))
        op_reply_value(ctx, &old.item);
    else if (is_refused || op_has(ctx, SET_GET))
        op_reply_plain(ctx, KV_REPLY_NULL);
    if (is_refused)
        return;
    if (exists && op_has(ctx, SET_KEEPTTL))
        expires_ms = old.item.expires_ms;
    write_argument(kv, &old.position, &arguments[1], expires_ms);
    if (!op_has(ctx, SET_GET))
        op_reply(ctx, &(struct kv_reply){ .type = KV_REPLY_OK,
                                          .number = (int64_t)kv->store->last_version });
}

static void set_cost(const struct estimate *estimate)
{
    const struct kv_op *op = estimate->op;
    struct kv_argument key, value;
    size_t offset = 0;

    while (kv_op_next(op, &offset, &key) && kv_op_next(op, &offset, &value)) {
        estimate->cost->memory_bytes += (uint64_t)key.size + value.size + COST_ITEM_BYTES;
        cost_writes_value(estimate, value.size);
        cost_replies(estimate, (op->options & SET_GET) != 0 ? cost_value_size(estimate, &key) : 0);
    }
}

static void set_notify(const struct kv *kv, const struct kv_op *op, const struct kv_argument *key,
                       uint64_t version)
{
    const bool has_expiry =
        (op->options & KV_AT_TIME) != 0 || ((op->options & KV_AT_OLD) != 0 && op->numbers[0] != 0);

    notify_key(kv, KV_EVENT_STRING, "set", key, version);
    if (has_expiry)
        notify_key(kv, KV_EVENT_GENERIC, "expire", key, version);
}

/* SET key value; expiry -> OK, or null if NX or XX prevents the write. With GET: the old value or
 * null. */
OP_DEFINE(SET, LEVEL(3), ACL(OP_WRITES), .name = "set", .types = OP_TYPE_STRING,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .values = 1 }, .numbers = { OP_TIME },
          .options = SET_NX | SET_XX | SET_GET | SET_KEEPTTL | KV_AT_TIME,
          .rivals = { SET_NX | SET_XX, SET_KEEPTTL | KV_AT_TIME }, .get_option = SET_GET,
          .short_record = OP_SHORT_SET, .apply = set, .cost = set_cost, .notify = set_notify);

static void cas(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, value */
    struct found old;
    uint64_t expires_ms;

    op_arguments(ctx, arguments, 2);
    if (op_is_too_long(ctx, arguments[1].size) || !op_expires_later(kv, ctx, &expires_ms))
        return;
    uint64_t version = op_find_first(kv, ctx, &old) ? old.item.version : 0;
    if (version != (uint64_t)ctx->op->numbers[1]) {
        const struct kv_reply reply = {
            .type = KV_REPLY_ERROR,
            .error = KV_OTHER_VERSION,
            .number = (int64_t)version,
        };
        op_reply(ctx, &reply);
        return;
    }
    write_argument(kv, &old.position, &arguments[1], expires_ms);
    op_reply(ctx, &(struct kv_reply){ .type = KV_REPLY_NUMBER,
                                      .form = KV_FORM_VERSION,
                                      .number = (int64_t)kv->store->last_version });
}

/* RAFTKV.CAS key value; expiry, expected version (0: the key must be missing) -> the new
 * version. */
OP_DEFINE(CAS, LEVEL(3), ACL(OP_WRITES), .name = "cas", .acl_name = "raftkv.cas",
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .values = 1 },
          .numbers = { OP_TIME, OP_NATURAL }, .options = KV_AT_TIME, .rivals = { KV_AT_TIME },
          .short_record = OP_SHORT_CAS, .apply = cas, .cost = set_cost, .notify = set_notify);

/* Whether the key of any pair exists. */
static bool any_exists(const struct kv *kv, const struct kv_op *op)
{
    struct kv_argument key, value;
    struct found found;
    struct keys keys = { 0 };

    while (op_next_key(kv, op, 2, &keys, &key) && kv_op_next(op, &keys.offset, &value))
        if (op_find(kv, &key, &found))
            return true;
    return false;
}

static uint32_t longest_value(const struct kv_op *op)
{
    struct kv_argument key, value;
    size_t offset = 0;
    uint32_t longest = 0;

    while (kv_op_next(op, &offset, &key) && kv_op_next(op, &offset, &value))
        longest = value.size > longest ? value.size : longest;
    return longest;
}

static void mset(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key, value;
    struct keys keys = { 0 };

    if (op_is_too_long(ctx, longest_value(ctx->op)))
        return;
    if (op_has(ctx, MSET_NX) && any_exists(kv, ctx->op)) {
        op_reply_number(ctx, 0);
        return;
    }
    while (op_next_key(kv, ctx->op, 2, &keys, &key) && kv_op_next(ctx->op, &keys.offset, &value)) {
        kv_step(kv, key.size);
        struct key_position position = kv_find_position(kv, key.bytes, key.size);
        write_argument(kv, &position, &value, 0);
    }
    if (op_has(ctx, MSET_NX))
        op_reply_number(ctx, 1);
    else
        op_reply_plain(ctx, KV_REPLY_OK);
}

/* MSET (key value)… -> OK. With NX: 1, or 0 if one of the keys exists. */
OP_DEFINE(MSET, LEVEL(3), ACL(OP_WRITES), .name = "mset", .flags = OP_DENYOOM,
          .arguments = { .repeat = 2, .repeats_key = true }, .options = MSET_NX, .apply = mset,
          .cost = set_cost, .event = { KV_EVENT_STRING, "set" });

/* -- Writing a part ---------------------------------------------------------------------------- */

/* Writes `bytes` into the string at `offset`, and replies with its new length. */
static void overwrite(struct kv *kv, const struct op_context *ctx, struct found *old,
                      uint64_t offset, const struct kv_argument *bytes)
{
    uint64_t size = old->item.value_size;

    if (offset + bytes->size > size) /* no overflow: `offset` was a signed number */
        size = offset + bytes->size;
    if (op_may_stretch(kv, ctx, old->item.value_size, size))
        op_reply_number(ctx, op_write_part(kv, ctx, old, offset, bytes));
}

static void append(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, bytes */
    struct found old;

    op_arguments(ctx, arguments, 2);
    (void)op_find_first(kv, ctx, &old);
    overwrite(kv, ctx, &old, old.item.value_size, &arguments[1]);
}

static void append_cost(const struct estimate *estimate)
{
    uint32_t added = estimate->second.size;
    cost_rewrites(estimate, added, cost_value_size(estimate, &estimate->key) + added);
}

/* APPEND key bytes -> the new length of the string. */
OP_DEFINE(APPEND, LEVEL(3), ACL(OP_WRITES), .name = "append", .types = OP_TYPE_STRING,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .values = 1 }, .options = KV_IN_PARTS,
          .apply = append, .cost = append_cost, .event = { KV_EVENT_STRING, "append" });

static void setrange(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, bytes */
    struct found old;

    op_arguments(ctx, arguments, 2);
    (void)op_find_first(kv, ctx, &old);
    if (arguments[1].size == 0)
        op_reply_number(ctx, old.item.value_size);
    else
        overwrite(kv, ctx, &old, (uint64_t)ctx->op->numbers[0], &arguments[1]);
}

static void setrange_cost(const struct estimate *estimate)
{
    cost_extends(estimate, (uint64_t)estimate->op->numbers[0] + estimate->second.size);
}

/* SETRANGE key bytes; offset -> the new length of the string. Empty bytes change nothing. */
OP_DEFINE(SETRANGE, LEVEL(3), ACL(OP_WRITES), .name = "setrange", .types = OP_TYPE_STRING,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .values = 1 }, .numbers = { OP_NATURAL },
          .options = KV_IN_PARTS, .apply = setrange, .cost = setrange_cost,
          .event = { KV_EVENT_STRING, "setrange" });

/* -- Reading ----------------------------------------------------------------------------------- */

/* Replies with the key's string, or with null if it is missing or has another type. */
static void reply_value(const struct op_context *ctx, bool is_there, const struct found *found)
{
    if (is_there && found->item.type == KV_TYPE_STRING)
        op_reply_value(ctx, &found->item);
    else
        op_reply_plain(ctx, KV_REPLY_NULL);
}

static void get(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    bool is_there = op_find_first(kv, ctx, &found);
    reply_value(ctx, is_there, &found);
}

static void get_cost(const struct estimate *estimate)
{
    cost_replies(estimate, 2 * OP_REPLY_BYTES); /* version and time, or the array's header */
    cost_replies_values(estimate);
}

/* GET key -> the string or null. */
OP_DEFINE(GET, LEVEL(3), ACL(OP_READS), .name = "get", .types = OP_TYPE_STRING,
          .arguments = { .keys = 1 }, .read = get, .cost = get_cost);

static void mget(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key;
    struct found found;
    struct keys keys = { 0 };

    op_reply_array(ctx, ctx->op->count);
    while (op_next_key(kv, ctx->op, 1, &keys, &key)) {
        bool is_there = op_find(kv, &key, &found);
        reply_value(ctx, is_there, &found);
    }
}

static uint64_t mget_quick_reply_bound(const struct kv *kv, const struct op_context *ctx)
{
    return (uint64_t)(ctx->op->count + 1) * (kv->store->value_size_max + OP_REPLY_BYTES);
}

/* MGET key… -> array of strings, with null for a key that is missing or has another type. */
OP_DEFINE(MGET, LEVEL(3), ACL(OP_READS), .name = "mget", .flags = OP_LARGE_REPLY,
          .arguments = { .repeat = 1, .repeats_key = true }, .read = mget, .cost = get_cost,
          .quick_reply_bound = mget_quick_reply_bound);

static void strlen_of(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    (void)op_find_first(kv, ctx, &found);
    op_reply_number(ctx, found.item.value_size);
}

/* STRLEN key -> the length of the string; 0 if the key is missing. */
OP_DEFINE(STRLEN, LEVEL(3), ACL(OP_METADATA), .name = "strlen", .types = OP_TYPE_STRING,
          .arguments = { .keys = 1 }, .read = strlen_of, .cost = cost_small);

static void getrange(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    (void)op_find_first(kv, ctx, &found);
    struct range range = op_range(ctx->op, found.item.value_size, true);
    op_reply_bytes(ctx, found.item.value + range.from, (uint32_t)range.size);
}

/* GETRANGE key; start, end (negative: from the end) -> those bytes of the string. */
OP_DEFINE(GETRANGE, LEVEL(3), ACL(OP_READS), .name = "getrange", .types = OP_TYPE_STRING,
          .arguments = { .keys = 1 }, .numbers = { OP_INTEGER, OP_INTEGER }, .read = getrange,
          .cost = get_cost);

static void getv(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    if (!op_find_first(kv, ctx, &found)) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    op_reply_array(ctx, 3);
    op_reply_value(ctx, &found.item);
    op_reply_number(ctx, (int64_t)found.item.version);
    op_reply_number(ctx, op_left_ms(ctx, found.item.expires_ms));
}

/* RAFTKV.GETV key -> array: the string, its version, ms until it expires (-1: never). Null if the
 * key is missing. */
OP_DEFINE(GET_VERSION, LEVEL(3), ACL(OP_READS), .name = "getm", .acl_name = "raftkv.getv",
          .types = OP_TYPE_STRING, .arguments = { .keys = 1 }, .read = getv, .cost = get_cost);

/* -- Counters ---------------------------------------------------------------------------------- */

static void write_sum(struct kv *kv, struct found *old, const struct sum *sum)
{
    const struct content content = { sum->text.bytes, sum->text.size, old->item.expires_ms };

    op_write(kv, &old->position, &content);
}

static void incrby(struct kv *kv, const struct op_context *ctx)
{
    struct found old;
    struct sum sum;

    bool exists = op_find_first(kv, ctx, &old);
    const struct kv_argument value = { old.item.value, old.item.value_size };
    if (!sum_integer(ctx, exists ? &value : NULL, KV_NOT_A_NUMBER, &sum))
        return;
    write_sum(kv, &old, &sum);
    op_reply_number(ctx, sum.number);
}

/* INCRBY writes only short values: a long one is no number, and stays unchanged. */
static void incrby_cost(const struct estimate *estimate)
{
    estimate->cost->memory_bytes += estimate->key.size + COST_ITEM_BYTES + DECIMAL_PRINTED_MAX;
    cost_writes_value(estimate, DECIMAL_PRINTED_MAX);
    cost_replies(estimate, DECIMAL_PRINTED_MAX);
}

/* INCRBY key; increment -> the sum. */
OP_DEFINE(INCRBY, LEVEL(3), ACL(OP_UPDATES), .name = "incrby", .types = OP_TYPE_STRING,
          .flags = OP_DENYOOM, .arguments = { .keys = 1 }, .numbers = { OP_INTEGER },
          .apply = incrby, .cost = incrby_cost, .event = { KV_EVENT_STRING, "incrby" });

static void incrbyfloat(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, decimal */
    struct found old;
    struct sum sum;

    op_arguments(ctx, arguments, 2);
    bool exists = op_find_first(kv, ctx, &old);
    const struct kv_argument value = { old.item.value, old.item.value_size };
    if (!sum_decimal(ctx, exists ? &value : NULL, &arguments[1], KV_NOT_A_DECIMAL, &sum))
        return;
    write_sum(kv, &old, &sum);
    op_reply_bytes(ctx, sum.text.bytes, sum.text.size);
}

/* INCRBYFLOAT key increment -> the sum, as a string (kv/base/decimal.h). */
OP_DEFINE(INCRBYFLOAT, LEVEL(3), ACL(OP_UPDATES), .name = "incrbyfloat", .types = OP_TYPE_STRING,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .values = 1 }, .apply = incrbyfloat,
          .cost = incrby_cost, .work = { .once = 4096 },
          .event = { KV_EVENT_STRING, "incrbyfloat" });
