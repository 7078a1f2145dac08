"""Finds out how a CSV file is written.

DuckDB's sniffer does most of that. Left to itself, it takes a title row or the header that pandas
writes for data, and reads a file with uneven rows as one column.
"""

from __future__ import annotations

import codecs
import csv
import gzip
from itertools import takewhile
from typing import Any, Final, NamedTuple

import duckdb

from engine.history.sandbox.query_files import QueryFiles
from engine.model.runs.tables import CsvLayout, TableColumn

MISSING_WORDS: Final = ("NA", "NULL", "\\N")
"""How R and databases write a missing value."""
HEAD_BYTES: Final = 64 * 1024
SAMPLE_ROWS: Final = 20_480
ALL_ROWS: Final = -1
_DELIMITERS: Final = ",;\t|"
_UNSET: Final = "(empty)"
UNEVEN_ROWS: Final = "its rows have different numbers of columns"
NOT_UNICODE: Final = "its encoding is neither UTF-8 nor UTF-16"


class UnreadableTable(Exception):
    """A file is no table that can be read. The message gives the reason."""


class _Sniffed(NamedTuple):
    layout: CsvLayout
    columns: tuple[TableColumn, ...]

    @property
    def text_columns(self) -> int:
        return sum(column.type == "VARCHAR" for column in self.columns)


def find_layout(
    cursor: duckdb.DuckDBPyConnection, files: QueryFiles, name: str, sample_rows: int
) -> tuple[CsvLayout, tuple[TableColumn, ...]]:
    """Return a CSV file's layout and columns, judged by its first `sample_rows` rows."""
    encoding, lines = _first_lines(files, name)
    if not any(map(str.strip, lines)):
        raise UnreadableTable("it is empty")
    options: dict[str, Any] = {"encoding": encoding, "sample_size": sample_rows}
    found = _sniff(cursor, name, options)
    rows = [next(csv.reader([line], delimiter=found.layout.delim), []) for line in lines]
    options |= {"delim": found.layout.delim, **_start_of_table(cursor, name, options, found, rows)}
    found = _sniff(cursor, name, options)
    # NA is also a country, so it only means "missing" in a file that has it in place of numbers.
    words: dict[str, Any] = {"nullstr": ("", *MISSING_WORDS), "allow_quoted_nulls": False}
    if _has_column_of_missing_words(rows[found.layout.skip + 1 :]):
        found = _sniff(cursor, name, options := options | words)
    for guess in (words, {"decimal_separator": ","}):
        if found.text_columns and guess.get("decimal_separator") != found.layout.delim:
            other = _sniff(cursor, name, options | guess)
            if other.text_columns < found.text_columns:
                found, options = other, options | guess
    return found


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
        below_title = _sniff(cursor, name, options | {"delim": delimiter, "skip": title_rows})
        skip = title_rows if below_title.layout.header else skip
    has_unnamed_index = skip < len(rows) and rows[skip][:1] == [""]
    return {"skip": skip, "header": True} if has_unnamed_index else {"skip": skip}


def _has_column_of_missing_words(rows: list[list[str]]) -> bool:
    columns = zip(*filter(None, rows), strict=False)
    return any(set(cells) <= set(MISSING_WORDS) for cells in columns)


def _first_lines(files: QueryFiles, name: str) -> tuple[str, list[str]]:
    """Return a file's encoding and its first lines."""
    with files.open(name) as file:
        try:
            head = (gzip.GzipFile(fileobj=file) if name.endswith(".gz") else file).read(HEAD_BYTES)
        except (gzip.BadGzipFile, EOFError):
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
