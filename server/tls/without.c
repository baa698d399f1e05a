/* For builds without TLS (-Dtls=disabled): keys and certificates are refused. */
#include <assert.h>
#include <errno.h>

#include "server/tls/engine.h"
#include "server/tls/make.h"

static int refuse(struct error *error)
{
    return error_set(error, -ENOTSUP, "this program was built without TLS");
}

struct engine_context *engine_cluster_new(const struct secrets *keys, struct error *error)
{
    (void)keys;
    error_prefix(error, refuse(error), "ClusterKeyFile");
    return NULL;
}

struct engine_context *engine_certified_new(enum tls_side side, struct error *error)
{
    (void)side;
    refuse(error);
    return NULL;
}

int engine_certify(struct engine_context *context, const struct engine_papers *papers,
                   struct error *error)
{
    (void)context, (void)papers;
    return refuse(error);
}

int engine_describe(const struct engine_paper *paper, const char *host, uint64_t unix_ms,
                    struct tls_certificate *found, struct error *error)
{
    (void)paper, (void)host, (void)unix_ms, (void)found;
    return refuse(error);
}

int engine_trusts(const struct engine_papers *papers, struct error *error)
{
    (void)papers;
    return refuse(error);
}

void engine_context_free(struct engine_context *context)
{
    assert(context == NULL);
}

/* No connection gets here without a context. */
struct engine *engine_new(struct engine_context *context, enum tls_side side, uint64_t unix_ms,
                          struct buffer *in, struct buffer *out)
{
    (void)context, (void)side, (void)unix_ms, (void)in, (void)out;
    return NULL;
}

void engine_free(struct engine *engine)
{
    assert(engine == NULL);
}

ptrdiff_t engine_read(struct engine *engine, void *bytes, size_t size)
{
    (void)engine, (void)bytes, (void)size;
    return -EPROTO;
}

bool engine_is_at_end(struct engine *engine)
{
    (void)engine;
    return true;
}

bool engine_has_rest(const struct engine *engine)
{
    (void)engine;
    return false;
}

bool engine_is_open(const struct engine *engine)
{
    (void)engine;
    return false;
}

int engine_write(struct engine *engine, const void *bytes, size_t size)
{
    (void)engine, (void)bytes, (void)size;
    return -EPROTO;
}

void engine_end(struct engine *engine)
{
    (void)engine;
}

int engine_expect(struct engine *engine, const char *host)
{
    (void)engine, (void)host;
    return -ENOTSUP;
}

bool engine_user(const struct engine *engine, uint64_t unix_ms, char user[TLS_USER_MAX])
{
    (void)engine, (void)unix_ms;
    user[0] = '\0';
    return false;
}

bool engine_shows_other(const struct engine *engine)
{
    (void)engine;
    return false;
}

const char *engine_reason(const struct engine *engine)
{
    (void)engine;
    return NULL;
}

int tls_make_authority(const struct tls_order *order, struct tls_identity *made,
                       struct error *error)
{
    (void)order, (void)made;
    return refuse(error);
}

int tls_make_certificate(const struct tls_identity *authority, const struct tls_order *order,
                         struct tls_identity *made, struct error *error)
{
    (void)authority, (void)order, (void)made;
    return refuse(error);
}

int tls_read_hosts(const char *certificate, char *hosts, size_t size, struct error *error)
{
    (void)certificate;
    if (size > 0)
        hosts[0] = '\0';
    return refuse(error);
}

int tls_make_cluster_key(char key[TLS_CLUSTER_KEY_MAX], struct error *error)
{
    key[0] = '\0';
    return refuse(error);
}
