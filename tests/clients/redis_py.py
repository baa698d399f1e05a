"""What programs do with redis-py, at the port that is given. Ends with an exception if something differs."""

import sys

import redis
from redis.sentinel import Sentinel

port = int(sys.argv[1])
client = redis.Redis(port=port, decode_responses=True)

assert client.set("name", "first", ex=100, nx=True)
assert client.set("name", "second", nx=True) is None
assert client.set("name", "second", get=True, keepttl=True) == "first"
assert 0 < client.ttl("name") <= 100
assert client.mget("name", "nobody") == ["second", None]
assert [client.incr("count"), client.incr("count", 5), client.incrbyfloat("count", 0.5)] == [1, 6, 6.5]

with client.pipeline(transaction=False) as pipeline:
    for i in range(500):
        pipeline.set(f"many:{i}", i)
        pipeline.get(f"many:{i}")
    assert pipeline.execute()[1::2] == [str(i) for i in range(500)]
assert len(set(client.scan_iter("many:*"))) == 500

with client.pipeline() as pipeline:
    assert pipeline.set("n", 1).incr("n").get("n").execute() == [True, 2, "2"]


def double(pipeline):
    value = int(pipeline.get("n"))
    pipeline.multi()
    pipeline.set("n", 2 * value)


assert client.transaction(double, "n") == [True]
with client.pipeline() as pipeline:
    pipeline.watch("n")
    client.set("n", "changed")
    pipeline.multi()
    try:
        pipeline.set("n", "lost").execute()
        raise AssertionError("a key that is watched has changed")
    except redis.WatchError:
        assert client.get("n") == "changed"

with client.lock("lock", timeout=10) as lock:
    assert lock.owned() and not client.lock("lock", timeout=10).acquire(blocking=False)
    assert lock.extend(10)
assert client.lock("lock", timeout=10).acquire(blocking=False)
add = client.register_script("return redis.call('incrby', KEYS[1], ARGV[1])")
client.script_flush()
assert add(keys=["by-script"], args=[2]) == 2
with client.pipeline() as pipeline:
    add(keys=["by-script"], args=[3], client=pipeline)
    assert pipeline.get("by-script").execute() == [5, "5"]

assert client.info()["loading"] == 0
assert client.info("replication")["role"] == "master"
assert client.config_get("appendonly") == {"appendonly": "yes"}
assert client.client_setname("me") and client.client_info()["name"] == "me"
other = redis.Redis(port=port)
assert str(other.client_id()) in [one["id"] for one in client.client_list()]
assert client.client_kill_filter(_id=other.client_id()) == 1
assert other.ping(), "it connects again"
assert client.command_getkeys("MSET", "a", 1, "b", 2) == ["a", "b"]
try:
    client.geopos("places", "a")
    raise AssertionError("there are no geo commands")
except redis.ResponseError as error:
    assert str(error).startswith("unknown command 'GEOPOS'")

with client.pubsub(ignore_subscribe_messages=True) as listener:
    listener.subscribe("news", "other")
    listener.psubscribe("n*")
    while not listener.subscribed or len(client.pubsub_channels()) < 2 or client.pubsub_numpat() < 1:
        listener.get_message(timeout=0.1)
    assert client.pubsub_numsub("news", "nobody") == [("news", 1), ("nobody", 0)]
    assert client.publish("news", "hello") == 2
    heard = []
    while len(heard) < 2:
        heard += filter(None, [listener.get_message(timeout=5)])
    assert [(one["type"], one["channel"], one["data"]) for one in heard] == [
        ("message", "news", "hello"), ("pmessage", "news", "hello")]

sentinel = Sentinel([("127.0.0.1", port)], socket_timeout=5)
leader = sentinel.master_for("mymaster", decode_responses=True)
assert leader.set("by", "sentinel") and client.get("by") == "sentinel"

one = redis.Redis.from_url(f"redis://127.0.0.1:{port}/1", decode_responses=True)
assert one.set("by", "url") and client.get("by") == "sentinel"
assert sentinel.master_for("mymaster", db=1, decode_responses=True).get("by") == "url"
assert one.flushdb() and client.exists("by")
