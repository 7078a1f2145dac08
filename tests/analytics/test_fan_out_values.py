"""The one value by which a metric of a fan-out is judged at each fire time."""

import numpy as np
import pytest

from analytics.models.runs import Runs


def judged(metric, *days):
    values = np.array(days, dtype=float).ravel()
    day, item = np.divmod(np.arange(len(values)), len(days[0]))
    runs = Runs(
        ids=np.array([f"exe_{number}" for number in range(len(values))]),
        at_us=day,
        duration_ms=values,
        lateness_ms=np.zeros(len(values)),
        failed=np.zeros(len(values), dtype=bool),
        attempts=np.ones_like(day),
        version=np.ones_like(day),
        item=item.astype(np.int32),
        metric=metric,
    )
    return [*runs.current_values().duration_ms]


@pytest.mark.parametrize(
    ("metric", "days", "expected"),
    [
        ("rows", [(8, 8), (8, 8), (8, 0), (8, 0)], [8, 8, 0, 0]),
        ("rows", [(8, 8), (8, 0), (8, 8)], [8, 4, 8]),
        ("rows", [(8, 0), (8, 8), (8, 0)], [4, 8, 4]),
        ("rows", [(8, 0), (8, 0)], [4, 4]),
        ("rows", [(8, 8), *[(8, 0)] * 8], [8, *[4] * 8]),
        ("errors", [(8, 8), (8, 0)], [8, 4]),
    ],
)
def test_an_entry_that_has_just_lost_its_rows_is_not_hidden_in_the_mean(metric, days, expected):
    assert judged(metric, *days) == expected
