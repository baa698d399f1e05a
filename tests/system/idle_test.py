#!/usr/bin/env python3
"""An idle cluster sleeps: its nodes wake for heartbeats and for nothing else. Turns of the loop are
counted, which are the same on every machine; what they cost in processor time is not, and
`./dev bench failover --check` measures that on a quiet one. Here it only must not be out of all proportion.
RAFTKV_IDLE_SECONDS: for how long."""

import contextlib
import os
import time

from cluster import CALM, Cluster, check, cpu_seconds, eventually, patience, run

SECONDS = float(os.environ.get("RAFTKV_IDLE_SECONDS", "5"))
SHARE_MAX = 0.05  # of a core, for all nodes together

HEARTBEAT_MS = 50
TIMING = {**CALM, "HeartbeatMs": HEARTBEAT_MS}

# In heartbeats: how often a follower answers if it has nothing new to say, and two followers say that they live.
ANSWER_HEARTBEATS = 2
ALIVE_HEARTBEATS = 9
PULSE_HEARTBEATS = 1000 / HEARTBEAT_MS  # each node tells the others how it is

# What may come on top: the question itself, and a heartbeat on the edge of the time.
TURNS_SPARE = 5


class Silence:
    """What the nodes do while nobody asks for anything: `turns` of each, and the `cpu` time of all. The
    time begins before the first is asked, and ends after the last: a test that is held up between two
    of them must not find more turns than the time allows."""

    def __init__(self, cluster, connections, seconds):
        self.leader, began, cpu = cluster.leader(), time.monotonic(), self._cpu(cluster)
        before = [connection.status() for connection in connections]
        eventually("silence passes", lambda: time.monotonic() >= began + seconds, seconds + 10)
        after = [connection.status() for connection in connections]
        self.seconds, self.cpu = time.monotonic() - began, self._cpu(cluster) - cpu
        self.heartbeats = self.seconds * 1000 / HEARTBEAT_MS
        self.is_undisturbed = {s["term"] for s in before + after} == {self.leader.status()["term"]}
        self.turns = [(node, int(last["turns"]) - int(first["turns"]), self._most(node))
                      for node, first, last in zip(cluster.nodes, before, after)]

    @staticmethod
    def _cpu(cluster):
        return sum(cpu_seconds(node.pid) for node in cluster.nodes)

    def _most(self, node):
        if node is self.leader:  # its timer; now and then an answer of each follower
            return self.heartbeats * (1 + 2 / ANSWER_HEARTBEATS + 2 / PULSE_HEARTBEATS) + TURNS_SPARE
        # The heartbeat; now and then a word from the other follower.
        return self.heartbeats * (1 + 1 / ALIVE_HEARTBEATS + 1 / PULSE_HEARTBEATS) + TURNS_SPARE

    def is_sleep(self):
        return all(count <= most for _, count, most in self.turns)


def an_idle_cluster_sleeps(build):
    with Cluster(build, 3, TIMING) as cluster, contextlib.ExitStack() as stack:
        cluster.start()
        client = cluster.client()
        for number in range(200):
            check(client.set(f"k{number}", b"v" * 100).is_("OK"), "it has had work")
        cluster.agree()
        connections = [stack.enter_context(node.connect()) for node in cluster.nodes]
        eventually("what the work has left behind is done",
                   lambda: Silence(cluster, connections, 0.5).is_sleep())

        def measure():
            silence = Silence(cluster, connections, SECONDS)
            return silence if silence.is_undisturbed else None
        silence = eventually("nobody campaigns for a while", measure, 40)
        for node, count, most in silence.turns:
            print(f"  node {node.id}: {count} turns in {silence.heartbeats:.0f} heartbeats")
            check(count <= most, f"node {node.id} sleeps: {count} turns, not {most:.0f}")
            check(count > silence.heartbeats / 10, f"node {node.id} is there: {count} turns")
        share = silence.cpu / silence.seconds
        print(f"  {share * 100:.2f} % of a core, with three idle clients")
        check(share < patience(SHARE_MAX), f"turns are cheap: {share * 100:.2f} % of a core")


run(an_idle_cluster_sleeps, seconds=60)
