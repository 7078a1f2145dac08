"""Estimates what a recommendation saves, so that those of different jobs compare."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np
import scipy  # its submodules are loaded on first use
from numpy.typing import NDArray

from analytics.models.runs import Runs
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, SECOND_US
from engine.model.jobs.job import RetryPolicy

if TYPE_CHECKING:
    from analytics.advice.retry import RetryAdvice

MONTH_US: Final = 30 * DAY_US
EXTRAPOLATION_MAX: Final = 4
"""A prediction is at most this multiple of what was observed."""


class Gain(NamedTuple):
    """The failed runs, milliseconds and retries that are saved. Larger is better."""

    failures: int = 0
    time_ms: int = 0
    retries: int = 0

    def scaled(self, factor: float) -> Gain:
        return Gain(*(round(factor * amount) for amount in self))


class Prediction(NamedTuple):
    """A gain as a rate per 30 days, with its 95% range. It is claimed only for `period_s`."""

    gain: Gain = Gain()
    low: Gain = Gain()
    high: Gain = Gain()
    period_s: int = MONTH_US // SECOND_US


def predict(runs: Runs, saved: NDArray[np.float64], since_us: int) -> Prediction:
    """Project onto 30 days, or fewer for a short history, what a change would have saved.

    The rows of `saved` are the gain since `since_us`, and its lower and upper bound.
    """
    period_us = min(1, EXTRAPOLATION_MAX * months(runs)) * MONTH_US
    unit = next((unit for unit in (DAY_US, HOUR_US, MINUTE_US) if period_us >= unit), SECOND_US)
    period_us = max(1, period_us // unit) * unit
    observed_us = months(runs.only(runs.at_us >= since_us)) * MONTH_US
    scaled = saved * min(EXTRAPOLATION_MAX, period_us / observed_us)
    gain, low, high = (Gain(*map(round, row)).scaled(MONTH_US / period_us) for row in scaled)
    return Prediction(gain, low, high, int(period_us // SECOND_US))


def predict_recurring(runs: Runs, saved: Gain, episodes: int, since_us: int = 0) -> Prediction:
    """Project the savings of some episodes, with the Poisson range of their count."""
    count = max(1, episodes)
    bounds = scipy.special.gammaincinv([count, count + 1], [0.025, 0.975]) / count
    return predict(runs, np.outer([1, *bounds], saved), since_us)


def measured_gain(
    runs: Runs, before: NDArray[np.bool_], after: NDArray[np.bool_], runs_a_month: float
) -> Gain:
    """Return what a change saves in a month, from the runs before and after it."""
    old, new = runs.only(before), runs.only(after)
    old_ms, new_ms = (side.duration_ms[side.succeeded] for side in (old, new))
    time_ms = float(old_ms.mean() - new_ms.mean()) if len(old_ms) and len(new_ms) else 0.0
    return Gain(
        failures=round(float(old.failed.mean() - new.failed.mean()) * runs_a_month),
        time_ms=round(time_ms * runs_a_month),
        retries=round(float(old.attempts.mean() - new.attempts.mean()) * runs_a_month),
    )


def retry_gain(current: RetryPolicy, advice: RetryAdvice) -> Gain:
    """Estimate the failed runs or the retries that a recommended retry policy would have saved.

    Added attempts are assumed to succeed as often as the last one does now. A longer delay is
    assumed to save one retry for each run that now recovers after its second attempt.
    """
    if advice.policy is None:
        return Gain()
    attempts = advice.policy.max_attempts
    if attempts > current.max_attempts:
        last = advice.recoveries[-1]
        still_failing = (1 - last.recovered / last.attempted) ** (attempts - current.max_attempts)
        recovered = (last.attempted - last.recovered) * (1 - still_failing)
        return Gain(failures=round(recovered))
    if attempts < current.max_attempts:
        removed = [recovery for recovery in advice.recoveries if recovery.attempt > attempts]
        return Gain(
            failures=-sum(recovery.recovered for recovery in removed),
            retries=sum(recovery.attempted for recovery in removed),
        )
    late = sum(recovery.recovered for recovery in advice.recoveries[1:])
    return Gain(retries=late)


def months(runs: Runs) -> float:
    """Return the period that runs cover, including one mean interval after the last of them."""
    span_us = max(1, int(runs.at_us[-1] - runs.at_us[0]))
    return span_us * len(runs) / max(1, len(runs) - 1) / MONTH_US
