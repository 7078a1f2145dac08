"""States a night as a planning problem.

A run adds its expected load to a machine. Under a limit, it takes the room of a slow run instead.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from statistics import fmean
from typing import Final, NamedTuple

import numpy as np

from analytics.planning.footprints import SEMAPHORE, footprints, observed_peaks, observed_runs
from analytics.planning.hours import Intervals, planned_hours
from analytics.planning.night import Night, NightJob
from analytics.planning.order import Order
from analytics.planning.problem import SLOTS, Floats, Problem, Slots, Task
from analytics.planning.replay import DAY, awaited_runs, nightly_runs

MOVES_COST: Final = 0.1
"""The cost of moving all jobs, as a share of an average job's load."""


class _Times(NamedTuple):
    """A job's fire times and usual ends, by the option of a task that decides them and by run."""

    task: int
    fires: Slots
    ends: Floats


class NightModel:
    """A night's problem, in which a slow run is one at `quantile`. Loads are in `unit`s.

    Attributes:
        start_times: for each movable task, when in the planned day it starts with each option.
        lengths: for each movable task, how long it takes in each night, with its followers.
    """

    def __init__(self, night: Night, quantile: float):
        self._night, self._quantile = night, quantile
        self._jobs = {job.name: job for job in night.jobs}
        self._times: dict[str, list[_Times]] = {}
        self._footprints = footprints(night)
        self._permits = {SEMAPHORE + name: float(count) for name, count in night.permits.items()}
        openings = [job.fires[0] % DAY + job.delays[0] for job in night.jobs if job.delays]
        self._movable, self._opening = max(1, len(openings)), min(openings, default=0)
        self.unit = fmean(fmean(job.demands) for job in night.jobs) or 1.0
        tasks = [*map(self._task, night.jobs)]
        # Jobs that cannot move may already queue for a semaphore. They then simply fill it.
        fixed = Problem(tasks).loads()
        limits = dict(self._permits)
        relief = {name: np.minimum(0, limit - fixed[name]) for name, limit in limits.items()}
        if night.peak:
            limits |= {job.machine: night.peak / self.unit for job in night.jobs}
        order = None if night.reorder else Order(night)
        offsets = relief | self._machine_offsets(tasks, fixed)
        self.problem = Problem(tasks, limits, offsets, order if order and order.binds() else None)
        nightly = dict(sorted(nightly_runs(night), reverse=True))
        self.start_times: dict[int, Slots] = {}
        self.lengths: dict[int, Floats] = {}
        for index in self.problem.movable:
            job = night.jobs[index]
            run = nightly[job.name]
            self.start_times[index] = tasks[index].starts[:, run] - job.fires[run] // DAY * DAY
            self.lengths[index] = self._footprints[job.name].lengths

    def delays(self, plan: Sequence[int]) -> dict[str, int]:
        """Return the delay of each job whose start a plan changes."""
        return {
            job.name: job.delays[option]
            for job, option in zip(self._night.jobs, plan, strict=True)
            if job.delays and (job.delays[option] or job.starts != job.fires)
        }

    def _machine_offsets(
        self, tasks: Sequence[Task], fixed: Mapping[str, Floats]
    ) -> dict[str, Floats]:
        """Add the observed loads, and remove the fixed load outside the hours of movable jobs."""
        offsets = self._observed_loads()
        hours = Intervals(planned_hours(self._night))
        is_outside = np.array([slot not in hours for slot in range(SLOTS)])
        for task in (task for task in tasks if len(task.costs) > 1):
            for name in task.usage:  # a job may have to wait for its upstream beyond its hours
                is_outside[task.slots(name)] = False
        for machine in {job.machine for job in self._night.jobs if job.machine}:
            observed = offsets.get(machine, np.zeros(SLOTS))
            offsets[machine] = np.where(is_outside, -fixed.get(machine, np.zeros(SLOTS)), observed)
        return offsets

    def _observed_loads(self) -> dict[str, Floats]:
        """Return the load of the observed runs that do not move with a workflow."""
        runs: dict[str, list[tuple[float, float, float]]] = defaultdict(list)
        for job in self._night.jobs:
            if job.is_observed and job.machine and not job.workflow:
                runs[job.machine] += observed_runs(job, job.demands)
        return {machine: observed_peaks(own) / self.unit for machine, own in runs.items()}

    def _task(self, job: NightJob) -> Task:
        delays = np.array(job.delays or [0])
        fires = np.add.outer(delays, job.fires)
        starts = np.array(fires if job.delays else [job.starts], float)
        usual = float(np.median(job.durations))
        if job.is_follower:  # it never holds back its upstream, whose task has its load
            self._times[job.name] = [*self._follower_times(job, usual)]
            return Task(fires, np.zeros(1), {})
        awaited = [
            (run, times, index)
            for run in range(len(job.fires) if job.upstream else 0)
            for name, index in awaited_runs(job, run, self._jobs)
            for times in self._times[name]
        ]
        for run, upstream, index in awaited:
            starts[:, run] = np.maximum(starts[:, run], upstream.ends[0, index])
        follows: dict[int, Slots] = {}
        for run, upstream, index in awaited:  # it must wait for the same run, and usually not long
            first = np.maximum(
                np.searchsorted(fires[:, run], upstream.fires[:, index]),
                np.searchsorted(starts[:, run], upstream.ends[:, index]),
            )
            follows[upstream.task] = np.maximum(first, follows.get(upstream.task, 0))
        self._times[job.name] = [_Times(len(self._times), fires, starts + usual)]
        costs = MOVES_COST / self._movable * ((delays != 0) + abs(delays) / DAY) / 2
        if self._night.peak and job.delays:  # late slots cost more, so that the night is packed
            offset = starts[:, 0] - job.fires[0] // DAY * DAY - self._opening
            costs += ((offset + max(1, usual)) ** 3 - offset**3) / DAY
        return Task(np.ceil(starts).astype(np.int64), costs, self._usage(job), follows)

    def _follower_times(self, job: NightJob, usual: float) -> Iterator[_Times]:
        """Yield the times of a follower for each task that it follows, directly or not."""
        by_task = defaultdict(list)
        for times in (times for name in job.upstream for times in self._times[name]):
            by_task[times.task].append(times)
        for task, paths in by_task.items():
            yield _Times(task, paths[0].fires, np.max([each.ends for each in paths], 0) + usual)

    def _usage(self, job: NightJob) -> dict[str, Floats]:
        usage = {}
        for name, loads in ({} if job.workflow else self._footprints[job.name].usage).items():
            if name in self._permits:
                profile = self._slow(loads)
            else:
                profile = (self._slow(loads) if self._night.peak else loads.mean(0)) / self.unit
            if profile.any():
                usage[name] = np.trim_zeros(profile, "b")
        return usage

    def _slow(self, loads: Floats) -> Floats:
        return np.asarray(np.quantile(loads, self._quantile, axis=0, method="higher"))
