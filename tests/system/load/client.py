"""Redis clients of the load. Any number of tasks may share one, and their requests form one pipeline.

    client = Client(run, node)
    await client.ask("INCR", "n")                        -> 1, or raises Error
    await client.ask_all([("INCR", "n"), ("GET", "n")])  -> [2, b"2"]; an Error is a value here

Each request must get exactly one reply, its own, unless the connection is closed. To see that, an ECHO with a word of
its own follows each call's requests: a reply too few or too many puts that word in the wrong place.

Nothing here has a time-out. The run watches for replies that are missing for too long, and fails then. So a slow
machine cannot make an outcome unknown."""

import asyncio
import collections
import itertools
import time

from cluster import Failure, patience
from resp import encode

PAUSE_SECONDS = 0.05  # before a client tries again

# Errors that faults explain. CLOSED and UNSENT are the client's own words: for a request whose connection has ended
# before the reply, and for one that found no connection.
WITHOUT_EFFECT = ("CLUSTERDOWN", "LOADING", "TRYAGAIN", "NOTDONE", "OOM", "EXECABORT", "UNSENT", "BUSY",
                  "ERR two busy leaders were lost",
                  "ERR the script has taken too long")  # of the released version
KILLED = "ERR Script killed"  # by a workload, not a fault. On a busy machine any script may be a long one
IN_DOUBT = ("UNKNOWN", "CLOSED")

_words = itertools.count()


class Error(Exception):
    """A reply that is an error."""

    def __init__(self, text):
        super().__init__(text)
        self.text, self.word = text, text.split()[0]
        self.is_in_doubt = text.startswith(IN_DOUBT)


def is_done(reply):
    return not isinstance(reply, Error)


def may_be_done(reply):
    return is_done(reply) or reply.is_in_doubt


def value_of(reply):
    if isinstance(reply, Error):
        raise reply
    return reply


class Push(list):
    """What a subscriber is sent in RESP 3."""


class _Incomplete(Exception):
    pass


def _parse(data, at):
    """The reply that begins there, and where it ends."""
    end = data.find(b"\r\n", at)
    if end < 0:
        raise _Incomplete
    mark, text, at = data[at:at + 1], data[at + 1:end], end + 2
    if mark == b"+":
        return text.decode(), at
    if mark == b"-":
        return Error(text.decode()), at
    if mark == b":":
        return int(text), at
    if mark == b"_" or text == b"-1":
        return None, at
    if mark == b"$":
        end = at + int(text)
        if len(data) < end + 2:
            raise _Incomplete
        return data[at:end], end + 2
    if mark not in b"*%>":
        raise Failure(f"a reply begins as one: {mark + text!r}")
    items = Push() if mark == b">" else []
    for _ in range(int(text) * (2 if mark == b"%" else 1)):
        item, at = _parse(data, at)
        items.append(item)
    return items, at


class _Call:
    def __init__(self, commands, expected, is_endless):
        self.commands, self.expected, self.is_endless = commands, expected, is_endless
        self.word = b"end of call %d" % next(_words)
        self.replies = []
        self.sent = time.monotonic()
        self.ended = asyncio.get_running_loop().create_future()

    def __repr__(self):
        return f"{[[str(word)[:50] for word in command] for command in self.commands[:6]]} got {self.replies[:6]}"[:900]


class Connection(asyncio.Protocol):
    def __init__(self, run, node):
        self.run, self.node = run, node
        self.transport = None
        self.is_open = False
        self.is_new = run.is_new
        self.unread = b""
        self.calls = collections.deque()
        self.on_push = None

    async def ask_all(self, commands, expected=(), is_endless=False):
        """`expected`: how errors begin that are results. `is_endless`: it may wait for ever."""
        if not self.is_open:
            return [Error("UNSENT")] * len(commands)
        call = _Call(commands, expected, is_endless)
        self.calls.append(call)
        self.transport.write(b"".join(map(encode, [*commands, ("ECHO", call.word)])))
        self.run.counts["requests"] += len(commands)
        return await call.ended

    async def ask(self, *command, **how):
        return value_of((await self.ask_all([command], **how))[0])

    async def subscribe(self, command, on_push):
        """Returns once the node has confirmed it. From then on, `on_push` gets each message."""
        await self.ask("HELLO", 3)
        self.on_push = on_push
        await self.ask(*command)

    def close(self):
        self.is_open = False
        self.transport.abort()

    def connection_made(self, transport):
        self.transport, self.is_open = transport, True
        self.run.connections.add(self)

    def eof_received(self):
        self.is_open = False

    def connection_lost(self, _error):
        self.is_open = False
        self.run.connections.discard(self)
        while self.calls:
            call = self.calls[0]
            if not self.is_new:  # they may be those of other requests
                call.replies.clear()
            self._end(call.replies + [Error("CLOSED")] * (len(call.commands) - len(call.replies)))

    def data_received(self, data):
        data, at = self.unread + data, 0
        try:
            while at < len(data) and self.is_open:
                reply, at = _parse(data, at)
                self._take(reply)
        except _Incomplete:
            pass
        except Exception as error:  # the event loop would only log it
            self.run.fail(error)
        self.unread = data[at:]

    def _take(self, reply):
        if isinstance(reply, Push) and reply[0].endswith(b"message"):
            self.on_push(reply[-2], reply[-1])
            return
        call = self.calls[0] if self.calls else None
        if call and len(call.replies) < len(call.commands) and reply != call.word:
            call.replies.append(reply)
        elif call and len(call.replies) == len(call.commands) and (reply == call.word or not is_done(reply)):
            self._end(call.replies)
        elif self.is_new:
            raise Failure(f"each request gets exactly one reply, its own: at node {self.node.id}, {call}, then {reply!r}")
        else:
            self.close()

    def _end(self, replies):
        call = self.calls.popleft()
        for error in replies:
            if is_done(error) or error.text.startswith(call.expected) or error.text.startswith(KILLED):
                continue
            if not error.text.startswith(WITHOUT_EFFECT + IN_DOUBT):
                self.run.fail(Failure(f"a fault explains each error: at node {self.node.id}, {call}"))
            self.run.note_error(self.node, error)
        if not call.ended.cancelled():
            call.ended.set_result(replies)


class Client:
    """It stays at one node, and connects again when its connection has ended."""

    def __init__(self, run, node, is_anonymous=False):
        self.run, self.node = run, node
        self.tls = run.chance.choice(run.tls_contexts)
        self.login = None if is_anonymous else run.chance.choice(run.logins)
        self.connection = None
        self.lock = asyncio.Lock()

    async def connect(self):
        """The connection, for what must not go on with another one. Raises Error if there is none."""
        async with self.lock:
            if self.connection is None or not self.connection.is_open:
                self.connection = await self._open()
            return self.connection

    async def _open(self):
        try:
            _, connection = await asyncio.get_running_loop().create_connection(
                lambda: Connection(self.run, self.node), self.node.host, self.node.client_port, ssl=self.tls)
        except OSError:
            raise Error("UNSENT") from None
        if self.login and not is_done((await connection.ask_all([("AUTH", *self.login)]))[0]):
            connection.close()
            raise Error("UNSENT")
        return connection

    def close(self):
        if self.connection is not None:
            self.connection.close()

    async def ask_all(self, commands, **how):
        return await (await self.connect()).ask_all(commands, **how)

    async def ask(self, *command, **how):
        return await (await self.connect()).ask(*command, **how)

    async def insist(self, *command, **how):
        """For a command that may be repeated, at a node that is or will soon be able to serve it."""
        deadline = time.monotonic() + self.run.deadline_seconds
        while True:
            try:
                return await self.ask(*command, **how)
            except Error as error:
                if time.monotonic() > deadline:
                    raise Failure(f"node {self.node.id} serves {command}: {error}") from None
            await asyncio.sleep(patience(PAUSE_SECONDS))

    async def ask_wrapped(self, commands, **how):
        """As ask_all(), but each command goes alone, in a transaction or in a script, as chance and the run's features
        have it. For commands whose replies a script leaves as they are."""
        wrapped = [self.run.chance.choice(self.run.wrappers)(command) for command in commands]
        replies = iter(await self.ask_all([command for some, _ in wrapped for command in some], **how))
        return [unwrap(list(itertools.islice(replies, len(some)))) for some, unwrap in wrapped]


def alone(command):
    """A wrapper returns the commands to send, and what makes the command's reply of theirs."""
    return [command], lambda replies: replies[0]
