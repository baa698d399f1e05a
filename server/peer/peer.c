/* The links to the other nodes: how they begin and end, their timers, and the turn. reach.c and
 * meet.c set them up, roster.c decides with which nodes, and messages.c has what they carry.
 *
 * A turn costs one read for each link that the reactor has reported, one write for each link with
 * output, and a loop over some twenty peers and a few unauthenticated links, whose deadlines are
 * computed and not stored. An idle link sends one 32-byte frame every PEERS_ALIVE_HEARTBEATS. */
#include "server/peer/peer.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/deadline.h"
#include "server/peer/core.h"

/* -- Creation and release ---------------------------------------------------------------------- */

static void set_seed(struct peers *peers)
{
    const struct peers_options *options = &peers->options;
    const struct peers_member member = { .id = RAFT_NODE_NONE, .targets = { options->seed } };
    struct peer *seed = &peers->peers[PEERS_PLACES - 1];

    if (options->seed.port == 0)
        return;
    seed->kind = PEER_SEED;
    peers->slot_end = PEERS_PLACES;
    (void)reach_follow(peers, seed, &member);
    dial_init(&seed->dial, peers->now_ns);
}

struct peers *peers_new(struct os *os, struct reactor *reactor, const struct peers_options *options,
                        const struct peers_owner *owner, uint64_t now_ns, int *code)
{
    assert(options->id != RAFT_NODE_NONE);
    assert(options->heartbeat_ms >= 1);
    assert(strlen(options->cluster) >= 1 && strlen(options->cluster) < FRAME_CLUSTER_MAX);

    struct peers *peers = calloc(1, sizeof *peers);
    if (peers == NULL) {
        *code = -ENOMEM;
        return NULL;
    }
    peers->os = os;
    peers->reactor = reactor;
    peers->owner = *owner;
    peers->options = *options;
    snprintf(peers->cluster, sizeof peers->cluster, "%s", options->cluster);
    peers->options.cluster = peers->cluster;
    os_random(os, &peers->boot, sizeof peers->boot);
    peers->boot += peers->boot == 0;
    peers->now_ns = now_ns;
    peers->names.fd = -1;
    peers->servers = handshake_servers(&peers->options, NULL, 0);

    set_seed(peers);
    int result = listener_start(options->listener, reactor, REACTOR_PEER, PEERS_BACKLOG);
    if (result < 0) {
        *code = result;
        peers_free(peers);
        return NULL;
    }
    return peers;
}

void peers_free(struct peers *peers)
{
    if (peers == NULL)
        return;
    for (int i = 0; i < PEERS_UNAUTHENTICATED_MAX; i++)
        link_free(peers->unauthenticated[i]);
    for (int i = 0; i < PEERS_PLACES; i++) {
        link_free(peers->peers[i].link);
        reach_stop(&peers->peers[i]);
    }
    names_close(peers);
    listener_close(peers->options.listener);
    free(peers);
}

/* -- Reports ----------------------------------------------------------------------------------- */

void peers_note(struct peers *peers, struct note *note, const char *name, const char *why)
{
    char text[2 * HANDSHAKE_TEXT_MAX];

    if (peers->now_ns < note->quiet_until_ns) {
        note->suppressed++;
        return;
    }
    if (note->suppressed == 0)
        snprintf(text, sizeof text, "%s", why);
    else
        snprintf(text, sizeof text, "%s (%" PRIu64 " more since the last report)", why,
                 note->suppressed);
    note->quiet_ms = note->suppressed == 0 ? PEERS_NOTE_QUIET_MS_MIN : 2 * note->quiet_ms;
    if (note->quiet_ms > PEERS_NOTE_QUIET_MS_MAX)
        note->quiet_ms = PEERS_NOTE_QUIET_MS_MAX;
    note->quiet_until_ns = peers->now_ns + note->quiet_ms * NS_PER_MS;
    note->suppressed = 0;
    peers->owner.on_refused(peers->owner.context, name, text);
}

struct note *peers_note_of(struct peers *peers, struct peer *peer)
{
    return peer->kind == PEER_GUEST ? &peers->guest_note : &peer->note;
}

static const char *explain_code(int code)
{
    switch (code) {
    case -EPIPE:
        return "it has closed the connection";
    case -ENOBUFS:
        return "it does not read the data that is sent to it";
    case -EKEYREJECTED:
        return "it has another cluster key: compare the ClusterKeyFile of both nodes";
    case -EPROTONOSUPPORT:
        return "it has no cipher or group in common: compare the openssl.cnf of both machines";
    case -EPROTO:
        return "it does not speak TLS, or its data was changed on the way";
    default:
        return strerror(-code);
    }
}

/* -- A link's end, and its beginning ----------------------------------------------------------- */

bool peers_fits(const struct peer *peer, uint64_t incarnation)
{
    return peer->member.incarnation == 0 || peer->member.incarnation == incarnation;
}

void peers_set_up(struct peers *peers, struct peer *peer, const struct frame_hello *hello)
{
    assert(peer->link->state == LINK_UNAUTHENTICATED || peer->link->state == LINK_GREETING);
    reach_stop(peer);
    reach_forgive(peer);
    peer->link->state = LINK_UP;
    if (hello->boot != peer->boot)
        peer->replaced_boot = peer->boot;
    peer->incarnation = hello->incarnation;
    peer->boot = hello->boot;
    peer->knows_cluster = handshake_knows_cluster(hello->cluster_id);
    peer->is_refused = peer->lacks_key = false;
    peer->up_ns = peers->now_ns;
    peers->stats.up++;
    peers->stats.connects++;
    bulk_start(peers, peer, hello->features);
    peers->owner.on_up(peers->owner.context, peer->member.id, hello->incarnation, hello->boot);
}

void peers_unlink(struct peers *peers, struct peer *peer, const char *why)
{
    struct link *link = peer->link;
    bool was_up = link->state == LINK_UP;
    bool was_steady = was_up && peers->now_ns - peer->up_ns >= DIAL_STEADY_MS * NS_PER_MS;

    peer->link = NULL;
    link_free(link);
    if (was_steady) { /* later failures are unrelated to earlier ones */
        dial_reset(&peer->dial);
        dial_reset(&peers->peers[PEERS_PLACES - 1].dial);
        peer->note = (struct note){ 0 };
    }
    reach_later(peers, peer, was_up);
    if (was_up) {
        assert(peers->stats.up > 0);
        peers->stats.up--;
        if (peer->kind == PEER_MEMBER)
            peers->alone_since_ns = peers->now_ns;
        peers->owner.on_down(peers->owner.context, peer->member.id, why);
    }
}

void peers_drop(struct peers *peers, struct peer *peer, const char *why)
{
    peers_unlink(peers, peer, why);
    if (peer->kind == PEER_GUEST)
        *peer = (struct peer){ .kind = PEER_NONE };
}

void peers_lose_link(struct peers *peers, struct link *link, int code)
{
    if (link->state == LINK_UNAUTHENTICATED &&
        (code == -EKEYREJECTED || code == -EPROTO || code == -EPROTONOSUPPORT)) {
        (void)meet_refuse(peers, link, explain_code(code));
    } else if (link->state == LINK_UNAUTHENTICATED) {
        meet_drop(peers, link); /* connected and closed at once: a health check or a scan */
    } else if (link->state == LINK_UP) {
        peers_drop(peers, link->peer, explain_code(code));
    } else {
        link->peer->lacks_key = code == -EKEYREJECTED;
        reach_give_up(peers, link->peer, explain_code(code));
    }
}

/* -- Time -------------------------------------------------------------------------------------- */

static uint64_t heartbeats_ns(const struct peers *peers, uint32_t count)
{
    return count * NS_PER_MS * peers->options.heartbeat_ms;
}

static uint64_t silence_ms(const struct peers *peers)
{
    return (uint64_t)PEERS_SILENT_HEARTBEATS * peers->options.heartbeat_ms + peers->patience_ms;
}

static uint64_t silent_at_ns(const struct peers *peers, const struct link *link)
{
    return link->heard_ns + silence_ms(peers) * NS_PER_MS;
}

static uint64_t alive_at_ns(const struct peers *peers, const struct link *link)
{
    return link->sent_ns + heartbeats_ns(peers, PEERS_ALIVE_HEARTBEATS);
}

void peers_set_patience(struct peers *peers, uint64_t patience_ms)
{
    peers->patience_ms = patience_ms;
}

/* When the link's next timer is due. */
static uint64_t link_at_ns(const struct peers *peers, const struct link *link)
{
    if (link->state != LINK_UP)
        return link->opened_ns + PEERS_HANDSHAKE_MS * NS_PER_MS;
    uint64_t silent_ns = silent_at_ns(peers, link);
    uint64_t alive_ns = alive_at_ns(peers, link);
    return silent_ns < alive_ns ? silent_ns : alive_ns;
}

/* Sends a sign of life on an idle link. If output is waiting, that is enough. */
static void send_alive(struct peers *peers, struct peer *peer)
{
    peer->link->sent_ns = peers->now_ns;
    if (peer->link->output.size == 0)
        peers_queue(peers, peer->link, FRAME_ALIVE, NULL, NULL);
}

static void watch_time(struct peers *peers, struct peer *peer)
{
    struct link *link = peer->link;
    char why[HANDSHAKE_TEXT_MAX];

    if (link == NULL)
        return;
    /* If there is a turn anyway, send it up to a heartbeat early, so that an idle node need not
     * wake up for it. */
    bool may_tell = link->state == LINK_UP &&
                    peers->now_ns + heartbeats_ns(peers, 1) >= alive_at_ns(peers, link);
    if (!may_tell && peers->now_ns < link_at_ns(peers, link))
        return;
    if (link->state == LINK_GREETING) {
        reach_give_up(peers, peer, "it has not answered our hello in time");
    } else if (peers->now_ns >= silent_at_ns(peers, link)) {
        snprintf(why, sizeof why, "no data from it for %" PRIu64 " ms", silence_ms(peers));
        peers_drop(peers, peer, why);
    } else {
        send_alive(peers, peer);
    }
}

/* Runs before any I/O of the turn, when buffers are most likely to be empty. */
static void tidy(struct peers *peers)
{
    if (peers->now_ns < peers->tidy_ns)
        return;
    peers->tidy_ns = peers->now_ns + PEERS_TIDY_MS * NS_PER_MS;
    for (int i = 0; i < peers->slot_end; i++) {
        if (peers->peers[i].link == NULL)
            continue;
        link_tidy(peers->peers[i].link);
        pieces_tidy(peers->peers[i].link);
    }
}

/* -- The turn ---------------------------------------------------------------------------------- */

static void turn_link(struct peers *peers, struct peer *peer)
{
    struct link *link = peer->link;

    if (link == NULL)
        return;
    if (link->broken != 0)
        peers_lose_link(peers, link, link->broken);
    else
        peers_take_input(peers, link);
}

/* Handles closed links first. If the leader is gone and another node asks for our vote, we must
 * already know that it is gone. */
static void turn_links(struct peers *peers)
{
    bool had_ended[PEERS_PLACES] = { false };

    for (int i = 0; i < peers->slot_end; i++) {
        struct link *link = peers->peers[i].link;
        had_ended[i] = link != NULL && link->ended;
        if (had_ended[i])
            turn_link(peers, &peers->peers[i]);
    }
    for (int i = 0; i < peers->slot_end; i++)
        if (!had_ended[i])
            turn_link(peers, &peers->peers[i]);
}

void peers_cut_off(struct peers *peers, uint64_t until_ns)
{
    peers->cut_until_ns = until_ns;
}

bool peers_are_cut_off(const struct peers *peers)
{
    return peers->now_ns < peers->cut_until_ns;
}

/* Input is read before unauthenticated links are handled, so that a link which has just ended does
 * not count as a rival of its successor. It is also read before the timers are checked, so that a
 * node which was suspended does not take the silence for a failure of its peers. */
void peers_turn(struct peers *peers, uint64_t now_ns)
{
    peers->now_ns = now_ns;
    if (peers_are_cut_off(peers))
        return;
    roster_apply(peers);
    meet_recheck(peers);
    tidy(peers);
    turn_links(peers);
    meet_accept(peers);
    meet_unauthenticated(peers);
    for (int i = 0; i < peers->slot_end; i++)
        watch_time(peers, &peers->peers[i]);
    names_turn(peers);
    for (int i = 0; i < peers->slot_end; i++)
        reach_turn(peers, &peers->peers[i]);
}

void peers_flush(struct peers *peers)
{
    if (peers_are_cut_off(peers))
        return;
    for (int i = 0; i < peers->slot_end; i++) {
        struct link *link = peers->peers[i].link;
        if (link != NULL)
            bulk_flush(peers, &peers->peers[i]);
        if (link != NULL && !link->write_blocked && link->broken == 0 && link_has_output(link))
            peers->stats.sent_bytes += link_send(link);
    }
}

void peers_breathe(struct peers *peers)
{
    for (int i = 0; i < peers->slot_end && !peers_are_cut_off(peers); i++) {
        struct link *link = peers->peers[i].link;
        if (link == NULL || link->state != LINK_UP || link->broken != 0 || !link_has_output(link))
            continue;
        link->write_blocked = false;
        peers->stats.sent_bytes += link_send(link);
    }
}

void peers_resume(struct peers *peers, uint64_t now_ns, uint64_t pause_ns)
{
    peers->now_ns = now_ns;
    for (int i = 0; i < peers->slot_end; i++)
        if (peers->peers[i].link != NULL)
            peers->peers[i].link->heard_ns += pause_ns;
}

bool peers_busy(const struct peers *peers)
{
    if (peers_are_cut_off(peers))
        return false;
    if (peers->members_are_new || peers->recheck_due ||
        (listener_is_ready(peers->options.listener) && peers->accept_at_ns == 0))
        return true;
    for (int i = 0; i < peers->unauthenticated_end; i++) {
        const struct link *link = peers->unauthenticated[i];
        if (link != NULL && link->readable && link->pending_echo == 0)
            return true;
    }
    for (int i = 0; i < peers->slot_end; i++) {
        const struct link *link = peers->peers[i].link;
        if (link != NULL && (link->readable || link->broken != 0))
            return true;
    }
    return false;
}

uint64_t peers_deadline_ns(const struct peers *peers)
{
    if (peers_are_cut_off(peers))
        return peers->cut_until_ns;

    uint64_t deadline_ns = listener_is_ready(peers->options.listener) ? peers->accept_at_ns : 0;

    for (int i = 0; i < peers->unauthenticated_end; i++) {
        const struct link *link = peers->unauthenticated[i];
        if (link != NULL)
            sooner(&deadline_ns, link_at_ns(peers, link));
        if (link != NULL && link->pending_echo != 0)
            sooner(&deadline_ns, peers->now_ns + heartbeats_ns(peers, 1));
    }
    for (int i = 0; i < peers->slot_end; i++) {
        const struct peer *peer = &peers->peers[i];
        uint64_t dial_ns = reach_at_ns(peers, peer);
        if (peer->link != NULL)
            sooner(&deadline_ns, link_at_ns(peers, peer->link));
        if (dial_ns != UINT64_MAX)
            sooner(&deadline_ns, dial_ns);
    }
    return deadline_ns;
}

void peers_set_tls(struct peers *peers, struct tls_context *tls, bool is_required)
{
    const bool has_first_key = peers->options.tls == NULL && tls != NULL;

    if (has_first_key)
        peers->renew_at_ns = 0;
    for (int i = 0; i < peers->slot_end && has_first_key; i++)
        peers->peers[i].renew_due = peers->renews = true;
    peers->options.tls = tls;
    peers->options.requires_tls = tls != NULL && is_required;
    if (peers->options.requires_tls)
        peers_recheck_links(peers);
}

/* -- Which are up ------------------------------------------------------------------------------ */

const struct peer *peers_find_up(const struct peers *peers, uint32_t id)
{
    for (int i = 0; i < peers->slot_end; i++) {
        const struct peer *peer = &peers->peers[i];
        if (peer->member.id == id && peer->link != NULL && peer->link->state == LINK_UP &&
            peer->link->broken == 0)
            return peer;
    }
    return NULL;
}

uint64_t peers_opened_ns(const struct peers *peers, uint32_t id)
{
    const struct peer *peer = peers_find_up(peers, id);
    return peer == NULL ? 0 : peer->link->opened_ns;
}

bool peers_is_up(const struct peers *peers, uint32_t id)
{
    return peers_find_up(peers, id) != NULL;
}

bool peers_is_encrypted(const struct peers *peers, uint32_t id)
{
    const struct peer *peer = peers_find_up(peers, id);
    return peer != NULL && peer->link->tls != NULL;
}

bool peers_lacks_key(const struct peers *peers, uint32_t id)
{
    for (int i = 0; i < PEERS_LINKS_MAX; i++)
        if (peers->peers[i].kind == PEER_MEMBER && peers->peers[i].member.id == id)
            return peers->peers[i].lacks_key;
    return false;
}

bool peers_know_cluster(const struct peers *peers)
{
    for (int i = 0; i < PEERS_LINKS_MAX; i++) {
        const struct peer *peer = &peers->peers[i];
        if (peer->link != NULL && peer->link->state == LINK_UP && peer->knows_cluster)
            return true;
    }
    return false;
}

void peers_stats(const struct peers *peers, struct peers_stats *stats)
{
    *stats = peers->stats;
}
