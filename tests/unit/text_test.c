#include <check.h>

#include "tests/unit/text_stream.h"

#define GET_USAGE "error ERR_CMD_ERR expected: get <key>\n"
#define SET_EXPECTED \
    " ERR_CMD_ERR expected: set <key> <exptime> <numbytes> [noreply], then the value line\n"
#define CAS_EXPECTED \
    " ERR_CMD_ERR expected: cas <key> <exptime> <version> <numbytes> [noreply], then the value " \
    "line\n"
#define COMMAND_EXPECTED \
    " ERR_CMD_ERR expected a command: set, cas, get, getm, delete, status, members, member, " \
    "transfer, snapshot, auth, version or quit\n"
#define NUMBYTES_EXPECTED " ERR_CMD_ERR expected numbytes as a number, 0 or more\n"
#define SET_USAGE "error" SET_EXPECTED
#define UNKNOWN "error" COMMAND_EXPECTED
#define HTTP "foreign ERR_CMD_ERR expected raftkv's text protocol, not HTTP\nend\n"
#define BAD_KEY \
    "error ERR_CMD_ERR expected a key of 1 to 250 bytes, none a space or control character\n"
#define BAD_EXPTIME "error ERR_CMD_ERR expected exptime as seconds from now, 0 to 2147483647\n"
#define BAD_VERSION "error ERR_CMD_ERR expected version as a number of 64 bits\n"
#define BAD_END "fatal ERR_CMD_ERR expected a line end after the numbytes bytes of the value\n"

static const struct {
    const char *name;
    const char *input;
    size_t size;
    const char *expected;
} rows[] = {
    ROW("get", "get a\r\n", "get key=a\n" OK),
    ROW("bare line feed", "get a\n", "get key=a\n" OK),
    ROW("upper case", "GET a\r\n", "get key=a\n" OK),
    ROW("keys keep their case", "gEt aB\r\n", "get key=aB\n" OK),
    ROW("many spaces", "   get    a   \r\n", "get key=a\n" OK),
    ROW("getm", "getm a\r\n", "getm key=a\n" OK),
    ROW("high bytes in a key", "get \x80\xff\r\n", "get key=\\80\\ff\n" OK),
    ROW("set", "set a 0 5\r\nhello\r\n", "set key=a value=hello ttl=0 compare=0\n" OK),
    ROW("set with line feeds", "set a 0 5\nhello\n", "set key=a value=hello ttl=0 compare=0\n" OK),
    ROW("set, upper case", "SET a 0 1 NOREPLY\r\nx\r\n",
        "set key=a value=x ttl=0 compare=0 noreply\n" OK),
    ROW("empty value", "set a 0 0\r\n\r\n", "set key=a value= ttl=0 compare=0\n" OK),
    ROW("line ends in a value", "set a 0 4\r\n\r\n\r\n\r\n",
        "set key=a value=\\0d\\0a\\0d\\0a ttl=0 compare=0\n" OK),
    ROW("a value of NUL", "set a 0 2\r\n\0\0\r\n", "set key=a value=\\00\\00 ttl=0 compare=0\n" OK),
    ROW("largest value", "set a 0 16\r\n0123456789abcdef\r\n",
        "set key=a value=0123456789abcdef ttl=0 compare=0\n" OK),
    ROW("leading zeros", "set a 007 01\r\nx\r\n", "set key=a value=x ttl=7000 compare=0\n" OK),
    ROW("largest exptime", "set a 2147483647 1\r\nx\r\n",
        "set key=a value=x ttl=2147483647000 compare=0\n" OK),
    ROW("cas", "cas a 60 7 3\r\nbye\r\n", "cas key=a value=bye ttl=60000 compare=7\n" OK),
    ROW("cas noreply", "cas a 0 0 1 noreply\r\nx\r\n",
        "cas key=a value=x ttl=0 compare=0 noreply\n" OK),
    ROW("largest version", "cas a 0 18446744073709551615 1\r\nx\r\n",
        "cas key=a value=x ttl=0 compare=9223372036854775807\n" OK),
    ROW("delete", "delete a\r\n", "delete key=a\n" OK),
    ROW("delete noreply", "delete a noreply\r\n", "delete key=a noreply\n" OK),
    ROW("a key named noreply", "delete noreply\r\n", "delete key=noreply\n" OK),
    ROW("status", "status\r\n", "status\n" OK),
    ROW("version", "version\r\n", "version\n" OK),
    ROW("quit ends", "quit\r\nget a\r\n", "quit\nend\n"),
    ROW("pipeline", "set a 0 1\r\nx\r\nget a\ngetm a\r\ndelete a\n",
        "set key=a value=x ttl=0 compare=0\nget key=a\ngetm key=a\ndelete key=a\n" OK),

    ROW("empty line", "\r\nget a\r\n", UNKNOWN "get key=a\n" OK),
    ROW("only spaces", "   \nget a\r\n", UNKNOWN "get key=a\n" OK),
    ROW("unknown command", "frob a\r\nget a\r\n", UNKNOWN "get key=a\n" OK),
    ROW("a command's front", "ge a\r\nget a\r\n", UNKNOWN "get key=a\n" OK),
    ROW("a command and more", "gets a\r\nget a\r\n", UNKNOWN "get key=a\n" OK),
    ROW("control bytes are no letters", "\x47\x05\x14 a\nget a\r\n", UNKNOWN "get key=a\n" OK),
    ROW("no key", "get\r\nget a\r\n", GET_USAGE "get key=a\n" OK),
    ROW("two keys", "get a b\r\nget a\r\n", GET_USAGE "get key=a\n" OK),
    ROW("get takes no noreply", "get a noreply\r\n", GET_USAGE OK),
    ROW("a tab is no space", "get\ta\r\nget a\r\n", UNKNOWN "get key=a\n" OK),
    ROW("a tab in a key", "get a\tb\r\nget a\r\n", BAD_KEY "get key=a\n" OK),
    ROW("NUL in a key", "get a\0b\r\nget a\r\n", BAD_KEY "get key=a\n" OK),
    ROW("DEL in a key", "get a\x7f\r\nget a\r\n", BAD_KEY "get key=a\n" OK),
    ROW("a carriage return in a line", "get a\rb\r\nget a\r\n", BAD_KEY "get key=a\n" OK),
    ROW("two carriage returns", "get a\r\r\nget a\r\n", BAD_KEY "get key=a\n" OK),
    ROW("delete with a wrong word", "delete a now\r\nget a\r\n",
        "error ERR_CMD_ERR expected: delete <key> [noreply]\nget key=a\n" OK),
    ROW("status takes nothing", "status now\r\n", "error ERR_CMD_ERR expected: status\n" OK),
    ROW("quit takes nothing", "quit now\r\nquit\r\n",
        "error ERR_CMD_ERR expected: quit\nquit\nend\n"),

    ROW("only set", "set\r\nget a\r\n", "fatal" SET_EXPECTED "end\n"),
    ROW("set without a length", "set a 0\r\nget a\r\n", "fatal" SET_EXPECTED "end\n"),
    ROW("length is no number", "set a 0 x\r\nget a\r\n", "fatal" NUMBYTES_EXPECTED "end\n"),
    ROW("length is a fraction", "set a 0 8.0\r\ndelete a\r\n", "fatal" NUMBYTES_EXPECTED "end\n"),
    ROW("length is negative", "set a 0 -1\r\nget a\r\n", "fatal" NUMBYTES_EXPECTED "end\n"),
    ROW("length with a sign", "set a 0 +1\r\nget a\r\n", "fatal" NUMBYTES_EXPECTED "end\n"),
    ROW("bad length, silence not kept", "set a 0 x noreply\r\nget a\r\n",
        "fatal" NUMBYTES_EXPECTED "end\n"),
    ROW("memcached's set", "set a 0 0 10\r\n\r\ndelete a\r\n", "fatal" SET_EXPECTED "end\n"),
    ROW("memcached's cas", "cas a 0 0 10 7\r\n\r\ndelete a\r\n", "fatal" CAS_EXPECTED "end\n"),
    ROW("memcached's add", "add a 0 0 8\r\ndelete a\r\n", "fatal" COMMAND_EXPECTED "end\n"),
    ROW("memcached's add, noreply", "add a 0 0 8 noreply\r\ndelete a\r\n",
        "fatal" COMMAND_EXPECTED "end\n"),
    ROW("memcached's ms", "ms a 8 T0 c\r\ndelete a\r\n", "fatal" COMMAND_EXPECTED "end\n"),
    ROW("a set mistyped", "sett a 0 8\r\ndelete a\r\n", "fatal" COMMAND_EXPECTED "end\n"),
    ROW("a Redis client", "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$8\r\ndelete a\r\n",
        "foreign ERR_CMD_ERR this connection speaks the text protocol: open a new one for "
        "Redis\nend\n"),
    ROW("TLS", "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
        "foreign ERR_CMD_ERR this node does not speak TLS: it has no CertificateFile, or ClientTls "
        "is off\nend\n"),
    ROW("another node", "\x89rkf",
        "foreign ERR_CMD_ERR expected a client, not another node: nodes connect to the "
        "LogPort\nend\n"),
    ROW("HTTP", "GET / HTTP/1.1\r\nHost: a\r\n\r\n", HTTP),
    ROW("HTTP with a body", "POST / HTTP/1.1\r\n\r\ndelete a\r\n", HTTP),
    ROW("HTTP's DELETE", "DELETE /a HTTP/1.0\n\ndelete a\r\n", HTTP),
    ROW("HTTP with a method of ours", "SET / HTTP/1.1\r\n\r\ndelete a\r\n", HTTP),
    ROW("HTTP whose target looks like a length", "set 0 0 5 HTTP/1.1\r\nhello\r\ndelete a\r\n",
        HTTP),
    ROW("a key may say HTTP", "get HTTP/1.1\r\nget a\r\n", "get key=HTTP/1.1\nget key=a\n" OK),
    ROW("a byte-order mark", "\xef\xbb\xbfget a\r\n", "get key=a\n" OK),
    ROW("telnet's commands", "\xff\xfb\x1f\xff\xf1get a\r\n\xff\xf4\xff\xfd\x06get b\r\n",
        "get key=a\nget key=b\n" OK),
    ROW("exptime is no number", "set a 1x 5\r\nhello\r\nget a\r\n", BAD_EXPTIME "get key=a\n" OK),
    ROW("exptime too large", "set a 2147483648 5\r\nhello\r\nget a\r\n",
        BAD_EXPTIME "get key=a\n" OK),
    ROW("exptime overflows", "set a 18446744073709551616 5\nhello\nget a\n",
        BAD_EXPTIME "get key=a\n" OK),
    ROW("exptime negative", "set a -1 5\r\nhello\r\nget a\r\n", BAD_EXPTIME "get key=a\n" OK),
    ROW("version overflows", "cas a 0 18446744073709551616 5\r\nhello\r\nget a\r\n",
        BAD_VERSION "get key=a\n" OK),
    ROW("version is no number", "cas a 0 one 5\r\nhello\r\nget a\r\n",
        BAD_VERSION "get key=a\n" OK),
    ROW("cas without a length", "cas a 0 1\r\nget a\r\n", "fatal" CAS_EXPECTED "end\n"),
    ROW("set with a wrong word", "set a 0 5 now\r\nhello\r\nget a\r\n", SET_USAGE "get key=a\n" OK),
    ROW("set with too many words",
        "set a 0 5 noreply noreply noreply noreply\r\nhello\r\nget a\r\n",
        SET_USAGE "get key=a\n" OK),
    ROW("a refused value is not a command", "set a\tb 0 6\r\nget b\n\r\nget a\r\n",
        BAD_KEY "get key=a\n" OK),
    ROW("value one too large", "set a 0 17\r\n0123456789abcdefg\r\nget a\r\n",
        "error ERR_TOO_LARGE 16\nget key=a\n" OK),
    ROW("too large, noreply", "set a 0 17 noreply\r\n0123456789abcdefg\nget a\r\n",
        "error silent ERR_TOO_LARGE 16\nget key=a\n" OK),
    ROW("malformed before too large", "set a x 17 noreply\r\n0123456789abcdefg\nget a\r\n",
        BAD_EXPTIME "get key=a\n" OK),
    ROW("a too large value that does not end", "set a 0 17\r\n0123456789abcdefgh\r\nget a\r\n",
        "error ERR_TOO_LARGE 16\nbroken\nend\n"),
    ROW("a huge value begins", "set a 0 9223372036854775807\r\nhello",
        "error ERR_TOO_LARGE 16\nrest 0 swallow 9223372036854775803\n"),
    ROW("a length beyond 63 bits", "set a 0 9223372036854775808\r\nhello\r\n",
        "fatal ERR_TOO_LARGE 16\nend\n"),
    ROW("a length beyond 64 bits", "set a 0 99999999999999999999999\r\nhello\r\n",
        "fatal ERR_TOO_LARGE 16\nend\n"),
    ROW("value longer than announced", "set a 0 2\r\nhello\r\n", BAD_END "end\n"),
    ROW("value shorter than announced", "set a 0 7\r\nhello\r\nget a\r\n", BAD_END "end\n"),
    ROW("a carriage return may belong to the value", "set a 0 6\r\nhello\r\nget a\r\n",
        "set key=a value=hello\\0d ttl=0 compare=0\nget key=a\n" OK),
    ROW("a lone carriage return after a value", "set a 0 1\r\nx\ry\r\n", BAD_END "end\n"),

    ROW("nothing", "", OK),
    ROW("the front of a line", "get a", "rest 5 swallow 0\n"),
    ROW("half a line end", "get a\r", "rest 6 swallow 0\n"),
    ROW("the front of a value", "set a 0 5\r\nhel", "rest 14 swallow 0\n"),
    ROW("half a value's end", "set a 0 1\r\nx\r", "rest 13 swallow 0\n"),
    ROW("half a swallowed value's end", "set a x 1\r\nx\r", BAD_EXPTIME "rest 1 swallow 1\n"),
};
#define ROW_COUNT ((int)(sizeof(rows) / sizeof(rows[0])))

START_TEST(a_stream_means_the_same_however_it_is_cut)
{
    expect_stream(rows[_i].name, rows[_i].input, rows[_i].size, rows[_i].expected);
}
END_TEST

/* -- Limits ------------------------------------------------------------------------------------- */

START_TEST(a_key_has_at_most_250_bytes)
{
    char *longest = repeat("get key=", 'k', 250, "\n" OK);
    expect_repeat("get ", 'k', 250, "\r\n", longest);
    expect_repeat("get ", 'k', 251, "\r\nget a\r\n", "error ERR_TOO_LARGE 250\nget key=a\n" OK);
    expect_repeat("delete ", 'k', 251, " noreply\r\nget a\r\n",
                  "error silent ERR_TOO_LARGE 250\nget key=a\n" OK);
    expect_repeat("set ", 'k', 251, " 0 5\r\nhello\r\nget a\r\n",
                  "error ERR_TOO_LARGE 250\nget key=a\n" OK);
    expect_repeat("set ", 'k', 251, " 0 17\r\n0123456789abcdefg\r\nget a\r\n",
                  "error ERR_TOO_LARGE 250\nget key=a\n" OK);
    free(longest);
}
END_TEST

START_TEST(a_line_has_at_most_1024_bytes)
{
    expect_repeat("get a", ' ', 1019, "\r\nget a\r\n", "get key=a\nget key=a\n" OK);
    expect_repeat("get a", ' ', 1019, "\nget a\r\n", "get key=a\nget key=a\n" OK);
    expect_repeat("get a", ' ', 1020, "\r\nget b\r\n", "error ERR_TOO_LARGE 1024\nget key=b\n" OK);
    expect_repeat("get a", ' ', 1020, "\nget b\r\n", "error ERR_TOO_LARGE 1024\nget key=b\n" OK);
    expect_repeat("get a", ' ', 1021, "\nget b\r\n", "error ERR_TOO_LARGE 1024\nget key=b\n" OK);
    expect_repeat("get a", ' ', 3000, "\r\nget b\r\n", "error ERR_TOO_LARGE 1024\nget key=b\n" OK);
}
END_TEST

START_TEST(a_long_line_of_http_ends_the_stream)
{
    for (size_t i = 0; i < 20; i++) { /* wherever the first piece of the line ends in "HTTP/1.1" */
        expect_repeat("GET /", 'x', 1005 + i, " HTTP/1.1\r\n\r\ndelete a\r\n",
                      1005 + i + 5 + 6 <= 1026 ? HTTP : "error ERR_TOO_LARGE 1024\nhttp\nend\n");
        expect_repeat("POST /", 'x', 1005 + i, " HTTP/1.1\r\n\r\ndelete a\r\n",
                      1005 + i + 6 + 6 <= 1026 ? HTTP : "fatal ERR_TOO_LARGE 1024\nend\n");
    }
}
END_TEST

START_TEST(a_value_may_follow_a_long_line_so_it_ends_the_stream)
{
    expect_repeat("set ", 'k', 3000, " 0 5\r\nquit \r\nget b\r\n",
                  "fatal ERR_TOO_LARGE 1024\nend\n");
    expect_repeat("CAS ", 'k', 3000, " 0 1 5\r\nquit \r\n", "fatal ERR_TOO_LARGE 1024\nend\n");
    expect_repeat("set a 0 5", ' ', 1016, "\nhello\n", "fatal ERR_TOO_LARGE 1024\nend\n");
    expect_repeat("", ' ', 3000, "set a 0 5\r\nquit \r\n", "fatal ERR_TOO_LARGE 1024\nend\n");
    expect_repeat("", 'x', 3000, " 0 5\r\nget b\r\n", "fatal ERR_TOO_LARGE 1024\nend\n");
}
END_TEST

static bool may_be_in_a_key(int byte)
{
    return byte > 0x20 && byte != 0x7f;
}

static void expect_byte_in_a_key(int byte)
{
    char input[] = "get aXb\r\nget a\r\n", expected[256], name[32];
    input[5] = (char)byte;
    if (may_be_in_a_key(byte) && (byte > 0x7e || byte == '\\'))
        snprintf(expected, sizeof(expected), "get key=a\\%02xb\nget key=a\n" OK, (unsigned)byte);
    else if (may_be_in_a_key(byte))
        snprintf(expected, sizeof(expected), "get key=a%cb\nget key=a\n" OK, byte);
    else if (byte == ' ')
        snprintf(expected, sizeof(expected), GET_USAGE "get key=a\n" OK);
    else if (byte == '\n')
        snprintf(expected, sizeof(expected), "get key=a\n" UNKNOWN "get key=a\n" OK);
    else
        snprintf(expected, sizeof(expected), BAD_KEY "get key=a\n" OK);
    snprintf(name, sizeof(name), "byte %02x in a key", (unsigned)byte);
    expect_stream(name, input, sizeof(input) - 1, expected);
}

static void expect_byte_in_a_value(int byte)
{
    char input[] = "set a 0 3\r\naXb\r\nget a\r\n", expected[256], name[32];
    input[12] = (char)byte;
    if (byte > 0x20 && byte < 0x7f && byte != '\\')
        snprintf(expected, sizeof(expected), "set key=a value=a%cb ttl=0 compare=0\nget key=a\n" OK,
                 byte);
    else
        snprintf(expected, sizeof(expected),
                 "set key=a value=a\\%02xb ttl=0 compare=0\nget key=a\n" OK, (unsigned)byte);
    snprintf(name, sizeof(name), "byte %02x in a value", (unsigned)byte);
    expect_stream(name, input, sizeof(input) - 1, expected);
}

/* `_i`: slices of the bytes; each would be a process of its own, which is slow under valgrind. */
#define SLICES 8

START_TEST(a_byte_in_a_key)
{
    for (int byte = _i; byte < 256; byte += SLICES)
        expect_byte_in_a_key(byte);
}
END_TEST

START_TEST(a_byte_in_a_value)
{
    for (int byte = _i; byte < 256; byte += SLICES)
        expect_byte_in_a_value(byte);
}
END_TEST

static void expect_missing(const char *input, const char *expected)
{
    char missing[TEXT_MISSING_MAX];
    text_missing((const uint8_t *)input, strlen(input), missing);
    ck_assert_str_eq(missing, expected);
}

START_TEST(what_is_missing_at_the_end_is_named)
{
    expect_missing("get a", "expected the end of a line");
    expect_missing("set a 0 5\r\nhel",
                   "expected 5 bytes of a value and a line end, and only 3 bytes "
                   "came");
    expect_missing("set a 0 8\r\none\ntwo\n", "expected a line end after the 8 bytes of the value");
    expect_missing("cas a 0 0 3\r\nabc\r", "expected a line end after the 3 bytes of the value");
}
END_TEST

START_TEST(need_is_exact_for_a_value)
{
    static const char input[] = "set a 0 10\r\n0123456789\r\n";
    struct text_parsed parsed;
    text_parse((const uint8_t *)input, 12, VALUE_MAX, &parsed);
    ck_assert_int_eq(parsed.status, TEXT_NEED_MORE);
    ck_assert_uint_eq(parsed.need, 12 + 10 + 1);
    text_parse((const uint8_t *)input, 23, VALUE_MAX, &parsed);
    ck_assert_int_eq(parsed.status, TEXT_NEED_MORE);
    ck_assert_uint_eq(parsed.need, 12 + 10 + 2);
    text_parse((const uint8_t *)input, 24, VALUE_MAX, &parsed);
    ck_assert_int_eq(parsed.status, TEXT_REQUEST);
    ck_assert_ptr_eq(parsed.request.op.pair[1].bytes, input + 12); /* where it lies: no copy */
}
END_TEST

/* -- Printing ----------------------------------------------------------------------------------- */

static const struct {
    struct reply reply;
    const char *head;
} prints[] = {
    { { .type = REPLY_STORED, .version = 1 }, "OK 1\r\n" },
    { { .type = REPLY_STORED, .version = UINT64_MAX }, "OK 18446744073709551615\r\n" },
    { { .type = REPLY_DONE }, "OK\r\n" },
    { { .type = REPLY_PRODUCT, .text = "1.0" }, "VERSION 1.0\r\n" },
    { { .type = REPLY_ERROR, .error = REPLY_REDIRECT, .text = "localhost 9001" },
      "ERR_REDIRECT localhost 9001\r\n" },
    { { .type = REPLY_ERROR, .error = REPLY_UNAVAILABLE, .text = "no leader" },
      "ERR_UNAVAILABLE no leader\r\n" },
    { { .type = REPLY_ERROR, .error = REPLY_TIMEOUT, .text = "x" }, "ERR_TIMEOUT x\r\n" },
    { { .type = REPLY_ERROR, .error = REPLY_NOT_FOUND }, "ERR_NOT_FOUND\r\n" },
    { { .type = REPLY_ERROR, .error = REPLY_VERSION_DIFFERS, .version = 2 }, "ERR_VERSION 2\r\n" },
    { { .type = REPLY_ERROR, .error = REPLY_MALFORMED, .text = "x" }, "ERR_CMD_ERR x\r\n" },
    { { .type = REPLY_ERROR, .error = REPLY_TOO_LARGE, .version = 250 }, "ERR_TOO_LARGE 250\r\n" },
    { { .type = REPLY_ERROR, .error = REPLY_BUSY, .text = "x" }, "ERR_BUSY x\r\n" },
    { { .type = REPLY_ERROR, .error = REPLY_NO_SPACE, .text = "disk" }, "ERR_NO_SPACE disk\r\n" },
    { { .type = REPLY_ERROR, .error = REPLY_REFUSED, .text = "node 3 is a member already" },
      "ERR_REFUSED node 3 is a member already\r\n" },
    { { .type = REPLY_ERROR, .error = REPLY_REFUSED, .text = "a\r\nOK 1" },
      "ERR_REFUSED a??OK 1\r\n" },
};
#define PRINT_COUNT ((int)(sizeof(prints) / sizeof(prints[0])))

START_TEST(a_reply_is_printed)
{
    struct text_printed printed;
    text_print(&prints[_i].reply, &printed);
    ck_assert_msg(printed.head_size == strlen(prints[_i].head) &&
                      memcmp(printed.head, prints[_i].head, printed.head_size) == 0,
                  "expected %s got %.*s", prints[_i].head, (int)printed.head_size,
                  (const char *)printed.head);
    ck_assert_ptr_null(printed.value);
}
END_TEST

#define NUMBER(n) \
    { \
        .type = KV_REPLY_NUMBER, .number = (n) \
    }
#define VALUE_OF(n) \
    { \
        .type = KV_REPLY_BYTES, .size = (n) \
    }
#define GETM(size, version, left) \
    { \
        { .type = KV_REPLY_ARRAY, .number = 3 }, VALUE_OF(size), NUMBER(version), NUMBER(left) \
    }

/* What the store tells, and which piece of it has the value; -1: none. */
static const struct {
    struct kv_reply pieces[TEXT_ELEMENTS_MAX];
    const char *head;
    int value;
} answers[] = {
    { { { .type = KV_REPLY_OK, .number = 9 } }, "OK 9\r\n", -1 },
    { { { .type = KV_REPLY_NUMBER, .form = KV_FORM_VERSION, .number = 1 } }, "OK 1\r\n", -1 },
    { { NUMBER(1) }, "DELETED\r\n", -1 },
    { { NUMBER(0) }, "ERR_NOT_FOUND\r\n", -1 },
    { { { .type = KV_REPLY_NULL } }, "ERR_NOT_FOUND\r\n", -1 },
    { { { .type = KV_REPLY_ERROR, .error = KV_OTHER_VERSION } }, "ERR_NOT_FOUND\r\n", -1 },
    { { { .type = KV_REPLY_ERROR, .error = KV_OTHER_VERSION, .number = 2 } },
      "ERR_VERSION 2\r\n",
      -1 },
    { { VALUE_OF(0) }, "VALUE 0\r\n", 0 },
    { { VALUE_OF(1048576) }, "VALUE 1048576\r\n", 0 },
    { GETM(5, 7, -1), "VALUE 7 0 5\r\n", 1 },
    { GETM(5, 7, 0), "VALUE 7 1 5\r\n", 1 }, /* not 0: that is never */
    { GETM(5, 7, 1), "VALUE 7 1 5\r\n", 1 },
    { GETM(0, 7, 1000), "VALUE 7 1 0\r\n", 1 },
    { GETM(0, 7, 1001), "VALUE 7 2 0\r\n", 1 },
    { { { .type = KV_REPLY_ERROR_TEXT } },
      "ERR_TOO_LARGE ClientMemoryBytes: the value is larger than this node may send\r\n",
      -1 },
    { { { .type = KV_REPLY_ARRAY, .number = 3 },
        { .type = KV_REPLY_ERROR_TEXT },
        NUMBER(1),
        NUMBER(-1) },
      "ERR_TOO_LARGE ClientMemoryBytes: the value is larger than this node may send\r\n",
      -1 },
};

START_TEST(an_answer_is_printed)
{
    const struct reply reply = text_reply_of(answers[_i].pieces);
    struct text_printed printed;
    text_print(&reply, &printed);
    ck_assert_msg(printed.head_size == strlen(answers[_i].head) &&
                      memcmp(printed.head, answers[_i].head, printed.head_size) == 0,
                  "expected %s got %.*s", answers[_i].head, (int)printed.head_size,
                  (const char *)printed.head);
    ck_assert_ptr_eq(printed.value,
                     answers[_i].value < 0 ? NULL : &answers[_i].pieces[answers[_i].value]);
}
END_TEST

START_TEST(long_words_are_cut)
{
    char *text = repeat("", 'x', 5000, "");
    struct reply reply = { .type = REPLY_ERROR, .error = REPLY_REFUSED, .text = text };
    struct text_printed printed;
    text_print(&reply, &printed);
    ck_assert_uint_eq(printed.head_size, TEXT_HEAD_MAX);
    ck_assert(memcmp(printed.head + TEXT_HEAD_MAX - 3, "x\r\n", 3) == 0);
    free(text);
}
END_TEST

static void expect_lines(enum reply_type type, const char *text, const char *expected)
{
    struct reply reply = { .type = type, .text = text };
    uint8_t bytes[64];
    size_t size = text_print_lines(&reply, NULL, 0);

    ck_assert(text_has_lines(&reply));
    ck_assert_uint_eq(size, strlen(expected));
    ck_assert_uint_lt(size, sizeof(bytes));
    for (size_t space = 0; space <= size; space++) {
        memset(bytes, '#', sizeof(bytes));
        ck_assert_uint_eq(text_print_lines(&reply, bytes, space), size);
        ck_assert(memcmp(bytes, expected, space) == 0);
        ck_assert(bytes[space] == '#');
    }
}

START_TEST(lines_are_printed)
{
    expect_lines(REPLY_STATUS, "role leader\nterm 4\n",
                 "STAT role leader\r\nSTAT term 4\r\nEND\r\n");
    expect_lines(REPLY_STATUS, "role leader\nterm 4", "STAT role leader\r\nSTAT term 4\r\nEND\r\n");
    expect_lines(REPLY_MEMBERS, "0 voter a 9000 8000\n1 learner b 1 2\n",
                 "MEMBER 0 voter a 9000 8000\r\nMEMBER 1 learner b 1 2\r\nEND\r\n");
    expect_lines(REPLY_MEMBERS, "", "END\r\n");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("text");
    TCase *parse = tcase_create("parse");
    tcase_set_timeout(parse, 120);
    tcase_add_loop_test(parse, a_stream_means_the_same_however_it_is_cut, 0, ROW_COUNT);
    tcase_add_test(parse, a_key_has_at_most_250_bytes);
    tcase_add_test(parse, a_line_has_at_most_1024_bytes);
    tcase_add_test(parse, a_value_may_follow_a_long_line_so_it_ends_the_stream);
    tcase_add_test(parse, a_long_line_of_http_ends_the_stream);
    tcase_add_test(parse, what_is_missing_at_the_end_is_named);
    tcase_add_loop_test(parse, a_byte_in_a_key, 0, SLICES);
    tcase_add_loop_test(parse, a_byte_in_a_value, 0, SLICES);
    tcase_add_test(parse, need_is_exact_for_a_value);
    suite_add_tcase(suite, parse);

    TCase *print = tcase_create("print");
    tcase_add_loop_test(print, a_reply_is_printed, 0, PRINT_COUNT);
    tcase_add_loop_test(print, an_answer_is_printed, 0, (int)(sizeof answers / sizeof answers[0]));
    tcase_add_test(print, long_words_are_cut);
    tcase_add_test(print, lines_are_printed);
    suite_add_tcase(suite, print);

    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
