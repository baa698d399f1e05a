#!/usr/bin/env python3
"""What a command computes, stores and answers is bounded by the state in which it is carried out, whatever its keys held
when it arrived. No entry ends a node."""

import contextlib
import time

from cluster import CALM, CROWD, Cluster, Settings, check, cpu_seconds, eventually, patience, run
from long_work import watched
from membership import hand_over
from released import build_released
from resp import Resp, encode

MEMBERS, REPEATS = 70_000, 62_000  # together more than 2^32
UNION = ["SUNIONSTORE", "out", *["cur"] * REPEATS]
BLOCK = 64 << 10  # the last write that fits may take a new block of memory


def add_members(client, key, count):
    for first in range(0, count, 10_000):
        client.value("SADD", key, *range(first, min(first + 10_000, count)))


def store_bytes(node):
    return int(node.status(patience(10))["store_bytes"])


def no_command_gets_past_the_bounds_behind_another(build):
    with watched(build, limits={"ValueBytes": 1 << 20}) as site:
        site.cap_memory(600 << 20)
        client = site.client

        def refused(limit, *commands):
            began = time.monotonic()
            answer = client.ask_all(commands)[-1]
            check(limit in answer, f"{commands[-1][0]} is refused, by {limit}: {answer[:200]}")
            check(time.monotonic() - began < patience(1) * CROWD, "at once")
            client.ask("RENAME", "cur", "new")

        add_members(client, "new", MEMBERS)
        rename = ["RENAME", "new", "cur"]
        refused(b"StoreBytes", ["MULTI"], rename, UNION, ["EXEC"])
        refused(b"StoreBytes", rename, UNION)
        refused(b"StoreBytes", ["COPY", "new", "cur"], UNION)
        refused(b"too much work", ["MULTI"], rename, ["SINTERSTORE", *UNION[1:]], ["EXEC"])
        refused(b"too much work", rename, ["SINTERCARD", REPEATS, *UNION[2:]])
        refused(b"ClientMemoryBytes", rename, ["SUNION", *UNION[2:]])
        client.value("DEL", "new")
        client.value("SADD", "new", "m" * 100_000)
        many = ["SRANDMEMBER", "cur", -20_000]
        refused(b"ClientMemoryBytes", ["MULTI"], rename, many, ["EXEC"])
        refused(b"ClientMemoryBytes", rename, many)
        refused(b"ClientMemoryBytes", ["SADD", "cur", "m" * 100_000], many)


def a_union_behind_a_rename_keeps_store_bytes(build):
    limit = 16 << 20
    with Cluster(build, 1, limits={"StoreBytes": limit}) as cluster, \
            Resp(cluster.start().client_port, patience(20)) as client:
        client.value("SADD", "new", *(b"%100d" % i for i in range(10_000)))
        unions = [["SUNIONSTORE", f"out{i}", "cur"] for i in range(40)]
        replies = client.ask_all([["RENAME", "new", "cur"], *unions])
        check(replies[1:9] == [b":10000\r\n"] * 8 and b"StoreBytes" in replies[-1], f"some have room: {replies}")
        check(store_bytes(cluster.nodes[0]) <= limit, "StoreBytes holds")


def small_copies_fit_beside_a_large_one(build):
    with Cluster(build, 1, limits={"StoreBytes": 16 << 20}) as cluster, \
            Resp(cluster.start().client_port, patience(20)) as client:
        client.value("SADD", "large", *(b"%100d" % i for i in range(30_000)))
        client.value("SADD", "small", "a")
        for wrap in (lambda commands: commands), (lambda commands: [["MULTI"], *commands, ["EXEC"]]):
            copies = [["COPY", key, f"{key}{i}", "REPLACE"] for i, key in enumerate(["large", *["small"] * 50])]
            replies = b"".join(client.ask_all(wrap([*copies, ["SET", "k", "v"]])))
            check(replies.endswith(b":1\r\n" * 51 + b"+OK\r\n"), f"all have room: {replies[-300:]}")


def expiries_take_an_eighth_more_at_most(build):
    limit = 2 << 20
    with Cluster(build, 1, limits={"StoreBytes": limit}) as cluster, \
            Resp(cluster.start().client_port, patience(20)) as client:
        count = 0
        while client.ask("MSET", *(word for i in range(count, count + 500) for word in (i, ""))) == b"+OK\r\n":
            count += 500
        replies = [reply for first in range(0, count, 500)
                   for reply in client.ask_all([["EXPIRE", i, 1000] for i in range(first, first + 500)])]
        check(replies[:5000] == [b":1\r\n"] * 5000 and b"StoreBytes" in replies[-1], "a full store takes some")
        check(store_bytes(cluster.nodes[0]) <= limit * 9 // 8 + BLOCK, "but not beyond its reserve")
        check(client.value("EXPIRE", 0, 500) == 1 and client.value("EXPIRE", count - 1, 0) == 1, "what takes no memory goes on")


def what_an_entry_drops_does_not_pile_up(build):
    """Each of these would take more than 80 MiB, while the store never has a tenth of that."""
    with watched(build, {"StoreBytes": 32 << 20}, keeps_leader=False) as site:
        def within_memory(*commands):
            answer = site.client.ask_all(commands)[-1]
            site.settle()
            check(site.peak_bytes() < 56 << 20 or Settings.sanitized, f"{commands[-1][:2]}: {site.peak_bytes()} bytes")
            return answer

        site.client.value("SADD", "set", *(b"%1000d" % i for i in range(2000)))
        within_memory(["EVAL", "for i = 1, 30 do redis.call('SUNIONSTORE', 'out', 'set') end", 0])
        check(site.client.value("SCARD", "out") == 2000, "a script stores a union again and again")
        flushes = "for i = 1, 200 do redis.call('MSET', unpack(ARGV)) redis.call('FLUSHDB') end"
        check(b"StoreBytes" in within_memory(["EVAL", flushes, 0, *range(2200)]), "cleared databases count")


def with_release(scene):
    def run_scene(build):
        released = build_released()
        if released is None:
            print("  left out: the released commit is not in this copy of the repository")
        else:
            scene(build, released)

    run_scene.__name__ = scene.__name__
    return run_scene


@with_release
def a_log_that_aborts_the_release_opens(build, released):
    """All other entries have the effect that they had: a search that was too long, and a union that was slow."""
    with Cluster(build, 1, CALM) as cluster:
        node = cluster.nodes[0]
        node.build = released
        with Resp(cluster.start().client_port, patience(60) * CROWD) as client:
            eventually("lists can be stored", lambda: client.ask("RPUSH", "l", "x") == b":1\r\n")
            client.ask_all([["LPUSH", "l", "y" * 1_000_000]] * 51)
            check(b"too much work" in client.ask("LREM", "l", 1, "x"), "the release refuses a long search")
            add_members(client, "new", MEMBERS)
            slow = client.ask_all([["MULTI"], ["COPY", "new", "copy"], ["SUNIONSTORE", "slow", *["copy"] * 3], ["EXEC"]])
            check(slow[-1].endswith(b":%d\r\n" % MEMBERS), f"and takes a union: {slow}")
            with contextlib.suppress(OSError):
                client.send(b"".join(map(encode, [["MULTI"], ["RENAME", "new", "cur"], UNION, ["SET", "k", "v"], ["EXEC"]])))
            check(node.exit_code(60) == -6, "it aborts")
        node.log.unlink()
        node.build = None
        with Resp(cluster.start().client_port, patience(60) * CROWD) as client:
            sizes = [client.value("SCARD", key) for key in ("new", "cur", "slow", "out")]
            check(sizes == [0, MEMBERS, MEMBERS, 0] and client.value("GET", "k") == b"v", f"only the union has failed: {sizes}")
            check(client.value("LLEN", "l") == 52, "the search has failed again")
            eventually("but a new one does not", lambda: client.ask("LREM", "l", 1, "x") == b":1\r\n")


@with_release
def nodes_of_the_release_get_no_long_work(build, released):
    with Cluster(build, 3, CALM) as cluster:
        old, leader, _ = cluster.nodes
        old.build = released
        cluster.start()
        hand_over(cluster, leader)
        with Resp(leader.client_port, patience(20)) as client:
            add_members(client, "new", 10_000)
            union = ["SUNIONSTORE", "out", *["cur"] * 100]
            for commands in ([["MULTI"], ["RENAME", "new", "cur"], union, ["EXEC"]], [["RENAME", "new", "cur"], union]):
                check(b"upgrade" in client.ask_all(commands)[-1], "a long write is refused")
            check(client.value(*union[:4]) == 10_000, "a short one is not")
            check(len(client.value("SUNION", *union[2:])) == 10_000, "nor is a long read")
        cluster.agree()


def a_swap_costs_no_more_while_clients_wait(build):
    with Cluster(build, 1) as cluster, contextlib.ExitStack() as stack:
        node = cluster.start()
        client = stack.enter_context(Resp(node.client_port, patience(60)))

        def seconds_to_swap():
            before = cpu_seconds(node.pid)
            client.ask_all([["MULTI"], *[["SWAPDB", 0, 1]] * 20_001, ["EXEC"]])
            return cpu_seconds(node.pid) - before

        alone = seconds_to_swap()
        client.ask_all([["SELECT", 1], ["RPUSH", "0 0", "a"]])
        waiting = [stack.enter_context(Resp(node.client_port)) for _ in range(20)]
        for number, one in enumerate(waiting):
            one.send(encode(["BLPOP", *(f"{number} {i}" for i in range(1000)), 0]))
        eventually("they wait", lambda: client.ask("CLIENT", "LIST").count(b" flags=b ") == len(waiting))
        beside = seconds_to_swap()
        check(waiting[0].raw().endswith(b"\r\na\r\n"), "what the swaps bring is served")
        check(beside < 3 * alone + 0.2, f"their keys are looked at once, not after each swap: {beside} s, alone {alone} s")


run(no_command_gets_past_the_bounds_behind_another, a_union_behind_a_rename_keeps_store_bytes,
    small_copies_fit_beside_a_large_one, expiries_take_an_eighth_more_at_most, what_an_entry_drops_does_not_pile_up,
    a_swap_costs_no_more_while_clients_wait, a_log_that_aborts_the_release_opens,
    nodes_of_the_release_get_no_long_work, seconds=120)
