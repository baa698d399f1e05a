/* Long work keeps a node from reading its sockets and from hearing of its disk. That time says
 * nothing about other nodes or the disk, so RAFT_PAUSED moves on whatever counts how long they take.
 * Promises and leases stay as they are: they bind by the clock, whatever a node does meanwhile. */
#include <assert.h>
#include <stddef.h>

#include "raft/core.h"
#include "raft/disks.h"

/* `ms` is a time before the pause; 0: none. */
static void move_on(const struct raft *raft, uint64_t *ms, uint64_t pause_ms)
{
    if (*ms != 0)
        *ms += pause_ms;
    assert(*ms <= raft->now_ms);
}

static void move_writes_on(struct raft *raft, uint64_t pause_ms)
{
    for (int i = 0; i < raft->write_count; i++)
        move_on(raft, &raft->writes[i].since_ms, pause_ms);
}

/* For campaigners too: their votes may have arrived. */
void follower_on_paused(struct raft *raft, const struct raft_event *event,
                        struct raft_effects *effects)
{
    (void)effects;
    move_writes_on(raft, event->pause_ms);
    move_on(raft, &raft->leader_heard_ms, event->pause_ms);
    move_on(raft, &raft->campaign_ms, event->pause_ms);
    move_on(raft, &raft->lost_ms, event->pause_ms);
    raft->deadline_ms += event->pause_ms;
}

/* The next heartbeat stays due: it may have a lease to renew. */
void leader_on_paused(struct raft *raft, const struct raft_event *event,
                      struct raft_effects *effects)
{
    (void)effects;
    move_writes_on(raft, event->pause_ms);
    for (int i = 0; i < raft->peer_count; i++) {
        move_on(raft, &raft->peers[i].heard_ms, event->pause_ms);
        raft_disks_forget_sent(&raft->peers[i]);
    }
    raft->quorum_check_ms += event->pause_ms;
    raft->transfer_deadline_ms += event->pause_ms;
    raft_leader_set_deadline(raft);
}

/* A busy follower lives and follows, though it answers nothing. Its acknowledgement will be late,
 * which is not the fault of its disk. */
void leader_on_heard(struct raft *raft, const struct raft_event *event,
                     struct raft_effects *effects)
{
    struct raft_peer *peer = raft_peer(raft, event->heard.from);

    (void)effects;
    if (peer == NULL || event->heard.term != raft->term)
        return;
    peer->heard_ms = raft->now_ms;
    raft_disks_forget_sent(peer);
}

/* Round 0 is older than all others, so the follower confirms and promises nothing new. Entries in
 * flight may not have been queued yet, so it continues from what is acknowledged. */
struct raft_message raft_busy_heartbeat(const struct raft *raft, const struct raft_peer *peer)
{
    uint64_t prev = peer->probing ? peer->next - 1 : peer->match;

    assert(raft->role == RAFT_LEADER);
    if (prev < raft->snapshot.index)
        prev = raft->snapshot.index;
    return (struct raft_message){
        .type = RAFT_APPEND,
        .from = raft->id,
        .to = peer->id,
        .term = raft->term,
        .append = { .prev = { raft_term_at(raft, prev), prev },
                    .commit_index = raft->commit_index,
                    .round = 0 },
    };
}
