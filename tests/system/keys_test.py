#!/usr/bin/env python3
"""Keys by the command line: any bytes, by call, by pipe and typed; and all of them as text and back."""

import contextlib
import json
import os
import pathlib
import random
import re
import resource
import select
import signal
import socket
import subprocess
import tempfile
import threading
import time

from cluster import HOST, Cluster, check, cpu_seconds, eventually, patience, run
from recorder import seed_of_run
from resp import Resp
from tool import answer, call, on_terminal

ALL_BYTES = bytes(range(256))


def any_bytes_go_in_and_out(build):
    with Cluster(build, 1) as cluster:
        cluster.start()
        answer(cluster, "set", r"\x00key \xff", input=ALL_BYTES)
        text = answer(cluster, "get", r"\x00key \xff")
        check(text.isprintable() or text[:-1].isprintable(), f"what is printed is text: {text!r}")
        answer(cluster, "set", "copy", text[:-1])
        check(call(cluster, "get", "--raw", "copy").stdout == ALL_BYTES, "what was printed can be typed")

        answer(cluster, "set", "motto", "\x1b[31mred\u202e")
        seen = on_terminal(cluster, "get", "motto", environment={"LC_ALL": "C.UTF-8"})
        check(seen == b"\\x1b[31mred\\xe2\\x80\\xae\r\n", f"a terminal is sent nothing that it obeys: {seen}")
        seen = on_terminal(cluster, "set", "motto", typed=[(b"Ctrl-D", b"typed\n\x04")])
        check(seen.endswith(b"OK\r\n") and answer(cluster, "get", "motto") == "typed\\n\n", f"a value is typed: {seen}")
        seen = on_terminal(cluster, "get", "--raw", "motto")
        check(b"\x1b" not in seen, f"not even when asked for it: {seen}")


def shell(cluster, script):
    """What it prints, with `raftkv` on the PATH."""
    node = cluster.nodes[0]
    return subprocess.run(["sh", "-c", script], capture_output=True, check=False, env={
        **os.environ, "PATH": f"{cluster.build / 'cli'}:{os.environ['PATH']}",
        "RAFTKV_CONNECT": f"{node.host}:{node.client_port}"}).stdout


def keys_go_through_other_programs(build):
    """Each is still the same one for the next `raftkv`: no other key is touched."""
    keys = [b"tmp:a b", b"tmp: ", b'tmp:"', b"tmp:\\n", b"tmp:\n", b"tmp:\xff", "tmp:w\u00f6rld".encode()]
    others = [b'"tmp:a b"', b"tmp", b"b"]
    with Cluster(build, 1) as cluster:
        cluster.start()
        with Resp(cluster.nodes[0].client_port) as client:
            for script in ("raftkv scan 'tmp:*' | while read -r key; do raftkv del \"$key\"; done",
                           "raftkv scan 'tmp:*' | tr '\\n' '\\0' | xargs -0 raftkv del",
                           "raftkv scan --raw --null 'tmp:*' | xargs -0 raftkv del --raw",
                           "raftkv scan 'tmp:*' | sed 's/^/del /' | raftkv"):
                for key in keys + others:
                    client.ask("SET", key, b"of " + key)
                shell(cluster, script)
                left = client.value("KEYS", "*")
                check(sorted(left) == sorted(others), f"those that were printed are gone: {script}: {left}")

            before = [client.value("GET", key) for key in others]
            changed = shell(cluster, "raftkv scan --long | while read -r key version ttl value; do "
                                     "raftkv cas \"$key\" \"$version\" \"$value\"; done")
            check(changed.count(b"OK ") == len(others) and before == [client.value("GET", key) for key in others],
                  f"so are values, and each has a place of its own in a line: {changed}")
        check(call(cluster, "scan", "--raw", "*a b*").stdout == b'"tmp:a b"\n', "--raw: as it is")
        seen = on_terminal(cluster, "scan", "tmp*")
        check(seen == b"tmp\r\n", f"on a terminal: {seen}")


def exit_codes_tell_what_happened(build):
    with Cluster(build, 1) as cluster:
        node = cluster.start()
        answer(cluster, "set", "k", "1")
        version = answer(cluster, "get", "--long", "k").split()[0]
        for code, *words in [(0, "get", "k"), (1, "get", "none"), (1, "cas", "k", "99", "2"),
                             (0, "cas", "k", version, "2"), (0, "ttl", "k", "60"), (1, "ttl", "none", "never"),
                             (0, "ttl", "k", "never"), (0, "del", "k", "none"), (1, "del", "k"), (64, "get"),
                             (64, "set", "k", "v", "--ttl", "soon")]:
            done = call(cluster, *words)
            check(done.returncode == code, f"exit code {code} of {words}: {done}")
        answer(cluster, "set", "k", "1")
        version = answer(cluster, "get", "--long", "k").split()[0]
        for said, *words in [(f"the key has version {version}", "cas", "k", "0", "2"),
                             ("there is no such key", "cas", "none", "1", "2"),
                             ("the value is larger than the node takes (ValueBytes)", "set", "k")]:
            done = call(cluster, *words, input=b"v" * 34_000_000)
            check((done.returncode, done.stderr.decode()) == (1, f"raftkv: {said}\n"), f"{words} are refused: {done}")
        node.kill()
        check(call(cluster, "get", "k").returncode == 2, "2: no node answers")


def lines_are_commands(build):
    with Cluster(build, 1) as cluster:
        cluster.start()
        done = call(cluster, input=b'set "a b" "c d"  # a comment\n\nget "a b"\nget none\nscan\n')
        check(done.stdout == b"OK\nc d\na\\x20b\n", f"by a pipe: {done}")
        check(done.returncode == 1 and done.stderr == b"raftkv: line 4: there is no such key\n",
              f"what has failed is told, with its line: {done}")
        done = call(cluster, input="\ufeffset b \u00fc\r\nget b\r\n".encode("utf-16-le"))
        check(done.stdout.decode() == "OK\n\u00fc\n", f"as an editor on Windows saves them: {done}")
        done = call(cluster, input=b"set n 1\ncas n 7 2\n")
        check(done.stderr.startswith(b"raftkv: line 2: the key has version "), f"also what the node has to say: {done}")
        done = call(cluster, input=b"set k\nset l m\n")
        check(done.stdout == b"OK\n", f"a line without a value does not take the next one for it: {done}")
        done = call(cluster, input=b"--timeout 5\nget --version\n--\nset l n\n")
        check(done.returncode == 64 and done.stdout.endswith(b"\nOK\n"), f"options alone are no command: {done}")
        done = call(cluster, input=b"get l\nget l --connect localhost:1\n")
        check(done.returncode == 64 and done.stderr.startswith(b"raftkv: line 2: --connect is for all lines"),
              f"what would not count is refused, with its line: {done}")
        seen = on_terminal(cluster, typed=[(b"raftkv> ", b"get \"a b\"\n"), (b"c d", b""), (b"raftkv> ", b"quit\n")])
        check(b"c d" in seen, f"typed: {seen}")
        if b"libedit" in (build / "cli" / "raftkv").read_bytes():
            seen = on_terminal(cluster, typed=[(b"raftkv> ", b"ge\t\"a b\"\n"), (b"c d", b"me\t\t"),
                                               (b"member promote ID", b"li\t\n"), (b"voter", b"quit\n")])
            check(b"unknown" not in seen, f"tab knows the commands: {seen}")


def an_import_says_what_it_has_stored(build):
    with Cluster(build, 1) as cluster:
        cluster.start()
        for lines, said, stored, missing in [
                (["set a 1", "xadd s 1-0 f v", "xclaim s nogroup c 0 1-0", "set b 1"],
                 "line 3: it is refused. All other lines up to 4 are stored", "ab", ""),
                (["set c 1", "xadd t 1-0 f v", "xsetid t", "set d 1"], "line 3: it is refused. Nothing is stored", "", "cd"),
                (["set e 1", "zadd z nan m", "set f 1", "zadd z nan n"],
                 "line 2: it is refused. All lines before it are stored, and perhaps others up to 4", "e", ""),
                (["set g 1"] * 1500 + ["zadd z nan m", "set h 1", "# end"],
                 "line 1501: it is refused. All other lines up to 1502 are stored", "gh", "")]:
            done = call(cluster, "import", input="\n".join(lines).encode())
            check(done.returncode == 1 and said in done.stderr.decode(), f"a line that a node refuses is named: {done.stderr}")
            check([call(cluster, "get", key).returncode for key in stored + missing] == [0] * len(stored) + [1] * len(missing),
                  f"and what is said to be stored is so: {said}")


def what_is_cut_off_stays_out(build):
    with Cluster(build, 1) as cluster:
        cluster.start()
        answer(cluster, "import", input=b"".join(b"set k%d v\n" % number for number in range(5000)))
        answer(cluster, "set", "k", "old value")
        file = cluster.directory / "export"
        file.write_text("# raftkv export 1\nset l whole\nset k new")
        done = call(cluster, "import", str(file))
        check(done.returncode == 1 and b"is the file whole?" in done.stderr, f"half a file is noticed: {done}")
        check(answer(cluster, "get", "k") == "old value\n", "a part of a line is not stored")
        check(answer(cluster, "get", "l") == "whole\n", "the others are")

        done = call(cluster, "import", input=b"set k \\x41 --raw\n")
        check(done.returncode == 64 and b"line 1: --ttl is the only option of a line. Nothing is stored" in done.stderr,
              f"nor what would be read in another way than it was written: {done}")
        for words in ("import",), ():
            done = call(cluster, *words, input=b"set k first\0second\n")
            check(done.returncode == 64 and b"line 1: it has a zero byte in it" in done.stderr,
                  f"nor what stands before a zero byte: {done}")
        check(answer(cluster, "get", "k") == "old value\n", "none of them has changed anything")
        done = call(cluster, "import", input=b"# raftkv export 1\nset k M\xfcller\n# end: 1 keys\n")
        check(done.returncode == 64 and b"line 2: it is no UTF-8" in done.stderr,
              f"an export that was saved in a code page is noticed: {done}")
        for text in (b"", b"# raft", b"# raftkv export 1\n", b"# raftkv export 1\nset l whole\n# end: "):
            done = call(cluster, "import", "-", input=text)
            check(done.returncode == 1 and done.stdout == b"", f"a backup that is none is refused: {text}: {done}")
        check(answer(cluster, "import", input=b"# raftkv export 1\n# end: 0 keys\n") == "0 keys\n",
              "one of no keys is whole")
        text = answer(cluster, "export").encode()
        for other, count in ((b"".join(sorted(text.splitlines(True))), 5002), (text + text, 10004)):
            check(answer(cluster, "import", input=other) == f"{count} keys\n", "so are a sorted one, and two in a row")

        before = int(cluster.nodes[0].status()["requests"])
        done = call(cluster, "export", "/dev/full")
        check(done.returncode == 2 and b"No space left" in done.stderr, f"a full disk is told: {done}")
        asked = int(cluster.nodes[0].status()["requests"]) - before
        check(asked < 2500, f"and ends the export: {asked} requests")
        cluster.nodes[0].kill()
        check(call(cluster, "export", str(file)).returncode == 2, "no node answers")
        check("whole" in file.read_text(), "the file before stays until there is something to write")


def an_export_is_whole_or_not_there(build):
    with Cluster(build, 1) as cluster:
        cluster.start()
        answer(cluster, "import", input=b"".join(b"set k%d v\n" % number for number in range(5000)))
        file = cluster.directory / "export"
        answer(cluster, "export", str(file))
        before = file.read_text()
        answer(cluster, "set", "k", "v")
        done = call(cluster, "export", str(file), preexec_fn=lambda: resource.setrlimit(
            resource.RLIMIT_FSIZE, (10000, 10000)))
        check(done.returncode == 2 and b"File too large" in done.stderr, f"it cannot be written: {done}")
        check(file.read_text() == before, "the export before stays")
        check(list(cluster.directory.glob("export*")) == [file], "and a half one does not")

        signal.signal(signal.SIGHUP, signal.SIG_DFL)  # the tests may run under nohup themselves
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            with socket.create_server((HOST, 0)) as server:
                place = f"{HOST}:{server.getsockname()[1]}"
                command = [str(build / "cli" / "raftkv"), "--connect", place, "export", str(file)]
                is_kept = number == signal.SIGTERM  # from a hang-up
                process = subprocess.Popen(["nohup", *command] if is_kept else command, stderr=subprocess.DEVNULL)
                with server.accept()[0] as connection:
                    greet(connection)  # and the first question about keys
                    check(len(list(cluster.directory.glob("export.*.part"))) == 1, "an export is under way")
                    if is_kept:
                        state = pathlib.Path(f"/proc/{process.pid}/status").read_text()
                        ignored = int(re.search(r"^SigIgn:\s*(\w+)", state, re.M)[1], 16)
                        check(ignored & 1 << (signal.SIGHUP - 1), "a hang-up is ignored, as nohup wants it")
                    process.send_signal(number)
                    check(process.wait() == -number, "it ends by the signal")
            check(list(cluster.directory.glob("export*")) == [file], f"and leaves nothing behind: {number}")

        with socket.create_server((HOST, 0)) as server:
            place = f"{HOST}:{server.getsockname()[1]}"
            first = subprocess.Popen([str(build / "cli" / "raftkv"), "--connect", place, "export", str(file)])
            with server.accept()[0] as connection:
                greet(connection)
                answer(cluster, "export", str(file))
                check(file.read_text().endswith("# end: 5001 keys\n"), "a second job does not wait for the first")
                connection.sendall(b":0\r\n*2\r\n$1\r\n0\r\n*0\r\n")  # an empty store
                check(first.wait() == 0, "the first goes on")
        check(file.read_text() == "# raftkv export 1\n# end: 0 keys\n", "who comes last has written all of the file")
        check(list(cluster.directory.glob("export*")) == [file], "and each has removed its own")
        check(file.stat().st_mode & 0o777 == 0o600, "nobody else may read the values")
        file.chmod(0o640)
        link = cluster.directory / "link"
        link.symlink_to(file)
        answer(cluster, "export", str(link))
        check(link.is_symlink() and file.stat().st_mode & 0o777 == 0o640 and file.read_text().count("\n") == 5003,
              "a link stays one, and permissions that were changed stay too")
        check(call(cluster, "export", "-", cwd=cluster.directory).stdout.count(b"\n") == 5003, "- is the output")
        with tempfile.TemporaryFile(dir=cluster.directory) as output:  # which has no name
            command = [str(build / "cli" / "raftkv"), "--connect", f"{HOST}:{cluster.ports[0]}", "export"]
            for number, before in (output.fileno(), b""), (1, b"before\n"):
                opened = cluster.directory / f"opened{number}"  # like /dev/stdout
                opened.symlink_to(f"/proc/self/fd/{number}")
                output.truncate(0)
                output.seek(0)
                output.write(before)
                output.flush()
                subprocess.run([*command, str(opened)], stdout=output, pass_fds=[output.fileno()], check=True)
                output.seek(0)
                check(output.read().startswith(before + b"# raftkv export 1\n") and opened.is_symlink(),
                      f"an open file is written as it is: {number}")
        drop = cluster.directory / "drop"
        drop.mkdir(0o300)
        answer(cluster, "export", str(drop / "export"))
        drop.chmod(0o700)
        check((drop / "export").exists(), "a folder need not be readable")

        reader = subprocess.Popen([str(build / "cli" / "raftkv"), "--connect", f"{HOST}:{cluster.ports[0]}", "scan"],
                                  stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        reader.stdout.close()  # as `head` does when it has enough
        check((reader.wait(), reader.stderr.read()) == (-signal.SIGPIPE, b""), "it ends in silence without a reader")


def at_false_node(build, talk, *words, host="127.0.0.1"):
    """Run it with a node that is `talk`, which gets each connection."""
    with socket.create_server((host, 0), family=socket.AF_INET6 if ":" in host else socket.AF_INET) as server:
        place = f"{f'[{host}]' if ':' in host else host}:{server.getsockname()[1]}"

        def serve():
            with contextlib.suppress(OSError):
                while True:
                    with server.accept()[0] as connection:
                        talk(connection)
        thread = threading.Thread(target=serve)
        thread.start()
        try:
            return subprocess.run([str(build / "cli" / "raftkv"), "--connect", place, *words],
                                  capture_output=True, check=False, timeout=patience(10))
        finally:
            server.shutdown(socket.SHUT_RDWR)
            thread.join()


def greet(connection):
    connection.recv(4096)
    connection.sendall(b"+PONG\r\n")
    connection.recv(4096)


def a_strange_node_does_no_harm(build):
    asked = []

    def greet_and_count(connection):
        greet(connection)
        asked.append(connection)

    def answer_slowly(connection):
        greet(connection)
        connection.sendall(b"$6\r\n")
        for letter in b"slowly\r\n":
            time.sleep(patience(0.2))
            connection.sendall(bytes([letter]))

    def lie(connection):
        connection.recv(4096)
        connection.sendall(b'STAT a"b 007\r\nEND\r\nEND\r\n')

    def be_old(connection):
        if b"status" not in connection.recv(4096):
            connection.sendall(b"OK 5\r\n")
            return
        connection.sendall(b"STAT id 0\r\nSTAT role leader\r\nSTAT leader 0\r\nEND\r\n"
                           b"MEMBER 0 voter 127.0.0.1 %d 1 leads\r\nEND\r\n" % connection.getsockname()[1])

    done = at_false_node(build, greet, "--timeout", f"{patience(0.2):g}", "scan")
    check(done.returncode == 2 and b"answer" in done.stderr, f"who never answers is given up: {done}")
    done = at_false_node(build, greet_and_count, "set", "k", "v")
    check(done.returncode == 3 and len(asked) == 1, f"a write that may have been carried out is not repeated: {done}")
    done = at_false_node(build, answer_slowly, "--timeout", f"{patience(1):g}", "get", "k")
    check(done.stdout == b"slowly\n", f"a value may take longer than the time-out, which is for silence: {done}")
    done = at_false_node(build, lie, "status", "-o", "json")
    check(json.loads(done.stdout)["nodes"][0]["status"] == {'a"b': "007"}, f"it is JSON, whatever a node says: {done}")
    def be_alone(connection):
        if b"status" not in connection.recv(4096):
            roles.pop()
            connection.sendall(b"OK 5\r\n")
            return
        connection.sendall(b"STAT id 0\r\nSTAT role %s\r\nSTAT path /data\r\nEND\r\n"
                           b"MEMBER 0 voter 127.0.0.1 %d 1\r\nEND\r\n" % (roles[-1], connection.getsockname()[1]))

    for before in b"candidate", b"leader":  # the latter has lost its majority, and has not noticed yet
        roles = [b"candidate", before]
        done = at_false_node(build, be_alone, "--timeout", f"{patience(0.5):g}", "snapshot", "save", "monday")
        check(done.returncode == 1 and done.stdout == b"127.0.0.1:/data/0/backup/monday\n" and
              b"newer writes may be missing" in done.stderr, f"a backup without a leader is no good one: {done}")
    done = at_false_node(build, be_old, "get", "k")
    check(done.returncode == 2 and b"is it an older raftkv?" in done.stderr, f"who knows text alone is old: {done}")
    done = at_false_node(build, be_old, "snapshot", "save", "monday")
    check(done.stdout == b"127.0.0.1:<Path>/0/backup/monday\n" and b"older version" in done.stderr,
          f"an older node does not say where its data is: {done}")
    try:
        done = at_false_node(build, be_old, "snapshot", "save", "monday", host="::1")
    except OSError:
        print("  left out: there is no IPv6 here")
    else:
        check(done.stdout.startswith(b"[::1]:"), f"the address of a backup is what scp takes: {done}")


def what_is_wrong_stands_over_the_progress(build):
    with Cluster(build, 1) as cluster:
        cluster.start()
        pipes = [cluster.directory / "pipe", cluster.directory / "other"]

        def write(pipe):
            with open(pipe, "w") as file:
                file.write("set k v\n" * 1024)
                file.flush()
                time.sleep(1)  # what is done by then shows no progress
                file.write("set k v\n" * 1024 + "frobnicate\n")
        quiet = []
        threads = [threading.Thread(target=write, args=(pipe,)) for pipe in pipes]
        threads.append(threading.Thread(target=lambda: quiet.append(call(cluster, "import", str(pipes[1])).stderr)))
        for pipe in pipes:
            os.mkfifo(pipe)
        for thread in threads:
            thread.start()
        seen = on_terminal(cluster, "import", str(pipes[0]))
        for thread in threads:
            thread.join()
        check(re.search(rb"\r16 kB\x1b\[K\rraftkv: .*line 2049: ", seen), f"in its place: {seen}")
        check(re.fullmatch(rb"raftkv: .*line 2049: .*\n", quiet[0]), f"and none in a file or a pipe: {quiet}")


def fill(cluster, count, chance):
    lines = [f"set key:{i} value{chance.getrandbits(64)}" + (" --ttl 5000" if i % 10 == 0 else "")
             for i in range(count)]
    answer(cluster, "import", input="\n".join(lines).encode())
    answer(cluster, "set", r"\x00 any\n", input=ALL_BYTES)


def content(text):
    """Without times, which have gone on: what remains to live, and for how long entries were idle."""
    return sorted(re.sub(r" (--ttl|idle) [0-9.]+$", r" \1", line) for line in text.splitlines())


def collections_are_carried_too(build):
    with Cluster(build, 1) as old, Cluster(build, 1) as new:
        old.start()
        new.start()
        eventually("hashes can be stored", lambda: call(old, "hset", "h", "a field", "").returncode == 0)
        eventually("everywhere", lambda: call(new, "sadd", "h", "what was there before").returncode == 0)
        lines = [f"hset h {field} {field}" for field in range(2000)] + [r"sadd s \x00 --ttl 5000", r'sadd s ""']
        lines += [f"rpush l {i * 7 % 10}" for i in range(3000)] + [f"zadd z {i / 4} {i % 1500}" for i in range(2000)]
        answer(old, "import", input="\n".join(lines).encode())
        done = call(old, "get", "h")
        check(done.returncode == 1 and b"no string" in done.stderr, f"get reads strings: {done}")
        text = answer(old, "export")
        answer(new, "import", input=text.encode())
        check(content(answer(new, "export")) == content(text), "the stores are the same")
        check(answer(new, "hash", "--content") == answer(old, "hash", "--content"), "and their digests say so")
        answer(new, "hset", "h", "1999", "other")
        check(answer(new, "hash", "--content") != answer(old, "hash", "--content"), "which see one field")


def counts_beyond_the_highest_number_are_carried(build):
    highest = 2 ** 63 - 1
    with Cluster(build, 1) as cluster, Resp(cluster.start().client_port) as client:
        for command in (["XADD", "s", "1-0", "f", "v"], ["XSETID", "s", "1-0", "ENTRIESADDED", highest],
                        ["XGROUP", "CREATE", "s", "g", "$", "ENTRIESREAD", highest - 1],
                        *(["XADD", "s", f"{ms}-0", "f", "v"] for ms in (2, 3, 4)),
                        ["XREADGROUP", "GROUP", "g", "ada", "STREAMS", "s", ">"]):
            client.value(*command)
        export = answer(cluster, "export")
        client.value("FLUSHALL")
        answer(cluster, "import", input=export.encode())
        info = client.value("XINFO", "STREAM", "s")
        check(info[info.index(b"entries-added") + 1] == highest, f"the count stays at the highest number: {info}")
        check(client.value("XPENDING", "s", "g")[0] == 3, "the group has come along")


def a_collection_expires_whole(build):
    """Also if its time is shorter than its import, or that is stopped."""
    def lines(key, ttl):
        return f"rpush {key} first --ttl {ttl}\n" + f"rpush {key} more\n" * 2999

    with Cluster(build, 1) as cluster, Resp(cluster.start().client_port) as client:
        eventually("lists can be stored", lambda: call(cluster, "rpush", "l", "a").returncode == 0)
        answer(cluster, "import", input=(lines("brief", 0.001) + lines("long", 5000) + lines("last", 0.001)).encode())
        eventually("they are gone", lambda: client.value("EXISTS", "brief", "last") == 0)
        check(client.value("LLEN", "long") == 3000 and 0 < client.value("TTL", "long") <= 5000, "or whole, with their time")
        check(call(cluster, "import", input=(lines("part", 5000) + "nonsense\n").encode()).returncode == 64, "it is stopped")
        check(client.value("TTL", "part") > 0, "and what it leaves does not live for ever")


def fill_stream(port):
    """More entries than an export reads at a time; some were read by groups, acknowledged and deleted."""
    with Resp(port) as client:
        client.ask_all([["XADD", "jobs", f"{i}-1", "kind", "a mail", "", b"\xff"] for i in range(1, 1501)])
        client.ask_all([["XGROUP", "CREATE", "jobs", "workers", 0, "ENTRIESREAD", 0], ["XGROUP", "CREATE", "jobs", "", "5-1"],
                        ["XREADGROUP", "GROUP", "workers", "ada", "COUNT", 1200, "STREAMS", "jobs", ">"],
                        ["XREADGROUP", "GROUP", "workers", "the other", "COUNT", 3, "STREAMS", "jobs", ">"],
                        ["XGROUP", "CREATECONSUMER", "jobs", "", "idle"], ["XACK", "jobs", "workers", "1-1", "7-1"],
                        ["XREADGROUP", "GROUP", "workers", "the other", "STREAMS", "jobs", 0],
                        ["XDEL", "jobs", "9-1", "1500-1"], ["XTRIM", "jobs", "MAXLEN", 1450],
                        ["XADD", "none", "MAXLEN", 0, "7-7", "a", "b"], ["PEXPIRE", "none", 5000_000]])
        client.ask_all([["XADD", "large", "*", "a", "b" * 50000] for _ in range(50)])


def streams_are_carried_whole(build):
    """Also if an answer is lost, and what was asked is asked again: then it has been done."""
    with Cluster(build, 1, None, {"ValueBytes": 65536, "OutputBytes": 1 << 20, "ClientMemoryBytes": 2 << 20}) as old, \
            Cluster(build, 1) as new:
        ports = [cluster.start().client_port for cluster in (old, new)]
        for cluster in (old, new):
            eventually("streams can be stored", lambda: call(cluster, "xadd", "jobs", "0-1", "a", "b").returncode == 0)
        fill_stream(ports[0])
        check(answer(old, "xadd", "small", "5-5", "a", "b") == "5-5\n", "xadd tells the id")
        text = answer(old, "export")
        lost = []

        def lose_an_answer(connection):
            with socket.create_connection((HOST, ports[1])) as node:
                while True:
                    for end in select.select([connection, node], [], [])[0]:
                        said = end.recv(1 << 20)
                        if end is node and b"\n1400-1\r\n" in said and not lost:
                            lost.append(said)  # the id of an entry that does not begin its stream
                            said = b""
                        if said == b"":
                            return
                        (connection if end is node else node).sendall(said)
        file = old.directory / "export"
        file.write_text(text)
        done = at_false_node(build, lose_an_answer, "import", str(file))
        check((done.returncode, len(lost)) == (0, 1), f"the import goes on: {done}")
        check(content(answer(new, "export")) == content(text), "the stores are the same")
        check(answer(new, "hash", "--content") == answer(old, "hash", "--content"), "and their digests say so")
        with Resp(ports[0]) as ours, Resp(ports[1]) as theirs:
            for command in (["XINFO", "STREAM", "jobs"], ["XINFO", "STREAM", "none"],
                            ["XREADGROUP", "GROUP", "workers", "ada", "STREAMS", "jobs", "200-0"]):
                check(ours.ask(*command) == theirs.ask(*command), f"{command} is answered the same")


def export_beside(cluster, change):
    """`change` is called with a client of its own before each piece of requests that the export sends."""
    port = cluster.nodes[0].client_port

    def pass_on(connection):
        with socket.create_connection((HOST, port)) as node, Resp(port) as other:
            while True:
                for end in select.select([connection, node], [], [])[0]:
                    if not (said := end.recv(1 << 20)):
                        return
                    if end is connection:
                        change(other, said)
                    (connection if end is node else node).sendall(said)
    file = cluster.directory / "export"
    return at_false_node(cluster.build, pass_on, "export", str(file)), file.read_text()


def what_changes_is_exported_as_of_one_moment(build):
    with Cluster(build, 1, None, {"ValueBytes": 65536, "OutputBytes": 4 << 20, "ClientMemoryBytes": 8 << 20}) as cluster, \
            Resp(cluster.start().client_port) as client:
        eventually("lists can be stored", lambda: call(cluster, "rpush", "queue", "0").returncode == 0)
        client.ask("RPUSH", "queue", *range(1, 3000))
        client.ask("SADD", "set", *range(3000))
        client.ask("ZADD", "ranks", *[i // 2 for i in range(6000)])
        client.ask("HSET", "hash", *[i // 2 for i in range(6000)])
        client.ask("EXPIRE", "hash", 5000)
        fill_stream(cluster.nodes[0].client_port)
        client.ask("DEL", "large")
        quiet = answer(cluster, "export")

        def spoil(other, said):
            if (asked := re.search(rb"(SCAN|RANGE)\r\n\$\d+\r\n(\w+)", said)) and asked[2] in frozen:
                other.ask("DEL", asked[2])
            frozen.update(re.findall(rb"FREEZE\r\n\$\d+\r\n(\w+)", said))
        frozen, keys = set(), client.value("KEYS", "*")
        client.ask_all([["COPY", key, key, "DB", 1] for key in keys])
        done, text = export_beside(cluster, spoil)
        check(done.returncode == 0 and content(text) == content(quiet) and client.value("DBSIZE") < len(keys) - 4,
              f"what is deleted while it is read is exported whole: {done}")
        client.ask_all([["FLUSHDB"], ["SWAPDB", 0, 1]])

        def work(other, said):
            if b"LRANGE" in said:
                other.ask("LMOVE", "queue", "queue", "LEFT", "RIGHT")
            if b"XRANGE" in said and b"COUNT" in said:
                other.ask("XADD", "jobs", "MAXLEN", 1450, "*", "a", "b")
        done, text = export_beside(cluster, work)
        check(done.returncode == 0 and sorted(map(int, re.findall("rpush queue (.*)", text))) == list(range(3000)),
              f"a queue has each element once: {done}")
        check(text.count("xadd jobs ") == 1450, "and a stream its length")

        done, text = export_beside(cluster, lambda other, said: b"SSCAN" in said and other.ask("SET", "set", "string"))
        check(done.returncode == 0 and "\nset set string\n" in text, f"a key may change its type: {done}")

        client.ask("DEL", "set", "ranks", "hash", "jobs", "none")
        with contextlib.ExitStack() as stack:
            for _ in range(8):
                stack.enter_context(Resp(cluster.nodes[0].client_port)).value("RAFTKV.FREEZE", "queue")
            check(answer(cluster, "export").count("rpush queue ") == 3000, "what stands still needs not be frozen")
            done, text = export_beside(cluster, work)
        check(done.returncode == 1 and re.fullmatch(b"raftkv: key queue may lack elements.*\n", done.stderr),
              f"what is neither frozen nor stands still is named: {done}")
        check(text.endswith("# end: 1 keys\n"), "and the export is kept")


def a_reader_exports_a_long_busy_queue_from_a_full_store(build):
    limits = {"ValueBytes": 65536, "OutputBytes": 1 << 20, "ClientMemoryBytes": 8 << 20, "StoreBytes": 16 << 20}
    with Cluster(build, 1, None, limits) as cluster, Resp(cluster.start().client_port) as client:
        eventually("lists can be stored", lambda: call(cluster, "rpush", "queue", "0").returncode == 0)
        client.ask_all([["ACL", "SETUSER", "worker", "on", ">secret", "~*", "+@all"], ["AUTH", "worker", "secret"],
                        ["ACL", "SETUSER", "default", "-@all", "+@read", "+@connection"], ["LPOP", "queue"]])
        count = 0
        while not client.ask("RPUSH", "queue", *[f"{count + i:0100}" for i in range(1000)]).startswith(b"-OOM"):
            count += 1000
        check(client.ask("LRANGE", "queue", 0, -1).startswith(b"-ERR"), "it is too long for one request")

        def work(_other, _said):
            check(client.ask("LMOVE", "queue", "queue", "LEFT", "RIGHT").startswith(b"$100"), "the queue goes round")
        done, text = export_beside(cluster, work)
        check(done.returncode == 0 and sorted(map(int, re.findall("rpush queue (.*)", text))) == list(range(count)),
              f"it has each element once: {done}")


def an_import_makes_the_same_store(build):
    """Also when the leader dies in the middle of it."""
    chance = random.Random(seed_of_run())
    with Cluster(build, 1) as old, Cluster(build, 3) as new:
        old.start()
        fill(old, 5000, chance)
        before = sum(cpu_seconds(node.pid) for node in old.nodes)
        began = os.times().elapsed
        text = answer(old, "export")
        took = os.times().elapsed - began
        used = sum(cpu_seconds(node.pid) for node in old.nodes) - before
        check(used < 0.25 * took, f"an export leaves the node to others: {used:.2f} s in {took:.2f} s")
        check(text.count("\n") == 5003, "each key has a line, and the first and the last line are comments")

        leader = new.start()
        new.agree()
        file = new.directory / "export"
        file.write_text(text)
        nodes = ",".join(f"{node.host}:{node.client_port}" for node in new.nodes)
        importing = subprocess.Popen([str(build / "cli" / "raftkv"), "--connect", nodes, "import", str(file)],
                                     stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        eventually("some keys are there", lambda: int(leader.status()["keys"]) > 1000)
        leader.signal(signal.SIGKILL)
        output, errors = importing.communicate()
        check((importing.returncode, output) == (0, b"5001 keys\n"), f"the import goes on: {output} {errors}")
        leader.kill()
        check(content(answer(new, "export")) == content(text), "the stores are the same")
        check(answer(new, "hash", "--content") == answer(old, "hash", "--content"), "and their digests say so")

        file.write_text(text[:len(text) // 2].rpartition("\n")[0])
        done = call(new, "import", str(file))
        check(done.returncode == 1 and b"is the file whole?" in done.stderr, f"half a file is noticed: {done}")


run(any_bytes_go_in_and_out, keys_go_through_other_programs, exit_codes_tell_what_happened, lines_are_commands, what_is_cut_off_stays_out, an_export_is_whole_or_not_there,
    a_strange_node_does_no_harm, what_is_wrong_stands_over_the_progress, collections_are_carried_too, streams_are_carried_whole,
    counts_beyond_the_highest_number_are_carried, a_collection_expires_whole,
    a_reader_exports_a_long_busy_queue_from_a_full_store,
        what_changes_is_exported_as_of_one_moment,
    an_import_makes_the_same_store, an_import_says_what_it_has_stored, seconds=120)
