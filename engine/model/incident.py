"""An incident: something that is wrong, how long it lasts, and who was told.

open ──► acknowledged ──► resolved      by a person, or by itself once it is over
  └───────────────────────────▲

Jobs of one namespace share an incident if they have a common cause, such as a target that is down.
A workflow that fails because of a step shares the incident of that step.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Final

from msgspec import field

from engine.core.ids import ExecutionId, Instant, JobId, message_id
from engine.core.value import Record, Value

TRACKING_LEVEL: Final = 4
"""The log level that introduced affected jobs, namespaces of incidents, updates and reminders."""


class AlertKind(StrEnum):
    """What can be wrong."""

    FAILED = "failed"
    MISSED = "missed"
    NOT_DONE = "not_done"
    LONG = "long"
    BUDGET = "budget"
    FINDING = "finding"
    FORECAST = "forecast"
    ALARM = "alarm"
    EXPERIMENT = "experiment"


class News(StrEnum):
    """Why a message is sent."""

    OPENED = "opened"
    UPDATED = "updated"
    REMINDER = "reminder"
    ESCALATED = "escalated"
    RESOLVED = "resolved"


class Message(Record, frozen=True, kw_only=True):
    """What a channel is sent; `id` is the same for whoever sends it again.

    It waits until `due_us` for its next attempt; without one it is delivered or given up, and
    `error` says why the last attempt failed. `jobs` are the first few jobs that it reports. All
    instants are microseconds UTC.
    """

    id: str
    channel: str
    news: News
    made_us: Instant
    due_us: Instant | None = 0
    attempts: int = 0
    delivered_us: Instant = 0
    error: str = ""
    jobs: tuple[JobId, ...] = ()


class AffectedJob(Value, frozen=True, kw_only=True):
    """The state of one job in an incident. All instants are microseconds UTC.

    Attributes:
        fire_us: the fire time of its latest recorded failure.
        joined_us: when it became part of the incident.
        recovered_us: when its recovery was noticed; 0 while it fails.
        runs_disabled: it failed while it was disabled, so being disabled is not a recovery.
        notified: the keys of the channels that were sent a message about it.
        workflows: those that ran it as a step when it failed; their alert rules also report it.
    """

    fire_us: Instant
    joined_us: Instant
    cause: str = ""
    execution_id: ExecutionId = ""
    recovered_us: Instant = 0
    runs_disabled: bool = False
    notified: tuple[str, ...] = ()
    workflows: tuple[JobId, ...] = ()


class Incident(Record, frozen=True, kw_only=True):
    """See the module. All instants are microseconds UTC, 0 where it has not happened.

    `key` is the cause, by which further alerts join it. `jobs` are the first that are concerned,
    and `jobs_total` counts them all. `last_us` is the fire time of the latest
    alert, to a minute. `openings`
    counts how often it came back soon after it was over. `by` and `note` are of who answered.
    Incidents about failed or missed runs have the `namespace` of their jobs, and track each job in
    `affected`. After a reopening, that field can also hold recovered jobs that are not in `jobs`.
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

    @property
    def is_open(self) -> bool:
        """Whether it lasts."""
        return not self.resolved_us

    @property
    def state(self) -> str:
        """Where it stands, in one word."""
        if self.resolved_us:
            return "resolved"
        return "acknowledged" if self.acknowledged_us else "open"

    def recovered_us(self, job_id: JobId) -> Instant:
        """When one of its jobs recovered; 0 if it has not, or is not tracked."""
        job = self.affected.get(job_id)
        return job.recovered_us if job else 0

    def message(self, channel: str, news: News, at: Instant) -> Message:
        """A message for a channel. Its id is fixed per opening, except for news that repeats."""
        subject = f"{news}:{at}" if news in (News.UPDATED, News.REMINDER) else news.value
        identity = message_id(self.id, self.openings, channel, subject)
        return Message(id=identity, channel=channel, news=news, made_us=at, due_us=at)

    def due(self, now: Instant) -> list[Message]:
        """What is to be sent now; a channel hears the news in their order."""
        waits: dict[str, Message] = {}
        for message in self.messages:
            if message.due_us is not None:
                waits.setdefault(message.channel, message)
        return [one for one in waits.values() if one.due_us is not None and one.due_us <= now]
