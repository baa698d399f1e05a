/* The table `redis` of scripts, and the conversion between answers and values of Lua. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/redis/resp.h"
#include "server/script/state.h"
#include "server/script/stored_reply.h"

/* Nested tables in a result. Arrays in answers are never nested so deeply. */
#define DEPTH_MAX 100

/* -- From answers to Lua ----------------------------------------------------------------------- */

/* Replaces the value on top of the stack with a table that has it as a field. */
static void wrap(lua_State *lua, const char *name)
{
    lua_createtable(lua, 0, 1);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, name);
}

static void push_field(lua_State *lua, const char *name, const char *text, size_t size)
{
    lua_pushlstring(lua, text, size);
    wrap(lua, name);
}

/* With the text that a client would read. */
static void push_error(lua_State *lua, const struct kv_reply *piece)
{
    struct resp_printed printed;

    resp_print(piece, RESP_2, &printed);
    push_field(lua, "err", (const char *)printed.head + 1, printed.head_size - 3);
}

static size_t push_reply(lua_State *lua, const uint8_t *bytes, size_t size);

static size_t push_array(lua_State *lua, const uint8_t *bytes, size_t size, int64_t count)
{
    size_t used = 0;

    lua_createtable(lua, (int)count, 0);
    for (int i = 1; i <= count; i++) {
        script_count(lua, 1);
        used += push_reply(lua, bytes + used, size - used);
        lua_rawseti(lua, -2, i);
    }
    return used;
}

/* Pushes pairs of answers: as { map = { … } } in RESP 3. Those of KV_REPLY_STREAMS have heads. */
static size_t push_map(lua_State *lua, const uint8_t *bytes, size_t size,
                       const struct kv_reply *map)
{
    const bool has_heads = map->type == KV_REPLY_STREAMS;
    const int64_t count = map->number;
    struct kv_reply head;
    size_t used = 0;

    if (script_of(lua)->version == 2)
        return push_array(lua, bytes, size, has_heads ? count : 2 * count);
    lua_createtable(lua, 0, (int)count);
    for (int64_t i = 0; i < count; i++) {
        if (has_heads)
            used += stored_reply_first(bytes + used, size - used, &head);
        used += push_reply(lua, bytes + used, size - used);
        used += push_reply(lua, bytes + used, size - used);
        lua_rawset(lua, -3);
    }
    wrap(lua, "map");
    return used;
}

/* Pushes arrays of two answers. In RESP 2 all of them are in one table. */
static size_t push_pairs(lua_State *lua, const uint8_t *bytes, size_t size, int64_t count)
{
    struct kv_reply pair;
    size_t used = 0;

    if (script_of(lua)->version == 3)
        return push_array(lua, bytes, size, count);
    lua_createtable(lua, (int)(2 * count), 0);
    for (int i = 1; i <= 2 * count; i++) {
        if (i % 2 == 1)
            used += stored_reply_first(bytes + used, size - used, &pair);
        used += push_reply(lua, bytes + used, size - used);
        lua_rawseti(lua, -2, i);
    }
    return used;
}

/* Pushes an array that has each answer once: as { set = { … } } in RESP 3. */
static size_t push_set(lua_State *lua, const uint8_t *bytes, size_t size, int64_t count)
{
    size_t used = 0;

    if (script_of(lua)->version == 2)
        return push_array(lua, bytes, size, count);
    lua_createtable(lua, 0, (int)count);
    for (int64_t i = 0; i < count; i++) {
        used += push_reply(lua, bytes + used, size - used);
        lua_pushboolean(lua, true);
        lua_rawset(lua, -3);
    }
    wrap(lua, "set");
    return used;
}

static void push_score(lua_State *lua, const struct kv_reply *piece)
{
    char text[RESP_SCORE_MAX];
    lua_Number score;

    memcpy(&score, &piece->number, sizeof score);
    if (script_of(lua)->version == 2 || piece->form != KV_FORM_DOUBLE) {
        lua_pushlstring(lua, text, (size_t)resp_print_score(piece, text));
        return;
    }
    lua_pushnumber(lua, score);
    wrap(lua, "double");
}

/* Returns the size of the answer at the front of `bytes`. */
static size_t push_reply(lua_State *lua, const uint8_t *bytes, size_t size)
{
    struct kv_reply piece;
    size_t used = stored_reply_first(bytes, size, &piece);
    const char *text = (const char *)piece.bytes;

    luaL_checkstack(lua, 4, "too many answers within answers");
    switch (piece.type) {
    case KV_REPLY_OK:
        push_field(lua, "ok", "OK", 2);
        break;
    case KV_REPLY_STATUS:
        push_field(lua, "ok", text, piece.size);
        break;
    case KV_REPLY_NULL:
    case KV_REPLY_NULL_ARRAY:
        if (script_of(lua)->version == 2)
            lua_pushboolean(lua, false);
        else
            lua_pushnil(lua);
        break;
    case KV_REPLY_NUMBER:
        lua_pushnumber(lua, (lua_Number)piece.number);
        break;
    case KV_REPLY_BYTES:
        script_count(lua, script_steps_to_find(piece.size) + piece.size / SCRIPT_BYTES_A_STEP);
        lua_pushlstring(lua, text, piece.size);
        break;
    case KV_REPLY_ARRAY:
    case KV_REPLY_PAIR:
    case KV_REPLY_STREAM:
        if (piece.form == KV_FORM_SET)
            used += push_set(lua, bytes + used, size - used, piece.number);
        else
            used += push_array(lua, bytes + used, size - used, piece.number);
        break;
    case KV_REPLY_MAP:
    case KV_REPLY_STREAMS:
        used += push_map(lua, bytes + used, size - used, &piece);
        break;
    case KV_REPLY_SCORE:
        push_score(lua, &piece);
        break;
    case KV_REPLY_PAIRS:
        used += push_pairs(lua, bytes + used, size - used, piece.number);
        break;
    case KV_REPLY_ERROR:
    case KV_REPLY_ERROR_TEXT:
        push_error(lua, &piece);
        break;
    }
    return used;
}

/* -- From Lua to answers ----------------------------------------------------------------------- */

static void put_type(struct buffer *answer, enum kv_reply_type type)
{
    stored_reply_put(answer, &(struct kv_reply){ .type = type });
}

static void put_number(struct buffer *answer, int64_t number, enum kv_form form)
{
    stored_reply_put(answer,
                     &(struct kv_reply){ .type = KV_REPLY_NUMBER, .form = form, .number = number });
}

static void check_size(lua_State *lua, const struct buffer *answer, size_t more)
{
    if (answer->size + more > script_of(lua)->script->budget->reply_bytes)
        script_end(lua, script_reply_too_long);
}

/* Adds the text on top of the stack, in the form of `piece`. */
static void put_text(lua_State *lua, struct buffer *answer, struct kv_reply piece)
{
    size_t size;

    piece.bytes = (const uint8_t *)lua_tolstring(lua, -1, &size);
    piece.size = (uint32_t)size;
    if (size > KV_VALUE_SIZE_MAX) /* no piece is longer */
        script_end(lua, "ERR a string in the answer of a script has at most 64 MiB");
    check_size(lua, answer, size);
    script_count_bytes(lua, size);
    stored_reply_put(answer, &piece);
}

/* Converts like C if the number fits, and otherwise like common processors. */
static int64_t to_integer(lua_Number number)
{
    return number >= -0x1p63 && number < 0x1p63 ? (int64_t)number : INT64_MIN;
}

size_t script_print_number(lua_Number number, int digits, char text[SCRIPT_NUMBER_SIZE])
{
    const int64_t whole = to_integer(number);

    if ((lua_Number)whole == number && (whole != 0 || !signbit(number))) {
        const uint32_t size = resp_print_number((uint8_t *)text, whole);
        if (size <= (uint32_t)digits)
            return size;
    }
    return (size_t)snprintf(text, SCRIPT_NUMBER_SIZE, "%.*g", digits, number);
}

/* Pushes a number as a text, as Redis writes it: lua_tostring() would lose digits. */
static void push_digits(lua_State *lua, int index)
{
    char text[SCRIPT_NUMBER_SIZE];

    lua_pushlstring(lua, text, script_print_number(lua_tonumber(lua, index), 17, text));
}

static void put_value(lua_State *lua, struct buffer *answer, int depth);

static bool put_error(lua_State *lua, struct buffer *answer, int depth)
{
    (void)depth;
    put_text(lua, answer, (struct kv_reply){ .type = KV_REPLY_ERROR_TEXT });
    return true;
}

static bool put_word(lua_State *lua, struct buffer *answer, int depth)
{
    (void)depth;
    put_text(lua, answer, (struct kv_reply){ .type = KV_REPLY_STATUS });
    return true;
}

static bool put_double(lua_State *lua, struct buffer *answer, int depth)
{
    (void)depth;
    push_digits(lua, -1);
    put_text(lua, answer, (struct kv_reply){ .type = KV_REPLY_BYTES, .form = KV_FORM_DOUBLE });
    lua_pop(lua, 1);
    return true;
}

/* In RESP 3 it is a single line. */
static bool put_big_number(lua_State *lua, struct buffer *answer, int depth)
{
    luaL_Buffer line;
    size_t size;
    const char *text = lua_tolstring(lua, -1, &size);

    (void)depth;
    luaL_buffinit(lua, &line);
    for (size_t i = 0; i < size; i++)
        luaL_addchar(&line, text[i] == '\r' || text[i] == '\n' ? ' ' : text[i]);
    luaL_pushresult(&line);
    put_text(lua, answer, (struct kv_reply){ .type = KV_REPLY_BYTES, .form = KV_FORM_BIG_NUMBER });
    lua_pop(lua, 1);
    return true;
}

/* Leaves the field on the stack. Uses raw access, so that no function of the script runs while its
 * result is built. */
static int push_raw_field(lua_State *lua, int table, const char *name)
{
    lua_pushvalue(lua, table);
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    lua_remove(lua, -2);
    return lua_type(lua, -1);
}

/* Converts { format = "txt", string = "…" } */
static bool put_verbatim(lua_State *lua, struct buffer *answer, int depth)
{
    struct kv_reply piece = { .type = KV_REPLY_BYTES, .form = KV_FORM_VERBATIM };

    (void)depth;
    int format_type = push_raw_field(lua, -1, "format");
    bool is_whole = push_raw_field(lua, -2, "string") == LUA_TSTRING && format_type == LUA_TSTRING;
    if (is_whole) {
        const char *format = lua_tostring(lua, -2);
        for (int i = 0; i < 3; i++)
            piece.number |= (int64_t)(uint8_t)(*format == '\0' ? ' ' : *format++) << 8 * i;
        put_text(lua, answer, piece);
    }
    lua_pop(lua, 2);
    return is_whole;
}

static int64_t count_fields(lua_State *lua)
{
    int64_t count = 0;

    script_unshare(lua, -1);
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1))
        count++;
    return count;
}

static void put_key(lua_State *lua, struct buffer *answer, int depth)
{
    lua_pushvalue(lua, -2);
    put_value(lua, answer, depth + 1);
    lua_pop(lua, 1);
}

static bool put_map(lua_State *lua, struct buffer *answer, int depth)
{
    stored_reply_put(answer,
                     &(struct kv_reply){ .type = KV_REPLY_MAP, .number = count_fields(lua) });
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        put_key(lua, answer, depth);
        put_value(lua, answer, depth + 1);
    }
    return true;
}

/* The members are the table's keys. */
static bool put_set(lua_State *lua, struct buffer *answer, int depth)
{
    stored_reply_put(answer, &(struct kv_reply){ .type = KV_REPLY_ARRAY,
                                                 .form = KV_FORM_SET,
                                                 .number = count_fields(lua) });
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1))
        put_key(lua, answer, depth);
    return true;
}

/* Converts a table with a special field. False: it has none. */
static bool put_field(lua_State *lua, struct buffer *answer, int depth)
{
    static const struct {
        const char *name;
        int type;
        /* Converts the value on top of the stack. */
        bool (*put)(lua_State *lua, struct buffer *answer, int depth);
    } fields[] = {
        { "err", LUA_TSTRING, put_error },
        { "ok", LUA_TSTRING, put_word },
        { "double", LUA_TNUMBER, put_double },
        { "map", LUA_TTABLE, put_map },
        { "set", LUA_TTABLE, put_set },
        { "big_number", LUA_TSTRING, put_big_number },
        { "verbatim_string", LUA_TTABLE, put_verbatim },
    };

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        bool is_it = push_raw_field(lua, -1, fields[i].name) == fields[i].type &&
                     fields[i].put(lua, answer, depth);
        lua_pop(lua, 1);
        if (is_it)
            return true;
    }
    return false;
}

/* Ends at the first nil. */
static void put_array(lua_State *lua, struct buffer *answer, int depth)
{
    int count = 0;

    for (bool is_there = true; is_there; count += is_there) {
        lua_rawgeti(lua, -1, count + 1);
        is_there = !lua_isnil(lua, -1);
        lua_pop(lua, 1);
    }
    stored_reply_put(answer, &(struct kv_reply){ .type = KV_REPLY_ARRAY, .number = count });
    for (int i = 1; i <= count; i++) {
        lua_rawgeti(lua, -1, i);
        put_value(lua, answer, depth + 1);
        lua_pop(lua, 1);
    }
}

static void put_value(lua_State *lua, struct buffer *answer, int depth)
{
    script_count_value(lua);
    check_size(lua, answer, 0);
    if (depth > DEPTH_MAX || !lua_checkstack(lua, LUA_MINSTACK)) {
        stored_reply_put_error(answer, "ERR reached lua stack limit");
        return;
    }
    switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
        put_text(lua, answer, (struct kv_reply){ .type = KV_REPLY_BYTES });
        break;
    case LUA_TNUMBER:
        put_number(answer, to_integer(lua_tonumber(lua, -1)), KV_FORM_PLAIN);
        break;
    case LUA_TBOOLEAN:
        if (script_of(lua)->version == 3)
            put_number(answer, lua_toboolean(lua, -1), KV_FORM_BOOLEAN);
        else if (lua_toboolean(lua, -1))
            put_number(answer, 1, KV_FORM_PLAIN);
        else
            put_type(answer, KV_REPLY_NULL);
        break;
    case LUA_TTABLE:
        if (!put_field(lua, answer, depth))
            put_array(lua, answer, depth);
        break;
    default:
        put_type(answer, KV_REPLY_NULL);
    }
}

void script_put_result(lua_State *lua)
{
    put_value(lua, script_of(lua)->answer, 0);
}

/* -- redis.call -------------------------------------------------------------------------------- */

/* The texts stay on the stack. */
static bool take_arguments(lua_State *lua, struct scripts *scripts, uint32_t count)
{
    size_t size;

    if (count > scripts->argument_capacity) {
        free(scripts->arguments);
        scripts->arguments = calloc(2 * (size_t)count, sizeof *scripts->arguments);
        if (scripts->arguments == NULL)
            abort();
        scripts->argument_capacity = 2 * count;
    }
    for (uint32_t i = 0; i < count; i++) {
        int at = (int)i + 1;
        const int type = lua_type(lua, at);
        if (type == LUA_TNUMBER) {
            push_digits(lua, at);
            lua_replace(lua, at);
        } else if (type != LUA_TSTRING) {
            return false;
        }
        const char *bytes = lua_tolstring(lua, at, &size);
        scripts->arguments[i] = (struct kv_argument){ (const uint8_t *)bytes, (uint32_t)size };
    }
    return true;
}

/* Leaves the answer on the stack. */
static void op(lua_State *lua)
{
    struct scripts *scripts = script_of(lua);
    struct buffer *heard = &scripts->heard;
    uint32_t count = (uint32_t)lua_gettop(lua);

    buffer_take(heard, heard->size);
    if (count == 0)
        stored_reply_put_error(heard,
                               "ERR Please specify at least one argument for this redis lib call");
    else if (!take_arguments(lua, scripts, count))
        stored_reply_put_error(heard,
                               "ERR Lua redis lib command arguments must be strings or integers");
    else
        scripts->host.op(scripts->host.context, scripts->arguments, count, scripts->flags, heard);
    script_count(lua, 10); /* in addition to what the host has counted */
    (void)push_reply(lua, buffer_front(heard), heard->size);
}

static int redis_pcall(lua_State *lua)
{
    op(lua);
    return 1;
}

static int redis_call(lua_State *lua)
{
    op(lua);
    if (lua_istable(lua, -1)) {
        lua_getfield(lua, -1, "err");
        if (!lua_isnil(lua, -1)) {
            lua_pop(lua, 1);
            return lua_error(lua);
        }
        lua_pop(lua, 1);
    }
    return 1;
}

/* -- The rest of `redis` ----------------------------------------------------------------------- */

static int make_field(lua_State *lua, const char *name)
{
    if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
        static const char wrong[] = "ERR wrong number or type of arguments";
        push_field(lua, "err", wrong, sizeof wrong - 1);
        return 1;
    }
    lua_createtable(lua, 0, 1);
    lua_pushvalue(lua, 1);
    lua_setfield(lua, -2, name);
    return 1;
}

static int status_reply(lua_State *lua)
{
    return make_field(lua, "ok");
}

/* Clients expect a code at the beginning, so "ERR" is put before a single word. */
static int error_reply(lua_State *lua)
{
    if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) {
        const char *text = lua_tostring(lua, 1);
        text += *text == '-';
        lua_pushfstring(lua, strchr(text, ' ') == NULL ? "ERR %s" : "%s", text);
        lua_replace(lua, 1);
    }
    return make_field(lua, "err");
}

static int sha1hex(lua_State *lua)
{
    char text[SHA1_TEXT_SIZE + 1];
    struct sha1 sha1;
    size_t size = 0;

    if (lua_gettop(lua) != 1)
        return script_raise(lua, "ERR wrong number of arguments");
    const char *bytes = lua_tolstring(lua, 1, &size);
    sha1_begin(&sha1);
    for (; size > SCRIPT_PART_SIZE; size -= SCRIPT_PART_SIZE, bytes += SCRIPT_PART_SIZE) {
        script_count_bytes(lua, SCRIPT_PART_SIZE);
        sha1_add(&sha1, bytes, SCRIPT_PART_SIZE);
    }
    script_count_bytes(lua, size);
    sha1_end(&sha1, bytes, bytes == NULL ? 0 : size, text);
    lua_pushstring(lua, text);
    return 1;
}

enum { LOG_DEBUG, LOG_VERBOSE, LOG_NOTICE, LOG_WARNING };

static int write_log(lua_State *lua)
{
    struct scripts *scripts = script_of(lua);
    int count = lua_gettop(lua);
    size_t size;

    if (count < 2)
        return script_raise(lua, "ERR redis.log() requires two arguments or more.");
    if (!lua_isnumber(lua, 1))
        return script_raise(lua, "ERR First argument must be a number (log level).");
    lua_Number level = lua_tonumber(lua, 1);
    if (!(level >= LOG_DEBUG && level <= LOG_WARNING))
        return script_raise(lua, "ERR Invalid debug level.");
    for (int i = 2; i <= count && level >= LOG_NOTICE; i++) {
        const char *text = lua_tolstring(lua, i, &size);
        if (text != NULL)
            scripts->host.note(scripts->host.context, text, size);
    }
    return 0;
}

/* Older scripts ask for what is always the case here: effects are replicated, not scripts. */
static int replicate_commands(lua_State *lua)
{
    lua_pushboolean(lua, true);
    return 1;
}

static int set_version(lua_State *lua)
{
    if (lua_gettop(lua) != 1)
        return script_raise(lua, "ERR redis.setresp() requires one argument.");
    lua_Number version = lua_tonumber(lua, 1);
    if (version != 2 && version != 3)
        return script_raise(lua, "ERR RESP version must be 2 or 3.");
    script_of(lua)->version = (int)version;
    return 0;
}

enum { REPLICATE_ALL = 3 }; /* REPL_AOF and REPL_REPLICA */

static int set_replication(lua_State *lua)
{
    if (lua_gettop(lua) != 1)
        return script_raise(lua, "ERR redis.set_repl() requires two arguments.");
    if (lua_tonumber(lua, 1) != REPLICATE_ALL)
        return script_raise(lua, "ERR what a script writes is always replicated: redis.REPL_ALL");
    return 0;
}

/* redis.breakpoint() and redis.debug(), without a debugger. */
static int skip_debugging(lua_State *lua)
{
    lua_pushboolean(lua, false);
    return 1;
}

const luaL_Reg script_redis_functions[] = {
    { "call", redis_call },
    { "pcall", redis_pcall },
    { "status_reply", status_reply },
    { "error_reply", error_reply },
    { "sha1hex", sha1hex },
    { "log", write_log },
    { "replicate_commands", replicate_commands },
    { "setresp", set_version },
    { "set_repl", set_replication },
    { "breakpoint", skip_debugging },
    { "debug", skip_debugging },
    { NULL, NULL },
};

void script_add_constants(lua_State *lua)
{
    static const struct {
        const char *name;
        int value;
    } numbers[] = {
        { "LOG_DEBUG", LOG_DEBUG },
        { "LOG_VERBOSE", LOG_VERBOSE },
        { "LOG_NOTICE", LOG_NOTICE },
        { "LOG_WARNING", LOG_WARNING },
        { "REPL_NONE", 0 },
        { "REPL_AOF", 1 },
        { "REPL_SLAVE", 2 },
        { "REPL_REPLICA", 2 },
        { "REPL_ALL", REPLICATE_ALL },
        { "REDIS_VERSION_NUM", 0x070000 },
    };

    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        lua_pushinteger(lua, numbers[i].value);
        lua_setfield(lua, -2, numbers[i].name);
    }
    lua_pushliteral(lua, "7.0.0");
    lua_setfield(lua, -2, "REDIS_VERSION");
}
