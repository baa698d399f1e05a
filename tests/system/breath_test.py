#!/usr/bin/env python3
"""A node in a long command keeps its place, and tools wait for it. (The simulator has the rules, and all patiences.)"""

import json
import os
import socket
import threading
import time

from cluster import CALM, Cluster, check, eventually, make_whole, patience, run
from membership import hand_over
from released import build_released
from resp import Resp, encode
from tool import call

BUSY_SECONDS = 2 * CALM["ElectionMaxMs"] / 1000
SILENT_SECONDS = 2.5  # longer than raftkv waits for one node of several


def start_as_service(node, manager):
    name = f"raftkv-test-breath-{os.getpid()}"
    manager.bind("\0" + name)
    os.environ.update(NOTIFY_SOCKET="@" + name, WATCHDOG_USEC="400000")
    try:
        node.start()
    finally:
        del os.environ["NOTIFY_SOCKET"], os.environ["WATCHDOG_USEC"]


def is_called_busy(node, by):
    with by.connect() as connection:
        return any(line.split()[1] == str(node.id) and "busy" in line.split()
                   for line in connection.lines(b"members\r\n"))


def a_busy_leader_leads_until_it_dies(build):
    """Links are encrypted, and one follower is of the last release."""
    with Cluster(build, 3, {**CALM, "ClusterKeyFile": "cluster.key"}) as cluster, \
            socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        leader, follower, old = cluster.nodes
        (cluster.directory / "cluster.key").touch(mode=0o600)
        (cluster.directory / "cluster.key").write_text("0123456789abcdef" * 4 + "\n")
        old.build = build_released()
        start_as_service(leader, manager)
        make_whole(cluster)
        hand_over(cluster, leader)
        make_whole(cluster)
        before = {node: node.status(patience(10)) for node in (follower, old)}

        with Resp(leader.client_port, patience(30)) as client:
            for first in range(0, 50_000, 5000):
                client.ask("SADD", "set", *range(first, first + 5000))
            client.send(encode(["SINTERCARD", 1000, *["set"] * 1000]) * 2)

            # The follower may still call it busy for a SADD, while the reads wait for their round.
            eventually("the leader is in the command", lambda: leader.status(0.2) is None)
            eventually("the follower knows that it is busy", lambda: is_called_busy(leader, follower))
            until = time.monotonic() + BUSY_SECONDS
            done = call(cluster, "status", "-o", "json")
            warnings = [(each["problem"], each["node"]) for each in json.loads(done.stdout)["warnings"]]
            check(("busy", leader.id) in warnings and b"frozen" not in done.stdout, f"status says so: {done}")

            manager.settimeout(patience(10))
            feeds = 0
            while time.monotonic() < until or feeds < 20:  # more than the socket has queued
                feeds += b"WATCHDOG=1" in manager.recv(4096)
            check(leader.status(0.1) is None, "all that came from the middle of the command")

            for node, status in before.items():
                now = node.status(patience(10))
                for name in "term", "leader_changes", "peers_connects", "peers_bad_frames":
                    check(now[name] == status[name], f"{name} of node {node.id} stays: {now[name]}")
            leader.kill()
        cluster.leader()


def raftkv_waits_while_all_nodes_are_silent(build):
    """As they are while they apply one long entry."""
    with Cluster(build, 1) as cluster:
        node = cluster.start()
        answers = {}

        def ask(*words):
            answers[words] = call(cluster, "--timeout", "30", *words)

        callers = [threading.Thread(target=ask, args=words) for words in (["status"], ["set", "k", "v"])]
        node.pause()
        for caller in callers:
            caller.start()
        advice = call(cluster, "--timeout", str(SILENT_SECONDS), "status").stdout
        node.resume()
        for caller in callers:
            caller.join()
        check(b"long command" in advice, f"who does not wait is told to: {advice!r}")
        check(all(b"frozen" not in done.stdout and not done.stderr for done in answers.values()), f"{answers}")


run(a_busy_leader_leads_until_it_dies, raftkv_waits_while_all_nodes_are_silent)
