#!/usr/bin/env python3
"""Every feature at once, through every node, under every fault. A seed chooses which are on, so that rare pairs meet.

    each request gets exactly one reply, its own, or its connection is closed       load/client.py
    no element goes to a node that cannot deliver it                                load/workloads/waits.py
    each node can load what the cluster has accepted, within its limits             full_store() in load/faults.py
    a reply that says "there is none" is a read                                     load/workloads/absence.py
    what clients see is linearizable, and survives the death of all nodes           load/workloads/registers.py
    one leader a term, equal digests at equal indices                               Watch in recorder.py
    a failover is only a pause for clients of the other nodes                       unnoticed() in load/faults.py

Each other file of load/workloads/ has the rules of its feature. During an upgrade, the first four rules begin to hold
when the last node is new.

RAFTKV_SEED repeats the features, settings and faults of a run, though not how they meet. RAFTKV_LOAD_SECONDS goes from
seed to seed for so long. Faults that need root are left out without it."""

import collections
import contextlib
import itertools
import os
import sys
import time
import traceback

import disks
import netns
from cluster import Failure, Settings, check, run
from load import plan as plans
from load.run import carry_out
from recorder import seed_of_run
from released import build_released

SECONDS = float(os.environ.get("RAFTKV_LOAD_SECONDS", "0"))
NODES_MAX = 5
FAULTS_SHORT = 12  # with RAFTKV_TEST_SHORT, a run ends after its first so many
FAILURES_MAX = 20  # then a long run gives up


@contextlib.contextmanager
def this_machine():
    """Yields a network, or None, and what faults can have here."""
    refusals = {"network": netns.refusal(), "disks": disks.refusal(),
                "flushes": "a sanitizer wants to be the first library of a process" if Settings.sanitized else None}
    for name, reason in refusals.items():
        if reason:
            print(f"  left out: faults of {name}: {reason}")
    with contextlib.nullcontext() if refusals["network"] else netns.Network(NODES_MAX) as network:
        yield network, [name for name, reason in refusals.items() if not reason]


def draw(scene, seed, means):
    if scene is not a_released_cluster_is_upgraded:
        return plans.Plan(seed, means, plans.everything if scene is all_features_at_once else plans.something)
    if (released := build_released()) is None:
        print("  left out: the upgrades, since the released commit is not in this copy of the repository")
    return plans.Plan(seed, means, plans.upgrade, released)


def try_seed(build, scene, plan, network, counts):
    began, requests = time.monotonic(), counts["requests"]
    try:
        carry_out(plan, build, network, counts)
    except BaseException:
        print(f"  seed {plan.seed}: {plan}\n  faults so far: {' '.join(plan.struck)}\n"
              f"  to repeat: RAFTKV_SEED={plan.seed} python3 {sys.argv[0]} {build} {scene.__name__}")
        raise
    print(f"  seed {plan.seed}: {plan}; {len(plan.struck)} faults, {counts['requests'] - requests} requests, "
          f"{time.monotonic() - began:.0f} s", flush=True)


def print_counts(counts):
    for kind in ("fault ", "error "):
        these = {name.removeprefix(kind): count for name, count in sorted(counts.items()) if name.startswith(kind)}
        print(f"  {sum(these.values())} {kind.strip()}s: {', '.join(f'{count} {name}' for name, count in these.items())}")
    print("  " + ", ".join(f"{count} {name}" for name, count in counts.items() if not name.startswith(("fault ", "error "))))


def one_seed(build, scene):
    counts = collections.Counter()
    with this_machine() as (network, means):
        plan = draw(scene, seed_of_run(), means)
        if "RAFTKV_TEST_SHORT" in os.environ:
            del plan.faults[FAULTS_SHORT:]
        try_seed(build, scene, plan, network, counts)
    print_counts(counts)


def all_features_at_once(build):
    one_seed(build, all_features_at_once)


def a_released_cluster_is_upgraded(build):
    one_seed(build, a_released_cluster_is_upgraded)


def some_features(build):
    one_seed(build, some_features)


def seed_after_seed(build):
    scenes = itertools.cycle([all_features_at_once, *[some_features] * 3, a_released_cluster_is_upgraded, *[some_features] * 3])
    counts, failures = collections.Counter(), []
    began = time.monotonic()
    with this_machine() as (network, means):
        for seed, scene in zip(itertools.count(seed_of_run()), scenes):
            if time.monotonic() > began + SECONDS or len(failures) == FAILURES_MAX:
                break
            counts["seeds"] += 1
            print(f"{time.monotonic() - began:.0f} of {SECONDS:.0f} s, {len(failures)} failed", flush=True)
            try:
                try_seed(build, scene, draw(scene, seed, means), network, counts)
            except Exception as error:
                if not isinstance(error, Failure):
                    traceback.print_exc()
                failures.append(f"RAFTKV_SEED={seed} {scene.__name__}: {error}")
                print(f"  FAILED: {error}", flush=True)
    print_counts(counts)
    check(not failures, "\n  ".join([f"{len(failures)} of {counts['seeds']} seeds have failed:", *failures]))


if __name__ == "__main__":
    named = [some_features] if len(sys.argv) > 2 else []
    run(*([seed_after_seed] if SECONDS else [all_features_at_once, a_released_cluster_is_upgraded, *named]),
        seconds=SECONDS + 300)
