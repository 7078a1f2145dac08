"""The table of runs, with the actions that cancel and rerun the selected ones."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.units import duration, milliseconds
from app.client.run_summary import date_words
from app.console.session import Console
from app.console.table import (
    Action,
    Cell,
    Column,
    Item,
    Link,
    PageRequest,
    Result,
    Rows,
    badge,
    confirm_each,
    lines,
    name_items,
    table,
    text,
    when,
)
from app.console.table.view import PAGE_SIZE
from app.console.widgets.format import cause, clock
from app.console.widgets.live import PACE_S, live
from app.console.widgets.run_filter import NOT_SKIPPED, RunFilter
from engine.core.english import counted
from engine.core.failure_text import beyond_error
from pages.executions.rerun import rerun_dialog, rerun_obstacle

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

STATUSES: Final = [
    "running",
    "pending",
    "success",
    "failed",
    "missed",
    "skipped",
    "cancelled",
    "unknown",
    NOT_SKIPPED,
]
OPEN: Final = ("running", "pending")
FAILED: Final = ("failed", "unknown")
TRIGGERS: Final = {"schedule": "", "replay": "run again", "backfill": "repair"}
NO_MATCH: Final = "No run in this time range has these words in its name, error or cause."
SEARCH_PAGE_SIZE: Final = 10
"""The rows on a page of a search, which leave room for the matching lines of logs below them."""
SLOW_PACE_S: Final = 30.0
"""The interval between refreshes of a search, which reads the whole history."""


def run_table(
    console: Console,
    runs: RunFilter,
    *,
    of_one_job: bool = False,
    with_dates: bool = False,
    show_answer: Callable[[str, str], None] | None = None,
) -> None:
    """Show the runs of a filter, and update them while its range follows the current time."""
    columns = [column for column in _columns(console) if not (of_one_job and column.title == "Job")]
    if with_dates:
        columns.insert(0, Column("For date", date_words))

    def fetch(page: PageRequest) -> Rows[types.Execution]:
        rows = _fetch(console, runs, page)
        if show_answer and page.is_shown:
            is_part = page.sort or page.cursor or runs.search or runs.status or runs.ids
            summary = runs_summary(rows.rows, is_latest=not is_part)
            only_logs_can_match = runs.search and not rows.rows
            show_answer(*(("No job or error matches.", "") if only_logs_can_match else summary))
        return rows

    def draw() -> None:
        table(
            console,
            fetch,
            columns,
            key="runs",
            noun="run",
            identify=partial(_identify, console),
            actions=_actions(console),
            filters=runs.params,
            empty=NO_MATCH if runs.search else "No run matches these filters in this time range.",
            page_size=SEARCH_PAGE_SIZE if runs.search else PAGE_SIZE,
            default_sort="-completed_at",
            is_main=True,
        )

    events = {"namespace": None if runs.job else console.namespace or None}
    live("runs_live", draw, pace_s=SLOW_PACE_S if runs.search else PACE_S, events=events)


def runs_summary(runs: Sequence[types.Execution], *, is_latest: bool) -> tuple[str, str]:
    """Return how many of the listed runs failed, and a second sentence about the open ones."""
    ended = [run for run in runs if run["status"] not in OPEN]
    failed = sum(status_label(run) in (*FAILED, "missed") for run in ended)
    has_missed = any(status_label(run) == "missed" for run in ended)
    counts = {status: sum(run["status"] == status for run in runs) for status in OPEN}
    aside = ", ".join(f"{count} {status}" for status, count in counts.items() if count)
    if not ended:
        sentence = "None of these runs has ended yet." if runs else "There are no runs to show."
    elif len(ended) == 1:
        sentence = f"One run has ended, with the status {status_label(ended[0])}."
    else:
        # For example, "3 of the latest 50 runs failed." or "None of these 12 runs failed."
        subject = f"the latest {len(ended)} runs" if is_latest else f"these {len(ended)} runs"
        count = "All" if failed == len(ended) else failed or "None"
        sentence = f"{count} of {subject} failed{' or were missed' if has_missed else ''}."
    return sentence, aside and f"{aside}."


def failure_line(run: types.Execution) -> str:
    """Return what a failed run's cause adds to its error, such as a line of its log."""
    return beyond_error(run["error"] or run["reason"], run.get("cause_line", ""))


def warnings_label(run: types.Execution) -> str:
    """Return the number of a run's warnings, as in "2 warnings", or "" if it has none."""
    warnings = run.get("warnings")
    return counted(len(warnings), "warning") if warnings else ""


def status_label(run: types.Execution) -> str:
    """Return a run's status, or `missed` if it did not run although no user decided that."""
    if run.get("reason_code") == "marked_wrong":
        return "marked as wrong"
    return "missed" if run.get("outcome") == "missed" else run["status"]


def duration_ns(run: types.Execution) -> int | None:
    """Return a run's duration in nanoseconds, or None if it has not both started and ended."""
    return run["duration"] if run["started_at"] and run["completed_at"] else None


def _fetch(console: Console, runs: RunFilter, page: PageRequest) -> Rows[types.Execution]:
    query = runs.query(console) | page.query
    # The SDK's list cannot start at a cursor.
    listed: types.Executions = console.client.request("GET", "/api/v1/executions", query)
    return Rows(listed["executions"], listed["total"], listed["next_cursor"])


def _identify(console: Console, run: types.Execution) -> Item:
    scheduled = clock(run["scheduled_time"], console.zone_of(run))
    label = f"{run['namespace']}/{run['job_name']} at {scheduled}"
    return Item(run["id"], label, seen=rerun_obstacle(run))


def _columns(console: Console) -> list[Column[types.Execution]]:
    def link(run: types.Execution) -> Link:
        return Link("execution", {"id": run["id"]})

    def job(run: types.Execution) -> Cell:
        return lines(text(run["job_name"] or run["job_id"], link(run)), run["namespace"])

    def scheduled(run: types.Execution) -> Cell:
        return when(run["scheduled_time"], console.zone_of(run), link(run), is_relative=False)

    def ended(run: types.Execution) -> Cell:
        return when(run["completed_at"], console.zone_of(run))

    def status(run: types.Execution) -> Cell:
        rerun = [badge("repeated", "gray")] if run["replay_count"] else []
        warnings = [badge(warnings_label(run), "orange")] if run.get("warnings") else []
        return [badge(status_label(run)), *warnings, *rerun]

    def reason(run: types.Execution) -> Cell:
        summary, warning = cause(run, console.zone_of(run)), next(iter(run.get("warnings", ())), "")
        trigger = TRIGGERS.get(run["trigger"], run["trigger"])
        if not (summary or warning):
            return trigger
        return lines(lines(summary, failure_line(run) or warning) if summary else warning, trigger)

    def lateness(run: types.Execution) -> Cell:
        return milliseconds(run.get("lateness_ms") if run["trigger"] == "schedule" else None)

    number = partial(Column, style="number", is_minor=True)
    return [
        Column("Job", job, sort="job_name"),
        Column("Status", status),
        Column("Scheduled", scheduled, sort="scheduled_time", is_minor=True),
        Column("Reason", reason, style="prose", is_minor=True),
        Column("Ended", ended, sort="completed_at"),
        number("Duration", lambda run: duration(duration_ns(run)), sort="duration"),
        number("Late by", lateness, sort="lateness"),
        number("Attempts", lambda run: run["attempts"], sort="attempts"),
    ]


def _actions(console: Console) -> list[Action[types.Execution]]:
    actions: dict[str, Action[types.Execution]] = {
        "execution:replay": Action(
            "Run again",
            partial(rerun_dialog, console),
            applies=lambda run: run["status"] not in OPEN,
        ),
        "execution:cancel": Action(
            "Cancel", partial(_cancel, console), applies=lambda run: run["status"] in OPEN
        ),
    }
    return [action for permission, action in actions.items() if console.may(permission)]


def _cancel(console: Console, items: list[Item]) -> Result | None:
    name_items(items, "run")
    st.caption("The runs end as cancelled. What their targets have already done is not undone.")
    cancel = console.client.executions.cancel
    return confirm_each(console, items, cancel, noun="run", verb="Cancel", past="cancelled")
