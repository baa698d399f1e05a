/* The table of the keys that clients are blocked on. The test stands in for the modules that it notifies. */
#include "server/node/requests/blocking/blocked_keys.h"

#include <check.h>
#include <stdlib.h>

#include "server/node/state.h"

#define GROUPS 5000u
#define BUCKET_MAX 16

void node_leader_queue_changed(struct node *node, struct blocked_key *key)
{
    list_append(&node->leader_queue.changed, &key->in_changed);
}

void node_wake_readers(struct node *node, struct blocked_key *key)
{
    node_leader_queue_changed(node, key);
}

static const struct kv_argument stream = { (const uint8_t *)"stream", 6 };

static struct blocked_key *hold_group(struct node *node, uint32_t number)
{
    const struct kv_argument group = { (const uint8_t *)&number, sizeof number };

    return blocked_key_ref(node, BLOCKED_ON_GROUP, 0, &stream, &group);
}

static int longest_bucket(const struct blocked_keys *keys)
{
    int longest = 0;

    for (uint32_t i = 0; i < keys->capacity; i++) {
        int length = 0;
        for (const struct blocked_key *key = keys->buckets[i]; key != NULL; key = key->next)
            length++;
        longest = length > longest ? length : longest;
    }
    return longest;
}

START_TEST(many_groups_of_a_stream_cost_no_more_each)
{
    struct node *node = calloc(1, sizeof *node);
    const struct list_link *changed = &node->leader_queue.changed;

    list_init(&node->leader_queue.changed);
    for (uint32_t i = 0; i < GROUPS; i++)
        (void)hold_group(node, i);
    ck_assert_int_le(longest_bucket(&node->blocked_keys), BUCKET_MAX);
    node_key_changed(node, 0, &stream);
    ck_assert_msg(changed->next != changed && changed->next->next == changed, "one entry is told");
    for (uint32_t i = 0; i < GROUPS; i++) {
        struct blocked_key *key = hold_group(node, i);
        ck_assert_uint_eq(key->references, 2);
        blocked_key_unref(node, key);
        blocked_key_unref(node, key);
    }
    ck_assert(!node_has_blocked_keys(node) && list_is_empty(changed));
    blocked_keys_release(&node->blocked_keys);
    free(node);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("node_awaited");
    TCase *tcase = tcase_create("node_awaited");
    suite_add_tcase(suite, tcase);
    tcase_add_test(tcase, many_groups_of_a_stream_cost_no_more_each);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
