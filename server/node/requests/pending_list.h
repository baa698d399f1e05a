/* Waiting operations: requests of clients that are not answered yet. They are in lists that belong
 * to a batch (answered when it is applied) or to a read round (answered when it is released). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/client/client.h"

struct op {
    uint64_t sequence; /* counts all operations of the node, in the order of the requests */
    uint64_t asked_ns; /* when the request arrived */
    uint64_t after; /* reads: the number of the batch with the connection's last write; 0: none */
    struct client *client; /* NULL: moved to another list; or a write of the leader's own */
    uint32_t asked_offset; /* reads: offset of the call in the list's `asked` */
    uint32_t asked_size;
    uint32_t type : 8; /* enum request_type */
    uint32_t kind : 8; /* node_kind_of() */
    uint32_t noreply : 1;
    uint32_t is_for_this_node : 1;
    uint32_t is_write : 1; /* answered when its command is applied */
    uint64_t rights;       /* as in struct request */
};

/* Grows to the size that a turn needs, and is reused. All zero is an empty list. */
struct op_list {
    struct op *ops;
    size_t count, capacity;
    uint8_t *asked;
    size_t asked_bytes, asked_capacity;
};

/* Appends `op`. Returns the place to which the caller must write its op->asked_size bytes. */
uint8_t *op_list_add(struct op_list *list, const struct op *op);
/* The same, but copies `asked` (op->asked_size bytes). */
void op_list_push(struct op_list *list, const struct op *op, const uint8_t *asked);
const uint8_t *op_list_asked(const struct op_list *list, const struct op *op);
/* Puts the operations of `first` before those of `rest`, and leaves `first` empty. */
void op_list_join(struct op_list *first, struct op_list *rest);
/* Empties the list. Frees its memory if it is larger than usual. */
void op_list_clear(struct op_list *list);
void op_list_release(struct op_list *list);

/* Empty lists that keep their memory to be reused. All zero: there are none. */
#define OP_SPARES_MAX 4 /* there are rarely more batches under way */
struct op_spares {
    struct op_list lists[OP_SPARES_MAX];
    uint32_t count;
};
struct op_list op_spares_take(struct op_spares *spares);
/* Empties the list, and keeps its memory, or frees it if there are enough spare lists. */
void op_spares_give(struct op_spares *spares, struct op_list *list);
void op_spares_release(struct op_spares *spares);
