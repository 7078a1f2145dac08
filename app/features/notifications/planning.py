"""Turns alerts into incidents: opens, updates and resolves them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from typing import Final

from msgspec import UNSET, structs

from app.features.notifications.alerts import RECURRENCE_WINDOW_US, Alert
from app.features.notifications.grouping import JOBS_MAX, Grouper, job_name_of
from app.features.notifications.routing import with_messages
from app.features.notifications.rules import Rule
from app.features.notifications.tracking import (
    RECORD_INTERVAL_US,
    TRACKED_KINDS,
    recently_ended,
    with_failures,
    with_recoveries,
    without_warnings,
)
from engine.core.containment import report_item_failure
from engine.core.english import counted
from engine.core.ids import Instant, incident_id
from engine.model.incident import AlertKind, Incident
from engine.state.view import View

GROUP_WAIT_US: Final = 2_000_000
"""How long a new incident collects jobs before its first message."""
ENDED_US: Final = 3_600_000_000
"""Time after its resolution at which an incident stops producing messages."""


def plan(
    view: View,
    rules: Sequence[Rule],
    alerts: Sequence[Alert],
    now: Instant,
    *,
    incidents: Iterable[Incident] | None = None,
) -> list[Incident]:
    """Return the incidents that are new or have changed, with the messages to send.

    Args:
        view: the cluster state, with incidents, jobs and channels.
        rules: the enabled alert rules.
        alerts: the new alerts, and all ongoing ones.
        now: the current time, in microseconds UTC.
        incidents: the existing incidents, to use instead of those in `view`.
    """
    existing = view.incidents() if incidents is None else [*incidents]
    latest_by_key = {
        incident.key: incident for incident in existing
    }  # the latest incident for each cause
    causes: dict[str, list[Alert]] = defaultdict(list)
    problems = [
        alert for alert in alerts if alert.kind is not AlertKind.SUCCEEDED and not alert.is_over
    ]
    latest = {alert.job_id: alert for alert in alerts if alert.kind is AlertKind.WARNING}
    unwarned = {job_id for job_id, alert in latest.items() if alert.is_over}
    for alert in Grouper(view, existing, rules, now).assign(problems):
        causes[alert.key].append(alert)
    changed: list[Incident] = []
    if successes := [
        alert
        for alert in alerts
        if alert.kind is AlertKind.SUCCEEDED and alert.key not in latest_by_key
    ]:
        from app.features.notifications.successes import success_records  # not at start-up

        changed += success_records(view, rules, successes, now)
    thresholds = {1, *(rule.spec.after for rule in rules)}
    for key in latest_by_key | causes:
        before, key_alerts = latest_by_key.get(key), causes.get(key, [])
        try:
            incident = _with_alerts(before, key_alerts, thresholds, now)
            if unwarned and incident.kind is AlertKind.WARNING:
                incident = without_warnings(incident, unwarned, now)
            incident = _advance(view, incident, rules, key_alerts, now)
            if incident is not before and incident.messages:
                incident = structs.replace(incident, job_name=job_name_of(view, incident))
        except Exception as error:
            report_item_failure("incident", key, error)
            continue
        if incident != before:
            changed.append(incident)
    return changed


def _advance(
    view: View, incident: Incident, rules: Sequence[Rule], alerts: list[Alert], now: Instant
) -> Incident:
    """Add the messages that are due to an incident, and resolve it if it is over."""
    if not incident.is_open:
        is_recent = (
            now - incident.resolved_us < ENDED_US and incident.kind is not AlertKind.SUCCEEDED
        )
        return with_messages(view, incident, rules, now) if is_recent else incident
    if now - incident.opened_us < GROUP_WAIT_US:
        return incident
    incident = with_recoveries(view, incident, {alert.job_id for alert in alerts}, now)
    notified = with_messages(view, incident, rules, now)
    if notified is incident and not alerts and _is_over(incident, now):
        return with_messages(view, structs.replace(incident, resolved_us=now), rules, now)
    return notified


def _is_over(incident: Incident, now: Instant) -> bool:
    """Return whether an incident that has no current alert can be resolved."""
    is_flapping = incident.openings > 1 and now - incident.last_us < RECURRENCE_WINDOW_US
    if incident.kind in TRACKED_KINDS - {AlertKind.NOT_DONE} and is_flapping:
        return False
    return all(job.recovered_us for job in incident.affected.values())


def _with_alerts(
    existing: Incident | None, alerts: list[Alert], thresholds: Collection[int], now: Instant
) -> Incident:
    """Return an incident updated with alerts, or the same object if they add nothing."""
    if existing is not None and not existing.is_open:
        # A resolved incident opens again only for something that its resolution did not cover.
        alerts = [
            alert
            for alert in alerts
            if alert.observed_at > existing.resolved_us
            or (alert.job and alert.job_id not in existing.jobs)
        ]
    if existing is not None and not alerts:
        return existing
    incident = (
        existing
        if existing is not None and existing.is_open
        else _open_incident(existing, alerts[0], now)
    )
    jobs = (*dict.fromkeys((*incident.jobs, *(alert.job_id for alert in alerts if alert.job_id))),)
    last_us = max(alert.at for alert in alerts)
    if incident.kind in TRACKED_KINDS or (incident.kind is AlertKind.FINDING and alerts[0].job):
        incident = with_failures(incident, alerts, thresholds, now)
        last_us = max(last_us, incident.last_us)
    # A problem that merely continues is recorded at intervals, to keep the Raft log small.
    if (
        incident is existing
        and len(jobs) == len(existing.jobs)
        and last_us - existing.last_us < RECORD_INTERVAL_US
    ):
        return existing
    first_us = min(alert.work_us or alert.at for alert in alerts)
    incident = structs.replace(
        incident,
        jobs=jobs[:JOBS_MAX],
        jobs_total=len(jobs),
        last_us=last_us,
        first_us=min(first_us, incident.first_us) if incident.first_us else UNSET,
    )
    # A job that was only blocked by another has no cause to describe.
    own = [alert for alert in alerts if not alert.blocked_by]
    return _described(incident, own) if own else incident


def _described(incident: Incident, alerts: list[Alert]) -> Incident:
    """Give an incident the cause of its latest alert, and a title that fits its jobs."""
    incident = structs.replace(
        incident, cause=alerts[-1].cause, execution_id=alerts[-1].execution_id
    )
    groups, roots = [alert.group for alert in alerts if alert.group], incident.root_jobs
    if not (groups and roots and incident.is_shared):
        return incident
    group, name, title = groups[-1], incident.affected[roots[0]].name, incident.title
    # The title names the shared cause once it affects several jobs, or is not one job's own.
    if is_common := len(roots) > 1 or group.is_general:
        names = f"{name.partition('/')[2] or 'A job'} and {counted(len(roots) - 1, 'other job')}"
        title = group.title.replace("{jobs}", names)
        title += "" if incident.namespace == "default" else f" ({incident.namespace})"
    # `job_name` stays as it was in the messages that have been sent.
    if any(job.notified for job in incident.affected.values()):
        return structs.replace(incident, title=title)
    return structs.replace(incident, title=title, job_name="" if is_common else name)


def _open_incident(resolved: Incident | None, alert: Alert, now: Instant) -> Incident:
    """Reopen a recently resolved incident, or open a new one. It has no jobs yet."""
    # A forecast incident covers one day's batch, however much later it changes.
    if resolved is not None and (alert.kind is AlertKind.FORECAST or _recurs(resolved, alert, now)):
        return structs.replace(
            resolved,
            title=alert.title,
            jobs=(),
            affected=recently_ended(resolved, now),
            openings=resolved.openings + 1,
            resolved_us=0,
            acknowledged_us=0,
            previous_us=resolved.last_us,
        )
    return Incident(
        id=incident_id(alert.key, now),
        key=alert.key,
        recorded_identity=alert.identity,
        kind=alert.kind,
        title=alert.title,
        cause=alert.cause,
        opened_us=now,
        last_us=alert.at,
        namespace=alert.namespace if alert.kind is AlertKind.ALARM else "",
        affected=recently_ended(resolved, now) if resolved else {},
        first_us=alert.at,
        previous_us=resolved.last_us if resolved else UNSET,
    )


def _recurs(resolved: Incident, alert: Alert, now: Instant) -> bool:
    """Return whether an incident's problem is back, rather than that of another single job."""
    is_other_job = resolved.job_name and alert.job_id not in (*resolved.jobs, *resolved.affected)
    return now - resolved.resolved_us < RECURRENCE_WINDOW_US and not is_other_job
