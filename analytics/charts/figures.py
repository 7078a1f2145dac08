"""Pure functions that build interactive charts as Plotly figure dicts.

Console pages and HTML reports share these charts. Auto-refreshing views use the console's own
lightweight charts instead.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import Final

from analytics.charts.clock import ChartClock, chart_clock_for, moment
from analytics.charts.colors import ACCENT, BAND, FORECAST_FILL, GREY, STATUS_COLOR
from analytics.charts.parts import (
    Figure,
    Json,
    band,
    category_figure,
    count_axis,
    curve,
    escape_for_plotly,
    layout,
    rule,
    run_markers,
    time_figure,
)
from analytics.charts.units import (
    axis_unit,
    format_number,
    metric_title,
    milliseconds,
    unit_of,
)

BEST_SHOWN: Final = 3
"""Number of hours that are highlighted as the best."""
_COMPARISON_COLORS: Final = {
    "current": STATUS_COLOR["unknown"],
    "suggested": STATUS_COLOR["success"],
}


def runs_with_expected_range(data: Json, zone: str) -> Figure:
    """Build a chart of a job's runs and their expected range, highlighting the anomalies.

    If the runs have a `level`, it is drawn as a line.
    """
    runs = [run for run in data["runs"] if run["value"] is not None]
    size, unit = axis_unit(max((abs(run["value"]) for run in runs), default=0.0), data["unit"])
    clock = chart_clock_for((run["scheduled_time"] for run in runs or data["runs"]), zone)
    x = [clock.position(run["scheduled_time"]) for run in runs]

    def scaled(name: str) -> list[float | None]:
        return [None if run[name] is None else run[name] / size for run in runs]

    traces = [*band(x, scaled("low"), scaled("high"), BAND), curve(x, scaled("expected"), GREY)]
    if runs and "level" in runs[0]:
        level = curve(x, scaled("level"), ACCENT)
        traces.append(level | {"name": "level", "showlegend": True})
    for flagged, name, color in ((False, "usual", GREY), (True, "unusual", STATUS_COLOR["failed"])):
        matching = [run for run in runs if bool(run["flagged"]) is flagged]
        traces.append(
            run_markers(
                name,
                [clock.position(run["scheduled_time"]) for run in matching],
                [run["value"] / size for run in matching],
                color=color,
                ids=[run["execution_id"] for run in matching],
                words=[_run_hover_text(run, clock, size, unit) for run in matching],
                size=9 if flagged else 5,
            )
        )
    title = escape_for_plotly(metric_title(data["metric"])) if data.get("metric") else ""
    figure = time_figure(traces, clock, ", ".join(filter(None, (title, unit))), height=340)
    # Scale the axis to the runs. After a volatile period the band is wide and would flatten them.
    values = [run["value"] / size for run in runs] or [1.0]
    padding = 0.25 * (max(values) - min(0.0, *values))
    low = min(0.0, *values) - (padding / 4 if min(values) < padding / 4 else 0)  # shows a zero
    figure["layout"]["yaxis"]["range"] = [low, max(values) + padding]
    changes = [
        (clock.position(deploy["scheduled_time"]), deploy["version"]) for deploy in data["deploys"]
    ]
    figure["layout"]["shapes"] = [rule(x=position, color=ACCENT) for position, _ in changes]
    figure["layout"]["annotations"] = [
        {"x": position, "yref": "paper", "y": 1, "text": f"v{version}", "showarrow": False}
        | {"font": {"size": 10, "color": ACCENT}, "xanchor": "left", "yanchor": "top"}
        for position, version in changes
    ]
    return figure


def _run_hover_text(run: Json, clock: ChartClock, size: float, unit: str) -> str:
    value = f"{format_number(run['value'] / size)} {unit}".strip()
    text = f"{clock.label(run['scheduled_time'])}<br>{value}"
    if run["low"] is None or run["high"] is None:
        return text
    low, high = (format_number(run[edge] / size) for edge in ("low", "high"))
    return f"{text}, usually {low} to {high}"


def load(measure: Json, zone: str) -> Figure:
    """Build a chart of past hourly load in grey and forecast load with its 90% band."""
    # Where history and forecast overlap, show the history. The band begins where the history ends.
    last = max((point["at"] for point in measure["history"] if point["value"]), default="")
    past = [point for point in measure["history"] if point["at"] <= last]
    ahead = [point for point in measure["points"] if point["at"] > last]
    clock = chart_clock_for((point["at"] for point in (*past, *ahead)), zone)
    history = curve(
        [clock.position(point["at"]) for point in past], [point["value"] for point in past], GREY
    )
    history |= {"name": "actual", "showlegend": True, "hoverinfo": "x+y+name", "mode": "lines"}
    return time_figure(
        [*_forecast_traces(ahead, clock, 1), history], clock, measure["unit"], height=300
    )


def duration_forecast(runs: Sequence[Json], zone: str) -> Figure:
    """Build a chart of the forecast durations of upcoming runs, with 90% intervals."""
    clock = chart_clock_for((run["at"] for run in runs), zone)
    size, unit = unit_of(max((run["high"] for run in runs), default=0.0))
    return time_figure(_forecast_traces(runs, clock, size), clock, unit, height=240)


def past_forecasts(accuracy: Json, zone: str) -> Figure:
    """Build a chart of past forecasts with their 90% band, and the actual values as dots."""
    points, size, unit = accuracy["points"], 1.0, accuracy["unit"]
    if unit == "ms":
        size, unit = unit_of(max(max(point["high"], point["actual"]) for point in points))
    clock = chart_clock_for((point["at"] for point in points), zone)
    actual = curve(
        [clock.position(point["at"]) for point in points],
        [point["actual"] / size for point in points],
        GREY,
    )
    actual |= {"name": "actual", "showlegend": True, "hoverinfo": "x+y+name", "mode": "markers"}
    actual["marker"] = {"color": GREY, "size": 4}
    return time_figure([*_forecast_traces(points, clock, size), actual], clock, unit, height=300)


def workers(points: Sequence[Json], zone: str) -> Figure:
    """Build a chart of the planned worker count and the forecast need with its 90% band."""
    clock = chart_clock_for((point["at"] for point in points), zone)
    x = [clock.position(point["at"]) for point in points]
    steps = curve(x, [point["workers"] for point in points], GREY)
    steps |= {"name": "requested", "showlegend": True, "hoverinfo": "x+y+name"}
    steps["line"] |= {"shape": "hv"}
    return time_figure([*_forecast_traces(points, clock, 1), steps], clock, "workers", height=300)


def _forecast_traces(points: Sequence[Json], clock: ChartClock, size: float) -> list[Figure]:
    x = [clock.position(point["at"]) for point in points]
    low, mean, high = ([point[name] / size for point in points] for name in ("low", "mean", "high"))
    line = curve(x, mean, ACCENT) | {"name": "expected", "showlegend": True}
    line |= {
        "text": [
            (
                f"{clock.label(point['at'])}<br>{point['mean'] / size:,.3g}, 90% interval "
                f"{point['low'] / size:,.3g} to {point['high'] / size:,.3g}"
            )
            for point in points
        ],
        "hovertemplate": "%{text}<extra></extra>",
        "hoverinfo": "text",
    }
    return [*band(x, low, high, FORECAST_FILL), line]


def batch_timeline(ends: Sequence[Json], zone: str, by: str | None = None) -> Figure:
    """Build a timeline of a batch, with one row per job and one bar per run.

    Each bar runs from the run's start to its median finish, and on to its 90th percentile finish.
    Runs that have finished are drawn in another color.
    """
    # Nodes of earlier releases report only the span of all of a job's runs.
    bars = [(_batch_row_name(job), run) for job in ends for run in job.get("runs") or [job]]
    clock = chart_clock_for((run[name] for _, run in bars for name in ("begins", "p90")), zone)
    traces = []
    for name, since, until, color, has_finished in (
        ("finished", "begins", "p50", GREY, True),
        ("median", "begins", "p50", ACCENT, False),
        ("90th percentile", "p50", "p90", FORECAST_FILL, False),
    ):
        drawn = [bar for bar in bars if (bar[1].get("stage") == "finished") is has_finished]
        if not drawn:
            continue
        names, runs = [row for row, _ in drawn], [run for _, run in drawn]
        traces.append(
            {
                "type": "bar",
                "orientation": "h",
                "name": name,
                "y": names,
                "base": [clock.position(run[since]) for run in runs],
                "x": [_span_ms(run[since], run[until]) for run in runs],
                # The outline keeps a short run visible on an axis of many hours.
                "marker": {"color": color, "line": {"color": color, "width": 2}},
                "text": [f"{clock.label(run[since])} to {clock.label(run[until])}" for run in runs],
                "textposition": "none",
                "hovertemplate": "%{y}<br>%{text}<extra></extra>",
            }
        )
    figure = time_figure(traces, clock, "", height=120 + 24 * len(ends))
    figure["layout"] |= {"barmode": "overlay", "bargap": 0.35}
    rows = {"categoryorder": "array", "categoryarray": [*map(_batch_row_name, ends)]}
    figure["layout"]["yaxis"] |= {"autorange": "reversed", "type": "category", **rows}
    if by is not None:
        figure["layout"]["shapes"] = [rule(x=clock.position(by), color=STATUS_COLOR["failed"])]
    return figure


def _batch_row_name(job: Json) -> str:
    fires, drawn = job["fires"], len(job.get("runs", ()))
    count = f"{drawn} of {fires}" if 0 < drawn < fires else f"{fires}"
    runs = f", {count} runs" if fires > 1 else ""
    return escape_for_plotly(f"{job['job_name']} ({job['namespace']}{runs})")


def reliability(numbers: Mapping[str, Sequence[float]]) -> Figure:
    """Build a calibration chart of predicted against observed rates, per group of runs."""
    runs = numbers["reliability_runs"]
    largest = max(runs, default=1.0)
    points = {
        "type": "scatter",
        "mode": "markers",
        "x": list(numbers["reliability_predicted"]),
        "y": list(numbers["reliability_observed"]),
        "marker": {"color": ACCENT, "size": [6 + 18 * (count / largest) ** 0.5 for count in runs]},
        "cliponaxis": False,
        "text": [f"{count:,.0f} runs" for count in runs],
        "hovertemplate": "predicted %{x:.1%}, happened %{y:.1%}<br>%{text}<extra></extra>",
        "showlegend": False,
    }
    frame = layout(260)
    for axis, title in (("xaxis", "predicted"), ("yaxis", "happened")):
        frame[axis] |= {"range": [0, 1], "tickformat": ".0%", "title": {"text": title}}
    frame["shapes"] = [
        {"type": "line", "x0": 0, "y0": 0, "x1": 1, "y1": 1, "line": {"color": GREY, "dash": "dot"}}
    ]
    return {"data": [points], "layout": frame}


def slots(advice: Json) -> Figure:
    """Build a bar chart of a job's score by hour of the day, with the best three in green."""
    ranked = advice["optimal_time_slots"]
    best = ranked[:BEST_SHOWN] if advice["confidence"] else []
    hours = sorted(ranked, key=lambda slot: slot["hour"])
    colors = [STATUS_COLOR["success"] if slot in best else GREY for slot in hours]
    bars = {
        "type": "bar",
        "x": [f"{slot['hour']:02}" for slot in hours],
        "y": [slot["score"] for slot in hours],
        "marker": {"color": colors},
        "text": [_slot_hover_text(slot) for slot in hours],
        "textposition": "none",
        "hovertemplate": "%{text}<extra></extra>",
    }
    figure = category_figure([bars], height=240)
    figure["layout"]["yaxis"] |= {"range": [0, 1], "title": {"text": "score"}}
    return figure


def _slot_hover_text(slot: Json) -> str:
    return (
        f"score {slot['score']:.2f}, {slot['runs']:,} runs<br>{slot['success_rate']:.1%} succeeded"
        f"<br>takes {milliseconds(slot['duration_ms'])}, {milliseconds(slot['lateness_ms'])} late"
    )


def what_if(preview: Json) -> Figure:
    """Build a chart of 30 days of fire times by hour, for the current and suggested schedule."""
    hours = [f"{hour:02}" for hour in range(24)]
    counts = {"current": preview["today"]["by_hour"], "suggested": preview["suggested"]["by_hour"]}
    bars = [
        {"type": "bar", "name": name, "x": hours, "y": counts[name], "marker": {"color": color}}
        for name, color in _COMPARISON_COLORS.items()
    ]
    figure = category_figure(bars, height=200)
    most = max(map(max, counts.values()))
    figure["layout"]["yaxis"] |= count_axis(most) | {"title": {"text": "fires"}}
    return figure


def herd(plan: Json) -> Figure:
    """Build a chart of job starts per minute of a UTC day, before and after balancing."""
    day = datetime.fromisoformat(plan["day"])
    bars = []
    for (name, color), side in zip(_COMPARISON_COLORS.items(), ("before", "after"), strict=True):
        busy = [
            (minute, starts) for minute, starts in enumerate(plan[side]["per_minute"]) if starts
        ]
        bars.append(
            {
                "type": "bar",
                "name": name,
                "x": [f"{day + timedelta(minutes=minute):%Y-%m-%d %H:%M}" for minute, _ in busy],
                "y": [starts for _, starts in busy],
                # A one-minute bar is narrower than a pixel. The outline keeps it visible at any
                # zoom level.
                "marker": {"color": color, "line": {"color": color, "width": 1.5}},
                "hovertemplate": "%{x|%H:%M} UTC: %{y:,}",
            }
        )
    frame = layout(260) | {"barmode": "overlay"}
    frame["xaxis"] |= {"type": "date", "showgrid": False, "tickformat": "%H:%M"}
    frame["xaxis"]["range"] = [
        f"{day + timedelta(minutes=minute):%Y-%m-%d %H:%M}" for minute in (0, 1440)
    ]
    frame["yaxis"] |= count_axis(max(plan["before"]["starts"], plan["after"]["starts"]))
    return {"data": bars, "layout": frame}


def _span_ms(since: str, until: str) -> float:
    first, last = moment(since), moment(until)
    assert first is not None
    assert last is not None
    return (last - first).total_seconds() * 1000
