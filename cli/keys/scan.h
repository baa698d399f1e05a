/* Visits all keys of the store in no particular order. A key that exists during the whole walk is
 * visited once. A collection is visited as it was at one moment (cli/keys/read_collection.h), element by
 * element; a stream as the commands that make it (cli/keys/read_stream.h).
 *
 * Memory is bounded by one value or collection, and about a thousand keys. If the node goes away,
 * the walk continues with another one. */
#pragma once

#include <stdint.h>
#include <stdio.h>

#include "cli/cli.h"
#include "cli/resp/resp_client.h"

enum walk_type { WALK_STRING, WALK_HASH, WALK_SET, WALK_LIST, WALK_SORTED_SET, WALK_STREAM };

struct walk_item {
    const uint8_t *key;
    size_t key_size;
    /* Set only if the walk wants values. */
    /* Of a hash: that of the field; of a sorted set: the score; of a stream: the words that follow
     * the key (cli/resp/word_list.h); or NULL. */
    const uint8_t *value;
    size_t value_size;
    uint64_t version; /* strings only */
    int64_t ttl_ms;   /* -1: the key never expires */
    enum walk_type type;
    const uint8_t *name; /* the field, member or element; of a stream: the command */
    size_t name_size;
    uint64_t place; /* in a list */
    /* For how many ms an entry of a stream has been pending, as a number in words; or empty. */
    struct store_word idle;
    bool is_first; /* the key was not visited before */
};

struct walk {
    const char *pattern; /* as in SCAN's MATCH; NULL: all keys */
    size_t pattern_size;
    bool wants_values;
    bool is_polite; /* pauses, so that the nodes have most of their time for others */
    void (*visit)(void *context, const struct walk_item *item);
    /* Called before a collection whose elements may be of different moments; NULL: ignored. */
    void (*on_mixed)(void *context, const struct store_word *key);
    void *context;
    /* the output of `visit`: the walk ends early if writing fails; NULL: none */
    FILE *file;
    const char *progress; /* "keys" shows progress; NULL: none */
};

/* Returns 0, or an exit code after printing the reason. */
int walk(struct cli *cli, const struct walk *walk);
