/* Stored answers: the pieces of kv/op/op.h as bytes (server/client/forward_codec.h), without gaps. */
#pragma once

#include "kv/kv.h"
#include "server/base/buffer.h"

void answer_put(struct buffer *answer, const struct kv_reply *piece);
void answer_put_error(struct buffer *answer, const char *text); /* "ERR …", cut at RESP_HEAD_MAX */
/* Decodes the first piece, which borrows its bytes, and returns its size. There must be one. */
size_t answer_piece(const uint8_t *bytes, size_t size, struct kv_reply *piece);
void answer_tell(const uint8_t *bytes, size_t size, const struct kv_listener *listener);
