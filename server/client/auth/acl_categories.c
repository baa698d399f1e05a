#include "server/client/auth/acl_categories.h"

#include <assert.h>
#include <string.h>

#include "server/client/redis/arguments.h"

const char *const command_categories[] = {
    "keyspace",  "read",        "write",       "set",       "sortedset", "list", "hash", "string",
    "bitmap",    "hyperloglog", "stream",      "pubsub",    "admin",     "fast", "slow", "blocking",
    "dangerous", "connection",  "transaction", "scripting", "raftkv",    NULL,
};

/* Whether one of the words, each between spaces, is `name`. */
static bool has_word(const char *words, const char *name)
{
    const size_t size = strlen(name);

    for (const char *at = words; (at = strstr(at, name)) != NULL; at += size)
        if (at[-1] == ' ' && at[size] == ' ')
            return true;
    return false;
}

/* Most groups of commands are a category. */
static const char *category_of(const struct command *command)
{
    static const char *const others[][2] = { { "generic", "keyspace" },
                                             { "transactions", "transaction" },
                                             { "sorted-set", "sortedset" },
                                             { "server", "" } };

    if (command->acl_category != NULL)
        return command->acl_category;
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (strcmp(command->group, others[i][0]) == 0)
            return others[i][1];
    return command->group;
}

/* -- Subcommands ------------------------------------------------------------------------------- */

/* The commands with subcommands: those of Redis 7.0 and of its Sentinel, offered here or not, and
 * those that only we have. All have HELP besides, which is in none of these categories. */
static const struct container {
    const char *name;
    const char *read, *write, *admin, *others; /* its subcommands, by category; NULL: none */
} containers[] = {
    { "acl", .admin = " deluser dryrun getuser list load log save setuser users ",
      .others = " cat genpass whoami " },
    { "client", .admin = " kill list no-evict pause unblock unpause ",
      .others = " caching getname getredir id info no-touch reply setinfo setname tracking"
                " trackinginfo " },
    { "cluster",
      .admin = " addslots addslotsrange bumpepoch count-failure-reports delslots delslotsrange"
               " failover flushslots forget meet replicas replicate reset saveconfig"
               " set-config-epoch setslot slaves ",
      .others = " countkeysinslot getkeysinslot info keyslot links myid nodes shards slots " },
    { "command", .others = " count docs getkeys getkeysandflags info list " },
    { "config", .admin = " get resetstat rewrite set " },
    { "function", .write = " delete flush load restore ", .others = " dump kill list stats " },
    { "latency", .admin = " doctor graph histogram history latest reset " },
    { "memory", .read = " usage ", .others = " doctor malloc-stats purge stats " },
    { "module", .admin = " list load loadex unload " },
    { "object", .read = " encoding freq idletime refcount " },
    { "pubsub", .others = " channels numpat numsub shardchannels shardnumsub " },
    { "script", .others = " debug exists flush kill load " },
    { "sentinel",
      .others = " ckquorum config debug failover flushconfig get-master-addr-by-name info-cache"
                " is-master-down-by-addr master masters monitor myid pending-scripts remove"
                " replicas reset sentinels set simulate-failure slaves " },
    { "slowlog", .admin = " get len reset " },
    { "xgroup", .write = " create createconsumer delconsumer destroy setid " },
    { "xinfo", .read = " consumers groups stream " },
};

static const struct container *find_container(const char *name)
{
    for (size_t i = 0; i < sizeof containers / sizeof containers[0]; i++)
        if (*name == *containers[i].name && strcmp(name, containers[i].name) == 0)
            return &containers[i];
    return NULL;
}

/* `subcommand` NULL: whether there is any. */
static bool is_one_of(const struct kv_argument *subcommand, const char *words)
{
    char name[32];

    if (words == NULL || subcommand == NULL)
        return words != NULL;
    for (const char *at = words + 1; *at != '\0'; at += strlen(name) + 1) {
        const size_t size = strcspn(at, " ");
        assert(size < sizeof name);
        memcpy(name, at, size);
        name[size] = '\0';
        if (argument_is(subcommand, name))
            return true;
    }
    return false;
}

bool command_has_subcommands(const char *name)
{
    return find_container(name) != NULL;
}

bool command_has_subcommand(const char *name, const struct kv_argument *subcommand)
{
    const struct container *container = find_container(name);

    return container != NULL &&
           (argument_is(subcommand, "help") || is_one_of(subcommand, container->read) ||
            is_one_of(subcommand, container->write) || is_one_of(subcommand, container->admin) ||
            is_one_of(subcommand, container->others));
}

bool command_subcommand_at(const char *name, size_t i, struct kv_argument *subcommand)
{
    const struct container *container = find_container(name);

    if (container == NULL)
        return false;
    const char *const lists[] = { " help ", container->read, container->write, container->admin,
                                  container->others };
    for (size_t k = 0; k < sizeof lists / sizeof lists[0]; k++)
        for (const char *at = lists[k]; at != NULL && at[1] != '\0'; at = strchr(at + 1, ' '))
            if (i-- == 0) {
                *subcommand =
                    (struct kv_argument){ (const uint8_t *)at + 1, (uint32_t)strcspn(at + 1, " ") };
                return true;
            }
    return false;
}

/* -- Categories -------------------------------------------------------------------------------- */

static bool is_admin(const struct command *command, const struct kv_argument *subcommand)
{
    const struct container *container = find_container(command->name);

    return container != NULL ? is_one_of(subcommand, container->admin)
                             : (command->flags & COMMAND_ADMIN) != 0;
}

static bool reads(const struct command *command, const struct kv_argument *subcommand)
{
    const struct container *container = find_container(command->name);

    return container != NULL ? is_one_of(subcommand, container->read)
                             : (command_flags(command) & COMMAND_READONLY) != 0 &&
                                   kv_opcode_index((uint32_t)command->opcode) != 0;
}

static bool writes(const struct command *command, const struct kv_argument *subcommand)
{
    const struct container *container = find_container(command->name);

    return container != NULL ? is_one_of(subcommand, container->write)
                             : (command_flags(command) & COMMAND_WRITE) != 0;
}

bool command_is_in(const struct command *command, const struct kv_argument *subcommand,
                   const char *category)
{
    if (strcmp(category, "write") == 0)
        return writes(command, subcommand);
    if (strcmp(category, "read") == 0)
        return reads(command, subcommand);
    if (strcmp(category, "fast") == 0)
        return (command->flags & COMMAND_FAST) != 0;
    if (strcmp(category, "slow") == 0)
        return (command->flags & COMMAND_FAST) == 0;
    if (strcmp(category, "blocking") == 0)
        return (command->flags & COMMAND_BLOCKING) != 0;
    if (strcmp(category, "admin") == 0)
        return is_admin(command, subcommand);
    if (strcmp(category, "dangerous") == 0)
        return is_admin(command, subcommand) || (command->flags & COMMAND_DANGEROUS) != 0;
    if (strcmp(category, "raftkv") == 0)
        return strcmp(command->group, "raftkv") == 0;
    return strcmp(category, category_of(command)) == 0;
}

bool command_is_elsewhere(const char *name)
{
    static const char names[] =
        " @geo bgrewriteaof bgsave debug dump failover fcall fcall_ro geoadd"
        " geodist geohash geopos georadius georadius_ro georadiusbymember"
        " georadiusbymember_ro geosearch geosearchstore lastsave lolwut migrate module"
        " monitor pfdebug pfselftest psync replconf replicaof"
        " restore restore-asking save shutdown slaveof sort sort_ro sync"
        " ";

    return has_word(names, name);
}
