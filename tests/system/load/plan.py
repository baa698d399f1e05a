"""What a seed makes of a run: its nodes, settings, workloads and faults."""

import random

from load import faults, workloads
from load.workloads.registers import Registers

FAULTS_DRAWN = 8


class Plan:
    """`means`: the needs of faults that this machine meets."""

    def __init__(self, seed, means, draw, released=None):
        """`draw` is one of the functions below. `released`: the build with which all nodes begin."""
        chance = random.Random(seed)
        self.seed, self.released = seed, released
        self.node_count, self.workloads, self.faults = draw(
            chance, lambda count: [fault for fault in faults.ALL if fault.nodes_min <= count and fault.needs in (None, *means)])
        if not released:
            self.faults = [fault for fault in self.faults if fault is not faults.upgrade]
        self.struck = []  # the names of those that have begun
        needs = {fault.needs for fault in self.faults}
        self.has_own_disks, self.delays_flushes = "disks" in needs, "flushes" in needs
        self.settings = {
            **faults.TIMING,
            "Reads": chance.choice(["majority", "majority", "lease"]),
            "Forward": chance.random() < 0.5,
            # Small, so that little data fills a disk or the store, and makes a follower need a snapshot.
            "Limits": {"ValueBytes": 65536, "BatchBytes": 65536, "SegmentBytes": 1179648, "PeerWindowBytes": 65536,
                       "StoreBytes": faults.STORE_BYTES, "SnapshotLogBytes": chance.choice([1 << 19, 1 << 20]),
                       "LogTailBytes": chance.choice([0, 65536])},
        }
        self.pops = chance.choice(["at-most-once", "at-least-once"])  # not in `settings`: released nodes refuse the key

    def __str__(self):
        return f"a cluster of {self.node_count}; {' '.join(workload.name() for workload in self.workloads)}"


# Each returns the number of nodes, the workloads and the faults. `possible` gives the faults for so many nodes.


def everything(chance, possible):
    each = [fault for fault in possible(3) if fault is not faults.kill_all]  # every run ends with that
    return 3, workloads.ALL, chance.sample(each, len(each))


def upgrade(chance, possible):
    """One fault meets a mixed cluster, with one to four new nodes; the others, one that is all new."""
    mixed, new = chance.sample(possible(5), 2)
    upgrades = [faults.upgrade] * 5
    upgrades.insert(chance.randint(1, 4), mixed)
    chosen = {Registers, *some_of(chance, workloads.ALL)}
    return 5, [workload for workload in workloads.ALL if workload in chosen], [*upgrades, new, faults.storm]


def something(chance, possible):
    count = chance.choice([1, 3, 3, 3, 3, 5, 5])
    return count, some_of(chance, workloads.ALL), chance.choices(some_of(chance, possible(count)), k=FAULTS_DRAWN)


def some_of(chance, choices):
    """At least two. Few are as likely as many: with few, each is met more often."""
    chosen = chance.sample(choices, chance.randint(2, len(choices)))
    return [choice for choice in choices if choice in chosen]
