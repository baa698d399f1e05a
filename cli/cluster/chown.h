/* If root creates files for a node that runs as another user, gives them to that user. */
#pragma once

#include <sys/types.h>

#include "cli/cli.h"

struct owner {
    /* the new folder, or its first parent that must be created too */
    char made[CONFIG_PATH_MAX + 16];
    char like[CONFIG_PATH_MAX + 16]; /* the owner of this folder gets the files */
};

/* Call it before creating `folder`. The owner will be that of the parent folder; or that of
 * `folder` itself, if it exists and does not belong to root. */
void chown_find(struct owner *owner, const char *folder);
/* Call it after creating the folder. Does nothing unless we are root and the owner is another user.
 * Files with several hard links stay as they are. Returns 0, or an exit code after printing the
 * reason. */
int chown_give(const struct owner *owner);
