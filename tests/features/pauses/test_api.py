"""Tests for pauses over REST, and for the endpoint that explains a fire time."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

from engine.core.clock import rfc3339, to_datetime
from engine.model.runs.execution import AttemptOutcome
from engine.scheduler.backfills import plan_backfills
from engine.state.messages import Accepted
from engine.state.messages.executions import Fire, Skip, StartExecutions
from tests.kit.api_node import ApiNode

HOUR = 3_600_000_000
JOB = {
    "name": "hourly",
    "schedule": "0 * * * *",
    "concurrency": "allow",
    "retry_policy": {"max_attempts": 1},
    "webhook": {"url": "http://127.0.0.1:9/run"},
    "enabled": True,
}


async def created(client: httpx.AsyncClient, **fields: Any) -> dict[str, Any]:
    response = await client.post("/api/v1/jobs", json=JOB | fields)
    assert response.status_code == 201, response.text
    data: dict[str, Any] = response.json()["data"]
    return data


async def why(client: httpx.AsyncClient, when: int | str, ref: str = "default/hourly") -> Any:
    text = when if isinstance(when, str) else rfc3339(when)
    response = await client.get(f"/api/v1/jobs/{ref}/why", params={"at": text})
    assert response.status_code == 200, response.text
    return response.json()["data"]


def decide(api_node: ApiNode, job_id: str, **command: Any) -> list[str]:
    result = api_node.store.apply(StartExecutions(epoch=api_node.store.view.epoch, **command))
    assert isinstance(result, Accepted)
    return list(result.value)


async def test_a_job_stays_paused_until_it_is_resumed(client: httpx.AsyncClient) -> None:
    job = await created(client)
    assert job["paused"] is None
    body = {"scope": "job:default/hourly", "for": "5h", "note": "disk is full"}
    response = await client.post("/api/v1/pauses", json=body)
    assert response.status_code == 201, response.text
    pause = response.json()["data"]
    assert (pause["scope"], pause["job_name"]) == (f"job:{job['id']}", "default/hourly")
    paused = (await client.get("/api/v1/jobs/default/hourly")).json()["data"]
    assert paused["paused"]["note"] == "disk is full"
    assert paused["next_run"] >= pause["until"] > job["next_run"]
    # The response can be sent back as an update.
    assert (await client.put(f"/api/v1/jobs/{job['id']}", json=paused)).status_code == 200
    assert (await client.delete(f"/api/v1/pauses/{pause['id']}")).status_code == 200
    resumed = (await client.get("/api/v1/jobs/default/hourly")).json()["data"]
    assert (resumed["paused"], resumed["next_run"]) == (None, job["next_run"])
    assert (await client.get("/api/v1/pauses")).json()["data"]["pauses"] == []
    [past] = (await client.get("/api/v1/pauses?past=true")).json()["data"]["pauses"]
    assert past["state"] == "over"


async def test_a_repeated_idempotency_key_creates_one_pause(client: httpx.AsyncClient) -> None:
    headers = {"Idempotency-Key": "once"}
    for _ in range(2):
        response = await client.post("/api/v1/pauses", json={"scope": "all"}, headers=headers)
        assert response.status_code == 201
    assert (await client.get("/api/v1/pauses")).json()["data"]["total"] == 1


@pytest.mark.parametrize(
    ("body", "status", "field"),
    [
        ({"scope": "nothing"}, 400, "scope"),
        ({"scope": "job:default/nobody"}, 404, "job"),
        ({"scope": "all", "for": "later"}, 400, "for"),
    ],
)
async def test_an_invalid_pause_is_rejected(
    client: httpx.AsyncClient, body: dict[str, str], status: int, field: str | None
) -> None:
    response = await client.post("/api/v1/pauses", json=body)
    assert response.status_code == status
    details = response.json()["error"]["details"]
    assert [detail["field"] for detail in details] == ([field] if field else [])
    assert (await client.delete("/api/v1/pauses/pau_none")).status_code == 404


async def test_why_explains_the_outcome_of_each_fire_time(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = await created(client)
    first = api_node.store.view.next_us(job["id"])
    assert first is not None
    fires = [first + HOUR * number for number in range(8)]
    begun = decide(
        api_node, job["id"], fires=tuple(Fire(job["id"], 1, a, a + HOUR) for a in fires[:2])
    )
    api_node.finish(begun[0])
    api_node.finish(begun[1], AttemptOutcome.FAILED)
    skip = Skip(job["id"], 1, fires[2], fires[4], 3, fires[5], "missed: 3 fire times")
    decide(api_node, job["id"], skips=(skip,))
    assert api_node.history.wait_for(api_node.store.index, 60)
    good, bad, missed = [await why(client, fires[number]) for number in (0, 1, 3)]
    assert (good["verdict"], good["execution_id"]) == ("ran", begun[0])
    assert "1 attempt on chronos-1: success" in good["summary"]
    assert "failed: its attempt failed" in bad["summary"]
    assert (missed["verdict"], missed["after"]) == ("skipped", rfc3339(fires[4]))
    assert "missed: 3 fire times (one of 3 fire times" in missed["summary"]
    planned = await why(client, fires[6])
    assert planned["verdict"] == "planned"
    assert planned["facts"][0]["summary"] == "version 1 created by anonymous"
    assert (await why(client, fires[6] + 1))["verdict"] == "no_fire_time"


async def test_why_explains_a_fire_time_queued_behind_an_earlier_run(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = await created(client, concurrency="forbid", missed_run_policy="execute_all")
    first = api_node.store.view.next_us(job["id"])
    assert first is not None
    monkeypatch.setattr(api_node.clock, "now_us", lambda: first + 3 * HOUR)
    decide(api_node, job["id"], in_line=(Fire(job["id"], 1, first, first + HOUR),))
    assert api_node.history.wait_for(api_node.store.index, 60)
    waits = await why(client, first + 2 * HOUR)
    assert waits["verdict"] == "undecided"
    assert waits["summary"].startswith("Queued: missed runs")


async def test_why_explains_paused_disabled_and_not_yet_created_jobs(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = await created(client)
    first = api_node.store.view.next_us(job["id"])
    assert first is not None
    body = {"scope": "namespace:default", "note": "moving house"}
    await client.post("/api/v1/pauses", json=body)
    assert api_node.history.wait_for(api_node.store.index, 60)
    paused = await why(client, first)
    assert paused["verdict"] == "paused"
    assert "paused by anonymous (namespace:default): moving house" in paused["summary"]
    before = await why(client, "2020-01-01T00:00:00Z")
    assert before["verdict"] == "not_created"
    assert "created at" in before["summary"]
    await client.post("/api/v1/jobs/default/hourly/disable")
    assert api_node.history.wait_for(api_node.store.index, 60)
    off = await why(client, first)
    assert off["verdict"] == "disabled"
    assert off["summary"].startswith("Will not run: ")
    assert "by anonymous" in off["summary"]
    assert "disabled" not in before["summary"]
    assert "The job is disabled now" in (await why(client, "2020-01-01T00:00:00Z"))["summary"]


async def test_why_names_the_start_or_end_date_that_excludes_a_time(client) -> None:
    await created(client, starts_at="2040-01-01T00:00:00Z", ends_at="2041-01-01T00:00:00Z")
    early, late = [await why(client, f"{year}-06-01T00:00:00Z") for year in (2039, 2041)]
    assert early["summary"] == "Will not run: the job's starts_at is 2040-01-01T00:00:00Z"
    assert late["summary"] == "Will not run: the job's ends_at is 2041-01-01T00:00:00Z"


async def test_why_defaults_to_the_latest_fire_time(
    api_node: ApiNode,
    client: httpx.AsyncClient,
) -> None:
    await created(client)
    data = (await client.get("/api/v1/jobs/default/hourly/why")).json()["data"]
    now = to_datetime(api_node.clock.now_us()).replace(minute=0, second=0, microsecond=0)
    assert data["at"] == now.isoformat().replace("+00:00", "Z")
    assert data["verdict"] == "not_created"
    assert (await client.get("/api/v1/jobs/default/hourly/why?at=noon")).status_code == 400


async def test_a_fire_time_undecided_before_an_edit_is_superseded(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    await created(client, schedule="* * * * * *")
    start = api_node.clock.now_us()
    monkeypatch.setattr(api_node.clock, "now_us", lambda: start + 10_000_000)
    edited = JOB | {"schedule": "0 0 1 1 *"}
    await client.put("/api/v1/jobs/default/hourly", json=edited)
    assert api_node.history.wait_for(api_node.store.index, 60)
    explanation = await why(client, start // 1_000_000 * 1_000_000 + 5_000_000)
    assert explanation["verdict"] == "superseded"
    assert "version 2 by anonymous came before it was decided" in explanation["summary"]


async def test_why_explains_skipped_ranges_and_backfilled_fire_times(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = await created(client)
    first = api_node.store.view.next_us(job["id"])
    assert first is not None
    skip = Skip(job["id"], 1, first, first + 2 * HOUR, 3, first + 3 * HOUR, "missed: 3 fire times")
    decide(api_node, job["id"], skips=(skip,))
    assert api_node.history.wait_for(api_node.store.index, 60)
    monkeypatch.setattr(api_node.clock, "now_us", lambda: first + 3 * HOUR - 1)
    assert (await why(client, first + HOUR + 1))["verdict"] == "no_fire_time"
    body = {"from": rfc3339(first + HOUR), "until": rfc3339(first + 2 * HOUR)}
    response = await client.post("/api/v1/jobs/default/hourly/backfill", json=body)
    assert response.status_code == 202, response.text
    commands, _ = plan_backfills(
        api_node.store.view, epoch=api_node.store.view.epoch, now=api_node.clock.now_us()
    )
    for command in commands:
        api_node.store.apply(command)
    [execution] = api_node.store.view.open_executions()
    api_node.begin(execution.id)
    api_node.finish(execution.id)
    assert api_node.history.wait_for(api_node.store.index, 60)
    filled = await why(client, first + HOUR)
    assert filled["verdict"] == "skipped"
    assert filled["summary"].endswith("; a backfill ran it later: success")
