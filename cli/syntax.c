#include "cli/syntax.h"

#include <stddef.h>

const struct cli_option_row cli_options[OPTION_COUNT] = {
    [OPTION_CONNECT] = { "--connect", 0, "HOST:PORT,...", NULL,
                         "nodes of the cluster, by their ClientPort; one is enough, several are "
                         "for when it is down. tls://HOST:PORT,...: by TLS" },
    [OPTION_CONFIG] = { "--config", 0, "FILE", NULL,
                        "or the server.json that lists them; without either, RAFTKV_CONNECT, "
                        "./server.json or /etc/raftkv/server.json" },
    [OPTION_CA] = { "--ca", 0, "FILE", NULL,
                    "speak TLS, and trust who stands in this file, such as ca.crt; without it, "
                    "RAFTKV_CA, the CertificateFile of server.json, or whom this system trusts" },
    [OPTION_CERT] = { "--cert", 0, "FILE", NULL,
                      "your own certificate and its key, if the nodes want one" },
    [OPTION_PASSWORD_FILE] = { "--password-file", 0, "FILE", NULL,
                               "the first line is the password; without it, RAFTKV_PASSWORD, or "
                               "the PasswordFile of server.json" },
    [OPTION_USER] = { "--user", 0, "NAME", NULL,
                      "whose password it is; without it, RAFTKV_USER, or default" },
    [OPTION_TIMEOUT] = { "--timeout", 0, "SECONDS", NULL,
                         "how long a node may be silent; default: 5" },
    [OPTION_HELP] = { "--help", 0, NULL, NULL, "print this, or the help of the command" },
    [OPTION_VERSION] = { "--version", 0, NULL, NULL, "print the version" },
    [OPTION_OUTPUT] = { "--output", 'o', "FORMAT", "text json", "text or json" },
    [OPTION_DATABASE] = { "--db", 0, "NUMBER", "0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15",
                          "in this database, as clients of Redis SELECT it; default: 0" },
    [OPTION_LONG] = { "--long", 'l', NULL, NULL, "version, seconds to live, and value" },
    [OPTION_RAW] = { "--raw", 0, NULL, NULL, "take and print all bytes as they are" },
    [OPTION_NULL] = { "--null", 0, NULL, NULL,
                      "end each with a zero byte, not a line end, as xargs -0 takes them" },
    [OPTION_TTL] = { "--ttl", 0, "SECONDS", NULL, "let it expire after so long; default: never" },
    [OPTION_LEARNER] = { "--learner", 0, NULL, NULL, "leave it a learner, which does not vote" },
    [OPTION_CONTENT] = { "--content", 0, NULL, NULL,
                         "a digest of all keys and values, to compare two clusters" },
    [OPTION_NODE] = { "--node", 0, "ID", NULL, "of this node, and not of the leader" },
    [OPTION_CLIENTS] = { "--clients", 0, "COUNT", NULL, "how many at a time; default: 20" },
    [OPTION_SECONDS] = { "--seconds", 0, "SECONDS", NULL, "of writes, and of reads; default: 3" },
    [OPTION_SIZE] = { "--size", 0, "BYTES", NULL, "of a value; default: 100" },
    [OPTION_ROUND_TRIP] = { "--round-trip", 0, "MS", NULL,
                            "between two nodes, as ping tells it: with --flush, measure nothing, "
                            "and print what to expect of writes" },
    [OPTION_FLUSH] = { "--flush", 0, "MS", NULL, "to the disk, as check disk tells it" },
    [OPTION_YES] = { "--yes", 0, NULL, NULL, "do not ask" },
    [OPTION_FROM] = { "--from", 0, "ID", NULL,
                      "begin after this change; default: with the next one" },
    [OPTION_NEW_PASSWORD] = { "--new-password", 0, NULL, NULL,
                              "draw one more password, and print it" },
    [OPTION_NAME] = { "--name", 0, "HOST,...", NULL,
                      "more names or addresses by which clients reach the nodes" },
    [OPTION_TO] = { "--to", 0, "FOLDER", NULL,
                    "where the keys are; default: secure, beside server.json" },
};
