"""Computes and describes the features from which a run's risk is predicted.

Each feature depends only on the fire time and on earlier runs, never on the run itself. Stored
models depend on the order of the features, so change the algorithm name if you change it.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import Final

import numpy as np
from numpy.typing import NDArray

from analytics.models.runs import Runs
from analytics.stats.arrays import Floats
from analytics.stats.hours import hours_of_week
from analytics.stats.windows import rolling_median
from engine.core.english import WEEKDAYS
from engine.core.ids import Instant

USUAL_RUNS: Final = 200
USUAL_LEAST: Final = 20
SLOW_FACTOR: Final = 1.5
LATE_MS: Final = 5_000.0
"""Start delay above which a run is late. The overview uses the same threshold."""
RECENT: Final = 20
IN_A_ROW_MAX: Final = 5
_DAYS: Final = tuple(day.title() for day in WEEKDAYS)

PRIOR_RUNS: Final = 10
"""Strength of the prior, in runs, that pulls an hour's or weekday's rate to the overall rate."""

COLUMNS: Final = (
    *("hour", "weekday"),
    *("last_failed", "failures_in_a_row", "recent_failures"),
    *("last_slow", "recent_slow", "last_duration", "last_attempts", "version_new"),
)
"""Names of the features, in column order."""


class RiskOutcome(StrEnum):
    """A run outcome whose probability can be predicted."""

    FAILS = "fails"
    SLOW = "slow"


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class TimeEffects:
    """How often an outcome occurs per hour of the day and per weekday, as relative log-odds."""

    hours: Floats
    weekdays: Floats


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class RiskFeatures:
    """The features and outcome of each run, and the time effects after the last run.

    Attributes:
        table: the feature matrix of shape (runs, features), in the order of `COLUMNS`.
        labels: whether each run failed or, for the other outcome, was slow. A run is slow if it
            took more than 1.5 times the median of the previous 200 runs, or started more than five
            seconds after its fire time. Callers scale the runs to the job's current level first.
    """

    table: Floats
    labels: NDArray[np.bool_]
    time_effects: TimeEffects


def features_of_runs(runs: Runs, outcome: RiskOutcome) -> RiskFeatures:
    """Return the features known before each run, together with the run's outcome."""
    streaks = _streaks(runs)
    happened = runs.failed if outcome is RiskOutcome.FAILS else streaks.slow
    hour = hours_of_week(runs.at_us, runs.timezone)
    table = np.zeros((len(runs), len(COLUMNS)))
    table[:, 0], hours = _time_effect(hour % 24, happened, 24)
    table[:, 1], weekdays = _time_effect(hour // 24, happened, 7)
    table[1:, 2:] = streaks.table[:-1]
    return RiskFeatures(
        table=table, labels=happened, time_effects=TimeEffects(hours=hours, weekdays=weekdays)
    )


def features_of_next_run(runs: Runs, habits: TimeEffects, fire_us: Instant) -> Floats:
    """Return the features of the next run, at `fire_us`. `runs` must not be empty."""
    hour = int(hours_of_week(np.array([fire_us]), runs.timezone)[0])
    first = [habits.hours[hour % 24], habits.weekdays[hour // 24]]
    return np.array([*first, *_streaks(runs).table[-1]], dtype=np.float64)


def _time_effect(
    slot: NDArray[np.int64], happened: NDArray[np.bool_], slots: int
) -> tuple[Floats, Floats]:
    """Return the log-odds of an outcome in each run's time slot, relative to all earlier runs.

    A time slot is an hour of the day or a weekday.

    The second result holds each slot's final log-odds, after the last run.
    """
    events = happened.astype(float)
    earlier_runs, hits = (
        np.arange(len(slot), dtype=float),
        np.concatenate(([0.0], np.cumsum(events))),
    )
    column, last = np.zeros(len(slot)), np.zeros(slots)
    overall = (hits + 0.5) / (np.append(earlier_runs, len(slot)) + 1.0)
    for current in range(slots):
        indexes = np.flatnonzero(slot == current)
        runs_in = np.arange(len(indexes) + 1)
        hits_in = np.concatenate(([0.0], np.cumsum(events[indexes])))
        rate_before = overall[np.append(indexes, len(slot))]
        odds = _logit((hits_in + PRIOR_RUNS * rate_before) / (runs_in + PRIOR_RUNS))
        odds -= _logit(rate_before)
        column[indexes], last[current] = odds[:-1], odds[-1]
    return column, last


def _logit(share: Floats) -> Floats:
    return np.asarray(np.log(share) - np.log1p(-share))


@dataclass(frozen=True, slots=True, eq=False)
class _Streaks:
    """Whether each run was slow, and the features derived from the runs up to and including it."""

    slow: NDArray[np.bool_]
    table: Floats


def _streaks(runs: Runs) -> _Streaks:
    usual_ms = rolling_median(runs.duration_ms, USUAL_RUNS, USUAL_LEAST)
    with np.errstate(invalid="ignore"):
        is_long = runs.duration_ms > SLOW_FACTOR * usual_ms
        slow = np.asarray(is_long | (runs.lateness_ms > LATE_MS))
    ratio = np.ones(len(runs))
    np.divide(runs.duration_ms, usual_ms, out=ratio, where=usual_ms > 0)
    is_new = np.zeros(len(runs))
    for index in np.flatnonzero(np.diff(runs.version)) + 1:
        is_new[index : index + RECENT] = 1.0
    columns = (
        runs.failed.astype(float),
        _in_a_row(runs.failed),
        _recent_rate(runs.failed),
        slow.astype(float),
        _recent_rate(slow),
        np.nan_to_num(np.log(np.maximum(ratio, 1e-3))),
        np.log(np.maximum(runs.attempts, 1).astype(float)),
        is_new,
    )
    return _Streaks(slow, np.column_stack(columns))


def _in_a_row(flags: NDArray[np.bool_]) -> Floats:
    """Return the length of the streak of true flags that ends at each index, at most five."""
    indexes = np.arange(len(flags))
    last_clear = np.maximum.accumulate(np.where(flags, -1, indexes))
    return np.minimum(indexes - last_clear, IN_A_ROW_MAX).astype(float)


def _recent_rate(flags: NDArray[np.bool_]) -> Floats:
    """Return the fraction of true flags among the last 20, or fewer, at each index."""
    sums = np.cumsum(flags.astype(float))
    before = np.concatenate((np.zeros(min(RECENT, len(sums))), sums[:-RECENT]))
    counted = np.minimum(np.arange(1, len(flags) + 1), RECENT)
    return np.asarray((sums - before) / counted, dtype=np.float64)


def describe_feature(column: str, value: float, fire_hour: int) -> str:
    """Describe a feature's value for a run in words.

    Args:
        column: the feature's name.
        value: the feature's value for the run.
        fire_hour: the hour of the week of the run's fire time, in the job's time zone.

    >>> describe_feature("hour", 1.2, 14), describe_feature("failures_in_a_row", 3.0, 0)
    ('it happens more often from 14:00 to 15:00', '3 failures in a row before this run')
    """
    hour = f"{fire_hour % 24:02}:00 to {(fire_hour + 1) % 24:02}:00"
    often = "more" if value > 0 else "less"
    descriptions = {
        "hour": f"it happens {often} often from {hour}",
        "weekday": f"it happens {often} often on {_DAYS[fire_hour // 24]}s",
        "last_failed": "the previous run failed" if value else "the previous run succeeded",
        "failures_in_a_row": _describe_failure_streak(value),
        "recent_failures": f"{value:.0%} of the last {RECENT} runs failed",
        "last_slow": "the previous run was slow or late"
        if value
        else "the previous run was neither slow nor late",
        "recent_slow": f"{value:.0%} of the last {RECENT} runs were slow or late",
        "last_duration": f"the previous run took {np.exp(value):.1f} times as long as usual",
        "last_attempts": f"attempts of the previous run: {np.exp(value):.0f}",
        "version_new": "the job was changed recently"
        if value
        else "the job has not been changed recently",
    }
    return descriptions[column]


def _describe_failure_streak(value: float) -> str:
    count = round(value)
    suffix = " or more" if count == IN_A_ROW_MAX else ""
    return (
        f"{count}{suffix} failures in a row before this run"
        if count
        else "no failure directly before this run"
    )
