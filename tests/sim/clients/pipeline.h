/* Simulated clients that share a connection among many callers, as ioredis does: they send requests of
 * all kinds without waiting, and only the order tells whose answer is whose.
 *
 * Requests have numbers. A script or transaction answers with its number, and each write puts its
 * number into a key that no other connection uses. So a client knows by itself what is right:
 *
 *     S24  each request gets one answer, its own, or the connection ends
 *     S16  a request sees the writes before it on its connection, and none behind it
 *     S35  EXEC runs nothing if a WATCH before it was refused
 *
 * Beside that, they let many keys expire, and fill the store with what it shares in memory (S34). */
#pragma once

#include "tests/sim/clients/resp_session.h"

struct pipelines; /* opaque: all of them in a world */

/* All of the options are borrowed. */
struct pipelines *pipelines_new(const struct resp_sessions_options *options);
void pipelines_free(struct pipelines *pipelines); /* accepts NULL */
void pipelines_start(struct pipelines *pipelines);
/* For so long they make no pause, so that a fault finds requests at every stage. */
void pipelines_rush(struct pipelines *pipelines, uint64_t ns);
/* No new requests; those under way end. */
void pipelines_stop(struct pipelines *pipelines);
bool pipelines_idle(const struct pipelines *pipelines);
