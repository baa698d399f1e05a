/* Links to the other nodes: one TCP connection for each pair, dialled again with a limited
 * back-off. They carry Raft's messages, with the entries of appends, as frames (frame.h). A
 * connection that fails the handshake of this cluster is refused with the reason.
 *
 * The caller sends entries when a link has room for them (peers_entries_room), and the same for
 * chunks of a snapshot (peers_snapshot_room). So data for a slow peer waits in the log, not in a
 * buffer, and so little is in flight that a heartbeat sent after it is not late (window.h).
 *
 * Which nodes are linked. The owner sets the members, again whenever they change
 * (peers_set_members). But its list may be old: a node that lags must accept members that it does
 * not know yet, and a joining node knows none. So the owner decides about every other node that
 * sends a hello (on_hello). An accepted node that is not a member is a guest, and its link works
 * like a member's.
 *
 * Which node dials. Of two members, the one with the lower id. The other one dials only after it
 * has waited for PEERS_LATE_MS, since addresses may have changed, or a list may be old. A joining
 * node dials its seed: the address of any node of the cluster. If two nodes dial each other at
 * once, one connection stays, and both agree on which (meet.c). */
#pragma once

#include "raft/raft.h"
#include "server/entry.h"
#include "server/listener.h"
#include "server/peer/address.h"
#include "server/peer/block.h"
#include "server/peer/channel.h"
#include "server/peer/numsub.h"
#include "server/peer/piece.h"
#include "server/peer/reason.h"
#include "server/peer/report.h"
#include "server/peer/script.h"
#include "server/peer/snapshot.h"
#include "server/peer/summary.h"
#include "server/reactor.h"
#include "server/tls/tls.h"

struct peers; /* opaque */

#define PEERS_CLUSTER_ID_SIZE 16
/* Links of members and guests in total. Guests use the slots that members leave free; the oldest
 * guest is dropped if a slot is needed. (A joining node has only guests: at most as many as there
 * are members that dial it.) */
#define PEERS_LINKS_MAX (RAFT_PEERS_MAX + 4)
/* How long a node that is not the one to dial waits for a link; and how long a node with members
 * waits without any of their links before it dials its seed. */
#define PEERS_LATE_MS 1000

/* An address at which a node may listen for the others. */
struct peers_target {
    char host[OS_HOST_MAX]; /* a host name or numeric address */
    uint16_t port;          /* 0: no target */
};

/* All targets are dialled at the same time, and all addresses of each. The first target is the
 * address in the members, and appears in messages. At another one, only the expected node is
 * accepted, and no refusal is sent to others. Without the first target, the members do not include
 * the node yet: it must know our cluster. */
#define PEERS_TARGETS_MAX 2

struct peers_member {
    uint32_t id;
    uint64_t incarnation; /* of its data directory, from the members; 0: unknown */
    struct peers_target targets[PEERS_TARGETS_MAX];
};

struct peers_options {
    uint32_t id;               /* our own */
    struct listener *listener; /* bound; lent until peers_free(), which closes it */
    const char *cluster;
    /* A cluster with the same name and another id is a different cluster, which was created or
     * restored separately. 0: not known yet (peers_set_cluster). */
    uint8_t cluster_id[PEERS_CLUSTER_ID_SIZE];
    uint64_t incarnation; /* of our data directory */
    /* The address to dial if there are no members and no link, or no member has been linked for
     * PEERS_LATE_MS. Port 0: none. */
    struct peers_target seed;
    uint32_t heartbeat_ms;   /* a link is dropped after PEERS_SILENT_HEARTBEATS of these */
    bool refuses_older;      /* peers_refuse_older() */
    struct tls_context *tls; /* peers_set_tls() */
    bool requires_tls;
};

#define PEERS_SILENT_HEARTBEATS 40

/* The owner's answer to a hello. */
enum peers_verdict {
    PEERS_ACCEPT,         /* a member; or an unknown node, if our list may be old */
    PEERS_UNKNOWN,        /* not a member, and never was one: it must be added first */
    PEERS_REMOVED,        /* a former member: ids are never reused */
    PEERS_OTHER_DIRECTORY /* a member's id, but with another data directory */
};

/* All callbacks are called from peers_turn() only, never from peers_send() or peers_flush(). on_up
 * and on_down of a node alternate; peers_free() calls neither. All functions below except
 * peers_free(), peers_turn() and peers_flush() may be called from the callbacks. */
struct peers_owner {
    void *context;
    /* A message with a checked sender. RAFT_APPEND comes with its `append.entry_count` entries,
     * each of them checked: their terms and indices match the message, and their chains match each
     * other. All is borrowed during the call. False: the peer has broken the protocol: drop the
     * link. */
    bool (*on_message)(void *context, const struct raft_message *message,
                       const struct entry *entries);
    /* A part of a large append from `leader` in `term` has arrived, and more is to follow: the
     * leader is alive. */
    void (*on_part)(void *context, uint32_t leader, uint64_t term);
    /* An offer or a chunk of a snapshot, and the reply to one. Both are borrowed, and so is the
     * chunk, whose blocks have right checksums. The owner checks `offset`. False: drop the link.
     * NULL: ignored. */
    bool (*on_snapshot)(void *context, uint32_t from, const struct peer_snapshot *snapshot);
    bool (*on_snapshot_reply)(void *context, uint32_t from,
                              const struct peer_snapshot_reply *reply);
    /* Node `from` reports that its address differs from the one in the members; borrowed. NULL:
     * ignored. */
    void (*on_address)(void *context, uint32_t from, const struct peer_address *address);
    /* A report about the node's log. NULL: ignored. */
    void (*on_report)(void *context, uint32_t from, const struct peer_report *report);
    /* A summary of the node's state. NULL: ignored. */
    void (*on_summary)(void *context, uint32_t from, const struct peer_summary *summary);
    /* A question about subscribers, or an answer. NULL: ignored. */
    void (*on_audience)(void *context, uint32_t from, const struct peer_numsub *audience);
    /* A request about the sources of scripts, or a reply. NULL: ignored. */
    void (*on_script)(void *context, uint32_t from, const struct peer_script *script);
    /* A piece of a forward channel. NULL: ignored. */
    void (*on_channel)(void *context, uint32_t from, const struct peer_channel *channel);
    /* About a client that waits. NULL: ignored. */
    void (*on_block)(void *context, uint32_t from, const struct peer_block *wait);
    /* `incarnation` is that of its data directory: a different one means that the directory was
     * replaced. */
    void (*on_up)(void *context, uint32_t id, uint64_t incarnation, uint64_t boot);
    void (*on_down)(void *context, uint32_t id, const char *why);
    /* A connection or frame was refused. `name` is an address or a node, `why` a sentence. */
    void (*on_refused)(void *context, const char *name, const char *why);
    /* Node `id` has sent a valid hello: may it be linked? Also called for members. If not, the
     * other node is told the reason and what to do. NULL: accept members only. */
    enum peers_verdict (*on_hello)(void *context, uint32_t id, uint64_t incarnation);
    /* Node `id` has refused us. FRAME_REASON_END: for a reason that this program does not know.
     * `why` is a sentence, borrowed. Called for each attempt. NULL: ignored. */
    void (*on_refused_by_peer)(void *context, uint32_t id, enum frame_reason reason,
                               const char *why);
    struct steps steps; /* counts the checks of a large entry */
};

/* Starts to listen, without members. NULL on failure, with `code` set to -errno and the listener
 * closed. */
struct peers *peers_new(struct os *os, struct reactor *reactor, const struct peers_options *options,
                        const struct peers_owner *owner, uint64_t now_ns, int *code);
void peers_free(struct peers *peers); /* accepts NULL; closes everything */

/* Sets the cluster's id once it is known; it never changes. Existing links stay. */
void peers_set_cluster(struct peers *peers, const uint8_t cluster_id[PEERS_CLUSTER_ID_SIZE]);
/* On slow disks, a node that flushes in its loop is silent meanwhile: from now on, a link may be
 * silent for so much longer before it is dropped. */
void peers_set_patience(struct peers *peers, uint64_t patience_ms);
/* Sets the nodes to link with: all members but this one, each id once, at most RAFT_PEERS_MAX. The
 * list is copied, and applied at the beginning of the next peers_turn(). Then
 *   - a node that is no longer listed loses its link (on_down);
 *   - a new node is dialled, unless it is already linked as a guest;
 *   - a node with a new address keeps a link that is up, and is dialled there once that is gone. */
void peers_set_members(struct peers *peers, const struct peers_member *members, int count);
/* The answers of on_hello may have changed. At the beginning of the next peers_turn(), it is called
 * again for every link that is up, and nodes that are no longer accepted are refused. Members that
 * were refused are dialled at once. */
void peers_recheck_links(struct peers *peers);
/* Node `id` may be another process now than the one at the other end of its link. At the beginning
 * of the next peers_turn(), its link is dropped, if there is one, and made anew. */
void peers_reconnect(struct peers *peers, uint32_t id);

/* How many bytes of a channel may go to node `id` now without delaying heartbeats. 0: none now. */
size_t peers_channel_room(const struct peers *peers, uint32_t id);
/* Queues a piece; its bytes are copied. It must fit in that room, except for the last frame, which
 * always fits. */
void peers_send_channel(struct peers *peers, uint32_t id, const struct peer_channel *channel);
/* Queues a message about a client that waits; its bytes are copied. It must fit in that room, too. */
void peers_send_block(struct peers *peers, uint32_t id, const struct peer_block *wait);
/* The number on the wire of a channel to or from node `id`, which may be this node: the same for both
 * processes, and never used again in that direction. */
uint64_t peers_channel_identity(struct peers *peers, uint32_t id, uint64_t number);
/* Whether a node to link with ran the previous release when it was linked last. */
bool peers_have_older(const struct peers *peers);
/* Whether the link to node `id` is up, and that node runs this release, so that it knows all frames. */
bool peers_is_current(const struct peers *peers, uint32_t id);
/* Whether a member has not been linked since this process began. */
bool peers_have_unknown(const struct peers *peers);
/* From now on, nodes of the previous release are refused. */
void peers_refuse_older(struct peers *peers);

/* From now on, new links are encrypted if both nodes have one of the keys of `tls`, which is
 * borrowed; NULL: none is. If it is required, nodes without a key are refused, and links that are
 * not encrypted are made anew. So are, one at a time, those that were made before there was a key. */
void peers_set_tls(struct peers *peers, struct tls_context *tls, bool is_required);

/* As if the network were down until `until_ns`: nothing is read, sent, accepted or dialled. Links
 * stay open, and what was on its way arrives late, unless the other side has given up. */
void peers_cut_off(struct peers *peers, uint64_t until_ns);

/* Once a turn, after reactor_dispatch(REACTOR_PEER): applies peers_set_members() and the two
 * functions above, continues with unread input, dials, and drops silent links. */
void peers_turn(struct peers *peers, uint64_t now_ns);
/* At the end of a turn, and again after clients_flush() has added messages: one vectored write for
 * each link with output. */
void peers_flush(struct peers *peers);
/* In the middle of long work, also within a callback: writes what is queued. A socket that was full is
 * tried too, since no event is read meanwhile. */
void peers_breathe(struct peers *peers);
/* After long work, which does not count as the silence of others. */
void peers_resume(struct peers *peers, uint64_t now_ns, uint64_t pause_ns);
bool peers_busy(const struct peers *peers);
uint64_t peers_deadline_ns(const struct peers *peers); /* 0: none */

bool peers_is_up(const struct peers *peers, uint32_t id);
/* Whether the link to node `id` is up, and encrypted. */
bool peers_is_encrypted(const struct peers *peers, uint32_t id);
/* Whether member `id` answers, and is not linked since the two nodes have no cluster key in common:
 * they have different ones, or one of them has none and the other requires it. */
bool peers_lacks_key(const struct peers *peers, uint32_t id);
/* When the link to node `id` was opened: everything that arrives on it was sent later. 0: it is
 * down, or about to be. */
uint64_t peers_opened_ns(const struct peers *peers, uint32_t id);
/* Whether any member's or the seed's address was ever on another machine. If no name server
 * answers, it is taken to be: local names are in /etc/hosts. */
bool peers_are_elsewhere(const struct peers *peers);
/* Whether a linked node's hello had a cluster id: then the cluster has begun. */
bool peers_know_cluster(const struct peers *peers);
/* How many bytes of entries the link accepts now, if the first entry has `first` bytes. 0 while it
 * is down or its buffer is full. Once the buffer is empty, it accepts one entry of any size. */
size_t peers_room(const struct peers *peers, uint32_t id, size_t first);

/* How many of these bytes should be sent now, so that heartbeats are not late: what the window has
 * left; or `first`, the size of the first waiting entry, if nothing is in flight. At most
 * peers_room(). 0: an answer is awaited, and its arrival starts a turn. */
size_t peers_entries_room(const struct peers *peers, uint32_t id, size_t first);
/* Measures the round trips to all linked nodes: how long a heartbeat and its answer would take now,
 * without any disk. */
void peers_time(struct peers *peers);
/* The last measured round trip; 0: unknown. */
uint64_t peers_trip_ns(const struct peers *peers, uint32_t id);

/* Queues a message to message->to. For RAFT_APPEND, `entries` has append.entry_count entries, with
 * at most peers_room() bytes. Their bytes are copied. If a single entry has been sent in pieces
 * (below), its bytes are not needed. Dropped silently while the link is down. A message without
 * entries always fits. If a peer does not read for so long that this is no longer true, its link is
 * dropped. */
void peers_send(struct peers *peers, const struct raft_message *message,
                const struct entry *entries);

/* Sends our own address to node `id`. Dropped silently while the link is down. */
void peers_send_address(struct peers *peers, uint32_t id, const struct peer_address *address);
/* Queues a report; it arrives before everything sent later. Dropped silently while the link is
 * down. */
void peers_send_report(struct peers *peers, uint32_t id, const struct peer_report *report);

/* Sends a summary of this node's state to node `id`. Dropped silently while the link is down. */
void peers_send_summary(struct peers *peers, uint32_t id, const struct peer_summary *summary);

/* Sends a question about subscribers, or an answer; the bytes are copied. Dropped silently while the link is down. */
void peers_send_numsub(struct peers *peers, uint32_t id, const struct peer_numsub *audience);
/* Sends a message about scripts; the bytes are copied. Dropped silently unless peers_is_current(). */
void peers_send_script(struct peers *peers, uint32_t id, const struct peer_script *script);

/* -- Large entries (piece.h) ------------------------------------------------------------------- */

/* Whether the entry that `piece` names (index, chain, entry_size) is to be sent in pieces before
 * its append, since it would delay heartbeats, or take too long to copy in one turn. Sets `offset`
 * to how much has been sent, and `size` to how much may follow now. 0: none now; the event that
 * makes room also starts a turn. After the last piece, send the append. */
bool peers_next_piece(const struct peers *peers, uint32_t id, struct peer_piece *piece);
/* Queues the piece, with the term and the bytes filled in; they are copied. */
void peers_send_piece(struct peers *peers, uint32_t id, const struct peer_piece *piece);

/* -- Snapshots (snapshot.h) -------------------------------------------------------------------- */

/* How many bytes of chunks may be queued now, in whole blocks; 0: none. The queue is limited to
 * what the link carries in a few round trips: at least a block, at most 128 KiB. Bytes that are
 * sent but not yet received, by the `received` of the replies, are limited to 1 MiB; an offer
 * resets that count. When there is room again, a message from the peer has arrived, and started a
 * turn. */
size_t peers_snapshot_room(const struct peers *peers, uint32_t id);
/* Queues an offer, or a chunk of at most peers_snapshot_room() and PEER_CHUNK_BYTES_MAX bytes,
 * which is copied. Its blocks must be intact; a damaged one makes the receiver drop the link. The
 * chunk is cut into parts, so that entries and other messages can pass between them, and it uses
 * the speed of the link without delaying heartbeats. If the link is lost, the chunk is dropped
 * silently: send a new offer when the link is up, and continue where the reply says. */
void peers_send_snapshot(struct peers *peers, uint32_t id, const struct peer_snapshot *snapshot);
void peers_send_snapshot_reply(struct peers *peers, uint32_t id,
                               const struct peer_snapshot_reply *reply);

/* -- Counters ---------------------------------------------------------------------------------- */

struct peers_stats {
    uint64_t up;       /* links that are up now */
    uint64_t connects; /* links that have come up since the start */
    uint64_t refused_handshakes, bad_frames;
    uint64_t sent_bytes, received_bytes;
};
void peers_stats(const struct peers *peers, struct peers_stats *stats);
