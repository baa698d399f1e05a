#include "server/client/auth/password_file.h"

#define READ_AGAIN_NS 1000000000u

int passwords_read(struct passwords *passwords, struct os *os, const char *file,
                   struct error *error)
{
    int code = secrets_read(&passwords->valid, os, "PasswordFile", file, error);

    if (code < 0)
        return code;
    passwords->os = os;
    passwords->file = file;
    passwords->read_ns = os_now_ns(os);
    passwords->is_stale = false;
    return 0;
}

bool passwords_refresh(struct passwords *passwords, struct error *error)
{
    uint64_t now_ns = os_now_ns(passwords->os);

    if (now_ns - passwords->read_ns < READ_AGAIN_NS)
        return true;
    passwords->read_ns = now_ns;
    passwords->is_stale = passwords_read(passwords, passwords->os, passwords->file, error) < 0;
    return !passwords->is_stale;
}

/* Always compares all bytes of `given`, so that the time does not depend on them. */
static bool is_equal(const uint8_t *given, size_t size, const char *password, size_t password_size)
{
    size_t differs = size ^ password_size;

    for (size_t i = 0; i < size; i++)
        differs |= given[i] ^ (uint8_t)password[i % password_size];
    return differs == 0;
}

bool passwords_accept(const struct passwords *passwords, const uint8_t *given, size_t size)
{
    const char *line;
    size_t at = 0, line_size;
    bool is_right = false;

    while (secrets_next(&passwords->valid, &at, &line, &line_size))
        is_right |= is_equal(given, size, line, line_size);
    return is_right;
}
