"""State machine rules for the progress of backups, and for restores."""

from __future__ import annotations

from typing import Final

from msgspec import structs

from engine.core.ids import repair_execution_id
from engine.core.ranges import merge_spans
from engine.model.backup_progress import BackupProgress
from engine.model.resource import BACKUP, key_of
from engine.model.runs.context import RunContext, fire_time_key
from engine.model.runs.execution import Status, Trigger
from engine.model.runs.outcome import Outcome
from engine.state.messages import Accepted, Rejected
from engine.state.messages.backups import (
    LATER_RUN_REASONS,
    AskBackup,
    BackupNoted,
    LaterRunsSkipped,
    NoteBackup,
    SkipLaterRuns,
)
from engine.state.messages.events import BatchLeft
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.endings import skipped_fires, stop_now, stopped_for
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.runs import mark_as_done, new_run
from engine.state.state import State

RESTORED: Final = "restore:backup"
"""Stands for the node of a run that a restore marks as done. Such a run publishes no event."""


@decides(NoteBackup)
def note(state: State, command: NoteBackup, context: Context) -> Decision:
    """Record a backup's progress, unless the backup has been deleted."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    if key_of(BACKUP, "", command.backup) in state.resources:
        previous = state.backups.get(command.backup, BackupProgress())
        now = structs.replace(command.archived, asked_us=previous.asked_us)
        yield BackupNoted(backup=command.backup, archived=now)
    return Accepted()


@decides(AskBackup)
def ask(state: State, command: AskBackup, context: Context) -> Decision:
    """Record a request for the leader to back up the state now."""
    if key_of(BACKUP, "", command.backup) not in state.resources:
        message = f"there is no backup {command.backup}"
        return Rejected(code="NOT_FOUND", message=message, field="name")
    previous = state.backups.get(command.backup, BackupProgress())
    now = structs.replace(previous, asked_us=context.at)
    yield BackupNoted(backup=command.backup, archived=now)
    return Accepted()


@evolves(BackupNoted)
def noted(state: State, event: BackupNoted) -> None:
    """Store a backup's new status."""
    state.backups[event.backup] = event.archived


@decides(SkipLaterRuns)
def skip_later_runs(state: State, command: SkipLaterRuns, context: Context) -> Decision:
    """Cancel and skip what already ran. A success would start the job's triggers a second time."""
    for run_id, has_succeeded in reversed(command.runs):  # workflows before their steps
        if run_id in state.batches.waiting:
            yield BatchLeft(id=run_id)
        if run := state.executions.get(run_id):
            reason, code = LATER_RUN_REASONS[has_succeeded]
            yield from stop_now(state, stopped_for(run, code), reason, context)
    for skip in command.skips:
        yield skipped_fires(state.jobs[skip.job_id], skip)
    for job_id, work, fire_us in command.repaired:
        if job := state.jobs.get(job_id):
            cause = Trigger.SCHEDULE if work == fire_time_key(job_id, fire_us) else Trigger.MANUAL
            values = RunContext(cause=cause, fire_us=fire_us, work=work, is_partial=True)
            run_id = repair_execution_id(f"{RESTORED}@{state.applied_index}", work)
            run = new_run(state, job, run_id, values, trigger=Trigger.REPLAY, node=RESTORED)
            yield from mark_as_done(state, job, run, LATER_RUN_REASONS[True][0])
    yield LaterRunsSkipped(ran=command.ran)
    return Accepted()


@evolves(LaterRunsSkipped)
def later_runs_skipped(state: State, event: LaterRunsSkipped) -> None:
    """Exclude fire times from their schedules, and let dependents see the skipped successes."""
    for job_id, spans in event.ran.items():
        state.ran[job_id] = merge_spans([*state.ran.get(job_id, ()), *spans])
    for job_id in state.work.timelines:
        for work in state.work.timeline_of(job_id):
            if work.decided_index == state.applied_index and work.outcome is Outcome.SKIPPED:
                state.work.records[work.key] = structs.replace(
                    work, status=Status.SUCCESS, outcome=Outcome.SUCCEEDED
                )
