/* The TLS library's stand-in: the same header (server/tls/engine.h), and the same habits, but every
 * byte depends on the run's seed alone, and the trace of a run can be read.
 *
 *     record    type, 1 byte; size of the content, 2; checksum, 4; the content
 *     hello     a name for the key that is offered, 4 bytes; the connection's number there, 4
 *     answer    the connection's number here, 4 bytes
 *     end       nothing: the answer has arrived
 *     refusal   nothing: no common key
 *     data      up to ENGINE_RECORD_MAX bytes
 *     goodbye   nothing: nothing more will come
 *
 * As with the library, the side that dials must write before it can read anything, and nothing is
 * decrypted before a whole record is there. The checksum covers the key, the numbers of both sides,
 * the direction and the record's number in it: a record that is changed, repeated, left out, or
 * taken from another connection ends this one. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/tls/engine.h"

#define HEAD_SIZE 7
#define CERTIFIED 2u /* instead of the name of a key: those are odd */

enum record_type { HELLO = 0x16, ANSWER, END, REFUSAL, DATA, GOODBYE };

struct engine_context {
    const struct secrets *keys;
    uint32_t connections; /* made so far */
};

enum state {
    BEGINS,  /* dials, and has not said hello */
    WAITS,   /* for the other side's hello, answer or end */
    IS_OPEN, /* both have the key */
    IS_BROKEN
};

struct engine {
    struct engine_context *context;
    enum tls_side side;
    struct buffer *in, *out;
    enum state state;
    int why;           /* IS_BROKEN: -errno */
    bool has_answered; /* the side that was dialled */
    uint32_t own;      /* the connection's number on this side */
    uint32_t shared;   /* of the key, and of the numbers of both sides; 0 before they are known */
    uint32_t read, written; /* records */
    size_t used;            /* bytes of the record at the front of `in` that have been returned */
};

struct engine_context *engine_cluster_new(const struct secrets *keys, struct error *error)
{
    struct engine_context *context = calloc(1, sizeof *context);

    if (context == NULL)
        error_set_errno(error, -ENOMEM, "cannot use TLS");
    else
        context->keys = keys;
    return context;
}

/* Certificates are not simulated: whoever asks for one gets in. */
struct engine_context *engine_certified_new(enum tls_side side, struct error *error)
{
    (void)side;
    return engine_cluster_new(NULL, error);
}

int engine_certify(struct engine_context *context, const struct engine_papers *papers,
                   struct error *error)
{
    (void)context, (void)papers, (void)error;
    return 0;
}

int engine_describe(const struct engine_paper *paper, const char *host, uint64_t unix_ms,
                    struct tls_certificate *found, struct error *error)
{
    (void)paper, (void)host, (void)unix_ms, (void)error;
    *found = (struct tls_certificate){ .ends_ms = UINT64_MAX, .is_for_host = true };
    return 0;
}

int engine_trusts(const struct engine_papers *papers, struct error *error)
{
    (void)papers, (void)error;
    return 1;
}

void engine_context_free(struct engine_context *context)
{
    free(context);
}

struct engine *engine_new(struct engine_context *context, enum tls_side side, uint64_t unix_ms,
                          struct buffer *in, struct buffer *out)
{
    struct engine *engine = calloc(1, sizeof *engine);

    (void)unix_ms;
    if (engine == NULL)
        return NULL;
    engine->context = context;
    engine->side = side;
    engine->in = in;
    engine->out = out;
    engine->state = side == TLS_DIALS ? BEGINS : WAITS;
    engine->own = ++context->connections;
    return engine;
}

void engine_free(struct engine *engine)
{
    free(engine);
}

bool engine_is_open(const struct engine *engine)
{
    return engine->state == IS_OPEN;
}

/* -- Records ----------------------------------------------------------------------------------- */

static uint32_t sum_record(const struct engine *engine, enum tls_side from, uint32_t number,
                           enum record_type type, const uint8_t *bytes, size_t size)
{
    uint8_t head[13];

    store_u32(head, engine->shared);
    store_u32(head + 4, number);
    store_u32(head + 8, from);
    head[12] = (uint8_t)type;
    return crc32c(crc32c(0, head, sizeof head), bytes, size);
}

static int put_record(struct engine *engine, enum record_type type, const void *bytes, size_t size)
{
    uint32_t sum = sum_record(engine, engine->side, engine->written++, type, bytes, size);
    uint8_t head[HEAD_SIZE] = { (uint8_t)type, (uint8_t)size, (uint8_t)(size >> 8) };

    if (!buffer_reserve(engine->out, sizeof head + size))
        return -ENOMEM;
    store_u32(head + 3, sum);
    buffer_add(engine->out, head, sizeof head);
    buffer_add(engine->out, bytes, size);
    return 0;
}

static int fail(struct engine *engine, int why)
{
    engine->state = IS_BROKEN;
    engine->why = why;
    return why;
}

/* The record at the front of `in`, which stays there. -EAGAIN: it is not complete. */
static int next_record(struct engine *engine, enum record_type *type, const uint8_t **bytes,
                       size_t *size)
{
    enum tls_side from = engine->side == TLS_DIALS ? TLS_DIALLED : TLS_DIALS;
    const uint8_t *head = buffer_front(engine->in);

    if (engine->in->size < HEAD_SIZE)
        return -EAGAIN;
    *type = (enum record_type)head[0];
    *bytes = head + HEAD_SIZE;
    *size = (size_t)head[1] | (size_t)head[2] << 8;
    if (*type < HELLO || *type > GOODBYE || *size > ENGINE_RECORD_MAX)
        return fail(engine, -EPROTO);
    if (engine->in->size < HEAD_SIZE + *size)
        return -EAGAIN;
    if (engine->used == 0 &&
        sum_record(engine, from, engine->read, *type, *bytes, *size) != load_u32(head + 3))
        return fail(engine, -EPROTO);
    return 0;
}

static void take_record(struct engine *engine, size_t size)
{
    buffer_take(engine->in, HEAD_SIZE + size);
    engine->used = 0;
    engine->read++;
}

/* -- The handshake ----------------------------------------------------------------------------- */

/* The first key, or that with this name. 0: there is none. */
static uint32_t find_key(const struct engine *engine, uint32_t name)
{
    const char *line;
    size_t at = 0, size;

    if (engine->context->keys == NULL)
        return CERTIFIED;
    while (secrets_next(engine->context->keys, &at, &line, &size)) {
        uint32_t found = crc32c(0, (const uint8_t *)line, size) | 1;
        if (name == 0 || found == name)
            return found;
    }
    return 0;
}

static void share(struct engine *engine, uint32_t key, uint32_t dials, uint32_t dialled)
{
    uint8_t bytes[12];

    store_u32(bytes, key);
    store_u32(bytes + 4, dials);
    store_u32(bytes + 8, dialled);
    engine->shared = crc32c(0, bytes, sizeof bytes);
}

static int say_hello(struct engine *engine)
{
    uint8_t hello[8];

    store_u32(hello, find_key(engine, 0));
    store_u32(hello + 4, engine->own);
    engine->state = WAITS;
    return put_record(engine, HELLO, hello, sizeof hello);
}

static int on_hello(struct engine *engine, const uint8_t *hello)
{
    uint32_t key = find_key(engine, load_u32(hello)), other = load_u32(hello + 4);
    uint8_t answer[4];

    if (key == 0) {
        (void)put_record(engine, REFUSAL, NULL, 0);
        return fail(engine, -EKEYREJECTED);
    }
    store_u32(answer, engine->own);
    int code = put_record(engine, ANSWER, answer, sizeof answer);
    share(engine, key, other, engine->own);
    engine->has_answered = true;
    return code;
}

static int on_answer(struct engine *engine, const uint8_t *answer)
{
    share(engine, find_key(engine, 0), engine->own, load_u32(answer));
    engine->state = IS_OPEN;
    return put_record(engine, END, NULL, 0);
}

/* One record of the handshake. */
static int go_on(struct engine *engine)
{
    enum record_type type;
    const uint8_t *bytes;
    size_t size;
    int code = next_record(engine, &type, &bytes, &size);

    if (code < 0)
        return code;
    if (type == HELLO && size == 8 && engine->side == TLS_DIALLED && !engine->has_answered)
        code = on_hello(engine, bytes);
    else if (type == ANSWER && size == 4 && engine->side == TLS_DIALS)
        code = on_answer(engine, bytes);
    else if (type == END && engine->has_answered)
        engine->state = IS_OPEN;
    else
        code = fail(engine, type == REFUSAL ? -EKEYREJECTED : -EPROTO);
    take_record(engine, size);
    return code;
}

/* -- Data -------------------------------------------------------------------------------------- */

ptrdiff_t engine_read(struct engine *engine, void *bytes, size_t size)
{
    enum record_type type = DATA;
    const uint8_t *content = NULL;
    size_t content_size = 0;
    int code = engine->state == BEGINS ? say_hello(engine) : 0;

    while (code == 0 && engine->state == WAITS)
        code = go_on(engine);
    if (engine->state == IS_BROKEN)
        return engine->why;
    if (code == 0)
        code = next_record(engine, &type, &content, &content_size);
    if (code < 0)
        return code;
    if (type == GOODBYE)
        return 0; /* again and again */
    if (type != DATA || content_size == 0)
        return fail(engine, -EPROTO);
    if (size > content_size - engine->used)
        size = content_size - engine->used;
    memcpy(bytes, content + engine->used, size);
    engine->used += size;
    if (engine->used == content_size)
        take_record(engine, content_size);
    return (ptrdiff_t)size;
}

bool engine_is_at_end(struct engine *engine)
{
    enum record_type type;
    const uint8_t *bytes;
    size_t size;

    return engine->state == IS_OPEN && next_record(engine, &type, &bytes, &size) == 0 &&
           type == GOODBYE;
}

/* Records stay in `in` until they have been returned. */
bool engine_has_rest(const struct engine *engine)
{
    (void)engine;
    return false;
}

int engine_write(struct engine *engine, const void *bytes, size_t size)
{
    return engine->state == IS_OPEN ? put_record(engine, DATA, bytes, size) : -EPROTO;
}

void engine_end(struct engine *engine)
{
    if (engine->state == IS_OPEN)
        (void)put_record(engine, GOODBYE, NULL, 0);
}

int engine_expect(struct engine *engine, const char *host)
{
    (void)engine, (void)host;
    return 0;
}

bool engine_user(const struct engine *engine, uint64_t unix_ms, char user[TLS_USER_MAX])
{
    (void)engine, (void)unix_ms;
    user[0] = '\0';
    return false;
}

bool engine_shows_other(const struct engine *engine)
{
    (void)engine;
    return false;
}

const char *engine_reason(const struct engine *engine)
{
    (void)engine;
    return NULL;
}
