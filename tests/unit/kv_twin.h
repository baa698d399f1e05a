/* A naive twin of the store: an array that is searched from end to end, and digests that are summed up
 * from nothing. With it, what is random in the tests that compare the two: a pool of keys (short and
 * long ones, a third of them in one slot), and commands that do something with them. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/base/siphash.h"
#include "kv/kv.h"
#include "tests/sim/rules/kv_result.h"

#define TWIN_KEYS 400
#define TWIN_DATABASES 3 /* the first ones: each may have all keys of the pool */
#define TWIN_VALUE_MAX 100000

/* Of every store that is compared with a twin. */
extern const uint8_t twin_hash_key[KV_HASH_KEY_SIZE];

/* Key i of the pool; its bytes, once made, stay. */
struct twin_key {
    uint8_t *bytes;
    uint16_t size;
};

struct twin_item {
    bool exists; /* dead but not taken back included */
    enum kv_type type;
    bool is_large;
    uint8_t *value; /* of a collection: its elements (twin_read_list) */
    uint32_t value_size;
    uint64_t version, expires_ms;
    bool is_chunk_hashed; /* how its value is hashed */
};

/* A collection of any type: names with values, in its order. */
#define TWIN_ELEMENTS_MAX 8000
struct twin_element {
    struct kv_argument name, value; /* borrowed */
};
struct twin_list {
    enum kv_type type;
    bool is_large;
    uint32_t count;
    struct twin_element elements[TWIN_ELEMENTS_MAX];
};

struct twin {
    struct twin_key keys[TWIN_KEYS];
    struct twin_item databases[TWIN_DATABASES][TWIN_KEYS];
    struct twin_item *items; /* of the database that is in use: 0 at first */
    uint64_t clock_ms, last_version;
    int64_t unix_ms;
    uint64_t random;
    struct siphash_key key_hash, value_hash, element_hash, digest;
};

void twin_start(struct twin *twin, uint64_t seed);
void twin_end(struct twin *twin);

uint64_t twin_any64(struct twin *twin);
uint32_t twin_any(struct twin *twin, uint32_t below);
/* For key i; the value is the caller's to free. */
struct kv_record twin_any_command(struct twin *twin, int i);

/* All that names a key by its number is about this database from now on. */
void twin_use(struct twin *twin, uint32_t database);
void twin_begin(struct twin *twin, uint64_t clock_ms);
/* Item i if it is alive, or NULL. */
const struct twin_item *twin_alive(const struct twin *twin, int i);
/* Give it a copy of this value, and a new version. */
void twin_put(struct twin *twin, int i, const uint8_t *value, uint32_t size, uint64_t expires_ms);
/* The same with the value of another item, or its own. */
void twin_copy(struct twin *twin, int i, const struct twin_item *from, uint64_t expires_ms);
void twin_forget(struct twin *twin, int i);

/* The elements of a collection, which borrow the item's bytes; none if `item` is NULL. */
void twin_read_list(const struct twin_item *item, enum kv_type type, struct twin_list *list);
/* Makes it the value of item i; an empty one removes the key. */
void twin_write_list(struct twin *twin, int i, const struct twin_list *list, uint64_t expires_ms);
uint32_t twin_find(const struct twin_list *list, const struct kv_argument *name); /* or `count` */
uint64_t twin_name_hash(const struct twin *twin, const struct kv_argument *name);
/* Adds an element that is not there. Large lists are ordered by hash. */
void twin_insert(const struct twin *twin, struct twin_list *list,
                 const struct twin_element *element);
/* Return whether the name was there. */
bool twin_put_element(const struct twin *twin, struct twin_list *list,
                      const struct twin_element *element);
bool twin_remove_element(struct twin_list *list, const struct kv_argument *name);
/* Lists: replaces `removed` elements from a place on by another one; or by none, if it is NULL. */
void twin_splice(struct twin_list *list, uint32_t place, uint32_t removed,
                 const struct twin_element *added);
/* Which key of the pool it is; ends the test if it is none. */
int twin_key_number(const struct twin *twin, const uint8_t *key, size_t key_size);

struct kv_result twin_apply(struct twin *twin, int i, const struct kv_record *command);

/* The store says what the twin says; these abort the test if not. */
void twin_check_get(const struct twin *twin, const struct kv *kv, int i); /* key i */
void twin_check_sums(struct twin *twin, struct kv *kv); /* digests and counts of all databases */
void twin_check_scan(const struct twin *twin, const struct kv *kv); /* every slot */
void twin_check_result(const struct kv_result *result, const struct kv_result *expected);

/* What is saved of a store, against the twin's copy of the moment when the save began. */
struct twin_image {
    struct twin then;
    struct kv_image image;
    /* What was handed out, in that order: database * TWIN_KEYS + key. */
    int order[TWIN_DATABASES * TWIN_KEYS];
    int count;
    bool is_handed_out[TWIN_DATABASES * TWIN_KEYS];
    struct twin_item *large; /* of which parts are still to come; or NULL */
    uint32_t large_size;     /* those that were handed out */
};

void twin_image_start(struct twin_image *image, const struct twin *twin, struct kv *kv);
void twin_image_release(struct twin_image *image);
/* The save has ended: it was all of it. That no item is wrong or comes twice is seen on the way. */
void twin_image_check_whole(const struct twin_image *image);
/* Loads the n-th item that was handed out. */
void twin_image_load(const struct twin_image *image, int n, struct kv *kv);
