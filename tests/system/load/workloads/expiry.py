"""Keys expire all the time. None goes before its time, none comes back, and none is read long after its time."""

import asyncio
import itertools
import time

from cluster import CROWD, check, patience
from load.client import value_of
from load.workload import Workload

LIFE_SECONDS = 0.4
# A new leader knows the time from a message, which may have been on its way for a while.
EARLY_SECONDS, LATE_SECONDS = 0.1, 1
BURST = 20


class Expiry(Workload):
    think_seconds = 0.2

    def __init__(self, run):
        super().__init__(run)
        self.numbers = itertools.count()

    def steps(self):
        return [self.burst, self.follow_one]

    async def burst(self):
        """Their ends are spread out, so that most requests meet a key whose end is due and not yet logged."""
        lives = [self.run.chance.randint(1, 600) for _ in range(BURST)]
        replies = await self.run.shared().ask_all([("SET", f"brief:{next(self.numbers)}", "v", "PX", ms) for ms in lives])
        value_of(replies[-1])

    async def follow_one(self):
        run, key = self.run, f"mortal:{next(self.numbers)}"
        deaths = run.deaths if all(node.alive for node in run.nodes) else None  # keys do not age while nodes are down
        sent = time.monotonic()
        await run.shared().ask("SET", "settled", key)  # a leader reads its clock once a turn: the key's turn begins after this
        value_of((await run.shared().ask_wrapped([("SET", key, "v", "PX", round(LIFE_SECONDS * 1000))]))[0])
        latest = time.monotonic() + LIFE_SECONDS + patience(LATE_SECONDS) * CROWD
        while True:
            asked = time.monotonic()
            if not await self.exists(key):
                break
            check(asked < latest or deaths != run.deaths, f"{key} is not read {asked - sent:.2f} s after it was set")
            await asyncio.sleep(LIFE_SECONDS / 4)
        age = time.monotonic() - sent
        check(age > LIFE_SECONDS - EARLY_SECONDS or deaths != run.deaths,
              f"{key} lives for {LIFE_SECONDS} s: it is gone after {age:.3f} s")
        check(not await self.exists(key), f"{key} does not come back")

    async def exists(self, key):
        return value_of((await self.run.shared().ask_wrapped([("EXISTS", key)]))[0])
