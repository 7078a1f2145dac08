"""The profile of a stored file that holds a table."""

from __future__ import annotations

import re
from typing import Final, Literal
from urllib.parse import unquote

from engine.core.value import Value

TableFormat = Literal["parquet", "csv", "csv.gz"]
_FORMATS: Final[dict[str, TableFormat]] = {
    ".parquet": "parquet",
    ".csv": "csv",
    ".tsv": "csv",
    ".csv.gz": "csv.gz",
    ".tsv.gz": "csv.gz",
}
_DATASET: Final = re.compile(r"(.*?)(?:\.parquet/|(?:^|/)\w+=[^/]*/)", re.IGNORECASE)
_PARTITION: Final = re.compile(r"(?:^|(?<=/))(\w+)=([^/]*)/", re.ASCII)
_DATE: Final = re.compile(
    r"[-_. ]?(?<!\d)20\d\d([-_./]?)(?:0[1-9]|1[0-2])"
    r"(?:\1[0-3]\d(?:[T_ -]?\d\d(?:[-:]?\d\d){0,2}Z?)?)?(?!\d)"
)


class TableColumn(Value, frozen=True, kw_only=True):
    """A column, with its type in DuckDB and the number of rows in which it has no value."""

    name: str
    type: str
    missing: int = 0


class CsvLayout(Value, frozen=True, kw_only=True):
    """How a CSV file is written. The names are those of DuckDB's options."""

    encoding: str
    delim: str
    skip: int
    header: bool
    quote: str
    escape: str
    decimal_separator: str
    dateformat: str = ""
    timestampformat: str = ""
    nullstr: tuple[str, ...] = ("",)
    allow_quoted_nulls: bool = True


class TableProfile(Value, frozen=True, kw_only=True):
    """The size and the columns of a table."""

    rows: int
    columns: tuple[TableColumn, ...]
    layout: CsvLayout | None = None

    def is_empty(self, column: TableColumn) -> bool:
        """Return whether a column has no value, so that its type says nothing."""
        return column.missing == self.rows


def table_format(file_name: str) -> TableFormat | None:
    """Return the format that a file's name indicates, or None if it is not that of a table."""
    name = file_name.lower()
    return next((form for suffix, form in _FORMATS.items() if name.endswith(suffix)), None)


def partitions_of(file_name: str) -> dict[str, str]:
    """Return the columns that a file has in the names of its folders, as pandas writes them.

    >>> partitions_of("sales.parquet/Region=New%20York/year=2027/a=b.parquet")
    {'region': 'New York', 'year': '2027'}
    """
    return {column.lower(): unquote(value) for column, value in _PARTITION.findall(file_name)}


def table_name(file_name: str) -> str:
    """Return the name by which a table is recognized from run to run, without any date or suffix.

    >>> [table_name(name) for name in ("orders.csv", "orders_2027-01-31.parquet", "20270131.csv")]
    ['orders', 'orders', 'table']
    >>> table_name("sales/region=EU/4f1c-0.parquet"), table_name("out/2027-01_top100.tsv")
    ('sales', 'out.top100')
    >>> table_name("sales.parquet/part-0.parquet")
    'sales'
    """
    if dataset := _DATASET.match(file_name):  # a folder whose files are parts of one table
        file_name = f"{dataset[1]}.parquet"
    suffix = next(suffix for suffix in _FORMATS if file_name.lower().endswith(suffix))
    parts = (part.strip("-_. ") for part in _DATE.sub("", file_name[: -len(suffix)]).split("/"))
    return ".".join(filter(None, parts)) or "table"
