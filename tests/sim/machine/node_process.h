/* A whole node as the process of a machine: the object files of the server themselves. */
#pragma once

#include "server/members.h"
#include "tests/sim/machine/machine.h"

struct node;

/* machine->config has a server of the id machine->id, whose host is OS_SIM_HOST_FORMAT of the slot.
 * machine->user is its struct node_options; NULL: none. */
extern const struct process_type node_process;

/* The node that runs there; NULL if it is down. For checks: look, do not touch. */
const struct node *node_process_node(const struct machine *machine);
/* As its operator does by `snapshot`, between two turns. */
void node_process_ask_for_snapshot(struct machine *machine);
/* The members in force where its store is. */
const struct members *node_process_members(const struct machine *machine);
/* What it knows of node `id`: the boot number of the process that it has met last; and, if it leads, whether it
 * has found that this one lacks what an earlier one had acknowledged. */
uint64_t node_process_boot_of(const struct machine *machine, uint32_t id);
bool node_process_has_noticed(const struct machine *machine, uint32_t id);
/* The deadline that had passed when its newest turn began; 0: none. */
uint64_t node_process_due_ns(const struct machine *machine);
/* Whether a long script has begun and not ended; whether the entry that it is making has writes of scripts. */
bool node_process_runs_script(const struct machine *machine);
bool node_process_logs_scripts(const struct machine *machine);
/* The chain of its log's entry at `index`, which it must have; without reading. */
uint64_t node_process_chain(const struct machine *machine, uint64_t index);
/* How many requests it has answered with "no leader" or "unknown". */
uint64_t node_process_given_up(const struct machine *machine);
/* At a step of the node: does the machine's work if this is the long one, and calls `breathe` at each
 * look at the clock (S38). */
void node_process_step(struct machine *machine, void (*breathe)(struct node *node));
