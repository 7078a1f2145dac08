"""The typed document that every report produces, for renderers and API clients."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Literal, TypeAlias

import msgspec

Cell: TypeAlias = str | int | float | None
Unit: TypeAlias = Literal["text", "count", "share", "ms", "number"]
"""Unit of a report value: `share` is a fraction, `ms` milliseconds, `number` anything else."""


class Column(msgspec.Struct, frozen=True):
    """A column of a report table, with a machine-readable name and a display title."""

    name: str
    title: str
    unit: Unit = "count"


class Table(msgspec.Struct, frozen=True, kw_only=True):
    """A table in a report. Every row has one cell per column."""

    name: str
    title: str
    columns: tuple[Column, ...]
    rows: tuple[tuple[Cell, ...], ...]


class Chart(msgspec.Struct, frozen=True, kw_only=True):
    """A chart in a report: series of values over labels. Bars are stacked, lines are not."""

    title: str
    shape: Literal["bars", "line"]
    unit: Unit
    labels: tuple[str, ...]
    series: dict[str, tuple[float | None, ...]]
    tones: tuple[Literal["calm", "bad", "good"], ...]


class Figure(msgspec.Struct, frozen=True, kw_only=True):
    """A headline number of a report. `note` explains it or compares it with an earlier one."""

    title: str
    value: Cell
    unit: Unit
    note: str = ""


class Section(msgspec.Struct, frozen=True, kw_only=True):
    """A titled section of a report, with text, charts and tables."""

    title: str
    prose: tuple[str, ...] = ()
    charts: tuple[Chart, ...] = ()
    tables: tuple[Table, ...] = ()


class Report(msgspec.Struct, frozen=True, kw_only=True):
    """A complete report.

    `since` and `until` are RFC 3339 timestamps in UTC, and other times are local to `zone`. `upto`
    is the index of the newest log entry included. Requesting that index again reproduces the
    report.
    """

    kind: str
    title: str
    summary: str
    since: str
    until: str
    zone: str
    upto: int | None
    filters: dict[str, str]
    figures: tuple[Figure, ...]
    sections: tuple[Section, ...]

    def tables(self) -> tuple[Table, ...]:
        """Return all of the report's tables, in order."""
        return tuple(table for section in self.sections for table in section.tables)


def table(
    name: str,
    title: str,
    columns: tuple[Column, ...],
    rows: Sequence[tuple[Cell, ...]],
) -> Table:
    """Build a report table from rows, such as the tuples that a database query returns."""
    return Table(name=name, title=title, columns=columns, rows=tuple(tuple(row) for row in rows))
