/* Writes that are too large to be copied in one turn. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kv/kv.h"
#include "server/base/shared.h"
#include "server/client/client.h"

struct node;

struct node_large {
    struct shared *shared; /* its future entry, with room for the header; NULL: there is none */
    size_t size, done;     /* the entry's size, and the bytes copied so far */
    uint64_t request;      /* see client_request_number() */
    uint32_t idle_turns;   /* turns without progress */
    bool is_taken;         /* it is the turn's batch */
};

/* Whether the command must be copied over several turns. Calls are never large: the client layer
 * builds them anew each time they are offered. */
bool node_is_large(const struct kv_record *record);
/* Copies the next piece of this command, which is the client's current request. Returns true when
 * everything is copied, and the command can become the turn's batch. */
bool node_copy_large(struct node *node, const struct client *client,
                     const struct kv_record *record);
size_t node_take_large(struct node *node); /* returns the size of its entry */
/* Whether a large command is the turn's batch, or will be at once, so that no other command may
 * join it. */
bool node_large_is_next(const struct node *node);
void node_drop_large(struct node *node);
/* Call it once a turn. Drops a command whose client has not continued. */
void node_watch_large(struct node *node);
