"""Spreads out job starts by delaying jobs within their allowed start windows.

A herd is a group of jobs that start in the same minute. Jobs that fire at least once a minute add
the same load to every minute and moving them does not help, so they are counted separately as
steady load.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np
from numpy.typing import NDArray

from engine.core.clock import MINUTE_US
from engine.core.ids import Instant, JobId
from engine.timing.parse import Timing, schedule_of
from engine.timing.shift import keeps_window, shifted

HERD_MIN_STARTS: Final = 3
"""Minimum number of starts in one minute that counts as a herd worth spreading out."""
MINUTES: Final = 7 * 1440
"""Length of the period that the balancer analyzes: one week."""
_MAX_CANDIDATE_DELAYS: Final = 120
"""Maximum number of delays tried per job. Longer windows are sampled at even intervals."""

Counts = NDArray[np.int64]


@dataclass(frozen=True, slots=True, kw_only=True)
class BalancedJob:
    """A job as input to the start time balancer.

    `usual_us` is the typical run duration, or 0 if it is unknown.
    """

    id: JobId
    name: str
    version: int
    timing: Timing
    window_us: int
    usual_us: float = 0.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Move:
    """A proposal to start a job `minutes` later.

    The job's start window shrinks by the same amount, so it still ends at the same time.
    """

    job: BalancedJob
    minutes: int
    timing: Timing

    @property
    def window_us(self) -> int:
        """Length of a job's allowed start window that remains after the proposed delay."""
        return self.job.window_us - self.minutes * MINUTE_US


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Balance:
    """Per-minute load over one week, before and after the proposed moves.

    Attributes:
        start_us: the first minute of the week.
        before, after: starts in each minute, excluding the steady load.
        load_before, load_after: running jobs in each minute, excluding the steady load.
        steady: starts per minute of the jobs that fire at least once a minute.
        moves: the moves that reduce the peaks of simultaneous starts, sorted by job name.
        windows: the number of jobs that have a start window.
        jobs: the number of jobs analyzed.
    """

    start_us: Instant
    before: Counts
    after: Counts
    load_before: Counts
    load_after: Counts
    steady: float
    moves: tuple[Move, ...]
    windows: int
    jobs: int

    @property
    def peak_before(self) -> int:
        """Highest number of starts in one minute with the current schedules."""
        return int(self.before.max(initial=0))


class _WeeklyLoad:
    """Per-minute counts of starts and running jobs, updated as jobs are added and removed."""

    def __init__(self) -> None:
        self.starts = np.zeros(MINUTES, dtype=np.int64)
        self.load = np.zeros(MINUTES, dtype=np.int64)

    def add(self, minutes: Counts, length: int, sign: int) -> None:
        np.add.at(self.starts, minutes, sign)
        for offset in range(length):
            np.add.at(self.load, (minutes + offset) % MINUTES, sign)


def balance(jobs: Iterable[BalancedJob], start_us: Instant) -> Balance:
    """Propose delays that spread out job starts in the week that begins at `start_us`.

    Each move keeps every fire time inside its window and reduces the busiest minute in which the
    job starts. No minute ends up with more starts or more running jobs than the previous peak.
    """
    everyone = list(jobs)
    week, steady, fires = _WeeklyLoad(), 0.0, dict[JobId, Counts]()
    for job in everyone:
        start_minutes = _start_minutes(job, start_us)
        if isinstance(start_minutes, float):
            steady += start_minutes
        elif len(start_minutes):
            fires[job.id] = start_minutes
            week.add(start_minutes, _run_minutes(job), 1)
    before, load_before = week.starts.copy(), week.load.copy()
    movable = [job for job in everyone if job.window_us >= MINUTE_US and job.id in fires]
    moves = []
    # Move the jobs with the narrowest windows first, because they have the fewest options.
    for job in sorted(movable, key=lambda job: (job.window_us, job.name, job.id)):
        move = _apply_best_move(job, fires[job.id], week, int(load_before.max(initial=0)), start_us)
        if move is not None:
            moves.append(move)
    return Balance(
        start_us=start_us,
        before=before,
        after=week.starts,
        load_before=load_before,
        load_after=week.load,
        steady=steady,
        moves=tuple(sorted(moves, key=lambda move: (move.job.name, move.job.id))),
        windows=len(movable),
        jobs=len(everyone),
    )


def _start_minutes(job: BalancedJob, start_us: Instant) -> Counts | float:
    """Return the minutes of the week in which a job starts.

    For a job that fires at least once a minute, return its starts per minute instead.
    """
    schedule = schedule_of(job.timing, job.id)
    end_us = start_us + MINUTES * MINUTE_US
    count = schedule.count(start_us - 1, end_us - 1)
    if count >= MINUTES:
        return count / MINUTES
    fires = schedule.between(start_us - 1, end_us - 1)
    return (np.array(fires, dtype=np.int64) - start_us) // MINUTE_US


def _run_minutes(job: BalancedJob) -> int:
    """Return how many minutes a typical run spans, limited to between one minute and a day."""
    return int(min(1440, max(1, -(-job.usual_us // MINUTE_US))))


def _apply_best_move(
    job: BalancedJob, minutes: Counts, week: _WeeklyLoad, load_most: int, start_us: Instant
) -> Move | None:
    """Find the best delay within a job's allowed start window, and apply it to `week`."""
    crowd = int(week.starts[minutes].max())
    if crowd < HERD_MIN_STARTS:
        return None
    length = _run_minutes(job)
    week.add(minutes, length, -1)
    chosen: tuple[int, Timing, Counts] | None = None
    for later in _candidate_delays(job.window_us):
        delayed_minutes = (minutes + later) % MINUTES
        fuller = int(week.starts[delayed_minutes].max()) + 1
        if fuller >= crowd or _peak_load_at(week, delayed_minutes, length) + 1 > load_most:
            continue
        moved = shifted(job.timing, later)
        if moved and keeps_window(job.timing, moved, job.id, job.window_us, start_us):
            chosen, crowd = (later, moved, delayed_minutes), fuller
            if fuller == 1:
                break
    week.add(chosen[2] if chosen else minutes, length, 1)
    return Move(job=job, minutes=chosen[0], timing=chosen[1]) if chosen else None


def _candidate_delays(window_us: int) -> Sequence[int]:
    """Minutes by which a job's start time could be shifted, the smallest shift first."""
    most = window_us // MINUTE_US
    step = -(-most // _MAX_CANDIDATE_DELAYS)
    return range(1, most + 1, max(1, step))


def _peak_load_at(week: _WeeklyLoad, start_minutes: Counts, length: int) -> int:
    return max(int(week.load[(start_minutes + offset) % MINUTES].max()) for offset in range(length))
