/* Pub/Sub: the subscriptions of this node's clients, and the delivery of messages.
 *
 * Each node applies the same messages in the same order (kv/store/notify.h), and delivers them to
 * its own clients. So every subscriber gets each message once, and all get them in one order. A
 * connection that would miss one is closed, so its client knows that it has to subscribe again.
 *
 * A subscription begins when the node replies to SUBSCRIBE, like a read: when it has applied all
 * that was acknowledged by then. Earlier messages are not delivered.
 *
 * Delivering one message to many subscribers takes longer than a turn may. So messages wait in a
 * queue, and each turn delivers some: see clients_deliver_messages(). */
#pragma once

#include "kv/base/siphash.h"
#include "kv/store/notify.h"
#include "server/base/list.h"
#include "server/client/redis/session.h"

struct clients;

enum message_type { MESSAGE_PLAIN, MESSAGE_SHARDED, MESSAGE_EVENT /* keyspace_events.h */ };
/* A hash table of structs that begin with a `struct hashed`. All zero: empty. */
struct hashed {
    struct hashed *next;
    uint64_t hash;
};
struct hashes {
    struct hashed **buckets;
    uint64_t capacity, count;
};

/* A channel or pattern to which at least one client has subscribed. */
struct topic {
    struct hashed in_topics;
    struct list_link in_kind; /* subscriptions.all */
    struct list_link subscriptions;
    uint64_t count;  /* its subscriber count */
    uint64_t passed; /* the last message that was matched against it */
    enum subscription_kind kind;
    bool gets_events; /* its name begins with `__key` */
    uint32_t size;
    uint8_t name[];
};

struct subscription {
    struct hashed in_pairs;
    struct topic *topic;
    struct session *session;
    struct list_link in_topic, in_session;
    uint64_t first;  /* the number of the first message that it gets */
    uint64_t passed; /* the last message that was delivered or skipped */
};

/* All subscriptions of a node. All zero, with empty lists: none. */
struct subscriptions {
    struct siphash_key key; /* drawn with the first subscription */
    struct hashes topics, pairs;
    struct list_link all[SUBSCRIPTION_KINDS];
    struct list_link sessions;    /* that have subscriptions */
    struct message *first, *last; /* the queue of messages to deliver */
    uint64_t number;              /* of the last message that was added */
    uint64_t topic_count[SUBSCRIPTION_KINDS];
    uint64_t event_channels, event_patterns; /* topics that begin with `__key` */
    bool all_get_events; /* after CONFIG SET, all patterns match notifications */
};

void subscriptions_init(struct subscriptions *subscriptions);
void subscriptions_release(struct subscriptions *subscriptions); /* no client may be left */

/* Adds a subscription, unless the client has it already. */
void subscriptions_add(struct client *client, enum subscription_kind kind,
                       const struct kv_argument *name);
/* Returns the client's subscription, or NULL. */
struct subscription *subscriptions_find(const struct client *client, enum subscription_kind kind,
                                        const struct kv_argument *name);
void subscriptions_remove(struct client *client, struct subscription *subscription);

/* The subscriber count of a channel or pattern at this node. */
uint64_t subscriptions_of(const struct subscriptions *subscriptions, enum subscription_kind kind,
                          const struct kv_argument *name);
/* Whether any pattern can match such messages. */
bool subscriptions_have_patterns(const struct subscriptions *subscriptions, enum message_type type);
/* Adds a message to the queue, if anyone may be subscribed. Takes the same time however many
 * patterns there are: clients_deliver_messages() compares them. */
void subscriptions_publish(struct clients *clients, enum message_type type,
                           const struct kv_argument *channel, const struct kv_argument *text);
