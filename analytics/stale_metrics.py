"""Detects a metric that its job no longer reports, and one that has stopped moving."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from analytics.charts.units import metric_unit
from analytics.feedback import MISSING_METRIC, STUCK_METRIC
from analytics.findings import resolved, usual_words
from analytics.models.detector import Signal
from analytics.models.formatting import format_local_day, format_with_unit
from analytics.models.frequency import SHORT_HISTORY_RUNS
from analytics.models.metric_habits import WINDOW, repeats, unusual_repeats
from analytics.models.runs import Runs
from analytics.stats.arrays import Bools
from engine.core.ids import JobId, finding_id
from engine.model.finding import Finding, FindingState
from engine.model.runs.report import BUILT_IN_METRICS

DESCRIPTIONS: Final = {
    MISSING_METRIC: ("Missing metric", "The job succeeds, but no longer reports this metric."),
    STUCK_METRIC: ("Unchanging metric", "The metric used to vary, and now repeats one value."),
}
"""The title and explanation of each of the two detectors."""
MISSING_CHANCE_MAX: Final = 2e-3
"""A metric is missing once that is this unlikely, given how often earlier runs lacked it."""


def stale_metrics(
    job_id: JobId, runs: Runs, metric: Runs, known: Sequence[Finding]
) -> Iterator[Finding]:
    """Yield the periods in which a metric was missing or stuck.

    Args:
        job_id: the job that the runs belong to.
        runs: the job's runs.
        metric: those of its successful runs that reported the metric.
        known: the metric's previously reported anomalies.
    """
    successes = runs.only(runs.succeeded).series()[0].longest_at_each_time()
    values = metric.series()[0].longest_at_each_time()
    if not len(values):
        return
    found = [*_missing(job_id, successes, metric), *_stuck(job_id, values)]
    yield from found
    for old in known:
        is_open = old.detector in DESCRIPTIONS and old.state is not FindingState.RESOLVED
        is_found = any(
            new.detector == old.detector and new.last_us >= old.first_us for new in found
        )
        # The runs that show what was usual may have left the window, while nothing has changed.
        later = values.duration_ms[values.at_us > old.last_us]
        has_ended = len(later) > 0 if old.detector == MISSING_METRIC else (later != old.value).any()
        if is_open and not is_found and has_ended:
            yield resolved(old)


def unreported_goals(
    job_id: JobId, runs: Runs, reported: Collection[str], known: Sequence[Finding]
) -> Iterator[Finding]:
    """Yield an anomaly for each goal whose metric the job has never reported, as after a typo."""
    names = {goal.name for goal in runs.goals}.difference(reported, BUILT_IN_METRICS)
    earlier = {
        old.metric: old
        for old in known
        if old.detector == MISSING_METRIC and old.metric not in reported
    }
    for name, old in earlier.items():
        # A score of 0 marks the anomalies of this function, as opposed to a metric that has
        # stopped.
        if name not in names and old.score == 0 and old.state is not FindingState.RESOLVED:
            yield resolved(old, "the goal was removed")
    # A failed or imported run may lack the metric for other reasons.
    is_own_success = len(runs) and runs.succeeded[-1] and runs.version[-1] > 0
    for name in sorted(names) if is_own_success else ():
        at_us = int(runs.at_us[-1])
        yield Finding(
            id=finding_id(job_id, f"{MISSING_METRIC}:{name}", "goal"),
            job_id=job_id,
            detector=MISSING_METRIC,
            signal=Signal.METRIC.value,
            metric=name,
            first_us=earlier[name].first_us if name in earlier else at_us,
            last_us=at_us,
            runs=1,
            score=0.0,
            value=0.0,
            low=0.0,
            high=0.0,
            unit=metric_unit(name),
            execution_id=str(runs.ids[-1]),
            evidence=f"{name}: has a goal, but the job itself reports no such number",
        )


def _missing(job_id: JobId, successes: Runs, metric: Runs) -> Iterator[Finding]:
    successes = successes.only(successes.at_us >= metric.at_us[0])
    is_missing = ~np.isin(successes.at_us, metric.at_us)
    for first, last in _streaks(is_missing):
        earlier = is_missing[:first][-WINDOW:]
        chance = ((earlier.sum() + 0.3) / (len(earlier) + 1)) ** (last + 1 - first)
        # An import can have columns that the job never reported here.
        follows_import = successes.version[first - 1] == 0 and successes.version[first] > 0
        if (
            len(earlier) >= SHORT_HISTORY_RUNS
            and chance <= MISSING_CHANCE_MAX
            and not follows_import
        ):
            yield _finding(job_id, MISSING_METRIC, successes, slice(first, last + 1), metric)


def _stuck(job_id: JobId, metric: Runs) -> Iterator[Finding]:
    is_unusual = unusual_repeats(metric)
    for first, last in _streaks(repeats(metric.duration_ms)) if is_unusual.any() else ():
        if is_unusual[first : last + 1].any():
            yield _finding(job_id, STUCK_METRIC, metric, slice(first, last + 1), metric)


def _streaks(flags: Bools) -> list[tuple[int, int]]:
    """Return the first and last index of each streak of at least two flags."""
    edges = np.flatnonzero(np.diff(flags, prepend=False, append=False)).reshape(-1, 2)
    return [(first, end - 1) for first, end in edges.tolist() if end - first > 1]


def _finding(job_id: JobId, detector: str, runs: Runs, streak: slice, metric: Runs) -> Finding:
    """Return the anomaly of a streak of runs. It has ended if another run follows."""
    stale, unit = runs.only(streak), metric_unit(metric.metric)
    first_us, last_us = int(stale.at_us[0]), int(stale.at_us[-1])
    earlier = metric.duration_ms[metric.at_us < first_us][-WINDOW:]
    if detector == STUCK_METRIC:  # the last of them is the value that repeats
        earlier = earlier[:-1]
    value = float(stale.duration_ms[0]) if detector == STUCK_METRIC else 0.0
    state = f"stuck at {format_with_unit(value, unit)}" if value else "not reported"
    since = format_local_day(first_us, runs.timezone, last_us)
    finding = Finding(
        id=finding_id(job_id, f"{detector}:{metric.metric}", str(stale.ids[0])),
        job_id=job_id,
        detector=detector,
        signal=Signal.METRIC.value,
        metric=metric.metric,
        first_us=first_us,
        last_us=last_us,
        runs=len(stale),
        score=1.0,
        value=value,
        low=float(earlier.min()),
        high=float(earlier.max()),
        unit=unit,
        execution_id=str(stale.ids[0]),
        evidence="",
    )
    evidence = f"{metric.metric}: {state} since {since}, {usual_words(earlier, unit)}"
    finding = replace(finding, evidence=evidence)
    return resolved(finding) if streak.stop < len(runs) else finding
