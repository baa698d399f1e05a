/* The parts of a node. Private to server/node/. */
#pragma once

#include "kv/kv.h"
#include "kv/store/notify.h"
#include "raft/raft.h"
#include "server/base/durations.h"
#include "server/base/logger.h"
#include "server/base/steps.h"
#include "server/client/client.h"
#include "server/config/config.h"
#include "server/entry.h"
#include "server/listener.h"
#include "server/members.h"
#include "server/node/breath.h"
#include "server/node/clock.h"
#include "server/node/disk.h"
#include "server/node/encryption.h"
#include "server/node/latency.h"
#include "server/node/members.h"
#include "server/node/memory.h"
#include "server/node/messages.h"
#include "server/node/node.h"
#include "server/node/ports.h"
#include "server/node/report.h"
#include "server/node/requests.h"
#include "server/node/snapshots.h"
#include "server/peer/peer.h"
#include "server/peer/snapshot.h"
#include "server/reactor.h"
#include "server/storage/storage.h"
#include "server/tls/tls.h"

_Static_assert(ENTRY_HASH_KEY_SIZE == KV_HASH_KEY_SIZE,
               "the genesis entry carries the store's key");
_Static_assert(CONFIG_SERVERS_MAX == RAFT_VOTERS_MAX, "every server of the file may vote");

_Static_assert(ENTRY_CLUSTER_ID_SIZE == PEERS_CLUSTER_ID_SIZE, "links know the cluster by its id");

#define NODE_NS_PER_MS 1000000ull
/* A deadline that is always in the past. */
#define NODE_AT_ONCE 1u

enum node_phase {
    NODE_RUNNING,
    NODE_DRAINING, /* asked to stop: takes no new requests, and answers the current ones */
    NODE_HANDING,  /* transfers its leadership */
    NODE_FLUSHING, /* writes everything that was appended to the disk */
    NODE_STOPPED,
    NODE_FAILED,
};

struct node {
    struct os *os;
    const struct config *config; /* may change between two turns: node_on_config() */
    bool wants_config;
    const struct config_server *self;
    uint64_t incarnation; /* the random id of our data directory */
    struct node_options options;
    struct logger logger;
    struct reactor *reactor;
    struct storage *storage;
    struct node_port client_port, peer_port, admin_port;
    bool listens_here_only; /* only on loopback, because of its Host */
    struct peers *peers;
    struct clients *clients;
    struct passwords passwords; /* used if clients need a password */
    struct tls_context *tls;    /* for links to the other nodes; NULL: there is no ClusterKeyFile */
    struct tls_context *client_tls; /* for clients; NULL: there is no CertificateFile */
    struct node_encryption encryption;
    struct node_admin admin;
    struct reactor_source signal_source, disk_source;

    enum node_phase phase;
    struct error *failure; /* receives the reason for NODE_FAILED; NULL: it is logged */
    uint64_t phase_deadline_ns;
    uint64_t started_ns;
    uint64_t now_ns;  /* the monotonic clock, read once a turn, and after long work */
    uint64_t busy_ns; /* when this node or another one was last in long work; 0: never */
    struct steps steps;
    struct node_breath breath;

    struct raft raft;
    struct raft_effects effects;

    /* The replicated state. */
    struct store_source store_source;
    struct kv_observer observer; /* of `kv` */
    struct kv *kv;               /* NULL until the genesis entry is applied */
    struct kv *old_kv;           /* replaced by a snapshot, and freed little by little; or NULL */
    uint64_t applied_index;
    struct cluster_identity identity; /* all zero: not known yet */
    struct node_snapshot snapshot;
    struct node_backup backup;
    struct node_incoming incoming;
    struct node_marks marks;
    uint32_t promise_ms;    /* recorded in the data directory (promise.h) */
    uint32_t open_failures; /* how many received snapshots in a row could not be opened */
    struct node_members members;
    struct node_address address;

    struct log_clock clock;
    uint64_t entry_ms; /* the log clock of the entry that is being proposed; 0: the present */
    struct node_pending pending;
    struct node_large large;
    struct node_scripts scripts;
    struct node_long_script long_script;
    struct script_exchange exchange;
    struct node_group group;
    struct node_disk disk;
    struct node_memory memory;
    struct node_commits commits;
    struct node_level level;
    struct node_forward forward;
    struct node_deposed deposed;
    struct node_reads reads;
    struct node_numsub numsub;
    struct blocked_keys blocked_keys;
    struct node_blocking blocking;
    struct node_leader_queue leader_queue;
    struct node_users users;
    struct node_ready ready;
    struct node_channel channels[NODE_CHANNELS_MAX];
    int channel_count; /* how many of `streams` are open */

    struct node_terms terms;
    struct peer_entry settled; /* see node/members/history.c; all zero: not known yet */
    uint64_t settled_ns;       /* when we learned of it; 0: known since the start */
    /* the settled entry that reports of other nodes were compared with */
    struct peer_entry compared;
    struct node_told told; /* our last report to all connected nodes */
    struct entry send_entries[RAFT_APPEND_ENTRIES_MAX];
    struct node_known known[NODE_KNOWN_MAX];
    enum frame_reason peer_refusal; /* why other nodes refuse us, since we last had a leader */
    uint64_t start_noted_ns;        /* when the progress of a long start was last logged */
    bool has_served;                /* the node was ready: its start is over */
    struct node_leaderless leaderless;
    struct node_service service;
    struct node_counters counters;
    struct durations turns;
    struct node_times times;
    struct node_loop loop;
    bool leaves_clients; /* the turn applied so much that reading clients waits for the next one */
    struct node_pulse pulse;
    char status_text[NODE_STATUS_MAX];
    char redirect_text[OS_HOST_MAX + 8];
    char refusal_text[512];
};
