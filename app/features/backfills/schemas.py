"""API models for backfills and missed fire times."""

from __future__ import annotations

from typing import Any, Literal, NotRequired, TypedDict

from app.api.envelope import ResponseModel

_BackfillFrom = TypedDict("_BackfillFrom", {"from": str})


class Backfill(ResponseModel, _BackfillFrom):
    """A backfill, which runs a job for past fire times.

    `next` is the first fire time that has not been started.
    """

    id: str
    job_id: str
    job_name: str
    until: str
    stretches: int
    total: int
    begun: int
    succeeded: int
    failed: int
    next: str | None
    parallel: int
    state: Literal["running", "done", "cancelled"]
    reason: str
    note: str
    by: str
    started_at: str | None
    ended_at: str | None


class BackfillPreview(Backfill):
    """A preview of a backfill, with its first fire times and estimated duration."""

    first: list[str]
    dates: NotRequired[list[str]]
    """The `run.date` of each of those fire times."""
    inputs: NotRequired[list[dict[str, Any]]]
    """The inputs of each of those fire times."""
    usual_ms: float | None
    lasts: str | None
    """Estimated duration of the backfill. Null if it is unknown."""


class Backfills(ResponseModel):
    """A list of backfills, newest first."""

    backfills: list[Backfill]
    total: int


class MissedStretch(ResponseModel):
    """A range of fire times that the cluster missed and did not catch up on."""

    execution_id: str
    job_id: str
    job_name: str
    namespace: str
    is_heartbeat: NotRequired[bool]
    """Whether the job runs elsewhere, and therefore cannot be backfilled."""
    reason: str
    fires: int
    repaired: NotRequired[int]
    """How many of these fire times have since succeeded or were marked as done."""
    first: str
    last: str
    recorded_at: str


class Missed(ResponseModel):
    """Ranges of missed fire times, newest first.

    `fires` is the total number of fire times in them.
    """

    missed: list[MissedStretch]
    fires: int
    more: bool
