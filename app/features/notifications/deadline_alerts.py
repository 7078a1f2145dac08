"""Raises alerts for jobs that were not done by an alert rule's daily deadline."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from functools import cache, partial
from typing import Final, NamedTuple

from app.features.notifications.alerts import (
    Alert,
    AlertGroup,
    job_alert,
    name_of,
    open_alerts,
)
from app.features.notifications.blocking_failures import blocking_failure
from app.features.notifications.excerpts import HISTORY_WAIT_S
from app.features.notifications.rules import Rule, deadlines
from engine.core.containment import contained
from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.queries.work import last_done, read_work
from engine.history.readable import Readable
from engine.model.incident import AlertKind
from engine.model.incident_identity import IncidentIdentity, Topic
from engine.model.jobs.job import Job
from engine.model.jobs.job_references import job_started_by
from engine.model.runs.execution import Status
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.runs.work import WorkRecord
from engine.model.workflows.workflow import graph_of, job_run_by
from engine.state.view import View

FREQUENT_US: Final = 3_600_000_000
"""A job that is due again within this time may have a run open at the deadline."""


def deadline_alerts(view: View, history: Readable, rule: Rule, now: Instant) -> Iterator[Alert]:
    """Yield an alert for each job that missed an alert rule's latest deadline. Blocks."""
    since, until, _ = deadlines(rule.spec, now)
    due = {job.id: (job, fire_us) for job, fire_us in _doubtful_jobs(view, rule, since, until)}
    if not due:
        return
    # Read the state first, so that a run that ends meanwhile is found in the history.
    unfinished = {key: _unfinished(view, job, since, until) for key, (job, _) in due.items()}
    problem = IncidentIdentity(topic=Topic.NOT_DONE, rule=rule.key)
    if not history.wait_for(view.applied_index, HISTORY_WAIT_S):
        yield from open_alerts(view, now, problem)
        return
    outcomes: dict[str, list[WorkRecord]] = {key: [] for key in due}
    for work in read_work(history, dict.fromkeys(due, (since + 1, until + 1))):
        if work.cause.has_fire_time:
            outcomes[work.job_id].append(work)
    successes = last_done(history, due, since)
    group = AlertGroup(
        problem.replace(subject=str(until)), f"{{jobs}} were not done by {rule.spec.done_by}"
    )
    late = {
        key: cause
        for key in due
        if (cause := _why_not_done(successes.get(key, 0), unfinished[key], outcomes[key]))
    }
    since_success = {
        key: [work for work in outcomes[key] if work.last_us > successes.get(key, 0)]
        for key in late
    }
    failures = _first_failures(view, history, [due[key][0] for key in late], since_success)
    blocked_counts = Counter(failure.job_id for failure in failures.values())
    # The first job gives the incident its title, and its cause starts the message.
    for key in sorted(late, key=lambda key: (-blocked_counts[key], key not in failures)):
        (job, fire_us), failure = due[key], failures.get(key)
        lost = [work.run for work in outcomes[key] if work.outcome.is_loss]
        own_run = lost[-1] if lost else ""
        yield job_alert(
            AlertKind.NOT_DONE,
            problem,
            job,
            f"was not done by {rule.spec.done_by}",
            at=fire_us,
            observed_at=now,
            cause=failure.cause if failure else late[key],
            group=group,
            execution_id=failure.run if failure else own_run,
        )


class _Failure(NamedTuple):
    job_id: JobId
    run: ExecutionId
    cause: str


def _first_failures(
    view: View, history: Readable, jobs: Sequence[Job], outcomes: Mapping[JobId, list[WorkRecord]]
) -> dict[JobId, _Failure]:
    """Return for each job the failure that keeps it from being done: its own or an upstream one."""

    @cache
    def recorded_reason(job_id: JobId, fire_us: Instant) -> str:
        works = read_work(history, {job_id: (fire_us, fire_us + 1)})  # the state lacks the cause
        return works[-1].reason if works else ""

    failures = {}
    for job in jobs:
        if found := _first_failure(view, job, outcomes[job.id]):
            failed, work = found
            reason = work.reason if failed is job else recorded_reason(failed.id, work.fire_us)
            cause = f"{name_of(failed)} failed" + (f": {reason}" if reason else "")
            failures[job.id] = _Failure(failed.id, work.run, cause)
    return failures


def _first_failure(
    view: View, job: Job, outcomes: Sequence[WorkRecord]
) -> tuple[Job, WorkRecord] | None:
    if runs := view.open_executions(job.id):
        waiting = [run.full_context.fire_us for run in runs if run.waits_for]
        return blocking_failure(view, job, min(waiting)) if waiting else None
    if not (lost := [work for work in outcomes if work.outcome.is_loss]):
        return None
    if lost[-1].reason_code is Reason.DEPENDENCY:
        return blocking_failure(view, job, lost[-1].last_us)
    return (job, lost[-1]) if lost[-1].outcome is Outcome.FAILED else None


def _doubtful_jobs(
    view: View, rule: Rule, since: Instant, until: Instant
) -> Iterator[tuple[Job, Instant]]:
    """Yield the jobs that were due in (since, until] and may not be done, with the due time."""
    has_selectors = bool(rule.spec.jobs or rule.spec.tags)
    triggered = set(map(job_started_by, view.resources("trigger")))
    resting_steps = cache(partial(_resting_steps, view, since, until))
    for job in view.jobs():
        if (
            not rule.applies_to(job, AlertKind.NOT_DONE)
            or job.created_at >= until
            or view.locator.other_runners(job)  # rules are shared, so those regions check it
        ):
            continue
        is_manual = not job.spec.has_schedule
        start_us = max(since, job.created_at)
        latest = view.last_run(job.id)
        last = latest.real if latest and not view.loss(job.id) else None
        success_us = last.scheduled_us if last and last.status is Status.SUCCESS else 0
        if success_us > since and last is not latest:
            continue  # only a chaos experiment has affected it since
        if job.enabled and not is_manual:
            with contained("job", job.id):
                fire_us = view.fires(job).next_after(max(start_us, success_us))
                if fire_us is not None and fire_us <= until:
                    yield job, fire_us
        elif has_selectors and success_us <= since:
            name = f"{job.namespace}/{job.name}"
            if name in triggered or (is_manual and name not in resting_steps()):
                yield job, until


def _resting_steps(view: View, since: Instant, until: Instant) -> set[str]:
    """Return the jobs that workflows run, if none of those was scheduled in (since, until]."""
    resting, expected = set[str](), set[str]()
    for workflow in (job for job in view.jobs() if job.spec.is_workflow):
        fire_us = view.fires(workflow).next_after(since) or 0
        names = (job_run_by(workflow.spec, step) for step in graph_of(workflow).nodes)
        (resting if workflow.enabled and fire_us > until else expected).update(names)
    return resting - expected


def _unfinished(view: View, job: Job, since: Instant, until: Instant) -> dict[Instant, str]:
    """Describe a job's open work by its fire time, or under 0 if it need not be finished yet."""

    def required(fire_us: Instant) -> Instant:
        following = view.fires(job).next_after(fire_us) or 0
        is_routine = until <= following <= fire_us + FREQUENT_US
        return fire_us if since < fire_us < until and not is_routine else 0

    unfinished = {}
    if (next_us := view.next_us(job.id)) is not None and next_us <= until:
        unfinished[required(next_us)] = "it did not run"
    for run in view.open_executions(job.id):
        fire_us = required(run.scheduled_us) if run.full_context.cause.has_fire_time else 0
        unfinished[fire_us] = (
            f"it waits for {run.waits_for}" if run.waits_for else "it is still running"
        )
    return unfinished


def _why_not_done(
    success_us: Instant, unfinished: Mapping[Instant, str], outcomes: Sequence[WorkRecord]
) -> str:
    """Return why a job is not done, or "" if it succeeded and nothing later is lost or open."""
    later = [decided for decided in outcomes if decided.last_us > success_us]
    lost = [decided for decided in later if decided.outcome.is_loss]
    is_open = any(fire_us > success_us for fire_us in unfinished)
    if success_us and not lost and not is_open:
        return ""
    if unfinished:
        return unfinished[max(unfinished)]
    if not later:
        return "no run has succeeded"
    latest = (lost or later)[-1]
    return f"it {'failed' if latest.outcome is Outcome.FAILED else 'did not run'}: {latest.reason}"
