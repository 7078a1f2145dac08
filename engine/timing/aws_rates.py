"""Normalizes the `rate(...)` expressions of Amazon EventBridge."""

from __future__ import annotations

import re
from typing import Final

_RATE: Final = re.compile(r"\s*rate\(\s*0*([0-9]+)\s+(minute|hour|day)s?\s*\)\s*")


def normalize_rate(expression: str) -> str:
    """Make a rate's unit agree with its number, which is the only form that all nodes parse.

    >>> normalize_rate("rate(1 hours)"), normalize_rate("rate(5 day)")
    ('rate(1 hour)', 'rate(5 days)')
    """
    match = _RATE.fullmatch(expression)
    if match is None:
        return expression
    number, unit = match.groups()
    return f"rate({number} {unit}{'' if number == '1' else 's'})"
