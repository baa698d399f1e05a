/* The inside of the peers module, shared by peer.c (links that are up), messages.c (their
 * messages), meet.c (unauthenticated links, and the handshake), reach.c (dialling), roster.c
 * (members and guests) and others. All other code uses peer.h.
 *
 *     listener -- accept --> unauthenticated -- hello --> up   we are dialled (meet.c)
 *     dial --> calls --> greeting -- hello --> up              we dial (reach.c, meet.c)
 *
 * A peer has one link at most, and is dialled only while it has none. The owner's callbacks are
 * called from peers_turn() only. So errors in peers_send() or peers_flush() are kept in
 * link->broken until the next turn. */
#pragma once

#include "server/peer/dial.h"
#include "server/peer/frame.h"
#include "server/peer/handshake.h"
#include "server/peer/link.h"
#include "server/peer/peer.h"

#define NS_PER_MS 1000000ull

/* Bytes read from one link in a turn: up to a millisecond, as parts of a snapshot are also written to
 * its file. The rest waits for the next turn, so that no peer starves the others or the clients. */
#define PEERS_TURN_BYTES_MAX (256u << 10)
/* What a link may queue beyond entries: some thousand replies and heartbeats. A queue up to this
 * size counts as empty. If more piles up, the peer does not read at all. */
#define PEERS_SMALL_BYTES_MAX (128u << 10)
/* Snapshots: bytes that wait to be cut into parts; bytes sent and not yet received; and the queue
 * length above which no part is added, so that a blocked socket is not given more. */
#define PEERS_BULK_BYTES_MAX (2 * (PEER_CHUNK_BYTES_MAX + FRAME_SNAPSHOT_SIZE))
#define PEERS_UNRECEIVED_BYTES_MAX (1u << 20)
#define PEERS_BULK_OUTPUT_MAX PEER_CHUNK_BYTES_MAX
/* Connections accepted in a turn; connections without a hello; and how long they may stay without
 * one. If there are too many, the oldest is closed. So a node that sends its hello at once gets in
 * even during a flood of silent connections. */
#define PEERS_ACCEPTS_MAX 16
#define PEERS_UNAUTHENTICATED_MAX 32
#define PEERS_BACKLOG 128
#define PEERS_HANDSHAKE_MS 3000
#define PEERS_CONNECT_MS 2000
/* With no descriptors left, accept again after this time. */
#define PEERS_ACCEPT_PAUSE_MS 100
/* Send something at least every PEERS_ALIVE_HEARTBEATS. A rival connection is refused if the peer
 * was heard from within PEERS_RIVAL_HEARTBEATS. */
#define PEERS_ALIVE_HEARTBEATS 10
#define PEERS_RIVAL_HEARTBEATS 20
/* How long a newcomer waits while the older connection with its id is tested: less than it waits
 * for our hello. */
#define PEERS_ANSWER_MS 2000
/* How long to avoid an address where another node answers than the expected one; doubles each
 * time. */
#define PEERS_AVOID_MS_MIN 50
#define PEERS_AVOID_MS_MAX 30000
/* How often to free memory left over from peaks. */
#define PEERS_TIDY_MS 1000
/* How long to suppress a repeated report; doubles each time while it continues. */
#define PEERS_NOTE_QUIET_MS_MIN 10000
#define PEERS_NOTE_QUIET_MS_MAX 640000

_Static_assert(PEERS_RIVAL_HEARTBEATS >= 2 * PEERS_ALIVE_HEARTBEATS, "a live peer is heard of");
_Static_assert(PEERS_ANSWER_MS < PEERS_HANDSHAKE_MS, "a hello is answered in time");
_Static_assert(PEERS_SILENT_HEARTBEATS >= 2 * PEERS_RIVAL_HEARTBEATS, "silence is longer yet");

/* Keeps a repeated event from filling the log. */
struct note {
    uint64_t quiet_until_ns;
    uint64_t quiet_ms;
    uint64_t suppressed;
};

/* How far a snapshot has been sent to a peer. Starts anew with each link. */
struct transfer {
    uint64_t index, snapshot_term; /* the snapshot's last entry */
    uint64_t sent, received;       /* offsets in its file */
};

enum peer_kind {
    PEER_NONE, /* a free slot */
    PEER_MEMBER,
    PEER_GUEST, /* not a member, and only kept while it is linked; its address is unknown */
    PEER_SEED,  /* the node to join, until its hello gives its id */
};

/* Connection attempts to one peer at the same time. */
#define REACH_CALLS_MAX 4
/* After this silence, see whether a link is still heard. The network was cut if so many calls beside
 * it have had no answer. On a bad network, some have one, and a new link would be no better. */
#define REACH_SILENT_HEARTBEATS 3
#define REACH_MISSED_MIN 3
/* The system sends the SYN of a call again after a second. So many calls, at these intervals, have
 * one on the way all the time. */
#define REACH_AGAIN_MS (1000 / REACH_CALLS_MAX)

/* One numeric address of a target. */
struct number {
    struct os_address address;
    bool has_failed; /* no connection in the latest rounds */
    /* Another node answers there: avoid it until then, and longer each time. */
    uint64_t avoided_until_ns;
    uint64_t avoided_ms;
};

/* One of the addresses at which a peer may be; peers_member has its host name. */
struct target {
    bool is_numeric; /* a numeric host, which needs no look-up */
    uint64_t ticket; /* the look-up under way; 0: none */
    int code;        /* the last look-up's result: 0 or -errno */
    int number_count;
    struct number numbers[OS_ADDRESSES_MAX];
};

struct call {
    struct link *link; /* NULL: none */
    struct os_address to;
    bool is_late; /* the address may be called again beside it */
};

/* The state of dialling a peer: see reach.c. */
struct reach {
    struct target targets[PEERS_TARGETS_MAX]; /* in the order of peers_member */
    uint64_t until_ns;                        /* the end of the current round; 0: none */
    uint64_t again_ns; /* when to dial again, in a round or beside a link; 0: not before its end */
    uint64_t sound_ns; /* all that was sent on the link before this time had arrived */
    uint32_t missed;   /* so many calls beside the link had no answer, one after the other */
    struct call calls[REACH_CALLS_MAX];
    struct os_address hello_sent_to; /* where we sent the latest hello */
    struct os_address failed_at;     /* the address of the latest failure */
    int code;                        /* the -errno of that failure; 0: no answer */
};

struct peer {
    enum peer_kind kind;
    struct link *link;          /* up, or with our hello sent; or NULL */
    struct peers_member member; /* the seed has the id RAFT_NODE_NONE */
    uint64_t up_ns;             /* when the link came up */
    uint64_t features;          /* from the peer's hello */
    struct transfer transfer;

    /* The process at the other end of the latest link, and the previous one. */
    uint64_t incarnation, boot;
    uint64_t replaced_boot;
    uint64_t copy_boot; /* another process that was alive at the same time, on a copy of the data */
    bool knows_cluster;
    bool is_refused;    /* we refused its last hello */
    bool lacks_key;     /* peers_lacks_key() */
    bool reconnect_due; /* peers_reconnect() */
    bool renew_due;     /* its link was made before this node had a key */

    struct dial dial;
    struct reach reach;
    struct note note;
};

/* The last slot is the seed's. A peer keeps its slot. */
#define PEERS_PLACES (PEERS_LINKS_MAX + 1)

struct peers {
    struct os *os;
    struct reactor *reactor;
    struct peers_options options;
    char cluster[FRAME_CLUSTER_MAX]; /* for options.cluster */
    struct peers_owner owner;
    uint64_t boot;        /* our own */
    uint64_t now_ns;      /* of the current turn */
    uint64_t patience_ms; /* peers_set_patience() */
    uint64_t tidy_ns;

    uint64_t cut_until_ns; /* peers_cut_off() */
    uint64_t accept_at_ns; /* accept no connections before this time; 0: no limit */

    struct reactor_source names; /* the helper process that looks up host names; fd -1: none */
    bool names_are_ready;
    uint64_t names_ticket; /* the latest look-up */
    bool is_elsewhere;     /* for peers_are_elsewhere() */

    struct peer peers[PEERS_PLACES];
    int member_count;        /* the number of members in it */
    int slot_end;            /* slots from here on were never used */
    uint32_t servers;        /* for our hello: handshake_servers() */
    uint64_t alone_since_ns; /* when the last member's link went down; undefined while one is up */

    /* The members from peers_set_members(), until they are applied. */
    bool members_are_new;
    bool recheck_due; /* for peers_recheck_links() */
    bool renews;      /* some peers have `renew_due` */
    uint64_t renew_at_ns;
    int wanted_count;
    struct peers_member wanted[RAFT_PEERS_MAX];

    struct link *unauthenticated[PEERS_UNAUTHENTICATED_MAX];
    int unauthenticated_end; /* like slot_end */

    /* for unauthenticated links, by reason; 0: no valid hello */
    struct note notes[FRAME_REASON_END];
    struct note guest_note; /* for all guests, since their slots are reused */
    struct note accept_note;
    struct peers_stats stats;

    /* The frame being read. */
    struct frame frame;
    struct entry entries[RAFT_APPEND_ENTRIES_MAX];
};

/* roster.c */

/* The member or guest of this id, or NULL. */
struct peer *peers_find(struct peers *peers, uint32_t id);
/* Applies the members from peers_set_members(). No caller may be using a link. */
void roster_apply(struct peers *peers);
/* Adds a guest with this id, which has no slot and no link yet. If all slots are taken, the oldest
 * guest is dropped. */
struct peer *roster_add_guest(struct peers *peers, uint32_t id);

/* reach.c */

/* Whether we dial this member first, not it us. */
bool reach_is_ours(const struct peers *peers, const struct peer *peer);
/* The next time at which dialling has something to do; UINT64_MAX: none. */
uint64_t reach_at_ns(const struct peers *peers, const struct peer *peer);
/* The link is gone: dial again after a back-off. */
void reach_later(struct peers *peers, struct peer *peer, bool was_up);
/* We have refused the peer: dial again later than usual, since it will not change soon. */
void reach_much_later(struct peers *peers, struct peer *peer);
/* Sets the peer's member data. True: one of its addresses has changed. */
bool reach_follow(struct peers *peers, struct peer *peer, const struct peers_member *member);
/* Once a turn: starts connection attempts and takes their results. */
void reach_turn(struct peers *peers, struct peer *peer);
void reach_stop(struct peer *peer);
/* Another node has answered our hello: avoid this address. */
void reach_avoid(struct peers *peers, struct peer *peer);
/* Clears all failures at the peer's addresses. */
void reach_forgive(struct peer *peer);
/* Whether we sent our hello to another address than the one in the members. */
bool reach_is_elsewhere(const struct peer *peer);
/* Drops a link that has failed before it was up, and reports that, since there will be no
 * on_down. */
void reach_give_up(struct peers *peers, struct peer *peer, const char *why);

/* names.c */

/* A new target for which no name has been looked up yet. */
struct target names_target(struct peers *peers, const struct peers_target *named);
/* Starts to look up its host name, unless that is under way. */
void names_ask(struct peers *peers, const struct peers_target *named, struct target *target);
void names_turn(struct peers *peers);
void names_close(struct peers *peers);

/* peer.c */

/* Whether this is the data directory that the members expect of the peer, or they expect none. */
bool peers_fits(const struct peer *peer, uint64_t incarnation);

/* Whether peers_cut_off() is in force. */
bool peers_are_cut_off(const struct peers *peers);
/* The peer with this id if its link is up and not broken; or NULL. */
const struct peer *peers_find_up(const struct peers *peers, uint32_t id);
void peers_note(struct peers *peers, struct note *note, const char *name, const char *why);
/* The state that limits reports about this peer. */
struct note *peers_note_of(struct peers *peers, struct peer *peer);
/* The peer's link is up now: calls on_up. */
void peers_set_up(struct peers *peers, struct peer *peer, const struct frame_hello *hello);
/* Closes the peer's link, and calls on_down if it was up. Dials again later if that is our part. */
void peers_unlink(struct peers *peers, struct peer *peer, const char *why);
/* Closes the peer's link like peers_unlink(), and frees the slot of a guest. */
void peers_drop(struct peers *peers, struct peer *peer, const char *why);
/* The link has failed with this -errno, in any state. */
void peers_lose_link(struct peers *peers, struct link *link, int code);

/* messages.c */

/* Makes room for `size` more bytes in the link's output. False: there is none, and the next turn
 * drops the link. */
bool peers_reserve(struct link *link, size_t size);
/* Queues a frame for the peer at the other end, and a copy of its load (or NULL). */
void peers_queue(struct peers *peers, struct link *link, enum frame_type type, const void *body,
                 const struct iovec *load);
/* Whether the frame may arrive on this link. */
bool peers_fits_link(const struct peers *peers, const struct link *link, const struct frame *frame);
/* A linked peer has broken the protocol, or sent bytes that are not a frame: closes the link. Both
 * return false. */
bool peers_refuse_link(struct peers *peers, struct link *link, const char *why);
bool peers_refuse_bytes(struct peers *peers, struct link *link, enum frame_fault fault);
/* Reads as much as the turn allows, and handles each complete frame. May free the link. */
void peers_take_input(struct peers *peers, struct link *link);
/* Handles the complete frames in the input. False: the link is gone. */
bool peers_take_frames(struct peers *peers, struct link *link);

/* meet.c */

/* Accepts new connections, up to the limit of a turn. */
void meet_accept(struct peers *peers);
/* Reads from unauthenticated links, and drops those that have been silent for too long. */
void meet_unauthenticated(struct peers *peers);
/* The peer's link will be closed: tells the peer why, if the owner would refuse its hello by now. */
void meet_dismiss(struct peers *peers, const struct peer *peer);
/* Does what peers_recheck_links() and peers_reconnect() have asked for. No caller may be using a
 * link. */
void meet_recheck(struct peers *peers);
/* Drops an unauthenticated link without a refusal or a report. */
void meet_drop(struct peers *peers, struct link *link);
/* Reports and drops a connection that failed in the handshake, whichever side has dialled. */
bool meet_refuse(struct peers *peers, struct link *link, const char *why);
/* Reports and drops a connection whose bytes are not a frame. */
bool meet_refuse_bytes(struct peers *peers, struct link *link, enum frame_fault fault);
/* Tells the owner that the sender of this refusal has refused us. */
void meet_refused_by_peer(struct peers *peers, const struct frame *refusal, const char *why);
/* The echo with this number has been answered. */
void meet_answered(struct peers *peers, uint64_t number);
/* Queues our hello, to any node if that is not known. */
void meet_send_hello(struct peers *peers, struct link *link);

/* Handles a complete frame. False: the link is gone. */
typedef bool frame_handler(struct peers *peers, struct link *link, const struct frame *frame);
frame_handler unauthenticated_on_hello, refuse_unauthenticated;
frame_handler greeting_on_hello, greeting_on_refusal;

/* bulk.c */

void bulk_start(struct peers *peers, struct peer *peer, uint64_t features);
/* Sends an echo, and returns its number, which is never 0. */
uint64_t bulk_ask(struct peers *peers, struct peer *peer);
/* Queues a frame whose load counts in the link's window. */
void bulk_queue(struct peers *peers, struct peer *peer, enum frame_type type, const void *body,
                const uint8_t *load, size_t size);
/* Call these before and after queueing `bytes` that count there too. */
void bulk_before(struct peers *peers, struct peer *peer);
void bulk_after(struct peers *peers, struct peer *peer, size_t bytes);
/* Queues as many parts as the window has room for. Before the link is up, there are none. */
void bulk_flush(struct peers *peers, struct peer *peer);
frame_handler up_on_snapshot, up_on_snapshot_reply, up_on_echo, up_on_part;

/* pieces.c */

bool pieces_have_gone(const struct link *link, const struct entry *entry);
/* Completes an append whose entry was sent in pieces before it. If the entry is not there, the
 * append is treated as one without entries. False: the link is gone. */
bool pieces_complete(struct peers *peers, struct link *link, struct frame *frame);
void pieces_forget(struct link *link);
/* Called every PEERS_TIDY_MS. */
void pieces_tidy(struct link *link);
frame_handler up_on_piece;
