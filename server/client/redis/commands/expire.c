/* The commands on expiries. */
#include <stdio.h>

#include "kv/types/expire.h"
#include "server/client/redis/commands/rows.h"

/* Without options it is GET. */
static MAKER(make_getex)
{
    static const struct command get = { .opcode = KV_OP_GET, .plain_count = 2 };

    if (input->count == 2)
        return command_make(&get, input, scratch, request);
    const char *error = words_read(command, input, scratch);
    return error != NULL ? error : op_make(scratch, request);
}

/* Redis has special errors for these options. */
static const char *check_conditions(const struct command_input *input,
                                    struct command_scratch *scratch)
{
    static const char *const names[] = { "nx", "xx", "gt", "lt" };
    uint32_t given = 0;

    for (uint32_t i = 3; command_has(input, i); i++) {
        int n = 0;
        while (n < 4 && !argument_is(ARGUMENT(i), names[n]))
            n++;
        if (n == 4) {
            snprintf(scratch->error, sizeof scratch->error, "ERR Unsupported option %.*s",
                     ARGUMENT(i)->size > 128 ? 128 : (int)ARGUMENT(i)->size,
                     (const char *)ARGUMENT(i)->bytes);
            return scratch->error;
        }
        given |= WORD(n);
    }
    if ((given & WORD(0)) != 0 && given != WORD(0))
        return "ERR NX and XX, GT or LT options at the same time are not compatible";
    if ((given & WORD(2)) != 0 && (given & WORD(3)) != 0)
        return "ERR GT and LT options at the same time are not compatible";
    return NULL;
}

static MAKER(make_expire)
{
    const char *error = check_conditions(input, scratch);

    if (error == NULL)
        error = words_read(command, input, scratch);
    return error != NULL ? error : op_make(scratch, request);
}

#define EXPIRE_IF BITS(EXPIRE_NX, EXPIRE_XX, EXPIRE_GT, EXPIRE_LT)

const struct command expire_commands[] = {
    { "expire", "key seconds [NX] [XX] [GT] [LT]", OP(EXPIRE), FAST | COMMAND_PAST_TIME, "generic",
      "1.0.0", "let a key expire after some seconds: NX XX GT LT", .bits = EXPIRE_IF,
      .make = make_expire },
    { "expireat", "key unix-seconds [NX] [XX] [GT] [LT]", OP(EXPIRE), FAST | COMMAND_PAST_TIME,
      "generic", "1.2.0", "let a key expire at a Unix time in seconds: NX XX GT LT",
      .bits = EXPIRE_IF, .make = make_expire },
    { "expiretime", "key", OP(TTL), FAST, "generic", "7.0.0",
      "return the Unix time in seconds at which a key expires",
      .options = KV_AT_UNIX | TTL_SECONDS },
    { "getex", "key [PERSIST|EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms]", OP(GETEX), FAST,
      "string", "6.2.0", "return a string and change its expiry", .bits = BITS(KV_AT_NEVER),
      .make = make_getex, .acl_access = OP_WRITES },
    { "persist", "key", OP(PERSIST), FAST, "generic", "2.2.0", "remove the expiry of a key" },
    { "pexpire", "key ms [NX] [XX] [GT] [LT]", OP(EXPIRE), FAST | COMMAND_PAST_TIME, "generic",
      "2.6.0", "let a key expire after some milliseconds: NX XX GT LT", .bits = EXPIRE_IF,
      .make = make_expire },
    { "pexpireat", "key unix-ms [NX] [XX] [GT] [LT]", OP(EXPIRE), FAST | COMMAND_PAST_TIME,
      "generic", "2.6.0", "let a key expire at a Unix time in milliseconds: NX XX GT LT",
      .bits = EXPIRE_IF, .make = make_expire },
    { "pexpiretime", "key", OP(TTL), FAST, "generic", "7.0.0",
      "return the Unix time in milliseconds at which a key expires", .options = KV_AT_UNIX },
    { "pttl", "key", OP(TTL), FAST, "generic", "2.6.0",
      "return the milliseconds until a key expires" },
    { "ttl", "key", OP(TTL), FAST, "generic", "1.0.0", "return the seconds until a key expires",
      .options = TTL_SECONDS },
};
