/* The facts that a node reports about itself, for `status`, /status and /metrics. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/node/text.h"

struct node;

#define NODE_STATUS_MAX 16384 /* includes two paths of up to 3 KiB */

struct node_counters {
    uint64_t refused_changes;
    uint64_t redirected, unavailable, unknown_outcome, busy, no_space;
    uint64_t elections, leader_changes;
    uint64_t broken_chains, stripped_appends, disk_handovers;
    uint64_t batches, commands, reads, read_rounds;
    uint64_t elements_returned; /* of held pops */
    uint64_t snapshots_saved, snapshots_sent, snapshots_installed, snapshots_failed;
    /* backups that were saved without a leader: newer writes may be missing */
    uint64_t incomplete_backups;
    uint64_t apply_commands_max, apply_bytes_max; /* the most that one turn has applied */
};

/* A fact has a name, and either a number or a word. */
struct node_fact {
    const char *name;
    const char *word; /* NULL: the value is `number` */
    uint64_t number;
};

struct node_fact_writer {
    void *context;
    void (*put)(void *context, const struct node_fact *fact);
};

/* Whether clients of other machines can connect, and need no password. */
bool node_is_open(const struct node *node);

/* Calls `put` for each fact, always in the same order. */
void node_put_facts(struct node *node, const struct node_fact_writer *to);

/* Returns lines "name value", borrowed until the next call. */
const char *node_status(struct node *node);
/* Writes the same names and values as a JSON object. */
void node_put_status(struct node *node, struct node_text *text);
