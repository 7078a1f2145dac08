"""Reads the Parquet and CSV files of runs in a query's database."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

import duckdb
from msgspec import structs

from engine.core import limits
from engine.history.sandbox.csv_layout import (
    ALL_ROWS,
    NOT_UNICODE,
    SAMPLE_ROWS,
    TEXT,
    UNEVEN_ROWS,
    UnreadableTable,
    find_layout,
)
from engine.history.sandbox.protocol import LABEL_TYPES, FileSeries, TableFile
from engine.history.sandbox.query_files import QueryFiles
from engine.model.parameter import quote_literal
from engine.model.runs.tables import CsvLayout, TableColumn, TableProfile

PROBLEM_MARK: Final = "run_file: "
"""Precedes the problem with a call of `run_file` in DuckDB's error."""
NOT_CONSTANT: Final = (
    "run_file takes a job and the name of a file, each as text in single quotes or as a parameter"
)
DAMAGED: Final = "it is damaged, or has a form that is not supported"
_CAUSES: Final = {
    "magic bytes": "it is not a Parquet file, or is incomplete",
    "too small to be a Parquet file": "it is not a Parquet file, or is incomplete",
    "Invalid unicode": NOT_UNICODE,
    "Expected Number of Columns": UNEVEN_ROWS,
    "unterminated quote": "a quoted value has no end",
    "Error when sniffing file": "its rows have no common separator and number of columns",
}
"""DuckDB's own messages are long, and quote the file."""
_LEADING_ZERO: Final = r"0\d+"
_CODE: Final = r"0\d+|\d+[Ee]\d+"


class _Shape(NamedTuple):
    """The layout and the columns, which files must share to be read by one call."""

    layout: CsvLayout | None
    columns: tuple[tuple[str, str], ...]
    empty_columns: frozenset[str] = frozenset()
    labels: tuple[str, ...] = ()


def profile(cursor: duckdb.DuckDBPyConnection, files: QueryFiles, file: TableFile) -> TableProfile:
    """Count the rows of a table, and the missing values of each column.

    Raises:
        UnreadableTable: the file is no table, or has too many columns.
    """
    name = files.add_table(file)
    try:
        try:
            return _count(cursor, name, _find_shape(cursor, files, name, SAMPLE_ROWS))
        except duckdb.ConversionException:  # a value after the sample has another type
            return _count(cursor, name, _find_shape(cursor, files, name, ALL_ROWS))
    except (duckdb.InvalidInputException, duckdb.ConversionException, duckdb.IOException) as error:
        raise UnreadableTable(_cause(error)) from error


def _cause(error: duckdb.Error) -> str:
    known = (cause for text, cause in _CAUSES.items() if text in str(error))
    return next(known, DAMAGED)


def _find_shape(
    cursor: duckdb.DuckDBPyConnection, files: QueryFiles, name: str, sample_rows: int
) -> _Shape:
    if name.endswith(".parquet"):
        try:
            table = cursor.read_parquet(name, hive_partitioning=False)
        except duckdb.InvalidInputException as error:
            if "at least one non-root column" in str(error):
                return _Shape(None, ())
            raise
        return _Shape(None, tuple(zip(table.columns, map(str, table.types), strict=True)))
    layout, columns = find_layout(cursor, files, name, sample_rows)
    return _Shape(layout, tuple((column.name, column.type) for column in columns))


def _count(cursor: duckdb.DuckDBPyConnection, name: str, shape: _Shape) -> TableProfile:
    if not shape.columns:
        return TableProfile(rows=0, columns=())
    if len(shape.columns) > limits.WATCHED_COLUMNS.maximum:
        raise UnreadableTable(f"it {limits.WATCHED_COLUMNS.reason}")
    counts = ", ".join(_count_of_values(*column) for column in shape.columns)
    query = f"SELECT count(*), {counts} FROM ({_select([name], shape, {})})"  # noqa: S608  # names are quoted
    ((rows, *values),) = cursor.execute(query).fetchall()
    columns = (
        TableColumn(name=column, type=kind, missing=rows - count)
        for (column, kind), count in zip(shape.columns, values, strict=True)
    )
    return TableProfile(rows=rows, columns=tuple(columns), layout=shape.layout)


def _count_of_values(column: str, kind: str) -> str:
    name = _quoted(column)
    if kind in ("FLOAT", "DOUBLE"):
        return f"count({name}) FILTER (NOT isnan({name}))"
    return f"count({name})"


def create_run_file(
    cursor: duckdb.DuckDBPyConnection, files: QueryFiles, calls: Sequence[FileSeries]
) -> None:
    """Define the table function `run_file` for the arguments with which a query calls it.

    A problem is raised only when its call is bound, since the call may be in a comment.
    """
    cases = ["WHEN false THEN ''"]
    for number, series in enumerate(calls):
        try:
            view = f"run_file_{number}"
            cursor.execute(f"CREATE VIEW {view} AS {_select_series(cursor, files, series)}")
            table = quote_literal(view)
        except UnreadableTable as problem:
            table = _error(str(problem))
        job, name = quote_literal(series.job), quote_literal(series.name)
        cases.append(f"WHEN job = {job} AND name = {name} THEN {table}")
    chosen = f"CASE {' '.join(cases)} ELSE {_error(NOT_CONSTANT)} END"
    cursor.execute(f"CREATE MACRO run_file(job, name) AS TABLE FROM query_table({chosen})")


def _error(problem: str) -> str:
    return f"error({quote_literal(PROBLEM_MARK + problem)})"


def _select_series(cursor: duckdb.DuckDBPyConnection, files: QueryFiles, series: FileSeries) -> str:
    """Return the query for the rows of all files, with their columns matched by name.

    Files of one shape are read by one call, which opens only those whose labels pass the filters.
    """
    if series.problem:
        raise UnreadableTable(series.problem)
    groups, absent = defaultdict[_Shape, list[str]](list), list[str]()
    for file in series.files:
        if file.problem:
            absent.append(files.add_table(file))
        else:
            try:
                shape = _shape_of(cursor, files, file)._replace(labels=(*file.labels,))
                groups[shape].append(files.add_table(file))
            except UnreadableTable as cause:
                problem = f"{file.subject} cannot be read, because {cause}"
                absent.append(files.add_table(structs.replace(file, problem=problem)))
    readable = {shape: names for shape, names in groups.items() if shape.columns}
    if not readable and absent:
        raise UnreadableTable(files.problem_of(absent[0]))
    if not readable:
        return "SELECT NULL::DATE AS run_date WHERE false"
    usual = _usual_types(readable)
    usual |= dict.fromkeys(_identifier_columns(cursor, readable, usual), TEXT)
    next(iter(readable.values())).extend(absent)  # opening one of these reports its problem
    selects = (_select(names, shape, usual) for shape, names in readable.items())
    return " UNION ALL BY NAME ".join(f"({select})" for select in selects)


def _usual_types(groups: Mapping[_Shape, Sequence[str]]) -> dict[str, str]:
    """Return the most frequent type of each column that has values, by its name in lower case."""
    counts = defaultdict[str, Counter[str]](Counter)
    for shape, names in groups.items():
        for column, kind in shape.columns:
            if column not in shape.empty_columns:
                counts[column.lower()][kind] += len(names)
    usual = {}
    for column, kinds in counts.items():
        typed = [kind for kind, _ in kinds.most_common() if kind != TEXT]
        is_mostly_text = 2 * kinds[TEXT] > kinds.total()
        usual[column] = TEXT if is_mostly_text else "DOUBLE" if "DOUBLE" in typed else typed[0]
    return usual


def _identifier_columns(
    cursor: duckdb.DuckDBPyConnection, groups: Mapping[_Shape, list[str]], usual: Mapping[str, str]
) -> set[str]:
    """Return the columns that usually look like numbers, but have a code such as 007 on a day."""
    found = set()
    for shape, names in groups.items():
        for column, kind in shape.columns:
            if (
                kind != TEXT
                or usual.get(column.lower(), TEXT) == TEXT
                or column in shape.empty_columns
            ):
                continue
            pattern = _CODE if "INT" in usual[column.lower()] else _LEADING_ZERO
            query = (
                f"SELECT 1 FROM ({_select(names, shape, {})}) "  # noqa: S608  # names are quoted
                f"WHERE regexp_full_match({_quoted(column)}::VARCHAR, '{pattern}') LIMIT 1"
            )
            with suppress(duckdb.Error):  # a query that reads this file reports the error
                if cursor.execute(query).fetchone():
                    found.add(column.lower())
    return found


def _shape_of(cursor: duckdb.DuckDBPyConnection, files: QueryFiles, file: TableFile) -> _Shape:
    if table := file.table:
        columns = tuple((column.name, column.type) for column in table.columns)
        empty = frozenset(column.name for column in table.columns if table.is_empty(column))
        return _Shape(table.layout, columns, empty)
    try:
        return _find_shape(cursor, files, files.add_table(file), SAMPLE_ROWS)
    except (duckdb.InvalidInputException, duckdb.IOException) as error:
        raise UnreadableTable(_cause(error)) from error


def _select(names: Iterable[str], shape: _Shape, usual: Mapping[str, str]) -> str:
    """Return the query for files of one shape, given the `usual` types of all files.

    A label replaces a column of the same name.
    """
    labels, paths = shape.labels, ", ".join(map(quote_literal, names))
    types = ", ".join(f"'{label}': {LABEL_TYPES.get(label, TEXT)}" for label in labels)
    options = f"hive_types = {{{types}}}" if labels else "hive_partitioning = false"
    source = f"read_parquet([{paths}], {options})"
    if shape.layout is not None:
        # Where a column is usually text, 007 must not become 7.
        read = [
            (name, TEXT if usual.get(name.lower()) == TEXT else kind)
            for name, kind in shape.columns
        ]
        source = f"read_csv([{paths}], {options}, {_csv_options(shape.layout, read)})"
        if len(read) > 1:  # spreadsheets save an empty row as a line of separators
            source += " WHERE " + " OR ".join(f"{_quoted(name)} IS NOT NULL" for name, _ in read)
    selected = (
        f"{_value(name, kind, usual.get(name.lower(), kind), shape)} AS {_quoted(name)}"
        for name, kind in shape.columns
        if name.lower() not in labels
    )
    return f"SELECT {', '.join([*map(_quoted, labels), *selected])} FROM {source}"  # noqa: S608  # names are quoted


def _value(column: str, kind: str, usual_kind: str, shape: _Shape) -> str:
    """Return a column's expression, which must not turn the numbers of other days into text."""
    name = _quoted(column)
    if column in shape.empty_columns:
        return f"NULL::{usual_kind}"
    if kind != TEXT or usual_kind == TEXT:
        return name
    converted = f"TRY_CAST({name} AS {usual_kind})"
    opening = quote_literal(f"{PROBLEM_MARK}{column} is usually {usual_kind}, but is ")
    problem = f"error(concat({opening}, left({name}, 60), ' on ', run_date))"
    return f"if({converted} IS NULL AND {name} IS NOT NULL, {problem}, {converted})"


def _csv_options(layout: CsvLayout, columns: Sequence[tuple[str, str]]) -> str:
    given = {option: value for option, value in structs.asdict(layout).items() if value != ""}
    options = ", ".join(f"{option} = {_literal(value)}" for option, value in given.items())
    types = ", ".join(f"{quote_literal(name)}: {quote_literal(kind)}" for name, kind in columns)
    return f"{options}, auto_detect = false, columns = {{{types}}}"


def _literal(value: str | int | tuple[str, ...]) -> str:
    if isinstance(value, tuple):
        return f"[{', '.join(map(quote_literal, value))}]"
    return quote_literal(value) if isinstance(value, str) else str(value)


def _quoted(identifier: str) -> str:
    return '"' + identifier.replace('"', '""') + '"'
