"""The small charts of jobs and anomalies, compared with the runs that they summarize."""

import numpy as np
import pandas as pd
import pytest

from analytics.charts.trends import anomaly_trends, job_trends
from analytics.charts.view_chart import view_chart
from engine.model.run_view import RunView
from tests.kit.chart_history import ChartHistory, period_of

PERIOD = period_of("2027-01-01", "2027-03-02", "Asia/Tokyo")
NIGHTS = pd.date_range("2027-01-01 20:00", periods=59)
"""In Tokyo, each is on the following day."""
NEW = np.arange(59) >= 50
DURATIONS = {
    "short": np.full(59, 1e3),
    "long": np.full(59, 9e5),
    "slower": np.where(NEW, 3e4, 1e4),
    "faster": np.where(NEW, 1e4, 6e4),
    "recovered": np.where(np.isin(np.arange(59), (20, 21, 22)), 5e4, 2e4),
}
ANOMALIES = {  # the first and last night, the value and the state
    "faster": (50, 58, 1e4, "open"),
    "slower": (50, 58, 3e4, "open"),
    "recovered": (20, 22, 5e4, "resolved"),
}


@pytest.fixture(scope="module")
def run():
    common = {"namespace": "shop", "trigger": "schedule", "reason": "", "d": NIGHTS.date}
    runs = pd.concat(
        pd.DataFrame(
            common
            | {"job_id": job, "job_name": job, "completed_at": NIGHTS, "duration_ms": durations}
            | {"status": np.where((np.arange(59) == 58) & (job == "long"), "failed", "success")}
        )
        for job, durations in DURATIONS.items()
    )
    findings = pd.DataFrame(
        {"id": job, "job_id": job, "job_name": job, "namespace": "shop", "state": state}
        | {"detector": "lasting_change", "signal": "duration", "score": value, "value": value}
        | {"low": DURATIONS[job][0], "high": DURATIONS[job][0], "runs": last - first + 1}
        | {"first_at": NIGHTS[first], "last_at": NIGHTS[last]}
        for job, (first, last, value, state) in ANOMALIES.items()
    )
    return ChartHistory().fill(executions=runs, findings=findings).run


def test_jobs_are_ranked_by_change_and_then_by_value(run):
    found = job_trends(run, RunView(), PERIOD)
    order = ["slower", "faster", "recovered", "long", "short"]
    assert ([trend.job_id for trend in found.trends], found.jobs, found.changed) == (order, 5, 3)
    slower, _, recovered, long, _ = found.trends
    assert (slower.before, slower.value, slower.usual) == (1e4, 3e4, [1e4, 1e4])
    assert (slower.since, slower.until) == ("2027-02-21T00:00:00", None)
    assert (recovered.value, recovered.until) == (5e4, "2027-01-24T00:00:00")
    assert (long.anomaly_id, len(long.values)) == ("", 58)  # its failed run has no duration


def test_top_limits_the_charts_but_not_the_counts(run):
    found = job_trends(run, RunView(top=2, interval="week"), PERIOD)
    assert ([len(trend.values) for trend in found.trends], found.jobs) == ([10, 10], 5)


def test_an_anomaly_of_another_measure_is_no_change(run):
    assert job_trends(run, RunView(measure="runs"), PERIOD).changed == 0


def test_anomalies_keep_their_order_and_unknown_ones_are_left_out(run):
    trends = anomaly_trends(run, ["faster", "it's gone", "slower"], PERIOD.until_us, "UTC")
    assert [(trend.anomaly_id, trend.before, trend.value) for trend in trends] == [
        ("faster", 6e4, 1e4),
        ("slower", 1e4, 3e4),
    ]
    assert anomaly_trends(run, [], PERIOD.until_us, "UTC") == []


def test_a_full_chart_takes_a_top_and_a_scale(run):
    chart = view_chart(run, RunView(by="job", top=2, scale="log"), PERIOD).content
    assert ([*chart.series], chart.is_logarithmic) == (
        ["shop/long", "shop/faster", "(others)"],
        True,
    )
    assert not view_chart(run, RunView(scale="linear"), PERIOD).content.is_logarithmic
