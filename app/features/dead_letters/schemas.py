"""API models for dead letters (permanently failed runs) and redrives that rerun them."""

from __future__ import annotations

from typing import Literal, NotRequired

from app.api.envelope import ResponseModel


class DeadLetter(ResponseModel):
    """A run that failed permanently and has not been run again.

    `recovered` is true if its job has been succeeding since then.
    """

    execution_id: str
    job_id: str
    job_name: str
    namespace: str
    target: str
    status: Literal["failed", "unknown"]
    error: str
    cause_line: NotRequired[str]
    """The line that explains the failure, such as a line of the log."""
    status_code: int
    attempts: int
    trigger: str
    scheduled_time: str
    completed_at: str
    recovered: bool


class DeadTarget(ResponseModel):
    """A summary of one target's dead letters. `error` comes from the most recent one."""

    target: str
    runs: int
    jobs: int
    first: str
    last: str
    error: str
    cause_line: NotRequired[str]
    """The line that explains the failure, such as a line of the log."""


class DeadLetters(ResponseModel):
    """Dead letters since a given time, listed individually and grouped by target.

    Targets with the most dead letters come first. `more` is true if there are further dead letters
    that could not be examined.
    """

    targets: list[DeadTarget]
    dead_letters: list[DeadLetter]
    total: int
    more: bool
    since: str | None


class Redrive(ResponseModel):
    """A redrive, which runs dead letters again at a limited rate.

    `left` counts the runs that are still to be sent, and `lasts` is how long that will take.
    """

    id: str
    total: int
    begun: int
    left: int
    per_minute: int
    lasts: str
    state: Literal["running", "done", "cancelled"]
    namespaces: list[str]
    note: str
    by: str
    started_at: str | None
    ended_at: str | None


class Redrives(ResponseModel):
    """A list of redrives of dead letters, newest first."""

    redrives: list[Redrive]
    total: int
