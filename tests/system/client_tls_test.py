#!/usr/bin/env python3
"""Clients that speak TLS, on the port of those that do not: every byte arrives, certificates are replaced under load,
a certificate is a login, and all clients may come at once."""

import concurrent.futures
import contextlib
import os
import signal
import socket
import ssl
import subprocess
import threading
import unittest.mock

from cluster import (CALM, CROWD, HOST, Cluster, Connection, Failure, Settings, Workers, check, default_timing, eventually,
                     make_whole, patience, run)
from long_work import IS_SHORT
from resp import Resp, encode

SETTINGS = {"CertificateFile": "secure/node.crt", "CertificateKeyFile": "secure/node.key"}


def raftkv(cluster, *words):
    done = subprocess.run([str(cluster.build / "cli" / "raftkv"), *words], cwd=cluster.directory, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    check(done.returncode == 0, f"raftkv {' '.join(words)}: {done.stdout}")


def trust(cluster, user=None):
    """What a client knows that checks names, and perhaps shows a certificate."""
    context = ssl.create_default_context(cafile=cluster.directory / "secure" / "ca.crt")
    if user is not None:
        context.load_cert_chain(cluster.directory / f"{user}.pem")
    return context


class Encrypted(Connection):
    def __init__(self, port, context, session=None, timeout=None):
        super().__init__(port, timeout or patience(5))
        self.socket = context.wrap_socket(self.socket, server_hostname=HOST, session=session)


def start(cluster, **settings):
    raftkv(cluster, "secure", "init")
    cluster.settings.update(SETTINGS, **settings)
    cluster.write_config("server.json")
    cluster.start()
    return cluster.nodes


def reload(node):
    count = len(node.grep("configuration read again"))
    node.process.send_signal(signal.SIGHUP)
    eventually("it has read its files", lambda: len(node.grep("configuration read again")) > count)


def all_bytes_arrive(build):
    with Cluster(build, 3, {**CALM, "Forward": True}) as cluster:
        nodes = start(cluster)
        context = trust(cluster)
        value = bytes(range(256)) * 3900
        with Encrypted(nodes[0].client_port, context) as client, nodes[1].connect() as plain:
            check(client.ask(b"set large 0 %d\r\n%s\r\n" % (len(value), value)).code == "OK", "stored")
            check(plain.ask(b"get large\r\n").value == value, "plain clients of other nodes read it")
            client.send(b"get large\r\n" * 30)  # more than the sockets hold
            for _ in range(30):
                check(client.reply().value == value, "each answer is whole")
            for size in 1, 16383, 16384, 16385, 40000:  # around a record
                client.send(b"set s 0 %d\r\n" % size + b"x" * size + b"\r\nget s\r\n")
                client.reply()
                check(client.reply().value == b"x" * size, f"{size} bytes come back")
            session = client.socket.session
        with Encrypted(nodes[0].client_port, context, session) as client:
            check(client.ask(b"get nothing\r\n").code == "ERR_NOT_FOUND", "a client that comes again is served")
            check(client.socket.session_reused, "and goes on with its session")
            client.send(b"quit\r\n")
            check(client.socket.recv(1) == b"", "the end is told, so that nobody suspects that it was cut off")
        old = trust(cluster)
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        with Encrypted(nodes[0].client_port, old) as client:
            check(client.ask(b"get nothing\r\n").code == "ERR_NOT_FOUND", "TLS 1.2 will do")
            check(not client.socket.session.has_ticket, "but each connection has new keys")
        with Encrypted(nodes[0].client_port, context) as client:
            check(client.ask(b"get nothing\r\n").code == "ERR_NOT_FOUND", "an answer")
            client.socket = client.socket.unwrap()  # says that nothing more will come, and waits for the same
        with nodes[0].connect() as plain:
            plain.status()
            cluster.settings["ClientTls"] = "require"
            cluster.write_config("server.json")
            reload(nodes[0])
            check(plain.ask(b"get nothing\r\n").code == "ERR_NOT_FOUND", "those that are connected stay")
            with nodes[0].connect() as other:
                check(b"needs TLS" in other.ask(b"get large\r\n").line, "others hear what is wrong")
            with nodes[0].connect() as other:
                check(b"-ERR this port needs TLS" in other.ask(b"*1\r\n$4\r\nPING\r\n").line, "also in RESP")


def large_requests_pass_an_encrypted_follower(build):
    """Clients and links speak TLS."""
    value, count = bytes(range(256)) * ((4 if IS_SHORT else 32) << 12), 30_000 if IS_SHORT else 1_000_000
    with Cluster(build, 3, CALM if IS_SHORT else default_timing()) as cluster:
        start(cluster, ClusterKeyFile="secure/cluster.key")
        make_whole(cluster)
        leader, follower = cluster.leader(), cluster.followers()[0]
        eventually("the feature level is raised", lambda: leader.grep("feature level.* level=5 "))
        before = leader.status()
        check(before["plain_links"] == "none", "the links are encrypted")
        with Resp(follower.client_port, patience(60) * CROWD) as client:
            client.socket = trust(cluster).wrap_socket(client.socket, server_hostname=HOST)
            check(client.ask("SET", "large", value) == b"+OK\r\n" and client.value("GET", "large") == value, "a value")
            commands = [["MULTI"], *(["SET", f"key:{i}", i] for i in range(count)), ["GET", "large"], ["EXEC"]]
            client.send(b"".join(map(encode, commands)))
            replies = b"".join([b"+OK\r\n", b"+QUEUED\r\n" * (count + 1), b"*%d\r\n" % (count + 1), b"+OK\r\n" * count,
                                b"$%d\r\n%s\r\n" % (len(value), value)])
            check(client.exactly(len(replies)) == replies, "a transaction, whose reply has that value")
        check({status["term"] for status in cluster.agree(60)} == {before["term"]}, "there is no election")


def no_client_gets_the_bytes_of_another(build):
    """More clients than the library keeps buffers for, whose requests end within records."""
    with Cluster(build, 1) as cluster, contextlib.ExitStack() as stack:
        node, context = start(cluster)[0], trust(cluster)
        clients = [stack.enter_context(Encrypted(node.client_port, context)) for _ in range(200)]
        values = [{b"%d:%d" % (i, n): b"%03d:%d" % (i, n) * 10000 for n in range(6)} for i in range(len(clients))]
        requests = [b"".join(b"*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n" % (len(key), key, len(value), value)
                             for key, value in own.items()) for own in values]
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            list(pool.map(Encrypted.send, clients, requests))
        answers = {client.line() for client, own in zip(clients, values) for _ in own}
        with node.connect() as plain:
            wrong = [key for own in values for key, value in own.items() if plain.ask(b"get %s\r\n" % key).value != value]
        check(not wrong and answers == {b"+OK"}, f"all values are stored as they were sent: {len(wrong)} are not")


def fill(client, other):
    """Ask until the client's socket takes no more, and the node has the rest of an encrypted reply. Returns how many
    replies are to come."""
    least, count = int(other.status()["clients_memory_bytes"]), 0
    while int(other.status()["clients_memory_bytes"]) < least + 20000:
        client.send(b"get s\r\n")
        other.status()  # perhaps before that is answered: the next one comes later
        count += 1
    return count


def nothing_is_lost_at_the_end(build):
    """Of a connection, or of what a slow client has asked for."""
    with Cluster(build, 1) as cluster:
        node = start(cluster)[0]
        context, value = trust(cluster), b"x" * 40000
        with node.connect() as other:
            check(other.ask(b"set s 0 %d\r\n%s\r\n" % (len(value), value)).code == "OK", "stored")
            for half_closes in False, True:
                with Encrypted(node.client_port, context) as client:
                    check(client.ask(b"get s\r\n").value == value, "an answer")
                    count = fill(client, other)
                    if half_closes:
                        with socket.socket(fileno=os.dup(client.socket.fileno())) as plain:
                            plain.shutdown(socket.SHUT_WR)
                        other.status()
                        other.status()  # the node has heard of it
                    for _ in range(count):
                        check(client.reply().value == value, "what the socket did not take at once comes later")

        received, sent = ssl.MemoryBIO(), ssl.MemoryBIO()
        client = context.wrap_bio(received, sent, server_hostname=HOST)
        with socket.create_connection((HOST, node.client_port), patience(5)) as plain:
            def go_on(step):
                while True:
                    try:
                        result = step()
                        plain.sendall(sent.read())
                        return result
                    except ssl.SSLWantReadError:
                        plain.sendall(sent.read())
                        received.write(plain.recv(65536))

            go_on(client.do_handshake)
            client.write(b"get nothing\r\n")
            try:
                client.unwrap()
            except ssl.SSLWantReadError:
                pass
            plain.sendall(sent.read())  # the request, and that nothing more will come
            answer = b""
            while data := plain.recv(65536):
                answer += data
            check(len(answer) > 22 + len("ERR_NOT_FOUND\r\n"), "the answer comes, and then the end")


def certificates_change_while_clients_come(build):
    """Each request has a connection of its own, and trusts both authorities."""
    with Cluster(build, 3, CALM) as cluster:
        nodes = start(cluster)
        raftkv(cluster, "secure", "init", "--to", "next")
        context, failures, is_over = trust(cluster), [], threading.Event()
        context.load_verify_locations(cluster.directory / "next" / "ca.crt")

        def come():
            while not is_over.is_set():
                try:
                    with Encrypted(nodes[0].client_port, context) as client:
                        client.status()
                except (OSError, Failure) as error:
                    failures.append(error)

        workers = [threading.Thread(target=come) for _ in range(3)]
        for worker in workers:
            worker.start()
        terms = {node.status()["term"] for node in nodes}
        ends = nodes[0].status()["certificate_until"]
        folder = cluster.directory / "secure"
        good = (folder / "node.crt").read_bytes()
        (folder / "node.crt").write_bytes(good[:200])
        nodes[0].process.send_signal(signal.SIGHUP)
        eventually("half a file changes nothing, and is named",
                   lambda: nodes[0].grep("not changed.*node.crt has no certificate"))
        (folder / "node.crt").write_bytes(good)
        for number in range(3):
            raftkv(cluster, "secure", "renew", "--name", f"db{number}.example.org")
            for node in nodes:
                reload(node)
        for name in "node.key", "node.crt":  # of the next authority
            (folder / name).write_bytes((cluster.directory / "next" / name).read_bytes())
        for node in nodes:
            reload(node)
        is_over.set()
        for worker in workers:
            worker.join()
        check(not failures, f"no client is refused meanwhile: {failures[:3]}")
        check(nodes[0].status()["certificate_until"] >= ends, "a new one is in use")
        (folder / "ca.crt").write_bytes((cluster.directory / "next" / "ca.crt").read_bytes())
        with Encrypted(nodes[0].client_port, trust(cluster)) as client:
            check(client.status()["certificate_kept"] == "no", "who trusts the next authority alone is served")
        check({node.status()["term"] for node in nodes} == terms, "none of this costs an election")


def an_expired_certificate_stops_no_cluster(build):
    """It is valid for 397 days: the clocks pass its end while the nodes run, and one starts after that."""
    if Settings.sanitized:
        return  # a sanitizer wants to be loaded before the library that sets the clock
    with Cluster(build, 3, CALM) as cluster:
        raftkv(cluster, "secure", "init")
        cluster.settings.update(SETTINGS, ClusterKeyFile="secure/cluster.key")
        cluster.write_config("server.json")
        later = cluster.directory / "later"
        clock = {"LD_PRELOAD": f"{build}/tests/system/libwrong_clock.so", "WRONG_CLOCK_WHILE": str(later),
                 "WRONG_CLOCK_S": str(400 * 86400)}
        with unittest.mock.patch.dict(os.environ, clock):
            cluster.start()
            terms = {node.status()["term"] for node in cluster.nodes}
            check({node.status()["certificate_mistake"] for node in cluster.nodes} == {"none"}, "it is valid")
            later.touch()
            last = cluster.followers()[0]
            last.stop()
            last.start()
            eventually("a node starts with it", lambda: (last.status() or {}).get("ready") == "yes")
        for node in cluster.nodes:
            status = node.status()
            check(status["certificate_mistake"].startswith("expired on ") and status["certificate_days"] == "0",
                  f"it has expired: {status}")
        check({node.status()["term"] for node in cluster.nodes} == terms, "nobody stands for election")
        check(cluster.client().set("key", b"x").applied, "nodes and plain clients go on")
        context = trust(cluster)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        with Encrypted(cluster.leader().client_port, context) as client:
            check(client.ask(b"get key\r\n").value == b"x", "so do clients that do not look at the date")


def a_certificate_is_a_login(build):
    with Cluster(build, 1) as cluster:
        node = start(cluster, ClientCAFile="secure/ca.crt")[0]
        for name in "worker", "stranger":
            raftkv(cluster, "secure", "user", name)

        def ask(client, *words):
            client.send(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words))
            line = client.line()
            return client.line() if line.startswith(b"$") else line

        with Encrypted(node.client_port, trust(cluster)) as admin:
            check(ask(admin, b"ACL", b"SETUSER", b"worker", b"on", b"~job:*", b"+@all") == b"+OK", "a user is made")
            with Encrypted(node.client_port, trust(cluster, "worker")) as worker:
                check(ask(worker, b"ACL", b"WHOAMI") == b"worker", "who shows a certificate needs no password")
                check(ask(worker, b"SET", b"job:1", b"x") == b"+OK", "and has the rights of the user")
                check(ask(worker, b"SET", b"other", b"x").startswith(b"-NOPERM"), "no others")
                check(ask(worker, b"RESET") == b"+RESET", "who begins anew")
                check(ask(worker, b"ACL", b"WHOAMI") == b"worker", "is still the user of the certificate")
                check(ask(admin, b"ACL", b"SETUSER", b"worker", b"off") == b"+OK", "the user is switched off")
                check(worker.at_end(), "its connections end")
            with Encrypted(node.client_port, trust(cluster, "stranger")) as stranger:
                check(ask(stranger, b"ACL", b"WHOAMI").startswith(b"-NOAUTH"), "a name that no user has is nobody's")
            check(ask(admin, b"ACL", b"SETUSER", b"admin", b"on", b">secret", b"+@all") == b"+OK", "an admin is made")
            check(ask(admin, b"AUTH", b"admin", b"secret") == b"+OK", "and logs in")
            check(ask(admin, b"ACL", b"SETUSER", b"default", b"off") == b"+OK", "nobody else gets in")
            with Encrypted(node.client_port, trust(cluster, "stranger")) as stranger:
                check(ask(stranger, b"ACL", b"WHOAMI").startswith(b"-NOAUTH"), "nor does the stranger")
                check(ask(admin, b"ACL", b"SETUSER", b"stranger", b"on", b"+@all") == b"+OK", "until it is a user")
                check(ask(stranger, b"ACL", b"WHOAMI") == b"stranger", "then it need not connect again")
        cluster.settings["ClientCertificates"] = "require"
        cluster.write_config("server.json")
        reload(node)
        try:
            with Encrypted(node.client_port, trust(cluster)) as client:
                client.status()
            raise Failure("a client without a certificate is refused")
        except OSError:
            eventually("the log says why", lambda: node.grep("it has shown no certificate"))


def clients_move_to_another_authority(build):
    """ClientCAFile has both for a while, and no client that it names is refused meanwhile."""
    with Cluster(build, 1) as cluster:
        folder, authorities = cluster.directory, {}
        for name in "old", "new":
            raftkv(cluster, "secure", "init", "--to", name)
            raftkv(cluster, "secure", "user", name, "--to", name)
            authorities[name] = (folder / name / "ca.crt").read_text()
        (folder / "clients.crt").write_text(authorities["old"])
        raftkv(cluster, "secure", "init")
        cluster.settings.update(SETTINGS, ClientCAFile="clients.crt", ClientCertificates="require")
        cluster.write_config("server.json")
        node = cluster.start()
        contexts, sessions = {name: trust(cluster, name) for name in authorities}, {}

        def gets_in(name):
            """With its last session, which must not outlive the authority."""
            try:
                with Encrypted(node.client_port, contexts[name], sessions.get(name)) as client:
                    client.status()
                    sessions[name] = client.socket.session
                return True
            except OSError:
                return False

        def come(name):
            def work(stop):
                while not stop.is_set():
                    check(gets_in(name), f"the client of the {name} authority is never refused")
            return Workers(work)

        check(gets_in("old") and not gets_in("new"), "at first, only the old one counts")
        for stays, names in ("old", ("old", "new")), ("new", ("new",)):
            workers = come(stays)
            (folder / "clients.crt").write_text("".join(authorities[name] for name in names))
            reload(node)
            workers.finish()
            check(tuple(filter(gets_in, authorities)) == names, f"now those of {names} get in")


def a_client_refuses_another_name(build):
    with Cluster(build, 1) as cluster:
        port = start(cluster)[0].client_port
        try:
            with socket.create_connection((HOST, port), patience(5)) as plain:
                trust(cluster).wrap_socket(plain, server_hostname="db.example.org").close()
            raise Failure("the certificate is not for every name")
        except ssl.SSLCertVerificationError as error:
            check("db.example.org" in error.verify_message, f"it is the name that it refuses: {error}")
        eventually("the node says so too", lambda: cluster.nodes[0].grep("it does not accept our certificate"))


def who_leaves_while_it_waits_gets_no_element(build):
    """Some clients, such as those of Python's asyncio, first say so within TLS, and wait for the answer."""
    with Cluster(build, 1) as cluster:
        node, wait = start(cluster)[0], b"*3\r\n$5\r\nBLPOP\r\n$1\r\nq\r\n$1\r\n0\r\n"
        for is_waiting in False, True:
            with Encrypted(node.client_port, trust(cluster)) as client:
                client.send(wait)
                if is_waiting:
                    eventually("it waits", lambda: node.status()["clients_waiting"] == "1")
                client.socket = client.socket.unwrap()
        eventually("nobody waits", lambda: node.status()["clients_waiting"] == "0")
        with Encrypted(node.client_port, trust(cluster)) as client, node.connect() as other:
            client.send(wait)
            eventually("it waits", lambda: node.status()["clients_waiting"] == "1")
            for _ in range(3):
                client.send(b"PING\r\n" * 2000)  # more than is looked at meanwhile
            other.send(b"*3\r\n$5\r\nRPUSH\r\n$1\r\nq\r\n$1\r\nx\r\n")
            check([client.line() for _ in range(5)][-1] == b"x", "who stays gets the next one")
            check({client.line() for _ in range(6000)} == {b"+PONG"}, "and what it has asked for since")


def an_old_session_needs_a_valid_certificate(build):
    """That of the client ends while it is away."""
    with Cluster(build, 1) as cluster:
        late = cluster.directory / "late"
        clock = {"LD_PRELOAD": f"{build}/tests/system/libwrong_clock.so", "WRONG_CLOCK_WHILE": str(late),
                 "WRONG_CLOCK_S": str(400 * 86400)}
        with unittest.mock.patch.dict(os.environ, clock):
            node = start(cluster, ClientCAFile="secure/ca.crt", ClientCertificates="require")[0]
        raftkv(cluster, "secure", "user", "worker")
        context, session = trust(cluster, "worker"), None
        for _ in range(2):
            with Encrypted(node.client_port, context, session) as client:
                check(client.ask(b"get key\r\n").code == "ERR_NOT_FOUND", "the client is served")
                check(client.socket.session_reused == (session is not None), "it goes on with its session")
                session = client.socket.session
        late.touch()
        try:
            with Encrypted(node.client_port, context, session) as client:
                client.ask(b"get key\r\n")
            raise Failure("a client whose certificate has expired is refused")
        except OSError:
            eventually("the log says why", lambda: node.grep("its certificate has expired"))


def all_clients_come_at_once(build):
    """Some begin a handshake and stop. Heartbeats go on as if there were nobody, and the others are served."""
    with Cluster(build, 3) as cluster:
        nodes = start(cluster, Limits={"RequestTimeoutMs": 5000})
        leader = cluster.leader()
        hello = ssl.MemoryBIO()
        try:
            trust(cluster).wrap_bio(ssl.MemoryBIO(), hello, server_hostname=HOST).do_handshake()
        except ssl.SSLWantReadError:
            pass
        hello = hello.read()
        elections = {node.status()["elections"] for node in nodes}
        crowd, first = [], Encrypted(leader.client_port, trust(cluster))
        first.status()
        for number in range(1000):
            one = socket.create_connection((HOST, leader.client_port), 5)
            one.sendall(hello if number % 2 == 0 else hello[:100])
            crowd.append(one)
        with Encrypted(leader.client_port, trust(cluster)) as client:
            check(client.ask(b"set key 0 1\r\nx\r\n").code == "OK", "the newest client is served")
        eventually("who does not go on is dropped", lambda: int(leader.status()["clients"]) <= 2, 20)
        check(first.ask(b"get key\r\n").value == b"x", "who has, stays")
        first.close()
        for one in crowd:
            one.close()
        check({node.status()["elections"] for node in nodes} == elections, "nobody stands for election")


def idle_clients_leave_memory_to_others(build):
    """They take as much as they can get."""
    limits = {"ValueBytes": 100000, "OutputBytes": 2**20, "ClientMemoryBytes": 2**20, "Pipeline": 10}
    with Cluster(build, 1, {"Limits": limits}) as cluster, contextlib.ExitStack() as crowd:
        node = start(cluster)[0]
        context, value = trust(cluster), b"x" * 100000
        with node.connect() as client:
            client.ask(b"set key 0 %d\r\n%s\r\n" % (len(value), value))
            while not node.grep("no memory for another one with TLS"):
                with contextlib.suppress(OSError):
                    crowd.enter_context(Encrypted(node.client_port, context))
            check(client.ask(b"get key\r\n").value == value, "a large answer has room")


if __name__ == "__main__":
    run(all_bytes_arrive, large_requests_pass_an_encrypted_follower, no_client_gets_the_bytes_of_another, nothing_is_lost_at_the_end,
        certificates_change_while_clients_come,
        an_expired_certificate_stops_no_cluster, a_certificate_is_a_login, an_old_session_needs_a_valid_certificate,
        clients_move_to_another_authority, a_client_refuses_another_name, who_leaves_while_it_waits_gets_no_element,
        all_clients_come_at_once, idle_clients_leave_memory_to_others, seconds=120)
