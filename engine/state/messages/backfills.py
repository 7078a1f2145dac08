"""Commands and events of backfills, which run a job's past fire times in order."""

from __future__ import annotations

from collections.abc import Iterable

from msgspec import field

from engine.core.ids import Instant
from engine.guard.need import Need, StateLookup, needs_on_job
from engine.model.jobs.job import Document
from engine.model.runs.backfill import Backfill
from engine.state.event_documents import EventContext
from engine.state.messages import Command, Event


class StartBackfill(Command, frozen=True, kw_only=True):
    """Start running a job's past fire times, beginning at the backfill's cursor.

    The fire times were computed for the job's schedule `generation`, as in `EnableJob`.
    """

    ABOUT = "backfill.job_id"
    LEVEL = 1
    NEEDS = "backfill:create"
    JOB = "backfill.job_id"

    backfill: Backfill
    generation: int = 0


class BeginBackfill(Command, frozen=True, kw_only=True):
    """Start runs for a backfill's next fire times. Each is listed with the fire time after it."""

    ABOUT = "id"
    IS_AUTOMATIC = True
    IS_TIMED = True

    epoch: int
    id: str
    fires: tuple[tuple[Instant, Instant | None], ...]
    moved: dict[Instant, Instant] = field(default_factory=dict)
    """The original times of those fire times that a calendar or a trial has moved."""


class CancelBackfill(Command, frozen=True, kw_only=True):
    """Cancel a backfill, so that it starts no more runs."""

    ABOUT = "id"
    LEVEL = 1

    id: str

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require `backfill:delete` in the namespace of the backfill's job."""
        jobs = (
            known.job(backfill.job_id) for backfill in known.backfills() if backfill.id == self.id
        )
        yield from needs_on_job("backfill:delete", next(jobs, None))


class BackfillStarted(Event, frozen=True, kw_only=True):
    """A backfill has started."""

    KINDS = ("backfill",)

    backfill: Backfill

    def to_document(self, reading: EventContext) -> Document:
        return _progress(self.backfill, reading)


class BackfillAdvanced(Event, frozen=True, kw_only=True):
    """A backfill passed one more fire time. Unless that was already done, its run follows."""

    id: str
    next_us: Instant | None
    begun: bool = True


class BackfillEnded(Event, frozen=True, kw_only=True):
    """A backfill was stopped before all of its fire times had run."""

    KINDS = ("backfill",)

    backfill: Backfill

    def to_document(self, reading: EventContext) -> Document:
        return _progress(self.backfill, reading)


def _progress(backfill: Backfill, reading: EventContext) -> Document:
    description = f"{backfill.total:,} fire times, {backfill.begun:,} begun: {backfill.state}"
    description += f", {backfill.reason}" if backfill.reason else ""
    return reading.with_actor("backfill", description) | reading.job(backfill.job_id)
