/* A machine with its clock, its disk and at most one process: what faults happen to. The process is a
 * node (node_process.h), or what a test puts in its place; it runs in turns, and a turn may end in its
 * middle: by a crash, or because it would wait.
 *
 * A turn costs simulated time: so much for each system call, and what the disk says for those that
 * block. The process sees its own clock move meanwhile; the next turn comes after that.
 *
 * The world fills the first half of struct machine (zeros where it has no opinion: see each) and calls
 * machine_start(); a struct machine may not move while its timeline lives. */
#pragma once

#include <setjmp.h>
#include <stdbool.h>
#include <stdint.h>

#include "kv/kv.h"
#include "raft/raft.h"
#include "server/config/config.h"
#include "server/os/os.h"
#include "tests/sim/machine/disk.h"
#include "tests/sim/machine/links.h"
#include "tests/sim/machine/memory.h"
#include "tests/sim/machine/net.h"
#include "tests/sim/machine/random.h"
#include "tests/sim/machine/timeline.h"
#include "tests/sim/machine/trace.h"

struct fiber;
struct machine;

/* What a process keeps of its log, and its snapshots; the counts are since its start. */
struct process_sizes {
    uint64_t first_index, snapshot_index; /* of log and newest snapshot */
    uint64_t snapshot_bytes;
    uint64_t disk_bytes; /* of the log's segments; 0: it has no disk */
    uint64_t bytes, bytes_before_snapshot, bytes_since_snapshot; /* of entries */
    uint64_t saved, sent, installed, failed;
    uint64_t arrived_bytes, sent_bytes; /* of a snapshot on its way here; to other nodes */
};

/* How a process is made and run. Called with the machine's memory entered, inside of a
 * frame that machine_leave() may leave. */
struct process_type {
    const char *name;
    /* NULL: it refuses to start; `exit_code` and the machine's last log line say why. */
    void *(*start)(struct machine *machine, int *exit_code);
    /* One turn. False: it has stopped by itself (exit_code()). `wake_ns` is when the next one is due, of the
     * machine's clock; 0, as it is on entry: only when something comes. A node waits by os_epoll_wait(),
     * and sets MACHINE_AT_ONCE: the next turn begins as soon as this one's time has
     * passed, and finds out whether there is anything to do. */
    bool (*turn)(void *process, uint64_t *wake_ns);
    int (*exit_code)(const void *process);
    void (*free)(void *process); /* an orderly end */
    const struct raft *(*raft)(const void *process);
    struct kv *(*kv)(const void *process); /* may be NULL */
    uint64_t (*applied)(const void *process);
    /* NULL: it keeps no snapshots. */
    void (*sizes)(const void *process, struct process_sizes *sizes);
};

#define MACHINE_AT_ONCE UINT64_C(1) /* a time of the machine's clock that is always past */

enum machine_left {
    MACHINE_RUNS,
    MACHINE_WAITS,
    MACHINE_CRASHES,
    MACHINE_EXITS,
    MACHINE_HANGS, /* in a flush that does not come back */
    MACHINE_WORKS, /* for long: the turn goes on later */
};

struct clock_setting {
    uint32_t rate_per_mille; /* 500 .. 2000: local nanoseconds for 1000 of the world */
    uint64_t offset_ns; /* of the monotonic clock at its first start; a reboot draws a small one */
    int64_t wall_offset_ms; /* what the wall clock says more than the monotonic one */
};

struct machine_costs {                   /* simulated time */
    uint64_t call_ns;                    /* each system call */
    uint64_t flush_min_ns, flush_max_ns; /* each flush, blocking or not */
    uint64_t turn_ns;                    /* each turn */
};

/* The price of one step of the process. */
struct machine_work {
    uint64_t steps_before; /* so many others come first */
    uint64_t ns;           /* 0: there is none */
    uint64_t look_ns;      /* the process looks at its clock so often meanwhile */
    bool is_of_write;      /* only steps count in which a write is applied */
};

#define MACHINE_DESCRIPTORS 1024

/* The name servers of a machine. */
enum machine_names {
    MACHINE_NAMES_GOOD,
    MACHINE_NAMES_SILENT, /* they do not answer: a look-up fails after 10 s */
    MACHINE_NAMES_FAIL,   /* it fails at once */
};

struct machine_events { /* what the world wants to hear */
    void *context;
    /* A turn that only finds out that it would wait has a beginning and no end. */
    void (*before_turn)(void *context, struct machine *machine);
    void (*after_turn)(void *context, struct machine *machine); /* the process lives */
    /* By machine_arm_crash(); or it hung in a blocking flush, the hang is over, and it was killed
     * (is_stuck; crash_cuts_power is false then): a call that was left cannot be gone back to. */
    void (*crashed)(void *context, struct machine *machine);
    void (*exited)(void *context, struct machine *machine, int exit_code);
    void (*said)(void *context, struct machine *machine, const char *line, size_t size);
    /* What a service manager is told; NULL: the machine has none. */
    void (*notified)(void *context, struct machine *machine, const char *lines);
};

struct machine {
    int slot;
    uint32_t id;
    const struct config *config; /* paths, limits */
    const struct process_type *type;
    struct timeline *timeline;
    struct trace *trace;
    struct links *links;
    struct net *net;
    struct disk *disk; /* outlives processes */
    struct os *os;     /* new for each process */
    struct memory *memory;
    struct random random; /* this machine's chance: flush times, os_random, … */
    struct clock_setting clock;
    uint64_t clock_base_world_ns, clock_base_local_ns; /* see machine_set_rate */
    struct machine_costs costs;
    struct machine_events events;
    bool is_steady; /* no event comes late or for nothing: for who counts */
    void *user;     /* of the process's type: struct node_options */

    void *process; /* NULL: down */
    bool is_paused;
    uint32_t boots;      /* grows with each start: tells old wake-ups from new ones */
    uint64_t busy_until; /* world; a turn that costs time */
    uint64_t turn_cost_ns;
    bool in_turn;
    struct machine_work work; /* what is left of it */
    struct fiber *fiber;      /* for turns that may meet it */
    bool is_working;          /* a turn stands in its middle */
    jmp_buf leave;
    enum machine_left left; /* how the last turn was left, and with which exit code */
    int left_code;
    bool is_dead;      /* crashed inside; runs no more, and waits for machine_crash() */
    bool is_stuck;     /* the same, in a blocking flush that hangs */
    bool clock_is_set; /* the clock goes on from the process before: no power cut in between */
    bool wake_pending; /* at wake_at (world), or, while paused, when resumed */
    uint64_t wake_at;

    uint64_t crash_after_calls, crash_after_flushes; /* 0: not armed */
    bool crash_cuts_power;
    bool flush_hangs;        /* flushes begun never end */
    uint32_t flush_fails;    /* the next so many end with -EIO */
    uint64_t flush_slowness; /* times flush_min/max; 0 counts as 1 */
    int descriptor_limit; /* 0: MACHINE_DESCRIPTORS. May fall at any time; what is open stays so */
    enum machine_names names;
    uint64_t turns, calls;
    uint64_t breath_calls; /* of `calls`: those that a breath may make */
};

/* Start the process. False: it refused (`exited` has told), or crashed or hangs while it started
 * (`crashed` tells). */
bool machine_start(struct machine *machine);
/* Between turns: the process is gone, by a kill or (`power`) with the machine. `tear` as for the
 * disk. The caller, or the crashed event, decides when it starts again. On a machine that is down:
 * what is left of the disk's unstable writes goes with the power. */
void machine_crash(struct machine *machine, bool power, enum disk_tear tear);
/* Crash inside: before the nth system call from now on (1: the next) has any effect, which is after
 * the one before it had all of its own; a blocking flush counts twice, so that there is a place in its
 * middle. 0: disarm. The `crashed` event follows; the world then completes the crash by
 * machine_crash(). A process that goes before its nth call takes the order with it. */
void machine_arm_crash(struct machine *machine, uint64_t nth_call, bool power);
/* The same, on entry to the nth flush, blocking or not, of a file or of a directory. */
void machine_arm_crash_at_flush(struct machine *machine, uint64_t nth_flush, bool power);
void machine_pause(struct machine *machine);
void machine_resume(struct machine *machine);
/* From now on the clock runs at this rate. */
void machine_set_rate(struct machine *machine, uint32_t rate_per_mille);
/* One of the process's next steps takes long, unless one already does. */
void machine_give_work(struct machine *machine, const struct machine_work *work);
/* SIGTERM. */
void machine_signal(struct machine *machine, int number);
/* A turn at this time of the world, or sooner. */
void machine_wake(struct machine *machine, uint64_t at_ns);

/* The machine's monotonic clock, costs of the turn included; and the first moment of the world when it
 * shows `local_ns` or more. */
uint64_t machine_now_ns(const struct machine *machine);
uint64_t machine_world_ns(const struct machine *machine, uint64_t local_ns);

/* For os_sim: count a call (and crash if it is the one), add cost, leave the turn. */
void machine_call(struct machine *machine);
void machine_call_flush(struct machine *machine); /* of one that begins a flush */
void machine_spend(struct machine *machine, uint64_t cost_ns);
_Noreturn void machine_leave(struct machine *machine, enum machine_left how, int exit_code);
/* Within a turn, at a step of the process. If that is the long one: lets the world go on until the next
 * look at the clock, and returns true; call it again then. */
bool machine_work(struct machine *machine);
/* How long this flush takes; UINT64_MAX: for ever. */
uint64_t machine_flush_ns(struct machine *machine);
/* Of one that ends: 0, or -EIO as flush_fails says. */
int machine_flush_result(struct machine *machine);
