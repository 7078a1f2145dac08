"""The list of outstanding work: fire times, manual starts and events."""

from __future__ import annotations

from datetime import timedelta
from functools import partial
from operator import itemgetter
from typing import Final, TypedDict

import streamlit as st

from app.console.session import Console
from app.console.table import Action, Cell, Column, Item, Result, lines
from app.console.widgets.time_range import TimeRange
from engine.core.english import counted
from pages.work.columns import Row, state_badge, work_table
from pages.work.repair import Mark, RepairDraft, repair_rows

LISTED_MAX: Final = 1_000
JOBS_IN_URL_MAX: Final = 200


class JobFilter(TypedDict):
    """The page's filters, as the parameters of `GET /api/v1/work/grid`."""

    q: str
    tag: list[str]
    target: str
    namespace: str


def _outcome(work: Row) -> Cell:
    is_repaired = work["outcome"] == "succeeded" and work["is_repeated"]
    fires = counted(work["fires"], "fire time") if work["last_fire_time"] else ""
    kind = "manual start or event" if work["kind"] == "request" else fires
    state = "repaired" if is_repaired else work["outcome"]
    return lines(state_badge("out_of_date" if work["is_out_of_date"] else state), kind)


OUTCOME: Final = Column("Outcome", _outcome, order=itemgetter("outcome"))


def outstanding_list(console: Console, jobs: JobFilter, period: TimeRange) -> None:
    """Show the outstanding work, with the actions that repair it or mark it as done."""
    ids = None
    if jobs["q"] or jobs["tag"] or jobs["target"]:
        # The list of work has no such filters, so the grid finds the matching jobs first.
        matching = console.client.work.read_grid(**jobs, days=1, limit=10_000)["jobs"]
        ids = {row["job_id"] for row in matching}
    since, until = _bounds(period)
    # If the jobs are too many for a URL, all work is requested and filtered here.
    listed = console.client.work.list(
        job=sorted(ids) if ids and len(ids) <= JOBS_IN_URL_MAX else None,
        namespace=jobs["namespace"],
        since=since,
        until=until,
        outstanding=True,
        limit=LISTED_MAX,
    )
    actions: list[Action[Row]] = [
        Action("Repair", partial(_confirm, console, mark=None)),
        Action("Mark as done", partial(_confirm, console, mark="done")),
    ]
    work_table(
        console,
        [work for work in listed["work"] if ids is None or work["job_id"] in ids],
        OUTCOME,
        key="outstanding",
        actions=actions if console.may("execution:replay") else [],
        filters=(jobs, period.params),
        empty="No job matches." if ids == set() else "Nothing is outstanding in this time range.",
        is_main=True,
    )
    if listed["more"]:
        st.caption(f"Only the latest {LISTED_MAX:,} items were read. Choose a shorter time range.")


def _bounds(period: TimeRange) -> tuple[str, str]:
    """Return the ends of a time range. Whole days mean the work's dates, as in the grid."""
    first, last = period.days
    days = TimeRange.of_days(first, last, period.zone)
    if period.start != days.start or not (period.is_live or period.end == days.end):
        return period.since or "", period.until or ""
    return str(first), "" if period.is_live else str(last + timedelta(days=1))


def _confirm(console: Console, items: list[Item], *, mark: Mark | None) -> Result | None:
    draft = RepairDraft({"selection": [item.seen for item in items]}, mark)
    return repair_rows(console, items, draft)
