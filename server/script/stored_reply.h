/* Stored replies: the elements of kv/op/reply.h as bytes (server/client/forward_codec.h), without
 * gaps. */
#pragma once

#include "kv/kv.h"
#include "server/base/buffer.h"

void stored_reply_put(struct buffer *stored, const struct kv_reply *element);
void stored_reply_put_error(struct buffer *stored,
                            const char *text); /* "ERR …", cut at RESP_HEAD_MAX */
/* Decodes the first element, which borrows its bytes, and returns its size. There must be one. */
size_t stored_reply_first(const uint8_t *bytes, size_t size, struct kv_reply *element);
void stored_reply_send(const uint8_t *bytes, size_t size, const struct kv_listener *listener);
