#include "server/node/requests/scripts/exchange.h"

#include <assert.h>
#include <string.h>

#include "server/node/state.h"

/* -- Pieces ------------------------------------------------------------------------------------ */

static bool find(struct node *node, const uint8_t *hash, struct known_script *found)
{
    return node->scripts.interpreter != NULL &&
           scripts_find(node->scripts.interpreter, &(struct kv_argument){ hash, SHA1_TEXT_SIZE },
                        found);
}

/* A script's source travels between nodes in pieces. Fills the message with the piece that it names
 * by `hash` and `offset`. Returns false if this node's cache has no such piece. */
static bool put_piece(struct node *node, struct peer_script *message)
{
    struct known_script found;

    if (!find(node, message->hash, &found) || message->offset > found.source.size)
        return false;
    const uint32_t left = found.source.size - message->offset;
    message->total = found.source.size;
    message->is_loaded = found.is_loaded;
    message->size = left < PEER_SCRIPT_BYTES_MAX ? left : PEER_SCRIPT_BYTES_MAX;
    message->bytes = found.source.bytes + message->offset;
    return true;
}

/* Appends a received piece of a script to `source`, and caches the script when it is complete.
 * Returns whether more pieces are needed. The cache computes the SHA-1 itself, so wrong bytes never
 * run in the place of another script. */
static bool take_piece(struct node *node, struct buffer *source, const struct peer_script *message)
{
    if (message->offset == 0)
        buffer_take(source, source->size);
    if (message->offset == source->size && message->total <= SCRIPT_SOURCE_MAX) {
        /* one byte more, so that the buffer of an empty script is not NULL */
        buffer_must_reserve(source, message->size + 1);
        buffer_add(source, message->bytes, message->size);
        if (message->size > 0 && source->size < message->total)
            return true;
        node_make_interpreter(node);
        /* if caching fails, the script stays unknown on this node */
        (void)scripts_learn(node->scripts.interpreter, buffer_front(source), source->size,
                            message->is_loaded);
        clients_offer_held(node->clients);
    }
    buffer_release(source);
    return false;
}

/* -- This node's requests ---------------------------------------------------------------------- */

bool node_exchange_is_open(const struct node *node)
{
    for (int i = 0; i < NODE_KNOWN_MAX && node->known[i].is_used; i++) {
        const struct exchange_peer *peer = &node->known[i].exchange;
        if (peer->asked != 0 && peer->exchange == node->exchange.number &&
            node->now_ns - node_calm_since_ns(node, peer->asked_ns) <
                EXCHANGE_MS_MAX * NODE_NS_PER_MS)
            return true;
    }
    return false;
}

bool node_exchange_is_for(const struct node *node, const struct client *client)
{
    return node->exchange.request == client_request_number(client);
}

bool node_exchange_awaits(struct node *node, uint32_t id)
{
    const struct node_known *known = node_known(node, id);

    return known != NULL && known->exchange.asked != 0;
}

static void ask(struct node *node, struct node_known *known, struct peer_script *message)
{
    known->exchange.asked = message->number = ++node->exchange.last_message;
    known->exchange.asked_ns = node->now_ns;
    peers_send_script(node->peers, known->id, message);
}

static void next_source(struct exchange_peer *peer)
{
    peer->next += SHA1_TEXT_SIZE;
    peer->sent = 0;
    buffer_release(&peer->found);
}

/* Continues the exchange of scripts with one node: asks it for the next piece of a missing script,
 * or sends it the next piece of a loaded one. */
static void go_on(struct node *node, struct node_known *known)
{
    const struct script_exchange *exchange = &node->exchange;
    const bool loads = exchange->kind == PEER_SCRIPT_LOAD;
    struct exchange_peer *peer = &known->exchange;
    struct known_script found;

    for (; peer->next < exchange->hashes.size; next_source(peer)) {
        struct peer_script message = { .kind = (uint16_t)exchange->kind,
                                       .offset = loads ? peer->sent : (uint32_t)peer->found.size };
        memcpy(message.hash, buffer_front(&exchange->hashes) + peer->next, SHA1_TEXT_SIZE);
        if (loads ? !put_piece(node, &message) : find(node, message.hash, &found))
            continue;
        peer->sent += message.size;
        if (loads && peer->sent == message.total)
            next_source(peer);
        ask(node, known, &message);
        return;
    }
    clients_offer_held(node->clients);
}

void node_exchange_begin(struct node *node, const struct client *client, enum peer_script_kind kind)
{
    struct script_exchange *exchange = &node->exchange;

    assert(!node_exchange_is_open(node));
    exchange->number++;
    exchange->request = client_request_number(client);
    exchange->kind = kind;
    buffer_take(&exchange->hashes, exchange->hashes.size);
}

void node_exchange_add(struct node *node, const struct kv_argument *hash)
{
    assert(hash->size == SHA1_TEXT_SIZE);
    if (node->exchange.hashes.size < EXCHANGE_HASHES_MAX * SHA1_TEXT_SIZE)
        buffer_must_add(&node->exchange.hashes, hash->bytes, hash->size);
}

/* Sends the exchange's first message to the other nodes. A node that still owes a reply is skipped,
 * except for SCRIPT FLUSH: otherwise the flushed scripts could be fetched back from it. */
void node_exchange_send(struct node *node)
{
    for (int i = 0; i < NODE_KNOWN_MAX && node->known[i].is_used; i++) {
        struct node_known *known = &node->known[i];
        struct exchange_peer *peer = &known->exchange;
        const bool is_late = peer->asked != 0;
        if (!peers_is_current(node->peers, known->id))
            continue;
        if (!is_late) {
            buffer_release(&peer->found);
            *peer =
                (struct exchange_peer){ .exchange = node->exchange.number, .loaded = peer->loaded };
        }
        if (node->exchange.kind == PEER_SCRIPT_FLUSH)
            ask(node, known, &(struct peer_script){ .kind = PEER_SCRIPT_FLUSH });
        else if (!is_late)
            go_on(node, known);
    }
}

static void on_reply(struct node *node, struct node_known *known, const struct peer_script *message)
{
    struct exchange_peer *peer = &known->exchange;

    if (message->number != peer->asked || peer->asked == 0)
        return;
    peer->asked = 0;
    if (peer->exchange != node->exchange.number) {
        buffer_release(&peer->found);
        clients_offer_held(node->clients);
        return;
    }
    if (node->exchange.kind == PEER_SCRIPT_FIND &&
        (message->kind != PEER_SCRIPT_FOUND || !take_piece(node, &peer->found, message)))
        next_source(peer);
    go_on(node, known);
}

/* -- Other nodes' requests --------------------------------------------------------------------- */

/* Handles SCRIPT FLUSH. A script that is partly received must not survive the flush, so a search
 * for scripts that is in progress starts again. */
static void flush(struct node *node)
{
    if (node->scripts.interpreter != NULL)
        scripts_forget(node->scripts.interpreter);
    if (node->exchange.kind == PEER_SCRIPT_FIND) {
        node->exchange.number++;
        node->exchange.request = 0;
    }
}

void node_on_script(void *context, uint32_t from, const struct peer_script *message)
{
    struct node *node = context;
    struct node_known *known = node_known(node, from);
    struct peer_script reply = { .number = message->number,
                                 .offset = message->offset,
                                 .kind = PEER_SCRIPT_DONE };

    memcpy(reply.hash, message->hash, SHA1_TEXT_SIZE);
    switch (message->kind) {
    case PEER_SCRIPT_FIND:
        if (put_piece(node, &reply))
            reply.kind = PEER_SCRIPT_FOUND;
        break;
    case PEER_SCRIPT_LOAD:
        (void)take_piece(node, &known->exchange.loaded, message);
        break;
    case PEER_SCRIPT_FLUSH:
        flush(node);
        break;
    default:
        on_reply(node, known, message);
        return;
    }
    peers_send_script(node->peers, from, &reply);
}

void exchange_peer_release(struct exchange_peer *peer)
{
    buffer_release(&peer->found);
    buffer_release(&peer->loaded);
    *peer = (struct exchange_peer){ 0 };
}
