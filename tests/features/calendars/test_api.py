"""Tests for the business calendar API, and for jobs that use calendars."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

from engine.core.clock import from_datetime, to_datetime
from tests.kit.api_node import ApiNode

MUNICH = {"name": "munich", "weekend": ["SAT", "SUN"], "country": "DE", "subdivision": "BY"}
JOB = {
    "name": "daily",
    "schedule": "0 9 * * *",
    "timezone": "Europe/Berlin",
    "calendar": "munich",
    "webhook": {"url": "http://127.0.0.1:9/run"},
    "enabled": True,
}


@pytest.fixture
def late_december(api_node: ApiNode, monkeypatch: pytest.MonkeyPatch) -> None:
    """Set the clock to Wednesday 2037-12-23 at noon UTC. The 25th and 26th are holidays.

    The date is far in the future because log time never goes backwards.
    """
    now = from_datetime(to_datetime(0).replace(year=2037, month=12, day=23, hour=12))
    monkeypatch.setattr(api_node.clock, "now_us", lambda: now)


async def create_calendar_and_job(client: httpx.AsyncClient, **more: Any) -> dict[str, Any]:
    assert (await client.post("/api/v1/calendars", json=MUNICH)).status_code == 201
    response = await client.post("/api/v1/jobs", json=JOB | more)
    assert response.status_code == 201, response.text
    job: dict[str, Any] = response.json()["data"]
    return job


async def days(client: httpx.AsyncClient, count: int = 3) -> list[str]:
    data = (await client.get(f"/api/v1/jobs/default/daily/next?count={count}")).json()["data"]
    return [fire["local"][:10] for fire in data["next"]]


@pytest.mark.usefixtures("late_december")
@pytest.mark.parametrize(
    ("rule", "expected", "words"),
    [
        ("skip", ["2037-12-24", "2037-12-28", "2037-12-29"], "but not when munich is closed"),
        ("next", ["2037-12-24", "2037-12-28", "2037-12-29"], "on the next open day"),
        ("previous", ["2037-12-24", "2037-12-28", "2037-12-29"], "on the last open day before"),
    ],
)
async def test_job_follows_its_calendar(
    client: httpx.AsyncClient, rule: str, expected: list[str], words: str
) -> None:
    job = await create_calendar_and_job(client, on_closed=rule)
    assert await days(client) == expected
    assert job["next_run"] == "2037-12-24T08:00:00Z"
    data = (await client.get("/api/v1/jobs/default/daily/next")).json()["data"]
    assert words in data["words"]


@pytest.mark.usefixtures("late_december")
async def test_a_yearly_job_moves_to_an_open_day(client: httpx.AsyncClient) -> None:
    await create_calendar_and_job(client, schedule="0 9 25 12 *", on_closed="next")
    assert (await days(client, 1)) == ["2037-12-28"]


@pytest.mark.usefixtures("late_december")
async def test_an_edit_of_the_calendar_moves_its_jobs(client: httpx.AsyncClient) -> None:
    await create_calendar_and_job(client)
    edited = MUNICH | {"dates": ["2037-12-24"]}
    response = await client.put(
        "/api/v1/calendars/munich", json=edited, headers={"If-Match": '"1"'}
    )
    assert response.status_code == 200, response.text
    assert response.json()["data"]["jobs"] == ["default/daily"]
    job = (await client.get("/api/v1/jobs/default/daily")).json()["data"]
    assert job["next_run"] == "2037-12-28T08:00:00Z"
    stale = await client.put("/api/v1/calendars/munich", json=edited, headers={"If-Match": '"1"'})
    assert stale.status_code == 409


@pytest.mark.usefixtures("late_december")
async def test_why_endpoint_names_the_holiday(api_node: ApiNode, client: httpx.AsyncClient) -> None:
    await create_calendar_and_job(client)
    assert api_node.history.wait_for(api_node.store.index, 60)
    response = await client.get("/api/v1/jobs/default/daily/why?at=2037-12-25T08:00:00Z")
    data = response.json()["data"]
    assert data["verdict"] == "closed"
    assert "munich is closed (Christmas Day)" in data["summary"]


@pytest.mark.usefixtures("late_december")
async def test_preview_applies_a_calendar_and_describes_its_effect(
    client: httpx.AsyncClient,
) -> None:
    await create_calendar_and_job(client, calendar="")
    params = {"schedule": "0 9 * * *", "timezone": "Europe/Berlin", "job": "default/daily"}
    params |= {"calendar": "munich"}
    data = (await client.get("/api/v1/schedules/preview", params=params)).json()["data"]
    assert data["next"][1]["local"].startswith("2037-12-28")
    assert data["effect"]["words"] == "Changes no fire time in the next 24h"
    params["calendar"] = "mnich"
    response = await client.get("/api/v1/schedules/preview", params=params)
    assert response.status_code == 400
    assert response.json()["error"]["details"][0]["hint"] == "did you mean munich?"


async def test_a_calendar_is_checked_shown_and_deleted(client: httpx.AsyncClient) -> None:
    preview = (await client.post("/api/v1/calendars?dry_run=true", json=MUNICH)).json()["data"]
    assert any(closure["label"] == "Christmas Day" for closure in preview["closed"])
    assert (await client.get("/api/v1/calendars")).json()["data"]["total"] == 0
    await create_calendar_and_job(client)
    assert (await client.post("/api/v1/calendars", json=MUNICH)).status_code == 409
    [listed] = (await client.get("/api/v1/calendars")).json()["data"]["calendars"]
    assert "closed" not in listed or listed["closed"] == []
    assert (await client.delete("/api/v1/calendars/munich")).status_code == 409
    await client.delete("/api/v1/jobs/default/daily")
    assert (await client.delete("/api/v1/calendars/munich")).status_code == 200
    assert (await client.get("/api/v1/calendars/munich")).status_code == 404


@pytest.mark.parametrize(
    ("body", "field"),
    [
        (MUNICH | {"country": "Germany"}, "country"),
        (MUNICH | {"subdivision": "Bayern"}, "subdivision"),
        (MUNICH | {"weekend": ["Caturday"]}, "weekend[0]"),
        (MUNICH | {"dates": ["2026-02-30"]}, "dates[0]"),
        (MUNICH | {"ics": "BEGIN:VCALENDAR"}, "ics"),
        (MUNICH | {"colour": "red"}, "colour"),
    ],
)
async def test_invalid_calendar_is_rejected_with_its_field_and_a_hint(
    client: httpx.AsyncClient, body: dict[str, Any], field: str
) -> None:
    response = await client.post("/api/v1/calendars", json=body)
    assert response.status_code == 400, response.text
    [detail] = response.json()["error"]["details"]
    assert detail["field"] == field
    assert detail["hint"]


async def test_job_with_an_unknown_calendar_is_rejected(client: httpx.AsyncClient) -> None:
    response = await client.post("/api/v1/jobs", json=JOB)
    assert response.status_code == 400
    assert response.json()["error"]["details"][0]["field"] == "calendar"
    batch = {"jobs": [JOB | {"name": "a", "calendar": ""}, JOB]}
    response = await client.post("/api/v1/jobs/batch", json=batch)
    assert response.json()["error"]["details"][0]["field"] == "jobs[1].calendar"


async def test_countries_are_listed_with_their_subdivisions(client: httpx.AsyncClient) -> None:
    rows = (await client.get("/api/v1/calendars/countries")).json()["data"]["countries"]
    germany = next(row for row in rows if row["code"] == "DE")
    assert "BY" in germany["subdivisions"]
