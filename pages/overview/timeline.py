"""Console page with a timeline of past, overlapping, late and planned runs."""

from __future__ import annotations

from datetime import datetime, timedelta
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from analytics.charts.units import milliseconds
from app.client.errors import Unreachable
from app.console.chart import ChartEvent, plotly_figure
from app.console.page import Page
from app.console.session import Console
from app.console.table import (
    Cell,
    Column,
    Link,
    badge,
    table,
    text,
)
from app.console.widgets import descriptions
from app.console.widgets.format import clock, format_time_range
from app.console.widgets.layout import answer_line, empty_state, header, section, unreachable
from app.console.widgets.run_filter import BY_FIRST_COLUMN, STARTED, RunFilter, run_links
from app.console.widgets.time_range import (
    RECENT_PRESETS,
    SINCE,
    TimeRange,
    show_range,
    time_range_control,
)
from engine.core.english import counted
from engine.model.jobs.tags import split_tag
from engine.model.parameter import quote_literal, tag_condition
from pages.overview.gantt import frame_of, gantt, with_missed

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Timeline", ":material/view_timeline:", 2, "Runs")
STATUSES: Final = ["failed", "unknown", "running", "pending", "skipped", "success", "planned"]
LOOKAHEAD_DIVISOR: Final = 6
"""A window that follows the current time also shows a sixth of its length into the future."""
SPAN_MIN: Final = timedelta(seconds=5)
SPAN_MAX: Final = timedelta(days=366)
MOVES: Final = (
    ("Earlier", "chevron_left", "Left", -0.5, -0.5),
    ("Later", "chevron_right", "Right", 0.5, 0.5),
    ("Zoom in", "zoom_in", "Up", 0.25, -0.25),
    ("Zoom out", "zoom_out", "Down", -0.5, 0.5),
)
"""Each button's label, icon and key, and how far it moves each end, as a share of the length."""

_FILTER_PARAMS: Final = ("timeline_q", "timeline_tag", "timeline_by", "timeline_status")
_HINT: Final = "click a bar to open it, drag to zoom in"


def render(console: Console) -> None:
    with header("Timeline", console.shared_axis_zone_caption()):
        chosen = sum(bool(st.query_params.get(name)) for name in _FILTER_PARAMS)
        with st.popover(f"Filters ({chosen})" if chosen else "Filters", key="timeline_filters"):
            filters = _filters(console)
        period = time_range_control(console, "1h")
    draw = st.fragment(run_every="10s" if period.is_live else None, key="timeline_live")(_board)
    draw(console, period, filters)


def _show_window(since: datetime, until: datetime) -> None:
    """Switch to another time range, clamped to the minimum and maximum length."""
    middle, span = since + (until - since) / 2, min(max(until - since, SPAN_MIN), SPAN_MAX)
    start, end = (at.replace(microsecond=0) for at in (middle - span / 2, middle + span / 2))
    show_range(TimeRange(start, end).params)
    st.rerun()


def _filters(console: Console) -> dict[str, Any]:
    with st.container(horizontal=True):
        search = st.text_input(
            "Job", key="timeline_q", bind="query-params", placeholder="namespace/name", width=200
        )
        tag = st.text_input(
            "Tag", key="timeline_tag", bind="query-params", placeholder="team:data", width=150
        )
        group_by = st.text_input(
            "Lanes by",
            "job",
            key="timeline_by",
            bind="query-params",
            help="Group the timeline's rows by job, namespace or a tag's values, as in tag:team",
            width=130,
        )
        status = st.pills(
            "Status",
            STATUSES,
            selection_mode="multi",
            key="timeline_status",
            bind="query-params",
        )
    return {
        "q": search or None,
        "namespace": console.namespace or None,
        "tag": [part.strip() for part in tag.split(",") if part.strip()] or None,
        "by": group_by or None,
        "status": ",".join(status) or None,
    }


def _board(console: Console, period: TimeRange, filters: dict[str, Any]) -> None:
    period = period.current()
    since = period.end - period.length
    ahead = min(period.length / LOOKAHEAD_DIVISOR, SPAN_MAX - period.length)
    until = period.end + ahead if period.is_live else period.end
    show_answer = answer_line("timeline")
    _navigation(since, until, follow=period.is_live)
    try:
        board = console.client.timeline(since=since.isoformat(), until=until.isoformat(), **filters)
    except Unreachable as error:
        unreachable(error)
        return
    is_partial = board["lanes_total"] > len(board["lanes"])
    show_answer(_summary(board), "Only the lanes below are counted." if is_partial else "")
    if not board["lanes"]:
        empty_state(
            "Nothing in this time range",
            "No run or upcoming fire time matches. Choose a longer range, or remove some filters.",
            key="timeline",
        )
        return
    lanes, total = len(board["lanes"]), board["lanes_total"]
    lanes_note = f"{lanes} of {total} lanes, those with failures first" if total > lanes else ""
    span = format_time_range(board["since"], board["until"], console.zone)
    with section(
        span,
        " · ".join(filter(None, [lanes_note, _HINT])),
        key="timeline",
    ):
        event = plotly_figure(
            gantt(board, console.zone),
            key="timeline_chart",
            alt=descriptions.board(board, span),
            reports=["point", "box"],
        )
        _links(console, period, board, filters)
    _handle_event(console, board, event)
    _table(console, board)


def _summary(board: types.Timeline) -> str:
    """Return how many of the runs in the timeline failed."""
    runs = sum(lane["runs"] for lane in board["lanes"])
    failed = sum(lane["failed"] for lane in board["lanes"])
    if not runs:
        return "Nothing ran in this period."
    if not failed:
        return f"No failure in {counted(runs, 'run')}."
    return f"{failed:,} of {counted(runs, 'run')} failed."


def _links(
    console: Console, period: TimeRange, board: types.Timeline, filters: dict[str, Any]
) -> None:
    """Link to the runs in the timeline, and to a query that counts the finished ones by job."""
    lanes, statuses = board["lanes"], (filters["status"] or "").split(",")
    search = (filters["q"] or "").strip()
    where = [tag_condition(*split_tag(tag)) for tag in filters["tag"] or []]
    if search:
        where.append(f"contains(lower(job), {quote_literal(search.lower())})")
    if filters["status"]:
        where.append(f"status IN ({', '.join(map(quote_literal, statuses))})")
    drawn = RunFilter(period, where=tuple(where), times=("completed_at", STARTED), with_steps=True)
    counts = "job, count(*) AS runs, count(*) FILTER (is_failure) AS failed"
    # The query repeats every filter. The list of runs takes only one job and one status.
    is_one_job = board["by"] == "job" and len(lanes) == 1
    runs = RunFilter(
        period,
        job=lanes[0]["key"] if is_one_job else "",
        status=statuses[0] if len(statuses) == 1 and statuses != ["planned"] else "",
        search="" if is_one_job else search.rpartition("/")[2],
    )
    run_links(console, runs, drawn.sql(console, counts, BY_FIRST_COLUMN))


def _navigation(since: datetime, until: datetime, *, follow: bool) -> None:
    """Show the buttons, with keyboard shortcuts, that pan and zoom the timeline."""
    span = until - since
    with st.container(
        horizontal=True, vertical_alignment="center", gap="xsmall", key="filters_window"
    ):
        for label, icon, shortcut, start_shift, end_shift in MOVES:
            if st.button(label, icon=f":material/{icon}:", shortcut=shortcut):
                _show_window(since + span * start_shift, until + span * end_shift)
        if st.button("Now", icon=":material/my_location:", shortcut="T", disabled=follow):
            nearest = min(RECENT_PRESETS, key=lambda name: abs(TimeRange.parse(name).length - span))
            show_range({SINCE: nearest})
            st.rerun()  # rerun the whole page, or it would not resume following the current time
        if follow:
            st.caption("following the current time")


def _handle_event(console: Console, board: types.Timeline, event: ChartEvent) -> None:
    """Open the run or job that was clicked, or zoom in on the range that was dragged."""
    frame = frame_of(board, console.zone)
    if box := event.get("box"):
        _show_window(*sorted(map(frame.time_at, box["x"])))
    match event.get("point", {}).get("customdata"):
        case ["run", run_id]:
            console.go("execution", id=run_id)
        case ["job", job_id]:
            console.go("job", id=job_id)
        case ["zoom", first, last]:
            begin, end = frame.time_at(first), frame.time_at(last)
            margin = max(timedelta(seconds=1), (end - begin) / 10)
            _show_window(begin - margin, end + margin)


def _table(console: Console, board: types.Timeline) -> None:
    """Show the timeline's bars as a table, for users who cannot use a pointer."""
    rows = [
        {**with_missed(mark), "lane": lane["label"]}
        for lane in board["lanes"]
        for mark in lane["marks"]
        if mark["kind"] != "planned"
    ]
    with st.expander(f"As a table · {len(rows)} bars", icon=":material/table_rows:"):
        if not rows:
            st.caption("This window only contains planned fire times.")
            return
        _rows(console, rows)


def _rows(console: Console, rows: list[dict[str, Any]]) -> None:
    def start(row: dict[str, Any]) -> Cell:
        link = Link("execution", {"id": row["execution_id"]}) if row["execution_id"] else None
        return text(clock(row["from"], console.zone), link)

    columns: list[Column[dict[str, Any]]] = [
        Column("From", start, order=itemgetter("from")),
        Column("To", lambda row: clock(row["to"], console.zone), is_minor=True),
        Column("Lane", itemgetter("lane"), order=itemgetter("lane"), is_minor=True),
        Column("Job", itemgetter("job_name"), order=itemgetter("job_name")),
        Column("Status", lambda row: badge(row["status"]), order=itemgetter("status")),
        Column("Runs", itemgetter("runs"), order=itemgetter("runs"), style="number"),
        Column(
            "Late by",
            lambda row: milliseconds(row["lateness_ms"]),
            order=itemgetter("lateness_ms"),
            style="number",
            is_minor=True,
        ),
    ]
    table(
        console,
        rows,
        columns,
        key="timeline_table",
        noun="bar",
        identify=lambda row: (f"{row['lane']} {row['from']} {row['execution_id']}", row["lane"]),
        page_size=20,
    )
