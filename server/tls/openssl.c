/* Connections by OpenSSL 3. What they prove is in openssl_keys.c and openssl_certificates.c. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>

#include "server/tls/openssl.h"

/* AES-GCM is safe for some 2^24 records with one key (RFC 8446, 5.5), and links live for months. */
#define RECORDS_PER_KEY (1u << 17)

int engine_blame(struct error *error, int code, const char *what)
{
    const char *why = ERR_reason_error_string(ERR_peek_last_error());

    ERR_clear_error();
    return error_set(error, code, "%s: %s", what, why == NULL ? "OpenSSL gives no reason" : why);
}

/* -- Memory in the place of a socket ----------------------------------------------------------- */

static int on_read(BIO *bio, char *bytes, int size_max)
{
    struct engine *engine = BIO_get_data(bio);
    size_t size = engine->in->size;

    BIO_clear_retry_flags(bio);
    if (size == 0) {
        BIO_set_retry_read(bio);
        return -1;
    }
    if (size > (size_t)size_max)
        size = (size_t)size_max;
    memcpy(bytes, buffer_front(engine->in), size);
    buffer_take(engine->in, size);
    return (int)size;
}

static int on_write(BIO *bio, const char *bytes, int size)
{
    struct engine *engine = BIO_get_data(bio);

    BIO_clear_retry_flags(bio);
    if (!buffer_reserve(engine->out, (size_t)size))
        return -1;
    buffer_add(engine->out, bytes, (size_t)size);
    return size;
}

static long on_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *make_method(void)
{
    BIO_METHOD *method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "memory of a link");

    if (method != NULL && BIO_meth_set_read(method, on_read) == 1 &&
        BIO_meth_set_write(method, on_write) == 1 && BIO_meth_set_ctrl(method, on_control) == 1)
        return method;
    BIO_meth_free(method);
    return NULL;
}

/* In older releases, SSL_free_buffers() also frees a record that was read in part (CVE-2024-4741), and
 * the next read returns the bytes of another connection. It is the library at run time that counts. */
static bool can_free_buffers(void)
{
    static const unsigned long first_mended[] = { 0x300000e0, 0x30100060, 0x30200020, 0x30300010 };
    const unsigned long version = OpenSSL_version_num(); /* 0xMNN00PP0: major, minor, patch */

    for (size_t i = 0; i < sizeof first_mended / sizeof first_mended[0]; i++)
        if (version >> 20 == first_mended[i] >> 20)
            return version >= first_mended[i];
    return true;
}

struct engine_context *engine_context_new(struct error *error)
{
    struct engine_context *context = calloc(1, sizeof *context);

    if (context != NULL) {
        context->method = make_method();
        context->can_free_buffers = can_free_buffers();
    }
    if (context != NULL && context->method != NULL)
        return context;
    error_set_errno(error, -ENOMEM, "cannot use TLS");
    free(context);
    return NULL;
}

void engine_context_free(struct engine_context *context)
{
    if (context == NULL)
        return;
    SSL_CTX_free(context->ssl);
    BIO_meth_free(context->method);
    free(context);
}

/* -- One connection ---------------------------------------------------------------------------- */

/* Either there is a key in common, or there are certificates: who answers must not get by with a
 * certificate where a key is asked for. Whom a node accepts as a client, its context says. */
static void choose_side(struct engine *engine, enum tls_side side)
{
    X509_VERIFY_PARAM_set_time(SSL_get0_param(engine->ssl), (time_t)(engine->unix_ms / 1000));
    if (side == TLS_DIALLED) {
        SSL_set_accept_state(engine->ssl);
        return;
    }
    SSL_set_verify(engine->ssl, SSL_VERIFY_PEER, SSL_get_verify_callback(engine->ssl));
    SSL_set_connect_state(engine->ssl);
}

/* Returns false if there is no memory. */
static bool begin(struct engine *engine, enum tls_side side)
{
    BIO *bio = BIO_new(engine->context->method);

    if (bio != NULL)
        engine->ssl = SSL_new(engine->context->ssl);
    if (engine->ssl == NULL) {
        BIO_free(bio);
        return false;
    }
    BIO_set_data(bio, engine);
    BIO_set_init(bio, 1);
    SSL_set_bio(engine->ssl, bio, bio); /* takes it over */
    SSL_set_app_data(engine->ssl, engine);
    if (!engine->context->can_free_buffers)
        (void)SSL_set_mode(engine->ssl, SSL_MODE_RELEASE_BUFFERS);
    choose_side(engine, side);
    return true;
}

/* To begin takes 50 us, and thousands of clients may say hello at once. So the side that was dialled does it
 * with its first read, for which a node has a budget. */
struct engine *engine_new(struct engine_context *context, enum tls_side side, uint64_t unix_ms,
                          struct buffer *in, struct buffer *out)
{
    struct engine *engine = malloc(sizeof *engine);

    if (engine == NULL)
        return NULL;
    *engine = (struct engine){ .context = context,
                               .in = in,
                               .out = out,
                               .has_key = context->keys != NULL,
                               .unix_ms = unix_ms };
    if (side == TLS_DIALS && !begin(engine, side)) {
        free(engine);
        return NULL;
    }
    return engine;
}

/* OpenSSL takes an old error for the reason of the next failure. Clearing none takes it long. */
static void forget_errors(void)
{
    if (ERR_peek_error() != 0)
        ERR_clear_error();
}

static void cool(struct engine *engine)
{
    if (engine == NULL || engine->warm_place == 0)
        return;
    engine->context->warm[engine->warm_place - 1] = NULL;
    engine->warm_place = 0;
    (void)SSL_free_buffers(engine->ssl); /* those that hold a part of a record stay */
}

static void warm(struct engine *engine)
{
    struct engine_context *context = engine->context;
    const uint32_t place = context->warm_next;

    if (engine->warm_place != 0 || !context->can_free_buffers)
        return;
    cool(context->warm[place]);
    context->warm[place] = engine;
    context->warm_next = (place + 1) % ENGINE_WARM_MAX;
    engine->warm_place = place + 1;
}

void engine_free(struct engine *engine)
{
    if (engine == NULL)
        return;
    cool(engine);
    SSL_free(engine->ssl);
    free(engine->reason);
    free(engine);
}

/* OpenSSL calls a session resumed if it began with a pre-shared key. */
bool engine_is_open(const struct engine *engine)
{
    return engine->ssl != NULL && SSL_is_init_finished(engine->ssl) &&
           (!engine->has_key || SSL_session_reused(engine->ssl));
}

/* -- What goes wrong --------------------------------------------------------------------------- */

/* What people can do something about. A handshake without a common key ends with an alert of the side
 * that was dialled, for want of a certificate. */
static const struct {
    int code;
    enum { FOR_KEYS = 1, FOR_CERTIFICATES = 2 } where; /* it is about who the other side is */
    const char *reason;
} faults[] = {
    { SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM, FOR_KEYS, "it has another key" },
    { SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE, FOR_KEYS, "it refuses the handshake" },
    { SSL_R_CERTIFICATE_VERIFY_FAILED, FOR_KEYS | FOR_CERTIFICATES, NULL },
    { SSL_R_TLSV1_ALERT_UNKNOWN_CA, FOR_CERTIFICATES,
      "it does not trust who has signed our certificate" },
    { SSL_R_SSLV3_ALERT_BAD_CERTIFICATE, FOR_CERTIFICATES, "it does not accept our certificate" },
    { SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN, FOR_CERTIFICATES,
      "it does not accept our certificate" },
    { SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED, FOR_CERTIFICATES, "our certificate has expired" },
    { SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED, FOR_CERTIFICATES, "our certificate is revoked" },
    { SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED, FOR_CERTIFICATES, "it asks for a certificate" },
    { SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE, FOR_CERTIFICATES, "it has shown no certificate" },
    { SSL_R_TLSV1_ALERT_INTERNAL_ERROR, 0, "it takes no more connections now" },
    { SSL_R_WRONG_VERSION_NUMBER, 0, "it does not speak TLS" },
    { SSL_R_HTTP_REQUEST, 0, "it does not speak TLS" },
    { SSL_R_UNSUPPORTED_PROTOCOL, 0, "it speaks no TLS from version 1.2 on" },
    { SSL_R_TLSV1_ALERT_PROTOCOL_VERSION, 0, "it speaks another version of TLS" },
    { SSL_R_NO_SHARED_CIPHER, 0, "it has no cipher in common" },
    { SSL_R_NO_SUITABLE_KEY_SHARE, 0, "it has no group for key exchange in common" },
};

bool engine_is_untrusted(long result)
{
    return result == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
           result == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
           result == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT ||
           result == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
           result == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE ||
           result == X509_V_ERR_AKID_SKID_MISMATCH; /* OpenSSL 3.0.0, for a root's namesake */
}

static const char *judge_certificate(const struct engine *engine)
{
    const long result = SSL_get_verify_result(engine->ssl);

    if (result == X509_V_ERR_CERT_HAS_EXPIRED)
        return "its certificate has expired";
    if (result == X509_V_ERR_CERT_REVOKED)
        return "its certificate is revoked";
    if (engine_is_untrusted(result))
        return "its certificate is signed by nobody who is trusted here";
    return X509_verify_cert_error_string(result);
}

static int explain(struct engine *engine)
{
    const int code = ERR_GET_REASON(ERR_peek_error());
    const int where = engine->has_key ? FOR_KEYS : FOR_CERTIFICATES;
    const bool may_be_stranger = !engine->has_key || !SSL_is_init_finished(engine->ssl);
    int result = -EPROTO;

    if (engine->static_reason == NULL)
        engine->static_reason = ERR_reason_error_string(ERR_peek_error());
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        if (faults[i].code != code)
            continue;
        if (((int)faults[i].where & where) != 0 && may_be_stranger)
            result = -EKEYREJECTED;
        engine->static_reason =
            faults[i].reason == NULL ? judge_certificate(engine) : faults[i].reason;
    }
    ERR_clear_error();
    if (engine->has_key && (code == SSL_R_NO_SHARED_CIPHER || code == SSL_R_NO_SUITABLE_KEY_SHARE))
        return -EPROTONOSUPPORT;
    return result;
}

const char *engine_reason(const struct engine *engine)
{
    return engine->reason != NULL ? engine->reason : engine->static_reason;
}

/* -- Records ----------------------------------------------------------------------------------- */

ptrdiff_t engine_read(struct engine *engine, void *bytes, size_t size)
{
    size_t count;

    if (engine->ssl == NULL && !begin(engine, TLS_DIALLED))
        return -ENOMEM;
    warm(engine);
    forget_errors();
    if (SSL_read_ex(engine->ssl, bytes, size, &count) == 1)
        return engine_is_open(engine) ? (ptrdiff_t)count : -EKEYREJECTED;
    switch (SSL_get_error(engine->ssl, 0)) {
    case SSL_ERROR_WANT_READ:
        return -EAGAIN;
    case SSL_ERROR_ZERO_RETURN:
        return 0;
    default:
        return explain(engine);
    }
}

bool engine_is_at_end(struct engine *engine)
{
    size_t count;
    char byte;

    if (engine->ssl == NULL)
        return false;
    ERR_clear_error();
    const int result = SSL_peek_ex(engine->ssl, &byte, 1, &count);
    const bool is_at_end =
        result != 1 && SSL_get_error(engine->ssl, result) == SSL_ERROR_ZERO_RETURN;
    ERR_clear_error();
    return is_at_end;
}

bool engine_has_rest(const struct engine *engine)
{
    return engine->ssl != NULL && SSL_has_pending(engine->ssl) == 1;
}

int engine_write(struct engine *engine, const void *bytes, size_t size)
{
    size_t count;

    warm(engine);
    forget_errors();
    if (++engine->records % RECORDS_PER_KEY == 0)
        (void)SSL_key_update(engine->ssl, SSL_KEY_UPDATE_NOT_REQUESTED); /* goes out before them */
    return SSL_write_ex(engine->ssl, bytes, size, &count) == 1 ? 0 : explain(engine);
}

/* A second call would read, and fail if there is anything but the other side's end. */
void engine_end(struct engine *engine)
{
    if (engine->ssl != NULL && SSL_is_init_finished(engine->ssl) &&
        (SSL_get_shutdown(engine->ssl) & SSL_SENT_SHUTDOWN) == 0)
        (void)SSL_shutdown(engine->ssl);
    ERR_clear_error();
}
