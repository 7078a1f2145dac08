"""Evaluates the conditions that raise an alert for as long as they hold."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final

from app.features.notifications.alarm_incidents import alarm_alerts
from app.features.notifications.alerts import (
    Alert,
    AlertGroup,
    job_alert,
    name_of,
    open_alerts,
)
from app.features.notifications.rules import Rule
from app.features.notifications.run_alerts import (
    experiment_alert,
    outage_group,
    run_alert,
    workflows_of,
)
from engine.core.alarms import Alarm
from engine.core.containment import contained
from engine.core.durations import parse_duration
from engine.core.ids import Instant, JobId
from engine.dispatch.target_names import job_server_name
from engine.guard.need import job_of_run
from engine.history.readable import Readable
from engine.model.finding import Finding, FindingState
from engine.model.incident import AlertKind
from engine.model.incident_identity import IncidentIdentity, Topic
from engine.model.pause import AUTOMATIC_PAUSE
from engine.model.workflows.workflow import is_step
from engine.state.view import View

ROUNDING_TOLERANCE: Final = 1e-6

Tally = tuple[int, int]
"""The number of finished runs, and how many of them failed."""


def ongoing_alerts(
    view: View,
    rules: Sequence[Rule],
    alarms: Callable[[], list[Alarm]],
    tallies: Mapping[JobId, Tally],
    now: Instant,
    foreseen: Sequence[Alert] | None = (),
    spent: Sequence[Alert] | None = (),
    *,
    history: Readable | None = None,
) -> Iterator[Alert]:
    """Yield an alert for each condition that currently holds, for as long as it does.

    `tallies` are the run counts of the last 30 days. `foreseen` are the forecast alerts and `spent`
    the cost budget alerts. If either is None (not evaluated yet), its open incidents stay open.
    Deadlines need the `history`.
    """
    for topic, alerts in ((Topic.FORECAST, foreseen), (Topic.COST, spent)):
        yield from (
            open_alerts(view, now, IncidentIdentity(topic=topic)) if alerts is None else alerts
        )
    yield from _circuit_alerts(view, now)
    yield from _pause_alerts(view, now)
    if approval_rules := [rule for rule in rules if AlertKind.APPROVAL in rule.spec.on]:
        from app.features.notifications.approval_alerts import approval_alerts  # not at start-up

        yield from approval_alerts(view, approval_rules, now)
    for rule in rules:
        with contained("alert rule", rule.key) as outcome:
            if rule.spec.objective:
                yield from _error_budget_alerts(view, rule, tallies, now)
            if rule.spec.longer_than:
                yield from _long_run_alerts(view, rule, now)
            if rule.spec.done_by and AlertKind.NOT_DONE in rule.spec.on:
                from app.features.notifications.deadline_alerts import deadline_alerts

                assert history is not None, "deadlines need the history"
                yield from deadline_alerts(view, history, rule, now)
        if outcome.error is not None:  # its state is unknown, so its incidents stay open
            for topic in (Topic.BUDGET, Topic.COST, Topic.LONG, Topic.NOT_DONE):
                yield from open_alerts(view, now, IncidentIdentity(topic=topic, rule=rule.key))
    anomalies = _open_anomalies(view)
    if losses := [finding for finding in anomalies if finding.is_data_loss]:
        from app.features.notifications.data_alerts import data_alerts  # not at start-up

        yield from data_alerts(view, losses, now)
    if any(AlertKind.FINDING in rule.spec.on for rule in rules):
        others = [finding for finding in anomalies if not finding.is_data_loss]
        yield from _anomaly_alerts(view, others, now)
    yield from alarm_alerts(alarms(), now)


def _open_anomalies(view: View) -> list[Finding]:
    """Return the open anomalies of the cluster's own jobs."""
    return [
        finding
        for finding in view.findings()
        if finding.state is FindingState.OPEN
        # The anomalies of imported jobs and of workflow steps store the name of their job.
        if not finding.job_name or (is_step(finding.job_id) and view.job(finding.job_id))
    ]


def _anomaly_alerts(view: View, anomalies: Sequence[Finding], now: Instant) -> Iterator[Alert]:
    """Yield an alert for each anomaly. Those of one group share an incident."""
    open_keys = {incident.key for incident in view.incidents() if incident.is_open}
    for finding in anomalies:
        kind, job = AlertKind.FINDING, view.job(finding.job_id)
        own = IncidentIdentity(topic=Topic.ANOMALY, subject=finding.id)
        # An incident from before the group formed continues, or it would be reported as resolved.
        if job and finding.group and own.key not in open_keys:
            group = AlertGroup(own.replace(subject=finding.group), "{jobs} have the same anomaly")
            yield job_alert(
                kind,
                group.problem,
                job,
                "has an anomaly",
                at=finding.first_us,
                observed_at=now,
                cause=finding.evidence,
                group=group,
            )
        else:
            title = f"{name_of(job)} has an anomaly" if job else "A job has an anomaly"
            yield Alert(kind, own, finding.first_us, now, title, finding.evidence, finding.job_id)


def _pause_alerts(view: View, now: Instant) -> Iterator[Alert]:
    """Yield an alert for each job that `pause_after_failures` has paused."""
    for pause in view.pauses():
        is_automatic = pause.by == AUTOMATIC_PAUSE and pause.holds(now)
        if is_automatic and (job := view.job(pause.scope.value)):
            yield job_alert(
                AlertKind.FAILED,
                Topic.PAUSED,
                job,
                "was paused because it keeps failing",
                at=pause.from_us,
                observed_at=now,
                cause=f"{pause.note}: chronosctl job resume {pause.id}",
                group=AlertGroup(
                    IncidentIdentity(topic=Topic.PAUSED),
                    "Several jobs were paused because they keep failing",
                    is_presumed=True,
                ),
            )


def _circuit_alerts(view: View, now: Instant) -> Iterator[Alert]:
    """Yield alerts for the runs that are waiting because their target is not responding.

    An incident records only a job's latest run, so a job's backlog yields one alert.
    """
    down = {
        circuit.target: circuit.reason
        for circuit in view.circuits()
        if circuit.is_open and not circuit.by
    }
    latest = {
        (run.job_id, run.awaits, run.part and run.part.run): run
        for run in (view.open_executions() if down else ())
        if run.awaits in down
    }
    for execution in latest.values():
        job = view.job(execution.job_id) and job_of_run(view, execution.id)
        if job is not None and (target := job_server_name(job.spec)):
            alert = run_alert(job, execution, down[execution.awaits], now, outage_group(target))
            yield alert._replace(workflows=workflows_of(view, job, execution))


def _error_budget_alerts(
    view: View, rule: Rule, tallies: Mapping[JobId, Tally], now: Instant
) -> Iterator[Alert]:
    """Yield an alert for each job that has failed more often than its SLO allows."""
    for job_id, (runs, failed) in tallies.items():
        job, allowed = (
            view.job(job_id),
            runs * (100 - rule.spec.objective) / 100 + ROUNDING_TOLERANCE,
        )
        if failed > allowed and job and job.enabled and rule.applies_to(job, AlertKind.BUDGET):
            title = f"{name_of(job)} fails more often than its objective allows"
            cause = (
                f"{failed:,} of {runs:,} runs failed or were missed in 30 days, and the objective "
                f"allows {int(allowed):,}"
            )
            identity = IncidentIdentity(topic=Topic.BUDGET, rule=rule.key, job=job_id)
            yield Alert(AlertKind.BUDGET, identity, now, now, title, cause, job_id)


def _long_run_alerts(view: View, rule: Rule, now: Instant) -> Iterator[Alert]:
    most = parse_duration(rule.spec.longer_than)
    for execution in view.open_executions():
        if execution.started_us and now - execution.started_us > most:
            job = view.job(execution.job_id) and job_of_run(view, execution.id)
            if job is not None and rule.applies_to(job, AlertKind.LONG):
                title = f"{name_of(job)} has run for more than {rule.spec.longer_than}"
                if execution.failed_by:
                    alert = experiment_alert(
                        execution.failed_by, job, execution.scheduled_us, now, title
                    )
                    yield alert._replace(execution_id=execution.id)
                    continue
                identity = IncidentIdentity(topic=Topic.LONG, rule=rule.key, subject=execution.id)
                kind, fire_us = AlertKind.LONG, execution.scheduled_us
                yield Alert(
                    kind,
                    identity,
                    fire_us,
                    now,
                    title,
                    "the run has not finished",
                    job.id,
                    execution.id,
                )
