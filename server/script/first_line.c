#include <ctype.h>
#include <string.h>

#include "server/script/state.h"

/* The other flags are accepted, but have no effect here. */
static const char no_writes[] = "no-writes", allow_oom[] = "allow-oom";
static const char *const flags[] = { no_writes, allow_oom, "allow-stale", "no-cluster",
                                     "allow-cross-slot-keys" };

static bool is_word(const char *word, size_t size, const char *other)
{
    return size == strlen(other) && memcmp(word, other, size) == 0;
}

static void complain(struct first_line *line, const char *error, const char *word, size_t size)
{
    line->error = error;
    line->word = word;
    line->word_size = size;
}

/* `flag,flag,…` */
static void take_flags(struct first_line *line, const char *at, const char *end)
{
    for (bool is_more = at < end; is_more && line->error == NULL;) {
        const char *comma = memchr(at, ',', (size_t)(end - at));
        size_t size = (size_t)((comma == NULL ? end : comma) - at), i = 0;
        while (i < sizeof flags / sizeof flags[0] && !is_word(at, size, flags[i]))
            i++;
        if (i == sizeof flags / sizeof flags[0])
            complain(line, "Unexpected flag in script shebang: ", at, size);
        line->flags.reads_only |= is_word(at, size, no_writes);
        line->flags.allows_oom |= is_word(at, size, allow_oom);
        is_more = comma != NULL;
        at += size + 1;
    }
}

struct first_line script_first_line(const char *source, size_t size)
{
    static const char option[] = "flags=";
    const size_t option_size = sizeof option - 1;
    struct first_line line = { 0 };

    if (size < 2 || memcmp(source, "#!", 2) != 0)
        return line;
    const char *end = memchr(source, '\n', size);
    if (end == NULL) {
        complain(&line, "Invalid script shebang", source, 0);
        return line;
    }
    line.size = (size_t)(end - source);
    for (const char *at = source, *word; line.error == NULL; at = word + size) {
        for (word = at; word < end && isspace((unsigned char)*word); word++)
            ;
        for (size = 0; word + size < end && !isspace((unsigned char)word[size]); size++)
            ;
        if (size == 0)
            break;
        if (word == source && !is_word(word, size, "#!lua"))
            complain(&line, "Unexpected engine in script shebang: ", word, size);
        else if (word != source && size >= option_size && memcmp(word, option, option_size) == 0)
            take_flags(&line, word + option_size, word + size);
        else if (word != source)
            complain(&line, "Unknown lua shebang option: ", word, size);
    }
    return line;
}
