"""Overview: what needs you, what runs next, the last days, and what has changed."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final
from zoneinfo import ZoneInfo

import streamlit as st

from analytics.charts.units import milliseconds
from app.console.page import Page
from app.console.panel import Element, element, panel, parts
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.format import display_now, percent
from app.console.widgets.layout import header, more_menu
from app.console.widgets.live import live
from app.console.widgets.run_filter import NOT_SKIPPED, RunFilter
from app.console.widgets.time_range import TimeRange, time_range_control
from engine.core.english import counted
from pages.explore.trend_tiles import relative_change, trend_chart, trend_tile
from pages.overview.attention import Situation, find_problems, read_situation
from pages.overview.demo_tour import confirm_removal, demo_tour
from pages.overview.inbox import show_inbox
from pages.overview.recent_days import show_recent_days
from pages.overview.welcome import show_welcome

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Overview",
    ":material/dashboard:",
    0,
    "Overview",
    keywords="incidents acknowledge snooze resolve attention",
)
PACE_S: Final = 10.0
CHANGES_SHOWN: Final = 3
FIGURES_SQL: Final = """count(*) FILTER (is_success) / nullif(sum(evaluated), 0) AS success_rate,
  count(*) FILTER (is_failure) AS failed,
  sum(missed) AS missed,
  count(*) FILTER (is_run) AS runs,
  quantile_cont(lateness_ms, 0.95) AS lateness_p95_ms"""


def render(console: Console) -> None:
    if not console.client.cluster.status()["jobs_total"]:
        show_welcome(console)
        return
    now = display_now().astimezone(ZoneInfo(console.zone))
    place = console.zone.rpartition("/")[2].replace("_", " ")
    with header("Overview", f"{now:%A %-d %B}, with times in {place}"):
        has_demo = demo_tour(console)
        if console.may("job:create") and st.button(
            "New job", type="primary", shortcut="N", key="shortcut_new_job"
        ):
            console.go("editor")
        menu = st.container(width="content")
    body = st.container()
    with st.container(horizontal=True, horizontal_alignment="right", key="overview_period"):
        period = time_range_control(console, "24h")
    if has_demo:
        st.caption("The demo's jobs have a synthetic history.")
    with menu:
        entries: dict[str, Callable[[], None]] = {
            "All incidents": partial(console.go, "notifications"),
            "Outstanding work": partial(console.go, "work", work_unfinished="true"),
            "Timeline": partial(console.go, "timeline", **period.params),
            "Open in SQL": lambda: console.go(
                "sql", sql=RunFilter(period).sql(console, FIGURES_SQL)
            ),
        }
        if has_demo and console.may("job:delete"):
            entries["Remove the demo"] = partial(
                st.dialog("Remove the demo?")(confirm_removal), console
            )
        more_menu(entries, key="overview")
    with body:
        live("overview_live", partial(_content, console, period), pace_s=PACE_S, every="30s")


def _content(console: Console, period: TimeRange) -> None:
    period = period.current()
    situation = read_situation(console, period)
    problems = find_problems(console, situation)
    show_inbox(console, situation, problems)
    show_recent_days(console, problems, situation.overview.get("latest_result"))
    panel(_changes(situation), _figures(console, situation.overview, period), key="changes")


def _changes(situation: Situation) -> Element | None:
    trends = [trend for trend in situation.trends.values() if relative_change(trend) is not None]
    tiles = [
        trend_tile(
            trend,
            Link("anomalies", {"finding": trend["anomaly_id"]}),
            "duration" if trend["measure"] == "duration" else trend["title"],
            trend_chart(trend, 84),
        )
        for trend in trends[:CHANGES_SHOWN]
    ]
    if not situation.anomalies:
        return None
    more = parts.link(Link("anomalies", {}), "All anomalies")
    caption = "" if tiles else "some jobs have anomalies"
    return parts.section("What changed", caption, parts.tiles(CHANGES_SHOWN, *tiles), more=more)


def _figures(console: Console, overview: types.Overview, period: TimeRange) -> Element:
    """Return the figures of the period. Each links to the runs behind it."""
    counts, runs = overview["counts"], RunFilter(period)
    failed, missed = overview.get("failures", counts["failed"]), overview.get("missed", 0)
    figures = {
        counted(sum(counts.values()) - counts["skipped"], "run"): replace(runs, status=NOT_SKIPPED),
        f"{failed:,} failed": replace(runs, status="failed"),
    }
    if missed:
        figures[f"{missed:,} missed"] = replace(runs, status="missed")
    if overview["success_rate"] is not None:
        figures[f"{percent(overview['success_rate'])} succeeded"] = replace(runs, status="success")
    if (lateness := overview["lateness_ms"]["p95"]) is not None:
        figures[f"95% started within {milliseconds(lateness)}"] = replace(runs, sort="-lateness")
    links = (_figure(text, runs) for text, runs in figures.items())
    notice = parts.toned(overview.get("notice", ""), "warn")
    return parts.section(period.label(console.zone), "", element("div.row.totals", *links, notice))


def _figure(text: str, runs: RunFilter) -> Element:
    number, _, label = text.partition(" ")
    link = Link("executions", runs.params)
    return parts.link(link, element("span.figure", number), f" {label}", look="quiet")
