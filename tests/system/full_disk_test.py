#!/usr/bin/env python3
"""A disk that is really full: a small file system in memory, and a ballast file that takes the rest of
it away and gives it back. Needs root, for the mount; without it the test is skipped (exit code 77)."""

import contextlib
import fcntl
import os
import pathlib
import subprocess
import sys
import tempfile
import time

from cluster import CALM, Cluster, check, default_timing, eventually, run, set_request
from disks import DISK_BYTES, LIMITS, leave, move, small_disk
from released import build_released
from resp import Resp

BTRFS_BYTES = 128 << 20  # there are no smaller ones
VALUE = b"v" * 4096
WRITES_MAX = 20000
FS_IOC_GETFLAGS, FS_NOCOW_FL = 0x80086601, 0x00800000  # linux/fs.h
TERMS = 50  # a block of the log each: more than is left when entries no longer fit


@contextlib.contextmanager
def copying_disk():
    """One that writes elsewhere what is overwritten; None where there is no btrfs."""
    memory = "/dev/shm" if os.path.isdir("/dev/shm") else None  # many flushes
    with tempfile.TemporaryDirectory(prefix="raftkv-btrfs-", dir=memory) as folder:
        image, place = pathlib.Path(folder) / "image", pathlib.Path(folder) / "disk"
        place.mkdir()
        with open(image, "wb") as file:
            file.truncate(BTRFS_BYTES)
        for command in (["mkfs.btrfs", "-q", image], ["mount", "-o", "loop", image, place]):
            try:
                subprocess.run(command, capture_output=True, text=True, check=True)
            except (OSError, subprocess.CalledProcessError) as error:
                print(f"  left out: no btrfs here: {getattr(error, 'stderr', '') or error}")
                yield None
                return
        try:
            yield place
        finally:
            subprocess.run(["umount", "-l", place], check=True)


def fill_up(place):
    """To the last block; returns the file to remove."""
    ballast = place / "ballast"
    with open(ballast, "wb", buffering=0) as file:
        for size in (1 << 20, 1 << 16, 1 << 12) * 2:
            with contextlib.suppress(OSError):
                while file.write(b"\1" * size) == size:
                    pass
            os.fsync(file)
    return ballast


def write_until_refused(connection):
    for number in range(WRITES_MAX):
        reply = connection.ask(set_request(f"k{number}", VALUE))
        if reply.code != "OK":
            return number, reply
    return WRITES_MAX, None


def backup_finds_no_space(place, node):
    rest = os.statvfs(place).f_bavail * os.statvfs(place).f_frsize
    more = place / "more"
    more.write_bytes(b"\0" * max(0, rest - 65536))
    with node.connect(30) as connection:
        reply = connection.ask(b"snapshot save full\r\n")
    check(reply.code == "ERR_NO_SPACE", f"a backup that finds no space says so: {reply}")
    folder = node.data() / "snapshot"
    check(not list(folder.glob("*.new")), "and leaves nothing behind")
    more.unlink()


def a_full_disk_refuses_writes_and_nothing_else(build):
    with small_disk() as place, \
            Cluster(build, 1, CALM, LIMITS, directory=place) as cluster:
        node = cluster.start()
        check(node.status()["disk_nearly_full"] == "no", "there is space")
        ballast = leave(place, 1 << 20)
        with node.connect() as connection:
            eventually("it tells of the full disk", lambda: connection.status()["disk_nearly_full"] == "yes")
            status = connection.status()
            check(int(status["disk_free_bytes"]) <= 1 << 20 and int(status["disk_total_bytes"]) == DISK_BYTES,
                  "and how much there is")
            check(connection.ask(set_request("early", VALUE)).code == "OK", "before writes are refused")
            taken, reply = write_until_refused(connection)
            check(reply is not None, f"{WRITES_MAX} writes do not fit on the disk")
            check(reply.code == "ERR_NO_SPACE" and b"disk" in reply.line,
                  f"a write that finds no space says so: {reply}")
            check(connection.ask(b"get k0\r\n").value == VALUE, "reads go on")
            check(connection.ask(b"get k%d\r\n" % (taken - 1)).value == VALUE,
                  "and find all that was acknowledged")
            check(connection.ask(b"get k%d\r\n" % taken).code == "ERR_NOT_FOUND",
                  "what was refused did not happen")
            status = connection.status()
            check(status["disk_full"] == "yes", "status tells")
            check(int(status["refused_no_space"]) >= 1, "and counts")
            backup_finds_no_space(place, node)

            ballast.unlink()
            eventually("with space there are writes again, without a restart",
                       lambda: connection.ask(set_request("after", b"x")).code == "OK")
            check(connection.status()["disk_full"] == "no", "status tells that too")
        node.kill()
        with cluster.start().connect() as connection:
            check(connection.ask(b"get k%d\r\n" % (taken - 1)).value == VALUE, "all is there")
            check(connection.ask(b"get after\r\n").value == b"x", "after a restart too")


def scripts_do_not_overfill_a_disk(build):
    """One that writes nothing needs an entry once a key's time is over. Those of one turn need room together."""
    with small_disk() as place, Cluster(build, 1, CALM, LIMITS, directory=place) as cluster:
        node = cluster.start()
        write = ("EVAL", "for i = 1, 100 do redis.call('SET', i, ARGV[1], 'PX', 300 + 5 * i) end", 0, "v" * 30)
        read = ("EVAL", "return redis.call('EXISTS', 1)", 0)

        def ask(*commands):
            with Resp(node.client_port) as client:
                return client.ask_all(commands)[-1]

        ask(read)
        ballast = fill_up(place)
        eventually("the disk is full", lambda: ask(*[write] * 13).startswith(b"-"))
        eventually("to the last block", lambda: ask(("PEXPIRE", 1, 300)).startswith(b"-OOM"))
        eventually("a script is refused", lambda: ask(read).startswith(b"-CLUSTERDOWN"))
        ballast.unlink()
        eventually("with space, scripts run again", lambda: ask(read) == b":0\r\n")


def a_full_disk_refuses_calls_after_an_upgrade(build):
    """The new leader cannot raise the feature level, and no request waits for that."""
    released = build_released()
    if released is None:
        print("  left out: the released commit is not in this copy of the repository")
        return
    with small_disk() as place, \
            Cluster(released, 1, CALM, LIMITS, directory=place) as cluster:
        node = cluster.start()
        leave(place, 300 << 10)
        with node.connect() as connection:
            check(write_until_refused(connection)[1] is not None, "the disk is full")
        node.stop()
        cluster.build = build
        cluster.start()
        with Resp(node.client_port) as client:
            for request in ("SET", "k", "v"), ("INCR", "n"), ("EVAL", "return redis.call('INCR', 'n')", 0):
                answer = client.ask(*request)
                check(answer.startswith(b"-OOM "), f"{request} is refused: {answer}")


def a_disk_is_nearly_full_until_there_is_more_than_enough(build):
    """The next snapshot counts before there has been one; and space that hovers at the limit is one warning."""
    segment = LIMITS["SegmentBytes"]
    with small_disk() as place, \
            Cluster(build, 1, CALM, LIMITS, directory=place) as cluster:
        node = cluster.start()
        with node.connect() as connection:
            for number in range(700):
                check(connection.ask(set_request(f"k{number}", VALUE)).code == "OK", "there is space")
            before = connection.status()
            check((before["disk_nearly_full"], before["snapshot_index"]) == ("no", "0"), "and no snapshot yet")
            limit = segment + int(before["store_bytes"])
            ballast = leave(place, limit - segment // 2)
            eventually("the first snapshot would not fit",
                       lambda: connection.status()["disk_nearly_full"] == "yes")

            for size, answer in ((limit + segment // 2, "yes"), (limit + segment * 3 // 2, "no")):
                free = int(connection.status()["disk_free_bytes"])
                os.truncate(ballast, ballast.stat().st_size - (size - free))
                eventually("it has looked again", lambda: int(connection.status()["disk_free_bytes"]) > free)
                check(connection.status()["disk_nearly_full"] == answer, "it is over with a segment more than enough")
        check(len(node.grep("disk nearly full")) == 1, "it was said once")


def btrfs(*words):
    subprocess.run(["btrfs", *words], capture_output=True, check=True)


def is_written_in_place(file):
    """As by `chattr +C`."""
    with open(file, "rb") as opened:
        flags = fcntl.ioctl(opened, FS_IOC_GETFLAGS, bytes(8))
    return int.from_bytes(flags[:4], sys.byteorder) & FS_NOCOW_FL != 0


def is_as_on_any_other(cluster, home):
    """Writes are refused by name, reads go on, a start works, and all is well when there is space."""
    node = cluster.nodes[0]
    ballast = fill_up(home)
    with node.connect(30) as connection:
        taken, reply = write_until_refused(connection)
        check(reply.code == "ERR_NO_SPACE" and b"disk" in reply.line, f"refused by name: {reply}")
    for _ in range(3):
        with node.connect(30) as connection:
            check(connection.ask(b"get old\r\n").value == VALUE, "reads go on")
            check(taken == 0 or connection.ask(b"get k%d\r\n" % (taken - 1)).value == VALUE,
                  "all that was acknowledged is there")
            check(connection.ask(b"get k%d\r\n" % taken).code == "ERR_NOT_FOUND",
                  "what was refused did not happen")
        node.kill()
        cluster.start()
    ballast.unlink()
    with node.connect(30) as connection:
        eventually("with space there are writes again",
                   lambda: connection.ask(set_request("after", VALUE)).code == "OK")


def waits_for_space(cluster, home):
    """A snapshot holds every block that the log has, so nothing can be overwritten, and nothing given back. What
    the node has taken meanwhile is written as soon as there is space."""
    node = cluster.nodes[0]
    btrfs("subvolume", "snapshot", home, home / "monday")
    ballast = fill_up(home)
    with node.connect(30) as connection, node.connect(30) as reader:
        connection.send(set_request("late", VALUE))
        eventually("it says that the disk is full",
                   lambda: node.status()["disk_full"] == "yes")
        check(reader.ask(b"get old\r\n").value == VALUE, "reads go on")
        check(reader.ask(set_request("new", VALUE)).code == "ERR_NO_SPACE", "writes are refused")
        ballast.unlink()
        eventually("with space there are writes again",
                   lambda: reader.ask(set_request("after", VALUE)).code == "OK")
        late = connection.reply()  # it may have met the full disk, or come when that was known
        found = reader.ask(b"get late\r\n")
        check((late.code, found.code) in (("OK", "VALUE"), ("ERR_NO_SPACE", "ERR_NOT_FOUND")), f"what it has said of the first write is so: {late}, {found}")
    node.kill()
    cluster.start()


def a_disk_that_copies_what_is_overwritten_is_like_any_other(build):
    for is_made_elsewhere, scene in ((False, is_as_on_any_other), (True, is_as_on_any_other),
                                     (False, waits_for_space)):
        with copying_disk() as place:
            if place is None:
                return
            home = place / "home"
            btrfs("subvolume", "create", home)
            with Cluster(build, 1, CALM, LIMITS) as cluster:
                (cluster.directory / "data").symlink_to(home)
                node = cluster.start()
                with node.connect(30) as connection:
                    check(connection.ask(set_request("old", VALUE)).code == "OK", "a write")
                check(all(map(is_written_in_place, node.data().glob("log/*.segment"))),
                      "the node asks for its log to be overwritten in place")
                if is_made_elsewhere:  # its files do not ask to be overwritten in place
                    node.kill()
                    subprocess.run(["cp", "-r", "--reflink=never", home / "0", home / "copy"], check=True)
                    subprocess.run(["rm", "-r", home / "0"], check=True)
                    (home / "copy").rename(home / "0")
                    cluster.start()
                scene(cluster, home)


def is_full(node):
    return (node.status() or {}).get("disk_full") == "yes"


def one_full_follower_stops_nobody(build):
    """Its log ends, it still follows, nothing is sent to it in vain, and it catches up when there is
    space."""
    with small_disk() as place, Cluster(build, 3, CALM, LIMITS) as cluster:
        cluster.start()
        poor = cluster.followers()[0]
        move(poor, place)
        ballast = leave(place, 1 << 20)
        term = poor.status()["term"]

        client = cluster.client()
        for number in range(1500):
            check(client.set(f"k{number}", VALUE).is_("OK"), "the others take every write")
        status = poor.status()
        check(status["disk_full"] == "yes", "the full one says so")
        check(status["term"] == term, "it starts no election")

        leader = cluster.leader()
        ends = [int(node.status()["last_index"]) for node in (poor, leader)]
        check(ends[0] < ends[1], f"and its log has ended: {ends}")
        before = int(leader.status()["peers_sent_bytes"])
        began = time.monotonic()
        eventually("a second passes", lambda: time.monotonic() - began > 1)
        sent = int(leader.status()["peers_sent_bytes"]) - before
        check(sent < 200_000, f"a cluster without clients sends little: {sent} bytes in a second")

        ballast.unlink()
        cluster.agree()
        poor.kill()


def a_full_majority_refuses_writes_by_name(build):
    with small_disk() as one, small_disk() as two, Cluster(build, 3, CALM, LIMITS) as cluster:
        cluster.start()
        ballasts = []
        for node, place in zip(cluster.followers(), (one, two)):
            move(node, place)
            ballasts.append(leave(place, 1 << 20))
        leader = cluster.leader()
        poor = [node for node in cluster.nodes if node is not leader]
        with leader.connect(30) as connection:
            refused = None
            for number in range(WRITES_MAX):
                reply = connection.ask(set_request(f"k{number}", VALUE))
                if reply.code == "ERR_NO_SPACE":
                    refused = reply
                    break
                check(reply.code in ("OK", "ERR_TIMEOUT", "ERR_BUSY"), f"an honest answer: {reply}")
            check(refused is not None, "a write that no majority has room for is refused by name")
            check(all(is_full(node) for node in poor), "both are full")
            check(connection.ask(b"get k0\r\n").value == VALUE, "reads go on")
        leader.kill()
        check(cluster.client().read("k0").value == VALUE, "under a new leader too")
        with cluster.leader().connect(30) as connection:
            reply = connection.ask(set_request("new", VALUE))
            check(reply.code == "ERR_NO_SPACE", f"which takes no writes: {reply}")
            for ballast in ballasts:
                ballast.unlink()
            eventually("with space there are writes again",
                       lambda: connection.ask(set_request("after", b"x")).code == "OK")
        cluster.start()
        cluster.agree()
        for node in poor:
            node.kill()


def nearly_full_disks_keep_their_leader(build):
    """None has space for another segment of the log, and the last one still takes writes. With clients and without."""
    with small_disk() as place, Cluster(build, 3, default_timing(), LIMITS) as cluster:
        (cluster.directory / "data").symlink_to(place)
        cluster.start()
        eventually("each has its second segment", lambda: all(
            len(list(node.data().glob("log/*.segment"))) == 2 for node in cluster.nodes))
        ballast = fill_up(place)
        client = cluster.client()
        for _ in range(LIMITS["SegmentBytes"] // 4096):
            check(client.set("k", b"v").is_("OK"), "the first one is filled")
        term = int(cluster.leader().status()["term"])
        for pause in (2, *[0.05] * 40):
            time.sleep(pause)
            check(client.set("k", b"v").is_("OK"), "writes go on")
        changes = int(cluster.leader().status()["term"]) - term
        check(changes <= 2, f"few changes of the lead in 4 s: {changes}")
        ballast.unlink()
        cluster.agree()


def elections_do_not_use_up_a_full_disk(build):
    """Each term wants a block of the log; a full disk has few, and the node must outlive them."""
    with small_disk() as place, Cluster(build, 3, {}, LIMITS) as cluster:
        cluster.start()
        poor = cluster.followers()[0]
        move(poor, place)
        ballast = leave(place, 1 << 20)
        client = cluster.client()
        for number in range(WRITES_MAX):
            check(client.set(f"k{number}", VALUE).is_("OK"), "the others take every write")
            if number % 50 == 0 and is_full(poor):
                break
        first = int(poor.status()["term"])
        for _ in range(300):
            for node in cluster.nodes:
                if node is not poor:
                    node.kill()
            eventually("a leader of nobody steps down",
                       lambda: (poor.status() or {}).get("role") != "leader")
            cluster.start()
            check(poor.alive, "the node with the full disk lives on")
            if int(poor.status()["term"]) > first + TERMS:
                break
        check(int(poor.status()["term"]) > first + TERMS, "there were many elections")
        ballast.unlink()
        cluster.agree()
        poor.kill()


run(a_full_disk_refuses_writes_and_nothing_else, scripts_do_not_overfill_a_disk,
    a_full_disk_refuses_calls_after_an_upgrade,
    a_disk_is_nearly_full_until_there_is_more_than_enough,
    a_disk_that_copies_what_is_overwritten_is_like_any_other, one_full_follower_stops_nobody,
    a_full_majority_refuses_writes_by_name, nearly_full_disks_keep_their_leader,
    elections_do_not_use_up_a_full_disk, seconds=150)
