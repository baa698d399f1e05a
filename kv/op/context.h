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

struct op_context {
    const struct kv_op *op;
    const struct kv_listener *listener; /* or NULL */
    uint64_t clock_ms;                  /* the current log clock, for the remaining time of keys */
    const struct found *first;          /* see op_find_first(); NULL: not looked up yet */
};

typedef void op_write_fn(struct kv *kv, const struct op_context *ctx);
typedef void op_read_fn(const struct kv *kv, const struct op_context *ctx);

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
#define OP_REPLY_BYTES 32u
/* What an element weighs besides its bytes (kv/op/cost.c); what a score takes in one; and what a call
 * needs for each set that it combines. */
#define OP_WEIGHT_BYTES 16u
#define OP_SCORE_BYTES 9u
#define OP_SOURCE_BYTES 32u
typedef void op_cost_fn(const struct estimate *estimate);

/* How many bytes writes under way may add to what a key holds. */
static inline uint64_t cost_unknown(const struct estimate *estimate)
{
    return estimate->in_flight.grown + estimate->in_flight.collection;
}

/* Whether the answer is refused if it has `more` bytes. Then there is no need to count on. */
static inline bool cost_is_too_long(const struct estimate *estimate, uint64_t more)
{
    return estimate->cost->told + more > estimate->kv->store->limits.reply_max;
}

/* cost.c */
op_cost_fn cost_set, cost_delete, cost_append, cost_set_range, cost_set_bit, cost_change_fields;
op_cost_fn cost_add, cost_combine, cost_rename, cost_copy, cost_clear, cost_swap, cost_together;
op_cost_fn cost_pass; /* the value is read */
op_cost_fn cost_expire, cost_get_expire;
op_cost_fn cost_get;     /* the answer has whole values */
op_cost_fn cost_numbers; /* one number for each argument */
op_cost_fn cost_small;   /* a number, a word, or the call's own argument */
op_cost_fn cost_scan, cost_find, cost_random, cost_common;
op_cost_fn cost_put, cost_remove; /* of elements that the call names */
op_cost_fn cost_get_values;       /* of fields */
op_cost_fn cost_all, cost_some, cost_pop, cost_scan_elements, cost_combine_sets;
op_cost_fn cost_one, cost_move_one; /* element of a list */
op_cost_fn cost_store_range, cost_move_member;
op_cost_fn cost_range, cost_pop_any;                        /* elements of a list */
op_cost_fn cost_insert, cost_remove_equal, cost_find_equal; /* searches a list */
op_cost_fn cost_add_entry, cost_change_group;
/* The size of the answer to a read that is about to be carried out, at most. */
uint64_t cost_of_reply(const struct kv *kv, const struct op_context *ctx);
/* string.c */
op_write_fn op_set, op_set_many, op_delete, op_append, op_set_range, op_set_version;
op_read_fn op_get, op_get_many, op_length, op_get_range, op_exists, op_type;
op_read_fn op_version, op_get_version, op_say;
/* increment.c */
op_write_fn op_add, op_add_decimal, op_add_to_field, op_add_decimal_to_field;
/* elements.c */
op_write_fn op_put_elements, op_remove_elements, op_pop_members;
op_read_fn op_count_elements, op_get_value, op_get_values, op_value_length;
op_read_fn op_has_element, op_has_elements, op_all_fields, op_all_members;
op_read_fn op_random_elements, op_scan_elements;
/* list.c */
op_write_fn op_push, op_pop, op_pop_any, op_move_element, op_set_element, op_trim;
op_write_fn op_insert_element, op_remove_equal;
op_read_fn op_get_element, op_get_elements, op_find_element;
/* Counts the work of LINSERT, LREM or LPOS. Returns how many elements it may look at. */
uint64_t cost_search(const struct estimate *estimate);
/* zset.c */
op_write_fn op_put_members, op_remove_members, op_store_members;
op_write_fn op_pop_scored, op_pop_scored_any;
op_read_fn op_count_members, op_get_members, op_rank;
/* stream.c */
op_write_fn op_add_entry, op_trim_stream, op_delete_entries, op_set_last_id;
op_read_fn op_count_entries, op_get_entries, op_read_streams;
op_cost_fn cost_get_entries, cost_read_streams;
/* stream_group.c, stream_read_group.c, stream_info.c */
op_write_fn op_change_group, op_read_group, op_acknowledge, op_claim, op_claim_idle;
op_read_fn op_get_pending, op_stream_info;
op_cost_fn cost_read_group, cost_claim, cost_get_pending, cost_stream_info;
/* set.c */
op_write_fn op_move_member, op_store_sets;
op_read_fn op_combine_sets, op_count_common;
/* keys.c */
op_write_fn op_rename, op_copy, op_move;
op_read_fn op_keys, op_memory, op_encoding;
/* scan.c */
op_read_fn op_scan, op_find_keys, op_random;
/* db.c */
op_write_fn op_clear, op_swap;
/* lcs.c */
op_read_fn op_common;
/* acl.c */
op_write_fn op_set_user, op_delete_users;
op_cost_fn cost_users;
bool op_users_are_valid(const struct kv_op *op);
/* notify.c */
op_write_fn op_publish;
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
const char *op_event(const struct kv_op *op);
/* bitfield.c */
op_write_fn op_change_fields;
op_read_fn op_get_fields;
/* bitmap.c */
op_write_fn op_set_bit, op_combine_bits;
op_read_fn op_get_bit, op_count_bits, op_find_bit;
/* multi.c */
op_write_fn op_multi;
op_read_fn op_multi_read; /* for calls that change nothing */
/* expire.c */
op_write_fn op_expire, op_persist, op_get_expire, op_set_unix_time;
op_read_fn op_expiry;

/* -- Arguments and answers --------------------------------------------------------------------- */

/* Gets the first `count` arguments. The call must have that many. */
void op_arguments(const struct op_context *ctx, struct kv_argument *arguments, uint32_t count);

static inline bool op_has(const struct op_context *ctx, uint32_t option)
{
    return (ctx->op->options & option) != 0;
}

static inline bool op_is_same(const struct kv_argument *a, const struct kv_argument *b)
{
    return a->size == b->size && memcmp(a->bytes, b->bytes, a->size) == 0;
}

/* Sends an answer without a value: OK, null or a null array. */
void op_reply_plain(const struct op_context *ctx, enum kv_reply_type type);
void op_reply_number(const struct op_context *ctx, int64_t number);
void op_reply_array(const struct op_context *ctx, uint32_t count);
void op_reply_bytes(const struct op_context *ctx, const uint8_t *bytes, uint32_t size);
void op_reply_value(const struct op_context *ctx, const struct kv_item *item);
void op_reply_word(const struct op_context *ctx, const char *word);
void op_reply_error(const struct op_context *ctx, enum kv_error error);
void op_reply(const struct op_context *ctx, const struct kv_reply *reply);

/* KV_FORM_DOUBLE, or KV_FORM_PLAIN where Redis sends a string also in RESP 3. */
void op_reply_score(const struct op_context *ctx, double score, enum kv_form form);

void op_reply_cursor(const struct op_context *ctx, uint64_t cursor);
/* The header of a set, and a whole set. */
void op_reply_set(const struct op_context *ctx, uint32_t count);
void op_reply_members(const struct op_context *ctx, const struct collection *set);
/* A whole sorted set. */
void op_reply_scored(const struct op_context *ctx, const struct collection *set);

/* Accepts what Redis accepts: an optional '-', then digits without a leading 0. */
bool op_parse_number(const uint8_t *text, uint32_t size, int64_t *number);
/* Writes the number to the end of `text`, and returns the offset at which it begins. */
#define OP_NUMBER_SIZE 20 /* "-9223372036854775808" */
uint32_t op_print_number(uint8_t text[OP_NUMBER_SIZE], int64_t number);

/* Turns one random number into another. */
static inline uint64_t op_mix(uint64_t x)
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
void op_count_search(const struct kv *kv, const struct op_context *ctx, uint64_t visited,
                     uint64_t steps);

/* Whether the key matches one of the patterns after the first, if there are any. */
bool op_may_show(const struct kv_op *op, const uint8_t *key, uint32_t key_size, uint64_t *steps);

/* Whether a search looks for values of this type. */
static inline bool op_scans_type(const struct kv_op *op, enum kv_type type)
{
    const uint32_t wanted = op->options & (KV_OF_ANY_TYPE | KV_NO_STRINGS);

    return wanted == 0 || wanted == KV_OF_TYPE(type);
}

/* -- Calls within a call ----------------------------------------------------------------------- */

/* Like kv_op_decode(), but for calls that are known to be valid. Returns false if there is no
 * header. */
bool op_parse(const uint8_t *bytes, size_t size, struct kv_op *op);

/* For KV_OP_MULTI: the checks that the table of opcodes cannot express, whether the call
 * changes anything, and an iterator over the calls within it. */
bool op_multi_is_valid(const struct kv_op *op, const struct kv_breath *breath);
/* For a check that has come to `offset` in a call. `due` begins at KV_BREATH_BYTES. */
static inline void op_breathe_at(const struct kv_breath *breath, size_t offset, size_t *due)
{
    if (offset < *due)
        return;
    *due = offset + KV_BREATH_BYTES;
    if (breath != NULL && breath->breathe != NULL)
        breath->breathe(breath->context);
}
bool op_multi_changes(const struct kv_op *op);
/* The next of the keys that it relies on; start with all 0. */
struct watched {
    size_t offset;
    int64_t count;
    struct kv_argument key;
    uint32_t database;
    uint64_t version;
};
bool op_next_watched(const struct kv_op *op, struct watched *watched);
void op_multi_start(const struct kv_op *op, size_t *offset);
bool op_multi_next(const struct kv_op *op, size_t *offset, struct kv_op *inner);

/* For KV_OP_BITFIELD_RO and KV_OP_BITFIELD: the checks that the table of opcodes cannot
 * express, and the length that a value needs to hold all fields that are written. */
bool op_fields_are_valid(const struct kv_op *op);
uint64_t op_fields_end(const struct kv_op *op);

/* -- Keys -------------------------------------------------------------------------------------- */

/* The database of argument `i`, which is a key. */
uint32_t op_key_database(const struct kv_op *op, uint32_t i);

/* The result of a look-up. Valid until the next write. */
struct found {
    struct place place;  /* set even if the key does not exist */
    struct kv_item item; /* version 0 and no value if the key does not exist */
};
bool op_find(const struct kv *kv, const struct kv_argument *key, struct found *found);
/* The same for the call's first argument. It uses what is known: the slot and hash in the call, or
 * what was found before the call was carried out. */
bool op_find_first(const struct kv *kv, const struct op_context *ctx, struct found *found);
/* The place of the call's first argument, without reading its item. */
struct place op_first_place(const struct kv *kv, const struct op_context *ctx);

/* The part of `total` bytes or bits between the call's two numbers; negative numbers count from the
 * end. `is_strict`: two negative numbers in the wrong order give an empty range, even before the
 * start. */
struct range {
    uint64_t from, size;
};
struct range op_range(const struct kv_op *op, uint64_t total, bool is_strict);

/* The part of `count` elements between the call's two numbers; negative numbers count from the
 * end. */
struct range op_index_range(const struct kv_op *op, uint32_t count);

/* The same in a sorted set, also between two scores or names (kv/types/zset.c). */
struct range op_members(const struct op_context *ctx, const struct collection *set);

/* Whether an argument begins with a score; and that. */
bool op_is_score(const struct kv_argument *argument);
double op_read_score(const struct kv_argument *argument);

/* Gets the next key of a call with many keys; start with all fields 0. Between two keys, the caller
 * reads the other `group` - 1 arguments from `offset` on. It prefetches the data of the next keys
 * together (kv_prefetch). */
struct keys {
    size_t offset;
    uint32_t count;
};
bool op_next_key(const struct kv *kv, const struct kv_op *op, uint32_t group, struct keys *keys,
                 struct kv_argument *key);

/* Whether a value of `size` bytes is too long for the call. If so, answers with an error. */
bool op_is_too_long(const struct op_context *ctx, uint64_t size);

/* Whether a value that is changed in part may grow to `size` bytes: it is neither too long nor too
 * much work. If not, answers with an error. */
bool op_may_stretch(const struct kv *kv, const struct op_context *ctx, uint64_t old_size,
                    uint64_t size);

/* The new content of a key. */
struct content {
    const uint8_t *value; /* must not point into the store, where bytes may move */
    uint32_t size;
    uint64_t expires_ms; /* 0: never */
};
/* Writes a string with a new version. */
void op_write(struct kv *kv, struct place *place, const struct content *content);
/* Writes a copy of the value of `from`, which may be in the store, with this expiry. */
void op_write_copy(struct kv *kv, struct place *place, const struct kv_item *from,
                   uint64_t expires_ms);
/* Writes the same value with another expiry. */
void op_write_expiry(struct kv *kv, struct found *found, uint64_t expires_ms);
/* Removes the key, which exists. */
void op_remove(struct kv *kv, struct place *place);

/* Writes `bytes` at `offset` of the value that was found, padded with zeros up to there if it is
 * shorter. With KV_IN_PARTS, a long value is changed in place. Returns the new length. The caller
 * has checked it with op_may_stretch(). */
uint32_t op_write_part(struct kv *kv, const struct op_context *ctx, struct found *old,
                       uint64_t offset, const struct kv_argument *bytes);

/* Whether an argument after the key is too long for the call. If so, answers with an error. */
bool op_has_too_long(const struct op_context *ctx);

/* Temporary memory for building a value. */
uint8_t *op_scratch(struct kv *kv, size_t size);
void op_scratch_release(struct kv *kv, uint8_t *bytes, size_t size);

/* -- Collections ------------------------------------------------------------------------------- */

/* The type that the values of the call's keys have; the first, if it takes several. */
enum kv_type op_value_type(const struct kv_op *op);
bool op_takes_type(const struct kv_op *op, enum kv_type type);

/* How many elements a call wants, by chance or from an end. */
static inline int64_t op_count_given(const struct kv_op *op)
{
    return (op->options & KV_TO_GIVEN) != 0 ? op->numbers[1] : 1;
}

/* The collection of a key; an empty one if there is no key. To change it, call op_begin_change()
 * before the first change, and op_end_change() after the last, which gives the key a new version,
 * or removes it if the collection is empty. In between, no other key may change. */
struct opened {
    struct found found;
    struct collection elements;
    bool has_changed;
    uint64_t old; /* see kv_open_item() */
};
void op_open(const struct kv *kv, const struct op_context *ctx,
             struct opened *opened); /* first key */
void op_open_key(const struct kv *kv, const struct op_context *ctx, const struct kv_argument *key,
                 struct opened *opened);
void op_begin_change(struct kv *kv, struct opened *opened);
/* Adds an element, or replaces the one of that name; also begins the change. Returns whether the
 * element is new. */
bool op_put(struct kv *kv, struct opened *opened, const struct element *element);
void op_put_there(struct kv *kv, struct opened *opened, const struct lookup *lookup,
                  const struct element *element);
void op_end_change(struct kv *kv, struct opened *opened);
/* With what one call adds, a collection still has a count of 32 bits: an argument takes 4 bytes. */
#define OP_ELEMENTS_MAX (UINT32_MAX - KV_OP_SIZE_MAX / 4)
bool op_is_full(const struct kv_item *item);
/* Gives the key this collection and no expiry, whatever it had. Takes over the collection. */
void op_write_collection(struct kv *kv, const struct kv_argument *key,
                         struct collection *collection);

/* Makes a collection of those whose keys are the call's arguments from `first` on. Returns false
 * if it has answered with an error instead. */
typedef bool op_combine(const struct kv *kv, const struct op_context *ctx, uint32_t first,
                        struct collection *result);
/* Gives it to the call's first key, and tells its length. */
void op_store_result(struct kv *kv, const struct op_context *ctx, op_combine *combine);
/* Tells its elements. */
void op_reply_result(const struct kv *kv, const struct op_context *ctx, op_combine *combine,
                     void (*tell)(const struct op_context *ctx, const struct collection *result));

/* -- Time -------------------------------------------------------------------------------------- */

/* The expiry that the call asks for. 0: never; at or before the store's clock: the key expires at
 * once. Returns false if the time cannot be expressed. */
bool op_expires_ms(const struct kv *kv, const struct kv_op *op, uint64_t *expires_ms);
/* The same for calls that accept only positive times. If it returns false, it has answered with an
 * error. */
bool op_expires_later(const struct kv *kv, const struct op_context *ctx, uint64_t *expires_ms);
/* The same for a collection that is opened: only if its key is new, it gets the expiry. */
bool op_expires_new(const struct kv *kv, const struct op_context *ctx, struct opened *opened);
/* The remaining time in ms; -1: the key never expires. */
int64_t op_left_ms(const struct op_context *ctx, uint64_t expires_ms);
