#include "server/script/stored_reply.h"

#include <assert.h>
#include <string.h>

#include "server/client/forward_codec.h"
#include "server/client/redis/resp.h"

void stored_reply_put(struct buffer *stored, const struct kv_reply *element)
{
    const struct forward_codec_element relayed = { .kind = FORWARD_CODEC_ELEMENT,
                                                   .content = *element };
    struct kv_reply bytes;

    buffer_must_reserve(stored, FORWARD_CODEC_ELEMENT_SIZE + (size_t)element->size);
    forward_codec_encode_element(&relayed, buffer_end(stored), &bytes);
    buffer_added(stored, FORWARD_CODEC_ELEMENT_SIZE);
    buffer_add(stored, bytes.bytes, bytes.size);
}

void stored_reply_put_error(struct buffer *stored, const char *text)
{
    const struct kv_reply error = {
        .type = KV_REPLY_ERROR_TEXT,
        .bytes = (const uint8_t *)text,
        .size = (uint32_t)strnlen(text, RESP_HEAD_MAX),
    };

    stored_reply_put(stored, &error);
}

size_t stored_reply_first(const uint8_t *bytes, size_t size, struct kv_reply *element)
{
    struct forward_codec_element relayed;
    size_t taken;

    enum forward_codec_status status = forward_codec_decode_element(bytes, size, &relayed, &taken);
    assert(status == FORWARD_CODEC_WHOLE); /* stored_reply_put() has encoded it */
    (void)status;
    *element = relayed.content;
    return taken;
}

void stored_reply_send(const uint8_t *bytes, size_t size, const struct kv_listener *listener)
{
    struct kv_reply element;

    for (size_t at = 0; at < size;) {
        at += stored_reply_first(bytes + at, size - at, &element);
        listener->on_reply(listener->context, &element);
    }
}
