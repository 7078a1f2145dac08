"""The middle of Overview: the last days of the jobs with a problem, and the latest result."""

from __future__ import annotations

import json
from collections.abc import Sequence
from itertools import zip_longest
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.panel import panel, parts
from app.console.session import Console
from app.console.table import Link
from pages.files import previews
from pages.jobs.day_grid import jobs_grid
from pages.overview.attention import Problem

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

DAYS: Final = 21
JOBS_MAX: Final = 6
RESULT_HEIGHT_PX: Final = 180


def show_recent_days(
    console: Console, problems: Sequence[Problem], result: types.LatestResult | None
) -> None:
    """Show the grid of days beside the latest result. Without problems, it has the first jobs."""
    in_turn = (job for jobs in zip_longest(*(problem.jobs for problem in problems)) for job in jobs)
    job_ids = [*dict.fromkeys(filter(None, in_turn))][:JOBS_MAX]
    work = console.client.work.read_grid(
        job_id=job_ids, namespace=console.namespace or None, days=DAYS, limit=JOBS_MAX
    )
    left, right = st.container(key="recent_days").columns([69, 31], gap=None)
    with left.container(gap=None, key="recent_days_grid"):
        caption = "jobs with something to do" if job_ids else ""
        more = parts.link(Link("work", {}), "All jobs")
        panel(parts.section("The last three weeks", caption, more=more), key="days_title")
        jobs_grid(console, work, key="overview_days")
    if result:
        with right.container(gap=None, key="latest_result"):
            _show_result(console, result)


def _show_result(console: Console, result: types.LatestResult) -> None:
    caption = f"{result['job'].partition('/')[2]} · {result['name']}"
    more = parts.link(Link("job", {"id": result["job_id"]}), "Open")
    panel(parts.section("Latest result", caption, more=more), key="result_title")
    try:
        content = _read(console, result)
        if not result["name"].lower().endswith(".json"):
            previews.show_image(content, result["name"])
        elif previews.is_figure(figure := json.loads(previews.decode(content))):
            margin = {"l": 8, "r": 8, "t": 36, "b": 8}
            figure["layout"] |= {"height": RESULT_HEIGHT_PX, "margin": margin, "showlegend": False}
            previews.show_figure(figure, alt=result["name"], key="latest_result_chart")
        else:
            st.caption("This file is not a chart.")
    except ApiError, ValueError, TypeError, RecursionError:  # its job's page says why
        st.caption("This file cannot be shown.")


def _read(console: Console, result: types.LatestResult) -> bytes:
    """Return a result's content. It never changes, so it is read once and not on every refresh."""
    content: bytes
    cached, content = st.session_state.get("_latest_result", (None, b""))
    if cached != result:
        content = console.client.read_file(result["execution_id"], result["name"])
        st.session_state["_latest_result"] = result, content
    return content
