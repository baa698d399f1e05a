"""What a feature implements to join the load: one subclass, in a file of its own in workloads/."""


class Workload:
    """All methods are optional. A broken rule is a Failure, from check()."""

    think_seconds = 0.1  # between two steps of a client, on average

    def __init__(self, run):
        """No node runs yet: this is the time to change `run.cluster.settings`."""
        self.run = run

    @classmethod
    def name(cls):
        return cls.__name__.lower()

    async def prepare(self):
        """The cluster serves, and no client has begun."""

    def steps(self):
        """A coroutine function for each client, which is called again and again. An Error ends only that call."""
        return []

    async def during_outage(self, node):
        """`node` cannot follow the log, and all others can, until this returns."""

    async def after_fault(self):
        """The cluster is whole again, and has replied to all that was asked during the fault."""

    async def verify(self):
        """The cluster is whole again after the last fault, and all steps have ended."""

    def close(self):
        """The run is over, well or not."""
