"""Tests that the capacity plan agrees with the batch forecast on slow days and dependencies."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path
from typing import Any

import httpx
import numpy as np
import pytest

from app.features.autoscaling.capacity_plan import AutoscalerScope, forecast_capacity
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, from_datetime, rfc3339
from engine.model.kinds.scaler import ScalerSpec
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.features.autoscaling import JOB
from tests.kit.sizes import sampled

SUNDAY_US = from_datetime(datetime.fromisoformat("2031-08-24T00:00Z"))
MONTH_END_US = from_datetime(datetime.fromisoformat("2031-07-31T00:00Z"))
SLOW_SUNDAYS = "CASE WHEN isodow(scheduled_time) = 7 THEN 180 ELSE 10 END"
SLOW_MONTH_ENDS = "CASE WHEN dayofmonth(scheduled_time::DATE + 1) = 1 THEN 180 ELSE 10 END"


async def add_job(
    api_node: ApiNode,
    client: httpx.AsyncClient,
    name: str,
    minutes: str,
    day_us: int = SUNDAY_US,
    hours: range = range(2, 3),
    **fields: Any,
) -> None:
    """Create a job that ran at some UTC hours of the 70 days before `day_us`.

    `minutes` is an SQL expression for the duration of its runs.
    """
    schedule = f"0 {hours[0]}-{hours[-1]} * * *"
    document = JOB | {"name": name, "schedule": schedule, "enabled": True} | fields
    response = await client.post("/api/v1/jobs", json=document)
    assert response.is_success, response.text
    assert api_node.history.wait_for(api_node.store.index, 60)
    fires = [day_us - day * DAY_US + hour * HOUR_US for day in range(1, 71) for hour in hours]
    with api_node.history.cursor() as db:
        db.execute(
            "INSERT INTO executions BY NAME "
            "SELECT 'exe_' || $job || due AS id, $job AS job_id, 'success' AS status, "
            "'schedule' AS trigger, 1 AS attempts, 1 AS job_version, 0 AS lateness_ms, "
            f"make_timestamp(due) AS scheduled_time, 60000 * ({minutes}) AS duration_ms, "
            "scheduled_time + to_milliseconds(duration_ms) AS completed_at "
            "FROM unnest($fires) AS past(due)",
            {"job": response.json()["data"]["id"], "fires": fires},
        )


def demand_of(api_node: ApiNode, now_us: int) -> dict[int, float]:
    """Return the planned demand of the namespace `etl`, by minute of the day of `now_us`."""
    scope = AutoscalerScope(ScalerSpec(), "etl")
    forecast = forecast_capacity(api_node.store.view, api_node.history, scope, now_us)
    first = (forecast.begin_us - now_us // DAY_US * DAY_US) // MINUTE_US
    return {
        minute: round(float(slots), 6)
        for minute, slots in enumerate(forecast.plan.mean, first)
        if 0 <= minute < 24 * 60 and slots > 1e-6
    }


def one_worker(first_minute: int, minutes: int) -> Any:
    """Match the demand of a single run. The plan rounds to minutes, and long runs by up to 5%."""
    return (pytest.approx(first_minute, abs=1), pytest.approx(minutes, rel=0.06, abs=1), 1)


def summary(demand: dict[int, float]) -> tuple[int, int, float]:
    return min(demand), len(demand), max(demand.values())


async def batch_run(client: httpx.AsyncClient, job: str, day_us: int) -> Any:
    """Match the demand of the run that the batch forecast expects."""
    query = {"job": f"etl/{job}", "since": rfc3339(day_us)}
    (end,) = (await client.get("/api/v1/forecasts/batch", params=query)).json()["data"]["ends"]
    begins_us, ends_us = (
        from_datetime(datetime.fromisoformat(end[at])) for at in ("begins", "p50")
    )
    return one_worker(round((begins_us - day_us) / MINUTE_US), (ends_us - begins_us) // MINUTE_US)


@pytest.mark.parametrize(
    ("minutes", "day_us"),
    sampled([(SLOW_SUNDAYS, SUNDAY_US), (SLOW_MONTH_ENDS, MONTH_END_US)], quick=1),
)
async def test_slow_day_is_planned_only_on_that_day(
    api_node: ApiNode, client: httpx.AsyncClient, minutes: str, day_us: int
) -> None:
    await add_job(api_node, client, "load", minutes, day_us)
    slow = summary(demand_of(api_node, day_us))
    assert slow == one_worker(120, 180)
    assert slow == await batch_run(client, "load", day_us)
    assert summary(demand_of(api_node, day_us + DAY_US)) == one_worker(120, 10)


@pytest.mark.slow
async def test_month_end_is_that_of_the_jobs_time_zone(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    minutes = "CASE WHEN dayofmonth(scheduled_time) = 1 THEN 180 ELSE 10 END"
    local = {"schedule": "0 22 * * *", "timezone": "America/New_York"}
    await add_job(api_node, client, "load", minutes, MONTH_END_US, range(2, 3), **local)
    assert summary(demand_of(api_node, MONTH_END_US)) == one_worker(120, 10)
    assert summary(demand_of(api_node, MONTH_END_US + DAY_US)) == one_worker(120, 180)


async def test_slow_runs_of_a_job_that_forbids_overlap_skip_fire_times(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await add_job(api_node, client, "load", SLOW_SUNDAYS, hours=range(24))
    assert np.median([*demand_of(api_node, SUNDAY_US).values()]) == 1


@pytest.mark.slow
@pytest.mark.parametrize(("condition", "start"), [("all_success", 300), ("any_success", 150)])
async def test_job_is_planned_after_its_dependencies_in_other_pools(
    api_node: ApiNode, client: httpx.AsyncClient, condition: str, start: int
) -> None:
    await add_job(api_node, client, "load", SLOW_SUNDAYS, namespace="other")
    await add_job(api_node, client, "copy", "20", namespace="other")
    await add_job(api_node, client, "check", "10", namespace="other", dependencies=["copy"])
    dependencies = {"depends_on": ["other/load", "other/check"], "condition": condition}
    await add_job(api_node, client, "report", "15", dependencies=dependencies)
    planned = summary(demand_of(api_node, SUNDAY_US))
    assert planned == one_worker(start, 15)
    assert planned == await batch_run(client, "report", SUNDAY_US)
    # A plan that is made while the run waits is the same.
    assert summary(demand_of(api_node, SUNDAY_US + start * MINUTE_US)) == planned


async def test_job_and_its_dependency_share_a_worker(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await add_job(api_node, client, "load", "10")
    await add_job(api_node, client, "report", "15", dependencies=["load"])
    assert summary(demand_of(api_node, SUNDAY_US)) == one_worker(120, 25)


@pytest.mark.slow
async def test_disabled_dependency_prevents_a_run_unless_any_result_is_accepted(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await add_job(api_node, client, "load", "60", enabled=False)
    await add_job(api_node, client, "report", "15", dependencies=["load"])
    assert demand_of(api_node, SUNDAY_US) == {}
    any_result = {"depends_on": ["load"], "condition": "all_complete"}
    await add_job(api_node, client, "cleanup", "15", dependencies=any_result)
    assert summary(demand_of(api_node, SUNDAY_US)) == one_worker(120, 15)


@pytest.mark.slow
async def test_hidden_dependency_is_not_planned(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        key = await issue_key(client, "viewer", ["viewer"], "etl")
        client.headers.update(bearer(ADMIN))
        today_us = api_node.clock.now_us() // DAY_US * DAY_US
        await add_job(api_node, client, "close", "120", today_us, namespace="other")
        await add_job(api_node, client, "report", "15", today_us, dependencies=["other/close"])
        for headers, start in ((bearer(ADMIN), "04"), (key, "02")):
            response = await client.get("/api/v1/capacity/plan?namespace=etl", headers=headers)
            hours = response.json()["data"]["hours"]
            assert [hour["at"][11:13] for hour in hours if hour["runs"]] == [start]
            assert "close" not in response.text


@pytest.mark.slow
async def test_backtest_follows_slow_days(api_node: ApiNode, client: httpx.AsyncClient) -> None:
    today_us = api_node.clock.now_us() // DAY_US * DAY_US
    await add_job(api_node, client, "load", SLOW_SUNDAYS, today_us)
    scaler = {"name": "workers", "namespace": "etl", "strategy": "scheduled"}
    assert (await client.post("/api/v1/scalers", json=scaler)).is_success
    response = await client.get("/api/v1/capacity/backtest?scaler=etl/workers")
    assert response.json()["data"]["planned"]["worker_hours"] == pytest.approx(4, rel=0.1)


@pytest.mark.slow
async def test_dependency_without_history_is_reported(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    load = JOB | {"name": "load", "namespace": "other", "schedule": "0 2 * * *", "enabled": True}
    assert (await client.post("/api/v1/jobs", json=load)).is_success
    await add_job(api_node, client, "report", "15", dependencies=["other/load"])
    scope = AutoscalerScope(ScalerSpec(), "etl")
    assert (
        len(
            forecast_capacity(
                api_node.store.view, api_node.history, scope, SUNDAY_US
            ).jobs_without_history
        )
        == 1
    )
