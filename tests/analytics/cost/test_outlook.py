"""Tests for forecasting the day on which a budget is exceeded."""

from __future__ import annotations

from analytics.cost.outlook import AverageCost, forecast_costs, outlook
from engine.timing.parse import parse_schedule
from tests.kit.jobs import known, spec

DAY = 86_400_000_000


def test_future_runs_are_priced_at_the_past_average() -> None:
    job = known("a", spec("a"))
    nightly = parse_schedule("0 3 * * *", "UTC")
    coming = forecast_costs(
        [job], {"a": AverageCost(5, 1.0)}, lambda _: nightly, DAY, 4 * DAY, "UTC"
    )
    assert coming == {1: 5, 2: 5, 3: 5}
    assert outlook(12, {0: 4}, coming).exceeded_on == 2
    assert outlook(19, {0: 4}, coming).exceeded_on is None


def test_job_that_never_ran_has_no_forecast_cost() -> None:
    hourly = parse_schedule("@hourly", "UTC")
    assert forecast_costs([known("a", spec("a"))], {}, lambda _: hourly, 0, DAY, "UTC") == {}
