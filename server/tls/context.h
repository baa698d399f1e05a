/* What tls.c, keys.c and certificates.c share. Private to server/tls/. */
#pragma once

#include "server/tls/certificates.h"
#include "server/tls/engine.h"

#define TLS_DIGEST_SIZE 65

struct tls_context {
    struct os *os;
    struct engine_context *engines;
    struct secrets keys;                /* between nodes */
    struct tls_certificate certificate; /* of a node, for its clients */
    char digest[TLS_DIGEST_SIZE];       /* of the files that are in use */
    char certificate_digest[TLS_DIGEST_SIZE];
    /* Memory for the next connection that needs some. An idle one has none. */
    struct buffer spare_in, spare_out;
};

/* NULL, with `error` set. */
struct tls_context *tls_context_new(struct os *os, struct error *error);
