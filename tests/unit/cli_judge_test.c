/* What `raftkv status` says is wrong, for each trouble: a table of what the nodes have answered, and of the
 * sentences and commands that come out.
 *
 * Each case changes a healthy cluster of the voters 0 to 4, which node 0 leads. */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/status/judge.h"
#include "cli/status/status.h"

#define NODES 5
#define TEXT_MAX 4096
#define COUNT(table) ((int)(sizeof(table) / sizeof((table)[0])))

struct change {
    const char *nodes; /* "2 3": those that it is about */
    enum survey_contact contact;
    /* Lines that stand instead of the healthy ones; NULL: all are as they were. With SURVEY_NO_TLS: the
     * fault, and what to do about it. */
    const char *status;
    int64_t clock_ahead_ms;
};

#define REPLACE(id, member) \
    "start node 7 elsewhere with --join m" member ":800" member \
    ", and let it take the place |  | " \
    "raftkv --connect m0:9000 member replace " id " 7 HOST CLIENTPORT LOGPORT\n"
#define SLOW_DISK "Find out what else keeps it busy. If the disk itself is slow, " REPLACE("2", "0")
#define DOWN_THERE " cannot be reached: its machine or the network to it is down. | "
#define AWAY(id, member) \
    "unreachable " id ": Node " id DOWN_THERE \
    "Mend that, and the node goes on. If it is lost for good, " REPLACE(id, member)
#define DOWN(id) \
    "down " id ": Node " id " is not running: nothing listens at m" id ":900" id \
    ". | Start it. If it ends at once, it says why | m" id \
    " | raftkv-server --config /etc/r.json " id "\n"
#define LEADERLESS \
    "no-majority -: There is no leader. | Try again; if it lasts, look into the logs of the " \
    "nodes |  | \n"
#define PROCESS(port) "$(ss -Hltnp sport = :" port " | grep -m1 -oP 'raftkv-server\",pid=\\K\\d+')"
#define RESTART_4 \
    "set " PROCESS("9004") "; kill $1; tail --pid=$1 -f /dev/null; raftkv-server --config " \
                           "/etc/r.json 4\n"
#define OTHER_KEY(id) \
    "other-key " id ": Node " id \
    " has another cluster key than the others, or none. | Compare ClusterKeyFile: give the node " \
    "that of the others, and let it read that | m" id " | kill -HUP " PROCESS("900" id) "\n"
#define CUT "cut-link 1: Nodes 1 and 2 are up, but not connected with each other. | "
#define PORTS \
    "Something between m1 and m2 drops what they send, in one direction at least: let port 8001 " \
    "of the one and port 8002 of the other through | m1 | nc -vz -w 2 m2 8002\n"
#define NO_LEADER "leader none\nleaderless no leader is known: a majority is missing: start it\n"
#define TOLD \
    "no-majority -: There is no leader. | Node 0 tells why: no leader is known: a majority is " \
    "missing: start it |  | \n"

static const struct {
    const char *name;
    struct change changes[2];
    enum judge_state state;
    const char *findings; /* "name node: text | remedy | host | command\n", one after the other */
} cases[] = {
    { "all is well", { { NULL, SURVEY_ANSWERED, NULL, 0 } }, JUDGE_HEALTHY, "" },
    { "a node is dead",
      { { "3", SURVEY_REFUSED, NULL, 0 } },
      JUDGE_DEGRADED,
      "down 3: Node 3 is not running: nothing listens at m3:9003. | Start it. If it ends at once, "
      "it says why | m3 | raftkv-server --config /etc/r.json 3\n" },
    { "a service is dead",
      { { "3", SURVEY_REFUSED, NULL, 0 },
        { "0 1 2 4", SURVEY_ANSWERED, "config_file /etc/raftkv/server.json\n", 0 } },
      JUDGE_DEGRADED,
      "down 3: Node 3 is not running: nothing listens at m3:9003. | Start it. If it ends at once, "
      "`journalctl -u raftkv@3` says why | m3 | systemctl start raftkv@3\n" },
    { "one of several that were started by hand with the file of the service is dead",
      { { "3", SURVEY_REFUSED, NULL, 0 },
        { "0 1 2 4", SURVEY_ANSWERED, "config_file /etc/raftkv/server.json\nservice no\n", 0 } },
      JUDGE_DEGRADED,
      "down 3: Node 3 is not running: nothing listens at m3:9003. | Start it. If it ends at once, "
      "it says why | m3 | raftkv-server --config /etc/raftkv/server.json 3\n" },
    { "a node with a file of its own is dead",
      { { "3", SURVEY_REFUSED, NULL, 0 }, { "0 1 4", SURVEY_ANSWERED, "servers m0:9000\n", 0 } },
      JUDGE_DEGRADED,
      DOWN("3") },
    { "no other node has a file for a dead one",
      { { "3", SURVEY_REFUSED, NULL, 0 }, { "0 1 2 4", SURVEY_ANSWERED, "servers m0:9000\n", 0 } },
      JUDGE_DEGRADED,
      "down 3: Node 3 is not running: nothing listens at m3:9003. | Start it. If it ends at once, "
      "it says why | m3 | raftkv-server --config FILE --join m0:8000 3\n" },
    { "a node is frozen",
      { { "3", SURVEY_SILENT, NULL, 0 } },
      JUDGE_DEGRADED,
      "frozen 3: Node 3 does not answer: its process is stopped, or its machine is overloaded. | "
      "Let it go on | m3 | kill -CONT " PROCESS("9003") "\n" },
    { "a service is frozen",
      { { "3", SURVEY_SILENT, NULL, 0 },
        { "0 1 2 4", SURVEY_ANSWERED, "config_file /etc/raftkv/server.json\n", 0 } },
      JUDGE_DEGRADED,
      "frozen 3: Node 3 does not answer: its process is stopped, or its machine is overloaded. | "
      "Let it go on | m3 | systemctl kill --signal=CONT raftkv@3\n" },
    { "a machine is away",
      { { "3", SURVEY_UNREACHABLE, NULL, 0 } },
      JUDGE_DEGRADED,
      AWAY("3", "0") },
    { "only the way from here is cut",
      { { "1", SURVEY_UNREACHABLE, NULL, 0 } },
      JUDGE_DEGRADED,
      "unreachable 1: Node 1 is up, but cannot be reached from here. | Open port 9001 of m1 to "
      "this machine |  | nc -vz -w 2 m1 9001\n" },
    { "a disk is full",
      { { "2", SURVEY_ANSWERED, "disk_full yes\n", 0 } },
      JUDGE_DEGRADED,
      "full-disk 2: Node 2 takes no writes: its disk is full (Path '/my data' on m2). | Delete or "
      "move what this lists, "
      "the "
      "largest first, and is not needed there; the node goes on by itself | m2 | du -xah \"$(df "
      "--output=target '/my data'/2 | tail -n 1)\" | sort -rh | head -n 20\n" },
    { "a disk is full of backups",
      { { "2", SURVEY_ANSWERED, "disk_full yes\ndisk_full_backups 3\n", 0 } },
      JUDGE_DEGRADED,
      "full-disk 2: Node 2 takes no writes: its disk is full (Path '/my data' on m2). | Backups "
      "are on it (3): copy them "
      "to "
      "another machine, and delete them here; the node goes on by itself | m2 | rm -i '/my "
      "data'/2/backup/*\n" },
    { "a disk is nearly full",
      { { "2", SURVEY_ANSWERED,
          "disk_nearly_full yes\ndisk_free_bytes 1200000\ndisk_total_bytes 60000000\n", 0 } },
      JUDGE_DEGRADED,
      "nearly-full-disk 2: Node 2 will soon take no writes: its disk is nearly full (Path '/my "
      "data' "
      "on m2, 1.2 MB of 60 MB free). | Delete or move what this lists, the largest first, and is "
      "not needed there | m2 | du -xah \"$(df --output=target '/my data'/2 | tail -n 1)\" | sort "
      "-rh | head -n 20\n" },
    { "a disk is full somewhere",
      { { "2", SURVEY_ANSWERED, "disk_full yes\ndisk_full_backups 3\npath \n", 0 } },
      JUDGE_DEGRADED,
      "full-disk 2: Node 2 takes no writes: its disk is full (Path '' on m2). | Free some space "
      "where its Path is; the node "
      "goes "
      "on by itself |  | \n" },
    { "a disk is slow",
      { { "2", SURVEY_ANSWERED, "flush_ms 812\ndisk_slow yes\n", 0 } },
      JUDGE_DEGRADED,
      "slow-disk 2: Node 2 has a slow disk: a write took 812 ms. | " SLOW_DISK },
    { "a disk hangs",
      { { "2", SURVEY_ANSWERED, "disk_slow yes\n", 0 } },
      JUDGE_DEGRADED,
      "slow-disk 2: Node 2 has a slow disk: a write has not ended yet. | " SLOW_DISK },
    { "several disks are slow",
      { { "1 3", SURVEY_ANSWERED, "disk_slow yes\n", 0 } },
      JUDGE_DEGRADED,
      "slow-disks -: The disks of nodes 1, 3 are slow. | Find out what they have in common: a "
      "machine, a storage system, a job that runs at this hour |  | \n" },
    { "a disk was slow for a moment",
      { { "2", SURVEY_ANSWERED, "flush_ms 812\ndisk_slow no\n", 0 } },
      JUDGE_HEALTHY,
      "" },
    { "a link is cut in one direction",
      { { "1", SURVEY_ANSWERED, "links 0,3,4\n", 0 } },
      JUDGE_DEGRADED,
      CUT "All data reaches them, as long as neither leads. " PORTS },
    { "a link of the leader is cut, so a node does not catch up",
      { { "1", SURVEY_ANSWERED, "links 2,3,4\nready no\napplied_index 40\n", 0 } },
      JUDGE_DEGRADED,
      "cut-link 0: Nodes 0 and 1 are up, but not connected with each other. | Node 0 leads, and "
      "the "
      "other one gets no data from it. Hand the lead over to a node that both are connected with | "
      " "
      "| raftkv --connect m0:9000 transfer 2\n" },
    { "a node has another cluster key",
      { { "4", SURVEY_ANSWERED, "links none\nother_key 0,1,2,3\nleader none\nready no\n", 0 },
        { "0 1 2 3", SURVEY_ANSWERED, "links 0,1,2,3\nother_key 4\n", 0 } },
      JUDGE_DEGRADED,
      OTHER_KEY("4") },
    { "without a leader, the keys of most count",
      { { "0 1", SURVEY_ANSWERED, "role follower\nlinks 0,1\nother_key 2,3,4\n" NO_LEADER, 0 },
        { "2 3 4", SURVEY_ANSWERED, "links 2,3,4\nother_key 0,1\n" NO_LEADER, 0 } },
      JUDGE_NO_MAJORITY,
      TOLD OTHER_KEY("0") OTHER_KEY("1") },
    { "a node that has just started is still connecting",
      { { "1", SURVEY_ANSWERED, "links 0,3,4\nuptime_ms 500\n", 0 } },
      JUDGE_HEALTHY,
      "" },
    { "a clock has jumped",
      { { "4", SURVEY_ANSWERED, NULL, -3600000 } },
      JUDGE_DEGRADED,
      "clock 4: The clock of node 4 is 3600 s behind. | Only EXPIREAT, EXAT and the log go by it. "
      "Set it by the network | m4 | timedatectl set-ntp false; timedatectl set-ntp true\n" },
    { "our own clock is wrong",
      { { "0 1 2 3 4", SURVEY_ANSWERED, NULL, 3600000 } },
      JUDGE_HEALTHY,
      "" },
    { "a data directory is lost",
      { { "2", SURVEY_ANSWERED, "membership other-directory\nlinks none\nleader none\n", 0 } },
      JUDGE_DEGRADED,
      "lost-directory 2: Node 2 has lost its data directory, and takes no part. | Let it have the "
      "data again |  | raftkv --connect m0:9000 member replace 2 2\n" },
    { "a data directory is lost, and no leader could notice it",
      { { "0 1", SURVEY_REFUSED, NULL, 0 },
        { "2", SURVEY_ANSWERED, "membership none\nlinks none\nleader none\n", 0 } },
      JUDGE_NO_MAJORITY,
      LEADERLESS DOWN("0")
          DOWN("1") "lost-directory 2: Node 2 has lost its data directory, and takes no part. | If "
                    "that still "
                    "exists, as on a disk that is not mounted, start the node with it. The others "
                    "can give it "
                    "their data only when they have a majority without it |  | \n" },
    { "a node has diverged, and there is no leader",
      { { "0", SURVEY_REFUSED, NULL, 0 },
        { "2", SURVEY_ANSWERED, "membership diverged\nlinks none\nleader none\n", 0 } },
      JUDGE_NO_MAJORITY,
      LEADERLESS DOWN("0") "diverged 2: Node 2 has entries that most other nodes have lost, and "
                           "takes no part. | Choose "
                           "which data to keep: its log says how. To keep that of the others, let "
                           "them have a majority "
                           "first |  | \n" },
    { "a disk is slow, and there is no leader",
      { { "0", SURVEY_REFUSED, NULL, 0 }, { "2", SURVEY_ANSWERED, "disk_slow yes\n", 0 } },
      JUDGE_NO_MAJORITY,
      LEADERLESS DOWN("0") "slow-disk 2: Node 2 has a slow disk: a write has not ended yet. | "
                           "Find out what else "
                           "keeps it busy |  | \n" },
    { "there is no majority",
      { { "0 1 2", SURVEY_REFUSED, NULL, 0 }, { "3 4", SURVEY_ANSWERED, NO_LEADER, 0 } },
      JUDGE_NO_MAJORITY,
      "no-majority -: There is no majority: 2 of 5 voters take part, and 3 are needed. Nothing can "
      "be read or written. | Start the others, with their data directories; if most are lost "
      "for good: raftkv recover --help |  | \n"
      "down 0: Node 0 is not running: nothing listens at m0:9000. | Start it. If it ends at once, "
      "it says why | m0 | raftkv-server --config /etc/r.json 0\n"
      "down 1: Node 1 is not running: nothing listens at m1:9001. | Start it. If it ends at once, "
      "it says why | m1 | raftkv-server --config /etc/r.json 1\n"
      "down 2: Node 2 is not running: nothing listens at m2:9002. | Start it. If it ends at once, "
      "it says why | m2 | raftkv-server --config /etc/r.json 2\n" },
    { "the majority is gone, and the leader has not noticed yet",
      { { "0 1", SURVEY_ANSWERED, "links 0,1\n", 0 }, { "2 3 4", SURVEY_REFUSED, NULL, 0 } },
      JUDGE_NO_MAJORITY,
      "no-majority -: There is no majority: 2 of 5 voters take part, and 3 are needed. Nothing can "
      "be read or written. | Start the others, with their data directories; if most are lost for "
      "good: raftkv recover --help |  | \n" DOWN("2") DOWN("3") DOWN("4") },
    { "the leader has died, and the others have not noticed yet",
      { { "0", SURVEY_REFUSED, NULL, 0 } },
      JUDGE_NO_MAJORITY,
      "no-majority -: There is no leader. | Try again; if it lasts, look into the logs of the "
      "nodes "
      "|  | \n"
      "down 0: Node 0 is not running: nothing listens at m0:9000. | Start it. If it ends at once, "
      "it says why | m0 | raftkv-server --config /etc/r.json 0\n" },
    { "the leader cannot be reached from here",
      { { "0", SURVEY_UNREACHABLE, NULL, 0 } },
      JUDGE_DEGRADED,
      AWAY("0", "1") },
    { "a majority is there, and cannot elect",
      { { "0 1 2 3 4", SURVEY_ANSWERED, "role follower\nleaderless_reason few-voters\n" NO_LEADER,
          0 } },
      JUDGE_NO_MAJORITY,
      "no-majority -: There is no leader: a majority of nodes must be up and connected. | Start "
      "the "
      "others, with their data directories; if most are lost for good: raftkv recover --help |  | "
      "\n" },
    { "a node of an older version tells its reason as a sentence",
      { { "0 1 2 3 4", SURVEY_ANSWERED, "role follower\n" NO_LEADER, 0 } },
      JUDGE_NO_MAJORITY,
      TOLD },
    { "a node of a newer version has a reason that is not known here",
      { { "0 1 2 3 4", SURVEY_ANSWERED, "role follower\nleaderless_reason moon\n" NO_LEADER, 0 } },
      JUDGE_NO_MAJORITY,
      TOLD },
    { "nobody answers",
      { { "0 1 2 3 4", SURVEY_REFUSED, NULL, 0 } },
      JUDGE_NO_MAJORITY,
      "no-majority -: No node answers: m0:9000 (down), m1:9001 (down), m2:9002 (down), m3:9003 "
      "(down), "
      "m4:9004 (down). | Start them, or look for them elsewhere: --connect "
      "HOST:PORT |  | \n" },
    { "all want a password",
      { { "0 1 2", SURVEY_DENIED, NULL, 0 }, { "3 4", SURVEY_REFUSED, NULL, 0 } },
      JUDGE_NO_MAJORITY,
      "no-majority -: The nodes want a password, or another one. | Give a file that has it: "
      "--password-file FILE. Unless it is that of the default user, add --user NAME, of a user "
      "with +info |  | \n" },
    { "one node does not speak TLS yet",
      { { "2", SURVEY_NO_TLS, "m2:9002 does not speak TLS yet/add a certificate", 0 } },
      JUDGE_DEGRADED,
      "tls 2: m2:9002 does not speak TLS yet. | Add a certificate |  | \n" },
    { "the certificate of one is for others",
      { { "2", SURVEY_NO_TLS,
          "m2:9002: its certificate is for a, not m2/raftkv secure renew --name m2", 0 } },
      JUDGE_DEGRADED,
      "tls 2: m2:9002: its certificate is for a, not m2. | Make another certificate |  | raftkv "
      "secure renew --name "
      "m2\n" },
    { "all need TLS",
      { { "0 1 2 3 4", SURVEY_NO_TLS, "m0:9000 needs TLS/give --ca FILE", 0 } },
      JUDGE_NO_MAJORITY,
      "no-majority -: m0:9000 needs TLS. | Give --ca FILE |  | \n" },
    { "clients stay out",
      { { "1 3", SURVEY_ANSWERED, "certificate_mistake expired on 2026-01-02\n", 0 } },
      JUDGE_DEGRADED,
      "certificate -: Clients that check the certificate of nodes 1, 3 stay out: it expired on "
      "2026-01-02. | Make "
      "another one, where ca.key is |  | raftkv secure renew --name m1\n" },
    { "a new certificate is of no use",
      { { "4", SURVEY_ANSWERED, "certificate_kept yes\ncertificate_fault a.crt is for db1\n", 0 } },
      JUDGE_DEGRADED,
      "certificate 4: Node 4 keeps its old certificate, and cannot use the new one: a.crt is for "
      "db1. | Mend the files; the node reads them again within a minute |  | \n" },
    { "a node is of an older version",
      { { "4", SURVEY_ANSWERED, "version 0.9.12\n", 0 } },
      JUDGE_DEGRADED,
      "old-version 4: Node 4 runs an older build than others: version 0.9.12, and the newest is "
      "0.10.0. | Install the newer one there, and restart the node | m4 | " RESTART_4 },
    { "a node is of an older build of the same version",
      { { "0 1 2 3", SURVEY_ANSWERED, "open no\n", 0 } },
      JUDGE_DEGRADED,
      "old-version 4: Node 4 runs an older build of version 0.10.0 than others. | Install the "
      "newer one there, and restart the node | m4 | " RESTART_4 },
    { "a node cannot say what is to be typed",
      { { "4", SURVEY_ANSWERED, "version 0.9.12\nrestart halt\nhost m0\n", 0 } },
      JUDGE_DEGRADED,
      "old-version 4: Node 4 runs an older build than others: version 0.9.12, and the newest is "
      "0.10.0. | Install the newer one there, and restart the node | m4 | " RESTART_4 },
    { "a node that the spawner runs is of an older version",
      { { "4", SURVEY_ANSWERED, "version 0.9.12\nspawned yes\n", 0 } },
      JUDGE_DEGRADED,
      "old-version 4: Node 4 runs an older build than others: version 0.9.12, and the newest is "
      "0.10.0. | Install the newer one there, and restart the node | m4 | kill " PROCESS(
          "9004") "\n" },
    { "a node runs with a wrong file",
      { { "4", SURVEY_ANSWERED, "cluster other\nleader none\nconfig_file /o.json\n", 0 } },
      JUDGE_DEGRADED,
      "wrong-file 4: m4:9004 belongs to the cluster 'other', and not to 'c': it runs with another "
      "server.json. | Start node 4 there, with the file of the others | m4 | " RESTART_4 },
    { "a node runs in the place of another one",
      { { "4", SURVEY_ANSWERED, "id 7\nconfig_file /7.json\n", 0 } },
      JUDGE_DEGRADED,
      "wrong-file 4: m4:9004 is node 7, where the members expect node 4. | Start node 4 there, "
      "with the file of the others | m4 | " RESTART_4 },
    { "a node catches up",
      { { "4", SURVEY_ANSWERED, "ready no\napplied_index 40\n", 0 } },
      JUDGE_DEGRADED,
      "behind 4: Node 4 is catching up: 60 entries to go. | Wait; if it does not catch up, its "
      "disk or its network is too slow for the writes |  | \n" },
    { "a node heals",
      { { "4", SURVEY_ANSWERED, "barred yes\nready no\n", 0 } },
      JUDGE_DEGRADED,
      "damaged 4: Node 4 has damaged data, and does not vote until it has it back from the "
      "others. | Wait, and stop no other node; then look at its disk |  | \n" },
    { "there are two clusters of one name",
      { { "1 2", SURVEY_ANSWERED, "cluster_id aa\nkeys 1\naddress m1 9001 8001\n", 0 },
        { "0 3 4", SURVEY_ANSWERED, "cluster_id bb\nkeys 675\naddress m0 9000 8000\n", 0 } },
      JUDGE_DEGRADED,
      "two-clusters -: 2 clusters have the same name, and none gets what is written to another: "
      "nodes 0, 3, 4 (675 keys, --join m0:8000); nodes 1, 2 (1 key, --join m1:8001). | Choose the "
      "data to keep. On each node that "
      "has other data: stop it, move its data directory away, and start it with the --join of "
      "the data |  | \n" },
    { "a node has no data yet, and another one is older",
      { { "1", SURVEY_ANSWERED, "cluster_id none\n", 0 },
        { "0 2 3", SURVEY_ANSWERED, "cluster_id bb\n", 0 } },
      JUDGE_HEALTHY,
      "" },
    { "the worst comes first",
      { { "1", SURVEY_ANSWERED, "barred yes\nready no\n", 0 }, { "3", SURVEY_REFUSED, NULL, 0 } },
      JUDGE_DEGRADED,
      DOWN("3") "damaged 1: Node 1 has damaged data, and does not vote until it has it back from "
                "the others. | Wait, and stop no other node; then look at its disk |  | \n" },
    { "two troubles, two sentences",
      { { "1", SURVEY_REFUSED, NULL, 0 },
        { "2", SURVEY_ANSWERED, "disk_full yes\ndisk_full_backups 1\n", 0 } },
      JUDGE_DEGRADED,
      "down 1: Node 1 is not running: nothing listens at m1:9001. | Start it. If it ends at once, "
      "it says why | m1 | raftkv-server --config /etc/r.json 1\n"
      "full-disk 2: Node 2 takes no writes: its disk is full (Path '/my data' on m2). | Backups "
      "are on it (1): copy them "
      "to "
      "another machine, and delete them here; the node goes on by itself | m2 | rm -i '/my "
      "data'/2/backup/*\n" },
};

static const struct change *change_of(const struct change *changes, uint32_t id)
{
    for (int i = 0; i < 2; i++)
        if (changes[i].nodes != NULL && strchr(changes[i].nodes, (int)('0' + id)) != NULL)
            return &changes[i];
    return NULL;
}

static const char members[] = "0 voter m0 9000 8000 leads\n"
                              "1 voter m1 9001 8001 up behind=0\n"
                              "2 voter m2 9002 8002 up behind=0\n"
                              "3 voter m3 9003 8003 down behind=0\n"
                              "4 voter m4 9004 8004 up behind=0\n";

/* As ask.c leaves it. The first line of a name counts, so changes stand before what they change. */
static void make_node(struct survey *survey, uint32_t id, const struct change *change)
{
    struct survey_node *node = &survey->nodes[survey->count++];
    char links[NODES * 2 + 1] = "";
    bool answers = change == NULL || change->contact == SURVEY_ANSWERED;

    *node = (struct survey_node){ .contact = change != NULL ? change->contact : SURVEY_ANSWERED,
                                  .address.port = (uint16_t)(9000 + id),
                                  .id = SURVEY_NO_ID,
                                  .clock_ahead_ms = change != NULL ? change->clock_ahead_ms : 0 };
    (void)snprintf(node->address.host, sizeof node->address.host, "m%" PRIu32, id);
    for (uint32_t i = 0; i < NODES; i++)
        if (i != id)
            (void)snprintf(links + strlen(links), sizeof links - strlen(links), "%s%" PRIu32,
                           links[0] == '\0' ? "" : ",", i);
    if (node->contact == SURVEY_NO_TLS)
        (void)sscanf(change->status, "%[^/]/%[^/]", node->fault.what, node->fault.remedy);
    node->status = calloc(1, TEXT_MAX);
    node->members = strdup(answers ? members : "");
    if (answers)
        (void)snprintf(
            node->status, TEXT_MAX,
            "%sversion 0.10.0\nid %" PRIu32 "\ncluster c\nmembership voter\n"
            "members_index 1\nhighest_id 6\nleaderless no\nlinks %s\nrole %s\nterm 2\nleader 0\n"
            "ready yes\nbarred no\ncommit_index 100\napplied_index 100\n"
            "uptime_ms 3600000\nwall_clock_ms 1\nconfig_file /etc/r.json\n"
            "servers m0:9000,m1:9001,m2:9002,m3:9003,m4:9004\n"
            "path /my data\nflush_ms 0\ndisk_full no\n",
            change != NULL && change->status != NULL ? change->status : "", id, links,
            id == 0 ? "leader" : "follower");
}

static void print(const struct finding *findings, int count, char text[TEXT_MAX])
{
    size_t size = 0;

    text[0] = '\0';
    for (int i = 0; i < count; i++) {
        const struct finding *finding = &findings[i];
        char node[16] = "-";
        if (finding->node != SURVEY_NO_ID)
            (void)snprintf(node, sizeof node, "%" PRIu32, finding->node);
        size += (size_t)snprintf(text + size, TEXT_MAX - size, "%s %s: %s | %s | %s | %s\n",
                                 finding->name, node, finding->text, finding->remedy,
                                 finding->where, finding->command);
    }
}

START_TEST(each_trouble_is_named)
{
    struct survey survey = { .count = 0 };
    struct judge_verdict *verdict = malloc(sizeof *verdict);
    char text[TEXT_MAX];

    ck_assert_ptr_nonnull(verdict);
    for (uint32_t id = 0; id < NODES; id++)
        make_node(&survey, id, change_of(cases[_i].changes, id));
    ck_assert(!survey_arrange(&survey));
    judge(&survey, "raftkv --connect m0:9000", verdict);
    print(verdict->findings, verdict->count, text);
    ck_assert_msg(strcmp(text, cases[_i].findings) == 0, "%s:\n%s\nexpected:\n%s", cases[_i].name,
                  text, cases[_i].findings);
    ck_assert_msg(verdict->state == cases[_i].state, "%s: %s", cases[_i].name,
                  judge_state_name(verdict->state));
    survey_release(&survey);
    free(verdict);
}
END_TEST

/* Of a cluster that began with node 0 alone. */
#define NODE_0 "0 voter m0 9000 8000 leads\n"
#define LEARNER(id) id " learner m" id " 900" id " 800" id " up behind=0"
#define ONE_VOTER "one-voter -: Only node 0 votes: if it is lost, "

static const struct {
    const char *name, *members, *findings;
    const char *down; /* "1": a node that does not run */
} voters[] = {
    { "a node alone", NODE_0, "", "" },
    { "all others only learn", NODE_0 LEARNER("1") "\n" LEARNER("2") "\n",
      ONE_VOTER "nodes 1, 2 cannot go on without it. | Let nodes 1, 2 vote too |  | "
                "raftkv member promote 1; raftkv member promote 2\n",
      "" },
    { "one of two only learns", NODE_0 LEARNER("1") "\n",
      ONE_VOTER
      "node 1 cannot go on without it. | Let node 1 vote too |  | raftkv member promote 1\n",
      "" },
    { "the other one is down, and may not have any data yet", NODE_0 LEARNER("1") "\n",
      "down 1: Node 1 is not running: nothing listens at m1:9001. | Start it. If it ends at once, "
      "it "
      "says why | m1 | raftkv-server --config /etc/r.json --join m0:8000 1\n",
      "1" },
    { "one is about to take the place", NODE_0 LEARNER("1") " replaces=0\n", "", "" },
    { "two vote, and one learns", NODE_0 "1 voter m1 9001 8001 up behind=0\n" LEARNER("2") "\n", "",
      "" },
};

START_TEST(a_single_voter_is_named_where_others_could_vote)
{
    struct survey survey = { .count = 0 };
    struct judge_verdict *verdict = malloc(sizeof *verdict);
    char text[TEXT_MAX];

    ck_assert_ptr_nonnull(verdict);
    for (uint32_t id = 0; survey_member(voters[_i].members, id).size > 0; id++) {
        bool is_down = voters[_i].down[0] == (char)('0' + id);
        make_node(&survey, id, is_down ? &(struct change){ "", SURVEY_REFUSED, NULL, 0 } : NULL);
        free(survey.nodes[id].members);
        survey.nodes[id].members = strdup(is_down ? "" : voters[_i].members);
    }
    ck_assert(!survey_arrange(&survey));
    judge(&survey, "raftkv", verdict);
    print(verdict->findings, verdict->count, text);
    ck_assert_msg(strcmp(text, voters[_i].findings) == 0, "%s:\n%s", voters[_i].name, text);
    ck_assert_int_eq(verdict->state, text[0] == '\0' ? JUDGE_HEALTHY : JUDGE_DEGRADED);
    survey_release(&survey);
    free(verdict);
}
END_TEST

static const struct {
    const char *name;
    struct change changes[2];
    const char *warning;
} doors[] = {
    { "all want a password",
      { { "0 1 2 3 4", SURVEY_ANSWERED, "password yes\nopen no\n", 0 } },
      "" },
    { "none does, and only this machine gets in",
      { { "0 1 2 3 4", SURVEY_ANSWERED, "password no\nopen no\n", 0 } },
      "" },
    { "none does, and all get in",
      { { "0 1 2 3 4", SURVEY_ANSWERED, "password no\nopen yes\n", 0 } },
      "open -: Clients of other machines need no password on nodes 0, 1, 2, 3, 4. | If not "
      "all of them may read and write everything, set PasswordFile in server.json, and restart the "
      "nodes one by one; or make users for the clients and for yourself, and when all log in as "
      "theirs: raftkv user set default off |  | \n" },
    { "connections may be plain",
      { { "0 3", SURVEY_ANSWERED, "client_tls allow\npeer_tls require\n", 0 },
        { "1 2", SURVEY_ANSWERED, "client_tls require\npeer_tls allow\n", 0 } },
      "plain -: Connections without TLS are still accepted by nodes 0, 1, 2, 3. | See who has "
      "them, and how to end that "
      "|  | raftkv secure status\n" },
    { "a certificate ends soon", /* the clocks say 1970-01-01 */
      { { "0 1 2 3 4", SURVEY_ANSWERED, "certificate_until 1970-01-30T00:00:00.000Z\n", 0 } },
      "expiring -: The certificate of nodes 0, 1, 2, 3, 4 ends on 1970-01-30. | Make another one, "
      "where ca.key is |  | "
      "raftkv secure renew\n" },
    { "a certificate ends later",
      { { "0 1 2 3 4", SURVEY_ANSWERED, "certificate_until 1970-01-31T00:00:00.000Z\n", 0 } },
      "" },
    { "followers have yet to hear that `default` is off",
      { { "0", SURVEY_ANSWERED, "password yes\nopen no\nguard users\n", 0 },
        { "1 2 3 4", SURVEY_ANSWERED, "password no\nopen yes\nguard none\n", 0 } },
      "" },
    { "one does not",
      { { "0 1 2 4", SURVEY_ANSWERED, "password yes\nopen no\n", 0 },
        { "3", SURVEY_ANSWERED, "password no\nopen no\n", 0 } },
      "open -: Some nodes want a password, and not node 3: all keys are open to whoever asks "
      "there. | "
      "Add the PasswordFile of the others to server.json there, and restart the node |  | \n" },
};

START_TEST(open_doors_are_named_and_no_trouble)
{
    struct survey survey = { .count = 0 };
    struct judge_verdict *verdict = malloc(sizeof *verdict);
    char text[TEXT_MAX];

    ck_assert_ptr_nonnull(verdict);
    for (uint32_t id = 0; id < NODES; id++)
        make_node(&survey, id, change_of(doors[_i].changes, id));
    ck_assert(!survey_arrange(&survey));
    judge(&survey, "raftkv", verdict);
    print(verdict->findings, verdict->warning_count, text);
    ck_assert_msg(strcmp(text, doors[_i].warning) == 0, "%s:\n%s", doors[_i].name, text);
    ck_assert_int_eq(verdict->state, JUDGE_HEALTHY);
    survey_release(&survey);
    free(verdict);
}
END_TEST

/* In a total outage, all that is known is what server.json says. */
START_TEST(services_that_are_all_down_are_to_be_started)
{
    struct survey survey = { .config_file = "/etc/raftkv/server.json", .has_services = true };
    struct judge_verdict *verdict = malloc(sizeof *verdict);
    char text[TEXT_MAX];

    ck_assert_ptr_nonnull(verdict);
    for (uint32_t id = 0; id < 2; id++) {
        make_node(&survey, id, &(struct change){ "", SURVEY_REFUSED, NULL, 0 });
        survey.nodes[id].id = id;
    }
    ck_assert(!survey_arrange(&survey));
    judge(&survey, "raftkv", verdict);
    print(verdict->findings, verdict->count, text);
    ck_assert_str_eq(
        text,
        "no-majority -: No node answers: m0:9000 (down), m1:9001 (down). | Start them, or look for "
        "them elsewhere: --connect HOST:PORT |  | \n"
        "down 0: Node 0 is not running: nothing listens at m0:9000. | Start it. If it ends at "
        "once, `journalctl -u raftkv@0` says why | m0 | systemctl start raftkv@0\n"
        "down 1: Node 1 is not running: nothing listens at m1:9001. | Start it. If it ends at "
        "once, `journalctl -u raftkv@1` says why | m1 | systemctl start raftkv@1\n");
    survey_release(&survey);
    free(verdict);
}
END_TEST

START_TEST(a_busy_node_is_no_trouble)
{
    struct survey survey = { .count = 0 };
    struct judge_verdict *verdict = malloc(sizeof *verdict);
    char text[TEXT_MAX];

    ck_assert_ptr_nonnull(verdict);
    for (uint32_t id = 0; id < NODES; id++)
        make_node(&survey, id, id == 0 ? &(struct change){ "", SURVEY_SILENT, NULL, 0 } : NULL);
    free(survey.nodes[4].members);
    survey.nodes[4].members = strdup("0 voter m0 9000 8000 leads busy\n");
    ck_assert(!survey_arrange(&survey));
    judge(&survey, "raftkv", verdict);
    ck_assert_int_eq(verdict->state, JUDGE_HEALTHY);
    print(verdict->findings, verdict->count + verdict->warning_count, text);
    ck_assert_str_eq(text,
                     "busy 0: Node 0 works on a long command, and answers when that is done. | "
                     "Wait. Its log then names the command |  | \n");
    survey_release(&survey);
    free(verdict);
}
END_TEST

START_TEST(a_password_is_asked_for_once)
{
    struct survey survey = { .count = 0, .config_file = "/etc/r.json" };
    struct judge_verdict *verdict = malloc(sizeof *verdict);

    ck_assert_ptr_nonnull(verdict);
    for (uint32_t id = 0; id < 2; id++) {
        make_node(&survey, id, &(struct change){ "", SURVEY_DENIED, NULL, 0 });
        survey.nodes[id].id = id;
    }
    ck_assert(!survey_arrange(&survey));
    judge(&survey, "raftkv", verdict);
    ck_assert_int_eq(verdict->count, 1);
    ck_assert_str_eq(verdict->findings[0].text, "The nodes want a password, or another one.");
    survey_release(&survey);
    free(verdict);
}
END_TEST

static const struct {
    const char *others, *status, *command;
} stops[] = {
    { "", "membership removed\n", "kill " PROCESS("9007") },
    /* It does not know it yet: the last entry that it has lists it. */
    { "highest_id 7\n", "membership voter\n", "kill " PROCESS("9007") },
    /* systemd starts again what ends by itself. */
    { "", "config_file /etc/raftkv/server.json\nmembership removed\n",
      "systemctl disable --now raftkv@7" },
    { "", "config_file /etc/raftkv/server.json\nservice no\nmembership removed\n",
      "kill " PROCESS("9007") },
};

START_TEST(a_removed_node_is_to_be_stopped_for_good)
{
    struct survey survey = { .count = 0 };
    struct judge_verdict *verdict = malloc(sizeof *verdict);

    ck_assert_ptr_nonnull(verdict);
    for (uint32_t id = 0; id < NODES; id++)
        make_node(&survey, id, &(struct change){ "", SURVEY_ANSWERED, stops[_i].others, 0 });
    make_node(&survey, 7, &(struct change){ "", SURVEY_ANSWERED, stops[_i].status, 0 });
    ck_assert(!survey_arrange(&survey));
    judge(&survey, "raftkv", verdict);
    ck_assert_int_eq(verdict->count, 1);
    ck_assert_str_eq(verdict->findings[0].text,
                     "Node 7 was removed from the cluster, and still runs.");
    ck_assert_str_eq(verdict->findings[0].command, stops[_i].command);
    survey_release(&survey);
    free(verdict);
}
END_TEST

static const struct {
    const char *status, *command;
} newcomers[] = {
    { "membership none\naddress db7 9007 8007\n", "raftkv member add 7 db7 9007 8007" },
    { "membership none\naddress $(halt) 9007 8007\n", "raftkv member add 7" },
    { "membership none\n", "raftkv member add 7" }, /* of an older version */
};

START_TEST(a_new_node_is_added_with_its_address)
{
    struct survey survey = { .count = 0 };
    struct judge_verdict *verdict = malloc(sizeof *verdict);

    ck_assert_ptr_nonnull(verdict);
    for (uint32_t id = 0; id < NODES; id++)
        make_node(&survey, id, NULL);
    make_node(&survey, 7, &(struct change){ "", SURVEY_ANSWERED, newcomers[_i].status, 0 });
    ck_assert(!survey_arrange(&survey));
    judge(&survey, "raftkv", verdict);
    ck_assert_int_eq(verdict->count, 1);
    ck_assert_str_eq(verdict->findings[0].command, newcomers[_i].command);
    survey_release(&survey);
    free(verdict);
}
END_TEST

/* Any program may have answered. */
START_TEST(whatever_a_node_says_is_json)
{
    static const char lines[] = "a\"b\\ 007\nzero 0\nempty\nterm 12\ndigest 12\nname x\t1\n";
    static const char json[] =
        "\"status\": {\"a\\\"b\\\\\": \"007\", \"zero\": 0, \"empty\": \"\", "
        "\"term\": 12, \"digest\": \"12\", \"name\": \"x\\u00091\"}";
    struct judge_verdict *verdict = calloc(1, sizeof *verdict);
    struct survey survey = { .count = 1, .nodes[0].status = (char *)(uintptr_t)lines };
    char text[TEXT_MAX] = "";

    ck_assert_ptr_nonnull(verdict);
    FILE *file = fmemopen(text, sizeof text, "w");
    status_print_json(file, &survey, verdict);
    (void)fclose(file);
    ck_assert_msg(strstr(text, json) != NULL, "%s", text);
    free(verdict);
}
END_TEST

START_TEST(members_that_were_not_asked_are_added)
{
    struct survey survey = { .count = 0 };

    make_node(&survey, 3, NULL);
    ck_assert(survey_arrange(&survey));
    ck_assert_int_eq(survey.count, NODES);
    for (uint32_t id = 0; id < NODES; id++) {
        ck_assert_uint_eq(survey.nodes[id].id, id);
        ck_assert_int_eq(survey.nodes[id].contact, id == 3 ? SURVEY_ANSWERED : SURVEY_NOT_ASKED);
    }
    ck_assert_str_eq(survey.nodes[4].address.host, "m4");
    ck_assert_uint_eq(survey.nodes[4].log_port, 8004);
    survey_release(&survey);
}
END_TEST

/* One that has lost its data knows its server.json. */
START_TEST(a_node_without_members_leads_to_others)
{
    struct survey survey = { .count = 0 };

    make_node(&survey, 3, &(struct change){ "3", SURVEY_ANSWERED, "servers m0:9000,m3:9003\n", 0 });
    survey.nodes[0].members[0] = '\0';
    ck_assert(survey_arrange(&survey));
    ck_assert_int_eq(survey.count, 2);
    ck_assert_str_eq(survey.nodes[1].address.host, "m0");
    ck_assert_int_eq(survey.nodes[1].contact, SURVEY_NOT_ASKED);
    survey.nodes[1].contact = SURVEY_REFUSED;
    ck_assert(!survey_arrange(&survey));
    survey_release(&survey);
}
END_TEST

/* 127.0.0.1 beside localhost. */
START_TEST(a_node_by_two_names_is_one)
{
    struct survey survey = { .count = 0 };

    for (uint32_t id = 0; id < NODES; id++)
        make_node(&survey, id, NULL);
    make_node(&survey, 3, NULL);
    (void)snprintf(survey.nodes[NODES].address.host, OS_HOST_MAX, "10.0.0.3");
    survey.nodes[NODES].status[0] = '\0'; /* it has heard of a newer list by now */
    (void)snprintf(survey.nodes[NODES].status, TEXT_MAX,
                   "id 3\ncluster c\nleader 0\nmembers_index 2\nuptime_ms 3600000\n");
    ck_assert(!survey_arrange(&survey));
    ck_assert_int_eq(survey.count, NODES);
    ck_assert_int_eq(survey.source, 3);
    survey_release(&survey);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_judge");
    TCase *tcase = tcase_create("judge");
    SRunner *runner = srunner_create(suite);

    tcase_add_loop_test(tcase, each_trouble_is_named, 0, COUNT(cases));
    tcase_add_loop_test(tcase, a_single_voter_is_named_where_others_could_vote, 0, COUNT(voters));
    tcase_add_loop_test(tcase, open_doors_are_named_and_no_trouble, 0, COUNT(doors));
    tcase_add_test(tcase, services_that_are_all_down_are_to_be_started);
    tcase_add_test(tcase, a_busy_node_is_no_trouble);
    tcase_add_test(tcase, a_password_is_asked_for_once);
    tcase_add_loop_test(tcase, a_removed_node_is_to_be_stopped_for_good, 0, COUNT(stops));
    tcase_add_loop_test(tcase, a_new_node_is_added_with_its_address, 0, COUNT(newcomers));
    tcase_add_test(tcase, whatever_a_node_says_is_json);
    tcase_add_test(tcase, members_that_were_not_asked_are_added);
    tcase_add_test(tcase, a_node_without_members_leads_to_others);
    tcase_add_test(tcase, a_node_by_two_names_is_one);
    suite_add_tcase(suite, tcase);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
