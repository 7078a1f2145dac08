"""Regions edit the same documents: apart, at once, and cut off from each other."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

import pytest

from app.features.regions import replication
from tests.kit.federated import Region, federated, until


@pytest.fixture(autouse=True)
def often(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("NOTE_S", "ASK_S", "AGAIN_S"):
        monkeypatch.setattr(replication, name, 0.02)


def job(**fields: Any) -> dict[str, Any]:
    return {"name": "a", "schedule": "@daily", "webhook": {"url": "http://a/"}} | fields


def jobs(*regions: Region) -> list[Any]:
    return [one.door.store.view.job("default/a") for one in regions]


async def edited_apart(eu: Region, us: Region, mine: Any, theirs: Any) -> None:
    """Edit a job in both regions while these do not hear each other."""
    await eu.write("POST", "jobs", job())
    await us.until("jobs/default/a", bool)
    eu.is_cut = us.is_cut = True
    await eu.write("PATCH", "jobs/default/a", mine)
    await us.write("PATCH", "jobs/default/a", theirs)
    await asyncio.sleep(0.1)
    eu.is_cut = us.is_cut = False


async def test_a_job_has_one_id_and_generation_wherever_it_is_edited(tmp_path: Path) -> None:
    async with federated(tmp_path) as (eu, us):
        made = await eu.write("POST", "jobs", job(tags={"team": "data"}))
        there = await us.until("jobs/default/a", bool)
        assert there["id"] == made["id"]
        await us.write("PATCH", "jobs/default/a", {"schedule": "@weekly"})
        await eu.until("jobs/default/a", lambda found: found["schedule"] == "@weekly")
        here, there = jobs(eu, us)
        assert here.generation == there.generation == 2
        assert here.spec == there.spec
        assert here.updated_by == "region:us"
        await eu.write("POST", "jobs/default/a/disable")
        await us.until("jobs/default/a", lambda found: not found["enabled"])
        await us.write("PATCH", "jobs/default/a", {"name": "b"})
        renamed = await eu.until("jobs/default/b", bool)
        assert renamed["id"] == made["id"]
        assert not await eu.read("jobs/default/a")
        await us.write("DELETE", "jobs/default/b")
        await eu.until("jobs/default/b", lambda found: not found)


async def test_a_heartbeat_has_one_ping_url_in_all_regions(tmp_path: Path) -> None:
    async with federated(tmp_path) as (eu, us):
        document = {"name": "backup", "schedule": "@daily", "dispatch": {"type": "heartbeat"}}
        made = await eu.write("POST", "jobs", document)
        assert (await us.until("jobs/default/backup", bool))["ping"] == made["ping"]
        await us.write("PATCH", "jobs/default/backup", {"description": "edited"})
        edited = await eu.until("jobs/default/backup", lambda job: job["description"])
        assert edited["ping"] == made["ping"]


async def test_the_later_of_two_edits_holds_and_the_other_is_told(tmp_path: Path) -> None:
    async with federated(tmp_path) as (eu, us):
        await edited_apart(eu, us, {"description": "eu"}, {"description": "us", "timeout": "9s"})
        await eu.until("jobs/default/a", lambda found: found["description"] == "us")
        for region in (eu, us):
            found = await region.until("regions/-/conflicts", lambda found: found["total"])
            (one,) = found["conflicts"]
            assert (one["state"], one["region"], found["open"]) == ("settled", "eu", 0)
            assert [field["field"] for field in one["fields"]] == ["description", "timeout"]
            assert one["edit"]["description"] == "eu"
            assert one["present"]["description"] == "us"
        take = {"conflict": one["conflict"], "take": "edit"}
        await us.write("POST", "regions/-/conflicts", take)
        await eu.until("jobs/default/a", lambda found: found["description"] == "eu")
        await eu.until(
            "regions/-/conflicts", lambda found: found["conflicts"][0]["state"] != "settled"
        )


async def test_edits_of_other_fields_are_merged(tmp_path: Path) -> None:
    async with federated(tmp_path, conflicts="merge") as (eu, us):
        await edited_apart(eu, us, {"description": "eu"}, {"tags": {"team": "data"}})
        for region in (eu, us):
            await region.until(
                "jobs/default/a",
                lambda found: (found["description"], found["tags"]) == ("eu", {"team": "data"}),
            )
            assert not (await region.read("regions/-/conflicts"))["total"]


async def test_fields_that_make_no_job_together_are_not_merged(tmp_path: Path) -> None:
    async with federated(tmp_path, conflicts="merge") as (eu, us):
        asks = {"webhook": {"url": "http://a/", "status_url": "/{execution_id}"}}
        await eu.write("POST", "jobs", job(**asks))
        await us.until("jobs/default/a", bool)
        eu.is_cut = us.is_cut = True
        await eu.write("PATCH", "jobs/default/a", {"guarantee": "effect_once"})
        await us.write("PATCH", "jobs/default/a", {"webhook": {"status_url": ""}})
        eu.is_cut = us.is_cut = False
        for region in (eu, us):
            await region.until("regions/-/conflicts", lambda found: found["total"])
        await until(lambda: asyncio.sleep(0, jobs(eu, us)), lambda two: two[0].spec == two[1].spec)


async def test_jobs_made_at_once_end_in_one_id(tmp_path: Path) -> None:
    async with federated(tmp_path) as (eu, us):
        eu.is_cut = us.is_cut = True
        await eu.write("POST", "jobs", job())
        last = await us.write("POST", "jobs", job(description="us"))
        eu.is_cut = us.is_cut = False
        await eu.until("jobs/default/a", lambda found: found.get("id") == last["id"])
        assert jobs(us)[0].id == last["id"]


async def test_each_region_numbers_its_runs_where_all_run_a_job(tmp_path: Path) -> None:
    async with federated(tmp_path, runs="all_clusters") as (eu, us):
        await eu.write("POST", "jobs", job())
        await us.until("jobs/default/a", bool)

        def apart(found: list[Any]) -> bool:
            return len({one.generation for one in found}) == 2 and all(
                one.generation > 1 for one in found
            )

        here, there = await until(lambda: asyncio.sleep(0, jobs(eu, us)), apart)
        assert here.id == there.id


async def test_what_holds_a_secret_stays_and_says_so(tmp_path: Path) -> None:
    async with federated(tmp_path) as (eu, us):
        secret = {"url": "http://a/", "headers": {"X-Token": "s3cr3t"}}
        await eu.write("POST", "jobs", job(webhook=secret))
        await eu.write("POST", "jobs", job(name="b", calendar="", semaphores=[]))
        await us.until("jobs/default/b", bool)
        found = await eu.until("regions/-/conflicts", lambda found: found["faults"])
        assert found["faults"] == {"job/default/a": "holds a secret: webhook.headers.X-Token"}
        assert not await us.read("jobs/default/a")
        await eu.write("PATCH", "jobs/default/a", {"webhook": {"headers": None}})
        await us.until("jobs/default/a", bool)
        await eu.until("regions/-/conflicts", lambda found: not found["faults"])


async def test_what_jobs_name_comes_along(tmp_path: Path) -> None:
    async with federated(tmp_path) as (eu, us):
        await eu.write("POST", "semaphores", {"name": "disk", "permits": 2})
        await eu.write("POST", "calendars", {"name": "feasts", "dates": ["2030-12-24"]})
        await eu.write("POST", "jobs", job(semaphores=["disk"], calendar="feasts"))
        there = await us.until("jobs/default/a", bool)
        assert (there["semaphores"], there["calendar"]) == (["disk"], "feasts")
        await us.write("PATCH", "semaphores/disk", {"permits": 3})
        await eu.until("semaphores/disk", lambda found: found["permits"] == 3)
