"""Replays the durations of recent nights with given start times."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from heapq import heapify, heappop, heappush
from itertools import accumulate
from statistics import fmean, mode
from typing import Final

from analytics.planning.hours import Intervals, moving_with, planned_hours
from analytics.planning.night import Night, NightJob, Replay, ReplayedRun
from analytics.planning.problem import SLOTS

WEEKS: Final = 4
NIGHTS: Final = 7 * WEEKS
DAY: Final = SLOTS // 7


def replay(night: Night, delays: Mapping[str, int]) -> Replay:
    """Run the planned week several times, each night with the durations of one recent night."""
    runs: list[list[ReplayedRun]] = [[] for _ in range(NIGHTS)]
    peaks = {job.machine: [0.0] * NIGHTS for job in night.jobs if job.machine}
    met: dict[str, dict[int, bool]] = defaultdict(dict)
    ends, nightly = [0.0] * NIGHTS, nightly_runs(night)
    movable = moving_with(night, (job.name for job in night.jobs if job.delays))
    hours, moved = planned_hours(night), moving_with(night, delays)
    moved_peaks = dict.fromkeys(peaks, 0.0)
    for week in range(WEEKS):
        planned_times, moved_times = [*hours], list[tuple[float, float]]()
        spans: dict[str, list[tuple[float, float, float]]] = defaultdict(list)
        for job, run, start, end in _simulate(night, delays, week):
            day = job.fires[run] // DAY
            index = 7 * week + day
            load = job.demands[sample_index(job, run, week) % len(job.demands)]
            spans[job.machine].append((start, end, load))
            runs[index].append(ReplayedRun(job.name, start, end, load))
            if job.name in movable:  # it may have had to wait until after its hours
                planned_times.append((start, end))
            if job.name in moved:
                moved_times.append((start, end))
            if (job.name, run) in nightly:
                ends[index] = max(ends[index], end - day * DAY)
            for name, times in job.deadlines.items():
                met[name][index] = met[name].get(index, True) and end <= times[run]
        planned, while_moved = Intervals(planned_times), Intervals(moved_times)
        for machine, nights in peaks.items():
            for at, load in loads_of(spans[machine]).items():
                index = 7 * week + int(at // DAY) % 7
                if load > nights[index] and (at in planned or not movable):
                    nights[index] = load
                if load > moved_peaks[machine] and at in while_moved:
                    moved_peaks[machine] = load
    deadlines = {name: sum(nights.values()) / len(nights) for name, nights in met.items()}
    return Replay(
        peaks=peaks, moved_peaks=moved_peaks, ends=ends, deadlines=deadlines, runs=runs[:7]
    )


def nightly_runs(night: Night) -> set[tuple[str, int]]:
    """Return one run for each day of each job that may move: that nearest to the busiest time."""
    movable = [job for job in night.jobs if job.delays and job.fires]
    if not movable:
        return set()
    # Each job counts once for a time of day, and the earliest of the most common times wins.
    busiest = mode(sorted(at for job in movable for at in {fire % DAY for fire in job.fires}))
    moving = moving_with(night, (job.name for job in movable))
    nearest: dict[tuple[str, int], int] = {}
    for job in (job for job in night.jobs if job.name in moving):
        farthest_first = sorted(
            enumerate(job.fires), key=lambda pair: -abs(pair[1] % DAY - busiest)
        )
        nearest |= {(job.name, fire // DAY): run for run, fire in farthest_first}
    return {(name, run) for (name, _), run in nearest.items()}


def usual_peak(peaks: list[float]) -> float:
    """Return the mean peak of the busiest day of the week."""
    return max(fmean(peaks[day::7]) for day in range(7))


def loads_of(spans: Iterable[tuple[float, float, float]]) -> dict[float, float]:
    """Return the load after each start and end of runs that are given as start, end and demand.

    >>> loads_of([(0, 2, 1), (1, 3, 5), (2, 4, 2)])
    {0: 1, 1: 6, 2: 7, 3: 2, 4: 0}
    """
    steps = sorted(step for start, end, size in spans for step in ((start, size), (end, -size)))
    return dict(zip((at for at, _ in steps), accumulate(size for _, size in steps), strict=True))


def sample_index(job: NightJob, run: int, week: int) -> int:
    """Return which duration and demand a run replays: its own, or one of the same weekday."""
    return run if job.is_observed else 7 * week + 6 - job.fires[run] // DAY


def awaited_runs(job: NightJob, run: int, jobs: Mapping[str, NightJob]) -> list[tuple[str, int]]:
    """Return the upstream runs that a run waits for, unless they are before the planned week."""
    latest = ((name, bisect_right(jobs[name].fires, job.fires[run]) - 1) for name in job.upstream)
    return [(name, index) for name, index in latest if index >= 0]


def _due_times(night: Night, delays: Mapping[str, int]) -> Iterator[tuple[float, str, int]]:
    """Yield when each run is due, with its job and number. Steps wait for their workflow."""
    first_fires: dict[str, int] = {}
    for job in (job for job in night.jobs if not job.workflow):
        if job.is_follower:
            shift = max(first_fires[name] for name in job.upstream) - job.fires[0]
        else:
            shift = delays.get(job.name, 0)
        first_fires[job.name] = job.fires[0] + shift
        # A job that the plan moves loses its random delay.
        times = job.fires if job.name in delays else job.starts
        yield from ((float(time + shift), job.name, run) for run, time in enumerate(times))


def _steps(jobs: Mapping[str, NightJob]) -> dict[tuple[str, int], list[tuple[float, str, int]]]:
    """Return the runs of steps by their workflow's run, each with the time since its start."""
    steps = defaultdict(list)
    for job in jobs.values():
        for run, start in enumerate(job.starts if job.workflow else ()):
            fires = jobs[job.workflow].fires
            index = bisect_right(fires, start) - 1
            steps[job.workflow, index].append((start - fires[index], job.name, run))
    return steps


def _simulate(
    night: Night, delays: Mapping[str, int], week: int
) -> Iterator[tuple[NightJob, int, float, float]]:
    """Yield each run with its start and end. Runs wait for their upstream and their semaphores."""
    jobs = {job.name: job for job in night.jobs}
    queue, steps = [*_due_times(night, delays)], _steps(jobs)
    heapify(queue)
    ends: dict[tuple[str, int], float] = {}
    waiting: dict[tuple[str, int], list[tuple[str, int]]] = defaultdict(list)
    releases: dict[str, list[float]] = defaultdict(list)
    while queue:
        due, name, run = heappop(queue)
        job = jobs[name]
        awaited = awaited_runs(job, run, jobs)
        if unstarted := [key for key in awaited if key not in ends]:
            waiting[unstarted[0]].append((name, run))
        elif (ready := max((ends[key] for key in awaited), default=due)) > due:
            heappush(queue, (ready, name, run))
        else:
            full = [key for key in job.semaphores if len(releases[key]) == night.permits[key]]
            start = max([due, *(heappop(releases[key]) for key in full)])
            duration = job.durations[sample_index(job, run, week) % len(job.durations)]
            end = ends[name, run] = start + duration
            for key in job.semaphores:
                heappush(releases[key], end)
            for dependent in waiting.pop((name, run), ()):
                heappush(queue, (end, *dependent))
            for offset, step, number in steps.get((name, run), ()):
                heappush(queue, (start + offset, step, number))
            yield job, run, start, end
