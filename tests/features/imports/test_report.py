"""Tests for the parts of the import report that all importers share."""

from __future__ import annotations

import json
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.features.imports.import_report import item_lines
from app.features.imports.importers import secrets
from app.features.imports.importers.importer import SourceJob
from app.features.imports.importers.report import (
    ExistingJobs,
    ImportItem,
    plan_import,
    refuse_unmet_dependencies,
    remarks_of,
)
from engine.core.clock import from_datetime, rfc3339
from tests.features.imports.dry_runs import plan
from tests.kit.api_node import scratch_api_node
from tests.kit.features.importers import cronjob
from tests.kit.imports import plan as plan_with_connection


def dkron_job(name: str, schedule: str = "0 0 3 * * *", **fields: Any) -> dict[str, Any]:
    work = {"executor": "shell", "executor_config": {"command": "/srv/backup.sh --all"}}
    return {"name": name, "schedule": schedule, "tags": {"role": "db:1"}, **work, **fields}


async def run_import(client: httpx.AsyncClient, *jobs: Any) -> list[Any]:
    response = await client.post("/api/v1/imports/dkron?here=true", json=jobs)
    return list(response.json()["data"]["items"])


async def test_only_computed_fire_times_are_shown(tmp_path: Path) -> None:
    export = dkron_job("daily"), dkron_job("often", "@every 24h")
    async with scratch_api_node(tmp_path) as (api_node, client):
        daily, often = await run_import(client, *export)
        assert (len(daily["next"]), daily["next_there"], often["next"]) == (5, [], [])
        assert "next in" not in "".join(item_lines([daily, often]))
        assert f"next: {daily['next'][0]}" in "".join(item_lines([daily], with_times=True))
        await client.patch("/api/v1/jobs/default/daily", json={"schedule": "0 0 5 * * *"})
        for item in await run_import(client, *export):
            (job,) = [job for job in api_node.store.view.jobs() if job.name == item["name"]]
            first = from_datetime(datetime.fromisoformat(item["next"][0]))
            assert rfc3339(api_node.store.view.fires(job).next_after(first - 1)) == item["next"][0]


async def test_importing_in_parts_does_not_advise_deleting_jobs(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path) as (_, client):
        await run_import(client, dkron_job("first"))
        assert "delete" not in str(await run_import(client, dkron_job("second")))


async def test_a_repeated_import_still_reports_what_is_not_imported(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path) as (_, client):
        await run_import(client, dkron_job("first"))
        (item,) = await run_import(client, dkron_job("first", ephemeral=True))
        assert item["outcome"] == "known"
        assert "these settings are not imported: ephemeral" in item["notes"]


def test_names_in_other_scripts_stay_recognizable() -> None:
    names = {
        "Ночной отчёт": "Nochnoy-otchyot",
        "Café": "Cafe",
        "백업": "baegeob",
        "备份": "backup.sh",
        "清理": "backup.sh-2",
    }
    assert [item.job for item in plan("dkron", [*map(dkron_job, names)])] == [*names.values()]


def test_each_secret_name_is_tried_once(monkeypatch: pytest.MonkeyPatch) -> None:
    tried, candidates = [], secrets.candidate_secret_names

    def counted(variable: str) -> Iterator[str]:
        for name in candidates(variable):
            tried.append(name)
            yield name

    monkeypatch.setattr(secrets, "candidate_secret_names", counted)
    extracted = secrets.ExtractedSecrets()
    assert len({extracted.store("PASSWORD", str(number)) for number in range(300)}) == 300
    assert len(tried) <= 2 * 300


def test_a_missing_dependency_refuses_the_whole_chain() -> None:
    items = [
        ImportItem(
            source_job=SourceJob(name=name, needs=needs),
            outcome="equal",
            job=name,
            document={"a": 1},
        )
        for name, needs in (("c", ("b",)), ("b", ("a",)), ("d", ()), ("e", ("d",)))
    ]
    outcomes = [item.outcome for item in refuse_unmet_dependencies(items)]
    assert outcomes == ["refused", "refused", "equal", "equal"]


async def test_a_known_job_that_stays_enabled_is_not_called_disabled(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path) as (_, client):
        (item,) = await run_import(client, dkron_job("first", disabled=True))
        assert "so the job is disabled too" in str(item["notes"])
        await client.post("/api/v1/jobs/default/first/enable")
        (item,) = await run_import(client, dkron_job("first", disabled=True))
        assert "but the job stays enabled here" in str(item["notes"])


async def test_a_dependent_job_keeps_the_fire_times_of_its_parent(tmp_path: Path) -> None:
    child, late = (dkron_job(name, "", parent_job="parent") for name in ("child", "late"))
    export = [child, late, dkron_job("parent", "0 0 5 * * *")]
    async with scratch_api_node(tmp_path) as (api_node, client):
        await run_import(client, child, dkron_job("parent"))
        await client.patch("/api/v1/jobs/default/parent", json={"schedule": "0 0 4 * * *"})
        items = await run_import(client, *export)
        assert [item["outcome"] for item in items] == ["changed", "equal", "conflict"]
        assert {job.spec.schedule for job in api_node.store.view.jobs()} == {"0 0 4 * * *"}
        await client.post("/api/v1/imports/dkron?here=true&overwrite=true", json=export)
        assert {job.spec.schedule for job in api_node.store.view.jobs()} == {"0 0 5 * * *"}


@pytest.mark.slow
async def test_dependent_jobs_that_keep_an_outdated_schedule_are_reported(tmp_path: Path) -> None:
    child = dkron_job("child", "", parent_job="parent")
    others = [child, dkron_job("grandchild", "", parent_job="child"), dkron_job("unrelated")]
    moved = dkron_job("parent", "0 0 7 * * *")
    async with scratch_api_node(tmp_path) as (_, client):

        async def reported(*export: Any) -> dict[str, str]:
            items = await run_import(client, *export)
            return {item["name"]: item["differs"][0] for item in items if item["differs"]}

        await run_import(client, dkron_job("parent"), *others)
        await client.patch("/api/v1/jobs/default/unrelated", json={"dependencies": ["parent"]})
        assert await reported(dkron_job("parent")) == {}
        differences = await reported(moved)
        assert set(differences) == {"child", "grandchild"}
        assert "depends on parent, whose schedule is 0 0 7 * * *: import" in differences["child"]
        assert await reported(moved) == differences
        assert set(await reported(moved, child)) == {"grandchild"}
        await run_import(client, moved, *others)
        assert await reported(moved) == {}
        await client.patch(
            "/api/v1/jobs/default/child", json={"dialect": "quartz", "schedule": "0 0 7 * * ?"}
        )
        assert "whose dialect is robfig" in (await reported(moved))["child"]


def rundeck_job(hour: int, timezone: str) -> dict[str, Any]:
    timing = {"schedule": {"crontab": f"0 30 {hour} ? * * *"}, "timeZone": timezone}
    return {"name": "tidy", "sequence": {"commands": [{"exec": "date"}]}, **timing}


@pytest.mark.parametrize(
    ("system", "phrase", "affected", "unaffected"),
    [
        ("kubernetes", "Forbid", cronjob({"concurrencyPolicy": "Forbid"}), cronjob()),
        ("kubernetes", "timeZone", cronjob(), cronjob({"timeZone": "UTC"})),
        ("kubernetes", "24h", cronjob(), cronjob(job={"activeDeadlineSeconds": 60})),
        ("rundeck", "clocks", rundeck_job(2, "Europe/Berlin"), rundeck_job(2, "UTC")),
        ("rundeck", "clocks", rundeck_job(1, "US/Eastern"), rundeck_job(2, "US/Eastern")),
        ("rundeck", "no timeout", rundeck_job(1, "UTC"), rundeck_job(1, "UTC") | {"timeout": "1h"}),
        ("dkron", "time zone", dkron_job("a"), dkron_job("a", timezone="UTC")),
    ],
)
def test_a_remark_appears_only_if_it_applies_to_a_job(
    system: str, phrase: str, affected: Any, unaffected: Any
) -> None:
    for jobs, count in (([affected, affected], 1), ([unaffected], 0)):
        items = plan_with_connection(system, json.dumps(jobs))
        assert all(item.job for item in items)
        assert sum(phrase in remark for remark in remarks_of(items)) == count


@pytest.mark.parametrize(("fields", "outcome"), [({}, "differs"), ({"sources": ()}, "equal")])
def test_a_job_is_equal_only_if_its_importer_accounts_for_the_source(
    fields: Any, outcome: str
) -> None:
    document = {"name": "a", "schedule": "@daily", "webhook": {"url": "https://example.org/"}}
    jobs = [SourceJob(name="a", document=document, **fields)]
    (item,) = plan_import(
        "dkron", jobs, namespace="default", enabled=False, present=ExistingJobs(), now=0
    )
    assert (item.outcome, item.job) == (outcome, "a")
