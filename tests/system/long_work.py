"""The frame for scenes of long work: three nodes, a client at a follower, and bystanders that must notice nothing.

    def a_long_list_is_read(build):
        def work(site, size):
            site.exchange(encode(["RPUSH", "l", *range(size)]))
            with site.measured():
                answer = site.exchange(encode(["LRANGE", "l", 0, -1]))
            check(answer.startswith(b"*%d\\r\\n" % size), "all elements come")

        at_scale(build, work, full=2_000_000, short=100_000)

at_scale() runs `work` in a new cluster for a tenth of the size, and in another for all of it. No bystander may get an
error, the term must stay, and the stores must be equal afterwards.

With RAFTKV_TEST_SHORT the size is `short`, and elections are patient, since other tests share the machine. Otherwise it
is `full`, the timing is the default one, and the work may take GROWTH_MAX times the processor's time of its tenth."""

import contextlib
import os
import re
import resource
import threading
import time

from cluster import (CALM, CROWD, Cluster, Settings, Workers, check, cpu_seconds, default_timing, eventually, make_whole,
                     patience)
from resp import Resp, encode

IS_SHORT = "RAFTKV_TEST_SHORT" in os.environ
SECONDS = 120 if IS_SHORT else 1800  # for run() of a file with such scenes
GROWTH_MAX = 15
NOISE_SECONDS = 0.02  # a shorter time says nothing about growth
PAUSE_SECONDS = 0.02  # between the requests of a bystander
END = b"the end of the answers"


class Site:
    """A running cluster at the newest feature level. `client` is connected to `follower`; `other` is the third node."""

    def __init__(self, cluster):
        self.cluster = cluster
        make_whole(cluster)
        self.leader = cluster.leader()
        self.follower, self.other = cluster.followers()
        self.client = self.connect(self.follower)
        check(self.client.ask("INCR", "bystander") == b":1\r\n", "the cluster takes commands")
        eventually("the feature level is raised", lambda: self.leader.grep("feature level.* level=5 "))
        self.client.ask("INCR", "bystander")  # its entry follows that one
        self.settle()
        self.term = self.leader.status(patience(10))["term"]
        self.seconds = 0.0

    @staticmethod
    def connect(node):
        return Resp(node.client_port, patience(60) * CROWD)

    def exchange(self, requests):
        """Sends encoded requests, and returns all their answers unparsed: fast enough for millions."""
        end = b"$%d\r\n%s\r\n" % (len(END), END)
        sender = threading.Thread(target=self.client.send, args=(requests + encode(["ECHO", END]),), daemon=True)
        answers = bytearray()
        sender.start()
        while not answers.endswith(end):
            data = self.client.socket.recv(1 << 20)
            check(data, f"the connection stays: it has ended after {bytes(answers[-200:])!r}")
            answers += data
        sender.join()
        return bytes(memoryview(answers)[:-len(end)])

    def settle(self):
        """Waits until all living nodes have applied what any of them has."""
        def applied(node):
            return int((node.status(60) or {}).get("applied_index", 0))

        newest = max(map(applied, self.cluster.living))
        eventually("all nodes apply it", lambda: all(applied(node) >= newest for node in self.cluster.living), 60 * CROWD)

    @contextlib.contextmanager
    def measured(self):
        """Adds the processor's time of all nodes to `seconds`; but not that of a snapshot which earlier writes have begun."""
        def is_saving(node):
            return (node.status(60) or {}).get("snapshot_phase") != "none"

        self.settle()
        eventually("no snapshot is being saved", lambda: IS_SHORT or not any(map(is_saving, self.cluster.living)), 120)
        before = {node: cpu_seconds(node.pid) for node in self.cluster.living}
        yield
        self.settle()
        self.seconds += sum(cpu_seconds(node.pid) - seconds for node, seconds in before.items() if node.alive)

    def cap_memory(self, size):
        """A node that wants more ends. Not with a sanitizer, which reserves terabytes."""
        for node in [] if Settings.sanitized else self.cluster.living:
            resource.prlimit(node.pid, resource.RLIMIT_AS, (size, size))

    def peak_bytes(self):
        """The most memory that any node has had."""
        def peak(node):
            with open(f"/proc/{node.pid}/status", encoding="latin-1") as file:
                return int(re.search(r"VmHWM:\s+(\d+) kB", file.read()).group(1)) * 1024

        return max(map(peak, self.cluster.living))


def _bystander(site, node, command, allowed):
    def ask(stop):
        with site.connect(node) as client:
            while True:
                answer = client.ask(*command)
                check(not answer.startswith(b"-") or answer[1:].split()[0].decode() in allowed,
                      f"{command[0]} of a bystander at node {node.id} gets no error: {answer!r}")
                if stop.wait(PAUSE_SECONDS):
                    return

    return ask


@contextlib.contextmanager
def watched(build, limits=None, config=None, allowed=(), keeps_leader=True):
    """A Site with its bystanders, who use the key `bystander`. `allowed`: first words of errors that they may get, such
    as BUSY. Without `keeps_leader` there are none, and the term may change."""
    timing = {name: round(patience(ms)) for name, ms in CALM.items()} if IS_SHORT else default_timing()
    with Cluster(build, 3, {**timing, **(config or {})}, limits) as cluster:
        site = Site(cluster)
        commands = [["GET", "bystander"], ["INCR", "bystander"]] if keeps_leader else []
        bystanders = Workers(*(_bystander(site, node, command, allowed)
                               for node in (site.leader, site.other) for command in commands))
        try:
            yield site
        finally:
            bystanders.stop.set()
            site.client.close()
        bystanders.finish(60 * CROWD)
        site.settle()
        terms = {status["term"] for status in cluster.agree()}
        check(not keeps_leader or terms == {site.term}, f"there is no election: terms {terms}, was {site.term}")


def at_scale(build, work, full, short, **how):
    """Calls work(site, size). `how`: as for watched()."""
    seconds = []
    size = short if IS_SHORT else full
    for part in (size // 10, size):
        with watched(build, **how) as site:
            began = time.monotonic()
            work(site, part)
            seconds.append(site.seconds)
            print(f"  {part}: {site.seconds:.2f} s of the processor, {time.monotonic() - began:.1f} s in all, "
                  f"{site.peak_bytes() >> 20} MiB at most", flush=True)
    check(IS_SHORT or seconds[1] <= GROWTH_MAX * max(seconds[0], NOISE_SECONDS),
          f"ten times the size takes at most {GROWTH_MAX} times the processor's time: {seconds}")
