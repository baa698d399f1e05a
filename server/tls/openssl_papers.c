/* What files in PEM hold, and what their certificates say. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

#include "server/tls/openssl.h"

/* -- Files ------------------------------------------------------------------------------------- */

/* Takes certificates and revocation lists, and passes over others, such as keys. False: it is damaged,
 * or there is no memory. */
static bool take_block(struct engine_pem *pem, const char *kind, const uint8_t *bytes, long size)
{
    if (strcmp(kind, PEM_STRING_X509_CRL) == 0) {
        X509_CRL *list = d2i_X509_CRL(NULL, &bytes, size);
        if (list != NULL && sk_X509_CRL_push(pem->revocations, list) > 0)
            return true;
        X509_CRL_free(list);
        return false;
    }
    if (strcmp(kind, PEM_STRING_X509) != 0 && strcmp(kind, PEM_STRING_X509_OLD) != 0)
        return true;
    X509 *certificate = d2i_X509(NULL, &bytes, size);
    if (certificate != NULL && sk_X509_push(pem->certificates, certificate) > 0)
        return true;
    X509_free(certificate);
    return false;
}

static bool take_blocks(struct engine_pem *pem, BIO *bio)
{
    char *kind, *header;
    uint8_t *bytes;
    long size;

    while (PEM_read_bio(bio, &kind, &header, &bytes, &size) == 1) {
        const bool is_taken = take_block(pem, kind, bytes, size);
        OPENSSL_free(kind);
        OPENSSL_free(header);
        OPENSSL_clear_free(bytes, (size_t)size);
        if (!is_taken)
            return false;
    }
    const unsigned long code = ERR_peek_last_error();
    return ERR_GET_LIB(code) == ERR_LIB_PEM && ERR_GET_REASON(code) == PEM_R_NO_START_LINE;
}

int engine_pem_read(struct engine_pem *pem, const struct engine_paper *paper, struct error *error)
{
    BIO *bio = BIO_new_mem_buf(paper->text, (int)paper->size);
    int code = 0;

    *pem = (struct engine_pem){ sk_X509_new_null(), sk_X509_CRL_new_null() };
    const bool has_memory = bio != NULL && pem->certificates != NULL && pem->revocations != NULL;
    const bool is_whole = has_memory && take_blocks(pem, bio);
    const int count = sk_X509_num(pem->certificates);
    if (!has_memory)
        code = error_set_errno(error, -ENOMEM, "%s", paper->name);
    else if (!is_whole && strstr(paper->text, "----------BEGIN ") != NULL)
        code = error_set(error, -EINVAL, "%s has no line end between an END and the next BEGIN",
                         paper->name);
    else if (!is_whole && count > 0)
        code = error_set(error, -EINVAL, "%s is cut off or damaged after certificate %d",
                         paper->name, count);
    else if (count == 0)
        code = error_set(error, -EINVAL, "%s has no certificate in PEM%s", paper->name,
                         is_whole ? "" : ": it is cut off or damaged");
    BIO_free(bio);
    ERR_clear_error();
    return code;
}

void engine_pem_release(struct engine_pem *pem)
{
    sk_X509_pop_free(pem->certificates, X509_free);
    sk_X509_CRL_pop_free(pem->revocations, X509_CRL_free);
}

/* -- One certificate --------------------------------------------------------------------------- */

uint64_t engine_unix_ms(const ASN1_TIME *time)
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

bool engine_is_plain(const uint8_t *bytes, int size)
{
    for (int i = 0; i < size; i++)
        if (bytes[i] < 0x20 || bytes[i] == 0x7f)
            return false;
    return size > 0;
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
        if (name->type == GEN_DNS) {
            text = (const char *)ASN1_STRING_get0_data(name->d.dNSName);
            size = ASN1_STRING_length(name->d.dNSName);
        } else if (name->type == GEN_IPADD) {
            print_address(ASN1_STRING_get0_data(name->d.iPAddress),
                          ASN1_STRING_length(name->d.iPAddress), address);
            size = (int)strlen(address);
        }
        if (!engine_is_plain((const uint8_t *)text, size) || used + (size_t)size + 3 > names_max)
            continue;
        used += (size_t)snprintf(names + used, names_max - used, "%s%.*s", used == 0 ? "" : ", ",
                                 size, text);
    }
    GENERAL_NAMES_free(all);
}

/* "CN=Issuing CA,O=Example", in printable ASCII; may be cut. */
static void print_subject(const X509_NAME *name, char text[TLS_SUBJECT_MAX])
{
    BIO *bio = BIO_new(BIO_s_mem());
    int size = 0;

    if (bio != NULL && X509_NAME_print_ex(bio, name, 0, XN_FLAG_RFC2253) > 0)
        size = BIO_read(bio, text, TLS_SUBJECT_MAX - 1);
    text[size > 0 ? size : 0] = '\0';
    BIO_free(bio);
}

/* -- A chain ----------------------------------------------------------------------------------- */

/* Lets the library go on to the end of the chain, and notes the first flaw. Whom clients trust is not
 * known here, and dates are judged whenever somebody asks. */
static int on_link(int is_good, X509_STORE_CTX *store)
{
    struct tls_certificate *found = X509_STORE_CTX_get_app_data(store);
    const int code = X509_STORE_CTX_get_error(store);
    char subject[TLS_SUBJECT_MAX];

    if (is_good || found->flaw[0] != '\0' || engine_is_untrusted(code) ||
        code == X509_V_ERR_CERT_HAS_EXPIRED || code == X509_V_ERR_CERT_NOT_YET_VALID)
        return 1;
    const char *why = code == X509_V_ERR_INVALID_PURPOSE ? "its key usage is not that of a server"
                                                         : X509_verify_cert_error_string(code);
    print_subject(X509_get_subject_name(X509_STORE_CTX_get_current_cert(store)), subject);
    (void)snprintf(found->flaw, sizeof found->flaw, "cannot be used because of %s: %s", subject,
                   why);
    return 1;
}

static void describe_chain(STACK_OF(X509) * chain, struct tls_certificate *found)
{
    X509 *last = sk_X509_value(chain, sk_X509_num(chain) - 1);

    found->ends_ms = UINT64_MAX;
    for (int i = 0; i < sk_X509_num(chain); i++) {
        const X509 *one = sk_X509_value(chain, i);
        const uint64_t begins_ms = engine_unix_ms(X509_get0_notBefore(one));
        const uint64_t ends_ms = engine_unix_ms(X509_get0_notAfter(one));
        if (i > 0 && begins_ms > found->begins_ms)
            print_subject(X509_get_subject_name(one), found->begins_with);
        if (i > 0 && ends_ms < found->ends_ms)
            print_subject(X509_get_subject_name(one), found->ends_with);
        found->begins_ms = begins_ms > found->begins_ms ? begins_ms : found->begins_ms;
        found->ends_ms = ends_ms < found->ends_ms ? ends_ms : found->ends_ms;
    }
    found->has_root = X509_self_signed(last, 0) == 1;
    found->intermediates = sk_X509_num(chain) == 1 ? 0 : sk_X509_num(chain) - 1 - found->has_root;
    print_subject(X509_get_issuer_name(last), found->authority);
}

/* Certificates in the wrong order, or that do not belong together, hide all other flaws. */
static void check_order(STACK_OF(X509) * all, struct tls_certificate *found)
{
    X509 *first = sk_X509_value(all, 0);

    for (int i = 1; i < sk_X509_num(all); i++) {
        X509 *other = sk_X509_value(all, i);
        if (X509_cmp(first, other) == 0)
            continue;
        if (X509_check_issued(first, other) == X509_V_OK) {
            (void)snprintf(found->flaw, sizeof found->flaw,
                           "begins with an authority: the node's certificate must come first");
            return;
        }
        if (tls_certificate_is_alone(found))
            (void)snprintf(found->flaw, sizeof found->flaw,
                           "is signed by %s, and by none of the certificates that follow it",
                           found->authority);
    }
}

/* Finds the chain as a client does: certificates that are no part of it do not count. */
static bool follow_chain(STACK_OF(X509) * all, uint64_t unix_ms, struct tls_certificate *found)
{
    X509_STORE_CTX *store = X509_STORE_CTX_new();
    bool is_done = store != NULL &&
                   X509_STORE_CTX_init(store, NULL, sk_X509_value(all, 0), all) == 1 &&
                   X509_STORE_CTX_set_purpose(store, X509_PURPOSE_SSL_SERVER) == 1 &&
                   X509_STORE_CTX_set_app_data(store, found) == 1;

    if (is_done) {
        X509_STORE_CTX_set_time(store, 0, (time_t)(unix_ms / 1000));
        X509_STORE_CTX_set_verify_cb(store, on_link);
        (void)X509_verify_cert(store); /* on_link() has heard all */
        is_done = sk_X509_num(X509_STORE_CTX_get0_chain(store)) > 0;
    }
    if (is_done)
        describe_chain(X509_STORE_CTX_get0_chain(store), found);
    X509_STORE_CTX_free(store);
    return is_done;
}

int engine_describe(const struct engine_paper *paper, const char *host, uint64_t unix_ms,
                    struct tls_certificate *found, struct error *error)
{
    struct engine_pem pem;
    int code = engine_pem_read(&pem, paper, error);

    *found = (struct tls_certificate){ 0 };
    if (code == 0 && !follow_chain(pem.certificates, unix_ms, found))
        code = engine_blame(error, -EINVAL, paper->name);
    if (code == 0) {
        X509 *own = sk_X509_value(pem.certificates, 0);
        check_order(pem.certificates, found);
        found->is_for_host =
            host != NULL && (X509_check_ip_asc(own, host, 0) == 1 ||
                             X509_check_host(own, host, strlen(host), 0, NULL) == 1);
        engine_print_hosts(own, found->names, sizeof found->names);
    }
    engine_pem_release(&pem);
    ERR_clear_error();
    return code;
}
