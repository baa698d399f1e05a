/* The inside of the interpreter, shared by its files. Private to server/script/.
 *
 *     run.c          runs and their limits        known.c         sources by their hashes
 *     globals.c      what a run can reach         library.c       the names that it finds there
 *     redis.c        redis.call and answers       first_line.c    `#!lua`
 *     pattern.c      string.find and similar      json*.c         cjson
 *     bit.c, msgpack.c, struct.c: the libraries of these names
 *
 * Errors of Lua are jumps. So a function must not own memory while it calls Lua: the memory must
 * belong to struct scripts, or to Lua. */
#pragma once

#include <lauxlib.h>
#include <lua.h>

#include "server/base/list.h"
#include "server/script/blocks.h"
#include "server/script/script.h"

#define KNOWN_BUCKET_BITS 10

struct known_kind {
    struct list_link sources; /* the one that was unused for longest comes first */
    size_t bytes;
};

/* Sources by their hashes. */
struct known {
    struct known_source *buckets[1u << KNOWN_BUCKET_BITS];
    struct known_kind loaded, seen; /* by SCRIPT LOAD, and by EVAL */
    uint64_t last_id;
};

/* What outlives a run, by its index in Lua's registry. */
enum kept {
    KEPT_NAMES = 1, /* the globals by their names; for a library, the metatable of its views */
    KEPT_GLOBALS_METATABLE,
    KEPT_NEW_CJSON, /* cjson.new */
    KEPT_FUNCTIONS, /* compiled scripts by their sources, or by their ids */
    KEPT_RUN,       /* functions of run.c: to push a function of C would allocate */
    KEPT_EXPLAIN,
    KEPT_ERROR, /* of the last script_check_source() */
};

struct scripts {
    struct script_host host;
    lua_State *lua;
    size_t bytes, memory_max; /* in use by Lua, and the limit during a run */
    uint32_t frees;
    int cycles_left; /* garbage collection cycles: see scripts_clean() */
    struct blocks blocks;
    struct known known;
    size_t compiled_bytes; /* of KEPT_FUNCTIONS */
    uint64_t seed;         /* of the last run */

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
extern const char script_out_of_memory[], script_too_long[]; /* limits */
/* Raises an error in Redis's form: a table with `err`. */
int script_raise(lua_State *lua, const char *text);

/* NULL if the source compiles; or the error, borrowed until the next call. */
const char *script_check_source(struct scripts *scripts, const char *source, size_t size);

/* known.c: for a new interpreter */
void script_open_known(struct scripts *scripts);

/* globals.c. For a new interpreter: no names yet. */
void script_open_globals(lua_State *lua);
/* Pops a value, which later runs find under this name; nil removes the name. */
void script_set_global(lua_State *lua, const char *name);
/* Pushes the globals of the current run. */
void script_push_globals(lua_State *lua);
/* To be called before raw access to the keys of a script's value, or to its metatable. */
void script_unshare(lua_State *lua, int index);

/* library.c: sets all globals of a new interpreter, except for cjson, which is set whenever a
 * script misses it. */
void script_open_library(lua_State *lua);
void script_open_cjson(lua_State *lua);

/* redis.c */
extern const luaL_Reg script_redis_functions[];
void script_add_constants(lua_State *lua); /* to the table on top of the stack */
void script_put_result(lua_State *lua);    /* from the value on top of the stack */
#define SCRIPT_NUMBER_SIZE 32
/* As "%.*g" with 1 to 17 digits, but quick for whole numbers. Returns the size; adds no NUL. */
size_t script_print_number(lua_Number number, int digits, char text[SCRIPT_NUMBER_SIZE]);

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
