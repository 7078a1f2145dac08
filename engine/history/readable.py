"""A history that one may ask: the node's own, or what somebody may see of it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from typing import Final, Protocol

import duckdb

from engine.guard.sight import Sight
from engine.history.elsewhere import Elsewhere
from engine.history.schema import STORED

HIDDEN: Final = {
    "load_quarters": "false",
    "load_hours": "false",
    "derived": "name NOT LIKE 'load%'",
}
"""Sums over all namespaces: they are made anew from the rows that somebody sees."""
SEEN: Final = (*(table.name for table in STORED), "week_profiles")
"""Tables of which somebody may see some rows."""
COLUMNS: Final = {"job_versions": "*, rowid"}
"""A view has no `rowid` unless it selects it. `profile_clocks.sql` needs this one."""


class Readable(Protocol):
    """What every reader of the past needs; see `History`."""

    @property
    def watermark(self) -> int:
        """The log entry up to which all rows are here."""
        ...

    @property
    def sizes(self) -> Mapping[str, int]:
        """The text of the runs of namespaces with a quota of it, in bytes."""
        ...

    @property
    def elsewhere(self) -> Elsewhere:
        """What is no longer in the tables, and not gone."""
        ...

    def wait_for(self, index: int, timeout_s: float) -> bool:
        """Whether the rows of an entry arrive within so long."""
        ...

    def cursor(self) -> AbstractContextManager[duckdb.DuckDBPyConnection]:
        """A cursor of its own for one thread and one piece of work."""
        ...


class VisibleHistory:
    """What somebody may see of the past: a reader's own views hide the tables of the file.

    Args:
        whole: the node's history.
        sight: of whoever reads.
    """

    def __init__(self, whole: Readable, sight: Sight):
        self._whole = whole
        rows = {name: sight.rows(name) for name in SEEN}
        self._views = [
            f"CREATE TEMP VIEW {name} AS SELECT {COLUMNS.get(name, '*')} "  # noqa: S608  # our own text
            f"FROM h.main.{name} WHERE {condition}"
            for name, condition in (rows | HIDDEN).items()
        ]

    @property
    def watermark(self) -> int:
        """As in `Readable`."""
        return self._whole.watermark

    @property
    def sizes(self) -> Mapping[str, int]:
        """As in `Readable`; to be asked for what somebody sees."""
        return self._whole.sizes

    @property
    def elsewhere(self) -> Elsewhere:
        """As in `Readable`; to be asked for runs that somebody sees."""
        return self._whole.elsewhere

    def wait_for(self, index: int, timeout_s: float) -> bool:
        """As in `Readable`."""
        return self._whole.wait_for(index, timeout_s)

    @contextmanager
    def cursor(self) -> Iterator[duckdb.DuckDBPyConnection]:
        """As in `Readable`."""
        with self._whole.cursor() as cursor:
            for view in self._views:
                cursor.execute(view)
            yield cursor
