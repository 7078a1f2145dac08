"""Builds the alerts for runs that succeeded, but whose results lack a column or all rows.

They have the kind `failed`, so they reach whoever is notified of the job's failures.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from app.features.notifications.alerts import Alert, AlertGroup, job_alert
from engine.core.ids import Instant, JobId
from engine.model.finding import Finding
from engine.model.incident import AlertKind
from engine.model.incident_identity import IncidentIdentity, Topic
from engine.model.jobs.job import Job
from engine.model.workflows.workflow import jobs_run_by, workflow_id
from engine.state.view import View

_PROBLEM: Final = IncidentIdentity(topic=Topic.ANOMALY, subject="data")
_GROUP: Final = AlertGroup(_PROBLEM, "{jobs} succeeded, but data is missing", is_presumed=True)


def data_alerts(view: View, losses: Sequence[Finding], now: Instant) -> Iterator[Alert]:
    """Yield one alert for each job that has any of these open anomalies."""
    # A user who resolves the incident has accepted the change, so its anomaly must not reopen it.
    resolved_runs = {
        job.execution_id
        for incident in view.incidents()
        if not incident.is_open and incident.identity.is_case_of(_PROBLEM)
        for job in incident.affected.values()
    }
    by_job = defaultdict[JobId, list[Finding]](list)
    for loss in sorted(losses, key=lambda loss: loss.first_us):
        by_job[loss.job_id].append(loss)
        if loss.execution_id in resolved_runs:
            by_job[loss.job_id].clear()
    for job_id, own in by_job.items():
        job, owner = view.job(job_id), view.job(workflow_id(job_id))
        if own and job and owner and _is_in_use(view, owner):
            causes = dict.fromkeys(part for loss in reversed(own) for part in _causes(loss))
            yield job_alert(
                AlertKind.FAILED,
                _PROBLEM,
                job,
                "succeeded, but data is missing",
                at=own[-1].first_us,
                observed_at=now,
                cause="; ".join(causes),
                execution_id=own[-1].execution_id,
                group=_GROUP,
                runs_disabled=not job.enabled,
                has_other_cause=True,
            )


def _causes(loss: Finding) -> list[str]:
    """Describe a loss in words that stay the same from run to run, or each would be an update."""
    if not loss.metric:
        return loss.evidence.split("; ")
    table = loss.metric.removesuffix(".rows")
    return [f"{table} is 0" if table == loss.metric else f"the table {table} has no rows"]


def _is_in_use(view: View, job: Job) -> bool:
    """Return whether a job runs other than as the test of a disabled job, which a user watches."""
    if job.enabled or not job.spec.has_schedule:
        return True
    name = f"{job.namespace}/{job.name}"
    return any(name in jobs_run_by(other.spec) for other in view.jobs())
