"""Tests for run metrics: counted once per cluster, labelled by job, starting at zero."""

from __future__ import annotations

from pathlib import Path

import httpx
import pytest

from app.config.load import load_config
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.cluster import ClaimLeadership
from tests.kit.api_node import ApiNode, open_api_node

JOB = {"schedule": "@hourly", "webhook": {"url": "http://127.0.0.1:9/run"}, "enabled": True}


async def series(client: httpx.AsyncClient, name: str) -> dict[str, float]:
    """Return the metric samples that start with `name`, keyed by name and labels."""
    lines = (await client.get("/metrics")).text.splitlines()
    pairs = (line.rpartition(" ") for line in lines if line.startswith(name))
    return {left: float(right) for left, _, right in pairs}


async def run(
    api_node: ApiNode, client: httpx.AsyncClient, name: str, *outcomes: AttemptOutcome
) -> str:
    """Create a job, run it once for each outcome, and return its ID."""
    created = await client.post("/api/v1/jobs", json=JOB | {"name": name, "retry_policy": NO_RETRY})
    identity: str = created.json()["data"]["id"]
    for outcome in outcomes:
        execution = (await client.post(f"/api/v1/jobs/{identity}/trigger")).json()["data"]["id"]
        api_node.begin(execution)
        api_node.finish(execution, outcome)
    return identity


NO_RETRY = {"max_attempts": 1}


async def test_runs_are_counted_by_job_and_status(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = await run(api_node, client, "nightly", AttemptOutcome.SUCCESS, AttemptOutcome.FAILED)
    labels = f'job_id="{job}",job_name="nightly"'
    ended = await series(client, "chronos_executions_total")
    assert ended[f'chronos_executions_total{{{labels},status="success"}}'] == 1
    assert ended[f'chronos_executions_total{{{labels},status="failed"}}'] == 1
    durations = await series(client, "chronos_execution_duration_seconds_")
    assert durations[f"chronos_execution_duration_seconds_count{{{labels}}}"] == 2
    assert durations[f'chronos_execution_duration_seconds_bucket{{{labels},le="0.01"}}'] == 2
    failing = await series(client, "chronos_job_consecutive_failures")
    assert failing == {f"chronos_job_consecutive_failures{{{labels}}}": 1}
    assert await series(client, "chronos_jobs_failing") == {"chronos_jobs_failing": 1}
    assert len(await series(client, "chronos_job_last_success_timestamp_seconds")) == 1


async def test_new_leader_reports_earlier_successes(tmp_path: Path) -> None:
    async with open_api_node(tmp_path) as (api_node, client):
        job = await run(api_node, client, "nightly", AttemptOutcome.SUCCESS)
        assert api_node.history.wait_for(api_node.store.index, 120)
        api_node.run_metrics._runs.clear()  # as in a newly started process
        samples = await series(client, "chronos_job_last_success_timestamp_seconds")
        assert [job in name for name in samples] == [True]


async def test_counter_exists_before_the_first_failure(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = await run(api_node, client, "quiet")
    labels = f'job_id="{job}",job_name="quiet"'
    ended = await series(client, "chronos_executions_total")
    assert ended[f'chronos_executions_total{{{labels},status="failed"}}'] == 0
    retries = await series(client, "chronos_execution_retries_total")
    assert retries[f"chronos_execution_retries_total{{{labels}}}"] == 0


async def test_jobs_beyond_the_label_limit_are_aggregated(tmp_path: Path) -> None:
    prometheus = {"prometheus": {"jobs_max": 2}}
    flags = {"cluster": {"data_dir": str(tmp_path)}, "metrics": prometheus}
    async with open_api_node(tmp_path, load_config(None, flags)) as (api_node, client):
        ids = [await run(api_node, client, name, AttemptOutcome.SUCCESS) for name in "abcd"]
        ended = await series(client, "chronos_executions_total")
        assert ended['chronos_executions_total{job_id="",job_name="",status="success"}'] == 2
        assert sum(ended.values()) == 4
        assert len(ended) == 6
        await client.delete(f"/api/v1/jobs/{ids[0]}")
        ended = await series(client, "chronos_executions_total")
        assert any(ids[2] in name for name in ended), "the oldest that are left have labels"
        assert not any(ids[0] in name for name in ended)


async def test_runs_decided_by_another_leader_are_not_counted(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    own_epoch = api_node.replica.view.epoch
    monkeypatch.setattr(
        api_node.run_metrics,
        "_epoch",
        lambda: own_epoch * (api_node.replica.view.epoch == own_epoch),
    )
    job = await run(api_node, client, "a", AttemptOutcome.SUCCESS)
    api_node.store.apply(ClaimLeadership(node="chronos-2", nonce="m"))
    execution = (await client.post(f"/api/v1/jobs/{job}/trigger")).json()["data"]["id"]
    api_node.begin(execution)
    api_node.finish(execution)
    ended = await series(client, "chronos_executions_total")
    assert sum(ended.values()) == 1
    assert await series(client, "chronos_job_") == {}, "the leader shows what holds now"
