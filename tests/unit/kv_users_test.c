/* The rights of users: what each word of a change leaves of the older ones, and that they are kept like keys, but
 * are none. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/types/acl.h"
#include "tests/unit/kv_counting_allocator.h"

static const uint8_t hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";

#define HASH "0123456789012345678901234567890123456789012345678901234567890123"

struct heard {
    enum kv_reply_type type;
    char user[KV_USER_RULES_BYTES_MAX + 64];
    uint32_t users;
};

static void on_answer(void *context, const struct kv_reply *answer)
{
    ((struct heard *)context)->type = answer->type;
}

static void on_user(void *context, const struct kv_user *user)
{
    struct heard *heard = context;

    heard->users++;
    snprintf(heard->user, sizeof heard->user, "%.*s: %.*s", (int)user->name.size,
             (const char *)user->name.bytes, (int)user->rules.size,
             (const char *)user->rules.bytes);
}

/* Carries out a call whose arguments are the words of `text`. */
static enum kv_reply_type carry_out(struct kv *kv, enum kv_opcode opcode, const char *text)
{
    static uint8_t bytes[KV_USER_RULES_BYTES_MAX];
    struct kv_op op = { .opcode = opcode, .arguments = bytes };
    struct heard heard = { .type = KV_REPLY_NULL };

    for (const char *at = text; *at != '\0'; at += strspn(at, " ")) {
        const struct kv_argument word = { (const uint8_t *)at, (uint32_t)strcspn(at, " ") };
        op.arguments_size += kv_argument_encode(&word, bytes + op.arguments_size);
        op.count++;
        at += word.size;
    }
    ck_assert(kv_op_is_valid(&op));
    kv_op_apply(kv, &op, &(struct kv_listener){ .on_reply = on_answer, .context = &heard });
    return heard.type;
}

static const struct {
    const char *changes[3]; /* one after the other */
    const char *user;       /* afterwards; NULL: the last change is refused */
} changes[] = {
    { { "bob" }, "bob: off -@all " },
    { { "default" }, "default: on nopass ~* &* +@all " },
    { { "bob on", "bob off on" }, "bob: -@all on " },
    { { "bob nopass", "bob #" HASH }, "bob: off -@all #" HASH " " },
    { { "bob #" HASH, "bob !" HASH }, "bob: off -@all " },
    { { "bob #" HASH, "bob nopass" }, "bob: off -@all nopass " },
    { { "bob", "bob !" HASH }, NULL },
    { { "bob ~a %R~b ~a", "bob ~*" }, "bob: off -@all ~* " },
    { { "bob %R~a %W~a", "bob ~a" }, "bob: off -@all ~a " },
    { { "bob ~a &b", "bob resetkeys" }, "bob: off -@all &b " },
    { { "bob ~*", "bob ~a" }, NULL },
    { { "bob &*", "bob &a" }, NULL },
    { { "bob +get -set", "bob +set" }, "bob: off -@all +get +set " },
    { { "bob +config|get -config|set", "bob -config" }, "bob: off -@all -config " },
    { { "bob +config +config|get" }, "bob: off -@all +config +config|get " },
    { { "bob +get +gets" }, "bob: off -@all +get +gets " },
    { { "bob +@read -get", "bob +@all" }, "bob: off +@all " },
    { { "bob on nopass ~* +@all", "bob reset ~a" }, "bob: off -@all ~a " },
};

START_TEST(a_change_leaves_what_it_does_not_replace)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, hash_key);
    enum kv_reply_type last = KV_REPLY_NULL;
    struct heard heard = { .users = 0 };

    for (int i = 0; i < 3 && changes[_i].changes[i] != NULL; i++)
        last = carry_out(kv, KV_OP_ACL_SETUSER, changes[_i].changes[i]);
    ck_assert_int_eq(last, changes[_i].user == NULL ? KV_REPLY_ERROR_TEXT : KV_REPLY_OK);
    kv_each_user(kv, on_user, &heard);
    if (changes[_i].user != NULL)
        ck_assert_str_eq(heard.user, changes[_i].user);
    ck_assert_uint_eq(heard.users, 1);
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}
END_TEST

struct saved {
    struct kv_item items[4];
    uint8_t bytes[4][KV_ITEM_HEAD_SIZE], keys[4][16], values[4][64];
    uint32_t count;
};

static void on_item(void *context, const struct kv_item *item)
{
    struct saved *saved = context;
    const uint32_t i = saved->count++;

    kv_item_head_encode(item, saved->bytes[i]);
    memcpy(saved->keys[i], item->key, item->key_size);
    memcpy(saved->values[i], item->value, item->value_size);
}

START_TEST(users_are_kept_and_are_no_keys)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, hash_key), *loaded;
    struct saved saved = { .count = 0 };
    struct heard heard = { .users = 0 };
    struct kv_image image;
    struct kv_stats stats;
    uint64_t digest = kv_digest(kv);

    (void)carry_out(kv, KV_OP_ACL_SETUSER, "ann on +@all");
    ck_assert_uint_ne(kv_digest(kv), digest);
    (void)carry_out(kv, KV_OP_SET, "k v");
    const struct kv_op clear = { .opcode = KV_OP_FLUSHDB, .numbers = { 1 } };
    kv_op_apply(kv, &clear, NULL);
    kv_stats(kv, &stats);
    ck_assert_uint_eq(stats.keys, 0);
    ck_assert_uint_eq(stats.users, 1);

    kv_save_start(kv, on_item, &saved, &image);
    while (kv_save_step(kv, 1000))
        ;
    ck_assert_uint_eq(saved.count, 1);
    loaded = kv_load_start(&allocator, hash_key, &image);
    struct kv_item item;
    ck_assert(kv_item_head_decode(saved.bytes[0], &item));
    item.key = saved.keys[0];
    item.value = saved.values[0];
    ck_assert(kv_load_item(loaded, &item));
    ck_assert(kv_load_end(loaded));
    kv_each_user(loaded, on_user, &heard);
    ck_assert_str_eq(heard.user, "ann: on +@all ");
    ck_assert_int_eq(carry_out(loaded, KV_OP_ACL_DELUSER, "ann bob"), KV_REPLY_NUMBER);
    kv_stats(loaded, &stats);
    ck_assert_uint_eq(stats.users, 0);
    kv_free(loaded);
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}
END_TEST

START_TEST(the_last_user_leaves_the_default_one_behind)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, hash_key);
    const char *const names[] = { "nobody", "ann", "bob" };
    const char *const left[] = { "", "bob: off -@all ", "default: on nopass ~* &* +@all " };

    for (int i = 0; i < 3; i++) {
        struct kv_op op = { .opcode = KV_OP_ACL_DELUSER, .options = DELUSER_KEEP_DEFAULT };
        struct heard heard = { 0 };
        kv_op_add(&op, (const uint8_t *)names[i], (uint32_t)strlen(names[i]));
        ck_assert(kv_op_is_valid(&op));
        kv_op_apply(kv, &op, NULL);
        kv_each_user(kv, on_user, &heard);
        ck_assert_uint_eq(heard.users, i > 0);
        ck_assert_str_eq(heard.user, left[i]);
        for (int k = 1; k < 3 && i == 0; k++)
            ck_assert_int_eq(carry_out(kv, KV_OP_ACL_SETUSER, names[k]), KV_REPLY_OK);
    }
    kv_free(kv);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("users");
    tcase_add_loop_test(tc, a_change_leaves_what_it_does_not_replace, 0,
                        (int)(sizeof changes / sizeof changes[0]));
    tcase_add_test(tc, the_last_user_leaves_the_default_one_behind);
    tcase_add_test(tc, users_are_kept_and_are_no_keys);

    Suite *suite = suite_create("kv_users");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
