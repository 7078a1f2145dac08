"""The behaviors of earlier releases that a job can list in its field `compatibility`."""

from __future__ import annotations

from enum import StrEnum
from typing import Final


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


REQUEST_BEHAVIORS: Final = frozenset(
    {
        Behavior.SHEBANG_IS_COMMENT,
        Behavior.RESPONSE_IS_STEP_OUTPUT,
        Behavior.UNKNOWN_STATE_IS_SUCCESS,
        Behavior.EVENTS_WITHOUT_DEFAULTS,
        Behavior.APPROVERS_BY_CLIENT_NAME,
        Behavior.EXPRESSIONS_ARE_TEXT,
    }
)
"""The behaviors that say how a request was meant, so that a new request does not inherit them."""
