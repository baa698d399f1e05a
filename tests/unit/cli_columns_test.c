/* Amounts and times as people read them, and text in columns. */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/terminal/columns.h"

#define COUNT(table) ((int)(sizeof(table) / sizeof((table)[0])))

static const struct {
    uint64_t bytes;
    const char *text;
} amounts[] = {
    { 0, "0 B" },         { 999, "999 B" },      { 1000, "1.0 kB" },
    { 9940, "9.9 kB" },   { 9996, "10 kB" },     { 999499, "999 kB" },
    { 999500, "1.0 MB" }, { 34000000, "34 MB" }, { UINT64_MAX, "18 EB" },
};

START_TEST(amounts_have_two_digits_or_three)
{
    char text[COLUMNS_TEXT_MAX];

    ck_assert_str_eq(columns_bytes(amounts[_i].bytes, text), amounts[_i].text);
}
END_TEST

static const struct {
    uint64_t ms;
    const char *text;
} times[] = {
    { 0, "0 ms" },       { 1999, "1999 ms" }, { 2000, "2 s" },      { 119999, "119 s" },
    { 120000, "2 min" }, { 7200000, "2 h" },  { 172800000, "2 d" },
};

START_TEST(times_have_one_unit)
{
    char text[COLUMNS_TEXT_MAX];

    ck_assert_str_eq(columns_time(times[_i].ms, text), times[_i].text);
}
END_TEST

static const struct {
    int width;
    const char *text;
} tables[] = {
    { 0, "  NUMBER  TEXT      LAST\n"
         "       5  5         5\n"
         "12345678  12345678  12345678\n" },
    { 28, "  NUMBER  TEXT      LAST\n"
          "       5  5         5\n"
          "12345678  12345678  12345678\n" },
    { 27, "  NUMBER  LAST\n"
          "       5  5\n"
          "12345678  12345678\n" },
    { 1, "LAST\n5\n12345678\n" },
};

START_TEST(columns_are_as_wide_as_their_text)
{
    static const struct column columns[] = {
        { "NUMBER", true, 2 }, { "EMPTY", true, 0 }, { "TEXT", false, 1 }, { "LAST", false, 0 }
    };
    char text[200] = "";
    FILE *file = fmemopen(text, sizeof text, "w");
    struct columns_rows rows;

    ck_assert_ptr_nonnull(file);
    (void)fprintf(columns_begin(&rows), "5\t\t5\t5\n12345678\t\t12345678\t12345678\t\n");
    columns_print(file, &rows, columns, COUNT(columns), tables[_i].width);
    ck_assert_int_eq(fclose(file), 0);
    ck_assert_str_eq(text, tables[_i].text);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_columns");
    TCase *tcase = tcase_create("columns");
    SRunner *runner = srunner_create(suite);

    tcase_add_loop_test(tcase, amounts_have_two_digits_or_three, 0, COUNT(amounts));
    tcase_add_loop_test(tcase, times_have_one_unit, 0, COUNT(times));
    tcase_add_loop_test(tcase, columns_are_as_wide_as_their_text, 0, COUNT(tables));
    suite_add_tcase(suite, tcase);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
