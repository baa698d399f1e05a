/* MULTI, EXEC and WATCH. The queued commands are sent as one op, and executed with nothing between
 * them. */
#include <stdlib.h>
#include <string.h>

#include "server/client/encode.h"
#include "server/client/redis/commands/rows.h"
#include "server/client/redis/state.h"

/* A list that has grown beyond this size frees its memory when it is cleared. */
#define LIST_BYTES_KEPT 4096
#define LIST_BYTES_DOUBLED (1u << 20) /* a longer one grows by an eighth */
#define OWN_BYTES_MAX (1u << 20)

static const char no_memory[] = "OOM memory for clients is used up (ClientMemoryBytes)";

/* The memory that the list needs for `more` bytes. */
static size_t growth_of(const struct session_list *list, size_t more)
{
    const size_t needed = list->size + more;

    if (needed <= list->capacity)
        return 0;
    return needed + (needed < LIST_BYTES_DOUBLED ? needed : needed / 8) - list->capacity;
}

/* Appends an argument of `size` bytes to the list, and returns where to encode it. */
static uint8_t *append_argument(struct session *session, struct session_list *list, size_t size)
{
    size_t needed = list->size + kv_argument_size(size);

    if (needed > list->capacity) {
        const size_t growth = growth_of(list, kv_argument_size(size));
        *session->memory += growth;
        list->capacity += growth;
        list->bytes = realloc(list->bytes, list->capacity);
        if (list->bytes == NULL)
            abort();
    }
    list->size = needed;
    list->count++;
    return list->bytes + needed - kv_argument_size(size);
}

static void add(struct session *session, struct session_list *list, const void *bytes, size_t size)
{
    const struct kv_argument argument = { bytes, (uint32_t)size };

    (void)encode_argument(&argument, append_argument(session, list, size),
                          &session->client->clients->owner.steps);
}

static void clear(struct session *session, struct session_list *list)
{
    if (list->capacity > LIST_BYTES_KEPT) {
        *session->memory -= list->capacity;
        free(list->bytes);
        *list = (struct session_list){ 0 };
    }
    list->size = 0;
    list->count = 0;
}

void session_release_lists(struct session *session)
{
    struct session_list *const lists[] = { &session->queued, &session->own, &session->replies,
                                           &session->watched, &session->asked };

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        *session->memory -= lists[i]->capacity;
        free(lists[i]->bytes);
    }
}

/* -- Between MULTI and EXEC -------------------------------------------------------------------- */

/* Reserves memory for `more` bytes of the transaction in the list. Returns NULL, or an error. */
static const char *reserve_memory(struct client *client, const struct session_list *list,
                                  size_t more)
{
    const struct session *session = client->session;

    if (KV_OP_HEADER_SIZE + session->watched.size + session->queued.size + more > KV_OP_SIZE_MAX)
        return command_too_large;
    return clients_free_memory(client->clients, client, growth_of(list, more)) ? NULL : no_memory;
}

/* After an error nothing more is queued, since EXEC will run nothing. */
void session_queue(struct client *client, const struct request *request)
{
    struct session *session = client->session;
    const size_t size = kv_op_size(&request->op);
    const char *error = session->is_aborted
                            ? NULL
                            : reserve_memory(client, &session->queued, kv_argument_size(size));

    session->is_aborted |= error != NULL;
    session->has_script |= request->type == REQUEST_SCRIPT;
    if (session->is_aborted)
        clear(session, &session->queued);
    else
        encode_inner_op(&request->op, append_argument(session, &session->queued, size),
                        &client->clients->owner.steps);
    if (error != NULL)
        session_reply_error(client, error);
    else
        session_reply_status(client, "QUEUED");
}

void session_forget_watched(struct session *session)
{
    clear(session, &session->watched);
    session->is_watch_refused = false;
}

static void forget_queued(struct session *session)
{
    session->select_failed |= session->select_failed_before; /* until a SELECT is executed */
    session->select_failed_before = false;
    session->is_in_multi = session->is_aborted = session->has_script = false;
    clear(session, &session->queued);
    session_forget_watched(session);
}

void session_end_multi(struct session *session)
{
    forget_queued(session);
    session_forget_own(session);
}

/* -- Commands that this layer handles ---------------------------------------------------------- */

/* The store does not know these commands. In the transaction, each is replaced by a placeholder: a
 * status reply that no other command gives. (A script could return it, but would only confuse its
 * own client.)
 *
 * CLIENT and SELECT change connections. They run when the store's reply reaches their placeholder,
 * so they do not run if WATCH aborts the transaction. The other commands change nothing, but some
 * ask the node, which is not possible in the middle of a reply. So they run when EXEC arrives, and
 * their replies are stored. */
static const struct kv_argument placeholder = { (const uint8_t *)"\0", 1 };

void session_queue_own(struct client *client, const struct command_input *input)
{
    struct session *session = client->session;
    struct command_scratch *scratch = &client->clients->redis->memory.scratch;
    struct request request = { 0 };

    op_begin(input, scratch, KV_OP_LITERAL);
    for (uint32_t i = 0; command_has(input, i); i++)
        command_add_copy(scratch, &input->arguments[i]);
    if (session->own.size + scratch->size > OWN_BYTES_MAX) {
        session->is_aborted = true;
        session_reply_error(
            client,
            "ERR a transaction has at most 1 MiB of commands about the connection or the server");
        return;
    }
    add(session, &session->own, scratch->bytes, scratch->size);
    op_begin(input, scratch, KV_OP_LITERAL);
    command_add(scratch, &placeholder);
    scratch->op.options = LITERAL_STATUS;
    (void)op_make(scratch, &request);
    session_queue(client, &request);
}

static bool runs_at_placeholder(const struct kv_argument *encoded)
{
    const struct kv_op list = { .arguments = encoded->bytes, .arguments_size = encoded->size };
    struct kv_argument name;
    size_t offset = 0;

    return kv_op_next(&list, &offset, &name) &&
           (argument_is(&name, "client") || argument_is(&name, "select"));
}

static void run_handler(struct client *client, const struct command_input *input)
{
    bool is_reply =
        argument_is(&input->arguments[0], "client") && argument_is(&input->arguments[1], "reply");

    if (is_reply) /* the rest of the transaction would lose its replies */
        session_reply_error(client, "ERR CLIENT REPLY is not offered inside a transaction");
    else if (client->session->replies_size > client->clients->limits.output_bytes / 4)
        session_reply_error(client, "ERR answers about the server have at most a quarter of "
                                    "OutputBytes in one transaction");
    else
        (void)command_find(&input->arguments[0])->handler(client, input);
}

/* Runs an encoded command. `input` has everything except the arguments. The reply goes to
 * `replies`. */
static void run_own(struct client *client, struct command_input input,
                    const struct kv_argument *encoded, struct buffer *replies)
{
    const struct kv_op list = { .arguments = encoded->bytes, .arguments_size = encoded->size };
    struct kv_argument *arguments = calloc(encoded->size / kv_argument_size(0), sizeof *arguments);
    size_t offset = 0;

    if (arguments == NULL)
        abort();
    for (input.count = 0; kv_op_next(&list, &offset, &arguments[input.count]); input.count++)
        ;
    input.arguments = arguments;
    const struct command_input *exec = client->session->input;
    client->session->input = &input;
    client->session->aside = replies;
    run_handler(client, &input);
    client->session->aside = NULL;
    client->session->input = exec;
    client->session->replies_size += replies->size;
    free(arguments);
}

/* Runs the stored commands only once, although EXEC may be offered to the node several times. */
static void run_all_own(struct client *client, const struct command_input *exec)
{
    struct session *session = client->session;
    const struct kv_op list = { .arguments = session->own.bytes,
                                .arguments_size = session->own.size };
    struct kv_argument encoded;
    size_t offset = 0;

    if (session->replies.count > 0)
        return;
    while (kv_op_next(&list, &offset, &encoded)) {
        struct buffer replies = { 0 };
        if (!runs_at_placeholder(&encoded))
            run_own(client, *exec, &encoded, &replies);
        add(session, &session->replies, buffer_front(&replies), replies.size);
        buffer_release(&replies);
    }
}

bool session_put_own_reply(struct client *client, const struct kv_reply *element)
{
    struct session *session = client->session;

    if (element->type != KV_REPLY_STATUS)
        return false;
    const struct kv_op own = { .arguments = session->own.bytes,
                               .arguments_size = session->own.size };
    const struct kv_op all_replies = { .arguments = session->replies.bytes,
                                       .arguments_size = session->replies.size };
    struct kv_argument encoded, replies;

    if (element->size != placeholder.size || *element->bytes != *placeholder.bytes ||
        !kv_op_next(&own, &session->own_offset, &encoded) ||
        !kv_op_next(&all_replies, &session->replies_offset, &replies))
        return false;
    if (runs_at_placeholder(&encoded)) {
        struct buffer now = { 0 };
        run_own(client, (struct command_input){ 0 }, &encoded, &now);
        session_put(client, buffer_front(&now), now.size);
        buffer_release(&now);
    } else {
        session_put(client, replies.bytes, replies.size);
    }
    return true;
}

void session_forget_own(struct session *session)
{
    clear(session, &session->own);
    clear(session, &session->replies);
    session->own_offset = session->replies_offset = session->replies_size = 0;
}

/* -- EXEC -------------------------------------------------------------------------------------- */

enum step session_exec(struct client *client, const struct command_input *input)
{
    struct session *session = client->session;
    struct command_scratch *scratch = &client->clients->redis->memory.scratch;
    struct request request = { 0 };

    if (!session->is_in_multi) {
        session_reply_error(client, "ERR EXEC without MULTI");
        return STEP_DONE;
    }
    if (session->is_aborted) {
        session_end_multi(session);
        session_reply_error(client, "EXECABORT Transaction discarded because of previous errors.");
        return STEP_DONE;
    }
    if (session->is_watch_refused) {
        session_end_multi(session);
        session_reply(client, KV_REPLY_NULL_ARRAY);
        return STEP_DONE;
    }
    run_all_own(client, input);
    op_begin(input, scratch, KV_OP_MULTI);
    scratch->op.database = 0; /* each queued op names its own database */
    scratch->op.numbers[0] = session->watched.count / 2;
    if (session->watched.count > 0) {
        command_add_encoded(scratch, session->watched.bytes, session->watched.size,
                            session->watched.count);
        command_add_encoded(scratch, session->queued.bytes, session->queued.size,
                            session->queued.count);
    } else { /* no copy is needed */
        scratch->op.arguments = session->queued.bytes;
        scratch->op.arguments_size = session->queued.size;
        scratch->op.count = session->queued.count;
    }
    const char *error = session->has_script ? op_make_script(scratch, REQUEST_SCRIPT, &request)
                                            : op_make(scratch, &request);
    if (error != NULL) {
        session_end_multi(session);
        session_reply_error(client, error);
        return STEP_DONE;
    }
    /* Without a reply, this layer would not know whether its own commands must run. */
    session->is_muted = session_is_silent(session) && session->own.count > 0;
    request.may_be_held = session->is_muted;
    request.noreply = session_is_silent(session) && !session->is_muted;
    enum step step = input_offer(client, &request);
    if (step != STEP_DONE) {
        session->is_muted = false;
        return step;
    }
    forget_queued(session);
    /* Later commands must wait: they use the database that the transaction has selected. */
    if (session->queued_database != session->database || session->select_failed)
        client->waits_for_all = client->outstanding > 0;
    return step;
}

/* -- WATCH ------------------------------------------------------------------------------------- */

enum step session_ask_about(struct client *client, const struct command_input *input,
                            const struct request *request)
{
    struct session *session = client->session;

    clear(session, &session->asked);
    session->asked_offset = 0;
    session->is_muted = session_is_silent(session);
    for (uint32_t i = 1; command_has(input, i); i++)
        add(session, &session->asked, input->arguments[i].bytes, input->arguments[i].size);
    enum step step = input_offer(client, request);
    if (step != STEP_DONE) {
        clear(session, &session->asked);
        session->is_muted = false;
    }
    client->waits_for_all = client->outstanding > 0;
    return step;
}

static enum step refuse_watch(struct client *client, const char *error)
{
    client->session->is_watch_refused = true;
    session_reply_error(client, error);
    return STEP_DONE;
}

enum step session_watch(struct client *client, const struct command_input *input)
{
    struct session *session = client->session;
    struct command_scratch *scratch = &client->clients->redis->memory.scratch;
    struct request request = { 0 };

    if (session->is_in_multi) { /* as in Redis, the transaction goes on */
        session_reply_error(client, "ERR WATCH inside MULTI is not allowed");
        return STEP_DONE;
    }
    size_t size = 0;
    for (uint32_t i = 1; command_has(input, i); i++)
        size += kv_argument_size(input->arguments[i].size) + kv_argument_size(KV_WATCHED_SIZE_MAX);
    const char *error = reserve_memory(client, &session->watched, size);
    if (error != NULL)
        return refuse_watch(client, error);
    session->on_reply = NULL;
    op_begin(input, scratch, KV_OP_WATCH);
    command_add_all(input, scratch, 1);
    error = op_make(scratch, &request);
    if (error != NULL)
        return refuse_watch(client, error);
    error = acl_check_op(client->acl, session->last, scratch, &request);
    if (error != NULL) {
        acl_log_add(client, "key", &scratch->denied, NULL);
        return refuse_watch(client, error);
    }
    return session_ask_about(client, input, &request);
}

bool session_consumes_reply(struct session *session, const struct kv_reply *element)
{
    if (session->asked.count == 0)
        return false;
    if (session->on_reply == NULL &&
        (element->type == KV_REPLY_ERROR_TEXT || element->type == KV_REPLY_ERROR)) {
        session->is_watch_refused = true;
        session->asked.count = 0;
        return false;
    }
    const struct kv_op keys = {
        .count = session->asked.count,
        .arguments = session->asked.bytes,
        .arguments_size = session->asked.size,
    };
    struct kv_argument key;
    if (session->on_reply != NULL || element->type != KV_REPLY_NUMBER ||
        !kv_op_next(&keys, &session->asked_offset, &key))
        return true;
    uint8_t version[KV_WATCHED_SIZE_MAX];
    uint32_t size = kv_watched_encode(session->database, (uint64_t)element->number, version);
    add(session, &session->watched, key.bytes, key.size);
    add(session, &session->watched, version, size);
    return true;
}

const struct command multi_commands[] = {
    { "discard", "", HERE(discard), FAST | NO_MULTI | AT_ONCE, "transactions", "2.0.0",
      "drop the commands queued since MULTI" },
    { "exec", "", HERE(exec), NO_MULTI | AT_ONCE, "transactions", "1.2.0",
      "run the commands queued since MULTI, with no other command between them" },
    { "multi", "", HERE(multi), FAST | NO_MULTI | AT_ONCE, "transactions", "1.2.0",
      "begin a transaction, whose commands are queued until EXEC" },
    { "unwatch", "", HERE(unwatch), FAST, "transactions", "2.2.0",
      "forget the keys that this connection has named to WATCH", .make = session_make_constant },
    { "watch", "key+", HERE(watch), FAST | NO_MULTI | AT_ONCE, "transactions", "2.2.0",
      "let the next EXEC run nothing if one of some keys has changed by then" },
};
