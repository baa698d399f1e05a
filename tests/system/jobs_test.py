#!/usr/bin/env python3
"""Job queues under load while leaders are killed: every accepted job runs, and runs once.

Each library has a queue whose workers are at a node that lives on, and one whose workers are at the node that is killed. A
worker there may lose the job that it is about to get. Sidekiq and Celery take it from a list and keep it in the process, or
note it with a second request, which then fails. BullMQ moves it in one step, and loses none. Celery and BullMQ run a job
again if they could not tell that it was done. Libraries that are not installed are left out.

Clients of Sentinels are all at the leader, so each death is that of the workers' node. With "Pops": "at-least-once", Sidekiq
and Celery lose no job then either.

RAFTKV_FAILOVER_CHANGES: how many leaders are killed."""

import collections
import contextlib
import os
import re
import shutil
import subprocess

from cluster import Cluster, check, eventually, make_whole, patience, run
from libraries import CLIENTS, has_npm, succeeds
from membership import hand_over
from resp import Resp

CHANGES = int(os.environ.get("RAFTKV_FAILOVER_CHANGES", "3" if "RAFTKV_TEST_SHORT" in os.environ else "20"))
THREADS = 4
JOBS_MIN = 20  # between two deaths, of each queue
START_SECONDS_MAX = 120  # nine programs read thousands of files, beside tests that keep the disk busy
QUEUES = ("lives", "dies")
DEBIAN_PYTHON = "/usr/bin/python3"


class Library:
    """Workers at two nodes, and a producer at the third. Each library has a database of its own, where `queue` is the name of a
    queue's list, and the command `taken` shows the jobs that the library has taken and will run again, unless it hears that
    they are done."""

    losses = THREADS  # of jobs, at most, when the workers' node dies

    def __init__(self, cluster, database, queue, taken, producer, worker, has_sentinels=False):
        """With `has_sentinels`, all find the leader by Sentinels, and there is only the queue whose node dies."""
        self.names = QUEUES[1:] if has_sentinels else QUEUES
        self.sentinels = " ".join(map(str, cluster.ports)) if has_sentinels else ""
        self.name = type(self).__name__.lower()
        self.done = cluster.directory / f"{self.name}.done"
        self.log = cluster.directory / f"{self.name}.out"
        self.database, self.taken = database, taken
        self.queues = [("LRANGE", queue.format(name), 0, -1) for name in self.names]
        mortal, *self.nodes = cluster.nodes
        self.done.touch()
        self.workers = [self.start(mortal if name == "dies" else self.nodes[0], *worker, name) for name in self.names]
        self.producer = self.start(self.nodes[1], *producer, *self.names, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def start(self, node, *command, **how):
        environment = dict(os.environ, REDIS_URL=f"redis://{node.host}:{node.client_port}/{self.database}", DONE=str(self.done),
                           SENTINELS=self.sentinels, PYTHONDONTWRITEBYTECODE="1")
        with self.log.open("ab") as log:
            return subprocess.Popen(command, cwd=CLIENTS, env=environment, stderr=log, **{"stdout": log, **how})

    def ran(self):
        """How often each job did. A job is named after its queue and a number."""
        return collections.Counter(self.done.read_text().splitlines())

    def counts(self):
        of_queues = collections.Counter(job.split()[0] for job in self.ran())
        return [of_queues[queue] for queue in self.names]

    def check_alive(self):
        for process in (self.producer, *self.workers):
            check(process.poll() is None, f"{self.name} goes on: {process.args}\n{self.log.read_text()[-2000:]}")

    def stored(self, *commands):
        """The jobs that are in the store, as these commands show."""
        with Resp(self.nodes[0].client_port) as client:
            client.ask("SELECT", self.database)
            values = [client.ask(*command) for command in commands]
        return [f"{queue.decode()} {number.decode()}" for queue, number in re.findall(rb"(lives|dies) (\d+)", b"".join(values))]

    def stop_producer(self):
        told, _ = self.producer.communicate(timeout=patience(20))
        check(self.producer.returncode == 0, f"{self.name} accepts every job\n{self.log.read_text()[-2000:]}")
        *failed, count = map(int, told.split())
        self.accepted = [f"{self.names[i % len(self.names)]} {i}" for i in sorted(set(range(count)) - set(failed))]

    def finish(self):
        """The workers end when there is nothing left to do."""
        eventually(f"{self.name}: every job is taken", lambda: not self.stored(*self.queues), 30)
        eventually(f"{self.name}: all run whose node lives",
                   lambda: all(job in self.ran() for job in self.accepted if job.startswith("lives")), 30)
        self.end(subprocess.Popen.terminate)

    def judge(self, may_lose):
        for process in self.workers:
            process.wait(patience(20))
        accepted, ran, stored = self.accepted, self.ran(), set(self.stored(*self.queues, self.taken))
        lost = [job for job in accepted if job not in ran and job not in stored]
        again = [job for job, count in ran.items() if count > 1 or job in stored]
        print(f"  {self.name}: {len(accepted)} jobs; of those at the node that died, {len(lost)} are lost, {len(again)} run again")
        check(not [job for job in lost + again if job.startswith("lives")], f"{self.name}: every job runs once: {lost}, {again}")
        check(len(lost) <= self.losses * CHANGES * may_lose, f"{self.name}: a worker loses no more than it may: {lost}")

    def end(self, how):
        for process in (self.producer, *self.workers):
            how(process)


class Sidekiq(Library):
    def __init__(self, cluster, **how):
        super().__init__(cluster, 1, "queue:{}", ("ZRANGE", "retry", 0, -1), ["ruby", "jobs.rb"],
                         ["sidekiq", "-r", "./jobs.rb", "-c", str(THREADS), "-t", "5", "-q"], **how)

    @staticmethod
    def is_installed():
        return shutil.which("sidekiq")


class Celery(Library):
    def __init__(self, cluster, **how):
        super().__init__(cluster, 2, "{}", ("HVALS", "unacked"), [DEBIAN_PYTHON, "jobs.py"],
                         [DEBIAN_PYTHON, "-m", "celery", "-A", "jobs", "worker", "-P", "threads", "-c", str(THREADS),
                          "--without-gossip", "--without-mingle", "--without-heartbeat", "-l", "WARNING", "-Q"], **how)

    @staticmethod
    def is_installed():
        return succeeds([DEBIAN_PYTHON, "-c", "import celery, redis"])


class BullMQ(Library):
    losses = 0

    def __init__(self, cluster):
        super().__init__(cluster, 3, "bull:{}:wait", ("LRANGE", "bull:dies:active", 0, -1), ["node", "jobs.js"],
                         ["node", "jobs.js", "work", str(THREADS)])

    @staticmethod
    def is_installed():
        return has_npm()


def work_while_leaders_die(cluster, kinds, choose_victim, **how):
    with contextlib.ExitStack() as stack:
        libraries = [library(cluster, **how) for library in kinds if library.is_installed()]
        for library in libraries:
            stack.callback(library.end, subprocess.Popen.kill)
        before = {library: [0, 0] for library in libraries}

        def all_go_on():
            for library in libraries:
                library.check_alive()
            return all(now >= old + JOBS_MIN for library in libraries for now, old in zip(library.counts(), before[library]))

        eventually("all have begun", all_go_on, START_SECONDS_MAX)
        for _ in range(CHANGES):
            eventually("all go on", all_go_on, 30)
            choose_victim().kill()
            make_whole(cluster)
            before = {library: library.counts() for library in libraries}
        eventually("all go on", all_go_on, 30)
        for library in libraries:
            library.stop_producer()
        eventually("no element stays held", lambda: cluster.leader().status()["elements_held"] == "0", 60)
        for library in libraries:
            library.finish()
        for library in libraries:
            library.judge(may_lose=cluster.settings.get("Pops") != "at-least-once")


def no_job_is_lost(build):
    with Cluster(build, 3) as cluster:
        cluster.start()
        mortal = cluster.nodes[0]

        def mortal_as_leader():
            hand_over(cluster, mortal)
            return mortal

        work_while_leaders_die(cluster, (Sidekiq, Celery, BullMQ), mortal_as_leader)


def work_through_sentinels(build, pops):
    with Cluster(build, 3, {"Pops": pops}) as cluster:
        cluster.start()
        work_while_leaders_die(cluster, (Sidekiq, Celery), cluster.leader, has_sentinels=True)


def no_job_is_lost_through_sentinels(build):
    work_through_sentinels(build, "at-least-once")


def the_default_loses_few_through_sentinels(build):
    """For comparison."""
    if "RAFTKV_TEST_SHORT" not in os.environ:
        work_through_sentinels(build, "at-most-once")


def an_idle_celery_worker_outlasts_its_cluster(build):
    """It would exit after any error that is not about its connection."""
    if not Celery.is_installed():
        print("  left out: Celery is not installed")
        return
    with Cluster(build, 3) as cluster, contextlib.ExitStack() as stack:
        cluster.start()
        home, *others = cluster.nodes
        done, log = cluster.directory / "done", cluster.directory / "celery.out"
        done.touch()
        environment = dict(os.environ, REDIS_URL=f"redis://{home.host}:{home.client_port}", DONE=str(done),
                           PYTHONDONTWRITEBYTECODE="1")
        worker = stack.enter_context(subprocess.Popen(
            [DEBIAN_PYTHON, "-m", "celery", "-A", "jobs", "worker", "-P", "threads", "-l", "WARNING",
             "--without-heartbeat", "--without-gossip", "--without-mingle"],  # see docs/redis/connecting.md
            cwd=CLIENTS, env=environment, stdout=stack.enter_context(log.open("ab")), stderr=subprocess.STDOUT))
        stack.callback(worker.kill)

        def until(sentence, predicate):
            eventually(sentence, lambda: worker.poll() is not None or predicate(), START_SECONDS_MAX)
            check(worker.poll() is None, f"the worker lives until {sentence}\n{log.read_text()[-2000:]}")

        def run_job(name):
            subprocess.run([DEBIAN_PYTHON, "-c", f"import jobs; jobs.job.delay('{name}')"], cwd=CLIENTS, env=environment,
                           check=True)
            until(f"it runs the job {name}", lambda: name in done.read_text().split())
            with Resp(home.client_port) as client:  # its acknowledgement is a write, which may come a second later
                until("it is idle", lambda: client.ask("EXISTS", "unacked") == b":0\r\n")

        run_job("first")
        for node in others:
            node.kill()
        until("it has tried to connect again", lambda: "Trying again" in log.read_text())
        cluster.start()
        run_job("second")
        home.stop()
        cluster.start()
        run_job("third")


if __name__ == "__main__":
    run(no_job_is_lost, no_job_is_lost_through_sentinels, the_default_loses_few_through_sentinels,
        an_idle_celery_worker_outlasts_its_cluster, seconds=START_SECONDS_MAX + 60 + 20 * CHANGES)
