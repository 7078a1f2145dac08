"""API models for incidents, their notifications and their acknowledgements."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from engine.model.incident import AlertKind


class SentMessage(ResponseModel):
    """A notification about an incident that was sent to a channel."""

    id: str
    channel: str
    """The channel, as namespace/name."""
    event: Literal["opened", "updated", "reminder", "escalated", "resolved"]
    state: Literal["waiting", "delivered", "undelivered"]
    made_at: str
    delivered_at: str | None
    attempts: int
    error: str
    """Why the last delivery attempt failed."""


class IncidentSummary(ResponseModel):
    """The fields of an incident that API responses and webhook notifications share."""

    id: str
    kind: AlertKind
    state: Literal["open", "acknowledged", "resolved"]
    title: str
    cause: str
    jobs: list[str]
    """The first of the affected jobs, each as namespace/name."""
    jobs_total: int
    execution_id: str
    opened_at: str
    last_at: str
    acknowledged_at: str | None
    resolved_at: str | None
    by: str
    note: str


class PriorChange(ResponseModel):
    """An edit of a job, or of a secret or connection that it uses."""

    kind: str
    name: str
    fields: list[str]
    by: str
    at: str


class Incident(IncidentSummary):
    """An incident: one problem, together with all of the jobs that it affects."""

    recovered: NotRequired[Annotated[list[str], Field(default=[])]]
    """The entries of `jobs` that have recovered."""
    blocked: NotRequired[list[str]]
    """The entries of `jobs` that missed a run because they depend on another one."""
    namespace: NotRequired[str]
    first_at: NotRequired[str]
    """The time of the earliest work that was lost."""
    previous_at: NotRequired[str | None]
    """When the same cause was last seen before. Null if it is new."""
    snoozed_until: NotRequired[str | None]
    alarm_key: NotRequired[str | None]
    """The identity of the alarm that the incident is about, or null."""
    is_repairable: NotRequired[bool]
    """Whether it is about lost work, which `GET /api/v1/work?incident=ID` lists."""
    changes: NotRequired[list[PriorChange] | None]
    """The latest edits before it began, newest first. Null unless it is read by its ID."""
    messages: list[SentMessage]


class Incidents(ResponseModel):
    """A list of incidents, newest first."""

    incidents: list[Incident]
    total: int


class Sent(ResponseModel):
    """Confirmation that a notification channel accepted a message."""

    channel: str
    delivered: bool


class UnsavedChannel(ApiModel):
    """A request to test a notification channel that has not been saved."""

    channel: dict[str, Any]
    """The document that would create the channel."""
