#include "server/node/requests/scripts/script_cache.h"

#include <string.h>

#include "server/client/redis/arguments.h"
#include "server/client/redis/session.h"
#include "server/client/script_op.h"
#include "server/node/state.h"
#include "server/script/stored_reply.h"

const char node_no_script[] = "NOSCRIPT No matching script. Please use EVAL.";

/* -- The scripts of a request ------------------------------------------------------------------ */

/* A cursor over the hashes and sources in a script, a transaction or SCRIPT EXISTS. */
struct names {
    const struct kv_op *op;
    size_t offset;
    uint32_t passed; /* how many of the op's arguments the cursor has passed */
    struct kv_argument name;
    bool is_hash;
};

static bool is_run(const struct kv_op *op)
{
    return (int)op->opcode == SCRIPT_RUN || (int)op->opcode == SCRIPT_RUN_KNOWN;
}

static bool next_name(struct node *node, struct names *names)
{
    const struct kv_op *op = names->op;
    struct kv_op inner;

    if (!kv_op_is_multi(op)) {
        steps_add(&node->steps);
        names->is_hash = (int)op->opcode != SCRIPT_RUN;
        return ((int)op->opcode == SCRIPT_EXISTS || (is_run(op) && names->passed++ == 0)) &&
               kv_op_next(op, &names->offset, &names->name);
    }
    while (kv_op_next(op, &names->offset, &names->name)) {
        const bool is_watched = names->passed++ / 2 < op->numbers[0];
        size_t offset = 0;
        steps_add(&node->steps);
        if (is_watched || !kv_op_parse(names->name.bytes, names->name.size, &inner) ||
            !is_run(&inner) || !kv_op_next(&inner, &offset, &names->name))
            continue;
        names->is_hash = (int)inner.opcode == SCRIPT_RUN_KNOWN;
        return true;
    }
    return false;
}

/* Whether the cursor is at a script hash that this node's cache lacks, so that other nodes must be
 * asked for the script. */
static bool is_missing(struct node *node, const struct names *names)
{
    struct known_script found;

    return names->is_hash && names->name.size == SHA1_TEXT_SIZE &&
           !scripts_find(node->scripts.interpreter, &names->name, &found);
}

bool node_cache_scripts(struct node *node, const struct client *client, const struct kv_op *op,
                        uint32_t sender)
{
    bool has_all = true;

    node_make_interpreter(node);
    for (struct names names = { .op = op }; next_name(node, &names);) {
        if (!names.is_hash && sender == RAFT_NODE_NONE)
            (void)scripts_learn(node->scripts.interpreter, names.name.bytes, names.name.size,
                                false);
        has_all &= !is_missing(node, &names);
    }
    if (has_all)
        return true;
    if (node_exchange_is_open(node) || node_exchange_awaits(node, sender))
        return false;
    if (node_exchange_is_for(node, client))
        return true;
    node_exchange_begin(node, client, PEER_SCRIPT_FIND);
    for (struct names names = { .op = op }; next_name(node, &names);)
        if (is_missing(node, &names))
            node_exchange_add(node, &names.name);
    node_exchange_send(node);
    return !node_exchange_is_open(node);
}

void node_copy_scripts(struct node *node, const struct kv_op *op, struct scripts *to)
{
    struct known_script found;

    for (struct names names = { .op = op }; next_name(node, &names);)
        if (names.is_hash && !scripts_find(to, &names.name, &found) &&
            scripts_find(node->scripts.interpreter, &names.name, &found))
            (void)scripts_learn(to, found.source.bytes, found.source.size, found.is_loaded);
}

/* -- Sources for a leader of release 0.2.0 ----------------------------------------------------- */

/* Turns an EVALSHA into an EVAL in `resolved`, whose arguments are then in `scratch`. Other ops are
 * unchanged. Returns NULL or an error. */
static const char *resolve_one(struct node *node, const struct kv_op *op,
                               struct command_scratch *scratch, struct kv_op *resolved)
{
    struct kv_argument argument;
    struct known_script found;
    struct request request;
    size_t offset = 0;

    *resolved = *op;
    if ((int)op->opcode != SCRIPT_RUN_KNOWN || !kv_op_next(op, &offset, &argument))
        return NULL;
    if (!scripts_find(node->scripts.interpreter, &argument, &found))
        return node_no_script;

    op_begin(&(struct command_input){ .database = op->database, .steps = &node->steps }, scratch,
             (enum kv_opcode)SCRIPT_RUN);
    scratch->op.options = op->options;
    scratch->op.numbers[0] = op->numbers[0];
    command_add_copy(scratch, &found.source);
    while (kv_op_next(op, &offset, &argument))
        command_add(scratch, &argument);
    const char *error = op_make_script(scratch, REQUEST_SCRIPT, &request);
    *resolved = request.op;
    return error;
}

/* Resolves the scripts of an EXEC. An unknown script is replaced by its NOSCRIPT error, which
 * becomes that element of the reply. */
static const char *resolve_multi(struct node *node, const struct kv_op *op,
                                 struct request *resolved)
{
    struct node_scripts *scripts = &node->scripts;
    const struct command_input input = { .steps = &node->steps };
    struct kv_argument argument;
    struct request request;
    struct kv_op one;
    size_t offset = 0;

    op_begin(&input, &scripts->whole, KV_OP_MULTI);
    scripts->whole.op.numbers[0] = op->numbers[0];
    for (int64_t i = 0; kv_op_next(op, &offset, &argument); i++) {
        bool is_watched = i < 2 * op->numbers[0];
        if (is_watched || !kv_op_parse(argument.bytes, argument.size, &one)) {
            command_add_copy(&scripts->whole, &argument);
            continue;
        }
        const char *error = resolve_one(node, &one, &scripts->scratch, &request.op);
        if (error != NULL)
            session_make_error(&input, &scripts->scratch, error, &request);
        command_add_op(&scripts->whole, &request.op);
    }
    return op_make_script(&scripts->whole, REQUEST_SCRIPT, resolved);
}

static bool is_unknown(struct node *node, const struct kv_op *op)
{
    struct names names = { .op = op };
    struct known_script found;

    return (int)op->opcode == SCRIPT_RUN_KNOWN && next_name(node, &names) &&
           !scripts_find(node->scripts.interpreter, &names.name, &found);
}

const char *node_resolve_scripts(struct node *node, const struct request *request,
                                 struct request *resolved)
{
    const struct kv_op *op = &request->op;
    const char *error;

    *resolved = *request;
    if (node->identity.feature_level >= ENTRY_LEVEL_0_3)
        return is_unknown(node, op) ? node_no_script : NULL;
    error = kv_op_is_multi(op) ? resolve_multi(node, op, resolved)
                               : resolve_one(node, op, &node->scripts.whole, &resolved->op);
    resolved->noreply = request->noreply;
    resolved->acl_hash = request->acl_hash;
    if (error == NULL && client_is_too_large_for_older(resolved))
        /* the request has grown by its scripts' sources */
        return "ERR " CLIENT_TOO_LARGE_FOR_OLDER;
    return error;
}

/* -- SCRIPT ------------------------------------------------------------------------------------ */

static void put_text(struct buffer *reply, const char *text)
{
    stored_reply_put(reply, &(struct kv_reply){ .type = KV_REPLY_BYTES,
                                                .bytes = (const uint8_t *)text,
                                                .size = (uint32_t)strlen(text) });
}

/* These execute SCRIPT subcommands and append the reply. They return false if the request must
 * first wait for replies from other nodes. */

static bool load(struct node *node, const struct client *client, const struct kv_argument *source,
                 struct buffer *reply)
{
    char text[SHA1_TEXT_SIZE + 1] = "";
    const struct kv_argument hash = { (const uint8_t *)text, SHA1_TEXT_SIZE };
    struct known_script found;

    if (source->size <= SCRIPT_SOURCE_MAX)
        sha1_text(source->bytes, source->size, text);
    if (!node_exchange_is_for(node, client) &&
        !(scripts_find(node->scripts.interpreter, &hash, &found) && found.is_loaded)) {
        if (node_exchange_is_open(node))
            return false;
        const char *error =
            scripts_learn(node->scripts.interpreter, source->bytes, source->size, true);
        if (error != NULL) {
            stored_reply_put_error(reply, error);
            return true;
        }
        node_exchange_begin(node, client, PEER_SCRIPT_LOAD);
        node_exchange_add(node, &hash);
        node_exchange_send(node);
    }
    if (node_exchange_is_for(node, client) && node_exchange_is_open(node))
        return false;
    put_text(reply, text);
    return true;
}

static bool exists(struct node *node, const struct client *client, const struct kv_op *op,
                   struct buffer *reply)
{
    struct known_script found;

    if (!node_cache_scripts(node, client, op, RAFT_NODE_NONE))
        return false;
    stored_reply_put(reply, &(struct kv_reply){ .type = KV_REPLY_ARRAY, .number = op->count });
    for (struct names names = { .op = op }; next_name(node, &names);) {
        const bool is_known = scripts_find(node->scripts.interpreter, &names.name, &found);
        stored_reply_put(reply, &(struct kv_reply){ .type = KV_REPLY_NUMBER, .number = is_known });
    }
    return true;
}

static bool flush(struct node *node, const struct client *client, struct buffer *reply)
{
    if (!node_exchange_is_open(node) && !node_exchange_is_for(node, client)) {
        scripts_forget(node->scripts.interpreter);
        node_exchange_begin(node, client, PEER_SCRIPT_FLUSH);
        node_exchange_send(node);
    }
    if (node_exchange_is_open(node))
        return false;
    stored_reply_put(reply, &(struct kv_reply){ .type = KV_REPLY_OK });
    return true;
}

enum client_verdict node_take_scripts(struct node *node, struct client *client,
                                      const struct request *request)
{
    const struct kv_op *op = &request->op;
    struct buffer reply = { 0 };
    struct kv_argument source;
    size_t offset = 0;
    bool is_done;

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    node_make_interpreter(node);
    if ((int)op->opcode == SCRIPT_EXISTS)
        is_done = exists(node, client, op, &reply);
    else if ((int)op->opcode == SCRIPT_LOAD && kv_op_next(op, &offset, &source))
        is_done = load(node, client, &source, &reply);
    else
        is_done = flush(node, client, &reply);
    const enum client_verdict verdict =
        is_done ? node_reply_elements(client, request, &reply) : CLIENT_HELD;
    buffer_release(&reply);
    return verdict;
}
