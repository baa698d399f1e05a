/* A large write is copied over several turns, since copying it at once would block the event
 * loop.
 *
 * The request waits at its connection (CLIENT_NEXT_TURN) while its record is copied into a log
 * entry of its own, one part each turn. After that the bytes are not copied again: the log's
 * cache, the links and the store share them (server/base/shared.h).
 *
 * Only one large write is copied at a time; others wait. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "server/node/state.h"

#define LARGE_BYTES (2u << 20)
/* The bytes copied in one turn. That takes about 0.5 ms, or ten times as long if new memory is
 * slow to get. */
#define COPY_BYTES (2u << 20)
/* A large write that its connection has not retried for this many turns is dropped: the client
 * has disconnected. */
#define TURNS_MAX 16

static void begin(struct node *node, uint64_t request, size_t size)
{
    struct node_large *large = &node->large;

    shared_drop(large->shared);
    *large = (struct node_large){
        .shared = shared_new(node->os, ENTRY_HEADER_SIZE + size),
        .size = ENTRY_HEADER_SIZE + size,
        .request = request,
    };
    if (large->shared == NULL)
        abort();
}

static bool is_in_use(const struct node *node)
{
    return node->large.shared != NULL && node->large.idle_turns < TURNS_MAX;
}

static void copy_some(struct node_large *large, const struct kv_record *record)
{
    uint8_t *bytes = large->shared->bytes;

    if (large->done == 0)
        large->done = ENTRY_HEADER_SIZE + kv_record_encode_front(record, bytes + ENTRY_HEADER_SIZE);
    size_t left = large->size - large->done;
    size_t piece = left < COPY_BYTES ? left : COPY_BYTES;
    memcpy(bytes + large->done, record->value + record->value_size - left, piece);
    large->done += piece;
}

bool node_copy_large(struct node *node, const struct client *client, const struct kv_record *record)
{
    struct node_large *large = &node->large;
    uint64_t request = client_request_number(client);
    bool is_ours = large->shared != NULL && large->request == request;

    if (!is_ours && is_in_use(node))
        return false;
    if (!is_ours)
        begin(node, request, kv_record_size(record));
    large->idle_turns = 0;
    if (large->done < large->size)
        copy_some(large, record);
    return large->done == large->size;
}

bool node_is_large(const struct kv_record *record)
{
    return record->type != KV_RECORD_OP && record->value_size > LARGE_BYTES;
}

bool node_large_is_next(const struct node *node)
{
    const struct node_large *large = &node->large;

    return large->is_taken ||
           (large->shared != NULL && large->done == large->size && large->idle_turns <= 1);
}

size_t node_take_large(struct node *node)
{
    assert(node->large.done == node->large.size);
    node->large.is_taken = true;
    return node->large.size;
}

void node_drop_large(struct node *node)
{
    shared_drop(node->large.shared);
    node->large = (struct node_large){ 0 };
}

/* Turns in which scripts hold the batch do not count as idle, since a held write is retried only
 * occasionally then. */
void node_watch_large(struct node *node)
{
    if (node->large.shared != NULL && !node->large.is_taken && !node_scripts_hold_batch(node) &&
        ++node->large.idle_turns >= TURNS_MAX)
        node_drop_large(node);
}
