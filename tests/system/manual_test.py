#!/usr/bin/env python3
"""The commands of the PAGES for operators, typed as they stand there: those of each section into a
fresh cluster of the three machines that they speak of, which the section "Begin" has made. And those
of the README, on nodes such as `./dev run` starts.

A machine is a folder here, with an /etc and a /var of its own, and a port stands for one that is
free. What a test cannot have is played by STAND_INS. `systemctl` gets what the page has beside it,
after `# or:`, and runs that, if it is the command of the unit: so both are right. What must have
happened before a section makes sense is in BEFORE."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile

from cluster import HOST, Connection, check, eventually, free_ports, patience, run

ROOT = pathlib.Path(__file__).parents[2]
PAGES = "operating.md", "upgrading.md", "recovery.md"
MACHINES = range(4)  # db3 is the new one
NEW_ADDRESS = "192.0.2.1", "127.0.0.2"

STAND_INS = r"""
begin() { # ID [COMMAND]: as the unit does it; COMMAND must be the same
    RAFTKV_OPTIONS= etc=$ROOT/db$1/etc
    [ ! -e $etc/default/raftkv ] || . $etc/default/raftkv
    unit=$(eval echo "$EXEC_START")
    [ "${2:-$unit}" = "$unit" ] || { echo "the unit of node $1 runs: $unit"; return 1; }
    $unit 2> node$1.log & echo $! > $ROOT/$1.pid
    until grep -qs 'msg="listens"' node$1.log; do kill -0 $! || return 1; sleep 0.02; done
}
end() { # ID SIGNAL
    pid=$(cat $ROOT/$1.pid) && rm $ROOT/$1.pid && kill -$2 $pid && wait $pid || :
}
systemctl() { # COMMAND VERB [OPTION] raftkv@ID
    command=$1 verb=$2
    while [ $# != 1 ]; do shift; done
    case $verb in
    start | enable) begin ${1#*@} "$command" ;;
    restart) [ ! -e $ROOT/${1#*@}.pid ] || end ${1#*@} TERM; begin ${1#*@} "$command" ;;
    stop | disable) $command; wait $(cat $ROOT/${1#*@}.pid); rm $ROOT/${1#*@}.pid ;;
    esac
}
here() { echo $PWD | sed "s:^$ROOT/db\(.\).*:\1:"; } # the ID of this machine's node
pidof() { cat $ROOT/$(here).pid; }
apt() { [ ! -e $ROOT/$(here).pid ] || systemctl '' restart raftkv@$(here); } # as the package does
scp() { cp "${1#*:}" "$2"; }
put() { until raftkv set step $1; do sleep 0.1; done; }
lead() { until raftkv member list | grep " $1 .* leads"; do raftkv transfer $1 || sleep 0.1; done; }
"""

# Nodes 0 and 1 go back to a copy, and have written since; node 2 does not.
PUT_BACK = """
    for id in 0 1 2; do end $id TERM; done
    for id in 0 1; do cp -a $ROOT/db$id/var $ROOT/db$id/monday; done
    for id in 0 1 2; do begin $id; done
    put newer
    until raftkv status; do sleep 0.1; done
    for id in 0 1 2; do end $id TERM; done
    for id in 0 1; do rm -r $ROOT/db$id/var; mv $ROOT/db$id/monday $ROOT/db$id/var; begin $id; done
    put older
    begin 2
    until raftkv status | grep 'entries that most other nodes have lost'; do sleep 0.1; done"""
LOSE_2 = "end 2 KILL; rm -r $ROOT/db2/var/lib/raftkv/2\n"
BEFORE = {
    "Replace a dead node": "end 2 KILL",
    "When a node has lost its disk": LOSE_2,
    "Hand the leadership over": "lead 2",
    "When a majority is lost": "end 1 KILL; end 2 KILL",
    "When a majority is lost for good": LOSE_2 + LOSE_2.replace("2", "1"),
    "Restore": 'scp "$(raftkv snapshot save)" backup; put later',
    "When most disks come back from a backup": PUT_BACK,
    "Keep the newer data instead": PUT_BACK,
}
VOTERS = {"Grow": [0, 1, 2, 3], "Shrink": [0, 1], "Replace a dead node": [0, 1, 3]}
VALUES = {"When most disks come back from a backup": "older",
          "Keep the newer data instead": "newer"}
GOES_ON = {"Keep the newer data instead": "Restore"}


def sections():
    """{heading: its commands}"""
    pages = "".join((ROOT / "docs" / name).read_text() for name in PAGES)
    found = {}
    for part in pages.split("\n## ")[1:]:
        heading, _, text = part.partition("\n")
        found[heading] = "".join(re.findall(r"^```sh\n(.*?)^```$", text, re.M | re.S))
    return {heading: commands for heading, commands in found.items() if commands}


def exec_start():
    """Of the unit, for `eval` in begin()."""
    unit = (ROOT / "debian" / "raftkv@.service").read_text()
    command = re.search(r"^ExecStart=/usr/bin/(.*)", unit, re.M)[1]
    return command.replace("/etc/", "$etc/").replace("%i", "$1")


def parts(commands):
    """[(machine, what is typed there)]: a line `# on db1` or `# on each machine` says it."""
    for where, text in re.findall(r"^# on (.*)\n((?:(?!# on ).*\n)*)", commands, re.M):
        for machine in MACHINES[:3] if where == "each machine" else [int(where[2])]:
            yield machine, re.sub(r"^id=0 #.*", f"id={machine}", text, flags=re.M)


class Shell:
    """One shell for all machines, and whatever it starts. The first command that fails ends it."""

    def __init__(self, build):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="raftkv-"))
        ports = free_ports(2 * len(MACHINES))
        self.ports = [{"9000": ports.pop(), "8000": ports.pop()} for _ in MACHINES]
        path = ":".join([*(str(build / name) for name in ("server", "cli")), os.environ["PATH"]])
        self.output = self.folder / "output"
        with open(self.output, "wb") as output:
            self.process = subprocess.Popen(
                ["sh", "-e"], stdin=subprocess.PIPE, stdout=output, stderr=output, text=True,
                cwd=self.folder, start_new_session=True,
                env={**os.environ, "PATH": path, "ROOT": str(self.folder),
                     "EXEC_START": exec_start()})

    def __enter__(self):
        return self

    def __exit__(self, kind, _error, _trace):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        if kind is not None:
            for file in [self.output, *sorted(self.folder.rglob("node*.log"))]:
                print(f"--- the end of {file.name}:", *file.read_text().splitlines()[-15:], sep="\n")
        shutil.rmtree(self.folder, ignore_errors=True)

    def type(self, text):
        """Returns when the last command has ended."""
        ended = self.folder / "ended"
        ended.unlink(missing_ok=True)
        print(f"{text}\n: > {ended}", file=self.process.stdin, flush=True)
        eventually(f"this ends:\n{text}",
                   lambda: ended.exists() or self.process.poll() is not None, 60)
        check(ended.exists(), f"this succeeds:\n{text}")

    def type_on(self, machine, text):
        self.type(f"cd $ROOT/db{machine}/etc/raftkv\n" + "".join(
            self.put_places(line, machine) for line in text.splitlines(True)))

    def put_places(self, line, machine):
        """A port is that of the machine before it in the line, else of the one where it is."""
        def put(word):
            nonlocal machine
            if word[0] in self.ports[machine]:
                return str(self.ports[machine][word[0]])
            machine = int(word[0][2])
            return HOST
        line = re.sub(r"^(systemctl) (.*?) # or: (.*)", r'\1 "\3" \2', line)
        here = f"{self.folder}/db{machine}"
        line = re.sub(r"\bdb\d\b|\b[89]000\b", put, line).replace(*NEW_ADDRESS)
        return re.sub(r"(?<![\w/])/(?=(etc|var)/)", f"{here}/", line)

    def members(self):
        """What the leader says of them, a list of words for each; nothing while nobody leads."""
        for ports in self.ports:
            try:
                with Connection(ports["9000"], patience(2), HOST) as connection:
                    lines = [line.split() for line in connection.lines(b"members\r\n")]
            except OSError:
                continue
            if any("leads" in words for words in lines) and any("up" in words for words in lines):
                return lines
        return []

    def voters(self):
        return [int(words[1]) for words in self.members() if words[2] == "voter"]


def section_test(heading, commands):
    """What has been written before the section must be there after it."""
    def test(build):
        value = VALUES.get(heading, "early")
        with Shell(build) as shell:
            for machine in MACHINES:
                for folder in ("etc/default", "etc/raftkv", "var/lib/raftkv"):
                    (shell.folder / f"db{machine}" / folder).mkdir(parents=True)
            shell.type(STAND_INS)
            for machine, text in parts(sections()["Begin"]):
                shell.type_on(machine, text)
            shell.type("cd $ROOT/db0/etc/raftkv; put early\nuntil raftkv status; do sleep 0.1; done")
            eventually("each node has all data", lambda: [
                "behind=0" in words or "leads" in words for words in shell.members()] == [True] * 3)
            shell.type(BEFORE.get(heading, ""))
            then = sections().get(GOES_ON.get(heading), "")
            for machine, text in parts(commands + then) if heading != "Begin" else ():
                shell.type_on(machine, text)
            wanted = VOTERS.get(heading, [0, 1, 2])
            eventually(f"after '{heading}' these vote: {wanted}", lambda: shell.voters() == wanted)
            shell.type_on(0, f'[ "$(raftkv get step)" = {value} ]')
    test.__name__ = re.sub(r"\W", "_", heading.lower())
    return test


# -- The README ----------------------------------------------------------------------------------


def readme_sessions():
    """[(command, what is typed into it, what it answers)] of the README's first chapter."""
    chapter = (ROOT / "README.md").read_text().split("\n## ")[1]
    for block in re.findall(r"^```\n(\$ .*?)^```$", chapter, re.M | re.S):
        for command, _, lines in (part.partition("\n") for part in re.split(r"^\$ ", block, flags=re.M)[1:]):
            requests = re.findall(r"^(?:get|set|cas|delete) .*\n", lines, re.M)
            yield command, "".join(requests), "".join(line for line in lines.splitlines(True) if line not in requests)


def the_readme_answers_as_it_says(build):
    """At a terminal, redis-cli puts quotes around what it has read."""
    names = [f"{kind}00{id}" for kind in "89" for id in range(5)]
    ports = dict(zip(names, map(str, free_ports(10))))

    def put_ports(text):
        return re.sub(r"\b[89]00\d\b", lambda port: ports[port[0]], text)

    with Shell(build) as shell:
        (shell.folder / "server.json").write_text(put_ports((ROOT / "server.json").read_text()))
        shell.type(STAND_INS)
        shell.type("for id in 0 1 2 3 4; do raftkv-server $id 2> node$id.log & done; lead 1")
        shell.type("until raftkv status > /dev/null 2>&1; do sleep 0.1; done")  # all have linked
        for command, requests, answers in readme_sessions():
            typed = f"{command.partition('    #')[0]} << 'END' > answers\n{requests}quit\nEND"
            shell.type(put_ports(typed))
            told = (shell.folder / "answers").read_text().replace("\r", "")
            wanted = put_ports(answers).replace('"', "")
            check(not wanted or told == wanted, f"'{command}' answers {wanted!r}: {told!r}")


# ------------------------------------------------------------------------------------------------

unknown = {*BEFORE, *VOTERS, *VALUES} - set(sections())
check(not unknown, f"the manual has these sections: {unknown}")
run(*(section_test(*section) for section in sections().items()), the_readme_answers_as_it_says,
    seconds=200)
