"""The job editor's section for the less common schedule options."""

from __future__ import annotations

from typing import Any

import streamlit as st

from app.console.drafts import Draft
from app.console.session import Console
from app.console.widgets.moments import HELP, read_moment
from app.console.widgets.target import choice_field, has_error, show_field_error, text_field
from pages.jobs.dependencies import dependencies
from pages.jobs.job_defaults import needs_attention
from pages.jobs.periods import COVERS

TIMING = (
    *("schedule", "timezone", "dialect", "dst", "starts_at", "ends_at"),
    *("calendar", "on_closed", "window", "window_start"),
)
ZONES = ("UTC", "Europe/Berlin", "Europe/London", "America/New_York", "Asia/Tokyo")
DIALECTS = ("debian", "quartz", "robfig", "kubernetes", "aws")
CLOCK_CHANGES = {
    "debian": "as Debian's cron",
    "skip": "skip the run",
    "shift": "run later",
    "both": "follow the clock",
}
WINDOW_STARTS = {"drawn": "at random", "fixed": "at the scheduled time"}
CLOSED = {
    "skip": "does not run",
    "next": "runs on the next open day",
    "previous": "runs on the last open day before",
}


def chain_fields(draft: Draft) -> dict[str, Any]:
    """Show the section for a job's period and dependencies, and return its values by job field."""
    is_set = any(draft.base.get(name) for name in ("covers", "latest_only"))
    is_open = is_set or has_error(draft, "covers") or needs_attention(draft, ["dependencies"])
    with st.expander("Period and dependencies", expanded=is_open):
        return _period_fields(draft) | {"dependencies": dependencies(draft)}


def _period_fields(draft: Draft) -> dict[str, Any]:
    """Show the fields that say which period a run works on, and return those that are set."""
    choices, row = ["", *COVERS], st.columns(2, vertical_alignment="bottom")
    covers = row[0].selectbox(
        "Each run covers",
        choices,
        choices.index(draft.base.get("covers", "")),
        **draft.field("covers"),
        format_func=lambda name: COVERS.get(name, "not set"),
        help="Each period gets one scheduled run, which has its first day as `CHRONOS_DATE`. "
        "Unless this is set, a job without a schedule covers what its upstream job does.",
    )
    latest_only = row[1].checkbox(
        "Repair only the latest run",
        draft.base.get("latest_only", False),
        **draft.field("latest_only"),
        help="For a job that always processes the present state, such as a full refresh. "
        "A repair marks its earlier fire times as done.",
    )
    show_field_error(draft, "covers")
    values = {"covers": covers, "latest_only": latest_only}
    return {name: value for name, value in values.items() if value}


def timing_fields(console: Console, draft: Draft) -> dict[str, Any]:
    """Show the job editor's advanced schedule section, and return its values by job field."""
    is_open = needs_attention(draft, TIMING[2:]) or has_error(draft, "timezone")
    with st.expander("Schedule options: time zone, window, dates, calendar", expanded=is_open):
        zones = list(dict.fromkeys([draft.base["timezone"], *ZONES]))
        zone = st.selectbox("Time zone", zones, **draft.field("zone"), accept_new_options=True)
        show_field_error(draft, "timezone")
        return {"timezone": zone} | _schedule_fields(draft, zone) | _calendar_fields(console, draft)


def _schedule_fields(draft: Draft, timezone: str) -> dict[str, Any]:
    """Draw the fields for the cron dialect, clock changes, the jitter window and the date range."""
    stored = draft.base
    row = st.columns(4)
    dialect = row[0].selectbox(
        "Dialect",
        DIALECTS,
        DIALECTS.index(stored["dialect"]),
        **draft.field("dialect"),
        help="The cron implementation that the expression is written for.",
    )
    dst = choice_field(
        row[1],
        draft,
        "When clocks change",
        "dst",
        CLOCK_CHANGES,
        help=(
            "How to handle times that daylight saving skips or repeats. The card alongside "
            "shows the effect."
        ),
    )
    window = text_field(
        row[2],
        draft,
        "Window",
        "window",
        stored["window"],
        help=(
            "The job may start up to this long after its scheduled time. With 0s, it starts "
            "at its scheduled time."
        ),
    )
    window_start = choice_field(
        row[3],
        draft,
        "Start in the window",
        "window_start",
        WINDOW_STARTS,
        help=(
            "At random: each run starts at a random point in the window, which spreads "
            "the load of many jobs. At the scheduled time: the run starts on time, unless the "
            "balancer moves it."
        ),
    )
    bounds = {}
    for column, name, label in zip(
        st.columns(2), ("starts_at", "ends_at"), ("Not before", "Not after"), strict=True
    ):
        with column:
            text = st.text_input(
                label,
                stored[name] or "",
                **draft.field(name),
                placeholder="2027-01-01 08:00",
                help=HELP.format(zone=timezone),
            )
            # Invalid text is sent unchanged, so that the server explains the error.
            bounds[name] = text if text == stored[name] else read_moment(text, timezone) or text
            show_field_error(draft, name)
    return {
        "dialect": dialect,
        "dst": dst,
        "window": window,
        "window_start": window_start,
        **{name: text or None for name, text in bounds.items()},
    }


def _calendar_fields(console: Console, draft: Draft) -> dict[str, Any]:
    """Draw the fields for the business calendar."""
    stored = draft.base
    names = [calendar["name"] for calendar in console.client.calendars.list()["calendars"]]
    choices = list(dict.fromkeys(["", *names, stored["calendar"]]))
    row = st.columns(2)
    with row[0]:
        calendar = st.selectbox(
            "Calendar",
            choices,
            choices.index(stored["calendar"]),
            **draft.field("calendar"),
            format_func=lambda name: name or "none",
            help=(
                "A business calendar that defines when the job must not run. See the "
                "Calendars page."
            ),
        )
        show_field_error(draft, "calendar")
    if not calendar:
        return {"calendar": "", "on_closed": stored["on_closed"]}
    on_closed = choice_field(row[1], draft, "During a closure, the job", "on_closed", CLOSED)
    return {"calendar": calendar, "on_closed": on_closed}
