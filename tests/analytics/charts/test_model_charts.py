"""Tests of the charts of forecasts and detectors."""

import pytest

from analytics.charts.model_charts import calibration_chart, detector_chart, load_chart
from analytics.charts.plot import plot
from app.console.widgets.descriptions import report_chart

ZONE = "America/New_York"
SUMMER, WINTER = "2026-11-01T05:30:00Z", "2026-11-01T06:30:00Z"
"""Both are 01:30 in New York."""


def load():
    points = [{"at": at, "mean": 2, "low": 1, "high": 3} for at in (SUMMER, WINTER)]
    history = [{"at": SUMMER, "value": 4}]
    return load_chart({"unit": "runs", "history": history, "points": points}, ZONE)


def gaps():
    numbers = {"value": 9, "expected": 3, "low": None, "high": 6}
    runs = [{"scheduled_time": at, "flagged": at == WINTER, **numbers} for at in (SUMMER, WINTER)]
    data = {"job_id": "job_1", "detector": "cadence", "unit": "s", "runs": runs}
    return detector_chart(data | {"deploys": [runs[1] | {"version": 2}]}, "Gaps", ZONE)[0]


@pytest.mark.parametrize("chart", [load, gaps])
def test_a_repeated_hour_is_drawn_as_two_hours(chart):
    assert [label[11:16] for label in chart().labels] == ["01:30", "02:30"]
    assert "EDT" in plot(chart())["layout"]["xaxis"]["title"]["text"]


def test_a_forecast_follows_the_history_and_names_its_interval():
    assert load().series == {"actual": (4, None), "expected": (None, 2)}
    assert plot(load())["data"][-1]["hovertext"][1].endswith("90% interval: 1.00 to 3.00")


def test_unusual_runs_are_described_in_their_unit():
    assert report_chart(gaps()).endswith("unusual: 1, at most 9.0 s")


def test_calibration_has_a_dot_for_each_group():
    numbers = {"predicted": [0.1], "observed": [0.2], "runs": [30.0]}
    chart = calibration_chart({f"reliability_{name}": own for name, own in numbers.items()})
    dots = plot(chart)["data"][0]
    assert (dots["x"], dots["y"]) == ([0.1], [0.2])
