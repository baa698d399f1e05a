#!/usr/bin/env python3
"""Redis's clients, and applications that use them, work with a node that does not lead, as they are. Each is left
out where it is not installed.

What the libraries do stands in tests/clients/, a program for each; those from npm need `npm ci` there."""

import contextlib
import os
import pty
import re
import select
import shutil
import subprocess
import time

import netns
from cluster import CALM, Cluster, check, eventually, patience, run
from libraries import (CLIENTS, build_hiredis, build_redigo, has_hiredis, has_npm, has_redigo,
                       python_with_redis)


def out(command, **how):
    """What it prints, once it has ended well."""
    done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          timeout=patience(60), check=False, **how)
    text = done.stdout.decode(errors="replace")
    check(done.returncode == 0, f"{command[0]} ends well: {done.returncode}, {text[-600:]}")
    return text.replace("\r", "")


# -- redis-tools -------------------------------------------------------------------------------


def redis_cli(port, _cluster):
    def cli(*words, **how):
        return out(["redis-cli", "-p", port, *words], **how)

    check(cli("set", "motto", "hello", "EX", 100) == "OK\n", "one command is answered")
    check(cli("-3", "mget", "motto", "nobody") == "hello\n\n", "so is one in RESP 3")
    check(cli("-x", "set", "long", input=b"a\nb") == "OK\n", "a value may come from stdin")
    script = b'set n 1\nmulti\nincr n\nget n\nexec\nset text "a b"\nget text\n'
    check(cli(input=script).split("\n")[:-1] == ["OK", "OK", "QUEUED", "QUEUED", "2", "2", "OK", "a b"],
          "commands may come from stdin")

    many = b"".join(b"*3\r\n$3\r\nSET\r\n$9\r\nkey:%05d\r\n$1\r\n1\r\n" % i for i in range(500))
    check("errors: 0, replies: 500" in cli("--pipe", input=many), "a bulk load is answered to its end")
    check("errors: 0, replies: 0" in cli("--pipe", input=b""), "so is an empty one")
    keys = cli("--scan", "--pattern", "key:*").split()
    check(len(set(keys)) == 500, f"--scan finds all keys: {len(set(keys))}")
    report = cli("--bigkeys")
    check("Sampled 504 keys" in report, f"--bigkeys looks at all keys: {report[-400:]}")


def at_a_terminal(command, typed, expected):
    """Type a line once there is a prompt; wait for what is expected."""
    pid, terminal = pty.fork()
    if pid == 0:
        os.environ["TERM"] = "dumb"
        os.execvp(command[0], command)
    seen = b""
    deadline = time.monotonic() + patience(20)
    try:
        while expected not in seen and time.monotonic() < deadline:
            if select.select([terminal], [], [], 0.1)[0]:
                seen += os.read(terminal, 4096)
            if typed and b"> " in seen:
                os.write(terminal, typed)
                typed = b""
    finally:
        os.kill(pid, 9)
        os.waitpid(pid, 0)
        os.close(terminal)
    check(expected in seen, f"{' '.join(command)} shows {expected!r}: {seen[-300:]!r}")


def redis_cli_at_a_terminal(port, _cluster):
    cli = ["redis-cli", "-p", str(port)]
    at_a_terminal(cli, b"set typed yes\nget typed\n", b'"yes"')
    at_a_terminal(cli + ["--stat"], b"", b"(+1)")


def redis_benchmark(port, _cluster):
    def rates(*words):
        return re.findall(r"([A-Z_]+(?: \(10 keys\))?): [\d.]+ requests per second",
                          out(["redis-benchmark", "-p", port, "-q", *words]))

    tests = ["PING_INLINE", "PING_MBULK", "SET", "GET", "INCR", "MSET (10 keys)"]
    check(rates("-n", 500, "-t", "ping,set,get,incr,mset") == tests, "each test has a result")
    check(rates("-n", 5000, "-P", 16, "-t", "ping,set,get,incr,mset") == tests, "so it has with a pipeline")
    text = subprocess.run(["redis-benchmark", "-p", str(port), "-n", "100", "-q"], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=patience(60), check=False).stdout.decode()
    check("ZADD: " in text and "MSET (10 keys): " in text, f"the default run goes to its end: {text[-300:]}")


# -- Libraries ---------------------------------------------------------------------------------


def redis_py(port, _cluster):
    out([python_with_redis(), CLIENTS / "redis_py.py", port])


def hiredis(port, cluster):
    out([build_hiredis("hiredis", cluster), port])


def redigo(port, cluster):
    out([build_redigo("redigo", cluster), port])


def npm(port, _cluster):
    out(["node", CLIENTS / "npm.js", port])


def applications(port, _cluster):
    out(["node", CLIENTS / "apps.js", port])


# -- All ---------------------------------------------------------------------------------------

clients = [
    (redis_cli, lambda: shutil.which("redis-cli")),
    (redis_cli_at_a_terminal, lambda: shutil.which("redis-cli")),
    (redis_benchmark, lambda: shutil.which("redis-benchmark")),
    (redis_py, python_with_redis),
    (hiredis, has_hiredis),
    (redigo, has_redigo),
    (npm, has_npm),
    (applications, has_npm),
]


def clients_of_redis_use_any_node(build):
    with Cluster(build, 3, config=CALM) as cluster:
        cluster.start()
        node = cluster.followers()[0]
        for use, is_there in clients:
            if not is_there():
                print(f"  left out: {use.__name__} is not installed")
                continue
            began = time.monotonic()
            use(node.client_port, cluster)
            print(f"  {use.__name__}: {time.monotonic() - began:.1f} s", flush=True)


def sentinel_programs():
    python = python_with_redis()
    commands = [[python, CLIENTS / "sentinel.py"]] if python else []
    return commands + [["node", CLIENTS / "sentinel.js", library] for library in ("ioredis", "redis") if has_npm()]


class SentinelClient:
    """One of these programs, which has written once by the master that its Sentinels name. It asks them in their order."""

    def __init__(self, stack, command, nodes):
        self.name = " ".join([command[1].name, *command[2:]])
        self.process = stack.enter_context(subprocess.Popen(
            [*map(str, command), *(f"{node.host}:{node.client_port}" for node in nodes)], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        stack.callback(self.process.kill)
        said = self.process.stdout.readline()
        check(said == "ready\n", f"{self.name} finds a master that takes writes: {said!r}")

    def write_again(self, seconds):
        told = self.process.communicate("go\n", timeout=patience(10))[0].split()
        check(len(told) == 1, f"{self.name} has nothing to remark, or it would wait: {told}")
        print(f"  {self.name}: {float(told[0]):.2f} s")
        check(float(told[0]) < patience(seconds), "it is back soon")


def sentinels_lead_to_the_next_leader(build):
    """Who is connected to the leader when it dies works on with another node."""
    with Cluster(build, 3) as cluster, contextlib.ExitStack() as stack:
        for command in sentinel_programs():
            leader = cluster.start()
            cluster.agree()
            client = SentinelClient(stack, command, cluster.nodes)
            leader.kill()
            client.write_again(3)


def sentinels_lead_away_from_a_node_that_is_cut_off(build):
    """Clients reach all nodes, and ask that one first: those that were connected to it, and new ones."""
    if netns.refusal() is not None:
        print(f"  left out: {netns.refusal()}")
        return
    with netns.Network(3) as network, netns.NetworkCluster(network, build, 3) as cluster, contextlib.ExitStack() as stack:
        cluster.start()
        cluster.agree()
        leader, others = cluster.leader(), cluster.followers()
        connected = [SentinelClient(stack, command, [leader, *others]) for command in sentinel_programs()]
        network.cut(netns.between([leader.id], [node.id for node in others]))
        eventually("it leads no more", lambda: leader.status()["role"] != "leader")
        for client in connected:
            client.write_again(4)
        for command in sentinel_programs():
            SentinelClient(stack, command, [leader, *others])


run(clients_of_redis_use_any_node, sentinels_lead_to_the_next_leader, sentinels_lead_away_from_a_node_that_is_cut_off,
    seconds=180)
