/* Held pops: the store keeps what a blocking pop has taken until it is known to have reached the
 * client ("Pops": "at-least-once").
 *
 * A pop with the option KV_HOLD replies as usual. The store also keeps the op that undoes it: a push
 * to the same end of the list, or an add to the sorted set, with the key's expiry. The identity of the
 * pop's record (kv/record.h) names the held pop. KV_OP_RELEASE later deletes it, and with
 * RELEASE_RETURN executes that op first. To release a pop that is not held does nothing, so a release
 * may be repeated.
 *
 * Held pops are strings in the database KV_HELD, which no client can select. So snapshots, digests
 * and the store's memory include them as they do keys.
 *
 *     key     "{a}" to "{p}", for the pop's database: its held pops share a slot, which FLUSHDB empties
 *             8 bytes client, 8 bytes sequence: the identity
 *             4 bytes number of the part, from 0
 *     value   8 bytes log clock of the pop, then the encoded op; cut into parts of KV_HELD_PART_BYTES
 *
 * Numbers are little-endian. Elements return to the database of the same number, also after SWAPDB:
 * blocked clients stay with that number too. */
#pragma once

#include "kv/op/op.h"

#define KV_HELD_PART_BYTES (1u << 20)

/* The option of KV_OP_RELEASE that puts the popped elements back into their key. Without it, the
 * release confirms that the client has got them. */
#define RELEASE_RETURN 0x0001u

/* kv_op_holds(): whether the op is a pop whose elements the store keeps until they are delivered.
 * kv_op_confirms(): whether the op is a KV_OP_RELEASE that confirms such a delivery. */
bool kv_op_holds(const struct kv_op *op);
bool kv_op_confirms(const struct kv_op *op);

struct kv_held {
    /* the request identity in the pop's log record, which names the held pop */
    uint64_t client, sequence;
    uint32_t database;
    uint32_t elements;
    uint64_t clock_ms; /* the log clock at which the pop was applied */
    uint64_t version;  /* orders held pops: a later pop has a higher version */
};

/* Makes the KV_OP_RELEASE that ends a held pop. Only the identity and the database of `held` are
 * read. */
struct kv_op kv_release_of(const struct kv_held *held, uint32_t options);

/* Calls `visit` for each held pop, in no order. `visit` must not change the store. */
void kv_each_held(const struct kv *kv, void (*visit)(void *context, const struct kv_held *held),
                  void *context);
bool kv_has_held(const struct kv *kv);

/* The expiry of the key that a pop would take from now, as Unix time in ms; 0: there is none. */
int64_t kv_pop_expires_unix_ms(const struct kv *kv, const struct kv_op *pop);
/* Makes the push or add that undoes a pop. The caller appends the arguments: the key, then the
 * elements or the scores and members, in reverse order of popping. If the op has to create the key
 * again, the key gets the expiry `expires_unix_ms`. */
struct kv_op kv_put_back_of(const struct kv_op *pop, int64_t expires_unix_ms);

/* For kv_apply(): executes a blocked client's pop that has the option KV_HOLD, and stores the
 * popped elements under `client` and `sequence`, its record's identity, until they are released. */
void held_apply_pop(struct kv *kv, const struct kv_op *pop, uint64_t client, uint64_t sequence,
                    const struct kv_listener *listener);
