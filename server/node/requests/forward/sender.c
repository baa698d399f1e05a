#include "server/node/requests/forward/sender.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "server/base/deadline.h"
#include "server/client/forward_codec.h"
#include "server/client/script_op.h"
#include "server/node/state.h"

/* While a forward queue exceeds these limits, new requests are held at their connections. */
#define QUEUE_BYTES_MAX (8u << 20)
#define QUEUE_REQUESTS_MAX 65536u
/* Requests wait this many election timeouts for a leader. The first two elections may fail, for
 * example by a split vote. */
#define FORWARD_ELECTIONS 3
/* A script is not sent again after this many leaders were lost while running it: the script may
 * be what has killed them. */
#define FORWARD_LOSSES_MAX 2

/* -- Pending requests -------------------------------------------------------------------------- */

/* Appends an encoded request to the queue's bytes, and returns its size. */
static uint32_t put(struct node *node, struct forward_queue *queue, const struct request *request)
{
    const struct forward_codec_request made = forward_codec_make_request(request);

    buffer_must_reserve(&queue->requests, made.size);
    forward_codec_encode_request(&made, buffer_end(&queue->requests), &node->steps);
    buffer_added(&queue->requests, made.size);
    return (uint32_t)made.size;
}

static void push(struct node *node, struct forward_queue *queue, struct client *client,
                 const struct request *request)
{
    const struct node_forwarded forwarded = {
        .client = client,
        .asked_ns = node->now_ns,
        .size = put(node, queue, request),
        .kind = node_kind_of(request),
        .is_write = (request->type == REQUEST_SCRIPT && !script_is_kill(request)) ||
                    (request->type == REQUEST_OP && kv_op_is_write(&request->op)),
        .noreply = request->noreply,
    };

    forward_queue_push(queue, &forwarded);
}

static struct node_forwarded pop(struct node *node, struct forward_queue *queue)
{
    const struct node_forwarded first = forward_queue_pop(queue);

    node_time_request(node, first.kind, first.asked_ns);
    return first;
}

static void give_up(struct node *node, struct forward_queue *queue, const char *why)
{
    const struct reply refusal = { .type = REPLY_ERROR, .error = REPLY_UNAVAILABLE, .text = why };

    while (!forward_queue_is_empty(queue)) {
        const struct node_forwarded first = pop(node, queue);
        if (first.client == NULL) {
            node_on_read_index_refused(node, why);
            continue;
        }
        node->counters.unavailable++;
        client_expect_refusals(first.client);
        client_complete(first.client, first.noreply, &refusal);
    }
}

/* -- Channels ---------------------------------------------------------------------------------- */

/* Counts the loss of a busy leader against the first script of the queue. The leader runs
 * scripts in order, so only that script can have been running. */
static void count_loss(struct node *node, struct forward_queue *queue)
{
    struct node_forwarded *first = forward_queue_at(queue, queue->first);
    const struct node_known *known = node_known(node, queue->leader);
    const uint64_t busy_ns = known != NULL ? known->busy_ns : node->busy_ns;

    if (busy_ns > first->asked_ns && busy_ns > queue->in_doubt_ns &&
        first->losses < FORWARD_LOSSES_MAX)
        first->losses++;
}

/* Closes the queue's channel at this end. The leader may have taken the requests below `taken`,
 * so those are in doubt. ReadIndex requests have no effect, and are sent again. */
static void close_channel(struct node *node, struct forward_queue *queue, uint64_t taken)
{
    if (queue == &node->forward.queues[QUEUE_SCRIPTS] && queue->first < taken)
        count_loss(node, queue);
    queue->is_open = queue->is_asked = queue->is_busy = false;
    queue->sent = queue->partial_bytes = 0;
    buffer_take(&queue->replies, queue->replies.size);
    while (queue->first < taken && forward_queue_at(queue, queue->first)->client == NULL) {
        (void)pop(node, queue);
        node_on_read_index_lost(node);
    }
    queue->in_doubt = taken;
    queue->in_doubt_ns = node->now_ns;
    queue->doubt_ms = NODE_DOUBT_MS;
    node_settle_queue(node, queue);
}

/* Closes a channel without the leader's report: every request that was sent completely is in
 * doubt. */
static void lose_channel(struct node *node, struct forward_queue *queue)
{
    if (queue->is_open)
        close_channel(node, queue, forward_queue_sent(queue));
}

void node_forward_lost(struct node *node, uint32_t peer)
{
    for (int i = 0; i < QUEUE_COUNT; i++) {
        struct forward_queue *queue = &node->forward.queues[i];
        if (queue->leader != peer)
            continue;
        lose_channel(node, queue);
        queue->is_asked = false;
    }
}

/* Handles a channel that the leader has closed after `taken` requests. The leader has replied to
 * those, unless the link had no space or the outcome is unknown. It has not touched the later
 * requests. */
static void end_channel(struct node *node, struct forward_queue *queue, uint64_t taken)
{
    uint64_t end = queue->base + taken < queue->last ? queue->base + taken : queue->last;

    close_channel(node, queue, end);
    queue->next_ns = node->now_ns + node->config->heartbeat_ms * NODE_NS_PER_MS;
}

static void open_channel(struct node *node, struct forward_queue *queue)
{
    struct node_forward *forward = &node->forward;

    queue->is_open = true;
    queue->number = ++forward->last_number;
    queue->leader = node->raft.leader;
    queue->term = node->raft.term;
    queue->identity = peers_channel_identity(node->peers, queue->leader, queue->number);
    queue->base = queue->seen = queue->in_snapshot = queue->first;
    queue->left_ns = queue->next_ns = 0;
    queue->asked = queue->replied = 0;
    queue->until = 0;
}

/* Sends as many queued bytes as the link takes. If this node is the leader, the channel may
 * close during the loop. */
static void send_some(struct node *node, struct forward_queue *queue)
{
    while (queue->is_open && !queue->is_busy && queue->sent < queue->requests.size) {
        size_t left = queue->requests.size - queue->sent;
        size_t room = node_channel_room(node, queue->leader);
        if (left > room)
            left = room;
        if (left > PEER_CHANNEL_BYTES_MAX)
            left = PEER_CHANNEL_BYTES_MAX;
        if (left == 0)
            return;
        const struct peer_channel piece = {
            .number = queue->number,
            .position = queue->asked,
            .term = queue->term,
            .size = (uint32_t)left,
            .bytes = buffer_front(&queue->requests) + queue->sent,
        };
        queue->asked += left;
        queue->sent += left;
        node_send_channel(node, queue->leader, &piece);
    }
}

/* Whether to abandon the channel to a former leader. A leader that steps down reports at once
 * which requests it has taken. A leader that hangs or is cut off does not, but the log soon
 * shows the same. */
static bool has_left(const struct node *node, struct forward_queue *queue)
{
    uint64_t patience_ns = node->config->heartbeat_ms * NODE_NS_PER_MS;

    if (node->raft.leader == queue->leader) {
        queue->left_ns = 0;
        return false;
    }
    if (queue->left_ns == 0)
        queue->left_ns = node->now_ns;
    return forward_queue_is_empty(queue) || forward_queue_is_decided(node, queue) ||
           node->now_ns - queue->left_ns >= patience_ns;
}

/* Asks the leader to close the channel. If the leader is still in the same term, it reports the
 * log index after which no request of the channel can appear. */
static void end_there(struct node *node, struct forward_queue *queue)
{
    const struct peer_channel end = {
        .number = queue->number,
        .position = queue->asked,
        .term = queue->term,
    };

    queue->is_asked = true;
    node_send_channel(node, queue->leader, &end);
}

static void leave_channel(struct node *node, struct forward_queue *queue)
{
    lose_channel(node, queue);
    end_there(node, queue);
}

/* Whether the channel's leader is reachable again in the same term, so that only the link was
 * lost. */
static bool is_back(const struct node *node, const struct forward_queue *queue)
{
    return node->raft.leader == queue->leader && node->raft.term == queue->term &&
           node_takes_channels(node, queue->leader);
}

static void settle(struct node *node, struct forward_queue *queue)
{
    if (!queue->is_asked && is_back(node, queue))
        end_there(node, queue);
    node_settle_queue(node, queue);
}

/* -- Behind a long script ---------------------------------------------------------------------- */

/* A bit in client_holder() during refuse_as_busy(): an earlier request of the connection stays in
 * the queue. So the later ones stay too, and go to the leader in the next channel. */
#define STAYS 0x40u

struct busy_queue {
    struct node *node;
    const struct forward_queue *queue;
};

static bool ends_as_busy(void *context, uint64_t number, const struct node_forwarded *forwarded)
{
    const struct busy_queue *busy = context;
    struct client *client = forwarded->client;

    if (number < busy->queue->busy_from || !forwarded->is_write || forwarded->noreply ||
        (client_holder(client) & STAYS) != 0) {
        client_set_holder(client, client_holder(client) | STAYS);
        return false;
    }
    node_time_request(busy->node, forwarded->kind, forwarded->asked_ns);
    node_tell_busy(busy->node, client);
    client_complete(client, false, NULL);
    return true;
}

/* Handles FORWARD_CODEC_BUSY: refuses the writes after the first `taken` requests of the channel,
 * which no leader will ever take. Returns false if `taken` cannot be true. */
static bool refuse_as_busy(struct node *node, struct forward_queue *queue, uint64_t taken)
{
    if (queue == &node->forward.queues[QUEUE_READ_INDEX] || queue->partial_bytes > 0 ||
        taken < queue->seen - queue->base || taken > forward_queue_sent(queue) - queue->base)
        return false;
    queue->is_busy = true;
    queue->busy_from = queue->base + taken;
    forward_queue_remove_if(queue, ends_as_busy, &(struct busy_queue){ node, queue }, &node->steps);
    queue->sent = 0;
    for (uint64_t i = queue->first; i != queue->last; i++) {
        const struct node_forwarded *forwarded = forward_queue_at(queue, i);
        client_set_holder(forwarded->client, (uint8_t)(client_holder(forwarded->client) & ~STAYS));
        queue->sent += i < queue->busy_from ? forwarded->size : 0;
    }
    return true;
}

/* -- Replies ----------------------------------------------------------------------------------- */

static void pass_element(const struct node_forwarded *asked,
                         const struct forward_codec_element *piece)
{
    struct kv_listener listener = client_listener(asked->client);

    if (piece->kind == FORWARD_CODEC_ELEMENT && !asked->noreply)
        listener.on_reply(listener.context, &piece->content);
    if (piece->kind != FORWARD_CODEC_ELEMENT)
        client_complete(asked->client, asked->noreply,
                        piece->kind == FORWARD_CODEC_REPLY ? &piece->reply : NULL);
}

/* Handles the reply to a ReadIndex request: the index and the log clock, or an error. If the
 * leader has stepped down, the request is sent again. */
static void take_read_index(struct node *node, const struct forward_codec_element *pieces,
                            int count)
{
    const struct reply *reply = &pieces[0].reply;

    if (count == 3)
        node_on_read_index(node, (uint64_t)pieces[0].content.number,
                           (uint64_t)pieces[1].content.number);
    else if (pieces[0].kind == FORWARD_CODEC_REPLY && reply->type == REPLY_ERROR &&
             reply->error != REPLY_TIMEOUT && reply->text != NULL)
        node_on_read_index_refused(node, reply->text);
    else
        node_on_read_index_lost(node);
}

/* Passes a complete reply, the first `partial_bytes` of `replies`, to its client. An incomplete
 * reply is never passed on, since its rest might not arrive. */
static void pass_reply(struct node *node, struct forward_queue *queue)
{
    const struct node_forwarded asked = pop(node, queue);
    struct forward_codec_element pieces[3];
    int count = 0;
    size_t needed;

    for (size_t at = 0; at < queue->partial_bytes; at += needed) {
        struct forward_codec_element *piece = &pieces[count < 3 ? count : 2];
        (void)forward_codec_decode_element(buffer_front(&queue->replies) + at,
                                           queue->partial_bytes - at, piece,
                                           &needed); /* take_replies() has validated the bytes */
        count++;
        if (asked.client != NULL)
            pass_element(&asked, piece);
    }
    if (asked.client == NULL)
        take_read_index(node, pieces, count);
    buffer_take(&queue->replies, queue->partial_bytes);
    buffer_let_go(&queue->replies);
    queue->partial_bytes = 0;
}

/* Decodes the received bytes, and passes on each complete reply. Returns false if the bytes are
 * malformed. */
static bool take_replies(struct node *node, struct forward_queue *queue)
{
    struct forward_codec_element piece;
    size_t needed;

    for (;;) {
        switch (forward_codec_decode_element(buffer_front(&queue->replies) + queue->partial_bytes,
                                             queue->replies.size - queue->partial_bytes, &piece,
                                             &needed)) {
        case FORWARD_CODEC_NEED_MORE:
            return true;
        case FORWARD_CODEC_BROKEN:
            return false;
        case FORWARD_CODEC_WHOLE:
            break;
        }
        if (piece.kind == FORWARD_CODEC_BUSY) {
            if (!refuse_as_busy(node, queue, (uint64_t)piece.content.number))
                return false;
            buffer_take(&queue->replies, needed);
            continue;
        }
        if (forward_queue_is_empty(queue) ||
            queue->sent < forward_queue_at(queue, queue->first)->size)
            return false;
        queue->partial_bytes += needed;
        if (piece.kind != FORWARD_CODEC_ELEMENT)
            pass_reply(node, queue);
    }
}

void node_forward_replies(struct node *node, uint32_t from, const struct peer_channel *channel)
{
    struct forward_queue *queue = node->forward.queues;

    while (queue < node->forward.queues + QUEUE_COUNT &&
           (queue->number != channel->number || queue->leader != from))
        queue++;
    if (queue == node->forward.queues + QUEUE_COUNT)
        return; /* a late frame of an old channel */
    const bool names_last_entry = channel->size == 0 && channel->position != 0;
    if (names_last_entry && !queue->is_open && queue->is_asked)
        queue->until = channel->position;
    if (names_last_entry || !queue->is_open)
        /* A frame with an index never ends a channel, even if the index was not asked for: a leader
         * of release 0.2.0 may reply to this node's previous process. */
        return;
    if (channel->size == 0) {
        end_channel(node, queue, channel->taken);
        return;
    }
    if (channel->position != queue->replied)
        return; /* a duplicate frame */
    queue->replied += channel->size;
    buffer_must_add(&queue->replies, channel->bytes, channel->size);
    if (!take_replies(node, queue)) {
        logger_write(&node->logger, LOGGER_ERROR, "answers of another node cannot be read",
                     "peer=%" PRIu32, from);
        leave_channel(node, queue);
    }
}

/* -- Requests ---------------------------------------------------------------------------------- */

static uint64_t patience_ns(const struct node *node)
{
    return (uint64_t)FORWARD_ELECTIONS * node->raft.election_ms_max * NODE_NS_PER_MS;
}

/* Whether requests have waited too long for a leader. A node that was removed from the cluster
 * will never find one. */
static bool has_waited_long(const struct node *node)
{
    const struct node_forward *forward = &node->forward;

    if (forward->alone_ns == 0)
        return false;
    return node->now_ns >= node_alone_deadline_ns(node) ||
           strcmp(node_membership(node), "removed") == 0;
}

static const char *why_alone(struct node *node)
{
    return node->raft.leader == RAFT_NODE_NONE
               ? node_why_no_leader(node)
               : "the leader takes no requests from this node: ask it, or upgrade it";
}

static struct forward_queue *queue_for(struct node *node, const struct request *request)
{
    if (script_is_kill(request))
        return &node->forward.queues[QUEUE_READ_INDEX];
    return &node->forward.queues[request->type == REQUEST_SCRIPT ? QUEUE_SCRIPTS : QUEUE_REQUESTS];
}

const char *node_lacks_leader(struct node *node)
{
    return has_waited_long(node) ? why_alone(node) : NULL;
}

uint64_t node_alone_deadline_ns(const struct node *node)
{
    const uint64_t alone_ns = node->forward.alone_ns;

    return alone_ns == 0 ? 0 : node_calm_since_ns(node, alone_ns) + patience_ns(node);
}

uint64_t node_alone_doubt_ns(const struct node *node)
{
    const uint64_t alone_ns = node->forward.alone_ns;

    return alone_ns == 0 ? 0 : node_calm_since_ns(node, alone_ns) + NODE_DOUBT_MS * NODE_NS_PER_MS;
}

enum client_verdict node_forward_request(struct node *node, struct client *client,
                                         const struct request *request)
{
    struct forward_queue *queue = queue_for(node, request);
    const char *why = node_lacks_leader(node);

    if (why != NULL)
        return node_refuse(client, request, REPLY_UNAVAILABLE, why, &node->counters.unavailable);
    if (queue->is_busy && queue->first < queue->busy_from && !request->noreply &&
        node_is_held_by_script(request))
        return node_refuse_as_busy(node, client, request);
    if (queue->requests.size > QUEUE_BYTES_MAX || queue->last - queue->first > QUEUE_REQUESTS_MAX)
        return CLIENT_HELD;
    push(node, queue, client, request);
    return CLIENT_PENDING;
}

enum client_verdict node_forward_kill(struct node *node, struct client *client,
                                      const struct request *request)
{
    const enum client_verdict verdict = node_forward_request(node, client, request);

    return verdict == CLIENT_PENDING ? CLIENT_ALONE : verdict;
}

void node_forward_again(struct node *node, const struct node_forwarded *forwarded,
                        const uint8_t *bytes)
{
    struct request request;

    forward_codec_read_request(bytes, &request);
    request.noreply = forwarded->noreply;
    struct forward_queue *queue = queue_for(node, &request);
    push(node, queue, forwarded->client, &request);
    forward_queue_at(queue, queue->last - 1)->asked_ns = forwarded->asked_ns;
    forward_queue_at(queue, queue->last - 1)->losses = forwarded->losses;
}

/* The ReadIndex request carries the term in which its reads arrived, so it also counts as this
 * node's confirmation of the leader (leader_on_peer_reads() in raft/reads.c). */
void node_forward_read_index(struct node *node)
{
    const struct request request = { .type = REQUEST_INDEX, .term = node->raft.term };

    push(node, &node->forward.queues[QUEUE_READ_INDEX], NULL, &request);
}

static void watch_leader(struct node *node)
{
    struct node_forward *forward = &node->forward;

    if (node_takes_channels(node, node->raft.leader))
        forward->alone_ns = 0;
    else if (forward->alone_ns == 0)
        forward->alone_ns = node->now_ns;
    clients_set_leaderless(node->clients, node_lacks_leader(node));
}

/* When the queue may open its next channel; 0: not before some other event. */
static uint64_t opens_ns(const struct node *node, const struct forward_queue *queue)
{
    /* A channel must send as soon as it has its number. Otherwise another queue's higher number
     * could arrive first, and the leader would reject this channel as old. */
    if (!node_takes_channels(node, node->raft.leader) ||
        node_channel_room(node, node->raft.leader) == 0)
        return 0;
    return node->raft.leader == queue->leader && queue->next_ns != 0 ? queue->next_ns
                                                                     : NODE_AT_ONCE;
}

static bool may_open(const struct node *node, const struct forward_queue *queue)
{
    uint64_t at_ns = opens_ns(node, queue);

    return at_ns != 0 && node->now_ns >= at_ns;
}

/* Refuses the scripts at the front of the queue that have outlived FORWARD_LOSSES_MAX leaders.
 * They have not taken effect. */
static void refuse_after_losses(struct node *node, struct forward_queue *queue)
{
    static const struct reply refusal = {
        .type = REPLY_ERROR,
        .error = REPLY_REFUSED,
        .text = "two busy leaders were lost before this script was done: it has had no effect",
    };

    while (!forward_queue_is_empty(queue) &&
           forward_queue_at(queue, queue->first)->losses == FORWARD_LOSSES_MAX) {
        const struct node_forwarded first = pop(node, queue);
        client_complete(first.client, first.noreply, &refusal);
    }
}

static void run_queue(struct node *node, struct forward_queue *queue)
{
    if (queue->is_open && has_left(node, queue))
        leave_channel(node, queue);
    if (forward_queue_is_in_doubt(queue))
        settle(node, queue);
    if (!queue->is_open && !forward_queue_is_in_doubt(queue))
        refuse_after_losses(node, queue);
    if (forward_queue_is_empty(queue) || forward_queue_is_in_doubt(queue))
        return;
    if (!queue->is_open && has_waited_long(node))
        give_up(node, queue, why_alone(node));
    else if (!queue->is_open && may_open(node, queue))
        open_channel(node, queue);
    send_some(node, queue);
}

void node_forward_turn(struct node *node)
{
    watch_leader(node);
    for (int i = 0; i < QUEUE_COUNT; i++)
        run_queue(node, &node->forward.queues[i]);
}

uint64_t node_forward_deadline_ns(const struct node *node)
{
    const struct node_forward *forward = &node->forward;
    uint64_t deadline_ns = has_waited_long(node) ? 0 : node_alone_deadline_ns(node);

    for (int i = 0; i < QUEUE_COUNT; i++) {
        const struct forward_queue *queue = &forward->queues[i];
        if (forward_queue_is_empty(queue))
            continue;
        if (forward_queue_is_in_doubt(queue)) {
            sooner(&deadline_ns, node_doubt_ends_ns(node, queue));
            continue;
        }
        if (queue->is_open && queue->left_ns != 0)
            sooner(&deadline_ns, queue->left_ns + node->config->heartbeat_ms * NODE_NS_PER_MS);
        if (!queue->is_open && forward->alone_ns != 0)
            sooner(&deadline_ns, node_alone_deadline_ns(node));
        if (!queue->is_open)
            sooner(&deadline_ns, opens_ns(node, queue));
    }
    return deadline_ns;
}

void node_forward_stop(struct node *node)
{
    for (int i = 0; i < QUEUE_COUNT; i++) {
        lose_channel(node, &node->forward.queues[i]);
        node_give_up_in_doubt(node, &node->forward.queues[i]);
        give_up(node, &node->forward.queues[i], "this node is stopping: ask another one");
    }
}

void node_forward_release(struct node *node)
{
    for (int i = 0; i < QUEUE_COUNT; i++)
        forward_queue_release(&node->forward.queues[i]);
}
