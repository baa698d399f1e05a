#include "cli/resp/word_list.h"

#include <stdlib.h>

void word_list_add(struct buffer *words, const void *bytes, size_t word_size)
{
    uint32_t size = (uint32_t)word_size;

    if (!buffer_reserve(words, sizeof size + size))
        abort();
    buffer_add(words, &size, sizeof size);
    buffer_add(words, bytes, size);
}

struct resp_word word_list_next(const uint8_t *words, size_t *offset)
{
    uint32_t size;

    memcpy(&size, words + *offset, sizeof size);
    const struct resp_word word = { words + *offset + sizeof size, size };
    *offset += sizeof size + size;
    return word;
}

size_t word_list_begin(struct buffer *words)
{
    word_list_add(words, "", 0);
    return words->size;
}

void word_list_end(struct buffer *words, size_t begin)
{
    const uint32_t size = (uint32_t)(words->size - begin);

    memcpy(buffer_end(words) - size - sizeof size, &size, sizeof size);
}
