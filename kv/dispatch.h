/* Finds the descriptor of an op, and by that checks the op, estimates its cost, and executes it. */
#pragma once

#include "kv/op/descriptor.h"

/* A dense number for each opcode, for tables: 1 to KV_OPCODE_INDEXES - 1, reads in the upper half; 0 for
 * an unknown opcode. */
#define KV_OPCODE_INDEXES 192
uint8_t kv_opcode_index(uint32_t opcode);
/* The name of the op with this kv_opcode_index(); may be NULL. */
const char *kv_opcode_name(uint8_t index);
/* The descriptor of an opcode. Never NULL: all fields are 0 for an unknown opcode. */
const struct kv_op_def *kv_op_def(uint32_t opcode);

/* The first feature level whose nodes know the opcode (server/entry.h); 0: an unknown opcode. */
static inline uint32_t kv_opcode_level(uint32_t opcode)
{
    return kv_op_def(opcode)->since_level;
}

/* Whether the op's descriptor has one of these flags. */
static inline bool kv_op_has_flag(const struct kv_op *op, uint32_t flags)
{
    return (kv_op_def(op->opcode)->flags & flags) != 0;
}

/* Whether this program knows the opcode, and the op's arguments, numbers and options are valid for it.
 * The ops within a transaction are checked too. */
bool kv_op_check(const struct kv_op *op, const struct kv_breath *breath);
static inline bool kv_op_is_valid(const struct kv_op *op)
{
    return kv_op_check(op, NULL);
}
/* Reads an encoded op. Returns false if the bytes are not a valid op. */
bool kv_op_decode(const uint8_t *bytes, size_t size, struct kv_op *op);

/* -- Facts about a valid op -------------------------------------------------------------------- */

/* Whether argument `i` is a key; and the database of that key. */
bool kv_op_has_key_at(const struct kv_op *op, uint32_t i);
uint32_t op_key_database(const struct kv_op *op, uint32_t i);
/* The first key of an encoded op, for kv_prefetch(); empty if the op names no key. */
struct kv_key kv_op_key(const uint8_t *bytes);
/* Whether the op, or one within a transaction, can change the store. */
bool kv_op_is_write(const struct kv_op *op);
/* Whether the op, or one within a transaction, copies stored values (OP_COPIES). */
bool kv_op_copies(const struct kv_op *op);
/* Whether the op names a key that expires by `clock_ms`, and only exists because the last applied
 * clock is older. */
bool kv_op_hits_expired_key(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms);

/* How many keys a client that blocks on the op waits for; 0 if none can block on it. */
uint32_t kv_op_blocking_keys(const struct kv_op *op);
/* Whether the op takes an element that clients may wait for, and gives it to another key: BLMOVE. */
bool kv_op_moves_element(const struct kv_op *op);

/* An op's fixed work: the time, in about nanoseconds, that can be estimated from its arguments
 * without the store (kv/op/work.h). The op need not be valid; one with an unknown opcode, such as a
 * script, is charged for each argument. */
uint64_t kv_op_fixed_work(const struct kv_op *op, const struct kv_breath *breath);
/* An op smaller than this many bytes has at most KV_WORK_MAX / 4 of fixed work (kv/op/work.h). */
#define KV_OP_HUGE_SIZE (1u << 20)
/* A transaction with very much fixed work leaves its entry a smaller budget for data-dependent work
 * (kv/op/work.h). Returns the reduction, which leaves at least a quarter of the budget. */
static inline uint64_t kv_work_excess(uint64_t fixed_work)
{
    return fixed_work > KV_WORK_MAX / 4 ? fixed_work - KV_WORK_MAX / 4 : 0;
}

/* The op's cost if it is applied after the writes `in_flight`, which may be NULL. */
void kv_op_cost(const struct kv *kv, const struct kv_op *op, const struct kv_in_flight *in_flight,
                struct kv_cost *cost);
/* Adds the cost of an op to the sum of those before it in the same entry. */
void kv_cost_add(struct kv_cost *sum, const struct kv_op *op, const struct kv_cost *cost);

/* -- Executing --------------------------------------------------------------------------------- */

/* Executes an op when its log entry is applied. `listener` gets the reply; it may be NULL. */
void kv_op_apply(struct kv *kv, const struct kv_op *op, const struct kv_listener *listener);
/* Executes an op that changes nothing. `clock_ms` is the current log clock, from which the remaining
 * time of a key is computed. Whether a key has expired depends only on the last applied clock. */
void kv_ask(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms,
            const struct kv_listener *listener);
