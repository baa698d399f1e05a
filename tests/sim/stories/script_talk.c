/* Lines for clients that send any command about elements, in the database of the workers (clients/worker.h): send
 * and reply. Each client has one connection, which moves with it from node to node. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/clients/talker.h"
#include "tests/sim/stories/script_state.h"

#define REPLY_NS (5 * S_NS)
#define CLIENTS_MAX 8

struct sender {
    char name[SCRIPT_NAME_MAX];
    struct talker talker;
    int replies_left;
    char reply[SCRIPT_LINE_MAX]; /* the last one, as words */
};

struct script_senders {
    struct resp_sessions_options options;
    struct sender of[CLIENTS_MAX];
    int count;
};

/* The words are the lines of the reply, but for those that only say a length. */
static void on_value(void *owner, const char *bytes, size_t size)
{
    struct sender *sender = owner;
    size_t used = 0;

    sender->replies_left--;
    sender->reply[0] = '\0';
    for (const char *line = bytes; line < bytes + size && used < sizeof sender->reply;) {
        const int length = (int)strcspn(line, "\r"), mark = strchr("+-:", *line) != NULL;
        const bool is_length = *line == '*' || *line == '$';
        if (!is_length || line[1] == '-')
            used += (size_t)snprintf(sender->reply + used, sizeof sender->reply - used, "%s%.*s",
                                     used == 0 ? "" : " ", is_length ? 4 : length - mark,
                                     is_length ? "null" : line + mark);
        line += length + 2;
    }
}

static void on_closed(void *owner, bool was_sent)
{
    struct sender *sender = owner;

    (void)was_sent;
    if (sender->replies_left > 0)
        snprintf(sender->reply, sizeof sender->reply, "closed");
    sender->replies_left = 0;
}

static struct sender *find_sender(const struct script_run *run, const char *name)
{
    for (int i = 0; run->senders != NULL && i < run->senders->count; i++)
        if (strcmp(run->senders->of[i].name, name) == 0)
            return &run->senders->of[i];
    return NULL;
}

/* NULL: there are too many. */
static struct sender *new_sender(struct script_run *run, const char *name)
{
    if (run->senders == NULL)
        run->senders = calloc(1, sizeof *run->senders);
    if (run->senders == NULL)
        abort();
    if (run->senders->count == CLIENTS_MAX)
        return NULL;
    struct sender *sender = &run->senders->of[run->senders->count++];
    run->senders->options.workload = &run->plan.workload;
    run->senders->options.net = run->world->net;
    run->senders->options.servers = run->world->servers;
    snprintf(sender->name, sizeof sender->name, "%s", name);
    sender->talker.options = &run->senders->options;
    sender->talker.owner = sender;
    sender->talker.on_value = on_value;
    sender->talker.on_closed = on_closed;
    return sender;
}

void script_senders_end(struct script_run *run)
{
    for (int i = 0; run->senders != NULL && i < run->senders->count; i++)
        talker_hang_up(&run->senders->of[i].talker);
    free(run->senders);
    run->senders = NULL;
}

static bool has_reply(struct script_run *run, uint64_t place)
{
    return run->senders->of[place].replies_left <= 0;
}

/* Reads "-> TEXT [within TIME]", and waits for a reply that begins with the text. */
static bool expect_reply(struct script_run *run, const char *name)
{
    char text[SCRIPT_WORD_MAX];
    uint64_t limit_ns;

    if (!script_want(run, "->"))
        return false;
    const char *word = script_word(run);
    if (word == NULL)
        return script_mistake(run, "the beginning of a reply, or none");
    snprintf(text, sizeof text, "%s", word);
    if (!script_want_limit(run, REPLY_NS, &limit_ns))
        return false;
    if (run->is_check)
        return true;
    const struct sender *sender = find_sender(run, name);
    if (sender == NULL)
        return script_differs(run, "%s has sent nothing", name);
    const bool has_come =
        script_wait(run, has_reply, (uint64_t)(sender - run->senders->of), limit_ns);
    const char *reply = has_come ? sender->reply : "none";
    return strncmp(reply, text, strlen(text)) == 0 || script_differs(run, "the reply is %s", reply);
}

static bool send_command(struct script_run *run, const char *name, const char *command, int slot)
{
    struct sender *sender = find_sender(run, name);
    char text[TALKER_OUT_SIZE];

    if (sender == NULL && (sender = new_sender(run, name)) == NULL)
        return script_differs(run, "there are no more than %d clients", CLIENTS_MAX);
    const bool connects = sender->talker.end == NULL || sender->talker.node != slot;
    if (connects) {
        talker_hang_up(&sender->talker);
        talker_connect(&sender->talker, slot);
        sender->replies_left = 1;
    }
    if (strncmp(command, "XREADGROUP", 10) == 0)
        (void)oracle_group_asked(run->world->oracle, slot);
    snprintf(text, sizeof text, "%s%s\r\n", connects ? "*2\r\n$6\r\nSELECT\r\n$1\r\n9\r\n" : "",
             command);
    sender->replies_left++;
    talker_say(&sender->talker, text);
    return true;
}

/* send CLIENT "COMMAND" at NODE [-> TEXT [within TIME]] */
bool script_send(struct script_run *run)
{
    char name[SCRIPT_NAME_MAX], command[SCRIPT_WORD_MAX];
    int slot;

    if (!script_want_name(run, "a client's name", name))
        return false;
    const char *word = script_word(run);
    if (word == NULL)
        return script_mistake(run, "a command");
    snprintf(command, sizeof command, "%s", word);
    if (!script_want(run, "at") || !script_want_node(run, &slot) ||
        (!run->is_check && !send_command(run, name, command, slot)))
        return false;
    return !script_has_more(run) || expect_reply(run, name);
}

/* reply CLIENT -> TEXT [within TIME] */
bool script_reply(struct script_run *run)
{
    char name[SCRIPT_NAME_MAX];

    return script_want_name(run, "a client's name", name) && expect_reply(run, name);
}
