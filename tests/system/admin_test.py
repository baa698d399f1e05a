#!/usr/bin/env python3
"""The admin port of real nodes: what probes, balancers and scripts ask it, in good times and bad ones."""

import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import subprocess
import time

import netns
from alerts import MONITORING, alerts_of, firing, judge, names_in, read_alerts, scrape
from browser import Browser
from cluster import (CALM, Cluster, Connection, Node, Settings, check, default_timing, eventually, free_ports,
                     launch, patience, run, set_request)
from disks import LIMITS, leave, move, small_disk
from exposition import read_exposition
from membership import hand_over
from resp import Resp


DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
# What is different a moment later, or after the first question.
CHANGING = set("""uptime_ms wall_clock_ms log_clock_ms turns turn_us_p50 turn_us_p99 turn_us_max turn_us_histogram
clients clients_accepted clients_memory_bytes clients_plain_from requests""".split())


class Page:
    """An answer."""

    def __init__(self, response):
        self.status, self.headers = response.status, response.headers
        self.text = response.read().decode()

    def __repr__(self):
        return f"{self.status} {self.text[:200]!r}"


class AdminNode(Node):
    flush_ms = 0  # how much longer than usual each flush takes

    def __init__(self, cluster, id, client_port, log_port):
        super().__init__(cluster, id, client_port, log_port)
        self.admin_port = free_ports(1)[0]

    def command(self, config):
        library = self.cluster.build / "tests" / "system" / "libslow_flushes.so"
        slowly = ["env", f"LD_PRELOAD={library}", f"SLOW_FLUSHES_MS={self.flush_ms}"] if self.flush_ms else []
        return slowly + super().command(config)

    def get(self, path, seconds=5, **headers):
        connection = http.client.HTTPConnection(self.host, self.admin_port, timeout=patience(seconds))
        try:
            connection.request("GET", path, headers=headers)
            return Page(connection.getresponse())
        finally:
            connection.close()


class AdminCluster(Cluster):
    node_type = AdminNode

    def settings_of(self, nodes=None, **changes):
        settings = super().settings_of(nodes, **changes)
        for server, node in zip(settings["Servers"], self.nodes if nodes is None else nodes):
            server["AdminPort"] = node.admin_port
        return settings


def status_says_the_same_everywhere(build):
    with AdminCluster(build, 1) as cluster:
        cluster.start()
        node = cluster.nodes[0]
        check(cluster.client().set("k", b"v").applied, "a write")

        def other_values():
            text, page = node.status(), node.get("/status")
            check(page.headers["Content-Type"] == "application/json", f"JSON: {page.headers}")
            facts = {name: str(value) for name, value in json.loads(page.text).items()}
            check(list(facts) == list(text), f"the same names in the same order: {list(facts)}")
            return {name for name in text if facts[name] != text[name]}
        eventually("the same values, once the start is over", lambda: other_values() <= CHANGING)


def probes_tell_what_a_restart_would_mend(build):
    with AdminCluster(build, 3, CALM) as cluster:
        leader = cluster.start()
        one, other = cluster.followers()
        for node in cluster.nodes:
            eventually("each node is ready", lambda node=node: node.get("/readyz").status == 200)
            check(node.get("/livez").status == 200, "each node is alive")
        check(leader.get("/leader").status == 200, "the leader says so")
        said = one.get("/leader")
        check(said.status == 503 and said.text == f"node {leader.id} leads\n", f"the others not: {said}")

        leader.kill()
        eventually("another one leads", lambda: 200 in (one.get("/leader").status,
                                                        other.get("/leader").status))
        eventually("with a majority, nodes are ready", lambda: one.get("/readyz").status == 200)
        other.kill()
        eventually("without one they are not", lambda: one.get("/readyz").status == 503)
        eventually("the reason is told", lambda: "majority" in one.get("/readyz").text)
        check(one.get("/livez").status == 200, "but they are alive")
        leader.start()
        eventually("with a majority again they are ready", lambda: one.get("/readyz").status == 200)


def who_stops_is_not_ready(build):
    """It takes no new clients, while it answers the others."""
    with AdminCluster(build, 1) as cluster:
        node = cluster.start()
        check(cluster.client().set("k", b"v" * 1000000).applied, "a write")
        eventually("the node is ready", lambda: node.get("/readyz").status == 200)
        with node.connect() as connection:
            connection.send(b"get k\r\n" * 20)  # and does not read the answers
            eventually("they are on their way", lambda: int(node.status()["requests"]) > 20)
            node.signal(signal.SIGTERM)
            eventually("it stops", lambda: node.grep('"asked to stop"'))
            said = node.get("/readyz")
            check(said.status == 503 and "stopping" in said.text, f"it says so: {said}")
        node.told_to_end = True
        node.kill()


def no_web_page_reads_it(build):
    with AdminCluster(build, 1) as cluster:
        cluster.start()
        node = cluster.nodes[0]
        check(node.get("/status", Host="example.com").status == 421, "by the name of another site")
        check(node.get("/status", Host=f"localhost:{node.admin_port}").status == 200, "by ours")
        unknown = node.get("/unknown")
        check(unknown.status == 404 and "/livez" in unknown.text, f"what there is, is told: {unknown}")


def https_is_refused_at_once(build):
    with AdminCluster(build, 1) as cluster:
        node = cluster.start()
        for _ in range(2):
            try:
                with socket.create_connection((node.host, node.admin_port), patience(5)) as connection:
                    ssl.create_default_context().wrap_socket(connection, server_hostname="localhost")
                check(False, "there is no TLS")
            except ssl.SSLError as error:
                check("WRONG_VERSION_NUMBER" in str(error), f"the client sees that this is no TLS: {error}")
        check(len(node.grep("HTTPS on the admin port")) == 1, "the log tells it once")


def check_with_promtool(text):
    if shutil.which("promtool") is None:
        print("  left out: promtool (Debian's package prometheus) is not here to check the metrics too")
        return
    done = subprocess.run(["promtool", "check", "metrics"], input=text, capture_output=True, text=True)
    check(done.returncode == 0 and not done.stderr, f"promtool finds nothing: {done.stdout}{done.stderr}")


def the_manual_says_what_they_are(text):
    """The help of each metric stands in its row, the first one if it has many."""
    pages = [(DOCS / name).read_text().replace("`", "") for name in ("status.md", "status-load.md", "metrics.md")]
    for name, said in re.findall(r"^# HELP (\S+) (?:1 )?(.*)\.$", text, re.M):
        row = re.search(rf"^\|.*\b{name}\b.*", "\n".join(pages), re.M)
        check(row and said.lower() in row[0].lower(), f"the row of {name} has '{said}': {row}")


def metrics_tell_where_time_goes(build):
    with AdminCluster(build, 3, CALM) as cluster:
        leader = cluster.start()
        follower = cluster.followers()[0]
        client = cluster.client(first=leader)
        for number in range(20):
            check(client.set(f"k{number}", b"v").applied, "a write")
        client.read("k1")
        with Resp(leader.client_port) as scripts:
            scripts.value("EVAL", "return 1", 0)
        cluster.agree()
        eventually("round trips are known", lambda: "round_trip_seconds{" in leader.get("/metrics").text)

        old = leader.get("/metrics")
        check("version=0.0.4" in old.headers["Content-Type"], f"{old.headers}")
        check_with_promtool(old.text)
        the_manual_says_what_they_are(old.text)
        page = leader.get("/metrics", Accept="application/openmetrics-text;version=1.0.0,*/*;q=0.1")
        check("openmetrics-text" in page.headers["Content-Type"], f"{page.headers}")
        samples = read_exposition(page.text, is_openmetrics=True)
        check(samples.keys() == read_exposition(old.text).keys(), "both forms have the same names")

        timed = {name: samples[f"raftkv_{name}_duration_seconds_count"]
                 for name in ("flush", "commit", "apply", "turn")}
        check(min(timed.values()) >= 20, f"each write is flushed, committed and applied: {timed}")
        check(samples['raftkv_request_duration_seconds_count{command="set"}'] == 20, "requests by command")
        check(samples['raftkv_request_duration_seconds_count{command="getm"}'] == 1, "reads too")
        check(samples['raftkv_request_duration_seconds_count{command="eval"}'] == 1, "and scripts")
        check(samples[f'raftkv_peer_lag_entries{{peer="{follower.id}"}}'] == 0, "nobody lags")
        trip = samples[f'raftkv_peer_round_trip_seconds{{peer="{follower.id}"}}']
        check(0 < trip < 1, f"a round trip takes its time: {trip}")
        check(samples["raftkv_is_leader"] == 1 and samples["raftkv_keys"] == 20, "facts of status")
        others = read_exposition(follower.get("/metrics").text)
        check(others["raftkv_is_leader"] == 0 and others["raftkv_has_leader"] == 1, "who leads")


def each_node_knows_the_cluster(build):
    with AdminCluster(build, 3, CALM) as cluster:
        leader = cluster.start()
        one, other = cluster.followers()
        client = cluster.client(first=leader)
        for number in range(20):
            check(client.set(f"k{number}", b"v").applied, "a write")
            check(client.read(f"k{number}").value == b"v", "a read")

        def look():
            return json.loads(one.get("/cluster").text)

        def roles():
            return {node["id"]: node["role"] for node in look()["nodes"]}

        def others_are_known():
            return [node.get("keys") for node in look()["nodes"]] == [20, 20, 20]
        eventually("each tells the others how it is", others_are_known)
        check(look()["faults"] == [], f"nothing is wrong: {look()['faults']}")
        check(roles() == {leader.id: "leader", one.id: "follower", other.id: "follower"}, f"{roles()}")

        def count(column):
            return sum(beat[column] for beat in json.loads(one.get("/history").text)["seconds"])
        eventually("the last seconds are kept", lambda: count(1) >= 15 and count(2) >= 15)

        began = time.monotonic()
        leader.kill()
        eventually("a leader's death is seen", lambda: roles()[leader.id] == "unreachable")
        seconds = time.monotonic() - began
        check(seconds < patience(0.75), f"within a second, less what the page waits: {seconds:.2f} s")
        eventually("and its successor", lambda: "leader" in roles().values())
        fault = next(fault for fault in look()["faults"] if fault["node"] == leader.id)
        check(fault["what"].startswith(f"Node {leader.id} is down") and fault["advice"], f"{fault}")
        other.kill()
        eventually("that there is no leader is told first, with the reason",
                   lambda: [fault["node"] for fault in look()["faults"]][:1] == [None])
        first, *others = look()["faults"]
        check("no leader is known" not in first["advice"], f"once: {first}")
        check(all("member replace" not in fault["advice"] for fault in others),
              f"and nothing is advised that needs one: {others}")


SCREENS = [(width, scheme) for width in (320, 1280) for scheme in ("light", "dark")]
LEGIBLE = pathlib.Path(__file__).with_name("legible.js").read_text()

# The page's own node answers with the longest that it may have to show.
CROWDED = """{
  const answer = window.fetch;
  window.fetch = async (path, how) => {
    const response = await answer(path, how);
    if (!String(path).endsWith("/cluster")) return response;
    const cluster = await response.json(), known = cluster.nodes.find(node => node.keys !== undefined);
    const roles = ["leader", "pre-candidate", "unreachable"];
    cluster.cluster = "orders-and-payments-of-the-european-region";
    cluster.nodes = Array.from({ length: 16 }, (_, i) => ({
      ...known, id: 4000000000 + i, host: `db-${i}.eu-central-1.compute.internal`, port: 65535, role: roles[i % 3],
      last_index: 123456789012 - 999 * i, applied_index: 123456780000, keys: 123456789, store_bytes: 123456789012,
      clients: 10000, flush_us_p99: 123456, round_trip_us: 123456, gone_ms: 123456789 }));
    cluster.faults = cluster.nodes.map(node => ({
      node: node.id, what: `Node ${node.id} has damaged data, and does not vote until it has it back from the others.`,
      advice: "Wait: it needs no help but the other nodes." }));
    return new Response(JSON.stringify(cluster));
  };
}"""


def is_legible(browser, expected, name):
    """On each screen, all of `expected` is there to read. With RAFTKV_KEEP, pictures stay in the browser's folder."""
    for width, scheme in SCREENS:
        browser.screen(width, scheme)
        unreadable = browser.value(LEGIBLE)
        check(unreadable == [], f"{name}, on a {scheme} screen {width} pixels wide: {unreadable}")
        text = browser.value("document.body.innerText")
        missing = [words for words in expected if words not in text]
        check(not missing, f"{name}, {width} pixels wide: {missing} is there")
        if os.environ.get("RAFTKV_KEEP"):
            (browser.folder / f"{name}-{width}-{scheme}.png").write_bytes(browser.picture())


def the_page_draws_it(build):
    program = shutil.which("chromium") or shutil.which("google-chrome")
    with AdminCluster(build, 3, CALM) as cluster:
        leader = cluster.start()
        node = cluster.followers()[0]
        page = node.get("/")
        check(page.headers["Content-Type"].startswith("text/html"), f"{page.headers}")
        check("://" not in page.text.replace("http://www.w3.org/2000/svg", ""), "no outside resource")
        for name in re.findall(r'(?:href|src)="([\w.]+)"', page.text):
            check(node.get(f"/{name}").status == 200, f"{name} is there")
        if program is None:
            print("  left out: chromium is not here to draw the page")
            return
        with Browser(program, cluster.directory / "browser") as browser:
            browser.open(f"http://localhost:{node.admin_port}/")

            def shows(pattern):
                return re.search(pattern, browser.value("document.body.innerText") or "")
            eventually("who leads", lambda: shows(rf"node {leader.id}\s+leader"), 30)
            check(shows("healthy"), "nothing is wrong")

            began = time.monotonic()
            leader.kill()
            eventually("a leader's death is seen", lambda: shows(rf"Node {leader.id} is down.*Start it"))
            seconds = time.monotonic() - began
            check(seconds < patience(1), f"within a second: {seconds:.2f} s")
            is_legible(browser, [f"Node {leader.id} is down", *(f"node {one.id}" for one in cluster.nodes)], "fault")
            leader.start()
            eventually("and its return", lambda: shows("healthy"))
            check(browser.complaints == [], f"no error in the console: {browser.complaints}")

            node.kill()
            eventually("the page says that its own node is gone", lambda: shows("does not answer"))
            node.start()
            eventually("and goes on when it is back", lambda: shows("healthy"))
            others = [line for line in browser.complaints if "net::ERR_" not in line]
            check(others == [], f"no error but that nobody answered: {others}")

            browser.value(CROWDED)
            eventually("there is a lot to show", lambda: shows("16 faults"))
            ids = range(4000000000, 4000000016)
            is_legible(browser, [f"{word} {id}" for id in ids for word in ("Node", "node")], "crowded")


def alerts_fire_and_dashboards_have_data(build):
    alerts = read_alerts()
    panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
    expressions = [target["expr"] for panel in panels for target in panel["targets"]]
    with AdminCluster(build, 3, CALM) as cluster:
        leader = cluster.start()
        one, other = cluster.followers()
        client = cluster.client(first=leader)
        check(client.set("k", b"v").applied, "a write")
        eventually("round trips are known", lambda: "round_trip_seconds{" in leader.get("/metrics").text)

        known = {key.partition("{")[0] for key in read_exposition(leader.get("/metrics").text)}
        known.add("raftkv_certificate_days")  # of nodes that have one
        for expression in [*alerts.values(), *expressions]:
            check(names_in(expression) and names_in(expression) <= known, f"there is such data: {expression}")

        def nothing_fires():
            before = [scrape(node) for node in cluster.nodes]
            check(client.set("k", b"v").applied, "a write")
            return not any(firing(node, since) for node, since in zip(cluster.nodes, before))
        eventually("all is well, and no alert fires", nothing_fires)

        def would_fire(**changes):
            """If the leader told these values instead."""
            seconds, samples = scrape(leader)
            changed = {key: changes.get(key.partition("{")[0], value) for key, value in samples.items()}
            return [name for name, _ in judge([(leader, (seconds, changed), None)])]
        check(would_fire(raftkv_disk_free_bytes=4, raftkv_disk_total_bytes=100) == ["RaftkvDiskNearlyFull"],
              "little space is left")
        check(would_fire(raftkv_disk_nearly_full=1) == ["RaftkvDiskNearlyFull"], "the next files would not fit")
        check(would_fire(raftkv_peer_lag_entries=2000) == 2 * ["RaftkvFollowerLags"], "both followers lag")
        other.kill()
        eventually("one that is down does not lag too",
                   lambda: would_fire(raftkv_peer_lag_entries=2000) == ["RaftkvNodeDown", "RaftkvFollowerLags"])
        down = f"node {other.id} on {other.host} is down, or cut off from another node"
        eventually("a node is down, which is one alert", lambda: alerts_of(cluster.nodes) == [("RaftkvNodeDown", down)])
        seconds, samples = scrape(leader)
        older = {key: value for key, value in samples.items() if not key.startswith("raftkv_peer_info")}
        check(judge([(leader, (seconds, older), None)]) ==
              [("RaftkvNodeDown", f"node {other.id} is down, or cut off from another node")],
              "so it is where nodes do not tell the host")
        leader.kill()
        eventually("there is no leader", lambda: firing(one) == {"RaftkvNodeDown", "RaftkvNoLeader"})
        one.kill()
        gone = "no node answers Prometheus"
        check(alerts_of(cluster.nodes) == [("RaftkvAllDown", f"{gone} (job raftkv)")], "all are down")
        check(judge([]) == [("RaftkvAllDown", gone)], "Prometheus has no node to ask")


def damage_and_changes_of_the_leader_fire_alerts(build):
    with AdminCluster(build, 3, default_timing()) as cluster:
        leader = cluster.start()
        client = cluster.client(first=leader)
        for number in range(10):
            check(client.set("k", b"%d" % number).applied, "a write")
        helper, damaged = cluster.followers()
        cluster.agree()
        damaged.kill()
        helper.kill()
        with open(min((damaged.data() / "log").glob("*.segment")), "r+b") as log:
            log.seek(4 * 4096 + 70)  # within one of the first records
            log.write(b"damage")
        damaged.start()
        eventually("damaged data that nobody gives back", lambda: damaged.status()
                   and "RaftkvDataDamaged" in firing(damaged))
        helper.start()
        eventually("it has its data again", lambda: firing(damaged) == set())

        before = scrape(damaged)

        def leader_seen():
            return next((node for node in cluster.nodes if str(node.id) == damaged.status()["leader"]), None)
        for _ in range(8):
            late = eventually("one leads", leader_seen)
            if late is damaged:
                hand_over(cluster, helper)
                continue
            late.pause()
            eventually("another one does, since it is held up", lambda: leader_seen() not in (None, late))
            late.resume()
        check("RaftkvLeaderChanges" in firing(damaged, before), "the leader has changed again and again")


def refusals_and_a_late_loop_fire_alerts(build):
    with AdminCluster(build, 1, {**CALM, "Flush": "sync"}, {"StoreBytes": 1048576}) as cluster:
        node = cluster.start()
        before = scrape(node)
        with node.connect() as connection:
            connection.send(b"".join(set_request(f"k{number}", b"v" * 10000) for number in range(200)))
            codes = [connection.reply().code for _ in range(200)]
        check(codes[0] == "OK" and codes[-1] == "ERR_NO_SPACE", f"the store is full: {codes}")
        check("RaftkvRequestsRefused" in firing(node, before), "writes are refused")
        if Settings.sanitized:
            print("  left out: a slow disk, since a sanitizer wants to be the first library of a process")
            return
        node.stop()
        node.flush_ms = 150  # the loop waits for it
        node.start()
        client = cluster.client()
        check(client.delete("k0").applied, "it serves")
        before = scrape(node)
        for number in range(1, 4):
            check(client.delete(f"k{number}").applied, "a write")
        check("RaftkvLoopLate" in firing(node, before), "turns take as long as the disk")


def bad_disks_are_told_and_cost_no_restart(build):
    if Settings.sanitized:
        print("  left out: a sanitizer wants to be the first library of a process")
        return
    with small_disk() as place, AdminCluster(build, 3, CALM, LIMITS) as cluster:
        leader = cluster.start()
        slow, poor = cluster.followers()
        move(poor, place)
        ballast = leave(place, 1 << 20)
        slow.stop()
        slow.flush_ms = CALM["ElectionMinMs"] + 100
        slow.start()

        def told():
            return {fault["what"] for fault in json.loads(leader.get("/cluster").text)["faults"]}
        eventually("the leader knows that a disk is nearly full",
                   lambda: f"Node {poor.id} will soon take no writes: its disk is nearly full." in told())
        client = cluster.client(first=leader)
        eventually("a disk is full", lambda: client.set("k", b"v" * 4096).applied
                   and poor.status()["disk_full"] == "yes", 30)
        check(firing(poor) == {"RaftkvDiskFull"}, f"it takes no writes: {firing(poor)}")
        eventually("another one is slow", lambda: client.set("k", b"v").applied
                   and slow.status()["disk_slow"] == "yes", 30)
        check(firing(slow) == {"RaftkvDiskSlow"}, f"it is late: {firing(slow)}")
        check(poor.get("/livez").status == 200 and slow.get("/livez").status == 200,
              "a restart would mend neither")
        eventually("who takes no writes falls behind, and is not ready", lambda: client.set("k", b"v").applied
                   and poor.get("/readyz").status == 503)
        wanted = {f"Node {poor.id} takes no writes: its disk is full.", f"Node {slow.id} has a slow disk."}
        eventually("the leader knows it too", lambda: wanted <= told())
        ballast.unlink()
        eventually("with space the alert ends", lambda: firing(poor) == set(), 30)
        eventually("and it is ready", lambda: poor.get("/readyz").status == 200)
        check(any("lasted_ms=" in line for line in poor.grep("disk has space again")), "its log says how long")
        poor.kill()


HAPROXY = """
defaults
    mode tcp
    timeout connect 1s
    timeout client 1m
    timeout server 1m
    default-server inter 50ms fall 1 rise 1 on-marked-down shutdown-sessions
listen leader
    bind 127.0.0.1:{port}
    option httpchk GET /leader
{servers}
listen any
    bind 127.0.0.1:{any_port}
    option httpchk
{servers}
"""


def a_balancer_finds_the_leader(build):
    program = shutil.which("haproxy", path=os.environ["PATH"] + ":/usr/sbin")
    if program is None:
        print("  left out: haproxy is not here")
        return
    with AdminCluster(build, 3, CALM) as cluster:
        leader = cluster.start()
        port, any_port = free_ports(2)
        file = cluster.directory / "haproxy.cfg"
        servers = "\n".join(f"    server node{node.id} {node.host}:{node.client_port} check port {node.admin_port}"
                            for node in cluster.nodes)
        file.write_text(HAPROXY.format(port=port, any_port=any_port, servers=servers))
        balancer = launch([program, "-db", "-f", str(file)], cluster.directory / "haproxy.out")
        try:
            def write():
                """By the text protocol, which only the leader answers."""
                try:
                    with Connection(port, patience(2)) as connection:
                        return connection.ask(b"set k 0 1\r\nv\r\n").code == "OK"
                except OSError:
                    return False
            eventually("it finds the leader", write)
            leader.kill()
            eventually("and the next one", write)

            def answers():
                try:
                    with Connection(any_port, patience(2)) as connection:
                        return connection.ask(b"get k\r\n").code in ("VALUE", "ERR_REDIRECT")
                except OSError:
                    return False
            eventually("its usual check, by OPTIONS, finds nodes too", answers)
        finally:
            balancer.kill()
            balancer.wait()


if __name__ == "__main__":
    scenes = [status_says_the_same_everywhere, probes_tell_what_a_restart_would_mend, who_stops_is_not_ready,
              no_web_page_reads_it, https_is_refused_at_once,
              metrics_tell_where_time_goes, each_node_knows_the_cluster, the_page_draws_it,
              a_balancer_finds_the_leader]
    if shutil.which("promtool") is None:
        print("left out: what fires alerts needs promtool (Debian's package prometheus)")
    else:
        scenes += [alerts_fire_and_dashboards_have_data, damage_and_changes_of_the_leader_fire_alerts,
                   refusals_and_a_late_loop_fire_alerts]
        if os.geteuid() == 0 and netns.refusal() is None:
            scenes.append(bad_disks_are_told_and_cost_no_restart)
        else:
            print("left out: a full disk needs root")
    run(*scenes, seconds=150)
