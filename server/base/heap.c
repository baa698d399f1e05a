#include "server/base/heap.h"

#include <stdlib.h>

#define CAPACITY_MIN 2u /* most heaps of leader_queue.h have one item */

static void put(const struct heap *heap, uint32_t place, struct heap_item *item)
{
    heap->items[place - 1] = item;
    item->place = place;
}

/* Puts the item at this place, or further up. */
static void rise(const struct heap *heap, uint32_t place, struct heap_item *item)
{
    for (; place > 1 && heap->items[place / 2 - 1]->rank > item->rank; place /= 2)
        put(heap, place, heap->items[place / 2 - 1]);
    put(heap, place, item);
}

/* The same, or further down. */
static void sink(const struct heap *heap, uint32_t place, struct heap_item *item)
{
    for (uint32_t next; (next = 2 * place) <= heap->count; place = next) {
        next += next < heap->count && heap->items[next]->rank < heap->items[next - 1]->rank;
        if (heap->items[next - 1]->rank >= item->rank)
            break;
        put(heap, place, heap->items[next - 1]);
    }
    put(heap, place, item);
}

void heap_add(struct heap *heap, struct heap_item *item)
{
    if (heap->count == heap->capacity) {
        heap->capacity = heap->capacity == 0 ? CAPACITY_MIN : 2 * heap->capacity;
        heap->items = realloc(heap->items, heap->capacity * sizeof(struct heap_item *));
        if (heap->items == NULL)
            abort();
    }
    rise(heap, ++heap->count, item);
}

void heap_remove(struct heap *heap, struct heap_item *item)
{
    const uint32_t place = item->place;

    if (place == 0)
        return;
    item->place = 0;
    struct heap_item *last = heap->items[--heap->count];
    if (last == item)
        return;
    if (place > 1 && heap->items[place / 2 - 1]->rank > last->rank)
        rise(heap, place, last);
    else
        sink(heap, place, last);
}

void heap_release(struct heap *heap)
{
    free(heap->items);
    *heap = (struct heap){ 0 };
}
