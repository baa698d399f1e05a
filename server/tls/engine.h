/* What a TLS library does for this part, in memory alone: no socket, and no event. openssl*.c do it
 * with OpenSSL; tests/sim/machine/tls_sim.c stands in for it in the simulator, where no byte may
 * depend on the library's own random numbers; without.c is for builds without TLS. */
#pragma once

#include "server/base/buffer.h"
#include "server/base/secrets.h"
#include "server/tls/certificates.h"
#include "server/tls/tls.h"

#define ENGINE_BYTES 16384u /* memory of an idle connection, about */

struct engine_context; /* opaque: what connections have in common */
struct engine;         /* opaque: one connection */

/* The sides of these connections prove that they have the same key. The keys are borrowed, and may
 * change between two calls. NULL, with `error` set. */
struct engine_context *engine_cluster_new(const struct secrets *keys, struct error *error);
/* The sides of these show certificates, from engine_certify() on. */
struct engine_context *engine_certified_new(enum tls_side side, struct error *error);
void engine_context_free(struct engine_context *context); /* accepts NULL */

/* A text in PEM. `name` is for messages: "CertificateFile: node.crt". `text` ends with NUL, or is
 * NULL if there is none. */
struct engine_paper {
    char name[TLS_PAPER_NAME_MAX];
    const char *text;
    size_t size;
};
struct engine_papers {
    struct engine_paper certificate, key;
    struct engine_paper authorities, more_authorities; /* who may sign those of the other side */
    bool trusts_system;                                /* and those whom the system trusts */
    bool is_certificate_needed;                        /* of a client */
};
/* For connections that are made from now on. Returns 0; or -errno, with `error` set and nothing
 * changed. */
int engine_certify(struct engine_context *context, const struct engine_papers *papers,
                   struct error *error);
/* What a certificate says, with its chain. `unix_ms` chooses among several of the same authority. 0 or
 * -errno, with `error` set. */
int engine_describe(const struct engine_paper *paper, const char *host, uint64_t unix_ms,
                    struct tls_certificate *found, struct error *error);
/* Whether the chain of `certificate` leads to one of the authorities, whatever its dates. 1, 0, or
 * -errno with `error` set. */
int engine_trusts(const struct engine_papers *papers, struct error *error);

/* Both buffers are borrowed: encrypted bytes are taken from `in` and added to `out`, by each of the
 * calls below. `unix_ms`: the time by which certificates are judged. NULL: out of memory. */
struct engine *engine_new(struct engine_context *context, enum tls_side side, uint64_t unix_ms,
                          struct buffer *in, struct buffer *out);
void engine_free(struct engine *engine); /* accepts NULL */
/* As tls_expect(). */
int engine_expect(struct engine *engine, const char *host);

/* Goes on with the handshake, or decrypts up to `size` bytes, at least 1. Returns their number; 0:
 * the other side has ended the connection; -EAGAIN: `in` is empty, or holds a part of a record; or
 * -errno as tls_recv(). There may be something in `out` after any of these. */
ptrdiff_t engine_read(struct engine *engine, void *bytes, size_t size);
/* Whether decrypted bytes are left that engine_read() has not returned. */
bool engine_has_rest(const struct engine *engine);
/* Whether the other side has ended the connection, and all that came before was returned. */
bool engine_is_at_end(struct engine *engine);
/* Whether the handshake is over: both sides have proved who they are. */
bool engine_is_open(const struct engine *engine);
/* Encrypts all bytes, at most ENGINE_RECORD_MAX. Only for an open one. 0 or -errno. */
#define ENGINE_RECORD_MAX 16384u
int engine_write(struct engine *engine, const void *bytes, size_t size);
/* Says that nothing more will come. */
void engine_end(struct engine *engine);

/* As tls_user(), tls_shows_other() and tls_reason(). */
bool engine_user(const struct engine *engine, uint64_t unix_ms, char user[TLS_USER_MAX]);
bool engine_shows_other(const struct engine *engine);
const char *engine_reason(const struct engine *engine);
