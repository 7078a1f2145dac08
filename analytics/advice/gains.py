"""Estimates what a recommendation saves in a month, so that those of different jobs compare."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from analytics.advice.backtest import BackTest, split
from analytics.advice.retry import RetryAdvice
from analytics.advice.slots import hours_of_day, turnaround_ms
from analytics.models.runs import Runs
from engine.core.clock import DAY_US
from engine.model.jobs.job import RetryPolicy
from engine.timing.parse import Timing
from engine.timing.shift import hours_of

MONTH_US: Final = 30 * DAY_US


class Gain(NamedTuple):
    """The failed runs, milliseconds and retries that are saved in 30 days. Larger is better."""

    failures: int = 0
    time_ms: int = 0
    retries: int = 0


def schedule_gain(runs: Runs, timing: Timing, test: BackTest) -> Gain:
    """Scale the savings of a schedule's backtest to a month of runs."""
    _, held_out = split(runs)
    current = held_out.only(np.isin(hours_of_day(held_out), hours_of(timing) or []))
    months = _months(held_out)
    return Gain(
        failures=round(test.failures_saved * len(current) / months),
        time_ms=round(test.time_saved * float(np.nansum(turnaround_ms(current))) / months),
    )


def retry_gain(runs: Runs, current: RetryPolicy, advice: RetryAdvice) -> Gain:
    """Estimate the failed runs or the retries that a recommended retry policy saves in a month.

    Added attempts are assumed to succeed as often as the last one does now. A longer delay is
    assumed to save one retry for each run that now recovers after its second attempt.
    """
    if advice.policy is None:
        return Gain()
    attempts, months = advice.policy.max_attempts, _months(runs)
    if attempts > current.max_attempts:
        last = advice.recoveries[-1]
        still_failing = (1 - last.recovered / last.attempted) ** (attempts - current.max_attempts)
        recovered = (last.attempted - last.recovered) * (1 - still_failing)
        return Gain(failures=round(recovered / months))
    if attempts < current.max_attempts:
        removed = [recovery for recovery in advice.recoveries if recovery.attempt > attempts]
        return Gain(
            failures=-round(sum(recovery.recovered for recovery in removed) / months),
            retries=round(sum(recovery.attempted for recovery in removed) / months),
        )
    late = sum(recovery.recovered for recovery in advice.recoveries[1:])
    return Gain(retries=round(late / months))


def _months(runs: Runs) -> float:
    """Return the period that runs cover, including one mean interval after the last of them."""
    span_us = max(1, int(runs.at_us[-1] - runs.at_us[0]))
    return span_us * len(runs) / (len(runs) - 1) / MONTH_US
