/* Storage: the data directory of one node. It has the durable log (entries, and term and vote as
 * records of the same stream), snapshots (snapshot.h), the directory's identity and its lock.
 *
 * The log is a stream of records that only grows. An entry whose index already exists replaces that
 * entry and all after it (Raft's dropped suffix); nothing on disk is rewritten. So the only promise
 * needed from the disk is 'durable up to this position of the stream'.
 *
 *     storage_open(…)                                       recovery: see struct storage_recovered
 *     storage_append(storage, &entry) / storage_vote(…)     buffered; in the order that Raft gives
 *     storage_flush(storage, seq)                           starts to make all of it durable
 *     storage_done(storage, &seq)                           what is durable: for RAFT_PERSISTED
 *     storage_compact(storage, first_kept)                  a snapshot covers the earlier entries
 *     storage_reset(storage, &base)                         a received snapshot replaces the log
 *
 * The log may begin late: a snapshot covers the entries before storage_first_index(). Without a
 * snapshot, the log begins with index 1.
 *
 * The newest entries are kept in memory, up to `cache_bytes`; older ones are read from the file.
 * format.c has the formats, byte by byte.
 *
 * Errors: after -ENOSPC from storage_append or storage_vote, nothing was written, and the call may
 * be repeated when there is space (storage_room checks that in advance). -EFBIG: no entry may be so
 * large. If the disk has no space for a write, storage repeats the write until it has (log.c), and
 * reports nothing meanwhile. Any other error of a write, and every error of a flush, is final: stop
 * acknowledging, report it, and exit (fsync is never retried). A flush that fails for lack of space
 * returns -EIO. -ESTALE: the directory is no longer at its path; everything that was reported
 * durable before is in it (lock.c). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/durations.h"
#include "server/base/error.h"
#include "server/entry.h"
#include "server/os/os.h"

/* Records begin on this boundary, so that no acknowledged block is ever written again. */
#define STORAGE_BLOCK 4096
#define STORAGE_SEGMENT_BYTES_MIN (64 * 1024)
/* Room for votes and no-ops that is kept when the disk is full. */
#define STORAGE_RESERVE_BYTES (16 * STORAGE_BLOCK)

/* A snapshot file consists of blocks of this size. The caller's part of its header has at most
 * STORAGE_SNAPSHOT_META_MAX bytes. */
#define STORAGE_SNAPSHOT_BLOCK 16384
#define STORAGE_SNAPSHOT_META_MAX (12 * 1024)
#define STORAGE_SNAPSHOT_TERMS_SIZE 4008 /* the rest of the first block */
#define STORAGE_NOTE_MAX 512
#define STORAGE_BACKUP_NAME_MAX 65 /* with the final NUL */

struct storage; /* opaque */

enum storage_flush_kind { STORAGE_FLUSH_AIO, STORAGE_FLUSH_SYNC };

struct storage_options {
    const char *path;       /* for all nodes; created if it does not exist (its parent must) */
    const char *cluster;    /* its name; the directory must have the same */
    uint32_t node;          /* the directory is <path>/<node>/ */
    uint32_t segment_bytes; /* of the log's files, except those for a larger entry */
    uint64_t cache_bytes;
    enum storage_flush_kind flush; /* AIO falls back to SYNC if it is not available */
    /* Other nodes have the entries: a damaged log or snapshot is given up, and fetched from them
     * (storage_recovered.barred). Otherwise the start is refused. */
    bool has_others;
    /* May be NULL. Reports `bytes` done out of `of`: while storage_open() reads a log of several
     * segments, after each of them, and then a partly received snapshot; while storage_verify()
     * reads the log and each snapshot; and while storage_restore() checks the backup, copies it,
     * and reads the copy back, which count as one. */
    void (*on_progress)(void *context, uint64_t bytes, uint64_t of);
    void *progress_context;
    struct steps steps; /* counts the reading, checking and writing of large entries */
};

/* A run of entries of one term, as Raft needs it. */
struct storage_run {
    uint64_t term, first;
};

/* The position after which the log begins; all 0: it begins with index 1. */
struct storage_base {
    uint64_t index, term, chain, clock_ms; /* of the last entry before the log */
};

/* A snapshot: the state after the entry at `index`. */
struct storage_snapshot {
    uint64_t index, term, chain, clock_ms; /* of that entry */
    const uint8_t *meta;                   /* the caller's own header; borrowed */
    uint32_t meta_size;
    /* Where its terms began: the caller's too, of STORAGE_SNAPSHOT_TERMS_SIZE bytes, borrowed.
     * NULL: unknown. Older programs write zeros there, and ignore what others write. */
    const uint8_t *terms;
    uint64_t bytes; /* of the file */
    uint64_t salt;  /* random: distinguishes the file from all others, even of the same index */
};

/* The content of the directory after recovery; all of it is durable. */
struct storage_recovered {
    uint64_t term;      /* the highest in votes and entries */
    uint32_t voted_for; /* in `term`; UINT32_MAX: no vote */
    /* The log: first_index = base.index + 1; last_index = base.index if it is empty. `base` is the
     * newest snapshot, an older position (if the log reaches back further than the snapshot needs),
     * or all 0. A log whose front was removed does not contain the position before its first entry.
     * Then that entry itself is the base, and no longer counts as part of the log. */
    struct storage_base base;
    uint64_t first_index, last_index;
    uint64_t committed;       /* from storage_note_committed(); 0: unknown */
    uint64_t last_clock_ms;   /* of the last entry, or of the base */
    struct storage_run *runs; /* of the entries from first_index on; malloc'ed: yours to free */
    uint32_t run_count;
    /* The two newest configurations in the log (entry_kind_has_members()), newest first; 0: none.
     * Entries that were replaced, or dropped by a base, do not count. entry_members() can decode
     * them. */
    uint64_t members_index[2];
    /* The newest snapshot with a good header and footer that the log continues: base.index <= index
     * <= last_index. index 0: none. Its `meta` comes from snapshot_open(). The blocks between have
     * not been checked: if you find one damaged, call snapshot_reject(). */
    struct storage_snapshot snapshot;
    char dropped[STORAGE_NOTE_MAX]; /* why the old log was replaced by the snapshot; or "" */
    char skipped[STORAGE_NOTE_MAX]; /* newer snapshot files that are damaged, and how; or "" */
    bool fresh;                     /* this start has created the directory */
    /* Acknowledged data is lost, as this start or an earlier one has found: `damage` describes it,
     * with file and offset. Term and vote are not lost. The node may start, but must not vote until
     * it has everything back (raft/barred.c), and storage_unbar() has been called. */
    bool barred;
    char damage[STORAGE_NOTE_MAX];
    uint8_t cluster_id[ENTRY_CLUSTER_ID_SIZE]; /* storage_keep_cluster(); all 0: never called */
    uint64_t incarnation; /* random, drawn when the directory was created: no other has the same */
    uint32_t segment_count;
    uint64_t records, bytes;      /* read back */
    uint64_t torn_bytes;          /* the size of an unacknowledged tail that was cut off; 0: none */
    char torn_at[ERROR_TEXT_MAX]; /* "<file> offset <n>: <why>", or "" */
};

/* Opens the directory, locks it and recovers its data. If the log is older than the newest
 * snapshot, or has another entry at its index, the snapshot wins and the log is dropped. (This
 * happens after a crash between snapshot_install() and the flush after storage_reset().) The first
 * flush makes that durable. On failure returns NULL and sets `error`: for a foreign, locked
 * (-EWOULDBLOCK), half-created or damaged directory it has the file, the offset and what to do. */
struct storage *storage_open(struct os *os, const struct storage_options *options,
                             struct storage_recovered *recovered, struct error *error);

/* What a new directory begins with. */
struct storage_backup {
    /* Either a file of snapshot_back_up(), and the caller's new header for it; */
    const char *file;
    const uint8_t *meta;
    uint32_t meta_size;
    /* or `file` is NULL, and this callback saves a snapshot, from snapshot_save_start() to _end().
     * It returns 0, or -errno with the reason. */
    int (*save)(void *context, struct storage *storage, struct error *error);
    void *context;
    uint64_t
        incarnation; /* of the new directory; drawn by the caller, which may include it in `meta` */
};

/* Creates the directory of a new node, with the state of `backup` as its snapshot, for
 * storage_open() to find. Every block of a file is checked before anything is created. Blocks until
 * all is durable. If a crash interrupts it, call it again: storage_open() refuses to treat the
 * leftovers as a node without data. 0, or -errno with the reason; -EEXIST: the directory is in use,
 * and was not touched. */
int storage_restore(struct os *os, const struct storage_options *options,
                    const struct storage_backup *backup, struct error *error);
/* Whether the directory is in use, so that storage_restore() would refuse it: 1, 0, or -errno with
 * the reason. */
int storage_is_used(struct os *os, const struct storage_options *options, struct error *error);
void storage_close(struct storage *storage); /* accepts NULL; does not flush */

struct identity;
/* Reads what is left in the directory of a node whose cluster cannot go on, and changes nothing.
 * All intact data counts, even if acknowledged data is missing: see `damage`, `skipped` and
 * `dropped` in `recovered`. So a node must not vote by it. Of `options`, only `path` (here the
 * node's own folder, anywhere) and `on_progress` are used. `identity` is set from the directory.
 * Only storage_entry(), storage_span(), snapshot_open() and storage_close() may follow. NULL with
 * the reason in `error`; -EWOULDBLOCK: a node runs on it. */
struct storage *storage_open_to_read(struct os *os, const struct storage_options *options,
                                     struct identity *identity, struct storage_recovered *recovered,
                                     struct error *error);
/* The newest entry in the log or covered by the snapshot; all 0: none. */
struct raft_pos storage_last(const struct storage_recovered *recovered);

/* The descriptor to watch for REACTOR_DISK: readable when flushes are done. -1 with SYNC flushing,
 * where flushes are done when storage_flush returns. */
int storage_fd(const struct storage *storage);
const char *storage_flush_name(const struct storage *storage); /* "aio" or "sync", as in use */

/* Appends an entry. Its index is first_index to last + 1; if it already exists, that entry and all
 * after it are replaced. Its bytes are borrowed, and copied; shared ones are held instead. Returns
 * 0 or -errno (above). */
int storage_append(struct storage *storage, const struct entry *entry);
int storage_vote(struct storage *storage, uint64_t term, uint32_t voted_for);

/* The appended entries have committed up to `index`. The next start learns that
 * (storage_recovered.committed) if another record follows; an idle log writes one by itself. */
void storage_note_committed(struct storage *storage, uint64_t index);

/* Drops all entries: the log begins anew after `base`. Term and vote stay, but a term below
 * base->term rises to it. The next flush makes this durable. Needs no room beyond a block that is
 * reserved for it. */
int storage_reset(struct storage *storage, const struct storage_base *base);

/* Drops the entries before `first_kept` (at most the newest snapshot's index + 1): they can no
 * longer be read, and storage_first_index() is at least `first_kept` from now on. Their segments
 * are removed by storage_background(), one file a call, after a record with that decision and a
 * copy of the vote is durable. Some files are kept to become new segments. */
void storage_compact(struct storage *storage, uint64_t first_kept);
uint64_t storage_first_index(const struct storage *storage);

/* Whether entries of `size` bytes in total fit and leave the reserve (for several entries, add
 * STORAGE_BLOCK for each). If so, the appends that follow cannot fail with -ENOSPC. Votes and
 * no-ops may use the reserve: pass `reserved` true for them. If room must be made first, and the
 * disk is not known to be full, this call makes it, and may block. False: refuse the write for lack
 * of space. */
bool storage_room(struct storage *storage, size_t size, bool reserved);
/* Like storage_room(), but makes no room. False only if the last attempt met a shortage. */
bool storage_expects_room(const struct storage *storage, size_t size);
/* No larger entry than this fits, if the file system has `free_bytes` left. */
uint64_t storage_room_at_most(const struct storage *storage, uint64_t free_bytes);
/* How many of these entries, from the first on, fit in the same way, for a follower of a leader of
 * `term`. No-ops may use the whole reserve, and entries of earlier terms half of it. (Those come
 * before the no-op that opens the leader's term. A follower with a full disk is only sent the
 * entries up to that one: without it, no read is answered.) */
uint32_t storage_room_for(struct storage *storage, const struct entry *entries, uint32_t count,
                          uint64_t term);

/* Makes everything appended so far durable; storage_done returns `seq` (not 0) when it is. If too many
 * flushes are under way, this one starts when one of them is done. Returns 0 or a final -errno. */
int storage_flush(struct storage *storage, uint64_t seq);
/* Collects finished flushes. Sets `seq` to the newest one up to which everything is durable; false
 * if nothing is new. `code` is set to 0, or to the final -errno of a failed flush. */
bool storage_done(struct storage *storage, uint64_t *seq, int *code);

/* Stores the cluster's id, as found in the log or a snapshot, so that it is known even if both are
 * damaged. If the id is new, which happens once in the life of a directory, this blocks. If it
 * fails, the next start tries again. */
void storage_keep_cluster(struct storage *storage, const uint8_t id[ENTRY_CLUSTER_ID_SIZE]);

/* The node's address when the other nodes last learned it, as listed in its own server.json: the
 * text "HOST CLIENTPORT LOGPORT". False: it was never stored. */
#define STORAGE_ADDRESS_MAX (OS_HOST_MAX + 12)
bool storage_read_address(const struct storage *storage, char listed[static STORAGE_ADDRESS_MAX]);
/* Does not wait for the disk: after a power cut, the old value or "nowhere" may be there. 0 or
 * -errno. */
int storage_keep_address(struct storage *storage, const char *listed);
/* The other nodes may know another address from now on: stores "nowhere". Blocks until that is
 * durable. */
int storage_doubt_address(struct storage *storage);

/* How long the node may have promised to elect no other node, from storage_keep_promise(); 0:
 * never. If the file cannot be read, the longest possible time. */
#define STORAGE_PROMISE_MS_MAX 60000
uint32_t storage_read_promise(const struct storage *storage);
/* Blocks until the value is durable. 0 or -errno. */
int storage_keep_promise(struct storage *storage, uint32_t ms);

/* The lost data (storage_recovered.barred) is back, so the next start need not be barred. This is
 * stored once everything appended so far is durable; then storage_background() removes the damaged
 * log. */
void storage_unbar(struct storage *storage);

/* No other node can supply the lost data, so this start is refused after all. If this start has
 * found the damage, the directory is restored to what it was, so that the file can be repaired.
 * Call it before anything is flushed; then call storage_close(). */
void storage_keep_damaged(struct storage *storage);

/* Nothing will be appended for a while: writes a proof that the last record is durable, so that
 * later damage to it does not look like an interrupted write. (storage_background() does this for
 * an idle log.) Call it again after storage_done() until it returns true: the record is proven, or
 * cannot be. */
bool storage_prove(struct storage *storage);

/* 0, or the final error of a write or flush in any call, even in one that could not return it, such
 * as storage_room(). Check it once a turn. */
int storage_error(const struct storage *storage);
/* Whether the error is a lack of space, quota or descriptors, or a limit on file sizes: it is
 * temporary, and no sign of a bad disk. */
bool storage_is_shortage(int code);
/* Why there was no room for another segment at the last attempt; 0: there was. */
int storage_shortage(const struct storage *storage);

/* Background work: prepares the next segment and removes old ones, a bounded piece each call. True:
 * there is more to do now. On a full disk it tries again from time to time, by `now_ns`. */
bool storage_background(struct storage *storage, uint64_t now_ns);

/* The entry at `index` (first to last), checked. `entry->bytes` is borrowed until the next call of
 * any storage function but storage_size. -EIO, or -EBADMSG (with file and offset in `error`). */
int storage_entry(struct storage *storage, uint64_t index, struct entry *entry,
                  struct error *error);
/* Reads `count` entries from `first` on, like storage_entry(); all are borrowed together. */
int storage_entries(struct storage *storage, uint64_t first, uint32_t count, struct entry *entries,
                    struct error *error);
/* `size` bytes of the entry at `index`, from `offset` on. They are not checked: do that once the
 * entry is complete. Borrowed as above. -EIO, -EBADMSG. */
int storage_piece(struct storage *storage, uint64_t index, uint32_t offset, uint32_t size,
                  const uint8_t **bytes, struct error *error);
/* Without reading the disk: the chain value of the entry at `index` (first_index - 1 to last; 0 for
 * index 0), and its size in bytes (first_index to last). */
uint64_t storage_chain(const struct storage *storage, uint64_t index);
uint32_t storage_size(const struct storage *storage, uint64_t index);
/* The size of the entries first..last in total. O(1). */
uint64_t storage_span(const struct storage *storage, uint64_t first, uint64_t last);
/* The space that these entries take on disk. Small entries that are flushed one by one take a block
 * each. O(1). */
uint64_t storage_stretch(const struct storage *storage, uint64_t first, uint64_t last);

/* Checks a directory that no node is using: identity, segments, entries, votes, and every block of
 * the snapshots; and reports what a start would find, cut off, drop or refuse. Changes and creates
 * no file. Of `options`, it uses path, node, has_others and on_progress, and cluster, which may be
 * NULL (any). `report` gets one line at a time, without a newline. Returns 0: a node would start
 * here, and nothing is damaged; -EBADMSG, with the first fault in `error`; or another -errno if the
 * check was not possible. -EWOULDBLOCK: a node runs on it. */
int storage_verify(struct os *os, const struct storage_options *options,
                   void (*report)(void *context, const char *line), void *context,
                   struct error *error);

struct storage_stats {
    uint64_t segments, log_bytes; /* on disk, without spare files for new segments */
    uint64_t first_index;
    uint64_t snapshot_index, snapshot_bytes; /* of the newest; 0: none */
    uint64_t bytes_since_snapshot;           /* of the log: what a start has to apply again */
    uint64_t flushes, flushes_in_flight;
    uint64_t appended_bytes;
    uint64_t cache_bytes;
    bool full; /* the last attempt to make room failed for lack of space */
};
void storage_stats(const struct storage *storage, struct storage_stats *stats);
/* The file system that holds the directory. All 0: unknown. */
struct os_space storage_space(const struct storage *storage);
/* How long each flush of the log has taken; borrowed. */
const struct durations *storage_flush_times(const struct storage *storage);
/* When the oldest flush under way was started; 0: none. Nothing is flushed while the disk is
 * full. */
uint64_t storage_flushing_since_ns(const struct storage *storage);
