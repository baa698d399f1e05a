/* Applies the pop that the leader has logged for a blocked client, and delivers the reply. If the client
 * has disconnected, the popped elements are put back. A held pop (held_pops.h) stays in the store until
 * it is known whether the client has got the reply. */
#include <stdlib.h>

#include "kv/held.h"
#include "server/base/endian.h"
#include "server/client/forward_codec.h"
#include "server/node/state.h"
#include "server/script/stored_reply.h"

/* Popped elements are put back in several ops if need be. Each op takes no further element once it
 * has this many bytes. */
#define PUT_BACK_BYTES 32768u
_Static_assert(PUT_BACK_BYTES / 4 < KV_OP_ARGUMENTS_MAX, "also of empty elements");

/* The arguments of the op that undoes a pop, taken from the pop's reply: the key, then list
 * elements, or scores and members. */
struct taken {
    struct kv_argument *arguments;
    uint32_t count;
    uint8_t (*scores)[8];
};

static void read_taken(const struct buffer *reply, bool is_sorted, struct taken *taken)
{
    const size_t most = reply->size / FORWARD_CODEC_ELEMENT_SIZE;
    struct kv_reply element;

    taken->arguments = calloc(most, sizeof *taken->arguments);
    taken->scores = calloc(most, sizeof *taken->scores);
    if (taken->arguments == NULL || taken->scores == NULL)
        abort();
    for (size_t at = 0; at < reply->size;) {
        at += stored_reply_first(buffer_front(reply) + at, reply->size - at, &element);
        uint32_t i = taken->count;
        if (element.type == KV_REPLY_BYTES) {
            taken->arguments[i + (is_sorted && i > 0)] =
                (struct kv_argument){ element.bytes, element.size };
            taken->count++;
        } else if (element.type ==
                   /* a reply has the score after its member, but an op needs it before */
                   KV_REPLY_SCORE) {
            store_u64(taken->scores[i], (uint64_t)element.number);
            taken->arguments[i - 1] = (struct kv_argument){ taken->scores[i], 8 };
            taken->count++;
        }
    }
}

static void add_argument(struct buffer *arguments, const struct kv_argument *argument)
{
    buffer_must_reserve(arguments, kv_argument_size(argument->size));
    buffer_added(arguments, kv_argument_encode(argument, buffer_end(arguments)));
}

/* Puts back the popped elements from `begin` to before `end`. List elements return to the end
 * they came from, the last one first. Sorted-set members that were added again meanwhile keep
 * their new scores. */
static void put_part_back(struct node *node, const struct kv_op *popped, const struct taken *taken,
                          uint32_t begin, uint32_t end)
{
    const bool is_sorted = kv_op_def(popped->opcode)->blocks.on == OP_ON_ZSET;
    struct buffer arguments = { 0 };

    add_argument(&arguments, &taken->arguments[0]);
    for (uint32_t i = 0; i < end - begin; i++)
        add_argument(&arguments, &taken->arguments[is_sorted ? begin + i : end - 1 - i]);
    struct kv_op op = kv_put_back_of(popped, node->blocking.expires_unix_ms);
    op.count = 1 + end - begin;
    op.arguments = buffer_front(&arguments);
    op.arguments_size = arguments.size;
    blocked_add_first(node, &op);
    buffer_release(&arguments);
}

static void put_back(struct node *node, const struct kv_record *record)
{
    const struct kv_op popped = kv_record_op(record);
    const struct op_blocks *blocks = &kv_op_def(popped.opcode)->blocks;
    const bool is_sorted = blocks->on == OP_ON_ZSET;
    struct taken taken = { 0 };

    if (blocks->put_back == NULL)
        return;
    read_taken(&node->blocking.reply, is_sorted, &taken);
    for (uint32_t begin = 1, end = 1; begin < taken.count; begin = end) {
        for (size_t size = 0; end < taken.count && size < PUT_BACK_BYTES;) {
            end += is_sorted ? 2 : 1;
            size += kv_argument_size(taken.arguments[end - 1].size) +
                    (is_sorted ? kv_argument_size(8) : 0);
        }
        put_part_back(node, &popped, &taken, begin, end);
    }
    free(taken.arguments);
    free(taken.scores);
}

/* Finishes a blocked client of this node whose record was applied: replies, or puts the elements
 * back if the client has left. `first` is the first element of the reply, and `largest` the size of its
 * longest string. */
static void deliver(struct node *node, const struct kv_record *record, const struct kv_reply *first,
                    uint64_t largest)
{
    const bool is_error = first->type == KV_REPLY_ERROR;
    struct blocked_client *blocked = blocked_find(&node->blocking, record->sequence);
    const struct kv_op op = kv_record_op(record);
    const bool is_held = kv_op_holds(&op) && !is_error;
    const struct client_receipt receipt = { record->sequence, op.database };

    if (blocked != NULL && blocked->client != NULL) {
        if (is_held && !client_can_get(blocked->client, largest))
            /* the reply is too large for the client, which gets an error instead */
            node_on_receipt(node, receipt, RECEIPT_LOST);
        else if (is_held)
            client_await_receipt(blocked->client, receipt, node->now_ns);
        blocked_reply(blocked, is_error ? first : NULL, NULL);
    } else if (blocked != NULL && blocked->end != BLOCKED_LEFT) {
        if (is_error)
            blocked_log_lost_element(node, "its key has a value of another type by now");
    } else if (is_held) {
        node_on_receipt(node, receipt, RECEIPT_LOST);
    } else if (!is_error) {
        put_back(node, record);
    }
    if (blocked != NULL)
        blocked_drop(node, blocked);
}

static void keep_element(void *context, const struct kv_reply *element)
{
    stored_reply_put(context, element);
}

/* Returns the listener for a record of this node that has no client. It keeps the reply of a pop,
 * so that the elements can be put back; a held pop or any other op needs no such copy. Call it
 * before the record is applied. */
static struct kv_listener keep_for_put_back(struct node *node, const struct kv_record *record)
{
    const struct kv_op op = kv_record_op(record);

    if (kv_op_def(op.opcode)->blocks.put_back == NULL || kv_op_holds(&op))
        return (struct kv_listener){ 0 };
    node->blocking.expires_unix_ms = kv_pop_expires_unix_ms(node->kv, &op);
    return (struct kv_listener){ .on_reply = keep_element, .context = &node->blocking.reply };
}

static void keep_number(void *context, const struct kv_reply *reply)
{
    int64_t *number = context;

    *number = reply->type == KV_REPLY_NUMBER ? reply->number : 0;
}

/* Whether a pop's WRONGTYPE error leaves its client blocked. A client stays blocked if its key
 * has changed to another type. But if BLMOVE has an element and the destination has the wrong
 * type, the client gets the error. */
static bool is_wrong_source(const struct node *node, const struct kv_record *record)
{
    const struct kv_op move = kv_record_op(record);
    struct kv_op length = { .opcode = KV_OP_LLEN, .database = move.database };
    int64_t number = 0;
    const struct kv_listener listener = { .on_reply = keep_number, .context = &number };
    struct kv_argument from = { 0 };
    size_t offset = 0;

    if (!kv_op_moves_element(&move) || (record->sequence & BLOCKED_FAILS_ON_WRONG_TYPE) != 0)
        return (record->sequence & BLOCKED_FAILS_ON_WRONG_TYPE) == 0;
    (void)kv_op_next(&move, &offset, &from);
    kv_op_add(&length, from.bytes, from.size);
    kv_ask(node->kv, &length, 0, &listener);
    return number == 0;
}

/* A listener that passes on a pop's reply if it has elements. A null or an error is held back,
 * since the client may have to stay blocked. */
struct filter {
    /* the client; or `blocking->reply` if the client has left; or no listener */
    struct kv_listener to;
    struct kv_reply first;
    uint64_t largest;
    bool has_begun;
};

static bool is_null(const struct kv_reply *element)
{
    return element->type == KV_REPLY_NULL || element->type == KV_REPLY_NULL_ARRAY;
}

static void pass_on(void *context, const struct kv_reply *element)
{
    struct filter *filter = context;

    if (!filter->has_begun) {
        filter->has_begun = true;
        filter->first = *element;
        if (is_null(element) || element->type == KV_REPLY_ERROR)
            filter->to.on_reply = NULL;
    }
    if (element->type == KV_REPLY_BYTES && element->size > filter->largest)
        filter->largest = element->size;
    if (filter->to.on_reply != NULL)
        filter->to.on_reply(filter->to.context, element);
}

bool node_apply_pop(struct node *node, const struct kv_record *record)
{
    struct node_blocking *blocking = &node->blocking;

    if (!record->has_identity)
        return false;
    struct registration *registration = node_leader_queue_find(node, record);
    const bool is_ours = record->client == blocking->origin && blocking->origin != 0;
    if (registration == NULL)
        node_leader_queue_forgotten(node, record);
    if (registration == NULL && !is_ours)
        return false;
    const struct blocked_client *blocked =
        is_ours ? blocked_find(blocking, record->sequence) : NULL;
    struct filter filter = { .has_begun = false };
    if (is_ours && (blocked == NULL || blocked->client == NULL))
        filter.to = keep_for_put_back(node, record);
    else if (is_ours && !blocked->noreply)
        filter.to = client_listener(blocked->client);
    kv_apply(node->kv, record, &(struct kv_listener){ .on_reply = pass_on, .context = &filter });
    const struct kv_reply *first = &filter.first;
    const bool is_nothing =
        is_null(first) || (first->type == KV_REPLY_ERROR && first->error == KV_WRONG_TYPE &&
                           is_wrong_source(node, record));
    if (registration != NULL)
        node_leader_queue_applied(node, registration, !is_nothing);
    if (is_ours && !is_nothing)
        deliver(node, record, first, filter.largest);
    buffer_take(&blocking->reply, blocking->reply.size);
    buffer_let_go(&blocking->reply);
    return true;
}
