/* `snapshot save`: a backup with a name that the operator chooses. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/client/client.h"

struct node;

/* The backup in progress. */
struct node_backup {
    struct client *client; /* the operator's connection; NULL: no backup is in progress */
    uint64_t read_index;   /* the number of the backup's ReadIndex request */
    bool has_index;
    bool is_confirmed; /* a leader gave the index; otherwise acknowledged writes may be missing */
    /* the log index that the snapshot must cover; later, the last index that it covers */
    uint64_t index;
    bool is_begun; /* the snapshot exists, but its backup is not durable yet */
    char name[REQUEST_NAME_SIZE_MAX + 1];
};

enum client_verdict node_take_backup(struct node *node, struct client *client,
                                     const struct request *request);
void node_backup_turn(struct node *node);
/* When the backup next needs a turn of the event loop; 0: never. */
uint64_t node_backup_deadline_ns(const struct node *node);
/* Call it when the snapshot for which the backup waits has failed. */
void node_backup_failed(struct node *node, int code, const char *why);
