/* The syntax of a command, as its row has it (commands/). It determines the op, the syntax
 * errors, the number of arguments, and the positions of the keys.
 *
 *     key value number        arguments of these kinds; all kinds are in syntax.c
 *     (LEFT|RIGHT)            one of these words, in upper or lower case
 *     [COUNT number] [REV]    options. Adjacent options may come in any order
 *     [NX|EX seconds]         at most one of these. If it is repeated, the last one counts. But
 *                             words without values, if there are no other options, may
 *                             not be repeated: [BYTE|BIT]
 *     [number [number]]       optional at the end
 *     key+ (key value)+       once or more: takes all arguments except those that the words
 *                             after it need
 *     count key*              as many as the last `count` says
 *
 * Keys and values become the arguments of the op, in this order. The first two numbers become the
 * op's numbers; further numbers become arguments of 8 bytes. At most one option of a row may add
 * arguments.
 *
 * The n-th word in upper case, counted from 0, sets bit n of the op's options. Rows of ops that
 * are older than this rule list their bits (struct command). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define WORDS_PARTS_MAX 40
#define WORDS_MAX 16 /* words in upper case: one for each option bit of an op */

enum part_type {
    PART_VALUE,
    PART_WORD,
    /* Groups of the parts that follow. */
    PART_CHOICE, /* (A|B) */
    PART_OPTION, /* [A|B] */
    PART_TAIL,   /* [number] */
    PART_AGAIN,  /* + and * */
};

struct part {
    enum part_type type;
    uint8_t end;             /* the part after it and everything that belongs to it */
    uint8_t place;           /* its position among all words, or among all numbers */
    uint32_t choices;        /* groups: a bit for the `place` of each choice's first word */
    bool is_bare;            /* groups: there are only these words, without values */
    bool is_counted;         /* PART_AGAIN: * */
    const char *word;        /* PART_WORD; ends with its last capital letter */
    const struct kind *kind; /* PART_VALUE */
};

struct command_words {
    const char *text;           /* the row's `words` */
    struct command_words *next; /* in a list of struct command_scratch */
    uint8_t count, word_count, number_count;
    struct part parts[WORDS_PARTS_MAX];
    /* As in COMMAND: positions include the command's name. Negative numbers: a minimum, or from the
     * end. */
    int arity, first_key, last_key, key_step;
    int key_count; /* the argument with the number of keys; 0: none */
};

/* Parses a row's words. */
void words_parse(struct command_words *words, const char *text);

struct command;
struct command_input;
struct command_scratch;

/* Builds the op in `scratch`, for op_make(). Returns NULL or an error. */
const char *words_read(const struct command *command, const struct command_input *input,
                       struct command_scratch *scratch);
