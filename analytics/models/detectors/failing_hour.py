"""Detects jobs that fail repeatedly at one hour of the day."""

from __future__ import annotations

import math
from dataclasses import dataclass
from itertools import pairwise
from typing import ClassVar, Final

import numpy as np
from numpy.typing import NDArray

from analytics.models.detector import DetectorResult, Signal, SustainedAnomaly, detectors
from analytics.models.formatting import format_local_day
from analytics.models.frequency import usual_gap_us
from analytics.models.runs import Runs
from analytics.stats.compare import chance_of_more
from analytics.stats.hours import hours_of_week
from analytics.stats.windows import evaluation_points
from engine.core.clock import DAY_US
from engine.core.ids import Instant

DAYS: Final = 28
"""Number of days of history in which failures are counted."""
HOURS: Final = 24
FAILED_MIN: Final = 4
SHARE_MIN: Final = 0.25
CHANCE_MAX: Final = 1e-6 / HOURS
OVER_MIN: Final = 5
OVER_CHANCE: Final = 0.01
"""The anomaly ends once a streak of successes at that hour is this unlikely to be luck."""


@detectors.register("failing_hour")
class FailingHour:
    """Compares each hour's failure rate with that of all other hours (Fisher's exact test).

    The test is repeated about once a day, and the runs in between keep the previous result.
    """

    signal: ClassVar[Signal] = Signal.FAILURES
    title: ClassVar[str] = "Fails at one hour"
    explanation: ClassVar[str] = (
        "Day after day, far more runs fail at one hour of the day than at the other hours."
    )
    least: ClassVar[int] = 40
    runs: ClassVar[int] = 1_500

    def judge(self, runs: Runs) -> DetectorResult:
        """Score the failure rate in the worst hour of the day against that of the other hours."""
        hours = hours_of_week(runs.at_us, runs.timezone) % HOURS
        columns = np.full((4, len(runs)), np.nan)
        lasting: list[SustainedAnomaly] = []
        worst: _HourFailureRate | None = None
        first = 0
        ends = [
            int(end)
            for end in evaluation_points(runs.at_us, _runs_a_day(runs))
            if end >= self.least
        ]
        for end, following in pairwise([*ends, len(runs) + 1]):
            since = int(np.searchsorted(runs.at_us, runs.at_us[end - 1] - DAYS * DAY_US))
            candidate = _worst_hour(hours[since:end], runs.failed[since:end], worst)
            if worst is None and candidate.score >= 1:
                first = end - 1
            elif worst is not None and candidate.score < 1:
                lasting.append(_describe_anomaly(runs, hours, worst, first, end - 1, is_over=True))
            worst = candidate if candidate.score >= 1 else None
            numbers = (
                candidate.share,
                candidate.others,
                max(SHARE_MIN, candidate.others),
                candidate.score,
            )
            columns[:, end - 1 : following - 1] = np.array(numbers)[:, None]
        if worst is not None:
            lasting.append(
                _describe_anomaly(runs, hours, worst, first, len(runs) - 1, is_over=False)
            )
        value, expected, high, score = columns
        return DetectorResult(
            unit="share",
            value=value,
            expected=expected,
            low=np.where(np.isnan(value), np.nan, 0.0),
            high=high,
            score=score,
            lasting=tuple(lasting),
        )


@dataclass(frozen=True, slots=True)
class _HourFailureRate:
    """One hour's failure rate, the rate of the other hours, and a significance score."""

    hour: int
    share: float
    others: float
    score: float


def _runs_a_day(runs: Runs) -> int:
    return max(1, round(DAY_US / max(1.0, usual_gap_us(runs))))


def _worst_hour(
    hours: NDArray[np.int64], failed: NDArray[np.bool_], flagged: _HourFailureRate | None
) -> _HourFailureRate:
    """Return the hour whose failures are least likely to be chance.

    An hour that was already flagged keeps its score as long as it keeps failing.
    """
    counts = np.bincount(hours, minlength=HOURS)
    failures = np.bincount(hours, weights=failed, minlength=HOURS).astype(np.int64)
    worst = _HourFailureRate(0, 0.0, 0.0, 0.0)
    for hour in np.flatnonzero(failures >= FAILED_MIN):
        hour_failures, total = int(failures[hour]), int(failures.sum())
        failed_indexes = np.flatnonzero(failed[hours == hour])
        # only since the failures began, maybe a few days ago
        share = hour_failures / (int(failed_indexes[-1] - failed_indexes[0]) + 1)
        good = int(counts[hour]) - 1 - int(failed_indexes[-1])
        if share < SHARE_MIN or _has_recovered(
            good, hour_failures / (int(failed_indexes[-1] - failed_indexes[0]) + 2)
        ):
            continue
        other_failures, other_runs = total - hour_failures, int(counts.sum() - counts[hour])
        if flagged is None or flagged.hour != hour:
            chance = chance_of_more(hour_failures, int(counts[hour]), other_failures, other_runs)
            score = math.log(max(chance, 1e-300)) / math.log(CHANCE_MAX)
        else:
            score = flagged.score
        if score > worst.score:
            worst = _HourFailureRate(int(hour), share, other_failures / max(1, other_runs), score)
    return worst


def _has_recovered(good: int, share: float) -> bool:
    """Return whether `good` successes in a row are unlikely at the failure rate `share`."""
    return good >= OVER_MIN and (1 - share) ** good < OVER_CHANCE


def _describe_anomaly(
    runs: Runs,
    hours: NDArray[np.int64],
    worst: _HourFailureRate,
    first: int,
    last: int,
    *,
    is_over: bool,
) -> SustainedAnomaly:
    """Describe an hour of the day in which a job keeps failing.

    The anomaly is dated from that hour's first failure in the four weeks before detection.
    """
    in_hour = np.flatnonzero(hours[: last + 1] == worst.hour)
    recent = in_hour[runs.at_us[in_hour] >= runs.at_us[first] - DAYS * DAY_US]
    failed = recent[runs.failed[recent]]
    since_us: Instant = int(runs.at_us[failed[0]])
    seen_us = int(runs.at_us[-1])
    day = format_local_day(since_us, runs.timezone, seen_us)
    run_counts = np.ones(len(runs), np.int64) if runs.run_counts is None else runs.run_counts
    failures = runs.failed if runs.failure_counts is None else runs.failure_counts
    own = recent[recent >= failed[0]]
    others = np.setdiff1d(np.arange(failed[0], last + 1), own)
    clock = f"{worst.hour:02}:00 to {(worst.hour + 1) % HOURS:02}:00 {runs.timezone}"
    description = f"{clock}: {failures[own].sum()} of {run_counts[own].sum()} runs failed"
    description += f" since {day}"
    if is_over:
        description += (
            f" until {format_local_day(int(runs.at_us[failed[-1]]), runs.timezone, seen_us)}"
        )
    description += f"; at other hours {failures[others].sum()} of {run_counts[others].sum()}"
    return SustainedAnomaly(
        first=first,
        last=last,
        since_us=since_us,
        is_over=is_over,
        summary=description,
        example=int(failed[-1]),
    )
