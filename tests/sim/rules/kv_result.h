/* What a store answers to set, cas and delete, as a status and a version, and what it has: for tests that hold it against
 * a model. */
#pragma once

#include "kv/kv.h"
#include "kv/store/state.h"

enum kv_status { KV_OK, KV_NOT_FOUND, KV_VERSION_DIFFERS };

struct kv_result {
    enum kv_status status;
    uint64_t version; /* KV_OK of set and cas: the new one; KV_VERSION_DIFFERS: the key's */
};

static inline void kv_hear_result(void *context, const struct kv_reply *answer)
{
    struct kv_result *result = (struct kv_result *)context;
    bool is_version = answer->type == KV_REPLY_OK || answer->form == KV_FORM_VERSION;
    bool is_error = answer->type == KV_REPLY_ERROR;

    *result = (struct kv_result){ .status = KV_OK };
    if (is_version || is_error)
        result->version = (uint64_t)answer->number;
    if (answer->number == 0)
        result->status = KV_NOT_FOUND;
    else if (is_error)
        result->status = KV_VERSION_DIFFERS;
}

/* Of a call: KV_OK, whatever it answers. */
static inline void kv_apply_for(struct kv *kv, const struct kv_record *command,
                                struct kv_result *result)
{
    const struct kv_listener listener = { kv_hear_result, result };

    *result = (struct kv_result){ .status = KV_OK };
    kv_apply(kv, command, command->type == KV_RECORD_OP ? NULL : &listener);
}

/* -- What it has ----------------------------------------------------------------------------------- */

/* False if there is no such key, or it is dead. */
static inline bool kv_get_key(const struct kv *kv, const struct kv_key *key, struct kv_value *value)
{
    const struct key_position position = kv_find_key(kv, key);
    if (position.link == NULL)
        return false;
    const struct kv_item item = kv_item_at(kv, *position.link);
    if (item.expires_ms != 0 && item.expires_ms <= kv->store->clock_ms)
        return false;
    *value = (struct kv_value){ item.value,     item.value_size, item.version, item.expires_ms,
                                item.reference, item.type,       item.is_large };
    return true;
}

static inline bool kv_get(const struct kv *kv, const uint8_t *key, size_t key_size,
                          struct kv_value *value)
{
    const struct kv_key known = { .bytes = key, .size = (uint32_t)key_size };
    return key_size <= KV_KEY_SIZE_MAX && kv_get_key(kv, &known, value);
}

static inline uint64_t kv_slot_digest(const struct kv *kv, uint32_t slot)
{
    return kv->slots == NULL ? 0 : kv->slots[slot].digest;
}

/* Dead but not taken back included. */
static inline uint64_t kv_slot_keys(const struct kv *kv, uint32_t slot)
{
    return kv->slots == NULL ? 0 : kv->slots[slot].table.keys;
}
