#include "server/tls/certificates.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/date.h"
#include "server/base/sha256.h"
#include "server/base/typed_file.h"
#include "server/tls/context.h"

/* -- Files ------------------------------------------------------------------------------------- */

static bool has_file(const char *file)
{
    return file != NULL && file[0] != '\0';
}

/* The text is allocated: free it, in any case. */
static int read_paper(struct os *os, const char *key, const char *file, size_t bytes_max,
                      struct engine_paper *paper, struct error *error)
{
    bool is_public;

    if (!has_file(file))
        return 0;
    (void)snprintf(paper->name, sizeof paper->name, "%s: %s", key, file);
    char *text = malloc(TYPED_FILE_SIZE(bytes_max) + 1);
    if (text == NULL)
        return error_set_errno(error, -ENOMEM, "%s", paper->name);
    int code = typed_file_read(os, key, file, bytes_max, text, &paper->size, &is_public, error);
    text[code == 0 ? paper->size : 0] = '\0';
    paper->text = text;
    return code;
}

static void drop_paper(struct engine_paper *paper)
{
    free((void *)(uintptr_t)paper->text);
    paper->text = NULL;
}

static void drop_papers(struct engine_papers *papers)
{
    drop_paper(&papers->certificate);
    drop_paper(&papers->key);
    drop_paper(&papers->authorities);
    drop_paper(&papers->more_authorities);
}

/* Call drop_papers() in any case. */
static int read_papers(struct os *os, const struct tls_files *files, struct engine_papers *papers,
                       struct error *error)
{
    *papers = (struct engine_papers){ .is_certificate_needed = files->is_certificate_needed };
    int code = read_paper(os, "CertificateFile", files->certificate, TLS_FILE_BYTES_MAX,
                          &papers->certificate, error);
    if (code == 0)
        code = read_paper(os, "CertificateKeyFile", files->key, TLS_FILE_BYTES_MAX, &papers->key,
                          error);
    if (code == 0)
        code = read_paper(os, "ClientCAFile", files->authorities, TLS_AUTHORITIES_BYTES_MAX,
                          &papers->authorities, error);
    return code;
}

/* Adds those who may have signed the chain of `file`, which has no root. Nobody has named the file beside
 * it, so that is left out if it is of no use. */
static void trust_beside(struct os *os, const char *file, struct engine_papers *papers)
{
    const char *slash = strrchr(file, '/');
    const int folder_size = slash == NULL ? 0 : (int)(slash - file) + 1;
    const size_t size = (size_t)folder_size + sizeof TLS_AUTHORITY_BESIDE;
    struct engine_paper *paper = &papers->more_authorities;
    struct tls_certificate unused;
    char *path = malloc(size);

    papers->trusts_system = true;
    if (path == NULL)
        return;
    (void)snprintf(path, size, "%.*s" TLS_AUTHORITY_BESIDE, folder_size, file);
    if (read_paper(os, "authority", path, TLS_AUTHORITIES_BYTES_MAX, paper, NULL) < 0 ||
        engine_describe(paper, NULL, os_wall_ms(os), &unused, NULL) < 0)
        drop_paper(paper);
    free(path);
}

/* A digest of all that the files say. */
static void sum_papers(const struct engine_papers *papers, char digest[TLS_DIGEST_SIZE])
{
    const struct engine_paper *all[] = { &papers->certificate, &papers->key, &papers->authorities };
    char sums[3 * SHA256_TEXT_SIZE + 2] = "";

    for (int i = 0; i < 3; i++)
        sha256_text(all[i]->text == NULL ? "" : all[i]->text, all[i]->size,
                    sums + (size_t)i * SHA256_TEXT_SIZE);
    sums[3 * SHA256_TEXT_SIZE] = papers->is_certificate_needed ? '1' : '0';
    sha256_text(sums, sizeof sums, digest);
}

/* -- What a certificate says ------------------------------------------------------------------- */

const char *tls_certificate_mistake(const struct tls_certificate *certificate, const char *host,
                                    uint64_t unix_ms, char text[TLS_MISTAKE_MAX])
{
    const bool is_late = certificate->ends_ms <= unix_ms;
    const char *whose = is_late ? certificate->ends_with : certificate->begins_with;
    char date[DATE_SIZE], link[TLS_SUBJECT_MAX + 48] = "";

    if (whose[0] != '\0')
        (void)snprintf(link, sizeof link, "depends on the certificate of %s, which ", whose);
    if (is_late)
        (void)snprintf(text, TLS_MISTAKE_MAX, "%sexpired on %.*s", link, DATE_DAY,
                       date_text(certificate->ends_ms, date));
    else if (certificate->begins_ms > unix_ms)
        (void)snprintf(text, TLS_MISTAKE_MAX,
                       "%sis not valid before %.*s UTC, which this machine's clock has not reached",
                       link, DATE_MINUTE, date_text(certificate->begins_ms, date));
    else if (certificate->flaw[0] != '\0')
        (void)snprintf(text, TLS_MISTAKE_MAX, "%s", certificate->flaw);
    else if (!certificate->is_for_host)
        (void)snprintf(text, TLS_MISTAKE_MAX, "is for %s, not %s",
                       certificate->names[0] == '\0' ? "no host" : certificate->names, host);
    else
        return NULL;
    return text;
}

/* Call drop_papers() in any case. */
static int describe_file(struct os *os, const char *file, const char *host,
                         struct engine_papers *papers, struct tls_certificate *certificate,
                         struct error *error)
{
    const int code = read_papers(os, &(struct tls_files){ .certificate = file }, papers, error);

    return code < 0
               ? code
               : engine_describe(&papers->certificate, host, os_wall_ms(os), certificate, error);
}

int tls_certificate_read(struct os *os, const char *file, const char *host,
                         struct tls_certificate *certificate, struct error *error)
{
    struct engine_papers papers;
    const int code = describe_file(os, file, host, &papers, certificate, error);

    drop_papers(&papers);
    return code;
}

int tls_certificate_trace(struct os *os, const char *file, struct error *error)
{
    struct engine_papers papers;
    struct tls_certificate found;
    int code = describe_file(os, file, NULL, &papers, &found, error);

    if (code == 0 && !found.has_root) {
        trust_beside(os, file, &papers);
        code = engine_trusts(&papers, error);
        if (code == 0)
            code = papers.more_authorities.text == NULL ? TLS_ROOT_UNKNOWN : TLS_ROOT_OTHER;
        else if (code > 0)
            code = TLS_ROOT_KNOWN;
    }
    drop_papers(&papers);
    return code;
}

/* -- A node's certificate ---------------------------------------------------------------------- */

/* Why clients would not accept this certificate although they accept the one in use. If that is not
 * for the node's host either, they know the node by another name, perhaps that of a balancer. If it
 * has the same flaw, they do not mind that.
 *
 * Clients that were shown an intermediate trust the authority above it. A certificate that comes alone,
 * and is not signed by that one, has lost its chain. */
static const char *find_step_back(const struct tls_context *server,
                                  const struct tls_certificate *found, const char *host,
                                  char text[TLS_MISTAKE_MAX])
{
    const struct tls_certificate *old = &server->certificate;
    struct tls_certificate judged = *found;

    judged.is_for_host |= !old->is_for_host;
    if (strcmp(found->flaw, old->flaw) == 0)
        judged.flaw[0] = '\0';
    if (judged.flaw[0] == '\0' && tls_certificate_is_alone(found) && old->intermediates > 0 &&
        strcmp(found->authority, old->authority) != 0)
        (void)snprintf(judged.flaw, sizeof judged.flaw,
                       "is signed by %s, whose certificate must follow it in the file",
                       found->authority);
    return tls_certificate_mistake(&judged, host, os_wall_ms(server->os), text);
}

/* Takes what the files say. Only a certificate that replaces another one is judged: an expired one must
 * neither stop a start, nor hold back a new list of revocations. */
static int take_papers(struct tls_context *server, const struct tls_files *files,
                       const struct engine_papers *papers, struct error *error)
{
    const struct engine_paper *paper = &papers->certificate;
    char text[TLS_MISTAKE_MAX], digest[TLS_DIGEST_SIZE];
    struct tls_certificate found;

    sha256_text(paper->text, paper->size, digest);
    const bool replaces =
        server->certificate_digest[0] != '\0' && strcmp(digest, server->certificate_digest) != 0;
    int code = engine_describe(paper, files->host, os_wall_ms(server->os), &found, error);
    if (code == 0 && replaces && find_step_back(server, &found, files->host, text) != NULL)
        code = error_set(error, -EKEYREJECTED, "%s %s", paper->name, text);
    if (code == 0)
        code = engine_certify(server->engines, papers, error);
    if (code < 0)
        return code;
    server->certificate = found;
    memcpy(server->certificate_digest, digest, sizeof digest);
    return 0;
}

int tls_server_read(struct tls_context *server, const struct tls_files *files, struct error *error)
{
    struct engine_papers papers;
    char digest[TLS_DIGEST_SIZE];
    int code = read_papers(server->os, files, &papers, error);

    if (code == 0) {
        sum_papers(&papers, digest);
        if (strcmp(digest, server->digest) != 0)
            code = take_papers(server, files, &papers, error) < 0 ? error->code : 1;
    }
    if (code > 0)
        memcpy(server->digest, digest, sizeof digest);
    drop_papers(&papers);
    return code;
}

static struct tls_context *certified_new(struct os *os, enum tls_side side, struct error *error)
{
    struct tls_context *context = tls_context_new(os, error);

    if (context != NULL)
        context->engines = engine_certified_new(side, error);
    if (context != NULL && context->engines != NULL)
        return context;
    tls_context_free(context);
    return NULL;
}

struct tls_context *tls_server_new(struct os *os, const struct tls_files *files,
                                   struct error *error)
{
    struct tls_context *server = certified_new(os, TLS_DIALLED, error);

    if (server != NULL && tls_server_read(server, files, error) > 0)
        return server;
    tls_context_free(server);
    return NULL;
}

const struct tls_certificate *tls_server_certificate(const struct tls_context *server)
{
    return &server->certificate;
}

/* -- Clients ----------------------------------------------------------------------------------- */

/* Drops the papers. `code` is what reading them has returned. */
static struct tls_context *client_new(struct os *os, struct engine_papers *papers, int code,
                                      struct error *error)
{
    struct tls_context *client = code < 0 ? NULL : certified_new(os, TLS_DIALS, error);

    if (client != NULL && engine_certify(client->engines, papers, error) < 0) {
        tls_context_free(client);
        client = NULL;
    }
    drop_papers(papers);
    return client;
}

struct tls_context *tls_client_new(struct os *os, const struct tls_files *files,
                                   struct error *error)
{
    struct engine_papers papers;
    const int code = read_papers(os, files, &papers, error);

    papers.trusts_system = !has_file(files->authorities);
    return client_new(os, &papers, code, error);
}

struct tls_context *tls_client_new_beside(struct os *os, const struct tls_files *files,
                                          struct error *error)
{
    struct engine_papers papers;
    struct tls_certificate found;
    int code = read_papers(os, files, &papers, error);

    if (code == 0)
        code = engine_describe(&papers.authorities, NULL, os_wall_ms(os), &found, error);
    if (code == 0 && !found.has_root)
        trust_beside(os, files->authorities, &papers);
    return client_new(os, &papers, code, error);
}
