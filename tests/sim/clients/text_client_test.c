/* Clients of the simulator, of a server that parses as the product does, and answers as it is told: each
 * rule of S24 and L2 is seen broken, and honest answers break none. */
#include "tests/sim/clients/text_client.h"

#include <check.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/text/text.h"
#include "tests/sim/clients/text_reply.h"
#include "tests/unit/forked.h"

#define SECOND UINT64_C(1000000000)
#define PORT 9000
#define HONEST NULL
#define NOBODYS_VALUE "VALUE 20\r\nabcdefghijklmnopqrst\r\n"

struct oracle {
    int types[OP_DELETE + 1]; /* of requests */
    uint64_t returned;
};

static struct world {
    struct timeline *timeline;
    struct links links;
    struct trace *trace;
    struct net *net;
    const char *answer; /* to each operation, or HONEST */
    uint8_t in[65536];
    size_t in_size;
    struct text_clients *clients;
    struct sessions *sessions;
    struct oracle oracle;
} world;

void oracle_invoked(struct oracle *this, const struct op *op)
{
    this->types[op->type]++;
}

void oracle_told_unknown(const struct oracle *oracle, int node, bool is_text, uint64_t op_number)
{
    (void)oracle, (void)node, (void)is_text, (void)op_number;
}

void oracle_returned(struct oracle *this, uint64_t number, const struct outcome *outcome)
{
    (void)number, (void)outcome;
    this->returned++;
}

static void say(struct net_end *end, const char *words)
{
    struct iovec part = { (void *)(uintptr_t)words, strlen(words) };
    ck_assert_int_eq(net_sendv(end, &part, 1), (ptrdiff_t)part.iov_len);
}

static const char *answer_to(const struct request *request)
{
    if (request->type == REQUEST_STATUS)
        return "STAT role leader\r\nEND\r\n";
    if (request->type == REQUEST_VERSION)
        return "VERSION 1.0\r\n";
    if (request->type == REQUEST_SNAPSHOT || request->type == REQUEST_SNAPSHOT_SAVE)
        return "OK 5\r\n";
    if (world.answer != HONEST)
        return world.answer;
    if (request->noreply)
        return "";
    return request->op.opcode == KV_OP_SET ? "OK 5\r\n" : "ERR_NOT_FOUND\r\n";
}

static void on_bytes(void *owner, struct net_end *end)
{
    struct text_parsed parsed = { .status = TEXT_REQUEST };
    ptrdiff_t count = net_recv(end, world.in + world.in_size, sizeof world.in - world.in_size);
    (void)owner;
    for (world.in_size += count > 0 ? (size_t)count : 0; parsed.status != TEXT_NEED_MORE;) {
        text_parse(world.in, world.in_size, 2000, &parsed);
        world.in_size -= parsed.used;
        memmove(world.in, world.in + parsed.used, world.in_size);
        if (parsed.status == TEXT_REQUEST) {
            say(end, answer_to(&parsed.request));
        } else if (parsed.status == TEXT_QUIT) {
            net_close(end);
            return;
        } else if (parsed.status != TEXT_NEED_MORE) { /* garbage */
            say(end, world.answer);
        }
    }
}

static void on_client(void *owner, struct net_end *listener)
{
    (void)owner;
    struct net_end *end = net_accept(listener, on_bytes, NULL);
    if (end != NULL)
        on_bytes(NULL, end);
}

static void run(const struct workload *workload, const char *answer)
{
    const uint16_t ports[] = { PORT };
    int code;
    world.answer = answer;
    world.timeline = timeline_new(1);
    links_init(&world.links);
    world.trace = trace_new(world.timeline, false);
    world.net = net_new(world.timeline, &world.links, world.trace, 1);
    ck_assert_ptr_nonnull(net_listen(world.net, 0, PORT, 4, on_client, NULL, &code));
    world.clients = text_clients_new(workload, world.net, world.timeline, world.trace, 1, ports, 1);
    struct transport transport = text_clients_transport(world.clients);
    world.sessions =
        sessions_new(workload, 1, world.timeline, &world.oracle, world.trace, 1, &transport);
    text_clients_set_sessions(world.clients, world.sessions);
    sessions_expect_answers(world.sessions, 1);
    sessions_start(world.sessions);
    while (timeline_step(world.timeline, 10 * SECOND)) {
    }
}

static const struct workload usual = { .clients = 1,
                                       .keys = 5,
                                       .value_bytes_max = 1000,
                                       .pipeline_max = 4,
                                       .think_ns_max = SECOND / 50,
                                       .timeout_ns = SECOND };

START_TEST(honest_answers_break_no_rule)
{
    struct workload workload = usual;
    workload.get = workload.getm = workload.set = workload.cas = workload.del = 1;
    workload.noreply = 100;
    run(&workload, HONEST);
    for (int type = 0; type <= OP_DELETE; type++)
        ck_assert_int_gt(world.oracle.types[type], 50);
    ck_assert_uint_gt(world.oracle.returned, 500);
    sessions_free(world.sessions);
    text_clients_free(world.clients);
    net_free(world.net);
    trace_free(world.trace);
    timeline_free(world.timeline);
}
END_TEST

static const struct {
    const char *answer;
    uint32_t get, noreply, garbage; /* otherwise sets */
} lies[] = {
    { "OK 5\r\nOK 6\r\n", 0, 0, 0 },         /* more answers than requests */
    { "OK 5\r\nOK", 0, 0, 0 },               /* more than an answer */
    { "OK 5\r\n", 0, 1000, 0 },              /* an answer that was not wanted */
    { "OK 5\r\n", 0, 0, 1000 },              /* garbage has no such answer */
    { "OK 5\r\n", 1, 0, 0 },                 /* nor has a read */
    { "ERR_CMD_ERR what\r\n", 0, 0, 0 },     /* it was well-formed */
    { "ERR_REDIRECT n0 9077\r\n", 0, 0, 0 }, /* nobody listens there */
    { NOBODYS_VALUE, 1, 0, 0 },              /* nobody has written it */
    { "", 0, 0, 0 },                         /* silence: L2 */
};

START_TEST(a_lie_is_caught)
{
    struct workload workload = usual;
    workload.get = lies[_i].get;
    workload.set = !lies[_i].get;
    workload.noreply = lies[_i].noreply;
    workload.garbage = lies[_i].garbage;
    run(&workload, lies[_i].answer); /* does not return */
}
END_TEST

/* Of the first request, which has one; and of one that was never made. */
START_TEST(an_outcome_too_many_is_caught)
{
    struct workload workload = usual;
    workload.set = 1;
    run(&workload, HONEST);
    sessions_on_outcome(world.sessions, _i == 0 ? 1 : 1000000,
                        &(struct outcome){ .type = OUTCOME_STORED, .version = 5 }, -1);
}
END_TEST

static const struct {
    const char *bytes;
    enum text_reply_kind kind;
    size_t used;
} replies[] = {
    { "", TEXT_REPLY_PARTIAL, 0 },
    { "OK 1", TEXT_REPLY_PARTIAL, 0 },
    { "OK 1\r", TEXT_REPLY_PARTIAL, 0 },
    { "OK 18446744073709551615\r\nOK", TEXT_REPLY_OK, 25 },
    { "OK 18446744073709551616\r\n", TEXT_REPLY_BROKEN, 0 },
    { "OK 0\r\n", TEXT_REPLY_BROKEN, 0 },
    { "OK 01\r\n", TEXT_REPLY_BROKEN, 0 },
    { "OK\r\n", TEXT_REPLY_DONE, 4 },
    { "OK +1\r\n", TEXT_REPLY_BROKEN, 0 },
    { "OK 1 \r\n", TEXT_REPLY_BROKEN, 0 },
    { "OK  1\r\n", TEXT_REPLY_BROKEN, 0 },
    { "OK 1\n", TEXT_REPLY_BROKEN, 0 },
    { "ok 1\r\n", TEXT_REPLY_BROKEN, 0 },
    { "\r\n", TEXT_REPLY_BROKEN, 0 },
    { "DELETED\r\n", TEXT_REPLY_DELETED, 9 },
    { "DELETED 1\r\n", TEXT_REPLY_BROKEN, 0 },
    { "VALUE 3\r\nab", TEXT_REPLY_PARTIAL, 0 },
    { "VALUE 3\r\nabc\r", TEXT_REPLY_PARTIAL, 0 },
    { "VALUE 3\r\n\r\nc\r\nOK", TEXT_REPLY_VALUE, 14 },
    { "VALUE 3\r\nabcd\r\n", TEXT_REPLY_BROKEN, 0 },
    { "VALUE 0\r\n\r\n", TEXT_REPLY_VALUE, 11 },
    { "VALUE 7 0 3\r\nabc\r\n", TEXT_REPLY_META, 18 },
    { "VALUE 7 3\r\nabc\r\n", TEXT_REPLY_BROKEN, 0 },
    { "VALUE 0 0 3\r\nabc\r\n", TEXT_REPLY_BROKEN, 0 },
    { "VALUE 18446744073709551615\r\nab", TEXT_REPLY_PARTIAL, 0 },
    { "STAT a b c\r\n", TEXT_REPLY_STAT, 12 },
    { "STAT a\r\n", TEXT_REPLY_BROKEN, 0 },
    { "END\r\n", TEXT_REPLY_END, 5 },
    { "VERSION 1.0\r\n", TEXT_REPLY_PRODUCT, 13 },
    { "ERR_REDIRECT n2 9002\r\n", TEXT_REPLY_REDIRECT, 22 },
    { "ERR_REDIRECT 2 9002\r\n", TEXT_REPLY_BROKEN, 0 },
    { "ERR_REDIRECT n2\r\n", TEXT_REPLY_BROKEN, 0 },
    { "ERR_NOT_FOUND\r\n", TEXT_REPLY_NOT_FOUND, 15 },
    { "ERR_NOT_FOUND no such key\r\n", TEXT_REPLY_NOT_FOUND, 27 },
    { "ERR_NOT_FOUNDER\r\n", TEXT_REPLY_BROKEN, 0 },
    { "ERR_VERSION 5\r\n", TEXT_REPLY_VERSION_DIFFERS, 15 },
    { "ERR_VERSION\r\n", TEXT_REPLY_BROKEN, 0 },
    { "ERR_BUSY try again\r\n", TEXT_REPLY_BUSY, 20 },
    { "ERR_BUSY\r\n", TEXT_REPLY_BROKEN, 0 },
    { "ERR_BUSY a\tb\r\n", TEXT_REPLY_BROKEN, 0 },
    { "ERR_WHATEVER it was\r\n", TEXT_REPLY_BROKEN, 0 },
};

START_TEST(replies_by_the_letter)
{
    const char *bytes = replies[_i].bytes;
    struct text_reply reply;
    text_reply_parse((const uint8_t *)bytes, strlen(bytes), &reply);
    ck_assert_msg(reply.kind == replies[_i].kind, "'%s': %s", bytes, text_reply_name(reply.kind));
    ck_assert_msg(replies[_i].used == 0 || reply.used == replies[_i].used, "'%s': %zu", bytes,
                  reply.used);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("text_client");
    TCase *tests = tcase_create("text_client");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, replies_by_the_letter, 0, (int)(sizeof replies / sizeof *replies));
    tcase_add_test(tests, honest_answers_break_no_rule);
    tcase_add_loop_test_raise_signal(tests, a_lie_is_caught, SIGABRT, 0,
                                     (int)(sizeof lies / sizeof *lies));
    tcase_add_loop_test_raise_signal(tests, an_outcome_too_many_is_caught, SIGABRT, 0, 2);
    suite_add_tcase(suite, tests);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
