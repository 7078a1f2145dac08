"""A node with nightly jobs and a fixed clock."""

from __future__ import annotations

from datetime import datetime
from typing import Any

import httpx
import numpy as np
import pytest

from analytics.models.forecast.load import HourlySeries
from analytics.models.runs import Runs
from analytics.models.training import job_cards
from app.features.costs.breakdown import node_cost_source
from app.features.costs.budgets import budget_statuses
from engine.core.clock import DAY_US, HOUR_US, from_datetime, rfc3339
from engine.model.jobs.job import Job
from engine.state.messages.models import RecordModels
from tests.kit.api_node import ApiNode
from tests.kit.features.forecasts import data

NOW_US = from_datetime(datetime.fromisoformat("2031-03-12T00:00Z"))
"""Twenty days before the end of the month."""
TONIGHT_US = NOW_US + 22 * HOUR_US
NIGHTS = [TONIGHT_US - day * DAY_US for day in range(50, 0, -1)]
NIGHTLY = {"schedule": "0 22 * * *", "enabled": True}
WEBHOOK = {"url": "http://127.0.0.1:9/"}


class Cluster:
    """A node on which an hour of work costs a dollar, and whose time is `NOW_US`."""

    def __init__(self, api_node: ApiNode, client: httpx.AsyncClient):
        self.api_node, self.client = api_node, client

    async def post(self, path: str, **document: Any) -> None:
        response = await self.client.post(f"/api/v1/{path}", json=document)
        assert response.is_success, response.text

    async def add(self, name: str, runs: list[int] = NIGHTS, minutes: int = 60, **spec: Any) -> Job:
        """Create a job with imported runs, and a budget for it."""
        await self.post("jobs", **{"name": name, "webhook": WEBHOOK} | NIGHTLY | spec)
        await self.post("budgets", name=name, amount=1000, jobs=[f"default/{name}"])
        return self.record(name, runs, minutes)

    async def add_workflow(self, name: str, **nodes: Any) -> None:
        await self.post("workflows", name=name, nodes=nodes, **NIGHTLY)
        await self.post("budgets", name=name, amount=1000, jobs=[f"default/{name}"])

    def record(self, name: str, fires: list[int], minutes: float = 60, **columns: Any) -> Job:
        """Add finished runs to the history. They count as imported unless they have a version."""
        job = self.api_node.store.view.job(f"default/{name}")
        assert job is not None
        assert self.api_node.history.wait_for(self.api_node.store.index, 60)
        values = {"job_id": job.id, "job_name": job.name, "namespace": "default", "attempts": 1}
        values |= {"status": "success", "trigger": "schedule", "job_version": 0, "lateness_ms": 0}
        values |= {"method": "", "url": "", "duration_ms": 60_000 * minutes} | columns
        with self.api_node.history.cursor() as db:
            db.execute(
                "INSERT INTO executions BY NAME SELECT 'exe_' || $job_id || due AS id, "
                f"{', '.join(f'${key} AS {key}' for key in values)}, "
                "make_timestamp(due) AS scheduled_time, "
                "scheduled_time + to_milliseconds($duration_ms) AS completed_at "
                "FROM unnest($fires::BIGINT[]) AS past(due)",
                values | {"fires": fires},
            )
        return job

    def train(self, job: Job) -> None:
        """Store the load and duration models of a job that ran for an hour every night."""
        runs = Runs.of_values(np.array(NIGHTS), np.full(len(NIGHTS), 3_600_000.0))
        busy = np.tile(3600.0 * (np.arange(24) == 22), 21)
        hours = HourlySeries(first=NOW_US // HOUR_US - len(busy), values=busy)
        load, duration, *_ = job_cards(job.id, hours, runs, NOW_US)
        self.api_node.store.apply(RecordModels(models=(load, duration)))

    async def pause(self, name: str, first_day: int, days: int) -> None:
        since_us = NOW_US + first_day * DAY_US
        times = {"from": rfc3339(since_us), "until": rfc3339(since_us + days * DAY_US)}
        await self.post("pauses", scope=f"job:default/{name}", **times)

    def dollars(self, *, spent: bool = False) -> dict[str, float]:
        """Return the dollars that each budget expects for the rest of the month, or has spent."""
        source = node_cost_source(self.api_node.store.view, self.api_node.history)
        outlooks = {status.name: status.outlook for status in budget_statuses(source, NOW_US)}
        return {
            name: round((outlook.spent if spent else outlook.expected - outlook.spent) / 1e15, 2)
            for name, outlook in outlooks.items()
        }

    async def forecast(self, name: str) -> Any:
        return await data(self.client, f"jobs/default/{name}/forecast")


@pytest.fixture
async def cluster(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> Cluster:
    cluster = Cluster(api_node, client)
    await cluster.post("rates", name="dollar-an-hour", cpus=1, cpu_hour=1)
    monkeypatch.setattr(api_node.clock, "now_us", lambda: NOW_US)
    return cluster
