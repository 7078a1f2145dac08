"""Tests for how the leader groups alerts into incidents and plans their messages."""

from __future__ import annotations

from typing import Any

import pytest

from app.features.notifications.planning import GROUP_WAIT_US, RECURRENCE_WINDOW_US
from engine.core.alarms import Alarm, AlarmCode
from engine.federation.members import Member, Membership
from engine.federation.register import Register
from engine.model.circuit import Circuit
from engine.model.demo import TAGS
from engine.model.jobs.canary import CanaryRule
from engine.model.pause import Pause
from engine.model.pause_document import parse_scope
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.canaries import EndCanary
from engine.state.messages.cluster import RegisterNode
from engine.state.messages.executions import (
    Begin,
    RecordExecutions,
    Skip,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.incidents import AnswerIncident
from engine.state.messages.jobs import DisableJob, UpdateJob
from engine.state.messages.pauses import PauseJobs
from engine.state.messages.pings import Ping, RecordPings, Signal
from engine.state.messages.regions import NoteRegister
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.messages.targets import PutOff, PutOffAttempts, RecordTargets
from tests.kit.features.notifier import HOUR, OPENED, RESOLVED, NotifierScenario
from tests.kit.jobs import DAY, SECOND, new_job, spec


def test_a_failure_and_its_recovery_are_each_reported_once() -> None:
    story = NotifierScenario("a")
    story.run("a", 500)
    assert story.round() == []  # still within the grouping delay
    assert story.round(GROUP_WAIT_US) == OPENED
    assert (story.incident.title, story.incident.cause) == ("a failed", "HTTP 500")
    for _ in range(3):
        story.run("a", 500)
        assert story.round(HOUR) == []
    story.run("a")
    assert story.round() == RESOLVED
    assert story.round(HOUR) == []


def test_channels_without_a_rule_are_notified_for_their_namespace() -> None:
    story = NotifierScenario("a", namespace="red")
    story.define("channel", "red", "red")
    story.define("channel", "blue", "blue")
    story.run("a", 500)
    story.round()
    assert story.round(GROUP_WAIT_US) == [("ops", "opened"), ("red", "opened")]


def test_a_short_failure_is_reported_too() -> None:
    story = NotifierScenario("a")
    story.run("a", 500)
    story.run("a")
    assert story.round() == []
    assert story.round(GROUP_WAIT_US) == OPENED
    assert story.round() == RESOLVED


def test_a_target_that_is_down_is_one_incident() -> None:
    names = [f"j{number}" for number in range(200)]
    story = NotifierScenario(*names)
    for name in names:
        story.run(name, 503)
    story.round()
    assert story.round(GROUP_WAIT_US) == OPENED
    assert len(story.view.incidents()) == 1
    assert (story.incident.title, story.incident.jobs_total) == (
        "j0 and 199 other jobs failed at 127.0.0.1:9",
        200,
    )
    for name in names[1:]:
        story.run(name)
    assert story.round(10 * SECOND) == []
    story.run(names[0])
    assert story.round() == RESOLVED


def test_a_flapping_job_is_reported_at_most_twice_in_ten_minutes() -> None:
    story = NotifierScenario("a")
    messages = []
    for _ in range(20):
        story.run("a", 500)
        messages += story.round(3 * SECOND)
        messages += story.round(3 * SECOND)
        story.run("a")
        messages += story.round(3 * SECOND)
    assert messages == [*OPENED, *RESOLVED, *OPENED]
    assert story.round(RECURRENCE_WINDOW_US) == RESOLVED


def test_a_new_leader_continues_without_repeating_messages() -> None:
    story = NotifierScenario("a", "b")
    story.run("a", 500)
    story.round()
    story.round(GROUP_WAIT_US)
    story.run("a")
    story.round()
    story.run("b", 500)  # not yet processed by a round
    story.number = 0  # a new leader sees all alerts again, along with the recorded incidents
    assert story.round() == []
    assert story.round(GROUP_WAIT_US) == OPENED
    assert [incident.title for incident in story.view.incidents()] == ["a failed", "b failed"]


def test_an_incident_escalates_unless_it_is_acknowledged() -> None:
    story = NotifierScenario("a")
    story.define("channel", "boss")
    story.define(
        "rule", "default", channels=["ops"], escalate_after="15m", escalate_to=["boss"], after=2
    )
    story.run("a", 500)
    story.round()
    assert story.round(GROUP_WAIT_US) == []  # this rule requires two failures
    story.run("a", 500)
    assert story.round() == OPENED
    assert story.round(10 * 60 * SECOND) == []
    assert story.round(5 * 60 * SECOND) == [("boss", "escalated")]
    story.run("a")
    assert story.round() == [*RESOLVED, ("boss", "resolved")]
    story.log.now += HOUR
    story.run("a", 500)
    story.run("a", 500)
    story.round()
    assert story.round(GROUP_WAIT_US) == OPENED
    story.log.ok(AnswerIncident(id=story.incident.id, note="on it"))
    assert (story.incident.by, story.incident.state) == ("alice", "acknowledged")
    assert story.round(HOUR) == []


@pytest.mark.parametrize(
    ("rule", "is_told"),
    [
        ({"jobs": ["a"]}, True),
        ({"jobs": ["default/*"]}, True),
        ({"jobs": ["etl/*"]}, False),
        ({"tags": ["team:data"]}, True),
        ({"tags": ["team:web"]}, False),
        ({"on": ["missed"]}, False),
        ({"enabled": False}, False),
        ({"quiet": "22:00-07:00"}, False),
        ({"quiet": "22:00-07:00", "timezone": "Asia/Tokyo"}, True),
    ],
)
def test_a_rule_applies_only_where_its_filters_match(rule: dict[str, Any], is_told: bool) -> None:
    story = NotifierScenario("a", tags={"team": "data"})
    story.define("rule", "default", **rule)
    story.run("a", 500)
    story.round()
    assert (story.round(GROUP_WAIT_US) == OPENED) is is_told


def assign_to_another_region(story: NotifierScenario) -> None:
    story.define("region", "eu", place="")
    story.define("placement", "all", place="", regions=["us"])
    members = Membership(members=(Member(name="eu"), Member(name="us")))
    story.log.ok(NoteRegister(epoch=story.view.epoch, register=Register(value=members)))
    story.view.record_change(jobs=False, resources=True)


def test_a_deadline_is_left_to_the_region_that_runs_the_job() -> None:
    story = NotifierScenario("backup", schedule="0 2 * * *")
    story.define("rule", "by-three", jobs=["backup"], done_by="03:00")
    assign_to_another_region(story)
    story.log.now += DAY + 4 * HOUR
    story.round()
    assert story.round(GROUP_WAIT_US) == []


def test_an_incident_ends_when_another_region_has_handled_a_later_run() -> None:
    story = NotifierScenario("backup")
    story.run("backup", 500)
    story.round()
    assert story.round(GROUP_WAIT_US) == OPENED
    assign_to_another_region(story)
    assert story.round() == []
    story.log.now = due = 30 * DAY
    skip = Skip(story.view.jobs()[0].id, 1, due, due, 1, due + DAY, "handled in region us")
    story.log.ok(StartExecutions(epoch=story.view.epoch, skips=(skip,)))
    assert story.round() == RESOLVED


def test_long_run_and_alarm_incidents_last_as_long_as_their_cause() -> None:
    story = NotifierScenario("a")
    story.define("rule", "slow", longer_than="30m")
    story.alarms = [Alarm(AlarmCode.OTHER, "the disk of n1 has not answered a flush for 7 s")]
    story.log.ok(TriggerJob(job_id="job_a", execution_id="exe_x"))
    story.log.ok(StartExecutions(epoch=story.log.state.epoch, begins=(Begin("exe_x", 1),)))
    story.round()
    assert story.round(GROUP_WAIT_US) == OPENED
    story.alarms = [Alarm(AlarmCode.OTHER, "the disk of n1 has not answered a flush for 9 s")]
    assert story.round() == []
    assert story.incident.title == "the disk of n1 has not answered a flush for 7 s"
    story.alarms = []
    assert story.round() == RESOLVED
    story.round(HOUR)
    assert story.round(GROUP_WAIT_US) == OPENED
    assert story.incident.title == "a has run for more than 30m"


def test_an_automatic_rollback_is_reported_and_a_manual_one_is_not() -> None:
    story = NotifierScenario("a", "b", concurrency="allow")
    for name, node in (("b", "n1"), ("a", "alice")):  # the actor of the log entries
        node_fields = {"raft_address": node, "http_address": "", "version": "1"}
        story.log.ok(RegisterNode(node=node, **node_fields))
        changed = spec(name, concurrency="allow", webhook={"url": "http://127.0.0.1:9/new"})
        tried = {"id": f"job_{name}", "enabled": True, "next_us": None}
        story.log.ok(UpdateJob(spec=changed, canary=CanaryRule(steps=(50,)), **tried))
        back = EndCanary(job_id=f"job_{name}", version=2, is_promoted=False, reason="it fails")
        story.heard.on_committed(story.log.do(back))
    story.round()
    assert story.round(GROUP_WAIT_US) == OPENED
    assert (story.incident.title, story.incident.cause) == (
        "a is back on version 1",
        "version 2 was rolled back: it fails",
    )
    story.run("a")
    assert story.round() == RESOLVED


def test_the_on_call_channel_is_notified_and_again_after_a_handover() -> None:
    story = NotifierScenario("a")
    for name in ("ann", "bob"):
        story.define("channel", name)
    story.define("rota", "week", channels=["ann", "bob"], since="1970-01-01 00:00", turn="1d")
    story.define("rule", "default", channels=["@week"])
    story.run("a", 500)
    story.round()
    assert story.round(GROUP_WAIT_US) == [("ann", "opened")]
    assert story.round(HOUR) == []
    assert story.round(DAY) == [("bob", "opened")]


def test_an_objective_is_missed_when_its_error_budget_is_exhausted() -> None:
    story = NotifierScenario("a")
    story.define("rule", "slo", objective=99.0, jobs=["a"])
    story.tallies = {"job_a": (1_000, 10)}
    assert story.round() == []
    story.tallies = {"job_a": (1_000, 11)}
    story.round()
    assert story.round(GROUP_WAIT_US) == [("ops", "opened")]
    assert story.incident.cause == (
        "11 of 1,000 runs failed or were missed in 30 days, and the objective allows 10"
    )
    story.tallies = {"job_a": (1_100, 11)}
    assert story.round(HOUR) == [("ops", "resolved")]


def test_the_objective_of_a_disabled_job_is_not_reported() -> None:
    story = NotifierScenario("a", "b")
    story.define("rule", "slo", objective=99.0)
    story.log.ok(DisableJob(id="job_a"))
    story.tallies = {"job_a": (100, 50)}
    assert story.round() + story.round(GROUP_WAIT_US) == []
    story.tallies |= {"job_b": (100, 50)}
    assert story.round() + story.round(GROUP_WAIT_US) == OPENED


def test_an_open_circuit_is_one_incident_until_the_waiting_runs_succeed() -> None:
    story = NotifierScenario("a", "b")
    log, epoch = story.log, story.log.state.epoch
    reason = "10 of 10 calls failed, the last with no answer"
    circuit = Circuit(target="127.0.0.1:9", is_open=True, reason=reason)
    log.ok(RecordTargets(epoch=epoch, opened=(circuit,)))
    for name in "ab":
        log.ok(TriggerJob(job_id=f"job_{name}", execution_id=f"exe_{name}"))
        log.ok(StartExecutions(epoch=epoch, begins=(Begin(f"exe_{name}", 1),)))
        deferred = PutOff(f"exe_{name}", 1, log.now, "127.0.0.1:9", "", log.now + HOUR)
        log.ok(PutOffAttempts(epoch=epoch, attempts=(deferred,)))
    story.round()
    assert story.round(GROUP_WAIT_US) == OPENED
    assert (story.incident.title, story.incident.cause) == ("127.0.0.1:9 is not responding", reason)
    assert story.incident.jobs_total == 2
    log.ok(RecordTargets(epoch=epoch, closed=("127.0.0.1:9",)))
    assert story.round(SECOND) == []
    for run, expected in (("exe_b", []), ("exe_a", RESOLVED)):
        log.ok(StartExecutions(epoch=epoch, begins=(Begin(run, 1),)))
        success, now_us = AttemptOutcome.SUCCESS, log.now
        result = AttemptResult(
            execution_id=run, attempt=1, outcome=success, started_us=now_us, finished_us=now_us
        )
        log.ok(RecordExecutions(results=(result,)))
        assert story.round(SECOND) == expected


def test_a_heartbeat_that_fails_during_a_pause_raises_no_alert() -> None:
    story = NotifierScenario("a", webhook=None, dispatch={"type": "heartbeat"})
    log = story.log
    until = log.now + HOUR
    scope = parse_scope("all")
    log.ok(
        PauseJobs(
            pause=Pause(id="pau_1", scope=scope, from_us=log.now, until_us=until, note="", by="ann")
        )
    )
    for now_us, expected in ((log.now, []), (until, OPENED)):
        log.now = now_us
        ping = Ping(job_id="job_a", execution_id=f"exe_{now_us}", signal=Signal.FAIL, at_us=now_us)
        story.heard.on_committed(log.do(RecordPings(pings=(ping,))))
        assert story.round() + story.round(GROUP_WAIT_US) == expected


def test_only_the_demo_companys_own_rule_reports_its_jobs() -> None:
    """Its namespace is not declared here, as at the end of the demo's removal."""
    scenario = NotifierScenario()
    for kind, namespace, name, body in (
        ("channel", "demo-data", "inbox", {}),
        ("rule", "demo-data", "company", {"jobs": ["demo-data/fake"], "channels": ["inbox"]}),
    ):
        draft = Draft(kind=kind, namespace=namespace, name=name, body=body, own=TAGS)
        scenario.log.ok(ApplyResources(save=(draft,)))
    scenario.define("rule", "all", channels=["ops"], escalate_after="1s", escalate_to=["ops"])
    options: dict[str, Any] = {"next_us": 30 * DAY, "retry_policy": {"max_attempts": 1}}
    scenario.log.with_jobs(
        new_job("fake", namespace="demo-data", tags=TAGS, **options),
        new_job("mine", namespace="demo-data", **options),
        new_job("copy", tags=TAGS, **options),
    )

    def messages_after(job: str, code: int) -> list[tuple[str, str]]:
        scenario.run(job, code)
        return scenario.round() + scenario.round(GROUP_WAIT_US) + scenario.round(HOUR)

    assert messages_after("fake", 500) == [("inbox", "opened")]
    assert messages_after("fake", 200) == [("inbox", "resolved")]
    assert ("ops", "opened") in messages_after("mine", 500)
    assert ("ops", "opened") in messages_after("copy", 500)
