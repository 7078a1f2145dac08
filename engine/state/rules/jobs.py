"""State machine rules for creating, enabling, disabling and deleting jobs."""

from __future__ import annotations

from msgspec import structs

from engine.core.ids import Instant, JobId
from engine.guard.review import Review, with_review
from engine.model.jobs.interning import intern_jobs
from engine.model.jobs.job import Job, JobSpec
from engine.model.pause import ScopeKind
from engine.model.runs.reason import Reason
from engine.state.deleted_jobs import KeptJob
from engine.state.messages import Accepted, Rejected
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
    SecretHoldersChanged,
)
from engine.state.messages.pauses import JobsPaused
from engine.state.pause_index import pauses_for, remove_pause
from engine.state.referrers import index_steps, unindex_steps
from engine.state.rules.adoptions import keep_line_off
from engine.state.rules.dependencies import (
    reject_if_referenced,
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
    reject_undecided_fire,
    running_backfills,
    stop_now,
    stopped_for,
    supersede,
)
from engine.state.rules.owners import disown, note_lost_target, own_job
from engine.state.rules.references import release_job
from engine.state.rules.regions import restart_handoff
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.resources import reject_missing_references
from engine.state.rules.slots import reject_over_job_quota
from engine.state.rules.working_folders import note_deletion
from engine.state.spent import is_spent
from engine.state.state import State, full_name
from engine.state.timelines import note_switch
from engine.state.waiting_runs import recheck_dependents

DISMISSED_MAX = 20
"""The most dismissed recommendations that a job remembers."""


def job_not_found(job_id: JobId) -> Rejected:
    """Return the rejection of a command for a job that does not exist."""
    return Rejected(code="NOT_FOUND", message=f"there is no job {job_id}", field="id")


def name_taken(name: str, field: str) -> Rejected:
    """Return the rejection of a name that another job has."""
    message = f"the name {name} is taken"
    return Rejected(code="CONFLICT", message=message, field=field, hint="choose another name")


def id_with_name(state: State, spec: JobSpec) -> JobId | None:
    """Return the id of the job that has the spec's namespace and name, if any."""
    return state.by_name.get(spec.namespace, {}).get(spec.name)


def unindex_job(state: State, job: Job) -> None:
    """Remove a version of a job from the indexes by name and by step."""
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


def reject_stale_calendar(state: State, calendar: str, planned_version: int) -> Rejected | None:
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


def reject_stale_approval(job: Job, review: Review | None) -> Rejected | None:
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
        refusal = reject_stale_calendar(state, new.spec.calendar, new.by_calendar)
        if refusal := refusal or reject_missing_references(state, new.spec):
            return refusal
        name = full_name(new.spec.namespace, new.spec.name)
        holder = id_with_name(state, new.spec)
        is_repeated_in_command = name in fresh
        if holder is not None or is_repeated_in_command or new.id in state.jobs:
            field = "name" if len(command.jobs) == 1 else f"jobs[{position}].name"
            return name_taken(name, field)
        fresh.add(name)
    if refusal := reject_over_job_quota(state, [new.spec for new in command.jobs]):
        return refusal
    # A job is created after those that it depends on, so that it can refer to them.
    jobs = sort_by_dependencies(state, command.jobs)
    if isinstance(jobs, Rejected):
        return jobs
    for new in jobs:
        job = Job(
            id=new.id,
            spec=new.spec,
            enabled=new.enabled,
            version=new.version,
            generation=new.generation,
            created_at=context.at,
            updated_at=context.at,
            updated_by=context.actor,
            ping_key=new.ping_key,
            secret_holders=new.secret_holders,
        )
        job = with_review(job, new.review, context.actor)
        kept = state.deleted_jobs.get(new.id)
        yield JobCreated(job=job, next_us=new.next_us if new.enabled else None)
        for pause in kept.pauses if kept else ():
            if not pause.has_ended(context.at):
                yield JobsPaused(pause=pause, forgotten=())
        yield from own_job(state, job, None, context)
    return Accepted(value=[new.id for new in command.jobs])


@evolves(JobCreated)
def created(state: State, event: JobCreated) -> None:
    """Store a new job, and index it by name and by its dependencies."""
    job = event.job
    state.deleted_jobs.pop(job.id, None)
    store_job(state, job, event.next_us)
    if job.spec.dependencies is not None:
        follow(state, job, None)


def store_job(state: State, job: Job, next_us: Instant | None) -> None:
    """Store and index a job with its next fire time, and inform the runs that wait for it."""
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


@decides(EnableJob)
def enable(state: State, command: EnableJob, context: Context) -> Decision:
    """Enable a job. This is idempotent: a job that is enabled keeps its next fire time."""
    job = state.jobs.get(command.id)
    if job is None:
        return job_not_found(command.id)
    if not job.enabled and command.is_exact:
        # The caller computed `next_us`, and it is wrong if the calendar or the job has changed
        # since.
        refusal = reject_stale_calendar(state, job.spec.calendar, command.by_calendar)
        refusal = refusal or reject_stale_generation(job, command.generation)
        if refusal := refusal or reject_past_next_fire(command.next_us, context.at):
            return refusal
    if command.review and command.review.approves:
        # The caller enables a job that awaits a review, and approves it in the same step.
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
    if refusal := reject_stale_approval(job, review):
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
        yield JobSwitched(job=as_disabled(state, job), next_us=None)
    elif context.rules.remembers_released_machines:
        yield from keep_line_off(state, job.id, context.actor)
    return Accepted(value=job.version)


def as_disabled(state: State, job: Job) -> Job:
    """Return a job as disabled. With `covers`, it remembers up to where its periods are decided."""
    if job.spec.covers and job.id in state.next_us:
        job = structs.replace(job, stopped_before_us=state.next_us[job.id])
    return structs.replace(job, enabled=False)


@evolves(JobSwitched)
def switched(state: State, event: JobSwitched) -> None:
    """Store an enabled, disabled or approved job and its next fire time."""
    store_job(state, event.job, event.next_us)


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
    yield JobDeleted(job=job, is_kept=context.rules.keeps_deleted_jobs and not command.if_spent)
    yield from disown(state, job.id)
    yield from release_job(state, job, context)
    return Accepted(value=job.id)


@evolves(JobDeleted)
def deleted(state: State, event: JobDeleted) -> None:
    """Remove a job from the state, except for what restores it. Its history is unaffected."""
    job = event.job
    remove_dependencies(state, job)
    del state.jobs[job.id]
    unindex_job(state, job)
    state.next_us.pop(job.id, None)
    release_dependents(state, job.id)
    state.deleted_approvers.pop(job.id, None)
    state.last_runs.pop(job.id, None)
    state.work.set_losses(job.id, [])
    state.work.set_timeline(job.id, [])
    state.replicas.handoffs.pop(job.id, None)
    state.ran.pop(job.id, None)
    if job.id in state.folders:
        note_deletion(state, job.id)
    if state.canaries.pop(job.id, None):
        del state.former[job.id]
    pauses = [each for each in pauses_for(state, job.id) if each.scope.kind is ScopeKind.JOB]
    for pause in pauses:
        remove_pause(state, pause.id)
    if event.is_kept:
        state.deleted_jobs[job.id] = KeptJob(job.spec, tuple(pauses), state.now)
    for finding in [
        candidate for candidate in state.findings.values() if candidate.job_id == job.id
    ]:
        del state.findings[finding.id]
    for key in [key for key in state.models if key.startswith(f"{job.id}/")]:
        del state.models[key]
    state.trainings.pop(job.id, None)
