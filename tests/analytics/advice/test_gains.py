"""Tests for the monthly gains by which recommendations are ranked."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from analytics.advice.backtest import suggest_and_backtest_schedule
from analytics.advice.gains import Gain, retry_gain, schedule_gain
from analytics.advice.retry import suggest_retry
from analytics.models.runs import Runs
from engine.core.clock import HOUR_US
from engine.model.jobs.job import RetryPolicy
from engine.timing.parse import Timing

HOURS = np.arange(60 * 24)


@pytest.mark.slow
def test_moving_a_daily_job_saves_the_difference_thirty_times() -> None:
    hours = HOURS[np.isin(HOURS % 24, (2, 5))]
    runs = Runs.of_values(hours * HOUR_US, np.where(hours % 24 == 2, 600_000.0, 60_000.0))
    timing = Timing(text="0 2 * * *")
    advice, test = suggest_and_backtest_schedule(runs, [0.0] * 24, timing, 0)
    assert advice.schedule == "0 5 * * *"
    assert test is not None
    assert schedule_gain(runs, timing, test).time_ms == pytest.approx(30 * 540_000, rel=0.05)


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
    assert retry_gain(runs, policy, suggest_retry(runs, policy)) == gain
