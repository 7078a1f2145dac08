"""The steps of a workflow's run that is over."""

from __future__ import annotations

from typing import Final, NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable
from engine.history.sqlfiles import sql
from engine.model.step_output import unavailable

_NOT_CAPTURED: Final = unavailable("was truncated in the earlier run; restart from that step")


class PastStep(NamedTuple):
    """A step, or an entry of its list, as it ended; instants in microseconds UTC."""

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
    def reusable_output(self) -> str:
        """The output for a resumed run. If none was captured, a complete response stands in."""
        return _NOT_CAPTURED if self.is_truncated else self.output


def steps_of(history: Readable, run: ExecutionId) -> list[PastStep]:
    """The steps of a run in the order in which they ended."""
    with history.cursor() as db:
        rows = db.execute(sql("workflow_steps"), {"run": run}).fetchall()
    return [PastStep(*row) for row in rows]


def run_of(history: Readable, execution_id: ExecutionId) -> tuple[ExecutionId, str] | None:
    """The run of which an execution was a step, and which; None where it was none."""
    with history.cursor() as db:
        row = db.execute(
            "SELECT run_id, step FROM workflow_steps WHERE execution_id = $id LIMIT 1",
            {"id": execution_id},
        ).fetchone()
    return (row[0], row[1]) if row else None


def usual_steps_ms(history: Readable, workflow: JobId) -> dict[str, float]:
    """How long each step of a workflow usually takes, milliseconds; of those that have run."""
    with history.cursor() as db:
        return dict(db.execute(sql("usual_steps"), {"job_id": workflow}).fetchall())
