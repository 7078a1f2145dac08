"""Every way to start a run, crossed with every way to repeat it, judged at the target."""

from datetime import datetime
from itertools import product
from urllib.parse import parse_qsl, urlsplit

import pytest

from engine.core.clock import SECOND_US, SystemClock, rfc3339
from tests.kit.cluster import cluster, target, wait_for
from tests.kit.receiver import receiver

pytestmark = [pytest.mark.slow, pytest.mark.delivery]

PAST = {"from": "2026-01-01T00:00:00Z", "until": "2026-01-02T00:00:00Z"}


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    with target() as sink, cluster(tmp_path_factory.mktemp("repeats"), 1) as nodes:
        yield nodes.leader(), sink


class Case:
    """A job, or a workflow `prepare -> charge`, whose first charge fails."""

    def __init__(self, servers, kind, start, repeat):
        self.node, self.sink = servers
        self.kind, self.name = kind, f"{kind}-{start.__name__}-{repeat.__name__}"
        self.path = f"jobs/default/{self.name}"
        self.attempts = 2 if repeat is retry else 1
        self.sink.failures[f"/{self.name}/charge"] = 2 if repeat is rerun_of_a_repeat else 1

    def call(self, method, path, body=None):
        return self.node.request(method, f"/api/v1/{path}", json=body)

    def create(self, order="none", **fields):
        query = "shop=${{ inputs.shop }}&at=${{ run.scheduled_time }}&order=" + order
        requests = {
            step: {"url": f"{self.sink.url}/{self.name}/{step}?{query}"}
            for step in ("prepare", "charge")
        }
        document = {
            "name": self.name,
            "schedule": "@manually",
            "enabled": True,
            "inputs": [{"name": "shop", "type": "string", "default": "usual"}],
            "retry_policy": {"max_attempts": self.attempts, "initial_interval": "100ms"},
        }
        if self.kind == "job":
            document["webhook"] = requests["charge"]
        else:
            document["edges"] = ["prepare -> charge"]
            document["nodes"] = {
                step: {"type": "http", "config": request, "retry_policy": {"max_attempts": 1}}
                for step, request in requests.items()
            }
        self.call("POST", f"{self.kind}s", document | fields)

    def ended(self, status, count=1, path=None):
        """Wait for `count` runs with a status, and return the one that ended last."""

        def runs():
            found = self.call("GET", f"{path or self.path}/executions")["executions"]
            matching = [run for run in found if run["status"] == status]
            return len(matching) == count and matching

        matching = wait_for(runs, 60, f"{count} runs are {status}")
        return max(matching, key=lambda run: run["completed_at"])

    def fail(self):
        """Wait for the failure, and change the default that a repeat must not use."""
        run = self.ended("failed")
        self.call("PATCH", self.path, {"inputs": [{"name": "shop", "default": "changed"}]})
        return run["id"]

    def received(self, step):
        return [
            dict(parse_qsl(urlsplit(arrival.path).query), header=arrival.scheduled)
            for arrival in self.sink.arrivals
            if arrival.path.startswith(f"/{self.name}/{step}?")
        ]


# Each way to start a run returns values that the target must receive.


def schedule(case):
    at = rfc3339((SystemClock().now_us() // SECOND_US + 1) * SECOND_US)
    case.create(schedule=f"@at {at}", catch_up_window="1h")
    return {"shop": "usual", "at": at}


def backfill(case):
    case.create(schedule="@yearly", enabled=False)
    case.call("POST", f"{case.path}/backfill", PAST | {"which": "all"})
    return {"shop": "usual", "at": PAST["from"]}


def manual(case):
    case.create()
    case.call("POST", f"{case.path}/trigger", {"inputs": {"shop": "staging"}})
    return {"shop": "staging"}


def event(case):
    case.create(order="${{ event.data.id }}")
    case.call("POST", "triggers", {"name": case.name, "job": case.name, "event_types": [case.name]})
    case.call("POST", f"events?type={case.name}", {"id": 7})
    return {"shop": "usual", "order": "7"}


def step(case):
    case.create()
    node = {
        "type": "job" if case.kind == "job" else "sub_workflow",
        "config": {case.kind: case.name, "inputs": {"shop": "from-step"}},
    }
    case.call("POST", "workflows", {"name": f"{case.name}-parent", "nodes": {"only": node}})
    case.call("POST", f"{case.path}-parent/trigger")
    return {"shop": "from-step"}


# Each way to repeat a workflow returns how often its first step has run in the end.


def retry(_case):
    return 1


def rerun(case):
    case.call("POST", f"executions/{case.fail()}/replay")
    return 2


def rerun_with_changes(case):
    case.call("POST", f"executions/{case.fail()}/replay", {"change": {"timeout": "50s"}})


def redrive(case):
    case.call("POST", "redrives", {"executions": [case.fail()]})


def rerun_of_a_repeat(case):
    (redrive if case.kind == "job" else resume)(case)
    case.call("POST", f"executions/{case.ended('failed', 2)['id']}/replay")
    return 2


def resume(case):
    case.call("POST", f"workflows/default/{case.name}/runs/{case.fail()}/restart", {})
    return 1


def resume_of_the_parent(case):
    case.fail()
    parent = case.ended("failed", path=f"{case.path}-parent")["id"]
    case.call("POST", f"workflows/default/{case.name}-parent/runs/{parent}/restart", {})
    return 1


def backfill_again(case):
    case.ended("failed")
    case.call("POST", f"{case.path}/backfill", {"from": PAST["from"]})
    return 2


KINDS, STARTS = ("job", "workflow"), (schedule, backfill, manual, event, step)
TABLE = [
    *product(KINDS, STARTS, (retry, rerun, rerun_of_a_repeat)),
    *product(["job"], STARTS, (rerun_with_changes, redrive)),  # a workflow is resumed instead
    *product(["workflow"], STARTS, [resume]),
    *product(KINDS, [step], [resume_of_the_parent]),
    *product(KINDS, (schedule, backfill), [backfill_again]),
]


@pytest.mark.parametrize(("kind", "start", "repeat"), TABLE)
def test_a_repeat_does_the_same_work(servers, kind, start, repeat):
    case = Case(servers, kind, start, repeat)
    expected = start(case)
    preparations = repeat(case)
    case.ended("success")

    first, *repeats = case.received("charge")
    assert first.items() >= expected.items()
    assert repeats == [first] * (2 if repeat is rerun_of_a_repeat else 1)
    assert datetime.fromisoformat(first["header"]) == datetime.fromisoformat(first["at"])
    assert case.received("prepare") == [first] * (preparations if kind == "workflow" else 0)

    assert case.call("GET", f"dead-letters?job=default/{case.name}")["total"] == 0
    with pytest.raises(AssertionError, match="no fire time"):
        case.call("POST", f"{case.path}/backfill", {"from": PAST["from"]})


@pytest.mark.parametrize("start", [schedule, manual])
def test_a_failed_rerun_does_not_make_finished_work_a_dead_letter(servers, start):
    def failing_rerun(case):
        run = case.ended("success")["id"]
        case.sink.failures[f"/{case.name}/charge"] = 1
        case.call("POST", f"executions/{run}/replay")

    case = Case(servers, "job", start, failing_rerun)
    case.sink.failures.clear()
    start(case)
    failing_rerun(case)
    case.ended("failed")
    assert case.call("GET", f"dead-letters?job=default/{case.name}")["total"] == 0


@pytest.mark.parametrize(("kind", "repair"), [("job", redrive), ("workflow", resume)])
def test_a_resume_does_not_repeat_a_step_that_was_repaired_separately(servers, kind, repair):
    def repaired_step(case):
        step(case)
        failed = case.ended("failed", path=f"{case.path}-parent")
        repair(case)
        case.ended("success")
        return failed["id"]

    case = Case(servers, kind, repaired_step, repair)
    run = repaired_step(case)
    case.call("POST", f"workflows/default/{case.name}-parent/runs/{run}/restart", {})
    case.ended("success", path=f"{case.path}-parent")
    assert len(case.received("charge")) == 2


def test_a_resume_uses_the_whole_output_of_a_step_that_was_rerun(servers):
    def rerun_then_resume(case):
        case.call("POST", f"executions/{case.ended('failed')['id']}/replay")
        case.ended("success")
        run = case.ended("failed", path="jobs/default/reader")["id"]
        case.call("POST", f"workflows/default/reader/runs/{run}/restart", {})

    case = Case(servers, "job", step, rerun_then_resume)
    with receiver(500, (200, {}, b"x" * 100_000), 200) as (host, received):
        request = {"url": f"http://{host}/", "method": "POST", "body": "list"}
        case.create(webhook=request)
        nodes = {
            "a": {"type": "job", "config": {"job": case.name}},
            "b": {"type": "http", "config": request | {"body": "${{ size(steps.a.output) }}"}},
        }
        case.call("POST", "workflows", {"name": "reader", "nodes": nodes, "edges": ["a -> b"]})
        case.call("POST", "jobs/default/reader/trigger")
        rerun_then_resume(case)
        case.ended("success", path="jobs/default/reader")
    assert [body for _, _, body in received] == [b"list", b"list", b"100000"]
