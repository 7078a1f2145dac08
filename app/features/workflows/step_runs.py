"""Lists the runs of a workflow run's steps, including each entry of a fan-out."""

from __future__ import annotations

from starlette.concurrency import run_in_threadpool

from app.features.executions.queries import catch_up
from app.features.workflows.schemas import StepRun
from app.node.services import Services
from engine.core.clock import FOREVER_US
from engine.core.ids import ExecutionId, Instant
from engine.history.queries.workflow_steps import steps_of


async def read_step_runs(services: Services, run_id: ExecutionId) -> list[StepRun]:
    """Return the open and finished runs of a workflow run's steps, in the order of their starts."""
    starts: dict[ExecutionId, tuple[Instant, str, int]] = {}
    # Read the state first, so that a step that ends meanwhile is found in the history.
    if services.view.execution(run_id):
        for run in services.view.open_executions():
            if run.part and run.part.run == run_id:
                starts[run.id] = run.started_us or FOREVER_US, run.part.node, run.part.item
    await catch_up(services)
    for step in await run_in_threadpool(steps_of, services.history, run_id):
        if step.execution_id:
            started_us = step.started_us or step.completed_us or 0
            starts[step.execution_id] = (
                started_us,
                step.node,
                -1 if step.item is None else step.item,
            )
    return [
        {"step": node, "entry": item if item >= 0 else None, "execution_id": identity}
        for identity, (_, node, item) in sorted(starts.items(), key=lambda pair: pair[1])
    ]
