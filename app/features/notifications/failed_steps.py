"""Traces the failure of a workflow run back to the step that caused it."""

from __future__ import annotations

from typing import Final, NamedTuple

from engine.core.ids import ExecutionId, JobId
from engine.state.messages.executions import ExecutionEnded

STEPS_MAX: Final = 10_000


class FailedStep(NamedTuple):
    """Identifies the run of a workflow step that raised an alert."""

    job_id: JobId
    execution_id: ExecutionId
    namespace: str


class FailedSteps:
    """The most recent failed workflow steps, by workflow run and step ID."""

    def __init__(self) -> None:
        self._steps: dict[tuple[ExecutionId, str], FailedStep] = {}

    def add(self, event: ExecutionEnded) -> FailedStep | None:
        """Record a run that raises an alert, and return the innermost step that made it fail.

        Only steps in the run's own namespace count, because incidents never span namespaces.
        """
        run, job = event.execution, event.job
        # The error of a workflow run begins with the first step whose failure was not handled.
        node = event.result.error.partition(": ")[0] if event.result else ""
        cause = self._steps.pop((run.id, node), None)
        if cause is not None and cause.namespace != job.namespace:
            cause = None
        if run.part is not None:
            step = cause or FailedStep(job.id, run.id, job.namespace)
            self._steps[run.part.run, run.part.node] = step
            if len(self._steps) > STEPS_MAX:
                del self._steps[next(iter(self._steps))]
        return cause
