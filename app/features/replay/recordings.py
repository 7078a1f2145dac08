"""Cache of recently replayed recordings, so that each step through one is fast.

Parsing, validating and redacting a session of 100,000 steps takes seconds. Jumping within a cached
one takes a millisecond.
"""

from __future__ import annotations

import asyncio
import hashlib
import threading
from collections import OrderedDict
from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

import orjson
from starlette.concurrency import run_in_threadpool

from analytics.replay.export import read_session
from analytics.replay.recording import Recording, recording_of
from app.node.context import NodeContext
from engine.core.clock import MINUTE_US

CACHE_BYTES_MAX: Final = 40 * 1024 * 1024
"""Cache size as JSON: two sessions of 100,000 steps. Memory use is nine times this."""

_CANONICAL_JSON: Final = orjson.OPT_SORT_KEYS
_Key = tuple[Hashable, str, str]


@dataclass
class RecentRecordings:
    """A least-recently-used cache of replay recordings.

    Attributes:
        bytes_max: the cache's capacity, measured as JSON.
        reader_key: identifies the reader's permissions. Readers with other permissions share the
            capacity but not the entries.
        minute: returns the current minute. A run is read again in each, because a redaction or
            retention can take values out of it.
    """

    bytes_max: int = CACHE_BYTES_MAX
    reader_key: Hashable = ""
    minute: Callable[[], int] = int
    _cache: OrderedDict[_Key, tuple[Recording, int]] = field(default_factory=OrderedDict)
    _bytes: list[int] = field(default_factory=lambda: [0])
    # Replay steps are computed in several threads.
    _lock: threading.Lock = field(default_factory=threading.Lock)
    # Parse one session at a time, so that long sessions do not overload the node.
    _load_lock: asyncio.Lock = field(default_factory=asyncio.Lock)

    def scoped_to(self, scope: Hashable) -> RecentRecordings:
        """Return a view of the same cache for readers with different permissions."""
        return replace(self, reader_key=scope)

    def of_execution(self, execution_id: str) -> Recording | None:
        """Return the cached recording of a run, if there is one."""
        return self._find(self._run_key(execution_id))

    def of_name(self, name: str) -> Recording | None:
        """Return the cached recording of an uploaded session, by the name it was assigned."""
        return self._find((self.reader_key, "session", name))

    def load_execution(self, execution: Mapping[str, Any]) -> Recording:
        """Build a run's recording, and cache it if the run has finished and cannot change."""
        recording = recording_of(execution).build_indexes()
        if execution.get("completed_at"):
            size = len(orjson.dumps(execution, default=str))
            self._store(self._run_key(execution["id"]), recording, size)
        return recording

    async def load_session(self, document: Any, *, field: str) -> tuple[Recording, str | None]:
        """Parse an uploaded replay session, and return its recording and its cache name.

        Args:
            document: the session, which may come from an untrusted source.
            field: the session's field in the enclosing document, used as a prefix in errors.

        Raises:
            InvalidDocument: the session is invalid. All of its problems are listed.
        """
        async with self._load_lock:
            return await run_in_threadpool(self._parse_session, document, field)

    def _parse_session(self, document: Any, field: str) -> tuple[Recording, str | None]:
        try:
            text = orjson.dumps(document, option=_CANONICAL_JSON)
        except TypeError:  # nested too deeply to serialize, so replay it without caching
            return read_session(document, field=field).recording, None
        name = f"rec_{hashlib.blake2b(text, digest_size=16).hexdigest()}"
        if cached := self.of_name(name):
            return cached, name
        recording = read_session(document, field=field).recording.build_indexes()
        self._store((self.reader_key, "session", name), recording, len(text))
        return recording, name

    def _run_key(self, execution_id: str) -> _Key:
        return (self.reader_key, self.minute()), "execution", execution_id

    def _find(self, key: _Key) -> Recording | None:
        with self._lock:
            if key not in self._cache:
                return None
            self._cache.move_to_end(key)
            return self._cache[key][0]

    def _store(self, key: _Key, recording: Recording, size: int) -> None:
        with self._lock:
            self._bytes[0] += size - self._cache.pop(key, (None, 0))[1]
            self._cache[key] = recording, size
            # Never evict the newest recording, however large, because it is about to be used.
            while self._bytes[0] > self.bytes_max and len(self._cache) > 1:
                _, (_, freed) = self._cache.popitem(last=False)
                self._bytes[0] -= freed


def recent_recordings(node: NodeContext) -> RecentRecordings:
    return RecentRecordings(minute=lambda: node.clock.monotonic_us() // MINUTE_US)
