"""Tests that each unattended job failure is notified and tracked until recovery."""

import pytest
from msgspec import structs

from app.features.notifications.collector import AlertCollector
from app.features.notifications.planning import RECURRENCE_WINDOW_US
from engine.core.alarms import Alarm, AlarmCode
from engine.history.queries.recent_failures import PastFailure
from engine.model.runs.execution import Status, Trigger
from engine.model.workflows.workflow_document import as_job
from engine.state.messages.executions import (
    CancelExecution,
    ExecutionEnded,
    TriggerJob,
)
from engine.state.messages.incidents import AnswerIncident, RecordIncidents
from engine.state.messages.jobs import CreateJobs, NewJob
from engine.state.messages.pings import Ping, RecordPings, Signal
from tests.kit.features.notifier import (
    HOUR,
    MINUTE,
    OPENED,
    REMINDER,
    RESOLVED,
    STEP,
    UPDATED,
    NotifierScenario,
    deliver,
    open_titles,
    settle,
    tick,
)
from tests.kit.flows import Flows
from tests.kit.jobs import DAY, SECOND, new_job, spec

SIX = "abcdef"


def ping(story, name):
    story.log.now += SECOND
    sent = Ping(
        job_id=f"job_{name}",
        execution_id=f"exe_{story.log.index}",
        signal=Signal.SUCCESS,
        at_us=story.log.now,
    )
    story.heard.on_committed(story.log.do(RecordPings(pings=(sent,))))


def outage(*others):
    """Return a scenario in which the jobs `SIX` share one announced incident."""
    story = NotifierScenario(*SIX, *others)
    for name in SIX:
        story.run(name, 503)
    assert settle(story) == OPENED
    return story


def test_each_missed_heartbeat_is_announced_and_resolved_separately():
    story = NotifierScenario("quick", "slow", webhook=None, dispatch={"type": "heartbeat"})
    for name in ("quick", "slow"):
        tick(story, name, skip="missed: no ping came within 1s")
        assert settle(story) == OPENED
    ping(story, "quick")
    assert settle(story) == RESOLVED
    assert open_titles(story) == ["slow missed its ping"]


def test_a_rule_can_have_jobs_with_one_cause_announced_and_resolved_separately():
    story = NotifierScenario("a", "b")
    story.define("rule", "default", incident_per_job=True)
    for name in "ab":
        story.run(name, 503)
        assert settle(story) == OPENED
    story.run("a")
    assert settle(story) == RESOLVED
    assert open_titles(story) == ["b failed"]


def test_a_job_that_joins_an_incident_is_announced_even_after_an_acknowledgement():
    story = outage("late")
    story.log.ok(AnswerIncident(id=story.incident.id))
    story.run("late", 503)
    assert settle(story) == UPDATED
    assert story.incident.messages[-1].jobs == ("job_late",)
    for name in SIX:
        story.run(name)
    assert settle(story) == []
    story.run("late")
    assert settle(story) == RESOLVED


def test_a_job_that_fails_again_keeps_a_shared_incident_open():
    story = outage()
    for pause, expected in ((SECOND, []), (RECURRENCE_WINDOW_US, UPDATED)):
        story.run("a")
        assert settle(story) + story.round(pause) == []
        story.run("a", 503)
        assert settle(story) + story.round(MINUTE) == expected
    for name in SIX[1:]:
        story.run(name)
    assert settle(story) == []


def test_jobs_that_fail_one_by_one_cause_few_messages_and_none_is_left_out():
    names = [f"j{number}" for number in range(100)]
    story, sent = NotifierScenario(*names), []
    for name in names:
        story.run(name, 503)
        sent += story.round()
    sent += story.round(5 * MINUTE)
    assert len(sent) < 15
    jobs = [job for incident in story.view.incidents() for job in incident.affected.values()]
    assert [job.notified for job in jobs] == [("channel/default/ops",)] * len(names)


def test_jobs_that_miss_runs_one_by_one_share_an_incident_after_the_first_five():
    story = NotifierScenario(*"abcdefghij")
    for name in "abcdefghij":
        tick(story, name, skip="no room: it would have waited for a permit")
        story.round()
    assert [incident.jobs_total for incident in story.view.incidents()] == [1] * 5 + [5]


def test_jobs_beyond_the_incident_size_limit_go_into_a_new_incident(monkeypatch):
    monkeypatch.setattr("app.features.notifications.grouping.JOBS_MAX", 4)
    story = NotifierScenario(*SIX)
    for name in SIX:
        story.run(name, 503)
    assert settle(story) == OPENED * 2
    assert [len(incident.affected) for incident in story.view.incidents()] == [4, 2]


def test_a_new_leader_does_not_report_a_resolved_outage_again():
    story = outage()
    for name in SIX:
        story.run(name)
    assert settle(story) == RESOLVED
    story.number = 0
    assert settle(story) == []


def test_a_host_that_responds_to_another_job_is_not_reported_as_down():
    story = NotifierScenario(*SIX, "healthy")
    story.run("healthy")
    for name in SIX:
        story.run(name, 503)
    settle(story)
    assert open_titles(story) == ["a and 5 other jobs failed at 127.0.0.1:9"]


def test_each_namespace_has_its_own_incident():
    story = NotifierScenario()
    for team in ("red", "blue"):
        story.define("channel", team, team)
        once = {"namespace": team, "retry_policy": {"max_attempts": 1}}
        story.log.with_jobs(*(new_job(team + name, 30 * DAY, **once) for name in SIX))
        for name in SIX:
            story.run(team + name, 503)
    settle(story)
    for team, incident in zip(("red", "blue"), story.view.incidents(), strict=True):
        assert incident.jobs == tuple(f"job_{team}{name}" for name in SIX)
        channels = {message.channel for message in incident.messages}
        assert channels == {"channel/default/ops", f"channel/{team}/{team}"}


@pytest.mark.parametrize(
    ("trigger", "schedule", "expected"),
    [
        (Trigger.EVENT, "@daily", OPENED),
        (Trigger.MANUAL, "@manually", OPENED),
        (Trigger.MANUAL, "@daily", []),
    ],
)
def test_a_disabled_job_alerts_unless_a_user_is_testing_it(trigger, schedule, expected):
    story = NotifierScenario()
    disabled = spec("a", schedule=schedule, retry_policy={"max_attempts": 1})
    story.log.ok(CreateJobs(jobs=(NewJob(id="job_a", spec=disabled, enabled=False, next_us=None),)))
    story.run("a", 500, trigger)
    assert settle(story) + story.round(HOUR) == expected
    story.run("a", 200, trigger)
    assert settle(story) == (RESOLVED if expected else [])


@pytest.mark.parametrize(
    ("own", "expected"),
    [
        ({"after": 3}, []),
        ({"quiet": "00:00-12:00"}, []),
        ({"channels": ["team"]}, [("team", "opened")]),
        ({"on": ["long"], "longer_than": "1h"}, OPENED),
        ({"jobs": ["other"]}, OPENED),
        ({"enabled": False}, OPENED),
    ],
)
def test_the_default_rule_yields_to_a_rule_that_names_the_job(own, expected):
    story = NotifierScenario("a")
    story.define("channel", "team")
    story.define("rule", "default", channels=["ops"])
    story.define("rule", "own", **{"jobs": ["a"]} | own)
    story.run("a", 500)
    assert settle(story) == expected


@pytest.mark.parametrize("interval", [10 * SECOND, DAY])
def test_a_job_whose_upstream_never_runs_raises_an_alert(interval):
    story = NotifierScenario()
    upstream = NewJob(id="job_up", spec=spec("up"), enabled=False, next_us=None)
    story.log.with_jobs(upstream, new_job("a", 21 * DAY, dependencies={"depends_on": ["up"]}))
    for expected in (OPENED, []):
        tick(story, "a", interval)
        assert settle(story) == expected
    assert open_titles(story) == ["a missed a run"]
    assert "default/up" in story.incident.cause
    story.run("a")
    assert settle(story) == RESOLVED


def test_a_job_whose_runs_replace_each_other_raises_an_alert():
    story = NotifierScenario("a", concurrency="replace")
    for expected in ([], OPENED, []):
        tick(story, "a")
        assert settle(story) == expected
    assert open_titles(story) == ["a missed a run"]


def test_a_job_whose_queue_stays_full_raises_an_alert(set_limit):
    set_limit("QUEUED_RUNS", 1)
    story = NotifierScenario("a", concurrency="queue")
    for expected in ([], [], OPENED):
        tick(story, "a")
        assert settle(story) == expected


def test_deliberate_skips_raise_no_alert():
    story = NotifierScenario("a")
    for _ in range(4):
        tick(story, "a")
        tick(story, "a")  # overlaps the open run
        (run,) = story.view.open_executions()
        story.heard.on_committed(story.log.do(CancelExecution(id=run.id)))
        tick(story, "a", skip="policy freeze")
    assert settle(story) == []


class WorkflowStory(NotifierScenario):
    """Scenario that runs the workflow `nightly`. The steps in `broken` fail."""

    def __init__(self, *edges, pay=STEP, **fields):
        super().__init__()
        self.broken = {"pay"}
        self.log = Flows(lambda name, _run: None if name in self.broken else "ok")
        self.view, self.seen = self.log.view, 0
        self.heard = AlertCollector(self.view)
        self.define("channel", "ops")
        document = {"kind": "workflow", "name": "nightly", "edges": [*edges]} | fields
        nodes = {"pay": pay, "b": STEP | {"recovers": "pay -> b: failure" in edges}}
        workflow = spec(**{"webhook": None} | as_job(document | {"nodes": nodes}))
        job = NewJob(id="job_nightly", spec=workflow, enabled=False, next_us=None)
        self.log.ok(CreateJobs(jobs=(job,)))

    def start(self):
        self.log.now += SECOND
        run = f"exe_{self.log.index}"
        self.log.ok(TriggerJob(job_id="job_nightly", execution_id=run, trigger=Trigger.EVENT))
        self.finish()

    def finish(self):
        while self.step():
            pass

    def step(self):
        has_advanced = self.log.step()
        for committed in self.log.committed[self.seen :]:
            self.heard.on_committed(committed)
        self.seen = len(self.log.committed)
        return has_advanced


def running_job(name, *edges):
    """Return a scenario whose step `pay` runs the job `name`, given as `namespace/pay`."""
    story = WorkflowStory(*edges, pay={"type": "job", "config": {"job": name}})
    namespace, once = name.partition("/")[0], {"max_attempts": 1}
    story.log.job(name="pay", namespace=namespace, webhook=STEP["config"], retry_policy=once)
    return story


def test_a_failed_step_and_its_enclosing_workflows_share_an_incident():
    story = WorkflowStory(pay={"type": "sub_workflow", "config": {"workflow": "inner"}})
    story.log.workflow({"pay": STEP}, name="inner")
    story.start()
    assert settle(story) == OPENED
    assert open_titles(story) == ["inner.pay failed"]
    assert story.incident.jobs == ("job_inner.pay", "job_inner", "job_nightly")
    assert story.incident.execution_id == dict(story.log.sent)["pay"]
    story.broken.clear()
    story.start()
    assert settle(story) == RESOLVED
    story.number = 0  # a new leader reads the same failures again
    assert settle(story) == []


def restart_from_snapshot(story):
    """Replace the notifier's in-memory state with the failures from the history."""
    failures = [
        PastFailure(
            job_id=event.job.id,
            execution_id=event.execution.id,
            status=event.status,
            trigger=event.execution.trigger,
            scheduled_us=event.execution.scheduled_us,
            recorded_us=committed.at,
            reason=event.reason,
            error=event.result.error,
            status_code=event.result.status_code,
        )
        for committed in story.log.committed
        for event in committed.events
        if isinstance(event, ExecutionEnded) and event.status is Status.FAILED
    ]
    assert failures
    story.heard, story.number = AlertCollector(story.view), 0
    story.heard.recall(failures)


def change_leader(story):
    story.number = 0


@pytest.mark.parametrize("restart", [restart_from_snapshot, change_leader])
def test_a_workflow_in_the_incident_of_its_step_is_not_reported_again(restart):
    story = running_job("default/pay")
    story.start()
    assert settle(story) == OPENED
    restart(story)
    assert settle(story) == []
    story.run("pay")  # the job recovers before the workflow does
    assert settle(story) == []
    restart(story)
    assert settle(story) == []
    story.broken.clear()
    story.start()
    assert settle(story) == RESOLVED
    restart(story)
    assert settle(story) == []
    story.run("pay", 500, error="broke")  # reopens the incident without the workflow
    assert settle(story) == OPENED
    restart(story)
    assert (settle(story), story.incident.jobs) == ([], ("job_pay",))
    story.broken.add("pay")
    story.start()
    assert settle(story) == UPDATED


def test_a_restart_reports_only_the_workflow_failure_that_is_new():
    story = running_job("default/pay")
    story.start()
    assert settle(story) == OPENED
    story.broken.clear()
    story.start()
    assert settle(story) == RESOLVED
    story.broken.add("pay")
    story.start()
    restart_from_snapshot(story)
    settle(story)
    open_incidents = [incident for incident in story.view.incidents() if incident.is_open]
    notified = {
        job_id
        for incident in open_incidents
        for job_id, job in incident.affected.items()
        if job.notified
    }
    assert notified == {"job_pay", "job_nightly"}


def test_the_jobs_of_a_shared_incident_are_not_reported_again_after_a_restart():
    story = outage()
    story.run("a")
    assert settle(story) == []
    restart_from_snapshot(story)
    assert settle(story) == []
    for name in SIX:
        story.run(name)
    assert settle(story) == RESOLVED
    restart_from_snapshot(story)
    assert settle(story) == []


def test_a_workflow_that_fails_long_after_its_step_is_not_announced_again():
    story = WorkflowStory("pay -> b", retry_policy={"max_attempts": 2, "initial_interval": "1m"})
    story.start()
    assert settle(story) == OPENED
    story.log.now += HOUR
    story.finish()
    assert settle(story) == []
    assert story.incident.jobs == ("job_nightly.pay", "job_nightly")


def test_a_workflow_that_fails_for_another_reason_than_its_step_is_announced():
    story = WorkflowStory("b -> pay: failure", pay=STEP | {"each": "1", "recovers": True})
    story.broken = {"b"}
    story.start()
    assert settle(story) == OPENED * 2
    assert set(open_titles(story)) == {"nightly.b failed", "nightly failed"}


def test_a_workflow_is_announced_if_its_job_was_already_failing_and_must_recover_too():
    story = running_job("default/pay")
    story.run("pay", 500, error="broke")
    assert settle(story) == OPENED
    story.start()
    assert settle(story) == UPDATED
    story.run("pay")
    assert (settle(story), open_titles(story)) == ([], ["pay failed"])


@pytest.mark.parametrize(
    ("job", "edge", "titles"),
    [
        ("default/pay", "pay -> b", ["pay failed"]),
        ("default/pay", "pay -> b: failure", ["pay failed"]),
        ("bank/pay", "pay -> b", ["nightly failed"]),
        ("bank/pay", "pay -> b: failure", []),
    ],
)
def test_a_workflow_rule_covers_the_jobs_it_runs_in_its_namespace(job, edge, titles):
    story = running_job(job, edge)
    story.define("rule", "default", enabled=False)
    story.define("rule", "own", jobs=["default/nightly"])
    story.start()
    assert settle(story) == OPENED * len(titles)
    assert [incident.title for incident in story.view.incidents() if incident.messages] == titles


def test_the_incident_of_a_step_is_resolved_when_the_workflow_retries_it():
    story = WorkflowStory("pay -> b", retry_policy={"max_attempts": 2, "initial_interval": "1m"})
    story.start()
    assert settle(story) == OPENED
    story.broken.clear()
    story.log.now += HOUR
    story.finish()
    assert settle(story) == RESOLVED


def test_another_fan_out_item_of_the_same_run_does_not_resolve_an_incident():
    fan_out = {"type": "job", "config": {"job": "default/pay"}, "each": "[1, 2, 3]", "parallel": 1}
    story = WorkflowStory(pay=fan_out)
    story.log.job(name="pay", webhook=STEP["config"], retry_policy={"max_attempts": 1})
    story.log.ok(TriggerJob(job_id="job_nightly", execution_id="exe_1", trigger=Trigger.EVENT))
    sent = []
    while story.step():
        if "pay" in dict(story.log.sent):
            story.broken.clear()
        sent += settle(story)
    assert [name for name, _ in story.log.sent].count("pay") == 3
    assert (sent, story.incident.jobs) == (OPENED, ("job_pay", "job_nightly"))
    assert not story.incident.recovered_us("job_pay")
    story.start()
    assert settle(story) == RESOLVED


@pytest.mark.parametrize(
    ("job", "cause"), [("default/pay", "step pay of nightly: broke"), ("bank/pay", "broke")]
)
def test_the_alert_of_a_job_names_the_step_that_ran_it_in_its_namespace(job, cause):
    story = running_job(job, "pay -> b: failure")
    story.start()
    assert settle(story) == OPENED
    assert story.incident.cause == story.incident.affected["job_pay"].cause == cause


def test_a_step_whose_failure_is_handled_has_not_recovered():
    story = WorkflowStory("pay -> b: failure")
    for _ in range(2):
        story.start()
        settle(story)
        assert open_titles(story) == ["nightly.pay failed"]
    story.broken.clear()
    story.start()
    assert settle(story) == RESOLVED


def test_alarms_that_differ_in_the_digits_of_a_name_are_separate_incidents():
    story = NotifierScenario()
    for minutes in (15, 16):
        story.alarms = [
            Alarm(AlarmCode.OTHER, f"repository app-{number} has failed for {minutes}m")
            for number in (1, 2)
        ]
        settle(story)
    assert len(story.view.incidents()) == 2


def test_reminders_repeat_until_the_incident_is_acknowledged():
    story = NotifierScenario("a")
    story.define("rule", "default", remind_every="1h", quiet="20:00-22:00")
    story.run("a", 500)
    assert settle(story) == OPENED
    assert story.round(HOUR) == []  # the first message has not arrived yet
    for _ in range(18):
        deliver(story)
        assert story.round(HOUR) + story.round(SECOND) == REMINDER
    assert len(story.incident.messages) < 15
    deliver(story)
    assert story.round(HOUR) == []  # quiet hours
    assert story.round(2 * HOUR) == REMINDER
    deliver(story)
    story.log.ok(AnswerIncident(id=story.incident.id))
    assert story.round(2 * HOUR) == []
    story.run("a")
    assert settle(story) == RESOLVED


def test_a_workflow_rule_overrides_the_default_rule_for_its_steps():
    story = WorkflowStory("pay -> b")
    story.define("channel", "team")
    story.define("rule", "default", channels=["ops"])
    story.define("rule", "own", jobs=["nightly"], channels=["team"], after=2)
    for expected in ([], [("team", "opened")]):
        story.start()
        assert settle(story) == expected


@pytest.mark.parametrize("change", [{"jobs": ("job_a",)}, {"openings": 0}])
def test_an_outdated_record_that_arrives_late_does_not_replace_an_incident(change):
    story = outage()
    current = story.incident
    outdated = structs.replace(current, **change)
    story.log.ok(RecordIncidents(epoch=story.log.state.epoch, incidents=(outdated,)))
    assert story.incident == current


def test_the_history_lists_a_failed_step_as_its_workflow():
    story = WorkflowStory("pay -> b: failure")
    story.start()
    story.round()
    (event,) = story.log.committed[-1].events
    assert (event.incident.jobs, event.jobs) == (("job_nightly.pay",), ("default/nightly",))
