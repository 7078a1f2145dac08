"""The admission check, which decides whether a run starts, waits or is refused.

It runs before every attempt, and again when what the run waits for changes. These functions only
read the state. They return the run as it should be stored: running, or pending with a
`wait_reason`. An `Obstacle` instead of a run means that it must not run at all.

A circuit breaker is the exception: only the dispatcher knows it, and puts an admitted attempt off.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from msgspec import UNSET, structs

from engine.core import limits
from engine.core.durations import format_duration
from engine.core.ids import Instant, JobId
from engine.model.jobs.job import Concurrency, Job, WhenFull
from engine.model.pause import pause_of
from engine.model.pause_document import describe_pause
from engine.model.runs.execution import (
    EXTERNAL_EPOCH,
    Execution,
    Lease,
    Status,
    Trigger,
)
from engine.model.runs.reason import Obstacle, Reason
from engine.state.broadcast import required_labels
from engine.state.dependencies import check_dependencies, with_upstream_outputs
from engine.state.levels import Rules
from engine.state.machines import why_missed
from engine.state.messages.executions import Skip
from engine.state.migrations.behaviors import worker_wait_us
from engine.state.pause_index import pauses_for
from engine.state.run_queue import competing_runs, runs_ahead, waits_in_turn
from engine.state.slots import acquire_slots, apply_rate_quota, capacity_for, is_bounded
from engine.state.state import State
from engine.state.worker_registry import describe_worker

RARE_US: Final = 12 * 3_600_000_000
"""A fire time that overlaps an open run counts as missed if the next one is this far away."""

OUTAGE_US: Final = 60_000_000
"""If a wait has run out more than this long ago, the scheduler was not running meanwhile."""

EARLIER_RUN: Final = "an earlier run of the job"

Restrictions = Mapping[JobId, Obstacle]
"""Obstacles from policies and data residency. The proposer finds them with `View.restrictions`."""

_ALLOW, _FORBID = Concurrency.ALLOW, Concurrency.FORBID
_REPLACE, _QUEUE = Concurrency.REPLACE, Concurrency.QUEUE
_REFUSALS: Final = (Reason.RESIDENCY, Reason.TOO_LATE)


# ---- fire times ----------------------------------------------------------------------------------


def slots_to_start_at_once(state: State, job: Job, fire_us: Instant) -> tuple[str, ...] | None:
    """Return the slots with which a fire time starts at once, or None if it needs a full check."""
    spec = job.spec
    may_wait = spec.window_us or spec.dependencies or spec.semaphores or job.needs_review
    needs_values = spec.has_expressions or spec.inputs
    meets_open_run = job.id in state.open_by_job and spec.concurrency is not _ALLOW
    leaves_dispatcher = spec.target is not None and (spec.is_workflow or spec.labels)
    if may_wait or needs_values or meets_open_run or leaves_dispatcher:
        return None
    # Most clusters have no pause, and every fire time passes through here.
    if state.pauses and _is_paused_since(state, job, fire_us):
        return None
    if spec.namespace not in state.shares.quotas:
        return ()
    capacity = capacity_for(state, job, state.now)
    return None if capacity.shortage else capacity.slots


def _is_paused_since(state: State, job: Job, since_us: Instant) -> bool:
    return any(
        (pause.holds(since_us) or pause.holds(state.now)) and pause.scope.covers(job)
        for pause in pauses_for(state, job.id)
    )


def is_outdated(state: State, skip: Skip) -> bool:
    """Return whether a skip was proposed for a pause that a user has ended in the meantime."""
    job = state.jobs.get(skip.job_id) if state.rules.ignores_skips_of_ended_pauses else None
    if job is None or job.spec.runs_elsewhere or skip.reason_code is not Reason.PAUSE:
        return False
    return pause_of(pauses_for(state, job.id), job, skip.last_us) is None


def why_skipped(state: State, job: Job, run: Execution, next_us: Instant | None) -> Obstacle | None:
    """Return why a fire time does not get its new `run`, or None if it does."""
    fire_us = run.scheduled_us
    # The leader may have proposed the claim before it saw the pause.
    if pause := pause_of(pauses_for(state, job.id), job, fire_us):
        return Obstacle(Reason.PAUSE, describe_pause(pause))
    is_rare = state.rules.holds_rare_fires_on_overlap and (
        next_us is None or next_us - fire_us >= RARE_US
    )
    if overlap := _overlap(state, job, run, is_rare=is_rare):
        return overlap
    check = check_dependencies(state, job, run.full_context)
    if check.reason:
        return Obstacle(Reason.DEPENDENCY, check.reason, check.experiment)
    return None if check.after else _lack_of_capacity(state, job, run)


def admit_fire(state: State, job: Job, run: Execution) -> Execution | Obstacle:
    """Admit the new run of a fire time that is not skipped."""
    spec, at = job.spec, state.now
    if spec.dependencies and (check := check_dependencies(state, job, run.full_context)).after:
        due_us = at + spec.dependencies.timeout_us
        return structs.replace(run, due_us=due_us, after=check.after, waited=check.summary)
    run = with_upstream_outputs(state, job, run)
    # A replaced run is still open while its command is being terminated.
    if spec.concurrency is not _ALLOW and job.id in state.open_by_job:
        queued = structs.replace(run, due_us=run.due_us or at, waited=EARLIER_RUN, in_queue=True)
        return apply_rate_quota(state, queued)
    run = apply_rate_quota(state, run)
    return run if run.due_us > at else admit(state, run, {})


def _overlap(state: State, job: Job, run: Execution, *, is_rare: bool) -> Obstacle | None:
    open_ids, policy = state.open_by_job.get(job.id, []), job.spec.concurrency
    if policy is _FORBID and (competing := competing_runs(state, run)):
        other = competing[0]
        reason, text = Reason.OVERLAP, f"execution {other.id} is still open"
        text += f", and waits for {other.waits_for}" if other.waits_for else ""
        if is_rare:
            reason, text = Reason.OVERRUN, f"{text}; the job is not due again for at least 12 hours"
    elif (policy is _QUEUE or waits_in_turn(job)) and len(open_ids) > limits.QUEUED_RUNS.maximum:
        other = state.executions[open_ids[0]]
        reason, text = (
            Reason.QUEUE_FULL,
            f"the queue is full ({limits.QUEUED_RUNS.amount} are waiting)",
        )
    else:
        return None
    return Obstacle(reason, f"concurrency: {text}", _blocking_experiment(state, other))


def _blocking_experiment(state: State, run: Execution) -> str:
    """Return the chaos experiment that keeps a run or one of its steps open, or ""."""
    if not run.exposure:
        return ""
    keys = state.flows[run.id].executions if run.id in state.flows else ()
    steps = (state.executions[key] for key in keys if key in state.executions)
    experiments = (_blocking_experiment(state, step) for step in steps)
    return run.failed_by or next(filter(None, experiments), "")


def _lack_of_capacity(state: State, job: Job, run: Execution) -> Obstacle | None:
    """Return what a scheduled run lacks, if its job skips such a run instead of waiting.

    Slots count as free if the job's own runs hold them, and are replaced or do other work.
    """
    if job.spec.on_full is not WhenFull.SKIP:
        return None
    leaving = {*state.open_by_job.get(job.id, ())}
    if run.after or job.spec.concurrency is not _REPLACE:
        leaving -= {other.id for other in competing_runs(state, run)}
    if shortage := capacity_for(state, job, state.now, leaving).shortage:
        return Obstacle(Reason.CAPACITY, f"no room: it would have waited for {shortage}")
    return None


# ---- attempts ------------------------------------------------------------------------------------


def admit(
    state: State, run: Execution, restrictions: Restrictions, *, has_worker: bool = False
) -> Execution | Obstacle:
    """Admit the next attempt of a pending run. `has_worker` is set if a worker asks for it."""
    if run.after:
        checked = _after_dependencies(state, run)
        if isinstance(checked, Obstacle) or checked.due_us > state.now:
            return checked
        run = checked
    job = state.job_of(run)
    if obstacle := find_obstacle(state, run, restrictions, state.now):
        return obstacle if obstacle.reason in _REFUSALS else _held(state, run, obstacle)
    if run.hold:
        run = structs.replace(run, hold=UNSET)
    if run.wants and not has_worker:
        return run
    if not has_worker and _waits_for_turn(state, job, run):
        return structs.replace(run, waited=EARLIER_RUN, in_queue=True, permits=(), awaits="")
    if run.in_queue:
        run = structs.replace(run, in_queue=UNSET)
    running = _as_running(state, job, run)
    needs_worker = bool(job.spec.labels) and not has_worker
    # A run whose worker is absent must not block others, so it only takes a slot when it starts.
    needs_slots = not has_worker if run.permits else is_bounded(state, job) and not needs_worker
    if needs_slots and not run.is_admitted:
        running = acquire_slots(state, job, run, running)
    if needs_worker and running.status is Status.RUNNING:
        waiting = structs.replace(run, permits=running.permits)
        return _waiting_for_worker(waiting, required_labels(state, run, job), state.now)
    return running


def find_obstacle(
    state: State, run: Execution, restrictions: Restrictions, at: Instant
) -> Obstacle | None:
    """Return what holds or refuses a pending run at a time, whatever other runs do."""
    job = state.job_of(run)
    # These runs go on with the version that they started with.
    if not state.rules.holds_waiting_runs or run.lease or (run.started_us and job.spec.is_workflow):
        return None
    restriction = restrictions.get(job.id)
    if restriction and restriction.reason is Reason.RESIDENCY:
        return restriction
    if (limit_us := wait_limit_us(job, run, state.rules)) and at - run.due_us > limit_us:
        limit = "the catch-up window" if limit_us == job.spec.catch_up_us else "the max_wait"
        text = f"missed: not started within {limit} of {format_duration(limit_us)}"
        return Obstacle(Reason.TOO_LATE, text)
    if run.wants and job.spec.as_cron and (text := why_missed(state, job, run, at)):
        return Obstacle(Reason.TOO_LATE, text)
    if job.needs_review:
        return Obstacle(Reason.REVIEW, f"the approval of version {job.version}")
    if not run.started_us and (hold := _pause(state, job, run, at) or restriction):
        return hold
    return Obstacle(Reason.PREPARATION, run.waited) if needs_preparation(job, run) else None


def wait_limit_us(job: Job, run: Execution, rules: Rules) -> int | None:
    """Return how long after `due_us` a scheduled run may be held or wait for a worker."""
    if run.trigger is not Trigger.SCHEDULE or run.started_us:
        return None
    if run.wait_reason is Reason.WORKER and rules.limits_worker_waits_separately:
        return worker_wait_us(job)
    is_limited = run.wait_reason in (Reason.WORKER, Reason.PAUSE, Reason.POLICY)
    return job.spec.catch_up_us if is_limited else None


def needs_preparation(job: Job, run: Execution) -> bool:
    """Return whether the leader must evaluate a run's inputs and request for this job version."""
    if run.prepared_for:
        return run.prepared_for != job.version
    context, spec = run.context, job.spec
    if context is UNSET and run.trigger not in (Trigger.SCHEDULE, Trigger.BACKFILL):
        return False  # its proposer evaluated them: it is an inline step, or from below level 5
    has_values = context is not UNSET and (context.inputs or context.events)
    return bool(has_values or spec.has_expressions or spec.declared_inputs)


def _pause(state: State, job: Job, run: Execution, at: Instant) -> Obstacle | None:
    """Return the pause that holds a run. A user may start a run by hand during a pause."""
    for covered in (job, *map(state.job_of, state.lineage(run)[1:])) if state.pauses else ():
        pauses = pauses_for(state, covered.id)
        if run.trigger in (Trigger.MANUAL, Trigger.REPLAY):
            # Log entries can share a time. A redrive is never created during a pause, so it waits.
            since_us = run.requested_us - (run.trigger is Trigger.REPLAY)
            pauses = [pause for pause in pauses if max(pause.from_us, pause.changed_us) > since_us]
        if pause := pause_of(pauses, covered, at):
            return Obstacle(Reason.PAUSE, f"the end of a pause ({describe_pause(pause)})")
    return None


def _held(state: State, run: Execution, obstacle: Obstacle) -> Execution:
    """Return a run that waits for an obstacle to go, and is in no queue meanwhile."""
    return structs.replace(
        run,
        hold=obstacle.reason,
        in_queue=UNSET,
        waited=obstacle.description,
        due_us=run.due_us if run.hold or run.wants else state.now,
        permits=run.permits if run.is_admitted else (),
        wants=(),
        awaits="",
    )


def _after_dependencies(state: State, run: Execution) -> Execution | Obstacle:
    """Check a run's dependencies again. The returned run is due if it may go on."""
    job, at = state.version_before_move(run) or state.jobs[run.job_id], state.now
    check = check_dependencies(state, job, run.full_context)
    if check.after and run.due_us > at:
        return structs.replace(run, after=check.after, waited=check.summary)
    if check.after and job.spec.dependencies:
        if job.spec.covers and at - run.due_us > OUTAGE_US:  # its upstream has yet to catch up
            due_us = at + job.spec.dependencies.timeout_us
            return structs.replace(run, due_us=due_us, after=check.after, waited=check.summary)
        timeout = format_duration(job.spec.dependencies.timeout_us)
        return Obstacle(
            Reason.DEPENDENCY, f"dependencies: not over within {timeout}: {check.summary}"
        )
    if check.reason:
        return Obstacle(Reason.DEPENDENCY, check.reason, check.experiment)
    run = with_upstream_outputs(state, job, run)
    if run.planned_us > at:
        return structs.replace(run, after=(), due_us=run.planned_us, waited="")
    # The run's lateness is measured from now.
    free = structs.replace(run, after=(), due_us=at, planned_us=at)
    return _lack_of_capacity(state, job, run) or apply_rate_quota(state, free)


def _waits_for_turn(state: State, job: Job, run: Execution) -> bool:
    if (
        not state.rules.holds_waiting_runs
        and job.spec.concurrency is not _QUEUE
        and not run.is_queued
    ):
        others = (state.executions[key] for key in state.open_by_job.get(job.id, ()))
        if job.spec.concurrency is not _REPLACE or not any(other.stop_reason for other in others):
            return False
    return any(runs_ahead(state, run))


def _waiting_for_worker(run: Execution, labels: Sequence[str], at: Instant) -> Execution:
    return structs.replace(
        run,
        due_us=at,
        attempt_started_us=0,
        epoch=0,
        node="",
        wants=tuple(labels),
        awaits="",
        waited=describe_worker(labels),
    )


def _as_running(state: State, job: Job, run: Execution) -> Execution:
    at, is_workflow = state.now, job.spec.is_workflow
    running = structs.replace(
        run,
        # A workflow finishes with the version that it started with.
        job_version=run.job_version if is_workflow and run.started_us else job.version,
        status=Status.RUNNING,
        started_us=run.started_us or at,
        attempt_started_us=at,
        epoch=state.epoch,
        node=state.leader,
        wants=(),
        awaits="",
        has_yielded=False,
    )
    if not is_workflow:
        return running
    # Only its steps are dispatched, so it outlives the leader.
    lease = Lease(until_us=at + job.spec.timeout_us, heard_us=at)
    return structs.replace(running, epoch=EXTERNAL_EPOCH, node="", lease=lease)
