"""Scripts that write, that only read, and that write only sometimes. Each returns the word that it was given, and one
that writes takes effect once. Other workloads put some of their commands into scripts too."""

import hashlib
import itertools
from functools import partial

from cluster import check
from load.client import Client, is_done, may_be_done, value_of
from load.workload import Workload

READ = "return {ARGV[1], tonumber(redis.call('GET', KEYS[1]) or 0)}"
ADD = "return {ARGV[1], redis.call('INCR', KEYS[1])}"
LOCK = """if redis.call('EXISTS', KEYS[1]) == 1 then return {ARGV[1], 0} end
          redis.call('SET', KEYS[1], ARGV[1], 'PX', 100) return {ARGV[1], 1}"""


def in_script(command):
    return [("EVAL", "return redis.call(unpack(ARGV))", 0, *command)], lambda replies: replies[0]


class Scripts(Workload):
    think_seconds = 0.08

    def __init__(self, run):
        super().__init__(run)
        run.wrappers.append(in_script)
        self.words = itertools.count()
        self.counted = dict.fromkeys(run.nodes, 0)  # what the counter of each node's client has surely reached
        self.doubted = dict.fromkeys(run.nodes, 0)  # and the increments that may be on top of that

    def steps(self):
        return [step for node in self.run.nodes
                for step in (partial(self.step, node), partial(self.read, Client(self.run, node)),
                             partial(self.run_by_hash, Client(self.run, node)))]

    async def read(self, client):
        """On a connection of its own, where it waits behind no write: so one is under way whenever a leader is lost."""
        node, word = self.run.chance.choice(self.run.nodes), b"%d" % next(self.words)
        least = self.counted[node]
        reply = await client.ask("EVAL", READ, 1, f"counter:{node.id}", word)
        check(reply[0] == word and reply[1] >= least, f"a script with the word {word} reads at least {least}: {reply}")

    async def run_by_hash(self, client):
        """A script that is new to all nodes. Whichever leads finds it, as long as the client's node has it."""
        word = b"%d" % next(self.words)
        source = b"return '%s'" % word
        teach = self.run.chance.choice([("SCRIPT", "LOAD", source), ("EVAL", source, 0)])
        by_hash = ("EVALSHA", hashlib.sha1(source).hexdigest(), 0)
        taught, reply = await client.ask_all([teach, by_hash], expected=("NOSCRIPT",))
        value_of(taught)
        check("NOSCRIPT" not in str(reply), f"the script {word} is found")
        check(value_of(reply) == word, f"a hash names its own script: {reply} for {word}")

    async def step(self, node):
        scripts = self.run.chance.choices([READ, LOCK, ADD], k=self.run.chance.randint(1, 3))
        commands = [("EVAL", script, 1, "lock" if script is LOCK else f"counter:{node.id}", b"%d" % next(self.words))
                    for script in scripts]
        replies = await self.run.shared(node).ask_all(commands)
        for (_, script, _, _, word), reply in zip(commands, replies):
            if not is_done(reply):
                self.doubted[node] += script is ADD and may_be_done(reply)
                continue
            check(reply[0] == word, f"a script's reply is its own: {reply} for {word}")
            if script is not LOCK:
                self.compare(node, reply[1] - (script is ADD))
                self.counted[node] += script is ADD
        value_of(replies[-1])

    def compare(self, node, value):
        late = value - self.counted[node]
        check(0 <= late <= self.doubted[node],
              f"scripts have counted to {self.counted[node]}, and up to {self.doubted[node]} more: {value}")
        self.counted[node] += late
        self.doubted[node] -= late

    async def verify(self):
        for node in self.run.nodes:
            self.compare(node, int(await self.run.shared().insist("GET", f"counter:{node.id}") or 0))
