/* XREAD, XLEN and XINFO STREAM of the change feed, raftkv.changes. */
#include "kv/types/stream_changes.h"

#include "kv/types/stream_group.h"
#include "kv/types/stream_reply.h"

/* A reply from the change feed ends once it has this many bytes: readers ask again anyway, and no
 * turn of the event loop may take long. */
#define REPLY_BYTES_MAX (256u << 10)
/* The most that one change takes in a reply, besides its key. */
#define CHANGE_REPLY_BYTES (12 * OP_REPLY_BYTES + 2 * STREAM_ID_TEXT_MAX + 64u)

/* -- Replies ----------------------------------------------------------------------------------- */

static struct stream_id id_of(const struct kv_change_id *id)
{
    return (struct stream_id){ id->entry, id->place };
}

struct stream_id changes_last(const struct kv *kv)
{
    return id_of(&kv->store->changes->last);
}

static void reply_text(const struct op_context *ctx, const char *text)
{
    op_reply_bytes(ctx, (const uint8_t *)text, (uint32_t)strlen(text));
}

static void reply_change(const struct op_context *ctx, const struct change *change)
{
    const struct kv_event *event = &change->event;
    const struct stream_id id = id_of(&change->id);
    const bool has_key = event->key.size > 0 || event->type != '\0';

    op_reply_array(ctx, 2);
    stream_reply_id(ctx, &id);
    op_reply_array(ctx, 4 + 2u * has_key + 2u * (event->version != 0));
    reply_text(ctx, "event");
    reply_text(ctx, event->name);
    reply_text(ctx, "database");
    op_reply_cursor(ctx, event->database);
    if (has_key) {
        reply_text(ctx, "key");
        op_reply_bytes(ctx, event->key.bytes, event->key.size);
    }
    if (event->version != 0) {
        reply_text(ctx, "version");
        op_reply_cursor(ctx, event->version);
    }
}

/* -- XREAD ------------------------------------------------------------------------------------- */

/* The changes that one XREAD returns. */
struct unread {
    struct change_feed_cursor from;
    uint32_t count;
    uint64_t reply_bytes;
};

/* Finds the changes for XREAD. `after` is an id of 16 bytes, 1 byte for the last change, or empty
 * for none. Returns false if the feed has dropped some of them. */
static bool find_unread(const struct kv *kv, const struct kv_argument *after, int64_t most,
                        struct unread *unread)
{
    const struct change_feed *changes = kv->store->changes;
    struct change_feed_cursor walk = { changes, changes->count, 0 };
    struct change change;

    *unread = (struct unread){ .count = 0 };
    if (after->size == 16) {
        const struct stream_id id = stream_read_id(after);
        if (!change_feed_from(changes, &(struct kv_change_id){ id.ms, id.seq }, &walk))
            return false;
    } else if (after->size == 1) {
        change_feed_from_last(changes, &walk);
    }
    unread->from = walk;
    while ((most == 0 || unread->count < most) && unread->reply_bytes < REPLY_BYTES_MAX &&
           change_feed_next(&walk, &change)) {
        unread->count++;
        unread->reply_bytes += CHANGE_REPLY_BYTES + change.event.key.size;
    }
    return true;
}

uint32_t changes_count_after(const struct kv *kv, const struct op_context *ctx,
                             const struct kv_argument *after)
{
    struct unread unread;

    return find_unread(kv, after, ctx->op->numbers[0], &unread) ? unread.count : CHANGES_MISSING;
}

void changes_reply_after(const struct kv *kv, const struct op_context *ctx,
                         const struct kv_argument *after)
{
    struct change change;
    struct unread unread;

    (void)find_unread(kv, after, ctx->op->numbers[0], &unread);
    op_reply_array(ctx, unread.count);
    for (uint32_t i = 0; i < unread.count && change_feed_next(&unread.from, &change); i++)
        reply_change(ctx, &change);
}

struct text {
    uint8_t bytes[256];
    uint32_t size;
};

static void add(struct text *text, const char *element, const struct kv_change_id *id)
{
    const uint32_t size = (uint32_t)strlen(element);
    const struct stream_id entry_id = id_of(id);
    uint8_t digits[STREAM_ID_TEXT_MAX];
    const uint32_t from = stream_print_id(&entry_id, digits);

    memcpy(text->bytes + text->size, element, size);
    memcpy(text->bytes + text->size + size, digits + from, sizeof digits - from);
    text->size += size + (uint32_t)sizeof digits - from;
}

void changes_reply_missing(const struct kv *kv, const struct op_context *ctx)
{
    const struct change_feed *changes = kv->store->changes;
    struct text text = { .size = 0 };

    add(&text, "GONE the changes up to ", &changes->missing);
    add(&text,
        " are not known here any more: ask another node, or read all keys again and go on from ",
        &changes->last);
    op_reply(ctx, &(struct kv_reply){
                      .type = KV_REPLY_ERROR_TEXT, .bytes = text.bytes, .size = text.size });
}

uint64_t changes_reply_bytes(const struct estimate *estimate, const struct kv_argument *after)
{
    struct unread unread;

    if (estimate->in_flight.memory_bytes > 0) /* writes in flight will add changes */
        return REPLY_BYTES_MAX + CHANGE_REPLY_BYTES + KV_KEY_SIZE_MAX;
    return find_unread(estimate->kv, after, estimate->op->numbers[0], &unread) ? unread.reply_bytes
                                                                               : 0;
}

/* -- XINFO STREAM ------------------------------------------------------------------------------ */

static void reply_edge(const struct op_context *ctx, const char *word,
                       struct change_feed_cursor walk)
{
    struct change change;

    reply_text(ctx, word);
    if (change_feed_next(&walk, &change))
        reply_change(ctx, &change);
    else
        op_reply_plain(ctx, KV_REPLY_NULL);
}

void changes_reply_info(const struct kv *kv, const struct op_context *ctx)
{
    const struct change_feed *changes = kv->store->changes;
    const struct change_feed_cursor all = { changes, 0, 0 };
    struct change_feed_cursor walk = all, last;
    struct change first = { .id = { 0, 0 } };

    if (ctx->op->numbers[0] != XINFO_STREAM) {
        op_reply_error(ctx, KV_IS_CHANGES);
        return;
    }
    (void)change_feed_next(&walk, &first);
    change_feed_from_last(changes, &last);
    op_reply(ctx, &(struct kv_reply){ KV_REPLY_MAP, .number = 10 });
    stream_reply_summary(ctx, &(struct stream_summary){
                                  .count = changes->length,
                                  .added = changes->length,
                                  .first = id_of(&first.id),
                                  .last = id_of(&changes->last),
                                  .deleted = id_of(&changes->missing),
                              });
    reply_text(ctx, "groups");
    op_reply_number(ctx, 0);
    reply_edge(ctx, "first-entry", all);
    reply_edge(ctx, "last-entry", last);
}
