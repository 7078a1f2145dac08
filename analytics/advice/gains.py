"""Estimates what a recommendation saves in a month, so that those of different jobs compare."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from analytics.models.runs import Runs
from engine.core.clock import DAY_US
from engine.model.jobs.job import RetryPolicy

if TYPE_CHECKING:
    from analytics.advice.retry import RetryAdvice
    from analytics.advice.suspects import Suspect

MONTH_US: Final = 30 * DAY_US


class Gain(NamedTuple):
    """The failed runs, milliseconds and retries that are saved in 30 days. Larger is better."""

    failures: int = 0
    time_ms: int = 0
    retries: int = 0


def suspect_gain(suspect: Suspect) -> Gain:
    """Return what it saves if a suspect's runs do as well as the others, from its first run on."""
    runs, comparison = suspect.history.runs, suspect.comparison
    affected = runs.only(suspect.affected)
    period = months(runs.only(runs.at_us >= affected.at_us[0]))
    failures = comparison.failing * len(affected) if comparison.failing_chance < 1 else 0.0
    is_slow = comparison.slow_chance < 1 and comparison.slower > 1
    share = 1 - 1 / comparison.slower if is_slow else 0.0
    time_ms = share * float(affected.duration_ms[affected.succeeded].sum())
    return Gain(failures=round(failures / period), time_ms=round(time_ms / period))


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


def retry_gain(runs: Runs, current: RetryPolicy, advice: RetryAdvice) -> Gain:
    """Estimate the failed runs or the retries that a recommended retry policy saves in a month.

    Added attempts are assumed to succeed as often as the last one does now. A longer delay is
    assumed to save one retry for each run that now recovers after its second attempt.
    """
    if advice.policy is None:
        return Gain()
    attempts, period = advice.policy.max_attempts, months(runs)
    if attempts > current.max_attempts:
        last = advice.recoveries[-1]
        still_failing = (1 - last.recovered / last.attempted) ** (attempts - current.max_attempts)
        recovered = (last.attempted - last.recovered) * (1 - still_failing)
        return Gain(failures=round(recovered / period))
    if attempts < current.max_attempts:
        removed = [recovery for recovery in advice.recoveries if recovery.attempt > attempts]
        return Gain(
            failures=-round(sum(recovery.recovered for recovery in removed) / period),
            retries=round(sum(recovery.attempted for recovery in removed) / period),
        )
    late = sum(recovery.recovered for recovery in advice.recoveries[1:])
    return Gain(retries=round(late / period))


def months(runs: Runs) -> float:
    """Return the period that runs cover, including one mean interval after the last of them."""
    span_us = max(1, int(runs.at_us[-1] - runs.at_us[0]))
    return span_us * len(runs) / max(1, len(runs) - 1) / MONTH_US
