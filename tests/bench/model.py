#!/usr/bin/env python3
"""`./dev bench model`: what a cluster will do on machines of its own, before they are bought.

    model.py [--seconds N] [--write] [--check]

A write takes one round trip to the nearest majority, one flush there, and some processor time. Clients that were answered
together write again together and share the next flush (server/node/requests/group_commit.h), but the leader takes their requests, and
answers them, one after another:

    latency = round trip + flush + BATCH + FOLLOWER x (nodes - 3) + WRITE x clients
    writes a second = clients / latency

The capitals are processor time, which is measured here on loopback (`calibrate`). The same formula is then compared with
clusters whose nodes are kept apart (slow_network.c) and whose disks are slow (tests/system/slow_flushes.c): as root, in
network namespaces. Data is in memory, since one disk for all nodes would make each wait for the others' flushes.

Two things are there that machines of their own do not have. One program plays all clients: its processor time counts as
that of the leader does. And all share the processors: where a node has waited for one for WAITED_MAX of the time, the
comparison says nothing, and is marked.

With --write the tables go to results.md, and the costs to `raftkv bench`; with --check the exit code is 1 if the formula is off by more than
ERROR_MAX in a row that is not marked."""

import argparse
import dataclasses
import http.client
import os
import pathlib
import re
import socket
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
import netns  # noqa: E402
import report  # noqa: E402
from cluster import (Cluster, Failure, Node, cpu_seconds, eventually, free_ports, launch,  # noqa: E402
                     raise_descriptor_limit)
from loads import resp_bench  # noqa: E402
from machine import ended_cpu_seconds, processor  # noqa: E402

# nodes, round trip and flush in ms beyond what they take here
CHECKS = ((3, 0, 0), (3, 2, 0), (3, 0, 2), (3, 10, 2), (3, 50, 10), (5, 2, 2))
CHECK_CLIENTS = (1, 50, 1000)
MEMORY = "/dev/shm"
ROUND_TRIPS, CLOSED_PORT = 50, 9
WAITED_MAX = 0.1
ERROR_MAX = 0.2

# Where --write puts what it has found.
SECTION = "Before you buy machines"
COSTS_FILE, COSTS_WORDS = report.ROOT / "cli" / "bench" / "bench.c", "#define BATCH_US {}\n#define CLIENT_US {}\n"


# -- The formula ---------------------------------------------------------------------------------


@dataclasses.dataclass
class Costs:
    """Seconds of processor time: a batch passes the leader, a follower, and the leader again."""

    batch: float  # with three nodes
    follower: float  # the leader's, for each further one
    write: float  # the leader's, for each client in the batch

    def latency(self, nodes, round_trip, flush, clients=1, client=0):
        """`client`: processor time for each request of a program that plays all clients."""
        return round_trip + flush + self.batch + self.follower * (nodes - 3) + (self.write + client) * clients

    def rate(self, nodes, round_trip, flush, clients, client=0):
        return clients / self.latency(nodes, round_trip, flush, clients, client)


# -- Measuring it --------------------------------------------------------------------------------


class TimedNode(Node):
    """With an admin port, which tells how long flushes and round trips take."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.admin_port = free_ports(1)[0]

    def metrics(self):
        connection = http.client.HTTPConnection(self.host, self.admin_port, timeout=10)
        try:
            connection.request("GET", "/metrics")
            text = connection.getresponse().read().decode()
        finally:
            connection.close()
        return {name: float(value) for name, value in re.findall(r"^(raftkv_\S+) (\S+)$", text, re.M)}


class TimedCluster(Cluster):
    node_type = TimedNode

    @staticmethod
    def address(node):
        """Where clients find it."""
        return node.host

    def settings_of(self, nodes=None, **changes):
        settings = super().settings_of(nodes, **changes)
        for server, node in zip(settings["Servers"], self.nodes if nodes is None else nodes):
            server.update(AdminPort=node.admin_port, AdminListen="0.0.0.0")
        return settings


def waited_seconds(pid):
    """How long the threads of a process could have run while all processors were busy with others."""
    total = 0
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        total += int((thread / "schedstat").read_text(encoding="ascii").split()[1])
    return total / 1e9


def load(cluster, clients, seconds):
    """What writes of so many clients found, what a batch cost, and how long flushes took."""
    leader = cluster.leader()
    order = [leader, *cluster.followers()]

    def look():
        return (time.monotonic(), [waited_seconds(node.pid) for node in order], [cpu_seconds(node.pid) for node in order],
                [node.metrics() for node in order])

    began, waited_before, cpu_before, before = look()
    client_before = ended_cpu_seconds()
    result = resp_bench(cluster.build, leader.client_port, "--connections", clients, "--seconds", seconds, "--warmup", 0.5,
                        host=cluster.address(leader))
    ended, waited_after, cpu_after, after = look()

    def grown(node, name):
        return after[node][name] - before[node][name]
    batches = grown(0, "raftkv_batches_total")
    cpu = [(late - early) / batches for early, late in zip(cpu_before, cpu_after)]
    flushes = [grown(node, "raftkv_flush_duration_seconds_sum") / grown(node, "raftkv_flush_duration_seconds_count")
               for node in range(len(order))]
    return {"rate": result["rate"], "flush": statistics.median(flushes),
            "commands": grown(0, "raftkv_commands_total") / batches,
            "leader_cpu": cpu[0], "follower_cpu": statistics.mean(cpu[1:]),
            "client_cpu": (ended_cpu_seconds() - client_before) / result["operations_total"],
            "waited": max(late - early for early, late in zip(waited_before, waited_after)) / (ended - began)}


def calibrate(build, seconds):
    """From batches of one client and of many; and from a cluster of five."""
    found = {}
    for nodes, clients in ((3, (1, 50)), (5, (1,))):
        with TimedCluster(build, nodes, directory=MEMORY) as cluster:
            cluster.start()
            for count in clients:
                found[nodes, count] = load(cluster, count, seconds)
    one, many, wide = found[3, 1], found[3, 50], found[5, 1]
    write = (many["leader_cpu"] - one["leader_cpu"]) / (many["commands"] - one["commands"])
    return Costs(batch=one["leader_cpu"] + one["follower_cpu"] - write,
                 follower=max(0, (wide["leader_cpu"] - one["leader_cpu"]) / 2), write=write)


# -- Comparing it --------------------------------------------------------------------------------


class FarNode(netns.NetworkNode, TimedNode):
    """Its address is that of the device that slow_network.c makes."""

    @property
    def host(self):
        return far_address(self.id)

    def command(self, config):
        command = super().command(config)
        flush_ms = self.cluster.flush_ms
        if flush_ms == 0:
            return command
        library = self.cluster.build / "tests" / "system" / "libslow_flushes.so"
        place = command.index("exec") + 2  # `ip netns exec NAME`
        return [*command[:place], "env", f"LD_PRELOAD={library}", f"SLOW_FLUSHES_MS={flush_ms}", *command[place:]]


class FarCluster(netns.NetworkCluster, TimedCluster):
    node_type = FarNode

    def __init__(self, flush_ms, *arguments, **more):
        self.flush_ms = flush_ms
        super().__init__(*arguments, **more)

    def settings_of(self, nodes=None, **changes):
        settings = super().settings_of(nodes, **changes)
        for server in settings["Servers"]:
            server["Listen"] = "0.0.0.0"
        return settings

    def address(self, node):
        """In the network of the bridge, so that slow_network carries nothing for clients."""
        return self.network.address(node.id)


def far_address(place):
    return f"10.99.78.{place + 1}"


def spread(network, build, round_trip_ms):
    """Starts the program that keeps the nodes apart."""
    names = [*map(network.name, range(network.count)), network.hub]
    said = build / "slow-network.log"
    said.unlink(missing_ok=True)
    program = launch([str(build / "tests" / "bench" / "slow_network"), str(round(round_trip_ms * 500)), *names], said)
    eventually("there is a slow network", lambda: said.exists() and "ready" in said.read_text())
    for place, name in enumerate(names):
        netns._call("ip", "-netns", name, "-batch", "-",
                    text=f"address add {far_address(place)}/24 dev far\nlink set far mtu 9000 up\n")
    return program


def measure_round_trip(network):
    """Seconds from one node to another and back, as `ping` tells them: the kernel there refuses a connection."""
    home, there = (os.open(path, os.O_RDONLY) for path in
                   ("/proc/thread-self/ns/net", f"{netns.FOLDER}/{network.name(0)}"))
    netns._enter(there)
    sockets = [socket.socket() for _ in range(ROUND_TRIPS)]  # each stays in the namespace where it was made
    netns._enter(home)
    os.close(there)
    os.close(home)
    times = []
    for one in sockets:
        with one:
            began = time.perf_counter()
            one.connect_ex((far_address(1), CLOSED_PORT))
            times.append(time.perf_counter() - began)
    return statistics.median(times)


def compare(build, costs, seconds):
    """(nodes, round trip, flush, clients, measured and predicted rate, share of the time that a node waited)."""
    for nodes, round_trip_ms, flush_ms in CHECKS:
        try:
            round_trip, found = measure_far(build, seconds, nodes, round_trip_ms, flush_ms)
        except Failure as failure:
            print(f"left out: {nodes} nodes, {round_trip_ms} and {flush_ms} ms ({failure})", file=sys.stderr)
            continue
        for clients, run in zip(CHECK_CLIENTS, found):  # the disk is that which the first one met alone
            place = (nodes, round_trip, found[0]["flush"], clients)
            yield *place, run["rate"], costs.rate(*place, run["client_cpu"]), run["waited"]


def measure_far(build, seconds, nodes, round_trip_ms, flush_ms):
    """The round trip, and what load() found for each of CHECK_CLIENTS."""
    with netns.Network(nodes) as network:
        program = spread(network, build, round_trip_ms)
        try:
            slowly = {"HeartbeatMs": 200, "ElectionMinMs": 1000, "ElectionMaxMs": 2000}
            with FarCluster(flush_ms, network, build, nodes, slowly, directory=MEMORY) as cluster:
                cluster.start()
                return measure_round_trip(network), [load(cluster, clients, seconds) for clients in CHECK_CLIENTS]
        finally:
            program.kill()
            program.wait()


# -- Telling -------------------------------------------------------------------------------------


def ms(seconds):
    return report.number(seconds * 1e3)


def comparison_table(compared):
    return report.table(["nodes", "round trip ms", "flush ms", "clients", "writes/s", "predicted", "error"],
                        [[nodes, ms(trip), ms(flush), f"{clients:,}", report.number(rate), report.number(predicted),
                          f"{predicted / rate - 1:+.0%}" + (" *" if waited >= WAITED_MAX else "")]
                         for nodes, trip, flush, clients, rate, predicted, waited in compared])


def describe(costs, compared):
    parts = [f"""`{report.command('bench model', sys.argv[1:])}`, from costs measured on {os.cpu_count()} cores ({processor()}). Each node has a machine of its own, with a processor as fast. A client waits for its answer before it writes again; its own way to the leader comes on top.

A write takes a round trip to the nearest majority (as `ping` tells it), a flush there, {costs.batch * 1e6:.0f} µs of processor time, and {costs.write * 1e6:.1f} µs of the leader's for each client that writes at the same time. Each node beyond three costs the leader {costs.follower * 1e6:.0f} µs more. Clients that have 16 requests under way on each connection write several times as much. `raftkv bench --round-trip MS --flush MS` has this formula, for three nodes.
"""]
    if compared:
        parts += ["The same formula beside real clusters on that machine, whose nodes were kept apart and whose flushes were "
                  "made slow. One program played all clients, and its processor time is in the prediction:\n",
                  comparison_table(compared)]
    if any(waited >= WAITED_MAX for *_, waited in compared):
        parts.append(f"\\* Not comparable: all nodes and clients share {os.cpu_count()} cores, and a node waited for one for "
                     f"{WAITED_MAX:.0%} of the time or more.\n")
    return "\n".join(parts)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, default=pathlib.Path("build"))
    parser.add_argument("--seconds", type=float, default=3, help="of one run (%(default)s)")
    parser.add_argument("--write", action="store_true", help="see above")
    parser.add_argument("--check", action="store_true", help="see above")
    options = parser.parse_args()
    build = options.build.resolve()
    raise_descriptor_limit()
    costs = calibrate(build, options.seconds)
    compared = []

    def save():
        if options.write:
            report.replace_section(report.RESULTS, SECTION, describe(costs, compared))

    save()
    if options.write:
        report.replace_figures(COSTS_FILE, COSTS_WORDS, f"{costs.batch * 1e6:.0f}", f"{costs.write * 1e6:.1f}")
    refusal = netns.refusal()
    if refusal is not None:
        print(f"left out: the comparison with real clusters ({refusal})")
    else:
        for row in compare(build, costs, options.seconds):
            compared.append(row)
            save()
    print(describe(costs, compared))
    errors = [abs(predicted / rate - 1) for *_, rate, predicted, waited in compared if waited < WAITED_MAX]
    return 1 if options.check and max(errors, default=0) > ERROR_MAX else 0


if __name__ == "__main__":
    sys.exit(main())
