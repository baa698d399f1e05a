#!/usr/bin/env python3
"""Scripts from all nodes at once, while the leader changes: nothing comes between what one reads and what it writes."""

import contextlib
import hashlib
import itertools
import pathlib
import random
import re
import select
import shlex
import threading
import time

from cluster import CALM, Cluster, Node, Settings, Workers, check, cpu_seconds, eventually, make_whole, patience, rss_bytes, run
from long_work import Site
from membership import hand_over
from released import build_released
from resp import Refused, Resp, ask_anew, encode

ADD = "local n = redis.call('GET', KEYS[1]) redis.call('SET', KEYS[1], (n or 0) + ARGV[1]) return redis.call('GET', KEYS[1])"
RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"


class Counter:
    """Adds to one key, by scripts and plainly, at one node."""

    def __init__(self, port, key):
        self.port, self.key = port, key
        self.added = 0

    def add(self, client, way):
        if way == "script":
            client.value("EVAL", ADD, 1, self.key, 1)
        elif way == "exec":
            client.value("MULTI")
            client.value("INCR", self.key)
            client.value("EVAL", ADD, 1, self.key, -1)
            client.value("EVAL", ADD, 1, self.key, 1)
            check(client.value("EXEC") is not None, "nothing was watched")
        else:
            client.value("INCR", self.key)

    def __call__(self, stop):
        client = Resp(self.port, timeout=patience(10))
        for way in itertools.cycle(["script", "plain", "exec"]):
            if stop.is_set():
                client.close()
                return
            self.add(client, way)
            self.added += 1


def no_update_is_lost(build):
    with Cluster(build, 3) as cluster:
        cluster.start()
        counters = [Counter(node.client_port, "n") for node in cluster.nodes for _ in range(4)]
        workers = Workers(*counters)
        for _ in range(4):
            before = sum(counter.added for counter in counters)
            eventually("all go on", lambda now=before: sum(counter.added for counter in counters) > now + 100, 30)
            workers.check()
            with cluster.leader().connect() as operator:
                operator.ask(b"transfer %d\r\n" % random.choice(cluster.followers()).id)
        workers.finish()
        with Resp(cluster.nodes[0].client_port) as client:
            found = int(client.value("GET", "n"))
        added = sum(counter.added for counter in counters)
        print(f"  {added} additions")
        check(found == added, f"all of them have counted once: {found} of {added}")


class Locker:
    """Takes a lock, is alone for a moment, and gives it back, as Redis's clients do."""

    owners = []
    guard = threading.Lock()

    def __init__(self, port, name):
        self.port, self.name = port, name
        self.times = 0

    def hold(self):
        with self.guard:
            self.owners.append(self.name)
            alone = len(self.owners) == 1
        time.sleep(0.001)  # what the lock is for
        with self.guard:
            self.owners.remove(self.name)
        check(alone, f"one at a time has the lock: {self.owners} and {self.name}")
        self.times += 1

    def __call__(self, stop):
        client = Resp(self.port, timeout=patience(10))
        while not stop.is_set():
            token = f"{self.name} {self.times}"
            if client.value("SET", "lock", token, "NX", "PX", 60000) is None:
                continue
            self.hold()
            check(client.value("EVAL", RELEASE, 1, "lock", token) == 1, "the lock is still its own")
        client.close()


def a_lock_outlives_its_leader(build):
    with Cluster(build, 3) as cluster:
        leader = cluster.start()
        lockers = [Locker(node.client_port, f"{node.id}.{i}") for node in cluster.followers() for i in range(3)]
        workers = Workers(*lockers)
        for round_ in range(3):
            before = sum(locker.times for locker in lockers)
            eventually("the lock goes round", lambda now=before: sum(locker.times for locker in lockers) > now + 30, 30)
            workers.check()
            if round_ == 1:
                leader.kill()
        workers.finish()
        print(f"  {sum(locker.times for locker in lockers)} times")


class StallingNode(Node):
    """Its disk takes nothing while there is a certain file."""

    @property
    def stall(self):
        return self.cluster.directory / "stall"

    def command(self, config):
        library = self.cluster.build / "tests" / "system" / "libslow_flushes.so"
        return ["env", f"LD_PRELOAD={library}", "SLOW_FLUSHES_MS=0", f"SLOW_FLUSHES_WHILE={self.stall}",
                *super().command(config)]


class StallingCluster(Cluster):
    node_type = StallingNode


def a_script_is_refused_while_nothing_commits(build):
    if Settings.sanitized:
        print("  left out: a sanitizer wants to be the first library of a process")
        return
    with StallingCluster(build, 1, {"HeartbeatMs": 20, "ElectionMinMs": 40, "ElectionMaxMs": 60}) as cluster:
        cluster.start()
        node = cluster.nodes[0]
        with Resp(node.client_port, timeout=patience(10)) as writer, Resp(node.client_port, patience(10)) as client:
            writer.value("INCR", "n")
            node.stall.touch()
            with contextlib.suppress(Refused):
                writer.value("INCR", "n")
            check(client.ask("EVAL", "return 1", 0).startswith(b"-TRYAGAIN nothing commits"),
                  "it does not wait for a disk that may never come back")
            node.stall.unlink()
        eventually("scripts run again", lambda: ask_anew(node.client_port, "EVAL", "return 1", 0) == b":1\r\n")


def scripts_take_turns_at_uncommitted_bytes(build):
    """That limit passes by itself, so it is no reason for OOM."""
    source = "local v = string.rep('x', 1000):rep(500) for _, k in ipairs(KEYS) do redis.call('SET', k, v) end return 1"
    with Cluster(build, 1, limits={"UncommittedBytes": 1 << 20, "ValueBytes": 1 << 19}) as cluster:
        cluster.start()
        with Resp(cluster.nodes[0].client_port, timeout=patience(20)) as client:
            answers = set(client.ask_all([("EVAL", source, 1, "a"), ("EVAL", source, 2, "a", "b")] * 10))
            check(answers == {b":1\r\n"}, f"all are carried out: {answers}")
            check(client.ask("EVAL", source, 3, "c", "d", "e") == b":1\r\n", "also one that alone writes more")


def requests_can_be_told_apart(build):
    """Rate limiters name each request by the time or by chance, and count the names."""
    with Cluster(build, 1) as cluster:
        node = cluster.start()
        with Resp(node.client_port) as client:
            for command in ("TIME",), ("EVAL", "return redis.call('TIME')", 0):
                microseconds = [int(client.value(*command)[1]) for _ in range(20)]
                check(any(one % 1000 for one in microseconds), f"{command} has microseconds: {microseconds}")
        drawn = []
        for _ in range(2):
            with Resp(cluster.start().client_port) as client:
                drawn += [client.value("EVAL", "return math.random() .. math.random()", 0) for _ in range(3)]
            node.stop()
        check(len(set(drawn)) == len(drawn), f"each script draws other numbers, also after a restart: {drawn}")


def what_a_script_may_not_call_is_logged(build):
    """By the leader, which runs it; what else is refused, by the node that is asked."""
    with Cluster(build, 3, config=CALM) as cluster:
        leader = cluster.start()
        follower = cluster.followers()[0]
        with Resp(follower.client_port) as client:
            client.ask("CLIENT", "SETNAME", "shop")
            client.ask("EVAL", "return redis.pcall('geoadd', KEYS[1], 1)", 1, "k")
            client.ask('x" level=error\nmsg="all is lost')
        refused = 'level=warn .* msg="command refused" why="'
        check(leader.grep(f'{refused}a client of node {follower.id}: geoadd: unknown command"$'), "the leader names it")
        sent = re.escape(r'x\" level=error\nmsg=\"all is lost')
        check(follower.grep(f'{refused}127.0.0.1:[0-9]+ .shop.: {sent}: unknown command"$'),
              "what clients send stays text")


def what_reaches_a_limit_is_logged(build):
    """By the node that finds it, and also if the command was refused for a mistake before."""
    limits = {"ScriptMs": 100, "ValueBytes": 65536, "OutputBytes": 1 << 20, "ClientMemoryBytes": 8 << 20,
              "StoreBytes": 16 << 20}
    with Cluster(build, 3, config=CALM, limits=limits) as cluster:
        leader = cluster.start()
        follower = cluster.followers()[0]
        value, own, forwarded = "x" * 65536, "127.0.0.1:[0-9]+", f"a client of node {follower.id}"
        with Resp(follower.client_port) as client, Resp(leader.client_port) as direct:
            client.ask("EVAL", "while true do end", 0)
            direct.ask("SETEX", "k")
            client.ask("SET", "k", value)
            client.ask("APPEND", "k", "x")
            client.ask("MGET", *["k"] * 80)
            while client.ask("RPUSH", "l", *[value] * 32)[:1] == b":" or client.ask("RPUSH", "l", value)[:1] == b":":
                pass
            direct.ask("SETEX", "more", 9, value)
            client.ask("EVAL", "redis.pcall('hset', 'h', 'f', ARGV[1])", 0, value)
            client.send(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$65537\r\n")
            check(b"ERR a value has at most 65536 bytes here (ValueBytes)" in client.raw(), "the limit is named")
        for node, why in ((leader, f"{forwarded}: eval: the script has taken"), (follower, f"{own}: a command on strings: .*ValueBytes"),
                          (follower, f"{own}: a command on much data: .*ClientMemoryBytes"), (leader, f"{forwarded}: [lr]push: .*StoreBytes"),
                          (leader, f"{own}: setex: .*StoreBytes"), (leader, f"{forwarded}: hset: OOM"),
                          (follower, f"{own}: set: .*ValueBytes")):
            eventually(f"'{why}' is logged once", lambda: len(node.grep(f'msg="command refused" why="{why}')) == 1)


def who_waits_for_a_script_does_not_spin(build):
    if Settings.sanitized:
        print("  left out: a sanitizer wants to be the first library of a process")
        return
    with StallingCluster(build, 1, limits={"ValueBytes": 8 << 20, "SegmentBytes": 12 << 20}) as cluster:
        cluster.start()
        node = cluster.nodes[0]
        clients = [Resp(node.client_port, patience(20)) for _ in range(4)]
        clients[0].value("INCR", "n")
        node.stall.touch()
        for client, command in zip(clients, [["INCR", "n"], ["EVAL", "return 1", 0], ["INCR", "n"],
                                             ["SET", "large", b"x" * 3_000_000]]):
            client.send(encode(command))
            time.sleep(0.1)  # one after the other
        before = cpu_seconds(node.pid)
        time.sleep(0.5)
        took = cpu_seconds(node.pid) - before
        node.stall.unlink()
        check([client.raw() for client in clients] == [b":2\r\n", b":1\r\n", b":3\r\n", b"+OK\r\n"], "all are answered")
        check(took < 0.1, f"nothing is done meanwhile: {took:.2f} s of the processor")


def no_script_knows_of_a_death_before_the_log_does(build):
    """It runs in the turn in which the key is due, and the disk takes no entry that says so."""
    if Settings.sanitized:
        print("  left out: a sanitizer wants to be the first library of a process")
        return
    with StallingCluster(build, 1) as cluster:
        cluster.start()
        node = cluster.nodes[0]
        with Resp(node.client_port, patience(10)) as client, Resp(node.client_port, patience(10)) as reader:
            reader.value("EVAL", "return 1", 0)
            client.value("SET", "k", "v", "PX", 300)
            node.pause()
            node.stall.touch()
            client.send(encode(["EVAL", "return redis.call('GET', KEYS[1])", 1, "k"]))
            time.sleep(0.4)  # the key is due
            node.resume()
            reader.send(encode(["GET", "k"]))
            answered = select.select([client.socket, reader.socket], [], [], 0.2)[0]
            check(not answered, "neither hears of the key: it is not alive, and the log has no word of its death")
            node.stall.unlink()
            check([each.raw() for each in (client, reader)] == [b"$-1\r\n"] * 2, "the key is dead for both")


def those_that_run_together_share_their_limits(build):
    with Cluster(build, 1, limits={"OutputBytes": 4 << 20, "ClientMemoryBytes": 64 << 20}) as cluster:
        cluster.start()
        with Resp(cluster.nodes[0].client_port, timeout=patience(20)) as client:
            source = "redis.call('SET', KEYS[1], 'x') return redis.call('INCR', KEYS[1])"
            digest = client.value("SCRIPT", "LOAD", source)
            check(client.ask("EVALSHA", digest, 1, "k") == client.ask("EVAL", source, 1, "k"),
                  "an error names the same script, however it was sent")

            values = [b"x" * 1_000_000] * 20
            client.value("EVAL", "return 1", 0, *values)
            before = rss_bytes(cluster.nodes[0].pid)
            client.value("EVALSHA", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db", 0, *values)
            grown = rss_bytes(cluster.nodes[0].pid) - before
            check(grown < 10_000_000, f"memory for a long request is given back: {grown} bytes are left")

            client.value("SET", "large", b"x" * 1_000_000)
            client.value("MULTI")
            client.value("EVAL", "return redis.call('INCR', 'n')", 0)
            for _ in range(40):
                client.value("GET", "large")
            check(b"ClientMemoryBytes" in client.ask("EXEC"), "what is too long together is refused")
            check(client.value("GET", "n") is None, "and has done nothing")


LONG_CALLS = """
local values = redis.call('MGET', unpack(KEYS))
return {#values, values[1500], values[1501], values[1502], redis.call('EXISTS', unpack(KEYS)),
        redis.call('DEL', unpack(KEYS)), redis.call('DEL', unpack(KEYS))}"""
DELETE = """
local cursor, count = '0', 0
repeat
  local page = redis.call('SCAN', cursor, 'MATCH', ARGV[1])
  cursor = page[1]
  for _, key in ipairs(page[2]) do redis.call('DEL', key); count = count + 1 end
until cursor == '0'
return count"""


def a_transaction_has_the_time_of_one_script(build):
    with Cluster(build, 1, limits={"ScriptMs": 200}) as cluster, Resp(cluster.start().client_port, patience(20)) as client:
        work = "local start = os.clock() while os.clock() < start + 0.1 do end"
        answers = client.ask_all([["MULTI"], ["SET", "k", "x"], *[["EVAL", work, 0]] * 3, ["EXEC"]])
        check(b"ScriptMs" in answers[-1], f"its scripts reach the limit together: {answers[-1]}")
        check(client.value("GET", "k") is None, "and it has done nothing")


def scripts_do_much_with_one_call(build):
    with Cluster(build, 1) as cluster:
        cluster.start()
        with Resp(cluster.nodes[0].client_port, timeout=patience(20)) as client:
            client.value("SETBIT", "page", 7_999_999, 1)
            fields = "for i = 1, 100 do redis.call('BITFIELD', KEYS[1], 'INCRBY', 'u8', 80 * i, 1) end return 1"
            check(client.ask("EVAL", fields, 1, "page") == b":1\r\n", "a long value is copied once for all fields")

            for prefix, count in ("shop", 20_000), ("blog", 100):
                client.value("MSET", *(word for i in range(count) for word in (f"{prefix}:{i}", "x")))
            check(client.value("EVAL", DELETE, 0, "blog:*") == 100, "some keys among many are found and deleted")
            check(client.value("EVAL", "return #redis.call('KEYS', 'shop:*')", 0) == 20_000, "and the others are there")
            keys = [f"shop:{i}" for i in range(1500)] + ["none", "shop:0"]
            check(client.value("EVAL", LONG_CALLS, len(keys), *keys) == [1502, b"x", None, b"x", 1501, 1500, 0],
                  "calls of many keys have one answer")
            answers = client.ask_all([["MULTI"], *[["SCAN", 0, "COUNT", 1000, "MATCH", "none"]] * 300, ["EXEC"]])
            check(answers[-1].startswith(b"*300\r\n*2\r\n"), f"a transaction searches a lot: {answers[-1][:90]}")


def exists(node, *digests):
    with Resp(node.client_port, patience(10)) as client:
        return client.value("SCRIPT", "EXISTS", *digests)


def sent_bytes(node):
    return int(node.status(patience(10))["peers_sent_bytes"])


def a_script_is_known_at_every_node(build):
    source = "return redis.call('INCR', KEYS[1]) --" + "x" * 40_000
    with Cluster(build, 3, CALM) as cluster:
        site = Site(cluster)
        leader, one, other = site.leader, site.follower, site.other
        with site.client as client:
            client.value("EVAL", source, 1, "n")
            seen = hashlib.sha1(source.encode()).hexdigest()
            before = sent_bytes(one)
            check([client.value("EVALSHA", seen, 1, "n") for _ in range(20)][-1] == 21, "the leader finds the source")
            check(sent_bytes(one) - before < 2 * len(source), "which crosses the network once")
            check(exists(other, "0" * 40, seen.upper(), "short") == [0, 1, 0], "any node finds it")
            check(client.value("SCRIPT", "FLUSH") == "OK", "a flush")
            check([exists(node, seen) for node in cluster.nodes] == [[0]] * 3, "holds for all nodes")
            answers = client.ask_all([["MULTI"], ["EVALSHA", seen, 1, "n"], ["EXEC"], ["EVALSHA", seen, 1, "n"]])
            check(all(b"-NOSCRIPT" in answer for answer in answers[2:]), f"and nothing runs: {answers}")
            slow = "local t = os.clock() while os.clock() < t + 0.03 do end return 1"
            loaded = [client.value("SCRIPT", "LOAD", each) for each in (source, "", slow)]
            check(client.value("EVALSHA", loaded[2], 0) == 1, "a long script runs by its hash")
        one.kill()
        check(exists(other, *loaded) == [1, 1, 1], "loaded scripts outlive the node that has loaded them")
        leader.kill()
        one.start()
        cluster.leader()
        with Resp(one.client_port, patience(10)) as client:
            answers = client.ask_all([["MULTI"], ["EVALSHA", loaded[1], 0], ["EVALSHA", loaded[0], 1, "n"], ["EXEC"]])
            check(answers[-1] == b"*2\r\n$-1\r\n:22\r\n", f"and the leader; a restarted node gets them back: {answers[-1]}")


def a_node_that_hangs_delays_one_search_for_a_script(build):
    with Cluster(build, 3, {**CALM, "HeartbeatMs": 200}) as cluster, Resp(cluster.start().client_port, patience(10)) as client:
        make_whole(cluster)
        hung = cluster.followers()[0]
        digest = client.value("SCRIPT", "LOAD", "return 1")
        hung.pause()
        began = time.monotonic()
        answers = client.ask_all([["EVALSHA", f"{i:040}", 0] for i in range(40)] + [["SCRIPT", "FLUSH"]])
        check(all(answer.startswith(b"-NOSCRIPT") for answer in answers[:-1]), "unknown scripts are refused")
        check(time.monotonic() - began < 5, "without waiting for each")
        hung.resume()
        eventually("the late node flushes too", lambda: exists(hung, digest) == [0])


def a_released_node_gets_sources(build):
    released = build_released()
    if released is None:
        return
    with Cluster(build, 3, CALM) as cluster:
        old, new, other = cluster.nodes
        old.build = released
        cluster.start()
        for leader, loader, asked in (old, new, other), (new, other, other), (new, old, old):
            hand_over(cluster, leader)
            with Resp(loader.client_port, patience(10)) as first, Resp(asked.client_port, patience(10)) as second:
                digest = first.value("SCRIPT", "LOAD", f"return {leader.id}{loader.id}")
                check(second.value("EVALSHA", digest, 0) == 10 * leader.id + loader.id, f"node {leader.id} runs it")
                check(first.value("SCRIPT", "FLUSH") == "OK" and exists(asked, digest) == [0], "it is flushed")
        check(all(node.status()["peers_bad_frames"] == "0" for node in cluster.nodes), "no node gets a frame that it does not know")


def a_new_leader_serves_what_it_had_forwarded(build):
    """The requests of its own clients have reserved all memory for replies, and come to it a second time. Whichever
    follower wins has them."""
    scripts = [["EVAL", "return 1", 0]] * 20
    long_read = [["SET", "k", 1], ["SINTERCARD", 100, *["set"] * 100]]
    with Cluster(build, 3, CALM) as cluster:
        for connections, commands in (40, scripts), (1, long_read):
            make_whole(cluster)
            ask_anew(cluster.leader().client_port, "SADD", "set", *range(300))
            cluster.agree()
            leader, followers = cluster.leader(), cluster.followers()
            with contextlib.ExitStack() as stack:
                clients = [stack.enter_context(Resp(node.client_port, patience(10)))
                           for node in followers for _ in range(connections)]
                leader.kill()
                for client in clients:
                    client.send(b"".join(map(encode, commands)))
                answers = {client.raw() for client in clients for _ in commands}
                check(answers <= {b":1\r\n", b"+OK\r\n", b":300\r\n"}, f"all are served: {answers}")


def a_script_is_killed_however_many_wait(build):
    with Cluster(build, 3, CALM) as cluster, contextlib.ExitStack() as stack:
        make_whole(cluster)
        follower = cluster.followers()[0]
        endless, killer, *others = [stack.enter_context(Resp(follower.client_port, patience(10))) for _ in range(42)]
        endless.send(encode(["EVAL", "while true do end", 0]))
        for client in others:
            client.send(encode(["EVAL", "return 1", 0]) * 20)
        check(killer.value("GET", "k") is None, "reads go on")
        eventually("the script is killed", lambda: killer.ask("SCRIPT", "KILL") == b"+OK\r\n")
        answers = {client.raw() for client in others for _ in range(20)}
        check(answers == {b":1\r\n"}, f"before the others are refused: {answers}")


def a_write_with_an_id_counts_once(build):
    """As docs/redis/failover.md shows it. The first answer is lost with its node."""
    page = (pathlib.Path(__file__).parents[2] / "docs" / "redis" / "failover.md").read_text(encoding="utf-8")
    typed, shown = re.search(r"^\$ redis-cli (eval .*request:.*)\n(.*)$", page, re.M).groups()
    words = shlex.split(typed)
    with Cluster(build, 3) as cluster:
        leader = cluster.start()
        with Resp(leader.client_port) as client, Resp(cluster.followers()[0].client_port, patience(10)) as other:
            client.send(encode(words))
            eventually("it takes effect", lambda: other.value("GET", words[3]) is not None)
            leader.kill()
            check(f'"{other.value(*words).decode()}"' == shown, "sent again, it is answered, and has no second effect")
            words[4] += "-next"
            check(other.value(*words) == b"10", "another id has an effect of its own")


run(no_update_is_lost, a_lock_outlives_its_leader, a_script_is_refused_while_nothing_commits,
    scripts_take_turns_at_uncommitted_bytes, requests_can_be_told_apart,
    what_a_script_may_not_call_is_logged, what_reaches_a_limit_is_logged,
    who_waits_for_a_script_does_not_spin, no_script_knows_of_a_death_before_the_log_does,
    those_that_run_together_share_their_limits, a_transaction_has_the_time_of_one_script, scripts_do_much_with_one_call,
    a_script_is_known_at_every_node, a_node_that_hangs_delays_one_search_for_a_script, a_released_node_gets_sources,
    a_new_leader_serves_what_it_had_forwarded, a_script_is_killed_however_many_wait, a_write_with_an_id_counts_once,
    seconds=90)
