"""Compares the aggregated points of charts with pandas, also across clock changes."""

import numpy as np
import pandas as pd
import pytest
from plotly.graph_objects import Figure

from analytics.charts.aggregation import DOT_COLUMNS, DOT_ROWS
from analytics.charts.plot import plot
from analytics.charts.selecting import cell_selection, dot_selection
from analytics.charts.spec import OTHERS
from analytics.charts.view_chart import view_chart
from app.features.explore.schemas import RunSelection
from app.features.explore.selection import selected_runs
from engine.model.run_view import RunView
from tests.kit.chart_history import ChartHistory, period_of, random_runs

PERIODS = [
    period_of("2026-10-10", "2026-11-09", "Europe/Berlin"),
    period_of("2026-03-06 13:07", "2026-03-10 09:00", "America/New_York"),
    period_of("2026-01-01", "2026-12-01", "Australia/Lord_Howe"),
    period_of("2026-05-01 10:00", "2026-05-01 12:00", "Asia/Kathmandu"),
]
STATISTICS = {
    "median": "median",
    "mean": "mean",
    "max": "max",
    "total": "sum",
    "p95": lambda values: values.quantile(0.95),
}


@pytest.fixture(scope="module")
def history():
    return ChartHistory()


def generate(history, period, count=3000, jobs=3):
    """Fill the history, and return the runs of a period and of the one before it."""
    rng = np.random.default_rng(period.since_us)
    runs = random_runs(rng, count, period.previous_us, period.until_us + 10**9, jobs)
    history.fill(executions=runs)
    for name, column in (("end", "completed_at"), ("start", "started_at")):
        runs[name] = (
            runs[column].dt.tz_localize("UTC").dt.tz_convert(period.zone).dt.tz_localize(None)
        )
    since, until = pd.to_datetime([period.since_us, period.until_us], unit="us")
    return runs[runs.completed_at.between(since, until, "left")], runs[runs.completed_at < since]


def draw(history, period, **view):
    chart = view_chart(history.run, RunView(**view), period).content
    Figure(plot(chart))  # validates it
    return chart


def values(chart, column):
    return {x: y for x, y in zip(chart.labels, column, strict=True) if y is not None}


def by_interval(runs, chart):
    monday = pd.Timestamp("2000-01-03")
    starts = monday + (runs.end - monday).dt.floor(f"{chart.step_s}s")
    return runs.groupby(starts.dt.strftime("%Y-%m-%dT%H:%M:%S")).duration_ms


@pytest.mark.parametrize("period", PERIODS)
def test_series_and_bands(history, period):
    runs, before = generate(history, period)
    for statistic, function in STATISTICS.items():
        chart = draw(history, period, statistic=statistic)
        expected = by_interval(runs, chart).agg(function).to_dict()
        assert values(chart, chart.series[statistic]) == pytest.approx(expected)
    chart = draw(history, period, previous=True)
    wide, narrow = chart.bands
    for share, column in {
        0.05: wide.low,
        0.25: narrow.low,
        0.75: narrow.high,
        0.95: wide.high,
    }.items():
        assert values(chart, column) == pytest.approx(
            by_interval(runs, chart).quantile(share).to_dict()
        )
    shifted = before.assign(
        end=before.end + (period.position(period.since_us) - period.position(period.previous_us))
    )
    assert values(chart, chart.series["previous period"]) == pytest.approx(
        by_interval(shifted, chart).median().to_dict()
    )


@pytest.mark.parametrize(("jobs", "joins_runs"), [(1, True), (2, False)])
def test_a_line_joins_the_runs_of_one_nightly_job(history, jobs, joins_runs):
    period = period_of("2026-12-01", "2027-01-01")
    runs = random_runs(np.random.default_rng(1), 31, period.since_us, period.until_us, jobs)
    runs["completed_at"] = pd.date_range("2026-12-01 02:00", periods=31)
    chart = draw(history.fill(executions=runs), period)
    assert chart.joins_runs == joins_runs
    if joins_runs:
        assert chart.title == "Duration of each run"
        assert chart.series == {"median": tuple(runs.duration_ms)}
        assert set(chart.labels) == {at for dots in chart.dots for at in dots.x}


def test_the_previous_period_is_drawn_and_counted_even_if_this_one_has_no_runs(history):
    _, before = generate(history, PERIODS[0])
    history.fill(executions=before.drop(columns=["start", "end"]))
    chart = draw(history, PERIODS[0], measure="failures", previous=True)
    failures = (before.status == "failed").sum()
    assert sum(chart.series["previous period"]) == failures
    assert chart.note == f"Overall: none, compared with {failures} in the previous period."


def test_the_repeated_hour_of_one_night_is_drawn_twice(history):
    period = period_of("2026-10-25", "2026-10-26", "Europe/Berlin")
    runs, _ = generate(history, period)
    chart = draw(history, period, measure="runs")
    assert (len(chart.labels), chart.step_s, chart.x_title[:13]) == (100, 900, "times in CEST")
    assert [*chart.series["runs"]] == [*runs.resample("15min", on="completed_at").size()]


@pytest.mark.parametrize("period", PERIODS)
def test_the_other_kinds(history, period):
    runs, _ = generate(history, period)
    chart = draw(history, period, kind="distribution")
    counts, _ = np.histogram(runs.duration_ms, chart.edges)
    assert ([count or 0 for count in chart.series["runs"]], counts.sum()) == ([*counts], len(runs))

    chart = draw(history, period, kind="bars", measure="failure_rate", by="host")
    rates = (runs.status == "failed").groupby(runs.node_id).mean().to_dict()
    assert values(chart, chart.series["failure rate"]) == pytest.approx(rates)

    weeks = runs.start.dt.to_period("W").dt.start_time.dt.strftime("%Y-%m-%d")
    for kind, columns in (("heatmap", runs.start.dt.strftime("%H:00")), ("calendar", weeks)):
        chart = draw(history, period, kind=kind)
        cells = {
            (day, x): y for day, row in chart.series.items() for x, y in values(chart, row).items()
        }
        assert (
            cells
            == runs.groupby([runs.start.dt.day_name(), columns]).duration_ms.median().to_dict()
        )

    chart = draw(history, period, kind="scatter", against="lateness")
    line = np.polyval(np.polyfit(runs.lateness_ms, runs.duration_ms, 1), chart.positions())
    assert chart.series["fitted line"] == pytest.approx(line)


def test_every_failure_and_outlier_has_a_dot_beside_it(history):
    runs, _ = generate(history, PERIODS[0], count=60_000)
    others, failed = draw(history, PERIODS[0]).dots
    assert len(others.x) <= (DOT_COLUMNS + 1) * (DOT_ROWS + 1) < len(runs)
    successes = runs[runs.status == "success"].sort_values("duration_ms")
    extremes = pd.concat([successes.head(100), successes.tail(100)])
    assert (sum(others.counts), sum(failed.counts)) == (len(successes), len(runs) - len(successes))
    width, height = pd.Timedelta(days=30) / DOT_COLUMNS, runs.duration_ms.max() / DOT_ROWS
    for dots, shown in ((failed, runs[runs.status == "failed"]), (others, extremes)):
        x, y = pd.to_datetime(dots.x, format="ISO8601"), np.array(dots.y)
        for run in shown.itertuples():
            assert ((abs(x - run.end) <= width) & (abs(y - run.duration_ms) <= height)).any()


@pytest.mark.parametrize(
    "view",
    [
        {"by": "job"},
        {"kind": "bars"},
        {"kind": "heatmap", "by": "job"},
        {"kind": "calendar"},
        {"kind": "distribution", "by": "job", "measure": "duration"},
    ],
)
def test_no_group_is_dropped_and_a_point_selects_its_runs(history, view):
    runs, _ = generate(history, PERIODS[0], count=600, jobs=50)
    view = {"measure": "runs"} | view
    chart = draw(history, PERIODS[0], **view)
    assert sum(value or 0 for row in chart.series.values() for value in row) == len(runs)
    assert OTHERS in (*chart.series, *chart.labels) or view["kind"] == "calendar"
    *_, row = chart.series.values()
    largest = max(filter(None, row))
    selection = RunSelection(**cell_selection(chart, [-1], [row.index(largest)]))
    assert (
        selected_runs(history.run, RunView(**view), PERIODS[0], selection, dict.fromkeys)["total"]
        == largest
    )


@pytest.mark.parametrize("view", [{}, {"kind": "scatter", "against": "lateness"}])
def test_a_dot_selects_its_run(history, view):
    runs, _ = generate(history, PERIODS[0], count=100)
    chart = draw(history, PERIODS[0], **view)
    selection = RunSelection(**dot_selection(chart, 0, 7))
    (run,) = selected_runs(history.run, RunView(**view), PERIODS[0], selection, dict.fromkeys)[
        "runs"
    ]
    assert runs.set_index("id").duration_ms[run["id"]] == chart.dots[0].y[7]


@pytest.mark.parametrize("count", [0, 1])
@pytest.mark.parametrize(
    "kind", ["series", "bars", "distribution", "heatmap", "calendar", "scatter"]
)
def test_one_run_or_none_can_be_drawn(history, kind, count):
    period = PERIODS[0]
    history.fill(
        executions=random_runs(np.random.default_rng(0), 1, period.since_us, period.until_us)
    )
    view = RunView(
        kind=kind, against="lateness" * (kind == "scatter"), namespace="shop" if count else "o'ther"
    )
    drawn = view_chart(history.run, view, period)
    assert (drawn.runs, bool(drawn.content.labels)) == (count, bool(count))


def test_the_top_weekdays_are_the_highest(history):
    runs, _ = generate(history, PERIODS[0])
    highest = runs.groupby(runs.start.dt.day_name()).duration_ms.median().nlargest(3)
    chart = draw(history, PERIODS[0], kind="bars", by="weekday", top=3)
    assert {*chart.labels} == {*highest.index, OTHERS}
