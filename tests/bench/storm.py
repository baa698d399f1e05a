#!/usr/bin/env python3
"""All clients come back at once, by TLS: `./dev bench storm`.

    storm.py --build build [--clients N] [--hellos] [--check]

10,000 clients connect to the leader of three nodes. Each begins TLS, asks once, and stays; one that is dropped
comes again. Meanwhile another process, which was there before, reads and writes a key a thousand times a second.
With --check, the exit code is 1 unless all have their answer within 20 s, the other's p99 is at most 10 ms, and nobody
stands for election.

A handshake costs the clients more than the node, even though they check no certificate, and all share one machine. So
it prints for how long each side has computed. With --hellos, the crowd costs next to nothing, and the node sets the
pace: all send the same first message, and wait only for the node's answer, which is most of its work."""

import argparse
import contextlib
import multiprocessing
import pathlib
import selectors
import socket
import ssl
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
from client_tls_test import Encrypted, reload, start, trust  # noqa: E402
from cluster import HOST, Cluster, check, cpu_seconds, raise_descriptor_limit  # noqa: E402

SECONDS_MAX, P99_MS_MAX = 20, 10
GIVE_UP_SECONDS = 90


class Crowd:
    """Each client is a generator, which yields the event that it waits for. `hello`: see --hellos."""

    def __init__(self, port, context, hello):
        self.port, self.context, self.hello = port, context, hello
        self.selector = selectors.DefaultSelector()
        self.served, self.dropped = [], 0

    def visit(self, client):
        yield selectors.EVENT_WRITE
        if self.hello is not None:
            client.send(self.hello)
            yield selectors.EVENT_READ
            is_served = client.recv(4096).startswith(b"\x16")
        else:
            client = self.context.wrap_socket(client, do_handshake_on_connect=False)
            yield from when_readable(client.do_handshake)
            client.send(b"PING\r\n")
            is_served = (yield from when_readable(lambda: client.recv(100))) == b"+PONG\r\n"
        if not is_served:
            raise ConnectionError
        self.served.append(client)

    def add(self):
        client = socket.socket()
        client.setblocking(False)
        client.connect_ex((HOST, self.port))
        steps = self.visit(client)
        self.selector.register(client.fileno(), next(steps), steps)

    def turn(self):
        for key, _ in self.selector.select(1):
            self.selector.unregister(key.fd)
            try:
                self.selector.register(key.fd, next(key.data), key.data)
            except StopIteration:
                pass
            except OSError:
                self.dropped += 1
                self.add()


def make_hello(context):
    sent = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), sent).do_handshake()
    return sent.read()


def when_readable(step):
    while True:
        try:
            return step()
        except ssl.SSLWantReadError:
            yield selectors.EVENT_READ


def work(port, context, pipe):
    """Until something comes by the pipe. Then it sends how long each request took, in ms."""
    times = []
    with Encrypted(port, context) as client:
        pipe.send("ready")
        while not pipe.poll(0.001):
            began = time.monotonic()
            reply = client.ask(b"get key\r\n" if len(times) % 2 else b"set key 0 1\r\nx\r\n")
            times.append((time.monotonic() - began) * 1000)
            check(reply.code in ("OK", "VALUE"), f"the other client is served: {reply}")
    pipe.send(sorted(times))


def queued_seconds(pid):
    """For how long a process has waited for a core."""
    return int(pathlib.Path(f"/proc/{pid}/schedstat").read_text(encoding="ascii").split()[1]) / 1e9


def storm(cluster, count, only_hellos):
    """Prints what has happened, and returns whether that is as promised."""
    # On a busy machine, the crowd is slower than any client with a machine of its own.
    nodes = start(cluster, Limits={"Clients": count + 100, "RequestTimeoutMs": GIVE_UP_SECONDS * 1000})
    leader, (ours, theirs) = cluster.leader(), multiprocessing.Pipe()
    # The crowd takes longer to read the authority's certificate, which follows, than the node for a handshake.
    certificate, end = cluster.directory / "secure" / "node.crt", "-----END CERTIFICATE-----\n"
    certificate.write_text(certificate.read_text().split(end)[0] + end)
    reload(leader)
    other = multiprocessing.get_context("fork").Process(
        target=work, args=(leader.client_port, trust(cluster), theirs), daemon=True)
    other.start()
    theirs.close()
    ours.recv()
    elections = -sum(int(node.status()["elections"]) for node in nodes)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_ecdh_curve("X25519")  # where the system prefers another one, a client's first message takes it 3 ms
    crowd = Crowd(leader.client_port, context, make_hello(context) if only_hellos else None)
    began, crowd_began = time.monotonic(), time.process_time()
    computed, queued = -cpu_seconds(leader.pid), -queued_seconds(leader.pid)
    for _ in range(count):
        crowd.add()
    while len(crowd.served) < count and time.monotonic() - began < GIVE_UP_SECONDS:
        crowd.turn()
    seconds = time.monotonic() - began
    computed, queued = computed + cpu_seconds(leader.pid), queued + queued_seconds(leader.pid)
    ours.send("stop")
    times = ours.recv()
    p99 = times[len(times) * 99 // 100]
    elections += sum(int(node.status()["elections"]) for node in nodes)
    print(f"{len(crowd.served)} of {count} clients were served after {seconds:.1f} s; {crowd.dropped} had to come again\n"
          f"the leader computed for {computed:.1f} s, waited for a core for {queued:.1f} s, and had nothing to do for "
          f"{max(0, seconds - computed - queued):.1f} s; the crowd computed for {time.process_time() - crowd_began:.1f} s\n"
          f"{len(times)} other requests: p99 {p99:.1f} ms, max {times[-1]:.1f} ms\n"
          f"elections: {elections}")
    return seconds <= SECONDS_MAX and p99 <= P99_MS_MAX and elections == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, required=True)
    parser.add_argument("--clients", type=int, default=10_000)
    parser.add_argument("--hellos", action="store_true")
    parser.add_argument("--check", action="store_true")
    options = parser.parse_args()
    raise_descriptor_limit()
    with Cluster(options.build.resolve(), 3) as cluster:
        is_good = storm(cluster, options.clients, options.hellos)
    sys.exit(1 if options.check and not is_good else 0)


if __name__ == "__main__":
    main()
