"""Tests for forecasting when a batch of jobs finishes."""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from analytics.models.batch_finish import SAMPLED_RUNS, BatchFinish, BatchJob, batch_finish
from analytics.models.batch_fires import runs_all_day
from analytics.models.batch_skips import SkipRule
from analytics.models.runs import Runs
from engine.model.jobs.dependencies import Condition, Dependencies
from engine.timing.parse import Timing, schedule_of
from tests.kit.runs import MINUTE_US, MONDAY_US, noise
from tests.kit.sizes import fewer_examples

NIGHT = MONDAY_US + 30 * 86_400_000_000 + 120 * MINUTE_US


def job(name: str, minutes: float, *, fires: int = 1, runs: int = 40, **how: Any) -> BatchJob:
    """Return a job that has taken about `minutes` at 02:00 each day.

    It is due `fires` times, one minute apart.
    """
    chance = np.random.default_rng(len(name))
    times_us = MONDAY_US + 120 * MINUTE_US + 86_400_000_000 * np.arange(runs, dtype=np.int64)
    took = 60_000 * minutes * chance.lognormal(0, 0.1, runs)
    due = [NIGHT + number * MINUTE_US for number in range(fires)]
    past = Runs.of_values(times_us, took)
    return BatchJob(job_id=name, fires=due, count=fires, runs=past, **how)


def finish(*jobs: BatchJob, by_us: int | None = None) -> BatchFinish:
    result = batch_finish(jobs, seed=1, by_us=by_us)
    assert result is not None
    return result


def minutes(time_us: int) -> float:
    return (time_us - NIGHT) / MINUTE_US


def test_slowest_job_determines_the_finish() -> None:
    result = finish(job("fast", 5), job("slow", 60))
    assert [decider.job_id for decider in result.deciders] == ["slow"]
    assert result.deciders[0].share == 1.0
    assert 55 < minutes(result.p50) < 65
    assert result.p50 < result.p90


def test_each_run_has_its_own_span_unless_it_is_skipped() -> None:
    (short,) = finish(job("short", 0.25, fires=3)).ends
    assert [minutes(run.begins) for run in short.runs] == [0, 1, 2]
    assert all(run.begins < run.p50 < run.p90 < run.begins + MINUTE_US for run in short.runs)
    (overlapping,) = finish(job("long", 30, fires=3)).ends
    assert len(overlapping.runs) == 1


def test_two_equal_jobs_both_determine_the_finish_and_end_later_than_one() -> None:
    both = finish(job("one", 30), job("other", 30))
    assert sum(decider.share for decider in both.deciders) == 1.0
    assert all(0.2 < decider.share < 0.8 for decider in both.deciders)
    assert both.p50 > finish(job("one", 30)).p50


def test_job_starts_after_its_dependencies_finish() -> None:
    load, check = job("load", 60), job("check", 20, after=("load",))
    report = job("report", 5, after=("load", "check"))
    result = finish(report, check, load)
    assert 80 < minutes(result.p50) < 90
    assert [decider.job_id for decider in result.deciders] == ["report"]
    waited = np.full(len(report.runs), 80 * 60_000.0)
    late = replace(report, runs=replace(report.runs, lateness_ms=waited))
    assert minutes(finish(late, check, load).p50) < 90, "it was late since it waited"
    assert minutes(finish(late).p50) > 80, "those are not in this batch"


def test_job_with_an_any_condition_starts_after_its_first_dependency() -> None:
    report = job("report", 5, after=("fast", "slower"), waits_for_all=False)
    upstream = [job("fast", 20, is_member=False), job("slower", 90, is_member=False)]
    result = finish(report, *upstream)
    assert 22 < minutes(result.p50) < 28
    assert [(end.job_id, round(minutes(end.begins), -1)) for end in result.ends] == [("report", 20)]


def test_job_waits_for_a_run_that_began_before_the_window() -> None:
    load = job("load", 100, fires=0, awaited_fires=[NIGHT - 60 * MINUTE_US])
    result = finish(job("report", 5, after=("load",)), load)
    assert 40 < minutes(result.p50) < 50
    assert result.jobs == 1


def test_job_that_slowed_down_is_forecast_at_its_new_level() -> None:
    work = job("work", 20, runs=150)
    work.runs.duration_ms[-12:] *= 5
    result = finish(work, by_us=NIGHT + 60 * MINUTE_US)
    assert result.by_share == 0.0
    assert 75 < minutes(result.p5) < 100 < minutes(result.p95) < 130
    assert result.shifts["work"].startswith("durations changed from ")


def test_shift_of_a_frequent_job_is_found_in_its_hourly_history() -> None:
    past = noise(1, 96 * 30, fails=0)
    past.duration_ms[-96:] *= 60
    work = replace(job("work", 1), runs=past.only(slice(-SAMPLED_RUNS, None)), hours=past)
    assert minutes(finish(work).p50) == pytest.approx(1, rel=0.2)


def test_newer_runs_count_more_than_older_ones() -> None:
    shares = []
    for slow in (slice(0, 40, 10), slice(-8, None, 2)):
        work = job("work", 20)
        work.runs.duration_ms[slow] *= 3
        shares.append(finish(work, by_us=NIGHT + 40 * MINUTE_US).by_share or 0.0)
    assert shares[1] < shares[0] - 0.04


def test_deadline_gets_a_probability() -> None:
    work = job("work", 30)
    shares = [
        finish(work, by_us=NIGHT + limit * MINUTE_US).by_share or 0.0 for limit in (10, 30, 60)
    ]
    assert shares[0] == 0.0
    assert 0.2 < shares[1] < 0.8
    assert shares[2] == 1.0


def test_fire_time_during_a_run_is_skipped_unless_overlap_is_allowed() -> None:
    exclusive = finish(job("work", 30, fires=10))
    laid = finish(job("work", 30, fires=10, forbids_overlap=False))
    assert minutes(exclusive.p50) < 34
    assert minutes(laid.p50) > 36


def test_each_job_has_its_own_start_and_end() -> None:
    result = finish(job("late", 20), job("early", 5, fires=3))
    assert [(end.job_id, end.fires) for end in result.ends] == [("early", 3), ("late", 1)]
    assert all(end.begins == NIGHT and end.begins < end.p50 < end.p90 for end in result.ends)


@pytest.mark.parametrize(
    ("text", "steady"),
    [
        ("@every 10s", True),
        ("20 */2 * * *", True),
        ("0 * * * 1", True),
        ("0 2 * * *", False),
        ("*/5 1-4 * * *", False),
        ("0 9-17 * * *", False),
        ("@at 2026-01-01T00:00:00Z", False),
    ],
)
def test_schedule_firing_in_each_quarter_of_a_day_runs_all_day(text: str, steady: bool) -> None:
    fires = schedule_of(Timing(text=text), "job")
    assert runs_all_day(fires, NIGHT + 17 * 60 * MINUTE_US) is steady


def test_jobs_with_few_runs_are_listed_as_unknown() -> None:
    assert batch_finish([job("fresh", 5, runs=9)], seed=1) is None
    assert batch_finish([], seed=1) is None
    assert finish(job("known", 5), job("fresh", 500, runs=9)).unknown == ("fresh",)


@fewer_examples()
@given(st.lists(st.floats(1, 300), min_size=1, max_size=6))
def test_more_jobs_never_end_earlier(lengths: list[float]) -> None:
    jobs = [job(f"job-{'x' * number}", length) for number, length in enumerate(lengths)]
    ends = [finish(*jobs[: size + 1]).p90 for size in range(len(jobs))]
    slack = MINUTE_US  # allows for different random samples
    assert all(later >= earlier - slack for earlier, later in pairwise(ends))


@pytest.mark.parametrize("is_monthly", [False, True])
def test_slow_weekday_or_month_end_is_forecast_only_on_that_day(is_monthly: bool) -> None:
    work = job("work", 10, runs=200)
    days = (work.runs.at_us // 86_400_000_000 + 1).astype("datetime64[D]")
    is_slow = days == days.astype("datetime64[M]") if is_monthly else np.arange(200) % 7 == 0
    work.runs.duration_ms[is_slow] *= 4
    past = work.runs.only(slice(150))
    for chosen, expected in ((is_slow, 40), (~is_slow, 10)):
        fire = int(work.runs.at_us[150:][chosen[150:]][0])
        result = finish(replace(work, runs=past, fires=[fire]))
        assert (result.p50 - fire) / MINUTE_US == pytest.approx(expected, rel=0.2)


@pytest.mark.parametrize(
    ("condition", "timeout", "failures", "skips"),
    [
        (Condition.ALL_SUCCESS, 600, 0, (0, 0)),
        (Condition.ALL_SUCCESS, 30, 0, (0, 1)),
        (Condition.ALL_SUCCESS, 600, 5, (0.8, 0)),
        (Condition.ANY_SUCCESS, 600, 5, (0.8, 0)),
        (Condition.ALL_COMPLETE, 600, 5, (0, 0)),
    ],
)
def test_run_that_its_dependency_prevents_misses_the_deadline(
    condition: Condition, timeout: int, failures: int, skips: tuple[float, float]
) -> None:
    load = job("load", 60, is_member=False)
    load.runs.failed[40 - failures :] = True
    rule = SkipRule(
        Dependencies(depends_on=("load",), condition=condition, timeout_us=timeout * MINUTE_US)
    )
    report = job("report", 5, after=("load",), skip_rule=rule)
    result = finish(load, report, by_us=NIGHT + 600 * MINUTE_US)
    assert tuple(result.skips["report"]) == pytest.approx(skips, abs=0.03)
    assert result.by_share == pytest.approx(1 - sum(skips), abs=0.03)
