/* Scripts as users write them: what they answer, what they may not do, and that none keeps the node. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/script/script.h"
#include "server/script/stored_reply.h"
#include "tests/unit/kv_op_text.h"

#define MS UINT64_C(1000000)

/* A store of one key. */
struct host {
    struct scripts *scripts;
    struct script_budget budget;
    bool keeps_budget; /* of the script before */
    char value[64];
    char noted[64];
    uint64_t clock_ns; /* of tests that set it */
    int calls, looks, pauses, breaths;
};

static bool is(const struct kv_argument *argument, const char *word)
{
    return argument->size == strlen(word) && memcmp(argument->bytes, word, argument->size) == 0;
}

static void op(void *context, const struct kv_argument *arguments, uint32_t count,
               struct script_flags flags, struct buffer *answer)
{
    struct host *host = context;
    const struct kv_reply ok = { .type = KV_REPLY_OK };

    host->calls++;
    if (is(&arguments[0], "set") && flags.reads_only) {
        stored_reply_put_error(answer,
                               "ERR Write commands are not allowed from read-only scripts.");
    } else if (is(&arguments[0], "set") && count == 3) {
        snprintf(host->value, sizeof host->value, "%.*s", (int)arguments[2].size,
                 (const char *)arguments[2].bytes);
        stored_reply_put(answer, &ok);
    } else if (is(&arguments[0], "get")) {
        stored_reply_put(
            answer,
            &(struct kv_reply){ .type = host->value[0] == '\0' ? KV_REPLY_NULL : KV_REPLY_BYTES,
                                .bytes = (const uint8_t *)host->value,
                                .size = (uint32_t)strlen(host->value) });
    } else if (is(&arguments[0], "many")) {
        stored_reply_put(answer, &(struct kv_reply){ .type = KV_REPLY_ARRAY, .number = 2 });
        stored_reply_put(answer, &(struct kv_reply){ .type = KV_REPLY_NUMBER, .number = 7 });
        stored_reply_put(answer, &(struct kv_reply){ .type = KV_REPLY_NULL });
    } else if (is(&arguments[0], "map")) {
        stored_reply_put(answer, &(struct kv_reply){ .type = KV_REPLY_MAP, .number = 1 });
        stored_reply_put(answer, &(struct kv_reply){ .type = KV_REPLY_NUMBER, .number = 7 });
        stored_reply_put(answer, &(struct kv_reply){ .type = KV_REPLY_NUMBER, .number = 8 });
    } else if (is(&arguments[0], "work")) {
        host->clock_ns += 10 * MS;
        (void)script_spend(&host->budget, SCRIPT_STEPS_A_LOOK);
    } else if (is(&arguments[0], "look")) { /* ten times more at most */
        host->budget.until_ns = host->clock_ns + 10;
    } else {
        stored_reply_put(answer,
                         &(struct kv_reply){ .type = KV_REPLY_ERROR, .error = KV_NOT_A_NUMBER });
        return;
    }
    if (answer->size == 0)
        stored_reply_put(answer, &ok);
}

static uint64_t now_ns(void *context)
{
    struct timespec now;

    (void)context;
    ck_assert_int_eq(clock_gettime(CLOCK_MONOTONIC, &now), 0);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static void note(void *context, const char *text, size_t size)
{
    struct host *host = context;

    snprintf(host->noted, sizeof host->noted, "%.*s", (int)size, text);
}

/* A clock that stands still, but for what calls take and 1 ns whenever it is looked at. */
static uint64_t set_ns(void *context)
{
    return ((struct host *)context)->clock_ns++;
}

static void breathe(void *context)
{
    ((struct host *)context)->breaths++;
}

static void host_start(struct host *host)
{
    const struct script_host functions = {
        .context = host, .op = op, .note = note, .breathe = breathe
    };

    *host = (struct host){ .budget.now_ns = now_ns };
    host->scripts = scripts_new(&functions, 32u << 20);
    ck_assert_ptr_nonnull(host->scripts);
}

/* What the script answers, with one key, `k`, and one argument, `a`. */
static void answer_of(struct host *host, const char *source, struct told *told)
{
    const struct kv_argument arguments[] = { { (const uint8_t *)"k", 1 },
                                             { (const uint8_t *)"a", 1 } };
    const struct script script = {
        .source = (const uint8_t *)source,
        .source_size = (uint32_t)strlen(source),
        .arguments = arguments,
        .key_count = 1,
        .argument_count = 2,
        .budget = &host->budget,
    };
    struct buffer answer = { 0 };
    struct kv_listener listener = told_listener(told);
    struct script_budget *budget = &host->budget;

    if (!host->keeps_budget)
        *budget = (struct script_budget){
            .now_ns = budget->now_ns,
            .context = host,
            .until_ns = budget->now_ns(host) + 100 * MS,
            .reply_bytes = 1u << 20,
        };
    scripts_run(host->scripts, &script, &answer);
    stored_reply_send(buffer_front(&answer), answer.size, &listener);
    buffer_release(&answer);
    for (char *at = strstr(told->text, "%20"); at != NULL; at = strstr(at, "%20")) {
        *at = ' ';
        memmove(at + 1, at + 3, strlen(at + 3) + 1);
    }
}

static const struct {
    const char *source, *answer; /* "…": whatever follows */
} rows[] = {
    { "return {KEYS[1], ARGV[1], #KEYS, #ARGV}", "[\"k\" \"a\" 1 1]" },
    { "return 3.99", "3" },
    { "return {1, 'x', {true, false}, nil, 5}", "[1 \"x\" [1 null]]" },
    { "return redis.call('many')", "[7 null]" },
    { "return redis.call('set', 'k', 0.1 + 0.2).ok", "\"OK\"" },
    { "redis.call('set', 'k', 0.1 + 0.2) return redis.call('get', 'k')",
      "\"0.30000000000000004\"" },
    { "return {ok = 'fine\\nthing'}", "fine%0athing" },
    { "return {double = 3.5}", "\"3.5\"" },
    { "return {{map = {a = {1}}}, {set = {a = true}}}", "[{\"a\" [1]} [\"a\"]]" },
    { "return {{big_number = '1\\n2'}, {verbatim_string = {format = 'txt', string = 's'}}}",
      "[\"1 2\" \"s\"]" },
    { "return {verbatim_string = {string = 's'}}", "[]" },
    { "return {verbatim_string = setmetatable({string = 's'}, {__index = function() return 'txt' "
      "end})}",
      "[]" },
    { "redis.setresp(3) return {redis.call('map').map[7], true, false}", "[8 1 0]" },
    { "redis.setresp(3) return redis.call('get', 'k') == nil", "1" },
    { "return {redis.call('map'), {redis.call('get', 'k')}}", "[[7 8] [null]]" },
    { "return {type(os.clock()), os.time == nil, os.clock() <= os.clock()}", "[\"number\" 1 1]" },
    { "return {redis.set_repl(redis.REPL_ALL), redis.breakpoint()}", "[]" },
    { "redis.set_repl(redis.REPL_NONE)",
      "!ERR what a script writes is always replicated: redis.REPL_ALL script: …" },
    { "return 0/0", "-9223372036854775808" },
    { "return redis.sha1hex('abc')", "\"a9993e364706816aba3e25717850c26c9cd0d89d\"" },
    { "return redis.error_reply('no code')", "!no code" },
    { "return redis.error_reply('nocode')", "!ERR nocode" },
    { "return redis.pcall('fail')", "!ERR value is not an integer or out of range" },
    { "return redis.call('fail')", "!ERR value is not an integer or out of range script: "
                                   "5ab7dba4169ee2e779cdb30725a2aac9d02e0aa9, on @user_script:1." },
    { "local ok, e = pcall(redis.call, 'fail') return e",
      "\"ERR value is not an integer or out of range\"" },
    { "error('boom')", "!ERR user_script:1: boom script: …" },
    { "\nerror({err = 'MY boom'})", "!MY boom script: …" },
    { "error({})", "!ERR the script has raised an error without a text script: …" },
    { "x = 1", "!ERR user_script:1: Attempt to modify a readonly table script: …" },
    { "return x",
      "!ERR user_script:1: Script attempted to access nonexistent global variable 'x' script: …" },
    { "return x x", "!ERR Error compiling script (new function): user_script:1: …" },
    { "\033Lua", "!ERR a script is text" },
    { "#!lua flags=no-writes\nreturn redis.call('set', 'k', 1)",
      "!ERR Write commands are not allowed from read-only scripts. script: …" },
    { "#!lua\nreturn 1", "1" },
    { "#!lua flags=no-writes,allow-stale \nreturn redis.call('set', 'k', 1)",
      "!ERR Write commands are not allowed from read-only scripts. script: …" },
    { "#!lua flags=nonsense\nreturn 1", "!ERR Unexpected flag in script shebang: nonsense" },
    { "return {('aBc'):upper(), ('aBc'):lower(), ('aBc'):reverse(), (''):reverse()}",
      "[\"ABC\" \"abc\" \"cBa\" \"\"]" },
    { "return {('%d%s'):format(7, 'x'), #('%s'):format(('x'):rep(2e6))}", "[\"7x\" 2000000]" },
    { "return ('%q'):format(('x'):rep(2e6))", "!ERR string.format takes up to 1 MiB with %q" },
    { "local t = {} for i = 1, 25000 do t[i] = ('a'):upper() end return #cjson.encode(t)",
      "100001" },
    { "return redis.sha1hex(('a'):rep(200000))", "\"ec99adda39f462070e2c7ecbc8433e70dc9fb54c\"" },
    { "return {math.random(100) == math.random(100), math.random(3, 3)}", "[null 3]" },
    { "math.randomseed(7) return {tostring(math.random()), math.random(1e6), math.random(-5, 5)}",
      "[\"0.26644419658298\" 682036 -3]" },
    { "local t = {} table.insert(t, 2) table.insert(t, 1, 1) table.insert(t, 3, 3) return t",
      "[1 2 3]" },
    { "local t = {1, 2} table.insert(t, 5, 9) table.insert(t, 0, 8) return {t[0], t[3], t[5]}",
      "[8 2 9]" },
    { "return {pcall(table.insert, {}, 1, 2, 3)}",
      "[null \"wrong number of arguments to 'insert'\"]" },
    { "local t = {1, 2, 3, 4} return {table.remove(t), table.remove(t, 1), t, "
      "select('#', table.remove(t, 3)), select('#', table.remove({}))}",
      "[4 1 [2 3] 0 0]" },
    { "return table.foreachi({4, 5, 6}, function(i, v) return v == 5 and i or nil end)", "2" },
    { "return table.foreach({a = 7}, tostring)", "\"a\"" },
    { "local t = {3, 1, 2} table.sort(t) return t", "[1 2 3]" },
    { "local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) return t", "[3 2 1]" },
    { "return ('ab'):rep(3) .. ('x'):upper()", "\"abababX\"" },
    { "return #string.rep('', 1e15) + #string.rep('x', -1)", "0" },
    { "return {bit.band(2^32 + 5, 12), bit.rol(1, 33), bit.bswap(1), bit.tohex(-2, 4)}",
      "[4 2 16777216 \"fffe\"]" },
    { "return cmsgpack.unpack(cmsgpack.pack({7, {a = 'b'}, -300, 0.5 + 0.5}))", "[7 [] -300 1]" },
    { "return {cmsgpack.unpack_one(cmsgpack.pack(7, 'b'))}", "[1 7]" },
    { "return cmsgpack.unpack('\\193')",
      "!ERR user_script:1: Bad data format in input. script: …" },
    { "return {struct.unpack('>Hc0', struct.pack('>Hs', 2, 'abc'))}", "[\"ab\" 5]" },
    { "return bit.rol()",
      "!ERR user_script:1: bad argument #1 to 'rol' (number expected, got no value) script: …" },
    { "return cmsgpack.unpack_limit('', 'x', 'y')",
      "!ERR user_script:1: bad argument #2 to 'unpack_limit' (number expected, got string) "
      "script: …" },
    { "return struct.pack('%')",
      "!ERR user_script:1: bad argument #1 to 'pack' (invalid format option '%') script: …" },
    /* Nothing that leads out. */
    { "local names = {'io', 'debug', 'package', 'require', 'module', 'load', 'loadstring', "
      "'loadfile', "
      "'dofile', 'collectgarbage', 'newproxy', 'setfenv', 'getfenv', 'coroutine', 'print'} "
      "for _, name in ipairs(names) do if pcall(function() return _G[name] end) then return name "
      "end end",
      "null" },
    { "return {type(string.dump), tostring(getmetatable('')), tostring(getmetatable(_G))}",
      "[\"nil\" \"false\" \"false\"]" },
};

START_TEST(a_script_answers_as_in_redis)
{
    struct host host;
    struct told told = { 0 };

    host_start(&host);
    host.budget.now_ns = set_ns;
    answer_of(&host, rows[_i].source, &told);
    const char *more = strstr(rows[_i].answer, "…");
    size_t size = more == NULL ? sizeof told.text : (size_t)(more - rows[_i].answer);
    if (strncmp(told.text, rows[_i].answer, size) != 0)
        ck_abort_msg("%s\nanswers %s\nand not %s", rows[_i].source, told.text, rows[_i].answer);
    scripts_free(host.scripts);
}
END_TEST

/* -- Limits ---------------------------------------------------------------------------------------- */

static const char deep[] =
    "local t = {1} for i = 1, 40 do t = {t, t} end for i = 1, 1000 do t = {t} end "
    "cjson.encode_max_depth(3000) return cjson.encode(t)";

/* The length of this table is 2^29. */
#define HOLLOW \
    "local t = {} for i = 1, 33 do t[-i] = 1 end for i = 0, 29 do t[2 ^ i] = 1 end " \
    "if #t < 2 ^ 29 then return end "

/* Each would go on for ever, or take all memory. */
static const char *const endless[] = {
    "while true do end",
    "while true do pcall(function() while true do end end) end",
    "while true do xpcall(error, function() end) end",
    "return ('a'):rep(200):find(('a*'):rep(30) .. 'b')",
    "return ('a'):rep(200):gsub(('a-'):rep(30) .. 'b', '')",
    "return ('b'):rep(1e4):find('[' .. ('a'):rep(1e6) .. ']')",
    "return ('b'):rep(1e4):find('%f[' .. ('a'):rep(1e6) .. ']')",
    "return ('b'):rep(1e4):find('[^' .. ('a'):rep(1e6) .. ']-c')",
    "return (('x'):rep(1e4):gsub('(y*)', ('%1'):rep(1e5)))",
    "local s = 'x' while true do s = s .. s end",
    "local t = {} while true do t[#t + 1] = {} end",
    "local t = {} for i = 1, 40 do t = {t, t} end return t",
    "local t = {} for i = 1, 40 do t = {t, t} end return cjson.encode(t)",
    deep,
    "cjson.encode_sparse_array(false, 0) return cjson.encode({[2e9] = 1})",
    "return cjson.decode('[' .. ('[],'):rep(1e6) .. '1]')",
    "local t = {} for i = 1, 100 do t[i] = t end return cmsgpack.pack(t)",
    "return cmsgpack.unpack(('\\144'):rep(4e6))",
    "return cmsgpack.unpack(('\\145'):rep(4e6))",
    "return struct.pack(('x'):rep(25e6))",
    "local t = {} for i = 1, 3e5 do t[i] = i end while 1 do table.insert(t, 1, 0) t[#t] = 1 end",
    "table.insert({}, -2e9, 1)",
    (HOLLOW "table.insert(t, 1, 1)"),
    (HOLLOW "table.remove(t, 1)"),
    (HOLLOW "table.sort(t, getmetatable)"),
    (HOLLOW "table.foreachi(t, math.randomseed)"),
    "local t = {} for i = 1, 1e5 do t[i] = i end while true do table.sort(t) end",
    "local s = ('1'):rep(4e6) while true do s = s + 0 == 1 and s or s end",
    "local function f() return f() end f()",
    "local function f() return 1 + f() end return f()",
    "return ('x'):rep(1e9)",
    "return ('x'):rep(2e6)",
};

START_TEST(no_script_keeps_the_node)
{
    struct host host;
    struct told told = { 0 }, next = { 0 };

    host_start(&host);
    answer_of(&host, endless[_i], &told);
    ck_assert_msg(strncmp(told.text, "!ERR ", 5) == 0, "%s answers %.100s", endless[_i], told.text);
    while (!scripts_are_clean(host.scripts))
        scripts_clean(host.scripts);
    answer_of(&host, "return 1", &next);
    ck_assert_str_eq(next.text, "1");
    scripts_free(host.scripts);
}
END_TEST

/* Each goes through 2 MB or 100,000 values, in one call of the library; or through tables, which may have room for as
 * many. */
static const char *const patient[] = {
    "s:upper()",
    "s:lower()",
    "s:reverse()",
    "redis.sha1hex(s)",
    "('x'):rep(2e6)",
    "s .. 'y'",
    "s:sub(2)",
    "s:find('[y]')",
    "s:gsub('x', 'y')",
    "('%s%s'):format(s, 'y')",
    "table.concat(t)",
    "table.sort(t)",
    "cjson.encode(s)",
    "cjson.encode(t)",
    "cjson.decode(json)",
    "encode(maps)",
    "cmsgpack.pack(s)",
    "cmsgpack.pack(t)",
    "struct.pack('s', s)",
    "struct.size(s)",
    "struct.size(zeros)",
    "1 return maps",
};

START_TEST(the_clock_is_looked_at_within_long_calls)
{
    struct host host;
    struct told told = { 0 };
    char source[500];

    host_start(&host);
    host.budget.now_ns = set_ns;
    snprintf(source, sizeof source,
             "local s, t = ('x'):rep(2e6), {} for i = 1, %d do t[i] = 'some text' .. i end "
             "local json, maps = '[' .. ('1,'):rep(1e6) .. '1]', {} "
             "for i = 1, 20 do maps[i] = {map = {}} end local encode = cjson.encode "
             "local zeros = 'c' .. ('0'):rep(2e6) .. '1' "
             "redis.call('look') local r = %s",
             strstr(patient[_i], "(t)") != NULL ? 100000 : 0, patient[_i]);
    answer_of(&host, source, &told);
    ck_assert_msg(strstr(told.text, "too long") != NULL, "%s answers %s", patient[_i], told.text);
    scripts_free(host.scripts);
}
END_TEST

START_TEST(the_clock_is_looked_at_while_a_source_is_read)
{
    struct host host;
    struct told told = { 0 };
    char source[200001];

    for (size_t i = 0; i + 1 < sizeof source; i += 4)
        memcpy(source + i, "a=1 ", 5);
    host_start(&host);
    host.budget = (struct script_budget){ .now_ns = set_ns, .context = &host, .until_ns = 10 };
    host.keeps_budget = true;
    answer_of(&host, source, &told);
    ck_assert_str_eq(told.text, "!ERR the script has taken too long");
    scripts_free(host.scripts);
}
END_TEST

/* Whatever the script does about it. */
static const struct {
    const char *source, *error;
} limits[] = {
    { "while true do pcall(redis.call, 'work') end", "!ERR the script has taken too long" },
    { "local t = {} while true do t[#t + 1] = ('x'):rep(1e5) .. #t end",
      "!ERR the script needs too much memory: the limit is 1 GiB" },
    { "pcall(string.rep, 'x', 1e9)", "!ERR the script needs too much memory: the limit is 1 GiB" },
    { "return ('x'):rep(2e6)",
      "!ERR the answer is too long: the limit is half of ClientMemoryBytes" },
    { "pcall(cjson.encode, ('\\1'):rep(6e6))",
      "!ERR the script needs too much memory: the limit is 1 GiB" },
};

START_TEST(a_limit_ends_the_script_and_is_named)
{
    struct host host;
    struct told told = { 0 };

    host_start(&host);
    host.budget.now_ns = set_ns;
    answer_of(&host, limits[_i].source, &told);
    ck_assert_str_eq(told.text, limits[_i].error);
    ck_assert_ptr_nonnull(host.budget.reached);
    scripts_free(host.scripts);
}
END_TEST

START_TEST(what_a_script_leaves_is_given_back_in_parts)
{
    struct host host;
    struct told told = { 0 }, next = { 0 };
    int parts = 0;

    host_start(&host);
    host.budget.now_ns = set_ns;
    answer_of(&host, "local t = {} while true do t[#t + 1] = {} end", &told);
    for (; !scripts_are_clean(host.scripts); parts++)
        scripts_clean(host.scripts);
    ck_assert_int_gt(parts, 4); /* 6 to 60, by what the collector was doing; at once: 2 */
    answer_of(&host, "return #('x'):rep(15e6)", &next); /* it needs nearly all memory */
    ck_assert_str_eq(next.text, "15000000");
    scripts_free(host.scripts);
}
END_TEST

START_TEST(the_clock_is_looked_at_between_calls)
{
    struct host host;
    struct told told = { 0 };

    host_start(&host);
    host.budget.now_ns = set_ns;
    answer_of(&host, "for i = 1, 30 do redis.pcall('work') end", &told);
    ck_assert_msg(strstr(told.text, "too long") != NULL, "%s", told.text);
    ck_assert_int_eq(host.calls, 10);
    scripts_free(host.scripts);
}
END_TEST

/* At places where a coroutine of Lua 5.1 could not yield, too. */
static const char *const sliced[] = {
    "local n = 0 for i = 1, 1e5 do n = n + 1 end return n",
    "local n = 0 pcall(function() for i = 1, 1e5 do n = n + 1 end end) return n",
    "return select(2, ('x'):rep(1e5):gsub('x', function() end))",
    "local t = {} for i = 1, 1e4 do t[i] = -i end table.sort(t) return -10 * t[1]",
    "return #cjson.decode('[' .. ('1,'):rep(1e5 - 1) .. '1]')",
};

static void on_late(void *context)
{
    ((struct host *)context)->looks++;
}

static void go_on(void *context)
{
    struct host *host = context;

    host->pauses++;
    host->budget.until_ns = host->clock_ns + 5;
}

static void end_at_last(void *context)
{
    struct host *host = context;

    go_on(host);
    if (host->pauses == 5)
        host->budget.reached = "ERR killed";
}

static void answer_in_slices(struct host *host, void (*pause)(void *), const char *source,
                             struct told *told)
{
    host_start(host);
    host->budget = (struct script_budget){
        .now_ns = set_ns,
        .on_late = on_late,
        .pause = pause,
        .context = host,
        .reply_bytes = 100,
    };
    host->keeps_budget = true;
    answer_of(host, source, told);
    scripts_free(host->scripts);
}

START_TEST(a_script_in_slices_goes_on_after_each_pause)
{
    struct host host;
    struct told told = { 0 };

    answer_in_slices(&host, go_on, sliced[_i], &told);
    ck_assert_str_eq(told.text, "100000");
    ck_assert_int_gt(host.pauses, 10);
    ck_assert_int_ge(host.looks, host.pauses);
}
END_TEST

START_TEST(a_script_can_be_ended_in_a_pause)
{
    struct host host;
    struct told told = { 0 };

    answer_in_slices(&host, end_at_last, sliced[_i], &told);
    ck_assert_str_eq(told.text, "!ERR killed");
    ck_assert_int_eq(host.pauses, 5);
}
END_TEST

START_TEST(the_host_breathes_while_much_is_freed)
{
    struct host host;
    struct told told = { 0 };

    host_start(&host);
    host.budget.now_ns = set_ns;
    answer_of(&host, "local t = {} for i = 1, 1e5 do t[i] = {} end", &told);
    host.breaths = 0;
    scripts_free(host.scripts);
    ck_assert_int_gt(host.breaths, 10);
}
END_TEST

START_TEST(scripts_may_share_their_time)
{
    struct host host;
    struct told first = { 0 }, second = { 0 };

    host_start(&host);
    host.budget.now_ns = set_ns;
    answer_of(&host, "for i = 1, 6 do redis.call('work') end return 1", &first);
    ck_assert_str_eq(first.text, "1");
    host.keeps_budget = true;
    answer_of(&host, "for i = 1, 6 do redis.call('work') end return 1", &second);
    ck_assert_msg(strstr(second.text, "too long") != NULL, "%s", second.text);
    scripts_free(host.scripts);
}
END_TEST

START_TEST(each_run_draws_other_numbers_even_after_a_seed)
{
    struct host host;
    struct told drawn[2] = { 0 };

    host_start(&host);
    for (int i = 0; i < 2; i++) {
        struct told seeded = { 0 };
        answer_of(&host, "math.randomseed(5)", &seeded);
        answer_of(&host, "return tostring(math.random())", &drawn[i]);
    }
    ck_assert_str_ne(drawn[0].text, drawn[1].text);
    scripts_free(host.scripts);
}
END_TEST

START_TEST(a_table_within_itself_has_an_end)
{
    static const char source[] = "local t = {} t[1] = t return t";
    struct host host;
    const struct script script = { .source = (const uint8_t *)source,
                                   .source_size = sizeof source - 1,
                                   .budget = &host.budget };
    struct buffer answer = { 0 };
    struct kv_reply piece;

    host_start(&host);
    host.budget.until_ns = UINT64_MAX;
    host.budget.reply_bytes = 1u << 20;
    scripts_run(host.scripts, &script, &answer);
    for (size_t at = 0; at < answer.size;)
        at += stored_reply_first(buffer_front(&answer) + at, answer.size - at, &piece);
    ck_assert_int_eq(piece.type, KV_REPLY_ERROR_TEXT);
    buffer_release(&answer);
    scripts_free(host.scripts);
}
END_TEST

/* -- Known scripts --------------------------------------------------------------------------------- */

START_TEST(scripts_are_known_by_their_hash)
{
    static const char source[] = "return 1", other[] = "return 2";
    const struct kv_argument hash = { (const uint8_t *)"E0E1F9FABFC9D4800C877A703B823AC0578FF8DB",
                                      40 };
    const struct kv_argument cut = { hash.bytes, 39 };
    struct known_script found;
    struct host host;

    host_start(&host);
    ck_assert(!scripts_find(host.scripts, &hash, &found));
    ck_assert_ptr_null(scripts_learn(host.scripts, source, strlen(source), true));
    ck_assert(scripts_find(host.scripts, &hash, &found));
    ck_assert(is(&found.source, source) && found.is_loaded);
    ck_assert(!scripts_find(host.scripts, &cut, &found));
    for (int i = 0; i < 4000;
         i++) { /* many that are run once take no place from one that was loaded */
        char once[1100];
        snprintf(once, sizeof once, "%-1050d--", i);
        ck_assert_ptr_null(scripts_learn(host.scripts, once, strlen(once), false));
    }
    ck_assert(scripts_find(host.scripts, &hash, &found));
    scripts_forget(host.scripts);
    ck_assert(!scripts_find(host.scripts, &hash, &found));
    ck_assert_ptr_null(scripts_learn(host.scripts, other, strlen(other), false));
    ck_assert_ptr_nonnull(
        strstr(scripts_learn(host.scripts, "x x", 3, true), "ERR Error compiling"));
    scripts_free(host.scripts);
}
END_TEST

static bool knows(struct host *host, const char *source)
{
    char text[SHA1_TEXT_SIZE + 1];
    struct known_script found;

    sha1_text(source, strlen(source), text);
    const struct kv_argument hash = { (const uint8_t *)text, SHA1_TEXT_SIZE };
    return scripts_find(host->scripts, &hash, &found) && is(&found.source, source);
}

START_TEST(known_scripts_have_a_bound)
{
    struct host host;
    char source[32];

    host_start(&host);
    ck_assert_ptr_null(scripts_learn(host.scripts, "", 0, false));
    for (int i = 0; i < 100000; i++) /* the same one counts once */
        ck_assert_ptr_null(scripts_learn(host.scripts, "return 0", 8, false));
    ck_assert(knows(&host, ""));
    for (int i = 1; i < 40000; i++) { /* short ones count for the memory that they take */
        snprintf(source, sizeof source, "return %d", i);
        ck_assert_ptr_null(scripts_learn(host.scripts, source, strlen(source), false));
        ck_assert(i != 10000 || (knows(&host, "return 1") && knows(&host, "return 5000")));
        ck_assert(i % 1000 != 0 || knows(&host, "return 0")); /* one that is in use stays */
    }
    ck_assert(knows(&host, source));
    ck_assert(!knows(&host, ""));
    scripts_forget(host.scripts);
    ck_assert(!knows(&host, source));
    scripts_free(host.scripts);
}
END_TEST

START_TEST(the_hash_is_sha1)
{
    static const struct {
        size_t size;
        const char *hash;
    } texts[] = {
        { 0, "da39a3ee5e6b4b0d3255bfef95601890afd80709" },
        { 55, "c1c8bbdc22796e28c0e15163d20899b65621d65a" },
        { 56, "c2db330f6083854c99d4b5bfb6e8f29f201be699" },
        { 64, "0098ba824b5c16427bd7a1122a5a442a25ec644d" },
        { 1000, "291e9a6c66994949b57ba5e650361e98fc36b1ba" },
    };
    char as[1000], text[SHA1_TEXT_SIZE + 1];

    memset(as, 'a', sizeof as);
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        sha1_text(as, texts[i].size, text);
        ck_assert_str_eq(text, texts[i].hash);
    }
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("script");
    tcase_set_timeout(tc, 60);
    tcase_add_loop_test(tc, a_script_answers_as_in_redis, 0, sizeof rows / sizeof rows[0]);
    tcase_add_loop_test(tc, no_script_keeps_the_node, 0, sizeof endless / sizeof endless[0]);
    tcase_add_loop_test(tc, the_clock_is_looked_at_within_long_calls, 0,
                        sizeof patient / sizeof patient[0]);
    tcase_add_test(tc, the_clock_is_looked_at_while_a_source_is_read);
    tcase_add_loop_test(tc, a_limit_ends_the_script_and_is_named, 0,
                        sizeof limits / sizeof limits[0]);
    tcase_add_test(tc, what_a_script_leaves_is_given_back_in_parts);
    tcase_add_test(tc, the_clock_is_looked_at_between_calls);
    tcase_add_loop_test(tc, a_script_in_slices_goes_on_after_each_pause, 0,
                        sizeof sliced / sizeof sliced[0]);
    tcase_add_loop_test(tc, a_script_can_be_ended_in_a_pause, 0, sizeof sliced / sizeof sliced[0]);
    tcase_add_test(tc, the_host_breathes_while_much_is_freed);
    tcase_add_test(tc, scripts_may_share_their_time);
    tcase_add_test(tc, each_run_draws_other_numbers_even_after_a_seed);
    tcase_add_test(tc, a_table_within_itself_has_an_end);
    tcase_add_test(tc, scripts_are_known_by_their_hash);
    tcase_add_test(tc, known_scripts_have_a_bound);
    tcase_add_test(tc, the_hash_is_sha1);

    Suite *suite = suite_create("script");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
