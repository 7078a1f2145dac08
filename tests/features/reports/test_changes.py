"""The weekly report lists the changes that chance does not explain, as the detectors do."""

import numpy as np
import pandas as pd
import pytest

from analytics.models.detectors.failure_spike import STREAK_CHANCE_MAX
from analytics.models.scale import DURATIONS
from analytics.stats.compare import chance_of_more
from app.features.sql.saved_queries import built_in_query
from tests.kit.chart_history import ChartHistory

PREVIOUS, SINCE, UNTIL = pd.date_range("2027-03-01", periods=3, freq="7D")


def week(job, start, count, failed=0, duration_ms=60_000, trigger="schedule"):
    """Return evenly spaced runs, of which the first `failed` fail."""
    ended = pd.date_range(start, start + (SINCE - PREVIOUS), count + 1)[:-1]
    status = np.where(np.arange(count) < failed, "failed", "success")
    runs = {"completed_at": ended, "d": ended.date, "status": status}
    names = {"job_id": job, "job_name": job, "namespace": "shop", "trigger": trigger, "reason": ""}
    return pd.DataFrame(runs | names | {"duration_ms": duration_ms})


@pytest.fixture(scope="module")
def query():
    history = ChartHistory()

    def run(name, **tables):
        sql = built_in_query(name).spec.sql
        for parameter, time in {"previous": PREVIOUS, "since": SINCE, "until": UNTIL}.items():
            sql = sql.replace(f"${parameter}", f"TIMESTAMPTZ '{time}'")
        return [
            (job.removeprefix("shop/"), *rest) for job, *rest in history.fill(**tables).run(sql)
        ]

    return run


@pytest.fixture
def changes(query):
    return lambda *weeks: dict(
        row[:2] for row in query("changes-by-job", executions=pd.concat(weeks))
    )


@pytest.fixture
def changed_metrics(query):
    """Return the changes of daily jobs, given the 14 values that each has reported."""

    def of(values):
        runs = pd.concat(week(job, start, 7) for job in values for start in (PREVIOUS, SINCE))
        runs["id"] = [*map(str, range(len(runs)))]
        reported = {"execution_id": runs.id, "d": runs.d, "name": "rows"}
        metrics = pd.DataFrame(reported | {"value": np.concatenate([*values.values()])})
        rows = query("changed-metrics", executions=runs, run_metrics=metrics)
        return {job: change for job, _, change, *_ in rows}

    return of


def test_each_change_is_named(changes):
    expected = {  # the runs, failures and duration of each week
        "Started failing": [(168, 0), (168, 12)],
        "Fails more often": [(168, 4), (168, 30)],
        "Stopped running": [(7, 0)],
        "Slower": [(7, 0), (7, 0, 60_000 * DURATIONS.level_rise)],
        "Failed 3 times": [(7, 0), (7, 3)],
        "Failed once": [(7, 0), (7, 1)],
        "Stopped failing": [(7, 7), (7, 0)],
        "Faster": [(7, 0), (7, 0, 60_000 / DURATIONS.level_fall)],
    }
    unchanged = {
        "hourly": [(168, 0), (168, 2)],
        "recovered": [(7, 1), (7, 0)],
        "monthly": [(1, 0)],
        "jitter": [(168, 0, 100), (168, 0, 300)],
        "slightly slower": [(168, 0), (168, 0, 59_000 * DURATIONS.level_rise)],
        "backfilled": [(7, 0), (7, 0)],
    }
    weeks = [
        week(job, start, *figures)
        for job, both in (expected | unchanged).items()
        for start, figures in zip((PREVIOUS, SINCE), both, strict=False)
    ]
    weeks += [week("Started running", SINCE, 7), week("backfilled", SINCE, 30, 20, 1, "backfill")]
    assert [*changes(*weeks).items()] == [(name, name) for name in (*expected, "Started running")]


def test_failures_are_judged_like_the_detectors_do(changes):
    cases = {f"{old} {new}": (old, new) for old in (0, 1, 5) for new in range(7, 24, 2)}
    weeks = [
        week(job, start, 48, failed)
        for job, failures in cases.items()
        for start, failed in zip((PREVIOUS, SINCE), failures, strict=True)
    ]
    assert changes(*weeks).keys() == {
        job
        for job, (old, new) in cases.items()
        if chance_of_more(new, 48, old, 48) <= STREAK_CHANCE_MAX
    }


def test_steady_jobs_hardly_ever_change(changes, size):
    rng, weeks, jobs = np.random.default_rng(0), [], size(quick=20, full=600)
    for job in range(jobs):
        count, rate = rng.choice([1, 7, 14, 168]), rng.choice([0.005, 0.02, 0.1])
        spread = rng.choice([0.1, 0.3, 0.8])
        weeks += [
            week(
                str(job), start, count, rng.binomial(count, rate), rng.lognormal(11, spread, count)
            )
            for start in (PREVIOUS, SINCE)
        ]
    claims = [change for change in changes(*weeks).values() if not change.startswith("Failed")]
    assert len(claims) <= jobs / 200


def test_each_change_of_a_metric_is_named(changed_metrics):
    usual, few = np.array([100, 120, 90, 110, 105, 95, 115]), [3, 1, 5, 2, 4, 3, 2]
    changed = {
        "Rose": [*usual, *2 * usual],
        "Fell": [*usual, *usual / 2],
        "Dropped to zero": [*[1] * 13, 0],
    }
    by_chance = {"zero": [*few, *few[:-1], 0], "more": [*few, 3, 5, 2, 6, 5, 1, 7]}
    assert changed_metrics(changed | by_chance) == {name: name for name in changed}


def test_small_counts_hardly_ever_change(changed_metrics, size):
    rng, jobs = np.random.default_rng(0), size(quick=20, full=600)
    values = {str(job): rng.poisson(rng.choice([0.5, 3, 8]), 14) for job in range(jobs)}
    assert len(changed_metrics(values)) <= jobs / 100


@pytest.mark.parametrize(("fired", "is_listed"), [(PREVIOUS, True), (UNTIL, False)])
def test_only_a_success_that_is_not_for_an_earlier_day_ends_a_streak(query, fired, is_listed):
    runs = week("fx", SINCE, 3, failed=2).assign(status=["failed", "failed", "success"])
    runs["scheduled_time"] = [*runs.completed_at[:2], fired]
    assert bool(query("needs-action", executions=runs)) is is_listed
