"""A row of days for a job, and one for each step of a workflow. Every cell is a link."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import short_day
from app.console.widgets.time_range import TimeRange
from pages.executions.run_table import FAILED, OPEN
from pages.jobs.recent_runs import RecentRuns, run_order
from pages.jobs.shown_job import ShownJob
from pages.workflows.states import duration_of, ordered_steps, short_error

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

DAYS: Final = 35
STEPS_SHOWN: Final = 100
ERROR_SHOWN: Final = 200
POLL_MS: Final = 5_000
"""Refresh interval while a workflow runs, because delays and approvals cause no events."""
_STEP_STATES: Final = {
    "failed": "failed",
    "unknown": "failed",
    "waiting": "waiting",
    "running": "open",
    "cancelled": "skipped",
    "ready": "queued",
    "pending": "queued",
    "success": "succeeded",
    "reused": "succeeded",
    "skipped": "skipped",
}
"""The state of the cell for each status of a step. Of several runs, the first one here is shown."""
_LABELS: Final = {"open": "in progress", "out_of_date": "out of date"}
_VIEW: Final = Path(__file__).parent / "day_grid_view"

_grid = st.components.v2.component(
    "chronos_day_grid",
    html='<div class="frame"></div>',
    css=(_VIEW / "grid.css").read_text(encoding="utf-8"),
    js=(_VIEW / "grid.js").read_text(encoding="utf-8"),
)

Cell = dict[str, Any]


def day_grid(console: Console, shown: ShownJob, recent: RecentRuns) -> None:
    """Show the grid, and open what the user chooses in it."""
    job_id = shown.job["id"]
    work = console.client.work.read_grid(q=job_id, days=DAYS)
    _draw(console, grid_data(shown, recent, work), f"days_{job_id}")
    if not shown.workflow:
        return
    if recent.total > len(recent.steps) and recent.date_of(recent.runs[-1]) >= work["days"][0]:
        st.caption(f"Steps are shown for the latest {len(recent.steps):,} runs.")
    if len(shown.workflow["nodes"]) > STEPS_SHOWN:
        st.caption(f"Only {STEPS_SHOWN} steps are shown, including those that failed.")


def jobs_grid(console: Console, work: types.WorkGrid, *, key: str) -> None:
    """Show a row for each of several jobs, with dependents below their upstream."""
    rows = [
        {
            "name": ("\u2003" * (row["depth"] - 1) + "└ " if row["depth"] else "")
            + row["job"].partition("/")[2],
            "link": {"page": "job", "params": {"id": row["job_id"]}},
            "cells": [
                _work_cell(row["job_id"], row["timezone"], day, work["cells"][index])
                for day, index in zip(work["days"], row["cells"], strict=True)
            ],
        }
        for row in work["jobs"]
    ]
    _draw(console, {"days": work["days"], "rows": rows, "poll_ms": 0}, key)


def _draw(console: Console, data: Mapping[str, Any], key: str) -> None:
    clicked = _grid(data=data, key=key, on_go_change=lambda: None, on_poll_change=lambda: None)
    if clicked.go:
        console.go(clicked.go["page"], **clicked.go["params"])


def grid_data(shown: ShownJob, recent: RecentRuns, work: types.WorkGrid) -> dict[str, Any]:
    """Return what the grid draws: a column for each day, the job's row and those of its steps."""
    job, runs = shown.job, _deciding_runs(recent)
    own = next((row["cells"] for row in work["jobs"] if row["job_id"] == job["id"]), [])
    cells = [
        _day_cell(job, day, work["cells"][index], runs[day], recent)
        for day, index in zip(work["days"], own, strict=False)
    ]
    rows: list[dict[str, Any]] = [{"name": "All steps" if shown.workflow else "", "cells": cells}]
    for name in _step_names(shown.workflow, recent) if shown.workflow else ():
        is_selected = name == shown.step
        selection = {} if is_selected else {"step": name}
        rows.append(
            {
                "name": name,
                "is_selected": is_selected,
                "link": {"page": "job", "params": {"id": job["id"], **selection}},
                "cells": [_step_cell(name, day, runs[day], recent) for day in work["days"]],
            }
        )
    is_running = shown.workflow and any(run["status"] in OPEN for run in recent.runs)
    return {"days": work["days"], "rows": rows, "poll_ms": POLL_MS if is_running else 0}


def _deciding_runs(recent: RecentRuns) -> Mapping[str, list[types.Execution]]:
    """Return the runs by date, without those that a later run has repeated or resumed."""
    repeated = {run["replay_of"] for run in recent.runs}
    ordered = sorted(recent.runs, key=run_order)
    latest = {run["scheduled_time"]: run for run in ordered if run["id"] not in repeated}
    runs: defaultdict[str, list[types.Execution]] = defaultdict(list)
    for run in reversed(latest.values()):
        runs[recent.date_of(run)].append(run)
    return runs


def _day_cell(
    job: types.Job,
    day: str,
    work: types.WorkCell,
    runs: Sequence[types.Execution],
    recent: RecentRuns,
) -> Cell | None:
    """Return a cell that links to the day's only run, or else to the list of its runs."""
    cell = _work_cell(job["id"], job["timezone"], day, work)
    if cell and work["state"] == "repaired" and not recent.has_lost_run(day):  # it was backfilled
        cell["state"] = "succeeded"
    if cell and runs and sum(work["counts"].values()) == 1:
        return cell | {"page": "execution", "params": {"id": runs[0]["id"]}}
    return cell


def _work_cell(job_id: str, zone: str, day: str, work: types.WorkCell) -> Cell | None:
    """Return a cell that links to the list of a day's runs."""
    if work["state"] is None:
        return None
    counts = (f"{count:,} {_LABELS.get(state, state)}" for state, count in work["counts"].items())
    first = date.fromisoformat(day)
    period = TimeRange.of_days(first, first, zone)
    return {
        "state": work["state"],
        "label": f"{short_day(first)}: {', '.join(counts)}",
        "page": "job",
        "params": {"id": job_id, "job_tab": "Runs", **period.params},
    }


def _step_cell(
    name: str, day: str, runs: Sequence[types.Execution], recent: RecentRuns
) -> Cell | None:
    """Return a cell with a step's worst result of the day, which links to that run."""
    results = [(run, state) for run in runs if (state := recent.steps.get(run["id"], {}).get(name))]
    if not results:
        return None
    run, state = min(results, key=lambda result: [*_STEP_STATES].index(result[1]["status"]))
    is_repeat = run["trigger"] in ("replay", "backfill") and run["status"] not in FAILED
    is_repair = is_repeat and state["status"] == "success" and recent.has_lost_run(day)
    items = state.get("items")
    details = (
        state["status"],
        f"{items['succeeded']:,} of {items['total']:,} succeeded" if items else "",
        duration_of(state),
        short_error(state)[:ERROR_SHOWN],
    )
    subject = f"{name} on {short_day(date.fromisoformat(day))}"
    return {
        "state": "repaired" if is_repair else _STEP_STATES[state["status"]],
        "label": f"{subject}: {', '.join(filter(None, details))}",
        "page": "execution",
        "params": {"id": run["id"], "step": name},
    }


def _step_names(workflow: types.Workflow, recent: RecentRuns) -> list[str]:
    """Return the steps to show, in order. Of too many, those that need attention are kept."""
    names = ordered_steps(workflow)
    notable = {
        name
        for states in recent.steps.values()
        for name, state in states.items()
        if _STEP_STATES[state["status"]] in ("failed", "waiting", "open")
    }
    kept = set(sorted(names, key=lambda name: name not in notable)[:STEPS_SHOWN])
    return [name for name in names if name in kept]
