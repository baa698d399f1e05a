"""Subscribers at every node hear each message and each keyspace notification once, all in one order, until their
connection is closed."""

import contextlib
from functools import partial

from load.client import Client, Error
from load.series import Series
from load.workload import Workload


class Messages(Workload):
    think_seconds = 0.15

    def __init__(self, run):
        super().__init__(run)
        self.messages, self.events = Series("messages"), Series("keyspace notifications")
        self.subscribers = {}  # (node, series): its connection, and what that has heard

    def steps(self):
        return [self.publish, self.change_key,
                *(partial(self.stay_subscribed, Client(self.run, node), series, pattern) for node in self.run.nodes
                  for series, pattern in ((self.messages, "news:*"), (self.events, "__keyspace@0__:news:*")))]

    async def publish(self):
        await self.messages.send(self.run.shared(), lambda number: ("PUBLISH", f"news:{number}", "text"))

    async def change_key(self):
        await self.events.send(self.run.shared(), lambda number: ("SET", f"news:{number}", "v"))

    async def stay_subscribed(self, client, series, pattern):
        connection = await client.connect()
        if self.subscribers.get((client.node, series), [None])[0] is connection:
            return
        numbers = []
        await connection.subscribe(("PSUBSCRIBE", pattern), lambda channel, _: numbers.append(int(channel.split(b":")[-1])))
        series.listen(numbers)
        self.subscribers[client.node, series] = connection, numbers

    async def verify(self):
        before = {series: series.count for series in (self.messages, self.events)}

        async def all_hear_more():
            with contextlib.suppress(Error):
                await self.publish()
                await self.change_key()
            return all(max(numbers, default=0) > before[series] or not connection.is_open
                       for (_, series), (connection, numbers) in self.subscribers.items())

        await self.run.until("each subscriber that is connected hears what is sent now", all_hear_more)
        self.messages.verify()
        self.events.verify()
