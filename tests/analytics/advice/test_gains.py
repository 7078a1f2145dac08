"""Tests for the monthly gains by which recommendations are ranked."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from analytics.advice.gains import Gain, retry_gain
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
    assert retry_gain(runs, policy, suggest_retry(runs, policy)) == gain
