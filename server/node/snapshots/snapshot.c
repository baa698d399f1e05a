/* Saves snapshots of the node's own store, in slices, and deletes the part of the log that they
 * replace.
 *
 *     none -- due --> saving -- all items --> settling (flush, read back, rename) --> compact
 *
 * A slice is small. While the loop is busy, a pause that is many times as long follows each slice.
 * So neither heartbeats nor clients wait for a snapshot, and the throughput that it costs is
 * bounded. */
#include <inttypes.h>

#include "server/node/apply.h"
#include "server/node/effects.h"
#include "server/node/state.h"

#define SLICE_BYTES (64u * 1024)
/* How many blocks of an old or cleared store are freed in one turn, which takes up to 0.5 ms: some
 * are chunks of 32 KiB, and where page faults are dear, so is their return to the system. */
#define FREE_BLOCKS 256
/* How long the pause after a slice is, as a multiple of the time of the slice: while the loop is
 * busy with other work, and while it is idle. It counts as busy from an eighth of the time on: a
 * follower that has little to do at full load may share its processors with the clients. */
#define PAUSE_TIMES 63
#define PAUSE_TIMES_ASKED 7 /* an operator waits for the snapshot */
#define PAUSE_TIMES_IDLE 1
#define BUSY_PART 8
/* While a snapshot is made, the log may grow by this multiple of SnapshotLogBytes and of what has
 * been saved. If it grows faster, there are no long pauses, or the disk would hold many times the
 * size of the store. */
#define GROWTH_TIMES 3
/* The most work for a snapshot in one turn. A slice that took longer was not working, but waited
 * for a disk or a suspended machine. */
#define WORK_NS_MAX (2 * NODE_NS_PER_MS)
/* The load is measured over at least this time, as there may be nothing to do between two slices by
 * chance. */
#define LOAD_WINDOW_NS (20 * NODE_NS_PER_MS)
/* A start takes about as long for a byte of log as for so much of kv_work_done(). */
#define WORK_A_BYTE 16
#define RETRY_MS_MIN 1000
#define RETRY_MS_MAX 60000

/* -- When a snapshot is due -------------------------------------------------------------------- */

static bool has_news(const struct node *node, const struct storage_stats *stats)
{
    return node->kv != NULL && node->applied_index > stats->snapshot_index &&
           node->applied_index > node->raft.snapshot.index;
}

/* A snapshot is due when the log after the last one has outgrown it, and SnapshotLogBytes. So the
 * disk holds at most a small multiple of the store, and snapshots write no more bytes than the log
 * does. */
static uint64_t due_bytes(const struct node *node, const struct storage_stats *stats)
{
    uint64_t bytes = node->config->limits.snapshot_log_bytes;

    return bytes < stats->snapshot_bytes ? stats->snapshot_bytes : bytes;
}

/* A few bytes of log may stand for seconds of work, which each start would repeat. */
static bool is_due(const struct node *node, const struct storage_stats *stats)
{
    const uint64_t bytes = due_bytes(node, stats);

    return node->snapshot.is_asked_for || stats->bytes_since_snapshot > bytes ||
           (kv_work_done(node->kv) - node->snapshot.work_saved) / WORK_A_BYTE > bytes;
}

uint64_t node_snapshot_growth_bytes(const struct node *node, const struct storage_stats *stats)
{
    return 2 * GROWTH_TIMES * (node->config->limits.snapshot_log_bytes + stats->snapshot_bytes);
}

static bool is_behind(const struct node *node)
{
    struct storage_stats stats;

    storage_stats(node->storage, &stats);
    return node->snapshot.phase != NODE_SNAPSHOT_NONE &&
           stats.bytes_since_snapshot > node->snapshot.log_allowed;
}

/* While the node applies a long log, as after a start, a snapshot would soon be old. */
static bool is_catching_up(const struct node *node)
{
    uint64_t commit_index = node->raft.commit_index;

    uint64_t bound = node->config->limits.snapshot_log_bytes / 4;

    if (bound < 2 * (uint64_t)node->config->limits.batch_bytes) /* the most that one turn may add */
        bound = 2 * (uint64_t)node->config->limits.batch_bytes;
    return node->applied_index < commit_index &&
           storage_span(node->storage, node->applied_index + 1, commit_index) > bound;
}

static bool may_start(const struct node *node)
{
    return node->phase == NODE_RUNNING && node->now_ns >= node->snapshot.retry_ns &&
           !node_is_installing(node) && !is_catching_up(node);
}

/* -- Saving a snapshot ------------------------------------------------------------------------- */

static void back_off(struct node *node)
{
    struct node_snapshot *own = &node->snapshot;

    own->retry_ms = own->retry_ms == 0 ? RETRY_MS_MIN : 2 * own->retry_ms;
    if (own->retry_ms > RETRY_MS_MAX)
        own->retry_ms = RETRY_MS_MAX;
    own->retry_ns = node->now_ns + own->retry_ms * NODE_NS_PER_MS;
}

static void fail(struct node *node, int code, const char *why)
{
    char quoted[LOGGER_QUOTE_MAX];

    node->snapshot.phase = NODE_SNAPSHOT_NONE;
    node->counters.snapshots_failed++;
    back_off(node);
    logger_write(&node->logger, LOGGER_ERROR, "cannot save a snapshot",
                 "index=%" PRIu64 " retry_ms=%" PRIu64 " why=%s", node->snapshot.index,
                 node->snapshot.retry_ms, logger_quote(why, quoted));
    node_backup_failed(node, code, why);
}

static void begin(struct node *node)
{
    struct node_snapshot *own = &node->snapshot;
    struct storage_base pos = {
        .index = node->applied_index,
        .term = raft_term_at(&node->raft, node->applied_index),
        .chain = storage_chain(node->storage, node->applied_index),
    };
    const struct node_image image = {
        .identity = node->identity,
        .members = node->members.applied,
        .members_index = node->members.applied_index,
        .terms = node->terms,
    };
    struct storage_stats log;
    struct kv_stats stats;
    struct error error;

    storage_stats(node->storage, &log);
    kv_stats(node->kv, &stats);
    pos.clock_ms = stats.clock_ms;
    own->index = pos.index;
    own->work = kv_work_done(node->kv);
    own->started_ns = node->now_ns;
    int code = image_save_start(&own->saver, node->kv, node->storage, &pos, &image, &error);
    if (code < 0) {
        fail(node, code, error.text);
        return;
    }
    own->phase = NODE_SNAPSHOT_SAVING;
    own->log_allowed =
        log.bytes_since_snapshot + GROWTH_TIMES * node->config->limits.snapshot_log_bytes;
    own->waits_for_disk = false;
    logger_write(&node->logger, LOGGER_INFO, "saving a snapshot",
                 "index=%" PRIu64 " keys=%" PRIu64 " store_bytes=%" PRIu64, pos.index, stats.keys,
                 stats.store_bytes);
}

static void save_slice(struct node *node)
{
    struct error error;

    node->snapshot.waits_for_disk = snapshot_save_waits(node->storage);
    if (node->snapshot.waits_for_disk)
        return;
    int code = image_save_step(&node->snapshot.saver, SLICE_BYTES);
    if (code == 0) {
        node->snapshot.phase = NODE_SNAPSHOT_SETTLING;
    } else if (code < 0) {
        (void)snapshot_save_error(node->storage, &error);
        image_save_stop(&node->snapshot.saver);
        fail(node, code, error.text);
    }
}

/* The first index to keep in the log: LogTailBytes before the snapshot stay for followers that lag
 * a little, and more if a follower that is catching up needs it. */
static uint64_t first_kept(const struct node *node, uint64_t last)
{
    uint64_t low = node->raft.snapshot.index, high = last;

    while (low < high) { /* entries after `high` fit into the tail; those after `low` - 1 do not */
        uint64_t middle = low + (high - low) / 2;
        if (storage_stretch(node->storage, middle + 1, last) <= node->config->limits.log_tail_bytes)
            high = middle;
        else
            low = middle + 1;
    }
    uint64_t needed = node_followers_need(node);
    return needed < high + 1 ? needed : high + 1;
}

static void forget_entries(struct node *node, uint64_t last)
{
    struct raft_event event = { .type = RAFT_COMPACT };

    event.compact_index = first_kept(node, last) - 1;
    if (event.compact_index > node->raft.snapshot.index)
        node_step(node, &event, NULL);
}

/* Tells the storage even if Raft has nothing to forget: a log that was reset, or shortened by a
 * crash, leaves files to delete. */
void node_compact(struct node *node)
{
    struct storage_stats stats;

    storage_stats(node->storage, &stats);
    uint64_t last = stats.snapshot_index;
    if (last > node->raft.durable_index)
        last = node->raft.durable_index;
    if (last >
        node->applied_index) /* a snapshot that came from the leader just before we were elected */
        last = node->applied_index;
    if (last > node->raft.snapshot.index)
        forget_entries(node, last);
    if (node->phase != NODE_FAILED && node->raft.snapshot.index > 0)
        storage_compact(node->storage, node->raft.snapshot.index + 1);
}

/* Completes the snapshot. A complete snapshot claims for ever that its part of the log has
 * committed, so our term must be durable first: see raft.h. */
static void settle(struct node *node)
{
    struct node_snapshot *own = &node->snapshot;
    struct storage_stats stats;
    struct error error;

    own->waits_for_disk = true;
    if (node->raft.durable_term != node->raft.term)
        return;
    enum snapshot_state state = snapshot_save_poll(node->storage, SLICE_BYTES);
    own->waits_for_disk = state == SNAPSHOT_FLUSHING;
    if (state == SNAPSHOT_FAILED) {
        int code = snapshot_save_error(node->storage, &error);
        snapshot_save_abort(node->storage);
        fail(node, code, error.text);
    }
    if (state != SNAPSHOT_SAVED)
        return;
    snapshot_save_abort(node->storage); /* resets the storage for the next snapshot */
    own->phase = NODE_SNAPSHOT_NONE;
    own->work_saved = own->work;
    own->retry_ms = 0;
    own->is_asked_for = false;
    node->counters.snapshots_saved++;
    storage_stats(node->storage, &stats);
    own->took_ms = (node->now_ns - own->started_ns) / NODE_NS_PER_MS;
    node_transfer_forget(node, own->index);
    logger_write(&node->logger, LOGGER_INFO, "snapshot saved",
                 "index=%" PRIu64 " bytes=%" PRIu64 " took_ms=%" PRIu64, own->index,
                 stats.snapshot_bytes, own->took_ms);
    node_compact(node);
}

void node_replace_state(struct node *node, struct kv *kv, const struct node_image *image,
                        uint64_t index)
{
    kv_free(node->old_kv);
    node->old_kv = node->kv;
    node->kv = kv;
    node->snapshot.work_saved = kv_work_done(kv);
    node->applied_index = index;
    node_set_identity(node, &image->identity);
    node_limit_store(node);
    node_apply_members(node, &image->members, image->members_index);
}

/* -- Work in a turn of the loop ---------------------------------------------------------------- */

static bool starts_now(struct node *node)
{
    struct storage_stats stats;

    if (!may_start(node))
        return false;
    storage_stats(node->storage, &stats);
    return has_news(node, &stats) && is_due(node, &stats);
}

static void look_at_load(struct node *node, uint64_t now_ns)
{
    struct node_snapshot *own = &node->snapshot;
    uint64_t passed_ns = now_ns - own->loaded_ns;
    /* the time of turns includes the slices */
    uint64_t work_ns = node->turns.sum_ns - own->slices.sum_ns;

    if (passed_ns < LOAD_WINDOW_NS)
        return;
    own->is_busy = BUSY_PART * (work_ns - own->load_work_ns) > passed_ns;
    own->loaded_ns = now_ns;
    own->load_work_ns = work_ns;
}

static uint64_t next_slice_ns(const struct node *node)
{
    const struct node_snapshot *own = &node->snapshot;
    uint64_t times = own->is_asked_for ? PAUSE_TIMES_ASKED : PAUSE_TIMES;

    if (!own->is_busy || is_behind(node))
        times = PAUSE_TIMES_IDLE;
    return own->ended_ns + times * own->worked_ns;
}

static void work(struct node *node)
{
    struct node_snapshot *own = &node->snapshot;

    if (own->phase == NODE_SNAPSHOT_NONE)
        begin(node);
    else if (own->phase == NODE_SNAPSHOT_SAVING)
        save_slice(node);
    else
        settle(node);
    if (!own->waits_for_disk) /* half, as each byte is written and read back */
        own->log_allowed += GROWTH_TIMES * SLICE_BYTES / 2;
}

static uint64_t at_most_work(uint64_t ns)
{
    return ns < WORK_NS_MAX ? ns : WORK_NS_MAX;
}

void node_snapshot_turn(struct node *node)
{
    struct node_snapshot *own = &node->snapshot;

    if (node->old_kv != NULL)
        node->old_kv = kv_free_some(node->old_kv, FREE_BLOCKS);
    if (node->kv != NULL && node->long_script.stack == NULL) /* its draft borrows the store */
        kv_free_cleared(node->kv, FREE_BLOCKS);
    if (own->phase == NODE_SNAPSHOT_NONE && !starts_now(node))
        return;
    if (node->now_ns < next_slice_ns(node))
        return;
    uint64_t from_ns = os_now_ns(node->os), worked_ns;
    uint64_t limit_ns = at_most_work(from_ns - node->now_ns);
    look_at_load(node, from_ns);
    do { /* if the snapshot is late, work on it as long as the turn has worked for others */
        work(node);
        worked_ns = os_now_ns(node->os) - from_ns;
    } while (is_behind(node) && !own->waits_for_disk && worked_ns < limit_ns);
    durations_add(&own->slices, worked_ns);
    if (own->waits_for_disk) /* no work was done */
        return;
    own->ended_ns = from_ns + worked_ns;
    own->worked_ns = at_most_work(worked_ns);
}

/* While a flush is under way there is no deadline: its end wakes the loop. */
uint64_t node_snapshot_deadline_ns(const struct node *node)
{
    const struct node_snapshot *own = &node->snapshot;

    if (own->phase != NODE_SNAPSHOT_NONE)
        return own->waits_for_disk ? 0 : next_slice_ns(node);
    return own->retry_ns > node->now_ns ? own->retry_ns : 0;
}

uint64_t node_snapshot_ask(struct node *node)
{
    struct storage_stats stats;

    storage_stats(node->storage, &stats);
    if (node->snapshot.phase != NODE_SNAPSHOT_NONE || node_is_installing(node))
        return 0;
    if (!has_news(node, &stats))
        return stats.snapshot_index;
    node->snapshot.is_asked_for = true;
    node->snapshot.retry_ns = 0;
    return node->applied_index;
}

void node_snapshot_stop(struct node *node)
{
    if (node->snapshot.phase == NODE_SNAPSHOT_SAVING)
        image_save_stop(&node->snapshot.saver);
    else if (node->snapshot.phase == NODE_SNAPSHOT_SETTLING)
        snapshot_save_abort(node->storage);
    node->snapshot.phase = NODE_SNAPSHOT_NONE;
}
