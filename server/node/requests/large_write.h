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
    /* the write's future log entry, with space for the header; NULL: no large write */
    struct shared *shared;
    size_t size, done;   /* the entry's size, and the bytes copied so far */
    uint64_t request;    /* identifies the write: client_request_number() */
    uint32_t idle_turns; /* turns in which the copy made no progress */
    bool is_taken;       /* the write is the turn's batch */
};

/* Whether the record must be copied over several turns. An op record never is, since the client
 * layer rebuilds an op each time it retries the request. */
bool node_is_large(const struct kv_record *record);
/* Copies the next part of the record, which is the client's current request. Returns true when
 * the copy is complete, and the record can become the turn's batch. */
bool node_copy_large(struct node *node, const struct client *client,
                     const struct kv_record *record);
/* Makes the copied write the turn's batch. Returns the size of its entry. */
size_t node_take_large(struct node *node);
/* Whether a large write is the turn's batch or about to be, so that no other record may join the
 * batch. */
bool node_large_is_next(const struct node *node);
void node_drop_large(struct node *node);
/* Drops a large write whose client has stopped retrying it. Call it once a turn. */
void node_watch_large(struct node *node);
