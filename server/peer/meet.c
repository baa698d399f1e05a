/* Unauthenticated links on the peer port, and both sides of the handshake.
 *
 * The port is open to everyone, so an unauthenticated link gets little: one of
 * PEERS_UNAUTHENTICATED_MAX slots, for PEERS_HANDSHAKE_MS, and memory for one hello; longer
 * messages are not read. A connection that does not begin with a frame (a web browser, a scanner)
 * is dropped at its first byte. A node in the wrong place gets a refusal with the reason.
 *
 * Two nodes that dial each other at once. One connection must stay, and both nodes must agree on
 * which; otherwise each would close the other's for ever. The rule uses what both know: the
 * connection dialled by the lower id stays, and a connection to an unknown node (a seed) gives way
 * to any other. If the node that is dialled has a better connection of its own, with its hello
 * already sent, it refuses the worse one (FRAME_CROSSED, which is not an error). If its own is
 * worse, it gives that up. A connection does not count before the hello is sent on it: its address
 * may be wrong.
 *
 * Two live processes with one id. A link that is up and was heard from recently wins over a process
 * with another data directory, unless that one is the directory that the members expect. A process
 * with the same directory may be the same node, back before we noticed that its old connection was
 * dead; or a copy, for instance of a cloned machine. So we send an echo on the old link, and the
 * newcomer's hello waits:
 *
 *     the old link answers        both are alive: the newcomer is a copy, and is refused
 *     it ends                     as at once when a process is killed: the newcomer replaces it
 *     it is silent                for PEERS_RIVAL_HEARTBEATS, or until the newcomer has waited for
 *                                 PEERS_ANSWER_MS, as after a power failure: replaced too
 *
 * A copy is remembered by its boot number, which each process draws at random. It is refused even
 * while the original restarts; otherwise it would take over then, with older data. To use the copy
 * for good, restart it.
 *
 * A process that was replaced while it was suspended, and then returns, is refused while its
 * successor's link is up: only the successor knows what has been acknowledged since. When the
 * successor is gone, it is accepted again. (Its hello may also be a replay of a dead process's. The
 * link that this opens soon falls silent, and the real node is accepted again.) */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/peer/core.h"

#define RENEW_HEARTBEATS 10u /* between two links that are made anew */

/* -- Unauthenticated links --------------------------------------------------------------------- */

static struct link **find_slot(struct peers *peers)
{
    struct link **oldest = &peers->unauthenticated[0];

    for (int i = 0; i < PEERS_UNAUTHENTICATED_MAX; i++) {
        struct link **slot = &peers->unauthenticated[i];
        if (i >= peers->unauthenticated_end)
            peers->unauthenticated_end = i + 1;
        if (*slot == NULL)
            return slot;
        if ((*slot)->opened_ns < (*oldest)->opened_ns)
            oldest = slot;
    }
    (void)meet_refuse(peers, *oldest, "it has not sent a hello, and other connections are waiting");
    return oldest;
}

static void note_accept(struct peers *peers, int code)
{
    char why[128];

    snprintf(why, sizeof why, "cannot accept connections for now: %s", strerror(-code));
    peers_note(peers, &peers->accept_note, "peer port", why);
}

static void admit(struct peers *peers, int fd, const struct os_address *from)
{
    struct link **slot = find_slot(peers);
    int code;
    struct link *link =
        link_new(peers->os, peers->reactor, fd, LINK_UNAUTHENTICATED, peers->now_ns, &code);

    if (link == NULL) {
        note_accept(peers, code);
        return;
    }
    os_address_format(from, link->name, sizeof link->name);
    *slot = link;
}

void meet_accept(struct peers *peers)
{
    if (peers->accept_at_ns > peers->now_ns)
        return;
    peers->accept_at_ns = 0;
    for (int i = 0; i < PEERS_ACCEPTS_MAX && listener_is_ready(peers->options.listener); i++) {
        struct os_address from;
        int fd = listener_accept(peers->options.listener, &from);
        if (fd >= 0) {
            admit(peers, fd, &from);
        } else if (fd != -EAGAIN) {
            note_accept(peers, fd);
            peers->accept_at_ns = peers->now_ns + PEERS_ACCEPT_PAUSE_MS * NS_PER_MS;
            return;
        }
    }
}

void meet_unauthenticated(struct peers *peers)
{
    for (int i = 0; i < peers->unauthenticated_end; i++) {
        struct link *link = peers->unauthenticated[i];
        if (link == NULL)
            continue;
        if (!link->write_blocked && link_has_output(link))
            peers->stats.sent_bytes += link_send(link); /* the rest of a TLS handshake */
        if (link->pending_echo == 0)
            peers_take_input(peers, link);
        else
            (void)peers_take_frames(peers, link); /* check its waiting hello again */
        bool is_still_strange = peers->unauthenticated[i] == link;
        if (is_still_strange && peers->now_ns >= link->opened_ns + PEERS_HANDSHAKE_MS * NS_PER_MS)
            (void)meet_refuse(peers, link, "it has not sent a hello in time");
    }
}

static void forget_unauthenticated(struct peers *peers, const struct link *link)
{
    for (int i = 0; i < PEERS_UNAUTHENTICATED_MAX; i++) {
        if (peers->unauthenticated[i] == link)
            peers->unauthenticated[i] = NULL;
    }
}

void meet_drop(struct peers *peers, struct link *link)
{
    forget_unauthenticated(peers, link);
    link_free(link);
}

/* -- Refusals ---------------------------------------------------------------------------------- */

static void drop_either(struct peers *peers, struct link *link)
{
    if (link->peer == NULL)
        meet_drop(peers, link);
    else
        peers_drop(peers, link->peer, "refused");
}

bool meet_refuse(struct peers *peers, struct link *link, const char *why)
{
    struct note *note = link->peer == NULL ? &peers->notes[0] : peers_note_of(peers, link->peer);

    peers->stats.refused_handshakes++;
    peers_note(peers, note, link->name, why);
    drop_either(peers, link);
    return false;
}

void meet_refused_by_peer(struct peers *peers, const struct frame *refusal, const char *why)
{
    const struct peers_owner *owner = &peers->owner;
    uint16_t reason = refusal->refusal.reason;

    if (reason > FRAME_REASON_END)
        reason = FRAME_REASON_END;
    if (owner->on_refused_by_peer != NULL)
        owner->on_refused_by_peer(owner->context, refusal->from, (enum frame_reason)reason, why);
}

/* Sends a frame in one attempt. What the socket does not take goes before TLS, or is lost. */
static void send_to_unauthenticated(struct peers *peers, struct link *link, uint32_t to,
                                    enum frame_type type, const void *body)
{
    struct buffer *output = &link->output;

    if (!buffer_reserve(output, FRAME_SIZE_MAX))
        return;
    buffer_added(output, frame_encode(type, buffer_end(output), peers->options.id, to, body));
    peers->stats.sent_bytes += link_send(link);
}

/* Sends the last message of this link, in one attempt. `hello`: what is refused; NULL: no valid
 * hello. */
static void send_refusal(struct peers *peers, struct link *link, const struct frame *hello,
                         enum frame_reason reason)
{
    uint32_t to = hello == NULL ? RAFT_NODE_NONE : hello->from;
    struct frame_refusal refusal = handshake_refusal(&peers->options, reason);

    if (reason == FRAME_WRONG_PROTOCOL && hello != NULL &&
        handshake_is_too_old(&peers->options, &hello->hello))
        refusal.protocol_min = refusal.protocol_max = FRAME_PROTOCOL_OF_RELEASES;
    send_to_unauthenticated(peers, link, to, FRAME_REFUSAL, &refusal);
}

/* Errors of the text protocol begin like this, and it answers our hello with one. */
static bool is_client_port(const struct link *link)
{
    static const char beginning[] = "ERR_";
    size_t size = sizeof beginning - 1;

    return link->peer != NULL && link->input.size >= size &&
           memcmp(buffer_front(&link->input), beginning, size) == 0;
}

bool meet_refuse_bytes(struct peers *peers, struct link *link, enum frame_fault fault)
{
    if (is_client_port(link))
        return meet_refuse(peers, link,
                           "this is the client port of a node: nodes connect to its LogPort");
    if (fault != FRAME_NOT_ONE)
        peers->stats.bad_frames++;
    if (fault == FRAME_BAD_VERSION)
        send_refusal(peers, link, NULL, FRAME_WRONG_PROTOCOL);
    char why[128];
    snprintf(why, sizeof why, "its first message is not a hello: %s", frame_fault_text(fault));
    return meet_refuse(peers, link, why);
}

/* Tells only the other side, since this is not an error. */
static bool refuse_crossed(struct peers *peers, struct link *link, const struct frame *hello)
{
    send_refusal(peers, link, hello, FRAME_CROSSED);
    meet_drop(peers, link);
    return false;
}

/* Reports the reason here, and sends it to the other side. */
static bool refuse_hello(struct peers *peers, struct link *link, const struct frame *hello,
                         enum frame_reason reason)
{
    struct note *note = link->peer == NULL ? &peers->notes[reason] : &link->peer->note;
    char name[LINK_NAME_MAX + 32], why[HANDSHAKE_TEXT_MAX];

    peers->stats.refused_handshakes++;
    if (link->peer == NULL)
        snprintf(name, sizeof name, "node %" PRIu32 " at %s", hello->from, link->name);
    else
        snprintf(name, sizeof name, "%s", link->name);
    handshake_explain(reason, &peers->options, hello, why);
    peers_note(peers, note, name, why);
    send_refusal(peers, link, hello, reason);
    struct peer *peer = link->peer;
    if (link->state == LINK_GREETING)
        reach_avoid(peers, peer);
    drop_either(peers, link);
    if (peer != NULL) {
        peer->is_refused = true;
        peer->lacks_key = reason == FRAME_NEEDS_TLS;
        reach_much_later(peers, peer);
    }
    return false;
}

bool refuse_unauthenticated(struct peers *peers, struct link *link, const struct frame *frame)
{
    (void)frame;
    peers->stats.bad_frames++;
    return meet_refuse(peers, link, "it must send a hello first");
}

/* -- Hellos ------------------------------------------------------------------------------------ */

void meet_send_hello(struct peers *peers, struct link *link)
{
    struct frame_hello hello = handshake_hello(&peers->options, peers->servers, peers->boot);

    peers_queue(peers, link, FRAME_HELLO, &hello, NULL);
}

static bool was_heard_lately(const struct peers *peers, const struct link *link)
{
    uint64_t recent_ns = PEERS_RIVAL_HEARTBEATS * NS_PER_MS * peers->options.heartbeat_ms;
    return peers->now_ns - link->heard_ns < recent_ns;
}

static bool is_alive(const struct peers *peers, const struct peer *peer)
{
    const struct link *link = peer->link;

    return link != NULL && link->state == LINK_UP && link->broken == 0 &&
           was_heard_lately(peers, link);
}

/* Whether the hello shows that its sender is a rival; see the essay above. */
static bool is_rival(struct peers *peers, const struct frame *frame)
{
    const struct peer *peer = peers_find(peers, frame->from);
    const struct frame_hello *hello = &frame->hello;

    if (peer == NULL)
        return false;
    if (hello->incarnation == peer->incarnation)
        return hello->boot == peer->copy_boot ||
               (hello->boot == peer->replaced_boot && is_alive(peers, peer));
    bool is_better = peers_fits(peer, hello->incarnation) && !peers_fits(peer, peer->incarnation);
    return is_alive(peers, peer) && !is_better;
}

/* Whether an unauthenticated link may still be a rival although its hello does not show it. Then
 * its hello waits for the result of an echo. */
static bool may_be_rival(struct peers *peers, struct link *link, struct peer *peer,
                         uint64_t incarnation)
{
    bool is_late = peers->now_ns >= link->opened_ns + PEERS_ANSWER_MS * NS_PER_MS;

    if (!is_alive(peers, peer) || incarnation != peer->incarnation || is_late)
        return false;
    if (link->pending_echo == 0)
        link->pending_echo = bulk_ask(peers, peer);
    return true;
}

void meet_answered(struct peers *peers, uint64_t number)
{
    for (int i = 0; i < PEERS_UNAUTHENTICATED_MAX; i++) {
        struct link *link = peers->unauthenticated[i];
        if (link != NULL && link->pending_echo != 0 && link->pending_echo == number)
            link->has_rival = true;
    }
}

/* Whether the sender of `hello` must give way to the link that the peer already has. If that link
 * is up and the peer has dialled it, the peer has given it up by dialling again. */
static bool is_crossed(const struct peers *peers, const struct peer *peer,
                       const struct frame *hello)
{
    const struct link *link = peer->link;
    bool is_to_anyone = hello->to == RAFT_NODE_NONE;
    bool is_ours_better = peers->options.id < hello->from || is_to_anyone;

    if (link == NULL)
        return false;
    if (link->state == LINK_GREETING)
        return is_ours_better;
    if (hello->hello.boot != peer->boot || !was_heard_lately(peers, link))
        return false;
    return link->is_ours ? is_ours_better : is_to_anyone;
}

static enum frame_reason ask_owner(struct peers *peers, uint32_t id, uint64_t incarnation)
{
    static const enum frame_reason reasons[] = {
        [PEERS_ACCEPT] = FRAME_ACCEPTED,
        [PEERS_UNKNOWN] = FRAME_UNKNOWN_NODE,
        [PEERS_REMOVED] = FRAME_REMOVED_NODE,
        [PEERS_OTHER_DIRECTORY] = FRAME_OTHER_DIRECTORY,
    };
    const struct peers_owner *owner = &peers->owner;
    const struct peer *peer = peers_find(peers, id);
    bool is_member = peer != NULL && peer->kind == PEER_MEMBER;

    if (owner->on_hello == NULL)
        return is_member ? FRAME_ACCEPTED : FRAME_UNKNOWN_NODE;
    return reasons[owner->on_hello(owner->context, id, incarnation)];
}

void meet_dismiss(struct peers *peers, const struct peer *peer)
{
    const struct frame hello = { .type = FRAME_HELLO, .from = peer->member.id };

    if (peer->link->state != LINK_UP)
        return;
    enum frame_reason reason = ask_owner(peers, hello.from, peer->incarnation);
    if (reason != FRAME_ACCEPTED)
        send_refusal(peers, peer->link, &hello, reason);
}

static void recheck_link(struct peers *peers, struct peer *peer)
{
    struct link *link = peer->link;
    struct frame hello = { .type = FRAME_HELLO,
                           .from = peer->member.id,
                           .hello.incarnation = peer->incarnation };

    if (link == NULL && peer->kind == PEER_MEMBER && peer->is_refused) {
        reach_forgive(peer);
        dial_init(&peer->dial, peers->now_ns);
    }
    bool reconnect_due = peer->reconnect_due;
    peer->reconnect_due = false;
    if (link == NULL || link->state != LINK_UP)
        return;
    if (reconnect_due) {
        peers_drop(peers, peer, "another node reports that it has another data directory");
        return;
    }
    if (peers->options.requires_tls && link->tls == NULL) {
        peers_drop(peers, peer, "it is not encrypted, and must be from now on (PeerTls)");
        return;
    }
    enum frame_reason reason = ask_owner(peers, hello.from, peer->incarnation);
    if (reason != FRAME_ACCEPTED)
        (void)refuse_hello(peers, link, &hello, reason);
}

void peers_recheck_links(struct peers *peers)
{
    peers->recheck_due = true;
}

void peers_reconnect(struct peers *peers, uint32_t id)
{
    struct peer *peer = peers_find(peers, id);

    if (peer == NULL)
        return;
    peer->reconnect_due = true;
    peers->recheck_due = true;
}

/* Makes the next of the links anew that could be encrypted by now. Whoever loses the leader that way
 * finds it again at once, and is elected by nobody, as long as the others hear the leader. So there is
 * one link at a time; and if all nodes get the key at once, one node after the other. */
static void renew_next(struct peers *peers)
{
    const uint64_t pause_ns = RENEW_HEARTBEATS * peers->options.heartbeat_ms * NS_PER_MS;
    struct peer *next = NULL;
    uint64_t before = 0;

    for (int i = 0; i < peers->slot_end; i++) {
        struct peer *peer = &peers->peers[i];
        before += peer->kind == PEER_MEMBER && peer->member.id < peers->options.id;
        if (peer->kind != PEER_MEMBER || peer->member.id == peers->options.id)
            continue;
        if (peer->link == NULL || peer->link->state != LINK_UP)
            return;
        if (peer->renew_due && peer->link->tls == NULL)
            next = peer;
    }
    peers->renews = next != NULL;
    if (peers->renew_at_ns == 0)
        peers->renew_at_ns = peers->now_ns + before * (uint64_t)peers->member_count * pause_ns;
    if (next == NULL || peers->now_ns < peers->renew_at_ns)
        return;
    peers->renew_at_ns = peers->now_ns + pause_ns;
    next->renew_due = false;
    peers_drop(peers, next, "it can be encrypted now");
}

/* The owner may request another check when it hears of a dropped link: that one waits for the next
 * turn. */
void meet_recheck(struct peers *peers)
{
    if (peers->renews)
        renew_next(peers);
    if (!peers->recheck_due)
        return;
    peers->recheck_due = false;
    for (int i = 0; i < PEERS_LINKS_MAX; i++)
        recheck_link(peers, &peers->peers[i]);
}

/* The node at the other end of an unauthenticated link, or of the seed's, is known: it is
 * `peer`. */
static void name_link(struct link *link, struct peer *peer)
{
    char address[LINK_NAME_MAX];

    memcpy(address, link->name, sizeof address);
    snprintf(link->name, sizeof link->name, "node %" PRIu32 " at %.128s", peer->member.id, address);
    link->peer = peer;
    peer->link = link;
}

/* The unauthenticated link comes from this peer. Its previous link, if any, is closed. */
static void adopt(struct peers *peers, struct link *link, struct peer *peer,
                  const struct frame_hello *hello)
{
    if (peer->link != NULL)
        peers_unlink(peers, peer, "replaced by a newer connection");
    forget_unauthenticated(peers, link);
    link->pending_echo = 0;
    name_link(link, peer);
    meet_send_hello(peers, link);
    peers_set_up(peers, peer, hello);
}

/* Remembers a proven copy. A machine that was cloned while running has the same boot number as the
 * original, which must be accepted again. */
static void remember_copy(struct peers *peers, const struct frame *hello)
{
    struct peer *peer = peers_find(peers, hello->from);

    if (peer != NULL && hello->hello.boot != peer->boot)
        peer->copy_boot = hello->hello.boot;
}

/* Judges a hello by itself: whether its sender belongs to our cluster, and has its key if that is
 * required. */
static enum frame_reason judge_alone(const struct peers *peers, const struct link *link,
                                     const struct frame *hello, uint32_t dialled)
{
    enum frame_reason reason = handshake_judge(&peers->options, peers->servers, hello, dialled);
    bool has_key = link->tls != NULL || (hello->hello.features & PEER_FEATURE_TLS) != 0;

    if (reason == FRAME_ACCEPTED && peers->options.requires_tls && !has_key)
        return FRAME_NEEDS_TLS;
    return reason;
}

/* Whether this hello is followed by TLS: both nodes have a key. */
static bool begins_tls(const struct peers *peers, const struct link *link,
                       const struct frame *hello)
{
    return link->tls == NULL && peers->options.tls != NULL &&
           (hello->hello.features & PEER_FEATURE_TLS) != 0;
}

static enum frame_reason judge_unauthenticated(struct peers *peers, const struct link *link,
                                               const struct frame *hello)
{
    const struct peer *peer = peers_find(peers, hello->from);

    if (link->has_rival)
        return FRAME_RIVAL;
    if (is_rival(peers, hello))
        return FRAME_RIVAL;
    if (peer != NULL && is_crossed(peers, peer, hello))
        return FRAME_CROSSED;
    return ask_owner(peers, hello->from, hello->hello.incarnation);
}

/* The hello before TLS proves nothing, and changes nothing here. */
static bool unauthenticated_begins_tls(struct peers *peers, struct link *link,
                                       const struct frame *frame)
{
    struct frame_hello hello = handshake_hello(&peers->options, peers->servers, peers->boot);

    send_to_unauthenticated(peers, link, frame->from, FRAME_HELLO, &hello);
    return link_encrypt(link, peers->options.tls, frame->size) ||
           meet_refuse(peers, link, "no memory for TLS");
}

bool unauthenticated_on_hello(struct peers *peers, struct link *link, const struct frame *frame)
{
    enum frame_reason reason = judge_alone(peers, link, frame, RAFT_NODE_NONE);

    if (reason == FRAME_ACCEPTED && begins_tls(peers, link, frame))
        return unauthenticated_begins_tls(peers, link, frame);
    if (reason == FRAME_ACCEPTED)
        reason = judge_unauthenticated(peers, link, frame);

    if (link->has_rival)
        remember_copy(peers, frame);
    if (reason == FRAME_CROSSED)
        return refuse_crossed(peers, link, frame);
    if (reason != FRAME_ACCEPTED)
        return refuse_hello(peers, link, frame, reason);
    /* The peer has closed this connection: both had dialled, and it keeps the other one. */
    if (link->ended) {
        meet_drop(peers, link);
        return false;
    }
    struct peer *peer = peers_find(peers, frame->from);
    if (peer != NULL && may_be_rival(peers, link, peer, frame->hello.incarnation))
        return true;
    if (peer == NULL)
        peer = roster_add_guest(peers, frame->from);
    adopt(peers, link, peer, &frame->hello);
    return true;
}

/* Whether the seed's node already has a link that should stay. When it answered us, it had none, so
 * any link that it has dialled since was to an unknown node too. Of these two, the lower id's
 * stays. */
static bool seed_is_redundant(const struct peers *peers, const struct peer *peer, uint64_t boot)
{
    const struct link *link = peer->link;

    if (link == NULL)
        return false;
    if (is_alive(peers, peer) && peer->boot != boot)
        return true; /* one of the two is a copy, and this link is already up */
    return link->is_ours || peers->options.id > peer->member.id;
}

/* The seed's hello has given its id. */
static bool seed_on_hello(struct peers *peers, struct link *link, const struct frame *frame)
{
    struct peer *seed = link->peer;
    struct peer *peer = peers_find(peers, frame->from);

    if (peer != NULL && seed_is_redundant(peers, peer, frame->hello.boot)) {
        peers_drop(peers, seed, "the node at this address is connected already");
        return false;
    }
    if (peer == NULL)
        peer = roster_add_guest(peers, frame->from);
    if (peer->link != NULL)
        peers_unlink(peers, peer, "replaced by a newer connection");
    seed->link = NULL;
    reach_later(peers, seed, false);
    name_link(link, peer);
    peers_set_up(peers, peer, &frame->hello);
    return true;
}

/* With several possible addresses, only the expected node is accepted: it must have the expected
 * data directory, or know our cluster. Another cluster may be at an old address by now, with nodes
 * that are still empty. */
static bool is_expected_node(const struct peers *peers, const struct peer *peer,
                             const struct frame_hello *hello)
{
    bool is_of_ours = handshake_knows_cluster(peers->options.cluster_id) &&
                      handshake_knows_cluster(hello->cluster_id);

    bool is_named = peer->member.targets[0].port != 0; /* by the members, with its directory */

    return peer->member.targets[1].port == 0 || is_of_ours ||
           (is_named && peers_fits(peer, hello->incarnation));
}

/* Reports the reason here, but does not send it. An empty node takes a refusal to mean that its
 * cluster has begun without it, and would not vote. */
static bool drop_wrong_node(struct peers *peers, struct link *link, const struct frame *hello,
                            enum frame_reason reason)
{
    struct peer *peer = link->peer;
    char why[HANDSHAKE_TEXT_MAX];

    handshake_explain(reason, &peers->options, hello, why);
    peers_note(peers, &peer->note, link->name, why);
    reach_avoid(peers, peer);
    peers_drop(peers, peer, "it is another node");
    return false;
}

bool greeting_on_hello(struct peers *peers, struct link *link, const struct frame *frame)
{
    enum frame_reason reason = judge_alone(peers, link, frame, link->peer->member.id);

    if (reason == FRAME_ACCEPTED && begins_tls(peers, link, frame)) {
        if (!link_encrypt(link, peers->options.tls, frame->size))
            return meet_refuse(peers, link, "no memory for TLS");
        meet_send_hello(peers, link);
        return true;
    }
    if (reason == FRAME_ACCEPTED && is_rival(peers, frame))
        reason = FRAME_RIVAL;
    if (reason == FRAME_ACCEPTED)
        reason = ask_owner(peers, frame->from, frame->hello.incarnation);
    if (reason == FRAME_ACCEPTED && !is_expected_node(peers, link->peer, &frame->hello))
        return drop_wrong_node(peers, link, frame, FRAME_OTHER_DIRECTORY);
    if (reason != FRAME_ACCEPTED && reach_is_elsewhere(link->peer))
        return drop_wrong_node(peers, link, frame, reason);
    if (reason != FRAME_ACCEPTED)
        return refuse_hello(peers, link, frame, reason);
    if (link->peer->kind == PEER_SEED)
        return seed_on_hello(peers, link, frame);
    peers_set_up(peers, link->peer, &frame->hello);
    return true;
}

/* Whether the node that refused us is not the one that we were looking for. */
static bool is_wrong_node(uint16_t reason)
{
    return reason == FRAME_WRONG_CLUSTER || reason == FRAME_OTHER_CLUSTER ||
           reason == FRAME_WRONG_NODE;
}

bool greeting_on_refusal(struct peers *peers, struct link *link, const struct frame *frame)
{
    char why[HANDSHAKE_TEXT_MAX];

    if (frame->refusal.reason == FRAME_CROSSED) { /* the other connection exists, or soon will */
        peers_drop(peers, link->peer, "both nodes have connected at once");
        return false;
    }
    handshake_explain_refusal(&peers->options, frame, why);
    if (link->tls != NULL || !peers->options.requires_tls) /* else anyone may have said so */
        meet_refused_by_peer(peers, frame, why);
    link->peer->lacks_key = frame->refusal.reason == FRAME_NEEDS_TLS;
    if (is_wrong_node(frame->refusal.reason))
        reach_avoid(peers, link->peer);
    return meet_refuse(peers, link, why);
}
