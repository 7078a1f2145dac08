"""Tests for what a calendar reports about its events, and for the end of its holidays."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

from app.node.health import calendar_alarms
from engine.core.clock import DAY_US
from engine.guard.namespace_set import EVERYWHERE
from engine.model.calendar import day_of
from tests.kit.api_node import ApiNode

JOB = {"name": "a", "schedule": "@daily", "calendar": "c", "webhook": {"url": "http://127.0.0.1:9"}}
MAY_DAY = "DTSTART;VALUE=DATE:20370501"
RUNS_OUT = "the calendar c has no holidays after "


@pytest.fixture(autouse=True)
def in_april(api_node: ApiNode, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(api_node.clock, "now_us", lambda: day_of("2037-04-15") * DAY_US)


def ics(*bodies: str) -> str:
    events = "".join(f"BEGIN:VEVENT\n{body}\nEND:VEVENT\n" for body in bodies)
    return f"BEGIN:VCALENDAR\n{events}END:VCALENDAR\n"


async def create(client: httpx.AsyncClient, **fields: Any) -> Any:
    response = await client.post("/api/v1/calendars", json={"name": "c", **fields})
    assert response.status_code == 201, response.text
    return response.json()["data"]


def alarms_on(api_node: ApiNode, day: str) -> list[str]:
    return [
        alarm.message
        for alarm in calendar_alarms(api_node.gate.view, EVERYWHERE, day_of(day) * DAY_US)
    ]


@pytest.mark.parametrize(
    ("fields", "through", "warning"),
    [
        ({"ics": ics(MAY_DAY)}, 2037, RUNS_OUT + "2037-05-01"),
        ({"ics": ics("DTSTART;VALUE=DATE:20200501")}, 2035, RUNS_OUT + "2035-12-31"),
        ({"dates": ["2036-12-24"]}, 2036, RUNS_OUT + "2036-12-24"),
        ({"ics": ics(MAY_DAY), "dates": ["2038-05-01"]}, 2038, "do not recur end on 2037-05-01"),
        ({"ics": ics(MAY_DAY), "country": "DE"}, 2047, "do not recur end on 2037-05-01"),
        ({"ics": ics(MAY_DAY + "\nRRULE:FREQ=YEARLY")}, 2047, ""),
        ({"ics": ics("DTSTART:20370416T100000Z\nDURATION:PT1H")}, 2037, ""),
        ({"weekend": ["SUN"]}, 2047, ""),
    ],
)
async def test_a_calendar_reports_how_far_it_reaches(
    client: httpx.AsyncClient, fields: dict[str, Any], through: int, warning: str
) -> None:
    created = await create(client, **fields)
    assert created["through"] == through
    assert warning in created["warnings"][0] if warning else not created["warnings"]
    assert (await client.get("/api/v1/calendars/c")).json()["data"] == created
    assert (await client.put("/api/v1/calendars/c", json=created)).json()["data"] == created


async def test_ignored_events_are_counted(client: httpx.AsyncClient) -> None:
    timed = "DTSTART:20370601T100000Z"
    text = ics(
        "DTSTART;VALUE=DATE:20381224",
        "DTSTART;VALUE=DATE:20200501",
        MAY_DAY + "\nSTATUS:CANCELLED",
        timed + "\nDURATION:PT1H\nTRANSP:TRANSPARENT",
        timed,
    )
    created = await create(client, ics=text)
    reasons = [
        "outside the years 2036 to 2047",
        "cancelled",
        "marked as free",
        "without a duration",
    ]
    ignored = dict.fromkeys(reasons, 1)
    assert created["events"] == {"total": 5, "ignored": ignored, "last": "2038-12-24"}
    (warning,) = created["warnings"]
    assert warning.startswith("the calendar uses 1 of 5 events; ignored: 1 outside")


async def test_only_a_calendar_in_use_raises_an_alarm(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await create(client, ics=ics(MAY_DAY))
    assert not alarms_on(api_node, "2037-04-15")
    assert (await client.post("/api/v1/jobs", json=JOB | {"enabled": True})).is_success
    assert not alarms_on(api_node, "2037-03-31")
    (alarm,) = alarms_on(api_node, "2037-04-01")
    assert RUNS_OUT + "2037-05-01" in alarm
    assert (await client.patch("/api/v1/calendars/c", json={"country": "DE"})).is_success
    assert not alarms_on(api_node, "2037-04-15")
    assert "save the calendar again" in alarms_on(api_node, "2047-12-01")[0]
