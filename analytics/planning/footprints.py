"""What a job uses after its start, together with the steps and followers that move with it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import pairwise
from math import ceil, floor
from typing import Final

import numpy as np

from analytics.planning.night import Night, NightJob
from analytics.planning.problem import SLOTS, Floats
from analytics.planning.replay import DAY, NIGHTS, loads_of

SEMAPHORE: Final = "the semaphore "


class Footprint:
    """The use of each machine and semaphore, with a row for each night and a column for each slot.

    Attributes:
        lengths: for each night, how long after the start the last of its runs ends.
    """

    def __init__(self) -> None:
        self.usage: dict[str, Floats] = {}
        self.lengths: Floats = np.zeros(NIGHTS)

    def add(self, resource: str, loads: Floats, offsets: Floats | None = None) -> None:
        """Add the loads of some nights, which are repeated to fill all, `offsets` slots later."""
        shifts = np.zeros(NIGHTS) if offsets is None else np.minimum(DAY, offsets.round())
        columns = np.add.outer(shifts.astype(int), np.arange(loads.shape[1]))
        total = self.usage.get(resource, np.zeros((NIGHTS, 0)))
        total = np.pad(total, ((0, 0), (0, max(0, columns.max() + 1 - total.shape[1]))))
        total[np.c_[:NIGHTS], columns] += np.resize(loads, (NIGHTS, loads.shape[1]))
        self.usage[resource] = total


def footprints(night: Night) -> dict[str, Footprint]:
    """Return the footprint of each job, except for steps and followers, which are part of another.

    A follower of several jobs is part of the one that now ends last.
    """
    jobs, steps = {job.name: job for job in night.jobs}, defaultdict(list)
    for job in night.jobs:
        steps[job.workflow].append(job)
    found: dict[str, Footprint] = {}
    leaders: dict[str, str] = {}
    ends: dict[str, Floats] = {}
    for job in (job for job in night.jobs if not job.workflow):
        own = _own_footprint(job, steps[job.name])
        if not job.is_follower:
            found[job.name], leaders[job.name], ends[job.name] = own, job.name, own.lengths
            continue
        last = max(job.upstream, key=lambda up: jobs[leaders[up]].fires[0] + np.median(ends[up]))
        leader = leaders[job.name] = leaders[last]
        offsets = np.max([ends[name] for name in job.upstream if leaders[name] == leader], axis=0)
        for resource, loads in own.usage.items():
            found[leader].add(resource, loads, offsets)
        ends[job.name] = offsets + own.lengths
        found[leader].lengths = np.maximum(found[leader].lengths, ends[job.name])
    return found


def observed_peaks(runs: Iterable[tuple[float, float, float]]) -> Floats:
    """Return each slot's peak of runs, in which consecutive ones do not add up.

    The runs are given as start, end and demand.
    """
    peaks = np.zeros(SLOTS)
    for (start, load), (end, _) in pairwise(loads_of(runs).items()):
        slots = np.arange(floor(start), ceil(end)) % SLOTS
        peaks[slots] = np.maximum(peaks[slots], load)
    return peaks


def observed_runs(job: NightJob, demands: Sequence[float]) -> list[tuple[float, float, float]]:
    """Return the start, end and demand of each run of a job that repeats the past week."""
    ends = np.add(job.starts, job.durations)
    return [*zip(job.starts, ends, np.resize(demands, len(ends)), strict=True)]


def _own_footprint(job: NightJob, steps: Sequence[NightJob]) -> Footprint:
    footprint = Footprint()
    footprint.lengths = np.resize(np.array(job.durations, float), NIGHTS)
    slots = np.arange(ceil(min(DAY, max(job.durations))))
    is_running = np.c_[job.durations] > slots
    for name in job.semaphores:
        footprint.add(SEMAPHORE + name, is_running.astype(float))
    if job.machine and any(job.demands) and not job.is_observed:
        footprint.add(job.machine, is_running * np.c_[job.demands])
    runs: dict[str, list[tuple[float, float, float]]] = defaultdict(list)
    for step in steps:
        if step.machine and any(step.demands):
            runs[step.machine] += observed_runs(step, step.demands)
        for name in step.semaphores:
            runs[SEMAPHORE + name] += observed_runs(step, [1.0])
    for resource, own in runs.items():
        footprint.add(resource, observed_peaks(own)[np.add.outer(job.fires, slots) % SLOTS])
    return footprint
