"""Small charts of the metrics, duration and peak memory of a job and its steps."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from http import HTTPStatus
from statistics import median
from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec
import streamlit as st

from analytics.charts.clock import chart_clock_for
from analytics.charts.parts import DAY_MS
from analytics.charts.plot import plot
from analytics.charts.units import format_metric, metric_title, metric_unit
from analytics.reports.document import Chart, Unit
from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.explore import clicked_point
from app.console.widgets.format import plain
from app.console.widgets.time_range import TimeRange
from engine.core.clock import from_datetime, rfc3339
from engine.timing.periods import Covers, Dates
from pages.jobs.code_marks import code_of_runs, effect_of_code, mark_code_changes
from pages.jobs.metric_goal import goal_button
from pages.jobs.recent_runs import RUNS_READ, RecentRuns, run_order
from pages.jobs.shown_job import ShownJob
from pages.workflows.states import seconds_of

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CHARTS_MAX: Final = 9
"""With more series than this, the user chooses which ones are charted."""
STEPS_MAX: Final = 12
"""The number of steps whose metrics are read, with one request each."""
VALUES_MAX: Final = 500
CHARTS_PER_ROW: Final = 3
HEIGHT_PX: Final = 130
CPU, MEMORY = "cpu_ms", "peak_memory_bytes"
_TIME_TICKS: Final = [
    {"dtickrange": [None, DAY_MS - 1], "value": "%H:%M"},
    {"dtickrange": [DAY_MS, None], "value": "%-d %b"},
]
_UNITS: Final[dict[str, Unit]] = {"s": "ms", "ms": "ms", "bytes": "bytes"}


class Series(NamedTuple):
    """The values of a metric, newest first, and their step. The name "" is the duration."""

    name: str
    values: list[types.MetricValue]
    step: str = ""

    @property
    def title(self) -> str:
        return metric_title(self.name) if self.name else "Duration"

    @property
    def median(self) -> float:
        return median(value["value"] for value in self.values)


def overview_charts(console: Console, shown: ShownJob, recent: RecentRuns) -> None:
    """Chart the metrics of all steps or the selected one, the duration and the peak memory."""
    steps = shown.step_jobs
    names = [name for name in steps if shown.step in ("", name)]
    measured = [
        series._replace(step=name)
        for name in names[:STEPS_MAX]
        for series in read_series(console, steps[name])
    ]
    if not shown.step:  # a workflow's outputs often repeat the metrics of its steps
        known = [(series.name, series.values[0]["value"]) for series in measured]
        own = read_series(console, shown.job["id"])
        measured += [
            series for series in own if (series.name, series.values[0]["value"]) not in known
        ]
    charted = [series for series in measured if series.name not in (CPU, MEMORY)]
    if durations := _durations(recent, shown.step):
        charted.append(Series("", durations, shown.step or ("all steps" if shown.workflow else "")))
    if memories := [series for series in measured if series.name == MEMORY]:
        charted.append(max(memories, key=lambda series: series.median))
    draw_series(console, shown.job, charted, code_of_runs(console, shown, recent))
    if len(names) > STEPS_MAX:
        st.caption(f"These are the metrics of {STEPS_MAX} steps. Select a step to see its own.")


def read_series(console: Console, job_id: str, period: TimeRange | None = None) -> list[Series]:
    """Return the metrics, CPU time and peak memory of a job's latest runs, or of a period."""
    try:
        listed = console.client.jobs.list_metrics(
            job_id,
            since=period.since if period else None,
            until=period.until if period else None,
            runs=VALUES_MAX if period else RUNS_READ,
        )
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:  # older nodes do not have the route
            raise
        return []
    return [Series(metric["name"], metric["latest"]) for metric in listed["metrics"]]


def _durations(recent: RecentRuns, step: str) -> list[types.MetricValue]:
    """Return how many milliseconds each successful run took, or one of its steps."""
    values: list[types.MetricValue] = []
    for run in sorted(recent.runs, key=run_order, reverse=True):
        states = recent.steps.get(run["id"], {})
        if step:
            state = states.get(step)
            seconds = seconds_of(state) if state and state["status"] == "success" else None
        elif any(other["status"] == "reused" for other in states.values()):
            seconds = None  # a resumed run does only a part of the work
        else:
            seconds = run["duration"] / 1e9 if run["status"] == "success" else None
        if seconds:
            values.append(
                {
                    "execution_id": run["id"],
                    "scheduled_time": run["scheduled_time"],
                    "date": recent.date_of(run),
                    "value": seconds * 1000,
                }
            )
    return values


def draw_series(
    console: Console,
    job: types.Job,
    charted: Sequence[Series],
    codes: Mapping[str, str] | None = None,
) -> None:
    """Show a small chart of each series. A click on a value opens its run.

    `codes` has the hash of each run's code, for the marks where that changed.
    """
    by_label = {f"{series.step} {series.title}".strip(): series for series in charted}
    labels = [*by_label]
    if len(labels) > CHARTS_MAX:
        labels = st.multiselect(
            "Metrics",
            labels,
            labels[:CHARTS_MAX],
            key=f"job_metrics_{job['id']}",
            label_visibility="collapsed",
        )
    for first in range(0, len(labels), CHARTS_PER_ROW):
        columns = st.columns(CHARTS_PER_ROW, gap="medium")
        for column, label in zip(columns, labels[first:], strict=False):
            with column, st.container(key=f"small_chart_{label}", gap=None):
                series = by_label[label]
                _small_chart(console, job, series, codes or {})
                if series.name not in ("", CPU, MEMORY) and not series.step:
                    goal_button(console, job, series.name)


def _small_chart(
    console: Console, job: types.Job, series: Series, codes: Mapping[str, str]
) -> None:
    chart, runs = current_values_chart(job, series, console.zone_of(job))
    unit = metric_unit(series.name)
    latest, usual = (
        format_metric(series.values[0]["value"], unit),
        format_metric(series.median, unit),
    )
    step = f" &nbsp; :gray[{plain(series.step)}]" if series.step else ""
    st.markdown(f"**{plain(series.title)}**{step}")
    note = f" &nbsp;:gray[median {plain(usual)}]" if len(runs) > 1 else ""
    if series.name in ("", MEMORY):  # other metrics can have trends of their own
        digests = [codes.get(value["execution_id"], "") for value in series.values]
        if effect := effect_of_code([value["value"] for value in series.values], digests):
            note = f" &nbsp;{effect}"
    st.markdown(f"### {plain(latest)}{note}", anchors=False)
    if len(runs) == 1:  # there is no line to draw yet
        return
    figure = plot(chart, HEIGHT_PX)
    figure["data"][0]["customdata"] = [[run] for run in runs]
    figure["data"][0]["line"]["width"] = 1.5
    figure["data"][0]["marker"]["size"] = [1] * (len(runs) - 1) + [6]
    figure["layout"]["xaxis"] |= {"nticks": 4, "tickangle": 0, "tickformatstops": _TIME_TICKS}
    figure["layout"]["yaxis"]["nticks"] = 3
    mark_code_changes(figure, runs, codes)
    alt = descriptions.report_chart(msgspec.to_builtins(chart))
    if point := clicked_point(figure, key=f"job_metric_{series.step}_{series.title}", alt=alt):
        console.go("execution", id=point["customdata"][0])


def current_values_chart(job: types.Job, series: Series, zone: str) -> tuple[Chart, list[str]]:
    """Return a chart with one value for each period or fire time, and the run of each value."""
    values, covers = series.values[::-1], job.get("covers")
    if covers and Covers(covers).unit != "hour":
        labels = [value["date"] for value in values]
    else:
        dates = Dates(Covers.PREVIOUS_HOUR if covers else None, job["timezone"])
        times = [_start_of(dates, value["scheduled_time"]) for value in values]
        labels = [*map(chart_clock_for(times, zone).position, times)]
    current = dict(zip(labels, values, strict=True))
    unit = metric_unit(series.name)
    factor = 1000 if unit == "s" else 1
    chart = Chart(
        title=series.title,
        shape="line",
        unit=_UNITS.get(unit, "exact"),
        axis="time",
        labels=(*current,),
        series={series.title: tuple(factor * value["value"] for value in current.values())},
        tones=("calm",),
    )
    return chart, [value["execution_id"] for value in current.values()]


def _start_of(dates: Dates, fire_time: str) -> str:
    """Return the start of the period that a fire time covers, or else the fire time itself."""
    period = dates.period_of(from_datetime(datetime.fromisoformat(fire_time)))
    return rfc3339(period.start_us) if period else fire_time
