"""Tests for targets over REST: health, visibility and manual circuit control."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx
import pytest

from engine.model.circuit import Circuit
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.targets import PutOff, PutOffAttempts, RecordTargets
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node

USAGE = "/api/v1/targets/-/usage"
ROOT = bearer(ADMIN)
Pair = tuple[ApiNode, httpx.AsyncClient]


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[Pair]:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as opened:
        yield opened


async def run(pair: Pair, place: str, host: str, outcome: AttemptOutcome) -> dict[str, Any]:
    """Create a job, finish one run, and return a second run that is still pending."""
    api_node, client = pair
    job = {"name": "a", "namespace": place, "schedule": "@daily", "concurrency": "allow"}
    job["webhook"] = {"url": f"http://{host}/run"}
    job["retry_policy"] = {"max_attempts": 1}
    created = (await client.post("/api/v1/jobs", json=job, headers=ROOT)).json()["data"]
    path = f"/api/v1/jobs/{created['id']}/trigger"
    first, second = [(await client.post(path, headers=ROOT)).json()["data"] for _ in range(2)]
    api_node.begin(first["id"])
    api_node.finish(first["id"], outcome)
    assert api_node.history.wait_for(api_node.store.index, 60)
    return second


async def test_a_target_is_visible_to_callers_whose_jobs_use_it(pair: Pair) -> None:
    _, client = pair
    await run(pair, "red", "red.example", AttemptOutcome.SUCCESS)
    await run(pair, "blue", "blue.example", AttemptOutcome.FAILED)
    for name in ("red", "blue"):
        body = {"target": f"{name}.example:80", "reason": f"{name} moves", "for": "2h"}
        response = await client.post("/api/v1/targets/-/open", json=body, headers=ROOT)
        assert response.status_code == 200, response.text
    red = await issue_key(client, "red", ["viewer"], "red")
    (usage,) = (await client.get(USAGE, headers=red)).json()["data"]["targets"]
    assert (usage["target"], usage["state"], usage["by"]) == ("red.example:80", "open", "root")
    assert (usage["calls"], usage["error_rate"], usage["jobs"]) == (1, 0.0, ["red/a"])
    assert usage["p99_ms"] == pytest.approx(1.5, rel=0.1)
    assert (await client.get(USAGE, headers=red, params={"target": "blue.example:80"})).is_error
    both = (await client.get(USAGE, headers=ROOT)).json()["data"]
    assert {usage["target"]: usage["failed"] for usage in both["targets"]} == {
        "red.example:80": 0,
        "blue.example:80": 1,
    }


async def test_switching_a_circuit_needs_cluster_wide_permission_and_a_known_target(
    pair: Pair,
) -> None:
    api_node, client = pair
    await run(pair, "red", "red.example", AttemptOutcome.SUCCESS)
    body = {"target": "http://Red.Example/run"}
    operator = await issue_key(client, "red", ["operator"], "red")
    assert (
        await client.post("/api/v1/targets/-/open", json=body, headers=operator)
    ).status_code == 403
    wrong = {"target": "red.example"}
    response = await client.post("/api/v1/targets/-/open", json=wrong, headers=ROOT)
    assert (response.status_code, "perhaps red.example:80" in response.text) == (404, True)
    circuit = Circuit(target="red.example:80", is_open=True, reason="", is_tried=True)
    api_node.store.apply(RecordTargets(epoch=api_node.store.view.epoch, opened=(circuit,)))
    (usage,) = (await client.get(USAGE, headers=ROOT, params=body)).json()["data"]["targets"]
    assert (usage["target"], usage["state"]) == ("red.example:80", "half-open")
    late = body | {"until": "2020-01-01T00:00:00Z"}
    assert (await client.post("/api/v1/targets/-/close", json=late, headers=ROOT)).is_error


async def test_a_run_reports_which_target_it_waits_for(pair: Pair) -> None:
    api_node, client = pair
    waiting = await run(pair, "red", "red.example", AttemptOutcome.SUCCESS)
    api_node.begin(waiting["id"])
    begun = api_node.store.view.execution(waiting["id"]).attempt_started_us
    reason, until = "red.example:80 to recover: 9 of 10 calls failed", begun + 3_600_000_000
    deferred = PutOff(waiting["id"], 1, begun, "red.example:80", reason, until)
    api_node.store.apply(PutOffAttempts(epoch=api_node.store.view.epoch, attempts=(deferred,)))
    execution = (await client.get(f"/api/v1/executions/{waiting['id']}", headers=ROOT)).json()[
        "data"
    ]
    assert (execution["status"], execution["reason"]) == ("pending", f"waits for {reason}")
    (target,) = (await client.get(USAGE, headers=ROOT)).json()["data"]["targets"]
    assert (target["waiting"], target["running"]) == (1, 0)
    metrics = (await client.get("/metrics", headers=ROOT)).text
    assert 'chronos_target_waiting_runs{target="red.example:80"} 1.0' in metrics


async def test_the_circuit_of_a_worker_target_cannot_be_opened(pair: Pair) -> None:
    _, client = pair
    command = {"run": "true", "labels": {"host": "db1"}}
    job = {"name": "a", "schedule": "@daily", "dispatch": {"type": "command", "command": command}}
    assert (await client.post("/api/v1/jobs", json=job, headers=ROOT)).status_code == 201
    body = {"target": "command://host=db1"}
    response = await client.post("/api/v1/targets/-/open", json=body, headers=ROOT)
    assert response.status_code == 409, response.text
    assert response.json()["error"]["details"][0]["hint"] == "pause the jobs, or stop the workers"
