"""Tracks each job of an incident about failed or missed runs until it has recovered."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Final

from msgspec import structs

from app.features.notifications.alerts import FRESH_US, RECURRENCE_WINDOW_US, Alert
from engine.core.ids import Instant, JobId
from engine.model.incident import (
    AffectedJob,
    AlertKind,
    Incident,
)
from engine.model.incident_identity import Topic
from engine.model.jobs.health import LastRun
from engine.model.runs.execution import Status
from engine.model.runs.log_text import mask
from engine.model.runs.outcome import Outcome
from engine.model.workflows.workflow import graph_of, is_step, workflow_id
from engine.state.view import View

TRACKED_KINDS: Final = frozenset(
    {
        AlertKind.FAILED,
        AlertKind.MISSED,
        AlertKind.EXPERIMENT,
        AlertKind.WARNING,
        AlertKind.NOT_DONE,
    }
)
LASTING_TOPICS: Final = (Topic.PAUSED, Topic.ANOMALY)
"""The problems that are a condition of a job, and not a count of failed runs."""
RECORD_INTERVAL_US: Final = 60_000_000
"""Minimum interval between writes of a repeated failure to the Raft log."""
CAUSE_MAX: Final = 300
OTHER_CAUSE_US: Final = 3_600_000_000
"""Minimum interval between updates about a job whose cause keeps changing."""


def with_failures(
    incident: Incident, alerts: Sequence[Alert], thresholds: Collection[int], now: Instant
) -> Incident:
    """Mark the alerts' jobs as failing in an incident. Return it as is if they already are.

    `thresholds` are the numbers of losses at which alert rules apply.
    """
    changes, members = {}, set(incident.jobs)
    for alert in alerts:
        old = incident.affected.get(alert.job_id) if alert.job_id in members else None
        is_news = old is None or _is_news(incident, old, alert, now)
        if old is not None and not (is_news or _is_change(old, alert, thresholds)):
            continue
        job = AffectedJob(
            fire_us=alert.at,
            joined_us=now,
            cause=alert.cause[:CAUSE_MAX],
            execution_id=alert.execution_id,
            runs_disabled=alert.runs_disabled,
            workflows=alert.workflows,
            name=f"{alert.namespace}/{alert.job.name}" if alert.job else "",
            tags=dict(alert.job.spec.tags) if alert.job else {},
            losses=alert.losses,
            work=alert.work,
            is_blocked=bool(alert.blocked_by) and (old is None or is_news or old.is_blocked),
        )
        step = incident.affected.get(alert.failed_step.job_id) if alert.failed_step else None
        if step is not None and step.joined_us >= alert.at:  # this run's failure was announced
            job = structs.replace(job, notified=step.notified)
        if old is not None and not is_news:
            workflows = (*dict.fromkeys((*old.workflows, *alert.workflows)),)
            job = structs.replace(
                job, joined_us=old.joined_us, notified=old.notified, workflows=workflows
            )
        changes[alert.job_id] = job
    if not changes:
        return incident
    affected = incident.affected | changes
    return structs.replace(incident, affected=affected, namespace=alerts[-1].namespace)


def _is_news(incident: Incident, job: AffectedJob, alert: Alert, now: Instant) -> bool:
    """Return whether a job of an incident is announced again. One that flaps is not."""
    if job.recovered_us and now - job.recovered_us >= RECURRENCE_WINDOW_US:
        return alert.observed_at > job.recovered_us
    if alert.has_other_cause and mask(alert.cause[:CAUSE_MAX]) != mask(job.cause):
        return job.joined_us == incident.opened_us or now - job.joined_us >= OTHER_CAUSE_US
    return job.is_blocked and not alert.blocked_by


def _is_change(job: AffectedJob, alert: Alert, thresholds: Collection[int]) -> bool:
    if alert.job is None:  # a placeholder
        return False
    if job.recovered_us:
        return alert.observed_at > job.recovered_us
    if not set(alert.workflows).issubset(job.workflows):
        return True
    has_moved = job.name and not job.name.startswith(f"{alert.namespace}/")
    if has_moved or any(job.losses < threshold <= alert.losses for threshold in thresholds):
        return True
    # Whether a step has recovered depends on the exact run in which it failed.
    interval_us = 1 if is_step(alert.job_id) else RECORD_INTERVAL_US
    return alert.at - job.fire_us >= interval_us or alert.runs_disabled != job.runs_disabled


def with_recoveries(
    view: View, incident: Incident, failing: Collection[JobId], now: Instant
) -> Incident:
    """Record in an incident which jobs have recovered, except those that are `failing` now."""
    recovered = {
        job_id: structs.replace(job, recovered_us=now)
        for job_id, job in incident.affected.items()
        if not job.recovered_us and job_id not in failing and _has_recovered(view, incident, job_id)
    }
    if not recovered:
        return incident
    return structs.replace(incident, affected=incident.affected | recovered)


def without_warnings(incident: Incident, job_ids: Collection[JobId], now: Instant) -> Incident:
    """Record in an open incident about warnings that these jobs have run without any."""
    recovered = {
        job_id: structs.replace(job, recovered_us=now)
        for job_id, job in incident.affected.items()
        if not job.recovered_us and job_id in job_ids
    }
    if not (recovered and incident.is_open):
        return incident
    return structs.replace(incident, affected=incident.affected | recovered)


def _has_recovered(view: View, incident: Incident, job_id: JobId) -> bool:
    """Return whether a job's loss is cleared, or the job was deleted, disabled or moved."""
    job, failure = view.job(job_id), incident.affected[job_id]
    if job is None or not (job.enabled or failure.runs_disabled):
        return True
    if job.namespace != incident.namespace and incident.is_shared and not incident.job_name:
        return True
    if incident.kind is AlertKind.NOT_DONE:  # its alert also ends on a day without a fire time
        return not ((loss := view.loss(job_id)) and loss.fire_us >= failure.fire_us)
    if incident.kind is AlertKind.FINDING or incident.identity.topic in LASTING_TOPICS:
        return True  # its alert lasts as long as the condition
    if incident.kind is AlertKind.WARNING:
        return False  # see `without_warnings`
    latest = view.last_run(workflow_id(job_id))  # steps have no record of their own
    last = latest.real if latest and incident.kind is not AlertKind.EXPERIMENT else latest
    # The region that has handled a later run reports the job's failures from now on.
    if last and last.scheduled_us > failure.fire_us and view.locator.other_runners(job):
        return True
    if _is_workflow_open(view, failure):
        return False
    if any(workflow in incident.affected and view.loss(workflow) for workflow in failure.workflows):
        # A success of the job may have been another entry of the same fan-out.
        return view.recent_outcome(job_id, failure.work, failure.fire_us) is Outcome.SUCCEEDED
    if failure.losses:
        return view.loss(workflow_id(job_id)) is None
    return _has_succeeded_since(view, job_id, failure, last)


def _has_succeeded_since(
    view: View, job_id: JobId, failure: AffectedJob, last: LastRun | None
) -> bool:
    """Return whether a job has recovered from a problem for which the state records no loss.

    Those are steps, repeats of older work, experiments, rollbacks, and all losses below level 5.
    """
    if view.recent_outcome(job_id, failure.work, failure.fire_us) is Outcome.SUCCEEDED:
        return True
    if last is None or last.status is not Status.SUCCESS:
        return False
    if last.scheduled_us == failure.fire_us and is_step(job_id):
        # The run in which the step failed succeeded: it retried the step, or handled the failure.
        workflow = view.job(workflow_id(job_id))
        graph = workflow and graph_of(view.as_upgraded(workflow))
        return not (graph and graph.fallbacks_of(job_id.partition(".")[2]))
    return last.scheduled_us >= failure.fire_us


def _is_workflow_open(view: View, failure: AffectedJob) -> bool:
    """Return whether a workflow run that may contain a job's failure is still open.

    Until it ends, a success of the job can be another entry of the same fan-out.
    """
    runs = (run for workflow in failure.workflows for run in view.open_executions(workflow))
    return any(run.scheduled_us <= failure.fire_us for run in runs)


def recently_ended(resolved: Incident, now: Instant) -> dict[JobId, AffectedJob]:
    """Return the job records that an incident keeps when it is reopened.

    They stop a new leader from repeating the alerts of those jobs.
    """
    return {
        job_id: AffectedJob(fire_us=job.fire_us, joined_us=job.joined_us, recovered_us=ended_us)
        for job_id, job in resolved.affected.items()
        if now - (ended_us := job.recovered_us or resolved.resolved_us) <= FRESH_US
    }
