/* Simulated clients that wait for elements, and clients that bring some, by any node. Each element is
 * there once, so the oracle can follow it (rules S30, S31, S36 and S37). One more than
 * workload.workers asks former leaders for what new ones have got; workload.idlers more only wait.
 *
 * Where workload.has_users is set, some log in as users, and others change what these may do. Who
 * may have lost a right asks at once (S33). */
#pragma once

#include "tests/sim/clients/resp_session.h"

struct workers; /* opaque: all of them in a world */

/* The options are borrowed. */
struct workers *workers_new(const struct resp_sessions_options *options);
void workers_free(struct workers *workers); /* accepts NULL */
void workers_start(struct workers *workers);
void workers_stop(struct workers *workers); /* no new requests; those under way end */
bool workers_idle(const struct workers *workers);
