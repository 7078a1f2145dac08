"""Fits a table to the width of a terminal."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Collection, Iterator, Sequence
from itertools import zip_longest
from typing import Final, NamedTuple

from app.cli.text_width import padded, start_of, text_width, wrapped_lines

GAP: Final = 2
TEXT_WIDTH_MIN: Final = 20
NARROW_WIDTH: Final = 14
"""The width of a time on two lines, and of names and texts if nothing else makes a table fit."""
_IDENTIFIER: Final = re.compile(r"(.* )?(ID|NAME|NAMESPACE|JOB|WORKFLOW|STEP|THING)")
"""The headings of columns whose values users type."""
_TIME: Final = re.compile(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d \S+")


class _Column(NamedTuple):
    cells: Sequence[str]
    width: int
    width_min: int
    wraps: bool
    breaks_words: bool = False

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

    Columns with the same value in every row are left out first, and their values are given below
    the table. If the other optional columns do not make enough room, times and then names are
    wrapped. IDs are always whole, so a table may still be too wide.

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
    if optional is None:
        optional = _default_optional(columns)
    columns, hidden = _layout(columns, width, optional)
    shown = [column for index, column in columns.items() if index not in hidden]
    widths = _widths(shown, width)
    for row in range(len(lines)):
        parts = [_cell_lines(*pair, row) for pair in zip(shown, widths, strict=True)]
        for texts in zip_longest(*parts, fillvalue=""):
            yield (" " * GAP).join(map(padded, texts, widths, strict=True)).rstrip()
    note = _note([columns[index] for index in sorted(hidden) if _has_values(columns[index])])
    yield from textwrap.wrap(note, width, break_on_hyphens=False)


def _note(hidden: Sequence[_Column]) -> str:
    constants = [f"{column.heading} {column.cells[1]}" for column in hidden if _is_constant(column)]
    others = [column.heading for column in hidden if not _is_constant(column)]
    parts = [f"in every row: {', '.join(constants)}"] if constants else []
    parts += [f"not shown at this width: {', '.join(others)}"] if others else []
    return f"({'; '.join(parts)})" if parts else ""


def _layout(
    columns: dict[int, _Column], width: int, optional: Sequence[int]
) -> tuple[dict[int, _Column], set[int]]:
    """Return the columns in the widest form that fits, and the indexes of those to leave out."""
    with_narrow_times = {index: _with_wrapped_times(column) for index, column in columns.items()}
    narrowest = {index: _narrowest(column) for index, column in with_narrow_times.items()}
    for form in (columns, with_narrow_times, narrowest):
        hidden = _to_hide(form, width, optional)
        if form is narrowest:  # no name is broken to make room for an optional column
            hidden.update(optional)
        if _width_min([form[index] for index in form if index not in hidden]) <= width:
            return form, hidden
    return columns, _to_hide(columns, width, optional)


def _width_min(columns: Collection[_Column]) -> int:
    return sum(column.width_min + GAP for column in columns) - GAP


def _with_wrapped_times(column: _Column) -> _Column:
    if not any(map(_TIME.fullmatch, column.cells)):
        return column
    return column._replace(width=NARROW_WIDTH, width_min=NARROW_WIDTH, wraps=True)


def _narrowest(column: _Column) -> _Column:
    if column.heading == "ID" or column.width_min <= NARROW_WIDTH:
        return column
    is_never_shortened = column.width_min == column.width
    return column._replace(
        width_min=NARROW_WIDTH, wraps=column.wraps or is_never_shortened, breaks_words=True
    )


def _is_constant(column: _Column) -> bool:
    """Return whether all rows have the same short value. With one row, only a namespace counts."""
    values = column.cells[1:]
    is_short = len(set(values)) == 1 and text_width(values[0]) <= TEXT_WIDTH_MIN
    if column.heading == "NAMESPACE":
        return is_short
    return is_short and len(values) > 1 and not _IDENTIFIER.fullmatch(column.heading)


def _column(cells: Sequence[str], *, wraps: bool) -> _Column:
    width = max(map(text_width, cells))
    is_text = not _IDENTIFIER.fullmatch(cells[0]) and any(map(_is_text, cells[1:]))
    width_min = min(width, max(TEXT_WIDTH_MIN, len(cells[0]))) if is_text else width
    return _Column(cells, width, width_min, wraps)


def _is_text(cell: str) -> bool:
    is_prose = " " in cell and not _TIME.fullmatch(cell)
    is_prose |= text_width(cell) > len(cell)  # Chinese has no spaces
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
    """Return the columns for which there is no room: empty, then constant, then optional ones."""
    empty = [index for index in columns if optional and not _has_values(columns[index])]
    constant = [index for index in columns if optional and _is_constant(columns[index])]
    constant.sort(key=lambda index: columns[index].heading != "NAMESPACE")
    excess = _width_min(columns.values()) - width
    hidden = []
    for index in dict.fromkeys([*empty, *constant, *optional]):
        if excess > 0:
            hidden.append(index)
            excess -= columns[index].width_min + GAP
    for index in reversed(hidden.copy()):  # a wide column may have made room for a narrow one
        is_informative = index not in empty and index not in constant
        if is_informative and excess + columns[index].width_min + GAP <= 0:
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
    if text_width(text) <= width:
        return [text]
    if column.wraps:
        return wrapped_lines(text, width, breaks_words=column.breaks_words)
    return [start_of(text, width - 1) + "…"]
