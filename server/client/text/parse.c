/* Parsing has two steps: the line is split into fields, and then the command's row in `commands`
 * says what the fields should be. All fields are checked in a fixed order: first the length of the
 * value, since that decides where the next request begins; then whether the request is well-formed;
 * last whether it is too large.
 *
 * A request is parsed in place. While its value is incomplete, the value is not read: `need` tells
 * the caller when to call again, and then only the line is parsed again. */
#include "server/client/text/text.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/client/text/admin.h"
#include "server/client/text/field.h"
#include "server/client/text/wrong_protocol.h"

#define LINE_WINDOW (TEXT_LINE_SIZE_MAX + 2)

/* `swallow` is the remaining size of a value, and 1 for its line end. SWALLOW_LINE stands for "up
 * to the end of this line", and includes what foreign_find_http() has found in the line so far.
 * Like TEXT_SWALLOW_BROKEN, these numbers are larger than any value. */
#define SWALLOW_LINE(http) (UINT64_MAX - FOREIGN_HTTP - 1 + (http))
#define NUMBYTES_MAX INT64_MAX
_Static_assert(SWALLOW_LINE(FOREIGN_HTTP - 1) < TEXT_SWALLOW_HTTP, "a line is told from its end");

struct command {
    const char *name; /* at most 8 letters */
    int type;         /* an enum request_type, or QUIT */
    int opcode;       /* for REQUEST_OP: an enum kv_opcode */
    int field_count;  /* without noreply */
    bool takes_noreply;
    int exptime, version, numbytes; /* the number of the field; 0: none. A key is always field 1 */
    const char *expected;
};

#define QUIT (-1)

static const struct command commands[] = {
    { "get", REQUEST_OP, KV_OP_GET, 2, false, 0, 0, 0, "expected: get <key>" },
    { "set", REQUEST_OP, KV_OP_SET, 4, true, 2, 0, 3,
      "expected: set <key> <exptime> <numbytes> [noreply], then the value line" },
    { "cas", REQUEST_OP, KV_OP_CAS, 5, true, 2, 3, 4,
      "expected: cas <key> <exptime> <version> <numbytes> [noreply], then the value line" },
    { "getm", REQUEST_OP, KV_OP_GET_VERSION, 2, false, 0, 0, 0, "expected: getm <key>" },
    { "delete", REQUEST_OP, KV_OP_DEL, 2, true, 0, 0, 0, "expected: delete <key> [noreply]" },
    { "status", REQUEST_STATUS, 0, 1, false, 0, 0, 0, "expected: status" },
    { "version", REQUEST_VERSION, 0, 1, false, 0, 0, 0, "expected: version" },
    { "auth", REQUEST_AUTH, 0, 2, false, 0, 0, 0, "expected: auth <password>" },
    { "login", REQUEST_AUTH, 0, 3, false, 0, 0, 0, "expected: login <user> <password>" },
    { "quit", QUIT, 0, 1, false, 0, 0, 0, "expected: quit" },
};
#define COMMAND_COUNT (sizeof(commands) / sizeof(commands[0]))

static const char unknown_command[] =
    "expected a command: set, cas, get, getm, delete, status, members, member, transfer, snapshot, "
    "auth, version or quit";
static const char bad_key[] = "expected a key of 1 to 250 bytes, none a space or control character";
static const char bad_exptime[] = "expected exptime as seconds from now, 0 to 2147483647";
static const char bad_version[] = "expected version as a number of 64 bits";
static const char bad_numbytes[] = "expected numbytes as a number, 0 or more";
static const char bad_value_end[] = "expected a line end after the numbytes bytes of the value";

/* -- Lines and fields -------------------------------------------------------------------------- */

static const struct field *field_next(struct field *field, const uint8_t *at, const uint8_t *end)
{
    while (at < end && *at == ' ')
        at++;
    field->bytes = at;
    field->has_control = false;
    for (; at < end && *at != ' '; at++)
        field->has_control |= *at < 0x20 || *at == 0x7f;
    field->size = (size_t)(at - field->bytes);
    return field;
}

static void split(const uint8_t *bytes, struct line *line)
{
    const uint8_t *at = bytes, *end = bytes + line->size;
    line->field_count = 0;
    while (line->field_count < FIELDS_MAX) {
        const struct field *field = field_next(&line->fields[line->field_count], at, end);
        if (field->size == 0)
            return;
        line->field_count++;
        at = field->bytes + field->size;
    }
}

static const struct command *find_command(const struct field *field)
{
    for (size_t i = 0; i < COMMAND_COUNT; i++)
        if (field_is(field, commands[i].name))
            return &commands[i];
    return NULL;
}

/* -- Results ----------------------------------------------------------------------------------- */

static void need_more(struct text_parsed *parsed, size_t need)
{
    parsed->status = TEXT_NEED_MORE;
    parsed->used = 0;
    parsed->need = need;
}

static void refuse(struct text_parsed *parsed, enum text_status status, size_t used,
                   const char *expected)
{
    parsed->status = status;
    parsed->used = used;
    parsed->error = REPLY_MALFORMED;
    parsed->text = expected;
}

static void refuse_size(struct text_parsed *parsed, enum text_status status, size_t used,
                        uint64_t limit)
{
    parsed->status = status;
    parsed->used = used;
    parsed->error = REPLY_TOO_LARGE;
    parsed->limit = limit;
}

static void refuse_foreign(struct text_parsed *parsed, size_t used, const char *expected)
{
    refuse(parsed, TEXT_FATAL, used, expected);
    parsed->is_foreign = true;
}

/* -- Parsing ----------------------------------------------------------------------------------- */

/* Refuses a line that is longer than TEXT_LINE_SIZE_MAX. */
static void refuse_long_line(const uint8_t *bytes, size_t window_size, bool has_end,
                             struct text_parsed *parsed)
{
    struct field word;
    const struct command *command = find_command(field_next(&word, bytes, bytes + window_size));
    bool carries_no_value = command == NULL ? text_admin_knows(&word) : command->numbytes == 0;
    unsigned http = foreign_find_http(0, bytes, window_size);
    if (http == FOREIGN_HTTP) {
        refuse_foreign(parsed, window_size, foreign_http);
    } else if (!carries_no_value) {
        refuse_size(parsed, TEXT_FATAL, window_size, TEXT_LINE_SIZE_MAX);
    } else if (has_end) {
        refuse_size(parsed, TEXT_ERROR, window_size, TEXT_LINE_SIZE_MAX);
    } else {
        refuse_size(parsed, TEXT_SWALLOW, window_size, TEXT_LINE_SIZE_MAX);
        parsed->swallow = SWALLOW_LINE(http);
    }
}

/* Finds the line at the front of the stream. If it returns false, `parsed` is the result. */
static bool find_line(const uint8_t *bytes, size_t size, struct line *line,
                      struct text_parsed *parsed)
{
    size_t window_size = size < LINE_WINDOW ? size : LINE_WINDOW;
    const uint8_t *end = window_size > 0 ? memchr(bytes, '\n', window_size) : NULL;
    if (end == NULL) {
        if (size <= LINE_WINDOW - 1) /* a line of exactly the maximum size may still end there */
            need_more(parsed, size + 1);
        else
            refuse_long_line(bytes, LINE_WINDOW, false, parsed);
        return false;
    }
    line->size = (size_t)(end - bytes);
    line->full_size = line->size + 1;
    if (line->size > 0 && bytes[line->size - 1] == '\r')
        line->size--;
    if (line->size > TEXT_LINE_SIZE_MAX) {
        refuse_long_line(bytes, line->full_size, true, parsed);
        return false;
    }
    return true;
}

/* Parses all fields except numbytes into `request`. Returns NULL, or what was expected. */
static const char *check_fields(const struct command *command, const struct line *line,
                                struct request *request)
{
    const struct field *fields = line->fields;
    int extra = line->field_count - command->field_count;
    request->noreply =
        command->takes_noreply && extra == 1 && field_is(&fields[line->field_count - 1], "noreply");
    if (extra != (request->noreply ? 1 : 0))
        return command->expected;

    struct kv_op *op = &request->op;
    uint64_t seconds = 0, version = 0;
    if (command->field_count > 1) {
        if (fields[1].has_control)
            return bad_key;
        kv_op_add(op, fields[1].bytes, (uint32_t)fields[1].size);
    }
    if (command->exptime != 0 &&
        field_number(&fields[command->exptime], TEXT_TTL_SECONDS_MAX, &seconds) != NUMBER_OK)
        return bad_exptime;
    if (command->version != 0 &&
        field_number(&fields[command->version], UINT64_MAX, &version) != NUMBER_OK)
        return bad_version;
    op->options = seconds > 0 ? KV_AT_FROM_NOW : 0;
    op->numbers[0] = (int64_t)seconds * 1000;
    op->numbers[1] = (int64_t)(version < KV_VERSION_MAX ? version : KV_VERSION_MAX);
    return NULL;
}

/* Refuses a set or cas whose value has an unknown length. What follows may be the value. */
static void refuse_unknown_length(const struct command *command, const struct line *line,
                                  struct text_parsed *parsed)
{
    const char *expected = check_fields(command, line, &parsed->request);
    refuse(parsed, TEXT_FATAL, line->full_size, expected != NULL ? expected : bad_numbytes);
}

/* get, getm, delete, status, version, quit. */
static void parse_plain(const struct command *command, const struct line *line,
                        struct text_parsed *parsed)
{
    const char *expected = check_fields(command, line, &parsed->request);
    if (expected != NULL) {
        refuse(parsed, TEXT_ERROR, line->full_size, expected);
    } else if (parsed->request.op.pair[0].size > TEXT_KEY_SIZE_MAX) {
        refuse_size(parsed, TEXT_ERROR, line->full_size, TEXT_KEY_SIZE_MAX);
        parsed->silent = parsed->request.noreply;
    } else {
        parsed->status = command->type == QUIT ? TEXT_QUIT : TEXT_REQUEST;
        parsed->used = line->full_size;
    }
}

/* The password is the rest of the line, including spaces. */
static void parse_auth(const uint8_t *bytes, const struct command *command, const struct line *line,
                       struct text_parsed *parsed)
{
    const struct field *user = command->field_count == 3 ? &line->fields[1] : NULL;
    const uint8_t *password = line->fields[command->field_count - 1].bytes;

    if (line->field_count < command->field_count || (user != NULL && user->size > UINT8_MAX)) {
        refuse(parsed, TEXT_ERROR, line->full_size, command->expected);
        return;
    }
    if (user != NULL) {
        parsed->request.name = (const char *)user->bytes;
        parsed->request.name_size = (uint8_t)user->size;
    }
    parsed->request.password = password;
    parsed->request.password_size = (uint32_t)(bytes + line->size - password);
    parsed->status = TEXT_REQUEST;
    parsed->used = line->full_size;
}

static void parse_operator(const struct line *line, struct text_parsed *parsed)
{
    const char *expected = unknown_command;
    bool is_known = text_admin_parse(line, &parsed->request, &expected);
    if (expected != NULL) {
        bool may_carry_value = !is_known && foreign_may_carry_value(line);
        refuse(parsed, may_carry_value ? TEXT_FATAL : TEXT_ERROR, line->full_size, expected);
    } else {
        parsed->status = TEXT_REQUEST;
        parsed->used = line->full_size;
    }
}

/* Parses the value: `numbytes` bytes and a line end. */
static void take_value(const uint8_t *bytes, size_t size, const struct line *line, size_t numbytes,
                       struct text_parsed *parsed)
{
    size_t end = line->full_size + numbytes;
    size_t end_size = size > end && bytes[end] == '\r' ? 2 : 1;
    if (size < end + end_size) {
        need_more(parsed, end + end_size);
    } else if (bytes[end + end_size - 1] != '\n') {
        refuse(parsed, TEXT_FATAL, line->full_size, bad_value_end);
    } else {
        parsed->status = TEXT_REQUEST;
        parsed->used = end + end_size;
        kv_op_add(&parsed->request.op, bytes + line->full_size, (uint32_t)numbytes);
    }
}

/* Parses a set or cas with a valid length. If anything else is wrong, the value is skipped. */
static void parse_with_value(const uint8_t *bytes, size_t size, uint32_t value_bytes_max,
                             const struct command *command, const struct line *line,
                             uint64_t numbytes, struct text_parsed *parsed)
{
    const char *expected = check_fields(command, line, &parsed->request);
    bool key_fits = parsed->request.op.pair[0].size <= TEXT_KEY_SIZE_MAX;
    if (expected == NULL && key_fits && numbytes <= value_bytes_max) {
        take_value(bytes, size, line, (size_t)numbytes, parsed);
        return;
    }
    if (expected != NULL) {
        refuse(parsed, TEXT_SWALLOW, line->full_size, expected);
    } else {
        refuse_size(parsed, TEXT_SWALLOW, line->full_size,
                    key_fits ? value_bytes_max : TEXT_KEY_SIZE_MAX);
        parsed->silent = parsed->request.noreply;
    }
    parsed->swallow = numbytes + 1;
}

/* Finds the length of the value. If there is an extra number, either may be the length: memcached
 * has its flags where this protocol has the expiry, and all further fields one place later. */
static enum number find_numbytes(const struct command *command, const struct line *line,
                                 uint64_t *numbytes)
{
    uint64_t other;
    if (line->field_count <= command->numbytes)
        return NUMBER_NONE;
    if (line->field_count > command->field_count &&
        field_number(&line->fields[command->field_count], UINT64_MAX, &other) != NUMBER_NONE)
        return NUMBER_NONE;
    return field_number(&line->fields[command->numbytes], NUMBYTES_MAX, numbytes);
}

static void parse_line(const uint8_t *bytes, size_t size, uint32_t value_bytes_max,
                       const struct line *line, struct text_parsed *parsed)
{
    const struct command *command = line->field_count > 0 ? find_command(&line->fields[0]) : NULL;
    if (command == NULL) {
        parse_operator(line, parsed);
        return;
    }
    parsed->request = (struct request){
        .type = command->type == QUIT ? REQUEST_OP : (enum request_type)command->type,
        .op = { .opcode = (enum kv_opcode)command->opcode, .value_max = value_bytes_max },
    };

    if (command->type == REQUEST_AUTH) {
        parse_auth(bytes, command, line, parsed);
        return;
    }
    if (command->numbytes == 0) {
        parse_plain(command, line, parsed);
        return;
    }
    uint64_t numbytes = 0;
    enum number kind = find_numbytes(command, line, &numbytes);
    if (kind == NUMBER_OK)
        parse_with_value(bytes, size, value_bytes_max, command, line, numbytes, parsed);
    else if (kind == NUMBER_TOO_LARGE)
        refuse_size(parsed, TEXT_FATAL, line->full_size, value_bytes_max);
    else
        refuse_unknown_length(command, line, parsed);
}

/* Handles other protocols and bytes to skip at the front of the stream. Returns true if `parsed` is
 * the result. */
static bool take_front(const uint8_t *bytes, size_t size, struct text_parsed *parsed)
{
    const char *expected = NULL;
    switch (foreign_front(bytes, size, &parsed->used, &expected)) {
    case FOREIGN_NONE:
        return false;
    case FOREIGN_NEED_MORE:
        need_more(parsed, size + 1);
        break;
    case FOREIGN_SKIPPED:
        parsed->status = TEXT_SKIPPED;
        break;
    case FOREIGN_PROTOCOL:
        refuse_foreign(parsed, parsed->used, expected);
        break;
    }
    return true;
}

void text_parse(const uint8_t *bytes, size_t size, uint32_t value_bytes_max,
                struct text_parsed *parsed)
{
    struct line line;
    parsed->silent = parsed->is_foreign = false;
    parsed->text = NULL;
    parsed->limit = parsed->swallow = 0;
    if (take_front(bytes, size, parsed) || !find_line(bytes, size, &line, parsed))
        return;
    split(bytes, &line);
    parse_line(bytes, size, value_bytes_max, &line, parsed);
    bool is_refused = parsed->status == TEXT_ERROR || parsed->status == TEXT_SWALLOW ||
                      parsed->status == TEXT_FATAL;
    if (is_refused && foreign_find_http(0, bytes, line.size) == FOREIGN_HTTP)
        refuse_foreign(parsed, line.full_size, foreign_http);
}

void text_missing(const uint8_t *bytes, size_t size, char missing[TEXT_MISSING_MAX])
{
    struct text_parsed unused;
    struct line line;
    if (!find_line(bytes, size, &line, &unused)) {
        snprintf(missing, TEXT_MISSING_MAX, "expected the end of a line");
        return;
    }
    split(bytes, &line);
    const struct command *command = find_command(&line.fields[0]);
    assert(command != NULL && command->numbytes != 0); /* others need no value */
    uint64_t numbytes = 0;
    (void)field_number(&line.fields[command->numbytes], NUMBYTES_MAX, &numbytes);
    size_t value_size = size - line.full_size;
    if (value_size < numbytes)
        snprintf(missing, TEXT_MISSING_MAX,
                 "expected %" PRIu64 " bytes of a value and a line end, and only %zu bytes came",
                 numbytes, value_size);
    else
        snprintf(missing, TEXT_MISSING_MAX,
                 "expected a line end after the %" PRIu64 " bytes of the value", numbytes);
}

/* `http` is what foreign_find_http() has found in the line so far. */
static size_t swallow_line(uint64_t *swallow, unsigned http, const uint8_t *bytes, size_t size)
{
    const uint8_t *end = memchr(bytes, '\n', size);
    size_t used = end == NULL ? size : (size_t)(end - bytes) + 1;
    http = foreign_find_http(http, bytes, used);
    if (http == FOREIGN_HTTP)
        *swallow = TEXT_SWALLOW_HTTP;
    else
        *swallow = end == NULL ? SWALLOW_LINE(http) : 0;
    return used;
}

size_t text_swallow(uint64_t *swallow, const uint8_t *bytes, size_t size)
{
    assert(*swallow != 0 && *swallow < TEXT_SWALLOW_HTTP);
    if (size == 0)
        return 0;
    if (*swallow >= SWALLOW_LINE(0))
        return swallow_line(swallow, (unsigned)(*swallow - SWALLOW_LINE(0)), bytes, size);

    uint64_t value_left = *swallow - 1;
    size_t used = value_left < size ? (size_t)value_left : size;
    *swallow -= used;
    if (used == size)
        return used;
    size_t end_size = bytes[used] == '\r' ? 2 : 1;
    if (size - used < end_size)
        return used;
    *swallow = bytes[used + end_size - 1] == '\n' ? 0 : TEXT_SWALLOW_BROKEN;
    return used + end_size;
}
