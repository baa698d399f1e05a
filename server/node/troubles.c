#include "server/node/troubles.h"

#include <string.h>

#define START_OR_RECOVER \
    "Start the others, with their data directories; if most are lost for good: " \
    "raftkv recover --help"
#define ELSEWHERE ", start node {next} elsewhere with --join {join}, and let it take the place"
#define REPLACE "{self} member replace {node} {next} HOST CLIENTPORT LOGPORT"
#define REPLACE_ITSELF "{self} member replace {node} {node}"
#define WRONG_FILE "Start node {node} there, with the file of the others"
#define FULL "Node {node} takes no writes: its disk is full{space}"
#define NEARLY_FULL "Node {node} will soon take no writes: its disk is nearly full{space}"
#define LARGEST "Delete or move what this lists, the largest first, and is not needed there"
#define LIST_LARGEST \
    "@du -xah \"$(df --output=target {folder} | tail -n 1)\" | sort -rh | head -n 20"
#define CUT "Nodes {node} and {other} are up, but not connected with each other"
#define LET_THROUGH \
    "Something between {host} and {other_host} drops what they send, in one direction at least: " \
    "let port {log_port} of the one and port {other_port} of the other through"
#define RENEW "Make another certificate", "{remedy}"
#define TRY_PORT "@nc -vz -w 2 {other_host} {other_port}"

const struct trouble troubles[] = {
    /* Troubles of the whole cluster. */
    { "split yes", "two-clusters",
      "{clusters} clusters have the same name, and none gets what is written to another: {groups}",
      "Choose the data to keep. On each node that has other data: stop it, move its data "
      "directory away, and start it with the --join of the data",
      NULL },
    { "silent password", "no-majority", "The nodes want a password, or another one",
      "Give a file that has it: --password-file FILE. Unless it is that of the default user, add "
      "--user NAME, of a user with +info",
      NULL },
    { "silent tls\nrenew yes", "no-majority", "{fault}", RENEW },
    { "silent tls", "no-majority", "{fault}", "{remedy}", NULL },
    { "silent frozen", "no-majority", "No node answers: {contacts}",
      "If all work on a long command, they answer when that is done: try again, or wait longer "
      "with "
      "--timeout",
      NULL },
    { "silent yes", "no-majority", "No node answers: {contacts}",
      "Start them, or look for them elsewhere: --connect HOST:PORT", NULL },
    { "majority no", "no-majority",
      "There is no majority: {there} of {voters} voters take part, and {needed} are needed. "
      "Nothing can be read or written",
      START_OR_RECOVER, NULL },

    /* The reasons for a missing leader (server/node/members/leaderless.c). First come those of a
     * node that takes no part in the cluster. */
    { "reason removed", "no-majority", "{no_leader}this node was removed from the cluster",
      "Ask another one", NULL },
    { "reason lost-directory", "no-majority",
      "{no_leader}this node has lost its data directory, and takes no part",
      "Its log says what to do", NULL },
    { "reason rival", "no-majority",
      "{no_leader}another process runs as this node, with other data or a copy of it",
      "Ask another one; stop the wrong process, and restart the right one", NULL },
    { "reason no-member", "no-majority", "{no_leader}this node is not a member yet",
      "Ask another one, or add it with `member add` there", NULL },
    { "reason diverged", "no-majority",
      "{no_leader}this node holds entries that most other nodes have lost, and takes no part",
      "Ask another one; the log of this one says how to choose between the two", NULL },
    { "reason voter-without-data", "no-majority",
      "{no_leader}a needed voter has an empty data directory, so it may not vote", START_OR_RECOVER,
      NULL },
    { "reason voter-damaged", "no-majority",
      "{no_leader}a needed voter has damaged data, so it may not vote before a leader has "
      "restored it",
      START_OR_RECOVER, NULL },
    { "reason voters-diverged", "no-majority",
      "{no_leader}the logs of two voters have diverged, and a third one must decide",
      "Start the missing voters", NULL },
    { "reason few-voters", "no-majority", "{no_leader}a majority of nodes must be up and connected",
      START_OR_RECOVER, NULL },
    { "reason other-directory", "no-majority",
      "{no_leader}the cluster knows this node with another data directory, so it may not lead",
      "Start the other voters", NULL },
    { "reason behind", "no-majority",
      "{no_leader}this node lacks committed entries, so it may not lead",
      "Start the other voters, and do not restart this one before", NULL },
    { "reason full-disk", "no-majority",
      "{no_leader}the disk of this node is full to the last block, so it may not lead",
      "Free some space: `raftkv status` says where", NULL },
    { "reason slow-disks", "no-majority",
      "{no_leader}an election is under way, and is waiting for slow disks",
      "Try again; if it lasts, find out what keeps the disks busy", NULL },
    { "reason election", "no-majority", "{no_leader}an election is under way", "Try again", NULL },
    /* A follower that has not noticed yet that the leader is gone. */
    { "reason none", "no-majority", "There is no leader",
      "Try again; if it lasts, look into the logs of the nodes", NULL },
    /* A node of another version reports an unknown reason, or only the sentence for clients. */
    { "lacks_leader yes", "no-majority", "There is no leader",
      "Node {node} tells why: {leaderless}", NULL },

    { "one_voter yes", "one-voter",
      "Only {voter} votes: if it is lost, {learners} cannot go on without it",
      "Let {learners} vote too", "{promote}" },
    { "slow_disks yes", "slow-disks", "The disks of {slow_nodes} are slow",
      "Find out what they have in common: a machine, a storage system, a job that runs at this "
      "hour",
      NULL },

    { "certificate bad", "certificate",
      "Clients that check the certificate of {certified} stay out: it {mistake}",
      "Make another one, where ca.key is", "raftkv secure renew --name {name_of_node}" },

    /* A node that does not answer `raftkv`, or that is not connected to the node with the status
     * page. */
    { "contact down\nservice yes", "down", "Node {node} is not running: nothing listens at {place}",
      "Start it. If it ends at once, `journalctl -u raftkv@{node}` says why",
      "@systemctl start raftkv@{node}" },
    { "contact down", "down", "Node {node} is not running: nothing listens at {place}",
      "Start it. If it ends at once, it says why", "@{server}" },
    { "lacks_key yes", "other-key", "Node {node} has another cluster key than the others, or none",
      "Compare ClusterKeyFile: give the node that of the others, and let it read that",
      "@{reload}" },
    { "linked no\nhas_leader yes", "down", "Node {node} is down, or cut off from another node",
      "Start it, or mend the network. If it is lost for good: raftkv member replace", NULL },
    { "linked no", "down", "Node {node} is down, or cut off from another node",
      "Start it, or mend the network", NULL },
    { "contact busy", "busy", "Node {node} works on a long command, and answers when that is done",
      "Wait. Its log then names the command", NULL },
    { "contact frozen", "frozen",
      "Node {node} does not answer: its process is stopped, or its machine is overloaded",
      "Let it go on", "@{wake}" },
    { "contact away\nup yes", "unreachable", "Node {node} is up, but cannot be reached from here",
      "Open port {port} of {host} to this machine", "nc -vz -w 2 {host} {port}" },
    { "contact away\ncan_replace yes", "unreachable",
      "Node {node} cannot be reached: its machine or the network to it is down",
      "Mend that, and the node goes on. If it is lost for good" ELSEWHERE, REPLACE },
    { "contact away", "unreachable",
      "Node {node} cannot be reached: its machine or the network to it is down",
      "Mend that, and the node goes on", NULL },
    { "contact no host", "no-host",
      "Node {node} cannot be found: this machine knows no address of '{host}'",
      "Mend the name server, or /etc/hosts", "getent hosts {host}" },
    { "contact no password", "password", "Node {node} wants a password, or another one",
      "Give a file that has it: --password-file FILE. Unless it is that of the default user, add "
      "--user NAME, of a user with +info",
      NULL },
    { "contact no TLS\nrenew yes", "tls", "{fault}", RENEW },
    { "contact no TLS", "tls", "{fault}", "{remedy}", NULL },

    /* A node that runs with the wrong file or data, or is not a member. */
    { "contact foreign", "wrong-file", "What answers at {place} is no node of raftkv", WRONG_FILE,
      "@{restart}" },
    { "stranger yes\nmember no", "wrong-file",
      "{place} belongs to the cluster '{cluster}', and not to '{ours}': it runs with another "
      "server.json",
      "Leave it out of the list of nodes", NULL },
    { "stranger yes", "wrong-file",
      "{place} belongs to the cluster '{cluster}', and not to '{ours}': it runs with another "
      "server.json",
      WRONG_FILE, "@{restart}" },
    { "misplaced yes", "wrong-file", "{place} is node {id}, where the members expect node {node}",
      WRONG_FILE, "@{restart}" },
    { "lost yes\ncan_replace yes", "lost-directory",
      "Node {node} has lost its data directory, and takes no part", "Let it have the data again",
      REPLACE_ITSELF },
    { "lost yes", "lost-directory", "Node {node} has lost its data directory, and takes no part",
      "If that still exists, as on a disk that is not mounted, start the node with it. The others "
      "can give it their data only when they have a majority without it",
      NULL },
    { "membership diverged\ncan_replace yes", "diverged",
      "Node {node} has entries that most other nodes have lost, and takes no part",
      "Choose which data to keep: its log says how. To keep that of the others, give it an empty "
      "directory, and then",
      REPLACE_ITSELF },
    { "membership diverged", "diverged",
      "Node {node} has entries that most other nodes have lost, and takes no part",
      "Choose which data to keep: its log says how. To keep that of the others, let them have a "
      "majority first",
      NULL },
    { "member removed", "no-member", "Node {node} was removed from the cluster, and still runs",
      "Stop it", "@{stop}" },
    { "member no", "no-member", "Node {node} runs, and is not a member yet", "Add it",
      "{self} member add {node}{own_address}" },

    /* A member with a problem of its own. */
    { "disk_full yes\nbackups yes", "full-disk", FULL,
      "Backups are on it ({disk_full_backups}): copy them to another machine, and delete them "
      "here; the node goes on by itself",
      "@rm -i {folder}/backup/*" },
    { "disk_full yes\nfolder_known yes", "full-disk", FULL, LARGEST "; the node goes on by itself",
      LIST_LARGEST },
    { "disk_full yes", "full-disk", FULL,
      "Free some space where its Path is; the node goes on by itself", NULL },
    { "disk_nearly_full yes\nfolder_known yes", "nearly-full-disk", NEARLY_FULL, LARGEST,
      LIST_LARGEST },
    { "disk_nearly_full yes", "nearly-full-disk", NEARLY_FULL, "Free some space where its Path is",
      NULL },
    { "slow yes\ncan_replace yes", "slow-disk", "Node {node} has a slow disk{flush}",
      "Find out what else keeps it busy. If the disk itself is slow" ELSEWHERE, REPLACE },
    { "slow yes", "slow-disk", "Node {node} has a slow disk{flush}",
      "Find out what else keeps it busy", NULL },
    { "barred yes\nhas_leader yes", "damaged",
      "Node {node} has damaged data, and does not vote until it has it back from the others",
      "Wait, and stop no other node; then look at its disk", NULL },
    { "barred yes", "damaged",
      "Node {node} has damaged data, and does not vote until it has it back from the others",
      "Start the others: it needs them", NULL },
    { "late yes", "late", "Node {node} was held up: it was stopped, or its machine is overloaded",
      "Find out what else runs there; if Flush is sync, look at the disk too", NULL },
    { "stalled yes", "stalled", "Node {node} leads, but nothing commits",
      "The disks of a majority are full or do not respond: look at them", NULL },
    { "behind yes", "behind", "Node {node} is catching up: {entries} entries to go",
      "Wait; if it does not catch up, its disk or its network is too slow for the writes", NULL },
    { "old build", "old-version",
      "Node {node} runs an older build of version {version} than others",
      "Install the newer one there, and restart the node", "@{restart}" },
    { "old version", "old-version",
      "Node {node} runs an older build than others: version {version}, and the newest is {newest}",
      "Install the newer one there, and restart the node", "@{restart}" },
    /* Switched off and on, the synchronization sets the clock at once. */
    { "clock wrong", "clock", "The clock of node {node} is {clock_off}",
      "Only EXPIREAT, EXAT and the log go by it. Set it by the network",
      "@timedatectl set-ntp false; timedatectl set-ntp true" },

    { "certificate_kept yes", "certificate",
      "Node {node} keeps its old certificate, and cannot use the new one: {certificate_fault}",
      "Mend the files; the node reads them again within a minute", NULL },

    /* Two nodes that are not connected. The cluster needs only the leader's connections. */
    { "cut leader", "cut-link", CUT,
      "Node {leader} leads, and the other one gets no data from it. Hand the lead over to a node "
      "that both are connected with",
      "{self} transfer {center}" },
    { "cut followers", "cut-link", CUT,
      "All data reaches them, as long as neither leads. " LET_THROUGH, TRY_PORT },
    { "cut yes", "cut-link", CUT, LET_THROUGH, TRY_PORT },

    /* Warnings about settings that may be intended. */
    { "is_mixed yes", "open",
      "Some nodes want a password, and not {without_password}: all keys are open to whoever asks "
      "there",
      "Add the PasswordFile of the others to server.json there, and restart the node", NULL },
    { "is_open yes", "open", "Clients of other machines need no password on {open_nodes}",
      "If not all of them may read and write everything, set PasswordFile in server.json, and "
      "restart the nodes one by one; or make users for the clients and for yourself, and when all "
      "log in as theirs: raftkv user set default off",
      NULL },
    { "certificate ending", "expiring", "The certificate of {certified} ends on {ends}",
      "Make another one, where ca.key is", "raftkv secure renew" },
    { "may_be_plain yes", "plain", "Connections without TLS are still accepted by {plain_nodes}",
      "See who has them, and how to end that", "{self} secure status" },
    { 0 },
};

const char *trouble_fact(const char *facts, const char *name, size_t name_size, size_t *size)
{
    while (*facts != '\0') {
        size_t line_size = strcspn(facts, "\n");
        if (line_size > name_size && facts[name_size] == ' ' &&
            memcmp(facts, name, name_size) == 0) {
            *size = line_size - name_size - 1;
            return facts + name_size + 1;
        }
        facts += line_size + (facts[line_size] == '\n');
    }
    *size = 0;
    return NULL;
}

bool trouble_holds(const struct trouble *trouble, const char *facts)
{
    for (const char *line = trouble->when; *line != '\0';) {
        size_t name_size = strcspn(line, " "), line_size = strcspn(line, "\n"), size;
        const char *value = trouble_fact(facts, line, name_size, &size);
        if (value == NULL || size != line_size - name_size - 1 ||
            memcmp(value, line + name_size + 1, size) != 0)
            return false;
        line += line_size + (line[line_size] == '\n');
    }
    return true;
}

bool trouble_write(const char *words, const char *facts, char *text, size_t size)
{
    char *to = text, *end = text + size - 1;
    bool is_whole = true;

    while (*words != '\0') {
        size_t part_size = strcspn(words, "{");
        const char *part = words;
        words += part_size;
        if (part_size == 0) {
            size_t name_size = strcspn(words, "}");
            part = trouble_fact(facts, words + 1, name_size - 1, &part_size);
            words += name_size + 1;
        }
        is_whole &= part != NULL && part_size <= (size_t)(end - to);
        for (; part_size > 0 && to < end; part_size--)
            *to++ = *part++;
    }
    *to = '\0';
    return is_whole;
}
