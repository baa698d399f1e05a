#include "server/node/requests/forward/receiver.h"

#include "server/node/state.h"

bool node_takes_channels(const struct node *node, uint32_t peer)
{
    if (peer == node->self->id)
        return node->raft.role == RAFT_LEADER;
    return peer != RAFT_NODE_NONE && peers_is_up(node->peers, peer);
}

size_t node_channel_room(const struct node *node, uint32_t peer)
{
    if (peer == node->self->id)
        /* a channel from this node to itself has room even after a step-down, for the last
         * replies */
        return PEER_CHANNEL_BYTES_MAX;
    return node_takes_channels(node, peer) ? peers_channel_room(node->peers, peer) : 0;
}

void node_send_channel(struct node *node, uint32_t peer, const struct peer_channel *piece)
{
    if (peer == node->self->id)
        node_on_channel(node, peer, piece);
    else
        peers_send_channel(node->peers, peer, piece);
}

/* -- Replies ----------------------------------------------------------------------------------- */

/* Sends replies to the forwarding node, in frames as large as the link accepts. Returns the
 * bytes sent. */
static size_t send_replies(void *context, const struct iovec *parts, int part_count)
{
    struct node_channel *channel = context;
    size_t sent = 0;

    for (int i = 0; i < part_count; i++) {
        for (size_t at = 0; at < parts[i].iov_len;) {
            size_t size = parts[i].iov_len - at;
            size_t room = channel->is_cut ? size : node_channel_room(channel->node, channel->from);
            size = size < room ? size : room;
            size = size < PEER_CHANNEL_BYTES_MAX ? size : PEER_CHANNEL_BYTES_MAX;
            if (size == 0)
                return sent;
            const struct peer_channel piece = {
                .number = channel->number,
                .position = channel->replied,
                .is_reply = true,
                .size = (uint32_t)size,
                .bytes = (const uint8_t *)parts[i].iov_base + at,
            };
            channel->replied += size;
            if (!channel->is_cut)
                node_send_channel(channel->node, channel->from, &piece);
            at += size;
            sent += size;
        }
    }
    return sent;
}

/* Sends the channel's last frame. `last_index` is the leader's last log index (receiver.h), or 0
 * if the sender has not asked for it. */
static void end_replies(struct node *node, const struct node_channel *channel, uint64_t taken,
                        uint64_t last_index)
{
    const struct peer_channel piece = {
        .number = channel->number,
        .position = last_index,
        .is_reply = true,
        .taken = taken,
    };

    node_send_channel(node, channel->from, &piece);
}

static bool is_used(const struct node_channel *channel)
{
    return channel->client != NULL || channel->is_asked;
}

static void on_end(void *context, uint64_t taken)
{
    struct node_channel *channel = context;
    struct node *node = channel->node;

    channel->client = NULL;
    channel->batch = node->pending.batch_last;
    node->channel_count -= !is_used(channel);
    if (node->phase < NODE_STOPPED && !channel->is_cut && !channel->is_asked)
        end_replies(node, channel, taken, 0);
}

/* Whether every request taken from the channel is in the log by now, or never will be. */
static bool has_entered(const struct node *node, const struct node_channel *channel)
{
    return channel->client == NULL && !node_has_long_script(node) &&
           (node->pending.commands == 0 || node->pending.batch_last > channel->batch);
}

void node_report_last_entries(struct node *node)
{
    for (int i = 0; i < NODE_CHANNELS_MAX && node->channel_count > 0; i++) {
        struct node_channel *channel = &node->channels[i];
        if (!channel->is_asked || !has_entered(node, channel))
            continue;
        channel->is_asked = false;
        node->channel_count -= !is_used(channel);
        if (node->raft.role == RAFT_LEADER && node->raft.term == channel->term)
            end_replies(node, channel, 0, node->raft.last_index);
    }
}

/* -- Requests ---------------------------------------------------------------------------------- */

static struct node_channel *find(struct node *node, uint32_t from, uint64_t number)
{
    uint64_t identity = peers_channel_identity(node->peers, from, number);

    for (int i = 0; i < NODE_CHANNELS_MAX; i++) {
        struct node_channel *channel = &node->channels[i];
        if (is_used(channel) && channel->from == from && channel->identity == identity)
            return channel;
    }
    return NULL;
}

/* Whether a channel's number is higher than all earlier ones from that node. Records the number,
 * so it passes only once. */
static bool is_newest(struct node *node, uint32_t from, uint64_t number)
{
    struct node_known *known = node_known(node, from);

    if (from == node->self->id)
        return true;
    if (known == NULL || number <= known->newest_channel)
        return false;
    known->newest_channel = number;
    return true;
}

uint32_t node_channel_from(const struct client *client)
{
    const struct node_channel *channel = client_channel_context(client);

    return channel->from;
}

bool node_channel_is_old(const struct node *node, const struct client *client)
{
    const uint32_t from = node_channel_from(client);

    return from != node->self->id && !peers_is_current(node->peers, from);
}

void node_channel_is_stuck(const struct client *client)
{
    struct node_channel *channel = client_channel_context(client);

    channel->is_stuck = true;
}

void node_identify(const struct client *client, struct kv_record *record)
{
    if (!client_is_forwarded(client))
        return;
    const struct node_channel *channel = client_channel_context(client);
    record->has_identity = true;
    record->client = channel->identity;
    record->sequence = client_channel_taken(client);
}

bool node_channel_has_log(const struct node *node, const struct client *client)
{
    const struct node_channel *channel =
        client_is_forwarded(client) ? client_channel_context(client) : NULL;

    return channel != NULL && node->raft.role != RAFT_LEADER;
}

static struct node_channel *add(struct node *node, uint32_t from, const struct peer_channel *piece)
{
    struct node_channel *channel = node->channels;

    while (channel < node->channels + NODE_CHANNELS_MAX && is_used(channel))
        channel++;
    if (channel == node->channels + NODE_CHANNELS_MAX)
        return NULL;
    *channel = (struct node_channel){
        .node = node,
        .from = from,
        .number = piece->number,
        .identity = peers_channel_identity(node->peers, from, piece->number),
        .term = piece->term,
    };
    return channel;
}

static bool may_begin(const struct node *node, const struct peer_channel *piece)
{
    return node->raft.role == RAFT_LEADER && node->phase == NODE_RUNNING &&
           piece->term == node->raft.term;
}

static struct node_channel *begin(struct node *node, uint32_t from,
                                  const struct peer_channel *piece)
{
    struct node_channel *channel = may_begin(node, piece) ? add(node, from, piece) : NULL;
    const struct clients_channel ways = {
        .context = channel,
        .node = from,
        .is_own = from == node->self->id,
        .send = send_replies,
        .on_end = on_end,
    };

    if (channel == NULL)
        return NULL;
    channel->client = clients_open(node->clients, &ways);
    node->channel_count += channel->client != NULL;
    return channel->client == NULL ? NULL : channel;
}

/* Handles a sender that has closed its channel, and asks for the leader's last log index. */
static void close_channel(struct node *node, uint32_t from, const struct peer_channel *piece)
{
    struct node_channel *channel = find(node, from, piece->number);

    (void)is_newest(node, from, piece->number);
    if (channel != NULL && channel->client != NULL)
        client_refuse_more(channel->client);
    if (node->raft.role != RAFT_LEADER || piece->term != node->raft.term)
        return;
    if (channel == NULL)
        channel = add(node, from, piece);
    if (channel == NULL || channel->is_asked)
        return;
    channel->is_asked = true;
    channel->batch = node->pending.batch_last;
    node->channel_count += channel->client == NULL;
}

void node_on_channel(void *context, uint32_t from, const struct peer_channel *piece)
{
    struct node *node = context;

    node_resume(node); /* the frame may have arrived during long work, so read the clock again */
    if (piece->is_reply) {
        node_forward_replies(node, from, piece);
        return;
    }
    if (piece->size == 0) {
        close_channel(node, from, piece);
        return;
    }
    struct node_channel *channel = find(node, from, piece->number);
    if (channel == NULL) {
        if (piece->position != 0 || !is_newest(node, from, piece->number))
            return; /* a late frame of a channel that has ended */
        channel = begin(node, from, piece);
    }
    if (channel == NULL) {
        end_replies(node, &(struct node_channel){ .from = from, .number = piece->number }, 0, 0);
        return;
    }
    if (channel->client == NULL || piece->position != channel->received)
        return; /* a duplicate frame */
    channel->received += piece->size;
    if (!client_feed(channel->client, piece->bytes, piece->size))
        client_hang_up(channel->client);
}

static void end_if_stuck(struct node *node, struct node_channel *channel)
{
    const bool was_stuck = channel->is_stuck;

    channel->is_stuck = false;
    if (node_script_refuses_writes(node) && !node_channel_is_old(node, channel->client) &&
        (was_stuck || channel->client == node->long_script.requests.items[0].client))
        client_refuse_more_as_busy(channel->client);
}

void node_retry_channels(struct node *node)
{
    for (int i = 0; i < NODE_CHANNELS_MAX && node->channel_count > 0; i++) {
        struct node_channel *channel = &node->channels[i];
        if (channel->client == NULL)
            continue;
        end_if_stuck(node, channel);
        /* Do not retry while the link is full: in every turn, that would needlessly wake a read
         * that waits for these replies to be sent. */
        if (channel->is_cut || node_channel_room(node, channel->from) > 0)
            client_retry(channel->client);
    }
}

/* -- The end ----------------------------------------------------------------------------------- */

void node_end_channels(struct node *node)
{
    for (int i = 0; i < NODE_CHANNELS_MAX; i++)
        if (node->channels[i].client != NULL)
            client_refuse_more(node->channels[i].client);
}

/* The leader takes no more requests from the lost node's channels. If that node is alive, it
 * sends them again. */
void node_channels_lost(struct node *node, uint32_t peer)
{
    for (int i = 0; i < NODE_CHANNELS_MAX; i++) {
        struct node_channel *channel = &node->channels[i];
        if (!is_used(channel) || channel->from != peer)
            continue;
        /* the forwarding node will ask again; if it has restarted, its new process must not get the
         * old reply */
        channel->is_asked = false;
        node->channel_count -= !is_used(channel);
        if (channel->client == NULL)
            continue;
        channel->is_cut = true;
        client_refuse_more(channel->client);
    }
}
