/* The commands on whole databases. */
#include "server/client/redis/commands/rows.h"

static MAKER(make_swap)
{
    int64_t number;

    if (!argument_number(ARGUMENT(1), &number))
        return "ERR invalid first DB index";
    if (!argument_number(ARGUMENT(2), &number))
        return "ERR invalid second DB index";
    const char *error = words_read(command, input, scratch);
    for (int i = 0; i < 2 && error == NULL; i++)
        error = command_check_database(input, scratch->op.numbers[i]);
    return error != NULL ? error : op_make(scratch, request);
}

/* Where there is one database, older nodes must understand the op. */
static MAKER(make_flushall)
{
    const char *error = words_read(command, input, scratch);

    scratch->op.database = 0;
    scratch->op.numbers[0] = input->level >= ENTRY_LEVEL_DATABASES;
    return error != NULL ? error : op_make(scratch, request);
}

const struct command db_commands[] = {
    { "dbsize", "", OP(DBSIZE), FAST, "server", "1.0.0", "count the keys of this database",
      .acl_category = "keyspace" },
    { "flushall", "[ASYNC|SYNC]", OP(FLUSHDB), DANGEROUS, "server", "1.0.0",
      "delete all keys of all databases", .bits = BITS(0, 0), .make = make_flushall,
      .acl_category = "keyspace" },
    { "flushdb", "[ASYNC|SYNC]", OP(FLUSHDB), DANGEROUS, "server", "1.0.0",
      "delete all keys of this database", .bits = BITS(0, 0), .acl_category = "keyspace" },
    { "swapdb", "number number", OP(SWAPDB), FAST | DANGEROUS, "server", "4.0.0",
      "exchange two databases", .make = make_swap, .acl_category = "keyspace" },
};
