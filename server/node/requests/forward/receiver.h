/* The leader's end of the forward channels, in which other nodes send their clients' requests
 * (sender.h). Each channel is a client connection like any other, except for its transport. If
 * the sender is the leader itself, the bytes stay in the process.
 *
 * A channel belongs to the term in which it was opened. Its requests are not taken in a later
 * term, even if the same node leads again, since the sender decides their outcome by the terms
 * in the log (in_doubt.h). A leader that steps down replies to no request whose outcome it does
 * not know. It ends the channel, and reports how many requests it had taken.
 *
 * If only the link was lost, the sender asks the leader to close the channel. The leader drops
 * the requests that it has received but not taken, lets the taken ones enter the log, and
 * reports its last log index: `position` in the last frame of replies. No request of that
 * channel can follow, since a channel opens only with a higher number than all before.
 *
 * Replies leave in the order of the requests, so BUSY (long_script.h) cannot overtake the reply of
 * the long script, or a write that may not be refused. The leader takes no more requests from a
 * channel that is *stuck* in that way, and says so ahead of the missing replies. The sender knows
 * which requests are of other connections, and refuses those itself. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "kv/kv.h"
#include "raft/raft.h"
#include "server/peer/channel.h"

struct node;
struct client;

/* The most forward channels at a leader: three open ones from each node, and as many that are
 * closing. */
#define NODE_CHANNELS_MAX (6 * (RAFT_PEERS_MAX + 1))

struct node_channel {
    struct node *node;
    /* the socketless client through which the channel's requests are executed; NULL: the channel
     * has ended */
    struct client *client;
    uint32_t from;
    /* the forwarding node's number for the channel, and the identity that its requests get in the
     * log */
    uint64_t number, identity;
    uint64_t term;              /* the term in which the channel was opened */
    uint64_t received, replied; /* bytes of requests received, and of replies sent */
    /* the number of the turn's batch (pending.h) when the channel ended */
    uint64_t batch;
    bool is_cut; /* the link is lost, so replies are dropped */
    /* the channel's next request waits for a long script to end, and holds up the requests after
     * it */
    bool is_stuck;
    /* the forwarding node has asked for the leader's last log index, and waits for the reply */
    bool is_asked;
};

/* Whether requests can be forwarded to `peer` now. `peer` may be this node. */
bool node_takes_channels(const struct node *node, uint32_t peer);
/* The number of bytes that can be sent to `peer` now. */
size_t node_channel_room(const struct node *node, uint32_t peer);
void node_send_channel(struct node *node, uint32_t peer, const struct peer_channel *piece);
/* Returns the node that forwards requests through `client`, which must be a forward channel. */
uint32_t node_channel_from(const struct client *client);
/* Whether the sender of this forward channel runs the previous release. */
bool node_channel_is_old(const struct node *node, const struct client *client);
/* Notes that the channel's current request must wait for a long script to end, instead of getting
 * BUSY. It holds up the channel's later requests. */
void node_channel_is_stuck(const struct client *client);
/* If `client` is a forward channel, gives the record the identity of its current request
 * (in_doubt.h). */
void node_identify(const struct client *client, struct kv_record *record);
/* Whether this node, having stepped down, may leave the client's requests without replies: the
 * node that forwards them learns their outcome from the log. */
bool node_channel_has_log(const struct node *node, const struct client *client);
void node_on_channel(void *context, uint32_t from, const struct peer_channel *piece);
/* Retries the replies for which a link had no space, and ends stuck channels. Call it once a turn. */
void node_retry_channels(struct node *node);
/* Reports the last log index to senders that have closed a channel. Call it once a turn, after
 * the batch was proposed. */
void node_report_last_entries(struct node *node);
/* Ends all channels, because this node is no longer the leader. Requests that were already taken
 * still get their replies. */
void node_end_channels(struct node *node);
/* Ends the forward channels from `peer`, because the link to it is lost. */
void node_channels_lost(struct node *node, uint32_t peer);
