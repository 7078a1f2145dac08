"""Commands and events for consensus between regions and for handoffs of shared jobs."""

from __future__ import annotations

from engine.core.ids import JobId
from engine.federation.assignments import Handoff, HandoffChange
from engine.federation.register import Ballot, Register
from engine.state.messages import Command, Event


class NoteRegister(Command, frozen=True, kw_only=True):
    """Durably record what this region promised or accepted in the consensus between regions."""

    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    register: Register


class ChangeHandoffs(Command, frozen=True, kw_only=True):
    """Store the assignments of shared jobs, and start or stop running them in this region."""

    LEVEL = 4
    IS_AUTOMATIC = True

    epoch: int
    ballot: Ballot
    changes: dict[JobId, HandoffChange]


class ClearHandoffs(Command, frozen=True, kw_only=True):
    """Delete all assignments, because this cluster no longer hands jobs to other regions."""

    LEVEL = 4
    IS_AUTOMATIC = True

    epoch: int


class HandoffsChanged(Event, frozen=True, kw_only=True):
    """This region's handoff records of shared jobs changed. None means a deleted record."""

    handoffs: dict[JobId, Handoff | None]


class RegisterNoted(Event, frozen=True, kw_only=True):
    """This region's record of the consensus between regions was updated."""

    register: Register
