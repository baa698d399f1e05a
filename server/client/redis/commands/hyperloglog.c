/* The commands on HyperLogLogs. */
#include "server/client/redis/commands/rows.h"

const struct command hyperloglog_commands[] = {
    { "pfadd", "key [value+]", OP(PFADD), FAST, "hyperloglog", "2.8.9",
      "add elements to a HyperLogLog, which estimates how many different ones it was given" },
    { "pfcount", "key+", OP(PFCOUNT), 0, "hyperloglog", "2.8.9",
      "estimate how many different elements were added to some HyperLogLogs" },
    { "pfmerge", "key+", OP(PFMERGE), 0, "hyperloglog", "2.8.9",
      "merge other HyperLogLogs into the first one" },
};
