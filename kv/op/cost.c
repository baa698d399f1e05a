/* Upper bounds for the memory that a call takes and for the size of its answer, from the sizes of the
 * keys that it names; and a guess at its work, which is bounded only when it runs (kv/op/work.h).
 *
 * The bounds also hold for a sequence of calls under way, although each is computed from the store
 * as it is now. The store never grows by more than the sum of their bounds: an appended byte is
 * counted by the call that appends it, and a value of n bytes by the first call that makes it that
 * long.
 *
 * Calls under way may also bring elements to a key: by RENAME, COPY, SUNIONSTORE and the like. Each
 * such element is now in a key that one of them names, or is added by one. So a key then holds no
 * more than it has, and the sums of their `collection` and `added`. These are weights: the bytes of
 * the elements, and OP_WEIGHT_BYTES for each. Such a bound may be far too high, so it is a reason
 * to wait for those calls, and never to refuse. */
#include "kv/base/decimal.h"
#include "kv/op/work.h"
#include "kv/types/acl.h"
#include "kv/types/stream_pel.h"

/* The memory of an item besides key and value: its header, its links, and its place in the heap of
 * expiries. */
#define ITEM_BYTES 96u
/* The same of an expiry alone. */
#define EXPIRY_BYTES 32u
/* The size of an answer with an element, besides its bytes: a pair, a name, a value. */
#define ELEMENT_TOLD (3 * OP_REPLY_BYTES)
/* If no answer with some elements is longer than this, their collection is not looked up. */
#define SMALL_TOLD 1024u
/* The work of KV_OP_LCS, and the size of its answer: up to 512 matches with 8 answers each
 * (kv/types/lcs.c). */
#define COMMON_WORK (1u << 20)
#define COMMON_TOLD_MAX (512 * 8 * OP_REPLY_BYTES)
/* Pages take less than this times the size of their elements: a sorted set has each one twice. */
#define PAGES_FACTOR 4u
/* The tables of a database. */
#define TABLES_SIZE (KV_SLOTS * sizeof(struct slot))
/* If no value is longer than this, the length of a single value is not looked up. */
#define SMALL_VALUE 256u
/* The calls of a transaction are counted as steps so many at a time. */
#define STEP_CALLS 16u

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* The current length of the value. */
static uint64_t size_now(const struct estimate *estimate, const struct kv_argument *key)
{
    struct found found;
    (void)op_find(estimate->kv, key, &found);
    return found.item.value_size;
}

/* The greatest length that the value can have when the call is carried out. */
static uint64_t size_then(const struct estimate *estimate, const struct kv_argument *key)
{
    uint64_t most = estimate->kv->store->value_size_max;
    if (most > estimate->in_flight.longest && most > SMALL_VALUE)
        most = size_now(estimate, key);
    return larger(most, estimate->in_flight.longest);
}

static void leaves(const struct estimate *estimate, uint64_t size)
{
    estimate->cost->longest = (uint32_t)larger(estimate->cost->longest, size);
}

static void adds_element(const struct estimate *estimate, uint64_t size)
{
    estimate->cost->element = (uint32_t)larger(estimate->cost->element, size);
}

static void tells(const struct estimate *estimate, uint64_t size)
{
    estimate->cost->told += size + OP_REPLY_BYTES;
}

/* -- A function for each kind of call ---------------------------------------------------------- */

void cost_set(const struct estimate *estimate)
{
    const struct kv_op *op = estimate->op;
    struct kv_argument key, value;
    size_t offset = 0;

    while (kv_op_next(op, &offset, &key) && kv_op_next(op, &offset, &value)) {
        estimate->cost->grown += (uint64_t)key.size + value.size + ITEM_BYTES;
        leaves(estimate, value.size);
        tells(estimate, (op->options & KV_WITH_OLD) != 0 ? size_then(estimate, &key) : 0);
    }
}

/* For a call that rebuilds a value: `added` bytes longer, and `size` bytes long if that is more
 * than now. */
static void remakes(const struct estimate *estimate, uint64_t added, uint64_t size)
{
    const struct kv_argument *key = &estimate->key;
    uint64_t value_max = estimate->op->value_max;

    size = larger(smaller(size, value_max), size_then(estimate, key));
    estimate->cost->grown += smaller(added, value_max) + key->size + ITEM_BYTES;
    estimate->cost->work = smaller(added, value_max) * WORK_BYTE;
    leaves(estimate, size);
    tells(estimate, 0);
}

/* For a call that extends shorter values to `size` bytes. */
static void stretches(const struct estimate *estimate, uint64_t size)
{
    uint64_t now = estimate->in_flight.takes ? 0 : size_now(estimate, &estimate->key);
    remakes(estimate, size > now ? size - now : 0, size);
}

void cost_append(const struct estimate *estimate)
{
    uint32_t added = estimate->second.size;
    remakes(estimate, added, size_then(estimate, &estimate->key) + added);
}

void cost_set_range(const struct estimate *estimate)
{
    stretches(estimate, (uint64_t)estimate->op->numbers[0] + estimate->second.size);
}

void cost_set_bit(const struct estimate *estimate)
{
    stretches(estimate, (uint64_t)estimate->op->numbers[0] / 8 + 1);
}

void cost_change_fields(const struct estimate *estimate)
{
    stretches(estimate, op_fields_end(estimate->op));
    estimate->cost->told += (uint64_t)estimate->op->count * OP_REPLY_BYTES;
}

/* Numbers and their sums are short. A long value is not a number, and does not change. */
void cost_add(const struct estimate *estimate)
{
    estimate->cost->grown += estimate->key.size + ITEM_BYTES + DECIMAL_PRINTED_MAX;
    leaves(estimate, DECIMAL_PRINTED_MAX);
    tells(estimate, DECIMAL_PRINTED_MAX);
}

/* Whether the call may give an expiry to a key that has none. */
static bool may_add_expiry(const struct estimate *estimate)
{
    struct found found;

    if (estimate->op->numbers[0] <= 0)
        return false;
    return !estimate->in_flight.is_exact ||
           (op_find(estimate->kv, &estimate->key, &found) && found.item.expires_ms == 0);
}

/* A long value stays where it is. To let keys expire is a way to make room. */
void cost_expire(const struct estimate *estimate)
{
    estimate->cost->grown = may_add_expiry(estimate) ? EXPIRY_BYTES : 0;
    estimate->cost->uses_reserve = true;
    leaves(estimate, size_then(estimate, &estimate->key));
    tells(estimate, 0);
}

void cost_pass(const struct estimate *estimate)
{
    estimate->cost->work = size_then(estimate, &estimate->key) / 4;
    tells(estimate, 0);
}

void cost_get_expire(const struct estimate *estimate)
{
    cost_expire(estimate);
    estimate->cost->told += size_then(estimate, &estimate->key);
}

/* An element has a byte at least. */
static uint64_t weight_of_bytes(uint64_t bytes)
{
    return bytes * (1 + OP_WEIGHT_BYTES);
}

static uint64_t weight_of(const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);
    const struct collection_sums sums = collection_sums(&value);

    if (item->is_large)
        return sums.bytes + (uint64_t)sums.count * OP_WEIGHT_BYTES;
    return item->type == KV_TYPE_STRING ? 0 : weight_of_bytes(item->value_size);
}

uint64_t kv_cost_of_copies(uint64_t sources, uint64_t weight)
{
    return work_times(sources, PAGES_FACTOR * weight);
}

/* For a call that copies what `count` keys hold by then. Returns by how much that may grow the store
 * beyond what they hold now. */
static uint64_t copies(const struct estimate *estimate, uint32_t count)
{
    const struct kv_in_flight *in_flight = &estimate->in_flight;

    estimate->cost->sources = count;
    return kv_cost_of_copies(count, in_flight->collection + in_flight->added);
}

/* For a call that gives the value of the first key another key. Returns its item. */
static struct kv_item passes_key(const struct estimate *estimate)
{
    const uint64_t size = size_then(estimate, &estimate->key);
    struct found found;

    (void)op_find(estimate->kv, &estimate->key, &found);
    estimate->cost->collection = weight_of(&found.item);
    estimate->cost->work = size * WORK_BYTE;
    leaves(estimate, size);
    tells(estimate, 0);
    return found.item;
}

/* A key is often renamed to be worked off, or to replace another. */
void cost_rename(const struct estimate *estimate)
{
    (void)passes_key(estimate);
    estimate->cost->grown = larger(estimate->second.size, estimate->key.size) - estimate->key.size;
    estimate->cost->uses_reserve = true;
}

/* A large collection shares its pages with the copy, but counts twice (kv_stats). */
void cost_copy(const struct estimate *estimate)
{
    const struct kv_item item = passes_key(estimate);

    estimate->cost->work += estimate->cost->collection / 2;
    estimate->cost->grown = estimate->cost->longest + estimate->second.size + ITEM_BYTES +
                            kv_pages_size(estimate->kv, &item) + copies(estimate, 1);
}

/* The answer has whole values. */
static void tells_values(const struct estimate *estimate)
{
    struct kv_argument key;
    size_t offset = 0;

    while (kv_op_next(estimate->op, &offset, &key))
        tells(estimate, size_then(estimate, &key));
}

void cost_get(const struct estimate *estimate)
{
    tells(estimate, 2 * OP_REPLY_BYTES); /* version and time, or the array's header */
    tells_values(estimate);
}

void cost_delete(const struct estimate *estimate)
{
    if ((estimate->op->options & KV_WITH_OLD) != 0)
        tells_values(estimate);
    else
        tells(estimate, 0);
}

/* Several values are combined into one, which is as long as the longest. */
void cost_combine(const struct estimate *estimate)
{
    const struct kv_argument *to = &estimate->key;
    struct kv_argument key;
    size_t offset = kv_argument_size(to->size);
    uint64_t longest = 0;

    while (kv_op_next(estimate->op, &offset, &key)) {
        uint64_t size = size_then(estimate, &key);
        estimate->cost->work += size;
        longest = larger(longest, size);
    }
    estimate->cost->work += longest * WORK_BYTE;
    estimate->cost->sources = 1; /* only the longest counts */
    estimate->cost->grown += longest + to->size + ITEM_BYTES;
    leaves(estimate, longest);
    tells(estimate, 0);
}

/* Computed from the current number of keys. Each key is read, and may be part of the answer. */
static void searches(const struct estimate *estimate, uint64_t keys_max, uint64_t bytes_max)
{
    uint64_t keys = smaller(estimate->kv->keys, keys_max);
    uint64_t bytes = smaller(keys * estimate->kv->store->key_size_max, bytes_max);

    estimate->cost->work = keys * WORK_LOOK;
    estimate->cost->told += keys * OP_REPLY_BYTES + bytes;
    tells(estimate, OP_REPLY_BYTES); /* the cursor */
}

/* A scan ends after the bucket in which it has found enough. */
void cost_scan(const struct estimate *estimate)
{
    uint64_t keys = smaller((uint64_t)estimate->op->numbers[1], SCAN_KEYS_MAX);
    searches(estimate, keys + SCAN_BUCKET_KEYS_MAX, 2 * SCAN_BYTES_MAX + KV_KEY_SIZE_MAX);
}

void cost_find(const struct estimate *estimate)
{
    searches(estimate, UINT32_MAX, UINT64_MAX);
}

void cost_random(const struct estimate *estimate)
{
    tells(estimate, estimate->kv->store->key_size_max);
}

/* Its work is the size of the tables. */
void cost_clear(const struct estimate *estimate)
{
    uint64_t databases = estimate->op->numbers[0] == 0 ? 1 : estimate->kv->store->database_count;

    estimate->cost->work = databases * TABLES_SIZE;
    tells(estimate, 0);
}

void cost_common(const struct estimate *estimate)
{
    estimate->cost->work = COMMON_WORK;
    tells(estimate, COMMON_TOLD_MAX);
}

void cost_numbers(const struct estimate *estimate)
{
    tells(estimate, (uint64_t)estimate->op->count * OP_REPLY_BYTES);
}

void cost_small(const struct estimate *estimate)
{
    tells(estimate, estimate->op->arguments_size + OP_REPLY_BYTES);
}

/* Any key may have any other value afterwards. */
void cost_swap(const struct estimate *estimate)
{
    const int64_t *numbers = estimate->op->numbers;

    estimate->cost->collection =
        weight_of_bytes(COLLECTION_PACKED_MAX +
                        larger(kv_database(estimate->kv, (uint32_t)numbers[0])->pages_bytes,
                               kv_database(estimate->kv, (uint32_t)numbers[1])->pages_bytes));
    leaves(estimate, estimate->kv->store->value_size_max);
    adds_element(estimate, estimate->kv->store->element_size_max);
    tells(estimate, 0);
}

/* -- Collections ------------------------------------------------------------------------------- */

/* A collection as it is now. */
struct measured {
    uint64_t count, bytes;
    uint64_t told;    /* an answer with all elements */
    uint64_t longest; /* of them, at most */
};

static void open_key(const struct estimate *estimate, const struct kv_argument *key,
                     struct opened *opened)
{
    op_open_key(estimate->kv, &(struct op_context){ .op = estimate->op }, key, opened);
}

/* What each element takes in an answer besides its bytes. */
static uint64_t told_besides(const struct opened *opened)
{
    const enum kv_type type = opened->elements.type;

    return type == KV_TYPE_LIST || type == KV_TYPE_SET ? OP_REPLY_BYTES : ELEMENT_TOLD;
}

static struct measured measure_opened(const struct opened *opened)
{
    const uint64_t count = collection_count(&opened->elements);
    const uint64_t bytes = collection_bytes(&opened->elements);

    return (struct measured){ count, bytes, bytes + told_besides(opened) * count,
                              collection_longest(&opened->elements) };
}

static struct measured measure(const struct estimate *estimate, const struct kv_argument *key)
{
    struct opened opened;

    open_key(estimate, key, &opened);
    return measure_opened(&opened);
}

/* Whether no write under way moves elements to other places. */
static bool places_stay(const struct estimate *estimate)
{
    return estimate->in_flight.longest == 0;
}

static uint64_t size_at(const struct opened *opened, struct range range)
{
    return collection_bytes_before(&opened->elements, (uint32_t)(range.from + range.size)) -
           collection_bytes_before(&opened->elements, (uint32_t)range.from);
}

static uint64_t told_at(const struct opened *opened, struct range range)
{
    return size_at(opened, range) + told_besides(opened) * range.size;
}

/* The longest element that any collection may have when the call is carried out. */
static uint64_t longest_of_all(const struct estimate *estimate)
{
    return larger(estimate->kv->store->element_size_max, estimate->in_flight.element);
}

/* The size of `count` different elements, whichever they are by then. */
static uint64_t size_of_any(const struct estimate *estimate, const struct measured *now,
                            uint64_t count)
{
    const bool may_be_other = estimate->in_flight.takes || estimate->in_flight.collection > 0;
    const uint64_t longest = may_be_other ? longest_of_all(estimate) : now->longest;

    count = smaller(count, UINT32_MAX);
    const uint64_t old = smaller(count * longest, now->bytes);
    return smaller(count * longest_of_all(estimate), old + cost_unknown(estimate));
}

/* What writes under way may add to an answer with all elements of a key. */
static uint64_t told_unknown(const struct estimate *estimate)
{
    return estimate->in_flight.grown +
           estimate->in_flight.collection * (ELEMENT_TOLD / OP_WEIGHT_BYTES);
}

static uint64_t told_by_any(const struct estimate *estimate, const struct measured *now,
                            uint64_t count)
{
    return smaller(size_of_any(estimate, now, count) + ELEMENT_TOLD * smaller(count, UINT32_MAX),
                   now->told + told_unknown(estimate));
}

/* The memory for a change of `count` elements, whose pages are copied if others hold them. */
static uint64_t size_copied(const struct estimate *estimate, uint64_t count)
{
    struct opened opened;

    if (!estimate->kv->store->is_saving && estimate->kv->items.pages->shared == 0)
        return 0;
    open_key(estimate, &estimate->key, &opened);
    return smaller(count * collection_copied_max(&opened.elements),
                   2 * kv_pages_size(estimate->kv, &opened.found.item));
}

/* How many elements a call names behind its key: as pairs, or alone. */
static uint64_t named(const struct kv_op *op)
{
    const enum kv_type type = op_value_type(op);
    return type == KV_TYPE_HASH || type == KV_TYPE_ZSET ? op->count / 2 : op->count - 1;
}

/* `changed`: how many elements, at most. */
static void puts_elements(const struct estimate *estimate, uint64_t changed)
{
    const struct kv_op *op = estimate->op;

    estimate->cost->grown = size_copied(estimate, changed) + op->arguments_size + ITEM_BYTES +
                            DECIMAL_PRINTED_MAX + (uint64_t)op->count * COLLECTION_ELEMENT_BYTES;
    estimate->cost->added = PAGES_FACTOR * (op->arguments_size + DECIMAL_PRINTED_MAX);
    leaves(estimate, COLLECTION_PACKED_MAX);
    adds_element(estimate,
                 smaller(op->arguments_size, 2 * (uint64_t)op->value_max) + DECIMAL_PRINTED_MAX);
    tells(estimate, DECIMAL_PRINTED_MAX);
}

void cost_put(const struct estimate *estimate)
{
    puts_elements(estimate, named(estimate->op));
}

/* An entry, the names of its fields, what the stream knows beyond its entries, and both ends of those
 * that are trimmed. */
void cost_add_entry(const struct estimate *estimate)
{
    puts_elements(estimate, 5);
    estimate->cost->grown += STRING_SHORT_MAX + COLLECTION_ELEMENT_BYTES;
}

/* Whether the call only switches a user off who is in the store already, or is the default one. */
static bool switches_off(const struct estimate *estimate)
{
    static const struct kv_argument off = { (const uint8_t *)"off", 3 };
    static const struct kv_argument first = { (const uint8_t *)KV_DEFAULT_USER,
                                              sizeof KV_DEFAULT_USER - 1 };
    struct found user;

    return estimate->op->count == 2 && op_is_same(&estimate->second, &off) &&
           (op_is_same(&estimate->key, &first) ||
            op_find(kv_database(estimate->kv, KV_USERS), &estimate->key, &user));
}

/* A user can be locked out however full the store is. Each word is compared with all that the user
 * has. */
void cost_users(const struct estimate *estimate)
{
    const struct kv_op *op = estimate->op;

    if (op->opcode == KV_OP_ACL_SETUSER && !switches_off(estimate))
        estimate->cost->grown = op->arguments_size + (uint64_t)op->count * ITEM_BYTES;
    estimate->cost->uses_reserve = true;
    tells(estimate, 0);
}

/* The work of what goes one by one: the consumers of a group, or what is pending at a consumer. */
static uint64_t work_to_drop(const struct estimate *estimate)
{
    const struct op_context ctx = { .op = estimate->op };
    struct kv_argument arguments[3]; /* key, group, consumer */
    struct consumer consumer;
    struct stream stream;
    struct group group;

    op_arguments(&ctx, arguments, 3);
    stream_open(estimate->kv, &ctx, &arguments[0], &stream);
    if (!group_find(&stream, &arguments[1], &group))
        return 0;
    if (estimate->op->numbers[0] == KV_GROUP_DESTROY)
        return part_of(&stream, STREAM_CONSUMER, group.number).size * WORK_CHANGE;
    return consumer_find(&stream, &group, &arguments[2], &consumer)
               ? part_of(&stream, STREAM_OWNED, consumer.number).size * 2 * WORK_CHANGE
               : 0;
}

/* Only a new group or consumer takes memory; a consumer has its name twice. A group that is set back
 * has entries to read, as if they had been brought to its key. */
void cost_change_group(const struct estimate *estimate)
{
    const int64_t action = estimate->op->numbers[0];
    struct found found;

    puts_elements(estimate, 4);
    if (action == KV_GROUP_CREATE || action == KV_GROUP_CREATE_CONSUMER)
        estimate->cost->grown += estimate->op->arguments_size;
    else
        estimate->cost->grown = 0;
    if (action == KV_GROUP_DELETE_CONSUMER || action == KV_GROUP_DESTROY)
        estimate->cost->work = work_to_drop(estimate);
    if (action == KV_GROUP_SET_ID && op_find(estimate->kv, &estimate->key, &found))
        estimate->cost->collection = weight_of(&found.item);
}

/* Memory is not counted, because removing elements is a way to make room. What is left may be
 * packed. */
void cost_remove(const struct estimate *estimate)
{
    leaves(estimate, COLLECTION_PACKED_MIN);
    tells(estimate, 0);
}

void cost_get_values(const struct estimate *estimate)
{
    const uint64_t copied = smaller(estimate->in_flight.longest, COLLECTION_PACKED_MAX);
    const uint64_t added = larger(estimate->in_flight.element, copied);
    uint64_t most = estimate->kv->store->element_size_max;
    size_t at = kv_argument_size(estimate->key.size);
    struct element found = { 0 };
    struct kv_argument name;
    struct opened hash;

    const bool are_long = most > added && most > SMALL_VALUE;
    tells(estimate, 0); /* the array's header */
    if (are_long)
        open_key(estimate, &estimate->key, &hash);
    while (kv_op_next(estimate->op, &at, &name)) {
        if (are_long)
            most = collection_get(&hash.elements, &name, &found) ? found.value.size : 0;
        tells(estimate, larger(most, added));
    }
}

void cost_all(const struct estimate *estimate)
{
    tells(estimate, measure(estimate, &estimate->key).told + told_unknown(estimate));
}

/* The second number says how many elements, if it is given; negative: with repetitions. Those of a
 * list, and those that are popped from a sorted set, are at an end. */
void cost_some(const struct estimate *estimate)
{
    const struct kv_op *op = estimate->op;
    const int64_t wanted = op_count_given(op);
    uint64_t count = smaller(wanted < 0 ? 0 - (uint64_t)wanted : (uint64_t)wanted, UINT32_MAX);
    uint64_t told = count * (longest_of_all(estimate) + ELEMENT_TOLD);
    struct opened opened;

    if (told > SMALL_TOLD) {
        open_key(estimate, &estimate->key, &opened);
        const struct measured now = measure_opened(&opened);
        const bool is_at_end = kv_op_is_write(op) && op->opcode != KV_OP_SPOP;
        if (wanted >= 0)
            count = smaller(count, now.count + cost_unknown(estimate));
        if (wanted < 0) {
            told = work_times(count, told_by_any(estimate, &now, 1));
        } else if (is_at_end && places_stay(estimate)) {
            const uint64_t size = smaller(count, now.count);
            const uint64_t from = (op->options & KV_AT_RIGHT) != 0 ? now.count - size : 0;
            told = told_at(&opened, (struct range){ from, size });
        } else {
            told = told_by_any(estimate, &now, count);
        }
    }
    if (op->opcode == KV_OP_SPOP)
        estimate->cost->work = count * WORK_CHANGE;
    tells(estimate, told);
}

void cost_pop(const struct estimate *estimate)
{
    leaves(estimate, COLLECTION_PACKED_MIN);
    cost_some(estimate);
}

/* The size of the element of a list at this place; negative: from the end. */
static uint64_t size_of_one(const struct estimate *estimate, int64_t place)
{
    struct opened list;

    if (longest_of_all(estimate) <= SMALL_TOLD)
        return longest_of_all(estimate);
    open_key(estimate, &estimate->key, &list);
    const struct measured now = measure_opened(&list);
    const uint64_t at = (uint64_t)place + (place < 0 ? now.count : 0);
    if (!places_stay(estimate))
        return size_of_any(estimate, &now, 1);
    return at < now.count ? size_at(&list, (struct range){ at, 1 }) : 0;
}

/* How many elements a range can have, whatever the length of the list is by then. */
static uint64_t range_max(const struct kv_op *op, uint64_t count)
{
    const int64_t from = op->numbers[0], to = op->numbers[1];

    if (op_value_type(op) == KV_TYPE_ZSET && (op->options & (KV_BY_SCORE | KV_BY_NAME)))
        return to < 0 ? count : smaller((uint64_t)to, count);
    if (from >= 0 && to < 0)
        return count - smaller((uint64_t)from, count);
    if (from < 0 && to >= 0)
        return smaller((uint64_t)to + 1, 0 - (uint64_t)from);
    return to < from ? 0 : (uint64_t)(to - from) + 1;
}

/* The size of an answer with the call's range of this key. Writes under way shift ranks. But a member
 * gets between two scores only by a write that names it: twice its growth covers the answer. */
static uint64_t told_by_range(const struct estimate *estimate, const struct kv_argument *key)
{
    const uint64_t grown = estimate->in_flight.grown;
    struct kv_op op = *estimate->op;
    const struct op_context ctx = { .op = &op };
    struct opened opened;

    open_key(estimate, key, &opened);
    const struct measured now = measure_opened(&opened);
    const bool is_sorted = opened.elements.type == KV_TYPE_ZSET;
    if (places_stay(estimate))
        return told_at(&opened, is_sorted ? op_members(&ctx, &opened.elements)
                                          : op_index_range(&op, (uint32_t)now.count));
    const uint64_t count = now.count + grown / COLLECTION_ELEMENT_BYTES;
    const uint64_t told = told_by_any(estimate, &now, range_max(&op, count));
    if (told <= SMALL_TOLD || !is_sorted || !op_has(&ctx, KV_BY_SCORE))
        return told;
    op.numbers[0] = 0; /* without its limit */
    op.numbers[1] = -1;
    return smaller(told, told_at(&opened, op_members(&ctx, &opened.elements)) + 2 * grown);
}

void cost_range(const struct estimate *estimate)
{
    tells(estimate, told_by_range(estimate, &estimate->key));
}

void cost_one(const struct estimate *estimate)
{
    tells(estimate, size_of_one(estimate, estimate->op->numbers[0]));
}

void cost_move_member(const struct estimate *estimate)
{
    cost_put(estimate);
    estimate->cost->uses_reserve = true;
}

void cost_move_one(const struct estimate *estimate)
{
    const uint64_t size =
        size_of_one(estimate, (estimate->op->options & KV_AT_RIGHT) != 0 ? -1 : 0);

    cost_move_member(estimate);
    estimate->cost->work = size * WORK_BYTE;
    estimate->cost->grown += size;
    estimate->cost->added += PAGES_FACTOR * size;
    adds_element(estimate, size);
    tells(estimate, size);
}

/* One key is chosen when the call is carried out. */
void cost_pop_any(const struct estimate *estimate)
{
    struct estimate one = *estimate;
    size_t offset = 0;

    while (kv_op_next(estimate->op, &offset, &one.key)) {
        cost_pop(&one);
        tells(estimate, one.key.size + OP_REPLY_BYTES);
    }
}

void cost_insert(const struct estimate *estimate)
{
    (void)cost_search(estimate);
    cost_put(estimate);
}

void cost_remove_equal(const struct estimate *estimate)
{
    (void)cost_search(estimate);
    cost_remove(estimate);
}

void cost_find_equal(const struct estimate *estimate)
{
    const uint64_t count = cost_search(estimate);
    const uint64_t wanted = (uint64_t)op_count_given(estimate->op);

    tells(estimate, (wanted == 0 ? count : smaller(wanted, count)) * OP_REPLY_BYTES);
}

/* For a call that stores a new set of these members, or of some of them. While it runs, it has a copy of
 * each, and 32 bytes (kv/collection/set_builder.h). A sorted set has each twice in its pages. */
static void builds(const struct estimate *estimate, const struct measured *members,
                   uint32_t sources)
{
    const bool is_sorted = op_takes_type(estimate->op, KV_TYPE_ZSET);
    const uint64_t bytes = members->bytes + (is_sorted ? OP_SCORE_BYTES * members->count : 0);
    const uint64_t pages =
        bytes + (members->longest < STRING_IN_PAGE_MAX ? bytes / 7 : bytes * 2 / 3);

    estimate->cost->grown = bytes + 32 * members->count + (is_sorted ? 2 * pages : pages) +
                            estimate->key.size + ITEM_BYTES + copies(estimate, sources) +
                            (uint64_t)estimate->op->count * OP_SOURCE_BYTES;
    if (!estimate->kv->store->limits.is_level_5) { /* nothing bounds its work later */
        const uint64_t unknown = estimate->in_flight.collection + estimate->in_flight.added;
        estimate->cost->work +=
            work_times(estimate->op->count, unknown * (WORK_MEMBER / OP_WEIGHT_BYTES));
    }
    estimate->cost->collection = bytes + OP_WEIGHT_BYTES * members->count;
    leaves(estimate, COLLECTION_PACKED_MAX);
    tells(estimate, 0);
}

/* Writes under way may move any members into the range. */
void cost_store_range(const struct estimate *estimate)
{
    const struct op_context ctx = { .op = estimate->op };
    struct opened source;

    open_key(estimate, &estimate->second, &source);
    struct measured members = measure_opened(&source);
    if (places_stay(estimate)) {
        const struct range range = op_members(&ctx, &source.elements);
        members.count = range.size;
        members.bytes = size_at(&source, range);
    } else {
        const uint64_t told = told_by_range(estimate, &estimate->second);
        members.count = smaller(members.count, told / ELEMENT_TOLD);
        members.bytes = smaller(members.bytes, told);
    }
    estimate->cost->work = work_to_build(members.count, members.bytes);
    builds(estimate, &members, 1);
}

/* A scan ends with the element with which it has found enough. */
void cost_scan_elements(const struct estimate *estimate)
{
    const uint64_t all = measure(estimate, &estimate->key).told + estimate->in_flight.grown;
    const uint64_t longest = longest_of_all(estimate);
    const uint64_t told =
        smaller(all, SCAN_BYTES_MAX + longest + UINT64_C(2) * OP_REPLY_BYTES * SCAN_KEYS_MAX);

    estimate->cost->work = SCAN_KEYS_MAX * WORK_LOOK;
    tells(estimate, told + 3 * OP_REPLY_BYTES); /* two arrays, and the cursor's digits */
}

/* The sets that a call combines. With weights, the arguments are pairs. */
struct combined {
    uint32_t count;
    struct measured sum, first, smallest; /* by count */
};

static struct combined measure_sets(const struct estimate *estimate, bool stores)
{
    const struct kv_op *op = estimate->op;
    const uint32_t group = op->opcode == KV_OP_ZSTORE || op->opcode == KV_OP_ZCOMBINE ? 2 : 1;
    struct combined sets = { .smallest.count = UINT64_MAX };
    struct kv_argument key;
    size_t at = 0;

    for (uint32_t i = 0; kv_op_next(op, &at, &key); i++) {
        if (i % group != 0 || (stores && i == 0))
            continue;
        const struct measured set = measure(estimate, &key);
        if (sets.count++ == 0)
            sets.first = set;
        if (set.count < sets.smallest.count)
            sets.smallest = set;
        sets.sum.count = work_times(1, sets.sum.count + set.count);
        sets.sum.bytes = work_times(1, sets.sum.bytes + set.bytes);
        sets.sum.longest = larger(sets.sum.longest, set.longest);
    }
    return sets;
}

/* Unless they are united, each member of one set is looked for in the others: of the first for a
 * difference, of the smallest for an intersection. */
void cost_combine_sets(const struct estimate *estimate)
{
    const struct kv_op *op = estimate->op;
    const bool stores = op->opcode == KV_OP_SSTORE || op->opcode == KV_OP_ZSTORE;
    const bool counts = op->opcode == KV_OP_SINTERCARD || op->opcode == KV_OP_ZINTERCARD;
    const int64_t how = counts ? KV_SETS_INTERSECT : op->numbers[0];
    const struct combined sets = measure_sets(estimate, stores);
    const struct measured *visited = how == KV_SETS_UNITE       ? &sets.sum
                                     : how == KV_SETS_INTERSECT ? &sets.smallest
                                                                : &sets.first;
    const uint32_t sources = how == KV_SETS_UNITE ? sets.count : 1;
    const uint64_t besides = op->opcode == KV_OP_SCOMBINE ? OP_REPLY_BYTES : ELEMENT_TOLD;

    estimate->cost->work = work_to_build(visited->count, visited->bytes) +
                           work_to_look(visited->count, visited->bytes, sets.count - sources);
    if (stores)
        builds(estimate, visited, sources);
    else if (counts)
        tells(estimate, 0);
    else
        tells(estimate, visited->bytes + besides * visited->count +
                            work_times(sources, told_unknown(estimate)));
}

/* A bound on the answer that takes no look-up; UINT64_MAX: there is none. */
static uint64_t told_at_a_glance(const struct store *store, const struct op_context *ctx)
{
    const uint64_t count = ctx->op->count + 1;

    switch (ctx->op->opcode) {
    case KV_OP_MGET:
        return count * (store->value_size_max + OP_REPLY_BYTES);
    case KV_OP_HMGET:
        return count * (store->element_size_max + OP_REPLY_BYTES);
    case KV_OP_HGETALL:
    case KV_OP_SMEMBERS:
    case KV_OP_LRANGE:
    case KV_OP_ZRANGE:
        return weight_of(&ctx->first->item) * (ELEMENT_TOLD / OP_WEIGHT_BYTES);
    default:
        return UINT64_MAX;
    }
}

uint64_t cost_of_reply(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_cost cost = { .told = told_at_a_glance(kv->store, ctx) };

    if (cost.told >= reply_room(kv->store))
        kv_op_cost(kv, ctx->op, &(struct kv_in_flight){ .is_exact = true }, &cost);
    return cost.told;
}

/* A database that was cleared needs new tables, and gives the old ones back after the entry. That is
 * not counted for the first call, because clearing is a way to make room. */
void kv_cost_add(struct kv_cost *sum, const struct kv_op *op, const struct kv_cost *cost)
{
    const bool is_first = sum->told == 0; /* each has an answer */

    if (cost->grown > 0)
        sum->uses_reserve = cost->uses_reserve && (sum->grown == 0 || sum->uses_reserve);
    sum->grown += cost->grown;
    if (op->opcode == KV_OP_FLUSHDB && !is_first)
        sum->grown += cost->work;
    sum->work += cost->work;
    sum->sources += cost->sources;
    sum->told += cost->told;
    sum->given += cost->given;
    sum->added += cost->added;
    sum->collection += cost->collection;
    sum->pending += cost->pending;
    sum->longest = cost->longest > sum->longest ? cost->longest : sum->longest;
    sum->element = cost->element > sum->element ? cost->element : sum->element;
    sum->takes |= cost->takes;
}

/* Each call sees the changes of the earlier ones. */
void cost_together(const struct estimate *estimate)
{
    struct kv_cost *cost = estimate->cost, one;
    struct kv_op inner;
    uint32_t count = 0;
    size_t offset;

    op_multi_start(estimate->op, &offset);
    while (!cost_is_too_long(estimate, 0) && op_multi_next(estimate->op, &offset, &inner)) {
        if (++count % STEP_CALLS == 0)
            memory_steps(&estimate->kv->items.pages->memory, STEP_CALLS);
        const struct kv_in_flight in_flight = {
            .longest = (uint32_t)larger(estimate->in_flight.longest, cost->longest),
            .takes = estimate->in_flight.takes || cost->takes,
            .grown = estimate->in_flight.grown + cost->grown,
            .given = estimate->in_flight.given + cost->given,
            .element = (uint32_t)larger(estimate->in_flight.element, cost->element),
            .added = estimate->in_flight.added + cost->added,
            .collection = estimate->in_flight.collection + cost->collection,
        };
        kv_op_cost(estimate->kv, &inner, &in_flight, &one);
        kv_cost_add(cost, &inner, &one);
    }
    tells(estimate, 0);
}
