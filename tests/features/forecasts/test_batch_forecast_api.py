"""Tests for selecting the jobs and the time window of a batch forecast."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path

import httpx
import pytest

from app.features.forecasts.batch_api import current_or_next_window
from engine.core.clock import from_datetime, rfc3339
from engine.core.errors import InvalidDocument
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import open_api_node
from tests.kit.features.forecasts import JOB


def at(text: str) -> int:
    return from_datetime(datetime.fromisoformat(text))


@pytest.mark.parametrize(
    ("hours", "zone", "now", "since", "until"),
    [
        ("20:00-06:00", "UTC", "2027-01-10T12:00Z", "2027-01-10T20:00Z", "2027-01-11T06:00Z"),
        ("20:00-06:00", "UTC", "2027-01-10T05:59Z", "2027-01-09T20:00Z", "2027-01-10T06:00Z"),
        ("1:00-5:30", "UTC", "2027-01-10T05:30Z", "2027-01-11T01:00Z", "2027-01-11T05:30Z"),
        (
            *("22:00-06:00", "Europe/Berlin", "2027-03-27T23:00Z"),
            *("2027-03-27T21:00Z", "2027-03-28T04:00Z"),  # this night is an hour shorter
        ),
    ],
)
def test_current_or_next_window_is_selected(
    hours: str, zone: str, now: str, since: str, until: str
) -> None:
    assert current_or_next_window(hours, zone, at(now)) == (at(since), at(until))


@pytest.mark.parametrize("hours", ["", "20-6", "25:00-06:00", "20:00-20:00", "20:00-06:00:00"])
def test_invalid_hours_are_rejected(hours: str) -> None:
    with pytest.raises(InvalidDocument):
        current_or_next_window(hours, "UTC", 0)


NIGHT = "since=2099-01-01T20:00:00Z&disabled=true"


async def test_all_day_jobs_are_excluded_from_the_batch_unless_requested(
    client: httpx.AsyncClient,
) -> None:
    for name, schedule in (("tick", "@every 10s"), ("nightly", "0 2 * * *")):
        await client.post("/api/v1/jobs", json=JOB | {"name": name, "schedule": schedule})

    async def asked(query: str) -> tuple[list[str], list[str]]:
        data = (await client.get(f"/api/v1/forecasts/batch?{NIGHT}{query}")).json()
        return tuple(
            sorted(entry["job_name"] for entry in data["data"][part])
            for part in ("unknown", "all_day")
        )  # type: ignore[return-value]

    assert await asked("") == (["nightly"], ["tick"])
    assert await asked("&all_day=true") == (["nightly", "tick"], [])
    assert await asked("&job=default/tick") == (["tick"], [])
    await client.delete("/api/v1/jobs/default/nightly")
    assert await asked("") == (["tick"], []), "all that there is runs all day long"


async def test_conflicting_parameters_and_unknown_zones_or_jobs_are_rejected(
    client: httpx.AsyncClient,
) -> None:
    for query, status, field in (
        (f"hours=20:00-06:00&since={rfc3339(0)}", 400, "hours"),
        ("hours=20:00-06:00&timezone=Mars/Olympus", 400, "timezone"),
        ("job=default/none", 404, "job"),
    ):
        response = await client.get(f"/api/v1/forecasts/batch?{query}")
        assert response.status_code == status, response.text
        assert response.json()["error"]["details"][0]["field"] == field


@pytest.mark.parametrize(
    ("enabled", "reason"), [(True, "has too few runs"), (False, "is disabled")]
)
async def test_dependency_that_is_not_simulated_is_reported(
    client: httpx.AsyncClient, enabled: bool, reason: str
) -> None:
    await client.post("/api/v1/jobs", json=JOB | {"name": "load", "enabled": enabled})
    await client.post("/api/v1/jobs", json=JOB | {"dependencies": ["load"], "enabled": True})
    data = (await client.get("/api/v1/forecasts/batch?job=default/a")).json()["data"]
    (warning,) = data["warnings"]
    assert warning["summary"].startswith(f"depends on default/load, which {reason}")


async def test_hidden_dependency_is_reported_without_its_name(tmp_path: Path) -> None:
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        dependent = {"namespace": "mine", "dependencies": ["theirs/close"]}
        for fields in ({"namespace": "theirs", "name": "close"}, dependent):
            document = JOB | fields | {"enabled": True}
            response = await client.post("/api/v1/jobs", json=document, headers=bearer(ADMIN))
            assert response.is_success, response.text
        key = await issue_key(client, "viewer", ["viewer"], "mine")
        response = await client.get("/api/v1/forecasts/batch?job=mine/a", headers=key)
    (warning,) = response.json()["data"]["warnings"]
    assert warning["summary"].startswith("depends on a job that you may not view")
    assert "theirs" not in response.text
