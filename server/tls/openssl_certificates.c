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

/* -- Reading certificates ---------------------------------------------------------------------- */

/* OpenSSL would ask for the pass phrase at the terminal. */
static int give_no_pass_phrase(char *buffer, int size, int is_writing, void *context)
{
    (void)is_writing, (void)context;
    if (size > 0)
        buffer[0] = '\0';
    return -1;
}

static BIO *open_paper(const struct engine_paper *paper)
{
    return BIO_new_mem_buf(paper->text, (int)paper->size);
}

/* The next certificate of a file. NULL: there is none, or it is broken. */
static X509 *next_certificate(BIO *bio)
{
    return PEM_read_bio_X509(bio, NULL, give_no_pass_phrase, NULL);
}

static bool is_at_end(void)
{
    const unsigned long code = ERR_peek_last_error();
    const bool is_end =
        ERR_GET_LIB(code) == ERR_LIB_PEM && ERR_GET_REASON(code) == PEM_R_NO_START_LINE;

    if (is_end)
        ERR_clear_error();
    return is_end;
}

static uint64_t unix_ms(const ASN1_TIME *time)
{
    ASN1_TIME *epoch = ASN1_TIME_set(NULL, 0);
    int days = 0, seconds = 0;

    if (epoch != NULL)
        (void)ASN1_TIME_diff(&days, &seconds, epoch, time);
    ASN1_TIME_free(epoch);
    return days < 0 || seconds < 0 ? 0 : ((uint64_t)days * 86400 + (uint64_t)seconds) * 1000;
}

/* The longest run of zeros in an IPv6 address, of 8 parts: its size, and where it begins. */
static int find_zeros(const uint8_t *bytes, int *begin)
{
    int longest = 0;

    for (int i = 0, size = 0; i < 8; i++) {
        size = bytes[2 * i] == 0 && bytes[2 * i + 1] == 0 ? size + 1 : 0;
        if (size > longest) {
            longest = size;
            *begin = i + 1 - size;
        }
    }
    return longest;
}

/* IPv6 in its short form (RFC 5952): 2001:db8::1. */
static void print_address(const uint8_t *bytes, int size, char text[40])
{
    int begin = 0, zeros = size == 16 ? find_zeros(bytes, &begin) : 0;
    size_t used = 0;

    text[0] = '\0';
    if (size == 4)
        (void)snprintf(text, 40, "%d.%d.%d.%d", bytes[0], bytes[1], bytes[2], bytes[3]);
    for (int i = 0; size == 16 && i < 8; i++) {
        if (zeros > 1 && i == begin) {
            used += (size_t)snprintf(text + used, 40 - used, "::");
            i += zeros - 1;
            continue;
        }
        const bool is_first = used == 0 || text[used - 1] == ':';
        used += (size_t)snprintf(text + used, 40 - used, is_first ? "%x" : ":%x",
                                 (unsigned)bytes[2 * i] << 8 | bytes[2 * i + 1]);
    }
}

/* Whether the text has no NUL and no control character, so that it is what it seems. */
static bool is_plain(const ASN1_STRING *string)
{
    const uint8_t *bytes = ASN1_STRING_get0_data(string);

    for (int i = 0; i < ASN1_STRING_length(string); i++)
        if (bytes[i] < 0x20 || bytes[i] == 0x7f)
            return false;
    return ASN1_STRING_length(string) > 0;
}

void engine_print_hosts(X509 *certificate, char *names, size_t names_max)
{
    GENERAL_NAMES *all = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    size_t used = 0;

    names[0] = '\0';
    for (int i = 0; i < sk_GENERAL_NAME_num(all); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(all, i);
        char address[40] = "";
        const char *text = address;
        int size = 0;
        if (name->type == GEN_DNS && is_plain(name->d.dNSName)) {
            text = (const char *)ASN1_STRING_get0_data(name->d.dNSName);
            size = ASN1_STRING_length(name->d.dNSName);
        } else if (name->type == GEN_IPADD) {
            print_address(ASN1_STRING_get0_data(name->d.iPAddress),
                          ASN1_STRING_length(name->d.iPAddress), address);
            size = (int)strlen(address);
        }
        if (size == 0 || used + (size_t)size + 3 > names_max)
            continue;
        used += (size_t)snprintf(names + used, names_max - used, "%s%.*s", used == 0 ? "" : ", ",
                                 size, text);
    }
    GENERAL_NAMES_free(all);
}

int engine_describe(const struct engine_paper *paper, const char *host,
                    struct tls_certificate *found, struct error *error)
{
    BIO *bio = open_paper(paper);
    X509 *certificate = bio == NULL ? NULL : next_certificate(bio);

    BIO_free(bio);
    ERR_clear_error();
    if (certificate == NULL)
        return error_set(error, -EINVAL, "%s has no certificate in PEM", paper->name);
    found->begins_ms = unix_ms(X509_get0_notBefore(certificate));
    found->ends_ms = unix_ms(X509_get0_notAfter(certificate));
    found->is_for_host =
        host != NULL && (X509_check_ip_asc(certificate, host, 0) == 1 ||
                         X509_check_host(certificate, host, strlen(host), 0, NULL) == 1);
    engine_print_hosts(certificate, found->names, sizeof found->names);
    X509_free(certificate);
    ERR_clear_error();
    return 0;
}

/* -- Contexts ---------------------------------------------------------------------------------- */

/* The first certificate is the node's. Those that follow lead from there to the authority. */
static int use_certificate(SSL_CTX *ssl, const struct engine_paper *paper, EVP_PKEY *key,
                           const char *key_name, struct error *error)
{
    BIO *bio = open_paper(paper);
    X509 *certificate = bio == NULL ? NULL : next_certificate(bio);
    int code = 0;

    if (certificate == NULL)
        code = error_set(error, -EINVAL, "%s has no certificate in PEM", paper->name);
    else if (X509_check_private_key(certificate, key) != 1)
        code = error_set(error, -EKEYREJECTED, "%s does not belong to %s", key_name, paper->name);
    else if (SSL_CTX_use_certificate(ssl, certificate) != 1 ||
             SSL_CTX_use_PrivateKey(ssl, key) != 1)
        code = engine_blame(error, -EINVAL, paper->name);
    X509_free(certificate);
    while (code == 0 && (certificate = next_certificate(bio)) != NULL)
        if (SSL_CTX_add0_chain_cert(ssl, certificate) != 1) { /* else it is taken over */
            X509_free(certificate);
            code = engine_blame(error, -EINVAL, paper->name);
        }
    if (code == 0 && !is_at_end())
        code = engine_blame(error, -EINVAL, paper->name);
    BIO_free(bio);
    ERR_clear_error();
    return code;
}

static int use_identity(SSL_CTX *ssl, const struct engine_papers *papers, struct error *error)
{
    const struct engine_paper *paper = &papers->key;
    BIO *bio = paper->text == NULL ? NULL : open_paper(paper);
    EVP_PKEY *key =
        bio == NULL ? NULL : PEM_read_bio_PrivateKey(bio, NULL, give_no_pass_phrase, NULL);
    const int reason = ERR_GET_REASON(ERR_peek_last_error());

    BIO_free(bio);
    ERR_clear_error();
    if (key == NULL && paper->text == NULL)
        return error_set(error, -EINVAL, "%s has no key: set CertificateKeyFile",
                         papers->certificate.name);
    if (key == NULL && reason == PEM_R_BAD_PASSWORD_READ)
        return error_set(error, -EINVAL, "%s has a pass phrase: save the key without one",
                         paper->name);
    if (key == NULL)
        return error_set(error, -EINVAL, "%s has no private key in PEM", paper->name);
    int code = use_certificate(ssl, &papers->certificate, key, paper->name, error);
    EVP_PKEY_free(key);
    return code;
}

static int trust(SSL_CTX *ssl, const struct engine_paper *paper, struct error *error)
{
    BIO *bio = open_paper(paper);
    X509 *certificate;
    int count = 0, code = 0;

    while (code == 0 && bio != NULL && (certificate = next_certificate(bio)) != NULL) {
        if (X509_STORE_add_cert(SSL_CTX_get_cert_store(ssl), certificate) != 1 ||
            SSL_CTX_add_client_CA(ssl, certificate) != 1)
            code = engine_blame(error, -EINVAL, paper->name);
        X509_free(certificate);
        count++;
    }
    if (code == 0 && !is_at_end())
        code = engine_blame(error, -EINVAL, paper->name);
    if (code == 0 && count == 0)
        code = error_set(error, -EINVAL, "%s has no certificate in PEM", paper->name);
    BIO_free(bio);
    ERR_clear_error();
    return code;
}

/* Notes for which hosts a certificate is that was refused for that reason. */
static int on_verified(int is_good, X509_STORE_CTX *store)
{
    SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct engine *engine = SSL_get_app_data(ssl);
    const int code = X509_STORE_CTX_get_error(store);
    const bool is_early = code == X509_V_ERR_CERT_NOT_YET_VALID;
    char names[TLS_NAMES_MAX], date[DATE_SIZE];

    if (is_good || engine->reason != NULL ||
        (code != X509_V_ERR_HOSTNAME_MISMATCH && code != X509_V_ERR_IP_ADDRESS_MISMATCH &&
         !is_early))
        return is_good;
    engine->reason = malloc(sizeof names + 32);
    if (engine->reason == NULL)
        return 0;
    if (is_early) {
        const ASN1_TIME *begins = X509_get0_notBefore(X509_STORE_CTX_get_current_cert(store));
        (void)snprintf(engine->reason, sizeof names + 32,
                       "its certificate is not valid before %.*s UTC", DATE_MINUTE,
                       date_text(unix_ms(begins), date));
        return 0;
    }
    engine_print_hosts(X509_STORE_CTX_get0_cert(store), names, sizeof names);
    (void)snprintf(engine->reason, sizeof names + 32, "its certificate is for %s",
                   names[0] == '\0' ? "no host" : names);
    return 0;
}

/* A client that comes again shows no certificate. If the one that it has shown has expired since, it
 * must begin anew, and is refused then. */
static SSL_TICKET_RETURN on_ticket(SSL *ssl, SSL_SESSION *session, const unsigned char *name,
                                   size_t name_size, SSL_TICKET_STATUS status, void *context)
{
    const time_t now = X509_VERIFY_PARAM_get_time(SSL_get0_param(ssl));
    const bool is_good = status == SSL_TICKET_SUCCESS || status == SSL_TICKET_SUCCESS_RENEW;
    const X509 *certificate = is_good ? SSL_SESSION_get0_peer(session) : NULL;

    (void)name, (void)name_size, (void)context;
    if (!is_good ||
        (certificate != NULL && unix_ms(X509_get0_notAfter(certificate)) <= (uint64_t)now * 1000))
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

/* Whoever is trusted may be an authority, or a single node. Nodes trust nobody else, and `raftkv` whom
 * the system trusts. */
static int choose_trusted(SSL_CTX *ssl, enum tls_side side, const struct engine_papers *papers,
                          struct error *error)
{
    const struct engine_paper *authorities = &papers->authorities;
    uint8_t digest[SHA256_DIGEST_LENGTH];
    int mode = SSL_VERIFY_PEER;

    if (side == TLS_DIALS) {
        (void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ssl), X509_V_FLAG_PARTIAL_CHAIN);
        if (authorities->text == NULL && SSL_CTX_set_default_verify_paths(ssl) != 1)
            return engine_blame(error, -EINVAL, "the certificates that this system trusts");
    } else if (authorities->text == NULL) {
        return 0;
    } else if (papers->is_certificate_needed) {
        mode |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    }
    SSL_CTX_set_verify(ssl, mode, on_verified);
    if (authorities->text == NULL)
        return 0;
    /* who is trusted no more must not go on with an old session */
    (void)SHA256((const uint8_t *)authorities->text, authorities->size, digest);
    (void)SSL_CTX_set_session_id_context(ssl, digest, sizeof digest);
    return trust(ssl, authorities, error);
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

static bool copy_user(const ASN1_STRING *string, char user[TLS_USER_MAX])
{
    const int size = ASN1_STRING_length(string);

    if (size >= TLS_USER_MAX || !is_plain(string))
        return false;
    memcpy(user, ASN1_STRING_get0_data(string), (size_t)size);
    user[size] = '\0';
    return true;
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

    if (certificate == NULL || unix_ms(X509_get0_notAfter(certificate)) <= now_ms)
        return false;
    const X509_NAME *subject = X509_get_subject_name(certificate);
    const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (at < 0)
        return find_uri(certificate, user);
    return copy_user(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)), user);
}
