#!/usr/bin/env python3
"""Clients that wait for elements: answered as by Redis, at any node. load_test.py has them under faults."""

import shutil
import time

from cluster import CALM, Cluster, check, eventually, free_ports, run
from redis_test import Redis
from resp import Resp, ask_anew, encode, parse

# `a BLPOP k 0 …`: the client waits, and its answer comes behind a later command: `a`. All others are answered at once.
TALK = """
b BLPOP k 0.01
b BRPOP k l 0.01
b BLMOVE k l LEFT RIGHT 0.01
b BRPOPLPUSH k l 0.01
b BLMPOP 0.01 2 k l LEFT
b BZPOPMIN k 0.01
b BZPOPMAX k l 0.01
b BZMPOP 0.01 1 k MAX COUNT 3
b BLPOP k x
b BLPOP k -1
b BLPOP k -0.0001x
b BLPOP k nan
b BLPOP k
b BLPOP
b BLMPOP 1 0 k LEFT
b BLMPOP 1 1 k UP
b BLMPOP 1 1 k LEFT COUNT 0
b BLMPOP x 1 k LEFT
b BLMOVE k l LEFT UP 1
b BLMOVE k l LEFT RIGHT -1
b BZMPOP 1 2 k MIN
b SET s string
b BLPOP s 0
b BZPOPMIN s 0
b BLPOP k s 0
b BLMOVE s k LEFT LEFT 0
b RPUSH k 1 2 3 4 5 6 7 8 9
b BLPOP none k 0
b BRPOP k 0
b BLPOP k s 0
b BLMPOP 0 2 none k RIGHT COUNT 2
b BLMPOP 0 1 k LEFT
b BLMOVE k l RIGHT LEFT 0
b BRPOPLPUSH k l 0
b BLMOVE k s LEFT LEFT 0
b LRANGE l 0 -1
b DEL k l
b ZADD z 1 a 2.5 b 3 c 4 d 5 e
b BZPOPMIN none z 0
b BZPOPMAX z 0
b BZMPOP 0 1 z MIN COUNT 2
b BZMPOP 0 1 z MAX
b EXISTS z
a BLPOP k 0 …
b RPUSH k 1 2
a
b LRANGE k 0 -1
b DEL k
a BRPOP k l 0 …
b MULTI; RPUSH l 1; RPUSH l 2; RPUSH k 3; EXEC
b DEL k l
a
a BLPOP k 0 …
c BLPOP k 0 …
b RPUSH k 1
a
b RPUSH k 2
c
a BLPOP k 0 …
c BLPOP k 0 …
b RPUSH k 1 2 3
a
c
b LPOP k
a BLMOVE k l LEFT RIGHT 0 …
c BLPOP l 0 …
b RPUSH k 1
a
c
b EXISTS k l
a BLPOP k 0 …
b SET k string
b DEL k
b ZADD k 1 a
b DEL k
b RPUSH k 1
a
a BZPOPMIN z 0 …
c BZPOPMAX z 0 …
b ZADD z 1 a 2 b
a
c
a BZMPOP 0 1 z MIN COUNT 5 …
b ZADD z 1 a 2 b
a
a BLPOP k 0 …
b EVAL return{redis.call('rpush','k',1),redis.call('rpush','k',2)} 0
a
b DEL k
a BLPOP k 0 …
b RPUSH o 1
b RENAME o k
a
a BLPOP k 0 …
b SELECT 1; RPUSH k 1; MOVE k 0
a
b RPUSH k 1; SWAPDB 1 2; SELECT 2
a SELECT 1; BLPOP k 0 …
b SWAPDB 1 2
a
b SELECT 0
a SELECT 0
a BLMOVE k s LEFT LEFT 0 …
b RPUSH k 1
a
b RENAME k o
a BLMOVE k s LEFT LEFT 0 …
c BLPOP k 0 …
b RENAME o k
a
c
b MULTI; BLPOP k 0; BLMOVE k l LEFT LEFT 0; RPUSH k 1 2; BRPOP k 0; BLMPOP 0 1 k LEFT; BZPOPMIN z 0; BLPOP k x; EXEC
a PING; BLPOP k 0; PING …
b RPUSH k 1
a
a BLPOP k 0.05; PING …
a
b DEL k l s z
b XREAD BLOCK 1 STREAMS x 0
b XREAD BLOCK 1 COUNT 1 STREAMS x y 0 $
b XREAD COUNT 1 BLOCK 1 STREAMS x 5
b XREAD BLOCK x STREAMS x 0
b XREAD BLOCK -1 STREAMS x 0
b SET s string
b XREAD BLOCK 0 STREAMS s 0
b XADD x 1-1 f v
b XREAD BLOCK 0 STREAMS x 0
b XREAD BLOCK 0 STREAMS y x 0 0
a XREAD BLOCK 0 STREAMS x $ …
c XREAD BLOCK 0 STREAMS x 2-1 …
b XADD x 2-1 f v
a
b XADD x 2-2 f v g w
c
a XREAD BLOCK 0 STREAMS x y $ $ …
c XREAD BLOCK 0 COUNT 1 STREAMS y 0 …
b MULTI; XADD y 1-1 a 1; XADD x 3-1 b 2; XADD y 1-2 c 3; EXEC
a
c
b DEL y
a XREAD BLOCK 0 STREAMS none y 0 1-1 …
b XGROUP CREATE y g 0 MKSTREAM
b XREADGROUP GROUP g one STREAMS y >
b DEL y
b SET y string
b DEL y
b XADD y 1-1 a 1
b XADD y 3-1 a 1
a
a XREAD BLOCK 0 STREAMS r 0 …
b RENAME y r
a
a SELECT 1; XREAD BLOCK 0 STREAMS r 0 …
b MOVE r 1
a
a SELECT 2; XREAD BLOCK 0 STREAMS r 0 …
b SWAPDB 1 2
a
a SELECT 0; XREAD BLOCK 0 STREAMS e 0 …
b EVAL return{redis.call('xadd','e','1-1','a',1)} 0
a
b MULTI; XREAD BLOCK 0 STREAMS e $; XREAD BLOCK 0 STREAMS e 0; XREAD BLOCK x STREAMS e 0; EXEC
a PING; XREAD BLOCK 0 STREAMS e $; PING …
b XADD e 2-1 b 2
a
a XREAD BLOCK 50 STREAMS e $; PING …
a
b DEL x y s
b SET s string
b XREADGROUP GROUP g one BLOCK 1 STREAMS x >
b XREADGROUP GROUP g one BLOCK 0 STREAMS x >
b XREADGROUP GROUP g one BLOCK 0 STREAMS s >
b XREADGROUP GROUP g one BLOCK x STREAMS x >
b XREADGROUP GROUP g one BLOCK -1 STREAMS x >
b XGROUP CREATE x g 0 MKSTREAM
b XGROUP CREATE x h 0
b XGROUP CREATE y g 0 MKSTREAM
b XREADGROUP GROUP g one BLOCK 1 STREAMS x >
b XREADGROUP GROUP g one BLOCK 0 STREAMS x 0
b XREADGROUP GROUP g one BLOCK 0 STREAMS x y > 0
a XREADGROUP GROUP g one COUNT 1 BLOCK 0 STREAMS x > …
c XREADGROUP GROUP g two COUNT 1 BLOCK 0 STREAMS y x > > …
b XADD x 1-1 f v
a
b XADD x 2-1 f v g w
c
a XREADGROUP GROUP h one BLOCK 0 NOACK STREAMS x >
b XPENDING x g
b XPENDING x h
a XREADGROUP GROUP h one BLOCK 0 STREAMS x > …
c XREADGROUP GROUP g two BLOCK 0 STREAMS x > …
b XADD x 3-1 f v
a
c
a XREADGROUP GROUP g one BLOCK 0 STREAMS x > …
b MULTI; XADD x 4-1 a 1; XADD x 4-2 b 2; XADD y 1-1 c 3; EXEC
a
b XREADGROUP GROUP g one BLOCK 0 COUNT 1 STREAMS x y > >
a XREADGROUP GROUP g one BLOCK 0 STREAMS x > …
b XADD x 5-1 a 1
a
b XADD x 5-2 a 1; XADD x 5-3 a 1
b XACK x g 1-1 2-1 3-1 4-1 4-2 5-1 5-2 5-3
b XREADGROUP GROUP g one BLOCK 0 STREAMS x >
b XINFO GROUPS x
a XREADGROUP GROUP g one BLOCK 0 STREAMS x > …
c XREADGROUP GROUP g two BLOCK 0 STREAMS x > …
d XREADGROUP GROUP h two BLOCK 30 STREAMS x > …
d
b XGROUP DESTROY x g
a
c
a XREADGROUP GROUP g one BLOCK 0 STREAMS y > …
b DEL y
a
b XGROUP CREATE y g 0 MKSTREAM
a XREADGROUP GROUP g one BLOCK 0 STREAMS y > …
b SET y string
a
b DEL y
b XGROUP CREATE y g 0 MKSTREAM
a XREADGROUP GROUP g one BLOCK 0 STREAMS y > …
b XGROUP CREATE z g 0 MKSTREAM
b XADD z 1-1 a 1
b RENAME z y
a
a XREADGROUP GROUP g one BLOCK 0 STREAMS y > …
b FLUSHALL
a
b XGROUP CREATE x g 0 MKSTREAM
b XADD x 1-1 a 1
b MULTI; XREADGROUP GROUP g one BLOCK 0 STREAMS x >; XREADGROUP GROUP g one BLOCK 0 STREAMS x >; EXEC
a PING; XREADGROUP GROUP g one BLOCK 0 STREAMS x >; PING …
b XADD x 2-1 b 2
a
b CLIENT UNBLOCK 123456
b CLIENT UNBLOCK x
b CLIENT UNBLOCK 1 WHAT
""".strip().splitlines()


def waits(observer, name):
    lines = observer.ask("CLIENT", "LIST").splitlines()
    return any(b" name=%s " % name.encode() in line and b" flags=b " in line for line in lines)


def is_same(heard, expected):
    """Redis 7.0 names the key and group that are missing, or says UNBLOCKED, which later versions do not."""
    return heard == expected or (expected.startswith((b"-NOGROUP", b"-UNBLOCKED the stream")) and
                                 heard.startswith((b"-NOGROUP", b"-WRONGTYPE")))


def talk(version, ours, theirs):
    pending = {}
    for line in TALK:
        who, _, rest = line.partition(" ")
        begins = rest.endswith(" …")
        commands = [command.split() for command in rest.removesuffix(" …").split("; ") if command]
        for clients in (ours, theirs):
            clients[who].send(b"".join(encode(command) for command in commands))
            if begins and not any(brief in rest for brief in (" 0.05;", " BLOCK 50 ", " BLOCK 30 ")):
                eventually(f"the client waits: {line}", lambda c=clients: waits(c["d"], who))
        if begins:
            pending[who] = len(commands)
            continue
        for _ in range(len(commands) or pending[who]):
            heard, expected = ours[who].raw(), theirs[who].raw()
            check(is_same(heard, expected), f"RESP {version}, `{line}`: {who} hears {heard}, and from Redis {expected}")


def answers_are_those_of_redis(build):
    with Cluster(build, 3) as cluster, Redis(free_ports(1)[0]) as redis:
        leader = cluster.start()
        can_wait(cluster)
        for version in "23":
            for node in (leader, cluster.followers()[0]):
                ours, theirs = ({name: Resp(port) for name in "abcd"} for port in (node.client_port, redis.port))
                for clients in (ours, theirs):
                    for name, client in clients.items():
                        client.ask("HELLO", version, "SETNAME", name)
                    clients["a"].ask("FLUSHALL")
                talk(version, ours, theirs)
                for client in [*ours.values(), *theirs.values()]:
                    client.close()


def can_wait(cluster):
    """In a new cluster, this waits until all nodes know that none is older."""
    for node in cluster.nodes:
        with Resp(node.client_port, timeout=20) as client:
            check(client.ask("BLPOP", "none", "0.001") in (b"*-1\r\n",), "clients can wait")


def begin_to_wait(observer, node, *command):
    """A client of the node that has asked for it, and waits."""
    client = Resp(node.client_port)
    name = f"client-{client.socket.getsockname()[1]}"
    client.ask("CLIENT", "SETNAME", name)
    client.send(encode(command))
    eventually("the client waits", lambda: waits(observer, name))
    return client


def what_comes_for_who_has_left_returns(home, observer, other):
    """Clients leave while their node stands still, and the leader serves them. It is all there again, in its order."""
    gone = [begin_to_wait(observer, home, *command) for command in
            (("BLMPOP", "0", "1", "left", "LEFT", "COUNT", "2"), ("BRPOP", "right", "0"), ("BZPOPMIN", "ranks", "0"),
             ("BRPOP", "brief", "0"), ("BZPOPMIN", "brief ranks", "0"))]
    observer.ask("SET", "told", "x")  # on the same way, so the leader knows of all three
    home.pause()
    for client in gone:
        client.close()
    other.ask_all([("RPUSH", "left", "a", "b", "c"), ("RPUSH", "right", "a", "b", "c"), ("ZADD", "ranks", "1.5", "a", "2", "b")])
    other.ask_all([("MULTI",), ("RPUSH", "brief", "a"), ("EXPIRE", "brief", 1000), ("ZADD", "brief ranks", 1, "a"),
                   ("EXPIRE", "brief ranks", 1000), ("EXEC",)])
    left = other.ask_all([("LLEN", "left"), ("LLEN", "right"), ("ZCARD", "ranks"), ("EXISTS", "brief", "brief ranks")])
    check(left == [b":1\r\n", b":2\r\n", b":1\r\n", b":0\r\n"], f"they are served: {left}")
    home.resume()
    for key in ("left", "right"):
        eventually(f"`{key}` is whole", lambda k=key: other.value("LRANGE", k, 0, -1) == [b"a", b"b", b"c"])
    for key in ("brief", "brief ranks"):
        eventually(f"`{key}` is back", lambda k=key: other.value("EXISTS", k) == 1)
        check(900 < other.value("TTL", key) <= 1000, f"`{key}` lives no longer than it should")
    eventually("`ranks` is whole", lambda: other.value("ZRANGE", "ranks", 0, -1, "WITHSCORES") == [b"a", b"1.5", b"b", b"2"])


def many_elements_return_in_their_order(home, observer, other):
    """Those of several clients, and more than one command may have. One has no list to return to."""
    for first in range(0, 70000, 10000):
        other.ask("RPUSH", "all", *range(first, first + 10000))
    gone = [begin_to_wait(observer, home, *command) for command in
            (*[("BLPOP", "few", 0)] * 3, ("BLPOP", "retyped", 0), ("BLMPOP", 0, 1, "many", "LEFT", "COUNT", 70000))]
    observer.ask("SET", "told", "x")
    home.pause()
    for client in gone:
        client.close()
    other.ask_all([("RPUSH", "few", *"abcde"), ("RPUSH", "retyped", "a"), ("SET", "retyped", "x"), ("RENAME", "all", "many")])
    eventually("they are served", lambda: other.value("EXISTS", "many") == 0)
    home.resume()
    eventually("all return", lambda: (other.value("LLEN", "few"), other.value("LLEN", "many")) == (5, 70000))
    few = b"".join(other.value("LRANGE", "few", 0, -1))
    check(few == b"abcde", f"those of several clients are in their order: {few}")
    for first in range(0, 70000, 1000):
        check(other.value("LINDEX", "many", first) == b"%d" % first, "so are those of one")
    eventually("the loss is logged", lambda: home.grep("an element is lost"))


def who_asks_and_hangs_up_takes_nothing(home, observer, other):
    """The node reads the request when it knows already that the client has gone."""
    for _ in range(20):
        with Resp(home.client_port) as client:
            client.send(encode(("BLPOP", "k", "0")))
    eventually("nobody waits", lambda: b" flags=b " not in observer.ask("CLIENT", "LIST"))
    other.ask("RPUSH", "k", *range(30))
    eventually("all is there", lambda: other.value("LLEN", "k") == 30)


def requests_behind_a_wait_hide_no_end(home, observer, other):
    """They are more than the sockets hold. Those of a client that stays are answered."""
    behind = [("SET", "behind", "x" * 100000)] * 10 + [("BLPOP", "none", 0.001), ("STRLEN", "behind")]
    gone, stays = (begin_to_wait(observer, home, "BLPOP", "long", 0) for _ in range(2))
    for client in (gone, stays):
        client.send(b"".join(map(encode, behind)))
    gone.close()
    eventually("one waits", lambda: observer.ask("CLIENT", "LIST").count(b" flags=b ") == 1)
    other.ask("RPUSH", "long", "a")
    heard = [stays.raw() for _ in range(1 + len(behind))]
    check([parse(heard[0]), *heard[1:]] == [[b"long", b"a"], *[b"+OK\r\n"] * 10, b"*-1\r\n", b":100000\r\n"],
          f"it is served, and then the rest: {heard}")


def a_long_wait_that_is_told_in_parts_spoils_no_other(home, observer, other):
    """Its client leaves before the leader has heard the whole call."""
    begin_to_wait(observer, home, "BLPOP", *(f"{i:01000}" for i in range(1000)), "0").close()
    client = begin_to_wait(observer, home, "BLPOP", "next", "0")
    other.ask("RPUSH", "next", "a")
    answer = client.raw()
    check(answer == b"*2\r\n$4\r\nnext\r\n$1\r\na\r\n", f"the next client is served: {answer}")


def clients_that_leave_harm_nobody(build):
    with Cluster(build, 3, CALM) as cluster:
        leader = cluster.start()
        can_wait(cluster)
        home = cluster.followers()[0]
        with Resp(home.client_port) as observer, Resp(leader.client_port) as other:
            for scene in (what_comes_for_who_has_left_returns, many_elements_return_in_their_order,
                          who_asks_and_hangs_up_takes_nothing,
                          requests_behind_a_wait_hide_no_end, a_long_wait_that_is_told_in_parts_spoils_no_other):
                scene(home, observer, other)


def one_pop_is_logged_for_one_element(cluster, observer, other):
    leader, home = cluster.leader(), cluster.followers()[0]
    for wait, key, push in (("BRPOP", "herd of a list", ("LPUSH", "x")), ("BZPOPMIN", "herd of a set", ("ZADD", 1, "x"))):
        herd = [begin_to_wait(observer, home, wait, key, 0) for _ in range(5)]
        observer.ask("SET", "told", "x")
        other.ask(push[0], key, *push[1:])
        check(key.encode() in herd[0].raw(), "the oldest is served")
        named = sum(file.read_bytes().count(key.encode()) for file in leader.data().rglob("*") if file.is_file())
        check(named == 2, f"the log has the push and one {wait}: {named} calls")


def no_null_while_a_key_has_elements(cluster, _observer, other):
    """Nothing commits, so the leader sees the one element of `hot` for both clients."""
    other.ask_all([("RPUSH", "hot", "a"), ("RPUSH", "full", "b", "c")])
    leader, followers = cluster.leader(), cluster.followers()
    for node in followers:
        node.pause()
    clients = [begin_to_wait(other, leader, "BLPOP", "hot", "full", 0) for _ in range(2)]
    for line in other.ask("CLIENT", "LIST").splitlines():
        if b" flags=b " in line:
            other.ask("CLIENT", "UNBLOCK", line.split()[0].removeprefix(b"id="))  # their time is over
    last = Resp(leader.client_port)
    last.send(encode(("LPOP", "full")))
    other.ask("PING")
    for node in followers:
        node.resume()
    heard = [parse(client.raw()) for client in (*clients, last)]
    check(heard == [[b"hot", b"a"], [b"full", b"b"], b"c"], f"each gets the first element that there is: {heard}")


def a_write_that_brings_nothing_costs_no_turn(cluster, _observer, other):
    for nothing in ([("LPUSHX", "k", "no")], [("RPOPLPUSH", "none", "k")], [("MULTI",), ("RPUSH", "k", "no"), ("EXEC",)]):
        clients = [begin_to_wait(other, cluster.leader(), "BLPOP", "k", 0) for _ in range(2)]
        other.ask_all([("WATCH", "changed"), ("INCR", "changed")])
        other.ask_all([*nothing, ("RPUSH", "k", "a")])
        other.ask("RPUSH", "k", "b")
        heard = [parse(client.raw())[1] for client in clients]
        check(heard == [b"a", b"b"], f"after {nothing}, the oldest is served first: {heard}")


def a_silent_node_is_passed_over(cluster, observer, other):
    leader, home = cluster.leader(), cluster.followers()[0]
    frozen = begin_to_wait(observer, home, "BLPOP", "k", 0)
    observer.ask("SET", "told", "x")
    live = begin_to_wait(other, leader, "BLPOP", "k", 0)
    home.pause()
    time.sleep((CALM["ElectionMinMs"] + 3 * CALM["HeartbeatMs"]) / 1000)  # that is the fault; the link outlasts it
    other.ask("RPUSH", "k", "a", "b")
    heard = parse(live.raw())[1]
    home.resume()
    check(heard == b"a", f"the client of a node that lives comes first: {heard}")
    check(parse(frozen.raw())[1] == b"b", "the other one is served when its node is back")


def a_move_feeds_the_next_wait_at_once(cluster, _observer, other):
    clients = [begin_to_wait(other, cluster.leader(), *command) for command in
               (("BLMOVE", "k", "l", "LEFT", "LEFT", 0), ("BLMOVE", "l", "m", "LEFT", "LEFT", 0), ("BLPOP", "m", 0))]
    late = other.ask_all([("RPUSH", "k", "a"), ("LPOP", "l"), ("LPOP", "m")])[1:]
    check(late == [b"$-1\r\n"] * 2, f"nothing is left for those who did not wait: {late}")
    check(parse(clients[-1].raw()) == [b"m", b"a"], "the last one has it")


def waits_are_served_in_turn(build):
    with Cluster(build, 3, CALM) as cluster:
        leader = cluster.start()
        can_wait(cluster)
        with Resp(cluster.followers()[0].client_port) as observer, Resp(leader.client_port) as other:
            for scene in (one_pop_is_logged_for_one_element,
                          no_null_while_a_key_has_elements,
                          a_write_that_brings_nothing_costs_no_turn,
                          a_silent_node_is_passed_over,
                          a_move_feeds_the_next_wait_at_once):
                scene(cluster, observer, other)


def a_full_store_stops_no_pop(build):
    with Cluster(build, 3, CALM, limits={"StoreBytes": 8 << 20}) as cluster:
        leader = cluster.start()
        can_wait(cluster)
        home = cluster.followers()[0]
        with Resp(home.client_port) as observer, Resp(leader.client_port) as other:
            other.ask_all([("RPUSH", "first", "a"), ("RPUSH", "second", "b" * 5000)])
            mover = begin_to_wait(observer, home, "BLMOVE", "k", "work", "LEFT", "LEFT", 0)
            popper = begin_to_wait(observer, home, "BLPOP", "k", 0)
            gone = begin_to_wait(observer, home, "BLPOP", "back", 0)
            observer.ask("SET", "told", "x")

            def fill():
                """The reserve too."""
                for size in (100000, 1000, 1):
                    while other.ask("EVAL", "#!lua flags=allow-oom\nreturn redis.call('rpush', 'ballast', ARGV[1])",
                                    0, "x" * size).startswith(b":"):
                        pass

            fill()
            answer = other.ask("BLMOVE", "ballast", "work", "LEFT", "LEFT", 0)
            check(answer.startswith(b"-OOM memory (StoreBytes)"), f"BLMOVE is refused at once: {answer[:80]}")
            other.ask("RENAME", "first", "k")
            check(mover.raw() == answer, "so is one that has waited")
            check(parse(popper.raw()) == [b"k", b"a"], "and the next client gets the element")
            home.pause()
            gone.close()
            other.ask("RENAME", "second", "back")
            eventually("it is served", lambda: other.value("EXISTS", "back") == 0)
            fill()
            home.resume()
            eventually("the element returns", lambda: other.value("LLEN", "back") == 1)


def a_wait_outlasts_a_time_without_a_leader(build):
    with Cluster(build, 3) as cluster:
        cluster.start()
        can_wait(cluster)
        home, *others = cluster.nodes
        with Resp(home.client_port) as observer:
            worker = begin_to_wait(observer, home, "BLPOP", "k", 0)
            reader = begin_to_wait(observer, home, "XREAD", "BLOCK", 0, "STREAMS", "s", "$")
            observer.ask("SET", "told", "x")
            for node in others:
                node.kill()
            check(reader.raw().startswith(b"-CLUSTERDOWN"), "who only reads is sent away")
            others[0].start()
            eventually("there is a leader", lambda: ask_anew(home.client_port, "EXISTS", "k") == b":0\r\n")
            ask_anew(home.client_port, "RPUSH", "k", "a")
            answer = worker.raw()
            check(answer == b"*2\r\n$1\r\nk\r\n$1\r\na\r\n", f"the worker has gone on waiting: {answer}")


if __name__ == "__main__":
    compared = [answers_are_those_of_redis] if shutil.which("redis-server") else []
    run(*compared, clients_that_leave_harm_nobody, waits_are_served_in_turn, a_full_store_stops_no_pop,
        a_wait_outlasts_a_time_without_a_leader, seconds=120)
