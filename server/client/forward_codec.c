#include "server/client/forward_codec.h"

#include <string.h>

#include "server/base/endian.h"
#include "server/client/encode.h"

enum wire_request {
    WIRE_CALL = 15,
    WIRE_INDEX = 17,
    WIRE_SCRIPT = 18,
};

/* -- Requests ---------------------------------------------------------------------------------- */

struct relay_request relay_make_request(const struct request *request)
{
    struct relay_request made = {
        .may_be_held = request->noreply || request->may_be_held,
        .size = RELAY_REQUEST_SIZE,
    };

    if (request->type == REQUEST_INDEX) {
        made.type = WIRE_INDEX;
        made.term = request->term;
    } else {
        made.type = request->type == REQUEST_SCRIPT ? WIRE_SCRIPT : WIRE_CALL;
        made.rights = request->rights;
        made.op = &request->op;
        made.size += kv_op_size(&request->op);
    }
    return made;
}

void relay_encode_request(const struct relay_request *request, uint8_t *bytes, struct steps *steps)
{
    store_u32(bytes, (uint32_t)request->size);
    bytes[4] = request->type;
    bytes[5] = request->may_be_held ? 2 : 0;
    store_u16(bytes + 6, 0);
    store_u32(bytes + 8, (uint32_t)request->size - RELAY_REQUEST_SIZE);
    store_u32(bytes + 12, (uint32_t)request->rights);
    store_u64(bytes + 16, request->term);
    store_u32(bytes + 24, 0);
    store_u32(bytes + 28, (uint32_t)(request->rights >> 32));
    if (request->op != NULL)
        encode_op(request->op, bytes + RELAY_REQUEST_SIZE, steps);
}

static bool is_request_header(const uint8_t *bytes)
{
    const uint32_t call_size = load_u32(bytes + 8);

    if (call_size > KV_OP_SIZE_MAX || load_u32(bytes) != RELAY_REQUEST_SIZE + call_size ||
        (bytes[5] != 0 && bytes[5] != 2) || load_u16(bytes + 6) != 0 || load_u32(bytes + 24) != 0)
        return false;
    if (bytes[4] == WIRE_INDEX)
        return call_size == 0 && load_u32(bytes + 12) == 0 && load_u32(bytes + 28) == 0;
    return (bytes[4] == WIRE_CALL || bytes[4] == WIRE_SCRIPT) && load_u64(bytes + 16) == 0;
}

void relay_read_request(const uint8_t *bytes, struct request *request)
{
    *request = (struct request){
        .type = bytes[4] == WIRE_INDEX    ? REQUEST_INDEX
                : bytes[4] == WIRE_SCRIPT ? REQUEST_SCRIPT
                                          : REQUEST_OP,
        .may_be_held = bytes[5] == 2,
        .rights = load_u32(bytes + 12) | (uint64_t)load_u32(bytes + 28) << 32,
        .term = load_u64(bytes + 16),
    };
    if (request->type != REQUEST_INDEX)
        kv_op_read(bytes + RELAY_REQUEST_SIZE, load_u32(bytes + 8), &request->op);
}

enum relay_status relay_decode_request(const uint8_t *bytes, size_t size, struct request *request,
                                       size_t *size_needed, const struct steps *steps)
{
    const struct kv_breath breath = breath_of(steps);

    *size_needed = RELAY_REQUEST_SIZE;
    if (size < RELAY_REQUEST_SIZE)
        return RELAY_NEED_MORE;
    if (!is_request_header(bytes))
        return RELAY_BROKEN;
    *size_needed = load_u32(bytes);
    if (size < *size_needed)
        return RELAY_NEED_MORE;
    const size_t call_size = *size_needed - RELAY_REQUEST_SIZE;
    if (bytes[4] != WIRE_INDEX && call_size < KV_OP_HEADER_SIZE)
        return RELAY_BROKEN;
    relay_read_request(bytes, request);
    if (request->type == REQUEST_INDEX)
        return RELAY_WHOLE;
    if (request->type == REQUEST_SCRIPT
            ? !kv_op_parse(bytes + RELAY_REQUEST_SIZE, call_size, &request->op)
            : !kv_op_check(&request->op, &breath))
        return RELAY_BROKEN;
    const struct kv_record command = kv_record_of(&request->op);
    return command.type == KV_RECORD_OP || command.value_size <= KV_VALUE_SIZE_MAX ? RELAY_WHOLE
                                                                                   : RELAY_BROKEN;
}

/* -- Answers ----------------------------------------------------------------------------------- */

void relay_encode_piece(const struct relay_piece *piece, uint8_t *head, struct kv_reply *bytes)
{
    const struct reply *reply = &piece->reply;
    const struct kv_reply *answer = &piece->answer;
    bool is_reply = piece->kind == RELAY_REPLY;

    *bytes = *answer;
    if (reply->text != NULL)
        *bytes = (struct kv_reply){ .bytes = (const uint8_t *)reply->text,
                                    .size = (uint32_t)strlen(reply->text) + 1 };
    head[0] = (uint8_t)piece->kind;
    head[1] = (uint8_t)(is_reply ? (int)reply->type : (int)answer->type);
    head[2] = (uint8_t)(is_reply ? (int)reply->error : (int)answer->error);
    head[3] = is_reply ? 0 : (uint8_t)answer->form;
    store_u32(head + 4, bytes->size);
    store_u64(head + 8, is_reply ? reply->version : (uint64_t)answer->number);
    store_u64(head + 16, 0);
}

static bool read_reply(const uint8_t *head, uint32_t size, struct relay_piece *piece)
{
    const uint8_t *bytes = head + RELAY_PIECE_SIZE;

    piece->reply = (struct reply){
        .type = REPLY_ERROR,
        .error = (enum reply_error)head[2],
        .version = load_u64(head + 8),
        .text = size > 0 ? (const char *)bytes : NULL,
    };
    return head[1] == REPLY_ERROR && head[2] < REPLY_ERROR_COUNT &&
           (size == 0 || bytes[size - 1] == '\0');
}

enum relay_status relay_decode_piece(const uint8_t *bytes, size_t size, struct relay_piece *piece,
                                     size_t *size_needed)
{
    *size_needed = RELAY_PIECE_SIZE;
    if (size < RELAY_PIECE_SIZE)
        return RELAY_NEED_MORE;
    uint32_t more = load_u32(bytes + 4);
    if (bytes[0] > RELAY_REPLY || more > KV_VALUE_SIZE_MAX)
        return RELAY_BROKEN;
    *size_needed = RELAY_PIECE_SIZE + (size_t)more;
    if (size < *size_needed)
        return RELAY_NEED_MORE;
    piece->kind = (enum relay_kind)bytes[0];
    if (piece->kind == RELAY_REPLY)
        return read_reply(bytes, more, piece) ? RELAY_WHOLE : RELAY_BROKEN;
    piece->answer = (struct kv_reply){
        .type = (enum kv_reply_type)bytes[1],
        .error = (enum kv_error)bytes[2],
        .form = bytes[3] <= KV_FORM_SUBSCRIBERS ? (enum kv_form)bytes[3] : KV_FORM_PLAIN,
        .number = (int64_t)load_u64(bytes + 8),
        .bytes = bytes + RELAY_PIECE_SIZE,
        .size = more,
    };
    bool is_known = piece->answer.type <= KV_REPLY_STREAM && piece->answer.error < KV_ERROR_COUNT;
    return is_known ? RELAY_WHOLE : RELAY_BROKEN;
}
