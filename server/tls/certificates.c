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

/* The text is allocated: free it. */
static int read_paper(struct os *os, const char *key, const char *file, struct engine_paper *paper,
                      struct error *error)
{
    bool is_public;

    (void)snprintf(paper->name, sizeof paper->name, "%s: %s", key, file);
    char *text = malloc(TYPED_FILE_SIZE(TLS_FILE_BYTES_MAX));
    if (text == NULL)
        return error_set_errno(error, -ENOMEM, "%s", paper->name);
    int code =
        typed_file_read(os, key, file, TLS_FILE_BYTES_MAX, text, &paper->size, &is_public, error);
    paper->text = text;
    return code;
}

static void drop_papers(struct engine_papers *papers)
{
    free((void *)(uintptr_t)papers->certificate.text);
    free((void *)(uintptr_t)papers->key.text);
    free((void *)(uintptr_t)papers->authorities.text);
}

/* Call drop_papers() in any case. */
static int read_papers(struct os *os, const struct tls_files *files, struct engine_papers *papers,
                       struct error *error)
{
    int code = 0;

    *papers = (struct engine_papers){ .is_certificate_needed = files->is_certificate_needed };
    if (has_file(files->certificate))
        code = read_paper(os, "CertificateFile", files->certificate, &papers->certificate, error);
    if (code == 0 && has_file(files->key))
        code = read_paper(os, "CertificateKeyFile", files->key, &papers->key, error);
    if (code == 0 && has_file(files->authorities))
        code = read_paper(os, "ClientCAFile", files->authorities, &papers->authorities, error);
    return code;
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
    char date[DATE_SIZE];

    if (certificate->ends_ms <= unix_ms)
        (void)snprintf(text, TLS_MISTAKE_MAX, "expired on %.*s", DATE_DAY,
                       date_text(certificate->ends_ms, date));
    else if (certificate->begins_ms > unix_ms)
        (void)snprintf(text, TLS_MISTAKE_MAX,
                       "is not valid before %.*s UTC, which this machine's clock has not reached",
                       DATE_MINUTE, date_text(certificate->begins_ms, date));
    else if (!certificate->is_for_host)
        (void)snprintf(text, TLS_MISTAKE_MAX, "is for %s, not %s",
                       certificate->names[0] == '\0' ? "no host" : certificate->names, host);
    else
        return NULL;
    return text;
}

int tls_certificate_read(struct os *os, const char *file, const char *host,
                         struct tls_certificate *certificate, struct error *error)
{
    struct engine_papers papers = { 0 };
    int code = read_paper(os, "certificate", file, &papers.certificate, error);

    if (code == 0)
        code = engine_describe(&papers.certificate, host, certificate, error);
    drop_papers(&papers);
    return code;
}

/* -- A node's certificate ---------------------------------------------------------------------- */

/* Why clients would not accept this certificate although they accept the one in use. If that is not
 * for the node's host either, they know the node by another name, perhaps that of a balancer. */
static const char *find_step_back(const struct tls_context *server,
                                  const struct tls_certificate *found, const char *host,
                                  char text[TLS_MISTAKE_MAX])
{
    struct tls_certificate judged = *found;

    judged.is_for_host |= !server->certificate.is_for_host;
    return tls_certificate_mistake(&judged, host, os_wall_ms(server->os), text);
}

/* Takes what the files say; at a start even if clients will not accept it. */
static int take_papers(struct tls_context *server, const struct tls_files *files,
                       const struct engine_papers *papers, struct error *error)
{
    const bool is_start = server->certificate.ends_ms == 0;
    struct tls_certificate found;
    char text[TLS_MISTAKE_MAX];
    int code = engine_describe(&papers->certificate, files->host, &found, error);

    if (code == 0 && !is_start && find_step_back(server, &found, files->host, text) != NULL)
        code = error_set(error, -EKEYREJECTED, "%s %s", papers->certificate.name, text);
    if (code == 0)
        code = engine_certify(server->engines, papers, error);
    if (code == 0)
        server->certificate = found;
    return code;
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

struct tls_context *tls_client_new(struct os *os, const struct tls_files *files,
                                   struct error *error)
{
    struct tls_context *client = certified_new(os, TLS_DIALS, error);
    struct engine_papers papers = { 0 };

    int code = client == NULL ? -ENOMEM : read_papers(os, files, &papers, error);
    if (code == 0)
        code = engine_certify(client->engines, &papers, error);
    drop_papers(&papers);
    if (code == 0)
        return client;
    tls_context_free(client);
    return NULL;
}
