/* BITFIELD: its arguments are a small language, so they have their own parser. */
#include "kv/types/bitfield.h"
#include "server/client/redis/commands/rows.h"

/* i1 to i64, u1 to u63 */
static const char *parse_type(const struct kv_argument *argument, struct kv_field *field)
{
    int64_t bits;
    const struct kv_argument digits = { argument->bytes + 1, argument->size - 1 };

    field->is_signed = argument->size > 0 && argument->bytes[0] == 'i';
    if (argument->size < 2 || (!field->is_signed && argument->bytes[0] != 'u') ||
        !argument_number(&digits, &bits) || bits < 1 || bits > 63 + field->is_signed)
        return "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not "
               "supported but i64 is.";
    field->bits = (uint8_t)bits;
    return NULL;
}

/* Parses an offset in bits. `#2` means two times the size of this type. */
static const char *parse_offset(const struct command_input *input,
                                const struct kv_argument *argument, struct kv_field *field)
{
    const bool is_scaled = argument->size > 0 && argument->bytes[0] == '#';
    const struct kv_argument digits = { argument->bytes + is_scaled, argument->size - is_scaled };
    const int64_t scale = is_scaled ? field->bits : 1, most = (int64_t)input->value_max * 8 - 1;
    int64_t offset;

    if (!argument_number(&digits, &offset) || offset < 0 || offset > most / scale)
        return "ERR bit offset is not an integer or out of range";
    field->offset = (uint64_t)(offset * scale);
    return NULL;
}

static const char *parse_overflow(const struct kv_argument *word, enum kv_field_overflow *overflow)
{
    static const char *const names[] = { "wrap", "sat", "fail" };

    for (int i = 0; i < 3; i++)
        if (argument_is(word, names[i])) {
            *overflow = (enum kv_field_overflow)i;
            return NULL;
        }
    return "ERR Invalid OVERFLOW type specified";
}

/* Parses one of GET type offset, SET type offset value, INCRBY type offset increment, and moves
 * `*i` after it. */
static const char *parse_field(const struct command_input *input, uint32_t *i,
                               struct kv_field *field)
{
    static const char *const names[] = { "get", "set", "incrby" }; /* as enum kv_field_action */
    const char *error;
    uint32_t action = 0;

    while (action < 3 && !argument_is(ARGUMENT(*i), names[action]))
        action++;
    const uint32_t more = action == KV_FIELD_GET ? 2 : 3;
    if (action == 3 || input->count - *i <= more)
        return command_syntax_error;
    field->action = (enum kv_field_action)action;
    field->number = 0;
    error = parse_type(ARGUMENT(*i + 1), field);
    if (error == NULL)
        error = parse_offset(input, ARGUMENT(*i + 2), field);
    if (error == NULL && more == 3 && !argument_number(ARGUMENT(*i + 3), &field->number))
        error = command_no_number;
    *i += more + 1;
    return error;
}

static MAKER(make_bitfield)
{
    struct kv_field field = { .overflow = KV_FIELD_WRAP };
    const char *error = NULL;

    op_begin(input, scratch, KV_OP_BITFIELD_RO);
    command_add(scratch, ARGUMENT(1));
    for (uint32_t i = 2; command_has(input, i) && error == NULL;) {
        if (argument_is(ARGUMENT(i), "overflow") && i + 1 < input->count) {
            error = parse_overflow(ARGUMENT(i + 1), &field.overflow);
            i += 2;
            continue;
        }
        uint8_t bytes[KV_FIELD_SIZE];
        error = parse_field(input, &i, &field);
        kv_field_encode(&field, bytes);
        command_add_copy(scratch, &(struct kv_argument){ bytes, sizeof bytes });
        if (field.action != KV_FIELD_GET)
            scratch->op.opcode = KV_OP_BITFIELD;
    }
    if (scratch->op.opcode == KV_OP_BITFIELD && input->level >= ENTRY_LEVEL_DATABASES)
        scratch->op.options = KV_IN_PARTS; /* older nodes know neither */
    if (error == NULL)
        error = op_make(scratch, request);
    bool may_change = command->opcode == KV_OP_BITFIELD;
    return error == NULL && !may_change && scratch->op.opcode == KV_OP_BITFIELD
               ? "ERR BITFIELD_RO only supports the GET subcommand"
               : error;
}

const struct command bitfield_commands[] = {
    { "bitfield", "key [value+]", OP(BITFIELD), 0, "bitmap", "3.2.0",
      "read and change integers of any width within a string: GET SET INCRBY OVERFLOW",
      .make = make_bitfield },
    { "bitfield_ro", "key [value+]", OP(BITFIELD_RO), FAST, "bitmap", "6.0.0",
      "read integers of any width within a string: GET", .make = make_bitfield },
};
