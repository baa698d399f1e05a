"""A HyperLogLog loses no acknowledged element: adding one again, or merging in a copy, changes no register."""

import itertools

from cluster import check
from load.client import value_of
from load.workload import Workload

BURST = 20


class Hyperloglog(Workload):
    think_seconds = 0.2

    def __init__(self, run):
        super().__init__(run)
        self.numbers = itertools.count()
        self.acknowledged = []

    def steps(self):
        return [self.add, self.merge]

    async def ask(self, *command):
        return value_of((await self.run.shared().ask_wrapped([command]))[0])

    async def add(self):
        if not self.run.is_new:  # it needs feature level 5
            return
        if not self.acknowledged:  # the last upgrade is done, but the level may not be raised yet
            value_of((await self.run.shared().ask_all([("PFCOUNT", "visitors")], expected=("ERR this command needs",)))[0])
        visitors = [f"visitor{next(self.numbers)}" for _ in range(BURST)]
        await self.ask("PFADD", "visitors", *visitors)
        self.acknowledged += visitors

    async def merge(self):
        known = list(self.acknowledged[-BURST:])
        if known:
            await self.ask("PFMERGE", "all-visitors", "visitors")
            check(await self.ask("PFADD", "all-visitors", *known) == 0, "a merge has all acknowledged elements")

    async def verify(self):
        if self.acknowledged:
            check(await self.ask("PFADD", "visitors", *self.acknowledged) == 0, "no acknowledged element is lost")
            count = await self.ask("PFCOUNT", "visitors")
            check(count >= 0.95 * len(self.acknowledged), f"{len(self.acknowledged)} elements are counted as {count}")
