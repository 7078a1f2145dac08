"""Spreads out job starts by delaying jobs within their allowed start windows.

A herd is a group of jobs that start in the same minute. Jobs that fire at least once a minute add
the same load to every minute and moving them does not help, so they are counted separately as
steady load.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import cache
from typing import Final

import numpy as np
from numpy.typing import NDArray

from analytics.planning.placement import place
from analytics.planning.problem import SLOTS, Problem, Task
from engine.core.clock import DAY_US, MINUTE_US
from engine.core.ids import Instant, JobId
from engine.timing.parse import Timing, schedule_of
from engine.timing.shift import keeps_window, shifted

HERD_MIN_STARTS: Final = 3
"""Minimum number of starts in one minute that counts as a herd worth spreading out."""
_MAX_CANDIDATE_DELAYS: Final = 120
"""Maximum number of delays tried per job. Longer windows are sampled at even intervals."""

Counts = NDArray[np.int64]


@dataclass(frozen=True, slots=True, kw_only=True)
class BalancedJob:
    """A job as input to the start time balancer.

    `usual_us` is the typical run duration, or 0 if it is unknown. A job that is not selected is
    avoided, but neither moved nor counted. `planned_start` gives the start of a fire time's run.
    """

    id: JobId
    name: str
    version: int
    timing: Timing
    window_us: int
    usual_us: float = 0.0
    delay_max_us: int = DAY_US
    is_selected: bool = True
    planned_start: Callable[[Instant], Instant] = int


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


def balance(jobs: Iterable[BalancedJob], start_us: Instant) -> Balance:
    """Propose delays that spread out job starts in the week that begins at `start_us`.

    Each move keeps every fire time inside its window, and no peak rises. The solver is not used,
    because the result must be the same when it is applied.
    """
    everyone, steady = sorted(jobs, key=lambda job: job.name), 0.0
    fires: dict[BalancedJob, Counts] = {}
    week, starts = (start_us - 1, start_us + SLOTS * MINUTE_US - 1), np.zeros(SLOTS, np.int64)
    for job in everyone:
        schedule = schedule_of(job.timing, job.id)
        if (count := schedule.count(*week)) >= SLOTS:
            steady += job.is_selected * count / SLOTS
        elif count:
            times = np.array([*map(job.planned_start, schedule.between(*week))])
            fires[job] = (times - start_us) // MINUTE_US % SLOTS
            np.add.at(starts, fires[job], 1)
    movable = {job for job in fires if job.is_selected and job.window_us >= MINUTE_US}
    crowded = {job for job in movable if starts[fires[job]].max() >= HERD_MIN_STARTS}
    delays = cache(_delays)
    options = {
        job: delays(
            job.timing, min(job.window_us, job.delay_max_us) if job in crowded else 0, start_us
        )
        for job in fires
    }
    problem = Problem([_task(job, fires[job], [*options[job]]) for job in fires])
    plan, present = place(problem), [0] * len(fires)
    old, new = problem.peaks(present), problem.peaks(plan)
    if old == new or any(new[name] > peak for name, peak in old.items()):
        plan = present
    before, after = problem.loads(present), problem.loads(plan)
    chosen = {job: [*options[job]][index] for job, index in zip(fires, plan, strict=True) if index}
    return Balance(
        start_us=start_us,
        before=before["starts"].astype(np.int64),
        after=after["starts"].astype(np.int64),
        load_before=before["load"].astype(np.int64),
        load_after=after["load"].astype(np.int64),
        steady=steady,
        moves=tuple(
            Move(job=job, minutes=delay, timing=options[job][delay])
            for job, delay in chosen.items()
        ),
        windows=len(movable),
        jobs=sum(job.is_selected for job in everyone),
    )


def _task(job: BalancedJob, minutes: Counts, delays: list[int]) -> Task:
    start, run = np.ones(1), np.ones(int(min(1440, max(1, -(-job.usual_us // MINUTE_US)))))
    own = {"starts": start, "load": run} if job.is_selected else {}
    costs = np.array(delays) / SLOTS**2
    return Task(np.add.outer(delays, minutes), costs, {"all starts": start, "all load": run, **own})


def _delays(timing: Timing, window_us: int, start_us: Instant) -> dict[int, Timing]:
    """Return the schedule for each number of minutes by which a job may be delayed."""
    most = window_us // MINUTE_US
    return {0: timing} | {
        delay: moved
        for delay in range(1, most + 1, max(1, -(-most // _MAX_CANDIDATE_DELAYS)))
        if (moved := shifted(timing, delay))
        and keeps_window(timing, moved, "", window_us, start_us)
    }
