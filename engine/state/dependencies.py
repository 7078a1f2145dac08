"""Checks a run's dependencies against the work in the state.

This does not require reading a schedule. If an upstream job's next fire time is at or before the
run's, that fire time is still undecided. Otherwise its timeline has the work that the run needs.
"""

from __future__ import annotations

from itertools import islice
from typing import Final, NamedTuple

from msgspec import structs

from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.jobs.dependencies import Condition
from engine.model.jobs.job import Job
from engine.model.jobs.requirements import (
    judge,
    judge_previous,
    latest_work,
    outputs_of,
    previous_work,
    required_work,
    work_in_period,
)
from engine.model.runs.context import RunContext
from engine.model.runs.execution import Execution, Status
from engine.model.runs.work import WorkRecord, unscheduled_work
from engine.state.migrations.behaviors import Behavior, keeps
from engine.state.migrations.conversion import released_timeline
from engine.state.repeats import open_run
from engine.state.state import State


class DependencyCheck(NamedTuple):
    """The result of checking whether a run's dependencies are met.

    A run that must wait has the jobs it depends on in `after`, and a description of what is
    outstanding in `summary`. A run that must be skipped has a `reason`. If all fields are empty,
    the run can start. `experiment` is set if only injected failures prevent the run.
    """

    after: tuple[JobId, ...] = ()
    summary: str = ""
    reason: str = ""
    experiment: str = ""


DEPENDENCIES_MET: Final = DependencyCheck()


def job_id_by_name(state: State, name: str) -> JobId:
    """Return the id of the job called `namespace/name`, or "" if there is no such job."""
    namespace, _, job_name = name.partition("/")
    return state.by_name.get(namespace, {}).get(job_name, "")


def as_dependency(state: State, work: WorkRecord, dependent: Job | None = None) -> WorkRecord:
    """Return work as a dependent sees it, which waits for a repeat and may accept a stand-in."""
    if dependent is None or dependent.spec.accepts_stand_ins:
        work = work.with_stand_in()
    if work.status is Status.PENDING:
        if work.run in state.executions:
            return work
        # A repair recorded it as open, and its run has ended without deciding it.
        work = structs.replace(work, status=Status.SKIPPED, reason="its repeat has no result")
    run = open_run(state, work.job_id, work.key)
    if run and (run.repair or not work.has_result):
        return work.opened(run.id)
    return work.opened() if state.work.is_in_repair(work.key) else work


def work_at(state: State, job_id: JobId, at: Instant) -> WorkRecord | None:
    """Return a job's latest fire time at or before an instant; None if it is still undecided."""
    if job_id in state.unaimed or state.next_us.get(job_id, at + 1) <= at:
        return None
    if not state.records_work:
        return latest_work(job_id, released_timeline(state, job_id), at)
    return as_dependency(state, latest_work(job_id, state.work.timeline_of(job_id), at))


def _period_work(state: State, job: Job, run: RunContext, upstream_id: JobId) -> list[WorkRecord]:
    """Return the upstream work that makes up a run's period. It is open until all is decided."""
    times, at = run.needs[upstream_id], run.fire_us
    if upstream_id in state.unaimed or state.next_us.get(upstream_id, times[1]) < times[1]:
        return [unscheduled_work(upstream_id, at, at + 1, "").opened()]
    works = work_in_period(upstream_id, state.work.timeline_of(upstream_id), times, at)
    return [as_dependency(state, work, job) for work in works]


def _required(state: State, job: Job, run: RunContext) -> dict[str, list[WorkRecord]]:
    """Return the work of each upstream job that a run needs."""
    required, own, at = {}, state.work.timeline_of(job.id), run.fire_us
    for name in job.spec.depends_on:
        job_id = job_id_by_name(state, name)
        if job_id in run.needs:
            required[name] = _period_work(state, job, run, job_id)
            continue
        latest, upstream = work_at(state, job_id, at), state.jobs.get(job_id)
        if latest is None:
            last_us = at if state.next_us.get(job_id) == at else at + 1
            required[name] = [unscheduled_work(job_id, at, last_us, "").opened()]
        elif upstream and state.records_work:
            works = required_work(
                job,
                at,
                own,
                upstream,
                state.work.timeline_of(job_id),
                accepts_old_success=keeps(job, Behavior.OLD_MANUAL_SUCCESS_COUNTS),
            )
            required[name] = [as_dependency(state, work, job) for work in works]
        else:
            required[name] = [latest]
    return required


def check_dependencies(state: State, job: Job, run: RunContext) -> DependencyCheck:
    """Check whether a job's dependencies allow one of its scheduled runs to start."""
    dependencies, at = job.spec.dependencies, run.fire_us
    if dependencies is None:
        return DEPENDENCIES_MET
    verdict = judge(dependencies, at, _required(state, job, run))
    if verdict.unmet and not dependencies.wait_for_repair:
        return DependencyCheck(
            reason=f"dependencies: {verdict.unmet}", experiment=verdict.experiment
        )
    after = [job_id_by_name(state, name) for name in dependencies.depends_on]
    if dependencies.wait_for_previous and not any(verdict):
        previous = previous_work(state.work.timeline_of(job.id), at)
        works = [as_dependency(state, work, job) for work in previous]
        verdict, after = judge_previous(job, at, works), [job.id]
    if not any(verdict):
        return DEPENDENCIES_MET
    summary = verdict.awaits or f"a repair, because {verdict.unmet}"
    return DependencyCheck(after=tuple(after), summary=summary)


def upstream_outputs(state: State, job: Job, at: Instant) -> dict[str, dict[str, str]]:
    """Return the outputs of the work that a job's current fire time depends on."""
    return outputs_of(_required(state, job, RunContext(fire_us=at)))


def with_upstream_outputs(state: State, job: Job, run: Execution) -> Execution:
    """Return a first run with the outputs that it reads. A repeat gets them from the history."""
    if not job.spec.reads_upstream or run.is_repeat or run.full_context.upstream:
        return run
    upstream = outputs_of(_required(state, job, run.full_context))
    return structs.replace(run, context=structs.replace(run.full_context, upstream=upstream))


def awaited_runs(state: State, execution: Execution) -> list[list[ExecutionId]]:
    """Return the open runs that a dependent run waits for, in groups.

    One run of every group must end before the dependent run can start.
    """
    job = state.version_before_move(execution) or state.jobs[execution.job_id]
    dependencies = job.spec.dependencies
    if dependencies is None or execution.id in state.awaited.ready:
        return []
    required = _required(state, job, execution.full_context).values()
    runs = [work.run for works in required for work in works if work.status is Status.PENDING]
    if dependencies.condition in (Condition.ALL_SUCCESS, Condition.ALL_COMPLETE):
        return [[run] for run in runs if run]
    return [runs] if runs and all(runs) else []


def awaits_only_running_work(state: State, execution: Execution) -> bool:
    """Return whether a waiting run has all the results that it needs, or they are being made."""
    job = state.version_before_move(execution) or state.jobs[execution.job_id]
    open_ids = (key for job_id in execution.after for key in state.open_by_job.get(job_id, ()))
    running = {key for key in open_ids if state.executions[key].status is Status.RUNNING}
    if not running:
        return False
    required = _required(state, job, execution.full_context).values()
    return all(work.has_result or work.run in running for works in required for work in works)


def runs_to_recheck(state: State, most: int) -> list[Execution]:
    """Return up to `most` waiting runs whose dependencies changed since their last check."""
    return [state.executions[key] for key in islice(state.awaited.ready, most)]
