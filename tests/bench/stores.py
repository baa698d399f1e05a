"""The stores that `./dev bench` compares, each as one that has to be durable runs it:

    raftkv          three nodes, flushed by a majority before the answer; reads are linearizable
    … with leases   the same, where the leader answers reads alone: for reads only
    Redis, valkey   one node, `appendfsync always`
    etcd            three nodes, as they come

All speak RESP but etcd, and the same programs load them: redis-benchmark where it can, raftkv-bench for half and half and
for fixed rates. etcd is loaded by its own client library (etcd_load.go).

A young store is another one: raftkv fills new files of its log with zeros, which doubles the bytes on the disk, and every
store touches its memory for the first time. So all are loaded with WARM_WRITES before anything is measured, and raftkv
must have used files of its log again by then."""

import contextlib
import json
import math
import os
import pathlib
import shutil
import socket
import statistics
import subprocess

from cluster import HOST, Cluster, check, cpu_seconds, eventually, free_ports, launch, rss_bytes
from loads import KEYS, VALUE_SIZE, redis_benchmark, resp_bench
from machine import ended_cpu_seconds, machine_cpu_seconds

FIRST_REQUESTS = 400  # times the root of all that are under way at once
WARM_WRITES = 1_500_000
WARM_SNAPSHOTS = 2  # of each raftkv node: the first one frees files, and the log has taken them by the second


def disk_bytes(pid):
    """What a process has had written to disks."""
    with open(f"/proc/{pid}/io", encoding="ascii") as file:
        numbers = dict(line.split(": ") for line in file.read().splitlines())
    return int(numbers["write_bytes"]) - int(numbers["cancelled_write_bytes"])


class Store:
    """One that speaks RESP at `port`."""

    name = ""
    keeps_rates = True

    def __init__(self, build):
        self.build = build
        self.rates = {}

    def takes(self, mode, depth):
        """Whether it can be loaded so."""
        return True

    def pids(self):
        raise NotImplementedError

    def stop(self):
        raise NotImplementedError

    def memory(self):
        """MB that each node has."""
        return [rss_bytes(pid) / 1e6 for pid in self.pids()]

    def used(self):
        """By all nodes, by the programs that have loaded them, and by all on this machine."""
        pids = self.pids()
        return {"cpu_us": 1e6 * sum(map(cpu_seconds, pids)), "load_cpu_us": 1e6 * ended_cpu_seconds(),
                "machine_cpu_us": 1e6 * machine_cpu_seconds(), "disk_bytes": sum(map(disk_bytes, pids))}

    def run(self, mode, connections, depth, value_size, keys, seconds):
        """One run of `seconds`; and what it has cost, for each request."""
        self.find_rate(mode, connections, depth, value_size, keys)
        before = self.used()
        result, count = self.load(mode, connections, depth, value_size, keys, seconds)
        after = self.used()
        result.update({name: (after[name] - before[name]) / count for name in before})
        return result

    def warm_up(self):
        """Until it works as it will for days."""
        redis_benchmark(self.port, "set", 50, 16, VALUE_SIZE, KEYS, WARM_WRITES)
        self.wait_until_calm()

    def is_calm(self):
        """No snapshot is made, nor a file written anew: after many writes at once, that goes on for a while."""
        return True

    def wait_until_calm(self):
        return eventually(f"{self.name} is calm again", self.is_calm, 120)

    def preload(self, value_size, keys):
        """For both programs, whose keys differ."""
        redis_benchmark(self.port, "set", 50, 16, value_size, keys, 5 * keys)
        resp_bench(self.build, self.port, "--preload", "--seconds", 0, "--depth", 16, "--keys", keys,
                   "--value-size", value_size)
        self.wait_until_calm()

    def find_rate(self, mode, connections, depth, value_size, keys):
        """redis-benchmark counts requests, not seconds: so many as the last run makes of them."""
        place = (mode, connections, depth, value_size)
        if mode != "mix" and place not in self.rates:
            first = max(10 * connections, FIRST_REQUESTS * math.ceil(math.sqrt(connections * depth)))
            self.rates[place] = redis_benchmark(self.port, mode, connections, depth, value_size, keys, first)["rate"]

    def load(self, mode, connections, depth, value_size, keys, seconds):
        """What it did, and how many requests that were."""
        if mode == "mix":
            result = resp_bench(self.build, self.port, "--mode", mode, "--connections", connections, "--depth", depth,
                                "--value-size", value_size, "--keys", keys, "--seconds", seconds, "--warmup", 0.2)
            return result, result["operations_total"]
        place = (mode, connections, depth, value_size)
        count = max(1000, int(self.rates[place] * seconds))
        result = redis_benchmark(self.port, mode, connections, depth, value_size, keys, count)
        self.rates[place] = result["rate"]
        return result, count

    def keep_rate(self, mode, rate, seconds):
        """As many requests a second, whatever becomes of them."""
        return resp_bench(self.build, self.port, "--mode", mode, "--connections", 64, "--rate", rate,
                          "--seconds", seconds, "--warmup", 0.5)


class Raftkv(Store):
    name = "raftkv"
    settings = None

    def __init__(self, build, directory):
        super().__init__(build)
        self.cluster = Cluster(build, 3, self.settings, directory=directory)
        self.cluster.start()

    @property
    def port(self):
        return self.cluster.leader().client_port

    def pids(self):
        return [node.pid for node in self.cluster.nodes]

    def is_calm(self):
        """The statuses of all nodes, if they are."""
        statuses = [node.status() for node in self.cluster.nodes]
        return all(status and status["snapshot_phase"] == "none" for status in statuses) and statuses

    def warm_up(self):
        super().warm_up()
        saved = [int(status["snapshots_saved"]) for status in self.wait_until_calm()]
        check(min(saved) >= WARM_SNAPSHOTS, f"all nodes have saved {WARM_SNAPSHOTS} snapshots by now: {saved}")

    def written(self):
        """Bytes that the disks of all nodes have taken; and the counters of all nodes. Not while a snapshot is made."""
        statuses = self.wait_until_calm()
        return sum(map(disk_bytes, self.pids())), statuses

    def log_cost(self, before):
        """How many bytes the disks have taken for one of the log since `before`, snapshots left out."""
        disk, statuses = self.written()
        log = snapshots = 0
        for early, late in zip(before[1], statuses):
            log += int(late["appended_bytes"]) - int(early["appended_bytes"])
            snapshots += int(late["snapshot_bytes"]) * (int(late["snapshots_saved"]) - int(early["snapshots_saved"]))
        return (disk - before[0] - snapshots) / log

    def stop(self):
        self.cluster.__exit__(None, None, None)


class Leases(Raftkv):
    name = "raftkv with leases"
    settings = {"Reads": "lease"}
    keeps_rates = False

    def takes(self, mode, depth):
        return mode == "get"


class Redis(Store):
    """Or valkey."""

    def __init__(self, build, directory, name="Redis", program="redis-server", settings=()):
        super().__init__(build)
        self.name = name
        self.port = free_ports(1)[0]
        self.directory = pathlib.Path(directory) / f"{program}-{os.getpid()}-{self.port}"
        self.directory.mkdir()
        self.process = launch([program, "--port", str(self.port), "--bind", HOST, "--dir", str(self.directory),
                               "--save", "", "--appendonly", "yes", "--appendfsync", "always", *map(str, settings)],
                              self.directory / "log")
        eventually(f"{program} answers", lambda: self.answers(b"PING", b"+PONG"))

    def answers(self, question, words):
        try:
            with socket.create_connection((HOST, self.port), timeout=1) as connection:
                connection.sendall(question + b"\r\n")
                return words in connection.recv(65536)
        except OSError:
            return False

    def is_calm(self):
        return self.answers(b"INFO persistence", b"aof_rewrite_in_progress:0")

    def pids(self):
        return [self.process.pid]

    def stop(self):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.directory)


class ReplicatedRedis(Redis):
    """With two replicas that flush each write too. It answers without waiting for them, so it promises less than
    raftkv: it shows what three copies cost on a machine that they share."""

    def __init__(self, build, directory):
        super().__init__(build, directory, "Redis x 3", settings=["--repl-diskless-sync-delay", 0])
        self.replicas = []
        try:
            for _ in range(2):
                self.replicas.append(Redis(build, directory, settings=["--replicaof", HOST, self.port]))
            eventually("the replicas have begun", self.is_calm)
        except BaseException:
            self.stop()
            raise

    def is_calm(self):
        return super().is_calm() and all(replica.answers(b"INFO replication", b"master_link_status:up") and
                                         replica.is_calm() for replica in self.replicas)

    def pids(self):
        return [store.process.pid for store in (self, *self.replicas)]

    def stop(self):
        stop_stores(self.replicas)
        super().stop()


@contextlib.contextmanager
def beside_redis(build, directory):
    """Three nodes of raftkv, one Redis, and three."""
    stores = []
    try:
        for kind in Raftkv, Redis, ReplicatedRedis:
            stores.append(kind(build, directory))
        yield stores
    finally:
        stop_stores(stores)


SPEED_HEAD = f"{'':18}{'a second':>10}{'times Redis':>13}{'x 3':>6}   us: leader, all nodes, load; Redis, load; x 3"


def compare(stores, load, count, rounds):
    """Runs `load` at the port of each of beside_redis(), in turns: it makes `count` requests, and returns how many a
    second. Returns a row under SPEED_HEAD, and raftkv's ratio to one Redis."""
    def measure(store):
        def used():
            return [*map(cpu_seconds, store.pids()), ended_cpu_seconds()]

        before = used()
        rate = load(store.port)
        *nodes, clients = (1e6 * (late - early) / count for early, late in zip(before, used()))
        return rate, max(nodes), sum(nodes), clients

    runs = list(zip(*([measure(store) for store in stores] for _ in range(rounds))))
    ours, one, three = ([statistics.median(found) for found in zip(*of_store)] for of_store in runs)
    ratios = [statistics.median(our[0] / their[0] for our, their in zip(runs[0], theirs)) for theirs in runs[1:]]
    return (f"{ours[0]:>10,.0f}{ratios[0]:>13.2f}{ratios[1]:>6.2f}{ours[1]:>13.1f}{ours[2]:>11.1f}{ours[3]:>6.1f}"
            f"{one[2]:>7.1f}{one[3]:>6.1f}{three[2]:>6.1f}"), ratios[0]


class Etcd(Store):
    name = "etcd"
    keeps_rates = False

    def __init__(self, build, directory):
        super().__init__(build)
        self.directory = pathlib.Path(directory) / f"etcd-{os.getpid()}"
        self.directory.mkdir()
        self.program = self.directory / "load"
        go = {**os.environ, "GO111MODULE": "off", "GOPATH": "/usr/share/gocode"}
        subprocess.run(["go", "build", "-o", self.program, pathlib.Path(__file__).with_name("etcd_load.go")],
                       env=go, check=True)
        ports = free_ports(6)
        clients, peers = ([f"http://{HOST}:{port}" for port in some] for some in (ports[:3], ports[3:]))
        members = ",".join(f"n{i}={peer}" for i, peer in enumerate(peers))
        self.nodes = ",".join(clients)
        self.processes = [
            launch(["etcd", "--name", f"n{i}", "--data-dir", str(self.directory / str(i)), "--log-level", "error",
                    "--listen-client-urls", clients[i], "--advertise-client-urls", clients[i],
                    "--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i],
                    "--initial-cluster", members], self.directory / "log") for i in range(3)]

    def takes(self, mode, depth):
        return depth == 1

    def pids(self):
        return [process.pid for process in self.processes]

    def warm_up(self):
        """It cannot take pipelines, so not with as many writes."""
        self.load("set", 256, 1, VALUE_SIZE, KEYS, 10)

    def preload(self, value_size, keys):
        self.load("set", 256, 1, value_size, keys, 2)

    def find_rate(self, *_place):
        """Its load ends by the clock."""

    def load(self, mode, connections, _depth, value_size, keys, seconds):
        done = subprocess.run([self.program, "-nodes", self.nodes, "-mode", mode, "-clients", str(connections),
                               "-size", str(value_size), "-keys", str(keys), "-seconds", str(seconds)],
                              stdout=subprocess.PIPE, check=True, text=True)
        result = json.loads(done.stdout)
        return result, result["count"]

    def stop(self):
        for process in self.processes:
            process.kill()
            process.wait()
        shutil.rmtree(self.directory)


def open_stores(build, directory):
    """raftkv first, then those that are installed; the others are named."""
    stores = [Raftkv(build, directory)]
    try:
        for name, program in (("Redis", "redis-server"), ("valkey", "valkey-server")):
            if shutil.which(program):
                stores.append(Redis(build, directory, name, program))
            else:
                print(f"left out: {name} (there is no {program})")
        if shutil.which("etcd") and os.path.isdir("/usr/share/gocode/src/go.etcd.io/etcd/clientv3"):
            stores.append(Etcd(build, directory))
        else:
            print("left out: etcd (Debian's packages etcd-server and golang-etcd-server-dev)")
        stores.append(Leases(build, directory))
    except BaseException:
        stop_stores(stores)
        raise
    return stores


def stop_stores(stores):
    for store in stores:
        store.stop()
