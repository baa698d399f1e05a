/* Routes each request of a client: to an immediate reply, to the leader (forward/), or to the
 * log or a read round (pending.c). */
#include "server/client/frozen.h"
#include "server/client/script_op.h"
#include "server/node/effects.h"
#include "server/node/state.h"

/* A leader that is being removed leads until the removal has committed, so the previous member
 * list is searched too. */
const char *node_leader_address(struct node *node)
{
    uint32_t id = node->raft.leader;
    const struct member *leader = members_find(&node->members.now, id);

    if (leader == NULL)
        leader = members_find(&node->members.before, id);
    return leader == NULL ? NULL : node_client_address(node, leader);
}

static enum client_verdict refuse_as_no_leader(struct node *node, struct client *client,
                                               const struct request *request)
{
    const struct raft *raft = &node->raft;
    struct node_counters *counters = &node->counters;

    if (raft->role == RAFT_LEADER)
        return node_refuse(client, request, REPLY_UNAVAILABLE,
                           "the leadership is being transferred: try again",
                           &counters->unavailable);
    const char *leader = node_leader_address(node);
    if (leader == NULL)
        return node_refuse(client, request, REPLY_UNAVAILABLE, node_why_no_leader(node),
                           &counters->unavailable);
    return node_refuse(client, request, REPLY_REDIRECT, leader, &counters->redirected);
}

static enum client_verdict take_read(struct node *node, struct client *client,
                                     const struct request *request)
{
    if (node->commits.are_stalled && node->raft.commit_index < node->raft.term_start_index)
        return node_refuse(client, request, REPLY_UNAVAILABLE,
                           "this leader cannot commit the first entry of its term: the disks of a "
                           "majority are full or not responding",
                           &node->counters.unavailable);

    node_add_read(node, client, request);
    return CLIENT_PENDING;
}

/* Handles another node's ReadIndex request. If that request itself completes a majority that
 * confirms this leader, the reply goes out at once. */
static enum client_verdict take_read_index(struct node *node, struct client *client,
                                           const struct request *request)
{
    uint32_t from = node_channel_from(client);
    struct raft_event event = { .type = RAFT_PEER_READS, .reader = { from, request->term } };

    if (request->term == 0 || from == node->self->id || client_outstanding(client) > 0 ||
        !node_replies_count(node, from))
        return take_read(node, client, request);
    node_step(node, &event, NULL);
    if (node->effects.read_index == 0)
        return take_read(node, client, request);
    node_reply_read_index(node, client, node->effects.read_index);
    client_reply(client, request, NULL);
    return CLIENT_REPLIED;
}

static enum client_verdict take_op(struct node *node, struct client *client,
                                   const struct request *request)
{
    const struct kv_cost no_cost = { 0 };
    struct kv_record record;
    enum reply_error error;

    if (!kv_op_is_write(&request->op))
        return take_read(node, client, request);
    record = kv_record_of(&request->op);
    node_identify(client, &record);
    if (record.type != KV_RECORD_OP || node_takes_ops(node)) {
        const enum client_verdict verdict = node_admit_write(node, client, request, &record);
        if (verdict == CLIENT_PENDING && record.type == KV_RECORD_OP)
            node_wake_after(node, &request->op);
        return verdict;
    }
    /* Before the first op, an entry must raise the feature level, and that entry needs disk
     * space too. */
    const char *full = node_why_full(node, &record, &no_cost, &error);
    return full != NULL && error == REPLY_NO_SPACE
               ? node_refuse(client, request, error, full, &node->counters.no_space)
               : CLIENT_HELD;
}

static enum client_verdict take_script(struct node *node, struct client *client,
                                       const struct request *request)
{
    struct kv_record identity = { 0 };

    node_identify(client, &identity);
    return node_take_script(node, client, request, &identity);
}

/* Reads from this node's own store, and takes no further request of the connection until the reply. */
static enum client_verdict read_alone(struct node *node, struct client *client, struct request read)
{
    read.is_for_this_node = true;
    const enum client_verdict verdict = node_on_request(node, client, &read);
    return verdict == CLIENT_PENDING ? CLIENT_ALONE : verdict;
}

/* Handles RAFTKV.FREEZE, and reads of the key that it has frozen (freeze.h). */
static enum client_verdict take_frozen(struct node *node, struct client *client,
                                       const struct request *request)
{
    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    if (!request->freezes)
        return node_read_frozen(node, client, request);
    struct request read = *request;
    read.freezes = false;
    client_thaw(client);
    return read_alone(node, client, read);
}

static enum client_verdict take_blocking(struct node *node, struct client *client,
                                         const struct request *request)
{
    const struct kv_op *op = &request->op;
    enum reply_error error;

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    const char *why = node_why_cannot_block(node, op, &error);
    if (why != NULL)
        return node_refuse(client, request, error, why,
                           error == REPLY_UNAVAILABLE ? &node->counters.unavailable
                                                      : &node->counters.busy);
    if (!kv_op_is_write(op))
        return read_alone(node, client, node_first_xread(node, request));
    node_block_client(node, client, op, request->noreply, node_block_due_ns(node, request));
    return CLIENT_ALONE;
}

/* Saves a snapshot of this node's store. Every node has its own, whatever its role. */
static enum client_verdict take_snapshot(struct node *node, struct client *client,
                                         const struct request *request)
{
    struct reply reply = { .type = REPLY_STORED };

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    if (node->kv == NULL)
        return node_refuse(client, request, REPLY_UNAVAILABLE, "there is no data to save yet",
                           &node->counters.unavailable);
    reply.version = node_snapshot_ask(node);
    if (reply.version == 0)
        return node_refuse(client, request, REPLY_BUSY, "a snapshot is under way",
                           &node->counters.busy);
    return node_reply_in_order(client, request, &reply);
}

static enum client_verdict take_version(struct node *node, struct client *client,
                                        const struct request *request)
{
    const struct reply reply = { .type = REPLY_PRODUCT, .text = RAFTKV_VERSION };

    (void)node;
    return node_reply_in_order(client, request, &reply);
}

static enum client_verdict take_status(struct node *node, struct client *client,
                                       const struct request *request)
{
    struct reply reply = { .type = REPLY_STATUS };

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    reply.text = node_status(node);
    return node_reply_in_order(client, request, &reply);
}

static enum client_verdict take_members(struct node *node, struct client *client,
                                        const struct request *request)
{
    struct reply reply = { .type = REPLY_MEMBERS, .version = node->self->id };

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    reply.text = node_members_text(node);
    return node_reply_in_order(client, request, &reply);
}

/* The handler of each type of request. */
static const struct {
    enum client_verdict (*take)(struct node *node, struct client *client,
                                const struct request *request);
    /* only the leader handles this type; other nodes forward it or name the leader */
    bool is_leaders;
} requests[] = {
    [REQUEST_OP] = { take_op, true },
    [REQUEST_INDEX] = { take_read_index, true },
    [REQUEST_SCRIPT] = { take_script, true },
    [REQUEST_SCRIPTS] = { node_take_scripts, false },
    [REQUEST_WAIT] = { take_blocking, false },
    [REQUEST_STATUS] = { take_status, false },
    [REQUEST_VERSION] = { take_version, false },
    [REQUEST_SNAPSHOT] = { take_snapshot, false },
    [REQUEST_MEMBERS] = { take_members, false },
    [REQUEST_MEMBER_ADD] = { node_take_change, true },
    [REQUEST_MEMBER_PROMOTE] = { node_take_change, true },
    [REQUEST_MEMBER_REMOVE] = { node_take_change, true },
    [REQUEST_MEMBER_REPLACE] = { node_take_change, true },
    [REQUEST_TRANSFER] = { node_take_transfer, true },
    [REQUEST_SNAPSHOT_SAVE] = { node_take_backup, false },
};

/* Makes `holder` the owner of the connection's pending requests. Returns false if another module
 * still has some. */
static bool may_hold(struct client *client, enum node_holder holder)
{
    if (client_outstanding(client) > 0 && client_holder(client) != holder)
        return false;
    client_set_holder(client, (uint8_t)holder);
    return true;
}

/* Handles a request on a node that is not the leader. A RESP client is served all the same; a
 * client of the text protocol is redirected to the leader. */
static enum client_verdict take_as_follower(struct node *node, struct client *client,
                                            const struct request *request)
{
    if (client_is_forwarded(client))
        return CLIENT_HELD; /* the channel ends soon, and its sender retries with the next leader */
    if (script_is_kill(request))
        return client_outstanding(client) == 0 ? node_forward_kill(node, client, request)
                                               : CLIENT_LATER;
    if (request->type == REQUEST_SCRIPT)
        return may_hold(client, HOLDER_LEADER_SCRIPTS) ? node_forward_request(node, client, request)
                                                       : CLIENT_LATER;
    if ((!node_serves(node, client) && !request->is_for_this_node) ||
        request->type != REQUEST_OP) /* operators must connect to the leader */
        return refuse_as_no_leader(node, client, request);
    bool follows_one = client_outstanding(client) > 0 && client_holder(client) == HOLDER_LEADER;
    bool is_for_leader = kv_op_is_write(&request->op) ||
                         (!request->is_for_this_node &&
                          (follows_one || node->kv == NULL || node_reads_are_late(node)));
    if (!may_hold(client, is_for_leader ? HOLDER_LEADER : HOLDER_STORE))
        return CLIENT_LATER;
    return is_for_leader ? node_forward_request(node, client, request)
                         : node_read_here(node, client, request);
}

/* Whether the error BUSY may reach a client of the text protocol untranslated. A node of release
 * 0.2.0 would turn it into ERR_TOO_LARGE, and does not say which protocol its client speaks. So its
 * Redis clients get TRYAGAIN for those writes that both protocols have. */
static bool needs_text_error(const struct node *node, const struct client *client,
                             const struct request *request)
{
    if (!client_is_forwarded(client))
        return !client_speaks_resp(client);
    return node_channel_is_old(node, client) && request->type == REQUEST_OP &&
           kv_record_type_of(&request->op) != KV_RECORD_OP;
}

/* Holds a request while there is a long script, or refuses it with BUSY. A write without a reply is
 * never refused, since its client would not learn of that. */
static enum client_verdict hold_for_script(struct node *node, struct client *client,
                                           const struct request *request)
{
    if (!node_script_refuses_writes(node))
        return request->type == REQUEST_SCRIPT ? CLIENT_QUEUED : CLIENT_HELD;
    if (request->noreply || request->may_be_held)
        return CLIENT_HELD;
    if (needs_text_error(node, client, request))
        return node_refuse(client, request, REPLY_BUSY, &SCRIPT_BUSY[sizeof "BUSY"],
                           &node->counters.busy);
    return node_refuse_as_busy(node, client, request);
}

static enum client_verdict route(struct node *node, struct client *client,
                                 const struct request *request)
{
    struct request resolved;
    bool leads = node->raft.role == RAFT_LEADER && node->raft.transfer_to == RAFT_NODE_NONE;

    if (request->freezes || request->is_frozen)
        return take_frozen(node, client, request);
    if (leads && requests[request->type].is_leaders && request->type != REQUEST_INDEX &&
        node_awaits_users(node))
        return CLIENT_HELD;
    if (leads && node->long_script.requests.count > 0 && node_is_held_by_script(request))
        return hold_for_script(node, client, request);
    if (client_is_forwarded(client) && request->type != REQUEST_INDEX &&
        !node_acl_is_current(node, request->acl_hash))
        return node_reply_error(client, request, node_acl_changed_error);
    if (request->type == REQUEST_SCRIPT &&
        !node_cache_scripts(node, client, &request->op,
                            client_is_forwarded(client) ? node_channel_from(client)
                                                        : RAFT_NODE_NONE))
        return CLIENT_HELD;
    if (request->type == REQUEST_SCRIPT && !client_is_forwarded(client)) {
        const char *error = node_resolve_scripts(node, request, &resolved);
        if (error != NULL)
            return node_reply_error(client, request, error);
        request = &resolved;
    }
    if (node_multi_needs_overlay(node, client, request)) {
        resolved = *request;
        resolved.type = REQUEST_SCRIPT;
        request = &resolved;
    }
    if (requests[request->type].is_leaders) {
        if (!leads)
            return take_as_follower(node, client, request);
        if (!may_hold(client, request->type == REQUEST_SCRIPT ? HOLDER_SCRIPTS : HOLDER_LOG))
            /* the connection has requests from before this node became the leader */
            return CLIENT_LATER;
    }
    return requests[request->type].take(node, client, request);
}

enum client_verdict node_on_request(void *context, struct client *client,
                                    const struct request *request)
{
    struct node *node = context;
    const enum client_verdict verdict = route(node, client, request);

    if ((verdict == CLIENT_HELD || verdict == CLIENT_LATER) && client_is_forwarded(client) &&
        node_script_refuses_writes(node) && !script_is_kill(request))
        node_channel_is_stuck(client);
    return verdict;
}
