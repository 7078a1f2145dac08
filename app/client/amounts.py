"""Checks the columns of metrics in a history file, before any of its rows is imported."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from app.client.columns import USAGE, Plan
from app.client.past_runs import Reading
from app.client.row_values import RowValues
from app.formats.spelled import Unreadable, number_of, shown
from engine.core.english import counted
from engine.core.numbers import Separator, proven_separator


def check_amounts(
    rows: Iterable[Mapping[str, Any]], plan: Plan, reading: Reading
) -> tuple[Plan, Reading]:
    """Add the decimal separator that a file proves, and notes on values that are left out."""
    targets = [*plan.metrics.values(), *(target for target in USAGE if target in plan.columns)]
    proven: set[Separator] = set()
    texts, ambiguous = _Cells(), _Cells()
    for row in rows if targets else ():
        values = RowValues(row, plan.columns)
        proven.add(proven_separator(values.text(plan.duration_field)))
        for target in targets:
            if (value := values.quantity(target)) is None:
                continue
            proven.add(proven_separator(str(value).strip()))
            try:
                if number_of(value, reading.spelling) is None:
                    texts.add(plan.columns[target], value)
            except Unreadable:
                ambiguous.add(plan.columns[target], value)
    notes = texts.describe("no number")
    if ambiguous.counts and len(separators := proven - {""}) == 1:
        reading = replace(reading, decimal=separators.pop())
    else:
        hint = "To keep it, pass --decimal . or --decimal , when you first import these runs"
        notes += [f"{note}. {hint}" for note in ambiguous.describe("an ambiguous number")]
    return replace(plan, notes=(*plan.notes, *notes)), reading


class _Cells:
    """Counts the cells that have one problem, and keeps an example for each column."""

    def __init__(self) -> None:
        self.counts = Counter[str]()
        self._examples: dict[str, object] = {}

    def add(self, column: str, value: object) -> None:
        self.counts[column] += 1
        self._examples.setdefault(column, value)

    def describe(self, problem: str) -> list[str]:
        return [
            f"{column!r} has {problem} in {counted(count, 'row')}, such as "
            f"{shown(self._examples[column])}; those runs are imported without it"
            for column, count in self.counts.items()
        ]
