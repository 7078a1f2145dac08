"""Raises alerts for workflow steps and job versions that wait for approval."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial

from app.features.notifications.alerts import (
    Alert,
    job_alert,
)
from app.features.notifications.rules import Rule
from engine.core.ids import Instant
from engine.model.incident import AlertKind
from engine.model.incident_identity import IncidentIdentity, Topic
from engine.state.view import View


def approval_alerts(view: View, rules: Sequence[Rule], now: Instant) -> Iterator[Alert]:
    """Yield an alert for each approval that a job of these alert rules waits for."""
    for job in view.jobs():
        if not (job.needs_review or job.spec.is_workflow) or not any(
            rule.covers(job) for rule in rules
        ):
            continue
        alert = partial(
            job_alert,
            AlertKind.APPROVAL,
            job=job,
            predicate="is waiting for approval",
            at=job.updated_at,
            observed_at=now,
        )
        if job.needs_review:
            cause = f"version {job.version} does not run until another user approves it"
            yield alert(Topic.APPROVAL, cause=cause)
        for run, step, message in view.pending_approvals(job):
            cause = f"step {step}: {message or 'approve or reject it'}"
            problem = IncidentIdentity(topic=Topic.APPROVAL, subject=f"{run}:{step}")
            yield alert(problem, cause=cause, execution_id=run)
