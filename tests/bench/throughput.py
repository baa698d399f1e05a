"""Requests a second, and the processor time that the leader takes for each. The servers take turns, and the median of
the rounds' ratios counts: what else the machine does meets all alike."""

import argparse
import contextlib
import dataclasses
import pathlib
import statistics
from collections.abc import Iterator

from cluster import CALM, cpu_seconds, eventually
from report import Row, number
from stores import Raftkv, Redis, Replicated, Store, has_waitaof
from workloads import LONG, N, STRINGS, VALUE, Commands, Jobs, Load, script, send_all

SECONDS, JOBS = 0.4, 2000  # of one run
# A young store is another one: raftkv fills new files of its log with zeros, and all touch their memory for the first
# time. After so many bytes, files and memory are used again.
WARM_BYTES, WARM_VALUE_BYTES = 256 << 20, 8192
FEW, MANY, SCRIPTS = 50, 5000, 15_000


@dataclasses.dataclass
class Run:
    rate: float
    cpu_us: float
    p99_ms: float | None


def warm_up(options: argparse.Namespace, store: Store) -> None:
    load = Commands("", [["SET", f"warm:{N}", "x" * WARM_VALUE_BYTES]], depth=4, keys=100)
    with load.connect(options.build, store.port, waits=store.waits) as client:
        client.run(round(options.scale * WARM_BYTES / WARM_VALUE_BYTES))


def run_in_turns(options: argparse.Namespace, stores: list[Store], load: Load, *size: float) -> dict[Store, list[Run]]:
    """`size`: the arguments of a client's run()."""
    runs = {store: [] for store in stores}
    with contextlib.ExitStack() as stack:
        clients = {}
        for store in stores:
            send_all(store.port, [["FLUSHALL"]])
            load.prepare(store.port)
            clients[store] = stack.enter_context(load.connect(options.build, store.port, waits=store.waits))
        for _ in range(options.rounds):
            for store, client in clients.items():
                client.refill(size[0])
                eventually("no server saves its data", lambda: all(one.is_calm() for one in stores), 120)
                before = cpu_seconds(store.pid)
                result = client.run(*size)
                cpu_us = 1e6 * (cpu_seconds(store.pid) - before) / result.count
                runs[store].append(Run(result.count / result.seconds, cpu_us, result.p99_ms))
    return runs


def median(runs: list[Run], field: str) -> float:
    return statistics.median(getattr(run, field) for run in runs)


def ratio(ours: list[Run], theirs: list[Run] | None, field: str) -> str:
    if theirs is None:
        return ""
    return f"{statistics.median(getattr(our, field) / getattr(their, field) for our, their in zip(ours, theirs)):.2f}"


def measure(options: argparse.Namespace, directory: pathlib.Path) -> Iterator[Row]:
    with contextlib.ExitStack() as stack:
        ours = [stack.enter_context(Raftkv(name, build, directory, config=CALM)) for name, build in options.builds.items()]
        one = options.rival and stack.enter_context(Redis(directory, options.rival))
        three = one and has_waitaof(options.rival) and stack.enter_context(Replicated(directory, options.rival))
        for store in filter(None, [*ours, one, three]):
            warm_up(options, store)
        for load in options.loads.values():
            if isinstance(load, Jobs):  # BullMQ sends no WAITAOF
                stores, size = [*ours, one], [max(1, round(JOBS * options.scale))]
            else:  # a lone client's WAITAOF would measure how often replicas are asked (workloads.NUDGE)
                stores, size = [*ours, one, load.connections > 1 and three], [10**12, SECONDS * options.scale]
            runs = run_in_turns(options, list(filter(None, stores)), load, *size)
            for store in ours:
                own = runs[store]
                yield {"load": options.title(load.title, store),
                       "a second": f"{float(format(median(own, 'rate'), '.3g')):,.0f}",
                       "times one": ratio(own, runs.get(one), "rate"),
                       "times three": ratio(own, runs.get(three), "rate"),
                       "p99, ms": "" if isinstance(load, Jobs) else number(median(own, "p99_ms")),
                       "leader, µs": number(median(own, "cpu_us")),
                       "times one's": ratio(own, runs.get(one), "cpu_us")}


def measure_connections(options: argparse.Namespace, directory: pathlib.Path) -> Iterator[Row]:
    for name, build in options.builds.items():
        with Raftkv(name, build, directory, config=CALM) as store:
            few, many = (run_in_turns(options, [store], script("", LONG, STRINGS, f"key:{N}", VALUE, connections=count, depth=1),
                                      round(SCRIPTS * options.scale))[store]
                         for count in (FEW, max(FEW, round(MANY * min(1, options.scale)))))
            yield {"what": options.title(f"the leader's time for a script of 40 KB with {MANY:,} connections", store),
                   "measured": f"{median(many, 'cpu_us'):.0f} µs, {ratio(many, few, 'cpu_us')} times that with {FEW}"}
