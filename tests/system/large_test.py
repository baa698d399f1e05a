#!/usr/bin/env python3
"""Values that are larger than a node's own limits allow, and as large as any may be."""

import time

from cluster import (CALM, Cluster, check, default_timing, eventually, rss_bytes, run,
                     set_request)
from resp import Resp, encode

MEGABYTE = 1_000_000

ANY_VALUE = {"ValueBytes": 64 << 20}
# As low as they go.
LOWEST = {"ValueBytes": 1, "OutputBytes": 1 << 20, "UncommittedBytes": 1 << 20,
          "BatchBytes": 64 << 10, "SegmentBytes": 1088 << 10, "LogCacheBytes": 64 << 10,
          "PeerWindowBytes": 64 << 10}


def value_of(size):
    return b"%09d\r\n" % size * (size // 11 + 1)


def limits_are_each_nodes_own(build):
    """A node takes from others whatever a log may hold, leads with it, and starts with it."""
    values = {f"k{size}": value_of(size)[:size] for size in (3 * MEGABYTE, 20 * MEGABYTE)}
    with Cluster(build, 1, CALM, ANY_VALUE) as cluster:
        first = cluster.start()
        with first.connect(20) as connection:
            for key, value in values.items():
                check(connection.ask(set_request(key, value)).code == "OK", f"{key} is taken")
        low = cluster.newcomer(first)
        low.config = cluster.write_config("low.json", cluster.settings_of([low], Limits=LOWEST))
        low.start()
        with first.connect(20) as connection:
            check(connection.ask(b"member add %s\r\n" % low.words().encode()).code == "OK",
                  "a node with lower limits is added")
            eventually("it catches up",
                       lambda: any(line.startswith(f"MEMBER {low.id} ") and "behind=0" in line
                                   for line in connection.lines(b"members\r\n")))
            check(connection.ask(b"member promote %d\r\n" % low.id).code == "OK", "it votes")
        cluster.agree()

        low.stop()
        low.start()
        cluster.agree()
        with first.connect(20) as connection:
            eventually("it leads", lambda: connection.ask(b"transfer %d\r\n" % low.id).code == "OK")
        check(cluster.leader() is low, "the node with the lower limits leads")
        with low.connect(20) as connection:
            for key, value in values.items():
                check(connection.ask(b"get %s\r\n" % key.encode()).value == value,
                      f"{key} is answered, though it is larger than OutputBytes")
            check(connection.ask(set_request("k", b"22")).code == "ERR_TOO_LARGE",
                  "what clients may store is by its own limits")


def leader_stays(build, timing, sizes):
    """Write values of these sizes, one after the other, while another client is served."""
    with Cluster(build, 3, timing, ANY_VALUE) as cluster:
        leader = cluster.start()
        cluster.agree()
        term = leader.status()["term"]
        with leader.connect(30) as connection, leader.connect(30) as other:
            for size in sizes:
                value = value_of(size)[:size]
                connection.send(set_request("video", value))
                for _ in range(20):
                    reply = other.ask(set_request("small", b"1"))
                    check(reply.code == "OK", f"others are served: {reply}")
                reply = connection.reply()
                check(reply.code == "OK", f"{size} bytes are taken: {reply}")
                check(connection.ask(b"get video\r\n").value == value, "and come back")
        cluster.agree()
        for node in cluster.nodes:
            status = node.status()
            check(status["term"] == term, f"the leader stays: term {status['term']}, was {term}")
            check(rss_bytes(node.pid) < 4 * max(sizes), "the value is not kept in many copies")


def a_large_value_does_not_end_its_leader(build):
    leader_stays(build, default_timing(), [20 * MEGABYTE, 20 * MEGABYTE])


def nor_does_the_largest(build):
    """Its parts are worked on for tens of milliseconds, which a busy machine makes many more."""
    leader_stays(build, CALM, [64 << 20, 64 << 20])


def small_commands_on_a_large_value_leave_others_their_share(build):
    """Each goes through the whole value, and all of them take a second. Others are answered between them."""
    with Cluster(build, 1, CALM) as cluster:
        leader = cluster.start()
        with Resp(leader.client_port, 60) as writer, Resp(leader.client_port, 60) as other:
            writer.ask("SETBIT", "today", 8 * MEGABYTE - 1, 1)
            began = time.monotonic()
            writer.send(encode(("BITOP", "NOT", "others", "today")) * 200 + encode(("SET", "done", "yes")))
            waits, is_done = [], False
            while not is_done:
                asked = time.monotonic()
                is_done = other.ask("EXISTS", "done") == b":1\r\n"
                waits.append(time.monotonic() - asked)
            took = time.monotonic() - began
            check([writer.raw() for _ in range(200)] == [b":%d\r\n" % MEGABYTE] * 200, "all bits are turned")
            check(max(waits) < took / 4, f"no read waits for all commands: {max(waits):.3f} s of {took:.3f} s")


def long_searches_take_a_turn_each(build):
    with Cluster(build, 1, CALM) as cluster, Resp(cluster.start().client_port, 60) as client:
        eventually("lists can be stored", lambda: client.ask("RPUSH", "l", "x") == b":1\r\n")
        client.ask_all([["RPUSH", "l", *["x" * 1000] * 1000]] * 9)
        before = int(cluster.nodes[0].status()["turns"])
        check(client.ask_all([["LPOS", "l", "none"]] * 50) == [b"$-1\r\n"] * 50, "none finds anything")
        check(int(cluster.nodes[0].status()["turns"]) - before >= 50, "others are heard between them")


run(long_searches_take_a_turn_each, limits_are_each_nodes_own, a_large_value_does_not_end_its_leader,
    nor_does_the_largest, small_commands_on_a_large_value_leave_others_their_share, seconds=120)
