"""Alerts. Each is one problem of one job at one time; incidents group them."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.incident import AlertKind, Incident
from engine.model.jobs.job import Job, JobSpec, unsaved_job
from engine.state.view import View
from engine.timing.parse import MANUALLY

if TYPE_CHECKING:
    from app.features.notifications.failed_steps import FailedStep

COST_KEY_PREFIX: Final = "cost:"
"""Marks the key of an alert about a cost budget. It follows the alert rule's key."""
PAUSE_TOPIC: Final = "paused"
"""Starts the key of an alert about a job that `pause_after_failures` has paused."""
FRESH_US: Final = 300_000_000
"""Maximum age of an event that raises an alert, if it is unknown whether it already has."""


class AlertGroup(NamedTuple):
    """The incident that an alert may share with other jobs of its namespace.

    Attributes:
        key: the common cause.
        target: the server that the jobs call, if that is the cause.
        is_down: the target gave no usable response.
        is_certain: the cause is known to be common, however few jobs it affects.
        cause: the masked cause of the runs, if that is all that the jobs have in common.
    """

    key: str
    title: str
    target: str = ""
    is_down: bool = False
    is_certain: bool = False
    cause: str = ""


class Alert(NamedTuple):
    """One observation of a problem that may lead to a notification.

    Attributes:
        key: identifies the cause. Alerts with the same key form one incident.
        at: the fire time that the alert concerns.
        observed_at: when the problem was observed.
        namespace: the job's namespace, for failed and missed runs, or that of an alarm.
        runs_disabled: the job is disabled, and something other than its schedule starts it.
        workflows: the workflows that ran the job as a step, whose alert rules also apply to it.
        failed_step: for a workflow, the step whose failure ended the run.
        job: the job as it was then, for routing.
        losses: see `AffectedJob`.
        work: see `AffectedJob`.
        is_over: it reports that the job's problem has ended, which the state does not show.
    """

    kind: AlertKind
    key: str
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


def job_alert(kind: AlertKind, topic: str, job: Job, problem: str, **fields: Any) -> Alert:
    """Build an alert about a job. Its alerts with the same topic form one incident."""
    key, title = f"{topic}:{job.id}", f"{name_of(job)} {problem}"
    return Alert(kind, key, title=title, job_id=job.id, namespace=job.namespace, job=job, **fields)


def open_alerts(view: View, now: Instant, kind: AlertKind, part: str = "") -> Iterator[Alert]:
    """Yield placeholder alerts so that incidents of a kind with `part` in their key stay open."""
    for incident in view.incidents():
        if incident.kind is kind and incident.is_open and part in incident.key:
            job_id = incident.jobs[-1] if incident.jobs else ""
            yield Alert(
                incident.kind,
                incident.key,
                incident.last_us,
                now,
                incident.title,
                incident.cause,
                job_id,
            )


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
