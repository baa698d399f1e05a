"""A list that goes round is frozen, and read in pages: they have each element once, whatever happens meanwhile."""

import itertools
from functools import partial

from cluster import check
from load.client import Client, value_of
from load.workload import Workload

ELEMENTS, PAGE = 600, 200


class Frozen(Workload):
    think_seconds = 0.5

    def __init__(self, run):
        super().__init__(run)
        self.numbers = itertools.count()

    def steps(self):
        return [partial(self.step, Client(self.run, node)) for node in self.run.nodes]

    async def step(self, client):
        if not self.run.is_new:
            return
        key = f"frozen:{next(self.numbers)}"
        connection, other = await client.connect(), self.run.shared(self.run.chance.choice(self.run.nodes))
        for reply in await other.ask_all([["RPUSH", key, *range(ELEMENTS)], ["EXPIRE", key, 600]]):
            value_of(reply)
        await connection.ask("RAFTKV.FREEZE", key)
        read = []
        for first in range(0, ELEMENTS, PAGE):
            await other.ask(*self.run.chance.choice([("LMOVE", key, key, "LEFT", "RIGHT"), ("DEL", key)]))
            read += await connection.ask("LRANGE", key, first, first + PAGE - 1)
        check(list(map(int, read)) == list(range(ELEMENTS)), f"node {client.node.id} reads {key} as it was frozen")
        await other.ask("DEL", key)
