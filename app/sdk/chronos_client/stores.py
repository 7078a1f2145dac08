"""Stores in which a service records the runs that it has already received.

A `Store` has four methods that Django and cachelib caches also have, so any of those caches (Redis,
memcached, a database or files) can be used as a store.
"""

from __future__ import annotations

import sqlite3
import threading
import time
from contextlib import closing
from pathlib import Path
from typing import Any, Protocol


class Store(Protocol):
    """Key-value store with expiry in seconds, shared by all processes of a service."""

    def add(self, key: str, value: str, timeout: int, /) -> Any:
        """Store a value only if the key does not exist, and return whether it was stored."""

    def get(self, key: str, /) -> Any:
        """Return the value of a key, or None if the key does not exist."""

    def set(self, key: str, value: str, timeout: int, /) -> Any:
        """Store a value, replacing any existing value of the key."""

    def delete(self, key: str, /) -> Any:
        """Delete a key and its value."""


class MemoryStore:
    """In-memory store for a single-process service. Its contents are lost on exit."""

    def __init__(self) -> None:
        self._held: dict[str, tuple[str, float]] = {}
        self._lock = threading.Lock()

    def add(self, key: str, value: str, timeout: int, /) -> bool:
        """Store a value only if the key does not exist, and return whether it was stored."""
        with self._lock:
            now = time.monotonic()
            for old in [
                stored_key for stored_key, (_, until) in self._held.items() if until <= now
            ]:
                del self._held[old]
            if key in self._held:
                return False
            self._held[key] = value, now + timeout
            return True

    def get(self, key: str, /) -> str | None:
        """Return the value of a key, or None if the key is missing or has expired."""
        value, until = self._held.get(key, (None, 0.0))
        return value if until > time.monotonic() else None

    def set(self, key: str, value: str, timeout: int, /) -> None:
        """Store a value for `timeout` seconds, replacing any existing value of the key."""
        with self._lock:
            self._held[key] = value, time.monotonic() + timeout

    def delete(self, key: str, /) -> None:
        """Delete a key and its value."""
        with self._lock:
            self._held.pop(key, None)


class FileStore:
    """SQLite-backed store that the processes on one machine share. It survives restarts."""

    def __init__(self, path: str | Path):
        self._path = path
        with self._open() as base:
            base.execute("CREATE TABLE IF NOT EXISTS runs (key TEXT PRIMARY KEY, value, until)")

    def _open(self) -> closing[sqlite3.Connection]:
        """Open a short-lived connection, which is safe in any thread and after a fork."""
        return closing(sqlite3.connect(self._path, timeout=30, isolation_level=None))

    def add(self, key: str, value: str, timeout: int, /) -> bool:
        """Store a value only if the key does not exist, and return whether it was stored."""
        now = time.time()
        with self._open() as base:
            base.execute("DELETE FROM runs WHERE until <= ?", (now,))
            row = key, value, now + timeout
            return base.execute("INSERT OR IGNORE INTO runs VALUES (?, ?, ?)", row).rowcount == 1

    def get(self, key: str, /) -> str | None:
        """Return the value of a key, or None if the key is missing or has expired."""
        with self._open() as base:
            query = "SELECT value FROM runs WHERE key = ? AND until > ?"
            row = base.execute(query, (key, time.time())).fetchone()
        return row[0] if row else None

    def set(self, key: str, value: str, timeout: int, /) -> None:
        """Store a value for `timeout` seconds, replacing any existing value of the key."""
        with self._open() as base:
            row = key, value, time.time() + timeout
            base.execute("INSERT OR REPLACE INTO runs VALUES (?, ?, ?)", row)

    def delete(self, key: str, /) -> None:
        """Delete a key and its value."""
        with self._open() as base:
            base.execute("DELETE FROM runs WHERE key = ?", (key,))
