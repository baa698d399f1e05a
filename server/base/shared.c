#include "server/base/shared.h"

#include <assert.h>
#include <stdlib.h>

struct shared *shared_new(struct os *os, size_t size)
{
    struct shared *shared = malloc(sizeof *shared + size);
    if (shared == NULL)
        return NULL;
    os_expect_use(os, shared, sizeof *shared + size);
    shared->holders = 1;
    return shared;
}

struct shared *shared_resize(struct shared *shared, size_t size)
{
    assert(shared == NULL || shared->holders == 1);
    shared = realloc(shared, sizeof *shared + size);
    if (shared != NULL)
        shared->holders = 1;
    return shared;
}

struct shared *shared_hold(struct shared *shared)
{
    assert(shared->holders > 0);
    shared->holders++;
    return shared;
}

void shared_drop(struct shared *shared)
{
    if (shared == NULL)
        return;
    assert(shared->holders > 0);
    if (--shared->holders == 0)
        free(shared);
}
