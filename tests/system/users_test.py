#!/usr/bin/env python3
"""Users: the same at all nodes, kept over restarts and in snapshots; and a right that is taken away ends everywhere
before that is answered."""

import json
import os
import pathlib
import random
import re
import shlex
import shutil
import threading
import time

from cluster import CALM, Cluster, check, eventually, free_ports, run
from databases_test import listens, refusal
from redis_test import Redis
from resp import Refused, Resp, encode, serves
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
        check("healthy" in answer(cluster, *as_worker, "status"), "and may see how the cluster is")
        with Resp(cluster.nodes[0].client_port) as admin:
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

        file = cluster.directory / "users.acl"
        for wrong, said in [
                ("user zoe on >z +gte", "line 3: Unknown command"), ("zoe on", "line 3: a line begins with `user`"),
                ("user zoe on (~x +get)", "line 3: There are no selectors"), ("user worker on", "line 3: this user is there twice"),
                ("user zoe on >\udce4", "line 3: it is no UTF-8")]:
            file.write_text(f"user worker off\n\n{wrong}\n", errors="surrogateescape")
            done = call(cluster, "user", "import", str(file))
            check(done.returncode == 64 and f"{said}" in done.stderr.decode(), f"{wrong}: {done}")
        check(answer(cluster, "user", "list") == before, "nothing has changed")
        # Who is logged in as the default user can make those after it too.
        text = "user default off\r\nuser worker on >ä ~* +get\r\nuser zoe on >z ~* &* +@all -debug sanitize-payload\r\n"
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
    manual = (pathlib.Path(__file__).resolve().parents[2] / "docs" / "users.md").read_text()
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


RULES = ["on", "+@all", "-@all", "+@read", "-@read", "+@write", "-@write", "+@hash", "-@set", "+@sortedset", "-@fast", "+@slow",
         "-@dangerous", "+@dangerous", "+@admin", "-@admin", "+@keyspace", "-@string", "+@blocking", "+@connection",
         "+@stream", "+@list", "+get", "-get", "+set", "-set", "+config|get", "-config|resetstat", "+config", "-acl|whoami",
         "+getdel", "-copy", "~*", "resetkeys", "~k*", "%R~k1", "%W~k2", "%RW~k3", "~k[1-2]", "&*", "resetchannels", "&c*",
         "+eval", "-eval", "+object", "+client|getname", "-client|getname", "nopass", "+nonsense", "nonsense", "%X~k", ">pw",
         "<wrong", "#12", "+xreadgroup", "-@slow",
         "-debug", "+cluster|info", "+@geo", "clearselectors", "sanitize-payload"]
TRIED = [("GET", "k1"), ("GET", "x"), ("SET", "k1", "1"), ("SET", "k2", "1"), ("SET", "k3", "1", "GET"), ("GETDEL", "k3"), ("STRLEN", "k2"),
         ("COPY", "k1", "k2"), ("RENAME", "k3", "k2"), ("MGET", "k1", "k2"), ("MSET", "k1", "1", "x", "2"), ("INCR", "k2"),
         ("HSET", "k1h", "f", "v"), ("HGETALL", "k1h"), ("SADD", "k2s", "m"), ("SUNIONSTORE", "k2s", "k1s"),
         ("ZADD", "k3z", "1", "m"), ("ZRANGE", "k3z", "0", "-1"), ("LPUSH", "k1l", "e"), ("BLPOP", "k1l", "0.01"), ("LMOVE", "k1l", "k2l", "LEFT", "LEFT"),
         ("XADD", "k1x", "*", "f", "v"), ("XREAD", "STREAMS", "k1x", "0"), ("XINFO", "STREAM", "k1x"), ("OBJECT", "ENCODING", "k1"), ("TYPE", "x"),
         ("DBSIZE",), ("CONFIG", "GET", "port"), ("CONFIG", "RESETSTAT"), ("CLIENT", "GETNAME"), ("CLIENT", "LIST"), ("ACL", "WHOAMI"),
         ("ACL", "USERS"), ("PUBLISH", "c1", "x"), ("PUBLISH", "d", "x"), ("EVAL", "return 1", "1", "k1"), ("EVAL", "return 1", "0"),
         ("WATCH", "k1"), ("TIME",), ("PING",), ("INFO", "server"), ("ROLE",), ("DEL", "k1"), ("EXPIRE", "k2", "100"), ("SETBIT", "k2b", "1", "1"),
         ("BITOP", "NOT", "k2b", "k1"), ("XGROUP", "CREATE", "k1x", "g", "0"), ("MEMORY", "USAGE", "k1"), ("KEYS", "*")]


def rights_are_those_of_redis(build):
    """The same rules at both, in any order: each command is allowed at both, or denied at both."""
    if shutil.which("redis-server") is None:
        print("  left out: there is no redis-server")
        return
    draw = random.Random(os.environ.get("RAFTKV_TEST_KEY", "1"))
    with Cluster(build, 1) as cluster, Redis(free_ports(1)[0]) as redis:
        begin(cluster)
        ports = (cluster.nodes[0].client_port, redis.port)
        admins = [Resp(port) for port in ports]
        categories = [{name.decode(): {category for category in list(map(str, row))}
                       for name, row in ((row[0], row[6]) for row in admin.value("COMMAND"))} for admin in admins]
        containers = {row[0].decode() for row in admins[1].value("COMMAND") if row[9]}
        others = {name: categories[0][name] ^ categories[1][name]
                  for name in set(categories[0]) & set(categories[1]) - containers}
        check(not any(others.values()), f"categories: {({name: more for name, more in others.items() if more})}")
        for i in range(60):
            rules = ["reset", "on", ">pw", *(draw.choice(RULES) for _ in range(draw.randint(1, 9)))]
            for rule in rules:
                said = [refusal(admin, "ACL", "SETUSER", "one", rule) for admin in admins]
                check((said[0] is None) == (said[1] is None), f"{rule} after {rules}: {said}")
            clients = [log_in_to(port, "one") for port in ports]
            for command in TRIED:
                said = ["NOPERM" in (refusal(client, *command) or "") for client in clients]
                check(said[0] == said[1], f"{command} with {rules}: denied by raftkv, by redis: {said}")
            for client in clients:
                client.close()


if __name__ == "__main__":
    run(each_node_holds_them_to_their_rights, they_are_kept, a_right_ends_everywhere_at_once,
        a_follower_asks_before_it_answers_by_itself, nobody_locks_out_the_operator, an_open_node_says_so,
        nobody_keeps_what_was_taken_away, raftkv_manages_them, the_users_of_the_manual_may_what_their_clients_need,
        rights_are_those_of_redis)
