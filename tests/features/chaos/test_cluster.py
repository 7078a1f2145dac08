"""Chaos experiments on three nodes: each kind of fault can produce either verdict.

Experiments with target faults run concurrently with those with node faults. Only one node fault can
be active at a time, but each waits for its verdict while the next one is active.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from datetime import datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import httpx
import pytest

from engine.model.faults import FAULTS, LEADER, RESTART
from tests.kit.cluster import HTTP, Cluster, Node, cluster, job, target, wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

CASES = [(fault, verdict) for fault in FAULTS for verdict in ("held", "broken")]
DURATIONS = ("2s", "6s", "18s", "54s")
"""Increasing fault durations to try until an experiment reaches a verdict.

On a slow machine a short fault can end before it takes effect, which correctly gives no verdict. A
wrong verdict is never retried.
"""
TOLERANT = {
    "concurrency": "allow",
    "missed_run_policy": "execute_all",
    "retry_policy": {"initial_interval": "1s", "multiplier": 1, "max_attempts": 100},
}
FRAGILE = TOLERANT | {"retry_policy": {"max_attempts": 1}}
SETTINGS = {
    "slow": {"delay": "3s"},
    "latency": {"delay": "50ms"},
    "clock": {"delay": "100ms"},
    "cpu": {"percent": 1},
    "memory": {"percent": 1},
    "disk-slow": {"delay": "100ms"},
}
Status = dict[str, Any]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with cluster(tmp_path_factory.mktemp("faults"), 3) as started:
        yield started


def node_status(node: Node) -> Status:
    """The node's cluster status; empty if it does not respond at once."""
    try:
        body: Status = HTTP.get(f"{node.url}/api/v1/cluster/status", timeout=2).json()
        return body.get("data", {})
    except httpx.HTTPError:
        return {}


def wait_for_links(node: Node) -> None:
    wait_for(lambda: all(row["connected"] for row in node.status()["nodes"]), what="all links")


def status(node: Node, name: str) -> Status:
    data: Status = node.request("GET", f"/api/v1/experiments/{name}/-/status")
    return data


def start(node: Node, name: str, /, **spec: Any) -> Status:
    """Start an experiment on the job of the same name, unless `spec` names others."""
    document = {"name": name, "jobs": [name], "lateness": "1h", **spec}
    node.request("POST", "/api/v1/experiments", json=document)
    node.request("POST", f"/api/v1/experiments/{name}/-/run", json={})
    return poll_status(node, name, until="begun_at", interval_s=0.3)


def result(node: Node, name: str) -> Status:
    return poll_status(node, name, until="ended_at", interval_s=1.5)


def poll_status(node: Node, name: str, *, until: str, interval_s: float) -> Status:
    """Return the first status in which the field `until` is set.

    This polls slowly, because each status queries the history and many threads wait at once.
    """

    def check() -> Status | None:
        time.sleep(interval_s)
        return current if (current := status(node, name))[until] else None

    return wait_for(check, what=f"{until} of {name}")


def add_job(node: Node, name: str, url: str, **fields: Any) -> None:
    node.request("POST", "/api/v1/jobs", json=job(name, url, **TOLERANT | fields))


@contextmanager
def dependent_target(nodes: Cluster) -> Iterator[str]:
    """A service that depends on every node: `/NAME` fails once that experiment hits any of them.

    A cluster tolerates the fault of one node, so this is what such a fault can break. Requests
    wait for the fault, so that the result does not depend on how soon it is injected.
    """
    closed = threading.Event()

    def has_hit(name: str) -> bool:
        lines = (line for node in nodes.nodes for line in node.log().splitlines())
        return any("injected a fault" in line and f"default{name}" in line for line in lines)

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["Content-Length"]))
            deadline = time.monotonic() + 60  # a short fault can end before it is injected
            while not (has_hit(self.path) or closed.wait(0.5)) and time.monotonic() < deadline:
                pass
            self.send_error(409)

        def log_message(self, *_: object) -> None:
            pass

    class Server(ThreadingHTTPServer):
        def handle_error(self, request: object, client_address: object) -> None:
            """Ignore connections that a former leader closed."""

    with Server(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            closed.set()
            server.shutdown()


class Cases:
    """Runs the experiments in `CASES` through a node that none of them affects."""

    def __init__(self, nodes: Cluster, healthy_url: str, dependent_url: str):
        self._nodes = nodes
        self._node = nodes.leader()
        self._healthy_url = healthy_url
        self._dependent_url = dependent_url
        self._node_fault = threading.Lock()

    def run(self, fault: str, verdict: str) -> Status:
        durations = DURATIONS if FAULTS[fault].on_node else DURATIONS[1:]
        final_states = ("held", "broken")
        if (fault, verdict) == ("slow", "broken"):
            # A busy leader queues late runs instead of skipping them, so the job can really hold.
            durations, final_states = DURATIONS[2:], ("broken",)
        for duration in durations:
            name = f"{fault}-{verdict}-{duration}"
            spec = {"fault": fault, "duration": duration, **SETTINGS.get(fault, {})}
            inject = self._into_node if FAULTS[fault].on_node else self._into_target
            epoch = self._node.status()["epoch"]
            inject(name, spec, must_hold=verdict == "held")
            outcome = result(self._node, name)
            self._node.request("DELETE", f"/api/v1/jobs/default%2F{name}")
            has_failed_over = self._node.status()["epoch"] != epoch
            if (fault, verdict, outcome["state"]) == (
                "hangs",
                "broken",
                "held",
            ) and has_failed_over:
                continue  # the new leader repeated the hanging attempts, so the job really held
            if outcome["state"] in final_states:
                break
        return outcome

    def _into_target(self, name: str, spec: dict[str, Any], *, must_hold: bool) -> None:
        """Inject a target fault into a workflow, or into a plain job if it must skip runs."""
        if spec["fault"] == "slow" and not must_hold:
            add_job(self._node, name, self._healthy_url)
            start(self._node, name, **spec)
            # On a busy machine, a skip before the start would keep the experiment from beginning.
            self._node.request(
                "PATCH", f"/api/v1/jobs/default%2F{name}", json={"concurrency": "forbid"}
            )
            return
        retries = (TOLERANT if must_hold else FRAGILE)["retry_policy"]
        step = {"type": "http", "config": {"url": self._healthy_url}, "retry_policy": retries}
        dispatch = {"type": "workflow", "workflow": {"nodes": {"call": step}}}
        document = job(name, "", dispatch=dispatch, **FRAGILE)
        del document["webhook"]
        self._node.request("POST", "/api/v1/jobs", json=document)
        start(self._node, name, **spec)

    def _into_node(self, name: str, spec: dict[str, Any], *, must_hold: bool) -> None:
        with self._node_fault:
            wait_for_links(self._node)
            leader = self._nodes.leader()
            victim = next(node for node in self._nodes.nodes if node not in (leader, self._node))
            if must_hold:
                add_job(self._node, name, self._healthy_url)
            else:
                add_job(self._node, name, self._dependent_url + f"/{name}", **FRAGILE)
            begun = start(self._node, name, node=victim.name, **spec)
            if spec["fault"] == RESTART:  # the node may still be starting when the fault ends
                poll_status(self._node, name, until="ended_at", interval_s=0.5)
            elif not begun["ended_at"]:
                fault_end = datetime.fromisoformat(begun["ends_at"]).timestamp()
                wait_for(lambda: time.time() >= fault_end, what=f"the end of {name}")


@pytest.fixture(scope="module")
def results(nodes: Cluster) -> dict[tuple[str, str], Future[Status]]:
    with ExitStack() as stack:
        healthy = stack.enter_context(target())
        cases = Cases(nodes, healthy.url, stack.enter_context(dependent_target(nodes)))
        futures = {}
        # A leader change interrupts the other experiments' faults, so it runs last.
        for is_last in (False, True):
            with ThreadPoolExecutor(len(CASES)) as pool:
                batch = [case for case in CASES if (case[0] == LEADER) is is_last]
                futures |= {case: pool.submit(cases.run, *case) for case in batch}
        return futures


@pytest.mark.parametrize(("fault", "verdict"), CASES)
def test_every_fault_can_produce_either_verdict(
    results: dict[tuple[str, str], Future[Status]], fault: str, verdict: str
) -> None:
    outcome = results[fault, verdict].result()
    during = outcome["during"]
    assert outcome["state"] == verdict, outcome
    assert any("took effect" in note["text"] for note in outcome["notes"])
    assert bool(during["failed"] + during["skipped"]) is (verdict == "broken"), outcome
    if not outcome["notes"][-1]["text"].startswith("ended early"):
        seconds = int(outcome["experiment"].rpartition("-")[2].removesuffix("s"))
        assert during["runs"] + during["skipped"] == seconds, outcome


def test_an_experiment_ends_early_and_raises_an_alarm(nodes: Cluster) -> None:
    node = nodes.leader()
    with target() as sink:
        channel = {"name": "operators", "address": f"{sink.url}/alerts"}
        node.request("POST", "/api/v1/channels", json=channel)
        rule = {"name": "alarms", "on": ["alarm"], "channels": ["operators"]}
        node.request("POST", "/api/v1/rules", json=rule)
        names = [f"early-{number}" for number in range(7)]
        for name in names:
            add_job(node, name, sink.url, **FRAGILE)
        start(node, "early", fault="fails", jobs=["early-*"], duration="10m", schedule="@yearly")
        outcome = result(node, "early")
        assert outcome["state"] == "broken"
        assert outcome["notes"][-1]["text"].startswith("ended early")
        for name in names:
            node.request("DELETE", f"/api/v1/jobs/default%2F{name}")

        def incident_titles() -> list[str]:
            return [
                incident["title"]
                for incident in node.request("GET", "/api/v1/incidents")["incidents"]
            ]

        wait_for(lambda: "the experiment default/early is broken" in incident_titles())
        wait_for(
            lambda: any(arrival.path == "/alerts" for arrival in sink.arrivals), what="the alert"
        )


def test_the_next_leader_continues_an_experiment_that_silenced_the_old_one(nodes: Cluster) -> None:
    former, followers = nodes.leader(), nodes.followers()
    wait_for_links(former)
    add_job(former, "beat", f"{followers[0].url}/echo", schedule="@yearly")
    start(followers[0], "silent", fault="silence", node=former.name, jobs=["beat"], duration="10m")

    def successor() -> Node | None:
        return next((node for node in followers if node_status(node).get("is_leader")), None)

    leader = wait_for(successor, what="a new leader")
    wait_for(lambda: "took effect" in str(status(leader, "silent")["notes"]), what="its effect")
    with pytest.raises(httpx.ReadTimeout):
        wait_for(lambda: not HTTP.get(f"{former.url}/health", timeout=1), what="its silence")
    current = status(leader, "silent")
    assert current["state"] == "running"
    assert current["notes"][0]["text"].startswith(f"{former.name} stops responding")
    leader.request("POST", "/api/v1/experiments/-/stop-all", json={})
    assert result(leader, "silent")["state"] == "stopped"
    wait_for(former.healthy, what="it responds")


def test_a_partition_ends_when_the_leader_is_killed(nodes: Cluster) -> None:
    leader, (victim, bystander) = nodes.leader(), nodes.followers()
    wait_for_links(leader)
    add_job(leader, "cut", f"{bystander.url}/echo", schedule="@yearly")
    start(leader, "cut", fault="partition", node=victim.name, duration="10m")
    wait_for(lambda: not victim.healthy(), what="it is cut off")
    assert bystander.healthy()
    leader.kill()
    wait_for(victim.healthy, what="a new leader")
    outcome = result(bystander, "cut")
    assert outcome["state"] == "stopped"
    assert "another node is missing" in outcome["notes"][-1]["text"]
