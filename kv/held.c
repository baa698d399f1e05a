#include "kv/held.h"

#include "kv/dispatch.h"
#include "kv/op/cost.h"

#define NAME_SIZE (KV_HELD_TAG_SIZE + 8 + 8 + 4)
#define CLOCK_SIZE 8
/* the bytes of a held pop's value that come before the arguments of its op */
#define FRONT_SIZE (CLOCK_SIZE + KV_OP_HEADER_SIZE)
#define NO_KEY (-2) /* the reply of KV_OP_TTL for a missing key */

bool kv_op_holds(const struct kv_op *op)
{
    return (op->options & KV_HOLD) != 0 && kv_op_def(op->opcode)->blocks.put_back != NULL;
}

bool kv_op_confirms(const struct kv_op *op)
{
    return kv_op_has_flag(op, OP_RELEASES) && (op->options & RELEASE_RETURN) == 0;
}

struct kv_op kv_release_of(const struct kv_held *held, uint32_t options)
{
    return (struct kv_op){ .opcode = KV_OP_RELEASE,
                           .options = (uint16_t)options,
                           .numbers = { (int64_t)held->client, (int64_t)held->sequence },
                           .database = held->database };
}

/* -- The op that undoes a pop ------------------------------------------------------------------ */

static void keep_number(void *context, const struct kv_reply *reply)
{
    *(int64_t *)context = reply->number;
}

int64_t kv_pop_expires_unix_ms(const struct kv *kv, const struct kv_op *pop)
{
    int64_t expires_unix_ms = NO_KEY;
    const struct kv_listener listener = { .on_reply = keep_number, .context = &expires_unix_ms };
    struct kv_argument key;
    size_t offset = 0;

    while (expires_unix_ms == NO_KEY && kv_op_next(pop, &offset, &key)) {
        struct kv_op ttl = { .opcode = KV_OP_TTL,
                             .options = KV_AT_UNIX,
                             .database = pop->database };
        kv_op_add(&ttl, key.bytes, key.size);
        kv_ask(kv, &ttl, 0, &listener);
    }
    return expires_unix_ms > 0 ? expires_unix_ms : 0;
}

struct kv_op kv_put_back_of(const struct kv_op *pop, int64_t expires_unix_ms)
{
    struct kv_op op = kv_op_def(pop->opcode)->blocks.put_back(pop);

    op.value_max = KV_VALUE_SIZE_MAX;
    op.options |= expires_unix_ms > 0 ? KV_AT_UNIX : 0;
    op.numbers[0] = expires_unix_ms;
    return op;
}

/* -- Parts ------------------------------------------------------------------------------------- */

/* A held pop is stored as one or more keys, its parts. Looks up one part of the held pop that the
 * op `release` names. `found` borrows `name`. */
static bool find_part(const struct kv *held, const struct kv_op *release, uint32_t part,
                      uint8_t name[NAME_SIZE], struct found *found)
{
    kv_held_tag(release->database, name);
    bytes_store(name + KV_HELD_TAG_SIZE, 8, (uint64_t)release->numbers[0]);
    bytes_store(name + KV_HELD_TAG_SIZE + 8, 8, (uint64_t)release->numbers[1]);
    bytes_store(name + KV_HELD_TAG_SIZE + 16, 4, part);
    return op_find(held, &(struct kv_argument){ name, NAME_SIZE }, found);
}

/* The size in bytes of a held pop, summed over the keys that store its parts; 0: the pop is not
 * held. */
static size_t size_of(const struct kv *held, const struct kv_op *release)
{
    uint8_t name[NAME_SIZE];
    struct found found;
    size_t size = 0;

    for (uint32_t part = 0; find_part(held, release, part, name, &found); part++)
        size += found.item.value_size;
    return size;
}

static void write_parts(struct kv *held, const struct kv_op *release, const uint8_t *bytes,
                        size_t size)
{
    uint8_t name[NAME_SIZE];
    struct found found;

    for (size_t at = 0; at < size; at += KV_HELD_PART_BYTES) {
        const struct content part = { .value = bytes + at,
                                      .size = (uint32_t)smaller(size - at, KV_HELD_PART_BYTES) };
        (void)find_part(held, release, (uint32_t)(at / KV_HELD_PART_BYTES), name, &found);
        kv_step(held, part.size);
        op_write(held, &found.position, &part);
    }
}

/* Deletes the keys that store a held pop. Their values are first copied to `bytes`, unless that is
 * NULL. */
static void remove_parts(struct kv *held, const struct kv_op *release, uint8_t *bytes)
{
    uint8_t name[NAME_SIZE];
    struct found found;
    size_t at = 0;

    for (uint32_t part = 0; find_part(held, release, part, name, &found); part++) {
        kv_step(held, found.item.value_size);
        if (bytes != NULL)
            memcpy(bytes + at, found.item.value, found.item.value_size);
        at += found.item.value_size;
        kv_remove_key(held, &found.position);
    }
}

/* -- Holding ----------------------------------------------------------------------------------- */

/* Collects what a pop has taken from the pop's reply, encoded as op arguments: the key, then each
 * element, or each member and its score. */
struct taken {
    struct kv *held;
    /* the client's listener, to which the reply is passed on; may be NULL */
    const struct kv_listener *listener;
    uint8_t *bytes;
    size_t size, capacity;
    uint32_t count;
};

static void take(void *context, const struct kv_reply *reply)
{
    struct taken *taken = (struct taken *)context;
    struct kv_argument argument = { reply->bytes, reply->size };
    uint8_t score[8];

    if (taken->listener != NULL)
        taken->listener->on_reply(taken->listener->context, reply);
    if (reply->type == KV_REPLY_SCORE) {
        bytes_store(score, 8, (uint64_t)reply->number);
        argument = (struct kv_argument){ score, sizeof score };
    } else if (reply->type != KV_REPLY_BYTES) {
        return;
    }
    const size_t size = taken->size + kv_argument_size(argument.size);
    if (size > taken->capacity) {
        const size_t capacity = larger(size, 2 * taken->capacity);
        taken->bytes =
            (uint8_t *)memory_resize(&taken->held->memory, taken->bytes, taken->capacity, capacity);
        taken->capacity = capacity;
    }
    kv_step(taken->held, argument.size);
    taken->size += kv_argument_encode(&argument, taken->bytes + taken->size);
    taken->count++;
}

/* Writes the arguments of the op that undoes a pop: the key, then the popped elements in reverse.
 * So a push restores the order of a list, and each score comes before its member, as a sorted set
 * takes them. */
static void reverse(const struct taken *taken, uint8_t *bytes)
{
    const struct kv_op all = { .arguments = taken->bytes, .arguments_size = taken->size };
    struct kv_argument argument = { 0 };
    size_t offset = 0, end = taken->size;

    (void)kv_op_next(&all, &offset, &argument);
    (void)kv_argument_encode(&argument, bytes);
    while (kv_op_next(&all, &offset, &argument)) {
        kv_step(taken->held, argument.size);
        end -= kv_argument_size(argument.size);
        (void)kv_argument_encode(&argument, bytes + end);
    }
}

static void hold(const struct taken *taken, const struct kv_op *release, struct kv_op *put_back)
{
    struct kv *held = taken->held;
    const size_t size = FRONT_SIZE + taken->size;
    uint8_t *bytes = op_scratch(held, size);

    bytes_store(bytes, CLOCK_SIZE, held->store->clock_ms);
    reverse(taken, bytes + FRONT_SIZE);
    put_back->count = taken->count;
    put_back->arguments = bytes + FRONT_SIZE;
    put_back->arguments_size = taken->size;
    kv_op_encode(put_back, bytes + CLOCK_SIZE);
    /* delete an older held pop of the same name, so that their parts never mix */
    remove_parts(held, release, NULL);
    write_parts(held, release, bytes, size);
    op_scratch_release(held, bytes, size);
}

void held_apply_pop(struct kv *kv, const struct kv_op *pop, uint64_t client, uint64_t sequence,
                    const struct kv_listener *listener)
{
    const struct kv_held name = { .client = client,
                                  .sequence = sequence,
                                  .database = pop->database };
    const struct kv_op release = kv_release_of(&name, 0);
    struct kv_op put_back = kv_put_back_of(pop, kv_pop_expires_unix_ms(kv, pop));
    struct taken taken = { .held = kv_database_of(kv, KV_HELD),
                           .listener = listener,
                           .capacity = COST_SMALL_VALUE };

    taken.bytes = op_scratch(taken.held, taken.capacity);
    kv_op_apply(kv, pop, &(struct kv_listener){ .on_reply = take, .context = &taken });
    if (taken.count > 1)
        hold(&taken, &release, &put_back);
    op_scratch_release(taken.held, taken.bytes, taken.capacity);
}

/* -- Releasing --------------------------------------------------------------------------------- */

/* A held pop's value has the op that undoes the pop. Parses that op from the value, or from its
 * first part, and returns how many elements it puts back. 0: the bytes are no such op, which only a
 * malformed snapshot can cause. */
static uint32_t read_put_back(const uint8_t *bytes, size_t size, struct kv_op *op)
{
    if (size < CLOCK_SIZE || !op_parse(bytes + CLOCK_SIZE, size - CLOCK_SIZE, op) ||
        !kv_op_has_flag(op, OP_PUTS_BACK) || op->count == 0)
        return 0;
    return (op->count - 1) / kv_op_def(op->opcode)->arguments.repeat;
}

static void note_error(void *context, const struct kv_reply *reply)
{
    *(bool *)context = reply->type == KV_REPLY_ERROR;
}

/* Puts the elements of a held pop back into their key. If the key now has another type, they are
 * dropped, as its other elements were. */
static void return_elements(struct kv *held, const struct kv_op *release, size_t size)
{
    const struct kv_observer *observer = held->store->observer;
    uint8_t *bytes = op_scratch(held, size);
    const struct kv_breath breath = kv_breath_of(held);
    bool is_lost = true;
    struct kv_op put_back;

    remove_parts(held, release, bytes);
    const uint32_t elements = read_put_back(bytes, size, &put_back);
    /* A pop may have taken more bytes than an op in the log may have. kv_op_check() would refuse
     * the op that undoes such a pop, so that op is not checked. */
    if (elements > 0 && (size > KV_OP_SIZE_MAX || kv_op_check(&put_back, &breath)))
        kv_op_apply(held, &put_back,
                    &(struct kv_listener){ .on_reply = note_error, .context = &is_lost });
    if (observer != NULL && observer->on_return != NULL)
        observer->on_return(observer->context, elements, is_lost);
    op_scratch_release(held, bytes, size);
}

static void release(struct kv *kv, const struct op_context *ctx)
{
    struct kv *held = kv_database_of(kv, KV_HELD);
    const size_t size = op_has(ctx, RELEASE_RETURN) ? size_of(held, ctx->op) : 0;

    if (size > 0)
        return_elements(held, ctx->op, size);
    else
        remove_parts(held, ctx->op, NULL);
    op_reply_plain(ctx, KV_REPLY_OK);
}

static void release_cost(const struct estimate *estimate)
{
    const uint64_t size = (estimate->op->options & RELEASE_RETURN) != 0
                              ? size_of(kv_database(estimate->kv, KV_HELD), estimate->op)
                              : 0;

    estimate->cost->memory_bytes = estimate->cost->page_bytes = COST_PAGES_FACTOR * size;
    estimate->cost->work = size * WORK_BYTE;
    cost_adds_element(estimate, smaller(size, KV_VALUE_SIZE_MAX));
    cost_replies(estimate, 0);
}

/* RELEASE; the identity (client, sequence) of a held pop's record -> OK. Deletes the held pop; with
 * RELEASE_RETURN, puts its elements back first. */
OP_DEFINE(RELEASE, LEVEL(5), ACL(OP_WITHOUT_KEYS), .flags = OP_RELEASES | OP_NOT_IN_SCRIPTS,
          .numbers = { OP_INTEGER, OP_INTEGER }, .options = RELEASE_RETURN, .apply = release,
          .cost = release_cost);

/* -- All held pops ----------------------------------------------------------------------------- */

struct visitor {
    void (*visit)(void *context, const struct kv_held *held);
    void *context;
    uint32_t database;
};

/* Visits one key of the database of held pops. A malformed snapshot may have left keys there that
 * no RELEASE could find, and those are skipped. */
static void on_part(void *context, const uint8_t *key, size_t key_size,
                    const struct kv_value *value)
{
    const struct visitor *visitor = (const struct visitor *)context;
    uint8_t tag[KV_HELD_TAG_SIZE];
    struct kv_op put_back;

    kv_held_tag(visitor->database, tag);
    if (key_size != NAME_SIZE || memcmp(key, tag, sizeof tag) != 0 ||
        bytes_load(key + NAME_SIZE - 4, 4) != 0 || value->size < CLOCK_SIZE)
        return;
    const struct kv_held held = {
        .client = bytes_load(key + KV_HELD_TAG_SIZE, 8),
        .sequence = bytes_load(key + KV_HELD_TAG_SIZE + 8, 8),
        .database = visitor->database,
        .elements = read_put_back(value->bytes, value->size, &put_back),
        .clock_ms = bytes_load(value->bytes, CLOCK_SIZE),
        .version = value->version,
    };
    visitor->visit(visitor->context, &held);
}

bool kv_has_held(const struct kv *kv)
{
    return kv_database(kv, KV_HELD)->keys > 0;
}

void kv_each_held(const struct kv *kv, void (*visit)(void *context, const struct kv_held *held),
                  void *context)
{
    const struct kv *held = kv_database(kv, KV_HELD);

    for (uint32_t database = 0; database < KV_DATABASES && held->keys > 0; database++) {
        const uint32_t slot = kv_held_slot(database);
        struct visitor visitor = { visit, context, database };
        for (uint64_t cursor = 0; (cursor = kv_scan(held, slot, cursor, on_part, &visitor)) != 0;)
            kv_step(held, 0);
    }
}
