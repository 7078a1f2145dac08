"""Tests that notifications follow the outcomes of fire times, judged by what is sent."""

from functools import partial
from types import SimpleNamespace

import pytest

from app.features.notifications import notifier
from app.features.notifications.notifier import Notifier
from engine.core.clock import SystemClock
from engine.history.queries.recent_failures import recent_failures
from engine.model.runs.context import first_context
from engine.model.runs.execution import Trigger
from engine.state.messages.executions import Fire, MarkRunDone, Skip, StartExecutions
from engine.state.messages.jobs import DeleteJob, DisableJob
from engine.state.messages.pauses import ResumeJobs
from tests.engine.state.machine import HOUR, Machine
from tests.kit.jobs import DAY, SECOND
from tests.kit.lazy_history import LazyHistory

NOW = DAY + 10 * HOUR
FAILED, RESOLVED = ["ops: a failed"], ["ops: Resolved: a failed"]
MISSED, LATE = ["ops: a missed a run"], ["ops: a was not done by 13:00"]
ONCE = {"after_last_run": "delete", "ends_at": "2036-01-01T00:00:00Z"}


class Cluster(Machine):
    """A state machine with a history, a notifier and the channel `ops`. It starts at 10:00."""

    def __init__(self, history):
        super().__init__()
        self.now = NOW
        self.rows, self.messages = history, []
        for committed in self.committed:
            history.project(committed)
        self.restart(self.committed)
        self.save("channel/default/ops")

    def add(self, next_us=NOW, **fields):
        return super().add("a", next_us, **fields)

    def restart(self, log):
        """Start a new notifier, which receives these log entries."""

        async def propose(command, **_options):
            return self.do(command).result

        self.notifier = Notifier(
            "n1",
            SimpleNamespace(view=self.view, propose=propose),
            SimpleNamespace(now_us=lambda: self.now),
            epoch=lambda: self.state.epoch,
            alarms=list,
            send=lambda *sent: self.messages.append(sent),
            past_failures=partial(recent_failures, self.rows),
            history=self.rows,
        )
        for committed in log:
            self.notifier.on_committed(committed)
        self.subscribers = [self.rows.project, self.notifier.on_committed]
        self.take_over()

    async def notified(self):
        """Let the notifier work for half a minute, and return the messages that it sent."""
        self.messages.clear()
        for _ in range(5):
            self.now += 6 * SECOND
            await self.notifier._round(SimpleNamespace(submit=lambda _, deliver: deliver()))
        return [
            f"{message.channel.rpartition('/')[2]}: "
            f"{'Resolved: ' if message.news == 'resolved' else ''}{incident.title}"
            for incident, message in self.messages
        ]

    def fail(self, run):
        self.report(run, "failed", status_code=400, error="HTTP 400", retry_after_us=None)

    def fire_before(self, next_us):
        due = self.state.next_us["job_a"]
        self.now = max(self.now, due)
        self.lead(StartExecutions, fires=(Fire("job_a", 1, due, next_us),))
        return next(reversed(self.runs), None)

    def skip(self, reason, fires=1):
        first = self.state.next_us["job_a"]
        last = first + (fires - 1) * 10 * SECOND
        self.now = max(self.now, last)
        self.lead(
            StartExecutions,
            skips=(Skip("job_a", 1, first, last, fires, last + 10 * SECOND, reason),),
        )

    def repeat(self, fire_us):
        context = first_context(Trigger.SCHEDULE, "job_a", "old", fire_us)
        return self.start(self.trigger(trigger=Trigger.REPLAY, replay_of="old", repeats=context))

    def mark_done(self, fire_us):
        context = first_context(Trigger.SCHEDULE, "job_a", "old", fire_us)
        self.ok(
            MarkRunDone(
                job_id="job_a",
                run="old",
                ended_us=fire_us,
                repeats=context,
                execution_id=f"exe_{self.index}",
                note="by hand",
            )
        )


@pytest.fixture
def cluster(tmp_path):
    history = LazyHistory(tmp_path, node="n1", clock=SystemClock())
    history.start()
    yield Cluster(history)
    history.discard()
    history.stop()


async def test_a_self_deleting_job_that_fails_is_reported_and_kept_until_it_is_repaired(cluster):
    job = cluster.add(**ONCE)
    cluster.fail(cluster.fire_before(None))
    assert await cluster.notified() == FAILED
    cluster.refused(DeleteJob(id=job.id, if_spent=True))
    assert [cluster.view.spent_jobs(NOW + days * DAY) for days in (6, 7)] == [[], [job]]
    cluster.report(cluster.repeat(NOW))
    cluster.ok(DeleteJob(id=job.id, if_spent=True))
    assert await cluster.notified() == RESOLVED


async def test_a_self_deleting_job_that_was_paused_is_reported_and_kept(cluster):
    job = cluster.add(**ONCE)
    cluster.pause()
    cluster.fire_before(None)
    assert await cluster.notified() == MISSED
    cluster.refused(DeleteJob(id=job.id, if_spent=True))
    cluster.mark_done(NOW)
    cluster.ok(DeleteJob(id=job.id, if_spent=True))


@pytest.mark.parametrize("change", ["delete", "disable", {"name": "b"}, {"namespace": "web"}, {}])
@pytest.mark.parametrize("selector", [{"jobs": ["default/a*"]}, {"tags": ["team:x"]}])
async def test_a_failure_is_routed_as_the_job_was_when_it_failed(cluster, change, selector):
    cluster.save("rule/default/default", **selector)
    cluster.add(tags={"team": "x"})
    cluster.fail(cluster.fire())
    commands = {"delete": DeleteJob(id="job_a"), "disable": DisableJob(id="job_a")}
    cluster.ok(commands[change] if isinstance(change, str) else cluster.update("a", change))
    assert (await cluster.notified())[:1] == FAILED


@pytest.mark.parametrize("has_log", [True, False])
@pytest.mark.slow
async def test_a_failure_before_a_long_outage_is_reported_once(cluster, has_log):
    cluster.add()
    assert await cluster.notified() == []
    cluster.fail(cluster.fire())
    cluster.ok(DeleteJob(id="job_a"))
    for expected in (FAILED + RESOLVED, []):
        cluster.now += HOUR
        assert cluster.rows.wait_for(cluster.index, 60)
        cluster.restart(cluster.committed if has_log else ())
        assert await cluster.notified() == expected


@pytest.mark.parametrize("order", [(0, 1), (1, 0), (1, 1, 0), (5, 1, 0)])
@pytest.mark.parametrize("is_range", [False, True])
async def test_the_repair_of_one_fire_time_does_not_hide_another(cluster, order, is_range):
    cluster.add()
    if is_range:
        cluster.skip("missed: no leader", fires=2)
    for _ in range(0 if is_range else 2):
        cluster.fail(cluster.fire())
    assert await cluster.notified() == (["ops: Fire times were missed"] if is_range else FAILED)
    for number in order:
        assert await cluster.notified() == []
        cluster.report(cluster.repeat(NOW + number * 10 * SECOND))
    (message,) = await cluster.notified()
    assert "Resolved" in message


async def test_a_long_series_of_failures_is_resolved_by_its_last_repair(cluster):
    cluster.add()
    for _ in range(12):
        cluster.fail(cluster.fire())
    for number in reversed(range(1, 12)):
        cluster.mark_done(NOW + number * 10 * SECOND)
    assert await cluster.notified() == FAILED
    cluster.mark_done(NOW)
    assert await cluster.notified() == RESOLVED


async def test_a_fire_time_can_be_repaired_again_after_a_further_repeat_failed(cluster):
    cluster.add()
    cluster.fail(cluster.fire())
    for end in (cluster.report, cluster.fail, cluster.report):
        end(cluster.repeat(NOW))
    assert await cluster.notified() == FAILED + RESOLVED


async def test_the_late_success_of_an_earlier_run_does_not_hide_a_failure(cluster):
    cluster.add()
    slow = cluster.fire()
    cluster.fail(cluster.fire())
    cluster.report(slow)
    assert await cluster.notified() == FAILED


async def test_a_failed_repeat_of_older_work_stays_open_until_it_is_repaired(cluster):
    cluster.add()
    cluster.report(cluster.fire())
    cluster.now += SECOND
    cluster.fail(cluster.repeat(NOW - HOUR))
    assert await cluster.notified() == FAILED
    cluster.report(cluster.repeat(NOW - HOUR))
    assert await cluster.notified() == RESOLVED


async def test_a_threshold_counts_missed_runs_even_if_a_success_follows_at_once(cluster):
    cluster.save("rule/default/default", after=3)
    cluster.add()
    for _ in range(3):
        assert await cluster.notified() == []
        cluster.skip("no room: it would have waited")
    cluster.report(cluster.fire())
    assert await cluster.notified() == [*MISSED, "ops: Resolved: a missed a run"]


@pytest.mark.parametrize(
    ("namespace", "jobs", "expected"),
    [
        ("team", [], FAILED),
        ("team", ["a"], ["chat: a failed"]),
        ("default", ["a"], ["chat: a failed"]),
    ],
)
async def test_a_team_channel_gets_another_namespace_only_if_a_rule_names_it(
    cluster, namespace, jobs, expected
):
    cluster.save("channel/team/chat")
    cluster.save("rule/default/default")
    cluster.save(f"rule/{namespace}/own", channels=["team/chat"], jobs=jobs)
    cluster.add()
    cluster.fail(cluster.fire())
    assert await cluster.notified() == expected


@pytest.mark.parametrize("name", ["a", "default/a"])
async def test_a_rule_follows_a_renamed_job(cluster, name):
    cluster.save("rule/default/slow", jobs=[name], longer_than="1s")
    cluster.add()
    cluster.ok(cluster.update("a", {"name": "b"}))
    cluster.fire()
    assert await cluster.notified() == ["ops: b has run for more than 1s"]


async def test_an_automatic_pause_is_reported_until_the_job_is_resumed(cluster):
    cluster.save("rule/default/default", on=["failed"], after=5)
    cluster.add(pause_after_failures=1)
    cluster.fail(cluster.fire())
    assert await cluster.notified() == ["ops: a was paused because it keeps failing"]
    (pause,) = cluster.view.pauses()
    assert f"chronosctl job resume {pause.id}" in cluster.messages[0][0].cause
    cluster.report(cluster.start(cluster.trigger()))
    assert await cluster.notified() == []
    cluster.ok(ResumeJobs(id=pause.id))
    assert await cluster.notified() == ["ops: Resolved: a was paused because it keeps failing"]


async def test_each_success_is_sent_once_and_pages_nobody(cluster):
    cluster.add()
    cluster.report(cluster.fire())
    assert await cluster.notified() == []
    cluster.save("channel/default/prometheus", where="alertmanager+http://127.0.0.1")
    cluster.save("rule/default/news", on=["succeeded"])
    for _ in range(2):
        cluster.report(cluster.fire())
    cluster.mark_done(NOW - HOUR)
    assert len(await cluster.notified()) == 2
    assert cluster.messages[0][0].title == "a succeeded"
    cluster.restart(cluster.committed)
    assert await cluster.notified() == []


async def test_a_waiting_approval_is_reported_if_a_rule_asks_for_it(cluster):
    cluster.launch({"gate": {"type": "approval", "config": {"message": "Ship it?"}}})
    assert await cluster.notified() == []
    cluster.save("rule/default/news", on=["approval"])
    assert await cluster.notified() == ["ops: flow is waiting for approval"]
    assert cluster.messages[0][0].cause == "step gate: Ship it?"
    cluster.ok(DeleteJob(id="job_flow"))
    assert await cluster.notified() == ["ops: Resolved: flow is waiting for approval"]


@pytest.mark.parametrize(
    ("schedule", "story", "cause"),
    [
        ("0 11 * * *", "manual hang", "it is still running"),
        ("0 11 * * *", "manual fail", "a failed"),
        ("0 11 * * *", "fail manual", ""),
        ("0 11 * * *", "fail repair", ""),
        ("0 11 * * *", "pause", "it did not run: paused by alice"),
        ("0 11 * * *", "", "it did not run"),
        ("0 11,12 * * *", "succeed pause", ""),
        ("0 11,12 * * *", "succeed hang", "it is still running"),
        ("0 11,12 * * *", "fail fail repair", "a failed"),
        ("0 * * * *", "succeed hang", ""),
        ("@manually", "", "no run has succeeded"),
        ("@manually", "manual", ""),
    ],
)
@pytest.mark.slow
async def test_a_deadline_follows_the_outcomes_of_its_period(cluster, schedule, story, cause):
    cluster.save("rule/default/default", on=["not_done"], jobs=["a"], done_by="13:00")
    job = cluster.add(next_us=None if schedule == "@manually" else NOW + HOUR, schedule=schedule)

    def fire():
        return cluster.fire_before(cluster.view.fires(job).next_after(cluster.view.next_us(job.id)))

    actions = {
        "manual": lambda: cluster.report(cluster.start(cluster.trigger())),
        "succeed": lambda: cluster.report(fire()),
        "fail": lambda: cluster.fail(fire()),
        "hang": fire,
        "pause": lambda: (cluster.pause(), fire()),
        "repair": lambda: cluster.report(cluster.repeat(NOW + HOUR)),
    }
    for action in story.split():
        actions[action]()
    cluster.now = NOW + 3 * HOUR
    assert cluster.rows.wait_for(cluster.index, 60)
    assert await cluster.notified() == (LATE if cause else [])
    assert all(incident.cause.startswith(cause) for incident, _ in cluster.messages)
    actions["manual"]()
    assert len(await cluster.notified()) == bool(cause)


@pytest.mark.parametrize(("target", "expected"), [("a", LATE), ("other", [])])
@pytest.mark.slow
async def test_a_disabled_job_has_a_deadline_if_a_trigger_starts_it(cluster, target, expected):
    cluster.save("rule/default/default", on=["not_done"], jobs=["a"], done_by="13:00")
    cluster.ok(DisableJob(id=cluster.add().id))
    cluster.save("trigger/default/files", job=target)
    cluster.now = NOW + 3 * HOUR
    assert cluster.rows.wait_for(cluster.index, 60)
    assert await cluster.notified() == expected


async def test_a_delivery_that_ends_during_a_round_is_not_repeated(cluster, monkeypatch):
    deliveries, plan = [], notifier.plan
    slow_pool = SimpleNamespace(submit=lambda _, deliver: deliveries.append(deliver))

    def deliver_and_plan(*args, **options):
        while deliveries:
            deliveries.pop()()
        return plan(*args, **options)

    cluster.add()
    Machine.add(cluster, "b", NOW)
    cluster.fail(cluster.fire())
    for _ in range(3):
        cluster.now += 6 * SECOND
        await cluster.notifier._round(slow_pool)
    cluster.fail(cluster.fire("b"))
    monkeypatch.setattr(notifier, "plan", deliver_and_plan)
    assert await cluster.notified() == [
        "ops: a failed",
        "ops: a and 1 other job failed at 127.0.0.1:9",
    ]


async def test_the_jobs_that_miss_a_deadline_share_one_message(cluster):
    cluster.save("rule/default/default", on=["not_done"], jobs=["*"], done_by="13:00")
    for name in "abc":
        Machine.add(cluster, name, None, schedule="@manually")
    cluster.now = NOW + 3 * HOUR
    title = "a and 2 other jobs were not done by 13:00"
    assert await cluster.notified() == [f"ops: {title}"]
    cluster.now += DAY
    for name in "abc":
        assert await cluster.notified() == []
        cluster.report(cluster.start(cluster.trigger(name)))
    assert await cluster.notified() == [f"ops: Resolved: {title}"]


@pytest.mark.parametrize(("schedule", "expected"), [("0 11 * * *", LATE), ("0 11 20 * *", [])])
async def test_a_step_has_a_deadline_only_on_the_days_of_its_workflow(cluster, schedule, expected):
    cluster.save("rule/default/default", on=["not_done"], jobs=["a"], done_by="13:00")
    cluster.add(None, schedule="@manually")
    cluster.workflow({"a": {"type": "job", "config": {"job": "a"}}}, name="flow", schedule=schedule)
    cluster.now = NOW + 3 * HOUR
    assert await cluster.notified() == expected


async def test_incidents_are_recorded_without_a_channel(cluster):
    cluster.delete("channel/default/ops")
    cluster.add()
    for end, state in ((cluster.fail, "open"), (cluster.report, "resolved")):
        end(cluster.fire())
        assert await cluster.notified() == []
        assert [incident.state for incident in cluster.view.incidents()] == [state]


async def test_a_deadline_stays_missed_on_a_day_without_a_fire_time(cluster):
    cluster.save("rule/default/default", on=["not_done"], jobs=["a"], done_by="13:00")
    cluster.add(next_us=NOW + HOUR, schedule="0 11 2 * *")
    cluster.fail(cluster.fire_before(NOW + HOUR + 31 * DAY))
    for days, expected in enumerate((LATE, [])):
        cluster.now = NOW + 3 * HOUR + days * DAY
        assert await cluster.notified() == expected
