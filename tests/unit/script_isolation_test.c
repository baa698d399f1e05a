/* Scripts share an interpreter and its libraries. Each may change all that it can reach, and none may leave anything
 * for the next. */
#include <check.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/script/state.h"
#include "server/script/stored_reply.h"

#define MEMORY_MAX (16u << 20)

#ifdef SCRIPT_HAS_CJSON
#define AND_CJSON ", 'cjson'"
#else
#define AND_CJSON
#endif
#define LIBRARIES \
    "{'redis', 'string', 'table', 'math', 'os', 'bit', 'cmsgpack', 'struct'" AND_CJSON "}"
/* `library` and `key` are each library in turn, and one of its functions. */
#define FOR_EACH(body) \
    "local keys = {redis = 'call', string = 'len', table = 'concat', math = 'floor', os = " \
    "'clock', " \
    "bit = 'band', cmsgpack = 'pack', struct = 'pack', cjson = 'encode'} " \
    "for _, name in ipairs(" LIBRARIES ") do local library, key = _G[name], keys[name] " body \
    " end "

/* Describes all that a script can see. It looks a name up before it walks through the library, since that makes a
 * copy. */
static const char witness[] =
    "local seen = {} local function see(...) for i = 1, select('#', ...) do "
    "  seen[#seen + 1] = tostring((select(i, ...))):gsub(': 0x%x+', '') end end "
    "for name in pairs({x = 1, [1] = 1}) do see(pcall(function() return _G[name] end)) end "
    "see(getmetatable(_G), getmetatable(''), ('').x, ('ab'):len(), #KEYS, #ARGV, KEYS.x, ARGV.x) "
    "see(getmetatable(KEYS), tonumber('7'), type(unpack), redis.call('get') == false) "
#ifdef SCRIPT_HAS_CJSON
    "see(cjson.encode({1 / 3}), pcall(cjson.encode, {[20] = 1})) see(pcall(cjson.encode, 1 / 0)) "
    "see(pcall(cjson.decode, '[[[0x10]]]')) see(cjson.encode({{{}}}), cjson.encode_keep_buffer()) "
#endif
    FOR_EACH("see(library.x, library[1], library[key], #library) local all = {} "
             "for k, v in pairs(library) do all[#all + 1] = tostring(k) .. '=' .. type(v) end "
             "table.sort(all) see(table.concat(all, ' '), getmetatable(library))") "return "
                                                                                   "table.concat("
                                                                                   "seen, '|')";

/* Each sees its own change. */
static const char *const vandals[] = {
    FOR_EACH("library.x = 1 assert(_G[name].x == 1 and library[key])"),
    FOR_EACH("library[key] = nil assert(_G[name][key] == nil)"),
    FOR_EACH("library[key] = 7 assert(_G[name][key] == 7)"),
    FOR_EACH("rawset(library, key, nil) assert(library[key] == nil)"),
    FOR_EACH("rawset(library, 'x', 1) assert(library.x == 1)"),
    FOR_EACH("table.insert(library, 5) assert(library[1] == 5 and library[key] and #library == 1)"),
    FOR_EACH("setmetatable({}, {__newindex = library}).x = 1 assert(library.x == 1)"),
    FOR_EACH("setmetatable(library, {__index = function() return 1 end}) "
             "assert(library.x == 1 and library[key] ~= 1)"),
    "local pairs = pairs " FOR_EACH(
        "for k in pairs(library) do library[k] = nil end assert(not library[key])"),
    FOR_EACH("local m = getmetatable(library) if m then m.__index.x = 1 end assert(m == nil)"),
    FOR_EACH("assert(library.__index == nil and library.__newindex == nil) _G[name] = {x = 1}"),
    "rawset(_G, 'x', 1) rawset(_G, 1, 1) assert(x == 1)",
    "tonumber = tonumber and 1 rawset(_G, 'unpack', 2) assert(tonumber + unpack == 3)",
    "assert(not pcall(setmetatable, _G, {})) assert(not pcall(function() x = 1 end))",
    "KEYS.x = 1 ARGV.x = 1 ARGV[1] = 1 setmetatable(KEYS, {}) KEYS = {1}",
    "string.x = 1 string.len = nil assert(getmetatable('') == false and ('').__index == nil)",
    "redis.setresp(3) assert(redis.call('get') == nil)",
    "rawset(_G, 'x', ('x'):rep(7e6))",
    "string.x = ('x'):rep(7e6)",
#ifdef SCRIPT_HAS_CJSON
    "local encode = cjson.encode cjson.encode_number_precision(3) assert(encode(1 / 3) == '0.333')",
    "cjson.encode_sparse_array(true) assert(cjson.encode({[20] = 1}) == '{\"20\":1}')",
    "cjson.encode_invalid_numbers(true) assert(cjson.encode(1 / 0) == 'inf')",
    "cjson.encode_max_depth(1) assert(not pcall(cjson.encode, {{}}))",
    "cjson.decode_max_depth(1) assert(not pcall(cjson.decode, '[[]]'))",
    "cjson.decode_invalid_numbers(false) assert(not pcall(cjson.decode, '0x10'))",
    "cjson.encode_keep_buffer(false) assert(not cjson.encode_keep_buffer())",
    ("assert(not pcall(cjson.encode_sparse_array, true, 'wrong')) "
     "assert(cjson.encode_sparse_array())"),
    "for k, f in pairs(cjson) do if k == 'encode_max_depth' then f(1) end end",
    "local set = cjson.encode_max_depth set(5) cjson = nil cjson.encode_max_depth(1) set(1)",
#endif
};

/* How a vandal ends, and the beginning of its answer. */
static const struct {
    const char *source, *answer;
} endings[] = {
    { "return 'done'", "done" },
    { "error({err = 'MY end'})", "MY end" },
    { "while true do end", "ERR the script has taken too long" },
    { "local s = ('x'):rep(1e9)", "ERR the script needs too much memory" },
    { "return ('x'):rep(1e5)", "ERR the answer is too long" },
};

static void op(void *context, const struct kv_argument *arguments, uint32_t count,
               struct script_flags flags, struct buffer *answer)
{
    (void)context, (void)arguments, (void)count, (void)flags;
    stored_reply_put(answer, &(struct kv_reply){ .type = KV_REPLY_NULL });
}

static uint64_t count_looks(void *context)
{
    return ++*(uint64_t *)context;
}

static struct scripts *new_scripts(void)
{
    struct scripts *scripts = scripts_new(&(struct script_host){ .op = op }, MEMORY_MAX);

    ck_assert_ptr_nonnull(scripts);
    return scripts;
}

/* The first piece of the answer, as a text or a number; borrowed until the next call. The script ends when it has looked
 * at the clock so often. */
static const char *run_for(struct scripts *scripts, const char *source, uint64_t looks_max)
{
    static char text[8192];
    uint64_t looks = 0;
    struct script_budget budget = {
        .now_ns = count_looks, .context = &looks, .until_ns = looks_max, .reply_bytes = sizeof text
    };
    const struct script script = { .source = (const uint8_t *)source,
                                   .source_size = (uint32_t)strlen(source),
                                   .budget = &budget };
    struct buffer answer = { 0 };
    struct kv_reply piece;

    scripts_run(scripts, &script, &answer);
    (void)stored_reply_first(buffer_front(&answer), answer.size, &piece);
    if (piece.size > 0)
        snprintf(text, sizeof text, "%.*s", (int)piece.size, (const char *)piece.bytes);
    else
        snprintf(text, sizeof text, "%d", (int)piece.number);
    buffer_release(&answer);
    return text;
}

static const char *run(struct scripts *scripts, const char *source)
{
    return run_for(scripts, source, 1000);
}

static size_t bytes_in_use(struct scripts *scripts)
{
    (void)lua_gc(scripts->lua, LUA_GCCOLLECT, 0);
    return scripts->bytes;
}

START_TEST(a_script_leaves_nothing_for_the_next)
{
    struct scripts *scripts = new_scripts();
    char *before = strdup(run(scripts, witness)), source[1000];

    ck_assert_msg(strstr(before, "error_reply=function") != NULL, "%s", before);
    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++) {
        snprintf(source, sizeof source, "%s %s", vandals[_i], endings[i].source);
        const char *answer = run(scripts, source);
        ck_assert_msg(strncmp(answer, endings[i].answer, strlen(endings[i].answer)) == 0,
                      "%s\nanswers %s", source, answer);
        ck_assert_uint_lt(bytes_in_use(scripts), 1u << 20);
        ck_assert_str_eq(run(scripts, witness), before);
        if (i % 2 == 1)
            scripts_forget(scripts);
    }
    free(before);
    scripts_free(scripts);
}
END_TEST

/* Wherever Lua allocates: also in the middle of the copy of a library, or of a new cjson. */
START_TEST(nor_does_one_that_runs_out_of_memory)
{
    static const char source[] =
#ifdef SCRIPT_HAS_CJSON
        "cjson.encode_max_depth(1) cjson = nil cjson.encode_max_depth(1) "
#endif
        "redis.x = 1 string.len = nil return 'done'";
    struct scripts *scripts = new_scripts();
    char *before = strdup(run(scripts, witness));
    size_t room = 0;

    for (bool is_done = false; !is_done; room += 40) {
        ck_assert_str_eq(run(scripts, source), "done");
        scripts->memory_max = bytes_in_use(scripts) + room;
        is_done = strcmp(run(scripts, source), "done") == 0;
        scripts->memory_max = MEMORY_MAX;
        ck_assert_str_eq(run(scripts, witness), before);
    }
    ck_assert_uint_gt(room, 2000);
    free(before);
    scripts_free(scripts);
}
END_TEST

/* Each is the first use of its library. */
static const struct {
    const char *source, *answer;
} plain_tables[] = {
    { "local n = 0 for _ in pairs(bit) do n = n + 1 end return n", "12" },
    { "return (next(os))", "clock" },
    { "local step = pairs({}) return (step(os))", "clock" },
    { "return type(rawget(redis, 'call'))", "function" },
    { "return tostring(getmetatable(redis))", "nil" },
    { "return type(setmetatable(redis, nil).call)", "function" },
    { "return table.foreach(os, function(key) return key end)", "clock" },
    { "return cmsgpack.pack(os)", "\x81\xa5"
                                  "clock\xc0" },
    { "return {map = bit}", "12" },
    { "return {set = bit}", "12" },
    { "return tostring(redis == _G.redis)", "true" },
    { "return setmetatable({}, {__index = string}).upper('a')", "A" },
    { "return select(2, pcall(function() local t = rawget(1) end))",
      "user_script:1: bad argument #1 to 'rawget' (table expected, got number)" },
    { "return select(2, pcall(function() return _G['cjson\\0'] end))",
      "user_script:1: Script attempted to access nonexistent global variable 'cjson'" },
#ifdef SCRIPT_HAS_CJSON
    { "return select(2, pcall(cjson.encode, os))",
      "Cannot serialise function: type not supported" },
    { "return select(2, pcall(function() cjson.encode_max_depth(1, 2) end))",
      "user_script:1: bad argument #2 to 'encode_max_depth' (found too many arguments)" },
#endif
};

START_TEST(a_library_is_a_plain_table)
{
    struct scripts *scripts = new_scripts();

    ck_assert_str_eq(run(scripts, plain_tables[_i].source), plain_tables[_i].answer);
    scripts_free(scripts);
}
END_TEST

START_TEST(a_run_builds_no_library)
{
    static const char source[] = "local _ = redis.call, string.len, table.concat, math.floor "
#ifdef SCRIPT_HAS_CJSON
                                 "_ = cjson.encode, cjson.encode_max_depth()"
#endif
        ;
    struct scripts *scripts = new_scripts();

    (void)run(scripts, source);
    const size_t before = bytes_in_use(scripts);
    (void)lua_gc(scripts->lua, LUA_GCSTOP, 0);
    (void)run(scripts, source);
    ck_assert_uint_lt(scripts->bytes - before, 1500); /* a copy of `redis` alone has more */
    scripts_free(scripts);
}
END_TEST

START_TEST(free_blocks_are_used_again_and_have_a_bound)
{
    struct scripts *scripts = new_scripts();

    ck_assert_str_eq(
        run_for(scripts, "local t = {} for i = 1, 5e4 do t[i] = {i} end return #t", UINT64_MAX),
        "50000");
    (void)bytes_in_use(scripts);
    ck_assert_uint_le(scripts->blocks.kept_bytes, BLOCKS_KEPT_BYTES_MAX);
    ck_assert_uint_gt(scripts->blocks.kept_bytes, BLOCKS_KEPT_BYTES_MAX - BLOCKS_SIZE_MAX);
    ck_assert_str_eq(
        run_for(scripts, "local t = {} for i = 1, 5e3 do t[i] = {i} end return #t", UINT64_MAX),
        "5000");
    ck_assert_uint_lt(scripts->blocks.kept_bytes, BLOCKS_KEPT_BYTES_MAX - 5000 * 64);
    scripts_free(scripts);
}
END_TEST

#ifdef BLOCKS_ARE_POISONED
START_TEST(the_sanitizer_sees_a_use_of_a_free_block)
{
    struct blocks blocks = { 0 };
    uint8_t *block = blocks_get(&blocks, 100);

    blocks_put(&blocks, block, 100);
    ck_assert(__asan_address_is_poisoned(block + 24) && __asan_address_is_poisoned(block + 99));
    ck_assert_ptr_eq(blocks_get(&blocks, 112), block);
    ck_assert_ptr_null(__asan_region_is_poisoned(block, 112));
    free(block);
}
END_TEST
#endif

static void expect_as_printf(double number)
{
    char ours[SCRIPT_NUMBER_SIZE + 1], theirs[sizeof ours];

    for (int digits = 1; digits <= 17; digits++) {
        ours[script_print_number(number, digits, ours)] = '\0';
        snprintf(theirs, sizeof theirs, "%.*g", digits, number);
        if (strcmp(ours, theirs) != 0)
            ck_abort_msg("%s is printed as %s", theirs, ours);
    }
}

START_TEST(numbers_are_printed_as_by_printf)
{
    for (int sign = -1; sign <= 1; sign += 2) {
        for (int power = 0; power < 70; power++) {
            for (int halves = -2; halves <= 2; halves++) {
                expect_as_printf(sign * (pow(10, power) + halves / 2.0));
                expect_as_printf(sign * (pow(2, power) + halves / 2.0));
            }
        }
        expect_as_printf(sign * HUGE_VAL);
    }
    expect_as_printf(NAN);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("isolation");
    tcase_set_timeout(tc, 60);
    tcase_add_loop_test(tc, a_script_leaves_nothing_for_the_next, 0,
                        sizeof vandals / sizeof vandals[0]);
    tcase_add_test(tc, nor_does_one_that_runs_out_of_memory);
    tcase_add_loop_test(tc, a_library_is_a_plain_table, 0,
                        sizeof plain_tables / sizeof plain_tables[0]);
    tcase_add_test(tc, a_run_builds_no_library);
    tcase_add_test(tc, free_blocks_are_used_again_and_have_a_bound);
#ifdef BLOCKS_ARE_POISONED
    tcase_add_test(tc, the_sanitizer_sees_a_use_of_a_free_block);
#endif
    tcase_add_test(tc, numbers_are_printed_as_by_printf);

    Suite *suite = suite_create("script_isolation");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
