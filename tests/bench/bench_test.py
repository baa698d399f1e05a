#!/usr/bin/env python3
"""`./dev bench` still measures, and writes down what it has found: `bench_test.py BUILD`."""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
import failover  # noqa: E402
import model  # noqa: E402
import report  # noqa: E402
from bench import HEADLINES, PARTS  # noqa: E402
from cluster import Failure, check, run  # noqa: E402
from stores import Raftkv  # noqa: E402
from workloads import LOADS, Commands, has_bullmq  # noqa: E402


def bench(build, *options):
    done = subprocess.run([sys.executable, pathlib.Path(__file__).with_name("bench.py"), "--build", build, "--rounds", "1",
                           "--scale", "0.02", *options], capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"it ends well: {done.stdout}{done.stderr}")
    return done.stdout


def instructions_are_counted(build):
    said = bench(build, "--only", "instructions", "--loads", "list", "--no-rival")
    check(5 < float(re.search(r"BRPOP +([\d.]+)", said)[1]) < 500, f"two commands take some thousand: {said}")


def times_and_bytes_are_measured(build):
    said = bench(build, "--only", "throughput,latency,connections,bytes", "--loads", "script")
    check(re.search(r"GET and SET +[\d,]+ +\d+\.\d\d ", said), f"there is a rate and its ratio: {said}")
    check(float(re.search(r"([\d.]+) ms, ", said)[1]) >= 2.9, f"a script waits for a flush and a round trip: {said}")
    check("times that with 50" in said, f"connections are compared: {said}")
    check(not has_bullmq() or float(re.search(r"([\d.]+) KB at the leader", said)[1]) > 1, f"a job has its bytes: {said}")


def every_command_is_taken_and_an_error_ends_a_load(build):
    with Raftkv("raftkv", build, build, 1) as store:
        for load in LOADS.values():
            if isinstance(load, Commands):
                load.prepare(store.port)
                with load.connect(build, store.port) as client:
                    check(client.run(1).count == load.connections * load.depth, f"{load.title}: a round is counted")
        try:
            with Commands("", [["INCR", "hash"]]).connect(build, store.port):
                pass
        except Failure:
            return
        check(False, "errors are not counted as requests")


def figures_have_their_places(_build):
    with tempfile.TemporaryDirectory() as folder:
        page = pathlib.Path(shutil.copy(report.PAGE, folder))
        for _, section in PARTS.values():
            report.replace_rows(page, section, [{"a": "new", "b": "1"}], "Measured here.")
        report.replace_rows(page, "Throughput", [{"a": "new", "b": "2"}], "Measured here.")
        text = page.read_text()
    check(text.count("| new |") == text.count("\nMeasured ") == text.count("\nMeasured here.\n") == 3, "once a section")
    check(text.count("| new | 2 |\n") == 1, "a row is replaced in its own section")
    for file, sentence in [*((report.README, sentence) for sentence in HEADLINES), (model.COSTS_FILE, model.COSTS_WORDS),
                           *((file, failover.HEADLINE) for file in failover.HEADLINE_FILES)]:
        check(file.exists() and re.search(re.escape(sentence).replace(r"\{\}", r"[\d.]+"), file.read_text()),
              f"{file} says: {sentence}")
    for section in failover.SECTION, model.SECTION:
        check(f"\n## {section}\n" in report.RESULTS.read_text(), f"the special cases have the section '{section}'")


if __name__ == "__main__":
    run(instructions_are_counted, times_and_bytes_are_measured, every_command_is_taken_and_an_error_ends_a_load,
        figures_have_their_places, seconds=120)
