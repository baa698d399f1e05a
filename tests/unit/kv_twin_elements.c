/* What the naive twin does with calls on hashes and sets. All work on one kind of list. */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/types/hash.h"
#include "kv/types/set.h"
#include "tests/unit/kv_twin_seen.h"

/* The collection of the first key, and another one. */
static struct twin_list list, other;

static uint64_t expiry_of(const struct seen *seen)
{
    return seen->item != NULL ? seen->item->expires_ms : 0;
}

/* Each change takes a version, also that with which the key goes. */
static void write_list(const struct seen *seen)
{
    seen->twin->last_version += list.count == 0;
    twin_write_list(seen->twin, seen->key, &list, expiry_of(seen));
}

static void say_argument(const struct seen *seen, const struct kv_argument *bytes)
{
    say_bytes(seen->heard, KV_REPLY_BYTES, bytes->bytes, bytes->size);
}

static bool any_too_long(const struct seen *seen)
{
    for (uint32_t i = 1; i < seen->op->count; i++)
        if (seen->arguments[i].size > seen->op->value_max) {
            say_error(seen->heard, KV_TOO_LONG);
            return true;
        }
    return false;
}

/* -- Writing ----------------------------------------------------------------------------------- */

static void put(struct seen *seen, uint32_t step)
{
    int64_t added = 0;
    bool has_changed = false;
    if (any_too_long(seen))
        return;
    for (uint32_t i = 1; i < seen->op->count; i += step) {
        struct twin_element element = { .name = seen->arguments[i] };
        if (step == 2)
            element.value = seen->arguments[i + 1];
        bool is_there = twin_find(&list, &element.name) < list.count;
        if (is_there && (step == 1 || has(seen, HSET_NX)))
            continue;
        added += !twin_put_element(seen->twin, &list, &element);
        has_changed = true;
    }
    if (has_changed)
        write_list(seen);
    if (has(seen, HSET_OK))
        say(seen->heard, KV_REPLY_OK);
    else
        say_number(seen->heard, added);
}

static void remove_names(struct seen *seen)
{
    int64_t removed = 0;
    for (uint32_t i = 1; i < seen->op->count; i++)
        removed += twin_remove_element(&list, &seen->arguments[i]);
    if (removed > 0)
        write_list(seen);
    say_number(seen->heard, removed);
}

/* A text is a number if the number prints as this text. */
static void add(struct seen *seen)
{
    char text[32] = "0", sum[32];
    uint32_t i = twin_find(&list, &seen->arguments[1]);
    const struct kv_argument *old = &list.elements[i].value;
    int64_t number;
    if (i < list.count && (old->size == 0 || old->size > 20)) {
        say_error(seen->heard, KV_FIELD_NOT_A_NUMBER);
        return;
    }
    if (i < list.count)
        (void)snprintf(text, sizeof(text), "%.*s", (int)old->size, (const char *)old->bytes);
    number = strtoll(text, NULL, 10);
    (void)snprintf(sum, sizeof(sum), "%" PRId64, number);
    if (strcmp(sum, text) != 0 || (i < list.count && strlen(text) != old->size)) {
        say_error(seen->heard, KV_FIELD_NOT_A_NUMBER);
        return;
    }
    if (__builtin_add_overflow(number, seen->op->numbers[0], &number)) {
        say_error(seen->heard, KV_OVERFLOW);
        return;
    }
    int size = snprintf(sum, sizeof(sum), "%" PRId64, number);
    if ((uint32_t)size > seen->op->value_max) {
        say_error(seen->heard, KV_TOO_LONG);
        return;
    }
    const struct twin_element element = { seen->arguments[1],
                                          { (const uint8_t *)sum, (uint32_t)size } };
    (void)twin_put_element(seen->twin, &list, &element);
    write_list(seen);
    say_number(seen->heard, number);
}

/* As SplitMix64 gives one number after the other. */
static uint32_t below(uint32_t count, uint64_t *random)
{
    uint64_t x = *random + UINT64_C(0x9e3779b97f4a7c15);
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    *random = x ^ x >> 31;
    return (uint32_t)((*random >> 32) * count >> 32);
}

static void pop(struct seen *seen)
{
    int64_t wanted = has(seen, KV_WITH_COUNT) ? seen->op->numbers[1] : 1;
    uint64_t random = (uint64_t)seen->op->numbers[0];
    uint32_t left = wanted < list.count ? list.count - (uint32_t)wanted : 0;
    bool has_changed = left < list.count;
    if (has(seen, KV_WITH_COUNT))
        say_array(seen->heard, list.count - left);
    else if (list.count == 0)
        say(seen->heard, KV_REPLY_NULL);
    while (list.count > left) {
        const struct kv_argument name = list.elements[below(list.count, &random)].name;
        say_argument(seen, &name);
        (void)twin_remove_element(&list, &name);
    }
    if (has_changed)
        write_list(seen);
}

static void move(struct seen *seen)
{
    const struct twin_element member = { .name = seen->arguments[2] };
    int to = key_at(seen, 1);
    bool is_there = twin_find(&list, &member.name) < list.count;
    say_number(seen->heard, is_there);
    if (!is_there || to == seen->key)
        return;
    (void)twin_remove_element(&list, &member.name);
    write_list(seen);
    const struct twin_item *item = twin_alive(seen->twin, to);
    twin_read_list(item, KV_TYPE_SET, &other);
    if (!twin_put_element(seen->twin, &other, &member))
        twin_write_list(seen->twin, to, &other, item != NULL ? item->expires_ms : 0);
}

/* -- Several sets ------------------------------------------------------------------------------ */

static bool has_member(const struct seen *seen, uint32_t key, const struct kv_argument *name)
{
    static struct twin_list set;
    twin_read_list(twin_alive(seen->twin, key_at(seen, key)), KV_TYPE_SET, &set);
    return twin_find(&set, name) < set.count;
}

/* Adds to `other` what belongs there of one set. */
static void add_from(const struct seen *seen, uint32_t first, uint32_t from,
                     enum kv_set_combination how)
{
    twin_read_list(twin_alive(seen->twin, key_at(seen, from)), KV_TYPE_SET, &list);
    for (uint32_t i = 0; i < list.count; i++) {
        bool belongs = true;
        for (uint32_t key = first; key < seen->op->count && how != SETS_UNION; key++)
            if (key != from)
                belongs =
                    belongs && has_member(seen, key, &list.elements[i].name) == (how == SETS_INTER);
        if (belongs)
            (void)twin_put_element(seen->twin, &other, &list.elements[i]);
    }
}

/* An intersection has the order of the smallest set. */
static void combine(const struct seen *seen, uint32_t first, enum kv_set_combination how)
{
    uint32_t from = first, least = UINT32_MAX;
    twin_read_list(NULL, KV_TYPE_SET, &other);
    for (uint32_t key = first; key < seen->op->count; key++) {
        twin_read_list(twin_alive(seen->twin, key_at(seen, key)), KV_TYPE_SET, &list);
        if (how == SETS_UNION)
            add_from(seen, first, key, how);
        else if (how == SETS_INTER && list.count < least)
            from = key;
        least = list.count < least ? list.count : least;
    }
    if (how != SETS_UNION)
        add_from(seen, first, from, how);
}

static void say_all(const struct seen *seen, const struct twin_list *elements)
{
    bool has_names = !has(seen, HGETALL_VALS), has_values = !has(seen, HGETALL_KEYS);
    bool is_map = elements->type == KV_TYPE_HASH && has_names && has_values;
    heard_tell(seen->heard, &(struct kv_reply){ .type = is_map ? KV_REPLY_MAP : KV_REPLY_ARRAY,
                                                .number = elements->count });
    for (uint32_t i = 0; i < elements->count; i++) {
        if (has_names)
            say_argument(seen, &elements->elements[i].name);
        if (has_values && elements->type == KV_TYPE_HASH)
            say_argument(seen, &elements->elements[i].value);
    }
}

/* -- Reading ----------------------------------------------------------------------------------- */

static void get(struct seen *seen, bool is_array)
{
    if (is_array)
        say_array(seen->heard, seen->op->count - 1);
    for (uint32_t n = 1; n < seen->op->count; n++) {
        uint32_t i = twin_find(&list, &seen->arguments[n]);
        if (list.type == KV_TYPE_SET || seen->op->opcode == KV_OP_HEXISTS)
            say_number(seen->heard, i < list.count);
        else if (seen->op->opcode == KV_OP_HSTRLEN)
            say_number(seen->heard, i < list.count ? list.elements[i].value.size : 0);
        else if (i < list.count)
            say_argument(seen, &list.elements[i].value);
        else
            say(seen->heard, KV_REPLY_NULL);
    }
}

bool twin_call_elements(struct seen *seen)
{
    const int64_t *numbers = seen->op->numbers;
    enum kv_opcode opcode = seen->op->opcode;
    bool is_of_hash = (opcode >= KV_OP_HSET && opcode <= KV_OP_HINCRBYFLOAT) ||
                      (opcode >= KV_OP_HGET && opcode <= KV_OP_HSCAN);
    bool is_of_set = (opcode >= KV_OP_SADD && opcode <= KV_OP_SSTORE) ||
                     (opcode >= KV_OP_SISMEMBER && opcode <= KV_OP_SINTERCARD);
    if (!is_of_hash && !is_of_set)
        return false;
    if (opcode != KV_OP_SSTORE)
        twin_read_list(seen->item, is_of_hash ? KV_TYPE_HASH : KV_TYPE_SET, &list);
    switch (opcode) {
    case KV_OP_HSET:
        return put(seen, 2), true;
    case KV_OP_SADD:
        return put(seen, 1), true;
    case KV_OP_HDEL:
    case KV_OP_SREM:
        return remove_names(seen), true;
    case KV_OP_HINCRBY:
        return add(seen), true;
    case KV_OP_SPOP:
        return pop(seen), true;
    case KV_OP_SMOVE:
        return move(seen), true;
    case KV_OP_SSTORE:
        combine(seen, 1, (enum kv_set_combination)numbers[0]);
        say_number(seen->heard, other.count);
        twin_write_list(seen->twin, seen->key, &other, 0);
        return true;
    case KV_OP_HGET:
    case KV_OP_HSTRLEN:
    case KV_OP_HEXISTS:
    case KV_OP_SISMEMBER:
        return get(seen, false), true;
    case KV_OP_HMGET:
    case KV_OP_SMISMEMBER:
        return get(seen, true), true;
    case KV_OP_HGETALL:
    case KV_OP_SMEMBERS:
        return say_all(seen, &list), true;
    case KV_OP_HLEN:
    case KV_OP_SCARD:
        return say_number(seen->heard, list.count), true;
    case KV_OP_SCOMBINE:
        combine(seen, 0, (enum kv_set_combination)numbers[0]);
        return say_all(seen, &other), true;
    case KV_OP_SINTERCARD:
        combine(seen, 0, SETS_INTER);
        say_number(seen->heard,
                   numbers[0] > 0 && numbers[0] < other.count ? numbers[0] : other.count);
        return true;
    default:
        ck_abort_msg("opcode %d", opcode);
    }
}
