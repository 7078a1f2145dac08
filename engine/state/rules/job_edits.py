"""State machine rules for editing a job, and the dependents that follow from it."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import structs

from engine.guard.review import Review, with_review
from engine.model.jobs.canary import CANARY_FIELDS, TRIAL_FIELDS, Canary, CanaryRule, Pins
from engine.model.jobs.job import Job, JobSpec
from engine.state.messages import Accepted, Event, Rejected
from engine.state.messages.canaries import CanaryBegan
from engine.state.messages.jobs import (
    JobUpdated,
    SecretHoldersChanged,
    UpdateJob,
)
from engine.state.migrations.stored_jobs import with_mark_after_edit
from engine.state.rules.calendars import record_missed
from engine.state.rules.dependencies import (
    reject_broken_dependencies,
)
from engine.state.rules.dependency_tracking import (
    follow,
    release_dependents,
)
from engine.state.rules.endings import (
    backfill_cancellation,
    cancel_pending_scheduled_runs,
    reject_past_next_fire,
    reject_stale_move,
    reject_undecided_fire,
    running_backfills,
    supersede,
)
from engine.state.rules.jobs import (
    as_disabled,
    id_with_name,
    job_not_found,
    name_taken,
    reject_stale_approval,
    reject_stale_calendar,
    store_job,
    unindex_job,
)
from engine.state.rules.owners import note_lost_target, own_job
from engine.state.rules.references import follow_job, update_deleted_approvers
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.resources import reject_missing_references
from engine.state.rules.slots import reject_over_job_quota
from engine.state.rules.worker_queue import requeue_waiting_runs
from engine.state.state import State, full_name

FORMER_NAMES_MAX = 5
_PUBLIC_FIELD_NAMES = {"timeout_us": "timeout", "target": "dispatch"}


@decides(UpdateJob)
def update(state: State, command: UpdateJob, context: Context) -> Decision:
    """Save a new version of a job, unless nothing changed.

    A change to the schedule also starts a new generation.
    """
    job = state.jobs.get(command.id)
    if job is None:
        return job_not_found(command.id)
    if command.if_version is not None and not job.is_unedited_since(command.if_version):
        message = f"the job is at version {job.version}, not {command.if_version}"
        return Rejected(
            code="CONFLICT",
            message=message,
            field="version",
            hint="reload the job and repeat the edit",
        )
    if id_with_name(state, command.spec) not in (None, job.id):
        return name_taken(full_name(command.spec.namespace, command.spec.name), "name")
    refusal = reject_stale_calendar(state, command.spec.calendar, command.by_calendar)
    refusal = refusal or reject_stale_approval(job, command.review)
    refusal = refusal or reject_missing_references(state, command.spec)
    refusal = refusal or reject_broken_dependencies(state, job, command, context)
    if command.spec.namespace != job.namespace:
        refusal = refusal or reject_over_job_quota(state, [command.spec])
    if refusal:
        return refusal
    same = job.spec.has_same_fire_times(command.spec)
    generation = command.generation or job.generation + (not same)
    is_equal = job.spec == command.spec and job.enabled == command.enabled
    ping_key = command.ping_key or job.ping_key
    is_equal = is_equal and job.generation == generation and job.ping_key == ping_key
    review = command.review
    if review and job.spec == command.spec and not context.is_replicated:
        review = Review(approves=review.approves) if review.approves else None  # nothing authored
    is_unchanged = is_equal and not (command.comment or command.canary or review)
    holders = job.secret_holders if command.secret_holders is None else command.secret_holders
    if is_unchanged and context.rules.ignores_unchanged_saves:
        if holders != job.secret_holders:
            yield SecretHoldersChanged(job=structs.replace(job, secret_holders=holders))
        return Accepted(value=job.version)
    refusal = _reject_canary_conflict(state, job, command)
    refusal = refusal or _reject_stale_fire_times(state, job, command, context)
    if refusal := refusal or _reject_stale_dependents(state, command, context):
        return refusal
    changed = structs.replace(
        _next_version(state, job, command, context),
        generation=generation,
        ping_key=ping_key,
        approved_by=job.approved_by if job.spec == command.spec else "",
        secret_holders=holders,
        derived_versions=0,
    )
    changed = with_review(with_mark_after_edit(changed, job), review, context.actor)
    yield from _end_fire_times(state, job, command, context)
    is_renamed = context.rules.follows_references and _is_renamed(job, changed)
    if is_renamed:
        yield from note_lost_target(state, job)
    yield from _save_version(state, job, changed, command, context)
    yield from own_job(state, changed, job, context)
    if is_renamed:
        yield from follow_job(state, job, changed, context)
    if command.canary is not None:
        canary = Canary(
            base=job.version, version=changed.version, rule=command.canary, begun_us=(context.at,)
        )
        yield CanaryBegan(job=changed, canary=canary)
    yield from _cancel_outdated_backfills(state, job, changed, context)
    for edit in command.derived:
        yield from _update_dependent(state, edit, context)
    return Accepted(value=changed.version)


def _update_dependent(state: State, edit: UpdateJob, context: Context) -> Iterator[Event]:
    """Save what follows for a dependent from an edit. It keeps its owner and its approval."""
    job = state.jobs[edit.id]
    changed = structs.replace(
        _next_version(state, job, edit, context),
        generation=job.generation + (not job.spec.has_same_fire_times(edit.spec)),
        derived_versions=job.derived_versions + 1,
    )
    yield from _end_fire_times(state, job, edit, context)
    yield from _save_version(state, job, changed, edit, context)
    yield from _cancel_outdated_backfills(state, job, changed, context)


def _is_renamed(before: Job, job: Job) -> bool:
    return (before.namespace, before.name) != (job.namespace, job.name)


def _keeps_position(job: Job, command: UpdateJob) -> bool:
    """Return whether an edit leaves the schedule alone, so that due fire times stay due."""
    return job.spec.has_same_fire_times(command.spec) and job.enabled and command.enabled


def _reject_stale_fire_times(
    state: State, job: Job, command: UpdateJob, context: Context
) -> Rejected | None:
    """Return a rejection if fire times were decided, or became due, since an edit was planned."""
    if command.handover:
        return reject_stale_move(state, job, command.handover)
    if not command.is_exact or _keeps_position(job, command):
        return None
    if refusal := reject_undecided_fire(state, job, command.superseded, context.at):
        return refusal
    return reject_past_next_fire(command.next_us, context.at) if command.enabled else None


def _reject_stale_dependents(state: State, command: UpdateJob, context: Context) -> Rejected | None:
    for edit in command.derived:
        job = state.jobs.get(edit.id)
        if job is None or (job.version, job.enabled) != (edit.if_version, edit.enabled):
            message = "a job that depends on it was edited meanwhile"
            return Rejected(code="CONFLICT", message=message, field="moved", hint="try again")
        refusal = _reject_canary_conflict(state, job, edit)
        refusal = refusal or reject_stale_calendar(state, edit.spec.calendar, edit.by_calendar)
        if refusal := refusal or _reject_stale_fire_times(state, job, edit, context):
            return refusal
    return None


def _next_version(state: State, job: Job, command: UpdateJob, context: Context) -> Job:
    handover = command.handover
    past = job.past if job.spec.has_same_schedule(command.spec) else ()
    return structs.replace(
        job if command.enabled else as_disabled(state, job),
        spec=command.spec,
        enabled=command.enabled,
        version=job.version + 1,
        updated_at=context.at,
        updated_by=context.actor,
        past=handover.past if handover else past,
        pinned=_pins_after(job, command),
        past_dating=(handover and handover.past_dating) or job.past_dating,
        decided_us=(handover and handover.decided_us) or job.decided_us,
        former_names=_former_names(state, job, command.spec),
    )


def _former_names(state: State, job: Job, spec: JobSpec) -> tuple[str, ...]:
    has_same_name = (spec.namespace, spec.name) == (job.namespace, job.name)
    if has_same_name or not state.rules.follows_renames_in_texts:
        return job.former_names
    return (*job.former_names, full_name(job.namespace, job.name))[-FORMER_NAMES_MAX:]


def _end_fire_times(
    state: State, job: Job, command: UpdateJob, context: Context
) -> Iterator[Event]:
    if not _keeps_position(job, command):
        yield from supersede(state, command.superseded)
    if job.enabled and not command.enabled:
        yield from cancel_pending_scheduled_runs(state, job, context)


def _save_version(
    state: State, job: Job, changed: Job, command: UpdateJob, context: Context
) -> Iterator[Event]:
    next_us = command.handover.next_us if command.handover else command.next_us
    hands_over_periods = command.handover and job.spec.covers is not command.spec.covers
    if _keeps_position(job, command) and not hands_over_periods:
        # The schedule is the same, so a fire time that is already due must not be passed over.
        next_us = state.next_us.get(job.id)
    # The former version stays in the state for a canary's other runs, or for a running attempt.
    is_kept = command.canary is not None or (
        context.rules.records_attempt_versions and is_version_in_use(state, job)
    )
    former = job if is_kept else None
    # Open runs finish in the old namespace, with the version that belonged to it.
    leaves_runs = job.namespace != changed.namespace and job.id in state.open_by_job
    if leaves_runs and context.rules.keeps_runs_in_namespace:
        former = structs.replace(job, is_last_in_namespace=True)
    yield JobUpdated(
        job=changed,
        next_us=next_us if command.enabled else None,
        comment=command.comment,
        former=former,
        before=job,
        kept_dependents=command.kept_dependents,
        origin=command.origin,
    )
    cause = "calendar" if job.spec.timing == changed.spec.timing else "schedule"
    yield from record_missed(state, changed, command.handover, cause)


def _cancel_outdated_backfills(
    state: State, job: Job, changed: Job, context: Context
) -> Iterator[Event]:
    if not job.spec.has_same_fire_times(changed.spec):
        for backfill in running_backfills(state, job.id):
            yield backfill_cancellation(backfill, "the schedule was edited", context.at)


def _pins_after(job: Job, command: UpdateJob) -> Pins:
    """Return a job's pins after an edit. They end when its schedule is replaced."""
    if command.handover and command.handover.pinned is not None:
        return command.handover.pinned
    return job.pinned if command.handover or job.spec.has_same_schedule(command.spec) else ()


def _reject_canary_conflict(state: State, job: Job, command: UpdateJob) -> Rejected | None:
    """Return a rejection if an edit conflicts with a canary or cannot be run as one."""
    if (canary := state.canaries.get(job.id)) and (command.canary or job.spec != command.spec):
        message = f"{job.name} tries version {canary.version} on some of its runs"
        hint = "promote the canary or roll it back, then edit the job"
        return Rejected(code="CONFLICT", message=message, field="canary", hint=hint)
    if command.canary is None:
        return None
    if job.needs_review:  # approving the canary would also let this version run
        message = f"version {job.version} of {job.name} needs approval"
        hint = "have it approved before you start a canary"
        return Rejected(code="CONFLICT", message=message, field="canary", hint=hint)
    if field := _first_unsupported_difference(job.spec, command.spec, command.canary):
        message = f"both versions share the job's {field}; only what a run does can be tried"
        return Rejected(
            code="CONFLICT",
            message=message,
            field=field,
            hint="change that field in a separate edit, without a canary",
        )
    if job.spec == command.spec:
        hint = "change what the job does"
        return Rejected(
            code="CONFLICT",
            message="nothing is new",
            field="job",
            hint=hint,
        )
    return None


def _first_unsupported_difference(before: JobSpec, after: JobSpec, rule: CanaryRule) -> str:
    """Return the public name of the first changed field that a canary cannot vary, or ""."""
    varied = TRIAL_FIELDS if rule.trial else CANARY_FIELDS
    for field in JobSpec.__struct_fields__:
        if field not in varied and getattr(before, field) != getattr(after, field):
            return _PUBLIC_FIELD_NAMES.get(field, field.removesuffix("_us"))
    kinds = [(spec.is_workflow, spec.runs_elsewhere, spec.labels) for spec in (before, after)]
    return "dispatch" if kinds[0] != kinds[1] or after.runs_elsewhere else ""


def is_version_in_use(state: State, job: Job) -> bool:
    """Return whether any open run uses this version of the job."""
    keys = state.open_by_job.get(job.id, ())
    return any(state.executions[key].job_version == job.version for key in keys)


@evolves(JobUpdated)
def updated(state: State, event: JobUpdated) -> None:
    """Replace a job with its new version, under its new name if it was renamed."""
    job, old = event.job, state.jobs[event.job.id]
    if event.former is not None:
        state.former[job.id] = (*state.former.get(job.id, ()), event.former)
    if job.generation != old.generation:
        state.ran.pop(job.id, None)
    unindex_job(state, old)
    store_job(state, job, event.next_us)
    requeue_waiting_runs(state, job, old)
    update_deleted_approvers(state, event, old)
    if _is_renamed(old, job):
        release_dependents(state, job.id, event.kept_dependents)
    if job.spec.dependencies != old.spec.dependencies:
        follow(state, job, old)
