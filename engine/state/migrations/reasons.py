"""Reads the reasons that releases up to 0.1.3 stored only as text, in the log and the history.

The texts here are a stored format. Nothing that a later release records is read this way.
"""

from __future__ import annotations

import re
from typing import Final

from engine.model.runs.outcome import MISSED_REASONS
from engine.model.runs.reason import Reason

QUEUED: Final = "an earlier run of the job"
UNCONFIRMED: Final = "the server did not confirm the cancellation, so the work may still be running"
_STOPPED: Final = "; not retried, because a user stopped it"
_BEGINNINGS: Final = {
    Reason.TOO_LATE: "missed|no ping came|the scheduler could not",
    Reason.DEPENDENCY: "dependencies:",
    Reason.CAPACITY: "no room:",
    Reason.QUEUE_FULL: "concurrency: the queue",
    Reason.OVERRUN: "concurrency:.*; the job is not due again for at least 12 hours",
    Reason.REPLACED: "replaced by ",
    Reason.TARGET: "not sent:",
    Reason.SUSPENDED: "suspended",
    Reason.RESIDENCY: "data residency:",
    Reason.OVERLAP: "concurrency:",
    Reason.PAUSE: "paused by ",
    Reason.POLICY: "policy ",
    Reason.OTHER_REGION: "assigned to|handled in region",
    Reason.NOT_MONITORED: "not monitored:",
    Reason.CANCELLED: "cancelled on request",
    Reason.SUPERSEDED: "superseded:",
}
"""How the text of each reason begins. Any other text describes another decision of a user."""
_PATTERN: Final = "|".join(f"(?P<{reason}>{start})" for reason, start in _BEGINNINGS.items())
_MISSED: Final = "|".join(text for reason, text in _BEGINNINGS.items() if reason in MISSED_REASONS)

OUTCOME_SQL: Final = f"""CASE
    WHEN status = 'success' THEN 'succeeded'
    WHEN status IN ('failed', 'unknown')
        THEN if(contains(reason, '{_STOPPED}'), 'skipped', 'failed')
    WHEN regexp_matches(reason, '^({_MISSED})') THEN 'missed'
    ELSE 'skipped' END"""
"""The outcome of a row of `executions` that has no `run_outcome`."""

_CASES: Final = " ".join(
    f"WHEN regexp_matches(reason, '^({start})') THEN '{reason}'"
    for reason, start in _BEGINNINGS.items()
)
REASON_SQL: Final = f"""CASE
    WHEN status NOT IN ('skipped', 'cancelled')
        THEN if(contains(error, 'nobody reported its end'), 'unreported', '')
    {_CASES} ELSE 'user' END"""
"""The reason of a row of `executions` that has no `reason_code`."""


def released_reason(text: str) -> Reason:
    """Return why an earlier release skipped or cancelled a run.

    >>> released_reason("missed: no ping").value, released_reason("paused by ann").value
    ('too_late', 'pause')
    """
    match = re.match(_PATTERN, text)
    return Reason(match.lastgroup or "") if match else Reason.USER
