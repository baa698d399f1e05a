#include "server/node/requests/blocking/xread.h"

#include <stdlib.h>
#include <string.h>

#include "server/node/state.h"

#define ID_SIZE 16

/* One of the keys that a client waits for. */
struct reader {
    struct list_link in_list; /* `readers` of its key, or `woken` */
    struct awaited_key *key;
    struct wait *wait;
    uint8_t after[ID_SIZE];
};

/* -- Reading ----------------------------------------------------------------------------------- */

/* Passes an answer on, unless it says that there is nothing. */
struct hearing {
    struct kv_listener to; /* none: the client wants no answer */
    struct buffer ids;     /* those after which the client wants to read on */
    uint64_t told;         /* bytes */
    bool is_again, has_begun, is_nothing;
};

/* A client that waits does not mind if a key has got a value of another type. */
static void hear(void *context, const struct kv_reply *answer)
{
    struct hearing *hearing = context;

    if (!hearing->has_begun)
        hearing->is_nothing =
            answer->type == KV_REPLY_ARRAY || (hearing->is_again && answer->type == KV_REPLY_ERROR);
    hearing->has_begun = true;
    hearing->told += answer->size;
    if (!hearing->is_nothing && hearing->to.tell != NULL)
        hearing->to.tell(hearing->to.context, answer);
    if (hearing->is_nothing && answer->type == KV_REPLY_BYTES) {
        buffer_must_add(&hearing->ids, answer->bytes, answer->size);
    }
}

/* -- Waiting ----------------------------------------------------------------------------------- */

/* The op's second number carries the client's deadline, since the first read may itself take long. */
struct request node_first_xread(const struct node *node, const struct request *request)
{
    struct request read = *request;

    read.type = REQUEST_OP;
    read.op.options |= KV_OR_IDS;
    read.op.numbers[1] = (int64_t)node_wait_due_ns(node, request);
    return read;
}

static void begin(struct node *node, const struct pending_request *pending, const struct kv_op *op,
                  const uint8_t *ids)
{
    struct wait *wait =
        node_begin_wait(node, pending->client, op, pending->noreply, (uint64_t)op->numbers[1]);
    const struct kv_argument no_group = { (const uint8_t *)"", 0 };
    struct kv_argument name, id;
    size_t offset = 0;

    list_remove(&wait->in_list);
    wait->readers = calloc(wait->keys, sizeof *wait->readers);
    if (wait->readers == NULL)
        abort();
    for (uint32_t i = 0; i < wait->keys; i++) {
        struct reader *reader = &wait->readers[i];
        (void)(kv_op_next(op, &offset, &name) && kv_op_next(op, &offset, &id));
        reader->wait = wait;
        const uint32_t database = kv_is_changes(&name) ? 0 : op->database;
        reader->key = awaited_hold(node, AWAITED_STREAM, database, &name, &no_group);
        memcpy(reader->after, ids + (size_t)i * ID_SIZE, ID_SIZE);
        list_append(&reader->key->readers, &reader->in_list);
    }
    if (node->phase != NODE_RUNNING)
        node_end_waits(node);
}

bool node_ask_or_wait(struct node *node, const struct pending_request *pending,
                      const struct kv_op *op, uint64_t clock_ms)
{
    struct hearing hearing = { .is_again = false };
    const struct kv_listener listener = { .tell = hear, .context = &hearing };

    if (!pending->noreply)
        hearing.to = client_listener(pending->client);
    kv_ask(node->kv, op, clock_ms, &listener);
    const bool waits = hearing.is_nothing && !client_is_gone(pending->client);
    if (waits)
        begin(node, pending, op, buffer_front(&hearing.ids));
    buffer_release(&hearing.ids);
    return !waits;
}

void node_drop_readers(struct node *node, struct wait *wait)
{
    for (uint32_t i = 0; wait->readers != NULL && i < wait->keys; i++) {
        list_remove(&wait->readers[i].in_list);
        awaited_let_go(node, wait->readers[i].key);
    }
    free(wait->readers);
}

/* -- Waking ------------------------------------------------------------------------------------ */

void node_wake_readers(struct node *node, struct awaited_key *key)
{
    list_move(&key->readers, &node->waits.woken);
}

/* Reads this key alone: others may have values of another type. Returns how much was told. */
static uint64_t read_again(struct node *node, const struct reader *reader)
{
    struct wait *wait = reader->wait;
    struct hearing hearing = { .is_again = true };
    const struct kv_listener listener = { .tell = hear, .context = &hearing };
    struct kv_op op;

    if (!wait->noreply)
        hearing.to = client_listener(wait->client);
    kv_op_read(wait->op, wait->size, &op);
    op.count = 0;
    op.arguments = NULL;
    op.arguments_size = 0;
    kv_op_add(&op, reader->key->bytes, reader->key->size);
    kv_op_add(&op, reader->after, ID_SIZE);
    node_ask_for_less(node, &op);
    kv_ask(node->kv, &op, log_clock_ms(&node->clock, node->now_ns), &listener);
    buffer_release(&hearing.ids);
    if (!hearing.is_nothing)
        node_complete_wait(node, wait);
    return hearing.told;
}

void node_readers_turn(struct node *node)
{
    struct list_link *woken = &node->waits.woken;
    uint64_t told = 0;

    for (uint32_t i = 0; i < READERS_WOKEN_MAX && told < READERS_BYTES_MAX; i++) {
        if (list_is_empty(woken))
            return;
        struct reader *reader = CONTAINER_OF(woken->next, struct reader, in_list);
        list_remove(&reader->in_list);
        list_append(&reader->key->readers, &reader->in_list);
        told += read_again(node, reader);
    }
}
