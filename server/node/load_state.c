/* Loads a node's state at its start: the snapshot and log of its data directory, the cluster and
 * its members, and from these Raft's state. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/node/load_state.h"
#include "server/node/promise.h"
#include "server/node/state.h"

/* Whether the cluster has other nodes must be known before the log can be read, so server.json
 * tells it here. check_barred() checks it again by the log. */
struct storage_options node_storage_options(const struct config *config, uint32_t id)
{
    return (struct storage_options){
        .path = config->path,
        .cluster = config->cluster,
        .node = id,
        .segment_bytes = config->limits.segment_bytes,
        .cache_bytes = config->limits.log_cache_bytes,
        .flush = config->flush == CONFIG_FLUSH_AIO ? STORAGE_FLUSH_AIO : STORAGE_FLUSH_SYNC,
        .has_others = config->server_count > 1,
    };
}

#define PROGRESS_NOTE_NS (2000 * NODE_NS_PER_MS) /* how often a long start logs its progress */

bool node_note_progress(struct node *node, const char *what, uint64_t done, uint64_t of)
{
    uint64_t now_ns = os_now_ns(node->os);

    if (now_ns - node->start_noted_ns < PROGRESS_NOTE_NS)
        return false;
    node->start_noted_ns = now_ns;
    logger_write(&node->logger, LOGGER_INFO, what, "done=%" PRIu64 " of=%" PRIu64, done, of);
    return true;
}

static void note_bytes(struct node *node, const char *what, uint64_t done, uint64_t of)
{
    if (node_note_progress(node, what, done, of))
        node_service_note_start(node, what, done, of);
}

static void on_log_progress(void *context, uint64_t bytes, uint64_t of)
{
    note_bytes(context, "reading the data directory", bytes, of);
}

static void on_snapshot_progress(void *context, uint64_t bytes, uint64_t of)
{
    note_bytes(context, "loading the snapshot", bytes, of);
}

static void on_backup_progress(void *context, uint64_t bytes, uint64_t of)
{
    note_bytes(context, "restoring the backup", bytes, of);
}

static int start_storage(struct node *node, struct storage_recovered *found, struct error *error)
{
    const struct config *config = node->config;
    struct storage_options options = node_storage_options(config, node->self->id);

    options.has_others = options.has_others || node->options.join_host != NULL;
    options.on_progress = on_log_progress;
    options.progress_context = node;
    options.steps = node->steps;
    node->storage = storage_open(node->os, &options, found, error);
    if (node->storage == NULL)
        return NODE_EXIT_REFUSED;
    if (config->flush == CONFIG_FLUSH_AIO && storage_fd(node->storage) < 0)
        logger_write(&node->logger, LOGGER_WARN, "asynchronous flush is not available",
                     "flush=%s hint=\"each flush blocks the loop\"",
                     storage_flush_name(node->storage));
    return 0;
}

static void note_recovered(struct node *node, const struct storage_recovered *found)
{
    char quoted[LOGGER_QUOTE_MAX];

    if (found->torn_bytes != 0)
        logger_write(&node->logger, LOGGER_WARN, "removed a torn tail from the log",
                     "bytes=%" PRIu64 " at=%s", found->torn_bytes,
                     logger_quote(found->torn_at, quoted));
    logger_write(&node->logger, LOGGER_INFO, "recovered",
                 "fresh=%s term=%" PRIu64 " first_index=%" PRIu64 " last_index=%" PRIu64
                 " records=%" PRIu64 " bytes=%" PRIu64 " segments=%" PRIu32 " torn_bytes=%" PRIu64
                 " incarnation=%016" PRIx64 " flush=%s",
                 found->fresh ? "yes" : "no", found->term, found->first_index, found->last_index,
                 found->records, found->bytes, found->segment_count, found->torn_bytes,
                 found->incarnation, storage_flush_name(node->storage));
    if (found->dropped[0] != '\0')
        logger_write(&node->logger, LOGGER_WARN, "log replaced by a snapshot", "why=%s",
                     logger_quote(found->dropped, quoted));
    if (found->skipped[0] != '\0')
        logger_write(&node->logger, LOGGER_ERROR, "snapshot skipped", "why=%s",
                     logger_quote(found->skipped, quoted));
}

/* Loads the store from the newest snapshot, checking every byte. Returns 0 or an exit code.
 * `damaged`: the file's content is damaged. That is not so if the file cannot be opened
 * (storage_open() has just read its header), or if a newer version wrote it. */
static int load_snapshot(struct node *node, bool *damaged, struct error *error)
{
    struct storage_snapshot header;
    struct image_loader *loader = NULL;
    struct snapshot_reader *reader = snapshot_open(node->storage, SNAPSHOT_NEWEST, &header, error);

    *damaged = false;
    if (reader == NULL)
        return NODE_EXIT_FAILED;
    const struct kv_allocator allocator = node_store_allocator_from(&node->store_source);
    loader = image_load_new(reader, &header, &allocator, error);
    if (loader == NULL)
        return NODE_EXIT_REFUSED;
    os_expect_growth(node->os, header.bytes);
    int code = image_load_all(loader, header.bytes, on_snapshot_progress, node, error);
    os_expect_growth(node->os, 0);
    if (code == 0) {
        const struct node_image image = *image_load_header(loader);
        node_replace_state(node, image_load_take(loader), &image, header.index);
        node->terms = image.terms;
    }
    image_load_free(loader);
    *damaged = code == -EBADMSG;
    if (code == -EPROTONOSUPPORT)
        return NODE_EXIT_REFUSED;
    return code == 0 ? 0 : NODE_EXIT_FAILED;
}

/* Opens the storage and loads the newest snapshot. If that is damaged, tries the one before, with
 * the log after it, if they exist. */
static int start_state(struct node *node, struct storage_recovered *found, struct error *error)
{
    for (;;) {
        int exit_code = start_storage(node, found, error);
        char quoted[LOGGER_QUOTE_MAX];
        bool damaged = false;

        if (exit_code != 0)
            return exit_code;
        note_recovered(node, found);
        if (found->snapshot.index != 0)
            exit_code = load_snapshot(node, &damaged, error);
        if (exit_code == 0 || !damaged)
            return exit_code;
        logger_write(&node->logger, LOGGER_ERROR, "snapshot is damaged", "index=%" PRIu64 " why=%s",
                     found->snapshot.index, logger_quote(error->text, quoted));
        if (snapshot_reject(node->storage, error) < 0)
            return NODE_EXIT_REFUSED;
        free(found->runs);
        found->runs = NULL;
        storage_close(node->storage);
        node->storage = NULL;
    }
}

/* Whether the log shows that its first entry has committed: leaders write most other kinds of
 * entries only after they have applied it. */
static int has_proof_of_genesis(struct node *node, uint64_t last, struct error *error)
{
    struct entry entry = { .kind = ENTRY_NOOP };

    for (uint64_t index = 2; index <= last && entry.kind == ENTRY_NOOP; index++)
        if (storage_entry(node->storage, index, &entry, error) < 0)
            return -EIO;
    return entry.kind != ENTRY_NOOP;
}

/* Takes the cluster's identity from the first entry of the log, if it has committed and no snapshot
 * has told it. Knowing it before that entry is applied again keeps nodes of two clusters apart from
 * their first connection on. */
static int recall_identity(struct node *node, const struct storage_recovered *found,
                           struct error *error)
{
    struct entry entry;
    struct entry_genesis genesis;

    if (node->kv != NULL || found->first_index != 1)
        return 0;
    int code = has_proof_of_genesis(node, found->last_index, error);
    if (code > 0)
        code = storage_entry(node->storage, 1, &entry, error);
    else if (code == 0)
        return 0;
    if (code < 0)
        return NODE_EXIT_REFUSED;
    if (entry_genesis_decode(entry.payload, entry.size - ENTRY_HEADER_SIZE, &genesis))
        /* if that fails, applying the entry tells why */
        node_set_identity(node, &genesis.identity);
    return 0;
}

/* The member list of the log is in force, whatever server.json lists. This log line is for an
 * operator who has edited the file and expects otherwise. */
static void compare_with_file(struct node *node, const struct members *listed)
{
    bool is_same = listed->count == node->members.now.count;

    for (uint32_t i = 0; is_same && i < listed->count; i++)
        is_same = listed->items[i].id == node->members.now.items[i].id;
    if (!is_same)
        logger_write(&node->logger, LOGGER_INFO, "server.json lists other nodes than the log",
                     "hint=\"the log's members are in force: see the command `members`\"");
}

static int find_members(struct node *node, const struct storage_recovered *found,
                        struct error *error)
{
    struct members listed, told = { 0 };

    node_first_members(node->config, &listed);
    if (node->options.join_host == NULL)
        told = listed;
    int exit_code = node_restore_members(node, found, &told, error);
    if (exit_code == 0 && node->members.index != 0)
        compare_with_file(node, &listed);
    node_note_members(node);
    return exit_code;
}

static bool is_voter(const struct node *node)
{
    const struct member *self = members_find(&node->members.now, node->self->id);

    return self != NULL && self->votes != 0;
}

static uint32_t count_other_voters(const struct node *node)
{
    const struct members *now = &node->members.now;
    uint32_t count = 0;

    for (uint32_t i = 0; i < now->count; i++)
        count += now->items[i].id != node->self->id && now->items[i].votes != 0;
    return count;
}

/* Whether lost data may come back from another node, which must become leader for that. It may even
 * be a learner of this member list, if the lost part of the log has promoted it; but one without a
 * listed data directory has probably never run. With --join, the operator knows of other nodes. */
static bool others_may_lead(const struct node *node)
{
    const struct members *now = &node->members.now;

    if (now->count == 0 || node->options.join_host != NULL || count_other_voters(node) > 0)
        return true;
    for (uint32_t i = 0; i < now->count; i++)
        if (now->items[i].id != node->self->id && now->items[i].incarnation != 0)
            return true;
    return false;
}

static int check_barred(struct node *node, const struct storage_recovered *found,
                        struct error *error)
{
    char quoted[LOGGER_QUOTE_MAX];
    bool may_be_missed = is_voter(node) && count_other_voters(node) <= 1;

    if (!found->barred)
        return 0;
    if (others_may_lead(node)) {
        logger_write(
            &node->logger, LOGGER_ERROR, "local data damaged: recovering it from other nodes",
            "what=%s hint=\"until then this node stores entries, but does not vote%s\"",
            logger_quote(found->damage, quoted),
            may_be_missed ? ". If no leader is elected: stop the nodes, and begin a new cluster "
                            "with what they have: raftkv recover"
                          : "");
        return 0;
    }
    storage_keep_damaged(node->storage);
    error_set(
        error, -EBADMSG,
        "%s. By the data that is left, this node is the cluster's only voter. If other nodes "
        "have joined since, they hold the lost data: start this one with --join HOST:PORT of "
        "one of them. If not, keep the directory, and restore a complete copy of it, or begin "
        "a new cluster with what is whole: raftkv recover",
        found->damage);
    return NODE_EXIT_REFUSED;
}

/* Continues the table of terms from the snapshot with those of the log. */
static void recall_terms(struct node *node, const struct storage_recovered *found)
{
    if (node->terms.from >= found->base.index)
        node_terms_reset(&node->terms, found->base.index, found->base.term);
    for (uint32_t i = 0; i < found->run_count; i++)
        node_terms_note(&node->terms, found->runs[i].term, found->runs[i].first,
                        storage_chain(node->storage, found->runs[i].first));
}

static void start_raft(struct node *node, const struct storage_recovered *found)
{
    const struct config *config = node->config;
    uint32_t capacity = found->run_count + 2 * RAFT_RUNS_SPARE;
    struct raft_term_run *runs = calloc(capacity, sizeof *runs);
    if (runs == NULL)
        abort();
    for (uint32_t i = 0; i < found->run_count; i++)
        runs[i] = (struct raft_term_run){ found->runs[i].term, found->runs[i].first };

    struct raft_config raft_config = {
        .id = node->self->id,
        .heartbeat_ms = config->heartbeat_ms,
        .election_ms_min = config->election_ms_min,
        .election_ms_max = config->election_ms_max,
    };
    os_random(node->os, &raft_config.seed, sizeof raft_config.seed);
    uint32_t promised_ms;
    raft_config.leases = node_begin_promises(node, &promised_ms);
    node->now_ns = os_now_ns(node->os); /* loading may have taken long */

    struct raft_restored restored = {
        .term = found->term,
        .voted_for = found->voted_for,
        .snapshot = { .term = found->base.term, .index = found->base.index },
        .commit_index =
            found->committed > found->snapshot.index ? found->committed : found->snapshot.index,
        .last_index = found->last_index,
        .runs = runs,
        .run_count = found->run_count,
        .run_capacity = capacity,
        .barred = found->barred,
        .promised_ms = promised_ms,
    };
    node_votes(node, &node->members.now, &restored.members);
    node_votes(node, &node->members.before, &restored.members_before);
    restored.members_index = node->members.index;
    restored.members_before_index = node->members.before_index;
    raft_init(&node->raft, &raft_config, &restored, node->now_ns / NODE_NS_PER_MS);
    recall_terms(node, found);
    if (found->committed != 0)
        node_settle(node, found->committed);
    log_clock_init(&node->clock, found->last_clock_ms, node->now_ns);
    node->commits.moved_ns = node->now_ns;
}

int node_recover(struct node *node, struct error *error)
{
    struct storage_options options = node_storage_options(node->config, node->self->id);
    struct storage_recovered found = { 0 };
    uint64_t salt = 0; /* the salt of the file of --restore */
    int exit_code = 0;

    options.on_progress = on_backup_progress;
    options.progress_context = node;
    if (node->options.restore_file != NULL)
        exit_code = node_restore(node, &options, NULL, &salt, error);
    if (exit_code != 0)
        (void)error_prefix(error, error->code, "--restore");
    if (exit_code == 0)
        exit_code = start_state(node, &found, error);
    if (exit_code == 0 && node->kv == NULL && found.barred)
        memcpy(node->identity.cluster_id, found.cluster_id, sizeof found.cluster_id);
    if (exit_code == 0 && node->options.restore_file != NULL)
        exit_code = node_check_restored(node, salt, error);
    if (exit_code == 0)
        exit_code = recall_identity(node, &found, error);
    if (exit_code == 0)
        exit_code = find_members(node, &found, error);
    if (exit_code == 0)
        exit_code = check_barred(node, &found, error);
    node->incarnation = found.incarnation;
    if (exit_code == 0)
        start_raft(node, &found);
    free(found.runs);
    return exit_code;
}
