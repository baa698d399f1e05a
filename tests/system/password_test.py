#!/usr/bin/env python3
"""A password for clients: both protocols, a change without a stop, and nothing of it in the log."""

import signal
import subprocess

from cluster import Cluster, check, eventually, run, server_command
from resp import Resp
from tool import call
from tool import answer

SECRET = "correct horse"


def start(cluster):
    """Returns the file with the passwords, and that of the configuration."""
    file = cluster.directory / "passwords"
    file.write_text(SECRET + "\n")
    config = cluster.write_config("secret.json", cluster.settings_of(PasswordFile="passwords"))
    return file, config


def opened(port):
    """A connection that has given the password, to a node that serves; None: not yet."""
    try:
        client = Resp(port)
        return client if client.ask("AUTH", SECRET) == b"+OK\r\n" else None
    except OSError:
        return None


def clients_give_a_password(build):
    with Cluster(build, 1) as cluster:
        file, config = start(cluster)
        node = cluster.nodes[0]
        node.start(config=config)
        port = node.client_port
        eventually("the node answers", lambda: opened(port))
        cluster.directory.chmod(0o711)
        node.process.send_signal(signal.SIGHUP)
        eventually("a file of mode 0644 is named", lambda: node.grep("everyone on this machine can read the passwords"))
        with Resp(port) as client:
            check(client.ask("GET", "k").startswith(b"-NOAUTH "), "RESP: nothing before the password")
            check(client.ask("AUTH", "wrong").startswith(b"-WRONGPASS "), "a wrong one is refused")
            check(client.ask("AUTH", SECRET) == b"+OK\r\n", "the right one is taken")
            check(client.ask("SET", "k", "v") == b"+OK\r\n", "and all is open then")
            client.ask("RESET")
            check(client.ask("GET", "k").startswith(b"-NOAUTH "), "RESET forgets it")
        with Resp(port) as client:
            check(client.ask("HELLO", "3", "AUTH", "default", SECRET)[:1] == b"%", "HELLO takes it too")
        for request, what in ((b"*11\r\n", b"multibulk"), (b"*2\r\n$4\r\nAUTH\r\n$16385\r\n", b"bulk")):
            with Resp(port) as client:
                client.send(request)
                check(client.line() == b"-ERR Protocol error: unauthenticated %s length" % what,
                      "a stranger's requests are short")
        with Resp(port) as client:
            client.send(b"get k\r\nauth %s\r\ndelete k\r\n" % SECRET.encode())
            check(client.line().startswith(b"ERR_REFUSED "), "text: nothing before the password")
            check(client.line() == b"OK", "auth opens it")
            check(client.line() == b"DELETED", "and all is open then")

        file.write_text(f"{SECRET}\nanother\n")
        with Resp(port) as client:
            eventually("a new password is valid without a stop",
                       lambda: client.ask("AUTH", "another") == b"+OK\r\n")
        saved = cluster.directory / "saved"
        saved.write_bytes(b"\xef\xbb\xbf" + SECRET.encode() + b"\r\n")  # by an editor on Windows
        answer(cluster, "--password-file", str(saved), "set", "k", "v")
        for password, what in (None, b"a password"), ("old", b"another password"):
            (cluster.directory / "given").write_text(f"{password}\n")
            for command in ("transfer",), ("member", "list"):
                done = call(cluster, *(["--password-file", cluster.directory / "given"] if password else []), *command)
                check(done.returncode == 2 and b" wants " + what + b", or a user with more rights: see" in done.stderr,
                      f"it is refused for what it lacks: {done}")
        log = "\n".join(node.log_lines())
        check(SECRET not in log and "another" not in log, "no password stands in the log")


def a_file_that_cannot_be_read_is_found_at_once(build):
    with Cluster(build, 1) as cluster:
        file, config = start(cluster)
        file.write_text("\n\n")
        for options in (["--check-config"], []):
            command = server_command(build, config, 0, *options)
            ended = subprocess.run(command, capture_output=True, text=True, timeout=30, check=False)
            check(ended.returncode == 2 and "PasswordFile" in ended.stderr,
                  f"{options}: the file is named: {ended.stderr}")


if __name__ == "__main__":
    run(clients_give_a_password, a_file_that_cannot_be_read_is_found_at_once)
