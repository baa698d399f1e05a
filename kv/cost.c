/* Upper bounds for the cost of a call before it enters the log, from the sizes of the keys that it
 * names.
 *
 * The bounds also hold for a sequence of calls under way, although each is computed from the store
 * as it is now. The store never grows by more than the sum of their bounds: an appended byte is
 * counted by the call that appends it, and a value of n bytes by the first call that makes it that
 * long. */
#include "kv/decimal.h"
#include "kv/groups.h"
#include "kv/users.h"

/* The memory of an item besides key and value: its header, its links, and its place in the heap of
 * expiries. */
#define ITEM_BYTES 96u
/* The work to visit an item during a search. */
#define SEARCH_WORK 256u
/* The work to look for a member in another set. */
#define MEMBER_WORK 64u
/* The size of an answer with an element, besides its bytes: a pair, a name, a value. */
#define ELEMENT_TOLD (3 * JOB_ANSWER_BYTES)
/* If no answer with some elements is longer than this, their collection is not looked up. */
#define SMALL_TOLD 1024u
/* The work of KV_CALL_COMMON, and the size of its answer: up to 512 matches with 8 answers each
 * (kv/common.c). */
#define COMMON_WORK (1u << 20)
#define COMMON_TOLD_MAX (512 * 8 * JOB_ANSWER_BYTES)
/* Pages take less than this times the size of their elements: a sorted set has each one twice. */
#define PAGES_FACTOR 4u
/* The tables of a database. */
#define TABLES_SIZE (KV_SLOTS * sizeof(struct slot))
/* If no value is longer than this, the length of a single value is not looked up. */
#define SMALL_VALUE 256u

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
    (void)job_find(estimate->kv, key, &found);
    return found.item.value_size;
}

/* The greatest length that the value can have when the call is carried out. */
static uint64_t size_then(const struct estimate *estimate, const struct kv_argument *key)
{
    uint64_t most = estimate->kv->store->value_size_max;
    if (most > estimate->pending.longest && most > SMALL_VALUE)
        most = size_now(estimate, key);
    return larger(most, estimate->pending.longest);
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
    estimate->cost->told += size + JOB_ANSWER_BYTES;
}

/* -- A function for each kind of call ---------------------------------------------------------- */

/* New values are arguments, which are already counted as moved. */
void cost_set(const struct estimate *estimate)
{
    const struct kv_call *call = estimate->call;
    struct kv_argument key, value;
    size_t offset = 0;

    while (kv_call_next(call, &offset, &key) && kv_call_next(call, &offset, &value)) {
        estimate->cost->grown += (uint64_t)key.size + value.size + ITEM_BYTES;
        leaves(estimate, value.size);
        tells(estimate, (call->options & KV_WITH_OLD) != 0 ? size_then(estimate, &key) : 0);
    }
}

/* Whether the call costs no more than what it changes: it does so from the second change in
 * place on. If the value is written as a whole before, that was at least as much work as the copy.
 * Its room to grow, up to an eighth, is not counted. */
static bool is_in_place(const struct estimate *estimate)
{
    struct found found;

    return (estimate->call->options & KV_IN_PARTS) != 0 &&
           job_find(estimate->kv, &estimate->key, &found) && found.item.in_parts &&
           found.item.keeper == NULL;
}

/* For a call that rebuilds a value: `added` bytes longer, and `size` bytes long if that is more
 * than now. */
static void remakes(const struct estimate *estimate, uint64_t added, uint64_t size)
{
    const struct kv_argument *key = &estimate->key;
    uint64_t value_max = estimate->call->value_max;

    size = larger(smaller(size, value_max), size_then(estimate, key));
    estimate->cost->grown += smaller(added, value_max) + key->size + ITEM_BYTES;
    const uint64_t parts =
        estimate->call->opcode == KV_CALL_CHANGE_FIELDS ? estimate->call->count - 1 : 1;
    estimate->cost->moved +=
        2 * (is_in_place(estimate) ? smaller(size, added + parts * PART_SIZE) : size);
    leaves(estimate, size);
    tells(estimate, 0);
}

/* For a call that extends shorter values to `size` bytes. */
static void stretches(const struct estimate *estimate, uint64_t size)
{
    uint64_t now = estimate->pending.takes ? 0 : size_now(estimate, &estimate->key);
    remakes(estimate, size > now ? size - now : 0, size);
}

void cost_append(const struct estimate *estimate)
{
    uint32_t added = estimate->second.size;
    remakes(estimate, added, size_then(estimate, &estimate->key) + added);
}

void cost_set_range(const struct estimate *estimate)
{
    stretches(estimate, (uint64_t)estimate->call->numbers[0] + estimate->second.size);
}

/* Whether the call is sure to write nothing. A value is copied by its first change only: each call
 * before that one would be charged the copy again. */
static bool leaves_as_is(const struct estimate *estimate,
                         bool (*changes)(const struct kv_call *call, const struct kv_item *item))
{
    struct found found;

    return estimate->pending.is_exact && job_find(estimate->kv, &estimate->key, &found) &&
           !changes(estimate->call, &found.item);
}

void cost_set_bit(const struct estimate *estimate)
{
    if (leaves_as_is(estimate, job_bit_changes))
        tells(estimate, 0);
    else
        stretches(estimate, (uint64_t)estimate->call->numbers[0] / 8 + 1);
}

void cost_change_fields(const struct estimate *estimate)
{
    if (!leaves_as_is(estimate, job_fields_change))
        stretches(estimate, job_fields_end(estimate->call));
    estimate->cost->told += (uint64_t)estimate->call->count * JOB_ANSWER_BYTES;
}

/* Numbers and their sums are short. A long value is not a number, and does not change. */
void cost_add(const struct estimate *estimate)
{
    estimate->cost->grown += estimate->key.size + ITEM_BYTES + DECIMAL_PRINTED_MAX;
    leaves(estimate, DECIMAL_PRINTED_MAX);
    tells(estimate, DECIMAL_PRINTED_MAX);
}

/* A long value stays where it is. The memory for a new expiry is not counted, because expiring
 * keys is a way to make room. */
void cost_expire(const struct estimate *estimate)
{
    uint64_t size = size_then(estimate, &estimate->key);
    estimate->cost->moved += 2 * smaller(size, PART_SIZE);
    leaves(estimate, size);
    tells(estimate, 0);
}

/* The value is read, or copied. */
void cost_pass(const struct estimate *estimate)
{
    uint64_t size = size_then(estimate, &estimate->key);
    estimate->cost->moved += 2 * size;
    leaves(estimate, size);
    tells(estimate, 0);
}

void cost_get_expire(const struct estimate *estimate)
{
    cost_expire(estimate);
    estimate->cost->told += size_then(estimate, &estimate->key);
}

/* The pages of the collection at the first key, if that has not grown by then. Writes under way may
 * put another one there. */
static uint64_t pages_then(const struct estimate *estimate)
{
    struct found found;

    (void)job_find(estimate->kv, &estimate->key, &found);
    return larger(kv_pages_size(estimate->kv, &found.item), estimate->pending.collection);
}

static void passes_key(const struct estimate *estimate)
{
    estimate->cost->collection = pages_then(estimate);
    cost_pass(estimate);
}

/* A key is often renamed to be worked off, or to replace another. */
void cost_rename(const struct estimate *estimate)
{
    passes_key(estimate);
    estimate->cost->grown = larger(estimate->second.size, estimate->key.size) - estimate->key.size;
    estimate->cost->uses_reserve = true;
}

/* A large collection shares its pages with the copy, but counts twice (kv_stats). */
void cost_copy(const struct estimate *estimate)
{
    passes_key(estimate);
    estimate->cost->grown = size_then(estimate, &estimate->key) + estimate->second.size +
                            ITEM_BYTES + estimate->cost->collection + estimate->pending.added;
}

/* The answer has whole values. */
static void tells_values(const struct estimate *estimate)
{
    struct kv_argument key;
    size_t offset = 0;

    while (kv_call_next(estimate->call, &offset, &key)) {
        uint64_t size = size_then(estimate, &key);
        estimate->cost->moved += size;
        tells(estimate, size);
    }
}

void cost_get(const struct estimate *estimate)
{
    tells(estimate, 2 * JOB_ANSWER_BYTES); /* version and time, or the array's header */
    tells_values(estimate);
}

void cost_delete(const struct estimate *estimate)
{
    if ((estimate->call->options & KV_WITH_OLD) != 0)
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

    while (kv_call_next(estimate->call, &offset, &key)) {
        uint64_t size = size_then(estimate, &key);
        estimate->cost->moved += 2 * size;
        longest = larger(longest, size);
    }
    estimate->cost->moved += 2 * longest;
    estimate->cost->grown += longest + to->size + ITEM_BYTES;
    leaves(estimate, longest);
    tells(estimate, 0);
}

/* Computed from the current number of keys. Each key is read, and may be part of the answer. */
static void searches(const struct estimate *estimate, uint64_t keys_max, uint64_t bytes_max)
{
    uint64_t keys = smaller(estimate->kv->keys, keys_max);
    uint64_t bytes = smaller(keys * estimate->kv->store->key_size_max, bytes_max);

    estimate->cost->moved += keys * SEARCH_WORK + bytes;
    estimate->cost->told += keys * JOB_ANSWER_BYTES + bytes;
    tells(estimate, JOB_ANSWER_BYTES); /* the cursor */
}

/* A scan ends after the bucket in which it has found enough. */
void cost_scan(const struct estimate *estimate)
{
    uint64_t keys = smaller((uint64_t)estimate->call->numbers[1], SCAN_KEYS_MAX);
    searches(estimate, keys + SCAN_BUCKET_KEYS_MAX, 2 * SCAN_BYTES_MAX + KV_KEY_SIZE_MAX);
}

void cost_find(const struct estimate *estimate)
{
    searches(estimate, KV_FIND_KEYS_MAX, FIND_BYTES_MAX);
}

void cost_random(const struct estimate *estimate)
{
    estimate->cost->moved += TABLES_SIZE;
    tells(estimate, estimate->kv->store->key_size_max);
}

void cost_clear(const struct estimate *estimate)
{
    uint64_t databases = estimate->call->numbers[0] == 0 ? 1 : estimate->kv->store->database_count;

    estimate->cost->moved += 2 * databases * TABLES_SIZE; /* or a few keys, deleted one by one */
    tells(estimate, 0);
}

void cost_common(const struct estimate *estimate)
{
    estimate->cost->moved += COMMON_WORK;
    tells(estimate, COMMON_TOLD_MAX);
}

void cost_numbers(const struct estimate *estimate)
{
    tells(estimate, (uint64_t)estimate->call->count * JOB_ANSWER_BYTES);
}

void cost_small(const struct estimate *estimate)
{
    tells(estimate, estimate->call->arguments_size + JOB_ANSWER_BYTES);
}

/* Any key may have any other value afterwards. */
void cost_swap(const struct estimate *estimate)
{
    const int64_t *numbers = estimate->call->numbers;

    estimate->cost->collection =
        larger(kv_database(estimate->kv, (uint32_t)numbers[0])->pages_bytes,
               kv_database(estimate->kv, (uint32_t)numbers[1])->pages_bytes);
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
    job_open_key(estimate->kv, &(struct job){ .call = estimate->call }, key, opened);
}

static struct measured measure_opened(const struct opened *opened)
{
    const uint64_t count = collection_count(&opened->elements);
    const uint64_t bytes = collection_bytes(&opened->elements);

    return (struct measured){ count, bytes, bytes + ELEMENT_TOLD * count,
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
    return estimate->pending.longest == 0;
}

static uint64_t size_at(const struct opened *opened, struct range range)
{
    return collection_bytes_before(&opened->elements, (uint32_t)(range.from + range.size)) -
           collection_bytes_before(&opened->elements, (uint32_t)range.from);
}

static uint64_t told_at(const struct opened *opened, struct range range)
{
    return size_at(opened, range) + ELEMENT_TOLD * range.size;
}

/* The longest element that any collection may have when the call is carried out. */
static uint64_t longest_of_all(const struct estimate *estimate)
{
    return larger(estimate->kv->store->element_size_max, estimate->pending.element);
}

/* The size of `count` different elements, whichever they are by then. */
static uint64_t size_of_any(const struct estimate *estimate, const struct measured *now,
                            uint64_t count)
{
    const uint64_t longest = estimate->pending.takes ? longest_of_all(estimate) : now->longest;

    count = smaller(count, UINT32_MAX);
    const uint64_t old = smaller(count * longest, now->bytes);
    return smaller(count * longest_of_all(estimate), old + estimate->pending.grown);
}

static uint64_t told_by_any(const struct estimate *estimate, const struct measured *now,
                            uint64_t count)
{
    return smaller(size_of_any(estimate, now, count) + ELEMENT_TOLD * smaller(count, UINT32_MAX),
                   now->told + estimate->pending.grown);
}

/* An entry ends before this anyway. So no command is refused because it changes many elements. */
#define CHANGES_WORK_MAX (4u << 20)

uint64_t cost_changes(const struct estimate *estimate, uint64_t count)
{
    const struct store *store = estimate->kv->store;
    struct opened opened;

    open_key(estimate, &estimate->key, &opened);
    estimate->cost->moved +=
        smaller(collection_change_work(&opened.elements, estimate->call->arguments_size, count),
                CHANGES_WORK_MAX);
    if (!store->is_saving && estimate->kv->items.pages->shared == 0)
        return 0;
    return smaller(count * collection_copied_max(&opened.elements),
                   2 * kv_pages_size(estimate->kv, &opened.found.item));
}

/* How many elements a call names behind its key: as pairs, or alone. */
static uint64_t named(const struct kv_call *call)
{
    const enum kv_type type = job_value_type(call);
    return type == KV_TYPE_HASH || type == KV_TYPE_SORTED_SET ? call->count / 2 : call->count - 1;
}

/* `changed`: how many elements, at most. */
static void puts_elements(const struct estimate *estimate, uint64_t changed)
{
    const struct kv_call *call = estimate->call;

    if (changed < call->count) /* one key, and one look for each element */
        estimate->cost->moved -= (call->count - changed) * JOB_KEY_WORK;
    estimate->cost->grown = cost_changes(estimate, changed) + call->arguments_size + ITEM_BYTES +
                            DECIMAL_PRINTED_MAX + (uint64_t)call->count * COLLECTION_ELEMENT_BYTES;
    estimate->cost->added = PAGES_FACTOR * (call->arguments_size + DECIMAL_PRINTED_MAX);
    leaves(estimate, COLLECTION_PACKED_MAX);
    adds_element(estimate, smaller(call->arguments_size, 2 * (uint64_t)call->value_max) +
                               DECIMAL_PRINTED_MAX);
    tells(estimate, DECIMAL_PRINTED_MAX);
}

void cost_put(const struct estimate *estimate)
{
    puts_elements(estimate, named(estimate->call));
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

    return estimate->call->count == 2 && job_is_same(&estimate->second, &off) &&
           (job_is_same(&estimate->key, &first) ||
            job_find(kv_database(estimate->kv, KV_USERS), &estimate->key, &user));
}

/* A user can be locked out however full the store is. Each word is compared with all that the user
 * has. */
void cost_users(const struct estimate *estimate)
{
    const struct kv_call *call = estimate->call;

    if (call->opcode == KV_CALL_SET_USER && !switches_off(estimate))
        estimate->cost->grown = call->arguments_size + (uint64_t)call->count * ITEM_BYTES;
    estimate->cost->uses_reserve = true;
    estimate->cost->moved += (uint64_t)call->count * KV_USER_RIGHTS_MAX;
    tells(estimate, 0);
}

/* The work to find and cut out a run of pending entries (7 µs), and how many runs are counted: those are too
 * much work already. */
#define RUN_WORK 4096u
#define RUNS_COUNTED ((64u << 20) / RUN_WORK)

/* The work for what goes one by one: the consumers of a group, or the runs of entries that are pending
 * at a consumer. */
static uint64_t gone_with(const struct estimate *estimate)
{
    const struct job job = { .call = estimate->call };
    struct kv_argument arguments[3]; /* key, group, consumer */
    struct consumer consumer;
    struct stream stream;
    struct group group;

    job_arguments(&job, arguments, 3);
    stream_open(estimate->kv, &job, &arguments[0], &stream);
    if (!group_find(&stream, &arguments[1], &group))
        return 0;
    if (estimate->call->numbers[0] == KV_GROUP_DESTROY)
        return part_of(&stream, STREAM_CONSUMER, group.number).size * JOB_KEY_WORK;
    return consumer_find(&stream, &group, &arguments[2], &consumer)
               ? consumer_runs(&stream, &group, &consumer, RUNS_COUNTED) * RUN_WORK
               : 0;
}

/* Only a new group or consumer takes memory; a consumer has its name twice. */
void cost_change_group(const struct estimate *estimate)
{
    const int64_t action = estimate->call->numbers[0];

    puts_elements(estimate, 4);
    if (action == KV_GROUP_CREATE || action == KV_GROUP_CREATE_CONSUMER)
        estimate->cost->grown += estimate->call->arguments_size;
    else
        estimate->cost->grown = 0;
    if (action == KV_GROUP_DELETE_CONSUMER || action == KV_GROUP_DESTROY)
        estimate->cost->moved += gone_with(estimate);
}

/* Memory is not counted, because removing elements is a way to make room. What is left may be
 * packed. */
void cost_remove(const struct estimate *estimate)
{
    leaves(estimate, COLLECTION_PACKED_MIN);
    (void)cost_changes(estimate, estimate->call->count);
    tells(estimate, 0);
}

void cost_get_values(const struct estimate *estimate)
{
    const uint64_t copied = smaller(estimate->pending.longest, COLLECTION_PACKED_MAX);
    const uint64_t added = larger(estimate->pending.element, copied);
    uint64_t most = estimate->kv->store->element_size_max;
    size_t at = kv_argument_size(estimate->key.size);
    struct element found = { 0 };
    struct kv_argument name;
    struct opened hash;

    const bool are_long = most > added && most > SMALL_VALUE;
    tells(estimate, 0); /* the array's header */
    if (are_long)
        open_key(estimate, &estimate->key, &hash);
    while (kv_call_next(estimate->call, &at, &name)) {
        if (are_long)
            most = collection_get(&hash.elements, &name, &found) ? found.value.size : 0;
        tells(estimate, larger(most, added));
    }
}

void cost_all(const struct estimate *estimate)
{
    const uint64_t told = measure(estimate, &estimate->key).told + estimate->pending.grown;

    estimate->cost->moved += told;
    tells(estimate, told);
}

/* The second number says how many elements, if it is given; negative: with repetitions. Those of a
 * list, and those that are popped from a sorted set, are at an end. */
void cost_some(const struct estimate *estimate)
{
    const struct kv_call *call = estimate->call;
    const int64_t wanted = job_wanted(call);
    uint64_t count = smaller(wanted < 0 ? 0 - (uint64_t)wanted : (uint64_t)wanted, UINT32_MAX);
    uint64_t told = count * (longest_of_all(estimate) + ELEMENT_TOLD);
    struct opened opened;

    if (told > SMALL_TOLD) {
        open_key(estimate, &estimate->key, &opened);
        const struct measured now = measure_opened(&opened);
        const bool is_at_end = kv_call_changes(call) && call->opcode != KV_CALL_SPOP;
        if (wanted >= 0)
            count = smaller(count, now.count + estimate->pending.grown);
        if (wanted < 0) {
            told = count * told_by_any(estimate, &now, 1);
        } else if (is_at_end && places_stay(estimate)) {
            const uint64_t size = smaller(count, now.count);
            const uint64_t from = (call->options & KV_AT_RIGHT) != 0 ? now.count - size : 0;
            told = told_at(&opened, (struct range){ from, size });
        } else {
            told = told_by_any(estimate, &now, count);
        }
    }
    estimate->cost->moved += count * JOB_KEY_WORK;
    tells(estimate, told);
}

void cost_pop(const struct estimate *estimate)
{
    leaves(estimate, COLLECTION_PACKED_MIN);
    (void)cost_changes(estimate, smaller((uint64_t)job_wanted(estimate->call), UINT32_MAX));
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
static uint64_t range_max(const struct kv_call *call, uint64_t count)
{
    const int64_t from = call->numbers[0], to = call->numbers[1];

    if (job_value_type(call) == KV_TYPE_SORTED_SET && (call->options & (KV_BY_SCORE | KV_BY_NAME)))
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
    const uint64_t grown = estimate->pending.grown;
    struct kv_call call = *estimate->call;
    const struct job job = { .call = &call };
    struct opened opened;

    open_key(estimate, key, &opened);
    const struct measured now = measure_opened(&opened);
    const bool is_sorted = opened.elements.type == KV_TYPE_SORTED_SET;
    if (places_stay(estimate))
        return told_at(&opened, is_sorted ? job_members(&job, &opened.elements)
                                          : job_places(&call, (uint32_t)now.count));
    const uint64_t count = now.count + grown / COLLECTION_ELEMENT_BYTES;
    const uint64_t told = told_by_any(estimate, &now, range_max(&call, count));
    if (told <= SMALL_TOLD || !is_sorted || !job_has(&job, KV_BY_SCORE))
        return told;
    call.numbers[0] = 0; /* without its limit */
    call.numbers[1] = -1;
    return smaller(told, told_at(&opened, job_members(&job, &opened.elements)) + 2 * grown);
}

void cost_range(const struct estimate *estimate)
{
    const uint64_t told = told_by_range(estimate, &estimate->key);

    estimate->cost->moved += told;
    tells(estimate, told);
}

void cost_one(const struct estimate *estimate)
{
    tells(estimate, size_of_one(estimate, estimate->call->numbers[0]));
}

void cost_move_member(const struct estimate *estimate)
{
    cost_put(estimate);
    estimate->cost->uses_reserve = true;
}

void cost_move_one(const struct estimate *estimate)
{
    const uint64_t size =
        size_of_one(estimate, (estimate->call->options & KV_AT_RIGHT) != 0 ? -1 : 0);

    cost_move_member(estimate);
    estimate->cost->moved += 2 * size;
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

    while (kv_call_next(estimate->call, &offset, &one.key)) {
        cost_pop(&one);
        tells(estimate, one.key.size + JOB_ANSWER_BYTES);
    }
}

/* Other clients may take the element first, so only a draft knows where a search ends. Returns how
 * many elements it may look at. */
static uint64_t searches_list(const struct estimate *estimate)
{
    struct opened list;

    open_key(estimate, &estimate->key, &list);
    const struct measured now = measure_opened(&list);
    const uint64_t count = smaller(job_search_max(estimate->call),
                                   now.count + estimate->pending.grown / COLLECTION_ELEMENT_BYTES);
    const uint64_t work =
        estimate->pending.is_exact
            ? job_search_work(&(struct job){ .call = estimate->call }, &list.elements)
            : size_of_any(estimate, &now, count) + count * JOB_ELEMENT_WORK;
    estimate->cost->moved += smaller(work, JOB_SEARCH_WORK_MAX);
    return smaller(count, JOB_SEARCH_WORK_MAX / JOB_ELEMENT_WORK);
}

void cost_insert(const struct estimate *estimate)
{
    (void)searches_list(estimate);
    cost_put(estimate);
}

void cost_remove_equal(const struct estimate *estimate)
{
    (void)searches_list(estimate);
    cost_remove(estimate);
}

void cost_find_equal(const struct estimate *estimate)
{
    const uint64_t count = searches_list(estimate);
    const uint64_t wanted = (uint64_t)job_wanted(estimate->call);

    tells(estimate, (wanted == 0 ? count : smaller(wanted, count)) * JOB_ANSWER_BYTES);
}

/* What a new sorted set takes for its index, which has each member again: no more than the `result`,
 * nor than its sources have. */
static uint64_t index_size(uint64_t result, const struct measured *sources)
{
    return smaller(result, sources->bytes);
}

void cost_store_range(const struct estimate *estimate)
{
    const uint64_t told = told_by_range(estimate, &estimate->second);
    const struct measured source = measure(estimate, &estimate->second);

    estimate->cost->moved += told;
    estimate->cost->grown = told + index_size(told, &source) + estimate->key.size + ITEM_BYTES;
    estimate->cost->collection = PAGES_FACTOR * told;
    leaves(estimate, COLLECTION_PACKED_MAX);
    tells(estimate, 0);
}

/* A scan ends with the element with which it has found enough. */
void cost_scan_elements(const struct estimate *estimate)
{
    const uint64_t all = measure(estimate, &estimate->key).told + estimate->pending.grown;
    const uint64_t longest = longest_of_all(estimate);
    const uint64_t told =
        smaller(all, SCAN_BYTES_MAX + longest + UINT64_C(2) * JOB_ANSWER_BYTES * SCAN_KEYS_MAX);

    estimate->cost->moved += SCAN_KEYS_MAX * SEARCH_WORK + told;
    tells(estimate, told + 3 * JOB_ANSWER_BYTES); /* two arrays, and the cursor's digits */
}

/* The sets that a call combines. With weights, the arguments are pairs. */
struct combined {
    uint64_t count;
    struct measured sum, first, smallest; /* by count */
    uint64_t told_min, bytes_max;
};

static struct combined measure_sets(const struct estimate *estimate, bool stores)
{
    const struct kv_call *call = estimate->call;
    const uint32_t group =
        call->opcode == KV_CALL_ZSTORE || call->opcode == KV_CALL_ZCOMBINE ? 2 : 1;
    struct combined sets = { .smallest.count = UINT64_MAX, .told_min = UINT64_MAX };
    struct kv_argument key;
    size_t at = 0;

    for (uint32_t i = 0; kv_call_next(call, &at, &key); i++) {
        if (i % group != 0 || (stores && i == 0))
            continue;
        const struct measured set = measure(estimate, &key);
        if (sets.count++ == 0)
            sets.first = set;
        if (set.count < sets.smallest.count)
            sets.smallest = set;
        sets.sum.count += set.count;
        sets.sum.bytes += set.bytes;
        sets.sum.told += set.told;
        sets.told_min = smaller(sets.told_min, set.told);
        sets.bytes_max = larger(sets.bytes_max, set.bytes);
    }
    return sets;
}

/* Unless they are united, each member of one set is looked for in the others: of the first for a
 * difference, of the smallest for an intersection. After writes under way that may be any. */
void cost_combine_sets(const struct estimate *estimate)
{
    const struct kv_call *call = estimate->call;
    const bool stores = call->opcode == KV_CALL_SSTORE || call->opcode == KV_CALL_ZSTORE;
    const bool counts = call->opcode == KV_CALL_SINTERCARD || call->opcode == KV_CALL_ZINTERCARD;
    const int64_t how = counts ? KV_SETS_INTERSECT : call->numbers[0];
    const uint64_t grown = estimate->pending.grown, added = grown / COLLECTION_ELEMENT_BYTES;
    const struct combined sets = measure_sets(estimate, stores);
    const uint64_t all = sets.sum.told + sets.count * grown;
    uint64_t work = all + (sets.sum.count + sets.count * added) * MEMBER_WORK, result = all;

    if (how != KV_SETS_UNITE) {
        const struct measured *one = how == KV_SETS_INTERSECT ? &sets.smallest : &sets.first;
        const struct measured any = { .bytes = sets.bytes_max,
                                      .longest = longest_of_all(estimate) };
        const uint64_t members = one->count + added;
        uint64_t visited = one->told + grown;
        if (how == KV_SETS_INTERSECT && !places_stay(estimate))
            visited = size_of_any(estimate, &any, members) + members * ELEMENT_TOLD;
        work = smaller(all, sets.count * visited) + sets.count * members * MEMBER_WORK;
        result = (how == KV_SETS_INTERSECT ? sets.told_min : one->told) + grown;
    }
    if (counts && call->numbers[0] > 0) {
        const uint64_t most = smaller((uint64_t)call->numbers[0], UINT32_MAX);
        if (sets.count == 1) /* each member counts */
            work = smaller(work, size_of_any(estimate, &sets.first, most) + most * JOB_MEMBER_WORK);
        work = smaller(work, JOB_SEARCH_WORK_MAX);
    }
    estimate->cost->moved += work;
    estimate->cost->grown = stores ? result + estimate->key.size + ITEM_BYTES : 0;
    if (call->opcode == KV_CALL_ZSTORE)
        estimate->cost->grown += index_size(result, &sets.sum);
    estimate->cost->collection = stores ? PAGES_FACTOR * result : 0;
    leaves(estimate, stores ? COLLECTION_PACKED_MAX : 0);
    tells(estimate, stores || counts ? 0 : result);
}

/* A database that was cleared needs new tables, and gives the old ones back after the entry. That is
 * not counted for the first call, because clearing is a way to make room. */
void kv_cost_add(struct kv_cost *sum, const struct kv_call *call, const struct kv_cost *cost)
{
    const bool is_first = sum->told == 0; /* each has an answer */

    if (cost->grown > 0)
        sum->uses_reserve = cost->uses_reserve && (sum->grown == 0 || sum->uses_reserve);
    sum->grown += cost->grown;
    if (call->opcode == KV_CALL_CLEAR && !is_first)
        sum->grown += cost->moved / 2;
    sum->moved += cost->moved;
    sum->told += cost->told;
    sum->given += cost->given;
    sum->added += cost->added;
    sum->collection = larger(sum->collection, cost->collection);
    sum->pending += cost->pending;
    sum->longest = cost->longest > sum->longest ? cost->longest : sum->longest;
    sum->element = cost->element > sum->element ? cost->element : sum->element;
    sum->takes |= cost->takes;
}

/* Each call sees the changes of the earlier ones. */
void cost_together(const struct estimate *estimate)
{
    struct kv_cost *cost = estimate->cost, one;
    struct kv_call inner;
    size_t offset;

    job_together_start(estimate->call, &offset);
    while (job_together_next(estimate->call, &offset, &inner)) {
        const struct kv_pending pending = {
            .longest = (uint32_t)larger(estimate->pending.longest, cost->longest),
            .takes = estimate->pending.takes || cost->takes,
            .grown = estimate->pending.grown + cost->grown,
            .given = estimate->pending.given + cost->given,
            .element = (uint32_t)larger(estimate->pending.element, cost->element),
            .added = estimate->pending.added + cost->added,
            .collection = larger(estimate->pending.collection, cost->collection),
        };
        kv_call_cost(estimate->kv, &inner, &pending, &one);
        kv_cost_add(cost, &inner, &one);
    }
    tells(estimate, 0);
}
