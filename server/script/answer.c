#include "server/script/answer.h"

#include <assert.h>
#include <string.h>

#include "server/client/forward_codec.h"
#include "server/client/redis/resp.h"

void answer_put(struct buffer *answer, const struct kv_reply *piece)
{
    const struct forward_codec_element relayed = { .kind = FORWARD_CODEC_ELEMENT,
                                                   .answer = *piece };
    struct kv_reply bytes;

    buffer_must_reserve(answer, FORWARD_CODEC_ELEMENT_SIZE + (size_t)piece->size);
    forward_codec_encode_element(&relayed, buffer_end(answer), &bytes);
    buffer_added(answer, FORWARD_CODEC_ELEMENT_SIZE);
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
    struct forward_codec_element relayed;
    size_t taken;

    enum forward_codec_status status = forward_codec_decode_element(bytes, size, &relayed, &taken);
    assert(status == FORWARD_CODEC_WHOLE); /* answer_put() has encoded it */
    (void)status;
    *piece = relayed.answer;
    return taken;
}

void answer_tell(const uint8_t *bytes, size_t size, const struct kv_listener *listener)
{
    struct kv_reply piece;

    for (size_t at = 0; at < size;) {
        at += answer_piece(bytes + at, size - at, &piece);
        listener->on_reply(listener->context, &piece);
    }
}
