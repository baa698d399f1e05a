/* Replaces the interpreter in programs that are built without Lua. */
#include <stdlib.h>

#include "server/script/script.h"
#include "server/script/stored_reply.h"

struct scripts {
    char nothing;
};

static const char missing[] =
    "ERR this node was built without scripts: build it with -Dlua=enabled";

const char *scripts_lack(void)
{
    return missing + sizeof "ERR";
}

struct scripts *scripts_new(const struct script_host *host, size_t memory_max)
{
    (void)host, (void)memory_max;
    return calloc(1, sizeof(struct scripts));
}

void scripts_free(struct scripts *scripts)
{
    free(scripts);
}

void scripts_run(struct scripts *scripts, const struct script *script, struct buffer *answer)
{
    (void)scripts, (void)script;
    stored_reply_put_error(answer, missing);
}

bool scripts_are_clean(const struct scripts *scripts)
{
    (void)scripts;
    return true;
}

void scripts_clean(struct scripts *scripts)
{
    (void)scripts;
}

const char *scripts_learn(struct scripts *scripts, const void *source, size_t size, bool is_loaded)
{
    (void)scripts, (void)source, (void)size;
    return is_loaded ? missing : NULL;
}

bool scripts_find(struct scripts *scripts, const struct kv_argument *hash,
                  struct known_script *found)
{
    (void)scripts, (void)hash, (void)found;
    return false;
}

void scripts_forget(struct scripts *scripts)
{
    (void)scripts;
}
