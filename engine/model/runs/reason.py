"""Why a run waits, or why it was skipped or stopped."""

from __future__ import annotations

from enum import StrEnum
from typing import Final, NamedTuple


class Reason(StrEnum):
    """The reason why a run does not start. The API shows it as `reason_code`."""

    START_TIME = "start_time"
    RETRY = "retry"
    PREPARATION = "preparation"
    DEPENDENCY = "dependency"
    OVERLAP = "overlap"
    RATE_QUOTA = "rate_quota"
    CAPACITY = "capacity"
    WORKER = "worker"
    TARGET = "target"
    PAUSE = "pause"
    POLICY = "policy"
    REVIEW = "review"

    # A run never waits for these.
    OVERRUN = "overrun"
    QUEUE_FULL = "queue_full"
    REPLACED = "replaced"
    RESIDENCY = "residency"
    OTHER_REGION = "other_region"
    LEFT_TO_CRON = "left_to_cron"
    TOO_LATE = "too_late"
    NOT_MONITORED = "not_monitored"
    SUSPENDED = "suspended"
    USER = "user"
    MARKED_DONE = "marked_done"
    MARKED_WRONG = "marked_wrong"
    UNREPORTED = "unreported"
    CANCELLED = "cancelled"
    SUPERSEDED = "superseded"

    @property
    def public_code(self) -> str:
        """The `reason_code` in the API, where a cancellation and an edit are both `user`."""
        return (Reason.USER if self in (Reason.CANCELLED, Reason.SUPERSEDED) else self).value


RAN_ELSEWHERE: Final = (Reason.OTHER_REGION, Reason.LEFT_TO_CRON)
"""The reasons of skipped work that was done nevertheless, so that it must not be made up for."""


class Obstacle(NamedTuple):
    """A reason with its description. `experiment` is set if a chaos experiment caused it."""

    reason: Reason
    description: str
    experiment: str = ""
