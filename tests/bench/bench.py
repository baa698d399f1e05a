#!/usr/bin/env python3
"""`./dev bench`: raftkv beside Redis, valkey and etcd, on one machine, in one run.

    bench.py [--modes set,get,mix] [--shapes 1x1,50x1,50x16] [--sizes 128] [--rates] [--full] [--write] [--check]

Machines differ by a factor of three, so it is the ratios that mean something. All stores are loaded first until they work
as they will for days (stores.py, which also has what they promise and which programs load them). Then, for each cell (what
is asked; connections x requests under way on each; size of a value), runs of all stores alternate, and medians count.

  --rates   latencies at fixed rates too: 1,000 requests a second, 2,000, 4,000, until a store cannot keep up
  --full    all that results.md shows: first the cells with promises, then, in fewer and shorter runs, the others
  --write   write it there after each cell, so that it stays if the rest is interrupted; and in the end the plot, and
            what docs/performance.md and the README have of it
  --check   exit with 1 if a promise (PROMISES and LOG_COST_MAX, below) is not kept in the cells that were measured"""

import argparse
import itertools
import pathlib
import random
import signal
import statistics
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
import plot  # noqa: E402
import report  # noqa: E402
from cluster import Failure, raise_descriptor_limit  # noqa: E402
from loads import KEYS, VALUE_SIZE  # noqa: E402
from machine import Refusal, find_directory, machine_sentence, probe_disk  # noqa: E402
from stores import WARM_WRITES, open_stores, stop_stores  # noqa: E402

MODES = {"set": "writes", "get": "reads", "mix": "half and half"}
ALL_SHAPES = tuple(itertools.product((1, 50, 256, 1000), (1, 16)))
OTHER_SIZES, SIZES_SHAPES = (16, 1024, 16384), ((50, 1), (50, 16))
DATA_BYTES_MAX = 100_000_000
RATE_FIRST, RATE_KEPT = 1000, 0.95
RATE_ROUNDS = 1
TRIES = 5
OTHER_ROUNDS, OTHER_SECONDS = 3, 0.6  # of cells without a promise, with --full

RIVAL = "Redis"
# (connections, depth): the least share of Redis in writes and in reads. p99 and p99.9 are at most those of Redis there.
PROMISES = {(1, 1): (0, 0.6), (50, 1): (1.1, 1.8), (256, 1): (1.4, 2.0), (50, 16): (1.3, 2.0), (256, 16): (1.3, 2.0)}
# Of a client alone: reads with leases; writes take three flushes at once and so many ms, and of the processors so many us.
LEASES, LEASES_MIN = "raftkv with leases", 0.95
LONE_MS_MAX, LONE_CPU_US_MAX = 0.04, 120
LOG_COST_MAX = 1.1  # bytes that disks take for one of the log, snapshots left out


# -- Measuring -----------------------------------------------------------------------------------


def again_if_it_fails(run, *arguments):
    """redis-benchmark gives up at the first error, and a busy machine may change raftkv's leader."""
    for tries_left in reversed(range(TRIES)):
        try:
            return run(*arguments)
        except Failure as error:
            if tries_left == 0:
                raise
            print(f"again, since {str(error).splitlines()[0]}", file=sys.stderr, flush=True)


class Cell:
    """What all stores did for one kind of load: {store: [a result for each round]}."""

    def __init__(self, mode, connections, depth, size):
        self.mode, self.connections, self.depth, self.size = mode, connections, depth, size
        self.results = {}
        self.log_cost = None  # of writes
        self.flushes = []  # seconds of three at once, while a client wrote alone
        self.failure = None

    def __str__(self):
        return f"{MODES[self.mode]}, {self.connections} x {self.depth}, {self.size} bytes"

    @property
    def is_promised(self):
        return self.mode != "mix" and self.size == VALUE_SIZE and (self.connections, self.depth) in PROMISES

    @property
    def is_lone_write(self):
        return (self.mode, self.connections, self.depth) == ("set", 1, 1)

    def measure(self, stores, rounds, seconds):
        raftkv = stores[0]
        stores = [store for store in stores if store.takes(self.mode, self.depth)]
        written = raftkv.written()
        for _ in range(rounds):
            if self.is_lone_write:
                self.flushes += probe_disk(raftkv.cluster.directory, 3)
            random.shuffle(stores)
            for store in stores:
                result = again_if_it_fails(store.run, self.mode, self.connections, self.depth, self.size,
                                           keys_of(self.size), seconds)
                self.results.setdefault(store.name, []).append(result)
        if self.mode == "set":
            self.log_cost = raftkv.log_cost(written)

    def summary(self):
        if self.failure:
            return f"{self}: left out, since {self.failure}"
        ratio = self.ratio()
        return f"{self}: {report.number(self.median('raftkv', 'rate'))}/s" + (f", {ratio:.2f} of {RIVAL}" if ratio else "")

    def median(self, store, name):
        return statistics.median(result[name] for result in self.results[store])

    def ratio(self, store="raftkv"):
        """To Redis; None: one of them is not here."""
        if RIVAL not in self.results or store not in self.results:
            return None
        return statistics.median(our["rate"] / their["rate"]
                                 for our, their in zip(self.results[store], self.results[RIVAL]))


def keys_of(size):
    return min(KEYS, DATA_BYTES_MAX // size)


def measure_cells(stores, options):
    """Yields each cell when it is done."""
    cells = [Cell(*place) for place in options.cells]
    for size, some in itertools.groupby(cells, key=lambda cell: cell.size):
        for store in stores:
            again_if_it_fails(store.preload, size, keys_of(size))
        for cell in some:
            is_other = options.full and not cell.is_promised
            try:
                cell.measure(stores, min(options.rounds, OTHER_ROUNDS) if is_other else options.rounds,
                             min(options.seconds, OTHER_SECONDS) if is_other else options.seconds)
            except Failure as failure:  # the others can still be measured
                cell.failure = str(failure).splitlines()[0]
            print(cell.summary(), file=sys.stderr, flush=True)
            yield cell


def measure_rates(stores, mode, options):
    """{store: {"p50": [(rate, ms), ...], ...}}, each until it cannot keep up."""
    names = {"p50": "p50_ms", "p99": "p99_ms", "p99.9": "p999_ms"}
    stores = [store for store in stores if store.keeps_rates]
    found = {store.name: {name: [] for name in names} for store in stores}
    rate = RATE_FIRST
    while stores:
        results = {store: [] for store in stores}
        for _ in range(RATE_ROUNDS):
            for store in stores:
                results[store].append(again_if_it_fails(store.keep_rate, mode, rate, options.seconds))
        stores = [store for store in stores
                  if statistics.median(result["rate"] for result in results[store]) >= RATE_KEPT * rate]
        for store in stores:
            for name, key in names.items():
                found[store.name][name].append((rate, statistics.median(result[key] for result in results[store])))
        print(f"{MODES[mode]} at {rate:,}/s: kept by {', '.join(store.name for store in stores) or 'none'}",
              file=sys.stderr, flush=True)
        rate *= 2
    return found


# -- Telling -------------------------------------------------------------------------------------


def place_of(cell):
    """As tables are sorted, and as they name it."""
    return (cell.size, cell.depth, cell.connections), (f"{cell.connections} × {cell.depth}", f"{cell.size:,}")


def ratios_of(cell):
    """{(mode, head of a column): what stands there}."""
    ratios = {MODES[cell.mode]: cell.ratio(), "with leases": cell.ratio(LEASES)}
    return {(cell.mode, head): f"{ratio:.2f}" for head, ratio in ratios.items() if ratio is not None}


def ratios_table(cells):
    rows = {}
    for cell in sorted(cells, key=place_of):
        rows.setdefault(place_of(cell)[1], {}).update(ratios_of(cell))
    columns = [(mode, head) for mode, name in MODES.items() for head in (name, "with leases")
               if any((mode, head) in row for row in rows.values())]
    return report.table(["connections × depth", "bytes of a value", *(head for _, head in columns)],
                        [[*place, *(row.get(column, "") for column in columns)] for place, row in rows.items()])


COLUMNS = {"a second": "rate", "p50 ms": "p50_ms", "p99": "p99_ms", "p99.9": "p999_ms", "max": "max_ms",
           "CPU µs: nodes": "cpu_us", "load": "load_cpu_us", "machine": "machine_cpu_us", "disk bytes": "disk_bytes"}


def details_table(cells, stores):
    """All stores in each field, in their order."""
    rows = []
    for cell in sorted(cells, key=place_of):
        fields = [" / ".join(report.number(cell.median(store, name)) if store in cell.results else "–"
                             for store in stores) for name in COLUMNS.values()]
        rows.append([*place_of(cell)[1], *fields])
    return report.table(["connections × depth", "value", *COLUMNS], rows)


def details(cells, stores, level):
    for mode, name in MODES.items():
        some = [cell for cell in cells if cell.mode == mode]
        present = [store for store in stores if any(store in cell.results for cell in some)]
        if some:
            yield (f"{level} {name.capitalize()}\n\nA field has the values of {' / '.join(present)}.\n\n"
                   + details_table(some, present))


DESCRIPTION = """`{options.command}`, on {machine}.

Three raftkv nodes, the other stores and the load share the machine, so it is the ratios that count. All stores were first loaded with {warm:,} writes, so that files and memory are in use as they are after days. Medians of {options.rounds} runs of {options.seconds:g} s, in turns. *Depth* is the number of requests under way on each connection. raftkv's writes are durable on two of three nodes, and its reads linearizable, also [with leases](../../docs/configuration.md#leases); Redis is a single node with `appendfsync always`.

raftkv's requests a second, as a share of {rival}'s. The program that loads them has one thread, and may be what limits both.
"""

COLUMNS_TEXT = """In the next tables, processor time is that of a request: of all nodes of a store, of the program that loads them, and of the whole machine, where the kernel's own threads flush. Bytes written to disks are those of all nodes, for each request, with snapshots.
"""

OTHERS_TEXT = """### Other loads

Medians of {rounds} runs of {seconds:g} s.
"""


class Findings:
    """What has been measured up to now."""

    def __init__(self, machine, options):
        self.machine, self.options = machine, options
        self.cells, self.memory = [], {}

    def text(self):
        options, stores = self.options, list(self.memory)
        cells = [cell for cell in self.cells if not cell.failure]
        others = [cell for cell in cells if options.full and not cell.is_promised]
        first = [cell for cell in cells if cell not in others]
        parts = [DESCRIPTION.format(options=options, machine=self.machine, rival=RIVAL, warm=WARM_WRITES),
                 ratios_table(first), COLUMNS_TEXT, *details(first, stores, "###")]
        costs = [cell.log_cost for cell in first if cell.log_cost is not None]
        if costs:
            parts.append(f"For each byte of their logs, raftkv's disks took {min(costs):.2f} to {max(costs):.2f} bytes, "
                         "snapshots left out.\n")
        flushes = [seconds for cell in first for seconds in cell.flushes]
        if flushes:
            parts.append(f"A 4 KiB write and fdatasync took {1e3 * statistics.median(flushes):.2f} ms meanwhile when three "
                         "were under way at once, as the nodes have them for a client that writes alone.\n")
        parts.append("Memory of each node afterwards: " + "; ".join(
            f"{name} {', '.join(f'{size:.0f}' for size in sizes)} MB" for name, sizes in self.memory.items()) + ".\n")
        if others:
            parts += [OTHERS_TEXT.format(rounds=min(options.rounds, OTHER_ROUNDS),
                                         seconds=min(options.seconds, OTHER_SECONDS)),
                      ratios_table(others), *details(others, stores, "####")]
        return "\n".join(parts)

    def save(self):
        if self.options.write:
            report.replace_section(report.RESULTS, "Compared with other stores", self.text())


PAGE_ROWS = {(1, 1): "1", (50, 1): "50", (50, 16): "50, each pipelining 16 requests"}
REQUESTS_TEXT = """Three nodes and the clients share one machine, and so do Redis and its clients: the ratios count, since the speeds of machines differ by a factor of three. Redis is a single process that flushes each write, as raftkv does on two of three nodes. Values have 128 bytes.

"""


def short_table(cells):
    """{(mode, connections, depth): cell} as docs/performance.md has them."""
    def fields(cell):
        late = [report.number(cell.median(store, "p99_ms")) for store in ("raftkv", RIVAL)]
        return report.number(cell.median("raftkv", "rate")), f"{cell.ratio():.2g}", " / ".join(late)

    head = ("clients", "writes a second", f"times {RIVAL}'s", f"p99 ms / {RIVAL}'s",
            "reads a second", f"times {RIVAL}'s", f"p99 ms / {RIVAL}'s")
    return report.table(head, [[name, *fields(cells["set", *shape]), *fields(cells["get", *shape])]
                               for shape, name in PAGE_ROWS.items()])


def renew_pages(cells, command, machine):
    """docs/performance.md has three of the shapes, and the README three of their ratios."""
    found = {(cell.mode, cell.connections, cell.depth): cell
             for cell in cells if cell.is_promised and not cell.failure and cell.ratio()}
    if not all((mode, *shape) in found for mode in ("set", "get") for shape in PAGE_ROWS):
        return
    report.replace_section(report.PAGE, "Requests",
                           f"`{command}`, on {machine}.\n\n{REQUESTS_TEXT}{short_table(found)}")
    places = ("set", 50, 1), ("set", 50, 16), ("get", 50, 1)
    report.replace_figures(report.README, "{} times the writes ({} times when each client "
                           "pipelines 16 requests) and {} times the reads",
                           *(f"{found[place].ratio():.2g}" for place in places))


def promises(cells):
    """(what is promised, what was found, whether it holds)."""
    for cell in cells:
        if cell.failure:
            yield f"{cell}: can be measured", cell.failure, False
            continue
        if cell.log_cost is not None and cell.size == VALUE_SIZE:
            yield (f"{cell}: at most {LOG_COST_MAX} bytes on the disk for one of the log", f"{cell.log_cost:.2f}",
                   cell.log_cost <= LOG_COST_MAX)
        if not cell.is_promised or cell.ratio() is None:
            continue
        least = PROMISES[cell.connections, cell.depth][cell.mode == "get"]
        if least > 0:
            yield (f"{cell}: at least {least} of {RIVAL}", f"{cell.ratio():.2f}",
                   cell.ratio() >= least)
        if cell.is_lone_write:
            most, found = 1e3 * statistics.median(cell.flushes) + LONE_MS_MAX, cell.median("raftkv", "p50_ms")
            yield (f"{cell}: p50 at most that of three flushes at once and {LONE_MS_MAX} ms",
                   f"{found:.3f} and {most:.3f} ms", found <= most)
            found = cell.median("raftkv", "cpu_us")
            yield f"{cell}: at most {LONE_CPU_US_MAX} us of processor time", f"{found:.0f}", found <= LONE_CPU_US_MAX
        elif cell.mode == "get" and (cell.connections, cell.depth) == (1, 1):
            yield (f"{cell}: at least {LEASES_MIN} of {RIVAL} with leases", f"{cell.ratio(LEASES):.2f}",
                   cell.ratio(LEASES) >= LEASES_MIN)
        for name, key in (("p99", "p99_ms"), ("p99.9", "p999_ms")):
            ours, theirs = cell.median("raftkv", key), cell.median(RIVAL, key)
            yield f"{cell}: {name} at most that of {RIVAL}", f"{ours:.2f} and {theirs:.2f} ms", ours <= theirs


# ------------------------------------------------------------------------------------------------


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, default=pathlib.Path("build"))
    parser.add_argument("--dir", help="where data goes, on a disk (the build directory)")
    parser.add_argument("--modes", default="set,get", help="of set, get, mix (%(default)s)")
    parser.add_argument("--shapes", default="1x1,50x1,50x16", help="connections x depth (%(default)s)")
    parser.add_argument("--sizes", default=str(VALUE_SIZE), help="of values, in bytes (%(default)s)")
    parser.add_argument("--seconds", type=float, help="of one run (1; with --full 1.5)")
    parser.add_argument("--rounds", type=int, help="runs of each (3; with --full 5)")
    for name in ("rates", "full", "write", "check"):
        parser.add_argument(f"--{name}", action="store_true", help="see above")
    options = parser.parse_args()
    options.seconds = options.seconds or (1.5 if options.full else 1)
    options.rounds = options.rounds or (5 if options.full else 3)
    options.rates = options.rates or options.full
    options.build = options.build.resolve()
    options.command = report.command("bench", sys.argv[1:])
    try:
        options.cells = choose_cells(options)
    except (KeyError, ValueError):
        parser.error("--modes, --shapes and --sizes are lists, as in --modes set,get --shapes 1x1,50x16 --sizes 16,128")
    return options


def choose_cells(options):
    """(mode, connections, depth, size), those of one size together."""
    if options.full:
        first = [(mode, *shape, VALUE_SIZE) for mode in ("set", "get") for shape in PROMISES]
        others = [(mode, *shape, VALUE_SIZE) for mode in MODES for shape in ALL_SHAPES]
        return [*first, *(place for place in others if place not in first),
                *((mode, *shape, size) for size in OTHER_SIZES for mode in MODES for shape in SIZES_SHAPES)]
    modes = [mode for mode in options.modes.split(",") if MODES[mode]]
    shapes = [tuple(map(int, shape.split("x"))) for shape in options.shapes.split(",")]
    return [(mode, connections, depth, int(size)) for size in options.sizes.split(",") for mode in modes
            for connections, depth in shapes]


def measure_all(options, directory):
    stores = open_stores(options.build, directory)
    try:
        found = Findings(machine_sentence(directory), options)
        for store in stores:
            again_if_it_fails(store.warm_up)
        for cell in measure_cells(stores, options):
            found.cells.append(cell)
            found.memory = {store.name: store.memory() for store in stores}
            found.save()
        if options.rates:
            for store in stores:  # the last values had another size
                again_if_it_fails(store.preload, VALUE_SIZE, KEYS)
            panels = [(MODES[mode].capitalize(), measure_rates(stores, mode, options)) for mode in ("set", "get")]
            plot.write((report.PAGE.parent if options.write else directory) / "latency.svg", panels)
        if options.write:
            renew_pages(found.cells, options.command, found.machine)
    finally:
        stop_stores(stores)
    print(found.text())
    return list(promises(found.cells))


def main():
    options = parse_arguments()
    raise_descriptor_limit()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        found = measure_all(options, find_directory(options.dir, options.build))
    except (Refusal, Failure) as error:
        print(f"bench.py: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        kept = "; results.md has what was measured" if options.write else ""
        print(f"bench.py: interrupted{kept}", file=sys.stderr)
        return 2
    for promise, value, holds in found:
        print(f"{'kept' if holds else 'BROKEN':7} {promise}: {value}")
    return 1 if options.check and not all(holds for _, _, holds in found) else 0


if __name__ == "__main__":
    sys.exit(main())
