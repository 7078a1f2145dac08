"""Decides which section of the manual helps with an error. An alarm's code has its topic.

A topic is the name of a page, usually followed by `#` and the anchor of a heading. The API,
`chronosctl` and the console all use this module, and import it only when they need it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

_TROUBLESHOOTING: Final = "operations/troubleshooting"

UNREACHABLE: Final = f"{_TROUBLESHOOTING}#cannot-connect-to-a-node"
MISSING_EXTRA: Final = f"{_TROUBLESHOOTING}#a-library-is-not-installed"
INVALID_SCHEDULE: Final = f"{_TROUBLESHOOTING}#a-schedule-is-invalid"

ERRORS: Final = {
    "NO_LEADER": f"{_TROUBLESHOOTING}#there-is-no-leader",
    "UNAUTHENTICATED": f"{_TROUBLESHOOTING}#authentication-fails",
    "FORBIDDEN": f"{_TROUBLESHOOTING}#permission-is-denied",
    "POLICY_VIOLATION": f"{_TROUBLESHOOTING}#a-policy-denies-a-request",
    "STORE_ERROR": f"{_TROUBLESHOOTING}#the-node-reports-an-internal-error",
    "QUOTA_EXCEEDED": "security/quotas#quotas",
    "RATE_LIMITED": f"{_TROUBLESHOOTING}#a-rate-limit-is-exceeded",
    "IDEMPOTENCY_MISMATCH": "reference/rest#idempotency",
}
"""The topic for each API error code. The messages of the other codes need no explanation."""


def error_topic(code: str, message: str = "", details: Iterable[Mapping[str, Any]] = ()) -> str:
    """Return the topic for an API error, or "" if the manual has nothing to add to its message."""
    if "is not installed here" in message:
        return MISSING_EXTRA
    fields = {str(detail.get("field")).rpartition(".")[2] for detail in details}
    if code == "VALIDATION_ERROR" and fields & {"schedule", "timezone"}:
        return INVALID_SCHEDULE
    return ERRORS.get(code, "")
