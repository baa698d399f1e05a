/* The order of troubles that a seed stands for: what happens, how long it lasts, and how long the
 * cluster has peace before it. Pure numbers; trouble.c carries them out.
 *
 * Of five troubles in a row, one is of each kind, so that a short run meets all of them. */
#pragma once

#include <stdint.h>

enum plan_kind {
    PLAN_KILL,     /* as a crash or a power failure */
    PLAN_STOP,     /* as an upgrade: the node hands the leadership over */
    PLAN_PAUSE,    /* as a virtual machine that is moved */
    PLAN_CUT_OFF,  /* as a switch that restarts */
    PLAN_LONG_CUT, /* as a cable that is pulled: the node sends its clients elsewhere */
    PLAN_KINDS
};

/* After a second, each node has reported what came of the last trouble. */
#define PLAN_PEACE_MS_MIN 1000
#define PLAN_PEACE_MS_MAX 3000
/* How long a pause or a cut lasts, in hundredths of the longest election timeout: long enough for
 * an election, and shorter than the time after which a node without a leader refuses requests
 * (300). */
#define PLAN_LENGTH_MIN 100
#define PLAN_LENGTH_MAX 200
/* A long cut lasts longer by both of these: until the leader has stepped down, refuses requests, and
 * has given up the writes that are in doubt (NODE_DOUBT_MS). */
#define PLAN_LONG_LENGTH 400
#define PLAN_LONG_MS 5000

struct plan {
    uint64_t random;
    int left; /* how many kinds of `kinds` are still to come in this round */
    enum plan_kind kinds[PLAN_KINDS];
};

struct plan_step {
    enum plan_kind kind;
    uint32_t peace_ms;
    uint32_t length; /* PLAN_LENGTH_MIN to _MAX */
};

void plan_init(struct plan *plan, uint32_t seed);
struct plan_step plan_next(struct plan *plan);
