#include "spawner/trouble.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "spawner/reports.h"

static void plan_peace(struct trouble *trouble, uint64_t now_ms)
{
    trouble->step = plan_next(&trouble->plan);
    trouble->number++;
    trouble->victim = NULL;
    trouble->began_ms = now_ms;
    trouble->has_complained = false;
}

int trouble_init(struct trouble *trouble, uint32_t seed, uint64_t now_ms)
{
    trouble->fd = reports_open();
    if (trouble->fd < 0)
        return trouble->fd;
    plan_init(&trouble->plan, seed);
    plan_peace(trouble, now_ms);
    output_say(trouble->output, "troubles begin soon; --trouble=%" PRIu32 " repeats their order",
               seed);
    return 0;
}

void trouble_close(struct trouble *trouble)
{
    (void)close(trouble->fd); /* it was only read */
}

/* -- Whether all is well ----------------------------------------------------------------------- */

/* The node whose latest report is that it leads (describe() in server/node/report/service.c). */
static struct child *find_leader(const struct trouble *trouble, uint64_t *term)
{
    static const char leads[] = "leader in term ";

    for (int i = 0; i < trouble->child_count; i++) {
        struct child *child = &trouble->children[i];
        if (strncmp(child->status, leads, strlen(leads)) == 0) {
            *term = strtoull(child->status + strlen(leads), NULL, 10);
            return child;
        }
    }
    return NULL;
}

/* The first node that does not serve, or lacks entries of the leader; NULL: none. */
static const struct child *find_unwell(const struct trouble *trouble, const struct child *leader,
                                       uint64_t term)
{
    char follows[sizeof leader->status];

    (void)snprintf(follows, sizeof follows,
                   "follower of node %" PRIu32 " in term %" PRIu64 ", caught up",
                   leader ? leader->id : 0, term);
    for (int i = 0; i < trouble->child_count; i++) {
        const struct child *child = &trouble->children[i];
        bool is_well = child->state == CHILD_RUNNING && child->is_ready &&
                       (child == leader || strcmp(child->status, follows) == 0);
        if (!is_well)
            return child;
    }
    return NULL;
}

static void complain(struct trouble *trouble, const struct child *child)
{
    trouble->has_complained = true;
    output_say(trouble->output,
               "trouble %d waits until all nodes have caught up with the leader; node %" PRIu32
               ": %s",
               trouble->number, child->id, child->state == CHILD_RUNNING ? child->status : "down");
}

/* -- One trouble ------------------------------------------------------------------------------- */

static uint32_t length_ms(const struct trouble *trouble)
{
    const bool is_long = trouble->step.kind == PLAN_LONG_CUT;
    const uint64_t length = trouble->step.length + (is_long ? PLAN_LONG_LENGTH : 0);

    return (uint32_t)(length * trouble->election_ms_max / 100) + (is_long ? PLAN_LONG_MS : 0);
}

/* A process that ends comes back by itself, and is ready then. It has not crashed, so it comes back
 * soon. */
static void end_process(struct child *child, int number)
{
    child->is_ready = false;
    child->is_in_trouble = true;
    child->backoff_ms = 0;
    (void)kill(child->pid, number); /* not reaped, so its pid is valid */
}

static void strike(struct trouble *trouble, struct child *child, uint64_t now_ms)
{
    const union sigval ms = { .sival_int = (int)length_ms(trouble) };
    char what[80];

    trouble->victim = child;
    trouble->began_ms = now_ms;
    switch (trouble->step.kind) {
    case PLAN_KILL:
        (void)snprintf(what, sizeof what, "is killed");
        end_process(child, SIGKILL);
        break;
    case PLAN_STOP:
        (void)snprintf(what, sizeof what, "hands the leadership over and restarts");
        end_process(child, SIGTERM);
        break;
    case PLAN_PAUSE:
        (void)snprintf(what, sizeof what, "is paused for %d ms", ms.sival_int);
        (void)kill(child->pid, SIGSTOP);
        break;
    default:
        (void)snprintf(what, sizeof what, "is cut off from the other nodes for %d ms",
                       ms.sival_int);
        (void)sigqueue(child->pid, SIGUSR1, ms);
    }
    output_say(trouble->output, "trouble %d: node %" PRIu32 ", the leader, %s", trouble->number,
               child->id, what);
}

static bool has_length(const struct trouble *trouble)
{
    return trouble->step.kind != PLAN_KILL && trouble->step.kind != PLAN_STOP;
}

static bool is_over(const struct trouble *trouble, uint64_t now_ms)
{
    if (trouble->victim->state == CHILD_ENDED) /* it will not start: the log has said why */
        return true;
    return has_length(trouble) ? now_ms - trouble->began_ms >= length_ms(trouble)
                               : trouble->victim->is_ready;
}

static void end(struct trouble *trouble, uint64_t now_ms)
{
    const struct child *child = trouble->victim;
    uint64_t lasted_ms = now_ms - trouble->began_ms;

    if (trouble->step.kind == PLAN_PAUSE && child->state == CHILD_RUNNING)
        (void)kill(child->pid, SIGCONT);
    output_say(trouble->output, "trouble %d is over after %" PRIu64 ".%03" PRIu64 " s",
               trouble->number, lasted_ms / 1000, lasted_ms % 1000);
    plan_peace(trouble, now_ms);
}

/* -- Time -------------------------------------------------------------------------------------- */

static void try_to_begin(struct trouble *trouble, uint64_t now_ms)
{
    uint64_t term = 0, waited_ms = now_ms - trouble->began_ms;
    struct child *leader = find_leader(trouble, &term);
    const struct child *unwell = find_unwell(trouble, leader, term);

    if (!unwell)
        strike(trouble, leader, now_ms);
    else if (!trouble->has_complained && waited_ms >= TROUBLE_PATIENCE_MS)
        complain(trouble, unwell);
}

void trouble_turn(struct trouble *trouble, uint64_t now_ms)
{
    reports_read(trouble->fd, trouble->children, trouble->child_count);
    if (trouble->victim && is_over(trouble, now_ms))
        end(trouble, now_ms);
    else if (!trouble->victim && now_ms - trouble->began_ms >= trouble->step.peace_ms)
        try_to_begin(trouble, now_ms);
}

uint64_t trouble_deadline_ms(const struct trouble *trouble, uint64_t now_ms)
{
    uint64_t due_ms = trouble->began_ms + trouble->step.peace_ms;

    if (trouble->victim)
        return has_length(trouble) ? trouble->began_ms + length_ms(trouble) : UINT64_MAX;
    if (now_ms < due_ms)
        return due_ms;
    /* Now only a report can make it begin. */
    return trouble->has_complained ? UINT64_MAX : trouble->began_ms + TROUBLE_PATIENCE_MS;
}
