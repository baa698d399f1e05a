/* Reads a collection as it was at one moment, and writes nothing to the store.
 *
 * One answer is of one moment, so a collection of one page is read by that. A longer one is frozen
 * (RAFTKV.FREEZE), and read page by page. If the node refuses that, as one of 0.2.0 does, the pages are
 * read under WATCH, up to three times, and in the end they are taken as they are.
 *
 *     struct collection collection = { .page = COLLECTION_PAGE };
 *     while (!collection.is_read && resp_client_open(client) == 0)
 *         if (!collection_try(&collection, client, &key, &error))
 *             resp_client_close(client);
 *
 * The whole collection is in memory: only after its last page is it known whether the first counts. */
#pragma once

#include "cli/keys/scan.h"
#include "cli/resp/resp_client.h"

#define COLLECTION_PAGE 1024

struct collection {
    uint32_t page;       /* how many elements are requested at a time */
    uint32_t attempt;    /* how many were in vain */
    size_t size_max;     /* of `words` in any attempt: it grows as long as there is progress */
    bool is_read;        /* the rest is the result */
    bool is_mixed;       /* its pages may be of different moments */
    enum scan_type type; /* SCAN_STRING: the key has become one */
    int64_t ttl_ms;      /* -1: it never expires */
    /* cli/resp/word_list.h: members or elements; fields with their values, members with their scores; or the
     * commands of a stream (cli/keys/read_stream.h). Empty: the key is gone. */
    struct buffer words;
};

/* Makes the next attempt. False: it must be made again, on another connection. `error` is the reason,
 * or RESP_REPLY_NULL. */
bool collection_try(struct collection *collection, struct resp_client *client,
                    const struct resp_word *key, struct resp_reply *error);
/* Afterwards it is ready for another key. */
void collection_release(struct collection *collection);
