"""The checks accept correct records, and find each kind of violation in doctored ones."""

from dataclasses import replace

import pytest

from engine.core.ids import execution_id
from tests.torture.features.alert_checks import LOST_RUNS_MAX, check_alerts
from tests.torture.features.records import (
    BYSTANDER,
    COMMAND_MUTEX,
    Delivery,
    Message,
    Records,
    parse_command_log,
)
from tests.torture.features.run_checks import STUCK_S, check_runs
from tests.torture.records import Attempt, Change, Evidence, History, Run, Write

START = 1_800_000_000
STEPS = {"reserve": {}, "ship": {"each": "[0, 1, 2]"}, "release": {"compensates": "reserve"}}
JOBS = {
    "plain": {"concurrency": "allow"},
    "alone": {"concurrency": "forbid"},
    "once": {"guarantee": "at_most_once"},
    "locked-a": {"semaphores": [COMMAND_MUTEX]},
    "locked-b": {"semaphores": [COMMAND_MUTEX]},
    "order": {"dispatch": {"workflow": {"nodes": STEPS}}},
    "payment": {"dispatch": {"workflow": {"nodes": {"charge": {"guarantee": "at_most_once"}}}}},
    BYSTANDER: {},
}


def microseconds(second):
    return (START + second) * 1_000_000


class Recorder:
    """Builds records. Times are seconds after `START`, and the run ends at second 1,000."""

    def __init__(self):
        self.history = History([], [], [])
        self.tables = {"workflow_steps": [], "executions": [], "events": [], "incidents": []}
        self.deliveries, self.messages, self.writes = [], [], []
        for name, document in JOBS.items():
            self.job(name, schedule="@manually", **document)

    def job(self, name, **document):
        config = {"name": name, "enabled": True} | document
        self.history.changes.append(Change(0, 0, microseconds(0), name, name, 1, "created", config))

    def run(self, job, status="success", *, at=1, seen=("success",), resumes="", **fields):
        """Add a run that ends at `at`. `seen` has the result of each attempt at its target."""
        index, at_us = len(self.history.runs) + 1, microseconds(at)
        run = Run(
            index, 0, at_us, f"run-{index}", job, job, status, "", "manual",
            at_us, None, at_us, at_us, 1,
        )  # fmt: skip
        run = replace(run, **fields)
        self.history.runs.append(run)
        self.tables["executions"].append({"id": run.id, "namespace": "team", "replay_of": resumes})
        for attempt, result in enumerate(seen, 1):
            self.deliveries.append(Delivery(run.id, attempt, START + at, START + at, result))
        return run.id

    def workflow(self, name, status, *steps, resumes=""):
        """Add a workflow run after its steps, which are given as (step, item, status, result)."""
        run_id = f"{name}-{len(self.history.runs)}"
        for step, item, step_status, result in steps:
            step_id = self.run(f"{name}.{step}", step_status, seen=[result])
            row = {"run_id": run_id, "step": step, "item": item, "execution_id": step_id}
            self.tables["workflow_steps"].append(row)
        return self.run(name, status, seen=(), resumes=resumes, id=run_id)

    def command(self, run_id, attempt, start, end):
        self.deliveries.append(Delivery(run_id, attempt, start, end, "success", is_command=True))

    def incident(self, change, at, *jobs, incident="a"):
        row = {"id": incident, "kind": "failed", "change": change, "jobs": list(jobs)}
        row |= {"happened_us": microseconds(at), "raft_index": len(self.history.runs)}
        self.tables["incidents"].append(row)

    def announce(self, at, *jobs, incident="a", channels=("default", "team")):
        self.incident("opened", at, *jobs, incident=incident)
        self.messages += [Message(START + at, name, "opened", incident, jobs) for name in channels]

    def findings(self, check=check_runs, **other_nodes):
        evidence = Evidence([], {"n1": self.history}, self.writes, microseconds(1000), 1000)
        records = Records(
            evidence, {"n1": self.tables, **other_nodes}, self.deliveries, self.messages
        )
        return [finding.kind for finding in check(records)]


@pytest.fixture
def recorder():
    return Recorder()


def succeeded(step, item=None):
    return step, item, "success", "success"


def partly_shipped(recorder, *more_steps):
    steps = succeeded("reserve"), succeeded("ship", 0), succeeded("ship", 1)
    return recorder.workflow(
        "order", "failed", *steps, ("ship", 2, "failed", "failure"), *more_steps
    )


@pytest.mark.parametrize(
    ("seconds", "expected"),
    [([400, 800], []), ([800], ["lost"]), ([400, 800, 800], ["duplicated"])],
)
def test_each_fire_time_has_one_run(recorder, seconds, expected):
    recorder.job("timer", schedule="40 6 * * * *; 20 13 * * * *")
    for second in seconds:
        run_id = execution_id("timer", 1, microseconds(second))
        recorder.run("timer", "cancelled", at=second, seen=(), id=run_id, trigger="schedule")
    assert recorder.findings() == expected


def test_an_acknowledged_run_that_is_not_in_the_history_is_lost(recorder):
    for run_id in (recorder.run("plain"), "missing"):
        recorder.writes.append(Write(0, 0, "restart", "plain", {"execution": run_id}))
    assert recorder.findings() == ["lost"]


def test_a_delivered_run_that_is_not_in_the_history_is_lost(recorder):
    recorder.command("missing", 1, 0, 1)
    assert recorder.findings() == ["lost"]


def test_a_success_that_the_target_did_not_see_is_lost(recorder):
    recorder.run("plain", seen=["failure"])
    assert recorder.findings() == ["lost"]


def test_a_skipped_run_of_the_healthy_job_on_the_shared_host_is_lost(recorder):
    recorder.run(BYSTANDER, "skipped", seen=(), reason="the circuit of its target is open")
    assert recorder.findings() == ["lost"]


@pytest.mark.parametrize(("runs", "expected"), [(0, ["lost"]), (1, []), (2, ["duplicated"])])
def test_each_event_starts_one_run_per_trigger(recorder, runs, expected):
    recorder.writes.append(Write(0, 0, "event", "", {"event": "e"}))
    for trigger in ["invoice"] + ["digest"] * runs:
        row = {"trigger": trigger, "event_id": "e", "execution_id": recorder.run("plain")}
        recorder.tables["events"].append(row)
    assert recorder.findings() == expected


def test_an_attempt_that_arrives_twice_is_duplicated(recorder):
    recorder.run("plain")
    recorder.deliveries *= 2
    assert recorder.findings() == ["duplicated"]


@pytest.mark.parametrize(("outcome", "expected"), [("lost", []), ("success", ["duplicated"])])
def test_no_attempt_follows_a_recorded_success(recorder, outcome, expected):
    run_id = recorder.run("plain", seen=["success", "success"])
    recorder.history.attempts.append(Attempt(1, 0, run_id, 1, outcome))
    assert recorder.findings() == expected


@pytest.mark.parametrize(
    ("first", "expected"),
    [("failure", []), ("unclear", ["duplicated"]), ("success", ["duplicated"])],
)
def test_at_most_once_is_sent_again_only_after_a_reported_failure(recorder, first, expected):
    recorder.run("once", seen=[first, "success"])
    assert recorder.findings() == expected


def test_a_resume_that_repeats_an_unclear_at_most_once_step_is_duplicated(recorder):
    first = recorder.workflow("payment", "failed", ("charge", None, "unknown", "unclear"))
    recorder.workflow("payment", "success", succeeded("charge"), resumes=first)
    assert recorder.findings() == ["duplicated"]


@pytest.mark.parametrize(
    ("entries", "expected"), [([2], []), ([1, 2], ["duplicated"]), ([], ["lost"])]
)
def test_a_resume_runs_exactly_the_entries_that_failed(recorder, entries, expected):
    first = partly_shipped(recorder)
    recorder.workflow("order", "success", *(succeeded("ship", n) for n in entries), resumes=first)
    assert recorder.findings() == expected


@pytest.mark.parametrize(("steps", "expected"), [([succeeded("reserve")], []), ([], ["lost"])])
def test_a_resume_repeats_a_compensated_step(recorder, steps, expected):
    first = partly_shipped(recorder, succeeded("release"))
    recorder.workflow("order", "success", *steps, succeeded("ship", 2), resumes=first)
    assert recorder.findings() == expected


def test_a_second_resume_is_duplicated(recorder):
    first = partly_shipped(recorder)
    for _ in range(2):
        recorder.workflow("order", "failed", resumes=first)
    assert recorder.findings() == ["duplicated"]


@pytest.mark.parametrize(("retry_start", "expected"), [(6, []), (4, ["duplicated"])])
def test_attempts_of_a_command_do_not_overlap(recorder, retry_start, expected):
    run_id = recorder.run("plain", seen=())
    recorder.command(run_id, 1, 0, 5)
    recorder.command(run_id, 2, retry_start, 9)
    assert recorder.findings() == expected


@pytest.mark.parametrize(
    ("jobs", "expected"),
    [
        (["plain", "plain"], []),
        (["alone", "alone"], ["duplicated"]),
        (["locked-a", "locked-b"], ["duplicated"]),
    ],
)
def test_commands_of_different_runs_overlap_only_if_allowed(recorder, jobs, expected):
    for start, job in enumerate(jobs):
        recorder.command(recorder.run(job, seen=()), 1, start, start + 5)
    assert recorder.findings() == expected


def test_a_killed_command_lasts_until_its_last_tick():
    log = "1.0 r 1 start\n2.0 r 2 start\n3.0 r 1 tick\n r 1 tick\n4.0 r 2 exit-0\n"
    assert parse_command_log(log) == [
        Delivery("r", 1, 1.0, 3.0, "unclear", is_command=True),
        Delivery("r", 2, 2.0, 4.0, "success", is_command=True),
    ]


def test_a_run_that_was_open_for_too_long_is_stuck(recorder):
    recorder.run("plain", at=STUCK_S + 1, scheduled_us=microseconds(0))
    assert recorder.findings() == ["stuck"]


def test_nodes_must_have_the_same_incidents(recorder):
    recorder.announce(1, "plain")
    assert recorder.findings(n2=recorder.tables | {"incidents": []}) == ["histories differ"]


@pytest.mark.parametrize(
    ("at", "job", "channels", "unreported"),
    [
        (12, "plain", ("default", "team"), 0),
        (12, "plain", ("default",), 1),
        (12, "alone", ("default", "team"), 2),
        (900, "plain", ("default", "team"), 2),
    ],
)
def test_a_failure_is_reported_to_both_channels_in_time(recorder, at, job, channels, unreported):
    recorder.run("plain", "failed", at=10)
    recorder.announce(at, job, channels=channels)
    assert recorder.findings(check_alerts) == ["unreported"] * unreported


def test_a_resolved_incident_does_not_cover_a_later_failure(recorder):
    recorder.announce(1, "plain")
    recorder.incident("resolved", 5)
    recorder.run("plain", "unknown", at=10)
    assert recorder.findings(check_alerts) == ["unreported"] * 2


def test_a_job_that_never_runs_must_be_reported(recorder):
    for _ in range(LOST_RUNS_MAX):
        assert recorder.findings(check_alerts) == []
        recorder.run("plain", "skipped", seen=(), reason="dependencies: extract failed")
    assert recorder.findings(check_alerts) == ["unreported"] * 2


def test_a_message_also_reports_the_jobs_that_it_only_counts(recorder):
    recorder.run("plain", "failed")
    recorder.announce(3, "alone", "plain")
    recorder.messages = [m._replace(jobs=("alone",), is_abridged=True) for m in recorder.messages]
    assert recorder.findings(check_alerts) == []


@pytest.mark.parametrize(("job", "unreported"), [("order.ship", 0), ("order.reserve", 4)])
def test_a_message_about_the_failed_step_reports_its_workflow(recorder, job, unreported):
    partly_shipped(recorder)
    recorder.announce(3, job)
    assert recorder.findings(check_alerts) == ["unreported"] * unreported


def test_a_missed_ping_must_be_reported(recorder):
    recorder.run("plain", "skipped", seen=(), reason="missed: no ping")
    assert recorder.findings(check_alerts) == ["unreported"] * 2


@pytest.mark.parametrize(
    ("recovered", "expected"), [(["plain", "order"], []), (["plain"], ["resolved while failing"])]
)
def test_an_incident_is_resolved_only_when_all_jobs_have_recovered(recorder, recovered, expected):
    for job in ("plain", "order.ship"):
        recorder.run(job, "failed", at=10)
    recorder.announce(12, "plain", "order.ship")
    for job in recovered:
        recorder.run(job, at=20)
    recorder.incident("resolved", 21)
    assert recorder.findings(check_alerts) == expected


@pytest.mark.parametrize(
    ("is_first", "expected"), [(True, []), (False, ["resolved while failing"])]
)
def test_the_log_decides_whether_a_success_came_before_the_resolution(recorder, is_first, expected):
    recorder.run("plain", "failed", at=10)
    recorder.announce(12, "plain")
    if is_first:
        recorder.run("plain", at=21)
    recorder.incident("resolved", 20)
    recorder.run("plain", at=22)
    assert recorder.findings(check_alerts) == expected
