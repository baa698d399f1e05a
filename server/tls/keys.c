/* The keys that the nodes of a cluster share. */
#include <errno.h>

#include "server/tls/context.h"

static int check_keys(const struct secrets *keys, const char *file, struct error *error)
{
    const char *line;
    size_t at = 0, size;

    while (secrets_next(keys, &at, &line, &size))
        if (size < TLS_KEY_BYTES_MIN)
            return error_set(error, -EINVAL,
                             "ClusterKeyFile: a line of %s has less than %d characters: make a key "
                             "with: openssl rand -hex 32",
                             file, TLS_KEY_BYTES_MIN);
    return 0;
}

int tls_read_keys(struct secrets *keys, struct os *os, const char *file, struct error *error)
{
    int code = secrets_read(keys, os, "ClusterKeyFile", file, error);

    return code == 0 ? check_keys(keys, file, error) : code;
}

int tls_cluster_read(struct tls_context *context, const char *file, struct error *error)
{
    struct secrets keys;
    int code = tls_read_keys(&keys, context->os, file, error);

    if (code == 0)
        context->keys = keys;
    return code;
}

struct tls_context *tls_cluster_new(struct os *os, const char *file, struct error *error)
{
    struct tls_context *context = tls_context_new(os, error);

    if (context != NULL && tls_cluster_read(context, file, error) == 0)
        context->engines = engine_cluster_new(&context->keys, error);
    if (context != NULL && context->engines != NULL)
        return context;
    tls_context_free(context);
    return NULL;
}
