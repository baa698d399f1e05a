#!/usr/bin/env python3
"""What the ways into a cluster cost: `./dev bench ways`.

    ways.py --build build [--seconds N] [--rounds N] [--check]

The same program sends the same writes and reads to three nodes: by the text protocol, by RESP to the leader, and by RESP
to a follower. What counts is the processor time that the nodes take for each, so it does not matter that all share one
machine. Three ratios follow, and with --check the exit code is 1 if one of them is above or below what is promised:

  a RESP request costs no more than a text one
  a write by a follower costs at most 1.4 times a direct one
  reads by all three nodes together are at least 2.5 times as many as one node can answer

Then redis-benchmark asks the leader, and a Redis that flushes each write, plain and by TLS:

  TLS costs a node at most 4 us more for a request, and 0.5 where 16 are under way on a connection
  by TLS, raftkv carries out at least as many pipelined requests as Redis, and 0.8 times as many writes one by one"""

import argparse
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
from cluster import HOST, Cluster, cpu_seconds, free_ports, raise_descriptor_limit  # noqa: E402
from loads import raftkv_bench, redis_benchmark  # noqa: E402
from stores import Redis  # noqa: E402

CONNECTIONS, DEPTH = 50, 16
IDLE_SECONDS = 4
TLS_REQUESTS = {1: 100_000, DEPTH: 1_000_000}  # of one run, by depth
TLS_COST_MAX = {1: 4, DEPTH: 0.5}  # us
TLS_RATIO_MIN = {("set", 1): 0.8, ("set", DEPTH): 1, ("get", DEPTH): 1}


def time_used(nodes):
    """A clock, and the processor time of each node up to then."""
    return time.monotonic(), [cpu_seconds(node.pid) for node in nodes]


def idle_shares(cluster):
    """{node: what it takes of a core while nobody asks for anything}, which no request is to blame for."""
    cluster.agree()
    began, before = time_used(cluster.nodes)
    time.sleep(IDLE_SECONDS)
    ended, after = time_used(cluster.nodes)
    return {node: (last - first) / (ended - began) for node, first, last in zip(cluster.nodes, before, after)}


def cost(cluster, idle, protocol, mode, node, seconds):
    """Microseconds of each node's processor time for a request: the leader's first, then that of the node asked."""
    leader = cluster.leader()
    others = [other for other in cluster.nodes if other not in (leader, node)]
    order = [leader] + ([node] if node is not leader else []) + others
    began, before = time_used(order)
    count = raftkv_bench(cluster.build, cluster.config, "--servers", f"{HOST}:{node.client_port}", *protocol,
                         "--mode", mode, "--connections", CONNECTIONS, "--depth", DEPTH, "--seconds", seconds,
                         "--warmup", 0)["operations_total"]
    ended, after = time_used(order)
    return [(last - first - idle[one] * (ended - began)) / count * 1e6
            for one, first, last in zip(order, before, after)]


def measure(options):
    """{(way, mode): the medians of what each node takes}."""
    found = {}
    with Cluster(options.build, 3) as cluster:
        cluster.start()
        ways = {"text": ([], cluster.leader()), "RESP": (["--resp"], cluster.leader()),
                "RESP by a follower": (["--resp"], cluster.followers()[0])}
        raftkv_bench(cluster.build, cluster.config, "--preload", "--seconds", 0, "--depth", 16)
        idle = idle_shares(cluster)
        for _ in range(options.rounds):
            for name, (protocol, node) in ways.items():
                for mode in ("set", "get"):
                    found.setdefault((name, mode), []).append(
                        cost(cluster, idle, protocol, mode, node, options.seconds))
    return {place: [statistics.median(column) for column in zip(*rows)] for place, rows in found.items()}


def promises(found):
    """(what is promised, the ratio, whether it holds)."""
    text, direct = (sum(found[name, "set"]) + sum(found[name, "get"]) for name in ("text", "RESP"))
    written = sum(found["RESP by a follower", "set"]) / sum(found["RESP", "set"])
    alone = found["RESP", "get"][0]
    told, answered = found["RESP by a follower", "get"][:2]
    together = alone / max((alone + 2 * told) / 3, answered / 3)  # by whichever node is busy first
    return [
        ("a RESP request costs at most as much as a text one", direct / text, direct <= text),
        ("a write by a follower costs at most 1.4 times a direct one", written, written <= 1.4),
        ("all three nodes answer at least 2.5 times the reads of one", together, together >= 2.5),
    ]


def show_promises(given):
    are_kept = True
    for promise, ratio, holds in given:
        are_kept &= holds
        print(f"{'kept' if holds else 'BROKEN':7} {promise}: {ratio:.2f}", flush=True)
    return are_kept


# -- TLS ---------------------------------------------------------------------------------------


def measure_tls(options):
    """{(store, mode, depth, whether by TLS): [(requests a second, us of the server's processor time for each), ...]}"""
    found = {}
    with Cluster(options.build, 3) as cluster, tempfile.TemporaryDirectory() as directory:
        subprocess.run([options.build / "cli" / "raftkv", "secure", "init"], cwd=cluster.directory,
                       stdout=subprocess.DEVNULL, check=True)
        folder = cluster.directory / "secure"
        cluster.settings.update(CertificateFile="secure/node.crt", CertificateKeyFile="secure/node.key")
        cluster.write_config("server.json")
        cluster.start()
        tls_port = free_ports(1)[0]
        redis = Redis(directory, settings=[
            "--tls-port", tls_port, "--tls-auth-clients", "no", "--tls-cert-file", folder / "node.crt",
            "--tls-key-file", folder / "node.key", "--tls-ca-cert-file", folder / "ca.crt"])
        leader = cluster.leader()
        places = {("raftkv", False): (leader.client_port, leader.pid), ("raftkv", True): (leader.client_port, leader.pid),
                  ("Redis", False): (redis.port, redis.pid), ("Redis", True): (tls_port, redis.pid)}
        try:
            for _ in range(options.rounds):
                for depth, requests in TLS_REQUESTS.items():
                    for mode in "set", "get":
                        for (store, is_encrypted), (port, pid) in places.items():
                            before = cpu_seconds(pid)
                            rate = redis_benchmark(port, mode, CONNECTIONS, depth, 16, 100_000, requests,
                                                   folder / "ca.crt" if is_encrypted else None)["rate"]
                            found.setdefault((store, mode, depth, is_encrypted), []).append(
                                (rate, (cpu_seconds(pid) - before) / requests * 1e6))
        finally:
            redis.stop()
    return found


def tls_promises(found):
    """Like promises()."""
    for depth, most in TLS_COST_MAX.items():
        for mode in "set", "get":
            more, theirs = (statistics.median(encrypted[1] - plain[1] for plain, encrypted in zip(
                found[store, mode, depth, False], found[store, mode, depth, True])) for store in ("raftkv", "Redis"))
            yield (f"TLS costs a node at most {most} us for a {mode}, {depth} under way (Redis {theirs:.2f})",
                   more, more <= most)
    for (mode, depth), least in TLS_RATIO_MIN.items():
        ratio = statistics.median(ours[0] / theirs[0] for ours, theirs in zip(
            found["raftkv", mode, depth, True], found["Redis", mode, depth, True]))
        yield f"by TLS, at least {least} times Redis's {mode}, {depth} under way", ratio, ratio >= least


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, default=pathlib.Path("build"))
    parser.add_argument("--seconds", type=float, default=2.0, help="of one run (%(default)s)")
    parser.add_argument("--rounds", type=int, default=5, help="runs of each (%(default)s)")
    parser.add_argument("--check", action="store_true", help="exit with 1 if a promise is broken")
    options = parser.parse_args()
    options.build = options.build.resolve()
    raise_descriptor_limit()
    kept = show_promises(tls_promises(measure_tls(options)))
    found = measure(options)
    print("us of processor time for a request     leader   node asked   others")
    for (name, mode), columns in found.items():
        cells = [columns[0], *(columns[1:2] if name.endswith("follower") else [columns[0]]),
                 columns[-1]]
        print(f"{mode.upper()}  {name:32}" + "".join(f"{cell:>9.2f}" for cell in cells))
    print()
    kept &= show_promises(promises(found))
    return 1 if options.check and not kept else 0


if __name__ == "__main__":
    sys.exit(main())
