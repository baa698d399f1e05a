/* A program that was built where Lua has no cjson says so, and runs other scripts. */
#undef SCRIPT_HAS_CJSON
#include "server/script/library.c" /* NOLINT(bugprone-suspicious-include): as it is built there */

#include <check.h>

static uint64_t now_ns(void *context)
{
    (void)context;
    return 0;
}

static bool answer_has(const char *source, const char *text)
{
    struct scripts *scripts = scripts_new(&(struct script_host){ 0 }, 1 << 24);
    struct script_budget budget = { .now_ns = now_ns, .reply_bytes = 1 << 20 };
    const struct script script = { (const uint8_t *)source, (uint32_t)strlen(source),
                                   .budget = &budget };
    struct buffer answer = { 0 };

    scripts_run(scripts, &script, &answer);
    const bool has = memmem(buffer_front(&answer), answer.size, text, strlen(text)) != NULL;
    buffer_release(&answer);
    scripts_free(scripts);
    return has;
}

START_TEST(a_script_that_uses_it_is_told_why_it_fails)
{
    ck_assert_ptr_nonnull(scripts_lack());
    ck_assert(answer_has("return cjson.encode({})", scripts_lack()));
    ck_assert(answer_has("return string.upper('others run')", "OTHERS RUN"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("script_without_cjson");
    TCase *tcase = tcase_create("without_cjson");

    tcase_add_test(tcase, a_script_that_uses_it_is_told_why_it_fails);
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
