"""The released import path `app.client.hearing`."""

from app.client.policy_warnings import (
    collect_warnings as hearing,
)
from app.client.policy_warnings import (
    format_warning as warning_words,
)
from app.client.policy_warnings import (
    record_warnings as hear,
)

HEADER = "X-Chronos-Warnings"

__all__ = ["HEADER", "hear", "hearing", "warning_words"]
