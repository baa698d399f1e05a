"""Some clients log in as a user. Other users come and go meanwhile: a right that was taken away has ended at all
nodes."""

import itertools

from cluster import check
from load.client import Client, is_done
from load.workload import Workload


class Users(Workload):
    think_seconds = 0.2

    def __init__(self, run):
        super().__init__(run)
        self.numbers = itertools.count()

    async def prepare(self):
        await self.run.shared().insist("ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all")
        self.run.logins.append(("app", "secret"))

    def steps(self):
        return [self.come_and_go]

    async def come_and_go(self):
        run, name = self.run, f"guest{next(self.numbers)}"
        await run.shared().ask("ACL", "SETUSER", name, "on", ">secret", "~guest:*", "+@all")
        guest = Client(run, run.chance.choice(run.nodes))
        guest.login = (name, "secret")
        try:
            connection = await guest.connect()
            await connection.ask("SET", "guest:key", name)
            await run.shared().ask("ACL", *run.chance.choice([("SETUSER", name, "resetkeys"), ("DELUSER", name)]))
            request = run.chance.choice([("GET", "guest:key"), ("SET", "guest:key", "late")])
            [reply] = await connection.ask_all([request], expected=("NOPERM", "NOAUTH", "CLOSED"))
            check(not is_done(reply), f"a right that was taken away has ended at node {guest.node.id}: {request}")
        finally:
            guest.close()
        await run.shared().ask("ACL", "DELUSER", name)
