/* The global names of a run. A script may change all that it can reach, and the next one must find
 * it unchanged. So no table that outlives a run is ever handed to a script.
 *
 * Each run has its own table of globals, to which a name is added when it is first used. For a
 * library it gets a view: an empty table whose metatable looks names up in the shared library.
 *
 *     globals.redis = {}  --metatable-->  { __index = the library, __newindex = write_view }
 *
 * A view becomes a copy of the library before anything could tell the two apart: a write, or one of
 * the functions that ignore metatables or show them. Each of these calls script_unshare(). One that
 * forgot would see an empty table, but still could not reach the library. */
#include <string.h>

#include "server/script/state.h"

#define TEXTS_A_COUNT 16u

/* Under this key, which no script can make, the metatable of a view has the library. */
static const char library_key;

/* -- Views ------------------------------------------------------------------------------------- */

static void push_library_key(lua_State *lua)
{
    lua_pushlightuserdata(lua, (void *)(uintptr_t)&library_key);
}

void script_unshare(lua_State *lua, int index)
{
    if (!lua_getmetatable(lua, index))
        return;
    const int view = index > 0 ? index : lua_gettop(lua) + index;
    luaL_checkstack(lua, 4, "too many values");
    push_library_key(lua);
    lua_rawget(lua, -2);
    if (lua_istable(lua, -1)) {
        for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_rawset(lua, view)) {
            lua_pushvalue(lua, -2);
            lua_insert(lua, -2);
        }
        lua_pushnil(lua);
        lua_setmetatable(lua, view);
    }
    lua_pop(lua, 2);
}

/* __newindex of a view. Arguments: view, key, value. */
static int write_view(lua_State *lua)
{
    script_unshare(lua, 1);
    lua_rawset(lua, 1);
    return 0;
}

static void hide_metatable(lua_State *lua)
{
    lua_pushboolean(lua, false);
    lua_setfield(lua, -2, "__metatable");
}

/* Replaces the library on top of the stack with the metatable of its views. */
static void make_metatable(lua_State *lua)
{
    lua_createtable(lua, 0, 4);
    lua_pushvalue(lua, -2);
    lua_setfield(lua, -2, "__index");
    lua_pushcfunction(lua, write_view);
    lua_setfield(lua, -2, "__newindex");
    hide_metatable(lua);
    push_library_key(lua);
    lua_pushvalue(lua, -3);
    lua_rawset(lua, -3);
    lua_replace(lua, -2);
}

/* -- Globals ----------------------------------------------------------------------------------- */

void script_set_global(lua_State *lua, const char *name)
{
    if (lua_istable(lua, -1))
        make_metatable(lua);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, KEPT_NAMES);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, name);
    lua_pop(lua, 1);
}

/* __index of the globals. Arguments: table, name. Upvalue: KEPT_NAMES. */
static int find_global(lua_State *lua)
{
    lua_pushvalue(lua, 2);
    lua_rawget(lua, lua_upvalueindex(1));
    const int type = lua_type(lua, 3);
    if (type == LUA_TNIL) {
        const char *name = lua_tostring(lua, 2);
        lua_settop(lua, 2);
        if (name != NULL && strcmp(name, "_G") == 0) {
            lua_pushvalue(lua, 1);
            return 1;
        }
        if (name == NULL || lua_objlen(lua, 2) != strlen("cjson") || strcmp(name, "cjson") != 0)
            return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                              name == NULL ? "?" : name);
        script_open_cjson(lua);
        return find_global(lua);
    }
    if (type == LUA_TTABLE) {
        lua_newtable(lua);
        lua_pushvalue(lua, 3);
        lua_setmetatable(lua, -2);
    }
    lua_pushvalue(lua, 2);
    lua_pushvalue(lua, -2);
    lua_rawset(lua, 1);
    return 1;
}

/* __newindex: setting a global is an error, as in Redis, since it is usually a mistake. */
static int refuse_global(lua_State *lua)
{
    return luaL_error(lua, "Attempt to modify a readonly table");
}

void script_open_globals(lua_State *lua)
{
    lua_newtable(lua);
    lua_newtable(lua);
    lua_pushvalue(lua, -1);
    lua_rawseti(lua, LUA_REGISTRYINDEX, KEPT_NAMES);
    lua_pushcclosure(lua, find_global, 1);
    lua_setfield(lua, -2, "__index");
    lua_pushcfunction(lua, refuse_global);
    lua_setfield(lua, -2, "__newindex");
    hide_metatable(lua);
    lua_rawseti(lua, LUA_REGISTRYINDEX, KEPT_GLOBALS_METATABLE);
}

static void push_texts(lua_State *lua, const struct kv_argument *texts, uint32_t count)
{
    lua_createtable(lua, (int)count, 0);
    for (uint32_t i = 0; i < count; i++) {
        if (i % TEXTS_A_COUNT == TEXTS_A_COUNT - 1)
            script_count(lua, TEXTS_A_COUNT * script_steps_to_find(texts[i].size));
        lua_pushlstring(lua, (const char *)texts[i].bytes, texts[i].size);
        lua_rawseti(lua, -2, (int)i + 1);
    }
}

void script_push_globals(lua_State *lua)
{
    const struct script *script = script_of(lua)->script;

    /* A table that grows is built anew each time. Long scripts use more names. */
    lua_createtable(lua, 0, script->source_size < 256 ? 4 : 16);
    push_texts(lua, script->arguments, script->key_count);
    lua_setfield(lua, -2, "KEYS");
    push_texts(lua, script->arguments + script->key_count,
               script->argument_count - script->key_count);
    lua_setfield(lua, -2, "ARGV");
    lua_rawgeti(lua, LUA_REGISTRYINDEX, KEPT_GLOBALS_METATABLE);
    lua_setmetatable(lua, -2);
}
