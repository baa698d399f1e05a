#include "server/node/requests/reads/expired_keys.h"

#include "server/node/state.h"

/* A bit in client_holder(): a read of the connection is deferred here. The bit makes the holder
 * differ from all that dispatch.c knows, so the connection's later requests wait until the
 * deferred reads have their replies. */
#define DEFERRED 0x80u

static bool is_deferred(const struct client *client)
{
    return (client_holder(client) & DEFERRED) != 0;
}

static void set_deferred(struct client *client, bool defers)
{
    client_set_holder(client,
                      (uint8_t)((client_holder(client) & ~DEFERRED) | (defers ? DEFERRED : 0)));
}

bool node_may_hit_expired_key(const struct node *node, const struct pending_list *expiring)
{
    const uint64_t expiry_ms = node->kv != NULL ? kv_next_expiry_ms(node->kv) : 0;

    return expiring->count > 0 ||
           (expiry_ms != 0 && expiry_ms <= log_clock_ms(&node->clock, node->now_ns));
}

/* The log clock that decides which keys have expired for this read. A leader uses the clock at
 * the read's arrival: the log may have a later write of the same connection, the read must be
 * served before that write is applied, and the write's entry has no earlier clock than this. A
 * follower has no such writes, and its clock from the leader is newer than the read. */
static uint64_t clock_of(const struct node *node, const struct pending_list *expiring,
                         const struct pending_request *pending)
{
    bool is_of_log = expiring == &node->pending.expiring;

    return log_clock_ms(&node->clock, is_of_log ? pending->asked_ns : node->now_ns);
}

static bool hits_expired_key(const struct node *node, const struct pending_list *expiring,
                             const struct pending_list *list, const struct pending_request *pending)
{
    struct kv_op op;

    if (pending->type != REQUEST_OP)
        return false;
    kv_op_read(pending_list_bytes(list, pending), pending->size, &op);
    return kv_op_hits_expired_key(node->kv, &op, clock_of(node, expiring, pending));
}

/* Whether it is futile to defer a read, because no entry that expires its key will be applied
 * soon. */
static bool is_in_vain(const struct node *node, const struct pending_request *pending)
{
    if (node->raft.role == RAFT_LEADER)
        return node->commits.are_stalled || !storage_room(node->storage, ENTRY_HEADER_SIZE, false);
    return node->now_ns - node_calm_since_ns(node, pending->asked_ns) >=
           node_reads_patience_ns(node);
}

void node_serve_or_defer_read(struct node *node, struct pending_list *expiring,
                              const struct pending_list *list,
                              const struct pending_request *pending)
{
    bool is_next = !is_deferred(pending->client);

    if (is_next && !hits_expired_key(node, expiring, list, pending)) {
        node_serve_read(node, list, pending);
    } else if (is_next && is_in_vain(node, pending)) {
        node_refuse_read(
            node, pending,
            node->raft.role == RAFT_LEADER
                ? "the key has expired, but nothing commits that says so: the disks of a "
                  "majority are full or not responding"
                : "the key has expired, and this node has not heard for long that the "
                  "log says so: ask another one");
    } else {
        pending_list_push(expiring, pending, pending_list_bytes(list, pending), &node->steps);
        set_deferred(pending->client, true);
    }
}

static void retry(struct node *node, struct pending_list *expiring)
{
    struct pending_list requests = *expiring;

    *expiring = (struct pending_list){ 0 };
    for (size_t i = 0; i < requests.count; i++)
        set_deferred(requests.items[i].client, false);
    for (size_t i = 0; i < requests.count; i++)
        node_serve_or_defer_read(node, expiring, &requests, &requests.items[i]);
    pending_list_release(&requests);
}

void node_retry_expired_reads(struct node *node)
{
    retry(node, &node->pending.expiring);
    retry(node, &node->reads.expiring);
}

static void watch(struct node *node, struct pending_list *expiring)
{
    if (expiring->count > 0 && is_in_vain(node, &expiring->items[0]))
        retry(node, expiring);
}

void node_watch_expired_reads(struct node *node)
{
    watch(node, &node->pending.expiring);
    watch(node, &node->reads.expiring);
}
