/* A call as the naive twin sees it, and how it answers: for the files that carry calls out
 * (kv_twin_op.c, kv_twin_elements.c for hashes and sets, kv_twin_lists.c, kv_twin_scores.c for
 * sorted sets, kv_twin_samples.c, kv_twin_streams.c, and kv_twin_groups.c for those of streams). */
#pragma once

#include <string.h>

#include "tests/unit/kv_twin_op.h"

static inline void say(struct heard *heard, enum kv_reply_type type)
{
    heard_tell(heard, &(struct kv_reply){ .type = type });
}

static inline void say_number(struct heard *heard, int64_t number)
{
    heard_tell(heard, &(struct kv_reply){ .type = KV_REPLY_NUMBER, .number = number });
}

static inline void say_array(struct heard *heard, uint32_t count)
{
    heard_tell(heard, &(struct kv_reply){ .type = KV_REPLY_ARRAY, .number = count });
}

static inline void say_error(struct heard *heard, enum kv_error error)
{
    heard_tell(heard, &(struct kv_reply){ .type = KV_REPLY_ERROR, .error = error });
}

static inline void say_bytes(struct heard *heard, enum kv_reply_type type, const void *bytes,
                             size_t size)
{
    heard_tell(heard, &(struct kv_reply){
                          .type = type, .bytes = (const uint8_t *)bytes, .size = (uint32_t)size });
}

static inline void say_word(struct heard *heard, enum kv_reply_type type, const char *word)
{
    say_bytes(heard, type, word, strlen(word));
}

static inline void say_value(struct heard *heard, const struct twin_item *item)
{
    if (item == NULL || item->type != KV_TYPE_STRING)
        say(heard, KV_REPLY_NULL);
    else
        say_bytes(heard, KV_REPLY_BYTES, item->value, item->value_size);
}

#define ARGUMENTS_MAX 32

struct seen {
    struct twin *twin;
    const struct kv_op *op;
    struct heard *heard;
    struct kv_argument arguments[ARGUMENTS_MAX];
    int key; /* the first argument */
    const struct twin_item *item;
    const uint8_t *value; /* of it, or "" */
    int64_t size;
};

static inline bool has(const struct seen *seen, uint32_t option)
{
    return (seen->op->options & option) != 0;
}

static inline int key_at(const struct seen *seen, uint32_t i)
{
    return twin_key_number(seen->twin, seen->arguments[i].bytes, seen->arguments[i].size);
}

/* When the call says that a key dies, in the log clock; 0: never. Returns false if it has answered that
 * this is not in the future, or too late. */
bool twin_expires_later(const struct seen *seen, uint64_t *expires_ms);
/* Of a member of a sorted set. */
double twin_score_of(const struct twin_element *element);
void twin_say_score(const struct seen *seen, double score);

/* These return false if the call is not about hashes or sets, lists, sorted sets, streams; and
 * twin_call_samples(), if it does not look at some of their elements. */
bool twin_call_elements(struct seen *seen);
bool twin_call_lists(struct seen *seen);
bool twin_call_scores(struct seen *seen);
bool twin_call_streams(struct seen *seen);
bool twin_call_samples(struct seen *seen);
bool twin_call_groups(struct seen *seen); /* after that */
