"""Which of Redis's clients are installed, and how to run the programs in tests/clients/."""

import os
import pathlib
import shutil
import subprocess
import sys

CLIENTS = pathlib.Path(__file__).resolve().parent.parent / "clients"
GO = dict(os.environ, GO111MODULE="off", GOPATH="/usr/share/gocode")


def succeeds(command):
    try:
        return subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=False).returncode == 0
    except OSError:
        return False


def python_with_redis():
    """Debian's packages are Debian's Python's."""
    for python in ("/usr/bin/python3", sys.executable):
        if succeeds([python, "-c", "import redis"]):
            return python
    return None


def has_hiredis():
    return succeeds(["pkg-config", "--exists", "hiredis"])


def has_redigo():
    return shutil.which("go") and os.path.isdir("/usr/share/gocode/src/github.com/gomodule/redigo")


def has_php_redis():
    return succeeds(["php", "-r", "exit((int)!extension_loaded('redis'));"])


def has_laravel():
    return has_php_redis() and all(os.path.isdir(f"/usr/share/php/Illuminate/{part}") for part in ("Queue", "Redis"))


def has_ruby_redis():
    return succeeds(["ruby", "-e", "require 'redis'"])


def has_npm():
    """Whether `npm ci` has run since another package was added."""
    installed = CLIENTS / "node_modules" / ".package-lock.json"
    return (shutil.which("node") and installed.exists() and
            installed.stat().st_mtime > (CLIENTS / "package-lock.json").stat().st_mtime)


def build_hiredis(name, cluster):
    """The program `name`.c."""
    program = cluster.directory / f"{name}-c"
    subprocess.run(["gcc", CLIENTS / f"{name}.c", "-o", program, "-lhiredis"], check=True)
    return program


def build_redigo(name, cluster):
    """Go's own library is compiled once for all tests."""
    program = cluster.directory / f"{name}-go"
    subprocess.run(["go", "build", "-o", program, CLIENTS / f"{name}.go"], check=True,
                   env=dict(GO, GOCACHE=str(cluster.build / "go-cache")))
    return program
