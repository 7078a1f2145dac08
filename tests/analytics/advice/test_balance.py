"""Tests for spreading out jobs that start in the same minute."""

from __future__ import annotations

from analytics.advice.balance import BalancedJob, balance
from analytics.demo import facts
from engine.core.clock import MINUTE_US
from engine.timing.parse import Timing
from tests.kit.demo import planned
from tests.kit.past import START


def test_demo_peak_is_at_least_halved() -> None:
    plan = balance([planned(job) for job in facts.JOBS], START)
    assert plan.peak_before >= len(facts.HERD)
    assert plan.after.max(initial=0) <= plan.peak_before / 2
    assert plan.load_after.max() <= plan.load_before.max() / 2
    assert {move.job.name for move in plan.moves} <= {job.name for job in facts.HERD}


def test_without_windows_nothing_moves() -> None:
    plan = balance([planned(job, "0s") for job in facts.JOBS], START)
    assert plan.moves == ()
    assert plan.after.max(initial=0) == plan.peak_before


def test_moving_a_job_keeps_the_end_of_its_window() -> None:
    for move in balance([planned(job) for job in facts.JOBS], START).moves:
        assert move.window_us + move.minutes * MINUTE_US == move.job.window_us


def test_balanced_jobs_are_not_moved_again() -> None:
    jobs = {job.name: planned(job) for job in facts.JOBS}
    for move in balance(jobs.values(), START).moves:
        jobs[move.job.name] = BalancedJob(
            id=move.job.id,
            name=move.job.name,
            version=2,
            timing=move.timing,
            window_us=move.window_us,
            usual_us=move.job.usual_us,
        )
    assert len(balance(jobs.values(), START).moves) <= 1


def test_jobs_that_fire_every_minute_are_counted_separately() -> None:
    often = BalancedJob(id="a", name="a", version=1, timing=Timing(text="@every 5s"), window_us=0)
    plan = balance([often], START)
    assert (plan.steady, plan.peak_before) == (12, 0)


def test_long_jobs_use_their_whole_window_and_only_selected_ones_are_counted() -> None:
    jobs = [
        BalancedJob(
            id=str(number),
            name=str(number),
            version=1,
            timing=Timing(text="0 2 * * *" if number < 60 else "0 9 * * *"),
            window_us=120 * MINUTE_US,
            usual_us=(5 + number * 7 % 41) * MINUTE_US,
            is_selected=number < 60,
        )
        for number in range(130)
    ]
    plan = balance(jobs, START)
    assert (plan.jobs, plan.load_before.max()) == (60, 60)
    assert plan.load_after.max() <= 11
