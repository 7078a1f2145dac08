"""Tests that recommendations find planted causes, and that noise gets none."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from analytics.advice.advisor import recommend
from analytics.advice.insights import NO_HOUR_STANDS_OUT, hour_insights, weekend_insights
from analytics.advice.preview import what_if
from analytics.advice.retry import suggest_retry
from analytics.advice.run_charts import claim_chart
from analytics.advice.slots import score_slots
from analytics.demo import facts
from engine.model.jobs.job import RetryPolicy
from engine.timing.parse import Timing
from tests.kit.past import DAY_US, HOUR_US, START, demo_job_runs, history_of, make_runs, noise

pytestmark = pytest.mark.slow

POLICY = RetryPolicy()
MINUTE_US = 60_000_000
NIGHTS = np.arange(90)
BUSY = np.random.default_rng(0).random(90) < 0.45


def runs_at(hours, minutes=10.0, failing=0.0, days=NIGHTS, seed=1):
    """Return runs at some hours of each day. `minutes` and `failing` may vary by day and hour."""
    random = np.random.default_rng(seed)
    at_us = START + days[:, None] * DAY_US + np.rint(np.atleast_2d(hours) * HOUR_US).astype(int)
    took_ms = 60_000 * minutes * random.lognormal(0, 0.08, at_us.shape)
    return make_runs(at_us.ravel(), took_ms.ravel(), (random.random(at_us.shape) < failing).ravel())


def advice(*histories, part="schedule"):
    return {each.history.job.name: each for each in recommend(histories) if each.part == part}


def reindex(**settings):
    return history_of("reindex", "50 1 * * *", runs_at([11 / 6], 40, days=NIGHTS[BUSY]), **settings)


def test_a_nightly_job_is_moved_away_from_the_job_that_slows_it():
    backup = history_of("backup", "0 2 * * *", runs_at([2], np.where(BUSY, 31, 10)[:, None]))
    found = advice(backup, reindex())["backup"]
    assert found.reason.startswith("it takes 3.")
    assert found.reason.endswith(f"as long when reindex is running, on {BUSY.sum()} of 90 runs")
    assert (found.title, found.moves[0].backtest) == ("run at 03:00 instead of 02:00", None)
    assert found.prediction.gain.time_ms == pytest.approx(BUSY.sum() / 3 * 21 * 60_000, rel=0.1)


def test_a_claim_about_failures_is_charted_as_failure_rates():
    runs = runs_at([2, 8, 14], failing=np.array([0.4, 0.01, 0.01]))
    claim = advice(history_of("feed", "0 2,8,14 * * *", runs))["feed"].claim
    chart, (affected, _) = claim_chart(claim), claim.evidence.groups
    assert (chart.unit, chart.labels) == ("share", ("02:00", "08:00", "14:00"))
    assert chart.series[claim.evidence.condition] == (affected.failed / affected.runs, None, None)


@pytest.mark.parametrize("late_s", [-2, 35 * 60])
def test_imported_runs_need_not_start_on_time(late_s):
    runs = runs_at([2 + late_s / 3600], np.where(BUSY, 31, 10)[:, None])
    other = history_of("other", "0 2 * * *", runs_at([2 + late_s / 3600], 5, days=NIGHTS[BUSY]))
    backup = history_of("backup", "0 2 * * *", replace(runs, version=0 * runs.version))
    assert advice(backup, other)["backup"].change == {"schedule": "0 3 * * *"}


def test_a_job_that_starts_during_slow_runs_only_is_not_blamed():
    backup = history_of("backup", "0 2 * * *", runs_at([2], np.where(BUSY, 40, 10)[:, None]))
    assert advice(backup, history_of("later", "20 2 * * *", runs_at([7 / 3]))) == {}


def test_a_shared_weekday_is_no_evidence_between_jobs_of_different_targets():
    mondays = NIGHTS % 7 == 0
    runs = runs_at([2], np.where(mondays, 30, 10)[:, None])
    weekly = history_of("weekly", "0 2 * * 1", runs_at([2], days=NIGHTS[mondays]), target="db")
    assert advice(history_of("backup", "0 2 * * *", runs, target="api"), weekly) == {}
    assert "backup" in advice(history_of("backup", "0 2 * * *", runs, target="db"), weekly)


@pytest.mark.parametrize(("added", "minutes"), [(112, 1 / 3), (112, 40), (7, 40), (0, 1 / 3)])
def test_a_weekly_job_is_not_blamed_for_mondays_that_are_slow_anyway(added, minutes):
    days = np.arange(200)
    runs = runs_at([2], np.where(days % 7, 10, 30)[:, None], days=days)
    weekly = history_of(
        "weekly", "0 2 * * 1", runs_at([2], minutes, days=days[added::7]), target="db"
    )
    assert advice(history_of("load", "0 2 * * *", runs, target="db"), weekly) == {}


def test_a_job_that_began_to_time_out_is_urgent():
    is_cut = (NIGHTS >= 84)[:, None]
    runs = runs_at([2], np.where(is_cut, 20, 10), is_cut)
    job = history_of("a", "0 2 * * *", runs, timeout_us=15 * MINUTE_US, timeout_us_max=DAY_US)
    found = advice(job, part="timeout")["a"]
    assert (found.title, found.is_urgent) == ("raise the timeout to 30m", True)


def test_failures_within_minutes_of_each_other_are_one_outage():
    runs = make_runs(START + NIGHTS * 5_000_000, np.ones(90), NIGHTS % 15 == 1)
    job = history_of("a", "*/5 * * * * *", runs, retry_policy=RetryPolicy(max_attempts=1))
    assert not advice(replace(job, is_repaired=runs.failed), part="retry")


def test_a_conflict_that_is_over_gets_no_advice():
    slow = BUSY & (NIGHTS < 55)
    backup = history_of("backup", "0 2 * * *", runs_at([2], np.where(slow, 31, 10)[:, None]))
    assert advice(backup, reindex()) == {}


def test_other_jobs_of_a_target_show_that_a_nightly_jobs_hour_is_bad():
    syncs = [
        history_of(name, "0 2,10,18 * * *", runs_at([2, 10, 18], np.array([9, 3, 3])), target="db")
        for name in ("a", "b")
    ]
    nightly, elsewhere = (
        history_of(target, "30 2 * * *", runs_at([2.5]), target=target) for target in ("db", "api")
    )
    found = advice(*syncs, nightly, elsewhere)
    assert found.keys() == {"a", "b", "db"}
    assert found["db"].reason.startswith("2 of 2 jobs that use db do worse at this hour")


def test_nightly_jobs_that_fail_at_one_hour_of_their_target_are_spread_over_others():
    jobs = [
        history_of(
            str(n), f"0 {hour} * * *", runs_at([hour], 10, 0.3 * (hour == 2), seed=n), target="db"
        )
        for n, hour in enumerate([2, 2, 2, 2, 9, 9, 10, 11, 12, 13])
    ]
    found = advice(*jobs)
    assert found.keys() == set("0123")
    assert len({each.change["schedule"] for each in found.values()}) > 2


def test_a_job_returns_to_the_hour_at_which_it_never_failed():
    is_moved = (np.arange(180) >= 80)[:, None]
    runs = runs_at(np.where(is_moved, 2, 5), failing=0.5 * is_moved, days=np.arange(180))
    found = advice(history_of("moved", "0 2 * * *", runs))["moved"]
    assert found.change == {"schedule": "0 5 * * *"}
    assert found.moves[0].backtest.holds
    assert found.prediction.gain.failures == pytest.approx(15, abs=3)
    assert advice(history_of("moved", "0 5 * * *", runs)) == {}


def test_a_failing_hour_of_a_six_hourly_job_moves_by_an_hour():
    runs = runs_at([0, 6, 12, 18], failing=np.array([0, 0.7, 0, 0]))
    moves = advice(history_of("four", "0 */6 * * *", runs))["four"].moves
    assert [move.schedule for move in moves[:2]] == ["0 0,7,12,18 * * *", "0 0,5,12,18 * * *"]


def test_a_time_that_was_tried_and_no_better_is_not_proposed_again():
    hours = np.tile([0, 6, 12, 18], (90, 1))
    hours[-8::2, 1] = 7
    runs = runs_at(hours, np.array([10, 30, 10, 10]))
    assert advice(history_of("four", "0 */6 * * *", runs))["four"].moves[0].shift_s == -3600


def test_the_busy_hours_of_a_healthy_hourly_job_are_left_alone():
    hours = np.arange(24)
    runs = runs_at(hours, np.where((hours >= 9) & (hours <= 13), 5, 1.7))
    assert advice(history_of("ingest", "0 * * * *", runs)) == {}


def test_the_demos_failing_hour_moves_and_no_run_is_dropped():
    job = facts.BEST_HOUR
    runs = demo_job_runs(job.name)
    schedule = advice(history_of("a", job.schedule, runs))["a"].change["schedule"]
    assert schedule == "0 0-13,15-23 * * *; 30 14 * * *"
    preview = what_if(runs, Timing(job.schedule), Timing(schedule), "job", START)
    assert (preview.today.fires, preview.after.fires, len(preview.removed)) == (720, 720, 30)
    slots = score_slots(runs)
    assert (slots[0].hour, slots[-1].hour) == (facts.GOOD_HOUR, facts.BAD_HOUR)
    assert any("05:00 is better" in text for text in hour_insights(runs, slots))


@pytest.mark.parametrize(("slow_from", "is_blamed"), [(60, True), (75, False), (40, False)])
def test_an_edit_is_blamed_if_the_trouble_began_with_it(slow_from, is_blamed):
    runs = runs_at([2], np.where(slow_from <= NIGHTS, 25, 10)[:, None])
    runs = replace(runs, version=np.where(NIGHTS >= 60, 4, 3))
    found = advice(history_of("a", "0 2 * * *", runs), part="version")
    assert [each.title for each in found.values()] == [
        "review version 4, or roll it back"
    ] * is_blamed


@pytest.mark.parametrize(
    ("minutes", "timeout_min", "title"),
    [
        (10, 12, "raise the timeout to 25m"),
        (np.linspace(5, 20, 90)[:, None], 25, "raise the timeout to 55m"),
        (10, 1440, "lower the timeout to 50m"),
        (10, 30, None),
    ],
)
def test_a_timeout_fits_the_runs(minutes, timeout_min, title):
    limits = {"timeout_us": timeout_min * MINUTE_US, "timeout_us_max": 2 * DAY_US}
    found = advice(history_of("a", "0 2 * * *", runs_at([2], minutes), **limits), part="timeout")
    assert (found["a"].title if found else None) == title


def test_a_growing_job_is_warned_before_it_overlaps_itself():
    growing = runs_at(np.arange(0, 24, 6), np.linspace(60, 270, 90)[:, None])
    steady = runs_at(np.arange(0, 24, 6), 200)
    jobs = history_of("a", "0 */6 * * *", growing), history_of("b", "0 */6 * * *", steady)
    assert advice(*jobs, part="overlap").keys() == {"a"}


def test_retries_are_recommended_if_reruns_succeed_and_the_guarantee_allows_them():
    runs = runs_at([2], failing=0.1)
    jobs = [
        history_of(
            str(may), "0 2 * * *", runs, retry_policy=RetryPolicy(max_attempts=1), may_repeat=may
        )
        for may in (True, False)
    ]
    found = advice(*(replace(job, is_repaired=runs.failed) for job in jobs), part="retry")
    assert {name: each.title for name, each in found.items()} == {
        "True": "make 3 attempts instead of 1"
    }


def test_the_reruns_of_one_outage_are_no_reason_to_retry():
    runs = replace(runs_at([2]), failed=NIGHTS // 6 == 3)
    job = history_of(
        "a", "0 2 * * *", runs, retry_policy=RetryPolicy(max_attempts=1), may_repeat=True
    )
    assert not advice(replace(job, is_repaired=runs.failed), part="retry")


def test_one_outage_is_no_reason_to_stop_retrying():
    for is_failed, titles in ((NIGHTS // 20 % 3 == 1, []), (NIGHTS % 4 == 0, ["stop retrying"])):
        runs = replace(runs_at([2]), failed=is_failed, attempts=np.where(is_failed, 3, 1))
        found = advice(history_of("a", "0 2 * * *", runs), part="retry")
        assert [each.title for each in found.values()] == titles


def test_noise_produces_no_advice():
    runs = [noise(seed) for seed in range(40)]
    jobs = [history_of(str(n), "0 * * * *", past, target="db") for n, past in enumerate(runs)]
    assert recommend(jobs) == []
    assert all(hour_insights(past, score_slots(past)) == [NO_HOUR_STANDS_OUT] for past in runs)


def test_demo_weekend_pattern_is_reported():
    (insight,) = weekend_insights(demo_job_runs(facts.WEEKEND.name))
    assert "0.33 times as long as on working days (624 runs)" in insight


@pytest.mark.parametrize("first", [0, 90])
def test_a_bad_hour_is_reported_only_while_it_lasts(first):
    days = np.arange(180)
    is_slow = ((days >= first) & (days < first + 90))[:, None] & (np.arange(24) == 14)
    runs = runs_at(np.arange(24), np.where(is_slow, 3, 1), days=days)
    current = "14:00 is worse than the other hours (180 runs)."
    assert hour_insights(runs, score_slots(runs)) == [current if first else NO_HOUR_STANDS_OUT]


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
