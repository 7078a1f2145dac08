"""Tests for savings suggestions, which are validated on held-out history."""

from __future__ import annotations

import numpy as np

from analytics.cost.savings import (
    RunOutcomeCounts,
    always_failing_savings,
    better_slot,
    fewer_retries,
)
from analytics.demo import facts
from engine.history.queries.costs import CostSums
from engine.model.jobs.job import RetryPolicy
from engine.timing.parse import Timing
from tests.kit.past import DAY_US, HOUR_US, START, demo_job_runs, make_runs

POLICY = RetryPolicy(max_attempts=3)
COST = CostSums(runs=400, compute=900, retries=600)


def test_retries_that_never_help_are_reported_as_a_saving() -> None:
    size = 400
    failed = np.arange(size) % 4 == 0
    runs = make_runs(
        START + np.arange(size) * HOUR_US,
        np.full(size, 1_000.0),
        failed,
        attempts=np.where(failed, 3, 1),
    )
    saving = fewer_retries("a", runs, POLICY, COST)
    assert saving is not None
    assert saving.amount == 600
    assert saving.summary.endswith("1 instead of 3 are enough")
    cured = make_runs(
        START + np.arange(size) * HOUR_US,
        np.full(size, 1_000.0),
        np.zeros(size, dtype=bool),
        attempts=np.where(failed, 2, 1),
    )
    assert fewer_retries("a", cured, POLICY, COST) is None


def test_returning_to_a_faster_hour_is_a_saving_but_dropping_runs_is_not() -> None:
    days = np.arange(120)
    at_us = START + days * DAY_US + np.where(days < 60, 5, 2) * HOUR_US
    runs = make_runs(at_us, np.where(days < 60, 1000, 4000) + days, days < 0)
    saving = better_slot("a", runs, Timing(text="0 2 * * *"), COST)
    assert "run at 05:00 instead of 02:00" in saving.summary
    assert COST.compute / 2 < saving.amount < COST.total
    job = facts.BEST_HOUR
    assert better_slot("a", demo_job_runs(job.name), Timing(text=job.schedule), COST) is None


def test_always_failing_jobs_are_a_saving_unless_most_recover() -> None:
    dead, mended, well = (20, 0, 20, 0), (20, 0, 20, 20), (20, 20, 20, 20)
    counts = [
        RunOutcomeCounts("a", *dead),
        RunOutcomeCounts("b", *dead),
        RunOutcomeCounts("c", *mended),
    ]
    costs = dict.fromkeys("abcd", CostSums(compute=7))
    savings = always_failing_savings([*counts, RunOutcomeCounts("d", *well)], costs)
    assert [(saving.job_id, saving.amount) for saving in savings] == [("a", 7), ("b", 7)]
    assert savings[0].tested.startswith(
        "of 3 jobs that always failed in the previous period, 1 succeeded"
    )
    often_mended = [
        RunOutcomeCounts("a", *dead),
        RunOutcomeCounts("b", *mended),
        RunOutcomeCounts("c", *mended),
    ]
    assert always_failing_savings(often_mended, costs) == []
