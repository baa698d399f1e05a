#!/usr/bin/env python3
"""The package in a fresh Debian: installed, upgraded and purged, under a systemd of its own; then without one, by the
steps of the Dockerfile.

    install_test.py RAFTKV.deb        (as root; `./dev deb --test` builds the package and runs this)

mmdebstrap makes the Debian, from the package sources of this machine: that takes minutes. With
RAFTKV_DEBIAN=FILE.tar it is kept there, and the next run begins with it; delete it when the package depends on others.
systemd-nspawn boots it, with a network that has nothing but loopback."""

import contextlib
import datetime
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "tests" / "system"))
from cluster import EXIT_SKIPPED, check, eventually  # noqa: E402

TOOLS = ("mmdebstrap", "systemd-nspawn", "nsenter", "unshare", "ip")
PACKAGE = "/raftkv.deb"
CONFIG = "etc/raftkv/server.json"


def skip(why):
    print(f"left out: {why}")
    sys.exit(EXIT_SKIPPED)


def output_of(*command, **more):
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, **more)
    check(done.returncode == 0, f"{' '.join(map(str, command))}: {done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def make_debian(package, folder):
    """With what the package depends on, so that it is installed without a network later."""
    kept = pathlib.Path(os.environ.get("RAFTKV_DEBIAN") or folder / "debian.tar")
    if not kept.exists():
        depends = output_of("dpkg-deb", "-f", package, "Depends")
        needed = re.findall(r"(?:^|, )([\w.+-]+)", depends)
        made = subprocess.run(["mmdebstrap", "--variant=minbase", "--quiet",
                               f"--include={','.join(['systemd', 'systemd-sysv', *needed])}", "bookworm", kept])
        if made.returncode != 0:
            kept.unlink(missing_ok=True)
            skip("mmdebstrap cannot make a Debian here")
    root = folder / "root"
    root.mkdir()
    output_of("tar", "-xf", kept, "-C", root)
    shutil.copy(package, root / PACKAGE[1:])
    return root


# -- With systemd --------------------------------------------------------------------------------------


class Machine:
    """A Debian that has booted."""

    def __init__(self, root):
        self.root = root
        self.container = subprocess.Popen(
            ["systemd-nspawn", "--register=no", "--keep-unit", "--private-network", "--console=pipe", "--boot",
             "--directory", root], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.pid = None

    def has_booted(self):
        if self.container.poll() is not None:
            return True
        children = pathlib.Path(f"/proc/{self.container.pid}/task/{self.container.pid}/children")
        self.pid = children.read_text().split()[:1]
        state = self.pid and subprocess.run([*self.inside(), "systemctl", "is-system-running"],
                                            capture_output=True, text=True).stdout.strip()
        return state in ("running", "degraded")

    def inside(self):
        return ["nsenter", "-t", *self.pid, "-a"]

    def run(self, *command, **variables):
        return output_of(*self.inside(), "env", "DEBIAN_FRONTEND=noninteractive",
                         *(f"{name}={value}" for name, value in variables.items()), *command)

    def stop(self):
        if self.container.poll() is None:
            self.container.send_signal(signal.SIGTERM)
            try:
                self.container.wait(60)
            except subprocess.TimeoutExpired:
                self.container.kill()
                self.container.wait()

    def journal(self, *options):
        return self.run("journalctl", "--no-pager", "--unit", "raftkv@*", *options)

    def shown(self, id, name):
        return self.run("systemctl", "show", "--value", "-p", name, f"raftkv@{id}").strip()


def an_installed_package_serves(machine):
    machine.run("apt-get", "install", "-y", PACKAGE)
    check(machine.shown(0, "ActiveState") == "active", "the service is up")
    check(machine.shown(0, "StatusText").startswith("leader in term"), "it says what it does")
    machine.run("raftkv", "set", "motto", "hello")
    check(machine.run("raftkv", "get", "motto") == "hello\n", "it serves")
    machine.run("systemd-analyze", "security", "--offline=yes", "--threshold=15",
                "/lib/systemd/system/raftkv@.service")  # 100: no sandbox; Debian's unit of Redis has 12


def a_backup_is_restored(machine):
    """As docs/operating.md says it of the service."""
    file = machine.run("raftkv", "snapshot", "save", "monday").strip().partition(":")[2]
    machine.run("raftkv", "set", "motto", "later")
    machine.run("systemctl", "stop", "raftkv@0")
    machine.run("mv", "/var/lib/raftkv/0", "/var/lib/raftkv/old")
    file = file.replace("/0/", "/old/")
    said = machine.run("apt-get", "install", "-y", "--reinstall", PACKAGE)
    check(machine.shown(0, "ActiveState") == "inactive" and "node 0 is stopped" in said,
          f"an upgrade does not start it meanwhile: {said[-2000:]}")
    machine.run("raftkv", "snapshot", "restore", file, "0")
    machine.run("systemctl", "start", "raftkv@0")
    check(machine.run("raftkv", "get", "motto") == "hello\n", "the data is that of the backup")


def the_manual_leads_to_files(machine):
    page = machine.root / "usr/share/doc/raftkv/docs/metrics.md"
    links = re.findall(r"\]\(([^):#]+)", page.read_text())
    missing = [link for link in links if not (page.parent / link).exists()]
    check("../monitoring/alerts.yml" in links and not missing, f"all are there: {missing} of {links}")


def an_upgrade_brings_nothing_back(machine):
    """What is missing, the administrator has removed; what is different is meant so."""
    data, config = machine.root / "var/lib/raftkv", machine.root / CONFIG
    link = machine.root / "etc/systemd/system/multi-user.target.wants/raftkv@0.service"
    kept = config.read_text()
    machine.run("systemctl", "disable", "--now", "raftkv@0")
    config.unlink()
    data.chmod(0o700)
    machine.run("apt-get", "install", "-y", "--reinstall", PACKAGE)
    check(not config.exists() and not link.is_symlink(), "neither the configuration nor the service")
    check(data.stat().st_mode & 0o777 == 0o700, "the folder's mode stays")
    config.write_text(kept)
    machine.run("systemctl", "enable", "--now", "raftkv@0")


def a_node_that_hangs_is_started_again(machine):
    changes = machine.root / "etc/systemd/system/raftkv@.service.d"
    changes.mkdir()
    (changes / "soon.conf").write_text("[Service]\nWatchdogSec=2\n")
    machine.run("systemctl", "daemon-reload")
    machine.run("systemctl", "restart", "raftkv@0")
    pid = machine.shown(0, "MainPID")
    machine.run("sh", "-c", f"sleep 5 && kill -STOP {pid}")  # longer than the watchdog waits: it is fed
    eventually("another process serves", lambda: machine.shown(0, "MainPID") not in ("0", pid)
               and machine.shown(0, "ActiveState") == "active", 60)
    check("Watchdog timeout" in machine.journal(), "systemd says why")
    shutil.rmtree(changes)
    machine.run("systemctl", "daemon-reload")


def a_reload_reads_the_configuration(machine):
    config = machine.root / CONFIG
    config.write_text(json.dumps(dict(json.loads(config.read_text()), HeartbeatMs=60)))
    machine.run("systemctl", "reload", "raftkv@0")
    eventually("it is read again", lambda: "configuration read again" in machine.journal())
    warnings = machine.journal("--priority", "warning")
    check('keys="HeartbeatMs"' in warnings and "listens" not in warnings, f"journald knows warnings: {warnings}")


def seconds_without_leader(machine, id):
    """From the moment when this node, which led, was asked to stop."""
    def times(node, event):
        return [datetime.datetime.fromisoformat(time) for time in
                re.findall(rf'ts=(\S+)Z level=info node={node} msg="{event}"', machine.journal("--output", "cat"))]
    asked = times(id, "asked to stop")[-1]
    return min((time - asked for time in times(r"\d", "became leader") if time > asked),
               default=datetime.timedelta.max).total_seconds()


def an_upgrade_restarts_one_node_after_the_other(machine):
    """And the lead is handed over: by an election, it would take 3 s. They find each other by name, which a process of
    its own looks up, inside of the unit's sandbox too."""
    (machine.root / "etc/hosts").write_text("127.0.0.1 localhost db\n")
    machine.run("systemctl", "stop", "raftkv@0")
    machine.run("rm", "-r", "/var/lib/raftkv/0")
    servers = [{"Id": id, "Host": "db", "ClientPort": 9000 + id, "LogPort": 8000 + id} for id in range(3)]
    (machine.root / CONFIG).write_text(json.dumps({
        "Path": "/var/lib/raftkv", "Servers": servers, "ElectionMinMs": 3000, "ElectionMaxMs": 4000}))
    machine.run("systemctl", "enable", "--now", "--no-block", *(f"raftkv@{id}" for id in range(3)))
    eventually("all nodes are up", lambda: all(machine.shown(id, "ActiveState") == "active" for id in range(3)), 60)
    machine.run("raftkv", "set", "motto", "hello")
    leader = next(id for id in range(3) if machine.shown(id, "StatusText").startswith("leader"))
    machine.run("systemctl", "disable", "raftkv@1")  # it runs on, and is upgraded too
    machine.run("apt-get", "install", "-y", "--reinstall", PACKAGE)
    check(seconds_without_leader(machine, leader) < 2.5, "the lead was handed over")
    for id in range(1, 3):
        before, begun = (int(machine.shown(*which)) for which in (
            (id - 1, "ActiveEnterTimestampMonotonic"), (id, "InactiveExitTimestampMonotonic")))
        check(before < begun, f"node {id} is started when node {id - 1} serves again")
    check(machine.run("raftkv", "get", "motto") == "hello\n", "nothing is lost")


def an_upgrade_stops_nobody_who_could_not_start(machine):
    """A mistake in the configuration is harmless until a node starts again."""
    config = machine.root / CONFIG
    good = config.read_text()
    config.write_text(good.replace('"Path"', '"Pat"'))
    before = [machine.shown(id, "MainPID") for id in range(3)]
    said = machine.run("apt-get", "install", "-y", "--reinstall", PACKAGE)
    check([machine.shown(id, "MainPID") for id in range(3)] == before, "all nodes run on")
    check("node 2 was not restarted" in said and "Pat" in said, f"the mistake is told: {said[-2000:]}")
    secret = config.with_name("for-root")
    secret.touch(mode=0o600)
    secret.write_text("sesame\n")
    config.write_text(good.replace('"Path"', '"PasswordFile": "for-root", "Path"'))
    said = machine.run("apt-get", "install", "-y", "--reinstall", PACKAGE)
    check([machine.shown(id, "MainPID") for id in range(3)] == before, "also beside a file that only root can read")
    check("node 2 was not restarted" in said and "for-root" in said, f"which is named: {said[-2000:]}")
    secret.unlink()
    config.write_text(good)

    machine.run("chown", "-R", "root:root", "/var/lib/raftkv/0")
    said = machine.run("apt-get", "install", "-y", "--reinstall", PACKAGE)
    check("node 0 does not start" in said, f"what the check cannot know is told: {said[-2000:]}")
    check([machine.shown(id, "MainPID") for id in (1, 2)] == before[1:], "and the others run on")


def a_purge_leaves_the_data_unless_told(machine):
    data = machine.root / "var/lib/raftkv"
    machine.run("apt-get", "purge", "-y", "raftkv")
    check(not (machine.root / CONFIG).exists() and (data / "2" / "log").is_dir(), "the data stays")
    machine.run("apt-get", "install", "-y", PACKAGE)
    machine.run("apt-get", "purge", "-y", "raftkv", RAFTKV_PURGE_DATA="yes")
    check(not data.exists(), "the data is gone")


def test_with_systemd(root):
    machine = Machine(root)
    try:
        eventually("systemd boots", machine.has_booted, 120)
        if machine.container.poll() is not None:
            print("left out: systemd-nspawn boots nothing here")
            return
        for test in (an_installed_package_serves, a_backup_is_restored, the_manual_leads_to_files,
                     an_upgrade_brings_nothing_back, a_node_that_hangs_is_started_again,
                     a_reload_reads_the_configuration,
                     an_upgrade_restarts_one_node_after_the_other,
                     an_upgrade_stops_nobody_who_could_not_start, a_purge_leaves_the_data_unless_told):
            test(machine)
            print(f"ok     {test.__name__}", flush=True)
    finally:
        machine.stop()


# -- Without systemd: the Dockerfile ---------------------------------------------------------------


def steps_of(dockerfile):
    """[(instruction, its text)]"""
    return [line.split(" ", 1) for line in dockerfile.read_text().splitlines() if re.match("[A-Z]", line)]


def build_image(root, package):
    """As docker would, on the Debian that is there."""
    shutil.copy("/etc/resolv.conf", root / "etc/resolv.conf")
    for name, text in steps_of(ROOT / "Dockerfile"):
        if name == "COPY":
            source, target = text.split()
            source = package if source.endswith(".deb") else ROOT / source
            place = root / target.lstrip("/")
            (place if target.endswith("/") else place.parent).mkdir(parents=True, exist_ok=True)
            shutil.copy(source, place)
        elif name == "RUN":
            output_of("chroot", root, "sh", "-c", text, env=dict(os.environ, DEBIAN_FRONTEND="noninteractive"))


@contextlib.contextmanager
def started(root, command):
    """As the user of the service, in a network of its own, and with a service manager; yields what is to be put before
    a command that runs beside it."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(str(root / "run/notify"))
        os.chmod(root / "run/notify", 0o666)
        manager.settimeout(60)
        process = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", "chroot",
             "--userspec=raftkv:raftkv", root, *command],
            stderr=subprocess.DEVNULL, env=dict(os.environ, NOTIFY_SOCKET="/run/notify"))
        try:
            while b"READY=1" not in manager.recv(4096).splitlines():
                pass
            yield ["nsenter", "-t", str(process.pid), "--net", "chroot", "--userspec=raftkv:raftkv", root]
            process.terminate()
            check(process.wait(30) == 0, "it stops in order")
        finally:
            process.kill()
            process.wait()
            os.unlink(root / "run/notify")


def test_without_systemd(root, package):
    build_image(root, package)
    steps = dict(steps_of(ROOT / "Dockerfile"))
    with started(root, json.loads(steps["ENTRYPOINT"]) + json.loads(steps["CMD"])) as beside:
        output_of(*beside, "sh", "-c", steps["HEALTHCHECK"].removeprefix("CMD "))
        output_of(*beside, "raftkv", "set", "k", "v")
    print("ok     the steps of the Dockerfile", flush=True)
    unit = (root / "lib/systemd/system/raftkv@.service").read_text()
    line = re.search("^ExecStart=(.*)$", unit, re.M)[1].replace("%i", "0").replace("$RAFTKV_OPTIONS ", "")
    with started(root, line.split()) as beside:
        check(output_of(*beside, "raftkv", "get", "k") == "v\n", "the unit's command serves the same data")
    print("ok     the command of the unit", flush=True)


def main():
    package = pathlib.Path(sys.argv[1]).resolve()
    missing = [tool for tool in TOOLS if shutil.which(tool) is None]
    if os.getuid() != 0 or missing:
        skip(f"it needs {', '.join(missing) or 'root'}")
    folder = pathlib.Path(tempfile.mkdtemp(prefix="raftkv-debian-"))
    try:
        root = make_debian(package, folder)
        test_with_systemd(root)
        test_without_systemd(root, package)
    finally:
        shutil.rmtree(folder, ignore_errors=True)


main()
