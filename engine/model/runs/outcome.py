"""The outcome of a run, and of the work that it does."""

from __future__ import annotations

from enum import StrEnum
from typing import Final

from engine.model.runs.execution import Status
from engine.model.runs.reason import Reason

UNCONFIRMED_SUFFIX = "the server did not confirm the cancellation, so the work may still be running"
"""Ends the error of a SQL or SSH attempt that `is_unconfirmed`."""
STOPPED_SUFFIX: Final = "; not retried, because a user stopped it"


class Outcome(StrEnum):
    """The result of a fire time, or of other work that was requested.

    `skipped` is the result of a user's decision, such as a pause, a cancellation or a concurrency
    policy. `missed` work did not run although no user decided that.
    """

    OPEN = "open"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    MISSED = "missed"
    SKIPPED = "skipped"

    @property
    def is_loss(self) -> bool:
        """Whether the outcome needs a user's attention."""
        return self in (Outcome.FAILED, Outcome.MISSED)


MISSED_REASONS: Final = frozenset(
    {
        *(Reason.TOO_LATE, Reason.DEPENDENCY, Reason.CAPACITY, Reason.QUEUE_FULL, Reason.OVERRUN),
        *(Reason.REPLACED, Reason.TARGET, Reason.SUSPENDED, Reason.RESIDENCY),
    }
)
"""The reasons for not running that no user decided."""

FAILED_OUTPUT_SQL: Final = (
    r"if(status IN ('failed', 'unknown'), regexp_replace(response, '\x1b\[[0-9;]*m', '', 'g'), '')"
)
"""The output that a search covers in a row of `executions`, without terminal colour codes."""


def outcome_of(status: Status, reason: Reason | None) -> Outcome:
    """Return the outcome of a run that ends. A workflow run that a user rejected is no failure."""
    if status is Status.SUCCESS:
        return Outcome.SUCCEEDED
    if status in (Status.FAILED, Status.UNKNOWN):
        return Outcome.SKIPPED if reason is Reason.USER else Outcome.FAILED
    return Outcome.MISSED if reason in MISSED_REASONS else Outcome.SKIPPED
