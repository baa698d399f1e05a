/* Ops: parsed commands, in the form that the log holds. Most ops read, change and write a key in one
 * step. So every node executes them when it applies the entry, in the order of the log.
 *
 * An encoded op is the value of a record of type KV_RECORD_OP (kv/record.h). Its bytes never change:
 *
 *     offset size
 *     0      2    opcode (enum kv_opcode)
 *     2      2    options (SET_NX, …) that the opcode allows
 *     4      4    value limit: an op that would make a longer value replies KV_TOO_LONG and
 *                 changes nothing. It is part of the op because each node has its own limits, and
 *                 all must agree. It does not apply to values that are only renamed, copied or
 *                 given another expiry
 *     8      8    first number, signed; 0 if the opcode does not use it
 *     16     8    second number, the same
 *     24     4    number of arguments
 *     28     4    number of the database: 0 to KV_DATABASES - 1
 *     32     …    the arguments, one after the other: 4 bytes of size, then the bytes
 *
 * Numbers are little-endian. An op has up to KV_OP_SIZE_MAX bytes. Everything that can be checked
 * without the store is checked before an op enters the log: its arguments, options and numbers.
 * kv_op_is_valid() is that check, and each node makes it for every op that it adds to its log.
 *
 * Every change gives a key a new version, also a change of its expiry only. Expired keys count as
 * missing. Expiries are in the log clock. Unix times are converted with the difference from the
 * last KV_OP_SET_UNIX_TIME. An expiry in the past deletes the key. Only KV_OP_EXPIRE accepts a
 * time of 0 or less. The other ops reply to it with KV_BAD_TIME, except that KV_OP_GETEX
 * replies null if the key does not exist.
 *
 * The arguments, numbers and options of each op are described beside its function, in kv/types/
 * (kv/op/descriptor.h). docs/internals/recipes.md says how to add one. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/op/opcodes.h"
#include "kv/op/reply.h"
#include "kv/store/store.h"

#define KV_OP_HEADER_SIZE 32
/* Below feature level 5, an op has at most this many arguments, and KV_VALUE_SIZE_MAX bytes. */
#define KV_OP_ARGUMENTS_MAX 65536u

/* Options that ops of several types share. All others are in the header of their type.
 *
 * The first three say what kind of time an op's first number is. Without any, the key never expires. */
#define KV_AT_FROM_NOW 0x0040u /* ms from the entry's log clock */
#define KV_AT_UNIX 0x0080u     /* Unix time in ms */
#define KV_AT_NEVER 0x0100u    /* GETEX PERSIST: removes the expiry */
#define KV_AT_TIME (KV_AT_FROM_NOW | KV_AT_UNIX)
/* Never encoded: the op comes from a short record (kv/record.h), and its first number is unsigned ms
 * from the entry's log clock; 0: the key never expires. */
#define KV_AT_OLD 0x8000u
/* LPOP, SPOP, HRANDFIELD and the like: the client gave a COUNT, which is the second number. */
#define KV_WITH_COUNT 0x0800u
/* LMPOP and ZMPOP of a blocked client, from feature level 5 on: the store holds the popped elements
 * until their delivery is confirmed (kv/held.h). */
#define KV_HOLD 0x2000u
/* HRANDFIELD WITHVALUES, and WITHSCORES of all commands on sorted sets. */
#define KV_WITH_VALUES 0x0001u
/* APPEND, SETRANGE, SETBIT and BITFIELD, from feature level 4 on: a long string is changed in place,
 * and from then on hashed in chunks (kv/store/chunk_hash.h). */
#define KV_IN_PARTS 0x4000u

/* An op. It borrows the bytes of its arguments. */
struct kv_op {
    enum kv_opcode opcode;
    uint16_t options;
    uint32_t value_max;
    int64_t numbers[2];
    uint32_t database;
    uint32_t count;           /* the number of arguments */
    const uint8_t *arguments; /* encoded as above; NULL: they are in `pair` */
    size_t arguments_size;    /* the size of the arguments when encoded */
    /* One or two arguments that are not encoded yet, so that a value is copied only once, to its
     * final place. */
    struct kv_argument pair[2];
    /* for a transaction: whether its ops write or copy, cached by kv_op_note_contents(); 0: not
     * cached. Not encoded */
    uint8_t contents;
    /* Not encoded: where the store looks for the first key, if that is known. */
    uint32_t slot;
    uint64_t key_hash; /* 0: not known yet */
};

/* Checking a long op takes a while, so the check calls `breathe` after each KV_BREATH_BYTES to let
 * the node send signs of life. Both the struct and `breathe` may be NULL. */
#define KV_BREATH_BYTES 65536u
struct kv_breath {
    void (*breathe)(void *context);
    void *context;
};

/* The key under which clients read the change feed as a stream (kv/store/change_feed.h). */
#define KV_CHANGES "raftkv.changes"
static inline bool kv_is_changes(const struct kv_argument *key)
{
    return key->size == sizeof KV_CHANGES - 1 &&
           memcmp(key->bytes, KV_CHANGES, sizeof KV_CHANGES - 1) == 0;
}

/* Whether ops with this opcode go through the Raft log. All others are reads. */
static inline bool kv_opcode_is_logged(uint32_t opcode)
{
    return opcode < KV_FIRST_READ;
}

/* Whether the op contains other ops: it is an EXEC, or the writes of a script (kv/multi.h). */
static inline bool kv_op_is_multi(const struct kv_op *op)
{
    return op->opcode == KV_OP_MULTI;
}

/* The COUNT of SPOP, LPOP and the like; 1 by default. */
static inline int64_t op_count_given(const struct kv_op *op)
{
    return (op->options & KV_WITH_COUNT) != 0 ? op->numbers[1] : 1;
}

/* The encoded size of an argument of `size` bytes. */
static inline size_t kv_argument_size(size_t size)
{
    return 4 + size;
}
/* Gets the next argument, or returns false at the end. Start with `*offset` 0. */
static inline bool kv_op_next(const struct kv_op *op, size_t *offset, struct kv_argument *argument)
{
    const size_t left = op->arguments_size - *offset;

    if (left < 4)
        return false;
    if (op->arguments == NULL) {
        *argument = op->pair[*offset > 0];
    } else {
        const uint32_t size = (uint32_t)bytes_load(op->arguments + *offset, 4);
        if (size > left - 4)
            return false;
        *argument = (struct kv_argument){ op->arguments + *offset + 4, size };
    }
    *offset += kv_argument_size(argument->size);
    return true;
}
/* Writes an argument, and returns its encoded size. */
size_t kv_argument_encode(const struct kv_argument *argument, uint8_t *bytes);
/* Adds an argument to an op whose arguments are in `pair`. */
static inline void kv_op_add(struct kv_op *op, const uint8_t *bytes, uint32_t size)
{
    op->pair[op->count++] = (struct kv_argument){ bytes, size };
    op->arguments_size += kv_argument_size(size);
}
/* kv_op_encode() writes the whole op, kv_op_size() bytes. Arguments that are already in place
 * are not copied. */
static inline size_t kv_op_size(const struct kv_op *op)
{
    return KV_OP_HEADER_SIZE + op->arguments_size;
}
void kv_op_encode(const struct kv_op *op, uint8_t *bytes);
/* kv_op_encode_arguments() encodes only an op's arguments. kv_op_encode_argument() encodes a whole
 * op as one argument of a transaction. */
void kv_op_encode_arguments(const struct kv_op *op, uint8_t *bytes);
void kv_op_encode_argument(const struct kv_op *op, uint8_t *bytes);
/* Reads an encoded op that was checked before (kv_op_decode() in kv/dispatch.h checks). */
void kv_op_read(const uint8_t *bytes, size_t size, struct kv_op *op);
/* Reads the header of an encoded op, and checks nothing. Returns false if there is no whole header. */
bool op_parse(const uint8_t *bytes, size_t size, struct kv_op *op);
/* Reads an encoded op with any opcode, such as a request to run a script. Returns false if the number
 * or the size of its arguments does not match its header. */
bool kv_op_parse(const uint8_t *bytes, size_t size, struct kv_op *op);
/* Calls `breathe` (struct kv_breath) if a check of an op has reached the offset `due`, and then
 * advances `due`, which begins at KV_BREATH_BYTES. */
static inline void op_breathe_at(const struct kv_breath *breath, size_t offset, size_t *due)
{
    if (offset < *due)
        return;
    *due = offset + KV_BREATH_BYTES;
    if (breath != NULL && breath->breathe != NULL)
        breath->breathe(breath->context);
}
