/* Records: what a log entry asks of the store. Their bytes do not depend on the protocol of the
 * request, and never change: an old log must mean the same to a new program.
 *
 *     offset size
 *     0      1    type (enum kv_record_type)
 *     1      1    flags: bit 0: a request identity follows the header; others must be 0
 *     2      2    key size
 *     4      4    value size
 *     8      8    ttl in ms, from the entry's log clock; 0: never expires
 *     16     8    compare: the version that the key must have (0: must not exist); CAS only
 *     24     16   request identity, if bit 0 is set: client, sequence
 *     …           key, value
 *
 * Numbers are little-endian. A batch is a sequence of records. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kv/op/op.h"

#define KV_RECORD_HEADER_SIZE 24
#define KV_RECORD_IDENTITY_SIZE 16

enum kv_record_type {
    KV_RECORD_SET = 1,
    KV_RECORD_CAS = 2,
    KV_RECORD_DELETE = 3,
    KV_RECORD_OP = 4, /* any other write: the value is an encoded op, the key is empty */
};

struct kv_record {
    enum kv_record_type type;
    bool has_identity;
    uint64_t client, sequence; /* if has_identity */
    uint64_t ttl_ms;
    uint64_t compare;
    uint16_t key_size;
    uint32_t value_size;
    const uint8_t *key, *value; /* borrowed from the bytes that were decoded */
    const struct kv_op *op;     /* while a KV_RECORD_OP is being encoded: the op; otherwise NULL */
    /* Not encoded: where the store looks for the key; kv_prefetch_records() sets it. */
    uint32_t slot;
    uint64_t key_hash; /* 0: not known yet */
};

/* The record for a write. A plain SET, CAS or DEL gets its short record, which takes fewer bytes.
 * The record borrows `op`. */
struct kv_record kv_record_of(const struct kv_op *op);
/* The type that kv_record_of() would choose. */
enum kv_record_type kv_record_type_of(const struct kv_op *op);
/* The op that a decoded record stands for. */
struct kv_op kv_record_op(const struct kv_record *record);

/* The size of the encoded record. */
size_t kv_record_size(const struct kv_record *record);

/* Writes kv_record_size() bytes, and returns that size. */
size_t kv_record_encode(const struct kv_record *record, uint8_t *bytes);
/* Writes everything before the value, and returns the size of that. */
size_t kv_record_encode_front(const struct kv_record *record, uint8_t *bytes);

/* Reads one record from the start of `bytes`. Returns its size, or 0 if there is no valid record:
 * if it is incomplete, has an unknown type or flag, sets a field that its type must leave 0, has a
 * value longer than KV_VALUE_SIZE_MAX (a KV_RECORD_OP: than KV_OP_SIZE_MAX), or is a KV_RECORD_OP whose value
 * is not a valid op that this program knows (kv/op/op.h). */
size_t kv_record_check(const uint8_t *bytes, size_t size, struct kv_record *record,
                       const struct kv_breath *breath);
static inline size_t kv_record_decode(const uint8_t *bytes, size_t size, struct kv_record *record)
{
    return kv_record_check(bytes, size, record, NULL);
}

/* Applies one record of the current entry. `listener` gets the op's reply; it may be NULL. An op
 * that cannot be done replies with an error, on every node alike. */
void kv_apply(struct kv *kv, const struct kv_record *record, const struct kv_listener *listener);
/* kv_prefetch() for the first key of each record. It stores the key's slot and hash in the record,
 * so that kv_apply() need not compute them again. */
void kv_prefetch_records(const struct kv *kv, struct kv_record *records, uint32_t count);
