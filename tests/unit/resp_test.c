#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/resp_transcript.h"

#define ROW(name, input, expected) \
    { \
        name, input, sizeof(input) - 1, expected \
    }

#define BYTES_65 \
    "*1\r\n$4\r\nQUIT\r\n" \
    "012345678901234567890123456789012345678901234567890"

static const struct {
    const char *name, *input;
    size_t size;
    const char *expected;
} requests[] = {
    ROW("an array", "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n", "[GET][k]\n"),
    ROW("any bytes", "*1\r\n$4\r\n\r\n\0*\r\n", "[\\0d\\0a\\00*]\n"),
    ROW("an empty argument", "*2\r\n$0\r\n\r\n$1\r\na\r\n", "[][a]\n"),
    ROW("two at once", "*1\r\n$1\r\na\r\n*1\r\n$1\r\nb\r\n", "[a]\n[b]\n"),
    ROW("none at all", "*0\r\n*-1\r\n*1\r\n$1\r\na\r\n", "[a]\n"),
    ROW("a line of words", "PING\r\n", "[PING]\n"),
    ROW("a bare line feed", "  set  k\tv \n", "[set][k][v]\n"),
    ROW("empty lines", "\r\n\r\n*1\r\n$1\r\na\r\n", "[a]\n"),
    ROW("quotes", "set 'a b' \"c\\x20\\n\\\"\" 'it\\'s' \"\"\r\n",
        "[set][a\\20b][c\\20\\0a\"][it's][]\n"),
    ROW("a quote that does not end", "set \"a\r\n", "unbalanced\n"),
    ROW("a quote within a word", "set \"a\"b\r\n", "unbalanced\n"),
    ROW("a count that is none", "*x\r\n", "ERR Protocol error: invalid multibulk length"),
    ROW("as many as there may be", "*2147483647\r\n:1\r\n",
        "ERR Protocol error: expected '$', got ':'"),
    ROW("too many", "*2147483648\r\n", "ERR Protocol error: invalid multibulk length"),
    ROW("a count beyond 64 bits", "*99999999999999999999\r\n",
        "ERR Protocol error: invalid multibulk length"),
    ROW("a count with a zero in front", "*01\r\n", "ERR Protocol error: invalid multibulk length"),
    ROW("no bulk", "*1\r\n:1\r\n", "ERR Protocol error: expected '$', got ':'"),
    ROW("a length that is none", "*1\r\n$a\r\n", "ERR Protocol error: invalid bulk length"),
    ROW("a negative length", "*1\r\n$-1\r\n", "ERR Protocol error: invalid bulk length"),
    ROW("a negative nothing", "*1\r\n$-0\r\n", "ERR Protocol error: invalid bulk length"),
    ROW("a length with a zero in front", "*1\r\n$01\r\n",
        "ERR Protocol error: invalid bulk length"),
    ROW("too long an argument is refused before it comes", "*1\r\n$536870912\r\n", "too long\n"),
    ROW("and skipped", "*2\r\n$1\r\na\r\n$65\r\n" BYTES_65 "\r\nPING\r\n", "too long\n[PING]\n"),
    ROW("with those after it",
        "*4\r\n$65\r\n" BYTES_65 "\r\n$0\r\n\r\n$65\r\n" BYTES_65 "\r\n$4\r\nQUIT\r\nPING\r\n",
        "too long\n[PING]\n"),
    ROW("a skipped one without its end", "*1\r\n$65\r\n" BYTES_65 "x\nPING\r\n",
        "too long\nERR Protocol error: invalid bulk length"),
    ROW("with half of it", "*1\r\n$65\r\n" BYTES_65 "\rxPING\r\n",
        "too long\nERR Protocol error: invalid bulk length"),
    ROW("no bulk after it", "*2\r\n$65\r\n" BYTES_65 "\r\nPING\r\n",
        "too long\nERR Protocol error: expected '$', got 'P'"),
    ROW("no length after it", "*2\r\n$65\r\n" BYTES_65 "\r\n$536870913\r\n",
        "too long\nERR Protocol error: invalid bulk length"),
    ROW("more arguments than fit", "*700\r\n$1\r\na\r\n$4\r\nQUIT\r\n", "too large\n"),
    ROW("longer than Redis allows", "*1\r\n$536870913\r\n",
        "ERR Protocol error: invalid bulk length: a value has at most 64 bytes here (ValueBytes)"),
    ROW("a length that is none, of the first of many", "*9\r\n$a\r\n",
        "ERR Protocol error: invalid bulk length"),
    ROW("no length, but another letter", "*2\r\n$1\r\na\r\n#",
        "ERR Protocol error: expected '$', got '#'"),
    ROW("the same of the second", "*9\r\n$1\r\na\r\n$a\r\n",
        "ERR Protocol error: invalid bulk length"),
    ROW("a bulk without its end", "*1\r\n$1\r\nabc", "ERR Protocol error: invalid bulk length"),
};

START_TEST(requests_are_cut_into_arguments)
{
    for (int piece = 1; piece < 40; piece++) {
        struct resp_transcript script = { 0 };
        for (size_t at = 0; at < requests[_i].size; at += (size_t)piece) {
            size_t left = requests[_i].size - at;
            resp_feed(&script, requests[_i].input + at,
                      left < (size_t)piece ? left : (size_t)piece);
        }
        char *text = resp_end(&script);
        ck_assert_msg(strcmp(text, requests[_i].expected) == 0, "%s, %d bytes at a time: %s",
                      requests[_i].name, piece, text);
        free(text);
    }
}
END_TEST

/* One byte at a time: what has been looked at is not looked at again. */
START_TEST(work_does_not_grow_faster_than_the_stream)
{
    struct resp_transcript script = { 0 };
    char request[4096] = "*400\r\n";
    size_t size = strlen(request);
    for (int i = 0; i < 400; i++)
        size +=
            (size_t)snprintf(request + size, sizeof request - size, "$1\r\n%c\r\n", 'a' + i % 26);
    for (size_t i = 0; i < size; i++)
        resp_feed(&script, request + i, 1);
    ck_assert_uint_lt(script.looked_at, 20 * size);
    free(resp_end(&script));
}
END_TEST

static const struct {
    struct kv_reply answer;
    const char *in_2, *in_3;
} answers[] = {
    { { .type = KV_REPLY_OK }, "+OK\r\n", "+OK\r\n" },
    { { .type = KV_REPLY_NULL }, "$-1\r\n", "_\r\n" },
    { { .type = KV_REPLY_NULL_ARRAY }, "*-1\r\n", "_\r\n" },
    { { .type = KV_REPLY_NUMBER, .number = INT64_MIN },
      ":-9223372036854775808\r\n",
      ":-9223372036854775808\r\n" },
    { { .type = KV_REPLY_BYTES, .size = 3 }, "$3\r\n", "$3\r\n" },
    { { .type = KV_REPLY_ARRAY, .number = 2 }, "*2\r\n", "*2\r\n" },
    { { .type = KV_REPLY_MAP, .number = 2 }, "*4\r\n", "%2\r\n" },
    { { .type = KV_REPLY_NUMBER, .form = KV_FORM_BOOLEAN, .number = 1 }, ":1\r\n", "#t\r\n" },
    { { .type = KV_REPLY_ARRAY, .form = KV_FORM_SET, .number = 2 }, "*2\r\n", "~2\r\n" },
    { { .type = KV_REPLY_BYTES, .form = KV_FORM_BIG_NUMBER, .size = 3 }, "$3\r\n", "(" },
    { { .type = KV_REPLY_BYTES, .form = KV_FORM_VERBATIM, .size = 3, .number = 0x747874 },
      "$3\r\n",
      "=7\r\ntxt:" },
    { { .type = KV_REPLY_SCORE, .form = KV_FORM_DOUBLE, .number = 0x3fb999999999999a },
      "$3\r\n0.1\r\n",
      ",0.1\r\n" },
    { { .type = KV_REPLY_SCORE, .number = 0x3fd3333333333334 }, /* 0.1 + 0.2 */
      "$19\r\n0.30000000000000004\r\n",
      "$19\r\n0.30000000000000004\r\n" },
    { { .type = KV_REPLY_ERROR, .error = KV_NO_KEY },
      "-ERR no such key\r\n",
      "-ERR no such key\r\n" },
};

static void check_score(double score)
{
    struct kv_reply answer = { .type = KV_REPLY_SCORE };
    char text[RESP_SCORE_MAX + 1], expected[RESP_SCORE_MAX];

    if (score > -1e17 && score < 1e17 && (double)(int64_t)score == score)
        return;
    memcpy(&answer.number, &score, sizeof score);
    text[resp_print_score(&answer, text)] = '\0';
    for (int digits = 15; digits <= 17; digits++) {
        (void)snprintf(expected, sizeof expected, "%.*g", digits, score);
        if (strtod(expected, NULL) == score)
            break;
    }
    if (strcmp(text, expected) != 0)
        ck_abort_msg("%a is %s, not %s", score, expected, text);
}

/* Any bits, few bits, and what people write, from 2^-12 to 2^60. */
START_TEST(scores_are_as_short_as_the_c_library_makes_them)
{
    uint64_t random = 1;

    for (int i = 0; i < 30000; i++) {
        random = random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        const double scale = (double)(UINT64_C(1) << i % 64), few = (double)(random >> 54);
        check_score((double)(random >> 4) / scale / 512);
        check_score(-few / scale);
        check_score(few / 1000 + (double)(i % 3) * 1766693999);
        check_score(((double)(UINT64_C(1) << 53) - 1 - (double)(i % 5)) / scale);
    }
}
END_TEST

START_TEST(answers_have_both_forms)
{
    struct resp_printed printed;
    resp_print(&answers[_i].answer, RESP_2, &printed);
    ck_assert_uint_eq(printed.head_size, strlen(answers[_i].in_2));
    ck_assert_mem_eq(printed.head, answers[_i].in_2, printed.head_size);
    ck_assert(printed.has_bytes == (answers[_i].answer.type == KV_REPLY_BYTES));
    resp_print(&answers[_i].answer, RESP_3, &printed);
    ck_assert_uint_eq(printed.head_size, strlen(answers[_i].in_3));
    ck_assert_mem_eq(printed.head, answers[_i].in_3, printed.head_size);
}
END_TEST

/* What a client repeats by itself, and what not, hangs on the first word. */
START_TEST(refusals_begin_with_the_right_word)
{
    static const struct {
        enum reply_error error;
        const char *expected;
    } rows[] = {
        { REPLY_UNAVAILABLE, "-CLUSTERDOWN why\r\n" },
        { REPLY_TIMEOUT, "-UNKNOWN why\r\n" },
        { REPLY_BUSY, "-TRYAGAIN why\r\n" },
        { REPLY_NO_SPACE, "-OOM why\r\n" },
        { REPLY_REFUSED, "-ERR why\r\n" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct reply reply = { .type = REPLY_ERROR, .error = rows[i].error, .text = "why" };
        struct resp_printed printed;
        resp_print_refusal(resp_word_of(reply.error), &reply, &printed);
        ck_assert_uint_eq(printed.head_size, strlen(rows[i].expected));
        ck_assert_mem_eq(printed.head, rows[i].expected, printed.head_size);
    }
}
END_TEST

START_TEST(no_line_end_gets_into_an_error)
{
    struct resp_printed printed;
    resp_print_error("ERR unknown command 'a\r\n+OK'", &printed);
    ck_assert_uint_eq(printed.head_size, 31);
    ck_assert_mem_eq(printed.head, "-ERR unknown command 'a  +OK'\r\n", 31);
}
END_TEST

/* The next byte may be wrong, but no request of many arguments is to be read line by line. */
START_TEST(it_is_known_how_much_is_missing)
{
    static const char front[] = "*1000\r\n$1\r\na\r\n";
    const struct resp_limits limits = { .argument = 100, .request = 100000 };
    struct resp_progress progress = { 0 };
    struct resp_parsed parsed;

    resp_parse((const uint8_t *)front, sizeof front - 1, &limits, &progress, &parsed);
    ck_assert_int_eq(parsed.status, RESP_NEED_MORE);
    ck_assert_uint_eq(parsed.need, sizeof front - 1 + 1);
    ck_assert_uint_eq(parsed.whole, sizeof front - 1 + 999 * strlen("$0\r\n\r\n"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("resp");
    TCase *tcase = tcase_create("resp");
    tcase_add_test(tcase, it_is_known_how_much_is_missing);
    tcase_add_test(tcase, scores_are_as_short_as_the_c_library_makes_them);
    tcase_add_loop_test(tcase, requests_are_cut_into_arguments, 0,
                        sizeof requests / sizeof requests[0]);
    tcase_add_test(tcase, work_does_not_grow_faster_than_the_stream);
    tcase_add_loop_test(tcase, answers_have_both_forms, 0, sizeof answers / sizeof answers[0]);
    tcase_add_test(tcase, refusals_begin_with_the_right_word);
    tcase_add_test(tcase, no_line_end_gets_into_an_error);
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
