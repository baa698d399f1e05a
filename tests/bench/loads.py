"""The programs that load a store; what they find has the same names: rate, p50_ms, p99_ms, p999_ms, max_ms."""

import json
import re
import subprocess

from cluster import HOST, Failure

KEYS, VALUE_SIZE = 100_000, 128
REDIS_BENCHMARK_SECONDS_MAX = 600


def _output(command, seconds_max=None):
    words = " ".join(map(str, command))
    try:
        done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              timeout=seconds_max, text=True)
    except subprocess.TimeoutExpired:
        raise Failure(f"`{words}` takes longer than {seconds_max} s") from None
    if done.returncode != 0:
        raise Failure(f"`{words}` ends with {done.returncode}: {done.stderr}{done.stdout}")
    return done.stdout


def _bench(build, *options):
    """It ends by itself, whatever the servers do."""
    return json.loads(_output([build / "tests" / "bench" / "raftkv-bench", "--json", "--keys", KEYS,
                               "--value-size", VALUE_SIZE, *options]))


def raftkv_bench(build, config, *options):
    """Load the cluster of this server.json by the text protocol."""
    return _bench(build, "--config", config, *options)


def resp_bench(build, port, *options, host=HOST):
    """Load whatever speaks RESP there. Its keys are others than those of redis-benchmark, whose values it would take
    for wrong ones."""
    return _bench(build, "--resp", "--servers", f"{host}:{port}", "--key-size", 17, *options)


def redis_benchmark(port, mode, connections, depth, value_size, keys, requests, authority=None):
    """`mode`: one of its tests. `authority`: the file of who has signed the server's certificate; then it speaks TLS."""
    text = _output(["redis-benchmark", "-h", HOST, "-p", port, "-c", connections, "-P", depth, "-d", value_size,
                    "-r", keys, "-n", requests, "--precision", 3,
                    *(["--tls", "--cacert", authority] if authority else []), "-t", mode], REDIS_BENCHMARK_SECONDS_MAX)
    shares = [(float(share), float(ms)) for share, ms in re.findall(r"([\d.]+)% <= ([\d.]+) milliseconds", text)]
    rate = re.search(r"throughput summary: ([\d.]+)", text)
    if rate is None or not shares:
        raise Failure(f"redis-benchmark says something else than it used to: {text}")
    names = re.search(r"\n +(avg .*)\n +(.*)\n", text)
    summary = dict(zip(names.group(1).split(), map(float, names.group(2).split())))
    return {"rate": float(rate.group(1)), "p50_ms": summary["p50"], "p99_ms": summary["p99"],
            "p999_ms": next(ms for share, ms in shares if share >= 99.9), "max_ms": summary["max"]}
