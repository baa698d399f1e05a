/* The node's own disk: flushes, free space, speed, and what a leader does if it is full or hangs.
 * Also notices when nothing commits, because the disks of a majority do not respond. */
#include <errno.h>
#include <inttypes.h>

#include "server/node/effects.h"
#include "server/node/start.h"
#include "server/node/state.h"

/* A large entry has more time to commit: enough for links and disks of 8 MiB a second. */
#define STALL_NS_PER_MIB (125 * NODE_NS_PER_MS)

/* Saves term and vote. A full disk may not even have room for them. Then nothing that Raft asked
 * for later is flushed, so Raft promises nothing until they are saved. */
static void save_vote(struct node *node)
{
    if (!node->disk.vote_due || !storage_room(node->storage, 0, true))
        return;
    int code = storage_vote(node->storage, node->raft.term, node->raft.voted_for);
    if (code < 0 && code != -ENOSPC)
        node_fail_with_code(node, "cannot save term and vote", code);
    node->disk.vote_due = code < 0;
}

void node_save_vote(struct node *node)
{
    node->disk.vote_due = true;
    save_vote(node);
}

static void take_persisted(struct node *node)
{
    struct raft_event event = { .type = RAFT_PERSISTED };
    int code = 0;

    while (storage_done(node->storage, &event.write_seq, &code))
        node_step(node, &event, NULL);
    if (code < 0)
        node_fail_with_code(node, "cannot flush the log: data that is being written may be lost",
                            code);
}

/* Writes to the disk after sending to the peers, so that both work at once. A flush that does not
 * return at once is collected in a later turn. */
void node_flush(struct node *node)
{
    bool blocks = storage_fd(node->storage) < 0;

    save_vote(node);
    if (node->disk.write_seq != node->disk.flushed_seq && !node->disk.vote_due &&
        node->phase != NODE_FAILED) {
        int code = storage_flush(node->storage, node->disk.write_seq);
        if (code < 0) {
            node_fail_with_code(node, "cannot write the log", code);
            return;
        }
        node->disk.flushed_seq = node->disk.write_seq;
        node_resume(node);
        if (blocks)
            node->now_ns = os_now_ns(node->os); /* so that Raft learns how long the flush took */
    }
    if (blocks)
        take_persisted(node);
}

void node_on_flushed(void *owner, uint32_t events)
{
    (void)events; /* the descriptor becomes readable only when a flush is done */
    take_persisted(owner);
}

bool node_has_room(const struct node *node)
{
    size_t usual = node_usual_entry(node->config);
    uint32_t refused = node->disk.refused_bytes;

    return storage_expects_room(node->storage, usual > refused ? usual : refused);
}

bool node_has_room_to_lead(const struct node *node)
{
    return storage_room(node->storage, STORAGE_BLOCK + ENTRY_HEADER_SIZE, true);
}

bool node_has_room_to_win(const struct node *node)
{
    return storage_room(node->storage, ENTRY_HEADER_SIZE, true);
}

uint32_t node_take_room(struct node *node, const struct raft_message *append,
                        const struct entry *entries)
{
    uint32_t count = append->append.entry_count;
    uint32_t fitting = storage_room_for(node->storage, entries, count, append->term);

    if (count > 0)
        node->disk.refused_bytes = fitting < count ? entries[fitting].size : 0;
    return fitting;
}

uint16_t node_room_marks(const struct node *node)
{
    const struct os_space *space = &node->disk.space;

    return space->total_bytes == 0
               ? 0
               : peer_marks_of_room(storage_room_at_most(node->storage, space->free_bytes));
}

/* `votes`: RAFT_VOTER or RAFT_OLD_VOTER. A node that is down cannot store the entry either. */
static bool voters_lack_room(const struct node *node, uint32_t votes, uint64_t entry_bytes)
{
    const struct raft_members *members = &node->raft.members;
    uint32_t voters = 0, up = 0, lacking = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        if ((members->items[i].votes & votes) == 0)
            continue;
        voters++;
        up += members->items[i].id == node->raft.id;
        for (const struct node_known *known = node->known; known < node->known + NODE_KNOWN_MAX;
             known++)
            if (known->is_linked && known->id == members->items[i].id) {
                up++;
                lacking +=
                    known->summary_ns != 0 && peer_lacks_room(known->summary.marks, entry_bytes);
            }
    }
    return lacking > 0 && up - lacking <= voters / 2;
}

bool node_majority_lacks_room(const struct node *node, uint64_t entry_bytes)
{
    return voters_lack_room(node, RAFT_VOTER, entry_bytes) ||
           voters_lack_room(node, RAFT_OLD_VOTER, entry_bytes);
}

/* Estimates the size of the next snapshot: that of the last one, or of the store in memory if that
 * is larger. Before the first snapshot, only the latter is known. */
static uint64_t next_snapshot_bytes(const struct node *node, const struct storage_stats *stats)
{
    struct kv_stats store = { 0 };

    if (node->kv != NULL)
        kv_stats(node->kv, &store);
    return store.store_bytes > stats->snapshot_bytes ? store.store_bytes : stats->snapshot_bytes;
}

/* Whether there is no space for another segment and the next snapshot, without which the log grows
 * until the disk is full. While a snapshot is being written, it already has its space; how much
 * will be free is known when it has replaced the old one. The warning ends only with one more
 * segment of free space, so that space around the limit causes one warning. */
static bool is_nearly_full(const struct node *node, const struct storage_stats *stats)
{
    bool writes_snapshot = node->snapshot.phase != NODE_SNAPSHOT_NONE || node_is_installing(node);
    uint64_t segments = node->disk.room == NODE_ROOM ? 1 : 2;
    uint64_t needed = segments * node->config->limits.segment_bytes;

    if (node->disk.space.total_bytes == 0)
        return false;
    if (writes_snapshot && node->disk.room == NODE_ROOM_ENDS)
        return true;
    if (!writes_snapshot)
        needed += next_snapshot_bytes(node, stats);
    return node->disk.space.free_bytes < needed;
}

/* Existing segments still take writes when there is no space for another one. */
static enum node_room find_room(const struct node *node, const struct storage_stats *stats)
{
    if (!stats->full)
        return is_nearly_full(node, stats) ? NODE_ROOM_ENDS : NODE_ROOM;
    return node_has_room(node) ? NODE_ROOM_ENDS : NODE_NO_ROOM;
}

static const char *why_short_of_room(const struct node *node)
{
    int code = storage_shortage(node->storage);

    return code < 0 ? error_reason(code) : "another log file and the next snapshot would not fit";
}

static void look_at_space(struct node *node)
{
    node->disk.space = storage_space(node->storage);
    node->disk.space_next_ns = node->now_ns + NODE_SPACE_LOOK_MS * NODE_NS_PER_MS;
}

void node_watch_room(struct node *node)
{
    struct storage_stats stats;
    char quoted[LOGGER_QUOTE_MAX];

    if (node->now_ns >= node->disk.space_next_ns)
        look_at_space(node);
    storage_stats(node->storage, &stats);
    enum node_room room = find_room(node, &stats);
    if (room != node->disk.room) { /* a failed write of the log may be newer than the last look */
        look_at_space(node);
        room = find_room(node, &stats);
    }
    if (room == node->disk.room)
        return;
    if (node->disk.room == NODE_ROOM)
        node->disk.full_since_ns = node->now_ns;
    node->disk.room = room;
    if (room == NODE_ROOM)
        logger_write(&node->logger, LOGGER_INFO, "disk has space again",
                     "lasted_ms=%" PRIu64 " log_bytes=%" PRIu64,
                     node_lasted_ms(node, node->disk.full_since_ns), stats.log_bytes);
    else
        logger_write(&node->logger, room == NODE_NO_ROOM ? LOGGER_ERROR : LOGGER_WARN,
                     room == NODE_NO_ROOM ? "disk full: this node takes no writes"
                                          : "disk nearly full: writes go on while the log has room",
                     "free_bytes=%" PRIu64 " log_bytes=%" PRIu64 " why=%s",
                     node->disk.space.free_bytes, stats.log_bytes,
                     logger_quote(why_short_of_room(node), quoted));
}

uint64_t node_flushing_ms(const struct node *node)
{
    uint64_t since_ns = storage_flushing_since_ns(node->storage);

    if (since_ns == node->disk.flush_ns)
        since_ns += node->disk.paused_ns;
    return since_ns == 0 || since_ns > node->now_ns ? 0 : node_lasted_ms(node, since_ns);
}

void node_disk_resume(struct node *node, uint64_t pause_ns)
{
    struct node_disk *disk = &node->disk;
    const uint64_t since_ns = storage_flushing_since_ns(node->storage);

    if (since_ns != disk->flush_ns)
        disk->paused_ns = 0;
    disk->flush_ns = since_ns;
    if (since_ns != 0)
        disk->paused_ns += pause_ns;
}

/* How long the current or last flush takes. (raft->disk_ms only falls with the fast writes that
 * follow a slow one, so it is news only when it rises.) */
static uint64_t find_pace_ms(struct node *node)
{
    uint64_t pace_ms = node_flushing_ms(node);

    if (node->raft.disk_ms > node->disk.pace_ms && node->raft.disk_ms > pace_ms)
        pace_ms = node->raft.disk_ms;
    node->disk.pace_ms = node->raft.disk_ms;
    return pace_ms;
}

/* Logs when the disk becomes slow, which explains slow writes and elections, and when it is fast
 * again: after enough fast writes, or some time without a slow one. */
static void note_pace(struct node *node)
{
    const struct raft *raft = &node->raft;
    struct node_disk *disk = &node->disk;
    uint64_t pace_ms = find_pace_ms(node);
    bool is_slow_now = pace_ms >= raft->election_ms_min;

    if (is_slow_now)
        disk->slow_ns = node->now_ns;
    uint64_t lasted_ms = (disk->slow_ns - disk->slow_since_ns) / NODE_NS_PER_MS;
    bool is_over = !is_slow_now && (raft->disk_ms == 0 ||
                                    node_lasted_ms(node, disk->slow_ns) >= NODE_DISK_QUIET_MS);
    if (!disk->is_slow && is_slow_now)
        logger_write(&node->logger, LOGGER_WARN, "disk is slow",
                     "flush_ms=%" PRIu64 " hint=\"a write takes as long as a majority of the disks "
                     "needs: find out what keeps this one busy\"",
                     pace_ms);
    else if (disk->is_slow && is_over)
        logger_write(&node->logger, LOGGER_INFO, "disk is fast again",
                     "lasted_ms=%" PRIu64 " durable_index=%" PRIu64, lasted_ms,
                     raft->durable_index);
    else
        return;
    disk->is_slow = !disk->is_slow;
    disk->slow_since_ns = node->now_ns - pace_ms * NODE_NS_PER_MS;
}

void node_prepare_disk(struct node *node)
{
    node->disk.is_busy = storage_background(node->storage, node->now_ns);
    int code = storage_error(node->storage);

    if (code < 0)
        node_fail_with_code(node, "the log can no longer be written", code);
    node_watch_room(node);
    note_pace(node);
}

/* A leader with a bad disk transfers its leadership to a node with a better one. A leader whose
 * disk is full takes no writes, though others may have room. If its disk hangs, entries still
 * commit without it, so unwritten data would pile up. If no node takes over, the leader tries again
 * later. */
void node_watch_disk(struct node *node)
{
    uint64_t limit_ns = (uint64_t)NODE_DISK_ELECTIONS * node->raft.election_ms_min * NODE_NS_PER_MS;
    struct raft_event event = { .type = RAFT_TRANSFER };

    if (node->disk.room != NODE_NO_ROOM || node->raft.role != RAFT_LEADER)
        node->disk.full_ns = node->now_ns;
    bool is_full = node->now_ns - node->disk.full_ns >= limit_ns;
    event.peer = raft_better_disk(&node->raft, is_full);
    if (event.peer == RAFT_NODE_NONE || node->now_ns < node->disk.next_handover_ns)
        return;
    node->disk.next_handover_ns = node->now_ns + limit_ns;
    node_step(node, &event, NULL);
    if (node->phase == NODE_FAILED || node->effects.refusal != RAFT_ACCEPTED)
        return;
    node->counters.disk_handovers++;
    logger_write(&node->logger, LOGGER_ERROR, "local disk full or stalled: transferring leadership",
                 "full=%s to=%" PRIu32 " durable_index=%" PRIu64 " commit_index=%" PRIu64,
                 is_full ? "yes" : "no", event.peer, node->raft.durable_index,
                 node->raft.commit_index);
}

/* While the disks of a majority take no writes, heartbeats continue, so no election ends the
 * waiting of clients. Their writes get an answer here. */
void node_watch_commits(struct node *node)
{
    const struct raft *raft = &node->raft;
    uint64_t limit_ns = (uint64_t)NODE_STALL_ELECTIONS * raft->election_ms_max * NODE_NS_PER_MS;
    bool moves = raft->role != RAFT_LEADER || raft->commit_index == raft->last_index ||
                 raft->commit_index != node->commits.index;

    if (!moves && raft->commit_index >= raft->snapshot.index)
        limit_ns += (storage_size(node->storage, raft->commit_index + 1) >> 20) * STALL_NS_PER_MIB;
    if (moves) {
        if (node->commits.are_stalled)
            logger_write(&node->logger, LOGGER_INFO, "commits resumed",
                         "lasted_ms=%" PRIu64 " commit_index=%" PRIu64,
                         node_lasted_ms(node, node->commits.moved_ns), raft->commit_index);
        node->commits.are_stalled = false;
        node->commits.index = raft->commit_index;
        node->commits.moved_ns = node->now_ns;
    } else if (!node->commits.are_stalled &&
               node->now_ns - node_calm_since_ns(node, node->commits.moved_ns) >= limit_ns) {
        logger_write(&node->logger, LOGGER_ERROR, "commits stalled",
                     "commit_index=%" PRIu64 " last_index=%" PRIu64
                     " hint=\"the disks of a majority are full or not responding\"",
                     raft->commit_index, raft->last_index);
        node_fail_pending(node,
                          "nothing commits: the disks of a majority are full or not responding");
        node->commits.are_stalled = true;
    }
}
