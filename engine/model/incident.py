"""Incidents: a problem, its duration, and the notifications sent about it.

open ──► acknowledged ──► resolved      by a user, or automatically on recovery
  └───────────────────────────▲

The jobs of one namespace that fail with the same cause share an incident. So do the dependents that
they block, and the workflows of which they are steps.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Final, Literal

from msgspec import UNSET, UnsetType, field

from engine.core.clock import DAY_US
from engine.core.ids import ExecutionId, Instant, JobId, message_id
from engine.core.value import Record, Value
from engine.model.incident_identity import IncidentIdentity, Topic
from engine.model.runs.reason import Reason
from engine.model.workflows.workflow import is_step, workflow_id

LAST_TEST: Final = "last_test"
"""The key in a channel's `own` data that holds the result of its latest test message."""


class AlertKind(StrEnum):
    """The type of problem, or other news, that an alert reports."""

    FAILED = "failed"
    MISSED = "missed"
    NOT_DONE = "not_done"
    LONG = "long"
    BUDGET = "budget"
    FINDING = "finding"
    FORECAST = "forecast"
    ALARM = "alarm"
    EXPERIMENT = "experiment"
    SUCCEEDED = "succeeded"
    APPROVAL = "approval"
    WARNING = "warning"


class NotificationReason(StrEnum):
    """The reason why a notification about an incident is sent."""

    OPENED = "opened"
    UPDATED = "updated"
    REMINDER = "reminder"
    ESCALATED = "escalated"
    RESOLVED = "resolved"


class Message(Record, frozen=True, kw_only=True):
    """A notification about an incident, for one channel. All instants are microseconds UTC.

    `id` stays the same when any node resends it. `due_us` is the time of the next delivery attempt,
    or None once the message is delivered or abandoned. `error` says why the last attempt failed.
    An email that reached only some recipients has both `delivered_us` and `error`. `jobs` holds the
    first few jobs that the message reports.
    """

    id: str
    channel: str
    news: NotificationReason
    made_us: Instant
    due_us: Instant | None = 0
    attempts: int = 0
    delivered_us: Instant = 0
    error: str = ""
    jobs: tuple[JobId, ...] = ()


class AffectedJob(Value, frozen=True, kw_only=True):
    """The state of one job in an incident. All instants are microseconds UTC.

    Attributes:
        fire_us: the fire time of the job's latest recorded failure.
        joined_us: when the job became part of the incident.
        recovered_us: when its recovery was noticed; 0 while it is still failing.
        runs_disabled: the job failed while disabled, so being disabled does not count as recovery.
        notified: the keys of the channels that were notified about the job.
        workflows: the workflows that ran it as a step when it failed; their alert rules also report
            it.
        name: the job's `namespace/name` when it failed. With `tags`, it lets alert rules select a
            job that has since been changed or deleted.
        losses: the job's `Loss.count` at the time; 0 if the state recorded no loss, as for a step.
        work: the key of the work whose repair makes up for the failure.
        is_blocked: it missed a run because it depends on another job of the incident.
    """

    fire_us: Instant
    joined_us: Instant
    cause: str = ""
    execution_id: ExecutionId = ""
    recovered_us: Instant = 0
    runs_disabled: bool = False
    notified: tuple[str, ...] = ()
    workflows: tuple[JobId, ...] = ()
    name: str = ""
    tags: dict[str, str] = field(default_factory=dict)
    losses: int = 0
    work: str = ""
    is_blocked: bool = False


class Incident(Record, frozen=True, kw_only=True):
    """A problem that groups related alerts, tracked from opening to resolution.

    All instants are microseconds UTC, or 0 if the event has not happened.

    Later alerts with the same `identity` join the incident; `key` is its text. `jobs` holds the
    first few affected jobs, and `jobs_total` counts all of them. `last_us` is the fire time of the
    latest alert, accurate to a minute. `openings` increases each time the problem returns soon
    after being resolved. `by` and `note` come from the user who responded.

    Incidents about failed or missed runs have the `namespace` of their jobs, and track each job in
    `affected`. After a reopening, that field can also hold recovered jobs that are not in `jobs`.

    If an incident is about one job, `job_name` is that job's `namespace/name` at the first message.
    Alertmanager identifies alerts by it, so it stays the same when the job is renamed or deleted.

    `first_us` is the time of the earliest work that was lost, and is unset in an incident of an
    earlier release. `previous_us` is when the same cause was last seen before this incident.
    """

    id: str
    key: str
    kind: AlertKind
    title: str
    cause: str
    opened_us: Instant
    last_us: Instant
    jobs: tuple[JobId, ...] = ()
    jobs_total: int = 0
    execution_id: ExecutionId = ""
    openings: int = 1
    acknowledged_us: Instant = 0
    resolved_us: Instant = 0
    by: str = ""
    note: str = ""
    messages: tuple[Message, ...] = ()
    namespace: str = ""
    affected: dict[JobId, AffectedJob] = field(default_factory=dict)
    job_name: str = ""
    first_us: Instant | UnsetType = UNSET
    previous_us: Instant | UnsetType = UNSET
    snoozed_until_us: Instant | UnsetType = UNSET
    mail_output: str | bool | UnsetType = UNSET
    """Set as in the job if this only holds the messages with what a run printed."""
    recorded_identity: IncidentIdentity | UnsetType = UNSET
    """Unset in an older incident that has not been migrated yet. Read `identity` instead."""

    @property
    def identity(self) -> IncidentIdentity:
        """The problem that the incident is about."""
        return self.recorded_identity or IncidentIdentity(topic=Topic.OTHER, subject=self.key)

    @property
    def is_shared(self) -> bool:
        """Whether the incident is about a common cause, so that more jobs may join it."""
        has_jobs = self.kind is not AlertKind.ALARM
        return has_jobs and bool(self.namespace) and self.identity.namespace == self.namespace

    @property
    def is_open(self) -> bool:
        """Whether the incident is still unresolved."""
        return not self.resolved_us

    @property
    def state(self) -> Literal["open", "acknowledged", "resolved"]:
        """The incident's state: open, acknowledged or resolved."""
        if self.resolved_us:
            return "resolved"
        return "acknowledged" if self.acknowledged_us else "open"

    @property
    def is_repairable(self) -> bool:
        """Whether the incident is about lost work, and not a pause, rollback or anomaly."""
        if self.identity.subject == Reason.OVERLAP:  # the job's own policy has skipped them
            return False
        is_loss = self.kind in (AlertKind.FAILED, AlertKind.MISSED, AlertKind.NOT_DONE)
        return is_loss and self.identity.topic not in (Topic.PAUSED, Topic.CANARY, Topic.ANOMALY)

    @property
    def lost_since_us(self) -> Instant:
        """The time of the earliest lost work, or an estimate if an earlier release opened it."""
        return self.first_us or self.opened_us - DAY_US

    @property
    def root_jobs(self) -> list[JobId]:
        """The jobs that have the problem themselves, without their dependents and workflows."""
        others = {key for job in self.affected.values() for key in job.workflows}
        others.update(map(workflow_id, filter(is_step, self.jobs)))
        return [key for key in self.jobs if key not in others and not self.is_blocked(key)]

    def is_blocked(self, job_id: JobId) -> bool:
        """Return whether a job is in the incident only as a dependent."""
        return job_id in self.affected and self.affected[job_id].is_blocked

    def kind_of(self, job_id: JobId) -> AlertKind:
        """Return the kind of alert that an alert rule must have to report one of the jobs."""
        return AlertKind.MISSED if self.is_blocked(job_id) else self.kind

    def is_snoozed(self, at: Instant) -> bool:
        """Return whether updates, reminders and escalations are held back at a time."""
        return self.is_open and at < (self.snoozed_until_us or 0)

    def find_message(self, channel: str, news: NotificationReason) -> Message | None:
        """Return a channel's first message, escalation or resolution since the last opening."""
        identity = self.message(channel, news, 0).id
        return next((message for message in self.messages if message.id == identity), None)

    def recovered_us(self, job_id: JobId) -> Instant:
        """Return when a job in the incident recovered; 0 if it has not, or is not tracked."""
        job = self.affected.get(job_id)
        return job.recovered_us if job else 0

    def message(self, channel: str, news: NotificationReason, at: Instant) -> Message:
        """Create a notification about this incident for a channel.

        Its ID is fixed for each opening of the incident, except for updates and reminders, which
        can repeat.
        """
        subject = (
            f"{news}:{at}"
            if news in (NotificationReason.UPDATED, NotificationReason.REMINDER)
            else news.value
        )
        identity = message_id(self.id, self.openings, channel, subject)
        return Message(id=identity, channel=channel, news=news, made_us=at, due_us=at)

    def due(self, now: Instant) -> list[Message]:
        """Return the notifications to send now: at most one per channel, to preserve order.

        An email that some recipients already have does not hold up the later ones.
        """
        waits: dict[str, Message] = {}
        for message in self.messages:
            if message.due_us is not None:
                waits.setdefault(message.id if message.delivered_us else message.channel, message)
        return [
            message
            for message in waits.values()
            if message.due_us is not None and message.due_us <= now
        ]
