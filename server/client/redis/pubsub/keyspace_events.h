/* Keyspace notifications, in the Pub/Sub channels of Redis:
 *
 *     __keyspace@<database>__:<key>      the event, such as `set`
 *     __keyevent@<database>__:<event>    the key
 *
 * Each node makes them from what it applies (kv/store/notify.h), so they need no traffic between
 * nodes. CONFIG SET notify-keyspace-events chooses which. By default a node sends all, but only to
 * subscriptions that begin with `__key`: in Redis, the pattern `*` gets none either until a client
 * has enabled them. Events without a subscriber cost nothing. A user gets those of the keys that it
 * may read. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/kv.h"

#define KEYSPACE_SETTING "notify-keyspace-events"
#define KEYSPACE_TEXT_MAX 16
#define KEYSPACE_ERROR \
    "ERR CONFIG SET failed (possibly related to argument '" KEYSPACE_SETTING "') - Invalid event " \
    "class character. Use 'Ag$lshzxeKEtmdn'."

struct clients;
struct redis;

void keyspace_init(struct redis *redis);
/* Reads the setting, in Redis's letters. Returns false if one is unknown. */
bool keyspace_set(struct clients *clients, const struct kv_argument *letters);
/* The key that the message of an event is about: a part of its channel, or its text. */
struct kv_argument keyspace_key_of(const struct kv_argument *channel,
                                   const struct kv_argument *text);
/* Writes the setting as Redis would. */
void keyspace_get(const struct clients *clients, char text[static KEYSPACE_TEXT_MAX]);
