/* Certificates: a node shows one to its clients, which then know that it is theirs; a client may show
 * one instead of a password. Files are in PEM, as people save them: with a byte-order mark, in
 * UTF-16, with any line ends.
 *
 * An expired certificate must not stop a cluster at night. So a node that starts takes any that has a
 * key, and clients judge for themselves; while it runs, it replaces a certificate only by a good
 * one. */
#pragma once

#include "server/tls/tls.h"

#define TLS_FILE_BYTES_MAX (64u << 10)
#define TLS_NAMES_MAX 512
#define TLS_PAPER_NAME_MAX 256

/* What a certificate says. */
struct tls_certificate {
    uint64_t begins_ms, ends_ms; /* Unix time; 0: there is no certificate */
    bool is_for_host;            /* the one that was asked about is among `names` */
    char names[TLS_NAMES_MAX];   /* the hosts that it is for: "db0, db1, 10.0.0.3"; may be cut */
};

/* Paths; "" or NULL: none. They are borrowed during the calls. */
struct tls_files {
    const char *certificate, *key; /* the node's; both or none */
    const char *authorities;       /* who may sign clients' certificates; several can stand there */
    bool is_certificate_needed;    /* of clients */
    const char *host; /* a name that the certificate must have to replace one that has it */
};

/* For the connections of a node's clients. NULL, with `error` set. */
struct tls_context *tls_server_new(struct os *os, const struct tls_files *files,
                                   struct error *error);
/* Reads the files again, for connections that are made from now on. Those that there are stay.
 * Returns 1; 0: the files are as before; or -errno, with `error` set and the old certificate in use:
 * the key does not fit the new one, or clients would not accept it. */
int tls_server_read(struct tls_context *server, const struct tls_files *files, struct error *error);
const struct tls_certificate *tls_server_certificate(const struct tls_context *server);

/* Reads what a certificate says. 0 or -errno, with `error` set. */
int tls_certificate_read(struct os *os, const char *file, const char *host,
                         struct tls_certificate *certificate, struct error *error);
/* Why clients that ask for `host`, about which the certificate was asked, will not accept it at this
 * time: "expired on 2027-03-01", "is not valid before …", "is for db0, db1, not db2". NULL:
 * they will. */
#define TLS_MISTAKE_MAX (TLS_NAMES_MAX + 512)
const char *tls_certificate_mistake(const struct tls_certificate *certificate, const char *host,
                                    uint64_t unix_ms, char text[TLS_MISTAKE_MAX]);

/* For connections to nodes. Of the files, only `authorities` is needed; without it, those are trusted
 * that the system trusts. `certificate` and `key` are the client's own. NULL, with `error` set. */
struct tls_context *tls_client_new(struct os *os, const struct tls_files *files,
                                   struct error *error);
/* The other side must have a certificate for this host, a name or an address. Call it before
 * tls_recv(). 0 or -errno. */
int tls_expect(struct tls *tls, const char *host);

/* The user whom the client's certificate names: its common name, or else its first URI. False: the
 * client has shown none, or it has expired since. */
#define TLS_USER_MAX 257
bool tls_user(const struct tls *tls, char user[TLS_USER_MAX]);
/* Why the handshake has failed, as one sentence: "its certificate has expired". NULL: unknown. */
const char *tls_reason(const struct tls *tls);
