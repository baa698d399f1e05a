/* The operator's commands, as the text protocol takes them. */
#include "tests/unit/text_stream.h"

#define MALFORMED "error ERR_CMD_ERR "
#define BAD_MEMBER MALFORMED "expected add, promote, remove or replace after member\n"
#define BAD_ID MALFORMED "expected <id> as a number, 0 to 2147483647\n"
#define BAD_OLD_ID MALFORMED "expected <old id> as a number, 0 to 2147483647\n"
#define BAD_NEW_ID MALFORMED "expected <new id> as a number, 0 to 2147483647\n"
#define BAD_HOST \
    MALFORMED "expected <host> as a name or numeric address, 1 to 253 letters, digits, '.', '_', " \
              "'-', ':' or '%', the first one no '-'\n"
#define BAD_CLIENT_PORT MALFORMED "expected <clientport> as a number, 1 to 65535\n"
#define BAD_LOG_PORT MALFORMED "expected <logport> as a number, 1 to 65535\n"
#define BAD_NAME \
    MALFORMED "expected <name> as 1 to 64 letters, digits, '.', '_' or '-', the first one no '.' " \
              "and no '-'\n"
#define NEXT "get key=a\n"

static const struct {
    const char *name;
    const char *input;
    size_t size;
    const char *expected;
} rows[] = {
    ROW("members", "members\r\n", "members id=0\n" OK),
    ROW("add", "member add 3 localhost 9003 8003\r\n",
        "member-add id=3 host=localhost ports=9003,8003\n" OK),
    ROW("add, lowest of all", "member add 0 h 1 1\n", "member-add id=0 host=h ports=1,1\n" OK),
    ROW("add, highest of all", "member add 2147483647 h 65535 65535\r\n",
        "member-add id=2147483647 host=h ports=65535,65535\n" OK),
    ROW("add, IPv6", "member add 3 fe80::1%eth0 9003 8003\r\n",
        "member-add id=3 host=fe80::1%eth0 ports=9003,8003\n" OK),
    ROW("promote", "member promote 3\r\n", "member-promote id=3\n" OK),
    ROW("remove", "member remove 2147483647\r\n", "member-remove id=2147483647\n" OK),
    ROW("replace", "member replace 1 4 10.0.0.4 9004 8004\r\n",
        "member-replace id=1 new=4 host=10.0.0.4 ports=9004,8004\n" OK),
    ROW("replace by its like", "member replace 7 7 h 1 2\r\n",
        "member-replace id=7 new=7 host=h ports=1,2\n" OK), /* the node knows why not */
    ROW("transfer", "transfer 2\r\n", "transfer id=2\n" OK),
    ROW("snapshot", "snapshot\r\n", "snapshot\n" OK),
    ROW("snapshot save", "snapshot save Monday_2.0-x\r\n",
        "snapshot-save id=0 name=Monday_2.0-x\n" OK),
    ROW("a name of one", "snapshot save _\r\n", "snapshot-save id=0 name=_\n" OK),
    ROW("a save named save", "snapshot save save\r\n", "snapshot-save id=0 name=save\n" OK),
    ROW("upper case", "MEMBER Add 3 LocalHost 1 2\r\nMembers\nSNAPSHOT SAVE X\r\nTRANSFER 1\n",
        "member-add id=3 host=LocalHost ports=1,2\nmembers id=0\nsnapshot-save id=0 name=X\n"
        "transfer id=1\n" OK),
    ROW("spaces", "  member   promote    3   \r\n", "member-promote id=3\n" OK),
    ROW("leading zeros", "member add 003 h 0001 00002\r\n",
        "member-add id=3 host=h ports=1,2\n" OK),
    ROW("among others",
        "set a 0 1\r\nx\r\nmember remove 1\r\nget a\r\nmembers\ntransfer 2\nget a\n",
        "set key=a value=x ttl=0 compare=0\nmember-remove id=1\n" NEXT
        "members id=0\ntransfer id=2\n" NEXT OK),
    ROW("nothing stays from the one before",
        "member replace 1 4 h 1 2\nmembers\nsnapshot save n\ntransfer 0\nsnapshot\n",
        "member-replace id=1 new=4 host=h ports=1,2\nmembers id=0\nsnapshot-save id=0 name=n\n"
        "transfer id=0\nsnapshot\n" OK),
    ROW("in a value it is none", "set a 0 16\r\nmember remove 1\n\r\nget a\r\n",
        "set key=a value=member\\20remove\\201\\0a ttl=0 compare=0\n" NEXT OK),

    ROW("member of nothing", "member\r\nget a\r\n", BAD_MEMBER NEXT OK),
    ROW("member and an unknown word", "member drop 1\r\nget a\r\n", BAD_MEMBER NEXT OK),
    ROW("half a word", "member ad 3 h 1 2\r\nget a\r\n", BAD_MEMBER NEXT OK),
    ROW("a word and more", "member adds 3 h 1 2\r\nget a\r\n", BAD_MEMBER NEXT OK),
    ROW("the words in one", "memberadd 3 h\nmember-add 3 h\n",
        MALFORMED "expected a command: set, cas, get, getm, delete, status, members, member, "
                  "transfer, snapshot, auth, version or quit\n" MALFORMED
                  "expected a command: set, cas, get, getm, delete, status, members, member, "
                  "transfer, snapshot, auth, version or quit\n" OK),
    ROW("a tab between", "member\tadd 3 h\r\nmember add\t3 h 1 2\n",
        MALFORMED "expected a command: set, cas, get, getm, delete, status, members, member, "
                  "transfer, snapshot, auth, version or quit\n" BAD_MEMBER OK),
    ROW("the first wrong field counts",
        "member add x \x01 0 0\nmember add 1 \x01 0 0\n"
        "member add 1 h 0 0\nmember add 1 h 1 0\n",
        BAD_ID BAD_HOST BAD_CLIENT_PORT BAD_LOG_PORT OK),
    ROW("in replace too",
        "member replace x x - 0 0\nmember replace 1 x - 0 0\n"
        "member replace 1 2 - 0 0\nmember replace 1 2 h 0 0\n"
        "member replace 1 2 h 1 0\n",
        BAD_OLD_ID BAD_NEW_ID BAD_HOST BAD_CLIENT_PORT BAD_LOG_PORT OK),
    ROW("an unknown word behind snapshot", "snapshot now\r\nsnapshot saves n\r\nget a\r\n",
        MALFORMED "expected: snapshot, or snapshot save <name>\n" MALFORMED
                  "expected: snapshot, or snapshot save <name>\n" NEXT OK),
    ROW("no silence",
        "member remove 1 noreply\ntransfer 1 noreply\nsnapshot save n noreply\n"
        "members noreply\n",
        MALFORMED "expected: member remove <id>\n" MALFORMED "expected: transfer <id>\n" MALFORMED
                  "expected: snapshot save <name>\n" MALFORMED "expected: members\n" OK),
    ROW("the front of one", "member add 3 localhost 9003", "rest 27 swallow 0\n"),
};
#define ROW_COUNT ((int)(sizeof(rows) / sizeof(rows[0])))

START_TEST(a_command_means_the_same_however_it_is_cut)
{
    expect_stream(rows[_i].name, rows[_i].input, rows[_i].size, rows[_i].expected);
}
END_TEST

/* -- How many words ------------------------------------------------------------------------------ */

static const struct {
    const char *words;
    int argument_count;
    const char *usage;
} usages[] = {
    { "members", 0, "expected: members" },
    { "member add", 4, "expected: member add <id> <host> <clientport> <logport>" },
    { "member promote", 1, "expected: member promote <id>" },
    { "member remove", 1, "expected: member remove <id>" },
    { "member replace", 5,
      "expected: member replace <old id> <new id> <host> <clientport> <logport>" },
    { "transfer", 1, "expected: transfer <id>" },
    { "snapshot", 0, "expected: snapshot, or snapshot save <name>" },
    { "snapshot save", 1, "expected: snapshot save <name>" },
};
#define USAGE_COUNT ((int)(sizeof(usages) / sizeof(usages[0])))

START_TEST(a_word_too_few_or_too_many_is_told)
{
    for (int count = 0; count <= 10; count++) {
        char line[128], expected[128], got[128];
        int size = snprintf(line, sizeof(line), "%s", usages[_i].words);
        for (int i = 0; i < count; i++)
            size += snprintf(line + size, sizeof(line) - (size_t)size, " 1");
        line[size++] = '\n';

        struct text_parsed parsed;
        text_parse((const uint8_t *)line, (size_t)size, VALUE_MAX, &parsed);
        bool fits = count == usages[_i].argument_count;
        snprintf(expected, sizeof(expected), "%d %s", fits ? TEXT_REQUEST : TEXT_ERROR,
                 fits ? "" : usages[_i].usage);
        snprintf(got, sizeof(got), "%d %s", (int)parsed.status,
                 parsed.status == TEXT_ERROR ? parsed.text : "");
        ck_assert_msg(strcmp(got, expected) == 0, "%.*s:\n     got: %s\nexpected: %s", size, line,
                      got, expected);
        ck_assert_uint_eq(parsed.used, (size_t)size);
    }
}
END_TEST

/* -- Numbers ------------------------------------------------------------------------------------- */

static const char *const no_ids[] = {
    "2147483648",
    "4294967296",
    "4294967297",
    "18446744073709551616",
    "18446744073709551617",
    "99999999999999999999999999999999999999",
    "-1",
    "+1",
    "1.0",
    "1x",
    "x",
    "0x1",
    "1,2",
    "\x01",
    "\xff",
};
static const char *const no_ports[] = {
    "0",  "00", "65536", "65537", "131073", "4294967297", "18446744073709551617",
    "-1", "+1", "1.0",   "1x",    "x",      "0x1",        "\x7f",
};
#define NO_ID_COUNT ((int)(sizeof(no_ids) / sizeof(no_ids[0])))
#define NO_PORT_COUNT ((int)(sizeof(no_ports) / sizeof(no_ports[0])))

/* "<front><word><back>", and a request behind it that is understood again. */
static void expect_refused(const char *front, const char *word, const char *back,
                           const char *expected)
{
    char input[256], meaning[512];
    snprintf(input, sizeof(input), "%s%s%s\r\nget a\r\n", front, word, back);
    snprintf(meaning, sizeof(meaning), "%s" NEXT OK, expected);
    expect_stream(input, input, strlen(input), meaning);
}

START_TEST(an_id_is_a_number_of_31_bits)
{
    const char *word = no_ids[_i];
    expect_refused("member add ", word, " h 1 2", BAD_ID);
    expect_refused("member promote ", word, "", BAD_ID);
    expect_refused("member remove ", word, "", BAD_ID);
    expect_refused("transfer ", word, "", BAD_ID);
    expect_refused("member replace ", word, " 2 h 1 2", BAD_OLD_ID);
    expect_refused("member replace 2 ", word, " h 1 2", BAD_NEW_ID);
}
END_TEST

START_TEST(a_port_is_a_number_of_16_bits_and_not_0)
{
    const char *word = no_ports[_i];
    expect_refused("member add 1 h ", word, " 2", BAD_CLIENT_PORT);
    expect_refused("member add 1 h 1 ", word, "", BAD_LOG_PORT);
    expect_refused("member replace 1 2 h ", word, " 2", BAD_CLIENT_PORT);
    expect_refused("member replace 1 2 h 1 ", word, "", BAD_LOG_PORT);
}
END_TEST

/* -- Hosts and names ----------------------------------------------------------------------------- */

#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/* Each byte but those that end a field, at the front of a word and inside of it. `first`, `others`: what
 * may stand there beside letters and digits. */
static void expect_bytes(const char *front, const char *back, const char *first, const char *others,
                         const char *refusal)
{
    for (int byte = 1; byte < 256; byte++) {
        if (byte == ' ' || byte == '\n')
            continue;
        for (int at = 0; at < 2; at++) {
            char word[] = "xy", line[64];
            word[at] = (char)byte;
            snprintf(line, sizeof(line), "%s%s%s\r\n", front, word, back);
            bool fits = strchr(LETTERS_AND_DIGITS, byte) != NULL ||
                        strchr(at == 0 ? first : others, byte) != NULL;
            char *got = transcript_of(line, strlen(line), 0);
            bool is_refused = strncmp(got, refusal, strlen(refusal)) == 0;
            bool is_error = strstr(got, "ERR_") != NULL;
            ck_assert_msg(is_refused == !fits && is_error == !fits, "byte %02x at %d of %s: %s",
                          (unsigned)byte, at, front, got);
            free(got);
        }
    }
}

START_TEST(a_host_is_made_of_what_no_shell_takes_for_something_else)
{
    expect_bytes("member add 1 ", " 1 2", "._:%", "._:%-", BAD_HOST);
    expect_bytes("member replace 1 2 ", " 1 2", "._:%", "._:%-", BAD_HOST);
}
END_TEST

START_TEST(a_name_is_made_of_what_a_file_may_be_called)
{
    expect_bytes("snapshot save ", "", "_", "._-", BAD_NAME);
}
END_TEST

START_TEST(nul_is_in_no_host_and_no_name)
{
    static const char host[] = "member add 1 h\0st 1 2\n", name[] = "snapshot save n\0me\n";
    expect_stream("host", host, sizeof(host) - 1, BAD_HOST OK);
    expect_stream("name", name, sizeof(name) - 1, BAD_NAME OK);
}
END_TEST

START_TEST(a_host_has_at_most_253_bytes)
{
    char *longest = repeat("member-add id=1 host=", 'h', 253, " ports=1,2\n" NEXT OK);
    char *replaced = repeat("member-replace id=1 new=2 host=", 'h', 253, " ports=1,2\n" NEXT OK);
    expect_repeat("member add 1 ", 'h', 253, " 1 2\r\nget a\r\n", longest);
    expect_repeat("member replace 1 2 ", 'h', 253, " 1 2\r\nget a\r\n", replaced);
    for (size_t size = 254; size <= 900;
         size += size < 260 ? 1 : 128) /* 8 bits would wrap at 256 */
        expect_repeat("member add 1 ", 'h', size, " 1 2\r\nget a\r\n", BAD_HOST NEXT OK);
    free(longest);
    free(replaced);
}
END_TEST

START_TEST(a_name_has_at_most_64_bytes)
{
    char *longest = repeat("snapshot-save id=0 name=", 'n', 64, "\n" NEXT OK);
    expect_repeat("snapshot save ", 'n', 64, "\r\nget a\r\n", longest);
    expect_repeat("snapshot save ", 'n', 65, "\r\nget a\r\n", BAD_NAME NEXT OK);
    expect_repeat("snapshot save ", 'n', 256 + 10, "\r\nget a\r\n", BAD_NAME NEXT OK);
    free(longest);
}
END_TEST

START_TEST(a_long_line_is_passed_over)
{
    expect_repeat("member add 1 ", 'h', 3000, " 1 2\r\nget a\r\n",
                  "error ERR_TOO_LARGE 1024\n" NEXT OK);
    expect_repeat("snapshot save ", ' ', 3000, "n\r\nget a\r\n",
                  "error ERR_TOO_LARGE 1024\n" NEXT OK);
    expect_repeat("members", ' ', 1017, "\r\nget a\r\n", "members id=0\n" NEXT OK);
    expect_repeat("members", ' ', 1018, "\r\nget a\r\n", "error ERR_TOO_LARGE 1024\n" NEXT OK);
}
END_TEST

START_TEST(host_and_name_are_borrowed_where_they_lie)
{
    static const char add[] = "member add 1 host 1 2\n", save[] = "snapshot save name\n";
    struct text_parsed parsed;
    text_parse((const uint8_t *)add, sizeof(add) - 1, VALUE_MAX, &parsed);
    ck_assert_ptr_eq(parsed.request.host, add + 13);
    text_parse((const uint8_t *)save, sizeof(save) - 1, VALUE_MAX, &parsed);
    ck_assert_ptr_eq(parsed.request.name, save + 14);
    ck_assert_ptr_null(parsed.request.host);
    ck_assert_uint_eq(parsed.request.op.count, 0);
    ck_assert(!parsed.request.noreply);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("text_operator");
    TCase *commands = tcase_create("commands");
    tcase_set_timeout(commands, 120);
    tcase_add_loop_test(commands, a_command_means_the_same_however_it_is_cut, 0, ROW_COUNT);
    tcase_add_loop_test(commands, a_word_too_few_or_too_many_is_told, 0, USAGE_COUNT);
    tcase_add_loop_test(commands, an_id_is_a_number_of_31_bits, 0, NO_ID_COUNT);
    tcase_add_loop_test(commands, a_port_is_a_number_of_16_bits_and_not_0, 0, NO_PORT_COUNT);
    tcase_add_test(commands, a_host_is_made_of_what_no_shell_takes_for_something_else);
    tcase_add_test(commands, a_name_is_made_of_what_a_file_may_be_called);
    tcase_add_test(commands, nul_is_in_no_host_and_no_name);
    tcase_add_test(commands, a_host_has_at_most_253_bytes);
    tcase_add_test(commands, a_name_has_at_most_64_bytes);
    tcase_add_test(commands, a_long_line_is_passed_over);
    tcase_add_test(commands, host_and_name_are_borrowed_where_they_lie);
    suite_add_tcase(suite, commands);

    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
