"""The outcome of a fire time, which backfills, dead letters, dependencies and alerts all use.

The log and the history store why a run ended as text. This module is the only one that interprets
that text, in Python and in SQL.
"""

from __future__ import annotations

import re
from enum import StrEnum
from typing import Final

from engine.model.runs.execution import Status, Trigger
from engine.model.runs.reason import Reason

OVERRUN_SUFFIX: Final = "; the job is not due again for at least 12 hours"
UNCONFIRMED_SUFFIX = "the server did not confirm the cancellation, so the work may still be running"
"""Ends the error of a SQL or SSH attempt. The state machine reads it, so it must not change."""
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


_MISSED: Final = {
    Reason.TOO_LATE: "missed|no ping came|the scheduler could not",
    Reason.DEPENDENCY: "dependencies:",
    Reason.CAPACITY: "no room:",
    Reason.QUEUE_FULL: "concurrency: the queue",
    Reason.OVERRUN: f"concurrency:.*{OVERRUN_SUFFIX}",
    Reason.REPLACED: "replaced by ",
    Reason.TARGET: "not sent:",
    Reason.SUSPENDED: "suspended",
    Reason.RESIDENCY: "data residency:",
}
_DELIBERATE: Final = {
    Reason.OVERLAP: "concurrency:",
    Reason.PAUSE: "paused by ",
    Reason.POLICY: "policy ",
    Reason.OTHER_REGION: "assigned to|handled in region",
    Reason.NOT_MONITORED: "not monitored:",
}
"""How the text of each reason begins. Any other text describes a user's edit or cancellation."""

_PATTERN: Final = "|".join(
    f"(?P<{reason}>{start})" for reason, start in (_MISSED | _DELIBERATE).items()
)

OUTCOME_SQL: Final = f"""CASE
    WHEN status = 'success' THEN 'succeeded'
    WHEN status IN ('failed', 'unknown')
        THEN if(contains(reason, '{STOPPED_SUFFIX}'), 'skipped', 'failed')
    WHEN regexp_matches(reason, '^({"|".join(_MISSED.values())})') THEN 'missed'
    ELSE 'skipped' END"""
"""`outcome_of` as an SQL expression over a row of `executions`."""

FAILED_OUTPUT_SQL: Final = (
    r"if(status IN ('failed', 'unknown'), regexp_replace(response, '\x1b\[[0-9;]*m', '', 'g'), '')"
)
"""The output that a search covers in a row of `executions`, without terminal colour codes."""

REASON_SQL: Final = "CASE {} ELSE 'user' END".format(
    " ".join(
        f"WHEN regexp_matches(reason, '^({start})') THEN '{reason}'"
        for reason, start in (_MISSED | _DELIBERATE).items()
    )
)
"""`reason_of` as an SQL expression over a row of `executions`."""


def reason_of(text: str) -> Reason:
    """Return why a run was skipped or cancelled, given the reason that was recorded for it."""
    match = re.match(_PATTERN, text)
    return Reason(match.lastgroup or "") if match else Reason.USER


def outcome_of(status: str, reason: str) -> Outcome:
    """Return the outcome of a single run.

    >>> outcome_of("skipped", "missed: no ping").value, outcome_of("skipped", "paused by a").value
    ('missed', 'skipped')
    """
    match status:
        case Status.SUCCESS:
            return Outcome.SUCCEEDED
        case Status.FAILED | Status.UNKNOWN:
            return Outcome.SKIPPED if STOPPED_SUFFIX in reason else Outcome.FAILED
        case Status.SKIPPED | Status.CANCELLED:
            return Outcome.MISSED if reason_of(reason) in _MISSED else Outcome.SKIPPED
    return Outcome.OPEN


def is_decisive(before: Outcome, status: str, reason: str, trigger: str) -> bool:
    """Return whether the end of a repeat replaces the outcome that its work had before.

    A repeat that did not run to its end changes nothing, but a rejected approval is an end. A
    success stands, unless a backfill repeated the work on request and failed.
    """
    if status in (Status.SKIPPED, Status.CANCELLED):
        return False
    if before is not Outcome.SUCCEEDED or status == Status.SUCCESS:
        return True
    return trigger == Trigger.BACKFILL and outcome_of(status, reason) is Outcome.FAILED
