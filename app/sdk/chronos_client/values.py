"""Converts the arguments of API calls to the form that the API expects."""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import date, datetime, timedelta
from typing import Any, Final

UNITS: Final = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86400.0}
DURATION_PART: Final = re.compile(r"(\d*\.?\d+|\d+\.)(ms|s|m|h|d)")


def job_ref(ref: str) -> str:
    """Return a job's ID or `namespace/name`. A name alone is in the namespace `default`."""
    return ref if "/" in ref or ref.startswith("job_") else f"default/{ref}"


def query_text(value: Any) -> Any:
    """Format a query parameter for the API, which expects lowercase booleans.

    >>> query_text(True), query_text(timedelta(minutes=1))
    ('true', '60000ms')
    """
    if isinstance(value, timedelta):
        return f"{round(value.total_seconds() * 1000)}ms"
    return str(value).lower() if isinstance(value, bool) else value


def seconds_in(text: str) -> float:
    """Add up the parts of a text that are durations, in seconds.

    >>> seconds_in("1m30s"), seconds_in("500ms"), seconds_in(""), seconds_in("..s")
    (90.0, 0.5, 0, 0)
    """
    return sum(float(number) * UNITS[unit] for number, unit in DURATION_PART.findall(text))


def seconds_of(duration: timedelta | str | float) -> float:
    """Convert a duration to seconds.

    Raises:
        ValueError: the text is not a duration.
    """
    if isinstance(duration, timedelta):
        return duration.total_seconds()
    if not isinstance(duration, str):
        return duration
    if not duration or DURATION_PART.sub("", duration):
        raise ValueError(f"{duration!r} is not a duration; write one such as 90s or 1h30m")
    return seconds_in(duration)


def sql_request(sql: str, parameters: Mapping[str, Any] | None) -> dict[str, Any]:
    """Return the request for a SQL query. The node recognizes dates and times in ISO format."""
    values = {name: _sql_value(name, value) for name, value in (parameters or {}).items()}
    return {"sql": sql, "parameters": values}


def _sql_value(name: str, value: Any) -> Any:
    """Convert a SQL parameter to JSON. NumPy and pandas are optional, so they are not imported."""
    plain, kind = value, getattr(getattr(value, "dtype", None), "kind", "")
    if kind in ("b", "i", "u", "f", "M") and value.ndim == 0:
        plain = value.item()
        if kind == "M" and isinstance(plain, int):  # nanoseconds do not fit in a datetime
            plain = value.astype("datetime64[us]").item()
    if plain is None or type(plain).__name__ in ("NAType", "NaTType"):
        return None
    if isinstance(plain, datetime):
        return plain.isoformat(timespec="microseconds")
    if isinstance(plain, date):
        return plain.isoformat()
    if isinstance(plain, dict):  # {"type": ..., "value": ...}
        return {key: _sql_value(name, item) for key, item in plain.items()}
    if isinstance(plain, (str, int, float, list)):
        return plain
    raise TypeError(
        f"the SQL parameter ${name} has the type {type(value).__name__}; "
        "use a text, number, boolean, date or datetime"
    )
