/* Waiting operations: requests of clients that are not answered yet. They are in lists that belong
 * to a batch (answered when it is applied) or to a read round (answered when it is released). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/client/client.h"

struct pending_request {
    uint64_t sequence; /* counts all operations of the node, in the order of the requests */
    uint64_t asked_ns; /* when the request arrived */
    uint64_t after; /* reads: the number of the batch with the connection's last write; 0: none */
    struct client *client; /* NULL: moved to another list; or a write of the leader's own */
    uint32_t offset;       /* reads: offset of the call in the list's `asked` */
    uint32_t size;
    uint32_t type : 8; /* enum request_type */
    uint32_t kind : 8; /* node_kind_of() */
    uint32_t noreply : 1;
    uint32_t is_for_this_node : 1;
    uint32_t is_write : 1; /* answered when its command is applied */
    uint64_t acl_hash;     /* as in struct request */
};

/* Grows to the size that a turn needs, and is reused. All zero is an empty list. */
struct pending_list {
    struct pending_request *items;
    size_t count, capacity;
    uint8_t *bytes;
    size_t bytes_size, bytes_capacity;
};

/* Appends `op`. Returns the place to which the caller must write its op->asked_size bytes. */
uint8_t *pending_list_add(struct pending_list *list, const struct pending_request *pending);
/* The same, but copies `asked` (op->asked_size bytes). */
void pending_list_push(struct pending_list *list, const struct pending_request *pending,
                       const uint8_t *bytes);
const uint8_t *pending_list_bytes(const struct pending_list *list,
                                  const struct pending_request *pending);
/* Puts the operations of `first` before those of `rest`, and leaves `first` empty. */
void pending_list_join(struct pending_list *first, struct pending_list *rest);
/* Empties the list. Frees its memory if it is larger than usual. */
void pending_list_clear(struct pending_list *list);
void pending_list_release(struct pending_list *list);

/* Empty lists that keep their memory to be reused. All zero: there are none. */
#define PENDING_SPARES_MAX 4 /* there are rarely more batches under way */
struct pending_spares {
    struct pending_list lists[PENDING_SPARES_MAX];
    uint32_t count;
};
struct pending_list pending_spares_take(struct pending_spares *spares);
/* Empties the list, and keeps its memory, or frees it if there are enough spare lists. */
void pending_spares_give(struct pending_spares *spares, struct pending_list *list);
void pending_spares_release(struct pending_spares *spares);
