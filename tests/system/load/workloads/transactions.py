"""Transfers between accounts keep their sum, and a counter that is guarded by WATCH loses no increment. Other
workloads put some of their commands into transactions too."""

import asyncio
from functools import partial

from cluster import check
from load.client import PAUSE_SECONDS, Client, is_done, may_be_done, value_of
from load.workload import Workload

ACCOUNTS = ["account:a", "account:b", "account:c"]


def in_transaction(command):
    def unwrap(replies):
        check(is_done(replies[0]) or not is_done(replies[-1]), f"an EXEC runs only after its MULTI: {replies}")
        return replies[-1][0] if is_done(replies[-1]) else replies[-1]

    return [("MULTI",), command, ("EXEC",)], unwrap


class Transactions(Workload):
    think_seconds = 0.15

    def __init__(self, run):
        super().__init__(run)
        run.wrappers.append(in_transaction)
        self.made = set()  # the values that the counter was given
        self.doubted = 0

    def steps(self):
        return [self.transfer, *(partial(self.increment, Client(self.run, node)) for node in self.run.nodes)]

    async def transfer(self):
        source, target = self.run.chance.sample(ACCOUNTS, 2)
        replies = await self.run.shared().ask_all([("MULTI",), ("DECRBY", source, 7), ("INCRBY", target, 7), ("EXEC",)])
        self.check_sum(await self.run.shared().ask("MGET", *ACCOUNTS))
        value_of(replies[-1])

    @staticmethod
    def check_sum(balances):
        check(sum(int(balance or 0) for balance in balances) == 0, f"a transaction takes effect as a whole: {balances}")

    async def increment(self, client):
        """As a library does that hides errors: it goes on after a WATCH that was refused."""
        connection = await client.connect()
        [watched] = await connection.ask_all([("WATCH", "guarded")])
        if not connection.is_new:
            value_of(watched)
        while not is_done(value := (await connection.ask_all([("GET", "guarded")]))[0]):
            if not connection.is_open:
                raise value
            await asyncio.sleep(PAUSE_SECONDS)
        number = int(value or 0) + 1
        *_, reply = await connection.ask_all([("MULTI",), ("SET", "guarded", number), ("EXEC",)])
        self.doubted += not is_done(reply) and may_be_done(reply)
        if value_of(reply) is None:
            return
        check(is_done(watched), f"an EXEC does not run after a WATCH that was refused: {watched}")
        check(number not in self.made, f"no two transactions make the same number: {number}")
        self.made.add(number)

    async def verify(self):
        self.check_sum(await self.run.shared().insist("MGET", *ACCOUNTS))
        value = int(await self.run.shared().insist("GET", "guarded"))
        check(len(self.made) <= value <= len(self.made) + self.doubted,
              f"the counter has {len(self.made)} increments and up to {self.doubted} more: {value}")
