/* The global names of a script: the part of Lua's library that has no access to the system, `redis`,
 * `cjson`, `cmsgpack`, `struct` and `bit`. */
#include <ctype.h>
#include <lualib.h>
#include <math.h>
#include <string.h>
#ifdef SCRIPT_HAS_CJSON
#include <lua-cjson.h>
#endif

#include "server/script/state.h"

#define QUOTED_BYTES_MAX (1u << 20)
#define MOVES_A_COUNT 64
#define NS_PER_SECOND 1e9

/* -- Safe versions of Lua's functions ---------------------------------------------------------- */

/* redis.call() raises errors as tables, but scripts expect texts. */
static int safe_pcall(lua_State *lua)
{
    luaL_checkany(lua, 1);
    int code = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0);
    lua_pushboolean(lua, code == 0);
    lua_insert(lua, 1);
    if (code != 0 && lua_istable(lua, -1)) {
        lua_getfield(lua, -1, "err");
        if (lua_isstring(lua, -1))
            lua_replace(lua, -2);
        else
            lua_pop(lua, 1);
    }
    return lua_gettop(lua);
}

static int safe_rep(lua_State *lua)
{
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);
    lua_Integer count = luaL_checkinteger(lua, 2);

    if (count <= 0 || size == 0) {
        lua_pushliteral(lua, "");
        return 1;
    }
    if ((size_t)count > script_of(lua)->memory_max / size)
        script_end(lua, script_out_of_memory);
    size_t whole = size * (size_t)count;
    char *bytes = lua_newuserdata(lua, whole);
    memcpy(bytes, text, size);
    for (size_t done = size; done < whole; done *= 2)
        memcpy(bytes + done, bytes, done < whole - done ? done : whole - done);
    lua_pushlstring(lua, bytes, whole);
    return 1;
}

/* Counts the next part of a text with `left` bytes to go. */
static void count_part(lua_State *lua, size_t left)
{
    script_count_bytes(lua, left < SCRIPT_PART_SIZE ? left : SCRIPT_PART_SIZE);
}

/* Makes a text of the same length from changed bytes, part by part. */
static int change_bytes(lua_State *lua, int (*change)(int byte), bool is_reversed)
{
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);
    char *bytes = lua_newuserdata(lua, size);

    for (size_t i = 0; i < size; i++) {
        if (i % SCRIPT_PART_SIZE == 0)
            count_part(lua, size - i);
        bytes[is_reversed ? size - 1 - i : i] = (char)change((unsigned char)text[i]);
    }
    lua_pushlstring(lua, bytes, size);
    return 1;
}

static int same(int byte)
{
    return byte;
}

/* %q processes a text byte by byte, and cannot be interrupted. Upvalue: Lua's own function. */
static int safe_format(lua_State *lua)
{
    int count = lua_gettop(lua);
    size_t size = 0;

    for (int i = 2; i <= count; i++)
        size += lua_type(lua, i) == LUA_TSTRING ? lua_objlen(lua, i) : 0;
    if (size > QUOTED_BYTES_MAX && strchr(luaL_checkstring(lua, 1), 'q') != NULL)
        script_end(lua, "ERR string.format takes up to 1 MiB with %q");
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua); /* directly, so that errors have its
                                                            * name */
}

static int safe_upper(lua_State *lua)
{
    return change_bytes(lua, toupper, false);
}

static int safe_lower(lua_State *lua)
{
    return change_bytes(lua, tolower, false);
}

static int safe_reverse(lua_State *lua)
{
    return change_bytes(lua, same, true);
}

/* For sort, foreach and foreachi, which call their second argument any number of times. Those calls
 * are counted only if it is a function in Lua, so a function in C gets one around it. Upvalues: Lua's
 * own function; one that makes such a wrapper; and what stands for a missing argument. */
static int safe_walk(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    lua_settop(lua, 2);
    script_unshare(lua, 1);
    if (lua_isnil(lua, 2)) {
        lua_pushvalue(lua, lua_upvalueindex(3));
        lua_replace(lua, 2);
    } else if (lua_iscfunction(lua, 2)) {
        lua_pushvalue(lua, lua_upvalueindex(2));
        lua_insert(lua, 2);
        lua_call(lua, 1, 1);
    }
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/* Lua's own insert and remove cannot be interrupted. And a table of a few values may have a
 * length of a billion, or be given a position that far before its first one. */
static int length_of_first(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    return (int)lua_objlen(lua, 1);
}

static void move_value(lua_State *lua, int from, int to)
{
    if (to % MOVES_A_COUNT == 0)
        script_count(lua, MOVES_A_COUNT);
    lua_rawgeti(lua, 1, from);
    lua_rawseti(lua, 1, to);
}

static int safe_insert(lua_State *lua)
{
    const int end = (int)((unsigned)length_of_first(lua) + 1), count = lua_gettop(lua);

    if (count != 2 && count != 3)
        return luaL_error(lua, "wrong number of arguments to 'insert'");
    const int place = count == 2 ? end : luaL_checkint(lua, 2);
    for (int i = end; i > place; i--)
        move_value(lua, i - 1, i);
    lua_rawseti(lua, 1, place);
    return 0;
}

static int safe_remove(lua_State *lua)
{
    const int last = length_of_first(lua), place = luaL_optint(lua, 2, last);

    if (place < 1 || place > last)
        return 0;
    lua_rawgeti(lua, 1, place);
    for (int i = place; i < last; i++)
        move_value(lua, i + 1, i);
    lua_pushnil(lua);
    lua_rawseti(lua, 1, last);
    return 1;
}

/* The generator of lrand48(), as in Redis: so a seed gives the same numbers here and there. */
static lua_Number next_share(struct scripts *scripts)
{
    scripts->random = (scripts->random * UINT64_C(0x5deece66d) + 11) & ((UINT64_C(1) << 48) - 1);
    return (lua_Number)((scripts->random >> 17) % INT32_MAX) / INT32_MAX;
}

static int safe_random(lua_State *lua)
{
    const lua_Number share = next_share(script_of(lua)); /* from 0 to below 1 */
    lua_Number from = 1, to;

    switch (lua_gettop(lua)) {
    case 0:
        lua_pushnumber(lua, share);
        return 1;
    case 1:
        to = (lua_Number)luaL_checkinteger(lua, 1);
        luaL_argcheck(lua, from <= to, 1, "interval is empty");
        break;
    case 2:
        from = (lua_Number)luaL_checkinteger(lua, 1);
        to = (lua_Number)luaL_checkinteger(lua, 2);
        luaL_argcheck(lua, from <= to, 2, "interval is empty");
        break;
    default:
        return luaL_error(lua, "wrong number of arguments");
    }
    lua_pushnumber(lua, floor(share * (to - from + 1)) + from);
    return 1;
}

/* As srand48(). It lasts until the end of the run, or the next script would repeat its numbers. */
static int safe_randomseed(lua_State *lua)
{
    script_of(lua)->random = (uint64_t)(uint32_t)luaL_checkinteger(lua, 1) << 16 | 0x330e;
    return 0;
}

/* os.clock(): seconds since an arbitrary time. */
static int os_clock(lua_State *lua)
{
    const struct script_budget *budget = script_of(lua)->script->budget;

    lua_pushnumber(lua, (lua_Number)budget->now_ns(budget->context) / NS_PER_SECOND);
    return 1;
}

/* Replaces the function of C on top of the stack with `wrapper`, which ends with call_wrapped().
 * That calls it directly, so that errors have its name; it finds its own upvalue, if it has one, as
 * the wrapper's first. */
static void wrap(lua_State *lua, lua_CFunction wrapper)
{
    if (lua_getupvalue(lua, -1, 1) == NULL)
        lua_pushnil(lua);
    lua_insert(lua, -2);
    lua_pushcclosure(lua, wrapper, 2);
}

static int call_wrapped(lua_State *lua)
{
    return lua_tocfunction(lua, lua_upvalueindex(2))(lua);
}

static int unshare_first(lua_State *lua)
{
    script_unshare(lua, 1);
    return call_wrapped(lua);
}

/* -- cjson ------------------------------------------------------------------------------------- */

const char *scripts_lack(void)
{
#ifdef SCRIPT_HAS_CJSON
    return NULL;
#else
    return "this node was built without cjson: install lua-cjson for Lua 5.1 with its header, and "
           "build it again";
#endif
}

#ifdef SCRIPT_HAS_CJSON
/* Runs share a cjson until one changes a setting. That run keeps it, and the next gets a new one. */
static int change_setting(lua_State *lua)
{
    if (lua_gettop(lua) > 0) {
        lua_pushnil(lua);
        script_set_global(lua, "cjson");
    }
    return call_wrapped(lua);
}

void script_open_cjson(lua_State *lua)
{
    lua_rawgeti(lua, LUA_REGISTRYINDEX, KEPT_NEW_CJSON);
    lua_call(lua, 0, 1);
    lua_getfield(lua, -1, "encode_sparse_array");
    lua_getfield(lua, -2, "encode_max_depth");
    lua_getfield(lua, -3, "encode_number_precision");
    lua_getfield(lua, -4, "encode_invalid_numbers");
    lua_pushcclosure(lua, script_encode_json, 4);
    lua_setfield(lua, -2, "encode");
    lua_getfield(lua, -1, "decode_max_depth");
    lua_getfield(lua, -2, "decode_invalid_numbers");
    lua_pushcclosure(lua, script_decode_json, 2);
    lua_setfield(lua, -2, "decode");
    lua_pushnil(lua);
    lua_setfield(lua, -2, "new");
    for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
        const char *name = lua_tostring(lua, -2);
        if (lua_iscfunction(lua, -1) && strcmp(name, "encode") != 0 && strcmp(name, "decode") != 0)
            wrap(lua, change_setting);
        lua_setfield(lua, -3, name);
    }
    script_set_global(lua, "cjson");
}
#else
void script_open_cjson(lua_State *lua)
{
    luaL_error(lua, "%s", scripts_lack());
}
#endif

/* -- A new interpreter ------------------------------------------------------------------------- */

/* The allowed globals of Lua. The others load code, inspect functions, or concern memory. */
static const char *const globals[] = {
    "assert", "error",  "ipairs", "rawequal", "select", "tonumber", "tostring",
    "type",   "unpack", "xpcall", "string",   "table",  "math",     "_VERSION",
};
/* And those that could tell the view of a library from a copy (globals.c). */
static const char *const raw_globals[] = {
    "getmetatable", "setmetatable", "next", "rawget", "rawset",
};

static const luaL_Reg math_functions[] = {
    { "random", safe_random },
    { "randomseed", safe_randomseed },
    { NULL, NULL },
};

static const luaL_Reg os_functions[] = {
    { "clock", os_clock },
    { NULL, NULL },
};

static const luaL_Reg string_functions[] = {
    { "rep", safe_rep },         { "upper", safe_upper }, { "lower", safe_lower },
    { "reverse", safe_reverse }, { NULL, NULL },
};

static const luaL_Reg table_functions[] = {
    { "insert", safe_insert },
    { "remove", safe_remove },
    { NULL, NULL },
};

static void open_lua(lua_State *lua)
{
    static const luaL_Reg libraries[] = {
        { "", luaopen_base },
        { LUA_TABLIBNAME, luaopen_table },
        { LUA_STRLIBNAME, luaopen_string },
        { LUA_MATHLIBNAME, luaopen_math },
    };

    for (size_t i = 0; i < sizeof libraries / sizeof libraries[0]; i++) {
        lua_pushcfunction(lua, libraries[i].func);
        lua_pushstring(lua, libraries[i].name);
        lua_call(lua, 1, 0);
    }
}

static void set_functions(lua_State *lua, const luaL_Reg *functions)
{
    for (; functions->name != NULL; functions++) {
        lua_pushcfunction(lua, functions->func);
        lua_setfield(lua, -2, functions->name);
    }
}

static void forbid(lua_State *lua, const char *name)
{
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
}

/* This table of strings is also used for "text":rep(), and scripts cannot get the original. */
static void change_string(lua_State *lua)
{
    lua_getglobal(lua, LUA_STRLIBNAME);
    set_functions(lua, script_pattern_functions);
    set_functions(lua, string_functions);
    lua_getfield(lua, -1, "format");
    lua_pushcclosure(lua, safe_format, 1);
    lua_setfield(lua, -2, "format");
    forbid(lua, "dump");
    forbid(lua, "gfind");
    lua_pop(lua, 1);
    lua_pushliteral(lua, "");
    (void)lua_getmetatable(lua, -1);
    lua_pushboolean(lua, false);
    lua_setfield(lua, -2, "__metatable");
    lua_pop(lua, 2);
}

/* `missing`: the source of what stands for a missing argument. */
static void change_walk(lua_State *lua, const char *name, const char *missing)
{
    const char *const sources[] = { "local f = ... return function(a, b) return f(a, b) end",
                                    missing };

    lua_getfield(lua, -1, name);
    for (int i = 0; i < 2; i++)
        if (luaL_loadstring(lua, sources[i]) != 0)
            lua_error(lua);
    lua_call(lua, 0, 1);
    lua_pushcclosure(lua, safe_walk, 3);
    lua_setfield(lua, -2, name);
}

static void change_table(lua_State *lua)
{
    lua_getglobal(lua, LUA_TABLIBNAME);
    set_functions(lua, table_functions);
    change_walk(lua, "sort", "return function(a, b) return a < b end");
    change_walk(lua, "foreach", "return nil");
    change_walk(lua, "foreachi", "return nil");
    lua_pop(lua, 1);
}

static void add_library(lua_State *lua, const char *name, const luaL_Reg *functions)
{
    lua_newtable(lua);
    set_functions(lua, functions);
    script_set_global(lua, name);
}

static void allow(lua_State *lua, const char *name)
{
    lua_getglobal(lua, name);
    script_set_global(lua, name);
}

/* pairs() returns its upvalue, a `next` of its own, which a script may call with any table. */
static void allow_pairs(lua_State *lua)
{
    lua_getglobal(lua, "pairs");
    (void)lua_getupvalue(lua, -1, 1);
    wrap(lua, unshare_first);
    (void)lua_setupvalue(lua, -2, 1);
    script_set_global(lua, "pairs");
}

void script_open_library(lua_State *lua)
{
    open_lua(lua);
    change_string(lua);
    change_table(lua);
    lua_getglobal(lua, LUA_MATHLIBNAME);
    set_functions(lua, math_functions);
    for (size_t i = 0; i < sizeof globals / sizeof globals[0]; i++)
        allow(lua, globals[i]);
    for (size_t i = 0; i < sizeof raw_globals / sizeof raw_globals[0]; i++) {
        lua_getglobal(lua, raw_globals[i]);
        wrap(lua, unshare_first);
        script_set_global(lua, raw_globals[i]);
    }
    allow_pairs(lua);
    lua_pushcfunction(lua, safe_pcall);
    script_set_global(lua, "pcall");

    lua_newtable(lua);
    set_functions(lua, script_redis_functions);
    script_add_constants(lua);
    script_set_global(lua, "redis");
    add_library(lua, "os", os_functions);
    add_library(lua, "bit", script_bit_functions);
    add_library(lua, "cmsgpack", script_msgpack_functions);
    add_library(lua, "struct", script_struct_functions);
#ifdef SCRIPT_HAS_CJSON
    lua_pushcfunction(lua, luaopen_cjson);
    lua_call(lua, 0, 1);
    lua_getfield(lua, -1, "new");
    lua_rawseti(lua, LUA_REGISTRYINDEX, KEPT_NEW_CJSON);
#endif
}
