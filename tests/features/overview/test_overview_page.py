"""Tests of the Overview page."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from app.api.problems import answer
from engine.core.clock import DAY_US
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.findings import RecordFindings
from tests.engine.history.events import make_finding
from tests.kit.page_node import (
    PageNode,
    buttons,
    press,
    texts,
    unescaped_texts,
)

pytestmark = pytest.mark.slow

LINKS = {
    "Failed runs": ("executions", {"executions_status": "failed"}),
    "All runs": ("executions", {}),
    "Runs in progress": ("executions", {"executions_status": "running"}),
    "By minute": ("sql", {"query": "lateness-by-minute"}),
    "Jobs": ("jobs", {}),
    "Which runs were skipped?": ("executions", {"executions_status": "skipped"}),
    "What got slower?": ("anomalies", {"type": "slowdown"}),
    "Recommendations": ("schedules", {}),
    "When will the batch finish?": ("forecasts", {}),
    "View": ("anomalies", {"finding": "fin_1"}),
}


@pytest.fixture
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


def test_empty_overview_offers_a_first_job_and_the_demo(node: PageNode) -> None:
    press(node.pages.open("overview.overview"), "Create your first job")
    press(node.pages.open("overview.overview"), "Import a crontab")
    assert node.pages.went == [("editor", {}), ("import_wizard", {})]
    # The demo company waits for its first runs, which this node does not dispatch.
    with node.overriding("POST", "demo", answer({"created": 0}, 201)):
        press(node.pages.open("overview.overview"), "Load the demo")
    assert dict(node.requests("POST", "demo")[-1].query_params) == {"company": "true"}


def test_overview_merges_runs_on_one_axis_and_links_to_details(node: PageNode) -> None:
    job = node.create_job("backup", timezone="Europe/Berlin")
    node.door.store.apply(RecordFindings(findings=(make_finding(job_id=job["id"]),)))
    app = node.pages.open("overview.overview", zone="job")
    assert "time axis in UTC" in texts(app)
    (timeline,), (overview,) = node.requests("GET", "timeline"), node.requests("GET", "overview")
    assert timeline.query_params["lanes"] == "14"
    assert dict(overview.query_params) == {"window": "24h", "timeline": "false"}
    for label in LINKS:
        node.pages.come_back(press(app, label))
    assert node.pages.went[0][1].pop("executions_since")
    assert node.pages.went == list(LINKS.values())


def test_up_next_tells_apart_jobs_of_the_same_name(node: PageNode) -> None:
    for namespace in ("billing", "shop"):
        node.create_job("report", namespace=namespace, enabled=True)
    (table,) = node.pages.open("overview.overview").table
    assert len(table.value) == 2


def test_failing_job_needs_attention_until_it_succeeds(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = node.create_job("backup", enabled=True)
    node.finished_run(job, response="an earlier error")
    run = node.finished_run(job, response="![x](y) is full")
    now_us = node.door.clock.now_us
    monkeypatch.setattr(type(node.door.clock), "now_us", lambda _: now_us() + 3 * DAY_US)
    app = node.pages.open("overview.overview")
    assert "![x](y) is full" in unescaped_texts(app)
    assert "2 failed runs" in texts(app)
    assert "![x](" not in texts(app)
    node.pages.come_back(press(app, "**default/backup**"))
    press(app, "1 failing job")
    assert node.pages.went == [("execution", {"id": run}), ("jobs", {"jobs_state": "failing"})]

    node.client.executions.cancel(node.client.jobs.trigger(job["id"])["id"])
    assert [row["execution_id"] for row in node.client.overview()["failing"]] == [run]
    node.finished_run(job, AttemptOutcome.SUCCESS)
    assert "No failing jobs" in texts(node.pages.open("overview.overview"))


def test_alarms_and_incidents_are_listed_without_duplicates(node: PageNode) -> None:
    run = node.finished_run(node.create_job("disabled"))
    node.set_status(alarms=["the backup is failing: no space"])
    incident = {"id": "inc_1", "cause": "", "execution_id": "", "opened_at": None, "jobs": []}
    incidents = [
        incident | {"kind": "failed", "title": "repeated", "jobs": ["default/disabled"]},
        incident | {"kind": "alarm", "title": "the backup is failing"},
        incident | {"kind": "not_done", "title": "overdue"},
    ]
    with node.overriding("GET", "incidents", answer({"incidents": incidents, "total": 3})):
        app = node.pages.open("overview.overview")
        links = [label for label in buttons(app) if label.startswith("**")]
        for label in links:
            node.pages.come_back(press(app, label))
    assert node.pages.went == [
        ("cluster", {}),
        ("execution", {"id": run}),
        ("notifications", {"incident": "inc_1"}),
    ]
