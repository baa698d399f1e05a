/* PUBSUB NUMSUB counts the subscribers on all nodes, since applications use that count to know
 * how many responses a message will get.
 *
 * This node asks the connected nodes for their counts, and holds the client's request until they
 * have replied. Only one such request is in flight at a time, so that a node that hangs never
 * has more than one to read. A node is left out if it does not reply within NUMSUB_MS_MAX, or
 * runs the previous release. */
#pragma once

#include "server/client/client.h"
#include "server/peer/numsub.h"

#define NUMSUB_MS_MAX 500

struct node_numsub {
    uint64_t number;  /* the number of the last request to the other nodes */
    uint64_t request; /* the client's request for which the nodes are counting; 0: none */
    uint64_t asked_ns;
    uint32_t count; /* how many Pub/Sub channels are counted */
    uint32_t *subscribers;
};

/* Adds the other nodes' subscribers to the counts: clients_owner.add_subscriber_counts. Returns
 * false while their replies are awaited; the client's request is then offered again. */
bool node_count_subscribers(void *context, struct subscriber_counts *numsub);
void node_on_numsub(void *context, uint32_t from, const struct peer_numsub *message);
void node_numsub_release(struct node_numsub *numsub);
