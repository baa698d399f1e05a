/* Converts keys and values to text and back: any bytes on one line, safe for a terminal.
 *
 *     hello, wörld       printable UTF-8 is unchanged
 *     two\nlines\\       \\ \n \r \t and \" as in C
 *     \x00\xff           any other byte
 *
 * If several words share a line, a word that is empty or has a space or a quote is put in quotes:
 * escape_print_word(), escape_split(). The same escapes hold inside quotes.
 *
 * In a pipe, the next program may pass a word on with its quotes, which would then be part of the
 * key. So words for a pipe have no quotes and no spaces, only \" and \x20, which mean the same in a
 * line and in an argument: escape_print_argument(). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "server/base/error.h"

/* `is_ascii`: the terminal does not display UTF-8, so other characters than ASCII are escaped. */
void escape_print(FILE *file, const uint8_t *bytes, size_t size, bool is_ascii);
void escape_print_word(FILE *file, const uint8_t *bytes, size_t size, bool is_ascii);
void escape_print_argument(FILE *file, const uint8_t *bytes, size_t size, bool is_ascii);

/* Converts text to bytes, at most as many as the text has letters. `bytes` may be `word` itself.
 * Returns 0, or -EINVAL with the reason. */
int escape_read(const char *word, uint8_t *bytes, size_t *size, struct error *error);

/* Cuts a line into words, in place. The line must end with a NUL. Quotes are removed; escapes stay,
 * for escape_read(). A word that begins with '#' ends the line. Returns how many words there are,
 * or -EINVAL with the reason. */
int escape_split(char *line, size_t size, char **words, int word_max, struct error *error);

/* The size of the first character, if it can be printed safely; else 0. */
size_t escape_printable(const uint8_t *bytes, size_t size, bool is_ascii);
