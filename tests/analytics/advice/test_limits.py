"""Tests for the advice on timeouts and overlaps."""

import numpy as np
import pytest

from analytics.advice.limits import advise_limits
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US
from tests.kit.past import START, history_of, make_runs


@pytest.mark.parametrize(("attempts", "parts"), [(1, ["timeout", "overlap"]), (3, [])])
def test_the_duration_of_a_retried_run_is_not_that_of_a_slow_attempt(attempts, parts):
    is_long = np.arange(40) % 4 == 0
    runs = make_runs(
        START + np.arange(40) * HOUR_US,
        np.where(is_long, 55, 5) * 60_000,
        np.zeros(40),
        attempts=np.where(is_long, attempts, 1),
    )
    history = history_of("a", "0 * * * *", runs, timeout_us=60 * MINUTE_US, timeout_us_max=DAY_US)
    assert [advice.part for advice in advise_limits(history)] == parts
