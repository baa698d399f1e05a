/* TLS 1.3 with a key that both sides have.
 *
 * A line of ClusterKeyFile becomes a pre-shared key, and a name for it that tells nothing of it, by
 * SHA-256. The dialling node offers its first key by name, and the other one looks among all that it
 * has. Neither has a certificate, and neither takes one: without a common key, no handshake ends.
 *
 * There are no tickets: a connection would go on with a key that was removed. */
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <string.h>

#include "server/tls/openssl.h"

#define NAME_SIZE 16 /* of it, this much is shown */

/* What a line of the file is used for: two uses must not have the same bytes. */
static bool derive(const char *use, const char *line, size_t size, uint8_t digest[ENGINE_NAME_SIZE])
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool is_done = context != NULL && EVP_DigestInit_ex(context, EVP_sha256(), NULL) == 1 &&
                   EVP_DigestUpdate(context, use, strlen(use) + 1) == 1 &&
                   EVP_DigestUpdate(context, line, size) == 1 &&
                   EVP_DigestFinal_ex(context, digest, NULL) == 1;

    EVP_MD_CTX_free(context);
    return is_done;
}

static bool name_key(const char *line, size_t size, uint8_t name[ENGINE_NAME_SIZE])
{
    return derive("raftkv: name of a cluster key", line, size, name);
}

/* Tells OpenSSL the key in its form for that, a session. NULL: out of memory. */
static SSL_SESSION *make_session(SSL *ssl, const char *line, size_t size)
{
    const SSL_CIPHER *suite = sk_SSL_CIPHER_value(SSL_get_ciphers(ssl), 0); /* for its hash */
    uint8_t key[ENGINE_NAME_SIZE];
    SSL_SESSION *session = SSL_SESSION_new();

    bool is_done = session != NULL && derive("raftkv: cluster key", line, size, key) &&
                   SSL_SESSION_set1_master_key(session, key, sizeof key) == 1 &&
                   SSL_SESSION_set_cipher(session, suite) == 1 &&
                   SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1;
    OPENSSL_cleanse(key, sizeof key);
    if (is_done)
        return session;
    SSL_SESSION_free(session);
    return NULL;
}

static const struct secrets *keys_of(SSL *ssl)
{
    const struct engine_context *cluster = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));

    return cluster->keys;
}

/* OpenSSL asks what the dialling side offers. */
static int on_offer(SSL *ssl, const EVP_MD *digest, const unsigned char **name, size_t *name_size,
                    SSL_SESSION **session)
{
    struct engine *engine = SSL_get_app_data(ssl);
    const char *line;
    size_t at = 0, size;

    (void)digest; /* all suites have the same hash */
    if (!secrets_next(keys_of(ssl), &at, &line, &size) || !name_key(line, size, engine->name))
        return 0;
    *name = engine->name;
    *name_size = NAME_SIZE;
    *session = make_session(ssl, line, size);
    return *session != NULL;
}

/* OpenSSL asks the other side for the key of this name. Without a session, it looks for a
 * certificate, has none, and ends the handshake. */
static int on_find(SSL *ssl, const unsigned char *name, size_t name_size, SSL_SESSION **session)
{
    uint8_t own[ENGINE_NAME_SIZE];
    const char *line;
    size_t at = 0, size;

    *session = NULL;
    while (secrets_next(keys_of(ssl), &at, &line, &size)) {
        if (!name_key(line, size, own))
            return 0;
        if (name_size != NAME_SIZE || memcmp(name, own, NAME_SIZE) != 0)
            continue;
        *session = make_session(ssl, line, size);
        return *session != NULL;
    }
    return 1;
}

struct engine_context *engine_cluster_new(const struct secrets *keys, struct error *error)
{
    struct engine_context *context = engine_context_new(error);

    if (context == NULL)
        return NULL;
    context->keys = keys;
    context->ssl = engine_ssl_new(context, error);
    if (context->ssl == NULL) {
        engine_context_free(context);
        return NULL;
    }
    SSL_CTX_set_app_data(context->ssl, context);
    SSL_CTX_set_psk_use_session_callback(context->ssl, on_offer);
    SSL_CTX_set_psk_find_session_callback(context->ssl, on_find);
    (void)SSL_CTX_set_num_tickets(context->ssl, 0); /* cannot fail */
    return context;
}
