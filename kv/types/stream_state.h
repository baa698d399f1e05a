/* What calls on streams share (stream.c, stream_group.c): the stream of a key, opened to be read or
 * changed, and its elements by their names (kv/collection/stream_layout.h). */
#pragma once

#include "kv/collection/stream_layout.h"
#include "kv/op/context.h"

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
/* For costs: the size of the elements at these places. */
uint64_t stream_bytes(const struct stream *stream, struct range range);
/* An answer has so many bytes, or these entries: as the store is now. Writes under way may add
 * entries, which is counted. They may also move the range: in a long stream, the entries that are
 * told instead count as if they were as long as these. */
void stream_tells(const struct estimate *estimate, uint64_t told);
void stream_tells_entries(const struct estimate *estimate, const struct stream *stream,
                          struct range wanted);

/* The entries that an XRANGE names. */
struct range op_entries(const struct op_context *ctx, const struct stream *stream);
/* The first 7 pairs of XINFO STREAM. */
struct stream_summary {
    uint64_t count, added; /* entries; all that there ever were */
    struct stream_id first, last, deleted;
};
void stream_reply_summary(const struct op_context *ctx, const struct stream_summary *summary);
/* Array of the entries at these places. */
void stream_reply_entries(const struct op_context *ctx, const struct stream *stream,
                          struct range range);

/* -- stream_field_names.c ---------------------------------------------------------------------------- */

/* The names that the last entry shares with others. Begin with all 0, also after each change. */
struct stream_names {
    uint64_t set;
    struct kv_argument strings;
};
void stream_reply_entry(const struct op_context *ctx, const struct stream *stream,
                        struct stream_names *names, const struct element *entry);
/* For costs: the size of an answer with this entry. */
uint64_t stream_told(const struct stream *stream, struct stream_names *names,
                     const struct element *entry);
/* The value of a new entry with these fields: either as they are, or written to `bytes`, at most 2
 * more than they have. May add to the stream. */
struct kv_argument stream_share_names(struct kv *kv, struct stream *stream,
                                      const struct kv_argument *packed, uint8_t *bytes);

/* -- stream_changes.c: the last changes, read as a stream (kv/store/change_feed.h) -------------------------- */

/* How many changes XREAD wants after this id; CHANGES_MISSING: some are in the window no more. Then
 * changes_reply_missing() answers. changes_reply_news() tells an array of them. */
#define CHANGES_MISSING UINT32_MAX
uint32_t changes_count_news(const struct kv *kv, const struct op_context *ctx,
                            const struct kv_argument *after);
void changes_reply_news(const struct kv *kv, const struct op_context *ctx,
                        const struct kv_argument *after);
void changes_reply_missing(const struct kv *kv, const struct op_context *ctx);
struct stream_id changes_last(const struct kv *kv);
void changes_reply_info(const struct kv *kv, const struct op_context *ctx);
/* For costs: the size of an answer with them. */
uint64_t changes_told(const struct estimate *estimate, const struct kv_argument *after);
