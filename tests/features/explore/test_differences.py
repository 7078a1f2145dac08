"""Tests for the comparison of selected runs. `tests/bench/differences.py` measures its rates."""

import pytest

from analytics.stats.differences import candidates, rank
from tests.bench.differences import CAUSES, first_difference
from tests.kit.chart_history import ChartHistory


@pytest.mark.parametrize("cause", [*CAUSES, None])
@pytest.mark.main_path
def test_the_planted_cause_is_first(cause):
    assert first_difference(ChartHistory(), 4, cause) == cause


def test_one_value_is_preferred_to_several_that_fit_as_well():
    selected = [{"weekday": day, "host": "b"} for day in ("Mon", "Wed")] * 15
    others = [{"weekday": day, "host": "a"} for day in ("Tue", "Thu", "Sun")] * 15
    ranked = rank(candidates(selected, others), len(selected), len(others))
    assert [difference[:3] for difference in ranked] == [
        ("host", "is", ("b",)),
        ("weekday", "is", ("Mon", "Wed")),
    ]
