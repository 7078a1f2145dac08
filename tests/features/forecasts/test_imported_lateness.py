"""Tests that the risk of a late run ignores imported waits for dependencies."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

from app.features.forecasts.trainer import Trainer
from engine.core.clock import HOUR_US
from tests.features.anomalies.exported_history import ExportedHistory, run_row
from tests.kit.api_node import ApiNode
from tests.kit.features.forecasts import JOB

RUNS = 300


async def risk_of_delay(
    api_node: ApiNode, client: httpx.AsyncClient, dependencies: list[str], version: int
) -> Any:
    """Train on runs that start 20 minutes late on every other day, including the last one."""
    await client.post("/api/v1/jobs", json=JOB | {"name": "load"})
    created = await client.post("/api/v1/jobs", json=JOB | {"dependencies": dependencies})
    job_id = created.json()["data"]["id"]
    folder = (
        api_node.history.data_dir / "training" / "export"
    )  # apart from the manifest of the node
    folder.mkdir(parents=True)
    rows = []
    for age in range(RUNS, 0, -1):
        fire_us = api_node.clock.now_us() - age * HOUR_US
        late_ms = 1 if age // 24 % 2 else 1_200_000
        start = {"started_at": fire_us + 1000 * late_ms, "lateness_ms": late_ms}
        rows.append(run_row(job_id, fire_us, job_version=version) | start)
    ExportedHistory(folder).export("executions", rows)
    trainer = Trainer("n1", api_node.store, api_node.clock, export_dir=folder, interval_us=1)
    await trainer._train([job_id], [job_id])
    return (await client.get("/api/v1/jobs/default/a/risk")).json()["data"]["risks"][1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("dependencies", "version", "is_late"),
    [(["load"], 0, False), (["load"], 1, True), ([], 0, True)],
)
async def test_only_imported_runs_of_a_job_with_dependencies_are_never_late(
    api_node: ApiNode,
    client: httpx.AsyncClient,
    dependencies: list[str],
    version: int,
    is_late: bool,
) -> None:
    risk = await risk_of_delay(api_node, client, dependencies, version)
    assert (f": 0 of {RUNS} runs were slow or late" not in risk["why"]) is is_late
