"""API models for targets (the servers that jobs call) and their circuit breakers."""

from __future__ import annotations

from typing import Annotated, Literal

from pydantic import Field

from app.api.envelope import ResponseModel
from engine.core import limits
from engine.core.clock import SECOND_US
from engine.model.validation.document_model import (
    DocumentModel,
)
from engine.model.validation.field_types import (
    Moment,
    Note,
    Text,
    duration,
)


class SwitchRequest(DocumentModel):
    """A request to open or close a target's circuit breaker, by default for one hour."""

    REQUIRED = ("target",)

    target: Text = ""
    """Name of the target, as listed by GET /api/v1/targets/-/usage."""
    reason: Note = ""
    """Reason for the change, shown to everyone whose runs are waiting for the target."""
    for_us: Annotated[int, duration(SECOND_US, limits.TARGET_OVERRIDE.maximum)] | None = Field(
        None, alias="for"
    )
    """How long the change lasts, such as "2h"."""
    until_us: Moment = Field(None, alias="until")
    """When the change ends (RFC 3339)."""


class TargetUse(ResponseModel):
    """The status of a target. Calls, errors and durations cover the last 15 minutes."""

    target: str
    """Name of the target: a host and port, a server, or a connection."""
    state: Literal["closed", "open", "half-open"]
    """State of the circuit breaker. While it is open, runs wait. While it is half-open, a few runs
    probe the target.
    """
    reason: str
    by: str
    """Who switched the circuit breaker. Empty if it switched automatically."""
    since: str | None
    until: str | None
    calls: int
    """Number of finished attempts."""
    failed: int
    error_rate: float | None
    p50_ms: float | None
    """Median duration in milliseconds, accurate to within 10%."""
    p99_ms: float | None
    running: int
    waiting: int
    """Number of runs waiting until the target accepts them."""
    jobs: list[str]
    """Some of the jobs that call the target, or all of them if a single target was requested."""
    jobs_total: int


class TargetsUse(ResponseModel):
    """The status of all targets: open circuit breakers first, then by number of calls."""

    targets: list[TargetUse]
    total: int


class Switched(ResponseModel):
    """A target whose circuit breaker a user opened or closed."""

    target: str
    state: Literal["closed", "open"]
    reason: str
    by: str
    until: str
