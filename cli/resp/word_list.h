/* Words of any bytes in a buffer, one after the other, each after its size. */
#pragma once

#include "cli/resp/resp_client.h"

void word_list_add(struct buffer *words, const void *bytes, size_t size);
/* Returns the word at `*offset`, borrowed, and moves `*offset` behind it. */
struct resp_word word_list_next(const uint8_t *words, size_t *offset);

/* A word that is itself made of words: those that are added in between. */
size_t word_list_begin(struct buffer *words);
void word_list_end(struct buffer *words, size_t begin);
