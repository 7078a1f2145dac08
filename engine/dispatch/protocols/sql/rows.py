"""Converts a SQL result to typed values that later workflow steps can refer to."""

from __future__ import annotations

import math
from base64 import b64encode
from collections.abc import Sequence
from datetime import date, time
from decimal import Decimal
from typing import Any
from uuid import UUID

import msgspec

from engine.core import limits
from engine.model.workflows.step_output import TOO_LARGE, unavailable, value_output


class RowCollector:
    """Collects rows until they exceed the size limit of a step's output."""

    def __init__(self) -> None:
        self._rows: list[dict[str, Any]] = []
        self._size = 0
        self._unavailable = ""

    @property
    def is_collecting(self) -> bool:
        """Whether the step output is still usable, so that further rows should be added."""
        return not self._unavailable

    def add(self, columns: Sequence[str], values: Sequence[Any]) -> None:
        """Add a row of JSON values."""
        row = dict(zip(columns, values, strict=True))
        self._rows.append(row)
        self._size += len(msgspec.json.encode(row)) + 1
        if len(row) < len(columns):
            self._unavailable = unavailable(
                "has two columns with the same name; rename one with AS"
            )
        elif self._size > limits.STEP_OUTPUT.maximum:
            self._unavailable = TOO_LARGE

    def step_output(self) -> str:
        """Return the step output as JSON: `rows`, `row_count` and the first row's columns.

        A column takes precedence over `rows` or `row_count` if it has the same name.
        """
        if self._unavailable:
            return self._unavailable
        first = self._rows[0] if self._rows else {}
        output = {"rows": self._rows, "row_count": len(self._rows), **first}
        return msgspec.json.encode(output).decode()


def count_output(count: int) -> str:
    """Return the step output of a statement that changed `count` rows and returned none."""
    return value_output({"rows": [], "row_count": count})


def json_value(value: Any) -> Any:
    """Convert a driver's value to JSON. A number that JSON cannot hold exactly becomes a string.

    >>> json_value([Decimal("2"), Decimal("1.50"), Decimal("0.12345678901234567891"), math.inf])
    [2, 1.5, '0.12345678901234567891', 'inf']

    Raises:
        TypeError: its type has no JSON equivalent.
    """
    match value:
        case None | bool() | int() | str() | dict():
            return value
        case float():
            return value if math.isfinite(value) else str(value)
        case Decimal():
            return _number(value)
        case date() | time():
            return value.isoformat()
        case UUID():
            return str(value)
        case bytes():
            return b64encode(value).decode()
        case list():
            return [json_value(entry) for entry in value]
    raise TypeError(f"{type(value).__name__} has no JSON equivalent")


def _number(number: Decimal) -> int | float | str:
    if not number.is_finite():
        return str(number)
    if number.as_tuple().exponent == 0 and abs(number) < 2**63:
        return int(number)
    return float(number) if Decimal(repr(float(number))) == number else str(number)
