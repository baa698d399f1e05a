/* Applies each intact record (entries, votes, bases and cuts) to the open storage, in the order of
 * the stream; and refuses records that are intact but impossible.
 *
 * The log may begin late. Its beginning is known at once if the stream begins with segment 1, or
 * from a base. Otherwise the first entry shows it. If that entry continues a known snapshot, the
 * log begins after the snapshot. If not, the entry before it is unknown, and the entry itself
 * becomes the base. Until there is a base record, an entry before the beginning makes a new
 * beginning: it replaces all that was read so far, like any entry whose index is already there. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "server/base/endian.h"
#include "server/storage/log/scan.h"

static const char newer[] = "start the program that wrote it, or a newer one";
static const char wrong[] =
    "the checksums are right, so a program wrote a wrong log: keep the directory to find the "
    "cause, and replace this node; the other nodes hold the entries";
const char scan_unreleased[] =
    "it was written before the first release: begin the cluster anew, with empty data directories";

static const struct {
    const char *found;    /* the text before the number found */
    const char *expected; /* the text before the number expected */
    const char *advice;
} faults[] = {
    [FAULT_RECORD_VERSION] = { "a record of format version", "this program knows version", newer },
    [FAULT_RECORD_GROUP] = { "a record of group", "this program knows group", newer },
    [FAULT_RECORD_TYPE] = { "a record of type", "this program knows types up to", newer },
    [FAULT_RECORD_SIZE] = { "a record with content of size", "the largest possible is", wrong },
    [FAULT_RECORD_DURABLE] = { "a record with the durable position", "its own position is", wrong },
    [FAULT_ENTRY_VERSION] = { "an entry of format version", "this program knows version", newer },
    [FAULT_ENTRY_FIELD] = { "an entry with a field out of range; its claimed index is",
                            "expected, at most", wrong },
    [FAULT_ENTRY_KIND] = { "an entry of kind", "this program knows kinds up to", newer },
    [FAULT_ENTRY_INDEX] = { "an entry with index", "expected, at most", wrong },
    [FAULT_ENTRY_TERM] = { "an entry of term", "the entry before it is of term", wrong },
    [FAULT_ENTRY_CHAIN] = { "an entry that does not continue the one before it, with index",
                            "whose predecessor should be", wrong },
    [FAULT_ENTRY_BEFORE] = { "an entry with index", "the log begins after", wrong },
    [FAULT_ENTRY_MEMBERS] = { "an entry without a valid list of members, with index", "its kind is",
                              wrong },
    [FAULT_LEVEL_OLD] = { "a genesis entry of feature level", "this program knows level",
                          scan_unreleased },
    [FAULT_LEVEL_NEW] = { "a genesis entry of feature level", "this program knows level", newer },
    [FAULT_VOTE_FIELD] = { "a vote whose last field is", "this program knows", newer },
    [FAULT_BASE_FIELD] = { "a base with an index or a term of", "the smallest possible is", wrong },
    [FAULT_CUT_FIELD] = { "a cut whose last field is", "this program knows", newer },
    [FAULT_CUT_NUMBER] = { "a cut that keeps the segments from number",
                           "and is itself in segment number", wrong },
};

int scan_refuse(const struct scan *scan, enum scan_fault fault, uint64_t found, uint64_t expected)
{
    char path[SEGMENT_PATH_MAX];
    return error_set(scan->error, -EBADMSG,
                     "'%s' offset %" PRIu64 ": %s %" PRIu64 "; %s %" PRIu64
                     ". Do not cut it off: %s",
                     scan_path(scan, scan->slot, path), scan->offset, faults[fault].found, found,
                     faults[fault].expected, expected, faults[fault].advice);
}

/* -- Intact records ---------------------------------------------------------------------------- */

static int add_run(struct scan *scan, uint64_t term, uint64_t index)
{
    struct storage_recovered *recovered = scan->recovered;
    while (recovered->run_count > 0 && recovered->runs[recovered->run_count - 1].first >= index)
        recovered->run_count--;
    if (recovered->run_count > 0 && recovered->runs[recovered->run_count - 1].term == term)
        return 0;
    if (recovered->run_count == scan->run_capacity) {
        uint32_t capacity = scan->run_capacity == 0 ? 64 : 2 * scan->run_capacity;
        struct storage_run *runs = realloc(recovered->runs, capacity * sizeof *runs);
        if (runs == NULL)
            return error_set_errno(scan->error, -ENOMEM, "cannot read the log");
        recovered->runs = runs;
        scan->run_capacity = capacity;
    }
    recovered->runs[recovered->run_count++] = (struct storage_run){ .term = term, .first = index };
    return 0;
}

/* The entry replaces all from its index on. If it is a configuration, its index joins the list. */
static int note_members(struct scan *scan, const struct entry *entry)
{
    while (scan->members_count > 0 && scan->members[scan->members_count - 1] >= entry->index)
        scan->members_count--;
    if (!entry_kind_has_members(entry->kind))
        return 0;
    if (scan->members_count == scan->members_capacity) {
        uint32_t capacity = scan->members_capacity == 0 ? 16 : 2 * scan->members_capacity;
        uint64_t *members = realloc(scan->members, capacity * sizeof *members);
        if (members == NULL)
            return error_set_errno(scan->error, -ENOMEM, "cannot read the log");
        scan->members = members;
        scan->members_capacity = capacity;
    }
    scan->members[scan->members_count++] = entry->index;
    return 0;
}

/* The term of the entry at `index`, which may be the entry before the first one. */
static uint64_t term_at(const struct scan *scan, uint64_t index)
{
    const struct storage_recovered *recovered = scan->recovered;
    for (uint32_t i = recovered->run_count; i > 0; i--)
        if (recovered->runs[i - 1].first <= index)
            return recovered->runs[i - 1].term;
    return scan->base_term;
}

void scan_begin(struct scan *scan, const struct storage_base *base)
{
    struct storage *storage = scan->storage;
    positions_reset(&storage->positions, base->index);
    storage->base_chain = base->chain;
    scan->has_beginning = true;
    scan->base_term = base->term;
    scan->base_clock_ms = base->clock_ms;
    scan->recovered->run_count = 0;
    scan->members_count = 0;
    scan->recovered->last_clock_ms = base->clock_ms;
    log_note_term(storage, base->term);
}

/* The snapshot that the entry continues, or NULL. */
static const struct storage_snapshot *snapshot_before(const struct scan *scan,
                                                      const struct entry *entry)
{
    for (uint32_t i = 0; i < scan->snapshots->count; i++) {
        const struct storage_snapshot *snapshot = &scan->snapshots->items[i];
        if (snapshot->index == entry->index - 1 && entry_follows(entry, snapshot->chain, NULL))
            return snapshot;
    }
    return NULL;
}

/* The log begins with this entry, or after it. True if the entry belongs to the log. */
static bool begin_with(struct scan *scan, const struct entry *entry)
{
    const struct storage_snapshot *snapshot = snapshot_before(scan, entry);
    struct storage_base base = { entry->index, entry->term, entry->chain, entry->clock_ms };
    if (snapshot != NULL)
        base = (struct storage_base){ snapshot->index, snapshot->term, snapshot->chain,
                                      snapshot->clock_ms };
    scan_begin(scan, &base);
    return snapshot != NULL;
}

static int take_entry(struct scan *scan, const struct entry *entry)
{
    struct positions *positions = &scan->storage->positions;
    if (entry->index > positions->last + 1)
        return scan_refuse(scan, FAULT_ENTRY_INDEX, entry->index, positions->last + 1);
    uint64_t before = entry->index - 1;
    if (entry->term < term_at(scan, before))
        return scan_refuse(scan, FAULT_ENTRY_TERM, entry->term, term_at(scan, before));
    if (!entry_follows(entry, storage_chain(scan->storage, before), NULL))
        return scan_refuse(scan, FAULT_ENTRY_CHAIN, entry->index, before);

    int code = add_run(scan, entry->term, entry->index);
    if (code == 0)
        code = note_members(scan, entry);
    if (code < 0)
        return code;
    if (!positions_reserve(positions))
        return error_set_errno(scan->error, -ENOMEM, "cannot read the log");
    positions_put(positions, entry->index, scan_segment(scan, scan->slot)->start + scan->offset,
                  entry->chain, entry->size);
    scan->recovered->last_clock_ms = entry->clock_ms;
    log_note_term(scan->storage, entry->term);
    return 0;
}

/* The configuration is needed as soon as the log is open. It is checked here, where the file and
 * offset are known for a message. */
static int check_members(const struct scan *scan, const struct entry *entry)
{
    struct members members;
    uint32_t level = ENTRY_FEATURE_LEVEL;
    if (entry->kind == ENTRY_GENESIS)
        level = entry_genesis_level(entry->payload, entry->size - ENTRY_HEADER_SIZE);
    if (level == 1)
        return scan_refuse(scan, FAULT_LEVEL_OLD, level, ENTRY_FEATURE_LEVEL);
    if (level > ENTRY_FEATURE_LEVEL)
        return scan_refuse(scan, FAULT_LEVEL_NEW, level, ENTRY_FEATURE_LEVEL);
    if (!entry_members(entry, &members))
        return scan_refuse(scan, FAULT_ENTRY_MEMBERS, entry->index, entry->kind);
    return 0;
}

static int accept_entry(struct scan *scan, const uint8_t *content, uint32_t size)
{
    const struct positions *positions = &scan->storage->positions;
    struct entry entry;
    switch (entry_parse(content, size, &entry, NULL)) {
    case ENTRY_GOOD:
        break;
    case ENTRY_BAD_VERSION:
        return scan_refuse(scan, FAULT_ENTRY_VERSION, entry.version, ENTRY_VERSION);
    default:
        return scan_refuse(scan, FAULT_ENTRY_FIELD, load_u64(content + 24), positions->last + 1);
    }
    if (!entry_kind_known(entry.kind))
        return scan_refuse(scan, FAULT_ENTRY_KIND, entry.kind, ENTRY_MEMBERS);
    int code = entry_kind_has_members(entry.kind) ? check_members(scan, &entry) : 0;
    if (code < 0)
        return code;
    bool is_before = scan->has_beginning && entry.index <= positions->base;
    if (is_before && scan->is_base_fixed)
        return scan_refuse(scan, FAULT_ENTRY_BEFORE, entry.index, positions->base);
    if ((is_before || !scan->has_beginning) && !begin_with(scan, &entry))
        return 0;
    return take_entry(scan, &entry);
}

static int accept_vote(struct scan *scan, const uint8_t *content)
{
    uint64_t term;
    uint32_t voted_for;
    if (!format_vote_decode(content, &term, &voted_for))
        return scan_refuse(scan, FAULT_VOTE_FIELD, load_u32(content + 12), 0);
    log_note_vote(scan->storage, term, voted_for);
    return 0;
}

static int accept_base(struct scan *scan, const uint8_t *content)
{
    struct storage_base base;
    format_base_decode(content, &base);
    bool is_whole_log = base.index == 0 && base.term == 0; /* a node that had lost its log */
    if ((base.index == 0 || base.term == 0 || base.index == UINT64_MAX) && !is_whole_log)
        return scan_refuse(scan, FAULT_BASE_FIELD, base.index == 0 ? 0 : base.term, 1);
    scan_begin(scan, &base);
    scan->is_base_fixed = true;
    return 0;
}

static int accept_cut(struct scan *scan, const uint8_t *content)
{
    struct format_cut cut;
    uint64_t here = scan_segment(scan, scan->slot)->number;
    if (!format_cut_decode(content, &cut))
        return scan_refuse(scan, FAULT_CUT_FIELD, load_u32(content + 20), 0);
    if (cut.number > here)
        return scan_refuse(scan, FAULT_CUT_NUMBER, cut.number, here);
    if (cut.number > scan->cut)
        scan->cut = cut.number;
    log_note_vote(scan->storage, cut.term, cut.voted_for);
    return 0;
}

int scan_accept(struct scan *scan, const struct format_frame *frame, const uint8_t *content)
{
    switch (frame->type) {
    case FORMAT_ENTRY:
        return accept_entry(scan, content, frame->content_size);
    case FORMAT_VOTE:
        return accept_vote(scan, content);
    case FORMAT_BASE:
        return accept_base(scan, content);
    case FORMAT_CUT:
        return accept_cut(scan, content);
    default:
        return 0; /* a seal: scan_record() steps over it; a proof: it has nothing but its frame */
    }
}
