#include "server/script/answer.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/forward_codec.h"
#include "server/client/redis/resp.h"

void answer_put(struct buffer *answer, const struct kv_reply *piece)
{
    const struct relay_piece relayed = { .kind = RELAY_PIECE, .answer = *piece };
    struct kv_reply bytes;

    if (!buffer_reserve(answer, RELAY_PIECE_SIZE + (size_t)piece->size))
        abort();
    relay_encode_piece(&relayed, buffer_end(answer), &bytes);
    buffer_added(answer, RELAY_PIECE_SIZE);
    buffer_add(answer, bytes.bytes, bytes.size);
}

void answer_put_error(struct buffer *answer, const char *text)
{
    const struct kv_reply error = {
        .type = KV_REPLY_ERROR_TEXT,
        .bytes = (const uint8_t *)text,
        .size = (uint32_t)strnlen(text, RESP_HEAD_MAX),
    };

    answer_put(answer, &error);
}

size_t answer_piece(const uint8_t *bytes, size_t size, struct kv_reply *piece)
{
    struct relay_piece relayed;
    size_t taken;

    enum relay_status status = relay_decode_piece(bytes, size, &relayed, &taken);
    assert(status == RELAY_WHOLE); /* answer_put() has encoded it */
    (void)status;
    *piece = relayed.answer;
    return taken;
}

void answer_tell(const uint8_t *bytes, size_t size, const struct kv_listener *listener)
{
    struct kv_reply piece;

    for (size_t at = 0; at < size;) {
        at += answer_piece(bytes + at, size - at, &piece);
        listener->tell(listener->context, &piece);
    }
}
