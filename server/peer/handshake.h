/* Decides in the handshake whether two nodes may be linked, and explains refusals. Pure functions;
 * meet.c has the exchange of messages.
 *
 *     the node that dials                 the node that is dialled
 *        | --- connects, hello --------------> |   checks it; if wrong: refusal, close
 *        | <-- hello ------------------------- |   up
 *        |     checks it; if wrong: refusal,   |
 *        |                           close     |
 *     up | --- messages, alive --------------> |
 *
 * The dialling side must speak first, so a port scan learns nothing. A refused node is told the
 * reason, so that it appears in the log of the node that needs fixing.
 *
 * If both hellos say that their node has a cluster key (PEER_FEATURE_TLS), TLS begins after them on
 * the same connection, and both hellos are said again inside. Only those count, since anyone may
 * have said or changed the first ones. So nodes with a key and nodes without one
 * can be in one cluster, until peers_set_tls() ends that. */
#pragma once

#include "server/peer/frame.h"
#include "server/peer/peer.h"

#define HANDSHAKE_TEXT_MAX 320

/* Checks a `hello` (a whole FRAME_HELLO): whether its sender belongs to our cluster and wants this
 * node. `servers` is our handshake_servers(). `dialled` is the node that we dialled; RAFT_NODE_NONE
 * if it has dialled us, or we have dialled an unknown node. Does not check whether the sender is a
 * member or has a rival. */
enum frame_reason handshake_judge(const struct peers_options *options, uint32_t servers,
                                  const struct frame *hello, uint32_t dialled);

/* The reason why we refuse the other node, as a sentence with what was found and what was
 * expected. */
void handshake_explain(enum frame_reason reason, const struct peers_options *options,
                       const struct frame *hello, char text[static HANDSHAKE_TEXT_MAX]);
/* The reason why the other node refuses us, from its FRAME_REFUSAL. */
void handshake_explain_refusal(const struct peers_options *options, const struct frame *refusal,
                               char text[static HANDSHAKE_TEXT_MAX]);

/* A checksum over the ids of all members (`members` and this node) in any order: equal lists have
 * equal checksums. 0 if this node has a seed and no other members, since it does not belong to a
 * cluster yet. The checksum is compared only if neither node knows its cluster's id: nodes that
 * start with two different lists would create two clusters. */
uint32_t handshake_servers(const struct peers_options *options, const struct peers_member *members,
                           int count);
bool handshake_knows_cluster(const uint8_t cluster_id[static FRAME_CLUSTER_ID_SIZE]);

/* Whether the sender's release is too old to work with this one, or with what the cluster uses by
 * now. */
bool handshake_is_too_old(const struct peers_options *options, const struct frame_hello *hello);

struct frame_hello handshake_hello(const struct peers_options *options, uint32_t servers,
                                   uint64_t boot);
struct frame_refusal handshake_refusal(const struct peers_options *options,
                                       enum frame_reason reason);
