/* TLS handshakes of clients. Each takes the node 0.4 ms or more, as long as 50 requests, and after a
 * failover all clients come back at once. So handshakes have a budget in each turn: a quarter of the
 * time if there is other work, and else TURN_NS. The newest comes first: the oldest client has given
 * up by then, and would only come again. A handshake must be over in the time that a request has
 * (RequestTimeoutMs). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct client;
struct clients;

#define HANDSHAKE_BYTE 0x16 /* with which TLS begins, and no other protocol that a client speaks */

/* `bytes` are the first that the client has sent. Returns false if it has to end. */
bool handshake_begin(struct client *client, const uint8_t *bytes, size_t size);
/* Call it after each read of an encrypted connection: notices that its handshake is over. */
void handshake_look(struct client *client);
/* How long the handshakes of this turn may take. `now_ns`: os_now_ns(), read just before them. */
uint64_t handshakes_budget_ns(const struct clients *clients, uint64_t now_ns);
