/* A store for a test, and calls to it that are written in a line:
 *
 *     ck_assert_int_eq(RUN(LPUSH, "l a *1000").first.number, 2); */
#pragma once

#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/kv.h"
#include "kv/op/cost.h"
#include "kv/types/bitfield.h"
#include "kv/types/list.h"
#include "tests/unit/kv_counting_allocator.h"

#define LENGTH_OF(array) ((int)(sizeof(array) / sizeof((array)[0])))
#define LONG_SIZE 1000000u
#define MEMBERS 20000u

static const uint8_t hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";
static struct counting counting;
static struct kv_allocator allocator;
static struct kv *kv;

static inline void open_kv(void)
{
    counting = (struct counting){ .fill = 0xa5 };
    allocator = counting_allocator(&counting);
    kv = kv_new(&allocator, hash_key);
    kv_set_limits(kv, &(struct kv_limits){ true, UINT64_MAX });
}

static inline void close_kv(void)
{
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}

/* -- Calls ------------------------------------------------------------------------------------- */

/* Words are arguments. '' is an empty one, *5 has five bytes, !5 five zeros, =5 is a score, [5 the same as a bound,
 * #5 a number of 8 bytes, @5 the id 5-0, ^5 a bit field that adds 1 to byte 5 unless it is full, and
 * ?5 one that reads it.
 * The words after {5 come five times, and a % at their end counts from 0. */
struct said {
    enum kv_opcode opcode;
    const char *words;
    int64_t numbers[2];
    uint16_t options;
};

static struct kv_argument argument_of(const char *word, uint32_t size)
{
    static uint8_t bytes[LONG_SIZE];
    const uint64_t number = strtoull(word + 1, NULL, 10);
    const double score = (double)number;

    memset(bytes, 0, KV_FIELD_SIZE);
    switch (word[0]) {
    case '\'':
        return (struct kv_argument){ bytes, 0 };
    case '*':
        memset(bytes, 0xff, number);
        return (struct kv_argument){ bytes, (uint32_t)number };
    case '!':
        memset(bytes, 0, number);
        return (struct kv_argument){ bytes, (uint32_t)number };
    case '=':
    case '[':
        memcpy(bytes, &score, 8);
        return (struct kv_argument){ bytes, word[0] == '=' ? 8 : 9 };
    case '#':
    case '@':
        bytes_store(bytes, 8, number);
        return (struct kv_argument){ bytes, word[0] == '#' ? 8 : 16 };
    case '^':
    case '?':
        kv_field_encode(&(struct kv_field){ .action = word[0] == '^' ? KV_FIELD_ADD : KV_FIELD_GET,
                                            .overflow = KV_FIELD_FAIL,
                                            .bits = 8,
                                            .offset = 8 * number,
                                            .number = 1 },
                        bytes);
        return (struct kv_argument){ bytes, KV_FIELD_SIZE };
    default:
        return (struct kv_argument){ (const uint8_t *)word, size };
    }
}

static void add_words(struct kv_op *op, const char *word, uint32_t number)
{
    for (char counted[32]; *word != '\0' && *word != '{'; op->count++) {
        const uint32_t size = (uint32_t)strcspn(word, " ");
        const struct kv_argument argument =
            word[size - 1] != '%'
                ? argument_of(word, size)
                : argument_of(counted, (uint32_t)snprintf(counted, sizeof counted, "%.*s%u",
                                                          (int)size - 1, word, number));
        op->arguments_size +=
            kv_argument_encode(&argument, (uint8_t *)(uintptr_t)op->arguments + op->arguments_size);
        word += size + (word[size] == ' ');
    }
}

/* Valid until the next one is made. */
static struct kv_op make(const struct said *said)
{
    static uint8_t bytes[4 * LONG_SIZE];
    struct kv_op op = { .opcode = said->opcode,
                        .options = said->options,
                        .value_max = 2 * LONG_SIZE,
                        .numbers = { said->numbers[0], said->numbers[1] },
                        .arguments = bytes };
    const char *again = strchr(said->words, '{');
    const uint32_t times = again == NULL ? 0 : (uint32_t)strtoul(again + 1, NULL, 10);

    add_words(&op, said->words, 0);
    for (uint32_t i = 0; i < times; i++)
        add_words(&op, strchr(again, ' ') + 1, i);
    if (!kv_op_is_valid(&op))
        ck_abort_msg("%s is not proper", said->words);
    return op;
}

struct heard {
    uint64_t size;
    struct kv_reply first, last;
};

static void hear(void *context, const struct kv_reply *answer)
{
    struct heard *heard = (struct heard *)context;

    if (heard->size == 0)
        heard->first = *answer;
    heard->last = *answer;
    heard->size += OP_REPLY_BYTES + answer->size;
}

static struct heard run(const struct said *said)
{
    const struct kv_op op = make(said);
    struct heard heard = { 0 };

    kv_op_apply(kv, &op, &(struct kv_listener){ hear, &heard });
    return heard;
}

#define SAID(opcode_, ...) (&(struct said){ .opcode = KV_OP_##opcode_, .words = __VA_ARGS__ })
#define RUN(...) run(SAID(__VA_ARGS__))
#define ROW(opcode_, ...) \
    { \
        .opcode = KV_OP_##opcode_, .words = __VA_ARGS__ \
    }

/* The list l, the set s, the sorted set z and the hash h, of m0, m1 and so on. */
static inline void fill(void)
{
    char words[64];

    for (uint32_t i = 0; i < MEMBERS; i++) {
        (void)snprintf(words, sizeof words, "l m%u", i);
        RUN(LPUSH, words, .options = LIST_RIGHT);
        words[0] = 's';
        RUN(SADD, words);
        (void)snprintf(words, sizeof words, "z =%u m%u", i, i);
        RUN(ZADD, words);
        (void)snprintf(words, sizeof words, "h m%u v", i);
        RUN(HSET, words);
    }
}
