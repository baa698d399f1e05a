/* The options and limits of SCAN and KEYS, which HSCAN, SSCAN, ZSCAN and overlays share. */
#pragma once

#include "kv/op/descriptor.h"

/* The log contains these bits, so they never change. */
#define SCAN_NO_TYPE 0x1000u /* TYPE names a type that no key has */
#define SCAN_TYPE(type) ((uint16_t)((1u + (type)) << 9))
#define SCAN_ANY_TYPE 0x0e00u /* all bits that SCAN_TYPE() uses */

/* One SCAN reads at most this many keys or buckets, and all keys of the last bucket. */
#define SCAN_KEYS_MAX 1024
#define SCAN_BUCKETS_MAX 4096
#define SCAN_BUCKET_KEYS_MAX 64 /* no bucket has more keys, since a secret hash distributes them */
/* SCAN also ends when the keys that it has found have this many bytes. */
#define SCAN_BYTES_MAX 65536
/* The most steps that patterns may take (kv/base/glob.h) in one SCAN, and for one key of KEYS:
 * about 1 ms and 16 ms. */
#define SCAN_STEPS_MAX (UINT64_C(1) << 20)
#define FIND_STEPS_MAX (UINT64_C(1) << 24)

/* Counts the work of a scan that has visited so many keys or elements, with so many steps of patterns. */
void op_count_search(const struct kv *kv, const struct op_context *ctx, uint64_t visited,
                     uint64_t steps);

/* Whether the user's ACL lets SCAN or KEYS show the key: it matches one of the op's patterns after
 * the first, or there are none. */
bool op_may_show(const struct kv_op *op, const uint8_t *key, uint32_t key_size, uint64_t *steps);

/* Whether the TYPE option of a SCAN accepts values of this type. */
static inline bool op_scans_type(const struct kv_op *op, enum kv_type type)
{
    const uint32_t wanted = op->options & (SCAN_ANY_TYPE | SCAN_NO_TYPE);

    return wanted == 0 || wanted == SCAN_TYPE(type);
}
