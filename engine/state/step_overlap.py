"""Decides whether a workflow step must wait for other open runs of the job that it runs."""

from __future__ import annotations

from collections.abc import Collection

from engine.core.ids import ExecutionId
from engine.model.jobs.job import Concurrency, Job
from engine.model.runs.execution import Execution
from engine.state.dependencies import awaited_runs
from engine.state.slots import exhausted
from engine.state.state import State


def blockers(state: State, job: Job, run: Execution) -> list[ExecutionId]:
    """Return the open runs of `job` that must end before a step of workflow `run` starts it.

    With `replace`, the steps of one workflow run take turns instead of cancelling each other. With
    `forbid`, a run that cannot start before the workflow ends cannot overlap with its step.
    """
    policy, open_ids = job.spec.concurrency, state.open_by_job.get(job.id)
    if not open_ids or policy not in (Concurrency.FORBID, Concurrency.REPLACE):
        return []
    if not state.rules.applies_concurrency_to_steps:
        return [*open_ids] if policy is Concurrency.FORBID else []
    lineage = [ancestor.id for ancestor in state.lineage(run)]
    open_runs = (state.executions[key] for key in open_ids)
    if policy is Concurrency.REPLACE:
        return [other.id for other in open_runs if state.lineage(other)[-1].id == lineage[-1]]
    return [other.id for other in open_runs if not starts_after(state, other, lineage)]


def starts_after(state: State, execution: Execution, runs: Collection[ExecutionId]) -> bool:
    """Return whether a run cannot start until one of `runs` has ended."""
    if execution.after:
        alternatives = awaited_runs(state, execution)
    elif execution.is_waiting_for_permits:
        alternatives = [[*state.shares.holders[key]] for key in exhausted(state, execution)]
    else:
        return False
    return any(all(key in runs for key in group) for group in alternatives)
