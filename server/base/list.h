/* Intrusive doubly linked lists: a struct has a `struct list_link` for each list that it may be on.
 * The list itself is also a link, whose `next` is the first member. */
#pragma once

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>

/* The struct of this `type` whose `member` lies at the address `at`. */
#define CONTAINER_OF(at, type, member) ((type *)(void *)((char *)(at)-offsetof(type, member)))

struct list_link {
    struct list_link *previous, *next; /* NULL: on no list */
};

static inline void list_init(struct list_link *list)
{
    list->previous = list->next = list;
}

static inline bool list_is_empty(const struct list_link *list)
{
    return list->next == list;
}

static inline bool is_linked(const struct list_link *link)
{
    return link->next != NULL;
}

static inline void list_append(struct list_link *list, struct list_link *link)
{
    assert(!is_linked(link));
    link->previous = list->previous;
    link->next = list;
    list->previous->next = link;
    list->previous = link;
}

static inline void list_remove(struct list_link *link)
{
    if (!is_linked(link))
        return;
    link->previous->next = link->next;
    link->next->previous = link->previous;
    link->previous = link->next = NULL;
}

/* Moves all members of `from` to the end of `to`. */
static inline void list_move(struct list_link *from, struct list_link *to)
{
    if (list_is_empty(from))
        return;
    from->next->previous = to->previous;
    to->previous->next = from->next;
    from->previous->next = to;
    to->previous = from->previous;
    list_init(from);
}
