/* Applies the pop that the leader has logged for a blocked client, and delivers the reply. If the client
 * has disconnected, the popped elements are put back. */
#include <stdlib.h>

#include "server/base/endian.h"
#include "server/client/forward_codec.h"
#include "server/node/state.h"
#include "server/script/answer.h"

#define NO_KEY (-2) /* an answer of KV_OP_TTL */
/* A call that puts elements back takes no further one once it has this size. */
#define PUT_BACK_BYTES 32768u
_Static_assert(PUT_BACK_BYTES / 4 < KV_OP_ARGUMENTS_MAX, "also of empty elements");

/* The arguments of a call that puts back what a call has taken, by its answer: the key, and elements, or
 * scores and members. */
struct taken {
    struct kv_argument *arguments;
    uint32_t count;
    uint8_t (*scores)[8];
};

static void read_taken(const struct buffer *answer, bool is_sorted, struct taken *taken)
{
    const size_t most = answer->size / FORWARD_CODEC_ELEMENT_SIZE;
    struct kv_reply piece;

    taken->arguments = calloc(most, sizeof *taken->arguments);
    taken->scores = calloc(most, sizeof *taken->scores);
    if (taken->arguments == NULL || taken->scores == NULL)
        abort();
    for (size_t at = 0; at < answer->size;) {
        at += answer_piece(buffer_front(answer) + at, answer->size - at, &piece);
        uint32_t i = taken->count;
        if (piece.type == KV_REPLY_BYTES) {
            taken->arguments[i + (is_sorted && i > 0)] =
                (struct kv_argument){ piece.bytes, piece.size };
            taken->count++;
        } else if (piece.type == KV_REPLY_SCORE) { /* it comes after its member, and goes before */
            store_u64(taken->scores[i], (uint64_t)piece.number);
            taken->arguments[i - 1] = (struct kv_argument){ taken->scores[i], 8 };
            taken->count++;
        }
    }
}

/* What was taken last must return first, so the call goes before all that the leader has not begun to
 * hear. */
static void add_first(struct node *node, const struct kv_op *op)
{
    struct list_link *first = node->waits.untold.next;

    if (first != &node->waits.untold && !CONTAINER_OF(first, struct wait, in_list)->is_known &&
        CONTAINER_OF(first, struct wait, in_list)->sent > 0)
        first = first->next;
    const bool is_last = first == &node->waits.untold;
    struct wait *wait = blocked_add(node, op);
    if (is_last)
        return;
    list_remove(&wait->in_list);
    list_append(first, &wait->in_list);
}

static void add_argument(struct buffer *arguments, const struct kv_argument *argument)
{
    buffer_must_reserve(arguments, kv_argument_size(argument->size));
    buffer_added(arguments, kv_argument_encode(argument, buffer_end(arguments)));
}

/* Puts back the arguments from `begin` to before `end`. The elements return to the same end of the
 * list, the last one first. Members that are there by now keep their scores. */
static void put_part_back(struct node *node, const struct kv_op *popped, const struct taken *taken,
                          uint32_t begin, uint32_t end)
{
    const bool is_sorted = popped->opcode == KV_OP_ZMPOP;
    const int64_t expires_unix_ms = node->waits.expires_unix_ms;
    struct buffer arguments = { 0 };

    add_argument(&arguments, &taken->arguments[0]);
    for (uint32_t i = 0; i < end - begin; i++)
        add_argument(&arguments, &taken->arguments[is_sorted ? begin + i : end - 1 - i]);
    const struct kv_op op = {
        .opcode = is_sorted ? KV_OP_ZADD : KV_OP_LPUSH,
        .options = (is_sorted ? KV_IF_ABSENT : popped->options & KV_AT_RIGHT) |
                   (expires_unix_ms > 0 ? KV_AT_UNIX : 0),
        .value_max = KV_VALUE_SIZE_MAX,
        .numbers = { expires_unix_ms > 0 ? expires_unix_ms : 0 },
        .database = popped->database,
        .count = 1 + end - begin,
        .arguments = buffer_front(&arguments),
        .arguments_size = arguments.size,
    };
    add_first(node, &op);
    buffer_release(&arguments);
}

static void put_back(struct node *node, const struct kv_record *record)
{
    const struct kv_op popped = kv_record_op(record);
    const bool is_sorted = popped.opcode == KV_OP_ZMPOP;
    struct taken taken = { 0 };

    if (popped.opcode != KV_OP_LMPOP && !is_sorted)
        return;
    read_taken(&node->waits.answer, is_sorted, &taken);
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

/* A call for a wait of this node was applied. Its answer begins with `first`; see struct hearing. */
static void take_answer(struct node *node, const struct kv_record *record,
                        const struct kv_reply *first)
{
    const bool is_error = first->type == KV_REPLY_ERROR;
    struct wait *wait = blocked_find(&node->waits, record->sequence);

    if (wait != NULL && wait->client != NULL) {
        blocked_reply(wait, is_error ? first : NULL, NULL);
    } else if (wait != NULL && wait->end != WAIT_LEFT) {
        if (is_error)
            blocked_log_lost_element(node, "its key has a value of another type by now");
    } else if (!is_error) {
        put_back(node, record);
    }
    if (wait != NULL)
        blocked_drop(node, wait);
}

static void keep_piece(void *context, const struct kv_reply *piece)
{
    answer_put(context, piece);
}

static void keep_number(void *context, const struct kv_reply *answer)
{
    int64_t *number = context;

    *number = answer->type == KV_REPLY_NUMBER ? answer->number : 0;
}

/* Of the key that the call takes from: the first one that exists. */
static int64_t expiry_of(const struct node *node, const struct kv_record *record)
{
    const struct kv_op taking = kv_record_op(record);
    int64_t expires_unix_ms = NO_KEY;
    const struct kv_listener listener = { .tell = keep_number, .context = &expires_unix_ms };
    struct kv_argument key;
    size_t offset = 0;

    if (taking.opcode != KV_OP_LMPOP && taking.opcode != KV_OP_ZMPOP)
        return NO_KEY;
    while (expires_unix_ms == NO_KEY && kv_op_next(&taking, &offset, &key)) {
        struct kv_op expiry = { .opcode = KV_OP_TTL,
                                .options = KV_AT_UNIX,
                                .database = taking.database };
        kv_op_add(&expiry, key.bytes, key.size);
        kv_ask(node->kv, &expiry, 0, &listener);
    }
    return expires_unix_ms;
}

/* A wait does not mind if its key has got a value of another type. But if there is an element, and
 * BLMOVE cannot move it, that is an answer. */
static bool is_wrong_source(const struct node *node, const struct kv_record *record)
{
    const struct kv_op move = kv_record_op(record);
    struct kv_op length = { .opcode = KV_OP_LLEN, .database = move.database };
    int64_t number = 0;
    const struct kv_listener listener = { .tell = keep_number, .context = &number };
    struct kv_argument from = { 0 };
    size_t offset = 0;

    if (move.opcode != KV_OP_LMOVE || (record->sequence & WAIT_MINDS_TYPE) != 0)
        return (record->sequence & WAIT_MINDS_TYPE) == 0;
    (void)kv_op_next(&move, &offset, &from);
    kv_op_add(&length, from.bytes, from.size);
    kv_ask(node->kv, &length, 0, &listener);
    return number == 0;
}

/* Passes on an answer that has elements. A null or an error is one piece, and may not end the wait. */
struct hearing {
    struct kv_listener to; /* the client, or `waits->answer` if that has gone; or none */
    struct kv_reply first;
    bool has_begun;
};

static bool is_null(const struct kv_reply *piece)
{
    return piece->type == KV_REPLY_NULL || piece->type == KV_REPLY_NULL_ARRAY;
}

static void pass_on(void *context, const struct kv_reply *piece)
{
    struct hearing *hearing = context;

    if (!hearing->has_begun) {
        hearing->has_begun = true;
        hearing->first = *piece;
        if (is_null(piece) || piece->type == KV_REPLY_ERROR)
            hearing->to.tell = NULL;
    }
    if (hearing->to.tell != NULL)
        hearing->to.tell(hearing->to.context, piece);
}

bool node_apply_wait(struct node *node, const struct kv_record *record)
{
    struct node_waits *waits = &node->waits;

    if (!record->has_identity)
        return false;
    struct waiter *waiter = node_wanted_find(node, record);
    const bool is_ours = record->client == waits->home && waits->home != 0;
    if (waiter == NULL)
        node_wanted_forgotten(node, record);
    if (waiter == NULL && !is_ours)
        return false;
    const struct wait *wait = is_ours ? blocked_find(waits, record->sequence) : NULL;
    struct hearing hearing = { .has_begun = false };
    if (is_ours && (wait == NULL || wait->client == NULL)) {
        waits->expires_unix_ms = expiry_of(node, record);
        hearing.to = (struct kv_listener){ .tell = keep_piece, .context = &waits->answer };
    } else if (is_ours && !wait->noreply) {
        hearing.to = client_listener(wait->client);
    }
    kv_apply(node->kv, record, &(struct kv_listener){ .tell = pass_on, .context = &hearing });
    const struct kv_reply *first = &hearing.first;
    const bool is_nothing =
        is_null(first) || (first->type == KV_REPLY_ERROR && first->error == KV_WRONG_TYPE &&
                           is_wrong_source(node, record));
    if (waiter != NULL)
        node_wanted_applied(node, waiter, !is_nothing);
    if (is_ours && !is_nothing)
        take_answer(node, record, first);
    buffer_take(&waits->answer, waits->answer.size);
    buffer_let_go(&waits->answer);
    return true;
}
