/* Scripts as requests: encoded like ops of the store (kv/op/op.h), with opcodes that no log ever
 * holds.
 *
 *     RUN         source key… argument…; number of keys; READS_ONLY
 *     RUN_KNOWN   hash key… argument…; the same
 *
 * A transaction with scripts is a KV_OP_MULTI that has them among its ops. Requests about the
 * scripts that a node knows are:
 *
 *     LOAD        source
 *     EXISTS      hash…
 *     FLUSH
 *
 * KILL has no arguments, and is a REQUEST_SCRIPT: it is for the leader. */
#pragma once

#include "kv/kv.h"
#include "server/client/request.h"

enum script_opcode {
    SCRIPT_RUN = 1024,
    SCRIPT_RUN_KNOWN,
    SCRIPT_LOAD,
    SCRIPT_EXISTS,
    SCRIPT_FLUSH,
    SCRIPT_KILL,
};
#define SCRIPT_READS_ONLY 0x0001u

/* The error for a write that waits for a long script. */
#define SCRIPT_BUSY "BUSY a script has run for more than 5 s: try again later, or use SCRIPT KILL"

static inline bool script_is_kill(const struct request *request)
{
    return request->type == REQUEST_SCRIPT && (int)request->op.opcode == SCRIPT_KILL;
}
