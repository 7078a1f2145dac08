"""Converts responses of `GET /api/v1/calendar` to ECharts heat maps.

One hue at several opacities works in both light and dark themes. Cells without data are left out
rather than drawn pale.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from datetime import date
from typing import Any, Final

from analytics.charts.units import milliseconds
from engine.core.english import SHORT_WEEKDAYS

Spec = dict[str, Any]

MEASURES: Final = {
    "Load": "runs",
    "Failures": "failed",
    "Duration": "duration_p95_ms",
    "Lateness": "lateness_p95_ms",
}
"""The measures that a calendar heat map can show, each with its response field."""
WEEK_MEASURES: Final = {
    "Duration": "duration_mean_ms",
    "Lateness": "lateness_mean_ms",
    "Runs": "runs",
    "Failures": "failed",
}
"""The measures that a job's weekly heat map can show, each with its response field."""
WEEKDAYS: Final = tuple(day.title() for day in SHORT_WEEKDAYS)
_HUES: Final = {
    "runs": (31, 169, 113),
    "failed": (229, 72, 77),
    "duration_p95_ms": (59, 130, 246),
    "duration_mean_ms": (59, 130, 246),
    "lateness_p95_ms": (199, 126, 5),
    "lateness_mean_ms": (199, 126, 5),
}
_GREY: Final = "#7C8794"
_LINE: Final = "#7C879430"
_OPACITIES: Final = (0.12, 0.22, 0.4, 0.66, 1.0)


def year_map(year: Mapping[str, Any], measure: str) -> Spec:
    """Return a heat map of a year's days, a column per week. `name` is a cell's tooltip."""
    cells = [
        {"name": _describe_day(day), "value": [day["date"], day[measure]]}
        for day in days_with(year, measure)
    ]
    return {
        **_base_options(cells, measure),
        "calendar": {
            "range": str(year["year"]),
            "left": 40,
            "right": 8,
            "top": 24,
            "cellSize": ["auto", 17],
            "itemStyle": {"color": "transparent", "borderColor": _LINE, "borderWidth": 1},
            "splitLine": {"lineStyle": {"color": "#7C879480", "width": 1}},
            "dayLabel": {"firstDay": 1, "nameMap": ["Sun", *WEEKDAYS[:6]], "color": _GREY},
            "monthLabel": {"color": _GREY, "nameMap": "en"},
            "yearLabel": {"show": False},
        },
        "series": [_series(cells) | {"coordinateSystem": "calendar", "selectedMode": "single"}],
    }


def week_map(year: Mapping[str, Any], measure: str) -> Spec:
    """Return a heat map of the hours of the week, aggregated over the whole year."""
    return _hours(year["hours"], measure, _describe_cell)


def profile_map(week: Sequence[Mapping[str, Any]], measure: str) -> Spec:
    """Return a job's heat map by hour of the week, from `GET /api/v1/jobs/{ref}/statistics`."""
    return _hours(week, measure, _describe_profile_hour)


def _hours(
    hours: Sequence[Mapping[str, Any]], measure: str, describe: Callable[[Mapping[str, Any]], str]
) -> Spec:
    cells = [
        {
            "name": f"{WEEKDAYS[hour['weekday']]} {hour['hour']:02}:00: {describe(hour)}",
            "value": [hour["hour"], hour["weekday"], hour[measure]],
        }
        for hour in hours
        if hour[measure]
    ]
    axis: Spec = {
        "type": "category",
        "splitArea": {"show": False},
        "splitLine": {"show": True, "lineStyle": {"color": _LINE}},
        "axisLine": {"show": False},
        "axisTick": {"show": False},
        "axisLabel": {"color": _GREY},
    }
    return {
        **_base_options(cells, measure),
        "grid": {"left": 40, "right": 8, "top": 8, "bottom": 26},
        "xAxis": {**axis, "data": [f"{hour:02}" for hour in range(24)]},
        "yAxis": {**axis, "data": list(WEEKDAYS), "inverse": True},
        "series": [_series(cells)],
    }


def days_with(year: Mapping[str, Any], measure: str) -> list[Mapping[str, Any]]:
    """Return the days that the heat map draws, in order: those with a non-zero value."""
    return [day for day in year["days"] if day[measure]]


def picked_day(year: Mapping[str, Any], measure: str, selection: Any) -> str | None:
    """Return the date of the heat map cell that the user clicked, or None."""
    days = days_with(year, measure)
    for group in selection.get("selected") or []:
        for index in group["data_indices"]:
            if index < len(days):
                return str(days[index]["date"])
    return None


def _series(cells: Sequence[Mapping[str, Any]]) -> Spec:
    return {
        "type": "heatmap",
        "data": cells,
        "itemStyle": {"borderRadius": 3, "borderWidth": 0},
        "emphasis": {"itemStyle": {"borderColor": _GREY, "borderWidth": 2}},
        "select": {"itemStyle": {"borderColor": "#6366F1", "borderWidth": 2}},
    }


def _base_options(cells: Sequence[Mapping[str, Any]], measure: str) -> Spec:
    strongest = max((cell["value"][-1] for cell in cells), default=0)
    red, green, blue = _HUES[measure]
    return {
        "animation": False,
        "aria": {"enabled": True},
        "tooltip": {"formatter": "{b}"},
        "visualMap": {
            "show": False,  # the legend would draw the colour ramp on white in every theme
            "type": "continuous",
            "min": 0,
            "max": max(strongest, 1),
            "inRange": {"color": [f"rgba({red},{green},{blue},{step})" for step in _OPACITIES]},
        },
    }


def format_peak_value(cells: Sequence[Mapping[str, Any]], measure: str) -> str:
    """Format the value that a heat map's strongest colour represents."""
    value = max((cell[measure] or 0 for cell in cells), default=0)
    return milliseconds(value) if measure.endswith("_ms") else f"{value:,}"


def _describe_day(day: Mapping[str, Any]) -> str:
    return f"{date.fromisoformat(day['date']):%a %-d %b}: {_describe_cell(day)}"


def _describe_cell(numbers: Mapping[str, Any]) -> str:
    parts = [f"{numbers['runs']:,} runs", f"{numbers['failed']:,} failed"]
    if numbers["skipped"]:
        parts.append(f"{numbers['skipped']:,} skipped")
    for field, label in (("duration_p95_ms", "p95"), ("lateness_p95_ms", "late p95")):
        if numbers[field] is not None:
            parts.append(f"{label} {milliseconds(numbers[field])}")
    return ", ".join(parts)


def _describe_profile_hour(hour: Mapping[str, Any]) -> str:
    parts = [f"{hour['runs']:,} runs, {hour['failed']:,} failed"]
    for field, label in (("duration_mean_ms", "mean"), ("lateness_mean_ms", "late")):
        if hour[field] is not None:
            parts.append(f"{label} {milliseconds(hour[field])}")
    return ", ".join(parts)
