"""Decides when a planned night ends.

The peak alone always favors a later end, because long jobs that start last run outside the hours
that the others share. The end is therefore limited first, and the peak is lowered within it.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from analytics.planning.model import NightModel
from analytics.planning.night import Night
from analytics.planning.placement import place, placement_order
from analytics.planning.problem import TOLERANCE, Floats, Problem
from analytics.planning.replay import replay, usual_peak

SIMILAR_PEAK: Final = 1.03
"""A peak up to this multiple of another is worth an earlier end."""
SEARCHES: Final = {60: (6, 1.0), 250: (3, 0.25)}
"""By the most jobs, how many earlier ends are tried, and in which last share of the night.

The more jobs there are, the less an end can move before the peak rises.
"""


def with_earliest_end(night: Night, model: NightModel) -> Problem:
    """Return a model's problem, limited to the earliest end that allows a peak near the lowest."""
    if night.peak or not model.start_times:  # under a given peak, the costs favor an early end
        return model.problem
    search = _EndSearch(night, model)
    searches = (each for most, each in SEARCHES.items() if len(model.lengths) <= most)
    (steps, share), high = next(searches, (0, 0.0)), search.latest_end()
    if not (steps or model.problem.limits):
        return search.ending_by(high)
    peaks, simplest = search.peaks_by(high), search.peaks_of(search.simplest)
    if peaks and not (simplest and peaks.exceed(simplest)):
        low, lowest = high - share * (high - search.first_end), peaks
        return search.earliest_with(lambda each: each.is_similar_to(lowest), low, high, steps)
    # The room for slow runs has cost too much. The night ends as much later as it must.
    later = max(high, search.simplest_end())
    if search.peaks_by(later) is None:  # the turns at a semaphore need more time still
        return model.problem
    return search.earliest_with(
        lambda each: not (simplest and each.exceed(simplest, SIMILAR_PEAK)), high, later, steps
    )


class _Peaks(NamedTuple):
    """Each machine's usual peak in the replay, and the expected peak of only the moved jobs.

    A higher peak at another time of day must not hide that the moved jobs crowd together.
    """

    replayed: Floats
    moved: Floats

    def exceed(self, other: _Peaks, factor: float = 1) -> bool:
        """Return whether a replayed peak, times a factor, is above that of another plan."""
        return bool((factor * self.replayed > other.replayed + TOLERANCE).any())

    def is_similar_to(self, lowest: _Peaks) -> bool:
        return bool((np.array(self) <= SIMILAR_PEAK * np.array(lowest) + TOLERANCE).all())


class _EndSearch:
    """Plans a night with different ends. A job's end includes the room for its slow runs.

    Attributes:
        simplest: the plan that places the longest jobs first.
        earliest: the plan in which each job starts as early as it may.
        first_end: the earliest time by which any job can end.
    """

    def __init__(self, night: Night, model: NightModel):
        self._night, self._model = night, model
        self.simplest = _longest_first(model)
        self.earliest = model.problem.earliest_plan(self.simplest)
        self._ends = {
            index: starts + _slow_length(model.lengths[index])
            for index, starts in model.start_times.items()
        }
        self.first_end = float(min(ends[0] for ends in self._ends.values()))
        # One very long job starts first anyway, and is no reason for the others to end late.
        self._delayed = [each for each in self._ends if self.simplest[each] > self.earliest[each]]

    def simplest_end(self) -> float:
        ends = (self._ends[index][self.simplest[index]] for index in self._delayed)
        return float(max(ends, default=self.first_end))

    def latest_end(self) -> float:
        """Return how late the night may end: with its hours, or with the simplest plan."""
        starts, lengths = self._model.start_times, self._model.lengths
        if self._night.has_finish_time:
            return float(max(ends[-1] for ends in self._ends.values()))
        nights = [starts[index][self.simplest[index]] + lengths[index] for index in self._delayed]
        usual_end = np.median(np.max(nights, axis=0)) if nights else 0
        return float(max(usual_end, *(times[-1] for times in starts.values())))

    def ending_by(self, end: float) -> Problem:
        """Return the problem in which each job ends by a time, or starts as early as it may."""
        last = [*self.earliest]
        for index, ends in self._ends.items():
            last[index] = max(last[index], int(ends.searchsorted(end + TOLERANCE)) - 1)
        return replace(self._model.problem, last_options=last)

    def earliest_with(
        self, is_good: Callable[[_Peaks], bool], low: float, high: float, steps: int
    ) -> Problem:
        """Return the problem with the earliest end whose peaks are good, found by bisection."""
        for _ in range(steps):
            middle = (low + high) / 2
            if (peaks := self.peaks_by(middle)) and is_good(peaks):
                high = middle
            else:
                low = middle
        return self.ending_by(high)

    def peaks_by(self, end: float) -> _Peaks | None:
        return self.peaks_of(place(self.ending_by(end)))

    def peaks_of(self, plan: list[int]) -> _Peaks | None:
        """Return the peaks by which plans are compared, or None if the plan exceeds a limit."""
        problem = self._model.problem
        if problem.exceeded(plan):
            return None
        replayed = replay(self._night, self._model.delays(plan)).peaks
        moved = Problem([]).loads()
        for task, option in zip(problem.tasks, plan, strict=True):
            if option != task.costs.argmin():
                task.add_to(moved, option)
        return _Peaks(
            replayed=np.array([*map(usual_peak, replayed.values())]),
            moved=np.array([moved[machine].max() for machine in replayed]),
        )


def _slow_length(lengths: Floats) -> float:
    """Return the room that a job needs before the end. An erratic one may get slower still."""
    median, slow = np.quantile(lengths, [0.5, 0.95])
    return float(slow + (slow - median))


def _longest_first(model: NightModel) -> list[int]:
    """Place the usual run of each task, the longest first, at the earliest least loaded time."""
    problem = model.problem
    plan, followers = problem.latest_plan(), problem.followers()
    loads = problem.loads()
    order = placement_order(problem)
    if not (problem.order or followers):  # otherwise, a task must be placed before those after it
        order.sort(key=lambda index: -float(np.median(model.lengths[index])))
    for index in order:
        task = problem.tasks[index]
        usual = {name: load * (load >= load.max() / 2) for name, load in task.usage.items()}
        highest = np.zeros(len(task.costs))
        for name, profile in usual.items():
            highest += (loads[name][task.slots(name)] * (profile > 0)).max(axis=(1, 2))
        plan[index] = min(problem.allowed(index, plan, followers), key=highest.round().__getitem__)
        rounded = {name: (profile > 0) * profile.max() for name, profile in usual.items()}
        replace(task, usage=rounded).add_to(loads, plan[index])
    return plan
