"""A connection that speaks RESP, and shows answers as they are.

    with Resp(port) as client:
        client.ask("SET", "k", "v")     -> b"+OK\\r\\n"
        client.value("GET", "k")        -> b"v"
"""

from cluster import Connection, check


def encode(arguments):
    parts = [b"*%d\r\n" % len(arguments)]
    for argument in arguments:
        data = argument if isinstance(argument, bytes) else str(argument).encode()
        parts.append(b"$%d\r\n%s\r\n" % (len(data), data))
    return b"".join(parts)


class Resp(Connection):
    def raw(self):
        """The next answer, whole, as bytes."""
        line = self.line() + b"\r\n"
        mark = line[:1]
        if mark in b"$=" and int(line[1:]) >= 0:
            return line + self.exactly(int(line[1:]) + 2)
        if mark in b"*~>" and int(line[1:]) > 0:
            return line + b"".join(self.raw() for _ in range(int(line[1:])))
        if mark == b"%":
            return line + b"".join(self.raw() for _ in range(2 * int(line[1:])))
        check(mark in b"+-:$*_~>#,(", f"an answer begins as one: {line!r}")
        return line

    def ask(self, *arguments):
        self.send(encode(arguments))
        return self.raw()

    def ask_all(self, commands):
        """Sent in one piece."""
        self.send(b"".join(encode(command) for command in commands))
        return [self.raw() for _ in commands]

    def value(self, *arguments):
        return parse(self.ask(*arguments))


class Refused(Exception):
    """An error that the server has answered."""


def parse(answer):
    value, rest = _parse(answer)
    check(rest == b"", f"one answer, and no more: {answer!r}")
    if isinstance(value, Refused):
        raise value
    return value


def _parse(answer):
    line, _, rest = answer.partition(b"\r\n")
    mark, text = line[:1], line[1:]
    if mark == b"+":
        return text.decode(), rest
    if mark == b"-":
        return Refused(text.decode()), rest
    if mark == b":":
        return int(text), rest
    if mark == b"_" or text == b"-1":
        return None, rest
    if mark == b"$":
        size = int(text)
        return rest[:size], rest[size + 2:]
    count = int(text) * (2 if mark == b"%" else 1)
    items = []
    for _ in range(count):
        item, rest = _parse(rest)
        items.append(item)
    return items, rest


def ask_anew(port, *arguments):
    """By a new connection: a node closes one to which it has said CLUSTERDOWN or TRYAGAIN."""
    with Resp(port) as client:
        return client.ask(*arguments)


def serves(port):
    try:
        return ask_anew(port, "PING") == b"+PONG\r\n"
    except OSError:
        return False
