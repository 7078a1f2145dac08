"""Alerts. Each is one problem of one job at one time; incidents group them."""

from __future__ import annotations

from collections.abc import Iterator
from hashlib import sha256
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.incident import AlertKind, Incident
from engine.model.incident_identity import IncidentIdentity, Topic
from engine.model.jobs.job import Job, JobSpec, unsaved_job
from engine.state.view import View
from engine.timing.parse import MANUALLY

if TYPE_CHECKING:
    from app.features.notifications.failed_steps import FailedStep

RECURRENCE_WINDOW_US: Final = 600_000_000
"""A problem that returns within this time counts as the same problem."""
FRESH_US: Final = 300_000_000
"""Maximum age of an event that raises an alert, if it is unknown whether it already has."""


class AlertGroup(NamedTuple):
    """The cause of an alert, whose incident it shares with other jobs of its namespace.

    Attributes:
        title: that of an incident with several jobs, whose names replace `{jobs}`.
        outage: the outage of the job's target, if that gave no usable response.
        is_general: the title also fits a single job.
        is_presumed: the jobs have only a symptom in common, so it takes many to share an incident.
    """

    problem: IncidentIdentity
    title: str
    outage: IncidentIdentity | None = None
    is_general: bool = False
    is_presumed: bool = False


class Alert(NamedTuple):
    """One observation of a problem that may lead to a notification.

    Attributes:
        identity: that of its incident. Before grouping, it is that of the job's own incident.
        at: the fire time that the alert concerns.
        observed_at: when the problem was observed.
        namespace: the job's namespace, for failed and missed runs, or that of an alarm.
        runs_disabled: the job is disabled, and something other than its schedule starts it.
        workflows: the workflows that ran the job as a step, whose alert rules also apply to it.
        failed_step: for a workflow, the step whose failure ended the run.
        blocked_by: the upstream jobs whose lost work made the job miss a run.
        work_us: the time of the earliest work that was lost, if that is not `at`.
        has_other_cause: its incident is not about its cause, so a change of cause is news.
        job: the job as it was then, for routing.
        losses: see `AffectedJob`.
        work: see `AffectedJob`.
        is_over: it reports that the job's problem has ended, which the state does not show.
        mail_output: it reports what a run printed, to the recipients that the job names.
    """

    kind: AlertKind
    identity: IncidentIdentity
    at: Instant
    observed_at: Instant
    title: str
    cause: str
    job_id: JobId = ""
    execution_id: ExecutionId = ""
    namespace: str = ""
    group: AlertGroup | None = None
    runs_disabled: bool = False
    workflows: tuple[JobId, ...] = ()
    failed_step: FailedStep | None = None
    job: Job | None = None
    losses: int = 0
    work: str = ""
    is_over: bool = False
    blocked_by: tuple[JobId, ...] = ()
    work_us: Instant = 0
    has_other_cause: bool = False
    mail_output: str | bool = False

    @property
    def key(self) -> str:
        """The key of the alert's incident."""
        return self.identity.key


def job_alert(
    kind: AlertKind, problem: Topic | IncidentIdentity, job: Job, predicate: str, **fields: Any
) -> Alert:
    """Build an alert about a job, whose title is the job's name and `predicate`."""
    if isinstance(problem, Topic):
        problem = IncidentIdentity(topic=problem)
    identity, title = problem.replace(job=job.id), f"{name_of(job)} {predicate}"
    return Alert(
        kind, identity, title=title, job_id=job.id, namespace=job.namespace, job=job, **fields
    )


def open_alerts(view: View, now: Instant, problem: IncidentIdentity) -> Iterator[Alert]:
    """Yield placeholder alerts, so that the incidents that are cases of a problem stay open."""
    for incident in view.incidents():
        if incident.is_open and (identity := incident.identity).is_case_of(problem):
            alert = Alert(
                incident.kind, identity, incident.last_us, now, incident.title, incident.cause
            )
            for job_id in incident.jobs or ("",):
                if not incident.recovered_us(job_id):
                    yield alert._replace(job_id=job_id)


def digest(*texts: str) -> str:
    """Return a short hash, for a field of an incident's identity."""
    return sha256("\n".join(texts).encode(errors="replace")).hexdigest()[:16]


def name_of(job: Job) -> str:
    """Return a job's display name, which omits the namespace if it is `default`."""
    return job.name if job.namespace == "default" else f"{job.namespace}/{job.name}"


def recorded_job(job_id: JobId, name: str, tags: dict[str, str]) -> Job:
    """Return a stand-in for a job of which only the `namespace/name` and tags were recorded."""
    namespace, _, name = name.partition("/")
    spec = JobSpec(name=name, namespace=namespace, schedule=MANUALLY, tags=tags)
    return unsaved_job(spec, job_id=job_id)


def job_in(view: View, incident: Incident, job_id: JobId) -> Job | None:
    """Return a job of an incident: as it was, if it has since been deleted or moved."""
    job, affected = view.job(job_id), incident.affected.get(job_id)
    if affected and affected.name and (job is None or job.namespace != incident.namespace):
        return recorded_job(job_id, affected.name, affected.tags)
    return job
