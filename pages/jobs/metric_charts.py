"""Small charts of the metrics, duration and peak memory of a job and its steps."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, time, timedelta
from math import copysign, isclose
from statistics import fmean, median
from typing import TYPE_CHECKING, Final, NamedTuple

import streamlit as st

from analytics.charts.units import (
    axis_unit,
    format_metric,
    format_number,
    metric_title,
    metric_unit,
    round_step,
)
from app.console.panel import Element, panel, parts
from app.console.panel.small_chart import Label, Point, SmallChart, small_chart
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.format import local_time, signed_percent
from app.console.widgets.time_range import TimeRange
from app.sdk.chronos_client.errors import NotFound
from engine.core.clock import from_datetime, rfc3339
from engine.core.english import WEEKDAYS
from engine.timing.periods import Covers, Dates
from pages.jobs.code_marks import code_marks, code_of_runs, effect_of_code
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
HEIGHT_PX: Final = 76
PER_ROW: Final = 3
USUAL_SHARE: Final = 0.1
"""A value that differs less from the median is described as usual."""
WEEKS_MIN: Final = 3
CPU, MEMORY = "cpu_ms", "peak_memory_bytes"


class Series(NamedTuple):
    """The values of a metric, newest first, and their step. The name "" is the duration."""

    name: str
    values: list[types.MetricValue]
    step: str = ""
    is_mean: bool = False

    @property
    def title(self) -> str:
        title = metric_title(self.name) if self.name else "Duration"
        return f"{title} (mean of the entries)" if self.is_mean else title

    @property
    def median(self) -> float:
        return median(value["value"] for value in self.values)

    @property
    def is_constant(self) -> bool:
        """Whether several runs have all reported the same value."""
        return len(self.values) > 1 and len({value["value"] for value in self.values}) == 1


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
    if shown.workflow and not shown.step and len(charted) > PER_ROW:  # its step has the chart
        charted = [series for series in charted if not (series.step and series.is_constant)]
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
    except NotFound:  # a step may refer to a job that is deleted, or hidden from the user
        return []
    return [series_of(metric) for metric in listed["metrics"]]


def series_of(metric: types.MetricSummary) -> Series:
    """Return a metric's values, with the mean of the entries for each fire time of a fan-out."""
    name, values = metric["name"], metric["latest"]
    by_time: dict[str, dict[int | None, types.MetricValue]] = defaultdict(dict)
    for value in values:  # newest first, so each entry keeps the value of its latest repeat
        by_time[value["scheduled_time"]].setdefault(value.get("item"), value)
    groups = [[*entries.values()] for entries in by_time.values()]
    if all(len(entries) == 1 for entries in groups):
        return Series(name, values)
    if metric["count"] > len(values) and len(groups) > 1:  # the oldest time may lack some entries
        groups.pop()
    combine = max if name == MEMORY else fmean
    combined: list[types.MetricValue] = [
        {**entries[0], "value": combine([entry["value"] for entry in entries])}
        for entries in groups
    ]
    return Series(name, combined, is_mean=name != MEMORY)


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
    shown = [by_label[label] for label in labels]
    if not shown:
        return
    tiles = (_tile(job, series, console.zone_of(job), codes or {}) for series in shown)
    per_row = 4 if len(shown) in (4, 7, 8) else PER_ROW  # no chart is left alone in its row
    panel(parts.tiles(per_row, *tiles), key="job_charts")
    own = (series.name for series in shown if not series.step)
    if named := [name for name in own if name not in ("", CPU, MEMORY)]:
        with st.container(horizontal=True):
            for name in named:
                goal_button(console, job, name)


def _tile(job: types.Job, series: Series, zone: str, codes: Mapping[str, str]) -> Element:
    current, unit = current_values(job, series, zone), metric_unit(series.name)
    step = "" if series.title.startswith(f"{series.step}.") else series.step
    latest = format_metric(series.values[0]["value"], unit)
    if len(current) == 1:  # there is no line to draw yet
        return parts.tile(series.title, step, latest, None, None)
    times, runs = [*current], [value["execution_id"] for value in current.values()]
    is_short = times[-1] - times[0] < timedelta(days=2) and any(at.time() != time() for at in times)
    day = "%H:%M" if is_short else "%-d %b"
    points = [
        Point(
            at.timestamp(),
            value["value"],
            f"{at:{day}}: {format_metric(value['value'], unit)}",
            Link("execution", {"id": value["execution_id"]}),
        )
        for at, value in current.items()
    ]
    marks = code_marks([point.x for point in points], runs, codes)
    effect = None
    if marks and series.name in ("", MEMORY):  # other metrics can have trends of their own
        digests = [codes.get(value["execution_id"], "") for value in series.values]
        effect = effect_of_code([value["value"] for value in series.values], digests)
    tone: parts.Tone = "info" if effect is None else "good" if effect < 0 else "warn"
    if effect is None:
        note = parts.toned(_usual_note(series, current, unit))
    else:
        note = parts.toned(f"{signed_percent(effect)} since {marks[-1].text}", tone)
    chart = SmallChart(
        points=points,
        description=f"{series.title} of the latest {len(points)} runs, most recently {latest}",
        height=HEIGHT_PX,
        tone=tone,
        changed_at=None if effect is None else marks[-1].at,
        x_labels=[
            Label(at.timestamp(), f"{at:{day}}")
            for at in dict.fromkeys((times[0], times[len(times) // 2], times[-1]))
        ],
        y_labels=_value_labels(max((point.y for point in points), key=abs), unit),
        marks=marks,
    )
    return parts.tile(series.title, step, latest, note, small_chart(chart))


def _usual_note(series: Series, current: Mapping[datetime, types.MetricValue], unit: str) -> str:
    """Compare the latest value with all others, or else with those of the same weekday."""
    *earlier, last = current
    latest = series.values[0]["value"]
    if isclose(latest, series.median, rel_tol=USUAL_SHARE):
        return "as usual"
    weekly = [current[at]["value"] for at in earlier if at.weekday() == last.weekday()]
    has_weeks = len(weekly) >= WEEKS_MIN and last - earlier[0] >= timedelta(weeks=WEEKS_MIN)
    is_latest = current[last]["value"] == latest  # a backfill may have run since
    if has_weeks and is_latest and isclose(latest, median(weekly), rel_tol=USUAL_SHARE):
        return f"as usual for a {WEEKDAYS[last.weekday()].capitalize()}"
    return f"usually {format_metric(series.median, unit)}"


def _value_labels(extreme: float, unit: str) -> list[Label]:
    """Return zero, and a round value that is not beyond the extreme one."""
    if not extreme:
        return [Label(0, "0")]
    size, name = axis_unit(abs(extreme), unit)
    tick = copysign(round_step(abs(extreme) / size / 2.5), extreme)
    text = f"{tick / 1000:g}k" if 1e4 <= abs(tick) < 1e6 else format_number(tick)
    text = f"{tick / 1e6:g}M" if abs(tick) >= 1e6 else text
    return [Label(0, "0"), Label(tick * size, f"{text} {name}".strip())]


def current_values(job: types.Job, series: Series, zone: str) -> dict[datetime, types.MetricValue]:
    """Return the latest value for the start of each period, or for each fire time, oldest first."""
    values, covers = series.values[::-1], job.get("covers")
    if covers and Covers(covers).unit != "hour":
        times = [datetime.fromisoformat(value["date"]).replace(tzinfo=UTC) for value in values]
    else:
        dates = Dates(Covers.PREVIOUS_HOUR if covers else None, job["timezone"])
        starts = (_start_of(dates, value["scheduled_time"]) for value in values)
        # With its offset fixed, the hour that a clock change repeats is a different key.
        times = [datetime.fromisoformat(local_time(at, zone).isoformat()) for at in starts]
    return dict(sorted(dict(zip(times, values, strict=True)).items()))


def _start_of(dates: Dates, fire_time: str) -> str:
    """Return the start of the period that a fire time covers, or else the fire time itself."""
    period = dates.period_of(from_datetime(datetime.fromisoformat(fire_time)))
    return rfc3339(period.start_us) if period else fire_time
