"""The times at which a plan can change the load. Peaks at other times do not count."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Collection, Iterable

from analytics.planning.night import Night


class Intervals:
    """The times from some starts up to their ends. They may overlap.

    >>> [time in Intervals([(1, 3), (0, 2)]) for time in (-1, 0, 2, 3)]
    [False, True, True, False]
    """

    def __init__(self, intervals: Collection[tuple[float, float]]):
        self._starts = sorted(start for start, _ in intervals)
        self._ends = sorted(end for _, end in intervals)

    def __contains__(self, time: float) -> bool:
        return bisect_right(self._starts, time) > bisect_right(self._ends, time)


def moving_with(night: Night, leaders: Iterable[str]) -> set[str]:
    """Return the names of some jobs, and of the followers that move with them."""
    moving = set(leaders)
    for job in night.jobs:
        if job.is_follower and not moving.isdisjoint(job.upstream):
            moving.add(job.name)
    return moving


def planned_hours(night: Night) -> list[tuple[float, float]]:
    """Return the starts and ends between which a movable job or its followers run, or may run."""
    tails = dict.fromkeys((job.name for job in night.jobs), 0.0)
    hours: list[tuple[float, float]] = []
    for job in reversed(night.jobs):
        length = max(job.durations) + tails[job.name]
        for name in job.upstream if job.is_follower else ():
            tails[name] = max(tails[name], length)
        if job.delays:
            hours += [(start, start + length) for start in job.starts]
            hours += [(fire + job.delays[0], fire + job.delays[-1] + length) for fire in job.fires]
    return hours
