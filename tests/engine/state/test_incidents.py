"""Tests for incidents in the state machine: acknowledgements, fencing and expiry."""

from __future__ import annotations

from typing import Any

from msgspec import structs

from engine.model.incident import AlertKind, Incident
from engine.state.messages.incidents import AnswerIncident, RecordIncidents
from engine.state.rules.incidents import INCIDENT_RETENTION_US, INCIDENTS_MAX
from tests.kit.jobs import Log


def incident(name: str = "a", **fields: Any) -> Incident:
    values = {"title": name, "cause": "", "opened_us": 1, "last_us": 1} | fields
    return Incident(id=name, key=name, kind=AlertKind.FAILED, **values)


def record(log: Log, *incidents: Incident) -> int:
    changed: int = log.ok(RecordIncidents(epoch=log.state.epoch, incidents=incidents))
    return changed


def test_acknowledgement_survives_later_updates_from_the_leader() -> None:
    log = Log()
    assert record(log, incident()) == 1
    assert record(log, incident()) == 0
    log.now = 5
    log.ok(AnswerIncident(id="a", note="on it"))
    log.ok(AnswerIncident(id="a", note="me too"))
    record(log, incident(jobs_total=3))
    stored = log.state.incidents["a"]
    assert (stored.state, stored.by, stored.note, stored.jobs_total) == (
        "acknowledged",
        "alice",
        "on it",
        3,
    )
    log.ok(AnswerIncident(id="a", is_over=True))
    record(log, incident(jobs_total=4))
    assert log.state.incidents["a"].state == "resolved"
    record(log, incident(openings=2))
    assert log.state.incidents["a"].state == "open"


def test_a_leader_that_was_replaced_records_nothing() -> None:
    log = Log()
    assert log.refused(RecordIncidents(epoch=7, incidents=(incident(),))).code == "NO_LEADER"
    assert log.refused(AnswerIncident(id="none")).code == "NOT_FOUND"


def test_resolved_incidents_expire_and_open_ones_do_not() -> None:
    log = Log()
    record(log, incident("lasts"), incident("over", resolved_us=9))
    log.live(INCIDENT_RETENTION_US + 10)
    record(log)
    assert list(log.state.incidents) == ["lasts"]
    over = [incident(f"{number}", resolved_us=log.now + number) for number in range(INCIDENTS_MAX)]
    record(log, *over)
    record(log, structs.replace(over[-1], title="new"))
    assert len(log.state.incidents) == INCIDENTS_MAX
    assert "0" not in log.state.incidents
    assert "lasts" in log.state.incidents
