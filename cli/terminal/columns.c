#include "cli/terminal/columns.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define COLUMN_GAP 2

FILE *columns_begin(struct columns_rows *rows)
{
    rows->file = open_memstream(&rows->text, &rows->size);
    if (rows->file == NULL)
        abort();
    return rows->file;
}

/* Returns the size of the first cell in `*row`, and moves `*row` to the next one. */
static int take_cell(const char **row)
{
    size_t size = strcspn(*row, "\t\n");

    *row += size + ((*row)[size] == '\t');
    return (int)size;
}

/* Finds the width of each column, 0 if it has no text. Returns the width of the table. */
static int measure(const char *rows, const struct column *columns, int count, int *widths)
{
    int total = -COLUMN_GAP;

    while (*rows != '\0') {
        for (int i = 0; i < count; i++) {
            int size = take_cell(&rows);
            widths[i] = size > widths[i] ? size : widths[i];
        }
        rows += *rows == '\n';
    }
    for (int i = 0; i < count; i++) {
        int title = (int)strlen(columns[i].title);
        if (widths[i] > 0) {
            widths[i] = title > widths[i] ? title : widths[i];
            total += widths[i] + COLUMN_GAP;
        }
    }
    return total;
}

/* `row` NULL: the titles. Returns the next row. The last column has no spaces after it. */
static const char *print_row(FILE *file, const char *row, const struct column *columns, int count,
                             const int *widths)
{
    int spaces = 0; /* before the next text */

    for (int i = 0; i < count; i++) {
        const char *text = row != NULL ? row : columns[i].title;
        int size = row != NULL ? take_cell(&row) : (int)strlen(text);
        if (widths[i] == 0)
            continue;
        int padding = widths[i] - size;
        (void)fprintf(file, "%*s%.*s", spaces + (columns[i].is_right ? padding : 0), "", size,
                      text);
        spaces = COLUMN_GAP + (columns[i].is_right ? 0 : padding);
    }
    (void)fputc('\n', file);
    return row != NULL ? row + (*row == '\n') : NULL;
}

void columns_print(FILE *file, struct columns_rows *rows, const struct column *columns, int count,
                   int width)
{
    int widths[COLUMNS_MAX] = { 0 };

    assert(count <= COLUMNS_MAX);
    if (fclose(rows->file) != 0)
        abort(); /* out of memory */
    int total = measure(rows->text, columns, count, widths);
    for (int next = 1; next <= count && width > 0 && total > width; next++)
        for (int i = 0; i < count; i++)
            if (columns[i].dropped == next && widths[i] > 0) {
                total -= widths[i] + COLUMN_GAP;
                widths[i] = 0;
            }
    (void)print_row(file, NULL, columns, count, widths);
    for (const char *row = rows->text; *row != '\0';)
        row = print_row(file, row, columns, count, widths);
    free(rows->text);
}

const char *columns_bytes(uint64_t bytes, char text[static COLUMNS_TEXT_MAX])
{
    static const char *const units[] = { "kB", "MB", "GB", "TB", "PB", "EB" };
    double number = (double)bytes / 1000;
    int unit = 0;

    for (; number >= 999.5; unit++)
        number /= 1000;
    if (bytes < 1000)
        (void)snprintf(text, COLUMNS_TEXT_MAX, "%" PRIu64 " B", bytes);
    else
        (void)snprintf(text, COLUMNS_TEXT_MAX, "%.*f %s", number < 9.995 ? 1 : 0, number,
                       units[unit]);
    return text;
}

const char *columns_time(uint64_t ms, char text[static COLUMNS_TEXT_MAX])
{
    static const struct {
        uint64_t ms;
        const char *name;
    } units[] = {
        { 86400000, "d" }, { 3600000, "h" }, { 60000, "min" }, { 1000, "s" }, { 1, "ms" }
    };
    int unit = 0;

    while (units[unit].ms > 1 && ms < 2 * units[unit].ms)
        unit++;
    (void)snprintf(text, COLUMNS_TEXT_MAX, "%" PRIu64 " %s", ms / units[unit].ms, units[unit].name);
    return text;
}

void columns_wrap(FILE *file, const char *text, int column, int indent)
{
    bool is_first = true; /* no word has been printed in this line yet */

    for (;;) {
        text += strspn(text, " ");
        int size = (int)strcspn(text, " \n");
        if (size > 0 && !is_first && column + 1 + size > COLUMNS_WRAP_WIDTH) {
            column = fprintf(file, "\n%*s", indent, "") - 1;
            is_first = true;
        }
        if (size > 0)
            column += fprintf(file, "%s%.*s", is_first ? "" : " ", size, text);
        is_first = is_first && size == 0;
        text += size;
        if (*text == '\0')
            break;
        if (*text == '\n') {
            column = fprintf(file, "\n%*s", indent, "") - 1;
            is_first = true;
            text++;
        }
    }
    (void)fputc('\n', file);
}
