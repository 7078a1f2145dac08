"""Converts a response of `GET /api/v1/timeline` to a Plotly Gantt chart."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from itertools import pairwise
from typing import TYPE_CHECKING, Final, NamedTuple

from analytics.charts.clock import ChartClock, chart_clock_for, moment
from analytics.charts.colors import ACCENT, GREY, STATUS_COLOR, SUCCESS_OPACITY
from analytics.charts.parts import DATE_AXIS, LEGEND, Figure, escape_for_plotly, layout
from analytics.charts.plot import name_tick
from analytics.charts.units import milliseconds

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
CELL_FILL: Final = 0.92
"""The share of its cell that a bar fills, in a lane whose runs are merged."""
SLICE_MIN: Final = 0.2
"""Minimum share of a merged bar's height for each outcome, so that one failure shows."""
MARKER_GAP_MIN: Final = 1 / 90
"""Minimum gap between planned-run markers, as a fraction of the time window.

Markers that are closer together are drawn as a dotted line.
"""
AROUND_PX: Final = 80
"""Height that the legend and the axis need."""
LATE_MS: Final = 1_000
_STATUSES_BY_SEVERITY: Final = (
    "failed",
    "unknown",
    "missed",
    "skipped",
    "cancelled",
    "running",
    "pending",
    "success",
)


_MILLISECOND: Final = timedelta(milliseconds=1)


@dataclass(frozen=True, slots=True)
class Frame:
    """The time window of a Gantt chart. An `x` is in milliseconds since its start."""

    since: datetime
    span_ms: float
    now: datetime
    clock: ChartClock

    def x(self, text: str | None) -> float:
        """Return where a timestamp is. A missing one is the current time."""
        return ((moment(text) or self.now) - self.since) / _MILLISECOND

    def position(self, x: float) -> str:
        """Return the value on Plotly's axis for an `x`."""
        return self.clock.position((self.since + x * _MILLISECOND).isoformat())

    def time_at(self, position: str) -> datetime:
        """Return the time that a value on Plotly's axis stands for."""
        local = datetime.fromisoformat(position).replace(tzinfo=self.clock.display_zone)
        return local.astimezone(UTC)


class _Bar(NamedTuple):
    """The rectangle for one outcome of a mark. `top` and `height` are in lanes."""

    status: str
    begin: float
    end: float
    top: float
    height: float
    mark: types.Mark


class _Line(NamedTuple):
    begin: float
    end: float
    y: float


def frame_of(board: types.Timeline, zone: str) -> Frame:
    """Return the time window of a timeline response."""
    since, until, now = map(datetime.fromisoformat, (board["since"], board["until"], board["now"]))
    clock = chart_clock_for((board["since"], board["until"]), zone)
    return Frame(since, (until - since) / _MILLISECOND, now, clock)


def gantt(board: types.Timeline, zone: str) -> Figure:
    """Return a Gantt chart, in which worse outcomes are drawn over better ones.

    A point's `customdata` is `["run", ID]`, `["job", ID]` or `["zoom", from, to]`.
    """
    frame = frame_of(board, zone)
    bars, late, dotted = list[_Bar](), list[_Line](), list[_Line]()
    planned: list[tuple[int, types.Mark]] = []
    for row, lane in enumerate(board["lanes"]):
        drawn = [with_missed(mark) for mark in lane["marks"] if mark["kind"] != "planned"]
        for mark, level, levels in _levels(drawn, lane, frame):
            top, height = _bar_position(row, level, levels)
            bars += _bars(mark, lane, top, height, frame)
            late += _lateness_lines(mark, top + height / 2, frame)
        coming = [mark for mark in lane["marks"] if mark["kind"] == "planned"]
        rings = _non_overlapping_markers(coming, frame)
        planned += ((row, mark) for mark in rings)
        if len(rings) < len(coming) or (coming and lane["planned_more"]):
            end = frame.span_ms if lane["planned_more"] else frame.x(coming[-1]["fire"])
            dotted.append(_Line(frame.x(rings[-1]["fire"]), end, row + 0.5))
    traces = [
        _line_trace("late start", late, frame, color=STATUS_COLOR["unknown"], width=1.5),
        *(_bar_trace(status, bars, frame) for status in reversed(_STATUSES_BY_SEVERITY)),
        _planned_trace(planned, frame),
        _line_trace("more planned", dotted, frame, color=GREY, width=1, dash="dot"),
    ]
    return {"data": [trace for trace in traces if trace["x"]], "layout": _layout(board, frame)}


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
    begin, end = frame.x(mark["from"]), frame.x(mark["to"])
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
) -> Iterator[_Bar]:
    """Yield a Gantt bar's rectangle, or one per outcome if it merges several runs.

    The worst outcome is at the bottom.
    """
    begin, end = _extent(mark, frame)
    if cell_ms := lane["cell_s"] * 1000:  # bars are even, whether a cell has one run or several
        cell_start = begin // cell_ms * cell_ms
        filled = min(cell_start + CELL_FILL * cell_ms, frame.x(None), frame.span_ms)
        is_long = mark["runs"] == 1 and end - begin > cell_ms
        begin, end = (begin, end) if is_long else (cell_start, filled)
    wide = max(end, begin + frame.span_ms * WIDTH_MIN)
    if end <= frame.span_ms < wide:  # widen the latest runs to the left, or they would be cut off
        begin, wide = frame.span_ms * (1 - WIDTH_MIN), frame.span_ms
    bottom = top + height
    for status, share in _shares(mark):
        yield _Bar(status, begin, wide, bottom - share * height, share * height, mark)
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


def _lateness_lines(mark: types.Mark, y: float, frame: Frame) -> Iterator[_Line]:
    """Yield the line from a late run's fire time to its start, or to now if it is waiting."""
    fire, begin = frame.x(mark["fire"]), frame.x(mark["from"])
    if mark["fire"] and mark["runs"] == 1 and begin > 0 and begin - fire >= LATE_MS:
        yield _Line(max(0.0, fire), begin, y)


def _non_overlapping_markers(coming: list[types.Mark], frame: Frame) -> list[types.Mark]:
    """Return a Gantt row's planned-run markers, up to the point where they would overlap."""
    for index, (before, ring) in enumerate(pairwise(coming), 1):
        if frame.x(ring["fire"]) - frame.x(before["fire"]) < frame.span_ms * MARKER_GAP_MIN:
            return coming[:index]
    return coming


def _tooltip(mark: types.Mark, frame: Frame) -> str:
    if mark["runs"] > 1:
        parts = [f"{count} {status}" for status, count in mark["counts"].items() if count]
        summary = f"{mark['runs']} runs: {', '.join(parts)}"
    else:
        fires = mark["counts"].get(mark["status"], 0)
        summary = f"{fires} fires {mark['status']}" if fires > 1 else mark["status"]
    lines = [escape_for_plotly(mark["job_name"]), summary]
    if mark["from"]:
        took = milliseconds(frame.x(mark["to"]) - frame.x(mark["from"]))
        lines.append(f"{frame.clock.label(mark['from'])}, for {took}")
    if (mark["lateness_ms"] or 0) >= LATE_MS:
        lines.append(f"{milliseconds(mark['lateness_ms'])} late")
    return "<br>".join(lines)


def _destination(mark: types.Mark, frame: Frame) -> list[str | None]:
    if mark["runs"] == 1:
        return ["run", mark["execution_id"]]
    return ["zoom", *(frame.position(frame.x(at)) for at in (mark["from"], mark["to"]))]


def _bar_trace(status: str, bars: Sequence[_Bar], frame: Frame) -> Figure:
    own, color = [bar for bar in bars if bar.status == status], STATUS_COLOR[status]
    return {
        "type": "bar",
        "orientation": "h",
        "name": status,
        "base": [frame.position(bar.begin) for bar in own],
        "x": [bar.end - bar.begin for bar in own],
        "y": [round(bar.top + bar.height / 2, 4) for bar in own],
        "width": [round(bar.height, 4) for bar in own],
        # The outline keeps a short run visible on a narrow screen.
        "marker": {"color": color, "line": {"color": color, "width": 0.5}},
        "opacity": SUCCESS_OPACITY if status == "success" else 1,
        "customdata": [_destination(bar.mark, frame) for bar in own],
        "hovertext": [_tooltip(bar.mark, frame) for bar in own],
        "hoverinfo": "text",
    }


def _line_trace(name: str, lines: Sequence[_Line], frame: Frame, **style: object) -> Figure:
    ends = ((frame.position(line.begin), frame.position(line.end), None) for line in lines)
    return {
        "type": "scatter",
        "mode": "lines",
        "name": name,
        "x": [x for xs in ends for x in xs],
        "y": [y for line in lines for y in (line.y, line.y, None)],
        "line": style,
        "hoverinfo": "skip",
    }


def _planned_trace(planned: Sequence[tuple[int, types.Mark]], frame: Frame) -> Figure:
    return {
        "type": "scatter",
        "mode": "markers",
        "name": "planned",
        "x": [frame.position(frame.x(mark["fire"])) for _, mark in planned],
        "y": [row + 0.5 for row, _ in planned],
        "marker": {"symbol": "circle-open", "color": GREY, "size": 7},
        "customdata": [["job", mark["job_id"]] for _, mark in planned],
        "hovertext": [
            f"{escape_for_plotly(mark['job_name'])}<br>{frame.clock.label(mark['fire'] or '')}"
            for _, mark in planned
        ],
        "hoverinfo": "text",
    }


def _layout(board: types.Timeline, frame: Frame) -> Figure:
    lanes, now_x = board["lanes"], frame.x(None)
    result = layout(min(LANE_PX * len(lanes), LANES_PX_MAX) + AROUND_PX)
    result |= {"barmode": "overlay", "hovermode": "closest", "showlegend": True}
    result["legend"] = LEGEND | {"y": 0, "yanchor": "top"}
    result["xaxis"] |= DATE_AXIS | {
        "side": "top",  # below many lanes, it would be off the screen
        "range": [frame.position(0), frame.position(frame.span_ms)],
        "title": {"text": frame.clock.title},
    }
    result["yaxis"] |= {
        "range": [len(lanes), 0],
        "tickvals": [row + 0.5 for row in range(len(lanes))],
        "ticktext": [name_tick(lane["label"] or "none") for lane in lanes],
        "showgrid": False,
    }
    if 0 <= now_x <= frame.span_ms:
        x, line = frame.position(now_x), {"color": ACCENT, "width": 1, "dash": "dot"}
        result["shapes"] = [
            {"type": "line", "line": line, "x0": x, "x1": x, "yref": "paper", "y0": 0, "y1": 1}
        ]
    return result
