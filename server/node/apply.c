/* Applies committed entries to the store, and answers the clients that wait for them. Also handles
 * expiry: it moves the log clock when no write does. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "server/client/encode.h"
#include "server/node/apply.h"
#include "server/node/effects.h"
#include "server/node/state.h"

/* What an entry may take beyond StoreBytes without a warning: the first key of each database needs tables. */
#define STORE_FIRST_BYTES (32u << 20)

/* -- Applying ---------------------------------------------------------------------------------- */

static void on_message(void *context, const struct kv_message *message)
{
    struct node *node = context;

    node->commits.has_message = true;
    clients_publish(node->clients, message);
}

static void on_event(void *context, const struct kv_event *event)
{
    struct node *node = context;

    if (event->type != 'n' && event->type != '\0') /* another event follows; or nothing to read */
        node_key_changed(node, event->database, &event->key);
    clients_notify_keyspace_event(node->clients, event);
}

static void on_swap(void *context)
{
    struct node *node = context;

    node->blocked_keys.have_all_changed = true; /* an entry may have millions of these */
}

static void on_users(void *context)
{
    struct node *node = context;

    node->users.have_changed = true;
}

/* `raftkv recover` applies a log without clients. What it saves knows the last change all the same. */
static void observe(struct node *node, const struct entry *entry)
{
    const bool wants_events = node->clients != NULL &&
                              (clients_want_events(node->clients) || node_has_blocked_keys(node));

    node->observer = (struct kv_observer){
        .on_message = node->clients != NULL ? on_message : NULL,
        .on_event = wants_events ? on_event : NULL,
        .on_swap = on_swap,
        .on_users = on_users,
        .on_return = node->clients != NULL ? node_on_return : NULL,
        .context = node,
        .changes_max = node->config->limits.changes_bytes,
        .entry = entry->index,
    };
    kv_observe(node->kv, &node->observer);
}

void node_limit_store(struct node *node)
{
    const struct kv_limits limits = {
        .is_level_5 = node->identity.feature_level >= ENTRY_LEVEL_0_3,
        .reply_max = node_reply_max(node),
    };

    if (node->kv != NULL)
        kv_set_limits(node->kv, &limits);
}

/* The entry's time takes effect before its changes. */
static void begin_entry(struct node *node, const struct entry *entry)
{
    node_limit_store(node);
    observe(node, entry);
    kv_begin(node->kv, entry->clock_ms);
    node_retry_expired_reads(node);
    observe(node, entry); /* a client may have begun to wait */
}

static void fail_to_apply(struct node *node, const struct entry *entry, const char *why)
{
    char text[200];

    snprintf(text, sizeof text, "entry %" PRIu64 " of term %" PRIu64 ": %s", entry->index,
             entry->term, why);
    node_fail(node, "cannot apply a committed entry", text);
}

static void apply_genesis(struct node *node, const struct entry *entry)
{
    struct entry_genesis genesis;
    size_t size = entry->size - ENTRY_HEADER_SIZE;
    uint32_t level = entry_genesis_level(entry->payload, size);

    if (level > ENTRY_LEVEL_KNOWN) {
        fail_to_apply(node, entry, "the cluster's feature level is above this version's: upgrade");
        return;
    }
    if (level == 1) {
        fail_to_apply(node, entry, "the cluster's feature level is 1, which was never released");
        return;
    }
    if (node->kv != NULL || !entry_genesis_decode(entry->payload, size, &genesis)) {
        fail_to_apply(node, entry, "a second or malformed genesis entry");
        return;
    }
    const struct kv_allocator allocator = node_store_allocator_from(&node->store_source);
    node->kv = kv_new(&allocator, genesis.identity.hash_key);
    node_set_identity(node, &genesis.identity);
    node_apply_members(node, &genesis.members, entry->index);
    begin_entry(node, entry);
}

/* The members have been in force since the entry was appended; now they are final. */
static void apply_members(struct node *node, const struct entry *entry,
                          struct pending_list *requests)
{
    struct members members;

    if (!entry_members(entry, &members)) {
        fail_to_apply(node, entry, "it has no list of members");
        return;
    }
    begin_entry(node, entry);
    node_apply_members(node, &members, entry->index);
    node_reply_to_change(node, requests, entry->index);
}

static void apply_level(struct node *node, const struct entry *entry)
{
    uint32_t level = entry_level(entry);

    if (level == 0 || level > ENTRY_LEVEL_KNOWN) {
        fail_to_apply(node, entry, "the cluster's feature level is above this version's: upgrade");
        return;
    }
    if (level > node->identity.feature_level)
        node->identity.feature_level = level;
    begin_entry(node, entry);
}

/* Answers the reads in `ops` from `next` up to the next write. Returns its position. */
static size_t answer_batched_reads(struct node *node, struct pending_list *requests, size_t next)
{
    while (next < requests->count && !requests->items[next].is_write)
        node_serve_read(node, requests, &requests->items[next++]);
    return next;
}

/* Decodes the next commands of an entry, at most KV_PREFETCH_MAX, and prefetches what the store
 * needs for them. Returns how many; `used`: their size in bytes. */
static uint32_t next_commands(const struct node *node, const uint8_t *bytes, size_t size,
                              struct kv_record *commands, size_t *used)
{
    const struct kv_breath breath = breath_of(&node->steps);
    uint32_t count = 0;

    *used = 0;
    while (count < KV_PREFETCH_MAX && *used < size) {
        size_t command_size =
            kv_record_check(bytes + *used, size - *used, &commands[count], &breath);
        if (command_size == 0)
            break;
        *used += command_size;
        count++;
    }
    kv_prefetch_records(node->kv, commands, count);
    return count;
}

/* `op`: the operation in `ops` that waits for this command; NULL: none does. */
static void apply_command(struct node *node, const struct kv_record *record,
                          const struct pending_list *requests,
                          const struct pending_request *pending)
{
    struct kv_listener listener;

    bool has_client = pending != NULL && pending->client != NULL;

    if (!has_client || pending->type == REQUEST_SCRIPT) {
        kv_apply(node->kv, record, NULL);
        if (has_client)
            node_reply_to_script(node, requests, pending);
        return;
    }
    listener = client_listener(pending->client);
    kv_apply(node->kv, record, pending->noreply ? NULL : &listener);
    node_complete_streamed(node, pending);
}

static void note_long(struct node *node, const struct kv_record *record, uint64_t begun_ns)
{
    struct kv_op op;

    if (record->type == KV_RECORD_OP)
        op = kv_record_op(record);
    node_note_long(node, record->type == KV_RECORD_OP ? &op : NULL, begun_ns);
}

/* `ops`: the operations that wait for these commands; empty on a node that did not propose them. */
static void apply_commands(struct node *node, const struct entry *entry,
                           struct pending_list *requests)
{
    const uint8_t *bytes = entry->payload;
    size_t left = entry->size - ENTRY_HEADER_SIZE;
    size_t next = 0;
    uint32_t place = 0;
    const struct raft_pos pos = { entry->term, entry->index };
    bool is_ours = requests->count > 0;

    begin_entry(node, entry);
    while (left > 0) {
        struct kv_record commands[KV_PREFETCH_MAX];
        size_t used;
        uint32_t count = next_commands(node, bytes, left, commands, &used);
        if (count == 0) {
            fail_to_apply(
                node, entry,
                "it holds a command that is unknown to this version: start a newer version");
            return;
        }
        for (uint32_t i = 0; i < count; i++, place++) {
            next = answer_batched_reads(node, requests, next);
            assert(!is_ours || next < requests->count);
            const struct pending_request *pending = is_ours ? &requests->items[next++] : NULL;
            const uint64_t looked_ns = node->breath.looked_ns;
            steps_add(&node->steps);
            if (!node_apply_pop(node, &commands[i]) &&
                (is_ours || !node_apply_forwarded(node, pos, place, &commands[i])))
                apply_command(node, &commands[i], requests, pending);
            if (node->breath.looked_ns != looked_ns)
                note_long(node, &commands[i], looked_ns);
            node_refresh_users(node);
        }
        bytes += used;
        left -= used;
    }
    next = answer_batched_reads(node, requests, next);
    assert(next == requests->count);
}

/* Those who wait for changes read them when the whole entry is applied. */
static void tell_changes(struct node *node)
{
    static const struct kv_argument name = { (const uint8_t *)KV_CHANGES, sizeof KV_CHANGES - 1 };

    if (node->blocked_keys.have_all_changed)
        node_all_keys_changed(node);
    node->blocked_keys.have_all_changed = false;
    if (node_has_blocked_keys(node) && kv_last_change(node->kv).entry == node->applied_index)
        node_key_changed(node, 0, &name);
}

/* An entry of release 0.2.0 may need any amount of memory. The kernel may end the process without a failed
 * allocation, so the entry is named early too. */
static void on_shortage(void *owner, bool has_failed)
{
    struct node *node = owner;

    logger_write(&node->logger, has_failed ? LOGGER_ERROR : LOGGER_WARN,
                 has_failed ? "out of memory while applying an entry"
                            : "an entry needs more memory than StoreBytes",
                 "index=%" PRIu64
                 " hint=\"each start applies it again: give this node more memory or swap\"",
                 node->applied_index + 1);
}

/* Tells the store's allocator which entry is being applied. */
static void begin_source(struct node *node, const struct entry *entry)
{
    struct store_source *source = &node->store_source;

    source->shared = entry->shared;
    source->size = entry->size;
    source->on_shortage = on_shortage;
    source->owner = node;
    source->room = (int64_t)(node->config->limits.store_bytes + STORE_FIRST_BYTES);
}

static void end_source(struct store_source *source)
{
    source->shared = NULL;
    source->size = 0;
    source->on_shortage = NULL;
}

static void apply_entry(struct node *node, const struct entry *entry)
{
    struct pending_list none = { 0 };
    struct pending_list *waiting = node_pending_for(node, entry->index);
    struct pending_list *requests = waiting != NULL ? waiting : &none;

    if (entry->kind != ENTRY_GENESIS && node->kv == NULL) {
        fail_to_apply(node, entry, "the log does not begin with a genesis entry");
        return;
    }
    switch (entry->kind) {
    case ENTRY_GENESIS:
        apply_genesis(node, entry);
        break;
    case ENTRY_NOOP:
    case ENTRY_CLOCK:
        begin_entry(node, entry);
        break;
    case ENTRY_MEMBERS:
        apply_members(node, entry, requests);
        break;
    case ENTRY_LEVEL:
        apply_level(node, entry);
        break;
    case ENTRY_COMMANDS:
        begin_source(node, entry);
        apply_commands(node, entry, requests);
        end_source(&node->store_source);
        break;
    default:
        fail_to_apply(node, entry, "its kind is unknown to this version: start a newer version");
    }
    if (node->phase == NODE_FAILED)
        return;
    node->applied_index = entry->index;
    tell_changes(node);
    node_mark(node);
    if (waiting != NULL)
        node_serve_reads(node, node_end_batch(node), &node->pending.expiring);
    node_serve_rounds(node);
}

static void note_most(uint64_t *most, uint64_t now)
{
    if (now > *most)
        *most = now;
}

/* Tells messages between two entries, where no answer is half sent. Returns false if the rest has to
 * wait for the next turn. */
static bool tell_messages(struct node *node, uint64_t *told)
{
    return node->clients == NULL || clients_deliver_messages(node->clients, told);
}

bool node_apply(struct node *node)
{
    uint64_t commands = 0, bytes = 0, told = 0;
    const uint64_t from_ns = os_now_ns(node->os);
    uint64_t now_ns = from_ns;
    bool is_late = false, all_told = tell_messages(node, &told);

    while (node->phase != NODE_FAILED && node->applied_index < node->raft.commit_index &&
           commands < NODE_APPLY_COMMANDS_MAX && bytes < NODE_APPLY_BYTES_MAX && !is_late &&
           all_told) {
        struct entry entry;
        struct error error;
        if (storage_entry(node->storage, node->applied_index + 1, &entry, &error) < 0) {
            node_fail(node, "cannot read the log", error.text);
            return false;
        }
        uint64_t saved = node->snapshot.saver.saved;
        uint64_t added = (entry.kind == ENTRY_COMMANDS ? entry.count : 0) + 1;
        if (commands > 0 && commands + added > NODE_APPLY_COMMANDS_MAX)
            break;
        commands += added;
        apply_entry(node, &entry);
        all_told = tell_messages(node, &told);
        /* Old values that a snapshot had to save first cost as much as new ones. */
        bytes += entry.size + (node->snapshot.saver.saved - saved);
        if (!node->has_served && bytes < NODE_APPLY_BYTES_MIN)
            continue; /* even asking for the time may be slow there */
        const uint64_t begun_ns = now_ns;
        now_ns = os_now_ns(node->os);
        const uint64_t next_ns = now_ns + (now_ns - begun_ns); /* if it takes as long */
        is_late = next_ns - from_ns > NODE_APPLY_NS_MAX;
    }
    if (commands > 0 && !node->has_served)
        now_ns = os_now_ns(node->os);
    if (commands > 0)
        durations_add(&node->times.apply, now_ns - from_ns);
    note_most(&node->counters.apply_commands_max, commands);
    note_most(&node->counters.apply_bytes_max, bytes);
    return commands > NODE_APPLY_MANY_COMMANDS || now_ns - from_ns > NODE_APPLY_NS_MAX / 2;
}

/* -- Expiry ------------------------------------------------------------------------------------ */

static bool may_expire(const struct node *node)
{
    return node->kv != NULL && node->raft.role == RAFT_LEADER &&
           node->raft.transfer_to == RAFT_NODE_NONE && !node_runs_long_script(node) &&
           storage_room(node->storage, ENTRY_HEADER_SIZE, false);
}

/* The next time to record in the log: when the first key expires, or after NODE_CLOCK_MS, so that a
 * node that restarts alone does not give keys that time again. But no such entry is added while
 * others have not committed. 0: none. */
static uint64_t next_time_ms(const struct node *node)
{
    uint64_t last_ms = node->clock.last_ms;
    uint64_t expiry_ms = kv_next_expiry_ms(node->kv);

    if (expiry_ms > last_ms && expiry_ms <= last_ms + NODE_CLOCK_MS)
        return expiry_ms;
    bool all_applied = node->applied_index == node->raft.last_index;
    return expiry_ms != 0 && all_applied ? last_ms + NODE_CLOCK_MS : 0;
}

void node_move_clock(struct node *node)
{
    uint8_t bytes[ENTRY_HEADER_SIZE];

    if (may_expire(node))
        node_propose(node, ENTRY_CLOCK, bytes, sizeof bytes, 0);
}

void node_keep_time(struct node *node)
{
    if (node->kv != NULL && kv_next_expiry_ms(node->kv) != 0)
        node_move_clock(node);
}

void node_expire(struct node *node)
{
    if (!may_expire(node))
        return;
    uint64_t next = next_time_ms(node);
    bool is_due = next != 0 && next <= log_clock_ms(&node->clock, node->now_ns);
    bool all_applied = node->applied_index == node->raft.last_index;
    if (is_due || (all_applied && kv_has_expired(node->kv)))
        node_move_clock(node);
}

uint64_t node_expiry_deadline_ns(const struct node *node)
{
    if (!may_expire(node))
        return 0;
    uint64_t next = next_time_ms(node);
    return next == 0 ? 0 : log_clock_deadline_ns(&node->clock, next);
}
