"""Tests for the API of backfills and missed fire times."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

from engine.core.clock import rfc3339
from engine.model.runs.execution import AttemptOutcome
from engine.scheduler.backfills import plan_backfills
from engine.state.messages import Accepted
from engine.state.messages.backfills import CancelBackfill
from engine.state.messages.cluster import Barrier
from engine.state.messages.executions import Fire, Skip, StartExecutions
from engine.state.rules import backfills
from tests.kit.api_node import ApiNode
from tests.kit.sizes import sampled

MINUTE = 60_000_000
JOB = {
    "name": "each-minute",
    "schedule": "* * * * *",
    "concurrency": "allow",
    "retry_policy": {"max_attempts": 1},
    "webhook": {"url": "http://127.0.0.1:9/run"},
    "enabled": True,
}
URL = "/api/v1/jobs/default/each-minute/backfill"


@pytest.fixture
async def first(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> int:
    """The first of ten fire times: the second failed, and the fourth to sixth were missed."""
    job = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]
    start = api_node.store.view.next_us(job["id"])
    assert start is not None
    later = start + 10 * MINUTE
    monkeypatch.setattr(api_node.clock, "now_us", lambda: later)
    fires = [start + MINUTE * number for number in range(10)]
    claims = tuple(Fire(job["id"], 1, fire_us, fire_us + MINUTE) for fire_us in fires)
    _decide(api_node, fires=claims[:3])
    reason = "missed: 3 fire times while no leader could decide (missed_run_policy ignore)"
    _decide(api_node, skips=(Skip(job["id"], 1, fires[3], fires[5], 3, fires[6], reason),))
    _decide(api_node, fires=claims[6:])
    for number, execution in enumerate(api_node.store.view.open_executions()):
        api_node.finish(
            execution.id, AttemptOutcome.FAILED if number == 1 else AttemptOutcome.SUCCESS
        )
    assert api_node.history.wait_for(api_node.store.index, 60)
    return start


def _decide(api_node: ApiNode, **command: Any) -> None:
    result = api_node.store.apply(StartExecutions(epoch=api_node.store.view.epoch, **command))
    assert isinstance(result, Accepted)


@pytest.mark.parametrize(
    ("which", "places"),
    [("undone", [1, 3, 4, 5]), ("skipped", [3, 4, 5]), ("failed", [1]), ("all", list(range(10)))],
)
async def test_dry_run_lists_the_fire_times_that_would_run(
    client: httpx.AsyncClient, first: int, which: str, places: list[int]
) -> None:
    body = {"from": rfc3339(first), "which": which}
    response = await client.post(f"{URL}?dry_run=true", json=body)
    assert response.status_code == 200, response.text
    data = response.json()["data"]
    assert data["first"] == [rfc3339(first + MINUTE * index) for index in places]
    assert data["total"] == len(places)
    assert data["usual_ms"] == 1.5
    assert (await client.get("/api/v1/backfills")).json()["data"]["total"] == 0


async def test_backfill_runs_the_failed_and_missed_fire_times_once(
    api_node: ApiNode, client: httpx.AsyncClient, first: int
) -> None:
    body = {"from": rfc3339(first), "parallel": 4, "note": "after the outage"}
    response = await client.post(URL, json=body)
    assert response.status_code == 202, response.text
    backfill = response.json()["data"]
    assert (backfill["total"], backfill["state"]) == (4, "running")
    commands, _ = plan_backfills(
        api_node.store.view, epoch=api_node.store.view.epoch, now=api_node.clock.now_us()
    )
    for command in commands:
        api_node.store.apply(command)
    for execution in api_node.store.view.open_executions():
        api_node.begin(execution.id)
        api_node.finish(execution.id)
    assert api_node.history.wait_for(api_node.store.index, 60)
    done = (await client.get(f"/api/v1/backfills/{backfill['id']}")).json()["data"]
    assert (done["state"], done["succeeded"], done["next"]) == ("done", 4, None)
    runs = (await client.get("/api/v1/executions?limit=50")).json()["data"]["executions"]
    filled = [run for run in runs if run["trigger"] == "backfill"]
    assert sorted(run["scheduled_time"] for run in filled) == [
        rfc3339(first + MINUTE * index) for index in (1, 3, 4, 5)
    ]
    for which in ("failed", "undone"):
        repeated = await client.post(URL, json={"from": rfc3339(first), "which": which})
        assert repeated.status_code == 400
        assert repeated.json()["error"]["details"][0]["field"] == "from"


async def test_idempotency_key_never_starts_a_second_backfill(
    api_node: ApiNode,
    client: httpx.AsyncClient,
    first: int,
    monkeypatch: pytest.MonkeyPatch,
    few_remembered_requests: int,
) -> None:
    monkeypatch.setattr(backfills, "KEPT_MAX", 2)

    async def start(key: str) -> httpx.Response:
        body = {"from": rfc3339(first), "which": "all"}
        return await client.post(URL, json=body, headers={"Idempotency-Key": key})

    identity = (await start("once")).json()["data"]["id"]
    assert (await start("once")).json()["data"]["id"] == identity
    assert api_node.history.wait_for(api_node.store.index, 60)
    for number in range(few_remembered_requests):
        api_node.store.apply(Barrier(), request_id=f"r{number}")
    api_node.store.apply(CancelBackfill(id=identity))
    for number in range(2):
        api_node.store.apply(CancelBackfill(id=(await start(f"k{number}")).json()["data"]["id"]))
    repeated = await start("once")
    assert (repeated.status_code, repeated.json()["error"]["code"]) == (409, "CONFLICT")


async def test_missed_fire_times_are_listed_as_ranges(
    client: httpx.AsyncClient, first: int
) -> None:
    data = (await client.get("/api/v1/missed?job=default/each-minute")).json()["data"]
    [stretch] = data["missed"]
    assert (data["fires"], stretch["fires"]) == (3, 3)
    assert (stretch["first"], stretch["last"]) == (
        rfc3339(first + 3 * MINUTE),
        rfc3339(first + 5 * MINUTE),
    )
    later = {"since": rfc3339(first + 60 * MINUTE)}
    assert (await client.get("/api/v1/missed", params=later)).json()["data"]["fires"] == 0


@pytest.mark.parametrize(
    ("body", "field"),
    sampled(
        [
            ({}, "from"),
            ({"from": "yesterday"}, "from"),
            ({"from": "2099-01-01T00:00:00Z"}, "from"),
            ({"from": "2026-01-01T00:00:00Z", "until": "2099-01-01T00:00:00Z"}, "until"),
            ({"from": "2026-01-01T00:00:00Z", "which": "some"}, "which"),
            ({"from": "2026-01-01T00:00:00Z", "parallel": 0}, "parallel"),
            ({"from": "2020-01-01T00:00:00Z", "which": "all"}, "from"),
            ({"from": "2026-01-01T00:00:00Z", "speed": 2}, "speed"),
        ],
        quick=2,
    ),
)
async def test_invalid_backfill_is_rejected_with_its_field(
    client: httpx.AsyncClient, first: int, body: dict[str, Any], field: str
) -> None:
    response = await client.post(URL, json=body)
    assert response.status_code == 400, response.text
    assert [detail["field"] for detail in response.json()["error"]["details"]] == [field]


async def test_unknown_backfill_returns_404(client: httpx.AsyncClient) -> None:
    assert (await client.get("/api/v1/backfills/bfl_none")).status_code == 404
    assert (await client.delete("/api/v1/backfills/bfl_none")).status_code == 404


@pytest.mark.parametrize(("maximum", "status"), [(2, 200), (1, 400)])
async def test_the_separate_ranges_are_limited(client, first, set_limit, maximum, status):
    set_limit("BACKFILL_RANGES", maximum)
    response = await client.post(f"{URL}?dry_run=true", json={"from": rfc3339(first)})
    assert response.status_code == status
    assert response.is_success or "more than 1 separate time ranges" in response.text
