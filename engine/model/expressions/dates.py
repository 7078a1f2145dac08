"""Date functions for expressions. Each takes a date or an RFC 3339 time, and keeps its offset."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Final

from engine.model.expressions.errors import ExpressionError

_DATE_OR_TIME: Final = re.compile(r"\d{4}-\d\d-\d\d(T\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d))?")
_DIRECTIVES: Final = tuple(f"%{letter}" for letter in "YymdHMSjGVuaAbBz%")
"""The `strftime` directives that mean the same on every system."""


def add_days(date: str | datetime, days: float) -> str:
    """Return a date or time a number of days later, in the same form."""
    moment = _parse("add_days", date)
    if days % 1:
        raise ExpressionError(f"add_days needs a whole number of days, not {days}")
    try:
        day = (moment + timedelta(days)).date().isoformat()
    except OverflowError:
        raise ExpressionError("add_days gives a date outside the years 1 to 9999") from None
    return day + _as_text(date)[len(day) :]


def format_date(date: str | datetime, pattern: str) -> str:
    """Format a date or time with `strftime` directives. A date counts as midnight UTC."""
    moment = _parse("format_date", date)

    def formatted(match: re.Match[str]) -> str:
        if match[0] not in _DIRECTIVES:
            raise ExpressionError(f"format_date has no {match[0]!r}; use {' '.join(_DIRECTIVES)}")
        return moment.strftime(match[0])

    text, directives = re.subn("%.?", formatted, pattern)
    if not directives:
        raise ExpressionError(f"format_date needs a format such as '%Y%m%d', not {pattern!r:.40}")
    return text


def _as_text(date: str | datetime) -> str:
    return date.isoformat().replace("+00:00", "Z") if isinstance(date, datetime) else date


def _parse(function: str, date: str | datetime) -> datetime:
    if _DATE_OR_TIME.fullmatch(text := _as_text(date).upper()):
        with suppress(ValueError):
            moment = datetime.fromisoformat(text)
            return moment.replace(tzinfo=moment.tzinfo or UTC)
    raise ExpressionError(
        f"{function} needs a date such as 2027-01-31 or a time such as 2027-01-31T06:00:00Z, "
        f"not {date!r:.40}"
    )
