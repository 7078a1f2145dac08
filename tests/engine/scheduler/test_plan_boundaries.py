"""Tests for the planner's decisions at the edges of grace periods, pauses and backlogs.

Times are seconds after the first fire time of a job that fires every ten seconds.
"""

import re
from types import SimpleNamespace

import pytest

from engine.federation.turns import RunElsewhere
from engine.scheduler.backfills import plan_backfills
from engine.scheduler.backlog import Backlog, backlog_after_run
from engine.scheduler.planner import plan
from engine.scheduler.redrives import plan_redrives
from engine.scheduler.regions import RegionRouter
from engine.state.messages.executions import Begin, Skip, StartExecutions
from engine.state.messages.pauses import ResumeJobs
from tests.engine.state.machine import HEARTBEAT, NOW, dispatch
from tests.kit.jobs import SECOND

SERIAL = {"concurrency": "forbid", "missed_run_policy": "execute_all"}


def at(seconds):
    return NOW + round(seconds * SECOND)


def planned(leader, now, since=-3600, executions=(), **options):
    result = plan(
        leader.view,
        epoch=1,
        now=at(now),
        log_now=at(now),
        since=at(since),
        jobs=["job_a", "job_deleted"],
        executions=executions,
        **options,
    )
    assert not result.errors
    return result


def decisions(leader, *times, **options):
    """Summarize a plan, such as "skip 0-10, run 20"."""

    def seconds(instant):
        return f"{(instant - NOW) / SECOND:g}"

    result = planned(leader, *times, **options)
    return ", ".join(
        [
            *(
                f"skip {seconds(skip.first_us)}-{seconds(skip.last_us)}"
                for skip in result.command.skips
            ),
            *(f"run {seconds(fire.fire_us)}" for fire in result.command.fires),
            *(f"catch up {seconds(fire.fire_us)}" for fire in result.command.in_line),
            *(f"wait until {seconds(wake)}" for wake, _, _ in result.postponed),
        ]
    )


@pytest.mark.parametrize(
    ("fields", "now", "since", "expected"),
    [
        ({}, -1, -1, ""),
        ({"next_us": None}, 0, 0, ""),
        ({}, 10, 10, "run 0, run 10"),
        ({}, 11, 11, "skip 0-0, run 10"),
        ({"schedule": "@hourly"}, 11, 11, "skip 0-0"),
        ({"schedule": "@reboot"}, 0, 0, "run 0"),
        ({"schedule": "@reboot"}, 99, 99, "run 0"),
        ({"next_us": at(1)}, 11, 11, "run 1"),
        ({"next_us": at(1)}, 12, 12, "skip 1-1"),
        ({"catch_up_window": "1m"}, 80, 80, "skip 0-10"),
        ({"catch_up_window": "1m"}, 80.000001, 80, "skip 0-20"),
        ({"catch_up_window": "1m"}, 99, 20, "skip 0-0"),
        ({"concurrency": "forbid"}, 1, 0, "run 0"),
        ({"missed_run_policy": "execute_all"}, 1, 0, "run 0"),
        (SERIAL, 1, 0, "catch up 0"),
        (SERIAL, 0.9, 0, "run 0"),
        (SERIAL | {"next_us": at(9.5)}, 10, 0, "catch up 9.5"),
        (SERIAL | {"schedule": "@reboot"}, 0, 0, "run 0"),
        (HEARTBEAT, 0, 0, "wait until 5"),
        (HEARTBEAT, 14, 0, "skip 0-0"),
        (HEARTBEAT, 5, 1, "wait until 16"),
        (HEARTBEAT | {"schedule": "@reboot"}, 5, 1, "wait until 61"),
    ],
)
def test_a_fire_time_is_run_skipped_or_awaited(leader, fields, now, since, expected):
    leader.add(**{"missed_run_policy": "ignore"} | fields)
    assert decisions(leader, now, since) == expected


@pytest.mark.parametrize(
    ("fields", "since", "reason"),
    [
        ({"missed_run_policy": "ignore"}, 11, "missed: 1 fire time while"),
        ({"catch_up_window": "1m"}, 21, "missed: 2 fire times while"),
        (HEARTBEAT, 0, "within 5s$"),
        (HEARTBEAT, 5, "changed its leader"),
        (HEARTBEAT, 6, "not monitored"),
        (dispatch("heartbeat", grace="1m"), 70, "changed its leader"),
    ],
)
def test_a_skip_explains_whether_the_cluster_was_down(leader, fields, since, reason):
    leader.add(**fields)
    assert re.search(reason, planned(leader, 200, since).command.skips[0].reason)


@pytest.mark.parametrize(
    ("policy", "pause", "now", "since", "expected"),
    [
        ("execute_all", (10, 30), 10, 10, "run 0"),
        ("execute_all", (10, 30), 11, 11, "wait until 30"),
        ("execute_all", (10, None), 11, 11, "wait until 71"),
        ("execute_all", (10, 999), 11, 11, "wait until 71"),
        ("execute_all", (10, 30), 30, 30, "run 0"),
        ("execute_one", (10, 30), 30, 30, "skip 0-0"),
        ("execute_one", (10, 25), 29, 29, "run 0"),
    ],
)
def test_missed_fire_times_are_made_up_only_outside_a_pause(
    leader, policy, pause, now, since, expected
):
    leader.add(missed_run_policy=policy)
    leader.pause(at(pause[0]), pause[1] and at(pause[1]))
    assert decisions(leader, now, since) == expected


def test_a_paused_heartbeat_is_skipped_without_waiting_for_a_ping(leader):
    leader.add(**HEARTBEAT)
    leader.pause()
    assert decisions(leader, 0) == "skip 0-0"


def skip_first(leader):
    leader.lead(StartExecutions, skips=(Skip("job_a", 1, NOW, NOW, 1, at(10), "why"),))


@pytest.mark.parametrize(
    ("case", "expected"),
    [
        ("repeated", "wait until 70"),
        ("new pause", "skip 10-10"),
        ("ran", "skip 10-10"),
        ("shared", "skip 10-10"),
    ],
)
def test_skips_are_batched_once_users_can_see_the_pause(leader, case, expected):
    leader.add()
    skip_first(leader)
    leader.pause(at(1) if case == "new pause" else NOW)
    if case == "ran":
        leader.report(leader.start(leader.trigger()))
    if case == "shared":
        leader.hand_off()
    assert decisions(leader, 10) == expected


def test_fire_times_of_another_region_are_skipped_as_far_as_it_has_decided(leader):
    def decide(now, through, *, is_own=False):
        regions = SimpleNamespace(
            runs_elsewhere=lambda *_: RunElsewhere(at(through), is_own=is_own)
        )
        return decisions(leader, now, regions=regions)

    leader.save("region//eu")
    leader.add()
    assert [decide(0, -1), decide(0, 0)] == ["wait until 1", "skip 0-0"]
    skip_first(leader)
    assert [decide(69, 20), decide(70, 20), decide(10, 20, is_own=True)] == [
        "wait until 70",
        "skip 10-20",
        "skip 10-10",
    ]
    leader.add("b", dependencies=["a"])
    assert decide(10, 20) == "skip 10-10"
    leader.edit("b")
    leader.report(leader.start(leader.trigger()))
    assert decide(10, 20) == "skip 10-10"


def test_data_residency_applies_without_any_regions(leader):
    job = leader.add(region_config={"data_residency": ["FR"]})
    assert leader.view.residency_violation(job)
    assert decisions(leader, 0, regions=RegionRouter(leader.view, leader, list)) == "skip 0-0"


@pytest.mark.parametrize(
    ("until", "is_busy", "applies"), [(-1, False, False), (-1, True, True), (0, False, True)]
)
def test_a_backlog_covers_only_fire_times_that_came_due_while_the_job_was_busy(
    leader, until, is_busy, applies
):
    leader.add(**SERIAL)
    if is_busy:
        leader.trigger()
    backlog = Backlog(at(-60), 0, at(until))
    result = planned(leader, 0, lines={"job_a": backlog})
    assert result.lines == {"job_a": backlog if applies else None}
    assert bool(result.command.fires) != applies


@pytest.mark.parametrize(
    ("now", "free", "expected"),
    [
        (40, 20, "catch up 0"),
        (41, 20, "skip 0-10, catch up 20"),
        (41, 0, "catch up 0"),
        (50, 50, "skip 0-40, catch up 50"),
        (49, 50, "skip 0-40"),
    ],
)
def test_a_backlog_skips_overlapping_fire_times_once_it_stops_catching_up(
    leader, now, free, expected
):
    leader.add(**SERIAL)
    lines = {"job_a": Backlog(NOW, 0, at(now), at(free))}
    assert decisions(leader, now, lines=lines) == expected
    assert planned(leader, now, lines=lines).lines == lines


def test_a_backlog_waits_during_a_pause_and_ends_with_its_policy(leader):
    leader.add(**SERIAL)
    lines = {"job_a": Backlog(NOW, 0, NOW)}
    assert decisions(leader, 1) == "catch up 0"
    pause = leader.pause(at(1), at(5))
    assert decisions(leader, 1, lines=lines) == "wait until 5"
    leader.ok(ResumeJobs(id=pause))
    leader.edit()
    assert planned(leader, 1, lines=lines).lines == {"job_a": None}


@pytest.mark.parametrize(("outcome", "took"), [("failed", 7), ("lost", 2)])
def test_a_backlog_counts_failed_attempts_but_not_outages_as_run_time(leader, outcome, took):
    leader.add()
    run = leader.fire()
    leader.report(run, outcome)
    leader.now = at(5)
    assert backlog_after_run(Backlog(0, 0, 0), leader.runs[leader.start(run)], at(7)).free_us == at(
        took
    )


def test_catch_up_runs_are_limited_per_entry(leader, monkeypatch):
    monkeypatch.setattr("engine.scheduler.planner.CATCH_UP_MAX", 2)
    leader.add()
    for now in (10, 20):
        assert [fire.next_us for fire in planned(leader, now).command.fires] == [at(10), at(20)]


def test_only_pending_runs_that_are_due_are_started(leader):
    leader.add()
    runs = [leader.trigger(), leader.fire(), "gone"]
    assert planned(leader, -1, executions=runs).command.begins == ()
    assert planned(leader, 0, executions=runs).command.begins == (Begin(runs[0], 1),)


@pytest.mark.parametrize(
    ("now", "runs"),
    [(-2, []), (0, ["old_0"]), (1, ["old_0", "old_2"]), (99, ["old_0", "old_2", "old_3"])],
)
def test_a_redrive_catches_up_two_seconds_without_overlapping_runs(leader, now, runs):
    leader.add(concurrency="forbid")
    leader.add("b")
    leader.redrive(names="aabbb")
    leader.backfill()
    leader.deny(tags=["team:other"])
    assert [
        run for command in plan_redrives(leader.view, epoch=1, now=at(now)) for run in command.runs
    ] == runs
    assert plan_backfills(leader.view, epoch=1, now=at(now))[0]


def test_a_backlog_can_skip_the_last_fire_time_of_a_schedule(leader):
    leader.add(**SERIAL, ends_at="1970-01-01T10:00:05Z")
    assert decisions(leader, 50, lines={"job_a": Backlog(NOW, 0, at(50), at(20))}) == "skip 0-0"


def test_an_old_backlog_skips_nothing_of_a_new_one(leader):
    leader.add(**SERIAL)
    assert (
        decisions(leader, 50, lines={"job_a": Backlog(at(-60), 0, at(-1), at(20))}) == "catch up 0"
    )
