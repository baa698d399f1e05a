/* Received frames are read, decoded and handled according to the state of their link; this node's
 * own messages are queued. frame.h describes the frames. */
#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "server/peer/core.h"

/* While entries are in flight, a channel is sent in pieces of at least this size. */
#define CHANNEL_PIECE_MIN 1024u
/* Smaller entries are copied, since that costs less than a separate part of the write. */
#define LENT_BYTES_MIN (16u << 10)
_Static_assert(RAFT_APPEND_ENTRIES_MAX <= LINK_LENT_MAX, "an append's entries can be lent");

static frame_handler up_on_message, up_on_news, up_on_channel, up_on_wait, up_on_refusal,
    ignore_alive, refuse_frame;

/* The handler for each frame, by the state of its link. A link that is not connected yet
 * (LINK_CALL) reads nothing. Snapshots arrive in parts, and are handled where those are put
 * together. */
/* clang-format off */
static frame_handler *const frame_table[FRAME_TYPE_END][LINK_TABLE_STATES] = {
    /*                         UNAUTHENTICATED           GREETING             UP */
    [FRAME_HELLO]          = { unauthenticated_on_hello, greeting_on_hello,   refuse_frame },
    [FRAME_REFUSAL]        = { refuse_unauthenticated,   greeting_on_refusal, up_on_refusal },
    [FRAME_ALIVE]          = { refuse_unauthenticated,   refuse_frame,        ignore_alive },
    [FRAME_APPEND]         = { refuse_unauthenticated,   refuse_frame,        up_on_message },
    [FRAME_APPEND_REPLY]   = { refuse_unauthenticated,   refuse_frame,        up_on_message },
    [FRAME_VOTE]           = { refuse_unauthenticated,   refuse_frame,        up_on_message },
    [FRAME_VOTE_REPLY]     = { refuse_unauthenticated,   refuse_frame,        up_on_message },
    [FRAME_TIMEOUT_NOW]    = { refuse_unauthenticated,   refuse_frame,        up_on_message },
    [FRAME_SNAPSHOT]       = { refuse_unauthenticated,   refuse_frame,        refuse_frame },
    [FRAME_SNAPSHOT_REPLY] = { refuse_unauthenticated,   refuse_frame,        up_on_snapshot_reply },
    [FRAME_ECHO]           = { refuse_unauthenticated,   refuse_frame,        up_on_echo },
    [FRAME_PART]           = { refuse_unauthenticated,   refuse_frame,        up_on_part },
    [FRAME_ADDRESS]        = { refuse_unauthenticated,   refuse_frame,        up_on_news },
    [FRAME_PIECE]          = { refuse_unauthenticated,   refuse_frame,        up_on_piece },
    [FRAME_REPORT]         = { refuse_unauthenticated,   refuse_frame,        up_on_news },
    [FRAME_CHANNEL]        = { refuse_unauthenticated,   refuse_frame,        up_on_channel },
    [FRAME_SUMMARY]        = { refuse_unauthenticated,   refuse_frame,        up_on_news },
    [FRAME_AUDIENCE]       = { refuse_unauthenticated,   refuse_frame,        up_on_news },
    [FRAME_WAIT]           = { refuse_unauthenticated,   refuse_frame,        up_on_wait },
    [FRAME_SCRIPT]         = { refuse_unauthenticated,   refuse_frame,        up_on_news },
};
/* clang-format on */

/* -- Input ------------------------------------------------------------------------------------- */

bool peers_refuse_link(struct peers *peers, struct link *link, const char *why)
{
    peers->stats.bad_frames++;
    peers_note(peers, peers_note_of(peers, link->peer), link->name, why);
    peers_drop(peers, link->peer, why);
    return false;
}

static bool refuse_frame(struct peers *peers, struct link *link, const struct frame *frame)
{
    (void)frame;
    return peers_refuse_link(peers, link, "it has sent a frame at the wrong time");
}

static bool ignore_alive(struct peers *peers, struct link *link, const struct frame *frame)
{
    (void)peers, (void)link, (void)frame; /* its arrival is the whole message */
    return true;
}

static bool up_on_refusal(struct peers *peers, struct link *link, const struct frame *frame)
{
    char why[HANDSHAKE_TEXT_MAX];

    handshake_explain_refusal(&peers->options, frame, why);
    peers->stats.refused_handshakes++;
    peers_note(peers, peers_note_of(peers, link->peer), link->name, why);
    meet_refused_by_peer(peers, frame, why);
    link->peer->lacks_key = frame->refusal.reason == FRAME_NEEDS_TLS;
    peers_drop(peers, link->peer, why);
    return false;
}

static bool up_on_message(struct peers *peers, struct link *link, const struct frame *frame)
{
    const struct peers_owner *owner = &peers->owner;

    if (!owner->on_message(owner->context, &frame->message, peers->entries))
        return peers_refuse_link(peers, link, "it has sent a message that breaks the protocol");
    if (frame->entry_size > 0)
        pieces_forget(link);
    return true;
}

/* The owner is told, and finds nothing wrong with it. */
static bool up_on_news(struct peers *peers, struct link *link, const struct frame *frame)
{
    const struct peers_owner *owner = &peers->owner;

    (void)link;
    if (frame->type == FRAME_ADDRESS && owner->on_address != NULL)
        owner->on_address(owner->context, frame->from, &frame->address);
    if (frame->type == FRAME_REPORT && owner->on_report != NULL)
        owner->on_report(owner->context, frame->from, &frame->report);
    if (frame->type == FRAME_SUMMARY && owner->on_summary != NULL)
        owner->on_summary(owner->context, frame->from, &frame->summary);
    if (frame->type == FRAME_AUDIENCE && owner->on_audience != NULL)
        owner->on_audience(owner->context, frame->from, &frame->audience);
    if (frame->type == FRAME_SCRIPT && owner->on_script != NULL)
        owner->on_script(owner->context, frame->from, &frame->script);
    return true;
}

/* The base of the channel numbers between two processes. */
static uint64_t numbers_from(const struct peers *peers, const struct peer *peer)
{
    return peers->boot + peer->boot;
}

static bool up_on_channel(struct peers *peers, struct link *link, const struct frame *frame)
{
    const struct peers_owner *owner = &peers->owner;
    struct peer_channel channel = frame->channel;

    channel.number -= numbers_from(peers, link->peer);
    bool is_ours = channel.number > 0 && channel.number <= PEER_CHANNEL_NUMBER_MAX;
    if (is_ours && owner->on_channel != NULL) /* else it is from or for another process */
        owner->on_channel(owner->context, frame->from, &channel);
    return true;
}

static bool up_on_wait(struct peers *peers, struct link *link, const struct frame *frame)
{
    const struct peers_owner *owner = &peers->owner;

    (void)link;
    if (owner->on_block != NULL)
        owner->on_block(owner->context, frame->from, &frame->wait);
    return true;
}

bool peers_refuse_bytes(struct peers *peers, struct link *link, enum frame_fault fault)
{
    if (link->state != LINK_UP)
        return meet_refuse_bytes(peers, link, fault);
    char why[HANDSHAKE_TEXT_MAX];
    snprintf(why, sizeof why, "it has sent a bad frame: %s", frame_fault_text(fault));
    return peers_refuse_link(peers, link, why);
}

/* Whether the frame has the ids of the two nodes of this link. Those of a hello and a refusal are
 * the handshake's. */
bool peers_fits_link(const struct peers *peers, const struct link *link, const struct frame *frame)
{
    return link->state != LINK_UP || frame->type <= FRAME_REFUSAL ||
           (frame->from == link->peer->member.id && frame->to == peers->options.id);
}

bool peers_take_frames(struct peers *peers, struct link *link)
{
    while (link->input.size > 0) {
        struct frame *frame = &peers->frame;
        enum frame_fault fault =
            frame_decode(buffer_front(&link->input), link->input.size, frame, peers->entries);
        if (fault == FRAME_CUT && link->state == LINK_UNAUTHENTICATED &&
            frame->size > FRAME_HELLO_SIZE)
            fault = FRAME_TOO_LARGE;
        if (fault == FRAME_CUT) {
            link->wanted = frame->size;
            link->part_term = frame->type == FRAME_APPEND ? frame->message.term : 0;
            return true;
        }
        if (fault != FRAME_WHOLE)
            return peers_refuse_bytes(peers, link, fault);
        if (!peers_fits_link(peers, link, frame))
            return peers_refuse_link(peers, link, "it has sent a frame with another node's id");
        size_t size = frame->size;
        if (frame->entry_size > 0 && link->state == LINK_UP && !pieces_complete(peers, link, frame))
            return false;
        if (!frame_table[frame->type][link->state](peers, link, frame))
            return false;
        if (link->pending_echo != 0)
            return true; /* the hello stays in the input */
        buffer_take(&link->input, size);
        link->wanted = 0;
    }
    return true;
}

void peers_take_input(struct peers *peers, struct link *link)
{
    size_t budget = PEERS_TURN_BYTES_MAX;

    while (link->readable && budget > 0) {
        size_t size_max = budget;
        if (link->state == LINK_UNAUTHENTICATED)
            size_max = FRAME_HELLO_SIZE - link->input.size;
        ptrdiff_t count = link_receive(link, size_max);
        if (count == 0)
            return;
        if (count < 0) {
            peers_lose_link(peers, link, (int)count);
            return;
        }
        budget -= (size_t)count;
        link->heard_ns = peers->now_ns;
        peers->stats.received_bytes += (uint64_t)count;
        if (link->input.size >= link->wanted && !peers_take_frames(peers, link))
            return;
        if (link->pending_echo != 0)
            return;
        if (link->input.size < link->wanted && link->part_term != 0 && link->state == LINK_UP)
            peers->owner.on_part(peers->owner.context, link->peer->member.id, link->part_term);
    }
}

/* -- Messages out ------------------------------------------------------------------------------ */

static size_t larger(size_t a, size_t b)
{
    return a > b ? a : b;
}

/* A nearly empty queue accepts a whole append, so that an entry of any size can be sent at some
 * point. */
size_t peers_room(const struct peers *peers, uint32_t id, size_t first)
{
    const struct peer *peer = peers_find_up(peers, id);
    if (peer == NULL)
        return 0;
    size_t queued = peer->link->output.size;
    if (queued <= PEERS_SMALL_BYTES_MAX)
        return larger(FRAME_ENTRIES_BYTES_MAX, first);
    return queued < FRAME_ENTRIES_BYTES_MAX ? FRAME_ENTRIES_BYTES_MAX - queued : 0;
}

/* The limit of a queue: the entries that there was room for, and small messages twice, before and
 * after the entries. */
bool peers_reserve(struct link *link, size_t size)
{
    size_t entries = larger(FRAME_ENTRIES_BYTES_MAX, link->appended);

    if (link->output.size + size > entries + 2 * PEERS_SMALL_BYTES_MAX)
        link->broken = -ENOBUFS;
    else if (!buffer_reserve(&link->output, size))
        link->broken = -ENOMEM;
    return link->broken == 0;
}

void peers_queue(struct peers *peers, struct link *link, enum frame_type type, const void *body,
                 const struct iovec *load)
{
    struct buffer *output = &link->output;
    size_t load_size = load == NULL ? 0 : load->iov_len;

    if (!peers_reserve(link, FRAME_SIZE_MAX + load_size))
        return;
    buffer_added(output, frame_encode(type, buffer_end(output), peers->options.id,
                                      link->peer->member.id, body));
    if (load_size > 0)
        buffer_add(output, load->iov_base, load_size);
    link->sent_ns = peers->now_ns;
}

/* The same for node `id`, if its link is up. */
static void queue_to(struct peers *peers, uint32_t id, enum frame_type type, const void *body)
{
    if (peers_is_up(peers, id))
        peers_queue(peers, peers_find(peers, id)->link, type, body, NULL);
}

/* Queues the message alone: its entries follow. */
static void queue_message(struct peers *peers, struct link *link,
                          const struct raft_message *message, const struct entry *entries)
{
    struct buffer *output = &link->output;

    buffer_added(output, frame_encode_message(buffer_end(output), message, entries));
    link->sent_ns = peers->now_ns;
}

/* Sends the queued bytes, with the entries inserted after the first `front` bytes. Only what the
 * socket does not take now is copied. */
static void send_entries(struct peers *peers, struct link *link, size_t front,
                         const struct entry *entries, uint32_t entry_count)
{
    struct iovec parts[RAFT_APPEND_ENTRIES_MAX];

    for (uint32_t i = 0; i < entry_count; i++)
        parts[i] = (struct iovec){ (void *)(uintptr_t)entries[i].bytes, entries[i].size };
    peers->stats.sent_bytes += link_send_lent(link, front, parts, (int)entry_count);
}

static void queue_piecewise(struct peers *peers, struct link *link,
                            const struct raft_message *message, const struct entry *entry)
{
    if (!peers_reserve(link, FRAME_SIZE_MAX))
        return;
    buffer_added(&link->output, frame_encode_piecewise(buffer_end(&link->output), message, entry));
    link->sent_ns = peers->now_ns;
    link->pieces_out = (struct piecewise){ 0 };
}

void peers_send(struct peers *peers, const struct raft_message *message,
                const struct entry *entries)
{
    uint32_t entry_count = message->type == RAFT_APPEND ? message->append.entry_count : 0;
    size_t entries_size = 0;

    assert(message->from == peers->options.id);
    if (!peers_is_up(peers, message->to))
        return;
    struct peer *peer = peers_find(peers, message->to);
    if (entry_count == 1 && pieces_have_gone(peer->link, entries)) {
        queue_piecewise(peers, peer->link, message, entries);
        return;
    }
    for (uint32_t i = 0; i < entry_count; i++)
        entries_size += entries[i].size;
    if (entries_size > 0) {
        assert(entries_size <= peers_room(peers, message->to, entries[0].size));
        peer->link->appended = entries_size;
        bulk_before(peers, peer);
    }
    if (!peers_reserve(peer->link, FRAME_SIZE_MAX + entries_size))
        return;
    struct link *link = peer->link;
    bool lends =
        entries_size >= LENT_BYTES_MIN && !link->write_blocked && !peers_are_cut_off(peers);
    queue_message(peers, link, message, entries);
    size_t front = link->output.size;
    for (uint32_t i = 0; i < entry_count && !lends; i++)
        buffer_add(&link->output, entries[i].bytes, entries[i].size);
    if (entries_size > 0)
        bulk_after(peers, peer, entries_size);
    if (lends)
        send_entries(peers, link, front, entries, entry_count);
}

void peers_send_address(struct peers *peers, uint32_t id, const struct peer_address *address)
{
    queue_to(peers, id, FRAME_ADDRESS, address);
}

void peers_send_report(struct peers *peers, uint32_t id, const struct peer_report *report)
{
    queue_to(peers, id, FRAME_REPORT, report);
}

void peers_send_summary(struct peers *peers, uint32_t id, const struct peer_summary *summary)
{
    queue_to(peers, id, FRAME_SUMMARY, summary);
}

void peers_send_numsub(struct peers *peers, uint32_t id, const struct peer_numsub *audience)
{
    if (peers_is_up(peers, id))
        bulk_queue(peers, peers_find(peers, id), FRAME_AUDIENCE, audience, audience->bytes,
                   audience->size);
}

void peers_send_script(struct peers *peers, uint32_t id, const struct peer_script *script)
{
    if (peers_is_current(peers, id))
        bulk_queue(peers, peers_find(peers, id), FRAME_SCRIPT, script, script->bytes, script->size);
}

void peers_send_snapshot_reply(struct peers *peers, uint32_t id,
                               const struct peer_snapshot_reply *reply)
{
    queue_to(peers, id, FRAME_SNAPSHOT_REPLY, reply);
}

size_t peers_channel_room(const struct peers *peers, uint32_t id)
{
    return peers_is_up(peers, id) ? peers_entries_room(peers, id, CHANNEL_PIECE_MIN) : 0;
}

void peers_send_channel(struct peers *peers, uint32_t id, const struct peer_channel *channel)
{
    if (!peers_is_up(peers, id))
        return;
    struct peer *peer = peers_find(peers, id);
    struct peer_channel sent = *channel;

    sent.number += numbers_from(peers, peer);
    bulk_queue(peers, peer, FRAME_CHANNEL, &sent, channel->bytes, channel->size);
}

void peers_send_block(struct peers *peers, uint32_t id, const struct peer_block *wait)
{
    if (peers_is_up(peers, id))
        bulk_queue(peers, peers_find(peers, id), FRAME_WAIT, wait, wait->bytes, wait->size);
}

uint64_t peers_channel_identity(struct peers *peers, uint32_t id, uint64_t number)
{
    const struct peer *peer = peers_find(peers, id);

    return number + peers->boot + (peer == NULL ? peers->boot : peer->boot);
}

bool peers_have_older(const struct peers *peers)
{
    for (int i = 0; i < PEERS_PLACES; i++) {
        const struct peer *peer = &peers->peers[i];
        if (peer->kind != PEER_NONE && peer->features != 0 &&
            (peer->features & PEER_FEATURE_0_3) == 0)
            return true;
    }
    return false;
}

bool peers_is_current(const struct peers *peers, uint32_t id)
{
    const struct peer *peer = peers_find_up(peers, id);

    return peer != NULL && (peer->features & PEER_FEATURE_0_3) != 0;
}

bool peers_have_unknown(const struct peers *peers)
{
    for (int i = 0; i < PEERS_PLACES; i++)
        if (peers->peers[i].kind == PEER_MEMBER && peers->peers[i].features == 0)
            return true;
    return false;
}

void peers_refuse_older(struct peers *peers)
{
    peers->options.refuses_older = true;
}
