"""Finds out how a CSV file is written.

DuckDB's sniffer does most of that. Left to itself, it takes a title row or the header of a pivot
table for data, and reads a file with uneven rows as one column.
"""

from __future__ import annotations

import codecs
import csv
import gzip
import re
from collections.abc import Iterator
from itertools import takewhile
from typing import Any, Final, NamedTuple

import duckdb

from engine.history.sandbox.query_files import QueryFiles
from engine.model.runs.tables import CsvLayout, TableColumn
from engine.model.saved_query import distinct_names

MISSING_WORDS: Final = ("NA", "#N/A", "NULL", "\\N")
"""How R, spreadsheets and databases write a missing value."""
TEXT: Final = "VARCHAR"
HEAD_BYTES: Final = 64 * 1024
SAMPLE_ROWS: Final = 20_480
ALL_ROWS: Final = -1
_DELIMITERS: Final = ",;\t|"
_WORDS: Final[dict[str, Any]] = {"nullstr": ("", *MISSING_WORDS), "allow_quoted_nulls": False}
_COMMA: Final[dict[str, Any]] = {"decimal_separator": ","}
_CLEAR_DATE: Final = re.compile(r"%Y|%d\.%m\.%Y")
_UNSET: Final = "(empty)"
UNEVEN_ROWS: Final = "its rows have different numbers of columns"
NOT_UNICODE: Final = "its encoding is neither UTF-8 nor UTF-16"


class UnreadableTable(Exception):
    """A file is no table that can be read. The message gives the reason."""


class _Sniffed(NamedTuple):
    layout: CsvLayout
    columns: tuple[TableColumn, ...]

    def converts_text_of(self, other: _Sniffed) -> bool:
        """Return whether a column that is text in another reading has a type in this one."""
        pairs = zip(self.columns, other.columns, strict=False)
        return any(own.type != TEXT == theirs.type for own, theirs in pairs)


def find_layout(
    cursor: duckdb.DuckDBPyConnection, files: QueryFiles, name: str, sample_rows: int
) -> tuple[CsvLayout | None, tuple[TableColumn, ...]]:
    """Return a CSV file's layout and columns, judged by its first `sample_rows` rows."""
    encoding, lines = _first_lines(files, name)
    if not any(map(str.strip, lines)):
        return None, ()
    options: dict[str, Any] = {"encoding": encoding, "sample_size": sample_rows}
    found = _sniff(cursor, name, options)
    rows = [next(csv.reader([line], delimiter=found.layout.delim), []) for line in lines]
    options |= {"delim": found.layout.delim}
    # R leaves out the name of the first column, which has the names of the rows.
    has_short_header = found.layout.skip == 1 and 1 < len(rows[0]) == len(found.columns) - 1
    if has_short_header:
        options |= {"skip": 1, "header": False, "names": ["column0", *rows[0]]}
    elif stacked := _stacked_header(cursor, name, options, found, rows):
        options |= stacked
    else:
        options |= _start_of_table(cursor, name, options, found, rows)
    found = _sniff(cursor, name, options)
    data = [row for row in rows[found.layout.skip + found.layout.header :] if row]
    if len(data) > 1 and _has_column_of_missing_words(data):
        found = _sniff(cursor, name, options := options | _WORDS)
    # NA is also a country, so it only means "missing" in a file that has it in place of numbers.
    guesses = [_WORDS, _COMMA, _WORDS | _COMMA] if found.layout.delim == ";" else [_WORDS]
    for guess in guesses:
        if any(column.type == TEXT for column in found.columns):
            other = _sniff(cursor, name, options | guess)
            if other.converts_text_of(found):
                found, options = other, options | guess
    return found.layout, tuple(_without_guesses(found, data))


def _without_guesses(found: _Sniffed, data: list[list[str]]) -> Iterator[TableColumn]:
    """Yield the columns, as text where another day's file could be read differently.

    01/02/2027 may be a day in January or in February, and F may be a sex.
    """
    formats = {"DATE": found.layout.dateformat, "TIMESTAMP": found.layout.timestampformat}
    for index, column in enumerate(found.columns):
        cells = {row[index].lower() for row in data if index < len(row)}
        is_ambiguous_date = not _CLEAR_DATE.match(formats.get(column.type) or "%Y")
        is_word = column.type == "BOOLEAN" and not cells & {"true", "false"}
        yield TableColumn(name=column.name, type=TEXT) if is_ambiguous_date or is_word else column


def _stacked_header(
    cursor: duckdb.DuckDBPyConnection,
    name: str,
    options: dict[str, Any],
    found: _Sniffed,
    rows: list[list[str]],
) -> dict[str, Any]:
    """Return the options for a header of two rows, as pandas writes for several aggregates.

    The first row repeats a name, or both rows leave the first cell empty. A third row may name the
    index. Without such a header, the result is empty.
    """
    if not rows[2:] or len({len(row) for row in rows[:3]}) > 1 or not any(rows[0][1:]):
        return {}
    upper, lower, third = rows[:3]
    named = [cell for cell in upper if cell]
    if len(set(named)) == len(named) and (upper[0] or lower[0]):
        return {}
    index_width = len([*takewhile(lambda cell: not cell, upper)])
    index = third[:index_width] if index_width and not any(third[index_width:]) else []
    levels = zip(upper[len(index) :], lower[len(index) :], strict=True)
    names = [*index, *("_".join(filter(None, level)) for level in levels)]
    names = distinct_names([name or f"column{number}" for number, name in enumerate(names)])
    stacked = {"skip": 3 if index else 2, "header": False, "names": names}
    is_header = index or _sniff(cursor, name, options | stacked).converts_text_of(found)
    return stacked if is_header else {}


def _start_of_table(
    cursor: duckdb.DuckDBPyConnection,
    name: str,
    options: dict[str, Any],
    found: _Sniffed,
    rows: list[list[str]],
) -> dict[str, Any]:
    """Return the options that say where a table begins, and whether it has a header."""
    skip, delimiter = found.layout.skip, found.layout.delim
    if len(found.columns) == 1:
        if any(mark in found.columns[0].name for mark in _DELIMITERS if mark != delimiter):
            raise UnreadableTable(UNEVEN_ROWS)
        return {}
    title_rows = len([*takewhile(lambda cells: not any(cells[1:]), rows)])
    if skip > title_rows and not found.layout.header:
        raise UnreadableTable(UNEVEN_ROWS)
    if skip < title_rows < len(rows):
        # A row of data can also have only its first cell, but then no header follows it.
        below_title = _sniff(cursor, name, options | {"skip": title_rows})
        skip = title_rows if below_title.layout.header else skip
    # The header of a pivot table has numbers, except for its first cell.
    first_cell = "".join(rows[skip][:1]) if skip < len(rows) else ""
    begins_with_value = first_cell.lstrip("+-")[:1].isdigit()
    return {"skip": skip} if begins_with_value else {"skip": skip, "header": True}


def _has_column_of_missing_words(rows: list[list[str]]) -> bool:
    columns = zip(*rows, strict=False)
    return any(set(cells) <= set(MISSING_WORDS) for cells in columns)


def _first_lines(files: QueryFiles, name: str) -> tuple[str, list[str]]:
    """Return a file's encoding and its first lines."""
    with files.open(name) as file:
        try:
            head = (gzip.GzipFile(fileobj=file) if name.endswith(".gz") else file).read(HEAD_BYTES)
        except gzip.BadGzipFile, EOFError:
            raise UnreadableTable("it is not a complete gzip file") from None
    encoding = "utf-16" if head.startswith(codecs.BOM_UTF16_LE) else "utf-8"
    try:
        text = codecs.getincrementaldecoder(encoding)().decode(head)
    except UnicodeError:
        raise UnreadableTable(NOT_UNICODE) from None
    return encoding, text.removeprefix("\ufeff").splitlines()[:100]


def _sniff(cursor: duckdb.DuckDBPyConnection, name: str, options: dict[str, Any]) -> _Sniffed:
    given = options | {"comment": ""}
    arguments = ", ".join(f"{option} = ${option}" for option in given)
    query = f"""
        SELECT Delimiter, SkipRows, HasHeader, Quote, Escape, DateFormat, TimestampFormat, Columns
        FROM sniff_csv($name, {arguments})
    """  # noqa: S608  # the names of the options are constants
    ((delimiter, skip, header, quote, escape, dates, times, columns),) = cursor.execute(
        query, given | {"name": name}
    ).fetchall()
    layout = CsvLayout(
        encoding=options["encoding"],
        delim=delimiter,
        skip=skip,
        header=header,
        # The first quoted value may come after the sample.
        quote='"' if quote == _UNSET else quote,
        escape='"' if escape == _UNSET else escape,
        decimal_separator=options.get("decimal_separator", "."),
        dateformat=dates or "",
        timestampformat=times or "",
        nullstr=options.get("nullstr", ("",)),
        allow_quoted_nulls=options.get("allow_quoted_nulls", True),
    )
    return _Sniffed(layout, tuple(TableColumn(**column) for column in columns))
