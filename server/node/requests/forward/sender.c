#include "server/node/requests/forward/sender.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "server/base/deadline.h"
#include "server/client/forward_codec.h"
#include "server/client/script_op.h"
#include "server/node/state.h"

/* Beyond these limits, clients are not read, and their requests wait at the connections. */
#define LANE_BYTES_MAX (8u << 20)
#define LANE_REQUESTS_MAX 65536u
/* Requests wait this many election time-outs for a leader. The first two elections may fail, for
 * example if the votes are split. */
#define FORWARD_ELECTIONS 3
/* A script goes to no further leader when so many were lost in the middle of it: it may be what has
 * ended them. */
#define FORWARD_LOSSES_MAX 2

/* -- What waits -------------------------------------------------------------------------------- */

/* Encodes a request, and returns its size. */
static uint32_t put(struct node *node, struct node_lane *lane, const struct request *request)
{
    const struct forward_codec_request made = forward_codec_make_request(request);

    buffer_must_reserve(&lane->requests, made.size);
    forward_codec_encode_request(&made, buffer_end(&lane->requests), &node->steps);
    buffer_added(&lane->requests, made.size);
    return (uint32_t)made.size;
}

static void push(struct node *node, struct node_lane *lane, struct client *client,
                 const struct request *request)
{
    const struct node_forwarded forwarded = {
        .client = client,
        .asked_ns = node->now_ns,
        .size = put(node, lane, request),
        .kind = node_kind_of(request),
        .is_write = (request->type == REQUEST_SCRIPT && !script_is_kill(request)) ||
                    (request->type == REQUEST_OP && kv_op_is_write(&request->op)),
        .noreply = request->noreply,
    };

    node_lane_push(lane, &forwarded);
}

static struct node_forwarded pop(struct node *node, struct node_lane *lane)
{
    const struct node_forwarded first = node_lane_pop(lane);

    node_time_request(node, first.kind, first.asked_ns);
    return first;
}

static void give_up(struct node *node, struct node_lane *lane, const char *why)
{
    const struct reply refusal = { .type = REPLY_ERROR, .error = REPLY_UNAVAILABLE, .text = why };

    while (!node_lane_is_empty(lane)) {
        const struct node_forwarded first = pop(node, lane);
        if (first.client == NULL) {
            node_on_no_index(node, why);
            continue;
        }
        node->counters.unavailable++;
        client_expect_refusals(first.client);
        client_complete(first.client, first.noreply, &refusal);
    }
}

/* -- Streams ----------------------------------------------------------------------------------- */

/* The leader takes scripts in their order, so only the first can have been running. */
static void count_loss(struct node *node, struct node_lane *lane)
{
    struct node_forwarded *first = node_lane_at(lane, lane->first);
    const struct node_known *known = node_known(node, lane->leader);
    const uint64_t busy_ns = known != NULL ? known->busy_ns : node->busy_ns;

    if (busy_ns > first->asked_ns && busy_ns > lane->doubted_ns &&
        first->losses < FORWARD_LOSSES_MAX)
        first->losses++;
}

/* Ends the stream at this end. `taken`: the leader may have taken the requests below this number.
 * Questions have no outcome, and are asked again. */
static void close_stream(struct node *node, struct node_lane *lane, uint64_t taken)
{
    if (lane == &node->forward.lanes[LANE_SCRIPTS] && lane->first < taken)
        count_loss(node, lane);
    lane->is_open = lane->is_asked = false;
    lane->sent = lane->heard = 0;
    buffer_take(&lane->answers, lane->answers.size);
    while (lane->first < taken && node_lane_at(lane, lane->first)->client == NULL) {
        (void)pop(node, lane);
        node_on_lost_index(node);
    }
    lane->doubted = taken;
    lane->doubted_ns = node->now_ns;
    lane->doubt_ms = NODE_DOUBT_MS;
    node_settle_lane(node, lane);
}

/* Requests that were sent completely may have been taken. */
static void lose_stream(struct node *node, struct node_lane *lane)
{
    if (lane->is_open)
        close_stream(node, lane, node_lane_sent(lane));
}

void node_forward_lost(struct node *node, uint32_t peer)
{
    for (int i = 0; i < LANE_COUNT; i++) {
        struct node_lane *lane = &node->forward.lanes[i];
        if (lane->leader != peer)
            continue;
        lose_stream(node, lane);
        lane->is_asked = false;
    }
}

/* Ends a stream that the leader has closed. It has answered the requests that it took, except those
 * for whose answers it had no room, or whose outcome it does not know. The other requests were not
 * touched. */
static void end_stream(struct node *node, struct node_lane *lane, uint64_t taken)
{
    uint64_t end = lane->base + taken < lane->last ? lane->base + taken : lane->last;

    close_stream(node, lane, end);
    lane->next_ns = node->now_ns + node->config->heartbeat_ms * NODE_NS_PER_MS;
}

static void open_stream(struct node *node, struct node_lane *lane)
{
    struct node_forward *forward = &node->forward;

    lane->is_open = true;
    lane->number = ++forward->last_number;
    lane->leader = node->raft.leader;
    lane->term = node->raft.term;
    lane->identity = peers_stream_identity(node->peers, lane->leader, lane->number);
    lane->base = lane->seen = lane->missed = lane->first;
    lane->left_ns = lane->next_ns = 0;
    lane->asked = lane->answered = 0;
    lane->until = 0;
}

/* If this node is the leader, it may end the stream during this loop. */
static void send_some(struct node *node, struct node_lane *lane)
{
    while (lane->is_open && lane->sent < lane->requests.size) {
        size_t left = lane->requests.size - lane->sent;
        size_t room = node_stream_room(node, lane->leader);
        if (left > room)
            left = room;
        if (left > PEER_STREAM_BYTES_MAX)
            left = PEER_STREAM_BYTES_MAX;
        if (left == 0)
            return;
        const struct peer_stream piece = {
            .number = lane->number,
            .position = lane->asked,
            .term = lane->term,
            .size = (uint32_t)left,
            .bytes = buffer_front(&lane->requests) + lane->sent,
        };
        lane->asked += left;
        lane->sent += left;
        node_send_stream(node, lane->leader, &piece);
    }
}

/* Whether to give up the stream to a former leader. A leader that steps down reports at once which
 * requests it has taken. One that hangs or is cut off does not, but soon the log tells as much. */
static bool has_left(const struct node *node, struct node_lane *lane)
{
    uint64_t patience_ns = node->config->heartbeat_ms * NODE_NS_PER_MS;

    if (node->raft.leader == lane->leader) {
        lane->left_ns = 0;
        return false;
    }
    if (lane->left_ns == 0)
        lane->left_ns = node->now_ns;
    return node_lane_is_empty(lane) || node_lane_is_decided(node, lane) ||
           node->now_ns - lane->left_ns >= patience_ns;
}

/* Ends the stream at the leader's end. If it still leads in the same term, it names the entry after
 * which it takes nothing from the stream. */
static void end_there(struct node *node, struct node_lane *lane)
{
    const struct peer_stream end = {
        .number = lane->number,
        .position = lane->asked,
        .term = lane->term,
    };

    lane->is_asked = true;
    node_send_stream(node, lane->leader, &end);
}

static void leave_stream(struct node *node, struct node_lane *lane)
{
    lose_stream(node, lane);
    end_there(node, lane);
}

/* The same leader leads on: only the link to it was lost. */
static bool is_back(const struct node *node, const struct node_lane *lane)
{
    return node->raft.leader == lane->leader && node->raft.term == lane->term &&
           node_takes_streams(node, lane->leader);
}

static void settle(struct node *node, struct node_lane *lane)
{
    if (!lane->is_asked && is_back(node, lane))
        end_there(node, lane);
    node_settle_lane(node, lane);
}

/* -- Answers ----------------------------------------------------------------------------------- */

static void tell_piece(const struct node_forwarded *asked,
                       const struct forward_codec_element *piece)
{
    struct kv_listener listener = client_listener(asked->client);

    if (piece->kind == FORWARD_CODEC_ELEMENT && !asked->noreply)
        listener.tell(listener.context, &piece->answer);
    if (piece->kind != FORWARD_CODEC_ELEMENT)
        client_complete(asked->client, asked->noreply,
                        piece->kind == FORWARD_CODEC_REPLY ? &piece->reply : NULL);
}

/* Handles the answer to a question: two numbers, or an error. If the leadership was lost, the
 * question is asked again. */
static void take_index(struct node *node, const struct forward_codec_element *pieces, int count)
{
    const struct reply *reply = &pieces[0].reply;

    if (count == 3)
        node_on_index(node, (uint64_t)pieces[0].answer.number, (uint64_t)pieces[1].answer.number);
    else if (pieces[0].kind == FORWARD_CODEC_REPLY && reply->type == REPLY_ERROR &&
             reply->error != REPLY_TIMEOUT && reply->text != NULL)
        node_on_no_index(node, reply->text);
    else
        node_on_lost_index(node);
}

/* Passes on a complete answer: the first `lane->heard` bytes. Incomplete answers are not passed on,
 * since the rest might never arrive. */
static void tell_answer(struct node *node, struct node_lane *lane)
{
    const struct node_forwarded asked = pop(node, lane);
    struct forward_codec_element pieces[3];
    int count = 0;
    size_t needed;

    for (size_t at = 0; at < lane->heard; at += needed) {
        struct forward_codec_element *piece = &pieces[count < 3 ? count : 2];
        (void)forward_codec_decode_element(buffer_front(&lane->answers) + at, lane->heard - at,
                                           piece, &needed); /* take_answers() has checked it */
        count++;
        if (asked.client != NULL)
            tell_piece(&asked, piece);
    }
    if (asked.client == NULL)
        take_index(node, pieces, count);
    buffer_take(&lane->answers, lane->heard);
    buffer_let_go(&lane->answers);
    lane->heard = 0;
}

/* Returns false if the bytes are not valid answers. */
static bool take_answers(struct node *node, struct node_lane *lane)
{
    struct forward_codec_element piece;
    size_t needed;

    for (;;) {
        switch (forward_codec_decode_element(buffer_front(&lane->answers) + lane->heard,
                                             lane->answers.size - lane->heard, &piece, &needed)) {
        case FORWARD_CODEC_NEED_MORE:
            return true;
        case FORWARD_CODEC_BROKEN:
            return false;
        case FORWARD_CODEC_WHOLE:
            break;
        }
        if (node_lane_is_empty(lane) || lane->sent < node_lane_at(lane, lane->first)->size)
            return false;
        lane->heard += needed;
        if (piece.kind != FORWARD_CODEC_ELEMENT)
            tell_answer(node, lane);
    }
}

void node_forward_answers(struct node *node, uint32_t from, const struct peer_stream *stream)
{
    struct node_lane *lane = node->forward.lanes;

    while (lane < node->forward.lanes + LANE_COUNT &&
           (lane->number != stream->number || lane->leader != from))
        lane++;
    if (lane == node->forward.lanes + LANE_COUNT)
        return; /* late */
    const bool names_last_entry = stream->size == 0 && stream->position != 0;
    if (names_last_entry && !lane->is_open && lane->is_asked)
        lane->until = stream->position;
    if (names_last_entry || !lane->is_open)
        return; /* unasked, a leader of 0.2.0 may name it for this node's previous process */
    if (stream->size == 0) {
        end_stream(node, lane, stream->taken);
        return;
    }
    if (stream->position != lane->answered)
        return; /* a repeated frame */
    lane->answered += stream->size;
    buffer_must_add(&lane->answers, stream->bytes, stream->size);
    if (!take_answers(node, lane)) {
        logger_write(&node->logger, LOGGER_ERROR, "answers of another node cannot be read",
                     "peer=%" PRIu32, from);
        leave_stream(node, lane);
    }
}

/* -- Requests ---------------------------------------------------------------------------------- */

static uint64_t patience_ns(const struct node *node)
{
    return (uint64_t)FORWARD_ELECTIONS * node->raft.election_ms_max * NODE_NS_PER_MS;
}

/* Whether requests have waited too long for a leader. A node that was removed will never find
 * one. */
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

static struct node_lane *lane_for(struct node *node, const struct request *request)
{
    if (script_is_kill(request))
        return &node->forward.lanes[LANE_INDICES];
    return &node->forward.lanes[request->type == REQUEST_SCRIPT ? LANE_SCRIPTS : LANE_REQUESTS];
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
    struct node_lane *lane = lane_for(node, request);
    const char *why = node_lacks_leader(node);

    if (why != NULL)
        return node_refuse(client, request, REPLY_UNAVAILABLE, why, &node->counters.unavailable);
    if (lane->requests.size > LANE_BYTES_MAX || lane->last - lane->first > LANE_REQUESTS_MAX)
        return CLIENT_HELD;
    push(node, lane, client, request);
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
    struct node_lane *lane = lane_for(node, &request);
    push(node, lane, forwarded->client, &request);
    node_lane_at(lane, lane->last - 1)->asked_ns = forwarded->asked_ns;
    node_lane_at(lane, lane->last - 1)->losses = forwarded->losses;
}

/* The question has the term in which its reads arrived, so it also confirms the leader
 * (leader_on_peer_reads() in raft/reads.c). */
void node_forward_question(struct node *node)
{
    const struct request request = { .type = REQUEST_INDEX, .term = node->raft.term };

    push(node, &node->forward.lanes[LANE_INDICES], NULL, &request);
}

static void watch_leader(struct node *node)
{
    struct node_forward *forward = &node->forward;

    if (node_takes_streams(node, node->raft.leader))
        forward->alone_ns = 0;
    else if (forward->alone_ns == 0)
        forward->alone_ns = node->now_ns;
    clients_set_leaderless(node->clients, node_lacks_leader(node));
}

/* When the lane may open its next stream; 0: it depends on another event. */
static uint64_t opens_ns(const struct node *node, const struct node_lane *lane)
{
    /* A stream must be used as soon as it has a number. Otherwise a later number of another lane
     * could arrive first, and this stream would be taken for an old one. */
    if (!node_takes_streams(node, node->raft.leader) ||
        node_stream_room(node, node->raft.leader) == 0)
        return 0;
    return node->raft.leader == lane->leader && lane->next_ns != 0 ? lane->next_ns : NODE_AT_ONCE;
}

static bool may_open(const struct node *node, const struct node_lane *lane)
{
    uint64_t at_ns = opens_ns(node, lane);

    return at_ns != 0 && node->now_ns >= at_ns;
}

/* The first requests have not taken effect. */
static void refuse_after_losses(struct node *node, struct node_lane *lane)
{
    static const struct reply refusal = {
        .type = REPLY_ERROR,
        .error = REPLY_REFUSED,
        .text = "two busy leaders were lost before this script was done: it has had no effect",
    };

    while (!node_lane_is_empty(lane) &&
           node_lane_at(lane, lane->first)->losses == FORWARD_LOSSES_MAX) {
        const struct node_forwarded first = pop(node, lane);
        client_complete(first.client, first.noreply, &refusal);
    }
}

static void run_lane(struct node *node, struct node_lane *lane)
{
    if (lane->is_open && has_left(node, lane))
        leave_stream(node, lane);
    if (node_lane_is_doubted(lane))
        settle(node, lane);
    if (!lane->is_open && !node_lane_is_doubted(lane))
        refuse_after_losses(node, lane);
    if (node_lane_is_empty(lane) || node_lane_is_doubted(lane))
        return;
    if (!lane->is_open && has_waited_long(node))
        give_up(node, lane, why_alone(node));
    else if (!lane->is_open && may_open(node, lane))
        open_stream(node, lane);
    send_some(node, lane);
}

void node_forward_turn(struct node *node)
{
    watch_leader(node);
    for (int i = 0; i < LANE_COUNT; i++)
        run_lane(node, &node->forward.lanes[i]);
}

uint64_t node_forward_deadline_ns(const struct node *node)
{
    const struct node_forward *forward = &node->forward;
    uint64_t deadline_ns = has_waited_long(node) ? 0 : node_alone_deadline_ns(node);

    for (int i = 0; i < LANE_COUNT; i++) {
        const struct node_lane *lane = &forward->lanes[i];
        if (node_lane_is_empty(lane))
            continue;
        if (node_lane_is_doubted(lane)) {
            sooner(&deadline_ns, node_doubt_ends_ns(node, lane));
            continue;
        }
        if (lane->is_open && lane->left_ns != 0)
            sooner(&deadline_ns, lane->left_ns + node->config->heartbeat_ms * NODE_NS_PER_MS);
        if (!lane->is_open && forward->alone_ns != 0)
            sooner(&deadline_ns, node_alone_deadline_ns(node));
        if (!lane->is_open)
            sooner(&deadline_ns, opens_ns(node, lane));
    }
    return deadline_ns;
}

void node_forward_stop(struct node *node)
{
    for (int i = 0; i < LANE_COUNT; i++) {
        lose_stream(node, &node->forward.lanes[i]);
        node_give_up_doubted(node, &node->forward.lanes[i]);
        give_up(node, &node->forward.lanes[i], "this node is stopping: ask another one");
    }
}

void node_forward_release(struct node *node)
{
    for (int i = 0; i < LANE_COUNT; i++)
        node_lane_release(&node->forward.lanes[i]);
}
