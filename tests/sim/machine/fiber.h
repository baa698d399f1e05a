/* A function with a stack of its own, which can stop in its middle and go on later. The sanitizers are
 * told of each switch. */
#pragma once

struct fiber; /* opaque */

/* `body` begins at the first fiber_run(), and never returns. */
struct fiber *fiber_new(void (*body)(void *context), void *context);
/* From outside of it, wherever it stands. Accepts NULL. */
void fiber_free(struct fiber *fiber);
/* Returns when it yields. */
void fiber_run(struct fiber *fiber);
/* From inside of it, also from another stack that it has switched to. */
void fiber_yield(struct fiber *fiber);
