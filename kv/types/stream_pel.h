/* The consumer groups of a stream. A group delivers each entry to one of its consumers, and keeps
 * it in its PEL (pending entries list) until XACK. Groups, consumers and PEL entries are stored as
 * elements of the stream (kv/collection/stream_layout.h). */
#pragma once

#include "kv/types/stream_state.h"

/* The stored state of a group, a consumer and a PEL entry. A field that ends in _1 holds its value
 * plus 1, or 0 if the value is unknown. */
struct group {
    uint64_t number;
    struct stream_id last; /* the id of the last entry that was delivered */
    uint64_t read_1;       /* Redis's entries-read of the group */
};
struct consumer {
    uint64_t number;
    /* Redis's seen-time (last attempt to read) and active-time (last success) */
    uint64_t seen_ms, active_ms_1;
};
struct pending {
    /* the number of the entry's consumer, its last delivery time, and its delivery count */
    uint64_t consumer, since_ms, times;
};

bool group_find(const struct stream *stream, const struct kv_argument *name, struct group *group);
void group_set(struct kv *kv, struct stream *stream, const struct kv_argument *name,
               const struct group *group);

/* A number for a new group or consumer. PEL entries hold such numbers, so as not to repeat names. */
uint64_t group_next_number(struct kv *kv, struct stream *stream);

bool consumer_find(const struct stream *stream, const struct group *group,
                   const struct kv_argument *name, struct consumer *consumer);
void consumer_set(struct kv *kv, struct stream *stream, const struct group *group,
                  const struct kv_argument *name, const struct consumer *consumer);
/* Finds a consumer, or makes one. Returns whether it is new. */
bool consumer_take(struct kv *kv, const struct op_context *ctx, struct stream *stream,
                   const struct group *group, const struct kv_argument *name,
                   struct consumer *consumer);

/* An iterator over the consumers of a group, in the order of their names. */
struct consumers {
    const struct stream *stream;
    struct range left;
    struct kv_argument name;
    struct consumer consumer;
};
struct consumers consumers_of(const struct stream *stream, const struct group *group);
bool consumers_next(struct consumers *consumers);

/* The ranks of a group's consumers (STREAM_CONSUMER), of its PEL (STREAM_PENDING), or of a
 * consumer's PEL (STREAM_OWNED). `owner` is the number of the group or consumer. */
struct range part_of(const struct stream *stream, enum stream_part part, uint64_t owner);
/* The rank in the PEL of `owner` at which this id, or the first id after it, would be. pending_id()
 * and pending_at() give the id of a PEL entry, by its element or its rank. */
uint32_t pending_before(const struct stream *stream, enum stream_part part, uint64_t owner,
                        const struct stream_id *id);
uint32_t pending_up_to(const struct stream *stream, enum stream_part part, uint64_t owner,
                       const struct stream_id *id);
struct stream_id pending_id(const struct element *element);
struct stream_id pending_at(const struct stream *stream, uint64_t rank);

bool pending_find(const struct stream *stream, const struct group *group,
                  const struct stream_id *id, struct pending *pending);
/* Puts an entry into the PEL of the group and of its new consumer, and takes it out of that of its
 * old one. */
void pending_set(struct kv *kv, struct stream *stream, const struct group *group,
                 const struct stream_id *id, const struct pending *pending);
/* Removes an entry from the PEL. Returns whether it was there. */
bool pending_remove(struct kv *kv, struct stream *stream, const struct group *group,
                    const struct stream_id *id);

/* The number of entries that the group has not read. They stay the last elements of the stream,
 * whatever is added before them. */
uint32_t group_unread_count(const struct stream *stream, const struct group *group);
/* Notes that the group has delivered its next entry, which has this id. */
void group_note_read(const struct stream *stream, struct group *group, const struct stream_id *id);
/* The group's lag, as XINFO reports it: how many entries it has not read. It is negative if
 * ENTRIESREAD was set too high. Returns false if the lag cannot be known. */
bool group_lag(const struct stream *stream, const struct group *group, int64_t *lag);
