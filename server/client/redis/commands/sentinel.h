/* Replies to the commands that clients send to a Redis Sentinel, and to others about members. They
 * are made from the lines of `members`.
 *
 * Every node serves every request, so a client that follows the leader saves a hop, and others
 * lose nothing. During an election, the node names itself as the master, and keeps requests
 * until there is a leader. So the client sees a pause, not an error. A node that has had no
 * leader for long names no master, so that the client asks the next Sentinel. */
#pragma once

#include "server/client/redis/session.h"

/* The subcommands of SENTINEL. They run when the node has returned its members. */
extern const struct subcommand session_sentinel[];
/* Replies to ROLE, WAIT or SENTINEL with the lines of members and this node's id. */
void session_put_members(struct client *client, const char *lines, uint64_t own_id);
