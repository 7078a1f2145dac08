"""Tests for the monthly gains by which recommendations are ranked."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from analytics.advice.gains import Gain, predict_recurring, retry_gain
from analytics.advice.retry import suggest_retry
from analytics.models.runs import Runs
from engine.core.clock import HOUR_US
from engine.model.jobs.job import RetryPolicy

HOURS = np.arange(60 * 24)


@pytest.mark.parametrize(
    ("failing_every", "gain"),
    [(4, Gain(retries=360)), (8, Gain(failures=68)), (len(HOURS), Gain(retries=180))],
    ids=["permanent failures", "transient failures", "early second attempt"],
)
def test_retry_gain_counts_retries_or_failures(failing_every: int, gain: Gain) -> None:
    runs = replace(
        Runs.of_values(HOURS * HOUR_US, np.ones(len(HOURS))),
        attempts=np.where(HOURS % 4 == 0, 3, 1),
        failed=HOURS % failing_every == 0,
    )
    if gain.failures:  # many runs also recover at the second attempt
        runs = replace(runs, attempts=np.where(HOURS % 4 == 1, 2, runs.attempts))
    policy = RetryPolicy(max_attempts=3)
    saved = retry_gain(policy, suggest_retry(runs, policy))
    assert predict_recurring(runs, saved, 100).gain == gain


def test_minutes_are_not_extrapolated_to_a_month() -> None:
    runs = Runs.of_values(np.arange(61) * 5_000_000, np.ones(61))
    *rates, period_s = predict_recurring(runs, Gain(failures=6), 3)
    gain, low, high = (rate.scaled(period_s / (30 * 86_400)) for rate in rates)
    assert (low.failures, gain.failures, high.failures, period_s) == (5, 24, 69, 1200)
