"""The loads of `./dev bench`. One program sends a load to every server: resp_load.c, or BullMQ itself.

    load.prepare(port)                          the keys and scripts that it needs
    with load.connect(build, port) as client:   connected and warm
        client.refill(count)                    what a run uses up; not to be measured
        result = client.run(count)"""

import contextlib
import dataclasses
import hashlib
import json
import math
import pathlib
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Sequence

from cluster import HOST, Failure, check
from libraries import CLIENTS
from resp import Resp, encode

Command = Sequence[object]

N = "__rand_int__"  # resp_load.c puts a number in its place
KEYS = 10_000
VALUE = "x" * 128
STREAM_ENTRIES = 10_000  # as BullMQ keeps of its events
WARM_JOBS = 100  # the first call of a script brings its source, and the worker keeps so many completed jobs
WAITAOF = ("WAITAOF", 1, 1, 0)  # flushed here and at one replica
# A replica reports a flush only when it is asked next, or once a second; and it is asked when a client begins to wait. So
# when all clients of a load wait, they stand still. One more connection therefore waits in vain each millisecond.
NUDGE = ("WAITAOF", 1, 3, 1)
PREPARE_SECONDS_MAX = 120

TINY = "return redis.call('INCR', KEYS[1])"
SWAP = "local old = redis.call('GET', KEYS[1]) redis.call('SET', KEYS[1], ARGV[1]) return old"
LONG = f"--{'-' * 40_000}\n{SWAP}"  # as long as BullMQ's


@dataclasses.dataclass
class Result:
    count: int  # requests or jobs
    seconds: float
    p99_ms: float | None = None


class Program:
    """One that answers each line with a line of JSON."""

    def __init__(self, *command: object) -> None:
        self.process = subprocess.Popen([str(word) for word in command], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        text=True, bufsize=1)

    def tell(self, line: str) -> None:
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write(line + "\n")

    def ask(self, line: str) -> Result:
        self.tell(line)
        answer = self.process.stdout.readline()
        if not answer:
            raise Failure(f"`{' '.join(self.process.args)}` ends with {self.process.wait()}")
        return Result(**json.loads(answer))

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


def send_all(port: int, commands: list[Command]) -> None:
    with Resp(port, timeout=PREPARE_SECONDS_MAX) as client:
        for first in range(0, len(commands), 500):
            errors = [reply for reply in client.ask_all(commands[first:first + 500]) if reply.startswith(b"-")]
            check(not errors, f"the keys of a load can be written: {errors[:1]}")


# -- Commands --------------------------------------------------------------------------------------


@dataclasses.dataclass(frozen=True)
class Commands:
    title: str
    request: Sequence[Command]
    setup: Callable[[], list[Command]] = list
    connections: int = 50
    depth: int = 16  # requests in a pipeline
    keys: int = KEYS
    writes: bool = True

    def prepare(self, port: int) -> None:
        send_all(port, self.setup())

    @contextlib.contextmanager
    def connect(self, build: pathlib.Path, port: int, waits: bool = False,
                in_step_with: int | None = None) -> Iterator["CommandClient"]:
        """`waits`: each pipeline that writes ends with WAITAOF. `in_step_with`: the server's process; see resp_load.c."""
        waits = waits and self.writes
        pipeline = [*self.request] * self.depth + [WAITAOF] * waits
        with contextlib.ExitStack() as stack:
            def command(commands: list[Command], connections: int) -> list[object]:
                file = stack.enter_context(tempfile.NamedTemporaryFile())
                file.write(b"".join(map(encode, commands)))
                file.flush()
                return [build / "tests" / "bench" / "resp_load", port, connections, self.keys, len(commands), file.name]

            client = CommandClient(self, [*command(pipeline, self.connections), *filter(None, [in_step_with])],
                                   command([NUDGE], 1) if waits else None)
            stack.callback(client.close)
            client.run(1)
            yield client


class CommandClient(Program):
    def __init__(self, load: Commands, command: list[object], nudger: list[object] | None) -> None:
        super().__init__(*command)
        self.load, self.nudger = load, nudger

    def refill(self, count: int) -> None:
        """Commands use nothing up."""

    def run(self, count: int, seconds: float = 3600) -> Result:
        """Whole rounds of all connections, until so many requests are answered or the time is up."""
        with contextlib.ExitStack() as stack:
            if self.nudger:
                stack.enter_context(contextlib.closing(Program(*self.nudger))).tell(f"{10**12} 3600")
            result = self.ask(f"{math.ceil(count / self.load.connections / self.load.depth)} {seconds}")
        return dataclasses.replace(result, count=result.count * self.load.depth)


def filled(head: Command, words: Callable[[str], Command]) -> Callable[[], list[Command]]:
    """Commands that begin with `head`, and have the words of each number below KEYS. A collection begins anew."""
    return lambda: [*([["DEL", head[1]]] if head[1:] else []),
                    *([*head, *(word for i in range(first, first + 100) for word in words(f"{i:012}"))]
                      for first in range(0, KEYS, 100))]


def full_stream(key: str) -> list[Command]:
    return [["DEL", key], *[["XADD", key, "*", "event", "added", "jobId", 1]] * STREAM_ENTRIES]


STRINGS = filled(["MSET"], lambda n: [f"key:{n}", VALUE])
COUNTERS = filled(["MSET"], lambda n: [f"count:{n}", 1])
SCORES = filled(["ZADD", "zset"], lambda n: [int(n), f"member:{n}"])


def script(title: str, source: str, setup: Callable[[], list[Command]], *arguments: str, **shape: int) -> Commands:
    return Commands(title, [["EVALSHA", hashlib.sha1(source.encode()).hexdigest(), 1, *arguments]],
                    lambda: [*setup(), ["SCRIPT", "LOAD", source]], **shape)


# -- BullMQ ----------------------------------------------------------------------------------------


@dataclasses.dataclass(frozen=True)
class Jobs:
    title: str
    step: str  # of bullmq_load.js

    def prepare(self, port: int) -> None:
        """The stream of events is as long as it gets."""
        queue = "bull:single" if self.step == "add" else "bull:bulk"
        send_all(port, [["DEL", f"{queue}:wait"], *full_stream(f"{queue}:events")])

    @contextlib.contextmanager
    def connect(self, build: pathlib.Path, port: int, host: str = HOST, **_unused: object) -> Iterator["JobClient"]:
        with contextlib.closing(JobClient(self.step, "node", CLIENTS / "bullmq_load.js", host, port)) as client:
            client.refill(WARM_JOBS)
            client.run(WARM_JOBS)
            yield client


class JobClient(Program):
    def __init__(self, step: str, *command: object) -> None:
        super().__init__(*command)
        self.step = step

    def refill(self, count: int) -> None:
        if self.step == "work":
            self.ask(f"bulk {count}")

    def run(self, count: int) -> Result:
        return self.ask(f"{self.step} {count}")


Load = Commands | Jobs

SET, GET = [["SET", f"key:{N}", VALUE]], [["GET", f"key:{N}"]]
LOADS: dict[str, Load] = {
    "bulk": Jobs("BullMQ: add a job, in bulks of 100", "bulk"),
    "add": Jobs("BullMQ: add a job, 50 at a time", "add"),
    "work": Jobs("BullMQ: work a job, 50 at a time", "work"),
    "tiny": script("`EVALSHA` of one `INCR`", TINY, COUNTERS, f"count:{N}"),
    "script": script("`EVALSHA` of `GET` and `SET`", SWAP, STRINGS, f"key:{N}", VALUE),
    "script-50": script("the same, no pipelines", SWAP, STRINGS, f"key:{N}", VALUE, depth=1),
    "set": Commands("`SET`", SET, STRINGS),
    "set-50": Commands("`SET`, no pipelines", SET, STRINGS, depth=1),
    "set-1": Commands("`SET`, one client", SET, STRINGS, connections=1, depth=1),
    "set-16k": Commands("`SET` of 16 KB, no pipelines", [["SET", f"large:{N}", "x" * 16384]], depth=1, keys=100),
    "get": Commands("`GET`", GET, STRINGS, writes=False),
    "get-50": Commands("`GET`, no pipelines", GET, STRINGS, depth=1, writes=False),
    "get-1": Commands("`GET`, one client", GET, STRINGS, connections=1, depth=1, writes=False),
    "hset": Commands("`HSET`", [["HSET", "hash", f"field:{N}", N + VALUE[12:]]],
                     filled(["HSET", "hash"], lambda n: [f"field:{n}", VALUE])),
    "sadd": Commands("`SADD` of a new member", [["SADD", "set", f"member:{N}"]],
                     filled(["SADD", "set"], lambda n: [f"member:{n[::-1]}"]), keys=10**12),
    "zadd": Commands("`ZADD`", [["ZADD", "zset", N, f"member:{N}"]], SCORES),
    "zrange": Commands("`ZRANGE` of 100", [["ZRANGE", "zset", 0, 99]], SCORES, writes=False),
    "xadd": Commands("`XADD MAXLEN ~`", [["XADD", "stream", "MAXLEN", "~", STREAM_ENTRIES, "*", "job", VALUE]],
                     lambda: full_stream("stream")),
    "list": Commands("`LPUSH` and `BRPOP`", [["LPUSH", "list", VALUE], ["BRPOP", "list", 0]], depth=1),
}


def has_bullmq() -> bool:
    return shutil.which("node") is not None and (CLIENTS / "node_modules" / "bullmq").is_dir()


def available(names: Sequence[str]) -> dict[str, Load]:
    """Those of these loads that can run here; the others are named."""
    missing = [name for name in names if isinstance(LOADS[name], Jobs) and not has_bullmq()]
    if missing:
        print(f"left out: {', '.join(missing)} (BullMQ needs `npm ci --prefix tests/clients`)")
    return {name: LOADS[name] for name in names if name not in missing}
