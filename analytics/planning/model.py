"""States a night as a planning problem.

A run adds its expected load to a machine. Under a limit, it takes the room of a slow run instead.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import pairwise
from math import ceil, floor
from statistics import fmean
from typing import Final, NamedTuple

import numpy as np

from analytics.planning.night import Night, NightJob
from analytics.planning.order import Order
from analytics.planning.problem import SLOTS, Floats, Problem, Slots, Task
from analytics.planning.replay import DAY, awaited_runs, loads_of

MOVES_COST: Final = 0.1
"""The cost of moving all jobs, as a share of an average job's load."""
SEMAPHORE: Final = "the semaphore "


class _Times(NamedTuple):
    """The index of a job's task, and its fire times and usual ends by option and run."""

    task: int
    fires: Slots
    ends: Floats


class NightModel:
    """A night's problem, in which a slow run is one at `quantile`. Loads are in `unit`s."""

    def __init__(self, night: Night, quantile: float):
        self._night, self._quantile = night, quantile
        self._jobs = {job.name: job for job in night.jobs}
        self._times: dict[str, _Times] = {}
        openings = [job.fires[0] % DAY + job.delays[0] for job in night.jobs if job.delays]
        self._movable, self._opening = max(1, len(openings)), min(openings, default=0)
        self.unit = fmean(fmean(job.demands) for job in night.jobs) or 1.0
        tasks = [*map(self._task, night.jobs)]
        # Jobs that cannot move may already queue for a semaphore. They then simply fill it.
        fixed = Problem(tasks).loads()
        limits = {SEMAPHORE + name: float(permits) for name, permits in night.permits.items()}
        relief = {name: np.minimum(0, limit - fixed[name]) for name, limit in limits.items()}
        if night.peak:
            limits |= {job.machine: night.peak / self.unit for job in night.jobs}
        order = None if night.reorder else Order(night)
        offsets = relief | self._observed_loads()
        self.problem = Problem(tasks, limits, offsets, order if order and order.binds() else None)

    def _observed_loads(self) -> dict[str, Floats]:
        """Return each slot's peak of the observed runs, in which consecutive ones do not add up."""
        spans: dict[str, list[tuple[float, float, float]]] = defaultdict(list)
        for job in self._night.jobs:
            if job.is_observed and job.machine:
                demands = np.resize(job.demands, len(job.starts)) / self.unit
                ends = np.add(job.starts, job.durations)
                spans[job.machine] += zip(job.starts, ends, demands, strict=True)
        loads = {machine: np.zeros(SLOTS) for machine in spans}
        for machine, peaks in loads.items():
            for (start, load), (end, _) in pairwise(loads_of(spans[machine]).items()):
                slots = np.arange(floor(start), ceil(end)) % SLOTS
                peaks[slots] = np.maximum(peaks[slots], load)
        return loads

    def _task(self, job: NightJob) -> Task:
        delays = np.array(job.delays or [0])
        fires = np.add.outer(delays, job.fires)
        starts = np.array(fires if job.delays else [job.starts], float)
        awaited = [
            (run, self._times[name], index)
            for run in range(len(job.fires) if job.upstream else 0)
            for name, index in awaited_runs(job, run, self._jobs)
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
        usual = float(np.median(job.durations))
        self._times[job.name] = _Times(len(self._times), fires, starts + usual)
        costs = MOVES_COST / self._movable * ((delays != 0) + abs(delays) / DAY) / 2
        if self._night.peak and job.delays:  # late slots cost more, so that the night is packed
            offset = starts[:, 0] - job.fires[0] // DAY * DAY - self._opening
            costs += ((offset + max(1, usual)) ** 3 - offset**3) / DAY
        return Task(np.ceil(starts).astype(np.int64), costs, self._usage(job), follows)

    def _usage(self, job: NightJob) -> dict[str, Floats]:
        is_running = np.c_[job.durations] > np.arange(ceil(min(DAY, max(job.durations))))
        usage = {SEMAPHORE + name: self._slow(is_running.astype(float)) for name in job.semaphores}
        if job.machine and any(job.demands) and not job.is_observed:
            loads = is_running * np.c_[job.demands] / self.unit
            usage[job.machine] = self._slow(loads) if self._night.peak else loads.mean(axis=0)
        return usage

    def _slow(self, loads: Floats) -> Floats:
        profile: Floats = np.quantile(loads, self._quantile, axis=0, method="higher")
        return profile[: max(1, np.count_nonzero(profile))]
