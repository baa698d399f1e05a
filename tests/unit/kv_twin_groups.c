/* What the naive twin does with calls on the groups of streams: it looks at all elements, one after
 * the other. */
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/types/stream_group.h"
#include "tests/unit/kv_twin_streams.h"

/* The first bytes of the names of elements. */
enum { GROUP = 1, CONSUMER, PENDING, OWNED, CALLED };

struct group {
    uint64_t number;
    struct id last;
    uint64_t read_1;
};

/* Finds an element by its whole name. */
static const struct kv_argument *find(const struct kv_argument *name)
{
    const uint32_t i = twin_find(&stream, name);
    return i < stream.count ? &stream.elements[i].value : NULL;
}

static void drop(const struct kv_argument *name)
{
    const uint32_t i = twin_find(&stream, name);
    if (i < stream.count)
        twin_splice(&stream, i, 1, NULL);
}

/* The byte, the numbers, and the text. */
static struct kv_argument name_of(uint8_t part, const uint64_t *list, uint32_t count,
                                  const struct kv_argument *text)
{
    uint8_t bytes[2000];
    const struct kv_argument front = numbers(part, list, count);
    memcpy(bytes, front.bytes, front.size);
    if (text != NULL)
        memcpy(bytes + front.size, text->bytes, text->size);
    return keep(bytes, front.size + (text != NULL ? text->size : 0));
}

static bool read_group(const struct kv_argument *name, struct group *group)
{
    const struct kv_argument of = name_of(GROUP, NULL, 0, name), *value = find(&of);
    uint64_t list[4];
    if (value == NULL)
        return false;
    read_numbers(value, 0, list, 4);
    *group = (struct group){ list[0], { list[1], list[2] }, list[3] };
    return true;
}

static void write_group(const struct kv_argument *name, const struct group *group)
{
    const uint64_t list[] = { group->number, group->last.ms, group->last.seq, group->read_1 };
    put(name_of(GROUP, NULL, 0, name), numbers(16, list, 4));
}

/* number, seen, active */
static bool read_consumer(const struct group *group, const struct kv_argument *name,
                          uint64_t list[3])
{
    const struct kv_argument of = name_of(CONSUMER, &group->number, 1, name), *value = find(&of);
    if (value != NULL)
        read_numbers(value, 0, list, 3);
    return value != NULL;
}

static void write_consumer(const struct group *group, const struct kv_argument *name,
                           const uint64_t list[3])
{
    put(name_of(CONSUMER, &group->number, 1, name), numbers(16, list, 3));
}

static uint64_t now_of(const struct seen *seen)
{
    return seen->twin->clock_ms + (uint64_t)seen->twin->unix_ms;
}

static bool take_consumer(const struct seen *seen, const struct group *group,
                          const struct kv_argument *name, uint64_t list[3])
{
    if (read_consumer(group, name, list))
        return false;
    head[NAMED]++;
    write_head();
    list[0] = head[NAMED];
    list[1] = now_of(seen);
    list[2] = 0;
    put(name_of(CALLED, list, 1, NULL), *name);
    write_consumer(group, name, list);
    return true;
}

/* consumer, since, times */
static bool read_pending(const struct group *group, const struct id *id, uint64_t list[3])
{
    const uint64_t name[] = { group->number, id->ms, id->seq };
    const struct kv_argument of = numbers(PENDING, name, 3), *value = find(&of);
    if (value != NULL)
        read_numbers(value, 0, list, 3);
    return value != NULL;
}

static void write_pending(const struct group *group, const struct id *id, const uint64_t list[3])
{
    uint64_t old[3];
    const bool exists = read_pending(group, id, old), is_moved = exists && old[0] != list[0];
    if (is_moved) {
        const struct kv_argument owned = numbers(OWNED, (uint64_t[]){ old[0], id->ms, id->seq }, 3);
        drop(&owned);
    }
    put(numbers(PENDING, (uint64_t[]){ group->number, id->ms, id->seq }, 3), numbers(16, list, 3));
    if (is_moved || !exists)
        put(numbers(OWNED, (uint64_t[]){ list[0], id->ms, id->seq }, 3), keep("", 0));
}

static bool drop_pending(const struct group *group, const struct id *id)
{
    uint64_t old[3];
    if (!read_pending(group, id, old))
        return false;
    const struct kv_argument name =
        numbers(PENDING, (uint64_t[]){ group->number, id->ms, id->seq }, 3);
    const struct kv_argument owned = numbers(OWNED, (uint64_t[]){ old[0], id->ms, id->seq }, 3);
    drop(&name);
    drop(&owned);
    return true;
}

/* The ids of the elements of a part and an owner, from one id on. */
static uint32_t list_ids(uint8_t part, uint64_t owner, const struct id *from, struct id *ids)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < stream.count; i++) {
        uint64_t list[3];
        if (stream.elements[i].name.bytes[0] != part)
            continue;
        read_numbers(&stream.elements[i].name, 1, list, 3);
        const struct id id = { list[1], list[2] };
        if (list[0] == owner && compare_ids(&id, from) >= 0)
            ids[count++] = id;
    }
    return count;
}

static uint32_t find_entry(const struct id *id)
{
    uint32_t i = 0;
    for (; i < stream.count; i++) {
        const struct id other = is_entry(i) ? id_at(i) : (struct id){ 0, 0 };
        if (is_entry(i) && compare_ids(&other, id) == 0)
            break;
    }
    return i;
}

/* -- What a group has read ----------------------------------------------------------------------- */

static bool has_gaps(const struct id *from)
{
    const struct id deleted = { head[DELETED_MS], head[DELETED_SEQ] }, none = { 0, 0 };
    if (entries() == 0 || compare_ids(&deleted, &none) == 0)
        return false;
    const struct id first = id_at(stream.count - entries());
    return compare_ids(&first, &deleted) <= 0 && compare_ids(from, &deleted) <= 0;
}

static uint64_t read_up_to_1(const struct id *id)
{
    const uint64_t count = entries(), ever = head[REMOVED] + count;
    const struct id last = last_id(), none = { 0, 0 };
    if (ever == 0)
        return 1;
    if (compare_ids(id, &last) == 0 || (count == 0 && compare_ids(id, &last) < 0))
        return ever + 1;
    if (compare_ids(id, &last) > 0 || has_gaps(&none))
        return 0;
    const struct id first = id_at(stream.count - (uint32_t)count);
    return compare_ids(id, &first) > 0 ? 0 : ever - count + 1 + (compare_ids(id, &first) == 0);
}

static void note_read(struct group *group, const struct id *id)
{
    group->read_1 = group->read_1 != 0 && !has_gaps(id) ? group->read_1 + 1 : read_up_to_1(id);
    group->last = *id;
}

/* -- XGROUP -------------------------------------------------------------------------------------- */

static void drop_part(uint8_t part, uint64_t owner)
{
    uint32_t from = 0, count = 0;
    for (uint32_t i = 0; i < stream.count; i++) {
        uint64_t number;
        if (stream.elements[i].name.bytes[0] != part)
            continue;
        read_numbers(&stream.elements[i].name, 1, &number, 1);
        from = number < owner ? i + 1 : from;
        count += number == owner;
    }
    while (from < stream.count && stream.elements[from].name.bytes[0] < part)
        from++;
    if (count > 0)
        twin_splice(&stream, from, count, NULL);
}

static void drop_consumer(const struct group *group, const struct kv_argument *name)
{
    uint64_t list[3];
    (void)read_consumer(group, name, list);
    const struct kv_argument called = numbers(CALLED, list, 1);
    const struct kv_argument of = name_of(CONSUMER, &group->number, 1, name);
    drop_part(OWNED, list[0]);
    drop(&called);
    drop(&of);
}

static bool first_consumer(const struct group *group, struct kv_argument *name)
{
    for (uint32_t i = 0; i < stream.count; i++) {
        uint64_t number;
        const struct kv_argument *of = &stream.elements[i].name;
        if (of->bytes[0] != CONSUMER)
            continue;
        read_numbers(of, 1, &number, 1);
        const uint32_t size = numbers(CONSUMER, &number, 1).size;
        *name = (struct kv_argument){ of->bytes + size, of->size - size };
        if (number == group->number)
            return true;
    }
    return false;
}

static int64_t delete_consumer(const struct group *group, const struct kv_argument *name)
{
    static struct id ids[TWIN_ELEMENTS_MAX];
    const struct id none = { 0, 0 };
    uint64_t list[3];
    if (!read_consumer(group, name, list))
        return 0;
    const uint32_t count = list_ids(OWNED, list[0], &none, ids);
    for (uint32_t i = 0; i < count; i++)
        (void)drop_pending(group, &ids[i]);
    drop_consumer(group, name);
    return count;
}

static void change_group(const struct seen *seen)
{
    const struct kv_argument *name = &seen->arguments[1], *third = &seen->arguments[2];
    const int64_t action = seen->op->numbers[0];
    struct kv_argument consumer;
    struct group group;
    uint64_t list[3];
    int64_t answer = 0;
    const bool has_group = read_group(name, &group);
    if (seen->item == NULL && !has(seen, XGROUP_MKSTREAM)) {
        say_error(seen->heard, KV_NO_STREAM);
        return;
    }
    if (has_group && action == XGROUP_CREATE) {
        say_error(seen->heard, KV_GROUP_EXISTS);
        return;
    }
    if (!has_group && action != XGROUP_CREATE && action != XGROUP_DESTROY) {
        say_error(seen->heard, KV_NO_GROUP);
        return;
    }
    if (action <= XGROUP_SETID) {
        if (action == XGROUP_CREATE) {
            group.number = ++head[NAMED];
            write_head();
        }
        group.last = third->size > 0 ? id_of(third) : last_id();
        group.read_1 = (uint64_t)seen->op->numbers[1];
        write_group(name, &group);
        say(seen->heard, KV_REPLY_OK);
        write_stream(seen);
        return;
    }
    if (action == XGROUP_DESTROY && has_group) {
        while (first_consumer(&group, &consumer))
            drop_consumer(&group, &consumer);
        drop_part(PENDING, group.number);
        const struct kv_argument of = name_of(GROUP, NULL, 0, name);
        drop(&of);
        answer = 1;
    } else if (action == XGROUP_CREATECONSUMER) {
        answer = take_consumer(seen, &group, third, list);
    } else if (action == XGROUP_DELCONSUMER) {
        const bool exists = read_consumer(&group, third, list);
        answer = delete_consumer(&group, third);
        if (exists)
            write_stream(seen);
        say_number(seen->heard, answer);
        return;
    }
    if (answer > 0)
        write_stream(seen);
    say_number(seen->heard, answer);
}

/* -- Reading ------------------------------------------------------------------------------------- */

static void write_key(const struct seen *seen, int key)
{
    const struct twin_item *item = twin_alive(seen->twin, key);
    twin_write_list(seen->twin, key, &stream, item != NULL ? item->expires_ms : 0);
}

/* What a reading tells: ids that the consumer has, or those that the group has not read. */
static uint32_t list_told(const struct seen *seen, uint32_t n, const struct group *group,
                          uint64_t consumer, struct id *ids)
{
    const struct kv_argument *after = &seen->arguments[n + 1];
    struct id from = after->size > 0 ? id_of(after) : group->last;
    uint32_t count = 0;
    from.ms += ++from.seq == 0;
    if (after->size > 0) {
        count = list_ids(OWNED, consumer, &from, ids);
    } else {
        for (uint32_t i = 0; i < stream.count; i++) {
            const struct id id = is_entry(i) ? id_at(i) : (struct id){ 0, 0 };
            if (is_entry(i) && compare_ids(&id, &from) >= 0)
                ids[count++] = id;
        }
    }
    const int64_t most = seen->op->numbers[0];
    return most > 0 && most < count ? (uint32_t)most : count;
}

static void say_or_null(const struct seen *seen, const struct id *id)
{
    const uint32_t i = find_entry(id);
    if (i < stream.count) {
        say_entry(seen, i);
        return;
    }
    say_array(seen->heard, 2);
    say_id(seen, id);
    say(seen->heard, KV_REPLY_NULL_ARRAY);
}

static void read_one(const struct seen *seen, uint32_t n, bool is_told)
{
    static struct id ids[TWIN_ELEMENTS_MAX];
    const struct kv_argument *name = &seen->arguments[n + 2], *consumer = &seen->arguments[n + 3];
    const bool is_again = seen->arguments[n + 1].size > 0;
    const uint64_t now = now_of(seen);
    struct group group;
    uint64_t list[3], pending[3];
    (void)read_group(name, &group);
    (void)take_consumer(seen, &group, consumer, list);
    list[1] = now;
    if (is_told) {
        const uint32_t count = list_told(seen, n, &group, list[0], ids);
        heard_tell(seen->heard, &(struct kv_reply){ .type = KV_REPLY_STREAM, .number = 2 });
        say_bytes(seen->heard, KV_REPLY_BYTES, seen->arguments[n].bytes, seen->arguments[n].size);
        say_array(seen->heard, count);
        for (uint32_t i = 0; i < count; i++) {
            say_or_null(seen, &ids[i]);
            if (is_again &&
                (find_entry(&ids[i]) == stream.count || !read_pending(&group, &ids[i], pending)))
                continue;
            if (!is_again)
                note_read(&group, &ids[i]);
            const uint64_t given[] = { list[0], now, is_again ? pending[2] + 1 : 1 };
            if (is_again || !has(seen, XREADGROUP_NOACK))
                write_pending(&group, &ids[i], given);
        }
        if (!is_again && count > 0 && !has(seen, XREADGROUP_NOACK))
            list[2] = now + 1;
        if (!is_again)
            write_group(name, &group);
    }
    write_consumer(&group, consumer, list);
    write_key(seen, key_at(seen, n));
}

static void read_groups(const struct seen *seen)
{
    static struct id ids[TWIN_ELEMENTS_MAX];
    bool are_told[ARGUMENTS_MAX] = { false };
    bool has_all = true;
    int64_t told = 0;
    if (has_other_type(seen, 4))
        return;
    for (uint32_t n = 0; n < seen->op->count; n += 4) {
        struct group group;
        read_stream(twin_alive(seen->twin, key_at(seen, n)));
        const bool has_group = read_group(&seen->arguments[n + 2], &group);
        has_all = has_all && has_group;
        are_told[n] = has_group &&
                      (seen->arguments[n + 1].size > 0 || list_told(seen, n, &group, 0, ids) > 0);
        told += are_told[n];
    }
    if (!has_all)
        say_error(seen->heard, KV_NO_GROUP);
    else if (told == 0)
        say(seen->heard, KV_REPLY_NULL_ARRAY);
    else
        heard_tell(seen->heard, &(struct kv_reply){ .type = KV_REPLY_STREAMS, .number = told });
    for (uint32_t n = 0; n < seen->op->count && has_all; n += 4) {
        read_stream(twin_alive(seen->twin, key_at(seen, n)));
        read_one(seen, n, are_told[n]);
    }
}

static void acknowledge(const struct seen *seen)
{
    struct group group;
    int64_t removed = 0;
    for (uint32_t n = 2; read_group(&seen->arguments[1], &group) && n < seen->op->count; n++) {
        const struct id id = id_of(&seen->arguments[n]);
        removed += drop_pending(&group, &id);
    }
    if (removed > 0)
        write_stream(seen);
    say_number(seen->heard, removed);
}

/* -- Claiming ------------------------------------------------------------------------------------ */

struct claim {
    struct group group;
    uint64_t consumer[3], since, times_1;
    struct id claimed[TWIN_ELEMENTS_MAX], gone[TWIN_ELEMENTS_MAX];
    uint32_t claims, goes;
};
static struct claim claim;

static void claim_one(const struct seen *seen, const struct id *id)
{
    uint64_t pending[3] = { 0, 0, 1 };
    const bool is_pending = read_pending(&claim.group, id, pending);
    if (find_entry(id) == stream.count) {
        if (drop_pending(&claim.group, id))
            claim.gone[claim.goes++] = *id;
        return;
    }
    if (is_pending ? (int64_t)(now_of(seen) - pending[1]) < seen->op->numbers[0]
                   : !has(seen, XCLAIM_FORCE))
        return;
    const uint64_t times =
        claim.times_1 > 0 ? claim.times_1 - 1 : pending[2] + !has(seen, XCLAIM_JUSTID);
    write_pending(&claim.group, id, (uint64_t[]){ claim.consumer[0], claim.since, times });
    claim.claimed[claim.claims++] = *id;
}

static void end_claim(const struct seen *seen)
{
    if (claim.claims > 0)
        claim.consumer[2] = now_of(seen) + 1;
    write_consumer(&claim.group, &seen->arguments[2], claim.consumer);
    say_array(seen->heard, claim.claims);
    for (uint32_t i = 0; i < claim.claims; i++)
        if (has(seen, XCLAIM_JUSTID))
            say_id(seen, &claim.claimed[i]);
        else
            say_entry(seen, find_entry(&claim.claimed[i]));
}

static void claim_named(const struct seen *seen)
{
    const uint64_t time = bytes_load(seen->arguments[3].bytes, 8), now = now_of(seen);
    const uint64_t since = has(seen, KV_AT_FROM_NOW) ? now - time : time;
    const struct kv_argument second = { seen->arguments[3].bytes + 8, 16 };
    const struct id last = id_of(&second);
    if (has(seen, KV_AT_FROM_NOW | KV_AT_UNIX) && since <= now)
        claim.since = since;
    claim.times_1 = (uint64_t)seen->op->numbers[1];
    if (compare_ids(&last, &claim.group.last) > 0) {
        claim.group.last = last;
        write_group(&seen->arguments[1], &claim.group);
    }
    for (uint32_t n = 4; n < seen->op->count; n++) {
        const struct id id = id_of(&seen->arguments[n]);
        claim_one(seen, &id);
    }
    end_claim(seen);
}

static void claim_idle(const struct seen *seen)
{
    static struct id ids[TWIN_ELEMENTS_MAX];
    const struct id from = id_of(&seen->arguments[3]), none = { 0, 0 };
    const uint32_t all = list_ids(PENDING, claim.group.number, &none, ids);
    const uint32_t count = list_ids(PENDING, claim.group.number, &from, ids);
    const int64_t most = seen->op->numbers[1] < all ? seen->op->numbers[1] : all;
    uint32_t i = 0;
    for (; i < count && i < 10 * most && claim.claims + claim.goes < most; i++)
        claim_one(seen, &ids[i]);
    say_array(seen->heard, 3);
    say_id(seen, i < count ? &ids[i] : &none);
    end_claim(seen);
    say_array(seen->heard, claim.goes);
    for (uint32_t n = 0; n < claim.goes; n++)
        say_id(seen, &claim.gone[n]);
}

static void claim_entries(const struct seen *seen)
{
    if (!read_group(&seen->arguments[1], &claim.group)) {
        say_error(seen->heard, KV_NO_GROUP);
        return;
    }
    claim.claims = claim.goes = 0;
    claim.times_1 = 0;
    claim.since = now_of(seen);
    (void)take_consumer(seen, &claim.group, &seen->arguments[2], claim.consumer);
    claim.consumer[1] = claim.since;
    if (seen->op->opcode == KV_OP_XCLAIM)
        claim_named(seen);
    else
        claim_idle(seen);
    write_stream(seen);
}

/* -- Telling ------------------------------------------------------------------------------------- */

static void say_text(const struct seen *seen, const struct kv_argument *text)
{
    say_bytes(seen->heard, KV_REPLY_BYTES, text->bytes, text->size);
}

static void say_summary(const struct seen *seen, const struct group *group)
{
    static struct id ids[TWIN_ELEMENTS_MAX], others[TWIN_ELEMENTS_MAX];
    const struct id none = { 0, 0 };
    const uint32_t all = list_ids(PENDING, group->number, &none, ids);
    say_array(seen->heard, 4);
    say_number(seen->heard, all);
    if (all == 0) {
        say(seen->heard, KV_REPLY_NULL);
        say(seen->heard, KV_REPLY_NULL);
        say(seen->heard, KV_REPLY_NULL_ARRAY);
        return;
    }
    say_id(seen, &ids[0]);
    say_id(seen, &ids[all - 1]);
    uint32_t busy = 0;
    for (int is_told = 0; is_told < 2; is_told++) {
        if (is_told == 1)
            say_array(seen->heard, busy);
        for (uint32_t i = 0; i < stream.count; i++) {
            const struct kv_argument *name = &stream.elements[i].name;
            uint64_t of, list[3];
            if (name->bytes[0] != CONSUMER)
                continue;
            read_numbers(name, 1, &of, 1);
            read_numbers(&stream.elements[i].value, 0, list, 3);
            const uint32_t count = list_ids(OWNED, list[0], &none, others);
            if (of != group->number || count == 0)
                continue;
            busy += is_told == 0;
            if (is_told == 0)
                continue;
            const uint32_t front = numbers(CONSUMER, &of, 1).size;
            char text[16];
            say_array(seen->heard, 2);
            say_text(seen, &(struct kv_argument){ name->bytes + front, name->size - front });
            say_bytes(seen->heard, KV_REPLY_BYTES, text,
                      (size_t)snprintf(text, sizeof(text), "%u", count));
        }
    }
}

static void say_pending(const struct seen *seen)
{
    static struct id ids[TWIN_ELEMENTS_MAX];
    struct group group;
    uint64_t list[3], pending[3];
    if (!read_group(&seen->arguments[1], &group)) {
        say_error(seen->heard, KV_NO_GROUP);
        return;
    }
    if (seen->op->count == 2) {
        say_summary(seen, &group);
        return;
    }
    const bool has_consumer = seen->op->count == 5;
    if (has_consumer && !read_consumer(&group, &seen->arguments[4], list)) {
        say_array(seen->heard, 0);
        return;
    }
    const struct id from = id_of(&seen->arguments[2]), to = id_of(&seen->arguments[3]);
    const uint32_t all =
        list_ids(has_consumer ? OWNED : PENDING, has_consumer ? list[0] : group.number, &from, ids);
    uint32_t count = 0;
    for (uint32_t i = 0; i < all; i++) {
        (void)read_pending(&group, &ids[i], pending);
        if (compare_ids(&ids[i], &to) <= 0 && count < seen->op->numbers[0] &&
            (seen->op->numbers[1] == 0 ||
             (int64_t)(now_of(seen) - pending[1]) >= seen->op->numbers[1]))
            ids[count++] = ids[i];
    }
    say_array(seen->heard, count);
    for (uint32_t i = 0; i < count; i++) {
        (void)read_pending(&group, &ids[i], pending);
        const struct kv_argument called = numbers(CALLED, pending, 1);
        const int64_t idle = (int64_t)(now_of(seen) - pending[1]);
        say_array(seen->heard, 4);
        say_id(seen, &ids[i]);
        say_text(seen, find(&called));
        say_number(seen->heard, idle > 0 ? idle : 0);
        say_number(seen->heard, (int64_t)pending[2]);
    }
}

bool twin_call_groups(struct seen *seen)
{
    switch (seen->op->opcode) {
    case KV_OP_XGROUP:
        return change_group(seen), true;
    case KV_OP_XREADGROUP:
        return read_groups(seen), true;
    case KV_OP_XACK:
        return acknowledge(seen), true;
    case KV_OP_XCLAIM:
    case KV_OP_XAUTOCLAIM:
        return claim_entries(seen), true;
    case KV_OP_XPENDING:
        return say_pending(seen), true;
    default:
        return false;
    }
}
