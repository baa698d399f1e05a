#include "server/node/requests/reads/read_index.h"

#include <stdio.h>

#include "server/node/state.h"

/* Reads wait this many election time-outs for this node to catch up. */
#define READS_ELECTIONS 6

static struct node_question *at(struct node_reads *reads, uint64_t number)
{
    return &reads->questions[number % NODE_READS_MAX];
}

static bool has_room(const struct node_reads *reads)
{
    return reads->last - reads->first < NODE_READS_MAX - 1;
}

bool node_probe_read(struct node *node)
{
    struct node_reads *reads = &node->reads;

    if (has_room(reads))
        at(reads, reads->last)->asks_ready = true;
    return has_room(reads);
}

bool node_hear_index(const struct node *node, uint64_t question, uint64_t *index)
{
    const struct node_reads *reads = &node->reads;

    if (reads->told <= question)
        return false;
    *index = reads->questions[question % NODE_READS_MAX].needed;
    return true;
}

enum client_verdict node_read_here(struct node *node, struct client *client,
                                   const struct request *request)
{
    struct node_reads *reads = &node->reads;

    if (!has_room(reads))
        return CLIENT_HELD;
    node_push_read(node, &at(reads, reads->last)->ops, client, request);
    reads->count++;
    return CLIENT_PENDING;
}

static bool has_new_reads(const struct node_reads *reads)
{
    const struct node_question *next = &reads->questions[reads->last % NODE_READS_MAX];

    return next->ops.count > 0 || next->asks_ready;
}

static uint64_t not_before_ns(const struct node_reads *reads)
{
    return reads->told == reads->last ? 0 : reads->asked_ns + READS_UNDER_WAY_NS;
}

uint64_t node_reads_deadline_ns(const struct node *node)
{
    uint64_t ask_ns = not_before_ns(&node->reads);

    if (!has_new_reads(&node->reads))
        return 0;
    return ask_ns == 0 ? NODE_AT_ONCE : ask_ns;
}

void node_ask_for_index(struct node *node)
{
    struct node_reads *reads = &node->reads;

    if (!has_new_reads(reads) || node->now_ns < not_before_ns(reads))
        return;
    reads->asked_ns = node->now_ns;
    reads->last++;
    node_forward_question(node);
}

uint64_t node_reads_patience_ns(const struct node *node)
{
    return (uint64_t)READS_ELECTIONS * node->raft.election_ms_max * NODE_NS_PER_MS;
}

static bool has_waited_long(const struct node *node, const struct node_question *question)
{
    return node->now_ns - node_calm_since_ns(node, question->told_ns) >=
           node_reads_patience_ns(node);
}

bool node_reads_are_late(const struct node *node)
{
    const struct node_reads *reads = &node->reads;
    const struct node_question *oldest = &reads->questions[reads->first % NODE_READS_MAX];

    return reads->first != reads->told && oldest->needed > node->applied_index &&
           node->now_ns - oldest->told_ns >= node->raft.election_ms_min * NODE_NS_PER_MS;
}

static void finish_probe(struct node *node, const char *why)
{
    struct read_probes *probes = &node->reads.probes;

    probes->count++;
    probes->finished_ns = node->now_ns;
    probes->has_succeeded = why == NULL;
    snprintf(probes->why, sizeof probes->why, "%s", why == NULL ? "" : why);
}

/* Answers in the order of the questions, also if some are refused, since a connection may have
 * reads in several. */
void node_answer_local_reads(struct node *node)
{
    struct node_reads *reads = &node->reads;

    while (reads->first != reads->told) {
        struct node_question *question = at(reads, reads->first);
        if (!question->is_refused && question->needed > node->applied_index &&
            !has_waited_long(node, question))
            return;
        if (!question->is_refused && question->needed > node->applied_index) {
            question->is_refused = true;
            snprintf(reads->why, sizeof reads->why,
                     "this node has not heard of the newest writes for long: ask another one");
        }
        reads->first++;
        reads->count -= question->ops.count;
        if (question->asks_ready)
            finish_probe(node, question->is_refused ? reads->why : NULL);
        question->asks_ready = false;
        if (question->is_refused)
            node_refuse_reads(node, &question->ops, reads->why);
        else
            node_answer_reads(node, &question->ops, &reads->ended);
    }
}

static void tell(struct node *node, uint64_t index, bool is_refused)
{
    struct node_reads *reads = &node->reads;
    struct node_question *question = at(reads, reads->told++);

    question->needed = index;
    question->told_ns = node->now_ns;
    question->is_refused = is_refused;
    node_answer_local_reads(node);
}

void node_on_index(struct node *node, uint64_t index, uint64_t clock_ms)
{
    if (node->raft.role != RAFT_LEADER && clock_ms > log_clock_ms(&node->clock, node->now_ns))
        log_clock_set(&node->clock, clock_ms, node->now_ns);
    tell(node, index, false);
}

void node_on_lost_index(struct node *node)
{
    node_forward_question(node);
}

void node_on_no_index(struct node *node, const char *why)
{
    snprintf(node->reads.why, sizeof node->reads.why, "%s", why);
    tell(node, 0, true);
}

void node_reads_release(struct node *node)
{
    for (int i = 0; i < NODE_READS_MAX; i++)
        pending_list_release(&node->reads.questions[i].ops);
    pending_list_release(&node->reads.ended);
}
