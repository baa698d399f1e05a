#include "server/base/typed_file.h"

#include <errno.h>
#include <stdlib.h>

static int decode(const char *key, const char *file, const char *bytes, size_t size, char *text,
                  size_t *text_size, struct error *error)
{
    if (encoding_decode(bytes, size, text, text_size) != NULL)
        return error_set(error, -EINVAL, "%s: %s begins as UTF-16, and is none", key, file);
    return 0;
}

int typed_file_read(struct os *os, const char *key, const char *file, size_t bytes_max, char *text,
                    size_t *text_size, bool *is_public, struct error *error)
{
    int fd = os_open(os, file, OS_READ);

    if (fd < 0)
        return error_set_errno(error, fd, "%s: %s cannot be opened", key, file);
    *is_public = os_is_public(os, fd);
    char *bytes = malloc(bytes_max + 1);
    ptrdiff_t size = bytes == NULL ? -ENOMEM : os_pread(os, fd, bytes, bytes_max + 1, 0);
    (void)os_close(os, fd); /* it was only read */
    int code = 0;
    if (size < 0)
        code = error_set_errno(error, (int)size, "%s: %s cannot be read", key, file);
    else if ((size_t)size > bytes_max)
        code = error_set(error, -EFBIG, "%s: %s is longer than %zu bytes", key, file, bytes_max);
    else
        code = decode(key, file, bytes, (size_t)size, text, text_size, error);
    free(bytes);
    return code;
}
