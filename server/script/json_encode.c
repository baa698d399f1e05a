/* cjson.encode(): converts values of Lua to JSON.
 *
 * The function of lua-cjson cannot be interrupted, and its memory is outside of Lua's limit, though
 * tables that contain each other, or arrays with holes, can make an endless text. This one uses only
 * Lua's memory, and counts its steps. Its results are the same; tests/unit/script_library_test.c
 * compares the two. */
#include <math.h>
#include <string.h>

#include "server/script/state.h"

#define DEPTH_MAX 1000 /* whatever the setting is */
#define FIRST_BYTES 1024u
#define ESCAPED_SIZE 6 /* \u001f */
#define STEPS_A_NUMBER 32

enum { VALUE_INDEX = 1, TEXT_INDEX };                             /* on the stack */
enum { SPARSE_ARRAY = 1, MAX_DEPTH, PRECISION, INVALID_NUMBERS }; /* upvalues */

struct writer {
    lua_State *lua;
    char *text; /* on the stack of C at first, then the userdata at TEXT_INDEX */
    size_t size, capacity;
    int depth, depth_max, precision;
};

/* Returns the end of the text, with room for `more` bytes. */
static char *make_room(struct writer *writer, size_t more)
{
    if (writer->capacity - writer->size < more) {
        const size_t capacity = writer->capacity + writer->capacity / 2 + more;
        writer->text = memcpy(lua_newuserdata(writer->lua, capacity), writer->text, writer->size);
        writer->capacity = capacity;
        lua_replace(writer->lua, TEXT_INDEX);
    }
    return writer->text + writer->size;
}

static void add(struct writer *writer, const char *word)
{
    const size_t size = strlen(word);

    memcpy(make_room(writer, size), word, size);
    writer->size += size;
}

static void refuse(const struct writer *writer, int index, const char *why)
{
    luaL_error(writer->lua, "Cannot serialise %s: %s", luaL_typename(writer->lua, index), why);
}

static void push_setting(lua_State *lua, int upvalue, int count)
{
    lua_pushvalue(lua, lua_upvalueindex(upvalue));
    lua_call(lua, 0, count);
}

/* -- Strings and numbers ----------------------------------------------------------------------- */

/* Returns the end of what it has written. */
static char *escape(char *at, unsigned char byte)
{
    static const char meanings[] = "\"\\/\b\t\n\f\r", marks[] = "\"\\/btnfr";

    if (byte >= ' ' && byte != '"' && byte != '\\' && byte != '/' && byte != 0x7f) {
        *at = (char)byte;
        return at + 1;
    }
    const char *found = memchr(meanings, byte, sizeof meanings - 1);
    *at++ = '\\';
    if (found != NULL) {
        *at = marks[found - meanings];
        return at + 1;
    }
    *at++ = 'u';
    for (int shift = 12; shift >= 0; shift -= 4)
        *at++ = "0123456789abcdef"[byte >> shift & 15];
    return at;
}

static void add_string(struct writer *writer, int index)
{
    size_t left;
    const char *bytes = lua_tolstring(writer->lua, index, &left);

    add(writer, "\"");
    while (left > 0) {
        const size_t part = left < FIRST_BYTES / 8 ? left : FIRST_BYTES / 8;
        char *at = make_room(writer, part * ESCAPED_SIZE);
        for (size_t i = 0; i < part; i++)
            at = escape(at, (unsigned char)*bytes++);
        writer->size = (size_t)(at - writer->text);
        left -= part;
        script_count(writer->lua, 1 + part / 4);
    }
    add(writer, "\"");
}

/* NULL: it is printed as usual. */
static const char *word_for_invalid(const struct writer *writer, int index)
{
    lua_State *lua = writer->lua;

    push_setting(lua, INVALID_NUMBERS, 1);
    const bool is_allowed = lua_toboolean(lua, -1), is_null = lua_type(lua, -1) == LUA_TSTRING;
    lua_pop(lua, 1);
    if (!is_allowed)
        refuse(writer, index, "must not be NaN or Inf");
    return is_null ? "null" : isnan(lua_tonumber(lua, index)) ? "nan" : NULL;
}

static void add_number(struct writer *writer, int index)
{
    const lua_Number number = lua_tonumber(writer->lua, index);
    const char *word = isfinite(number) ? NULL : word_for_invalid(writer, index);

    if (word != NULL)
        add(writer, word);
    else
        writer->size +=
            script_print_number(number, writer->precision, make_room(writer, SCRIPT_NUMBER_SIZE));
    script_count(writer->lua, STEPS_A_NUMBER);
}

/* -- Tables, on top of the stack --------------------------------------------------------------- */

static void add_value(struct writer *writer);

/* Whether an array with `count` values up to the index `last` is written as an object. */
static bool is_sparse(const struct writer *writer, lua_Number last, lua_Number count)
{
    lua_State *lua = writer->lua;

    push_setting(lua, SPARSE_ARRAY, 3);
    const bool converts = lua_toboolean(lua, -3);
    const lua_Number ratio = lua_tonumber(lua, -2), safe = lua_tonumber(lua, -1);
    lua_pop(lua, 3);
    if (ratio == 0 || last <= count * ratio || last <= safe)
        return false;
    if (!converts)
        refuse(writer, -1, "excessively sparse array");
    return true;
}

/* 0: it is an object. */
static int array_length(const struct writer *writer)
{
    lua_State *lua = writer->lua;
    lua_Number last = 0, count = 0;

    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        const lua_Number key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        if (key < 1 || key > INT32_MAX || floor(key) != key) {
            lua_pop(lua, 2);
            return 0;
        }
        last = key > last ? key : last;
        count++;
        script_count(lua, 4);
    }
    return last > count && is_sparse(writer, last, count) ? 0 : (int)last;
}

static void add_array(struct writer *writer, int length)
{
    for (int i = 0; i < length; i++) {
        add(writer, i == 0 ? "[" : ",");
        lua_rawgeti(writer->lua, -1, i + 1);
        add_value(writer);
        lua_pop(writer->lua, 1);
    }
    add(writer, "]");
}

static void add_object(struct writer *writer)
{
    lua_State *lua = writer->lua;
    const char *before = "";

    add(writer, "{");
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        add(writer, before);
        before = ",";
        if (lua_type(lua, -2) == LUA_TSTRING) {
            add_string(writer, -2);
        } else if (lua_type(lua, -2) == LUA_TNUMBER) {
            add(writer, "\"");
            add_number(writer, -2);
            add(writer, "\"");
        } else {
            refuse(writer, -2, "table key must be a number or string");
        }
        add(writer, ":");
        add_value(writer);
    }
    add(writer, "}");
}

static void add_table(struct writer *writer)
{
    if (++writer->depth > writer->depth_max || !lua_checkstack(writer->lua, LUA_MINSTACK))
        luaL_error(writer->lua, "Cannot serialise, excessive nesting (%d)", writer->depth);
    script_unshare(writer->lua, -1);
    const int length = array_length(writer);
    if (length > 0)
        add_array(writer, length);
    else
        add_object(writer);
    writer->depth--;
}

static void add_value(struct writer *writer)
{
    lua_State *lua = writer->lua;
    const int type = lua_type(lua, -1);

    script_count_value(lua);
    if (type == LUA_TSTRING)
        add_string(writer, -1);
    else if (type == LUA_TNUMBER)
        add_number(writer, -1);
    else if (type == LUA_TBOOLEAN)
        add(writer, lua_toboolean(lua, -1) ? "true" : "false");
    else if (type == LUA_TTABLE)
        add_table(writer);
    else if (type == LUA_TNIL || (type == LUA_TLIGHTUSERDATA && lua_touserdata(lua, -1) == NULL))
        add(writer, "null");
    else
        refuse(writer, -1, "type not supported");
}

int script_encode_json(lua_State *lua)
{
    char first[FIRST_BYTES];

    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    push_setting(lua, MAX_DEPTH, 1);
    push_setting(lua, PRECISION, 1);
    const lua_Integer depth_max = lua_tointeger(lua, -2);
    struct writer writer = {
        .lua = lua,
        .text = first,
        .capacity = sizeof first,
        .depth_max = depth_max < DEPTH_MAX ? (int)depth_max : DEPTH_MAX,
        .precision = (int)lua_tointeger(lua, -1),
    };

    lua_settop(lua, TEXT_INDEX);
    lua_pushvalue(lua, VALUE_INDEX);
    add_value(&writer);
    lua_pushlstring(lua, writer.text, writer.size);
    return 1;
}
