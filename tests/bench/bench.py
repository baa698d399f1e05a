#!/usr/bin/env python3
"""`./dev bench`: raftkv beside Valkey, on one machine, in one run. docs/performance.md explains the tables.

  instructions   for each load, at one node and at Valkey, by callgrind: the same on a busy machine
  throughput     for each load: three nodes beside one Valkey and three with WAITAOF; the leader's processor time
  latency        of a script, where flushes and round trips take time
  connections    a script with 5,000 connections, and with 50
  bytes          on the network for a job of BullMQ

To see what a change has done: `./dev bench --only instructions --loads work,set --than OTHER_BUILD --no-rival`."""

import argparse
import os
import pathlib
import shutil
import signal
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
import instructions  # noqa: E402
import network  # noqa: E402
import report  # noqa: E402
import throughput  # noqa: E402
from machine import machine_sentence, measure_build, run  # noqa: E402
from stores import version_of  # noqa: E402
from workloads import LOADS, available  # noqa: E402

# Who measures each part, and its section of docs/performance.md.
PARTS = {
    "instructions": (instructions.measure, "Instructions"),
    "throughput": (throughput.measure, "Throughput"),
    "latency": (network.measure_latency, "Scripts"),
    "connections": (throughput.measure_connections, "Scripts"),
    "bytes": (network.measure_bytes, "Scripts"),
}
# A sentence of the README, and the load and the column of the throughput that fill each of its gaps.
HEADLINES = {
    "{} times the writes of one Valkey that flushes each write, and {} times those of three":
        [("set", "times one"), ("set", "times three")],
    "{} times the reads of one": [("get", "times one")],
    "{} times Valkey's processor time": [("work", "times one's")],
}


def write_headlines(rows: list[report.Row]) -> None:
    by_title = {row["load"]: row for row in rows}
    for sentence, places in HEADLINES.items():
        figures = [by_title.get(LOADS[load].title, {}).get(column) for load, column in places]
        if all(figures):
            report.replace_figures(report.README, sentence, *(f"{float(figure):.1f}" for figure in figures))


def measure(options: argparse.Namespace, directory: pathlib.Path) -> None:
    rival = " ".join(version_of(options.rival)) if options.rival else "none"
    print(f"rival     {rival}", flush=True)
    caption = options.write and f"Measured beside {rival} on {machine_sentence(directory)}."
    for part in options.only:
        measure_part, section = PARTS[part]
        rows = list(measure_part(options, directory))
        print(f"\n{report.aligned(rows)}", flush=True)
        if options.write:
            report.replace_rows(report.PAGE, section, rows, caption)
        if options.write and part == "throughput":
            write_headlines(rows)


def parse_arguments() -> argparse.Namespace:
    def some_of(names: dict) -> dict:
        def parse(text: str) -> list[str]:
            if not set(text.split(",")) <= set(names):
                raise argparse.ArgumentTypeError(f"'{text}' is not a list of {', '.join(names)}")
            return [name for name in names if name in text.split(",")]

        return {"type": parse, "default": list(names), "metavar": "NAME,...", "help": f"of {', '.join(names)} (all)"}

    parser = measure_build(__doc__)
    parser.add_argument("--only", **some_of(PARTS))
    parser.add_argument("--loads", **some_of(LOADS))
    parser.add_argument("--than", type=pathlib.Path, help="another build directory, whose server is measured too")
    parser.add_argument("--valkey", dest="rival", metavar="PROGRAM",
                        default=os.environ.get("RAFTKV_VALKEY") or shutil.which("valkey-server") or "redis-server",
                        help="($RAFTKV_VALKEY, or valkey-server, or redis-server)")
    parser.add_argument("--no-rival", dest="rival", action="store_const", const=None, help="raftkv alone")
    parser.add_argument("--rounds", type=int, default=3, help="runs of what is timed (%(default)s)")
    parser.add_argument("--scale", type=float, default=1, help="a factor on the length of each run (%(default)s)")
    parser.add_argument("--profiles", type=pathlib.Path, metavar="DIR", help="keep callgrind's files there, for callgrind_annotate")
    parser.add_argument("--write", action="store_true", help="put the figures into docs/performance.md and the README")
    options = parser.parse_args()
    if options.rival and not shutil.which(options.rival):
        parser.error(f"there is no program '{options.rival}': name one with --valkey")
    if options.rounds < 1 or options.scale <= 0:
        parser.error("--rounds and --scale must be above 0")
    if options.write and (options.than or options.scale < 1 or not options.rival or version_of(options.rival)[0] != "Valkey"):
        parser.error("--write needs Valkey and runs of full length, and takes no --than")
    if options.profiles:
        options.profiles.mkdir(parents=True, exist_ok=True)
    options.loads = available(options.loads)
    options.builds = {"raftkv": options.build, **({"other": options.than.resolve()} if options.than else {})}
    options.title = lambda title, store: f"{title} ({store.name})" if options.than else title
    return options


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    sys.exit(run(measure, parse_arguments()))
