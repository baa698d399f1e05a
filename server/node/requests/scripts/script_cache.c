/* The scripts that this node knows by their hashes: those that its own clients have sent. The
 * leader always gets the source, so a change of the leader does not matter. */
#include <string.h>

#include "server/client/redis/arguments.h"
#include "server/client/redis/script_op.h"
#include "server/client/redis/session.h"
#include "server/node/state.h"
#include "server/script/answer.h"

/* -- EVALSHA ----------------------------------------------------------------------------------- */

/* If the call is a script, remembers it, and replaces a hash by the source in `resolved`, whose
 * arguments are then in `scratch`. Other calls are not changed. Returns NULL or an error. */
static const char *resolve_one(struct node *node, const struct kv_call *call,
                               struct command_scratch *scratch, struct kv_call *resolved)
{
    struct node_scripts *scripts = &node->scripts;
    struct kv_argument argument, source;
    struct request request;
    size_t offset = 0;

    *resolved = *call;
    if (!kv_call_next(call, &offset, &argument))
        return NULL;
    if ((int)call->opcode == SCRIPT_RUN)
        (void)scripts_learn(scripts->interpreter, argument.bytes, argument.size, false);
    if ((int)call->opcode != SCRIPT_RUN_KNOWN)
        return NULL;
    if (!scripts_find(scripts->interpreter, &argument, &source))
        return "NOSCRIPT No matching script. Please use EVAL.";

    call_begin(&(struct command_input){ .database = call->database, .steps = &node->steps },
               scratch, (enum kv_opcode)SCRIPT_RUN);
    scratch->call.options = call->options;
    scratch->call.numbers[0] = call->numbers[0];
    call_add_copy(scratch, &source);
    while (kv_call_next(call, &offset, &argument))
        call_add(scratch, &argument);
    const char *error = call_make_script(scratch, REQUEST_SCRIPT, &request);
    *resolved = request.call;
    return error;
}

/* EXEC. If one of its scripts is unknown, the answer has the error in its place. */
static const char *resolve_together(struct node *node, const struct kv_call *call,
                                    struct request *resolved)
{
    struct node_scripts *scripts = &node->scripts;
    const struct command_input input = { .steps = &node->steps };
    struct kv_argument argument;
    struct request request;
    struct kv_call one;
    size_t offset = 0;

    call_begin(&input, &scripts->whole, KV_CALL_TOGETHER);
    scripts->whole.call.numbers[0] = call->numbers[0];
    for (int64_t i = 0; kv_call_next(call, &offset, &argument); i++) {
        bool is_watched = i < 2 * call->numbers[0];
        if (is_watched || !kv_call_parse(argument.bytes, argument.size, &one)) {
            call_add_copy(&scripts->whole, &argument);
            continue;
        }
        const char *error = resolve_one(node, &one, &scripts->scratch, &request.call);
        if (error != NULL)
            session_make_error(&input, &scripts->scratch, error, &request);
        call_add_call(&scripts->whole, &request.call);
    }
    return call_make_script(&scripts->whole, REQUEST_SCRIPT, resolved);
}

const char *node_resolve_scripts(struct node *node, const struct request *request,
                                 struct request *resolved)
{
    const struct kv_call *call = &request->call;
    const char *error;

    node_make_interpreter(node);
    *resolved = *request;
    error = call->opcode == KV_CALL_TOGETHER
                ? resolve_together(node, call, resolved)
                : resolve_one(node, call, &node->scripts.whole, &resolved->call);
    resolved->noreply = request->noreply;
    resolved->rights = request->rights;
    if (error == NULL && node->identity.feature_level < ENTRY_LEVEL_0_3 &&
        client_is_too_large_for_older(resolved))
        return "ERR " CLIENT_TOO_LARGE_FOR_OLDER; /* with its sources */
    return error;
}

/* -- SCRIPT ------------------------------------------------------------------------------------ */

static void put_text(struct buffer *answer, const char *text)
{
    answer_put(answer, &(struct kv_answer){ .type = KV_ANSWER_BYTES,
                                            .bytes = (const uint8_t *)text,
                                            .size = (uint32_t)strlen(text) });
}

static void load(struct scripts *interpreter, const struct kv_argument *source,
                 struct buffer *answer)
{
    const char *error = scripts_learn(interpreter, source->bytes, source->size, true);
    char hash[SHA1_TEXT_SIZE + 1];

    if (error != NULL) {
        answer_put_error(answer, error);
        return;
    }
    sha1_text(source->bytes, source->size, hash);
    put_text(answer, hash);
}

static void tell_known(struct scripts *interpreter, const struct kv_call *call,
                       struct buffer *answer)
{
    struct kv_argument hash, source;
    size_t offset = 0;

    answer_put(answer, &(struct kv_answer){ .type = KV_ANSWER_ARRAY, .number = call->count });
    while (kv_call_next(call, &offset, &hash))
        answer_put(answer,
                   &(struct kv_answer){ .type = KV_ANSWER_NUMBER,
                                        .number = scripts_find(interpreter, &hash, &source) });
}

enum client_verdict node_answer_pieces(struct client *client, const struct request *request,
                                       const struct buffer *answer)
{
    struct kv_listener listener = client_listener(client);

    if (!request->noreply)
        answer_tell(buffer_front(answer), answer->size, &listener);
    client_answer(client, request, NULL);
    return CLIENT_ANSWERED;
}

enum client_verdict node_tell_error(struct client *client, const struct request *request,
                                    const char *text)
{
    struct buffer answer = { 0 };

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    answer_put_error(&answer, text);
    enum client_verdict verdict = node_answer_pieces(client, request, &answer);
    buffer_release(&answer);
    return verdict;
}

enum client_verdict node_take_scripts(struct node *node, struct client *client,
                                      const struct request *request)
{
    const struct kv_call *call = &request->call;
    struct buffer answer = { 0 };
    struct kv_argument source;
    size_t offset = 0;

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    node_make_interpreter(node);
    if ((int)call->opcode == SCRIPT_EXISTS) {
        tell_known(node->scripts.interpreter, call, &answer);
    } else if ((int)call->opcode == SCRIPT_LOAD && kv_call_next(call, &offset, &source)) {
        load(node->scripts.interpreter, &source, &answer);
    } else {
        scripts_forget(node->scripts.interpreter);
        answer_put(&answer, &(struct kv_answer){ .type = KV_ANSWER_OK });
    }
    enum client_verdict verdict = node_answer_pieces(client, request, &answer);
    buffer_release(&answer);
    return verdict;
}
