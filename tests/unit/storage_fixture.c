#include "tests/unit/storage_fixture.h"

#include <assert.h>
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/storage/snapshots/format.h"

struct storage_options fixture_options(enum storage_flush_kind flush)
{
    return (struct storage_options){
        .path = "data",
        .cluster = "test",
        .node = FIXTURE_NODE,
        .segment_bytes = FIXTURE_SEGMENT_BYTES,
        .cache_bytes = 1 << 20,
        .flush = flush,
    };
}

struct storage *fixture_open(struct os *os, enum storage_flush_kind flush,
                             struct storage_recovered *recovered)
{
    struct storage_options options = fixture_options(flush);
    struct error error = { .text = "" };
    struct storage *storage = storage_open(os, &options, recovered, &error);
    ck_assert_msg(storage != NULL, "%s", error.text);
    return storage;
}

static const char *path_of(uint64_t number, const char *suffix)
{
    static char paths[4][64];
    static int next;
    char *path = paths[next++ % 4];
    snprintf(path, sizeof paths[0], FIXTURE_LOG "/%016" PRIx64 "%s", number, suffix);
    return path;
}

const char *fixture_segment(uint64_t number)
{
    return path_of(number, ".segment");
}

const char *fixture_spare(uint64_t number)
{
    return path_of(number, ".segment.new");
}

struct history *history_new(void)
{
    struct history *history = calloc(1, sizeof *history);
    assert(history != NULL);
    history->newest = calloc(HISTORY_MAX, sizeof *history->newest);
    assert(history->newest != NULL);
    return history;
}

void history_free(struct history *history)
{
    for (int i = 0; i < history->step_count; i++)
        free(history->steps[i].bytes);
    free(history->newest);
    free(history);
}

/* An entry of `size` bytes; `bytes` are the history's from now on, the payload already in them. */
static int append_entry(struct history *history, struct storage *storage, struct entry entry,
                        uint8_t *bytes)
{
    assert(history->step_count < HISTORY_MAX);
    struct step *step = &history->steps[history->step_count];
    uint64_t chain = entry.index == 1 ? 0 : history->steps[history->newest[entry.index - 2]].chain;
    entry.clock_ms = 1000 + (uint64_t)history->step_count;
    entry_seal(bytes, chain, &entry, NULL);
    int code = storage_append(storage, &entry);
    if (code < 0) {
        free(bytes);
        return code;
    }
    *step = (struct step){ .index = entry.index,
                           .term = entry.term,
                           .kind = entry.kind,
                           .bytes = bytes,
                           .size = entry.size,
                           .chain = entry.chain,
                           .clock_ms = entry.clock_ms };
    history->newest[entry.index - 1] = history->step_count++;
    history->last = entry.index;
    return 0;
}

int history_entry_of_kind(struct history *history, struct storage *storage, uint16_t kind,
                          uint64_t index, uint64_t term, uint32_t size)
{
    uint8_t *bytes = malloc(size);
    assert(bytes != NULL);
    /* Never zero, so that every byte that is lost makes a difference. */
    for (uint32_t i = ENTRY_HEADER_SIZE; i < size; i++)
        bytes[i] = (uint8_t)((i * 7 + (uint32_t)index * 13 + (uint32_t)term) % 251 + 1);
    struct entry entry = {
        .size = size, .kind = kind, .term = term, .index = index, .count = kind == ENTRY_COMMANDS
    };
    return append_entry(history, storage, entry, bytes);
}

struct members history_members_of(uint64_t index, uint64_t term)
{
    struct members members = { .count = 1 + (uint32_t)(index % RAFT_VOTERS_MAX) };
    for (uint32_t i = 0; i < members.count; i++) {
        struct member *member = &members.items[i];
        *member = (struct member){ .id = 2 * i,
                                   .votes = RAFT_VOTER,
                                   .incarnation = term,
                                   .replaces = RAFT_NODE_NONE,
                                   .client_port = 9000,
                                   .log_port = 8000 };
        (void)snprintf(member->host, sizeof member->host, "host-%" PRIu32, i);
    }
    members.highest_id = 2 * members.count;
    return members;
}

int history_members(struct history *history, struct storage *storage, uint16_t kind, uint64_t index,
                    uint64_t term)
{
    struct entry_genesis genesis = { .identity.feature_level = ENTRY_FEATURE_LEVEL,
                                     .members = history_members_of(index, term) };
    uint8_t *bytes = malloc(ENTRY_HEADER_SIZE + ENTRY_GENESIS_SIZE_MAX);
    assert(bytes != NULL);
    uint8_t *payload = bytes + ENTRY_HEADER_SIZE;
    size_t size = kind == ENTRY_GENESIS ? entry_genesis_encode(payload, &genesis)
                                        : members_encode(payload, &genesis.members);
    struct entry entry = {
        .size = (uint32_t)(ENTRY_HEADER_SIZE + size), .kind = kind, .term = term, .index = index
    };
    return append_entry(history, storage, entry, bytes);
}

int history_entry(struct history *history, struct storage *storage, uint64_t index, uint64_t term,
                  uint32_t size)
{
    return history_entry_of_kind(history, storage, ENTRY_COMMANDS, index, term, size);
}

int history_vote(struct history *history, struct storage *storage, uint64_t term,
                 uint32_t voted_for)
{
    assert(history->step_count < HISTORY_MAX);
    int code = storage_vote(storage, term, voted_for);
    if (code == 0)
        history->steps[history->step_count++] =
            (struct step){ .term = term, .voted_for = voted_for };
    return code;
}

void history_base(struct history *history, const struct storage_base *base)
{
    assert(history->step_count < HISTORY_MAX);
    history->newest[base->index - 1] = history->step_count;
    history->last = base->index;
    history->steps[history->step_count++] = (struct step){ .index = base->index,
                                                           .is_base = true,
                                                           .term = base->term,
                                                           .chain = base->chain,
                                                           .clock_ms = base->clock_ms };
}

int history_reset(struct history *history, struct storage *storage, const struct storage_base *base)
{
    int code = storage_reset(storage, base);
    if (code == 0)
        history_base(history, base);
    return code;
}

void history_compact(struct history *history, struct storage *storage, uint64_t first_kept)
{
    if (first_kept > history->kept)
        history->kept = first_kept;
    storage_compact(storage, first_kept);
}

int history_flush(struct history *history, struct storage *storage)
{
    assert(history->turn_count < TURNS_MAX);
    history->turn_steps[history->turn_count++] = history->step_count;
    return storage_flush(storage, (uint64_t)history->turn_count);
}

int history_collect(struct history *history, struct storage *storage)
{
    uint64_t seq = 0;
    int code = 0;
    if (storage_done(storage, &seq, &code)) {
        ck_assert_uint_ge(seq, 1);
        ck_assert_uint_le(seq, (uint64_t)history->turn_count);
        ck_assert_int_ge(history->turn_steps[seq - 1], history->acked_steps);
        history->acked_steps = history->turn_steps[seq - 1];
    }
    return code;
}

void fixture_prepare(struct history *history, struct storage *storage)
{
    for (int rest = 0; rest < 2; rest++) { /* it also rests while a flush is under way */
        while (storage_background(storage, 1))
            rest = 0;
        ck_assert_int_eq(history_collect(history, storage), 0);
    }
}

void twin_replay(const struct history *history, int step_count, struct twin *twin)
{
    twin->base = twin->last = 0;
    twin->term = 0;
    twin->voted_for = UINT32_MAX;
    for (int i = 0; i < step_count; i++) {
        const struct step *step = &history->steps[i];
        if (step->index != 0) {
            twin->steps[step->index - 1] = i;
            twin->last = step->index;
        }
        if (step->is_base)
            twin->base = step->index;
        if (step->term > twin->term) {
            twin->term = step->term;
            twin->voted_for = UINT32_MAX;
        }
        if (step->index == 0 && step->term == twin->term)
            twin->voted_for = step->voted_for;
    }
}

static const char *runs_difference(const struct history *history, const struct twin *twin,
                                   const struct storage_recovered *recovered)
{
    uint32_t run = 0;
    uint64_t term = 0;
    for (uint64_t index = recovered->first_index; index <= twin->last; index++) {
        const struct step *step = &history->steps[twin->steps[index - 1]];
        if (step->term == term)
            continue;
        term = step->term;
        if (run == recovered->run_count)
            return "too few runs";
        if (recovered->runs[run].term != term || recovered->runs[run].first != index)
            return "another run";
        run++;
    }
    return run == recovered->run_count ? NULL : "too many runs";
}

static const char *members_difference(const struct history *history, const struct twin *twin,
                                      const struct storage_recovered *recovered)
{
    uint64_t expected[2] = { 0, 0 };
    int count = 0;
    for (uint64_t index = twin->last; index >= recovered->first_index && count < 2; index--) {
        uint16_t kind = history->steps[twin->steps[index - 1]].kind;
        if (kind == ENTRY_GENESIS || kind == ENTRY_MEMBERS)
            expected[count++] = index;
    }
    return memcmp(recovered->members_index, expected, sizeof expected) == 0 ? NULL
                                                                            : "other members";
}

/* Where the log begins: where it was begun anew, or, if its front was cut, later. */
static const char *base_difference(const struct history *history, const struct twin *twin,
                                   const struct storage *storage,
                                   const struct storage_recovered *recovered)
{
    uint64_t first = recovered->first_index;
    /* A cut does not say what stood before the first entry: that one may be taken for the base. */
    uint64_t first_max = history->kept > twin->base ? history->kept + 1 : twin->base + 1;
    if (first != storage_first_index(storage) || first != recovered->base.index + 1)
        return "two first indices";
    if (first <= twin->base)
        return "entries from before the base";
    if (first > first_max)
        return "entries are missing in front";
    if (first == 1)
        return recovered->base.term == 0 && storage_chain(storage, 0) == 0 ? NULL : "another base";
    const struct step *step = &history->steps[twin->steps[first - 2]];
    if (recovered->base.term != step->term || recovered->base.chain != step->chain ||
        recovered->base.clock_ms != step->clock_ms ||
        storage_chain(storage, first - 1) != step->chain)
        return "another base";
    return NULL;
}

const char *history_difference(const struct history *history, int step_count,
                               struct storage *storage, const struct storage_recovered *recovered)
{
    static struct twin twin; /* 32 KB: for the stacks of sanitized builds */
    twin_replay(history, step_count, &twin);
    if (recovered->last_index != twin.last)
        return "another last index";
    if (recovered->term != twin.term)
        return "another term";
    if (recovered->voted_for != twin.voted_for)
        return "another vote";
    const char *base = base_difference(history, &twin, storage, recovered);
    if (base != NULL)
        return base;
    const char *runs = runs_difference(history, &twin, recovered);
    if (runs != NULL)
        return runs;
    const char *members = members_difference(history, &twin, recovered);
    if (members != NULL)
        return members;
    for (uint64_t index = twin.last; index >= recovered->first_index; index--) {
        const struct step *step = &history->steps[twin.steps[index - 1]];
        if (storage_chain(storage, index) != step->chain)
            return "another chain";
        if (storage_size(storage, index) != step->size)
            return "another size";
    }
    if (twin.last > 0 &&
        recovered->last_clock_ms != history->steps[twin.steps[twin.last - 1]].clock_ms)
        return "another clock";
    for (uint64_t index = recovered->first_index; index <= twin.last; index++) {
        const struct step *step = &history->steps[twin.steps[index - 1]];
        struct entry entry;
        struct error error;
        if (storage_entry(storage, index, &entry, &error) != 0)
            return "an entry that cannot be read";
        if (entry.size != step->size || memcmp(entry.bytes, step->bytes, step->size) != 0)
            return "other bytes";
    }
    return NULL;
}

int history_match(const struct history *history, int least, struct storage *storage,
                  const struct storage_recovered *recovered)
{
    for (int steps = history->step_count; steps >= least; steps--)
        if (history_difference(history, steps, storage, recovered) == NULL)
            return steps;
    return -1;
}

/* -- Snapshots ---------------------------------------------------------------------------------- */

size_t fixture_content_size(uint64_t index)
{
    return (size_t)(index * 7919 % 60000);
}

uint8_t fixture_content_byte(uint64_t index, size_t at)
{
    return (uint8_t)((at * 31 + at / 251 + index * 17) % 255 + 1);
}

const char *fixture_snapshot(uint64_t index, const char *suffix)
{
    static char paths[4][80];
    static int next;
    char *path = paths[next++ % 4];
    snprintf(path, sizeof paths[0], FIXTURE_SNAPSHOTS "/%016" PRIx64 "%s", index, suffix);
    return path;
}

struct storage_snapshot fixture_header(const struct history *history, uint64_t index)
{
    const struct step *step = &history->steps[history->newest[index - 1]];
    return (struct storage_snapshot){ .index = index,
                                      .term = step->term,
                                      .chain = step->chain,
                                      .clock_ms = step->clock_ms,
                                      .meta = (const uint8_t *)"meta",
                                      .meta_size = 4 };
}

static uint8_t *content_of(uint64_t index)
{
    size_t size = fixture_content_size(index);
    uint8_t *bytes = malloc(size + 1);
    assert(bytes != NULL);
    for (size_t at = 0; at < size; at++)
        bytes[at] = fixture_content_byte(index, at);
    return bytes;
}

enum snapshot_state fixture_save(struct history *history, struct storage *storage, uint64_t index)
{
    struct storage_snapshot header = fixture_header(history, index);
    struct error error = { .text = "" };
    int code = snapshot_save_start(storage, &header, &error);
    ck_assert_msg(code == 0, "%s", error.text);
    size_t size = fixture_content_size(index);
    uint8_t *bytes = content_of(index);
    for (size_t at = 0, piece = 1; at < size && code == 0; at += piece, piece = piece * 3 + 1) {
        if (piece > size - at)
            piece = size - at;
        code = snapshot_save_put(storage, bytes + at, piece);
    }
    free(bytes);
    if (code == 0)
        (void)snapshot_save_end(storage);
    enum snapshot_state state;
    do {
        (void)history_collect(history, storage);
        state = snapshot_save_poll(storage, STORAGE_SNAPSHOT_BLOCK);
    } while (state == SNAPSHOT_FLUSHING || state == SNAPSHOT_VERIFYING);
    return state;
}

int fixture_install(struct history *history, struct storage *storage, struct error *error)
{
    int code;
    while ((code = snapshot_install(storage, error)) == 1)
        (void)history_collect(history, storage);
    return code;
}

static const char *content_difference(struct snapshot_reader *reader, uint64_t index)
{
    static struct error error;
    uint8_t piece[5000];
    size_t size = fixture_content_size(index), at = 0;
    for (;;) {
        ptrdiff_t count = snapshot_read(reader, piece, at % 2 == 0 ? sizeof piece : 77, &error);
        if (count < 0)
            return error.text;
        if (count == 0)
            return at == size ? NULL : "a snapshot that is too short";
        for (ptrdiff_t i = 0; i < count; i++, at++)
            if (at >= size || piece[i] != fixture_content_byte(index, at))
                return "other bytes in the snapshot";
    }
}

const char *fixture_snapshot_difference(struct storage *storage, enum snapshot_which which,
                                        uint64_t index)
{
    static struct error error;
    struct storage_snapshot header;
    struct snapshot_reader *reader = snapshot_open(storage, which, &header, &error);
    if (reader == NULL)
        return error.text;
    const char *difference = NULL;
    if (header.index != index)
        difference = "a snapshot of another index";
    else if (header.meta_size != 4 || memcmp(header.meta, "meta", 4) != 0)
        difference = "a snapshot with another meta";
    else
        difference = content_difference(reader, index);
    snapshot_close(reader);
    return difference;
}

uint8_t *fixture_file(const struct storage_snapshot *header, uint64_t salt, size_t *size)
{
    size_t content_size = fixture_content_size(header->index), used = 0;
    size_t content_blocks = (content_size + SNAPSHOT_CONTENT_SIZE - 1) / SNAPSHOT_CONTENT_SIZE;
    *size = (content_blocks + 2) * STORAGE_SNAPSHOT_BLOCK;
    uint8_t *file = calloc(1, *size), *content = content_of(header->index);
    assert(file != NULL);
    struct storage_snapshot snapshot = *header;
    snapshot.salt = salt;
    struct snapshot_walk walk = { 0 };
    snapshot_header_encode(&snapshot, UINT64_C(0xf9e6e6ef197c2b25), file);
    ck_assert_int_eq(snapshot_walk_take(&walk, file), SNAPSHOT_GOOD);
    while (used < content_size) {
        uint8_t *block = file + walk.next * STORAGE_SNAPSHOT_BLOCK;
        size_t piece = content_size - used;
        if (piece > SNAPSHOT_CONTENT_SIZE)
            piece = SNAPSHOT_CONTENT_SIZE;
        memcpy(block + SNAPSHOT_HEAD_SIZE, content + used, piece);
        struct snapshot_head head = {
            .used = (uint32_t)piece, .number = walk.next, .kind = SNAPSHOT_CONTENT, .salt = salt
        };
        snapshot_block_seal(block, &head);
        ck_assert_int_eq(snapshot_walk_take(&walk, block), SNAPSHOT_GOOD);
        used += piece;
    }
    snapshot_footer_encode(&walk, file + walk.next * STORAGE_SNAPSHOT_BLOCK);
    free(content);
    return file;
}
