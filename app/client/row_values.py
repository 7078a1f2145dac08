"""Access to the cells of a history file's row by run field."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from typing import Any, Final
from unicodedata import normalize

from engine.core.errors import Problem

_NOTHING: Final = frozenset({"", "null", "none", "nil", "nan", "nat", "n/a", "\\n", "-", "unknown"})
"""Placeholders that exports use for a missing time or number."""

_NULLS: Final = frozenset({"NULL", "null", "(null)", "\\N", "None", "NaN", "nan", "<NA>"})
"""Placeholders that databases and pandas use for missing text."""

_ZERO_TIMES: Final = ("0001-01-01", "0000-00-00")
_NO_RESULT: Final = re.compile(r"NA|<NA>|\(null\)|[–—]|#N/A|#[A-Z/0]+[!?]")
_FORMULA: Final = re.compile(r'="(.*)"', re.DOTALL)


def is_placeholder(value: Any) -> bool:
    """Return whether a cell stands for a missing number, as `NULL` and `#N/A` do."""
    text = value.strip() if isinstance(value, str) else None
    return text is not None and (text.lower() in _NOTHING or bool(_NO_RESULT.fullmatch(text)))


class RowValues:
    """Reads one history row's values by field, and collects the problems with them."""

    def __init__(self, values: Mapping[str, Any], columns: Mapping[str, str]):
        self._values = values
        self._columns = columns
        self.problems: list[Problem] = []

    def refuse(self, target: str, reason: str, hint: str) -> None:
        problem = Problem(self._columns.get(target, target), reason, hint)
        if problem not in self.problems:  # several times may use one date column
            self.problems.append(problem)

    def value(self, target: str) -> Any:
        column = self._columns.get(target)
        value = self._values.get(column) if column is not None else None
        if isinstance(value, str):
            formula = _FORMULA.fullmatch(value.strip())
            value = (formula[1] if formula else value).strip("\0 \t\r\n")
        if isinstance(value, float) and math.isnan(value):
            return None
        return None if value == "" or (isinstance(value, str) and value in _NULLS) else value

    def text(self, target: str) -> str:
        """Return a field's text, Unicode-normalized so that equivalent names compare equal."""
        value = self.value(target)
        return "" if value is None else normalize("NFC", str(value).replace("\xa0", " "))

    def quantity(self, target: str) -> Any:
        """Return a time or number field's raw value, or None for a missing-value placeholder."""
        if target not in self._columns:
            return None
        value = self.value(target)
        if isinstance(value, str) and (value.lower() in _NOTHING or value.startswith(_ZERO_TIMES)):
            return None
        return value
