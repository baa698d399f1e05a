/* Receives snapshots from the leader (Raft §7), and replaces this node's state by them.
 * send_snapshot.c sends them.
 *
 *     receiving (each block checked) -> settling (flush) -> loading (into a second store)
 *     -> naming (flush) -> in place; only then the old store is freed
 *
 * Received data stays on disk if the connection or a process ends. The next offer of the same file
 * continues after it. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "server/client/frozen.h"
#include "server/node/effects.h"
#include "server/node/state.h"

#define LOAD_SLICE_BYTES (16u * 1024)
#define PAUSE_TIMES 1
/* How often a complete received file may fail to open before it is taken for damaged and requested
 * anew. Before that, it stays, as the reason may be a lack of file descriptors. */
#define UNOPENED_MAX 4

/* -- Receiving --------------------------------------------------------------------------------- */

bool node_is_installing(const struct node *node)
{
    return node->incoming.phase != NODE_INCOMING_NONE;
}

static void answer(struct node *node, uint32_t to, const struct storage_snapshot *file,
                   uint64_t received, enum peer_snapshot_status status)
{
    struct peer_snapshot_reply reply = {
        .term = node->raft.term,
        .index = file->index,
        .snapshot_term = file->term,
        .received = received,
        .status = status,
    };

    peers_send_snapshot_reply(node->peers, to, &reply);
}

/* The loader reads the received file, so it must be freed first. */
static void end_incoming(struct node *node, bool and_remove)
{
    struct node_incoming *in = &node->incoming;

    image_load_free(in->loader);
    in->loader = NULL;
    if (and_remove)
        snapshot_receive_abort(node->storage);
    in->phase = NODE_INCOMING_NONE;
}

void node_transfer_forget(struct node *node, uint64_t index)
{
    if (!node_is_installing(node) && snapshot_receive_index(node->storage) <= index)
        snapshot_receive_abort(node->storage);
}

/* The received data is invalid, or there is no room for it: removes it. */
static void give_up(struct node *node, enum peer_snapshot_status status, const char *why)
{
    struct node_incoming *in = &node->incoming;
    char quoted[LOGGER_QUOTE_MAX];

    node->counters.snapshots_failed++;
    logger_write(&node->logger, LOGGER_ERROR, "cannot install a snapshot",
                 "from=%" PRIu32 " index=%" PRIu64 " why=%s", in->from, in->file.index,
                 logger_quote(why, quoted));
    answer(node, in->from, &in->file, 0, status);
    end_incoming(node, true);
}

/* Whether a snapshot from `from` may be installed now: raft.h has the conditions. */
static bool may_take(const struct node *node, uint32_t from, const struct storage_snapshot *file)
{
    const struct raft *raft = &node->raft;
    struct raft_pos pos = { .term = file->term, .index = file->index };

    return raft->leader == from && raft->durable_term == raft->term &&
           raft_snapshot_wanted(raft, pos);
}

static bool is_same(const struct storage_snapshot *a, const struct storage_snapshot *b)
{
    return a->index == b->index && a->term == b->term && a->chain == b->chain &&
           a->bytes == b->bytes;
}

static bool begin_incoming(struct node *node, uint32_t from, const struct storage_snapshot *file)
{
    struct node_incoming *in = &node->incoming;
    struct error error;

    end_incoming(node, false);
    node_snapshot_stop(node);
    *in = (struct node_incoming){ .from = from, .file = *file };
    int code = snapshot_receive_start(node->storage, file, &in->received, &error);
    if (code < 0) {
        in->phase = NODE_INCOMING_RECEIVING;
        give_up(node, storage_is_shortage(code) ? PEER_SNAPSHOT_NO_ROOM : PEER_SNAPSHOT_NOT_WANTED,
                error.text);
        return false;
    }
    in->phase = NODE_INCOMING_RECEIVING;
    logger_write(&node->logger, LOGGER_INFO, "receiving a snapshot",
                 "from=%" PRIu32 " index=%" PRIu64 " bytes=%" PRIu64 " received=%" PRIu64, from,
                 file->index, file->bytes, in->received);
    return true;
}

static void take_piece(struct node *node, const struct peer_snapshot *piece)
{
    struct node_incoming *in = &node->incoming;
    uint64_t end = piece->offset + piece->size;
    struct error error;

    if (piece->offset <= in->received && end > in->received) {
        /* already received in an earlier attempt */
        uint32_t here = (uint32_t)(in->received - piece->offset);
        int code = snapshot_receive_put(node->storage, in->received, piece->chunk + here,
                                        piece->size - here, &error);
        if (code < 0) {
            give_up(node, storage_is_shortage(code) ? PEER_SNAPSHOT_NO_ROOM : PEER_SNAPSHOT_BAD,
                    error.text);
            return;
        }
        in->received = end;
    }
    answer(node, in->from, &in->file, in->received, PEER_SNAPSHOT_GO_ON);
    if (in->received < in->file.bytes)
        return;
    if (snapshot_receive_end(node->storage, &error) < 0)
        give_up(node, PEER_SNAPSHOT_BAD, error.text);
    else
        in->phase = NODE_INCOMING_SETTLING;
}

/* Handles a piece of a snapshot. It counts only in the term in which it was sent. In an older term,
 * the sender may have led us as well, and a crash would take us back to that term, with a snapshot
 * of a term that we have never heard of. (The next heartbeat tells us the term, and the snapshot is
 * offered again.) */
bool node_on_snapshot(void *context, uint32_t from, const struct peer_snapshot *piece)
{
    struct node *node = context;
    struct node_incoming *in = &node->incoming;
    struct storage_snapshot file = {
        .index = piece->index,
        .term = piece->snapshot_term,
        .chain = piece->chain,
        .bytes = piece->bytes,
    };

    if (node->phase == NODE_FAILED || piece->term != node->raft.term ||
        node_has_diverged(node, from))
        return true;
    if (!may_take(node, from, &file)) {
        bool has_it = node->raft.commit_index >= file.index;
        answer(node, from, &file, 0, has_it ? PEER_SNAPSHOT_INSTALLED : PEER_SNAPSHOT_NOT_WANTED);
        return true;
    }
    if (in->phase == NODE_INCOMING_NAMING)
        return true; /* this takes only a moment, and the leader repeats its offer */
    if (!node_is_installing(node) || !is_same(&in->file, &file) || in->from != from)
        if (!begin_incoming(node, from, &file))
            return true;
    if (in->phase == NODE_INCOMING_RECEIVING)
        take_piece(node, piece);
    else if (piece->size == 0)
        /* the received file is being loaded */
        answer(node, from, &in->file, in->received, PEER_SNAPSHOT_GO_ON);
    return true;
}

/* -- Installing -------------------------------------------------------------------------------- */

static void settle(struct node *node)
{
    struct node_incoming *in = &node->incoming;
    struct storage_snapshot header;
    struct error error;
    enum snapshot_state state = snapshot_receive_poll(node->storage);

    if (state == SNAPSHOT_FAILED) {
        int code = snapshot_receive_error(node->storage, &error);
        give_up(node, storage_is_shortage(code) ? PEER_SNAPSHOT_NO_ROOM : PEER_SNAPSHOT_BAD,
                error.text);
    }
    if (state != SNAPSHOT_RECEIVED)
        return;
    struct snapshot_reader *reader =
        snapshot_open(node->storage, SNAPSHOT_OF_RECEIVE, &header, &error);
    if (reader == NULL && ++node->open_failures < UNOPENED_MAX) {
        answer(node, in->from, &in->file, 0, PEER_SNAPSHOT_NO_ROOM);
        end_incoming(node, false);
        return;
    }
    node->open_failures = 0;
    if (reader == NULL) {
        give_up(node, PEER_SNAPSHOT_BAD, error.text);
        return;
    }
    const struct kv_allocator allocator = node_store_allocator_from(&node->store_source);
    in->loader = image_load_new(reader, &header, &allocator, &error);
    if (in->loader == NULL) {
        give_up(node, PEER_SNAPSHOT_BAD, error.text);
        return;
    }
    in->file.clock_ms = header.clock_ms;
    in->phase = NODE_INCOMING_LOADING;
}

/* Refuses a snapshot of another cluster of the same name. */
static int check_identity(const struct node *node, const struct node_image *image,
                          struct error *error)
{
    if (node->kv == NULL || memcmp(image->identity.cluster_id, node->identity.cluster_id,
                                   sizeof image->identity.cluster_id) == 0)
        return 0;
    return error_set(error, -EBADMSG,
                     "the snapshot belongs to another cluster with the same name: one of the data "
                     "directories is in the wrong place");
}

/* The store is loaded and the file durable: begins to install them. They wait while no leader is
 * known, for a moment or because the connection to it is lost. */
static void begin_naming(struct node *node)
{
    struct node_incoming *in = &node->incoming;
    struct error error;

    if (!may_take(node, in->from, &in->file))
        return;
    if (check_identity(node, image_load_header(in->loader), &error) < 0)
        give_up(node, PEER_SNAPSHOT_BAD, error.text);
    else
        in->phase = NODE_INCOMING_NAMING;
}

/* Replaces the state of Raft and the node by the snapshot. */
static void replace_state(struct node *node)
{
    struct node_incoming *in = &node->incoming;
    struct raft_event event = { .type = RAFT_INSTALLED };
    struct raft_members_at members;
    const struct node_image image = *image_load_header(in->loader);
    struct kv *kv = image_load_take(in->loader);

    in->members = image.members;
    in->members_index = members.index = image.members_index;
    in->terms = image.terms;
    node_votes(node, &image.members, &members.members);
    event.installed = (struct raft_pos){ .term = in->file.term, .index = in->file.index };
    event.installed_members = &members;
    node_step(node, &event, NULL);
    assert(node->phase == NODE_FAILED || node->raft.commit_index >= in->file.index);
    clients_close_frozen(node->clients,
                         "its frozen key is gone: this node got a snapshot from the leader");
    node_replace_state(node, kv, &image, in->file.index);
    clients_close_subscribers(node->clients,
                              "it would miss messages: this node got a snapshot from the leader");
    node->counters.snapshots_installed++;
    logger_write(&node->logger, LOGGER_INFO, "snapshot installed",
                 "from=%" PRIu32 " index=%" PRIu64 " bytes=%" PRIu64, in->from, in->file.index,
                 in->file.bytes);
}

/* Waits for the file to get its name; the end of a flush wakes the loop. Meanwhile Raft may have
 * committed as much by itself, or lead: then it is just another snapshot of our own state. */
static void name(struct node *node)
{
    struct node_incoming *in = &node->incoming;
    const struct raft_pos pos = { .term = in->file.term, .index = in->file.index };
    struct error error;

    int code = snapshot_install(node->storage, &error);
    if (code < 0)
        give_up(node, storage_is_shortage(code) ? PEER_SNAPSHOT_NO_ROOM : PEER_SNAPSHOT_BAD,
                error.text);
    if (code != 0)
        return;
    if (raft_snapshot_wanted(&node->raft, pos))
        replace_state(node);
    answer(node, in->from, &in->file, in->file.bytes, PEER_SNAPSHOT_INSTALLED);
    end_incoming(node, false);
    node_compact(node);
}

/* The snapshot replaces the whole log: the effect of RAFT_INSTALLED. */
void node_reset_log(struct node *node)
{
    const struct storage_snapshot *file = &node->incoming.file;
    struct storage_base base = {
        .index = file->index,
        .term = file->term,
        .chain = file->chain,
        .clock_ms = file->clock_ms,
    };
    int code = storage_reset(node->storage, &base);

    if (code < 0)
        node_fail_with_code(node, "cannot begin a new log after the snapshot", code);
    node->terms = node->incoming.terms;
    log_clock_note(&node->clock, file->clock_ms, node->now_ns);
}

static void load_slice(struct node *node)
{
    struct node_incoming *in = &node->incoming;
    struct error error;

    if (node->now_ns < in->next_ns)
        return;
    uint64_t from_ns = os_now_ns(node->os);
    int code = image_load_step(in->loader, LOAD_SLICE_BYTES, &error);
    uint64_t to_ns = os_now_ns(node->os);
    in->next_ns = to_ns + PAUSE_TIMES * (to_ns - from_ns);
    if (code < 0)
        give_up(node, PEER_SNAPSHOT_BAD, error.text);
    else if (code == 0)
        in->phase = NODE_INCOMING_READY;
}

/* Ends a transfer that is no longer needed, or whose sender no longer leads: the rest might never
 * come, and our own snapshots would wait for it. The received part stays if it may still be of
 * use. */
static void end_if_superseded(struct node *node)
{
    const struct node_incoming *in = &node->incoming;
    const struct raft *raft = &node->raft;
    struct raft_pos pos = { .term = in->file.term, .index = in->file.index };

    if (!raft_snapshot_wanted(raft, pos))
        end_incoming(node, true);
    else if (raft->leader != in->from && raft->leader != RAFT_NODE_NONE)
        end_incoming(node, false);
}

void node_transfer_turn(struct node *node)
{
    struct node_incoming *in = &node->incoming;

    if (node_is_installing(node) && in->phase != NODE_INCOMING_NAMING)
        end_if_superseded(node);
    if (in->phase == NODE_INCOMING_SETTLING)
        settle(node);
    if (in->phase == NODE_INCOMING_LOADING)
        load_slice(node);
    if (in->phase == NODE_INCOMING_READY)
        begin_naming(node);
    if (in->phase == NODE_INCOMING_NAMING)
        name(node);
}

void node_transfer_stop(struct node *node)
{
    end_incoming(node, false);
    for (int i = 0; i < NODE_KNOWN_MAX; i++)
        node_transfer_end(&node->known[i]);
}
