"""Reads the steps of a finished workflow run from the history."""

from __future__ import annotations

from typing import Final, NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable, fetch_all, fetch_one
from engine.history.storage.sqlfiles import sql
from engine.model.runs.execution import Part
from engine.model.workflows.checkpoint import StepMark
from engine.model.workflows.step_output import unavailable

NOT_CAPTURED: Final = unavailable(
    "was truncated or redacted in the earlier run; restart from that step"
)


class PastStep(NamedTuple):
    """The result of a workflow step, or of one fan-out item. Times are microseconds UTC."""

    node: str
    item: int | None
    execution_id: ExecutionId
    status: str
    started_us: Instant | None
    completed_us: Instant | None
    output: str
    error: str
    changed_by: str
    attempts: int
    is_truncated: bool = False

    @property
    def mark(self) -> StepMark | None:
        """The user's decision, if this row records one. Its note is stored as the error."""
        if self.execution_id or not self.error or self.status not in ("success", "skipped"):
            return None
        return StepMark(note=self.error, is_skipped=self.status == "skipped", output=self.output)

    @property
    def reusable_output(self) -> str:
        """The step's output, to be reused when its workflow run is resumed.

        If none was captured, a complete response is used.
        """
        return NOT_CAPTURED if self.is_truncated else self.output


def steps_of(history: Readable, run: ExecutionId) -> list[PastStep]:
    """Return the steps of a workflow run in the order in which they ended."""
    rows = fetch_all(history, sql("workflow_steps"), {"run": run})
    return [PastStep(*row) for row in rows]


def run_of(history: Readable, execution_id: ExecutionId) -> Part | None:
    """Return the workflow run and step that a run belonged to, or None if it was no step."""
    row = fetch_one(
        history,
        "SELECT run_id, step, coalesce(item, -1) FROM workflow_steps "
        "WHERE execution_id = $id LIMIT 1",
        {"id": execution_id},
    )
    return Part(*row) if row else None


def usual_steps_ms(history: Readable, workflow: JobId) -> dict[str, float]:
    """Return the typical duration in milliseconds of each workflow step that has run."""
    return dict(fetch_all(history, sql("usual_steps"), {"job_id": workflow}))
