/* What the naive twin does with calls on lists. */
#include <stdlib.h>
#include <string.h>

#include "kv/types/list.h"
#include "tests/unit/kv_twin_seen.h"

static struct twin_list list;

static bool is_equal(const struct kv_argument *a, const struct kv_argument *b)
{
    return a->size == b->size && memcmp(a->bytes, b->bytes, a->size) == 0;
}

/* Each change takes a version, also that with which the key goes. */
static void write_list(const struct seen *seen, int key)
{
    const struct twin_item *item = twin_alive(seen->twin, key);
    seen->twin->last_version += list.count == 0;
    twin_write_list(seen->twin, key, &list, item != NULL ? item->expires_ms : 0);
}

static void insert(uint32_t place, const struct kv_argument *element)
{
    twin_splice(&list, place, 0, &(struct twin_element){ .name = *element });
}

static void say_element(const struct seen *seen, uint32_t place)
{
    const struct kv_argument *name = &list.elements[place].name;
    say_bytes(seen->heard, KV_REPLY_BYTES, name->bytes, name->size);
}

static bool any_too_long(const struct seen *seen, uint32_t first)
{
    for (uint32_t i = first; i < seen->op->count; i++)
        if (seen->arguments[i].size > seen->op->value_max) {
            say_error(seen->heard, KV_TOO_LONG);
            return true;
        }
    return false;
}

/* The places from numbers[0] to numbers[1] are [from, to). */
static void bounds(const struct seen *seen, int64_t *from, int64_t *to)
{
    int64_t places[2];
    for (int i = 0; i < 2; i++)
        places[i] = seen->op->numbers[i] + (seen->op->numbers[i] < 0 ? list.count : 0);
    *from = *to = 0;
    for (int64_t i = list.count; i-- > 0;)
        if (i >= places[0] && i <= places[1]) {
            *to = *to == 0 ? i + 1 : *to;
            *from = i;
        }
}

static void push(const struct seen *seen)
{
    const bool is_new = list.count == 0;
    uint64_t expires_ms;
    if (any_too_long(seen, 1) || !twin_expires_later(seen, &expires_ms))
        return;
    if (!is_new || !has(seen, LPUSH_XX)) {
        for (uint32_t i = 1; i < seen->op->count; i++)
            insert(has(seen, LIST_RIGHT) ? list.count : 0, &seen->arguments[i]);
        write_list(seen, seen->key);
        if (is_new)
            seen->twin->items[seen->key].expires_ms = expires_ms;
    }
    say_number(seen->heard, list.count);
}

static void pop(const struct seen *seen, int key)
{
    int64_t wanted = has(seen, KV_WITH_COUNT) ? seen->op->numbers[1] : 1;
    if (has(seen, KV_WITH_COUNT))
        say_array(seen->heard, wanted < list.count ? (uint32_t)wanted : list.count);
    if (wanted == 0 || list.count == 0)
        return;
    for (; wanted > 0 && list.count > 0; wanted--) {
        uint32_t place = has(seen, LIST_RIGHT) ? list.count - 1 : 0;
        say_element(seen, place);
        twin_splice(&list, place, 1, NULL);
    }
    write_list(seen, key);
}

static void pop_first(const struct seen *seen)
{
    for (uint32_t i = 0; i < seen->op->count; i++) {
        int key = key_at(seen, i);
        twin_read_list(twin_alive(seen->twin, key), KV_TYPE_LIST, &list);
        if (list.count == 0)
            continue;
        say_array(seen->heard, 2);
        say_bytes(seen->heard, KV_REPLY_BYTES, seen->arguments[i].bytes, seen->arguments[i].size);
        pop(seen, key);
        return;
    }
    say(seen->heard, KV_REPLY_NULL_ARRAY);
}

static void move(const struct seen *seen)
{
    int to = key_at(seen, 1);
    if (list.count == 0) {
        say(seen->heard, KV_REPLY_NULL);
        return;
    }
    uint32_t place = has(seen, LIST_RIGHT) ? list.count - 1 : 0;
    struct kv_argument moved = list.elements[place].name;
    say_element(seen, place);
    uint8_t *bytes = (uint8_t *)malloc(moved.size + 1);
    memcpy(bytes, moved.bytes, moved.size);
    moved.bytes = bytes;
    twin_splice(&list, place, 1, NULL);
    if (to != seen->key) {
        write_list(seen, seen->key);
        twin_read_list(twin_alive(seen->twin, to), KV_TYPE_LIST, &list);
    }
    insert(has(seen, LMOVE_TO_RIGHT) ? list.count : 0, &moved);
    write_list(seen, to);
    free(bytes);
}

static void set_at(const struct seen *seen)
{
    int64_t place = seen->op->numbers[0] + (seen->op->numbers[0] < 0 ? list.count : 0);
    if (any_too_long(seen, 1))
        return;
    if (list.count == 0 || place < 0 || place >= list.count) {
        say_error(seen->heard, list.count == 0 ? KV_NO_KEY : KV_BAD_INDEX);
        return;
    }
    twin_splice(&list, (uint32_t)place, 1, &(struct twin_element){ .name = seen->arguments[1] });
    write_list(seen, seen->key);
    say(seen->heard, KV_REPLY_OK);
}

static void insert_beside(const struct seen *seen)
{
    uint32_t place = twin_find(&list, &seen->arguments[1]);
    if (any_too_long(seen, 2))
        return;
    if (place == list.count) {
        say_number(seen->heard, list.count == 0 ? 0 : -1);
        return;
    }
    insert(place + has(seen, LINSERT_AFTER), &seen->arguments[2]);
    write_list(seen, seen->key);
    say_number(seen->heard, list.count);
}

static void remove_equal(const struct seen *seen)
{
    int64_t wanted = seen->op->numbers[0], removed = 0;
    for (uint32_t n = list.count; n-- > 0;) {
        uint32_t i = wanted < 0 ? n : list.count - 1 - n; /* from either end */
        if (!is_equal(&list.elements[i].name, &seen->arguments[1]))
            continue;
        if (wanted != 0 && removed == (wanted < 0 ? -wanted : wanted))
            break;
        twin_splice(&list, i, 1, NULL);
        removed++;
    }
    if (removed > 0)
        write_list(seen, seen->key);
    say_number(seen->heard, removed);
}

static void trim(const struct seen *seen)
{
    uint32_t before = list.count;
    int64_t from, to;
    bounds(seen, &from, &to);
    if (to < list.count)
        twin_splice(&list, (uint32_t)to, list.count - (uint32_t)to, NULL);
    if (from > 0)
        twin_splice(&list, 0, (uint32_t)from, NULL);
    if (list.count < before)
        write_list(seen, seen->key);
    say(seen->heard, KV_REPLY_OK);
}

static void range(const struct seen *seen)
{
    int64_t from, to;
    bounds(seen, &from, &to);
    say_array(seen->heard, (uint32_t)(to - from));
    for (; from < to; from++)
        say_element(seen, (uint32_t)from);
}

static void find(const struct seen *seen)
{
    static uint32_t places[TWIN_ELEMENTS_MAX];
    int64_t rank = seen->op->numbers[0], count = 0, most = 0;
    int64_t wanted = has(seen, KV_WITH_COUNT) ? seen->op->numbers[1] : 1;
    if (seen->op->count == 3)
        memcpy(&most, seen->arguments[2].bytes, 8);
    for (uint32_t n = 0; n < list.count && ((uint64_t)n < (uint64_t)most || most == 0); n++) {
        uint32_t i = rank < 0 ? list.count - 1 - n : n;
        if (is_equal(&list.elements[i].name, &seen->arguments[1]))
            places[count++] = i;
    }
    int64_t first = (rank < 0 ? -rank : rank) - 1;
    int64_t found = count > first ? count - first : 0;
    if (wanted > 0 && found > wanted)
        found = wanted;
    if (has(seen, KV_WITH_COUNT))
        say_array(seen->heard, (uint32_t)found);
    else if (found == 0)
        say(seen->heard, KV_REPLY_NULL);
    for (int64_t i = 0; i < found; i++)
        say_number(seen->heard, places[first + i]);
}

bool twin_call_lists(struct seen *seen)
{
    int64_t place = seen->op->numbers[0];
    bool is_change = seen->op->opcode >= KV_OP_LPUSH && seen->op->opcode <= KV_OP_LTRIM;
    if (!is_change && (seen->op->opcode < KV_OP_LLEN || seen->op->opcode > KV_OP_LPOS))
        return false;
    twin_read_list(seen->item, KV_TYPE_LIST, &list);
    switch (seen->op->opcode) {
    case KV_OP_LPUSH:
        return push(seen), true;
    case KV_OP_LPOP:
        if (list.count == 0)
            say(seen->heard, has(seen, KV_WITH_COUNT) ? KV_REPLY_NULL_ARRAY : KV_REPLY_NULL);
        else
            pop(seen, seen->key);
        return true;
    case KV_OP_LMPOP:
        return pop_first(seen), true;
    case KV_OP_LMOVE:
        return move(seen), true;
    case KV_OP_LSET:
        return set_at(seen), true;
    case KV_OP_LINSERT:
        return insert_beside(seen), true;
    case KV_OP_LREM:
        return remove_equal(seen), true;
    case KV_OP_LTRIM:
        return trim(seen), true;
    case KV_OP_LINDEX:
        place += place < 0 ? list.count : 0;
        if (place >= 0 && place < list.count)
            say_element(seen, (uint32_t)place);
        else
            say(seen->heard, KV_REPLY_NULL);
        return true;
    case KV_OP_LRANGE:
        return range(seen), true;
    case KV_OP_LPOS:
        return find(seen), true;
    default:
        return say_number(seen->heard, list.count), true;
    }
}
