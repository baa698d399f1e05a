/* Decodes and validates packed elements whose bytes are not trusted, such as those of a snapshot. */
#include "kv/base/bytes.h"
#include "kv/collection/element_layout.h"
#include "kv/collection/stream_layout.h"

/* Reads a string in packed form. Returns its encoded size, or 0 if it is truncated or malformed. */
static uint32_t decode_string(const uint8_t *bytes, size_t size, struct kv_argument *string)
{
    if (size == 0 || bytes[0] > STRING_MARK_LONG || (bytes[0] == STRING_MARK_LONG && size < 5))
        return 0;
    uint32_t head = bytes[0] == STRING_MARK_LONG ? 5 : 1;
    uint64_t length = head == 5 ? bytes_load(bytes + 1, 4) : bytes[0];
    if (length > size - head || length > KV_VALUE_SIZE_MAX ||
        string_packed_size((uint32_t)length) != head + length)
        return 0;
    *string = (struct kv_argument){ bytes + head, (uint32_t)length };
    return head + (uint32_t)length;
}

uint32_t element_decode(enum kv_type type, const uint8_t *bytes, size_t size,
                        struct element *element)
{
    struct kv_argument strings[2] = { { NULL, 0 }, { NULL, 0 } };
    uint32_t used = 0;
    for (uint32_t i = 0; i < strings_of(type); i++) {
        uint32_t one = decode_string(bytes + used, size - used, &strings[i]);
        if (one == 0)
            return 0;
        used += one;
    }
    *element = (struct element){ .name = strings[0], .value = strings[1] };
    if (type == KV_TYPE_STREAM)
        return stream_is_valid(element) ? used : 0;
    if (type != KV_TYPE_ZSET)
        return used;
    if (strings[1].size != 8)
        return 0;
    uint64_t key = bytes_load(strings[1].bytes, 8);
    *element = (struct element){ .name = strings[0], .score = score_of_key(key) };
    return element->score == element->score && key_of_score(element->score) == key ? used : 0;
}

bool collection_is_valid(const struct collection_value *value)
{
    struct element element;
    uint32_t one;
    if (value->size == 0 || value->size > COLLECTION_PACKED_MAX)
        return false;
    for (uint32_t i = 0; i < value->size; i += one) {
        one = element_decode(value->type, value->bytes + i, value->size - i, &element);
        if (one == 0)
            return false;
    }
    return true;
}
