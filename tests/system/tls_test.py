#!/usr/bin/env python3
"""Links between nodes, encrypted with the cluster's key: from plain to closed and back while clients write, keys that
change meanwhile, and a node with a wrong key.

RAFTKV_MIXED_SECONDS=3600 keeps the released version beside this one for so long, before the cluster is closed."""

import itertools
import json
import os
import signal

from admin_test import AdminCluster
from cluster import CALM, Cluster, Workers, check, eventually, run
from recorder import Recorder, seed_of_run
from released import build_released
from tool import call

OLD, NEW = "0123456789abcdef" * 4, "fedcba9876543210" * 4
MIXED_SECONDS = float(os.environ.get("RAFTKV_MIXED_SECONDS", "0"))
STEP_SECONDS = 10  # between two changes of the leader meanwhile


def write_keys(cluster, *keys, name="cluster.key"):
    file = cluster.directory / name
    file.touch(mode=0o600)
    file.write_text("".join(f"{key}\n" for key in keys))


def set_tls(cluster, **settings):
    for name in "ClusterKeyFile", "PeerTls", "CertificateFile", "CertificateKeyFile", "ClientTls":
        cluster.settings.pop(name, None)
    cluster.settings.update(settings)
    cluster.write_config("server.json")


def reload(cluster):
    for node in cluster.nodes:
        count = len(node.grep("configuration read again"))
        node.process.send_signal(signal.SIGHUP)
        eventually("it has read its files", lambda node=node, count=count:
                   len(node.grep("configuration read again")) > count)


def restart(cluster, nodes=None):
    """One by one, the leader last, with this version."""
    leader = cluster.leader()
    for node in sorted(nodes or cluster.nodes, key=lambda node: node is leader):
        node.stop()
        node.build = None
        node.start()
        eventually("it is back", lambda node=node: (node.status() or {}).get("ready") == "yes")


def run_mixed(cluster, recorder, workers):
    """With one node of this version, and then with two. Each node leads in turn."""
    for upgraded in cluster.nodes[:2]:
        restart(cluster, [upgraded])
        for _, node in zip(range(round(MIXED_SECONDS / 2 / STEP_SECONDS)), itertools.cycle(cluster.nodes)):
            with cluster.leader().connect(20) as connection:
                connection.ask(b"transfer %d\r\n" % node.id)
            recorder.next_keys()
            before = recorder.acknowledged
            workers.stop.wait(STEP_SECONDS)
            workers.check()
            check(recorder.acknowledged > before, "clients are served")
    restart(cluster, cluster.nodes[2:])


def takes_plain_clients(node):
    with node.connect() as connection:
        return b"needs TLS" not in connection.ask(b"version\r\n").line


def plain_links(cluster):
    """How many links are plain, as both ends say; None: not all nodes are connected."""
    found = [node.status() or {} for node in cluster.nodes]
    if any(status.get("links", "none").count(",") != len(found) - 2 for status in found):
        return None
    return sum(len(status["plain_links"].replace("none", "").split(",")) for status in found
               if status["plain_links"] != "none")


def a_running_cluster_is_closed_and_opened_again(build):
    recorder = Recorder(seed_of_run(), think_seconds=0.02 if MIXED_SECONDS else 0.004)
    with Cluster(build, 3, CALM) as cluster:
        for node in cluster.nodes:
            node.build = build_released()  # None: this version
        check(cluster.nodes[0].build or not MIXED_SECONDS, "the history of the repository has the released version")
        cluster.start()
        workers = Workers(*recorder.functions(cluster))
        run_mixed(cluster, recorder, workers)
        eventually("all links are plain", lambda: plain_links(cluster) == 6)
        write_keys(cluster, OLD)
        terms = {node.status()["term"] for node in cluster.nodes}
        set_tls(cluster, ClusterKeyFile="cluster.key", PeerTls="allow")
        reload(cluster)
        eventually("no link is plain", lambda: plain_links(cluster) == 0)
        set_tls(cluster, ClusterKeyFile="cluster.key")
        reload(cluster)
        for keys in (OLD, NEW), (NEW, OLD), (NEW,):
            write_keys(cluster, *keys)
            reload(cluster)
        check({node.status()["term"] for node in cluster.nodes} == terms, "none of this costs an election")
        restart(cluster)  # with the new key alone
        eventually("no link is plain", lambda: plain_links(cluster) == 0)
        check(call(cluster, "--config", str(cluster.config), "secure", "init").returncode == 0, "a certificate is made")
        for word in "require", "allow":
            recorder.next_keys()
            set_tls(cluster, ClusterKeyFile="cluster.key", PeerTls=word, ClientTls=word,
                    CertificateFile="secure/node.crt", CertificateKeyFile="secure/node.key")
            reload(cluster)
            check({takes_plain_clients(node) for node in cluster.nodes} == {word == "allow"}, f"ClientTls is {word}")
        set_tls(cluster)
        restart(cluster)
        eventually("all links are plain", lambda: plain_links(cluster) == 6)
        workers.finish()
        recorder.read_all(cluster)
        cluster.agree()
        print(f"  {recorder.verify(cluster)}")


def names(cluster, *wanted):
    """Whether `raftkv status` and the status pages of all nodes name these troubles, (problem, node), and no others. Without
    a leader, a page has one more."""
    said = json.loads(call(cluster, "status", "-o", "json").stdout)["problems"]
    pages = [json.loads(node.get("/cluster").text)["faults"] for node in cluster.nodes]
    return {(each["problem"], each["node"]) for each in said} == set(wanted) and all(
        {(each["name"], each["node"]) for each in page if each["node"] is not None} == set(wanted) for page in pages)


def a_node_without_the_key_is_kept_out(build):
    with AdminCluster(build, 3, {"ClusterKeyFile": "cluster.key"}) as cluster:
        write_keys(cluster, OLD)
        write_keys(cluster, NEW, name="other.key")
        first, second, third = cluster.nodes
        plain = cluster.settings_of()
        del plain["ClusterKeyFile"]
        first.start()
        second.start()
        third.start(config=cluster.write_config("plain.json", plain))
        eventually("two lead on", lambda: (first.status() or {}).get("ready") == "yes")
        eventually("the third hears why", lambda: third.grep("it refuses this node: node 2 has no cluster key"))
        eventually("the status names it", lambda: names(cluster, ("other-key", 2)))
        third.stop()
        third.start(config=cluster.write_config("other.json", cluster.settings_of(ClusterKeyFile="other.key")))
        eventually("both sides say why", lambda: third.grep("it has another cluster key") and
                   (first.grep("it has another cluster key") or second.grep("it has another cluster key")))
        check(third.status()["links"] == "none", "it is linked with nobody")
        eventually("the status names it too", lambda: names(cluster, ("other-key", 2)))
        write_keys(cluster, OLD, name="other.key")
        third.process.send_signal(signal.SIGHUP)
        eventually("it follows with the right key", lambda: third.status()["ready"] == "yes")
        eventually("all is well", lambda: names(cluster))
        log = "\n".join(line for node in cluster.nodes for line in node.log_lines())
        check(OLD not in log and NEW not in log, "no key is in the log")


if __name__ == "__main__":
    run(a_running_cluster_is_closed_and_opened_again, a_node_without_the_key_is_kept_out, seconds=120 + 1.5 * MIXED_SECONDS)
