/* The bounds on what one entry computes, and on what one request is answered.
 *
 * Most calls take time in proportion to their own bytes, which the log limits. Others depend on what
 * their keys hold: a few bytes can ask for the union of a large set with itself, a million times.
 * Only the state in which such a call is carried out tells how much work it is. So it asks here,
 * before it changes anything:
 *
 *     if (!work_take(kv, job, count * WORK_MEMBER))
 *         return;                                       it has answered KV_TOO_MUCH
 *
 * The changes of one entry share KV_WORK_MAX. Whether one is refused is part of what the log means.
 * So its work is computed from counts and sizes of elements, never from pages or other memory, in
 * which nodes differ; and the prices below never change. They are about nanoseconds.
 *
 * What is removed was added before, so removing mostly needs no price. But COPY adds a collection
 * at once: it pays as if it walked it.
 *
 * Reads change nothing, and only the node that answers them carries them out. So they have their own
 * KV_WORK_MAX: each one, or together those in the transactions of one entry. Their answers are
 * limited by that node's setting (struct kv_limits). */
#pragma once

#include "kv/op/context.h"

#define WORK_ELEMENT 8u   /* to pass an element in a walk */
#define WORK_LOOK 256u    /* to look for a key, or for a member in a set */
#define WORK_MEMBER 512u  /* to put a member into a new set, besides WORK_BYTE for each byte */
#define WORK_BYTE 4u      /* to copy, hash and store a byte */
#define WORK_CHANGE 2048u /* to change an element somewhere in a large collection */
/* So little is never refused: the size of an entry bounds it. */
#define WORK_SHORT 4096u

/* How much work the call may do. */
uint64_t work_left(const struct kv *kv, const struct op_context *ctx);
/* Counts work that is done. */
void work_count(const struct kv *kv, const struct op_context *ctx, uint64_t work);
/* Counts work that is to be done; or, if that is more than is left, answers with an error. */
bool work_take(const struct kv *kv, const struct op_context *ctx, uint64_t work);
/* Answers with KV_TOO_MUCH. */
void work_refuse(const struct op_context *ctx, enum kv_bound bound);

/* The product, or so much that any bound refuses it and that a sum of 2^26 such does not overflow. */
static inline uint64_t work_times(uint64_t count, uint64_t price)
{
    uint64_t work;

    return __builtin_mul_overflow(count, price, &work) || work > 8 * KV_WORK_MAX ? 8 * KV_WORK_MAX
                                                                                 : work;
}

/* The work to make a set of so many members and bytes. */
static inline uint64_t work_to_build(uint64_t count, uint64_t bytes)
{
    return work_times(count, WORK_MEMBER) + work_times(bytes, WORK_BYTE);
}

/* The work to look for all members of one set in `others` sets. */
static inline uint64_t work_to_look(uint64_t count, uint64_t bytes, uint64_t others)
{
    return work_times(count * WORK_LOOK + bytes, others);
}

/* The work to walk a collection. */
static inline uint64_t work_to_walk(uint64_t count, uint64_t bytes)
{
    return count * WORK_ELEMENT + bytes / 4;
}

/* -- Answers ----------------------------------------------------------------------------------- */

/* For a call that is made of others, or may tell the same many times: returns a listener that passes
 * all on to `listener`, and counts it until reply_count_end(). */
struct kv_listener reply_count_begin(struct store *store, const struct kv_listener *listener);
void reply_count_end(struct store *store);

static inline bool reply_is_counted(const struct store *store)
{
    return store->counted != NULL;
}

/* How many bytes the answer may still have. */
static inline uint64_t reply_room(const struct store *store)
{
    return store->told < store->limits.reply_max ? store->limits.reply_max - store->told : 0;
}

/* Whether the answer has room for `size` more bytes. If not, answers with an error. */
bool reply_fits(const struct store *store, const struct op_context *ctx, uint64_t size);
/* What a piece of an answer takes at least, besides its bytes. */
#define REPLY_ELEMENT_BYTES 16u
