"""A reply that says "there is none" is a read. An element is added through one node; once that is acknowledged, no
request at another node may say that there is none, however briefly it waits."""

import itertools
from functools import partial

from cluster import check
from load.client import Client, value_of
from load.workload import Workload

LIST, SORTED_SET, STREAM = ["RPUSH # a"], ["ZADD # 1 a"], ["XGROUP CREATE # g 0 MKSTREAM", "XADD # * f v"]
# How an element is added, and how it is looked for; # stands for the key.
WAYS = [
    (LIST, "BLPOP # 0.001"), (LIST, "BLMOVE # # LEFT LEFT 0.001"), (LIST, "BLMPOP 0.001 1 # LEFT"), (LIST, "LPOP #"),
    (SORTED_SET, "BZPOPMIN # 0.001"), (SORTED_SET, "ZCARD #"),
    (STREAM, "XREAD BLOCK 1 STREAMS # 0"), (STREAM, "XREADGROUP GROUP g c BLOCK 1 STREAMS # >"),
]


class Absence(Workload):
    think_seconds = 0.3

    def __init__(self, run):
        super().__init__(run)
        self.numbers = itertools.count()

    def steps(self):
        return [partial(self.step, Client(self.run, node)) for node in self.run.nodes for _ in range(3)]

    async def step(self, client):
        run, key = self.run, f"present:{next(self.numbers)}"
        adding, looking = run.chance.choice(WAYS)
        connection = await client.connect()
        other = run.shared(run.chance.choice([node for node in run.nodes if node is not client.node] or run.nodes))
        for reply in await other.ask_all([command.replace("#", key).split() for command in adding]):
            value_of(reply)
        is_new = run.is_new
        found = await connection.ask(*looking.replace("#", key).split(), expected=() if is_new else ("NOGROUP",))
        check(found or not is_new, f"`{looking}` at node {client.node.id} finds what node {other.node.id} has acknowledged")
        await other.ask("DEL", key)
