"""Commands whose work depends on what an earlier one of their pipeline brings to a key. The union of a set with itself
has all its members, so a node that fails it, or does half of it, shows here and in the digests."""

from functools import partial

from cluster import check
from load.client import is_done
from load.workload import Workload

MEMBERS = 300
REPEATS = 100  # about 20 ms of work at each node: more than shares an entry
OLD_REFUSALS = ("ERR this is too much work", "ERR the answer may be longer")  # by what writes under way might add


class LongCommands(Workload):
    think_seconds = 1.5

    def steps(self):
        return [partial(self.step, number) for number in range(2)]

    async def step(self, number):
        """A write whose outcome was unknown may take effect at any time. So a key has all members, or none."""
        run = self.run
        new, cur, out = (f"long:{number}:{name}" for name in ("new", "cur", "out"))
        commands = [["SADD", new, *range(MEMBERS)], ["RENAME", new, cur],
                    ["ZUNIONSTORE", out, REPEATS, *[cur] * REPEATS], ["SINTERCARD", REPEATS, *[cur] * REPEATS],
                    ["KEYS", out], ["DEL", out]]
        expected = ("ERR no such key", *(() if run.is_new else OLD_REFUSALS))
        _, renamed, united, common, keys, _ = await run.shared().ask_all(commands, expected=expected)
        for reply in united, common:
            check(not is_done(reply) or reply == MEMBERS or (reply == 0 and not is_done(renamed)),
                  f"a set that is combined with itself has all its members: {reply}")
        check(not is_done(keys) or set(keys) <= {out.encode()}, f"KEYS finds only what matches: {keys}")
