"""Tests that all forecasts of a job's next run agree with each other and with the truth."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime, timedelta
from typing import NamedTuple

import httpx
import numpy as np
import pytest

from analytics.models.runs import Runs
from analytics.models.training import duration_card
from app.features.costs.breakdown import node_cost_source
from app.features.costs.budgets import budget_statuses
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, from_datetime, rfc3339, to_datetime
from engine.state.messages.models import RecordModels
from engine.timing.parse import parse_schedule
from tests.kit.api_node import ApiNode
from tests.kit.features.forecasts import data

TODAY = datetime.fromisoformat("2031-03-31T00:00Z")
"""A Monday and the last day of a month."""
TODAY_US = from_datetime(TODAY)


class Shape(NamedTuple):
    """A job's history: its minutes by fire time, and its schedule then and, if different, now."""

    minutes: Callable[[datetime], float]
    schedule: str = "0 7 * * *"
    new_schedule: str = ""
    days: int = 130


def within(at: datetime, days: int) -> bool:
    return at >= TODAY - timedelta(days=days)


def is_monday(at: datetime) -> bool:
    return at.weekday() == 0


def is_month_end(at: datetime) -> bool:
    return (at + timedelta(days=1)).day == 1


SHAPES = {
    "steady": Shape(lambda _: 30),
    "faster": Shape(lambda at: 20 if within(at, 6) else 60),
    "three-slow-mondays": Shape(lambda at: 90 if is_monday(at) and within(at, 21) else 30),
    "five-slow-mondays": Shape(lambda at: 90 if is_monday(at) and within(at, 35) else 30),
    "mondays-recovered": Shape(lambda at: 90 if is_monday(at) and not within(at, 21) else 30),
    "mondays-worse": Shape(lambda at: (180 if within(at, 28) else 60) if is_monday(at) else 30),
    "twice-a-week": Shape(lambda at: 120 if is_monday(at) else 20, "0 7 * * 1,4"),
    "doubled": Shape(lambda at: (1 + within(at, 5)) * (90 if is_monday(at) else 30)),
    "time-added": Shape(lambda at: 30 * within(at, 20) + (120 if is_monday(at) else 15)),
    "two-slow-month-ends": Shape(lambda at: 120 if is_month_end(at) and within(at, 60) else 30),
    "month-ends-recovered": Shape(
        lambda at: 120 if is_month_end(at) and not within(at, 60) else 30
    ),
    "one-outlier": Shape(lambda at: 300 if within(at, 3) and not within(at, 2) else 30),
    "evening-slower": Shape(
        lambda at: 90 if at.hour > 12 and within(at, 10) else 30, "0 6,18 * * *"
    ),
    "one-hour-slower": Shape(
        lambda at: 50 if at.hour == 9 and within(at, 5) else 10, "0 * * * *", days=30
    ),
    "moved": Shape(lambda at: 80 if at.hour > 12 else 10, "0 6,18 * * *", "0 7,19 * * *"),
    "monthly": Shape(lambda _: 180, "0 13 L * *", days=400),
}


async def add_job(api_node: ApiNode, client: httpx.AsyncClient, name: str, shape: Shape) -> None:
    """Create a job in its own namespace, with its history, its duration forecast and a budget."""
    job = {
        "name": name,
        "namespace": name,
        "schedule": shape.new_schedule or shape.schedule,
        "enabled": True,
        "webhook": {"url": "http://127.0.0.1:9/"},
    }
    job_id = (await client.post("/api/v1/jobs", json=job)).json()["data"]["id"]
    budget = {"name": name, "amount": 10_000, "namespaces": [name]}
    assert (await client.post("/api/v1/budgets", json=budget)).is_success
    assert api_node.history.wait_for(api_node.store.index, 60)
    fires = parse_schedule(shape.schedule, "UTC").between(
        TODAY_US - shape.days * DAY_US, TODAY_US - 1
    )
    took_ms = 60_000.0 * np.array([shape.minutes(to_datetime(fire)) for fire in fires])
    took_ms *= np.random.default_rng(1).normal(1, 0.03, len(fires))
    with api_node.history.cursor() as db:
        db.execute(
            "INSERT INTO executions BY NAME "
            "SELECT 'exe_' || $job || due AS id, $job AS job_id, $name AS job_name, "
            "$name AS namespace, 'success' AS status, 'schedule' AS trigger, 1 AS attempts, "
            "1 AS job_version, 0 AS lateness_ms, make_timestamp(due) AS scheduled_time, "
            "duration_ms, scheduled_time + to_milliseconds(duration_ms) AS completed_at "
            "FROM (SELECT unnest($fires) AS due, unnest($took) AS duration_ms)",
            {"job": job_id, "name": name, "fires": fires, "took": took_ms.tolist()},
        )
    card = duration_card(job_id, Runs.of_values(np.array(fires), took_ms), TODAY_US)
    api_node.store.apply(RecordModels(models=(card,)))


async def forecast_minutes(client: httpx.AsyncClient, name: str) -> dict[str, dict[str, float]]:
    """Return each forecast's minutes for today's runs of a job, by the hour of their fire time."""
    job = await data(client, f"jobs/{name}/{name}/forecast", horizon="23h")
    window = {"since": rfc3339(TODAY_US + HOUR_US), "until": rfc3339(TODAY_US + DAY_US - 1)}
    (batch,) = (await data(client, "forecasts/batch", job=f"{name}/{name}", **window))["ends"]
    plan = await data(client, "capacity/plan", namespace=name)
    minutes = {
        "duration": {run["at"]: run["mean"] / 60_000 for run in job["runs"]},
        "load": {hour["at"]: hour["mean"] / 60 for hour in job["load"]["points"] if hour["mean"]},
        "batch": {
            run["begins"]: (
                datetime.fromisoformat(run["p50"]) - datetime.fromisoformat(run["begins"])
            )
            / timedelta(minutes=1)
            for run in batch["runs"]
        },
        "capacity": {
            hour["at"]: hour["jobs"][0]["busy_minutes"] for hour in plan["hours"] if hour["runs"]
        },
    }
    # The runs of the first hour have begun.
    return {
        kind: {at[11:13]: value for at, value in values.items() if at[11:13] != "00"}
        for kind, values in minutes.items()
    }


@pytest.mark.slow
async def test_forecasts_agree_on_every_shape_of_history(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    rate = {"name": "dollar-a-minute", "cpus": 1, "cpu_hour": 60}
    assert (await client.post("/api/v1/rates", json=rate)).is_success
    for name, shape in SHAPES.items():
        await add_job(api_node, client, name, shape)
    now_us = TODAY_US + MINUTE_US
    monkeypatch.setattr(api_node.clock, "now_us", lambda: now_us)
    source = node_cost_source(api_node.store.view, api_node.history)
    budgets = {status.name: status for status in budget_statuses(source, now_us)}
    for name, shape in SHAPES.items():
        schedule = parse_schedule(shape.new_schedule or shape.schedule, "UTC")
        fires = map(to_datetime, schedule.between(now_us, TODAY_US + DAY_US - 1))
        truth = {f"{fire:%H}": shape.minutes(fire) for fire in fires}
        for kind, minutes in (await forecast_minutes(client, name)).items():
            assert minutes == pytest.approx(truth, rel=0.07), (name, kind)
        budget = budgets[name]
        dollars = 10_000 * (budget.outlook.expected - budget.outlook.spent) / budget.amount
        outlier = 270 / 28 if name == "one-outlier" else 0  # a budget expects as many again
        assert dollars == pytest.approx(sum(truth.values()) + outlier, rel=0.07), name
    assert (await data(client, "capacity/plan", namespace="time-added"))["shifted"] == 1
