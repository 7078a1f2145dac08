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
    """Add a note on values that are no numbers, and the decimal separator that a file proves."""
    targets = [*plan.metrics.values(), *(target for target in USAGE if target in plan.columns)]
    proven: set[Separator] = set()
    texts, examples, is_ambiguous = Counter[str](), dict[str, Any](), False
    for row in rows if targets else ():
        values = RowValues(row, plan.columns)
        proven.add(proven_separator(values.text(plan.duration_field)))
        for target in targets:
            if (value := values.quantity(target)) is None:
                continue
            proven.add(proven_separator(str(value).strip()))
            try:
                if number_of(value, reading.spelling) is None:
                    texts[plan.columns[target]] += 1
                    examples.setdefault(plan.columns[target], value)
            except Unreadable:
                is_ambiguous = True
    if is_ambiguous and len(separators := proven - {""}) == 1:
        reading = replace(reading, decimal=separators.pop())
    notes = (
        f"{column!r} has no number in {counted(count, 'row')}, such as {shown(examples[column])}; "
        "those runs are imported without it"
        for column, count in texts.items()
    )
    return replace(plan, notes=(*plan.notes, *notes)), reading
