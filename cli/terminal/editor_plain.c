#include <stdio.h>
#include <stdlib.h>

#include "cli/terminal/editor.h"
#include "cli/terminal/line_reader.h"

struct editor {
    const char *prompt;
    struct line_reader reader;
};

struct editor *editor_new(const char *prompt, const struct cli_syntax *syntax)
{
    struct editor *editor = calloc(1, sizeof *editor);

    (void)syntax;
    if (editor == NULL)
        abort();
    editor->prompt = prompt;
    return editor;
}

char *editor_line(struct editor *editor, size_t *size)
{
    (void)fputs(editor->prompt, stdout);
    (void)fflush(stdout);
    if (line_reader_next(&editor->reader, stdin) <= 0)
        return NULL;
    *size = editor->reader.size;
    return editor->reader.line;
}

void editor_free(struct editor *editor)
{
    line_reader_release(&editor->reader);
    free(editor);
}
