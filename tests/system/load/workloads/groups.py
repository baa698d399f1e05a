"""Consumers of a group block at every node. Each entry is given to one of them, and is pending until its XACK."""

import itertools
from functools import partial

from cluster import check
from load.client import Client, is_done, may_be_done, value_of
from load.workload import Workload


class Groups(Workload):
    def __init__(self, run):
        super().__init__(run)
        self.numbers = itertools.count()
        self.added, self.delivered, self.acknowledged = set(), set(), set()  # ids
        self.doubted = 0  # reads

    async def prepare(self):
        await self.run.shared().insist("XADD", "tasks", "MAXLEN", 0, "*", "f", "v")
        await self.run.until("the group exists", self.create)

    async def create(self):
        client = self.run.shared()
        await client.ask_all([("XGROUP", "CREATE", "tasks", "g", "$")], expected=("BUSYGROUP",))
        return await client.insist("XINFO", "GROUPS", "tasks")

    def steps(self):
        return [self.add, *(partial(self.consume, Client(self.run, node)) for node in self.run.nodes)]

    async def add(self):
        [reply] = await self.run.shared().ask_wrapped([("XADD", "tasks", "*", "number", next(self.numbers))])
        check(value_of(reply) not in self.added, f"an id is given once: {reply}")
        self.added.add(reply)

    async def consume(self, client):
        [reply] = await client.ask_all(
            [("XREADGROUP", "GROUP", "g", f"at node {client.node.id}", "COUNT", 1, "BLOCK", 200, "STREAMS", "tasks", ">")])
        self.doubted += not is_done(reply) and may_be_done(reply)
        if value_of(reply) is None:
            return
        [[_, [[id, _]]]] = reply
        check(id not in self.delivered, f"entry {id} is given to one consumer")
        self.delivered.add(id)
        count = value_of((await self.run.shared().ask_wrapped([("XACK", "tasks", "g", id)]))[0])
        check(count == 1, f"entry {id} is pending until its XACK")
        self.acknowledged.add(id)

    async def verify(self):
        client = self.run.shared()
        pending = {row[0] for row in await client.insist("XPENDING", "tasks", "g", "-", "+", len(self.added) + 1000)}
        [group] = await client.insist("XINFO", "GROUPS", "tasks")
        last = group[group.index(b"last-delivered-id") + 1]
        unread = {id for id, _ in await client.insist("XRANGE", "tasks", b"(" + last, "+")}
        check(not pending & self.acknowledged, f"no entry is pending after its XACK: {pending & self.acknowledged}")
        lost = self.added - self.delivered - pending - unread
        check(not lost, f"each entry is delivered, pending or unread: {lost}")
        check(len(pending - self.delivered) <= self.doubted,
              f"only reads in doubt leave an entry undelivered, and {self.doubted} were: {pending - self.delivered}")
