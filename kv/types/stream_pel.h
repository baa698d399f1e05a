/* The groups of a stream. A group reads for several consumers: each entry goes to one of them, and
 * is pending until that one acknowledges it. What a group is made of are elements of its stream
 * (kv/collection/stream_layout.h). */
#pragma once

#include "kv/types/stream_state.h"

/* Values of elements. What may be unknown is one more than it is, and 0 if it is unknown. */
struct group {
    uint64_t number;
    struct stream_id last; /* the last entry that it has read */
    uint64_t read_1;       /* how many entries it has read */
};
struct consumer {
    uint64_t number;
    uint64_t seen_ms, active_ms_1; /* when it asked for entries, and when it got some */
};
struct pending {
    uint64_t consumer, since_ms, times; /* who has it, since when, and how often it was given */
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

/* Tells the consumers of a group, one after the other, in the order of their names. */
struct consumers {
    const struct stream *stream;
    struct range left;
    struct kv_argument name;
    struct consumer consumer;
};
struct consumers consumers_of(const struct stream *stream, const struct group *group);
bool consumers_next(struct consumers *consumers);

/* The elements of `owner`: a group in STREAM_CONSUMER and STREAM_PENDING, a consumer in
 * STREAM_OWNED. */
struct range part_of(const struct stream *stream, enum stream_part part, uint64_t owner);
/* How many elements are before those of `owner` from this id on, or after it; and the id in such an
 * element, or of the one at a place. */
uint32_t pending_before(const struct stream *stream, enum stream_part part, uint64_t owner,
                        const struct stream_id *id);
uint32_t pending_up_to(const struct stream *stream, enum stream_part part, uint64_t owner,
                       const struct stream_id *id);
struct stream_id pending_id(const struct element *element);
struct stream_id pending_at(const struct stream *stream, uint64_t place);

bool pending_find(const struct stream *stream, const struct group *group,
                  const struct stream_id *id, struct pending *pending);
/* Gives the entry to a consumer, whoever had it. */
void pending_set(struct kv *kv, struct stream *stream, const struct group *group,
                 const struct stream_id *id, const struct pending *pending);
/* Returns whether it was pending. */
bool pending_remove(struct kv *kv, struct stream *stream, const struct group *group,
                    const struct stream_id *id);

/* The number of entries that the group has not read. They stay the last elements of the stream,
 * whatever is added before them. */
uint32_t group_news(const struct stream *stream, const struct group *group);
/* The group reads the entry that follows what it has read. */
void group_note_read(const struct stream *stream, struct group *group, const struct stream_id *id);
/* How many entries the group has not read: negative if a client has said that it has read more than
 * there were. Returns false if that cannot be known. */
bool group_lag(const struct stream *stream, const struct group *group, int64_t *lag);
