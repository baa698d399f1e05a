#include "server/client/redis/commands/sentinel.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/glob.h"
#include "server/client/redis/commands/pubsub.h"
#include "server/client/redis/commands/rows.h"
#include "server/client/redis/pubsub/subscriptions.h"
#include "server/client/redis/state.h"

#define MEMBERS_MAX 32

struct member_line {
    char id[16], role[16], host[256], port[8];
    bool is_down;
};

struct member_lines {
    uint64_t own_id;
    int count, voters;
    int own;    /* this node; -1: not a member */
    int leader; /* -1: unknown */
    int master; /* the leader, or the node to name instead; -1: none */
    struct member_line items[MEMBERS_MAX];
};

static void take_word(const char **text, char *word, size_t size)
{
    size_t length = strcspn(*text, " ");

    snprintf(word, size, "%.*s", (int)length, *text);
    *text += length + ((*text)[length] == ' ');
}

/* Parses "<id> <role> <host> <clientport> <logport> [<word>...] ". Returns true if the member
 * leads. */
static bool read_member(const char *line, struct member_line *member)
{
    const char *rest = line;

    take_word(&rest, member->id, sizeof member->id);
    take_word(&rest, member->role, sizeof member->role);
    take_word(&rest, member->host, sizeof member->host);
    take_word(&rest, member->port, sizeof member->port);
    member->is_down = strstr(line, " down ") != NULL;
    return strstr(line, " leads ") != NULL;
}

static void read_members(const char *text, uint64_t own_id, struct member_lines *members)
{
    members->own_id = own_id;
    members->count = members->voters = 0;
    members->own = members->leader = -1;
    for (; *text != '\0' && members->count < MEMBERS_MAX; members->count++) {
        struct member_line *member = &members->items[members->count];
        size_t size = strcspn(text, "\n");
        char line[512];
        snprintf(line, sizeof line, "%.*s ", (int)size, text);
        text += size + (text[size] == '\n');
        if (read_member(line, member))
            members->leader = members->count;
        if (strtoull(member->id, NULL, 10) == own_id)
            members->own = members->count;
        members->voters += strcmp(member->role, "learner") != 0;
    }
    members->master = members->leader >= 0 ? members->leader
                      : members->own >= 0  ? members->own
                                           : members->count - 1; /* this node was removed: any */
}

static void reply_host_and_port(struct client *client, const struct member_line *member)
{
    session_reply_text(client, member->host);
    session_reply_text(client, member->port);
}

/* -- ROLE, WAIT -------------------------------------------------------------------------------- */

/* Every node accepts writes, so each says that it is the master and the others are its replicas. */
static void reply_role(struct client *client, const struct member_lines *members)
{
    session_reply_array(client, 3);
    session_reply_text(client, "master");
    session_reply_number(client, 0);
    session_reply_array(client, members->count - (members->own >= 0));
    for (int i = 0; i < members->count; i++) {
        if (i == members->own)
            continue;
        session_reply_array(client, 3);
        reply_host_and_port(client, &members->items[i]);
        session_reply_text(client, "0");
    }
}

/* WAIT and WAITAOF. All writes of this connection are acknowledged, so a majority has them on disk.
 * The reply is the number of other nodes in that majority. */
static void reply_copies(struct client *client, const struct member_lines *members, bool with_own)
{
    if (with_own) {
        session_reply_array(client, 2);
        session_reply_number(client, 1);
    }
    session_reply_number(client, members->voters / 2);
}

/* -- The service ------------------------------------------------------------------------------- */

/* The service name in server.json, or that of Redis's own example, which clients look for. */
static const char *service_of(const struct clients *clients)
{
    return clients->limits.service != NULL ? clients->limits.service : "mymaster";
}

/* Logs a warning: applications that use two service names would share one store, and could read and
 * clear each other's keys. */
static void note_another(struct clients *clients, const char *name)
{
    struct sentinel *sentinel = &clients->redis->sentinel;
    char why[256];

    if (sentinel->has_noted_another)
        return;
    sentinel->has_noted_another = true;
    snprintf(why, sizeof why,
             "'%s' and '%s' are one store here: name the right one in server.json (ServiceName), "
             "and the other is refused",
             sentinel->asked, name);
    clients->owner.on_note(clients->owner.context, "clients ask for two Sentinel services", why);
}

/* Whether this node serves this name. Without a name in server.json, it serves any. */
static bool is_served(struct clients *clients, const struct kv_argument *argument)
{
    struct sentinel *sentinel = &clients->redis->sentinel;
    char name[SENTINEL_SERVICE_MAX + 1];

    snprintf(name, sizeof name, "%.*s", (int)argument->size, (const char *)argument->bytes);
    if (clients->limits.service != NULL)
        return strcmp(name, clients->limits.service) == 0;
    if (sentinel->asked[0] == '\0')
        memcpy(sentinel->asked, name, sizeof name);
    else if (strcmp(name, sentinel->asked) != 0)
        note_another(clients, name);
    return true;
}

/* -- What is known of a node ------------------------------------------------------------------- */

enum { MASTER = 1, REPLICA = 2, SENTINEL = 4, ANY = 7 };
enum fact { CONSTANT, NAME, HOST, PORT, RUN_ID, FLAGS, OTHERS, QUORUM, MASTER_HOST, MASTER_PORT };
#define FACT_COUNT (MASTER_PORT + 1)

/* In the order of a Sentinel. Facts that only a Sentinel measures are 0. */
static const struct {
    const char *name;
    unsigned kinds; /* kinds of nodes that have this field */
    enum fact fact;
    const char *constant;
} fields[] = {
    { "name", ANY, NAME, NULL },
    { "ip", ANY, HOST, NULL },
    { "port", ANY, PORT, NULL },
    { "runid", ANY, RUN_ID, NULL },
    { "flags", ANY, FLAGS, NULL },
    { "link-pending-commands", ANY, CONSTANT, "0" },
    { "link-refcount", ANY, CONSTANT, "1" },
    { "last-ping-sent", ANY, CONSTANT, "0" },
    { "last-ok-ping-reply", ANY, CONSTANT, "0" },
    { "last-ping-reply", ANY, CONSTANT, "0" },
    { "down-after-milliseconds", ANY, CONSTANT, "0" },
    { "info-refresh", MASTER | REPLICA, CONSTANT, "0" },
    { "role-reported", MASTER | REPLICA, FLAGS, NULL },
    { "role-reported-time", MASTER | REPLICA, CONSTANT, "0" },
    { "config-epoch", MASTER, CONSTANT, "0" },
    { "num-slaves", MASTER, OTHERS, NULL },
    { "num-other-sentinels", MASTER, OTHERS, NULL },
    { "quorum", MASTER, QUORUM, NULL },
    { "failover-timeout", MASTER, CONSTANT, "0" },
    { "parallel-syncs", MASTER, CONSTANT, "1" },
    { "master-link-down-time", REPLICA, CONSTANT, "0" },
    { "master-link-status", REPLICA, CONSTANT, "ok" },
    { "master-host", REPLICA, MASTER_HOST, NULL },
    { "master-port", REPLICA, MASTER_PORT, NULL },
    { "slave-priority", REPLICA, CONSTANT, "100" },
    { "slave-repl-offset", REPLICA, CONSTANT, "0" },
    { "replica-announced", REPLICA, CONSTANT, "1" },
    { "last-hello-message", SENTINEL, CONSTANT, "0" },
    { "voted-leader", SENTINEL, CONSTANT, "?" },
    { "voted-leader-epoch", SENTINEL, CONSTANT, "0" },
};
#define FIELD_COUNT (sizeof fields / sizeof fields[0])

static void describe(struct client *client, const struct member_lines *members, int i,
                     unsigned kind)
{
    const struct member_line *member = &members->items[i];
    const struct member_line *master = kind == REPLICA ? &members->items[members->master] : member;
    char address[sizeof member->host + sizeof member->port], run_id[SESSION_RUN_ID_SIZE],
        others[16], quorum[16];
    const char *const facts[FACT_COUNT] = {
        [NAME] = kind == MASTER    ? service_of(client->clients)
                 : kind == REPLICA ? address
                                   : run_id,
        [HOST] = member->host,
        [PORT] = member->port,
        [RUN_ID] = run_id,
        [FLAGS] = kind == MASTER    ? "master"
                  : kind == REPLICA ? "slave"
                                    : "sentinel",
        [OTHERS] = others,
        [QUORUM] = quorum,
        [MASTER_HOST] = master->host,
        [MASTER_PORT] = master->port,
    };
    int64_t count = 0;

    snprintf(address, sizeof address, "%s:%s", member->host, member->port);
    session_print_run_id(strtoull(member->id, NULL, 10), run_id);
    snprintf(others, sizeof others, "%d", members->count - 1);
    snprintf(quorum, sizeof quorum, "%d", members->voters / 2 + 1);
    for (size_t n = 0; n < FIELD_COUNT; n++)
        count += (fields[n].kinds & kind) != 0;
    session_reply_map(client, count);
    for (size_t n = 0; n < FIELD_COUNT; n++)
        if ((fields[n].kinds & kind) != 0)
            session_reply_pair(client, fields[n].name,
                               fields[n].fact == CONSTANT ? fields[n].constant
                                                          : facts[fields[n].fact]);
}

/* Lists all members except one, and except those that are known to be down. */
static enum step reply_others(struct client *client, const struct member_lines *members, int one,
                              unsigned kind)
{
    int64_t count = 0;

    for (int i = 0; i < members->count; i++)
        count += i != one && !members->items[i].is_down;
    session_reply_array(client, count);
    for (int i = 0; i < members->count; i++)
        if (i != one && !members->items[i].is_down)
            describe(client, members, i, kind);
    return STEP_DONE;
}

/* -- SENTINEL ---------------------------------------------------------------------------------- */

static const struct member_lines *members_of(const struct client *client)
{
    return client->session->members;
}

/* These reply with an error and return true if there is no such service, or if it has no master. */
static bool refuse_name(struct client *client, const struct kv_argument *name)
{
    if (members_of(client)->count > 0 && is_served(client->clients, name))
        return false;
    session_reply_error(client, "ERR No such master with that name");
    return true;
}

static bool refuse_master(struct client *client, const struct kv_argument *name)
{
    if (refuse_name(client, name))
        return true;
    if (members_of(client)->master < 0)
        session_reply_error(client, "NOQUORUM no leader is known");
    return members_of(client)->master < 0;
}

static enum step reply_address(struct client *client, const struct command_input *input)
{
    const struct member_lines *members = members_of(client);

    if (members->master < 0 || !is_served(client->clients, ARGUMENT(2))) {
        session_reply(client, KV_REPLY_NULL_ARRAY);
        return STEP_DONE;
    }
    session_reply_array(client, 2);
    reply_host_and_port(client, &members->items[members->master]);
    return STEP_DONE;
}

static enum step reply_master(struct client *client, const struct command_input *input)
{
    if (!refuse_master(client, ARGUMENT(2)))
        describe(client, members_of(client), members_of(client)->master, MASTER);
    return STEP_DONE;
}

static enum step reply_masters(struct client *client, const struct command_input *input)
{
    const struct member_lines *members = members_of(client);

    (void)input;
    session_reply_array(client, members->master >= 0);
    if (members->master >= 0)
        describe(client, members, members->master, MASTER);
    return STEP_DONE;
}

static enum step reply_replicas(struct client *client, const struct command_input *input)
{
    const struct member_lines *members = members_of(client);

    return refuse_master(client, ARGUMENT(2))
               ? STEP_DONE
               : reply_others(client, members, members->master, REPLICA);
}

static enum step reply_sentinels(struct client *client, const struct command_input *input)
{
    const struct member_lines *members = members_of(client);

    return refuse_name(client, ARGUMENT(2)) ? STEP_DONE
                                            : reply_others(client, members, members->own, SENTINEL);
}

static enum step check_quorum(struct client *client, const struct command_input *input)
{
    if (refuse_name(client, ARGUMENT(2)))
        return STEP_DONE;
    if (members_of(client)->leader >= 0)
        session_reply_status(client, "OK");
    else
        session_reply_error(client, "NOQUORUM no leader is known");
    return STEP_DONE;
}

static enum step reply_own_id(struct client *client, const struct command_input *input)
{
    char run_id[SESSION_RUN_ID_SIZE];

    (void)input;
    session_print_run_id(members_of(client)->own_id, run_id);
    session_reply_text(client, run_id);
    return STEP_DONE;
}

/* There is nothing to reset, since the members are always up to date. The reply is the number of
 * matching names. */
static enum step reset_masters(struct client *client, const struct command_input *input)
{
    const char *service = service_of(client->clients);
    struct glob glob = { ARGUMENT(2)->bytes, ARGUMENT(2)->size, UINT64_MAX };

    session_reply_number(client,
                         glob_matches(&glob, (const uint8_t *)service, (uint32_t)strlen(service)));
    return STEP_DONE;
}

/* There is nothing to flush, since members are saved when they are added. */
static enum step flush_nothing(struct client *client, const struct command_input *input)
{
    (void)input;
    session_reply(client, KV_REPLY_OK);
    return STEP_DONE;
}

const struct subcommand session_sentinel[] = {
    { "ckquorum", 3, check_quorum },
    { "flushconfig", 2, flush_nothing },
    { "get-master-addr-by-name", 3, reply_address },
    { "master", 3, reply_master },
    { "masters", 2, reply_masters },
    { "myid", 2, reply_own_id },
    { "replicas", 3, reply_replicas },
    { "reset", 3, reset_masters },
    { "sentinels", 3, reply_sentinels },
    { "slaves", 3, reply_replicas },
    { .name = NULL },
};

/* -- Replying with the members ----------------------------------------------------------------- */

void session_put_members(struct client *client, const char *lines, uint64_t own_id)
{
    struct session *session = client->session;
    const struct kv_argument *name = &session->input->arguments[0];
    struct member_lines members;

    read_members(lines, own_id, &members);
    if (client->clients->redis->why_leaderless != NULL)
        members.leader = members.master = -1;
    if (argument_is(name, "role")) {
        reply_role(client, &members);
    } else if (argument_is(name, "sentinel")) {
        session->members = &members;
        (void)session_run_subcommand(client, session->input);
        session->members = NULL;
    } else {
        reply_copies(client, &members, argument_is(name, "waitaof"));
    }
}

/* -- Events ------------------------------------------------------------------------------------ */

void clients_announce_leader(struct clients *clients, const char *address)
{
    struct sentinel *sentinel = &clients->redis->sentinel;
    const char *asked = sentinel->asked, *service = service_of(clients);
    char message[2 * sizeof sentinel->leader + SENTINEL_SERVICE_MAX + 2];

    if (strcmp(sentinel->leader, address) == 0)
        return;
    if (clients->limits.service == NULL && asked[0] != '\0')
        service = asked; /* clients expect the name that they have asked for */
    snprintf(message, sizeof message, "%s %s %s", service, sentinel->leader, address);
    const struct kv_message event = {
        .channel = { (const uint8_t *)"+switch-master", strlen("+switch-master") },
        .text = { (const uint8_t *)message, (uint32_t)strlen(message) },
    };
    if (sentinel->leader[0] != '\0')
        clients_publish(clients, &event);
    snprintf(sentinel->leader, sizeof sentinel->leader, "%s", address);
}

const struct command sentinel_commands[] = {
    { "role", "", HERE(ask_members), FAST | ADMIN, "server", "2.8.12",
      "return this node's role in replication, and the other nodes" },
    { "sentinel", "value [value+]", .handler = session_ask_sentinel, session_sentinel, 0, 0,
      "server", "2.8.4",
      "answer as a Redis Sentinel, naming the leader: "
      "GET-MASTER-ADDR-BY-NAME MASTER MASTERS REPLICAS SENTINELS MYID CKQUORUM",
      .acl_category = "connection" },
    { "wait", "value value", HERE(wait), 0, "generic", "3.0.0",
      "return at once how many other nodes are sure to have each acknowledged write",
      .acl_category = "connection" },
    { "waitaof", "value value value", HERE(wait), 0, "generic", "7.2.0",
      "return at once how many nodes are sure to have each acknowledged write on disk",
      .acl_category = "connection" },
};
