#!/usr/bin/env python3
"""Messages: answered as Redis does, and told to all who have subscribed, at any node: each once, in one order, or
the connection ends."""

import shutil
import threading
import time
from contextlib import ExitStack

from cluster import CALM, Cluster, check, eventually, free_ports, run
from redis_test import Redis
from resp import Refused, Resp, encode, parse

# Who says what. `a` listens, `b` publishes.
TALK = """
a SUBSCRIBE x y x
b PUBLISH x hello
b PUBLISH z nobody
a GET k
a PING
a PING hi
a PSUBSCRIBE x* [xy] ?? x*
b PUBLISH xy two
b PUBLISH x three
b PUBLISH y
b PUBLISH x a b
b PUBSUB NUMSUB x y z
b PUBSUB NUMSUB
b PUBSUB NUMPAT
b PUBSUB CHANNELS y*
b PUBSUB CHANNELS [
b PUBSUB SHARDCHANNELS
b PUBSUB NUMPAT x
b PUBSUB WHAT
a UNSUBSCRIBE z
a UNSUBSCRIBE x y
a PUNSUBSCRIBE x*
a PUNSUBSCRIBE [xy] ??
a PUNSUBSCRIBE
a UNSUBSCRIBE
a GET k
a SSUBSCRIBE s t
a SUBSCRIBE s
b SPUBLISH s sharded
b PUBLISH s plain
b SPUBLISH u nobody
b PUBSUB SHARDNUMSUB s t u
b PUBSUB SHARDCHANNELS s
a SUNSUBSCRIBE t
a SUNSUBSCRIBE
a SUNSUBSCRIBE
a SUNSUBSCRIBE q
a UNSUBSCRIBE
a SUBSCRIBE m
b MULTI; PUBLISH m 1; SET k v; PUBLISH m 2; EXEC
b MULTI; PUBLISH m never; DISCARD
b WATCH k; SET k w
b MULTI; PUBLISH m never; EXEC
b EVAL redis.call('publish','m','s')redis.call('spublish','m','')return{redis.call('publish','m',ARGV[1])>=0} 0 t
b EVAL_RO return{redis.pcall('publish','m','s').err~=nil} 0
b EVAL return{redis.pcall('subscribe','m')} 0
b PUBLISH m last
a RESET
a GET k
b PUBLISH m nobody
""".strip().splitlines()


def until_ping(client, word):
    """Everything that comes before the answer to a PING."""
    heard = []
    client.send(encode(["PING", word]))
    while word not in (answer := client.raw()):
        heard.append(answer)
    return heard


def talk(version, ours, theirs):
    for i, line in enumerate(TALK):
        who, rest = line.split(" ", 1)
        word = b"<%d>" % i
        for clients in (ours, theirs):
            clients[who].send(b"".join(encode(command.split()) for command in rest.split("; ")))
        for name, redis in theirs.items():
            expected = until_ping(redis, word)
            heard = [ours[name].raw() for _ in expected]
            # Redis tells a message of several patterns in any order.
            check(sorted(heard) == sorted(expected), f"RESP {version}, `{line}`: {name} hears {heard}, and in Redis {expected}")


def answers_are_those_of_redis(build):
    with Cluster(build, 3) as cluster, Redis(free_ports(1)[0]) as redis:
        leader = cluster.start()
        can_publish(cluster)
        for version in "23":
            for node in (leader, cluster.followers()[0]):
                port = node.client_port
                with Resp(port) as a, Resp(port) as b, Resp(redis.port) as c, Resp(redis.port) as d:
                    for client in (a, b, c, d):
                        client.ask("HELLO", version)
                        client.ask("DEL", "k")
                    talk(version, {"a": a, "b": b}, {"a": c, "b": d})


def subscribers_are_counted_at_all_nodes(build):
    with Cluster(build, 3) as cluster, ExitStack() as all_clients:
        cluster.start()
        can_publish(cluster)
        clients = [[all_clients.enter_context(Resp(node.client_port)) for _ in range(3)] for node in cluster.nodes]
        for i, (one, other, _) in enumerate(clients):
            one.ask("SUBSCRIBE", "x", "")
            other.ask("SSUBSCRIBE", "x", f"only{i}")
        for _ in range(20):
            for _, _, asker in clients:
                asker.send(encode(["PUBSUB", "NUMSUB", "x", "", "y"]) + encode(["PUBSUB", "SHARDNUMSUB", "only1", "x"]) + encode(["PING"]))
            for _, _, asker in clients:
                heard = [asker.raw() for _ in range(3)]
                check(heard == [b"*6\r\n$1\r\nx\r\n:3\r\n$0\r\n\r\n:3\r\n$1\r\ny\r\n:0\r\n",
                                b"*4\r\n$5\r\nonly1\r\n:1\r\n$1\r\nx\r\n:3\r\n", b"+PONG\r\n"], f"all are counted: {heard}")
        asker = clients[0][2]
        check(asker.ask("PUBSUB", "NUMSUB", *["x" * 1000] * 70)[:4] == b"-ERR", "too many names are refused")
        cluster.nodes[1].kill()
        eventually("a node that is gone does not count", lambda: asker.value("PUBSUB", "NUMSUB", "x") == [b"x", 2])


def a_question_of_a_client_that_is_gone_holds_up_nobody(build):
    """Nobody takes the answers to it. They would count for 0.5 s; the next question does not wait for that."""
    with Cluster(build, 3, CALM) as cluster:
        cluster.start()
        can_publish(cluster)
        node, other = cluster.nodes[:2]
        seconds = []
        with Resp(node.client_port) as asker:
            for _ in range(3):
                with Resp(node.client_port) as gone:
                    number = gone.value("CLIENT", "ID")
                    other.pause()
                    gone.send(encode(["PING"]) + encode(["PUBSUB", "NUMSUB", "x"]))
                    gone.raw()
                    check(asker.value("CLIENT", "KILL", "ID", str(number)) == 1, "the client is gone")
                other.resume()
                began = time.monotonic()
                check(asker.value("PUBSUB", "NUMSUB", "x") == [b"x", 0], "the next one is answered")
                seconds.append(time.monotonic() - began)
        check(min(seconds) < 0.25, f"at once: {seconds}")


# What a subscriber to all events is told of.
CHANGES = """
SET a 1; SET a 2 EX 1000; SET a 3 KEEPTTL; SET a 4 NX; SET b 5 XX; SET a 6 GET; SETEX a 100 7; PSETEX a 100000 8; SETNX a 9; SETNX b 9
GETSET a 1; MSET a 1 b 2 a 3; MSETNX a 1 c 2; MSETNX d 1 e 2; APPEND a x; APPEND f x; SETRANGE a 1 y; SETRANGE a 1 ; INCR n; DECRBY n 5
INCRBYFLOAT n 0.5; SETBIT bits 7 1; SETBIT bits 7 1; BITOP OR dest bits a; BITOP OR dest none; BITFIELD bits SET u8 0 5 GET u8 0
EXPIRE a 100; EXPIRE a 100 NX; EXPIREAT a 1; EXPIRE nobody 5; EXPIRE b 100; PERSIST b; PERSIST b; GETEX b EX 50; GETEX b PERSIST; GETEX b
SETRANGE long 3000 x; SETRANGE long 5 y; SETBIT long 7 1; APPEND long x; EXPIRE long 100; PERSIST long; DEL long
HSET hash a 1 b 2; HSETNX hash a 3; HINCRBY hash a 1; HINCRBYFLOAT hash a 0.5; HDEL hash a none; HDEL hash b; HDEL hash b; HSET a f v
SADD set a b; SADD set a; SMOVE set other a; SREM set b; SUNIONSTORE both other; SINTERSTORE both other other; SPOP both
SDIFFSTORE none other other; SUNIONSTORE both other; SDIFFSTORE both other other; EXPIRE other 100; SADD other b; DEL other
RENAME b c; RENAMENX c d; RENAMENX c g; RENAME none c; COPY g h; COPY g h; COPY g h REPLACE; COPY g g2 DB 3; MOVE h 3; MOVE h 3
DEL g h g; UNLINK none; GETDEL d; GETDEL d; SWAPDB 3 4; SELECT 4; DEL g2; SELECT 0; MULTI; SET x 1; DEL x; EXEC; MULTI; SET x 1; DISCARD
EVAL redis.call('set','s',1)redis.call('expire','s',100)return{redis.call('incr','s')} 0; FLUSHDB; SET last 1; FLUSHALL
""".replace("\n", ";").split(";")


def events_are_those_of_redis(build):
    with Cluster(build, 3) as cluster, Redis(free_ports(1)[0]) as redis:
        cluster.start()
        can_publish(cluster)
        with Resp(cluster.followers()[0].client_port) as events, Resp(cluster.leader().client_port) as client, \
                Resp(redis.port) as expected, Resp(redis.port) as other, Resp(cluster.leader().client_port) as all_else:
            check(events.value("CONFIG", "GET", "notify-keyspace-*")[1] == b"AKE", "at first all are told")
            all_else.ask("PSUBSCRIBE", "*")
            for setting in ("KEA", "KEx$n", "Eg", "Kg", ""):
                for one in (events, expected):
                    one.ask("RESET")
                    one.ask("CONFIG", "SET", "notify-keyspace-events", setting)
                check(events.ask("CONFIG", "GET", "notify-keyspace-events") ==
                      expected.ask("CONFIG", "GET", "notify-keyspace-events"), f"the setting '{setting}' is told")
                for one in (events, expected):
                    one.ask("PSUBSCRIBE", "*" if setting else "__key*")
                for line in CHANGES:
                    command = line.strip(" ").split(" ") if line.strip() else ["PING"]
                    check((answer := client.ask(*command)) == other.ask(*command), f"`{line}` answers {answer}")
                    for name in until_ping(expected, b"sentinel"):
                        check((heard := events.raw()) == name, f"'{setting}', `{line}`: {heard}, and in Redis {name}")
            check(events.ask("CONFIG", "SET", "notify-keyspace-events", "q")[:1] == b"-", "unknown letters are refused")
            events.ask("RESET")
            events.ask("CONFIG", "SET", "notify-keyspace-events", "Ex")
            events.ask("SUBSCRIBE", "__keyevent@0__:expired")
            client.ask("SET", "brief", "v", "PX", 20)
            check(parse(events.raw())[2] == b"brief", "a key expires")
            client.ask("PUBLISH", "end", "")
            check(parse(all_else.raw())[2] == b"end", "who listens to everything is told no events")


def can_publish(cluster):
    """In a new cluster, the first message waits until all nodes know that none is older."""
    for node in cluster.nodes:
        with Resp(node.client_port, timeout=20) as client:
            check(client.value("PUBLISH", "warm-up", "") == 0, "messages can be published")


class Listener:
    """Hears one channel until its connection ends."""

    def __init__(self, node):
        self.node = node
        self.heard = []
        self.client = Resp(node.client_port, timeout=120)
        check(parse(self.client.ask("SUBSCRIBE", "news")) == [b"subscribe", b"news", 1], "it has subscribed")
        self.thread = threading.Thread(target=self.listen)
        self.thread.start()

    def listen(self):
        try:
            while True:
                self.heard.append(parse(self.client.raw())[2])
        except OSError:
            pass
        except AssertionError:  # the end of the connection, or of the test
            pass

    def end(self):
        if self.thread.is_alive():
            self.client.finish()
        self.thread.join()
        self.client.close()


def all_hear_the_same_though_leaders_die(build):
    """Whoever publishes, and by whatever node. A message whose publisher got no answer may come, but then to all."""
    with Cluster(build, 3) as cluster:
        cluster.start()
        can_publish(cluster)
        listeners = [Listener(node) for node in cluster.nodes for _ in range(3)]
        acknowledged = []
        for number in range(6):
            leader = cluster.leader()
            clients = [Resp(node.client_port, timeout=15) for node in cluster.nodes]
            stop = threading.Event()

            def publish(i, client, round_=number, stopped=stop):
                sequence = 0
                while not stopped.is_set():
                    message = b"%d %d %d" % (round_, i, sequence)
                    sequence += 1
                    try:
                        client.value("PUBLISH", "news", message)
                        acknowledged.append(message)
                    except Refused:
                        pass
                    except (OSError, AssertionError):
                        return

            threads = [threading.Thread(target=publish, args=pair) for pair in enumerate(clients)]
            for thread in threads:
                thread.start()
            before = len(acknowledged)
            eventually("messages go on", lambda n=before: len(acknowledged) > n + 200, 30)
            if number % 2 == 0:
                leader.kill()
                before = len(acknowledged)
                eventually("and under the next leader", lambda n=before: len(acknowledged) > n + 200, 30)
            stop.set()
            for thread in threads:
                thread.join()
            for client in clients:
                client.close()
            cluster.start()
            listeners += [Listener(node) for node in cluster.nodes if node is leader]
        with Resp(cluster.leader().client_port) as client:
            client.value("PUBLISH", "news", b"the end")
        for listener in listeners:
            eventually("the last message comes to all who are still there",
                       lambda l=listener: not l.thread.is_alive() or l.heard[-1:] == [b"the end"])
        for listener in listeners:
            listener.end()
        judge([listener.heard for listener in listeners], acknowledged)


def judge(heard, acknowledged):
    """Each has heard a piece of one history, without a gap. Together they have heard what was acknowledged."""
    history = []
    for one in sorted(heard, key=len, reverse=True):
        check(len(set(one)) == len(one), "nobody hears a message twice")
        history = merged(history, one)
    missing = set(acknowledged) - set(history)
    check(not missing, f"all hear what was acknowledged: {len(missing)} of {len(acknowledged)} are missing")


def merged(history, piece):
    if not piece or not history:
        return history or piece
    places = {message: i for i, message in enumerate(history)}
    if piece[0] not in places:
        check(history[0] in piece, f"all hear the same: {piece[0]} is missing")
        return merged(piece, history)
    begin = places[piece[0]]
    common = min(len(piece), len(history) - begin)
    check(history[begin:begin + common] == piece[:common], "all hear the same messages in the same order")
    return history + piece[common:]


def who_does_not_read_is_closed(build):
    """And the others hear all."""
    with Cluster(build, 1, limits={"OutputBytes": 2 << 20}) as cluster:
        port = cluster.start().client_port
        can_publish(cluster)
        with Resp(port) as slow, Resp(port) as quick, Resp(port) as client:
            for listener in (slow, quick):
                listener.ask("SUBSCRIBE", "news")
            count = 0
            while client.value("PUBLISH", "news", b"%08d" % count + 60000 * b"x") == 2:
                check(parse(quick.raw())[2][:8] == b"%08d" % count, "who reads hears all")
                count += 1
                check(count < 10000, "who does not read is closed in the end")
            numbers = []
            try:
                while True:
                    numbers.append(int(parse(slow.raw())[2][:8]))
            except (OSError, AssertionError):
                pass
            check(numbers == list(range(len(numbers))), "and has missed none before")


def a_node_that_starts_tells_nothing_old(build):
    """It applies its log again, and has clients before it knows how much of that was committed."""
    with Cluster(build, 3) as cluster:
        cluster.start()
        can_publish(cluster)
        with Resp(cluster.leader().client_port) as client:
            client.value("PUBLISH", "+49 30 1", "old")
        for node in cluster.nodes:
            node.kill()
        first, *others = cluster.nodes
        first.start()
        eventually("it has clients", first.status)
        with ExitStack() as stack:
            def subscribe():
                listener = stack.enter_context(Resp(first.client_port, timeout=30))
                listener.send(encode(["SUBSCRIBE", "+49 30 1"]))
                return listener

            listener = subscribe()
            for node in others:
                node.start()
            while (answer := listener.raw()).startswith(b"-CLUSTERDOWN"):
                listener = subscribe()
            check(parse(answer) == [b"subscribe", b"+49 30 1", 1], "it has subscribed")
            with Resp(cluster.leader().client_port) as client:
                client.value("PUBLISH", "+49 30 1", "new")
            check((heard := parse(listener.raw()))[2] == b"new", f"it is told what is new: {heard}")


def who_listens_to_a_removed_node_is_closed(build):
    """It will never hear of a message again."""
    with Cluster(build, 3) as cluster:
        leader = cluster.start()
        can_publish(cluster)
        removed, other = cluster.followers()
        with Resp(removed.client_port) as here, Resp(other.client_port) as there, leader.connect() as operator:
            for listener in (here, there):
                listener.ask("SUBSCRIBE", "news")
            answer = operator.ask(b"member remove %d\r\n" % removed.id)
            check(not answer.is_error, f"the node is removed: {answer}")
            eventually("who listens there is closed", here.at_end, 30)
            with Resp(leader.client_port) as client:
                client.value("PUBLISH", "news", "still here")
            check(parse(there.raw())[2] == b"still here", "the others go on")
        cluster.forget(removed)


def who_subscribes_at_a_deposed_leader_is_answered(build):
    """Whether it may lead on, it cannot ask while the others are paused."""
    with Cluster(build, 3, CALM) as cluster:
        leader = cluster.start()
        others = cluster.followers()
        with Resp(leader.client_port) as client:
            client.value("PING")
            for node in others:
                node.pause()
            client.send(encode(["SUBSCRIBE", "news"]))
            eventually("it leads no more", lambda: leader.status()["role"] != "leader")
            for node in others:
                node.resume()
            answer = client.raw()
            check(answer == b"*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n", f"the subscription is confirmed: {answer!r}")


if __name__ == "__main__":
    compared = [answers_are_those_of_redis, events_are_those_of_redis] if shutil.which("redis-server") else []
    run(*compared, subscribers_are_counted_at_all_nodes, a_question_of_a_client_that_is_gone_holds_up_nobody,
        who_does_not_read_is_closed, a_node_that_starts_tells_nothing_old, who_listens_to_a_removed_node_is_closed,
        who_subscribes_at_a_deposed_leader_is_answered, all_hear_the_same_though_leaders_die, seconds=150)
