"""Alert rules: which problems are reported to which notification channels."""

from __future__ import annotations

import re
from typing import Annotated, Final

from pydantic import Field, field_validator, model_validator

from engine.core.clock import MINUTE_US
from engine.core.durations import parse_duration
from engine.core.ids import Instant
from engine.model.incident import AlertKind
from engine.model.jobs.job import Job
from engine.model.jobs.selectors import selects
from engine.model.kinds import NAME, Spec, kind
from engine.model.references import CHANNEL, key_named
from engine.model.resource import key_of
from engine.model.validation.checked import (
    Duration,
    JobNames,
    JobTags,
    Names,
    TimeZone,
    reference_schema,
)
from engine.timing.local_days import wall_at
from engine.timing.zones import find_zone

DEFAULT_RULE: Final = key_of("rule", "default", "default")
"""Key of the default alert rule. Unless a user defines it, it covers all jobs and channels."""
ANY_NAMESPACE: Final = "*"
"""In `namespaces`, marks a team's rule that watches the jobs of all teams."""
_TIME: Final = re.compile(r"\s*([01]?\d|2[0-3]):([0-5]\d)\s*")
_OPT_IN_ALERTS: Final = (
    AlertKind.FINDING,
    AlertKind.FORECAST,
    AlertKind.SUCCEEDED,
    AlertKind.APPROVAL,
    AlertKind.WARNING,
)
"""The alert types that are reported only if a rule lists them explicitly."""
_DEFAULT_ALERTS: Final = tuple(
    alert_kind for alert_kind in AlertKind if alert_kind not in _OPT_IN_ALERTS
)


@kind("rule", plural="rules")
class RuleSpec(Spec):
    """An alert rule that routes problems to channels; by default for all jobs and the cluster."""

    on: tuple[AlertKind, ...] = _DEFAULT_ALERTS
    """The types of alerts to report. `finding` (anomalies), `forecast`, `succeeded` (successful
    runs, with their output), `warning` (successful runs with warnings) and `approval` (waiting
    approvals) are reported only if listed. `not_done` uses done_by, `long` uses longer_than, and
    `budget` uses objective. `experiment` is for failures that a chaos experiment injected. `failed`
    includes tables that have lost a column or their rows."""
    jobs: JobNames = ()
    tags: JobTags = ()
    namespaces: Annotated[Names, Field(json_schema_extra=reference_schema("namespace"))] = ()
    """Limits the rule to these namespaces, or * for any. The default is the rule's own namespace
    and those in `jobs`. A rule in `default` covers all, if you may read the runs of all."""
    after: Annotated[int, Field(ge=1, le=1_000)] = 1
    """The number of consecutive failed or missed runs that raises an alert."""
    done_by: str = ""
    """The time of day by which the jobs must have succeeded each day."""
    probability: Annotated[float, Field(ge=1, le=100)] = 50.0
    """The probability of missing done_by, in percent, at which a `forecast` alert is raised."""
    longer_than: Duration = ""
    """How long a run may take before a `long` alert is raised, such as 30m."""
    objective: Annotated[float, Field(ge=0, lt=100)] = 0.0
    """The percentage of runs that must succeed over 30 days, such as 99.5. With 0, there is no
    objective."""
    quiet: str = ""
    """Quiet hours without notifications, such as 22:00-07:00. Problems that persist are reported
    afterwards."""
    timezone: TimeZone = "UTC"
    """The IANA time zone of `done_by` and `quiet`."""
    channels: Annotated[Names, Field(json_schema_extra=reference_schema("channel", "@rota"))] = ()
    """The channels to notify, or on-call schedules as @NAME. If empty, the channels in `default`
    and in the jobs' namespaces."""
    escalate_after: Duration = ""
    """Escalate an incident if it is not acknowledged within this time."""
    escalate_to: Annotated[
        Names, Field(json_schema_extra=reference_schema("channel", "@rota"))
    ] = ()
    """The channels to notify when an incident is escalated."""
    remind_every: Duration = ""
    """How often to repeat the notification until the incident is acknowledged, such as 4h."""
    runbook: Annotated[str, Field(max_length=500)] = ""
    """The URL of instructions, to which the alerts link."""
    attach: Annotated[
        tuple[Annotated[str, Field(min_length=1, max_length=1_000)], ...], Field(max_length=20)
    ] = ()
    """The files of the run to attach to its message, such as chart.png or *.csv. The channels must
    be able to carry files, as email can."""
    incident_per_job: bool = False
    """Give each job its own incident, even if others have its cause."""
    enabled: bool = True
    """Whether the alert rule is applied."""

    @field_validator("done_by")
    @classmethod
    def _is_time(cls, text: str) -> str:
        return text if not text or minute_of(text) >= 0 else ""

    @field_validator("remind_every")
    @classmethod
    def _is_interval(cls, text: str) -> str:
        if text and parse_duration(text) < 1_000_000:
            raise ValueError("must be at least 1s; leave it out to send no reminders")
        return text

    @field_validator("runbook")
    @classmethod
    def _is_link(cls, text: str) -> str:
        if text and not re.fullmatch(r"https?://[\w.:-]+([/?#][\w.~:/?#&+,;=%!()-]*)?", text):
            raise ValueError(
                "must be an https:// or http:// URL without a login; percent-encode spaces and "
                "special characters"
            )
        return text

    @field_validator("quiet")
    @classmethod
    def _is_span(cls, text: str) -> str:
        return text if not text or span_of(text) else ""

    @model_validator(mode="after")
    def _check_forecast(self) -> RuleSpec:
        if AlertKind.FORECAST in self.on and not self.done_by:
            raise ValueError(
                "a forecast needs done_by, the time by which the jobs must have finished"
            )
        return self

    @model_validator(mode="after")
    def _check_escalation(self) -> RuleSpec:
        if bool(self.escalate_after) != bool(self.escalate_to):
            raise ValueError("escalate_after and escalate_to must be set together")
        return self

    @model_validator(mode="after")
    def _check_attach(self) -> RuleSpec:
        if self.attach and not self.channels:
            raise ValueError("attach needs channels; name those that should receive the files")
        return self

    @model_validator(mode="after")
    def _check_namespaces(self) -> RuleSpec:
        if not all(NAME.fullmatch(name) or name == ANY_NAMESPACE for name in self.namespaces):
            raise ValueError("namespaces must list names or *, without other wildcards")
        named = filter(NAME.fullmatch, self.named_namespaces)
        if missing := sorted(name for name in named if not self.covers_namespace(name)):
            raise ValueError(f"jobs names the namespace {missing[0]}; add it to namespaces")
        return self

    def reads(self, namespace: str) -> tuple[str, ...]:
        """Return the namespaces of the rule's jobs, or "" for all if it could match any job."""
        if self.is_cluster_wide:
            return ("",)
        return tuple(sorted(self.namespaces or self.named_namespaces))

    @property
    def named_namespaces(self) -> set[str]:
        """The namespaces, or patterns for them, that are written in `jobs`."""
        return {text.rpartition("/")[0] for text in self.jobs if "/" in text}

    @property
    def is_cluster_wide(self) -> bool:
        """Whether the alert rule could match a job of any namespace."""
        if self.namespaces:
            return ANY_NAMESPACE in self.namespaces
        is_explicit = all(NAME.fullmatch(text.rpartition("/")[0]) for text in self.jobs)
        return not (self.jobs and is_explicit and not self.tags)

    @property
    def has_default_alerts(self) -> bool:
        """Whether the alert rule reports the same types of alerts as one without `on`."""
        return set(self.on) == set(_DEFAULT_ALERTS)

    def covers_namespace(self, name: str) -> bool:
        """Return whether `namespaces` admits a namespace."""
        return not self.namespaces or name in self.namespaces or ANY_NAMESPACE in self.namespaces

    def covers(self, job: Job) -> bool:
        """Return whether the alert rule applies to a job."""
        if not self.covers_namespace(job.namespace):
            return False
        return selects(self.jobs, self.tags, job.id, f"{job.namespace}/{job.name}", job.spec.tags)

    def is_quiet(self, at: Instant) -> bool:
        """Return whether an instant falls in the alert rule's quiet hours."""
        if not self.quiet:
            return False
        minute = wall_at(find_zone(self.timezone), at) // MINUTE_US % 1440
        return is_within(minute, span_of(self.quiet))


def minute_of(text: str) -> int:
    """Parse a time of day as minutes since midnight.

    >>> minute_of("03:05")
    185

    Raises:
        ValueError: the text is not a time of day.
    """
    match = _TIME.fullmatch(text)
    if match is None:
        raise ValueError(f"{text[:40]!r} is not a time of day; write 03:00")
    return int(match[1]) * 60 + int(match[2])


def span_of(text: str) -> tuple[int, int]:
    """Parse a span such as 22:00-07:00 as start and end minutes of the day."""
    first, _, last = text.partition("-")
    return minute_of(first), minute_of(last)


def is_within(minute: int, span: tuple[int, int]) -> bool:
    """Return whether a minute of the day is in a span, which may cross midnight.

    >>> is_within(30, (22 * 60, 7 * 60)), is_within(12 * 60, (22 * 60, 7 * 60))
    (True, False)
    """
    first, last = span
    return first <= minute < last if first <= last else minute >= first or minute < last


def channel_keys(names: tuple[str, ...], namespace: str) -> tuple[str, ...]:
    """Return the keys of channels and `@NAME` on-call schedules named from a namespace."""
    return tuple(key_named(CHANNEL, name, namespace) for name in names)
