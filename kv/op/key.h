/* How ops look up, write and remove keys. Each write gives the key a new version, and sends the op's
 * keyspace notification. */
#pragma once

#include "kv/op/events.h"
#include "kv/op/work.h"

/* The result of a look-up. Valid until the next write. */
struct found {
    struct key_position position; /* set even if the key does not exist */
    struct kv_item item;          /* version 0 and no value if the key does not exist */
};
bool op_find(const struct kv *kv, const struct kv_argument *key, struct found *found);
/* op_find() for a key whose slot and hash may be known. */
bool op_find_key(const struct kv *kv, const struct kv_key *key, struct found *found);
/* op_find() for the op's first key. It reuses the key's hash, or the look-up that the WRONGTYPE
 * check has made. */
bool op_find_first(const struct kv *kv, const struct op_context *ctx, struct found *found);
/* Locates the op's first key in its hash table, without reading its value. */
struct key_position op_first_position(const struct kv *kv, const struct op_context *ctx);

/* The part of `total` bytes or bits between the op's two numbers; negative numbers count from the
 * end. `is_strict`: two negative numbers in the wrong order give an empty range, even before the
 * start. */
struct range {
    uint64_t from, size;
};
struct range op_range(const struct kv_op *op, uint64_t total, bool is_strict);

/* The part of `count` elements between the op's two numbers; negative numbers count from the
 * end. */
struct range op_index_range(const struct kv_op *op, uint32_t count);

/* Gets the next key of an op with many keys; start with all fields 0. Between two keys, the caller
 * reads the other `group` - 1 arguments from `offset` on. It prefetches the data of the next keys
 * together (kv_prefetch). */
struct keys {
    size_t offset;
    uint32_t count;
};
bool op_next_key(const struct kv *kv, const struct kv_op *op, uint32_t group, struct keys *keys,
                 struct kv_argument *key);

/* Whether a value of `size` bytes is too long for the op. If so, replies with an error. */
bool op_is_too_long(const struct op_context *ctx, uint64_t size);

/* Whether a value that is changed in part may grow to `size` bytes: it is neither too long nor too
 * much work. If not, replies with an error. */
bool op_may_stretch(const struct kv *kv, const struct op_context *ctx, uint64_t old_size,
                    uint64_t size);

/* A string to write to a key, and its expiry. */
struct content {
    const uint8_t *value; /* must not point into the store, where bytes may move */
    uint32_t size;
    uint64_t expires_ms; /* 0: never */
};
/* Writes a string with a new version. */
void op_write(struct kv *kv, struct key_position *position, const struct content *content);
/* Writes a copy of the value of `from`, which may be in the store, with this expiry. */
void op_write_copy(struct kv *kv, struct key_position *position, const struct kv_item *from,
                   uint64_t expires_ms);
/* Changes a key's expiry, and keeps its value. */
void op_write_expiry(struct kv *kv, struct found *found, uint64_t expires_ms);
/* Removes the key, which exists. */
void op_remove(struct kv *kv, struct key_position *position);

/* Writes `bytes` at `offset` of the value that was found, padded with zeros up to there if it is
 * shorter. With KV_IN_PARTS, a long value is changed in place. Returns the new length. The caller
 * has checked it with op_may_stretch(). */
uint32_t op_write_part(struct kv *kv, const struct op_context *ctx, struct found *old,
                       uint64_t offset, const struct kv_argument *bytes);

/* Whether an argument after the key is too long for the op. If so, replies with an error. */
bool op_has_too_long(const struct op_context *ctx);

/* Temporary memory for building a value. */
uint8_t *op_scratch(struct kv *kv, size_t size);
void op_scratch_release(struct kv *kv, uint8_t *bytes, size_t size);

/* -- Time -------------------------------------------------------------------------------------- */

/* The expiry that the op asks for. 0: never; at or before the store's clock: the key expires at
 * once. Returns false if the time cannot be expressed. */
bool op_expires_ms(const struct kv *kv, const struct kv_op *op, uint64_t *expires_ms);
/* op_expires_ms() for ops that accept only positive times. Returns false if it has replied with an
 * error. */
bool op_expires_later(const struct kv *kv, const struct op_context *ctx, uint64_t *expires_ms);
/* The remaining time in ms; -1: the key never expires. */
int64_t op_left_ms(const struct op_context *ctx, uint64_t expires_ms);
/* Whether the key exists, and expires at or before `clock_ms`. */
bool op_expires_by(const struct kv *kv, const struct kv_argument *key, uint64_t clock_ms);
/* A time of the log clock as a signed number, at most INT64_MAX. */
static inline int64_t signed_ms(uint64_t ms)
{
    return ms > INT64_MAX ? INT64_MAX : (int64_t)ms;
}
