/* Sends requests about keys to any node, in Redis's protocol (RESP 2), which can carry any key.
 *
 *     if (store_open(store) == 0) {
 *         store_ask(store, 2, (struct store_word[]){ STORE_TEXT("GET"), { key, size } });
 *         if (store_answer(store, &answer))
 *             ...
 *     }
 *
 * Several requests may be sent before their answers are read. Little more than the current answer
 * is read ahead, so the longest answer bounds the memory. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/net/connection.h"
#include "kv/op/record.h"

struct store {
    struct cli *cli;
    struct connection connection;
    bool is_open;
    bool takes_no_writes; /* the node had no leader when it was greeted */
    int place;            /* index in `cli->places` of the connected node, or of the next to try */
    size_t answer;        /* how many bytes of the input the last answers take */
    int database;         /* selected by the connection */
};

struct store_word {
    const void *bytes;
    size_t size;
};
#define STORE_TEXT(text) \
    { \
        text, sizeof(text) - 1 \
    }

/* Converts argument `i` of the command from text to bytes, in place, unless --raw was given. Returns
 * 0, or an exit code after printing the reason. */
int cli_read_word(struct cli *cli, int i, struct store_word *word);

enum store_answer_type {
    STORE_WORD,  /* OK, PONG */
    STORE_ERROR, /* an error code and a sentence */
    STORE_NUMBER,
    STORE_BYTES,
    STORE_NOTHING,
    STORE_ARRAY, /* the next `number` answers are its items */
};

struct store_answer {
    enum store_answer_type type;
    int64_t number;
    const uint8_t *bytes; /* for WORD, ERROR, BYTES; borrowed until the next call */
    size_t size;
};

/* Returns the client of `cli`. The first call makes it; the caller of cli_end() frees it. */
struct store *store_of(struct cli *cli);
void store_free(struct store *store); /* accepts NULL */

/* Connects to a node that answers, unless the connection is open, and selects the database of --db.
 * Returns 0, or an exit code after printing the reason. */
int store_open(struct store *store);
/* The same, but tries again until then if no node answers. */
int store_open_until(struct store *store, uint64_t deadline_ns);
/* Closes the connection. The next store_open() tries the next node. */
void store_leave(struct store *store);

/* Counts the keys of each database. Returns 0, or an exit code after printing the reason. */
int store_count_keys(struct store *store, uint64_t keys[static KV_DATABASES]);

void store_ask(struct store *store, int count, const struct store_word *words);
/* Writes the request into a buffer, which store_send() can send more than once. */
void store_put(struct buffer *buffer, int count, const struct store_word *words);
void store_send(struct store *store, const struct buffer *requests);

/* Reads the next answer, or the next item of an array. False: the connection is lost, or the node
 * was silent for too long. */
bool store_answer(struct store *store, struct store_answer *answer);
/* Reads several answers, all borrowed until the next call. */
bool store_answers(struct store *store, int count, struct store_answer *answers);

/* Sends a request and waits for the answer. Asks another node if this one knows no leader. If the
 * node goes away, the request is repeated with another node, unless it `writes`: then it may have
 * been carried out. Returns 0 if there is an answer and it is not an error, or else an exit code
 * after printing the reason. */
int store_call(struct cli *cli, bool writes, int count, const struct store_word *words,
               struct store_answer *answer);

/* Explains an error to the user. Returns the exit code. */
int store_refused(const struct store *store, const struct store_answer *error);
/* Whether the node refused because it knows no leader, or is no longer a member: another node may
 * accept. */
bool store_is_cut_off(const struct store_answer *error);
/* Whether it is the error for a key with a value of another type: a hash or a set. */
bool store_is_of_type(const struct store_answer *error);
/* Whether what the request is about was deleted or replaced: a collection, or a group of a stream. */
bool store_is_gone(const struct store_answer *error);
/* Whether the user has no right to it. */
bool store_is_denied(const struct store_answer *error);
/* Whether the answer would be too long, or too much work. */
bool store_wants_less(const struct store_answer *error);
/* Whether the same request may succeed later. */
bool store_may_pass(const struct store_answer *error);
