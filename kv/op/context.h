/* What the files that carry out calls share. op.c finds the function for an opcode. That function
 * uses the helpers here to look up keys, write them and send its answers.
 *
 * Each function gets a valid call (kv_op_is_valid). A function that writes must first answer
 * with what it needs of the old value, since the write frees its bytes. */
#pragma once

#include <string.h>

#include "kv/op/op.h"
#include "kv/store/state.h"

struct found;

struct job {
    const struct kv_op *op;
    const struct kv_listener *listener; /* or NULL */
    uint64_t clock_ms;                  /* the current log clock, for the remaining time of keys */
    const struct found *first;          /* see job_find_first(); NULL: not looked up yet */
};

typedef void job_change(struct kv *kv, const struct job *job);
typedef void job_read(const struct kv *kv, const struct job *job);

/* The input and output of a cost function (kv_op_cost). `key` and `second` are the call's first
 * two arguments. */
struct estimate {
    const struct kv *kv;
    const struct kv_op *op;
    struct kv_in_flight in_flight;
    struct kv_cost *cost;
    struct kv_argument key, second;
};
/* The size of an answer besides its bytes, in any protocol. */
#define JOB_ANSWER_BYTES 32u
/* What an element weighs besides its bytes (kv/op/cost.c); what a score takes in one; and what a call
 * needs for each set that it combines. */
#define JOB_WEIGHT_BYTES 16u
#define JOB_SCORE_BYTES 9u
#define JOB_SOURCE_BYTES 32u
typedef void job_cost(const struct estimate *estimate);

/* How many bytes writes under way may add to what a key holds. */
static inline uint64_t cost_unknown(const struct estimate *estimate)
{
    return estimate->in_flight.grown + estimate->in_flight.collection;
}

/* Whether the answer is refused if it has `more` bytes. Then there is no need to count on. */
static inline bool cost_is_too_long(const struct estimate *estimate, uint64_t more)
{
    return estimate->cost->told + more > estimate->kv->store->limits.answer_max;
}

/* cost.c */
job_cost cost_set, cost_delete, cost_append, cost_set_range, cost_set_bit, cost_change_fields;
job_cost cost_add, cost_combine, cost_rename, cost_copy, cost_clear, cost_swap, cost_together;
job_cost cost_pass; /* the value is read */
job_cost cost_expire, cost_get_expire;
job_cost cost_get;     /* the answer has whole values */
job_cost cost_numbers; /* one number for each argument */
job_cost cost_small;   /* a number, a word, or the call's own argument */
job_cost cost_scan, cost_find, cost_random, cost_common;
job_cost cost_put, cost_remove; /* of elements that the call names */
job_cost cost_get_values;       /* of fields */
job_cost cost_all, cost_some, cost_pop, cost_scan_elements, cost_combine_sets;
job_cost cost_one, cost_move_one; /* element of a list */
job_cost cost_store_range, cost_move_member;
job_cost cost_range, cost_pop_any;                        /* elements of a list */
job_cost cost_insert, cost_remove_equal, cost_find_equal; /* searches a list */
job_cost cost_add_entry, cost_change_group;
/* The size of the answer to a read that is about to be carried out, at most. */
uint64_t cost_of_answer(const struct kv *kv, const struct job *job);
/* string.c */
job_change job_set, job_set_many, job_delete, job_append, job_set_range, job_set_version;
job_read job_get, job_get_many, job_length, job_get_range, job_exists, job_type;
job_read job_version, job_get_version, job_say;
/* increment.c */
job_change job_add, job_add_decimal, job_add_to_field, job_add_decimal_to_field;
/* elements.c */
job_change job_put_elements, job_remove_elements, job_pop_members;
job_read job_count_elements, job_get_value, job_get_values, job_value_length;
job_read job_has_element, job_has_elements, job_all_fields, job_all_members;
job_read job_random_elements, job_scan_elements;
/* list.c */
job_change job_push, job_pop, job_pop_any, job_move_element, job_set_element, job_trim;
job_change job_insert_element, job_remove_equal;
job_read job_get_element, job_get_elements, job_find_element;
/* Counts the work of LINSERT, LREM or LPOS. Returns how many elements it may look at. */
uint64_t cost_search(const struct estimate *estimate);
/* zset.c */
job_change job_put_members, job_remove_members, job_store_members;
job_change job_pop_scored, job_pop_scored_any;
job_read job_count_members, job_get_members, job_rank;
/* stream.c */
job_change job_add_entry, job_trim_stream, job_delete_entries, job_set_last_id;
job_read job_count_entries, job_get_entries, job_read_streams;
job_cost cost_get_entries, cost_read_streams;
/* stream_group.c, stream_read_group.c, stream_info.c */
job_change job_change_group, job_read_group, job_acknowledge, job_claim, job_claim_idle;
job_read job_get_pending, job_stream_info;
job_cost cost_read_group, cost_claim, cost_get_pending, cost_stream_info;
/* set.c */
job_change job_move_member, job_store_sets;
job_read job_combine_sets, job_count_common;
/* keys.c */
job_change job_rename, job_copy, job_move;
job_read job_keys, job_memory, job_encoding;
/* scan.c */
job_read job_scan, job_find_keys, job_random;
/* db.c */
job_change job_clear, job_swap;
/* lcs.c */
job_read job_common;
/* acl.c */
job_change job_set_user, job_delete_users;
job_cost cost_users;
bool job_users_are_proper(const struct kv_op *op);
/* notify.c */
job_change job_publish;
/* Tell the event of the call that is carried out, before the key at `place` is written or removed.
 * observe_expired(): before a dead key is freed. */
void observe_write(const struct kv *kv, const struct place *place);
void observe_removal(const struct kv *kv, const struct place *place);
/* Another event of the same call, with its letter, and the version that the key has then. */
void observe_besides(const struct kv *kv, const struct place *place, const char *event,
                     uint64_t version);
/* Elements have changed; if none is left, the key is removed. */
void observe_elements(const struct kv *kv, const struct place *place, bool is_empty);
void observe_expired(const struct kv *kv, uint32_t item);
/* All keys of the database have gone, or are others: `event` after a '\0'. */
void observe_database(const struct kv *kv, const char *event);
/* What the row of an opcode has as its event; or NULL. */
const char *job_event(const struct kv_op *op);
/* bitfield.c */
job_change job_change_fields;
job_read job_get_fields;
/* bitmap.c */
job_change job_set_bit, job_combine_bits;
job_read job_get_bit, job_count_bits, job_find_bit;
/* multi.c */
job_change job_together;
job_read job_together_read; /* for calls that change nothing */
/* expire.c */
job_change job_expire, job_persist, job_get_expire, job_set_unix_time;
job_read job_expiry;

/* -- Arguments and answers --------------------------------------------------------------------- */

/* Gets the first `count` arguments. The call must have that many. */
void job_arguments(const struct job *job, struct kv_argument *arguments, uint32_t count);

static inline bool job_has(const struct job *job, uint32_t option)
{
    return (job->op->options & option) != 0;
}

static inline bool job_is_same(const struct kv_argument *a, const struct kv_argument *b)
{
    return a->size == b->size && memcmp(a->bytes, b->bytes, a->size) == 0;
}

/* Sends an answer without a value: OK, null or a null array. */
void job_tell(const struct job *job, enum kv_answer_type type);
void job_tell_number(const struct job *job, int64_t number);
void job_tell_array(const struct job *job, uint32_t count);
void job_tell_bytes(const struct job *job, const uint8_t *bytes, uint32_t size);
void job_tell_value(const struct job *job, const struct kv_item *item);
void job_tell_word(const struct job *job, const char *word);
void job_tell_error(const struct job *job, enum kv_error error);
void job_tell_answer(const struct job *job, const struct kv_answer *answer);

/* KV_FORM_DOUBLE, or KV_FORM_PLAIN where Redis sends a string also in RESP 3. */
void job_tell_score(const struct job *job, double score, enum kv_form form);

void job_tell_cursor(const struct job *job, uint64_t cursor);
/* The header of a set, and a whole set. */
void job_tell_set(const struct job *job, uint32_t count);
void job_tell_members(const struct job *job, const struct collection *set);
/* A whole sorted set. */
void job_tell_scored(const struct job *job, const struct collection *set);

/* Accepts what Redis accepts: an optional '-', then digits without a leading 0. */
bool job_parse_number(const uint8_t *text, uint32_t size, int64_t *number);
/* Writes the number to the end of `text`, and returns the offset at which it begins. */
#define JOB_NUMBER_SIZE 20 /* "-9223372036854775808" */
uint32_t job_print_number(uint8_t text[JOB_NUMBER_SIZE], int64_t number);

/* Turns one random number into another. */
static inline uint64_t job_mix(uint64_t x)
{
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

/* -- What looking for keys may take ------------------------------------------------------------ */

/* One SCAN reads at most this many keys or buckets, and all keys of the last bucket. */
#define SCAN_KEYS_MAX 1024
#define SCAN_BUCKETS_MAX 4096
#define SCAN_BUCKET_KEYS_MAX 64 /* no bucket has more keys, since a secret hash distributes them */
/* SCAN also ends when the keys that it has found have this many bytes. */
#define SCAN_BYTES_MAX 65536
/* Limits for patterns (kv/base/glob.h), in a scan and for one key of KEYS: about 1 ms and 16 ms. */
#define SCAN_STEPS_MAX (UINT64_C(1) << 20)
#define FIND_STEPS_MAX (UINT64_C(1) << 24)

/* Counts the work of a scan that has visited so many keys or elements, with so many steps of patterns. */
void job_count_search(const struct kv *kv, const struct job *job, uint64_t visited, uint64_t steps);

/* Whether the key matches one of the patterns after the first, if there are any. */
bool job_may_show(const struct kv_op *op, const uint8_t *key, uint32_t key_size, uint64_t *steps);

/* Whether a search looks for values of this type. */
static inline bool job_scans_type(const struct kv_op *op, enum kv_type type)
{
    const uint32_t wanted = op->options & (KV_OF_ANY_TYPE | KV_NO_STRINGS);

    return wanted == 0 || wanted == KV_OF_TYPE(type);
}

/* -- Calls within a call ----------------------------------------------------------------------- */

/* Like kv_op_decode(), but for calls that are known to be valid. Returns false if there is no
 * header. */
bool job_parse(const uint8_t *bytes, size_t size, struct kv_op *op);

/* For KV_OP_MULTI: the checks that the table of opcodes cannot express, whether the call
 * changes anything, and an iterator over the calls within it. */
bool job_together_is_proper(const struct kv_op *op, const struct kv_breath *breath);
/* For a check that has come to `offset` in a call. `due` begins at KV_BREATH_BYTES. */
static inline void job_breathe_at(const struct kv_breath *breath, size_t offset, size_t *due)
{
    if (offset < *due)
        return;
    *due = offset + KV_BREATH_BYTES;
    if (breath != NULL && breath->breathe != NULL)
        breath->breathe(breath->context);
}
bool job_together_changes(const struct kv_op *op);
/* The next of the keys that it relies on; start with all 0. */
struct watched {
    size_t offset;
    int64_t count;
    struct kv_argument key;
    uint32_t database;
    uint64_t version;
};
bool job_next_watched(const struct kv_op *op, struct watched *watched);
void job_together_start(const struct kv_op *op, size_t *offset);
bool job_together_next(const struct kv_op *op, size_t *offset, struct kv_op *inner);

/* For KV_OP_BITFIELD_RO and KV_OP_BITFIELD: the checks that the table of opcodes cannot
 * express, and the length that a value needs to hold all fields that are written. */
bool job_fields_are_proper(const struct kv_op *op);
uint64_t job_fields_end(const struct kv_op *op);

/* -- Keys -------------------------------------------------------------------------------------- */

/* The database of argument `i`, which is a key. */
uint32_t job_database(const struct kv_op *op, uint32_t i);

/* The result of a look-up. Valid until the next write. */
struct found {
    struct place place;  /* set even if the key does not exist */
    struct kv_item item; /* version 0 and no value if the key does not exist */
};
bool job_find(const struct kv *kv, const struct kv_argument *key, struct found *found);
/* The same for the call's first argument. It uses what is known: the slot and hash in the call, or
 * what was found before the call was carried out. */
bool job_find_first(const struct kv *kv, const struct job *job, struct found *found);
/* The place of the call's first argument, without reading its item. */
struct place job_first_place(const struct kv *kv, const struct job *job);

/* The part of `total` bytes or bits between the call's two numbers; negative numbers count from the
 * end. `is_strict`: two negative numbers in the wrong order give an empty range, even before the
 * start. */
struct range {
    uint64_t from, size;
};
struct range job_range(const struct kv_op *op, uint64_t total, bool is_strict);

/* The part of `count` elements between the call's two numbers; negative numbers count from the
 * end. */
struct range job_places(const struct kv_op *op, uint32_t count);

/* The same in a sorted set, also between two scores or names (kv/types/zset.c). */
struct range job_members(const struct job *job, const struct collection *set);

/* Whether an argument begins with a score; and that. */
bool job_is_score(const struct kv_argument *argument);
double job_read_score(const struct kv_argument *argument);

/* Gets the next key of a call with many keys; start with all fields 0. Between two keys, the caller
 * reads the other `group` - 1 arguments from `offset` on. It prefetches the data of the next keys
 * together (kv_prefetch). */
struct keys {
    size_t offset;
    uint32_t count;
};
bool job_next_key(const struct kv *kv, const struct kv_op *op, uint32_t group, struct keys *keys,
                  struct kv_argument *key);

/* Whether a value of `size` bytes is too long for the call. If so, answers with an error. */
bool job_is_too_long(const struct job *job, uint64_t size);

/* Whether a value that is changed in part may grow to `size` bytes: it is neither too long nor too
 * much work. If not, answers with an error. */
bool job_may_stretch(const struct kv *kv, const struct job *job, uint64_t old_size, uint64_t size);

/* The new content of a key. */
struct content {
    const uint8_t *value; /* must not point into the store, where bytes may move */
    uint32_t size;
    uint64_t expires_ms; /* 0: never */
};
/* Writes a string with a new version. */
void job_write(struct kv *kv, struct place *place, const struct content *content);
/* Writes a copy of the value of `from`, which may be in the store, with this expiry. */
void job_write_copy(struct kv *kv, struct place *place, const struct kv_item *from,
                    uint64_t expires_ms);
/* Writes the same value with another expiry. */
void job_write_expiry(struct kv *kv, struct found *found, uint64_t expires_ms);
/* Removes the key, which exists. */
void job_remove(struct kv *kv, struct place *place);

/* Writes `bytes` at `offset` of the value that was found, padded with zeros up to there if it is
 * shorter. With KV_IN_PARTS, a long value is changed in place. Returns the new length. The caller
 * has checked it with job_may_stretch(). */
uint32_t job_write_part(struct kv *kv, const struct job *job, struct found *old, uint64_t offset,
                        const struct kv_argument *bytes);

/* Whether an argument after the key is too long for the call. If so, answers with an error. */
bool job_has_too_long(const struct job *job);

/* Temporary memory for building a value. */
uint8_t *job_scratch(struct kv *kv, size_t size);
void job_scratch_release(struct kv *kv, uint8_t *bytes, size_t size);

/* -- Collections ------------------------------------------------------------------------------- */

/* The type that the values of the call's keys have; the first, if it takes several. */
enum kv_type job_value_type(const struct kv_op *op);
bool job_takes_type(const struct kv_op *op, enum kv_type type);

/* How many elements a call wants, by chance or from an end. */
static inline int64_t job_wanted(const struct kv_op *op)
{
    return (op->options & KV_TO_GIVEN) != 0 ? op->numbers[1] : 1;
}

/* The collection of a key; an empty one if there is no key. To change it, call job_begin_change()
 * before the first change, and job_end_change() after the last, which gives the key a new version,
 * or removes it if the collection is empty. In between, no other key may change. */
struct opened {
    struct found found;
    struct collection elements;
    bool has_changed;
    uint64_t old; /* see kv_open_item() */
};
void job_open(const struct kv *kv, const struct job *job, struct opened *opened); /* first key */
void job_open_key(const struct kv *kv, const struct job *job, const struct kv_argument *key,
                  struct opened *opened);
void job_begin_change(struct kv *kv, struct opened *opened);
/* Adds an element, or replaces the one of that name; also begins the change. Returns whether the
 * element is new. */
bool job_put(struct kv *kv, struct opened *opened, const struct element *element);
void job_put_there(struct kv *kv, struct opened *opened, const struct lookup *lookup,
                   const struct element *element);
void job_end_change(struct kv *kv, struct opened *opened);
/* With what one call adds, a collection still has a count of 32 bits: an argument takes 4 bytes. */
#define JOB_ELEMENTS_MAX (UINT32_MAX - KV_OP_SIZE_MAX / 4)
bool job_is_full(const struct kv_item *item);
/* Gives the key this collection and no expiry, whatever it had. Takes over the collection. */
void job_write_collection(struct kv *kv, const struct kv_argument *key,
                          struct collection *collection);

/* Makes a collection of those whose keys are the call's arguments from `first` on. Returns false
 * if it has answered with an error instead. */
typedef bool job_combine(const struct kv *kv, const struct job *job, uint32_t first,
                         struct collection *result);
/* Gives it to the call's first key, and tells its length. */
void job_store_result(struct kv *kv, const struct job *job, job_combine *combine);
/* Tells its elements. */
void job_tell_result(const struct kv *kv, const struct job *job, job_combine *combine,
                     void (*tell)(const struct job *job, const struct collection *result));

/* -- Time -------------------------------------------------------------------------------------- */

/* The expiry that the call asks for. 0: never; at or before the store's clock: the key expires at
 * once. Returns false if the time cannot be expressed. */
bool job_expires_ms(const struct kv *kv, const struct kv_op *op, uint64_t *expires_ms);
/* The same for calls that accept only positive times. If it returns false, it has answered with an
 * error. */
bool job_expires_later(const struct kv *kv, const struct job *job, uint64_t *expires_ms);
/* The same for a collection that is opened: only if its key is new, it gets the expiry. */
bool job_expires_new(const struct kv *kv, const struct job *job, struct opened *opened);
/* The remaining time in ms; -1: the key never expires. */
int64_t job_left_ms(const struct job *job, uint64_t expires_ms);
