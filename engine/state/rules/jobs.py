"""State machine rules for creating, editing, enabling, disabling and deleting jobs."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import structs

from engine.core.ids import Instant, JobId
from engine.guard.review import Review, with_review
from engine.model.jobs.canary import CANARY_FIELDS, TRIAL_FIELDS, Canary, CanaryRule, Pins
from engine.model.jobs.interning import intern_jobs
from engine.model.jobs.job import Job, JobSpec
from engine.model.pause import ScopeKind
from engine.model.runs.reason import Reason
from engine.state.messages import Accepted, Event, Rejected
from engine.state.messages.canaries import CanaryBegan
from engine.state.messages.jobs import (
    ApproveJob,
    CreateJobs,
    DeleteJob,
    DisableJob,
    DismissalsChanged,
    DismissRecommendation,
    EnableJob,
    JobCreated,
    JobDeleted,
    JobSwitched,
    JobUpdated,
    SecretHoldersChanged,
    UpdateJob,
)
from engine.state.pause_index import pauses_for, remove_pause
from engine.state.referrers import index_steps, unindex_steps
from engine.state.released.stored_jobs import with_mark_after_edit
from engine.state.rules.calendars import record_missed
from engine.state.rules.dependencies import (
    reject_broken_dependencies,
    reject_if_referenced,
    renamed_dependents,
    sort_by_dependencies,
)
from engine.state.rules.dependency_tracking import (
    follow,
    release_dependents,
    remove_dependencies,
)
from engine.state.rules.endings import (
    backfill_cancellation,
    cancel_pending_scheduled_runs,
    reject_past_next_fire,
    reject_stale_move,
    reject_undecided_fire,
    running_backfills,
    stop_now,
    stopped_for,
    supersede,
)
from engine.state.rules.owners import disown, note_lost_target, own_job
from engine.state.rules.references import follow_job, release_job, update_deleted_approvers
from engine.state.rules.regions import restart_handoff
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.resources import reject_missing_references
from engine.state.rules.slots import reject_over_job_quota
from engine.state.rules.worker_queue import requeue_waiting_runs
from engine.state.spent import is_spent
from engine.state.state import State, full_name
from engine.state.timelines import note_switch
from engine.state.waiting_runs import recheck_dependents

DISMISSED_MAX = 20
"""The most dismissed recommendations that a job remembers."""
_PUBLIC_FIELD_NAMES = {"timeout_us": "timeout", "target": "dispatch"}


def job_not_found(job_id: JobId) -> Rejected:
    """Return the rejection of a command for a job that does not exist."""
    return Rejected(code="NOT_FOUND", message=f"there is no job {job_id}", field="id")


def _name_taken(name: str, field: str) -> Rejected:
    message = f"the name {name} is taken"
    return Rejected(code="CONFLICT", message=message, field=field, hint="choose another name")


def _id_with_name(state: State, spec: JobSpec) -> JobId | None:
    """Return the id of the job that has the spec's namespace and name, if any."""
    return state.by_name.get(spec.namespace, {}).get(spec.name)


def _is_renamed(before: Job, job: Job) -> bool:
    return (before.namespace, before.name) != (job.namespace, job.name)


def _unindex(state: State, job: Job) -> None:
    names = state.by_name[job.namespace]
    del names[job.name]
    unindex_steps(state, job)
    if not names:
        del state.by_name[job.namespace]


def reject_stale_generation(job: Job, generation: int) -> Rejected | None:
    """Return a rejection if a command was planned for another version of the job's schedule."""
    if generation in (0, job.generation):
        return None
    message = f"the schedule of {job.name} was edited meanwhile"
    return Rejected(
        code="CONFLICT", message=message, field="moved", hint="reload the job and try again"
    )


def _reject_stale_calendar(state: State, calendar: str, planned_version: int) -> Rejected | None:
    """Return a rejection if a job's calendar is missing or changed since it was planned."""
    if not calendar:
        return None
    stored = state.calendars.get(calendar)
    if stored is None:
        message = f"there is no calendar {calendar}"
        return Rejected(
            code="CONFLICT", message=message, field="calendar", hint="create the calendar first"
        )
    if stored.version != planned_version:
        message = f"calendar {calendar} was edited meanwhile"
        return Rejected(code="CONFLICT", message=message, field="moved", hint="try again")
    return None


def _reject_stale_approval(job: Job, review: Review | None) -> Rejected | None:
    """Return a rejection if a job was edited after the version that a command approves."""
    if review is None or review.approves in (0, job.version):
        return None
    message = f"the job is at version {job.version}, not {review.approves}"
    hint = "review the current version, and approve that"
    return Rejected(code="CONFLICT", message=message, field="version", hint=hint)


@decides(CreateJobs)
def create(state: State, command: CreateJobs, context: Context) -> Decision:
    """Create all of the jobs or none. Names and quotas are checked before the first one."""
    fresh: set[str] = set()
    for position, new in enumerate(command.jobs):
        refusal = _reject_stale_calendar(state, new.spec.calendar, new.by_calendar)
        if refusal := refusal or reject_missing_references(state, new.spec):
            return refusal
        name = full_name(new.spec.namespace, new.spec.name)
        holder = _id_with_name(state, new.spec)
        if holder is not None or name in fresh or new.id in state.jobs:
            field = "name" if len(command.jobs) == 1 else f"jobs[{position}].name"
            return _name_taken(name, field)
        fresh.add(name)
    if refusal := reject_over_job_quota(state, [new.spec for new in command.jobs]):
        return refusal
    jobs = sort_by_dependencies(state, command.jobs)
    if isinstance(jobs, Rejected):
        return jobs
    for new in jobs:
        job = Job(
            id=new.id,
            spec=new.spec,
            enabled=new.enabled,
            version=1,
            generation=new.generation,
            created_at=context.at,
            updated_at=context.at,
            updated_by=context.actor,
            ping_key=new.ping_key,
            secret_holders=new.secret_holders,
        )
        job = with_review(job, new.review, context.actor)
        yield JobCreated(job=job, next_us=new.next_us if new.enabled else None)
        yield from own_job(state, job, None, context)
    return Accepted(value=[new.id for new in command.jobs])


@evolves(JobCreated)
def created(state: State, event: JobCreated) -> None:
    """Store a new job, and index it by name and by its dependencies."""
    job = event.job
    _store(state, job, event.next_us)
    if job.spec.dependencies is not None:
        follow(state, job, None)


def _store(state: State, job: Job, next_us: Instant | None) -> None:
    if state.awaited.users:
        note_switch(state, job)
    if job.id in state.replicas.handoffs:
        old = state.jobs[job.id]
        is_retimed = not old.spec.has_same_fire_times(job.spec)
        if is_retimed or old.enabled != job.enabled:
            restart_handoff(state, job.id, next_us, is_retimed=is_retimed)
    intern_jobs([job])
    state.jobs[job.id] = job
    state.by_name.setdefault(job.namespace, {})[job.name] = job.id
    if job.spec.target is not None:
        index_steps(state, job)
    if next_us is None:
        state.next_us.pop(job.id, None)
    else:
        state.next_us[job.id] = next_us
    if state.awaited.waiting:
        recheck_dependents(state, job.id)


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
    if _id_with_name(state, command.spec) not in (None, job.id):
        return _name_taken(full_name(command.spec.namespace, command.spec.name), "name")
    refusal = _reject_stale_calendar(state, command.spec.calendar, command.by_calendar)
    refusal = refusal or _reject_stale_approval(job, command.review)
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
        refusal = refusal or _reject_stale_calendar(state, edit.spec.calendar, edit.by_calendar)
        if refusal := refusal or _reject_stale_fire_times(state, job, edit, context):
            return refusal
    return None


def _next_version(state: State, job: Job, command: UpdateJob, context: Context) -> Job:
    handover = command.handover
    past = job.past if job.spec.has_same_schedule(command.spec) else ()
    return structs.replace(
        job if command.enabled else _disabled(state, job),
        spec=command.spec,
        enabled=command.enabled,
        version=job.version + 1,
        updated_at=context.at,
        updated_by=context.actor,
        past=handover.past if handover else past,
        pinned=_pins_after(job, command),
        past_dating=(handover and handover.past_dating) or job.past_dating,
        decided_us=(handover and handover.decided_us) or job.decided_us,
    )


def _disabled(state: State, job: Job) -> Job:
    """Return a job as disabled. With `covers`, it remembers up to where its periods are decided."""
    if job.spec.covers and job.id in state.next_us:
        job = structs.replace(job, stopped_before_us=state.next_us[job.id])
    return structs.replace(job, enabled=False)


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
        next_us = state.next_us.get(job.id)
    is_kept = command.canary is not None or (
        context.rules.records_attempt_versions and is_version_in_use(state, job)
    )
    former = job if is_kept else None
    leaves_runs = job.namespace != changed.namespace and job.id in state.open_by_job
    if leaves_runs and context.rules.keeps_runs_in_namespace:
        former = structs.replace(job, is_last_in_namespace=True)
    yield JobUpdated(
        job=changed,
        next_us=next_us if command.enabled else None,
        comment=command.comment,
        former=former,
        before=job,
        kept_dependents=renamed_dependents(command),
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
    _unindex(state, old)
    _store(state, job, event.next_us)
    requeue_waiting_runs(state, job, old)
    update_deleted_approvers(state, event, old)
    if _is_renamed(old, job):
        release_dependents(state, job.id, event.kept_dependents)
    if job.spec.dependencies != old.spec.dependencies:
        follow(state, job, old)


@decides(EnableJob)
def enable(state: State, command: EnableJob, context: Context) -> Decision:
    """Enable a job. This is idempotent: a job that is enabled keeps its next fire time."""
    job = state.jobs.get(command.id)
    if job is None:
        return job_not_found(command.id)
    if not job.enabled and command.is_exact:
        refusal = _reject_stale_calendar(state, job.spec.calendar, command.by_calendar)
        refusal = refusal or reject_stale_generation(job, command.generation)
        if refusal := refusal or reject_past_next_fire(command.next_us, context.at):
            return refusal
    if command.review and command.review.approves:
        approval = ApproveJob(id=job.id, version=command.review.approves)
        if isinstance(result := (yield from approve(state, approval, context)), Rejected):
            return result
        job = state.jobs[job.id]
    if not job.enabled:
        yield JobSwitched(job=structs.replace(job, enabled=True), next_us=command.next_us)
    return Accepted(value=job.version)


@decides(ApproveJob)
def approve(state: State, command: ApproveJob, context: Context) -> Decision:
    """Record the approval of a job's current version. The first approval stands."""
    job = state.jobs.get(command.id)
    if job is None:
        return job_not_found(command.id)
    review = Review(approves=command.version)
    if refusal := _reject_stale_approval(job, review):
        return refusal
    if not job.approved_by:
        approved = with_review(job, review, context.actor)
        yield JobSwitched(job=approved, next_us=state.next_us.get(job.id), is_approval=True)
    return Accepted(value=job.version)


@decides(DismissRecommendation)
def dismiss(state: State, command: DismissRecommendation, _context: Context) -> Decision:
    """Add a key to a job's dismissed recommendations, or remove it."""
    job = state.jobs.get(command.id)
    if job is None:
        return job_not_found(command.id)
    keys = [key for key in job.dismissed if key != command.key]
    keys += [command.key] if command.is_dismissed else []
    yield DismissalsChanged(job=structs.replace(job, dismissed=tuple(keys[-DISMISSED_MAX:])))
    return Accepted(value=job.version)


@evolves(DismissalsChanged)
@evolves(SecretHoldersChanged)
def annotated(state: State, event: DismissalsChanged | SecretHoldersChanged) -> None:
    """Store a job whose definition and version are unchanged."""
    state.jobs[event.job.id] = event.job


@decides(DisableJob)
def disable(state: State, command: DisableJob, context: Context) -> Decision:
    """Disable a job, so that it has no fire times. This is idempotent."""
    job = state.jobs.get(command.id)
    if job is None:
        return job_not_found(command.id)
    if command.is_exact and (
        refusal := reject_undecided_fire(state, job, command.superseded, context.at)
    ):
        return refusal
    if job.enabled:
        yield from supersede(state, command.superseded)
        yield from cancel_pending_scheduled_runs(state, job, context)
        yield JobSwitched(job=_disabled(state, job), next_us=None)
    return Accepted(value=job.version)


@evolves(JobSwitched)
def switched(state: State, event: JobSwitched) -> None:
    """Store an enabled, disabled or approved job and its next fire time."""
    _store(state, event.job, event.next_us)


@decides(DeleteJob)
def delete(state: State, command: DeleteJob, context: Context) -> Decision:
    """Cancel a job's open runs and backfills, and then delete the job."""
    job = state.jobs.get(command.id)
    if job is None:
        return job_not_found(command.id)
    if command.if_spent and not is_spent(state, job, context.at):
        return Rejected(code="CONFLICT", message=f"{job.name} can run again", field="id")
    if refusal := reject_if_referenced(state, job, context, command.deleted_with):
        return refusal
    if command.is_exact and (
        refusal := reject_undecided_fire(state, job, command.superseded, context.at)
    ):
        return refusal
    yield from supersede(state, command.superseded)
    for execution_id in tuple(state.open_by_job.get(job.id, ())):
        yield from stop_now(
            state,
            stopped_for(state.executions[execution_id], Reason.USER),
            "the job was deleted",
            context,
        )
    for backfill in running_backfills(state, job.id):
        yield backfill_cancellation(backfill, "the job was deleted", context.at)
    if context.rules.follows_references:
        yield from note_lost_target(state, job)
    yield JobDeleted(job=job)
    yield from disown(state, job.id)
    yield from release_job(state, job, context)
    return Accepted(value=job.id)


@evolves(JobDeleted)
def deleted(state: State, event: JobDeleted) -> None:
    """Remove everything about a job from the state. Its history is unaffected."""
    job = event.job
    remove_dependencies(state, job)
    del state.jobs[job.id]
    _unindex(state, job)
    state.next_us.pop(job.id, None)
    release_dependents(state, job.id)
    state.deleted_approvers.pop(job.id, None)
    state.last_runs.pop(job.id, None)
    state.work.set_losses(job.id, [])
    state.work.set_timeline(job.id, [])
    state.replicas.handoffs.pop(job.id, None)
    state.ran.pop(job.id, None)
    if state.canaries.pop(job.id, None):
        del state.former[job.id]
    for pause in pauses_for(state, job.id):
        if pause.scope.kind is ScopeKind.JOB:
            remove_pause(state, pause.id)
    for finding in [
        candidate for candidate in state.findings.values() if candidate.job_id == job.id
    ]:
        del state.findings[finding.id]
    for key in [key for key in state.models if key.startswith(f"{job.id}/")]:
        del state.models[key]
    state.trainings.pop(job.id, None)
