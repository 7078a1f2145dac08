"""A trial: one run of a chaos experiment, with its measurements and its result."""

from __future__ import annotations

from typing import Final, NamedTuple

from engine.core.ids import Instant
from engine.core.value import Record

RUNS: Final = "running"
HELD: Final = "held"
BROKEN: Final = "broken"
UNKNOWN: Final = "unknown"
"""The verdict of a trial that ran, but whose observations were inconclusive."""
STOPPED: Final = "stopped"
NOTES_MAX: Final = 20


class Note(NamedTuple):
    """A timestamped note about something that happened during a chaos experiment."""

    at_us: Instant
    text: str


class Measured(Record, frozen=True, kw_only=True):
    """The outcomes of the runs that were due in a period that a chaos experiment measures.

    Attributes:
        runs: finished runs, including the `failed` ones and those that were tried `again`.
        missed: scheduled times that were recorded as missed.
        late_us: the 99th percentile of the lateness of scheduled runs.
        skipped: runs that were skipped or cancelled, unless they are `missed` or `excluded`.
        unrecorded: scheduled times that the scheduler has passed and that have no record.
        open: unfinished runs, and scheduled times that the scheduler has yet to decide.
        excluded: scheduled times that a pause, a policy or a placement kept from running here.
    """

    runs: int = 0
    failed: int = 0
    missed: int = 0
    again: int = 0
    late_us: int = 0
    skipped: int = 0
    unrecorded: int = 0
    open: int = 0
    excluded: int = 0

    @property
    def due(self) -> int:
        """The number of runs in a measured period that should have succeeded."""
        return self.runs + self.missed + self.skipped + self.unrecorded + self.open


class Trial(Record, frozen=True, kw_only=True):
    """The latest run of a chaos experiment. Its fault lasts from `begun_us` to `until_us`.

    `verdict` is empty if the experiment has never run. `asked_us` and `halted_us` are the times of
    the latest requests to start and to stop it.
    """

    begun_us: Instant = 0
    until_us: Instant = 0
    ended_us: Instant = 0
    verdict: str = ""
    before: Measured = Measured()
    during: Measured = Measured()
    notes: tuple[Note, ...] = ()
    asked_us: Instant = 0
    halted_us: Instant = 0


def node_of(trial: Trial) -> str:
    """Return the node that a chaos experiment run targets: the first word of its first note."""
    return trial.notes[0].text.partition(" ")[0] if trial.notes else ""
