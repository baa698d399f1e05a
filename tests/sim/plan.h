/* What a run will be, drawn from its seed: the cluster, its limits, the workload, the faults and how
 * often each comes. Nothing else decides anything: a plan and its seed are the run.
 *
 * A plan can be made smaller (fewer fault classes, fewer nodes, less time), to find the smallest one
 * that still fails: each class draws from a stream of its own, so what is left stays as it was. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/config/config.h"
#include "tests/sim/clients/session.h"
#include "tests/sim/machine/machine.h"

/* Classes of faults: name, what it is. The order is the order of the table
 * that --summary prints. */
#define FAULTS(FAULT) \
    FAULT(KILL, "kill", "the process dies") \
    FAULT(POWER, "power", "the machine loses power, torn at sectors or bytes") \
    FAULT(INSIDE, "inside", "dies at the nth system call from now on") \
    FAULT(PAUSE, "pause", "the process stands still for a while") \
    FAULT(LOSS, "loss", "packets are lost, and come 200 ms late") \
    FAULT(DELAY, "delay", "messages take long") \
    FAULT(REPLAY, "replay", "frames of earlier connections come again") \
    FAULT(RESET, "reset", "connections break") \
    FAULT(THIN, "thin", "links carry little: a large entry takes longer than an election timeout") \
    FAULT(SPLIT, "split", "the nodes fall into two groups") \
    FAULT(ONE_WAY, "one-way", "a node is heard, or hears, but not both") \
    FAULT(PARTIAL, "partial", "two nodes do not see each other; all others do") \
    FAULT(ISOLATE, "isolate", "a node is cut off") \
    FAULT(FLAP, "flap", "a link comes and goes") \
    FAULT(DISK_SLOW, "disk-slow", "flushes take 10 to 100 times as long") \
    FAULT(DISK_STALL, "disk-stall", "flushes do not end for a while") \
    FAULT(FLUSH_FAIL, "flush-fail", "a flush answers EIO, once") \
    FAULT(WRITE_FAIL, "write-fail", "a write answers EIO, or is short") \
    FAULT(DISK_FULL, "disk-full", "no space for a while, on some disks not to overwrite either") \
    FAULT(BIT_ROT, "bit-rot", "a bit or block of log or snapshot goes bad while the node is down") \
    FAULT(WIPE, "wipe", "the data directory is gone while the node is down") \
    FAULT(ROLLBACK, "rollback", "an older copy of the data directory is put back") \
    FAULT(CLOCK_RATE, "clock-rate", \
          "a clock runs at half to double speed; with leases, a tenth off") \
    FAULT(WALL_JUMP, "wall-jump", "the wall clock jumps by up to a day") \
    FAULT(DESCRIPTORS, "descriptors", "no more descriptors for a while") \
    FAULT(NAMES, "names", "names are not looked up for a while, or the helper for it dies") \
    FAULT(TERM, "term", "SIGTERM: an orderly stop, and a start") \
    FAULT(MOVE, "move", "machines get new addresses while they are down") \
    FAULT(SNAPSHOT, "snapshot", "an operator asks for a snapshot") \
    FAULT(MEMBERS, "members", "an operator changes the members") \
    FAULT(SLOW_MAJORITY, "slow-majority", "flushes of a majority outlast election timeouts") \
    FAULT(RESTORE, "restore", "a majority gets older data directories; in runs of their own")

enum fault {
#define FAULT(name, text, what) FAULT_##name,
    FAULTS(FAULT)
#undef FAULT
        FAULT_COUNT
};

struct fault_kind {
    const char *name, *what;
};
extern const struct fault_kind fault_kinds[FAULT_COUNT];

/* What is given on the command line; 0 or NULL: as the seed says. */
struct plan_limits {
    uint32_t faults; /* bits of enum fault that may stay; has_faults */
    bool has_faults;
    int node_count_max;
    uint64_t duration_ms;
};

/* Where reads go by leases, clocks run no faster or slower: of 1000. */
#define PLAN_LEASE_RATE_MIN 900
#define PLAN_LEASE_RATE_MAX 1100

/* From one node to another. */
struct way {
    uint64_t far_ns, vary_ns; /* so much longer always, and up to so much by chance */
};

/* On each machine, beside its data. */
#define PLAN_KEY_FILE "cluster.key"
#define PLAN_CERTIFICATE_FILE "node.crt" /* its key is in it too */

struct plan {
    uint64_t seed;
    struct config config; /* of all nodes; path, ids, ports, timeouts, limits */
    int node_count;       /* machines in all */
    int first_count; /* those of the first slots begin the cluster; the others wait for its operator */
    struct machine_costs costs;
    struct clock_setting clocks[LINKS_NODES_MAX];
    uint64_t delay_min_ns, delay_max_ns;               /* of links without faults */
    struct way ways[LINKS_NODES_MAX][LINKS_NODES_MAX]; /* [from][to]: beside that */
    uint64_t window_min, window_max;
    uint64_t piece_max;
    struct workload workload;

    uint64_t duration_ns;         /* of the part with faults */
    uint32_t faults;              /* bits of the classes that come */
    uint64_t gap_ns[FAULT_COUNT]; /* between two of the class, on average */
    bool begins_with_faults;      /* they come with the nodes, and the first leader dies at once */
    bool isolates_leaders;        /* FAULT_ISOLATE strikes them alone, for about one election */
    bool settings_differ;         /* of nodes, and from start to start */
    bool is_calm;                 /* no faults at all: the rules for calm clusters hold */
    bool is_slow; /* the disks of a majority are slow all the time, and nothing else fails */
};

void plan_draw(struct plan *plan, uint64_t seed, const struct plan_limits *limits);
/* The link between two machines while no fault disturbs it. */
struct link plan_link(const struct plan *plan, int from, int to);
/* `config`, which is the plan's, becomes that of one start of one node. */
void plan_draw_settings(const struct plan *plan, struct random *random, struct config *config);
/* "kill,pause" -> bits; false if a name is unknown. "none": no bits. */
bool plan_parse_faults(const char *text, uint32_t *faults);
/* The bits as such a text. */
void plan_print_faults(uint32_t faults, char *text, size_t size);
