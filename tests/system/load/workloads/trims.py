"""A stream is trimmed with "~", by XADD and by XTRIM. It keeps its newest entries and less than a batch more, and XTRIM
removes what it says: also in a script, whose reply comes from an overlay."""

import itertools

from cluster import check
from load.client import is_done, value_of
from load.workload import Workload

KEPT, BURST = 10, 5
VALUE = "x" * 400
BATCH_MIN, BATCH_MAX = 8, 12  # 4 KiB of such entries


class Trims(Workload):
    def __init__(self, run):
        super().__init__(run)
        self.has_batches = run.is_new  # the released version trims exactly
        self.keys = (f"trimmed:{number}" for number in itertools.count())
        self.key, self.old_keys = next(self.keys), []
        self.last = self.length = 0  # the ids are 1 to `last`

    def steps(self):
        return [self.add_and_trim]

    def commands(self):
        *firsts, last = range(self.last + 1, self.last + BURST + 1)
        rule = self.run.chance.choice([("MAXLEN", "~", KEPT), ("MINID", "~", max(0, last + 1 - KEPT))])
        adds = [("XADD", self.key, id, "f", VALUE) for id in firsts]
        if self.run.chance.random() < 0.5:
            return [*adds, ("XADD", self.key, *rule, last, "f", VALUE), ("XLEN", self.key)]
        return [*adds, ("XADD", self.key, last, "f", VALUE), ("XTRIM", self.key, *rule), ("XLEN", self.key)]

    async def add_and_trim(self):
        client = self.run.shared()
        if self.old_keys:
            await client.ask("DEL", *self.old_keys)
            self.old_keys.clear()
        replies = await client.ask_wrapped(self.commands())
        if not all(map(is_done, replies)):  # the length is unknown from now on
            self.old_keys.append(self.key)
            self.key, self.last, self.length = next(self.keys), 0, 0
        *counts, length = list(map(value_of, replies))[BURST:]
        removed = self.length + BURST - length
        self.last, self.length = self.last + BURST, length
        check(min(self.last, KEPT) <= length < KEPT + BATCH_MAX, f"about {KEPT} of {self.last} entries are kept: {length}")
        check(counts in ([], [removed]), f"XTRIM has removed {removed} entries, and says so: {counts}")
        check(not (self.has_batches and 0 < removed < BATCH_MIN), f"entries are removed in batches: {removed}")

    async def verify(self):
        ids = [int(id.split(b"-")[0]) for id, _ in await self.run.shared().insist("XRANGE", self.key, "-", "+")]
        check(ids == list(range(self.last + 1 - self.length, self.last + 1)),
              f"the newest {self.length} of {self.last} entries are kept: {ids}")
