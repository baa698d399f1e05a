"""Clients of both protocols fight for few keys, and histcheck judges what they saw (recorder.py)."""

import asyncio
import itertools
import time
from functools import partial

from cluster import Workers
from load.client import is_done, value_of
from load.workload import Workload
from recorder import Recorder, RecordingClient

KEYS_SECONDS = 2.5  # so long the same keys are fought for


class Registers(Workload):
    def __init__(self, run):
        super().__init__(run)
        self.recorder = Recorder(run.plan.seed, think_seconds=self.think_seconds)
        self.values = itertools.count()
        self.versions = {}  # of each key, the last one heard of
        self.began = time.monotonic()

    async def prepare(self):
        self.text_clients = Workers(*self.recorder.functions(self.run.cluster))
        self.run.spawn(self.run.supervise(self.text_clients))

    def steps(self):
        return [partial(self.step, node, RecordingClient(self.recorder, [node])) for node in self.run.nodes]

    async def step(self, node, record):
        recorder, chance = self.recorder, self.run.chance
        if time.monotonic() > self.began + (recorder.epoch + 1) * KEYS_SECONDS:
            recorder.next_keys()
        key = recorder.key(chance)
        value, version = f"r{next(self.values)}", self.versions.get(key, 0)
        words, command = chance.choice([
            (f"get {key}", ("GET", key)),
            (f"get {key}", ("GET", key)),
            (f"get {key}", ("RAFTKV.GETV", key)),
            (f"cas {key} {version} {value}", ("RAFTKV.CAS", key, version, value)),
            (f"delete {key}", ("DEL", key))])
        client = self.run.shared(node)
        await client.connect()
        ask = client.ask_all if command[0].startswith("RAFTKV.") else client.ask_wrapped
        record.note(False, f"invoke {words}")
        try:
            [reply] = await ask([command], expected=("VERSION",))
        except BaseException:
            record.note(True, "fail")  # it was not sent, or the run is over
            raise
        if is_done(reply) or reply.word == "VERSION":
            record.note(True, self.result(command, reply))
            return
        record.note(True, "unknown" if reply.is_in_doubt and not words.startswith("get") else "fail")
        value_of(reply)

    def result(self, command, reply):
        """In a history's words."""
        name, key = command[:2]
        if name == "DEL":
            return "ok deleted" if reply else "ok none"
        if name == "GET":
            return "ok none" if reply is None else f"ok value {reply.decode()} 0"
        if name == "RAFTKV.GETV":
            self.versions[key] = reply[1] if reply else 0
            return f"ok value {reply[0].decode()} {reply[1]}" if reply else "ok none"
        self.versions[key] = version = reply if is_done(reply) else int(reply.text.split()[1])
        return f"ok version {version}" if is_done(reply) else f"ok differs {version}" if version else "ok none"

    async def verify(self):
        await asyncio.to_thread(self.text_clients.finish)
        await asyncio.to_thread(self.recorder.read_all, self.run.cluster)
        await asyncio.to_thread(self.recorder.verify, self.run.cluster)
        self.run.counts["operations judged by histcheck"] += sum(not event[1] for event in self.recorder.events())
