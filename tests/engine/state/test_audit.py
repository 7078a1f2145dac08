"""Tests for audit pseudonyms, signed heads, alarms and erasure in the state machine."""

import pytest

from engine.core.ids import person_id
from engine.model.erasure import Eraser
from engine.model.incident import AlertKind, Incident
from engine.model.jobs.job import SecretHolder
from engine.model.kinds.user import Identity
from engine.model.runs.execution import AttemptResult
from engine.model.runs.redaction import ErasureScope, Redaction
from engine.proof.head import AuditHead
from engine.state.messages import Origin
from engine.state.messages.audit import (
    Attempt,
    AuditCheck,
    ErasePerson,
    NoteAttempts,
    RedactedCopy,
    RedactRuns,
    ReportAuditCheck,
    ResolveAuditAlarm,
    SignAudit,
)
from engine.state.messages.callers import RecordIdentity
from engine.state.messages.cluster import Barrier
from engine.state.messages.incidents import RecordIncidents
from engine.state.messages.jobs import UpdateJob
from engine.state.messages.queries import SaveQuery
from engine.state.messages.targets import SwitchTarget
from engine.state.messages.templates import PublishTemplate
from engine.state.migrations.saved_queries import SavedQuery
from engine.state.rules import audit
from engine.state.snapshot import encode_state
from tests.engine.state.machine import APPROVAL, HTTP, NOW, Machine
from tests.kit.jobs import DAY


def act(machine, actor):
    machine.actor = actor
    return machine.do(Barrier(), origin=Origin(salt="salt")).person


def head(size):
    return AuditHead(size=size, root="00", at_ms=1, signature="ab" * 32)


def check(machine, node="n1", **fields):
    machine.ok(ReportAuditCheck(check=AuditCheck(node=node, **fields)))
    return machine.view.audit_checks()[node]


def test_a_pseudonym_is_stable_until_newer_ones_evict_it(machine, monkeypatch):
    monkeypatch.setattr(audit, "PEOPLE_MAX", 2)
    ann, bob = act(machine, "ann"), act(machine, "bob")
    assert act(machine, "ann") == ann != bob
    act(machine, "cy")
    assert [*machine.state.people] == ["bob", "cy"]
    assert machine.do(Barrier()).person == ""


def test_denied_requests_get_one_pseudonym_per_named_actor(machine):
    ann = act(machine, "ann")
    attempts = tuple(
        Attempt(action="read", first_us=1, last_us=1, actor=actor)
        for actor in ("ann", "bob", "", "bob")
    )
    assert machine.ok(NoteAttempts(attempts=attempts)) == 4
    bob = person_id(machine.index, 2)
    assert machine.events()[0].people == (ann, bob, "", bob)
    assert machine.state.people == {"ann": ann, "bob": bob}


@pytest.mark.parametrize(("level", "salt"), [(3, ""), (4, "ab" * 8)])
def test_only_a_larger_head_is_signed(level, salt):
    machine = Machine(level)
    machine.lead(SignAudit, head=head(5))
    assert machine.refused(SignAudit(epoch=1, head=head(5))).field == "size"
    machine.lead(SignAudit, head=head(6))
    assert machine.events()[0].salt == salt
    assert (machine.view.audit_head, machine.view.audit_signed) == (head(6), machine.index)


def test_an_alarm_stays_until_it_is_resolved(machine):
    machine.lead(SignAudit, head=head(5))
    check(machine)
    assert machine.refused(ResolveAuditAlarm(reason="why")).code == "CONFLICT"
    assert check(machine, alarm="altered").alarm == "altered"
    assert check(machine, findings=("x", "y")).alarm == "altered"
    assert machine.ok(ResolveAuditAlarm(reason="why")) == "resolved"
    latest = check(machine, findings=("y", "z"))
    assert (latest.alarm, latest.accepted, machine.view.audit_head) == ("", ("y",), head(5))


def test_accepting_records_and_restarting_signatures_need_no_alarm(machine):
    machine.lead(SignAudit, head=head(5))
    machine.ok(ResolveAuditAlarm(reason="why", accepted=(("a", "b", "c"),)))
    machine.ok(ResolveAuditAlarm(reason="why", restart_signing=True))
    assert machine.view.audit_head is None


@pytest.mark.parametrize(
    ("key", "body", "name"),
    [
        ("user//ann", {}, "ann"),
        ("key//ci", {"owner": "ann"}, "ann"),
        ("key//ci", {}, "key:ci"),
        ("team//ops", {"members": ["ann"]}, "ann"),
        ("hold//case", {"people": ["ann"]}, "ann"),
    ],
)
def test_accounts_and_legal_holds_prevent_the_erasure_of_those_they_name(machine, key, body, name):
    machine.save(key, **body)
    assert key.replace("//", " ") in machine.refused(ErasePerson(name=name)).message
    machine.save("other//bob", owner="bob", members=["bob"], people=["bob"])
    machine.ok(ErasePerson(name="bob"))


def test_an_approver_cannot_be_erased_from_level_4_on(machine):
    machine.add()
    machine.workflow({"load": HTTP, "ask": APPROVAL | {"config": {"approvers": ["ann", "ops"]}}})
    machine.save("team//ops")
    assert "workflow default/nightly" in machine.refused(ErasePerson(name="ann")).message
    machine.ok(ErasePerson(name="bob"))
    machine.ok(ErasePerson(name="ops"))
    machine.level = 3
    machine.ok(ErasePerson(name="ann"))


def test_redacted_copies_must_be_based_on_the_latest_erasure(machine):
    copies = (RedactedCopy(namespace="", target="", detail="", changes="", salt=""),)
    first = machine.ok(ErasePerson(name="ann", copies=copies))
    assert "another erasure" in machine.refused(ErasePerson(name="bob", copies=copies)).message
    machine.ok(ErasePerson(name="bob", copies=copies, previous=first))


@pytest.mark.parametrize("level", [3, 4, 6])
def test_erasure_replaces_the_name_throughout_the_state(machine, level):
    machine.save("exception/default/e", reason="audit")
    person = act(machine, "zelda")
    machine.add()
    if level == 6:
        (job,) = machine.state.jobs.values()
        holders = (SecretHolder(digest="0", entered_by="zelda"),)
        machine.ok(
            UpdateJob(id=job.id, spec=job.spec, enabled=True, next_us=None, secret_holders=holders)
        )
    machine.start_canary()
    machine.pause()
    machine.save("exception/default/e", reason="audit", owner="zelda", approved_by="bob")
    machine.save("trigger/default/t", job="a")
    machine.ok(SaveQuery(query=SavedQuery(name="q", sql="select 1")))
    machine.ok(PublishTemplate(id="default/c/t", version="1.0.0", text=""))
    machine.ok(RecordIdentity(name="zelda", identity=Identity()))
    incident = Incident(
        id="i",
        key="i",
        kind=AlertKind.FAILED,
        title="",
        cause="no access for zelda" if level == 6 else "",
        opened_us=1,
        last_us=1,
        by="zelda",
    )
    machine.lead(RecordIncidents, incidents=(incident,))
    machine.actor, machine.level = "bob", level
    assert machine.ok(ErasePerson(name="zelda")) == person
    assert machine.events()[0].people == (() if level >= 4 else None)
    assert machine.view.erased_names() == {person: "zelda"}
    assert b"".join(encode_state(machine.state)).count(b"zelda") == 1
    exception = machine.view.resource("exception/default/e")
    assert (exception.body["approved_by"], exception.set_by["reason"]) == ("bob", "alice")


def test_level_3_erases_only_the_fields_that_its_release_erased():
    machine = Machine(3)
    machine.save("other//x", owner="alice")
    machine.ok(SwitchTarget(target="host", is_open=True, reason="", until_us=DAY))
    machine.ok(ErasePerson(name="alice"))
    assert machine.view.resource("other//x").body == {"owner": "alice"}
    assert machine.view.circuits()[0].by == "alice"


def test_a_record_with_unset_fields_can_be_erased():
    result = AttemptResult(
        execution_id="e", attempt=1, outcome="failed", started_us=0, finished_us=0, error="by ann"
    )
    assert Eraser("ann", "per_1").erase(result).error == "by per_1"


def test_erasures_and_redactions_are_remembered_for_thirty_days(machine):
    machine.ok(RedactRuns(redaction=Redaction(runs={"exe_1": 1}, since_us=0, sealed="k.x")))
    person = machine.ok(ErasePerson(name="ann"))
    assert person == person_id(machine.index, 1)
    machine.live(30 * DAY)
    act(machine, "bob")
    assert machine.view.erased_at(person) == NOW
    assert len(machine.view.redactions()) == 1
    machine.now += 1
    act(machine, "bob")
    assert machine.view.erased_at(person) == 0
    assert machine.view.redactions() == ()


def test_the_scope_of_an_erasure_outlasts_thirty_days_only_if_runs_are_held(machine):
    machine.ok(ErasePerson(name="ann", scope=ErasureScope(namespaces=("a",), has_held_runs=True)))
    machine.ok(ErasePerson(name="max", scope=ErasureScope(namespaces=("a",))))
    assert machine.view.names_erased_from_all_logs() == {}
    machine.live(31 * DAY)
    act(machine, "bob")
    assert machine.view.erasure_scope("ann").namespaces == ("a",)
    assert machine.view.erasure_scope("max") is None
