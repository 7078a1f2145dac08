"""Returns the memory in which DuckDB caches the blocks of the history file.

DuckDB keeps every block that it has written or read until it reaches its memory limit, so even a
small node would grow with its history. The operating system caches the same blocks.
"""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Iterator
from typing import Final

import duckdb

from engine.core.clock import SECOND_US, Clock
from engine.history.storage.memory_limits import HISTORY_MB, memory_limit

TRIM_EVERY_US: Final = 300 * SECOND_US
RETAINED_BYTES: Final = 8 << 20
_USAGE: Final = (
    "SELECT sum(memory_usage_bytes), sum(memory_usage_bytes) FILTER (tag = 'BASE_TABLE') "
    "FROM duckdb_memory()"
)


class BlockCache:
    """Evicts cached blocks by lowering DuckDB's memory limit for a moment while no query runs."""

    def __init__(self, clock: Clock):
        self._clock = clock
        self._lock = threading.Lock()
        self._users = 0
        self._due_us = clock.monotonic_us() + TRIM_EVERY_US

    @contextlib.contextmanager
    def in_use(self) -> Iterator[None]:
        """Keep the memory limit at its normal value during a unit of work."""
        with self._lock:
            self._users += 1
        try:
            yield
        finally:
            with self._lock:
                self._users -= 1

    def trim_if_due(self, db: duckdb.DuckDBPyConnection) -> None:
        """Evict most cached blocks every few minutes. No write may be in progress."""
        with self._lock:
            if self._users or self._clock.monotonic_us() < self._due_us:
                return
            self._due_us = self._clock.monotonic_us() + TRIM_EVERY_US
            [(total, cached)] = db.execute(_USAGE).fetchall()
            if cached <= RETAINED_BYTES:
                return
            try:
                with contextlib.suppress(duckdb.OutOfMemoryException):  # some blocks are pinned
                    db.execute(f"SET GLOBAL memory_limit = '{total - cached + RETAINED_BYTES}B'")
            finally:
                db.execute(f"SET GLOBAL memory_limit = '{memory_limit(HISTORY_MB)}'")
