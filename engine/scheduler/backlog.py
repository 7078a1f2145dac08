"""Backlogs: missed fire times that all run, one after another, without overlapping.

A job that runs everything it missed and forbids overlap gets a backlog. Due fire times start oldest
first, each when the previous run ends, and new ones join the end. A job that takes longer than its
period would never be on time again. So if it fails to catch up for a while, the fire times that
would have overlapped even without an outage are skipped. A job with `covers` that queues its
runs skips none, because each of its periods must get a run.

Backlogs are not in the replicated state, where a queued fire time is simply undecided. A new leader
builds its own.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from engine.core.clock import SECOND_US
from engine.core.ids import Instant
from engine.model.jobs.job import Concurrency, JobSpec, MissedRunPolicy
from engine.model.runs.execution import Execution
from engine.timing.schedule import Schedule

ON_TIME_US: Final = SECOND_US
"""A fire time counts as on time if it is planned within this delay and no other is due."""

BACKLOG_GROWTH_US_MAX: Final = 60 * SECOND_US
"""How much further a job may fall behind before its backlog starts skipping fire times."""

OVERLAP: Final = "concurrency: the run before takes longer than to this fire time"


class Backlog(NamedTuple):
    """A job's backlog, created at `since_us` when the job was `late_us` behind.

    Fire times up to `until_us`, the end of its last run, came due while the job was busy. `free_us`
    is when that run would have ended if it had started on time.
    """

    since_us: Instant
    late_us: int
    until_us: Instant
    free_us: Instant = 0

    def should_skip(self, fire_us: Instant, now: Instant) -> bool:
        """Return whether to skip a fire time that overlaps, because the job is not catching up.

        A job counts as catching up if it gains one second in every two.
        """
        hoped_us = self.late_us + BACKLOG_GROWTH_US_MAX - (now - self.since_us) // 2
        return fire_us < self.free_us and now - fire_us > hoped_us


def runs_backlog_serially(spec: JobSpec) -> bool:
    """Return whether a job runs its missed fire times one after another."""
    return (
        spec.missed_run_policy is MissedRunPolicy.EXECUTE_ALL
        and not spec.runs_elsewhere
        and spec.concurrency is not Concurrency.ALLOW
    )


def backlog_of(
    existing: Backlog | None, schedule: Schedule, first: Instant, now: Instant, *, is_busy: bool
) -> Backlog | None:
    """Return the backlog that a fire time belongs to; None if it is planned normally.

    Args:
        existing: the job's existing backlog, if any.
        schedule: the job's schedule.
        first: the job's next fire time, which is due.
        now: the current time, in microseconds UTC.
        is_busy: whether the job has an unfinished run.
    """
    if existing is not None and (is_busy or first <= existing.until_us):
        return existing
    following = schedule.next_after(first)
    if now - first >= ON_TIME_US or (following is not None and following <= now):
        return Backlog(now, now - first, now)
    return None


def backlog_after_run(line: Backlog, execution: Execution, now: Instant) -> Backlog:
    """Update a job's backlog for a run whose end the leader learns of at `now`.

    The run's duration is measured up to `now`, since that is how long the next one had to wait. For
    a run that was lost and sent again, only the last attempt counts; the time before it was the
    outage.
    """
    was_lost = execution.attempt - execution.failures > 1
    began = execution.attempt_started_us if was_lost else execution.started_us
    took_us = max(0, now - began) if began else 0
    return line._replace(until_us=now, free_us=execution.scheduled_us + took_us)
