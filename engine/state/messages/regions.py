"""Regions: what this one promised and accepted, and which shared jobs it runs."""

from __future__ import annotations

from engine.core.ids import JobId
from engine.federation.assignments import Handoff, HandoffChange
from engine.federation.register import Ballot, Register
from engine.state.messages import Command, Event

FEATURE = "regions that share jobs"


class NoteRegister(Command, frozen=True, kw_only=True):
    """This region promised or accepted something, and will answer for it."""

    LEVEL = 3
    FEATURE = FEATURE
    IS_AUTOMATIC = True

    epoch: int
    register: Register


class ChangeHandoffs(Command, frozen=True, kw_only=True):
    """Stores the assignments of shared jobs, and starts or stops running them in this region."""

    LEVEL = 4
    FEATURE = "handoffs between regions"
    IS_AUTOMATIC = True

    epoch: int
    ballot: Ballot
    changes: dict[JobId, HandoffChange]


class ClearHandoffs(Command, frozen=True, kw_only=True):
    """Deletes all assignments, because this cluster no longer hands jobs to other regions."""

    LEVEL = 4
    FEATURE = ChangeHandoffs.FEATURE
    IS_AUTOMATIC = True

    epoch: int


class HandoffsChanged(Event, frozen=True, kw_only=True):
    """This region's records of these jobs changed. None stands for a deleted record."""

    handoffs: dict[JobId, Handoff | None]


class RegisterNoted(Event, frozen=True, kw_only=True):
    """What the regions agree on may have changed."""

    register: Register
