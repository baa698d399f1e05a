/* What the naive twin does with calls that look at some elements of a hash, set or sorted set: at random, or one piece
 * of a scan after the other. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/kv_twin_seen.h"

#define PIECE_MAX 1024 /* elements, */
#define PIECE_BYTES_MAX 65536

static struct twin_list list;

static void say_element(const struct seen *seen, const struct twin_element *element,
                        bool with_value)
{
    say_bytes(seen->heard, KV_REPLY_BYTES, element->name.bytes, element->name.size);
    if (with_value && list.type == KV_TYPE_ZSET)
        twin_say_score(seen, twin_score_of(element));
    else if (with_value)
        say_bytes(seen->heard, KV_REPLY_BYTES, element->value.bytes, element->value.size);
}

/* -- At random ---------------------------------------------------------------------------------- */

static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

/* A Feistel network over as many bits as all places need, twice half of them: where it sends place `i`. */
static uint64_t shuffle(uint64_t i, uint32_t half, uint64_t random)
{
    for (uint64_t round = 0; round < 4; round++) {
        uint64_t right = i % (UINT64_C(1) << half);
        uint64_t mixed = mix(random ^ round << 32 ^ right) % (UINT64_C(1) << half);
        i = right << half | ((i >> half) ^ mixed);
    }
    return i;
}

static uint32_t chosen(uint32_t i, bool may_repeat, uint64_t *random)
{
    uint32_t half = 1;
    uint64_t place = i;

    if (may_repeat) {
        *random = mix(*random + UINT64_C(0x9e3779b97f4a7c15));
        return (uint32_t)((*random >> 32) * list.count >> 32);
    }
    while (UINT64_C(1) << 2 * half < list.count)
        half++;
    do
        place = shuffle(place, half, *random);
    while (place >= list.count);
    return (uint32_t)place;
}

static void say_some(const struct seen *seen)
{
    const bool has_count = has(seen, KV_WITH_COUNT), with_values = has(seen, KV_WITH_VALUES);
    const int64_t wanted = has_count ? seen->op->numbers[1] : 1;
    uint64_t random = mix((uint64_t)seen->op->numbers[0]);
    int64_t told = wanted < 0 ? -wanted : wanted < list.count ? wanted : list.count;

    if (list.count == 0)
        told = 0;
    if (has_count)
        heard_tell(seen->heard,
                   &(struct kv_reply){ .type = with_values ? KV_REPLY_PAIRS : KV_REPLY_ARRAY,
                                       .number = told });
    else if (told == 0)
        say(seen->heard, KV_REPLY_NULL);
    for (int64_t i = 0; i < told; i++) {
        if (with_values)
            heard_tell(seen->heard, &(struct kv_reply){ .type = KV_REPLY_PAIR, .number = 2 });
        say_element(seen, &list.elements[chosen((uint32_t)i, wanted < 0, &random)], with_values);
    }
}

/* -- Scans -------------------------------------------------------------------------------------- */

static uint32_t cursor_of(const struct seen *seen, const struct twin_element *element)
{
    return (uint32_t)(twin_name_hash(seen->twin, &element->name) >> 32);
}

/* Sorted sets are in another order than their scans. */
static void sort_by_hash(const struct seen *seen)
{
    static struct twin_list sorted;

    sorted = list;
    list.count = 0;
    for (uint32_t i = 0; i < sorted.count; i++)
        twin_insert(seen->twin, &list, &sorted.elements[i]);
}

/* A large collection is visited in the order of hashes, and elements with one cursor come together. */
static void scan(const struct seen *seen)
{
    uint32_t from = 0, to = list.count, cursor = 0;
    uint64_t bytes = 0;
    char text[16];

    if (list.is_large) {
        sort_by_hash(seen);
        while (from < list.count &&
               cursor_of(seen, &list.elements[from]) < (uint32_t)seen->op->numbers[0])
            from++;
        for (to = from; to < list.count; to++) {
            const struct twin_element *element = &list.elements[to];
            const bool is_full = to - from >= seen->op->numbers[1] || to - from >= PIECE_MAX ||
                                 bytes >= PIECE_BYTES_MAX;
            if (to > from && is_full && cursor_of(seen, element) != cursor)
                break;
            cursor = cursor_of(seen, element);
            bytes += element->name.size + element->value.size;
        }
        cursor = to < list.count ? cursor_of(seen, &list.elements[to]) : 0;
    }
    say_array(seen->heard, 2);
    (void)snprintf(text, sizeof text, "%" PRIu32, cursor);
    say_word(seen->heard, KV_REPLY_BYTES, text);
    say_array(seen->heard, (to - from) * (list.type == KV_TYPE_SET ? 1 : 2));
    for (uint32_t i = from; i < to; i++)
        say_element(seen, &list.elements[i], list.type != KV_TYPE_SET);
}

bool twin_call_samples(struct seen *seen)
{
    static const struct {
        enum kv_opcode some, scan;
        enum kv_type type;
    } rows[] = {
        { KV_OP_HRANDFIELD, KV_OP_HSCAN, KV_TYPE_HASH },
        { KV_OP_SRANDMEMBER, KV_OP_SSCAN, KV_TYPE_SET },
        { KV_OP_ZRANDMEMBER, KV_OP_ZSCAN, KV_TYPE_ZSET },
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (seen->op->opcode != rows[i].some && seen->op->opcode != rows[i].scan)
            continue;
        twin_read_list(seen->item, rows[i].type, &list);
        if (seen->op->opcode == rows[i].some)
            say_some(seen);
        else
            scan(seen);
        return true;
    }
    return false;
}
