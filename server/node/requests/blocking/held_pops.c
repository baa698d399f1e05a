#include "server/node/requests/blocking/held_pops.h"

#include <inttypes.h>
#include <stdlib.h>

#include "kv/held.h"
#include "server/node/requests/blocking/registration.h"
#include "server/node/state.h"

bool node_holds_pops(const struct node *node)
{
    return node->config->holds_pops && node->identity.feature_level >= ENTRY_LEVEL_0_3;
}

static void add_elements(void *context, const struct kv_held *held)
{
    *(uint64_t *)context += held->elements;
}

uint64_t node_count_held(const struct node *node)
{
    uint64_t elements = 0;

    if (node->kv != NULL)
        kv_each_held(node->kv, add_elements, &elements);
    return elements;
}

void node_held_on_failover(struct node *node)
{
    node->blocking.failover_ns = node->now_ns + HELD_FAILOVER_MS * NODE_NS_PER_MS;
}

/* Whether the way in which a client went on after a pop counts as delivery of the elements. Celery
 * first records a popped job by a request on another connection, and sends nothing while that
 * request waits for a leader. If the request fails, Celery drops the job and closes all its
 * connections. */
static bool is_delivered(const struct node *node, enum receipt_outcome outcome)
{
    const bool serves = node->phase == NODE_RUNNING && node->raft.leader != RAFT_NODE_NONE;

    return outcome == RECEIPT_RECEIVED || (outcome == RECEIPT_QUIET && serves) ||
           (outcome == RECEIPT_CLOSED && serves && node->now_ns >= node->blocking.failover_ns);
}

void node_on_receipt(void *context, struct client_receipt receipt, enum receipt_outcome outcome)
{
    struct node *node = context;
    const struct kv_held held = { .client = node->blocking.origin,
                                  .sequence = receipt.number,
                                  .database = receipt.database };
    const bool is_received = is_delivered(node, outcome);
    const struct kv_op release = kv_release_of(&held, is_received ? 0 : RELEASE_RETURN);

    if (is_received)
        (void)blocked_add(node, &release);
    else
        blocked_add_first(node, &release);
}

void node_on_return(void *context, uint32_t elements, bool is_lost)
{
    struct node *node = context;

    if (is_lost)
        logger_write(&node->logger, LOGGER_WARN,
                     "held elements are lost: their key has a value of another type by now",
                     "elements=%" PRIu32, elements);
    else
        node->counters.elements_returned += elements;
}

/* -- Finding held pops ------------------------------------------------------------------------- */

typedef bool held_test(const struct node *node, const struct kv_held *held);

struct search {
    const struct node *node;
    held_test *test;
    struct kv_held *found; /* the held pops that were found; the caller frees the array */
    size_t count, capacity;
};

static void collect(void *context, const struct kv_held *held)
{
    struct search *search = context;

    if (!search->test(search->node, held))
        return;
    if (search->count == search->capacity) {
        search->capacity = 2 * search->capacity + 16;
        search->found = realloc(search->found, search->capacity * sizeof *search->found);
        if (search->found == NULL)
            abort();
    }
    search->found[search->count++] = *held;
}

static int newest_first(const void *a, const void *b)
{
    const struct kv_held *one = a, *other = b;

    return (one->version < other->version) - (one->version > other->version);
}

/* Collects the held pops that pass `test`, the newest first. If their elements are put back in that
 * order, a list regains its old order. */
static struct search find_held(const struct node *node, held_test *test)
{
    struct search search = { .node = node, .test = test };

    kv_each_held(node->kv, collect, &search);
    if (search.count > 1)
        qsort(search.found, search.count, sizeof *search.found, newest_first);
    return search;
}

static bool is_own(const struct node *node, const struct kv_held *held)
{
    return held->client == node->blocking.origin;
}

void held_return_own(struct node *node)
{
    const struct search own = find_held(node, is_own);

    for (size_t i = 0; i < own.count; i++) {
        const struct kv_op release = kv_release_of(&own.found[i], RELEASE_RETURN);
        (void)blocked_add(node, &release);
    }
    free(own.found);
}

static bool is_orphan(const struct node *node, const struct kv_held *held)
{
    return held->clock_ms + HELD_ORPHAN_MS <= log_clock_ms(&node->clock, node->now_ns) &&
           !leader_can_deliver(node, held->client);
}

void held_return_orphans(struct node *node)
{
    const struct search orphans = find_held(node, is_orphan);
    uint64_t elements = 0;
    const char *no_space;

    for (size_t i = 0; i < orphans.count; i++) {
        const struct kv_op release = kv_release_of(&orphans.found[i], RELEASE_RETURN);
        const struct kv_record record = kv_record_of(&release);
        if (!leader_log_record(node, &record, &no_space))
            break;
        elements += orphans.found[i].elements;
    }
    free(orphans.found);
    if (elements == 0)
        return;
    node->leader_queue.orphans_batch = node->pending.batch_last;
    logger_write(&node->logger, LOGGER_INFO,
                 "returning elements: their clients' node has not confirmed the delivery",
                 "elements=%" PRIu64, elements);
}
