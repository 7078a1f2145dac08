"""Tests on a real node and worker that nothing runs unreviewed, or in a forbidden country."""

from __future__ import annotations

import json

import httpx
import pytest

from tests.kit.access import ADMIN, bearer
from tests.kit.cluster import Cluster, Node, target, wait_for
from tests.kit.features.jobs import AUTHOR
from tests.kit.workers import WorkerProcess

pytestmark = pytest.mark.cluster
EVENT = {"type": "paid", "data": {}}
JOB = {"name": "a", "schedule": "@yearly", "concurrency": "allow", "enabled": True}
PATH = "jobs/default/a"


@pytest.fixture
def call(tmp_path, monkeypatch):
    """Start a node with a worker, and yield a function that calls its API."""
    (node,) = Cluster(tmp_path, 1).nodes
    config = tmp_path / "chronos.yaml"
    auth = {"type": "api_key", "keys": [{"name": "root", "key": ADMIN}]}
    config.write_text(json.dumps({"auth": auth}))
    node.flags = ("--config", str(config))

    def call(method, path, body=None, *, key=ADMIN, status=None):
        if status is None:
            return node.request(method, f"/api/v1/{path}", json=body, headers=bearer(key))
        url = f"{node.url}/api/v1/{path}"
        response = httpx.request(method, url, json=body, headers=bearer(key), timeout=60)
        assert response.status_code == status, response.text
        return response.text

    node.start()
    monkeypatch.setattr(Node, "forks", None)  # so that the worker inherits its key
    monkeypatch.setenv("CHRONOS_API_KEY", ADMIN)
    worker = WorkerProcess(tmp_path, "w1", node).start()
    try:
        wait_for(node.healthy)
        wait_for(lambda: call("GET", "workers")["workers"])
        yield call
    finally:
        worker.stop()
        node.stop()


def command_job(file):
    command = {"run": f"echo ran >> {file}", "labels": {"pool": "test"}}
    return JOB | {"dispatch": {"type": "command", "command": command}}


def runs_with(call, text):
    runs = call("GET", "executions")["executions"]
    return [run for run in runs if text in json.dumps(run)]


def start_as_step(call):
    nodes = {"call": {"type": "job", "config": {"job": "a"}}}
    call("POST", "workflows", {"name": "flow", "nodes": nodes})
    call("POST", "jobs/default/flow/trigger")


@pytest.mark.parametrize("kind", ["http", "worker"])
def test_an_unreviewed_version_runs_by_no_path(call, tmp_path, kind):
    call("POST", "roles", AUTHOR | {"permissions": ["job:*", "command:run"]})
    author = call("POST", "keys", {"name": "author", "roles": ["author"]})["secret"]
    file = tmp_path / "ran"
    file.touch()
    broken = JOB | {
        "dispatch": {"type": "command", "command": {"run": "false", "labels": {"pool": "test"}}}
    }
    call("POST", "jobs", broken | {"enabled": False, "retry_policy": {"max_attempts": 1}})
    call("POST", "triggers", {"name": "t", "job": "a"})
    failed = call("POST", f"{PATH}/trigger")["id"]
    wait_for(lambda: call("GET", f"executions/{failed}")["status"] == "failed")
    retries = {"max_attempts": 50, "initial_interval": "1s", "max_interval": "1s"}
    call("PATCH", PATH, {"retry_policy": retries})
    retried = call("POST", f"{PATH}/trigger")["id"]
    wait_for(lambda: call("GET", f"executions/{retried}")["attempts"] > 1)

    with target() as server:
        edited = JOB | {"webhook": {"url": server.url}} if kind == "http" else command_job(file)
        call("PUT", PATH, edited | {"enabled": False, "retry_policy": retries}, key=author)
        call("POST", f"{PATH}/trigger", status=409)
        call("POST", f"executions/{failed}/replay", status=409)
        call("POST", "events", EVENT)
        start_as_step(call)
        call("POST", "redrives", {"executions": [failed]})
        period = {"from": "2024-12-31T00:00:00Z", "until": "2025-01-02T00:00:00Z", "which": "all"}
        call("POST", f"{PATH}/backfill", period)

        def received():
            return len(server.arrivals) + len(file.read_text().split())

        wait_for(lambda: received() or len(runs_with(call, "approval of version")) == 4)
        assert not received()
        call("POST", f"{PATH}/approve")
        wait_for(lambda: received() == 4)
        call("POST", f"{PATH}/enable")  # the event has waited for this
        wait_for(lambda: received() == 5)


def test_a_worker_in_a_forbidden_country_runs_nothing(call, tmp_path):
    file = tmp_path / "ran"
    call("POST", "regions", {"name": "us", "country": "US"})
    call("POST", "jobs", command_job(file) | {"region_config": {"data_residency": ["DE"]}})
    call("POST", "triggers", {"name": "t", "job": "a"})
    assert "DE only" in call("POST", "events", EVENT, status=409)
    start_as_step(call)
    wait_for(lambda: file.exists() or runs_with(call, "DE only"))
    assert not file.exists()
