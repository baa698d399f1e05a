/* The commands that search for keys. */
#include "server/client/redis/commands/rows.h"

const struct command scan_commands[] = {
    { "keys", "value", OP(KEYS), DANGEROUS, "generic", "1.0.0",
      "return all keys of this database that match a pattern" },
    { "randomkey", "random", OP(RANDOMKEY), 0, "generic", "1.0.0",
      "return a random key of this database" },
    { "scan", "cursor [MATCH value] [COUNT count] [TYPE type]", OP(SCAN), 0, "generic", "2.8.0",
      "return some keys, and a cursor for the next ones: MATCH COUNT TYPE", .numbers = { 0, 10 },
      .bits = BITS(0, 0, 0) },
};
