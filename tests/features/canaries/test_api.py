"""Tests for the canary API, from the start to automatic or manual promotion or rollback."""

from __future__ import annotations

from typing import Any

import httpx

from app.features.canaries.controller import CanaryController
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages import Accepted
from engine.state.messages.executions import Fire, StartExecutions
from tests.kit.api_node import ApiNode
from tests.kit.features.jobs import NEW

JOB = {
    "name": "report",
    "schedule": "@every 1h",
    "concurrency": "allow",
    "retry_policy": {"max_attempts": 1},
    "webhook": {"url": "http://127.0.0.1:9/old"},
    "enabled": True,
}
URL = "/api/v1/jobs/default/report"


async def start_canary(client: httpx.AsyncClient, **fields: Any) -> str:
    created = await client.post("/api/v1/jobs", json=JOB)
    assert created.status_code == 201, created.text
    response = await client.post(f"{URL}/canary", json=NEW | fields)
    assert response.status_code == 201, response.text
    assert response.json()["data"]["canary"] == {"version": 2, "before": 1, "percent": 50}
    return str(created.json()["data"]["id"])


def fire(api_node: ApiNode, job_id: str, times: int, *, new_fails: bool = False) -> None:
    view = api_node.store.view
    for _ in range(times):
        job, due = view.job(job_id), view.next_us(job_id)
        assert job is not None
        assert due is not None
        claim = Fire(job_id, job.generation, due, due + 3_600_000_000)
        begun = api_node.store.apply(StartExecutions(epoch=view.epoch, fires=(claim,)))
        assert isinstance(begun, Accepted)
        (run,) = begun.value
        execution = view.execution(run)
        assert execution is not None
        fails = new_fails and execution.job_version == 2
        api_node.finish(run, AttemptOutcome.FAILED if fails else AttemptOutcome.SUCCESS)


def make_controller(api_node: ApiNode) -> CanaryController:
    return CanaryController("chronos-1", api_node.store, api_node.history, api_node.clock)


async def test_versions_are_compared_and_the_user_promotes_the_new_one(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job_id = await start_canary(client)
    fire(api_node, job_id, 8)
    comparison = (await client.get(f"{URL}/canary")).json()["data"]
    assert [comparison[side]["runs"] for side in ("before", "new")] == [3, 5]
    assert comparison["new"]["success_rate"]["low"] < 0.6, "five runs tell little"
    assert (await client.patch(URL, json={"timeout": "9s"})).status_code == 409
    done = await client.post(f"{URL}/canary/promote", json={"reason": "looks good"})
    assert done.status_code == 200, done.text
    assert done.json()["data"]["canary"] is None
    assert done.json()["data"]["webhook"]["url"].endswith("/new")
    assert (await client.get(f"{URL}/canary")).status_code == 409


async def test_failing_canary_is_rolled_back_with_a_reason(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job_id = await start_canary(client)
    fire(api_node, job_id, 12, new_fails=True)
    assert api_node.history.wait_for(api_node.store.view.applied_index, 60)
    await make_controller(api_node).evaluate_canaries()
    job = (await client.get(URL)).json()["data"]
    assert (job["version"], job["canary"]) == (3, None)
    assert job["webhook"]["url"].endswith("/old")
    newest = (await client.get(f"{URL}/versions")).json()["data"]["versions"][0]
    assert newest["comment"].startswith("rollback to version 1: 6 of its 6 ")


async def test_the_share_rises_in_steps_until_the_version_is_promoted(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job_id = await start_canary(client, steps=[50, 60, 75], after_runs=4)
    shares = []
    for runs in (4, 4, 8):
        fire(api_node, job_id, runs)
        assert api_node.history.wait_for(api_node.store.view.applied_index, 60)
        await make_controller(api_node).evaluate_canaries()
        trial = (await client.get(URL)).json()["data"]["canary"]
        shares.append(trial and trial["percent"])
        if shares == [50, 60]:  # a user can raise the share early
            raised = await client.post(f"{URL}/canary/next", json={"reason": "looks good"})
            assert raised.json()["data"]["canary"]["percent"] == 75
            assert (await client.post(f"{URL}/canary/next")).status_code == 409
    assert shares == [50, 60, None]
    assert (await client.get(URL)).json()["data"]["version"] == 2


async def test_manual_run_uses_the_old_version_unless_the_new_one_is_requested(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await start_canary(client)
    runs = [
        (await client.post(f"{URL}/trigger", params=params)).json()["data"]
        for params in ({}, {"version": 2}, {"version": 1})
    ]
    assert [run["job_version"] for run in runs] == [1, 2, 1]
    api_node.begin(runs[1]["id"])
    api_node.finish(runs[1]["id"])
    assert (await client.post(f"/api/v1/executions/{runs[1]['id']}/replay")).status_code == 200
    (replay,) = (
        execution for execution in api_node.store.view.open_executions() if execution.replay_of
    )
    assert replay.job_version == 2, "a replay keeps its version"
    assert (await client.post(f"{URL}/trigger", params={"version": 7})).status_code == 409


async def test_invalid_canary_is_rejected_with_its_field(client: httpx.AsyncClient) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    for body, field in (
        ({"changes": {"schedule": "@daily"}}, "schedule"),
        ({"changes": {"timeout": "9s"}, "steps": [100]}, "steps"),
        ({"changes": {"timeout": "9s"}, "steps": [50, 5]}, "steps"),
        ({}, "changes"),
    ):
        response = await client.post(f"{URL}/canary", json=body)
        assert response.status_code in (400, 409)
        assert response.json()["error"]["details"][0]["field"] == field
