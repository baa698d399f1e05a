#!/usr/bin/env python3
"""`./dev bench queues`: what a queue of jobs costs, on three nodes.

    queues.py --build build [--dir DIR] [--rounds N] [--only latency|idle] [--check]

  latency   how long a job takes from LPUSH to the worker that waits for it, and a write to its answer: at the leader, at a
            follower
  idle      what 10,000 clients that wait take in memory, and add to the log and to the turns of the nodes

With --check the exit code is 1 if one of the promises is not kept that stand behind the figures."""

import pathlib
import select
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
from cluster import Cluster, percentile, rss_bytes  # noqa: E402
from machine import measure_build, run  # noqa: E402
from resp import Resp, encode  # noqa: E402

JOB = "x" * 128
ROUND_TRIPS = 500
WAITS = 10_000
IDLE_SECONDS = 3
LATENCY_MAX, WAIT_BYTES_MAX = 1.2, 1024


class Promises:
    def __init__(self):
        self.are_kept = True

    def show(self, figure, promise, holds):
        self.are_kept &= holds
        print(f"{figure}   {'kept' if holds else 'BROKEN'}: {promise}", flush=True)


# -- latency -----------------------------------------------------------------------------------


def times_of_a_job(producer, worker):
    """Until the producer has its answer, and until the worker has the job."""
    worker.send(encode(("BLPOP", "jobs", 0)))
    producer.ask("SET", "other", JOB)  # by then the leader knows that there is a worker
    began = time.perf_counter()
    producer.send(encode(("LPUSH", "jobs", JOB)))
    times = {}
    while len(times) < 2:
        for client in select.select([one for one in (producer.socket, worker.socket) if one not in times], [], [])[0]:
            times[client] = time.perf_counter() - began
    producer.raw()
    worker.raw()
    return times[producer.socket], times[worker.socket]


def time_of_a_write(producer):
    began = time.perf_counter()
    producer.ask("SET", "other", JOB)
    return time.perf_counter() - began


def measure_latency(build, directory, rounds, promises):
    with Cluster(build, 3, directory=directory) as cluster:
        leader = cluster.start()
        print(f"{'ms, half take more':32}{'a write':>10}{'a job':>10}{'ratio':>8}", flush=True)
        for name, node in (("by the leader", leader), ("by a follower", cluster.followers()[0])):
            with Resp(node.client_port) as producer, Resp(node.client_port) as worker:
                writes, jobs = [], []
                for _ in range(ROUND_TRIPS * rounds):
                    writes.append(time_of_a_write(producer))
                    jobs.append(times_of_a_job(producer, worker)[1])
            write, job = percentile(writes, 0.5), percentile(jobs, 0.5)
            promises.show(f"{name:32}{write * 1e3:>10.2f}{job * 1e3:>10.2f}{job / write:>8.2f}",
                          f"at most {LATENCY_MAX} times a write", job <= LATENCY_MAX * write)


# -- idle --------------------------------------------------------------------------------------


def usage(cluster):
    """(memory of each node, the last entry of the log, turns of each node in IDLE_SECONDS)"""
    before = [node.status(5.0) for node in cluster.nodes]
    time.sleep(IDLE_SECONDS)
    after = [node.status(5.0) for node in cluster.nodes]
    turns = [int(late["turns"]) - int(early["turns"]) for early, late in zip(before, after)]
    return [rss_bytes(node.pid) for node in cluster.nodes], int(after[0]["last_index"]), turns


def measure_idle(build, directory, promises):
    limits = {"Clients": WAITS + 100}
    with Cluster(build, 3, limits=limits, directory=directory) as cluster:
        cluster.start()
        home = cluster.followers()[0]
        clients = [Resp(home.client_port, timeout=30) for _ in range(WAITS)]
        for client in clients:
            client.ask("BLPOP", "none", "0.001")
        memory, index, turns = usage(cluster)
        for number, client in enumerate(clients):
            client.send(encode(("BLPOP", f"queue:{number}", 0)))
        with Resp(home.client_port) as other:
            other.ask("EXISTS", "none")
        later_memory, later_index, later_turns = usage(cluster)
        taken = [(late - early) / WAITS for early, late in zip(memory, later_memory)]
        promises.show(f"{WAITS:,} clients that wait", "no entry in the log", later_index == index)
        promises.show(f"  {max(taken):,.0f} bytes each, where it takes most", f"at most {WAIT_BYTES_MAX}", max(taken) <= WAIT_BYTES_MAX)
        promises.show(f"  {later_turns} turns of the nodes in {IDLE_SECONDS} s, and before {turns}", "no more than without them",
                      sum(later_turns) <= 1.2 * sum(turns))
        for client in clients:
            client.close()


def measure(options, directory):
    promises = Promises()
    if options.only in (None, "latency"):
        measure_latency(options.build, directory, options.rounds, promises)
    if options.only in (None, "idle"):
        measure_idle(options.build, directory, promises)
    return 1 if options.check and not promises.are_kept else 0


def main():
    parser = measure_build(__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="(%(default)s)")
    parser.add_argument("--only", choices=("latency", "idle"))
    parser.add_argument("--check", action="store_true", help="exit with 1 if a promise is broken")
    return run(measure, parser.parse_args())


if __name__ == "__main__":
    sys.exit(main())
