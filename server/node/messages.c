/* Passes messages between Raft and the other nodes. Checks a peer's message against our log before
 * Raft gets it, and adds the entries to Raft's own messages. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/node/effects.h"
#include "server/node/state.h"

static bool kinds_are_known(struct node *node, const struct entry *entries, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (entry_kind_known(entries[i].kind))
            continue;
        char why[160];
        snprintf(why, sizeof why,
                 "the leader's entry %" PRIu64
                 " is of kind %u, which is unknown to this version: start a newer version",
                 entries[i].index, entries[i].kind);
        node_fail(node, "unknown entry kind", why);
        return false;
    }
    return true;
}

/* Whether the leader's entries continue our log. If term and index agree, the logs are equal up to
 * there (Raft §5.3). So a different chain there means that a disk returned wrong data, or that
 * there is a bug. */
static bool chain_fits(struct node *node, const struct raft_append *append,
                       const struct entry *entries)
{
    const struct raft *raft = &node->raft;
    uint64_t prev = append->prev.index;

    if (append->entry_count == 0 || prev < raft->snapshot.index || prev > raft->last_index ||
        raft_term_at(raft, prev) != append->prev.term)
        return true;
    if (entry_follows(&entries[0], storage_chain(node->storage, prev), &node->steps))
        return true;
    node->counters.broken_chains++;
    logger_write(
        &node->logger, LOGGER_ERROR, "append refused: broken chain",
        "term=%" PRIu64 " index=%" PRIu64
        " hint=\"the entry does not continue our log although term and index agree: one of "
        "the two data directories is damaged, rolled back, or of another cluster\"",
        entries[0].term, entries[0].index);
    return false;
}

/* Removes the entries that do not fit on our disk. A node with a full disk still follows its
 * leader, and reports that it is full. It reports that as soon as an entry of the usual size would
 * not fit, with the reply to the last entries that did. So the leader does not send in vain, and
 * the entries that are already on their way still have room. */
static const struct raft_message *strip(struct node *node, const struct raft_message *message,
                                        const struct entry *entries, struct raft_message *stripped)
{
    uint32_t count = message->append.entry_count;
    uint32_t taken = node_take_room(node, message, entries);

    if (taken == count && node_has_room(node))
        return message;
    *stripped = *message;
    stripped->append.no_room = true;
    stripped->append.entry_count = taken;
    node->counters.stripped_appends += taken < count;
    return stripped;
}

/* Lists the entries that have member lists, in their order. False: one is malformed. */
static bool list_configurations(struct node *node, const struct entry *entries, uint32_t count,
                                struct raft_members_at *found, uint32_t *found_count)
{
    *found_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct members members;
        if (entries[i].kind != ENTRY_GENESIS && entries[i].kind != ENTRY_MEMBERS)
            continue;
        if (!entry_members(&entries[i], &members)) {
            char why[128];
            snprintf(why, sizeof why, "the leader's entry %" PRIu64 ": it has no list of members",
                     entries[i].index);
            node_fail(node, "malformed entry", why);
            return false;
        }
        found[*found_count].index = entries[i].index;
        node_votes(node, &members, &found[(*found_count)++].members);
    }
    return true;
}

bool node_on_message(void *context, const struct raft_message *message, const struct entry *entries)
{
    struct node *node = context;
    struct raft_members_at configurations[RAFT_APPEND_ENTRIES_MAX];
    struct raft_event event = { .type = message->type, .message = message };
    struct raft_message stripped;

    node_resume(node); /* it may have arrived during long work, and tell the time */
    if (node->phase == NODE_FAILED || !node_accepts_message(node, message))
        return true;
    if (message->type == RAFT_VOTE_REPLY && node->raft.role == RAFT_CANDIDATE &&
        !node_has_room_to_win(node))
        return true; /* the disk has filled up since it stood for election: another must lead */
    if (message->type == RAFT_APPEND_REPLY)
        node_compare_acknowledged(node, message);
    if (message->type == RAFT_APPEND) {
        if (message->term >= node->raft.term &&
            !kinds_are_known(node, entries, message->append.entry_count))
            return true;
        if (!chain_fits(node, &message->append, entries)) {
            node_mark_diverged(node, message->from);
            return true;
        }
        event.message = strip(node, message, entries, &stripped);
        if (!list_configurations(node, entries, event.message->append.entry_count, configurations,
                                 &event.members_count))
            return true;
        event.members = configurations;
    }
    node_step(node, &event, entries);
    if (message->type == RAFT_APPEND && message->append.clock_ms != 0 &&
        node->raft.leader == message->from && node->raft.term == message->term)
        log_clock_hear(&node->clock, message->append.clock_ms, message->term, node->now_ns);
    if (message->type == RAFT_APPEND && node->phase != NODE_FAILED && node->effects.contradicted)
        node_mark_diverged(node, message->from);
    return true;
}

void node_on_part(void *context, uint32_t leader, uint64_t term)
{
    struct raft_event event = { .type = RAFT_HEARD, .heard = { leader, term } };

    node_step(context, &event, NULL);
}

struct node_known *node_known(struct node *node, uint32_t id)
{
    for (int i = 0; i < NODE_KNOWN_MAX && node->known[i].is_used; i++)
        if (node->known[i].id == id)
            return &node->known[i];
    return NULL;
}

/* Whether the item can be reused. A node whose connection has failed stays until on_down tells us
 * so. */
static bool may_forget(const struct node *node, const struct node_known *known)
{
    return !known->is_used || (raft_find_peer(&node->raft, known->id) == NULL && !known->is_linked);
}

/* There is always a free item: NODE_KNOWN_MAX exceeds the number of members and connections. */
struct node_known *node_remember(struct node *node, uint32_t id)
{
    struct node_known *known = node_known(node, id);

    for (int i = 0; i < NODE_KNOWN_MAX && known == NULL; i++)
        if (may_forget(node, &node->known[i]))
            known = &node->known[i];
    assert(known != NULL);
    if (!known->is_used || known->id != id) {
        node_transfer_end(known);
        *known = (struct node_known){ .is_used = true, .id = id };
    }
    return known;
}

/* If the node has restarted since it acknowledged entries, its disk may be another one, or have
 * lost data. So it must show what it has before its acknowledgements count again. */
void node_on_peer_up(void *context, uint32_t id, uint64_t incarnation, uint64_t boot)
{
    struct node *node = context;
    struct raft_event event = { .type = RAFT_PEER_REPLACED, .peer = id };
    struct node_known *known = node_remember(node, id);

    uint64_t away_ms = known->lost_ns == 0 ? 0 : node_lasted_ms(node, known->lost_ns);

    logger_write(&node->logger, LOGGER_INFO, "peer up",
                 "peer=%" PRIu32 " incarnation=%016" PRIx64 " away_ms=%" PRIu64 " tls=%s", id,
                 incarnation, away_ms, peers_is_encrypted(node->peers, id) ? "yes" : "no");
    known->lost_ns = known->summary_ns = known->pending_numsub = 0;
    node->members.next_ns = 0; /* its data directory may be new */
    node->address.next_ns = 0; /* our address may be new to it */
    bool is_another = known->boot != 0 && known->boot != boot;
    if (is_another) {
        known->address.host[0] = '\0';
        node_keep_acknowledged(node, known, incarnation);
        known->newest_channel = 0;
    }
    known->is_linked = true;
    known->acknowledged.at_ns = 0;
    known->incarnation = incarnation;
    known->boot = boot;
    known->is_refused = false;
    if (is_another)
        node_step(node, &event, NULL);
    node_begin_reports(node, known);
}

void node_on_peer_down(void *context, uint32_t id, const char *why)
{
    struct node *node = context;
    struct raft_event event = { .type = RAFT_PEER_LOST, .peer = id };
    char quoted[LOGGER_QUOTE_MAX];

    logger_write(&node->logger, LOGGER_INFO, "peer down", "peer=%" PRIu32 " why=%s", id,
                 logger_quote(why, quoted));
    node_transfer_lost(node, id);
    node_forward_lost(node, id);
    node_channels_lost(node, id);
    node_blocking_lost(node, id);
    node_leader_queue_lost(node, id);
    exchange_peer_release(&node_known(node, id)->exchange);
    node_known(node, id)->is_linked = false;
    node_known(node, id)->lost_ns = node->now_ns;
    node_step(node, &event, NULL);
}

void node_on_peer_refused(void *context, const char *who, const char *why)
{
    struct node *node = context;
    char who_quoted[LOGGER_QUOTE_MAX], why_quoted[LOGGER_QUOTE_MAX];

    logger_write(&node->logger, LOGGER_WARN, "peer refused", "who=%s why=%s",
                 logger_quote(who, who_quoted), logger_quote(why, why_quoted));
}

/* Describes the entry at `index` without its bytes, for sending it in pieces. */
static struct peer_piece name_entry(const struct node *node, uint64_t index)
{
    return (struct peer_piece){
        .term = node->raft.term,
        .index = index,
        .chain = storage_chain(node->storage, index),
        .entry_size = storage_size(node->storage, index),
    };
}

/* Whether the only entry of the message was already sent in pieces. Then its bytes need not be
 * read. */
static bool has_gone(struct node *node, const struct raft_message *message)
{
    struct peer_piece piece = name_entry(node, message->append.prev.index + 1);

    if (!peers_next_piece(node->peers, message->to, &piece) || piece.offset < piece.entry_size)
        return false;
    node->send_entries[0] = (struct entry){ .term = message->append.entry_terms[0],
                                            .index = piece.index,
                                            .chain = piece.chain,
                                            .size = piece.entry_size };
    return true;
}

static bool says_the_same(const struct node_acknowledged *a, const struct node_acknowledged *b)
{
    return a->term == b->term && a->round == b->round && a->durable_index == b->durable_index &&
           a->full == b->full && a->barred == b->barred;
}

/* Whether a reply to the leader can be left out. Each heartbeat asks a follower whether it is
 * alive, and in an idle cluster the reply says nothing more. The leader waits for at least two
 * heartbeats before it takes a follower for dead; how long exactly, only its own settings tell. So
 * every second heartbeat gets a reply, and a promise (raft/lease.h) is renewed before half of it is
 * over. */
static bool is_answered(struct node *node, const struct raft_message *message)
{
    const struct raft_append_reply *reply = &message->append_reply;
    struct node_known *known = node_known(node, message->to);
    uint64_t often_ns = node->config->election_ms_min * NODE_NS_PER_MS / 2;
    const struct node_acknowledged now = {
        .at_ns = reply->success ? node->now_ns : 0,
        .term = message->term,
        .round = reply->round,
        .durable_index = reply->durable_index,
        .full = reply->full,
        .barred = reply->barred,
    };

    if (known == NULL)
        return false;
    if (reply->success && says_the_same(&now, &known->acknowledged) &&
        !known->acknowledged.was_left_out && node->now_ns - known->acknowledged.at_ns < often_ns) {
        known->acknowledged.was_left_out = true;
        return true;
    }
    known->acknowledged = now;
    return false;
}

void node_send_message(struct node *node, const struct raft_message *message)
{
    struct error error;
    uint32_t count = message->type == RAFT_APPEND ? message->append.entry_count : 0;
    struct raft_message more;

    if (node_has_diverged(node, message->to) ||
        (message->type == RAFT_APPEND_REPLY && is_answered(node, message)))
        return;
    if (message->type == RAFT_VOTE) {
        more = *message;
        more.vote.directory = node_directory_of(node, message->to);
        message = &more;
    } else if (message->type == RAFT_APPEND && count == 0) {
        more = *message;
        more.append.clock_ms = log_clock_ms(&node->clock, node->now_ns);
        message = &more;
    }
    if (count > 0 && !(count == 1 && has_gone(node, message))) {
        int code = storage_entries(node->storage, message->append.prev.index + 1, count,
                                   node->send_entries, &error);
        if (code < 0) {
            node_fail(node, "cannot read the log", error.text);
            return;
        }
    }
    peers_send(node->peers, message, node->send_entries);
}

/* The size of all entries that were sent to `peer` and not acknowledged yet. */
static uint64_t bytes_in_flight(const struct node *node, const struct raft_peer *peer)
{
    const struct raft *raft = &node->raft;
    uint64_t below = peer->match > raft->snapshot.index ? peer->match : raft->snapshot.index;

    if (peer->probing || peer->next <= below + 1)
        return 0;
    return storage_span(node->storage, below + 1, peer->next - 1);
}

/* Adds a piece to the checksum of its entry, since the entry is never read as a whole here. The
 * first 4 bytes are the expected checksum. Returns false if the complete entry does not match
 * it. */
static bool sum_piece(struct node_known *known, const struct peer_piece *piece)
{
    uint32_t front = piece->offset == 0 ? 4 : 0;

    if (piece->offset == 0)
        known->pieces = (struct node_pieces){ .expected = load_u32(piece->bytes) };
    if (piece->offset != known->pieces.end)
        return true; /* the first pieces were sent on another connection */
    known->pieces.sum = crc32c(known->pieces.sum, piece->bytes + front, piece->size - front);
    known->pieces.end += piece->size;
    return known->pieces.end < piece->entry_size || known->pieces.sum == known->pieces.expected;
}

/* Sends as many pieces of the entry as the connection takes now. Returns whether all were sent. */
static bool send_pieces(struct node *node, uint32_t to, struct peer_piece *piece)
{
    struct error error;
    int code = 0;

    while (piece->size > 0 && code == 0) {
        code = storage_piece(node->storage, piece->index, piece->offset, piece->size, &piece->bytes,
                             &error);
        if (code == 0 && !sum_piece(node_known(node, to), piece)) {
            struct entry entry; /* reading the whole entry tells where it is damaged */
            code = storage_entry(node->storage, piece->index, &entry, &error);
        }
        if (code == 0)
            peers_send_piece(node->peers, to, piece);
        if (!peers_next_piece(node->peers, to, piece))
            return false; /* the connection has just failed */
    }
    if (code < 0)
        node_fail(node, "cannot read the log", error.text);
    return code == 0 && piece->offset == piece->entry_size;
}

/* How many entries to send to `peer` now: as many as delay no heartbeat, and fit into
 * PeerWindowBytes together with those that are not acknowledged yet. If nothing else is on its way,
 * one entry may exceed that window, or a large one could never be sent; it is sent in pieces. */
static uint32_t entries_that_fit(struct node *node, const struct raft_peer *peer)
{
    const struct raft *raft = &node->raft;
    size_t first = peer->next > raft->last_index ? 0 : storage_size(node->storage, peer->next);
    size_t room = peers_entries_room(node->peers, peer->id, first);
    uint64_t window = node->config->limits.peer_window_bytes;
    uint64_t in_flight = bytes_in_flight(node, peer);
    uint32_t count = 0;

    if (first > 0) {
        struct peer_piece piece = name_entry(node, peer->next);
        bool may_go = in_flight == 0 || in_flight + first <= window;
        if (peers_next_piece(node->peers, peer->id, &piece))
            return may_go && raft_entries_due(raft, peer->id) &&
                   send_pieces(node, peer->id, &piece);
    }
    for (uint64_t index = peer->next; index <= raft->last_index && count < RAFT_APPEND_ENTRIES_MAX;
         index++, count++) {
        uint32_t size = storage_size(node->storage, index);
        if (size > room || (in_flight != 0 && in_flight + size > window))
            break;
        room -= size;
        in_flight += size;
    }
    return count;
}

static void send_to_peer(struct node *node, const struct raft_peer *peer)
{
    struct raft_event event = { .type = RAFT_SEND };

    while (node->phase != NODE_FAILED && raft_append_due(&node->raft, peer->id)) {
        event.send.peer = peer->id;
        event.send.entries_max = entries_that_fit(node, peer);
        node_step(node, &event, NULL);
        if (node->effects.message_count == 0)
            /* the next entry does not fit: the connection has room again when it has sent more */
            return;
    }
}

static bool others_hear_events(const struct node *node)
{
    for (int i = 0; i < NODE_KNOWN_MAX && node->known[i].is_used; i++)
        if (node->known[i].is_linked && (node->known[i].summary.marks & PEER_HEARS_EVENTS) != 0)
            return true;
    return false;
}

/* Tells the other nodes at once what has committed, if their clients may wait for it: for an element,
 * a message or an event. The first entry of our term decides what became of the requests that the last
 * leader has left open there (in_doubt.h). */
static void tell_commit(struct node *node)
{
    struct raft_event event = { .type = RAFT_TELL };
    struct node_commits *commits = &node->commits;
    const struct raft *raft = &node->raft;

    if (raft->role != RAFT_LEADER || raft->commit_index < raft->term_start_index)
        return;
    if (commits->told_term == raft->term && !node->leader_queue.has_served &&
        !commits->has_message &&
        !(commits->told_index < raft->commit_index && others_hear_events(node)))
        return;
    commits->told_term = raft->term;
    commits->told_index = raft->commit_index;
    commits->has_message = node->leader_queue.has_served = false;
    node_step(node, &event, NULL);
}

static bool is_served(struct node *node, const struct raft_peer *peer)
{
    return peers_is_up(node->peers, peer->id) && node_has_reported(node, peer->id) &&
           !peer->diverged;
}

/* A breath would take some of the room that an append was made for. */
void node_send(struct node *node)
{
    const bool may_breathe = node->breath.is_allowed;

    node->breath.is_allowed = false;
    node_report_vote(node);
    tell_commit(node);
    for (int i = 0; i < node->raft.peer_count && node->raft.role == RAFT_LEADER; i++) {
        const struct raft_peer *peer = &node->raft.peers[i];
        if (is_served(node, peer))
            send_to_peer(node, peer);
    }
    peers_flush(node->peers);
    node->breath.is_allowed = may_breathe;
}

void node_send_heartbeats(struct node *node, uint64_t now_ns)
{
    for (int i = 0; i < node->raft.peer_count && node->raft.role == RAFT_LEADER; i++) {
        const struct raft_peer *peer = &node->raft.peers[i];
        if (!is_served(node, peer) || node_has_diverged(node, peer->id))
            continue;
        struct raft_message heartbeat = raft_busy_heartbeat(&node->raft, peer);
        heartbeat.append.clock_ms = log_clock_ms(&node->clock, now_ns);
        peers_send(node->peers, &heartbeat, NULL);
    }
}
