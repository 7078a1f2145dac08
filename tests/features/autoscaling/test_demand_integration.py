"""Tests the worker counts that a real node requests for queued runs and workflow steps."""

from __future__ import annotations

from contextlib import closing

import pytest

from tests.kit.cluster import Target, cluster, wait_for
from tests.kit.event_receiver import EventReceiver
from tests.kit.workers import WorkerProcess

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("strategy", ["predictive", "reactive"])]


@pytest.fixture
def node(tmp_path):
    with cluster(tmp_path, 1) as nodes:
        yield nodes.leader()


def needed(node, scaler):
    return node.request("GET", f"/api/v1/scalers/default%2F{scaler}/-/status")["needed"]


def test_a_pool_starts_from_no_workers(node, strategy, tmp_path):
    command = {"run": f"echo ran >> {tmp_path}/runs", "labels": {"pool": "test"}}
    job = {"schedule": "@manually", "dispatch": {"type": "command", "command": command}}
    for number in range(5):
        created = node.request("POST", "/api/v1/jobs", json=job | {"name": f"load-{number}"})
        node.request("POST", f"/api/v1/jobs/{created['id']}/trigger")
    with closing(EventReceiver()) as hook:
        scaler = {"name": "pool", "strategy": strategy, "wait": "5s", "url": f"{hook.url}/scale"}
        node.request("POST", "/api/v1/scalers", json=scaler)
        received = hook.came["/scale"]
        wait_for(lambda: received and received[-1]["workers"] == 5, what="workers are requested")
    worker = WorkerProcess(tmp_path, "worker", node).start()
    try:
        wait_for(lambda: needed(node, "pool") == 0, what="the runs have ended")
    finally:
        worker.kill()
    assert (tmp_path / "runs").read_text().split() == ["ran"] * 5


def test_a_paused_run_needs_no_worker(node, strategy):
    command = {"run": "true", "labels": {"pool": "test"}}
    job = {"name": "load", "schedule": "* * * * * *", "enabled": True, "concurrency": "forbid"}
    job["dispatch"] = {"type": "command", "command": command}
    node.request("POST", "/api/v1/jobs", json=job)
    node.request("POST", "/api/v1/scalers", json={"name": "pool", "strategy": strategy})
    wait_for(lambda: needed(node, "pool") == 1, what="the run waits for a worker")
    node.request("POST", "/api/v1/pauses", json={"scope": "all"})
    assert needed(node, "pool") == 0


def test_steps_count_for_their_workflows_tags_and_their_own_target(node, strategy):
    with closing(Target()) as target:
        target.takes_s = 120.0
        hook = {"url": target.url, "method": "POST"}
        job = {"name": "untagged", "schedule": "@manually", "webhook": hook, "enabled": True}
        node.request("POST", "/api/v1/jobs", json=job)
        steps = {f"step{number}": {"type": "http", "config": hook} for number in range(7)}
        steps["other"] = {"type": "job", "config": {"job": "untagged"}}
        workflow = {"name": "wide", "tags": {"pool": "v"}, "nodes": steps}
        node.request("POST", "/api/v1/workflows", json=workflow)
        scopes = {"tag": {"tags": ["pool:v"]}, "target": {"target": target.url}}
        scopes["neither"] = {"tags": ["pool:v"], "target": "127.0.0.1:9"}
        for name, scope in scopes.items():
            node.request(
                "POST", "/api/v1/scalers", json={"name": name, "strategy": strategy} | scope
            )
        node.request("POST", "/api/v1/workflows/default/wide/trigger")
        wait_for(lambda: len(target.arrivals) == 8, what="all requests are open")
        assert [needed(node, name) for name in scopes] == [8, 8, 0]
