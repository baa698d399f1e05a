#include "server/tls/tls.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/tls/context.h"

/* Small reads of the caller bring as much, so that a handshake takes few calls. */
#define RECV_BYTES_MIN 4096u

struct tls_context *tls_context_new(struct os *os, struct error *error)
{
    struct tls_context *context = calloc(1, sizeof *context);

    if (context == NULL)
        error_set_errno(error, -ENOMEM, "cannot use TLS");
    else
        context->os = os;
    return context;
}

void tls_context_free(struct tls_context *context)
{
    if (context == NULL)
        return;
    engine_context_free(context->engines);
    buffer_release(&context->spare_in);
    buffer_release(&context->spare_out);
    free(context);
}

/* -- One connection ---------------------------------------------------------------------------- */

struct tls {
    struct tls_context *context;
    int fd;
    bool is_at_end;
    struct engine *engine;
    struct buffer in, out; /* encrypted: not read yet, and not sent yet */
};

struct tls *tls_new(struct tls_context *context, int fd, enum tls_side side, struct buffer *unsent,
                    const uint8_t *received, size_t size)
{
    struct tls *tls = calloc(1, sizeof *tls);

    if (tls == NULL)
        return NULL;
    tls->context = context;
    tls->fd = fd;
    if (buffer_reserve(&tls->in, size))
        tls->engine =
            engine_new(context->engines, side, os_wall_ms(context->os), &tls->in, &tls->out);
    if (tls->engine == NULL) {
        tls_free(tls);
        return NULL;
    }
    buffer_add(&tls->in, received, size);
    tls->out = *unsent;
    *unsent = (struct buffer){ 0 };
    return tls;
}

void tls_free(struct tls *tls)
{
    if (tls == NULL)
        return;
    engine_free(tls->engine);
    buffer_release(&tls->in);
    buffer_release(&tls->out);
    free(tls);
}

bool tls_is_open(const struct tls *tls)
{
    return engine_is_open(tls->engine);
}

bool tls_is_at_end(const struct tls *tls)
{
    return tls->is_at_end;
}

size_t tls_unsent(const struct tls *tls)
{
    return tls->out.size;
}

bool tls_has_unsent(const struct tls *tls)
{
    return tls->out.size > 0;
}

bool tls_is_blocked(const struct tls *tls)
{
    return tls_has_unsent(tls) || !engine_is_open(tls->engine);
}

size_t tls_memory(const struct tls *tls)
{
    return ENGINE_BYTES + tls->in.capacity + tls->out.capacity;
}

int tls_expect(struct tls *tls, const char *host)
{
    return engine_expect(tls->engine, host);
}

bool tls_user(const struct tls *tls, char user[TLS_USER_MAX])
{
    return engine_user(tls->engine, os_wall_ms(tls->context->os), user);
}

bool tls_shows_other(const struct tls *tls)
{
    return engine_shows_other(tls->engine);
}

const char *tls_reason(const struct tls *tls)
{
    return engine_reason(tls->engine);
}

/* -- Sending and receiving --------------------------------------------------------------------- */

/* Between most calls, both buffers are empty. */
static void borrow(struct tls *tls)
{
    struct tls_context *context = tls->context;

    if (tls->in.memory == NULL) {
        tls->in = context->spare_in;
        context->spare_in = (struct buffer){ 0 };
    }
    if (tls->out.memory == NULL) {
        tls->out = context->spare_out;
        context->spare_out = (struct buffer){ 0 };
    }
}

static void give_back(struct buffer *buffer, struct buffer *spare)
{
    if (buffer->size > 0)
        return;
    buffer_let_go(buffer);
    if (buffer->memory == NULL)
        return;
    buffer_release(spare);
    *spare = *buffer;
    *buffer = (struct buffer){ 0 };
}

static void give_all_back(struct tls *tls)
{
    give_back(&tls->in, &tls->context->spare_in);
    give_back(&tls->out, &tls->context->spare_out);
}

/* -EAGAIN: the socket is full, and an event will come. */
static int send_unsent(struct tls *tls)
{
    struct iovec part = { .iov_base = (void *)(uintptr_t)buffer_front(&tls->out),
                          .iov_len = tls->out.size };

    if (part.iov_len == 0)
        return 0;
    ptrdiff_t count = os_sendv(tls->context->os, tls->fd, &part, 1);
    if (count < 0)
        return (int)count;
    buffer_take(&tls->out, (size_t)count);
    return tls->out.size > 0 ? -EAGAIN : 0;
}

/* Like os_recv(), into `in`. Sets `is_empty` if the socket has no more. */
static ptrdiff_t receive(struct tls *tls, size_t size, bool *is_empty)
{
    if (size < RECV_BYTES_MIN)
        size = RECV_BYTES_MIN;
    if (!buffer_reserve(&tls->in, size))
        return -ENOMEM;
    ptrdiff_t count = os_recv(tls->context->os, tls->fd, buffer_end(&tls->in), size);
    if (count > 0)
        buffer_added(&tls->in, (size_t)count);
    *is_empty = count < (ptrdiff_t)size;
    return count;
}

/* Asking the library is a sixth of what a small request costs. */
static bool has_nothing(const struct tls *tls)
{
    return tls->in.size == 0 && !tls->is_at_end && engine_is_open(tls->engine) &&
           !engine_has_rest(tls->engine);
}

/* A socket that was emptied is read again only if there is nothing to return: the end of the
 * connection may have come with the last bytes, and only the socket can say so. */
ptrdiff_t tls_recv(struct tls *tls, void *bytes, size_t size)
{
    bool is_empty = false;
    size_t done = 0;
    ptrdiff_t count = 0;

    assert(size > 0);
    borrow(tls);
    while (done < size) {
        count = has_nothing(tls) ? -EAGAIN
                                 : engine_read(tls->engine, (uint8_t *)bytes + done, size - done);
        tls->is_at_end |= count == 0;
        if (count > 0) {
            done += (size_t)count;
            continue;
        }
        if (count == -EAGAIN && (done == 0 || !is_empty))
            count = receive(tls, size, &is_empty);
        if (count <= 0)
            break;
    }
    (void)send_unsent(tls); /* an answer, or why we refuse. The next call meets an error again. */
    give_all_back(tls);
    return done > 0 && (count >= 0 || count == -EAGAIN) ? (ptrdiff_t)done : count;
}

/* However often it is called, little is received beyond the next record. */
bool tls_look_for_end(struct tls *tls)
{
    bool is_empty;

    borrow(tls);
    if (tls->in.size == 0)
        (void)receive(tls, 1, &is_empty); /* tls_recv() meets an error again */
    tls->is_at_end |= engine_is_at_end(tls->engine);
    give_all_back(tls);
    return tls->is_at_end;
}

/* What is left to encrypt. */
struct rest {
    const struct iovec *parts;
    int part_count;
    size_t used; /* of the first part */
};

static size_t copy_parts(struct rest *rest, uint8_t *bytes, size_t size_max)
{
    size_t size = 0;

    while (rest->part_count > 0 && size < size_max) {
        size_t left = rest->parts->iov_len - rest->used;
        size_t count = left < size_max - size ? left : size_max - size;
        if (count > 0)
            memcpy(bytes + size, (const uint8_t *)rest->parts->iov_base + rest->used, count);
        size += count;
        rest->used += count;
        if (rest->used < rest->parts->iov_len)
            break;
        rest->parts++;
        rest->part_count--;
        rest->used = 0;
    }
    return size;
}

/* The content of the next record. Large parts are encrypted from where they stand; smaller ones are
 * gathered in `small`, since each record costs 22 bytes and about half a microsecond. */
static size_t next_record(struct rest *rest, uint8_t small[ENGINE_RECORD_MAX],
                          const uint8_t **record)
{
    size_t left = rest->part_count > 0 ? rest->parts->iov_len - rest->used : 0;

    if (left <= ENGINE_RECORD_MAX && rest->part_count != 1) {
        *record = small;
        return copy_parts(rest, small, ENGINE_RECORD_MAX);
    }
    size_t size = left < ENGINE_RECORD_MAX ? left : ENGINE_RECORD_MAX;
    *record = (const uint8_t *)rest->parts->iov_base + rest->used;
    rest->used += size;
    return size;
}

ptrdiff_t tls_sendv(struct tls *tls, const struct iovec *parts, int part_count)
{
    struct rest rest = { .parts = parts, .part_count = part_count };
    uint8_t small[ENGINE_RECORD_MAX];
    const uint8_t *record;
    size_t done = 0, size;

    borrow(tls);
    int code = send_unsent(tls);
    if (code == 0 && !engine_is_open(tls->engine))
        code = -EAGAIN;
    while (code == 0 && (size = next_record(&rest, small, &record)) > 0) {
        code = engine_write(tls->engine, record, size);
        done += size;
        if (code == 0 && tls->out.size >= TLS_UNSENT_MAX)
            code = send_unsent(tls);
    }
    if (code == 0)
        code = send_unsent(tls);
    give_all_back(tls);
    return code < 0 && (code != -EAGAIN || done == 0) ? code : (ptrdiff_t)done;
}

void tls_end(struct tls *tls)
{
    borrow(tls);
    engine_end(tls->engine);
    (void)send_unsent(tls); /* a full socket tells the other side less, and loses nothing */
    give_all_back(tls);
}
