"""Why a month is dearer: the causes of a job are all of its difference."""

from __future__ import annotations

from hypothesis import given, settings
from hypothesis import strategies as st

from analytics.cost.changes import explain_cost_changes
from analytics.cost.ledger import Ledger, ledger
from analytics.cost.prices import Rate
from engine.model.kinds.rate import RateSpec
from tests.kit.paid_runs import PaidRuns, Run, run

DAY = 86_400_000_000
SECOND = RateSpec(cpu_hour=3600, cpus=1)
"""A dollar for each second."""


def of(*runs: Run, rate: RateSpec = SECOND) -> Ledger:
    return ledger(PaidRuns(runs), 0, DAY, "UTC", [Rate("all", rate)], {})


def test_longer_runs_more_runs_and_retries_are_told_apart() -> None:
    before = of(Run("a", 1), Run("a", 2))
    now = of(Run("a", 1, (3_000,)), Run("a", 2, (3_000,)), Run("a", 3, (1_000, 3_000)))
    (reason,) = explain_cost_changes(now, before)
    assert reason.difference == 8 * 10**15
    causes = {one.kind: (one.amount // 10**15, one.words) for one in reason.causes}
    assert causes == {
        "duration": (6, "took 3 s per run instead of 1 s"),
        "runs": (1, "ran 3 times instead of 2"),
        "retries": (1, "was retried 1 time instead of 0"),
    }


def test_a_larger_size_is_no_longer_run() -> None:
    now = of(Run("a", 1), rate=RateSpec(cpu_hour=3600, cpus=4))
    (reason,) = explain_cost_changes(now, of(Run("a", 1)))
    assert [one.kind for one in reason.causes] == ["price"]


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


@settings(max_examples=20, deadline=None)
@given(runs, runs)
def test_causes_are_all_of_the_difference(old: list[Run], new: list[Run]) -> None:
    rate = RateSpec(cpu_hour=0.1, call=0.3, late_hour=2, machines=1)
    before, now = of(*old, rate=rate), of(*new, rate=rate)
    found = explain_cost_changes(now, before)
    assert sum(one.difference for one in found) == now.total - before.total
    for one in found:
        assert sum(cause.amount for cause in one.causes) == one.difference
