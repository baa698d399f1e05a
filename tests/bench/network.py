"""What scripts cost where nodes are apart: how long they wait, and how many bytes they send."""

import argparse
import asyncio
import contextlib
import pathlib
import random
import statistics
import threading
import time
from collections.abc import Iterator

from cluster import CALM, HOST, Workers, check
from report import Row
from resp import Resp
from stores import Raftkv
from workloads import LOADS, N, Commands, available

RELAY_HOST = "127.0.0.2"
# Flush, round trip and pauses take so many times as long, and latencies are divided by it: noise vanishes.
SLOWER = 60
FLUSH_MS, ROUND_TRIP_MS, PAUSE_MS_MAX = 2, 1, 2
CLIENTS, SECONDS = 12, 6
JOBS = 500


class Relay:
    """Passes on what comes to these ports of RELAY_HOST, `delay` seconds late, and counts its bytes."""

    def __init__(self, ports: list[int], delay: float) -> None:
        self.delay, self.bytes = delay, 0
        self.loop = asyncio.new_event_loop()
        self.servers = [self.loop.run_until_complete(asyncio.start_server(self.join, RELAY_HOST, port)) for port in ports]
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()

    async def join(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError, asyncio.CancelledError), contextlib.closing(writer):
            far_reader, far_writer = await asyncio.open_connection(HOST, writer.get_extra_info("sockname")[1])
            with contextlib.closing(far_writer):
                await asyncio.gather(self.carry(reader, far_writer), self.carry(far_reader, writer))

    async def carry(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 18):
                self.bytes += len(data)
                self.loop.call_later(self.delay, lambda data=data: writer.is_closing() or writer.write(data))
        self.loop.call_later(self.delay, writer.close)

    def close(self) -> None:
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        for server in self.servers:
            server.close()
        tasks = asyncio.all_tasks(self.loop)
        for task in tasks:
            task.cancel()
        if tasks:
            self.loop.run_until_complete(asyncio.wait(tasks))
        self.loop.close()


class Relayed(Raftkv):
    """Its nodes know each other by the address of the relay."""

    def settings_of(self, nodes: list | None = None, **changes: object) -> dict:
        settings = super().settings_of(nodes, **changes)
        for server in settings["Servers"]:
            server.update(Host=RELAY_HOST, Listen=HOST)
        return settings

    def relay(self, delay: float) -> contextlib.closing:
        return contextlib.closing(Relay([port for node in self.nodes for port in (node.client_port, node.log_port)], delay))


def median_latency_ms(port: int, load: Commands, seconds: float) -> float:
    """Of clients that pause at random between their requests."""
    times = []

    def client(stop: threading.Event) -> None:
        with Resp(port, timeout=30) as connection:
            while not times or not stop.is_set():
                time.sleep(random.uniform(0, PAUSE_MS_MAX * SLOWER / 1000))
                key = f"{random.randrange(load.keys):012}"
                began = time.monotonic()
                reply = connection.ask(*(str(word).replace(N, key) for word in load.request[0]))
                times.append(time.monotonic() - began)
                check(not reply.startswith(b"-"), f"a request is carried out: {reply!r}")

    workers = Workers(*[client] * CLIENTS)
    workers.stop.wait(seconds)
    workers.finish()
    return 1000 * statistics.median(times) / SLOWER


def measure_latency(options: argparse.Namespace, directory: pathlib.Path) -> Iterator[Row]:
    for name, build in options.builds.items():
        store = Relayed(name, build, directory, config=CALM)
        slow = store.directory / "slow"
        store.wrapper = ["env", f"LD_PRELOAD={options.build / 'tests' / 'system' / 'libslow_flushes.so'}",
                         f"SLOW_FLUSHES_MS={FLUSH_MS * SLOWER}", f"SLOW_FLUSHES_FROM={slow}"]
        with store.relay(ROUND_TRIP_MS * SLOWER / 2000), store:
            LOADS["script"].prepare(store.port)
            slow.touch()
            write, script = (median_latency_ms(store.port, LOADS[load], SECONDS * options.scale) for load in ("set", "script"))
        yield {"what": options.title(f"a script's latency at a flush of {FLUSH_MS} ms and a round trip of {ROUND_TRIP_MS} ms", store),
               "measured": f"{script:.1f} ms, {script / write:.2f} times that of a `SET`"}


def measure_bytes(options: argparse.Namespace, directory: pathlib.Path) -> Iterator[Row]:
    jobs = max(1, round(JOBS * options.scale))
    for load in available(["work"]).values():
        for name, build in options.builds.items():
            store, sizes = Relayed(name, build, directory, config=CALM), []
            with store.relay(0) as relay, store:
                for node in store.followers()[0], store.leader():
                    with load.connect(options.build, node.client_port, host=RELAY_HOST) as client:
                        client.refill(jobs)
                        before = relay.bytes
                        client.run(jobs)
                        sizes.append((relay.bytes - before) / jobs / 1000)
            yield {"what": options.title("bytes on all connections for a job that BullMQ works", store),
                   "measured": f"{sizes[0]:.1f} KB through a follower, {sizes[1]:.1f} KB at the leader"}
