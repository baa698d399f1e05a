#include "server/node/requests/forward/queue.h"

#include <assert.h>
#include <stdlib.h>

struct node_forwarded *forward_queue_at(const struct forward_queue *queue, uint64_t number)
{
    return &queue->items[number % queue->capacity];
}

bool forward_queue_is_empty(const struct forward_queue *queue)
{
    return queue->first == queue->last;
}

static void grow(struct forward_queue *queue)
{
    uint32_t capacity = queue->capacity == 0 ? 64 : 2 * queue->capacity;
    struct node_forwarded *items = calloc(capacity, sizeof *items);

    if (items == NULL)
        abort();
    for (uint64_t i = queue->first; i != queue->last; i++)
        items[i % capacity] = *forward_queue_at(queue, i);
    free(queue->items);
    queue->items = items;
    queue->capacity = capacity;
}

void forward_queue_push(struct forward_queue *queue, const struct node_forwarded *forwarded)
{
    if (queue->last - queue->first == queue->capacity)
        grow(queue);
    *forward_queue_at(queue, queue->last++) = *forwarded;
}

struct node_forwarded forward_queue_pop(struct forward_queue *queue)
{
    const struct node_forwarded first = *forward_queue_at(queue, queue->first);

    buffer_take(&queue->requests, first.size);
    buffer_let_go(&queue->requests);
    buffer_take(&queue->kept, first.kept);
    buffer_let_go(&queue->kept);
    queue->sent -= first.size < queue->sent ? first.size : queue->sent;
    if (queue->first < queue->seen)
        queue->seen_bytes -= first.size;
    queue->first++;
    if (queue->seen < queue->first)
        queue->seen = queue->first;
    return first;
}

void forward_queue_defer(struct forward_queue *queue, struct steps *steps)
{
    struct node_forwarded first = *forward_queue_at(queue, queue->first);

    /* reserve first: growing may move the bytes that are copied */
    buffer_must_reserve(&queue->requests, first.size);
    buffer_must_add_long(&queue->requests, buffer_front(&queue->requests), first.size, steps);
    (void)forward_queue_pop(queue);
    first.kept = 0;
    first.outcome = FORWARDED_OPEN;
    forward_queue_push(queue, &first);
}

uint64_t forward_queue_sent(const struct forward_queue *queue)
{
    uint64_t number = queue->first;

    for (size_t left = queue->sent; number != queue->last; number++) {
        uint32_t size = forward_queue_at(queue, number)->size;
        if (size > left)
            break;
        left -= size;
    }
    return number;
}

void forward_queue_remove_if(struct forward_queue *queue,
                             bool (*ends)(void *context, uint64_t number,
                                          const struct node_forwarded *forwarded),
                             void *context, struct steps *steps)
{
    uint8_t *front = queue->requests.memory + queue->requests.start;
    uint64_t last = queue->first;
    size_t from = 0, to = 0;

    for (uint64_t i = queue->first; i != queue->last; i++) {
        const struct node_forwarded forwarded = *forward_queue_at(queue, i);
        if (!ends(context, i, &forwarded)) {
            if (to != from)
                steps_move_down(steps, front + to, front + from, forwarded.size);
            to += forwarded.size;
            *forward_queue_at(queue, last++) = forwarded;
        }
        from += forwarded.size;
    }
    queue->last = last;
    queue->requests.size = to;
}

static bool has_gone(const struct forward_queue *queue, uint64_t end)
{
    for (uint64_t i = queue->first; i < end; i++)
        if (client_is_gone(forward_queue_at(queue, i)->client))
            return true;
    return false;
}

static bool ends_if_gone(void *context, uint64_t number, const struct node_forwarded *forwarded)
{
    static const struct reply none = { .type = REPLY_DONE };
    const uint64_t *end = context;

    if (number >= *end || !client_is_gone(forwarded->client))
        return false;
    client_complete(forwarded->client, true, &none);
    return true;
}

void forward_queue_drop_gone(struct forward_queue *queue, uint64_t end, struct steps *steps)
{
    assert(!queue->is_open);
    if (has_gone(queue, end))
        forward_queue_remove_if(queue, ends_if_gone, &end, steps);
}

void forward_queue_release(struct forward_queue *queue)
{
    free(queue->items);
    buffer_release(&queue->requests);
    buffer_release(&queue->replies);
    buffer_release(&queue->kept);
}
