/* Bytes as text and back: the same way in and out, and nothing that a terminal obeys. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/terminal/escape.h"

#define COUNT(table) ((int)(sizeof(table) / sizeof((table)[0])))
#define BYTES(text) text, sizeof(text) - 1
#define TEXT_MAX 4096

typedef void printer(FILE *file, const uint8_t *bytes, size_t size, bool is_ascii);

static void print(printer *print_to, const void *bytes, size_t size, bool is_ascii,
                  char text[TEXT_MAX])
{
    FILE *file = fmemopen(text, TEXT_MAX, "w");

    text[0] = '\0'; /* if nothing is written, nothing ends it */
    ck_assert_ptr_nonnull(file);
    print_to(file, bytes, size, is_ascii);
    ck_assert_int_eq(fclose(file), 0);
}

static const struct {
    const char *bytes;
    size_t size;
    const char *text, *word; /* alone, and among others on a line */
    const char *argument;    /* for another program */
} rows[] = {
    { BYTES("hello"), "hello", "hello", "hello" },
    { BYTES(""), "", "\"\"", "" },
    { BYTES("two words"), "two words", "\"two words\"", "two\\x20words" },
    { BYTES("say \"hi\""), "say \"hi\"", "\"say \\\"hi\\\"\"", "say\\x20\\\"hi\\\"" },
    { BYTES("a\nb\tc\rd\\"), "a\\nb\\tc\\rd\\\\", "a\\nb\\tc\\rd\\\\", "a\\nb\\tc\\rd\\\\" },
    { BYTES("\0\1\x7f"), "\\x00\\x01\\x7f", "\\x00\\x01\\x7f", "\\x00\\x01\\x7f" },
    { BYTES("\033[2J"), "\\x1b[2J", "\\x1b[2J", "\\x1b[2J" },
    { BYTES("w\xc3\xb6rld \xe2\x82\xac \xf0\x9f\x98\x80"),
      "w\xc3\xb6rld \xe2\x82\xac \xf0\x9f\x98\x80",
      "\"w\xc3\xb6rld \xe2\x82\xac \xf0\x9f\x98\x80\"",
      "w\xc3\xb6rld\\x20\xe2\x82\xac\\x20\xf0\x9f\x98\x80" },
    { BYTES("\xc2\x9b"), "\\xc2\\x9b", "\\xc2\\x9b", "\\xc2\\x9b" }, /* CSI of 8-bit terminals */
    { BYTES("\xe2\x80\xa8"), "\\xe2\\x80\\xa8", "\\xe2\\x80\\xa8",
      "\\xe2\\x80\\xa8" },                                           /* a line end */
    { BYTES("\xc0\xaf"), "\\xc0\\xaf", "\\xc0\\xaf", "\\xc0\\xaf" }, /* '/', too long */
    { BYTES("\xe2\x82"), "\\xe2\\x82", "\\xe2\\x82", "\\xe2\\x82" }, /* cut off */
    { BYTES("\xed\xa0\x80"), "\\xed\\xa0\\x80", "\\xed\\xa0\\x80",
      "\\xed\\xa0\\x80" }, /* half of a pair of UTF-16 */
    { BYTES("\xf4\x90\x80\x80"), "\\xf4\\x90\\x80\\x80", "\\xf4\\x90\\x80\\x80",
      "\\xf4\\x90\\x80\\x80" }, /* after the last character */
    { BYTES("-x"), "-x", "\\x2dx", "\\x2dx" },
    { BYTES("- a \"list\""), "- a \"list\"", "\"\\x2d a \\\"list\\\"\"",
      "\\x2d\\x20a\\x20\\\"list\\\"" },
    { BYTES("#x"), "#x", "\"#x\"", "\\x23x" },
};

static void check_read(const char *word, const void *bytes, size_t size)
{
    uint8_t read[TEXT_MAX];
    struct error error;
    size_t read_size = 0;

    ck_assert_int_eq(escape_read(word, read, &read_size, &error), 0);
    ck_assert_uint_eq(read_size, size);
    ck_assert_msg(memcmp(read, bytes, size) == 0, "'%s'", word);
}

static void check_split(char *line, const void *bytes, size_t size)
{
    struct error error;
    char *words[2];

    ck_assert_int_eq(escape_split(line, strlen(line), words, 2, &error), 1);
    ck_assert_msg(words[0][0] != '-', "'%s' looks like an option", words[0]);
    check_read(words[0], bytes, size);
}

START_TEST(bytes_become_text_and_back)
{
    char text[TEXT_MAX], word[TEXT_MAX], argument[TEXT_MAX];

    print(escape_print, rows[_i].bytes, rows[_i].size, false, text);
    ck_assert_str_eq(text, rows[_i].text);
    print(escape_print_word, rows[_i].bytes, rows[_i].size, false, word);
    ck_assert_str_eq(word, rows[_i].word);
    print(escape_print_argument, rows[_i].bytes, rows[_i].size, false, argument);
    ck_assert_str_eq(argument, rows[_i].argument);

    check_read(text, rows[_i].bytes, rows[_i].size);
    check_split(word, rows[_i].bytes, rows[_i].size);
}
END_TEST

START_TEST(any_bytes_come_back)
{
    uint8_t all[512], bytes[TEXT_MAX];
    char text[TEXT_MAX];
    struct error error;
    size_t size;

    for (int i = 0; i < 512; i++)
        all[i] = (uint8_t)(i < 256 ? i : 7 * i);
    for (int is_ascii = 0; is_ascii < 2; is_ascii++) {
        print(escape_print, all, sizeof all, is_ascii, text);
        for (const char *at = text; *at != '\0'; at++)
            ck_assert((uint8_t)*at >= 0x20 && *at != 0x7f && (!is_ascii || (uint8_t)*at < 0x80));
        ck_assert_int_eq(escape_read(text, bytes, &size, &error), 0);
        ck_assert_uint_eq(size, sizeof all);
        ck_assert_mem_eq(bytes, all, size);
    }
}
END_TEST

/* All that is special on a line, in any order, up to three letters long. A script may also take what was printed to its
 * words, and hand it on: then a blank would end it, and quotes would be bytes. */
START_TEST(any_word_comes_back_from_a_line)
{
    static const char letters[] = "- \"\\#'\na";
    const int count = sizeof letters - 1;

    for (int i = 0; i < count * count * count; i++) {
        const char word[] = { letters[i % count], letters[i / count % count],
                              letters[i / count / count] };
        for (size_t size = 0; size <= sizeof word; size++) {
            char text[TEXT_MAX], argument[TEXT_MAX];

            print(escape_print_word, word, size, false, text);
            check_split(text, word, size);
            print(escape_print_argument, word, size, false, argument);
            ck_assert_ptr_null(strchr(argument, ' '));
            check_read(argument, word, size);
            if (size > 0)
                check_split(argument, word, size);
        }
    }
}
END_TEST

static const struct {
    const char *line;
    int count; /* -1: a mistake */
    const char *words[4];
} lines[] = {
    { "", 0, { NULL } },
    { "  \t\r\n", 0, { NULL } },
    { "# all of it is a comment", 0, { NULL } },
    { "set a b", 3, { "set", "a", "b" } },
    { " set  a\tb \r\n", 3, { "set", "a", "b" } },
    { "a \"b c\" d", 3, { "a", "b c", "d" } },
    { "a \"\" d", 3, { "a", "", "d" } },
    { "a\\ b c", 2, { "a\\ b", "c" } },
    { "\"a \\\" b\"", 1, { "a \\\" b" } },
    { "a # b", 1, { "a" } },
    { "a#b", 1, { "a#b" } },
    { "a \"b", -1, { NULL } },
    { "a b c d e", -1, { NULL } },
};

START_TEST(a_line_is_cut_into_words)
{
    char line[64], *words[4];
    struct error error;

    (void)snprintf(line, sizeof line, "%s", lines[_i].line);
    int count = escape_split(line, strlen(line), words, 4, &error);
    ck_assert_msg(lines[_i].count < 0 ? count < 0 : count == lines[_i].count, "%s: %d",
                  lines[_i].line, count);
    for (int i = 0; i < count; i++)
        ck_assert_str_eq(words[i], lines[_i].words[i]);
}
END_TEST

START_TEST(a_zero_byte_ends_no_line)
{
    char line[] = "set otp 4711\0 --ttl 60", *words[8];
    struct error error;

    ck_assert_int_lt(escape_split(line, sizeof line - 1, words, 8, &error), 0);
    ck_assert_str_eq(error.text, "it has a zero byte in it: write \\x00 instead");
}
END_TEST

START_TEST(an_unknown_escape_is_a_mistake)
{
    static const char *const words[] = { "\\q", "\\x1", "\\xg0", "a\\" };
    uint8_t bytes[8];
    struct error error;
    size_t size;

    ck_assert_int_lt(escape_read(words[_i], bytes, &size, &error), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_escape");
    TCase *tcase = tcase_create("escape");
    SRunner *runner = srunner_create(suite);

    tcase_add_loop_test(tcase, bytes_become_text_and_back, 0, COUNT(rows));
    tcase_add_test(tcase, any_bytes_come_back);
    tcase_add_test(tcase, any_word_comes_back_from_a_line);
    tcase_add_loop_test(tcase, a_line_is_cut_into_words, 0, COUNT(lines));
    tcase_add_test(tcase, a_zero_byte_ends_no_line);
    tcase_add_loop_test(tcase, an_unknown_escape_is_a_mistake, 0, 4);
    suite_add_tcase(suite, tcase);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
