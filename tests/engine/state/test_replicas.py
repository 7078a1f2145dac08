"""Tests for the metadata of resources that are replicated between regions."""

from __future__ import annotations

from typing import Any

import pytest

from engine.state.entry import Entry, decode, encode
from engine.state.machine import apply
from engine.state.messages import Accepted, Command, Origin, Result
from engine.state.messages.replicas import DecideConflict, NoteReplicas
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.replicas import (
    DECIDED,
    OPEN,
    SETTLED,
    Conflict,
    Replica,
    ReplicationUpdate,
    edit_fingerprint,
)
from engine.state.rules import replicas as rules
from engine.state.snapshot import decode_state, encode_state
from engine.state.state import State

DISK = "semaphore/default/disk"
STAMP = Replica(5, "eu")


class Log:
    """A state machine and its log index."""

    def __init__(self) -> None:
        self.state = State()
        self.index = 0

    def take(self, command: Command, notes: ReplicationUpdate | None = None) -> Result:
        self.index += 1
        origin = Origin(salt="s" * 32, notes=notes)
        entry = Entry(at=self.index, actor="a", request_id="", command=command, origin=origin)
        return apply(self.state, self.index, decode(encode(entry))).result

    def save(self, permits: int, notes: ReplicationUpdate | None = None) -> Result:
        draft = Draft(kind="semaphore", namespace="default", name="disk", body={"permits": permits})
        return self.take(ApplyResources(save=(draft,)), notes)

    def note(self, **notes: Any) -> Result:
        return self.take(NoteReplicas(epoch=0, notes=ReplicationUpdate(**notes)))


def test_replicated_write_and_its_metadata_are_applied_atomically() -> None:
    log = Log()
    log.save(1)
    fingerprint = edit_fingerprint(log.state.resources[DISK])
    log.save(2)
    late = ReplicationUpdate(things={DISK: STAMP}, before={DISK: fingerprint})
    assert log.save(3, late).code == "CONFLICT"
    assert log.state.resources[DISK].body == {"permits": 2}
    assert not log.state.replicas.known
    now = ReplicationUpdate(
        things={DISK: STAMP}, before={DISK: edit_fingerprint(log.state.resources[DISK])}
    )
    assert isinstance(log.save(3, now), Accepted)
    metadata = log.state.replicas.known[DISK]
    assert (metadata.mark, metadata.entry) == (
        edit_fingerprint(log.state.resources[DISK]),
        log.index,
    )
    assert log.state.replicas.latest == 5
    assert decode_state(encode_state(log.state)) == log.state


def test_metadata_update_skips_resources_edited_in_the_meantime() -> None:
    log = Log()
    log.save(1)
    before = {DISK: 1, "semaphore/default/gone": 0}
    assert log.note(things=dict.fromkeys(before, STAMP), before=before) == Accepted(value=1)
    assert [*log.state.replicas.known] == ["semaphore/default/gone"]


def test_resolved_conflict_stays_resolved(monkeypatch: pytest.MonkeyPatch) -> None:
    log = Log()
    first, *later = (
        Conflict(thing=DISK, region="eu", at=at_us, body=None, state=state)
        for at_us, state in ((1, OPEN), (2, SETTLED), (3, SETTLED))
    )
    log.note(conflicts=(first,))
    assert log.take(DecideConflict(conflict=first.id)) == Accepted()
    log.note(conflicts=(first,))
    assert log.state.replicas.conflicts[first.id].state == DECIDED
    assert log.take(DecideConflict(conflict="none")).code == "NOT_FOUND"
    monkeypatch.setattr(rules, "CONFLICTS_MAX", 2)
    log.note(conflicts=tuple(later))
    assert [*log.state.replicas.conflicts] == [conflict.id for conflict in later], "the oldest goes"
