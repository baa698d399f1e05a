/* Facts about a cluster as a whole, not about one of its nodes. */
#pragma once

#include <stdio.h>

#include "cli/status/survey.h"

/* Whether there is a leader with a majority, as far as the survey shows. */
bool cluster_has_leader(const struct survey *survey);
/* Whether the node belongs to another cluster of the same name. */
bool cluster_is_rival(const struct survey *survey, const struct survey_node *node);
/* The set of nodes whose `status` has this value: bit i is node i of the survey. */
uint64_t cluster_find(const struct survey *survey, const char *name, const char *value);
/* The same for a line that says that clients need no password; none if the users say otherwise. */
uint64_t cluster_find_open(const struct survey *survey, const char *name, const char *value);
/* The nodes whose certificate clients will not accept, and those whose certificate ends within
 * CLUSTER_ENDING_DAYS, by the clock of the node. */
#define CLUSTER_ENDING_DAYS 30
uint64_t cluster_find_mistaken(const struct survey *survey);
uint64_t cluster_find_ending(const struct survey *survey);
/* Writes "NAME node 1" or "NAME nodes 1, 2". */
void cluster_put_nodes(FILE *facts, const char *name, const struct survey *survey, uint64_t set);
/* Writes the facts for server/node/troubles.c. `self`: the command `raftkv` with the options that
 * name the nodes. */
void cluster_put_facts(FILE *facts, const struct survey *survey, const char *self);
