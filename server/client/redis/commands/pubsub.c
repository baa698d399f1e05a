#include "server/client/redis/commands/pubsub.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/glob.h"
#include "kv/types/pubsub.h"
#include "server/base/endian.h"
#include "server/client/redis/commands/rows.h"
#include "server/client/redis/pubsub/subscriptions.h"
#include "server/client/redis/state.h"

#define IN_SESSION(at) CONTAINER_OF(at, struct subscription, in_session)

/* Whether the command is about channels, patterns or sharded channels. */
static enum subscription_kind kind_of(const struct command_input *input)
{
    const struct kv_argument *name = &input->arguments[0];

    if (argument_is(name, "psubscribe") || argument_is(name, "punsubscribe"))
        return OF_PATTERNS;
    return argument_is(name, "ssubscribe") || argument_is(name, "sunsubscribe") ? OF_SHARDS
                                                                                : OF_CHANNELS;
}

/* -- Confirmations ----------------------------------------------------------------------------- */

static const char *const joined[] = { "subscribe", "psubscribe", "ssubscribe" };
static const char *const left[] = { "unsubscribe", "punsubscribe", "sunsubscribe" };

/* Confirms a change of subscriptions. `name` is NULL if there was nothing to unsubscribe from. As
 * in Redis, CLIENT REPLY OFF does not suppress this, and in RESP 3 it is a push. */
static void confirm(struct client *client, enum subscription_kind kind, const char *what,
                    const struct kv_argument *name)
{
    const struct session *session = client->session;
    const uint32_t *count = session->subscribed;
    uint32_t all = kind == OF_SHARDS ? count[OF_SHARDS] : count[OF_CHANNELS] + count[OF_PATTERNS];
    const char *null = session->version == RESP_3 ? "_" : "$-1";
    char head[64], size[16], end[24];

    steps_add(&client->clients->owner.steps);
    snprintf(size, sizeof size, "$%u\r\n", name == NULL ? 0 : name->size);
    client_put(client, head,
               (size_t)snprintf(head, sizeof head, "%c3\r\n$%zu\r\n%s\r\n%s",
                                session->version == RESP_3 ? '>' : '*', strlen(what), what,
                                name == NULL ? null : size));
    if (name != NULL)
        client_put(client, name->bytes, name->size);
    client_put(client, end, (size_t)snprintf(end, sizeof end, "\r\n:%u\r\n", all));
}

/* -- SUBSCRIBE --------------------------------------------------------------------------------- */

/* Whether the channel is one of a Sentinel's events, which this node publishes by itself. They
 * begin with a sign, but node-redis omits it. With a digit after the sign, it is a phone number, or
 * the id of a chat. */
static bool is_event(const struct kv_argument *name)
{
    return (name->size > 1 && (*name->bytes == '+' || *name->bytes == '-') &&
            (name->bytes[1] < '0' || name->bytes[1] > '9')) ||
           (name->size > 2 && memcmp(name->bytes, "[-+", 3) == 0) ||
           argument_is(name, "switch-master");
}

static const char *why_not(struct client *client, const struct command_input *input)
{
    size_t size = 0;

    for (uint32_t i = 1; command_has(input, i); i++) {
        if (input->arguments[i].size > KV_CHANNEL_SIZE_MAX)
            return command_channel_too_long;
        if (!acl_may_subscribe(client->acl, &input->arguments[i], kind_of(input) == OF_PATTERNS)) {
            acl_log_add(client, "channel", &input->arguments[i], NULL);
            return acl_no_channel;
        }
        size += sizeof(struct topic) + sizeof(struct subscription) + input->arguments[i].size;
    }
    return clients_free_memory(client->clients, client, size)
               ? NULL
               : "OOM memory for clients is used up (ClientMemoryBytes)";
}

static void join(struct client *client, enum subscription_kind kind, const struct kv_argument *name)
{
    subscriptions_add(client, kind, name);
    confirm(client, kind, joined[kind], name);
}

static void deny(struct client *client, const char *error, const struct kv_argument *object)
{
    acl_log_add(client, acl_denial_reason(error), object, NULL);
    session_reply_error(client, error);
}

/* Subscribes to the channels that the client has asked for, and confirms them. Its ACL may have
 * changed since it asked. */
static void end_subscribe(struct client *client)
{
    struct session *session = client->session;
    const struct kv_op names = {
        .arguments = session->asked.bytes,
        .arguments_size = session->asked.size,
    };
    struct kv_argument name = { (const uint8_t *)session->last->name,
                                (uint32_t)strlen(session->last->name) };
    const struct command_input input = { .arguments = &name, .count = 1, .acl = client->acl };
    const char *error =
        acl_check_command(session->last, &input, &client->clients->redis->memory.scratch);
    size_t offset = 0;

    if (error != NULL) {
        deny(client, error, &name);
        return;
    }
    while (kv_op_next(&names, &offset, &name))
        if (acl_may_subscribe(client->acl, &name, session->subscribes_to == OF_PATTERNS))
            join(client, session->subscribes_to, &name);
        else
            deny(client, acl_no_channel, &name);
}

/* SUBSCRIBE waits like a linearizable read, until this node has applied all that was acknowledged
 * before it. So the client gets no older message. */
enum step session_subscribe(struct client *client, const struct command_input *input)
{
    struct command_scratch *scratch = &client->clients->redis->memory.scratch;
    const char *error = why_not(client, input);
    struct request request = { 0 };
    bool are_events = true;

    if (error != NULL) {
        session_reply_error(client, error);
        return STEP_DONE;
    }
    for (uint32_t i = 1; command_has(input, i); i++)
        are_events = are_events && is_event(&input->arguments[i]);
    for (uint32_t i = 1; command_has(input, i) && are_events; i++)
        join(client, kind_of(input), &input->arguments[i]);
    if (are_events) {
        client_queue_flush(client);
        return STEP_DONE;
    }
    client->session->on_reply = end_subscribe;
    client->session->subscribes_to = kind_of(input);
    op_begin(input, scratch, KV_OP_LITERAL);
    command_add(scratch, &(struct kv_argument){ (const uint8_t *)"", 0 });
    (void)op_make(scratch, &request);
    request.is_for_this_node = true;
    return session_ask_about(client, input, &request);
}

/* -- UNSUBSCRIBE ------------------------------------------------------------------------------- */

/* Removes a subscription and confirms it. */
static void leave(struct client *client, struct subscription *subscription)
{
    const enum subscription_kind kind = subscription->topic->kind;
    uint8_t bytes[KV_CHANNEL_SIZE_MAX];
    const struct kv_argument name = { bytes, subscription->topic->size };

    memcpy(bytes, subscription->topic->name, name.size);
    subscriptions_remove(client, subscription);
    confirm(client, kind, left[kind], &name);
}

static void leave_all(struct client *client, enum subscription_kind kind)
{
    struct list_link *all = &client->session->subscriptions;

    if (client->session->subscribed[kind] == 0)
        confirm(client, kind, left[kind], NULL);
    for (struct list_link *at = all->next, *next; at != all; at = next) {
        next = at->next;
        if (IN_SESSION(at)->topic->kind == kind)
            leave(client, IN_SESSION(at));
    }
}

/* Without names, removes all of the kind. */
enum step session_unsubscribe(struct client *client, const struct command_input *input)
{
    const enum subscription_kind kind = kind_of(input);

    if (input->count == 1)
        leave_all(client, kind);
    for (uint32_t i = 1; command_has(input, i); i++) {
        struct subscription *found = subscriptions_find(client, kind, &input->arguments[i]);
        if (found != NULL)
            leave(client, found);
        else
            confirm(client, kind, left[kind], &input->arguments[i]);
    }
    client_queue_flush(client);
    return STEP_DONE;
}

bool session_may_keep_subscriptions(const struct client *client)
{
    const struct list_link *all = &client->session->subscriptions;

    for (const struct list_link *at = all->next; at != all; at = at->next) {
        const struct topic *topic = IN_SESSION(at)->topic;
        const struct kv_argument name = { topic->name, topic->size };
        if (!acl_may_subscribe(client->acl, &name, topic->kind == OF_PATTERNS))
            return false;
    }
    return true;
}

void session_unsubscribe_all(struct client *client)
{
    struct list_link *all = &client->session->subscriptions;

    while (!list_is_empty(all)) {
        subscriptions_remove(client, IN_SESSION(all->next));
        steps_add(&client->clients->owner.steps);
    }
}

/* -- PUBSUB ------------------------------------------------------------------------------------ */

#define IN_KIND(at) CONTAINER_OF(at, struct topic, in_kind)

/* Whether the subcommand is about sharded channels. */
static enum subscription_kind kind_asked(const struct command_input *input)
{
    return (input->arguments[1].bytes[0] | 0x20) == 's' ? OF_SHARDS : OF_CHANNELS;
}

static bool is_asked(const struct topic *topic, const struct command_input *input)
{
    struct glob glob = { .steps = UINT64_MAX };

    if (input->count == 2)
        return true;
    glob.pattern = input->arguments[2].bytes;
    glob.size = input->arguments[2].size;
    return glob_matches(&glob, topic->name, topic->size);
}

/* CHANNELS, SHARDCHANNELS [pattern] */
static enum step reply_channels(struct client *client, const struct command_input *input)
{
    const struct list_link *all = &client->clients->redis->subscriptions->all[kind_asked(input)];
    int64_t count = 0;

    if (input->count > 3 || (input->count == 3 && input->arguments[2].size > KV_CHANNEL_SIZE_MAX)) {
        session_reply_error(client,
                            input->count > 3 ? command_syntax_error : command_channel_too_long);
        return STEP_DONE;
    }
    for (const struct list_link *at = all->next; at != all; at = at->next)
        count += is_asked(IN_KIND(at), input);
    session_reply_array(client, count);
    for (const struct list_link *at = all->next; at != all; at = at->next)
        if (is_asked(IN_KIND(at), input))
            session_reply_bytes(client, IN_KIND(at)->name, IN_KIND(at)->size);
    return STEP_DONE;
}

/* The names as in struct subscriber_counts. */
static struct buffer encode_names(const struct command_input *input)
{
    struct buffer names = { 0 };

    for (uint32_t i = 2; command_has(input, i); i++) {
        const struct kv_argument *name = &input->arguments[i];
        uint8_t size[sizeof name->size];
        store_u32(size, name->size);
        if (!buffer_reserve(&names, sizeof size + name->size))
            abort();
        buffer_add(&names, size, sizeof size);
        buffer_add(&names, name->bytes, name->size);
    }
    return names;
}

/* Counts the subscribers at all nodes; in a transaction, at this one, since that cannot wait. Returns
 * false if those at others are not known yet. */
static bool count_subscribers_everywhere(struct client *client, struct subscriber_counts *counts)
{
    const struct clients_owner *owner = &client->clients->owner;

    if (client->session->aside == NULL && counts->count > 0 &&
        owner->add_subscriber_counts != NULL &&
        !owner->add_subscriber_counts(owner->context, counts))
        return false;
    clients_add_subscriber_counts(client->clients, counts);
    return true;
}

static void reply_audience(struct client *client, const struct command_input *input,
                           const struct subscriber_counts *counts)
{
    session_reply_array(client, 2 * (int64_t)counts->count);
    for (uint32_t i = 0; i < counts->count; i++) {
        session_reply_bytes(client, input->arguments[i + 2].bytes, input->arguments[i + 2].size);
        session_reply_number(client, counts->subscribers[i]);
    }
}

/* NUMSUB, SHARDNUMSUB [channel…] */
static enum step reply_counts(struct client *client, const struct command_input *input)
{
    struct buffer names = encode_names(input);
    struct subscriber_counts counts = {
        .request = client_request_number(client),
        .is_sharded = kind_asked(input) == OF_SHARDS,
        .count = input->count - 2,
        .size = (uint32_t)names.size,
        .channels = buffer_front(&names),
        .subscribers = calloc(input->count, sizeof *counts.subscribers),
    };
    enum step step = STEP_DONE;

    if (counts.subscribers == NULL)
        abort();
    if (names.size > SUBSCRIBER_COUNTS_BYTES_MAX)
        session_reply_error(client, "ERR the names of the channels have more than 64 KiB: ask for "
                                    "fewer at a time");
    else if (count_subscribers_everywhere(client, &counts))
        reply_audience(client, input, &counts);
    else
        step = STEP_HELD;
    free(counts.subscribers);
    buffer_release(&names);
    return step;
}

/* NUMPAT: patterns, however many have subscribed to each. */
static enum step count_patterns(struct client *client, const struct command_input *input)
{
    (void)input;
    session_reply_number(client,
                         (int64_t)client->clients->redis->subscriptions->topic_count[OF_PATTERNS]);
    return STEP_DONE;
}

const struct subcommand session_pubsub[] = {
    { "channels", -2, reply_channels },  { "numpat", 2, count_patterns },
    { "numsub", -2, reply_counts },      { "shardchannels", -2, reply_channels },
    { "shardnumsub", -2, reply_counts }, { .name = NULL },
};

static MAKER(make_publish)
{
    const char *error = words_read(command, input, scratch);

    if (error == NULL && ARGUMENT(1)->size > KV_CHANNEL_SIZE_MAX)
        error = command_channel_too_long;
    return error != NULL ? error : op_make(scratch, request);
}

const struct command pubsub_commands[] = {
    { "psubscribe", "value+", HERE(subscribe), NO_MULTI | SUBSCRIBER, "pubsub", "2.0.0",
      "receive the messages of all channels that match some patterns" },
    { "publish", "value value", OP(PUBLISH), FAST, "pubsub", "2.0.0",
      "send a message to the subscribers of a channel, at all nodes", .make = make_publish },
    { "pubsub", "value [value+]", SUBCOMMANDS(pubsub), 0, "pubsub", "2.8.0",
      "list channels and count subscribers: CHANNELS NUMSUB NUMPAT SHARDCHANNELS SHARDNUMSUB" },
    { "punsubscribe", "[value+]", HERE(unsubscribe), NO_MULTI | SUBSCRIBER, "pubsub", "2.0.0",
      "end the subscriptions to some patterns, or to all" },
    { "spublish", "value value", OP(PUBLISH), FAST, "pubsub", "7.0.0",
      "send a message to the subscribers of a sharded channel, at all nodes", .numbers = { 1 },
      .make = make_publish },
    { "ssubscribe", "value+", HERE(subscribe), NO_MULTI | SUBSCRIBER, "pubsub", "7.0.0",
      "receive the messages of some sharded channels" },
    { "subscribe", "value+", HERE(subscribe), NO_MULTI | SUBSCRIBER, "pubsub", "2.0.0",
      "receive the messages of some channels, or the events of a Sentinel" },
    { "sunsubscribe", "[value+]", HERE(unsubscribe), NO_MULTI | SUBSCRIBER, "pubsub", "7.0.0",
      "end the subscriptions to some sharded channels, or to all" },
    { "unsubscribe", "[value+]", HERE(unsubscribe), NO_MULTI | SUBSCRIBER, "pubsub", "2.0.0",
      "end the subscriptions to some channels, or to all" },
};
