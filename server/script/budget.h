/* The time of a program: one script, or all scripts of a transaction.
 *
 * Code that works for the program counts its work afterwards, in steps of a few nanoseconds: the
 * interpreter its instructions, allocations and long texts, the host the answers to redis.call(). The
 * clock is checked every SCRIPT_STEPS_A_LOOK steps, so no long work goes unchecked.
 *
 * When its time is up, a program ends; or, if it runs in slices, pauses at the next place that
 * allows it: between two instructions or commands, or in a library function. Never within a command,
 * or while Lua allocates.
 *
 * A program that has reached a limit must end, and none of its changes may take effect. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SCRIPT_STEPS_A_LOOK 1024u
/* How many bytes can be copied or read in one step. */
#define SCRIPT_BYTES_A_STEP 64u

struct script_budget {
    uint64_t (*now_ns)(void *context);
    /* Both NULL: the program ends at `until_ns`, with script_too_slow. Otherwise on_late() is called
     * at each look after that, until the program can pause. pause() returns when it is to go on,
     * with another `until_ns`, or is to end. */
    void (*on_late)(void *context);
    void (*pause)(void *context);
    void *context;
    uint64_t until_ns;
    bool is_late;         /* it pauses as soon as it can */
    uint64_t steps;       /* used so far */
    uint32_t reply_bytes; /* the longest reply of a script */
    const char *reached;  /* the limit reached, as an error of Redis; or NULL */
};

extern const char script_too_slow[], script_reply_too_long[]; /* limits */

/* Checks the clock, for work that was not counted. False: the program has reached a limit. */
bool script_look(struct script_budget *budget);

/* Counts work. False: the program has reached a limit. */
static inline bool script_spend(struct script_budget *budget, uint64_t steps)
{
    const uint64_t before = budget->steps / SCRIPT_STEPS_A_LOOK;

    budget->steps += steps;
    return budget->steps / SCRIPT_STEPS_A_LOOK == before ? budget->reached == NULL
                                                         : script_look(budget);
}

/* The same at a place where the program may pause. */
bool script_spend_or_pause(struct script_budget *budget, uint64_t steps);
