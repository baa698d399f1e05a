#!/usr/bin/env python3
"""`./dev bench failover`: how long a cluster of three is without a leader, and what it uses when it is idle.

    failover.py [--kills N] [--freezes N] [--minutes N] [--write] [--check]

The time is that from the `kill -9` of the leader, or from its `kill -STOP`, to the first acknowledged write. Then all
nodes work as much as they can for some minutes, while another program takes a core: nobody may lose the lead. With --write
the figures go to results.md, each when it is there, and the first to docs/performance.md and the README; with --check the exit code is 1 if a promise is not kept."""

import argparse
import pathlib
import secrets
import signal
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
import report  # noqa: E402
from cluster import Cluster, cpu_seconds, describe_times, time_failovers  # noqa: E402
from loads import raftkv_bench  # noqa: E402
from machine import machine_sentence  # noqa: E402

# Where --write puts what it has found.
SECTION = "Failover and idle nodes"
HEADLINE, HEADLINE_FILES = "replaced in {} ms (median)", (report.PAGE, report.README)

IDLE_SECONDS = 5
IDLE_SHARE_MAX = 0.01
MEDIAN_SECONDS_MAX, WORST_SECONDS_MAX = 0.045, 0.15
FROZEN_SECONDS_MAX = 0.3
ENCRYPTION_SECONDS_MAX = 0.005


def measure_idle(cluster):
    """The share of a core that all nodes take together."""
    cluster.agree()
    before, began = sum(cpu_seconds(node.pid) for node in cluster.nodes), time.monotonic()
    time.sleep(IDLE_SECONDS)
    return (sum(cpu_seconds(node.pid) for node in cluster.nodes) - before) / (time.monotonic() - began)


def count_elections(cluster, minutes):
    """While all are busy, and one core is taken."""
    term = int(cluster.leader().status()["term"])
    with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as other:
        try:
            raftkv_bench(cluster.build, cluster.config, "--mode", "set", "--connections", 256, "--depth", 16,
                         "--seconds", 60 * minutes)
        finally:
            other.kill()
    return int(cluster.leader().status()["term"]) - term


def time_encrypted(options):
    """The times to replace a leader whose links are encrypted."""
    with Cluster(options.build.resolve(), 3, {"ClusterKeyFile": "cluster.key"}, directory=options.build) as cluster:
        key = cluster.directory / "cluster.key"
        key.touch(mode=0o600)
        key.write_text(secrets.token_hex(32))
        cluster.start()
        return time_failovers(cluster, options.kills)


def measure(cluster, options):
    """(what was measured, what was found, what is promised, whether it holds), one after another."""
    idle = measure_idle(cluster)
    yield ("idle", f"{100 * idle:.2f} % of a core, all together",
           "less than 1 % of a core when idle", idle < IDLE_SHARE_MAX)
    times = time_failovers(cluster, options.kills)
    median = statistics.median(times)
    yield (f"from `kill -9` of the leader to the first acknowledged write, {options.kills} times", describe_times(times),
           "a median of at most 45 ms, and 150 ms at worst", median <= MEDIAN_SECONDS_MAX and max(times) <= WORST_SECONDS_MAX)
    encrypted = time_encrypted(options)
    yield ("the same with encrypted links", describe_times(encrypted), "no more than 5 ms longer with encrypted links",
           statistics.median(encrypted) <= median + ENCRYPTION_SECONDS_MAX)
    if options.write:
        for file in HEADLINE_FILES:
            report.replace_figures(file, HEADLINE, f"{median * 1e3:.0f}")
    frozen = time_failovers(cluster, options.freezes, signal.SIGSTOP)
    yield (f"from its `kill -STOP`, {options.freezes} times", describe_times(frozen),
           "a median of at most 300 ms if the leader is frozen", statistics.median(frozen) <= FROZEN_SECONDS_MAX)
    elections = count_elections(cluster, options.minutes)
    yield (f"elections during {options.minutes:g} min of full load, while another program takes a core", str(elections),
           "no election under load", elections == 0)


EXPLANATION = """
The kernel closes the connections of a dead process only when it has freed its memory, and the others hear of the death then. That takes most of this time, and about 0.1 s more for each GB of the store, but never longer than until they miss its heartbeats.
"""


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, default=pathlib.Path("build"))
    parser.add_argument("--kills", type=int, default=100, help="(%(default)s)")
    parser.add_argument("--freezes", type=int, default=20, help="(%(default)s)")
    parser.add_argument("--minutes", type=float, default=10, help="of full load (%(default)s)")
    parser.add_argument("--write", action="store_true", help="see above")
    parser.add_argument("--check", action="store_true", help="see above")
    options = parser.parse_args()
    found = []
    with Cluster(options.build.resolve(), 3, directory=options.build) as cluster:
        machine = machine_sentence(cluster.directory)
        cluster.start()
        for row in measure(cluster, options):
            found.append(row)
            print(f"{row[0]}: {row[1]}", flush=True)
            text = (f"`{report.command('bench failover', sys.argv[1:])}`; {machine}.\n\n"
                    + report.table(["three nodes on one machine", "measured"], [row[:2] for row in found]) + EXPLANATION)
            if options.write:
                report.replace_section(report.RESULTS, SECTION, text)
    print("\n" + text)
    for _, value, promise, holds in found:
        print(f"{'kept' if holds else 'BROKEN':7} {promise}: {value}")
    return 1 if options.check and not all(holds for *_, holds in found) else 0


if __name__ == "__main__":
    sys.exit(main())
