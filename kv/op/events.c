#include "kv/op/events.h"

static bool has_expired(const struct kv *kv, const struct key_position *position)
{
    const uint64_t expires_ms = kv_item_at(kv, *position->link).expires_ms;

    return expires_ms != 0 && expires_ms <= kv->store->clock_ms;
}

void observe_write(const struct kv *kv, const struct key_position *position)
{
    const struct kv_op_def *def = kv->store->observed->def;
    const struct kv_argument key = { position->key, position->key_size };
    const uint64_t version = kv->store->last_version + 1;
    const bool is_expired = position->link != NULL && has_expired(kv, position);

    if (is_expired) /* the write replaces it, so kv_begin() will never report it */
        notify_key(kv, KV_EVENT_EXPIRED, "expired", &key, 0);
    if (position->link == NULL || is_expired || (def->flags & OP_NOTIFIES_NEW) != 0)
        notify_key(kv, KV_EVENT_NEW, "new", &key, version);
    if (def->notify != NULL)
        def->notify(kv, kv->store->observed->op, &key, version);
    else if (def->event.name != NULL)
        notify_key(kv, def->event.type, def->event.name, &key, version);
}

void observe_removal(const struct kv *kv, const struct key_position *position)
{
    if ((kv->store->observed->def->flags & OP_NOTIFIES_NO_DEL) == 0)
        observe_besides(kv, position, (struct op_event){ KV_EVENT_GENERIC, "del" }, 0);
}

void observe_elements(const struct kv *kv, const struct key_position *position, bool is_empty)
{
    observe_write(kv, position);
    if (is_empty)
        observe_removal(kv, position);
}

void observe_besides(const struct kv *kv, const struct key_position *position,
                     struct op_event event, uint64_t version)
{
    const struct kv_argument key = { position->key, position->key_size };

    if (kv->store->observed != NULL)
        notify_key(kv, event.type, event.name, &key, version);
}

void observe_database(const struct kv *kv, const char *name)
{
    if (kv->store->observed != NULL)
        notify_key(kv, KV_EVENT_FEED_ONLY, name, &(struct kv_argument){ NULL, 0 }, 0);
}
