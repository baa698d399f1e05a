/* Visits all keys of the store in no particular order. A key that exists during the whole scan is
 * visited once. A collection is visited as it was at one moment (cli/keys/read_collection.h), element by
 * element; a stream as the commands that make it (cli/keys/read_stream.h).
 *
 * Memory is bounded by one value or collection, and about a thousand keys. If the node goes away,
 * the scan continues with another one. */
#pragma once

#include <stdint.h>
#include <stdio.h>

#include "cli/cli.h"
#include "cli/resp/resp_client.h"

enum scan_type { SCAN_STRING, SCAN_HASH, SCAN_SET, SCAN_LIST, SCAN_ZSET, SCAN_STREAM };

struct scan_item {
    const uint8_t *key;
    size_t key_size;
    /* Set only if the scan wants values. */
    /* Of a hash: that of the field; of a sorted set: the score; of a stream: the words that follow
     * the key (cli/resp/word_list.h); or NULL. */
    const uint8_t *value;
    size_t value_size;
    uint64_t version; /* strings only */
    int64_t ttl_ms;   /* -1: the key never expires */
    enum scan_type type;
    const uint8_t *name; /* the field, member or element; of a stream: the command */
    size_t name_size;
    uint64_t index; /* in a list */
    /* For how many ms an entry of a stream has been pending, as a number in words; or empty. */
    struct resp_word idle;
    bool is_first; /* the key was not visited before */
};

struct scan {
    const char *pattern; /* as in SCAN's MATCH; NULL: all keys */
    size_t pattern_size;
    bool wants_values;
    bool is_polite; /* pauses, so that the nodes have most of their time for others */
    void (*visit)(void *context, const struct scan_item *item);
    /* Called before a collection whose elements may be of different moments; NULL: ignored. */
    void (*on_mixed)(void *context, const struct resp_word *key);
    void *context;
    /* the output of `visit`: the scan ends early if writing fails; NULL: none */
    FILE *file;
    const char *progress; /* "keys" shows progress; NULL: none */
};

/* Returns 0, or an exit code after printing the reason. */
int scan_keys(struct cli *cli, const struct scan *scan);
