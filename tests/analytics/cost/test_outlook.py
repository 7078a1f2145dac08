"""On which day a budget is spent, by the fires that are known."""

from __future__ import annotations

from analytics.cost.outlook import AverageCost, forecast_costs, outlook
from engine.timing.parse import parse_schedule
from tests.kit.jobs import known, spec

DAY = 86_400_000_000


def test_known_fires_cost_what_runs_did() -> None:
    job = known("a", spec("a"))
    nightly = parse_schedule("0 3 * * *", "UTC")
    coming = forecast_costs(
        [job], {"a": AverageCost(5, 1.0)}, lambda _: nightly, DAY, 4 * DAY, "UTC"
    )
    assert coming == {1: 5, 2: 5, 3: 5}
    assert outlook(12, {0: 4}, coming).exceeded_on == 2
    assert outlook(19, {0: 4}, coming).exceeded_on is None


def test_a_job_that_never_ran_costs_nothing_that_is_known() -> None:
    hourly = parse_schedule("@hourly", "UTC")
    assert forecast_costs([known("a", spec("a"))], {}, lambda _: hourly, 0, DAY, "UTC") == {}
