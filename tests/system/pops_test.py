#!/usr/bin/env python3
"""At-least-once pops on a real kernel: what confirms a delivery and what returns the element, and that held
elements are kept as data is. The simulator has them under faults, and jobs_test.py with real workers."""

import select
import signal

from backup_test import Clusters, done, file_of, start_restored
from cluster import CALM, Cluster, check, eventually, patience, run
from full_store_test import LIMIT, fill
from resp import Resp, encode

HOLDING = {**CALM, "Pops": "at-least-once"}


def start(cluster):
    leader = cluster.start()
    eventually("pops are held", lambda: all(node.status()["pops"] == "at-least-once" for node in cluster.nodes))
    return leader


def until_held(node, count):
    eventually(f"{count} elements are held", lambda: (node.status() or {}).get("elements_held") == str(count))


def until_returned(node):
    until_held(node, 0)
    with Resp(node.client_port) as boss:
        check(boss.value("LRANGE", "jobs", 0, -1) == [b"a"], "the job has returned")


def pop_unread(node, *command):
    """A connection whose system has acknowledged the reply, which nobody has read."""
    client = Resp(node.client_port)
    client.send(encode(command))
    check(select.select([client.socket], [], [], patience(5))[0], "the reply arrives")
    return client


def only_a_client_that_has_read_confirms(build):
    with Cluster(build, 3, HOLDING) as cluster:
        leader = start(cluster)
        for node in (leader, cluster.followers()[0]):
            returned = int(node.status()["elements_returned"])
            with Resp(node.client_port) as boss, Resp(node.client_port) as worker:
                boss.ask("RPUSH", "jobs", "a", "b", "c", "d")
                check(worker.value("BLPOP", "jobs", 0) == [b"jobs", b"a"], "a worker gets its job")
                worker.ask("PING")
                with Resp(node.client_port) as once:
                    check(once.value("BLPOP", "jobs", 0) == [b"jobs", b"b"], "so does one that then closes")
                pop_unread(node, "BLMPOP", 0, 1, "jobs", "LEFT", "COUNT", 2).close()
                until_held(node, 0)
                check(boss.value("LRANGE", "jobs", 0, -1) == [b"c", b"d"], "only what nobody has read returns")
                check(int(node.status()["elements_returned"]) == returned + 2, "and is counted")

                pops = [("BLPOP", "jobs", 0)] * 2
                check(all(reply.startswith(b"*2") for reply in worker.ask_all(pops)), "pops may be pipelined")
                worker.ask("QUIT")
                worker.close()
                until_held(node, 0)
                check(boss.value("LLEN", "jobs") == 0, "the close confirms them all")


def a_close_after_a_failover_confirms_nothing(build):
    """As Celery does when a request on another connection has failed with the leader."""
    with Cluster(build, 3, {"Pops": "at-least-once"}) as cluster:
        leader = start(cluster)
        node = cluster.followers()[0]
        with Resp(node.client_port) as boss:
            boss.ask("RPUSH", "jobs", "a")
            with Resp(node.client_port) as worker:
                worker.ask("BLPOP", "jobs", 0)
                leader.kill()
                eventually("its node has noticed", lambda: str(leader.id) not in node.status().get("links", ""))
            check(boss.value("BLPOP", "jobs", 4) == [b"jobs", b"a"], "the job returns")


def a_close_after_a_silent_failover_confirms_nothing(build):
    """No link breaks: the leader only stands still."""
    with Cluster(build, 3, {"Pops": "at-least-once"}) as cluster:
        leader = start(cluster)
        node = cluster.followers()[0]
        with Resp(node.client_port) as boss, Resp(node.client_port) as worker:
            boss.ask("RPUSH", "jobs", "a")
            worker.ask("BLPOP", "jobs", 0)
            leader.pause()
            eventually("its node has noticed", lambda: node.status()["leader"] != str(leader.id))
        leader.resume()
        until_returned(cluster.leader())


def a_close_at_a_stopping_node_confirms_nothing(build):
    """As Celery does when the node has ended its other connection before it could note the job."""
    with Cluster(build, 3, HOLDING) as cluster:
        leader = start(cluster)
        node = cluster.followers()[0]
        with Resp(node.client_port) as worker:
            worker.ask("RPUSH", "jobs", "a")
            worker.ask("BLPOP", "jobs", 0)
            node.signal(signal.SIGTERM)
            check(worker.socket.recv(1) == b"", "the node ends the connection")
        until_returned(leader)


def silence_without_a_leader_confirms_nothing(build):
    """Celery waits for a leader to note its job, and drops the job if none comes."""
    with Cluster(build, 3, HOLDING) as cluster:
        start(cluster)
        node = cluster.followers()[0]
        others = [other for other in cluster.nodes if other is not node]
        with Resp(node.client_port) as worker:
            worker.ask("RPUSH", "jobs", "a")
            worker.ask("BLPOP", "jobs", 0)
            for other in others:
                other.pause()
            check(worker.socket.recv(1) == b"", "the node ends the connection, after more than 3 s")
        for other in others:
            other.resume()
        until_returned(cluster.leader())


def the_setting_changes_while_elements_are_held(build):
    with Cluster(build, 1, HOLDING) as cluster:
        node = start(cluster)
        with Resp(node.client_port) as boss:
            boss.ask("ZADD", "jobs", 1, "a", 2, "b")
            held = pop_unread(node, "BZPOPMIN", "jobs", 0)
            cluster.write_config("server.json", cluster.settings_of(Pops="at-most-once"))
            node.signal(signal.SIGHUP)
            eventually("it is switched off", lambda: node.status()["pops"] == "at-most-once")
            pop_unread(node, "BZPOPMIN", "jobs", 0).close()
            held.close()
            until_held(node, 0)
            check(boss.value("ZRANGE", "jobs", 0, -1, "WITHSCORES") == [b"a", b"1"], "only the held one returns")


def an_element_that_is_too_large_to_send_returns(build):
    with Cluster(build, 1, HOLDING) as cluster:
        node = start(cluster)
        with Resp(node.client_port) as boss:
            boss.ask("RPUSH", "jobs", b"x" * (3 << 20))
        node.stop()
        limits = {"ClientMemoryBytes": 3 << 20, "OutputBytes": 1 << 20}
        cluster.write_config("server.json", cluster.settings_of(Limits=limits))
        start(cluster)
        with Resp(node.client_port) as worker:
            check(b"larger than this node may send" in worker.ask("BLPOP", "jobs", 0), "an error takes its place")
            worker.ask("PING")
            until_held(node, 0)
            check(worker.value("LLEN", "jobs") == 1, "so it was not delivered")


def a_backup_of_a_full_store_has_held_elements(build):
    limits = {"StoreBytes": LIMIT}
    with Clusters(build, 1, HOLDING, limits) as old, Clusters(build, 1, CALM, limits) as new:
        node = start(old)
        with Resp(node.client_port) as boss, Resp(node.client_port) as worker:
            fill(boss)
            count = boss.value("LLEN", "jobs")
            check(len(worker.value("BLMPOP", 0, 1, "jobs", "LEFT", "COUNT", 50)[1]) == 50, "pops go on")
            done(node, "snapshot save full")
            old.kill()
        restored = start_restored(new, file_of(node, "full"))
        until_held(restored, 50)
        until_held(restored, 0)
        with Resp(restored.client_port) as boss:
            check(boss.value("LLEN", "jobs") == count, "they return, whatever the new cluster's setting")


run(only_a_client_that_has_read_confirms, a_close_after_a_failover_confirms_nothing,
    a_close_after_a_silent_failover_confirms_nothing, a_close_at_a_stopping_node_confirms_nothing,
    silence_without_a_leader_confirms_nothing, the_setting_changes_while_elements_are_held,
    an_element_that_is_too_large_to_send_returns, a_backup_of_a_full_store_has_held_elements)
