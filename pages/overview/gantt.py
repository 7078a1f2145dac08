"""Converts a response of `GET /api/v1/timeline` to a Vega-Lite Gantt chart."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from analytics.charts.clock import format_in_zone, moment
from analytics.charts.colors import ACCENT, GREY, STATUS_COLOR, SUCCESS_OPACITY
from analytics.charts.units import milliseconds
from pages.overview.time_axis import Json, TimeAxis

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

LANE_PX: Final = 30
LANES_PX_MAX: Final = 720
"""Many lanes share this height, so that the last one fits on a screen with the time axis."""
LEVELS_MAX: Final = 4
INSET: Final = 0.2
"""Padding above and below a lane's bars, as a fraction of the lane's height."""
WIDTH_MIN: Final = 1 / 320
"""Minimum width of a bar, as a fraction of the time window, so that it stays visible."""
SLICE_MIN: Final = 0.2
"""Minimum share of a merged bar's height for each outcome, so that one failure shows."""
MARKER_GAP_MIN: Final = 1 / 90
"""Minimum gap between planned-run markers, as a fraction of the time window.

Markers that are closer together are drawn as a dotted line.
"""
AROUND_PX: Final = 78
"""Height that the legend and the axis need."""
LATE_MS: Final = 1_000
_STATUSES_BY_SEVERITY: Final = (
    "failed",
    "unknown",
    "missed",
    "skipped",
    "cancelled",
    "running",
    "success",
)


@dataclass(frozen=True, slots=True)
class Frame(TimeAxis):
    """The time window of a Gantt chart, with its time zone and the current time."""

    now: datetime


def frame_of(board: types.Timeline, zone: str) -> Frame:
    """Return the time window of a timeline response."""
    since, until, now = map(moment, (board["since"], board["until"], board["now"]))
    assert since is not None
    assert until is not None
    assert now is not None
    return Frame(since, until, zone, now)


def gantt(board: types.Timeline, zone: str) -> Json:
    """Return a Gantt chart. A click sets `go` in `chosen`; a drag sets `begin` in `zoom`.

    `go` is `run:<execution>`, `job:<id>` or, on a merged bar, `zoom:<from>:<to>` in milliseconds.
    """
    frame = frame_of(board, zone)
    bars: list[Json] = []
    leads: list[Json] = []
    planned: list[Json] = []
    dotted_lines: list[Json] = []
    for row, lane in enumerate(board["lanes"]):
        drawn = [with_missed(mark) for mark in lane["marks"] if mark["kind"] != "planned"]
        coming = [_planned(mark, row, frame) for mark in lane["marks"] if mark["kind"] == "planned"]
        for mark, level, levels in _levels(drawn, lane, frame):
            top, height = _bar_position(row, level, levels)
            bars += _bars(mark, lane, top, height, frame)
            if lead := _lateness_line(mark, top + height / 2, frame):
                leads.append(lead)
        rings = _non_overlapping_markers(coming, frame)
        planned += rings
        if len(rings) < len(coming) or (coming and lane["planned_more"]):
            end = frame.span_ms if lane["planned_more"] else coming[-1]["begin"]
            dotted_lines.append({"begin": rings[-1]["begin"], "end": end, "y": row + 0.5})
    now_x = frame.x(board["now"]) or 0.0
    layers = [
        _rules(leads, {"strokeWidth": 2}, colored=True),
        _bar_layer(bars),
        _rules(dotted_lines, {"strokeDash": [2, 4], "color": GREY, "opacity": 0.7}),
        _planned_layer(planned),
    ]
    if 0 <= now_x <= frame.span_ms:
        layers.append(_now_layer(now_x))
    return {
        "height": min(LANE_PX * len(board["lanes"]), LANES_PX_MAX) + AROUND_PX,
        "encoding": {
            "x": frame.channel("begin"),
            "y": {
                "field": "y",
                "type": "quantitative",
                "title": None,
                "scale": {
                    "domain": [0, len(board["lanes"])],
                    "reverse": True,
                    "nice": False,
                    "zero": False,
                },
                "axis": _lane_axis(board["lanes"]),
            },
        },
        "layer": layers,
        "config": {"view": {"stroke": None}},
    }


# ---- marks --------------------------------------------------------------------------------------


def with_missed(mark: types.Mark) -> types.Mark:
    """Return a mark in which missed fire times have a status of their own."""
    missed = mark.get("missed", {})
    counts = {status: count - missed.get(status, 0) for status, count in mark["counts"].items()}
    status = "missed" if missed.get(mark["status"]) else mark["status"]
    return {**mark, "status": status, "counts": counts | {"missed": sum(missed.values())}}


def _extent(mark: types.Mark, frame: Frame) -> tuple[float, float]:
    """Return a Gantt bar's start and end.

    A running one extends to now; a waiting one is a point.
    """
    now = frame.x(frame.now.isoformat()) or 0.0
    begin = frame.x(mark["from"])
    end = frame.x(mark["to"])
    begin = now if begin is None else begin
    end = now if end is None else end
    return max(0.0, begin), min(frame.span_ms, max(begin, end))


def _levels(
    marks: list[types.Mark], lane: types.Lane, frame: Frame
) -> list[tuple[types.Mark, int, int]]:
    """Stack a Gantt row's overlapping bars; return (bar, level, number of levels) for each."""
    if lane["cell_s"]:  # merged bars represent many overlapping runs, so they are not stacked
        return [(mark, 0, 1) for mark in marks]
    ends: list[float] = []
    placed: list[tuple[types.Mark, int]] = []
    for mark in sorted(marks, key=lambda mark: _extent(mark, frame)):
        begin, end = _extent(mark, frame)
        free = next(
            (level for level, level_end in enumerate(ends) if level_end <= begin), len(ends)
        )
        level = min(free, LEVELS_MAX - 1)
        if level == len(ends):
            ends.append(end)
        else:
            ends[level] = max(ends[level], end)
        placed.append((mark, level))
    return [(mark, level, len(ends)) for mark, level in placed]


def _bar_position(row: int, level: int, levels: int) -> tuple[float, float]:
    height = (1 - 2 * INSET) / max(1, levels)
    return row + INSET + level * height, height * (0.86 if levels > 1 else 1)


def _bars(
    mark: types.Mark, lane: types.Lane, top: float, height: float, frame: Frame
) -> Iterator[Json]:
    """Yield a Gantt bar's rectangle, or one per outcome if it merges several runs.

    The worst outcome is at the bottom.
    """
    begin, end = _extent(mark, frame)
    if mark["runs"] > 1 and lane["cell_s"]:
        end = min(end, begin + lane["cell_s"] * 1000)
    wide = max(end, begin + frame.span_ms * WIDTH_MIN)
    if end <= frame.span_ms < wide:  # widen the latest runs to the left, or they would be cut off
        begin, wide = frame.span_ms * (1 - WIDTH_MIN), frame.span_ms
    tooltip = _tooltip_fields(mark, frame)
    bottom = top + height
    for status, share in _shares(mark):
        yield {
            "begin": begin,
            "end": wide,
            "y": bottom - share * height,
            "y2": bottom,
            "status": status,
            **tooltip,
        }
        bottom -= share * height


def _shares(mark: types.Mark) -> list[tuple[str, float]]:
    if mark["runs"] == 1:
        return [(mark["status"], 1.0)]
    counts = mark["counts"]
    present = [status for status in _STATUSES_BY_SEVERITY if counts.get(status)]
    total = sum(counts[status] for status in present)
    heights = [max(SLICE_MIN, counts[status] / total) for status in present]
    return [
        (status, height / sum(heights)) for status, height in zip(present, heights, strict=True)
    ]


def _tooltip_fields(mark: types.Mark, frame: Frame) -> Json:
    """Return a bar's tooltip fields and the destination of a click on it."""
    begin, end = moment(mark["from"]), moment(mark["to"]) or frame.now
    took = (end - begin) / timedelta(milliseconds=1) if begin else None
    if mark["runs"] > 1:
        first, last = frame.x(mark["from"]) or 0.0, frame.x(mark["to"]) or 0.0
        parts = [f"{count} {status}" for status, count in mark["counts"].items() if count]
        summary, go = f"{mark['runs']} runs: {', '.join(parts)}", f"zoom:{first:.0f}:{last:.0f}"
    else:
        fires = mark["counts"].get(mark["status"], 0)
        summary = f"{fires} fires {mark['status']}" if fires > 1 else mark["status"]
        go = f"run:{mark['execution_id']}"
    return {
        "go": go,
        "job": mark["job_name"],
        "what": summary,
        "from": format_in_zone(mark["from"], frame.zone),
        "to": format_in_zone(mark["to"], frame.zone) if mark["to"] else "now",
        "took": milliseconds(took),
        "late": milliseconds(mark["lateness_ms"]),
    }


def _lateness_line(mark: types.Mark, y: float, frame: Frame) -> Json | None:
    """Return the line from a run's fire time to its start, or to now if it is waiting."""
    fire = frame.x(mark["fire"])
    if fire is None or mark["runs"] > 1:
        return None
    begin = frame.x(mark["from"]) if mark["from"] else frame.x(frame.now.isoformat())
    late = (begin or 0.0) - fire
    if late <= 0 or begin is None or begin <= 0:
        return None
    color = STATUS_COLOR["unknown"] if late >= LATE_MS else GREY
    return {
        "begin": max(0.0, fire),
        "end": begin,
        "y": y,
        "color": color,
        **_tooltip_fields(mark, frame),
    }


def _planned(mark: types.Mark, row: int, frame: Frame) -> Json:
    return {
        "begin": frame.x(mark["fire"]),
        "y": row + 0.5,
        "go": f"job:{mark['job_id']}",
        "job": mark["job_name"],
        "what": "planned",
        "from": format_in_zone(mark["fire"], frame.zone),
    }


def _non_overlapping_markers(coming: list[Json], frame: Frame) -> list[Json]:
    """Return a Gantt row's planned-run markers, up to the point where they would overlap."""
    for index, (before, ring) in enumerate(pairwise(coming), 1):
        if ring["begin"] - before["begin"] < frame.span_ms * MARKER_GAP_MIN:
            return coming[:index]
    return coming


# ---- layers -------------------------------------------------------------------------------------

_TOOLTIP_TITLES: Final = (
    *(("job", "Job"), ("what", "What"), ("from", "From"), ("to", "To"), ("took", "Took")),
    ("late", "Late by"),
)


def _tooltip(*names: str) -> list[Json]:
    fields = names or tuple(name for name, _ in _TOOLTIP_TITLES)
    return [
        {"field": name, "type": "nominal", "title": title}
        for name, title in _TOOLTIP_TITLES
        if name in fields
    ]


def _bar_layer(bars: list[Json]) -> Json:
    names = [name for name in STATUS_COLOR if any(bar["status"] == name for bar in bars)]
    scale = {"domain": names, "range": [STATUS_COLOR[name] for name in names]}
    return {
        "data": {"values": bars},
        "params": [
            {"name": "chosen", "select": {"type": "point", "fields": ["go"]}},
            {"name": "zoom", "select": {"type": "interval", "encodings": ["x"]}},
        ],
        "mark": {"type": "rect", "clip": True, "cornerRadius": 2, "cursor": "pointer"},
        "encoding": {
            # The outline keeps a short run visible on a narrow screen.
            "stroke": {"field": "status", "type": "nominal", "scale": scale, "legend": None},
            "x2": {"field": "end"},
            "y2": {"field": "y2"},
            "color": {
                "field": "status",
                "type": "nominal",
                "scale": scale,
                "legend": {
                    "orient": "top",
                    "title": None,
                    "labelColor": GREY,
                    "symbolType": "square",
                    "symbolOpacity": 1,
                },
            },
            "opacity": {
                "condition": {"test": "datum.status == 'success'", "value": SUCCESS_OPACITY},
                "value": 1,
            },
            "tooltip": _tooltip(),
        },
    }


def _planned_layer(planned: list[Json]) -> Json:
    return {
        "data": {"values": planned},
        "params": [{"name": "coming", "select": {"type": "point", "fields": ["go"]}}],
        "mark": {
            "type": "point",
            "filled": False,
            "size": 46,
            "strokeWidth": 1.5,
            "color": GREY,
            "opacity": 1,
            "cursor": "pointer",
        },
        "encoding": {"tooltip": _tooltip("job", "what", "from")},
    }


def _rules(rows: list[Json], style: Json, *, colored: bool = False) -> Json:
    encoding: Json = {"x2": {"field": "end"}}
    if colored:
        encoding["color"] = {"field": "color", "type": "nominal", "scale": None}
        encoding["tooltip"] = _tooltip("job", "what", "from", "late")
    return {
        "data": {"values": rows},
        "mark": {"type": "rule", "clip": True, **style},
        "encoding": encoding,
    }


def _now_layer(x: float) -> Json:
    return {
        "data": {"values": [{"begin": x}]},
        "mark": {"type": "rule", "color": ACCENT, "strokeWidth": 1.5, "strokeDash": [4, 3]},
        "encoding": {"y": None},
    }


# ---- axes ---------------------------------------------------------------------------------------


def _lane_axis(lanes: list[types.Lane]) -> Json:
    names = json.dumps([lane["label"] or "none" for lane in lanes])
    return {
        "values": [row + 0.5 for row in range(len(lanes))],
        "labelExpr": f"{names}[floor(datum.value)]",
        "labelLimit": 190,
        "labelColor": GREY,
        "labelPadding": 8,
        "labelOverlap": False,
        "ticks": False,
        "domain": False,
        "grid": False,
    }
