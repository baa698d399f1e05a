#include "server/node/requests/forward/receiver.h"

#include "server/node/state.h"

bool node_takes_streams(const struct node *node, uint32_t peer)
{
    if (peer == node->self->id)
        return node->raft.role == RAFT_LEADER;
    return peer != RAFT_NODE_NONE && peers_is_up(node->peers, peer);
}

size_t node_stream_room(const struct node *node, uint32_t peer)
{
    if (peer == node->self->id)
        return PEER_STREAM_BYTES_MAX; /* also after it has stopped leading, for the last answers */
    return node_takes_streams(node, peer) ? peers_stream_room(node->peers, peer) : 0;
}

void node_send_stream(struct node *node, uint32_t peer, const struct peer_stream *piece)
{
    if (peer == node->self->id)
        node_on_stream(node, peer, piece);
    else
        peers_send_stream(node->peers, peer, piece);
}

/* -- Answers ----------------------------------------------------------------------------------- */

/* Sends answers in pieces as large as the link accepts. */
static size_t send_answers(void *context, const struct iovec *parts, int part_count)
{
    struct node_stream *stream = context;
    size_t sent = 0;

    for (int i = 0; i < part_count; i++) {
        for (size_t at = 0; at < parts[i].iov_len;) {
            size_t size = parts[i].iov_len - at;
            size_t room = stream->is_cut ? size : node_stream_room(stream->node, stream->from);
            size = size < room ? size : room;
            size = size < PEER_STREAM_BYTES_MAX ? size : PEER_STREAM_BYTES_MAX;
            if (size == 0)
                return sent;
            const struct peer_stream piece = {
                .number = stream->number,
                .position = stream->answered,
                .answers = true,
                .size = (uint32_t)size,
                .bytes = (const uint8_t *)parts[i].iov_base + at,
            };
            stream->answered += size;
            if (!stream->is_cut)
                node_send_stream(stream->node, stream->from, &piece);
            at += size;
            sent += size;
        }
    }
    return sent;
}

/* The last frame. `last_index`: see receiver.h; 0: not asked for. */
static void end_answers(struct node *node, const struct node_stream *stream, uint64_t taken,
                        uint64_t last_index)
{
    const struct peer_stream piece = {
        .number = stream->number,
        .position = last_index,
        .answers = true,
        .taken = taken,
    };

    node_send_stream(node, stream->from, &piece);
}

static bool is_used(const struct node_stream *stream)
{
    return stream->client != NULL || stream->is_asked;
}

static void on_end(void *context, uint64_t taken)
{
    struct node_stream *stream = context;
    struct node *node = stream->node;

    stream->client = NULL;
    stream->batch = node->waiting.batch_last;
    node->stream_count -= !is_used(stream);
    if (node->phase < NODE_STOPPED && !stream->is_cut && !stream->is_asked)
        end_answers(node, stream, taken, 0);
}

/* Whether all that was taken from the stream is in the log, or never will be. */
static bool has_entered(const struct node *node, const struct node_stream *stream)
{
    return stream->client == NULL && !node_has_long_script(node) &&
           (node->waiting.commands == 0 || node->waiting.batch_last > stream->batch);
}

void node_answer_ends(struct node *node)
{
    for (int i = 0; i < NODE_STREAMS_MAX && node->stream_count > 0; i++) {
        struct node_stream *stream = &node->streams[i];
        if (!stream->is_asked || !has_entered(node, stream))
            continue;
        stream->is_asked = false;
        node->stream_count -= !is_used(stream);
        if (node->raft.role == RAFT_LEADER && node->raft.term == stream->term)
            end_answers(node, stream, 0, node->raft.last_index);
    }
}

/* -- Requests ---------------------------------------------------------------------------------- */

static struct node_stream *find(struct node *node, uint32_t from, uint64_t number)
{
    uint64_t identity = peers_stream_identity(node->peers, from, number);

    for (int i = 0; i < NODE_STREAMS_MAX; i++) {
        struct node_stream *stream = &node->streams[i];
        if (is_used(stream) && stream->from == from && stream->identity == identity)
            return stream;
    }
    return NULL;
}

/* Whether the number is higher than all before. From now on it is not. */
static bool is_newest(struct node *node, uint32_t from, uint64_t number)
{
    struct node_known *known = node_known(node, from);

    if (from == node->self->id)
        return true;
    if (known == NULL || number <= known->newest_stream)
        return false;
    known->newest_stream = number;
    return true;
}

uint32_t node_stream_from(const struct client *client)
{
    const struct node_stream *stream = client_stream_context(client);

    return stream->from;
}

void node_identify(const struct client *client, struct kv_record *record)
{
    if (!client_is_stream(client))
        return;
    const struct node_stream *stream = client_stream_context(client);
    record->has_identity = true;
    record->client = stream->identity;
    record->sequence = client_stream_taken(client);
}

bool node_stream_has_log(const struct node *node, const struct client *client)
{
    const struct node_stream *stream =
        client_is_stream(client) ? client_stream_context(client) : NULL;

    return stream != NULL && node->raft.role != RAFT_LEADER;
}

static struct node_stream *add(struct node *node, uint32_t from, const struct peer_stream *piece)
{
    struct node_stream *stream = node->streams;

    while (stream < node->streams + NODE_STREAMS_MAX && is_used(stream))
        stream++;
    if (stream == node->streams + NODE_STREAMS_MAX)
        return NULL;
    *stream = (struct node_stream){
        .node = node,
        .from = from,
        .number = piece->number,
        .identity = peers_stream_identity(node->peers, from, piece->number),
        .term = piece->term,
    };
    return stream;
}

static bool may_begin(const struct node *node, const struct peer_stream *piece)
{
    return node->raft.role == RAFT_LEADER && node->phase == NODE_RUNNING &&
           piece->term == node->raft.term;
}

static struct node_stream *begin(struct node *node, uint32_t from, const struct peer_stream *piece)
{
    struct node_stream *stream = may_begin(node, piece) ? add(node, from, piece) : NULL;
    const struct clients_stream ways = {
        .context = stream,
        .node = from,
        .send = send_answers,
        .on_end = on_end,
    };

    if (stream == NULL)
        return NULL;
    stream->client = clients_open(node->clients, &ways);
    node->stream_count += stream->client != NULL;
    return stream->client == NULL ? NULL : stream;
}

/* The other node has given up the stream. */
static void close_stream(struct node *node, uint32_t from, const struct peer_stream *piece)
{
    struct node_stream *stream = find(node, from, piece->number);

    (void)is_newest(node, from, piece->number);
    if (stream != NULL && stream->client != NULL)
        client_refuse_more(stream->client);
    if (node->raft.role != RAFT_LEADER || piece->term != node->raft.term)
        return;
    if (stream == NULL)
        stream = add(node, from, piece);
    if (stream == NULL || stream->is_asked)
        return;
    stream->is_asked = true;
    stream->batch = node->waiting.batch_last;
    node->stream_count += stream->client == NULL;
}

void node_on_stream(void *context, uint32_t from, const struct peer_stream *piece)
{
    struct node *node = context;

    node_resume(node); /* it may have arrived during long work, and tell the time */
    if (piece->answers) {
        node_forward_answers(node, from, piece);
        return;
    }
    if (piece->size == 0) {
        close_stream(node, from, piece);
        return;
    }
    struct node_stream *stream = find(node, from, piece->number);
    if (stream == NULL) {
        if (piece->position != 0 || !is_newest(node, from, piece->number))
            return; /* for a stream that has ended, sent before the other node knew */
        stream = begin(node, from, piece);
    }
    if (stream == NULL) {
        end_answers(node, &(struct node_stream){ .from = from, .number = piece->number }, 0, 0);
        return;
    }
    if (stream->client == NULL || piece->position != stream->received)
        return; /* a repeated frame */
    stream->received += piece->size;
    if (!client_feed(stream->client, piece->bytes, piece->size))
        client_hang_up(stream->client);
}

void node_retry_streams(struct node *node)
{
    for (int i = 0; i < NODE_STREAMS_MAX && node->stream_count > 0; i++) {
        const struct node_stream *stream = &node->streams[i];
        /* A try in vain would wake a read that waits for these answers, and so in every turn. */
        if (stream->client != NULL && (stream->is_cut || node_stream_room(node, stream->from) > 0))
            client_retry(stream->client);
    }
}

/* -- The end ----------------------------------------------------------------------------------- */

void node_end_streams(struct node *node)
{
    for (int i = 0; i < NODE_STREAMS_MAX; i++)
        if (node->streams[i].client != NULL)
            client_refuse_more(node->streams[i].client);
}

/* What has not been taken by now is sent again, if the node lives. */
void node_streams_lost(struct node *node, uint32_t peer)
{
    for (int i = 0; i < NODE_STREAMS_MAX; i++) {
        struct node_stream *stream = &node->streams[i];
        if (!is_used(stream) || stream->from != peer)
            continue;
        stream->is_asked =
            false; /* the sender asks again; its next process must not get this reply */
        node->stream_count -= !is_used(stream);
        if (stream->client == NULL)
            continue;
        stream->is_cut = true;
        client_refuse_more(stream->client);
    }
}
