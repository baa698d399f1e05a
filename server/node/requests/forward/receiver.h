/* The leader's end of the streams in which other nodes forward their clients' requests (sender.h).
 * Each stream is a client connection like any other, except for its transport. If the forwarding
 * node is the leader itself, the bytes stay in the process.
 *
 * A stream belongs to the term in which it was opened. In a later term its requests are not taken,
 * even if the same node leads again, since the other node goes by the term of the log (in_doubt.h).
 * A leader that steps down answers nothing whose outcome it does not know. It ends the stream, and
 * says how many requests it had taken.
 *
 * If only the link was lost, the other node asks for the end of its stream. The leader then drops
 * what it has received and not taken, lets all that it had taken enter the log, and names the last
 * entry: `position` in the last frame of answers. Nothing of the stream can follow, since a stream
 * begins only with a higher number than all before. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "kv/op/record.h"
#include "raft/raft.h"
#include "server/peer/channel.h"

struct node;
struct client;

/* Three streams from each node, and as many that are ending. */
#define NODE_CHANNELS_MAX (6 * (RAFT_PEERS_MAX + 1))

struct node_channel {
    struct node *node;
    struct client *client; /* NULL: it has ended */
    uint32_t from;
    uint64_t number, identity;  /* identity: peers_channel_identity() */
    uint64_t term;              /* in which it was opened */
    uint64_t received, replied; /* bytes */
    uint64_t batch;             /* when it ended: the number of the turn's batch (pending.h) */
    bool is_cut;                /* the link is lost, and answers are dropped */
    bool is_asked;              /* the other node asks for the last entry */
};

/* Whether requests can be sent to `peer`, which may be this node. */
bool node_takes_channels(const struct node *node, uint32_t peer);
/* The number of bytes that can be sent to `peer` now. */
size_t node_channel_room(const struct node *node, uint32_t peer);
void node_send_channel(struct node *node, uint32_t peer, const struct peer_channel *piece);
/* The node whose requests come through this client, which must be a stream. */
uint32_t node_channel_from(const struct client *client);
/* Gives the client's current request its identity in the log (in_doubt.h), if it is a stream. */
void node_identify(const struct client *client, struct kv_record *record);
/* Whether this node may leave the client's requests unanswered when it steps down, since the node
 * that forwards them learns their outcome from the log. */
bool node_channel_has_log(const struct node *node, const struct client *client);
void node_on_channel(void *context, uint32_t from, const struct peer_channel *piece);
/* Call it once a turn. Tries again to send answers for which there was no room. */
void node_retry_channels(struct node *node);
/* Call it once a turn, after the batch was proposed. Names the last entry to nodes that ask. */
void node_report_last_entries(struct node *node);
/* Ends all streams, because this node no longer leads. Requests that it has taken are still
 * answered. */
void node_end_channels(struct node *node);
/* Call it when the link to `peer` is lost. */
void node_channels_lost(struct node *node, uint32_t peer);
