"""What releases up to 0.1.3 did differently, and how a stored job records that it relies on it.

Level 6 marks each job with its release, level 7 turns the mark into the list `compatibility`, and
level 8 empties that list; see `stored_jobs.py` and `compatibility.py`.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Final

from engine.model.jobs.job import Job


class Behavior(StrEnum):
    """Something that an earlier release did differently, and that a job may rely on."""

    SHEBANG_IS_COMMENT = "shebang_is_comment"
    RESPONSE_IS_STEP_OUTPUT = "response_is_step_output"
    UNKNOWN_STATE_IS_SUCCESS = "unknown_state_is_success"
    EVENTS_WITHOUT_DEFAULTS = "events_without_defaults"
    APPROVERS_BY_CLIENT_NAME = "approvers_by_client_name"
    EXPRESSIONS_ARE_TEXT = "expressions_are_text"
    STATUS_DECIDES_LONG_RESPONSE = "status_decides_long_response"
    CRONJOB_DECIDES_RETRIES = "cronjob_decides_retries"
    CATCH_UP_LIMITS_WORKER_WAIT = "catch_up_limits_worker_wait"
    OLD_MANUAL_SUCCESS_COUNTS = "old_manual_success_counts"


class EarlierRelease(StrEnum):
    """A release from which a cluster was upgraded. Both releases 0.1.0 have the same mark."""

    V0_1_0 = "0.1.0"
    V0_1_2 = "0.1.2"
    V0_1_3 = "0.1.3"


_OF_0_1_2: Final = (Behavior.STATUS_DECIDES_LONG_RESPONSE, Behavior.OLD_MANUAL_SUCCESS_COUNTS)
MARKED_BEHAVIORS: Final[dict[str | None, tuple[Behavior, ...]]] = {
    None: (),
    # A job's spec has always recorded whether its expressions are text.
    EarlierRelease.V0_1_0: (
        *_OF_0_1_2,
        Behavior.SHEBANG_IS_COMMENT,
        Behavior.RESPONSE_IS_STEP_OUTPUT,
        Behavior.UNKNOWN_STATE_IS_SUCCESS,
        Behavior.EVENTS_WITHOUT_DEFAULTS,
        Behavior.APPROVERS_BY_CLIENT_NAME,
    ),
    EarlierRelease.V0_1_2: _OF_0_1_2,
    EarlierRelease.V0_1_3: (
        Behavior.CRONJOB_DECIDES_RETRIES,
        Behavior.CATCH_UP_LIMITS_WORKER_WAIT,
        Behavior.OLD_MANUAL_SUCCESS_COUNTS,
    ),
}
"""The behaviors that each mark stands for."""


def keeps(job: Job, behavior: Behavior) -> bool:
    """Return whether a job has a behavior, which is possible only below level 8."""
    return behavior in MARKED_BEHAVIORS[job.upgraded_from] or behavior in job.spec.compatibility


def worker_wait_us(job: Job) -> int | None:
    """Return a job's `max_wait_us`, or else the limit that release 0.1.3 gave it."""
    if job.max_wait_us is None and keeps(job, Behavior.CATCH_UP_LIMITS_WORKER_WAIT):
        return job.spec.catch_up_us
    return job.max_wait_us
