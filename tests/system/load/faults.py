"""The faults of the load. Each begins in a cluster that is whole, and returns when it has undone what it did.

A new one is a function here, with @fault in front. All that it leaves to chance it draws from `chance`. Where it
sleeps, that time is the fault; for all else it waits."""

import asyncio
import contextlib
import time

import disks
import netns
from cluster import check
from load.client import Client, Error, is_done

TIMING = {"HeartbeatMs": 50, "ElectionMinMs": 150, "ElectionMaxMs": 300}
ELECTION_SECONDS = TIMING["ElectionMaxMs"] / 1000
LEADERLESS_SECONDS = 3 * ELECTION_SECONDS  # for so long a node holds requests
DOUBT_SECONDS = 5  # and for so long those whose outcome it does not know
STORE_BYTES = 6 << 20
LOADED_FACTOR = 1.25  # tables and pages of a store that was loaded are not filled as they were before
BULK = b"b" * 60000

ALL = []


def fault(nodes_min=3, needs=None):
    """`needs`: "network", to cut links; "disks", a file system for each node; "flushes", to delay those; or
    "plan", to be put into one by name."""

    def register(function):
        function.nodes_min, function.needs = nodes_min, needs
        ALL.append(function)
        return function

    return register


def others(run, *nodes):
    return [node for node in run.nodes if node not in nodes]


def a_majority(run, chance):
    """Or more, with the leader or without."""
    return chance.sample(run.nodes, chance.randint(len(run.nodes) // 2 + 1, len(run.nodes)))


async def until_another_leads(run, leader):
    async def does():
        return any(status.get("role") == "leader" for status in await asyncio.gather(*map(run.status, others(run, leader))))

    await run.until("another node leads", does)


async def outage(run, node):
    """Lets the workloads try what they expect while this node cannot follow the log, and all others can."""
    await asyncio.gather(*(workload.during_outage(node) for workload in run.workloads))


async def write_bulk(run, node, count):
    """Makes the log longer, and the store no larger. Returns whether all of it was taken."""
    try:
        return all(map(is_done, await run.shared(node).ask_all([("SET", "bulk", BULK)] * count)))
    except Error:
        return False


async def number_of(run, node, name):
    return int((await run.until(f"node {node.id} tells its status", lambda: run.status(node)))[name])


async def installed_snapshots(run, nodes):
    return [await number_of(run, node, "snapshots_installed") for node in nodes]


# -- Processes ---------------------------------------------------------------------------------


@contextlib.asynccontextmanager
async def unnoticed(run, leader):
    """Around the end of a leadership: clients of the other nodes see a pause, and no error. The manual allows errors
    if the pause is long or a node needs a snapshot, and a busy machine can cause both."""
    bystanders = others(run, leader)
    snapshots = await installed_snapshots(run, bystanders)
    began = time.monotonic()
    run.errors.clear()
    yield
    await asyncio.gather(*(run.shared(node).insist("SET", "settled", node.id) for node in bystanders))
    errors = [(node.id, error.text) for node, error in run.errors if node in bystanders]
    was_short = time.monotonic() - began < LEADERLESS_SECONDS
    if run.is_new and was_short and snapshots == await installed_snapshots(run, bystanders):
        check(not errors, f"clients of the other nodes notice nothing of a failover: {errors[:5]}")
        run.counts["failovers that nobody noticed"] += 1


@fault()
async def kill_leader(run, _chance):
    leader = await run.leader()
    async with unnoticed(run, leader):
        run.kill([leader])
    run.revive([leader])


@fault()
async def pause_leader(run, _chance):
    leader = await run.leader()
    async with unnoticed(run, leader):
        leader.pause()
        await until_another_leads(run, leader)
    leader.resume()


@fault()
async def hand_over(run, chance):
    leader = await run.leader()
    request = b"transfer %d\r\n" % chance.choice(others(run, leader)).id

    def ask():
        with leader.connect() as connection:
            connection.ask(request)

    async with unnoticed(run, None):
        await asyncio.to_thread(ask)


@fault(nodes_min=1)
async def restart(run, chance):
    node = chance.choice([await run.leader(), *run.nodes])
    await run.stop(node)
    run.revive([node])


@fault(nodes_min=1)
async def kill_all(run, _chance):
    run.kill(run.nodes)
    run.revive(run.nodes)


@fault()
async def kill_majority(run, chance):
    victims = a_majority(run, chance)
    run.kill(victims)
    await asyncio.sleep(LEADERLESS_SECONDS * chance.uniform(0.5, 2))
    run.revive(victims)


@fault()
async def coup(run, chance):
    """A follower wakes, with an old log, at the moment when the leader dies."""
    leader = await run.leader()
    sleeper = chance.choice(others(run, leader))
    sleeper.pause()
    await asyncio.sleep(ELECTION_SECONDS * chance.uniform(1, 3))
    run.kill([leader])
    sleeper.resume()
    await until_another_leads(run, leader)
    run.revive([leader])


@fault(nodes_min=1)
async def storm(run, chance):
    """Kills and pauses that overlap: each node has its own, and none waits for the cluster to recover."""

    async def strike(node, turns):
        for calm, is_paused, is_killed, length in turns:
            await asyncio.sleep(calm)
            if is_paused:
                node.pause()
                await asyncio.sleep(length)
            if is_killed or not is_paused:
                run.kill([node])
                await asyncio.sleep(length / 2)
            run.revive([node])

    def turn():
        return (ELECTION_SECONDS * chance.uniform(0.3, 4), chance.random() < 0.6, chance.random() < 0.3,
                ELECTION_SECONDS * chance.uniform(0.1, 2))

    await asyncio.gather(*[strike(node, [turn() for _ in range(2)]) for node in run.nodes])


@fault()
async def fall_behind(run, chance):
    """A follower stands still, with its links up, until the leader has dropped the entries that it needs."""
    leader = await run.leader()
    follower = chance.choice(others(run, leader))
    follower.pause()
    needed = await number_of(run, leader, "last_index")
    await write_bulk(run, leader, 4)  # more than may be on the way

    async def is_dropped():
        await write_bulk(run, leader, 4)
        return await number_of(run, leader, "log_first_index") > needed + 100

    await run.until("the leader drops its log", is_dropped)
    follower.resume()


@fault(needs="plan")
async def upgrade(run, _chance):
    """The next node of the released version. It is never drawn: a plan has it once for each node, or not at all."""
    leader = await run.leader()
    node = min((node for node in run.nodes if node.build), key=lambda node: node is leader)
    await run.stop(node)
    node.build = None
    run.revive([node])
    if not any(node.build for node in run.nodes):
        await run.settle()
        run.is_new = True
        for connection in run.connections:  # what the last old leader had is answered by now
            connection.is_new = not connection.calls


# -- Links -------------------------------------------------------------------------------------


async def cut(run, pairs):
    await asyncio.to_thread(run.cluster.network.cut, pairs)


async def heal(run):
    await asyncio.to_thread(run.cluster.network.heal)


async def isolate(run, node):
    await cut(run, netns.between([node.id], [other.id for other in others(run, node)]))


@fault(needs="network")
async def cut_off_leader(run, chance):
    leader = await run.leader()
    await isolate(run, leader)
    await until_another_leads(run, leader)
    await asyncio.sleep(ELECTION_SECONDS * chance.uniform(0, 2))
    await heal(run)


@fault(needs="network")
async def deafen_leader(run, _chance):
    """Its last entries reach the others and commit, but it never learns that, and so never replies."""
    leader = await run.leader()
    await cut(run, [(node.id, leader.id) for node in others(run, leader)])
    await until_another_leads(run, leader)
    await heal(run)


@fault(needs="network")
async def long_cut(run, chance):
    """For longer than the node holds requests; sometimes for longer than it waits for any outcome."""
    node = chance.choice(run.nodes)
    seconds = chance.choice([2 * LEADERLESS_SECONDS, 2 * LEADERLESS_SECONDS, LEADERLESS_SECONDS + DOUBT_SECONDS])
    await isolate(run, node)
    await asyncio.gather(asyncio.sleep(seconds), outage(run, node))
    await heal(run)


# -- Disks and memory --------------------------------------------------------------------------


@contextlib.asynccontextmanager
async def full_disks(run, victims):
    writer = (others(run, *victims) or victims)[0]

    async def are_full():
        for node in victims:
            with contextlib.suppress(OSError):  # the node has taken the last block itself
                await asyncio.to_thread(disks.leave, node.disk, 0)
        await write_bulk(run, writer, 8)
        full = [status.get("disk_full") == "yes" for status in await asyncio.gather(*map(run.status, victims))]
        return sum(full) >= min(len(victims), len(run.nodes) - len(run.nodes) // 2)

    await run.until("the disks are full", are_full)
    yield
    for node in victims:
        (node.disk / "ballast").unlink()


@fault(needs="disks")
async def full_disk(run, chance):
    node = chance.choice(run.nodes)
    async with full_disks(run, [node]):
        await write_bulk(run, others(run, node)[0], 8)
        await outage(run, node)


@fault(nodes_min=1, needs="disks")
async def most_disks_full(run, chance):
    async with full_disks(run, a_majority(run, chance)):
        await asyncio.sleep(LEADERLESS_SECONDS * chance.uniform(0.5, 1.5))


@contextlib.contextmanager
def existing(files):
    for file in files:
        file.touch()
    yield
    for file in files:
        file.unlink()


def hanging_disks(victims):
    return existing([file for node in victims for file in (node.hang_file, node.slow_file)])


@fault(needs="flushes")
async def kill_leader_of_slow_disks(run, _chance):
    """At any moment there is an entry that the others have, and that the leader has not replied to."""
    leader = await run.leader()
    with existing([node.slow_file for node in run.nodes]):
        await asyncio.sleep(ELECTION_SECONDS)
        run.kill([leader])
    await until_another_leads(run, leader)
    run.revive([leader])


@fault(needs="flushes")
async def hanging_disk(run, chance):
    node = chance.choice(run.nodes)
    with hanging_disks([node]):
        await write_bulk(run, others(run, node)[0], 4)
        await asyncio.gather(asyncio.sleep(LEADERLESS_SECONDS), outage(run, node))


@fault(nodes_min=1, needs="flushes")
async def most_disks_hang(run, chance):
    """Sometimes for longer than the ten election time-outs after which nodes give up on writes."""
    with hanging_disks(a_majority(run, chance)):
        await asyncio.sleep(ELECTION_SECONDS * chance.choice([2, 4, 12]))


@fault(nodes_min=1)
async def full_store(run, chance):
    """Copies of a collection fill the store. A node must then be able to load it within the same limit."""
    client = Client(run, chance.choice(run.nodes))
    add = chance.choice(["RPUSH", "SADD"])
    members = [b"%04d" % number * 250 for number in range(400)]
    copies = [f"copy:{number}" for number in range(2 * STORE_BYTES // sum(map(len, members)))]
    was_new = run.is_new
    await client.insist(add, "original", *members)
    for copy in copies:
        with contextlib.suppress(Error):
            await client.ask("COPY", "original", copy)
    index = await number_of(run, client.node, "commit_index")

    async def is_saved():
        def ask():
            with client.node.connect() as connection:
                connection.ask(b"snapshot\r\n")
                return int(connection.status()["snapshot_index"]) >= index

        return await asyncio.to_thread(ask)

    await run.until("the full store is saved", is_saved)
    run.kill([client.node])
    run.revive([client.node])
    await client.insist("EXISTS", "original")
    loaded = await number_of(run, client.node, "store_bytes")
    check(loaded <= STORE_BYTES * LOADED_FACTOR or not was_new,
          f"a node loads what the cluster has accepted within its StoreBytes of {STORE_BYTES}: {loaded}")
    await client.insist("DEL", "original", *copies)
    client.close()
