"""Console page with heatmaps of load, failures and duration by day and hour of the week."""

from __future__ import annotations

from datetime import UTC, date, datetime, time, timedelta
from typing import TYPE_CHECKING, Any, Final
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.groups import job_choice
from app.console.widgets.heatmaps import MEASURES, format_peak_value, picked_day, week_map, year_map
from app.console.widgets.layout import card, empty_state, header

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Heatmap", ":material/calendar_month:", 3, "Runs", keywords="calendar")
YEARS: Final = 5
DAY: Final = "calendar_day"


def render(console: Console) -> None:
    # the viewer's clock, only used to choose the initial year
    today = datetime.now(UTC).astimezone(ZoneInfo(console.zone)).date()  # noqa: TID251
    with header("Heatmap", "runs, failures and durations by day and hour"):
        selected = st.segmented_control(
            "Show",
            list(MEASURES),
            default="Load",
            key="calendar_show",
            bind="query-params",
            label_visibility="collapsed",
            required=True,
        )
    filters = _filters(console, today)
    if not _is_zone(filters["zone"]):
        st.warning(
            f"**{plain(filters['zone'])}** is not a time zone. Enter an IANA name such as "
            "Europe/Berlin.",
            icon=":material/schedule:",
        )
        return
    year = console.client.read_year(**filters)
    if not year["days"]:
        empty_state(
            f"Nothing ran in {year['year']}",
            "No run matches. Choose another year, or remove some filters.",
            key="calendar",
        )
        return
    _year(console, year, selected or "Load")
    _week(year, selected or "Load")


def _filters(console: Console, today: date) -> dict[str, Any]:
    with st.container(horizontal=True, vertical_alignment="bottom"):
        year = st.selectbox(
            "Year",
            [today.year - back for back in range(YEARS)],
            key="calendar_year",
            bind="query-params",
            width=110,
        )
        zone = st.text_input(
            "Time zone",
            key="calendar_zone",
            bind="query-params",
            placeholder=console.zone,
            help="The IANA time zone in which days and hours are counted",
            width=190,
        )
        job = job_choice(
            console, key="calendar_job", bind="query-params", placeholder="any", width=240
        )
    return {
        "year": year,
        "zone": zone or console.zone,
        "job_id": job or None,
        "namespace": console.namespace or None,
    }


def _name(label: str) -> str:
    return f"{label}, 95th percentile," if MEASURES[label].endswith("_ms") else label


def _is_zone(name: str) -> bool:
    try:
        ZoneInfo(name)
    except (ZoneInfoNotFoundError, ValueError, OSError):
        return False
    return True


def _year(console: Console, year: types.Calendar, label: str) -> None:
    measure, title = MEASURES[label], f"{_name(label)} by day"
    counts = f"{year['runs']:,} runs · {year['failed']:,} failed in {year['year']}, {year['zone']}"
    most = format_peak_value(year["days"], measure)
    with card(title, f"{counts} · at most {most} a day · click a day for details", key="year"):
        event = st.echarts_chart(
            year_map(year, measure),
            key=f"calendar_chart_{year['year']}_{measure}",
            height=152,
            on_select="rerun",
            alt=f"{title} of {year['year']}: {counts}",
        )
        clicked = picked_day(year, measure, event["selection"])
        if clicked and st.session_state.get("calendar_clicked") != clicked:
            st.session_state[DAY] = date.fromisoformat(clicked)
        st.session_state["calendar_clicked"] = clicked
        _day(console, year)


def _day(console: Console, year: types.Calendar) -> None:
    """Show the day that was clicked or entered, with links to its timeline and runs."""
    first, last = date(year["year"], 1, 1), date(year["year"], 12, 31)
    if (selected_day := st.session_state.get(DAY)) and not first <= selected_day <= last:
        del st.session_state[DAY]
    with st.container(horizontal=True, vertical_alignment="center"):
        day = st.date_input(
            "Day",
            None,
            first,
            last,
            key=DAY,
            bind="query-params",
            format="YYYY-MM-DD",
            label_visibility="collapsed",
            width=150,
        )
        if day is None:
            st.caption("Choose a day here or in the heatmap.")
            return
        stats = next((row for row in year["days"] if row["date"] == day.isoformat()), None)
        summary = f"{stats['runs']:,} runs, {stats['failed']:,} failed" if stats else "nothing ran"
        st.markdown(f"**{day:%A, %-d %B}** · {summary}")
        since, until = _bounds(day, year["zone"])
        console.link("Timeline of that day", "timeline", timeline_from=since, timeline_to=until)
        console.link(
            "Runs that ended", "executions", executions_since=since, executions_until=until
        )


def _bounds(day: date, zone: str) -> tuple[str, str]:
    """Return the start and end of a day in a time zone, as RFC 3339 times in UTC."""
    midnights = (
        datetime.combine(boundary_day, time(), ZoneInfo(zone))
        for boundary_day in (day, day + timedelta(days=1))
    )
    since, until = (midnight.astimezone(UTC).isoformat() for midnight in midnights)
    return since, until


def _week(year: types.Calendar, label: str) -> None:
    measure, title = MEASURES[label], f"{_name(label)} by hour of the week"
    most = format_peak_value(year["hours"], measure)
    caption = f"all weeks of {year['year']} together, {year['zone']} · at most {most} an hour"
    with card(title, caption, key="week"):
        st.echarts_chart(
            week_map(year, measure),
            key=f"calendar_week_{year['year']}",
            height=268,
            alt=f"{title}, {caption}",
        )
