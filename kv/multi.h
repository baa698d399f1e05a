/* Transactions: one op that contains others, and executes them if each watched key still has the
 * expected version. EXEC is such an op, and so are the writes of a script. */
#pragma once

#include "kv/op/op.h"

/* The options of KV_OP_LITERAL. Without one, its reply is a bulk string. */
#define LITERAL_STATUS 0x2000u /* a simple string, such as PONG */
#define LITERAL_ERROR 0x4000u

/* Writes the argument that follows a watched key, and returns its size: 8 bytes with the expected
 * version (0: the key must be missing), and a ninth with the key's database unless that is 0. */
#define KV_WATCHED_SIZE_MAX 9
uint32_t kv_watched_encode(uint32_t database, uint64_t version, uint8_t *bytes);
/* The number of arguments of a valid op, with those of the ops within it if it is a transaction. */
uint32_t kv_op_argument_count(const struct kv_op *op);

/* If the op is a transaction, records in its `contents` what kv_op_is_write() and kv_op_copies()
 * return. They then need not walk it again, which takes long for millions of ops. */
enum { MULTI_IS_NOTED = 1, MULTI_HAS_WRITE = 2, MULTI_HAS_COPY = 4 };
void kv_op_note_contents(struct kv_op *op, const struct kv_breath *breath);

/* A script's record is a transaction that may end with a LITERAL, whose text is the script's reply.
 * Whether `op` is a transaction and its argument `last` is a LITERAL. If so, sets `text`. */
bool kv_multi_ends_with_literal(const struct kv_op *op, const struct kv_argument *last,
                                struct kv_argument *text);
/* Whether the op is a transaction of one LITERAL and nothing else. */
bool kv_multi_is_only_literal(const struct kv_op *op);

/* For dispatch.c: these check each op within a transaction. */
bool multi_is_valid(const struct kv_op *op, const struct kv_breath *breath);
bool multi_has(const struct kv_op *op, bool (*is_wanted)(const struct kv_op *inner),
               const struct kv_breath *breath);
uint64_t multi_fixed_work(const struct kv_op *op, const struct kv_breath *breath);
bool multi_hits_expired_key(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms);
