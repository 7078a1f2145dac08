"""Tests that budgets, forecasts and capacity plans agree on which runs happen, and when."""

from __future__ import annotations

from datetime import datetime
from typing import Any

import httpx
import numpy as np
import pytest

from analytics.models.forecast.load import HourlySeries
from analytics.models.runs import Runs
from analytics.models.training import duration_card, job_cards
from app.features.costs.breakdown import node_cost_source
from app.features.costs.budgets import budget_statuses
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, from_datetime, rfc3339
from engine.model.jobs.job import Job
from engine.state.messages.models import RecordModels
from tests.integration.test_forecast_agreement import data
from tests.kit.api_node import ApiNode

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


def busy_hours(forecast: Any) -> list[str]:
    points = forecast["load"]["points"]
    return [point["at"] for point in points if point["at"] >= rfc3339(NOW_US) and point["mean"] > 1]


@pytest.mark.parametrize(("version", "added_us"), [(0, 0), (1, 5 * MINUTE_US)])
async def test_run_starts_at_the_planned_time_in_its_window(
    cluster: Cluster, version: int, added_us: int
) -> None:
    job = await cluster.add("load", [], window="20h", schedule="0 1 * * *")
    fires = [fire - 21 * HOUR_US for fire in NIGHTS]
    cluster.record("load", fires, job_version=version, lateness_ms=300_000)
    cluster.train(job)
    start_us = job.planned_start(NOW_US + HOUR_US)
    (end,) = (await data(cluster.client, "forecasts/batch"))["ends"]
    assert end["begins"] == rfc3339(start_us + added_us)
    assert end["p50"][:19] == rfc3339(start_us + added_us + HOUR_US)[:19]
    plan = await data(cluster.client, "capacity/plan")
    hour = rfc3339(start_us // HOUR_US * HOUR_US)
    assert next(hour["at"] for hour in plan["hours"] if hour["runs"]) == hour
    assert busy_hours(await cluster.forecast("load"))[0] == hour


@pytest.mark.slow
async def test_budgets_count_only_the_runs_that_will_happen(cluster: Cluster) -> None:
    await cluster.add("steady")
    await cluster.add("paused")
    await cluster.pause("paused", 0, 10)
    await cluster.add("paused-later")
    await cluster.pause("paused-later", 8, 5)
    await cluster.add("weekly", schedule="0 3 * * 5")
    await cluster.pause("weekly", 2, 1)  # the first Friday
    await cluster.add("disabled", enabled=False)
    both = ["paused", "paused-later"]
    for name, dependencies in {
        "after-both": both,
        "after-either": {"depends_on": both, "condition": "any_success"},
        "after-any-result": {"depends_on": both, "condition": "all_complete"},
        "after-weekly": ["weekly"],
        "after-disabled": ["disabled"],
        "indirect": ["after-both"],
    }.items():
        await cluster.add(name, dependencies=dependencies)
    every_other_hour = [*range(NOW_US - 2 * DAY_US, NOW_US, 2 * HOUR_US)]
    for policy in ("forbid", "allow"):
        await cluster.add(policy, every_other_hour, 90, schedule="30 * * * *", concurrency=policy)
    await cluster.add("manual", schedule="@manually")
    assert cluster.dollars() == {
        "steady": 20,
        "paused": 10,
        "paused-later": 15,
        "weekly": 2,
        "disabled": 0,
        "after-both": 7,
        "after-either": 18,
        "after-any-result": 20,
        "after-weekly": 11,  # it has had no fire time before that Friday either
        "after-disabled": 0,
        "indirect": 7,
        "forbid": 360,
        "allow": 720,
        "manual": 20,
    }


async def test_budgets_charge_the_steps_of_a_workflow_and_not_the_workflow(
    cluster: Cluster,
) -> None:
    await cluster.add("step", schedule="@manually")
    await cluster.add_workflow("imported", run={"type": "job", "config": {"job": "step"}})
    cluster.record("imported", NIGHTS)
    await cluster.pause("imported", 0, 5)
    inline = {"type": "http", "config": WEBHOOK}
    await cluster.add_workflow("new", always=inline, sometimes=inline)
    cluster.record("new", NIGHTS[-2:], job_version=1, method="STEPS")
    cluster.record("new.always", NIGHTS[-2:], job_version=1, trigger="workflow")
    cluster.record("new.sometimes", NIGHTS[-1:], job_version=1, trigger="workflow")
    await cluster.post("budgets", name="all", amount=1000)
    assert cluster.dollars() == {"step": 15, "imported": 15, "new": 30, "all": 45}
    assert cluster.dollars(spent=True)["all"] == 11 + 3


@pytest.mark.slow
async def test_job_forecast_has_no_load_without_a_run(cluster: Cluster) -> None:
    cluster.train(await cluster.add("paused"))
    await cluster.pause("paused", 0, 10)
    cluster.train(await cluster.add("waiting", dependencies=["paused"]))
    cluster.train(await cluster.add("ended", ends_at=rfc3339(NOW_US + HOUR_US)))
    for name, reason in (("paused", "pause"), ("waiting", "dependency"), ("ended", "no fire time")):
        forecast = await cluster.forecast(name)
        assert (busy_hours(forecast), forecast["runs"]) == ([], []), name
        assert reason in forecast["load"]["card"]["why"]
        assert reason in forecast["duration_card"]["why"]
    plan = await data(cluster.client, "capacity/plan")
    assert not any(hour["runs"] for hour in plan["hours"])
    cluster.train(await cluster.add("off", enabled=False))
    forecast = await cluster.forecast("off")
    assert len(busy_hours(forecast)) == 2
    assert forecast["duration_card"]["why"].startswith("the job is disabled")


async def test_job_that_only_fails_now_has_a_warning_and_a_reason(cluster: Cluster) -> None:
    await cluster.add("broken", NIGHTS[:-20])
    job = cluster.record("broken", NIGHTS[-20:], 0.1, status="failed")
    runs = Runs.of_values(TONIGHT_US - DAY_US * np.arange(100, 0, -1), np.full(100, 3_600_000.0))
    runs.failed[-20:] = True
    cluster.api_node.store.apply(RecordModels(models=(duration_card(job.id, runs, NOW_US),)))
    (warning,) = (await data(cluster.client, "forecasts/batch", hours="21:00-23:00"))["warnings"]
    assert "the last 20 runs failed" in warning["summary"]
    forecast = await cluster.forecast("broken")
    assert not forecast["runs"]
    assert forecast["duration_card"]["why"].endswith("the model knows was on 2031-02-19")
