"""The identity of an incident: what it is about, and which jobs may share it."""

from __future__ import annotations

from enum import StrEnum

from msgspec import structs

from engine.core.ids import JobId
from engine.core.value import Value


class Topic(StrEnum):
    """The kind of problem. The comments name the fields that a topic uses besides `job`."""

    FAILED = "failed"  # `subject` is a target that does not respond; `fingerprint`
    LOST = "lost"  # runs were skipped for the reason in `subject`; `fingerprint`
    MISSED = "missed"  # fire times passed, or a heartbeat's ping did not arrive
    HEARTBEATS = "heartbeats"  # the missing pings of several heartbeats
    PAUSED = "paused"  # by `pause_after_failures`
    CANARY = "canary"  # it was rolled back
    WARNING = "warning"  # `fingerprint`
    NO_WARNING = "no-warning"  # only of alerts: it ends a job's warning
    EXPERIMENT = "experiment"  # `subject` is its name
    NOT_DONE = "not_done"  # `rule`; `subject` is the deadline
    LONG = "long"  # `rule`; `subject` is the run
    BUDGET = "budget"  # the error budget of `rule`
    COST = "cost"  # `rule`; `subject` is the cost budget's name
    FORECAST = "forecast"  # `rule`; `subject` is the day, unless there can be no forecast
    ANOMALY = "finding"  # `subject` is the anomaly or its group, or `data` for missing data
    APPROVAL = "approval"  # `subject` is a run's step, unless a version needs the approval
    SUCCEEDED = "succeeded"  # `subject` is the run
    OUTPUT = "output"  # `subject` is the run
    ALARM = "alarm"  # `alarm_code`, `namespace` and `subject` are those of the alarm
    ALARM_TEXT = "alarm-text"  # `subject` is the alarm's message without numbers; `alarm_code`
    OTHER = "other"  # `subject` is the whole key


class IncidentIdentity(Value, frozen=True, kw_only=True):
    """The problem of an incident. Alerts with the same identity belong to the same incident.

    Attributes:
        rule: the key of the alert rule that defines the problem, and that alone reports it.
        subject: see `Topic`.
        fingerprint: a hash of the cause, because an identity must not quote a log.
        job: the job, if others with the same problem have their own incidents.
        namespace: the namespace whose jobs share the incident, or that of an alarm.
        route: a hash of how the alerts are routed. Jobs with other routes have another incident.
        part: counts the incidents that are otherwise the same, as when the first is full.
    """

    topic: Topic
    rule: str = ""
    subject: str = ""
    fingerprint: str = ""
    alarm_code: str = ""
    job: JobId = ""
    namespace: str = ""
    route: str = ""
    part: int = 1

    @property
    def key(self) -> str:
        """The identity as one text, which is only ever compared as a whole.

        It must not change: nodes of earlier releases continue an incident by its key, an
        incident's ID is derived from it, and the API returns that of an alarm.
        """
        match self.topic:
            case Topic.ALARM:
                return f"alarm:{self.alarm_code}:{self.namespace}:{self.subject}"
            case Topic.ALARM_TEXT:
                return f"alarm:{self.subject}"
            case Topic.COST:
                return f"budget:{self.rule}:cost:{self.subject}"
            case Topic.FORECAST:
                return f"forecast:{self.rule}:{self.subject}"
            case Topic.OTHER:
                return self.subject
        fields = self.topic, self.rule, self.subject, self.fingerprint, self.job
        key = ":".join(filter(None, fields))
        if self.namespace:
            key += f"@{self.namespace}"
        if self.route:
            key += f"/{self.route}"
        return key if self.part == 1 else f"{key}#{self.part}"

    @property
    def problem(self) -> IncidentIdentity:
        """The identity without the fields that divide one problem among several incidents."""
        return self.replace(job="", namespace="", route="", part=1)

    def replace(self, **fields: str | int) -> IncidentIdentity:
        """Return a copy with other values for some fields."""
        return structs.replace(self, **fields)

    def is_case_of(self, problem: IncidentIdentity) -> bool:
        """Return whether this has the topic of a problem, and whichever details that names."""
        return (
            self.topic is problem.topic
            and problem.rule in ("", self.rule)
            and problem.subject in ("", self.subject)
            and problem.fingerprint in ("", self.fingerprint)
        )
