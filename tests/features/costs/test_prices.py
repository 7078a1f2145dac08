"""Tests for the minimums and rounding with which cloud services bill each run."""

from __future__ import annotations

from datetime import timedelta
from decimal import Decimal
from urllib.parse import urlsplit

import httpx
import numpy as np
import pytest

from analytics.cost.money import DOLLAR
from analytics.cost.prices import Rate, billed_size, price_versions
from analytics.cost.savings import billed_share_saved
from analytics.models.runs import Runs
from app.features.costs.breakdown import costs_between, node_cost_source
from app.features.costs.planned_costs import PlannedJobChange, planned_costs
from app.features.costs.price_books import cloud_services
from engine.core.clock import to_datetime
from engine.history.queries.costs import Charge, JobVersionUsage
from engine.model.kinds.rate import RateSpec
from tests.kit.api_node import ApiNode

VENDORS = {"aws": "aws.amazon.com", "azure": "azure.microsoft.com", "gcp": "cloud.google.com"}
JOB = {
    "name": "a",
    "schedule": "@hourly",
    "enabled": True,
    "webhook": {"url": "http://127.0.0.1:9"},
}
CLOUD_RUN_MINUTE = 60 * (4 * 0.0000216 + 8 * 0.0000024)


async def total_cost(
    api_node: ApiNode,
    client: httpx.AsyncClient,
    rate: dict,
    durations_ms: list[int],
    attempts: int = 1,
) -> float:
    """Import runs of the job `a`, and return their cost in dollars."""
    end = to_datetime(api_node.clock.now_us()) - timedelta(hours=1)
    runs = [
        {
            "job_name": "a",
            "status": "success",
            "attempts": attempts,
            "started_at": (end - timedelta(minutes=5 * number, milliseconds=took)).isoformat(),
            "completed_at": (end - timedelta(minutes=5 * number)).isoformat(),
        }
        for number, took in enumerate(durations_ms)
    ]
    for path, body in (
        ("jobs", JOB),
        ("rates", {"name": "cloud", **rate}),
        ("history/import", {"label": "old", "executions": runs}),
    ):
        response = await client.post(f"/api/v1/{path}", json=body)
        assert response.is_success, response.text
    assert api_node.history.wait_for(api_node.store.index, 60)
    source = node_cost_source(api_node.store.view, api_node.history)
    now = api_node.clock.now_us()
    return costs_between(source, now - 7 * 86_400_000_000, now, "UTC").total / DOLLAR


async def test_short_cloud_run_jobs_cost_a_minute_each_in_totals_and_plans(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    rate = {"service": "gcp/cloud-run-jobs", "cpus": 4, "memory": 8192}
    assert round(await total_cost(api_node, client, rate, [5_000] * 720), 2) == 4.56
    job = api_node.store.view.job("default/a")
    source = node_cost_source(api_node.store.view, api_node.history)
    (plan,) = planned_costs(source, [PlannedJobChange(job, job)], api_node.clock.now_us())
    assert plan["after"] == pytest.approx(4.56, abs=0.01)


async def test_each_run_is_rounded_and_not_their_average(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    cost = await total_cost(
        api_node, client, {"service": "azure/functions", "memory": 130}, [10, 190]
    )
    assert cost == pytest.approx((0.1 + 0.19) * 0.25 * 0.000016 + 2 * 0.2e-6)


@pytest.mark.slow
async def test_attempts_whose_durations_are_unknown_still_cost_the_minimum(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    rate = {"service": "gcp/cloud-run-jobs", "cpus": 4, "memory": 8192}
    assert await total_cost(api_node, client, rate, [9_000], 3) == pytest.approx(
        3 * CLOUD_RUN_MINUTE
    )


@pytest.mark.parametrize(
    ("service", "declared", "billed"),
    [
        ("aws/lambda", "1 64", "1 128"),
        ("aws/lambda", "1 129", "1 129"),
        ("aws/fargate", "0.1 100", "0.25 512"),
        ("aws/fargate", "0.25 600", "0.25 1024"),
        ("aws/fargate", "1 512", "1 2048"),
        ("aws/fargate", "0.25 5000", "1 5120"),
        ("aws/fargate", "5 17000", "8 20480"),
        ("aws/fargate", "64 512", "64 512"),
        ("azure/functions", "1 1", "1 128"),
        ("azure/functions", "1 257", "1 384"),
        ("gcp/cloud-run", "0.2 64", "0.2 128"),
        ("gcp/cloud-run", "0.2 1000", "0.5 1000"),
        ("gcp/cloud-run-jobs", "0.5 128", "1 512"),
        ("gcp/cloud-run-jobs", "3 512", "4 2048"),
    ],
)
def test_a_run_is_billed_for_the_smallest_size_that_fits(
    service: str, declared: str, billed: str
) -> None:
    size = billed_size(cloud_services()[service][0].sizes, *map(Decimal, declared.split()))
    assert size == tuple(map(Decimal, billed.split()))


def test_every_service_has_minimums_and_cites_its_vendor() -> None:
    for name, versions in cloud_services().items():
        for service in versions:
            assert service.sizes
            assert service.least_ms >= service.step_ms > 0
            hosts = {urlsplit(price.source).hostname for price in service.prices.values()}
            assert hosts == {VENDORS[name.partition("/")[0]]}


def test_faster_runs_save_nothing_below_the_minimum() -> None:
    runs = Runs.of_values(np.arange(2), np.array([30_000.0, 180_000.0]))
    assert billed_share_saved(runs, 0.5, Charge(least_ms=60_000)) == 90 / 240
    assert billed_share_saved(runs, 0.5, Charge(least_ms=180_000)) == 0


def test_a_job_on_a_service_without_prices_is_reported_as_unpriced() -> None:
    version = JobVersionUsage("job_a", 1, "a", "default", {}, "http://h/", "GET", 1, {})
    rate = Rate("cloud", RateSpec.model_construct(service="discontinued"))
    assert price_versions([version], [rate], {}, "2026-12-24") == ({}, [version], [])
