/* Links between nodes that have a cluster key, or have none: who is linked, and how. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/os/os_linux.h"
#include "tests/unit/peer_hosts.h"

static struct os *os;
static struct tls_context *keys[2]; /* of two clusters */

static struct tls_context *make_keys(char digit)
{
    char file[] = "/tmp/raftkv-keys-XXXXXX", text[TLS_KEY_BYTES_MIN];
    struct error error;
    int fd = mkstemp(file);

    memset(text, digit, sizeof text);
    ck_assert_int_eq(write(fd, text, sizeof text), sizeof text);
    close(fd);
    struct tls_context *made = tls_cluster_new(os, file, &error);
    ck_assert_msg(made != NULL, "%s", error.text);
    unlink(file);
    return made;
}

enum mode { PLAIN, ALLOWS, REQUIRES, HAS_ANOTHER };

static struct host *start_mode(uint32_t id, enum mode mode)
{
    cluster.options.tls = mode == PLAIN ? NULL : keys[mode == HAS_ANOTHER];
    cluster.options.requires_tls = mode >= REQUIRES;
    return start_host(id);
}

static const struct {
    const char *name;
    enum mode modes[2];
    enum { REFUSED, OPEN, ENCRYPTED } link;
    const char *note; /* of both, if it is refused */
} rows[] = {
    { "two with the key", { REQUIRES, REQUIRES }, ENCRYPTED, NULL },
    { "both would do without", { ALLOWS, ALLOWS }, ENCRYPTED, NULL },
    { "the one that dials would do without", { ALLOWS, REQUIRES }, ENCRYPTED, NULL },
    { "the one that dials wants it", { REQUIRES, ALLOWS }, ENCRYPTED, NULL },
    { "the one that is dialled has none", { ALLOWS, PLAIN }, OPEN, NULL },
    { "the one that dials has none", { PLAIN, ALLOWS }, OPEN, NULL },
    { "none, and it is wanted", { PLAIN, REQUIRES }, REFUSED, "node 1 has no cluster key" },
    { "wanted, and there is none", { REQUIRES, PLAIN }, REFUSED, "node 2 has no cluster key" },
    { "another key", { HAS_ANOTHER, REQUIRES }, REFUSED, "it has another cluster key" },
    { "another key, where none would do", { HAS_ANOTHER, ALLOWS }, REFUSED, "another cluster key" },
};

START_TEST(nodes_link_as_both_want_it)
{
    set_cluster(2);
    struct host *two = start_mode(2, rows[_i].modes[1]), *one = start_mode(1, rows[_i].modes[0]);

    if (rows[_i].link == REFUSED) {
        RUN_UNTIL(has_note(one, rows[_i].note) && has_note(two, rows[_i].note));
        ck_assert_msg(!peers_is_up(one->peers, 2), "%s", rows[_i].name);
        ck_assert_int_eq(one->messages + two->messages, 0);
        RUN_UNTIL(peers_lacks_key(one->peers, 2));
        put_forward(two, PEERS_LATE_MS + 100); /* then it dials too */
        RUN_UNTIL(peers_lacks_key(two->peers, 1));
        return;
    }
    RUN_UNTIL(one->is_up[2] && two->is_up[1]);
    ck_assert_int_eq(one->note_count + two->note_count, 0);
    ck_assert(!peers_lacks_key(one->peers, 2) && !peers_lacks_key(two->peers, 1));
    for (int i = 0; i < 2; i++)
        ck_assert_msg(peers_is_encrypted(cluster.hosts[i].peers, 2 - (uint32_t)i) ==
                          (rows[_i].link == ENCRYPTED),
                      "%s", rows[_i].name);
}
END_TEST

/* Larger than what a socket takes at once, with small messages between. */
START_TEST(entries_and_messages_arrive_whole)
{
    struct stream stream = { 0 };

    set_cluster(2);
    struct host *two = start_mode(2, REQUIRES), *one = start_mode(1, REQUIRES);
    RUN_UNTIL(one->is_up[2] && two->is_up[1]);
    for (int i = 0; i < 12; i++)
        RUN_UNTIL(send_append(one, 2, &stream, 1 + (uint32_t)i % 3, i % 2 == 0 ? 200 : 1u << 20));
    RUN_UNTIL(two->entry_count == stream.count);
    ck_assert_uint_eq(two->entry_bytes, stream.bytes);
    ck_assert_uint_eq(two->entry_sum, stream.sum);
    ck_assert_int_eq(one->downs + two->downs, 0);
}
END_TEST

/* Both dial at once, and agree on which connection stays. */
START_TEST(both_may_dial_at_once)
{
    set_cluster(2);
    struct host *two = start_mode(2, REQUIRES);
    put_forward(two, PEERS_LATE_MS + 100); /* it would wait to be dialled */
    struct host *one = start_mode(1, REQUIRES);
    RUN_UNTIL(one->is_up[2] && two->is_up[1]);
    turn_some(50);
    ck_assert(one->is_up[2] && two->is_up[1]);
    ck_assert_int_eq(stranger_count(one) + stranger_count(two), 0);
}
END_TEST

/* Who has no key may say what it likes before TLS: nothing of it counts. */
START_TEST(a_stranger_gets_nothing_but_a_hello)
{
    set_cluster(2);
    struct host *two = start_mode(2, REQUIRES);
    struct raw raw = raw_dial(two);
    struct frame_hello hello = good_hello(1001, 5);

    hello.features |= PEER_FEATURE_TLS;
    raw_hello(&raw, 1, 2, hello);
    if (_i == 0)
        raw_message(&raw, &a_vote);
    else
        raw_hello(&raw, 1, 2, hello);
    RUN_UNTIL(has_note(two, "it does not speak TLS"));
    RUN_UNTIL(raw_ended(&raw));
    ck_assert_int_eq(raw_frame(&raw).type, FRAME_HELLO);
    ck_assert_int_eq(two->ups + two->messages, 0);
    close(raw.fd);
}
END_TEST

/* Links without TLS are made anew when both nodes have the key, and stay when it is required then. */
START_TEST(it_can_be_required_while_all_goes_on)
{
    set_cluster(2);
    struct host *two = start_mode(2, PLAIN), *one = start_mode(1, PLAIN);
    RUN_UNTIL(one->is_up[2] && two->is_up[1]);
    peers_set_tls(one->peers, keys[0], false);
    RUN_UNTIL(one->downs == 1);
    RUN_UNTIL(one->is_up[2] && two->is_up[1]);
    ck_assert(!peers_is_encrypted(two->peers, 1));
    peers_set_tls(two->peers, keys[0], false);
    RUN_UNTIL(one->downs == 2);
    RUN_UNTIL(one->is_up[2] && two->is_up[1] && peers_is_encrypted(two->peers, 1));
    peers_set_tls(one->peers, keys[0], true);
    peers_set_tls(two->peers, keys[0], true);
    turn_some(10);
    ck_assert_int_eq(one->downs, 2);
}
END_TEST

static void set_up(void)
{
    os = os_linux_new();
    keys[0] = make_keys('a');
    keys[1] = make_keys('b');
}

static void tear_down(void)
{
    stop_all();
    tls_context_free(keys[0]);
    tls_context_free(keys[1]);
    os_linux_free(os);
}

int main(void)
{
    Suite *suite = suite_create("peer_tls");
    TCase *tcase = tcase_create("peer_tls");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, nodes_link_as_both_want_it, 0, COUNT(rows));
    tcase_add_test(tcase, entries_and_messages_arrive_whole);
    tcase_add_test(tcase, both_may_dial_at_once);
    tcase_add_loop_test(tcase, a_stranger_gets_nothing_but_a_hello, 0, 2);
    tcase_add_test(tcase, it_can_be_required_while_all_goes_on);
    suite_add_tcase(suite, tcase);

    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
