"""Tests for matching imported runs to imported jobs."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import httpx
import pytest
from typer.testing import Result

from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.imports import plan

Run = Callable[..., Result]
JOB = {"schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}
START, END = "2026-01-31T09:00:00Z", "2026-01-31T09:00:05Z"
ENDED = {"completed_at": END, "status": "success"}
POD = {"spec": {"template": {"spec": {"containers": [{"name": "a", "image": "busybox"}]}}}}
CRONJOB = {
    "kind": "CronJob",
    "metadata": {"name": "invoices", "namespace": "billing"},
    "spec": {"schedule": "0 2 * * *", "jobTemplate": POD},
}
WORKFLOW = {
    "name": "CI / nightly",
    "on": {"schedule": [{"cron": "0 3 * * *"}], "workflow_dispatch": None},
    "jobs": {},
}
RUNDECK = {"name": "Rotate logs", "group": "a/b", "sequence": {"commands": [{"exec": "true"}]}}
KUBERNETES_RUN = {
    "metadata": {"namespace": "billing", "name": "x-1", "ownerReferences": [{"name": "invoices"}]},
    "status": {
        "startTime": START,
        "conditions": [{"type": "Complete", "lastTransitionTime": END}],
    },
}
GITHUB_RUN = {"name": "CI / nightly", "conclusion": "success", "startedAt": START, "updatedAt": END}
RUNDECK_RUN = {
    "status": "succeeded",
    "project": "ops",
    "date-started": {"date": START},
    "date-ended": {"date": END},
    "job": {"name": "Rotate logs", "group": "a/b"},
}


def imported(name: str, source: str, origin: str, description: str = "") -> dict[str, Any]:
    namespace, _, name = name.rpartition("/")
    tags = {"source": source, "origin": origin} if source else {}
    return JOB | {
        "name": name,
        "namespace": namespace or "default",
        "description": description,
        "tags": tags,
    }


JOBS = [
    imported("plain", "", ""),
    imported("invoices", "kubernetes", "billing/invoices"),
    imported("invoices-2", "kubernetes", "shipping/invoices"),
    imported("team/etl", "airflow", "daily_load"),
    imported("team/copy", "dkron", "copy"),
    imported("test/copy", "dkron", "copy"),
    imported("twice", "airflow", "twice"),
    imported("twice-2", "airflow", "twice (2)"),
    imported("clean", "rundeck", "web/clean"),
    imported("clean-2", "rundeck", "db/clean"),
    imported("a", "cronicle", "e17", "DB: dump: from Cronicle"),
    imported("b", "systemd", "fstrim.timer"),
    imported("c", "cloud-scheduler", "projects/p/locations/l/jobs/ping"),
    imported("d", "eventbridge", "reports/monthly"),
    imported("e", "crontab", "line"),
]
CASES: list[tuple[dict[str, str], dict[str, Any], str]] = [
    ({"job_name": "plain"}, {}, "default/plain"),
    ({"job_name": "plain"}, {"namespace": "team"}, "unknown"),
    ({"job_name": "plain", "namespace": "x"}, {}, "unknown"),
    ({"job_name": "plain", "namespace": "x"}, {"namespace": "default"}, "default/plain"),
    ({"job_name": "shipping/invoices"}, {}, "default/invoices-2"),
    (
        {"job_name": "invoices", "namespace": "shipping"},
        {"namespace": "default"},
        "default/invoices-2",
    ),
    ({"job_name": "invoices", "namespace": "other"}, {"namespace": "default"}, "unknown"),
    ({"job_name": "invoices", "namespace": "default"}, {}, "default/invoices"),
    ({"job_name": "invoices"}, {}, "ambiguous"),
    ({"job_name": "daily_load"}, {}, "team/etl"),
    ({"job_name": "copy"}, {}, "ambiguous"),
    ({"job_name": "copy"}, {"namespace": "test"}, "test/copy"),
    ({"job_name": "copy", "namespace": "team"}, {}, "team/copy"),
    ({"job_name": "fstrim", "namespace": "billing"}, {}, "unknown"),
    ({"job_name": "twice"}, {}, "ambiguous"),
    ({"job_name": "twice"}, {"job_mapping": {"twice": "twice-2"}}, "default/twice-2"),
    ({"job_name": "clean", "namespace": "ops"}, {}, "ambiguous"),
    ({"job_name": "clean", "job_group": "db"}, {}, "default/clean-2"),
    ({"job_name": "clean", "job_group": "other"}, {}, "unknown"),
    ({"job_name": "DB: dump"}, {}, "default/a"),
    ({"job_name": "fstrim.service"}, {}, "default/b"),
    ({"job_name": "projects/p/locations/l/jobs/ping"}, {}, "default/c"),
    ({"job_name": "monthly"}, {}, "default/d"),
    ({"job_name": "line"}, {}, "unknown"),
]


async def send(client: httpx.AsyncClient, row: dict[str, str], **options: Any) -> Any:
    body = {"label": "old", "executions": [row | ENDED], **options}
    response = await client.post("/api/v1/history/import", json=body)
    assert response.is_success, response.text
    return response.json()["data"]


def stored(api_node: ApiNode) -> list[tuple[str, str]]:
    """Return the name of each stored run's job, and whether that job exists."""
    assert api_node.history.wait_for(api_node.store.index, 120)
    with api_node.history.cursor() as db:
        rows = db.execute("SELECT job_id, namespace || '/' || job_name FROM executions").fetchall()
    return sorted(
        (name, "exists" if api_node.gate.view.job(job) else "unknown") for job, name in rows
    )


async def test_a_name_matches_one_job_or_is_reported(client: httpx.AsyncClient) -> None:
    for job in JOBS:
        assert (await client.post("/api/v1/jobs", json=job)).is_success
    for row, options, expected in CASES:
        report = await send(client, row, dry_run=True, **options)
        (entry,) = report["jobs"]
        assert (entry["job"] or entry["match"]) == expected, (row, options)
        assert report["refused"] == (expected == "ambiguous"), report


async def test_renaming_a_job_does_not_duplicate_its_runs(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=imported("etl", "airflow", "daily_load"))
    await send(client, {"job_name": "daily_load"})
    assert (await client.patch("/api/v1/jobs/default/etl", json={"name": "new"})).is_success
    again = await send(client, {"job_name": "daily_load"})
    (entry,) = again["jobs"]
    assert (again["duplicates"], entry["job"], entry["stored_elsewhere"]) == (1, "default/new", 0)
    assert len(stored(api_node)) == 1


async def test_a_team_matches_only_its_own_jobs(tmp_path: Path) -> None:
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        client.headers.update(bearer(ADMIN))
        for name in ("red/a", "blue/a"):
            await client.post("/api/v1/jobs", json=imported(name, "kubernetes", "blue/a"))
        row = {"job_name": "a", "namespace": "blue"}
        await send(client, row)
        key = await issue_key(client, "red", ["admin"], "red")
        client.headers.update(key)
        assert (await send(client, row))["imported"] == 1, "the other team's run is not revealed"
        assert stored(api_node) == [("blue/a", "exists"), ("red/a", "exists")]


@pytest.fixture
def history(run: Run, tmp_path: Path) -> Callable[..., Result]:
    def import_rows(rows: list[dict[str, Any]], *options: str) -> Result:
        (tmp_path / "runs.json").write_text(json.dumps(rows))
        return run("import", "history", str(tmp_path / "runs.json"), *options)

    return import_rows


@pytest.fixture
def create(run: Run, tmp_path: Path) -> Callable[..., None]:
    def create_jobs(*jobs: dict[str, Any]) -> None:
        (tmp_path / "jobs.json").write_text(json.dumps(jobs))
        result = run("job", "apply", "-f", str(tmp_path / "jobs.json"))
        assert result.exit_code == 0, result.output

    return create_jobs


def test_the_runs_of_three_systems_reach_their_renamed_jobs(
    served_api_node: ApiNode, history: Run, create: Callable[..., None]
) -> None:
    systems = [
        ("github-actions", WORKFLOW, GITHUB_RUN),
        ("kubernetes", CRONJOB, KUBERNETES_RUN),
        ("rundeck", [RUNDECK], RUNDECK_RUN),
    ]
    for system, export, row in systems:
        (item,) = plan(system, json.dumps(export))
        assert item.document
        recorded = {field: item.document[field] for field in ("tags", "description")}
        create(JOB | recorded | {"name": system, "namespace": "team"})
        assert f"team/{system}, by origin (1 row)" in history([row]).stderr
    assert stored(served_api_node) == [(f"team/{system}", "exists") for system, _, _ in systems]


def test_unknown_jobs_are_reported_and_can_be_mapped(
    served_api_node: ApiNode, history: Run, create: Callable[..., None]
) -> None:
    create(imported("x", "", ""), imported("team/y", "", ""))
    rows = [{"job": name, **ENDED} for name in ("a", "b")]
    assert "job 'a': unknown (1 row)" in history(rows, "--dry-run").stderr
    assert "cannot apply to all rows" in history(rows, "--job", "x").stderr
    assert "no job named 'c'" in history(rows, "--map-job", "c=x").stderr
    assert "there is no job 'z'" in history(rows[:1], "--map-job", "a=z").stdout
    assert stored(served_api_node) == []
    assert history(rows, "--map-job", "a=x", "--map-job", "b=team/y").exit_code == 0
    assert stored(served_api_node) == [("default/x", "exists"), ("team/y", "exists")]
    report = json.loads(
        history(rows[:1], "--job", "y", "-n", "team", "--label", "b", "-o", "json").stdout
    )
    assert [job["job"] for job in report["jobs"]] == ["team/y"]


def test_a_correction_under_the_same_label_says_how_to_move_the_runs(
    history: Run, create: Callable[..., None]
) -> None:
    create(imported("x", "", ""))
    assert "delete-import runs" in history([GITHUB_RUN]).stderr
    assert "stored 1 run under another job" in history([GITHUB_RUN], "--job", "x").stderr


def test_airflow_runs_are_due_at_the_end_of_their_interval(
    served_api_node: ApiNode, history: Run
) -> None:
    day_before, midnight = "2026-01-30T09:00:00Z", "2026-01-31T00:00:00Z"
    times = [("scheduled", day_before, START), ("manual", START, midnight), ("old", START, None)]
    common = {"start_date": START, "end_date": END, "state": "success"}
    history(
        [{"dag_id": a, "logical_date": b, "data_interval_end": c, **common} for a, b, c in times]
    )
    history([{"dag_id": "three", "logical_date": day_before, "run_after": START, **common}])
    assert len(stored(served_api_node)) == 4
    with served_api_node.history.cursor() as db:
        assert db.execute("SELECT DISTINCT lateness_ms FROM executions").fetchall() == [(0,)]


@pytest.mark.parametrize("options", [((), ("-n", "ci")), (("-n", "ci"), ())])
def test_naming_the_namespace_adds_no_duplicates(served_api_node, history, create, options) -> None:
    create(imported("ci/nightly", "github-actions", "nightly.yml", GITHUB_RUN["name"]))
    for given in options:
        history([GITHUB_RUN], *given)
    assert len(stored(served_api_node)) == 1


def test_the_due_time_does_not_change_which_run_a_row_is(
    served_api_node: ApiNode, history: Run
) -> None:
    run = {"dag_id": "a", "logical_date": "2026-01-30T09:00:00Z", "state": "success"}
    run |= {"start_date": START, "end_date": END}
    history([run])  # as earlier releases read the row
    history([run | {"data_interval_end": START}])
    assert len(stored(served_api_node)) == 1


@pytest.mark.parametrize("ids", [("", "", ""), ("7", "7.batch", "7.0")])
def test_slurm_steps_are_skipped(
    served_api_node: ApiNode, history: Run, ids: tuple[str, ...]
) -> None:
    common = {"State": "COMPLETED", "ExitCode": "0:0", "End": END}
    names = zip(("align", "batch", "extern"), ids, strict=True)
    result = history([{"JobName": name, "JobID": number, **common} for name, number in names])
    assert "Skipped 2 steps" in result.stderr
    assert stored(served_api_node) == [("default/align", "unknown")]
