"""The order that the present start times imply: which job ends before which other one starts.

Without declared dependencies, an earlier hour is the only way to say "before". A night can have
millions of such pairs, so they are computed when needed, from the gaps between the schedules.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import zip_longest
from math import inf
from typing import Final, NamedTuple

import numpy as np
from msgspec.structs import replace

from analytics.planning.night import FEW_RUNS, Night, NightJob
from analytics.planning.problem import SLOTS, TOLERANCE, Floats
from analytics.planning.replay import DAY, awaited_runs

USUAL_QUANTILE: Final = 0.9
"""A plan need not leave room for the runs beyond this quantile if there is none today."""
UNKNOWN_LENGTH_MAX: Final = 60
"""How long a job without runs may take, as far as the order is concerned."""


class Order:
    """The limits that the jobs of a night set to each other's delays.

    Jobs are given by their index in `Night.jobs`, and a plan by the index of each job's delay.
    """

    def __init__(self, night: Night):
        jobs = [*night.jobs, *night.others]
        self._names = [job.name for job in jobs]
        self._options = [np.array(job.delays or [0]) for job in night.jobs]
        self._all_options = np.concatenate(self._options)
        self._offsets = np.cumsum([0, *map(len, self._options)])[:-1]
        self._count = len(night.jobs)
        self._positions = [job.fires[0] % DAY for job in night.jobs]
        schedules: dict[tuple[int, ...], int] = {(): 0}
        self._schedule = np.array(
            [
                schedules.setdefault(tuple(job.fires) if job.is_ordered else (), len(schedules))
                for job in jobs
            ]
        )
        self._gaps = _gaps([*schedules])
        lengths = np.array([_lengths(job) for job in jobs]).T
        waits = np.array([_waits(jobs, row) for row in lengths])
        self._lengths = lengths + waits
        self._tails = _tails(jobs, lengths[-1])
        zones: dict[tuple[int, ...], int] = {}
        self._zone = np.array([zones.setdefault(job.clock_shifts, len(zones)) for job in jobs])
        self._drifts = np.array([[_drift(first, then) for then in zones] for first in zones])
        self._past_skip, self._skip_length = np.array([job.skipped_hour for job in jobs], float).T
        # A job that moves loses its random delay, but may still have to wait for its upstream.
        self._saved = waits[0] * [bool(job.delays) and not job.upstream for job in jobs]

    def binds(self) -> bool:
        """Return whether any choice of delays would reverse a pair."""
        first, last = [0] * self._count, [len(options) - 1 for options in self._options]
        return any(
            last[index] >= self.allowed(index, first).stop or self.allowed(index, last).start > 0
            for index in range(self._count)
            if self._options[index].any()
        )

    def position(self, index: int) -> int:
        """Return the slot of the planned day in which a job now fires."""
        return self._positions[index]

    def allowed(self, index: int, plan: Sequence[int]) -> range:
        """Return the options that a job may take while the others keep theirs."""
        delays = self._delays(plan)
        earliest = self._earliest(slice(None), index, delays).max()
        latest = self._latest(index, slice(None), delays).min()
        return range(*self._options[index].searchsorted([earliest - TOLERANCE, latest + TOLERANCE]))

    def windows(self, plan: Sequence[int]) -> list[range]:
        """Return options around a valid plan from which all jobs may choose independently."""
        latest = [self.allowed(index, plan).stop - 1 for index in range(self._count)]
        return [
            range(self.allowed(index, latest).start, last + 1) for index, last in enumerate(latest)
        ]

    def reversed_pairs(self, moves: dict[str, int]) -> Iterator[tuple[str, str]]:
        """Yield each job with one that would no longer start after its end."""
        delays = np.array([moves.get(name, 0) for name in self._names])
        for index, name in enumerate(self._names):
            slack = delays - self._earliest(index, slice(None), delays[index])
            yield from ((name, self._names[later]) for later in np.flatnonzero(slack < -TOLERANCE))

    def outermost_delays(self, *, latest: bool) -> list[int]:
        """Return each job's earliest or latest delay among the valid plans. One must exist."""
        plan = [(len(options) - 1) * latest for options in self._options]
        movable = [index for index in range(self._count) if len(self._options[index]) > 1]
        previous = None
        while plan != previous:
            previous = [*plan]
            for index in movable:
                allowed = self.allowed(index, plan)
                plan[index] = allowed.stop - 1 if latest else allowed.start
        return [*map(int, self._delays(plan))][: self._count]

    def _delays(self, plan: Sequence[int]) -> Floats:
        delays = np.zeros(len(self._names))
        delays[: self._count] = self._all_options[self._offsets + plan]
        return delays

    def _earliest(self, first: int | slice, then: int | slice, delay: Floats | np.int64) -> Floats:
        """Return the least delay of a job, given that of the job before it."""
        slack = self._slack(first, then)
        start, other_start, length, needed = self._short_night(first, then, slack)
        elapsed = _elapsed(start + delay, length) + needed
        return np.maximum(delay - slack, elapsed + length * (elapsed > 0) - other_start)

    def _latest(self, first: int | slice, then: int | slice, delay: Floats) -> Floats:
        """Return the greatest delay of a job, given that of the job after it."""
        slack = self._slack(first, then)
        start, other_start, length, needed = self._short_night(first, then, slack)
        elapsed = _elapsed(other_start + delay, length) - needed
        return np.minimum(delay + slack, elapsed + length * (elapsed >= 0) - start)

    def _short_night(
        self, first: int | slice, then: int | slice, slack: Floats
    ) -> tuple[Floats, Floats, Floats, Floats]:
        """Describe two jobs in the night in which the clocks skip an hour.

        Return their fire times from that hour's start, its length, and the gap that they need.
        """
        gap, start = self._gaps[self._schedule[first], self._schedule[then]], self._past_skip[first]
        length = self._skip_length[first] * (self._zone[first] == self._zone[then])
        present = _elapsed(start + gap, length) - _elapsed(start, length)
        return start, start + gap, length, np.minimum(gap - slack, present)

    def _slack(self, first: int | slice, then: int | slice) -> Floats:
        """Return how much closer two jobs may get. It is infinite if they have no order."""
        gap = self._gaps[self._schedule[first], self._schedule[then]]
        median, usual, longest, assumed = self._lengths[:, first]
        needed = np.where(longest <= gap, assumed, usual) + self._tails[first]
        needed += self._drifts[self._zone[first], self._zone[then]]
        return np.asarray(
            np.where(median <= gap, np.maximum(0, gap - needed) + self._saved[first], inf)
        )


def within_order(night: Night) -> tuple[Night, list[str]]:
    """Fix the jobs that cannot get into their hours without passing another, and name them."""
    stuck = set[str]()
    for is_too_early in (False, True):
        outside = {job.name for job in night.jobs if job.delays and 0 not in job.delays}
        if not outside:
            break
        # With the option to stay, there is always a valid plan.
        relaxed = [
            replace(job, delays=sorted([0, *job.delays]))
            if job.name in outside and (job.delays[0] > 0 or not is_too_early)
            else job
            for job in night.jobs
        ]
        delays = Order(replace(night, jobs=relaxed)).outermost_delays(latest=is_too_early)
        stuck |= {
            job.name
            for job, delay in zip(night.jobs, delays, strict=True)
            if job.name in outside and (job.delays[0] > 0) == is_too_early and delay == 0
        }
        jobs = [replace(job, delays=[]) if job.name in stuck else job for job in night.jobs]
        night = replace(night, jobs=jobs)
    return night, sorted(stuck)


def _gaps(schedules: Sequence[tuple[int, ...]]) -> Floats:
    """Return the shortest time from a fire time of one schedule to the next of another.

    It is zero for schedules that cannot have an order, such as an hourly and a nightly one.
    """
    gaps, comparable = np.zeros((len(schedules), len(schedules))), defaultdict(list)
    for index, fires in enumerate(schedules):
        if fires:
            comparable[max(FEW_RUNS, len(fires))].append(index)
    for indexes in comparable.values():
        times = np.concatenate([schedules[index] for index in indexes])
        firsts = np.cumsum([0, *(len(schedules[index]) for index in indexes)])[:-1]
        for index in indexes:
            following = np.array([*schedules[index], schedules[index][0] + SLOTS])
            waits = following[following.searchsorted(times)] - times
            gaps[indexes, index] = np.minimum.reduceat(waits, firsts)
    return gaps


class _Lengths(NamedTuple):
    """A job's durations. It comes before the jobs that fire after its `median` run has ended."""

    median: float
    usual: float
    longest: float
    assumed: float


def _lengths(job: NightJob) -> _Lengths:
    durations = sorted(job.durations)
    unknown = 0 if job.has_runs else min(UNKNOWN_LENGTH_MAX, SLOTS / len(job.fires) / 4)
    return _Lengths(
        median=durations[(len(durations) - 1) // 2],
        usual=durations[int(USUAL_QUANTILE * len(durations))],
        longest=durations[-1],
        assumed=max(durations[-1], unknown),
    )


def _waits(jobs: Sequence[NightJob], lengths: Floats) -> Floats:
    """Return how long after its fire time each job starts at most, if the jobs take so long."""
    by_name, waits = {job.name: job for job in jobs}, dict[str, float]()
    length_of = dict(zip(by_name, lengths, strict=True))
    for job in jobs:
        ends = [
            by_name[name].fires[index] + waits[name] + length_of[name] - fire
            for run, fire in enumerate(job.fires if job.upstream else ())
            for name, index in awaited_runs(job, run, by_name)
        ]
        waits[job.name] = max([*ends, *np.subtract(job.starts, job.fires)])
    return np.array([*waits.values()], float)


def _tails(jobs: Sequence[NightJob], lengths: Floats) -> Floats:
    """Return how long the dependents of each movable job take, because its delay is theirs too.

    Followers have no place of their own in the order, so they always count.
    """
    tails = dict.fromkeys((job.name for job in jobs), 0.0)
    for job, length in zip(reversed(jobs), lengths[::-1], strict=True):
        for name in job.upstream:
            tails[name] = max(tails[name], length + tails[job.name])
    followed = {name for job in jobs if job.is_follower for name in job.upstream}
    return np.array([tails[job.name] * bool(job.delays or job.name in followed) for job in jobs])


def _elapsed(time: Floats, skipped: Floats) -> Floats:
    """Return when a time fires, if the clocks jump ahead at time 0. Skipped times fire at once.

    >>> _elapsed(np.array([-10, 30, 70]), np.array(60)).tolist()
    [-10, 0, 10]
    """
    return np.asarray(time - np.clip(time, 0, skipped))


def _drift(first: tuple[int, ...], then: tuple[int, ...]) -> int:
    """Return how much closer two jobs get in the coming year, when clocks are changed.

    >>> _drift((), (0, -60, 0)), _drift((0, -60, 0), ())
    (60, 0)
    """
    return max([0, *(own - other for own, other in zip_longest(first, then, fillvalue=0))])
