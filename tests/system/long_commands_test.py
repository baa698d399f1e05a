#!/usr/bin/env python3
"""Commands on much data are slow, and disturb nobody."""

import re

from cluster import Cluster, check, eventually, run
from long_work import SECONDS, at_scale
from resp import Resp, encode

AT_ONCE = 2000  # elements in one command that fills a key


def fill(site, command, count, words):
    """words(i): those of element i."""
    for first in range(0, count, 100 * AT_ONCE):
        parts = (range(i, min(i + AT_ONCE, count)) for i in range(first, min(first + 100 * AT_ONCE, count), AT_ONCE))
        answers = site.exchange(b"".join(encode([*command, *(word for i in part for word in words(i))]) for part in parts))
        check(b"-" not in answers, f"the data is taken: {answers[-200:]!r}")


def measure(site, *command):
    with site.measured():
        return site.exchange(encode(command))


def bulks(words):
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


def keys_are_found_among_any_number(build):
    def work(site, count):
        fill(site, ["MSET"], count, lambda i: (b"key:%d" % i, b""))
        check(measure(site, "KEYS", "books::*") == b"*0\r\n", "none matches")
        found = measure(site, "KEYS", "key:*").split(b"\r\n")
        check(found[0] == b"*%d" % count and set(found[2::2]) == {b"key:%d" % i for i in range(count)}, "all match")

    at_scale(build, work, full=5_000_000, short=70_000)


def a_long_list_is_searched_and_read(build):
    def work(site, count):
        padding = b"x" * (4000 if count < 200_000 else 0)  # even a short one is beyond what older nodes search
        jobs = [b"job:%d%s" % (i, padding) for i in range(count)]
        fill(site, ["RPUSH", "q"], count, lambda i: [jobs[i]])
        check(measure(site, "LPOS", "q", jobs[-1]) == b":%d\r\n" % (count - 1), "the last job is found")
        check(measure(site, "LREM", "q", 1, jobs.pop()) == b":1\r\n", "and removed")
        check(measure(site, "LREM", "q", 0, jobs.pop(0)) == b":1\r\n", "so is the first, wherever else it may be")
        check(measure(site, "LRANGE", "q", 0, -1) == bulks(jobs), "all others are there")

        before = int(site.leader.status(60)["flushes"])
        answers = site.exchange(b"".join(encode(["LREM", "q", 1, job]) for job in jobs[:200]))
        flushes = int(site.leader.status(60)["flushes"]) - before
        check(answers == b":1\r\n" * 200 and flushes < 50, f"a pipeline of 200 LREMs shares entries: {flushes} flushes")

    at_scale(build, work, full=2_000_000, short=13_000)


def large_sets_are_read_and_united(build):
    def work(site, count):
        fill(site, ["SADD", "s"], count, lambda i: [b"member:%d" % i])
        fill(site, ["ZADD", "z"], count, lambda i: (i, b"member:%d" % i))
        members = measure(site, "SMEMBERS", "s").split(b"\r\n")
        check(members[0] == b"*%d" % count and set(members[2::2]) == {b"member:%d" % i for i in range(count)}, "all come")
        times = 1 if count >= 200_000 else 15  # even short ones are beyond what older nodes unite
        check(measure(site, "ZUNIONSTORE", "u", 2 * times, *["z", "s"] * times) == b":%d\r\n" % count, "they are united")
        check(site.client.value("ZSCORE", "u", "member:7") == b"%d" % (8 * times), "with the sums of their scores")

    at_scale(build, work, full=2_000_000, short=20_000)


def a_pipeline_of_long_reads_lets_others_in(build):
    def reads(client):
        return int(re.search(rb"\breads (\d+)", client.raw()).group(1))

    with Cluster(build, 1) as cluster:
        node = cluster.start()
        with Resp(node.client_port) as searcher, Resp(node.client_port) as other:
            searcher.value("RPUSH", "q", *[b"x" * 4000] * 2200)
            for before in "PING", "RAFTKV.FREEZE":
                searcher.value(before, "q")
                other.send(encode(["RAFTKV.STATUS"]))
                first = reads(other)
                node.pause()  # so it finds all requests at once
                searcher.send(encode(["LPOS", "q", "y"]) * 100)
                other.send(encode(["GET", "k"]) + encode(["RAFTKV.STATUS"]))
                node.resume()
                other.raw()
                count = reads(other) - first
                check(count < 20, f"after {before}, a short read waits for few long ones: {count}")
                check({searcher.raw() for _ in range(100)} == {b"$-1\r\n"}, "all are answered")


def a_start_need_not_repeat_much_work(build):
    with Cluster(build, 1, None, {"SnapshotLogBytes": 2 << 20}) as cluster:
        node = cluster.start()
        with Resp(node.client_port) as client:
            client.value("SADD", "s", *range(20_000))
            client.value("SUNIONSTORE", "u", "s", "s")
            check(node.status(60)["snapshots_saved"] == "0", "no snapshot is due yet")
            client.value("SUNIONSTORE", "u", *["s"] * 10)
            eventually("a few bytes of log are worth a snapshot", lambda: node.status(60)["snapshots_saved"] == "1")
            client.ask_all([["INCR", "n"]] * 100)
            check(len(node.grep("saving a snapshot")) == 1, "and no second one")


run(keys_are_found_among_any_number, a_long_list_is_searched_and_read, large_sets_are_read_and_united,
    a_pipeline_of_long_reads_lets_others_in, a_start_need_not_repeat_much_work, seconds=SECONDS)
