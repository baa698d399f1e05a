/* PUBSUB NUMSUB counts the subscribers of all nodes, since programs wait for as many answers to a
 * message as it says.
 *
 * The node asks the others that are connected, and the client's request is held until they have
 * answered. One question is under way at a time, so that a node that hangs never has more than one
 * to read. Nodes do not count if they have not answered within NUMSUB_MS_MAX, or run the previous
 * release. */
#pragma once

#include "server/client/client.h"
#include "server/peer/numsub.h"

#define NUMSUB_MS_MAX 500

struct node_numsub {
    uint64_t number;  /* of the last question */
    uint64_t request; /* the client's request that it is for; 0: none is under way */
    uint64_t asked_ns;
    uint32_t count; /* channels */
    uint32_t *subscribers;
};

bool node_count_subscribers(void *context,
                            struct subscriber_counts *numsub); /* struct clients_owner */
void node_on_numsub(void *context, uint32_t from, const struct peer_numsub *message);
void node_numsub_release(struct node_numsub *numsub);
