/* `snapshot save`: a backup with a name that the operator chooses. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/client/client.h"

struct node;

/* The backup under way. */
struct node_backup {
    struct client *client; /* waits for the backup; NULL: none is under way */
    uint64_t read_index;   /* asks the leader up to which entry writes were acknowledged */
    bool is_answered;
    bool is_confirmed; /* by a leader; otherwise acknowledged writes may be missing */
    uint64_t index; /* the snapshot must cover this entry; later: the last entry that it covers */
    bool is_begun;  /* the snapshot exists, but its backup is not durable yet */
    char name[REQUEST_NAME_SIZE_MAX + 1];
};

enum client_verdict node_take_backup(struct node *node, struct client *client,
                                     const struct request *request);
void node_backup_turn(struct node *node);
uint64_t node_backup_deadline_ns(const struct node *node); /* 0: none */
/* Call it when the snapshot for which the backup waits has failed. */
void node_backup_failed(struct node *node, int code, const char *why);
