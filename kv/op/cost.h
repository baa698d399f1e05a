/* Helpers for the cost functions of ops. A cost (kv/op/cost_terms.h) is computed from the sizes of the
 * keys that an op names, before the op enters the log. Its work is only estimated here: that is bounded
 * when the op runs (kv/op/work.h).
 *
 * The bounds also hold for a sequence of ops in flight, although each is computed from the store as it
 * is now. The store never grows by more than the sum of their bounds: an appended byte is counted by
 * the op that appends it, and a value of n bytes by the first op that makes it that long.
 *
 * Ops in flight may also bring elements to a key: by RENAME, COPY, SUNIONSTORE and the like. Each such
 * element is now in a key that one of them names, or is added by one. So a key will hold no more than
 * it has now, plus the weights that those ops move and add. The weight of an element is its bytes plus
 * OP_WEIGHT_BYTES. Such a bound may be far too high, so it is a reason to wait for the ops in flight,
 * and never a reason to refuse an op. */
#pragma once

#include "kv/op/opened.h"

/* The input and the output of a cost function. `key` and `second` are the op's first two arguments. */
struct estimate {
    const struct kv *kv;
    const struct kv_op *op;
    const struct kv_op_def *def;
    struct kv_in_flight in_flight;
    struct kv_cost *cost;
    struct kv_argument key, second;
};

/* What one element of a reply takes besides its bytes, in any protocol. */
#define OP_REPLY_BYTES 32u
#define OP_WEIGHT_BYTES 16u
/* The memory of a key besides its name and value: header, links, and slot in the expiry heap. */
#define COST_ITEM_BYTES 96u
/* The pages of a collection take less than this times its elements: a sorted set has each one twice. */
#define COST_PAGES_FACTOR 4u
/* While no value in the store is longer than this, a cost assumes it, and saves the look-up. */
#define COST_SMALL_VALUE 256u

static inline uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static inline uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* A context without a listener, for the functions that a cost shares with the op itself. */
static inline struct op_context cost_context(const struct estimate *estimate)
{
    return (struct op_context){ .op = estimate->op, .def = estimate->def };
}

/* How many bytes the writes in flight may add to any one key. */
static inline uint64_t cost_unknown(const struct estimate *estimate)
{
    return estimate->in_flight.memory_bytes + estimate->in_flight.moved_weight;
}

/* Whether a reply with `more` bytes than counted so far would be refused. If so, counting can stop. */
static inline bool cost_is_too_long(const struct estimate *estimate, uint64_t more)
{
    return estimate->cost->reply_bytes + more > estimate->kv->store->limits.reply_max;
}

/* Counts that the op may write a value of `size` bytes. */
static inline void cost_writes_value(const struct estimate *estimate, uint64_t size)
{
    estimate->cost->longest = (uint32_t)larger(estimate->cost->longest, size);
}

/* Counts that the op may add an element of `size` bytes to a collection. */
static inline void cost_adds_element(const struct estimate *estimate, uint64_t size)
{
    estimate->cost->element = (uint32_t)larger(estimate->cost->element, size);
}

/* Counts an element of the reply with `size` bytes. */
static inline void cost_replies(const struct estimate *estimate, uint64_t size)
{
    estimate->cost->reply_bytes += size + OP_REPLY_BYTES;
}

/* The greatest length that a key's value can have when the op is executed. */
uint64_t cost_value_size(const struct estimate *estimate, const struct kv_argument *key);
/* Counts that the op rewrites the string of its first key: up to `added` bytes longer, and at least
 * `size` bytes long. */
void cost_rewrites(const struct estimate *estimate, uint64_t added, uint64_t size);
/* Counts that the op extends the string of its first key to `size` bytes, if it is shorter. */
void cost_extends(const struct estimate *estimate, uint64_t size);
/* Counts that the op copies the values of `count` keys. Returns by how much that may grow the store
 * beyond what those keys hold now. */
uint64_t cost_copies(const struct estimate *estimate, uint32_t count);
/* The weight of a key's elements, at most; 0 for a string. */
uint64_t cost_weight(const struct kv_item *item);
/* The weight of packed elements that take `bytes` bytes, at most. */
uint64_t cost_weight_of_bytes(uint64_t bytes);

/* Ready-made values for a descriptor's `cost`, for ops that take no memory. */
op_cost_fn cost_small;          /* the reply is a number, a word, or the op's own argument */
op_cost_fn cost_numbers;        /* the reply has a number for each argument */
op_cost_fn cost_replies_values; /* each argument is a key, and the reply has its string */
