"""Pure functions that turn data into chart specifications for Vega-Lite or ECharts."""

from __future__ import annotations

from typing import Any, Final
from zoneinfo import ZoneInfo

from analytics.charts.clock import format_in_zone, moment
from analytics.charts.colors import STATUS_COLOR
from pages.overview.time_axis import axis_around

Spec = dict[str, Any]
SUCCESS_OPACITY: Final = 0.55
"""Opacity of successful runs, reduced so that failures stand out."""

OUTCOMES: Final = ("success", "failed", "other")
SPARKLINE_BUCKETS_MIN: Final = 12

PLAIN_AXIS: Final = {"labelColor": "#7C8794", "domainColor": "#7C879455", "gridColor": "#7C879422"}


def trim_leading_empty_buckets(series: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Drop the time buckets before the first finished run, but keep at least twelve.

    Otherwise the sparkline of a node that started minutes ago would be almost entirely empty.
    """
    busy = (index for index, bucket in enumerate(series) if any(bucket[name] for name in OUTCOMES))
    first = next(busy, len(series))
    return series[max(0, min(first, len(series) - SPARKLINE_BUCKETS_MIN)) :]


def throughput(series: list[dict[str, Any]], zone: str) -> Spec:
    """Return ECharts options for stacked bars of finished runs by outcome."""
    tz = ZoneInfo(zone)
    labels = []
    for bucket in series:
        start = moment(bucket["time"])
        labels.append(start.astimezone(tz).strftime("%H:%M") if start else "")
    outcomes = (
        ("success", "success", SUCCESS_OPACITY),
        ("failed", "failed", 1.0),
        ("other", "skipped", 1.0),
    )
    return {
        "animation": False,
        "aria": {"enabled": True},
        "grid": {"left": 36, "right": 8, "top": 32, "bottom": 24},
        "legend": {"top": 0, "left": 0, "itemWidth": 12, "textStyle": {"color": "#7C8794"}},
        "tooltip": {"trigger": "axis"},
        "xAxis": {"type": "category", "data": labels, "axisLabel": {"color": "#7C8794"}},
        "yAxis": {
            "type": "value",
            "minInterval": 1,
            "axisLabel": {"color": "#7C8794"},
            "splitLine": {"lineStyle": {"color": "#7C879433"}},
        },
        "series": [
            {
                "name": name,
                "type": "bar",
                "stack": "all",
                "barMaxWidth": 14,
                "itemStyle": {"color": STATUS_COLOR[color], "opacity": opacity},
                "data": [bucket[name] for bucket in series],
            }
            for name, color, opacity in outcomes
        ],
    }


def timeline(bars: list[dict[str, Any]], now: str, zone: str) -> Spec:
    """Return a Vega-Lite Gantt chart of runs, with one row per job.

    Unfinished runs extend to `now`, an RFC 3339 timestamp.
    """
    begun = [bar for bar in bars if bar["started_at"]]
    axis = axis_around([now, *(bar["started_at"] for bar in begun)], zone)
    values = [
        {
            "job": bar["job_name"],
            "status": bar["status"],
            "begin": axis.x(bar["started_at"]),
            "end": axis.x(bar["completed_at"] or now),
            "from": format_in_zone(bar["started_at"], zone),
            "to": format_in_zone(bar["completed_at"], zone) if bar["completed_at"] else "now",
            "id": bar["execution_id"],
        }
        for bar in begun
    ]
    names = sorted({bar["status"] for bar in values})
    return {
        "height": {"step": 26},
        "data": {"values": values},
        "params": [{"name": "chosen", "select": {"type": "point", "fields": ["id"]}}],
        "mark": {"type": "bar", "cornerRadius": 3, "height": 13, "cursor": "pointer"},
        "encoding": {
            "y": {
                "field": "job",
                "type": "nominal",
                "title": None,
                "axis": {**PLAIN_AXIS, "grid": True},
            },
            "x": axis.channel("begin"),
            "x2": {"field": "end"},
            "color": {
                "field": "status",
                "scale": {"domain": names, "range": [STATUS_COLOR[name] for name in names]},
                "legend": {"orient": "top", "title": None, "labelColor": "#7C8794"},
            },
            "stroke": {
                "field": "status",
                "scale": {"domain": names, "range": [STATUS_COLOR[name] for name in names]},
                "legend": None,
            },
            "opacity": {
                "condition": {"test": "datum.status == 'success'", "value": SUCCESS_OPACITY},
                "value": 1,
            },
            "tooltip": [{"field": name} for name in ("job", "status", "from", "to")],
        },
        "config": {"view": {"stroke": None}},
    }
