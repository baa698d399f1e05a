/* The words of commands, and the ops that come of them (server/client/redis/syntax.h). */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "server/client/redis/arguments.h"

#define ARGUMENTS_MAX 16
#define TEXT_SIZE 512

/* Cut at spaces; `text` must stay. Returns how many. */
static uint32_t cut(const char *text, struct kv_argument arguments[ARGUMENTS_MAX])
{
    uint32_t count = 0;

    for (text += strspn(text, " "); *text != '\0'; text += strspn(text, " ")) {
        size_t size = strcspn(text, " ");
        ck_assert_uint_lt(count, ARGUMENTS_MAX);
        arguments[count++] = (struct kv_argument){ (const uint8_t *)text, (uint32_t)size };
        text += size;
    }
    return count;
}

/* "options number number argument…": options as hexadecimal digits, arguments that are no text as #number. */
static void print_call(const struct command_scratch *scratch, char text[TEXT_SIZE])
{
    struct kv_op op = scratch->op;
    struct kv_argument argument;
    size_t offset = 0;
    int size = snprintf(text, TEXT_SIZE, "%x %" PRId64 " %" PRId64, op.options, op.numbers[0],
                        op.numbers[1]);

    if (scratch->size > 0) {
        op.arguments = scratch->bytes;
        op.arguments_size = scratch->size;
    }
    while (kv_op_next(&op, &offset, &argument)) {
        bool is_text = argument.size == 0 || argument.bytes[argument.size - 1] >= ' ';
        size_t left = TEXT_SIZE - (size_t)size;
        size += is_text ? snprintf(text + size, left, " %.*s", (int)argument.size,
                                   (const char *)argument.bytes)
                        : snprintf(text + size, left, " #%" PRIu64,
                                   bytes_load(argument.bytes, argument.size));
    }
}

/* What is made of a request: the call, or the error. NULL: the command of this name. */
static void ask(const struct command *command, const char *line, uint32_t level,
                char text[TEXT_SIZE])
{
    struct command_scratch scratch = { 0 };
    struct kv_argument arguments[ARGUMENTS_MAX];
    const struct command_input input = {
        .arguments = arguments,
        .count = cut(line, arguments),
        .key_max = 10,
        .value_max = 100,
        .unix_ms = INT64_C(1700000000000),
        .random = 77,
        .level = level,
    };
    struct request request = { 0 };
    const struct command *found = command != NULL ? command : command_find(&arguments[0]);

    const char *error = command_check(found, &input, &scratch);
    if (error == NULL && command != NULL)
        error = words_read(command, &input, &scratch);
    else if (error == NULL)
        error = command_make(found, &input, &scratch, &request);
    if (error == NULL)
        print_call(&scratch, text);
    else
        snprintf(text, TEXT_SIZE, "%s", error);
    command_scratch_release(&scratch);
}

/* -- What words can say -------------------------------------------------------------------------------- */

#define SYNTAX "ERR syntax error"
#define NO_NUMBER "ERR value is not an integer or out of range"
#define WRONG_COUNT "ERR wrong number of arguments for 'x' command"

#define ZADD "key [NX|XX] [GT|LT] [CH] [INCR] (number value)+"
#define ZUNION "count key* [WEIGHTS number*] [AGGREGATE (SUM|MIN|MAX)] [WITHSCORES]"
#define LPOS "key value [RANK number] [COUNT number] [MAXLEN number]"
#define ZRANGE "key value value [BYSCORE|BYLEX] [REV] [LIMIT number number] [WITHSCORES]"
#define LMPOP "count key* (LEFT|RIGHT) [COUNT count]"

/* clang-format off */
static const struct {
    const char *words, *request, *expected; /* the call without its opcode */
} rows[] = {
    { "", "x", "0 0 0" },
    { "", "x a", WRONG_COUNT },
    { "key", "x", WRONG_COUNT },
    { "key", "x 12345678901", "ERR a key has at most 10 bytes here (KeyBytes)" },
    { "key value", "x k v", "0 0 0 k v" },
    { "key number value", "x k -5 v", "0 -5 0 k v" },
    { "key number value", "x k v v", NO_NUMBER },
    { "key number number number", "x k 1 2 3", "0 1 2 k #3" },
    { "key value+", "x k", WRONG_COUNT },
    { "key value+", "x k a b c", "0 0 0 k a b c" },
    { "key (value value)+", "x k f 1 g 2", "0 0 0 k f 1 g 2" },
    { "key (value value)+", "x k f 1 g", WRONG_COUNT },
    { "key+ number", "x k l 5", "0 5 0 k l" },
    { "key random [number]", "x k", "0 77 0 k" },
    { "key random [number]", "x k 3", "0 77 3 k" },
    { "key random [number [WITHVALUES]]", "x k 3 withvalues", "1 77 3 k" },
    { "key random [number [WITHVALUES]]", "x k 3 withvalues withvalues", SYNTAX },
    { "key random [number [WITHVALUES]]", "x k withvalues", NO_NUMBER },
    { "key (BEFORE|AFTER) value value", "x k after a b", "2 0 0 k a b" },
    { "key (BEFORE|AFTER) value value", "x k Before a b", "1 0 0 k a b" },
    { "key (BEFORE|AFTER) value value", "x k between a b", SYNTAX },
    { "key (BEFORE|AFTER) value value", "x k befor a b", SYNTAX },
    { "key (BEFORE|AFTER) value value", "x k beforee a b", SYNTAX },
    { ZADD, "x k 1 a", "0 0 0 k #1 a" },
    { ZADD, "x k ch xx 1 a 2 b", "12 0 0 k #1 a #2 b" },
    { ZADD, "x k nx nx lt 1 a", "9 0 0 k #1 a" },
    { ZADD, "x k nx xx 1 a", SYNTAX },
    { ZADD, "x k incr ch", SYNTAX },
    { ZADD, "x k 1 a 2", SYNTAX },
    { ZADD, "x k 1 a b c", NO_NUMBER },
    { ZUNION, "x 2 a b", "0 2 0 a b" },
    { ZUNION, "x 2 a", SYNTAX },
    { ZUNION, "x 0 a", SYNTAX },
    { ZUNION, "x 2 a b c", SYNTAX },
    { ZUNION, "x 1 a withscores aggregate max", "32 1 0 a" },
    { ZUNION, "x 1 a aggregate max aggregate sum", "6 1 0 a" },
    { ZUNION, "x 1 a aggregate", SYNTAX },
    { ZUNION, "x 2 a b weights 5 6 withscores", "21 2 0 a b #5 #6" },
    { ZUNION, "x 2 a b weights 5 6 aggregate min weights 7 8", "b 2 0 a b #7 #8" },
    { ZUNION, "x 2 a b weights 5", SYNTAX },
    { LPOS, "x k v maxlen 5 rank -1", "5 -1 0 k v #5" },
    { LPOS, "x k v maxlen 5 count 3 maxlen 6", "6 0 3 k v #6" },
    { ZRANGE, "x k 1 5", "0 0 0 k 1 5" },
    { ZRANGE, "x k 1 5 limit 0 7 rev bylex", "e 0 7 k 1 5" },
    { ZRANGE, "x k 1 5 limit 0", SYNTAX },
    { LMPOP, "x 2 a b right", "2 2 0 a b" },
    { LMPOP, "x 2 a b left count 9", "5 2 9 a b" },
    { LMPOP, "x 2 a b count 9", SYNTAX },
    { "key [NX|EX seconds]", "x k ex 2 ex 3", "42 3000 0 k" },
    { "key [NX|EX seconds]", "x k ex never more", SYNTAX },
    { "key [NX|EX seconds]", "x k ex never", NO_NUMBER },
    { "key [NX|EX seconds]", "x k ex 0", "ERR invalid expire time in 'x' command" },
};
/* clang-format on */
#define ROWS ((int)(sizeof rows / sizeof rows[0]))

START_TEST(words_make_the_call)
{
    const struct command command = { .name = "x", .words = rows[_i].words };
    char text[TEXT_SIZE];

    ask(&command, rows[_i].request, ENTRY_LEVEL_OPS, text);
    ck_assert_msg(strcmp(text, rows[_i].expected) == 0, "%s: %s: %s", rows[_i].words,
                  rows[_i].request, text);
}
END_TEST

/* -- Where the keys are -------------------------------------------------------------------------------- */

static const struct {
    const char *words;
    int arity, first, last, step, count;
} places[] = {
    { "", 1, 0, 0, 0, 0 },
    { "value [value+]", -2, 0, 0, 0, 0 },
    { "key", 2, 1, 1, 1, 0 },
    { "key random [number]", -2, 1, 1, 1, 0 },
    { "key key (LEFT|RIGHT)", 4, 1, 2, 1, 0 },
    { "key key+", -3, 1, -1, 1, 0 },
    { "(key value)+", -3, 1, -1, 2, 0 },
    { "key+ number", -3, 1, -2, 1, 0 },
    { "key numkeys key*", -4, 1, 1, 1, 2 },
    { "value script-keys key* [value+]", -3, 0, 0, 0, 2 },
    { "(AND|OR) key key+", -4, 2, -1, 1, 0 },
    { "value [key [SAMPLES number]]", -2, 2, 2, 1, 0 },
    { ZADD, -4, 1, 1, 1, 0 },
    { ZUNION, -3, 0, 0, 0, 1 },
    { "key " ZUNION, -4, 1, 1, 1, 2 },
};
#define PLACES ((int)(sizeof places / sizeof places[0]))

START_TEST(words_say_where_the_keys_are)
{
    struct command_words words = { 0 };

    words_parse(&words, places[_i].words);
    ck_assert_int_eq(words.arity, places[_i].arity);
    ck_assert_int_eq(words.first_key, places[_i].first);
    ck_assert_int_eq(words.last_key, places[_i].last);
    ck_assert_int_eq(words.key_step, places[_i].step);
    ck_assert_int_eq(words.key_count, places[_i].count);
}
END_TEST

/* -- What is in logs ----------------------------------------------------------------------------------- */

/* These bits and numbers may not change: calls of older versions have them. */
static const char *const old[][2] = {
    { "set k v nx", "1 0 0 k v" },
    { "set k v keepttl get xx", "32 0 0 k v" },
    { "set k v ex 5", "40 5000 0 k v" },
    { "set k v pxat 5", "80 5 0 k v" },
    { "setnx k v", "1 0 0 k v" },
    { "getdel k", "10 0 0 k" },
    { "getex k persist", "100 0 0 k" },
    { "expire k 5 nx", "41 5000 0 k" },
    { "pexpireat k 5 xx gt", "86 5 0 k" },
    { "pexpireat k -5 lt", "88 -5 0 k" },
    { "ttl k", "200 0 0 k" },
    { "expiretime k", "280 0 0 k" },
    { "copy a b", "1 0 0 a b" },
    { "copy a b replace", "0 0 0 a b" },
    { "bitcount k", "0 0 -1 k" },
    { "bitcount k 1 2 bit", "400 1 2 k" },
    { "bitpos k 1 5", "0 5 -1 k #1" },
    { "bitpos k 1 5 6 byte", "800 5 6 k #1" },
    { "bitop not a b", "0 3 0 a b" },
    { "lcs a b idx withmatchlen minmatchlen 4", "0 4 3 a b" },
    { "raftkv.cas k 7 v px 5", "40 5 7 k v" },
    { "scan 0", "0 0 10" },
    { "scan 5 match a type hash count 3 match b", "1000 5 3 b" },
    { "scan 5 type hash type string", "0 5 10" },
    { "flushall async", "0 0 0" },
    { "randomkey", "0 77 0" },
};

START_TEST(options_have_the_bits_that_are_in_logs)
{
    char text[TEXT_SIZE];

    ask(NULL, old[_i][0], ENTRY_LEVEL_OPS, text);
    ck_assert_msg(strcmp(text, old[_i][1]) == 0, "%s: %s", old[_i][0], text);
}
END_TEST

/* -- What words cannot say ---------------------------------------------------------------------------- */

static const char *const special[][2] = {
    { "decrby k 5", "0 -5 0 k" },
    { "decrby k -9223372036854775808", "ERR decrement would overflow" },
    { "expire k 5 ge", "ERR Unsupported option ge" },
    { "expire k 5 xx nx", "ERR NX and XX, GT or LT options at the same time are not compatible" },
    { "expire k 5 gt lt", "ERR GT and LT options at the same time are not compatible" },
    { "copy a a", "ERR source and destination objects are the same" },
    { "move k 0", "ERR source and destination objects are the same" },
    { "swapdb x 0", "ERR invalid first DB index" },
    { "swapdb 0 x", "ERR invalid second DB index" },
    { "publish a b", "0 0 0 a b" },
    { "lcs a b len idx", "ERR If you want both the length and indexes, please just use IDX." },
    { "bitop not k a b", "ERR BITOP NOT must be called with a single source key." },
    { "hrandfield k 4611686018427387904 withvalues", "ERR value is out of range" },
    { "sintercard 3 a b", "ERR Number of keys can't be greater than number of args" },
    { "sintercard 2 a b limit 7", "0 7 0 a b" },
    { "lpop k 5", "800 0 5 k" },
    { "lpop k 1 2", "ERR wrong number of arguments for 'lpop' command" },
    { "lmpop 1 k left count 5", "800 0 5 k" },
    { "lmpop 1 k left count 5 count 5", "ERR syntax error" },
    { "lrem k -9223372036854775808 a", "0 -9223372036854775807 0 k a" },
    { "lpos k a rank 0", "ERR RANK can't be zero: use 1 to start from the first match, 2 from the "
                         "second ... or use negative to start from the end of the list" },
    { "lpos k a rank -9223372036854775808", "ERR value is out of range, value must between "
                                            "-9223372036854775807 and 9223372036854775807" },
    { "object freq k",
      "ERR only OBJECT ENCODING and REFCOUNT are known here: use of keys is not tracked" },
    { "object refcount", "ERR wrong number of arguments for 'object|refcount' command" },
    { "memory usage k samples x", "ERR value is not an integer or out of range" },
    { "zadd k nan a", "ERR value is not a valid float" },
    { "zadd k 1x a", "ERR value is not a valid float" },
    { "zadd k nx xx 1 a", "ERR XX and NX options at the same time are not compatible" },
    { "zadd k gt lt 1 a", "ERR GT, LT, and/or NX options at the same time are not compatible" },
    { "zadd k incr 1 a 2 b", "ERR INCR option supports a single increment-element pair" },
    { "zcount k 1 (x", "ERR min or max is not a float" },
    { "zlexcount k - b", "ERR min or max not valid string range item" },
    { "zrange k 1 2 limit 0 1",
      "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX" },
    { "zrange k - + bylex withscores",
      "ERR syntax error, WITHSCORES not supported in combination with BYLEX" },
    { "zunion 0 a", "ERR at least 1 input key is needed for 'zunion' command" },
    { "zunion 2 a", "ERR syntax error" },
    { "zunion 2 a b weights 1 x", "ERR weight value is not a float" },
    { "zdiff 1 a aggregate sum", "ERR syntax error" },
};

START_TEST(special_functions_make_the_call)
{
    char text[TEXT_SIZE];

    ask(NULL, special[_i][0], ENTRY_LEVEL_KNOWN, text);
    ck_assert_msg(strcmp(text, special[_i][1]) == 0, "%s: %s", special[_i][0], text);
}
END_TEST

/* Nodes below level 5 do not know the option. */
START_TEST(about_trims_exactly_until_all_nodes_are_new)
{
    static const char *const lines[] = { "xtrim k maxlen ~ 5", "xadd k maxlen ~ 5 * f v" };
    char text[TEXT_SIZE];

    ask(NULL, lines[_i], ENTRY_LEVEL_DATABASES, text);
    ck_assert_msg(strncmp(text, "800 5 0 k", 9) == 0, "%s", text);
    ask(NULL, lines[_i], ENTRY_LEVEL_0_3, text);
    ck_assert_msg(strncmp(text, "804 5 0 k", 9) == 0, "%s", text);
}
END_TEST

/* -- All rows ------------------------------------------------------------------------------------------ */

START_TEST(hyperloglog_is_kept_from_older_nodes)
{
    static const char *const commands[] = { "PFADD k a", "PFCOUNT k", "PFMERGE k" };
    char text[TEXT_SIZE];

    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        ask(NULL, commands[i], ENTRY_LEVEL_DATABASES, text);
        ck_assert_ptr_nonnull(strstr(text, "upgrade the others"));
        ask(NULL, commands[i], ENTRY_LEVEL_0_3, text);
        ck_assert_ptr_null(strstr(text, "ERR"));
    }
}
END_TEST

START_TEST(rows_are_in_order)
{
    for (size_t i = 0; command_at(i) != NULL; i++) {
        const char *name = command_at(i)->name;
        const struct kv_argument argument = { (const uint8_t *)name, (uint32_t)strlen(name) };
        ck_assert(i == 0 || strcmp(command_at(i - 1)->name, name) < 0);
        ck_assert_ptr_eq(command_find(&argument), command_at(i));
        ck_assert_uint_eq(command_number(command_at(i)), i);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("command_words");
    TCase *tcase = tcase_create("all");

    tcase_add_loop_test(tcase, words_make_the_call, 0, ROWS);
    tcase_add_loop_test(tcase, words_say_where_the_keys_are, 0, PLACES);
    tcase_add_loop_test(tcase, options_have_the_bits_that_are_in_logs, 0,
                        (int)(sizeof old / sizeof old[0]));
    tcase_add_loop_test(tcase, special_functions_make_the_call, 0,
                        (int)(sizeof special / sizeof special[0]));
    tcase_add_loop_test(tcase, about_trims_exactly_until_all_nodes_are_new, 0, 2);
    tcase_add_test(tcase, hyperloglog_is_kept_from_older_nodes);
    tcase_add_test(tcase, rows_are_in_order);
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
