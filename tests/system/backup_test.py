#!/usr/bin/env python3
"""A backup is made while clients write, and begins a new cluster: with all that was in it, and with
nobody who belongs to the old one."""

import pathlib
import re
import shutil
import tempfile
import socket

from cluster import CALM, Cluster, Node, Settings, Workers, check, eventually, run, set_request
from tool import answer, call

LIMITS = {"SnapshotLogBytes": 65536, "SegmentBytes": 4 << 20}
KEYS = 3000
FLUSH_MS = 300  # between the election of a leader and its first commit, a test can act


class Told(Node):
    """A node that may be started with further options."""

    options = ()

    def command(self, config):
        command = super().command(config)
        return [*command[:-1], *self.options, command[-1]]


class Clusters(Cluster):
    node_type = Told


class SlowNode(Node):
    """Each of its flushes takes FLUSH_MS, and none ends while there is the file `hang`."""

    @property
    def hang(self):
        return self.cluster.directory / f"hang-{self.id}"

    def command(self, config):
        library = self.cluster.build / "tests" / "system" / "libslow_flushes.so"
        return ["env", f"LD_PRELOAD={library}", f"SLOW_FLUSHES_MS={FLUSH_MS}",
                f"SLOW_FLUSHES_WHILE={self.hang}", *super().command(config)]


class SlowCluster(Cluster):
    node_type = SlowNode


def ask(node, line, timeout=30):
    with node.connect(timeout) as connection:
        return connection.ask(line.encode() + b"\r\n")


def done(node, line):
    reply = ask(node, line)
    check(reply.code == "OK", f"'{line}' is done: {reply}")
    return reply.version


def refused(node, line, code, words):
    reply = ask(node, line)
    check(reply.code == code and words in reply.line.decode(),
          f"'{line}' is refused with {code}, since {words}: {reply}")


def file_of(node, name):
    return node.data() / "backup" / name


def read(connection, keys):
    """{key: the answer to getm}."""
    connection.send(b"".join(b"getm %s\r\n" % key.encode() for key in keys))
    return {key: connection.reply() for key in keys}


def fill(cluster):
    """Keys of every kind; returns what read() says of them."""
    leader = cluster.leader()
    with leader.connect(30) as connection:
        for number in range(KEYS):
            connection.send(set_request(f"key{number}", b"v" * (number % 900),
                                        exptime=5000 if number % 3 == 0 else 0))
        for number in range(KEYS):
            check(connection.reply().code == "OK", "a write is acknowledged")
        check(connection.ask(b"delete key1\r\n").code == "DELETED", "one goes")
        return read(connection, [f"key{number}" for number in range(KEYS)])


def has_all(node, expected):
    """Every key with value, version and expiry; returns the highest version."""
    highest = 0
    with node.connect(30) as connection:
        found = read(connection, expected)
        for key, before in expected.items():
            now = found[key]
            if before.code != "VALUE":
                check(now.code == before.code, f"{key} is not there either: {now}")
                continue
            check((now.value, now.version) == (before.value, before.version),
                  f"{key} is as it was: {now}, before {before}")
            was, left = int(before.words[2]), int(now.words[2])
            check((was == 0) == (left == 0) and was - 1000 < left <= was,
                  f"{key} expires when it should: in {left} s, before in {was} s")
            highest = max(highest, now.version)
    return highest


def write_on(cluster, count):
    def write(stop):
        client = cluster.client()
        while not stop.is_set():
            check(client.set(f"load{count[0] % 50}", b"x" * 100).is_("OK"), "writes go on")
            count[0] += 1
        client.close()
    return write


def start_restored(cluster, file, **how):
    """Node 0 begins with `file`, and leads."""
    first = cluster.nodes[0]
    first.options = ("--restore", str(file))
    first.start(**how)
    eventually("the restored node serves", lambda: (first.status() or {}).get("role") == "leader")
    return first


def change_a_byte(path, offset):
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 1]))


def a_backup_begins_a_new_cluster(build):
    with Clusters(build, 3, CALM, LIMITS) as old, Clusters(build, 3, CALM, LIMITS) as new:
        leader = old.start()
        expected = fill(old)
        count = [0]
        load = Workers(write_on(old, count))
        eventually("there is load", lambda: count[0] > 20)
        index = done(leader, "snapshot save monday")
        check(index >= KEYS / 1000, "it says what it holds")
        before = count[0]
        eventually("writes go on", lambda: count[0] > before + 20)
        done(old.followers()[0], "snapshot save monday")  # of its own store: each node has its own
        refused(leader, "snapshot save monday", "ERR_REFUSED", "a backup of this name already")
        refused(leader, "snapshot save ../monday", "ERR_CMD_ERR", "<name>")
        load.finish()
        follower = old.followers()[0]
        for number in range(5):
            done(leader, "set last 0 1\r\nx")
            last = int(leader.status()["applied_index"])
            check(done(follower, f"snapshot save last{number}") >= last,
                  "a follower's has what the leader has acknowledged")
        seen = done(leader, "set load0 0 1\r\nx")

        file = file_of(leader, "monday")
        inode = file.stat().st_ino
        check(done(leader, "snapshot save tuesday") > index, "a later one holds more")
        eventually("it outlives the snapshot that it was",
                   lambda: (file.stat().st_ino, file.stat().st_nlink) == (inode, 1))
        old.kill()

        first = start_restored(new, file)
        highest = has_all(first, expected)
        reply = first.connect().ask(set_request("new", b"x"))
        check(reply.code == "OK" and reply.version > max(highest, seen), f"versions go on rising: {reply}")
        check(ask(first, f"cas load0 0 {seen} 0\r\n").code == "ERR_VERSION", "nobody has the last one of the old cluster")
        check(ask(first, "getm key1").code == "ERR_NOT_FOUND", "what was deleted stays so")

        others_join(new, first)
        first.kill()
        first.start()  # by the same command line
        new.agree()
        has_all(new.leader(), expected)
        check(ask(new.leader(), "get new").value == b"x", "it goes on with what it has")

        check(first.stop() == 0, "it stops in good order")
        change_a_byte(max((first.data() / "snapshot").glob("*.snapshot")), 20000)
        first.start()  # still by the same command line
        eventually("it gets back from the others what it has lost",
                   lambda: (first.status() or {}).get("barred") == "no")
        new.agree()


def others_join(cluster, first, **how):
    for node in cluster.nodes[1:]:
        node.options = ("--join", f"{first.host}:{first.log_port}")
        node.start(**how)
        eventually(f"node {node.id} votes",
                   lambda node=node: ask(first, f"member promote {node.id}").code == "OK")
    cluster.agree()


def the_old_nodes_are_refused(build):
    """They have the same file, and another cluster."""
    with Clusters(build, 3, CALM, LIMITS) as cluster:
        leader = cluster.start()
        with leader.connect() as connection:
            check(connection.ask(set_request("k", b"old")).code == "OK", "a write")
        cluster.agree()  # who has got nothing of the old cluster yet would be at home in the new one
        done(leader, "snapshot save before")
        file = file_of(leader, "before")
        cluster.kill()
        place = cluster.write_config("new.json", cluster.settings_of(Path="new"))
        first = start_restored(cluster, file, config=place)
        for node in cluster.nodes[1:]:
            node.start()
            eventually("an old node is told why it is refused", lambda node=node: node.grep(
                'peer refused" .*started or restored separately'))
        check(first.status()["role"] == "leader", "the new cluster takes no notice")
        check(ask(first, "get k").value == b"old", "and serves")
        check(first.status()["peers_up"] == "0", "without a link to the old nodes")


def fails_to_start(node, words, code=2, **how):
    node.start(**how)
    check(node.exit_code() == code, "it refuses to start")
    check(words in node.log_lines()[-1], f"since '{words}': {node.log_lines()[-1]}")


def what_cannot_be_restored_is_refused(build):
    with Clusters(build, 2, CALM, LIMITS) as cluster:
        leader = cluster.start()
        fill(cluster)
        done(leader, "snapshot save good")
        good = file_of(leader, "good").read_bytes()
        cluster.kill()

        elsewhere = cluster.write_config("new.json", cluster.settings_of(Path="new"))
        bad = cluster.directory / "bad"
        offset = 2 * 16384
        bad.write_bytes(good[:offset + 99] + bytes([good[offset + 99] ^ 1]) + good[offset + 100:])
        node = cluster.nodes[0]
        node.options = ("--restore", str(bad))
        fails_to_start(node, f"/bad' offset {offset}: a block with a wrong checksum",
                       config=elsewhere)
        check(not (cluster.directory / "new").exists(), "nothing was made")
        node.options = ("--restore", str(cluster.directory / "none"))
        fails_to_start(node, "No such file", config=elsewhere)
        node.options = ("--restore", str(file_of(leader, "good")))
        with socket.create_server((node.host, node.client_port)):
            fails_to_start(node, "(ClientPort): Address already in use", code=1, config=elsewhere)
        check(not (cluster.directory / "new").exists(), "nothing was made")
        fails_to_start(node, "is in use, and was not begun with")
        node.options = ()
        cluster.start()


def the_file_is_needed_once(build):
    """The option stays in the command line, and the backup is pruned: the node has its data all the
    same. It says that the option has had its day."""
    with Clusters(build, 1, CALM, LIMITS) as cluster:
        leader = cluster.start()
        expected = fill(cluster)
        answer(cluster, "user", "add", "ada")
        done(leader, "snapshot save old")
        file = file_of(leader, "old")
        cluster.kill()
        place = cluster.write_config("new.json", cluster.settings_of(Path="new"))
        node = start_restored(cluster, file, config=place)
        hint = "level=warn .*--restore .*remove it from the command line"
        check(not node.grep(hint), "the first start is what the option is for")
        check(node.grep('the backup has users" may_log_in="ada"'), "it names the users that come back")
        for is_there in (True, False):
            check(node.stop() == 0, "it stops in good order")
            if not is_there:
                file.unlink()
            node = start_restored(cluster, file, config=place)
            has_all(node, expected)
            check(len(node.grep(hint)) == (1 if is_there else 2), "each later one says so")


def files_that_hold_something(folder):
    """Not the segment that was being prepared: every start removes that."""
    return {path for path in folder.rglob("*") if not path.name.endswith(".segment.new")}


def damage_of_the_only_voter_is_refused_and_left_alone(build):
    """The file lists three, and nobody but this one has what is lost."""
    with Clusters(build, 3, CALM, LIMITS) as cluster:
        leader = cluster.start()
        expected = fill(cluster)
        done(leader, "snapshot save good")
        cluster.kill()
        place = cluster.write_config("new.json", cluster.settings_of(Path="new"))
        node = start_restored(cluster, file_of(leader, "good"), config=place)
        for number in range(10):
            with node.connect() as connection:
                reply = connection.ask(set_request(f"n{number}", b"new"))
            check(reply.code == "OK", "it has a log of its own")
        check(node.stop() == 0, "it stops in good order")

        folder = cluster.directory / "new" / str(node.id)
        log = min((folder / "log").glob("*.segment"))
        before = files_that_hold_something(folder)
        change_a_byte(log, 3 * 4096 + 20)
        fails_to_start(node, "only voter", config=place)
        after = files_that_hold_something(folder)
        check(after == before, f"nothing is given up: {before ^ after}")
        change_a_byte(log, 3 * 4096 + 20)
        node.start(config=place)
        eventually("with the byte back, it serves",
                   lambda: (node.status() or {}).get("role") == "leader")
        has_all(node, expected)

        others_join(cluster, node, config=place)
        check(node.stop() == 0, "it stops in good order")
        change_a_byte(log, 3 * 4096 + 20)
        node.options = ()
        fails_to_start(node, "If other nodes have joined since", config=place)
        seed = cluster.nodes[1]
        node.options = ("--join", f"{seed.host}:{seed.log_port}")
        node.start(config=place)
        eventually("it gets back from the others what it has lost",
                   lambda: (node.status() or {}).get("barred") == "no")
        cluster.agree()
        has_all(cluster.leader(), expected)


def who_was_only_sent_the_backup_elects_nobody(build):
    """The restored node has lost its disk since. Its next directory is sent the backup first, by which it
    alone votes; and that is all that it has when it starts again."""
    with Clusters(build, 3, CALM, LIMITS) as cluster:
        leader = cluster.start()
        fill(cluster)
        done(leader, "snapshot save good")
        cluster.kill()
        place = cluster.write_config("new.json", cluster.settings_of(Path="new"))
        node = start_restored(cluster, file_of(leader, "good"), config=place)
        node.kill()
        folder = cluster.directory / "new" / str(node.id)
        sent = folder.rename(cluster.directory / "sent") / "snapshot"

        node.options = ("--join", f"{node.host}:{cluster.nodes[1].log_port}")  # nobody is there
        node.start(config=place)
        eventually("it has a directory", node.status)
        node.kill()
        shutil.copytree(sent, folder / "snapshot")
        node.options = ()
        node.start(config=place)
        eventually("it waits for others", lambda: node.grep(
            "may not stand for election.*another data directory"))
        check(node.status()["role"] == "follower", "it does not lead")


def a_client_that_leaves_is_not_waited_for(build):
    with Clusters(build, 1, CALM, LIMITS) as cluster:
        node = cluster.start()
        fill(cluster)
        for number in range(20):
            connection = node.connect()
            connection.send(set_request("k", b"v") + b"snapshot save s%d\r\n" % number)
            connection.abort()
        eventually("the next one is answered",
                   lambda: re.match("OK", ask(node, "snapshot save last").line.decode()))
        check(node.stop() == 0, "it stops in order")


def a_backup_may_be_on_another_disk(build):
    """Where it cannot be the snapshot under a second name, it is copied, and others go on."""
    elsewhere = pathlib.Path(tempfile.mkdtemp(prefix="raftkv-", dir="/dev/shm"))
    try:
        with Clusters(build, 1, limits=LIMITS) as cluster:
            node = cluster.start()
            if elsewhere.stat().st_dev == node.data().stat().st_dev:
                print("  left out: /dev/shm is on the same file system")
                return
            expected = fill(cluster)
            (node.data() / "backup").symlink_to(elsewhere)
            own = re.search("incarnation ([0-9a-f]{16})", (node.data() / "identity").read_text())[1]
            others = elsewhere / ".older.0123456789abcdef.new"
            for file in elsewhere / f".older.{own}.new", others:
                file.write_bytes(b"what a crash has left, or another node is writing")
            done(node, "snapshot save monday")
            refused(node, "snapshot save monday", "ERR_REFUSED", "already")
            check({file.name for file in elsewhere.iterdir()} == {"monday", others.name},
                  "it is there, and nothing else but what another node has")
            done(node, "snapshot save tuesday")
        with Clusters(build, 1, limits=LIMITS) as cluster:
            cluster.nodes[0].options = ("--restore", str(elsewhere / "monday"))
            has_all(cluster.start(), expected)
    finally:
        shutil.rmtree(elsewhere)


def a_leader_that_cannot_commit_makes_no_backup(build):
    """It does not know which writes were acknowledged before: the command fails, and says why."""
    if Settings.sanitized:
        print("  left out: a sanitizer wants to be the first library of a process")
        return
    with SlowCluster(build, 3) as cluster:
        old = cluster.start()
        answer(cluster, "set", "color", "red")
        others = cluster.followers()
        old.kill()
        leader = eventually("another one leads", lambda: next(
            (node for node in others if (node.status() or {}).get("role") == "leader"), None))
        follower = next(node for node in others if node is not leader)
        follower.hang.touch()
        for node in others:
            done = call(cluster, "snapshot", "save", "early", "--node", str(node.id))
            check(done.returncode == 2 and done.stdout == b"" and
                  b"cannot commit the first entry of its term" in done.stderr,
                  f"no backup of node {node.id}, led by {leader.id}: {done}")
        follower.hang.unlink()
        eventually("the leader goes on", lambda: call(cluster, "get", "color").returncode == 0)
        check(answer(cluster, "get", "color") == "red\n", "with what was written")
        host, _, file = answer(cluster, "snapshot", "save", "early").strip().partition(":")
        check(pathlib.Path(file).is_file(), f"and makes a backup: {host}:{file}")


if __name__ == "__main__":
    run(a_leader_that_cannot_commit_makes_no_backup, a_backup_may_be_on_another_disk, a_backup_begins_a_new_cluster, who_was_only_sent_the_backup_elects_nobody,
        the_old_nodes_are_refused, what_cannot_be_restored_is_refused, the_file_is_needed_once,
        damage_of_the_only_voter_is_refused_and_left_alone, a_client_that_leaves_is_not_waited_for,
        seconds=120)
