#include "tests/sim/clients/talker.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/clients/resp_words.h"

static void take_all(struct talker *talker)
{
    size_t size;

    while (talker->in_size > 0 && (size = resp_whole(talker->in, talker->in_size)) > 0) {
        talker->on_value(talker->owner, (const char *)talker->in, size);
        if (talker->end == NULL)
            return;
        talker->in_size -= size;
        memmove(talker->in, talker->in + size, talker->in_size);
    }
}

static void send_out(struct talker *talker)
{
    while (talker->handed < talker->out_size && net_state(talker->end) == NET_OPEN) {
        struct iovec part = { talker->out + talker->handed, talker->out_size - talker->handed };
        ptrdiff_t count = wire_sendv(talker->wire, talker->end, &part, 1);
        if (count <= 0)
            return;
        talker->handed += (size_t)count;
    }
}

static void on_change(void *owner, struct net_end *end)
{
    struct talker *talker = owner;

    if (net_state(end) == NET_CONNECTING)
        return;
    if (net_state(end) == NET_OPEN)
        send_out(talker);
    while (talker->end != NULL) {
        ptrdiff_t count = wire_recv(talker->wire, talker->end, talker->in + talker->in_size,
                                    TALKER_IN_SIZE - talker->in_size);
        if (count == -EAGAIN) {
            if (wire_has_opened(talker->wire, talker->end))
                send_out(talker);
            return;
        }
        if (count <= 0) {
            const bool was_sent = talker->handed == talker->out_size;
            talker->is_at_end = count == 0;
            talker_hang_up(talker);
            talker->on_closed(talker->owner, was_sent);
            return;
        }
        talker->in_size += (size_t)count;
        take_all(talker);
    }
}

void talker_connect(struct talker *talker, int node)
{
    const struct resp_sessions_options *options = talker->options;

    talker->node = node;
    talker->is_at_end = false;
    if (options->workload->is_encrypted && talker->connections++ % 2 == 0)
        talker->wire = wire_new();
    talker->end = net_connect(options->net, LINKS_CLIENTS, node, options->servers[node].client_port,
                              on_change, talker);
}

void talker_say(struct talker *talker, const char *text)
{
    talker->out_size = (size_t)snprintf(talker->out, TALKER_OUT_SIZE, "%s", text);
    talker->handed = 0;
    send_out(talker);
}

void talker_leave(struct talker *talker)
{
    if (talker->end != NULL && net_state(talker->end) == NET_OPEN)
        wire_shutdown(talker->wire, talker->end);
}

void talker_hang_up(struct talker *talker)
{
    if (talker->end != NULL)
        net_close(talker->end);
    wire_free(talker->wire);
    talker->end = NULL;
    talker->wire = NULL;
    talker->in_size = talker->out_size = talker->handed = 0;
}
