/* Fuzzes what nodes pass on for their clients (server/client/forward_codec.h): whatever the bytes, nothing beyond them is
 * read, what is not whole asks for more than there is, and what is whole has all the bytes that it says.
 *
 * The first byte chooses between requests and replies. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/client/forward_codec.h"
#include "tests/fuzz/fuzz.h"

/* So that a sanitizer looks at each byte. */
static void touch(const void *bytes, size_t size)
{
    const volatile uint8_t *at = bytes;

    for (size_t i = 0; i < size; i++)
        (void)at[i];
}

static enum forward_codec_status take_request(const uint8_t *bytes, size_t size, size_t *needed)
{
    struct request request;
    struct kv_argument argument;
    size_t offset = 0;
    enum forward_codec_status status =
        forward_codec_decode_request(bytes, size, &request, needed, NULL);

    if (status != FORWARD_CODEC_WHOLE)
        return status;
    assert(request.type != REQUEST_OP || kv_op_is_valid(&request.op));
    while (kv_op_next(&request.op, &offset, &argument))
        touch(argument.bytes, argument.size);
    return status;
}

static enum forward_codec_status take_piece(const uint8_t *bytes, size_t size, size_t *needed)
{
    struct forward_codec_element piece = { 0 };
    enum forward_codec_status status = forward_codec_decode_element(bytes, size, &piece, needed);

    if (status != FORWARD_CODEC_WHOLE)
        return status;
    touch(piece.content.bytes, piece.content.size);
    if (piece.kind == FORWARD_CODEC_REPLY && piece.reply.text != NULL)
        touch(piece.reply.text, strlen(piece.reply.text) + 1);
    return status;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    bool is_request = data[0] % 2 == 0;
    enum forward_codec_status status = FORWARD_CODEC_WHOLE;
    size_t needed;

    for (data++, size--; status == FORWARD_CODEC_WHOLE; data += needed, size -= needed) {
        status = is_request ? take_request(data, size, &needed) : take_piece(data, size, &needed);
        if (status == FORWARD_CODEC_NEED_MORE)
            assert(needed > size);
        if (status != FORWARD_CODEC_WHOLE)
            return 0;
        assert(needed > 0 && needed <= size);
    }
    return 0;
}

/* Heads whose fields are nearly right, with noise behind them. */
size_t fuzz_input(uint64_t *state, uint8_t *bytes)
{
    size_t size = 1 + fuzz_random(state) % 300;

    for (size_t i = 0; i < size; i++)
        bytes[i] = fuzz_random(state) % 4 == 0 ? (uint8_t)fuzz_random(state) : 0;
    if (size > 1 + FORWARD_CODEC_REQUEST_SIZE && bytes[0] % 2 == 0) {
        uint32_t call_size = (uint32_t)(size % 99);
        memset(bytes + 1, 0, FORWARD_CODEC_REQUEST_SIZE);
        store_u32(bytes + 1, FORWARD_CODEC_REQUEST_SIZE + call_size);
        bytes[5] = (uint8_t)(14 + fuzz_random(state) % 6);
        store_u32(bytes + 9, call_size);
    } else if (size > 1 + FORWARD_CODEC_ELEMENT_SIZE) {
        bytes[1] %= FORWARD_CODEC_BUSY + 2;
        bytes[2] %= 10;
        bytes[3] %= 12;
        store_u32(bytes + 5, (uint32_t)(fuzz_random(state) % size));
    }
    return size;
}
