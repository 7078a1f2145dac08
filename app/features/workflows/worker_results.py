"""Per-worker results of a workflow step that runs on all workers (`every_worker`)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, Literal, cast

from app.features.executions.schemas import Status
from app.features.workflows.schemas import WorkerResult
from engine.history.queries.workflow_steps import PastStep, steps_of
from engine.history.readable import Readable
from engine.model.workflows.step_output import shown_output
from engine.state.flow_progress import Progress
from engine.state.view import View

OUTPUT_SHOWN: Final = 1_000
"""The number of characters returned from the end of each worker's output."""


def recorded_results(
    node: str, workers: Sequence[str], steps: Sequence[PastStep], statuses: Sequence[str]
) -> list[WorkerResult]:
    """Return each worker's latest result for a step, from the history.

    Workers without a recorded result get their entry in `statuses`.
    """
    latest = {step.item: step for step in steps if step.node == node}
    results = []
    for index, worker in enumerate(workers):
        result = _result(worker, statuses[index])
        if step := latest.get(index):
            result = _result(worker, step.status, step.execution_id)
            result |= {"error": step.error, "output": shown_output(step.output)[-OUTPUT_SHOWN:]}
        results.append(result)
    return results


def open_results(
    view: View, history: Readable, progress: Progress
) -> dict[str, list[WorkerResult]]:
    """Return the per-worker results so far of an unfinished run's broadcast steps.

    This blocks, so call it in a thread.
    """
    steps, by_step = steps_of(history, progress.run.id), {}
    for node, items in progress.items.items():
        if not items.is_broadcast:
            continue
        statuses = ["failed" if i in items.failed else "success" for i in range(len(items.values))]
        results = by_step[node] = recorded_results(node, items.values, steps, statuses)
        for index, worker in enumerate(items.values):
            if execution := view.execution(items.open.get(index, "")):
                results[index] = _result(worker, execution.status.value, execution.id)
            elif index in items.left:
                results[index] = _result(worker, "pending")
    return by_step


def _result(worker: str, status: str, execution: str = "") -> WorkerResult:
    return {
        "worker": worker,
        "status": cast("Status | Literal['reused']", status),
        "execution_id": execution,
        "error": "",
        "output": "",
    }
