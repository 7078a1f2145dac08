"""Converts the scalars that JSON lacks, such as times and decimals, to JSON and back."""

from __future__ import annotations

import sys
from collections.abc import Callable
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from importlib import import_module
from typing import Any, Final
from uuid import UUID
from zoneinfo import ZoneInfo

_PARSERS: Final[dict[str, Callable[[str], Any]]] = {
    "date": date.fromisoformat,
    "time": time.fromisoformat,
    "Decimal": Decimal,
    "UUID": UUID,
}


def is_a(value: object, module: str, class_name: str) -> bool:
    """Return whether a value has a library's class, without importing that library."""
    return isinstance(value, getattr(sys.modules.get(module), class_name, ()))


def without_numpy(value: Any) -> Any:
    """Return a NumPy number, boolean or text as Python's own, and anything else unchanged."""
    is_scalar = any(is_a(value, "numpy", name) for name in ("number", "bool_", "str_"))
    return value.item() if is_scalar and not is_a(value, "numpy", "timedelta64") else value


def encode_scalar(value: Any) -> list[Any] | None:
    """Return the name of a scalar's type and its parts, or None if it is no such scalar."""
    kind = type(value)
    if kind in (date, time, Decimal, UUID):
        return [kind.__name__, str(value)]
    if kind is timedelta:
        return ["timedelta", value.days, value.seconds, value.microseconds]
    # pandas is recognized by name, so that it is not imported for a step that does not use it.
    is_from_pandas = kind.__module__.startswith("pandas")
    if kind is datetime or (is_from_pandas and kind.__name__ == "Timestamp"):
        # zoneinfo calls the zone's name `key`, and pytz calls it `zone`.
        zone = getattr(value.tzinfo, "key", None) or getattr(value.tzinfo, "zone", None)
        return [kind.__name__, value.isoformat(), zone]
    if not is_from_pandas:
        return None
    if kind.__name__ in ("NaTType", "NAType", "Timedelta"):
        return [kind.__name__, str(value)]
    if kind.__name__ == "Period":
        return ["Period", value.ordinal, value.freqstr]
    if kind.__name__ == "Interval":
        ends = [encode_scalar(end) or without_numpy(end) for end in (value.left, value.right)]
        return ["Interval", *ends, value.closed]
    return None


def decode_scalar(encoded: list[Any]) -> Any:
    """Return the scalar that `encode_scalar` has described."""
    kind, first, *others = encoded
    if parse := _PARSERS.get(kind):
        return parse(first)
    if kind == "timedelta":
        return timedelta(first, *others)
    if kind == "datetime":
        return _in_zone(datetime.fromisoformat(first), others[0])
    return _pandas_scalar(kind, first, others)


def _in_zone(instant: datetime, zone: str | None) -> datetime:
    return instant.astimezone(ZoneInfo(zone)) if zone else instant


def _pandas_scalar(kind: str, first: Any, others: list[Any]) -> Any:
    pandas = import_module("pandas")
    if kind == "Timestamp":
        return _in_zone(pandas.Timestamp(first), others[0])
    if kind == "Period":
        return pandas.Period(ordinal=first, freq=others[0])
    if kind == "Interval":
        ends = (decode_scalar(end) if type(end) is list else end for end in (first, others[0]))
        return pandas.Interval(*ends, others[1])
    if kind == "Timedelta":
        return pandas.Timedelta(first)
    return pandas.NaT if kind == "NaTType" else pandas.NA
