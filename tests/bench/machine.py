"""The machine that is measured, what it has used, and a place for data on its disk."""

import argparse
import concurrent.futures
import os
import pathlib
import platform
import resource
import sys
import time

from cluster import Failure, percentile, raise_descriptor_limit

PROBE_COUNT, PROBE_SIZE = 500, 4096
MEMORY_FILE_SYSTEMS = ("tmpfs", "ramfs", "devtmpfs")


class Refusal(Exception):
    """Why there is nothing to measure."""


def file_system(directory):
    """The type of the file system that holds `directory`."""
    path, best, kind = os.path.realpath(directory), "", "unknown"
    with open("/proc/self/mounts", encoding="utf-8") as mounts:
        for line in mounts:
            _, point, type_, *_ = line.split()
            point = point.replace("\\040", " ")
            inside = path == point or path.startswith(point.rstrip("/") + "/")
            if inside and len(point) >= len(best):
                best, kind = point, type_
    return kind


def processor():
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        for line in file:
            if line.startswith("model name"):
                return line.partition(":")[2].strip()
    return platform.machine()


def ended_cpu_seconds():
    """Processor time of the programs that this one has started and that have ended: those that load the stores."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def probe_disk(directory, files=1):
    """Seconds of writes of 4 KiB with fdatasync: PROBE_COUNT into each of so many files that are there, all at once."""
    with concurrent.futures.ThreadPoolExecutor(files) as pool:
        return sum(pool.map(_probe_file, [directory / f"probe-{os.getpid()}-{i}" for i in range(files)]), [])


def _probe_file(file):
    block, times = os.urandom(PROBE_SIZE), []
    number = os.open(file, os.O_RDWR | os.O_CREAT | os.O_TRUNC, 0o600)
    try:
        os.pwrite(number, bytes(PROBE_COUNT * PROBE_SIZE), 0)
        os.fsync(number)
        for i in range(PROBE_COUNT):
            began = time.perf_counter()
            os.pwrite(number, block, i * PROBE_SIZE)
            os.fdatasync(number)
            times.append(time.perf_counter() - began)
    finally:
        os.close(number)
        file.unlink()
    return times


def machine_sentence(directory):
    times = probe_disk(directory)
    linux = ".".join(platform.release().split(".")[:2])
    return (f"{processor()}, {os.cpu_count()} cores, Linux {linux}, {file_system(directory)}; "
            f"a 4 KiB write and fdatasync takes {percentile(times, 0.5) * 1e3:.2f} ms "
            f"(p99 {percentile(times, 0.99) * 1e3:.2f} ms)")


def describe_machine(directory):
    print(f"machine   {machine_sentence(directory)}", flush=True)


def _whole(path):
    return pathlib.Path(path).resolve()


def measure_build(description):
    """A parser for measurements of one build."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=_whole, default="build")
    parser.add_argument("--dir", help="where data goes, on a disk (the build directory)")
    return parser


def compare_builds(description, keys):
    """A parser for measurements of one build, or two in turns, with so many keys."""
    parser = measure_build(description)
    parser.add_argument("--than", type=_whole, help="another build directory")
    parser.add_argument("--keys", type=int, default=keys, help="(%(default)s)")
    return parser


def find_directory(wanted, build):
    """A place on a real disk: on tmpfs a flush costs nothing, and every number would be a lie."""
    directory = pathlib.Path(wanted or build).resolve()
    if not directory.is_dir():
        raise Refusal(f"--dir '{directory}' is not a directory")
    kind = file_system(directory)
    if kind in MEMORY_FILE_SYSTEMS:
        raise Refusal(f"'{directory}' is on {kind}, where nothing is durable: "
                      "name a directory on a disk with --dir")
    return directory


def run(measure, options):
    """Name the machine and let measure(options, directory) print the rest. Returns the exit code: that of `measure`, if
    it has one."""
    raise_descriptor_limit()
    try:
        directory = find_directory(options.dir, options.build)
        describe_machine(directory)
        return measure(options, directory) or 0
    except (Refusal, Failure) as error:
        print(f"{pathlib.Path(sys.argv[0]).name}: {error}", file=sys.stderr)
        return 2
