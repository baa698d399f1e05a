#!/usr/bin/env python3
"""A full store takes whatever makes room or locks a user out, and can be loaded again within its limit."""

import json

from cluster import CALM, Cluster, check, patience, run
from resp import Resp

LIMIT = 2 << 20
BLOCK = 64 << 10  # the last write that fits may take a new block of memory
# As Laravel's worker does: the reserved job is a little longer than the one that was popped.
RESERVE_JOB = """local job = redis.call('lpop', KEYS[1])
if not job then return false end
local reserved = cjson.decode(job)
reserved.attempts = 1
reserved = cjson.encode(reserved)
redis.call('zadd', KEYS[2], 1, reserved)
return reserved"""


def fill(client):
    """With jobs, until not even the shortest write is taken."""
    for count in 100, 1:
        while client.ask("RPUSH", "jobs", *[json.dumps({"text": "x" * 400})] * count).startswith(b":"):
            pass
    while client.ask("APPEND", "ballast", "x" * 50).startswith(b":"):
        pass


def use_the_reserve(client):
    script = "#!lua flags=allow-oom\nreturn redis.call('append', 'ballast', string.rep('x', ARGV[1]))"
    check(client.ask("EVAL", script, 0, 10000).startswith(b":"), "a script with allow-oom writes")
    for size in 10000, 50:
        while client.ask("EVAL", script, 0, size).startswith(b":"):
            pass


def a_worker_works_a_queue_off(build):
    with Cluster(build, 3, CALM, limits={"StoreBytes": LIMIT}) as cluster:
        cluster.start()
        with Resp(cluster.followers()[0].client_port, patience(20)) as client:
            fill(client)
            adds_first = client.ask("EVAL", "redis.call('set', 'k', ARGV[1]) redis.call('lpop', 'jobs')", 0, "x" * 400)
            check(adds_first.startswith(b"-OOM"), f"a script that begins by adding is refused: {adds_first}")
            for _ in range(200):
                job = client.value("EVAL", RESERVE_JOB, 2, "jobs", "reserved")
                check(client.value("ZREM", "reserved", job) == 1, "a job is worked")
            check(client.value("SET", "k", "x" * 400) == "OK", "that has made room")


def what_moves_data_uses_the_reserve(build):
    with Cluster(build, 1, limits={"StoreBytes": LIMIT}) as cluster, \
            Resp(cluster.start().client_port, patience(20)) as client:
        client.value("ACL", "SETUSER", "first")  # it brings the tables of all users, which are larger than this reserve
        client.value("SADD", "todo", "a", "b")
        fill(client)
        moves = [["SMOVE", "todo", "done", "a"], ["LMOVE", "jobs", "work", "LEFT", "LEFT"],
                 ["BLMOVE", "jobs", "work", "LEFT", "LEFT", 0], ["ACL", "SETUSER", "new", "on", ">word", "+@read"]]
        for command in moves:
            client.value(*command)
        replies = client.ask_all([["MULTI"], moves[1], ["SET", "k", "x" * 400], ["EXEC"]])
        check(replies[-1].startswith(b"-OOM"), f"a move takes no other write along: {replies[-1]}")
        use_the_reserve(client)
        check(client.ask(*moves[1]).startswith(b"-OOM"), "the reserve has an end")
        loaded = restarted_store_bytes(cluster)
        check(loaded <= LIMIT * 9 // 8 + BLOCK, f"which holds after a restart: {loaded} bytes")


def users_and_groups_are_removed_without_any_room(build):
    with Cluster(build, 1, limits={"StoreBytes": LIMIT * 2}) as cluster, \
            Resp(cluster.start().client_port, patience(20)) as client:
        for command in (["ACL", "SETUSER", "leaked", "on", ">word", "~*", "+@all"], ["XADD", "s", "1-0", "f", "v"],
                        ["XGROUP", "CREATE", "s", "g", 0], ["XREADGROUP", "GROUP", "g", "ada", "STREAMS", "s", ">"]):
            client.value(*command)
        fill(client)
        use_the_reserve(client)
        for command in (["ACL", "SETUSER", "leaked", "off"], ["ACL", "DELUSER", "leaked"], ["XGROUP", "SETID", "s", "g", 0],
                        ["XGROUP", "DELCONSUMER", "s", "g", "ada"], ["XGROUP", "DESTROY", "s", "g"]):
            client.value(*command)
        check(client.ask("XGROUP", "CREATE", "s", "g", 0).startswith(b"-OOM"), "the store is still full")


def restarted_store_bytes(cluster):
    node = cluster.nodes[0]
    with node.connect(patience(20)) as connection:
        check(connection.ask(b"snapshot\r\n").code == "OK", "a snapshot is saved")
    node.kill()
    return int(cluster.start().status()["store_bytes"])


def copies_of_a_collection_fit_after_a_restart(build):
    """One by one; and in one pipeline with the writes that make the list, each a copy of the one before."""
    limit = 16 << 20
    pushes = [["RPUSH", "copy0", *[b"e" * 100] * 1000]] * 20
    copies = [["COPY", f"copy{number}", f"copy{number + 1}"] for number in range(60)]
    for is_pipelined in False, True:
        with Cluster(build, 1, limits={"StoreBytes": limit}) as cluster:
            with Resp(cluster.start().client_port, patience(20)) as client:
                replies = client.ask_all(pushes + copies) if is_pipelined else \
                    [client.ask(*command) for command in pushes + copies]
                check(replies[len(pushes)] == b":1\r\n", f"there is room for a copy: {replies[len(pushes)]}")
                check(any(reply.startswith(b"-OOM") for reply in replies), "but not for all")
            loaded = restarted_store_bytes(cluster)
            check(loaded <= limit, f"StoreBytes holds after a restart: {loaded} bytes")


def pending_entries_take_an_eighth_more_at_most(build):
    limit = 2 << 20
    with Cluster(build, 1, limits={"StoreBytes": limit}) as cluster:
        with Resp(cluster.start().client_port, patience(20)) as client:
            groups = [f"group{number}" for number in range(20)]
            client.ask_all([["XGROUP", "CREATE", "s", group, 0, "MKSTREAM"] for group in groups])
            while not client.ask_all([["XADD", "s", "*", "f", "v" * 50]] * 100)[0].startswith(b"-OOM"):
                pass
            reads = [["XREADGROUP", "GROUP", group, "worker", "COUNT", 500, "STREAMS", "s", ">"] for group in groups]
            first = client.value(*reads[0])[0][1]
            check(len(first) == 500, "a full store is read")
            check(any(client.ask(*read).startswith(b"-OOM") for read in reads * 40), "but not without end")
            again = client.value("XREADGROUP", "GROUP", "group0", "worker", "COUNT", 500, "STREAMS", "s", 0)[0][1]
            check(again == first, "what is pending can be read again")
            check(client.value("XACK", "s", "group0", *(entry[0] for entry in first)) == 500, "and acknowledged")
        loaded = restarted_store_bytes(cluster)
        check(loaded <= limit * 9 // 8 + BLOCK, f"the limit holds after a restart: {loaded} bytes")


if __name__ == "__main__":
    run(a_worker_works_a_queue_off, what_moves_data_uses_the_reserve, users_and_groups_are_removed_without_any_room,
        copies_of_a_collection_fit_after_a_restart, pending_entries_take_an_eighth_more_at_most, seconds=60)
