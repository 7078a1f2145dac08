"""Console overview page: what needs attention, a few figures, and the recent runs."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.units import milliseconds
from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import percent
from app.console.widgets.layout import first_job, header
from app.console.widgets.live import live
from app.console.widgets.run_filter import NOT_SKIPPED, RunFilter, open_in_sql
from app.console.widgets.time_range import TimeRange, time_range_control
from pages.overview.attention import needs_attention
from pages.overview.demo_banner import demo_banner

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Overview", ":material/space_dashboard:", 0, "Overview")
PACE_S: Final = 5.0
LONG_RANGE_PACE_S: Final = 15.0
"""Minimum interval between refreshes of a range over an hour, which is more expensive to query."""
FIGURES_SQL: Final = """count(*) FILTER (is_success) / nullif(sum(evaluated), 0) AS success_rate,
  count(*) FILTER (is_failure) AS failed,
  sum(missed) AS missed,
  count(*) FILTER (is_run) AS runs,
  quantile_cont(lateness_ms, 0.95) AS lateness_p95_ms"""


def render(console: Console) -> None:
    if not console.client.cluster.status()["jobs_total"]:
        caption = "There are no jobs yet. Choose a way to get started."
        with header("Welcome", caption if console.may("job:create") else ""):
            pass
        first_job(console)
        return
    with header("Overview", console.shared_axis_zone_caption()):
        period = time_range_control(console, "24h")
        if console.may("job:create") and st.button(
            "New job", type="primary", icon=":material/add:", shortcut="N"
        ):
            console.go("editor")
    demo_banner(console)
    pace_s = PACE_S if period.length <= timedelta(hours=1) else LONG_RANGE_PACE_S
    live("overview_live", partial(_content, console, period), pace_s=pace_s, every="30s")


def _content(console: Console, period: TimeRange) -> None:
    period, namespace = period.current(), console.namespace or None
    data = console.client.overview(
        window=period.window, until=period.until, timeline=False, namespace=namespace
    )
    needs_attention(console, data, console.client.cluster.status())
    _figures(console, data, RunFilter(period))


def _figures(console: Console, data: types.Overview, runs: RunFilter) -> None:
    """Show the figures, each above the links to the runs behind it."""
    counts, lateness = data["counts"], data["lateness_ms"]
    failed, missed = data.get("failures", counts["failed"]), data.get("missed", 0)
    all_time = RunFilter(TimeRange.parse("all", "", "UTC"))
    losses = {f"{failed:,} failed": replace(runs, status="failed")}
    if missed:
        losses[f"{missed:,} missed"] = replace(runs, status="missed")
    figures = [
        ("Success rate", percent(data["success_rate"]), losses),
        (
            "Runs",
            f"{sum(counts.values()) - counts['skipped']:,}",
            {"Show runs": replace(runs, status=NOT_SKIPPED)},
        ),
        (
            "Lateness p95",
            milliseconds(lateness["p95"]),
            {"Show late runs": replace(runs, sort="-lateness")},
        ),
        (
            "In progress",
            f"{data['running'] + data['pending']:,}",
            {
                f"{data['running']:,} running": replace(all_time, status="running"),
                f"{data['pending']:,} waiting": replace(all_time, status="pending"),
            },
        ),
    ]
    with st.container(border=True, gap="xsmall", key="figures"):
        *columns, last = st.columns([3] * len(figures) + [2])
        with last:
            open_in_sql(console, runs.sql(console, FIGURES_SQL))
        for column, (label, value, links) in zip(columns, figures, strict=True):
            column.metric(label, value)
            with column.container(horizontal=True, gap=None):
                for title, behind in links.items():
                    console.link(title, "executions", **behind.params)
        if notice := data.get("notice"):
            st.warning(notice, icon=":material/history:")
