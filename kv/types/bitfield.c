/* BITFIELD and BITFIELD_RO. */
#include "kv/types/bitfield.h"

#include <string.h>

#include "kv/base/bytes.h"
#include "kv/op/cost.h"

/* Holds the sum of any two numbers of 64 bits. */
__extension__ typedef __int128 wide;

void kv_field_encode(const struct kv_field *field, uint8_t bytes[KV_FIELD_SIZE])
{
    const uint8_t head[] = { (uint8_t)field->action, (uint8_t)field->overflow, field->is_signed,
                             field->bits };

    memcpy(bytes, head, sizeof head);
    bytes_store(bytes + 4, 8, field->offset);
    bytes_store(bytes + 12, 8, (uint64_t)field->number);
}

/* Reads the next field. Returns false if there is none or it is not valid. */
static bool next_field(const struct kv_op *op, size_t *at, struct kv_field *field)
{
    struct kv_argument argument;

    if (!kv_op_next(op, at, &argument) || argument.size != KV_FIELD_SIZE)
        return false;
    const uint8_t *bytes = argument.bytes;
    *field = (struct kv_field){
        .action = (enum kv_field_action)bytes[0],
        .overflow = (enum kv_field_overflow)bytes[1],
        .is_signed = bytes[2] == 1,
        .bits = bytes[3],
        .offset = bytes_load(bytes + 4, 8),
        .number = (int64_t)bytes_load(bytes + 12, 8),
    };
    return bytes[0] <= KV_FIELD_ADD && bytes[1] <= KV_FIELD_FAIL && bytes[2] <= 1 &&
           field->bits >= 1 && field->bits <= 63 + field->is_signed &&
           field->offset < 8 * (uint64_t)KV_VALUE_SIZE_MAX;
}

/* Sets `at` to the first argument after the key. */
static void start(const struct kv_op *op, size_t *at)
{
    struct kv_argument key;

    *at = 0;
    (void)kv_op_next(op, at, &key);
}

static bool fields_are_valid(const struct kv_op *op)
{
    struct kv_field field;
    size_t at;

    start(op, &at);
    for (uint32_t i = 1; i < op->count; i++)
        if (!next_field(op, &at, &field) ||
            (op->opcode == KV_OP_BITFIELD_RO && field.action != KV_FIELD_GET))
            return false;
    return true;
}

/* The length that a string needs to hold all fields that the op writes. */
static uint64_t fields_end(const struct kv *kv, const struct kv_op *op)
{
    struct kv_field field;
    uint64_t end = 0;
    size_t at;

    start(op, &at);
    while (next_field(op, &at, &field)) {
        uint64_t own = (field.offset + field.bits + 7) / 8;
        end = field.action != KV_FIELD_GET && own > end ? own : end;
        kv_step(kv, 0);
    }
    return end;
}

/* -- One field --------------------------------------------------------------------------------- */

/* Reads a field. Bits after the end of the value are 0. */
static wide load(const struct kv_field *field, const uint8_t *value, uint64_t size)
{
    uint64_t number = 0;

    for (uint64_t at = field->offset; at < field->offset + field->bits; at++)
        number = number << 1 | (at / 8 < size ? (uint32_t)value[at / 8] >> (7 - at % 8) & 1u : 0);
    bool is_negative = field->is_signed && number >> (field->bits - 1) != 0;
    return is_negative ? (wide)number - ((wide)1 << field->bits) : (wide)number;
}

static void store(const struct kv_field *field, uint8_t *value, uint64_t number)
{
    for (uint64_t at = field->offset + field->bits; at-- > field->offset; number >>= 1) {
        uint8_t mask = (uint8_t)(0x80u >> at % 8);
        value[at / 8] = (uint8_t)((value[at / 8] & ~mask) | ((number & 1) != 0 ? mask : 0));
    }
}

/* Computes the new value of the field. Returns false if the field must not change. */
static bool change(const struct kv_field *field, wide was, wide *number)
{
    const wide least = field->is_signed ? -((wide)1 << (field->bits - 1)) : 0;
    const wide most = ((wide)1 << (field->bits - field->is_signed)) - 1;

    if (field->action == KV_FIELD_ADD)
        *number = was + field->number;
    else /* as in Redis, a negative number in an unsigned field is a very large one */
        *number = field->is_signed ? (wide)field->number : (wide)(uint64_t)field->number;
    if (*number >= least && *number <= most)
        return true;
    if (field->overflow == KV_FIELD_NEAREST)
        *number = *number < least ? least : most;
    return field->overflow != KV_FIELD_FAIL;
}

/* -- Ops --------------------------------------------------------------------------------------- */

static void bitfield_ro(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_field field;
    struct found found;
    size_t at;

    (void)op_find_first(kv, ctx, &found);
    op_reply_array(ctx, ctx->op->count - 1);
    start(ctx->op, &at);
    while (next_field(ctx->op, &at, &field)) {
        op_reply_number(ctx, (int64_t)load(&field, found.item.value, found.item.value_size));
        kv_step(kv, 0);
    }
}

/* BITFIELD_RO key field… (kv/types/bitfield.h) -> array of the fields' values. */
OP_DEFINE(BITFIELD_RO, LEVEL(3), ACL(OP_READS), .name = "bitfield_ro", .types = OP_TYPE_STRING,
          .arguments = { .keys = 1, .optional = OP_MANY }, .is_valid = fields_are_valid,
          .read = bitfield_ro, .cost = cost_numbers, .work = { .each = 4096 });

static bool fields_change(const struct kv *kv, const struct kv_op *op, const struct kv_item *item)
{
    struct kv_field field;
    wide number;
    size_t at;

    start(op, &at);
    while (next_field(op, &at, &field)) {
        if (field.action != KV_FIELD_GET &&
            change(&field, load(&field, item->value, item->value_size), &number))
            return true;
        kv_step(kv, 0);
    }
    return fields_end(kv, op) > item->value_size;
}

/* The string that BITFIELD writes to: a copy, or the stored one if it is changed in place. */
struct target {
    struct kv *kv;
    struct found old;
    uint32_t size;
    uint8_t *copy; /* the private copy; NULL: the string is changed in place */
    uint64_t version;
};

static const uint8_t *value_of(const struct target *target)
{
    return target->copy != NULL ? target->copy : target->old.item.value;
}

static void change_in_place(struct target *target, const struct item_change *value)
{
    struct found *old = &target->old;

    kv_change_item(target->kv, &old->position,
                   &(struct kv_change){ *value, target->version, old->item.expires_ms });
    old->item = kv_item_at(target->kv, *old->position.link);
}

static void write_field(struct target *target, const struct kv_field *field, uint64_t number)
{
    struct kv_field within = *field;
    uint8_t bytes[9];

    if (target->copy != NULL) {
        store(field, target->copy, number);
        return;
    }
    within.offset %= 8;
    const uint32_t size = (uint32_t)(within.offset + field->bits + 7) / 8;
    memcpy(bytes, value_of(target) + field->offset / 8, size);
    store(&within, bytes, number);
    change_in_place(target, &(struct item_change){ bytes, field->offset / 8, size, target->size });
}

/* Chooses between a copy and a change in place. In place, each field hashes one chunk again, so a
 * copy is less work if there are more fields than chunks. */
static void begin_change(const struct op_context *ctx, struct target *target)
{
    struct kv *kv = target->kv;
    const uint32_t old_size = target->old.item.value_size;

    if (!op_has(ctx, KV_IN_PARTS) || old_size <= CHUNK_HASH_BYTES ||
        ctx->op->count - 1 > old_size / CHUNK_HASH_BYTES) {
        target->copy = op_scratch(kv, target->size);
        memcpy(target->copy, target->old.item.value, old_size);
        memset(target->copy + old_size, 0, target->size - old_size);
        return;
    }
    if (kv->store->observed != NULL)
        observe_write(kv, &target->old.position);
    target->version = ++kv->store->last_version;
    if (target->size > old_size)
        change_in_place(target,
                        &(struct item_change){ .offset = old_size, .value_size = target->size });
}

/* As in Redis, the value grows to hold all fields that are to be written, even if none of them
 * changes in the end. */
static void bitfield(struct kv *kv, const struct op_context *ctx)
{
    struct target target = { .kv = kv };
    struct kv_field field;
    size_t at;

    (void)op_find_first(kv, ctx, &target.old);
    const uint64_t old_size = target.old.item.value_size, end = fields_end(kv, ctx->op);
    const uint64_t size = end > old_size ? end : old_size;
    if (!op_may_stretch(kv, ctx, old_size, size))
        return;
    target.size = (uint32_t)size;
    if (fields_change(kv, ctx->op, &target.old.item))
        begin_change(ctx, &target);
    op_reply_array(ctx, ctx->op->count - 1);
    start(ctx->op, &at);
    while (next_field(ctx->op, &at, &field)) {
        wide was = load(&field, value_of(&target), size), number;
        kv_step(kv, 0);
        if (field.action != KV_FIELD_GET && !change(&field, was, &number)) {
            op_reply_plain(ctx, KV_REPLY_NULL);
            continue;
        }
        if (field.action != KV_FIELD_GET)
            write_field(&target, &field, (uint64_t)number);
        if (field.action == KV_FIELD_ADD)
            was = load(&field, value_of(&target), size);
        op_reply_number(ctx, (int64_t)was);
    }
    if (target.copy == NULL)
        return;
    op_write(kv, &target.old.position,
             &(struct content){ target.copy, target.size, target.old.item.expires_ms });
    op_scratch_release(kv, target.copy, size);
}

static void bitfield_cost(const struct estimate *estimate)
{
    cost_extends(estimate, fields_end(estimate->kv, estimate->op));
    estimate->cost->reply_bytes += (uint64_t)estimate->op->count * OP_REPLY_BYTES;
}

/* BITFIELD key field… -> array: each field's value, before a SET and after an INCRBY; null if
 * OVERFLOW FAIL has prevented the change. */
OP_DEFINE(BITFIELD, LEVEL(3), ACL(OP_UPDATES), .name = "bitfield", .types = OP_TYPE_STRING,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .optional = OP_MANY },
          .options = KV_IN_PARTS, .is_valid = fields_are_valid, .apply = bitfield,
          .cost = bitfield_cost, .work = { .each = 4096 }, .event = { KV_EVENT_STRING, "setbit" });
