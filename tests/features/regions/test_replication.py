"""Tests for replicating documents between regions, including conflicting edits."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

import pytest

from app.features.regions import replication
from app.features.regions.sharing import body_of
from engine.guard.access import Access, Grant
from engine.guard.caller import Caller
from tests.features.regions.federated import Region, federated, until


@pytest.fixture(autouse=True)
def often(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("RECORD_INTERVAL_S", "POLL_INTERVAL_S", "RETRY_DELAY_S"):
        monkeypatch.setattr(replication, name, 0.02)


def job(**fields: Any) -> dict[str, Any]:
    return {"name": "a", "schedule": "@daily", "webhook": {"url": "http://a/"}} | fields


def jobs(*regions: Region) -> list[Any]:
    return [region.api_node.store.view.job("default/a") for region in regions]


async def edit_during_partition(eu: Region, us: Region, eu_patch: Any, us_patch: Any) -> None:
    """Edit a job in both regions during a network partition."""
    await eu.write("POST", "jobs", job())
    await us.until("jobs/default/a", bool)
    eu.is_cut = us.is_cut = True
    await eu.write("PATCH", "jobs/default/a", eu_patch)
    await us.write("PATCH", "jobs/default/a", us_patch)
    await asyncio.sleep(0.1)
    eu.is_cut = us.is_cut = False


@pytest.mark.main_path
async def test_a_job_has_one_id_and_generation_wherever_it_is_edited(tmp_path: Path) -> None:
    async with federated(tmp_path) as (eu, us):
        created = await eu.write("POST", "jobs", job(tags={"team": "data"}))
        remote = await us.until("jobs/default/a", bool)
        assert remote["id"] == created["id"]
        await us.write("PATCH", "jobs/default/a", {"schedule": "@weekly"})
        await eu.until("jobs/default/a", lambda data: data["schedule"] == "@weekly")
        local, remote = jobs(eu, us)
        assert local.generation == remote.generation == 2
        assert local.spec == remote.spec
        assert local.updated_by == "region:us"
        await eu.write("POST", "jobs/default/a/disable")
        await us.until("jobs/default/a", lambda data: not data["enabled"])
        await us.write("PATCH", "jobs/default/a", {"name": "b"})
        renamed = await eu.until("jobs/default/b", bool)
        assert renamed["id"] == created["id"]
        assert not await eu.read("jobs/default/a")
        await us.write("DELETE", "jobs/default/b")
        await eu.until("jobs/default/b", lambda data: not data)


@pytest.mark.slow
async def test_a_command_and_its_guarantee_reach_other_regions(tmp_path):
    async with federated(tmp_path) as (eu, us):
        await eu.write("POST", "jobs", {"name": "a", "schedule": "@daily", "command": "true"})
        assert (await us.until("jobs/default/a", bool))["guarantee"] == "at_least_once"
        local, remote = jobs(eu, us)
        assert body_of(local) == body_of(remote)
        await us.write("PATCH", "jobs/default/a", {"guarantee": "at_most_once"})
        await eu.until("jobs/default/a", lambda data: data.get("guarantee") == "at_most_once")


async def test_a_heartbeat_has_one_ping_url_in_all_regions(tmp_path: Path) -> None:
    async with federated(tmp_path) as (eu, us):
        document = {"name": "backup", "schedule": "@daily", "dispatch": {"type": "heartbeat"}}
        created = await eu.write("POST", "jobs", document)
        assert (await us.until("jobs/default/backup", bool))["ping"] == created["ping"]
        await us.write("PATCH", "jobs/default/backup", {"description": "edited"})
        edited = await eu.until("jobs/default/backup", lambda job: job["description"])
        assert edited["ping"] == created["ping"]


async def test_the_later_edit_wins_and_the_other_is_recorded_as_a_conflict(tmp_path: Path) -> None:
    async with federated(tmp_path) as (eu, us):
        await edit_during_partition(
            eu, us, {"description": "eu"}, {"description": "us", "timeout": "9s"}
        )
        await eu.until("jobs/default/a", lambda data: data["description"] == "us")
        for region in (eu, us):
            listing = await region.until("regions/-/conflicts", lambda data: data["total"])
            (conflict,) = listing["conflicts"]
            assert (conflict["state"], conflict["region"], listing["open"]) == ("settled", "eu", 0)
            assert [field["field"] for field in conflict["fields"]] == ["description", "timeout"]
            assert conflict["edit"]["description"] == "eu"
            assert conflict["present"]["description"] == "us"
        take = {"conflict": conflict["conflict"], "take": "edit"}
        await us.write("POST", "regions/-/conflicts", take)
        await eu.until("jobs/default/a", lambda data: data["description"] == "eu")
        await eu.until(
            "regions/-/conflicts", lambda data: data["conflicts"][0]["state"] != "settled"
        )


async def test_edits_of_different_fields_are_merged(tmp_path: Path) -> None:
    async with federated(tmp_path, conflicts="merge") as (eu, us):
        await edit_during_partition(eu, us, {"description": "eu"}, {"tags": {"team": "data"}})
        for region in (eu, us):
            await region.until(
                "jobs/default/a",
                lambda data: (data["description"], data["tags"]) == ("eu", {"team": "data"}),
            )
            assert not (await region.read("regions/-/conflicts"))["total"]


@pytest.mark.slow
async def test_edits_are_not_merged_if_the_result_is_invalid(tmp_path: Path) -> None:
    async with federated(tmp_path, conflicts="merge") as (eu, us):
        asks = {"webhook": {"url": "http://a/", "status_url": "/{execution_id}"}}
        await eu.write("POST", "jobs", job(**asks))
        await us.until("jobs/default/a", bool)
        eu.is_cut = us.is_cut = True
        await eu.write("PATCH", "jobs/default/a", {"guarantee": "effect_once"})
        await us.write("PATCH", "jobs/default/a", {"webhook": {"status_url": ""}})
        eu.is_cut = us.is_cut = False
        for region in (eu, us):
            await region.until("regions/-/conflicts", lambda data: data["total"])
        await until(lambda: asyncio.sleep(0, jobs(eu, us)), lambda two: two[0].spec == two[1].spec)


async def test_concurrently_created_jobs_converge_on_one_id(tmp_path: Path) -> None:
    async with federated(tmp_path) as (eu, us):
        eu.is_cut = us.is_cut = True
        await eu.write("POST", "jobs", job())
        last = await us.write("POST", "jobs", job(description="us"))
        eu.is_cut = us.is_cut = False
        await eu.until("jobs/default/a", lambda data: data.get("id") == last["id"])
        assert jobs(us)[0].id == last["id"]


async def test_each_region_has_its_own_generation_when_all_run_a_job(tmp_path: Path) -> None:
    async with federated(tmp_path, runs="all_clusters") as (eu, us):
        await eu.write("POST", "jobs", job())
        await us.until("jobs/default/a", bool)

        def apart(copies: list[Any]) -> bool:
            return len({copy.generation for copy in copies}) == 2 and all(
                copy.generation > 1 for copy in copies
            )

        local, remote = await until(lambda: asyncio.sleep(0, jobs(eu, us)), apart)
        assert local.id == remote.id


@pytest.mark.slow
async def test_a_job_with_an_inline_secret_is_reported_and_not_replicated(tmp_path: Path) -> None:
    async with federated(tmp_path) as (eu, us):
        secret = {"url": "http://a/", "headers": {"X-Token": "s3cr3t"}}
        await eu.write("POST", "jobs", job(webhook=secret))
        await eu.write("POST", "jobs", job(name="b", calendar="", semaphores=[]))
        await us.until("jobs/default/b", bool)
        listing = await eu.until("regions/-/conflicts", lambda data: data["errors"])
        reason = "the job is not replicated to other regions because it contains a secret"
        assert listing["errors"] == {"job/default/a": f"{reason}: webhook.headers.X-Token"}
        assert not await us.read("jobs/default/a")
        await eu.write("PATCH", "jobs/default/a", {"webhook": {"headers": None}})
        await us.until("jobs/default/a", bool)
        await eu.until("regions/-/conflicts", lambda data: not data["errors"])


@pytest.mark.slow
async def test_resources_that_a_job_references_are_replicated(tmp_path: Path) -> None:
    async with federated(tmp_path) as (eu, us):
        await eu.write("POST", "semaphores", {"name": "disk", "permits": 2})
        await eu.write("POST", "calendars", {"name": "feasts", "dates": ["2030-12-24"]})
        await eu.write("POST", "jobs", job(semaphores=["disk"], calendar="feasts"))
        remote = await us.until("jobs/default/a", bool)
        assert (remote["semaphores"], remote["calendar"]) == (["disk"], "feasts")
        await us.write("PATCH", "semaphores/disk", {"permits": 3})
        await eu.until("semaphores/disk", lambda data: data["permits"] == 3)


@pytest.mark.slow
@pytest.mark.parametrize("conflicts", ["newest", "merge"])
async def test_an_approval_covers_only_the_version_that_its_region_had(
    tmp_path: Path, conflicts: str
) -> None:
    author = Caller("ann", Access([Grant(("job:*",), not_own=("job:enable",))]))
    path = "jobs/default/a"
    async with federated(tmp_path, conflicts=conflicts) as (eu, us):
        writes = eu.api_node.services.gate.jobs
        await writes.create([job(enabled=False)], actor=author, request_id="first")
        assert (await us.until(path, bool))["authored_by"] == ["ann"]
        if conflicts == "merge":
            eu.is_cut = us.is_cut = True
            edited = job(enabled=False, description="unseen")
            await writes.update("default/a", edited, actor=author, request_id="second")
            await us.write("POST", f"{path}/enable")
            eu.is_cut = us.is_cut = False
            for region in (eu, us):
                merged = await region.until(path, lambda job: job["enabled"] and job["description"])
                assert merged["needs_review"]
        await us.write("POST", f"{path}/approve")
        await eu.until(path, lambda job: "needs_review" not in job)
