#include "server/node/requests/forward/queue.h"

#include <assert.h>
#include <stdlib.h>

struct node_forwarded *node_lane_at(const struct node_lane *lane, uint64_t number)
{
    return &lane->waiting[number % lane->capacity];
}

bool node_lane_is_empty(const struct node_lane *lane)
{
    return lane->first == lane->last;
}

static void grow(struct node_lane *lane)
{
    uint32_t capacity = lane->capacity == 0 ? 64 : 2 * lane->capacity;
    struct node_forwarded *waiting = calloc(capacity, sizeof *waiting);

    if (waiting == NULL)
        abort();
    for (uint64_t i = lane->first; i != lane->last; i++)
        waiting[i % capacity] = *node_lane_at(lane, i);
    free(lane->waiting);
    lane->waiting = waiting;
    lane->capacity = capacity;
}

void node_lane_push(struct node_lane *lane, const struct node_forwarded *forwarded)
{
    if (lane->last - lane->first == lane->capacity)
        grow(lane);
    *node_lane_at(lane, lane->last++) = *forwarded;
}

struct node_forwarded node_lane_pop(struct node_lane *lane)
{
    const struct node_forwarded first = *node_lane_at(lane, lane->first);

    buffer_take(&lane->requests, first.size);
    buffer_let_go(&lane->requests);
    buffer_take(&lane->kept, first.kept);
    buffer_let_go(&lane->kept);
    lane->sent -= first.size < lane->sent ? first.size : lane->sent;
    if (lane->first < lane->seen)
        lane->seen_bytes -= first.size;
    lane->first++;
    if (lane->seen < lane->first)
        lane->seen = lane->first;
    return first;
}

void node_lane_defer(struct node_lane *lane)
{
    struct node_forwarded first = *node_lane_at(lane, lane->first);

    buffer_must_reserve(&lane->requests, first.size); /* first, since it may move the front */
    buffer_add(&lane->requests, buffer_front(&lane->requests), first.size);
    (void)node_lane_pop(lane);
    first.kept = 0;
    first.outcome = FORWARDED_OPEN;
    node_lane_push(lane, &first);
}

uint64_t node_lane_sent(const struct node_lane *lane)
{
    uint64_t number = lane->first;

    for (size_t left = lane->sent; number != lane->last; number++) {
        uint32_t size = node_lane_at(lane, number)->size;
        if (size > left)
            break;
        left -= size;
    }
    return number;
}

static bool has_gone(const struct node_lane *lane, uint64_t end)
{
    for (uint64_t i = lane->first; i < end; i++)
        if (client_is_gone(node_lane_at(lane, i)->client))
            return true;
    return false;
}

void node_lane_drop_gone(struct node_lane *lane, uint64_t end)
{
    static const struct reply none = { .type = REPLY_DONE };
    struct buffer before = lane->requests;
    uint64_t last = lane->first;

    assert(!lane->is_open);
    if (!has_gone(lane, end))
        return;
    lane->requests = (struct buffer){ 0 };
    for (uint64_t i = lane->first; i != lane->last; i++) {
        const struct node_forwarded forwarded = *node_lane_at(lane, i);
        if (i < end && client_is_gone(forwarded.client)) {
            client_complete(forwarded.client, true, &none);
        } else {
            buffer_must_add(&lane->requests, buffer_front(&before), forwarded.size);
            *node_lane_at(lane, last++) = forwarded;
        }
        buffer_take(&before, forwarded.size);
    }
    lane->last = last;
    buffer_release(&before);
}

void node_lane_release(struct node_lane *lane)
{
    free(lane->waiting);
    buffer_release(&lane->requests);
    buffer_release(&lane->answers);
    buffer_release(&lane->kept);
}
