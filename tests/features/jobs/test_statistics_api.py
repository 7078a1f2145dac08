"""Tests for job statistics over REST, using known patterns in the demo data."""

from __future__ import annotations

import httpx
import pytest

from tests.kit.api_node import ApiNode


@pytest.fixture
async def past(api_node: ApiNode, client: httpx.AsyncClient) -> None:
    await client.post("/api/v1/demo?history=30d")
    assert api_node.history.wait_for(api_node.store.index, 120)


@pytest.mark.slow
@pytest.mark.usefixtures("past")
async def test_weekly_statistics_show_the_best_and_worst_hour(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    path = "/api/v1/jobs/demo/report-build/statistics"
    statistics = (await client.get(path)).json()["data"]
    assert (statistics["runs"], len(statistics["week"])) == (30 * 24, 168)
    by_hour = {(cell["weekday"], cell["hour"]): cell for cell in statistics["week"]}
    for day in range(7):
        assert by_hour[day, 5]["failed"] == 0
        assert by_hour[day, 5]["duration_mean_ms"] == pytest.approx(20_000, rel=0.25)
        assert by_hour[day, 14]["duration_mean_ms"] > 180_000
    assert statistics["duration_ms"]["p50"] == pytest.approx(60_000, rel=0.25)
    assert statistics["duration_ms"]["p99"] <= statistics["duration_ms"]["max"]
    assert len(statistics["failure_rates"]) == 500 - 19
    api_node.history.derived_tables.run_once()
    aggregated = (await client.get(path)).json()["data"]
    for cell, counted in zip(aggregated["week"], statistics["week"], strict=True):
        assert cell == pytest.approx(counted), "the same from kept sums as from the rows"


@pytest.mark.usefixtures("past")
async def test_a_steady_job_reports_no_drift(
    client: httpx.AsyncClient,
) -> None:
    steady = (await client.get("/api/v1/jobs/demo/cache-warm/statistics")).json()["data"]
    assert not steady["drift"]["significant"]
    assert "No trend" in steady["drift_words"]


async def test_a_job_that_never_ran_has_empty_statistics(client: httpx.AsyncClient) -> None:
    body = {"name": "a", "schedule": "@every 1h", "webhook": {"url": "http://127.0.0.1:9/"}}
    await client.post("/api/v1/jobs", json=body)
    statistics = (await client.get("/api/v1/jobs/default/a/statistics")).json()["data"]
    assert (statistics["runs"], statistics["week"], statistics["drift"]) == (0, [], None)
    assert statistics["duration_ms"]["mean"] is None
    assert "Too few" in statistics["drift_words"]
    assert (await client.get("/api/v1/jobs/default/b/statistics")).status_code == 404
