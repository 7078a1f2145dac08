"""Fits a table to the width of a terminal."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Collection, Iterator, Sequence
from itertools import zip_longest
from typing import Final, NamedTuple

GAP: Final = 2
TEXT_WIDTH_MIN: Final = 20
_IDENTIFIER: Final = re.compile(r"(.* )?(ID|NAME|NAMESPACE|JOB|WORKFLOW|STEP|THING)")
"""The headings of columns whose values users type."""
_TIME: Final = re.compile(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d \S+")


class _Column(NamedTuple):
    cells: Sequence[str]
    width: int
    width_min: int
    wraps: bool

    @property
    def heading(self) -> str:
        return self.cells[0]


def fitted(
    lines: Sequence[Sequence[str]],
    width: int,
    *,
    wrapped: Collection[int] = (),
    optional: Sequence[int] | None = None,
) -> Iterator[str]:
    """Yield a table in which the widest texts are shortened, and columns left out if necessary.

    IDs, names, numbers and times are never shortened, so a table may still be too wide.

    Args:
        lines: the headings, and the rows of cells.
        width: the width of the terminal.
        wrapped: the columns whose text continues on further lines instead of being shortened.
        optional: the columns that may be left out, the least important first. By default, those
            are all but the first, IDs and names, from right to left.
    """
    columns = {
        index: _column(cells, wraps=index in wrapped)
        for index, cells in enumerate(zip(*lines, strict=True))
    }
    hidden = _to_hide(columns, width, _default_optional(columns) if optional is None else optional)
    shown = [column for index, column in columns.items() if index not in hidden]
    widths = _widths(shown, width)
    for row in range(len(lines)):
        parts = [_cell_lines(*pair, row) for pair in zip(shown, widths, strict=True)]
        for texts in zip_longest(*parts, fillvalue=""):
            yield (" " * GAP).join(map(str.ljust, texts, widths)).rstrip()
    missing = (columns[index] for index in sorted(hidden))
    if headings := [column.heading for column in missing if _has_values(column)]:
        note = f"(to see {', '.join(headings)}, widen the terminal or add: | less -S)"
        yield from textwrap.wrap(note, width, break_on_hyphens=False)


def _column(cells: Sequence[str], *, wraps: bool) -> _Column:
    width = max(map(len, cells))
    is_text = not _IDENTIFIER.fullmatch(cells[0]) and any(map(_is_text, cells[1:]))
    width_min = min(width, max(TEXT_WIDTH_MIN, len(cells[0]))) if is_text else width
    return _Column(cells, width, width_min, wraps)


def _is_text(cell: str) -> bool:
    is_prose = " " in cell and not _TIME.fullmatch(cell)
    return is_prose or cell.startswith(("/", "{", "[")) or "://" in cell or "=" in cell


def _has_values(column: _Column) -> bool:
    return any(cell not in ("", "-") for cell in column.cells[1:])


def _default_optional(columns: dict[int, _Column]) -> list[int]:
    return [
        index
        for index, column in reversed(columns.items())
        if index and not (column.wraps or _IDENTIFIER.fullmatch(column.heading))
    ]


def _to_hide(columns: dict[int, _Column], width: int, optional: Sequence[int]) -> set[int]:
    """Return the optional columns for which there is no room, starting with empty ones."""
    excess = sum(column.width_min + GAP for column in columns.values()) - GAP - width
    hidden = []
    for index in sorted(optional, key=lambda index: _has_values(columns[index])):
        if excess > 0:
            hidden.append(index)
            excess -= columns[index].width_min + GAP
    for index in reversed(hidden.copy()):  # a wide column may have made room for a narrow one
        if _has_values(columns[index]) and excess + columns[index].width_min + GAP <= 0:
            hidden.remove(index)
            excess += columns[index].width_min + GAP
    return set(hidden)


def _widths(columns: Sequence[_Column], width: int) -> list[int]:
    """Return the columns' widths, with the highest limit for texts at which the table fits."""
    room = width - GAP * (len(columns) - 1)
    for limit in range(width, 0, -1):
        widths = [max(column.width_min, min(column.width, limit)) for column in columns]
        if sum(widths) <= room:
            return widths
    return [column.width_min for column in columns]


def _cell_lines(column: _Column, width: int, row: int) -> list[str]:
    text = column.cells[row]
    if len(text) <= width:
        return [text]
    if column.wraps:
        return textwrap.wrap(text, width, break_long_words=False, break_on_hyphens=False)
    return [text[: width - 1] + "…"]
