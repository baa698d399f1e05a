#!/usr/bin/env python3
"""`server-spawner --trouble`: the leader is killed, restarted, paused and cut off, and clients see pauses; and the
program in docs/fault-injection.md, as it stands there."""

import os
import pathlib
import re
import signal
import subprocess

from cluster import Cluster, Workers, check, eventually, launch, patience, processes_with, run, spawner_command
from libraries import python_with_redis
from resp import Resp

PAGE = pathlib.Path(__file__).parents[2] / "docs" / "fault-injection.md"
# Their first troubles come soon, and are these.
SHORT_KINDS = 14446, ["is cut off from the other nodes", "is paused", "hands the leadership over and restarts", "is killed"]
FIRST_A_PAUSE = 58
FIRST_A_LONG_CUT = 206
PROGRAM_SECONDS = 5


class Troubled:
    """A cluster whose spawner makes trouble."""

    def __init__(self, build, seed, count=3, **config):
        self.cluster = Cluster(build, count, config)
        self.log = self.cluster.directory / "spawner.log"
        self.process = launch([*spawner_command(build, self.cluster.config), f"--trouble={seed}"], self.log)

    def __enter__(self):
        eventually("all nodes answer", lambda: all(node.status() for node in self.cluster.nodes))
        return self

    def __exit__(self, kind, _error, _trace):
        self.process.kill()
        self.process.wait()
        for pid in processes_with(str(self.cluster.config)):
            os.kill(pid, signal.SIGKILL)
        if kind is not None:
            print("--- the end of the spawner's output:", *self.lines()[-40:], sep="\n")
        self.cluster.__exit__(None, None, None)

    def lines(self):
        return self.log.read_text(errors="replace").splitlines()

    def find(self, pattern):
        return [found for line in self.lines() if (found := re.match(r"\[spawner\] " + pattern, line))]

    def stop(self):
        """By Ctrl-C, which reaches the spawner and, from it, all nodes."""
        self.process.send_signal(signal.SIGINT)
        code = self.process.wait(patience(8))  # after 10 s it would kill a node that has not stopped
        check(code == 0, f"the spawner ends with 0, not {code}")
        check(not processes_with(str(self.cluster.config)), "no node is left")


class Counter:
    """Increments a key of its own, by one node. Its connection may break; there is never an error."""

    def __init__(self, node):
        self.node, self.key = node, f"counter-{node.id}"
        self.answers = self.breaks = self.value = 0

    def __call__(self, stop):
        while not stop.is_set():
            try:
                with Resp(self.node.client_port, patience(10)) as client:
                    self.count(client, stop)
            except ConnectionRefusedError:  # the node is not back yet
                stop.wait(0.01)
            except (ConnectionError, EOFError):
                self.breaks += 1

    def count(self, client, stop):
        while not stop.wait(0.001):
            answer = client.ask("INCR", self.key)
            check(answer[:1] == b":", f"node {self.node.id} answers without an error: {answer!r}")
            self.answers += 1
            self.value = int(answer[1:])
            check(self.answers <= self.value <= self.answers + self.breaks,
                  f"{self.key} is {self.value} after {self.answers} answers and {self.breaks} broken connections")


class Program:
    """That of the page, on the cluster's ports."""

    def __init__(self, cluster, python):
        text = re.search(r"^```python\n(.*?)^```$", PAGE.read_text(), re.M | re.S)[1]
        for node in cluster.nodes:
            text = text.replace(f"900{node.id}", str(node.client_port))
        self.process = subprocess.Popen([python, "-c", text, str(PROGRAM_SECONDS)], text=True,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def finish(self):
        output, _ = self.process.communicate(timeout=patience(30))
        visits = re.fullmatch(r"(\d+) visits, (\d+) counted, the longest pause was \d+\.\d s\n", output)
        check(visits and int(visits[1]) == int(visits[2]) > 0, f"each visit is counted once: {output}")
        print(f"  {output}", end="")


def clients_see_pauses(build):
    """Only those of a node that ends lose their connection, and all count exactly."""
    seed, kinds = SHORT_KINDS
    python = python_with_redis()
    with Troubled(build, seed, 5, ElectionMaxMs=1000) as troubled:
        program = python and Program(troubled.cluster, python)
        counters = [Counter(node) for node in troubled.cluster.nodes]
        workers = Workers(*counters)
        eventually("there were four troubles", lambda: workers.errors or troubled.find("trouble 4 is over"), 40)
        before = [counter.answers for counter in counters]
        eventually("all clients go on", lambda: workers.errors or all(
            counter.answers > then for counter, then in zip(counters, before)))
        workers.finish()
        if program:
            program.finish()
        found = troubled.find(r"trouble \d+: node (\d), the leader, (.*?)(?: for \d+ ms)?$")[:4]
        check([line[2] for line in found] == kinds, f"the seed stands for {kinds}: {found}")
        ended = [int(line[1]) for line in found if line[2] in kinds[2:]]
        for counter in counters:
            check(counter.breaks == 0 or counter.node.id in ended,
                  f"{counter.key} has lost {counter.breaks} connections; these nodes were ended: {ended}")
        print(f"  {[counter.answers for counter in counters]} answers, {[counter.breaks for counter in counters]} breaks")
        troubled.stop()


def a_long_cut_sends_clients_elsewhere(build):
    with Troubled(build, FIRST_A_LONG_CUT) as troubled:
        id, ms = map(int, eventually("a node is cut off", lambda: troubled.find(
            r"trouble 1: node (\d), the leader, is cut off from the other nodes for (\d+) ms"), 30)[0].groups())
        check(ms > 6000, f"it lasts until writes in doubt are given up: {ms} ms")
        with Resp(troubled.cluster.nodes[id].client_port, patience(10)) as client:
            answer = client.ask("GET", "k")
            check(answer.startswith(b"-CLUSTERDOWN"), f"its clients are refused: {answer!r}")
            eventually("and lose the connection", client.at_end)
        troubled.stop()


def a_paused_node_stops_at_once(build):
    with Troubled(build, FIRST_A_PAUSE, ElectionMaxMs=6000) as troubled:
        eventually("a node is paused", lambda: troubled.find("trouble 1: .* is paused"), 30)
        troubled.stop()
        check(not troubled.find("trouble 1 is over"), "it was paused until then")


def too_few_nodes_are_refused(build):
    with Cluster(build, 2) as cluster:
        result = subprocess.run([*spawner_command(build, cluster.config), "--trouble"], capture_output=True, text=True,
                              timeout=patience(10), check=False)
        check(result.returncode == 2 and "--trouble needs 3 nodes or more" in result.stderr, f"that is refused: {result}")


run(clients_see_pauses, a_long_cut_sends_clients_elsewhere, a_paused_node_stops_at_once, too_few_nodes_are_refused,
    seconds=60)
