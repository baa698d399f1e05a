/* What a node makes of the log for the requests that it has forwarded. The test is the leader: it
 * says which of them come into the log. */
#include "server/node/requests/forward/in_doubt.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/connection.h"
#include "server/client/forward_codec.h"
#include "server/node/snapshots.h"
#include "server/node/state.h"

#define TERM 3
#define IDENTITY 77

static struct node *node;
static struct forward_queue *queue;

static void begin_node(void)
{
    node = calloc(1, sizeof *node);
    ck_assert_ptr_nonnull(node);
    node->clients = calloc(1, sizeof *node->clients);
    ck_assert_ptr_nonnull(node->clients);
    node->kv = kv_new(&node_store_allocator, (const uint8_t *)"sixteen byte key");
    kv_begin(node->kv, 1);
}

static void end_node(void)
{
    node_forward_release(node);
    kv_free(node->kv);
    free(node->clients);
    free(node);
}

static void open_queue(int number)
{
    queue = &node->forward.queues[number];
    *queue = (struct forward_queue){ .is_open = true, .term = TERM, .identity = IDENTITY };
}

static struct kv_op call_of(enum kv_opcode opcode, const char *key, uint32_t value_size)
{
    static const uint8_t value[1 << 20];
    struct kv_op op = { .opcode = opcode, .value_max = value_size };

    kv_op_add(&op, (const uint8_t *)key, (uint32_t)strlen(key));
    if (value_size > 0)
        kv_op_add(&op, value, value_size);
    return op;
}

static void forward(enum request_type type, const struct kv_op *op)
{
    const struct request request = { .type = type, .op = *op };

    ck_assert_int_eq(node_forward_request(node, NULL, &request), CLIENT_PENDING);
}

/* The log has this call for the request of that number. Returns whether the lane takes it. */
static bool commit(uint64_t number, const struct kv_op *op)
{
    struct kv_record command = kv_record_of(op), decoded;

    command.has_identity = true;
    command.client = IDENTITY;
    command.sequence = number;
    uint8_t *bytes = malloc(kv_record_size(&command));
    ck_assert_ptr_nonnull(bytes);
    ck_assert_uint_gt(kv_record_decode(bytes, kv_record_encode(&command, bytes), &decoded), 0);
    const bool is_taken = node_apply_forwarded(node, (struct raft_pos){ TERM, 9 }, 0, &decoded);
    free(bytes);
    return is_taken;
}

static enum node_outcome outcome_of(uint64_t number)
{
    return forward_queue_at(queue, number)->outcome;
}

/* As a leader of release 0.2.0 logs it for a script that has written nothing. */
START_TEST(an_entry_that_only_moves_the_clock_is_no_answer)
{
    const struct kv_op nothing = call_of(KV_OP_LITERAL, "", 0);
    const struct kv_op read = call_of(KV_OP_GET, "key", 0);
    uint8_t bytes[128];
    const struct kv_op program = {
        .opcode = KV_OP_MULTI,
        .count = 1,
        .arguments = bytes,
        .arguments_size = kv_argument_size(kv_op_size(&nothing)),
    };

    kv_op_encode_argument(&nothing, bytes);
    open_queue(_i == 0 ? QUEUE_SCRIPTS : QUEUE_REQUESTS);
    forward(_i == 0 ? REQUEST_SCRIPT : REQUEST_OP, &read);
    ck_assert(!commit(0, &program));
    ck_assert_int_eq(outcome_of(0), FORWARDED_OPEN);
}
END_TEST

/* A read, and two writes behind it. The second time, a snapshot has brought the first write. */
START_TEST(a_read_from_before_a_snapshot_is_not_answered_after_it)
{
    const struct kv_op read = call_of(KV_OP_GET, "key", 0);
    const struct kv_op write = call_of(KV_OP_SET, "key", 1);

    open_queue(QUEUE_REQUESTS);
    forward(REQUEST_OP, &read);
    forward(REQUEST_OP, &write);
    if (_i == 0) {
        ck_assert(commit(1, &write));
    } else {
        kv_op_apply(node->kv, &write, NULL);
        node_forward_on_snapshot(node);
    }
    forward(REQUEST_OP, &read);
    forward(REQUEST_OP, &write);
    ck_assert(commit(3, &write));
    ck_assert_int_eq(outcome_of(0), _i == 0 ? FORWARDED_REPLIED : FORWARDED_REFUSED);
    ck_assert_int_eq(outcome_of(1), _i == 0 ? FORWARDED_REPLIED : FORWARDED_IN_SNAPSHOT);
    ck_assert_int_eq(outcome_of(2), FORWARDED_REPLIED);
    ck_assert_int_eq(outcome_of(3), FORWARDED_REPLIED);
}
END_TEST

START_TEST(long_answers_do_not_cost_a_plain_write_its_own)
{
    const uint32_t count = 8, size = QUEUE_KEPT_BYTES_MAX / count - FORWARD_CODEC_ELEMENT_SIZE;
    const struct kv_op fill = call_of(KV_OP_SET, "long", size);
    const struct kv_op read = call_of(KV_OP_GET, "long", 0);
    const struct kv_op write = call_of(KV_OP_SET, "key", 1);

    kv_op_apply(node->kv, &fill, NULL);
    open_queue(QUEUE_REQUESTS);
    for (uint32_t i = 0; i <= count; i++)
        forward(REQUEST_OP, &read);
    forward(REQUEST_OP, &write);
    ck_assert(commit(count + 1, &write));
    ck_assert_int_eq(outcome_of(count - 1), FORWARDED_REPLIED);
    ck_assert_int_eq(outcome_of(count), FORWARDED_REFUSED);
    ck_assert_int_eq(outcome_of(count + 1), FORWARDED_REPLIED);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("node_in_doubt");
    TCase *tcase = tcase_create("node_in_doubt");
    suite_add_tcase(suite, tcase);
    tcase_add_checked_fixture(tcase, begin_node, end_node);
    tcase_add_loop_test(tcase, an_entry_that_only_moves_the_clock_is_no_answer, 0, 2);
    tcase_add_loop_test(tcase, a_read_from_before_a_snapshot_is_not_answered_after_it, 0, 2);
    tcase_add_test(tcase, long_answers_do_not_cost_a_plain_write_its_own);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
