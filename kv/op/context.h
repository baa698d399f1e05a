/* The context in which an op is executed, and how the op reads its arguments and sends its reply.
 *
 * An op's function only gets valid ops (kv_op_is_valid). A function that writes must first reply with
 * what it needs of the old value, since the write frees those bytes. */
#pragma once

#include <string.h>

#include "kv/op/descriptor.h"
#include "kv/store/state.h"

struct found;

struct op_context {
    const struct kv_op *op;
    const struct kv_op_def *def;        /* its descriptor */
    const struct kv_listener *listener; /* gets the reply; or NULL */
    uint64_t clock_ms;                  /* the current log clock, for the remaining time of keys */
    const struct found *first;          /* the op's first key; NULL: not looked up yet */
};

/* Whether the op's keys may have values of this type. */
static inline bool op_takes_type(const struct op_context *ctx, enum kv_type type)
{
    return (ctx->def->types & OP_TYPE(type)) != 0;
}

/* The data type as which the op opens its keys. If its descriptor allows several, this is the first
 * in enum kv_type: KV_TYPE_SET for ZUNION, which accepts sets and sorted sets. */
static inline enum kv_type op_value_type(const struct op_context *ctx)
{
    return (enum kv_type)__builtin_ctz(ctx->def->types);
}

/* -- Arguments and replies --------------------------------------------------------------------- */

/* Gets the first `count` arguments. The op must have that many. */
void op_arguments(const struct op_context *ctx, struct kv_argument *arguments, uint32_t count);

static inline bool op_has(const struct op_context *ctx, uint32_t option)
{
    return (ctx->op->options & option) != 0;
}

static inline bool op_is_same(const struct kv_argument *a, const struct kv_argument *b)
{
    return a->size == b->size && memcmp(a->bytes, b->bytes, a->size) == 0;
}

/* Sends a reply without a value: OK, null or a null array. */
void op_reply_plain(const struct op_context *ctx, enum kv_reply_type type);
void op_reply_number(const struct op_context *ctx, int64_t number);
void op_reply_array(const struct op_context *ctx, uint32_t count);
void op_reply_bytes(const struct op_context *ctx, const uint8_t *bytes, uint32_t size);
void op_reply_value(const struct op_context *ctx, const struct kv_item *item);
void op_reply_word(const struct op_context *ctx, const char *word);
void op_reply_error(const struct op_context *ctx, enum kv_error error);
/* An error that has no number in enum kv_error. `text` begins with its code: "ERR …". */
void op_reply_error_text(const struct op_context *ctx, const char *text);
void op_reply(const struct op_context *ctx, const struct kv_reply *reply);

/* Replies with a score. `form` is KV_FORM_DOUBLE, or KV_FORM_PLAIN where Redis sends a string even
 * in RESP 3. */
void op_reply_score(const struct op_context *ctx, double score, enum kv_form form);

void op_reply_cursor(const struct op_context *ctx, uint64_t cursor);
/* Parses an integer as Redis does: an optional '-', then digits without a leading 0. */
bool op_parse_number(const uint8_t *text, uint32_t size, int64_t *number);
/* Writes the number to the end of `text`, and returns the offset at which it begins. */
#define OP_NUMBER_SIZE 20 /* "-9223372036854775808" */
uint32_t op_print_number(uint8_t text[OP_NUMBER_SIZE], int64_t number);

/* The next pseudo-random number after this one. Deterministic, so all nodes draw the same. */
static inline uint64_t op_mix(uint64_t x)
{
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

/* Returns the callback that lets the node send heartbeats during long work in the store. It is for
 * loops over an op's arguments that do not call kv_step(). */
static inline struct kv_breath kv_breath_of(const struct kv *kv)
{
    const struct kv_allocator *allocator = &kv->items.pages->memory.allocator;

    return (struct kv_breath){ allocator->breathe, allocator->context };
}
