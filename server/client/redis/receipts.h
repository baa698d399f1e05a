/* Receipts: whether a client has got a reply (client_await_receipt()).
 *
 * RESP has no acknowledgement, and that of TCP only shows that the client's system has the bytes. The
 * program may still drop them: Celery notes each job by another request before it runs the job, and
 * forgets the job if that request fails. So a reply counts as received when TCP has acknowledged all
 * of it, and then
 *
 *   - the client sends more on that connection, as a worker does that asks for its next job; or
 *   - the client closes the connection in order. A plain close() with unread bytes would reset it; or
 *   - RECEIPT_QUIET_NS have passed, as when a worker is busy with a long job.
 *
 * If the connection ends before any of these, the reply counts as lost. */
#pragma once

#include <stdint.h>

#include "server/base/list.h"

struct client;
struct clients;

#define RECEIPT_QUIET_NS UINT64_C(3000000000)

/* The receipts of one connection. */
struct receipts {
    struct list_link awaited; /* the oldest first */
    uint64_t sent_bytes;      /* all that the transport has taken */
};

/* Reports all awaited replies of a closed connection as lost. The connection core calls the other
 * hooks: protocol.h. */
void receipts_on_close(struct client *client);

/* Call it once a turn. Checks the receipts of clients that have stayed quiet. */
void receipts_turn(struct clients *clients);
uint64_t receipts_deadline_ns(const struct clients *clients); /* 0: none */
