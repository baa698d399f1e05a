/* The history is kept in memory only, never on disk: it may contain secrets. */
#include <histedit.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/terminal/editor.h"

#define HISTORY_LINES 1000

struct editor {
    const char *prompt;
    const struct cli_syntax *syntax;
    EditLine *edit;
    History *history;
    char *line; /* owned */
};

static const struct editor *editor_of(EditLine *edit)
{
    struct editor *editor = NULL;

    (void)el_get(edit, EL_CLIENTDATA, &editor);
    return editor;
}

static const char *prompt_of(EditLine *edit)
{
    return editor_of(edit)->prompt;
}

/* -- Completion with Tab ----------------------------------------------------------------------- */

#define NAME_MAX_SIZE 64

static bool begins_with(const char *name, const LineInfo *line)
{
    return strncmp(name, line->buffer, (size_t)(line->cursor - line->buffer)) == 0;
}

/* Returns how many commands begin with the typed text. `rest`: the text that all of them continue
 * with; a space ends a complete name. */
static int find_rest(const struct cli_syntax *syntax, const LineInfo *line,
                     char rest[static NAME_MAX_SIZE])
{
    int count = 0;

    for (int i = 0; i < syntax->command_count; i++) {
        if (!begins_with(syntax->commands[i].name, line))
            continue;
        const char *own = syntax->commands[i].name + (line->cursor - line->buffer);
        size_t same = 0;
        if (count++ == 0)
            (void)snprintf(rest, NAME_MAX_SIZE, "%s ", own);
        while (rest[same] != '\0' && rest[same] == own[same])
            same++;
        if (count > 1)
            rest[same] = '\0';
    }
    return count;
}

/* On Tab, inserts the rest of the command's name. If several names continue in different ways,
 * prints them all. */
static unsigned char complete(EditLine *edit, int letter)
{
    const struct cli_syntax *syntax = editor_of(edit)->syntax;
    const LineInfo *line = el_line(edit);
    char rest[NAME_MAX_SIZE];

    (void)letter;
    if (find_rest(syntax, line, rest) == 0)
        return CC_ERROR;
    if (rest[0] != '\0')
        return el_insertstr(edit, rest) == 0 ? CC_REFRESH : CC_ERROR;
    for (int i = 0; i < syntax->command_count; i++)
        if (begins_with(syntax->commands[i].name, line))
            printf("\n%s %s", syntax->commands[i].name, syntax->commands[i].arguments);
    (void)putchar('\n');
    return CC_REDISPLAY;
}

/* -- Reading lines ----------------------------------------------------------------------------- */

struct editor *editor_new(const char *prompt, const struct cli_syntax *syntax)
{
    struct editor *editor = calloc(1, sizeof *editor);
    HistEvent event;

    if (editor == NULL)
        abort();
    editor->prompt = prompt;
    editor->syntax = syntax;
    editor->history = history_init();
    editor->edit = el_init("raftkv", stdin, stdout, stderr);
    if (editor->history == NULL || editor->edit == NULL)
        abort();
    (void)history(editor->history, &event, H_SETSIZE, HISTORY_LINES);
    (void)el_set(editor->edit, EL_CLIENTDATA, editor);
    (void)el_set(editor->edit, EL_PROMPT, prompt_of);
    (void)el_set(editor->edit, EL_EDITOR, "emacs");
    (void)el_set(editor->edit, EL_ADDFN, "complete", "complete a command", complete);
    (void)el_set(editor->edit, EL_BIND, "^I", "complete", NULL);
    (void)el_set(editor->edit, EL_SIGNAL, 1);
    (void)el_set(editor->edit, EL_HIST, history, editor->history);
    return editor;
}

char *editor_line(struct editor *editor, size_t *size)
{
    HistEvent event;
    int count = 0;
    const char *line = el_gets(editor->edit, &count);

    free(editor->line);
    editor->line = NULL;
    if (line == NULL || count <= 0)
        return NULL;
    (void)history(editor->history, &event, H_ENTER, line);
    *size = (size_t)count;
    editor->line = strndup(line, *size);
    if (editor->line == NULL)
        abort();
    return editor->line;
}

void editor_free(struct editor *editor)
{
    history_end(editor->history);
    el_end(editor->edit);
    free(editor->line);
    free(editor);
}
