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
#define TLS_AUTHORITIES_BYTES_MAX (1u << 20) /* a system's bundle has a quarter of it */
#define TLS_NAMES_MAX 512
#define TLS_SUBJECT_MAX 128
#define TLS_PAPER_NAME_MAX 256

/* What the first certificate of a file says, together with its chain: those in the file that lead from
 * it to its authority. Subjects are like "CN=Issuing CA,O=Example". Texts may be cut. */
struct tls_certificate {
    uint64_t begins_ms, ends_ms; /* when all of the chain are valid, in Unix time */
    char begins_with[TLS_SUBJECT_MAX], ends_with[TLS_SUBJECT_MAX]; /* whose dates; "": its own */
    bool is_for_host;                /* the one that was asked about is among `names` */
    char names[TLS_NAMES_MAX];       /* the hosts that it is for: "db0, db1, 10.0.0.3" */
    char authority[TLS_SUBJECT_MAX]; /* who has signed the last of the chain */
    bool has_root;                   /* that has signed itself */
    int intermediates;               /* in the chain */
    char flaw[2 * TLS_SUBJECT_MAX];  /* what else no client accepts: "is signed by …"; or "" */
};

/* Whether the file has nobody who has signed it. */
static inline bool tls_certificate_is_alone(const struct tls_certificate *certificate)
{
    return !certificate->has_root && certificate->intermediates == 0;
}

/* Paths; "" or NULL: none. They are borrowed during the calls. */
struct tls_files {
    const char *certificate, *key; /* the node's; both or none */
    const char *authorities;       /* who may sign those of the other side, and revocation lists */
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
 * time: "expired on 2027-03-01", "is not valid before …", "is for db0, db1, not db2", or its
 * flaw. NULL: they will, if they trust its authority. */
#define TLS_MISTAKE_MAX (TLS_NAMES_MAX + 512)
const char *tls_certificate_mistake(const struct tls_certificate *certificate, const char *host,
                                    uint64_t unix_ms, char text[TLS_MISTAKE_MAX]);

/* Programs that renew certificates put the authority beside them, under this name. */
#define TLS_AUTHORITY_BESIDE "ca.crt"
enum tls_root {
    TLS_ROOT_KNOWN,   /* it is in the file, beside it, or trusted by the system */
    TLS_ROOT_UNKNOWN, /* only clients can know */
    TLS_ROOT_OTHER,   /* there is an authority beside the file, and the chain does not lead there */
};
/* Where the chain in a file leads. Returns one of the above; or -errno, with `error` set. */
int tls_certificate_trace(struct os *os, const char *file, struct error *error);

/* For connections to nodes. Of the files, only `authorities` is needed; without it, those are trusted
 * that the system trusts. `certificate` and `key` are the client's own. NULL, with `error` set. */
struct tls_context *tls_client_new(struct os *os, const struct tls_files *files,
                                   struct error *error);
/* The same, where `authorities` is the CertificateFile of the nodes. If that has no root, each node may
 * have another certificate, or soon get one: then the system and the file beside it are trusted too. */
struct tls_context *tls_client_new_beside(struct os *os, const struct tls_files *files,
                                          struct error *error);
/* The other side must have a certificate for this host, a name or an address. Call it before
 * tls_recv(). 0 or -errno. */
int tls_expect(struct tls *tls, const char *host);

/* The user whom the client's certificate names: its last common name, or else its first URI. False:
 * the client has shown none, or it has expired since. */
#define TLS_USER_MAX 257
bool tls_user(const struct tls *tls, char user[TLS_USER_MAX]);
/* Whether the client has shown a certificate, valid by now or not, of another subject than that of
 * this side. */
bool tls_shows_other(const struct tls *tls);
/* Why the handshake has failed, as one sentence: "its certificate has expired". NULL: unknown. */
const char *tls_reason(const struct tls *tls);
