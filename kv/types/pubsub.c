/* PUBLISH changes nothing. It enters the log so that all nodes deliver all messages in one order. */
#include "kv/types/pubsub.h"

#include "kv/op/cost.h"

static void publish(struct kv *kv, const struct op_context *ctx)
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

static bool publish_is_valid(const struct kv_op *op)
{
    struct kv_argument channel = { 0 };
    size_t offset = 0;

    return kv_op_next(op, &offset, &channel) && channel.size <= KV_CHANNEL_SIZE_MAX;
}

/* PUBLISH channel message; 1 for a sharded channel -> the number of subscribers, which the client's
 * node fills in (KV_FORM_SUBSCRIBERS). */
OP_DEFINE(PUBLISH, LEVEL(4), ACL(OP_ON_CHANNEL), .name = "publish", .arguments = { .values = 2 },
          .numbers = { OP_BOOLEAN }, .is_valid = publish_is_valid, .apply = publish,
          .cost = cost_small);
