/* Calls that read and write strings, whole and in part. */
#include <assert.h>
#include <string.h>

#include "kv/op/context.h"

/* -- Writing whole values ---------------------------------------------------------------------- */

static void write_argument(struct kv *kv, struct place *place, const struct kv_argument *value,
                           uint64_t expires_ms)
{
    const struct content content = { value->bytes, value->size, expires_ms };
    op_write(kv, place, &content);
}

void op_set(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, value */
    struct found old;
    uint64_t expires_ms;

    op_arguments(ctx, arguments, 2);
    if (op_is_too_long(ctx, arguments[1].size) || !op_expires_later(kv, ctx, &expires_ms))
        return;
    bool is_plain = !op_has(ctx, KV_IF_ABSENT | KV_IF_PRESENT | KV_WITH_OLD | KV_KEEP_EXPIRY);
    if (is_plain) /* the old value does not matter */
        old.place = op_first_place(kv, ctx);
    bool exists = !is_plain && op_find_first(kv, ctx, &old);
    bool is_refused = exists ? op_has(ctx, KV_IF_ABSENT) : op_has(ctx, KV_IF_PRESENT);
    if (exists && op_has(ctx, KV_WITH_OLD))
        op_reply_value(ctx, &old.item);
    else if (is_refused || op_has(ctx, KV_WITH_OLD))
        op_reply_plain(ctx, KV_REPLY_NULL);
    if (is_refused)
        return;
    if (exists && op_has(ctx, KV_KEEP_EXPIRY))
        expires_ms = old.item.expires_ms;
    write_argument(kv, &old.place, &arguments[1], expires_ms);
    if (!op_has(ctx, KV_WITH_OLD))
        op_reply(ctx, &(struct kv_reply){ .type = KV_REPLY_OK,
                                          .number = (int64_t)kv->store->last_version });
}

void op_set_version(struct kv *kv, const struct op_context *ctx)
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
    write_argument(kv, &old.place, &arguments[1], expires_ms);
    op_reply(ctx, &(struct kv_reply){ .type = KV_REPLY_NUMBER,
                                      .form = KV_FORM_VERSION,
                                      .number = (int64_t)kv->store->last_version });
}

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

void op_set_many(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key, value;
    struct keys keys = { 0 };

    if (op_is_too_long(ctx, longest_value(ctx->op)))
        return;
    if (op_has(ctx, KV_IF_ABSENT) && any_exists(kv, ctx->op)) {
        op_reply_number(ctx, 0);
        return;
    }
    while (op_next_key(kv, ctx->op, 2, &keys, &key) && kv_op_next(ctx->op, &keys.offset, &value)) {
        kv_step(kv, key.size);
        struct place place = kv_find_place(kv, key.bytes, key.size);
        write_argument(kv, &place, &value, 0);
    }
    if (op_has(ctx, KV_IF_ABSENT))
        op_reply_number(ctx, 1);
    else
        op_reply_plain(ctx, KV_REPLY_OK);
}

void op_delete(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key;
    struct found found;
    struct keys keys = { 0 };
    int64_t deleted = 0;

    while (op_next_key(kv, ctx->op, 1, &keys, &key)) {
        if (!(keys.count == 1 ? op_find_first(kv, ctx, &found) : op_find(kv, &key, &found)))
            continue;
        if (op_has(ctx, KV_WITH_OLD))
            op_reply_value(ctx, &found.item);
        op_remove(kv, &found.place);
        deleted++;
    }
    if (!op_has(ctx, KV_WITH_OLD))
        op_reply_number(ctx, deleted);
    else if (deleted == 0)
        op_reply_plain(ctx, KV_REPLY_NULL);
}

/* -- Writing a part ---------------------------------------------------------------------------- */

/* Answers with the new length. */
static void overwrite(struct kv *kv, const struct op_context *ctx, struct found *old,
                      uint64_t offset, const struct kv_argument *bytes)
{
    uint64_t size = old->item.value_size;

    if (offset + bytes->size > size) /* no overflow: `offset` was a signed number */
        size = offset + bytes->size;
    if (op_may_stretch(kv, ctx, old->item.value_size, size))
        op_reply_number(ctx, op_write_part(kv, ctx, old, offset, bytes));
}

void op_append(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, bytes */
    struct found old;

    op_arguments(ctx, arguments, 2);
    (void)op_find_first(kv, ctx, &old);
    overwrite(kv, ctx, &old, old.item.value_size, &arguments[1]);
}

void op_set_range(struct kv *kv, const struct op_context *ctx)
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

/* -- Reading ----------------------------------------------------------------------------------- */

/* The value, if it is a string. */
static void tell_value(const struct op_context *ctx, bool is_there, const struct found *found)
{
    if (is_there && found->item.type == KV_TYPE_STRING)
        op_reply_value(ctx, &found->item);
    else
        op_reply_plain(ctx, KV_REPLY_NULL);
}

void op_get(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    bool is_there = op_find_first(kv, ctx, &found);
    tell_value(ctx, is_there, &found);
}

void op_get_many(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key;
    struct found found;
    struct keys keys = { 0 };

    op_reply_array(ctx, ctx->op->count);
    while (op_next_key(kv, ctx->op, 1, &keys, &key)) {
        bool is_there = op_find(kv, &key, &found);
        tell_value(ctx, is_there, &found);
    }
}

void op_length(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    (void)op_find_first(kv, ctx, &found);
    op_reply_number(ctx, found.item.value_size);
}

/* All strings are stored in the same way. The answers are what Redis would say of a number, a short
 * value and a long one. */
#define SHORT_SIZE_MAX 44

static const char *encoding_of(const struct kv_item *item)
{
    int64_t number;

    if (item->type == KV_TYPE_STREAM)
        return "stream";
    if (item->type != KV_TYPE_STRING)
        return !item->is_large              ? "listpack"
               : item->type == KV_TYPE_LIST ? "quicklist"
               : item->type == KV_TYPE_ZSET ? "skiplist"
                                            : "hashtable";
    if (op_parse_number(item->value, item->value_size, &number))
        return "int";
    return item->value_size <= SHORT_SIZE_MAX ? "embstr" : "raw";
}

void op_encoding(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    if (!op_find_first(kv, ctx, &found)) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    const char *word = encoding_of(&found.item);
    op_reply_bytes(ctx, (const uint8_t *)word, (uint32_t)strlen(word));
}

void op_get_range(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    (void)op_find_first(kv, ctx, &found);
    struct range range = op_range(ctx->op, found.item.value_size, true);
    op_reply_bytes(ctx, found.item.value + range.from, (uint32_t)range.size);
}

void op_exists(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key;
    struct found found;
    struct keys keys = { 0 };
    int64_t there = 0;

    while (op_next_key(kv, ctx->op, 1, &keys, &key))
        there += op_find(kv, &key, &found);
    op_reply_number(ctx, there);
}

void op_type(const struct kv *kv, const struct op_context *ctx)
{
    static const char *const names[] = {
        [KV_TYPE_STRING] = "string", [KV_TYPE_LIST] = "list", [KV_TYPE_SET] = "set",
        [KV_TYPE_ZSET] = "zset",     [KV_TYPE_HASH] = "hash", [KV_TYPE_STREAM] = "stream",
    };
    struct found found;

    op_reply_word(ctx, op_find_first(kv, ctx, &found) ? names[found.item.type] : "none");
}

void op_version(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key;
    struct found found;
    struct keys keys = { 0 };

    op_reply_array(ctx, ctx->op->count);
    while (op_next_key(kv, ctx->op, 1, &keys, &key)) {
        (void)op_find(kv, &key, &found);
        op_reply_number(ctx, (int64_t)found.item.version);
    }
}

void op_get_version(const struct kv *kv, const struct op_context *ctx)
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

void op_say(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument said;

    (void)kv;
    op_arguments(ctx, &said, 1);
    const struct kv_reply reply = {
        .type = op_has(ctx, KV_AS_WORD)    ? KV_REPLY_STATUS
                : op_has(ctx, KV_AS_ERROR) ? KV_REPLY_ERROR_TEXT
                                           : KV_REPLY_BYTES,
        .bytes = said.bytes,
        .size = said.size,
    };
    op_reply(ctx, &reply);
}
