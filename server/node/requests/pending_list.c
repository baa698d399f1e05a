#include "server/node/requests/pending_list.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* A list that is larger than this after a burst frees its memory. */
#define OPS_KEPT 16384
#define ASKED_BYTES_KEPT (1024 * 1024)

/* The pipelines of the connections limit the memory for waiting operations. Without this memory,
 * the node could not answer every request, so it stops. */
static void *grow(void *memory, size_t size)
{
    void *grown = realloc(memory, size);
    if (grown == NULL)
        abort();
    return grown;
}

uint8_t *op_list_add(struct op_list *list, const struct op *op)
{
    if (list->count == list->capacity) {
        list->capacity = list->capacity == 0 ? 64 : 2 * list->capacity;
        list->ops = grow(list->ops, list->capacity * sizeof *list->ops);
    }
    struct op *added = &list->ops[list->count++];
    *added = *op;
    if (op->asked_size == 0)
        return NULL;

    if (list->asked_capacity - list->asked_bytes < op->asked_size) {
        list->asked_capacity = 2 * list->asked_capacity + UINT16_MAX + op->asked_size;
        list->asked = grow(list->asked, list->asked_capacity);
    }
    assert(list->asked_bytes <= UINT32_MAX);
    added->asked_offset = (uint32_t)list->asked_bytes;
    list->asked_bytes += op->asked_size;
    return list->asked + added->asked_offset;
}

void op_list_push(struct op_list *list, const struct op *op, const uint8_t *asked)
{
    uint8_t *room = op_list_add(list, op);

    if (op->asked_size > 0)
        memcpy(room, asked, op->asked_size);
}

void op_list_join(struct op_list *first, struct op_list *rest)
{
    const struct op_list whole_of_rest = *rest;

    for (size_t i = 0; i < rest->count; i++)
        op_list_push(first, &rest->ops[i], op_list_asked(rest, &rest->ops[i]));
    *rest = *first;
    *first = whole_of_rest;
    op_list_clear(first);
}

const uint8_t *op_list_asked(const struct op_list *list, const struct op *op)
{
    return list->asked + op->asked_offset;
}

void op_list_clear(struct op_list *list)
{
    if (list->capacity > OPS_KEPT || list->asked_capacity > ASKED_BYTES_KEPT) {
        op_list_release(list);
        return;
    }
    list->count = 0;
    list->asked_bytes = 0;
}

void op_list_release(struct op_list *list)
{
    free(list->ops);
    free(list->asked);
    *list = (struct op_list){ 0 };
}

struct op_list op_spares_take(struct op_spares *spares)
{
    return spares->count > 0 ? spares->lists[--spares->count] : (struct op_list){ 0 };
}

void op_spares_give(struct op_spares *spares, struct op_list *list)
{
    op_list_clear(list);
    if (list->capacity > 0 && spares->count < OP_SPARES_MAX)
        spares->lists[spares->count++] = *list;
    else
        op_list_release(list);
    *list = (struct op_list){ 0 };
}

void op_spares_release(struct op_spares *spares)
{
    while (spares->count > 0)
        op_list_release(&spares->lists[--spares->count]);
}
