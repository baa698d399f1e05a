/* Helpers for the costs of ops on collections (kv/op/cost.h). */
#pragma once

#include "kv/op/cost.h"

/* What an element of a hash or sorted set takes in a reply besides its bytes: the headers of a pair,
 * of a name and of a value. */
#define COST_ELEMENT_REPLY_BYTES (3 * OP_REPLY_BYTES)
/* If a bound on the reply that needs no look-up is at most this, it is good enough. */
#define COST_SMALL_REPLY 1024u
#define OP_SCORE_BYTES 9u /* the size of a score in a packed element */
/* The memory that SUNION and the like need for each key that they read. */
#define OP_SOURCE_BYTES 32u

/* The size of a collection in the store now, without the writes in flight. */
struct measured {
    uint64_t count, bytes;
    uint64_t reply_bytes; /* the size of a reply with all its elements */
    uint64_t longest;     /* an upper bound on the size of any element */
};
/* Opens a key's collection. A key of another type counts as empty. */
void cost_open(const struct estimate *estimate, const struct kv_argument *key,
               struct opened *opened);
struct measured cost_measure_opened(const struct opened *opened);
struct measured cost_measure(const struct estimate *estimate, const struct kv_argument *key);

/* Whether each element keeps its rank until the op is executed: no write in flight can move one. */
bool cost_ranks_stay(const struct estimate *estimate);
/* The bytes of the elements in a range of ranks, and the size of a reply with them. */
uint64_t cost_bytes_at(const struct opened *opened, struct range range);
uint64_t cost_reply_at(const struct opened *opened, struct range range);
/* Upper bounds on the bytes of any `count` different elements of a collection, and on the size of a
 * reply with them, after the writes in flight. */
uint64_t cost_bytes_of_any(const struct estimate *estimate, const struct measured *now,
                           uint64_t count);
uint64_t cost_reply_of_any(const struct estimate *estimate, const struct measured *now,
                           uint64_t count);
/* The longest element that any collection may have when the op is executed. */
uint64_t cost_longest_element(const struct estimate *estimate);
/* What the writes in flight may add to a reply with all elements of a key. */
uint64_t cost_reply_unknown(const struct estimate *estimate);
/* How many elements can lie between the ranks in the op's two numbers, in a collection of up to `count`. */
uint64_t cost_range_max(const struct kv_op *op, uint64_t count);

/* Counts that the op adds its arguments to the collection of its first key, and so changes at most
 * `changed` elements. */
void cost_puts(const struct estimate *estimate, uint64_t changed);
/* Counts that the op stores a new set or sorted set of up to these members, from `sources` keys. */
void cost_builds(const struct estimate *estimate, const struct measured *members, uint32_t sources);
/* Counts that the op pops its COUNT of elements from the first key. Returns how many, at most. */
enum cost_pick { COST_ANYWHERE, COST_FIRST, COST_LAST };
uint64_t cost_pops(const struct estimate *estimate, enum cost_pick pick);
/* Counts that the op pops from one of its keys, at the cost that `pop` gives for a single key. */
void cost_pops_any(const struct estimate *estimate, op_cost_fn *pop);

/* Ready-made values for a descriptor's `cost`. Each is for an op that: */
op_cost_fn cost_put;           /* adds or replaces the elements that the op names */
op_cost_fn cost_remove;        /* removes elements, and replies with a number */
op_cost_fn cost_move_member;   /* moves the element that the op names to another key */
op_cost_fn cost_all;           /* replies with all elements */
op_cost_fn cost_some;          /* replies with COUNT random elements */
op_cost_fn cost_scan_elements; /* scans elements: HSCAN, SSCAN, ZSCAN */
/* The `quick_reply_bound` of a read that replies with elements of its first key. */
uint64_t cost_quick_reply_of_all(const struct kv *kv, const struct op_context *ctx);
