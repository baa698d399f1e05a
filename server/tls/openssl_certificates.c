/* TLS 1.2 and 1.3 with certificates: for clients that know nothing of raftkv, and for `raftkv`.
 *
 * All ciphers have forward secrecy. A client that comes again may go on with its last session, if it
 * speaks TLS 1.3 and the files of this node have not changed since. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/date.h"
#include "server/tls/openssl.h"

/* A node names its authorities to each client, which then chooses a certificate. The names in a system's
 * bundle would be most of the handshake. */
#define NAMED_AUTHORITIES_MAX 32

/* -- Our own certificate ----------------------------------------------------------------------- */

/* OpenSSL would ask for the pass phrase at the terminal. */
static int give_no_pass_phrase(char *buffer, int size, int is_writing, void *context)
{
    (void)is_writing, (void)context;
    if (size > 0)
        buffer[0] = '\0';
    return -1;
}

static int read_key(const struct engine_papers *papers, EVP_PKEY **key, struct error *error)
{
    const struct engine_paper *paper = &papers->key;

    if (paper->text == NULL)
        return error_set(error, -EINVAL, "%s has no key: set CertificateKeyFile",
                         papers->certificate.name);
    BIO *bio = BIO_new_mem_buf(paper->text, (int)paper->size);
    *key = bio == NULL ? NULL : PEM_read_bio_PrivateKey(bio, NULL, give_no_pass_phrase, NULL);
    const int reason = ERR_GET_REASON(ERR_peek_last_error());
    BIO_free(bio);
    ERR_clear_error();
    if (*key != NULL)
        return 0;
    return error_set(error, -EINVAL,
                     reason == PEM_R_BAD_PASSWORD_READ
                         ? "%s has a pass phrase: save the key without one"
                         : "%s has no private key in PEM",
                     paper->name);
}

static int check_key(const struct engine_papers *papers, STACK_OF(X509) * all, EVP_PKEY *key,
                     struct error *error)
{
    int i = 0;

    while (i < sk_X509_num(all) && X509_check_private_key(sk_X509_value(all, i), key) != 1)
        i++;
    ERR_clear_error();
    if (i == sk_X509_num(all))
        return error_set(error, -EKEYREJECTED, "%s does not belong to %s", papers->key.name,
                         papers->certificate.name);
    if (i > 0)
        return error_set(error, -EKEYREJECTED,
                         "%s has the certificate of the key as number %d: it must come first",
                         papers->certificate.name, i + 1);
    return 0;
}

/* The first certificate is ours. Those that follow lead from there to the authority. */
static bool use_chain(SSL_CTX *ssl, STACK_OF(X509) * all, EVP_PKEY *key)
{
    bool is_used = SSL_CTX_use_certificate(ssl, sk_X509_value(all, 0)) == 1 &&
                   SSL_CTX_use_PrivateKey(ssl, key) == 1;

    for (int i = 1; i < sk_X509_num(all) && is_used; i++)
        is_used = SSL_CTX_add1_chain_cert(ssl, sk_X509_value(all, i)) == 1;
    return is_used;
}

static int use_identity(SSL_CTX *ssl, const struct engine_papers *papers, struct error *error)
{
    struct engine_pem pem;
    EVP_PKEY *key = NULL;
    int code = engine_pem_read(&pem, &papers->certificate, error);

    if (code == 0)
        code = read_key(papers, &key, error);
    if (code == 0)
        code = check_key(papers, pem.certificates, key, error);
    if (code == 0 && !use_chain(ssl, pem.certificates, key))
        code = engine_blame(error, -EINVAL, papers->certificate.name);
    EVP_PKEY_free(key);
    engine_pem_release(&pem);
    return code;
}

/* -- Who is trusted ---------------------------------------------------------------------------- */

static bool trust_pem(SSL_CTX *ssl, const struct engine_pem *pem)
{
    X509_STORE *store = SSL_CTX_get_cert_store(ssl);
    const int count = sk_X509_num(pem->certificates);
    bool is_done = true;

    for (int i = 0; i < count && is_done; i++) {
        X509 *one = sk_X509_value(pem->certificates, i);
        is_done = X509_STORE_add_cert(store, one) == 1 &&
                  (count > NAMED_AUTHORITIES_MAX || SSL_CTX_add_client_CA(ssl, one) == 1);
    }
    for (int i = 0; i < sk_X509_CRL_num(pem->revocations) && is_done; i++)
        is_done = X509_STORE_add_crl(store, sk_X509_CRL_value(pem->revocations, i)) == 1;
    return is_done;
}

static int trust_paper(SSL_CTX *ssl, const struct engine_paper *paper, struct error *error)
{
    struct engine_pem pem;

    if (paper->text == NULL)
        return 0;
    int code = engine_pem_read(&pem, paper, error);
    if (code == 0 && !trust_pem(ssl, &pem))
        code = engine_blame(error, -EINVAL, paper->name);
    engine_pem_release(&pem);
    return code;
}

/* Whoever is trusted may be a root, an intermediate, or a single certificate. */
static int trust(SSL_CTX *ssl, const struct engine_papers *papers, struct error *error)
{
    (void)X509_STORE_set_flags(SSL_CTX_get_cert_store(ssl), X509_V_FLAG_PARTIAL_CHAIN);
    if (papers->trusts_system && SSL_CTX_set_default_verify_paths(ssl) != 1)
        return engine_blame(error, -EINVAL, "the certificates that this system trusts");
    int code = trust_paper(ssl, &papers->authorities, error);
    return code == 0 ? trust_paper(ssl, &papers->more_authorities, error) : code;
}

int engine_trusts(const struct engine_papers *papers, struct error *error)
{
    SSL_CTX *ssl = SSL_CTX_new(TLS_method());
    X509_STORE_CTX *store = X509_STORE_CTX_new();
    struct engine_pem pem;
    int code = engine_pem_read(&pem, &papers->certificate, error);

    if (code == 0 &&
        (ssl == NULL || store == NULL ||
         X509_STORE_CTX_init(store, SSL_CTX_get_cert_store(ssl), sk_X509_value(pem.certificates, 0),
                             pem.certificates) != 1))
        code = engine_blame(error, -ENOMEM, papers->certificate.name);
    if (code == 0)
        code = trust(ssl, papers, error);
    if (code == 0) {
        X509_STORE_CTX_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_NO_CHECK_TIME);
        code = X509_verify_cert(store) == 1;
    }
    X509_STORE_CTX_free(store);
    SSL_CTX_free(ssl);
    engine_pem_release(&pem);
    ERR_clear_error();
    return code;
}

/* Whether any list of its issuer names the certificate. The lists come from the file that says who is
 * trusted, so their signatures and dates do not matter. OpenSSL's own check would refuse all clients of
 * an authority that has no list, or whose list has expired. */
static bool is_revoked(X509_STORE_CTX *store, X509 *certificate)
{
    STACK_OF(X509_CRL) *lists = X509_STORE_CTX_get1_crls(store, X509_get_issuer_name(certificate));
    X509_REVOKED *entry;
    bool is_named = false;

    for (int i = 0; i < sk_X509_CRL_num(lists); i++)
        is_named |= X509_CRL_get0_by_cert(sk_X509_CRL_value(lists, i), &entry, certificate) == 1;
    sk_X509_CRL_pop_free(lists, X509_CRL_free);
    return is_named;
}

/* Notes the date, or the hosts, of a certificate that was refused because of them. */
static void note_reason(struct engine *engine, X509_STORE_CTX *store)
{
    const int code = X509_STORE_CTX_get_error(store);
    const bool is_early = code == X509_V_ERR_CERT_NOT_YET_VALID;
    char names[TLS_NAMES_MAX], date[DATE_SIZE];

    if (engine->reason != NULL || (code != X509_V_ERR_HOSTNAME_MISMATCH &&
                                   code != X509_V_ERR_IP_ADDRESS_MISMATCH && !is_early))
        return;
    engine->reason = malloc(sizeof names + 32);
    if (engine->reason == NULL)
        return;
    if (is_early) {
        const ASN1_TIME *begins = X509_get0_notBefore(X509_STORE_CTX_get_current_cert(store));
        (void)snprintf(engine->reason, sizeof names + 32,
                       "its certificate is not valid before %.*s UTC", DATE_MINUTE,
                       date_text(engine_unix_ms(begins), date));
        return;
    }
    engine_print_hosts(X509_STORE_CTX_get0_cert(store), names, sizeof names);
    (void)snprintf(engine->reason, sizeof names + 32, "its certificate is for %s",
                   names[0] == '\0' ? "no host" : names);
}

/* OpenSSL calls it for each certificate of the other side's chain. */
static int on_verified(int is_good, X509_STORE_CTX *store)
{
    SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());

    if (!is_good) {
        note_reason(SSL_get_app_data(ssl), store);
        return 0;
    }
    if (!is_revoked(store, X509_STORE_CTX_get_current_cert(store)))
        return 1;
    X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED);
    return 0;
}

/* -- Contexts ---------------------------------------------------------------------------------- */

/* A client that comes again shows no certificate. If the one that it has shown has expired since, it
 * must begin anew, and is refused then. */
static SSL_TICKET_RETURN on_ticket(SSL *ssl, SSL_SESSION *session, const unsigned char *name,
                                   size_t name_size, SSL_TICKET_STATUS status, void *context)
{
    const time_t now = X509_VERIFY_PARAM_get_time(SSL_get0_param(ssl));
    const bool is_good = status == SSL_TICKET_SUCCESS || status == SSL_TICKET_SUCCESS_RENEW;
    const X509 *certificate = is_good ? SSL_SESSION_get0_peer(session) : NULL;

    (void)name, (void)name_size, (void)context;
    if (!is_good || (certificate != NULL &&
                     engine_unix_ms(X509_get0_notAfter(certificate)) <= (uint64_t)now * 1000))
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

/* A node asks its clients for certificates only if it trusts somebody. */
static int choose_trusted(SSL_CTX *ssl, enum tls_side side, const struct engine_papers *papers,
                          struct error *error)
{
    const struct engine_paper *authorities = &papers->authorities;
    const int demand = papers->is_certificate_needed ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
    uint8_t digest[SHA256_DIGEST_LENGTH];

    if (side == TLS_DIALLED && authorities->text == NULL)
        return 0;
    SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER | demand, on_verified);
    if (side == TLS_DIALLED) { /* who is trusted no more must not go on with an old session */
        (void)SHA256((const uint8_t *)authorities->text, authorities->size, digest);
        (void)SSL_CTX_set_session_id_context(ssl, digest, sizeof digest);
    }
    return trust(ssl, papers, error);
}

int engine_certify(struct engine_context *context, const struct engine_papers *papers,
                   struct error *error)
{
    SSL_CTX *ssl = engine_ssl_new(context, error);
    int code = 0;

    if (ssl == NULL)
        return -ENOTSUP;
    (void)SSL_CTX_set_options(ssl, SSL_OP_NO_RENEGOTIATION); /* these cannot fail */
    (void)SSL_CTX_set_session_ticket_cb(ssl, NULL, on_ticket, NULL);
    (void)SSL_CTX_set_num_tickets(ssl, 1);
    if (papers->certificate.text != NULL)
        code = use_identity(ssl, papers, error);
    if (code == 0)
        code = choose_trusted(ssl, context->side, papers, error);
    if (code < 0) {
        SSL_CTX_free(ssl);
        return code;
    }
    SSL_CTX_free(context->ssl); /* connections that there are keep it */
    context->ssl = ssl;
    return 0;
}

struct engine_context *engine_certified_new(enum tls_side side, struct error *error)
{
    struct engine_context *context = engine_context_new(error);

    if (context != NULL)
        context->side = side;
    return context;
}

/* -- The other side ---------------------------------------------------------------------------- */

int engine_expect(struct engine *engine, const char *host)
{
    X509_VERIFY_PARAM *wanted = SSL_get0_param(engine->ssl);

    if (X509_VERIFY_PARAM_set1_ip_asc(wanted, host) == 1)
        return 0;
    ERR_clear_error();
    return SSL_set1_host(engine->ssl, host) == 1 && SSL_set_tlsext_host_name(engine->ssl, host) == 1
               ? 0
               : -EINVAL;
}

/* Also while the engine is not open: a client can bring that about with half a key update, and would
 * pass for one without a certificate.
 *
 * Subjects without a common name do not tell their owners apart: a URI does. */
bool engine_shows_other(const struct engine *engine)
{
    const X509 *shown = engine->ssl != NULL ? SSL_get0_peer_certificate(engine->ssl) : NULL;

    if (shown == NULL)
        return false;
    const X509 *own = SSL_get_certificate(engine->ssl);
    const X509_NAME *subject = X509_get_subject_name(shown);
    if (own == NULL)
        return true;
    return X509_NAME_get_index_by_NID(subject, NID_commonName, -1) < 0
               ? X509_cmp(shown, own) != 0
               : X509_NAME_cmp(subject, X509_get_subject_name(own)) != 0;
}

/* Names of users are in UTF-8, those in certificates also in UTF-16. */
static bool copy_user(const ASN1_STRING *string, char user[TLS_USER_MAX])
{
    uint8_t *text = NULL;
    const int size = ASN1_STRING_to_UTF8(&text, string);
    const bool is_good = size < TLS_USER_MAX && engine_is_plain(text, size);

    if (is_good)
        (void)snprintf(user, TLS_USER_MAX, "%.*s", size, (const char *)text);
    OPENSSL_free(text);
    ERR_clear_error();
    return is_good;
}

static bool find_uri(X509 *certificate, char user[TLS_USER_MAX])
{
    GENERAL_NAMES *all = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    bool is_found = false;

    for (int i = 0; i < sk_GENERAL_NAME_num(all) && !is_found; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(all, i);
        is_found = name->type == GEN_URI && copy_user(name->d.uniformResourceIdentifier, user);
    }
    GENERAL_NAMES_free(all);
    return is_found;
}

bool engine_user(const struct engine *engine, uint64_t now_ms, char user[TLS_USER_MAX])
{
    X509 *certificate = engine_is_open(engine) ? SSL_get0_peer_certificate(engine->ssl) : NULL;

    if (certificate == NULL || engine_unix_ms(X509_get0_notAfter(certificate)) <= now_ms)
        return false;
    const X509_NAME *subject = X509_get_subject_name(certificate);
    int at = -1; /* the last one: those before it are folders, as in CN=Users/CN=ada */
    for (int next; (next = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;)
        at = next;
    if (at < 0)
        return find_uri(certificate, user);
    return copy_user(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)), user);
}
