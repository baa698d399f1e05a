/* The library `cmsgpack` of scripts: values of Lua as MessagePack, in the forms that Redis writes and
 * reads.
 *
 * A table with the keys 1 to n becomes an array, and any other a map. Numbers are as short as
 * possible. Binary data and extensions are refused.
 *
 * Redis's own library allocates memory that leaks if Lua has none left, and cannot be interrupted.
 * This one uses only Lua's memory, and counts its steps. */
#include <limits.h>
#include <string.h>

#include "server/script/state.h"

#define DEPTH_MAX 16 /* deeper tables become nil, as in Redis */

enum mark {
    FIXED_MAP = 0x80,
    FIXED_ARRAY = 0x90,
    FIXED_TEXT = 0xa0,
    NOTHING = 0xc0,
    FALSE = 0xc2,
    TRUE = 0xc3,
    FLOAT = 0xca,
    DOUBLE = 0xcb,
    UNSIGNED = 0xcc, /* of 8 bits; the next marks are for 16, 32 and 64 */
    SIGNED = 0xd0,   /* the same */
    TEXT = 0xd9,     /* with 8 bits of length; the next marks are for 16 and 32 */
    ARRAY = 0xdc,    /* with 16 bits of length; the next mark is for 32 */
    MAP = 0xde,      /* the same */
    NEGATIVE = 0xe0, /* -32 */
};

/* -- Packing ----------------------------------------------------------------------------------- */

struct packer {
    lua_State *lua;
    int anchor; /* where the stack has the userdata with the bytes */
    uint8_t *bytes;
    size_t size, capacity;
};

/* Returns where to write so many bytes. */
static uint8_t *add(struct packer *packer, size_t size)
{
    if (packer->capacity - packer->size < size) {
        packer->capacity = 2 * (packer->size + size);
        uint8_t *bytes = lua_newuserdata(packer->lua, packer->capacity);
        if (packer->size > 0)
            memcpy(bytes, packer->bytes, packer->size);
        packer->bytes = bytes;
        lua_replace(packer->lua, packer->anchor);
    }
    packer->size += size;
    return packer->bytes + packer->size - size;
}

/* The mark, and the last `size` bytes of the number, the highest first. */
static void put(struct packer *packer, int mark, uint64_t number, size_t size)
{
    uint8_t *bytes = add(packer, 1 + size);

    *bytes = (uint8_t)mark;
    for (; size > 0; size--, number >>= 8)
        bytes[size] = (uint8_t)number;
}

/* Of an array or a map: its form for less than 16 values, or the mark for 16 bits. */
static void put_count(struct packer *packer, int fixed, int mark, size_t count)
{
    if (count < 16)
        put(packer, fixed | (int)count, 0, 0);
    else if (count <= UINT16_MAX)
        put(packer, mark, count, 2);
    else
        put(packer, mark + 1, count, 4);
}

static void put_integer(struct packer *packer, int64_t number)
{
    int power = 0;

    if (number >= -32 && number < 128) {
        put(packer, (uint8_t)number, 0, 0);
        return;
    }
    if (number >= 0) {
        while (power < 3 && (uint64_t)number >> (8 << power) != 0)
            power++;
    } else {
        while (power < 3 && number >> ((8 << power) - 1) != -1)
            power++;
    }
    put(packer, (number >= 0 ? UNSIGNED : SIGNED) + power, (uint64_t)number, (size_t)1 << power);
}

static void put_number(struct packer *packer, lua_Number number)
{
    float shorter = (float)number;
    uint32_t short_bits;
    uint64_t bits;

    if (number >= -0x1p63 && number < 0x1p63 && (lua_Number)(int64_t)number == number) {
        put_integer(packer, (int64_t)number);
    } else if (shorter == number) {
        memcpy(&short_bits, &shorter, sizeof short_bits);
        put(packer, FLOAT, short_bits, sizeof short_bits);
    } else {
        memcpy(&bits, &number, sizeof bits);
        put(packer, DOUBLE, bits, sizeof bits);
    }
}

static void put_text(struct packer *packer)
{
    size_t size;
    const char *text = lua_tolstring(packer->lua, -1, &size);

    if (size < 32)
        put(packer, FIXED_TEXT | (int)size, 0, 0);
    else if (size <= UINT8_MAX)
        put(packer, TEXT, size, 1);
    else
        put_count(packer, 0, TEXT + 1, size);
    script_count_bytes(packer->lua, size);
    memcpy(add(packer, size), text, size);
}

/* Counts the fields of the table on top of the stack. */
static size_t count_fields(lua_State *lua, bool *is_array)
{
    lua_Number highest = 0;
    size_t count = 0;

    script_unshare(lua, -1);
    *is_array = true;
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        lua_Number key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        if (!(key > 0 && key <= INT_MAX && key == (int)key))
            *is_array = false;
        if (key > highest)
            highest = key;
        count++;
        script_count(lua, 1);
    }
    *is_array = *is_array && highest == (lua_Number)count;
    return count;
}

static void put_value(struct packer *packer, int depth);

static void put_table(struct packer *packer, int depth)
{
    lua_State *lua = packer->lua;
    bool is_array;
    size_t count = count_fields(lua, &is_array);

    luaL_checkstack(lua, LUA_MINSTACK, "too many values");
    if (is_array) {
        put_count(packer, FIXED_ARRAY, ARRAY, count);
        for (int i = 1; i <= (int)count; i++) {
            lua_rawgeti(lua, -1, i);
            put_value(packer, depth + 1);
            lua_pop(lua, 1);
        }
        return;
    }
    put_count(packer, FIXED_MAP, MAP, count);
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        lua_pushvalue(lua, -2);
        put_value(packer, depth + 1);
        lua_pop(lua, 1);
        put_value(packer, depth + 1);
    }
}

/* Packs the value on top of the stack. */
static void put_value(struct packer *packer, int depth)
{
    lua_State *lua = packer->lua;
    int type = lua_type(lua, -1);

    script_count_value(lua);
    if (type == LUA_TSTRING)
        put_text(packer);
    else if (type == LUA_TNUMBER)
        put_number(packer, lua_tonumber(lua, -1));
    else if (type == LUA_TBOOLEAN)
        put(packer, lua_toboolean(lua, -1) ? TRUE : FALSE, 0, 0);
    else if (type == LUA_TTABLE && depth < DEPTH_MAX)
        put_table(packer, depth);
    else
        put(packer, NOTHING, 0, 0);
}

static int msgpack_pack(lua_State *lua)
{
    int count = lua_gettop(lua);
    struct packer packer = { .lua = lua, .anchor = count + 1 };

    luaL_argcheck(lua, count > 0, 0, "MessagePack pack needs input.");
    luaL_checkstack(lua, LUA_MINSTACK, "too many values");
    lua_pushnil(lua);
    for (int i = 1; i <= count; i++) {
        lua_pushvalue(lua, i);
        put_value(&packer, 0);
        lua_pop(lua, 1);
    }
    lua_pushlstring(lua, (const char *)packer.bytes, packer.size);
    return 1;
}

/* -- Unpacking --------------------------------------------------------------------------------- */

struct unpacker {
    lua_State *lua;
    const uint8_t *at;
    size_t left;
};

static const uint8_t *take(struct unpacker *unpacker, size_t size)
{
    if (unpacker->left < size)
        luaL_error(unpacker->lua, "Missing bytes in input.");
    unpacker->at += size;
    unpacker->left -= size;
    return unpacker->at - size;
}

/* A number of 1, 2, 4 or 8 bytes: two to the power of `power`. */
static uint64_t take_number(struct unpacker *unpacker, int power)
{
    const uint8_t *bytes = take(unpacker, (size_t)1 << power);
    uint64_t number = 0;

    for (int i = 0; i < 1 << power; i++)
        number = number << 8 | bytes[i];
    return number;
}

static void push_float(struct unpacker *unpacker)
{
    uint32_t bits = (uint32_t)take_number(unpacker, 2);
    float number;

    memcpy(&number, &bits, sizeof number);
    lua_pushnumber(unpacker->lua, number);
}

static void push_double(struct unpacker *unpacker)
{
    uint64_t bits = take_number(unpacker, 3);
    lua_Number number;

    memcpy(&number, &bits, sizeof number);
    lua_pushnumber(unpacker->lua, number);
}

static void push_signed(struct unpacker *unpacker, int power)
{
    int unused = 64 - (8 << power);

    lua_pushnumber(unpacker->lua,
                   (lua_Number)((int64_t)(take_number(unpacker, power) << unused) >> unused));
}

static void push_text(struct unpacker *unpacker, uint64_t size)
{
    const char *text = (const char *)take(unpacker, size);

    script_count_bytes(unpacker->lua, size);
    lua_pushlstring(unpacker->lua, text, size);
}

static void push_value(struct unpacker *unpacker);

static void push_array(struct unpacker *unpacker, uint64_t count)
{
    lua_newtable(unpacker->lua);
    for (int i = 1; count > 0; i++, count--) {
        push_value(unpacker);
        lua_rawseti(unpacker->lua, -2, i);
    }
}

static void push_map(struct unpacker *unpacker, uint64_t count)
{
    lua_newtable(unpacker->lua);
    for (; count > 0; count--) {
        push_value(unpacker);
        push_value(unpacker);
        lua_rawset(unpacker->lua, -3);
    }
}

/* Values whose first byte has only a mark. */
static void push_marked(struct unpacker *unpacker, int mark)
{
    lua_State *lua = unpacker->lua;

    if (mark == NOTHING)
        lua_pushnil(lua);
    else if (mark == FALSE || mark == TRUE)
        lua_pushboolean(lua, mark == TRUE);
    else if (mark == FLOAT)
        push_float(unpacker);
    else if (mark == DOUBLE)
        push_double(unpacker);
    else if (mark >= UNSIGNED && mark < SIGNED) /* Redis takes the highest ones for negative */
        lua_pushnumber(lua, (lua_Number)(int64_t)take_number(unpacker, mark - UNSIGNED));
    else if (mark >= SIGNED && mark < SIGNED + 4)
        push_signed(unpacker, mark - SIGNED);
    else if (mark >= TEXT && mark < ARRAY)
        push_text(unpacker, take_number(unpacker, mark - TEXT));
    else if (mark == ARRAY || mark == ARRAY + 1)
        push_array(unpacker, take_number(unpacker, mark - ARRAY + 1));
    else if (mark == MAP || mark == MAP + 1)
        push_map(unpacker, take_number(unpacker, mark - MAP + 1));
    else
        luaL_error(lua, "Bad data format in input.");
}

static void push_value(struct unpacker *unpacker)
{
    int mark = *take(unpacker, 1);

    script_count(unpacker->lua, 4);
    luaL_checkstack(unpacker->lua, 3,
                    "too many return values at once; use unpack_one or unpack_limit instead.");
    if (mark < FIXED_MAP || mark >= NEGATIVE)
        lua_pushinteger(unpacker->lua, (int8_t)mark);
    else if (mark < FIXED_ARRAY)
        push_map(unpacker, mark & 15);
    else if (mark < FIXED_TEXT)
        push_array(unpacker, mark & 15);
    else if (mark < NOTHING)
        push_text(unpacker, mark & 31);
    else
        push_marked(unpacker, mark);
}

/* Pushes up to `limit` values; returns how many. */
static int push_values(struct unpacker *unpacker, int limit)
{
    int count = 0;

    for (; unpacker->left > 0 && count < limit; count++)
        push_value(unpacker);
    return count;
}

static int msgpack_unpack(lua_State *lua)
{
    struct unpacker unpacker = { .lua = lua };

    unpacker.at = (const uint8_t *)luaL_checklstring(lua, 1, &unpacker.left);
    return push_values(&unpacker, INT_MAX);
}

/* Returns where the next value begins, or -1, and then the values. */
static int unpack_some(lua_State *lua, int limit, int offset)
{
    struct unpacker unpacker = { .lua = lua };
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);

    if (offset < 0 || limit < 0)
        return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                          offset, (int)size);
    if ((size_t)offset > size)
        return luaL_error(lua, "Start offset %d greater than input length %d.", offset, (int)size);
    if (offset == 0 && limit == 0)
        return msgpack_unpack(lua);
    unpacker.at = (const uint8_t *)text + offset;
    unpacker.left = size - (size_t)offset;
    lua_settop(lua, 1);
    lua_pushnil(lua);
    int count = push_values(&unpacker, limit);
    lua_pushinteger(lua, unpacker.left == 0 ? -1 : (lua_Integer)(size - unpacker.left));
    lua_replace(lua, 2);
    return 1 + count;
}

static int msgpack_unpack_one(lua_State *lua)
{
    return unpack_some(lua, 1, (int)luaL_optinteger(lua, 2, 0));
}

static int msgpack_unpack_limit(lua_State *lua)
{
    int limit = (int)luaL_checkinteger(lua, 2);

    return unpack_some(lua, limit, (int)luaL_optinteger(lua, 3, 0));
}

const luaL_Reg script_msgpack_functions[] = {
    { "pack", msgpack_pack },
    { "unpack", msgpack_unpack },
    { "unpack_one", msgpack_unpack_one },
    { "unpack_limit", msgpack_unpack_limit },
    { NULL, NULL },
};
