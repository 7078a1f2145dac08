"""Traces the failure of a workflow run back to the step that caused it."""

from __future__ import annotations

from typing import Final, NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.runs.execution import AttemptOutcome
from engine.model.workflows.workflow import graph_of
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
        self._steps: dict[tuple[ExecutionId, str], tuple[Instant, FailedStep]] = {}

    def add(self, event: ExecutionEnded) -> FailedStep | None:
        """Record a run that raises an alert, and return the innermost step that made it fail.

        Only steps in the run's own namespace count, because incidents never span namespaces.
        """
        run, job = event.execution, event.job
        cause = self._first_unhandled(event) if job.spec.is_workflow else None
        if cause is not None and cause.namespace != job.namespace:
            cause = None
        if run.part is not None:
            step = cause or FailedStep(job.id, run.id, job.namespace)
            self._steps[run.part.run, run.part.node] = event.completed_us, step
            if len(self._steps) > STEPS_MAX:
                del self._steps[next(iter(self._steps))]
        return cause

    def _first_unhandled(self, event: ExecutionEnded) -> FailedStep | None:
        """Return the first failed step in a workflow's last attempt that nothing makes up for."""
        graph, result = graph_of(event.job), event.result
        if result is None or result.outcome is not AttemptOutcome.FAILED:
            return None
        unhandled = []
        for name in graph.nodes:
            ended_us, step = self._steps.pop((event.execution.id, name), (0, None))
            if step and ended_us >= result.started_us and not graph.fallbacks_of(name):
                unhandled.append((ended_us, step))
        return min(unhandled)[1] if unhandled else None
