#include "server/node/requests/blocking/xread.h"

#include <stdlib.h>
#include <string.h>

#include "kv/types/stream.h"
#include "server/node/state.h"

#define ID_SIZE 16

/* One of the streams on which an XREAD client is blocked. */
struct reader {
    /* the link in the stream's list of readers, or in the node's list of woken readers */
    struct list_link in_list;
    struct blocked_key *key;
    struct blocked_client *blocked;
    uint8_t after[ID_SIZE];
};

/* -- Reading ----------------------------------------------------------------------------------- */

/* A listener that passes an XREAD's reply on to the client, unless the read has found no
 * entries. */
struct filter {
    struct kv_listener to; /* where the reply goes; empty if the client has turned replies off */
    struct buffer ids;     /* for each stream, the id after which the client reads next */
    uint64_t reply_bytes;  /* the size of the reply so far */
    bool is_again, has_begun, is_nothing;
};

/* A client that is already blocked stays blocked if its key changes to another type. */
static void on_reply(void *context, const struct kv_reply *reply)
{
    struct filter *filter = context;

    if (!filter->has_begun)
        filter->is_nothing =
            reply->type == KV_REPLY_ARRAY || (filter->is_again && reply->type == KV_REPLY_ERROR);
    filter->has_begun = true;
    filter->reply_bytes += reply->size;
    if (!filter->is_nothing && filter->to.on_reply != NULL)
        filter->to.on_reply(filter->to.context, reply);
    if (filter->is_nothing && reply->type == KV_REPLY_BYTES) {
        buffer_must_add(&filter->ids, reply->bytes, reply->size);
    }
}

/* -- Waiting ----------------------------------------------------------------------------------- */

/* The op's second number carries the client's deadline, since the first read may itself take long. */
struct request node_first_xread(const struct node *node, const struct request *request)
{
    struct request read = *request;

    read.type = REQUEST_OP;
    read.op.options |= XREAD_OR_IDS;
    read.op.numbers[1] = (int64_t)node_block_due_ns(node, request);
    return read;
}

static void begin(struct node *node, const struct pending_request *pending, const struct kv_op *op,
                  const uint8_t *ids)
{
    struct blocked_client *blocked =
        node_block_client(node, pending->client, op, pending->noreply, (uint64_t)op->numbers[1]);
    const struct kv_argument no_group = { (const uint8_t *)"", 0 };
    struct kv_argument name, id;
    size_t offset = 0;

    list_remove(&blocked->in_list);
    blocked->readers = calloc(blocked->keys, sizeof *blocked->readers);
    if (blocked->readers == NULL)
        abort();
    for (uint32_t i = 0; i < blocked->keys; i++) {
        struct reader *reader = &blocked->readers[i];
        (void)(kv_op_next(op, &offset, &name) && kv_op_next(op, &offset, &id));
        reader->blocked = blocked;
        const uint32_t database = kv_is_changes(&name) ? 0 : op->database;
        reader->key = blocked_key_ref(node, BLOCKED_ON_STREAM, database, &name, &no_group);
        memcpy(reader->after, ids + (size_t)i * ID_SIZE, ID_SIZE);
        list_append(&reader->key->readers, &reader->in_list);
    }
    if (node->phase != NODE_RUNNING)
        node_unblock_all(node);
}

bool node_xread_or_block(struct node *node, const struct pending_request *pending,
                         const struct kv_op *op, uint64_t clock_ms)
{
    struct filter filter = { .is_again = false };
    const struct kv_listener listener = { .on_reply = on_reply, .context = &filter };

    if (!pending->noreply)
        filter.to = client_listener(pending->client);
    kv_ask(node->kv, op, clock_ms, &listener);
    const bool blocks = filter.is_nothing && !client_is_gone(pending->client);
    if (blocks)
        begin(node, pending, op, buffer_front(&filter.ids));
    buffer_release(&filter.ids);
    return !blocks;
}

void node_drop_readers(struct node *node, struct blocked_client *blocked)
{
    for (uint32_t i = 0; blocked->readers != NULL && i < blocked->keys; i++) {
        list_remove(&blocked->readers[i].in_list);
        blocked_key_unref(node, blocked->readers[i].key);
    }
    free(blocked->readers);
}

/* -- Waking ------------------------------------------------------------------------------------ */

void node_wake_readers(struct node *node, struct blocked_key *key)
{
    list_move(&key->readers, &node->blocking.woken);
}

/* Repeats a blocked XREAD for one stream only, since its other keys may have the wrong type.
 * Returns the size of the reply in bytes. */
static uint64_t read_again(struct node *node, const struct reader *reader)
{
    struct blocked_client *blocked = reader->blocked;
    struct filter filter = { .is_again = true };
    const struct kv_listener listener = { .on_reply = on_reply, .context = &filter };
    struct kv_op op;

    if (!blocked->noreply)
        filter.to = client_listener(blocked->client);
    kv_op_read(blocked->op, blocked->size, &op);
    op.count = 0;
    op.arguments = NULL;
    op.arguments_size = 0;
    kv_op_add(&op, reader->key->bytes, reader->key->size);
    kv_op_add(&op, reader->after, ID_SIZE);
    node_ask_for_less(node, &op);
    kv_ask(node->kv, &op, log_clock_ms(&node->clock, node->now_ns), &listener);
    buffer_release(&filter.ids);
    if (!filter.is_nothing)
        node_complete_blocked(node, blocked);
    return filter.reply_bytes;
}

void node_readers_turn(struct node *node)
{
    struct list_link *woken = &node->blocking.woken;
    uint64_t reply_bytes = 0;

    for (uint32_t i = 0; i < READERS_WOKEN_MAX && reply_bytes < READERS_BYTES_MAX; i++) {
        if (list_is_empty(woken))
            return;
        struct reader *reader = CONTAINER_OF(woken->next, struct reader, in_list);
        list_remove(&reader->in_list);
        list_append(&reader->key->readers, &reader->in_list);
        reply_bytes += read_again(node, reader);
    }
}
