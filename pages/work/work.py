"""Console page that shows which work is done, and repairs the rest."""

from __future__ import annotations

from typing import Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.layout import header
from app.console.widgets.live import PACE_S, showing_errors
from app.console.widgets.time_range import DAY_PRESETS, time_range_control
from engine.core.clock import SECOND_US, SystemClock
from pages.work.grid import work_grid
from pages.work.progress import repair_progress
from pages.work.repair import RepairDraft, repair_dialog
from pages.work.work_list import JobFilter, outstanding_list

PAGE = Page(
    "Work",
    ":material/grid_view:",
    1,
    "Runs",
    keywords="repair outstanding failed missed dead letters dlq redrive backfills catch-up grid",
    needs="execution:read",
)
VIEWS: Final = ("Grid", "List")
SLOW_US: Final = 2 * SECOND_US
SLOW_PACE_S: Final = 30.0
"""The interval between refreshes that take longer than `SLOW_US`, so that they spare the node."""


def render(console: Console) -> None:
    with header("Work", "dates in each job's time zone"):
        view = st.segmented_control(
            "View",
            VIEWS,
            default="Grid",
            required=True,
            key="work_view",
            bind="query-params",
            label_visibility="collapsed",
        )
        period = time_range_control(console, "30d", presets=DAY_PRESETS)
    with st.container(horizontal=True, vertical_alignment="center", key="filters_work"):
        name, tag = _field("q", "Job or chain", 260), _field("tag", "Tag (key:value)", 170)
        jobs: JobFilter = {
            "q": name,
            "tag": [tag] if tag else [],
            "target": _field("target", "Target (host:port)", 190),
            "namespace": console.namespace,
        }
        is_unfinished = view == "Grid" and st.toggle(
            "Only jobs with unfinished work", key="work_unfinished", bind="query-params"
        )

    @st.fragment(key="work_live", run_every=SLOW_PACE_S)
    def content() -> None:
        clock = SystemClock()
        started_us = clock.monotonic_us()
        with st.container(), showing_errors():
            with st.container():
                if view == "Grid":
                    work_grid(console, jobs, period.current(), unfinished=is_unfinished)
                else:
                    outstanding_list(console, jobs, period.current())
            repair_progress(console)
        is_slow = clock.monotonic_us() - started_us > SLOW_US
        events = {"namespace": console.namespace or None}
        redraw_on_changes("work_changes", pace_s=SLOW_PACE_S if is_slow else PACE_S, filters=events)

    content()
    if job := st.query_params.pop("repair", None):  # from Run now
        repair_dialog(console, RepairDraft({"jobs": [job], "since": period.since or ""}))


def _field(name: str, label: str, width: int) -> str:
    return st.text_input(
        label,
        key=f"work_{name}",
        bind="query-params",
        type="search",
        placeholder=label,
        label_visibility="collapsed",
        width=width,
    ).strip()
