/* Lists of pending requests: clients' requests that have no reply yet. A list belongs to a
 * batch, and is served when that is applied; or to a read round, and is served when that is
 * released. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/client/client.h"

struct pending_request {
    uint64_t sequence; /* numbers all requests of the node in arrival order */
    uint64_t asked_ns; /* when the request arrived */
    uint64_t after;    /* for a read: a batch that must be applied first; 0: none */
    /* NULL: the request has moved to another list, or is the leader's own write */
    struct client *client;
    uint32_t offset; /* for a read: where its encoded op begins in the list's `bytes` */
    uint32_t size;
    uint32_t type : 8; /* enum request_type */
    uint32_t kind : 8; /* for latency metrics: node_kind_of() */
    uint32_t noreply : 1;
    uint32_t is_for_this_node : 1;
    uint32_t is_write : 1; /* the request gets its reply when its record is applied */
    uint64_t acl_hash;     /* the hash of the ACL rules that allowed the request (acl.h) */
};

/* A list of pending requests. It grows to the size that a turn needs, and is reused. All zero is
 * an empty list. */
struct pending_list {
    struct pending_request *items;
    size_t count, capacity;
    uint8_t *bytes;
    size_t bytes_size, bytes_capacity;
};

/* Appends a request. Returns the address to which the caller must write its `pending->size`
 * bytes. */
uint8_t *pending_list_add(struct pending_list *list, const struct pending_request *pending);
/* Appends a request, and copies its `pending->size` bytes. */
void pending_list_push(struct pending_list *list, const struct pending_request *pending,
                       const uint8_t *bytes, struct steps *steps);
const uint8_t *pending_list_bytes(const struct pending_list *list,
                                  const struct pending_request *pending);
/* Moves the requests of `first` to the front of `rest`, and leaves `first` empty. */
void pending_list_join(struct pending_list *first, struct pending_list *rest, struct steps *steps);
/* Empties the list. Frees its memory if it is larger than usual. */
void pending_list_clear(struct pending_list *list);
void pending_list_release(struct pending_list *list);

/* Empty lists that keep their memory for reuse. All zero: there are none. */
#define PENDING_SPARES_MAX 4 /* more batches are rarely in flight */
struct pending_spares {
    struct pending_list lists[PENDING_SPARES_MAX];
    uint32_t count;
};
struct pending_list pending_spares_take(struct pending_spares *spares);
/* Empties the list, and keeps its memory as a spare, or frees it if there are enough spares. */
void pending_spares_give(struct pending_spares *spares, struct pending_list *list);
void pending_spares_release(struct pending_spares *spares);
