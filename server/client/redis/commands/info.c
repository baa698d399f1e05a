/* Information about this node in the form of INFO and CONFIG GET: those of Redis's facts and
 * settings that apply here. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/redis/commands/rows.h"
#include "server/client/redis/pubsub/keyspace_events.h"
#include "server/client/redis/pubsub/subscriptions.h"
#include "server/client/redis/state.h"

/* -- CONFIG ------------------------------------------------------------------------------------ */

/* CONFIG SET setting value…: clients set only what Redis has for them. */
static enum step change_setting(struct client *client, const struct command_input *input)
{
    if (input->count != 4 || !argument_is(ARGUMENT(2), KEYSPACE_SETTING))
        session_reply_error(client, "ERR CONFIG SET failed - settings are in server.json");
    else if (!keyspace_set(client->clients, ARGUMENT(3)))
        session_reply_error(client, KEYSPACE_ERROR);
    else
        session_reply(client, KV_REPLY_OK);
    return STEP_DONE;
}

static bool is_setting(const struct command_input *input, const char *name)
{
    for (uint32_t i = 2; command_has(input, i); i++)
        if (argument_fits(ARGUMENT(i), name))
            return true;
    return false;
}

/* CONFIG GET pattern… */
static enum step get_settings(struct client *client, const struct command_input *input)
{
    const struct clients_limits *limits = &client->clients->limits;
    char value_max[32], clients_max[32], store_max[32], events[KEYSPACE_TEXT_MAX];
    const char *const settings[][2] = {
        { "save", "" },
        { "appendonly", "yes" },
        { "appendfsync", "always" },
        { "databases", "16" },
        { "maxmemory", store_max },
        { "maxmemory-policy", "noeviction" },
        { "maxclients", clients_max },
        { "proto-max-bulk-len", value_max },
        { KEYSPACE_SETTING, events },
        { "timeout", "0" }, /* idle clients are never closed */
    };
    bool is_wanted[sizeof settings / sizeof settings[0]];
    int64_t count = 0;

    snprintf(value_max, sizeof value_max, "%" PRIu32, limits->value_bytes);
    snprintf(clients_max, sizeof clients_max, "%" PRIu32, limits->connections);
    snprintf(store_max, sizeof store_max, "%" PRIu64, limits->store_bytes);
    keyspace_get(client->clients, events);
    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++) {
        is_wanted[i] = is_setting(input, settings[i][0]);
        count += is_wanted[i];
    }
    session_reply_map(client, count);
    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
        if (is_wanted[i])
            session_reply_pair(client, settings[i][0], settings[i][1]);
    return STEP_DONE;
}

/* Resets the counters in INFO, but not those of status and metrics. */
static enum step reset_counts(struct client *client, const struct command_input *input)
{
    (void)input;
    client->clients->counted_before = client->clients->stats;
    session_reply(client, KV_REPLY_OK);
    return STEP_DONE;
}

const struct subcommand session_config[] = {
    { "get", -3, get_settings },
    { "resetstat", 2, reset_counts },
    { "set", -4, change_setting },
    { .name = NULL },
};

/* -- SLOWLOG and LATENCY ----------------------------------------------------------------------- */

static enum step reply_none(struct client *client, const struct command_input *input)
{
    (void)input;
    session_reply_array(client, 0);
    return STEP_DONE;
}

static enum step reply_zero(struct client *client, const struct command_input *input)
{
    (void)input;
    session_reply_number(client, 0);
    return STEP_DONE;
}

static enum step reply_ok(struct client *client, const struct command_input *input)
{
    (void)input;
    session_reply(client, KV_REPLY_OK);
    return STEP_DONE;
}

const struct subcommand session_slowlog[] = {
    { "get", -2, reply_none },
    { "len", 2, reply_zero },
    { "reset", 2, reply_ok },
    { .name = NULL },
};

static enum step reply_empty_map(struct client *client, const struct command_input *input)
{
    (void)input;
    session_reply_map(client, 0);
    return STEP_DONE;
}

static enum step reply_line(struct client *client, const char *line)
{
    session_reply_lines(client, line, strlen(line));
    return STEP_DONE;
}

static enum step point_to_metrics(struct client *client, const struct command_input *input)
{
    (void)input;
    return reply_line(client,
                      "No latencies are kept here: the metrics have them, and `raftkv status` "
                      "names what is slow.\n");
}

const struct subcommand session_latency[] = {
    { "doctor", 2, point_to_metrics }, { "histogram", -2, reply_empty_map },
    { "history", 3, reply_none },      { "latest", 2, reply_none },
    { "reset", -2, reply_zero },       { .name = NULL },
};

/* -- MEMORY and OBJECT: what is no question to the store --------------------------------------- */

static enum step ask_status(struct client *client, const struct command_input *input)
{
    return session_ask_status(client, input);
}

static enum step point_to_limits(struct client *client, const struct command_input *input)
{
    (void)input;
    return reply_line(client,
                      "Memory is limited by StoreBytes and ClientMemoryBytes in server.json. "
                      "`raftkv status` says so when it runs out.\n");
}

static enum step reply_no_allocator(struct client *client, const struct command_input *input)
{
    (void)input;
    return reply_line(client, "Stats not supported for the current allocator");
}

const struct subcommand session_memory[] = {
    { "doctor", 2, point_to_limits }, { "malloc-stats", 2, reply_no_allocator },
    { "purge", 2, reply_ok }, /* there is nothing to purge */
    { "stats", 2, ask_status },       { .name = NULL },
};

const struct subcommand session_object[] = {
    { .name = NULL }, /* only HELP */
};

/* -- INFO -------------------------------------------------------------------------------------- */

/* The number in the line "name number\n"; 0 if there is no such line. */
static const char *find_value(const char *lines, const char *name)
{
    size_t name_size = strlen(name);

    for (const char *line = lines; *line != '\0'; line = strchr(line, '\n') + 1)
        if (strncmp(line, name, name_size) == 0 && line[name_size] == ' ')
            return line + name_size + 1;
    return "";
}

static uint64_t find_number(const char *lines, const char *name)
{
    return strtoull(find_value(lines, name), NULL, 10);
}

/* The client port in the line "address HOST CLIENTPORT LOGPORT". */
static uint64_t find_port(const char *lines)
{
    const char *line = strstr(lines, "\naddress ");
    const char *port = line == NULL ? NULL : strchr(line + strlen("\naddress "), ' ');

    return port == NULL ? 0 : strtoull(port, NULL, 10);
}

/* A line "name:value". The value is `value`, or a number from a line of status, divided by
 * `divisor`. */
struct info_line {
    const char *name, *value, *status;
    uint64_t divisor;
};
#define FACT(name, value) \
    { \
        name, value, NULL, 1 \
    }
#define STATUS(name, line) \
    { \
        name, NULL, line, 1 \
    }

#define INFO_LINES_MAX 16
/* clang-format off */
static const struct info_section {
    const char *name, *title;
    struct info_line lines[INFO_LINES_MAX];
} sections[] = {
    { "server", "Server", {
        FACT("redis_version", SESSION_REDIS_VERSION),
        FACT("redis_mode", "standalone"),
        FACT("raftkv_version", RAFTKV_VERSION),
        FACT("arch_bits", UINTPTR_MAX > UINT32_MAX ? "64" : "32"),
        { "uptime_in_seconds", NULL, "uptime_ms", 1000 },
        { "uptime_in_days", NULL, "uptime_ms", 86400000 } } },
    { "clients", "Clients", {
        STATUS("connected_clients", "clients"),
        STATUS("blocked_clients", "clients_waiting") } },
    { "memory", "Memory", {
        STATUS("used_memory", "store_bytes"),
        FACT("maxmemory_policy", "noeviction") } },
    { "persistence", "Persistence", {
        FACT("loading", "0"),
        /* Every acknowledged write is saved. */
        FACT("rdb_changes_since_last_save", "0"),
        FACT("rdb_bgsave_in_progress", "0"),
        { "rdb_last_save_time", NULL, "wall_clock_ms", 1000 },
        FACT("rdb_last_bgsave_status", "ok"),
        FACT("rdb_last_bgsave_time_sec", "-1"),
        FACT("rdb_current_bgsave_time_sec", "-1"),
        FACT("aof_enabled", "1"),
        FACT("aof_rewrite_in_progress", "0"),
        FACT("aof_last_bgrewrite_status", "ok"),
        FACT("aof_last_write_status", "ok") } },
    { "stats", "Stats", {
        FACT("evicted_keys", "0") } },
    /* Every node accepts every request, and clients send writes only to a master. */
    { "replication", "Replication", {
        FACT("role", "master"),
        STATUS("connected_slaves", "peers_up"),
        STATUS("master_repl_offset", "commit_index") } },
    { "cluster", "Cluster", {
        FACT("cluster_enabled", "0") } },
    { "keyspace", "Keyspace", { FACT(NULL, NULL) } },
};
/* clang-format on */
#define SECTION_COUNT (sizeof sections / sizeof sections[0])

#define INFO_SIZE_MAX 8192

struct info_text {
    char bytes[INFO_SIZE_MAX];
    size_t size;
};

static void put(struct info_text *text, const char *before, const char *name, const char *between,
                const char *value)
{
    int size = snprintf(text->bytes + text->size, sizeof text->bytes - text->size, "%s%s%s%s\r\n",
                        before, name, between, value);

    text->size += (size_t)size;
    assert(text->size < sizeof text->bytes);
}

static void put_number(struct info_text *text, const char *name, uint64_t number)
{
    char value[32];

    snprintf(value, sizeof value, "%" PRIu64, number);
    put(text, "", name, ":", value);
}

static void put_database(struct info_text *text, uint64_t number, uint64_t keys, uint64_t expiring)
{
    char value[96];

    snprintf(value, sizeof value, "db%" PRIu64 ":keys=%" PRIu64 ",expires=%" PRIu64 ",avg_ttl=0",
             number, keys, expiring);
    put(text, value, "", "", "");
}

/* Reads the next of the databases in a line of status, "1:20:0,5:1:1": number, keys, and how
 * many of these expire. Returns false at its end: no number follows there, but the name of the next
 * line. */
static bool next_database(const char **at, uint64_t found[static 3])
{
    for (int i = 0; i < 3; i++) {
        char *end;
        found[i] = strtoull(*at, &end, 10);
        if (end == *at)
            return false;
        *at = end + (*end == ':' || *end == ',');
    }
    return true;
}

/* Adds a line for each database that has keys. Status tells the keys of all, and of those other
 * than 0. */
static void put_databases(struct info_text *text, const char *lines)
{
    const char *others = find_value(lines, "databases");
    uint64_t keys = find_number(lines, "keys"), expiring = find_number(lines, "keys_expiring");
    uint64_t other[3];

    for (const char *at = others; next_database(&at, other);) {
        keys -= other[1];
        expiring -= other[2];
    }
    if (keys > 0)
        put_database(text, 0, keys, expiring);
    while (next_database(&others, other))
        put_database(text, other[0], other[1], other[2]);
}

/* Adds lines that are neither constants nor lines of status. */
static void put_rest(struct info_text *text, const char *section, const struct client *client,
                     const char *lines)
{
    const struct clients *clients = client->clients;
    const struct clients_stats *now = &clients->stats, *before = &clients->counted_before;
    char run_id[SESSION_RUN_ID_SIZE];

    if (strcmp(section, "server") == 0) {
        session_print_run_id(find_number(lines, "id"), run_id);
        put(text, "", "run_id", ":", run_id);
        put_number(text, "process_id", os_process_id(clients->os));
        put_number(text, "tcp_port", find_port(lines));
    } else if (strcmp(section, "memory") == 0) {
        put_number(text, "maxmemory", clients->limits.store_bytes);
    } else if (strcmp(section, "stats") == 0) {
        put_number(text, "total_connections_received", now->accepted - before->accepted);
        put_number(text, "total_commands_processed", now->requests - before->requests);
        put_number(text, "rejected_connections", now->refused - before->refused);
        put_number(text, "pubsub_channels",
                   clients->redis->subscriptions->topic_count[OF_CHANNELS]);
        put_number(text, "pubsub_patterns",
                   clients->redis->subscriptions->topic_count[OF_PATTERNS]);
    } else if (strcmp(section, "keyspace") == 0) {
        put_databases(text, lines);
    }
}

static void put_section(struct info_text *text, const struct info_section *section,
                        const struct client *client, const char *lines)
{
    put(text, text->size > 0 ? "\r\n# " : "# ", section->title, "", "");
    for (int i = 0; i < INFO_LINES_MAX && section->lines[i].name != NULL; i++) {
        const struct info_line *line = &section->lines[i];
        if (line->value != NULL)
            put(text, "", line->name, ":", line->value);
        else
            put_number(text, line->name, find_number(lines, line->status) / line->divisor);
    }
    put_rest(text, section->name, client, lines);
}

/* INFO [section…] */
static bool is_wanted(const struct command_input *input, const struct info_section *section)
{
    bool is_wanted = input->count == 1;

    for (uint32_t i = 1; command_has(input, i); i++)
        is_wanted |= argument_is(ARGUMENT(i), section->name) || argument_is(ARGUMENT(i), "all") ||
                     argument_is(ARGUMENT(i), "default") || argument_is(ARGUMENT(i), "everything");
    return is_wanted;
}

static void put_info(struct client *client, const char *lines)
{
    struct info_text text = { .size = 0 };

    for (size_t i = 0; i < SECTION_COUNT; i++)
        if (is_wanted(client->session->input, &sections[i]))
            put_section(&text, &sections[i], client, lines);
    session_reply_lines(client, text.bytes, text.size);
}

/* MEMORY STATS */
static void put_memory(struct client *client, const char *lines)
{
    uint64_t keys = find_number(lines, "keys"), bytes = find_number(lines, "store_bytes");
    uint64_t buffers = find_number(lines, "clients_memory_bytes");
    const struct {
        const char *name;
        uint64_t number;
    } facts[] = {
        { "total.allocated", bytes + buffers },
        { "clients.normal", buffers },
        { "dataset.bytes", bytes },
        { "keys.count", keys },
        { "keys.bytes-per-key", keys == 0 ? 0 : bytes / keys },
    };

    session_reply_map(client, sizeof facts / sizeof facts[0]);
    for (size_t i = 0; i < sizeof facts / sizeof facts[0]; i++) {
        session_reply_text(client, facts[i].name);
        session_reply_number(client, (int64_t)facts[i].number);
    }
}

void session_print_run_id(uint64_t id, char run_id[static SESSION_RUN_ID_SIZE])
{
    snprintf(run_id, SESSION_RUN_ID_SIZE, "%040" PRIu64, id);
}

void session_put_status(struct client *client, const char *lines)
{
    const struct kv_argument *name = &client->session->input->arguments[0];

    if (argument_is(name, "info"))
        put_info(client, lines);
    else if (argument_is(name, "memory"))
        put_memory(client, lines);
    else
        session_reply_lines(client, lines, strlen(lines));
}

const struct command info_commands[] = {
    { "config", "value [value+]", SUBCOMMANDS(config), 0, "server", "2.0.0",
      "read settings by their names in Redis, or change notify-keyspace-events: GET SET "
      "RESETSTAT" },
    { "info", "[value+]", HERE(ask_status), DANGEROUS, "server", "1.0.0",
      "return facts about this node" },
    { "latency", "value [value+]", SUBCOMMANDS(latency), 0, "server", "2.8.13",
      "report no latency events, since raftkv records none: HISTORY LATEST RESET HISTOGRAM "
      "DOCTOR" },
    { "raftkv.status", "", HERE(ask_status), READONLY | DANGEROUS, "raftkv", "7.0.0",
      "return this node's status, a name and a value on each line", .acl_model = "info" },
    { "slowlog", "value [value+]", SUBCOMMANDS(slowlog), 0, "server", "2.2.12",
      "report no slow commands, since raftkv names those in its log: GET LEN RESET" },
};
