"""Whoever hears of budgets is told once that one will be exceeded, and once that it will not."""

from __future__ import annotations

from types import SimpleNamespace

from app.features.costs.budget_monitor import BudgetMonitor
from app.features.notifications.planning import GROUP_WAIT_US
from tests.features.notifications.test_planning import HOUR, OPENED, RESOLVED, Story
from tests.kit.jobs import DAY
from tests.kit.paid_runs import PaidRuns, Run


def test_a_budget_is_reported_before_it_is_exceeded_and_over_a_change_of_leader() -> None:
    story = Story("a", schedule="0 0 * * *")
    story.define("rate", "all", "", call=1)
    story.define("budget", "data", "", amount=25, jobs=["a"])
    past = PaidRuns([Run("a", day * DAY + HOUR) for day in range(20)])
    spending = BudgetMonitor(story.view, past, SimpleNamespace(now_us=lambda: story.log.now))

    story.spent = spending.look()
    assert (story.round(), story.round(GROUP_WAIT_US)) == ([], OPENED)
    one = story.incident
    assert one.title == "The budget data will be exceeded"
    assert one.cause == (
        "$20.00 of $25.00 are spent in January 1970, and it will be exceeded on 1970-01-26"
    )
    story.spent = None  # another node leads, and has not looked
    assert story.round(HOUR) == []
    story.spent = spending.look()
    assert story.round(HOUR) == []
    story.define("budget", "data", "", amount=100, jobs=["a"])
    story.spent = spending.look()
    assert story.round(HOUR) == RESOLVED
