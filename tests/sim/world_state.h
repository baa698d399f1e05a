/* What a world is made of: shared by world.c, faults.c, hooks.c and script.c. */
#pragma once

#include "server/node/node.h"
#include "tests/sim/clients/admin.h"
#include "tests/sim/clients/listener.h"
#include "tests/sim/clients/pipeline.h"
#include "tests/sim/clients/resp_session.h"
#include "tests/sim/clients/session.h"
#include "tests/sim/clients/text_client.h"
#include "tests/sim/clients/watcher.h"
#include "tests/sim/clients/worker.h"
#include "tests/sim/machine/links.h"
#include "tests/sim/machine/machine.h"
#include "tests/sim/machine/net.h"
#include "tests/sim/machine/timeline.h"
#include "tests/sim/machine/trace.h"
#include "tests/sim/plan.h"
#include "tests/sim/rules/oracle.h"
#include "tests/sim/rules/stable_log.h"
#include "tests/sim/world.h"

#define MS_NS UINT64_C(1000000)
#define S_NS (1000 * MS_NS)
/* From a node's death to its next start. */
#define WORLD_RESTART_MS_MAX 3000

/* A change of some links that is under way. */
struct disturbance {
    bool is_active;
    enum fault fault;
    uint16_t cut[LINKS_MACHINES_MAX];      /* [from]: bits of `to` that are cut */
    uint16_t affected[LINKS_MACHINES_MAX]; /* the same, for the rates of `link` */
    struct link link;
};
#define THIN_BYTES_MIN 100000u /* a second: FAULT_THIN */
#define DISTURBANCES_MAX 32

struct replayer; /* frames.c: frames of earlier connections */

/* A node has come back with an older copy of its directory, and the leader that it had followed leads on. */
struct notice {
    bool is_due;
    int slot, leader;
    uint32_t leader_boots;
    uint64_t term;
    uint64_t boot;  /* of the node's process that had acknowledged, as the leader knows it */
    uint64_t index; /* up to there */
};

struct world_machine {
    struct machine machine;
    struct config config;   /* its server.json, as it stood at its newest start */
    struct random settings; /* what else stands there */
    struct stable_log *stable_log;
    struct disk *copy;     /* of its disk, as it was; or NULL */
    bool is_damaged;       /* bits of its files have rotted since it was last up */
    uint32_t failures_due; /* errors of its disk, had or to come: it may stop by itself */
    bool is_stopping;      /* SIGTERM was sent */
    bool is_starting;
    bool is_on;              /* it was to start, once */
    bool is_absent;          /* it never will, or never again */
    bool has_lost_directory; /* once in the run */
    bool must_join;          /* though it began the cluster */
    bool has_log;            /* some of it is durable, and says who the members are */
    bool has_moved;
    bool is_address_free;        /* it has forgotten where it was: nothing is expected of it */
    struct node_options options; /* whom it joins */
    uint64_t start_number;       /* of the newest planned start */
    uint64_t until[FAULT_COUNT]; /* world time: when the newest of the class ends */
    uint64_t due_ns;             /* of its clock: what the newest turn was to be in time for */
    int late_turns;              /* that many before it were due then too, and came later */
};

struct world {
    const struct plan *plan;
    struct config_server servers[LINKS_NODES_MAX]; /* where each machine is now */
    bool has_moved;                                /* any of them, ever */
    struct world_options options;
    struct timeline *timeline;
    struct trace *trace;
    struct links links;
    struct net *net;
    struct oracle *oracle;
    struct text_clients *text_clients;
    struct sessions *sessions;
    struct resp_sessions *resp_sessions;
    struct listeners *listeners;
    struct workers *workers;
    struct watchers *watchers;
    struct pipelines *pipelines;
    struct admin *admin;
    struct replayer *replayer;
    struct world_machine machines[LINKS_NODES_MAX];

    /* A bit for each slot whose disk has lost more than a correct disk may, by a scenario: the oracle's
     * `damaged`. */
    uint32_t damaged;
    bool faults_stopped, is_ending;
    uint32_t core;           /* of the end: bits of those that must serve; the others stay broken */
    char why[200];           /* a log has not shrunk */
    uint64_t catch_up_index; /* what had committed when the core began to serve */
    struct notice notice;
    struct random chance[FAULT_COUNT]; /* one stream for each class */
    struct random long_work;
    bool has_sent_snapshot; /* a node has fallen so far behind that it turns clients away */
    bool is_untroubled;     /* a leader is elected, and nothing fails */
    struct random other;    /* restarts, the core of the end */
    struct disturbance disturbances[DISTURBANCES_MAX];
    uint32_t wanted[STRUCK_COUNT]; /* faults that wait for a node of this role: bits of the class */
    uint64_t wanted_until[FAULT_COUNT];
    uint64_t struck[FAULT_COUNT][STRUCK_COUNT];
};

/* -- world.c ------------------------------------------------------------------------------------- */

struct world *world_new(const struct plan *plan, const struct world_options *options);
void world_free(struct world *world);
void world_start_node(struct world *world, int slot);
/* The process, or the machine, is gone; it starts again after `down_ns` (UINT64_MAX: never). */
void world_crash_node(struct world *world, int slot, bool power, enum disk_tear tear,
                      uint64_t down_ns);
void world_ask_to_stop(struct world *world, int slot); /* SIGTERM */
/* Bits of the node's files have rotted, behind its back. */
void world_damage(struct world *world, int slot);
/* The node is down, and its data directory is gone: it comes back with an empty one. */
void world_lose_directory(struct world *world, int slot);
/* The node is down from now on, by a power cut, for a while; false: it hangs in its start, and holds its
 * files. */
bool world_bring_down(struct world *world, int slot, struct random *random);
/* Who may lack what it had, a bit for each: rotten, or barred until it has it back; or without its directory,
 * until the members know. */
uint32_t world_damaged(const struct world *world);
/* Whether the node may be damaged too: the voters that are whole are enough without it, whichever members
 * come into force. */
bool world_can_spare(const struct world *world, int slot);
/* Starts the node then, if it is still down; UINT64_MAX: not. */
void world_start_later(struct world *world, int slot, uint64_t after_ns);
void world_run_until(struct world *world, uint64_t until_ns);
void world_run_for(struct world *world, uint64_t ns);
enum struck world_role(const struct world *world, int slot);

/* -- world_end.c --------------------------------------------------------------------------------- */

/* The faults stop, and the rest of the run is played. */
void world_end(struct world *world);
/* How long a healthy majority may take to elect a leader (L1). */
uint64_t world_election_ns(const struct world *world);

/* -- faults.c ------------------------------------------------------------------------------------ */

void faults_start(struct world *world);
/* How long before a fault pipelines begin to make no pause. */
uint64_t faults_rush_ns(const struct plan *plan);
/* A node is in this role now: faults that waited for one strike. */
void faults_after_turn(struct world *world, int slot);
/* Everything is as it was before the first fault; what is down, damaged or paused stays so. */
void faults_stop(struct world *world);
/* Strikes at `slot`; false if it cannot be now. */
bool faults_strike(struct world *world, enum fault fault, int slot);
/* The same, in a while, if the faults have not stopped by then. */
void faults_strike_later(struct world *world, enum fault fault, int slot, uint64_t after_ns);
/* Begin a disturbance of links, by its masks and rates; returns its slot, -1: none is free. */
int faults_disturb(struct world *world, const struct disturbance *disturbance);
void faults_calm(struct world *world, int slot);
/* The plan's links have changed. */
void faults_compute_links(struct world *world);

/* -- long_work.c --------------------------------------------------------------------------------- */

/* It comes until the faults stop, if the plan has that feature. */
void long_work_start(struct world *world);
/* L5, of a line in a node's log. */
void long_work_check_line(struct world *world, int slot, const char *line, size_t size);
/* The sum of node_process_given_up(). */
uint64_t long_work_given_up(const struct world *world);

/* -- directories.c ------------------------------------------------------------------------------- */

/* Faults: false if they cannot strike now. */
bool directories_wipe(struct world *world, int slot);
bool directories_roll_back(struct world *world, int slot);
bool directories_can_roll_back(const struct world *world, int slot);
/* Each node gets a copy that a rollback may go back to, unless it has one. */
void directories_copy_all(struct world *world);
void directories_copy(struct world *world, int slot);
/* The node is down, and oracle_can_go_back(). */
void directories_put_back(struct world *world, int slot);
/* The node has taken a turn: has it noticed what it must? */
void directories_check(struct world *world, int slot);

/* -- addresses.c --------------------------------------------------------------------------------- */

/* server.json for a node that starts. */
void addresses_write(struct world *world, int slot);
/* A machine that is down is somewhere else from now on. */
void addresses_move(struct world *world, int slot);
/* The fault; false if it cannot strike now. */
bool addresses_strike(struct world *world, int slot);
/* Whether the newest leader's members say where the nodes of `core` are; `why` of the world says who is not. */
bool addresses_are_known(struct world *world, uint32_t core);

/* -- hooks.c: what the product calls, seen on its way -------------------------------------------- */

/* The world whose node takes its turn; NULL: none. */
void hooks_enter(struct world *world, int slot);

/* -- frames.c ------------------------------------------------------------------------------------ */

struct replayer *replayer_new(struct world *world);
void replayer_free(struct replayer *replayer); /* accepts NULL */
void replayer_seen(void *context, int from, int to, uint16_t to_port, uint64_t connection,
                   const void *bytes, size_t size);
/* Nothing that was said to this node or by it comes again: it has lost what that was about. */
void replayer_forget(struct replayer *replayer, int slot);
/* Sends an old frame from `from` to `to` again. */
bool replayer_replay(struct replayer *replayer, int from, int to, struct random *random);
