/* Scripts as in Redis: Lua 5.1, with the commands of the store as redis.call().
 *
 * The interpreter has no access to the store: it passes all calls of a script to its host. Many
 * scripts share an interpreter, and none sees what another one has left in it. A script cannot use
 * files or load code. It is ended when it reaches a limit, even within a library function; then the
 * host discards all of its changes.
 *
 * A program that was built without Lua (-Dlua=disabled) answers every script with an error. */
#pragma once

#include <stdbool.h>

#include "kv/kv.h"
#include "server/base/buffer.h"
#include "server/base/sha1.h"
#include "server/script/budget.h"

#define SCRIPT_SOURCE_MAX (1u << 20) /* bytes */
#define SCRIPT_MEMORY_MAX (1u << 30) /* as the error says */

struct scripts; /* opaque */

/* What the first line of a script says, as in "#!lua flags=no-writes,allow-oom". */
struct script_flags {
    bool reads_only; /* its commands are refused if they write */
    bool allows_oom; /* it may write to a full store */
};

/* Replies are stored as elements: see script/stored_reply.h. */
struct script_host {
    void *context;
    /* Runs the command, and puts its answer into `answer`, which is empty. */
    void (*op)(void *context, const struct kv_argument *arguments, uint32_t count,
               struct script_flags flags, struct buffer *answer);
    /* redis.log(): a text from the user. */
    void (*note)(void *context, const char *text, size_t size);
    /* May be NULL. Called now and then while much memory is freed. */
    void (*breathe)(void *context);
    uint64_t seed; /* drawn by chance: from it, each run gets other numbers of math.random() */
};

struct script {
    const uint8_t *source;
    uint32_t source_size;
    const struct kv_argument *arguments; /* keys first */
    uint32_t key_count, argument_count;
    bool reads_only; /* may not call commands that write */
    struct script_budget *budget;
    uint64_t id; /* of a known script, so that its source need not be compared; 0: none */
};

/* What this program lacks for scripts, as a sentence; NULL: nothing. */
const char *scripts_lack(void);

/* `memory_max`: the most bytes that the interpreter may use in total. NULL: out of memory. */
struct scripts *scripts_new(const struct script_host *host, size_t memory_max);
void scripts_free(struct scripts *scripts); /* accepts NULL */

/* Appends the script's result, or its error, to `answer`. */
void scripts_run(struct scripts *scripts, const struct script *script, struct buffer *answer);

/* Freeing what a large script has left takes as long as the script. So it is done in parts of about
 * a millisecond, and no other script should run before it is complete. */
bool scripts_are_clean(const struct scripts *scripts);
void scripts_clean(struct scripts *scripts);

/* -- Scripts known by their hash (EVALSHA) ----------------------------------------------------- */

/* Remembers a script. `is_loaded`: separately from scripts that were only run, since there may be
 * many of those. Returns NULL; or an error in Redis's words, borrowed until the next call. */
const char *scripts_learn(struct scripts *scripts, const void *source, size_t size, bool is_loaded);

struct known_script {
    struct kv_argument source; /* borrowed until a script is learned or forgotten */
    uint64_t id;               /* never 0, nor used for another source by this interpreter */
    bool is_loaded;
};
/* `hash` has 40 digits, in upper or lower case. */
bool scripts_find(struct scripts *scripts, const struct kv_argument *hash,
                  struct known_script *found);
void scripts_forget(struct scripts *scripts);
