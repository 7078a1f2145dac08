"""Tests of the Overview page."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from app.api.problems import answer
from app.console.widgets.format import ago, display_now
from app.node.health import alarm_fields
from engine.core.alarms import Alarm
from engine.core.clock import DAY_US, to_datetime
from engine.model.incident import AlertKind
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.findings import RecordFindings
from engine.state.messages.incidents import RecordIncidents
from tests.engine.history.events import make_finding
from tests.kit.dated_runs import run_date
from tests.kit.features.workflows import FakeLeader
from tests.kit.incidents import incident
from tests.kit.page_node import (
    PageNode,
    press,
)
from tests.kit.panels import panel_buttons, panel_links, panel_texts, press_in_panel
from tests.kit.tables import table_of

pytestmark = pytest.mark.slow

LINKS = {
    "1 failed": {"executions_status": "failed", "since": "7d"},
    "2 runs": {"executions_status": "not skipped", "since": "7d"},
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


def overview(node: PageNode, **params: str) -> AppTest:
    return node.pages.open("overview.overview", **params)


def inbox(node: PageNode) -> list[str]:
    """Return the rows that need attention."""
    standing = ("needs you", "Nothing is backed up", "Nobody is notified")
    rows = panel_texts(overview(node), "item")
    return [row for row in rows if not any(text in row for text in standing)]


def targets(node: PageNode) -> list[tuple[str, dict[str, str]]]:
    """Return where the main button of each row leads."""
    links = panel_links(overview(node))
    return [(page, params) for text, page, params in links if text in ("Open", "Review", "Repair")]


def test_figures_open_their_runs_and_the_query_that_computes_them(node: PageNode) -> None:
    job = node.create_job("backup", timezone="Europe/Berlin")
    failed, succeeded = node.finished_run(job), node.finished_run(job, AttemptOutcome.SUCCESS)
    node.start_run(job)
    app = overview(node, zone="job", since="7d")
    links = {text: params for text, page, params in panel_links(app) if page == "executions"}
    assert links.items() >= LINKS.items()
    assert {"50.0% succeeded", "1 run is in progress"} <= links.keys()
    for label, ids in (("1 failed", {failed}), ("2 runs", {failed, succeeded})):
        assert {
            *table_of(node.pages.open("executions.executions", **links[label]), "runs").ids
        } == ids

    press(app, "Open in SQL")
    assert node.api_node.history.wait_for_export(node.api_node.store.index, 120)
    result = node.client.request(
        "POST", "/api/v1/sql", document={"sql": node.pages.went[-1][1]["sql"]}
    )
    assert result["rows"][0][:4] == [0.5, 1, 0, 2]


def failed_run(node: PageNode, job: Any, response: str) -> str:
    run = node.start_run(job)
    node.api_node.finish(run, AttemptOutcome.FAILED, response, error="HTTP 500")
    node.wait_for_history()
    return run


def test_failing_job_needs_attention_until_it_succeeds(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = node.create_job("backup", enabled=True)
    node.finished_run(job, response="an earlier error")
    run = failed_run(node, job, "![x](y) is full")
    now_us = node.api_node.clock.now_us
    monkeypatch.setattr(type(node.api_node.clock), "now_us", lambda _: now_us() + 3 * DAY_US)
    assert inbox(node)[0].startswith("backup failed ![x](y) is full")
    assert targets(node) == [("execution", {"id": run})]
    assert panel_texts(overview(node), "answer") == ["Your job is failing. 1 thing needs you."]

    node.client.executions.cancel(node.client.jobs.trigger(job["id"])["id"])
    assert [row["execution_id"] for row in node.client.overview()["failing"]] == [run]
    node.finished_run(job, AttemptOutcome.SUCCESS)
    assert inbox(node) == []


def test_a_job_is_failing_since_its_first_failure_after_a_success(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    job, now_us = node.create_job("backup", enabled=True), node.api_node.clock.now_us
    node.finished_run(job)
    node.finished_run(job, AttemptOutcome.SUCCESS)
    ends = []
    for days in (1, 60, 65):
        later_us = now_us() + days * DAY_US
        monkeypatch.setattr(type(node.api_node.clock), "now_us", lambda _, us=later_us: us)
        ends.append(node.client.executions.read(node.finished_run(job))["completed_at"])
        (cause,) = node.client.overview()["causes"]
        assert (cause["failing_since"], cause["since"]) == (ends[0], ends[-1])
    assert ago(ends[0], display_now()) in inbox(node)[0]


def test_an_incident_is_one_row_with_its_actions_and_the_edit_before_it(node: PageNode) -> None:
    jobs = [node.create_job(name, enabled=True) for name in ("ann", "bert", "other")]
    node.client.request("PATCH", f"/api/v1/jobs/{jobs[0]['id']}", document={"timeout": "1s"})
    first_us = node.api_node.clock.now_us()
    runs = [failed_run(node, job, "timed out") for job in jobs]
    shared = incident(
        jobs=(jobs[0]["id"], jobs[1]["id"]),
        jobs_total=2,
        first_us=first_us,
        opened_us=node.api_node.clock.now_us() + 10_000_000,
        previous_us=first_us - DAY_US,
    )
    node.api_node.store.apply(
        RecordIncidents(epoch=node.api_node.store.view.epoch, incidents=(shared,))
    )
    first, second = sorted(inbox(node), key=lambda row: row.startswith("other failed"))
    assert "this has happened before · began after" in first
    assert "edited job ann (timeout)" in first
    assert second.startswith("other failed")
    actions = [label for label, *_ in panel_buttons(overview(node))]
    assert actions == ["Acknowledge", "Snooze", "Resolve", "Repair"]
    details = node.pages.open("notifications.notifications", incident="inc_1")
    assert {*table_of(details, "incident_work").ids} == {*runs[:2]}

    press(press_in_panel(overview(node), "Snooze"), "Snooze 1 incident")
    assert ["snoozed" in row for row in inbox(node)] == [False, True]
    press(press_in_panel(overview(node), "Repair"), "Start repair")
    (repair,) = node.api_node.store.view.repairs()
    assert {*repair.items} == {*runs[:2]}


def test_a_rejected_approval_is_no_failure(node: PageNode) -> None:
    flow = node.client.workflows.create({"name": "release", "nodes": {"ask": {"type": "approval"}}})
    leader = FakeLeader(node.api_node)
    run = node.client.jobs.trigger(flow["id"])["id"]
    leader.finish()
    node.client.workflows.reject_step(flow["id"], run, "ask")
    leader.finish()
    node.wait_for_history()
    overview = node.client.overview()
    assert (overview["counts"]["failed"], overview["attention"]) == (1, [])
    assert node.api_node.queries.tallies(0) == {}


def zero_rows(job_id: str, since_us: int):
    fields = {"signal": "metric", "metric": "rows", "unit": "number", "value": 0.0}
    return make_finding(job_id=job_id, first_us=since_us, last_us=since_us, **fields)


def test_the_inbox_has_alarms_approvals_and_anomalies(node: PageNode) -> None:
    job = node.create_job("disabled")
    run = node.finished_run(job)
    node.set_status(**alarm_fields([Alarm("backup_failing", "the backup is failing: no space")]))
    empty = zero_rows(node.create_job("load")["id"], node.api_node.clock.now_us())
    node.api_node.store.apply(RecordFindings(findings=(empty,)))
    steps = {"ask": {"type": "approval", "config": {"message": "Publish?"}}}
    flow = node.client.workflows.create({"name": "release", "nodes": steps})
    leader = FakeLeader(node.api_node)
    waiting = node.client.jobs.trigger(flow["id"])["id"]
    leader.finish()
    assert targets(node) == [
        ("cluster", {}),
        ("execution", {"id": run}),
        ("anomalies", {"finding": "fin_1"}),
        ("execution", {"id": waiting}),
    ]
    assert node.client.list_notices(namespace="other") == {"notices": [], "total": {}}


def test_an_alarm_and_its_incident_are_one_row(node: PageNode) -> None:
    node.create_job("backup")
    full, other = (Alarm("disk_almost_full", f"{name} is full", name) for name in ("n1", "n2"))
    node.set_status(**alarm_fields([full, other]))
    recorded = incident(kind=AlertKind.ALARM, key=full.key, title="n1 is almost full")
    node.api_node.store.apply(
        RecordIncidents(epoch=node.api_node.store.view.epoch, incidents=(recorded,))
    )
    assert [row[:7] for row in inbox(node)] == ["n2 is f", "n1 is a"]


def test_an_anomaly_has_no_row_beside_an_incident_or_after_a_week(node) -> None:
    failing, other = (node.create_job(name)["id"] for name in ("backup", "load"))
    now_us = node.api_node.clock.now_us()
    failure = incident(jobs=(failing,), first_us=now_us)
    old = replace(zero_rows(other, now_us - 8 * DAY_US), id="fin_2")
    node.api_node.store.apply(
        RecordIncidents(epoch=node.api_node.store.view.epoch, incidents=(failure,))
    )
    node.api_node.store.apply(RecordFindings(findings=(zero_rows(failing, now_us), old)))
    assert targets(node) == [("notifications", {"incident": "inc_1"})]
    assert ("All anomalies", "anomalies", {}) in panel_links(overview(node))


def test_a_recovered_job_has_a_row_until_its_work_is_repaired(node: PageNode) -> None:
    job = node.create_job("nightly", enabled=True)
    day = to_datetime(node.api_node.store.now_us() - 3 * DAY_US).date()
    run_date(node, job, day, AttemptOutcome.FAILED)
    node.finished_run(job, AttemptOutcome.SUCCESS)
    assert inbox(node)[0].startswith("nightly has recovered, and 1 run is still missing")
    assert len(node.requests("GET", "work")) == 1
    run_date(node, job, day)
    assert inbox(node) == []


def test_missing_backups_and_notifications_have_a_row_each(node: PageNode) -> None:
    node.create_job("load", enabled=True)
    pages = {text: page for text, page, _ in panel_links(overview(node))}
    assert (pages["Set up backups"], pages["Add a channel"]) == ("backups", "channels")
