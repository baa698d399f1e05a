#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/glob.h"

/* clang-format off */
static const struct {
    const char *pattern, *text;
    bool matches;
} rows[] = {
    { "", "", true },              { "", "a", false },           { "a", "", false },
    { "*", "", true },             { "*", "abc", true },         { "**", "abc", true },
    { "abc", "abc", true },        { "abc", "abcd", false },     { "abcd", "abc", false },
    { "a?c", "abc", true },        { "a?c", "ac", false },       { "?", "", false },
    { "a*", "a", true },           { "a**", "a", true },         { "*a", "ba", true },
    { "*a*", "bab", true },        { "*ab", "aab", true },       { "a*b*c", "axbxbxc", true },
    { "a*b*c", "axbxbx", false },  { "*ab*ab", "abab", true },   { "*ab*ab", "aba", false },
    { "h[ae]llo", "hello", true }, { "h[ae]llo", "hillo", false }, { "h[^e]llo", "hallo", true },
    { "h[^e]llo", "hello", false }, { "h[a-b]llo", "hbllo", true }, { "h[b-a]llo", "hallo", true },
    { "[a-]", "-", false },        { "[a-]", "a", true },        { "[a-c-]", "-", true },
    { "[a-]]", "^", true },        { "[a-]", "_", true },        { "[]", "a", false },
    { "[]a]", "a", false },        { "[^]", "a", true },         { "[", "a", false },
    { "[", "[", false },           { "[ab", "b", true },         { "[^", "b", true },
    { "[\\]]", "]", true },        { "[\\a-c]", "b", false },    { "[\\a-c]", "-", true },
    { "[\\", "\\", true },         { "\\*", "*", true },         { "\\*", "a", false },
    { "\\", "\\", true },          { "a\\", "a\\", true },       { "\\a", "a", true },
    { "*[ab]*[cd]", "xaxbxcxd", true }, { "user:*:name", "user:7:name", true },
    { "user:*:name", "user:7:names", false },
};
/* clang-format on */

static bool matches(const char *pattern, const char *text, uint64_t *steps)
{
    struct glob glob = { (const uint8_t *)pattern, (uint32_t)strlen(pattern), *steps };
    bool result = glob_matches(&glob, (const uint8_t *)text, (uint32_t)strlen(text));
    *steps = glob.steps;
    return result;
}

START_TEST(a_pattern_matches_what_it_matches_in_redis)
{
    uint64_t steps = 10000;
    ck_assert_msg(matches(rows[_i].pattern, rows[_i].text, &steps) == rows[_i].matches,
                  "'%s' and '%s'", rows[_i].pattern, rows[_i].text);
    ck_assert_uint_gt(steps, 0);
}
END_TEST

/* What makes others try every way to share out the text. */
START_TEST(many_stars_take_no_more_steps_than_pattern_times_text)
{
    char pattern[101], text[2001];
    for (int i = 0; i < 100; i++)
        pattern[i] = i % 2 == 0 ? '*' : 'a';
    pattern[99] = 'b';
    pattern[100] = '\0';
    memset(text, 'a', 2000);
    text[2000] = '\0';
    const uint64_t most = 100 * 2001;
    uint64_t steps = most;
    ck_assert(!matches(pattern, text, &steps));
    ck_assert_uint_gt(steps, 0);
    steps = 100;
    ck_assert(!matches("*aaaaaaaab", text, &steps));
    ck_assert_uint_eq(steps, 0);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("glob");
    tcase_add_loop_test(tc, a_pattern_matches_what_it_matches_in_redis, 0,
                        (int)(sizeof(rows) / sizeof(rows[0])));
    tcase_add_test(tc, many_stars_take_no_more_steps_than_pattern_times_text);

    Suite *suite = suite_create("kv_glob");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
