"""Budgets for work that is counted, not timed, so that they hold on a busy machine.

Each is about a quarter above its count, so it fails only for a change that users would feel.
`python -m tests.budgets` prints the current counts, including those that have no budget.
"""

import pytest

from tests.budgets.counts import measure, per_fire

pytestmark = pytest.mark.slow

BUDGETS = {
    "calls per fire": 185,  # decides how many runs a second a node can start
    # One more large library would delay every start, and take memory.
    "empty node: library modules": 590,
    "chronosctl job list: library modules": 125,
}


@pytest.fixture(scope="module")
def counts(tmp_path_factory):
    return measure(tmp_path_factory.mktemp("budgets"))


@pytest.mark.parametrize("name", BUDGETS)
def test_work_stays_within_its_budget(counts, name):
    largest = "".join(f"\n  {count} {source}" for source, count in counts[name].most_common(30))
    assert 0 < counts[name].total() <= BUDGETS[name], f"{name}, by source:{largest}"


@pytest.mark.parametrize("stage", ["scheduler", "state", "dispatch", "history"])
def test_calls_are_counted_in_every_stage_of_a_fire(counts, stage):
    assert any(f".{stage}." in function for function in counts["calls per fire"])


def test_idle_ticks_and_batches_do_not_count_as_work_per_fire():
    stacks = [("clock", 202), ("clock", 977), ("batch", 3), ("plan", 60), ("plan", 41)]
    calls = [{"function": function, "count": count} for function, count in stacks]
    assert per_fire(calls, fires=101) == {"clock": 2, "plan": 1}
