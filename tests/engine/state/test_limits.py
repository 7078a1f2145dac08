"""Tests at the exact limits on the number and the age of stored records."""

from dataclasses import replace

import pytest
from msgspec import structs

from engine.model.calendar_document import parse_calendar
from engine.model.circuit import Circuit
from engine.model.finding import Feedback
from engine.model.incident import AlertKind, Incident
from engine.model.model_card import ModelCard, ModelKind, Verdict
from engine.state.messages.backfills import CancelBackfill
from engine.state.messages.calendars import SaveCalendar
from engine.state.messages.executions import TriggerJob
from engine.state.messages.findings import GiveFeedback, RecordFindings
from engine.state.messages.incidents import AnswerIncident, RecordIncidents
from engine.state.messages.models import RecordModels, TrainModels
from engine.state.messages.pauses import PauseJobs
from engine.state.messages.redrives import CancelRedrive
from engine.state.messages.replicas import DecideConflict, NoteReplicas
from engine.state.messages.resources import ApplyResources
from engine.state.messages.targets import RecordTargets, SwitchTarget
from engine.state.messages.workers import RegisterWorker
from engine.state.replicas import Conflict, ReplicationUpdate
from engine.state.rules.imports import INSTANT_US_MAX
from tests.engine.history.events import make_finding
from tests.engine.state.machine import HOUR, HTTP, NOW, Machine, draft
from tests.kit import imported_runs
from tests.kit.jobs import DAY


@pytest.fixture
def limit(monkeypatch, set_limit):
    """Lower a limit of the table, or a constant of the rules, such as `models.MODELS_MAX`."""

    def lower(name, value):
        if "." in name:
            monkeypatch.setattr(f"engine.state.rules.{name}", value)
        else:
            set_limit(name, value)

    return lower


@pytest.mark.parametrize(
    ("kind", "start", "cancel"),
    [("backfills", Machine.backfill, CancelBackfill), ("redrives", Machine.redrive, CancelRedrive)],
)
def test_finished_backfills_and_redrives_make_room_for_new_ones(
    machine, limit, kind, start, cancel
):
    limit(kind.upper(), 2)
    limit(f"{kind}.KEPT_MAX", 3)
    machine.add()
    start(machine, "running")
    for key in "abc":
        start(machine, key)
        assert start(machine, "surplus").code == "CONFLICT"
        machine.ok(cancel(id=key))
    assert [*getattr(machine.state, kind)] == ["running", "b", "c"]


@pytest.mark.parametrize(
    ("name", "save"),
    [
        (
            "CALENDARS",
            lambda key, day: SaveCalendar(calendar=parse_calendar({"name": key, "weekend": [day]})),
        ),
        (
            "CIRCUITS",
            lambda key, day: SwitchTarget(target=key, is_open=True, reason=day, until_us=DAY),
        ),
        (
            "WORKERS",
            lambda key, day: RegisterWorker(
                worker=key, session=day, labels=(), version="", places=1
            ),
        ),
        (
            "RESOURCES",
            lambda key, day: ApplyResources(save=(draft(f"other//{key}", day=day),)),
        ),
        ("TRAININGS", lambda key, _: TrainModels(job_id=f"job_{key}")),
    ],
)
def test_a_limit_blocks_new_records_but_not_updates(machine, limit, name, save):
    limit(name, 1)
    machine.add("a")
    machine.add("b")
    machine.ok(save("a", "SAT"))
    assert machine.refused(save("b", "SAT")).code == "CONFLICT"
    machine.ok(save("a", "SUN"))


def test_resources_can_be_deleted_above_the_limit(machine, limit):
    machine.save("other//a")
    machine.save("other//b")
    limit("RESOURCES", 0)
    machine.delete("other//a")
    assert len(machine.view.resources()) == 1


def test_detected_circuits_are_stored_up_to_the_limit(machine, limit):
    limit("CIRCUITS", 2)
    first, *others = (Circuit(target=name, is_open=True, reason="", until_us=DAY) for name in "abc")
    machine.lead(RecordTargets, opened=(first,))
    assert machine.lead(RecordTargets, opened=tuple(others), closed=("a",)) == 2
    assert [*machine.state.circuits] == ["b"]


def test_a_pause_makes_room_forty_days_after_its_end_below_level_5(limit):
    limit("PAUSES", 1)
    machine = Machine(4)
    machine.pause(until_us=NOW)
    second = PauseJobs(pause=replace(machine.view.pauses()[0], id="second"))
    machine.live(40 * DAY)
    machine.refused(second)
    machine.now += 1
    machine.ok(second)
    assert [*machine.state.pauses] == ["second"]


def test_a_queue_holds_a_limited_number_of_waiting_runs(machine, limit):
    limit("QUEUED_RUNS", 1)
    for name, policy in (("scheduled", "queue"), ("manual", "queue"), ("free", "allow")):
        machine.add(name, concurrency=policy)
    for number in range(3):
        for name in ("scheduled", "free"):
            machine.fire(name)
        for name in ("manual", "free"):
            machine.do(TriggerJob(job_id=f"job_{name}", execution_id=f"{name}{number}"))
    assert {job: len(runs) for job, runs in machine.state.open_by_job.items()} == {
        "job_scheduled": 2,
        "job_manual": 2,
        "job_free": 6,
    }


def test_a_trigger_needs_a_history_that_reaches_the_remembered_requests(limit):
    limit("requested_runs.REQUESTS_MAX", 2)
    machine = Machine(3)
    machine.add()
    machine.trigger()
    machine.trigger(known_upto=machine.index - 1)
    assert (
        machine.refused(
            TriggerJob(job_id="job_a", execution_id="e", known_upto=machine.index - 2)
        ).field
        == "moved"
    )


def test_anomalies_and_their_feedback_are_limited(machine, limit):
    limit("findings.FINDINGS_MAX", 2)
    limit("ANOMALY_FEEDBACK", 1)
    findings = tuple(replace(make_finding(), id=key, detector=key, job_name="x") for key in "abc")
    assert machine.ok(RecordFindings(findings=findings)) == 2
    assert machine.ok(RecordFindings(findings=(replace(findings[0], runs=99),))) == 1
    for feedback in Feedback:
        machine.ok(GiveFeedback(id="a", feedback=feedback))
    assert machine.refused(GiveFeedback(id="b", feedback=Feedback.EXPECTED)).code == "CONFLICT"


@pytest.mark.parametrize(
    ("change", "reported", "stored"),
    [
        ({"score": 5}, 1, 1),
        ({"last_us": 20 + HOUR}, 1, 1),
        ({"first_us": 30, "last_us": 40}, 0, 1),
        ({"id": "b", "first_us": 20}, 0, 1),
        ({"id": "b", "last_us": 10}, 0, 1),
        ({"id": "b", "first_us": 1, "last_us": 9}, 1, 2),
    ],
)
def test_an_anomaly_is_reported_again_at_its_thresholds(machine, change, reported, stored):
    finding = replace(make_finding(), job_name="x", first_us=10, last_us=20, score=4)
    machine.ok(RecordFindings(findings=(finding,)))
    assert machine.ok(RecordFindings(findings=(replace(finding, **change),))) == reported
    assert len(machine.view.findings()) == stored


def test_one_entry_adds_each_model_once_and_stays_within_the_limit(machine, limit):
    limit("models.MODELS_MAX", 2)
    jobs = [machine.add(name).id for name in "abc"]
    card = ModelCard(
        id="m",
        kind=ModelKind.FAILS,
        job_id=jobs[0],
        trained_at=1,
        since_us=0,
        until_us=0,
        rows=1,
        algorithm="",
        verdict=Verdict.SHOWN,
        why="",
    )
    assert (
        machine.ok(RecordModels(models=(card, *(replace(card, job_id=job) for job in jobs)))) == 2
    )
    assert [bool(machine.view.model(card.kind, job)) for job in jobs] == [True, True, False]


def test_the_least_recently_used_import_label_is_evicted(machine, limit):
    limit("imports.IMPORT_LABELS_MAX", 2)
    limit("IMPORT_RUNS", 1)
    run = imported_runs.run(1)._replace(started_us=None, completed_us=INSTANT_US_MAX, status_code=0)
    for label in "abac":
        machine.ok(imported_runs.batch(label, run, known_upto=machine.index))
    assert ([*machine.state.imports], machine.view.last_import("b")) == (
        ["a", "c"],
        machine.index - 2,
    )
    assert (
        machine.refused(imported_runs.batch("d", run._replace(started_us=-1))).code
        == "VALIDATION_ERROR"
    )


def test_replication_errors_and_conflicts_are_limited(machine, limit):
    limit("replicas.FAULTS_MAX", 1)
    limit("replicas.CONFLICTS_MAX", 2)
    conflicts = tuple(
        Conflict(thing="job/n/a", region="us", at=at, body=None, state=state)
        for at, state in enumerate(("open", "settled", "settled"))
    )
    machine.lead(
        NoteReplicas, notes=ReplicationUpdate(faults={"a": "x", "b": "y"}, conflicts=conflicts)
    )
    assert machine.view.replicated.errors() == {"a": "x"}
    machine.ok(DecideConflict(conflict=conflicts[0].id))
    machine.lead(NoteReplicas, notes=ReplicationUpdate(faults={"a": ""}, conflicts=conflicts[2:]))
    assert [conflict.at for conflict in machine.view.replicated.conflicts()] == [2, 0]
    assert machine.view.replicated.errors() == {}


@pytest.mark.parametrize(("level", "jobs"), [(3, ()), (4, ("default/nightly",))])
def test_a_resolved_incident_is_stored_unchanged_for_thirty_days(level, jobs):
    machine = Machine(level)
    machine.workflow({"load": HTTP})
    incident = Incident(
        id="i",
        key="i",
        kind=AlertKind.FAILED,
        title="",
        cause="",
        opened_us=1,
        last_us=1,
        jobs=("job_nightly.load",),
    )
    machine.lead(RecordIncidents, incidents=(incident,))
    assert machine.events()[0].jobs == jobs
    assert machine.lead(RecordIncidents, incidents=(structs.replace(incident, jobs=()),)) == (
        level == 3
    )
    resolved = structs.replace(incident, resolved_us=NOW)
    machine.lead(RecordIncidents, incidents=(resolved,))
    machine.ok(AnswerIncident(id="i", is_over=True))
    for passed_us, incidents in ((30 * DAY, [resolved]), (1, [])):
        machine.live(passed_us)
        machine.lead(RecordIncidents, incidents=())
        assert machine.view.incidents() == incidents


def test_resolving_an_incident_keeps_its_acknowledgement(machine):
    incident = Incident(
        id="i",
        key="i",
        kind=AlertKind.FAILED,
        title="",
        cause="",
        opened_us=1,
        last_us=1,
        acknowledged_us=2,
        note="on it",
    )
    machine.lead(RecordIncidents, incidents=(incident,))
    machine.ok(AnswerIncident(id="i", is_over=True))
    assert machine.view.incident("i") == structs.replace(incident, resolved_us=NOW, by="alice")
