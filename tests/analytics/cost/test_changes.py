"""Tests for attributing a change in cost to its causes."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from analytics.cost.changes import explain_cost_changes
from analytics.cost.ledger import Ledger, ledger
from analytics.cost.prices import Rate
from engine.model.kinds.rate import RateSpec
from tests.kit.paid_runs import PaidRuns, Run, run
from tests.kit.sizes import fewer_examples

DAY = 86_400_000_000
SECOND = RateSpec(cpu_hour=3600, cpus=1)
"""A price of one dollar per second."""


def ledger_of(*runs: Run, rate: RateSpec = SECOND) -> Ledger:
    return ledger(PaidRuns(runs), 0, DAY, "UTC", [Rate("all", rate)], {})


def test_duration_run_count_and_retries_are_separate_causes() -> None:
    before = ledger_of(Run("a", 1), Run("a", 2))
    now = ledger_of(Run("a", 1, (3_000,)), Run("a", 2, (3_000,)), Run("a", 3, (1_000, 3_000)))
    (reason,) = explain_cost_changes(now, before)
    assert reason.difference == 8 * 10**15
    causes = {cause.kind: (cause.amount // 10**15, cause.summary) for cause in reason.causes}
    assert causes == {
        "duration": (6, "took 3 s per run instead of 1 s"),
        "runs": (1, "ran 3 times instead of 2"),
        "retries": (1, "was retried 1 time instead of 0"),
    }


def test_more_cpus_count_as_price_not_duration() -> None:
    now = ledger_of(Run("a", 1), rate=RateSpec(cpu_hour=3600, cpus=4))
    (reason,) = explain_cost_changes(now, ledger_of(Run("a", 1)))
    assert [cause.kind for cause in reason.causes] == ["price"]


runs = st.lists(
    st.builds(
        run,
        job=st.sampled_from("ab"),
        over_us=st.just(1),
        tries=st.lists(st.floats(0, 1e6), min_size=1, max_size=3),
        late_ms=st.floats(0, 1e6),
    ),
    max_size=6,
)


@fewer_examples()
@given(runs, runs)
def test_causes_sum_to_the_difference(old: list[Run], new: list[Run]) -> None:
    rate = RateSpec(cpu_hour=0.1, call=0.3, late_hour=2, machines=1)
    before, now = ledger_of(*old, rate=rate), ledger_of(*new, rate=rate)
    reasons = explain_cost_changes(now, before)
    assert sum(reason.difference for reason in reasons) == now.total - before.total
    for reason in reasons:
        assert sum(cause.amount for cause in reason.causes) == reason.difference
