#include "server/node/requests/reads/expired_keys.h"

#include "server/node/state.h"

/* A bit in client_holder(): a read of the connection waits here. dispatch.c does not know this
 * holder, so it takes no more requests until all are answered. */
#define WAITS 0x80u

static bool waits(const struct client *client)
{
    return (client_holder(client) & WAITS) != 0;
}

static void set_waits(struct client *client, bool waits)
{
    client_set_holder(client, (uint8_t)((client_holder(client) & ~WAITS) | (waits ? WAITS : 0)));
}

bool node_may_meet_ended(const struct node *node, const struct op_list *ended)
{
    struct kv_stats stats = { 0 };

    if (node->kv != NULL)
        kv_stats(node->kv, &stats);
    return ended->count > 0 || (stats.next_expiry_ms != 0 &&
                                stats.next_expiry_ms <= log_clock_ms(&node->clock, node->now_ns));
}

/* The clock by which keys have expired for this read. On a leader, it is the clock when the read
 * arrived: the log may have a later write of the same connection, the read must be answered before
 * that is applied, and the entry of the write has no earlier clock than this. On a follower there
 * are no such writes, and the clock from the leader is newer than the read. */
static uint64_t clock_of(const struct node *node, const struct op_list *ended, const struct op *op)
{
    bool is_of_log = ended == &node->waiting.ended;

    return log_clock_ms(&node->clock, is_of_log ? op->asked_ns : node->now_ns);
}

static bool meets_ended(const struct node *node, const struct op_list *ended,
                        const struct op_list *list, const struct op *op)
{
    struct kv_call call;

    if (op->type != REQUEST_CALL)
        return false;
    kv_call_read(op_list_asked(list, op), op->asked_size, &call);
    return kv_call_meets_ended(node->kv, &call, clock_of(node, ended, op));
}

/* Whether no entry will come soon that lets the key expire. */
static bool is_in_vain(const struct node *node, const struct op *op)
{
    if (node->raft.role == RAFT_LEADER)
        return node->commits.are_stalled || !storage_room(node->storage, ENTRY_HEADER_SIZE, false);
    return node->now_ns - node_calm_since_ns(node, op->asked_ns) >= node_reads_patience_ns(node);
}

void node_take_read(struct node *node, struct op_list *ended, const struct op_list *list,
                    const struct op *op)
{
    bool is_next = !waits(op->client);

    if (is_next && !meets_ended(node, ended, list, op)) {
        node_answer_read(node, list, op);
    } else if (is_next && is_in_vain(node, op)) {
        node_refuse_read(
            node, op,
            node->raft.role == RAFT_LEADER
                ? "the key has expired, but nothing commits that says so: the disks of a "
                  "majority are full or not responding"
                : "the key has expired, and this node has not heard for long that the "
                  "log says so: ask another one");
    } else {
        op_list_push(ended, op, op_list_asked(list, op));
        set_waits(op->client, true);
    }
}

static void retry(struct node *node, struct op_list *ended)
{
    struct op_list ops = *ended;

    *ended = (struct op_list){ 0 };
    for (size_t i = 0; i < ops.count; i++)
        set_waits(ops.ops[i].client, false);
    for (size_t i = 0; i < ops.count; i++)
        node_take_read(node, ended, &ops, &ops.ops[i]);
    op_list_release(&ops);
}

void node_retry_ended(struct node *node)
{
    retry(node, &node->waiting.ended);
    retry(node, &node->reads.ended);
}

static void watch(struct node *node, struct op_list *ended)
{
    if (ended->count > 0 && is_in_vain(node, &ended->ops[0]))
        retry(node, ended);
}

void node_watch_ended(struct node *node)
{
    watch(node, &node->waiting.ended);
    watch(node, &node->reads.ended);
}
