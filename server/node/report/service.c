#include "server/node/report/service.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/node/start.h"
#include "server/node/state.h"

#define PACE_NS (1000 * NODE_NS_PER_MS)
/* Asks the service manager for 90 s more. Each step of a start without visible progress, such as
 * the flush of a large file, takes less. */
#define PATIENCE "EXTEND_TIMEOUT_USEC=90000000\n"

void node_service_begin(struct node *node)
{
    struct node_service *service = &node->service;

    service->has_manager = os_notify(node->os, "STATUS=starting\n") != -ENOENT;
    service->watchdog_ns = os_watchdog_ns(node->os);
    service->pace_ns = PACE_NS;
    if (service->watchdog_ns != 0 && service->watchdog_ns / 4 < PACE_NS)
        service->pace_ns = service->watchdog_ns / 4;
    service->next_ns = node->now_ns;
    /* differs from any real value, so the first turn starts the waiting time */
    service->progress = UINT64_MAX;
}

void node_service_note_start(struct node *node, const char *what, uint64_t done, uint64_t of)
{
    char lines[160];

    if (!node->service.has_manager)
        return;
    snprintf(lines, sizeof lines, PATIENCE "STATUS=%s: %" PRIu64 " of %" PRIu64 " MB\n", what,
             done / 1000000, of / 1000000);
    (void)os_notify(node->os, lines); /* an error does no harm: the next message repeats it */
}

/* -- What to report ---------------------------------------------------------------------------- */

/* A number that changes with each applied entry and each piece of a snapshot. */
static uint64_t find_progress(const struct node *node)
{
    const struct node_incoming *in = &node->incoming;

    return node->applied_index + node->raft.last_index + in->received +
           (in->loader == NULL ? 0 : image_load_progress(in->loader));
}

static bool has_started(struct node *node)
{
    struct node_service *service = &node->service;
    uint64_t limit_ns =
        (uint64_t)NODE_START_ELECTIONS * node->raft.election_ms_max * NODE_NS_PER_MS;
    uint64_t progress = find_progress(node);

    if (progress != service->progress) {
        service->progress = progress;
        service->progress_ns = node->now_ns;
    }
    return node->has_served || node->now_ns - service->progress_ns >= limit_ns;
}

static bool disk_works(const struct node *node)
{
    return node_flushing_ms(node) < NODE_FLUSH_LIMIT_MS;
}

static void describe(struct node *node, char *status, size_t size)
{
    const struct raft *raft = &node->raft;
    uint64_t lag = node_lag(node);

    if (raft->leader == RAFT_NODE_NONE)
        snprintf(status, size, "%s", node_why_no_leader(node));
    else if (raft->role == RAFT_LEADER)
        snprintf(status, size, "leader in term %" PRIu64, raft->term);
    else if (lag <= RAFT_APPEND_ENTRIES_MAX) /* some entries are always on their way */
        snprintf(status, size, "follower of node %" PRIu32 " in term %" PRIu64 ", caught up",
                 raft->leader, raft->term);
    else
        snprintf(status, size,
                 "follower of node %" PRIu32 " in term %" PRIu64 ", %" PRIu64 " entries behind",
                 raft->leader, raft->term, lag);
}

/* -- Sending messages -------------------------------------------------------------------------- */

/* Whether the watchdog needs a message. It gets one four times as often as it demands, so that a
 * late turn does no harm. */
static bool is_watchdog_due(const struct node *node)
{
    const struct node_service *service = &node->service;

    return service->watchdog_ns != 0 && node->now_ns - service->fed_ns >= service->watchdog_ns / 4;
}

/* Tells the service manager what has changed. If that fails, the next call repeats it, as the
 * recorded state is still the old one. */
static void tell(struct node *node)
{
    struct node_service *service = &node->service;
    char status[sizeof service->status], lines[sizeof status + 128];
    bool is_started = service->is_started || has_started(node);
    bool feeds = is_watchdog_due(node) && disk_works(node);

    describe(node, status, sizeof status);
    bool is_news = strcmp(status, service->status) != 0;
    snprintf(lines, sizeof lines, "%s%s%s%s%s%s", is_started ? "" : PATIENCE,
             is_started && !service->is_started ? "READY=1\n" : "", feeds ? "WATCHDOG=1\n" : "",
             is_news ? "STATUS=" : "", is_news ? status : "", is_news ? "\n" : "");
    if (lines[0] == '\0' || os_notify(node->os, lines) < 0)
        return;
    service->is_started = is_started;
    if (feeds)
        service->fed_ns = node->now_ns;
    memcpy(service->status, status, sizeof status);
}

void node_service_turn(struct node *node)
{
    struct node_service *service = &node->service;
    bool is_due = node->now_ns >= service->next_ns || (node->has_served && !service->is_started);

    if (!service->has_manager || !is_due || node->phase != NODE_RUNNING)
        return;
    tell(node);
    service->next_ns = node->now_ns + service->pace_ns;
}

void node_service_breathe(struct node *node, uint64_t now_ns)
{
    struct node_service *service = &node->service;
    const bool feeds = service->watchdog_ns != 0 && disk_works(node);
    char lines[64];

    if (!service->has_manager || now_ns < service->next_ns)
        return;
    service->next_ns = now_ns + service->pace_ns;
    snprintf(lines, sizeof lines, "%s%s", service->is_started ? "" : PATIENCE,
             feeds ? "WATCHDOG=1\n" : "");
    if (lines[0] != '\0')
        (void)os_notify(node->os, lines); /* an error does no harm: the next message repeats it */
}

uint64_t node_service_deadline_ns(const struct node *node)
{
    return node->service.has_manager && node->phase == NODE_RUNNING ? node->service.next_ns : 0;
}

void node_service_stop(struct node *node)
{
    if (node->service.has_manager)
        /* an error does no harm: the process ends soon */
        (void)os_notify(node->os, "STOPPING=1\nSTATUS=stopping\n");
}
