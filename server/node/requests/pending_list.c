#include "server/node/requests/pending_list.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* A list that a burst has grown beyond these sizes frees its memory when it is cleared. */
#define ITEMS_KEPT 16384
#define BYTES_KEPT (1024 * 1024)

/* The pipeline limits of the connections bound the memory for pending requests. Without that
 * memory the node could not reply to every request, so it aborts. */
static void *grow(void *memory, size_t size)
{
    void *grown = realloc(memory, size);
    if (grown == NULL)
        abort();
    return grown;
}

uint8_t *pending_list_add(struct pending_list *list, const struct pending_request *pending)
{
    if (list->count == list->capacity) {
        list->capacity = list->capacity == 0 ? 64 : 2 * list->capacity;
        list->items = grow(list->items, list->capacity * sizeof *list->items);
    }
    struct pending_request *added = &list->items[list->count++];
    *added = *pending;
    if (pending->size == 0)
        return NULL;

    if (list->bytes_capacity - list->bytes_size < pending->size) {
        list->bytes_capacity = 2 * list->bytes_capacity + UINT16_MAX + pending->size;
        list->bytes = grow(list->bytes, list->bytes_capacity);
    }
    assert(list->bytes_size <= UINT32_MAX);
    added->offset = (uint32_t)list->bytes_size;
    list->bytes_size += pending->size;
    return list->bytes + added->offset;
}

void pending_list_push(struct pending_list *list, const struct pending_request *pending,
                       const uint8_t *bytes, struct steps *steps)
{
    steps_copy(steps, pending_list_add(list, pending), bytes, pending->size);
}

void pending_list_join(struct pending_list *first, struct pending_list *rest, struct steps *steps)
{
    const struct pending_list whole_of_rest = *rest;

    for (size_t i = 0; i < rest->count; i++)
        pending_list_push(first, &rest->items[i], pending_list_bytes(rest, &rest->items[i]), steps);
    *rest = *first;
    *first = whole_of_rest;
    pending_list_clear(first);
}

const uint8_t *pending_list_bytes(const struct pending_list *list,
                                  const struct pending_request *pending)
{
    return list->bytes + pending->offset;
}

void pending_list_clear(struct pending_list *list)
{
    if (list->capacity > ITEMS_KEPT || list->bytes_capacity > BYTES_KEPT) {
        pending_list_release(list);
        return;
    }
    list->count = 0;
    list->bytes_size = 0;
}

void pending_list_release(struct pending_list *list)
{
    free(list->items);
    free(list->bytes);
    *list = (struct pending_list){ 0 };
}

struct pending_list pending_spares_take(struct pending_spares *spares)
{
    return spares->count > 0 ? spares->lists[--spares->count] : (struct pending_list){ 0 };
}

void pending_spares_give(struct pending_spares *spares, struct pending_list *list)
{
    pending_list_clear(list);
    if (list->capacity > 0 && spares->count < PENDING_SPARES_MAX)
        spares->lists[spares->count++] = *list;
    else
        pending_list_release(list);
    *list = (struct pending_list){ 0 };
}

void pending_spares_release(struct pending_spares *spares)
{
    while (spares->count > 0)
        pending_list_release(&spares->lists[--spares->count]);
}
