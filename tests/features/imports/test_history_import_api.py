"""Tests for importing run history over REST: deduplication and per-row errors."""

from __future__ import annotations

import asyncio
from typing import Any

import httpx
import pytest

from app.features.imports.writes import ImportWrites
from engine.state.messages.imports import ImportExecutions
from tests.kit.api_node import ApiNode
from tests.kit.imported_runs import batch, run

pytestmark = pytest.mark.slow

JOB = {"name": "orders", "schedule": "@hourly", "webhook": {"url": "http://127.0.0.1:9/run"}}


def past_run(minute: int = 0, **fields: Any) -> dict[str, Any]:
    return {
        "job_name": "orders",
        "scheduled_time": f"2026-01-31T09:{minute:02}:00Z",
        "started_at": f"2026-01-31T09:{minute:02}:01Z",
        "completed_at": f"2026-01-31T09:{minute:02}:03Z",
        "status": "success",
        **fields,
    }


async def send(client: httpx.AsyncClient, *rows: Any, **fields: Any) -> dict[str, Any]:
    body = {"label": "old", "executions": list(rows), **fields}
    response = await client.post("/api/v1/history/import", json=body)
    assert response.status_code == 200, response.text
    data: dict[str, Any] = response.json()["data"]
    return data


async def list_runs(api_node: ApiNode, client: httpx.AsyncClient) -> dict[str, Any]:
    assert api_node.history.wait_for(api_node.store.index, 120)
    data: dict[str, Any] = (await client.get("/api/v1/executions")).json()["data"]
    return data


async def test_imported_runs_are_listed_by_completion_time(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    done = await send(client, past_run(1), past_run(3), past_run(2, status="failed", error="boom"))
    assert (done["imported"], done["duplicates"], done["refused"]) == (3, 0, 0)
    page = await list_runs(api_node, client)
    assert [row["completed_at"][14:16] for row in page["executions"]] == ["03", "02", "01"]
    middle = page["executions"][1]
    assert (middle["status"], middle["error"]) == ("failed", "boom")
    assert (middle["node_id"], middle["trigger"]) == ("import:old", "schedule")
    assert middle["lateness_ms"] == 1000
    detail = (await client.get(f"/api/v1/executions/{middle['id']}")).json()["data"]
    assert detail["attempts_detail"] == []


async def test_duplicate_rows_are_skipped_across_batches(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await send(client, past_run(1), past_run(2))
    again = await send(client, past_run(2), past_run(3), past_run(1))
    assert (again["imported"], again["duplicates"]) == (1, 2)
    assert again["duplicate_rows"] == [0, 2]
    assert (await list_runs(api_node, client))["total"] == 3


async def test_a_duplicate_row_within_a_batch_counts_once(client: httpx.AsyncClient) -> None:
    done = await send(client, past_run(1), past_run(1))
    assert (done["imported"], done["duplicate_rows"]) == (1, [1])


async def test_concurrent_imports_do_not_duplicate_rows(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    rows = [past_run(minute) for minute in range(20)]
    both = await asyncio.gather(send(client, *rows), send(client, *rows[5:]))
    assert sum(done["imported"] for done in both) == 20
    assert (await list_runs(api_node, client))["total"] == 20


@pytest.mark.parametrize("has_job", [False, True])
@pytest.mark.parametrize(
    ("first", "second", "total"),
    [
        ({}, {}, 1),
        ({}, {"run_id": "a"}, 1),
        ({"run_id": "a"}, {}, 1),
        ({"run_id": "a"}, {"run_id": "a"}, 1),
        ({"run_id": "a"}, {"run_id": "b"}, 2),
        ({}, {"job_name": "refunds"}, 2),
    ],
)
async def test_a_run_is_not_imported_again_under_another_label(
    api_node: ApiNode, client: httpx.AsyncClient, has_job: bool, first: Any, second: Any, total: int
) -> None:
    if has_job:
        await client.post("/api/v1/jobs", json=JOB)
    await send(client, past_run(1, **first))
    assert (await send(client, past_run(1, **second), label="other"))["duplicates"] == 2 - total
    assert (await list_runs(api_node, client))["total"] == total


async def test_a_deleted_import_can_be_repeated_under_another_label(
    client: httpx.AsyncClient,
) -> None:
    await send(client, past_run(1))
    assert (await client.delete("/api/v1/retention/imports/old")).is_success
    assert (await send(client, past_run(1), label="other"))["imported"] == 1


async def test_a_dry_run_reports_counts_and_writes_nothing(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await send(client, past_run(1))
    before = api_node.store.index
    done = await send(client, past_run(1), past_run(2), past_run(3, status="odd"), dry_run=True)
    assert (done["imported"], done["duplicates"], done["refused"]) == (1, 1, 1)
    assert done["dry_run"] is True
    assert api_node.store.index == before


async def test_invalid_rows_are_reported_and_valid_rows_imported(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    done = await send(
        client,
        past_run(1),
        past_run(2, status="odd"),
        7,
        past_run(3, started_at="2027-01-01T00:00:00Z"),
    )
    assert (done["imported"], done["refused"]) == (1, 3)
    assert [(error["row"], error["field"]) for error in done["refusals"]] == [
        (1, "status"),
        (2, ""),
        (3, "started_at"),
    ]
    assert all(error["hint"] for error in done["refusals"])


async def test_runs_are_matched_to_an_existing_job_by_name_or_id(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = (await client.post("/api/v1/jobs", json=JOB | {"tags": {"team": "web"}})).json()["data"]
    by_id = past_run(2) | {"job_id": job["id"]}
    del by_id["job_name"]
    done = await send(client, past_run(1), by_id, past_run(3, job_id="job_none"))
    assert (done["imported"], done["refused"]) == (2, 1)
    assert done["refusals"][0]["field"] == "job_id"
    assert api_node.history.wait_for(api_node.store.index, 120)
    runs = (await client.get("/api/v1/jobs/default/orders/executions")).json()["data"]
    assert runs["total"] == 2
    stats = (await client.get("/api/v1/jobs/default/orders/stats?window=1h")).json()["data"]
    assert stats["runs"] == 0  # they ended long before the window


async def test_runs_of_an_unknown_job_share_one_job_id(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await send(
        client, past_run(1, job_name="shop/till"), past_run(2, job_name="till", namespace="shop")
    )
    rows = (await list_runs(api_node, client))["executions"]
    assert len({row["job_id"] for row in rows}) == 1
    assert {row["namespace"] for row in rows} == {"shop"}


async def test_the_scheduled_time_defaults_to_the_start_time(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await send(
        client,
        {
            "job_name": "a",
            "started_at": past_run()["started_at"],
            "completed_at": past_run()["completed_at"],
            "status": "success",
        },
        {"job_name": "b", "completed_at": past_run()["completed_at"], "status": "skipped"},
    )
    rows = {row["job_name"]: row for row in (await list_runs(api_node, client))["executions"]}
    assert rows["a"]["lateness_ms"] == 0
    assert rows["b"]["lateness_ms"] is None
    assert rows["b"]["attempts"] == 0


@pytest.mark.parametrize(
    ("change", "field"),
    [
        ({"label": ""}, "label"),
        ({"label": "a b"}, "label"),
        ({"label": 7}, "label"),
        ({"executions": []}, "executions"),
        ({"executions": "x"}, "executions"),
        ({"executions": [{}] * 5001}, "executions"),
        ({"dry_run": "yes"}, "dry_run"),
        ({"rows": []}, "rows"),
    ],
)
async def test_a_malformed_request_is_rejected(
    client: httpx.AsyncClient, change: dict[str, Any], field: str
) -> None:
    body = {"label": "old", "executions": [past_run(1)], **change}
    response = await client.post("/api/v1/history/import", json=body)
    assert response.status_code == 400
    assert [detail["field"] for detail in response.json()["error"]["details"]] == [field]


async def test_an_oversized_request_is_rejected_with_a_hint(client: httpx.AsyncClient) -> None:
    rows = [past_run(1, error="é" * 3000) for _ in range(2000)]
    body = {"label": "old", "executions": rows}
    response = await client.post("/api/v1/history/import", json=body)
    assert response.status_code == 400
    assert "several batches" in response.json()["error"]["details"][0]["hint"]


@pytest.mark.parametrize(
    ("change", "field"),
    [
        ({"job_name": ""}, "job_name"),
        ({"job_name": "a/b/c"}, "job_name"),
        ({"job_name": "a\nb"}, "job_name"),
        ({"job_name": 5}, "job_name"),
        ({"namespace": "x" * 200}, "namespace"),
        ({"completed_at": None}, "completed_at"),
        ({"completed_at": "2026-01-31T09:00:00"}, "completed_at"),
        ({"completed_at": 5}, "completed_at"),
        ({"completed_at": "2200-01-01T00:00:00Z"}, "completed_at"),
        ({"completed_at": "1960-01-01T00:00:00Z"}, "completed_at"),
        ({"scheduled_time": "2026-01-31T09:05:00Z"}, "scheduled_time"),
        ({"status": "running"}, "status"),
        ({"status": None}, "status"),
        ({"attempts": -1}, "attempts"),
        ({"attempts": True}, "attempts"),
        ({"status_code": 10**9}, "status_code"),
        ({"error": []}, "error"),
        ({"trigger": "cron"}, "trigger"),
        ({"colour": "red"}, "'colour'"),
    ],
)
async def test_each_row_error_names_its_field(
    client: httpx.AsyncClient, change: dict[str, Any], field: str
) -> None:
    done = await send(client, past_run(1) | change)
    assert done["imported"] == 0
    assert field in [error["field"] for error in done["refusals"]]


async def test_the_duplicate_check_is_repeated_after_a_concurrent_import(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    original_find = api_node.gate.writer(ImportWrites)._find
    looks: list[int] = []

    def late(label: str, ids: Any, through: int, wait_s: float) -> tuple[int, set[str]]:
        result = original_find(label, ids, through, wait_s)
        looks.append(result[0])
        if len(looks) == 1:  # another import commits between the duplicate check and the proposal
            other: ImportExecutions = batch("old", run(1), known_upto=result[0])
            api_node.store.apply(other)
        return result

    api_node.gate.writer(ImportWrites)._find = late
    assert (await send(client, past_run(1)))["imported"] == 1
    assert len(looks) == 2
    assert looks[1] > looks[0]


async def test_a_reused_idempotency_key_does_not_drop_different_rows(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    counts = []
    for minute in (1, 1, 2):
        response = await client.post(
            "/api/v1/history/import",
            json={"label": "old", "executions": [past_run(minute)]},
            headers={"Idempotency-Key": "always-the-same"},
        )
        counts.append(response.json()["data"]["imported"])
    assert counts == [1, 0, 1]
    assert (await list_runs(api_node, client))["total"] == 2


async def test_metrics_are_imported_and_deleted_with_their_runs(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    def stored(query: str) -> list[Any]:
        assert api_node.history.wait_for(api_node.store.index, 120)
        with api_node.history.cursor() as db:
            return db.execute(query).fetchall()

    numbers = {"metrics": {"rows": 0, "size": "big"}, "cpu_ms": 1.5, "peak_memory_bytes": 9}
    await send(client, past_run(1, **numbers), past_run(2), past_run(3, metrics={"rows": 7}))
    assert stored("SELECT name, value FROM run_metrics ORDER BY 2") == [("rows", 0), ("rows", 7)]
    [(cpu_ms, memory, warnings)] = stored(
        "SELECT cpu_ms, peak_memory_bytes, warnings FROM executions WHERE cpu_ms > 0"
    )
    assert (cpu_ms, memory) == (1.5, 9)
    assert "'big' is not a number" in warnings
    (await client.delete("/api/v1/retention/imports/old")).raise_for_status()
    assert stored("FROM run_metrics") == stored("FROM attempt_reports") == []
