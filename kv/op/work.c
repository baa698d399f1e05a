#include "kv/op/work.h"

static bool is_write(const struct op_context *ctx)
{
    return kv_opcode_is_logged(ctx->op->opcode);
}

uint64_t work_left(const struct kv *kv, const struct op_context *ctx)
{
    const struct store *store = kv->store;
    uint64_t done = reply_is_counted(store) ? store->read_work : 0;

    if (is_write(ctx) && !store->limits.is_level_5)
        return UINT64_MAX;
    if (is_write(ctx))
        done = store->work - store->work_before;
    return done < KV_WORK_MAX - WORK_SHORT ? KV_WORK_MAX - done : WORK_SHORT;
}

void work_count(const struct kv *kv, const struct op_context *ctx, uint64_t work)
{
    if (is_write(ctx))
        kv->store->work += work;
    else if (reply_is_counted(kv->store))
        kv->store->read_work += work;
}

bool work_take(const struct kv *kv, const struct op_context *ctx, uint64_t work)
{
    if (work > WORK_SHORT && work > work_left(kv, ctx)) {
        work_refuse(ctx, KV_BOUND_WORK);
        return false;
    }
    work_count(kv, ctx, work);
    return true;
}

void work_refuse(const struct op_context *ctx, enum kv_bound bound)
{
    op_reply(ctx, &(struct kv_reply){ KV_REPLY_ERROR, KV_TOO_MUCH, .number = bound });
}

/* -- Replies ----------------------------------------------------------------------------------- */

static void count_element(void *context, const struct kv_reply *element)
{
    struct store *store = (struct store *)context;

    store->reply_bytes += REPLY_ELEMENT_BYTES + (uint64_t)element->size;
    store->counted->on_reply(store->counted->context, element);
}

struct kv_listener reply_count_begin(struct store *store, const struct kv_listener *listener)
{
    assert(!reply_is_counted(store));
    store->counted = listener;
    return (struct kv_listener){ count_element, store };
}

void reply_count_end(struct store *store)
{
    store->counted = NULL;
    store->reply_bytes = 0;
}

bool reply_fits(const struct store *store, const struct op_context *ctx, uint64_t size)
{
    if (size > reply_room(store))
        work_refuse(ctx, KV_BOUND_REPLY);
    return size <= reply_room(store);
}
