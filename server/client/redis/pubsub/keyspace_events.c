#include "server/client/redis/pubsub/keyspace_events.h"

#include <stdio.h>
#include <string.h>

#include "server/client/redis/pubsub/subscriptions.h"
#include "server/client/redis/state.h"

/* Each letter has a bit, in this order. `A` stands for the first 10. No event has `m`: a read
 * that misses is not in the log. */
static const char letters[] = "g$lshzxetdnKEm";
#define BIT(i) (1u << (i))
#define ALL (BIT(10) - 1)
#define IN_KEYSPACE BIT(11)
#define IN_KEYEVENT BIT(12)
#define CHANNEL_FRONT_MAX 64

static uint32_t bits_of(uint8_t letter)
{
    const char *at = letter == '\0' ? NULL : strchr(letters, letter);

    return letter == 'A' ? ALL : at == NULL ? 0 : BIT(at - letters);
}

void keyspace_init(struct redis *redis)
{
    redis->events = ALL | IN_KEYSPACE | IN_KEYEVENT;
}

bool keyspace_set(struct clients *clients, const struct kv_argument *setting)
{
    uint32_t events = 0;

    for (uint32_t i = 0; i < setting->size; i++) {
        if (bits_of(setting->bytes[i]) == 0)
            return false;
        events |= bits_of(setting->bytes[i]);
    }
    clients->redis->events = events;
    clients->redis->subscriptions->all_get_events = true;
    return true;
}

void keyspace_get(const struct clients *clients, char text[static KEYSPACE_TEXT_MAX])
{
    const bool has_all = (clients->redis->events & ALL) == ALL;

    if (has_all)
        *text++ = 'A';
    for (int i = 0; letters[i] != '\0'; i++)
        if ((clients->redis->events & BIT(i)) != 0 && !(has_all && BIT(i) < IN_KEYSPACE))
            *text++ = letters[i];
    *text = '\0';
}

struct kv_argument keyspace_key_of(const struct kv_argument *channel,
                                   const struct kv_argument *text)
{
    if (memcmp(channel->bytes, "__keyevent", strlen("__keyevent")) == 0)
        return *text;
    const uint8_t *key = (const uint8_t *)memchr(channel->bytes, ':', channel->size) + 1;
    return (struct kv_argument){ key, channel->size - (uint32_t)(key - channel->bytes) };
}

bool clients_want_events(const struct clients *clients)
{
    const struct subscriptions *subscriptions = clients->redis->subscriptions;

    return (subscriptions->event_channels > 0 ||
            subscriptions_have_patterns(subscriptions, MESSAGE_EVENT)) &&
           (clients->redis->events & (IN_KEYSPACE | IN_KEYEVENT)) != 0;
}

void clients_notify_keyspace_event(struct clients *clients, const struct kv_event *event)
{
    uint8_t bytes[CHANNEL_FRONT_MAX + KV_KEY_SIZE_MAX];
    struct kv_argument channel = { .bytes = bytes };

    /* The store also emits events for the sake of blocked clients. */
    if (!clients_want_events(clients) ||
        (clients->redis->events & bits_of((uint8_t)event->type)) == 0)
        return;
    const struct kv_argument name = { (const uint8_t *)event->name, (uint32_t)strlen(event->name) };
    if ((clients->redis->events & IN_KEYSPACE) != 0) {
        channel.size = (uint32_t)snprintf((char *)bytes, CHANNEL_FRONT_MAX,
                                          "__keyspace@%u__:", (unsigned)event->database);
        memcpy(bytes + channel.size, event->key.bytes, event->key.size);
        channel.size += event->key.size;
        subscriptions_publish(clients, MESSAGE_EVENT, &channel, &name);
    }
    if ((clients->redis->events & IN_KEYEVENT) != 0) {
        channel.size = (uint32_t)snprintf((char *)bytes, sizeof bytes, "__keyevent@%u__:%s",
                                          (unsigned)event->database, event->name);
        subscriptions_publish(clients, MESSAGE_EVENT, &channel, &event->key);
    }
}
