/* The bounds on what one entry computes, and on the size of a reply. Work is counted in about nanoseconds.
 *
 * The *fixed work* of a request follows from its bytes alone: each command has a price in its descriptor,
 * for itself or for each key or element that it names (kv_op_fixed_work()). A request with more than
 * KV_WORK_MAX of it is refused as a whole, before it enters the log.
 *
 * Other work *depends on the data*: a few bytes can ask for the union of a large set with itself, a
 * million times. Only the store in which such an op is executed shows how much that is. So the op asks
 * here, before it changes anything:
 *
 *     if (!work_take(kv, ctx, count * WORK_MEMBER))
 *         return;                                       it has replied with KV_TOO_MUCH
 *
 * The writes of one entry share KV_WORK_MAX of that, less the kv_work_excess() of a huge transaction.
 * Whether a write is refused is part of what the log means. So its work is computed from counts and
 * sizes of elements, never from pages or other memory, in which nodes differ; and no price ever changes.
 *
 * DEL, LTRIM and XTRIM drop whole pages, which are freed later, so they need not ask. COPY shares pages,
 * but pays for a walk: what it has copied may be removed one by one.
 *
 * Only the node that replies executes a read. So each read has a KV_WORK_MAX of its own, and those in
 * the transactions of one entry share KV_ENTRY_READ_WORK_MAX. Replies are limited by that node's setting
 * (struct kv_limits).
 *
 * By these prices, an entry takes about 26 s at most; on awkward data, it takes up to twice its price.
 * tests/bench/kv_work_bench.c compares prices with times. */
#pragma once

#include "kv/op/context.h"

#define WORK_ELEMENT 8u /* the price of visiting one element of a collection */
#define WORK_LOOK 256u  /* the price of looking up a key, or a member of a set */
/* the price of adding a member to a new set, besides WORK_BYTE for each byte */
#define WORK_MEMBER 512u
#define WORK_BYTE 4u   /* the price of copying, hashing and storing one byte */
#define WORK_KEY 1024u /* the price of reading or writing a short string among millions of keys */
#define WORK_CHANGE 2048u /* the price of changing one element of a large collection */
/* An op that asks for no more data-dependent work than this is never refused. The bound on a
 * request's fixed work already limits the number of such ops. */
#define WORK_SHORT 4096u

/* How much of the budget for data-dependent work is left for this op, in about nanoseconds. */
uint64_t work_left(const struct kv *kv, const struct op_context *ctx);
/* Charges work that was already done to the budget of the current log entry, or of the current
 * read-only transaction. */
void work_count(const struct kv *kv, const struct op_context *ctx, uint64_t work);
/* Reserves work that the op is about to do. If too little is left, replies with an error and
 * returns false. */
bool work_take(const struct kv *kv, const struct op_context *ctx, uint64_t work);
/* Refuses the op with the error KV_TOO_MUCH. `bound` says which limit it would exceed. */
void work_refuse(const struct op_context *ctx, enum kv_bound bound);

/* `count` times `price`, capped at a value that every limit refuses and that can be added up 2^26
 * times without overflow. */
static inline uint64_t work_times(uint64_t count, uint64_t price)
{
    uint64_t work;

    return __builtin_mul_overflow(count, price, &work) || work > 8 * KV_WORK_MAX ? 8 * KV_WORK_MAX
                                                                                 : work;
}

/* The work, in about nanoseconds, to build a set of `count` members with `bytes` bytes in all. */
static inline uint64_t work_to_build(uint64_t count, uint64_t bytes)
{
    return work_times(count, WORK_MEMBER) + work_times(bytes, WORK_BYTE);
}

/* The work to look for all members of one set in `others` sets. */
static inline uint64_t work_to_look(uint64_t count, uint64_t bytes, uint64_t others)
{
    return work_times(count * WORK_LOOK + bytes, others);
}

/* The work, in about nanoseconds, to visit all elements of a collection of this size. */
static inline uint64_t work_to_walk(uint64_t count, uint64_t bytes)
{
    return count * WORK_ELEMENT + bytes / 4;
}

/* The work to remove `count` members from the name index of a large sorted set, after they were
 * removed by rank or score. A few are removed one by one. For more, the index is cleaned later, or
 * rebuilt if few members are left. */
static inline uint64_t work_to_unindex(uint64_t count)
{
    return (count < 128 ? count : 128) * WORK_CHANGE;
}

/* -- Replies ----------------------------------------------------------------------------------- */

/* Starts to measure the reply to a transaction, or to a write that may repeat stored data many
 * times. Returns a listener that counts bytes and passes everything on to `listener`, until
 * reply_count_end(). */
struct kv_listener reply_count_begin(struct store *store, const struct kv_listener *listener);
void reply_count_end(struct store *store);

static inline bool reply_is_counted(const struct store *store)
{
    return store->counted != NULL;
}

/* How many more bytes the current reply may have before it exceeds the limit on a reply's size. */
static inline uint64_t reply_room(const struct store *store)
{
    return store->reply_bytes < store->limits.reply_max
               ? store->limits.reply_max - store->reply_bytes
               : 0;
}

/* Whether the reply has room for `size` more bytes. If not, replies with an error. */
bool reply_fits(const struct store *store, const struct op_context *ctx, uint64_t size);
/* The least overhead, in bytes, that each element adds to the size of a reply. */
#define REPLY_ELEMENT_BYTES 16u
