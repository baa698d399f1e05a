/* A stream of RESP requests as text, one a line, fed in any pieces: however it is cut, the text is the same. */
#pragma once

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/redis/resp.h"

struct resp_transcript {
    uint8_t *bytes;
    size_t size;
    struct resp_progress progress;
    struct resp_rest rest;
    char *text;
    size_t text_size;
    bool has_ended;
    size_t need;      /* less is not worth a try, says the parser: nor is it tried */
    size_t looked_at; /* bytes given to the parser, in all */
};

static inline void resp_write(struct resp_transcript *script, const void *bytes, size_t size)
{
    script->text = realloc(script->text, script->text_size + size + 1);
    if (script->text == NULL)
        abort();
    memcpy(script->text + script->text_size, bytes, size);
    script->text_size += size;
    script->text[script->text_size] = '\0';
}

static inline void resp_write_arguments(struct resp_transcript *script,
                                        const struct resp_parsed *parsed)
{
    uint32_t most = resp_count(&script->progress, parsed);
    struct kv_argument *arguments = calloc(most, sizeof *arguments);
    uint8_t *copy = malloc(parsed->used);
    if (arguments == NULL || copy == NULL)
        abort();
    memcpy(copy, script->bytes, parsed->used);
    uint32_t count = resp_arguments(copy, parsed, arguments, &(struct steps){ 0 });
    if (count > most)
        abort();
    for (uint32_t i = 0; i < count; i++) {
        resp_write(script, "[", 1);
        for (uint32_t n = 0; n < arguments[i].size; n++) {
            char shown[8];
            uint8_t byte = arguments[i].bytes[n];
            int size =
                snprintf(shown, sizeof shown, byte > ' ' && byte < 127 ? "%c" : "\\%02x", byte);
            resp_write(script, shown, (size_t)size);
        }
        resp_write(script, "]", 1);
    }
    script->has_ended = count == 0;
    resp_write(script, count == 0 ? "unbalanced\n" : "\n", count == 0 ? 11 : 1);
    free(arguments);
    free(copy);
}

static inline void resp_feed(struct resp_transcript *script, const void *bytes, size_t size)
{
    static const struct resp_limits limits = { .argument = 64, .request = 4096 };
    struct resp_parsed parsed = { .need = 1 };

    script->bytes = realloc(script->bytes, script->size + size + 1);
    if (script->bytes == NULL)
        abort();
    memcpy(script->bytes + script->size, bytes, size);
    script->size += size;
    while (!script->has_ended && script->size > 0 && script->size >= script->need) {
        script->looked_at += script->size - script->progress.offset;
        if (resp_has_rest(&script->rest))
            resp_skip(script->bytes, script->size, &script->rest, &parsed);
        else
            resp_parse(script->bytes, script->size, &limits, &script->progress, &parsed);
        if (parsed.status == RESP_NEED_MORE) {
            if (parsed.need <= script->size)
                abort();
            script->need = parsed.need;
            return;
        }
        if (parsed.status == RESP_FATAL) {
            resp_write(script, parsed.text, strlen(parsed.text));
            script->has_ended = true;
            return;
        }
        if (parsed.used == 0 || parsed.used > script->size)
            abort();
        if (parsed.status == RESP_REQUEST)
            resp_write_arguments(script, &parsed);
        if (parsed.status == RESP_TOO_LONG || parsed.status == RESP_TOO_LARGE) {
            const char *line = parsed.status == RESP_TOO_LONG ? "too long\n" : "too large\n";
            resp_write(script, line, strlen(line));
            script->rest = parsed.rest;
        }
        script->size -= parsed.used;
        memmove(script->bytes, script->bytes + parsed.used, script->size);
        script->progress = (struct resp_progress){ 0 };
        script->need = 0;
    }
}

/* What has been understood; to be freed. */
static inline char *resp_end(struct resp_transcript *script)
{
    resp_write(script, "", 0);
    free(script->bytes);
    return script->text;
}
