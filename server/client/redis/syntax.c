#include "server/client/redis/syntax.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/types/bitmap.h"
#include "kv/types/scan.h"
#include "server/client/redis/arguments.h"

/* -- Kinds of arguments ------------------------------------------------------------------------ */

enum kind_type {
    KIND_KEY,
    KIND_BYTES,
    KIND_TYPE,    /* the type of values, for SCAN */
    KIND_BYTE,    /* a number; an argument of 1 byte */
    KIND_TIMEOUT, /* seconds to wait, with decimals; no part of the op */
    /* Kinds that may become one of the op's numbers. */
    KIND_RANDOM, /* not sent by the client */
    KIND_NUMBER,
    KIND_COUNT, /* the number of the following arguments with a * */
    KIND_SECONDS,
    KIND_MS,
};

struct kind {
    const char *name;
    enum kind_type type;
    uint16_t option; /* the op's option that it sets */
    int64_t least, most;
    const char *no_number, *out_of_range;
};

#define TIMEOUT_SIZE_MAX 255
#define BITS_OF_VALUE (-1) /* the number of bits in the longest value */
static const char no_keys[] = "ERR numkeys should be greater than 0";
static const char no_limit[] = "ERR LIMIT can't be negative";
static const char no_matches[] = "ERR COUNT can't be negative";
static const char no_most[] = "ERR MAXLEN can't be negative";
static const char no_pieces[] = "ERR count should be greater than 0";
static const char not_positive[] = "ERR value is out of range, must be positive";
static const char no_cursor[] = "ERR invalid cursor";
static const char no_bit[] = "ERR bit is not an integer or out of range";
static const char no_bit_offset[] = "ERR bit offset is not an integer or out of range";

static const struct kind kinds[] = {
    { "key", .type = KIND_KEY },
    { "value", .type = KIND_BYTES },
    { "number", KIND_NUMBER, 0, INT64_MIN, INT64_MAX, command_no_number, NULL },
    /* Times set a KV_AT_… option, whatever the words of the command. */
    { "ms", .type = KIND_MS, KV_AT_FROM_NOW },
    { "seconds", .type = KIND_SECONDS, KV_AT_FROM_NOW },
    { "unix-ms", .type = KIND_MS, KV_AT_UNIX },
    { "unix-seconds", .type = KIND_SECONDS, KV_AT_UNIX },
    { "count", KIND_COUNT, 0, 1, INT64_MAX, command_no_number, command_syntax_error },
    { "numkeys", KIND_COUNT, 0, 1, INT64_MAX, no_keys, no_keys },
    { "script-keys", KIND_COUNT, 0, 0, INT64_MAX, command_no_number, command_syntax_error },
    { "numsets", KIND_COUNT, 0, 1, INT64_MAX, command_no_number,
      "ERR at least 1 input key is needed for 'zintercard' command" },
    { "limit", KIND_NUMBER, 0, 0, INT64_MAX, no_limit, no_limit },
    /* How many elements are wanted by chance. */
    { "picks", KIND_NUMBER, KV_WITH_COUNT, -INT64_MAX, INT64_MAX, command_no_number,
      "ERR value is out of range, value must between -9223372036854775807 and "
      "9223372036854775807" },
    { "pops", KIND_NUMBER, KV_WITH_COUNT, 0, INT64_MAX, not_positive, not_positive },
    { "pieces", KIND_NUMBER, KV_WITH_COUNT, 1, INT64_MAX, no_pieces, no_pieces },
    { "matches", KIND_NUMBER, KV_WITH_COUNT, 0, INT64_MAX, no_matches, no_matches },
    { "most", KIND_NUMBER, 0, 0, INT64_MAX, no_most, no_most },
    { "version", KIND_NUMBER, 0, 0, INT64_MAX, command_no_number, command_no_number },
    { "offset", KIND_NUMBER, 0, 0, INT64_MAX, command_no_number, "ERR offset is out of range" },
    { "bit", KIND_NUMBER, 0, 0, 1, no_bit, no_bit },
    { "bit-offset", KIND_NUMBER, 0, 0, BITS_OF_VALUE, no_bit_offset, no_bit_offset },
    { "wanted", KIND_BYTE, 0, 0, 1, command_no_number, "ERR The bit argument must be 1 or 0." },
    { "last", KIND_NUMBER, BITPOS_END, INT64_MIN, INT64_MAX, command_no_number, NULL },
    { "cursor", KIND_NUMBER, 0, 0, KV_CURSOR_MAX, no_cursor, no_cursor },
    { "random", .type = KIND_RANDOM },
    { "timeout", .type = KIND_TIMEOUT },
    { "type", .type = KIND_TYPE },
};

static const struct kind *find_kind(const char *name, size_t size)
{
    size_t i = 0;

    while (strncmp(kinds[i].name, name, size) != 0 || kinds[i].name[size] != '\0') {
        i++;
        assert(i < sizeof kinds / sizeof kinds[0]); /* a row names an unknown kind */
    }
    return &kinds[i];
}

/* -- A row's words ----------------------------------------------------------------------------- */

static bool is_word(const char *text)
{
    return *text >= 'A' && *text <= 'Z';
}

/* The length of a word or of a kind's name. */
static size_t name_size(const char *text)
{
    size_t size = 0;

    while (is_word(text + size) || text[size] == '-' || (text[size] >= 'a' && text[size] <= 'z'))
        size++;
    return size;
}

static const char *parse_parts(struct command_words *words, const char *at);

/* Parses a group in brackets or parentheses. A request has only one of its choices, so the numbers
 * of all choices have the same places. */
static const char *parse_group(struct command_words *words, const char *at, struct part *part)
{
    const uint8_t numbers = words->number_count;
    const bool has_words = is_word(at + 1);
    uint8_t most = numbers, choices = 0;

    if (*at == '[')
        part->type = has_words ? PART_OPTION : PART_TAIL;
    else
        part->type = has_words ? PART_CHOICE : PART_AGAIN;
    do {
        part->choices |= 1u << words->word_count;
        choices++;
        words->number_count = numbers;
        at = parse_parts(words, at + 1);
        most = words->number_count > most ? words->number_count : most;
    } while (*at == '|');
    words->number_count = part->type == PART_AGAIN ? numbers : most;
    part->is_bare = part + 1 + choices == words->parts + words->count;
    return at + 1;
}

/* Parses parts up to the end of the row, group or choice. Parts after a word belong to it. */
static const char *parse_parts(struct command_words *words, const char *at)
{
    while (*at != '\0' && *at != ')' && *at != ']' && *at != '|') {
        assert(words->count + 1 < WORDS_PARTS_MAX && words->word_count < WORDS_MAX);
        struct part *part = &words->parts[words->count++];
        at += *at == ' ';
        size_t size = name_size(at);
        if (size == 0) {
            at = parse_group(words, at, part);
        } else if (is_word(at)) {
            *part = (struct part){ PART_WORD, .place = words->word_count++, .word = at };
            at = parse_parts(words, at + size);
        } else {
            const struct kind *kind = find_kind(at, size);
            *part = (struct part){ PART_VALUE, .place = words->number_count, .kind = kind };
            words->number_count = (uint8_t)(part->place + (kind->type >= KIND_RANDOM));
            at += size;
        }
        if (part->type == PART_VALUE && (*at == '+' || *at == '*')) {
            part[1] = *part;
            part[1].end = ++words->count;
            part->type = PART_AGAIN;
        }
        part->is_counted = *at == '*';
        part->end = words->count;
        at += *at == '+' || *at == '*';
    }
    return at;
}

/* The minimum number of arguments for these parts. */
static uint32_t least(const struct command_words *words, uint32_t i, uint32_t end)
{
    uint32_t sum = 0;

    for (; i < end; i = words->parts[i].end) {
        const struct part *part = &words->parts[i];
        if (part->type == PART_AGAIN && !part->is_counted)
            sum += least(words, i + 1, part->end);
        else if (part->type == PART_CHOICE || part->type == PART_VALUE)
            sum += part->kind == NULL || part->kind->type != KIND_RANDOM;
    }
    return sum;
}

/* Finds the positions of the keys, which come before all options. Counted ones add to the arity. */
static void find_keys(struct command_words *words)
{
    int at = 1, count_at = 0, keys_min = 0;

    for (uint32_t i = 0; i < words->count && words->parts[i].type != PART_OPTION; at++) {
        const struct part *part = &words->parts[i];
        bool is_again = part->type == PART_AGAIN, is_tail = part->type == PART_TAIL;
        const struct kind *kind = part[is_again].kind;
        if (kind != NULL && kind->type == KIND_COUNT) {
            count_at = at;
            keys_min = (int)kind->least;
        }
        if (kind != NULL && kind->type == KIND_KEY && part->is_counted) {
            words->key_count = count_at;
            words->arity -= keys_min;
        } else if (kind != NULL && kind->type == KIND_KEY) {
            words->first_key = words->first_key != 0 ? words->first_key : at;
            words->last_key = is_again ? -1 - (int)least(words, part->end, words->count) : at;
            words->key_step = is_again ? part->end - (int)i - 1 : 1;
        }
        if (is_again)
            return;
        at -= is_tail;
        i = is_tail ? i + 1 : part->end;
    }
}

void words_parse(struct command_words *words, const char *text)
{
    *words = (struct command_words){ .text = text };
    (void)parse_parts(words, text);
    words->arity = 1 + (int)least(words, 0, words->count);
    if (strpbrk(text, "[+*") != NULL)
        words->arity *= -1;
    find_keys(words);
}

/* -- A request's words ------------------------------------------------------------------------- */

/* The size of an op at some point. */
struct mark {
    uint32_t count;
    size_t size, arguments_size;
};

struct reader {
    const struct command *command;
    const struct command_input *input;
    const struct command_words *words;
    struct command_scratch *scratch; /* where the op is built */
    uint32_t next;                   /* the next argument */
    int64_t count;                   /* the value of the last `count` */
    uint32_t said;                   /* the words so far, one bit each */
    const struct part *time;         /* checked after all words, as in Redis */
    uint32_t time_at;
    uint32_t brought;   /* the option that has added arguments, */
    struct mark before; /* and the op's size before it */
};

static uint32_t left(const struct reader *reader)
{
    return reader->input->count - reader->next;
}

static const char *read_number(const struct reader *reader, const struct kind *kind,
                               const struct kv_argument *argument, int64_t *number)
{
    int64_t most =
        kind->most == BITS_OF_VALUE ? (int64_t)reader->input->value_max * 8 - 1 : kind->most;

    if (!argument_number(argument, number))
        return kind->no_number;
    return *number < kind->least || *number > most ? kind->out_of_range : NULL;
}

/* Reads the time. Only EXPIRE and similar commands accept a time in the past. */
static const char *read_time(struct reader *reader)
{
    const struct kind *kind = reader->time->kind;
    const struct command_input *input = reader->input;
    int64_t number, scale = kind->type == KIND_SECONDS ? 1000 : 1;
    int64_t base = kind->option == KV_AT_FROM_NOW ? input->unix_ms : 0;
    bool may_be_past = (reader->command->flags & COMMAND_PAST_TIME) != 0;

    if (!argument_number(&input->arguments[reader->time_at], &number))
        return command_no_number;
    if ((number <= 0 && !may_be_past) || number > INT64_MAX / scale || number < INT64_MIN / scale ||
        number * scale > INT64_MAX - base)
        return command_error(reader->command, reader->scratch, "ERR invalid expire time in");
    reader->scratch->op.numbers[reader->time->place] = number * scale;
    return NULL;
}

/* Reads what Redis reads: whatever strtold() does, up to the next ms. */
static const char *read_timeout(const struct reader *reader, const struct kv_argument *argument)
{
    char text[TIMEOUT_SIZE_MAX + 1], *end;

    if (argument->size == 0 || argument->size > TIMEOUT_SIZE_MAX || argument->bytes[0] <= ' ')
        return "ERR timeout is not a float or out of range";
    memcpy(text, argument->bytes, argument->size);
    text[argument->size] = '\0';
    const long double ms = strtold(text, &end) * 1000;
    if (end != text + argument->size || ms != ms)
        return "ERR timeout is not a float or out of range";
    if (ms >= (long double)(INT64_MAX - reader->input->unix_ms))
        return "ERR timeout is out of range";
    if (ms <= -1)
        return "ERR timeout is negative";
    reader->scratch->wait_ms = ms > 0 ? (int64_t)ms : 0;
    reader->scratch->wait_ms += ms > (long double)reader->scratch->wait_ms;
    return NULL;
}

/* Adds a number to the op. `is_own`: it may become one of the op's two numbers. */
static void add_number(struct reader *reader, const struct part *part, int64_t number, bool is_own)
{
    uint32_t size = part->kind->type == KIND_BYTE ? 1 : 8;
    uint8_t bytes[8];

    if (is_own && size == 8 && part->place < 2) {
        reader->scratch->op.numbers[part->place] = number;
        return;
    }
    bytes_store(bytes, size, (uint64_t)number);
    command_add_copy(reader->scratch, &(struct kv_argument){ bytes, size });
}

/* Older nodes have nothing but strings. */
static uint16_t option_of_type(const struct command_input *input, const struct kv_argument *name)
{
    static const char *const names[] = {
        [KV_TYPE_STRING] = "string", [KV_TYPE_LIST] = "list", [KV_TYPE_SET] = "set",
        [KV_TYPE_ZSET] = "zset",     [KV_TYPE_HASH] = "hash", [KV_TYPE_STREAM] = "stream",
    };

    if (input->level < ENTRY_LEVEL_DATABASES)
        return argument_is(name, "string") ? 0 : SCAN_NO_TYPE;
    for (uint32_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (names[i] != NULL && argument_is(name, names[i]))
            return SCAN_TYPE(i);
    return SCAN_NO_TYPE;
}

static const char *take_value(struct reader *reader, const struct part *part, bool is_own)
{
    const struct kind *kind = part->kind;
    struct kv_op *op = &reader->scratch->op;
    const char *error = NULL;
    int64_t number = reader->input->random;

    if (kind->type != KIND_RANDOM && left(reader) == 0)
        return command_syntax_error;
    const struct kv_argument *argument = &reader->input->arguments[reader->next];
    reader->next += kind->type != KIND_RANDOM;
    op->options |= kind->option;
    switch (kind->type) {
    case KIND_KEY:
        error = command_check_key(reader->input, reader->scratch, argument);
        command_add(reader->scratch, argument);
        return error;
    case KIND_BYTES:
        command_add(reader->scratch, argument);
        return NULL;
    case KIND_TYPE:
        op->options = option_of_type(reader->input, argument);
        return NULL;
    case KIND_SECONDS:
    case KIND_MS:
        reader->time = part;
        reader->time_at = reader->next - 1;
        return NULL;
    case KIND_TIMEOUT:
        return read_timeout(reader, argument);
    case KIND_RANDOM:
        break;
    case KIND_COUNT:
    case KIND_NUMBER:
    case KIND_BYTE:
        error = read_number(reader, kind, argument, &number);
    }
    if (kind->type == KIND_COUNT)
        reader->count = number;
    add_number(reader, part, number, is_own);
    return error;
}

/* Reads a repeated part. `spared`: the number of arguments to leave for later parts. */
static const char *take_again(struct reader *reader, const struct part *part, uint32_t size,
                              uint32_t spared)
{
    uint32_t room = left(reader) > spared ? left(reader) - spared : 0;
    int64_t rounds = part->is_counted ? reader->count : room / size;
    const char *error = NULL;

    if (rounds > room / size || (!part->is_counted && (rounds == 0 || room % size != 0)))
        return strchr(reader->command->words, '[') != NULL
                   ? command_syntax_error
                   : command_error(reader->command, reader->scratch, command_wrong_count);
    for (uint32_t i = 0; i < rounds * size && error == NULL; i++)
        error = take_value(reader, part + 1 + i % size, false);
    return error;
}

static bool is_said(const char *word, const struct kv_argument *argument)
{
    uint32_t i = 0;

    while (i < argument->size && is_word(word + i) && (argument->bytes[i] & ~0x20) == word[i])
        i++;
    return i == argument->size && !is_word(word + i);
}

static const char *take_parts(struct reader *reader, uint32_t i, uint32_t end, uint32_t spared);

/* Reads one of a group's words, and the parts that belong to it. Returns false if the next argument
 * is none of them. */
static bool take_word(struct reader *reader, const struct part *group, const char **error)
{
    const struct part *parts = reader->words->parts, *word = group + 1;
    struct command_scratch *scratch = reader->scratch;
    struct kv_op *op = &scratch->op;

    if (!command_has(reader->input, reader->next))
        return false;
    while (word < parts + group->end &&
           !is_said(word->word, &reader->input->arguments[reader->next]))
        word = parts + word->end;
    if (word == parts + group->end)
        return false;
    const uint32_t bit = 1u << word->place, others = group->choices & ~bit;
    if (reader->brought == bit) { /* repeated: undo the first one */
        op->count = reader->before.count;
        op->arguments_size = reader->before.arguments_size;
        scratch->size = reader->before.size;
    }
    const struct mark before = { op->count, scratch->size, op->arguments_size };
    reader->next++;
    if (group->type == PART_OPTION && (reader->said & others) != 0)
        *error = command_syntax_error;
    else
        *error = take_parts(reader, (uint32_t)(word - parts) + 1, word->end, 0);
    reader->said = (reader->said & ~others) | bit;
    if (op->count > before.count) {
        reader->brought = bit;
        reader->before = before;
    }
    return true;
}

/* Reads the adjacent options in [i, end). */
static const char *take_options(struct reader *reader, uint32_t i, uint32_t end)
{
    const struct part *parts = reader->words->parts;
    const bool comes_once = parts[i].end == end && parts[i].is_bare;
    const char *error = NULL;
    uint32_t group;

    do {
        group = i;
        while (group < end && !take_word(reader, &parts[group], &error))
            group = parts[group].end;
    } while (group < end && error == NULL && !comes_once);
    return error;
}

static const char *take_parts(struct reader *reader, uint32_t i, uint32_t end, uint32_t spared)
{
    const struct command_words *words = reader->words;
    const char *error = NULL;
    uint32_t next;

    for (; i < end && error == NULL; i = next) {
        const struct part *part = &words->parts[i];
        next = part->end;
        uint32_t after = spared + least(words, next, end);
        switch (part->type) {
        case PART_VALUE:
            error = take_value(reader, part, true);
            break;
        case PART_CHOICE:
            if (!take_word(reader, part, &error))
                error = command_syntax_error;
            break;
        case PART_OPTION:
            while (next < end && words->parts[next].type == PART_OPTION)
                next = words->parts[next].end;
            error = take_options(reader, i, next);
            break;
        case PART_TAIL:
            if (left(reader) > after)
                error = left(reader) - after < least(words, i + 1, next)
                            ? command_syntax_error
                            : take_parts(reader, i + 1, next, after);
            break;
        case PART_AGAIN:
            error = take_again(reader, part, next - i - 1, after);
            break;
        case PART_WORD:
            break; /* take_word() handles it */
        }
    }
    return error;
}

const char *words_read(const struct command *command, const struct command_input *input,
                       struct command_scratch *scratch)
{
    const struct command_words *words = command_words(command, scratch);
    struct reader reader = { command, input, words, scratch, .next = 1 };

    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    scratch->op.options = command->options;
    if (input->level < ENTRY_LEVEL_DATABASES) /* older nodes do not know this one either */
        scratch->op.options &= (uint16_t)~KV_IN_PARTS;
    memcpy(scratch->op.numbers, command->numbers, sizeof command->numbers);
    const char *error = take_parts(&reader, 0, words->count, 0);
    if (error == NULL && left(&reader) > 0)
        error = command_syntax_error;
    for (uint32_t i = 0; i < words->word_count; i++)
        if ((reader.said >> i & 1) != 0)
            scratch->op.options |= command->bits != NULL ? command->bits[i] : (uint16_t)(1u << i);
    return error == NULL && reader.time != NULL ? read_time(&reader) : error;
}
