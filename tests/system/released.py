"""The released version that a running cluster may be upgraded from, built from the repository's own history into
build-COMMIT."""

import fcntl
import pathlib
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
COMMIT = "f360374"


def build_released():
    """A build of the old program; None: the history is not there."""
    with open(__file__, encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # two tests that run side by side want it
        return _build()


def _build():
    folder = ROOT / f"build-{COMMIT}"
    program = folder / "build" / "server" / "raftkv-server"
    if program.exists():
        return folder / "build"
    has_commit = subprocess.run(["git", "-C", str(ROOT), "cat-file", "-e", f"{COMMIT}^{{commit}}"],
                                capture_output=True, check=False).returncode == 0
    if not has_commit:
        return None
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    archive = subprocess.run(["git", "-C", str(ROOT), "archive", COMMIT], capture_output=True,
                             check=True).stdout
    subprocess.run(["tar", "x", "-C", str(folder)], input=archive, check=True)
    # How fast it is does not matter, but how soon it is there.
    for command in (["meson", "setup", "build", "-Dwerror=false", "-Dtests=false", "-Doptimization=0",
                     "-Ddebug=false"],
                    ["ninja", "-C", "build", "server/raftkv-server"]):
        subprocess.run(command, cwd=folder, stdout=subprocess.DEVNULL, check=True)
    return folder / "build"
