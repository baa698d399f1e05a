"""Increments a key through redis-py and its Sentinels, at each HOST:PORT that is given. Once a line comes in, it counts how
long it takes until that works again, in seconds."""

import sys
import time

import redis
from redis.sentinel import Sentinel

nodes = [(host, int(port)) for host, port in (place.split(":") for place in sys.argv[1:])]
client = Sentinel(nodes, socket_timeout=1).master_for("mymaster")
client.incr("n")
print("ready", flush=True)
sys.stdin.readline()
began = time.monotonic()
while True:
    try:
        client.incr("n")
        break
    except redis.RedisError:
        time.sleep(0.01)
print(time.monotonic() - began)
