"""State machine rules that import finished runs into the history exactly once.

The proposer checks its history, leaves out the runs that are already there, and reports the log
index up to which it checked. The command is only accepted if no later entry imported under the same
label. Thanks to this compare-and-set, the state only needs one index per label, however many runs
were imported.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from engine.core import limits
from engine.core.ids import Instant
from engine.model.finding import DELETED_IMPORT_NOTE, FindingState
from engine.model.jobs.job import Job
from engine.model.runs.execution import AttemptOutcome, Status
from engine.model.workflows.workflow import step_job
from engine.state.messages import Accepted, Rejected
from engine.state.messages.executions import AttemptEnded, ExecutionEnded
from engine.state.messages.findings import FindingChanged, FindingsDeleted
from engine.state.messages.imports import (
    DeleteHistory,
    ExecutionsImported,
    ImportDeleted,
    ImportedRun,
    ImportExecutions,
    ImportWorkflowRuns,
    PruneHistory,
    RecordedRun,
    WorkflowRunsImported,
)
from engine.state.outcomes import record_end
from engine.state.rules.endings import end_execution
from engine.state.rules.jobs import job_not_found
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import IMPORT_LABELS_MAX, State

INSTANT_US_MAX: Final[Instant] = 4_102_444_800_000_000  # the year 2100
FINAL: Final = frozenset(Status) - {Status.PENDING, Status.RUNNING}


@decides(ImportExecutions)
def import_runs(state: State, command: ImportExecutions, context: Context) -> Decision:
    """Import all of the runs, or none if the proposer's view of the history is out of date."""
    if not command.label or not 1 <= len(command.runs) <= limits.IMPORT_RUNS.maximum:
        message = f"{len(command.runs)} executions under the label {command.label!r}"
        hint = f"provide a label and 1 to {limits.IMPORT_RUNS.maximum} runs"
        return Rejected(code="VALIDATION_ERROR", message=message, field="executions", hint=hint)
    unfit = sum(not _is_storable(run, len(command.jobs)) for run in command.runs)
    if unfit:
        message = f"{unfit} executions are not over, or name a job or a time that cannot be"
        return Rejected(code="VALIDATION_ERROR", message=message, field="executions")
    latest = state.imports.get(command.label, state.imports_floor)
    if command.known_upto < latest:
        message = f"entry {latest} imported under the label {command.label} meanwhile"
        hint = "check again which runs have already been imported"
        return Rejected(code="CONFLICT", message=message, field="label", hint=hint)
    yield ExecutionsImported(
        label=command.label,
        index=context.index,
        jobs=command.jobs,
        runs=command.runs,
        reports=command.reports,
    )
    return Accepted(value=len(command.runs))


def _is_storable(run: ImportedRun, jobs: int) -> bool:
    """Return whether a run fits in a history row. One that does not would stop the writer."""
    times = (run.scheduled_us, run.started_us or 0, run.completed_us)
    return (
        0 <= run.job < jobs
        and run.status in FINAL
        and all(0 <= at <= INSTANT_US_MAX for at in times)
        and all(0 <= number < 1 << 31 for number in (run.attempts, run.status_code))
    )


@decides(ImportWorkflowRuns)
def import_workflow_runs(state: State, command: ImportWorkflowRuns, context: Context) -> Decision:
    """Record the runs that are later than the workflow's latest one, and return their number."""
    workflow = state.jobs.get(command.job_id)
    if workflow is None:
        return job_not_found(command.job_id)
    if workflow.version != command.version:
        message = f"the job is at version {workflow.version}, not {command.version}"
        return Rejected(code="CONFLICT", message=message, field="version", hint="try again")
    last = state.last_runs.get(workflow.id)
    runs = [
        run for run in command.runs if not last or run.execution.scheduled_us > last.scheduled_us
    ]
    ends: list[tuple[AttemptEnded, ExecutionEnded]] = []
    for run in runs:
        part = run.execution.part
        job = step_job(workflow, part.node) if part else workflow
        if job is None or job.id != run.execution.job_id:
            message = f"{run.execution.id} is not a run of the workflow or of one of its steps"
            return Rejected(code="VALIDATION_ERROR", message=message, field="runs")
        ends.append(_end_events(job, run))
    if ends:
        yield WorkflowRunsImported(label=command.label, index=context.index, ends=tuple(ends))
    return Accepted(value=len(runs))


def _end_events(job: Job, run: RecordedRun) -> tuple[AttemptEnded, ExecutionEnded]:
    execution, result = run
    status, reason = Status.SUCCESS, ""
    if result.outcome is not AttemptOutcome.SUCCESS:
        status, reason = Status.FAILED, f"its attempt failed, the last with: {result.error}"
    return (
        AttemptEnded(execution=execution, job=job, result=result),
        end_execution(job, execution, status, reason, result.finished_us, result),
    )


@evolves(WorkflowRunsImported)
def workflow_runs_imported(state: State, event: WorkflowRunsImported) -> None:
    """Update the workflow's latest run and its health, as the runs themselves would have."""
    for _, end in event.ends:
        if end.execution.part is None:
            record_end(state, end, is_injected=False)
    runs_imported(state, event)


@decides(DeleteHistory)
def delete_history(state: State, command: DeleteHistory, context: Context) -> Decision:
    """Accept a request to delete history. Its result is the audit record that nodes act on."""
    if any(job in state.jobs for job in command.jobs):
        return Rejected(code="CONFLICT", message="only the runs of deleted jobs can be deleted")
    for label in command.labels:
        yield ImportDeleted(label=label, index=context.index)
    if ids := tuple(dict.fromkeys(key for key in command.anomalies if key in state.findings)):
        for finding in [state.findings[key] for key in ids]:
            ended = replace(
                finding, state=FindingState.RESOLVED, by=context.actor, note=DELETED_IMPORT_NOTE
            )
            yield FindingChanged(finding=ended, job=state.jobs.get(finding.job_id))
        yield FindingsDeleted(ids=ids)
    return Accepted(
        value={"index": context.index, "labels": [*command.labels], "jobs": [*command.jobs]}
        | ({"namespace": command.namespace} if command.namespace else {})
    )


@decides(PruneHistory)
def prune_history(state: State, command: PruneHistory, context: Context) -> Decision:
    """Accept a request to prune, which each node finds in its audit log."""
    yield from ()
    return Accepted(value={"index": context.index})


@evolves(ImportDeleted)
@evolves(ExecutionsImported)
def runs_imported(
    state: State, event: ExecutionsImported | WorkflowRunsImported | ImportDeleted
) -> None:
    """Store the log index of the latest import or deletion of runs under a label.

    Beyond the limit, the least recently used label is dropped, and `imports_floor` takes its place.
    """
    state.imports.pop(event.label, None)
    state.imports[event.label] = event.index
    while len(state.imports) > IMPORT_LABELS_MAX:
        oldest = next(iter(state.imports))
        state.imports_floor = max(state.imports_floor, state.imports.pop(oldest))
