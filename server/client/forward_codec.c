#include "server/client/forward_codec.h"

#include <string.h>

#include "server/base/endian.h"
#include "server/client/encode.h"

enum wire_request {
    WIRE_OP = 15,
    WIRE_INDEX = 17,
    WIRE_SCRIPT = 18,
};

/* -- Requests ---------------------------------------------------------------------------------- */

struct forward_codec_request forward_codec_make_request(const struct request *request)
{
    struct forward_codec_request made = {
        .may_be_held = request->noreply || request->may_be_held,
        .size = FORWARD_CODEC_REQUEST_SIZE,
    };

    if (request->type == REQUEST_INDEX) {
        made.type = WIRE_INDEX;
        made.term = request->term;
    } else {
        made.type = request->type == REQUEST_SCRIPT ? WIRE_SCRIPT : WIRE_OP;
        made.acl_hash = request->acl_hash;
        made.op = &request->op;
        made.size += kv_op_size(&request->op);
    }
    return made;
}

void forward_codec_encode_request(const struct forward_codec_request *request, uint8_t *bytes,
                                  struct steps *steps)
{
    store_u32(bytes, (uint32_t)request->size);
    bytes[4] = request->type;
    bytes[5] = request->may_be_held ? 2 : 0;
    store_u16(bytes + 6, 0);
    store_u32(bytes + 8, (uint32_t)request->size - FORWARD_CODEC_REQUEST_SIZE);
    store_u32(bytes + 12, (uint32_t)request->acl_hash);
    store_u64(bytes + 16, request->term);
    store_u32(bytes + 24, 0);
    store_u32(bytes + 28, (uint32_t)(request->acl_hash >> 32));
    if (request->op != NULL)
        encode_op(request->op, bytes + FORWARD_CODEC_REQUEST_SIZE, steps);
}

static bool is_request_header(const uint8_t *bytes)
{
    const uint32_t op_size = load_u32(bytes + 8);

    if (op_size > KV_OP_SIZE_MAX || load_u32(bytes) != FORWARD_CODEC_REQUEST_SIZE + op_size ||
        (bytes[5] != 0 && bytes[5] != 2) || load_u16(bytes + 6) != 0 || load_u32(bytes + 24) != 0)
        return false;
    if (bytes[4] == WIRE_INDEX)
        return op_size == 0 && load_u32(bytes + 12) == 0 && load_u32(bytes + 28) == 0;
    return (bytes[4] == WIRE_OP || bytes[4] == WIRE_SCRIPT) && load_u64(bytes + 16) == 0;
}

void forward_codec_read_request(const uint8_t *bytes, struct request *request)
{
    *request = (struct request){
        .type = bytes[4] == WIRE_INDEX    ? REQUEST_INDEX
                : bytes[4] == WIRE_SCRIPT ? REQUEST_SCRIPT
                                          : REQUEST_OP,
        .may_be_held = bytes[5] == 2,
        .acl_hash = load_u32(bytes + 12) | (uint64_t)load_u32(bytes + 28) << 32,
        .term = load_u64(bytes + 16),
    };
    if (request->type != REQUEST_INDEX)
        kv_op_read(bytes + FORWARD_CODEC_REQUEST_SIZE, load_u32(bytes + 8), &request->op);
}

enum forward_codec_status forward_codec_decode_request(const uint8_t *bytes, size_t size,
                                                       struct request *request, size_t *size_needed,
                                                       const struct steps *steps)
{
    const struct kv_breath breath = breath_of(steps);

    *size_needed = FORWARD_CODEC_REQUEST_SIZE;
    if (size < FORWARD_CODEC_REQUEST_SIZE)
        return FORWARD_CODEC_NEED_MORE;
    if (!is_request_header(bytes))
        return FORWARD_CODEC_BROKEN;
    *size_needed = load_u32(bytes);
    if (size < *size_needed)
        return FORWARD_CODEC_NEED_MORE;
    const size_t op_size = *size_needed - FORWARD_CODEC_REQUEST_SIZE;
    if (bytes[4] != WIRE_INDEX && op_size < KV_OP_HEADER_SIZE)
        return FORWARD_CODEC_BROKEN;
    forward_codec_read_request(bytes, request);
    if (request->type == REQUEST_INDEX)
        return FORWARD_CODEC_WHOLE;
    if (request->type == REQUEST_SCRIPT
            ? !kv_op_parse(bytes + FORWARD_CODEC_REQUEST_SIZE, op_size, &request->op)
            : !kv_op_check(&request->op, &breath))
        return FORWARD_CODEC_BROKEN;
    const struct kv_record command = kv_record_of(&request->op);
    return command.type == KV_RECORD_OP || command.value_size <= KV_VALUE_SIZE_MAX
               ? FORWARD_CODEC_WHOLE
               : FORWARD_CODEC_BROKEN;
}

/* -- Replies ----------------------------------------------------------------------------------- */

void forward_codec_encode_element(const struct forward_codec_element *element, uint8_t *head,
                                  struct kv_reply *bytes)
{
    const struct reply *reply = &element->reply;
    const struct kv_reply *content = &element->content;
    bool is_reply = element->kind == FORWARD_CODEC_REPLY;

    *bytes = *content;
    if (reply->text != NULL)
        *bytes = (struct kv_reply){ .bytes = (const uint8_t *)reply->text,
                                    .size = (uint32_t)strlen(reply->text) + 1 };
    head[0] = (uint8_t)element->kind;
    head[1] = (uint8_t)(is_reply ? (int)reply->type : (int)content->type);
    head[2] = (uint8_t)(is_reply ? (int)reply->error : (int)content->error);
    head[3] = is_reply ? 0 : (uint8_t)content->form;
    store_u32(head + 4, bytes->size);
    store_u64(head + 8, is_reply ? reply->version : (uint64_t)content->number);
    store_u64(head + 16, 0);
}

static bool read_reply(const uint8_t *head, uint32_t size, struct forward_codec_element *element)
{
    const uint8_t *bytes = head + FORWARD_CODEC_ELEMENT_SIZE;

    element->reply = (struct reply){
        .type = REPLY_ERROR,
        .error = (enum reply_error)head[2],
        .version = load_u64(head + 8),
        .text = size > 0 ? (const char *)bytes : NULL,
    };
    return head[1] == REPLY_ERROR && head[2] < REPLY_ERROR_COUNT &&
           (size == 0 || bytes[size - 1] == '\0');
}

enum forward_codec_status forward_codec_decode_element(const uint8_t *bytes, size_t size,
                                                       struct forward_codec_element *element,
                                                       size_t *size_needed)
{
    *size_needed = FORWARD_CODEC_ELEMENT_SIZE;
    if (size < FORWARD_CODEC_ELEMENT_SIZE)
        return FORWARD_CODEC_NEED_MORE;
    uint32_t more = load_u32(bytes + 4);
    if (bytes[0] > FORWARD_CODEC_BUSY || more > KV_VALUE_SIZE_MAX)
        return FORWARD_CODEC_BROKEN;
    *size_needed = FORWARD_CODEC_ELEMENT_SIZE + (size_t)more;
    if (size < *size_needed)
        return FORWARD_CODEC_NEED_MORE;
    element->kind = (enum forward_codec_kind)bytes[0];
    if (element->kind == FORWARD_CODEC_REPLY)
        return read_reply(bytes, more, element) ? FORWARD_CODEC_WHOLE : FORWARD_CODEC_BROKEN;
    element->content = (struct kv_reply){
        .type = (enum kv_reply_type)bytes[1],
        .error = (enum kv_error)bytes[2],
        .form = bytes[3] <= KV_FORM_SUBSCRIBERS ? (enum kv_form)bytes[3] : KV_FORM_PLAIN,
        .number = (int64_t)load_u64(bytes + 8),
        .bytes = bytes + FORWARD_CODEC_ELEMENT_SIZE,
        .size = more,
    };
    bool is_known =
        element->content.type <= KV_REPLY_STREAM && element->content.error < KV_ERROR_COUNT;
    return is_known ? FORWARD_CODEC_WHOLE : FORWARD_CODEC_BROKEN;
}
