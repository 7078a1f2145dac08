"""Tests for what commands require, and for how events are described to clients."""

from dataclasses import replace

import pytest
from msgspec import structs

from engine.guard.need import Need
from engine.model.calendar_document import parse_calendar
from engine.model.faults import FAULTS
from engine.model.finding import FindingState
from engine.model.incident import AlertKind, Incident
from engine.model.runs.execution import Change, Lease
from engine.state.event_documents import EventContext, shorten_line
from engine.state.messages.backfills import CancelBackfill
from engine.state.messages.backups import AskBackup
from engine.state.messages.calendars import CalendarSaved
from engine.state.messages.canaries import EndCanary, RaiseCanary
from engine.state.messages.executions import CancelExecution, TriggerJob
from engine.state.messages.experiments import AskTrial
from engine.state.messages.findings import ChangeFinding, RecordFindings
from engine.state.messages.incidents import AnswerIncident, RecordIncidents
from engine.state.messages.jobs import CreateJobs, DeleteJob, DisableJob, UpdateJob
from engine.state.messages.models import TrainModels
from engine.state.messages.owners import TransferOwnership
from engine.state.messages.pauses import ResumeJobs
from engine.state.messages.redrives import CancelRedrive
from engine.state.messages.resources import ApplyResources
from engine.state.messages.subscriptions import ResendEvents
from engine.state.messages.templates import PublishTemplate, WithdrawTemplate
from engine.state.messages.time import SetTimeBack
from engine.state.messages.workflows import AnswerStep
from engine.state.origin import origin_of
from tests.engine.history.events import make_finding
from tests.engine.state.machine import APPROVAL, HTTP, NOW, dispatch, draft, job_step
from tests.kit.jobs import SECOND, new_job, spec

ESCAPED = Change(body="${!secret:a}")
SECRET_BODY = {"webhook": {"url": "http://h/", "body": "${secret:vault/app#token}"}}


def trigger(**fields):
    return TriggerJob(job_id="job_a", execution_id="exe", **fields)


def update(**fields):
    return UpdateJob(id="job_a", spec=spec(), enabled=True, next_us=None, **fields)


def create(**fields):
    return CreateJobs(jobs=(structs.replace(new_job(), **fields),))


def save(key, body=None, **fields):
    return ApplyResources(save=(structs.replace(draft(key, **body or {}), **fields),))


def needs(machine, command):
    return [
        f"{need.permission} {need.namespace}".strip()
        for need in command.required_permissions(machine.view)
    ]


def documents(machine, ended=None):
    context = EventContext(machine.now, "alice", machine.view.job, ended)
    return [event.to_document(context) for event in machine.events() if event.KINDS]


def described(machine, ended=None):
    """Return the kind and the text of the latest event that clients receive."""
    return "{kind}: {text}".format_map(documents(machine, ended)[-1])


@pytest.mark.parametrize(
    ("command", "subject"),
    [
        (create(), "job_backup"),
        (CreateJobs(jobs=()), "0 jobs"),
        (save("a/b/c"), "a/b/c"),
        (ApplyResources(delete=("a", "b")), "2 resources"),
        (TransferOwnership(keys=("a",), owner="o"), "a"),
    ],
)
def test_the_audit_subject_is_a_name_or_a_count(command, subject):
    assert command.audit_subject == subject


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        (DeleteJob(id="job_a"), ["job:delete default"]),
        (AskBackup(backup="b"), ["admin:cluster"]),
        (create(), ["job:create default", "job:enable default"]),
        (create(enabled=False), ["job:create default"]),
        (
            create(enabled=False, spec=spec(**SECRET_BODY)),
            ["job:create default", "secret:use default"],
        ),
        (trigger(), ["job:trigger default"]),
        (trigger(inputs={"x": 1}), ["job:trigger default"]),
        (trigger(replay_of="r"), ["execution:replay default"]),
        (TriggerJob(job_id="gone", execution_id="e", change=ESCAPED, inputs={"x": 1}), []),
        (CancelExecution(id="exe_1"), ["execution:cancel default"]),
        (CancelExecution(id="gone"), []),
        (AnswerStep(run="exe_1", node="n", is_approved=True), ["workflow:approve default"]),
        (CancelBackfill(id="bf"), ["backfill:delete default"]),
        (CancelBackfill(id="gone"), []),
        (CancelRedrive(id="rd"), ["execution:replay default"]),
        (CancelRedrive(id="gone"), ["execution:replay"]),
        (TrainModels(), ["model:create"]),
        (TrainModels(job_id="job_a"), ["model:create default"]),
        (PublishTemplate(id="n/c/t", version="1", text=""), ["template:create n"]),
        (WithdrawTemplate(id="n/c/t"), ["template:delete n"]),
        (RaiseCanary(job_id="gone", version=2, step=1), []),
        (AskTrial(experiment="n/gone"), ["experiment:run n"]),
        (AnswerIncident(id="gone"), []),
        (ChangeFinding(id="gone", state=FindingState.MUTED), []),
        (save("future/n/x"), ["future:update n"]),
        (ApplyResources(delete=("future/n/x",)), ["future:delete n"]),
        (ApplyResources(delete=("secret/n/gone",)), ["secret:delete n"]),
    ],
)
def test_a_command_needs_permissions_in_the_namespace_of_its_subject(machine, command, expected):
    machine.add()
    machine.begin("job_a")
    machine.backfill()
    machine.redrive()
    assert needs(machine, command) == expected


@pytest.mark.parametrize(
    ("changes", "enabled", "more"),
    [
        ({}, True, []),
        ({}, False, ["job:disable default"]),
        ({"description": "x"}, False, ["job:disable default"]),
        ({"namespace": "n"}, True, ["job:create n", "job:enable n"]),
        ({"tags": {"a": "b"}}, True, ["job:update default", "job:enable default"]),
        (
            dispatch("workflow", nodes={"load": HTTP}),
            True,
            ["workflow:update default", "job:enable default"],
        ),
        (SECRET_BODY, True, ["job:enable default", "secret:use default"]),
        (
            {"dependencies": ["n/b"]},
            True,
            ["job:enable default", "execution:read n", "execution:read n"],
        ),
    ],
)
def test_a_job_edit_needs_permissions_for_what_it_changes(machine, changes, enabled, more):
    assert needs(machine, machine.update()) == ["job:enable default"]
    machine.add()
    assert needs(machine, machine.update("a", changes, enabled=enabled)) == [
        "job:update default",
        *more,
    ]


def test_sending_other_values_with_a_secret_needs_permission_to_use_it(machine):
    machine.save("vault//vault")
    machine.add(**SECRET_BODY)
    assert "secret:use default" in needs(machine, trigger(change=Change(url="http://other/")))
    step = {"type": "http", "config": SECRET_BODY["webhook"] | {"url": "http://h/${{ inputs.x }}"}}
    flow = machine.workflow({"load": step}, inputs={"x": 1})
    command = TriggerJob(job_id=flow, execution_id="e", inputs={"x": 2})
    assert "secret:use default" in needs(machine, command)
    assert "secret:use default" not in needs(machine, structs.replace(command, replay_of="r"))
    caller = spec(**dispatch("workflow", nodes={"call": job_step("nightly", inputs={"x": 2})}))
    assert "secret:use default" in needs(machine, create(spec=caller))


def test_only_the_promotion_of_a_canary_needs_its_secrets(machine):
    machine.save("vault//vault")
    machine.add()
    machine.start_canary(**SECRET_BODY)
    assert needs(machine, EndCanary(job_id="job_a", version=2, is_promoted=False)) == [
        "job:update default"
    ]
    assert needs(machine, EndCanary(job_id="job_a", version=2, is_promoted=True)) == [
        "job:update default",
        "secret:use default",
    ]


@pytest.mark.parametrize(
    ("scope", "namespace"), [("tag:a=b", ""), ("namespace:n", "n"), ("job:job_a", "default")]
)
def test_a_pause_belongs_to_the_namespace_of_its_scope(machine, scope, namespace):
    machine.add()
    pause = machine.pause(scope=scope)
    assert documents(machine)[0].get("namespace", "") == namespace
    assert needs(machine, ResumeJobs(id=pause)) == [f"pause:delete {namespace}".strip()]


def test_a_new_job_is_audited_in_its_own_namespace(machine):
    assert (
        origin_of("alice", create(spec=spec(dependencies=["n/b"])), machine.view).namespace
        == "default"
    )


@pytest.mark.parametrize(
    ("jobs", "need"), [((), "incident:update"), (("job_a",), "incident:update default")]
)
def test_an_incident_belongs_to_the_namespaces_of_its_jobs(machine, jobs, need):
    machine.add()
    incident = Incident(
        id="i",
        key="i",
        kind=AlertKind.FAILED,
        title="",
        cause="",
        opened_us=1,
        last_us=1,
        jobs=jobs,
    )
    machine.lead(RecordIncidents, incidents=(incident,))
    assert needs(machine, AnswerIncident(id="i")) == [need]


@pytest.mark.parametrize(("job", "namespace"), [("job_a", "default"), ("imported", "n")])
def test_an_anomaly_belongs_to_the_namespace_of_its_job(machine, job, namespace):
    machine.add()
    finding = replace(make_finding(), job_id=job, job_name="x", namespace="n")
    machine.ok(RecordFindings(findings=(finding,)))
    assert documents(machine)[0]["namespace"] == namespace
    assert machine.view.finding(finding.id).recorded_us == (NOW if job == "imported" else 0)
    assert needs(machine, ChangeFinding(id=finding.id, state=FindingState.MUTED)) == [
        f"finding:update {namespace}"
    ]


def test_a_resource_needs_to_read_only_its_new_references_to_other_namespaces(machine):
    refs = ("secret/n/own", "secret/m/foreign", "future/m/x")
    command = save("semaphore/n/s", refs=refs)
    assert needs(machine, command) == ["semaphore:create n", "secret:read m", "future:read m"]
    for key in refs:
        machine.save(key)
    machine.ok(command)
    assert [*command.required_permissions(machine.view)] == [
        Need("semaphore:update", "n", author="alice")
    ]


def test_a_trigger_needs_permission_to_start_its_job_unless_it_is_only_disabled(machine):
    key, body = "trigger/n/t", {"job": "m/a"}
    assert needs(machine, save(key, body)) == ["trigger:create n", "job:trigger m", "job:trigger m"]
    machine.save(key, **body)
    assert needs(machine, save(key, body | {"enabled": False})) == ["trigger:update n"]
    assert needs(machine, TransferOwnership(keys=(key, "gone"), owner="bob")) == [
        "admin:users",
        "job:trigger m",
    ]
    assert needs(machine, ResendEvents(subscription=key)) == [
        "subscription:update n",
        "job:trigger m",
    ]


@pytest.mark.parametrize(
    ("command", "owner"),
    [
        (save("key//new", {"owner": "ann"}, own={}), "ann"),
        (save("key//new", {"owner": "ann", "certificate": "c"}), ""),
        (save("key//k", {"owner": "ann"}), "ann"),
        (save("key//k", {"owner": "ann", "certificate": "c"}, own={}), "ann"),
        (save("key//k", {"owner": "ann", "certificate": "d"}), ""),
        (save("key//k", {"owner": "bob"}, own={}), ""),
        (save("user//ann", own={}), "ann"),
        (save("user//ann"), ""),
        (ApplyResources(delete=("key//k",)), "ann"),
    ],
)
def test_owners_may_edit_their_accounts_but_not_rebind_them(machine, command, owner):
    machine.save("key//k", owner="ann", certificate="c")
    machine.save("user//ann")
    assert next(iter(command.required_permissions(machine.view))).owner == owner


def test_the_events_of_a_run_describe_its_timing(machine):
    machine.add()
    machine.now += 2 * SECOND
    run = machine.fire()
    assert described(machine) == "claimed: 2.0 s after its fire time"
    assert documents(machine)[0]["job_name"] == "a"
    machine.report(run, "lost", error="gone")
    assert described(machine, machine.events()[0].result) == "retrying: lost: gone; again in 0 ms"
    machine.start(run)
    assert described(machine) == "started: "
    machine.report(run, lease=Lease())
    assert described(machine) == "reported: its target is still working"
    machine.now += SECOND
    machine.report(run, "failed", error="broke", retry_after_us=None)
    assert described(machine) == "ended: after 1.0 s: broke"
    run = machine.trigger()
    assert described(machine) == "queued: manual by alice"
    machine.ok(CancelExecution(id=run, reason="no"))
    assert described(machine) == "ended: after 0 ms: no"
    machine.pause()
    machine.fire()
    assert described(machine).startswith("skipped: one fire time: paused")


def test_the_events_of_a_job_describe_the_change(machine):
    machine.add()
    machine.start_canary()
    machine.ok(RaiseCanary(job_id="job_a", version=2, step=1, reason="healthy"))
    assert described(machine).endswith(": healthy")
    machine.ok(EndCanary(job_id="job_a", version=2, is_promoted=False, reason="slow"))
    assert [document["text"] for document in documents(machine)] == [
        "version 2 rolled back to version 1: slow",
        "version 3: rollback to version 1: slow",
    ]
    machine.ok(DisableJob(id="job_a"))
    assert described(machine) == "job_disabled: "
    machine.backfill()
    machine.ok(CancelBackfill(id="bf"))
    assert described(machine) == "backfill: 3 fire times, 0 begun: cancelled, cancelled by alice"


def test_other_events_describe_their_subject(machine):
    machine.ok(TrainModels())
    assert described(machine) == "model: training asked for, of all models"
    calendar = parse_calendar({"name": "office"})
    event = CalendarSaved(calendar=calendar, moved=((machine.add(), None),))
    assert event.to_document(EventContext(0, "", machine.view.job))["text"].endswith(
        "1 jobs observe it"
    )
    machine.ok(
        AnswerStep(run=machine.launch({"ask": APPROVAL}), node="ask", is_approved=False, note="no")
    )
    assert described(machine) == "step: ask: failed: alice did not approve: no"
    assert machine.lead(SetTimeBack, to_us=NOW - SECOND) == SECOND
    assert described(machine) == "time: the cluster's time was 1.0 s ahead and is set back"


def test_a_description_has_at_most_200_characters():
    assert shorten_line("x" * 200) == "x" * 200
    assert shorten_line("x" * 201) == "x" * 199 + "…"


def test_starting_an_experiment_on_nodes_needs_an_administrator_but_halting_it_does_not(machine):
    machine.save(
        "experiment/n/e", fault=next(name for name, fault in FAULTS.items() if fault.on_node)
    )
    assert needs(machine, AskTrial(experiment="n/e")) == ["experiment:run n", "admin:cluster"]
    assert needs(machine, AskTrial(experiment="n/e", halts=True)) == ["experiment:run n"]


def test_each_workflow_of_a_request_needs_the_permissions_of_its_own_steps(machine):
    jobs = tuple(
        new_job(name, **dispatch("workflow", nodes={"call": job_step(f"{name}/a")}))
        for name in "mn"
    )
    assert {"job:trigger m", "job:trigger n"} <= {*needs(machine, CreateJobs(jobs=jobs))}


def test_saving_and_deleting_accounts_are_both_checked_for_escalation(machine):
    team = {"namespaces": ["a"], "members": {"ann": "viewer"}}
    machine.ok(ApplyResources(save=(draft("team//old", **team),)))
    command = ApplyResources(save=(draft("team//new", **team),), delete=("team//old",))
    assert len([*command.granted_access(machine.view)]) == 2
