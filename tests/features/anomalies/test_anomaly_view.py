"""Tests of the view that each kind of anomaly is shown in."""

from datetime import UTC, datetime, timedelta

import pytest

from pages.anomalies.anomaly_view import anomaly_view
from pages.anomalies.wording import failing_hour

AT = datetime(2026, 6, 1, 12, tzinfo=UTC)
OUTLIER = {
    "id": "fin_1",
    "job_id": "job_1",
    "namespace": "shop",
    "timezone": "Asia/Tokyo",
    "detector": "duration_outlier",
    "signal": "duration",
    "evidence": "slow",
    "unit": "ms",
    "first_at": AT.isoformat(),
    "last_at": AT.isoformat(),
    "value": 9,
    "low": 1,
    "high": 2,
}


def view_of(every=timedelta(minutes=5), ended_at=None, **fields):
    times = [(AT + every * number).isoformat() for number in range(3)]
    return anomaly_view(OUTLIER | fields, times, AT + timedelta(days=12), "UTC", ended_at)


@pytest.mark.parametrize(
    ("fields", "measure", "high"),
    [
        ({}, "duration", 2),
        ({"signal": "metric", "metric": "lag_seconds", "unit": "s"}, "metric:lag_seconds", 2000),
        ({"signal": "failures", "unit": "share", "high": 0.3}, "failure_rate", 0.3),
        ({"signal": "failures", "unit": "jobs", "group_id": "g"}, "failure_rate", None),
        ({"signal": "failures", "members": [{"job_id": "job_2"}]}, "failures", None),
        ({"signal": "cadence", "unit": "s"}, "runs", None),
        ({"signal": "mixed", "unit": "sigma"}, "duration", None),
        ({"members": [{"job_id": f"job_{n}"} for n in range(101)]}, "duration", None),
    ],
)
def test_a_range_is_shown_only_in_the_unit_of_the_chart(fields, measure, high):
    spec, mark = view_of(**fields)
    assert (spec.view.measure, mark.high) == (measure, high)


def test_the_period_has_earlier_runs_of_a_weekly_job_and_no_future():
    period = view_of(timedelta(weeks=1))[0].period
    assert (period.start, period.until) == (AT - timedelta(weeks=30), None)


def test_the_period_has_the_start_of_a_gap_and_the_end_of_a_slow_run():
    day = timedelta(days=1)
    assert view_of(detector="cadence", signal="cadence", value=86_400)[0].period.start < AT - day
    assert view_of(value=86_400_000)[0].period.end > AT + day


def test_a_failing_hour_is_shown_in_the_zone_of_its_job():
    spec, _ = view_of(detector="failing_hour", signal="failures")
    assert (spec.view.by, spec.period.zone) == ("hour", "Asia/Tokyo")


@pytest.mark.parametrize(("zone", "hour"), [("Asia/Tokyo", "18:00"), ("UTC", "")])
def test_a_failing_hour_is_named_only_in_the_present_zone_of_its_job(zone, hour):
    evidence = f"18:00 to 19:00 {zone}: 34 of 86 runs failed"
    assert failing_hour(OUTLIER | {"detector": "failing_hour", "evidence": evidence}) == hour


def test_a_backfilled_run_is_marked_where_it_ended():
    assert view_of(ended_at="2026-06-09T00:00:00Z")[1].end.startswith("2026-06-09")


@pytest.mark.parametrize("signal", ["cadence", "failures"])
def test_a_shared_anomaly_without_members_shows_the_jobs_of_its_namespace(signal):
    view = view_of(signal=signal, unit="jobs", namespace="shop")[0].view
    assert (view.jobs, view.namespace, view.by) == ([], "shop", "job")
