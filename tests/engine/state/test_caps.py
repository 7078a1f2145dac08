"""Tests that queues, caps and worker names belong to a namespace."""

import pytest

from app.node.health import limit_alarms
from engine.core import limits
from engine.model.incident import AlertKind, Incident
from engine.model.runs.repair import Action, Repair, RepairItem
from engine.scheduler.events import DueBatches, prepare_batches
from engine.state.broadcast import matching_workers
from engine.state.messages.backfills import CancelBackfill
from engine.state.messages.events import StartBatches
from engine.state.messages.incidents import RecordIncidents
from engine.state.messages.pauses import ResumeJobs
from engine.state.messages.redrives import CancelRedrive
from engine.state.messages.repairs import StartRepair
from engine.state.messages.workers import ClaimAttempts, DismissWorker
from engine.state.snapshot import decode_state, encode_state
from tests.engine.state.machine import MINUTE, Machine
from tests.kit.engine.caps import CASES, backfill, event, pause, redrive, resource, worker

_EVENTS = "events that wait to start a run: the trigger b/orders has the most waiting events"
LEVEL_5_TEXTS = {
    "WAITING_EVENT_RUNS": f"runs for {_EVENTS}",
    "WAITING_EVENT_BYTES": f"bytes for {_EVENTS}",
    "RESOURCES": "resources for a namespace",
    "PAUSES": "pauses for a namespace",
    "BACKFILLS": "running backfills for a namespace",
    "REDRIVES": "running redrives for a namespace",
    "TEMPLATES": "templates for a namespace",
    "WORKERS": "workers for a namespace",
}
"""Refusals are hashed into the audit log, so these texts must not change once they are released."""
each_cap = pytest.mark.parametrize(("cap", "add", "released"), CASES)


def repair(team, number):
    item = RepairItem(
        work=f"job_{team}@{number}", job_id=f"job_{team}", fire_us=number, action=Action.RUN
    )
    return StartRepair(
        repair=Repair(
            id=f"{team}{number}",
            items={item.work: item},
            namespaces=(team,),
            planned_index=0,
            parallel=1,
        )
    )


def test_the_repairs_of_one_team_do_not_block_another(set_limit):
    set_limit("REPAIRS", 1)
    machine = two_teams(6)
    machine.ok(repair("a", 1))
    assert "running repairs" in machine.refused(repair("a", 2)).message
    machine.ok(repair("b", 1))


def two_teams(level=5):
    machine = Machine(level)
    for team in "ab":
        machine.add(team, namespace=team)
    return machine


@each_cap
def test_only_the_team_at_a_limit_is_refused_and_alarmed(set_limit, cap, add, released):
    set_limit(cap, 2)
    machine = two_teams()
    machine.ok(add("b", 1))
    assert not [*limit_alarms(machine.view)]
    machine.ok(add("b", 2))
    refusal = machine.refused(add("b", 3))
    assert refusal.code == getattr(limits, cap).code
    assert refusal.message == f"the namespace b has reached the limit of 2 {LEVEL_5_TEXTS[cap]}"
    machine.ok(add("a", 1))
    (alarm,) = limit_alarms(machine.view)
    assert (alarm.namespace, alarm.message.startswith(refusal.message)) == ("b", True)
    assert decode_state(encode_state(machine.state)) == machine.state


@each_cap
def test_earlier_entries_are_refused_as_they_were(set_limit, cap, add, released):
    set_limit(cap, 2)
    machine = two_teams(4)
    machine.ok(add("b", 1))
    machine.ok(add("b", 2))
    assert machine.refused(add("a", 1)).message == f"{released}, which is the most"


@pytest.mark.parametrize(("cap", "add"), [("RESOURCES", resource), ("WORKERS", worker)])
def test_a_full_namespace_can_update_what_it_has(machine, set_limit, cap, add):
    set_limit(cap, 1)
    machine.ok(add("b", 1))
    machine.ok(add("b", 1))


@pytest.mark.parametrize(
    ("kind", "start", "end"),
    [
        ("backfills", backfill, CancelBackfill),
        ("redrives", redrive, CancelRedrive),
        ("pauses", pause, ResumeJobs),
    ],
)
def test_a_team_displaces_only_its_own_finished_records(monkeypatch, set_limit, kind, start, end):
    if kind == "pauses":
        set_limit("PAUSES", 2)
    else:
        monkeypatch.setattr(f"engine.state.rules.{kind}.KEPT_MAX", 2)
    machine = two_teams()
    for team, number in (("a", 1), ("b", 1), ("b", 2), ("b", 3)):
        machine.ok(start(team, number))
        machine.ok(end(id=f"{team}{number}"))
    assert [*getattr(machine.state, kind)] == ["a1", "b2", "b3"]


def test_the_largest_backlog_is_named_and_goes_with_its_trigger(set_limit):
    set_limit("WAITING_EVENT_RUNS", 3)
    machine = two_teams()
    machine.save("trigger/b/orders")
    machine.ok(pause("b", 1))
    machine.ok(event("b", 0, steps=2, within_us=MINUTE, fits=1))
    for number, trigger in enumerate(("orders", "rare", "orders"), 1):
        machine.ok(event("b", number, trigger))
    assert "the trigger b/orders has the most" in machine.refused(event("b", 4, "rare")).message
    machine.delete("trigger/b/orders")
    batches = machine.state.batches
    assert ([*batches.waiting], batches.begun, batches.size) == (["evt_b2"], {}, 1)


def test_the_leader_discards_the_events_of_a_trigger_that_an_earlier_release_deleted():
    machine = two_teams(4)
    machine.save("trigger/b/orders")
    machine.ok(pause("b", 1))
    machine.ok(event("b", 1))
    machine.delete("trigger/b/orders")
    due = DueBatches(machine.view)
    due.rebuild()
    ready = prepare_batches(machine.view, due.pop_startable(machine.now))
    assert (machine.lead(StartBatches, batches=ready), machine.state.batches.waiting) == (0, {})


@pytest.mark.parametrize(
    ("level", "teams", "holder"),
    [(5, "b", "alice"), (5, "a", "bob"), (5, "ab", "bob"), (4, "b", "bob")],
)
def test_a_silent_workers_name_goes_only_to_a_key_of_its_namespaces(level, teams, holder):
    machine = two_teams(level)
    machine.ok(worker("a", 1, "web2"))
    machine.now += MINUTE
    machine.actor = "bob"
    machine.do(worker(teams, 1, "web2"))
    assert machine.state.workers.known["web2"].by == holder
    selected = matching_workers(machine.view.workers(), machine.state.jobs["job_a"])
    assert selected == (["web2"] if level == 5 else [])


@pytest.mark.parametrize("release", ["request", "expiry"])
def test_a_stopped_workers_name_is_reserved_for_its_namespaces(release):
    machine = two_teams(5)

    def dismiss(team, session):
        return DismissWorker(worker="web", session=session, namespaces=(team,), others=False)

    machine.ok(worker("a", 1, "web"))
    machine.actor = "bob"
    claim = ClaimAttempts(
        worker="web", session="s", turn=1, most=1, namespaces=("b",), others=False
    )
    for command in (dismiss("b", "s"), claim):
        assert "belongs to another key" in machine.refused(command).message
    machine.actor = "alice"
    machine.ok(dismiss("a", "s"))
    machine.ok(worker("a", 1, "web"))
    machine.ok(dismiss("a", "s"))
    assert machine.refused(dismiss("a", "s")).code == "NOT_FOUND"  # a retry releases nothing
    assert machine.view.workers() == []
    machine.actor = "bob"
    assert "belongs to another key" in machine.refused(dismiss("b", "")).message
    assert "is reserved" in machine.refused(worker("b", 1, "web")).message
    if release == "request":
        machine.ok(dismiss("a", ""))
    else:
        machine.now += 25 * 60 * MINUTE
    machine.ok(worker("b", 1, "web"))
    assert machine.state.workers.stopped == {}


@pytest.mark.parametrize("borrower", ["runs", "stopped", "restarted", "has another scope"])
def test_another_key_can_use_a_stopped_workers_name_until_that_worker_returns(borrower):
    machine = two_teams(6)

    def stop(team):
        machine.ok(DismissWorker(worker="web", session="s", namespaces=(team,), others=False))

    machine.ok(worker("a", 1, "web"))
    stop("a")
    machine.actor = "bob"
    machine.ok(worker("b", 1, "web"))
    if borrower == "has another scope":
        scope = {"namespaces": ("b", "c"), "others": False}
        machine.ok(ClaimAttempts(worker="web", session="s", turn=1, most=1, **scope))
    if borrower in ("stopped", "restarted"):
        stop("b")
    if borrower == "restarted":
        machine.ok(worker("b", 1, "web"))
    machine.actor = "alice"
    machine.ok(worker("a", 1, "web"))
    machine.actor = "bob"
    assert "another key's worker" in machine.refused(worker("b", 1, "web")).message
    assert machine.state.workers.known["web"].by == "alice"


def test_a_borrowed_name_belongs_to_its_new_key_once_the_reservation_has_expired():
    machine = two_teams(6)
    for actor, team in (("alice", "a"), ("bob", "b")):
        machine.actor = actor
        machine.ok(worker(team, 1, "web"))
        machine.now += 25 * 60 * MINUTE
        machine.ok(DismissWorker(worker="web", session="s", namespaces=(team,), others=False))
        assert machine.state.workers.stopped["web"].by == actor


@pytest.mark.parametrize(
    ("module", "table", "intake"),
    [
        ("sequences", "begun", {"steps": 2, "within_us": MINUTE, "fits": 1}),
        ("events", "from_us", {"throttle_us": MINUTE}),
    ],
)
def test_the_team_with_the_most_grouping_keys_loses_its_oldest(monkeypatch, module, table, intake):
    monkeypatch.setattr(f"engine.state.rules.{module}.PLACES_MAX", 3)
    machine = two_teams()
    for number, team in enumerate("abbb"):
        machine.ok(event(team, number, f"t{number}", **intake))
    assert [key[-2] for key in getattr(machine.state.batches, table)] == [*"023"]


def test_the_team_with_the_most_resolved_incidents_loses_its_oldest(machine, monkeypatch):
    monkeypatch.setattr("engine.state.rules.incidents.INCIDENTS_MAX", 3)
    fields = {"kind": AlertKind.FAILED, "title": "", "cause": "", "opened_us": 1, "last_us": 1}
    incidents = tuple(
        Incident(id=key, key=key, namespace=key[0], resolved_us=machine.now, **fields)
        for key in ("a1", "b1", "b2", "b3")
    )
    machine.lead(RecordIncidents, incidents=incidents)
    assert [*machine.state.incidents] == ["a1", "b2", "b3"]
