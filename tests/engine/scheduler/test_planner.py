"""Tests for what the leader proposes for jobs that are due, late, missed or paused."""

from __future__ import annotations

import threading
from itertools import product

import pytest

from engine.model.jobs.job import Job
from engine.scheduler import planner
from engine.scheduler.planner import (
    FAULT_PAUSE_US,
    GRACE_US,
    PAUSED_STRETCH_US,
    Plan,
    plan,
)
from engine.state.messages.executions import FiresSkipped, StartExecutions
from engine.state.messages.pauses import ResumeJobs
from engine.state.view import View
from engine.timing.schedule import Schedule
from tests.kit.engine.executions import lead
from tests.kit.engine.scheduler import JOB, add_pause, planned
from tests.kit.jobs import SECOND, Log, new_job

MINUTE = 60 * SECOND
EACH_SECOND = {"schedule": "* * * * * *", "concurrency": "allow"}


@pytest.fixture
def log() -> Log:
    log = Log().with_jobs(new_job(**EACH_SECOND))
    lead(log)
    return log


@pytest.mark.parametrize("policy", ["ignore", "execute_one", "execute_all"])
def test_job_with_only_missed_fire_times_is_planned(policy: str) -> None:
    log = Log().with_jobs(
        new_job(
            next_us=3_600 * SECOND,
            schedule="0 * * * *",
            missed_run_policy=policy,
            concurrency="allow",
        )
    )
    lead(log)
    now = 3 * 3_600 * SECOND + 30 * MINUTE
    command = planned(log, now, since=now).command
    expected_fires = {"ignore": 0, "execute_one": 1, "execute_all": 3}[policy]
    assert len(command.fires) == expected_fires
    assert sum(skip.fires for skip in command.skips) == 3 - expected_fires
    log.ok(command)
    assert log.state.next_us[JOB] == 4 * 3_600 * SECOND


@pytest.mark.parametrize("policy", ["ignore", "execute_one", "execute_all"])
def test_the_shortcut_for_a_single_fire_agrees_with_the_full_decision(monkeypatch, policy) -> None:
    def plans() -> list[Plan]:
        results = []
        for schedule, concurrency, late_us, leading_us in product(
            ("* * * * * *", "* * * * *", "@at 1970-01-01T00:01:00Z"),
            ("allow", "forbid"),
            (0, SECOND - 1, SECOND, GRACE_US, GRACE_US + 1, 3 * MINUTE),
            (0, MINUTE),
        ):
            options = {"missed_run_policy": policy, "concurrency": concurrency}
            log = Log().with_jobs(new_job(next_us=MINUTE, schedule=schedule, **options))
            lead(log)
            results.append(planned(log, MINUTE + late_us, since=MINUTE + late_us - leading_us))
        return results

    with_shortcut = plans()
    monkeypatch.setattr(planner, "_single_fire", lambda *_: None)
    assert with_shortcut == plans()


def test_pause_skips_the_first_fire_immediately_and_the_rest_in_batches(log: Log) -> None:
    add_pause(log, 10 * SECOND)
    first = planned(log, 10 * SECOND)
    [skip] = first.command.skips
    assert (skip.first_us, skip.last_us, skip.fires) == (10 * SECOND, 10 * SECOND, 1)
    assert skip.reason == "paused by ann (all)"
    log.ok(first.command)
    second = planned(log, 11 * SECOND)
    assert second.command == StartExecutions(epoch=log.state.epoch)
    assert second.postponed == ((11 * SECOND + PAUSED_STRETCH_US, JOB, 11 * SECOND),)
    gathered = planned(log, 11 * SECOND + PAUSED_STRETCH_US)
    assert gathered.command.skips[0].fires == 61


def test_paused_fire_times_are_skipped_individually_if_jobs_depend_on_them(log: Log) -> None:
    log.with_jobs(new_job("report", dependencies="backup"))
    add_pause(log, 10 * SECOND)
    for second in (10, 11, 12):
        command = planned(log, second * SECOND).command
        assert [skip.fires for skip in command.skips] == [1]
        log.ok(command)


def test_resuming_skips_the_paused_fire_times_and_runs_later_ones(log: Log) -> None:
    add_pause(log, 10 * SECOND)
    log.ok(planned(log, 10 * SECOND).command)
    log.now = 15 * SECOND + 1
    log.ok(ResumeJobs(id="pau_1"))
    command = planned(log, 16 * SECOND).command
    assert [(skip.first_us, skip.last_us, skip.fires) for skip in command.skips] == [
        (11 * SECOND, 15 * SECOND, 5)
    ]
    log.ok(command)
    assert [fire.fire_us for fire in planned(log, 16 * SECOND).command.fires] == [16 * SECOND]


def test_late_fires_before_a_pause_run(log: Log) -> None:
    add_pause(log, 12 * SECOND, 14 * SECOND)
    command = planned(log, 13 * SECOND).command
    assert [fire.fire_us for fire in command.fires] == [10 * SECOND, 11 * SECOND]
    assert command.fires[-1].next_us == 12 * SECOND
    assert not command.skips


def test_only_fire_times_missed_after_a_pause_are_caught_up(
    log: Log,
) -> None:
    add_pause(log, 20 * SECOND, 30 * SECOND)
    now = 3_600 * SECOND
    log.ok(planned(log, now, since=now).command)
    log.ok(planned(log, now, since=now).command)
    skips = [
        event for entry in log.committed for event in entry.events if type(event) is FiresSkipped
    ]
    assert [(skip.first_us, skip.last_us, skip.fires) for skip in skips] == [
        (10 * SECOND, 19 * SECOND, 10),
        (20 * SECOND, 29 * SECOND, 10),
    ]
    assert skips[0].reason.startswith("missed")
    assert skips[1].reason.startswith("paused")
    assert log.state.next_us[JOB] == 30 * SECOND


def test_a_claim_that_was_proposed_before_a_pause_was_known_is_skipped(log: Log) -> None:
    command = planned(log, 10 * SECOND).command
    assert len(command.fires) == 1
    add_pause(log, 10 * SECOND, scope="namespace:default")
    committed = log.do(command)
    [event] = committed.events
    assert isinstance(event, FiresSkipped)
    assert event.reason == "paused by ann (namespace:default)"
    assert log.state.next_us[JOB] == 11 * SECOND


def test_takeover_runs_fire_times_within_the_grace_period(log: Log) -> None:
    now = 10 * SECOND + GRACE_US
    command = planned(log, now, since=now).command
    assert len(command.fires) == 11
    assert not command.skips


def test_fire_times_older_than_the_catch_up_window_are_skipped() -> None:
    hourly = {"schedule": "0 * * * *", "missed_run_policy": "execute_all", "concurrency": "allow"}
    log = Log().with_jobs(new_job(next_us=3_600 * SECOND, catch_up_window="2h", **hourly))
    lead(log)
    now = 10 * 3_600 * SECOND + MINUTE
    stale = planned(log, now, since=now).command
    assert [(skip.fires, skip.last_us) for skip in stale.skips] == [(8, 8 * 3_600 * SECOND)]
    assert "longer ago than the catch-up window of 2h" in stale.skips[0].reason
    assert not stale.fires
    log.ok(stale)
    made_up = planned(log, now, since=now).command
    assert [fire.fire_us // SECOND // 3_600 for fire in made_up.fires] == [9, 10]


def test_a_year_of_missed_seconds_is_one_record() -> None:
    log = Log().with_jobs(new_job(missed_run_policy="ignore", **EACH_SECOND))
    lead(log)
    now = 366 * 86_400 * SECOND
    [skip] = planned(log, now, since=now).command.skips
    assert skip.fires == (now - GRACE_US) // SECOND - 10


def test_a_job_that_cannot_be_planned_does_not_stop_the_others(
    log: Log, monkeypatch: pytest.MonkeyPatch
) -> None:
    log.with_jobs(new_job("other", **EACH_SECOND))
    original_fires = View.fires

    def broken(view: View, job: Job) -> Schedule:
        if job.id == JOB:
            raise ZeroDivisionError("a fault of ours")
        return original_fires(view, job)

    monkeypatch.setattr(View, "fires", broken)
    log.now = 10 * SECOND
    view = View(log.state, threading.Lock())
    result = plan(
        view,
        epoch=1,
        now=log.now,
        log_now=log.now,
        since=0,
        jobs=[JOB, "job_other"],
        executions=[],
    )
    assert [fire.job_id for fire in result.command.fires] == ["job_other"]
    assert [job for job, _ in result.errors] == [JOB]
    assert result.postponed == ((10 * SECOND + FAULT_PAUSE_US, JOB, 10 * SECOND),)


@pytest.mark.parametrize("is_missed", [False, True])
def test_fire_time_no_longer_in_the_schedule_is_decided_alone(log: Log, is_missed: bool) -> None:
    log.state.next_us[JOB] = odd = 10 * SECOND + 500_000  # as if computed with other time zone data
    now = 3_600 * SECOND
    command = planned(log, now, since=now if is_missed else 0).command
    decided = [*command.fires, *command.skips]
    assert len(decided) == 1
    assert bool(command.skips) is is_missed
    log.ok(command)
    assert log.state.next_us[JOB] == 11 * SECOND > odd
    assert planned(log, now).command.fires[0].fire_us == 11 * SECOND


def test_the_catch_up_window_reaches_back_from_now_not_from_a_pause() -> None:
    hourly = {"schedule": "0 * * * *", "missed_run_policy": "execute_all", "concurrency": "allow"}
    hour = 3_600 * SECOND
    log = Log().with_jobs(new_job(next_us=hour, catch_up_window="2h", **hourly))
    lead(log)
    add_pause(log, 4 * hour, 5 * hour)
    now = 10 * hour + MINUTE
    for _ in range(4):
        log.ok(planned(log, now, since=now).command)
    made_up = [execution.scheduled_us // hour for execution in log.state.executions.values()]
    assert made_up == [9, 10]


def test_heartbeat_is_missed_when_its_grace_period_ends() -> None:
    dispatch = {"type": "heartbeat", "heartbeat": {"grace": "2m"}}
    job = new_job(next_us=60 * MINUTE, schedule="0 * * * *", webhook=None, dispatch=dispatch)
    log = Log().with_jobs(job)
    lead(log)
    waits = planned(log, 61 * MINUTE)
    assert waits.postponed == ((62 * MINUTE, JOB, 60 * MINUTE),)
    assert not waits.command.skips
    (skip,) = planned(log, 62 * MINUTE).command.skips
    assert (skip.first_us, skip.next_us) == (60 * MINUTE, 120 * MINUTE)
    assert skip.reason == "missed: no ping came within 2m"


def test_heartbeat_interval_continues_from_the_missed_fire_time() -> None:
    dispatch = {"type": "heartbeat", "heartbeat": {"grace": "2m"}}
    job = new_job(next_us=7 * MINUTE, schedule="@every 10m", webhook=None, dispatch=dispatch)
    log = Log().with_jobs(job)
    lead(log)
    (skip,) = planned(log, 20 * MINUTE).command.skips
    assert (skip.last_us, skip.fires, skip.next_us) == (17 * MINUTE, 2, 27 * MINUTE)


def heartbeat(schedule: str, grace: str) -> Log:
    """Return a log with a heartbeat job whose next ping is due at 01:00."""
    dispatch = {"type": "heartbeat", "heartbeat": {"grace": grace}}
    job = new_job(next_us=60 * MINUTE, schedule=schedule, webhook=None, dispatch=dispatch)
    log = Log().with_jobs(job)
    lead(log)
    return log


def test_a_heartbeat_has_time_to_ping_again_after_an_outage() -> None:
    log, back = heartbeat("@every 8s", "4s"), 60 * MINUTE + 53 * SECOND
    waits = planned(log, back, since=back)
    assert not waits.command.skips
    assert waits.postponed == ((back + 12 * SECOND, JOB, 60 * MINUTE),)


def test_only_pings_that_could_have_arrived_are_missed() -> None:
    log, back = heartbeat("0 * * * *", "5m"), 181 * MINUTE
    command = planned(log, back + MINUTE, since=back).command
    (skip,) = command.skips
    assert (skip.fires, skip.next_us) == (2, 180 * MINUTE)
    assert skip.reason.startswith("not monitored")
    log.ok(command)
    (skip,) = planned(log, 185 * MINUTE, since=back).command.skips
    assert skip.reason.startswith("missed: no ping came within 5m; the cluster restarted")


def test_a_short_grace_period_that_ends_just_before_a_restart_is_not_monitored() -> None:
    log, back = heartbeat("@every 20s", "5s"), 60 * MINUTE + 8 * SECOND
    command = planned(log, back + 25 * SECOND, since=back).command
    (skip,) = command.skips
    assert skip.reason.startswith("not monitored")
    assert (skip.fires, skip.next_us) == (1, 60 * MINUTE + 20 * SECOND)
    log.ok(command)
    (skip,) = planned(log, back + 25 * SECOND, since=back).command.skips
    assert skip.reason == "missed: no ping came within 5s", "the next ping could have arrived"


def test_a_failover_at_the_deadline_does_not_hide_a_missed_ping() -> None:
    log, back = heartbeat("0 * * * *", "5m"), 65 * MINUTE + 2 * SECOND
    (skip,) = planned(log, back + MINUTE, since=back).command.skips
    assert skip.reason.startswith("missed")


def test_a_ping_is_not_missed_when_a_pause_begins_within_its_grace() -> None:
    log = heartbeat("0 * * * *", "5m")
    add_pause(log, 62 * MINUTE)
    (skip,) = planned(log, 65 * MINUTE).command.skips
    assert skip.reason.startswith("paused")
