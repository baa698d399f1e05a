/* A survey: what all nodes report about themselves and each other at one time.
 *
 * It can begin with any node: that one names the members, which are then asked too, all at the same
 * time. So a survey works without a majority, and nodes that do not answer cost one time-out
 * together.
 *
 * survey_take() asks the nodes. Everything else works on the collected data alone, for judge.c, the
 * tables and the tests. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "cli/net/addresses.h"
#include "cli/net/connection.h"

struct cli;

#define SURVEY_NODES_MAX ADDRESSES_MAX
#define SURVEY_ROLE_MAX 12
#define SURVEY_NO_ID UINT32_MAX

enum survey_contact {
    SURVEY_ANSWERED,
    SURVEY_REFUSED,     /* nothing listens at the address */
    SURVEY_SILENT,      /* the node accepted the connection, but did not answer */
    SURVEY_BUSY,        /* the same, and another node knows that it is in long work */
    SURVEY_UNREACHABLE, /* no connection could be made */
    SURVEY_NO_HOST,     /* the host name cannot be resolved here */
    SURVEY_DENIED,      /* the node wants a password, or another one */
    SURVEY_NO_TLS,      /* only one side speaks TLS, or a certificate is not accepted */
    SURVEY_FOREIGN,     /* the answer does not come from a raftkv node */
    SURVEY_NOT_ASKED,
};

struct survey_node {
    struct address address;
    enum survey_contact contact;
    /* From the chosen member list (survey.source). */
    uint32_t id;                /* SURVEY_NO_ID: the node is not a member */
    char role[SURVEY_ROLE_MAX]; /* "voter", "learner", ... */
    uint16_t log_port;
    /* The node's answers; "" if it has not answered. Owned. */
    char *status;                  /* lines "name value" */
    char *members;                 /* lines "id role host client_port log_port word..." */
    struct connection_fault fault; /* with SURVEY_NO_TLS */
    bool is_other_cluster; /* the node belongs to another cluster than the chosen member list */
    /* How far the node's wall clock is ahead of ours, and the error of that measurement. Valid only
     * if `status` has wall_clock_ms. */
    int64_t clock_ahead_ms, clock_doubt_ms;
};

struct survey {
    int count;
    struct survey_node nodes[SURVEY_NODES_MAX]; /* sorted by id; those without an id come last */
    int source; /* index of the node whose member list was chosen; -1: no node has answered */
    /* If `source` is -1: the path of the server.json that names the nodes; "": none. Borrowed. */
    const char *config_file;
    bool has_services; /* the same: the nodes of that file are services of systemd */
};

/* Asks the nodes that `cli` has found, and all members that they name. */
void survey_take(struct cli *cli, struct survey *survey);
void survey_release(struct survey *survey);

/* -- Reading a survey, without I/O ------------------------------------------------------------- */

/* Returns "answers", "down", "frozen" and so on. */
const char *survey_contact_name(enum survey_contact contact);
/* The same for people, who need to know whether it is TLS that is missing. */
const char *survey_contact_text(const struct survey_node *node);

struct survey_text {
    const char *bytes;
    int size;
};

/* Returns the value in the line "name value" of `lines`; size 0: there is no such line. */
struct survey_text survey_find(const char *lines, const char *name);
/* Read a value of the node's `status`. */
uint64_t survey_number(const struct survey_node *node, const char *name);
bool survey_is(const struct survey_node *node, const char *name, const char *value);

/* The id that the node reports; if it has not answered, its id in the member list. */
uint32_t survey_id(const struct survey_node *node);

/* The address at which other nodes reach it, as HOST:PORT. Returns `text`. */
const char *survey_log_address(const struct survey_node *node, char text[static ADDRESS_TEXT_MAX]);

/* Whether both nodes report the same value of `name`. */
bool survey_is_same(const struct survey_node *one, const struct survey_node *other,
                    const char *name);

/* Whether the node reports the id of its cluster. A node without data does not know it, and older
 * versions do not report it. */
bool survey_knows_cluster(const struct survey_node *node);
/* Compares the names of the clusters, and their ids if both nodes know them. */
bool survey_is_same_cluster(const struct survey_node *one, const struct survey_node *other);

/* Returns the line about member `id` in a member list; size 0: there is none. */
struct survey_text survey_member(const char *members, uint32_t id);
/* Whether `line` has the word `word`, separated by spaces or commas. If `word` ends with '=', a
 * word that begins with it counts, and `value` gets the text after the '='. `value` may be NULL. */
bool survey_has_word(struct survey_text line, const char *word, struct survey_text *value);

/* The leader of the cluster that the chosen member list describes; of several that claim to lead,
 * the one with the highest term; or NULL. */
const struct survey_node *survey_leader(const struct survey *survey);
const struct survey_node *survey_node(const struct survey *survey, uint32_t id);

/* Adds a node that is yet to be asked; NULL: the survey is full. */
struct survey_node *survey_add(struct survey *survey, const struct address *address);
/* Chooses a member list and gives each node its place in it. Adds members that were not asked yet,
 * and drops addresses that lead to no node. Returns whether there are nodes to ask. */
bool survey_arrange(struct survey *survey);
