/* Shows the progress of work that takes longer than a second, in a changing line on stderr. Only on
 * a terminal: a nightly job that sends its output by mail gets no such lines. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/node/node.h"
#include "server/os/os.h"

/* The width of the longest line. The cursor stays at its beginning, so that a message of cli_say()
 * overwrites it. */
#define PROGRESS_WIDTH 64

struct progress {
    struct node_listener listener; /* prints lines on stdout, and shows the progress */
    struct os *os;
    const char *what; /* the unit, such as "keys"; NULL: bytes */
    bool is_terminal;
    uint64_t started_ns, shown_ns; /* shown_ns 0: not shown yet */
    uint64_t done, pass_ns;        /* pass_ns: when counting to `done` began */
};

void progress_begin(struct progress *progress, struct os *os, const char *what);
/* Shows how much is done, of how much; `of` 0: not known. If `done` goes back, a new pass has
 * begun, and the remaining time is estimated anew. */
void progress_note(struct progress *progress, uint64_t done, uint64_t of);
/* Shows only how long the work has taken, if its progress is not known. `what` is then an activity,
 * such as "saving". */
void progress_time(struct progress *progress);
/* Removes the line. */
void progress_end(struct progress *progress);
