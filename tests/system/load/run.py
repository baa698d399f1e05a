"""One cluster, from its start to the verdict: clients of all its workloads, and one fault after the other.

After each fault the cluster must become whole again, and reply to all that was asked. The last fault kills all nodes
at once, so the workloads verify what the disks had."""

import asyncio
import collections
import contextlib
import logging
import random
import time

import disks
import netns
from cluster import CROWD, Cluster, Failure, Node, Workers, check, patience
from load import faults
from load.client import PAUSE_SECONDS, Client, Error, alone
from recorder import Watch

DISK_BYTES = 48 << 20
SLOW_FLUSH_MS = 40
POLL_SECONDS = 0.05
STATUS_SECONDS = 0.2
STALL_DEADLINES = 3  # no request waits so long, though it may meet a fault and then the recovery
RELEASED_CONFIG = "released.json"  # server.json without the keys that the released version refuses

logging.getLogger("asyncio").setLevel(logging.ERROR)  # it warns of each write to a node that has just died


class Stalled(Failure):
    """A node has not replied to a request."""


class LoadNode(Node):
    disk = None  # its own file system, if it has one

    @property
    def slow_file(self):
        """While it exists, each flush of this node takes SLOW_FLUSH_MS."""
        return self.cluster.directory / f"slow-{self.id}"

    @property
    def hang_file(self):
        """While this one exists too, none ends."""
        return self.cluster.directory / f"hang-{self.id}"

    def command(self, config):
        if self.build:
            config = self.cluster.directory / RELEASED_CONFIG
        if not self.cluster.plan.delays_flushes:
            return super().command(config)
        return ["env", f"LD_PRELOAD={self.cluster.build / 'tests' / 'system' / 'libslow_flushes.so'}",
                f"SLOW_FLUSHES_MS={SLOW_FLUSH_MS}", f"SLOW_FLUSHES_FROM={self.slow_file}",
                f"SLOW_FLUSHES_WHILE={self.hang_file}", *super().command(config)]


class LoadNetworkNode(netns.NetworkNode, LoadNode):
    pass


class LoadCluster(Cluster):
    def __init__(self, build, plan, network):
        self.plan, self.network = plan, network
        self.node_type = LoadNetworkNode if network else LoadNode
        super().__init__(build, plan.node_count, plan.settings)


class Run:
    """What workloads and faults work with."""

    def __init__(self, plan, cluster, counts):
        self.plan, self.cluster, self.counts = plan, cluster, counts
        self.nodes = cluster.nodes
        self.chance = random.Random(f"{plan.seed} of clients")
        self.deadline_seconds = patience(20) * CROWD  # for what is due once no fault is in the way
        self.is_new = plan.released is None  # no node is of the released version
        self.deaths = 0  # grows when a node's process ends, and when it is started again
        # Workloads add to these. Each client draws its TLS and login, and ask_wrapped() a wrapper for each command.
        self.tls_contexts, self.logins, self.wrappers = [None], [None], [alone]
        self.connections = set()
        self.errors = []  # (node, Error)
        self._shared = {}
        self._tasks = set()
        self._steps = {}  # each client's step: how often it has succeeded
        self._is_stopping = False
        self._failure = None
        self.workloads = [workload(self) for workload in plan.workloads]

    # -- For workloads and faults

    def shared(self, node=None):
        """The client at that node, or at any, that all workloads share. Not for requests that block."""
        node = node or self.chance.choice(self.nodes)
        if node not in self._shared:
            self._shared[node] = Client(self, node)
        return self._shared[node]

    def spawn(self, coroutine):
        """It runs until it returns or the run ends. If it raises, the run fails."""
        task = asyncio.create_task(coroutine)
        self._tasks.add(task)
        task.add_done_callback(self._on_done)
        return task

    def fail(self, error):
        if not self._failure.done():
            self._failure.set_result(error)

    def note_error(self, node, error):
        self.counts[f"error {error.word}"] += 1
        self.errors.append((node, error))

    async def until(self, sentence, predicate):
        """Returns the first true value of `predicate`, which may be a coroutine function. `sentence` may be a
        function."""
        deadline = time.monotonic() + self.deadline_seconds
        while True:
            value = predicate()
            if value := (await value if asyncio.iscoroutine(value) else value):
                return value
            if time.monotonic() > deadline:
                raise Failure(f"{sentence() if callable(sentence) else sentence}: not within {self.deadline_seconds:g} s")
            await asyncio.sleep(POLL_SECONDS)

    @staticmethod
    async def status(node):
        """Empty if the node does not reply."""
        return await asyncio.to_thread(node.status) or {}

    async def leader(self):
        return await asyncio.to_thread(self.cluster.leader, 20 * CROWD)

    def kill(self, nodes):
        """All at once: first the signals, then the waiting."""
        self.deaths += 1
        for node in nodes:
            node.check_end()
            node.told_to_end = True
            node.process.kill()
        for node in nodes:
            node.kill()

    async def stop(self, node):
        self.deaths += 1
        code = await asyncio.to_thread(node.stop, 20 * CROWD)
        check(code == 0, f"node {node.id} ends in order: exit {code}")

    def revive(self, nodes):
        """Those that are paused go on, those that are dead are started."""
        for node in nodes:
            if node.alive:
                node.resume()
            else:
                self.deaths += 1
                node.start()

    async def settle(self):
        """Waits until each node is linked with all others, has caught up, and takes writes."""
        statuses = []

        async def is_whole():
            for node in self.nodes:
                node.check_end()
            statuses[:] = await asyncio.gather(*map(self.status, self.nodes))
            return all(status.get("ready") == "yes" and status["disk_full"] == "no" and
                       int(status["peers_up"]) == len(self.nodes) - 1 for status in statuses)

        names = ("role", "ready", "links", "disk_full", "applied_index")
        await self.until(lambda: f"the cluster is whole: {[[one.get(name) for name in names] for one in statuses]}", is_whole)
        await asyncio.gather(*(self.shared(node).insist("SET", "settled", node.id) for node in self.nodes))

    # -- The course of a run

    async def go(self):
        self._failure = asyncio.get_running_loop().create_future()
        course = self.spawn(self._course())
        self.spawn(self._watch_replies())
        try:
            await asyncio.wait([course, self._failure], return_when=asyncio.FIRST_COMPLETED)
            if self._failure.done():
                raise self._failure.result()
        except BaseException as error:
            if isinstance(error, (Stalled, asyncio.CancelledError)):  # the latter after a signal
                self._print_waits(course)
            raise
        finally:
            self._is_stopping = True
            for workload in self.workloads:
                workload.close()
            for task in list(self._tasks):
                task.cancel()
            for connection in list(self.connections):
                connection.close()

    def _print_waits(self, course):
        print("  the run waits in:")
        coroutine = course.get_coro()
        while frame := getattr(coroutine, "cr_frame", None):
            print(f"    {frame.f_code.co_filename}:{frame.f_lineno} {frame.f_code.co_name}")
            coroutine = coroutine.cr_await
        print("  the oldest calls without a reply:", *self._unanswered(time.monotonic())[:5], sep="\n    ", flush=True)

    def _unanswered(self, sent_before):
        """(node's id, call) for the first call of each connection, the oldest first."""
        calls = [(connection.node.id, connection.calls[0]) for connection in self.connections
                 if connection.calls and connection.calls[0].sent < sent_before and not connection.calls[0].is_endless]
        return sorted(calls, key=lambda pair: pair[1].sent)

    async def _watch_replies(self):
        """Clients have no time-outs, and faults and settle() wait for clients too."""
        seconds = STALL_DEADLINES * self.deadline_seconds
        while not (calls := self._unanswered(time.monotonic() - seconds)):
            await asyncio.sleep(STATUS_SECONDS)
        raise Stalled(f"each request gets a reply within {seconds:g} s: {calls[:3]}")

    def _on_done(self, task):
        self._tasks.discard(task)
        if not task.cancelled() and task.exception():
            self.fail(task.exception())

    async def _course(self):
        self.cluster.write_config(RELEASED_CONFIG)
        self.cluster.write_config("server.json", self.cluster.settings_of(Pops=self.plan.pops))
        self.revive(self.nodes)
        await self.settle()
        watch = Watch(self.cluster, STATUS_SECONDS)
        watching = self.spawn(self.supervise(Workers(*watch.functions)))
        for workload in self.workloads:
            await workload.prepare()
        self._shared.clear()  # the next ones draw from all logins
        clients = [self.spawn(self._repeat(workload, step)) for workload in self.workloads for step in workload.steps()]
        await self._all_clients_go_on()
        for number, fault in enumerate([*self.plan.faults, faults.kill_all]):
            await self._strike(fault, random.Random(f"{self.plan.seed} of fault {number}"))
        await self._all_clients_go_on()
        self._is_stopping = True
        await self.until("all clients finish", lambda: all(client.done() for client in clients))
        for workload in self.workloads:
            await workload.verify()
        await asyncio.to_thread(self.cluster.agree, 20 * CROWD)
        watching.cancel()

    async def supervise(self, workers):
        """For spawn(): an error of these threads fails the run, and they end with it."""
        try:
            while True:
                workers.check()
                await asyncio.sleep(STATUS_SECONDS)
        finally:
            workers.stop.set()

    async def _repeat(self, workload, step):
        self._steps[workload, step] = 0
        while not self._is_stopping:
            try:
                await step()
                self._steps[workload, step] += 1
            except Error:
                await asyncio.sleep(PAUSE_SECONDS)
            await asyncio.sleep(workload.think_seconds * self.chance.uniform(0.2, 1.8))

    async def _all_clients_go_on(self):
        await asyncio.sleep(0)  # new ones begin
        before = dict(self._steps)

        def stuck():
            return collections.Counter(workload.name() for (workload, step), count in before.items()
                                       if self._steps[workload, step] < count + 2)

        await self.until(lambda: f"all clients go on, but not {dict(stuck())}", lambda: not stuck())

    async def _strike(self, fault, chance):
        self.plan.struck.append(fault.__name__)
        self.counts[f"fault {fault.__name__}"] += 1
        await fault(self, chance)
        ended = time.monotonic()
        await self.settle()
        await self.until(lambda: f"each request gets a reply, or its connection is closed: {self._unanswered(ended)[:3]}",
                         lambda: not self._unanswered(ended))
        for workload in self.workloads:
            await workload.after_fault()


def carry_out(plan, build, network, counts):
    """Raises Failure if a rule is broken. Adds to `counts` what has happened."""
    with contextlib.ExitStack() as stack:
        own_disks = [stack.enter_context(disks.small_disk(DISK_BYTES)) for _ in range(plan.node_count * plan.has_own_disks)]
        if network:
            network.heal()
        cluster = stack.enter_context(LoadCluster(build, plan, network))
        (cluster.directory / "data").mkdir()
        for node in cluster.nodes:
            node.build = plan.released
        for node, disk in zip(cluster.nodes, own_disks):
            node.disk = disk
            (disk / "node").mkdir()
            node.data().symlink_to(disk / "node")
        asyncio.run(Run(plan, cluster, counts).go())
        counts["snapshots installed"] += sum(len(node.grep('msg="snapshot installed"')) for node in cluster.nodes)
