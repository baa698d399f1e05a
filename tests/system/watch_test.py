#!/usr/bin/env python3
"""The changes of keys, as `raftkv watch` prints them and clients read them: an error says that some are gone,
and a node that hangs is left. load_test.py follows them through faults."""

import subprocess
import threading
import time

from cluster import HOST, Cluster, check, eventually, patience, run
from resp import Refused, Resp


class Watch:
    """A `raftkv watch` that runs, and the lines that it has printed."""

    def __init__(self, build, nodes, *arguments):
        places = ",".join(f"{HOST}:{node.client_port}" for node in nodes)
        self.lines = []
        self.process = subprocess.Popen([str(build / "cli" / "raftkv"), "--connect", places, "watch", *arguments],
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.reader = threading.Thread(target=lambda: self.lines.extend(map(str.split, self.process.stdout)))
        self.reader.start()

    def __enter__(self):
        return self

    def __exit__(self, *_error):
        self.process.kill()
        self.end()

    def end(self):
        """Its exit code, and what it has said."""
        code = self.process.wait(patience(20))
        self.reader.join()
        return code, self.process.stderr.read()


def all_changes(node, after="0"):
    """What the node has after this id, as `raftkv watch` prints it."""
    lines = []
    with Resp(node.client_port, patience(20)) as client:
        while (answer := client.value("XREAD", "STREAMS", "raftkv.changes", after)) is not None:
            for id, words in answer[0][1]:
                fields = dict(zip(words[::2], words[1::2]))
                after = id.decode()
                lines.append([after, fields[b"event"].decode(), fields.get(b"version", b"0").decode(),
                              *([fields[b"key"].decode()] if b"key" in fields else [])])
    return lines


def who_comes_too_late_is_told(build):
    with Cluster(build, 1, limits={"ChangesBytes": 1 << 20}) as cluster:
        node = cluster.start()
        with Resp(node.client_port) as client:
            client.ask("SET", "first", "v")
            first = all_changes(node)[0][0]
            client.ask_all([["SET", f"{number}".rjust(1000, "x"), "v"] for number in range(2000)])
            with Watch(build, [node], "--from", first) as late:
                code, said = late.end()
            check(code == 1 and "read all keys again and go on from" in said, f"it is told: {code}, {said}")
            last = said.split()[-1]
            for wrong in ("1-2-3", "1-", "1--2", "9" * 20):
                with Watch(build, [node], "--from", wrong) as misused:
                    check(misused.end()[0] == 64, f"{wrong} is no id")
            try:
                client.value("XREAD", "BLOCK", 0, "STREAMS", "raftkv.changes", first)
                check(False, "a client is refused too")
            except Refused as error:
                check(str(error).startswith("GONE "), f"by its own word: {error}")
            check(client.value("XREAD", "STREAMS", "raftkv.changes", last) is None, "that id is the last one")
        with node.connect() as operator:
            check(operator.ask(b"snapshot\r\n").code == "OK", "a snapshot is asked for")
        # Nothing has changed since then, so the id is good after a start too.
        eventually("it is saved", lambda: int(node.status()["snapshot_index"]) >= int(last.split("-")[0]))
        node.stop()
        node.start()
        cluster.leader()
        with Watch(build, [node], "--from", last, "--db", "3") as watch, Resp(node.client_port) as client:
            client.ask("SET", "of another database", "v")
            client.ask("SELECT", 3)
            client.ask("SET", "a b", "v")
            client.ask("FLUSHDB")
            eventually("it goes on", lambda: len(watch.lines) == 2)
            check([line[1:] for line in watch.lines] == [["set", watch.lines[0][2], "a\\x20b"], ["flushdb", "0"]],
                  f"with what was asked for: {watch.lines}")


def a_node_that_hangs_is_left_in_time(build):
    timeout = patience(2)
    with Cluster(build, 3) as cluster:
        leader = cluster.start()
        home = cluster.followers()[0]
        with Watch(build, [home, leader], "--timeout", f"{timeout:g}") as watch, Resp(leader.client_port) as client:
            eventually("it watches", lambda: client.ask("SET", "before", "v") and watch.lines)
            home.pause()
            began = time.monotonic()
            client.ask("SET", "after", "v")
            eventually("it goes on", lambda: watch.lines[-1][-1] == "after")
            took = time.monotonic() - began
            home.resume()
            check(took < 1.5 * timeout, f"after one time-out of {timeout} s: {took:.1f} s")


if __name__ == "__main__":
    run(who_comes_too_late_is_told, a_node_that_hangs_is_left_in_time, seconds=100)
