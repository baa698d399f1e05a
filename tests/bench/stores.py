"""The servers that are compared, each set up as by somebody who must not lose a write. All have a `name`, the `port` and
the `pid` of the process that takes writes, and end with their `with` block.

    Raftkv        flushed by a majority before the reply; reads are linearizable
    Redis         one process of Redis or Valkey, with `appendfsync always`
    Replicated    the same with two replicas; its clients wait for one of them by WAITAOF"""

import contextlib
import pathlib
import re
import shutil
import subprocess
import tempfile
from collections.abc import Sequence

from cluster import HOST, Cluster, Node, eventually, free_ports, launch
from resp import ask_anew

START_SECONDS_MAX = 60


class WrappedNode(Node):
    def command(self, config: pathlib.Path) -> list[str]:
        return [*self.cluster.wrapper, *super().command(config)]


class Raftkv(Cluster):
    node_type = WrappedNode
    waits = False

    def __init__(self, name: str, build: pathlib.Path, directory: pathlib.Path, count: int = 3,
                 config: dict | None = None, wrapper: Sequence[str] = ()) -> None:
        """`wrapper`: what stands before the command of each node."""
        super().__init__(build, count, config, directory=directory)
        self.name, self.wrapper = name, wrapper

    def __enter__(self) -> "Raftkv":
        with contextlib.ExitStack() as undo:
            undo.push(self)
            leader = self.start()
            self.port, self.pid = leader.client_port, leader.pid
            undo.pop_all()
        return self

    def is_calm(self) -> bool:
        """No snapshot is being saved: after many writes, that goes on for a while."""
        return all((node.status() or {}).get("snapshot_phase") == "none" for node in self.nodes)


def version_of(program: str) -> tuple[str, str]:
    """("Valkey", "9.1.0")"""
    said = subprocess.run([program, "--version"], stdout=subprocess.PIPE, text=True, check=True).stdout
    return re.search(r"(\w+) server v=(\S+)", said).groups()


class Redis:
    waits = False

    def __init__(self, directory: pathlib.Path, program: str = "redis-server", settings: Sequence[object] = (),
                 wrapper: Sequence[str] = ()) -> None:
        self.name = version_of(program)[0]
        self.port = free_ports(1)[0]
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="redis-", dir=directory))
        self.process = launch([*wrapper, program, "--port", str(self.port), "--bind", HOST, "--dir", str(self.directory),
                               "--save", "", "--appendonly", "yes", "--appendfsync", "always", *map(str, settings)],
                              self.directory / "log")
        self.pid = self.process.pid
        eventually(f"{program} answers", lambda: self.says("redis_version"), START_SECONDS_MAX)

    def __enter__(self) -> "Redis":
        return self

    def __exit__(self, *_error: object) -> None:
        self.stop()

    def says(self, words: str) -> bool:
        try:
            return words.encode() in ask_anew(self.port, "INFO")
        except OSError:
            return False

    def is_calm(self) -> bool:
        return self.says("aof_rewrite_in_progress:0")

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)  # a child may still rewrite the log


class Replicated(Redis):
    waits = True

    def __init__(self, directory: pathlib.Path, program: str) -> None:
        super().__init__(directory, program, ["--repl-diskless-sync-delay", 0, "--hz", 500])  # it ends waits on time
        self.name = f"three of {self.name}"
        self.replicas = [Redis(directory, program, ["--replicaof", HOST, self.port]) for _ in range(2)]
        eventually("the replicas have begun", self.is_calm, START_SECONDS_MAX)

    def is_calm(self) -> bool:
        return super().is_calm() and all(one.says("master_link_status:up") and one.is_calm() for one in self.replicas)

    def stop(self) -> None:
        for replica in self.replicas:
            replica.stop()
        super().stop()


def has_waitaof(program: str) -> bool:
    return tuple(map(int, version_of(program)[1].split(".")[:2])) >= (7, 2)


Store = Raftkv | Redis
