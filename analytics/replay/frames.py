"""The frames of a failed Python run, as text and as values for expressions."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterator
from typing import Any, Final

from analytics.replay.state import Step
from engine.core.english import counted
from engine.model.runs.stack import StackColumn, StackFrame, StackTable, frame_in

_CONSTANTS: Final = {"True": True, "False": False, "None": None}
_NUMBER: Final = re.compile(r"-?(?:0|[1-9][0-9]{0,17})(?:\.[0-9]+)?(?:e[-+][0-9]{1,2})?")
_NUMERIC_TYPE: Final = re.compile(r"(?i)u?int|float|double|decimal|bool")


def frame_of(step: Step | None) -> StackFrame | None:
    """Return the frame that a step is. That of an imported session may be invalid."""
    return frame_in(step.detail) if step and step.kind == "frame" else None


def variables_of(step: Step | None) -> dict[str, Any] | None:
    """Return a frame's variables by name: each a value, or a table with its size and first rows."""
    if (frame := frame_of(step)) is None:
        return None
    return {
        variable.name: (
            _table_value(variable.table) if variable.table else _value(variable.summary)
        )
        for variable in frame.variables
    }


def _value(summary: str) -> Any:
    """Return the text, number or constant that a summary shows, or else the summary.

    >>> [*map(_value, ("'7'", "7", "-0.5", "True", "None", "nan", "2027-01-01", "[1, 2]"))]
    ['7', 7, -0.5, True, None, 'nan', '2027-01-01', '[1, 2]']
    """
    if len(summary) > 1 and summary[0] == summary[-1] == "'":
        return summary[1:-1]
    return json.loads(summary) if _NUMBER.fullmatch(summary) else _CONSTANTS.get(summary, summary)


def _table_value(table: StackTable) -> dict[str, Any]:
    def cell(column: StackColumn, text: str) -> Any:
        return _value(text) if _NUMERIC_TYPE.match(column.type) else text

    return {
        "row_count": table.row_count,
        "column_count": table.column_count,
        "columns": {column.name: column.type for column in table.columns},
        "rows": [
            {
                column.name: cell(column, text)
                for column, text in zip(table.columns, row, strict=False)
            }
            for row in table.rows
        ],
    }


def frame_lines(frame: StackFrame) -> Iterator[str]:
    """Yield a frame's source and variables as lines of text."""
    yield f"{frame.function}, {frame.file}:{frame.line}"
    for number, text in enumerate(frame.source, frame.first_line):
        yield f"{'>' if number == frame.line else ' '}{number:>5}  {text}"
    for package, count in Counter(frame.calls).items():
        yield f"then {counted(count, 'frame')} in {package}"
    for variable in frame.variables:
        if table := variable.table:
            size = f"{counted(table.row_count, 'row')}, {counted(table.column_count, 'column')}"
            yield f"{variable.name} ({variable.type}): {size}"
            yield from _table_lines(table)
        else:
            yield f"{variable.name} ({variable.type}): {variable.summary}"


def _table_lines(table: StackTable) -> Iterator[str]:
    rows = [[f"{column.name} ({column.type})" for column in table.columns], *table.rows]
    widths = [max(map(len, cells)) for cells in zip(*rows, strict=False)]
    for row in rows:
        cells = (text.ljust(width) for text, width in zip(row, widths, strict=False))
        yield f"    {'  '.join(cells)}".rstrip()
