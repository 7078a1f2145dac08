"""Console page with a timeline of past, overlapping, late and planned runs."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, Final

import pandas as pd
import streamlit as st

from analytics.charts.clock import moment
from analytics.charts.units import milliseconds
from app.client.errors import Unreachable
from app.console.page import Page
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.format import clock, format_time_range
from app.console.widgets.layout import card, empty_state, header, unreachable
from engine.core.english import counted
from pages.overview.gantt import frame_of, gantt

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Timeline", ":material/view_timeline:", 2, "Runs")
WINDOWS: Final = {
    "15m": timedelta(minutes=15),
    "1h": timedelta(hours=1),
    "6h": timedelta(hours=6),
    "24h": timedelta(hours=24),
    "7d": timedelta(days=7),
    "30d": timedelta(days=30),
}
STATUSES: Final = ["failed", "unknown", "running", "pending", "skipped", "success", "planned"]
LOOKAHEAD_DIVISOR: Final = 6
"""A window that follows the current time also shows a sixth of its length into the future."""
SPAN_MIN: Final = timedelta(seconds=5)
SPAN_MAX: Final = timedelta(days=366)
FROM, TO = "timeline_from", "timeline_to"
COLORS: Final = ["red", "orange", "blue", "gray", "violet", "green", "gray"]

Window = tuple[datetime, datetime]
_HINT: Final = "click a bar to open it, drag to zoom in · an orange line shows a late start"


def render(console: Console) -> None:
    chosen = _window_from_url()
    with header("Timeline", console.shared_axis_zone_caption()):
        name = st.segmented_control(
            "Window",
            list(WINDOWS),
            default="1h",
            key="timeline_window",
            bind="query-params",
            label_visibility="collapsed",
            required=True,
            on_change=_follow_now,
        )
    filters = _filters(console)
    follow = chosen is None
    draw = st.fragment(run_every="10s" if follow else None, key="timeline_live")(_board)
    draw(console, chosen, WINDOWS[name or "1h"], filters)


def _window_from_url() -> Window | None:
    """Return the time window in the URL, or None to follow the current time."""
    try:
        since, until = (moment(st.query_params.get(name)) for name in (FROM, TO))
    except ValueError:
        return None
    if since is None or until is None or since.tzinfo is None or until.tzinfo is None:
        return None
    return (since, until) if since < until else None


def _follow_now() -> None:
    for name in (FROM, TO):
        if name in st.query_params:
            del st.query_params[name]


def _show_window(since: datetime, until: datetime) -> None:
    """Switch to another time window, clamped to the minimum and maximum length."""
    middle, span = since + (until - since) / 2, min(max(until - since, SPAN_MIN), SPAN_MAX)
    for name, at in ((FROM, middle - span / 2), (TO, middle + span / 2)):
        st.query_params[name] = at.astimezone(UTC).isoformat(timespec="seconds")
    st.rerun()


def _filters(console: Console) -> dict[str, Any]:
    with st.container(horizontal=True, key="filters_timeline"):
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


def _board(
    console: Console, chosen: Window | None, length: timedelta, filters: dict[str, Any]
) -> None:
    now = datetime.now(UTC)  # noqa: TID251  # the viewer's clock, only used to position the window
    since, until = chosen or (now - length, now + length / LOOKAHEAD_DIVISOR)
    _navigation(since, until, follow=chosen is None)
    try:
        board = console.client.timeline(since=since.isoformat(), until=until.isoformat(), **filters)
    except Unreachable as error:
        unreachable(error)
        return
    if not board["lanes"]:
        empty_state(
            "Nothing in this window",
            "No run or upcoming fire time matches. Choose a longer window, or remove some filters.",
            key="timeline",
        )
        return
    lanes, total = len(board["lanes"]), board["lanes_total"]
    lanes_note = f"{lanes} of {total} lanes, those with failures first" if total > lanes else ""
    span = format_time_range(board["since"], board["until"], console.zone)
    with card(
        span,
        " · ".join(filter(None, [lanes_note, _HINT])),
        key="timeline",
    ):
        event = st.vega_lite_chart(
            gantt(board, console.zone),
            key=f"timeline_chart_{st.query_params.get(FROM)}_{st.query_params.get(TO)}_{length}",
            width="stretch",
            on_select="rerun",
            alt=descriptions.board(board, span),
        )
        st.caption(
            "A thin line connects the fire time to a late start, and a ring marks a "
            "planned fire time. A bar with several colours represents many runs: click "
            "it to zoom in."
        )
    _handle_selection(console, board, event["selection"])
    _table(console, board)


def _navigation(since: datetime, until: datetime, *, follow: bool) -> None:
    """Show the buttons, with keyboard shortcuts, that pan and zoom the timeline."""
    span = until - since
    with st.container(
        horizontal=True, vertical_alignment="center", gap="xsmall", key="filters_window"
    ):
        if st.button("Earlier", icon=":material/chevron_left:", shortcut="Left"):
            _show_window(since - span / 2, until - span / 2)
        if st.button("Later", icon=":material/chevron_right:", shortcut="Right"):
            _show_window(since + span / 2, until + span / 2)
        if st.button("Zoom in", icon=":material/zoom_in:", shortcut="Up"):
            _show_window(since + span / 4, until - span / 4)
        if st.button("Zoom out", icon=":material/zoom_out:", shortcut="Down"):
            _show_window(since - span / 2, until + span / 2)
        if st.button("Now", icon=":material/my_location:", shortcut="T", disabled=follow):
            _follow_now()
            st.rerun()  # rerun the whole page, or it would not resume following the current time
        if follow:
            st.caption("following the current time")


def _handle_selection(console: Console, board: types.Timeline, selection: Any) -> None:
    """Open the run or job that was clicked, or zoom in on the range that was dragged."""
    frame = frame_of(board, console.zone)
    if stretch := (selection.get("zoom") or {}).get("begin"):
        _show_window(frame.time_at(stretch[0]), frame.time_at(stretch[-1]))
    picked = selection.get("chosen") or selection.get("coming")
    if not picked:
        return
    kind, _, target = picked[0]["go"].partition(":")
    if kind == "run":
        console.go("execution", id=target)
    elif kind == "job":
        console.go("job", id=target)
    else:
        begin, end = map(float, target.split(":"))
        margin = max(1000.0, (end - begin) / 10)
        _show_window(frame.time_at(begin - margin), frame.time_at(end + margin))


def _table(console: Console, board: types.Timeline) -> None:
    """Show the timeline's bars as a table, for users who cannot use a pointer."""
    rows = [
        (lane["label"], mark)
        for lane in board["lanes"]
        for mark in lane["marks"]
        if mark["kind"] != "planned"
    ]
    with st.expander(f"As a table · {len(rows)} bars", icon=":material/table_rows:"):
        if not rows:
            st.caption("This window only contains planned fire times.")
            return
        _rows(console, rows)


def _rows(console: Console, rows: list[tuple[str, types.Mark]]) -> None:
    table = pd.DataFrame(
        {
            "lane": [label for label, _ in rows],
            "job": [mark["job_name"] for _, mark in rows],
            "status": [[mark["status"]] for _, mark in rows],
            "runs": [mark["runs"] for _, mark in rows],
            "from": [clock(mark["from"], console.zone) for _, mark in rows],
            "to": [clock(mark["to"], console.zone) for _, mark in rows],
            "late by": [milliseconds(mark["lateness_ms"]) for _, mark in rows],
        }
    )
    event = st.dataframe(
        table,
        key=f"timeline_table_{hash(tuple(mark['execution_id'] for _, mark in rows))}",
        hide_index=True,
        on_select="rerun",
        selection_mode="single-row",
        row_height=36,
        alt=f"{counted(len(rows), 'bar')} of the timeline as rows",
        column_config={
            "status": st.column_config.MultiselectColumn(options=STATUSES, color=COLORS)
        },
    )
    picked = event["selection"]["rows"]
    if picked and (execution_id := rows[picked[0]][1]["execution_id"]):
        console.go("execution", id=execution_id)
