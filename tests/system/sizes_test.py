#!/usr/bin/env python3
"""Large requests and answers are slow, and disturb nobody."""

from cluster import check, run
from long_work import SECONDS, at_scale
from resp import encode


def a_transaction_has_any_number_of_commands(build):
    def work(site, count):
        requests = b"".join(map(encode, [["MULTI"], *(["SET", f"key:{i}", i] for i in range(count)), ["EXEC"]]))
        with site.measured():
            answers = site.exchange(requests)
        check(answers == b"+OK\r\n" + b"+QUEUED\r\n" * count + b"*%d\r\n" % count + b"+OK\r\n" * count,
              f"all commands are carried out: {answers[-100:]!r}")
        check(site.client.value("GET", f"key:{count - 1}") == b"%d" % (count - 1), "the last one too")

    at_scale(build, work, full=20_000, short=20_000)


run(a_transaction_has_any_number_of_commands, seconds=SECONDS)
