#include "kv/store/notify.h"

#include "kv/op/context.h"

void kv_observe(struct kv *kv, const struct kv_observer *observer)
{
    kv->store->observer = observer;
}

struct kv_change_id kv_last_change(const struct kv *kv)
{
    return kv->store->own_feed.last;
}

void op_publish(struct kv *kv, const struct op_context *ctx)
{
    const struct kv_observer *observer = kv->store->observer;
    struct kv_argument arguments[2];

    op_arguments(ctx, arguments, 2);
    const struct kv_message message = {
        .is_sharded = ctx->op->numbers[0] != 0,
        .channel = arguments[0],
        .text = arguments[1],
    };
    op_reply(ctx, &(struct kv_reply){ .type = KV_REPLY_NUMBER,
                                      .form = KV_FORM_SUBSCRIBERS,
                                      .number = ctx->op->numbers[0],
                                      .bytes = message.channel.bytes,
                                      .size = message.channel.size });
    if (observer != NULL && observer->on_message != NULL)
        observer->on_message(observer->context, &message);
}

/* -- Events ------------------------------------------------------------------------------------ */

/* `event`: its letter, and its name. `version`: as in struct kv_event. */
static void tell(const struct kv *kv, const char *event, const struct kv_argument *key,
                 uint64_t version)
{
    const struct kv_observer *observer = kv->store->observer;
    const struct kv_event told = {
        .type = *event,
        .name = event + 1,
        .database = (uint32_t)(kv - kv->store->databases),
        .version = version,
        .key = *key,
    };

    if (observer->changes_max > 0 && told.type != 'n') /* an event of the same change follows */
        change_feed_add(&kv->store->own_feed, observer->entry, &told, observer->changes_max);
    if (observer->on_event != NULL)
        observer->on_event(observer->context, &told);
}

static bool is_dead(const struct kv *kv, const struct place *place)
{
    const uint64_t expires_ms = kv_item_at(kv, *place->link).expires_ms;

    return expires_ms != 0 && expires_ms <= kv->store->clock_ms;
}

/* A key that leaves for another name is told of first, as in Redis. */
static void tell_source(const struct kv *kv, const struct kv_op *op)
{
    const struct op_context ctx = { .op = op };
    struct kv_argument from;

    op_arguments(&ctx, &from, 1);
    tell(kv_database(kv, op->database), op->opcode == KV_OP_RENAME ? "grename_from" : "gmove_from",
         &from, 0);
}

/* The events of calls on lists and sorted sets that an option changes; NULL: it does not. */
static const char *event_of_option(const struct kv_op *op)
{
    static const struct {
        enum kv_opcode opcode;
        uint16_t option;
        const char *event;
    } events[] = {
        { KV_OP_LPUSH, KV_AT_RIGHT, "lrpush" },
        { KV_OP_LPOP, KV_AT_RIGHT, "lrpop" },
        { KV_OP_LMPOP, KV_AT_RIGHT, "lrpop" },
        { KV_OP_ZPOP, KV_AT_RIGHT, "zzpopmax" },
        { KV_OP_ZMPOP, KV_AT_RIGHT, "zzpopmax" },
        { KV_OP_ZADD, KV_ADD_SCORE, "zzincr" },
        { KV_OP_ZREMRANGE, KV_BY_SCORE, "zzremrangebyscore" },
        { KV_OP_ZREMRANGE, KV_BY_NAME, "zzremrangebylex" },
    };

    for (size_t i = 0; i < sizeof events / sizeof events[0]; i++)
        if (op->opcode == events[i].opcode && (op->options & events[i].option) != 0)
            return events[i].event;
    return NULL;
}

/* An element or member that one key gives to another: what has happened to this key. */
static const char *event_of_move(const struct kv_op *op, const struct kv_argument *key)
{
    const struct op_context ctx = { .op = op };
    struct kv_argument from;

    op_arguments(&ctx, &from, 1);
    const bool gives = op_is_same(&from, key);
    if (op->opcode == KV_OP_SMOVE)
        return gives ? "ssrem" : "ssadd";
    if (gives)
        return op_has(&ctx, KV_AT_RIGHT) ? "lrpop" : "llpop";
    return op_has(&ctx, KV_TO_RIGHT) ? "lrpush" : "llpush";
}

/* Whether a list gives an element to itself. */
static bool turns(const struct kv_op *op)
{
    const struct op_context ctx = { .op = op };
    struct kv_argument keys[2];

    if (op->opcode != KV_OP_LMOVE)
        return false;
    op_arguments(&ctx, keys, 2);
    return op_is_same(&keys[0], &keys[1]);
}

/* Most calls have one event, whatever they do. NULL: it is told elsewhere. */
static const char *event_of(const struct kv_op *op, const struct kv_argument *key)
{
    static const char *const of_groups[] = {
        [KV_GROUP_CREATE] = "txgroup-create",
        [KV_GROUP_SET_ID] = "txgroup-setid",
        [KV_GROUP_DESTROY] = "txgroup-destroy",
        [KV_GROUP_CREATE_CONSUMER] = NULL, /* observe_besides() */
        [KV_GROUP_DELETE_CONSUMER] = "txgroup-delconsumer",
    };
    static const char *const stores[] = {
        [KV_SETS_INTERSECT] = "ssinterstore",
        [KV_SETS_UNITE] = "ssunionstore",
        [KV_SETS_SUBTRACT] = "ssdiffstore",
    };
    static const char *const scored[] = {
        [KV_SETS_INTERSECT] = "zzinterstore",
        [KV_SETS_UNITE] = "zzunionstore",
        [KV_SETS_SUBTRACT] = "zzdiffstore",
    };
    const char *event = event_of_option(op);

    if (op->opcode == KV_OP_SSTORE)
        return stores[op->numbers[0]];
    if (op->opcode == KV_OP_ZSTORE)
        return scored[op->numbers[0]];
    if (op->opcode == KV_OP_XGROUP)
        return of_groups[op->numbers[0]];
    if (op->opcode == KV_OP_SMOVE || op->opcode == KV_OP_LMOVE)
        return event_of_move(op, key);
    return event != NULL ? event : op_event(op);
}

void observe_write(const struct kv *kv, const struct place *place)
{
    const struct kv_op *op = kv->store->observed;
    const struct kv_argument key = { place->key, place->key_size };
    const uint64_t version = kv->store->last_version + 1;
    const bool sets_time = (op->options & (KV_AT_FROM_NOW | KV_AT_UNIX)) != 0 ||
                           ((op->options & KV_AT_OLD) != 0 && op->numbers[0] != 0);
    const char *event = event_of(op, &key);

    bool has_died = place->link != NULL && is_dead(kv, place);
    bool moves = op->opcode == KV_OP_RENAME || op->opcode == KV_OP_MOVE;
    if (has_died) /* it is not freed any more */
        tell(kv, "xexpired", &key, 0);
    if (place->link == NULL || has_died || moves || op->opcode == KV_OP_COPY)
        tell(kv, "nnew", &key,
             version); /* as in Redis, which removes a key before it moves another there */
    if (moves)
        tell_source(kv, op);
    if (op->opcode == KV_OP_GETEX && !sets_time)
        event = "gpersist";
    if (turns(op))
        tell(kv, (op->options & KV_TO_RIGHT) != 0 ? "lrpush" : "llpush", &key, version);
    if (event != NULL)
        tell(kv, event, &key, version);
    if (sets_time && event != NULL && *event == '$')
        tell(kv, "gexpire", &key, version);
}

void observe_besides(const struct kv *kv, const struct place *place, const char *event,
                     uint64_t version)
{
    if (kv->store->observed != NULL)
        tell(kv, event, &(struct kv_argument){ place->key, place->key_size }, version);
}

void observe_removal(const struct kv *kv, const struct place *place)
{
    const enum kv_opcode opcode = kv->store->observed->opcode;

    if (opcode != KV_OP_RENAME && opcode != KV_OP_MOVE)
        tell(kv, "gdel", &(struct kv_argument){ place->key, place->key_size }, 0);
}

void observe_elements(const struct kv *kv, const struct place *place, bool is_empty)
{
    observe_write(kv, place);
    if (is_empty)
        observe_removal(kv, place);
}

void observe_expired(const struct kv *kv, uint32_t item)
{
    if (!kv_is_observed(kv->store))
        return;
    const struct kv_item dead = kv_item_at(kv, item);
    tell(kv, "xexpired", &(struct kv_argument){ dead.key, dead.key_size }, 0);
}

void observe_database(const struct kv *kv, const char *event)
{
    if (kv->store->observed != NULL)
        tell(kv, event, &(struct kv_argument){ NULL, 0 }, 0);
}
