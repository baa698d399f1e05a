/* Functions that the ops on several types of collections share. The op's descriptor gives the type. */
#pragma once

#include "kv/types/elements_cost.h"

op_write_fn elements_remove;  /* HDEL, SREM, ZREM */
op_read_fn elements_count;    /* HLEN, SCARD, LLEN, ZCARD */
op_read_fn elements_get;      /* HGET, ZSCORE */
op_read_fn elements_get_many; /* HMGET, ZMSCORE */
op_read_fn elements_has;      /* HEXISTS, SISMEMBER */
op_read_fn elements_random;   /* HRANDFIELD, SRANDMEMBER, ZRANDMEMBER */
op_read_fn elements_scan;     /* HSCAN, SSCAN, ZSCAN */

/* HSET and SADD: adds the elements after the op's key, and counts the new ones. With `replaces`,
 * existing elements are overwritten. Returns false if it has replied with an error. */
bool elements_put(struct kv *kv, const struct op_context *ctx, bool replaces, int64_t *added);
/* A random rank below `count`. Advances the generator `random`. */
uint32_t elements_random_rank(uint32_t count, uint64_t *random);

/* Calls `reply` for each element that the op names after its key; with NULL for one that is missing. */
void elements_reply_each(const struct kv *kv, const struct op_context *ctx,
                         void (*reply)(const struct op_context *ctx, const struct element *found));
/* Replies with the value of a field or the score of a member, or with null. */
void element_reply_value(const struct op_context *ctx, const struct element *found);
/* Replies with 1, or with 0 for NULL. */
void element_reply_presence(const struct op_context *ctx, const struct element *found);

static inline void element_reply_name(const struct op_context *ctx, const struct element *element)
{
    op_reply_bytes(ctx, element->name.bytes, element->name.size);
}

/* op_reply_set() sends only the header of a set of `count` members; op_reply_members() sends a
 * whole set. */
void op_reply_set(const struct op_context *ctx, uint32_t count);
void op_reply_members(const struct op_context *ctx, const struct collection *set);

/* The score at the start of an argument: the 8 bytes of a double. */
static inline double op_read_score(const struct kv_argument *argument)
{
    const uint64_t bits = bytes_load(argument->bytes, 8);
    double score;

    memcpy(&score, &bits, sizeof score);
    return score;
}
