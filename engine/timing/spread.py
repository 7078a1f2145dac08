"""`H` in a cron field: a hashed value that differs between jobs but is fixed for each.

The value is derived from the SHA-256 of the job's key and the field's name, so every node and every
release of Chronos agrees on it. `H` terms are replaced by plain numbers before parsing.
"""

from __future__ import annotations

import re
from hashlib import sha256
from typing import Final

from engine.timing.fields import DAY, HOUR, MINUTE, MONTH, SECOND, WEEKDAY, FieldError, Unit

_TERM: Final = re.compile(r"h(?:\((\d{1,2})-(\d{1,2})\))?(?:/(\d{1,4}))?", re.IGNORECASE)
# Every month has 28 days, and 7 is Sunday again. Higher limits would favour some values.
_HIGH: Final = {DAY.name: 28, WEEKDAY.name: 6}
_DRAWN: Final = frozenset(unit.name for unit in (SECOND, MINUTE, HOUR, DAY, MONTH, WEEKDAY))


def has_spread(text: str) -> bool:
    """Return whether a cron expression has an `H` term. Names such as THU do not count.

    >>> has_spread("H 2 * * *"), has_spread("0 2 * * THU")
    (True, False)
    """
    return any(is_spread(term) for part in text.split() for term in part.split(","))


def is_spread(term: str) -> bool:
    """Return whether a term of a cron field is an `H` term."""
    return term[:1] in {"h", "H"}


def resolve_spread_term(unit: Unit, term: str, key: str, shift: int = 0) -> str:
    """Resolve `H`, `H/n`, `H(a-b)` or `H(a-b)/n` to a plain cron term.

    Args:
        unit: the field, numbered as in the dialect in which it was written.
        term: the term as written.
        key: identifies the job. The same key always gives the same result.
        shift: how much larger the dialect's numbers are than those of the canonical grammar.

    Raises:
        FieldError: the term has none of these forms.
    """
    if unit.name not in _DRAWN:
        raise FieldError(
            unit, f"{term!r}: H is not supported in the {unit.name} field", "*, or specific years"
        )
    match = _TERM.fullmatch(term)
    if not match:
        raise FieldError(
            unit, f"{term!r} is not a valid spread value", "H, H/15, H(0-29) or H(0-29)/10"
        )
    low = int(match[1]) if match[1] else unit.low
    high = int(match[2]) if match[2] else _HIGH.get(unit.name, unit.high) + shift
    if not unit.low <= low <= high <= unit.high:
        reason = f"{term!r} is not within {unit.low} to {unit.high}"
        raise FieldError(unit, reason, f"H({unit.low}-{unit.high})")
    low, high = low - shift, high - shift
    digest = digest_of(unit.name, key)
    if not match[3]:
        return str(low + digest % (high - low + 1))
    step = int(match[3])
    if step == 0:
        raise FieldError(unit, f"the step of {term!r} is zero", "a step of at least 1")
    start = low + digest % min(step, high - low + 1)
    return f"{start}-{high}/{step}"


def digest_of(purpose: str, key: str) -> int:
    """Return a stable 64-bit hash of a purpose and a key."""
    return int.from_bytes(sha256(f"{purpose}\0{key}".encode()).digest()[:8], "big")
