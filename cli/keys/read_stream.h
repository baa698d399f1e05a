/* Reads a stream as commands of Redis that make the same stream of an empty key:
 *
 *     xadd jobs 1700000000000-0 kind mail
 *     xsetid jobs 1700000000007-0 entriesadded 12 maxdeletedid 1700000000003-0
 *     xgroup create jobs workers 1700000000000-0 entriesread 5
 *     xgroup createconsumer jobs workers ada
 *     xclaim jobs workers ada 0 1700000000000-0 retrycount 2 force justid idle 59120
 *
 * Redis rewrites its append-only file with the same ones. As there, pending entries that were
 * deleted are left out, since XCLAIM drops them. */
#pragma once

#include "cli/resp/resp_client.h"

/* A command is a word of a buffer (cli/resp/word_list.h) that has words itself: its name; for how many ms the
 * entry was idle, or ""; and what follows the key.
 *
 * Adds the commands of the stream, which is read in parts of at most `most` entries. False: `error` is
 * the reason, or RESP_REPLY_NULL; only whole parts were added, and more answers may be on their way. */
bool stream_parts_read(struct resp_client *client, const struct resp_word *key, uint32_t most,
                       struct buffer *commands, struct resp_reply *error);
