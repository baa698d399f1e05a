#include "tests/unit/kv_twin_seen.h"

#include <assert.h>
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/types/bitmap.h"
#include "kv/types/expire.h"
#include "kv/types/keys.h"
#include "kv/types/lcs.h"
#include "kv/types/stream_group.h"
#include "kv/types/string.h"
#include "tests/unit/kv_naive.h"

/* Wide enough for any sum of times. */
__extension__ typedef __int128 wide;

/* -- Answers ------------------------------------------------------------------------------------ */

void heard_add(struct heard *heard, const void *bytes, size_t size)
{
    if (heard->size + size > heard->capacity) {
        heard->capacity = 2 * (heard->size + size);
        heard->bytes = (uint8_t *)realloc(heard->bytes, heard->capacity);
        assert(heard->bytes != NULL);
    }
    if (size > 0)
        memcpy(heard->bytes + heard->size, bytes, size);
    heard->size += size;
}

void heard_tell(void *context, const struct kv_reply *answer)
{
    struct heard *heard = (struct heard *)context;
    const int64_t head[] = { answer->type, answer->error, answer->number, answer->size };
    heard_add(heard, head, sizeof(head));
    heard_add(heard, answer->bytes, answer->size);
}

void heard_release(struct heard *heard)
{
    free(heard->bytes);
    *heard = (struct heard){ 0 };
}

/* When the call says that a key dies, in the log clock; 0: never. */
static bool when(const struct seen *seen, wide *expires_ms)
{
    wide now = (wide)seen->twin->clock_ms + seen->twin->unix_ms;
    wide then = seen->op->numbers[0];
    *expires_ms = 0;
    if (!has(seen, KV_AT_FROM_NOW | KV_AT_UNIX))
        return true;
    if (has(seen, KV_AT_FROM_NOW))
        then += now;
    if (then > INT64_MAX)
        return false;
    *expires_ms = then - seen->twin->unix_ms;
    if (*expires_ms <= 0)
        *expires_ms = 1; /* the clock of these tests is past that */
    return true;
}

/* The same where only the future will do. */
static bool when_later(const struct seen *seen, wide *expires_ms)
{
    bool is_past = has(seen, KV_AT_FROM_NOW | KV_AT_UNIX) && seen->op->numbers[0] <= 0;
    if (!is_past && when(seen, expires_ms))
        return true;
    say_error(seen->heard, KV_BAD_TIME);
    return false;
}

/* A past expiry is the clock's: the item is dead either way, but its digest says which. */
static uint64_t dead_or_later(const struct twin *twin, wide expires_ms)
{
    return expires_ms != 0 && expires_ms < (wide)twin->clock_ms ? twin->clock_ms
                                                                : (uint64_t)expires_ms;
}

bool twin_expires_later(const struct seen *seen, uint64_t *expires_ms)
{
    wide then;
    if (!when_later(seen, &then))
        return false;
    *expires_ms = dead_or_later(seen->twin, then);
    return true;
}

static bool too_long(const struct seen *seen, uint64_t size)
{
    if (size <= seen->op->value_max)
        return false;
    say_error(seen->heard, KV_TOO_LONG);
    return true;
}

/* -- Writing ------------------------------------------------------------------------------------ */

static void set(struct seen *seen)
{
    const struct kv_argument *value = &seen->arguments[1];
    wide expires_ms;
    if (too_long(seen, value->size) || !when_later(seen, &expires_ms))
        return;
    bool is_refused = has(seen, seen->item != NULL ? SET_NX : SET_XX);
    if (has(seen, SET_GET))
        say_value(seen->heard, seen->item);
    else if (is_refused)
        say(seen->heard, KV_REPLY_NULL);
    if (is_refused)
        return;
    if (has(seen, SET_KEEPTTL) && seen->item != NULL)
        expires_ms = seen->item->expires_ms;
    twin_put(seen->twin, seen->key, value->bytes, value->size,
             dead_or_later(seen->twin, expires_ms));
    if (!has(seen, SET_GET))
        heard_tell(seen->heard, &(struct kv_reply){ .type = KV_REPLY_OK,
                                                    .number = (int64_t)seen->twin->last_version });
}

static void set_many(struct seen *seen)
{
    bool exists = false;
    for (uint32_t i = 0; i < seen->op->count; i += 2)
        if (seen->arguments[i + 1].size > seen->op->value_max) {
            say_error(seen->heard, KV_TOO_LONG);
            return;
        }
    for (uint32_t i = 0; i < seen->op->count; i += 2)
        exists = exists || twin_alive(seen->twin, key_at(seen, i)) != NULL;
    if (has(seen, MSET_NX) && exists) {
        say_number(seen->heard, 0);
        return;
    }
    for (uint32_t i = 0; i < seen->op->count; i += 2)
        twin_put(seen->twin, key_at(seen, i), seen->arguments[i + 1].bytes,
                 seen->arguments[i + 1].size, 0);
    if (has(seen, MSET_NX))
        say_number(seen->heard, 1);
    else
        say(seen->heard, KV_REPLY_OK);
}

static void delete_keys(struct seen *seen)
{
    int64_t deleted = 0;
    if (has(seen, DEL_GET))
        say_value(seen->heard, seen->item);
    for (uint32_t i = 0; i < seen->op->count; i++)
        if (twin_alive(seen->twin, key_at(seen, i)) != NULL) {
            twin_forget(seen->twin, key_at(seen, i));
            deleted++;
        }
    if (!has(seen, DEL_GET))
        say_number(seen->heard, deleted);
}

/* A value made by hand, its expiry kept. */
static void put(const struct seen *seen, const uint8_t *value, uint32_t size)
{
    twin_put(seen->twin, seen->key, value, size, seen->item != NULL ? seen->item->expires_ms : 0);
}

/* The same value. What it is hashed by stays. */
static void put_expiry(const struct seen *seen, uint64_t expires_ms)
{
    bool is_chunk_hashed = seen->item->is_chunk_hashed;
    twin_copy(seen->twin, seen->key, seen->item, expires_ms);
    seen->twin->items[seen->key].is_chunk_hashed = is_chunk_hashed;
}

/* A long value is hashed in parts from its first change in place on. */
static void put_part(const struct seen *seen, const uint8_t *value, uint32_t size, bool changes)
{
    bool in_place = has(seen, KV_IN_PARTS) && seen->size > 1024;
    bool was_chunk_hashed = seen->item != NULL && seen->item->is_chunk_hashed;
    put(seen, value, size);
    seen->twin->items[seen->key].is_chunk_hashed = in_place && (changes || was_chunk_hashed);
}

static void overwrite(struct seen *seen, int64_t offset, const struct kv_argument *bytes)
{
    static uint8_t made[KV_VALUE_SIZE_MAX / 64];
    wide end = (wide)offset + bytes->size;
    wide size = end > seen->size ? end : seen->size;
    if (size > seen->op->value_max) {
        say_error(seen->heard, KV_TOO_LONG);
        return;
    }
    ck_assert_uint_le((uint64_t)size, sizeof(made));
    memset(made, 0, (size_t)size);
    memcpy(made, seen->value, (size_t)seen->size);
    memcpy(made + offset, bytes->bytes, bytes->size);
    put_part(seen, made, (uint32_t)size, bytes->size > 0);
    say_number(seen->heard, (int64_t)size);
}

static void set_bit(struct seen *seen)
{
    static uint8_t made[KV_VALUE_SIZE_MAX / 64];
    int64_t byte = seen->op->numbers[0] / 8;
    uint8_t mask = (uint8_t)(128 >> seen->op->numbers[0] % 8);
    int64_t size = byte < seen->size ? seen->size : byte + 1;
    if (too_long(seen, (uint64_t)size))
        return;
    memset(made, 0, (size_t)size);
    memcpy(made, seen->value, (size_t)seen->size);
    bool was = (made[byte] & mask) != 0, wanted = seen->op->numbers[1] == 1;
    made[byte] = wanted ? made[byte] | mask : made[byte] & (uint8_t)~mask;
    if (was != wanted || size != seen->size)
        put_part(seen, made, (uint32_t)size, true);
    say_number(seen->heard, was);
}

static bool bit_of(const uint8_t *value, int64_t size, int64_t i)
{
    return i / 8 < size && (value[i / 8] & 128 >> i % 8) != 0;
}

static void combine_bits(struct seen *seen)
{
    static uint8_t made[KV_VALUE_SIZE_MAX / 64];
    uint32_t size = 0;
    for (uint32_t i = 1; i < seen->op->count; i++) {
        const struct twin_item *item = twin_alive(seen->twin, key_at(seen, i));
        size = item != NULL && item->value_size > size ? item->value_size : size;
    }
    if (too_long(seen, size))
        return;
    for (int64_t at = 0; at < (int64_t)size * 8; at++) {
        uint32_t ones = 0, all = seen->op->count - 1;
        for (uint32_t i = 1; i <= all; i++) {
            const struct twin_item *item = twin_alive(seen->twin, key_at(seen, i));
            ones += item != NULL && bit_of(item->value, item->value_size, at);
        }
        const bool results[] = { ones == all, ones > 0, ones % 2 == 1, ones == 0 };
        uint8_t mask = (uint8_t)(128 >> at % 8);
        made[at / 8] =
            results[seen->op->numbers[0]] ? made[at / 8] | mask : made[at / 8] & (uint8_t)~mask;
    }
    if (size > 0)
        twin_put(seen->twin, seen->key, made, size, 0);
    else if (seen->item != NULL)
        twin_forget(seen->twin, seen->key);
    say_number(seen->heard, size);
}

static struct kv_field field_at(const struct seen *seen, uint32_t i)
{
    const uint8_t *bytes = seen->arguments[i].bytes;
    return (struct kv_field){
        (enum kv_field_action)bytes[0], (enum kv_field_overflow)bytes[1],  bytes[2] == 1, bytes[3],
        bytes_load(bytes + 4, 8),       (int64_t)bytes_load(bytes + 12, 8)
    };
}

static void change_fields(struct seen *seen)
{
    static uint8_t made[KV_VALUE_SIZE_MAX / 64];
    int64_t size = seen->size;
    bool has_changed = false;
    for (uint32_t i = 1; i < seen->op->count; i++) {
        struct kv_field field = field_at(seen, i);
        int64_t last = (int64_t)field.offset + field.bits - 1;
        if (field.action != KV_FIELD_GET && last / 8 >= size)
            size = last / 8 + 1;
    }
    if (seen->op->opcode == KV_OP_BITFIELD && too_long(seen, (uint64_t)size))
        return;
    memset(made, 0, (size_t)size);
    memcpy(made, seen->value, (size_t)seen->size);
    say_array(seen->heard, seen->op->count - 1);
    for (uint32_t i = 1; i < seen->op->count; i++) {
        struct kv_field field = field_at(seen, i);
        int64_t first = (int64_t)field.offset, becomes;
        uint64_t was = field.is_signed && bit_of(made, size, first) ? UINT64_MAX : 0;
        for (int64_t at = first; at < first + field.bits; at++)
            was = was * 2 + bit_of(made, size, at);
        if (field.action == KV_FIELD_GET) {
            say_number(seen->heard, (int64_t)was);
            continue;
        }
        if (!naive_change(&field, (int64_t)was, &becomes)) {
            say(seen->heard, KV_REPLY_NULL);
            continue;
        }
        say_number(seen->heard, field.action == KV_FIELD_SET ? (int64_t)was : becomes);
        has_changed = true;
        for (int64_t at = first + field.bits - 1; at >= first; at--, becomes >>= 1) {
            uint8_t mask = (uint8_t)(128 >> at % 8);
            made[at / 8] = (becomes & 1) != 0 ? made[at / 8] | mask : made[at / 8] & (uint8_t)~mask;
        }
    }
    if (!has_changed && size == seen->size)
        return;
    if ((seen->op->count - 1) * INT64_C(1024) <= seen->size)
        put_part(seen, made, (uint32_t)size, true);
    else
        put(seen, made, (uint32_t)size);
}

/* A text is a number if the number prints as this text. */
static bool number_of(const struct seen *seen, int64_t *number)
{
    char text[32] = "", again[32];
    if (seen->size == 0 || seen->size > 20)
        return false;
    memcpy(text, seen->value, (size_t)seen->size);
    *number = strtoll(text, NULL, 10);
    int size = snprintf(again, sizeof(again), "%" PRId64, *number);
    return size == seen->size && memcmp(again, seen->value, (size_t)size) == 0;
}

static void add(struct seen *seen)
{
    char text[32];
    int64_t number = 0;
    if (seen->item != NULL && !number_of(seen, &number)) {
        say_error(seen->heard, KV_NOT_A_NUMBER);
        return;
    }
    wide sum = (wide)number + seen->op->numbers[0];
    if (sum > INT64_MAX || sum < INT64_MIN) {
        say_error(seen->heard, KV_OVERFLOW);
        return;
    }
    int size = snprintf(text, sizeof(text), "%" PRId64, (int64_t)sum);
    if (too_long(seen, (uint64_t)size))
        return;
    put(seen, (const uint8_t *)text, (uint32_t)size);
    say_number(seen->heard, (int64_t)sum);
}

static void expire(struct seen *seen)
{
    wide expires_ms, old;
    if (!when(seen, &expires_ms)) {
        say_error(seen->heard, KV_BAD_TIME);
        return;
    }
    bool may = seen->item != NULL;
    if (may) {
        bool expires = seen->item->expires_ms != 0;
        old = expires ? (wide)seen->item->expires_ms : (wide)UINT64_MAX;
        may = !(has(seen, EXPIRE_NX) && expires) && !(has(seen, EXPIRE_XX) && !expires) &&
              !(has(seen, EXPIRE_GT) && expires_ms <= old) &&
              !(has(seen, EXPIRE_LT) && expires_ms >= old);
    }
    say_number(seen->heard, may);
    if (may && expires_ms <= (wide)seen->twin->clock_ms)
        twin_forget(seen->twin, seen->key);
    else if (may)
        put_expiry(seen, (uint64_t)expires_ms);
}

static void persist(struct seen *seen)
{
    bool expires = seen->item != NULL && seen->item->expires_ms != 0;
    say_number(seen->heard, expires);
    if (expires)
        put_expiry(seen, 0);
}

static void get_expire(struct seen *seen)
{
    wide expires_ms;
    if (seen->item == NULL) {
        say(seen->heard, KV_REPLY_NULL);
        return;
    }
    if (!when_later(seen, &expires_ms))
        return;
    say_value(seen->heard, seen->item);
    if (expires_ms != 0 && expires_ms <= (wide)seen->twin->clock_ms)
        twin_forget(seen->twin, seen->key);
    else if (expires_ms != 0 || seen->item->expires_ms != 0)
        put_expiry(seen, (uint64_t)expires_ms);
}

static void rename_key(struct seen *seen)
{
    int to = key_at(seen, 1);
    if (seen->item == NULL) {
        say_error(seen->heard, KV_NO_KEY);
        return;
    }
    bool may = !(has(seen, RENAME_NX) && twin_alive(seen->twin, to) != NULL);
    if (has(seen, RENAME_NX))
        say_number(seen->heard, may);
    else
        say(seen->heard, KV_REPLY_OK);
    if (!may || to == seen->key)
        return;
    twin_copy(seen->twin, to, seen->item, seen->item->expires_ms);
    twin_forget(seen->twin, seen->key);
}

/* To another database, or the same: `to` is where it goes. */
static void copy_to(struct seen *seen, bool is_move)
{
    int64_t own = seen->op->database,
            to = has(seen, COPY_DB) || is_move ? seen->op->numbers[0] : own;
    int key = key_at(seen, 1);
    twin_use(seen->twin, (uint32_t)to);
    bool may = seen->item != NULL &&
               !((is_move || has(seen, COPY_NX)) && twin_alive(seen->twin, key) != NULL);
    if (may)
        twin_copy(seen->twin, key, seen->item, seen->item->expires_ms);
    twin_use(seen->twin, (uint32_t)own);
    if (may && is_move)
        twin_forget(seen->twin, seen->key);
    say_number(seen->heard, may);
}

static void swap(struct seen *seen)
{
    for (int i = 0; i < TWIN_KEYS; i++) {
        struct twin_item *one = &seen->twin->databases[seen->op->numbers[0]][i];
        struct twin_item *other = &seen->twin->databases[seen->op->numbers[1]][i];
        const struct twin_item was_one = *one;
        *one = *other;
        *other = was_one;
    }
    say(seen->heard, KV_REPLY_OK);
}

static void set_version(struct seen *seen)
{
    uint64_t version = seen->item != NULL ? seen->item->version : 0;
    wide expires_ms;
    if (too_long(seen, seen->arguments[1].size) || !when_later(seen, &expires_ms))
        return;
    if (version != (uint64_t)seen->op->numbers[1]) {
        heard_tell(seen->heard, &(struct kv_reply){ .type = KV_REPLY_ERROR,
                                                    .error = KV_OTHER_VERSION,
                                                    .number = (int64_t)version });
        return;
    }
    twin_put(seen->twin, seen->key, seen->arguments[1].bytes, seen->arguments[1].size,
             dead_or_later(seen->twin, expires_ms));
    say_number(seen->heard, (int64_t)seen->twin->last_version);
}

static void together(struct seen *seen)
{
    uint32_t i = 0;
    for (; i < 2 * seen->op->numbers[0]; i += 2) {
        const struct kv_argument *version = &seen->arguments[i + 1];
        twin_use(seen->twin, version->size == 9 ? version->bytes[8] : 0);
        const struct twin_item *item = twin_alive(seen->twin, key_at(seen, i));
        if (bytes_load(version->bytes, 8) != (item != NULL ? item->version : 0)) {
            say(seen->heard, KV_REPLY_NULL_ARRAY);
            return;
        }
    }
    say_array(seen->heard, seen->op->count - i);
    for (; i < seen->op->count; i++) {
        struct kv_op inner;
        ck_assert(kv_op_decode(seen->arguments[i].bytes, seen->arguments[i].size, &inner));
        twin_call(seen->twin, &inner, seen->heard);
    }
}

/* -- Reading ------------------------------------------------------------------------------------ */

/* Redis's own steps, in its order. False: the range is empty. */
static bool range(const struct seen *seen, int64_t size, bool is_strict, int64_t *from, int64_t *to)
{
    *from = seen->op->numbers[0];
    *to = seen->op->numbers[1];
    if (is_strict && *from < 0 && *to < 0 && *from > *to)
        return false;
    if (*from < 0)
        *from = size + *from;
    if (*to < 0)
        *to = size + *to;
    if (*from < 0)
        *from = 0;
    if (*to < 0)
        *to = 0;
    if (*to >= size)
        *to = size - 1;
    return *from <= *to;
}

static bool bits(const struct seen *seen, bool is_strict, int64_t *from, int64_t *to)
{
    if (has(seen, BITMAP_BIT))
        return range(seen, seen->size * 8, is_strict, from, to);
    if (!range(seen, seen->size, is_strict, from, to))
        return false;
    *from *= 8;
    *to = *to * 8 + 7;
    return true;
}

static bool bit(const struct seen *seen, int64_t i)
{
    return bit_of(seen->value, seen->size, i);
}

static void count_bits(struct seen *seen)
{
    int64_t from, to, count = 0;
    if (bits(seen, true, &from, &to))
        for (; from <= to; from++)
            count += bit(seen, from);
    say_number(seen->heard, count);
}

static void find_bit(struct seen *seen)
{
    bool wanted = seen->arguments[1].bytes[0] == 1;
    int64_t from, to;
    if (seen->item == NULL) {
        say_number(seen->heard, wanted ? -1 : 0);
        return;
    }
    bool is_range = bits(seen, false, &from, &to);
    while (is_range && from <= to && bit(seen, from) != wanted)
        from++;
    bool is_found = is_range && (from <= to || (!wanted && !has(seen, BITPOS_END)));
    say_number(seen->heard, is_found ? from : -1);
}

static int64_t left_ms(const struct seen *seen)
{
    uint64_t left = seen->item->expires_ms - seen->twin->clock_ms;
    if (seen->item->expires_ms == 0)
        return -1;
    return left > INT64_MAX ? INT64_MAX : (int64_t)left;
}

static void expiry(struct seen *seen)
{
    wide ms = seen->item == NULL ? -2 : left_ms(seen);
    if (ms >= 0 && has(seen, KV_AT_UNIX))
        ms = (wide)seen->item->expires_ms + seen->twin->unix_ms;
    if (ms > INT64_MAX)
        ms = INT64_MAX;
    if (ms >= 0 && has(seen, TTL_SECONDS))
        ms = (ms + 500) / 1000;
    say_number(seen->heard, (int64_t)ms);
}

static void get_version(struct seen *seen)
{
    if (seen->item == NULL) {
        say(seen->heard, KV_REPLY_NULL);
        return;
    }
    say_array(seen->heard, 3);
    say_value(seen->heard, seen->item);
    say_number(seen->heard, (int64_t)seen->item->version);
    say_number(seen->heard, left_ms(seen));
}

static void each_key(struct seen *seen, enum kv_opcode opcode)
{
    int64_t there = 0;
    if (opcode != KV_OP_EXISTS)
        say_array(seen->heard, seen->op->count);
    for (uint32_t i = 0; i < seen->op->count; i++) {
        const struct twin_item *item = twin_alive(seen->twin, key_at(seen, i));
        there += item != NULL;
        if (opcode == KV_OP_MGET)
            say_value(seen->heard, item);
        else if (opcode == KV_OP_WATCH)
            say_number(seen->heard, item != NULL ? (int64_t)item->version : 0);
    }
    if (opcode == KV_OP_EXISTS)
        say_number(seen->heard, there);
}

static void common(struct seen *seen)
{
    const struct twin_item *other = twin_alive(seen->twin, key_at(seen, 1));
    const struct kv_argument a = { seen->value, (uint32_t)seen->size };
    const struct kv_argument b = { other != NULL ? other->value : (const uint8_t *)"",
                                   other != NULL ? other->value_size : 0 };
    if ((a.size + UINT64_C(1)) * (b.size + UINT64_C(1)) > 262144)
        say_error(seen->heard, KV_TOO_LONG);
    else
        naive_common(&a, &b, seen->op->numbers[0], (enum lcs_reply)seen->op->numbers[1],
                     seen->heard);
}

/* -- All kinds of calls ------------------------------------------------------------------------ */

/* Arguments: k: a key; v: a value; b: a bit; f: a field; g: one to read; e: a name in a collection;
 * *: the last again, some times; 2: the last two; +: all of them. Types: those of the keys, the last
 * for all that follow: s: string; h: hash; m: set; l: list; z: sorted set; y: one or a set; x:
 * stream; w: the same, but the files of streams check it; ?: any; -: no more keys. More arguments: c: a
 * score; i, o: a bound of scores, of names; 0: empty; d: an id; a: that of a new entry; t: one or
 * nothing; r: what XREAD has for one; G, C: the name of a group, of a consumer; s: a time and an id. */
static const struct {
    enum kv_opcode opcode;
    const char *arguments;
    uint32_t weight;
    const char *types;
} kinds[] = {
    { KV_OP_SET, "kv", 12, "s-" },
    { KV_OP_MSET, "kv+", 5, "" },
    { KV_OP_DEL, "k+", 3, "s" },
    { KV_OP_APPEND, "kv", 5, "s-" },
    { KV_OP_SETRANGE, "kv", 4, "s-" },
    { KV_OP_INCRBY, "k", 6, "s" },
    { KV_OP_EXPIRE, "k", 8, "" },
    { KV_OP_PERSIST, "k", 2, "" },
    { KV_OP_GETEX, "k", 4, "s" },
    { KV_OP_RENAME, "kk", 3, "" },
    { KV_OP_COPY, "kk", 5, "" },
    { KV_OP_MOVE, "kk", 4, "" },
    { KV_OP_PUBLISH, "bv", 1, "" },
    { KV_OP_SWAPDB, "", 1, "" },
    { KV_OP_SETBIT, "k", 5, "s" },
    { KV_OP_CAS, "kv", 4, "" },
    { KV_OP_SET_UNIX_TIME, "", 1, "" },
    { KV_OP_HSET, "kev2", 30, "h-" },
    { KV_OP_HDEL, "ke*", 8, "h-" },
    { KV_OP_HINCRBY, "ke", 5, "h-" },
    { KV_OP_SADD, "ke*", 30, "m-" },
    { KV_OP_SREM, "ke*", 8, "m-" },
    { KV_OP_SPOP, "k", 5, "m" },
    { KV_OP_SMOVE, "kke", 5, "mm-" },
    { KV_OP_SSTORE, "kk*", 5, "?m" },
    { KV_OP_LPUSH, "ke*", 30, "l-" },
    { KV_OP_LPOP, "k", 6, "l" },
    { KV_OP_LMPOP, "k*", 3, "l" },
    { KV_OP_LMOVE, "kk", 5, "l" },
    { KV_OP_LSET, "ke", 5, "l-" },
    { KV_OP_LINSERT, "kee", 5, "l-" },
    { KV_OP_LREM, "ke", 5, "l-" },
    { KV_OP_LTRIM, "k", 2, "l" },
    { KV_OP_ZADD, "kce2", 35, "z-" },
    { KV_OP_ZREM, "ke*", 6, "z-" },
    { KV_OP_ZPOP, "k", 4, "z" },
    { KV_OP_ZMPOP, "k*", 2, "z" },
    { KV_OP_ZREMRANGE, "k00", 1, "z-" },
    { KV_OP_ZREMRANGE, "kii", 2, "z-" },
    { KV_OP_ZRANGESTORE, "kk00", 2, "?z-" },
    { KV_OP_ZRANGESTORE, "kkii", 2, "?z-" },
    { KV_OP_ZSTORE, "k0kc2", 3, "y" },
    { KV_OP_XADD, "katev2", 40, "x-" },
    { KV_OP_XTRIM, "kt", 3, "x-" },
    { KV_OP_XDEL, "kd*", 8, "x-" },
    { KV_OP_XSETID, "kdt", 3, "x-" },
    { KV_OP_XGROUP, "kGt", 12, "x-" },
    { KV_OP_XGROUP, "kGC", 6, "x-" },
    { KV_OP_XREADGROUP, "ktGC+", 25, "w" },
    { KV_OP_XACK, "kGd*", 6, "x-" },
    { KV_OP_XCLAIM, "kGCsd*", 8, "x-" },
    { KV_OP_XAUTOCLAIM, "kGCd", 6, "x-" },
    { KV_OP_GET, "k", 2, "s" },
    { KV_OP_MGET, "k+", 2, "" },
    { KV_OP_STRLEN, "k", 1, "s" },
    { KV_OP_GETRANGE, "k", 4, "s" },
    { KV_OP_EXISTS, "k+", 2, "" },
    { KV_OP_TTL, "k", 4, "" },
    { KV_OP_TYPE, "k", 1, "" },
    { KV_OP_GETBIT, "k", 2, "s" },
    { KV_OP_BITCOUNT, "k", 4, "s" },
    { KV_OP_BITPOS, "kb", 6, "s-" },
    { KV_OP_DBSIZE, "", 1, "" },
    { KV_OP_WATCH, "k+", 1, "" },
    { KV_OP_GET_VERSION, "k", 2, "s" },
    { KV_OP_BITOP, "kk*", 3, "?s" },
    { KV_OP_BITFIELD, "kf*", 6, "s-" },
    { KV_OP_BITFIELD_RO, "kg*", 2, "s-" },
    { KV_OP_OBJECT_ENCODING, "k", 1, "" },
    { KV_OP_LCS, "kk", 3, "s" },
    { KV_OP_HGET, "ke", 2, "h-" },
    { KV_OP_HMGET, "ke*", 2, "h-" },
    { KV_OP_HGETALL, "k", 3, "h" },
    { KV_OP_HLEN, "k", 1, "h" },
    { KV_OP_HSTRLEN, "ke", 1, "h-" },
    { KV_OP_HEXISTS, "ke", 1, "h-" },
    { KV_OP_HRANDFIELD, "k", 3, "h" },
    { KV_OP_HSCAN, "k", 3, "h" },
    { KV_OP_SISMEMBER, "ke", 1, "m-" },
    { KV_OP_SMISMEMBER, "ke*", 2, "m-" },
    { KV_OP_SMEMBERS, "k", 2, "m" },
    { KV_OP_SCARD, "k", 1, "m" },
    { KV_OP_SRANDMEMBER, "k", 3, "m" },
    { KV_OP_SSCAN, "k", 3, "m" },
    { KV_OP_SCOMBINE, "k*", 3, "m" },
    { KV_OP_SINTERCARD, "k*", 2, "m" },
    { KV_OP_LLEN, "k", 1, "l" },
    { KV_OP_LINDEX, "k", 2, "l" },
    { KV_OP_LRANGE, "k", 4, "l" },
    { KV_OP_LPOS, "ke", 4, "l-" },
    { KV_OP_LPOS, "ken", 2, "l-" },
    { KV_OP_ZCARD, "k", 1, "z" },
    { KV_OP_ZSCORE, "ke", 2, "z-" },
    { KV_OP_ZMSCORE, "ke*", 2, "z-" },
    { KV_OP_ZRANK, "ke", 3, "z-" },
    { KV_OP_ZCOUNT, "kii", 2, "z-" },
    { KV_OP_ZCOUNT, "koo", 2, "z-" },
    { KV_OP_ZRANGE, "k00", 4, "z-" },
    { KV_OP_ZRANGE, "kii", 4, "z-" },
    { KV_OP_ZRANGE, "koo", 4, "z-" },
    { KV_OP_ZRANDMEMBER, "k", 3, "z" },
    { KV_OP_ZSCAN, "k", 3, "z" },
    { KV_OP_ZCOMBINE, "kc2", 3, "y" },
    { KV_OP_ZINTERCARD, "k*", 2, "y" },
    { KV_OP_XLEN, "k", 1, "x" },
    { KV_OP_XRANGE, "kdd", 6, "x-" },
    { KV_OP_XREAD, "kr2", 5, "w" },
    { KV_OP_XINFO, "k", 3, "x" },
    { KV_OP_XPENDING, "kG", 3, "x-" },
    { KV_OP_XPENDING, "kGdd", 4, "x-" },
    { KV_OP_XPENDING, "kGddC", 4, "x-" },
};
#define KINDS (sizeof(kinds) / sizeof(kinds[0]))

static const char *types_of(enum kv_opcode opcode)
{
    for (size_t i = 0; i < KINDS; i++)
        if (kinds[i].opcode == opcode)
            return kinds[i].types;
    return "";
}

/* -- All of them -------------------------------------------------------------------------------- */

static void clear(struct seen *seen)
{
    for (uint32_t d = 0; d < TWIN_DATABASES; d++) {
        twin_use(seen->twin, d);
        for (int i = 0; i < TWIN_KEYS; i++)
            if (seen->op->numbers[0] == 1 || d == seen->op->database)
                twin_forget(seen->twin, i);
    }
    say(seen->heard, KV_REPLY_OK);
}

static void publish(struct seen *seen)
{
    const struct kv_argument *channel = &seen->arguments[0];
    heard_tell(seen->heard, &(struct kv_reply){ .type = KV_REPLY_NUMBER,
                                                .number = seen->op->numbers[0],
                                                .bytes = channel->bytes,
                                                .size = channel->size });
}

static void count_keys(struct seen *seen)
{
    int64_t count = 0;
    for (int i = 0; i < TWIN_KEYS; i++)
        count += seen->twin->items[i].exists;
    say_number(seen->heard, count);
}

static bool change(struct seen *seen)
{
    switch (seen->op->opcode) {
    case KV_OP_SET:
        return set(seen), true;
    case KV_OP_MSET:
        return set_many(seen), true;
    case KV_OP_DEL:
        return delete_keys(seen), true;
    case KV_OP_APPEND:
        return overwrite(seen, seen->size, &seen->arguments[1]), true;
    case KV_OP_SETRANGE:
        if (seen->arguments[1].size == 0)
            return say_number(seen->heard, seen->size), true;
        return overwrite(seen, seen->op->numbers[0], &seen->arguments[1]), true;
    case KV_OP_INCRBY:
        return add(seen), true;
    case KV_OP_EXPIRE:
        return expire(seen), true;
    case KV_OP_PERSIST:
        return persist(seen), true;
    case KV_OP_GETEX:
        return get_expire(seen), true;
    case KV_OP_RENAME:
        return rename_key(seen), true;
    case KV_OP_COPY:
        return copy_to(seen, false), true;
    case KV_OP_MOVE:
        return copy_to(seen, true), true;
    case KV_OP_SWAPDB:
        return swap(seen), true;
    case KV_OP_SETBIT:
        return set_bit(seen), true;
    case KV_OP_BITOP:
        return combine_bits(seen), true;
    case KV_OP_BITFIELD:
    case KV_OP_BITFIELD_RO:
        return change_fields(seen), true;
    case KV_OP_FLUSHDB:
        return clear(seen), true;
    case KV_OP_CAS:
        return set_version(seen), true;
    case KV_OP_MULTI:
        return together(seen), true;
    case KV_OP_SET_UNIX_TIME:
        seen->twin->unix_ms = seen->op->numbers[0];
        return say(seen->heard, KV_REPLY_OK), true;
    case KV_OP_PUBLISH:
        return publish(seen), true;
    default:
        return false;
    }
}

static void read_it(struct seen *seen)
{
    int64_t from, to;
    switch (seen->op->opcode) {
    case KV_OP_GET:
        say_value(seen->heard, seen->item);
        return;
    case KV_OP_MGET:
    case KV_OP_EXISTS:
    case KV_OP_WATCH:
        each_key(seen, seen->op->opcode);
        return;
    case KV_OP_STRLEN:
        say_number(seen->heard, seen->size);
        return;
    case KV_OP_GETRANGE:
        if (range(seen, seen->size, true, &from, &to))
            say_bytes(seen->heard, KV_REPLY_BYTES, seen->value + from, (size_t)(to - from + 1));
        else
            say_bytes(seen->heard, KV_REPLY_BYTES, "", 0);
        return;
    case KV_OP_TTL:
        expiry(seen);
        return;
    case KV_OP_TYPE:
        say_word(seen->heard, KV_REPLY_STATUS,
                 seen->item == NULL                   ? "none"
                 : seen->item->type == KV_TYPE_HASH   ? "hash"
                 : seen->item->type == KV_TYPE_SET    ? "set"
                 : seen->item->type == KV_TYPE_LIST   ? "list"
                 : seen->item->type == KV_TYPE_ZSET   ? "zset"
                 : seen->item->type == KV_TYPE_STREAM ? "stream"
                                                      : "string");
        return;
    case KV_OP_GETBIT:
        say_number(seen->heard, bit(seen, seen->op->numbers[0]));
        return;
    case KV_OP_BITCOUNT:
        count_bits(seen);
        return;
    case KV_OP_BITPOS:
        find_bit(seen);
        return;
    case KV_OP_DBSIZE:
        count_keys(seen);
        return;
    case KV_OP_GET_VERSION:
        get_version(seen);
        return;
    case KV_OP_OBJECT_ENCODING:
        if (seen->item == NULL)
            say(seen->heard, KV_REPLY_NULL);
        else if (seen->item->type == KV_TYPE_STREAM)
            say_word(seen->heard, KV_REPLY_BYTES, "stream");
        else if (seen->item->type != KV_TYPE_STRING)
            say_word(seen->heard, KV_REPLY_BYTES,
                     !seen->item->is_large              ? "listpack"
                     : seen->item->type == KV_TYPE_LIST ? "quicklist"
                     : seen->item->type == KV_TYPE_ZSET ? "skiplist"
                                                        : "hashtable");
        else if (number_of(seen, &from))
            say_word(seen->heard, KV_REPLY_BYTES, "int");
        else
            say_word(seen->heard, KV_REPLY_BYTES, seen->size > 44 ? "raw" : "embstr");
        return;
    case KV_OP_LCS:
        common(seen);
        return;
    default:
        ck_abort_msg("opcode %d", seen->op->opcode);
    }
}

static bool has_wrong_type(const struct seen *seen)
{
    const enum kv_opcode opcode = seen->op->opcode;
    const char *types = types_of(opcode);
    bool needs_old = opcode == KV_OP_SET || opcode == KV_OP_DEL;
    bool is_of_one = opcode == KV_OP_LMPOP || opcode == KV_OP_ZMPOP; /* that exists */
    bool needs_first = opcode == KV_OP_SMOVE || opcode == KV_OP_LMOVE;
    if (needs_old && !has(seen, SET_GET))
        return false;
    for (uint32_t i = 0; *types != '\0' && i < seen->op->count; i++) {
        char type = *types;
        types += types[1] != '\0';
        if (type == '-')
            return false;
        const struct twin_item *item =
            strchr("?yw", type) != NULL ? NULL : twin_alive(seen->twin, key_at(seen, i));
        if (item != NULL && item->type != (type == 's'   ? KV_TYPE_STRING
                                           : type == 'h' ? KV_TYPE_HASH
                                           : type == 'l' ? KV_TYPE_LIST
                                           : type == 'z' ? KV_TYPE_ZSET
                                           : type == 'x' ? KV_TYPE_STREAM
                                                         : KV_TYPE_SET))
            return true;
        if (item != NULL ? is_of_one : needs_first)
            return false;
    }
    return false;
}

void twin_call(struct twin *twin, const struct kv_op *op, struct heard *heard)
{
    struct seen seen = { .twin = twin, .op = op, .heard = heard, .value = (uint8_t *)"" };
    size_t offset = 0;
    ck_assert_uint_le(op->count, ARGUMENTS_MAX);
    twin_use(twin, op->database);
    for (uint32_t i = 0; kv_op_next(op, &offset, &seen.arguments[i]); i++)
        ;
    if (op->count > 0 && op->opcode != KV_OP_MULTI && op->opcode != KV_OP_PUBLISH) {
        seen.key = key_at(&seen, 0);
        seen.item = twin_alive(twin, seen.key);
    }
    if (seen.item != NULL) {
        seen.value = seen.item->value;
        seen.size = seen.item->value_size;
    }
    if (has_wrong_type(&seen))
        say_error(heard, KV_WRONG_TYPE);
    else if (!twin_call_samples(&seen) && !twin_call_elements(&seen) && !twin_call_lists(&seen) &&
             !twin_call_scores(&seen) && !twin_call_streams(&seen) && !change(&seen))
        read_it(&seen);
    twin_use(twin, 0);
}

/* -- At random ---------------------------------------------------------------------------------- */

#define VALUE_MAX 6000

static size_t any_kind(struct twin *twin)
{
    uint32_t all = 0, i = 0;
    for (size_t k = 0; k < KINDS; k++)
        all += kinds[k].weight;
    uint32_t chosen = twin_any(twin, all);
    while (chosen >= kinds[i].weight)
        chosen -= kinds[i++].weight;
    return i;
}

/* Mostly one of few, so that calls meet, and one that has values of the type. */
static int any_key(struct twin *twin, char type)
{
    int i = (int)twin_any(twin, twin_any(twin, 8) == 0 ? TWIN_KEYS / 6 * 6 : 24);
    if (twin_any(twin, 10) == 0 || strchr("?-", type) != NULL)
        return i; /* also without a type */
    type = type == 'y' ? 'z' : type == 'w' ? 'x' : type;
    return i - i % 6 + (int)strcspn("shmlzx", (char[]){ type, '\0' });
}

/* Near the time, in steps of 100 ms, so that many are there; or a part of one, or nothing. */
static struct kv_argument any_id(struct twin *twin, char kind, uint8_t *room)
{
    static const uint32_t sizes[][4] = { ['d'] = { 16, 16, 16, 16 },
                                         ['a'] = { 0, 0, 8, 16 },
                                         ['t'] = { 0, 0, 0, 16 },
                                         ['r'] = { 0, 1, 16, 16 } };
    const uint64_t now = twin->clock_ms + (uint64_t)twin->unix_ms;
    bytes_store(room, 8, now - now % 100 - (kind == 'a' ? 0 : 100 * twin_any(twin, 30)));
    bytes_store(room + 8, 8, twin_any(twin, 3));
    return (struct kv_argument){ room, sizes[(uint8_t)kind][twin_any(twin, 4)] };
}

static struct kv_argument any_name(struct twin *twin, uint8_t *room)
{
    uint32_t i = twin_any(twin, 200);
    int size = snprintf((char *)room, 300, "%u%*s", i, i % 50 == 0 ? 250 : (int)(i % 7), "");
    return (struct kv_argument){ room, i == 7 ? 0 : (uint32_t)size };
}

/* A score, a bound of scores or names, or nothing. */
static struct kv_argument any_scored(struct twin *twin, char kind, uint8_t *room)
{
    double score = (double)twin_any(twin, 20) - 5;
    if (twin_any(twin, 50) == 0)
        score = __builtin_inf();
    memcpy(room, &score, 8);
    room[8] = (uint8_t)twin_any(twin, 2);
    if (kind != 'o')
        return (struct kv_argument){ room, kind == 'c' ? 8 : kind == 'i' ? 9 : 0 };
    struct kv_argument name = any_name(twin, room + 1);
    room[0] = (uint8_t) "-+[(("[twin_any(twin, 5)];
    return (struct kv_argument){ room, name.size + 1 };
}

static struct kv_argument any_value(struct twin *twin, uint8_t *room)
{
    static const uint32_t sizes[] = { 0, 1, 3, 12, 100, 1000, VALUE_MAX };
    uint32_t size = twin_any(twin, 1 + sizes[twin_any(twin, 7)]);
    if (twin_any(twin, 3) == 0) {
        int printed =
            snprintf((char *)room, 32, "%" PRId64, (int64_t)twin_any64(twin) >> twin_any(twin, 64));
        return (struct kv_argument){ room, (uint32_t)printed };
    }
    memset(room, twin_any(twin, 2) == 0 ? 0 : 0xff, size);
    if (size > 0)
        room[twin_any(twin, size)] = (uint8_t)twin_any(twin, 256);
    return (struct kv_argument){ room, size };
}

static int64_t any_number(struct twin *twin)
{
    static const int64_t edges[] = { 0, 1, -1, INT64_MAX, INT64_MIN };
    int64_t now = (int64_t)twin->clock_ms + twin->unix_ms;
    switch (twin_any(twin, 8)) {
    case 0:
        return edges[twin_any(twin, 5)];
    case 1:
        return now + twin_any(twin, 300) - 100;
    case 2:
        return INT64_MAX - now - twin_any(twin, 3);
    case 3:
        return (int64_t)twin_any(twin, 40000);
    case 4:
        return (int64_t)twin->last_version - twin_any(twin, 3);
    default:
        return (int64_t)twin_any(twin, 300) - 100;
    }
}

static struct kv_argument any_field(struct twin *twin, uint32_t actions, uint8_t *room)
{
    bool is_signed = twin_any(twin, 2) == 0;
    const struct kv_field field = {
        .action = (enum kv_field_action)twin_any(twin, actions),
        .overflow = (enum kv_field_overflow)twin_any(twin, 3),
        .is_signed = is_signed,
        .bits = (uint8_t)(1 + twin_any(twin, 63 + is_signed)),
        .offset = twin_any(twin, twin_any(twin, 8) == 0 ? 60000 : 200),
        .number = any_number(twin),
    };
    kv_field_encode(&field, room);
    return (struct kv_argument){ room, KV_FIELD_SIZE };
}

static size_t add_arguments(struct twin *twin, const char *kind, const char *types,
                            struct kv_op *op, uint8_t *bytes)
{
    static uint8_t room[VALUE_MAX + 1];
    size_t size = 0;
    for (const char *at = kind; *at != '\0'; at++) {
        struct kv_argument argument = { room, 1 };
        if (*at == '+' || *at == '*' || *at == '2') {
            if (op->count < 8 && twin_any(twin, *at == '+' ? 2 : 4) > 0)
                at = *at == '+' ? kind - 1 : at - (*at == '*' ? 2 : 3);
            continue;
        }
        if (*at == 'k') {
            const struct twin_key *key = &twin->keys[any_key(twin, *types)];
            argument = (struct kv_argument){ key->bytes, key->size };
            types += *types != '\0' && types[1] != '\0';
        } else if (*at == 'e') {
            argument = any_name(twin, room);
        } else if (strchr("ci0o", *at) != NULL) {
            argument = any_scored(twin, *at, room);
        } else if (*at == 'G' || *at == 'C') {
            argument.size =
                (uint32_t)snprintf((char *)room, 300, "%*s%u", twin_any(twin, 20) == 0 ? 250 : 1,
                                   "", twin_any(twin, 3));
        } else if (*at == 's') {
            bytes_store(room, 8, twin_any(twin, 2) * (twin->clock_ms + (uint64_t)twin->unix_ms));
            (void)any_id(twin, 'd', room + 8);
            argument.size = 24;
        } else if (strchr("datr", *at) != NULL) {
            argument = any_id(twin, *at, room);
        } else if (*at == 'n') {
            bytes_store(room, 8, twin_any(twin, 300));
            argument = (struct kv_argument){ room, 8 };
        } else if (*at == 'v') {
            argument = any_value(twin, room);
        } else if (*at == 'b') {
            room[0] = (uint8_t)twin_any(twin, 2);
        } else {
            argument = any_field(twin, *at == 'f' ? 3 : 1, room);
        }
        size += kv_argument_encode(&argument, bytes + size);
        op->count++;
    }
    return size;
}

/* Numbers and options are tried until they are proper: rarely with many, or none would be. */
static void choose_rest(struct twin *twin, struct kv_op *op)
{
    do {
        op->options = 0;
        for (uint32_t n = twin_any(twin, 4); n > 0; n--)
            op->options |= (uint16_t)(1u << twin_any(twin, 13));
        for (int i = 0; i < 2; i++)
            op->numbers[i] = twin_any(twin, 3) == 0 ? 0 : any_number(twin);
        if (op->opcode == KV_OP_SETBIT)
            op->numbers[1] &= 1;
        if (op->opcode == KV_OP_SSTORE || op->opcode == KV_OP_SCOMBINE ||
            op->opcode == KV_OP_ZSTORE || op->opcode == KV_OP_ZCOMBINE) {
            op->numbers[0] = twin_any(twin, 3);
            op->numbers[1] = op->opcode == KV_OP_ZSTORE ? twin_any(twin, 3) : 0;
        }
        if (op->opcode == KV_OP_HRANDFIELD || op->opcode == KV_OP_SRANDMEMBER ||
            op->opcode == KV_OP_ZRANDMEMBER)
            op->numbers[1] = (int64_t)twin_any(twin, 300) - 100;
        /* Where a piece of a sorted set ends depends on what its index still has: ask for all. */
        if (op->opcode == KV_OP_HSCAN || op->opcode == KV_OP_SSCAN || op->opcode == KV_OP_ZSCAN) {
            op->numbers[0] = twin_any(twin, 2) == 0 ? 0 : twin_any(twin, UINT32_MAX);
            op->numbers[1] = op->opcode == KV_OP_ZSCAN ? 1000 : twin_any(twin, 50);
        }
        if (op->opcode == KV_OP_APPEND || op->opcode == KV_OP_SETRANGE ||
            op->opcode == KV_OP_SETBIT || op->opcode == KV_OP_BITFIELD)
            op->options |= twin_any(twin, 3) == 0 ? 0 : KV_IN_PARTS;
        if (op->opcode == KV_OP_BITOP || op->opcode == KV_OP_LCS)
            op->numbers[0] = twin_any(twin, 4);
        if (op->opcode == KV_OP_LCS)
            op->numbers[1] = twin_any(twin, 4);
        if (op->opcode == KV_OP_SET_UNIX_TIME)
            op->numbers[0] = INT64_C(1700000000000) + twin_any(twin, 50);
        if (op->opcode == KV_OP_COPY || op->opcode == KV_OP_MOVE || op->opcode == KV_OP_SWAPDB)
            op->numbers[0] = twin_any(twin, TWIN_DATABASES);
        if (op->opcode == KV_OP_XGROUP)
            op->numbers[0] = twin_any(twin, 5);
        if (op->opcode == KV_OP_XINFO) /* those of groups have a test of their own */
            op->numbers[0] = XINFO_STREAM;
        if (op->opcode == KV_OP_SWAPDB)
            op->numbers[1] = twin_any(twin, TWIN_DATABASES);
    } while (!kv_op_is_valid(op));
}

/* Mostly the first. */
static uint32_t any_database(struct twin *twin)
{
    return twin_any(twin, 2) == 0 ? 0 : twin_any(twin, TWIN_DATABASES);
}

static struct kv_op any_simple(struct twin *twin)
{
    static uint8_t room[9 * (4 + KV_KEY_SIZE_MAX + 4 + VALUE_MAX)]; /* seldom full */
    size_t kind = any_kind(twin);
    struct kv_op op = {
        .opcode = kinds[kind].opcode,
        .value_max = twin_any(twin, 10) == 0 ? twin_any(twin, 200) : 8000,
        .arguments = room,
        .database = any_database(twin),
    };
    op.arguments_size = add_arguments(twin, kinds[kind].arguments, kinds[kind].types, &op, room);
    choose_rest(twin, &op);
    uint8_t *bytes = (uint8_t *)malloc(op.arguments_size + 1);
    assert(bytes != NULL);
    memcpy(bytes, room, op.arguments_size);
    op.arguments = bytes;
    return op;
}

static size_t add_watched(struct twin *twin, struct kv_op *op, uint8_t *bytes)
{
    size_t size = 0;
    for (; op->numbers[0] < 3 && twin_any(twin, 2) == 0; op->numbers[0]++) {
        uint8_t version[KV_WATCHED_SIZE_MAX];
        int i = any_key(twin, '?');
        uint32_t database = any_database(twin);
        twin_use(twin, database);
        const struct twin_item *item = twin_alive(twin, i);
        uint64_t is = item != NULL ? item->version : 0, other = twin_any(twin, 20);
        uint32_t version_size =
            kv_watched_encode(database, other < 2 && is > 0 ? is - 1 + 2 * other : is, version);
        twin_use(twin, 0);
        const struct kv_argument pair[] = { { twin->keys[i].bytes, twin->keys[i].size },
                                            { version, version_size } };
        size += kv_argument_encode(&pair[0], bytes + size);
        size += kv_argument_encode(&pair[1], bytes + size);
        op->count += 2;
    }
    return size;
}

static struct kv_op any_together(struct twin *twin)
{
    uint8_t *bytes = (uint8_t *)malloc(3 * (KV_KEY_SIZE_MAX + 8 + KV_WATCHED_SIZE_MAX));
    assert(bytes != NULL);
    struct kv_op op = { .opcode = KV_OP_MULTI };
    op.arguments_size = add_watched(twin, &op, bytes);
    for (uint32_t n = twin_any(twin, 6); n > 0; n--) {
        struct kv_op inner = any_simple(twin);
        size_t size = KV_OP_HEADER_SIZE + inner.arguments_size;
        bytes = (uint8_t *)realloc(bytes, op.arguments_size + kv_argument_size(size));
        assert(bytes != NULL);
        uint8_t *end = bytes + op.arguments_size;
        bytes_store(end, 4, size);
        kv_op_encode(&inner, end + 4);
        memcpy(end + 4 + KV_OP_HEADER_SIZE, inner.arguments, inner.arguments_size);
        op.arguments_size += kv_argument_size(size);
        op.count++;
        free((void *)(uintptr_t)inner.arguments);
    }
    op.arguments = bytes;
    ck_assert(kv_op_is_valid(&op));
    return op;
}

struct kv_op twin_any_call(struct twin *twin)
{
    if (twin_any(twin, 1000) == 0)
        return (struct kv_op){ .opcode = KV_OP_FLUSHDB,
                               .numbers = { twin_any(twin, 2) },
                               .database = any_database(twin) };
    return twin_any(twin, 10) == 0 ? any_together(twin) : any_simple(twin);
}
