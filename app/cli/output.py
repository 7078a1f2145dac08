"""Output formatting for `chronosctl`: tables for people, and JSON or YAML for programs."""

from __future__ import annotations

import json
import sys
from collections.abc import Collection, Iterable, Mapping, Sequence
from enum import StrEnum
from typing import Annotated, Any, Final

import typer


class Output(StrEnum):
    """The output formats that the `-o` option accepts."""

    TABLE = "table"
    JSON = "json"
    YAML = "yaml"


OutputOption = Annotated[Output, typer.Option("-o", "--output", help="Output format.")]
CELL_WIDTH_MAX: Final = 60


def write(text: str) -> None:
    """Write one line to standard output."""
    sys.stdout.write(text + "\n")


def show(data: Any, form: Output, table: Iterable[str]) -> None:
    """Print `data` as JSON or YAML, or print the lines of `table`, depending on `form`."""
    if form is Output.JSON:
        write(json.dumps(data, indent=2, ensure_ascii=False))
    elif form is Output.YAML:
        from app.formats.document import write_yaml  # slow to import

        sys.stdout.write(write_yaml(data))
    else:
        for line in table:
            write(line)


def rows(
    items: Sequence[Mapping[str, Any]], columns: Sequence[str], whole: Collection[str] = ()
) -> list[str]:
    """Format items as a table with a header and aligned columns.

    A column named `a.b` reads the nested field `b` of `a`. Columns listed in `whole` are not
    truncated.

    >>> rows([{"name": "x", "run": {"status": None}}], ["name", "run.status"])
    ['NAME  STATUS', 'x     -']
    """
    if not items:
        return ["(none)"]
    head = [column.rpartition(".")[2].upper().replace("_", " ") for column in columns]
    lines = ([_cell(item, column, column in whole) for column in columns] for item in items)
    return columns_of([head, *lines])


def columns_of(lines: Sequence[Sequence[str]]) -> list[str]:
    """Join rows of cells into lines, padding each column to its widest cell."""
    widths = [max(len(cell) for cell in column) for column in zip(*lines, strict=True)]
    return [
        "  ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True)).rstrip()
        for line in lines
    ]


def _cell(item: Mapping[str, Any], column: str, is_whole: bool) -> str:
    value: Any = item
    for key in column.split("."):
        value = value.get(key) if isinstance(value, Mapping) else None
    if isinstance(value, list) and all(isinstance(entry, str) for entry in value):
        value = ", ".join(value)
    return _long(value) if is_whole else cell(value)


def cell(value: Any) -> str:
    r"""Format a value as a short, single-line table cell.

    >>> cell(None), cell(True), cell(2 / 3), cell({"a": "b", "c": None}), cell("a\nb")
    ('-', 'yes', '0.666667', 'a=b,c=-', 'a b')
    >>> cell(3144081.0), cell(999999.7)
    ('3144081', '1000000')
    """
    if value is None or value == "":
        return "-"
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, float):
        return f"{value:.0f}" if 1e5 <= abs(value) < 1e21 else f"{value:.6g}"
    if isinstance(value, Mapping):
        value = ",".join(f"{key}={'-' if item is None else item}" for key, item in value.items())
    text = " ".join(str(value).split())
    return text if len(text) <= CELL_WIDTH_MAX else text[: CELL_WIDTH_MAX - 1] + "…"


def fields(item: Mapping[str, Any]) -> list[str]:
    """Format one object with one field per line."""
    return columns_of([[f"{key}:", _long(value)] for key, value in item.items()])


def _long(value: Any) -> str:
    if isinstance(value, Mapping | list) and value:
        return json.dumps(value, ensure_ascii=False)
    return cell(value) if not isinstance(value, str) else " ".join(value.split()) or "-"


def duration_words(nanoseconds: int | None) -> str:
    """Format the duration of a run, given in nanoseconds.

    >>> duration_words(1_500_000), duration_words(2_340_000_000), duration_words(0)
    ('1.5ms', '2.34s', '-')
    """
    if not nanoseconds:
        return "-"
    if nanoseconds < 1_000_000_000:
        return f"{nanoseconds / 1e6:.3g}ms"
    return f"{nanoseconds / 1e9:.4g}s"
