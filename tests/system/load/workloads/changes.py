"""The change feed has the same changes with the same ids at all nodes. Clients that read on at any node miss none,
unless they are told GONE; nor does `raftkv watch`."""

import contextlib
import re

from cluster import check, launch
from load.client import Client, Error
from load.series import Series
from load.workload import Workload


class Reader:
    def __init__(self, workload):
        self.workload = workload
        self.clients = [Client(workload.run, node) for node in workload.run.nodes]
        self.last_id = None
        self.numbers = []  # those of the series, since the last GONE

    async def step(self):
        client = self.workload.run.chance.choice(self.clients)
        if self.last_id is None:
            facts = await client.ask("XINFO", "STREAM", "raftkv.changes")
            self.last_id = facts[facts.index(b"last-generated-id") + 1]
            self.numbers = []
            self.workload.series.listen(self.numbers)
        try:
            reply = await client.ask("XREAD", "BLOCK", 100, "STREAMS", "raftkv.changes", self.last_id, expected=("GONE",))
        except Error as error:
            if error.word == "GONE":
                self.last_id = None
            raise
        for id, words in reply[0][1] if reply else ():
            change = dict(zip(words[::2], words[1::2]))
            known = self.workload.successors.setdefault(self.last_id, id), self.workload.changes.setdefault(id, change)
            check(known == (id, change), f"all nodes have the same change after {self.last_id}: {known} and {id, change}")
            self.last_id = id
            if change.get(b"key", b"").startswith(b"feed:"):
                self.numbers.append(int(change[b"key"][5:]))


class Changes(Workload):
    think_seconds = 0.2

    def __init__(self, run):
        super().__init__(run)
        self.series = Series("changes")
        self.changes, self.successors = {}, {}  # by id: the change, and the next id
        self.readers = [Reader(self), Reader(self)]
        self.watch = None  # the process
        self.outputs = []  # a file for each that there was

    def steps(self):
        return [self.write, self.keep_watching, *(reader.step for reader in self.readers)]

    async def write(self):
        await self.series.send(self.run.shared(), lambda number: ("SET", f"feed:{number}", "v"))

    async def keep_watching(self):
        if self.watch is not None:
            if self.watch.poll() is None:
                return
            said = self.outputs[-1].read_text()[-300:]
            check(self.watch.returncode == 1 and "read all keys again" in said,
                  f"`raftkv watch` ends only when changes are gone: exit {self.watch.returncode}, {said}")
        cluster = self.run.cluster
        places = ",".join(f"{node.host}:{node.client_port}" for node in cluster.nodes)
        self.outputs.append(cluster.directory / f"watch-{len(self.outputs)}.log")
        self.watch = launch([cluster.build / "cli" / "raftkv", "--connect", places, "--timeout",
                             f"{self.run.deadline_seconds:g}", "watch", "feed:*"], self.outputs[-1])

    def printed(self, output):
        """The numbers in it. Each line must say what the readers have got under its id."""
        lines = re.findall(rb"^(\S+) (\w+) (\d+) (feed:\d+)\n", output.read_bytes(), re.M)
        for id, *words in lines:
            if change := self.changes.get(id):
                check(words == [change[b"event"], change[b"version"], change[b"key"]], f"{words} is printed for {change}")
        return [int(key[5:]) for *_, key in lines]

    async def verify(self):
        async def goes_on():
            for step in self.steps():
                with contextlib.suppress(Error):
                    await step()
            heard = [self.printed(self.outputs[-1]), *(reader.numbers for reader in self.readers)]
            return all(numbers and numbers[-1] >= last for numbers in heard)

        last = self.series.count + 1
        await self.run.until("all readers, and `raftkv watch`, reach the last change", goes_on)
        for output in self.outputs:
            self.series.listen(self.printed(output), is_from_now=False)
        self.series.verify()

    def close(self):
        if self.watch is not None:
            self.watch.kill()
            self.watch.wait()
