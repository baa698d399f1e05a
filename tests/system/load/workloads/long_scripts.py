"""Scripts that are too long for one turn, and SCRIPT KILL. Such a script writes before and after its work, so its two
counters stay equal. One that is answered has taken effect once, and one that was killed or refused not at all."""

import asyncio
from functools import partial

from cluster import check
from load.client import Client, is_done, may_be_done, value_of
from load.workload import Workload

SCRIPT = """local count = redis.call('INCR', KEYS[1])
            local start = os.clock() while os.clock() < start + ARGV[1] do end
            return {count, redis.call('INCR', KEYS[2])}"""
ENDLESS_SECONDS = 0.5  # unless it is killed


class LongScripts(Workload):
    think_seconds = 1.5

    def __init__(self, run):
        super().__init__(run)
        self.counted = dict.fromkeys(run.nodes, 0)  # what the counters of each node's client have surely reached
        self.doubted = dict.fromkeys(run.nodes, 0)  # and the increments that may be on top of that

    def steps(self):
        return [partial(self.step, Client(self.run, node), Client(self.run, node)) for node in self.run.nodes]

    @staticmethod
    def keys(node):
        return f"before:{node.id}", f"after:{node.id}"

    async def step(self, client, killer):
        run, node = self.run, client.node
        is_killed = run.is_new and run.chance.random() < 0.3
        seconds = ENDLESS_SECONDS if is_killed else run.chance.uniform(0.01, 0.04)
        asked = asyncio.ensure_future(client.ask_all([("EVAL", SCRIPT, 2, *self.keys(node), seconds)]))
        while is_killed and not (await asyncio.wait([asked], timeout=0.02))[0]:
            await killer.ask_all([("SCRIPT", "KILL")], expected=("NOTBUSY",))
        reply = (await asked)[0]
        if is_done(reply):
            self.compare(node, [count - 1 for count in reply])
        self.counted[node] += is_done(reply)
        self.doubted[node] += not is_done(reply) and may_be_done(reply)
        value_of(reply)

    def compare(self, node, counts):
        late = counts[0] - self.counted[node]
        check(counts[0] == counts[1], f"a long script takes effect as a whole: {counts}")
        check(0 <= late <= self.doubted[node],
              f"long scripts have counted to {self.counted[node]}, and up to {self.doubted[node]} more: {counts}")
        self.counted[node] += late
        self.doubted[node] -= late

    async def verify(self):
        for node in self.run.nodes:
            self.compare(node, [int(count or 0) for count in await self.run.shared().insist("MGET", *self.keys(node))])
