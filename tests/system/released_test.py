#!/usr/bin/env python3
"""What a released version has written is opened whole: its data directories in place, its backup by
--restore. And its cluster is upgraded node by node, under load.

tests/released/ has the data, and the script that writes it. The old program comes from released.py; where that has
none, the upgrade is left out."""

import collections
import json
import pathlib
import shutil
import subprocess
import tarfile

from cluster import (CALM, Cluster, Workers, check, eventually, free_ports, patience, run,
                     server_command, set_request)
from history import History
from membership import hand_over
from released import build_released
from resp import Resp
from tool import answer

ROOT = pathlib.Path(__file__).resolve().parents[2]
RELEASES = sorted((ROOT / "tests" / "released").glob("*.tar.xz"))
Expected = collections.namedtuple("Expected", "keys replies")


def take_over(cluster, config, data):
    """The nodes of `cluster` are those of a released server.json, with their directories."""
    settings = json.loads(config.read_text())
    for node, server in zip(cluster.nodes, settings["Servers"]):
        node.client_port, node.log_port = server["ClientPort"], server["LogPort"]
    cluster.settings = {name: settings[name] for name in settings if name not in ("Path", "Servers")}
    cluster.config = cluster.write_config("server.json")
    shutil.copytree(data, cluster.directory / "data")


def unpacked(release, cluster):
    folder = cluster.directory / "released"
    with tarfile.open(release) as archive:
        archive.extractall(folder, filter="data")
    replies = folder / "replies.json"  # of releases that have more than strings
    return folder, Expected(json.loads((folder / "expected.json").read_text()),
                            json.loads(replies.read_text()) if replies.exists() else [])


def has_replies(node, expected):
    with Resp(node.client_port) as client:
        for command, reply in expected.replies:
            got = client.ask(*command)
            check(got == reply.encode("latin-1"), f"{command[:3]} answers {reply[:200]!r}: {got[:200]!r}")


def has_all(node, expected):
    has_replies(node, expected)
    with node.connect(patience(10)) as connection:
        for key, (version, exptime, value) in expected.keys.items():
            reply = connection.ask(b"getm %s\r\n" % key.encode())
            check(reply.value == value.encode("latin-1"), f"{key} has its value: {reply}")
            check(reply.version == version or version is None, f"{key} has its version: {reply}")
            left = int(reply.words[2])
            check(left == 0 if exptime == 0 else 0 < left <= exptime, f"{key} expires in time: {reply}")
        check(connection.ask(b"get key7\r\n").code == "ERR_NOT_FOUND", "what was deleted stays so")
        check(connection.ask(set_request("new", b"write")).code == "OK", "and it is written to")


def verified(cluster):
    for node in cluster.nodes:
        command = server_command(cluster.build, cluster.config, node.id, "--verify")
        result = subprocess.run(command, capture_output=True, text=True, timeout=patience(30), check=False)
        check(result.returncode == 0, f"--verify finds node {node.id} whole: {result}")


def directories_are_opened_in_place(build):
    for release in RELEASES:
        with Cluster(build, 3) as cluster:
            folder, expected = unpacked(release, cluster)
            take_over(cluster, folder / "server.json", folder / "data")
            verified(cluster)
            has_all(cluster.start(), expected)
            cluster.agree()


def has_values(node, expected):
    has_replies(node, expected)
    with node.connect() as connection:
        for key, (_version, _exptime, value) in expected.keys.items():
            reply = connection.ask(b"get %s\r\n" % key.encode())
            check(reply.value == value.encode("latin-1"), f"{key} has its value: {reply}")


def a_log_without_a_snapshot_is_opened(build):
    for release in RELEASES:
        with Cluster(build, 1) as cluster:
            folder, expected = unpacked(release, cluster)
            take_over(cluster, folder / "alone.json", folder / "alone")
            verified(cluster)
            has_values(cluster.start(), expected)


def a_backup_is_restored(build):
    for release in RELEASES:
        with Cluster(build, 1) as cluster:
            folder, expected = unpacked(release, cluster)
            cluster.nodes[0].options = ("--restore", str(folder / "backup"))
            has_all(cluster.start(), expected)


def a_new_cluster_begins_with_what_one_node_has(build):
    for release in RELEASES:
        with Cluster(build, 3) as cluster:
            folder, expected = unpacked(release, cluster)
            for old in folder / "data" / "0", folder / "alone" / "0":  # a snapshot, and a log
                config = cluster.write_config("new.json", cluster.settings_of(Path=old.parent.name))
                answer(cluster, "--config", str(config), "recover", "--yes", str(old))
                cluster.nodes[0].start(config=config)
                has_values(cluster.leader(), expected)
                cluster.nodes[0].kill()


def upgrade(build, released, leader_first):
    history = History()
    with Cluster(build, 3, CALM) as cluster:
        for node in cluster.nodes:
            node.build = released
        cluster.start()
        workers = Workers(history.writer(cluster, "anna"), history.writer(cluster, "ben"),
                          history.reader(cluster, ["anna", "ben"]))
        eventually("there is load", lambda: workers.errors or history.acknowledged() > 100)
        leader = cluster.leader()
        order = sorted(cluster.nodes, key=lambda node: (node is leader) != leader_first)
        for node in order:
            node.stop()
            node.build = None
            node.start()
            eventually("it is back", lambda node=node: (node.status() or {}).get("ready") == "yes")
            before = history.acknowledged()
            eventually("writes go on", lambda: workers.errors or history.acknowledged() > before + 50)
        workers.finish()
        print(f"  {history.verify(cluster.client())}")
        cluster.agree()


def a_cluster_is_upgraded_node_by_node(build):
    released = build_released()
    if released is None:
        print("  left out: the released commit is not in this copy of the repository")
        return
    upgrade(build, released, leader_first=True)   # then a new leader has old followers
    upgrade(build, released, leader_first=False)  # then an old leader has new followers


def ask_for_a_key(node, key):
    """All that the text protocol can ask about one, by a node that may have to pass it on."""
    with node.connect(patience(10)) as connection:
        stored = connection.ask(set_request(key, b"1"))
        check(stored.code == "OK" and stored.version > 0, f"set: {stored.line}")
        check(connection.ask(f"get {key}\r\n".encode()).line == b"VALUE 1", "get")
        check(connection.ask(f"cas {key} 100 {stored.version + 7} 1\r\n2\r\n".encode()).line
              == b"ERR_VERSION %d" % stored.version, "cas of another version")
        changed = connection.ask(f"cas {key} 100 {stored.version} 1\r\n2\r\n".encode())
        check(changed.code == "OK" and changed.version > stored.version, f"cas: {changed.line}")
        check(connection.ask(f"getm {key}\r\n".encode()).line == b"VALUE %d 100 1" % changed.version, "getm")
        check(connection.ask(f"delete {key}\r\n".encode()).line == b"DELETED", "delete")
        for request in (f"delete {key}", f"get {key}", f"getm {key}", f"cas {key} 0 7 1\r\n3"):
            missing = connection.ask(f"{request}\r\n".encode())
            check(missing.line == b"ERR_NOT_FOUND", f"{request}: {missing.line}")
    with Resp(node.client_port) as client:
        check(client.value("SET", key, "1") == "OK" and client.value("GET", key) == b"1", "SET and GET")
        version = client.value("RAFTKV.GETV", key)[1]
        check(client.value("RAFTKV.CAS", key, version, "2") > version, "RAFTKV.CAS")
        check([client.value("DEL", key) for _ in range(2)] == [1, 0], "DEL")
        check(client.value("GET", key) is None, "GET of what is gone")


def each_release_passes_requests_on_to_the_other(build):
    released = build_released()
    if released is None:
        print("  left out: the released commit is not in this copy of the repository")
        return
    with Cluster(build, 3, CALM | {"Forward": True}) as cluster:
        old, new, _ = cluster.nodes
        old.build = released
        cluster.start()
        for leader, follower in ((old, new), (new, old)):
            hand_over(cluster, leader)
            ask_for_a_key(follower, "k")
        with Resp(new.client_port) as client:
            check(client.value("PUBSUB", "NUMSUB", "x") == [b"x", 0], "subscribers are counted")
        check(old.status()["peers_bad_frames"] == "0", "a node of the old release is sent only what it knows")


def the_feature_level_waits_for_the_last_old_node(build):
    released = build_released()
    if released is None:
        print("  left out: the released commit is not in this copy of the repository")
        return
    with Cluster(build, 3, CALM) as cluster:
        old, leader, _ = cluster.nodes
        old.build = released
        cluster.start()
        hand_over(cluster, leader)
        with Resp(old.client_port) as client:
            check(client.value("HSET", "h", "field", "value") == 1, "all that the old release knows can be used")
        cluster.agree()
        check(not leader.grep('feature level" level=5'), "the level stays")
        for node in cluster.nodes[1:]:
            with Resp(node.client_port) as client:
                for command in (["PFADD", "p", 1], ["EVAL", "return redis.call('pfadd', 'p', 1)", 0]):
                    check(b"upgrade the others" in client.ask(*command), f"{command} is kept from the old node")
        old.stop()
        old.build = None
        old.start()
        eventually("the level is raised", lambda: any(node.grep('feature level" level=5') for node in cluster.nodes))
        check(cluster.client().set("k", b"v").is_("OK"), "a write behind that entry")
        cluster.agree()
        old.stop()
        old.build = released
        old.start()
        eventually("the old program refuses the log",
                   lambda: old.grep("the cluster's feature level is above this version's: upgrade"))
        old.exit_code()
        shutil.rmtree(old.data())
        old.start()
        eventually("without a log, it is refused by name",
                   lambda: any(node.grep("its version is too old: the cluster has a feature level")
                               for node in cluster.nodes))


def has_old_records(node):
    """Of an earlier use of a file: behind those that have its present salt, where a new file has zeros."""
    for file in node.data().glob("log/*.segment"):
        try:
            log, at = file.read_bytes(), 4096
        except FileNotFoundError:  # its name has just changed
            continue
        while log[at + 32:at + 40] == log[48:56]:
            at += (64 + int.from_bytes(log[at + 12:at + 16], "little") + 4095) // 4096 * 4096
        if any(log[at:]):
            return True
    return False


def a_node_goes_back_to_the_old_program(build):
    """Its log is in files that were in use before, and were not filled with zeros since."""
    released = build_released()
    if released is None:
        print("  left out: the released commit is not in this copy of the repository")
        return
    limits = {"ValueBytes": 4096, "BatchBytes": 65536, "SegmentBytes": 1118208, "SnapshotLogBytes": 65536,
              "LogTailBytes": 0}
    with Cluster(build, 3, CALM, limits) as cluster:
        for node in cluster.nodes:
            node.build = released
        cluster.start()
        node = cluster.followers()[0]
        node.stop()
        node.build = None
        node.start()
        with cluster.leader().connect(patience(10)) as connection:
            for number in range(100):
                connection.send(b"".join(set_request(f"key{i}", b"%d" % number * 1000) for i in range(50)))
                check(all(connection.reply().code == "OK" for _ in range(50)), "writes")
                if number % 5 == 4:
                    cluster.agree()  # its log rests, and is what the old program will find
                    if has_old_records(node):
                        break
            else:
                check(False, "files of the log are used again")
        node.kill()
        command = server_command(released, cluster.config, node.id, "--verify")
        result = subprocess.run(command, capture_output=True, text=True, timeout=patience(30), check=False)
        check(result.returncode == 0, f"the old program finds the log whole: {result}")
        node.build = released
        node.start()
        cluster.agree()


def address_of(node, by):
    """What `by` says of it."""
    with by.connect() as connection:
        lines = map(str.split, connection.lines(b"members\r\n"))
        return next(words[3:6] for words in lines if words[1] == str(node.id))


def move(cluster, node):
    """The node restarts on other ports; returns its address."""
    node.stop()
    node.build = None
    node.client_port, node.log_port = free_ports(2)
    cluster.write_config("server.json")
    node.start()
    return [node.host, str(node.client_port), str(node.log_port)]


def an_old_node_follows_one_that_moves(build):
    """To its first start after the upgrade, the line in server.json is no news: an operator may have decided otherwise
    since it was written."""
    released = build_released()
    if released is None:
        print("  left out: the released commit is not in this copy of the repository")
        return
    with Cluster(build, 3, CALM) as cluster:
        old, leader, node = cluster.nodes
        old.build = leader.build = node.build = released
        cluster.start()
        leader.stop()
        leader.build = None
        cluster.start()
        hand_over(cluster, leader)
        before = address_of(node, old)
        (node.data() / "address").unlink()  # 79b3e70 made none
        move(cluster, node)
        eventually("it says that the addresses differ", lambda: node.grep(
            '"server.json and the cluster have different addresses for this node"'))
        eventually("it remembers its own from now on", (node.data() / "address").exists)
        check(address_of(node, old) == before, "the members' word stays")
        address = move(cluster, node)
        eventually("all know its new address",
                   lambda: all(address_of(node, by) == address for by in cluster.nodes))
        check(cluster.client().set("k", b"v").is_("OK"), "the old one follows on")
        cluster.agree()


run(directories_are_opened_in_place, a_log_without_a_snapshot_is_opened, a_backup_is_restored,
    a_new_cluster_begins_with_what_one_node_has, a_cluster_is_upgraded_node_by_node,
    each_release_passes_requests_on_to_the_other, the_feature_level_waits_for_the_last_old_node,
    a_node_goes_back_to_the_old_program,
    an_old_node_follows_one_that_moves, seconds=200)
