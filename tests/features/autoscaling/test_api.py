"""Tests for the capacity plan, backtest and autoscaler API, with a real history."""

from __future__ import annotations

import httpx
import pytest

from app.features.autoscaling.decisions import ScaleDecider
from tests.kit.api_node import ApiNode
from tests.kit.features.autoscaling import JOB
from tests.kit.sizes import sampled

HOUR_US = 3_600_000_000
SCALER = {"name": "workers", "namespace": "etl", "price": 0.5}


async def make_jobs(
    api_node: ApiNode,
    client: httpx.AsyncClient,
    *names: str,
    until_us: int = 0,
    took_us: int = 600_000_000,
) -> None:
    """Create hourly jobs with four days of runs, the last an hour before `until_us`."""
    now = until_us or api_node.clock.now_us() // HOUR_US * HOUR_US
    for name in names:
        document = JOB | {"name": name, "enabled": True}
        created = (await client.post("/api/v1/jobs", json=document)).json()["data"]
        assert api_node.history.wait_for(api_node.store.index, 60)
        with api_node.history.cursor() as db:
            db.execute(
                "INSERT INTO executions BY NAME "
                "SELECT 'exe_' || $job || due AS id, $job AS job_id, 'success' AS status, "
                "'schedule' AS trigger, make_timestamp(due) AS scheduled_time, "
                "make_timestamp(due) AS started_at, "
                "make_timestamp(due + $took) AS completed_at, $took / 1000 AS duration_ms "
                "FROM range($since, $now, $hour) AS past(due)",
                {
                    "job": created["id"],
                    "since": now - 96 * HOUR_US,
                    "now": now,
                    "hour": HOUR_US,
                    "took": took_us,
                },
            )


async def test_capacity_plan_uses_due_runs_and_their_past_durations(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await make_jobs(api_node, client, "load", "clean")
    await client.post("/api/v1/scalers", json=SCALER)
    plan = (await client.get("/api/v1/capacity/plan?scaler=etl/workers")).json()["data"]
    assert (plan["jobs"], plan["unlearned"], plan["most"]) == (2, 0, 2)
    assert [hour["runs"] for hour in plan["hours"]] == [2] * 24
    assert plan["hours"][3]["jobs"][0]["busy_minutes"] == 10
    assert 24 * 2 / 6 <= plan["worker_hours"] <= 24 * 2 / 5
    assert plan["cost"] == pytest.approx(plan["worker_hours"] / 2, abs=0.01)
    assert {point["workers"] for point in plan["points"]} == {0, 2}
    empty_plan = (await client.get("/api/v1/capacity/plan?namespace=web")).json()["data"]
    assert (empty_plan["jobs"], empty_plan["most"]) == (0, 0)


async def add_first_run(
    api_node: ApiNode, client: httpx.AsyncClient, job: str, ended_us: int
) -> None:
    """Record a run of 20 ms for a job in the namespace `etl`."""
    job_id = (await client.get(f"/api/v1/jobs/etl%2F{job}")).json()["data"]["id"]
    with api_node.history.cursor() as db:
        db.execute(
            "INSERT INTO executions BY NAME SELECT 'exe_first' AS id, $job AS job_id, "
            "'success' AS status, 'schedule' AS trigger, 20 AS duration_ms, "
            "make_timestamp($end - 20000) AS scheduled_time, scheduled_time AS started_at, "
            "make_timestamp($end) AS completed_at",
            {"job": job_id, "end": ended_us},
        )


@pytest.mark.slow
async def test_a_new_job_is_planned_from_its_runs_of_the_current_hour(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await make_jobs(api_node, client, "load")
    await client.post("/api/v1/jobs", json=JOB | {"name": "ping", "enabled": True})
    assert (await client.get("/api/v1/capacity/plan")).json()["data"]["unlearned"] == 1
    await add_first_run(api_node, client, "ping", api_node.clock.now_us() - 1)
    plan = (await client.get("/api/v1/capacity/plan")).json()["data"]
    minutes = {job["job_name"]: job["busy_minutes"] for job in plan["hours"][3]["jobs"]}
    assert (plan["unlearned"], minutes) == (0, {"load": 10, "ping": 0})


@pytest.mark.slow
async def test_an_autoscaler_plans_again_only_after_a_new_job_has_run(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=JOB | {"name": "ping", "enabled": True})
    await client.post("/api/v1/scalers", json=SCALER)
    (scaler,) = api_node.store.view.resources("scaler")
    decider = ScaleDecider(api_node.store.view, api_node.history)
    hour_us, minute_us = api_node.clock.now_us() // HOUR_US * HOUR_US, HOUR_US // 60
    first = decider.forecast(scaler, hour_us)
    assert first.jobs_without_history
    assert decider.forecast(scaler, hour_us + minute_us) is first
    await add_first_run(api_node, client, "ping", hour_us + minute_us + 1)
    assert not decider.forecast(scaler, hour_us + 2 * minute_us).jobs_without_history


@pytest.mark.slow
async def test_job_that_forbids_overlap_needs_one_worker(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await make_jobs(api_node, client, "load")
    for overlap, workers in (("forbid", 1), ("allow", 10)):
        change = {"schedule": "* * * * *", "concurrency": overlap}
        assert (await client.patch("/api/v1/jobs/etl%2Fload", json=change)).is_success
        plan = (await client.get("/api/v1/capacity/plan")).json()["data"]
        assert plan["most"] == workers


@pytest.mark.slow
async def test_workers_are_kept_during_the_cooldown(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    a_minute_ago = api_node.clock.now_us() - 60_000_000
    await make_jobs(api_node, client, "load", until_us=a_minute_ago + HOUR_US, took_us=30_000_000)
    await client.patch("/api/v1/jobs/etl%2Fload", json={"schedule": "@manually"})
    for cooldown, workers in (("5m", 1), ("0s", 0)):
        document = SCALER | {"name": f"w{workers}", "strategy": "reactive", "cooldown": cooldown}
        await client.post("/api/v1/scalers", json=document)
        status = await client.get(f"/api/v1/scalers/etl%2Fw{workers}/-/status")
        assert status.json()["data"]["workers"] == workers


@pytest.mark.slow
async def test_backtest_compares_planned_and_reactive_scaling(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await make_jobs(api_node, client, "load")
    backtest = (await client.get("/api/v1/capacity/backtest")).json()["data"]
    assert backtest["runs"] == 24 * len(backtest["days"]) > 0
    assert backtest["planned"]["worker_hours"] < backtest["reactive"]["worker_hours"]
    assert backtest["planned"]["late"] == 0


@pytest.mark.parametrize("strategy", sampled(["reactive", "predictive"], quick=1))
async def test_autoscaler_requests_workers_for_unplanned_runs(
    client: httpx.AsyncClient, strategy: str
) -> None:
    await client.post("/api/v1/scalers", json=SCALER | {"strategy": strategy})
    for open_runs, name in enumerate(("one", "two", "three")):
        status = await client.get("/api/v1/scalers/etl%2Fworkers/-/status")
        assert status.json()["data"]["workers"] == open_runs
        document = JOB | {"name": name, "schedule": "@manually"}
        assert (await client.post("/api/v1/jobs", json=document)).is_success
        assert (await client.post(f"/api/v1/jobs/etl%2F{name}/trigger")).is_success


@pytest.mark.parametrize(
    ("document", "said"),
    [
        ({"min_workers": 5, "max_workers": 2}, "min_workers"),
        ({"strategy": "cost_optimized"}, "price"),
        ({"workload": "etl/deployments/worker"}, "connection"),
        ({"workload": "etl/pods/worker"}, "workload"),
        ({"cooldown": "2h"}, "longer than 1h"),
        ({"url": "/scale"}, "https://"),
        ({"url": "https://me:secret@ops.example.com"}, "credentials"),  # deliberately invalid
    ],
)
async def test_invalid_autoscaler_is_rejected_with_the_reason(
    client: httpx.AsyncClient, document: dict[str, object], said: str
) -> None:
    response = await client.post("/api/v1/scalers", json={"name": "x"} | document)
    assert response.status_code == 400
    assert said in response.text


async def test_invalid_plan_query_is_rejected(client: httpx.AsyncClient) -> None:
    for path, status in (("plan?scaler=none", 404), ("plan?runs_per_worker=0", 400)):
        assert (await client.get(f"/api/v1/capacity/{path}")).status_code == status
