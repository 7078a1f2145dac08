"""Tests that the advisor finds planted patterns and suggests nothing for noise."""

from __future__ import annotations

import numpy as np
import pytest

from analytics.advice.advisor import advise
from analytics.advice.insights import NO_HOUR_STANDS_OUT
from analytics.advice.preview import what_if
from analytics.advice.retry import suggest_retry
from analytics.demo import facts
from analytics.models.runs import Runs
from engine.model.jobs.job import RetryPolicy
from engine.timing.parse import Timing
from tests.kit.past import DAY_US, HOUR_US, START, demo_job_runs, make_runs, noise

POLICY = RetryPolicy()


def test_best_demo_hour_is_found_and_worst_hour_is_dropped() -> None:
    advice = advise(
        demo_job_runs(facts.BEST_HOUR.name), Timing(text=facts.BEST_HOUR.schedule), POLICY
    )
    assert advice.slots[0].hour == facts.GOOD_HOUR
    assert advice.slots[-1].hour == facts.BAD_HOUR
    assert advice.schedule.dropped == (facts.BAD_HOUR,)
    assert advice.schedule.schedule == "0 0-13,15-23 * * *"
    assert advice.backtest is not None
    assert advice.backtest.holds
    assert advice.backtest.time_saved > 0.05
    assert advice.confidence > 0.9
    assert any("05:00 is better" in text for text in advice.insights)


def test_demo_weekend_pattern_is_reported() -> None:
    job = facts.WEEKEND
    advice = advise(demo_job_runs(job.name), Timing(text=job.schedule), POLICY)
    (insight,) = [text for text in advice.insights if "Saturdays and Sundays" in text]
    assert "0.34 times as long as on working days (624 runs)" in insight


@pytest.mark.parametrize("first", range(0, 40, 10))
def test_noise_produces_no_advice(first: int) -> None:
    for seed in range(first, first + 10):
        advice = advise(noise(seed), Timing(text="0 * * * *"), POLICY)
        assert advice.schedule.schedule is None, seed
        assert advice.retry.policy is None, seed
        assert advice.insights == (NO_HOUR_STANDS_OUT,), seed
        assert advice.confidence == 0, seed


@pytest.mark.slow
@pytest.mark.parametrize("job", facts.NOISE, ids=lambda job: job.name)
def test_demo_noise_jobs_produce_no_advice(job: facts.DemoJob) -> None:
    advice = advise(demo_job_runs(job.name), Timing(text=job.schedule), POLICY)
    assert (advice.schedule.schedule, advice.insights) == (None, (NO_HOUR_STANDS_OUT,))


def half_a_year(bad: slice) -> Runs:
    """An hourly job whose 14:00 takes three times as long on some of 180 days."""
    days, hours = np.repeat(np.arange(180), 24), np.tile(np.arange(24), 180)
    random = np.random.default_rng(3)
    slow = (hours == 14) & np.isin(days, np.arange(180)[bad])
    took = np.where(slow, 90_000.0, 30_000.0) * np.exp(0.2 * random.standard_normal(len(days)))
    return make_runs(START + days * DAY_US + hours * HOUR_US, took, np.zeros(len(days)))


@pytest.mark.slow
def test_old_bad_hour_has_little_weight_and_is_reported_with_dates() -> None:
    past, now = half_a_year(slice(0, 90)), half_a_year(slice(90, 180))
    timing = Timing(text="0 * * * *")
    before, is_now = (advise(runs, timing, POLICY) for runs in (past, now))
    assert before.schedule.schedule is None
    (insight,) = before.insights
    assert insight.startswith("14:00 was worse than the other hours until 2")
    assert is_now.slots[-1].hour == 14
    (insight,) = (text for text in is_now.insights if "14:00" in text)
    assert insight.startswith("14:00 is worse than the other hours since 2")
    scores = {slot.hour: slot.score for slot in before.slots}
    assert scores[14] > 0.9 * np.median(list(scores.values()))


def test_too_few_runs_are_reported() -> None:
    advice = advise(noise(1, days=2), Timing(text="0 * * * *"), POLICY)
    assert not advice.has_enough_runs
    assert advice.insights == ("Not enough data: 48 runs, and 60 are needed.",)


def moved_job(later_is_slow: bool) -> Runs:
    """Return daily runs at 02:00, 05:00 and 14:00, of which 14:00 is slow at first."""
    days = np.repeat(np.arange(60), 3)
    hours = np.tile([2, 5, 14], 60)
    random = np.random.default_rng(7)
    slow = (hours == 14) & (later_is_slow | (days < 42))
    took = np.where(slow, 90_000.0, 30_000.0) * np.exp(0.1 * random.standard_normal(len(days)))
    return make_runs(START + days * DAY_US + hours * HOUR_US, took, np.zeros(len(days)))


def test_bad_hour_moves_to_a_free_hour_with_history() -> None:
    advice = advise(moved_job(True), Timing(text="0 2,14 * * *"), POLICY)
    assert advice.schedule.schedule == "0 2,5 * * *"


def test_suggestion_that_fails_the_backtest_is_dropped() -> None:
    advice = advise(moved_job(False), Timing(text="0 2,14 * * *"), POLICY)
    assert advice.backtest is not None
    assert not advice.backtest.holds
    assert advice.schedule.schedule is None
    assert "did not hold" in advice.schedule.reason


@pytest.mark.parametrize(
    ("cured_at", "attempts"),
    [(0, 1), (3, 5)],
    ids=["permanent", "by the last, often not"],
)
def test_retry_advice_depends_on_which_attempts_succeeded(cured_at: int, attempts: int) -> None:
    size = 2400
    broken = np.arange(size) % 4 == 0
    cured = broken & (np.arange(size) % 8 == 0 if cured_at == 3 else cured_at > 0)
    second = cured & (np.arange(size) % 16 == 0 if cured_at == 3 else True)
    tries = np.where(broken, 3, 1)
    tries[second] = 2
    runs = make_runs(
        START + np.arange(size) * HOUR_US,
        np.full(size, 1000.0),
        broken & ~cured,
        attempts=tries,
    )
    advice = suggest_retry(runs, POLICY)
    assert advice.policy is not None, advice.reason
    assert advice.policy.max_attempts == attempts


def test_preview_counts_removed_fire_times_and_keeps_the_rest() -> None:
    runs = demo_job_runs(facts.BEST_HOUR.name)
    preview = what_if(
        runs, Timing(text="0 * * * *"), Timing(text="0 0-13,15-23 * * *"), "job", START
    )
    assert (preview.today.fires, preview.after.fires) == (720, 690)
    assert len(preview.removed) == 30
    assert not preview.added
    assert preview.after.failing < preview.today.failing
    assert preview.after.turnaround_ms < preview.today.turnaround_ms
