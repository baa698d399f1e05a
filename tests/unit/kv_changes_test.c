/* The window of the last changes: what readers find after an id, and what they are told when the oldest have gone. */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "kv/store/change_feed.h"
#include "tests/unit/kv_counting_allocator.h"

#define BYTES_MAX (256u << 10)
#define ENTRIES 15000u
#define MOST 3u /* changes of an entry */

static void add(struct change_feed *changes, uint64_t entry, uint32_t key_size)
{
    static const uint8_t key[UINT16_MAX];
    const struct kv_event event = { '$', "set", 5, entry + 7, { key, key_size } };

    change_feed_add(changes, entry, &event, BYTES_MAX);
}

/* Every tenth entry changes nothing; the others change some keys of different sizes. */
static uint32_t changes_of(uint64_t entry)
{
    return entry % 10 == 0 ? 0 : 1 + (uint32_t)(entry % MOST);
}

static uint32_t key_size_of(uint64_t entry)
{
    return entry % 4000 == 1 ? UINT16_MAX : (uint32_t)(entry % 41);
}

static void fill(struct change_feed *changes, struct counting *counting)
{
    const struct kv_allocator allocator = counting_allocator(counting);

    change_feed_init(changes, &allocator);
    for (uint64_t entry = 1; entry <= ENTRIES; entry++)
        for (uint32_t i = 0; i < changes_of(entry); i++)
            add(changes, entry, key_size_of(entry));
}

static void release(struct change_feed *changes, const struct counting *counting)
{
    while (change_feed_release(changes, 3) == 0)
        ;
    ck_assert_uint_eq(counting->blocks, 0);
}

/* Whether the walk has the changes after this one, none left out and none twice. */
static void check_rest(struct change_feed_cursor *walk, struct kv_change_id after, uint32_t most)
{
    struct change change;

    for (uint32_t count = 0; count < most; count++) {
        after.place++;
        while (after.entry <= ENTRIES && after.place >= changes_of(after.entry))
            after = (struct kv_change_id){ after.entry + 1, 0 };
        const bool is_right =
            change_feed_next(walk, &change)
                ? change.id.entry == after.entry && change.id.place == after.place &&
                      change.event.key.size == key_size_of(after.entry) &&
                      change.event.version == after.entry + 7 && change.event.database == 5 &&
                      strcmp(change.event.name, "set") == 0
                : after.entry > ENTRIES;
        if (!is_right)
            ck_abort_msg("entry %" PRIu64 ", change %" PRIu64, after.entry, after.place);
        if (after.entry > ENTRIES)
            return;
    }
}

START_TEST(a_reader_gets_each_change_after_its_id_or_hears_that_some_have_gone)
{
    struct counting counting = { 0 };
    struct change_feed changes;
    struct change_feed_cursor walk;

    fill(&changes, &counting);
    const struct kv_change_id missing = changes.missing;
    ck_assert_uint_gt(missing.entry, ENTRIES / 10);
    ck_assert_uint_lt(missing.entry, ENTRIES * 9 / 10);
    for (uint64_t entry = 0; entry <= ENTRIES + 2; entry++)
        for (uint64_t place = 0; place < MOST; place++) {
            const struct kv_change_id after = { entry, place };
            bool is_there =
                entry > missing.entry || (entry == missing.entry && place >= missing.place);
            if (change_feed_from(&changes, &after, &walk) != is_there)
                ck_abort_msg("after %" PRIu64 "-%" PRIu64, entry, place);
            if (is_there)
                check_rest(&walk, after, entry % 1500 == 0 ? UINT32_MAX : 2);
        }
    release(&changes, &counting);
}
END_TEST

START_TEST(the_window_keeps_its_limit)
{
    struct counting counting = { 0 };
    struct change_feed changes;
    struct change_feed_cursor walk = { &changes, 0, 0 };
    struct change change;
    uint64_t length = 0;

    fill(&changes, &counting);
    ck_assert_uint_le(counting.bytes, BYTES_MAX);
    ck_assert_uint_gt(counting.bytes, BYTES_MAX * 9 / 10);
    ck_assert_uint_eq(counting.bytes, changes.memory.bytes);
    while (change_feed_next(&walk, &change))
        length++;
    ck_assert_uint_eq(length, changes.length);
    release(&changes, &counting);
}
END_TEST

START_TEST(the_last_change_can_be_read_alone)
{
    struct counting counting = { 0 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct change_feed changes;
    struct change_feed_cursor walk;
    struct change change;

    change_feed_init(&changes, &allocator);
    change_feed_from_last(&changes, &walk);
    ck_assert(!change_feed_next(&walk, &change));
    for (uint64_t entry = 1; entry < 2000; entry++) {
        add(&changes, entry, 8);
        change_feed_from_last(&changes, &walk);
        ck_assert(change_feed_next(&walk, &change));
        ck_assert_uint_eq(change.id.entry, entry);
        ck_assert(!change_feed_next(&walk, &change));
    }
    release(&changes, &counting);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("changes");
    tcase_add_test(tc, a_reader_gets_each_change_after_its_id_or_hears_that_some_have_gone);
    tcase_add_test(tc, the_window_keeps_its_limit);
    tcase_add_test(tc, the_last_change_can_be_read_alone);

    Suite *suite = suite_create("kv_changes");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
