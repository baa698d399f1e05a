/* Sends requests about keys to any node, in Redis's protocol (RESP 2), which can carry any key.
 *
 *     if (resp_client_open(client) == 0) {
 *         resp_client_request(client, 2, (struct resp_word[]){ RESP_WORD("GET"), { key, size } });
 *         if (resp_client_read(client, &reply))
 *             ...
 *     }
 *
 * Several requests may be sent before their replies are read. Little more than the current reply
 * is read ahead, so the longest reply bounds the memory. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/net/connection.h"
#include "kv/kv.h"

struct resp_client {
    struct cli *cli;
    struct connection connection;
    bool is_open;
    bool takes_no_writes; /* the node had no leader when it was greeted */
    int address_index; /* index in `cli->addresses` of the connected node, or of the next to try */
    size_t reply;      /* how many bytes of the input the last replies take */
    int database;      /* selected by the connection */
};

struct resp_word {
    const void *bytes;
    size_t size;
};
#define RESP_WORD(text) \
    { \
        text, sizeof(text) - 1 \
    }

/* Converts argument `i` of the command from text to bytes, in place, unless --raw was given. Returns
 * 0, or an exit code after printing the reason. */
int cli_read_word(struct cli *cli, int i, struct resp_word *word);

enum resp_reply_type {
    RESP_REPLY_STATUS, /* OK, PONG */
    RESP_REPLY_ERROR,  /* an error code and a sentence */
    RESP_REPLY_INTEGER,
    RESP_REPLY_BULK,
    RESP_REPLY_NULL,
    RESP_REPLY_ARRAY, /* the next `number` replies are its items */
};

struct resp_reply {
    enum resp_reply_type type;
    int64_t number;
    const uint8_t *bytes; /* for WORD, ERROR, BYTES; borrowed until the next call */
    size_t size;
};

/* Returns the client of `cli`. The first call makes it; the caller of cli_end() frees it. */
struct resp_client *resp_client_of(struct cli *cli);
void resp_client_free(struct resp_client *client); /* accepts NULL */

/* Connects to a node that answers, unless the connection is open, and selects the database of --db.
 * Returns 0, or an exit code after printing the reason. */
int resp_client_open(struct resp_client *client);
/* The same, but tries again until then if no node answers. */
int resp_client_open_until(struct resp_client *client, uint64_t deadline_ns);
/* Closes the connection. The next resp_client_open() tries the next node. */
void resp_client_close(struct resp_client *client);

/* Counts the keys of each database. Returns 0, or an exit code after printing the reason. */
int resp_client_count_keys(struct resp_client *client, uint64_t keys[static KV_DATABASES]);

void resp_client_request(struct resp_client *client, int count, const struct resp_word *words);
/* Writes the request into a buffer, which resp_client_send() can send more than once. */
void resp_encode_request(struct buffer *buffer, int count, const struct resp_word *words);
void resp_client_send(struct resp_client *client, const struct buffer *requests);

/* Reads the next reply, or the next item of an array. False: the connection is lost, or the node
 * was silent for too long. */
bool resp_client_read(struct resp_client *client, struct resp_reply *reply);
/* Reads several replies, all borrowed until the next call. */
bool resp_client_read_many(struct resp_client *client, int count, struct resp_reply *replies);

/* Sends a request and waits for the reply. Asks another node if this one knows no leader. If the
 * node goes away, the request is repeated with another node, unless it `writes`: then it may have
 * been carried out. Returns 0 if there is a reply and it is not an error, or else an exit code
 * after printing the reason. */
int resp_client_call(struct cli *cli, bool writes, int count, const struct resp_word *words,
                     struct resp_reply *reply);

/* Explains an error to the user. Returns the exit code. */
int resp_client_print_error(const struct resp_client *client, const struct resp_reply *error);
/* Whether the node refused because it knows no leader, or is no longer a member: another node may
 * accept. */
bool resp_error_is_clusterdown(const struct resp_reply *error);
/* Whether it is the error for a key with a value of another type: a hash or a set. */
bool resp_error_is_wrongtype(const struct resp_reply *error);
/* Whether what the request is about was deleted or replaced: a collection, or a group of a stream. */
bool resp_error_is_gone(const struct resp_reply *error);
/* Whether the user has no right to it. */
bool resp_error_is_noperm(const struct resp_reply *error);
/* Whether the reply would be too long, or too much work. */
bool resp_error_is_too_much(const struct resp_reply *error);
/* Whether the same request may succeed later. */
bool resp_error_is_transient(const struct resp_reply *error);
