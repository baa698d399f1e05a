#include "server/peer/handshake.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"

_Static_assert(FRAME_CLUSTER_ID_SIZE == PEERS_CLUSTER_ID_SIZE, "a hello carries it whole");

static int by_id(const void *left, const void *right)
{
    const uint32_t *a = left, *b = right;
    return (*a > *b) - (*a < *b);
}

uint32_t handshake_servers(const struct peers_options *options, const struct peers_member *members,
                           int count)
{
    uint32_t ids[RAFT_PEERS_MAX + 1] = { options->id };
    uint32_t sum = 0;

    assert(count >= 0 && count <= RAFT_PEERS_MAX);
    if (count == 0 && options->seed.port != 0)
        return 0;
    for (int i = 0; i < count; i++)
        ids[i + 1] = members[i].id;
    qsort(ids, (size_t)count + 1, sizeof ids[0], by_id);
    for (int i = 0; i <= count; i++) {
        uint8_t bytes[4];
        store_u32(bytes, ids[i]);
        sum = crc32c(sum, bytes, sizeof bytes);
    }
    return sum;
}

bool handshake_knows_cluster(const uint8_t cluster_id[static FRAME_CLUSTER_ID_SIZE])
{
    static const uint8_t unknown[FRAME_CLUSTER_ID_SIZE];
    return memcmp(cluster_id, unknown, sizeof unknown) != 0;
}

/* By what both nodes know: the clusters' ids, or before there are any, the lists of servers. */
static enum frame_reason judge_cluster(const struct peers_options *options, uint32_t servers,
                                       const struct frame_hello *hello)
{
    bool we_know = handshake_knows_cluster(options->cluster_id);
    bool it_knows = handshake_knows_cluster(hello->cluster_id);

    if (we_know && it_knows &&
        memcmp(options->cluster_id, hello->cluster_id, FRAME_CLUSTER_ID_SIZE) != 0)
        return FRAME_OTHER_CLUSTER;
    if (!we_know && !it_knows && servers != 0 && hello->servers != 0 && servers != hello->servers)
        return FRAME_WRONG_SERVERS;
    return FRAME_ACCEPTED;
}

bool handshake_is_too_old(const struct peers_options *options, const struct frame_hello *hello)
{
    const uint64_t needed = options->refuses_older ? FRAME_FEATURES : PEER_FEATURES_0_2;

    return hello->protocol_min <= FRAME_PROTOCOL_MAX && hello->protocol_max >= FRAME_PROTOCOL_MIN &&
           (hello->features & needed) != needed;
}

/* The protocol version comes first: with an unknown one, all other fields may mean something
 * else. */
enum frame_reason handshake_judge(const struct peers_options *options, uint32_t servers,
                                  const struct frame *hello, uint32_t dialled)
{
    const struct frame_hello *body = &hello->hello;

    assert(hello->type == FRAME_HELLO);
    if (body->protocol_min > FRAME_PROTOCOL_MAX || body->protocol_max < FRAME_PROTOCOL_MIN ||
        handshake_is_too_old(options, body))
        return FRAME_WRONG_PROTOCOL;
    if (hello->group != FRAME_GROUP)
        return FRAME_WRONG_GROUP;
    if (strcmp(body->cluster, options->cluster) != 0)
        return FRAME_WRONG_CLUSTER;
    if (hello->from == options->id)
        return FRAME_SAME_ID;
    if (hello->from == RAFT_NODE_NONE)
        return FRAME_UNKNOWN_NODE;
    if ((hello->to != options->id && hello->to != RAFT_NODE_NONE) ||
        (dialled != RAFT_NODE_NONE && hello->from != dialled))
        return FRAME_WRONG_NODE;
    return judge_cluster(options, servers, body);
}

static const char another_cluster[] =
    "two different clusters have the same name: one was started or restored separately, or a data "
    "directory is in the wrong place";

/* Two nodes that do not link. The sentences call the other one `it`, whichever of them refuses. */
struct unauthenticated {
    const char *cluster; /* the other node's */
    uint16_t protocol_min, protocol_max;
    uint32_t refused;     /* the refused node, */
    uint64_t incarnation; /* and the data directory of that node */
};

/* Sentences that are the same on both sides. False: this reason has none. */
static bool explain(enum frame_reason reason, const struct peers_options *options,
                    const struct unauthenticated *other, char *text, size_t size)
{
    switch (reason) {
    case FRAME_WRONG_CLUSTER:
        snprintf(text, size, "it belongs to cluster '%s', this node to '%s'", other->cluster,
                 options->cluster);
        return true;
    case FRAME_WRONG_PROTOCOL:
        snprintf(text, size, "it speaks protocol versions %u to %u, this node %d to %d",
                 (unsigned)other->protocol_min, (unsigned)other->protocol_max, FRAME_PROTOCOL_MIN,
                 FRAME_PROTOCOL_MAX);
        return true;
    case FRAME_SAME_ID:
        snprintf(text, size,
                 "it has the id %" PRIu32
                 " of this node: two nodes run with the same id, or a node connects to its own "
                 "address",
                 options->id);
        return true;
    case FRAME_UNKNOWN_NODE:
        snprintf(text, size,
                 "node %" PRIu32 " is not a member: add it with: member add %" PRIu32
                 " HOST CLIENTPORT LOGPORT",
                 other->refused, other->refused);
        return true;
    case FRAME_CROSSED:
        snprintf(text, size, "both nodes have connected at once: the other connection is kept");
        return true;
    case FRAME_RIVAL:
        snprintf(text, size,
                 "another process runs as node %" PRIu32
                 ", with other data or a copy of it: stop one of them. To keep this one, restart "
                 "it when the other has ended",
                 other->refused);
        return true;
    case FRAME_WRONG_SERVERS:
        snprintf(text, size, "it has another list of servers: the ids in both files must match");
        return true;
    case FRAME_OTHER_CLUSTER:
        snprintf(text, size, "%s", another_cluster);
        return true;
    case FRAME_REMOVED_NODE:
        snprintf(text, size,
                 "node %" PRIu32
                 " was removed from the cluster; ids are never reused: to come back, it needs a "
                 "new id and an empty data directory",
                 other->refused);
        return true;
    case FRAME_OTHER_DIRECTORY:
        snprintf(text, size,
                 "node %" PRIu32 " is known with another data directory than %016" PRIx64
                 ": the votes and entries that it acknowledged are not in this one. Restore the "
                 "old directory, or let the node begin anew: member replace %" PRIu32 " %" PRIu32
                 " HOST CLIENTPORT LOGPORT",
                 other->refused, other->incarnation, other->refused, other->refused);
        return true;
    case FRAME_NEEDS_TLS:
        snprintf(text, size,
                 "node %" PRIu32
                 " has no cluster key, and the other one wants it (PeerTls): give it the "
                 "ClusterKeyFile of the others",
                 other->refused);
        return true;
    default:
        return false;
    }
}

void handshake_explain(enum frame_reason reason, const struct peers_options *options,
                       const struct frame *hello, char text[static HANDSHAKE_TEXT_MAX])
{
    const struct frame_hello *body = &hello->hello;
    const struct unauthenticated other = { body->cluster, body->protocol_min, body->protocol_max,
                                           hello->from, body->incarnation };
    size_t size = HANDSHAKE_TEXT_MAX;

    assert(reason > FRAME_ACCEPTED);
    assert(reason < FRAME_REASON_END);
    const bool is_too_old = reason == FRAME_WRONG_PROTOCOL && handshake_is_too_old(options, body);
    if (is_too_old && (body->features & PEER_FEATURES_0_2) == PEER_FEATURES_0_2)
        snprintf(text, size,
                 "its version is too old: the cluster has a feature level that it does not know. "
                 "Start node %" PRIu32 " with the version of the others",
                 hello->from);
    else if (is_too_old)
        snprintf(text, size,
                 "its version is too old for this one: upgrade it to 0.2.0 first, "
                 "or stop all nodes and start them with this version");
    else if (reason == FRAME_WRONG_GROUP)
        snprintf(text, size, "it belongs to Raft group %" PRIu32 ", this node knows only group %d",
                 hello->group, FRAME_GROUP);
    else if (reason == FRAME_WRONG_NODE)
        snprintf(text, size,
                 "it is node %" PRIu32 " and expects node %" PRIu32
                 " here, but this is node %" PRIu32 ": compare the lists of servers",
                 hello->from, hello->to, options->id);
    else
        (void)explain(reason, options, &other, text, size);
}

void handshake_explain_refusal(const struct peers_options *options, const struct frame *refusal,
                               char text[static HANDSHAKE_TEXT_MAX])
{
    const struct frame_refusal *body = &refusal->refusal;
    const struct unauthenticated other = { body->cluster, body->protocol_min, body->protocol_max,
                                           options->id, options->incarnation };
    size_t used = (size_t)snprintf(text, HANDSHAKE_TEXT_MAX, "it refuses this node: ");
    size_t size = HANDSHAKE_TEXT_MAX - used;

    assert(refusal->type == FRAME_REFUSAL);
    if (body->reason == FRAME_WRONG_GROUP)
        snprintf(text + used, size, "it does not know Raft group %d", FRAME_GROUP);
    else if (body->reason == FRAME_WRONG_NODE)
        snprintf(text + used, size,
                 "it is node %" PRIu32 ", not the expected one: compare the lists of servers",
                 refusal->from);
    else if (!explain((enum frame_reason)body->reason, options, &other, text + used, size))
        snprintf(text + used, size, "its reason is unknown to this program (%u)",
                 (unsigned)body->reason);
}

struct frame_hello handshake_hello(const struct peers_options *options, uint32_t servers,
                                   uint64_t boot)
{
    struct frame_hello hello = {
        .protocol_min = FRAME_PROTOCOL_MIN,
        .protocol_max = FRAME_PROTOCOL_MAX,
        .servers = servers,
        .features = FRAME_FEATURES | (options->tls != NULL ? PEER_FEATURE_TLS : 0),
        .incarnation = options->incarnation,
        .boot = boot,
    };
    memcpy(hello.cluster_id, options->cluster_id, sizeof hello.cluster_id);
    snprintf(hello.cluster, sizeof hello.cluster, "%s", options->cluster);
    return hello;
}

struct frame_refusal handshake_refusal(const struct peers_options *options,
                                       enum frame_reason reason)
{
    struct frame_refusal refusal = {
        .reason = (uint16_t)reason,
        .protocol_min = FRAME_PROTOCOL_MIN,
        .protocol_max = FRAME_PROTOCOL_MAX,
    };
    snprintf(refusal.cluster, sizeof refusal.cluster, "%s", options->cluster);
    return refusal;
}
