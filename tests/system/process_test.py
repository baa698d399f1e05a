#!/usr/bin/env python3
"""What a process is started with, and what is done to it: closed descriptors, an output that nobody
reads, signals, limits. None of it costs data, stops a node or ends it without a word."""

import contextlib
import itertools
import os
import signal
import socket
import subprocess
import sys

from cluster import (Cluster, Node, Settings, check, eventually, launch, patience, processes_with, run,
                     server_command, spawner_command)
from membership import do

CLOSED = [closed for size in (1, 2, 3) for closed in itertools.combinations((0, 1, 2), size)]


def without(closed, command):
    """`command`, started with these standard descriptors closed."""
    closing = " ".join(f"{number}>&-" for number in closed)
    return ["/bin/sh", "-c", f'exec "$@" {closing}', "sh", *command]


# -- Closed standard descriptors: each node is a cluster of its own, and lacks others --------------


class Alone(Node):
    options, closed, is_spawned = (), (), False

    def command(self, _config):
        config = self.cluster.write_config(f"server-{self.id}.json",
                                           self.cluster.settings_of([self]))
        command = server_command(self.cluster.build, config, self.id, *self.options)
        if self.is_spawned:
            command = spawner_command(self.cluster.build, config)
        return without(self.closed, command)


class Seven(Cluster):
    node_type = Alone

    def __init__(self, build):
        super().__init__(build, len(CLOSED))

    def start_each(self, closed, **how):
        for node, descriptors in zip(self.nodes, closed):
            node.closed = descriptors
            node.options, node.is_spawned = how.get("options", ()), how.get("is_spawned", False)
            node.start()
        for node in self.nodes:
            eventually(f"node {node.id} serves or ends", lambda: not node.alive or
                       (node.status() or {}).get("role") == "leader")
            check(node.alive, f"node {node.id} serves, started without {node.closed}")

    def write(self, value):
        for node in self.nodes:
            with node.connect() as connection:
                reply = connection.ask(b"set k 0 %d\r\n%s\r\n" % (len(value), value))
            check(reply.code == "OK", f"without {node.closed}, a write is acknowledged: {reply}")

    def stop(self):
        for node in self.nodes:
            check(node.stop() == 0, f"without {node.closed}, it stops")

    def check_restart(self, value):
        """As usual, with all descriptors."""
        closed = [node.closed for node in self.nodes]
        self.start_each([()] * len(CLOSED))
        for node, descriptors in zip(self.nodes, closed):
            with node.connect() as connection:
                reply = connection.ask(b"get k\r\n")
            check(reply.value == value, f"what was written without {descriptors} is there: {reply}")


def verify(cluster, node, closed):
    command = server_command(cluster.build, cluster.directory / f"server-{node.id}.json", node.id,
                             "--verify")
    return launch(without(closed, command), cluster.directory / "verify.log").wait(patience(10))


def a_node_without_standard_descriptors_keeps_its_data(build):
    with Seven(build) as cluster:
        cluster.start_each(CLOSED)
        cluster.write(b"written")
        cluster.stop()
        for node, closed in zip(cluster.nodes, CLOSED):
            check(verify(cluster, node, closed) == 0, f"--verify finds no fault without {closed}")
        cluster.check_restart(b"written")


def a_restored_node_without_them_keeps_its_data(build):
    with Cluster(build, 1) as old, Seven(build) as cluster:
        node = old.start()
        check(old.client().set("k", b"restored").is_("OK"), "there is something to restore")
        with node.connect(20) as connection:
            check(connection.ask(b"snapshot save all\r\n").code == "OK", "a backup")
        options = ("--restore", str(node.data() / "backup" / "all"))
        cluster.start_each(CLOSED, options=options)
        cluster.stop()
        cluster.check_restart(b"restored")


def a_spawned_node_without_them_keeps_its_data(build):
    with Seven(build) as cluster:
        cluster.start_each(CLOSED, is_spawned=True)
        cluster.write(b"spawned")
        cluster.stop()
        cluster.check_restart(b"spawned")


def a_joined_node_without_them_keeps_its_data(build):
    with Cluster(build, 1) as cluster:
        seed = cluster.start()
        client = cluster.client(seed)
        for closed in CLOSED:
            node = cluster.newcomer(seed)
            command = node.command
            node.command = lambda config, c=closed, f=command: without(c, f(config))
            node.start()
            do(cluster, f"member add {node.words()}")
            node.command = command
        check(client.set("k", b"joined").is_("OK"), "a write")
        cluster.agree()
        cluster.kill()
        cluster.start()
        cluster.agree()
        check(client.read("k").value == b"joined", "all start again")


def without_a_null_device_nothing_is_started(build):
    """Here it cannot be opened since no descriptor is left, which a sanitizer does not survive."""
    if Settings.sanitized:
        return
    with Cluster(build, 1) as cluster:
        log = cluster.directory / "refused"
        script = ("import os, resource, sys; os.closerange(0, 2); "
                  "resource.setrlimit(resource.RLIMIT_NOFILE, (1, 1)); "
                  "os.execv(sys.argv[1], sys.argv[1:])")
        for command in (server_command(build, cluster.config, 0),
                        spawner_command(build, cluster.config)):
            process = launch([sys.executable, "-c", script, *command], log)
            check(process.wait(patience(10)) == 2, "it is refused")
        text = log.read_text()
        check(text.count("cannot open /dev/null") == 2, f"with the reason: {text}")
        check(not (cluster.directory / "data").exists(), "nothing was made")


# -- An output that nobody reads -------------------------------------------------------------------


@contextlib.contextmanager
def started(cluster, command, output):
    """A process and the nodes that it starts; it serves, and stops in order at the end."""
    process = launch(command, output)
    try:
        eventually("it serves or ends", lambda: process.poll() is not None or
                   (cluster.nodes[0].status() or {}).get("role") == "leader")
        check(process.poll() is None, f"it does not end by itself: {process.poll()}")
        yield process
        for pid, words in processes_with(str(cluster.config)).items():
            if words[0] != "/bin/sh":
                os.kill(pid, signal.SIGTERM)
        check(process.wait(patience(15)) == 0, "it stops in order")
    finally:
        process.kill()
        process.wait()
        for pid in processes_with(str(cluster.config)):
            os.kill(pid, signal.SIGKILL)


def commands(cluster, *options):
    return (server_command(cluster.build, cluster.config, 0, *options),
            spawner_command(cluster.build, cluster.config))


def fill(output):
    """Until a writer would have to wait."""
    os.set_blocking(output, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(output, b"x" * 100)
    os.set_blocking(output, True)


def a_terminal_that_is_hardly_read_stops_nothing(build):
    """Most of the time it has room for some bytes, and not for a line."""
    with Cluster(build, 1) as cluster:
        for command in commands(cluster):
            reader, terminal = os.openpty()
            fill(terminal)
            with started(cluster, command, terminal), cluster.nodes[0].connect() as connection:
                for turn in range(150):  # each logs a line
                    connection.send(b"set k 0 1\r\nv\r\nsnapshot\r\n")
                    check(connection.reply().code == "OK", "writes go on")
                    check(connection.reply().code in ("OK", "ERR_BUSY"), "and so does the rest")
                    if turn % 4 == 0:
                        os.read(reader, 150)
            os.close(reader)
            os.close(terminal)


def a_terminal_that_stops_what_writes_in_the_background_does_not(build):
    """`stty tostop`."""
    script = 'exec < "$0"; set -m; stty tostop; "$@" & wait $!'
    with Cluster(build, 1) as cluster:
        for command in commands(cluster):
            reader, terminal = os.openpty()
            with started(cluster, ["/bin/sh", "-c", script, os.ttyname(terminal), *command],
                         terminal):
                pass
            os.close(reader)
            os.close(terminal)


def an_output_without_a_reader_ends_nothing(build):
    """From the very first line on."""
    with Cluster(build, 1) as cluster:
        for command in commands(cluster):
            reader, output = os.pipe()
            os.close(reader)
            with started(cluster, command, output):
                pass
            os.close(output)


def who_refuses_to_start_does_not_wait_for_a_reader(build):
    with Cluster(build, 1) as cluster:
        cluster.config.write_text("{}")
        reader, output = os.pipe()
        fill(output)
        for command in commands(cluster):
            process = launch(command, output)
            try:
                check(process.wait(patience(5)) == 2, "it ends with 2")
            finally:
                process.kill()
                process.wait()
        os.close(reader)
        os.close(output)


# -- A service manager -----------------------------------------------------------------------------


def a_service_manager_hears_of_its_node(build):
    """As systemd would; what it is told in which case, the simulator tests."""
    name = f"raftkv-test-manager-{os.getpid()}"
    with Cluster(build, 1) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("\0" + name)
        manager.settimeout(patience(10))

        def wait_for(line):
            while line not in manager.recv(4096).decode().splitlines():
                pass

        os.environ.update(NOTIFY_SOCKET="@" + name, WATCHDOG_USEC="400000")
        try:
            cluster.nodes[0].start()
        finally:
            del os.environ["NOTIFY_SOCKET"], os.environ["WATCHDOG_USEC"]
        wait_for("READY=1")
        status = cluster.nodes[0].status()
        check(status["ready"] == "yes", "it serves when it says that it is ready")
        check(status["service"] == "yes", "it tells others that it is a service")
        wait_for("WATCHDOG=1")
        wait_for("WATCHDOG=1")
        check(cluster.nodes[0].stop() == 0, "it stops in order")
        wait_for("STOPPING=1")


# -- Limits ---------------------------------------------------------------------------------------


def a_limit_on_the_size_of_files_is_named(build):
    with Cluster(build, 1) as cluster:
        log = cluster.directory / "limited"
        script = 'ulimit -f 8192; exec "$@"'
        process = launch(["/bin/sh", "-c", script, "sh", *commands(cluster)[0]], log)
        check(process.wait(patience(10)) == 2, "a restart would not help")
        check("ulimit -f" in log.read_text(), f"the limit is named: {log.read_text()}")


def the_first_process_of_a_container_ends_by_a_signal(build):
    """During its start: here it waits for its configuration."""
    as_first = ["unshare", "--pid", "--fork", "--kill-child"]
    if subprocess.run([*as_first, "true"], capture_output=True, check=False).returncode != 0:
        print("  left out: no process namespace can be made here")
        return
    with Cluster(build, 1) as cluster:
        pipe = cluster.directory / "pipe.json"
        os.mkfifo(pipe)
        with subprocess.Popen([*as_first, *server_command(build, pipe, 0)], stderr=subprocess.PIPE) as outer:
            try:
                with open(pipe, "wb"), open(f"/proc/{outer.pid}/task/{outer.pid}/children", "rb") as children:
                    os.kill(int(children.read()), signal.SIGTERM)
                    eventually("it ends", lambda: outer.poll() is not None, 5)
            finally:
                outer.kill()
            check(outer.returncode == 128 + signal.SIGTERM, f"with the code of the signal: {outer.returncode}")
            check(b"ended by SIGTERM" in outer.stderr.read(), "and says so")


def a_store_that_cannot_fit_into_the_memory_is_warned_of(build):
    def said(**limits):
        with Cluster(build, 1, limits=limits) as cluster:
            return cluster.start().grep("lower Limits.StoreBytes")

    check(said(StoreBytes=1 << 30, LogCacheBytes=1 << 45), "no machine has so much: the node says so, and starts")
    check(not said(StoreBytes=1 << 20), "a small store is no reason")


run(a_node_without_standard_descriptors_keeps_its_data, a_restored_node_without_them_keeps_its_data,
    a_spawned_node_without_them_keeps_its_data, a_joined_node_without_them_keeps_its_data,
    without_a_null_device_nothing_is_started, a_terminal_that_is_hardly_read_stops_nothing,
    a_terminal_that_stops_what_writes_in_the_background_does_not,
    an_output_without_a_reader_ends_nothing, who_refuses_to_start_does_not_wait_for_a_reader,
    a_service_manager_hears_of_its_node, the_first_process_of_a_container_ends_by_a_signal,
    a_store_that_cannot_fit_into_the_memory_is_warned_of, a_limit_on_the_size_of_files_is_named, seconds=60)
