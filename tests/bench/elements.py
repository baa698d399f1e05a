#!/usr/bin/env python3
"""`./dev bench elements`: what collections cost.

    elements.py --build build [--dir DIR] [--rounds N] [--members N] [--only memory|sets|turns]

  memory  bytes for each of a million elements of 16 bytes, and for a key with five small fields, as one node and Redis
          count them
  sets    processor time of commands that combine two sets of 150,000 members each, by one node and by Redis, in turns
  turns   the longest turn of any node while a set of --members is saved, copied, written, renamed, sent to a new node,
          expired, deleted and flushed, and other clients read and write. What counts is processor time (turns.py)"""

import concurrent.futures
import contextlib
import pathlib
import random
import re
import shutil
import statistics
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
from cluster import Cluster, check, cpu_seconds, eventually  # noqa: E402
from loads import raftkv_bench  # noqa: E402
from machine import measure_build, run  # noqa: E402
from resp import Resp  # noqa: E402
from stores import Redis  # noqa: E402
from turns import LIMIT_US, MeteredCluster, percentile  # noqa: E402

COMBINATIONS = ("zunionstore", "zinterstore", "zdiffstore", "sunionstore", "sinterstore", "sdiffstore", "zrangestore")
COMBINED_MEMBERS = 150_000
# What is measured: the command that adds one, of a name; how many; and the most bytes for each, rounded.
KEPT = {
    "member of a set": (lambda name: ["SADD", "k", name], 1_000_000, 23),
    "field of a hash": (lambda name: ["HSET", "k", name, name], 1_000_000, 42),
    "member of a sorted set": (lambda name: ["ZADD", "k", int(name) * 7919 % 1_000_003, name], 1_000_000, 64),
    "element of a list": (lambda name: ["RPUSH", "k", name], 1_000_000, 18),
    "key with 5 fields": (lambda name: ["HSET", name, *(b"%08d" % (i // 2) for i in range(10))], 200_000, None),
}
MEMBERS_AT_ONCE, COMMANDS_AT_ONCE = 100, 50
WRITES = 1024
LIMITS = {"StoreBytes": 8 << 30, "SnapshotLogBytes": 1 << 40, "LogTailBytes": 1 << 20}
SETTLED_SECONDS_MAX = 600


@contextlib.contextmanager
def one_node_and_redis(build, directory):
    """[(a client, the server's process id)]. No snapshot is saved, which would keep old pages for a while."""
    with Cluster(build, 1, limits=LIMITS, directory=directory) as cluster:
        node = cluster.start()
        redis = Redis(directory)
        try:
            yield [(Resp(port, timeout=SETTLED_SECONDS_MAX), pid)
                   for port, pid in ((node.client_port, node.pid), (redis.port, redis.pid))]
        finally:
            redis.stop()


def bytes_for_each(client, command, count):
    def used():
        return int(re.search(rb"used_memory:(\d+)", client.value("INFO", "memory"))[1])

    before = used()
    for first in range(0, count, WRITES):
        client.ask_all([command(b"%016d" % i) for i in range(first, min(first + WRITES, count))])
    return (used() - before) / count


def measure_memory(build, directory):
    print(f"{'bytes for each':24}{'raftkv':>10}{'Redis':>10}{'at most':>10}", flush=True)
    for name, (command, count, most) in KEPT.items():
        with one_node_and_redis(build, directory) as stores:
            ours, theirs = (bytes_for_each(client, command, count) for client, _ in stores)
        most = most or round(theirs)
        print(f"{name:24}{ours:>10.1f}{theirs:>10.1f}{most:>10}", flush=True)
        check(round(ours) <= most, f"a {name} takes at most {most} bytes")


def fill_sets(client):
    """Half of the members of each set are in the other one too. Their order is that of their scores."""
    for key, first in ("a", 0), ("b", COMBINED_MEMBERS // 2):
        names = [b"%016d" % i for i in range(first, first + COMBINED_MEMBERS)]
        random.Random(key).shuffle(names)
        for at in range(0, COMBINED_MEMBERS, MEMBERS_AT_ONCE):
            part = names[at:at + MEMBERS_AT_ONCE]
            client.ask_all([["SADD", "s" + key, *part],
                            ["ZADD", "z" + key, *(word for i, name in enumerate(part) for word in (at + i, name))]])


def combination(command):
    kind = command[0]
    if command == "zrangestore":
        return [command, "to", "za", 0, -1]
    return [command, "to", *([2] if kind == "z" else []), kind + "a", kind + "b"]


def measure_sets(build, directory, rounds):
    with one_node_and_redis(build, directory) as stores:
        for client, _ in stores:
            fill_sets(client)
        print(f"{'ms':14}{'raftkv':>10}{'Redis':>10}{'ratio':>8}", flush=True)
        for command in COMBINATIONS:
            taken = [0.0, 0.0]
            for place, (client, pid) in enumerate(stores * rounds):
                before = cpu_seconds(pid)
                check(client.value(*combination(command)) > 0, f"{command} makes a set")
                taken[place % 2] += 1000 * (cpu_seconds(pid) - before) / rounds
                client.value("UNLINK", "to")
            print(f"{command:14}{taken[0]:>10.0f}{taken[1]:>10.0f}{taken[0] / taken[1]:>8.2f}", flush=True)


def fill(client, key, members):
    for first in range(0, members, MEMBERS_AT_ONCE * COMMANDS_AT_ONCE):
        if first % 1_000_000 == 0:
            print(f"{key} has {first:,} of {members:,} members", file=sys.stderr, flush=True)
        last = min(first + MEMBERS_AT_ONCE * COMMANDS_AT_ONCE, members)
        client.ask_all([["SADD", key, *(b"%016d" % i for i in range(at, min(at + MEMBERS_AT_ONCE, last)))]
                        for at in range(first, last, MEMBERS_AT_ONCE)])
    check(client.value("SCARD", key) == members, f"{key} has {members} members")


def turns_of(cluster):
    """{(node, us): how many turns took that}"""
    return {(node.id, us): count for node in cluster.living for us, count in node.turns()}


class Noise(threading.Thread):
    """A machine that is shared adds its own to processor times. So this thread measures a piece of work of always the
    same size, now and then."""

    def __init__(self):
        super().__init__(daemon=True)
        self.pieces = []  # us
        self.ended = threading.Event()

    def run(self):
        while not self.ended.wait(0.002):
            begun = time.thread_time_ns()
            for _ in range(5000):
                pass
            self.pieces.append((time.thread_time_ns() - begun) // 1000)

    def tell(self):
        self.ended.set()
        self.join()
        above = sum(piece >= LIMIT_US for piece in self.pieces)
        print(f"noise: a piece of work of {statistics.median(self.pieces) / 1e3:.2f} ms took {max(self.pieces) / 1e3:.2f} ms "
              f"at most, and {above} of {len(self.pieces):,} took 2 ms", flush=True)


class Turns:
    def __init__(self, cluster, members):
        self.cluster, self.members = cluster, members
        self.copies = cluster.directory / "copies"

    def ask(self, *commands):
        client = Resp(self.cluster.leader().client_port, timeout=SETTLED_SECONDS_MAX)
        answers = client.ask_all(commands)
        client.close()
        return answers

    def settle(self):
        def is_calm():
            statuses = [node.status(5.0) for node in self.cluster.living]
            return all(status and status["snapshot_phase"] == "none" for status in statuses)

        eventually("all nodes are calm", is_calm, SETTLED_SECONDS_MAX)

    def fill(self):
        client = Resp(self.cluster.leader().client_port, timeout=SETTLED_SECONDS_MAX)
        fill(client, "a", self.members)
        client.close()

    def write(self):
        self.ask(*(["SADD", "a", b"%016d" % (i * 7919 % (2 * self.members))] for i in range(WRITES)))

    def save(self):
        for node in self.cluster.living:
            with node.connect() as connection:
                connection.ask(b"snapshot\r\n")
        self.write()

    def send(self):
        late = self.cluster.nodes[2]
        late.start()
        eventually("the new node has it", lambda: int((late.status(5.0) or {}).get("snapshots_installed", 0)),
                   SETTLED_SECONDS_MAX)

    def stop(self):
        for node in self.cluster.nodes:
            check(node.stop(60) == 0, f"node {node.id} stops in order")

    def keep(self):
        """For restore(): to fill the set again would take minutes."""
        self.stop()
        shutil.copytree(self.cluster.directory / "data", self.copies)
        self.cluster.start()

    def restore(self):
        self.stop()
        shutil.rmtree(self.cluster.directory / "data")
        shutil.copytree(self.copies, self.cluster.directory / "data")
        self.cluster.start()

    def measure(self, build, name, step):
        before = turns_of(self.cluster)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            others = pool.submit(raftkv_bench, build, self.cluster.config, "--mode", "mix", "--connections", 16,
                                 "--rate", 1000, "--seconds", 3, "--warmup", 0)
            step()
            others.result()
        self.settle()
        taken = {}
        for place, count in turns_of(self.cluster).items():
            taken[place[1]] = taken.get(place[1], 0) + count - before.get(place, 0)
        turns = sorted((us, count) for us, count in taken.items() if count > 0)
        above = sum(count for us, count in turns if us >= LIMIT_US)
        print(f"{name:22}{sum(count for _, count in turns):>9,}{percentile(turns, 0.99):>9.2f}"
              f"{percentile(turns, 1):>9.2f}{above:>12}", flush=True)


def measure_turns(build, directory, members):
    noise = Noise()
    noise.start()
    with MeteredCluster(build, 3, limits=LIMITS, directory=directory) as cluster:
        cluster.meter = build
        for node in cluster.nodes[:2]:
            node.start()
        cluster.leader()
        turns = Turns(cluster, members)
        print(f"{'turns, ms':22}{'':>9}{'p99':>9}{'longest':>9}{'above 2 ms':>12}", flush=True)
        for name, step in {
            "filled": turns.fill,
            "saved and written": turns.save,
            "copied": lambda: turns.ask(["COPY", "a", "b"]),
            "written": turns.write,
            "renamed": lambda: turns.ask(["RENAME", "b", "c"]),
            "sent to a new node": turns.send,
        }.items():
            turns.measure(build, name, step)
        turns.keep()
        for name, commands in {
            "expired": (["PEXPIRE", "a", "1"], ["PEXPIRE", "c", "1"]),
            "deleted": (["DEL", "a", "c"],),
            "flushed": (["FLUSHALL"],),
        }.items():
            turns.measure(build, name, lambda commands=commands: turns.ask(*commands))
            if name != "flushed":
                turns.restore()
    noise.tell()


def measure(options, directory):
    if options.only in (None, "memory"):
        measure_memory(options.build, directory)
    if options.only in (None, "sets"):
        measure_sets(options.build, directory, options.rounds)
    if options.only in (None, "turns"):
        measure_turns(options.build, directory, options.members)


def main():
    parser = measure_build(__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="of each command (%(default)s)")
    parser.add_argument("--members", type=int, default=10_000_000, help="(%(default)s)")
    parser.add_argument("--only", choices=("memory", "sets", "turns"))
    return run(measure, parser.parse_args())


if __name__ == "__main__":
    sys.exit(main())
