"""The result on each worker of a workflow step with `every_worker`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from engine.history.readable import Readable
from engine.history.workflow_steps import PastStep, steps_of
from engine.model.job import Document
from engine.state.flows import Progress
from engine.state.view import View

OUTPUT_SHOWN: Final = 1_000
"""How many characters of the end of each worker's output are returned."""


def recorded_results(
    node: str, workers: Sequence[str], steps: Sequence[PastStep], statuses: Sequence[str]
) -> list[Document]:
    """The latest result of each worker. `statuses` apply to those without one in the history."""
    latest = {step.item: step for step in steps if step.node == node}
    results = []
    for index, worker in enumerate(workers):
        result = _result(worker, statuses[index])
        if step := latest.get(index):
            result = _result(worker, step.status, step.execution_id)
            result |= {"error": step.error, "output": step.output[-OUTPUT_SHOWN:]}
        results.append(result)
    return results


def open_results(view: View, history: Readable, progress: Progress) -> dict[str, list[Document]]:
    """The results so far of each broadcast step of an open run. Call it in a thread."""
    steps, found = steps_of(history, progress.run.id), {}
    for node, items in progress.items.items():
        if not items.is_broadcast:
            continue
        statuses = ["failed" if i in items.failed else "success" for i in range(len(items.values))]
        results = found[node] = recorded_results(node, items.values, steps, statuses)
        for index, worker in enumerate(items.values):
            if execution := view.execution(items.open.get(index, "")):
                results[index] = _result(worker, execution.status.value, execution.id)
            elif index in items.left:
                results[index] = _result(worker, "pending")
    return found


def _result(worker: str, status: str, execution: str = "") -> Document:
    return {
        "worker": worker,
        "status": status,
        "execution_id": execution,
        "error": "",
        "output": "",
    }
