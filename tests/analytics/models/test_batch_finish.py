"""The end of a batch: the last to end decides, deadlines have shares, few runs claim nothing."""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise
from typing import Any

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from analytics.models.batch_finish import BatchFinish, BatchJob, batch_finish
from analytics.models.batch_fires import runs_all_day
from analytics.models.runs import Runs
from engine.timing.parse import Timing, schedule_of
from tests.kit.runs import MINUTE_US, MONDAY_US

NIGHT = MONDAY_US + 30 * 86_400_000_000 + 120 * MINUTE_US


def job(name: str, minutes: float, *, fires: int = 1, runs: int = 40, **how: Any) -> BatchJob:
    """A job that took about so many minutes at two o'clock, and is due so often, a minute apart."""
    chance = np.random.default_rng(len(name))
    at = MONDAY_US + 120 * MINUTE_US + 86_400_000_000 * np.arange(runs, dtype=np.int64)
    took = 60_000 * minutes * chance.lognormal(0, 0.1, runs)
    due = [NIGHT + number * MINUTE_US for number in range(fires)]
    past = Runs.of_values(at, took)
    return BatchJob(job_id=name, fires=due, count=fires, runs=past, **how)


def finish(*jobs: BatchJob, by_us: int | None = None) -> BatchFinish:
    found = batch_finish(jobs, seed=1, by_us=by_us)
    assert found is not None
    return found


def minutes(found: int) -> float:
    return (found - NIGHT) / MINUTE_US


def test_the_slowest_decides() -> None:
    found = finish(job("fast", 5), job("slow", 60))
    assert [one.job_id for one in found.deciders] == ["slow"]
    assert found.deciders[0].share == 1.0
    assert 55 < minutes(found.p50) < 65
    assert found.p50 < found.p90


def test_two_alike_share_the_decision_and_end_later_than_one() -> None:
    both = finish(job("one", 30), job("other", 30))
    assert sum(one.share for one in both.deciders) == 1.0
    assert all(0.2 < one.share < 0.8 for one in both.deciders)
    assert both.p50 > finish(job("one", 30)).p50


def test_a_job_begins_once_those_are_over_that_it_waits_for() -> None:
    load, check = job("load", 60), job("check", 20, after=("load",))
    report = job("report", 5, after=("load", "check"))
    found = finish(report, check, load)
    assert 80 < minutes(found.p50) < 90
    assert [one.job_id for one in found.deciders] == ["report"]
    waited = np.full(len(report.runs), 80 * 60_000.0)
    late = replace(report, runs=replace(report.runs, lateness_ms=waited))
    assert minutes(finish(late, check, load).p50) < 90, "it was late since it waited"
    assert minutes(finish(late).p50) > 80, "those are not in this batch"


def test_a_deadline_has_a_share() -> None:
    work = job("work", 30)
    shares = [
        finish(work, by_us=NIGHT + limit * MINUTE_US).by_share or 0.0 for limit in (10, 30, 60)
    ]
    assert shares[0] == 0.0
    assert 0.2 < shares[1] < 0.8
    assert shares[2] == 1.0


def test_a_fire_while_it_runs_is_passed_over_unless_overlap_is_allowed() -> None:
    kept = finish(job("work", 30, fires=10))
    laid = finish(job("work", 30, fires=10, forbids_overlap=False))
    assert minutes(kept.p50) < 34
    assert minutes(laid.p50) > 36


def test_each_job_has_its_part_of_the_night() -> None:
    found = finish(job("late", 20), job("early", 5, fires=3))
    assert [(one.job_id, one.fires) for one in found.ends] == [("early", 3), ("late", 1)]
    assert all(one.begins == NIGHT and one.begins < one.p50 < one.p90 for one in found.ends)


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
def test_what_fires_in_each_quarter_of_a_day_runs_all_day_long(text: str, steady: bool) -> None:
    fires = schedule_of(Timing(text=text), "job")
    assert runs_all_day(fires, NIGHT + 17 * 60 * MINUTE_US) is steady


def test_few_runs_are_named_and_claim_nothing() -> None:
    assert batch_finish([job("fresh", 5, runs=9)], seed=1) is None
    assert batch_finish([], seed=1) is None
    assert finish(job("known", 5), job("fresh", 500, runs=9)).unknown == ("fresh",)


@settings(max_examples=30, deadline=None)
@given(st.lists(st.floats(1, 300), min_size=1, max_size=6))
def test_more_jobs_never_end_earlier(lengths: list[float]) -> None:
    jobs = [job(f"job-{'x' * number}", length) for number, length in enumerate(lengths)]
    ends = [finish(*jobs[: size + 1]).p90 for size in range(len(jobs))]
    slack = MINUTE_US  # other draws
    assert all(later >= earlier - slack for earlier, later in pairwise(ends))
