"""Tests that figures are valid for Plotly."""

from __future__ import annotations

from typing import Any

import msgspec
import plotly.graph_objects as go
import pytest

from analytics.charts import figures, units
from analytics.charts.parts import Figure
from analytics.charts.plot import plot
from analytics.reports.document import Chart


def test_batch_timeline_has_one_bar_per_run() -> None:
    def end(job: str, begins: str, p50: str, p90: str, fires: int = 1) -> dict[str, Any]:
        times = {"begins": begins, "p50": p50, "p90": p90}
        return {"job_name": job, "namespace": "ops", "fires": fires, **times}

    ends = [
        end("load", "2026-12-18T01:00:00Z", "2026-12-18T01:30:00Z", "2026-12-18T02:00:00Z"),
        end("mail", "2026-12-18T02:00:00Z", "2026-12-18T02:10:00Z", "2026-12-18T02:20:00Z", 2),
    ]
    figure = figures.batch_timeline(ends, "UTC", by="2026-12-18T06:00:00Z")
    go.Figure(figure)
    median, ninety = figure["data"]
    assert median["y"] == ["load (ops)", "mail (ops, 2 runs)"]
    assert median["x"] == [30 * 60_000, 10 * 60_000]
    assert [base[11:16] for base in ninety["base"]] == ["01:30", "02:10"]
    twice = figures.batch_timeline([ends[1] | {"runs": ends}], "UTC")["data"][0]
    assert (twice["y"], twice["x"]) == (["mail (ops, 2 runs)"] * 2, median["x"])


@pytest.mark.parametrize(
    ("nanoseconds", "text"),
    [(0, "0 ms"), (999_000, "0.999 ms"), (90e9, "90 s"), (3600e9, "60 min")],
)
def test_duration_is_formatted_in_a_suitable_unit(nanoseconds: float, text: str) -> None:
    assert units.duration(nanoseconds) == text


def report_figure(**overrides: Any) -> Figure:
    chart = {"shape": "bars", "unit": "count", "labels": ["a"], "series": {"runs": [2.0]}}
    figure = plot(msgspec.convert({**chart, "title": "", "tones": ["calm"], **overrides}, Chart))
    go.Figure(figure)
    return figure


def test_report_chart_axes_match_its_values() -> None:
    axes = report_figure(labels=["2026-11-01", "2026-11-02"], series={"runs": [1, 2]})["layout"]
    assert (axes["xaxis"]["type"], axes["yaxis"]["dtick"]) == ("date", 1)
    assert (
        report_figure(labels=["00", "01"], series={"runs": [1, 2]})["layout"]["xaxis"]["type"]
        == "category"
    )
    spent = report_figure(unit="share", shape="line")
    assert (spent["data"][0]["type"], spent["layout"]["yaxis"]["tickformat"]) == ("scatter", ".2~%")
    took = report_figure(unit="ms", series={"p95": [300_000, None]}, labels=["a", "b"])
    assert (took["data"][0]["y"], took["layout"]["yaxis"]["ticksuffix"]) == ([5, None], " min")


def test_html_in_labels_is_escaped() -> None:
    named = '<a href="http://127.0.0.1:9">load</a>'
    (trace,) = report_figure(labels=[named], series={named: [1]})["data"]
    assert "<" not in trace["name"] + trace["x"][0]
