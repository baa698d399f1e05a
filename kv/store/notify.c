#include "kv/store/notify.h"

#include "kv/store/state.h"

void kv_observe(struct kv *kv, const struct kv_observer *observer)
{
    kv->store->observer = observer;
}

struct kv_change_id kv_last_change(const struct kv *kv)
{
    return kv->store->own_feed.last;
}

void notify_key(const struct kv *kv, char type, const char *name, const struct kv_argument *key,
                uint64_t version)
{
    const struct kv_observer *observer = kv->store->observer;
    const struct kv_event event = {
        .type = type,
        .name = name,
        .database = (uint32_t)(kv - kv->store->databases),
        .version = version,
        .key = *key,
    };

    if (observer->changes_max > 0 && type != KV_EVENT_NEW) /* an event of the same change follows */
        change_feed_add(&kv->store->own_feed, observer->entry, &event, observer->changes_max);
    if (observer->on_event != NULL)
        observer->on_event(observer->context, &event);
}

void notify_expired(const struct kv *kv, uint32_t item)
{
    if (!kv_is_observed(kv->store))
        return;
    const struct kv_item expired = kv_item_at(kv, item);
    notify_key(kv, KV_EVENT_EXPIRED, "expired",
               &(struct kv_argument){ expired.key, expired.key_size }, 0);
}
