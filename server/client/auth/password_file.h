/* The valid client passwords: the lines of a file (PasswordFile). The file is read again when a
 * client sends a password, at most once a second. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/secrets.h"

struct passwords {
    struct os *os;
    const char *file; /* borrowed */
    uint64_t read_ns;
    bool is_stale;        /* the file cannot be read now; the old passwords stay valid */
    struct secrets valid; /* the last valid content of the file */
};

/* Returns 0, or -errno with `error` set if the file cannot be read, is too long, or has no
 * password. */
int passwords_read(struct passwords *passwords, struct os *os, const char *file,
                   struct error *error);
/* Reads the file again, at most once a second. Returns false, with `error` set, if it cannot be
 * read. */
bool passwords_refresh(struct passwords *passwords, struct error *error);
/* Takes equally long for wrong and right passwords. */
bool passwords_accept(const struct passwords *passwords, const uint8_t *given, size_t size);
