"""Output formatting for `chronosctl`: tables for people, and JSON or YAML for programs."""

from __future__ import annotations

import json
import sys
from collections.abc import Collection, Iterable, Mapping, Sequence
from enum import StrEnum
from typing import Annotated, Any, Final

import typer

from app.cli.text_width import padded, text_width
from app.cli.times import local_time, with_local_times


class Output(StrEnum):
    """The output formats that the `-o` option accepts."""

    TABLE = "table"
    JSON = "json"
    YAML = "yaml"


OutputOption = Annotated[Output, typer.Option("-o", "--output", help="Output format.")]
EXCERPT_WIDTH: Final = 60
PADDED_WIDTH_MAX: Final = 150
"""A longer cell does not widen its column, which would put the other rows far apart."""
_SENTENCES: Final = frozenset({"reason", "why", "words", "summary", "held"})
"""The fields that hold a node's own explanations, in which times are made local."""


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
    items: Sequence[Mapping[str, Any]],
    columns: Sequence[str],
    whole: Collection[str] = (),
    optional: Sequence[str] | None = None,
) -> list[str]:
    """Format items as a table. A column named `a.b` reads the nested field `b` of `a`.

    In a narrow terminal, the columns in `whole` are wrapped instead of shortened, and those in
    `optional` are left out, starting with the first. By default, that is from right to left.

    >>> rows([{"name": "x", "run": {"status": None}}], ["name", "run.status"])
    ['NAME  STATUS', 'x     -']
    """
    if not items:
        return ["(none)"]
    head = [column.rpartition(".")[2].upper().replace("_", " ") for column in columns]
    lines = ([_cell(item, column) for column in columns] for item in items)

    def indexes(names: Iterable[str]) -> list[int]:
        return [columns.index(name) for name in names if name in columns]

    return table_of(
        [head, *lines],
        wrapped=indexes(whole),
        optional=None if optional is None else indexes(optional),
    )


def table_of(
    lines: Sequence[Sequence[str]],
    *,
    wrapped: Collection[int] = (),
    optional: Sequence[int] | None = None,
    keeps_times: bool = False,
) -> list[str]:
    """Format headings and rows of cells as a table, which fits the terminal if there is one.

    `wrapped` and `optional` are column indexes, as in `table_layout.fitted`.
    """
    if not keeps_times:
        lines = _with_local_cells(lines)
    if not sys.stdout.isatty():
        return _aligned(lines)
    from shutil import get_terminal_size  # scripts need neither

    from app.cli.table_layout import fitted

    return [*fitted(lines, get_terminal_size().columns, wrapped=wrapped, optional=optional)]


def columns_of(lines: Sequence[Sequence[str]]) -> list[str]:
    """Align rows of cells that have no headings. Nothing is shortened."""
    return _aligned(_with_local_cells(lines))


def _with_local_cells(lines: Sequence[Sequence[str]]) -> list[list[str]]:
    return [[*map(local_time, line)] for line in lines]


def _aligned(lines: Sequence[Sequence[str]]) -> list[str]:
    widths = [
        max((width for width in map(text_width, column) if width <= PADDED_WIDTH_MAX), default=0)
        for column in zip(*lines, strict=True)
    ]
    return ["  ".join(map(padded, line, widths, strict=True)).rstrip() for line in lines]


def _cell(item: Mapping[str, Any], column: str) -> str:
    value: Any = item
    for key in column.split("."):
        value = value.get(key) if isinstance(value, Mapping) else None
    if isinstance(value, list) and all(isinstance(entry, str) for entry in value):
        value = ", ".join(value)
    return with_local_times(cell(value)) if column in _SENTENCES else cell(value)


def cell(value: Any) -> str:
    r"""Format a value as a single-line table cell.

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
    return " ".join(str(value).split()) or "-"


def excerpt(value: Any, width: int = EXCERPT_WIDTH) -> str:
    """Format the start of a value, for use in a sentence."""
    text = cell(value)
    return text if len(text) <= width else text[: width - 1] + "…"


def fields(item: Mapping[str, Any]) -> list[str]:
    """Format one object with one field per line."""
    return columns_of([[f"{key}:", _field(item, key)] for key in item])


def _field(item: Mapping[str, Any], key: str) -> str:
    value = item[key]
    if isinstance(value, Mapping | list) and value:
        return json.dumps(value, ensure_ascii=False)
    return with_local_times(cell(value)) if key in _SENTENCES else cell(value)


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
