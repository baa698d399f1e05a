#!/usr/bin/env python3
"""What a command computes, stores and answers is bounded by the state in which it is carried out, whatever its keys held
when it arrived. No entry ends a node."""

import contextlib
import pathlib
import re
import shutil
import time

from cluster import CALM, CROWD, Cluster, Settings, check, cpu_seconds, eventually, patience, run, server_command
from long_work import IS_SHORT, watched
from membership import hand_over
from released import build_released
from resp import Resp, encode
from tool import call

MEMBERS, REPEATS = 70_000, 62_000  # together more than 2^32
UNION = ["SUNIONSTORE", "out", *["cur"] * REPEATS]
TOO_MANY = b"-ERR too many commands, keys or elements at once: the limit is fixed, at about 17 s of work: split it\r\n"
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


def too_many_commands_or_elements_are_refused_as_a_whole(build):
    """By their prices, before they enter the log. These LSETs would fail at once, so the test is quick."""
    lset, most = encode(["LSET", "l", 0, ""]), (1 << 34) // 24576
    with watched(build, keeps_leader=False) as site:
        reply = site.exchange(encode(["MULTI"]) + encode(["SET", "k", 1]) + lset * (most + 1) + encode(["EXEC"]))
        check(reply.endswith(b"+QUEUED\r\n" + TOO_MANY), f"a transaction: {reply[-200:]!r}")
        if not IS_SHORT:
            count = 3_100_000
            zadd = b"*%d\r\n$4\r\nZADD\r\n$1\r\nk\r\n" % (2 + 2 * count) + b"$1\r\n1\r\n" * 2 * count
            check(site.exchange(zadd) == TOO_MANY, "a command")
            reply = site.exchange(encode(["MULTI"]) + encode(["SET", "k", 1]) + zadd + encode(["EXEC"]))
            check(TOO_MANY + b"-EXECABORT" in reply, f"a transaction with that command: {reply!r}")
        script = "redis.call('SET', 'k', 1) for i = 1, ARGV[1] do redis.call('RPOPLPUSH', 'l', 'l') end"
        check(site.client.ask("EVAL", script, 0, (1 << 34) // 32768) == TOO_MANY, "a script")
        check(site.client.value("EXISTS", "k") == 0, "nothing has an effect")


def a_huge_transaction_is_not_left_half_done(build):
    """Its difference just stays within the bound on work, but the prices of its LMOVEs lower that."""
    difference = ["SDIFFSTORE", "out", *["s"] * 6500]
    with watched(build, keeps_leader=False) as site:
        add_members(site.client, "s", 10_000)
        check(site.client.ask(*difference) == b":0\r\n", "alone, the difference is allowed")
        moves = encode(["LMOVE", "l", "l", "LEFT", "LEFT"]) * 145_000
        reply = site.exchange(encode(["MULTI"]) + encode(["SET", "k", 1]) + moves + encode(difference) + encode(["EXEC"]))
        check(reply.endswith(b"+QUEUED\r\n" + TOO_MANY), f"it is refused as a whole: {reply[-200:]!r}")
        check(site.client.value("EXISTS", "k") == 0, "nothing has an effect")


def in_one_batch(node, *commands):
    """Each command comes from a client of its own, in this order and in one turn. Returns the last reply."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Resp(node.client_port, patience(20))) for _ in commands]
        for client in clients:
            client.ask("EXISTS", "k")
        node.pause()
        eventually("it has stopped", lambda: pathlib.Path(f"/proc/{node.pid}/stat").read_text().split()[2] == "T")
        for client, command in zip(clients, commands):
            client.send(encode(command))
        node.resume()
        return [client.raw() for client in clients][-1]


def at_a_new_leader(cluster, nodes, command):
    """Logs a RENAME behind more writes than one turn applies, and restarts `nodes` alone. Returns the replies to `command`,
    which waits at each of them when one becomes the leader."""
    with Resp(cluster.leader().client_port, patience(20)) as client:
        client.ask_all([*[["SET", "k", ""]] * 15_000, ["RENAME", "new", "cur"]])
    cluster.agree()
    cluster.kill()
    with contextlib.ExitStack() as stack:
        clients = []
        for node in nodes:
            node.start()
            eventually("it listens", node.status)
            clients.append(stack.enter_context(Resp(node.client_port, patience(20))))
            clients[-1].send(encode(command))
        return [client.raw() for client in clients]


def a_union_behind_the_rename_of_another_client_keeps_store_bytes(build):
    """The RENAME is in the same batch, or in a log that a new leader has not applied yet."""
    union = ["SUNIONSTORE", "out", *["cur"] * 100]
    with Cluster(build, 3, CALM, {"StoreBytes": 16 << 20}) as cluster:
        leader = cluster.start()
        eventually("the feature level is raised", lambda: leader.grep("feature level.* level=5 "))
        with Resp(leader.client_port, patience(20)) as client:
            add_members(client, "new", 10_000)
            check(b"StoreBytes" in in_one_batch(leader, ["RENAME", "new", "cur"], union), "in one batch")
            client.value("RENAME", "cur", "new")
        replies = at_a_new_leader(cluster, cluster.nodes[:2], union)
        check(all(b"StoreBytes" in reply for reply in replies), f"at a new leader: {replies}")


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
        recovered = cluster.write_config("recovered.json", cluster.settings_of(Path="recovered"))
        done = call(cluster, "--config", str(recovered), "recover", "--yes", str(node.data()))
        check(done.returncode == 0, f"raftkv recover gets past it: {done}")
        for config in recovered, cluster.config:
            with Resp(cluster.start(config=config).client_port, patience(60) * CROWD) as client:
                sizes = [client.value("SCARD", key) for key in ("new", "cur", "slow", "out")]
                check(sizes == [0, MEMBERS, MEMBERS, 0] and client.value("GET", "k") == b"v",
                      f"only the union has failed: {sizes}")
                check(client.value("LLEN", "l") == 52, "the search has failed again")
                eventually("but a new one does not", lambda: client.ask("LREM", "l", 1, "x") == b":1\r\n")
            node.kill()


@with_release
def an_old_entry_that_needs_too_much_memory_is_named(build, released):
    """The release copies the sources of a union all at once, and lets results pass StoreBytes."""
    if IS_SHORT or Settings.sanitized:
        print("  left out: it takes long, and a sanitizer reserves terabytes")
        return
    cap, members = 200 << 20, [b"%1000000d" % i for i in range(10)]
    with Cluster(build, 1, CALM, {"StoreBytes": 64 << 20}) as cluster:
        node = cluster.nodes[0]

        def start(version, capped):
            node.build = version
            command = server_command(version, cluster.config, node.id)
            node.command = lambda _config: ["prlimit", f"--as={cap}", *command] if capped else command
            node.start()

        def abort_release(*commands):
            start(released, capped=True)
            with Resp(cluster.leader().client_port, patience(60) * CROWD) as client, contextlib.suppress(OSError):
                eventually("sets can be stored", lambda: client.ask("SADD", "new", *members) == b":10\r\n")
                reply = client.ask_all([["MULTI"], ["RENAME", "new", "cur"], *commands, ["EXEC"]])[-1]
                check(False, f"the release does not survive it: {reply!r}")
            check(node.exit_code(60) == -6, "the release aborts")

        def score(key):
            with Resp(cluster.leader(60).client_port, patience(60) * CROWD) as client:
                return client.value("ZSCORE", key, members[0])

        abort_release(["ZUNIONSTORE", "out", 20, *["cur"] * 20])
        start(build, capped=True)
        check(score("out") == b"20", "a union needs memory for its result, not for all its sources")
        node.kill()

        shutil.rmtree(node.data())
        abort_release(*(["ZUNIONSTORE", f"out{i}", 1, "cur"] for i in range(11)))
        start(build, capped=True)
        check(node.exit_code(60) == -6, "results that do not fit end this version too")
        lines = node.grep("an entry needs more memory than StoreBytes|out of memory while applying an entry")
        check(len(lines) == 2 and len({re.search(r" index=\d+", line).group() for line in lines}) == 1,
              f"it names the entry, before and when memory runs out: {lines}")
        start(build, capped=False)
        check(score("out10") == b"1", "with more memory the entry has its effect")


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
            client.value("RENAME", "cur", "new")
            check(b"upgrade" in in_one_batch(leader, ["RENAME", "new", "cur"], union), "nor does another client's RENAME hide one")
            client.value("RENAME", "cur", "new")
        replies = at_a_new_leader(cluster, cluster.nodes[1:], union)
        check(all(b"upgrade" in reply for reply in replies), f"nor a log that the leader has not applied: {replies}")


@with_release
def a_stalled_leader_takes_no_copy_of_unknown_cost(build, released):
    """The union cannot wait until the RENAME before it is applied, and older nodes would do all of its work."""
    if Settings.sanitized:
        print("  left out: a sanitizer wants to be the first library of a process")
        return
    with Cluster(build, 3, {"ElectionMinMs": round(patience(300)), "ElectionMaxMs": round(patience(400))}) as cluster:
        old, leader, other = cluster.nodes
        old.build, stall = released, cluster.directory / "stall"
        stalling = ["env", f"LD_PRELOAD={cluster.build / 'tests/system/libslow_flushes.so'}", "SLOW_FLUSHES_MS=0",
                    f"SLOW_FLUSHES_WHILE={stall}"]
        for node in old, other:
            node.command = lambda config, plain=node.command: [*stalling, *plain(config)]
        cluster.start()
        hand_over(cluster, leader)
        with Resp(leader.client_port, patience(30)) as renamer, Resp(leader.client_port, patience(30)) as client:
            add_members(client, "new", 10_000)
            cluster.agree()
            stall.touch()
            check(b"nothing commits" in renamer.ask("RENAME", "new", "cur"), "the RENAME is in the log, and in doubt")
            check(client.ask("SUNIONSTORE", "out", *["cur"] * 100).startswith(b"-TRYAGAIN nothing commits"), "the union is refused")
            stall.unlink()
            eventually("the RENAME commits", lambda: client.ask("SCARD", "cur") == b":10000\r\n")
            check(client.value("EXISTS", "out") == 0, "the union has no effect")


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


run(no_command_gets_past_the_bounds_behind_another, too_many_commands_or_elements_are_refused_as_a_whole,
    a_huge_transaction_is_not_left_half_done, a_union_behind_a_rename_keeps_store_bytes,
    small_copies_fit_beside_a_large_one, expiries_take_an_eighth_more_at_most, what_an_entry_drops_does_not_pile_up,
    a_swap_costs_no_more_while_clients_wait, a_log_that_aborts_the_release_opens,
    an_old_entry_that_needs_too_much_memory_is_named, nodes_of_the_release_get_no_long_work,
    a_union_behind_the_rename_of_another_client_keeps_store_bytes, a_stalled_leader_takes_no_copy_of_unknown_cost,
    seconds=120)
