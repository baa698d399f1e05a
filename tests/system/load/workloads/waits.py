"""Workers block at every node. Each job reaches one of them, and none goes to a node that cannot deliver it.

A job may be lost only with a wait whose outcome is unknown. That alone would let a node swallow job after job, so two
more checks are sharper: during_outage() and outlast().

With "Pops": "at-least-once", no job may be lost at all, and a few may come again for each fault. In an upgrade, that
begins when all nodes are new."""

import asyncio
import collections
import itertools
from functools import partial

from cluster import check
from load.client import Client, Error, is_done, may_be_done, value_of
from load.faults import ELECTION_SECONDS
from load.workload import Workload

# Each with the place of the job in its reply.
LIST_POPS = [
    (("BRPOP", "jobs", "more jobs", 0.2), lambda reply: reply[1]),
    (("BLPOP", "more jobs", "jobs", 0.05), lambda reply: reply[1]),
    (("BLMPOP", 0.2, 2, "jobs", "more jobs", "LEFT"), lambda reply: reply[1][0]),
]
RANKED_POPS = [(("BZPOPMIN", "ranked jobs", 0.2), lambda reply: reply[1])]
WORKERS = [LIST_POPS, LIST_POPS, RANKED_POPS]  # at each node: they can take three times the jobs that come
TRIES = 3
REPEATS_MAX = 3  # for each worker and fault: its last job, and those whose confirmations were on their way


class Waits(Workload):
    think_seconds = 0.15

    def __init__(self, run):
        super().__init__(run)
        self.numbers = itertools.count()
        self.due, self.refused = set(), set()  # jobs that were sent since the last fault and accepted; that never were
        self.delivered = collections.Counter()
        self.doubted = 0  # waits since the last fault
        self.was_new = run.is_new  # ever since then
        self.may_hold = run.plan.pops == "at-least-once"
        self.holds = False  # all nodes have reported that they do
        self.sleepers = {}  # node: the queue on which a client waits there without a time-out

    async def all_report(self, name, value):
        return all([(await self.run.status(node)).get(name) == value for node in self.run.nodes])

    async def await_holding(self):
        if self.may_hold and self.run.is_new and not self.holds:
            await self.run.until("pops are held", partial(self.all_report, "pops", "at-least-once"))
            self.holds = True

    async def prepare(self):
        await self.await_holding()
        self.sleeping = [self.run.spawn(self.outlast(Client(self.run, node))) for node in self.run.nodes]

    def steps(self):
        return [*(partial(self.push, node) for node in self.run.nodes),
                *(partial(self.work, Client(self.run, node), pops) for node in self.run.nodes for pops in WORKERS)]

    async def push(self, node):
        number, due = next(self.numbers), self.due
        job = b"job %d" % number
        push = self.run.chance.choice([("LPUSH", "jobs"), ("RPUSH", "more jobs"), ("ZADD", "ranked jobs", number)])
        [reply] = await self.run.shared(node).ask_wrapped([(*push, job)])
        if is_done(reply):
            due.add(job)
            self.run.counts["jobs"] += 1
        elif not may_be_done(reply):
            self.refused.add(job)
        value_of(reply)

    async def work(self, client, pops):
        command, job_of = self.run.chance.choice(pops)
        is_held = self.holds
        [reply] = await client.ask_all([command])
        self.doubted += not is_held and not is_done(reply) and may_be_done(reply)
        if value_of(reply) is not None:
            self.delivered[job_of(reply)] += 1
            check(self.may_hold or self.delivered[job_of(reply)] == 1, f"{job_of(reply)} reaches one worker")

    async def outlast(self, client):
        """A wait without a time-out goes on through most faults. When one ends it, the leader must forget it too: what
        is pushed afterwards, through the same node, stays in the queue."""
        run, shared = self.run, self.run.shared(client.node)
        while True:
            queue = self.sleepers[client.node] = f"asleep:{next(self.numbers)}"
            try:
                await client.ask("BLMOVE", queue, f"{queue}:taken", "LEFT", "LEFT", 0, is_endless=True)
                return
            except Error as error:
                ending = error.text
            try:
                is_new = run.is_new
                await shared.ask("SET", "settled", client.node.id)
                await shared.ask("RPUSH", queue, "a")
                check(await shared.ask("EXISTS", f"{queue}:taken") == 0 or not is_new,
                      f"no element goes to a wait that has ended at node {client.node.id} with: {ending}")
                await shared.ask("DEL", queue)
            except Error:
                await asyncio.sleep(ELECTION_SECONDS)

    async def during_outage(self, node):
        """A leader that is slow to hear of the waits may give them two jobs at once, but not each time."""
        for _ in range(TRIES if self.run.is_new else 0):
            if await self.is_passed_over(node):
                return
        check(not self.run.is_new, f"no element goes to node {node.id}, which cannot deliver it")

    async def is_passed_over(self, node):
        """The first job may be how the leader finds out. The second must stay in the queue, or be delivered."""
        run, queue = self.run, f"outage:{next(self.numbers)}"
        healthy = run.shared(run.chance.choice([other for other in run.nodes if other is not node]))
        await healthy.insist("SET", "settled", healthy.node.id)
        clients, delivered = [Client(run, node, is_anonymous=True) for _ in range(2)], []

        async def wait(client):
            try:
                delivered.append((await client.ask("BLPOP", queue, 0, is_endless=True))[1])
            except Error:
                pass

        waits = [run.spawn(wait(client)) for client in clients]
        try:
            await asyncio.sleep(ELECTION_SECONDS / 3)
            await healthy.ask("RPUSH", queue, "first")
            await asyncio.sleep(2 * ELECTION_SECONDS)
            await healthy.ask("RPUSH", queue, "second")
            if b"second" in await healthy.ask("LRANGE", queue, 0, -1):
                return True
            await asyncio.wait(waits, timeout=2 * ELECTION_SECONDS)
            return b"second" in delivered
        except Error:  # the others have lost their leader meanwhile: this says nothing
            return True
        finally:
            for client, task in zip(clients, waits):
                task.cancel()
                client.close()

    async def after_fault(self):
        due, doubted = self.due if self.was_new else set(), self.doubted
        self.due, self.was_new = set(), self.run.is_new

        def missing():
            return sorted(job for job in due if job not in self.delivered)

        await self.run.until(lambda: f"only waits in doubt lose a job, and {self.doubted} were: {missing()}",
                             lambda: len(missing()) <= self.doubted)
        self.doubted -= doubted
        await self.await_holding()

    async def verify(self):
        run = self.run

        async def are_awake():
            for queue in self.sleepers.values():
                await run.shared().insist("RPUSH", queue, "a")
            return all(task.done() for task in self.sleeping)

        await run.until("each wait that has outlasted the faults is served", are_awake)
        if self.holds:
            await run.until("no element stays held", partial(self.all_report, "elements_held", "0"))
        left = collections.Counter(await run.shared().insist("ZRANGE", "ranked jobs", 0, -1))
        for queue in ("jobs", "more jobs"):
            left.update(await run.shared().insist("LRANGE", queue, 0, -1))
        found = self.delivered + left
        repeats = sum(found.values()) - len(found)
        run.counts["jobs that came again"] += repeats
        allowed = self.holds * REPEATS_MAX * len(WORKERS) * len(run.nodes) * len(run.plan.struck)
        check(repeats <= allowed, f"at most {allowed} jobs are there twice: {repeats}, as {found.most_common(3)}")
        check(not self.refused & set(found), f"no job that was refused is there: {self.refused & set(found)}")
        lost = self.due - set(found)
        check(len(lost) <= self.doubted, f"only waits in doubt lose a job, and {self.doubted} were: {sorted(lost)}")
