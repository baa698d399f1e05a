#!/usr/bin/env python3
"""A running cluster is closed by docs/tls.md, as it stands there: what `raftkv secure` says is done, and no client
that is connected meanwhile loses a request."""

import contextlib
import os
import re
import shutil
import socket
import ssl
import subprocess

from cluster import CALM, Cluster, Settings, check, eventually, patience, run
from libraries import CLIENTS, has_npm, python_with_redis

USERS = CLIENTS.parent.parent / "docs" / "acl.md"


def call(cluster, *words, **more):
    """Where server.json is, as an operator types it."""
    return subprocess.run([str(cluster.build / "cli" / "raftkv"), *words], cwd=cluster.directory, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False, **more)


def raftkv(cluster, *words, code=0, **more):
    """What it prints."""
    done = call(cluster, *words, **more)
    check(done.returncode == code, f"raftkv {' '.join(words)} ends with {code}: {done.returncode}, {done.stdout}")
    return done.stdout


def type_in(cluster, command):
    subprocess.run(command, shell=True, cwd=cluster.directory, stdout=subprocess.DEVNULL, check=True,
                   env={**os.environ, "PATH": f"{cluster.build / 'cli'}:{os.environ['PATH']}"})


@contextlib.contextmanager
def load(cluster, *where):
    """20 connections that write without a pause. They end at the first error."""
    bench = subprocess.Popen([str(cluster.build / "cli" / "raftkv"), *where, "bench", "--seconds", "600"],
                             cwd=cluster.directory, stdout=subprocess.DEVNULL)
    try:
        yield
        check(bench.poll() is None, "no request is lost")
    finally:
        bench.kill()
        bench.wait()


def reload(cluster, said):
    """By the command that it has printed."""
    counts = {node: len(node.grep("configuration read again")) for node in cluster.nodes}
    command = re.search(r"^ +(kill -HUP .*)", said, re.M)
    check(command, f"it says how, for these nodes alone: {said}")
    type_in(cluster, command[1])
    eventually("all have read their files",
               lambda: all(len(node.grep("configuration read again")) > count for node, count in counts.items()))


def names_of(cluster, node):
    """The names in the certificate that a node shows to a client which knows ca.crt."""
    context = ssl.create_default_context(cafile=cluster.directory / "secure" / "ca.crt")
    with socket.create_connection((node.host, node.client_port), 5) as plain, \
            context.wrap_socket(plain, server_hostname=node.host) as encrypted:
        return {name for _, name in encrypted.getpeercert()["subjectAltName"]}


def a_running_cluster_is_closed_by_the_manual(build):
    with Cluster(build, 3, {**CALM, "HeartbeatMs": 20}) as cluster:  # links are made anew at that pace
        cluster.start()
        term = cluster.nodes[0].status()["term"]
        nodes = ",".join(f"{node.host}:{node.client_port}" for node in cluster.nodes)
        with load(cluster, "--connect", nodes):
            check("raftkv secure init" in raftkv(cluster, "secure", "status", code=1), "the first step is said")
            said = raftkv(cluster, "secure", "init")
            lines = re.search(r"after the first {\n((?: {5}\".*\n)+)", said)[1]
            cluster.config.write_text(cluster.config.read_text().replace("{", "{\n" + lines, 1))
            reload(cluster, said)
            eventually("it names those who are left", lambda: "Clients without TLS: from 127.0.0.1." in
                       raftkv(cluster, "secure", "status", code=1))
        with load(cluster):
            long = "x" * (2**18 + 100)  # a little more than raftkv reads at once
            raftkv(cluster, "set", "key", input=long)
            check(raftkv(cluster, "get", "key") == long + "\n", "a long value comes whole")
            distrust(cluster)
            close(cluster, nodes)
            renew(cluster)
            said = raftkv(cluster, "status")
            check({line.split()[3] for line in re.findall(r"^ +\d .*", said, re.M)} == {term}, f"no election: {said}")
        let_in_users_alone(cluster)


def close(cluster, nodes):
    said = raftkv(cluster, "secure", "status", code=1)
    check('No client is without TLS now' in said and 'set "PeerTls" and "ClientTls" to "require"' in said,
          f"nobody is left: {said}")
    text = cluster.config.read_text().replace('"PeerTls": "allow"', '"PeerTls": "require", "ClientTls": "require"')
    cluster.config.write_text(text)
    reload(cluster, said)
    eventually("the links are encrypted", lambda: "need no password" in raftkv(cluster, "secure", "status", code=1))
    for login in {}, {"RAFTKV_PASSWORD": "x"}, {"RAFTKV_USER": "admin", "RAFTKV_PASSWORD": "x"}:
        refused = raftkv(cluster, "--connect", nodes, "get", "key", code=2, env={**os.environ, **login})
        check("needs TLS: give --ca FILE" in refused, f"who speaks plain hears why, with {login} too: {refused}")


def let_in_users_alone(cluster):
    commands = re.findall(r"^    (.*)", raftkv(cluster, "secure", "status", code=1).split("no password")[1], re.M)
    check(len(commands) == 2 and all(command in USERS.read_text() for command in commands),
          f"it advises what the manual does: {commands}")
    for command in commands:
        type_in(cluster, command)
    login = "--user", "admin", "--password-file", "admin.password"
    check("open" not in raftkv(cluster, *login, "status"), "no follower counts as open for being late")
    check("The cluster is closed" in raftkv(cluster, *login, "secure", "status"), "nothing is left to do")


def distrust(cluster):
    """Where both kinds are allowed, a node that is not to be trusted must not get its way without TLS."""
    raftkv(cluster, "secure", "init", "--to", "other")
    (cluster.directory / "other.json").write_text(cluster.config.read_text().replace("secure/node", "other/node"))
    said = raftkv(cluster, "--config", "other.json", "get", "key", code=2)
    check("signed by nobody who is trusted here" in said, f"it is not asked again: {said}")
    said = raftkv(cluster, "--config", "other.json", "secure", "status", code=2)
    check(said.count("bad certificate") == 3, f"it is not TLS that is missing: {said}")


def renew(cluster):
    node, name = cluster.nodes[0], "db.example.org"
    names = [f"{number}.{'long-name-' * 5}.{name}" for number in range(12)] + ["2001:db8:0:0:1:0:0:0"]
    check(name in raftkv(cluster, "secure", "renew", "--name", ",".join([name, *names])), "it has another name")
    check(name not in names_of(cluster, node), "a node has the old one still")
    reload(cluster, raftkv(cluster, "secure", "renew"))
    found = names_of(cluster, node)
    check({name, *names[:-1]} <= found, f"now it has the new ones, and all names stay: {found}")


def clients_of_redis_know_the_nodes(build):
    """With the options of docs/tls.md; each is left out where it is not installed."""
    with Cluster(build, 3, CALM) as cluster:
        lines = re.search(r"after the first {\n((?: {5}\".*\n)+)", raftkv(cluster, "secure", "init"))[1]
        text = cluster.config.read_text().replace("{", '{ "ClientTls": "require",\n' + lines, 1)
        cluster.config.write_text(text)
        for node in cluster.nodes:
            node.start()
        eventually("a leader serves", lambda: call(cluster, "set", "key", "value").returncode == 0)
        ports = [str(port) for port in cluster.ports]
        python = python_with_redis()
        commands = [["redis-cli", "--tls", "--cacert", "secure/ca.crt", "-p", ports[0], "incr", "n"]]
        commands += [[python, CLIENTS / "tls.py", "secure/ca.crt", *ports]] if python else []
        commands += [["node", CLIENTS / "tls.js", "secure/ca.crt", *ports]] if has_npm() else []
        for command in commands if shutil.which("redis-cli") else commands[1:]:
            done = subprocess.run(command, cwd=cluster.directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  timeout=patience(30), check=False)
            check(done.returncode == 0, f"{command[:2]} works: {done.stdout}")


def mistakes_change_nothing(build):
    with Cluster(build, 1) as cluster:
        def refuse(sentence, *words, code=64):
            before = {file: file.read_bytes() for file in cluster.directory.rglob("*") if file.is_file()}
            said = raftkv(cluster, "secure", *words, code=code)
            check(sentence in said, f"it says {sentence!r}: {said}")
            check({file: file.read_bytes() for file in cluster.directory.rglob("*") if file.is_file()} == before,
                  "no file has changed")

        # as an editor on Windows saves it
        cluster.config.write_bytes(cluster.config.read_text().replace("\n", "\r\n").encode("utf-16"))
        refuse("'db 0' is no host: it has a space", "init", "--name", "db 0")
        refuse("cannot write in 'a/b': No such file or directory", "init", "--to", "a/b")
        refuse("cannot read './secure/ca.crt'", "renew")
        raftkv(cluster, "secure", "init")
        folder = cluster.directory / "secure"
        modes = {path.name: path.stat().st_mode & 0o777 for path in (folder, *folder.iterdir())}
        check(modes == {"secure": 0o711, "ca.crt": 0o644, "node.crt": 0o644, "ca.key": 0o600, "node.key": 0o600,
                        "cluster.key": 0o600}, f"others can read the certificates, and no key: {modes}")
        refuse("has ca.crt, ca.key, node.key, node.crt, cluster.key already", "init", code=1)
        refuse('"CertificateFile": "secure/node.crt"', "init", code=1)  # for who has to see it again
        refuse("without spaces", "user", "../ada")
        raftkv(cluster, "secure", "user", "ada")
        refuse("'ada.pem' exists already", "user", "ada", code=1)
        (folder / "ca.key").rename(folder / "elsewhere")
        refuse("cannot read './secure/ca.key'", "renew")


def days_later(build, days):
    """An environment whose clock is wrong."""
    return {**os.environ, "LD_PRELOAD": f"{build}/tests/system/libwrong_clock.so", "WRONG_CLOCK_WHILE": "/",
            "WRONG_CLOCK_S": str(days * 86400)}


def a_bad_certificate_is_named(build):
    with Cluster(build, 1) as cluster:
        raftkv(cluster, "secure", "init")
        cluster.settings.update(CertificateFile="secure/node.crt", CertificateKeyFile="secure/node.key")
        cluster.write_config("server.json")
        check("good" in raftkv(cluster, "check", "config"), "it is good")
        moved = cluster.settings_of()
        moved["Servers"][0]["Host"] = "127.0.0.2"
        cluster.write_config("moved.json", moved)
        said = raftkv(cluster, "--config", "moved.json", "check", "config", "0", code=1)
        check(", not 127.0.0.2" in said and "good" not in said, f"not for another name: {said}")
        if Settings.sanitized:
            return  # a sanitizer wants to be loaded before the library that sets the clock
        for days, mistake in (400, "expired on 20"), (-5, "is not valid before 20"):
            said = raftkv(cluster, "check", "config", code=1, env=days_later(build, days))
            check(mistake in said, f"nor at another time: {said}")
        cluster.start()
        said = raftkv(cluster, "get", "key", code=2, env=days_later(build, -5))
        check("is not valid before 20" in said and "clock" in said, f"a client that is behind hears why: {said}")


def an_authority_has_a_successor_in_time(build):
    if Settings.sanitized:
        return  # a sanitizer wants to be loaded before the library that sets the clock
    with Cluster(build, 1) as cluster:
        raftkv(cluster, "secure", "init")
        for day, certificates, keys, said in ((3000, 1, 1, "Clients notice nothing"), (3300, 2, 2, "Give clients the"),
                                              (3500, 2, 2, "Give clients the"), (3600, 2, 1, "A new authority"),
                                              (3700, 2, 1, "Clients notice nothing")):
            check(said in raftkv(cluster, "secure", "renew", env=days_later(build, day)), f"on day {day}: {said}")
            count = [(cluster.directory / "secure" / name).read_text().count("BEGIN") for name in ("ca.crt", "ca.key")]
            check(count == [certificates, keys], f"on day {day}, there are {count} certificates and keys")


if __name__ == "__main__":
    run(a_running_cluster_is_closed_by_the_manual, clients_of_redis_know_the_nodes, mistakes_change_nothing,
        a_bad_certificate_is_named, an_authority_has_a_successor_in_time, seconds=60)
