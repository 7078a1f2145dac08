"""Tests for the alarms about workers that stopped or vanished."""

import pytest

from app.node.health import absent_workers
from app.node.worker_alarms import lost_worker_alarms
from engine.core.clock import MINUTE_US
from engine.state.messages.workers import DismissWorker, EndLeases, RegisterWorker

COMMAND = {"run": "true", "labels": {"host": "db1"}}
DISPATCH = {"type": "command", "command": COMMAND}
JOB = {"name": "dump", "schedule": "@yearly", "enabled": True, "dispatch": DISPATCH}
STRANDED = "1 job in default can no longer run (dump); start it, or another worker with host=db1"


def start(api_node, name):
    api_node.store.apply(
        RegisterWorker(worker=name, session="s", labels=("host=db1",), version="1", places=1)
    )


def stop(api_node, name):
    api_node.store.apply(DismissWorker(worker=name, session="s"))


def kill(api_node, name):
    later_us = api_node.store.now_us() + MINUTE_US // 3 * 2
    api_node.store.log_time.now_us = lambda: later_us
    api_node.store.apply(EndLeases(workers=(name,)))


def alarms(api_node, after_us=2 * MINUTE_US, limit=20, reports_stopped=False):
    view = api_node.store.view
    absent = absent_workers(view, view.now_us + after_us, MINUTE_US)
    return lost_worker_alarms(view, absent, limit, reports_stopped=reports_stopped)


@pytest.mark.parametrize(
    ("end", "setup", "expected"),
    [
        (kill, "job", f"w1 is unreachable: {STRANDED}"),
        (stop, "job", f"w1 was stopped: {STRANDED}"),
        (kill, "job scaler", STRANDED),
        (kill, "job spare", "no job needs only this worker"),
        (kill, "", "no job needs only this worker"),
        (kill, "job spare scaler", None),
        (stop, "job scaler", None),
        (stop, "job spare", None),
        (stop, "", None),
    ],
)
async def test_an_absent_worker_has_an_alarm_until_it_is_replaced(
    api_node, client, end, setup, expected
):
    if "job" in setup:
        (await client.post("/api/v1/jobs", json=JOB)).raise_for_status()
    if "scaler" in setup:
        (await client.post("/api/v1/scalers", json={"name": "pool"})).raise_for_status()
    if "spare" in setup:
        start(api_node, "spare")
    start(api_node, "w1")
    end(api_node, "w1")
    assert not alarms(api_node, after_us=0, reports_stopped=True)
    raised = alarms(api_node, reports_stopped=True)
    assert [expected in alarm.message for alarm in raised] == [True] * bool(expected)
    assert alarms(api_node) == (raised if end is kill else [])
    start(api_node, "replacement")
    assert not alarms(api_node, reports_stopped=True)


async def test_a_stopped_worker_is_no_substitute_for_one_that_vanishes(api_node, client):
    (await client.post("/api/v1/jobs", json=JOB)).raise_for_status()
    start(api_node, "former")
    stop(api_node, "former")
    start(api_node, "w1")
    kill(api_node, "w1")
    (alarm,) = alarms(api_node)
    assert STRANDED in alarm.message


async def test_jobs_and_workflows_are_named_only_in_their_own_namespace(api_node, client):
    steps = {"load": {"type": "command", "config": COMMAND}}
    workflow = {"name": "nightly", "namespace": "etl", "enabled": True, "nodes": steps}
    for kind, document in (("jobs", JOB), ("workflows", workflow)):
        response = await client.post(f"/api/v1/{kind}", json=document)
        assert response.is_success, response.text
    start(api_node, "w1")
    kill(api_node, "w1")
    named = [(a.namespace, "dump" in a.message, "nightly" in a.message) for a in alarms(api_node)]
    assert named == [("default", True, False), ("etl", False, True)]


async def test_workers_beyond_the_limit_are_counted(api_node):
    for action in (start, kill):
        for name in ("c", "b", "a"):
            action(api_node, name)
    (rest,) = alarms(api_node, limit=0)
    assert rest.message.startswith("more workers are absent")
