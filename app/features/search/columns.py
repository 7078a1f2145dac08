"""Dictionary-encoded columns, which store and test each distinct value only once."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Hashable
from typing import Generic, TypeVar

import numpy as np

from app.features.search.index import Flags

Value = TypeVar("Value", bound=Hashable)


class Column(Generic[Value]):
    """A dictionary-encoded column with one value per row, for fast filtering."""

    def __init__(self) -> None:
        self._codes = array("I")
        self._known: dict[Value, int] = {}

    def add(self, value: Value) -> None:
        """Append the value for the next row."""
        self._codes.append(self._known.setdefault(value, len(self._known)))

    @property
    def values(self) -> list[Value]:
        """The column's distinct values, in the order in which they were first added."""
        return list(self._known)

    def where(self, fits: Callable[[Value], bool]) -> Flags:
        """Return a mask of the rows whose value satisfies a predicate."""
        return self.having(np.fromiter(map(fits, self._known), np.bool_, len(self._known)))

    def having(self, value_mask: Flags) -> Flags:
        """Convert a mask over the distinct `values` into a mask over the rows."""
        return np.take(value_mask, np.array(self._codes))
