"""Tests that data directories of older builds keep their jobs, history and schedules.

Each is stored under `tests/data/nodes` as written by that build's `chronos backup`, next to the
build's last REST API responses. The level 0 node was stopped gracefully, and later ones with
SIGKILL.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from app.api.main import describe_app
from app.api.routing import ApiRoute
from app.node.datadir import restore
from engine.core.clock import SystemClock, rfc3339
from engine.core.version import LEVEL, VERSION
from engine.timing.parse import parse_schedule
from tests.kit.cluster import HTTP, PATIENCE_S, ROOT, Node, cluster, wait_for
from tests.kit.shapes import check

pytestmark = pytest.mark.slow

RECORDINGS = ROOT / "tests" / "data" / "nodes"
LEVELS = sorted(path.stem for path in RECORDINGS.glob("*.json"))

VOLATILE_JOB_FIELDS = {"next_run", "webhook", "updated_at", "paused", "last_run", "last_status"}
"""Job fields that change over time or that later log format levels extend."""

RESOURCE_PATHS = {
    "pauses": "/api/v1/pauses?past=true",
    "calendars": "/api/v1/calendars",
    "backfills": "/api/v1/backfills",
    "queries": "/api/v1/queries",
    "instances": "/api/v1/templates/instances",
    "findings": "/api/v1/findings",
    "models": "/api/v1/models",
}
"""API path of each recorded resource list, by the list's name."""

KEY_FIELDS = {"calendars": "name", "queries": "name", "instances": "job_id"}
"""The identifying field of resources that are not identified by `id`."""

STREAMS = {"/api/v1/events"}

VOLATILE_RESOURCE_FIELDS = {
    "begun",
    "explanation",  # describes the detector of an anomaly, and is not stored
    "succeeded",
    "failed",
    "next",
    "state",
    "runs",
    "last_at",
    "evidence",
}
"""Resource fields that change over time."""


def test_every_earlier_log_format_level_has_a_recording() -> None:
    released = {f"level-{level}" for level in range(3, 8)}  # `test_released_data.py` opens them
    assert set(LEVELS) | released >= {f"level-{level}" for level in range(LEVEL)}


@pytest.mark.parametrize("level", LEVELS)
def test_the_data_of_an_older_build_opens(tmp_path: Path, level: str) -> None:
    recorded: dict[str, Any] = json.loads((RECORDINGS / f"{level}.json").read_text())
    restore(RECORDINGS / f"{level}.tar.gz", tmp_path / "n1", replace=False)
    with cluster(tmp_path, 1) as nodes:
        (node,) = nodes.nodes
        status = node.status()
        assert status["applied_index"] > recorded["applied_index"]
        assert status["alarms"] == []
        assert status["nodes"][0]["version"] == VERSION
        jobs = {job["id"]: job for job in node.request("GET", "/api/v1/jobs?limit=1000")["jobs"]}
        assert set(jobs) == {job["id"] for job in recorded["jobs"]}
        for old in recorded["jobs"]:
            new = jobs[old["id"]]
            assert {k: new[k] for k in old if k not in VOLATILE_JOB_FIELDS} == {
                k: v for k, v in old.items() if k not in VOLATILE_JOB_FIELDS
            }
            assert expected_webhook(old).items() <= new.get("webhook", {}).items()
            assert (new["next_run"] is None) == (old["next_run"] is None)
        wait_for(nodes.settled, what="the past is written down")
        runs = {run["id"]: run for run in node.executions()}
        for old in recorded["executions"]:
            assert old.items() <= runs[old["id"]].items()
        check_other_resources(node, recorded)
        if recorded.get("findings"):
            check_responses(node, recorded)
        check_next(node, jobs)
        check_new_run_survives_restart(node)


def expected_webhook(job: dict[str, Any]) -> dict[str, Any]:
    """Return a job's recorded webhook, with the default success codes as an empty list."""
    webhook: dict[str, Any] = job.get("webhook", {})
    is_default = webhook.get("success_codes") == ["200-299"]
    return webhook | {"success_codes": []} if is_default else webhook


def check_other_resources(node: Node, recorded: dict[str, Any]) -> None:
    """Check that resources and job versions are unchanged, and that open runs still exist."""
    for plural, path in RESOURCE_PATHS.items():
        now = {
            resource[KEY_FIELDS.get(plural, "id")]: resource
            for resource in node.request("GET", path)[plural]
        }
        for old in recorded.get(plural, []):
            new = now[old[KEY_FIELDS.get(plural, "id")]]
            assert {k: new[k] for k in old if k not in VOLATILE_RESOURCE_FIELDS} == {
                k: v for k, v in old.items() if k not in VOLATILE_RESOURCE_FIELDS
            }
    if "versions" in recorded:
        versions = node.request("GET", "/api/v1/jobs/default%2Foff/versions")["versions"]
        assert [version["version"] for version in versions] == [
            version["version"] for version in recorded["versions"]
        ]
    for old in recorded.get("open", []):
        new = node.request("GET", f"/api/v1/executions/{old['id']}")
        assert (new["job_id"], new["scheduled_time"]) == (old["job_id"], old["scheduled_time"])
        if old["job_name"] == "open-at-most-once":
            assert new["status"] == "unknown"


def check_responses(node: Node, recorded: dict[str, Any]) -> None:
    """Check each GET response against the OpenAPI document, on a fully populated node."""
    run = next(
        execution["id"] for execution in recorded["executions"] if execution["job_name"] == "yearly"
    )
    parts = {
        "ref": "default%2Fyearly",
        "execution_id": run,
        "run": run,
        "other": run,
        "number": "1",
        "attempt": "1",
        "digest": "0" * 64,
        "finding_id": recorded["findings"][0]["id"],
        "model_id": recorded["models"][0]["id"],
        "capture": "none",
        "batch": "plan_none",
        "identity": recorded["backfills"][0]["id"],
        "kind": "weekly",
        "category": "reporting",
        "incident_id": "inc_none",
        "framework": "soc2",
        "form": "crontab",
        "extension": "csv",
    }
    names = {"calendars": "office", "queries": "slowest", "templates": "sales-digest"}
    succeeded = 0
    for route in describe_app().routes:
        path = getattr(route, "path_format", "")
        if not isinstance(route, ApiRoute) or "GET" not in route.methods or path in STREAMS:
            continue
        parameters = parts | {"name": names.get(path.split("/")[3], "")}
        response = HTTP.get(node.url + path.format_map(parameters), timeout=PATIENCE_S)
        assert response.status_code < 500, response.text
        check(
            route, "GET", response.status_code, response.headers["content-type"], response.content
        )
        succeeded += response.status_code == 200
    assert succeeded > 40


def check_next(node: Node, jobs: dict[str, Any]) -> None:
    """Check the next fire time of the yearly job against the current scheduling rules."""
    yearly = next(job for job in jobs.values() if job["name"] == "yearly")
    schedule = parse_schedule(yearly["schedule"], yearly["timezone"])
    expected = rfc3339(schedule.next_after(SystemClock().now_us()))
    # The node first deals with any fire time that has passed since the recording.
    wait_for(lambda: node.request("GET", f"/api/v1/jobs/{yearly['id']}")["next_run"] == expected)


def check_new_run_survives_restart(node: Node) -> None:
    """Check that the node accepts a new run and keeps all runs across a restart."""
    before = len(node.executions())
    node.request("POST", "/api/v1/jobs/default%2Foff/trigger")
    wait_for(lambda: len(node.executions()) > before, what="a new run is told of")
    assert node.stop() == 0
    node.start()
    wait_for(node.healthy, what="it is back")
    wait_for(lambda: len(node.executions()) > before, what="the new run is remembered")
