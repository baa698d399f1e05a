/* Runs scripts within their limits.
 *
 * All work is counted, and the clock is checked regularly (script/budget.h). Lua calls a hook after
 * a number of instructions. Allocated memory counts as work, which limits everything that makes
 * tables and texts. But a single instruction can process all the data that a script has. So the
 * larger its memory blocks are, the fewer instructions run between two checks. Library functions
 * that could take long count their own steps (pattern.c), or run Lua code instead.
 *
 * Once a run must end, every further instruction raises the error again, so pcall() cannot keep a
 * script alive. */
#include <stdlib.h>
#include <string.h>

#include "server/script/state.h"
#include "server/script/stored_reply.h"

#define INTERVAL_MAX ((int)SCRIPT_STEPS_A_LOOK)
#define BYTES_BETWEEN_LOOKS (128u << 20)
#define STEPS_A_VALUE 10
/* Lua closes a large state for seconds. */
#define FREES_A_BREATH 4096u
#define PAGE_SIZE 4096u
/* If earlier runs have left more than this, it is freed by two garbage collection cycles: the
 * current one, which may have counted some of it as in use, and the next. */
#define BYTES_KEPT (8u << 20)
#define CYCLES_TO_CLEAN 2
#define CLEANED_KIB 400
/* How many bytes of sources stay compiled, each counted as CHUNK_BYTES more. Beyond that, all are
 * dropped. */
#define COMPILED_BYTES_MAX (2u << 20)
#define CHUNK_BYTES 2000
#define SOURCE_PART_SIZE 4096u

const char script_out_of_memory[] = "ERR the script needs too much memory: the limit is 1 GiB";
const char script_too_long[] = "ERR a script has at most 1 MiB";

/* -- Limits ------------------------------------------------------------------------------------ */

struct scripts *script_of(lua_State *lua)
{
    void *scripts;

    (void)lua_getallocf(lua, &scripts);
    return scripts;
}

static void on_count(lua_State *lua, lua_Debug *where);

static void set_interval(struct scripts *scripts, int interval)
{
    scripts->interval = interval;
    lua_sethook(scripts->lua, on_count, LUA_MASKCOUNT, interval);
}

/* False: the script must end, at its next instruction at the latest. */
static bool spend(struct scripts *scripts, uint64_t steps)
{
    bool may_go_on = script_spend(scripts->script->budget, steps);

    if (!may_go_on)
        set_interval(scripts, 1);
    return may_go_on;
}

void script_count(lua_State *lua, uint64_t steps)
{
    struct scripts *scripts = script_of(lua);

    if (script_spend_or_pause(scripts->script->budget, steps))
        return;
    set_interval(scripts, 1);
    script_raise(lua, scripts->script->budget->reached);
}

void script_count_bytes(lua_State *lua, size_t size)
{
    script_count(lua, size / SCRIPT_BYTES_A_STEP);
}

void script_count_value(lua_State *lua)
{
    struct scripts *scripts = script_of(lua);

    if (lua_istable(lua, -1) && scripts->interval < INTERVAL_MAX) /* there are large tables */
        (void)script_look(scripts->script->budget);
    script_count(lua, STEPS_A_VALUE);
}

void script_end(lua_State *lua, const char *limit)
{
    script_of(lua)->script->budget->reached = limit;
    script_count(lua, 0);
}

static void on_count(lua_State *lua, lua_Debug *where)
{
    struct scripts *scripts = script_of(lua);

    (void)where;
    (void)script_look(scripts->script->budget); /* even a few instructions may have taken long */
    script_count(lua, (uint64_t)scripts->interval);
}

/* Writes to each new page: getting memory from the system takes longer than filling it. False: the
 * script must end. */
static bool touch(struct scripts *scripts, uint8_t *bytes, size_t size)
{
    for (size_t at = 0; at < size; at += PAGE_SIZE) {
        bytes[at] = 0;
        if (!spend(scripts, PAGE_SIZE / SCRIPT_BYTES_A_STEP))
            return false;
    }
    return true;
}

/* Lua gets no memory: either it has reached the memory limit, or the script had reached another
 * limit before. */
static const char *limit_of(struct scripts *scripts)
{
    struct script_budget *budget = scripts->script->budget;

    if (budget->reached == NULL)
        budget->reached = script_out_of_memory;
    return budget->reached;
}

static void free_block(struct scripts *scripts, void *block, size_t size)
{
    blocks_put(&scripts->blocks, block, size);
    scripts->bytes -= size;
    if (++scripts->frees % FREES_A_BREATH == 0 && scripts->host.breathe != NULL)
        scripts->host.breathe(scripts->host.context);
}

/* Counts the work and the memory of a block that is about to grow. False: the script must end. */
static bool may_grow(struct scripts *scripts, size_t old_size, size_t size)
{
    if (scripts->bytes + (size - old_size) > scripts->memory_max)
        (void)limit_of(scripts);
    return spend(scripts, script_steps_to_find(size) + old_size / SCRIPT_BYTES_A_STEP);
}

static void *resize_block(struct scripts *scripts, void *block, size_t old_size, size_t size)
{
    const bool is_running = scripts->script != NULL, grows = size > old_size;

    if (is_running && grows && !may_grow(scripts, old_size, size))
        return NULL;
    void *memory = block == NULL ? blocks_get(&scripts->blocks, size)
                                 : blocks_resize(&scripts->blocks, block, old_size, size);
    if (memory == NULL)
        return grows ? NULL : block; /* Lua requires that shrinking never fails */
    scripts->bytes = scripts->bytes - old_size + size;
    if (!is_running || size <= PAGE_SIZE)
        return memory;
    if (size > old_size + PAGE_SIZE &&
        !touch(scripts, (uint8_t *)memory + old_size, size - old_size) && old_size == 0) {
        free_block(scripts, memory, size);
        return NULL;
    }
    const size_t most = BYTES_BETWEEN_LOOKS / size;
    if (most < (size_t)scripts->interval)
        set_interval(scripts, most == 0 ? 1 : (int)most);
    return memory;
}

static void *allocate(void *context, void *block, size_t old_size, size_t size)
{
    if (size > 0)
        return resize_block(context, block, old_size, size);
    if (block != NULL)
        free_block(context, block, old_size);
    return NULL;
}

/* -- Errors ------------------------------------------------------------------------------------ */

int script_raise(lua_State *lua, const char *text)
{
    lua_createtable(lua, 0, 1);
    lua_pushstring(lua, text);
    lua_setfield(lua, -2, "err");
    return lua_error(lua);
}

/* The line of the script that is running; 0: none. */
static int line_now(lua_State *lua)
{
    lua_Debug where;

    for (int level = 0; lua_getstack(lua, level, &where); level++)
        if (lua_getinfo(lua, "l", &where) && where.currentline > 0)
            return where.currentline;
    return 0;
}

/* Receives the error where it was raised: adds the script's name and the line to its text. */
static int explain(lua_State *lua)
{
    const struct script *script = script_of(lua)->script;
    char hash[SHA1_TEXT_SIZE + 1];
    bool is_table = lua_istable(lua, 1);

    if (is_table) {
        lua_getfield(lua, 1, "err");
        lua_replace(lua, 1);
    }
    const char *text = lua_tostring(lua, 1);
    sha1_text(script->source, script->source_size, hash);
    lua_pushfstring(
        lua, "%s%s script: %s, on @user_script:%d.", is_table && text != NULL ? "" : "ERR ",
        text == NULL ? "the script has raised an error without a text" : text, hash, line_now(lua));
    return 1;
}

static void put_error(struct scripts *scripts, const char *text)
{
    buffer_take(scripts->answer, scripts->answer->size); /* removes an incomplete result */
    stored_reply_put_error(scripts->answer, text);
}

/* -- Compiling --------------------------------------------------------------------------------- */

struct source {
    const char *at;
    size_t size; /* bytes left */
};

/* Reads the source in parts, so that the work is counted. If the script has reached a limit, the
 * source ends early. */
static const char *read_source(lua_State *lua, void *context, size_t *size)
{
    struct scripts *scripts = script_of(lua);
    struct source *source = context;
    const char *part = source->at;

    *size = source->size < SOURCE_PART_SIZE ? source->size : SOURCE_PART_SIZE;
    if (scripts->script != NULL && !spend(scripts, *size))
        return NULL;
    source->at += *size;
    source->size -= *size;
    return part;
}

/* Leaves the function on the stack; if false, an error message. Compiled code is refused, since it
 * could do anything. */
static bool compile(lua_State *lua, const char *source, size_t size)
{
    struct first_line line = script_first_line(source, size);
    struct source code = { source + line.size, size - line.size };

    if (size > SCRIPT_SOURCE_MAX) {
        lua_pushstring(lua, script_too_long);
        return false;
    }
    if (line.error != NULL) {
        lua_pushfstring(lua, "ERR %s", line.error);
        lua_pushlstring(lua, line.word, line.word_size);
        lua_concat(lua, 2);
        return false;
    }
    if (code.size > 0 && *code.at == LUA_SIGNATURE[0]) {
        lua_pushliteral(lua, "ERR a script is text");
        return false;
    }
    if (lua_load(lua, read_source, &code, "@user_script") == 0)
        return true;
    lua_pushfstring(lua, "ERR Error compiling script (new function): %s", lua_tostring(lua, -1));
    return false;
}

static void drop_functions(lua_State *lua)
{
    lua_newtable(lua);
    lua_rawseti(lua, LUA_REGISTRYINDEX, KEPT_FUNCTIONS);
    script_of(lua)->compiled_bytes = 0;
}

static void push_function_key(lua_State *lua, const struct script *script)
{
    if (script->id != 0)
        lua_pushnumber(lua, (lua_Number)script->id);
    else
        lua_pushlstring(lua, (const char *)script->source, script->source_size);
}

/* As compile(), but each source is compiled only once. */
static bool push_function(lua_State *lua, struct scripts *scripts)
{
    const char *source = (const char *)scripts->script->source;
    const size_t size = scripts->script->source_size;

    lua_rawgeti(lua, LUA_REGISTRYINDEX, KEPT_FUNCTIONS);
    push_function_key(lua, scripts->script);
    lua_rawget(lua, -2);
    if (lua_isfunction(lua, -1))
        return true;
    if (!compile(lua, source, size))
        return false;
    if (scripts->compiled_bytes + size + CHUNK_BYTES > COMPILED_BYTES_MAX)
        drop_functions(lua);
    scripts->compiled_bytes += size + CHUNK_BYTES;
    lua_rawgeti(lua, LUA_REGISTRYINDEX, KEPT_FUNCTIONS);
    push_function_key(lua, scripts->script);
    lua_pushvalue(lua, -3);
    lua_rawset(lua, -3);
    lua_pop(lua, 1);
    return true;
}

struct check {
    const char *source, *error;
    size_t size;
};

static int check_source(lua_State *lua)
{
    struct check *check = lua_touserdata(lua, 1);

    if (!compile(lua, check->source, check->size)) {
        check->error = lua_tostring(lua, -1);
        lua_rawseti(lua, LUA_REGISTRYINDEX, KEPT_ERROR);
    }
    return 0;
}

const char *script_check_source(struct scripts *scripts, const char *source, size_t size)
{
    struct check check = { .source = source, .size = size };
    const int code = lua_cpcall(scripts->lua, check_source, &check);

    lua_settop(scripts->lua, 0);
    return code == 0 ? check.error : script_out_of_memory;
}

/* -- Running ----------------------------------------------------------------------------------- */

static int run(lua_State *lua)
{
    struct scripts *scripts = script_of(lua);

    lua_rawgeti(lua, LUA_REGISTRYINDEX, KEPT_EXPLAIN);
    if (!push_function(lua, scripts)) {
        const char *limit = scripts->script->budget->reached;
        put_error(scripts, limit != NULL ? limit : lua_tostring(lua, -1));
        return 0;
    }
    script_push_globals(lua);
    lua_setfenv(lua, -2);
    lua_pushvalue(lua, -1);
    int code = lua_pcall(lua, 0, 1, 1);
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    lua_setfenv(lua, -3); /* the function stays, and must not keep what hangs on its globals */
    if (code == 0)
        script_put_result(lua);
    else
        put_error(scripts, code == LUA_ERRRUN ? lua_tostring(lua, -1) : limit_of(scripts));
    return 0;
}

/* The text of an error that was raised while the result was built. */
static const char *error_text(struct scripts *scripts, int code)
{
    if (code != LUA_ERRRUN || !lua_istable(scripts->lua, -1))
        return limit_of(scripts);
    lua_getfield(scripts->lua, -1, "err");
    return lua_tostring(scripts->lua, -1);
}

/* Calls run() so that errors are caught, and leaves nothing on the stack. */
static void run_protected(struct scripts *scripts)
{
    lua_rawgeti(scripts->lua, LUA_REGISTRYINDEX, KEPT_RUN);
    const int code = lua_pcall(scripts->lua, 0, 0, 0);
    if (code != 0)
        put_error(scripts, error_text(scripts, code));
    lua_settop(scripts->lua, 0);
}

/* SplitMix64 (Steele, Lea, Flood 2014). A script runs once, and only its effects are replicated: so
 * no two runs need the same numbers. */
static uint64_t next_seed(struct scripts *scripts)
{
    uint64_t x = scripts->seed += UINT64_C(0x9e3779b97f4a7c15);

    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

void scripts_run(struct scripts *scripts, const struct script *script, struct buffer *answer)
{
    struct buffer result = { 0 };

    scripts->script = script;
    scripts->answer = &result;
    scripts->flags = script_first_line((const char *)script->source, script->source_size).flags;
    scripts->flags.reads_only |= script->reads_only;
    scripts->version = 2;
    scripts->random = next_seed(scripts);
    set_interval(scripts, INTERVAL_MAX);
    run_protected(scripts);
    lua_sethook(scripts->lua, NULL, 0, 0);
    scripts->script = NULL;
    scripts->answer = NULL;
    buffer_take(&scripts->heard, scripts->heard.size);
    buffer_let_go(&scripts->heard);
    if (scripts->bytes > BYTES_KEPT)
        scripts->cycles_left = CYCLES_TO_CLEAN;

    if (answer->size == 0) { /* avoids a copy, since the result may be long */
        buffer_release(answer);
        *answer = result;
        return;
    }
    buffer_must_reserve(answer, result.size);
    while (result.size > 0) {
        const size_t size = result.size < SCRIPT_PART_SIZE ? result.size : SCRIPT_PART_SIZE;
        buffer_add(answer, buffer_front(&result), size);
        buffer_take(&result, size);
        (void)script_spend(script->budget, size / SCRIPT_BYTES_A_STEP);
    }
    buffer_release(&result);
}

bool scripts_are_clean(const struct scripts *scripts)
{
    return scripts->cycles_left == 0;
}

void scripts_clean(struct scripts *scripts)
{
    if (scripts->cycles_left > 0 && lua_gc(scripts->lua, LUA_GCSTEP, CLEANED_KIB) != 0)
        scripts->cycles_left--;
}

/* -- Creation and release ---------------------------------------------------------------------- */

static int open_interpreter(lua_State *lua)
{
    script_open_globals(lua);
    script_open_library(lua);
    drop_functions(lua);
    lua_pushcfunction(lua, run);
    lua_rawseti(lua, LUA_REGISTRYINDEX, KEPT_RUN);
    lua_pushcfunction(lua, explain);
    lua_rawseti(lua, LUA_REGISTRYINDEX, KEPT_EXPLAIN);
    return 0;
}

struct scripts *scripts_new(const struct script_host *host, size_t memory_max)
{
    struct scripts *scripts = calloc(1, sizeof *scripts);

    if (scripts == NULL)
        return NULL;
    scripts->host = *host;
    script_open_known(scripts);
    scripts->seed = host->seed;
    scripts->memory_max = memory_max;
    scripts->lua = lua_newstate(allocate, scripts);
    if (scripts->lua == NULL || lua_cpcall(scripts->lua, open_interpreter, NULL) != 0) {
        scripts_free(scripts);
        return NULL;
    }
    return scripts;
}

void scripts_free(struct scripts *scripts)
{
    if (scripts == NULL)
        return;
    if (scripts->lua != NULL)
        lua_close(scripts->lua);
    blocks_release(&scripts->blocks);
    scripts_forget(scripts);
    buffer_release(&scripts->heard);
    free(scripts->arguments);
    free(scripts);
}
