/* Which versions, ciphers and groups are spoken. The system decides, by its openssl.cnf and its
 * providers (crypto policies, FIPS mode). We only take away:
 *
 *     versions   none before 1.2; between nodes, none before 1.3
 *     ciphers    of 1.2, those without forward secrecy or AEAD; between nodes, see limit_suites()
 *     groups     finite fields, of which one handshake can keep a node for a tenth of a second
 *
 * Some distributions prefer P-384, which takes ten times as long as a fast group. So slow groups are
 * only for those who know no other. */
#include <errno.h>
#include <openssl/err.h>
#include <stdio.h>
#include <string.h>

#include "server/tls/openssl.h"

/* A name that does not fit is left out, which allows nothing more. */
static void add_name(char list[ENGINE_LIST_MAX], const char *name)
{
    const size_t used = strlen(list);

    if (name != NULL && used + strlen(name) + 2 <= ENGINE_LIST_MAX)
        (void)snprintf(list + used, ENGINE_LIST_MAX - used, "%s%s", used == 0 ? "" : ":", name);
}

static bool raise_version(SSL_CTX *ssl, int version)
{
    return SSL_CTX_get_min_proto_version(ssl) >= version ||
           SSL_CTX_set_min_proto_version(ssl, version) == 1;
}

/* -- Ciphers ----------------------------------------------------------------------------------- */

static bool is_good_for_1_2(const SSL_CIPHER *cipher)
{
    const int kind = SSL_CIPHER_get_cipher_nid(cipher);

    return SSL_CIPHER_get_kx_nid(cipher) == NID_kx_ecdhe &&
           (kind == NID_aes_128_gcm || kind == NID_aes_256_gcm || kind == NID_chacha20_poly1305);
}

static bool limit_ciphers(SSL_CTX *ssl)
{
    const STACK_OF(SSL_CIPHER) *allowed = SSL_CTX_get_ciphers(ssl);
    char list[ENGINE_LIST_MAX] = "";

    for (int i = 0; i < sk_SSL_CIPHER_num(allowed); i++)
        if (is_good_for_1_2(sk_SSL_CIPHER_value(allowed, i)))
            add_name(list, SSL_CIPHER_get_name(sk_SSL_CIPHER_value(allowed, i)));
    if (list[0] == '\0')
        return raise_version(ssl, TLS1_3_VERSION);
    return raise_version(ssl, TLS1_2_VERSION) && SSL_CTX_set_cipher_list(ssl, list) == 1;
}

static void add_if_allowed(const SSL_CTX *ssl, const char *suite, char list[ENGINE_LIST_MAX])
{
    const STACK_OF(SSL_CIPHER) *allowed = SSL_CTX_get_ciphers(ssl);

    for (int i = 0; i < sk_SSL_CIPHER_num(allowed); i++)
        if (strcmp(SSL_CIPHER_get_name(sk_SSL_CIPHER_value(allowed, i)), suite) == 0)
            add_name(list, suite);
}

/* A pre-shared key belongs to one hash, so all suites between nodes must have the same. That is
 * SHA-256, unless the system allows AES-256 alone. */
static bool limit_suites(SSL_CTX *ssl)
{
    char list[ENGINE_LIST_MAX] = "";

    add_if_allowed(ssl, "TLS_AES_128_GCM_SHA256", list);
    add_if_allowed(ssl, "TLS_CHACHA20_POLY1305_SHA256", list);
    if (list[0] == '\0')
        add_if_allowed(ssl, "TLS_AES_256_GCM_SHA384", list);
    return list[0] != '\0' && raise_version(ssl, TLS1_3_VERSION) &&
           SSL_CTX_set_ciphersuites(ssl, list) == 1;
}

/* -- Groups ------------------------------------------------------------------------------------ */

/* By their numbers in IANA's registry: P-256 and X25519, and each of them with ML-KEM-768. */
static bool is_fast(int group)
{
    return group == 0x17 || group == 0x1d || group == 0x11eb || group == 0x11ec;
}

static bool is_finite_field(int group)
{
    return group >> 8 == 1; /* RFC 7919, 2 */
}

/* Number `i` in a list of a client's hello: its groups, or its versions. -1: there are no more. */
static int offered(SSL *ssl, unsigned extension, size_t i)
{
    const size_t at = (extension == TLSEXT_TYPE_supported_versions ? 1 : 2) + 2 * i;
    const uint8_t *list;
    size_t size;

    if (SSL_client_hello_get0_ext(ssl, extension, &list, &size) != 1 || at + 2 > size)
        return -1;
    return list[at] << 8 | list[at + 1];
}

static bool offers(SSL *ssl, unsigned extension, int number)
{
    int found;

    for (size_t i = 0; (found = offered(ssl, extension, i)) >= 0; i++)
        if (found == number)
            return true;
    return false;
}

static int on_own_hello(SSL *ssl, int *alert, void *context)
{
    struct engine_groups *groups = context;
    int group;

    for (size_t i = 0; (group = offered(ssl, TLSEXT_TYPE_supported_groups, i)) >= 0; i++) {
        const char *name = SSL_group_to_name(ssl, TLSEXT_nid_unknown | group);
        if (is_fast(group) && groups->fast_count < ENGINE_FAST_MAX)
            groups->fast_numbers[groups->fast_count++] = group;
        if (!is_finite_field(group))
            add_name(is_fast(group) ? groups->fast : groups->slow, name);
    }
    *alert = SSL_AD_INTERNAL_ERROR;
    return SSL_CLIENT_HELLO_ERROR; /* we have seen enough */
}

/* OpenSSL has no function that returns the groups which the system allows. But a client names them in
 * its hello, so we say hello to ourselves. None are found if the system allows no such connection. */
static void find_groups(SSL_CTX *ssl, struct engine_groups *groups)
{
    SSL *client = SSL_new(ssl), *server = SSL_new(ssl);
    BIO *one, *other;

    *groups = (struct engine_groups){ 0 };
    SSL_CTX_set_client_hello_cb(ssl, on_own_hello, groups);
    if (client != NULL && server != NULL && BIO_new_bio_pair(&one, 0, &other, 0) == 1) {
        SSL_set_bio(client, one, one);
        SSL_set_bio(server, other, other);
        (void)SSL_connect(client); /* neither gets far */
        (void)SSL_accept(server);
    }
    SSL_free(client);
    SSL_free(server);
    ERR_clear_error();
}

static bool limit_groups(SSL_CTX *ssl, struct engine_groups *groups)
{
    char list[ENGINE_LIST_MAX];

    find_groups(ssl, groups);
    memcpy(list, groups->fast, sizeof list);
    if (groups->slow[0] != '\0')
        add_name(list, groups->slow);
    return list[0] != '\0' && SSL_CTX_set1_groups_list(ssl, list) == 1;
}

/* -- One handshake ----------------------------------------------------------------------------- */

static bool will_speak_1_3(SSL *ssl)
{
    const long newest = SSL_get_max_proto_version(ssl); /* 0: no limit */

    return (newest == 0 || newest >= TLS1_3_VERSION) &&
           (SSL_get_options(ssl) & SSL_OP_NO_TLSv1_3) == 0 &&
           offers(ssl, TLSEXT_TYPE_supported_versions, TLS1_3_VERSION);
}

/* With TLS 1.3, OpenSSL takes any group for which the client has sent a key, so the slow ones must go.
 * With 1.2 they must stay, since they also limit the curves of certificates: there our order decides.
 *
 * With TLS 1.2, a session goes on without new keys: whoever learns that of our tickets, which stays the
 * same for months, could read what was recorded before. So there are none. */
static int on_hello(SSL *ssl, int *alert, void *context)
{
    const struct engine_groups *groups = context;
    bool knows_fast = false;

    *alert = SSL_AD_INTERNAL_ERROR; /* if we refused */
    for (int i = 0; i < groups->fast_count; i++)
        knows_fast |= offers(ssl, TLSEXT_TYPE_supported_groups, groups->fast_numbers[i]);
    if (!will_speak_1_3(ssl))
        (void)SSL_set_options(ssl, SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
    else if (knows_fast)
        (void)SSL_set1_groups_list(ssl, groups->fast);
    return SSL_CLIENT_HELLO_SUCCESS;
}

SSL_CTX *engine_ssl_new(struct engine_context *context, struct error *error)
{
    const bool is_for_nodes = context->keys != NULL;
    SSL_CTX *ssl = SSL_CTX_new(TLS_method());
    struct engine_groups groups;

    if (ssl == NULL) {
        engine_blame(error, -ENOTSUP, "cannot use TLS");
        return NULL;
    }
    if (!(is_for_nodes ? limit_suites(ssl) : limit_ciphers(ssl)) || !limit_groups(ssl, &groups)) {
        error_set(error, -ENOTSUP,
                  "this system's OpenSSL (openssl.cnf) allows no TLS %s with elliptic curves and "
                  "AES-GCM or ChaCha20",
                  is_for_nodes ? "1.3" : "1.2 or 1.3");
        ERR_clear_error();
        SSL_CTX_free(ssl);
        return NULL;
    }
    context->groups = groups;
    SSL_CTX_set_client_hello_cb(ssl, on_hello, &context->groups);
    (void)SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF); /* tickets need no memory */
    return ssl;
}
