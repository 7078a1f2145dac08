"""Tests that budgets, forecasts and capacity plans agree on which runs happen, and when."""

# ruff: noqa: F811  # a fixture is imported

from __future__ import annotations

from typing import Any

import numpy as np
import pytest

from analytics.models.runs import Runs
from analytics.models.training import duration_card
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, rfc3339
from engine.state.messages.models import RecordModels
from tests.kit.features.forecasts import data
from tests.kit.features.upcoming_runs import (
    NIGHTS,
    NOW_US,
    TONIGHT_US,
    WEBHOOK,
    Cluster,
    cluster,  # noqa: F401
)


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
