/* Admission control: whether the leader may add a write to the log now. It depends on the cost of the
 * write (kv/op/cost.c), on the writes in flight, and on the limits of the batch, the store and the
 * disks. A write that may not enter the log is held at its connection, or refused. */
#pragma once

#include "server/client/client.h"

struct node;

/* Adds a client's write to the turn's batch (CLIENT_PENDING), or holds or refuses the write. */
enum client_verdict node_admit_write(struct node *node, struct client *client,
                                     const struct request *request, const struct kv_record *record);
/* Whether the turn's batch can take the record. */
bool node_fits_batch(const struct node *node, const struct kv_record *record,
                     const struct kv_cost *cost);
/* Whether the request is an EXEC whose estimated cost is too high, so that it must run as a script does. */
bool node_multi_needs_overlay(const struct node *node, const struct client *client,
                              const struct request *request);
/* An upper bound on the size of a request's reply, for clients_owner.value_size. The bound
 * includes values that this client's pending writes may store. */
uint32_t node_value_size(void *context, const struct client *client, struct request *request);
/* Whether every node serves this client, by forwarding if needed. Other clients must find the
 * leader themselves. */
bool node_serves(const struct node *node, const struct client *client);
/* Returns why the disks have no space for `size` more bytes in the turn's batch, or NULL if they
 * have. */
const char *node_why_no_room(const struct node *node, size_t size);
/* The bytes of all records that were admitted and have not committed. */
uint64_t node_bytes_ahead(const struct node *node);
/* These return why a record of this `cost` cannot enter the log now, or NULL if it can.
 * node_why_no_space() checks only the store and the disks; node_why_full() also checks the
 * limits that clear as entries commit. */
const char *node_why_no_space(const struct node *node, const struct kv_record *record,
                              const struct kv_cost *cost);
const char *node_why_full(const struct node *node, const struct kv_record *record,
                          const struct kv_cost *cost, enum reply_error *error);
/* Whether this new leader does not know yet if a majority has disk space for an entry. If so,
 * hold the request (CLIENT_HELD): node_retry_held_writes() retries it once the followers have
 * reported. */
bool node_awaits_room(struct node *node);
void node_retry_held_writes(struct node *node);
/* Whether so much work (kv/op/work.h) could cost an election, because the cluster may have older
 * nodes, which send no heartbeats while they work. */
bool node_stalls_older(const struct node *node, uint64_t work);
extern const char node_too_much_for_older[]; /* the error text for such work */
/* Halves the COUNT of a blocked client's op until its reply and its work are within the limits. */
void node_ask_for_less(const struct node *node, struct kv_op *op);
