/* What the files of OpenSSL share. Private to them. */
#pragma once

#include <openssl/bio.h>
#include <openssl/ssl.h>

#include "server/tls/engine.h"

/* The groups for key exchanges that the system allows, as lists for OpenSSL: "x25519:secp256r1". */
#define ENGINE_LIST_MAX 512
#define ENGINE_FAST_MAX 4
struct engine_groups {
    char fast[ENGINE_LIST_MAX], slow[ENGINE_LIST_MAX];
    int fast_numbers[ENGINE_FAST_MAX], fast_count;
};

/* OpenSSL's buffers take 32 KiB for each connection, and half a microsecond to allocate. So only those
 * have them that were used last. A library that cannot be told to free them does so by itself, after
 * each record. */
#define ENGINE_WARM_MAX 64u

struct engine_context {
    enum tls_side side;         /* of certificates */
    const struct secrets *keys; /* of the cluster; NULL: certificates */
    SSL_CTX *ssl;
    struct engine_groups groups;
    BIO_METHOD *method;
    bool can_free_buffers;
    struct engine *warm[ENGINE_WARM_MAX]; /* with buffers; or NULL */
    uint32_t warm_next;                   /* the place of the next one */
};

#define ENGINE_NAME_SIZE 32
struct engine {
    struct engine_context *context;
    SSL *ssl;            /* of the side that was dialled: NULL until it reads */
    uint64_t unix_ms;    /* as given to engine_new() */
    uint32_t warm_place; /* in the context, from 1 on; 0: none */
    struct buffer *in, *out;
    bool has_key;                   /* shares one with the other side, or means to */
    uint8_t name[ENGINE_NAME_SIZE]; /* of the key that we offer */
    uint32_t records;               /* encrypted with the current key */
    char *reason;                   /* why the handshake has failed, if it is not a static text */
    const char *static_reason;
};

/* Has `keys` and `ssl` NULL. NULL, with `error` set. */
struct engine_context *engine_context_new(struct error *error);
/* For the context's `ssl`, with the versions, ciphers and groups that may be spoken. NULL, with `error`
 * set. */
SSL_CTX *engine_ssl_new(struct engine_context *context, struct error *error);
/* Adds OpenSSL's reason to the error, and forgets it. */
int engine_blame(struct error *error, int code, const char *what);

/* Whether this result of a verification means that the chain leads to nobody who is trusted. */
bool engine_is_untrusted(long result);

/* What a file holds, in its order. */
struct engine_pem {
    STACK_OF(X509) * certificates; /* at least one */
    STACK_OF(X509_CRL) * revocations;
};
/* 0 or -errno, with `error` set. Release it in any case. */
int engine_pem_read(struct engine_pem *pem, const struct engine_paper *paper, struct error *error);
void engine_pem_release(struct engine_pem *pem);

/* What a certificate says of itself. */
void engine_print_hosts(X509 *certificate, char *names, size_t names_max);
uint64_t engine_unix_ms(const ASN1_TIME *time);
/* Whether there is a text, without NUL and control characters, so that it is what it seems. */
bool engine_is_plain(const uint8_t *bytes, int size);
