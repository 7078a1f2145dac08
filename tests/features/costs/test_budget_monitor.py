"""Tests that a forecast budget overrun opens one incident and resolves it once."""

from __future__ import annotations

from types import SimpleNamespace

from app.features.costs.budget_monitor import BudgetMonitor
from app.features.notifications.planning import GROUP_WAIT_US
from engine.model.demo import TAGS
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.features.notifier import HOUR, OPENED, RESOLVED, NotifierScenario
from tests.kit.jobs import DAY
from tests.kit.paid_runs import PaidRuns, Run


def test_forecast_overrun_is_reported_once_across_a_leader_change() -> None:
    story = NotifierScenario("a", schedule="0 0 * * *")
    story.define("rate", "all", "", call=1)
    story.define("budget", "data", "", amount=25, jobs=["a"])
    past = PaidRuns([Run("a", day * DAY + HOUR) for day in range(20)])
    spending = BudgetMonitor(story.view, past, SimpleNamespace(now_us=lambda: story.log.now))

    story.spent = spending.current_alerts()
    assert (story.round(), story.round(GROUP_WAIT_US)) == ([], OPENED)
    incident = story.incident
    assert incident.title == "The budget data will be exceeded"
    assert incident.cause == (
        "$20.00 of $25.00 are spent in January 1970, and it will be exceeded on 1970-01-26"
    )
    story.spent = None  # a new leader that has not checked budgets yet
    assert story.round(HOUR) == []
    story.spent = spending.current_alerts()
    assert story.round(HOUR) == []
    story.define("budget", "data", "", amount=100, jobs=["a"])
    story.spent = spending.current_alerts()
    assert story.round(HOUR) == RESOLVED


def test_a_rule_that_is_limited_to_a_namespace_reports_no_budget() -> None:
    story = NotifierScenario("a", schedule="0 0 * * *")
    story.define("rate", "all", "", call=1)
    story.define("budget", "cluster", "", amount=5)
    story.define("rule", "own", "b", namespaces=["b"])
    past = PaidRuns([Run("a", day * DAY + HOUR) for day in range(20)])
    monitor = BudgetMonitor(story.view, past, SimpleNamespace(now_us=lambda: story.log.now))
    (alert,) = monitor.current_alerts()
    assert alert.key.startswith("budget:rule/default/default:")


def test_the_demo_companys_budget_is_not_reported_to_a_users_channel() -> None:
    story = NotifierScenario("a", schedule="0 0 * * *")
    story.define("rate", "all", "", call=1)
    budget = Draft(kind="budget", namespace="", name="demo", body={"amount": 5}, own=TAGS)
    story.log.ok(ApplyResources(save=(budget,)))
    story.define("budget", "mine", "", amount=5)
    past = PaidRuns([Run("a", day * DAY + HOUR) for day in range(20)])
    monitor = BudgetMonitor(story.view, past, SimpleNamespace(now_us=lambda: story.log.now))
    assert [alert.title for alert in monitor.current_alerts()] == ["The budget mine is exceeded"]
