"""Tests for SQL queries over imported history."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

import httpx
import pytest

from engine.core.clock import SystemClock
from engine.history.export import exporter
from tests.kit.api_node import ApiNode, scratch_api_node

JOB = {"name": "live", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/run"}}


@pytest.fixture
async def pair(tmp_path):
    """A node on the system clock, which `current_date` reads."""
    async with scratch_api_node(tmp_path, clock=SystemClock()) as (api_node, client):
        yield api_node, client


@pytest.fixture(autouse=True)
def no_periodic_export(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exporter, "pause_s", lambda *_: 3_600.0)


async def post(client: httpx.AsyncClient, path: str, body: dict[str, Any]) -> Any:
    response = await client.post(f"/api/v1/{path}", json=body)
    assert response.is_success, response.text
    return response.json()["data"]


async def import_runs(client: httpx.AsyncClient, *ends: datetime) -> None:
    runs = [
        {"job_name": "old", "completed_at": end.isoformat(), "status": "success"} for end in ends
    ]
    await post(client, "history/import", {"label": "old", "executions": runs})


async def finish_run(api_node: ApiNode, client: httpx.AsyncClient, job_id: str) -> None:
    run = await post(client, f"jobs/{job_id}/trigger", {})
    api_node.begin(run["id"])
    api_node.finish(run["id"])


async def test_a_query_sees_the_rows_of_an_acknowledged_import(client: httpx.AsyncClient) -> None:
    for count in (1, 2):
        await import_runs(client, datetime(2026, 1, count, tzinfo=UTC))
        result = await post(client, "sql", {"sql": "SELECT count(*) FROM executions"})
        assert result["rows"] == [[count]]


async def test_a_query_fails_if_an_import_cannot_be_exported(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    api_node.history.open()
    monkeypatch.setattr(api_node.history._exporter, "run_once", lambda: 0)
    monkeypatch.setattr("app.features.sql.freshness.EXPORT_WAIT_S", 0.05)
    await import_runs(client, datetime(2026, 1, 1, tzinfo=UTC))
    response = await client.post("/api/v1/sql", json={"sql": "SELECT count(*) FROM executions"})
    assert response.status_code == 503


@pytest.mark.slow
async def test_the_day_of_an_imported_run_is_the_day_on_which_it_ended(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = await post(client, "jobs", JOB)

    async def rows(sql: str) -> list[list[Any]]:
        return (await post(client, "sql?consistency=linearizable", {"sql": sql}))["rows"]

    await finish_run(api_node, client, job["id"])
    assert await rows("SELECT count(*) FROM executions") == [[1]]
    now = datetime.fromtimestamp(api_node.clock.now_us() / 1e6, UTC)
    await import_runs(client, now - timedelta(days=100), now - timedelta(days=3))
    assert await rows("SELECT count(*) FROM executions WHERE d >= current_date - 7") == [[2]]
    await finish_run(api_node, client, job["id"])
    assert await rows("SELECT job_name, d = completed_at::DATE FROM executions") == [
        [name, True] for name in ("live", "old", "old", "live")
    ]
