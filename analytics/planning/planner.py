"""Plans a night: states it as a problem, solves that, and judges the result by a replay.

A run adds to a machine's expected load with the chance that it is still running. Limits and
deadlines must also hold for slow runs.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import ceil, inf
from pathlib import Path
from statistics import fmean
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from analytics.planning.night import Night, NightJob, NightPlan, Replay
from analytics.planning.problem import Floats, Problem, Slots, Task
from analytics.planning.replay import DAY, awaited_runs, replay
from analytics.planning.solver import solve

SLOW_QUANTILE: Final = 0.9
GAIN_MIN: Final = 0.1
MOVES_COST: Final = 0.1
"""What moving all jobs costs, as a share of an average job's load."""
_SEMAPHORE: Final = "the semaphore "


def serve(_folder: Path, night: Night) -> Iterator[NightPlan]:
    """Plan in a helper process."""
    yield plan_night(night)


def plan_night(night: Night) -> NightPlan:
    """Return the best plan, if it is worth its moves."""
    before = replay(night, {})
    if not any(job.delays for job in night.jobs):
        return NightPlan(before=before, after=before)
    model = _Model(night)
    if model.conflicts:
        return NightPlan(before=before, after=before, conflicts=model.conflicts)
    problem = model.problem()
    if stuck := [
        job for job, last in zip(night.jobs, problem.latest_plan(), strict=True) if last < 0
    ]:
        conflict = f"{stuck[-1].name} cannot start early enough for the jobs that depend on it."
        return NightPlan(before=before, after=before, conflicts=[conflict])
    plan, bound = solve(problem, night.seconds)
    if exceeded := problem.exceeded(plan):
        opening = "No plan keeps" if bound == inf else "No plan was found in time that keeps"
        conflicts = [f"{opening} {model.describe(name)}." for name in exceeded]
        return NightPlan(before=before, after=before, conflicts=conflicts)
    delays = {
        job.name: options[index]
        for job, options, index in zip(night.jobs, model.options, plan, strict=True)
        if options and (options[index] or job.starts != job.fires)
    }
    after = replay(night, delays)
    if not _is_worthwhile(night, before, after):
        delays, after = {}, before
    peak = sum(peak for name, peak in problem.peaks(plan).items() if name in before.peaks)
    return NightPlan(
        before=before,
        after=after,
        delays=delays,
        peak=model.unit * peak,
        bound=0 if night.peak else model.unit * max(0, bound - MOVES_COST),
    )


def _is_worthwhile(night: Night, before: Replay, after: Replay) -> bool:
    """Return whether a plan gains enough, or the present start times break a constraint."""
    if any(job.delays and 0 not in job.delays for job in night.jobs):
        return True
    if any(after.deadlines[name] >= share + GAIN_MIN for name, share in before.deadlines.items()):
        return True
    if night.peak is None:
        old, new = (sum(map(max, _by_weekday(side))) for side in (before, after))
        return new <= (1 - GAIN_MIN) * old
    first = min(job.fires[0] % DAY for job in night.jobs if job.delays)
    is_above = max(map(max, _by_weekday(before))) > night.peak
    return is_above or max(after.ends) - first <= (1 - GAIN_MIN) * (max(before.ends) - first)


def _by_weekday(result: Replay) -> list[list[float]]:
    return [[fmean(peaks[day::7]) for day in range(7)] for peaks in result.peaks.values()]


class _Times(NamedTuple):
    """A job's times by option and run. `ends` are those of a usual and of a slow night.

    `overrun` is how much later than usual it ends if it and the jobs before it are slow.
    """

    task: int
    fires: Slots
    ends: Floats
    overrun: float


class _Model:
    """The tasks of a night. `options` has the delays of each job that meet its deadlines."""

    def __init__(self, night: Night):
        self._night, self._jobs = night, {job.name: job for job in night.jobs}
        self._times: dict[str, _Times] = {}
        self._movable = sum(bool(job.delays) for job in night.jobs)
        self._opening = min(
            job.fires[0] % DAY + min(job.delays) for job in night.jobs if job.delays
        )
        self.unit = fmean(job.demand for job in night.jobs) or 1.0
        self.options: list[list[int]] = []
        self.conflicts: list[str] = []
        self._tasks = [*map(self._task, night.jobs)]

    def problem(self) -> Problem:
        night = self._night
        # Jobs that cannot move may already queue for a semaphore. They then simply fill it.
        fixed = Problem(self._tasks).loads()
        limits = {_SEMAPHORE + name: float(permits) for name, permits in night.permits.items()}
        relief = {name: np.minimum(0, limit - fixed[name]) for name, limit in limits.items()}
        if night.peak:
            limits |= {job.machine: night.peak / self.unit for job in night.jobs}
        return Problem(self._tasks, limits, relief)

    def describe(self, resource: str) -> str:
        """Name a limit, and the constraints with which it conflicts."""
        pairs = zip(self._night.jobs, self._tasks, strict=True)
        users = [job for job, task in pairs if resource in task.usage]
        permits = self._night.permits.get(resource.removeprefix(_SEMAPHORE))
        others = ["the hours in which its jobs may start"]
        others += sorted({f"the deadline {name}" for job in users for name in job.deadlines})
        if fixed := [job.name for job in users if not job.delays]:
            others.append(f"the jobs that cannot move, such as {fixed[0]}")
        return (
            f"{resource} at or below {permits or self._night.peak:g}, given {' and '.join(others)}"
        )

    def _task(self, job: NightJob) -> Task:
        durations, delays = np.minimum(job.durations, DAY), np.array(job.delays or [0])
        usual, slow = np.quantile(durations, [0.5, SLOW_QUANTILE], method="higher")
        awaited = [
            (run, self._times[name], index)
            for run in range(len(job.fires) if job.upstream else 0)
            for name, index in awaited_runs(job, run, self._jobs)
        ]
        ready = np.full((len(job.fires), 2), -inf)  # at the earliest, on a usual and a slow night
        for run, upstream, index in awaited:
            ready[run] = np.maximum(ready[run], upstream.ends[0, index])
        wait = max((other.overrun for _, other, _ in awaited if len(other.ends) > 1), default=0)
        due = np.add.outer(delays, job.fires if job.delays else job.starts)
        starts = np.maximum(np.add.outer(due, [0, wait]), ready)
        ends = starts + np.array([usual, slow])
        allowed = self._in_time(job, ends[..., 1])
        delays, starts = delays[allowed], starts[allowed]
        fires = np.add.outer(delays, job.fires)
        self._times[job.name] = _Times(len(self._times), fires, ends[allowed], wait + slow - usual)
        self.options.append(delays.tolist() if job.delays else [])
        follows: dict[int, Slots] = {}
        for run, upstream, index in awaited:  # it must wait for the same run, and usually not long
            first = np.maximum(
                np.searchsorted(fires[:, run], upstream.fires[:, index]),
                np.searchsorted(starts[:, run, 0], upstream.ends[:, index, 0]),
            )
            follows[upstream.task] = np.maximum(first, follows.get(upstream.task, 0))
        block = np.ones(max(1, ceil(slow)))
        usage = {_SEMAPHORE + name: block for name in job.semaphores}
        if job.machine and job.demand:
            running = (durations[:, None] > np.arange(ceil(durations.max()))).mean(axis=0)
            usage[job.machine] = job.demand / self.unit * (block if self._night.peak else running)
        costs = MOVES_COST / self._movable * ((delays != 0) + abs(delays) / DAY) / 2
        if self._night.peak and job.delays:  # late slots cost more, so that the night is packed
            offset = starts[:, 0, 1] - job.fires[0] // DAY * DAY - self._opening
            costs += ((offset + slow) ** 3 - offset**3) / DAY
        return Task(np.ceil(starts[..., 0]).astype(np.int64), costs, usage, follows)

    def _in_time(self, job: NightJob, ends: Floats) -> NDArray[np.bool_]:
        """Return which of a job's options meet its deadlines, and note those that none meets."""
        allowed = np.ones(len(ends), bool)
        for name, times in job.deadlines.items() if job.delays else ():
            if (in_time := (ends <= times).all(axis=1)).any():
                allowed &= in_time
            else:
                self.conflicts.append(
                    f"A slow run of {job.name} misses the deadline {name} at every allowed start."
                )
        return allowed
