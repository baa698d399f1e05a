/* A stream as ops see it: opened to be read or changed. Its entries, groups and counters are all
 * elements of one collection, found by their names (kv/collection/stream_layout.h). */
#pragma once

#include "kv/collection/stream_layout.h"
#include "kv/op/cost.h"

/* The stored values of elements, as stream_get() and stream_set() read and write them. */
struct stream_id {
    uint64_t ms, seq;
};
struct stream_head {
    struct stream_id last;    /* the last id ever added; out of date if the last entry is newer */
    uint64_t removed;         /* how many entries were trimmed or deleted */
    struct stream_id deleted; /* the highest id that was deleted; trimming does not count */
    uint64_t named;           /* how many groups and consumers were ever created */
};

struct stream {
    const struct kv *kv;
    struct opened opened;
    struct stream_head head;
};

struct stream_name {
    uint8_t bytes[1 + 3 * STREAM_NUMBER_MAX + KV_GROUP_NAME_MAX];
    uint32_t size;
};

static inline struct kv_argument bytes_of(const struct stream_name *name)
{
    return (struct kv_argument){ name->bytes, name->size };
}

/* Opens the stream of a key; a missing key gives an empty one. After changes by the functions
 * below, call op_end_change(). */
void stream_open(const struct kv *kv, const struct op_context *ctx, const struct kv_argument *key,
                 struct stream *stream);
static inline bool stream_exists(const struct stream *stream)
{
    return stream->opened.found.item.version != 0;
}

/* Builds the name of an element, or a prefix of several names. `rest` may be NULL. */
struct stream_name stream_name(enum stream_part part, const uint64_t *numbers, uint32_t count,
                               const struct kv_argument *rest);
/* The name of the entry with this id. */
struct stream_name stream_name_of_id(const struct stream_id *id);

/* These read or write the value of an element as a struct that has only uint64_t fields. A read
 * leaves `value` unchanged if the element is missing. stream_read() takes an element that was found
 * already. */
bool stream_read(const struct kv_argument *from, void *value, size_t size);
bool stream_get(const struct stream *stream, const struct stream_name *name, void *value,
                size_t size);
void stream_set(struct kv *kv, struct stream *stream, const struct stream_name *name,
                const void *value, size_t size);
/* These read or write an element whose value is plain bytes; a missing one is empty. */
struct kv_argument stream_text(const struct stream *stream, const struct stream_name *name);
void stream_set_text(struct kv *kv, struct stream *stream, const struct stream_name *name,
                     const struct kv_argument *text);
/* Stores `stream->head`. That creates the key, even if the stream has no entries. */
void stream_set_head(struct kv *kv, struct stream *stream);
void stream_remove(struct kv *kv, struct stream *stream, const struct stream_name *name);

/* stream_before() is the rank of the first element whose name is at least `name`; stream_up_to()
 * that of the first whose name is greater. */
uint32_t stream_before(const struct stream *stream, const struct stream_name *name);
uint32_t stream_up_to(const struct stream *stream, const struct stream_name *name);
/* stream_before_id() is the rank of the first entry whose id is at least `id`; stream_up_to_id()
 * that of the first with a greater id; stream_first() that of the oldest entry. */
uint32_t stream_before_id(const struct stream *stream, const struct stream_id *id);
uint32_t stream_up_to_id(const struct stream *stream, const struct stream_id *id);
uint32_t stream_first(const struct stream *stream);
uint32_t stream_entries(const struct stream *stream);
struct stream_id stream_id_of(const struct element *entry);
/* The id of the entry at this rank. */
struct stream_id stream_id_at(const struct stream *stream, uint32_t rank);
bool stream_find_entry(const struct stream *stream, const struct stream_id *id,
                       struct element *entry);
/* The highest id that the stream has ever had, or that XSETID has set. */
struct stream_id stream_last(const struct stream *stream);

/* Reads an id from the 16 bytes of an op's argument. */
struct stream_id stream_read_id(const struct kv_argument *argument);
static inline int stream_compare(const struct stream_id *a, const struct stream_id *b)
{
    if (a->ms != b->ms)
        return a->ms < b->ms ? -1 : 1;
    return (a->seq > b->seq) - (a->seq < b->seq);
}

/* The op's time as Unix time in ms, which new ids and PEL entries use. */
uint64_t stream_now(const struct kv *kv, const struct op_context *ctx);

/* "ms-seq", at the end of `text`. Returns the offset at which it begins. */
#define STREAM_ID_TEXT_MAX 41u
uint32_t stream_print_id(const struct stream_id *id, uint8_t text[STREAM_ID_TEXT_MAX]);

void stream_reply_id(const struct op_context *ctx, const struct stream_id *id);

/* The kinds of arguments that stream ops have, for validating them. */
enum stream_argument {
    STREAM_ANY, /* a key, a field or a value */
    STREAM_ID,
    STREAM_ID_OR_NONE,  /* an id, or empty */
    STREAM_NEW_ID,      /* XADD's id: a whole id; its first 8 bytes for "ms-*"; empty for "*" */
    STREAM_READ_ID,     /* XREAD's id: a whole id; 1 byte for "+"; empty for "$" */
    STREAM_GROUP_NAME,  /* the name of a consumer group or a consumer */
    STREAM_TIME_AND_ID, /* for XCLAIM: a time of 8 bytes, then an id */
};
/* Whether the op's arguments are of these kinds. STREAM_ARGUMENTS repeats the last kind for further
 * arguments, and STREAM_ARGUMENTS_EACH repeats the whole list, once for each stream. */
#define STREAM_ARGUMENTS(op, ...) stream_arguments_fit(op, STREAM_KINDS(__VA_ARGS__), false)
#define STREAM_ARGUMENTS_EACH(op, ...) stream_arguments_fit(op, STREAM_KINDS(__VA_ARGS__), true)
#define STREAM_KINDS(...) \
    (const enum stream_argument[]){ __VA_ARGS__ }, \
        sizeof((enum stream_argument[]){ __VA_ARGS__ }) / sizeof(enum stream_argument)
bool stream_arguments_fit(const struct kv_op *op, const enum stream_argument *kinds, size_t count,
                          bool is_cyclic);
