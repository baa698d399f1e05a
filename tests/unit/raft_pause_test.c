/* Long work: what a pause moves on, and the heartbeats of a busy leader. Node 1 of three. */
#include <check.h>

#include "tests/unit/raft_bench.h"

#define PAUSE_MS 5000

static const uint64_t nothing[] = { 0 };

static struct bench *new_node(void)
{
    struct bench *bench = bench_new(3, nothing);

    bench->node.config.leases = true;
    bench_restart(bench, 0, RAFT_NODE_NONE);
    return bench;
}

static void acknowledge(struct bench *bench, uint32_t from)
{
    struct raft_message reply = bench_ack(from, bench->raft->term, bench->raft->last_index);

    reply.append_reply.round = bench->raft->round;
    reply.append_reply.promised_ms = BENCH_ELECTION_MS_MIN;
    bench_message(bench, reply);
}

/* With a lease. Node 2 has entry 1, and entry 2 is on its way there and to our disk. Node 3 is silent. */
static struct bench *new_leader(void)
{
    struct bench *bench = new_node();

    bench_lead(bench);
    bench_persisted(bench);
    while (raft_append_due(bench->raft, 2))
        bench_send(bench, 2, 1);
    acknowledge(bench, 2);
    bench_propose(bench);
    bench_send(bench, 2, 1);
    ck_assert(raft_has_lease(bench->raft, bench->now_ms));
    return bench;
}

static void work(struct bench *bench)
{
    bench->now_ms += PAUSE_MS;
    bench_event(bench, (struct raft_event){ .type = RAFT_PAUSED, .pause_ms = PAUSE_MS });
}

static void wait_for(struct bench *bench, uint64_t ms)
{
    bench->now_ms += ms;
    bench_event(bench, (struct raft_event){ .type = RAFT_TIMEOUT });
}

START_TEST(a_leader_keeps_its_patience_and_loses_its_lease)
{
    struct bench *bench = new_leader();

    work(bench);
    ck_assert(!raft_has_lease(bench->raft, bench->now_ms));
    wait_for(bench, 0);
    ck_assert(raft_append_due(bench->raft, 2));
    wait_for(bench, BENCH_ELECTION_MS_MAX - 1);
    ck_assert_int_eq(bench->raft->role, RAFT_LEADER);
    wait_for(bench, 1);
    ck_assert_int_eq(bench->raft->role, RAFT_FOLLOWER);
    bench_free(bench);
}
END_TEST

START_TEST(no_disk_is_taken_for_slow)
{
    struct bench *bench = new_leader();

    work(bench);
    bench_persisted(bench);
    acknowledge(bench, 2);
    ck_assert_uint_eq(raft_slowest_disk_ms(bench->raft), 0);
    bench_free(bench);
}
END_TEST

START_TEST(a_follower_keeps_its_patience_and_its_promise_ends)
{
    struct bench *bench = new_node();
    struct raft_message append = bench_append(2, 1, (struct raft_pos){ 0 }, nothing, 0);

    append.append.round = 1;
    append.append.wants_promise = true;
    bench_message(bench, append);
    bench_persisted(bench);
    const uint64_t left_ms = bench->raft->deadline_ms - bench->now_ms;
    work(bench);
    ck_assert_uint_eq(bench->raft->deadline_ms, bench->now_ms + left_ms);
    bench_message(bench, bench_pre_vote(3, 2, (struct raft_pos){ 0 }));
    ck_assert(!bench_only_message(bench)->vote_reply.granted);
    bench_lost(bench, 2);
    bench_message(bench, bench_pre_vote(3, 2, (struct raft_pos){ 0 }));
    ck_assert(bench_only_message(bench)->vote_reply.granted);
    bench_free(bench);
}
END_TEST

/* _i: by how many terms its mark is old. */
START_TEST(a_busy_follower_of_this_term_counts)
{
    struct bench *bench = new_leader();

    bench_persisted(bench);
    for (uint64_t ms = 0; ms < PAUSE_MS; ms += BENCH_HEARTBEAT_MS) {
        bench_heard(bench, 2, bench->raft->term - (uint64_t)_i);
        wait_for(bench, BENCH_HEARTBEAT_MS);
        if (bench->raft->role != RAFT_LEADER)
            break;
    }
    ck_assert_int_eq(bench->raft->role, _i == 0 ? RAFT_LEADER : RAFT_FOLLOWER);
    ck_assert_uint_eq(bench->raft->commit_index, 1);
    acknowledge(bench, 2);
    ck_assert_uint_eq(raft_slowest_disk_ms(bench->raft), 0);
    bench_free(bench);
}
END_TEST

START_TEST(a_busy_heartbeat_tells_the_commit_and_nothing_else)
{
    struct bench *bench = new_leader();
    const struct raft_message heartbeat =
        raft_busy_heartbeat(bench->raft, raft_find_peer(bench->raft, 2));

    ck_assert_uint_eq(heartbeat.append.prev.index, 1);
    ck_assert_uint_eq(heartbeat.append.prev.term, bench->raft->term);
    ck_assert_uint_eq(heartbeat.append.commit_index, 1);
    ck_assert_uint_eq(heartbeat.append.entry_count, 0);
    ck_assert_uint_eq(heartbeat.append.round, 0);
    ck_assert(!heartbeat.append.wants_promise);
    bench_free(bench);
}
END_TEST

START_TEST(a_busy_heartbeat_does_not_begin_before_the_log)
{
    struct bench *bench = new_leader();

    bench_persisted(bench);
    acknowledge(bench, 3);
    bench_compact(bench, 2);
    const struct raft_message heartbeat =
        raft_busy_heartbeat(bench->raft, raft_find_peer(bench->raft, 2));
    ck_assert_uint_eq(heartbeat.append.prev.index, 2);
    ck_assert_uint_eq(heartbeat.append.prev.term, bench->raft->term);
    bench_free(bench);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("raft_pause");
    TCase *tests = tcase_create("pause");

    tcase_add_test(tests, a_leader_keeps_its_patience_and_loses_its_lease);
    tcase_add_test(tests, no_disk_is_taken_for_slow);
    tcase_add_test(tests, a_follower_keeps_its_patience_and_its_promise_ends);
    tcase_add_loop_test(tests, a_busy_follower_of_this_term_counts, 0, 2);
    tcase_add_test(tests, a_busy_heartbeat_tells_the_commit_and_nothing_else);
    tcase_add_test(tests, a_busy_heartbeat_does_not_begin_before_the_log);
    suite_add_tcase(suite, tests);

    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed;
}
