"""Tests of the incidents about alarms: their identity, and who is notified."""

from __future__ import annotations

from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import SECOND_US
from engine.guard.need import Need
from engine.state.messages.incidents import AnswerIncident
from tests.kit.features.notifier import NotifierScenario

OPENED = [("ops", "opened")]


def notify(story: NotifierScenario, *alarms: Alarm) -> list[tuple[str, str]]:
    story.alarms = list(alarms)
    return sorted(story.round(SECOND_US) + story.round(5 * SECOND_US))


def test_a_reworded_alarm_continues_its_incident_and_another_subject_opens_one():
    story = NotifierScenario()
    assert notify(story, Alarm(AlarmCode.DISK_SLOW, "the disk is slow", "n1")) == OPENED
    reworded = Alarm(AlarmCode.DISK_SLOW, "flushes take long", "n1")
    assert notify(story, reworded) == []
    assert notify(story, reworded, Alarm(AlarmCode.DISK_SLOW, "flushes take long", "n2")) == OPENED


def test_a_namespaces_alarm_reaches_its_team_and_the_operators_but_no_other_team():
    story = NotifierScenario()
    for team in ("a", "b"):
        story.define("channel", f"chat-{team}", team)
        story.define("channel", f"pager-{team}", team)
        story.define(
            "rule", "all", team, on=["alarm"], namespaces=[team], channels=[f"chat-{team}"]
        )
        story.define(
            "rule", "own", team, on=["alarm"], jobs=[f"{team}/*"], channels=["pager-" + team]
        )
    alarm = Alarm(AlarmCode.TRIGGER_SILENT, "no event", "orders", "a")
    assert notify(story, alarm) == [("chat-a", "opened"), *OPENED, ("pager-a", "opened")]
    (incident,) = story.view.incidents()
    needs = AnswerIncident(id=incident.id).required_permissions(story.view)
    assert incident.namespace == "a"
    assert [*needs] == [Need("incident:update", "a", found="such incident")]


def test_a_rule_for_the_clusters_alarms_receives_those_of_every_namespace():
    story = NotifierScenario()
    story.define("rule", "default", enabled=False)
    story.define("channel", "pager", "platform")
    story.define("rule", "alarms", "platform", on=["alarm"], channels=["pager"])
    alarms = [Alarm(AlarmCode.CHANNEL_FAILING, "failing", "ops", team) for team in ("", "a")]
    assert notify(story, *alarms) == [("pager", "opened")] * 2


def test_a_rule_that_is_limited_to_a_namespace_reports_no_other_alarms():
    story = NotifierScenario()
    story.define("rule", "default", enabled=False)
    story.define("channel", "pager", "a")
    story.define("rule", "own", "a", namespaces=["a"], channels=["pager"])
    alarms = [Alarm(AlarmCode.LIMIT_REACHED, "full", "runs", team) for team in ("", "b", "a")]
    assert notify(story, *alarms[:2]) == []
    assert notify(story, *alarms) == [("pager", "opened")]


def test_a_rule_that_selects_a_teams_jobs_reports_its_alarms_but_not_the_clusters():
    story = NotifierScenario()
    story.define("rule", "default", enabled=False)
    story.define("channel", "pager", "a")
    story.define("rule", "own", "a", on=["alarm"], jobs=["a/*"], channels=["pager"])
    assert notify(story, Alarm(AlarmCode.DISK_SLOW, "slow")) == []
    assert notify(story, Alarm(AlarmCode.TRIGGER_SILENT, "no event", "t", "a")) == [
        ("pager", "opened")
    ]
