/* The inside of an open storage: the state that the files of server/storage/ and its folders log/
 * and snapshots/ share. No other code includes this header. */
#pragma once

#include "server/storage/log/cache.h"
#include "server/storage/log/flush.h"
#include "server/storage/log/positions.h"
#include "server/storage/log/segment.h"
#include "server/storage/snapshots/file.h"

/* Log flushes under way at once. One more may be under way for a segment in preparation. */
#define LOG_FLUSHES_MAX 2
_Static_assert(
    LOG_FLUSHES_MAX + 9 <= OS_FLUSHES_MAX,
    "the queue takes them, a probe, two of segments, three of snapshots (saved, received, "
    "copied), two of the file `address` and a removal; those of files that were given up "
    "may fill it for a while");
/* Kept free at the end of the prepared segments for a base and a cut: compaction must work on a
 * full disk. */
#define LOG_KEPT_BYTES (2 * STORAGE_BLOCK)
/* The most records and bytes that wait for storage_flush(); further ones are written before that.
 * If the disk is full, more may wait: those that storage_room() has promised. */
#define LOG_STAGE_RECORDS 64
#define LOG_STAGE_BYTES (1024 * 1024)
/* The content of a larger record is written in slices of this size. Each takes some 0.5 ms, or 10
 * ms where memory is slow. */
#define LOG_SLICE_BYTES (2u * 1024 * 1024)

/* A record that has its position in the stream, but is not in the file yet. */
struct log_staged {
    struct format_frame frame;
    uint32_t slot;          /* its segment */
    const uint8_t *content; /* an entry's bytes, in the cache. NULL: in `small`, or no content */
    uint8_t small[FORMAT_SMALL_MAX];
};

/* A flush of one segment. */
struct log_flush {
    uint64_t ticket;
    uint64_t started_ns;
    uint32_t slot;
    uint64_t end; /* everything before this is durable once all flushes up to this one are done */
    uint64_t seq; /* of storage_flush(); 0: none */
    bool is_done;
    int result;
};

/* The next segment, in preparation (prepare.c). */
struct prepare {
    int fd;        /* the temporary file; -1: none begun */
    uint64_t name; /* the number in its name: its own, or a spare's old one */
    struct format_segment segment;
    uint64_t reused;       /* the size of a reused file, whose bytes stay; 0: a new file */
    uint64_t written;      /* the front of the file that is ready */
    uint64_t flushed;      /* the front that a flush has covered */
    uint64_t flush_ticket; /* 0: no flush is under way */
    uint64_t flush_bytes;  /* `written` when that flush was started */
    bool flushes_name;     /* the flush is of the directory, not of the file */
    bool is_named;         /* the file has its final name, no longer the temporary one */
    /* The last rename is durable. Until then nothing else happens to the file. */
    bool has_durable_name;
    /* The segment was finished in a hurry, with a flush of it still under way. Nothing in it counts
     * as durable before that flush has succeeded too. */
    uint64_t unsettled_ticket; /* 0: none */
    uint32_t unsettled_slot;
    /* The size that the next segment needs for large records; 0: the usual size. */
    uint64_t size_wanted;
    int shortage; /* the last attempt lacked space, quota or descriptors; 0: nothing */
    /* Records needed the space of the prepared segments (prepare_reclaim). The next segment is made
     * when there is room for two. Until then the rest of the current one is for votes and
     * no-ops. */
    bool is_reclaimed;
    uint64_t retry_at_ns;
};

/* Segments that are no longer needed (compact.c). */
#define COMPACT_SPARES_MAX 256
struct compact {
    uint64_t wanted;     /* the first segment that storage_compact() keeps; 0: keep all */
    uint64_t spares_max; /* as many as the last compaction has freed, and one more */
    uint64_t cut_number; /* the first segment that the newest cut in the stream keeps; 0: no cut */
    uint64_t cut_end;    /* the position after that cut, which counts when durable */
    /* The numbers in the temporary names of spares: removed segments that will become new ones. */
    uint64_t spares[COMPACT_SPARES_MAX];
    uint32_t spare_count;
};

/* The proof after the last record of an idle log (proof.c). */
struct proof {
    uint64_t end;       /* the position after the newest proof; at the log's end: nothing is new */
    uint64_t committed; /* as recorded in the newest record */
    uint64_t seen;      /* the end of the log when it was last checked, */
    uint64_t since_ns;  /* when the log's end last changed */
};

/* A damaged log that has been replaced by a new one (heal.c). */
enum heal_phase {
    HEAL_NONE,
    HEAL_BARRED,   /* the file `barred` exists */
    HEAL_OVER,     /* the lost data is back: the file may be removed */
    HEAL_CLEARING, /* the damaged log may be removed too */
};
struct heal {
    enum heal_phase phase;
    uint64_t first; /* the first segment of the new log; earlier ones are the damaged log */
    uint64_t end;   /* HEAL_OVER: the file is removed when this position is durable */
    bool is_new;    /* decided by this start, not by an earlier one */
    char damage[STORAGE_NOTE_MAX]; /* a description of the damage */
};

/* A piece of one segment in memory, for reading entries from disk. */
struct reader {
    uint8_t *bytes; /* owned */
    size_t capacity;
    uint64_t from, to;   /* positions; equal: empty */
    uint64_t last_index; /* the last entry read: if the next one follows, read ahead */
    uint8_t *gathered;   /* owned: entries of storage_entries() that were not in memory */
    size_t gathered_capacity;
    struct {
        uint64_t number; /* the segment's number; 0: free */
        int fd;
    } open[4];
    uint32_t next_open; /* slots are reused in turn */
    /* Kept open for the time when descriptors run out: entries must stay readable even then. -1: in
     * use. */
    int spare_fd;
};

struct storage {
    struct os *os;
    struct steps steps;
    char path[SEGMENT_PATH_MAX];     /* <path>/<node> */
    char log_path[SEGMENT_PATH_MAX]; /* <path>/<node>/log */
    uint32_t node;
    uint64_t incarnation, cluster_hash;
    uint8_t cluster_id[ENTRY_CLUSTER_ID_SIZE]; /* from the file `cluster`; all 0: there is none */
    uint32_t segment_bytes;                    /* the size of new segments */
    bool is_read_only;                         /* by storage_open_to_read(): nothing is written */
    int folder_fd, lock_fd;                    /* both locked (lock.c); -1: not open */
    uint64_t place_next_ns; /* when to check again that the directory is in its place */

    /* 0, or the final error of a write or flush. Every function that writes returns it. */
    int code;

    struct segment_list segments;
    uint32_t current;  /* the slot that records go to; later ones are ready and empty */
    uint64_t position; /* of the next record */
    uint64_t durable;  /* everything before it is on stable storage */

    struct positions positions;
    uint64_t base_chain; /* the chain value of the entry before the first; 0 at index 0 */
    /* What recovery would find in the stream as it is now, with the staged records. */
    uint64_t term;
    uint32_t voted_for;
    uint64_t committed; /* the log has committed up to here: storage_note_committed() */
    struct cache cache;
    struct reader reader;
    struct prepare prepare;
    struct compact compact;
    struct proof proof;
    struct heal heal;
    struct snapshots snapshots;
    void (*on_progress)(void *context, uint64_t bytes, uint64_t of); /* see storage_options */
    void *progress_context;
    uint32_t pass, passes; /* the current pass, if the same bytes are read several times */

    struct log_staged *staged; /* owned */
    uint32_t staged_count, staged_capacity;
    uint64_t staged_bytes;
    uint32_t
        sliced; /* bytes of the first record, after its first block, that are written already */
    /* The lack of space that has stopped writes; 0: none. The records wait, and so does the flush
     * that was asked for. */
    int space_error;
    uint64_t waiting_seq;   /* 0: none */
    uint64_t retry_next_ns; /* when to try again */

    struct flush flush;
    struct log_flush flushes[LOG_FLUSHES_MAX]; /* oldest first */
    int flush_count;
    uint32_t flush_slot; /* all segments before it are flushed */
    uint32_t open_slot;  /* segments before it are closed */
    uint64_t done_seq;   /* for storage_done() to report; 0: none */

    uint64_t flushes_started, appended_bytes;
    struct durations flush_times;
};

static inline struct segment *log_current_segment(const struct storage *storage)
{
    return &storage->segments.items[storage->current];
}

/* Reports the progress of a step of the start that may take minutes. */
static inline void log_note_progress(const struct storage *storage, uint64_t bytes, uint64_t of)
{
    if (storage->on_progress != NULL)
        storage->on_progress(storage->progress_context, storage->pass * of + bytes,
                             storage->passes * of);
}

static inline bool log_has_next(const struct storage *storage)
{
    return storage->current + 1 < storage->segments.count;
}

/* storage.c: an object without a directory, for storage_open() and storage_verify(), and the
 * functions that both need. NULL: out of memory. */
struct identity;
struct storage *storage_new(struct os *os, const struct storage_options *options,
                            struct error *error);
int storage_sync_folder(const struct storage *storage, const char *path, struct error *error);
int storage_set_paths(struct storage *storage, const char *path, struct error *error);
int storage_set_folder(struct storage *storage, const char *folder, struct error *error);
/* Creates the first segment of a log that has none. The list of segments is empty afterwards, for
 * recovery to fill. */
int storage_make_first_segment(struct storage *storage, struct error *error);
int storage_check_identity(const struct storage *storage, uint32_t node, const char *cluster,
                           const struct identity *identity, struct error *error);

/* lock.c: lock the directory for a process that runs on it. -EWOULDBLOCK: another process has
 * it. */
int lock_take(struct storage *storage, struct error *error);
/* Locks the directory to read it, without creating a file. */
int lock_take_to_look(struct storage *storage, struct error *error);
void lock_release(struct storage *storage);
/* Whether a start would find this open segment, unchanged, at its path. */
bool lock_covers(const struct storage *storage, uint32_t slot);
/* Checks the place of an idle log once a second. A failure is kept in `storage`. */
void lock_background(struct storage *storage, uint64_t now_ns);

/* log.c: records a final error; the first one stays. Returns `code`. */
int log_fail(struct storage *storage, int code);
/* Appends a cut, which may use the room that is kept for it. 0 or -errno, like storage_vote(). */
bool log_has_room_for_cut(const struct storage *storage); /* without preparing a segment */
int log_cut(struct storage *storage, const struct format_cut *cut);
/* The segment is full up to the seal: the next record goes to the next segment. */
bool log_is_at_seal(const struct storage *storage);
/* Whether there is room for a proof, which may not use the reserve. */
bool log_has_room_for_proof(const struct storage *storage);
int log_proof(struct storage *storage);
/* Writes all staged records, up to the next slice of a large one. Returns 0 or a final error; if
 * the disk is full, `space_error` is set. */
int log_write_staged(struct storage *storage);
/* Writes all staged records at the end of a turn. All that storage_room() has promised is staged by
 * then, so the space of unused prepared segments may go to the records. */
int log_write_staged_with_reclaim(struct storage *storage);

/* log_flush.c: storage_flush() for internal records, which storage_done() does not report. */
int log_flush(struct storage *storage);
/* log_flush() for a record that can wait: does not reclaim the space of the next segment for it. */
int log_flush_without_reclaim(struct storage *storage);
/* Writes the next slice of a large record. True: there is more to do now. */
bool log_write_on(struct storage *storage);
/* Once a second, tries again to write what did not fit on the disk. */
void log_retry_writes(struct storage *storage, uint64_t now_ns);
/* Notes a vote, or a term, that the stream now holds. */
static inline void log_note_vote(struct storage *storage, uint64_t term, uint32_t voted_for)
{
    if (term < storage->term)
        return; /* votes of an older term do not count any more */
    storage->term = term;
    storage->voted_for = voted_for;
}
static inline void log_note_term(struct storage *storage, uint64_t term)
{
    if (term > storage->term)
        log_note_vote(storage, term, UINT32_MAX);
}

/* prepare.c */
void prepare_init(struct prepare *prepare);
void prepare_release(struct storage *storage); /* leaves the temporary file for the next start */
/* Finishes the next segment before returning. It has the usual size, or what records of `bytes` in
 * total need, unless a smaller one already has its name. It removes spares if it needs their space. -ENOSPC: the disk is full; nothing is
 * lost, try again later. Any other error is final. */
int prepare_now(struct storage *storage, uint64_t bytes);
/* Whether the last attempt lacked space, and one for records of `bytes` would need as much. */
bool prepare_is_short(const struct storage *storage, uint64_t bytes);
/* The space that the next segment can have besides the free one: that of its file so far, and of all spares. */
uint64_t prepare_held_bytes(const struct storage *storage);
/* Whether so many bytes need a larger segment than usual, and the disk has no space for it. To try would
 * take all that is left. */
bool prepare_is_futile(const struct storage *storage, uint64_t bytes);
/* Takes the result of a flush. False: the flush was not of a segment in preparation. */
bool prepare_on_flush(struct storage *storage, const struct os_flush *done);
/* Frees the space of prepared segments for records, down to the one after slot `last_needed`.
 * False: there is none left. */
bool prepare_reclaim(struct storage *storage, uint32_t last_needed);
/* Does a bounded piece of the preparation. True: there is more to do now. */
bool prepare_background(struct storage *storage, uint64_t now_ns);

/* proof.c: appends a proof if the log has been idle for long enough. */
void proof_background(struct storage *storage, uint64_t now_ns);

/* heal.c. At a start: reads the file `barred`, if there is one, and notes its vote. 0 or an
 * error. */
int heal_read(struct storage *storage, struct error *error);
/* Decides to begin a new log because of this damage. The decision is durable once this returns
 * 0. */
int heal_begin(struct storage *storage, const struct error *damage, struct error *error);
/* If the node is barred: creates the new log, unless it exists. */
int heal_make_log(struct storage *storage, struct error *error);
/* After storage_unbar(): does a piece of the cleaning up. True: there is more to do now. */
bool heal_background(struct storage *storage);

/* compact.c: does a bounded piece of work, at most one file. True: there is more to do now. */
bool compact_background(struct storage *storage);
/* Opens a spare file, to be used for a new segment of the usual size once its temporary name, with
 * the number `name`, is durable. Returns its descriptor, -ENOENT if there is no spare, or -errno.
 * If descriptors run out, the spare stays for another time. */
int compact_take_spare(struct storage *storage, uint64_t *name);
/* At a start: whether the file with this number in its temporary name can serve as a spare; keeps
 * it if so. */
bool compact_adopt_spare(struct storage *storage, uint64_t number);

/* Removes one spare and waits until its space is free. False: there is none. */
bool compact_reclaim(struct storage *storage);

/* read.c */
void reader_init(struct reader *reader);
/* Keeps a descriptor in reserve, opened on the lock file, for when no more are available. 0 or
 * -errno. */
int reader_hold_spare(struct storage *storage);
/* Frees the memory that a large entry has needed. */
void reader_let_go(struct reader *reader);
void reader_release(struct reader *reader, struct os *os);
/* Closes the segment's file, which is about to be removed. */
void reader_forget(struct storage *storage, uint64_t number);
