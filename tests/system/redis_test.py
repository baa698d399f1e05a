#!/usr/bin/env python3
"""The same commands, drawn by chance, to a real Redis and to raftkv: the same answers, byte for byte.

What may differ stands in `same()`, and in docs/redis/differences.md.

RAFTKV_TEST_KEY chooses the commands, RAFTKV_COMMANDS how many."""

import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tempfile

from cluster import CALM, EXIT_SKIPPED, HOST, Cluster, Connection, check, eventually, free_ports, run
from resp import Resp, parse, serves

COMMANDS = int(os.environ.get("RAFTKV_COMMANDS", "20000"))
KEYS = [f"k{i}" for i in range(12)] + ["{a}1", "{a}2", "", "a b", "\r\n"]
NUMBERS = [0, 1, -1, 2, 7, 10, 100, -100, 2**31, 2**63 - 1, -2**63]
WORDS = ["", "a", "hello", "12", "-7", "3.5", " 5", "0012", "9223372036854775807", "x" * 300, "\0\xff", b"\0\xff\xfe"]
TYPES = {"h": "hash", "s": "set", "l": "list", "z": "zset", "x": "stream"}
TYPED = [letter + str(number) for letter in TYPES for number in (1, 2, 3)]  # keys that mostly have such a value
SCORES = [0, 1, 2, 3, 3, 7, -1, 12, "0.5", "-2.25", "1e3", "inf", "-inf"]
ODD_SCORES = ["x", "", "-0", "0.1", "+inf", "infinity", "nan", "5e-324", "-1.7976931348623157e308", "9007199254740993",
              "0.30000000000000004", "12345678.901234567", "1e400", "1e-400", "0x10", " 1", "1 ", "(1"]
# What stands in commands about collections, where it belongs or not.
NOISE = """NX XX GT LT CH INCR WITHSCORES WITHVALUES LIMIT COUNT RANK MAXLEN WEIGHTS AGGREGATE SUM BYSCORE BYLEX REV
    LEFT RIGHT BEFORE MIN MATCH [a (a - + 0 1 -1 2 99 x""".split()

# Each carries out the command that it is given.
SCRIPTS = [
    "return redis.call(unpack(ARGV))",
    "return redis.pcall(unpack(ARGV))",
    "redis.call('SET', 'k1', 'script') return {redis.pcall(unpack(ARGV)), redis.call('GET', 'k1')}",
    "local ok, answer = pcall(redis.call, unpack(ARGV)) return {ok, type(answer), answer}",
]


class Garbled(list):
    """A command with mistakes."""


class Draw:
    """Commands that mean something most of the time, and nothing now and then."""

    def __init__(self, key):
        self.random = random.Random(key)
        self.entries = 0

    def key(self):
        return self.random.choice(TYPED if self.random.random() < 0.03 else KEYS)

    def small(self):
        """A key of which the value stays a small number."""
        return self.random.choice(["small1", "small2"])

    def collection(self, letter):
        """A key that mostly has a hash (h), a set (s), a list (l) or a sorted set (z)."""
        if self.random.random() < 0.08:
            return self.random.choice(TYPED + KEYS)
        return letter + str(self.random.randint(1, 3))

    def field(self):
        """Of a hash, or a member of a set: some are long."""
        number = self.random.randrange(60)
        return WORDS[number] if number < len(WORDS) else f"field{number}"

    def fields(self, most=6):
        return [self.field() for _ in range(self.random.choice([1, 1, 2, most, 40]))]

    def score(self):
        return self.random.choice(ODD_SCORES if self.random.random() < 0.1 else SCORES)

    def weight(self):
        """Where 0 meets an infinity, an intersection of Redis depends on which set is the smaller."""
        score = self.score()
        return 2 if score in (0, "-0") or "inf" in str(score) else score

    def bounds(self):
        ends = [self.random.choice(["-inf", "(1", 1, 0, 2]), self.random.choice(["+inf", "(3", 3, 7, "(12"])]
        if self.random.random() < 0.1:
            ends[self.random.randrange(2)] = self.random.choice(ODD_SCORES + ["(", "(-inf", "((1", "[1"])
        return ends if self.random.random() < 0.8 else ends[::-1]

    def names(self):
        """Ends of a range of names."""
        ends = [self.random.choice(["-", "[field2", "(field1", "[", "(", b"[\0\xff\xfe"]),
                self.random.choice(["+", "(field40", "[field50", "[x", b"(\xff"])]
        if self.random.random() < 0.1:
            ends[self.random.randrange(2)] = self.random.choice(["x", "", "-a", "+a", "--"])
        return ends if self.random.random() < 0.8 else ends[::-1]

    def limit(self):
        return self.random.choice([[], [], ["LIMIT", 1, 2], ["LIMIT", 0, -1], ["LIMIT", -1, 5], ["LIMIT", 5, 0],
                                   ["LIMIT", 2**62, 3], ["LIMIT", 3, 2**62], ["LIMIT", 1, -2**62], ["LIMIT", 2**63, 1]])

    def combined(self):
        """Sorted sets, or sets, and how their scores are joined. Redis adds those of three in another order."""
        count = self.random.choice([1, 2, 2, 2, 3])
        options = [["WEIGHTS", *(self.weight() for _ in range(count))],
                   ["AGGREGATE", self.random.choice(["sum", "MIN", "max", "x"] if count < 3 else ["MIN", "max"])]]
        return [count, *(self.collection(self.random.choice("zzs")) for _ in range(count)),
                *sum(self.random.sample(options, self.random.randrange(3)) if count < 3 else options[1:], [])]

    def many(self):
        """Thousands of elements for a collection."""
        letter = self.random.choice("hslz")
        count, first = self.random.randint(500, 3000), self.random.randrange(3000)
        names = [f"field{first + i}" for i in range(count)]
        self.random.shuffle(names)
        if letter in "hz":
            names = sum(([name, i % 50] if letter == "h" else [i % 50, name] for i, name in enumerate(names)), [])
        name = {"h": "HSET", "s": "SADD", "l": "RPUSH", "z": "ZADD"}[letter]
        return [name, letter + str(self.random.randint(1, 3)), *names]

    def garbled(self, command):
        """A word is missing, too many, or another one."""
        place, words = self.random.randrange(1, len(command) + 1), self.random.choice([[], NOISE, NOISE, command[1:]])
        words = command[:place] + self.random.sample(words, bool(words)) + command[place + self.random.randrange(2):]
        # Redis refuses some options that are there twice, and raftkv others.
        return Garbled(command if any(words.count(word) > 1 for word in NOISE if word.isupper()) else words)

    def id(self):
        """Of an entry that may be there. All are of a time to come, so that `*` is the next one."""
        ms = 4_000_000_000_000 + self.entries - self.random.choice([0, 1, 2, 5, 20])
        return self.random.choice([f"{ms}-1", f"{ms}-1", f"{ms}-{self.random.randint(0, 3)}", ms])

    def new_id(self):
        self.entries += 1
        ms = 4_000_000_000_000 + self.entries
        return self.random.choice([f"{ms}-1", f"{ms}-1", f"{ms}-*", ms, self.id(), "0-0", "x"])

    def trimming(self):
        return self.random.choice([["MAXLEN", 5], ["MAXLEN", "=", 20], ["MINID", self.id()], ["MINID", "=", self.id()],
                                   ["MAXLEN", -1], ["MAXLEN", 3, "LIMIT", 2], ["MAXLEN", 9, "MINID", 3], ["LIMIT", 4]])

    def group(self):
        return self.random.choice(["workers", "workers", "others", ""])

    def consumer(self):
        return self.random.choice(["ada", "bob", "eve", "x" * 200])

    def entry(self):
        return sum(([field, self.word()] for field in self.fields(3)), [])

    def word(self):
        return self.random.choice(WORDS)

    def number(self):
        return self.random.choice(NUMBERS) if self.random.random() < 0.3 else self.random.randint(-20, 40)

    def some(self, draw, most=4):
        return [draw() for _ in range(self.random.randint(1, most))]

    def time(self):
        """Far enough away that no key dies while it is looked at; or past."""
        option = self.random.choice(["EX", "PX", "EXAT", "PXAT"])
        seconds = {"EX": 1000, "PX": 1000_000, "EXAT": 4_000_000_000, "PXAT": 4_000_000_000_000}[option]
        return [option, seconds + self.random.randint(0, 50) * (1000 if option[0] == "P" else 1)]

    def set_options(self):
        options = []
        for option in ["NX", "XX", "GET", "KEEPTTL"]:
            if self.random.random() < 0.15:
                options.append(option)
        if self.random.random() < 0.2:
            options += self.time()
        if self.random.random() < 0.02:
            options.append("ZZ")
        return options

    def bit_field(self):
        """Of BITFIELD: what is to be done to one."""
        draw = self.random
        kind = draw.choice(["i1", "u1", "i8", "u8", "i5", "u13", "i64", "u63", "u64", "i0", "x3"])
        where = [kind, draw.choice([0, 3, 8, 100, "#0", "#2", -1, "#x"])]
        number = max(self.number(), -2**62)  # Redis takes a lower one for a large one
        return draw.choice([["GET", *where], ["SET", *where, number], ["INCRBY", *where, number],
                            ["OVERFLOW", draw.choice(["WRAP", "SAT", "FAIL", "X"])]])

    def command(self):
        draw = self.random
        rows = [
            lambda: ["SET", self.key(), self.word(), *self.set_options()],
            lambda: ["SET", self.key(), self.number()],
            lambda: ["GET", self.key()],
            lambda: ["MGET", *self.some(self.key)],
            lambda: ["MSET", *sum(([self.key(), self.word()] for _ in range(draw.randint(1, 3))), [])],
            lambda: ["MSETNX", *sum(([self.key(), self.word()] for _ in range(draw.randint(1, 2))), [])],
            lambda: [draw.choice(["DEL", "UNLINK", "EXISTS", "TOUCH"]), *self.some(self.key)],
            lambda: [draw.choice(["INCR", "DECR"]), self.key()],
            lambda: [draw.choice(["INCRBY", "DECRBY"]), self.key(), self.number()],
            # Redis adds floating-point numbers, which are exact as long as they are small.
            lambda: ["INCRBYFLOAT", self.small(), draw.choice(["0.5", "-1.25", "0.1", "1e-3", ".5", "-0", "3"])],
            lambda: ["SET", self.small(), draw.choice(["0.1", "-3.25", "7", "1e0", "0", "", " 5", "hello"])],
            lambda: ["INCRBYFLOAT", self.key(), draw.choice(["x", "", " 1", "nan", "1 "])],
            lambda: ["APPEND", self.key(), self.word()],
            lambda: ["STRLEN", self.key()],
            lambda: [draw.choice(["GETRANGE", "SUBSTR"]), self.key(), self.number(), self.number()],
            lambda: ["SETRANGE", self.key(), draw.choice([0, 3, 20, -1, 2**40]), self.word()],
            lambda: ["SETBIT", self.key(), draw.choice([0, 5, 7, 8, 100, -1, 2**40]), draw.choice([0, 1, 2])],
            lambda: ["GETBIT", self.key(), draw.choice([0, 5, 7, 8, 100, 2**30])],
            lambda: ["BITCOUNT", self.key(), *draw.choice([[], [0, -1], [1, 3, "BIT"], [1, 3, "BYTE"]])],
            lambda: ["BITPOS", self.key(), draw.choice([0, 1, 2]), *draw.choice([[], [0], [0, -1], [1, 9, "BIT"]])],
            lambda: ["BITOP", draw.choice(["AND", "OR", "XOR", "NOT", "NOR"]), self.key(), *self.some(self.key, 3)],
            lambda: [draw.choice(["BITFIELD", "BITFIELD", "BITFIELD_RO"]), self.key(), *sum(self.some(self.bit_field), [])],
            lambda: ["LCS", self.key(), self.key(), *draw.choice([[], ["LEN"], ["IDX"], ["IDX", "WITHMATCHLEN"],
                                                                  ["IDX", "MINMATCHLEN", 2], ["LEN", "IDX"], ["X"]])],
            lambda: [draw.choice(["HSET", "HMSET"]), self.collection("h"),
                     *sum(([field, self.word()] for field in self.fields()), [])],
            lambda: ["HSETNX", self.collection("h"), self.field(), self.word()],
            lambda: [draw.choice(["HGET", "HEXISTS", "HSTRLEN"]), self.collection("h"), self.field()],
            lambda: [draw.choice(["HDEL", "HMGET"]), self.collection("h"), *self.fields()],
            lambda: [draw.choice(["HGETALL", "HKEYS", "HVALS", "HLEN"]), self.collection("h")],
            lambda: ["HINCRBY", self.collection("h"), self.field(), self.number()],
            lambda: ["HINCRBYFLOAT", "small", draw.choice(["a", "b"]), draw.choice(["0.5", "-1.25", "1e-3", "x", " 1"])],
            lambda: ["HRANDFIELD", self.collection("h"), draw.choice([0, 10_000, "x"]), *draw.choice([[], ["WITHVALUES"]])],
            lambda: [draw.choice(["SADD", "SADD", "SREM", "SMISMEMBER"]), self.collection("s"), *self.fields()],
            lambda: ["SISMEMBER", self.collection("s"), self.field()],
            lambda: [draw.choice(["SMEMBERS", "SCARD"]), self.collection("s")],
            lambda: [draw.choice(["SPOP", "SRANDMEMBER"]), self.collection("s"), draw.choice([0, 10_000, "x"])],
            lambda: ["SMOVE", self.collection("s"), self.collection("s"), self.field()],
            lambda: [draw.choice(["SINTER", "SUNION", "SDIFF"]), *self.some(lambda: self.collection("s"), 3)],
            lambda: [draw.choice(["SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"]), self.collection("s"),
                     *self.some(lambda: self.collection("s"), 3)],
            lambda: ["SINTERCARD", draw.choice([1, 2, 2, 0, "x"]), self.collection("s"), self.collection("s"),
                     *draw.choice([[], ["LIMIT", 2], ["LIMIT", 0], ["LIMIT", -1]])],
            # One member: what comes by chance is always this one.
            lambda: ["SADD", "one", "member"],
            lambda: [draw.choice(["SPOP", "SRANDMEMBER"]), "one"],
            lambda: ["SRANDMEMBER", "one", draw.choice([1, 5, -3])],
            lambda: [draw.choice(["LPUSH", "RPUSH", "RPUSH", "LPUSHX", "RPUSHX"]), self.collection("l"), *self.fields()],
            lambda: [draw.choice(["LPOP", "RPOP"]), self.collection("l"),
                     *draw.choice([[], [], [2], [0], [30], [2**62], [-1], ["x"]])],
            lambda: ["LLEN", self.collection("l")],
            lambda: ["LINDEX", self.collection("l"), self.number()],
            lambda: ["LRANGE", self.collection("l"), self.number(), self.number()],
            lambda: ["LTRIM", self.collection("l"), draw.choice([0, 1, -100, self.number()]), draw.choice([-1, -2, 100, 3])],
            lambda: ["LSET", self.collection("l"), self.number(), self.field()],
            lambda: ["LREM", self.collection("l"), draw.choice([0, 1, -1, 3, -3, -2**63, "x"]), self.field()],
            lambda: ["LINSERT", self.collection("l"), draw.choice(["BEFORE", "after", "X"]), self.field(), self.field()],
            lambda: ["LPOS", self.collection("l"), self.field(), *sum(draw.sample(
                [["RANK", draw.choice([1, 2, -1, -2, 0, 2**62])], ["COUNT", draw.choice([0, 1, 2, 2**62, -1])],
                 ["MAXLEN", draw.choice([0, 5, 30, 2**62, -1])], ["COUNT"]], draw.choice([0, 1, 1, 2, 3])), [])],
            lambda: ["LMOVE", self.collection("l"), self.collection("l"), draw.choice(["LEFT", "right"]),
                     draw.choice(["left", "RIGHT", "X"])],
            lambda: ["RPOPLPUSH", self.collection("l"), self.collection("l")],
            lambda: ["LMPOP", draw.choice([1, 2, 2, 3, 0, "x"]), self.collection("l"), self.collection("l"),
                     draw.choice(["LEFT", "RIGHT"]), *draw.choice([[], ["COUNT", 2], ["COUNT", 2**62], ["COUNT", 0]])],
            lambda: ["ZADD", self.collection("z"), *draw.sample(["NX", "XX", "GT", "LT", "CH", "CH"], draw.choice([0, 0, 1, 2])),
                     *sum(([self.score(), field] for field in self.fields()), [])],
            lambda: ["ZADD", self.collection("z"), *draw.choice([[], ["NX"], ["XX"], ["GT"], ["LT", "CH"]]), "INCR",
                     self.score(), self.field()],
            lambda: ["ZINCRBY", self.collection("z"), self.score(), self.field()],
            lambda: [draw.choice(["ZREM", "ZMSCORE"]), self.collection("z"), *self.fields()],
            lambda: [draw.choice(["ZSCORE", "ZRANK", "ZREVRANK"]), self.collection("z"), self.field()],
            lambda: ["ZCARD", self.collection("z")],
            lambda: [draw.choice(["ZCOUNT", "ZCOUNT", "ZREMRANGEBYSCORE"]), self.collection("z"), *self.bounds()],
            lambda: ["ZRANGE", self.collection("z"), self.number(), self.number(),
                     *draw.choice([[], ["REV"], ["WITHSCORES"], ["REV", "WITHSCORES"], ["LIMIT", 0, 1], ["LIMIT", 3, -1]])],
            lambda: ["ZREVRANGE", self.collection("z"), self.number(), self.number(), *draw.choice([[], ["WITHSCORES"]])],
            lambda: ["ZRANGE", self.collection("z"), *self.bounds(), "BYSCORE", *draw.choice([[], ["REV"]]), *self.limit(),
                     *draw.choice([[], ["WITHSCORES"]])],
            lambda: [draw.choice(["ZRANGEBYSCORE", "ZREVRANGEBYSCORE"]), self.collection("z"), *self.bounds(),
                     *draw.choice([[], ["WITHSCORES"]]), *self.limit()],
            # Names have an order where all scores are the same.
            lambda: ["ZADD", "names", *sum(([0, field] for field in self.fields()), [])],
            lambda: [draw.choice(["ZLEXCOUNT", "ZLEXCOUNT", "ZREMRANGEBYLEX"]), "names", *self.names()],
            lambda: [draw.choice(["ZRANGEBYLEX", "ZREVRANGEBYLEX"]), "names", *self.names(), *self.limit()],
            lambda: ["ZRANGE", "names", *self.names(), "BYLEX", *draw.choice([[], ["REV"], ["WITHSCORES"]]), *self.limit()],
            lambda: ["ZREMRANGEBYRANK", self.collection("z"), draw.choice([0, 3, -2, self.number()]), draw.choice([1, 4, -1])],
            lambda: [draw.choice(["ZPOPMIN", "ZPOPMAX"]), self.collection("z"),
                     *draw.choice([[], [], [2], [0], [30], [2**62], [-1], ["x"]])],
            lambda: ["ZMPOP", draw.choice([1, 2, 2, 0, "x"]), self.collection("z"), self.collection("z"),
                     draw.choice(["MIN", "MAX", "X"]), *draw.choice([[], ["COUNT", 2], ["COUNT", 2**62], ["COUNT", 0]])],
            lambda: ["ZRANDMEMBER", self.collection("z"), draw.choice([0, 10_000, "x"]), *draw.choice([[], ["WITHSCORES"]])],
            lambda: ["ZRANGESTORE", self.collection("z"), self.collection("z"), *draw.choice(
                [[0, 5], [2, -1, "REV"], [*self.bounds(), "BYSCORE", *draw.choice([[], ["REV"]]), *self.limit()]])],
            lambda: ["ZRANGESTORE", self.collection("z"), "names", *self.names(), "BYLEX", *self.limit()],
            lambda: [draw.choice(["ZUNIONSTORE", "ZINTERSTORE", "ZDIFFSTORE"]), self.collection("z"), *self.combined()],
            lambda: [draw.choice(["ZUNION", "ZINTER", "ZDIFF"]), *self.combined(), *draw.choice([[], ["WITHSCORES"]])],
            lambda: ["ZINTERCARD", draw.choice([1, 2, 2, 0, "x"]), self.collection("z"), self.collection(draw.choice("zs")),
                     *draw.choice([[], ["LIMIT", 2], ["LIMIT", 0], ["LIMIT", -1]])],
            lambda: ["XADD", self.collection("x"), *draw.choice([[], [], self.trimming()]), self.new_id(), *self.entry()],
            lambda: ["XADD", self.collection("x"), self.new_id(), *self.entry()],
            lambda: ["XADD", self.collection("x"), *draw.choice([[], self.trimming()]), "NOMKSTREAM", "*", *self.entry()],
            lambda: ["XTRIM", self.collection("x"), *self.trimming()],
            lambda: ["XDEL", self.collection("x"), *self.some(self.id)],
            lambda: ["XLEN", self.collection("x")],
            lambda: [draw.choice(["XRANGE", "XREVRANGE"]), self.collection("x"),
                     *draw.choice([["-", "+"], ["+", "-"], [self.id(), "+"], [f"({self.id()}", self.id()], ["x", "+"], ["-", f"({self.id()}"]]),
                     *draw.choice([[], [], ["COUNT", 2], ["COUNT", 0], ["COUNT", -1], ["COUNT"]])],
            lambda: ["XREAD", *draw.choice([[], ["COUNT", 2], ["COUNT", 0]]), "STREAMS", "x1", self.collection("x"),
                     self.id(), draw.choice(["$", "0", self.id()])],
            lambda: ["XSETID", self.collection("x"), f"{4_000_000_000_000 + self.entries}-9",
                     *draw.choice([[], [], ["ENTRIESADDED", 30, "MAXDELETEDID", "3-3"], ["ENTRIESADDED", 1]])],
            lambda: ["XINFO", draw.choice(["STREAM", "GROUPS"]), self.collection("x")],
            lambda: ["XGROUP", "CREATE", self.collection("x"), self.group(), draw.choice(["$", "0", self.id()]),
                     *draw.choice([[], [], ["ENTRIESREAD", 3], ["ENTRIESREAD"]])],
            lambda: ["XGROUP", "CREATE", "empty", self.group(), "$", "MKSTREAM"],
            lambda: [draw.choice(["XLEN", "XACK", "DEL", "XPENDING"]), "empty", self.group(), self.id()],
            lambda: ["XGROUP", "SETID", self.collection("x"), self.group(), draw.choice(["$", "0", self.id()])],
            lambda: ["XGROUP", "DELCONSUMER", self.collection("x"), self.group(), self.consumer()],
            lambda: ["XGROUP", "DESTROY", self.collection("x"), self.group()],
            lambda: ["XREADGROUP", "GROUP", self.group(), self.consumer(), *draw.choice([[], ["COUNT", 2], ["NOACK"]]),
                     "STREAMS", self.collection("x"), draw.choice([">", ">", ">", "0", self.id()])],
            lambda: ["XREADGROUP", "GROUP", self.group(), self.consumer(), "COUNT", 3, "STREAMS", "x1", "x2", ">", draw.choice([">", "0"])],
            lambda: ["XACK", self.collection("x"), self.group(), *self.some(self.id)],
            lambda: ["XPENDING", self.collection("x"), self.group(),
                     *draw.choice([[], ["-", "+", 10], ["IDLE", 10**8, "-", "+", 9], [self.id(), "+", 3, self.consumer()], ["-", "+"]])],
            lambda: ["XCLAIM", self.collection("x"), self.group(), self.consumer(), draw.choice([0, 10**8]), *self.some(self.id),
                     *draw.choice([[], ["JUSTID"], ["FORCE"], ["RETRYCOUNT", 5, "JUSTID"], ["IDLE", 10**9], ["TIME", 5, "FORCE"]])],
            lambda: ["XAUTOCLAIM", self.collection("x"), self.group(), self.consumer(), draw.choice([0, 10**8]),
                     draw.choice(["0", self.id(), "-"]), *draw.choice([[], ["COUNT", 2], ["JUSTID", "COUNT", 1], ["COUNT", 0]])],
            lambda: ["SETNX", self.key(), self.word()],
            lambda: ["SETEX", self.key(), draw.choice([1000, 0, -1, "x"]), self.word()],
            lambda: ["PSETEX", self.key(), draw.choice([1_000_000, 0]), self.word()],
            lambda: ["GETSET", self.key(), self.word()],
            lambda: ["GETDEL", self.key()],
            lambda: ["GETEX", self.key(), *draw.choice([[], ["PERSIST"], self.time(), ["EX"]])],
            lambda: [draw.choice(["EXPIRE", "PEXPIRE"]), self.key(), draw.choice([5_000_000, -1, 0, 2**62]),
                     *draw.choice([[], [], ["NX"], ["XX"], ["GT"], ["LT"], ["NX", "XX"], ["GT", "LT"], ["QQ"]])],
            lambda: [draw.choice(["EXPIREAT", "PEXPIREAT"]), self.key(), draw.choice([4_000_000_000_000, 1, -5])],
            lambda: [draw.choice(["TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME"]), self.key()],
            lambda: ["PERSIST", self.key()],
            lambda: ["TYPE", self.key()],
            lambda: [draw.choice(["RENAME", "RENAMENX"]), self.key(), self.key()],
            lambda: ["COPY", self.key(), self.key(), *draw.choice([[], ["REPLACE"], ["DB", 1],
                                                                   ["DB", 0, "REPLACE"], ["DB", 16]])],
            lambda: ["MOVE", self.key(), draw.choice([0, 1, 2, 2, 16, "x"])],
            lambda: ["SWAPDB", draw.choice([0, 1, 2]), draw.choice([0, 1, 2, 16])],
            lambda: ["KEYS", draw.choice(["*", "k?", "k[1-3]", "k[^1-3]", "*a*", "\\{a}1", "zz"])],
            lambda: ["DBSIZE"],
            lambda: ["RANDOMKEY"],
            lambda: ["ECHO", self.word()],
            lambda: ["PING", *draw.choice([[], ["a b"]])],
            lambda: ["SELECT", draw.choice([0, 0, 1, 2, 2])],
            lambda: [draw.choice(["GET", "SET", "MSET", "INCR", "EXPIRE", "GETRANGE"])],
            lambda: [draw.choice(["nonsense", "lpushhh"]), self.word()[:20]],
        ]
        if draw.random() < 0.002:
            return [draw.choice(["FLUSHALL", "FLUSHDB"]), *draw.choice([[], ["ASYNC"], ["nonsense"]])]
        if draw.random() < 0.002:
            return self.many()
        drawn = draw.choice(rows)()
        if draw.random() < 0.05 and re.match(r"(?!.RAND)([HLZ]|RP|S[ADIMRU])", drawn[0]) and "one" not in drawn:
            return self.garbled(drawn)
        return ["EVAL", draw.choice(SCRIPTS), 0, *drawn] if draw.random() < 0.1 else drawn

    def commands(self):
        """What one connection sends at once: a pipeline, or a transaction."""
        commands = [self.command() for _ in range(self.random.randint(1, 60))]
        if self.random.random() < 0.2:
            watched = [["WATCH", *self.some(self.key, 2)]] if self.random.random() < 0.3 else []
            return [*watched, ["MULTI"], *commands[:6], [self.random.choice(["EXEC", "EXEC", "DISCARD"])]]
        return commands + [self.about_connection()]

    def about_connection(self):
        return self.random.choice([
            ["CLIENT", "SETNAME", "me"], ["CLIENT", "SETNAME", "a b"], ["CLIENT", "GETNAME"],
            ["CLIENT", "KILL", "x:1"], ["CLIENT", "KILL", "ID", 99999], ["CLIENT", "NO-EVICT", "on"],
            ["COMMAND", "GETKEYS", "SET", "a", 1], ["COMMAND", "GETKEYS", "MSET", "a", 1, "b", 2],
            ["COMMAND", "GETKEYS", "PING", "x"], ["COMMAND", "GETKEYS", "nonsense", "x"],
            ["EXEC"], ["DISCARD"], ["UNWATCH"], ["CONFIG", "GET", "appendfsyn"], ["HELLO", "4"], ["AUTH", "a", "b"],
            ["FUNCTION", "FLUSH"]])


def same(command, ours, theirs):
    """Whether an answer is Redis's, but for what docs/redis/differences.md lists."""
    if b"NOGROUP " in ours:  # Redis names it
        ours, theirs = (re.sub(rb"(\$\d+\r\n|-)NOGROUP [^\r]*", b"+NOGROUP", answer) for answer in (ours, theirs))
    if ours == theirs:
        return True
    if command[0] == "EVAL":
        return same_in_script(command[3:], ours, theirs)
    name = command[0]
    if name[0] == "Z":
        ours, theirs = as_numbers(ours), as_numbers(theirs)
    if ours == theirs:
        return True
    if name in IN_ANY_ORDER and ours[:1] in (b"*", b"~", b"%"):
        return ours.partition(b"\r\n")[0] == theirs.partition(b"\r\n")[0] and in_order(command, ours) == in_order(command, theirs)
    if theirs.startswith((b"-WRONGTYPE", b"-ERR no such key")):  # raftkv reads all words before it looks for a key
        return ours.startswith(b"-ERR")
    has_several = isinstance(command, Garbled) or name == "LPOS" or "AGGREGATE" in command
    if has_several and theirs[:1] == b"-":  # of its mistakes, each names another
        return ours[:1] == b"-"
    if name == "LINDEX" and theirs in (b"$-1\r\n", b"_\r\n"):  # there is no list
        return ours.startswith(b"-ERR value is not")
    if name == "LCS" and b"must contain string" in theirs:  # in other words, or after another error
        return b"ERR " in ours or b"WRONGTYPE" in ours
    if name == "XREADGROUP" and theirs.startswith(b"-NOGROUP"):  # of two keys, each names another
        return ours.startswith(b"-WRONGTYPE")
    if name == "XPENDING" and ours[:1] == theirs[:1] == b"*" and len(command) > 3:  # time has passed
        ours, theirs = ([[*row[:2], row[3]] for row in parse(answer)] for answer in (ours, theirs))
        return ours == theirs
    if name == "XINFO":  # how Redis's tree looks
        # and consumers that have got nothing yet, which only later versions count
        ours, theirs = (re.sub(rb"(radix-tree-\w+|consumers)\r\n:\d+", rb"\1", answer) for answer in (ours, theirs))
        return ours == theirs
    if name == "RANDOMKEY":
        return ours[:1] == theirs[:1] == b"$"
    if name in ("TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME") and ours[:1] == theirs[:1] == b":":  # time has passed
        tolerance = 5000 if name[0] == "P" else 5
        return abs(int(ours[1:]) - int(theirs[1:])) <= tolerance and int(ours[1:]) > 0
    return False


def as_numbers(answer):
    """Scores by their value: Redis prints more digits than it needs, and knows a 0 below 0."""
    return re.sub(rb"(\$\d+\r\n|,)(-?(\d+(\.\d+)?(e[-+]\d+)?|inf))\r\n",
                  lambda found: b",%r\r\n" % (float(found[2]) + 0.0), answer)


IN_ANY_ORDER = ("KEYS HGETALL HKEYS HVALS HRANDFIELD SMEMBERS SINTER SUNION SDIFF SPOP SRANDMEMBER ZRANDMEMBER").split()


def in_order(command, answer):
    """The parts of an answer, sorted: of a map, the pairs."""
    parts = items(answer)
    if command[0] == "HGETALL" or command[-1] in ("WITHVALUES", "WITHSCORES") and parts and parts[0][:1] in b"$,":
        parts = list(zip(parts[::2], parts[1::2]))
    return sorted(parts)


def same_in_script(command, ours, theirs):
    """The same for the command's answer, wherever it stands in that of the script."""
    refusals = (re.sub(rb"^\$\d+\r\n(ERR|WRONG|NOGROUP)", rb"-\1", answer) for answer in (ours, theirs))  # as text
    if same(command, ours, theirs) or same(command, *refusals):
        return True
    pairs = list(zip(items(ours), items(theirs)))
    return ours[:1] == b"*" and len(items(ours)) == len(items(theirs)) and all(
        same_in_script(command, *pair) for pair in pairs)


def items(answer):
    """Of an array, as they are; of anything else, itself."""
    found = []
    rest = answer.partition(b"\r\n")[2] if answer[:1] in (b"*", b"~", b"%") else b""
    while rest:
        size = size_of(rest)
        found.append(rest[:size])
        rest = rest[size:]
    return found or [answer]


def size_of(answer):
    """Of the first answer in these bytes."""
    head = answer.index(b"\r\n") + 2
    count = int(answer[1:head]) if answer[:1] in b"$*%~" else -1
    if answer[:1] == b"$" and count >= 0:
        return head + count + 2
    for _ in range(2 * count if answer[:1] == b"%" else count):
        head += size_of(answer[head:])
    return head


def compare(ours, theirs, commands, what):
    """Ask both the same in one piece. What a transaction answers is compared command by command."""
    queued = []
    for command, mine, other in zip(commands, ours.ask_all(commands), theirs.ask_all(commands)):
        pairs = [(command, mine, other)]
        if command[0] == "EXEC" and len(items(mine)) == len(items(other)) == len(queued):
            pairs = zip(queued, items(mine), items(other))
        for asked, one, another in pairs:
            check(same(asked, one, another),
                  f"{what}: {asked!r} is answered by {one!r}, and by Redis {another!r}")
        queued = queued + [command] if mine == b"+QUEUED\r\n" else []


def scan(client, *options, of=("SCAN",)):
    """All keys, or elements, each once."""
    cursor, keys = b"0", []
    while True:
        cursor, found = client.value(*of, cursor, *options)
        if of[0] in ("HSCAN", "ZSCAN"):
            found = zip(found[::2], found[1::2] if of[0] == "HSCAN" else map(float, found[1::2]))
        keys += found
        if cursor == b"0":
            return sorted(set(keys))


def compare_scans(ours, theirs, draw, what):
    types = [["TYPE", name] for name in ["string", *TYPES.values()]]
    options = draw.random.choice([[], ["COUNT", 1], ["MATCH", "k*"], *types])
    check(scan(ours, *options) == scan(theirs, *options), f"{what}: SCAN {options} finds the keys that Redis finds")
    for key in TYPED:
        options = draw.random.choice([["COUNT", 100], ["COUNT", 10**9], ["COUNT", 7], ["MATCH", "*1*"], ["MATCH", "field2"]])
        of = (f"{key[0].upper()}SCAN", key)
        if key[0] in "hsz" and ours.value("TYPE", key) == TYPES[key[0]]:
            check(scan(ours, *options, of=of) == scan(theirs, *options, of=of), f"{what}: {of} {options} finds all")


def renew_keys(ours, theirs, draw, what):
    """Keys of another type than they should have would answer WRONGTYPE for good. One dies of age."""
    wrong = [key for key in TYPED if theirs.value("TYPE", key) not in (TYPES[key[0]], "none")]
    old = draw.random.choice(TYPED + KEYS)
    compare(ours, theirs, [["DEL", "none", *wrong], ["PEXPIRE", old, 1]], what)
    eventually("a key dies of age", lambda: [client.value("EXISTS", old) for client in (ours, theirs)] == [0, 0])


LIKE_REDIS = {"ValueBytes": 1 << 20}  # its proto-max-bulk-len


class Redis:
    """A server of our own, that keeps nothing."""

    def __init__(self, port):
        self.folder = tempfile.mkdtemp(prefix="raftkv-redis-")
        self.port = port
        self.process = subprocess.Popen(
            ["redis-server", "--port", str(port), "--bind", HOST, "--save", "", "--appendonly", "no",
             "--dir", self.folder, "--databases", "16", "--proto-max-bulk-len", "1048576",
             "--slowlog-log-slower-than", "-1"],
            stdout=subprocess.DEVNULL)
        eventually("redis-server answers", lambda: serves(port))

    def __enter__(self):
        return self

    def __exit__(self, *_error):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)


def interrupted(draw, ours, theirs, what):
    """A transaction of one connection, with a command of another between WATCH and EXEC."""
    watched = ["WATCH", *draw.some(draw.key, 2)]
    compare(ours[0], theirs[0], [watched], what)
    compare(ours[1], theirs[1], [draw.command()], what)
    compare(ours[0], theirs[0], [["MULTI"], draw.command(), ["EXEC"]], f"{what}, {watched}")


def differential(build, version, nodes=1):
    draw = Draw(os.environ.get("RAFTKV_TEST_KEY", "1") + version)
    with Cluster(build, nodes, {**CALM, "HeartbeatMs": 250}, limits=LIKE_REDIS) as cluster, Redis(free_ports(1)[0]) as redis:
        leader = cluster.start()
        port = (cluster.followers()[0] if nodes > 1 else leader).client_port
        ours, theirs = ([Resp(p) for _ in range(3)] for p in (port, redis.port))
        for client in ours + theirs:
            client.ask("HELLO", version)
        done = 0
        while done < COMMANDS // 3:
            what = f"RESP {version}, command {done}"
            which = draw.random.randrange(3)
            commands = draw.commands()
            compare(ours[which], theirs[which], commands, what)
            done += len(commands)
            if draw.random.random() < 0.1:
                interrupted(draw, ours, theirs, what)
            if draw.random.random() < 0.1:
                renew_keys(ours[which], theirs[which], draw, what)
            if draw.random.random() < 0.02:
                compare_scans(ours[which], theirs[which], draw, what)


def hyperloglogs_have_the_bytes_of_redis(build):
    """At a follower: counts, bytes, events and errors. Redis's PFCOUNT of one key would write its cache."""
    chance = random.Random(os.environ.get("RAFTKV_TEST_KEY", "1"))
    keys = ["p0", "p1", "p2", "p3"]
    dense = b"HYLL" + bytes(11) + b"\x80"
    with Cluster(build, 3, {**CALM, "HeartbeatMs": 250}, limits=LIKE_REDIS) as cluster, Redis(free_ports(1)[0]) as redis:
        cluster.start()
        ports = cluster.followers()[0].client_port, redis.port
        ours, theirs = (Resp(port) for port in ports)

        def both(*commands):
            for command, one, other in zip(commands, ours.ask_all(commands), theirs.ask_all(commands)):
                check(one == other, f"{str(command):.200} is answered by {one!r:.200}, and by Redis {other!r:.200}")

        def elements(count):
            return [chance.randbytes(chance.randrange(20)) for _ in range(count)]

        def packed(registers):
            bits = "".join(f"{register:06b}" for register in reversed(registers))
            return int(bits, 2).to_bytes(len(bits) // 8, "little")

        for _ in range(25):  # in small steps across the change from sparse to dense
            both(["PFADD", "grows", *elements(100)], ["GET", "grows"], ["PFCOUNT", "grows", "none"])
        both(["STRLEN", "grows"], ["PFADD", "grows", *elements(50000)], ["PFCOUNT", "grows", "none"], ["GET", "grows"])
        for _ in range(300):
            key, others = chance.choice(keys), chance.sample(keys, chance.randrange(3))
            add = ["PFADD", key, *elements(chance.choice([0, 1, 5, 60, 600]))]
            script = "return {redis.call('pfadd', KEYS[1], 'a'), redis.call('pfcount', KEYS[1], 'none')}"
            both(*chance.choice([[add], [add], [["PFMERGE", key, *others]], [["DEL", key]], [["EVAL", script, 1, key]],
                                 [["MULTI"], add, ["PFCOUNT", key, "none"], ["EXEC"]]]),
                 ["GET", key], ["PFCOUNT", "none", key, *others])
        for count in (0, 3, 900, 9000):  # a value of Redis's, with its cached count, goes on counting
            theirs.ask_all([["DEL", "k"], ["PFADD", "k", *elements(count)], ["PFCOUNT", "k"]])
            both(["SET", "k", parse(theirs.ask_all([["GET", "k"]])[0]), "EX", 1000], ["PFCOUNT", "k"],
                 ["PFADD", "k", *elements(9)], ["GET", "k"], ["PFCOUNT", "k"], ["PERSIST", "k"])
        header = b"HYLL\1" + bytes(10) + b"\x80"
        for value in (b"", b"text", header[:15], b"HYLL\2" + header[5:], b"HYLL\0" + header[5:], header, header + b"\0"):
            both(["SET", "k", value], ["PFCOUNT", "k"], ["PFMERGE", "p0", "k"], ["PFADD", "k", "a"], ["GET", "k"],
                 ["EVAL", "return redis.pcall('pfcount', KEYS[1]).err", 1, "k"])
        both(["SET", "k", header + b"\x7f\xff\x80"], ["PFCOUNT", "k"], ["PFMERGE", "k"], ["RPUSH", "l", "a"],
             ["PFADD", "l"], ["PFCOUNT", "p0", "l"], ["PFMERGE", "p0", "l"], ["PFADD"], ["PFCOUNT"], ["PFMERGE"])
        # Registers that no test can reach by PFADD. 51 is saturated, and the count ignores higher ones.
        for fours in range(1, 2750, 11):  # the counts stay below 2^63, and have all 53 bits
            both(["SET", "k", dense + packed([51] * 4) * fours + packed([48] * 4) * (4096 - fours)], ["PFCOUNT", "k", "none"])
        for values in (range(64), range(30, 64), [0, 51], [1, 63]):
            both(["SET", "k", dense + packed(chance.choices(values, k=16384))], ["PFCOUNT", "k", "none"],
                 ["PFADD", "k", *elements(99)], ["DEL", "p0"], ["PFMERGE", "p0", "k"], ["GET", "p0"])
        for runs in (b"\xff" * 4096, b"\x40\0" * 16384, b"\x83\x03" * 2048):  # sparse, and longer than a write makes it
            both(["SET", "k", header + runs], ["PFCOUNT", "k", "none"], ["PFADD", "k", *elements(9)], ["GET", "k"],
                 ["DEL", "p0"], ["PFMERGE", "p0", "k"], ["GET", "p0"])
        both(["ACL", "SETUSER", "ada", "on", "nopass", "+@hyperloglog", "%R~r", "%W~w", "~b"], ["AUTH", "ada", "x"],
             ["PFADD", "w", 1], ["PFADD", "r", 1], ["PFCOUNT", "w"], ["PFCOUNT", "r"], ["PFMERGE", "w", "r"],
             ["PFMERGE", "b", "w"], ["PFMERGE", "b", "r"])
        (ours, theirs), subscribers = ([Resp(port) for port in ports] for _ in range(2))
        both(["CONFIG", "SET", "notify-keyspace-events", "KEA"])
        for subscriber in subscribers:
            subscriber.ask_all([["PSUBSCRIBE", "__keyspace*"], ["PSUBSCRIBE", "end"]])
        for command in (["PFADD", "e", 1], ["PFADD", "e", 1], ["PFMERGE", "f", "e"]):
            check(events(ours, subscribers[0], command) == events(theirs, subscribers[1], command), f"events of {command}")


def events(client, subscriber, command):
    """What the command does to which keys, as a subscriber to all events is told."""
    client.ask_all([command, ["PUBLISH", "end", ""]])
    told = []
    while (message := parse(subscriber.raw()))[2] != b"end":
        told.append(message[2:])
    return sorted(told)


def events_of_keys_are_those_of_redis(build):
    """But for those of commands that find nothing to do, and in any order."""
    draw = Draw(os.environ.get("RAFTKV_TEST_KEY", "1") + "events")
    with Cluster(build, 1, CALM, limits=LIKE_REDIS) as cluster, Redis(free_ports(1)[0]) as redis:
        ports = cluster.start().client_port, redis.port
        (ours, theirs), subscribers = ([Resp(port) for port in ports] for _ in range(2))
        for client, subscriber in zip((ours, theirs), subscribers):
            client.ask("CONFIG", "SET", "notify-keyspace-events", "KEA")
            subscriber.ask_all([["PSUBSCRIBE", "__keyspace*"], ["PSUBSCRIBE", "end"]])
        for _ in range(COMMANDS // 20):
            command = draw.command()
            if isinstance(command, Garbled) or command[0] in ("EVAL", "LTRIM", "BITFIELD"):
                continue
            one, other = events(ours, subscribers[0], command), events(theirs, subscribers[1], command)
            check(one == other, f"{command} has the events {one}, and in Redis {other}")


PING = b"*1\r\n$4\r\nPING\r\n"
STREAMS = [
    b"*1\r\n$x\r\n", b"*1\r\n$-5\r\n", b"*1\r\n$99999999999\r\n", b"*1\r\n+PING\r\n", b"*x\r\n", b"*99999999999\r\n",
    b"*01\r\n" + PING[4:], b"*1\r\n$04\r\nPING\r\n", b"*-01\r\n", b"*00\r\n",
    b"*2\r\n$3\r\nGET\r\nk\r\n", b"*0\r\n", b"*-10\r\n", b"\r\n\r\n", b"PING\r\n", b"PING\n", b"echo \"a\\x41\\n\" \r\n",
    b"echo 'it\\'s'\r\n", b"echo \"open\r\n", b"echo \"a\"b\r\n", b"get k\r\nGET k\r\n",
    b"*1\r\n$0\r\n\r\n", b"*" + b"1" * 70000,
    b"client reply skip\r\nwatch k\r\nget k\r\n", b"client reply skip\r\nclient reply on\r\n",
    b"client reply off\r\nclient reply skip\r\nreset\r\n",
    b"client reply off\r\nwatch k\r\nmulti\r\nget k\r\nexec\r\nincr n\r\nclient reply on\r\nget n\r\ndel n\r\n",
    b"client reply off\r\nmulti\r\nclient setname a\r\nexec\r\nwatch n\r\nincr n\r\nmulti\r\nclient setname b\r\nexec\r\n"
    b"client reply on\r\nclient getname\r\ndel n\r\n",
]


# What may be said in any order, and quietly; CLIENT REPLY is not offered within a transaction.
TALK = ["set a 1", "incr a", "get a", "get b", "del a b", "mget a b", "append b x", "strlen b", "get", "nonsense", "ping",
        "watch a", "unwatch", "reset", "select 0", "cluster info", "dbsize", "client getname", "client setname me",
        "client", "client setname", "config get databases", "command getkeys get a", "slowlog len"]
QUIETLY = ["client reply off", "client reply on", "client reply skip", "client reply skip", "client getname", "quit"]
TOGETHER = ["multi", "multi", "exec", "exec", "exec x", "discard", "discard x"]


def answer_to(port, stream):
    """All that comes, up to the end of the connection."""
    with Resp(port) as client:
        client.send(PING + stream + PING)
        client.finish()
        check(client.at_end(), f"the connection ends: {stream[:40]!r}")
        return bytes(client.buffer)


def streams_are_read_as_redis_does(build):
    with Cluster(build, 1, limits=LIKE_REDIS) as cluster, Redis(free_ports(1)[0]) as redis:
        port = cluster.start().client_port
        for stream in STREAMS:
            ours, theirs = answer_to(port, stream), answer_to(redis.port, stream)
            check(ours == theirs, f"{stream[:60]!r} is answered by {ours!r}, and by Redis {theirs!r}")
        draw = random.Random(os.environ.get("RAFTKV_TEST_KEY", "1"))
        for _ in range(200):
            talk = ["flushall", *draw.choices(TALK + draw.choice([QUIETLY, TOGETHER]), k=draw.randint(2, 12))]
            stream = "".join(line + "\r\n" for line in talk).encode()
            ours, theirs = answer_to(port, stream), answer_to(redis.port, stream)
            check(ours == theirs, f"{talk} is answered by {ours!r}, and by Redis {theirs!r}")


# What is drawn too rarely. A line is one command; those of an option that Redis 7.0 lacks are no part of it.
EDGES = """
HELLO x | HELLO 4 | HELLO 2 FOO | HELLO 2 AUTH a | HELLO 2 SETNAME | HELLO 2 SETNAME a\tb
CLIENT | CLIENT NONSENSE | CLIENT SETNAME | CLIENT SETNAME a b | CLIENT ID x | CLIENT KILL | CLIENT KILL ID 0
CLIENT KILL TYPE pubsub | CLIENT KILL SKIPME x | CLIENT KILL FOO bar | CLIENT LIST x | CLIENT LIST ID 99999
CLIENT LIST TYPE replica | CLIENT NO-EVICT x | CLIENT REPLY x
CONFIG | CONFIG GET | CONFIG SET | CONFIG NONSENSE | CONFIG GET DATA* | CONFIG GET maxmemory-p[n-q]* | CONFIG GET zz*
SLOWLOG GET 10 | SLOWLOG LEN | SLOWLOG RESET | SLOWLOG LEN x | LATENCY LATEST | LATENCY HISTORY x | LATENCY RESET
SET s12 12 | SET s44 aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa | SET s45 aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
OBJECT ENCODING s12 | OBJECT ENCODING s44 | OBJECT ENCODING s45 | OBJECT REFCOUNT s44 | OBJECT REFCOUNT | DEL s12 s44 s45
CONFIG SET notify-keyspace-events KEAm | CONFIG GET notify-keyspace-events | CONFIG SET notify-keyspace-events q
MEMORY PURGE | MEMORY STATS x | CONFIG RESETSTAT | CONFIG RESETSTAT x | CONFIG GET timeout | LATENCY HISTOGRAM nosuch
COMMAND GETKEYS EVAL x 1 a | COMMAND GETKEYS EVAL x 2 a b c | COMMAND GETKEYS EVAL x 0 | COMMAND GETKEYS EVAL x
COMMAND GETKEYSANDFLAGS EVAL x 1 a | COMMAND GETKEYSANDFLAGS nonsense a | COMMAND GETKEYSANDFLAGS | COMMAND GETKEYS
COMMAND LIST FILTERBY PATTERN getd* | COMMAND LIST FILTERBY MODULE x | COMMAND LIST FILTERBY ACLCAT nosuch
COMMAND LIST FILTERBY PATTERN GETD* | COMMAND LIST FILTERBY | COMMAND LIST x | COMMAND LIST FILTERBY FOO x | COMMAND COUNT x | COMMAND INFO nosuch
CLIENT LIST ID abc | CLIENT LIST ID 1 0 | CLIENT KILL LADDR 127.0.0.1:1 | CLIENT KILL TYPE pubsub | CLIENT LIST TYPE pubsub
OBJECT ENCODING nokey | OBJECT ENCODING | BITFIELD nokey | BITFIELD nokey GET | BITFIELD_RO nokey SET u8 0 1
LCS nokey nokey | LCS nokey nokey IDX | BITOP NOT nokey nokey nokey | BITOP AND nokey nokey
COMMAND GETKEYS MEMORY USAGE | COMMAND GETKEYS MEMORY USAGE a | COMMAND GETKEYS OBJECT ENCODING
COMMAND GETKEYS BITOP AND a b c | COMMAND GETKEYS LCS a b LEN | COMMAND GETKEYS MSET a 1 b
XADD x 5-1 a b | XADD x 5-* a b | XADD x 5-18446744073709551615 a b | XADD x 5 a b | XADD x 4-* a b
XADD x * a | XADD x * | XADD x NOMKSTREAM | XADD x MAXLEN | XADD x MAXLEN ~ | XADD x 18446744073709551616 a b | XADD x -1 a b
XADD x 18446744073709551615-18446744073709551615 a b | XADD x * a b | XREAD STREAMS x 18446744073709551615-18446744073709551615
XRANGE x (18446744073709551615-18446744073709551615 + | XRANGE x - (0 | XRANGE x (- + | XRANGE x 5 5 | XLEN x
XREAD STREAMS | XREAD COUNT 1 STREAMS | XREAD COUNT x STREAMS x 0 | XREAD FOO STREAMS x 0 | XREAD STREAMS x x | XREAD STREAMS x >
XTRIM x MAXLEN 1 | XTRIM x MAXLEN = 0 | XINFO STREAM x | XSETID x 7 | XSETID x x | XSETID x 7 FOO | XSETID x 7 ENTRIESADDED -1
XSETID nokey 1 | XDEL x 3 x | XDEL nokey 1 | XINFO STREAM nokey | OBJECT ENCODING x | TYPE x | DEL x | XTRIM x MINID x | XTRIM x FOO 1
XADD x 5 a b | XGROUP CREATE x g 0 | XGROUP CREATE x g 0 | XGROUP NONSENSE x g | XGROUP CREATE x g | XGROUP CREATE x h 0 FOO
XGROUP CREATE nokey g 0 | XGROUP DESTROY nokey g | XGROUP SETID x g y | XGROUP SETID x g 3 MKSTREAM | XGROUP CREATE x h y
XGROUP CREATECONSUMER x g c | XGROUP CREATECONSUMER x g c | XGROUP DELCONSUMER x g c | XGROUP DELCONSUMER x g c
XREADGROUP COUNT 1 STREAMS x > | XREADGROUP GROUP g c COUNT STREAMS x > | XACK x g y
XREADGROUP GROUP g c STREAMS x > | XREADGROUP GROUP g c STREAMS x > | XDEL x 5 | XREADGROUP GROUP g c STREAMS x 0
XPENDING x g | XPENDING x g - | XPENDING x g IDLE 1 - + | XPENDING x g - + y | XAUTOCLAIM x g d 0 0 | XAUTOCLAIM x g d y 0
XCLAIM x g c y 5 | XCLAIM x g c 0 5 IDLE y | XCLAIM x g c 0 5 TIME | XCLAIM x g c 0 5 RETRYCOUNT y
XINFO NONSENSE x | XINFO STREAM x FOO | XINFO STREAM x FULL COUNT | XINFO GROUPS | XINFO CONSUMERS x | DEL x
SUBSCRIBE | PSUBSCRIBE +slave | PING | PING a | GET a | SUBSCRIBE +slave | UNSUBSCRIBE x | PUNSUBSCRIBE | PING
UNSUBSCRIBE +slave | UNSUBSCRIBE | PUNSUBSCRIBE | SUBSCRIBE +sdown | RESET | UNSUBSCRIBE | PUNSUBSCRIBE a
READONLY | READWRITE | ASKING | CLUSTER INFO | COMMAND NONSENSE | INFO nonsense
WAIT x 1 | WAIT 0 x | WAIT 0 -1 | WAIT 0 0 | ROLE x | ROLE
MEMORY USAGE | MEMORY USAGE nokey | MEMORY USAGE nokey SAMPLES | MEMORY USAGE nokey SAMPLES x | MEMORY USAGE nokey FOO 1
SET a 1 EX 10 EX 2000 | SET a 1 EX 10 PX 10 | SET a 1 EX 10 KEEPTTL | SET a 1 PERSIST | GET a
GETEX a PERSIST PERSIST | GETEX a EX 10 EX 2000 | GETEX a EX 10 PERSIST | GETEX a PX x PX 1.5
SCAN 0 COUNT | SCAN 0 COUNT 0 | BITCOUNT a 0 1 BIT BIT | FLUSHALL SYNC SYNC | BITCOUNT a 0
SET n 10 | INCRBYFLOAT n inf | INCRBYFLOAT n +INF | INCRBYFLOAT n -infinity | INCRBYFLOAT n infi | INCRBYFLOAT n nan
SET f inf | INCRBYFLOAT f 1 | INCRBY n +1 | INCRBY n 01 | DECRBY n -9223372036854775808
MULTI | MULTI | WATCH a | SET a 2 | EXEC | GET a | MULTI | RESET | EXEC | DISCARD
EXEC x | MULTI | EXEC x | EXEC | MULTI | MULTI x | EXEC | WATCH a | EXEC x | SET a 3 | MULTI | GET a | EXEC
MULTI | CLIENT GETNAME | CLIENT SETNAME b | GET a | CLIENT GETNAME | CLIENT NONSENSE | EXEC | CLIENT GETNAME
WATCH a | INCR a | MULTI | CLIENT SETNAME c | CLIENT KILL SKIPME no | EXEC | CLIENT GETNAME
MULTI | CLIENT SETNAME c | DISCARD | CLIENT GETNAME | MULTI | CONFIG GET databases | SLOWLOG GET | LATENCY LATEST | EXEC
MULTI | CLUSTER INFO | COMMAND GETKEYS SET a 1 | WAIT 0 -1 | ROLE x | EXEC | MULTI | WAIT 0 0 | FUNCTION FLUSH | EXEC
SET s 1 | ZADD e 1 a 1e400 b | ZADD e 1e-400 a | ZADD e inf a 2 b | ZADD e NX INCR -inf a | ZADD e INCR -inf a
ZRANGE e 0 -1 LIMIT 5 -1 | ZRANGE e 0 -1 LIMIT 0 1 | ZCOUNT e ( 1e400 | ZCOUNT e ( (1e-400 | ZPOPMIN e 1 2 | ZPOPMIN e x
ZINTERCARD x e | ZINTERCARD 0 e | ZINTERCARD 2 e | SADD m b c | ZINTERCARD 2 e m | ZINTERCARD 2 e m LIMIT x | SINTERCARD 2 e
RPUSH l a b a | LPOS l a COUNT x | LPOS l a MAXLEN x | LPOS l a RANK x | LMPOP 2 l s LEFT | LMPOP 2 s l LEFT | ZMPOP 2 e s MIN
LMOVE nokey s LEFT LEFT | LMOVE l s LEFT LEFT | RPOPLPUSH nokey s | SMOVE nokey s a | SMOVE m s b | SMOVE m s nomember | DEL s e m l
ZADD e 1 a 2 b 3 c 4 d | ZRANGE e [b (d BYLEX | ZLEXCOUNT e (a + | ZRANGESTORE m e [b [c BYLEX | ZREMRANGEBYLEX e - (c | DEL e m
RPUSH l a a b a a a c a a | LREM l -4 a | LRANGE l 0 -1 | LREM l 1 a | LRANGE l 0 -1 | LREM l -1 a | LREM l 0 a | LRANGE l 0 -1 | DEL l
nonsense aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb c
"""


def edges_are_as_redis_has_them(build):
    commands = [command.strip(" ").split(" ") for line in EDGES.strip().split("\n") for command in line.split("|")]
    with Cluster(build, 1, limits=LIKE_REDIS) as cluster, Redis(free_ports(1)[0]) as redis:
        port = cluster.start().client_port
        for version in "23":
            with Resp(port) as ours, Resp(redis.port) as theirs:
                for command in [["HELLO", version], *commands]:
                    one, other = ours.ask(*command), theirs.ask(*command)
                    check(one == other or len(command) == 2 and command[1] == version,
                          f"RESP {version}: {command} is answered by {one!r}, and by Redis {other!r}")
        with Resp(port) as ours:
            found = {ours.ask("RANDOMKEY") for _ in range(100)}
            check(len(found) == 3, f"RANDOMKEY comes to each key: {found}")


# Commands whose keys are not at fixed places. All others are tried with any words.
WITH_KEYS = """
ZUNIONSTORE d 2 a b WEIGHTS 1 2 | ZINTERSTORE d 1 a | ZDIFFSTORE d 2 a b | LMPOP 2 a b LEFT | BLMPOP 0 2 a b LEFT COUNT 1
XREAD STREAMS a 0 | XREAD COUNT 1 BLOCK 0 streams a b 0 0 | XREAD STREAMS streams 0 | XREAD COUNT 1 STREAMS | XREAD a b c
XREADGROUP GROUP g c STREAMS a b > > | XREADGROUP GROUP streams streams NOACK STREAMS a > | SINTERCARD 3 a b
XGROUP CREATE a g 0 | XINFO STREAM a | OBJECT ENCODING a | MEMORY USAGE a
"""


def keys_and_arity_are_those_of_redis(build):
    with Cluster(build, 1, limits=LIKE_REDIS) as cluster, Redis(free_ports(1)[0]) as redis:
        with Resp(cluster.start().client_port) as ours, Resp(redis.port) as theirs:
            rows = {row[0]: row for row in theirs.value("COMMAND")}
            commands = [command.split() for command in WITH_KEYS.strip().replace("\n", "|").split("|")]
            for name, arity, *_ in ours.value("COMMAND"):
                if name not in rows:
                    continue
                check(arity == rows[name][1], f"{name} has the arity {arity}, and in Redis {rows[name][1]}")
                if not rows[name][9]:  # else it has subcommands
                    for count in range(max(abs(arity), 2), abs(arity) + (5 if arity < 0 else 1)):
                        commands += [[name, *range(1, count)], [name, *[1] * (count - 1)]]
            for command in commands:
                if command == [b"pfmerge", 1]:  # Redis 7.0 runs it without a source, but finds no key in it
                    continue
                one, other = (client.ask("COMMAND", "GETKEYS", *command) for client in (ours, theirs))
                check(one == other, f"{command} has the keys {one!r}, and in Redis {other!r}")


def administrators_find_what_they_look_for(build):
    """What differs by its nature, and so is not compared with Redis byte by byte."""
    with Cluster(build, 1, limits=LIKE_REDIS) as cluster, Redis(free_ports(1)[0]) as redis:
        port = cluster.start().client_port
        with Resp(port) as ours, Resp(redis.port) as theirs, Connection(port) as silent:
            fields = [{line.partition(b":")[0] for line in client.value("INFO").split(b"\r\n") if b":" in line}
                      for client in (ours, theirs)]
            own = {b"raftkv_version"}
            check(fields[0] - own <= fields[1], f"INFO has no field that Redis lacks: {fields[0] - own - fields[1]}")
            facts = dict(line.split(b":", 1) for line in ours.value("INFO", "server").split(b"\r\n") if b":" in line)
            check(facts[b"process_id"] == b"%d" % cluster.nodes[0].process.pid and facts[b"tcp_port"] == b"%d" % port
                  and len(facts[b"run_id"]) == 40 and facts[b"arch_bits"] == b"64", f"INFO is right: {facts}")
            for command in ("COMMAND INFO get", "COMMAND INFO bitcount", "COMMAND INFO ttl", "COMMAND INFO evalsha"):
                one, other = (client.value(*command.split())[0] for client in (ours, theirs))
                check([one[i] for i in (0, 1, 3, 4, 5, 8)] == [other[i] for i in (0, 1, 3, 4, 5, 8)]
                      and set(one[6]) == set(other[6]), f"{command}: {one}, and in Redis {other}")
            seen = ours.value("CLIENT", "LIST").decode().splitlines()
            check(len(seen) == 2 and all(f" laddr=127.0.0.1:{port} " in line for line in seen),
                  f"a connection that has said nothing is listed: {seen}")
            check(ours.value("CLIENT", "KILL", "TYPE", "normal") == 1 and silent.at_end(), "and is ended with the others")


def a_transaction_takes_what_is_not_about_keys(build):
    """Whoever leads. What each node answers differs, and so it is not compared with Redis."""
    with Cluster(build, 3) as cluster:
        cluster.start()
        for node in cluster.nodes:
            with Resp(node.client_port) as client:
                commands = ["SET a 1", "TIME", "INFO server", "CLIENT ID", "ROLE", "INCR a", "CLIENT REPLY OFF", "PING"]
                answers = client.ask_all([["MULTI"], *map(str.split, commands), ["EXEC"]])
                found = items(answers[-1])
                check([answer[:1] for answer in found] == [b"+", b"*", b"$", b":", b"*", b":", b"-", b"+"],
                      f"each answer is in its place: {answers}")
                check(len(items(found[1])) == 2 and b"redis_version" in found[2] and found[5] == b":2\r\n",
                      f"and is the right one: {found}")


def watch_has_the_limits_of_other_commands(build):
    with Cluster(build, 1) as cluster, Resp(cluster.start().client_port) as client:
        for keys, limit in ((["k" * 1025], b"KeyBytes"), (["k" * 70000], b"KeyBytes")):
            check(limit in client.ask("WATCH", *keys), f"{limit} is named")
            check(client.ask_all([["MULTI"], ["EXEC"]])[1] == b"*-1\r\n", "and the next EXEC runs nothing")
        check(client.ask_all([["MULTI"], ["EXEC"]])[1] == b"*0\r\n", "the one after it does")


SHEBANGS = ["#!lua", "#!lua\nreturn 1", "#!lua flags=\nreturn 1", "#!lua flags=no-writes,no-cluster\nreturn 1",
            "#!lua flags=no-writes\nreturn redis.pcall('set', KEYS[1], 1)", "#!lua flags=nonsense\nreturn 1",
            "#!lua  flags=allow-oom name=x\nreturn 1", "#!python\nreturn 1", "#!\nreturn 1", "#! lua\nreturn 1",
            "#!lua flags=allow-stale,\nreturn 1", "#!lua flags=,\nreturn 1", "#!lua flags=a flags=b\nreturn 1", "#"]


def scripts_do_what_they_do_in_redis(build):
    """Those of locks and rate limiters come first, as their libraries have them."""
    scripts = pathlib.Path(__file__).with_name("redis_scripts.txt").read_text(encoding="utf-8").splitlines()
    with Cluster(build, 1, limits=LIKE_REDIS) as cluster, Redis(free_ports(1)[0]) as redis:
        port = cluster.start().client_port
        for version in "23":
            with Resp(port) as ours, Resp(redis.port) as theirs:
                compare(ours, theirs, [["FLUSHALL"], ["SET", "k", "token"]], "before scripts")
                for client in (ours, theirs):
                    client.ask("HELLO", version)
                for script in scripts + SHEBANGS:
                    one, other = (client.ask("EVAL", script, 2, "k", "k2", "token", 1000, 0) for client in (ours, theirs))
                    check(one == other, f"RESP {version}: `{script}` answers {one!r}, and in Redis {other!r}")


# What stands behind some command, and here behind any.
ANY_WORDS = """a b c 0 1 -1 2 100 65536 9223372036854775807 -9223372036854775808 * k* [a- \\ #1 u8 i64 AND NOT GET SET INCRBY
    OVERFLOW SAT FAIL LEN IDX MINMATCHLEN NX XX EX PXAT KEEPTTL PERSIST GT MATCH COUNT TYPE string USAGE ENCODING HELP
    GETKEYS DOCS INFO LIST BIT REPLACE DB LOAD EXISTS FLUSH LATEST masters mymaster get-master-addr-by-name""".split()


def any_command_has_one_answer(build):
    """Whatever is behind it. The sanitizers look on."""
    draw = random.Random(os.environ.get("RAFTKV_TEST_KEY", "1"))
    with Cluster(build, 1) as cluster, Resp(cluster.start().client_port) as client:
        left_out = b"quit client select subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe".split()
        left_out += client.value("COMMAND", "LIST", "FILTERBY", "ACLCAT", "blocking")
        names = [name.decode() for name in client.value("COMMAND", "LIST") if name not in left_out]
        words = [*ANY_WORDS, "", "x" * 300, *names]
        for _ in range(300):
            commands = [[draw.choice(names), *draw.choices(words, k=draw.randrange(7))] for _ in range(40)]
            client.ask_all(commands)
        client.ask_all([["DISCARD"], ["RESET"]])
        check(client.ask("PING") == b"+PONG\r\n", "as many answers as commands")


def resp_2_is_as_redis_has_it(build):
    differential(build, "2")


def resp_3_is_as_redis_has_it(build):
    differential(build, "3")


def a_follower_answers_as_redis_does(build):
    differential(build, "2", nodes=3)


if __name__ == "__main__":
    if shutil.which("redis-server") is None:
        print("left out: there is no redis-server")
        sys.exit(EXIT_SKIPPED)
    run(streams_are_read_as_redis_does, edges_are_as_redis_has_them, scripts_do_what_they_do_in_redis,
        any_command_has_one_answer, administrators_find_what_they_look_for, a_transaction_takes_what_is_not_about_keys,
        keys_and_arity_are_those_of_redis, hyperloglogs_have_the_bytes_of_redis,
        events_of_keys_are_those_of_redis, resp_2_is_as_redis_has_it, resp_3_is_as_redis_has_it,
        a_follower_answers_as_redis_does, watch_has_the_limits_of_other_commands, seconds=200)
