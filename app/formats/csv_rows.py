"""Reads CSV written by programs, people or spreadsheets, detecting delimiter and header."""

from __future__ import annotations

import csv
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import islice
from typing import Any, Final

from app.client.columns import GUESSES
from app.client.outcomes import plain
from app.client.titles import split_zone
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem

LINE_MAX: Final = 4 << 20
_DELIMITERS: Final = ",;\t|"
_CELL_MAX: Final = 16 << 20
_HEAD_LINES: Final = 40
NAMES: Final = frozenset(name for guesses in GUESSES.values() for name in guesses)
"""All column names that are recognized in a file of past runs."""
_NAMES_MIN: Final = 2
"""Number of recognized column names needed to treat a later line as the header row."""


@dataclass(frozen=True, slots=True)
class Line:
    """One input row: its values by column, or the reason why it could not be read.

    `number` starts at 1. It counts lines in a text file, and rows in Parquet or a JSON list.
    """

    number: int
    values: dict[str, Any]
    fault: Problem | None = None


@dataclass(frozen=True, slots=True)
class _Heading:
    delimiter: str
    number: int  # index of the header record, starting at 0
    names: tuple[str, ...]  # "" for a column that has neither a name nor any values


class CsvRows:
    """Iterable over the rows of a CSV text.

    Args:
        lines: returns a new iterator over the text's lines, including their line endings.
        names: the column names that identify the header row, normalized with `plain`.

    Raises:
        InvalidDocument: the text has no usable header row.
    """

    def __init__(self, lines: Callable[[], Iterator[str]], names: frozenset[str] = NAMES):
        self._lines = lines
        csv.field_size_limit(_CELL_MAX)
        head = list(islice(lines(), _HEAD_LINES))
        self._skips = bool(head) and head[0].strip().lower().startswith("sep=")
        self._heading = _heading(head, names)
        self.delimiter = self._heading.delimiter
        self.columns = [name for name in self._heading.names if name]
        limits.CSV_COLUMNS.check(len(self.columns), "file")
        twice = sorted(name for name, count in Counter(self.columns).items() if count > 1)
        if twice:
            reason = f"the column {twice[0]!r} appears more than once"
            raise InvalidDocument([Problem("file", reason, "give each column a unique name")])

    def __iter__(self) -> Iterator[Line]:
        lines = self._lines()
        if self._skips:
            next(lines)
        reader = csv.reader(lines, delimiter=self.delimiter)
        record = 0
        while True:
            number = reader.line_num + 1 + self._skips
            try:
                cells = _unwrapped(next(reader), self.delimiter)
            except StopIteration:
                return
            except csv.Error as error:
                yield Line(
                    number, {}, Problem("", f"is not valid CSV: {error}", "put the cell in quotes")
                )
                continue
            record += 1
            if record <= self._heading.number + 1 or not any(map(str.strip, cells)):
                continue
            yield self._line(number, cells, reader.line_num + 1 + self._skips - number)

    def _line(self, number: int, cells: list[str], height: int) -> Line:
        names = self._heading.names
        if len(cells) < len(names) or any(map(str.strip, cells[len(names) :])):
            reason = f"has {len(cells)} cells, but the header row has {len(names)}"
            hint = "put quotes around cells that contain the delimiter"
            if height > 1:
                reason, hint = (
                    f"{reason}, and spans {height} lines",
                    "add the missing closing quote",
                )
            return Line(number, {}, Problem("", reason, hint))
        pairs = zip(names, cells, strict=False)  # any cells beyond the header's columns are empty
        return Line(number, {name: cell for name, cell in pairs if name})


def _unwrapped(cells: list[str], delimiter: str) -> list[str]:
    """Split a CSV row that is quoted as a whole into its cells.

    A spreadsheet writes such rows if it expected another delimiter and read the row as one cell.
    """
    if len(cells) != 1 or delimiter not in cells[0]:
        return cells
    return next(csv.reader(cells[0].splitlines(keepends=True), delimiter=delimiter), cells)


def _heading(head: list[str], known_names: frozenset[str]) -> _Heading:
    """Find the CSV header row: the line with most recognized names, even below a title."""
    declared_delimiter = ""
    if head and head[0].strip().lower().startswith("sep="):
        declared_delimiter, head = head[0].strip()[4:5], head[1:]
    best: tuple[int, int, str, list[list[str]]] | None = None
    for delimiter in declared_delimiter or _DELIMITERS:
        try:
            records = [_unwrapped(row, delimiter) for row in csv.reader(head, delimiter=delimiter)]
        except csv.Error:
            continue
        for number, cells in enumerate(records):
            # A data row can contain such names too, but it also contains a time or a number.
            is_row = any(cell.strip()[:1].isdigit() for cell in cells)
            titles = () if is_row else (plain(split_zone(cell)[0]) for cell in cells)
            known_count = sum(title in known_names for title in titles)
            if known_count >= _NAMES_MIN and (best is None or known_count > best[0]):
                best = known_count, number, delimiter, records
    if best is None:
        first = next((index for index, line in enumerate(head) if line.strip()), 0)
        delimiter = declared_delimiter or max(
            _DELIMITERS, key="".join(head[first : first + 1]).count
        )
        rows = csv.reader(head, delimiter=delimiter)
        best = 0, first, delimiter, [_unwrapped(row, delimiter) for row in rows]
    _, number, delimiter, records = best
    cells = records[number] if number < len(records) else []
    below = records[number + 1 :]
    filled = {index for row in below for index, cell in enumerate(row) if cell.strip()}
    names = [
        cell.strip() or (f"column {index + 1}" if index in filled else "")
        for index, cell in enumerate(cells)
    ]
    return _Heading(delimiter, number, tuple(names))
