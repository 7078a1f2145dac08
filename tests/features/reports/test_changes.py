"""The weekly report lists the changes that anomaly detection has found, and new failures."""

from dataclasses import asdict, replace

import numpy as np
import pandas as pd
import pytest

from analytics.anomaly_detection import watch
from analytics.models.detectors.failure_spike import STREAK_CHANCE_MAX
from analytics.models.runs import Runs
from analytics.stats.compare import chance_of_more
from app.features.sql.saved_queries import built_in_query
from engine.core.clock import DAY_US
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


NO_FINDINGS = pd.DataFrame({"id": pd.Series(dtype=str)})


@pytest.fixture
def changes(query):
    return lambda *weeks: dict(
        row[:2]
        for row in query("changes-by-job", executions=pd.concat(weeks), findings=NO_FINDINGS)
    )


@pytest.fixture
def detected_changes(query):
    """Return the report's changes for daily jobs, given the measures of each up to its end."""

    def of(jobs, is_detection_on=True):
        runs, values, findings = [], [], [NO_FINDINGS]
        for job, measures in jobs.items():
            days = pd.date_range(end=UNTIL, periods=len(measures["rows"]) + 1)[:-1]
            ids = [f"{job} {day}" for day in days]
            own = pd.concat(week(job, start, 7) for start in (PREVIOUS, SINCE))
            durations = measures.pop("duration", np.full(len(days), 60_000.0))
            runs.append(own.assign(id=ids[-14:], duration_ms=durations[-14:]))
            at_us = days.as_unit("us").asi8
            metrics = []
            for name, numbers in measures.items():
                reported = pd.DataFrame({"execution_id": ids, "d": days.date, "value": numbers})
                values.append(reported.dropna().assign(name=name))
                series = replace(Runs.of_values(at_us, np.array(numbers, float)), metric=name)
                metrics.append((series.only(series.succeeded),) * 2)
            own = Runs.of_values(at_us, durations)
            found = watch(
                job, own, at_us[-1], metrics=metrics, replayed_since_us=at_us[-7] - DAY_US
            )
            findings += map(finding_row, found if is_detection_on else ())
        tables = {"executions": runs, "run_metrics": values, "findings": findings}
        tables = {name: pd.concat(frames) for name, frames in tables.items()}
        claims = {job: change for job, change, *_ in query("changes-by-job", **tables)}
        return claims | {job: change for job, _, change, *_ in query("changed-metrics", **tables)}

    return of


def finding_row(finding):
    names = [
        "id",
        "job_id",
        "detector",
        "signal",
        "metric",
        "runs",
        "score",
        "value",
        "low",
        "high",
    ]
    first, last = pd.to_datetime([finding.first_us, finding.last_us], unit="us")
    times = {"first_at": first, "last_at": last, "recorded_at": first}
    return pd.DataFrame([asdict(finding)])[names].assign(**times)


def test_each_change_is_named(changes):
    expected = {  # the runs, failures and duration of each week
        "Started failing": [(168, 0), (168, 12)],
        "Fails more often": [(168, 4), (168, 30)],
        "Stopped running": [(7, 0)],
        "Failed 3 times": [(7, 0), (7, 3)],
        "Failed once": [(7, 0), (7, 1)],
        "Stopped failing": [(7, 7), (7, 0)],
    }
    unchanged = {
        "hourly": [(168, 0), (168, 2)],
        "recovered": [(7, 1), (7, 0)],
        "monthly": [(1, 0)],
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


def test_each_change_of_a_measure_is_named(detected_changes):
    usual = np.round(np.random.default_rng(1).normal(1000, 20, 63))
    is_new = np.arange(63) >= 57
    changed = {
        "Rose": {"rows": usual * np.where(is_new, 2, 1)},
        "Fell": {"rows": usual, "auc": usual * np.where(is_new, 0.00066, 0.00091)},
        "Dropped to zero": {"rows": [*usual[:-1], 0]},
        "Stopped moving": {"rows": np.where(is_new, 1001, usual)},
        "No longer reported": {"rows": np.where(is_new, np.nan, usual)},
        "Slower": {"rows": usual, "duration": usual * np.where(is_new, 90, 60)},
        "Faster": {"rows": usual, "duration": usual * np.where(is_new, 20, 60)},
    }
    slow_once = {"rows": usual, "duration": np.append(60 * usual[:-1], 300_000)}
    assert detected_changes(changed | {"slow once": slow_once}) == {name: name for name in changed}


def test_a_plain_shift_is_reported_without_anomaly_detection(detected_changes):
    usual = np.round(np.random.default_rng(1).normal(1000, 20, 14))
    is_new = np.arange(14) >= 8
    changed = {
        "Rose": {"rows": usual * np.where(is_new, 2, 1)},
        "Fell": {"rows": usual, "errors": np.where(is_new, 1, 3)},
        "Dropped to zero": {"rows": [*usual[:-1], 0]},
        "Slower": {"rows": usual, "duration": usual * np.where(is_new, 180, 60)},
        "Faster": {"rows": usual, "duration": usual * np.where(is_new, 20, 60)},
    }
    chance = {"rows": usual, "rejected": [1, 1, 2, 1, 3, 1, 1, 2, 2, 1, 2, 4, 2, 0]}
    found = detected_changes(changed | {"chance": chance}, is_detection_on=False)
    assert found == {name: name for name in changed}


@pytest.mark.slow
def test_at_most_two_of_100_steady_jobs_change(detected_changes):
    rng, jobs = np.random.default_rng(0), {}
    for job in range(100):
        days = rng.choice([21, 63, 182])
        weekends = np.where(np.arange(days) % 7 < 5, 1, rng.choice([1, 0.4]))
        spreads = rng.choice([0.02, 0.1, 0.3], 2)
        jobs[str(job)] = {
            "duration": rng.lognormal(11, spreads[0], days),
            "rows": np.round(weekends * rng.lognormal(9, spreads[1], days)),
            "rejected": rng.poisson(rng.choice([0, 0.5, 3, 8]), days),
            "auc": rng.normal(0.85, 0.01, days),
        }
    assert len(detected_changes(jobs)) <= 2


@pytest.mark.parametrize(("fired", "is_listed"), [(PREVIOUS, True), (UNTIL, False)])
def test_only_a_success_that_is_not_for_an_earlier_day_ends_a_streak(query, fired, is_listed):
    runs = week("fx", SINCE, 3, failed=2).assign(status=["failed", "failed", "success"])
    runs["scheduled_time"] = [*runs.completed_at[:2], fired]
    assert bool(query("needs-action", executions=runs)) is is_listed
