/* The operator's `snapshot save`: saves the store of this node under a name, whatever the node's
 * role.
 *
 * The backup must have every write that any node acknowledged before the command. So the node
 * gets a ReadIndex from the leader (read_index.h). If the newest snapshot covers that index, it
 * becomes the backup. Otherwise the node waits for the next snapshot, or for the one after it if
 * a snapshot was already in progress. Only the operator's connection waits.
 *
 * A leader that cannot commit the first entry of its term has no ReadIndex. After
 * NODE_STALL_ELECTIONS it replies with an error, and the backup is refused. Without a leader, a
 * backup may be all that can be saved. Such a backup has what this node has applied, and is
 * counted as incomplete, which `raftkv snapshot save` reports. */
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "server/node/state.h"

_Static_assert(REQUEST_NAME_SIZE_MAX < STORAGE_BACKUP_NAME_MAX, "every name can be a file's");

static uint64_t newest_snapshot(const struct node *node)
{
    struct storage_stats stats;

    storage_stats(node->storage, &stats);
    return stats.snapshot_index;
}

/* Whether a snapshot exists that is new enough for the requested backup. */
static bool is_due(const struct node *node)
{
    const struct node_backup *backup = &node->backup;

    return backup->client != NULL && backup->has_index && newest_snapshot(node) >= backup->index;
}

/* Requests a ReadIndex for the backup; without a leader, that fails after a while. Returns false
 * if too many ReadIndex requests are pending. */
static bool ask_leader(struct node *node)
{
    struct node_backup *backup = &node->backup;

    backup->read_index = node->reads.last;
    backup->index = node->applied_index;
    backup->is_confirmed = false;
    backup->has_index = !node_probe_read(node);
    return !backup->has_index;
}

static void end_with_reply(struct node *node, const struct reply *reply)
{
    struct client *client = node->backup.client;

    node->backup.client = NULL;
    node->backup.is_begun = false;
    client_complete(client, false, reply);
}

static void refuse(struct node *node, enum reply_error error, const char *why)
{
    const struct reply reply = { .type = REPLY_ERROR, .error = error, .text = why };

    node->counters.no_space += error == REPLY_NO_SPACE;
    node->counters.unavailable += error == REPLY_UNAVAILABLE;
    end_with_reply(node, &reply);
}

static void fail(struct node *node, int code, const char *why)
{
    refuse(node, storage_is_shortage(code) ? REPLY_NO_SPACE : REPLY_REFUSED, why);
}

static void poll_read_index(struct node *node)
{
    struct node_backup *backup = &node->backup;
    uint64_t index;

    if (backup->has_index || !node_find_read_index(node, backup->read_index, &index))
        return;
    backup->has_index = true;
    backup->is_confirmed = index != 0;
    if (index > backup->index)
        backup->index = index;
    if (index == 0 && node->raft.leader != RAFT_NODE_NONE)
        refuse(node, REPLY_UNAVAILABLE, node->reads.why);
}

/* Whether the backup needs a new ReadIndex: a leader has appeared, or the leader that named
 * entries which this node lacks is lost and may not return. */
static bool must_ask_again(const struct node *node)
{
    const struct node_backup *backup = &node->backup;
    bool has_leader = node->raft.leader != RAFT_NODE_NONE;

    if (!backup->has_index)
        return false;
    return backup->is_confirmed ? !has_leader && node->applied_index < backup->index : has_leader;
}

void node_backup_failed(struct node *node, int code, const char *why)
{
    if (node->backup.client != NULL && !node->backup.is_begun)
        fail(node, code, why);
}

/* Continues after snapshot_back_up() or a step of it, which returned `code`. */
static void go_on(struct node *node, int code, const struct error *error)
{
    struct node_backup *backup = &node->backup;
    struct reply reply = { .type = REPLY_STORED, .version = backup->index };

    backup->is_begun = code == 1;
    if (code < 0)
        fail(node, code, error->text);
    if (code != 0)
        return;
    node->counters.incomplete_backups += !backup->is_confirmed;
    logger_write(&node->logger, backup->is_confirmed ? LOGGER_INFO : LOGGER_WARN, "backup made",
                 "name=%s index=%" PRIu64 " missing=%s", backup->name, reply.version,
                 backup->is_confirmed ? "none" : "\"newer writes, perhaps: there is no leader\"");
    end_with_reply(node, &reply);
}

static void keep(struct node *node)
{
    struct error error;

    node->backup.index = newest_snapshot(node);
    int code = snapshot_back_up(node->storage, node->backup.name, &error);
    go_on(node, code, &error);
}

static void make(struct node *node)
{
    struct error error;
    int code = snapshot_backup_step(node->storage, &error);

    go_on(node, code, &error);
}

enum client_verdict node_take_backup(struct node *node, struct client *client,
                                     const struct request *request)
{
    struct node_backup *backup = &node->backup;

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    if (node->kv == NULL)
        return node_refuse(client, request, REPLY_UNAVAILABLE, "there is no data to save yet",
                           &node->counters.unavailable);
    if (backup->client != NULL)
        return node_refuse(client, request, REPLY_BUSY, "another `snapshot save` is under way",
                           &node->counters.busy);
    assert(request->name_size < sizeof backup->name);
    memcpy(backup->name, request->name, request->name_size);
    backup->name[request->name_size] = '\0';
    if (snapshot_has_backup(node->storage, backup->name))
        return node_refuse(client, request, REPLY_REFUSED,
                           "there is a backup of this name already: choose another one",
                           &node->counters.refused_changes);
    if (!ask_leader(node))
        return CLIENT_HELD;
    backup->client = client;
    return CLIENT_ALONE;
}

void node_backup_turn(struct node *node)
{
    if (node->backup.client != NULL)
        poll_read_index(node);
    if (node->backup.client == NULL)
        return;
    if (node->phase != NODE_RUNNING)
        fail(node, 0, "this node is stopping"); /* storage_close() removes the incomplete backup */
    else if (node->backup.is_begun)
        make(node);
    else if (must_ask_again(node))
        (void)ask_leader(node);
    else if (is_due(node))
        keep(node);
    else if (node->backup.has_index && node->applied_index >= node->backup.index)
        (void)node_snapshot_ask(node); /* does nothing if a snapshot is in progress */
}

uint64_t node_backup_deadline_ns(const struct node *node)
{
    if (node->backup.client != NULL && node->backup.is_begun)
        return snapshot_backup_waits(node->storage) ? 0 : node->now_ns;
    return is_due(node) ? node->now_ns : 0;
}
