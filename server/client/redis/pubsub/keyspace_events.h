/* Events of keys, as messages in the channels of Redis:
 *
 *     __keyspace@<database>__:<key>      the event, such as `set`
 *     __keyevent@<database>__:<event>    the key
 *
 * Each node makes them from what it applies (kv/store/notify.h), so they need no traffic between nodes.
 * CONFIG SET notify-keyspace-events chooses which. At first, a node tells all, but only to those who
 * have subscribed to a name that begins with `__key`: in Redis, the pattern `*` hears no events
 * either until a client has asked for them. Nothing is done for events that nobody would hear.
 * A user hears those of the keys that it may read. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/op/op.h"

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
