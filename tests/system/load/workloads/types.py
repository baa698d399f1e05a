"""A key of each type holds some numbers, which one client adds and removes through any node. Each read, before and
after these writes in their pipeline, must show exactly what was acknowledged by then."""

from functools import partial
from typing import Callable, NamedTuple

from cluster import check
from load.client import is_done, may_be_done, value_of
from load.workload import Workload

NUMBERS_KEPT = 6
REPEATED_AFTER = ("CLUSTERDOWN", "LOADING", "TRYAGAIN")  # some libraries then send the whole pipeline again


class Type(NamedTuple):
    """Commands without their key, in which # stands for the number."""

    add: str
    remove: str
    read: str
    numbers: Callable = partial(map, int)  # of the reply to `read`


TYPES = {
    "string": Type("SETRANGE # x", "SETRANGE # .", "GETRANGE 0 -1",
                   lambda text: (i for i, byte in enumerate(text) if byte == ord("x"))),
    "bitmap": Type("SETBIT # 1", "SETBIT # 0", "GETRANGE 0 -1",
                   lambda bits: (8 * i + bit for i, byte in enumerate(bits) if byte for bit in range(8) if byte << bit & 128)),
    "hash": Type("HSET # v", "HDEL #", "HKEYS"),
    "set": Type("SADD #", "SREM #", "SMEMBERS"),
    "list": Type("RPUSH #", "LREM 1 #", "LRANGE 0 -1"),
    "sorted-set": Type("ZADD # #", "ZREM #", "ZRANGE 0 -1"),
    "stream": Type("XADD #-1 f v", "XDEL #-1", "XRANGE - +", lambda entries: (int(id.split(b"-")[0]) for id, _ in entries)),
}


class Key:
    def __init__(self, name):
        self.name, self.type = name, TYPES[name]
        self.count = 0
        self.sure = set()
        self.doubted = set()  # a write whose outcome is unknown may take effect at any time

    def command(self, text, number=0):
        name, *arguments = text.replace("#", str(number)).split()
        return (name, f"type:{self.name}", *arguments)

    def compare(self, reply):
        if not is_done(reply):
            return
        numbers = list(self.type.numbers(reply))
        check(len(set(numbers)) == len(numbers) and set(numbers) - self.doubted == self.sure,
              f"the {self.name} has {sorted(self.sure)}, and perhaps {sorted(self.doubted)}: {numbers}")

    async def change(self, client):
        is_adding = len(self.sure) < NUMBERS_KEPT
        self.count += is_adding
        number = self.count if is_adding else min(self.sure)
        read, write = self.command(self.type.read), self.command(self.type.add if is_adding else self.type.remove, number)
        was_new = client.run.is_new
        before, written, after = await client.ask_wrapped([read, write, read])
        self.compare(before)
        check(is_done(before) or before.word not in REPEATED_AFTER or not is_done(written) or not was_new,
              f"no write of a connection takes effect after: {before}")
        if is_done(written):
            self.sure ^= {number}
        elif may_be_done(written):
            self.sure.discard(number)
            self.doubted.add(number)
        self.compare(after)
        value_of(written)


class Types(Workload):
    think_seconds = 0.2

    def __init__(self, run):
        super().__init__(run)
        self.keys = list(map(Key, TYPES))

    def steps(self):
        return [lambda key=key: key.change(self.run.shared()) for key in self.keys]

    async def verify(self):
        for key in self.keys:
            key.compare(await self.run.shared().insist(*key.command(key.type.read)))
