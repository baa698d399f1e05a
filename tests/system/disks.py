"""Small disks that tests fill up: file systems in memory. Mounting them needs root."""

import contextlib
import os
import pathlib
import subprocess
import sys
import tempfile

from cluster import EXIT_SKIPPED, eventually

DISK_BYTES = 14 << 20
# With these a node has room on such a disk.
LIMITS = {"ValueBytes": 4096, "BatchBytes": 65536, "SegmentBytes": 1179648}


@contextlib.contextmanager
def _mounted(size):
    """Yields the folder, and why nothing is mounted there, or None."""
    place = pathlib.Path(tempfile.mkdtemp(prefix="raftkv-disk-"))
    mounted = subprocess.run(
        ["mount", "-t", "tmpfs", "-o", f"size={size}", "raftkv-test", place],
        capture_output=True, text=True, check=False)
    try:
        yield place, f"no file system of our own here: {mounted.stderr.strip()}" if mounted.returncode else None
    finally:
        if mounted.returncode == 0:
            subprocess.run(["umount", "-l", place], check=True)
        place.rmdir()


def refusal():
    """Why there can be no small disk here; None if there can."""
    with _mounted(DISK_BYTES) as (_, reason):
        return reason


@contextlib.contextmanager
def small_disk(size=DISK_BYTES):
    with _mounted(size) as (place, reason):
        if reason:
            print(f"skipped: {reason}")
            sys.exit(EXIT_SKIPPED)
        yield place


def free_bytes(place):
    disk = os.statvfs(place)
    return disk.f_bavail * disk.f_frsize


def leave(place, size):
    """Fill the disk up to `size` bytes that stay free; returns the file to remove."""
    ballast = place / "ballast"
    with open(ballast, "ab", buffering=0) as file:
        while (left := free_bytes(place) - size) > 0:  # nodes may be writing, too
            file.write(bytes(min(left, 65536)))
    return ballast


def move(node, place):
    """The node's data lies on that disk from now on."""
    node.kill()
    subprocess.run(["cp", "-a", node.data(), place / "node"], check=True)
    subprocess.run(["rm", "-rf", node.data()], check=True)
    node.data().symlink_to(place / "node")
    node.start()
    eventually("it is back", node.status)
