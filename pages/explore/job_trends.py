"""Explore's first view: one small chart for each job, with those that changed first."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.view_sql import measure_of
from app.console.panel import Element, panel, parts
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, offer_history
from app.console.widgets.view_chart import PREFIX, PeriodView
from engine.core.english import counted
from engine.model.run_view import TOP_MAX
from pages.explore.controls import SMALL_CHARTS
from pages.explore.trend_tiles import (
    is_good_news,
    job_name,
    relative_change,
    trend_chart,
    trend_tile,
)

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PER_ROW: Final = 4
_NUMBERS: Final = ("no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine")


def show_job_trends(console: Console, spec: PeriodView, found: types.JobTrends) -> None:
    """Show the sentence that sums the jobs up, and their small charts."""
    if found["notice"]:
        st.caption(plain(found["notice"]))
    if not found["trends"]:
        hint = "Choose a longer period, another measure or other jobs."
        empty_state("No run in this period has this measure", hint, key="explore")
        offer_history(console)
        return
    names = Counter(job_name(trend["job"]) for trend in found["trends"])

    def tiles(trends: Sequence[types.Trend], height: int, *, has_axis: bool) -> Element:
        drawn = []
        for trend in trends:
            view = spec.view.model_copy(update={"jobs": [trend["job_id"]], "top": 0})
            target = Link("explore", spec._replace(view=view).params(console))
            is_ambiguous = names[job_name(trend["job"])] > 1
            namespace = trend["job"].partition("/")[0] if is_ambiguous else ""
            chart = trend_chart(trend, height, has_axis=has_axis)
            drawn.append(trend_tile(trend, target, namespace, chart))
        return parts.tiles(_per_row(len(drawn)), *drawn)

    changed = [trend for trend in found["trends"] if trend["anomaly_id"]]
    others = [trend for trend in found["trends"] if not trend["anomaly_id"]]
    if len(found["trends"]) < found["jobs"] and not spec.view.top:  # a link leads to the rest
        others = others[: len(others) // PER_ROW * PER_ROW or None]
    order = "longest first" if found["trends"][0]["unit"] == "ms" else "highest first"
    below = parts.section(
        "Steady" if changed else "Jobs",
        order,
        tiles(others, 44, has_axis=False),
        more=_more(found),
    )
    panel(
        _answer(found, changed, measure_of(spec.view.measure).title),
        tiles(changed, 104, has_axis=True) if changed else None,
        below if others else _more(found),
        key="job_trends",
    )


def _per_row(count: int) -> int:
    """Return how many tiles are in a row, so that a few tiles fill their rows."""
    return {1: 2, 2: 2, 3: 3, 5: 3, 6: 3}.get(count, PER_ROW)


def _more(found: types.JobTrends) -> Element | None:
    if len(found["trends"]) >= found["jobs"]:
        return None
    if len(found["trends"]) >= TOP_MAX:
        return parts.toned(f"{TOP_MAX} of {found['jobs']:,} jobs. Choose a tag to see others.")
    label = f"Show all {found['jobs']}" if found["jobs"] <= TOP_MAX else f"Show {TOP_MAX} jobs"
    params = {f"{PREFIX}kind": SMALL_CHARTS, f"{PREFIX}top": str(TOP_MAX)}
    return parts.link(Link("", params), label)


def _answer(found: types.JobTrends, changed: Sequence[types.Trend], measure: str) -> Element:
    if not changed:
        first = job_name(found["trends"][0]["job"])
        if found["jobs"] == 1:
            return parts.answer(f"{measure} of {first}.")
        return parts.answer(f"{measure} is highest for {first}, of {found['jobs']:,} jobs.")
    steady = found["jobs"] - found["changed"]
    aside = {0: "", 1: "The other one is steady."}.get(steady, f"The other {steady:,} are steady.")
    is_complete = len(changed) == found["changed"]
    has_levels = all(relative_change(trend) is not None for trend in changed)
    if not (changed[0]["measure"] == "duration" and is_complete and has_levels):
        return parts.answer(f"{measure} was unusual for {counted(found['changed'], 'job')}.", aside)
    faster = sum(map(is_good_news, changed))
    slower = len(changed) - faster
    if slower and faster:
        return parts.answer(f"{_jobs(slower)} became slower, and {_number(faster)} faster.", aside)
    direction = "slower" if slower else "faster"
    return parts.answer(f"{_jobs(len(changed))} became {direction}.", aside)


def _number(count: int) -> str:
    return _NUMBERS[count] if count < len(_NUMBERS) else f"{count:,}"


def _jobs(count: int) -> str:
    return f"{_number(count).capitalize()} {'job' if count == 1 else 'jobs'}"
