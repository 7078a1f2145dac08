"""Tests for the timeline and calendar endpoints."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

import httpx
import pytest

from app.features.overview import timeline_api as route
from engine.core.clock import rfc3339, to_datetime
from engine.model.runs.execution import AttemptOutcome
from tests.kit.api_node import ApiNode

JOB = {
    "name": "nightly",
    "schedule": "@every 60s",
    "enabled": True,
    "concurrency": "allow",
    "tags": {"team": "data"},
    "webhook": {"url": "http://127.0.0.1:9/run"},
}


async def create(client: httpx.AsyncClient, **fields: Any) -> None:
    response = await client.post("/api/v1/jobs", json=JOB | fields)
    assert response.status_code == 201, response.text


async def trigger(client: httpx.AsyncClient, ref: str = "default/nightly") -> str:
    response = await client.post(f"/api/v1/jobs/{ref}/trigger")
    return str(response.json()["data"]["id"])


async def get_timeline(
    api_node: ApiNode, client: httpx.AsyncClient, ahead: int = 0, **params: Any
) -> Any:
    assert api_node.history.wait_for(api_node.store.index, 120)
    if ahead:
        params["until"] = rfc3339(api_node.clock.now_us() + ahead * 1_000_000)
    response = await client.get("/api/v1/timeline", params=params)
    assert response.status_code == 200, response.text
    return response.json()["data"]


def kinds(lane: Any) -> list[str]:
    return [mark["kind"] for mark in lane["marks"]]


async def test_a_lane_has_finished_open_and_planned_runs(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await create(client)
    over = await trigger(client)
    api_node.begin(over)
    api_node.finish(over)
    running = await trigger(client)
    api_node.begin(running)
    waiting = await trigger(client)
    (first_us,) = api_node.store.view.next_fires().values()  # a slow machine may have passed it
    (lane,) = (await get_timeline(api_node, client, until=rfc3339(first_us + 270_000_000)))["lanes"]
    assert lane["label"] == "default/nightly"
    assert kinds(lane) == ["run", "open", "open"] + ["planned"] * 5
    ids = [mark["execution_id"] for mark in lane["marks"]]
    assert ids[0] == over
    assert set(ids[1:3]) == {running, waiting}
    by_id = {mark["execution_id"]: mark for mark in lane["marks"]}
    assert by_id[waiting]["from"] is None
    assert by_id[running]["from"]
    assert lane["runs"] == 3
    assert not lane["planned_more"]


async def test_planned_runs_are_limited_and_flagged_as_truncated(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    since = rfc3339(api_node.clock.now_us())  # a slow machine may take seconds to send the request
    for number in range(4):
        await create(client, name=f"fast-{number}", schedule="@every 1s")
    timeline = await get_timeline(api_node, client, ahead=3600, since=since, q="fast")
    marks = [mark for lane in timeline["lanes"] for mark in lane["marks"]]
    assert len(marks) == route.PLANNED_MAX
    assert all(lane["planned_more"] for lane in timeline["lanes"])


@pytest.mark.slow
async def test_filters_apply_to_every_kind_of_mark(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await create(client)
    await create(client, name="other", namespace="ops", tags={}, enabled=False)
    for ref in ("default/nightly", "ops/other"):
        api_node.begin(await trigger(client, ref))
    assert len((await get_timeline(api_node, client, ahead=90))["lanes"]) == 2
    for params in ({"namespace": "ops"}, {"q": "THER"}):
        (lane,) = (await get_timeline(api_node, client, ahead=90, **params))["lanes"]
        assert lane["label"] == "ops/other"
    for params in ({"tag": "team:data"}, {"tag": "team"}):
        (lane,) = (await get_timeline(api_node, client, ahead=90, **params))["lanes"]
        assert lane["label"] == "default/nightly"
    (lane,) = (await get_timeline(api_node, client, ahead=90, status="planned"))["lanes"]
    assert set(kinds(lane)) == {"planned"}
    both = (await get_timeline(api_node, client, ahead=90, status="running,failed"))["lanes"]
    assert [kinds(lane) for lane in both] == [["open"], ["open"]]
    assert (await get_timeline(api_node, client, status="failed"))["lanes"] == []


async def test_lanes_can_be_namespaces_or_values_of_a_tag(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await create(client)
    await create(client, name="other", namespace="ops", tags={})
    for ref in ("default/nightly", "ops/other"):
        api_node.begin(await trigger(client, ref))
    by_space = (await get_timeline(api_node, client, by="namespace"))["lanes"]
    assert [lane["label"] for lane in by_space] == ["default", "ops"]
    by_team = (await get_timeline(api_node, client, by="tag:team"))["lanes"]
    assert [lane["label"] for lane in by_team] == ["", "data"]


async def test_runs_beyond_the_lane_limit_are_counted(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(route, "OPEN_MAX", 3)
    await create(client)
    await create(client, name="other")
    for ref in ("default/nightly", "default/other"):
        for _ in range(2):
            api_node.begin(await trigger(client, ref))
    timeline = await get_timeline(api_node, client, lanes=1)
    assert len(timeline["lanes"]) == 1
    assert timeline["open_more"] + timeline["lanes"][0]["runs"] == 4


@pytest.mark.parametrize(
    ("params", "field"),
    [
        ({"since": "yesterday"}, "since"),
        ({"until": "2026-01-01"}, "until"),
        ({"since": "2026-01-02T00:00:00Z", "until": "2026-01-01T00:00:00Z"}, "since"),
        ({"since": "2020-01-01T00:00:00Z", "until": "2026-01-01T00:00:00Z"}, "since"),
        ({"by": "colour"}, "by"),
        ({"by": "tag:"}, "by"),
        ({"tag": ":x"}, "tag"),
        ({"status": "late"}, "status"),
    ],
)
async def test_invalid_timeline_parameters_are_rejected(
    client: httpx.AsyncClient, params: dict[str, str], field: str
) -> None:
    response = await client.get("/api/v1/timeline", params=params)
    assert response.status_code == 400
    assert response.json()["error"]["details"][0]["field"] == field


async def test_the_calendar_counts_todays_runs(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await create(client)
    identity = await trigger(client)
    api_node.begin(identity)
    api_node.finish(identity)
    assert api_node.history.wait_for(api_node.store.index, 120)
    response = await client.get("/api/v1/calendar", params={"job_id": "default/nightly"})
    data = response.json()["data"]
    today = to_datetime(api_node.clock.now_us())
    assert data["year"] in (today.year, (today - timedelta(minutes=1)).year)
    (day,) = data["days"]
    assert day["runs"] == 1
    assert datetime.fromisoformat(day["date"]).replace(tzinfo=UTC) <= today
    assert data["hours"][0]["runs"] == 1
    other = await client.get("/api/v1/calendar", params={"namespace": "elsewhere"})
    assert other.json()["data"]["days"] == []


@pytest.mark.parametrize(
    ("params", "field"), [({"year": "12"}, "year"), ({"zone": "Mars/Base"}, "zone")]
)
async def test_invalid_calendar_parameters_are_rejected(
    client: httpx.AsyncClient, params: dict[str, str], field: str
) -> None:
    response = await client.get("/api/v1/calendar", params=params)
    assert response.status_code == 400
    assert response.json()["error"]["details"][0]["field"] == field


async def test_the_overview_of_a_namespace_has_only_its_jobs_and_runs(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    for namespace in ("billing", "shop"):
        await create(client, namespace=namespace, retry_policy={"max_attempts": 1})
        run = await trigger(client, f"{namespace}/nightly")
        api_node.begin(run)
        api_node.finish(run, AttemptOutcome.FAILED)
    await trigger(client, "shop/nightly")
    assert api_node.history.wait_for(api_node.store.index, 120)
    for namespace, count, pending in (("", 2, 1), ("billing", 1, 0), ("it's unused", 0, 0)):
        response = await client.get("/api/v1/overview", params={"namespace": namespace})
        data = response.json()["data"]
        totals = data["jobs_total"], data["failing_total"], data["counts"]["failed"]
        assert (*totals, len(data["up_next"]), data["pending"]) == (*[count] * 4, pending)
