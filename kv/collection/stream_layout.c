#include "kv/collection/stream_layout.h"

uint32_t stream_put(const uint64_t *numbers, uint32_t count, uint8_t *bytes)
{
    uint32_t size = 0;

    for (uint32_t i = 0; i < count; i++) {
        uint32_t left = 0;
        while (left < 8 && numbers[i] >> 8 * left != 0)
            left++;
        bytes[size++] = (uint8_t)(STREAM_ENTRY + left);
        while (left > 0)
            bytes[size++] = (uint8_t)(numbers[i] >> 8 * --left);
    }
    return size;
}

uint32_t stream_take(const struct kv_argument *bytes, uint64_t *numbers, uint32_t count)
{
    uint32_t at = 0;

    for (uint32_t i = 0; i < count; i++) {
        const uint32_t size = at < bytes->size ? bytes->bytes[at++] - (uint32_t)STREAM_ENTRY : 9;
        if (size > 8 || size > bytes->size - at || (size > 0 && bytes->bytes[at] == 0))
            return 0;
        numbers[i] = 0;
        for (const uint32_t end = at + size; at < end; at++)
            numbers[i] = numbers[i] << 8 | bytes->bytes[at];
    }
    return at;
}

/* Whether a stream entry's value is well-formed: field-value pairs, or only values if the field
 * names are shared. */
static bool has_fields(const struct kv_argument *value)
{
    const bool are_shared = value->size > 2 && value->bytes[0] == STREAM_SHARED;
    const enum kv_type type = are_shared ? KV_TYPE_LIST : KV_TYPE_HASH;
    struct element field;
    uint32_t at = are_shared ? 2 : 0, size = value->size > 0;

    for (; at < value->size && size > 0; at += size)
        size = element_decode(type, value->bytes + at, value->size - at, &field);
    return size > 0;
}

/* Whether `bytes` are exactly `count` encoded numbers, followed, if `is_named`, by the name of a
 * group or consumer. */
static bool has_numbers(const struct kv_argument *bytes, uint32_t count, bool is_named)
{
    uint64_t numbers[6];
    const uint32_t used = stream_take(bytes, numbers, count);

    return (used > 0 || count == 0) && bytes->size - used <= (is_named ? KV_GROUP_NAME_MAX : 0);
}

bool stream_is_valid(const struct element *element)
{
    static const struct {
        uint8_t numbers,
            values; /* how many numbers the name (after its first byte) and the value have */
        bool has_name, has_text; /* whether text follows the numbers of the name, of the value */
    } parts[] = {
        [STREAM_HEAD] = { 0, 6, false, false },    [STREAM_GROUP] = { 0, 4, true, false },
        [STREAM_CONSUMER] = { 1, 3, true, false }, [STREAM_PENDING] = { 3, 3, false, false },
        [STREAM_OWNED] = { 3, 0, false, false },   [STREAM_CALLED] = { 1, 0, false, true },
        [STREAM_NAMES] = { 1, 0, false, true },
    };
    const struct kv_argument *name = &element->name, *value = &element->value;

    if (name->size == 0)
        return false;
    const uint8_t part = name->bytes[0];
    if (part >= STREAM_ENTRY)
        return has_numbers(name, 2, false) && has_fields(value);
    if (part > STREAM_NAMES)
        return false;
    const struct kv_argument rest = { name->bytes + 1, name->size - 1 };
    return has_numbers(&rest, parts[part].numbers, parts[part].has_name) &&
           has_numbers(value, parts[part].values, parts[part].has_text);
}
