/* Keys of any type: DEL, EXISTS, TYPE, RENAME, COPY, MOVE, OBJECT and MEMORY USAGE. */
#include "kv/types/keys.h"

#include "kv/op/cost.h"

/* Reserves the work for copying this value to another key. If too little is left, replies with an
 * error. */
static bool may_copy(const struct kv *kv, const struct op_context *ctx, const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);
    const struct collection_sums sums = collection_sums(&value);
    uint64_t work = 0;

    if (ctx->op->opcode == KV_OP_COPY)
        work = work_to_walk(sums.count, sums.bytes);
    /* the next write to a sorted set may rebuild its index of names */
    if (ctx->op->opcode == KV_OP_COPY && value.type == KV_TYPE_ZSET)
        work += work_to_unindex(sums.count);
    return work_take(kv, ctx, work + (uint64_t)item->value_size * WORK_BYTE);
}

/* Gives the key `to` the value and expiry of `from`. */
static void copy_key(struct kv *kv, const struct found *from, const struct kv_argument *to)
{
    struct key_position position = kv_find_position(kv, to->bytes, to->size);

    op_write_copy(kv, &position, &from->item, from->item.expires_ms);
}

static void rename_key(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, new key */
    struct found old, new;

    op_arguments(ctx, arguments, 2);
    if (!op_find(kv, &arguments[0], &old)) {
        op_reply_error(ctx, KV_NO_KEY);
        return;
    }
    if (op_has(ctx, RENAME_NX) && op_find(kv, &arguments[1], &new)) {
        op_reply_number(ctx, 0);
        return;
    }
    if (!op_is_same(&arguments[0], &arguments[1])) {
        if (!may_copy(kv, ctx, &old.item))
            return;
        copy_key(kv, &old, &arguments[1]);
        (void)op_find(kv, &arguments[0], &old); /* the write may have moved the item */
        op_remove(kv, &old.position);
    }
    if (op_has(ctx, RENAME_NX))
        op_reply_number(ctx, 1);
    else
        op_reply_plain(ctx, KV_REPLY_OK);
}

/* Counts that the op copies or moves the value of its first key. Returns that key's item. */
static struct kv_item passes_key(const struct estimate *estimate)
{
    const uint64_t size = cost_value_size(estimate, &estimate->key);
    struct found found;

    (void)op_find(estimate->kv, &estimate->key, &found);
    estimate->cost->moved_weight = cost_weight(&found.item);
    estimate->cost->work = size * WORK_BYTE;
    cost_writes_value(estimate, size);
    cost_replies(estimate, 0);
    return found.item;
}

/* RENAME may use the reserve of a full store: clients often rename a key to consume it, or to
 * replace another. */
static void rename_cost(const struct estimate *estimate)
{
    (void)passes_key(estimate);
    estimate->cost->memory_bytes =
        larger(estimate->second.size, estimate->key.size) - estimate->key.size;
    estimate->cost->uses_reserve = true;
    estimate->cost->takes = true;
}

/* As in Redis, the notification about the source comes before that about the destination. */
static void notify_source(const struct kv *kv, const struct kv_op *op, const char *name)
{
    struct kv_argument source;

    op_arguments(&(struct op_context){ .op = op }, &source, 1);
    notify_key(kv_database(kv, op->database), KV_EVENT_GENERIC, name, &source, 0);
}

static void rename_notify(const struct kv *kv, const struct kv_op *op,
                          const struct kv_argument *key, uint64_t version)
{
    notify_source(kv, op, "rename_from");
    notify_key(kv, KV_EVENT_GENERIC, "rename_to", key, version);
}

/* RENAME key newkey -> OK. With NX: 1, or 0 if newkey exists. */
OP_DEFINE(RENAME, LEVEL(3), ACL(OP_UPDATES, OP_WRITES), .name = "rename",
          .flags = OP_NOTIFIES_NEW | OP_NOTIFIES_NO_DEL, .arguments = { .keys = 2 },
          .options = RENAME_NX, .apply = rename_key, .cost = rename_cost, .notify = rename_notify);

static void copy(struct kv *kv, const struct op_context *ctx)
{
    struct kv *to = kv_database_of(kv, ctx->def->destination_database(ctx->op));
    struct kv_argument arguments[2]; /* key, new key */
    struct found old, new;

    op_arguments(ctx, arguments, 2);
    bool is_allowed = op_find(kv, &arguments[0], &old) &&
                      !(op_has(ctx, COPY_NX) && op_find(to, &arguments[1], &new));
    if (is_allowed && !may_copy(kv, ctx, &old.item))
        return;
    if (is_allowed) {
        kv->store->copied_bytes += kv_pages_size(kv, &old.item);
        copy_key(to, &old, &arguments[1]);
    }
    op_reply_number(ctx, is_allowed);
}

/* A large collection shares its pages with the copy, but counts twice (kv_stats). */
static void copy_cost(const struct estimate *estimate)
{
    const struct kv_item item = passes_key(estimate);
    const struct collection_value value = kv_collection_of(&item);

    estimate->cost->work += estimate->cost->moved_weight / 2;
    if (value.type == KV_TYPE_ZSET)
        estimate->cost->work += work_to_unindex(collection_sums(&value).count);
    estimate->cost->memory_bytes = estimate->cost->longest + estimate->second.size +
                                   COST_ITEM_BYTES + kv_pages_size(estimate->kv, &item) +
                                   cost_copies(estimate, 1);
}

static bool copy_is_valid(const struct kv_op *op)
{
    return op->numbers[0] == 0 || (op->options & COPY_DB) != 0;
}

static uint32_t copy_database(const struct kv_op *op)
{
    return (op->options & COPY_DB) != 0 ? (uint32_t)op->numbers[0] : op->database;
}

/* COPY source destination; database of the destination -> 1 if the key was copied, else 0. */
OP_DEFINE(COPY, LEVEL(3), ACL(OP_READS, OP_WRITES), .name = "copy",
          .flags = OP_DENYOOM | OP_COPIES | OP_SHARES_PAGES | OP_NOTIFIES_NEW,
          .arguments = { .keys = 2 }, .numbers = { OP_DATABASE }, .options = COPY_NX | COPY_DB,
          .is_valid = copy_is_valid, .destination_database = copy_database, .apply = copy,
          .cost = copy_cost, .event = { KV_EVENT_GENERIC, "copy_to" });

static void move(struct kv *kv, const struct op_context *ctx)
{
    struct kv *to = kv_database_of(kv, ctx->def->destination_database(ctx->op));
    struct kv_argument arguments[2]; /* key, new key */
    struct found old, new;

    op_arguments(ctx, arguments, 2);
    bool is_allowed = op_find(kv, &arguments[0], &old) && !op_find(to, &arguments[1], &new);
    if (is_allowed && !may_copy(kv, ctx, &old.item))
        return;
    if (is_allowed) {
        copy_key(to, &old, &arguments[1]);
        (void)op_find(kv, &arguments[0], &old); /* the items may have moved */
        op_remove(kv, &old.position);
    }
    op_reply_number(ctx, is_allowed);
}

static uint32_t move_database(const struct kv_op *op)
{
    return (uint32_t)op->numbers[0];
}

static void move_notify(const struct kv *kv, const struct kv_op *op, const struct kv_argument *key,
                        uint64_t version)
{
    notify_source(kv, op, "move_from");
    notify_key(kv, KV_EVENT_GENERIC, "move_to", key, version);
}

/* MOVE key newkey; database of newkey -> 1; or 0 if key is missing or newkey exists. */
OP_DEFINE(MOVE, LEVEL(4), ACL(OP_UPDATES), .name = "move",
          .flags = OP_NOTIFIES_NEW | OP_NOTIFIES_NO_DEL, .arguments = { .keys = 2 },
          .numbers = { OP_DATABASE }, .destination_database = move_database, .apply = move,
          .cost = rename_cost, .notify = move_notify);

/* A key's overhead as MEMORY USAGE reports it. It is approximate: slabs round sizes up, and other
 * structures have spare room. */
#define ITEM_BYTES 24
#define EXPIRY_BYTES 18

static void memory_usage(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    if (!op_find_first(kv, ctx, &found)) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    uint64_t size = (uint64_t)found.item.key_size + found.item.value_size + ITEM_BYTES;
    if (found.item.expires_ms != 0)
        size += EXPIRY_BYTES;
    op_reply_number(ctx, (int64_t)(size + kv_pages_size(kv, &found.item)));
}

/* MEMORY_USAGE key -> about how many bytes the key takes; null if it is missing. */
OP_DEFINE(MEMORY_USAGE, LEVEL(3), ACL(OP_METADATA), .name = "memory", .arguments = { .keys = 1 },
          .read = memory_usage, .cost = cost_small);

static void del(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key;
    struct found found;
    struct keys keys = { 0 };
    int64_t deleted = 0;

    while (op_next_key(kv, ctx->op, 1, &keys, &key)) {
        if (!(keys.count == 1 ? op_find_first(kv, ctx, &found) : op_find(kv, &key, &found)))
            continue;
        if (op_has(ctx, DEL_GET))
            op_reply_value(ctx, &found.item);
        op_remove(kv, &found.position);
        deleted++;
    }
    if (!op_has(ctx, DEL_GET))
        op_reply_number(ctx, deleted);
    else if (deleted == 0)
        op_reply_plain(ctx, KV_REPLY_NULL);
}

static void del_cost(const struct estimate *estimate)
{
    if ((estimate->op->options & DEL_GET) != 0)
        cost_replies_values(estimate);
    else
        cost_replies(estimate, 0);
}

static bool del_is_valid(const struct kv_op *op)
{
    return (op->options & DEL_GET) == 0 || op->count == 1;
}

/* DEL key… -> how many keys were deleted. With DEL_GET: the old string or null. */
OP_DEFINE(DEL, LEVEL(3), ACL(OP_WRITES), .name = "del", .types = OP_TYPE_STRING,
          .arguments = { .repeat = 1, .repeats_key = true }, .options = DEL_GET,
          .get_option = DEL_GET, .is_valid = del_is_valid, .short_record = OP_SHORT_DELETE,
          .apply = del, .cost = del_cost);

static void exists(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key;
    struct found found;
    struct keys keys = { 0 };
    int64_t there = 0;

    while (op_next_key(kv, ctx->op, 1, &keys, &key))
        there += op_find(kv, &key, &found);
    op_reply_number(ctx, there);
}

/* EXISTS key… -> how many of the keys exist. One that is named twice counts twice. */
OP_DEFINE(EXISTS, LEVEL(3), ACL(OP_METADATA), .name = "exists",
          .arguments = { .repeat = 1, .repeats_key = true }, .read = exists, .cost = cost_small);

static void type(const struct kv *kv, const struct op_context *ctx)
{
    static const char *const names[] = {
        [KV_TYPE_STRING] = "string", [KV_TYPE_LIST] = "list", [KV_TYPE_SET] = "set",
        [KV_TYPE_ZSET] = "zset",     [KV_TYPE_HASH] = "hash", [KV_TYPE_STREAM] = "stream",
    };
    struct found found;

    op_reply_word(ctx, op_find_first(kv, ctx, &found) ? names[found.item.type] : "none");
}

/* TYPE key -> the name of its type, or "none". */
OP_DEFINE(TYPE, LEVEL(3), ACL(OP_METADATA), .name = "type", .arguments = { .keys = 1 },
          .read = type, .cost = cost_small);

/* raftkv stores all strings alike. OBJECT ENCODING imitates Redis, which says "embstr" up to this
 * length. */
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

static void object_encoding(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    if (!op_find_first(kv, ctx, &found)) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    const char *word = encoding_of(&found.item);
    op_reply_bytes(ctx, (const uint8_t *)word, (uint32_t)strlen(word));
}

/* OBJECT_ENCODING key -> the name of the encoding that Redis would use; null if the key is
 * missing. */
OP_DEFINE(OBJECT_ENCODING, LEVEL(3), ACL(OP_METADATA), .name = "object", .arguments = { .keys = 1 },
          .read = object_encoding, .cost = cost_small);
