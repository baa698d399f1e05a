/* The Pub/Sub commands of subscribers: SUBSCRIBE, UNSUBSCRIBE, their forms for patterns and sharded
 * channels, and PUBSUB. */
#pragma once

#include "server/client/redis/session.h"

/* Each for channels, patterns and sharded channels. */
session_handler session_subscribe, session_unsubscribe;
/* Whether the user may still subscribe to all that the client has subscribed to. */
bool session_may_keep_subscriptions(const struct client *client);
void session_unsubscribe_all(struct client *client); /* without a reply */

extern const struct subcommand session_pubsub[];
