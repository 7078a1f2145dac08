"""Reads a job's latest runs once for all parts of its Overview tab."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Final

from app.console.session import Console
from app.console.widgets.format import exact_time
from pages.jobs.shown_job import ShownJob

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

RUNS_READ: Final = 100
STATES_MAX: Final = 15_000
"""The number of step states to request. A very large workflow therefore has them for fewer runs."""


@dataclass(slots=True)
class RecentRuns:
    """A job's latest runs, newest first.

    Attributes:
        zone: the job's time zone.
        total: the number of all of the job's runs.
        steps: the state of each step, by the ID of a workflow's run.
    """

    zone: str
    runs: list[types.Execution] = field(default_factory=list)
    total: int = 0
    steps: dict[str, dict[str, types.NodeState]] = field(default_factory=dict)

    def refresh(self, console: Console, shown: ShownJob) -> None:
        """Read the runs again."""
        page = console.client.jobs.list_executions(shown.job["id"], limit=RUNS_READ).first()
        self.runs, self.total = page["executions"], page["total"]
        if shown.workflow and self.runs:
            limit = min(RUNS_READ, max(1, STATES_MAX // len(shown.workflow["nodes"])))
            listed = console.client.workflows.list_runs(shown.job["id"], limit=limit, steps=True)
            self.steps = {run["id"]: run.get("node_states", {}) for run in listed.first()["runs"]}

    def has_lost_run(self, day: str) -> bool:
        """Return whether a run for a date failed or was missed, even if it has been repaired."""
        lost = (run for run in self.runs if run.get("outcome") in ("failed", "missed"))
        return any(self.date_of(run) == day for run in lost)

    def date_of(self, run: types.Execution) -> str:
        """Return the date of a run's work, as YYYY-MM-DD."""
        return run.get("date") or exact_time(run["scheduled_time"], self.zone).partition(" ")[0]


def run_order(run: types.Execution) -> tuple[datetime, datetime]:
    """Return the key that sorts runs by fire time, and the runs of one fire time by start."""
    due = datetime.fromisoformat(run["scheduled_time"])
    return due, datetime.fromisoformat(run["started_at"]) if run["started_at"] else due
