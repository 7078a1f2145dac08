"""Estimates when upcoming runs start, given their start windows, dependencies and earlier runs.

The rules are those of the batch forecast (`analytics.models.batch_finish`), applied to median
durations instead of simulated ones.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from analytics.advice.capacity.demand import Floats, IntArray


class StartRule(NamedTuple):
    """The conditions that determine when the runs of a job start.

    Attributes:
        job: the job's number.
        after: the numbers of the jobs that it depends on.
        waits_for_all: whether it waits for all of those jobs, or only for the first to finish.
        forbids_overlap: whether it skips the fire times at which a run is waiting or running.
        window_s: the longest time by which its start window delays a run.
    """

    job: int
    after: Sequence[int]
    waits_for_all: bool
    forbids_overlap: bool
    window_s: float = 0.0


def longest_finish_s(longest_s: Floats, rules: Sequence[StartRule]) -> float:
    """Return the longest time from a fire time to the end of its run, including the wait.

    Args:
        longest_s: each job's longest duration.
        rules: as in `start_times`.
    """
    finish_s = longest_s.copy()
    for rule in rules:
        finish_s[rule.job] += finish_s[[*rule.after]].max(initial=rule.window_s)
    return float(finish_s.max(initial=0.0))


def start_times(
    job: IntArray, fire_s: Floats, planned_s: Floats, took_s: Floats, rules: Sequence[StartRule]
) -> Floats:
    """Return when each run starts, or NaN if it is skipped because an earlier run is still open.

    A run waits for each dependency's latest run at or before its fire time. A dependency that has
    no such run, or no earlier rule, causes no wait.

    Args:
        job: each run's job number, in ascending order.
        fire_s: each run's fire time, in ascending order for each job.
        planned_s: each run's earliest start, which its job's start window can delay.
        took_s: each run's expected duration.
        rules: each job's rule, after those of its dependencies. Other jobs start as planned.
    """
    start_s = planned_s.copy()
    finished: dict[int, tuple[Floats, Floats]] = {}
    for rule in rules:
        own = slice(*np.searchsorted(job, (rule.job, rule.job + 1)))
        fires, starts = fire_s[own], start_s[own]
        if rule.after:
            awaited = [_awaited_ends(finished.get(other), fires) for other in rule.after]
            combine = np.max if rule.waits_for_all else np.min
            starts[:] = np.maximum(starts, combine(awaited, axis=0))
        ends = starts + took_s[own]
        if rule.forbids_overlap:
            starts[_overlapping(fires, ends)] = np.nan
        ran = ~np.isnan(starts)
        finished[rule.job] = fires[ran], ends[ran]
    return start_s


def _awaited_ends(upstream: tuple[Floats, Floats] | None, fire_s: Floats) -> Floats:
    """Return the end of the latest upstream run at each fire time, given their fires and ends."""
    if upstream is None:
        return fire_s
    fires, ends = upstream
    return np.asarray(np.append(-np.inf, ends)[np.searchsorted(fires, fire_s, side="right")])


def _overlapping(fire_s: Floats, end_s: Floats) -> NDArray[np.bool_]:
    """Return whether each run fires while an earlier run, which was not skipped, is still open."""
    is_skipped = np.ones(len(fire_s), dtype=np.bool_)
    following, index = np.searchsorted(fire_s, end_s).tolist(), 0
    while index < len(following):
        is_skipped[index] = False
        index = max(index + 1, following[index])
    return is_skipped
