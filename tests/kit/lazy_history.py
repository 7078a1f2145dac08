"""The real history, except that it opens DuckDB only when needed. Many tests never read it."""

from __future__ import annotations

import threading
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from engine.core.clock import SystemClock
from engine.history.storage.database import open_database
from engine.history.store import History

OPEN_AFTER_S = 1.0
"""When the history opens by itself, for tests that only watch its progress."""


@cache
def empty_history() -> bytes:
    """Return a migrated history file. Copying it is faster than running the migrations."""
    with TemporaryDirectory() as folder:
        connection, _ = open_database(Path(folder), SystemClock(), alone=False)
        connection.close()
        return Path(folder, "history.duckdb").read_bytes()


def migrated(folder: Path) -> Path:
    """Put an empty history into a folder that has none, and return the folder."""
    file = folder / "history.duckdb"
    if not file.exists():
        folder.mkdir(parents=True, exist_ok=True)
        file.write_bytes(empty_history())
    return folder


class LazyHistory(History):
    """Until it opens, log entries queue up as they do behind a slow disk."""

    _opening: threading.Timer | None = None

    def start(self) -> None:
        if (self.data_dir / "history.duckdb").exists():
            super().start()
        else:
            self.export_dir.mkdir(parents=True, exist_ok=True)
            self._opening = threading.Timer(OPEN_AFTER_S, self.open)
            self._opening.start()

    def open(self) -> None:
        with self._queue._changed:
            if self._cancel_opening():
                migrated(self.data_dir)
                queued_index = self._queue.last_index
                super().start()
                self._queue.last_index = queued_index

    def discard(self) -> None:
        """Skip the writes and the export of `stop`, because nothing will read the files."""
        with self._queue._changed:
            self._cancel_opening()
            self._queue._entries.clear()
        if self._exporter:
            self._exporter.run_once = lambda: 0

    def _cancel_opening(self) -> bool:
        timer, self._opening = self._opening, None
        if timer:
            timer.cancel()
        return timer is not None

    def cursor(self):
        self.open()
        return super().cursor()

    def wait_for(self, index, timeout_s):
        self.open()
        return super().wait_for(index, timeout_s)

    def wait_for_export(self, index, timeout_s):
        self.open()
        return super().wait_for_export(index, timeout_s)

    def stop(self) -> None:
        self.open()
        super().stop()
