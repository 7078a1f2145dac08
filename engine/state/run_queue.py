"""The order in which the runs of a job that allows no overlap start.

The queue is the job's list of open runs, so it needs no state of its own. A queued run is due; the
leader proposes it again whenever a run of its job ends, and the state machine checks its turn.
"""

from __future__ import annotations

from collections.abc import Iterator

from engine.core.ids import ExecutionId
from engine.model.jobs.job import Concurrency, Job
from engine.model.runs.context import Trigger
from engine.model.runs.execution import Execution
from engine.state.state import State
from engine.state.step_overlap import starts_after


def waits_in_turn(job: Job) -> bool:
    """Return whether a job's runs may wait for a repair, so that later ones must not be lost."""
    waits = job.spec.dependencies
    return waits is not None and (waits.wait_for_repair or waits.wait_for_previous)


def competing_runs(state: State, run: Execution) -> list[Execution]:
    """Return the job's open runs that its concurrency policy weighs against a new run.

    Only these are replaced by the new run, or make it skip. Runs that do different work take turns,
    so that a backfill, a repeat or an event never costs a fire time.
    """
    others = [state.executions[key] for key in state.open_by_job.get(run.job_id, ())]
    if not state.rules.separates_repeats_from_fires:
        return others
    return [other for other in others if not _is_other_work(state, run, other)]


def _is_other_work(state: State, run: Execution, other: Execution) -> bool:
    if state.lineage(run)[-1].is_repeat or state.lineage(other)[-1].is_repeat:
        return run.full_context.work != other.full_context.work
    if run.trigger is Trigger.SCHEDULE and waits_in_turn(state.job_of(run)):
        return True
    if run.trigger is Trigger.SCHEDULE:
        return _has_own_values(other)
    return other.trigger is Trigger.SCHEDULE and _has_own_values(run)


def _has_own_values(run: Execution) -> bool:
    has_inputs = run.trigger is not Trigger.SCHEDULE and bool(run.full_context.inputs)
    return has_inputs or run.trigger is Trigger.EVENT


def runs_ahead(state: State, execution: Execution) -> Iterator[ExecutionId]:
    """Yield the open runs of the same job that must end before `execution` starts.

    A workflow step overtakes runs that cannot start before its own workflow has ended. Other work
    overtakes a run that waits for its dependencies, which may be waiting for that very work.
    """
    if execution.started_us or state.job_of(execution).spec.concurrency is Concurrency.ALLOW:
        return
    workflows = [run.id for run in state.lineage(execution)] if execution.part else []
    is_earlier = True
    for key in state.open_by_job.get(execution.job_id, ()):
        other = state.executions[key]
        if key == execution.id or (workflows and starts_after(state, other, workflows)):
            is_earlier = False
        elif other.after and state.records_work and _overtakes(state, execution):
            is_earlier = is_earlier and not execution.is_repeat
        elif is_earlier or other.started_us or other.wants:
            yield key


def _overtakes(state: State, run: Execution) -> bool:
    return run.is_repeat or waits_in_turn(state.job_of(run))
