"""State machine rules for canaries: splitting runs between two versions of a job."""

from __future__ import annotations

from msgspec import structs

from engine.core.ids import JobId
from engine.model.jobs.canary import Canary
from engine.model.jobs.job import Job
from engine.model.jobs.origin import OriginKind, VersionOrigin
from engine.state.messages import Accepted, Rejected
from engine.state.messages.canaries import (
    CanaryBegan,
    CanaryEnded,
    CanaryRaised,
    EndCanary,
    RaiseCanary,
)
from engine.state.messages.jobs import JobUpdated
from engine.state.migrations.stored_jobs import with_mark_after_rollback
from engine.state.rules.endings import (
    backfill_cancellation,
    prune_former_versions,
    reject_stale_move,
    running_backfills,
)
from engine.state.rules.job_edits import is_version_in_use
from engine.state.rules.jobs import job_not_found
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State


@evolves(CanaryBegan)
@evolves(CanaryRaised)
def canary_share_changed(state: State, event: CanaryBegan | CanaryRaised) -> None:
    """Store a canary with its current share of the job's runs."""
    state.canaries[event.job.id] = event.canary


def count_canary_run(state: State, job_id: JobId) -> None:
    """Increment a canary's run counter after a run was assigned to one of the versions."""
    if canary := state.canaries.get(job_id):
        state.canaries[job_id] = structs.replace(canary, runs=canary.runs + 1)


def _find_canary(state: State, command: EndCanary | RaiseCanary) -> tuple[Job, Canary] | Rejected:
    job = state.jobs.get(command.job_id)
    if job is None:
        return job_not_found(command.job_id)
    canary = state.canaries.get(job.id)
    if canary is None or canary.version != command.version:
        message = f"{job.name} tries no version {command.version}"
        return Rejected(
            code="CONFLICT",
            message=message,
            field="version",
            hint="check the canary's current state",
        )
    return job, canary


@decides(RaiseCanary)
def raise_share(state: State, command: RaiseCanary, context: Context) -> Decision:
    """Advance a canary to the next step of its rollout."""
    lookup = _find_canary(state, command)
    if isinstance(lookup, Rejected):
        return lookup
    job, canary = lookup
    if command.step != len(canary.begun_us) or canary.is_last_step:
        message = f"{job.name} is at step {len(canary.begun_us)} of {len(canary.rule.steps)}"
        hint = "promote it" if canary.is_last_step else "check the canary's current state"
        return Rejected(code="CONFLICT", message=message, field="step", hint=hint)
    raised = structs.replace(canary, begun_us=(*canary.begun_us, context.at))
    yield CanaryRaised(job=job, canary=raised, reason=command.reason)
    return Accepted(value=job.version)


@decides(EndCanary)
def end(state: State, command: EndCanary, context: Context) -> Decision:
    """Promote a canary or roll it back.

    A promoted version is already the newest. A rollback saves the previous spec as a new version.
    A trial always ends with a new version and schedule generation, because the fire times change.
    """
    lookup = _find_canary(state, command)
    if isinstance(lookup, Rejected):
        return lookup
    job, canary = lookup
    is_trial = canary.rule.trial is not None
    if is_trial and (refusal := reject_stale_move(state, job, command.handover)):
        return refusal
    before, handover = state.stable_version(job), command.handover if is_trial else None
    yield _ended(job, canary, command)
    if command.is_promoted and not is_trial:
        return Accepted(value=job.version)
    changed = structs.replace(
        job,
        spec=job.spec if command.is_promoted else before.spec,
        version=job.version + 1,
        generation=job.generation + is_trial,
        updated_at=context.at,
        updated_by=context.actor,
        approved_by=job.approved_by if command.is_promoted else "",
        past=handover.past if handover else job.past,
    )
    if not command.is_promoted:
        changed = with_mark_after_rollback(changed, before)
    ending = "kept after a trial" if command.is_promoted else f"rollback to version {canary.base}"
    origin = VersionOrigin(
        kind=OriginKind.KEPT_TRIAL if command.is_promoted else OriginKind.EDIT,
        note=f"{ending}: {command.reason}" if command.reason else ending,
    )
    yield JobUpdated(
        job=changed,
        next_us=handover.next_us if handover else state.next_us.get(job.id),
        comment=origin.comment,
        origin=origin if context.rules.records_version_origins else None,
        former=job if is_version_in_use(state, job) else None,
        before=job,
        is_restored=context.rules.marks_restored_versions and not command.is_promoted,
    )
    for backfill in running_backfills(state, job.id) if is_trial else ():
        yield backfill_cancellation(backfill, "the schedule was edited", context.at)
    return Accepted(value=changed.version)


def _ended(job: Job, canary: Canary, command: EndCanary) -> CanaryEnded:
    return CanaryEnded(
        job=job, canary=canary, is_promoted=command.is_promoted, reason=command.reason
    )


@evolves(CanaryEnded)
def ended(state: State, event: CanaryEnded) -> None:
    """Remove a canary. The previous version is only retained while open runs still use it."""
    del state.canaries[event.job.id]
    prune_former_versions(state, event.job.id)
