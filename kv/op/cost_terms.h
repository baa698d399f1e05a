/* The cost of an op: what a leader must find room for before it admits the op to the log. All terms
 * but `work` are upper bounds (kv/op/cost.h). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* The memory of one entry in a consumer group's PEL (pending entries list), at most. */
#define KV_PEL_ENTRY_BYTES 96u

/* Ops may share a log entry if their estimated work adds up to no more than this, about 8 ms. None of
 * them is then refused because of the work of the others. */
#define KV_BATCH_WORK (UINT64_C(1) << 23)

struct kv_cost {
    uint64_t memory_bytes; /* by how much the store may grow, even temporarily */
    /* the op's estimated work (kv/op/work.h), by which ops are grouped into entries */
    uint64_t work;
    /* The size of the op's reply. A reply from a long stream may be longer, if writes in flight
     * change which entries it has. If this exceeds kv_limits.reply_max, all other terms may be too
     * low. */
    uint64_t reply_bytes;
    uint64_t pel_entries; /* how many existing stream entries the op may deliver */
    uint64_t page_bytes;  /* by how much the op may enlarge a collection's pages */
    /* the weight (kv/op/cost.h) of the elements that the op may copy or move to another key */
    uint64_t moved_weight;
    /* memory for new PEL entries and consumers; not included in `memory_bytes` */
    uint64_t pel_bytes;
    uint32_t longest; /* the longest value that the op may write; 0: the op moves no element */
    uint32_t element; /* the longest element that the op may add to a collection */
    uint32_t sources; /* how many keys the op copies values from */
    /* The op helps to free memory or to lock a user out, so a full store has a reserve for what it
     * adds. PEL entries may always use that reserve. */
    bool uses_reserve;
    bool takes; /* the op moves values to other keys: RENAME, MOVE, SWAPDB */
};

/* The writes in flight: those that were admitted before an op, and are not applied yet. Each field is
 * the sum or the maximum of the field with the same name in their struct kv_cost. */
struct kv_in_flight {
    uint32_t longest;
    bool takes;
    uint64_t memory_bytes;
    uint64_t pel_entries;
    uint32_t element;
    uint64_t page_bytes, moved_weight;
    bool is_exact; /* the op will find the store as it is now, as in a script's overlay */
};

/* By how much ops that copy from `sources` keys may grow the store because of earlier writes in flight,
 * which bring elements of this total weight to those keys. */
uint64_t kv_cost_of_copies(uint64_t sources, uint64_t weight);
