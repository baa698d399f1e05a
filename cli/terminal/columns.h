/* Tables for a terminal. Each column is as wide as its longest text.
 *
 *     struct columns_rows rows;
 *     FILE *file = columns_begin(&rows);
 *     fprintf(file, "%d\t%s\n", id, name);
 *     columns_print(stdout, &rows, columns, 2, cli_columns()); */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

struct column {
    const char *title;
    bool is_right; /* aligned to the right, as numbers are */
    int dropped;   /* on a narrow terminal, column 1 is dropped first, then 2, ...; 0: never */
};

#define COLUMNS_MAX 32

/* The rows of a table, as text in memory. */
struct columns_rows {
    FILE *file;
    char *text;
    size_t size;
};

/* Returns the file that takes the rows: a tab between two cells, a line end after each row. */
FILE *columns_begin(struct columns_rows *rows);
/* Prints titles and rows, and frees the rows. A column without text in any row is left out.
 * `width`: of the terminal; 0: no limit. */
void columns_print(FILE *file, struct columns_rows *rows, const struct column *columns, int count,
                   int width);

/* Prints `text` in lines of up to COLUMNS_WRAP_WIDTH letters, and a line end. The first line begins at
 * `column`, further lines at `indent`. */
#define COLUMNS_WRAP_WIDTH 79
void columns_wrap(FILE *file, const char *text, int column, int indent);

#define COLUMNS_TEXT_MAX 32
/* "512 B", "1.2 kB", "34 MB". Returns `text`. */
const char *columns_bytes(uint64_t bytes, char text[static COLUMNS_TEXT_MAX]);
/* "850 ms", "12 s", "3 h", "12 d". Returns `text`. */
const char *columns_time(uint64_t ms, char text[static COLUMNS_TEXT_MAX]);
