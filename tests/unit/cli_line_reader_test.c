/* Lines of files as editors and shells save them: each as it was meant, and none is cut. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/terminal/line_reader.h"

#define COUNT(table) ((int)(sizeof(table) / sizeof((table)[0])))
#define BYTES(text) text, sizeof(text) - 1

static const struct {
    const char *name, *bytes;
    size_t size;
    const char *lines; /* with a '|' after each that has an end */
    int code;          /* after them */
} rows[] = {
    { "lines", BYTES("a\nb\n"), "a|b|", 0 },
    { "without an end", BYTES("one\ntwo"), "one|two", 0 },
    { "one letter", BYTES("a"), "a", 0 },
    { "empty ones", BYTES("\n\n\nx\n\n"), "|||x||", 0 },
    { "a mark of UTF-8", BYTES("\xef\xbb\xbfset\r\n"), "set\r|", 0 },
    { "nothing but the mark", BYTES("\xef\xbb\xbf"), "", 0 },
    { "bytes that are no text", BYTES("\xff\x80k\n"), "\xff\x80k|", 0 },
    { "UTF-16, little end first",
      BYTES("\xff\xfe"
            "a\0\n\0b\0\n\0"),
      "a|b|", 0 },
    { "UTF-16, big end first", BYTES("\xfe\xff\0a\0\n\0b"), "a|b", 0 },
    { "UTF-16 without a mark", BYTES("\0s\0e\0t\0\n"), "set|", 0 },
    { "half of it like a line end",
      BYTES("\xff\xfe\x0a\x01"
            "\x05\x0a\n\0"),
      "\xc4\x8a\xe0\xa8\x85|", 0 },
    { "a character of two units", BYTES("\xff\xfe\x3d\xd8\x00\xde\n\0"), "\xf0\x9f\x98\x80|", 0 },
    { "half a unit at the end",
      BYTES("\xff\xfe"
            "a\0\n\0b"),
      "a|", -EILSEQ },
    { "half a character",
      BYTES("\xff\xfe"
            "a\0\n\0\x3d\xd8"
            "a\0b\0\n\0"),
      "a|", -EILSEQ },
};

START_TEST(lines_are_as_they_were_meant)
{
    FILE *file = fmemopen((void *)(uintptr_t)rows[_i].bytes, rows[_i].size, "r");
    struct line_reader reader = { 0 };
    char lines[64] = "";
    int more;

    while ((more = line_reader_next(&reader, file)) > 0) {
        ck_assert_uint_eq(strlen(reader.line), reader.size);
        strcat(strcat(lines, reader.line), reader.has_end ? "|" : "");
    }
    ck_assert_msg(strcmp(lines, rows[_i].lines) == 0, "%s: %s", rows[_i].name, lines);
    ck_assert_msg(more == rows[_i].code, "%s: %d", rows[_i].name, more);
    line_reader_release(&reader);
    (void)fclose(file);
}
END_TEST

/* Longer than any piece that is read at once, with a NUL in it. */
START_TEST(a_long_line_is_whole)
{
    enum { SIZE = 100000 };
    char *bytes = malloc(2 * SIZE);
    struct line_reader reader = { 0 };

    ck_assert_ptr_nonnull(bytes);
    memset(bytes, 'x', 2 * SIZE);
    bytes[SIZE / 2] = '\0';
    bytes[SIZE] = '\n';
    FILE *file = fmemopen(bytes, 2 * SIZE, "r");
    ck_assert_int_eq(line_reader_next(&reader, file), 1);
    ck_assert_uint_eq(reader.size, SIZE);
    ck_assert_mem_eq(reader.line, bytes, SIZE);
    ck_assert_int_eq(line_reader_next(&reader, file), 1);
    ck_assert_uint_eq(reader.size, SIZE - 1);
    ck_assert_uint_eq(reader.number, 2);
    ck_assert_int_eq(line_reader_next(&reader, file), 0);
    line_reader_release(&reader);
    (void)fclose(file);
    free(bytes);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_line_reader");
    TCase *tcase = tcase_create("lines");
    SRunner *runner = srunner_create(suite);

    tcase_add_loop_test(tcase, lines_are_as_they_were_meant, 0, COUNT(rows));
    tcase_add_test(tcase, a_long_line_is_whole);
    suite_add_tcase(suite, tcase);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
