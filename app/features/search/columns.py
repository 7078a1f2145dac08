"""Dictionary-encoded columns, which store and test each distinct value only once."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Hashable

import numpy as np

from app.features.search.index import Flags


class Column[Value: Hashable]:
    """A dictionary-encoded column with one value per row, for fast filtering."""

    def __init__(self) -> None:
        self._codes = array("I")
        self._code_by_value: dict[Value, int] = {}

    def add(self, value: Value) -> None:
        """Append the value for the next row."""
        self._codes.append(self._code_by_value.setdefault(value, len(self._code_by_value)))

    @property
    def values(self) -> list[Value]:
        """The column's distinct values, in the order in which they were first added."""
        return list(self._code_by_value)

    def where(self, fits: Callable[[Value], bool]) -> Flags:
        """Return a mask of the rows whose value satisfies a predicate."""
        return self.row_mask(
            np.fromiter(map(fits, self._code_by_value), np.bool_, len(self._code_by_value))
        )

    def row_mask(self, value_mask: Flags) -> Flags:
        """Convert a mask over the distinct `values` into a mask over the rows."""
        return np.asarray(np.take(value_mask, np.array(self._codes)))
