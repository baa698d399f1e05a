"""Numbers that one client sends in their order, and that listeners must hear once each, without a gap."""

import itertools

from cluster import check
from load.client import is_done, may_be_done, value_of


class Series:
    def __init__(self, what):
        self.what = what
        self.count = 0
        self.acknowledged, self.refused = [], set()
        self.stretches = []  # (the last number that was sent before it began, or None; the numbers that were heard)

    async def send(self, client, command_of):
        """The next number, with the command that `command_of` makes of it."""
        self.count += 1
        number = self.count
        [reply] = await client.ask_wrapped([command_of(number)])
        if is_done(reply):
            self.acknowledged.append(number)
        elif not may_be_done(reply):
            self.refused.add(number)
        value_of(reply)

    def listen(self, heard, is_from_now=True):
        """`heard`: the list to which a listener adds, until it is told that it may have missed some. `is_from_now`: it
        must hear all that is sent after this call."""
        self.stretches.append((self.count if is_from_now else None, heard))

    def verify(self):
        """A number whose outcome was unknown may come late or never, but at the same place for all."""
        acknowledged, successors = set(self.acknowledged), {}
        for before, heard in self.stretches:
            check(len(set(heard)) == len(heard), f"{self.what} are heard once: {heard}")
            check(not self.refused & set(heard), f"{self.what} that were refused are not heard: {self.refused & set(heard)}")
            sure = [number for number in heard if number in acknowledged]
            if sure:
                first = sure[0] if before is None else min(sure[0], before + 1)
                due = [number for number in self.acknowledged if first <= number <= max(sure)]
                check(sure == due, f"{self.what} come in order, without a gap: missing {set(due) - set(sure)} in {sure}")
            for number, successor in itertools.pairwise(heard):
                check(successors.setdefault(number, successor) == successor,
                      f"all hear {self.what} in one order: after {number}, both {successor} and {successors[number]}")
