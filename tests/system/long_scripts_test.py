#!/usr/bin/env python3
"""Long scripts are slow, and disturb nobody but writers. Libraries that are not installed are left out."""

import contextlib
import socket
import subprocess
import time

from cluster import CALM, CROWD, Cluster, Settings, check, eventually, patience, run
from libraries import CLIENTS, has_laravel, has_npm
from long_work import IS_SHORT, SECONDS, at_scale, watched
from membership import hand_over
from released import build_released
from resp import Resp, encode

# Behind a script of more than 5 s, which on a busy machine any may be.
BUSY = {"allowed": ("BUSY",)}
WORK = "local start = os.clock() while os.clock() < start + ARGV[1] / 1000 do end "
WRITES = "for i = 1, ARGV[1] do redis.call('SET', 'key:' .. i, i) end "
# No first try gets so far.
HALFWAY = "local start = os.clock() while os.clock() < start + 0.05 do end redis.log(redis.LOG_WARNING, 'halfway') "


def begin(site, source, *arguments):
    """Returns when the script is in the middle."""
    before = len(site.leader.grep("halfway"))
    site.client.send(encode(["EVAL", source, 0, *arguments]))
    eventually("the script runs", lambda: len(site.leader.grep("halfway")) > before, 60 * CROWD)


def a_script_works_for_seconds(build):
    def work(site, ms):
        with site.measured():
            check(site.client.value("EVAL", WORK + "return redis.call('INCR', 'n')", 0, ms) == 1, "it takes effect once")

    at_scale(build, work, full=4900, short=300, **(BUSY if IS_SHORT else {}))


def a_script_writes_any_number_of_keys(build):
    def work(site, count):
        with site.measured():
            check(site.client.value("EVAL", WRITES + "return redis.call('DBSIZE')", 0, count) == count + 1, "it sees them")
        check(site.client.value("DBSIZE") == count + 1, "and so does everybody else")

    at_scale(build, work, full=500_000, short=25_000, **BUSY)


def a_killed_script_leaves_nothing(build):
    with watched(build, **BUSY) as site:
        for node in site.leader, site.follower, site.other:
            with site.connect(node) as killer:
                begin(site, WRITES + HALFWAY + "while true do pcall(redis.call, 'PING') end", 1000 if IS_SHORT else 250_000)
                check(killer.value("EXISTS", "key:1") == 0, "a read is answered meanwhile, and sees no write of the script")
                check(killer.value("SCRIPT", "KILL") == "OK", f"node {node.id} kills it")
                check(site.client.raw().startswith(b"-ERR Script killed"), "its client is told")
                check(site.client.value("DBSIZE") == 1, "nothing is left")


def a_script_outlives_its_client(build):
    with watched(build, **BUSY) as site:
        for count, node in enumerate((site.leader, site.follower), 1):
            site.client.close()
            site.client = site.connect(node)
            begin(site, HALFWAY + WORK + "redis.call('INCR', 'n')", 200)
            site.client.abort()
            with site.connect(site.other) as other:
                eventually("it takes effect", lambda: other.value("GET", "n") == b"%d" % count)


def a_script_outlives_its_leader(build):
    with watched(build, keeps_leader=False) as site:
        count = 1000 if IS_SHORT else 500_000
        begin(site, WRITES + HALFWAY + WORK.replace("[1]", "[2]") + "return redis.call('INCR', 'n')", count, 500)
        site.leader.kill()
        check(site.client.raw() == b":1\r\n", "the next leader runs it")
        check(site.client.ask_all([["GET", "n"], ["DBSIZE"]]) == [b"$1\r\n1\r\n", b":%d\r\n" % (count + 2)], "once")


def no_client_waits_behind_a_long_script_for_busy(build):
    """The reply of the script holds up its forward channel, and so does a write without a reply, which is never refused."""
    count = "return redis.call('INCR', KEYS[1])"
    with watched(build, **BUSY) as site, contextlib.ExitStack() as stack:
        early, late, silent, writer = (stack.enter_context(Resp(site.follower.client_port, patience(10))) for _ in range(4))
        begin(site, HALFWAY + "while true do end")
        site.client.send(encode(["EVAL", count, 1, "own"]))
        silent.send(encode(["CLIENT", "REPLY", "SKIP"]) + encode(["INCR", "silent"]) + encode(["INCR", "silent"]))
        early.send(encode(["EVAL", count, 1, "never"]) * 2)
        check(early.raw().startswith(b"-BUSY") and early.raw().startswith(b"-BUSY"), "scripts that have waited get BUSY")
        check(late.ask("EVAL", count, 1, "never").startswith(b"-BUSY"), "and so does one that comes later")
        check(writer.ask("INCR", "never").startswith(b"-BUSY"), "and a write behind one that has to wait")
        check(late.value("SCRIPT", "KILL") == "OK" and site.client.raw().startswith(b"-ERR Script killed"), "the script ends")
        check(site.client.raw() == b":1\r\n" and silent.raw() == b":2\r\n", "requests behind one of their own connection run")
        check(late.value("EVAL", count, 1, "never") == 1, "the refused ones never do")


def a_released_node_passes_busy_on(build):
    released = build_released()
    if released is None or IS_SHORT:
        return
    with Cluster(build, 3, {**CALM, "Forward": True}) as cluster:
        old, new, _ = cluster.nodes
        old.build = released
        cluster.start()
        hand_over(cluster, new)
        with Resp(new.client_port, patience(20)) as client, Resp(old.client_port, patience(20)) as other:
            client.send(encode(["EVAL", HALFWAY + "while true do end", 0]))
            eventually("the script runs", lambda: new.grep("halfway"))
            check(other.ask("INCR", "n").startswith(b"-BUSY"), "to a Redis client")
            with socket.create_connection(("127.0.0.1", old.client_port), patience(20)) as text:
                text.sendall(b"delete k\r\n")
                answer = text.makefile("rb").readline()
                check(answer.startswith(b"ERR_BUSY"), f"and to one of the text protocol: {answer!r}")


def a_limit_ends_a_script_without_effect(build):
    big = "local s = ('x'):rep(1e6) "
    limits = [("while true do end", {"ScriptMs": 300}, "ScriptMs")]
    if not IS_SHORT:
        limits += [(big + "local t = {} for i = 1, 1e9 do t[i] = i .. s end", {}, "memory: the limit is 1 GiB"),
                   (big + "while true do redis.call('SET', 'k', s) end", {}, "256 MiB"),
                   ("local s = ('x'):rep(1000) for i = 1, 1e9 do redis.call('GET', i .. s) end", {"StoreBytes": 1 << 20},
                    "too many keys")]
    for source, settings, limit in limits:
        with watched(build, settings, **BUSY) as site:
            site.cap_memory(2 << 30)
            began = time.monotonic()
            answer = site.client.ask("EVAL", "redis.call('SET', 'first', 1) " + source, 0)
            check(limit.encode() in answer, f"the limit is named: {answer!r}")
            check(limit != "ScriptMs" or time.monotonic() - began < 0.3 + patience(1) * CROWD, "soon after it is reached")
            check(site.client.value("DBSIZE") == 1, "nothing is left")


def the_growth_of_a_script_is_what_it_has_allocated(build):
    """The bounds of these calls add up to several times the store."""
    with Cluster(build, 1, limits={"StoreBytes": 16 << 20}) as cluster, Resp(cluster.start().client_port, patience(60)) as client:
        client.value("ZADD", "delayed", *(word for i in range(10_000) for word in (i, f"job:{i}")))
        move = """for _, job in ipairs(redis.call('ZRANGE', 'delayed', 0, -1)) do
                    redis.call('ZADD', 'ready', 1, job) redis.call('ZREM', 'delayed', job) end"""
        client.value("EVAL", move, 0)
        check(client.value("ZCARD", "ready") == 10_000, "all jobs have moved")
        for write in "'SET', i, i .. s", "'RPUSH', 'list', i .. s":
            answer = client.ask("EVAL", f"local s = ('x'):rep(1000) for i = 1, 20000 do redis.call({write}) end", 0)
            check(answer.startswith(b"-OOM"), f"what does not fit is refused: {answer!r}")


def a_released_node_gets_only_what_it_can_read(build):
    released = build_released()
    if released is None:
        return
    with Cluster(build, 3, CALM) as cluster:
        old, new, other = cluster.nodes
        old.build = released
        cluster.start()
        hand_over(cluster, new)
        with Resp(old.client_port, patience(60)) as client, Resp(other.client_port, patience(60)) as killer:
            check(client.value("EVAL", WORK + "return redis.call('INCR', 'n')", 0, 200) == 1, "its client's long script runs")
            check(b"until all nodes are upgraded" in client.ask("EVAL", WRITES, 0, 30_000), "one that writes much is refused")
            cluster.agree()
            hand_over(cluster, old)
            check(b"upgrade it" in killer.ask("SCRIPT", "KILL"), "as the leader, it refuses SCRIPT KILL")
            check(killer.value("GET", "n") == b"1", "and reads go on")


def laravel(site, *words):
    """The number that backlog.php prints."""
    done = subprocess.run(["php", CLIENTS / "backlog.php", str(site.follower.client_port), *map(str, words)],
                          stdout=subprocess.PIPE, text=True, check=False)
    check(done.returncode == 0, f"{words} succeeds: {done.stdout}")
    return int(done.stdout or 0)


def laravel_runs_jobs_that_are_due_at_once(build):
    def work(site, count):
        laravel(site, "delay", count)
        with site.measured():
            check(laravel(site, "work", 1) == 1, "the worker gets a job")
        check(site.client.value("LLEN", "queues:default") == count - 1, "and all others are ready")

    if has_laravel():
        at_scale(build, work, full=100_000, short=10_000, **BUSY)


def laravel_works_a_full_store_off(build):
    if not has_laravel():
        return
    with watched(build, {"StoreBytes": (1 if IS_SHORT else 32) << 20}, allowed=("OOM",)) as site:
        count = laravel(site, "fill")
        check(site.client.ask("SET", "k", "x" * 100_000).startswith(b"-OOM"), "the store is full")
        check(laravel(site, "work", count + 1) == count, f"all {count} jobs are worked")
        check(site.client.value("SET", "k", "x" * 100_000) == "OK", "that has made room")


def bullmq_removes_a_backlog(build):
    def work(site, count):
        with subprocess.Popen(["node", CLIENTS / "backlog.js", str(site.follower.client_port)], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True) as bullmq:
            def jobs_after(line):
                print(line, file=bullmq.stdin, flush=True)
                return bullmq.stdout.readline().strip()

            for task in "drain", "clean":
                check(jobs_after(f"add {count}") == str(count), "the jobs wait")
                with site.measured():
                    check(jobs_after(task) == "0", f"{task}() removes them")

    if has_npm() and not Settings.sanitized:
        at_scale(build, work, full=100_000, short=1000, **BUSY)


run(a_script_works_for_seconds, a_script_writes_any_number_of_keys, a_killed_script_leaves_nothing,
    a_script_outlives_its_client, a_script_outlives_its_leader, no_client_waits_behind_a_long_script_for_busy,
    a_released_node_passes_busy_on, a_limit_ends_a_script_without_effect,
    the_growth_of_a_script_is_what_it_has_allocated, a_released_node_gets_only_what_it_can_read,
    laravel_runs_jobs_that_are_due_at_once, laravel_works_a_full_store_off,
    bullmq_removes_a_backlog, seconds=SECONDS)
