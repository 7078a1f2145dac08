"""Tests that `after` and `quiet` hold back what the built-in rule would send."""

import pytest

from app.features.notifications.planning import GROUP_WAIT_US
from engine.core.alarms import Alarm, AlarmCode
from engine.state.levels import rules_at
from engine.state.migrations.upgrade import migrate
from tests.kit.features.notifier import HOUR, OPENED, NotifierScenario


def fail(story, name):
    story.run(name, 500)
    return story.round() + story.round(GROUP_WAIT_US)


def test_a_rule_holds_back_only_its_own_jobs_from_its_own_channels():
    story = NotifierScenario("flaky")
    story.define("channel", "log")
    story.define("rule", "flaky", jobs=["flaky"], channels=["ops"], after=2)
    assert fail(story, "flaky") == [("log", "opened")]
    assert fail(story, "flaky") == OPENED


def test_the_other_jobs_are_still_reported():
    story = NotifierScenario("flaky", "other")
    story.define("rule", "flaky", jobs=["flaky"], after=3)
    assert fail(story, "flaky") == []
    assert fail(story, "other") == OPENED


def test_quiet_hours_delay_failures_and_alarms():
    story = NotifierScenario("a")
    story.define("rule", "nights", quiet="00:00-07:00")
    story.alarms = [Alarm(AlarmCode.DISK_SLOW, "the disk is slow")]
    assert fail(story, "a") == []
    assert story.round(7 * HOUR) == OPENED * 2


@pytest.mark.parametrize("selectors", [{}, {"jobs": ["default/a"]}, {"namespaces": ["*"]}])
def test_a_team_cannot_hold_back_the_alerts_of_another(selectors):
    story = NotifierScenario("a")
    story.define("rule", "r", "web", channels=["default/ops"], quiet="00:00-07:00", **selectors)
    story.alarms = [Alarm(AlarmCode.DISK_SLOW, "the disk is slow")]
    assert fail(story, "a") == OPENED * 2


@pytest.mark.parametrize(("after", "expected"), [(3, OPENED), (4, [])])
def test_a_stored_rule_holds_nothing_back_until_its_delay_is_edited(after, expected):
    story = NotifierScenario("a")
    story.define("rule", "flaky", jobs=["a"], after=3)
    story.log.state.level = 7
    migrate(story.log.state, rules_at(8), 7)
    story.log.state.level = 8
    story.define("rule", "flaky", jobs=["a"], after=after, runbook="https://wiki.example")
    assert fail(story, "a") == expected
