#!/usr/bin/env python3
"""Metrics and histograms take less than 1 % of what requests cost: `metrics_share.py COSTS`, the program costs.c.

Valgrind counts the instructions of three simulated nodes, which are the same in each run. It sees no kernel: a system
call counts as fewer instructions than one takes on average, so in truth the share is smaller still."""

import os
import re
import shutil
import subprocess
import sys
import tempfile

METRICS = {"durations_add", "node_time_request", "node_time_commits", "node_kind_of", "node_pulse_turn"}
SHARE_MAX = 0.01
CLOCK_INSTRUCTIONS = 80  # by the vDSO
CALL_INSTRUCTIONS = 2000  # a send on loopback takes ten times as many
PIPELINES = 8  # of each kind; 256 give the same share
EXIT_SKIPPED = 77  # to meson


def read_calls(file):
    """(caller, callee, count, instructions) of each place that calls something (Callgrind's format of profiles)."""
    names, caller, callee, count = {}, "", "", 0
    for line in file:
        if found := re.match(r"(c?fn)=\((\d+)\)(?: (.*))?", line):
            kind, number, name = found.groups()
            name = names.setdefault(number, name)
            if kind == "fn":
                caller = name
            else:
                callee = name
        elif line.startswith("calls="):
            count = int(line[6:].split()[0])
            yield caller, callee, count, int(next(file).split()[1])


def is_system(name):
    return re.match(r"(__wrap_)?os_", name) is not None


def reads_clock(name):
    return name.endswith(("os_now_ns", "os_wall_us"))


def measure(program):
    """Instructions of the nodes; and those for metrics, which are a part of them."""
    with tempfile.TemporaryDirectory() as folder:
        profile = os.path.join(folder, "profile")
        subprocess.run(["valgrind", "--quiet", "--tool=callgrind", "--toggle-collect=node_turn",
                        f"--callgrind-out-file={profile}", program, "--run", str(PIPELINES)], check=True)
        with open(profile, encoding="utf-8") as file:
            calls = list(read_calls(file))
    nodes = metrics = 0
    for caller, callee, count, cost in calls:
        if callee == "node_turn":
            nodes += cost
        elif callee in METRICS and caller not in METRICS:
            metrics += cost
        elif is_system(callee) and not is_system(caller):
            nodes += count * (CLOCK_INSTRUCTIONS if reads_clock(callee) else CALL_INSTRUCTIONS) - cost
            metrics += count * CLOCK_INSTRUCTIONS if caller == "node_apply" else 0
    return nodes, metrics


def main():
    if shutil.which("valgrind") is None:
        print("left out: valgrind is not here")
        return EXIT_SKIPPED
    nodes, metrics = measure(sys.argv[1])
    share = metrics / nodes
    print(f"metrics: {metrics:,} of {nodes:,} instructions, {100 * share:.2f} %")
    return 0 if 0 < share < SHARE_MAX else 1


if __name__ == "__main__":
    sys.exit(main())
