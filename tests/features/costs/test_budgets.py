"""Tests for the status of cost budgets."""

from __future__ import annotations

from typing import Any

import pytest

from app.features.costs.breakdown import node_cost_source
from app.features.costs.budgets import budget_statuses
from tests.kit.features.notifier import HOUR, NotifierScenario
from tests.kit.jobs import DAY
from tests.kit.paid_runs import PaidRuns, Run
from tests.kit.sizes import sampled


@pytest.mark.parametrize(
    ("budget", "day"),
    sampled(
        [
            ({"amount": 0.5, "jobs": ["a"]}, "1970-01-01"),
            ({"amount": 5, "jobs": ["a"]}, "1970-01-06"),
            ({"amount": 19, "jobs": ["a"]}, "1970-01-20"),
            ({"amount": 5, "jobs": ["a"], "timezone": "Asia/Tokyo"}, "1970-01-07"),
            ({"amount": 5, "namespaces": ["default"]}, "1970-01-03"),
            ({"amount": 5}, "1970-01-03"),
        ],
        quick=1,
    ),
)
def test_an_exceeded_budget_shows_the_day_on_which_it_was_exceeded(budget: Any, day: str) -> None:
    story = NotifierScenario("a", schedule="0 20 * * *")
    story.define("rate", "all", "", call=1)
    story.define("budget", "data", "", **budget)
    runs = [Run(job, number * DAY + 20 * HOUR) for number in range(20) for job in "ab"]
    source = node_cost_source(story.view, PaidRuns(runs))
    (status,) = budget_statuses(source, 19 * DAY + 21 * HOUR)
    assert (status.state, status.exceeded_on) == ("exceeded", day)
