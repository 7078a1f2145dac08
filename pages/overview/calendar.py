"""Console page with heatmaps of load, failures and duration by day and hour of the week."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING
from zoneinfo import available_timezones

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.explore import clicked_point
from app.console.widgets.format import plain
from app.console.widgets.groups import job_choice
from app.console.widgets.heatmaps import Measure, choose_measure, day_map, week_heatmap
from app.console.widgets.layout import card, empty_state, header
from app.console.widgets.run_filter import (
    BY_FIRST_COLUMN,
    STARTED,
    RunFilter,
    local_time,
    run_links,
)
from app.console.widgets.time_range import DAY_PRESETS, TimeRange, time_range_control

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Heatmap", ":material/calendar_month:", 3, "Runs", keywords="calendar")


def render(console: Console) -> None:
    with header("Heatmap", "runs, failures and durations by the day and hour of their start"):
        actions = st.container(width="content")
    with st.container(horizontal=True, vertical_alignment="bottom"):
        job = job_choice(
            console, key="calendar_job", bind="query-params", placeholder="any", width=240
        )
        zone = st.text_input(
            "Time zone",
            key="calendar_zone",
            bind="query-params",
            placeholder=console.zone,
            help="The IANA time zone in which days and hours are counted",
            width=190,
        )
        measure = choose_measure("calendar_show", "Runs", "p95")
    if zone and zone not in available_timezones():
        st.warning(
            f"**{plain(zone)}** is not a time zone. Enter an IANA name such as Europe/Berlin.",
            icon=":material/schedule:",
        )
        return
    console.zone = zone or console.zone
    with actions:
        chosen = time_range_control(console, "year", presets=DAY_PRESETS)
    period = TimeRange.of_days(*chosen.days, console.zone)
    calendar = console.client.read_year(
        since=period.since,
        until=period.until,
        zone=console.zone,
        job_id=job or None,
        namespace=None if job else console.namespace or None,
    )
    if not calendar["days"]:
        text = "No run matches. Choose another range, or remove some filters."
        empty_state("Nothing ran in this time range", text, key="calendar")
        return
    runs = RunFilter(period, job=job, times=(STARTED, STARTED))
    _days(console, calendar, runs, measure)
    caption = f"all weeks together · {console.shared_axis_zone_caption()}"
    with card(f"{measure.title} by hour of the week", caption, key="week"):
        week_heatmap(console, calendar["hours"], runs, measure, local_time(STARTED, console.zone))


def _days(console: Console, calendar: types.Calendar, runs: RunFilter, measure: Measure) -> None:
    title, most = f"{measure.title} by day", measure.peak(calendar["days"])
    caption = f"{calendar['runs']:,} runs · {calendar['failed']:,} failed · at most {most} a day"
    shown = replace(runs, status=measure.status)
    with card(title, caption, key="year"):
        figure = day_map(calendar["days"], *runs.period.days, measure)
        if point := clicked_point(figure, key="day_heatmap", alt=f"{title}: {caption}"):
            console.go("executions", **shown.on_day(point["customdata"][0]).params)
        columns = f"{local_time(STARTED, console.zone)}::DATE AS day,\n  {measure.sql}"
        run_links(console, shown, runs.sql(console, columns, BY_FIRST_COLUMN))
