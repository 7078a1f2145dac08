"""Console overview page: what needs attention, and recent and upcoming runs."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, Final, Literal

import streamlit as st

from analytics.charts.units import milliseconds
from app.client.errors import Unreachable
from app.console.page import Page
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.format import ago, clock, percent, plain
from app.console.widgets.layout import card, first_job, header, unreachable
from engine.core.english import counted
from pages.overview import charts
from pages.overview.attention import needs_attention
from pages.overview.demo_banner import demo_banner
from pages.overview.gantt import frame_of, gantt

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Overview", ":material/space_dashboard:", 0, "Overview")
SPANS: Final = {
    "15m": timedelta(minutes=15),
    "1h": timedelta(hours=1),
    "6h": timedelta(hours=6),
    "24h": timedelta(hours=24),
}
LANES_MAX: Final = 14
UNUSUAL_MAX: Final = 3
ROWS_MAX: Final = 5
"""Maximum number of rows in a card beside the charts."""
DEFAULT_WINDOW: Final = "24h"
PACE_S = 5.0
LONG_WINDOW_PACE_S: Final = 15.0
"""Minimum interval between refreshes of a window over an hour, which is more expensive to query."""
FEATURES: Final = {
    "jobs": "Jobs",
    "schedules": "Recommendations",
    "anomalies": "Anomalies",
    "marketplace": "Marketplace",
    "replay": "Replay",
    "sql": "SQL",
    "reports": "Reports",
}


def render(console: Console) -> None:
    status = console.client.cluster.status()
    if not status["jobs_total"]:
        with header("Welcome", "There are no jobs yet. Choose a way to get started."):
            pass
        first_job(console)
        return
    with header("Overview", f"{status['node_id']} · {console.shared_axis_zone_caption()}"):
        window = st.segmented_control(
            "Window",
            list(SPANS),
            default=DEFAULT_WINDOW,
            key="overview_window",
            bind="query-params",
            label_visibility="collapsed",
            required=True,
        )
        if console.may("job:create") and st.button("Import", icon=":material/upload:"):
            console.go("import_wizard")
        if console.may("job:create") and st.button(
            "New job", type="primary", icon=":material/add:", shortcut="N"
        ):
            console.go("editor")
    demo_banner(console)
    _live(console, window or DEFAULT_WINDOW)


@st.fragment(run_every="30s", key="overview_live")
def _live(console: Console, window: str) -> None:
    pace_s = PACE_S if SPANS[window] <= timedelta(hours=1) else LONG_WINDOW_PACE_S
    redraw_on_changes("overview_changes", pace_s=pace_s)
    # the viewer's clock, only used for display, as in "2 min ago"
    now = datetime.now(UTC)  # noqa: TID251
    namespace = console.namespace or None
    try:
        data = console.client.overview(window=window, timeline=False, namespace=namespace)
        needs_attention(console, data, console.client.cluster.status().get("alarms", []), now)
        board = console.client.timeline(
            since=(now - SPANS[window]).isoformat(),
            until=now.isoformat(),
            lanes=LANES_MAX,
            namespace=namespace,
        )
    except Unreachable as error:
        unreachable(error)
        return
    _feature_links(console)
    if notice := data.get("notice"):
        st.warning(notice, icon=":material/history:")
    _cards(console, data, window, now)
    left, right = st.columns([2.2, 1])
    with left:
        _executions(console, board, window)
        with card("Throughput", "runs by outcome", key="throughput"):
            options = charts.throughput(data["series"], console.zone)
            alt_text = descriptions.throughput(data["series"], window)
            st.echarts_chart(options, key="overview_throughput", height=220, alt=alt_text)
    with right:
        _questions(console)
        _anomalies(console)
        _up_next(data, now)
    st.caption(f"updated {clock(now.isoformat(), console.zone)[11:]}")


def _executions(console: Console, board: types.Timeline, window: str) -> None:
    """Show recent runs with one lane per job. A bar for many runs opens the timeline."""
    lanes, total = len(board["lanes"]), board["lanes_total"]
    lanes_note = (
        f"{lanes} of the {total} jobs and steps with runs, failures first · "
        if total > lanes
        else ""
    )
    with card("Runs", f"{lanes_note}last {window} · click a bar to open it", key="timeline"):
        if not lanes:
            st.caption("Nothing ran in this window.")
            return
        event = st.vega_lite_chart(
            gantt(board, console.zone),
            key="overview_timeline",
            width="stretch",
            on_select="rerun",
            alt=descriptions.board(board, f"the last {window}"),
        )
        stretch = (event["selection"].get("zoom") or {}).get("begin")
        picked = event["selection"].get("chosen")
        if stretch or picked:
            kind, _, target = picked[0]["go"].partition(":") if picked else ("zoom", "", "")
            if kind == "run":
                console.go("execution", id=target)
            frame = frame_of(board, console.zone)
            ends = [frame.time_at(float(x)) for x in stretch or target.split(":")]
            console.go(
                "timeline", timeline_from=ends[0].isoformat(), timeline_to=ends[-1].isoformat()
            )


def _cards(console: Console, data: types.Overview, window: str, now: datetime) -> None:
    """Show the five key metrics, each with a link to its details."""
    series = charts.trim_leading_empty_buckets(data["series"])
    counts, lateness = data["counts"], data["lateness_ms"]
    failures, missed = data.get("failures", counts["failed"]), data.get("missed", 0)
    row = st.columns(5)
    with row[0], _number("success"):
        _metric(
            "Success rate",
            percent(data["success_rate"]),
            f"{failures} failed" + (f", {missed} missed" if missed else ""),
            color="red" if failures or missed else "gray",
            bars=[bucket["failed"] for bucket in series],
        )
        since = clock((now - SPANS[window]).isoformat(), console.zone)
        console.link(
            "Failed runs", "executions", executions_status="failed", executions_since=since
        )
    with row[1], _number("runs"):
        _metric(
            "Runs / min",
            f"{data['runs_per_minute']:.1f}",
            f"{sum(counts.values()) - counts['skipped']} in {window}",
            bars=[bucket["success"] + bucket["failed"] for bucket in series],
        )
        console.link("All runs", "executions")
    with row[2], _number("running"):
        _metric("Running now", data["running"], f"{data['pending']} waiting")
        st.space("stretch")
        console.link("Runs in progress", "executions", executions_status="running")
    with row[3], _number("lateness"):
        _metric(
            "Lateness p95",
            milliseconds(lateness["p95"]),
            f"p99 {milliseconds(lateness['p99'])}",
            line=[bucket["lateness_p95_ms"] or 0 for bucket in series],
        )
        console.link("By minute", "sql", query="lateness-by-minute")
    with row[4], _number("jobs"):
        _metric("Jobs", data["jobs_total"], f"{data['jobs_enabled']} enabled")
        st.space("stretch")
        console.link("All jobs", "jobs")


def _number(key: str) -> Any:
    return st.container(border=True, height="stretch", gap="xsmall", key=f"number_{key}")


def _metric(
    label: str,
    value: float | str,
    beside: str,
    *,
    color: Literal["red", "gray"] = "gray",
    bars: list[float] | None = None,
    line: list[float] | None = None,
) -> None:
    st.metric(
        label,
        value,
        beside,
        delta_color=color,
        delta_arrow="off",
        chart_data=bars or line,
        chart_type="bar" if bars else "line",
    )


def _feature_links(console: Console) -> None:
    with st.container(horizontal=True, gap="xsmall", key="overview_features"):
        for page, label in FEATURES.items():
            console.link(label, page)


def _anomalies(console: Console) -> None:
    """Show the latest open anomalies, such as slowdowns or failures at a particular hour."""
    response = console.client.findings.list(
        state="open", namespace=console.namespace or None, limit=UNUSUAL_MAX
    ).first()
    if not response["findings"]:
        return
    more = response["total"] - len(response["findings"])
    with card("Anomalies", f"{more:,} more" if more else "", key="unusual"):
        for anomaly in response["findings"]:
            with st.container(horizontal=True, vertical_alignment="center", wrap=False):
                st.markdown(
                    f"**{plain(anomaly['job_name'])}**  \n:gray[{plain(anomaly['evidence'])}]",
                    width="stretch",
                )
                if st.button("View", key=f"unusual_{anomaly['id']}", type="tertiary"):
                    console.go("anomalies", finding=anomaly["id"])


def _questions(console: Console) -> None:
    """Show links that answer the most common questions."""
    with card("Investigate", key="questions"):
        console.link("What got slower?", "anomalies", type="slowdown")
        console.link("Which runs were skipped?", "executions", executions_status="skipped")
        console.link("When will the batch finish?", "forecasts")


def _up_next(data: types.Overview, now: datetime) -> None:
    with card("Up next", key="up_next"):
        if not data["up_next"]:
            st.caption("No enabled job has an upcoming run.")
            return
        rows = {
            plain(f"{row['namespace']}/{row['job_name']}"): _time_until(row["next_run"], now)
            for row in data["up_next"][:ROWS_MAX]
        }
        alt_text = f"The next {counted(len(rows), 'job')} to run, and the time until each starts"
        st.table(rows, border="horizontal", alt=alt_text)


def _time_until(next_run: str, now: datetime) -> str:
    return ago(next_run, now) if datetime.fromisoformat(next_run) > now else "now"
