#!/usr/bin/env python3
"""Writes what tests/system/released_test.py opens: data directories and a backup, by a released build.

    tests/released/make.py BUILD NAME      BUILD: a build of that release; NAME: its commit

makes tests/released/NAME.tar.xz. In it:

    expected.json      {key: [version, exptime in seconds or 0, value]}: what each key must answer
    replies.json       [[command, reply]]: what commands of Redis must answer, about all types and users
    server.json        of the three nodes
    data/0, 1, 2       two were killed; the third was stopped earlier, and lacks the last writes
    alone.json, alone/ a cluster of one node that has never made a snapshot
    backup             what `snapshot save` has made of the three"""

import json
import pathlib
import subprocess
import sys
import tarfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "system"))

from cluster import Cluster, check, eventually, set_request  # noqa: E402
from resp import Resp  # noqa: E402

# Beside those that the system tests draw from, so that the members keep their addresses.
FIRST_PORT = 19000
LIMITS = {"ValueBytes": 65536, "BatchBytes": 65536, "SegmentBytes": 2 << 20, "SnapshotLogBytes": 65536,
          "LogTailBytes": 0}
LASTING = 2_000_000_000  # seconds: an expiry that outlives the release


def requests():
    """Keys of each kind: [key, exptime, value]."""
    for number in range(400):
        yield f"key{number}", LASTING if number % 4 == 0 else 0, b"value %d" % number * (number % 7)
    yield "k" * 250, 0, b"the longest key"
    yield "schl\u00fcssel", 0, "Gr\u00f6\u00dfe \u2713".encode()
    yield "lines", 0, b"a\r\nget key1\r\n\0b"
    yield "large", 0, bytes(range(256)) * 256
    yield "empty", 0, b""


def collections(name):
    """[writes, reads] of each type, small and in many pages, and of users. All keys begin with `name`."""
    many = range(1500)
    for size, count in ("small", 5), ("large", len(many)):
        key, numbers = f"{name}:{size}:", many[:count]
        yield [["HSET", key + "hash", *(word for n in numbers for word in (f"field{n}", n))],
               ["HINCRBYFLOAT", key + "hash", "field1", "0.5"]], [["HMGET", key + "hash", *(f"field{n}" for n in numbers)]]
        yield [["SADD", key + "set", *numbers], ["SREM", key + "set", 2]], [["SMISMEMBER", key + "set", *numbers]]
        yield [["RPUSH", key + "list", *numbers], ["LREM", key + "list", 1, 3], ["COPY", key + "list", key + "copy"],
               ["LPOP", key + "copy"]], [["LRANGE", key + "list", 0, -1], ["LRANGE", key + "copy", 0, -1]]
        yield [["ZADD", key + "zset", *(word for n in numbers for word in (n / 4, f"m{n}"))],
               ["ZREMRANGEBYRANK", key + "zset", 0, count // 3]], [["ZRANGE", key + "zset", 0, -1, "WITHSCORES"]]
        stream = key + "stream"
        yield [*(["XADD", stream, f"{n + 1}-0", "n", n] for n in numbers), ["XDEL", stream, "4-0"],
               ["XGROUP", "CREATE", stream, "workers", 0],
               ["XREADGROUP", "GROUP", "workers", "anna", "COUNT", count // 2, "STREAMS", stream, ">"],
               ["XACK", stream, "workers", "1-0"]], \
            [["XRANGE", stream, "-", "+"], ["XPENDING", stream, "workers"], ["XINFO", "GROUPS", stream]]
    yield [["SETBIT", f"{name}:bits", 400_000, 1], ["BITFIELD", f"{name}:bits", "INCRBY", "u8", 8, 7]], \
        [["BITCOUNT", f"{name}:bits"], ["STRLEN", f"{name}:bits"]]
    yield [["EVAL", "redis.call('incrby', KEYS[1], 41) return redis.call('incr', KEYS[1])", 1, f"{name}:count"],
           ["PUBLISH", "news", name]], [["GET", f"{name}:count"]]
    yield [["SELECT", 3], ["MULTI"], ["SADD", name, "there"], ["PEXPIREAT", name, 4 * LASTING * 1000], ["EXEC"],
           ["SELECT", 0]], [["SELECT", 3], ["SMEMBERS", name], ["SELECT", 0], ["EXISTS", name]]
    yield [["ACL", "SETUSER", f"{name}-reader", "on", ">sesame", f"%R~{name}:*", "&news", "+@read", "+acl|whoami"],
           ["ACL", "SETUSER", f"{name}-off", "off", ">sesame", "~*", "+@all"],
           ["ACL", "SETUSER", f"{name}-mistyped", "on", "nopass", "~*", "+@all", "-client|kil"]], \
        [["ACL", "GETUSER", f"{name}-mistyped"], ["AUTH", f"{name}-off", "sesame"], ["AUTH", f"{name}-reader", "sesame"],
         ["ACL", "WHOAMI"], ["GET", f"{name}:count"], ["AUTH", "default", "any"]]


def write_collections(node, name):
    with Resp(node.client_port) as client:
        for writes, _reads in collections(name):
            for command, reply in zip(writes, client.ask_all(writes)):
                check(not reply.startswith(b"-"), f"{command[:2]} is written: {reply}")


def read_collections(node):
    with Resp(node.client_port) as client:
        return [[command, client.ask(*command).decode("latin-1")]
                for name in ("early", "late") for _writes, reads in collections(name) for command in reads]


def write(node, chosen):
    with node.connect(30) as connection:
        for key, exptime, value in chosen:
            reply = connection.ask(set_request(key, value, exptime))
            check(reply.code == "OK", f"{key} is written: {reply}")


def read(node):
    found = {}
    with node.connect(30) as connection:
        for key, _exptime, _value in requests():
            reply = connection.ask(b"getm %s\r\n" % key.encode())
            if reply.code == "VALUE":
                found[key] = [reply.version, LASTING if reply.words[2] != "0" else 0,
                              reply.value.decode("latin-1")]
    return found


def make_three(cluster):
    everything = list(requests())
    leader = cluster.start()
    write(leader, everything[:200])
    write_collections(leader, "early")
    lagging = cluster.followers()[-1]  # not node 0: the tests take that one for whole
    cluster.agree()
    lagging.stop()
    write(leader, everything[200:])
    write_collections(leader, "late")
    with leader.connect(30) as connection:
        check(connection.ask(b"delete key7\r\n").code == "DELETED", "one goes")
        check(connection.ask(b"snapshot save released\r\n").code == "OK", "a backup is made")
    expected = read(leader)
    (cluster.directory / "replies.json").write_text(json.dumps(read_collections(leader)))
    (cluster.directory / "backup").write_bytes((leader.data() / "backup" / "released").read_bytes())
    for node in cluster.nodes:
        if node is not lagging:
            node.kill()
    return expected


def with_ports(cluster, first):
    for number, node in enumerate(cluster.nodes):
        node.client_port, node.log_port = first + 2 * number, first + 2 * number + 1
    cluster.config = cluster.write_config("server.json")


def main():
    build, name = sys.argv[1:]
    with Cluster(pathlib.Path(build).resolve(), 3, limits=LIMITS) as three, \
            Cluster(pathlib.Path(build).resolve(), 1, limits=LIMITS | {"SnapshotLogBytes": 1 << 30}) as one:
        with_ports(three, FIRST_PORT)
        with_ports(one, FIRST_PORT + 6)
        expected = make_three(three)
        alone = one.start()
        write(alone, requests())
        write_collections(alone, "early")
        write_collections(alone, "late")
        eventually("all is there", lambda: len(read(alone)) == len(list(requests())))
        alone.kill()
        (three.directory / "expected.json").write_text(json.dumps(expected, indent=0))
        files = {"expected.json": three.directory / "expected.json", "server.json": three.config,
                 "replies.json": three.directory / "replies.json",
                 "backup": three.directory / "backup", "data": three.directory / "data",
                 "alone.json": one.config, "alone": one.directory / "data"}
        target = HERE / f"{name}.tar.xz"
        with tarfile.open(target, "w:xz", preset=9) as archive:
            for member, source in files.items():
                archive.add(source, member, filter=without_user)
    subprocess.run(["ls", "-l", str(target)], check=True)


def without_user(member):
    member.uid = member.gid = 0
    member.uname = member.gname = ""
    return member


main()
