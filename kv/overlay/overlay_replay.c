/* Replays log entries on an overlay, so that scripts see writes that the store has not applied
 * yet. */
#include "kv/base/bytes.h"
#include "kv/held.h"
#include "kv/overlay/state.h"

void kv_overlay_next_entry(struct kv_overlay *overlay, uint64_t clock_ms)
{
    struct store *own = overlay->own->store;

    if (clock_ms > own->clock_ms)
        own->clock_ms = clock_ms;
    own->work_before = own->work;
}

/* Tracks the earliest expiry that a replayed op sets. An expiry that is copied from another key is
 * not tracked: the store already has it, or an earlier replayed op has set it. */
static void note_expiry(struct kv_overlay *overlay, const struct kv_op *op)
{
    uint64_t expires_ms;

    if (op_expires_ms(overlay->own, op, &expires_ms) && expires_ms != 0 &&
        expires_ms < overlay->replayed_expiry_ms)
        overlay->replayed_expiry_ms = expires_ms;
}

static bool replay_op(struct kv_overlay *overlay, const struct kv_op *op)
{
    if (kv_op_has_flag(op, OP_NOT_IN_SCRIPTS) || kv_op_has_flag(op, OP_CHANGES_USERS))
        return false;
    if (kv_op_is_write(op)) {
        note_expiry(overlay, op);
        kv_overlay_apply(overlay, op, NULL);
    }
    return true;
}

static bool replay_multi(struct kv_overlay *overlay, const struct kv_op *op)
{
    struct kv_argument argument = { 0 }, version = { 0 };
    struct kv_op inner;
    size_t offset = 0;

    for (int64_t i = 0; i < op->numbers[0]; i++) {
        (void)(kv_op_next(op, &offset, &argument) && kv_op_next(op, &offset, &version));
        const uint32_t database = version.size == KV_WATCHED_SIZE_MAX ? version.bytes[8] : 0;
        if (kv_overlay_version(overlay, database, &argument) != bytes_load(version.bytes, 8))
            return true;
    }
    while (kv_op_next(op, &offset, &argument)) {
        kv_op_read(argument.bytes, argument.size, &inner);
        if (!replay_op(overlay, &inner))
            return false;
    }
    return true;
}

bool kv_overlay_replay(struct kv_overlay *overlay, const struct kv_record *record)
{
    const struct kv_op op = kv_record_op(record);

    /* a held pop is stored in the database KV_HELD, which overlays do not have */
    if (kv_op_holds(&op))
        return false;
    return kv_op_is_multi(&op) ? replay_multi(overlay, &op) : replay_op(overlay, &op);
}

bool kv_overlay_has_expired(const struct kv_overlay *overlay)
{
    return overlay->replayed_expiry_ms <= overlay->own->store->clock_ms;
}
