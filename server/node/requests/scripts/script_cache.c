/* The script cache: the scripts that this node's own clients have sent, by their SHA-1 hashes.
 * The leader always gets a script's source, so a change of leader does not matter. */
#include <string.h>

#include "server/client/redis/arguments.h"
#include "server/client/redis/session.h"
#include "server/client/script_op.h"
#include "server/node/state.h"
#include "server/script/answer.h"

/* -- EVALSHA ----------------------------------------------------------------------------------- */

/* Caches the script of an EVAL, or turns an EVALSHA into an EVAL in `resolved`, whose arguments
 * are then in `scratch`. Other ops are unchanged. Returns NULL or an error. */
static const char *resolve_one(struct node *node, const struct kv_op *op,
                               struct command_scratch *scratch, struct kv_op *resolved)
{
    struct node_scripts *scripts = &node->scripts;
    struct kv_argument argument, source;
    struct request request;
    size_t offset = 0;

    *resolved = *op;
    if (!kv_op_next(op, &offset, &argument))
        return NULL;
    if ((int)op->opcode == SCRIPT_RUN)
        (void)scripts_learn(scripts->interpreter, argument.bytes, argument.size, false);
    if ((int)op->opcode != SCRIPT_RUN_KNOWN)
        return NULL;
    if (!scripts_find(scripts->interpreter, &argument, &source))
        return "NOSCRIPT No matching script. Please use EVAL.";

    op_begin(&(struct command_input){ .database = op->database, .steps = &node->steps }, scratch,
             (enum kv_opcode)SCRIPT_RUN);
    scratch->op.options = op->options;
    scratch->op.numbers[0] = op->numbers[0];
    command_add_copy(scratch, &source);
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

const char *node_resolve_scripts(struct node *node, const struct request *request,
                                 struct request *resolved)
{
    const struct kv_op *op = &request->op;
    const char *error;

    node_make_interpreter(node);
    *resolved = *request;
    error = kv_op_is_multi(op) ? resolve_multi(node, op, resolved)
                               : resolve_one(node, op, &node->scripts.whole, &resolved->op);
    resolved->noreply = request->noreply;
    resolved->acl_hash = request->acl_hash;
    if (error == NULL && node->identity.feature_level < ENTRY_LEVEL_0_3 &&
        client_is_too_large_for_older(resolved))
        /* the request has grown by its scripts' sources */
        return "ERR " CLIENT_TOO_LARGE_FOR_OLDER;
    return error;
}

/* -- SCRIPT ------------------------------------------------------------------------------------ */

static void put_text(struct buffer *reply, const char *text)
{
    answer_put(reply, &(struct kv_reply){ .type = KV_REPLY_BYTES,
                                          .bytes = (const uint8_t *)text,
                                          .size = (uint32_t)strlen(text) });
}

static void load(struct scripts *interpreter, const struct kv_argument *source,
                 struct buffer *reply)
{
    const char *error = scripts_learn(interpreter, source->bytes, source->size, true);
    char hash[SHA1_TEXT_SIZE + 1];

    if (error != NULL) {
        answer_put_error(reply, error);
        return;
    }
    sha1_text(source->bytes, source->size, hash);
    put_text(reply, hash);
}

static void reply_exists(struct node *node, const struct kv_op *op, struct buffer *reply)
{
    struct kv_argument hash, source;
    size_t offset = 0;

    answer_put(reply, &(struct kv_reply){ .type = KV_REPLY_ARRAY, .number = op->count });
    while (kv_op_next(op, &offset, &hash)) {
        const bool is_known = scripts_find(node->scripts.interpreter, &hash, &source);
        answer_put(reply, &(struct kv_reply){ .type = KV_REPLY_NUMBER, .number = is_known });
        steps_add(&node->steps);
    }
}

enum client_verdict node_take_scripts(struct node *node, struct client *client,
                                      const struct request *request)
{
    const struct kv_op *op = &request->op;
    struct buffer reply = { 0 };
    struct kv_argument source;
    size_t offset = 0;

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    node_make_interpreter(node);
    if ((int)op->opcode == SCRIPT_EXISTS) {
        reply_exists(node, op, &reply);
    } else if ((int)op->opcode == SCRIPT_LOAD && kv_op_next(op, &offset, &source)) {
        load(node->scripts.interpreter, &source, &reply);
    } else {
        scripts_forget(node->scripts.interpreter);
        answer_put(&reply, &(struct kv_reply){ .type = KV_REPLY_OK });
    }
    enum client_verdict verdict = node_reply_elements(client, request, &reply);
    buffer_release(&reply);
    return verdict;
}
