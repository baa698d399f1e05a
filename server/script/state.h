/* The inside of the interpreter, shared by its files: run.c (runs and their limits), redis.c
 * (redis.call and answers), first_line.c (`#!lua`), library.c (other names of a script), pattern.c
 * (string.find and similar), json.c and json_encode.c (cjson), bit.c, msgpack.c and struct.c (libraries of these
 * names). Private to server/script/.
 *
 * Errors of Lua are jumps. So a function must not own memory while it calls Lua: the memory must
 * belong to struct scripts, or to Lua. */
#pragma once

#include <lauxlib.h>
#include <lua.h>

#include "server/script/script.h"

struct scripts {
    struct script_host host;
    lua_State *lua;
    size_t bytes, memory_max; /* in use by Lua, and the limit during a run */
    uint32_t frees;
    int cycles_left; /* garbage collection cycles: see scripts_clean() */

    /* The current run. */
    const struct script *script; /* NULL: none */
    struct buffer *answer;
    int interval; /* how many instructions run between two checks */
    struct script_flags flags;
    int version;     /* the version of RESP for its answers: redis.setresp() */
    uint64_t random; /* the state of math.random() */

    /* For redis.call(); reused. */
    struct kv_argument *arguments;
    uint32_t argument_capacity;
    struct buffer heard;
};

struct scripts *script_of(lua_State *lua);

/* A library function has done so much work without a Lua instruction. The script may pause
 * here, and ends if it has reached a limit. */
void script_count(lua_State *lua, uint64_t steps);
/* A library function is about to process the value on top of the stack: a table may have far more
 * slots than fields. */
void script_count_value(lua_State *lua);
/* A library function is about to process at most so many bytes. Call it for each part of a long
 * text. */
#define SCRIPT_PART_SIZE 65536u
void script_count_bytes(lua_State *lua, size_t size);
/* The steps to make a text of this size. Lua 5.1 hashes only a sample of a text of 32 bytes or more,
 * and then compares it with all that have the same sample, which may be a million. */
static inline uint64_t script_steps_to_find(size_t size)
{
    return size < 32 ? 1 : 32;
}
void script_end(lua_State *lua, const char *limit);
extern const char script_out_of_memory[]; /* a limit */
/* Raises an error in Redis's form: a table with `err`. */
int script_raise(lua_State *lua, const char *text);

/* library.c: the first is called once, for a new interpreter. The second is called for each run,
 * and leaves a table of globals on the stack. */
void script_open_library(lua_State *lua);
void script_push_globals(lua_State *lua);

/* redis.c */
extern const luaL_Reg script_redis_functions[];
void script_add_constants(lua_State *lua); /* to the table on top of the stack */
void script_put_result(lua_State *lua);    /* from the value on top of the stack */

/* pattern.c: string.find, match, gmatch, gsub */
extern const luaL_Reg script_pattern_functions[];

/* first_line.c: `#!lua flags=…`, as in Redis. */
struct first_line {
    size_t size; /* without the line end; 0: there is no such line */
    struct script_flags flags;
    const char *error; /* an error and the wrong word; or NULL */
    const char *word;
    size_t word_size;
};
struct first_line script_first_line(const char *source, size_t size);

/* json.c: cjson.decode. Upvalues: cjson's functions decode_max_depth and decode_invalid_numbers. */
int script_decode_json(lua_State *lua);
/* json_encode.c: cjson.encode. Upvalues: cjson's functions encode_sparse_array, encode_max_depth,
 * encode_number_precision and encode_invalid_numbers. */
int script_encode_json(lua_State *lua);

/* bit.c, msgpack.c, struct.c */
extern const luaL_Reg script_bit_functions[];
extern const luaL_Reg script_msgpack_functions[];
extern const luaL_Reg script_struct_functions[];
