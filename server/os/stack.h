/* A function that runs on a stack of its own, so that it can pause at any depth: os_stack_*() of
 * os.h. It takes nothing from the system but memory, so the simulator uses this code too. */
#pragma once

#include <stdbool.h>

struct os_stack; /* opaque */

struct os_stack *stack_new(void (*function)(void *context), void *context);
bool stack_run(struct os_stack *stack);
void stack_pause(struct os_stack *stack);
void stack_free(struct os_stack *stack);
