"""What is wrong, who was told, and who answered."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from app.api.schemas.envelope import Shape
from engine.model.incident import AlertKind


class SentMessage(Shape):
    """What a channel was sent of an incident."""

    id: str
    channel: str = Field(description="As namespace/name.")
    event: Literal["opened", "updated", "reminder", "escalated", "resolved"]
    state: Literal["waiting", "delivered", "undelivered"]
    made_at: str
    delivered_at: str | None
    attempts: int
    error: str = Field(description="Why the last attempt failed.")


class Incident(Shape):
    """Something that is wrong, with all jobs that it concerns."""

    id: str
    kind: AlertKind
    state: Literal["open", "acknowledged", "resolved"]
    title: str
    cause: str
    jobs: list[str] = Field(description="The first of them, as namespace/name.")
    jobs_total: int
    recovered: list[str] = Field([], description="Those of `jobs` that have recovered.")
    execution_id: str
    opened_at: str
    last_at: str
    acknowledged_at: str | None
    resolved_at: str | None
    by: str
    note: str
    messages: list[SentMessage]


class Incidents(Shape):
    """Incidents, the latest first."""

    incidents: list[Incident]
    total: int


class Sent(Shape):
    """That a channel took a message."""

    channel: str
    delivered: bool
