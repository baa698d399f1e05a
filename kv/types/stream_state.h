/* What calls on streams share (stream.c, stream_group.c): the stream of a key, opened to be read or
 * changed, and its elements by their names (kv/collection/stream_layout.h). */
#pragma once

#include "kv/collection/stream_layout.h"
#include "kv/op/cost.h"

/* These structs are the values of elements, as stream_get() and stream_set() have them. */
struct stream_id {
    uint64_t ms, seq;
};
struct stream_head {
    struct stream_id last;    /* the last id that was given, unless its entry is still there */
    uint64_t removed;         /* entries that have gone */
    struct stream_id deleted; /* the highest id that was deleted; trimming does not count */
    uint64_t named;           /* groups and consumers so far */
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

/* An empty stream if there is no key. To change it: the functions below, and then
 * op_end_change(). */
void stream_open(const struct kv *kv, const struct op_context *ctx, const struct kv_argument *key,
                 struct stream *stream);
static inline bool stream_exists(const struct stream *stream)
{
    return stream->opened.found.item.version != 0;
}

/* The name of an element, or the front of several; `rest` may be NULL. */
struct stream_name stream_name(enum stream_part part, const uint64_t *numbers, uint32_t count,
                               const struct kv_argument *rest);
struct stream_name stream_name_of_id(const struct stream_id *id); /* of an entry */

/* `value` is a struct of nothing but uint64_t, which stays as it is if there is no such element.
 * stream_read() reads the value of one that was found. */
bool stream_read(const struct kv_argument *from, void *value, size_t size);
bool stream_get(const struct stream *stream, const struct stream_name *name, void *value,
                size_t size);
void stream_set(struct kv *kv, struct stream *stream, const struct stream_name *name,
                const void *value, size_t size);
/* The same for elements with a text. */
struct kv_argument stream_text(const struct stream *stream, const struct stream_name *name);
void stream_set_text(struct kv *kv, struct stream *stream, const struct stream_name *name,
                     const struct kv_argument *text);
void stream_set_head(struct kv *kv, struct stream *stream); /* makes it a key even if it is empty */
void stream_remove(struct kv *kv, struct stream *stream, const struct stream_name *name);

/* The number of elements before this name: those from `name` on have places from there on; and up
 * to it: those after `name`. */
uint32_t stream_before(const struct stream *stream, const struct stream_name *name);
uint32_t stream_up_to(const struct stream *stream, const struct stream_name *name);
/* The same for the entries from this id on, or after it; and for the first entry. */
uint32_t stream_before_id(const struct stream *stream, const struct stream_id *id);
uint32_t stream_up_to_id(const struct stream *stream, const struct stream_id *id);
uint32_t stream_first(const struct stream *stream);
uint32_t stream_entries(const struct stream *stream);
struct stream_id stream_id_of(const struct element *entry);
/* The id of the entry at this place. */
struct stream_id stream_id_at(const struct stream *stream, uint32_t place);
bool stream_find_entry(const struct stream *stream, const struct stream_id *id,
                       struct element *entry);
/* The last id that was given. */
struct stream_id stream_last(const struct stream *stream);

/* Ids in calls take 16 bytes. */
struct stream_id stream_read_id(const struct kv_argument *argument);
static inline int stream_compare(const struct stream_id *a, const struct stream_id *b)
{
    if (a->ms != b->ms)
        return a->ms < b->ms ? -1 : 1;
    return (a->seq > b->seq) - (a->seq < b->seq);
}

/* Unix time. */
uint64_t stream_now(const struct kv *kv, const struct op_context *ctx);

/* "ms-seq", at the end of `text`. Returns the offset at which it begins. */
#define STREAM_ID_TEXT_MAX 41u
uint32_t stream_print_id(const struct stream_id *id, uint8_t text[STREAM_ID_TEXT_MAX]);

void stream_reply_id(const struct op_context *ctx, const struct stream_id *id);

/* What an argument of an op on streams may be. */
enum stream_argument {
    STREAM_ANY,         /* a key, a field or a value */
    STREAM_ID,
    STREAM_ID_OR_NONE,  /* may be empty */
    STREAM_NEW_ID,      /* of XADD: an id; its first 8 bytes for "ms-*"; empty for "*" */
    STREAM_READ_ID,     /* of XREAD: an id; 1 byte for "+"; empty for "$" */
    STREAM_GROUP_NAME,  /* of a consumer group or a consumer */
    STREAM_TIME_AND_ID, /* of XCLAIM: 8 bytes, then an id */
};
/* Whether the op's arguments are of these kinds. STREAM_ARGUMENTS repeats the last kind for further
 * arguments, and STREAM_ARGUMENTS_EACH repeats the whole list, once for each stream. */
#define STREAM_ARGUMENTS(op, ...) stream_arguments_fit(op, STREAM_KINDS(__VA_ARGS__), false)
#define STREAM_ARGUMENTS_EACH(op, ...) stream_arguments_fit(op, STREAM_KINDS(__VA_ARGS__), true)
#define STREAM_KINDS(...) (const enum stream_argument[]){ __VA_ARGS__ }, sizeof((enum stream_argument[]){ __VA_ARGS__ }) / sizeof(enum stream_argument)
bool stream_arguments_fit(const struct kv_op *op, const enum stream_argument *kinds, size_t count, bool is_cyclic);
