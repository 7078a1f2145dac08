"""An in-memory buffer of the latest raw log entries, for services that copy them elsewhere."""

from __future__ import annotations

import threading
from collections import deque
from typing import Final, NamedTuple

from engine.core.ids import Instant

BYTES_MAX: Final = 16 << 20


class Line(NamedTuple):
    """A raw log entry with its index and timestamp."""

    entry: int
    at_us: Instant
    raw: bytes


class Tail:
    """A size-limited buffer of recent log entries, written by the tick thread only.

    Other threads may read it.
    """

    def __init__(self) -> None:
        self._lines: deque[Line] = deque()
        self._size = 0
        self.added_bytes = 0
        """The size of all entries that were ever added."""
        self._begins_after = 0
        self._lock = threading.Lock()

    def begin(self, index: int) -> None:
        """Empty the buffer, because a snapshot now covers the entries up to `index`."""
        with self._lock:
            self._lines.clear()
            self._size, self._begins_after = 0, index

    def add(self, line: Line) -> None:
        """Append a log entry, evicting the oldest ones if the buffer is over its size limit."""
        with self._lock:
            self._lines.append(line)
            self._size += len(line.raw)
            self.added_bytes += len(line.raw)
            while self._size > BYTES_MAX:
                evicted = self._lines.popleft()
                self._size -= len(evicted.raw)
                self._begins_after = evicted.entry

    def time_at(self, index: int) -> Instant | None:
        """Return the time of the last entry at or before `index`; None if it was evicted."""
        with self._lock:
            return next((line.at_us for line in reversed(self._lines) if line.entry <= index), None)

    def after(self, index: int) -> list[Line] | None:
        """Return all log entries after `index`; None if some of them were evicted."""
        with self._lock:
            if index < self._begins_after:
                return None
            lines = []
            for line in reversed(self._lines):
                if line.entry <= index:
                    break
                lines.append(line)
        return lines[::-1]
