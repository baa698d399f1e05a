#!/usr/bin/env python3
"""Users: the same at all nodes, kept over restarts and in snapshots; and a right that is taken away ends everywhere
before that is answered."""

import json
import os
import pathlib
import re
import shlex
import shutil
import threading
import time

from client_tls_test import SETTINGS, raftkv, reload, trust
from cluster import CALM, HOST, Cluster, Workers, check, eventually, free_ports, run
from databases_test import listens, refusal
from redis_test import Draw, Redis
from resp import Refused, Resp, encode, parse, serves
from tool import answer, call

HASH = "30c952fab122c3f9759f02a6d95c3758b246b4fee239957b2d4fee46e26170c4"  # of pw


def begin(cluster):
    cluster.start()
    for node in cluster.nodes:
        eventually("the node serves", lambda n=node: serves(n.client_port))
        with Resp(node.client_port) as client:
            eventually("it knows users", lambda c=client: refusal(c, "SELECT", 1) is None)


def log_in_to(port, user="worker", password="pw"):
    client = Resp(port)
    client.value("AUTH", user, password)
    return client


def log_in(node):
    return log_in_to(node.client_port)


def may(client, *command):
    return "NOPERM" not in (refusal(client, *command) or "")


def each_node_holds_them_to_their_rights(build):
    with Cluster(build, 3) as cluster:
        begin(cluster)
        with Resp(cluster.followers()[0].client_port) as admin:
            check(admin.value("ACL", "WHOAMI") == b"default", "who names no user is the default one")
            check([len(admin.value("ACL", "GENPASS", *bits)) for bits in ([], [5], [8])] == [64, 2, 2],
                  "a password has as many bits as are asked for")
            admin.value("ACL", "SETUSER", "worker", "on", ">pw", "~job:*", "%R~seen:*", "&news:*", "+@read", "+@write",
                        "+@pubsub", "+eval", "+eval_ro", "+multi", "+exec", "-getdel", "+config|get", "+scan", "+acl|whoami")
            check(admin.value("ACL", "LIST") == [
                b"user default on nopass ~* &* +@all",
                b"user worker on #%s ~job:* %%R~seen:* resetchannels &news:* -@all +@read +@write +@pubsub +eval +eval_ro "
                b"+multi +exec -getdel +config|get +scan +acl|whoami" % HASH.encode()], f"{admin.value('ACL', 'LIST')}")
            for key in ("job:1", "seen:1", "other"):
                admin.value("SET", key, "1")
        for node in cluster.nodes:
            with log_in(node) as worker:
                check(worker.value("ACL", "WHOAMI") == b"worker", "each node knows the user at once")
                for command, is_allowed in [
                        (("GET", "job:1"), True), (("SET", "job:1", "2"), True), (("GET", "seen:1"), True),
                        (("SET", "seen:1", "2"), False), (("GET", "other"), False), (("MGET", "job:1", "other"), False),
                        (("GETDEL", "job:1"), False), (("COPY", "seen:1", "job:2"), True),
                        (("COPY", "job:1", "seen:2"), False), (("PUBLISH", "news:1", "x"), True),
                        (("PUBLISH", "old", "x"), False), (("SUBSCRIBE", "old"), False), (("FLUSHALL",), False),
                        (("CONFIG", "GET", "port"), True), (("CONFIG", "RESETSTAT"), False),
                        (("ACL", "SETUSER", "worker", "+@all"), False), (("EVAL", "return 1", "1", "other"), False),
                        (("EVAL", "return 1", "1", "seen:1"), False), (("EVAL_RO", "return 1", "1", "seen:1"), True),
                        (("EVAL", "return redis.call('GET', 'job:1')", "0"), True),
                        (("EVAL", "return redis.call('GET', 'other')", "0"), False),
                        (("EVAL", "return redis.call('GETDEL', 'job:1')", "0"), False), (("XREAD", "STREAMS", "other", "0"), False),
                        (("ZUNIONSTORE", "other", "1", "job:9"), False), (("RANDOMKEY",), False)]:
                    check(may(worker, *command) == is_allowed, f"{command}: allowed: {is_allowed}")
                check(sorted(worker.value("KEYS", "*")) == [b"job:1", b"job:2", b"seen:1"], "KEYS tells what it may read")
                check(sorted(worker.value("SCAN", 0, "COUNT", 1000)[1]) == [b"job:1", b"job:2", b"seen:1"], "and so does SCAN")
                worker.value("MULTI")
                check(not may(worker, "GET", "other"), "also within MULTI")
                check("EXECABORT" in refusal(worker, "EXEC"), "which then does nothing")
                worker.value("MULTI")
                worker.value("EVAL", "return redis.call('GET', 'other')", 0)
                check("NOPERM" in str(worker.value("EXEC")), "nor does a script there have other rights")
        with cluster.leader().connect() as connection:
            check(connection.ask(b"login worker pw\r\n").code == "OK", "the text protocol has them too")
            check(connection.ask(b"get job:1\r\n").code == "VALUE", "what is allowed")
            check(connection.ask(b"get other\r\n").code == "ERR_REFUSED", "what is not")
            check(connection.ask(b"delete other noreply\r\nget job:1\r\n").code == "VALUE", "and who wants no reply gets none")
            check(connection.ask(b"transfer 0\r\n").code == "ERR_REFUSED", "operators' commands need @admin")
        secret = cluster.directory / "secret"
        secret.write_text("pw\n")
        as_worker = ["--user", "worker", "--password-file", str(secret)]
        check(answer(cluster, *as_worker, "get", "job:1") == "2\n", "raftkv logs in")
        done = call(cluster, *as_worker, "get", "other")
        check(b"no permissions" in done.stderr, f"as that user: {done}")
        check(b"+info" in call(cluster, *as_worker, "status").stdout, "who may not see how the cluster is")
        with Resp(cluster.nodes[0].client_port) as admin:
            admin.value("ACL", "SETUSER", "worker", "+info")
            eventually("without INFO", lambda: b"healthy" in call(cluster, *as_worker, "status").stdout)
            check(refusal(admin, "AUTH", "worker", "wrong").startswith("WRONGPASS"), "a wrong password")
            check(any(b"worker" in entry for entry in admin.value("ACL", "LOG")), "is in the log of what was denied")


def they_are_kept(build):
    with Cluster(build, 3, CALM) as cluster:
        begin(cluster)
        with Resp(cluster.nodes[0].client_port) as admin:
            admin.value("ACL", "SETUSER", "worker", "on", ">pw", "~*", "+@all")
            admin.value("FLUSHALL")
        with cluster.leader().connect() as connection:
            check(connection.ask(b"snapshot\r\n").code == "OK", "a snapshot is begun")
        cluster.agree()
        cluster.kill()
        cluster.start()
        for node in cluster.nodes:
            eventually("the node serves", lambda n=node: serves(n.client_port))
            with log_in(node) as worker:
                check(worker.value("DBSIZE") == 0, "no user is a key")


def a_right_ends_everywhere_at_once(build):
    """At nodes that lag, and through a change of leader."""
    with Cluster(build, 3) as cluster:
        begin(cluster)
        admin = Resp(cluster.leader().client_port)
        admin.value("ACL", "SETUSER", "worker", "on", ">pw", "~*", "+@all")
        ended, late, stop = [None], [], threading.Event()
        workers = [(node, write) for node in cluster.nodes for write in (0, 1)]
        allowed, denied = ({worker: 0 for worker in workers} for _ in range(2))

        def all_go_on(counts):
            before = dict(counts)
            eventually("each worker asks again", lambda: all(counts[worker] > before[worker] for worker in workers))

        def work(node, write):
            while not stop.is_set():
                began = time.monotonic()
                try:
                    with log_in(node) as worker:
                        while not stop.is_set():
                            began = time.monotonic()
                            worker.value(*(("INCR", "k") if write else ("GET", "k")))
                            if ended[0] is not None and began > ended[0]:
                                late.append((node.id, write))
                            allowed[node, write] += 1
                except Refused:
                    denied[node, write] += 1
                except (OSError, EOFError):
                    pass  # its connection was closed

        threads = [threading.Thread(target=work, args=worker) for worker in workers]
        for thread in threads:
            thread.start()
        for i in range(20):
            all_go_on(allowed)
            if i % 5 == 4:
                with cluster.leader().connect() as connection:
                    connection.ask(b"transfer %d\r\n" % cluster.followers()[0].id)
                admin = Resp(cluster.nodes[i % 3].client_port)
            admin.value("ACL", "SETUSER", "worker", "off" if i % 2 else "-@all")
            ended[0] = time.monotonic()
            all_go_on(denied)
            ended[0] = None
            admin.value("ACL", "SETUSER", "worker", "on", "+@all")
        stop.set()
        for thread in threads:
            thread.join()
        check(not late, f"nothing succeeds that was asked after the answer: {late}")


def a_password_is_changed_without_a_pause(build):
    """Nor does any other change that takes nothing away disturb a client."""
    with Cluster(build, 3) as cluster:
        begin(cluster)
        admin, follower = Resp(cluster.leader().client_port), cluster.followers()[0]
        admin.value("ACL", "SETUSER", "worker", "on", ">pw", ">0", "~k", "~q", "+@read", "+@write", "+@transaction", "+eval")
        rounds = {node: 0 for node in cluster.nodes}

        def work_at(node):
            def work(stop):
                with log_in(node) as worker:
                    while not stop.is_set():
                        for said in worker.ask_all([["INCR", "k"], ["GET", "k"], ["EVAL", "return 1", 0]] * 5):
                            check(not said.startswith(b"-"), f"no request is refused: {said}")
                        rounds[node] += 1
            return work

        with log_in(follower) as waiting, log_in(follower) as collecting:
            waiting.send(encode(["BLPOP", "q", 0]))
            collecting.ask_all([["MULTI"], ["STRLEN", "k"]])
            load = Workers(*map(work_at, cluster.nodes))
            for i in range(5):
                for rule in f">{i + 1}", f"<{i}", f"~more{i}", "+ping":
                    before = dict(rounds)
                    admin.value("ACL", "SETUSER", "worker", rule)
                    eventually("all go on", lambda b=before: load.errors or all(rounds[node] > b[node] for node in rounds))
            load.finish()
            admin.value("RPUSH", "q", "job")
            check(parse(waiting.raw()) == [b"q", b"job"], "who waits goes on waiting")
            check(len(collecting.value("EXEC")) == 1, "and a transaction stays open")


def a_certificate_never_leads_to_the_open_default_user(build):
    with Cluster(build, 3) as cluster:
        for words in ("init",), ("user", "reader"), ("user", "default"):
            raftkv(cluster, "secure", *words)
        cluster.settings.update(SETTINGS, ClientCAFile="secure/ca.crt", ClusterKeyFile="secure/cluster.key", PeerTls="require")
        cluster.write_config("server.json")
        begin(cluster)
        leader, follower = cluster.leader(), cluster.followers()[0]
        cluster.settings.update(ClientTls="require", ClientCertificates="require")
        cluster.write_config("server.json")
        for node in cluster.nodes:
            reload(node)

        def connect(name, node=follower):
            client = Resp(node.client_port)
            client.socket = trust(cluster, name).wrap_socket(client.socket, server_hostname=HOST)
            return client

        def say(*words):
            """What raftkv prints where server.json is."""
            return call(cluster, "--config", str(cluster.directory / "server.json"), *words).stdout.decode()

        def is_out(*before):
            """At a follower, which may not have heard of the change yet."""
            with connect("reader") as reader:
                try:
                    return all(said.startswith(b"-") for said in reader.ask_all([*before, ["GET", "secret"], ["SET", "k", 1]])[-2:])
                except (OSError, EOFError):
                    return True

        with connect("default", leader) as admin, connect("reader") as early:
            check(early.value("SET", "secret", 1) == "OK", "while there are no users, each certificate is that of `default`")
            check("each certificate has all rights" in say("secure", "status"), "and raftkv says so")
            admin.value("ACL", "SETUSER", "reader", "on", "%R~app:*", "+@read")
            check(not may(early, "SET", "secret", 2), "who is connected has the rights of its user as soon as there is one")
            check(is_out(["AUTH", "default", "any"]), "and gets no others by a password that is none")
            for change in ("SETUSER", "reader", "off"), ("DELUSER", "reader"):
                admin.value("ACL", *change)
                check(is_out() and is_out(["RESET"]) and is_out(["AUTH", "default", "any"]), f"it is out after {change}")
            check(admin.value("GET", "secret") == b"1", "the certificate of `default` still gets in")
        check(say("user", "list") == "user default on nopass ~* &* +@all\n", "and so does raftkv, by that of the nodes")
        cluster.kill()
        for node in cluster.nodes:
            node.start()
        eventually("the cluster is back", lambda: say("get", "secret") == "1\n")
        check(is_out(), "a restart does not forget that there have been users")


def a_follower_asks_before_it_answers_by_itself(build):
    """It hears that the user is gone only with the next heartbeat."""
    with Cluster(build, 3) as cluster:
        begin(cluster)
        leader, (follower, third) = cluster.leader(), cluster.followers()
        with Resp(leader.client_port) as admin:
            admin.value("ACL", "SETUSER", "admin", "on", ">pw", "+@all")
            for command in ("ACL", "LIST"), ("CLIENT", "KILL", "ID", 99999), ("INFO",), ("SCRIPT", "FLUSH"):
                admin.value("ACL", "SETUSER", "worker", "on", ">pw", "+@all")
                with log_in(follower) as worker:
                    worker.value(*command)
                    admin.value("ACL", "DELUSER", "worker")
                    check(is_closed(worker, *command), f"{command} is not answered after that")
            admin.value("ACL", "SETUSER", "worker", "on", ">pw", "+@all")
            log_in(follower).close()
            with follower.connect() as connection:
                check(connection.ask(b"login worker pw\r\n").code == "OK", "the text protocol")
                admin.value("ACL", "SETUSER", "worker", "-@admin")
                check(connection.ask(b"snapshot\r\n").code == "ERR_REFUSED", "asks too")
        with log_in_to(follower.client_port, "admin") as admin:
            leader.kill()
            third.kill()
            check(b"redis_version" in admin.value("INFO"), "without a leader, the node still says how it is")
            check("leader" in refusal(admin, "ACL", "LOG", "RESET"), "but changes nothing")
        said = call(cluster, "--connect", f"{follower.host}:{follower.client_port}", "--timeout", "1", "get", "k",
                    login={"RAFTKV_USER": "admin", "RAFTKV_PASSWORD": "pw"}).stderr
        check(b"leader" in said, f"raftkv does not blame the password: {said}")
        with follower.connect() as connection:
            check(connection.ask(b"login admin pw\r\n").code == "OK", "an operator logs in")
            check(connection.ask(b"snapshot\r\n").code == "OK", "and can save what there is")


def nobody_locks_out_the_operator(build):
    with Cluster(build, 1) as cluster:
        file = cluster.directory / "passwords"
        file.write_text("way back\n")
        file.chmod(0o600)
        node = cluster.nodes[0]
        node.start(config=cluster.write_config("closed.json", cluster.settings_of(PasswordFile="passwords")))
        eventually("the node listens", lambda: listens(node))
        with Resp(node.client_port) as admin:
            admin.value("AUTH", "way back")
            eventually("it knows users", lambda: refusal(admin, "SELECT", 1) is None)
            admin.value("ACL", "SETUSER", "default", "off", "-@all", "resetkeys")
            check(admin.value("SET", "k", 1) == "OK", "the password of the file gives all rights")
        with Resp(node.client_port) as admin:
            check(refusal(admin, "GET", "k").startswith("NOAUTH"), "nobody else")
            admin.value("AUTH", "default", "way back")
            admin.value("ACL", "SETUSER", "default", "on", "nopass", "+@all", "~*")
        with Resp(node.client_port) as stranger:
            check("WRONGPASS" in (refusal(stranger, "AUTH", "any") or ""), "`nopass` does not open what the file closes")


def an_open_node_says_so(build):
    with Cluster(build, 1) as cluster:
        settings = cluster.settings_of()
        settings["Servers"][0]["Listen"] = "0.0.0.0"
        config, node = cluster.write_config("open.json", settings), cluster.nodes[0]
        warning = "level=warn .*clients of other machines need no password"
        for start in 1, 2:
            node.start(config=config)
            eventually("the node serves", lambda count=start: len(node.grep('msg="serves"')) == count)
            login = {"RAFTKV_PASSWORD": "pw"} if start == 2 else {}
            said = json.loads(call(cluster, "status", "-o", "json", login=login).stdout)
            check(len(node.grep(warning)) == 1, f"the first start warns, and not the second: {node.grep(warning)}")
            check([each["problem"] for each in said["warnings"]] == ["open"] * (2 - start), f"so does the status: {said}")
            if start == 1:
                with Resp(node.client_port) as admin:
                    eventually("it knows users", lambda c=admin: refusal(c, "SELECT", 1) is None)
                    admin.value("ACL", "SETUSER", "default", ">pw")
            node.stop()


def is_closed(client, *command):
    """Whether the server ends the connection, and does not answer."""
    try:
        client.ask(*command or ("ECHO", "x"))
    except (OSError, EOFError):
        return True
    return False


def nobody_keeps_what_was_taken_away(build):
    with Cluster(build, 1) as cluster:
        begin(cluster)
        node = cluster.nodes[0]
        stranger = Resp(node.client_port)
        check(stranger.value("SET", "k", 1) == "OK", "nobody needs a password yet")
        with Resp(node.client_port) as admin:
            admin.value("ACL", "SETUSER", "admin", "on", ">a", "~*", "&*", "+@all")
            admin.value("AUTH", "admin", "a")
            check(b"\npassword no\n" in admin.value("RAFTKV.STATUS"), "and the status says so")
            check(admin.value("ACL", "SETUSER", "default", ">new") == "OK", "from now on, the default user has one")
            check(b"\npassword yes\n" in admin.value("RAFTKV.STATUS"), "it says that too")
            check(is_closed(stranger), "who is in without a password is out")
            admin.value("ACL", "SETUSER", "worker", "on", ">pw", ">next", "~q", "~raftkv.*", "+@all", "-select", "-@admin", "+config")
            with log_in(node) as worker, log_in_to(node.client_port, "worker", "next") as later:
                admin.value("ACL", "SETUSER", "worker", "<pw")
                check(is_closed(worker), "a password that was removed lets nobody stay")
                check(not is_closed(later), "others do")
                check(b"user=worker" in later.value("CLIENT", "INFO"), "who is who")
                check(not may(later, "EVAL", "return redis.call('SELECT', 1)", 0), "a script chooses no database either")
                check(not may(later, "XINFO", "STREAM", "raftkv.changes"), "it would tell names of keys")
                check(not may(later, "XREAD", "STREAMS", "raftkv.changes", "0"), "and so would this")
            for _ in range(5):
                admin.value("ACL", "SETUSER", "worker", "+blpop")
                with log_in_to(node.client_port, "worker", "next") as waiting:
                    waiting.send(encode(["BLPOP", "q", 0]))
                    eventually("it waits", lambda: b"flags=b" in admin.value("CLIENT", "LIST"))
                    admin.ask_all([["ACL", "SETUSER", "worker", "-blpop"], ["RPUSH", "q", "job"]])
                    eventually("nobody gets an element without the right to it, and it is not lost",
                               lambda: admin.value("LRANGE", "q", 0, -1) == [b"job"])
                admin.value("DEL", "q")
            admin.value("ACL", "SETUSER", "order", "nopass", "off")
            check(admin.value("ACL", "GETUSER", "order")[1] == [b"off", b"nopass"], "flags have the order of Redis")
            for name in ("a b", "a\nb", "a\tb", "a\x7fb"):
                check(refusal(admin, "ACL", "SETUSER", name) is not None, f"{name!r} is no name")
            check(refusal(admin, "ACL", "SETUSER", "worker", "~a\nb") is not None, "nor is that a pattern")
        with node.connect() as connection:
            check(connection.ask(b"login worker next\r\n").code == "OK", "the text protocol")
            check(connection.ask(b"snapshot\r\n").code == "ERR_REFUSED", "+config makes nobody an operator")


def our_own_commands_give_no_more_than_those_of_redis(build):
    """Nor does the text protocol."""
    asked = {"cas": (("RAFTKV.CAS", "k", 0, "v"), b"cas k 0 0 1\r\nv\r\n"), "getv": (("RAFTKV.GETV", "k"), b"getm k\r\n"),
             "status": (("RAFTKV.STATUS",), b"status\r\n")}
    with Cluster(build, 1) as cluster:
        begin(cluster)
        node = cluster.nodes[0]
        with Resp(node.client_port) as admin:
            for rules, allowed in [
                    ("+@all -@string", "status"), ("+@all -set -get", "status"), ("+@all -set +raftkv.cas", "cas getv status"),
                    ("+@read -@dangerous", "getv"), ("+@read", "getv"), ("+@all -@admin -info", "cas getv"), ("-@all", ""),
                    ("+set +get", ""), ("+@raftkv", "cas getv status"), ("+@string", "cas getv")]:
                admin.value("ACL", "SETUSER", "worker", "reset", "on", ">pw", "~*", *rules.split())
                with log_in(node) as worker:
                    for name, (command, line) in asked.items():
                        check(may(worker, *command) == (name in allowed), f"{command} with {rules}")
                        with node.connect() as text:
                            text.ask(b"login worker pw\r\n")
                            text.send(line)
                            check((b"may not" not in text.line()) == (name in allowed), f"{line} with {rules}")
            for rule, is_allowed in ("+get", False), ("+sentinel", True), ("+info", True):
                admin.value("ACL", "SETUSER", "worker", "-@all", rule)
                with node.connect() as text:
                    text.ask(b"login worker pw\r\n")
                    text.send(b"members\r\n")
                    check(text.line().startswith(b"MEMBER") == is_allowed, f"members with {rule}")


def nothing_is_done_in_a_database_that_was_not_chosen(build):
    with Cluster(build, 1) as cluster:
        begin(cluster)
        with Resp(cluster.nodes[0].client_port) as admin:
            admin.value("SET", "precious", 1)
            admin.value("ACL", "SETUSER", "worker", "on", ">pw", "~*", "+@read", "+@write", "+@transaction")
            for before in [], [["MULTI"]]:
                with log_in(cluster.nodes[0]) as worker:
                    worker.ask_all([*before, ["SELECT", 1], ["FLUSHDB"], ["EXEC"], ["FLUSHDB"]])
                    check(admin.value("EXISTS", "precious") == 1, "after a SELECT that the user may not send")
                    check(not may(worker, "SELECT", 0), "libraries also select the database that they are in")
                    check(worker.value("GET", "precious") == b"1", "and go on there")
            admin.value("ACL", "SETUSER", "default", ">pw")
        with Resp(cluster.nodes[0].client_port) as late:
            late.ask_all([["SELECT", 1], ["AUTH", "pw"], ["FLUSHDB"], ["SELECT", 0]])
            check(late.value("EXISTS", "precious") == 1, "or one that came before the password")


def a_user_hears_the_events_of_its_keys(build):
    with Cluster(build, 3) as cluster:
        begin(cluster)
        with Resp(cluster.leader().client_port) as admin:
            admin.value("ACL", "SETUSER", "worker", "on", ">pw", "~app:*", "%R~seen", "%W~written", "&__keyevent@0__:set",
                        "&__keyspace@0__:*", "+@all")
            with log_in(cluster.followers()[0]) as by_event, log_in(cluster.leader()) as by_key:
                by_event.value("SUBSCRIBE", "__keyevent@0__:set")
                by_key.value("PSUBSCRIBE", "__keyspace@0__:*")
                for key in "app:1", "other:app:1", "written", "", "seen":
                    admin.value("SET", key, 1)
                admin.value("ACL", "SETUSER", "worker", "resetkeys", "~last", "~__key*", "~set")
                for key in "app:2", "last":
                    admin.value("SET", key, 1)
                for key in b"app:1", b"seen", b"last":
                    check(parse(by_event.raw())[2] == key, f"it hears of {key}, and of no key that it may not read")
                    check(parse(by_key.raw())[2] == b"__keyspace@0__:" + key, "in both kinds of channels")


def the_connections_of_one_user_are_ended(build):
    with Cluster(build, 1) as cluster:
        begin(cluster)
        node = cluster.nodes[0]
        with Resp(node.client_port) as admin:
            for name in "worker", "Default":
                admin.value("ACL", "SETUSER", name, "on", ">pw", "+@connection", "+acl|whoami")
            with log_in(node) as worker, log_in_to(node.client_port, "Default") as other, node.connect() as text:
                text.ask(b"login worker pw\r\n")
                check(other.value("ACL", "WHOAMI") == b"Default", "a name in other letters is another user")
                admin.value("CLIENT", "KILL", "USER", "default")
                check(not is_closed(worker) and not is_closed(other), "other users stay")
                check(admin.value("CLIENT", "KILL", "USER", "worker") == 2, "those of the user go")
                check(is_closed(worker) and text.at_end() and not is_closed(other), "whatever they speak")
            check(refusal(admin, "CLIENT", "KILL", "USER", "Worker") == "ERR No such user 'Worker'", "a mistyped name")


def all_that_is_denied_is_in_the_log(build):
    with Cluster(build, 3) as cluster:
        begin(cluster)
        leader, follower = cluster.leader(), cluster.followers()[0]
        with Resp(leader.client_port) as admin:
            admin.value("ACL", "SETUSER", "worker", "on", ">pw", "~job:*", "+@all", "-getdel", "-config", "-exec", "-@admin")

            def logged():
                entries = [dict(zip(entry[::2], entry[1::2])) for entry in admin.value("ACL", "LOG")]
                admin.value("ACL", "LOG", "RESET")
                return [b" ".join(entry[name] for name in (b"username", b"reason", b"context", b"object")).decode()
                        for entry in entries]

            for node, command, entry in [
                    (leader, ("EVAL", "return redis.call('GET', 'other')", 0), "key lua other"),
                    (follower, ("EVAL", "redis.pcall('GETDEL', 'job:1')", 0), "command lua getdel"),
                    (follower, ("EVAL", "redis.pcall('PUBLISH', 'news', 'x')", 0), "channel lua news"),
                    (leader, ("CONFIG", "get", "port"), "command toplevel config|get"), (leader, ("EXEC",), "command toplevel exec")]:
                with log_in(node) as worker:
                    worker.ask(*command)
                check(logged() == [f"worker {entry}"], f"{command} is there, at the node that has run it")
            with leader.connect() as text:
                text.ask(b"login worker pw\r\n")
                for line, entry in [(b"get other", "key toplevel other"), (b"transfer 0", "command toplevel transfer"),
                                    (b"login worker x", "auth toplevel AUTH")]:
                    text.ask(line + b"\r\n")
                    check(logged() == [f"worker {entry}"], f"{line} is there")


def raftkv_manages_them(build):
    with Cluster(build, 1) as cluster:
        begin(cluster)
        port = cluster.nodes[0].client_port
        password = answer(cluster, "user", "add", "worker", "~job:*", "+@all", "-@dangerous").strip()
        check(len(password) == 64, f"256 bits: {password}")
        with log_in_to(port, "worker", password) as worker:
            check(may(worker, "SET", "job:1", 1) and not may(worker, "SET", "k", 1), "it has the rules")
            later = answer(cluster, "user", "set", "worker", "--new-password").strip()
            check(not is_closed(worker), "the old password is still valid")
            answer(cluster, "user", "set", "worker", "resetpass", "--new-password")
            check(is_closed(worker), "it is not any more")
        check(later != password, "each is another one")
        answer(cluster, input=b'user set worker resetpass ">pw"\nuser add other\nuser delete other\n')
        log_in_to(port).close()
        before = answer(cluster, "user", "list")
        for words, code, said in [
                (["add", "worker"], 1, "there is a user 'worker'"), (["set", "nobody", "+get"], 1, "there is no user 'nobody'"),
                (["delete", "nobody"], 1, "there is no user 'nobody'"), (["set", "worker", ">secret"], 64, "others on this machine"),
                (["set", "worker", "+gte"], 64, "'+gte': Unknown command"), (["add", "a b"], 64, "can't contain spaces")]:
            done = call(cluster, "user", *words)
            check(done.returncode == code and said in done.stderr.decode(), f"{words}: {done}")

        done = call(cluster, "get", "k", login={"RAFTKV_USER": "worker", "RAFTKV_PASSWORD": "x"})
        check(b"want another password" in done.stderr, f"who fails to log in goes on as nobody else: {done}")
        done = call(cluster, "status", login={"RAFTKV_USER": "worker", "RAFTKV_PASSWORD": "pw"})
        check(b"+info" in done.stdout and b"There is no majority" not in done.stdout,
              f"who may see the members, and not their status, is not told to recover: {done}")

        file = cluster.directory / "users.acl"
        for wrong, said in [
                ("user zoe on >z +gte", "line 3: '+gte': Unknown command"), ("zoe on", "line 3: a line begins with `user`"),
                ("user zoe on (~x +get)", "line 3: '(~x': There are no selectors"), ("user worker on", "line 3: this user is there twice"),
                ("user zoe on ~* ~z:*", "line 3: '~z:*': Adding a pattern after"), ("user zoe &* &z", "line 3: '&z': Adding a"),
                ("user zoe <secret", "line 3: '<': The password you are trying to remove"), ("user zoe db=1", "line 3: 'db=1'"),
                (f"user zoe ~{'a' * 9000} ~{'b' * 9000}", "more than 16384 bytes"),
                ("user zoe on >\udce4", "line 3: it is no UTF-8")]:
            file.write_text(f"user worker off\n\n{wrong}\n", errors="surrogateescape")
            done = call(cluster, "user", "import", str(file))
            check(done.returncode == 64 and f"{said}" in done.stderr.decode(), f"{wrong}: {done}")
        check(answer(cluster, "user", "list") == before, "nothing has changed")
        # Who is logged in as the default user can make those after it too.
        text = "user default off\r\nuser worker on >ä ~* +get\r\nuser zoe on >z ~* &* alldbs +@all -debug sanitize-payload\r\n"
        for i, encoding in enumerate(("utf-8", "utf-8-sig", "utf-16")):
            file.write_bytes(text.encode(encoding))
            login = {"RAFTKV_USER": "zoe", "RAFTKV_PASSWORD": "z"} if i > 0 else {}
            check(answer(cluster, "user", "import", str(file), login=login) == "3 users\n", f"{encoding} is read")
            log_in_to(port, "worker", "ä").close()
        for given, said in ({}, "want a password"), ({"RAFTKV_USER": "zoe"}, "the password of user 'zoe' is missing"), (
                {"RAFTKV_USER": "zoe", "RAFTKV_PASSWORD": "x"}, "want another password"):
            check(said in call(cluster, "user", "list", login=given).stderr.decode(), f"{given}: {said}")
        check(answer(cluster, "user", "list", login=login).splitlines()[2].startswith("user zoe on #"), "and the list is a file again")


def the_users_of_the_manual_may_what_their_clients_need(build):
    manual = (pathlib.Path(__file__).resolve().parents[2] / "docs" / "acl.md").read_text()
    with Cluster(build, 3) as cluster:
        begin(cluster)
        leader, follower = cluster.leader(), cluster.followers()[0]

        def add(name):
            words = shlex.split(re.search(rf"raftkv (user add {name} .*)", manual)[1])
            return log_in_to(follower.client_port, name, answer(cluster, *words).strip())

        with add("worker") as worker:
            for command in ("PING",), ("SELECT", 0), ("CLIENT", "SETNAME", "w"), ("SET", "job:1", "x"):
                worker.value(*command)
        with add("sentinel") as client:
            for command in ("PING",), ("SENTINEL", "get-master-addr-by-name", "mymaster"), ("SENTINEL", "sentinels", "mymaster"):
                client.value(*command)
            check(not may(client, "GET", "job:1"), "it gets no keys")
            client.value("SUBSCRIBE", "+switch-master", "+replica-reconf-done")  # as go-redis does
            check(b"+replica-reconf-done" in client.raw(), "both channels are confirmed")
            with leader.connect() as connection:
                connection.ask(b"transfer %d\r\n" % follower.id)
            check(b"+switch-master" in client.raw(), "and it hears of the next leader")


KEY_RULES = ["~*", "%R~*", "%W~*", "resetkeys", "~k*", "%R~k*", "%W~k*", "%R~?1", "%W~?1", "%W~?2", "%RW~?3", "~k[1-2]", "%R~[hlz]*",
             "%W~[hsx]*", "%W~[lz]*", "%R~[sx]*", "%X~k", "&*", "resetchannels", "&c*"]
OTHER_RULES = ["on", "+@all", "-@all", "nopass", "+nonsense", "nonsense", ">pw", "<wrong", "#12", "clearselectors", "sanitize-payload",
               "+select|0", "-select|1", "+get|", "-get|k1", "+get|k1|k2", "+debug|sleep", "-debug|sleep", "+@geo|x", "-@read|get"]
# What `Draw` does not come to.
TRIED = [line.split() for line in """
BLPOP l1 0.001 | BRPOP l1 l2 0.001 | BLMOVE l1 l2 LEFT LEFT 0.001 | BRPOPLPUSH l1 l2 0.001 | BZPOPMIN z1 0.001 | BZPOPMAX z2 0.001
BLMPOP 0.001 2 l1 l2 LEFT | BZMPOP 0.001 1 z1 MIN | GETEX k1 | ZADD z1 INCR 1 m | ZINCRBY z1 1 m | INCR k1 | PUBLISH c1 x
PUBLISH d x | SPUBLISH d x | EVAL return 1 k1 | EVAL_RO return 1 k1 | WATCH k1 | TIME | INFO server | ROLE | WAIT 0 0 | COMMAND
MEMORY USAGE k1 | OBJECT ENCODING k1 | OBJECT REFCOUNT k2 | CONFIG GET port | XINFO STREAM x1 | XGROUP CREATE x1 g 0
""".strip().replace("\n", "|").split("|")]
OF_ALL_KEYS = ("FLUSHALL", "FLUSHDB", "SWAPDB", "RANDOMKEY")  # these differ, as the manual says


def rights_are_those_of_redis(build):
    """The same rules at both, in any order: both take a rule or refuse it, and allow a command or deny it."""
    if shutil.which("redis-server") is None:
        print("  left out: there is no redis-server")
        return
    commands = Draw(os.environ.get("RAFTKV_TEST_KEY", "1"))
    draw = commands.random
    with Cluster(build, 1) as cluster, Redis(free_ports(1)[0]) as redis:
        begin(cluster)
        ours, theirs = admins = [Resp(port) for port in (cluster.nodes[0].client_port, redis.port)]
        our_rows, rows = ({row[0].decode(): row for row in admin.value("COMMAND")} for admin in admins)
        others = {name: set(our_rows[name][6]) ^ set(row[6]) for name, row in rows.items() if name in our_rows and not row[9]}
        check(not any(others.values()), f"categories: {({name: more for name, more in others.items() if more})}")
        subcommands = {sub[0].decode(): sub[1] for _, row in sorted(rows.items()) for sub in sorted(row[9])}
        categories = ["@" + name.decode() for name in theirs.value("ACL", "CAT")]
        # Enough words for each subcommand, and wrong ones where it would change something. TRIED has those with keys.
        left_out = ("acl|setuser", "client|reply", "pubsub|help", "x", "object|e", "object|r", "memory|u")
        words = [[*name.split("|"), *["-"] * (abs(arity) - 2)] for name, arity in subcommands.items()
                 if name.split("|")[0] in our_rows and not name.startswith(left_out)]

        def set_rules(*rules):
            for rule in rules:
                said = [refusal(admin, "ACL", "SETUSER", "one", rule) for admin in admins]
                check((said[0] is None) == (said[1] is None), f"{rule} of {rules}: {said}")

        def compare(rules, tried):
            set_rules("reset", "on", ">pw", *rules)
            # Redis says what it would do. Wrong arguments are refused here before their keys are looked at.
            verdicts = theirs.ask_all([["ACL", "DRYRUN", "one", *command] for command in tried])
            with log_in_to(cluster.nodes[0].client_port, "one") as client:
                for command, verdict, said in zip(tried, verdicts, client.ask_all(tried)):
                    if not verdict.startswith(b"-") and not (said.startswith(b"-ERR") and b" key" in verdict):
                        check(said.startswith(b"-NOPERM") == (verdict != b"+OK\r\n"), f"{command} with {rules}: {said}, {verdict}")

        def some_commands(count):
            """Without the empty key: in Redis, `%R~*` does not match it."""
            drawn = (commands.command() for _ in range(count))
            return [command for command in drawn
                    if command[0] not in ("SELECT", "EVAL", *OF_ALL_KEYS) and len(command) < 100 and "" not in command]

        for sign in "+-":
            set_rules(*(sign + name + end for name in subcommands for end in ("", "x", "|x")), *OTHER_RULES, "reset")
        for category in categories:
            compare(["~*", "&*", "+" + category], words + TRIED)
        for rules in ["%R~*"], ["%W~*"], ["%R~*", "%W~*"], ["%R~*", "%W~?*"]:
            compare(["+@all", *rules], TRIED + some_commands(1000))
        for _ in range(30):
            names = [draw.choice("+-") + draw.choice(draw.choice([categories, categories, sorted(rows), list(subcommands)]))
                     for _ in range(draw.randint(0, 6))]
            rules = names + draw.sample(KEY_RULES, draw.randint(0, 5)) + draw.sample(OTHER_RULES, 2)
            draw.shuffle(rules)
            compare([draw.choice(["+@all", "-@all"]), *rules], words + TRIED + some_commands(50))


if __name__ == "__main__":
    run(each_node_holds_them_to_their_rights, they_are_kept, a_right_ends_everywhere_at_once,
        a_password_is_changed_without_a_pause, a_certificate_never_leads_to_the_open_default_user,
        a_follower_asks_before_it_answers_by_itself, nobody_locks_out_the_operator, an_open_node_says_so,
        nobody_keeps_what_was_taken_away, our_own_commands_give_no_more_than_those_of_redis,
        nothing_is_done_in_a_database_that_was_not_chosen, a_user_hears_the_events_of_its_keys,
        the_connections_of_one_user_are_ended, all_that_is_denied_is_in_the_log, raftkv_manages_them,
        the_users_of_the_manual_may_what_their_clients_need, rights_are_those_of_redis)
