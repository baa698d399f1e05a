#include "cli/commands.h"

#include "cli/bench/run.h"
#include "cli/cli.h"
#include "cli/cluster/run.h"
#include "cli/export/run.h"
#include "cli/keys/run.h"
#include "cli/secure/run.h"
#include "cli/status/run.h"

const char cli_description[] =
    "raftkv speaks to the nodes of a cluster. Any node will do: it names the others.\n"
    "Keys and values may be any bytes. They are printed, and are to be typed, like this: printable "
    "UTF-8 as it is, \\n, \\r, \\t and \\\\ as in C, and any other byte as \\xHH. "
    "After --, words that begin with a dash are no options.\n"
    "Without a command, raftkv reads commands from its input, a line each, written as after its "
    "name. "
    "There, quotes hold words together, and a word that begins with # begins a comment.";

const char *const cli_groups[GROUP_COUNT] = {
    [GROUP_DATA] = "Keys",
    [GROUP_CLUSTER] = "The cluster",
    [GROUP_SECURE] = "Encryption",
    [GROUP_FILES] = "Files of a node that does not run",
    [GROUP_CHECKS] = "Checks before there is trouble",
};

#define OPTION(name) (1u << OPTION_##name)

const struct cli_command cli_commands[] = {
    { "get", "KEY", GROUP_DATA, OPTION(DATABASE) | OPTION(LONG) | OPTION(RAW), run_get,
      "print the value of a key", NULL },
    { "set", "KEY [VALUE]", GROUP_DATA, OPTION(DATABASE) | OPTION(TTL) | OPTION(RAW), run_set,
      "store a value", "Without VALUE, all bytes of the standard input are stored." },
    { "cas", "KEY VERSION [VALUE]", GROUP_DATA, OPTION(DATABASE) | OPTION(TTL) | OPTION(RAW),
      run_cas, "store a value if the key has this version",
      "Each write of a key gives it a higher version, which get --long prints. 0 stands for a key "
      "that does not exist. The new version is printed." },
    { "hset", "KEY FIELD VALUE", GROUP_DATA, OPTION(DATABASE) | OPTION(TTL) | OPTION(RAW), run_hset,
      "store a value in a field of a hash", NULL },
    { "sadd", "KEY MEMBER", GROUP_DATA, OPTION(DATABASE) | OPTION(TTL) | OPTION(RAW), run_sadd,
      "add a member to a set", NULL },
    { "rpush", "KEY ELEMENT", GROUP_DATA, OPTION(DATABASE) | OPTION(TTL) | OPTION(RAW), run_rpush,
      "add an element to the end of a list", NULL },
    { "zadd", "KEY SCORE MEMBER", GROUP_DATA, OPTION(DATABASE) | OPTION(TTL) | OPTION(RAW),
      run_zadd, "add a member to a sorted set, or change its score", NULL },
    { "xadd", "KEY ID FIELD VALUE...", GROUP_DATA, OPTION(DATABASE) | OPTION(TTL) | OPTION(RAW),
      run_xadd, "add an entry to a stream",
      "With * as ID, the entry gets a new one. It is printed." },
    { "del", "KEY...", GROUP_DATA, OPTION(DATABASE) | OPTION(RAW), run_del,
      "delete keys, and print how many there were", NULL },
    { "ttl", "KEY [SECONDS]", GROUP_DATA, OPTION(DATABASE) | OPTION(RAW), run_ttl,
      "print how long a key has to live, or change it",
      "Instead of SECONDS, `never` lets it live for ever." },
    { "scan", "[PATTERN]", GROUP_DATA, OPTION(DATABASE) | OPTION(LONG) | OPTION(RAW) | OPTION(NULL),
      run_scan, "print all keys that match",
      "In PATTERN, * stands for any letters, ? for one, [a-c] for one of these.\n"
      "In a pipe or a file, words have \\x20 and \\\" in place of spaces and quotes. So read -r "
      "and xargs -d hand on the same keys as arguments." },
    { "watch", "[PATTERN]", GROUP_DATA, OPTION(DATABASE) | OPTION(FROM), run_watch,
      "print each change of a key as it comes, until it is ended",
      "A line has the id of the change, the event, the version that the key has now, or 0 if it is "
      "gone, and the key. `flushdb` and `swapdb` have no key: they change all. PATTERN and the "
      "words are as for scan.\n"
      "Every change is printed once, whichever nodes fail meanwhile. If there is no answer for "
      "six times --timeout, it ends with exit code 2, and says how to go on. If the changes after "
      "ID "
      "are no longer known, it ends with exit code 1: read all keys again, and go on from the id "
      "that it names." },
    { "export", "[FILE]", GROUP_DATA, OPTION(DATABASE), run_export, "write all keys as text",
      "Each line is a `set`, `hset`, `sadd`, `rpush`, `zadd` or `xadd` command, with what remains "
      "of its time to live, or another command of Redis that a stream needs. Keys that are written "
      "meanwhile may have their old or their new value: snapshot save has all of them as of one "
      "moment. It pauses between batches, for other clients. A new FILE can be read by its owner "
      "alone; without FILE, or with -, the standard output is written. Each database has an export "
      "of its own: see --db." },
    { "import", "[FILE]", GROUP_DATA, OPTION(DATABASE), run_import, "store all keys of an export",
      "Other keys stay as they are. It can be repeated. An export that is empty, or was cut off, "
      "ends with exit code 1." },
    { "status", "", GROUP_CLUSTER, OPTION(OUTPUT), run_status,
      "show all nodes in a table, and what is wrong with what to do",
      "It works without a majority, and from any node that answers. DISK is the log and the "
      "newest snapshot, FLUSH what 99 of 100 flushes to the disk have not exceeded, or the longest "
      "recent one if that is more, LAG the entries that the leader has and the node has not on its "
      "disk. A narrow terminal shows fewer columns. The exit code is 0 if all is "
      "well, 1 if something is wrong, 2 if there is no majority." },
    { "top", "", GROUP_CLUSTER, 0, run_top, "the same live, until q is typed", NULL },
    { "member list", "", GROUP_CLUSTER, 0, run_member_list, "show who belongs to the cluster",
      NULL },
    { "member add", "ID [HOST CLIENTPORT LOGPORT]", GROUP_CLUSTER, OPTION(LEARNER), run_member_add,
      "add a node, and let it vote when it has all data",
      "ID is higher than any that the cluster has had. Start the node with --join. Without an "
      "address, that of server.json is taken. What would cost the cluster its majority is "
      "refused." },
    { "member promote", "ID", GROUP_CLUSTER, 0, run_member_promote,
      "let a learner vote when it has all data", NULL },
    { "member remove", "ID", GROUP_CLUSTER, 0, run_member_remove,
      "take a node out of the cluster, dead or alive", NULL },
    { "member replace", "OLD NEW [HOST CLIENTPORT LOGPORT]", GROUP_CLUSTER, 0, run_member_replace,
      "put a new node in the place of an old one",
      "The old one is removed when the new one has all data. The same id twice: the node has lost "
      "its data directory." },
    { "transfer", "[ID]", GROUP_CLUSTER, 0, run_transfer,
      "hand the lead over to a voter; without ID, to the best one", NULL },
    { "user list", "", GROUP_CLUSTER, 0, run_user_list,
      "show all users with their rules, as `user import` reads them", NULL },
    { "user add", "NAME [RULE...]", GROUP_CLUSTER, 0, run_user_add,
      "make a user with a new password, and print that",
      "The rules are those of Redis's ACL SETUSER, such as '~job:*' +@all -@dangerous. The "
      "password "
      "has 256 bits. It is not stored, only its hash, and cannot be shown again." },
    { "user set", "NAME [RULE...]", GROUP_CLUSTER, OPTION(NEW_PASSWORD), run_user_set,
      "change the rules of a user",
      "With --new-password, older passwords stay valid, unless one of the rules is resetpass." },
    { "user delete", "NAME", GROUP_CLUSTER, 0, run_user_delete, "delete a user", NULL },
    { "user import", "FILE", GROUP_CLUSTER, 0, run_user_import,
      "make all users of an ACL file of Redis, or of `user list`",
      "Who exists already gets the rules of the file instead of the old ones. Other users stay. "
      "All "
      "lines are checked before anything is changed." },
    { "hash", "", GROUP_CLUSTER, OPTION(CONTENT), run_hash, "compare the copies of all nodes",
      "Their digests after the same entry of the log are equal, or one of them is damaged." },
    { "snapshot save", "[NAME]", GROUP_CLUSTER, OPTION(NODE), run_snapshot_save,
      "make a backup of all data, as of one moment, on the disk of the leader",
      "Prints HOST:FILE, as scp takes it. NAME is the date if it is left out. Without a leader, it "
      "is the data of the node that has most, and the exit code is 1: newer writes may be "
      "missing." },
    { "secure init", "", GROUP_SECURE, OPTION(NAME) | OPTION(TO), run_secure_init,
      "make the keys and certificates of a cluster, and say what to do with them",
      "They are for all nodes of server.json. No file is ever overwritten." },
    { "secure status", "", GROUP_SECURE, 0, run_secure_status,
      "show who does not encrypt yet, what expires when, and the next step",
      "The exit code is 0 if the cluster is closed, 1 if there is a next step, 2 if not all nodes "
      "could be asked." },
    { "secure renew", "", GROUP_SECURE, OPTION(NAME) | OPTION(TO), run_secure_renew,
      "make a new certificate for the nodes, of the same authority",
      "It is for the names of the old one, and all nodes of server.json. Nodes take it while they "
      "run." },
    { "secure user", "NAME", GROUP_SECURE, OPTION(TO), run_secure_user,
      "make a certificate that lets a client in as this user",
      "NAME.pem has it and its key. Whoever has that file is this user." },
    { "snapshot check", "FILE", GROUP_FILES, 0, run_snapshot_check,
      "read a backup, and say whether it is whole", NULL },
    { "snapshot restore", "FILE ID", GROUP_FILES, 0, run_snapshot_restore,
      "make the data directory of node ID from a backup, to begin a new cluster", NULL },
    { "recover", "FOLDER...", GROUP_FILES, OPTION(YES), run_recover,
      "begin a new cluster with what a node has, when the majority is lost for good",
      "FOLDER is the data directory of a node that is left, such as data/2. Of several, the one "
      "with the newest entry is taken. What they have is shown before it asks. The new cluster "
      "begins with that node, by a server.json with another Path; FOLDER stays as it is.\n"
      "All entries are taken as committed. What only the lost nodes had is lost." },
    { "verify", "ID", GROUP_FILES, 0, run_verify, "check the data directory of node ID", NULL },
    { "check config", "[ID]", GROUP_CHECKS, 0, run_check_config,
      "check server.json, and that it lists node ID", NULL },
    { "check disk", "[FOLDER]", GROUP_CHECKS, 0, run_check_disk,
      "measure how long the disk takes to flush, with a verdict",
      "Without FOLDER, the Path of server.json. It writes 16 MiB there for some seconds, and "
      "removes "
      "them." },
    { "bench", "", GROUP_CHECKS,
      OPTION(CLIENTS) | OPTION(SECONDS) | OPTION(SIZE) | OPTION(ROUND_TRIP) | OPTION(FLUSH),
      run_bench, "measure writes and reads of the cluster, from here",
      "Each client waits for its answer before it asks again. The keys that it writes begin with "
      "raftkv-bench: and expire after a minute." },
};
const int cli_command_count = sizeof cli_commands / sizeof cli_commands[0];

#define MEANT(command) "did you mean '" command "'?"

static const struct cli_habit habits[] = {
    { "put write", MEANT("set") },
    { "delete rm remove unlink", MEANT("del") },
    { "keys ls list", MEANT("scan") },
    { "expire persist pttl", MEANT("ttl") },
    { "kv", "get, set, del and scan stand alone" },
    { "dump", MEANT("export") },
    { "members nodes", MEANT("member list") },
    { "health endpoint info ping", MEANT("status") },
    { "users", MEANT("user list") },
    { "acl", "see raftkv user --help" },
    { "failover move-leader", MEANT("transfer") },
    { "hashkv", MEANT("hash") },
    { "backup save bgsave", MEANT("snapshot save") },
    { "restore", MEANT("snapshot restore") },
    { "version", MEANT("--version") },
    { "append dbsize decr eval exists flushall incr mget mset rename type",
      "redis-cli has it, and speaks to the same nodes" },
    { "completion", "it is installed with raftkv, for bash, zsh and fish" },
};

const struct cli_syntax cli_syntax = {
    cli_commands,
    sizeof cli_commands / sizeof cli_commands[0],
    habits,
    sizeof habits / sizeof habits[0],
};

const struct cli_exit_row cli_exits[] = {
    { CLI_DONE, "done" },
    { CLI_NO, "the answer is no: no such key, another version, something is wrong, refused" },
    { CLI_NOT_DONE, "not possible now, and nothing has changed: no node answers, no majority" },
    { CLI_UNCERTAIN, "unknown whether a write took effect" },
    { CLI_MISUSED, "the command line, or a file that it names, is wrong" },
};
const int cli_exit_count = sizeof cli_exits / sizeof cli_exits[0];
