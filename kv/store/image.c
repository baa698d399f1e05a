#include "kv/store/image.h"

#include <assert.h>

#include "kv/base/bytes.h"
#include "kv/store/chunk_hash.h"

_Static_assert(KV_DATABASES == 1u << 4, "all that fits is a number");
/* Special values of a snapshot item's byte for database and type: the item is no key, but an ACL
 * user or a part of a held pop (kv/held.h). */
#define USER 15
#define HELD 14

bool kv_image_is_valid(const struct kv_image *image)
{
    return image->keys <= image->last_version && image->last_version <= KV_VERSION_MAX;
}

void kv_image_encode(const struct kv_image *image, uint8_t *bytes)
{
    assert(kv_image_is_valid(image)); /* otherwise no node could decode it */
    bytes_store(bytes, 8, image->last_version);
    bytes_store(bytes + 8, 8, image->clock_ms);
    bytes_store(bytes + 16, 8, image->keys);
    bytes_store(bytes + 24, 8, image->digest);
}

bool kv_image_decode(const uint8_t *bytes, struct kv_image *image)
{
    const struct kv_image found = {
        .last_version = bytes_load(bytes, 8),
        .clock_ms = bytes_load(bytes + 8, 8),
        .keys = bytes_load(bytes + 16, 8),
        .digest = bytes_load(bytes + 24, 8),
    };
    if (!kv_image_is_valid(&found))
        return false;
    *image = found;
    return true;
}

/* The values of byte 2 of an item's header: how its value is stored (image.h). */
enum { FORM_WHOLE, FORM_CHUNK_HASHED, FORM_LARGE, FORM_PART = 255 };

bool kv_item_is_valid(const struct kv_item *item)
{
    return item->database < KV_ALL_DATABASES && item->type <= KV_TYPE_STREAM &&
           (item->database < KV_DATABASES || item->type == KV_TYPE_STRING) &&
           (!item->is_large || item->type != KV_TYPE_STRING) &&
           (!item->is_part || (item->key_size == 0 && item->type == KV_TYPE_STRING)) &&
           item->key_size <= KV_KEY_SIZE_MAX && item->value_size <= KV_VALUE_SIZE_MAX &&
           item->version > 0 && item->version <= KV_VERSION_MAX &&
           item->expires_ms <= KV_EXPIRES_MS_MAX &&
           (!item->is_chunk_hashed || (item->type == KV_TYPE_STRING && !item->is_part &&
                                       item->value_size > CHUNK_HASH_BYTES));
}

void kv_item_head_encode(const struct kv_item *item, uint8_t *bytes)
{
    assert(kv_item_is_valid(item));
    bytes_store(bytes, 2, item->key_size);
    bytes[2] = item->is_part           ? FORM_PART
               : item->is_large        ? FORM_LARGE
               : item->is_chunk_hashed ? FORM_CHUNK_HASHED
                                       : FORM_WHOLE;
    bytes[3] = item->database == KV_USERS  ? USER
               : item->database == KV_HELD ? HELD
                                           : (uint8_t)(item->database << 4 | (uint32_t)item->type);
    bytes_store(bytes + 4, 4, item->value_size);
    bytes_store(bytes + 8, 8, item->version);
    bytes_store(bytes + 16, 8, item->expires_ms);
}

bool kv_item_head_decode(const uint8_t *bytes, struct kv_item *item)
{
    const uint32_t database = bytes[3] == USER   ? KV_USERS
                              : bytes[3] == HELD ? KV_HELD
                                                 : bytes[3] >> 4;
    const struct kv_item found = {
        .database = database,
        .type = database >= KV_DATABASES ? KV_TYPE_STRING : (enum kv_type)(bytes[3] & 15),
        .is_large = bytes[2] == FORM_LARGE,
        .is_part = bytes[2] == FORM_PART,
        .is_chunk_hashed = bytes[2] == FORM_CHUNK_HASHED,
        .key_size = (uint32_t)bytes_load(bytes, 2),
        .value_size = (uint32_t)bytes_load(bytes + 4, 4),
        .version = bytes_load(bytes + 8, 8),
        .expires_ms = bytes_load(bytes + 16, 8),
    };
    if ((bytes[2] != FORM_WHOLE && !found.is_chunk_hashed && !found.is_large && !found.is_part) ||
        !kv_item_is_valid(&found))
        return false;
    *item = found;
    return true;
}
