"""State machine rules that pass a working folder on between steps and between runs."""

from __future__ import annotations

from functools import partial

from msgspec import UNSET, structs

from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.jobs.job import Guarantee, Job
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Status
from engine.model.runs.working_folder import MergedCommits
from engine.model.workflows.workflow import Step, StepStatus, graph_of, is_step, workflow_id
from engine.state.flows import Flow
from engine.state.messages import Accepted, Rejected
from engine.state.messages.working_folders import (
    ClearWorkingFolder,
    RestoreWorkingFolder,
    WorkingFolderReset,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State
from engine.state.working_folders import (
    DELETED_JOB_US,
    AttemptLayer,
    JobFolder,
    RunFolder,
)


def owner_of(execution: Execution) -> tuple[ExecutionId, str]:
    """Return the run in whose folder a run works, and its step there, or "" if it is its own."""
    if execution.part and is_step(execution.job_id):
        return execution.part.run, execution.part.node
    return execution.id, ""


def checked_result(state: State, execution: Execution, result: AttemptResult) -> AttemptResult:
    """Return a result, which becomes a failure if its success would undo another's change."""
    folder = state.folders.get(workflow_id(execution.job_id))
    run_id, step = owner_of(execution)
    run = folder.open.get(run_id) if folder else None
    if run is None or result.outcome is not AttemptOutcome.SUCCESS:
        return result
    changes = [result.folder] if result.folder else []
    if not step:  # another run may have ended since the steps did
        changes += [layer.changes for layer in run.successes()]
    error = ""
    if name := next(filter(None, map(run.taken_name, changes)), ""):
        error = (
            f"another run changed {name} in the working folder at the same time, so this run's "
            "changes were not kept; run it again, and set concurrency: queue or fresh: true"
        )
    elif step and result.folder:
        error = run.clash_of(step, result.folder, partial(_follows, state, execution))
    if not error:
        return result
    # A step's retry would start from the same files, and fail in the same way.
    retry_after_us = None if step else 0
    return structs.replace(
        result,
        outcome=AttemptOutcome.FAILED,
        error=error,
        is_definite=True,
        retry_after_us=retry_after_us,
    )


def _follows(state: State, execution: Execution, other_step: str, ended_us: Instant) -> bool:
    """Return whether a step's attempt started with the changes of an attempt that has ended."""
    run_id, step = owner_of(execution)
    if (workflow_run := state.executions.get(run_id)) is None:
        return True
    earlier = graph_of(state.dispatched_version(workflow_run)).seen_by(step)
    return other_step in earlier and ended_us <= execution.attempt_started_us


def record_attempt(state: State, execution: Execution, result: AttemptResult) -> None:
    """Add an ended attempt's changes to its run. If that has ended too, commit or retain them."""
    job_id, (run_id, step) = workflow_id(execution.job_id), owner_of(execution)
    is_success = result.outcome is AttemptOutcome.SUCCESS
    if result.folder is not UNSET:
        folder = state.folders.setdefault(job_id, JobFolder())
        changes = structs.replace(result.folder, merged=None)
        layer = AttemptLayer(
            run=execution.id, changes=changes, is_success=is_success, ended_us=state.now
        )
        folder.open_run(run_id).add(step, layer)
        if step and is_success and changes.fingerprints:
            folder.writers[step] = None
        if result.folder.merged:
            _use_merged(state, job_id, result.folder.merged)
    if step or job_id not in state.folders:
        return
    folder = state.folders[job_id]
    run = folder.open_run(run_id)
    del folder.open[run_id]
    if is_success:
        _commit(state, job_id, run_id, run)
    elif run.layers or execution.id in state.flows:
        if execution.part and (parent := state.executions.get(execution.part.run)):
            run.enclosing = tuple(each.id for each in state.lineage(parent))
        folder.retain(run_id, run)


def _running(state: State, job_id: JobId) -> list[ExecutionId]:
    runs = (state.executions[key] for key in state.open_by_job.get(job_id, ()))
    return [run.id for run in runs if run.status is Status.RUNNING]


def _use_merged(state: State, job_id: JobId, merged: MergedCommits) -> None:
    """Put one layer in the place of many, unless another attempt has just done so."""
    folder, count = state.folders[job_id], len(merged.commits)
    if folder.commits[:count] != merged.commits:
        return
    for run_id in _running(state, job_id):  # they may be fetching the former layers
        folder.open_run(run_id)
    folder.commits = ((merged.layer,), *folder.commits[count:])


def _commit(state: State, job_id: JobId, run_id: ExecutionId, run: RunFolder) -> None:
    folder = state.folders[job_id]
    folder.failed.pop(run_id, None)
    if not (changes := [layer.changes for layer in run.successes()]):
        return
    for other in _running(state, job_id):
        if other != run_id:
            for each in changes:
                folder.open_run(other).note_overlap(each)
    folder.commits = (*folder.commits, tuple(each.layer for each in changes))
    folder.version += 1
    folder.last_run = run_id


def continue_folder(state: State, execution: Execution, workflow: Job, flow: Flow) -> None:
    """Give a retried or resumed workflow run the changes of the steps that it reuses.

    If another run has changed the folder since, the steps that write to it run again instead.
    """
    folder = state.folders[workflow.id]
    earlier = execution.id if execution.attempt > 1 else flow.resumes
    reused = {*flow.known, *flow.known_entries, *flow.items}.difference(flow.marks)
    accepted = flow.accepted if execution.attempt == 1 else ()
    outdated = reused.intersection(folder.outdated_steps(earlier)).difference(accepted)
    repeated = graph_of(workflow).with_descendants(outdated) & reused
    _repeat(flow, workflow, repeated)
    reused -= repeated
    failed = folder.failed.get(earlier)
    is_success = earlier == folder.last_run or bool(accepted)
    if reused and (is_success or (failed and failed.builds_on_success)):
        folder.open_run(execution.id).builds_on_success = True
    if failed is None:
        return
    if failed.version == folder.version:  # some entries of a marked fan-out may have succeeded
        reused.update(flow.marks)
    for step in filter(reused.__contains__, failed.layers):
        for layer in failed.successes([step]):
            folder.open_run(execution.id).add(step, structs.replace(layer, ended_us=0))


def _repeat(flow: Flow, workflow: Job, repeated: set[str]) -> None:
    for results in (flow.known, flow.known_entries, flow.items, flow.sub_runs):
        for name in repeated:
            results.pop(name, None)
    for name in sorted(repeated):
        step = workflow.spec.steps.get(name)
        if step and step.guarantee is Guarantee.AT_MOST_ONCE:
            error = "another run has changed the working folder, and this step is at_most_once"
            flow.known[name] = Step(status=StepStatus.FAILED, error=error)


def note_deletion(state: State, job_id: JobId) -> None:
    """Start the time for which a deleted job's folder is retained, and drop the expired ones."""
    if folder := state.folders.get(job_id):
        folder.deleted_us, folder.open = state.now, {}
    before_us = state.expiry_cutoff(DELETED_JOB_US)
    for key in [key for key in state.folders if key not in state.jobs]:
        if state.folders[key].deleted_us < before_us:
            del state.folders[key]


@decides(ClearWorkingFolder)
def clear(state: State, command: ClearWorkingFolder, context: Context) -> Decision:
    """Empty a job's working folder, unless a run is using it. The job may have been deleted."""
    if command.id not in state.jobs and command.id not in state.deleted_jobs:
        return Rejected(code="NOT_FOUND", message=f"there is no job {command.id}", field="id")
    if _running(state, command.id):
        message, hint = "a run is using the working folder", "wait for its end, or cancel it"
        return Rejected(code="CONFLICT", message=message, field="id", hint=hint)
    if (folder := state.folders.get(command.id)) is None:
        return Accepted()
    if command.rest and command.rest.commits != folder.commits:
        message = "a run has just changed the working folder"
        return Rejected(code="CONFLICT", message=message, field="id", hint="try again")
    yield WorkingFolderReset(
        job_id=command.id, commits=((command.rest.layer,),) if command.rest else ()
    )
    return Accepted()


@decides(RestoreWorkingFolder)
def restore(state: State, command: RestoreWorkingFolder, context: Context) -> Decision:
    """Reset a folder during a restore. An open run whose layers are missing then fails."""
    if command.id in state.folders:
        yield WorkingFolderReset(job_id=command.id, commits=command.commits)
    return Accepted()


@evolves(WorkingFolderReset)
def reset(state: State, event: WorkingFolderReset) -> None:
    """Replace a folder's commits. The new version keeps earlier runs' steps from being reused."""
    folder = state.folders[event.job_id]
    folder.commits, folder.version = event.commits, folder.version + 1
    folder.last_run, folder.failed = "", {}
