"""Instructions for a request, counted by callgrind at one node. They leave out the kernel and the followers, but do not
depend on what else the machine does: commands repeat within 1 %, BullMQ within 3 %."""

import argparse
import concurrent.futures
import contextlib
import pathlib
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator

from cluster import check
from report import Row
from stores import Raftkv, Redis, Store
from workloads import Jobs, Load

JOBS, REQUESTS, ROUNDS_MAX = 300, 2400, 200
# Or each byte that the C library copies by `rep movsb` counts as an instruction.
TUNABLES = "glibc.cpu.x86_rep_movsb_threshold=0x7fffffff:glibc.cpu.x86_rep_stosb_threshold=0x7fffffff"
# An idle server does next to nothing, and none saves its data: that would be counted with the next load.
RAFTKV_SETTINGS = {"HeartbeatMs": 5000, "ElectionMinMs": 10000, "ElectionMaxMs": 10000,
                   "Limits": {"SnapshotLogBytes": 1 << 40}}
RIVAL_SETTINGS = ["--hz", 1, "--dynamic-hz", "no", "--auto-aof-rewrite-percentage", 0]


class Callgrind:
    def __init__(self, folder: str) -> None:
        self.folder = pathlib.Path(folder)
        self.prefix = f"--vgdb-prefix={folder}/vgdb"

    def wrapper(self, *variables: str) -> list[str]:
        return ["env", f"GLIBC_TUNABLES={TUNABLES}", *variables, "valgrind", "--tool=callgrind", "--instr-atstart=no",
                self.prefix, f"--callgrind-out-file={self.folder}/profile"]

    def order(self, store: Store, *words: str) -> None:
        done = subprocess.run(["vgdb", self.prefix, f"--pid={store.pid}", *words], capture_output=True, text=True,
                              timeout=60, check=False)
        check(done.returncode == 0, f"callgrind takes `{' '.join(words)}`: {done.stderr}")

    def dump(self, store: Store, keep_as: pathlib.Path | None) -> int:
        """The instructions since `zero`."""
        self.order(store, "dump")
        file, = self.folder.glob("profile.*")
        total = int(re.search(r"^totals: (\d+)", file.read_text(errors="replace"), re.M)[1])
        if keep_as:
            shutil.copy(file, keep_as)
        file.unlink()
        return total


def count(options: argparse.Namespace, callgrind: Callgrind, store: Store, loads: dict[str, Load]) -> list[float]:
    found = []
    for load in loads.values():
        load.prepare(store.port)
    callgrind.order(store, "instrumentation", "on")
    for name, load in loads.items():
        size = JOBS if isinstance(load, Jobs) else min(REQUESTS, ROUNDS_MAX * load.connections * load.depth)
        size = max(1, round(size * options.scale))
        if name == "work" and "bulk" in loads:
            callgrind.order(store, "instrumentation", "off")
            load.prepare(store.port)  # without the jobs that were added
            callgrind.order(store, "instrumentation", "on")
        with load.connect(options.build, store.port, in_step_with=store.pid) as client:
            client.refill(size)
            callgrind.order(store, "zero")
            result = client.run(size)
            keep_as = options.profiles and options.profiles / f"{store.name}.{name}"
            found.append(callgrind.dump(store, keep_as) / result.count)
    return found


def measure(options: argparse.Namespace, directory: pathlib.Path) -> Iterator[Row]:
    clock = f"LD_PRELOAD={options.build / 'tests' / 'bench' / 'libturn_clock.so'}"
    with contextlib.ExitStack() as stack:
        def new_callgrind() -> Callgrind:
            return Callgrind(stack.enter_context(tempfile.TemporaryDirectory()))

        sides = {}
        for name, build in options.builds.items():
            callgrind = new_callgrind()
            sides[stack.enter_context(Raftkv(name, build, directory, 1, RAFTKV_SETTINGS, callgrind.wrapper(clock)))] = callgrind
        if options.rival:
            callgrind = new_callgrind()
            sides[stack.enter_context(Redis(directory, options.rival, RIVAL_SETTINGS, callgrind.wrapper()))] = callgrind
        with concurrent.futures.ThreadPoolExecutor(len(sides)) as pool:
            counts = {store.name: pool.submit(count, options, callgrind, store, options.loads)
                      for store, callgrind in sides.items()}
        columns = {name: future.result() for name, future in counts.items()}
    for i, load in enumerate(options.loads.values()):
        yield {"thousand instructions": load.title,
               **{name: f"{found[i] / 1000:.{0 if found[i] >= 1e5 else 1 if found[i] >= 1e4 else 2}f}"
                  for name, found in columns.items()}}
