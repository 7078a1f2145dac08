"""Detects a high failure rate in a job's most recent runs, and improbable failure streaks."""

from __future__ import annotations

from typing import ClassVar

import numpy as np
from numpy.typing import NDArray

from analytics.models.detector import DEFAULT_LOOKBACK_RUNS, DetectorResult, Signal, detectors
from analytics.models.frequency import SHORT_HISTORY_RUNS, usual_gap_us
from analytics.models.runs import Runs
from analytics.stats.windows import rolling_rate, streak_lengths
from engine.core.clock import DAY_US, HOUR_US

WINDOW = 20
RATE_MAX = 0.3
SPIKE_FAILURES = round(RATE_MAX * WINDOW) + 1

STREAK_GAP_US = HOUR_US // 2
"""Jobs that run more often than this reach `SPIKE_FAILURES` soon enough without a streak rule."""
STREAK_CHANCE_PER_DAY = 1e-3
STREAK_CHANCE_MAX = 2e-3
"""A streak is flagged if chance produces it about once in 1,000 days, and in 500 runs at most."""


@detectors.register("failure_spike")
class FailureSpike:
    """Flags a high failure rate over the last 20 runs, or an improbable streak of failures.

    Both are in one detector so that a streak that grows into a high rate remains one anomaly.
    """

    signal: ClassVar[Signal] = Signal.FAILURES
    title: ClassVar[str] = "Failure spike"
    explanation: ClassVar[str] = (
        "More than 30 % of the last twenty runs failed, or more runs failed in a row than the "
        "job's failure rate explains."
    )
    least: ClassVar[int] = SHORT_HISTORY_RUNS + 1
    runs: ClassVar[int] = DEFAULT_LOOKBACK_RUNS

    def judge(self, runs: Runs) -> DetectorResult:
        """Compute an anomaly score for the rolling failure rate, as a fraction of runs."""
        rate = rolling_rate(runs.failed, WINDOW)
        tolerated = np.full(len(runs), SPIKE_FAILURES - 1)
        window = np.minimum(WINDOW, np.arange(1, len(runs) + 1))
        if (gap_us := usual_gap_us(runs)) >= STREAK_GAP_US:
            early = slice(SHORT_HISTORY_RUNS, WINDOW - 1)
            rate[early] = (np.cumsum(runs.failed) / window)[early]
            chance = min(STREAK_CHANCE_MAX, STREAK_CHANCE_PER_DAY * gap_us / DAY_US)
            tolerated = np.minimum(tolerated, _tolerated_streaks(runs.failed, chance))
        usual = np.where(np.isnan(rate), np.nan, 0.0)
        # The score reaches 1 at the first count above the limit, such as 7 failures out of 20.
        return DetectorResult(
            unit="share",
            value=rate,
            expected=usual,
            low=usual,
            high=usual + tolerated / window,
            score=rate * window / (tolerated + 1) + 1e-9,
        )


def _tolerated_streaks(failed: NDArray[np.bool_], chance_max: float) -> NDArray[np.int64]:
    """Return the longest plausible streak for each run in an improbable one, else `WINDOW`.

    The probability of a streak is beta-binomial with Jeffreys' prior, which allows for how little
    a short history reveals about the failure rate.
    """
    lengths, failures = streak_lengths(failed), np.cumsum(failed)
    tolerated = np.full(len(failed), WINDOW, dtype=np.int64)
    chance, plausible = 1.0, 0
    for index in np.flatnonzero(failed):
        length = int(lengths[index])
        chance = (chance if length > 1 else 1.0) * (failures[index] - 0.5) / (index + 1)
        if length == 1 or chance > chance_max:
            plausible = length
        else:
            tolerated[index] = plausible
    return tolerated
