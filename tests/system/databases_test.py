#!/usr/bin/env python3
"""Databases: chosen by a connection at any node, and kept over restarts and in snapshots."""

from cluster import Cluster, check, eventually, run
from resp import Refused, Resp, serves
from tool import answer, call


def refusal(client, *command):
    try:
        client.value(*command)
    except Refused as error:
        return str(error)
    return None


def listens(node):
    try:
        node.connect().close()
    except OSError:
        return False
    return True


def have_databases(cluster):
    for node in cluster.nodes:
        eventually("the node serves", lambda n=node: serves(n.client_port))
        with Resp(node.client_port) as client:
            eventually("databases can be chosen", lambda c=client: refusal(c, "SELECT", 1) is None)


def keyspace(client):
    return client.value("INFO", "keyspace").decode().split()[2:]


def a_follower_serves_them(build):
    with Cluster(build, 3) as cluster:
        cluster.start()
        for node in cluster.nodes:
            eventually("the node listens", lambda n=node: listens(n))
            with Resp(node.client_port, timeout=30) as early:
                check(refusal(early, "SELECT", 1) is None, "who chooses one too early waits")
        follower = cluster.followers()[0]
        with Resp(follower.client_port) as three, Resp(follower.client_port) as zero:
            three.value("SELECT", 3)
            three.value("SET", "k", "three")
            zero.value("SET", "k", "zero")
            check((three.value("GET", "k"), zero.value("GET", "k")) == (b"three", b"zero"), "each has its own")
            three.value("SET", "l", 1, "EX", 1000)
            check(zero.value("DBSIZE") == 1, "DBSIZE counts the keys of one")
            check(keyspace(zero) == ["db0:keys=1,expires=0,avg_ttl=0", "db3:keys=2,expires=1,avg_ttl=0"], "INFO")
            check(three.value("MOVE", "l", 4) == 1 and three.value("DBSIZE") == 1, "MOVE takes a key away")
            check(zero.value("COPY", "k", "copy", "DB", 4) == 1, "COPY")
            three.value("MULTI")
            three.value("SELECT", 4)
            three.value("GET", "copy")
            check(three.value("EXEC") == ["OK", b"zero"], "SELECT counts within EXEC")
            check(three.value("GET", "copy") == b"zero", "and after it")
            script = "redis.call('SELECT', 3) return redis.call('GET', KEYS[1])"
            check(three.value("EVAL", script, 1, "k") == b"three", "a script chooses its own")
            check(three.value("GET", "copy") == b"zero", "and not the connection's")
            three.value("WATCH", "copy")
            zero.value("SWAPDB", 4, 5)
            three.value("MULTI")
            three.value("DBSIZE")
            check(three.value("EXEC") is None, "SWAPDB changes what is watched")
            check(three.value("DBSIZE") == 0, "SWAPDB")
            check("out of range" in refusal(zero, "SELECT", 16), "there are 16")
        with cluster.leader().connect() as connection:
            check(connection.ask(b"snapshot\r\n").code == "OK", "a snapshot is begun")
        cluster.agree()
        cluster.kill()
        with Resp(cluster.start().client_port) as client:
            check([key for key in range(16) if client.value("SELECT", key) and client.value("DBSIZE")] == [0, 3, 5],
                  "all are there after a restart")
            client.value("SELECT", 5)
            client.value("FLUSHDB")
            check([line[:3] for line in keyspace(client)] == ["db0", "db3"], "FLUSHDB clears one")
            client.value("FLUSHALL")
            check(keyspace(client) == [], "FLUSHALL clears all")
        cluster.agree()


def the_command_line_sees_the_one_that_is_named(build):
    with Cluster(build, 1) as cluster:
        cluster.start()
        have_databases(cluster)
        answer(cluster, "set", "k", "zero")
        answer(cluster, "set", "--db", "3", "k", "three")
        digest = answer(cluster, "hash", "--content")
        check("keys: 2" in digest, f"a digest is of all databases: {digest}")
        lines = call(cluster, "--db", "3", input=b"get k\nget --db 0 k\nget k\n")
        check(lines.stdout.split() == [b"three", b"zero", b"three"], f"--db is for all lines without their own: {lines}")
        export = call(cluster, "export")
        check(b"zero" in export.stdout and b"three" not in export.stdout, "an export is of one")
        check(b"does not have: 1" in export.stderr, f"and says so: {export.stderr}")
        answer(cluster, "import", "--db", "4", input=answer(cluster, "export", "--db", "3").encode())
        check(answer(cluster, "get", "--db", "4", "k") == "three\n", "an import goes where it is told")
        check(answer(cluster, "hash", "--content") != digest, "the digest has changed")
        for words in ("get", "--db", "16", "k"), ("snapshot", "save", "--db", "3"):
            check(call(cluster, *words).returncode == 64, f"not possible: {words}")


def a_hyperloglog_goes_on_counting_after_an_import(build):
    with Cluster(build, 1) as cluster, Resp(cluster.start().client_port) as client:
        for key, count in (("sparse", 100), ("dense", 5000)):
            client.value("PFADD", key, *range(count))
        before = [client.value(command, key) for key in ("sparse", "dense") for command in ("GET", "PFCOUNT")]
        answer(cluster, "import", "--db", "1", input=call(cluster, "export").stdout)
        client.value("SELECT", 1)
        after = [client.value(command, key) for key in ("sparse", "dense") for command in ("GET", "PFCOUNT")]
        check(after == before, "bytes and counts are the same")
        check([client.value("PFADD", "sparse", element) for element in (7, "new")] == [0, 1], "it knows its elements")


if __name__ == "__main__":
    run(a_follower_serves_them, the_command_line_sees_the_one_that_is_named,
        a_hyperloglog_goes_on_counting_after_an_import, seconds=60)
