"""A rolling upgrade from the source of the previous release, with runs in every kind of wait."""

from collections import Counter

import pytest

from engine.core.clock import SECOND_US, SystemClock, rfc3339
from engine.core.version import LEVEL
from tests.cluster.job_load import check_nothing_missed, start_jobs, wait_until_caught_up
from tests.kit.cluster import ROOT, Cluster, job, target, wait_for
from tests.kit.releases import PREVIOUS_RELEASE, check_out, recorded
from tests.kit.workers import WorkerProcess

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.external]

TIMED_WAIT = "60s"
"""Usually outlasts the upgrade. If it does not, the same requests must arrive."""
APPROVAL = {"type": "approval", "config": {"message": "Go on?"}}


class Scene:
    def __init__(self, nodes, sink, other_sink, folder):
        self.nodes, self.sink, self.other_sink, self.folder = nodes, sink, other_sink, folder

    def call(self, method, path, body=None):
        return self.nodes.leader().request(method, f"/api/v1/{path}", json=body)

    def job(self, name, query="", **fields):
        url = f"{self.sink.url}/{name}{query}"
        self.call("POST", "jobs", job(name, url, **{"schedule": "@manually"} | fields))

    def workflow(self, name, wait, **fields):
        """Create the workflow `before -> wait -> after`."""
        nodes = {
            step: {
                "type": "http",
                "config": {"url": f"{self.sink.url}/{name}/{step}/" + "${{ inputs.n }}"},
            }
            for step in ("before", "after")
        }
        document = {"name": name, "inputs": {"n": 0}, "nodes": nodes | {"wait": wait}}
        edges = ["before -> wait", "wait -> after"]
        self.call("POST", "workflows", document | {"edges": edges, "enabled": True} | fields)

    def run(self, name, **inputs):
        return self.call("POST", f"jobs/{name}/trigger", {"inputs": inputs})["id"]

    def wait_for_run(self, name, status):
        path = f"jobs/{name}/executions?status={status}"
        return wait_for(lambda: self.call("GET", path)["executions"], what=path)[0]["id"]

    def pause(self, name):
        return self.call("POST", "pauses", {"scope": f"job:default/{name}"})["id"]


def soon():
    return f"@at {rfc3339((SystemClock().now_us() // SECOND_US + 8) * SECOND_US)}"


# Each function makes runs wait, and yields the paths that they must call. Then it ends the wait.


def approval_dependency_semaphore_and_queue(scene):
    scene.call("POST", "semaphores", {"name": "db"})
    scene.workflow("approval", APPROVAL, schedule=soon(), semaphores=["db"])
    scene.job("dependent", schedule=soon(), dependencies=["approval"])
    scene.job("queue", "/${{ inputs.n }}", semaphores=["db"], concurrency="queue")
    run = scene.wait_for_run("default/approval", "running")
    scene.wait_for_run("default/dependent", "pending")
    scene.run("default/queue", n=1)
    scene.run("default/queue", n=2)
    yield ["/approval/before/0", "/approval/after/0", "/dependent", "/queue/1", "/queue/2"]
    scene.call("POST", f"workflows/default/approval/runs/{run}/nodes/wait/approve", {})


def circuit_breaker_and_concurrency_quota(scene):
    circuit = {"target": scene.other_sink.url.removeprefix("http://"), "reason": "maintenance"}
    scene.job("circuit", webhook={"url": f"{scene.other_sink.url}/circuit"})
    scene.call("POST", "targets/-/open", circuit)

    def is_held():  # the dispatcher learns of the open circuit a moment later
        scene.other_sink.arrivals.clear()
        path = f"executions/{scene.run('default/circuit')}"
        wait_for(lambda: (run := scene.call("GET", path))["completed_at"] or run["reason"])
        return not scene.other_sink.arrivals

    wait_for(is_held)
    scene.call("POST", "namespaces", {"name": "one", "quotas": {"max_concurrent_jobs": 1}})
    retries = {"initial_interval": "1h", "max_interval": "1h"}
    scene.sink.failures["/holder"] = 1
    scene.job("holder", namespace="one", retry_policy=retries)
    scene.job("slot", namespace="one")
    holder = scene.run("one/holder")
    scene.run("one/slot")
    yield ["/circuit", "/holder", "/slot"]
    scene.call("POST", "targets/-/close", circuit)
    scene.call("POST", f"executions/{holder}/cancel")


def worker(scene):
    output = scene.folder / "output"
    command = {"run": f"echo $N >> {output}", "env": {"N": "${{ inputs.n }}"}}
    dispatch = {"type": "command", "command": command | {"labels": {"pool": "test"}}}
    scene.call("POST", "jobs", {"name": "command", "schedule": "@manually", "dispatch": dispatch})
    scene.run("default/command", n=3)
    yield []
    process = WorkerProcess(scene.folder, "w1", *scene.nodes.nodes).start()
    try:
        scene.wait_for_run("default/command", "success")
    finally:
        process.stop()
    assert output.read_text() == "3\n"


def printed_password(scene):
    line = "set -x; true postgresql://ann:hunter2canary@db/shop; exit 1"
    command = {"run": line, "labels": {"pool": "test"}}
    scene.call("POST", "jobs", {"name": "dump", "schedule": "@manually", "command": command})
    run = scene.run("default/dump")
    process = WorkerProcess(scene.folder, "w0", *scene.nodes.nodes)
    process.source = scene.nodes.leader().source
    process.start()
    try:
        scene.wait_for_run("default/dump", "failed")
    finally:
        process.stop()

    scene.call("PATCH", "jobs/default/dump", {"command": command | {"run": "true"}})

    def shown_by(node):
        paths = (f"executions/{run}", f"executions/{run}/logs")
        return str([node.request("GET", f"/api/v1/{path}") for path in paths])

    assert "ann:hunter2canary@" in shown_by(scene.nodes.leader())
    yield []
    for node in scene.nodes.nodes:
        wait_for(lambda node=node: "hunter2canary" not in shown_by(node), what="it is redacted")
        assert "ann:***@" in shown_by(node)


def paused_event_backfill_redrive_and_step(scene):
    scene.job("event", "/${{ event.data.id }}")
    scene.job("backfill", schedule="@yearly", enabled=False)
    scene.job("redrive", retry_policy={"max_attempts": 1})
    scene.job("step", "/${{ inputs.n }}")
    step = {"type": "job", "config": {"job": "step", "inputs": {"n": "${{ inputs.n }}"}}}
    scene.workflow("parent", step)
    scene.sink.failures["/redrive"] = 1
    scene.run("default/redrive")
    failed = scene.wait_for_run("default/redrive", "failed")
    pauses = [scene.pause(name) for name in ("event", "backfill", "redrive", "step")]
    scene.call("POST", "triggers", {"name": "orders", "job": "event", "event_types": ["order"]})
    scene.call("POST", "events?type=order", {"id": 7})
    period = {"from": "2024-06-01T00:00:00Z", "until": "2026-06-01T00:00:00Z", "which": "all"}
    scene.call("POST", "jobs/default/backfill/backfill", period)
    scene.call("POST", "redrives", {"executions": [failed]})
    scene.run("default/parent", n=4)
    yield [
        *["/backfill", "/redrive"] * 2,
        "/event/7",
        "/parent/before/4",
        "/step/4",
        "/parent/after/4",
    ]
    for pause in pauses:
        scene.call("DELETE", f"pauses/{pause}")


def failed_workflow(scene):
    request = {"url": scene.sink.url + "/failed/wait/${{ inputs.n }}"}
    scene.workflow(
        "failed", {"type": "http", "config": request, "retry_policy": {"max_attempts": 1}}
    )
    scene.sink.failures["/failed/wait/8"] = 1
    scene.run("default/failed", n=8)
    run = scene.wait_for_run("default/failed", "failed")
    yield ["/failed/before/8", "/failed/wait/8", "/failed/wait/8", "/failed/after/8"]
    scene.call("POST", f"workflows/default/failed/runs/{run}/restart", {})


def failed_job_step(scene):
    scene.job("charge", retry_policy={"max_attempts": 1})
    scene.workflow("order", {"type": "job", "config": {"job": "charge"}})
    scene.sink.failures["/charge"] = 1
    scene.run("default/order")
    run = scene.wait_for_run("default/order", "failed")
    yield ["/order/before/0", "/charge", "/charge", "/order/after/0"]
    scene.call("PATCH", "workflows/default/order", {"inputs": {"n": 9}})
    scene.call("POST", "redrives", {"job": "default/charge"})
    scene.wait_for_run("default/charge", "success")
    assert scene.call("GET", "dead-letters?job=default/charge")["total"] == 0
    scene.call("POST", f"workflows/default/order/runs/{run}/restart", {})


def retry_delay_window_and_rate_quota(scene):
    scene.sink.failures["/retry/5"] = 1
    scene.job("retry", "/${{ inputs.n }}", retry_policy={"initial_interval": TIMED_WAIT})
    scene.run("default/retry", n=5)
    scene.workflow("delay", {"type": "delay", "config": {"duration": TIMED_WAIT}})
    scene.run("default/delay", n=6)
    scene.job("window", schedule=soon(), window=TIMED_WAIT, window_start="drawn")
    scene.call("POST", "namespaces", {"name": "slow", "quotas": {"max_executions_per_minute": 1}})
    scene.job("rate", namespace="slow", concurrency="allow")
    scene.run("slow/rate")
    scene.run("slow/rate")
    yield [*["/retry/5", "/rate"] * 2, "/delay/before/6", "/delay/after/6", "/window"]


WAITS = (
    printed_password,
    approval_dependency_semaphore_and_queue,
    circuit_breaker_and_concurrency_quota,
    worker,
    paused_event_backfill_redrive_and_step,
    failed_workflow,
    failed_job_step,
    retry_delay_window_and_rate_quota,
)


@pytest.fixture
def released_cluster(tmp_path):
    nodes, source = Cluster(tmp_path, 3), check_out(PREVIOUS_RELEASE, tmp_path / "release")
    level = max(map(int, recorded(PREVIOUS_RELEASE, "data/levels")))
    for node in nodes.nodes:
        node.source = source
    try:
        nodes.start()
        wait_for(lambda: all(node.status()["cluster_level"] == level for node in nodes.nodes))
        yield nodes
    finally:
        nodes.stop()


def upgrade(nodes):
    for node in nodes.nodes:
        assert node.stop() == 0
        node.source = ROOT
        wait_until_caught_up(nodes, node.start())
    wait_for(lambda: all(node.status()["cluster_level"] == LEVEL for node in nodes.nodes))


def test_waiting_runs_are_neither_lost_nor_repeated(released_cluster, tmp_path):
    nodes = released_cluster
    with target() as sink, target() as other_sink, target() as steady:
        scene = Scene(nodes, sink, other_sink, tmp_path)
        waits = [begin(scene) for begin in WAITS]
        expected = Counter(path for wait in waits for path in next(wait))
        start_jobs(nodes, steady.url, jobs=1)

        def received():
            return Counter(arrival.path for arrival in sink.arrivals + other_sink.arrivals)

        upgrade(nodes)
        held = {"/dependent", "/queue/1", "/circuit", "/slot", "/event/7", "/backfill", "/step/4"}
        assert held.isdisjoint(received())
        for wait in waits:
            next(wait, None)
        wait_for(lambda: received().total() >= expected.total(), what="all requests arrive")
        scene.call("POST", "jobs/default/j0/disable")
        wait_for(nodes.settled, what="the history has the last run of j0")
        leader = nodes.leader()
        wait_for(lambda: all(run["completed_at"] for run in leader.executions()))

        assert received() == expected
        check_nothing_missed(steady.arrivals, jobs=1)
        wait_for(nodes.settled, what="all at one index")
        first, *others = [node.executions() for node in nodes.nodes]
        assert others == [first, first]
