"""Data directories of older builds open, with their jobs, their past and their next fire times.

Each lies under `tests/data/nodes` as that build's own `chronos backup` wrote it, beside what that
build's REST API reported before it ended: by an orderly stop at level 0, by SIGKILL later.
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

KEPT = ROOT / "tests" / "data" / "nodes"
LEVELS = sorted(path.stem for path in KEPT.glob("*.json"))

CHANGED = {"next_run", "webhook", "updated_at", "paused", "last_run", "last_status"}
"""Of a job: what time moves on, or what later levels put more into."""

KEPT_BESIDE = {
    "pauses": "/api/v1/pauses?past=true",
    "calendars": "/api/v1/calendars",
    "backfills": "/api/v1/backfills",
    "queries": "/api/v1/queries",
    "instances": "/api/v1/templates/instances",
    "findings": "/api/v1/findings",
    "models": "/api/v1/models",
}
"""What a told list is called, and where it is read."""

NAMED = {"calendars": "name", "queries": "name", "instances": "job_id"}
"""By which field one is known, where that is not its id."""

STREAMS = {"/api/v1/events"}

GOES_ON = {"begun", "succeeded", "failed", "next", "state", "runs", "last_at", "evidence"}
"""Of these: what time moves on."""


def test_each_level_of_the_log_but_this_one_is_kept() -> None:
    released = {"level-3"}  # `test_released_data.py` opens it
    assert set(LEVELS) | released >= {f"level-{level}" for level in range(LEVEL)}


@pytest.mark.parametrize("level", LEVELS)
def test_the_data_of_an_older_build_opens(tmp_path: Path, level: str) -> None:
    told: dict[str, Any] = json.loads((KEPT / f"{level}.json").read_text())
    restore(KEPT / f"{level}.tar.gz", tmp_path / "n1", replace=False)
    with cluster(tmp_path, 1) as nodes:
        (node,) = nodes.nodes
        status = node.status()
        assert status["applied_index"] > told["applied_index"]
        assert status["alarms"] == []
        assert status["nodes"][0]["version"] == VERSION
        jobs = {job["id"]: job for job in node.request("GET", "/api/v1/jobs?limit=1000")["jobs"]}
        assert set(jobs) == {job["id"] for job in told["jobs"]}
        for old in told["jobs"]:
            new = jobs[old["id"]]
            assert {k: new[k] for k in old if k not in CHANGED} == {
                k: v for k, v in old.items() if k not in CHANGED
            }
            assert shown_today(old).items() <= new.get("webhook", {}).items()
            assert (new["next_run"] is None) == (old["next_run"] is None)
        wait_for(nodes.settled, what="the past is written down")
        runs = {run["id"]: run for run in node.executions()}
        for old in told["executions"]:
            assert old.items() <= runs[old["id"]].items()
        check_the_rest(node, told)
        if told.get("findings"):
            check_answers(node, told)
        check_next(node, jobs)
        again(node)


def shown_today(job: dict[str, Any]) -> dict[str, Any]:
    """The target of a job as it was reported, with the default of its codes left open."""
    webhook: dict[str, Any] = job.get("webhook", {})
    is_default = webhook.get("success_codes") == ["200-299"]
    return webhook | {"success_codes": []} if is_default else webhook


def check_the_rest(node: Node, told: dict[str, Any]) -> None:
    """What people keep beside jobs is as it was; what was open goes on or is over."""
    for kept, path in KEPT_BESIDE.items():
        now = {one[NAMED.get(kept, "id")]: one for one in node.request("GET", path)[kept]}
        for old in told.get(kept, []):
            new = now[old[NAMED.get(kept, "id")]]
            assert {k: new[k] for k in old if k not in GOES_ON} == {
                k: v for k, v in old.items() if k not in GOES_ON
            }
    if "versions" in told:
        versions = node.request("GET", "/api/v1/jobs/default%2Foff/versions")["versions"]
        assert [one["version"] for one in versions] == [one["version"] for one in told["versions"]]
    for old in told.get("open", []):
        new = node.request("GET", f"/api/v1/executions/{old['id']}")
        assert (new["job_id"], new["scheduled_time"]) == (old["job_id"], old["scheduled_time"])
        if old["job_name"] == "open-at-most-once":
            assert new["status"] == "unknown"


def check_answers(node: Node, told: dict[str, Any]) -> None:
    """Over a life with everything in it, each answer is what the OpenAPI document says."""
    run = next(one["id"] for one in told["executions"] if one["job_name"] == "yearly")
    parts = {
        "ref": "default%2Fyearly",
        "execution_id": run,
        "run": run,
        "other": run,
        "number": "1",
        "finding_id": told["findings"][0]["id"],
        "model_id": told["models"][0]["id"],
        "capture": "none",
        "identity": told["backfills"][0]["id"],
        "kind": "weekly",
        "category": "reporting",
        "incident_id": "inc_none",
        "framework": "soc2",
        "form": "crontab",
    }
    names = {"calendars": "office", "queries": "slowest", "templates": "sales-digest"}
    asked = 0
    for route in describe_app().routes:
        path = getattr(route, "path_format", "")
        if not isinstance(route, ApiRoute) or "GET" not in route.methods or path in STREAMS:
            continue
        here = parts | {"name": names.get(path.split("/")[3], "")}
        answer = HTTP.get(node.url + path.format_map(here), timeout=PATIENCE_S)
        assert answer.status_code < 500, answer.text
        check(route, "GET", answer.status_code, answer.headers["content-type"], answer.content)
        asked += answer.status_code == 200
    assert asked > 40


def check_next(node: Node, jobs: dict[str, Any]) -> None:
    """The fire time that today's rules give for the yearly job."""
    yearly = next(job for job in jobs.values() if job["name"] == "yearly")
    schedule = parse_schedule(yearly["schedule"], yearly["timezone"])
    assert yearly["next_run"] == rfc3339(schedule.next_after(SystemClock().now_us()))


def again(node: Node) -> None:
    """It takes new work, and keeps both over a restart and a snapshot of its own."""
    before = len(node.executions())
    node.request("POST", "/api/v1/jobs/default%2Foff/trigger")
    wait_for(lambda: len(node.executions()) > before, what="a new run is told of")
    assert node.stop() == 0
    node.start()
    wait_for(node.healthy, what="it is back")
    wait_for(lambda: len(node.executions()) > before, what="the new run is remembered")
