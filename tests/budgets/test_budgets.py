"""Budgets for work that is counted, not timed, so that they hold on a busy machine.

`python -m tests.budgets` prints the current counts, and saves their details in `details.json`.
The details only serve to show what grew.
"""

import json
from collections import Counter

import pytest

from tests.budgets.counts import DETAILS, measure, per_fire

pytestmark = pytest.mark.slow

BUDGETS = {
    "calls per fire": 147,
    "empty node: own modules": 953,
    "empty node: libraries": 35,
    "empty node: library modules": 474,
    "chronosctl job list: own modules": 54,
    "chronosctl job list: libraries": 9,
    "chronosctl job list: library modules": 98,
}
"""Lower a budget when you save work. Raise one only for work that every user needs."""

TOLERANCES = {
    "calls per fire": 0.02,  # a few calls depend on timing, so budget the highest of several runs
    "empty node: library modules": 0.05,  # libraries import different modules on other Pythons
    "chronosctl job list: library modules": 0.03,  # libraries may import backports
}


@pytest.fixture(scope="module")
def counts(tmp_path_factory):
    return measure(tmp_path_factory.mktemp("budgets"))


@pytest.mark.parametrize("name", BUDGETS)
def test_work_stays_within_its_budget(counts, name):
    count, budget = counts[name], BUDGETS[name]
    growth = count - Counter(json.loads(DETAILS.read_text())[name])
    details = "".join(f"\n  +{more} {source}" for source, more in growth.most_common(30))
    assert count.total() <= budget * (1 + TOLERANCES.get(name, 0)), (
        f"{name}: {count.total()} exceeds the budget of {budget}. What grew:{details}"
    )
    assert count.total() >= 0.75 * budget, f"{name}: lower the budget to {count.total()}"


@pytest.mark.parametrize("stage", ["scheduler", "state", "dispatch", "history"])
def test_calls_are_counted_in_every_stage_of_a_fire(counts, stage):
    assert any(f".{stage}." in function for function in counts["calls per fire"])


def test_idle_ticks_and_batches_do_not_count_as_work_per_fire():
    stacks = [("clock", 202), ("clock", 977), ("batch", 3), ("plan", 60), ("plan", 41)]
    calls = [{"function": function, "count": count} for function, count in stacks]
    assert per_fire(calls, fires=101) == {"clock": 2, "plan": 1}
