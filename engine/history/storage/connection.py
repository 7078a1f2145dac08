"""The connection to a node's history file, which notices when the file becomes unusable."""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Callable, Iterator
from pathlib import Path

import duckdb

from engine.core.clock import Clock
from engine.history.storage.block_cache import BlockCache
from engine.history.storage.database import (
    is_corruption_error,
    is_fatal_error,
    mark_history_damaged,
    open_database,
)

_log = logging.getLogger(__name__)


class HistoryConnection:
    """Opens the history file and provides its cursors.

    Attributes:
        is_single_node: whether the node has no peers from which rows could be restored.
        quarantined_files: the new names of the files that were quarantined as damaged at startup.
        fatal_error: why the history is unusable until the node restarts; empty while it works.
        on_fatal_error: called when the history becomes unusable, in the thread that noticed it.
    """

    def __init__(self, data_dir: Path, *, node: str, clock: Clock, is_single_node: bool) -> None:
        self._data_dir = data_dir
        self._node = node
        self._clock = clock
        self.is_single_node = is_single_node
        self.quarantined_files: list[str] = []
        self.fatal_error = ""
        self.on_fatal_error: Callable[[], None] = lambda: None
        self.block_cache = BlockCache(clock)
        self._connection: duckdb.DuckDBPyConnection | None = None

    def open(self) -> None:
        opened = open_database(self._data_dir, self._clock, alone=self.is_single_node)
        self._connection, self.quarantined_files = opened

    def close(self) -> None:
        if self._connection is not None:
            # The disk may be full, for example. Missing rows are written after a restart.
            with contextlib.suppress(duckdb.Error):
                self._connection.close()
            self._connection = None

    @contextlib.contextmanager
    def cursor(self) -> Iterator[duckdb.DuckDBPyConnection]:
        """Provide a cursor for one unit of work. It does not see deferred rows."""
        try:
            with self.block_cache.in_use(), contextlib.closing(self.new_cursor()) as cursor:
                yield cursor
        except duckdb.Error as error:
            self.record_fatal_error(error)
            raise

    def new_cursor(self) -> duckdb.DuckDBPyConnection:
        """Return a cursor that the caller closes, and whose errors the caller records."""
        if self._connection is None:
            raise duckdb.ConnectionException("the run history database is not open")
        return self._connection.cursor().execute("USE h")

    def record_fatal_error(self, error: duckdb.Error) -> None:
        """Mark the history as unusable if an error shows that it is corrupt or invalidated."""
        if self.fatal_error or not (is_corruption_error(error) or is_fatal_error(error)):
            return
        if is_corruption_error(error) and not self.is_single_node:
            mark_history_damaged(self._data_dir, str(error))
        self.fatal_error = str(error)
        _log.critical("%s: the history is no longer usable: %s", self._node, error)
        self.on_fatal_error()
