/* What clients were told of the changes of keys, or of a stream that only grows:
 *
 *     S32  what the reference tells after the same id, byte by byte. A node may have fewer entries
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/types/stream.h"
#include "server/base/buffer.h"
#include "server/client/redis/resp.h"
#include "tests/sim/clients/resp_words.h"
#include "tests/sim/rules/oracle_state.h"

static void add(struct buffer *buffer, const void *bytes, size_t size)
{
    if (!buffer_reserve(buffer, size))
        abort();
    buffer_add(buffer, bytes, size);
}

static void hear(void *context, const struct kv_reply *answer)
{
    struct buffer *text = context;
    struct resp_printed printed;

    resp_print(answer, RESP_2, &printed);
    add(text, printed.head, printed.head_size);
    if (printed.has_bytes) {
        add(text, answer->bytes, answer->size);
        add(text, "\r\n", 2);
    }
}

/* Asks for the entries after an id, as XREAD does. */
static void ask(const struct oracle *oracle, const char *stream, const struct kv_argument *after,
                int64_t count, const struct kv_listener *listener)
{
    struct kv_op call = { .opcode = KV_OP_XREAD,
                          .options = after->size == 0 ? XREAD_OR_IDS : 0,
                          .numbers = { count },
                          .database = ELEMENTS_DATABASE };

    if (oracle->reference == NULL)
        return;
    kv_op_add(&call, (const uint8_t *)stream, (uint32_t)strlen(stream));
    kv_op_add(&call, after->bytes, after->size);
    kv_ask(oracle->reference, &call, 0, listener);
}

/* The id of the last entry in an answer: `at` is the first of `count`, each an array of its id and
 * its fields. */
static void pass(struct kv_change_id *after, const char *at, const char *end, int64_t count)
{
    while (count-- > 0) {
        const char *id = strchr(strchr(at, '\n') + 1, '\n') + 1;
        (void)sscanf(id, "%" SCNu64 "-%" SCNu64, &after->entry, &after->place);
        at += resp_whole((const uint8_t *)at, (size_t)(end - at));
    }
}

void oracle_stream_told(const struct oracle *oracle, const char *stream, struct kv_change_id *after,
                        const char *answer, size_t size)
{
    char head[64];
    const size_t head_size =
        (size_t)snprintf(head, sizeof head, "*1\r\n*2\r\n$%zu\r\n%s\r\n*", strlen(stream), stream);
    const int64_t count = size > head_size ? strtoll(answer + head_size, NULL, 10) : 0;
    struct buffer expected = { 0 };
    const struct kv_listener listener = { hear, &expected };
    uint8_t id[16];

    bytes_store(id, 8, after->entry);
    bytes_store(id + 8, 8, after->place);
    if (count > 0)
        ask(oracle, stream, &(struct kv_argument){ id, sizeof id }, count, &listener);
    if (expected.size != size || memcmp(buffer_front(&expected), answer, size) != 0)
        trace_fail(oracle->options.trace, "S32",
                   "after %" PRIu64 "-%" PRIu64 " of %s a client is told '%.*s', not '%.*s'",
                   after->entry, after->place, stream, (int)(size < 400 ? size : 400), answer,
                   (int)(expected.size < 400 ? expected.size : 400),
                   (const char *)buffer_front(&expected));
    buffer_release(&expected);
    pass(after, strchr(answer + head_size, '\n') + 1, answer + size, count);
}

static void keep_id(void *context, const struct kv_reply *answer)
{
    struct kv_change_id *id = context;

    if (answer->type == KV_REPLY_BYTES)
        *id =
            (struct kv_change_id){ bytes_load(answer->bytes, 8), bytes_load(answer->bytes + 8, 8) };
}

struct kv_change_id oracle_stream_last(const struct oracle *oracle, const char *stream)
{
    struct kv_change_id last = { 0, 0 };

    ask(oracle, stream, &(struct kv_argument){ (const uint8_t *)"", 0 }, 0,
        &(struct kv_listener){ keep_id, &last });
    return last;
}
