"""Backfills, which run past fire times of a job now, a few at a time.

A backfill stores time ranges and a cursor rather than a list, so a year of fire times takes as much
space as one.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass, replace
from enum import StrEnum

from engine.core.ids import Instant, JobId
from engine.timing.schedule import BoundedSchedule, Schedule, Span


class BackfillState(StrEnum):
    """The state of a backfill: running, done or cancelled."""

    RUNNING = "running"
    DONE = "done"
    CANCELLED = "cancelled"


@dataclass(frozen=True, slots=True, kw_only=True)
class Backfill:
    """A backfill of a job and its progress. All times are microseconds UTC.

    Attributes:
        spans: ascending time ranges, each including its start and excluding its end.
        total: the number of fire times in the ranges when the backfill was requested.
        next_us: the first fire time that has not been started; None when all have.
        begun, succeeded, failed: counts of the fire times that were started, and of their outcomes.
        Cancelled and unknown runs count as failed.
        parallel: the maximum number of concurrent runs, within the job's own concurrency limit.
        ended_us: when the backfill finished or was cancelled; None until then.
        skips_done: whether a fire time that succeeds meanwhile is taken out of the backfill.
    """

    id: str
    job_id: JobId
    spans: tuple[Span, ...]
    total: int
    next_us: Instant | None
    parallel: int = 1
    begun: int = 0
    succeeded: int = 0
    failed: int = 0
    state: BackfillState = BackfillState.RUNNING
    reason: str = ""
    note: str = ""
    by: str = ""
    started_us: Instant = 0
    ended_us: Instant | None = None
    skips_done: bool = False

    @property
    def open(self) -> int:
        """The number of the backfill's runs that have been started and have not finished."""
        return self.begun - self.succeeded - self.failed

    def ended_if_done(self, at: Instant) -> Backfill:
        """Return the backfill, marked as done if it has no run left to start or wait for."""
        is_done = self.state is BackfillState.RUNNING and self.next_us is None and not self.open
        return replace(self, state=BackfillState.DONE, ended_us=at) if is_done else self

    def will_run(self, work: str) -> bool:
        """Return whether some work belongs to a fire time that the backfill has yet to start."""
        job_id, _, fire = work.partition("/")[0].partition("@")
        if job_id != self.job_id or self.state is not BackfillState.RUNNING or self.next_us is None:
            return False
        return any(max(start, self.next_us) <= int(fire) < end for start, end in self.spans)

    def fires(self, schedule: Schedule) -> Schedule:
        """Return the job's schedule restricted to the backfill's time ranges."""
        return BoundedSchedule(schedule, self.spans)


def clip_spans(spans: tuple[Span, ...], start: Instant, end: Instant) -> tuple[Span, ...]:
    """Return the parts of the time ranges that lie within start <= t < end."""
    first = bisect_right([span[1] for span in spans], start)
    pairs = [(max(a, start), min(b, end)) for a, b in spans[first:]]
    return tuple((a, b) for a, b in pairs if a < b)
