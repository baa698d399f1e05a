#!/usr/bin/env python3
"""Large requests and answers are slow, and disturb nobody. What is too large is refused at once."""

import contextlib
import http.client
import itertools
import json
import select
import time

import disks
from cluster import (CALM, CROWD, HOST, Cluster, Settings, check, eventually, free_ports, make_whole, patience, rss_bytes,
                     run, set_request)
from long_work import IS_SHORT, SECONDS, at_scale, watched
from released import build_released
from resp import Resp, encode

MIB = 1 << 20
OK = b"+OK\r\n"
QUEUED = b"+QUEUED\r\n"
ABORTED = b"-EXECABORT Transaction discarded because of previous errors.\r\n"
TOO_LARGE = b"-ERR a command or transaction has at most 256 MiB: split it\r\n"


def encode_all(commands):
    return b"".join(map(encode, commands))


def bulk(value):
    return b"$%d\r\n%s\r\n" % (len(value), value)


def value_of(size, number=0):
    return (b"%09d\r\n" % number * (size // 11 + 1))[:size]


def a_transaction_has_any_number_of_commands(build):
    def work(site, count):
        requests = encode_all([["MULTI"], *(["SET", f"key:{i}", i] for i in range(count)), ["EXEC"]])
        with site.measured():
            answers = site.exchange(requests)
        check(answers == OK + QUEUED * count + b"*%d\r\n" % count + OK * count,
              f"all commands are carried out: {answers[-100:]!r}")
        check(site.client.value("GET", f"key:{count - 1}") == b"%d" % (count - 1), "the last one too")

    at_scale(build, work, full=300_000, short=30_000)


def a_command_has_any_number_of_words(build):
    def work(site, count):
        keys = [b"the key %d" % i for i in range(count)]
        pairs = list(itertools.chain.from_iterable(zip(keys, keys)))
        requests = encode_all([["HSET", "hash", *pairs], ["MSET", *pairs], ["MGET", *keys], ["WATCH", *keys],
                               ["MULTI"], ["DEL", "hash", *keys], ["EXEC"]])
        with site.measured():
            answers = site.exchange(requests)
        check(answers == b":%d\r\n" % count + OK + b"*%d\r\n" % count + b"".join(map(bulk, keys)) + OK + OK + QUEUED +
              b"*1\r\n:%d\r\n" % (count + 1), f"all words count: {answers[:100]!r} … {answers[-100:]!r}")

    at_scale(build, work, full=1_100_000, short=70_000)


def large_values_follow_each_other(build):
    def work(site, size):
        for i in range(10):
            value = value_of(size, i)
            write, read, done = [(["SET", "string", value], ["GET", "string"], OK),
                                 (["SET", f"new {i}", value, "NX"], ["GET", f"new {i}"], OK),
                                 (["HSET", "hash", i, value], ["HGET", "hash", i], b":1\r\n")][i % 3]
            requests = encode_all([write, read])
            with site.measured():
                answers = site.exchange(requests)
            check(answers == done + bulk(value), f"value {i} is stored, and comes back: {answers[:100]!r}")

    at_scale(build, work, full=32 * MIB, short=3 * MIB)


def the_largest_write_is_kept_like_any_other(build):
    """It is larger than UncommittedBytes, OutputBytes, LogCacheBytes and SegmentBytes. One node gets it from the
    leader's file, and all read it from their own."""
    count = 67 if IS_SHORT else 255
    values = [value_of(MIB, i) for i in range(count)]
    with watched(build, {"SnapshotLogBytes": 1 << 40}, keeps_leader=False) as site:
        site.cap_memory(2048 * MIB)
        site.other.kill()
        with site.leader.connect(60) as text:
            site.client.send(encode(["RPUSH", "list", *values]))
            while not select.select([site.client.socket], [], [], 0)[0]:
                reply = text.ask(set_request("small", b"1"))
                check(reply.code == "OK", f"writes of the text protocol wait for it: {reply}")
        check(site.client.raw() == b":%d\r\n" % count, "it is taken")
        site.client.ask("SET", "later", 1)
        make_whole(site.cluster)
        check({status["term"] for status in site.cluster.agree()} == {site.term}, "there is no election")
        site.cluster.kill()
        make_whole(site.cluster)
        site.client = site.connect(site.other)
        check(site.exchange(encode(["LRANGE", "list", 0, -1])) == b"*%d\r\n" % count + b"".join(map(bulk, values)),
              "all of it comes back in one answer")
        eventually("no node keeps a second copy",
                   lambda: Settings.sanitized or
                   all(rss_bytes(node.pid) < 1.5 * count * MIB + 32 * MIB for node in site.cluster.nodes))


def soon(client, request, what):
    """The next answer, which comes within a second."""
    client.send(request)
    began = time.monotonic()
    answer = client.raw()
    check(time.monotonic() - began < patience(1) * CROWD, f"{what} is refused within a second: {answer[:100]!r}")
    return answer


def what_is_too_large_is_refused_and_the_connection_stays(build):
    value = value_of(32 * MIB + 1)
    too_long = b"-ERR a value has at most 33554432 bytes here (ValueBytes)\r\n"
    with watched(build) as site:
        client = site.client
        site.cap_memory(768 * MIB)
        request = encode(["SET", "k", value, "EX", 100])
        check(soon(client, request[:100], "a value") == too_long, "before it has come, with the name of the limit")
        check(site.exchange(request[100:] + encode(["GET", "k"])) == b"$-1\r\n", "the next request is answered")
        check(site.exchange(encode_all([["INCR", "n"], ["MULTI"], ["INCR", "n"], ["SET", "k", value], ["INCR", "n"],
                                        ["EXEC"], ["WATCH", value], ["MULTI"], ["INCR", "n"], ["EXEC"], ["GET", "n"]])) ==
              b":1\r\n" + OK + QUEUED + too_long + QUEUED + ABORTED + too_long + OK + QUEUED + b"*-1\r\n" + bulk(b"1"),
              "a transaction with it runs nothing, nor one that was to watch it")
        with site.leader.connect(60) as text:
            check(text.ask(set_request("k", value)).line == b"ERR_TOO_LARGE 33554432", "the text protocol refuses it")
            check(text.ask(b"get k\r\n").code == "ERR_NOT_FOUND", "and goes on")
        check(site.peak_bytes() < 32 * MIB or Settings.sanitized, "it is not kept")

        word = bulk(value[:-1])
        client.send(b"*12\r\n$5\r\nRPUSH\r\n$1\r\nl\r\n")
        for _ in range(7):
            client.send(word)
        check(soon(client, word[:100], "a command") == TOO_LARGE, "with the first word that does not fit")
        check(site.exchange(word[100:] + word + bulk(b"x") + encode(["LLEN", "l"])) == b":0\r\n", "it has no effect")

        request = b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n" + word
        client.ask("MULTI")
        for _ in range(7):
            client.send(request)
            check(client.raw() == QUEUED, "a transaction takes 224 MiB")
        check(soon(client, request, "a transaction") == TOO_LARGE, "with the first command that does not fit")
        eventually("its memory is free at once", lambda: Settings.sanitized or rss_bytes(site.follower.pid) < 64 * MIB)
        check(client.ask_all([["SET", "k", 1], ["EXEC"]]) == [QUEUED, ABORTED], "it runs nothing")

        client.ask("SET", "k", value[:MIB])
        check(b"half of ClientMemoryBytes" in soon(client, encode(["MGET", *["k"] * 513]), "an answer"),
              "with the name of the limit")
        check(client.ask("STRLEN", "k") == b":%d\r\n" % MIB, "the connection stays")


def a_reply_that_nearly_fills_the_memory_is_sent_or_refused(build):
    """Arrays, and single values that were stored with higher limits."""
    memory = 4 * MIB
    with Cluster(build, 1) as cluster:
        with Resp(cluster.start().client_port) as client:
            client.value("SET", "short", value_of(memory // 128 - 40))
            client.value("SET", "fits", value_of(memory * 7 // 8))
            client.value("SET", "full", value_of(memory - 4096))
        cluster.kill()
        cluster.settings["Limits"] = {"OutputBytes": memory, "ClientMemoryBytes": memory}
        cluster.write_config("server.json")
        with Resp(cluster.start().client_port) as client:
            check(client.value("GET", "fits") == value_of(memory * 7 // 8), "a value of 7/8 of the memory is sent")
            check(client.ask("MGET", *["short"] * 119).startswith(b"*119\r\n"), "so is an array of nearly 15/16")
            for command in ["MGET", *["short"] * 128], ["MGET", "full"], ["GET", "full"]:
                check(b"ClientMemoryBytes" in client.ask(*command)[:200], f"{command[:2]} is refused by name")


def a_leader_takes_all_that_a_follower_has_taken(build):
    """A score takes more bytes between nodes than it did from the client."""
    with watched(build, {"ClientMemoryBytes": 3 * MIB, "OutputBytes": MIB}, keeps_leader=False) as site:
        check(site.client.ask("ZADD", "z", *[1, "m"] * 200_000) == b":1\r\n", "also beyond its ClientMemoryBytes")


def older_nodes_get_nothing_that_they_cannot_take(build):
    if (released := build_released()) is None:
        print("  left out: the history of the repository is not there")
        return
    many = [["RPUSH", "l", *range(65536)]], [["MULTI"], *[["INCR", "n"]] * 32769, ["EXEC"]]
    large = [["RPUSH", "l", *[value_of(MIB)] * 64]], [["EVAL", "return 1", 0, *range(65536)]]
    with Cluster(build, 3, CALM) as cluster:
        old, new = cluster.nodes[0], cluster.nodes[1]
        old.build = released
        make_whole(cluster)
        with Resp(new.client_port, patience(30) * CROWD) as client:
            for commands in many + large:
                check(b"need the new version on all nodes" in client.ask_all(commands)[-1], f"{commands[0][0]} is refused")
            check(client.ask("RPUSH", "l", value_of(2 * MIB), *range(65534)) == b":65535\r\n", "the rest is taken")
            cluster.agree()
            old.kill()
            old.build = None
            make_whole(cluster)
            eventually("it is taken once all nodes are new", lambda: client.ask(*many[0][0]) == b":131071\r\n")
        cluster.agree()


def a_small_disk_keeps_no_room_for_large_values(build):
    """It has room for one file of the log, or for two and a snapshot."""
    if reason := disks.refusal():
        print(f"  left out: {reason}")
        return
    for size, is_nearly_full in (24 * MIB, "yes"), (60 * MIB, "no"):
        with disks.small_disk(size) as place, Cluster(build, 1, CALM, directory=place) as cluster:
            node = cluster.start()
            with Resp(node.client_port) as client:
                for _ in range(9):
                    check(client.ask("SET", "k", value_of(MIB)) == OK, "values of 1 MiB are taken")
                eventually("the next file is begun", lambda: disks.free_bytes(place) < max(size - 31 * MIB, MIB))
                check(client.ask("SET", "k", value_of(32 * MIB)).startswith(b"-OOM disk"), "one of 32 MiB has no room")
                check(client.ask("SET", "k", value_of(MIB)) == OK, "the others still have")
                eventually(f"disk_nearly_full is {is_nearly_full}, and the disk is not full",
                           lambda: [node.status()[name] for name in ("disk_nearly_full", "disk_full")] ==
                           [is_nearly_full, "no"])


def a_write_that_most_disks_have_no_room_for_is_refused(build):
    """It could not commit, and all later writes would wait behind it."""
    if reason := disks.refusal():
        print(f"  left out: {reason}")
        return
    with disks.small_disk(10 * MIB) as first, disks.small_disk(10 * MIB) as second, \
            Cluster(build, 3, CALM, {"SegmentBytes": 2 * MIB}) as cluster:
        settings, admin_ports = cluster.settings_of(), free_ports(3)
        for server, port in zip(settings["Servers"], admin_ports):
            server["AdminPort"] = port
        cluster.write_config("server.json", settings)
        leader = cluster.start()
        for node, place in zip(cluster.followers(), (first, second)):
            disks.move(node, place)
            make_whole(cluster)

        def has_all_summaries():
            with contextlib.closing(http.client.HTTPConnection(HOST, admin_ports[leader.id])) as admin:
                admin.request("GET", "/cluster")
                return all("applied_index" in node for node in json.load(admin.getresponse())["nodes"])

        eventually("the followers have reported their room", has_all_summaries)
        with Resp(leader.client_port, patience(20)) as client:
            check(client.ask("SET", "k", value_of(3 * MIB)) == OK, "a write that fits is taken")
            large = value_of(12 * MIB)
            for command in ["SET", "k", large], ["RPUSH", "l", large], ["EVAL", "redis.call('SET', 'k', ARGV[1])", 0, large]:
                check(client.ask(*command).startswith(b"-OOM"), f"{command[0]} is refused")
            check(client.ask("SET", "k", "v") == OK, "other writes go on")
        cluster.agree()


run(a_transaction_has_any_number_of_commands, a_command_has_any_number_of_words, large_values_follow_each_other,
    the_largest_write_is_kept_like_any_other, what_is_too_large_is_refused_and_the_connection_stays,
    a_leader_takes_all_that_a_follower_has_taken, older_nodes_get_nothing_that_they_cannot_take,
    a_small_disk_keeps_no_room_for_large_values, a_write_that_most_disks_have_no_room_for_is_refused,
    a_reply_that_nearly_fills_the_memory_is_sent_or_refused, seconds=SECONDS)
