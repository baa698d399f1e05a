/* What scripts find in place of functions of Lua and cjson, against these: the same answers and the same errors, for
 * random patterns and random JSON. */
#include <check.h>
#include <lauxlib.h>
#include <lualib.h>
#ifdef SCRIPT_HAS_CJSON
#include <lua-cjson.h>
#endif
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/script/script.h"
#include "server/script/stored_reply.h"
#include "tests/unit/slow.h"

#define CASES 1000
#define TEXT_MAX 12

/* Tries all functions with ARGV[i], ARGV[i + 1], …: subject, pattern, replacement; puts what comes into one text. */
static const char patterns[] =
    "local told = {}\n"
    "local function tell(...)\n"
    "  for i = 1, select('#', ...) do told[#told + 1] = tostring((select(i, ...))) end\n"
    "  told[#told + 1] = '\\n'\n"
    "end\n"
    "local function all(s, p)\n"
    "  local found = {}\n"
    "  for a, b in string.gmatch(s, p) do found[#found + 1] = tostring(a) .. '&' .. tostring(b) "
    "end\n"
    "  return table.concat(found, ' ')\n"
    "end\n"
    "for i = 1, #ARGV, 3 do\n"
    "  local s, p, r = ARGV[i], ARGV[i + 1], ARGV[i + 2]\n"
    "  tell(s, p, r)\n"
    "  tell(pcall(string.find, s, p))\n"
    "  tell(pcall(string.find, s, p, -3))\n"
    "  tell(pcall(string.find, s, p, 2, true))\n"
    "  tell(pcall(string.match, s, p, 2))\n"
    "  tell(pcall(all, s, p))\n"
    "  tell(pcall(string.gsub, s, p, r))\n"
    "  tell(pcall(string.gsub, s, p, {a = 'A', b = false, ab = 5}, 2))\n"
    "  tell(pcall(string.gsub, s, p, function(a, b) return b end))\n"
    "end\n"
    "return table.concat(told, '|')\n";

#ifdef SCRIPT_HAS_CJSON
/* Reads each of ARGV as JSON. */
static const char json[] =
    "local function show(v)\n"
    "  if type(v) == 'string' then return string.format('%q', v) end\n"
    "  if type(v) ~= 'table' then return tostring(v) end\n"
    "  local all = {}\n"
    "  for key, value in pairs(v) do all[#all + 1] = show(key) .. '=' .. show(value) end\n"
    "  table.sort(all)\n"
    "  return '{' .. table.concat(all, ' ') .. '}'\n"
    "end\n"
    "local told = {}\n"
    "for i = 1, #ARGV do\n"
    "  cjson.decode_invalid_numbers(i % 2 == 0)\n"
    "  cjson.decode_max_depth(i % 5 + 2)\n"
    "  local ok, value = pcall(cjson.decode, ARGV[i])\n"
    "  told[i] = string.format('%q', ARGV[i]) .. ' ' .. tostring(ok) .. ' ' .. show(value)\n"
    "end\n"
    "return table.concat(told, '\\n')\n";
#endif

static uint32_t any(uint64_t *random, uint32_t below)
{
    *random = *random * UINT64_C(6364136223846793005) + 1442695040888963407u;
    return (uint32_t)((*random >> 33) % below);
}

static size_t any_text(uint64_t *random, const char *alphabet, char *text)
{
    size_t size = any(random, TEXT_MAX);

    for (size_t i = 0; i < size; i++)
        text[i] = alphabet[any(random, (uint32_t)strlen(alphabet))];
    return size;
}

/* As Lua itself answers it; freed by the caller. */
static char *ask_lua(const char *source, const struct kv_argument *arguments, int count)
{
    lua_State *lua = luaL_newstate();
    char *answer;

    ck_assert_ptr_nonnull(lua);
    luaL_openlibs(lua);
#ifdef SCRIPT_HAS_CJSON
    lua_pushcfunction(lua, luaopen_cjson);
    lua_call(lua, 0, 1);
    lua_setglobal(lua, "cjson");
#endif
    lua_newtable(lua);
    for (int i = 0; i < count; i++) {
        lua_pushlstring(lua, (const char *)arguments[i].bytes, arguments[i].size);
        lua_rawseti(lua, -2, i + 1);
    }
    lua_setglobal(lua, "ARGV");
    ck_assert_int_eq(luaL_loadbuffer(lua, source, strlen(source), "@user_script"), 0);
    ck_assert_msg(lua_pcall(lua, 0, 1, 0) == 0, "%s", lua_tostring(lua, -1));
    answer = strdup(lua_tostring(lua, -1));
    lua_close(lua);
    return answer;
}

static uint64_t now_ns(void *context)
{
    (void)context;
    return 0;
}

static char *ask_ours(const char *source, const struct kv_argument *arguments, uint32_t count)
{
    const struct script_host host = { 0 };
    struct script_budget budget = { .now_ns = now_ns, .reply_bytes = 64u << 20 };
    const struct script script = {
        .source = (const uint8_t *)source,
        .source_size = (uint32_t)strlen(source),
        .arguments = arguments,
        .argument_count = count,
        .budget = &budget,
    };
    struct scripts *scripts = scripts_new(&host, 64u << 20);
    struct buffer answer = { 0 };
    struct kv_reply piece;

    ck_assert_ptr_nonnull(scripts);
    scripts_run(scripts, &script, &answer);
    (void)stored_reply_first(buffer_front(&answer), answer.size, &piece);
    char *text = strndup((const char *)piece.bytes, piece.size);
    buffer_release(&answer);
    scripts_free(scripts);
    return text;
}

/* The line in which two texts differ. */
static void compare(const char *ours, const char *expected)
{
    size_t at = 0, line = 0;

    while (ours[at] != '\0' && ours[at] == expected[at]) {
        at++;
        line = ours[at] == '\n' ? at : line;
    }
    if (ours[at] != expected[at])
        ck_abort_msg("ours: %.200s\nLua: %.200s\nafter %.200s", ours + line, expected + line,
                     ours + (line > 100 ? line - 100 : 0));
}

static void ask_both(const char *source, const struct kv_argument *arguments, int count)
{
    char *expected = ask_lua(source, arguments, count);
    char *ours = ask_ours(source, arguments, (uint32_t)count);

    compare(ours, expected);
    free(expected);
    free(ours);
}

START_TEST(patterns_fit_what_they_fit_in_lua)
{
    static char texts[3 * CASES][TEXT_MAX];
    static struct kv_argument arguments[3 * CASES];
    uint64_t random = (uint64_t)_i + 1;

    for (int i = 0; i < 3 * CASES; i++) {
        const char *alphabet = i % 3 == 0   ? "aaab (b)1."
                               : i % 3 == 1 ? "aab.%%[]^$*+-?()1fwSa"
                                            : "a%%012";
        arguments[i] = (struct kv_argument){ (const uint8_t *)texts[i],
                                             (uint32_t)any_text(&random, alphabet, texts[i]) };
    }
    ask_both(patterns, arguments, 3 * CASES);
}
END_TEST

/* -- JSON ------------------------------------------------------------------------------------------ */

#ifdef SCRIPT_HAS_CJSON
#define JSON_MAX 4096

/* Put some JSON behind `text`. */
static void add_json(uint64_t *random, char *text, int depth)
{
    static const char *const plain[] = {
        "1",
        "-2.5e3",
        "0",
        "012",
        "0x1F",
        "-",
        "nan",
        "-Inf",
        "+3",
        "true",
        "false",
        "null",
        "\"\"",
        "\"a\"",
        "\"b\"",
        " 7\n",
        "\"\\n\\/\"",
        "\"\\u00e9\\u20AC\"",
        "\"\\ud83d\\ude00\"",
        "\"\\ud83d\"",
        "\"\\ude00\"",
        "\"\\x\"",
        "\"\\u12g4\"",
        "1e999",
    };
    bool is_object = any(random, 2) == 0;
    int count = (int)any(random, 4);

    if (depth == 0 || any(random, 3) == 0 || strlen(text) > JSON_MAX / 2) {
        strcat(text, plain[any(random, sizeof plain / sizeof plain[0])]);
        return;
    }
    strcat(text, is_object ? "{" : "[");
    for (int i = 0; i < count; i++) {
        strcat(text, i == 0 ? "" : ", ");
        if (is_object)
            strcat(text, any(random, 2) == 0 ? "\"k\":" : "\"\\tl\" : ");
        add_json(random, text, depth - 1);
    }
    strcat(text, is_object ? "}" : "]");
}

START_TEST(json_is_read_as_cjson_reads_it)
{
    static char texts[CASES][JSON_MAX];
    static struct kv_argument arguments[CASES];
    uint64_t random = (uint64_t)_i + 1;

    for (int i = 0; i < CASES; i++) {
        texts[i][0] = '\0';
        add_json(&random, texts[i], 6);
        size_t size = strlen(texts[i]);
        if (i % 3 == 0) /* one mistake */
            texts[i][any(&random, (uint32_t)size)] = "{}[],:\"\\ 1tn"[any(&random, 13)];
        arguments[i] = (struct kv_argument){ (const uint8_t *)texts[i], (uint32_t)size };
    }
    ask_both(json, arguments, CASES);
}
END_TEST

/* Tables that are built in the same order are walked in the same order. */
static const char values[] =
    "local seed = tonumber(ARGV[1])\n"
    "local function any(n) seed = seed * 16807 % 2147483647 return seed % n + 1 end\n"
    "local bytes = '' for i = 0, 255 do bytes = bytes .. string.char(i) end\n"
    "local plain = {0, -1, 2 / 3, 1e15, -1e-300, 1 / 0, -1 / 0, 0 / 0, true, false, cjson.null, "
    "'', 'a/b', bytes,\n"
    "               bytes:rep(9), 123456789, 'x', 7, 8, type}\n"
    "local keys = {1, 2, 3, 5, 11, 30, 0, -1, 1.5, '1', 'k', '\\n', true}\n"
    "local function value(depth)\n"
    "  if depth == 0 or any(3) == 1 then return plain[any(#plain)] end\n"
    "  local t, kind = {}, any(3)\n"
    "  for i = 1, any(4) - 1 do t[kind == 1 and i or keys[any(kind == 2 and 6 or #keys)]] = "
    "value(depth - 1) end\n"
    "  return t\n"
    "end\n"
    "local told = {}\n"
    "for i = 1, 500 do\n"
    "  cjson.encode_invalid_numbers(({true, false, 'null'})[any(3)])\n"
    "  cjson.encode_sparse_array(any(2) == 1, any(4) - 1, any(12) - 1)\n"
    "  cjson.encode_max_depth(any(6))\n"
    "  cjson.encode_number_precision(any(14))\n"
    "  told[i] = select(2, pcall(cjson.encode, value(4)))\n"
    "end\n"
    "return table.concat(told, '\\n')\n";

START_TEST(json_is_written_as_cjson_writes_it)
{
    char seed[12];
    const int size = snprintf(seed, sizeof seed, "%d", _i + 1);

    ask_both(values, &(struct kv_argument){ (const uint8_t *)seed, (uint32_t)size }, 1);
}
END_TEST
#endif

int main(void)
{
    TCase *tc = tcase_create("library");
    tcase_set_timeout(tc, 60);
    tcase_add_loop_test(tc, patterns_fit_what_they_fit_in_lua, 0, (int)(50 / test_stride()) + 1);
#ifdef SCRIPT_HAS_CJSON
    tcase_add_loop_test(tc, json_is_read_as_cjson_reads_it, 0, (int)(20 / test_stride()) + 1);
    tcase_add_loop_test(tc, json_is_written_as_cjson_writes_it, 0, (int)(20 / test_stride()) + 1);
#endif

    Suite *suite = suite_create("script_library");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
