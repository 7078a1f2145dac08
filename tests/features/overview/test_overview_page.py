"""Tests of the Overview page."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from app.api.problems import answer
from app.node.health import alarm_fields
from engine.core.alarms import Alarm
from engine.core.clock import DAY_US, to_datetime
from engine.model.incident import AlertKind
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.findings import RecordFindings
from engine.state.messages.incidents import RecordIncidents
from tests.engine.history.events import make_finding
from tests.features.workflows.test_api import FakeLeader
from tests.kit.dated_runs import run_date
from tests.kit.incidents import incident
from tests.kit.page_node import (
    PageNode,
    press,
    texts,
)
from tests.kit.tables import Table, table_of

pytestmark = pytest.mark.slow

LINKS = {
    "1 failed": {"executions_status": "failed", "since": "7d"},
    "Show late runs": {"sort": "-lateness", "since": "7d"},
    "0 running": {"executions_status": "running", "since": "all"},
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


def inbox(node: PageNode) -> Table:
    return table_of(node.pages.open("overview.overview"), "attention")


def test_figures_open_their_runs_and_the_query_that_computes_them(node: PageNode) -> None:
    job = node.create_job("backup", timezone="Europe/Berlin")
    failed = node.finished_run(job)
    node.finished_run(job, AttemptOutcome.SUCCESS)
    app = node.pages.open("overview.overview", zone="job", since="7d")
    assert "time axis in UTC" in texts(app)
    assert [metric.value for metric in app.metric][:2] == ["50.0%", "2"]
    for label in LINKS:
        node.pages.come_back(press(app, label))
    assert node.pages.went == [("executions", params) for params in LINKS.values()]
    runs = node.pages.open("executions.executions", **LINKS["1 failed"])
    assert table_of(runs, "runs").ids == [failed]

    next(button for button in app.button if button.label == "Open in SQL").click().run()
    assert node.door.history.wait_for_export(node.door.store.index, 120)
    result = node.client.request(
        "POST", "/api/v1/sql", document={"sql": node.pages.went[-1][1]["sql"]}
    )
    assert result["rows"][0][:4] == [0.5, 1, 0, 2]


def test_the_link_below_the_number_of_runs_shows_only_those_that_it_counts(node: PageNode) -> None:
    job = node.create_job("backup")
    finished = node.finished_run(job)
    node.start_run(job)
    app = node.pages.open("overview.overview", since="7d")
    next(button for button in app.button if button.label == "Show runs").click().run()
    runs = node.pages.open("executions.executions", **node.pages.went[-1][1])
    assert runs.selectbox("executions_status").value == "not skipped"
    assert table_of(runs, "runs").ids == [finished]


def failed_run(node: PageNode, job: Any, response: str) -> str:
    run = node.start_run(job)
    node.door.finish(run, AttemptOutcome.FAILED, response, error="HTTP 500")
    node.wait_for_history()
    return run


def test_failing_job_needs_attention_until_it_succeeds(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = node.create_job("backup", enabled=True)
    node.finished_run(job, response="an earlier error")
    run = failed_run(node, job, "![x](y) is full")
    now_us = node.door.clock.now_us
    monkeypatch.setattr(type(node.door.clock), "now_us", lambda _: now_us() + 3 * DAY_US)
    rows = inbox(node)
    assert rows.texts("Needs attention")[0][1].endswith("![x](y) is full")
    assert rows.links("Needs attention") == [("execution", {"id": run})] * 2

    node.client.executions.cancel(node.client.jobs.trigger(job["id"])["id"])
    assert [row["execution_id"] for row in node.client.overview()["failing"]] == [run]
    node.finished_run(job, AttemptOutcome.SUCCESS)
    assert inbox(node).ids == []


def test_a_job_is_failing_since_its_first_failure_after_a_success(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    job, now_us = node.create_job("backup", enabled=True), node.door.clock.now_us
    node.finished_run(job)
    node.finished_run(job, AttemptOutcome.SUCCESS)
    ends = []
    for days in (1, 60, 65):
        later_us = now_us() + days * DAY_US
        monkeypatch.setattr(type(node.door.clock), "now_us", lambda _, us=later_us: us)
        ends.append(node.client.executions.read(node.finished_run(job))["completed_at"])
        (cause,) = node.client.overview()["causes"]
        assert (cause["failing_since"], cause["since"]) == (ends[0], ends[-1])
    assert ends[0][:10] in str(inbox(node).parts("Since"))


def test_an_incident_is_one_row_with_its_actions_and_the_edit_before_it(node: PageNode) -> None:
    jobs = [node.create_job(name, enabled=True) for name in ("ann", "bert", "other")]
    node.client.request("PATCH", f"/api/v1/jobs/{jobs[0]['id']}", document={"timeout": "1s"})
    first_us = node.door.clock.now_us()
    runs = [failed_run(node, job, "timed out") for job in jobs]
    shared = incident(
        jobs=(jobs[0]["id"], jobs[1]["id"]),
        jobs_total=2,
        first_us=first_us,
        opened_us=node.door.clock.now_us() + 10_000_000,
        previous_us=first_us - DAY_US,
    )
    node.door.store.apply(RecordIncidents(epoch=node.door.store.view.epoch, incidents=(shared,)))
    rows = inbox(node)
    assert (rows.ids, rows["State"]) == (["inc_1", "default/other"], ["returned", "failed"])
    assert rows.texts("Needs attention")[0][2].endswith("edited job ann (timeout)")
    assert rows.texts("Actions")[0] == ["Acknowledge", "Snooze", "Repair"]
    details = node.pages.open("notifications.notifications", incident="inc_1")
    assert {*table_of(details, "incident_work").ids} == {*runs[:2]}

    press(inbox(node).act("Snooze", "inc_1"), "Snooze 1 incident")
    assert inbox(node)["State"] == ["failed", "snoozed"]
    press(inbox(node).act("Repair", "inc_1"), "Start repair")
    (repair,) = node.door.store.view.repairs()
    assert {*repair.items} == {*runs[:2]}


def test_a_rejected_approval_is_no_failure(node: PageNode) -> None:
    flow = node.client.workflows.create({"name": "release", "nodes": {"ask": {"type": "approval"}}})
    leader = FakeLeader(node.door)
    run = node.client.jobs.trigger(flow["id"])["id"]
    leader.finish()
    node.client.workflows.reject_step(flow["id"], run, "ask")
    leader.finish()
    node.wait_for_history()
    overview = node.client.overview()
    assert (overview["counts"]["failed"], overview["attention"]) == (1, [])
    assert node.door.queries.tallies(0) == {}


def test_the_inbox_has_alarms_approvals_and_anomalies(node: PageNode) -> None:
    job = node.create_job("disabled")
    run = node.finished_run(job)
    node.set_status(**alarm_fields([Alarm("backup_failing", "the backup is failing: no space")]))
    node.door.store.apply(RecordFindings(findings=(make_finding(job_id=job["id"]),)))
    steps = {"ask": {"type": "approval", "config": {"message": "Publish?"}}}
    flow = node.client.workflows.create({"name": "release", "nodes": steps})
    leader = FakeLeader(node.door)
    waiting = node.client.jobs.trigger(flow["id"])["id"]
    leader.finish()
    rows = inbox(node)
    assert rows["State"] == ["new", "failed", "approval", "anomaly"]
    assert rows.links("Needs attention") == [
        ("cluster", {}),
        *[("execution", {"id": run})] * 2,
        ("execution", {"id": waiting}),
        ("anomalies", {"finding": "fin_1"}),
    ]
    assert node.client.list_notices(namespace="other") == {"notices": [], "total": {}}


def test_an_alarm_and_its_incident_are_one_row(node: PageNode) -> None:
    node.create_job("backup")
    full, other = (Alarm("disk_almost_full", f"{name} is full", name) for name in ("n1", "n2"))
    node.set_status(**alarm_fields([full, other]))
    recorded = incident(kind=AlertKind.ALARM, key=full.key, title="n1 is almost full")
    node.door.store.apply(RecordIncidents(epoch=node.door.store.view.epoch, incidents=(recorded,)))
    assert inbox(node).ids == ["n2 is full", "inc_1"]


@pytest.mark.parametrize(("days_before", "states"), [(0, ["new"]), (1, ["new", "anomaly"])])
def test_an_anomaly_that_began_with_an_incident_has_no_row(node, days_before, states) -> None:
    job, now_us = node.create_job("backup")["id"], node.door.clock.now_us()
    failure = incident(jobs=(job,), first_us=now_us)
    anomaly = make_finding(job_id=job, first_us=now_us - days_before * DAY_US, last_us=now_us)
    node.door.store.apply(RecordIncidents(epoch=node.door.store.view.epoch, incidents=(failure,)))
    node.door.store.apply(RecordFindings(findings=(anomaly,)))
    assert inbox(node)["State"] == states


def test_a_recovered_job_has_a_row_until_its_work_is_repaired(node: PageNode) -> None:
    job = node.create_job("nightly", enabled=True)
    day = to_datetime(node.door.store.now_us() - 3 * DAY_US).date()
    run_date(node, job, day, AttemptOutcome.FAILED)
    node.finished_run(job, AttemptOutcome.SUCCESS)
    assert inbox(node).texts("Needs attention") == [["Recovered; 1 run to repair", "nightly"]]
    assert len(node.requests("GET", "work")) == 1
    run_date(node, job, day)
    assert inbox(node).ids == []
