/* How ops read and change the collection that a key holds. */
#pragma once

#include "kv/op/key.h"

/* The collection of a key; an empty one if there is no key. To change it, call op_begin_change()
 * before the first change, and op_end_change() after the last, which gives the key a new version,
 * or removes it if the collection is empty. In between, no other key may change. */
struct opened {
    struct found found;
    struct collection elements;
    bool has_changed;
    uint64_t old; /* the key's digest before the change */
};
/* op_open() opens the collection of the op's first key. */
void op_open(const struct kv *kv, const struct op_context *ctx, struct opened *opened);
void op_open_key(const struct kv *kv, const struct op_context *ctx, const struct kv_argument *key,
                 struct opened *opened);
void op_begin_change(struct kv *kv, struct opened *opened);
/* Adds an element, or replaces the one of that name; also begins the change. Returns whether the
 * element is new. */
bool op_put(struct kv *kv, struct opened *opened, const struct element *element);
void op_put_there(struct kv *kv, struct opened *opened, const struct lookup *lookup,
                  const struct element *element);
void op_end_change(struct kv *kv, struct opened *opened);
/* A collection with more elements accepts no writes. So even the largest op, at 4 bytes an
 * argument, cannot overflow its count of 32 bits. */
#define OP_ELEMENTS_MAX (UINT32_MAX - KV_OP_SIZE_MAX / 4)
bool op_is_full(const struct kv_item *item);
/* Replaces the key's value with this collection, and removes its expiry. The store then owns the
 * collection. */
void op_write_collection(struct kv *kv, const struct kv_argument *key,
                         struct collection *collection);

/* Builds a new collection from the keys in the op's arguments from `first` on, as SUNION does.
 * Returns false if it has replied with an error instead. */
typedef bool op_combine(const struct kv *kv, const struct op_context *ctx, uint32_t first,
                        struct collection *result);
/* Stores the result of `combine` in the op's first key, and replies with its number of elements. */
void op_store_result(struct kv *kv, const struct op_context *ctx, op_combine *combine);
/* Replies with the elements of the result of `combine`, and frees it. */
void op_reply_result(const struct kv *kv, const struct op_context *ctx, op_combine *combine,
                     void (*reply)(const struct op_context *ctx, const struct collection *result));

/* Gives a new key the expiry that the op asks for, as op_expires_later() does. An existing key keeps
 * its own. */
bool op_expires_new(const struct kv *kv, const struct op_context *ctx, struct opened *opened);
