"""Property tests for costs: totals add up despite overlaps, retries and DST changes."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from analytics.cost.ledger import Ledger, ledger
from analytics.cost.money import CENT, MICRODOLLAR, in_dollars, round_preserving_sum
from analytics.cost.periods import day_start
from analytics.cost.prices import Rate
from app.features.costs.price_books import cloud_services
from engine.model.kinds.rate import RateSpec
from engine.timing.local_days import day_at
from engine.timing.zones import find_zone
from tests.kit.paid_runs import PaidRuns, Run, run
from tests.kit.sizes import fewer_examples

ZONE = "Europe/Berlin"
HOUR_US = 3_600_000_000
FIRST = day_start(ZONE, day_at(find_zone(ZONE), 1_792_800_000_000_000))  # 24 October 2026
"""Daylight saving time ends in the following night."""
LAST = day_start(ZONE, day_at(find_zone(ZONE), FIRST) + 3)

runs = st.builds(
    run,
    job=st.sampled_from("abc"),
    over_us=st.integers(FIRST, LAST - 1),
    tries=st.lists(st.floats(0, 1e8), min_size=1, max_size=4),
    gap_ms=st.floats(0, 1e6),
    version=st.integers(1, 2),
    late_ms=st.floats(-1e4, 1e6),
)
rates = [
    Rate("cloud", RateSpec(service="aws/fargate", egress=0.3, late_hour=1.1)),
    Rate("later", RateSpec(jobs=("a",), call=0.1, cpu_hour=0.07, since="2026-10-25")),
    Rate("own", RateSpec(jobs=("b",), machine_hour=0.1, machines=3, call=0.01)),
]


def paid(past: PaidRuns, since: int, until: int) -> Ledger:
    return ledger(past, since, until, ZONE, rates, cloud_services())


@fewer_examples()
@given(st.lists(runs, max_size=12), st.booleans())
def test_cost_breakdowns_sum_to_the_total(found: list[Run], gone: bool) -> None:
    past = PaidRuns(found, attempts_gone=gone)
    costs = paid(past, FIRST, LAST)
    assert costs.runs.runs == len(found)
    assert sum(costs.days.values()) == costs.total
    assert (
        sum(group.total for group in costs.sums_by(lambda ran: ran.name).values())
        == costs.runs.total
    )
    assert all(number >= 0 for sums in costs.jobs.values() for number in sums)
    assert all(idle >= 0 for idle in costs.idle.values())
    # Three machines were billed for 24 + 25 + 24 hours, regardless of usage.
    machines = sum(sums.machines for sums in costs.jobs.values())
    assert machines + costs.idle["own"] == 73 * 3 * 10**14


@fewer_examples()
@given(st.lists(runs, max_size=12))
def test_daily_costs_sum_to_the_cost_of_the_period(found: list[Run]) -> None:
    past = PaidRuns(found)
    today = day_at(find_zone(ZONE), FIRST)
    edges = [day_start(ZONE, today + number) for number in range(4)]
    days = [paid(past, *edges[index : index + 2]).total for index in range(3)]
    assert sum(days) == paid(past, FIRST, LAST).total


@given(st.lists(st.integers(-(10**20), 10**20)), st.sampled_from([CENT, MICRODOLLAR]))
def test_rounded_amounts_sum_to_the_rounded_total(parts: list[int], unit: int) -> None:
    units = round_preserving_sum(parts, unit)
    assert sum(units) == (2 * sum(parts) + unit) // (2 * unit)
    assert all(
        abs(rounded * unit - part) < unit for rounded, part in zip(units, parts, strict=True)
    )
    repeated = round_preserving_sum(parts, unit, sum(units))
    assert repeated == units
    assert len(in_dollars(parts, unit)) == len(parts)
