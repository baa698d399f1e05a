#include "server/client/redis/pubsub/subscriptions.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/glob.h"
#include "kv/types/pubsub.h"
#include "server/base/endian.h"
#include "server/client/redis/pubsub/keyspace_events.h"
#include "server/client/redis/state.h"

#define CAPACITY_MIN 64
/* A message of this size is sent from where it is; a smaller one is copied for each client. */
#define LENT_SIZE_MIN 4096
/* Delivering a message counts as one step, and so do this many copied or compared bytes. Visiting a
 * pattern counts as comparing COMPARED_A_PATTERN bytes. */
#define COPIED_A_STEP 1024
#define COMPARED_A_STEP 64
#define COMPARED_A_PATTERN 4
#define EVENT_PREFIX "__key"
#define HEAD_SIZE_MAX (KV_CHANNEL_SIZE_MAX + 64)

#define TOPIC_OF(at) CONTAINER_OF(at, struct topic, in_kind)
#define SESSION_OF(at) CONTAINER_OF(at, struct session, in_subscribers)
#define IN_TOPIC(at) CONTAINER_OF(at, struct subscription, in_topic)

/* A message that is yet to be delivered, in a shared block. `text` is the part that all subscribers
 * get alike: channel and message, as RESP. */
struct message {
    struct shared *block;
    struct message *next;
    uint64_t number;
    enum message_type type;
    struct kv_argument channel, key; /* in `text`; only an event has a key */
    size_t size;
    uint8_t text[];
};

void subscriptions_init(struct subscriptions *subscriptions)
{
    for (int i = 0; i < SUBSCRIPTION_KINDS; i++)
        list_init(&subscriptions->all[i]);
    list_init(&subscriptions->sessions);
}

void subscriptions_release(struct subscriptions *subscriptions)
{
    for (struct message *next; subscriptions->first != NULL; subscriptions->first = next) {
        next = subscriptions->first->next;
        shared_drop(subscriptions->first->block);
    }
    assert(subscriptions->pairs.count == 0);
    free(subscriptions->topics.buckets);
    free(subscriptions->pairs.buckets);
}

/* -- Finding --------------------------------------------------------------------------------------- */

static struct hashed **bucket(const struct hashes *hashes, uint64_t hash)
{
    return &hashes->buckets[hash & (hashes->capacity - 1)];
}

static void grow(struct hashes *hashes)
{
    struct hashes grown = { .capacity = hashes->capacity == 0 ? CAPACITY_MIN : 2 * hashes->capacity,
                            .count = hashes->count };

    grown.buckets = calloc(grown.capacity, sizeof(struct hashed *));
    if (grown.buckets == NULL)
        abort();
    for (uint64_t i = 0; i < hashes->capacity; i++) {
        for (struct hashed *at = hashes->buckets[i], *next; at != NULL; at = next) {
            struct hashed **to = bucket(&grown, at->hash);
            next = at->next;
            at->next = *to;
            *to = at;
        }
    }
    free(hashes->buckets);
    *hashes = grown;
}

static void insert(struct hashes *hashes, struct hashed *added, uint64_t hash)
{
    if (hashes->count == hashes->capacity)
        grow(hashes);
    struct hashed **to = bucket(hashes, hash);
    *added = (struct hashed){ *to, hash };
    *to = added;
    hashes->count++;
}

static void take_out(struct hashes *hashes, const struct hashed *removed)
{
    struct hashed **at = bucket(hashes, removed->hash);

    while (*at != removed)
        at = &(*at)->next;
    *at = removed->next;
    hashes->count--;
}

/* The first one of this hash in a table, or the next one after `at`. */
static struct hashed *find_hash(const struct hashes *hashes, const struct hashed *at, uint64_t hash)
{
    struct hashed *found = at != NULL ? at->next : hashes->count > 0 ? *bucket(hashes, hash) : NULL;

    while (found != NULL && found->hash != hash)
        found = found->next;
    return found;
}

static uint64_t hash_topic(const struct subscriptions *subscriptions, enum subscription_kind kind,
                           const struct kv_argument *name)
{
    return siphash_bytes(&subscriptions->key, name->bytes, name->size) + kind;
}

static struct topic *find_topic(const struct subscriptions *subscriptions,
                                enum subscription_kind kind, const struct kv_argument *name)
{
    const uint64_t hash = hash_topic(subscriptions, kind, name);
    struct hashed *at = NULL;

    while ((at = find_hash(&subscriptions->topics, at, hash)) != NULL) {
        struct topic *topic = (struct topic *)at;
        if (topic->kind == kind && topic->size == name->size &&
            memcmp(topic->name, name->bytes, name->size) == 0)
            return topic;
    }
    return NULL;
}

static uint64_t hash_pair(const struct subscriptions *subscriptions, const struct topic *topic,
                          const struct session *session)
{
    const uint64_t words[] = { topic->in_topics.hash, session->client->id };

    return siphash_words(&subscriptions->key, words, 2);
}

static struct subscription *find_pair(const struct subscriptions *subscriptions,
                                      const struct topic *topic, const struct session *session)
{
    const uint64_t hash = hash_pair(subscriptions, topic, session);
    struct hashed *at = NULL;

    while ((at = find_hash(&subscriptions->pairs, at, hash)) != NULL) {
        struct subscription *found = (struct subscription *)at;
        if (found->topic == topic && found->session == session)
            return found;
    }
    return NULL;
}

struct subscription *subscriptions_find(const struct client *client, enum subscription_kind kind,
                                        const struct kv_argument *name)
{
    const struct subscriptions *subscriptions = client->clients->redis->subscriptions;
    const struct topic *topic = find_topic(subscriptions, kind, name);

    return topic == NULL ? NULL : find_pair(subscriptions, topic, client->session);
}

/* -- Subscribing ----------------------------------------------------------------------------------- */

/* Ends the process if out of memory, as everywhere: the request must get a reply. */
static void *allocate(struct clients *clients, size_t size)
{
    void *memory = calloc(1, size);

    if (memory == NULL)
        abort();
    clients->input_memory += size;
    return memory;
}

/* The number of the message that is being delivered; if there is none, of the last one. */
static uint64_t current(const struct subscriptions *subscriptions)
{
    return subscriptions->first != NULL ? subscriptions->first->number : subscriptions->number;
}

static uint64_t *event_topics(struct subscriptions *subscriptions, enum subscription_kind kind)
{
    return kind == OF_PATTERNS ? &subscriptions->event_patterns : &subscriptions->event_channels;
}

static struct topic *make_topic(struct clients *clients, enum subscription_kind kind,
                                const struct kv_argument *name)
{
    struct subscriptions *subscriptions = clients->redis->subscriptions;
    struct topic *topic = allocate(clients, sizeof *topic + name->size);

    topic->kind = kind;
    topic->size = name->size;
    topic->passed = current(subscriptions);
    memcpy(topic->name, name->bytes, name->size);
    topic->gets_events = kind != OF_SHARDS && name->size >= strlen(EVENT_PREFIX) &&
                         memcmp(name->bytes, EVENT_PREFIX, strlen(EVENT_PREFIX)) == 0;
    subscriptions->topic_count[kind]++;
    *event_topics(subscriptions, kind) += topic->gets_events;
    list_init(&topic->subscriptions);
    list_append(&subscriptions->all[kind], &topic->in_kind);
    insert(&subscriptions->topics, &topic->in_topics, hash_topic(subscriptions, kind, name));
    return topic;
}

void subscriptions_add(struct client *client, enum subscription_kind kind,
                       const struct kv_argument *name)
{
    struct subscriptions *subscriptions = client->clients->redis->subscriptions;
    struct session *session = client->session;

    if (subscriptions->key.k0 == 0)
        os_random(client->clients->os, &subscriptions->key, sizeof subscriptions->key);
    struct topic *topic = find_topic(subscriptions, kind, name);
    if (topic == NULL)
        topic = make_topic(client->clients, kind, name);
    if (find_pair(subscriptions, topic, session) != NULL)
        return;
    struct subscription *added = allocate(client->clients, sizeof *added);
    added->topic = topic;
    added->session = session;
    added->first = subscriptions->number + 1;
    added->passed = current(subscriptions);
    topic->count++;
    session->subscribed[kind]++;
    list_append(&topic->subscriptions, &added->in_topic);
    list_append(&session->subscriptions, &added->in_session);
    insert(&subscriptions->pairs, &added->in_pairs, hash_pair(subscriptions, topic, session));
    if (!is_linked(&session->in_subscribers))
        list_append(&subscriptions->sessions, &session->in_subscribers);
}

void subscriptions_remove(struct client *client, struct subscription *subscription)
{
    struct clients *clients = client->clients;
    struct subscriptions *subscriptions = clients->redis->subscriptions;
    struct topic *topic = subscription->topic;

    client->session->subscribed[topic->kind]--;
    take_out(&subscriptions->pairs, &subscription->in_pairs);
    list_remove(&subscription->in_topic);
    list_remove(&subscription->in_session);
    clients->input_memory -= sizeof *subscription;
    free(subscription);
    if (list_is_empty(&client->session->subscriptions))
        list_remove(&client->session->in_subscribers);
    if (--topic->count > 0)
        return;
    subscriptions->topic_count[topic->kind]--;
    *event_topics(subscriptions, topic->kind) -= topic->gets_events;
    take_out(&subscriptions->topics, &topic->in_topics);
    list_remove(&topic->in_kind);
    clients->input_memory -= sizeof *topic + topic->size;
    free(topic);
}

/* -- Messages -------------------------------------------------------------------------------------- */

bool subscriptions_have_patterns(const struct subscriptions *subscriptions, enum message_type type)
{
    if (type == MESSAGE_EVENT && !subscriptions->all_get_events)
        return subscriptions->event_patterns > 0;
    return type != MESSAGE_SHARDED && subscriptions->topic_count[OF_PATTERNS] > 0;
}

static bool matches(const struct subscriptions *subscriptions, const struct topic *pattern,
                    enum message_type type, const struct kv_argument *channel, uint64_t *compared)
{
    struct glob glob = { pattern->name, pattern->size, UINT64_MAX };
    bool may_match = type != MESSAGE_EVENT || pattern->gets_events || subscriptions->all_get_events;
    bool is_match = may_match && glob_matches(&glob, channel->bytes, channel->size);

    *compared += COMPARED_A_PATTERN + (UINT64_MAX - glob.steps);
    return is_match;
}

uint64_t subscriptions_of(const struct subscriptions *subscriptions, enum subscription_kind kind,
                          const struct kv_argument *name)
{
    const struct topic *topic = find_topic(subscriptions, kind, name);

    return topic == NULL ? 0 : topic->count;
}

static enum subscription_kind kind_of(enum message_type type)
{
    return type == MESSAGE_SHARDED ? OF_SHARDS : OF_CHANNELS;
}

/* How many subscriptions at this node would get such a message now. */
static int64_t count_subscribers(const struct subscriptions *subscriptions, enum message_type type,
                                 const struct kv_argument *channel)
{
    const struct list_link *patterns = &subscriptions->all[OF_PATTERNS];
    uint64_t count = subscriptions_of(subscriptions, kind_of(type), channel), compared = 0;

    for (const struct list_link *at = patterns->next; at != patterns && type != MESSAGE_SHARDED;
         at = at->next)
        if (matches(subscriptions, TOPIC_OF(at), type, channel, &compared))
            count += TOPIC_OF(at)->count;
    return (int64_t)count;
}

void clients_count_subscribers(const struct clients *clients, struct kv_reply *element)
{
    const struct kv_argument channel = { element->bytes, element->size };

    if (element->form != KV_FORM_SUBSCRIBERS)
        return;
    *element = (struct kv_reply){
        .type = KV_REPLY_NUMBER,
        .number =
            count_subscribers(clients->redis->subscriptions,
                              element->number != 0 ? MESSAGE_SHARDED : MESSAGE_PLAIN, &channel),
    };
}

void clients_add_subscriber_counts(const struct clients *clients, struct subscriber_counts *counts)
{
    const enum subscription_kind kind = counts->is_sharded ? OF_SHARDS : OF_CHANNELS;
    const uint8_t *at = counts->channels;
    size_t left = counts->size;

    for (uint32_t i = 0; i < counts->count && left >= sizeof(uint32_t); i++) {
        const struct kv_argument name = { at + sizeof(uint32_t), load_u32(at) };
        left -= sizeof(uint32_t);
        if (name.size > left)
            return;
        counts->subscribers[i] +=
            (uint32_t)subscriptions_of(clients->redis->subscriptions, kind, &name);
        left -= name.size;
        at = name.bytes + name.size;
    }
}

#define BULK_HEAD_MAX 14 /* "$4294967295\r\n" and a NUL */

static size_t put_bulk(uint8_t *to, const struct kv_argument *bytes, struct steps *steps)
{
    int size = snprintf((char *)to, BULK_HEAD_MAX, "$%u\r\n", bytes->size);

    steps_copy(steps, to + size, bytes->bytes, bytes->size);
    memcpy(to + size + bytes->size, "\r\n", 2);
    return (size_t)size + bytes->size + 2;
}

void subscriptions_publish(struct clients *clients, enum message_type type,
                           const struct kv_argument *channel, const struct kv_argument *text)
{
    struct subscriptions *subscriptions = clients->redis->subscriptions;
    const size_t size_max = 40 + (size_t)channel->size + text->size;

    if (!subscriptions_have_patterns(subscriptions, type) &&
        find_topic(subscriptions, kind_of(type), channel) == NULL)
        return;
    struct shared *block = shared_new(clients->os, sizeof(struct message) + size_max);
    if (block == NULL)
        abort();
    struct message *message = (struct message *)(void *)block->bytes;
    *message = (struct message){ .block = block, .number = ++subscriptions->number, .type = type };
    message->size = put_bulk(message->text, channel, NULL);
    message->channel =
        (struct kv_argument){ message->text + message->size - 2 - channel->size, channel->size };
    message->size += put_bulk(message->text + message->size, text, &clients->owner.steps);
    const struct kv_argument copy = { message->text + message->size - 2 - text->size, text->size };
    if (type == MESSAGE_EVENT)
        message->key = keyspace_key_of(&message->channel, &copy);
    clients->input_memory += message->size;
    if (subscriptions->first == NULL)
        subscriptions->first = message;
    else
        subscriptions->last->next = message;
    subscriptions->last = message;
}

void clients_publish(struct clients *clients, const struct kv_message *message)
{
    subscriptions_publish(clients, message->is_sharded ? MESSAGE_SHARDED : MESSAGE_PLAIN,
                          &message->channel, &message->text);
}

static void drop_first(struct clients *clients)
{
    struct subscriptions *subscriptions = clients->redis->subscriptions;
    struct message *message = subscriptions->first;

    subscriptions->first = message->next;
    clients->input_memory -= message->size;
    shared_drop(message->block);
}

/* Writes what precedes the message for all subscribers of a topic. For RESP 3, the caller changes
 * the first byte. */
static size_t put_head(const struct topic *topic, uint8_t *head)
{
    static const char *const heads[] = {
        [OF_CHANNELS] = "*3\r\n$7\r\nmessage\r\n",
        [OF_PATTERNS] = "*4\r\n$8\r\npmessage\r\n",
        [OF_SHARDS] = "*3\r\n$8\r\nsmessage\r\n",
    };
    size_t size = strlen(heads[topic->kind]);

    memcpy(head, heads[topic->kind], size);
    if (topic->kind == OF_PATTERNS)
        size += put_bulk(head + size, &(struct kv_argument){ topic->name, topic->size }, NULL);
    return size;
}

static void deliver(struct client *client, const struct message *message, uint8_t *head,
                    size_t size)
{
    if (client->is_ending)
        return;
    if (client->output.size > client->clients->output_max) {
        client_close_later(client, "slow reader: too many bytes of replies unread (OutputBytes)",
                           &client->clients->stats.closed_slow_reader);
        return;
    }
    head[0] = client->session->version == RESP_3 ? '>' : '*';
    client_put(client, head, size);
    client_put_bytes(client, &(struct kv_reply){
                                 .bytes = message->text,
                                 .size = (uint32_t)message->size,
                                 .reference = message->size < LENT_SIZE_MIN ? NULL : message->block,
                             });
    client_queue_flush(client);
}

/* A keyspace notification names a key, so it goes only to users that may read it. */
static bool may_receive(const struct client *client, const struct message *message, uint64_t *steps)
{
    if (message->type != MESSAGE_EVENT || client->acl == NULL)
        return true;
    *steps += (client->acl->size + message->key.size) / COMPARED_A_STEP;
    return acl_may_read(client->acl, &message->key);
}

/* Delivers the message to at least one subscriber of a topic. Those that have got it move to the
 * end of the list, where new ones are added too. So the rest are always in front, whoever
 * unsubscribes meanwhile. Returns whether all have got it. */
static bool deliver_to_topic(struct topic *topic, const struct message *message, uint64_t *steps)
{
    const size_t copied = message->size < LENT_SIZE_MIN ? message->size : 0;
    struct list_link *all = &topic->subscriptions;
    uint8_t head[HEAD_SIZE_MAX];
    size_t head_size = put_head(topic, head);

    while (IN_TOPIC(all->next)->passed < message->number) {
        struct subscription *next = IN_TOPIC(all->next);
        next->passed = message->number;
        list_remove(&next->in_topic);
        list_append(all, &next->in_topic);
        if (next->first <= message->number && may_receive(next->session->client, message, steps))
            deliver(next->session->client, message, head, head_size);
        *steps += 1 + copied / COPIED_A_STEP;
        if (*steps >= CLIENTS_DELIVER_STEPS_MAX)
            return IN_TOPIC(all->next)->passed >= message->number;
    }
    return true;
}

/* Delivers the message to the matching patterns, which rotate in their list in the same way. */
static bool deliver_to_patterns(struct subscriptions *subscriptions, const struct message *message,
                                uint64_t *steps)
{
    struct list_link *all = &subscriptions->all[OF_PATTERNS];
    uint64_t compared = 0;

    while (!list_is_empty(all) && TOPIC_OF(all->next)->passed < message->number) {
        struct topic *next = TOPIC_OF(all->next);
        if (*steps >= CLIENTS_DELIVER_STEPS_MAX ||
            (matches(subscriptions, next, message->type, &message->channel, &compared) &&
             !deliver_to_topic(next, message, steps)))
            return false;
        *steps += compared / COMPARED_A_STEP;
        compared %= COMPARED_A_STEP;
        next->passed = message->number;
        list_remove(&next->in_kind);
        list_append(all, &next->in_kind);
    }
    return true;
}

bool clients_deliver_messages(struct clients *clients, uint64_t *steps)
{
    struct subscriptions *subscriptions = clients->redis->subscriptions;

    while (subscriptions->first != NULL) {
        const struct message *message = subscriptions->first;
        if (*steps >= CLIENTS_DELIVER_STEPS_MAX)
            return false;
        ++*steps;
        struct topic *topic = find_topic(subscriptions, kind_of(message->type), &message->channel);
        if ((topic != NULL && !deliver_to_topic(topic, message, steps)) ||
            (subscriptions_have_patterns(subscriptions, message->type) &&
             !deliver_to_patterns(subscriptions, message, steps)))
            return false;
        drop_first(clients);
    }
    return true;
}

void clients_close_subscribers(struct clients *clients, const char *why)
{
    const struct list_link *all = &clients->redis->subscriptions->sessions;

    for (struct list_link *at = all->next; at != all; at = at->next)
        client_close_later(SESSION_OF(at)->client, why, NULL);
}
