/* What the naive twin does with calls on streams: it looks at all elements, one after the other. */
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/collection/pages.h"
#include "kv/types/stream.h"
#include "tests/unit/kv_twin_streams.h"

struct twin_list stream;
uint64_t head[HEAD_NUMBERS];

int compare_ids(const struct id *a, const struct id *b)
{
    return a->ms != b->ms ? (a->ms > b->ms) - (a->ms < b->ms)
                          : (a->seq > b->seq) - (a->seq < b->seq);
}

/* -- Elements ------------------------------------------------------------------------------------ */

/* What this call has written, so that elements can point to it. */
static uint8_t written[1 << 20];
static size_t written_size;

struct kv_argument keep(const void *bytes, size_t size)
{
    uint8_t *at = written + written_size;
    ck_assert_uint_le(written_size + size, sizeof(written));
    if (size > 0)
        memcpy(at, bytes, size);
    written_size += size;
    return (struct kv_argument){ at, (uint32_t)size };
}

struct kv_argument numbers(uint8_t first, const uint64_t *list, uint32_t count)
{
    uint8_t bytes[64];
    uint32_t size = first < 16;
    bytes[0] = first;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t length = 0;
        for (uint64_t rest = list[i]; rest != 0; rest >>= 8)
            length++;
        bytes[size++] = (uint8_t)(16 + length);
        for (uint32_t n = 0; n < length; n++)
            bytes[size++] = (uint8_t)(list[i] >> 8 * (length - 1 - n));
    }
    return keep(bytes, size);
}

void read_numbers(const struct kv_argument *bytes, uint32_t at, uint64_t *list, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        list[i] = 0;
        for (uint32_t length = bytes->bytes[at++] - 16u; length > 0; length--)
            list[i] = list[i] << 8 | bytes->bytes[at++];
    }
}

bool is_entry(uint32_t i)
{
    return stream.elements[i].name.bytes[0] >= 16;
}

struct id id_at(uint32_t i)
{
    uint64_t id[2];
    read_numbers(&stream.elements[i].name, 0, id, 2);
    return (struct id){ id[0], id[1] };
}

static int compare_names(const struct kv_argument *a, const struct kv_argument *b)
{
    int order = memcmp(a->bytes, b->bytes, a->size < b->size ? a->size : b->size);
    return order != 0 ? order : (a->size > b->size) - (a->size < b->size);
}

void put(struct kv_argument name, struct kv_argument value)
{
    const struct twin_element element = { name, value };
    uint32_t i = 0;
    while (i < stream.count && compare_names(&stream.elements[i].name, &name) < 0)
        i++;
    bool exists = i < stream.count && compare_names(&stream.elements[i].name, &name) == 0;
    twin_splice(&stream, i, exists, &element);
}

/* -- What is known beyond the entries ------------------------------------------------------------ */

void write_head(void)
{
    put(keep("", 1), numbers(16, head, HEAD_NUMBERS));
}

void read_stream(const struct twin_item *item)
{
    twin_read_list(item, KV_TYPE_STREAM, &stream);
    memset(head, 0, sizeof(head));
    if (stream.count > 0 && stream.elements[0].name.size == 1)
        read_numbers(&stream.elements[0].value, 0, head, HEAD_NUMBERS);
}

uint32_t entries(void)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < stream.count; i++)
        count += is_entry(i);
    return count;
}

struct id last_id(void)
{
    struct id last = { head[LAST_MS], head[LAST_SEQ] };
    for (uint32_t i = 0; i < stream.count; i++) {
        struct id id = is_entry(i) ? id_at(i) : last;
        last = compare_ids(&id, &last) > 0 ? id : last;
    }
    return last;
}

void write_stream(const struct seen *seen)
{
    twin_write_list(seen->twin, seen->key, &stream,
                    seen->item != NULL ? seen->item->expires_ms : 0);
}

struct id id_of(const struct kv_argument *argument)
{
    return (struct id){ bytes_load(argument->bytes, 8), bytes_load(argument->bytes + 8, 8) };
}

/* -- Changes ------------------------------------------------------------------------------------- */

static void note_last(void)
{
    const struct id last = last_id();
    head[LAST_MS] = last.ms;
    head[LAST_SEQ] = last.seq;
}

static uint32_t batch(void)
{
    uint64_t bytes = 0;
    uint32_t count = 100;
    for (uint32_t i = 0; i < stream.count; i++)
        bytes += string_packed_size(stream.elements[i].name.size) +
                 string_packed_size(stream.elements[i].value.size);
    while (count > 1 && count * bytes > 4096u * stream.count)
        count--;
    return count;
}

static uint32_t trim(const struct seen *seen, const struct kv_argument *least)
{
    const int64_t kept = seen->op->numbers[0], most = seen->op->numbers[1];
    uint32_t removed = 0, first = 0;
    while (first < stream.count && !is_entry(first))
        first++;
    for (uint32_t i = first; i < stream.count; i++) {
        const struct id id = id_at(i),
                        wanted = least->size > 0 ? id_of(least) : (struct id){ 0, 0 };
        bool is_old =
            has(seen, XTRIM_MAXLEN) ? stream.count - i > kept : compare_ids(&id, &wanted) < 0;
        removed += is_old;
    }
    while (has(seen, XTRIM_ABOUT) && removed < entries() && removed % batch() != 0)
        removed--;
    while (most != 0 && removed > most)
        removed--;
    if (removed == 0)
        return 0;
    note_last();
    head[REMOVED] += removed;
    twin_splice(&stream, first, removed, NULL);
    write_head();
    return removed;
}

void say_id(const struct seen *seen, const struct id *id)
{
    char text[64];
    int size = snprintf(text, sizeof(text), "%llu-%llu", (unsigned long long)id->ms,
                        (unsigned long long)id->seq);
    say_bytes(seen->heard, KV_REPLY_BYTES, text, (size_t)size);
}

/* The id that follows `last`, or one with these ms. */
static bool new_id(const struct seen *seen, const struct id *last, struct id *id)
{
    const struct kv_argument *given = &seen->arguments[1];
    uint64_t now = seen->twin->clock_ms + (uint64_t)seen->twin->unix_ms;
    if (given->size == 16) {
        *id = id_of(given);
        return compare_ids(id, last) > 0;
    }
    if (given->size == 8)
        now = bytes_load(given->bytes, 8);
    if (given->size == 8 && now < last->ms)
        return false;
    *id = now > last->ms ? (struct id){ now, 0 } : (struct id){ last->ms, last->seq + 1 };
    return true;
}

/* -- Names that entries share -------------------------------------------------------------------- */

static uint32_t write_string(uint8_t *to, const struct kv_argument *string)
{
    const uint32_t front = string->size < 240 ? 1 : 5;
    to[0] = string->size < 240 ? (uint8_t)string->size : 240;
    if (front == 5)
        bytes_store(to + 1, 4, string->size);
    memcpy(to + front, string->bytes, string->size);
    return front + string->size;
}

static uint32_t packed_size(uint32_t size)
{
    return size + (size < 240 ? 1 : 5);
}

/* The set with these names, which may be new; 0: none. */
static uint8_t set_of(const struct kv_argument *names)
{
    uint64_t set = 1;
    uint32_t bytes = 0;
    for (uint32_t i = 0; i < stream.count; i++) {
        const struct twin_element *element = &stream.elements[i];
        bytes += packed_size(element->name.size) + packed_size(element->value.size);
        if (element->name.bytes[0] != 6)
            continue;
        if (element->value.size == names->size &&
            memcmp(element->value.bytes, names->bytes, names->size) == 0)
            return (uint8_t)set;
        set++;
    }
    if (set > 16 || bytes < 1024)
        return 0;
    put(numbers(6, &set, 1), *names);
    return (uint8_t)set;
}

/* The fields of a call as the value of an entry, if their names are shared. */
static bool share(const struct seen *seen, struct kv_argument *value)
{
    uint8_t names[100000], values[100000] = { 0xf1 };
    uint32_t names_size = 0, values_size = 2, bytes = 0;
    for (uint32_t i = 3; i < seen->op->count; i += 2) {
        names_size += write_string(names + names_size, &seen->arguments[i]);
        values_size += write_string(values + values_size, &seen->arguments[i + 1]);
        bytes += seen->arguments[i + 1].size;
    }
    if (names_size < 16 || names_size > 239 || bytes < (seen->op->count - 3) / 2)
        return false;
    values[1] = set_of(&(struct kv_argument){ keep(names, names_size).bytes, names_size });
    if (values[1] != 0)
        *value = keep(values, values_size);
    return values[1] != 0;
}

static void add(const struct seen *seen)
{
    const struct id last = last_id();
    uint8_t value[100000], *at = value;
    struct id id;
    if (seen->item == NULL && has(seen, XADD_NOMKSTREAM)) {
        say(seen->heard, KV_REPLY_NULL);
        return;
    }
    if (!new_id(seen, &last, &id)) {
        say_error(seen->heard, KV_ID_TOO_SMALL);
        return;
    }
    for (uint32_t i = 3; i < seen->op->count; i++)
        at += write_string(at, &seen->arguments[i]);
    const uint32_t size = (uint32_t)(at - value);
    const struct kv_argument name = numbers(16, (uint64_t[]){ id.ms, id.seq }, 2);
    if (name.size + 1 + size + (size < 240 ? 1 : 5) > seen->op->value_max) {
        say_error(seen->heard, KV_TOO_LONG);
        return;
    }
    struct kv_argument fields = { value, size };
    if (!share(seen, &fields))
        fields = keep(value, size);
    put(name, fields);
    (void)trim(seen, &seen->arguments[2]);
    write_stream(seen);
    say_id(seen, &id);
}

static void delete_ids(const struct seen *seen)
{
    const struct id last = last_id();
    int64_t removed = 0;
    for (uint32_t n = 1; n < seen->op->count; n++) {
        const struct id id = id_of(&seen->arguments[n]);
        for (uint32_t i = 0; i < stream.count; i++) {
            const struct id other = is_entry(i) ? id_at(i) : (struct id){ 0, 0 };
            if (!is_entry(i) || compare_ids(&id, &other) != 0)
                continue;
            const struct id highest = { head[DELETED_MS], head[DELETED_SEQ] };
            if (compare_ids(&id, &highest) > 0) {
                head[DELETED_MS] = id.ms;
                head[DELETED_SEQ] = id.seq;
            }
            twin_splice(&stream, i, 1, NULL);
            removed++;
            break;
        }
    }
    if (removed > 0) {
        head[LAST_MS] = last.ms;
        head[LAST_SEQ] = last.seq;
        head[REMOVED] += (uint64_t)removed;
        write_head();
        write_stream(seen);
    }
    say_number(seen->heard, removed);
}

static void set_last(const struct seen *seen)
{
    const struct id id = id_of(&seen->arguments[1]);
    const struct id deleted = { head[DELETED_MS], head[DELETED_SEQ] };
    const uint64_t count = entries(), added = (uint64_t)seen->op->numbers[0];
    const struct id top = count > 0 ? id_at(stream.count - 1) : id;
    if (seen->item == NULL) {
        say_error(seen->heard, KV_NO_KEY);
    } else if (compare_ids(&id, &top) < 0) {
        say_error(seen->heard, KV_ID_BELOW_LAST);
    } else if (compare_ids(&id, &deleted) < 0) {
        say_error(seen->heard, KV_ID_BELOW_DELETED);
    } else if (has(seen, XSETID_ENTRIESADDED) && added < count) {
        say_error(seen->heard, KV_FEWER_THAN_THERE_ARE);
    } else {
        head[LAST_MS] = id.ms;
        head[LAST_SEQ] = id.seq;
        if (has(seen, XSETID_ENTRIESADDED))
            head[REMOVED] = added - count;
        if (seen->arguments[2].size > 0) {
            head[DELETED_MS] = id_of(&seen->arguments[2]).ms;
            head[DELETED_SEQ] = id_of(&seen->arguments[2]).seq;
        }
        write_head();
        write_stream(seen);
        say(seen->heard, KV_REPLY_OK);
    }
}

/* -- Reading ------------------------------------------------------------------------------------- */

static uint32_t read_strings(const struct kv_argument *value, uint32_t at,
                             struct kv_argument *strings, uint32_t step)
{
    uint32_t count = 0;
    for (; at < value->size; count += step) {
        strings[count].size = value->bytes[at++];
        if (strings[count].size == 240) {
            strings[count].size = (uint32_t)bytes_load(value->bytes + at, 4);
            at += 4;
        }
        strings[count].bytes = value->bytes + at;
        at += strings[count].size;
    }
    return count;
}

void say_entry(const struct seen *seen, uint32_t i)
{
    const struct id id = id_at(i);
    const struct kv_argument *value = &stream.elements[i].value;
    struct kv_argument strings[64];
    uint32_t count;
    if (value->bytes[0] == 0xf1) {
        uint32_t set = 0;
        while (stream.elements[set].name.bytes[0] != 6)
            set++;
        (void)read_strings(&stream.elements[set + value->bytes[1] - 1].value, 0, strings, 2);
        count = read_strings(value, 2, strings + 1, 2);
    } else {
        count = read_strings(value, 0, strings, 1);
    }
    say_array(seen->heard, 2);
    say_id(seen, &id);
    say_array(seen->heard, count);
    for (uint32_t n = 0; n < count; n++)
        say_bytes(seen->heard, KV_REPLY_BYTES, strings[n].bytes, strings[n].size);
}

/* Entries from one id to another, in either direction. Says nothing if there are none, unless it
 * shall. */
struct span {
    struct id from, to;
    int64_t most; /* negative: all */
    bool is_down;
};
static uint32_t count_span(const struct span *span, uint32_t *places)
{
    uint32_t count = 0;
    for (uint32_t n = 0; n < stream.count; n++) {
        uint32_t i = span->is_down ? stream.count - 1 - n : n;
        const struct id id = is_entry(i) ? id_at(i) : (struct id){ 0, 0 };
        if (is_entry(i) && compare_ids(&id, &span->from) >= 0 && compare_ids(&id, &span->to) <= 0 &&
            (span->most < 0 || count < span->most))
            places[count++] = i;
    }
    return count;
}

static void say_span(const struct seen *seen, const struct span *span)
{
    static uint32_t places[TWIN_ELEMENTS_MAX];
    const uint32_t count = count_span(span, places);
    say_array(seen->heard, count);
    for (uint32_t n = 0; n < count; n++)
        say_entry(seen, places[n]);
}

static void say_range(const struct seen *seen)
{
    const struct span span = { id_of(&seen->arguments[1]), id_of(&seen->arguments[2]),
                               seen->op->numbers[0], has(seen, XRANGE_REV) };
    if (seen->item != NULL && span.most == 0)
        say(seen->heard, KV_REPLY_NULL_ARRAY);
    else
        say_span(seen, &span);
}

static struct span span_after(const struct seen *seen, const struct kv_argument *after)
{
    const int64_t most = seen->op->numbers[0];
    struct span span = { { 1, 0 }, { 0, 0 }, most == 0 ? -1 : most, false }; /* nothing */
    if (after->size == 16) {
        span.from = id_of(after);
        span.from.ms += ++span.from.seq == 0;
        span.to = (struct id){ UINT64_MAX, UINT64_MAX };
    } else if (after->size == 1 && entries() > 0) {
        span.from = span.to = id_at(stream.count - 1);
    }
    return span;
}

bool has_other_type(const struct seen *seen, uint32_t group)
{
    for (uint32_t i = 0; i < seen->op->count; i += group) {
        const struct twin_item *item = twin_alive(seen->twin, key_at(seen, i));
        if (item != NULL && item->type != KV_TYPE_STREAM) {
            say_error(seen->heard, KV_WRONG_TYPE);
            return true;
        }
    }
    return false;
}

/* Those after which a client that waits reads on. */
static void say_ids(const struct seen *seen)
{
    uint8_t bytes[16];
    say_array(seen->heard, seen->op->count / 2);
    for (uint32_t i = 0; i < seen->op->count; i += 2) {
        const struct kv_argument *after = &seen->arguments[i + 1];
        read_stream(twin_alive(seen->twin, key_at(seen, i)));
        const struct id id = after->size == 16 ? id_of(after) : last_id();
        bytes_store(bytes, 8, id.ms);
        bytes_store(bytes + 8, 8, id.seq);
        say_bytes(seen->heard, KV_REPLY_BYTES, bytes, sizeof bytes);
    }
}

static void read_streams(const struct seen *seen)
{
    static uint32_t places[TWIN_ELEMENTS_MAX];
    uint32_t told = 0;
    if (has_other_type(seen, 2))
        return;
    for (int is_told = 0; is_told == 0 || (is_told == 1 && told > 0); is_told++) {
        for (uint32_t i = 0; i < seen->op->count; i += 2) {
            read_stream(twin_alive(seen->twin, key_at(seen, i)));
            const struct span span = span_after(seen, &seen->arguments[i + 1]);
            if (count_span(&span, places) == 0)
                continue;
            told++;
            if (is_told == 0)
                continue;
            heard_tell(seen->heard, &(struct kv_reply){ .type = KV_REPLY_STREAM, .number = 2 });
            say_bytes(seen->heard, KV_REPLY_BYTES, seen->arguments[i].bytes,
                      seen->arguments[i].size);
            say_span(seen, &span);
        }
        if (told == 0 && has(seen, XREAD_OR_IDS))
            say_ids(seen);
        else if (told == 0)
            say(seen->heard, KV_REPLY_NULL_ARRAY);
        else if (is_told == 0)
            heard_tell(seen->heard, &(struct kv_reply){ .type = KV_REPLY_STREAMS, .number = told });
    }
}

static void say_named_id(const struct seen *seen, const char *name, struct id id)
{
    say_word(seen->heard, KV_REPLY_BYTES, name);
    say_id(seen, &id);
}

static void say_named(const struct seen *seen, const char *name, uint64_t number)
{
    say_word(seen->heard, KV_REPLY_BYTES, name);
    say_number(seen->heard, (int64_t)number);
}

static void say_info(const struct seen *seen)
{
    const uint32_t count = entries(), first = stream.count - count;
    uint64_t groups = 0;
    if (seen->item == NULL) {
        say_error(seen->heard, KV_NO_KEY);
        return;
    }
    for (uint32_t i = 0; i < first; i++)
        groups += stream.elements[i].name.bytes[0] == 1;
    heard_tell(seen->heard, &(struct kv_reply){ .type = KV_REPLY_MAP, .number = 10 });
    say_named(seen, "length", count);
    say_named(seen, "radix-tree-keys", (count + 99) / 100);
    say_named(seen, "radix-tree-nodes", (count + 99) / 100 + 1);
    say_named_id(seen, "last-generated-id", last_id());
    say_named_id(seen, "max-deleted-entry-id", (struct id){ head[DELETED_MS], head[DELETED_SEQ] });
    say_named(seen, "entries-added", head[REMOVED] + count);
    say_named_id(seen, "recorded-first-entry-id", count > 0 ? id_at(first) : (struct id){ 0, 0 });
    say_named(seen, "groups", groups);
    for (int is_last = 0; is_last < 2; is_last++) {
        say_word(seen->heard, KV_REPLY_BYTES, is_last ? "last-entry" : "first-entry");
        if (count == 0)
            say(seen->heard, KV_REPLY_NULL);
        else
            say_entry(seen, is_last ? stream.count - 1 : first);
    }
}

bool twin_call_streams(struct seen *seen)
{
    const enum kv_opcode opcode = seen->op->opcode;
    if (opcode < KV_OP_XADD || (opcode >= KV_OP_GET && opcode < KV_OP_XLEN))
        return false;
    written_size = 0;
    if (opcode != KV_OP_XREAD && opcode != KV_OP_XREADGROUP)
        read_stream(seen->item);
    switch (opcode) {
    case KV_OP_XADD:
        return add(seen), true;
    case KV_OP_XTRIM: {
        const uint32_t removed = trim(seen, &seen->arguments[1]);
        if (removed > 0)
            write_stream(seen);
        return say_number(seen->heard, removed), true;
    }
    case KV_OP_XDEL:
        return delete_ids(seen), true;
    case KV_OP_XSETID:
        return set_last(seen), true;
    case KV_OP_XLEN:
        return say_number(seen->heard, entries()), true;
    case KV_OP_XRANGE:
        return say_range(seen), true;
    case KV_OP_XREAD:
        return read_streams(seen), true;
    case KV_OP_XINFO:
        return say_info(seen), true;
    default:
        return twin_call_groups(seen);
    }
}
